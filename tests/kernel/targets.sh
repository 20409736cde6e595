# SPDX-License-Identifier: LGPL-2.1-or-later
# Targets and fault injection in the guest; sourced by lib.sh. The targets run in a separate network
# namespace. A process sleeps there, so that /proc/PID/net gives access to the fault switches without
# forking.
#
#   network N                        creates N veth pairs with fault switches
#   lio_disk NAME MIB [file|loop]    creates a backstore; only a loop backstore can be resized
#   lio_block_disk NAME DEVICE       creates a backstore that submits its I/O to a block device asynchronously
#   lio_wwid NAME                    prints the WWID of a backstore
#   lio_resize NAME MIB
#   lio_target IQN TPGS DISK…        portal group K listens on 10.0.K.2:3260, LUN i is the i-th disk
#   lio_lun TPG LUN DISK             adds a LUN to $lio_iqn, the target that was created last
#   lio_no_lun TPG LUN               removes a LUN
#   lio_port_groups DISK LUN         puts the even portal groups into ALUA group g0, and the odd ones into g1
#   lio_portal TPG ADDRESS           adds a portal
#   lio_no_portal TPG ADDRESS        removes a portal
#   lio_chap TPG USER SECRET [USER SECRET]   sets the initiator's and optionally the target's credentials
#   lio_set TPG DIR/NAME VALUE       sets an attribute, for example "param/HeaderDigest" "CRC32C"
#   lio_end                          removes the target and the backstores
#   start_tgtd [K]                   starts tgtd; with K only on path K, so that several can run.
#                                    These apply to the last one started: tgt_target TID IQN,
#                                    tgt_lun TID LUN FILE [SERIAL], tgt_open TID, end_tgtd
#   start_t10_target K IQN TEXT      starts the scripted target on path K; its LUN has only this T10 vendor ID
#   start_null LOG ARGUMENT…         starts the null target
#   scsi_debug ARGUMENT…             creates local disks
#   fault KIND on|off K              injects or clears a fault; see the function

lio=/sys/kernel/config/target

network() { # N
	local k
	load_modules veth ip_tables iptable_filter ipt_REJECT xt_tcpudp xt_recent
	ip link set lo up
	ip netns add tgt
	nsenter --net=/run/netns/tgt sleep infinity &
	tgt_pid=$!
	for k in $(seq "$1"); do
		echo "link add i$k type veth peer name t$k netns tgt"
		echo "addr add 10.0.$k.1/24 dev i$k"
		echo "link set i$k up"
	done | ip -batch -
	{
		echo "link set lo up"
		for k in $(seq "$1"); do
			echo "addr add 10.0.$k.2/24 dev t$k"
			echo "link set t$k up"
		done
	} | ip -n tgt -batch -
	fault_rules "$1"
	network_paths=$1
}
in_target() { nsenter --net=/run/netns/tgt "$@"; } # COMMAND…: runs it in the targets' network namespace

# ---- LIO ----

