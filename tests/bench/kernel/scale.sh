#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Guest side of tests/bench/scale, tests/bench/detach and tests/bench/top. Prints lines
# "sample NAME KEY=VALUE…"; see scale.py.
#   scale.sh paths N IDLE-SECONDS    N scsi_debug disks: four hosts that present the same N / 4 LUNs
#   scale.sh top N SECONDS ROUNDS    the same disks, with pathctl top; see ../top.sh
#   scale.sh sessions N              N / 4 LIO targets, each with four portals and one LUN
#   scale.sh detach N                one LIO target with two portals and N LUNs, which are all detached
. "$PATHD_SOURCE/tests/kernel/lib.sh"
scale_py=$PATHD_SOURCE/tests/bench/kernel/scale.py
# Runs COMMAND with wait_until disabled, because polling processes would disturb the measurement.
without_waiting() { # COMMAND…
	local waiting
	waiting=$(declare -f wait_until)
	wait_until() { :; }
	"$@"
	eval "$waiting"
}
# Starts scale.py in the background, before the events that it must observe.
start_observer() { # WHAT [COUNT [PATHS]]
	: >"$work/$1" # discard the output of the previous run
	python3 "$scale_py" "$@" >"$work/$1" &
	observer_pid=$!
	check "the watcher for $1 is listening" wait_until 60 grep -q listening "$work/$1"
}
report_observed() { # WHAT SINCE: prints "sample WHAT ms=…"; fails if not all appeared
	local reached_ms
	wait $observer_pid
	reached_ms=$(tail -n 1 "$work/$1")
	[ "$reached_ms" != - ] || { not_ok "$1" "not all of them appeared"; return 1; }
	echo "sample $1 ms=$((reached_ms - $2))"
}
measure() { python3 "$scale_py" "$@"; }

# ---- paths ----

