# SPDX-License-Identifier: LGPL-2.1-or-later
# The daemon. Unlike initiator/, dsm/ and policies/, this directory performs I/O.
members_lib = static_library(
  'members',
  files('json-members.c'),
  include_directories : include_dir,
  dependencies : json_dep,
  gnu_symbol_visibility : 'hidden',
)
members_dep = declare_dependency(
  link_with : members_lib,
  include_directories : include_directories('.'),
  dependencies : json_dep,
)

# The tables of causes and events. pathctl links them too, so they depend only on libc.
causes_lib = static_library(
  'causes',
  files('control/cause-table.c', 'manager/event-table.c'),
  include_directories : include_dir,
  gnu_symbol_visibility : 'hidden',
)
causes_dep = declare_dependency(link_with : causes_lib, include_directories : include_dir)

subdir('state')
subdir('engine')
subdir('kernel')
subdir('maps')
subdir('sessions')
subdir('manager')
subdir('control')

executable(
  'pathd',
  files('early.c', 'main.c', 'options.c', 'run-lock.c', 'socket-groups.c', 'realtime.c'),
  include_directories : include_dir,
  dependencies : [manager_dep, control_dep, engine_dep, kernel_dep, state_dep, systemd_dep],
  install : true,
  install_dir : get_option('sbindir'),
)
