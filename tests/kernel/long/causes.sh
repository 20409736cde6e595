#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Each fault gives exactly one problem, at the narrowest object, for as long as it lasts, and one incident that names it.
# The host has default settings, two interfaces and 12 LUNs. Each of two controllers has a portal on each interface.
# Usage: causes.sh kernel|engine [--deep|--plain|--cable] [FAULT…]; see ../variants.sh
kernel_virtual_time=yes
. "$(dirname "$0")/../lib.sh" "$@"
. "$kernel_lib/injection.sh"
. "$kernel_lib/variants.sh" "$@"
needs jq qemu-io
portals=('' 10.0.1.2 10.0.2.2 10.0.2.3 10.0.1.3) # by portal group; the odd ones are port group 17
! is_variant cable || portals+=(10.0.3.2)
groups=($(seq $((${#portals[@]} - 1))))
disks=(a{0..9} b0 b1) # the faults of one LUN, and the deep queue, use the last one
credentials=(--user bob --secret-file -)

# ---- the faults: fault_NAME on|off ----

either() { if [ "$1" = on ]; then echo "$2"; else echo "$3"; fi; } # on|off WORD WORD
filter() { in_target iptables-legacy "$(either "$1" -I -D)" INPUT "${@:2}"; } # on|off RULE…
# A new setting of the target affects only new logins.
reconnect() { # on|off [ADDRESS-PREFIX]
	local id
	[ "$1" = on ] || return 0
	for id in $(ctl session list --json | jq ".sessions[] | select(.portal | startswith(\"${2:-}\")) | .id"); do
		ctl session drop "$id"
	done
}
map_of() { ctl path list --json | jq -r "first(.paths[] | select(.lun == $1)).map"; } # LUN
disk_of() { ctl path list --json | jq -r "first(.paths[] | select(.lun == $1)).device"; } # LUN
device_of() { if is_variant plain; then echo "/dev/$(disk_of "$1")"; else map_device "$(map_of "$1")"; fi; } # LUN
io() { qemu-io -t none -f raw -c "$2" "$(qemu_device "$(device_of "$1")")"; } # LUN COMMAND
load_healthy_backing() {
	local first=$deep_first_block
	is_variant deep || { load_backing linear "$backing_loop" 0; return; }
	printf '%s\n' "0 $first linear $backing_loop 0" \
		"$first $((backing_sectors - first)) delay $backing_loop $first $deep_delay_ms" |
		dmsetup load backing && dmsetup --noudevsync resume backing
}

fault_carrier() { fault carrier "$1" 2; }
fault_interface_down() { fault cable "$1" 2; }
fault_address() { ip address "$(either "$1" del add)" 10.0.2.1/24 dev i2; }
fault_route() { ip route "$(either "$1" del add)" 10.0.2.0/24 dev i2; }
fault_default_route() { ip route "$(either "$1" add del)" default via 10.0.9.2 && fault_route "$1"; }
fault_same_subnet() { # the kernel uses the first of two equal routes
	ip address "$(either "$1" add del)" 10.0.2.9/24 dev spare noprefixroute &&
		ip route "$(either "$1" prepend del)" 10.0.2.0/24 dev spare
}
fault_mtu() { drop_packets "$1" 2 "INPUT OUTPUT" -m length --length 1401:65535 && reconnect "$1" 10.0.2.; }
fault_switch() { fault black "$1" 2; }
fault_firewall_drop() { filter "$1" -d 10.0.1.3 -j DROP; }
fault_firewall_reject() { filter "$1" -d 10.0.1.3 -p tcp -j REJECT --reject-with tcp-reset; }
fault_frozen() { # TCP connects, but nothing longer than its headers arrives
	drop_packets "$1" 2 OUTPUT -s 10.0.2.3 -m length --length 90:65535
}
fault_flapping() {
	[ "$1" = off ] || for _ in {1..6}; do fault carrier on 2; nap 4; fault carrier off 2; nap 16; done
}
fault_displaced() { # the target closes the session, as if another host had logged in with our name
	local own
	[ "$1" = off ] || for _ in {1..6}; do # only the present connection, so that the next login succeeds
		own=$(ss -Htn state established dst 10.0.2.2 | awk '{ print $3 }')
		filter on -d 10.0.2.2 -p tcp --sport "${own##*:}" -j REJECT --reject-with tcp-reset
		nap 16
		filter off -d 10.0.2.2 -p tcp --sport "${own##*:}" -j REJECT --reject-with tcp-reset
	done
}
fault_portal_address() { in_target ip address "$(either "$1" del add)" 10.0.2.3/24 dev t2; }
fault_portal_stopped() { "$(either "$1" lio_no_portal lio_portal)" 3 10.0.2.3 && reconnect "$1" 10.0.2.3; }
fault_portal_disabled() { fault disabled "$1" 2; }
set_secret() { # on|off PORTAL-GROUP…
	local k
	for k in "${@:2}"; do lio_chap "$k" bob "$(either "$1" another-secret first-secret)"; done
}
fault_chap_portal() { set_secret "$1" 1 && reconnect "$1" 10.0.1.2; }
fault_chap() { set_secret "$1" 1 2 3 4 && reconnect "$1"; }
fault_access_list() {
	local k
	for k in 1 2 3 4; do
		lio_set $k attrib/generate_node_acls "$(either "$1" 0 1)"
		lio_set $k attrib/cache_dynamic_acls "$(either "$1" 0 1)"
		fault disabled on $k && fault disabled off $k # this deletes the generated entry
	done
}
fault_takeover() {
	local disk
	for disk in "${disks[@]}"; do
		either "$1" 3 0 >"$(echo "$lio"/core/*_0/"$disk")/alua/g1/alua_access_state"
	done
}
fault_controller() { filter "$1" -d 10.0.1.2,10.0.2.3 -j DROP; }
fault_array() { fault black "$1" 1 && fault black "$1" 2; }
fault_array_and_restart() { fault_array "$1" && { [ "$1" = off ] || { end_pathd && start_pathd; }; }; }
fault_unmapped() {
	local k=2
	! is_variant plain || k=3
	if [ "$1" = on ]; then lio_no_lun $k 11; else lio_lun $k 11 b1 && ctl rescan --all; fi
}
fault_one_portal() {
	if [ "$1" = on ]; then lio_disk c0 16 && lio_lun 2 12 c0 && ctl rescan --all; else ctl acknowledge --all; fi
}
fault_offline() { either "$1" offline running >"/sys/block/$(disk_of 11)/device/state"; }
fault_disk_error() {
	[ "$1" = on ] || { load_healthy_backing; return; }
	fail_backing
	io 11 "read 0 4k" &
}
fault_disk_hung() {
	dmsetup --noudevsync "$(either "$1" suspend resume)" backing
	[ "$1" = off ] || { io 11 "read 0 4k" & }
}
fault_slow() {
	[ "$1" = on ] || { in_target tc qdisc del dev t2 root; return; }
	load_modules sch_prio cls_u32
	in_target tc -batch - <<-RULES
	qdisc add dev t2 root handle 1: prio bands 4
	qdisc add dev t2 parent 1:4 netem delay 100ms
	filter add dev t2 parent 1: protocol ip u32 match ip src 10.0.2.3 flowid 1:4
	RULES
	printf 'read 0 4k\nsleep 100\n%.0s' {1..1000} | qemu-io -t none -f raw "$(qemu_device "$(device_of 0)")" >/dev/null &
}
fault_path_disabled() { ctl path "$(either "$1" fail reinstate)" 1:11; }
fault_two() { fault_carrier "$1" && fault_firewall_reject "$1"; }
fault_pool() {
	local lun opcode
	if is_variant deep && [ "$1" = on ]; then # successful writes would end the alert
		for opcode in 2a 8a; do scripted fault 11 $opcode -1 02 7 27 07; done
	fi
	for lun in {0..11}; do
		scripted $(either "$1" "fault $lun any -1 02 7 27 07 128 135" "heal $lun")
		io "$lun" "write 64k 4k"
	done
	return 0
}
fault_fence() { if [ "$1" = on ]; then on b ctl pr fence a; else ctl pr unfence --without-reboot; fi; }

# ---- the check ----

problems() {
	ctl status --json | jq -r '[.problems[] | '"$not_cable"' |
		"\(.kind) \(.object | sub(":3260$"; "")) \(.cause // .event // .code) \(.io) \(.map_count + .disk_count)" +
		if .manual then " manual" else "" end] | sort | join(", ")'
}
# Prints the lines of each incident. An array or a map recovers in steps, so it omits further lines with a cause of
# EXPECTED, and paths that are marginal after their failures. A deep queue meets a fault before the check that finds its
# cause, so that variant also omits other lines that lasted for less than 5 s.
incidents_since() { # MICROSECONDS EXPECTED
	ctl history --json | jq -r --argjson since "$1" --arg expected ", $2, " --argjson brief_us "$(is_variant deep && echo 5000000 || echo 0)" \
		'.incidents[] | select(.start_us >= $since) | '"$not_cable"' |
		[(.problems // [.])[] | select(.transient | not) | "\(.cause // .event // .code)" as $cause |
		("\(.kind) \(.object | sub(":3260$"; "")) \($cause)" + if .end_us then "" else " open" end) as $line |
		select(($expected | contains(", \($line), ")) or (.end_us // infinite) - .start_us >= $brief_us and
			(($cause == "path-marginal" or ($expected | contains(" \($cause), "))) and .kind != "interface" and .end_us | not)) |
		$line] | sort | join(", ")'
}
are_problems() { found=$(problems) && [ "$found" = "$1" ] || { echo "found: $found"; return 1; }; } # EXPECTED
# Polls slowly, because virtual time advances only while the guest is idle.
become() { # EXPECTED
	for _ in {1..20}; do
		nap 10
		are_problems "$1" >/dev/null && return
	done
	are_problems "$1"
}
remain() { # EXPECTED: for longer than two login timeouts
	for _ in 1 2 3; do
		nap 11
		are_problems "$1" || return
	done
}
# EXPECTED has the kind, object, cause, effect on I/O and number of volumes of each problem.
# EARLIER is a problem that the status shows before it has the cause.
row() { # FAULT EXPECTED [EARLIER]
	local began_us=${EPOCHREALTIME/./} lines
	lines=$(sed -E 's/ [a-z]+ [0-9]+( manual)?(,|$)/\2/g' <<<"$2")${3:+, $3}
	select_row "$1" || return 0
	! is_variant deep || start_deep_queue "$1" "$(device_of 11)" mixed
	"fault_$1" on >&2
	check "$1: the status reports $2" become "$2" && check "$1: that does not change" remain "$2"
	ctl status | tee "$work/status" >&2
	equals "$1: no hint removes anything" "$(grep -cE 'purge|remove |--force' "$work/status")" 0
	"fault_$1" off >&2
	check "$1: the problem ends with the fault" become "" || exit
	end_deep_queue "$1" "$([[ $2 != *" fails "* ]] || echo may-fail)"
	nap 95 # the incidents are closed, so the next fault does not continue them
	ctl history --since 10min >&2
	equals "$1: the history has one incident with these problems, which is no longer open" \
		"$(incidents_since "$began_us" "$lines")" "$lines"
	check_cable "$1" || { plug_cable; nap 140; pull_cable; } # the next row gets a new incident
}
log_in_to_all() {
	local k
	for k in "${groups[@]}"; do ctl portal add "${portals[k]}" || return; done
	ctl login "$iqn" --persistent "${credentials[@]}" <<<first-secret && become "" &&
		json_matches 0 ".counts.paths_usable == 12 * ${#groups[@]}" ctl status
}
log_in_to_one() { # ADDRESS
	ctl portal add "$1" && ctl login "$iqn" --portal "$1" --persistent "${credentials[@]}" <<<first-secret && become "" &&
		json_matches 0 '[.paths[] | select(.map == "")] | length == 12' ctl path list
}
reset_host() { plug_cable && ctl logout --all --force >&2 && end_pathd && dmsetup remove_all && rm -r "$pathd_state"; }

# ---- LIO ----

if is_variant cable; then network 3; else network 2; fi
in_target ip address add 10.0.1.3/24 dev t1
in_target ip address add 10.0.2.3/24 dev t2
ip link add spare type veth peer name spare-peer
ip address add 10.0.9.1/24 dev spare
ip link set spare up && ip link set spare-peer up
create_backing 16 # without udev, whose work on 60 devices would take most of the time
load_modules sd_mod && dmsetup mknodes
for disk in "${disks[@]::11}"; do lio_disk "$disk" 16; done
! is_variant deep || load_healthy_backing
lio_block_disk b1 /dev/mapper/backing
lio_target "$iqn" ${#groups[@]} "${disks[@]}"
for k in "${groups[@]:2}"; do lio_no_portal $k "10.0.$k.2" && lio_portal $k "${portals[k]}"; done
for lun in "${!disks[@]}"; do lio_port_groups "${disks[lun]}" "$lun"; done
set_secret off "${groups[@]}"
start_pathd - < <(plain_conf)

# With one session, each fault stops the I/O, and a silent network looks like a silent portal.
if is_variant plain; then
	check "12 LUNs are plain disks" log_in_to_one 10.0.2.3 || exit
	disk=$(disk_of 11)
	echo "0 8 linear /dev/$disk 0" | dmsetup create user # it holds the disk as LVM would
	row carrier "interface i2 no-carrier stalled 12"
	row interface_down "interface i2 interface-down stalled 12"
	row address "interface i2 address-removed stalled 12"
	row route "portal 10.0.2.3 no-network stalled 12"
	row default_route "interface i2 route-changed stalled 12"
	row same_subnet "interface i2 route-changed stalled 12"
	row switch "portal 10.0.2.3 timed-out stalled 12"
	row frozen "portal 10.0.2.3 target-unresponsive stalled 12"
	row portal_address "portal 10.0.2.3 timed-out stalled 12"
	row portal_stopped "portal 10.0.2.3 connection-refused stalled 12"
	row chap "portal 10.0.2.3 login-unauthenticated stalled 12"
	row access_list "portal 10.0.2.3 login-not-allowed stalled 12"
	row array_and_restart "portal 10.0.2.3 timed-out stalled 1" # the next daemon lists only disks in use
	row unmapped "disk $disk lun-unmapped fails 1"
	row offline "disk $disk disk-offline fails 1"
	row disk_error "disk $disk io-failed fails 1"
	row disk_hung "disk $disk io-stalled stalled 1"
	check_selected_rows
	exit
fi

check "12 maps have ${#groups[@]} paths each" log_in_to_all || exit
pull_cable

row carrier "interface i2 no-carrier continues 12"
row interface_down "interface i2 interface-down continues 12"
row address "interface i2 address-removed continues 12"
row route "interface i2 no-network continues 12"
row default_route "interface i2 route-changed continues 12"
row same_subnet "interface i2 route-changed continues 12"
row mtu "interface i2 large-transfers-fail continues 12"
row switch "interface i2 timed-out continues 12"
row firewall_drop "portal 10.0.1.3 timed-out continues 12"
row firewall_reject "portal 10.0.1.3 connection-refused continues 12"
row frozen "portal 10.0.2.3 target-unresponsive continues 12"
row flapping "interface i2 carrier-flapping continues 12" "interface i2 no-carrier"
row displaced "portal 10.0.2.2 closed-by-target continues 12"
row portal_address "portal 10.0.2.3 timed-out continues 12"
row portal_stopped "portal 10.0.2.3 connection-refused continues 12"
row portal_disabled "portal 10.0.2.2 login-unavailable continues 12"
row chap_portal "portal 10.0.1.2 login-unauthenticated continues 12"
row chap "target $iqn login-unauthenticated stalled 12"
row access_list "target $iqn login-not-allowed stalled 12"
row takeover "controller 17 port-group-unavailable continues 12"
row controller "controller 17 timed-out continues 12"
row array "target $iqn timed-out stalled 12"
row array_and_restart "target $iqn timed-out stalled 12"
row unmapped "map $(map_of 11) lun-unmapped continues 1"
[ "$plane" = engine ] || row offline "map $(map_of 11) disk-offline continues 1"
row disk_error "map $(map_of 11) path-failed stalled 1"
# The engine times out and logs in again, which LIO blocks for the whole target.
[ "$plane" = engine ] || row disk_hung "map $(map_of 11) io-stalled stalled 1"
row slow "portal 10.0.2.3 path-slow continues 12"
row path_disabled "map $(map_of 11) path-disabled continues 1 manual"
row two "interface i2 no-carrier continues 12, portal 10.0.1.3 connection-refused continues 12"
row one_portal "map mpath12 fewer-paths null 1 manual"
! is_selected one_portal || lio_no_lun 2 12

# ---- a fence needs a cluster ----

if is_selected fence; then
	. "$kernel_lib/reservations.sh"
	reset_host && start_a && start_node b 2
	check "both nodes log in" eval 'log_in_to_all && on b log_in_to_all' || exit
	check "both nodes join" eval 'pr join $(maps) && on b pr join $(on b maps) && become ""' || exit
	pull_cable
	row fence "node  128 fails 12 manual"
	end_node b
fi

# ---- a full pool ----

# LIO cannot report this. The kernel returns ENOSPC to the application without notifying pathd.
if [ "$plane" = engine ] && is_selected pool; then
	scripted() { "$PATHD_SOURCE/tests/targets/scripted/scripted-target" --send "$work/scripted" "$@"; }
	reset_host && lio_end
	credentials=()
	spawn scripted.log nsenter --net=/run/netns/tgt "$PATHD_SOURCE/tests/targets/scripted/scripted-target" \
		--control "$work/scripted" --name "$iqn" $(printf -- '--port %s:3260 ' "${portals[@]:1}") \
		$(for lun in {0..11}; do echo "--lun $lun=thin$lun,8388608"; done) "${deep_script[@]}"
	wait_until 10 test -S "$work/scripted" && start_pathd - </dev/null
	check "12 thin LUNs have ${#groups[@]} paths each" log_in_to_all || exit
	pull_cable
	row pool "map  lun-out-of-space fails 12"
fi
check_selected_rows
