# SPDX-License-Identifier: LGPL-2.1-or-later
# Read-only descriptions of the objects, for the API, the commands and the status.
views_lib = static_library(
  'views',
  files(
    'adapters.c',
    'maps.c',
    'paths.c',
    'plain-disks.c',
    'sessions.c',
    'summary.c',
    'targets.c',
    'unadopted-maps.c',
    'volumes.c',
  ),
  include_directories : daemon_includes,
  dependencies : manager_needs,
  gnu_symbol_visibility : 'hidden',
)
