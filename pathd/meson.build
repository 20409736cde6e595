# SPDX-License-Identifier: LGPL-2.1-or-later
# The daemon. Unlike initiator/, dsm/ and policies/, this directory performs I/O.
daemon_includes = [include_dir, include_directories('.')]

# From the lowest layer to the highest; see docs/architecture.md.
subdir('util')
subdir('host')
subdir('config')
subdir('store')
subdir('engine')
subdir('kernel')
subdir('core')
subdir('maps')
subdir('reservations')
subdir('connect')
subdir('discovery')
subdir('sessions')
subdir('views')
subdir('commands')
subdir('status')
subdir('manager')
subdir('control')

# The sanitizers replace malloc() themselves.
allocator_dep = declare_dependency()
if get_option('b_sanitize') == 'none'
  allocator_dep = declare_dependency(
    link_whole : static_library(
      'allocator',
      files('daemon/allocator.c'),
      include_directories : daemon_includes,
      c_args : ['-fno-builtin', '-fno-lto'],
    ),
    dependencies : meson.get_compiler('c').find_library('dl', required : false),
  )
endif

executable(
  'pathd',
  files(
    'daemon/early.c',
    'daemon/excluded-maps.c',
    'daemon/main.c',
    'daemon/options.c',
    'daemon/realtime.c',
    'daemon/run-lock.c',
    'daemon/socket-groups.c',
  ),
  dependencies : [allocator_dep, manager_dep, control_dep, engine_dep, kernel_dep, lto_dep],
  install : true,
  install_dir : get_option('sbindir'),
)