# Disables the udev rules that run programs for a disk; the WWID comes from sysfs instead. That work is the
# same for all initiators and completes before the measurement.
few_udev_rules() {
	local rule
	mkdir -p /etc/udev/rules.d
	for rule in 55-scsi-sg3_id 58-scsi-sg3_symlink 60-persistent-storage 60-multipath 60-block \
		64-btrfs 69-lvm 70-open-iscsi 60-cdrom_id; do
		ln -sf /dev/null "/etc/udev/rules.d/$rule.rules"
	done
	[ "$PEER" = pathd ] || echo 'ACTION!="remove", SUBSYSTEM=="block", KERNEL=="sd*", ENV{DEVTYPE}=="disk",' \
		'ENV{ID_SERIAL}="$attr{device/wwid}", ENV{ID_WWN}="$attr{device/wwid}",' \
		'ENV{DM_MULTIPATH_DEVICE_PATH}="1"' \
		>/etc/udev/rules.d/60-scale.rules
}
rest() { # WHAT SECONDS: stays idle while the CPU time is measured
	nap 10
	echo "sample rest of=$1 seconds=$2"
	nap $(($2 + 3))
}
disks() {
	local found=(/sys/block/sd*)
	[ ${#found[@]} -ge "$1" ]
}
create_disks() { # N
	local n=$1 lun_count=$(($1 / 4)) targets=1
	while [ $((lun_count / targets)) -gt 256 ]; do
		targets=$((targets * 2))
	done
	few_udev_rules
	start_udev
	load_modules sd_mod sg dm-multipath dm-round-robin dm-service-time dm-queue-length
	# Preallocated requests account for most of a map's kernel memory.
	echo 64 >/sys/module/dm_mod/parameters/dm_mq_queue_depth
	scsi_debug dev_size_mb=8 vpd_use_hostno=0 num_tgts=$targets max_luns=$((lun_count / targets)) \
		add_host=4 delay=0 removable=0
	wait_until 900 disks "$n" || { not_ok "disks" "fewer than $n disks appeared"; exit 1; }
	settle 900
}
paths() { # N IDLE-SECONDS
	local lun_count=$(($1 / 4)) from
	create_disks "$1"
	rest without_ms "$2"
	start_observer reloads
	local reloads_pid=$observer_pid
	start_observer maps "$lun_count"
	from=$(epoch_ms)
	if [ "$PEER" = pathd ]; then
		printf '%s\n' "[claim]" "transports = auto" "same-array = scsi_debug" >"$work/pathd.conf"
		without_waiting start_pathd
		pid=$pathd_pid
	else
		without_waiting start_multipathd
		pid=$multipathd_pid
	fi
	report_observed maps "$from" || exit 1
	settle 300
	nap 3
	kill -TERM $reloads_pid
	wait $reloads_pid
	echo "sample reloads per_map=$(tail -n 1 "$work/reloads")"
	rest with_ms "$2"
	measure process "$pid"
	measure offline "$pid" "$lun_count" "$([ "$PEER" = pathd ] && echo "$pathd_run/pathd.sock")"
}

# ---- pathctl top ----

set_disk_state() { echo "$1" >/sys/block/sda/device/state; }
fail_path() {
	local maps=(/sys/block/sda/holders/*)
	set_disk_state offline
	dd if="/dev/${maps[0]##*/}" of=/dev/null bs=4k count=64 iflag=direct status=none
}
restore_path() { set_disk_state running; }
failover_ms() { measure offline "$pathd_pid" $((path_count / 4)) | sed 's/.* ms=\([^ ]*\).*/\1/'; }
top() { # N SECONDS ROUNDS
	path_count=$1
	create_disks "$1"
	start_observer maps $(($1 / 4))
	# The repeated faults would make paths marginal, and the benchmark would wait for their return.
	printf '%s\n' "[claim]" "transports = auto" "same-array = scsi_debug" "[map]" "marginal-failures = 0" >"$work/pathd.conf"
	without_waiting start_pathd
	report_observed maps 0 >/dev/null || exit 1
	settle 300
	. "$PATHD_SOURCE/tests/bench/top.sh"
	measure_top "$scenario_build/tools/pathctl" "$pathd_run/pathd.sock" "$@"
}

# ---- sessions ----

sessions() { # N
	local n=$1 k disk targets=$(($1 / 4)) from
	network 4
	start_udev
	load_modules sd_mod sg iscsi_tcp
	for k in $(seq "$targets"); do
		disk=disk$((1000 + k)) # LIO uses only the hexadecimal digits for the WWID
		lio_disk "$disk" 1
		lio_target "$iqn$k" 4 "$disk"
	done
	if [ "$PEER" = pathd ]; then
		start_pathd
		check "portal" ctl portal add 10.0.1.2 || exit 1
		for k in $(seq "$targets"); do
			ctl login "$iqn$k" --persistent-only || not_ok "record" "$k"
		done
		end_pathd
		start_observer sessions "$n"
		from=$(epoch_ms)
		without_waiting start_pathd
		pid=$pathd_pid
	else
		start_iscsid
		check "discovery" iscsiadm -m discovery -t st -p 10.0.1.2 || exit 1
		start_observer sessions "$n"
		from=$(epoch_ms)
		iscsiadm -m node -L all >"$work/login.log" 2>&1 &
		pid=$iscsid_pid
	fi
	report_observed sessions "$from" && measure process "$pid"
}

# ---- detaching LUNs ----

# Creates the LUNs in batches. A process for each step of each LUN would take minutes.
create_luns() { # N
	local i names=() directory
	for ((i = 0; i < $1; i++)); do
		names+=("disk$((10000 + i))")
	done
	start_lio
	mkdir -p "${names[@]/#/$lio/core/fileio_0/}"
	for i in "${names[@]}"; do
		directory=$lio/core/fileio_0/$i
		echo "fd_dev_name=/tmp/$i.img,fd_dev_size=$((1 << 20))" >"$directory/control"
		echo 1 >"$directory/enable"
		echo "$i" >"$directory/wwn/vpd_unit_serial"
	done
	lio_target "$iqn" 2 "${names[@]}"
}
daemon_cpu_ms() { measure process "$pid" | sed 's/.*cpu_ms=\([0-9]*\).*/\1/'; }
detach() { # N
	local from cpu_ms
	network 2
	few_udev_rules
	# Do not probe the new maps either, which would take longer than everything else.
	rm -f /sbin/kpartx /lib/udev/kpartx_id
	touch /etc/udev/rules.d/{60-kpartx,60-persistent-storage-dm,68-del-part-nodes,80-drivers}.rules
	start_udev
	load_modules sd_mod sg iscsi_tcp dm-multipath dm-round-robin dm-service-time dm-queue-length
	echo 64 >/sys/module/dm_mod/parameters/dm_mq_queue_depth
	create_luns "$1"
	printf '%s\n' "[session]" "path-timeout = 1min" >"$work/pathd.conf" # target and initiator share one CPU
	start_initiator
	pid=${pathd_pid:-$multipathd_pid}
	start_observer maps "$1" 2
	from=$(epoch_ms)
	log_in 2 --timeout 3600s >&2
	report_observed maps "$from" || exit 1
	settle 900
	cpu_ms=$(daemon_cpu_ms) from=$(epoch_ms)
	if [ "$PEER" = pathd ]; then
		from=$(measure detach "$pathd_run/pathd.sock" "$iqn" "$1") || { not_ok "detach" "see the log"; exit 1; }
		check "logout" ctl logout "$iqn"
	else
		check "flush" wait_until 300 multipath -F
		check "logout" iscsiadm -m node -U all
	fi
	settle 900
	from=$(($(epoch_ms) - from))
	check "no maps or SCSI devices remain" test -z "$(compgen -G '/sys/block/dm-*')$(ls /sys/class/scsi_device)" &&
		echo "sample detached ms=$from cpu_ms=$(($(daemon_cpu_ms) - cpu_ms))"
}
"$@"
