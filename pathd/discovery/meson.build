# SPDX-License-Identifier: LGPL-2.1-or-later
# The identity of this node, portals, targets, iSNS servers and login options.
discovery_lib = static_library(
  'discovery',
  files(
    'address-scope.c',
    'isns-server.c',
    'known-portals.c',
    'node-ids.c',
    'node.c',
    'options.c',
    'portal-response.c',
    'portal.c',
    'shared-options.c',
    'target.c',
  ),
  include_directories : daemon_includes,
  dependencies : manager_needs,
  gnu_symbol_visibility : 'hidden',
)
