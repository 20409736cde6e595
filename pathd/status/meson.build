# SPDX-License-Identifier: LGPL-2.1-or-later
# Problems, their diagnosis, and the history of incidents.
status_lib = static_library(
  'status',
  files(
    'conflict-monitor.c',
    'diagnosis.c',
    'history/gap.c',
    'history/history-file.c',
    'history/history.c',
    'history/incidents.c',
    'history/query.c',
    'history/record-json.c',
    'history/record.c',
    'history/records.c',
    'history/series.c',
    'problem-json.c',
    'problem-list.c',
    'problem.c',
    'problems-declared.c',
    'problems-disks.c',
    'problems-maps.c',
    'problems-sessions.c',
    'problems.c',
  ),
  include_directories : daemon_includes,
  dependencies : manager_needs,
  gnu_symbol_visibility : 'hidden',
)
