# SPDX-License-Identifier: LGPL-2.1-or-later
# Parts of the kernel plane, driven by scenarios in the test kernel.
executable('disks-drive', files('disks-drive.c'), dependencies : [disks_dep, systemd_dep])
executable(
  'sessions-drive',
  files('sessions-drive.c'),
  dependencies : [kernel_sessions_dep, systemd_dep],
)
executable('maps-drive', files('maps-drive.c'), dependencies : [dm_maps_dep, systemd_dep])
shared_module('heap-log', 'heap-log.c', name_prefix: '', dependencies: dependency('threads'))
shared_module(
  'uml-clock',
  files('uml-clock.c'),
  name_prefix : '',
  link_args : '-Wl,-z,now',
  override_options : ['b_sanitize=none', 'b_coverage=false'],
)
shared_module(
  'slow-send',
  files('slow-send.c'),
  name_prefix : '',
  override_options : ['b_sanitize=none', 'b_coverage=false'],
)
shared_module(
  'fail-malloc',
  files('fail-malloc.c'),
  name_prefix : '',
  override_options : ['b_sanitize=none', 'b_coverage=false'],
)
