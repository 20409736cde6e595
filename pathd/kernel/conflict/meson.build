# SPDX-License-Identifier: LGPL-2.1-or-later
# Detects other programs that manage disks. Depends only on libc, because `pathctl doctor` also links it.
conflict_lib = static_library(
  'conflict',
  files('conflict.c', 'multipath-conf.c'),
  include_directories : [include_dir, include_directories('../..')],
  gnu_symbol_visibility : 'hidden',
)
conflict_dep = declare_dependency(link_with : conflict_lib, include_directories : include_dir)
