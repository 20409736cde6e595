#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Guest side of tests/bench/scale, tests/bench/detach and tests/bench/top. Prints lines
# "sample NAME KEY=VALUE…"; see scale.py.
#   scale.sh host SHAPE N IDLE-SECONDS  N paths over LIO sessions to four portals, with default settings.
#                                    SHAPE is "luns" (up to 64 LUNs on each target) or "targets" (one LUN on each)
#   scale.sh calls SHAPE N           the same host; counts pathd's system calls during the login
#   scale.sh instructions SHAPE N IDLE-SECONDS  the cost of monitoring; needs boot --count-instructions
#   scale.sh longest_read SHAPE N    reads one map while one portal after another drops all packets
#   scale.sh survival SHAPE N IDLE-SECONDS  login, idle time, and the loss and return of one network
#   scale.sh top N SECONDS ROUNDS    N scsi_debug disks on four hosts, with pathctl top; see ../top.sh
#   scale.sh detach N                one LIO target with two portals and N LUNs, which are all detached
. "$PATHD_SOURCE/tests/kernel/lib.sh"
. "$PATHD_SOURCE/tests/bench/kernel/backstores.sh"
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

# ---- scsi_debug disks ----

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
# ---- pathctl top ----

set_disk_state() { echo "$1" >/sys/block/sda/device/state; }
fail_path() {
	local maps=(/sys/block/sda/holders/*)
	set_disk_state offline
	dd if="/dev/${maps[0]##*/}" of=/dev/null bs=4k count=64 iflag=direct status=none
}
restore_path() { set_disk_state running; }
failover_ms() { measure offline $((path_count / 4)); }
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

# ---- a host with many iSCSI paths ----

# The array has three more backstores than the host has LUNs, for the volumes that are attached later.
create_array() { # SHAPE N
	local first
	shape=$1 lun_count=$(($2 / 4)) luns_per_target=1
	[ "$shape" = targets ] || luns_per_target=$((lun_count < 64 ? lun_count : 64))
	network 4
	load_modules sd_mod sg iscsi_tcp dm-multipath dm-round-robin dm-service-time dm-queue-length
	create_backstores $((lun_count + 3)) 16
	for ((first = 0; first < lun_count; first += luns_per_target)); do
		lio_target "$iqn$first" 4 "${backstores[@]:first:luns_per_target}"
	done
}
discover() {
	if [ "$PEER" = pathd ]; then
		ctl portal add 10.0.1.2 || ctl portal refresh 10.0.1.2:3260
	else
		iscsiadm -m discovery -t st -p 10.0.1.2 -o new
	fi >/dev/null
}
# Both initiators log in as they do at boot: pathd when it starts, and iscsid at the request of iscsiadm.
store_logins() {
	local first
	start_initiator
	check "discovery" discover || exit 1
	[ "$PEER" = pathd ] || return 0
	for ((first = 0; first < lun_count; first += luns_per_target)); do
		ctl login "$iqn$first" --persistent-only >/dev/null || { not_ok "the login is stored" "$iqn$first"; exit 1; }
	done
	end_pathd
}
log_in_to_all() {
	if [ "$PEER" = pathd ]; then
		without_waiting start_pathd
	else
		iscsiadm -m node -L all >"$work/login.log" 2>&1
	fi
}
rest() { # WHAT SECONDS: stays idle while the host measures the guest's CPU time
	echo "sample rest of=$1 seconds=$2"
	nap $(($2 + 2))
}
count_commands() { # sets $commands to the number of SCSI commands since the last call, on the first disks
	local file value sum=0
	for file in "${command_counters[@]}"; do
		read -r value <"$file"
		sum=$((sum + value))
	done
	commands=$((sum - ${commands_before:-0})) commands_before=$sum
}
daemons() { echo ${pathd_pid:-$iscsid_pid $multipathd_pid}; }

