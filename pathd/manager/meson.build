# SPDX-License-Identifier: LGPL-2.1-or-later
# Code that maps and sessions share, and the code that connects them. All of it runs in the main event loop.
manager_lib = static_library(
  'manager',
  files(
    '../log.c',
    'adopt.c',
    'bindings.c',
    'command-reply.c',
    'command.c',
    'events.c',
    'manager.c',
    'names.c',
    'conflict-monitor.c',
    'plane-events.c',
    'removed.c',
    'services.c',
    'views.c',
  ),
  dependencies : manager_needs,
  include_directories : [include_dir, include_directories('..', '../..')],
  gnu_symbol_visibility : 'hidden',
)
manager_dep = declare_dependency(
  link_with : [manager_lib, sessions_lib, maps_lib],
  include_directories : [include_dir, include_directories('../..')],
  dependencies : manager_needs,
)

# Generates the documentation of events and causes from the daemon's tables.
event_texts = executable(
  'event-texts',
  files('../control/cause-table.c', 'event-table.c', 'event-texts.c'),
  include_directories : include_dir,
  native : true,
)
foreach name, target : {
  'pathd.catalog' : ['catalog', get_option('prefix') / 'lib' / 'systemd' / 'catalog'],
  'pathd-events.7' : ['manual', get_option('mandir') / 'man7'],
}
  custom_target(
    name,
    output : name,
    command : [event_texts, target[0]],
    capture : true,
    install : true,
    install_dir : target[1],
  )
endforeach
