# SPDX-License-Identifier: LGPL-2.1-or-later
if get_option('unit-tests')
  subdir('unit')
endif
subdir('engine')
subdir('kernel')
subdir('bench')
if get_option('scenarios')
  subdir('lib')
endif
