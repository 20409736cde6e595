# SPDX-License-Identifier: LGPL-2.1-or-later
# Startup, adoption, and the dispatch of data plane events.
manager_lib = static_library(
  'manager',
  files('adopt.c', 'manager.c', 'plane-events.c'),
  include_directories : daemon_includes,
  dependencies : manager_needs,
  gnu_symbol_visibility : 'hidden',
)

# The whole control plane except the Varlink server. All of it runs in the main event loop.
manager_dep = declare_dependency(
  link_with : [
    manager_lib, status_lib, commands_lib, views_lib,
    sessions_lib, discovery_lib, connect_lib, reservations_lib, maps_lib, core_lib,
  ],
  dependencies : manager_needs,
)
