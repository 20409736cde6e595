# SPDX-License-Identifier: LGPL-2.1-or-later
# Faults of the network, the target, its disk and the initiator's daemons, for any PEER. Source this file after
# lib.sh.
#
#   create_backing MIB     creates /dev/mapper/backing, which the disk-* faults act on; needs udev
#   serve_lio TPGS         exports it; portal group K listens on path K
#   serve_tgt              exports it in one portal group on all paths
#   inject KIND on|off K   injects or clears a fault on path K. In addition to the kinds of fault():
#     silent               the target accepts connections and acknowledges data, but none of its data arrives
#     mtu                  frames above 1400 bytes are dropped
#     loss                 10 % of the packets in each direction are dropped
#     delay                each packet from the target is 100 ms late
#     portal-down          the target closes the portal and its connections
#   These affect all paths and ignore K:
#     target-down          LIO's portal groups are disabled, or tgtd is killed
#     disk-pause, disk-slow, disk-error   the disk completes nothing, needs 3 s for a write, or fails all I/O
#     daemon-down          the initiator's daemons are killed

create_backing() { # MIB
	load_modules loop dm-mod dm-delay xt_length xt_statistic sch_netem
	truncate -s "$1M" /tmp/backing.img
	backing_sectors=$(($1 * 2048))
	backing_loop=$(losetup --find --show /tmp/backing.img)
	dmsetup create backing --table "0 $backing_sectors linear $backing_loop 0"
}
load_backing() { # TARGET ARGUMENT…
	dmsetup load backing --table "0 $backing_sectors $*" && dmsetup --noudevsync resume backing
}
# With only an error target, the disk would lose its FUA support, and LIO would reject such writes as invalid.
fail_backing() {
	local last=$((backing_sectors - 1))
	printf '%s\n' "0 $last error" "$last 1 linear $backing_loop $last" | dmsetup load backing &&
		dmsetup --noudevsync resume backing
}
serve_lio() { # TPGS
	served_by=lio
	lio_block_disk one /dev/mapper/backing
	lio_target "$iqn" "$1" one
}
serve_tgt() {
	local k
	served_by=tgt
	start_tgtd 1 && tgt_target 1 "$iqn" || return
	tgt --op new --mode logicalunit --tid 1 --lun 1 -b /dev/mapper/backing --bsoflags direct &&
		tgt --op update --mode logicalunit --tid 1 --lun 1 --params scsi_sn=one,scsi_id=one &&
		tgt_open 1 || return
	for k in $(seq 2 "$network_paths"); do
		tgt --op new --mode portal --param "portal=10.0.$k.2:3260" || return
	done
}

drop_packets() { # on|off K "INPUT OUTPUT" MATCH…
	local action=-A k=$2 chain direction
	[ "$1" = on ] || action=-D
	for chain in $3; do
		direction=-i
		[ "$chain" = INPUT ] || direction=-o
		in_target iptables-legacy $action "$chain" $direction "t$k" "${@:4}" -j DROP || return
	done
}
tgt_portal_down() { # on|off K
	local session
	if [ "$1" = off ]; then
		tgt --op new --mode portal --param "portal=10.0.$2.2:3260"
		return
	fi
	tgt --op delete --mode portal --param "portal=10.0.$2.2:3260" || return
	for session in $(tgt --op show --mode conn --tid 1 |
		awk -v from="10.0.$2.1" '$1 == "Session:" { id = $2 } $NF == from { print id }'); do
		tgt --op delete --mode conn --tid 1 --sid "$session" --cid 0 || return
	done
}
kill_daemons() {
	if [ "$PEER" = pathd ]; then
		kill_pathd
	else
		kill -9 "$iscsid_pid" "$multipathd_pid"
		wait "$iscsid_pid" "$multipathd_pid" 2>/dev/null
	fi
	return 0
}
restart_daemons() {
	if [ "$PEER" = pathd ]; then
		start_pathd
	else
		spawn iscsid.log setsid iscsid -f
		iscsid_pid=$spawned
		spawn multipathd.log multipathd -d -s
		multipathd_pid=$spawned
	fi
}
inject() { # KIND on|off K
	local k
	case $1-$2-$served_by in
	silent-*) drop_packets "$2" "$3" OUTPUT -m length --length 90:65535 ;; # longer than a bare ACK
	mtu-*) drop_packets "$2" "$3" "INPUT OUTPUT" -m length --length 1401:65535 ;;
	loss-*) drop_packets "$2" "$3" "INPUT OUTPUT" -m statistic --mode random --probability 0.1 ;;
	delay-on-*) in_target tc qdisc add dev "t$3" root netem delay 100ms ;;
	delay-off-*) in_target tc qdisc del dev "t$3" root ;;
	portal-down-*-lio) fault disabled "$2" "$3" ;;
	portal-down-*-tgt) tgt_portal_down "$2" "$3" ;;
	target-down-*-lio)
		for k in $(seq "$lio_tpgs"); do
			fault disabled "$2" "$k" || return
		done
		;;
	target-down-on-tgt) end_tgtd || true ;;
	target-down-off-tgt) serve_tgt ;;
	disk-pause-on-*) dmsetup suspend backing ;;
	disk-pause-off-*) dmsetup --noudevsync resume backing ;;
	disk-slow-on-*) load_backing delay "$backing_loop" 0 0 "$backing_loop" 0 3000 ;;
	disk-error-on-*) fail_backing ;;
	disk-slow-off-* | disk-error-off-*) load_backing linear "$backing_loop" 0 ;;
	daemon-down-on-*) kill_daemons ;;
	daemon-down-off-*) restart_daemons ;;
	*) fault "$@" ;;
	esac
}