# The peer's commands are those of a CSI driver.
attach_volume() {
	if [ "$PEER" = pathd ] && [ "$shape" = luns ]; then
		ctl lun attach "$lio_iqn" "$new_lun" --timeout 10min
	elif [ "$PEER" = pathd ]; then
		ctl login "$lio_iqn" --timeout 10min
	elif [ "$shape" = luns ]; then
		tee "${target_hosts[@]/%//scan}" <<<"0 0 $new_lun"
	else
		iscsiadm -m node -T "$lio_iqn" -l
	fi
}
detach_volume() { # MAP DISK…
	local disks=("${@:2}")
	disks=("${disks[@]/#//sys/block/}")
	if [ "$PEER" = pathd ] && [ "$shape" = luns ]; then
		ctl lun detach "$lio_iqn" "$new_lun" --timeout 10min
	elif [ "$PEER" = pathd ]; then
		ctl logout "$lio_iqn"
	elif [ "$shape" = luns ]; then
		multipath -f "$1" && tee "${disks[@]/%//device/delete}" <<<1
	else
		multipath -f "$1" && iscsiadm -m node -T "$lio_iqn" -u
	fi
}
present_volume() { # sets $target_hosts to the SCSI hosts of the volume's target
	local k session name
	if [ "$shape" = targets ]; then
		lio_target "${iqn}new$new_lun" 4 "$backstore"
		discover
		return
	fi
	target_hosts=()
	for session in /sys/class/iscsi_session/session*; do
		read -r name <"$session/targetname"
		[ "$name" != "$lio_iqn" ] || target_hosts+=("$session"/device/../scsi_host/host*)
	done
	for k in 1 2 3 4; do
		lio_lun "$k" "$new_lun" "$backstore"
	done
}
attach_and_detach() { # INDEX: of the spare backstore
	local backstore=${backstores[lun_count + $1]} new_lun=$((luns_per_target + $1)) from attached_ms volume
	present_volume
	start_observer volume "$(lio_wwid "$backstore")"
	from=$(epoch_ms)
	check "attach" attach_volume
	wait $observer_pid
	settle 300
	attached_ms=$(($(epoch_ms) - from))
	read -ra volume < <(tail -n 1 "$work/volume")
	from=$(epoch_ms)
	check "detach" detach_volume "${volume[@]}"
	settle 300
	from=$(($(epoch_ms) - from))
	check "the volume is gone" test ! -e "/sys/block/${volume[1]}" &&
		echo "sample volume ms=$((attached_ms + from)) attach_ms=$attached_ms"
}
throughput() { # prints the median of three runs of each block size, in microseconds for each read
	local size _ iops
	for size in 4k 1m; do
		iops=$(for _ in 1 2 3; do
			fio --name=read --filename=/dev/dm-0 --direct=1 --ioengine=libaio --iodepth=16 --rw=randread 				--bs=$size --time_based --runtime=2 --minimal | cut -d';' -f8
		done | sort -n | sed -n 2p)
		echo "sample read_$size us=$((1000000 / iops))"
	done
}
host() { # SHAPE N IDLE-SECONDS
	local from index
	# The rules of sg3-utils-udev start 18 processes for each path, which would hide everything else. Debian
	# installs them with multipath-tools only, and the peer works without them.
	mkdir -p /etc/udev/rules.d
	touch /etc/udev/rules.d/{55-scsi-sg3_id,58-scsi-sg3_symlink}.rules
	start_udev
	create_array "$1" "$2"
	settle 300
	rest without $(($3 / 4 + 1))
	store_logins
	start_observer maps "$lun_count"
	from=$(epoch_ms)
	log_in_to_all
	report_observed maps "$from" || exit 1
	settle 3600
	echo "sample login ms=$(($(epoch_ms) - from))"
	command_counters=(/sys/class/scsi_device/*/device/iorequest_cnt)
	nap $(($3 / 6)) # the daemons repeat some checks soon after a login
	count_commands
	rest with "$3"
	count_commands
	echo "sample idle commands=$((commands * 60 / ($3 + 2)))"
	measure process $(daemons)
	measure command
	for index in 0 1 2; do
		attach_and_detach $index
		nap $(($3 / 10))
	done
	settle 300
	throughput
	echo "sample errors connections=$(dmesg | grep -c 'detected conn error')"
	fault black on 1
	fault black on 3
	measure reads
}
tracing=/sys/kernel/tracing
trace_calls() {
	check "tracefs is mounted" mount -t tracefs tracefs $tracing || exit 1
	ls "/proc/$pathd_pid/task" >$tracing/set_event_pid
	# These clock reads are system calls only if the guest has no suitable clock source.
	echo 'id != 96 && id != 228' >$tracing/events/raw_syscalls/sys_enter/filter
	echo 1 | tee $tracing/options/event-fork >$tracing/events/raw_syscalls/sys_enter/enable
}
count_calls() { # NAME COMMAND…: prints the number of pathd's system calls while COMMAND runs
	: >$tracing/trace
	kill -CONT "$pathd_pid"
	"${@:2}"
	echo "sample calls $1=$(awk '/^(entries|overrun):/ { sum += $2 } END { print sum }' $tracing/per_cpu/cpu*/stats)"
}
# The kernel's tracer counts the calls, so this needs QEMU. strace would slow pathd down until its commands time
# out. udev does not run, because it would only prolong the login.
calls() { # SHAPE N
	create_array "$1" "$2"
	store_logins
	start_observer maps "$lun_count"
	# The daemon would run ahead of this shell, because it has a higher priority.
	spawn pathd.log bash -c 'kill -STOP $$ && exec "$@"' - "$scenario_build/pathd/pathd" "${pathd_options[@]}" \
		--config "$work/pathd.conf" --run-dir "$pathd_run" --state-dir "$pathd_state"
	pathd_pid=$spawned
	wait_until 10 grep -q '^State:.T' "/proc/$pathd_pid/status"
	trace_calls
	count_calls login report_observed maps "$(epoch_ms)"
}

