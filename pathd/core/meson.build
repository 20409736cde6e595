# SPDX-License-Identifier: LGPL-2.1-or-later
# The tables of causes and events. pathctl links them too, so they depend only on libc.
causes_lib = static_library(
  'causes',
  files('cause-table.c', 'event-table.c'),
  include_directories : daemon_includes,
  gnu_symbol_visibility : 'hidden',
)
causes_dep = declare_dependency(link_with : causes_lib, include_directories : include_dir)

# What the directories of the control plane share: the manager's state, pending commands and events.
manager_needs = [store_dep, causes_dep]
core_lib = static_library(
  'core',
  files(
    'command.c',
    'condition-table.c',
    'conditions.c',
    'debug-machines.c',
    'debug-scsi.c',
    'events.c',
    'names.c',
    'removed.c',
    'services.c',
    'shortage-monitor.c',
  ),
  include_directories : daemon_includes,
  dependencies : manager_needs,
  gnu_symbol_visibility : 'hidden',
)

# Generates the documentation of events, causes and options from the daemon's tables.
doc_texts = executable(
  'doc-texts',
  files('cause-table.c', 'doc-texts.c', 'event-table.c', '../config/option-help.c', '../config/option-table.c'),
  policies_sources,
  # The project's arguments apply only to the host.
  c_args : ['-std=gnu23', '-D_GNU_SOURCE', '-Wno-unused-parameter'],
  include_directories : daemon_includes,
  native : true,
)
foreach name, target : {
  'pathd.catalog' : ['catalog', get_option('prefix') / 'lib' / 'systemd' / 'catalog'],
  'pathd-events.7' : ['events', get_option('mandir') / 'man7'],
}
  custom_target(
    name,
    output : name,
    command : [doc_texts, target[0]],
    capture : true,
    install : true,
    install_dir : target[1],
  )
endforeach
custom_target(
  'pathd.conf.5',
  input : '../../docs/man/pathd.conf.5.in',
  output : 'pathd.conf.5',
  command : [doc_texts, 'options'],
  feed : true,
  capture : true,
  install : true,
  install_dir : get_option('mandir') / 'man5',
)
