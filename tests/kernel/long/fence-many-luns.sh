#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# The actions of fence_pathd on 256 LUNs of LIO finish within 20 s, also if a path has just become
# silent. A fence has 8 s more for its wait.
# The nodes use the engine, because udev needs minutes for so many disks in a guest.
. "$(dirname "$0")/../lib.sh" "$@"
. "$kernel_lib/reservations.sh"
lun_count=256 node_list=2=b,3=c

has_all_paths() { [ "$(ctl map list --json | jq '[.maps[] | select(.paths_usable == 2)] | length')" = $lun_count ]; }
registrations_of() { cat "$lio"/core/fileio_0/*/pr/res_pr_registered_i_pts | grep -c "0xaabbccccbbaa000$1"; } # ID
timed() { # NAME COMMAND...
	local from took_ms limit_s=20
	[[ $1 != "the fence"* ]] || limit_s=28
	from=$(epoch_ms)
	check "$1 succeeds" "${@:2}"
	took_ms=$(($(epoch_ms) - from))
	at_most "$1 takes at most $limit_s s ($took_ms ms)" $took_ms $((limit_s * 1000))
}
with_silent_path() { # NAME COMMAND...
	fault black on 2
	timed "$1 with a silent path" "${@:2}"
	fault black off 2
}

network 2
disks=()
for k in $(seq -f %03g $lun_count); do # LIO derives the WWID from these digits
	lio_disk "disk$k" 1
	disks+=("disk$k") shared+=$(lio_wwid "disk$k"),
done
lio_target "$iqn" 2 "${disks[@]}"
start_node b 2 'check-interval = 1min'
start_node c 3 'check-interval = 1min'
for node in b c; do
	on $node attach
	check "node $node has all maps" on $node wait_until 30 has_all_paths || exit
	check "node $node joins them" on $node eval 'pr join $(ctl map list --json | jq -r ".maps[].name")' || exit
done

for run in timed with_silent_path; do
	$run monitor on b agent monitor
	check "node b has all paths" on b wait_until 30 has_all_paths || exit
	$run "the fence" on b agent off c
	equals "node c has no key" "$(registrations_of 3)" 0
	check "node b has all paths again" on b wait_until 30 has_all_paths || exit
	reboot_node c
	check "node c logs in" on c wait_until 30 eval '[ "$(sessions_up)" = 2 ] && [ "$(ctl map list --json | jq ".maps | length")" = $lun_count ]'
	$run "the unfence" on c agent on c
	check "node c has all paths" on c wait_until 30 has_all_paths || exit
	equals "node c has all its keys" "$(registrations_of 3)" $((2 * lun_count))
done
end_node b
end_node c
