# SPDX-License-Identifier: LGPL-2.1-or-later
# Configuration files, the option table, the no-path policy and CHAP secrets.
config_needs = [host_dep, dsm_dep, policies_dep, inih_dep]
config_lib = static_library(
  'config',
  files(
    'config-files.c',
    'config-objects.c',
    'config-use.c',
    'config.c',
    'no-path-policy.c',
    'option-help.c',
    'option-table.c',
    'option.c',
    'secrets.c',
    'syntax.c',
  ),
  include_directories : daemon_includes,
  dependencies : config_needs,
  gnu_symbol_visibility : 'hidden',
)
config_dep = declare_dependency(
  link_with : config_lib,
  include_directories : daemon_includes,
  dependencies : config_needs,
)
