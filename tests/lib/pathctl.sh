# SPDX-License-Identifier: LGPL-2.1-or-later
# Functions that query the pathd from $scenario_build that runs in $pathd_run (default: $work/run).

# shellcheck source=tests/lib/conditions.sh
. "$(dirname "${BASH_SOURCE[0]}")/conditions.sh"

ctl() { "$scenario_build/tools/pathctl" --socket "${pathd_run:-$work/run}/pathd.sock" "$@"; }
maps() { ctl map list --json | jq -r '.maps[].name'; }
map_field() { ctl map show "$1" --json | jq -r ".map.$2"; }       # MAP FIELD
usable_paths() { ctl map show "$1" --json | jq '[.paths[] | select(.usable)] | length'; } # MAP
has_usable() { [ "$(usable_paths "$1")" = "$2" ]; }                # MAP N
sessions_up() { ctl session list --json | jq '[.sessions[] | select(.state == "up")] | length'; }
# The number of write-drain-timeout events since the daemon started.
portals_are_verified() { ctl session list --json | jq -e '[.sessions[].portal_set] | unique | length == 1'; }
drain_timeouts() { ctl status --json | jq .write_drain_timeouts; }
