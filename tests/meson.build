# SPDX-License-Identifier: LGPL-2.1-or-later
if get_option('unit-tests')
  subdir('unit/base')
  subdir('unit/initiator')
  subdir('unit/dsm')
  subdir('unit/policies')
  subdir('unit/pathd')
endif
subdir('engine')
subdir('kernel')
subdir('bench')
if get_option('scenarios')
  subdir('lib')
endif