start_lio() {
	[ ! -d "$lio" ] || return 0
	mkdir -p /etc/target/{pr,alua} # LIO stores its metadata here; REGISTER fails without the directory
	load_modules target_core_mod target_core_file iscsi_target_mod
	mountpoint -q /sys/kernel/config || mount -t configfs none /sys/kernel/config
}
lio_disk() { # NAME MIB [file|loop]
	local directory=$lio/core/fileio_0/$1 file=/tmp/$1.img
	start_lio
	truncate -s "$2M" "$file"
	if [ "${3:-file}" = loop ]; then
		load_modules loop
		file=$(losetup --find --show "$file")
		echo "$file" >"$work/$1.loop"
	fi
	mkdir -p "$directory"
	echo "fd_dev_name=$file,fd_dev_size=$(($2 << 20))" >"$directory/control"
	echo 1 >"$directory/enable"
	echo "serial-$1" >"$directory/wwn/vpd_unit_serial"
}
lio_block_disk() { # NAME DEVICE
	local directory=$lio/core/iblock_0/$1
	start_lio
	load_modules target_core_iblock
	mkdir -p "$directory"
	echo "udev_path=$2" >"$directory/control"
	echo 1 >"$directory/enable"
	echo "serial-$1" >"$directory/wwn/vpd_unit_serial"
}
lio_wwid() { # NAME: LIO uses the hexadecimal digits of the serial number
	local digits=serial-${1}0000000000000000000000000
	digits=${digits//[^0-9a-f]/}
	echo "36001405${digits:0:25}"
}
# LIO raises no unit attention. Initiators see the new size when they next read the capacity.
lio_resize() { # NAME MIB
	truncate -s "$2M" "/tmp/$1.img"
	losetup --set-capacity "$(cat "$work/$1.loop")"
}
lio_tpg() { echo "$lio/iscsi/$lio_iqn/tpgt_$1"; } # TPG
lio_target() { # IQN TPGS DISK…
	local k lun disk tpg directories=() links=() portals=()
	lio_iqn=$1 lio_tpgs=$2
	shift 2
	for k in $(seq "$lio_tpgs"); do
		lun=0 tpg=$(lio_tpg "$k")
		for disk in "$@"; do
			directories+=("$tpg/lun/lun_$lun")
			links+=("$lio"/core/*_0/"$disk" "$tpg/lun/lun_$lun/disk")
			lun=$((lun + 1))
		done
		[ $# -gt 0 ] || directories+=("$tpg")
		portals+=("$tpg/np/10.0.$k.2:3260")
	done
	mkdir -p "${directories[@]}"
	# Create all links in one process, which is faster.
	perl -e 'while (@ARGV) { symlink shift, shift or die "$!\n" }' "${links[@]}"
	# LIO creates the socket in the network namespace of the process that creates the directory.
	in_target mkdir "${portals[@]}"
	for k in $(seq "$lio_tpgs"); do
		tpg=$(lio_tpg "$k")
		echo 0 >"$tpg/attrib/authentication"
		echo 1 >"$tpg/attrib/generate_node_acls"
		echo 0 >"$tpg/attrib/demo_mode_write_protect"
		echo 1 >"$tpg/attrib/cache_dynamic_acls"
		echo 1 >"$tpg/enable"
	done
}
lio_lun() { # TPG LUN DISK
	local directory
	directory=$(lio_tpg "$1")/lun/lun_$2
	mkdir "$directory" && ln -s "$lio"/core/*_0/"$3" "$directory/disk"
}
lio_no_lun() { # TPG LUN
	local directory
	directory=$(lio_tpg "$1")/lun/lun_$2
	rm "$directory/disk" && rmdir "$directory"
}
lio_port_groups() { # DISK LUN
	local k group
	for k in 0 1; do
		group=$(echo "$lio"/core/*_0/"$1")/alua/g$k
		mkdir "$group"
		echo $((16 + k)) >"$group/tg_pt_gp_id"
		echo 1 >"$group/alua_access_type" # implicit
		echo 0 >"$group/nonop_delay_msecs"
	done
	for k in $(seq "$lio_tpgs"); do
		echo "g$((k % 2))" >"$(lio_tpg "$k")/lun/lun_$2/alua_tg_pt_gp"
	done
}
lio_portal() { in_target mkdir "$(lio_tpg "$1")/np/$2:3260"; }
lio_no_portal() { rmdir "$(lio_tpg "$1")/np/$2:3260"; }
lio_chap() { # TPG USER SECRET [USER SECRET]
	local tpg
	tpg=$(lio_tpg "$1")
	echo -n "$2" >"$tpg/auth/userid"
	echo -n "$3" >"$tpg/auth/password"
	[ -z "${4:-}" ] || echo -n "$4" >"$tpg/auth/userid_mutual"
	[ -z "${5:-}" ] || echo -n "$5" >"$tpg/auth/password_mutual"
	echo 1 >"$tpg/attrib/authentication"
}
lio_set() { echo "$3" >"$(lio_tpg "$1")/$2"; } # TPG DIRECTORY/NAME VALUE
lio_end() {
	local directory
	for directory in "$lio"/iscsi/iqn.*/tpgt_*; do
		[ -d "$directory" ] || continue
		echo 0 >"$directory/enable"
		rm -f "$directory"/lun/lun_*/disk
		rmdir "$directory"/np/*:* "$directory"/lun/lun_* "$directory"
	done
	rmdir "$lio"/iscsi/iqn.*
	rmdir "$lio"/core/*/*/
} 2>/dev/null

# ---- tgtd and scsi_debug ----

start_t10_target() { # K IQN TEXT
	local page
	page=$(perl -e 'print unpack "H*", pack("CCCC/a", 2, 1, 0, $ARGV[0])' "$3")
	spawn scripted.log nsenter --net=/run/netns/tgt "$PATHD_SOURCE/tests/targets/scripted/scripted-target" \
		--control "$work/scripted-$1" --port "10.0.$1.2:3260" --name "$2" --lun "0=lun-$1,16777216" \
		--set "pages={\"83\": \"$page\"}"
	wait_until 60 test -S "$work/scripted-$1"
}
start_null() { # LOG ARGUMENT…
	spawn "$1" nsenter --net=/run/netns/tgt "$scenario_build/tests/targets/null-target" "${@:2}"
	wait_until 10 grep -q ^listening "$work/$1"
}
start_tgtd() { # [K]
	local address=0.0.0.0
	[ $# -eq 0 ] || address=10.0.$1.2
	mkdir -p /run/tgtd
	tgtd_control=${1:-0}
	spawn tgtd.log nsenter --net=/run/netns/tgt tgtd -f --control-port "$tgtd_control" \
		--iscsi "portal=$address:3260"
	tgtd_pid=$spawned
	wait_until 10 tgt --op show --mode system || { tail -1 "$work/tgtd.log"; return 1; }
}
end_tgtd() { # [SIGNAL]
	kill "-${1:-KILL}" "$tgtd_pid"
	wait "$tgtd_pid" 2>/dev/null
}
tgt() { tgtadm --control-port "$tgtd_control" --lld iscsi "$@"; }
tgt_target() { # TID IQN
	tgt --op new --mode target --tid "$1" -T "$2"
}
# Allows logins. Call this last, because a LUN has a different WWID until its serial number is set.
tgt_open() { tgt --op bind --mode target --tid "$1" -I ALL; } # TID
tgt_lun() { # TID LUN FILE [SERIAL]
	tgt --op new --mode logicalunit --tid "$1" --lun "$2" -b "$3" || return
	[ -z "${4:-}" ] || tgt --op update --mode logicalunit --tid "$1" --lun "$2" \
		--params "scsi_sn=$4,scsi_id=$4"
}
scsi_debug() { load_modules sd_mod && modprobe scsi_debug "$@"; }

# ---- faults ----

# Installs permanent iptables rules that look up the initiator's address in xt_recent lists. A fault is then
# a write to a list, whereas an iptables command would take half a second.
fault_rules() { # N
	local k
	echo 'install bpfilter /bin/false' >/etc/modprobe.d/pathd-test.conf # otherwise each iptables call starts a helper
	{
		echo '*filter'
		for k in $(seq "$1"); do
			echo "-A INPUT -i t$k -m recent --name to$k --rcheck -j DROP"
			echo "-A OUTPUT -o t$k -m recent --name from$k --rcheck --rdest -j DROP"
			echo "-A INPUT -i t$k -p tcp --dport 3260 -m recent --name refuse$k --rcheck -j REJECT --reject-with tcp-reset"
			# A RST that crosses data is ignored (RFC 5961), so reset every segment until the
			# next SYN.
			echo "-A INPUT -i t$k -p tcp --dport 3260 --syn -m recent --name reset$k --remove"
			echo "-A INPUT -i t$k -p tcp --dport 3260 ! --syn -m recent --name reset$k --rcheck -j REJECT --reject-with tcp-reset"
		done
		echo COMMIT
	} | in_target iptables-legacy-restore
	mkdir -p /run/target-sys
	in_target mount -t sysfs none /run/target-sys
}
switch() { # LIST on|off K
	local sign=-
	[ "$2" = off ] || sign=+
	echo "${sign}10.0.$3.1" >"/proc/$tgt_pid/net/xt_recent/$1$3"
}
# fault KIND on|off K: injects or clears a fault on path K. KIND is one of:
#   reset      resets existing connections
#   refuse     responds to every segment with RST
#   black      drops all packets; black-to and black-from drop only one direction
#   carrier    sets the target's interface down, so that the initiator's loses its carrier
#   cable      sets the initiator's interface down
#   disabled   disables the portal group
#   offline    sets the path's SCSI devices offline
fault() {
	local flags=0x1002 enable=0 state=offline disk
	[ "$2" = on ] || flags=0x1003 enable=1 state=running
	case $1 in
	reset | refuse) switch "$1" "$2" "$3" ;;
	black) switch to "$2" "$3" && switch from "$2" "$3" ;;
	black-to) switch to "$2" "$3" ;;
	black-from) switch from "$2" "$3" ;;
	carrier) echo $flags >"/run/target-sys/class/net/t$3/flags" ;;
	cable) echo $flags >"/sys/class/net/i$3/flags" ;;
	disabled) echo $enable >"$(lio_tpg "$3")/enable" ;;
	offline)
		for disk in $(disks_of "$3"); do
			echo $state >"/sys/block/$disk/device/state"
		done
		;;
	*) echo "fault: unknown kind '$1'" >&2; return 2 ;;
	esac
}
