# SPDX-License-Identifier: LGPL-2.1-or-later
# Generic helpers: logging, timers, time slices, the thread pool and the hash table.
util_lib = static_library(
  'util',
  files(
    'hash.c',
    'json-members.c',
    'log.c',
    'notify.c',
    'own-directory.c',
    'pool.c',
    'run-state.c',
    'shortage.c',
    'time-slice.c',
    'wheel.c',
  ),
  include_directories : daemon_includes,
  dependencies : [threads_dep, systemd_dep, json_dep],
  gnu_symbol_visibility : 'hidden',
)
util_dep = declare_dependency(
  link_with : util_lib,
  include_directories : daemon_includes,
  dependencies : [threads_dep, systemd_dep, json_dep],
)
