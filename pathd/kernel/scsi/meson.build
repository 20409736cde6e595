# SPDX-License-Identifier: LGPL-2.1-or-later
# The kernel's SCSI disks.
disks_lib = static_library(
  'disks',
  files(
    'actions.c',
    'address.c',
    'calls.c',
    'channel.c',
    'claims.c',
    'disks.c',
    'exclusive-open.c',
    'listen.c',
    'port-timeouts.c',
    'test-read.c',
    'realloc-requests.c',
    'remote-port.c',
    'reset.c',
    'same-lun.c',
    'scan.c',
    'sg-command.c',
    'sg-send.c',
    'states.c',
    'sysfs.c',
    'table.c',
    'targets.c',
    'sdevs.c',
    'usage.c',
    'waiter.c',
  ),
  include_directories : daemon_includes,
  dependencies : [threads_dep, host_dep, udev_dep, kernel_common_dep, aio_dep, dsm_dep],
  gnu_symbol_visibility : 'hidden',
)
disks_dep = declare_dependency(
  link_with : disks_lib,
  include_directories : daemon_includes,
  dependencies : [threads_dep, host_dep, udev_dep, kernel_common_dep, aio_dep, dsm_dep],
)
