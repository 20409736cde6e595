#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Guest side of ../differential.sh: runs the lines of LIST with the tools of $PEER, and prints the results as
# "result LINE:ASPECT |TEXT". The lines can use these targets:
#   $two    two portals, $first and $second, and two LUNs
#   $one    one portal and one LUN
#   $none   two portals and no LUN
#   $chap   one portal and no LUN; requires CHAP as alice with the secret secret123456
# Usage: guest.sh LIST
. "$(dirname "$0")/../../lib.sh" "$@"
list=$1
prefix=iqn.2026-01.org.example
one=$prefix:one two=$prefix:two none=$prefix:none chap=$prefix:chap
first=10.0.1.2:3260 second=10.0.2.2:3260
multipath_conf=$'defaults {\nfind_multipaths yes\nuser_friendly_names no\n}'

# ---- helpers for the lines ----

sid() { # TARGET PORTAL: the lowest session ID
	iscsiadm -m session | sed -nE "s/^tcp: \[([0-9]+)\] $2,[0-9]+ $1 .*/\1/p" | sort -n | head -n 1
}
attributes() { # TARGET PORTAL NAME...: prints sysfs attributes of the session or its connection
	local id name
	id=$(sid "$1" "$2")
	for name in "${@:3}"; do
		echo "$name=$(cat /sys/class/iscsi_{session/session"$id",connection/connection"$id":0}/"$name" 2>/dev/null)"
	done
}
state_has() { [ "$(kernel_state | grep -c -- "$2")" = "$1" ]; } # COUNT PATTERN
await() { wait_until 5 state_has "$@" && settle; }              # COUNT PATTERN: waits for lines of kernel_state
start_daemons() {
	if [ "$PEER" = pathd ]; then
		start_pathd - < <(cat "$PATHD_SOURCE"/packaging/{00-compat,compat}.conf)
		iscsiadm --sync || return
		spawn multipathd.log multipathd -d -s
		multipathd_pid=$spawned
		wait_until 10 multipathd show daemon
	else
		spawn iscsid.log setsid iscsid -f
		iscsid_pid=$spawned
		wait_until 10 grep -q ISCSIADM_ABSTRACT /proc/net/unix && start_multipathd - <<<"$multipath_conf"
	fi
}
stop_daemons() {
	if [ "$PEER" = pathd ]; then end_pathd; else kill -9 "$iscsid_pid"; fi
	kill "$multipathd_pid"
	wait "$multipathd_pid" ${iscsid_pid:+"$iscsid_pid"}
	return 0
}

