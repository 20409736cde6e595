# SPDX-License-Identifier: LGPL-2.1-or-later
# Path selection policies, one per file. They deliberately depend only on libc.
policies_sources = files(
  'check.c',
  'failover.c',
  'grouping.c',
  'least-blocks.c',
  'least-delay.c',
  'least-queue-depth.c',
  'round-robin-subset.c',
  'round-robin.c',
  'table.c',
  'weighted-paths.c',
)
policies_lib = static_library(
  'policies',
  policies_sources,
  include_directories : include_dir,
  gnu_symbol_visibility : 'hidden',
)
policies_dep = declare_dependency(link_with : policies_lib, include_directories : include_dir)
