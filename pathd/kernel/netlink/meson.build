# SPDX-License-Identifier: LGPL-2.1-or-later
# The NETLINK_ISCSI codec and the detection of unresponsive connections. This code does no I/O and is a
# separate library for tests.
netlink_codec_lib = static_library(
  'netlink-codec',
  files('errors.c', 'message.c', 'parameters.c', 'watch.c'),
  include_directories : daemon_includes,
  gnu_symbol_visibility : 'hidden',
)
netlink_codec_dep = declare_dependency(
  link_with : netlink_codec_lib,
  include_directories : daemon_includes,
  dependencies : initiator_dep,
)

# Kernel sessions.
kernel_sessions_needs = [threads_dep, systemd_dep, kernel_common_dep, host_dep, initiator_dep, dsm_dep]
kernel_sessions_lib = static_library(
  'kernel-sessions',
  files(
    'adopt.c',
    'attach.c',
    'carrier.c',
    'command.c',
    'hold.c',
    'iser-endpoint.c',
    'iser-hold.c',
    'listen.c',
    'login.c',
    'logout.c',
    'lookup.c',
    'loss.c',
    'session.c',
    'sessions.c',
    'store.c',
    'sysfs.c',
  ),
  include_directories : daemon_includes,
  link_with : netlink_codec_lib,
  dependencies : kernel_sessions_needs,
  gnu_symbol_visibility : 'hidden',
)
kernel_sessions_dep = declare_dependency(
  link_with : kernel_sessions_lib,
  include_directories : daemon_includes,
  dependencies : kernel_sessions_needs,
)