# save_baseline, then "try COMMAND...": prints how COMMAND changes the records, sessions and maps, and undoes that.
# It also prints the sorted output of iscsiadm, unless it fails. The baseline has one session to $none, at $first.
records() {
	(cd /etc/iscsi && grep -rE '^(node.session.(scan|nr_sessions)|iface.initiatorname|discovery.sendtargets.reopen_max) ' \
		nodes ifaces send_targets 2>/dev/null | grep -v '<empty>')
	kernel_state | grep -v '^disk '
}
save_baseline() { cp -a /etc/iscsi "$work/baseline" && baseline=$(records | sort) && kernel_baseline=$(kernel_state | sort); }
restore_baseline() {
	rm -rf /etc/iscsi/* && cp -a "$work"/baseline/* /etc/iscsi/
	[ "$(kernel_state | sort)" != "$kernel_baseline" ] || return 0
	if [[ $kernel_baseline = *map* ]]; then
		multipath -r && await 2 'with 2 paths'
	else
		iscsiadm -m session -u
		iscsiadm -m node -T $none -p $first -I default -l
	fi
}
try() {
	local status output now
	output=$("$@" 2>/dev/null)
	status=$?
	[[ $1 != iscsiadm || $status != 0 || $output = *usage:* || $output = *'[-hV]'* ]] ||
		grep -E '^(Log|New|Resc|Stats|Target:|tcp|10\.|iscsiadm|node.name|iface.iscsi_ifacename|discovery.type|default)' <<<"$output" | sort
	[ "$1" = iscsiadm ] || settle
	now=$(records | sort)
	if [ "$now" != "$baseline" ]; then
		diff <(echo "$baseline") <(echo "$now") | grep '^[<>] .'
		restore_baseline >/dev/null 2>&1
	fi
	return $status
}

# ---- results ----

# Prints "session TARGET ADDRESS", "disk TARGET ADDRESS LUN" and "map UUID NAME with N paths".
kernel_state() {
	local session target address disk map uuid name slaves
	for session in /sys/class/iscsi_session/session*; do
		read -r target <"$session/targetname" &&
			read -r address <"/sys/class/iscsi_connection/connection${session##*/session}:0/persistent_address" || continue
		echo "session $target $address"
		for disk in "$session"/device/target*/*:*/block; do
			disk=${disk%/block}
			[ ! -e "$disk/block" ] || echo "disk $target $address ${disk##*:}"
		done
	done
	for map in /sys/block/dm-*; do
		read -r uuid <"$map/dm/uuid" && read -r name <"$map/dm/name" || continue
		slaves=("$map"/slaves/*)
		echo "map $uuid $name with ${#slaves[@]} paths"
	done
} 2>/dev/null

# The kernel numbers sessions, hosts, disks and maps in an order that depends on timing.
print_results() {
	sed -E 's/(tcp: \[|sid:? |SID: |Host Number: |\tscsi|dm-)[0-9]+/\1N/g; s/\bsd[a-z]\b/sdX/g
		s/\b[0-9]+(:0:0:[0-9]+)\b/N\1/g; s/ 8:[0-9]+\b/ 8:N/g' "$work/results"
}
record() { # LINE ASPECT: records standard input
	local text
	while IFS= read -r text || [ -n "$text" ]; do echo "result $1:$2 |$text"; done >>"$work/results"
}
state=''
record_state_change() { # LINE
	local before=$state
	state=$(kernel_state)
	[ "$state" = "$before" ] || diff <(sort <<<"$before") <(sort <<<"$state") | grep '^[<>] .' | record "$1" state
}

# ---- the run ----

network 2
start_udev
lio_disk a0 32
lio_disk a1 16
lio_disk b0 32
lio_target $one 1 b0
lio_target $none 2
lio_target $chap 1
lio_chap 1 alice secret123456
lio_target $two 2 a0 a1
load_modules iscsi_tcp
echo "$multipath_conf" >/etc/multipath.conf
echo InitiatorName=$prefix:host >/etc/iscsi/initiatorname.iscsi
sed -i 's|^iscsid.startup.*|iscsid.startup = /bin/true|' /etc/iscsi/iscsid.conf
rm -rf /etc/iscsi/{nodes,send_targets,static,ifaces} /var/lib/iscsi /etc/multipath
mkdir -p /run/lock/iscsi /usr/libexec/pathd-compat
if [ "$PEER" = pathd ]; then # as the package pathd-compat does
	for name in iscsiadm multipath multipathd; do
		ln -sf "$scenario_build/tools/$name" /usr/libexec/pathd-compat/$name
		ln -sf /usr/libexec/pathd-compat/$name /usr/sbin/$name
		ln -sf /usr/libexec/pathd-compat/$name /usr/bin/$name
	done
	ln -sf "$scenario_build/tools/pathctl" /usr/bin/
fi
check "$PEER: the daemons start" start_daemons || exit

set -o pipefail
mapfile -t list_lines <"$list"
previous=0
for index in "${!list_lines[@]}"; do
	line=${list_lines[index]}
	case $line in
	'' | '#'*) ;;
	'+ '*) eval "${line#+ }" >&2 || not_ok "$PEER: line $((index + 1)): $line" "exit status $?" ;;
	*)
		record_state_change $previous
		previous=$((index + 1))
		echo "line $previous at $SECONDS s: $line" >&2
		eval "${line%% ## *}" >"$work/stdout" 2>"$work/stderr" </dev/null
		record $previous status <<<$?
		record $previous stdout <"$work/stdout"
		record $previous stderr <"$work/stderr"
		;;
	esac
done
record_state_change $previous
print_results
[ -z "${scenario_failed:-}" ]
