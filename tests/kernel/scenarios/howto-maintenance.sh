#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Follows docs/howto/maintenance.md with default settings under verified I/O, and checks what the status names.
# Each controller is a portal group and an ALUA port group, and has a port on both networks:
#                  interface i1   interface i2
#   controller 17  10.0.1.2       10.0.2.3
#   controller 16  10.0.1.3       10.0.2.2
. "$(dirname "$0")/../lib.sh" "$@"
. "$kernel_lib/guides.sh"
needs jq fio
guide_names='s/eth2/i2/; s/192\.0\.2\.10/10.0.1.2/; s/198\.51\.100\.10/10.0.2.3/'

problems() { ctl status --json | jq -r '[.problems[] | "\(.kind) \(.object // "") \(.cause)"] | sort | join(", ")'; }
problems_are() { # TEXT
	local found
	found=$(problems)
	[ "$found" = "$1" ] || { echo "the problems are: $found"; return 1; }
}
check_problems() { check "$1" wait_until 20 problems_are "$2"; ctl status >&2; } # NAME TEXT
all_have_active() { has_active mpath0 "$1" && has_active mpath1 "$1"; } # N
disabled_paths() { ctl path list --json | jq '[.paths[] | select(.state == "admin-failed")] | length'; }
sessions_up_are() { [ "$(ctl session list --json | jq '[.sessions[] | select(.state == "up")] | length')" = "$1" ]; } # N

network 2
start_udev
ip -n tgt address add 10.0.1.3/24 dev t1
ip -n tgt address add 10.0.2.3/24 dev t2
lio_disk a1 64
lio_disk b2 32
lio_target "$iqn" 2 a1 b2
lio_portal 1 10.0.2.3
lio_portal 2 10.0.1.3
lio_port_groups a1 0
lio_port_groups b2 1
start_pathd
check "login succeeds" log_in 1 --persistent
check "both maps have four paths" wait_until 30 all_have_active 4 || exit
map=mpath0
check "I/O runs" eval 'traffic_iops=10 start_traffic 600' || exit

# ---- a switch ----

next_block maintenance
check "switch: only the paths through i1 are active" wait_until 10 all_have_active 2
check_problems "switch: the only problem names the interface" "interface i2 path-disabled"
check "switch: the hint has the reinstate command" has_problem path-disabled "path reinstate i2"
fault carrier on 2
check "switch: its sessions go down" wait_until 30 sessions_up_are 2
check "switch: I/O continues" wait_for_outstanding_io
ctl status >&2
check_json "switch: the status names only the interface" 0 '[.problems[].object] | unique == ["i2"]' ctl status
fails_with "switch: the other interface cannot be disabled" last-path ctl path fail i1
fault carrier off 2
next_block maintenance
check "switch: all paths are back" all_have_active 4

# ---- a controller ----

next_block maintenance
check "controller: only the other one is active" wait_until 10 all_have_active 2
check_problems "controller: the only problem names its port group" "controller 17 path-disabled"
fault disabled on 1
check "controller: its sessions go down" wait_until 30 sessions_up_are 2
check "controller: I/O continues" wait_for_outstanding_io
ctl status >&2
check_json "controller: what-if warns against restarting the other one" 1 '[.maps[].loses] == ["all", "all"]' \
	ctl what-if 10.0.1.3 10.0.2.2
fault disabled off 1
next_block maintenance
check "controller: all paths are back" all_have_active 4

# ---- a controller that restarts without disabled paths ----

fault disabled on 1
check "automatic restart: the maps fail over" wait_until 30 all_have_active 2
check "automatic restart: I/O continues" wait_for_outstanding_io
check_json "automatic restart: the status names the controller" 0 'any(.problems[]; .what | test("10.0.1.2"))' ctl status
fault disabled off 1
check "automatic restart: all paths return" wait_until 60 all_have_active 4
next_block maintenance
check "automatic restart: no problem remains" wait_until 30 ctl status --check

# ---- several objects ----

fails_with "both interfaces cannot be disabled together" last-path ctl path fail i1 i2
fails_with "nor can an interface and the other paths of one map" last-path:mpath1 ctl path fail i1 10.0.2.2/1 10.0.2.3/1
fails_with "path fail rejects an unknown object among several" path-not-found:none0 ctl path fail i1 none0
equals "these commands have disabled no path" "$(disabled_paths)" 0
refused "what-if rejects an unknown object among several" none0 1 ctl what-if i1 none0
check_json "the paths of one map through i2 are disabled" 0 '.changed == 2' ctl path fail 10.0.2.2/1 10.0.2.3/1
check_problems "an interface with working paths is not named" "map mpath1 path-disabled"
check_json "a path and an interface are disabled together" 0 '.changed == 3' ctl path fail i2 10.0.1.2/1
check_problems "the path is reported separately" "interface i2 path-disabled, map mpath1 path-disabled"
check_json "they are reinstated together" 0 '.changed == 5' ctl path reinstate i2 10.0.1.2/1
check "all paths are back" all_have_active 4

# ---- a LUN that only one controller presents ----

lio_disk c3 32
lio_lun 1 2 c3
ctl rescan >&2
check "the new LUN has only the paths of controller 17" wait_until 30 has_active mpath2 2
check "one of its addresses can fail" ctl what-if 10.0.1.2
refused "the guide's what-if stops the restart" "mpath2: would lose all paths" 1 \
	run_line "$(block_lines maintenance 3 | grep what-if)"
refused "so does the guide's path fail" mpath2 1 run_line "$(block_lines maintenance 3 | grep 'path fail')"
equals "it has disabled no path of any map" "$(disabled_paths)" 0

# ---- a port group with a third portal ----

ip -n tgt address add 10.0.1.4/24 dev t1
lio_portal 1 10.0.1.4
ctl portal refresh >&2
ctl login "$iqn" >&2
check "the maps get a fifth path" wait_until 30 all_have_active 5
check "two of the group's three portals are disabled" ctl path fail 10.0.1.2 10.0.2.3
check "the status reports the disabled paths" wait_until 10 has_problem path-disabled
ctl status >&2
check_json "a port group with a working path is not named" 0 'all(.problems[]; .kind != "controller")' ctl status

stop_traffic "there was no I/O error"
check_all_blocks_ran maintenance

# ---- a bond fails only with all of its members ----

load_modules bonding
ip -batch - <<-LINKS
link add bond9 type bond mode active-backup
link add m1 type veth peer name n1 netns tgt
link add m2 type veth peer name n2 netns tgt
link set m1 master bond9
link set m2 master bond9
address add 10.0.9.1/24 dev bond9
link set bond9 up
LINKS
printf '%s\n' "address add 10.0.9.2/24 dev n1" "link set n1 up" "link set n2 up" | ip -n tgt -batch -
lio_portal 2 10.0.9.2
check "a session uses the bond" eval 'ctl portal refresh && ctl login "$iqn" && wait_until 30 has_active mpath0 4'
refused "one member carries no session alone" m1 1 ctl what-if m1
check_json "both members together lose its paths" 0 '[.maps[] | .paths - .paths_left] == [1, 1]' ctl what-if m1 m2
end_pathd
