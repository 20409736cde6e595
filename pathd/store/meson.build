# SPDX-License-Identifier: LGPL-2.1-or-later
# The state database.
store_lib = static_library(
  'store',
  files(
    'inherit.c',
    'isids.c',
    'store-change.c',
    'store-copy.c',
    'store-load.c',
    'store-note.c',
    'store-pending.c',
    'store-schema.c',
    'store-sql.c',
    'store-table.c',
    'store-version-15.c',
    'store.c',
  ),
  include_directories : daemon_includes,
  dependencies : [config_dep, sqlite_dep],
  gnu_symbol_visibility : 'hidden',
)
store_dep = declare_dependency(
  link_with : store_lib,
  include_directories : daemon_includes,
  dependencies : [config_dep, sqlite_dep],
)