# Only the peer needs udev, and only its own rules.
build_minimal_host() { # SHAPE N [COMMAND]: COMMAND runs as soon as the login has started
	create_array "$1" "$2"
	if [ "$PEER" != pathd ]; then
		few_udev_rules
		touch /etc/udev/rules.d/{56-dm-mpath,56-dm-parts,60-kpartx,60-persistent-storage-dm,68-del-part-nodes}.rules \
			/etc/udev/rules.d/{80-drivers,99-systemd}.rules
		start_udev
	fi
	store_logins
	start_observer maps "$lun_count"
	log_in_to_all
	"${@:3}"
	report_observed maps "$(epoch_ms)" || exit 1
	nap 40
}
# With a gap of 3 s, the reads find an idle session.
read_during_fault() { # PORTAL GAP
	measure paced failover 6 "$2" 1 4 &
	nap "2.$(($1 * 190))"
	fault black on "$1"
	wait $!
	fault black off "$1"
	nap 20
}
instructions() { # SHAPE N IDLE-SECONDS
	build_minimal_host "$1" "$2"
	measure busy idle $((2 * $3)) $(daemons)
	measure saturate "$(awk -v idle="$3" 'BEGIN { print idle / 30 }')"
	[ "$PEER" = pathd ] || return 0
	nap 10
	trace_calls
	count_calls idle nap "$3"
	measure paced light $(($3 + 4)) 0.02 4 1 &
	nap 3
	count_calls light nap "$3"
	wait $!
}
longest_read() { # SHAPE N
	local portal
	build_minimal_host "$1" "$2"
	for portal in 1 2 3 4; do
		read_during_fault $portal 0.01
		read_during_fault $portal 3
	done
	return 0 # nap ends with the status of a timeout
}
# The daemon stores only its last 1024 events.
record_events() {
	wait_until 600 ctl events --past || return
	ctl events --json --after 0 >"$work/events.json" || echo '{"lost": true}' >>"$work/events.json"
}
# Counts the changes to a failed state, except for the portal at ADDRESS, its sessions and their paths. Prints "-"
# if an event is missing from the record.
count_failures() { # [ADDRESS]
	jq -rs --arg address "${1:-}" --slurpfile list <(ctl session list --json) '
		[$address, ($list[0].sessions[] | select(.portal | startswith($address + ":")) | .id | tostring)] as $excluded |
		if length == 0 or .[-1].sequence != length then "-" else
			map(select((.to | IN("failed", "down", "reconnecting", "marginal")) and
				(.object | split(":")[0] | IN($excluded[]) | not))) | length
		end' "$work/events.json"
}
survival() { # SHAPE N IDLE-SECONDS
	build_minimal_host "$1" "$2" spawn events record_events
	measure period $((10 * $3))
	measure process "$pathd_pid"
	echo "sample failures idle=$(count_failures)"
	fault black on 1
	measure reads
	nap "$3"
	start_observer maps "$lun_count"
	fault black off 1
	report_observed maps "$(epoch_ms)"
	nap "$3"
	echo "sample failures outage=$(count_failures 10.0.1.2)"
	at_least "the outage itself is counted" "$(count_failures)" 1
	kill -KILL "$pathd_pid"
	pathd_pid=''
}

# ---- detaching LUNs ----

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
	create_backstores "$1" 1
	lio_target "$iqn" 2 "${backstores[@]}"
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
