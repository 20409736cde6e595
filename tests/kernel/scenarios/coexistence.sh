#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests coexistence with multipathd and iscsid. By default pathd refuses to start while multipathd runs, and
# prints a hint. With coexist-with-multipathd and a blacklist in multipath.conf, both work through restarts and
# faults. An iscsid that starts later does not touch pathd's sessions. Also checks the findings of pathctl
# doctor.
. "$(dirname "$0")/../lib.sh" "$@"
traffic_iops=10
needs multipathd iscsid

blacklist() {
	cat <<-CONF
	blacklist {
		protocol "scsi:iscsi"
	}
	CONF
}
end_multipathd() {
	kill "$multipathd_pid"
	wait "$multipathd_pid"
}
pathd() {
	timeout 20 "$scenario_build/pathd/pathd" --plane kernel --config "$work/pathd.conf" \
		--run-dir "$pathd_run" --state-dir "$pathd_state"
}
doctor() { # checks this guest
	ctl doctor --all >"$work/doctor.log"
	local status=$?
	grep -v '^ok: ' "$work/doctor.log" # print problems first
	grep '^ok: ' "$work/doctor.log"
	return $status
}
table() { dmsetup table "$map"; }
drops() { [ "$(ctl session list --json | jq '[.sessions[].drops] | add')" -ge "$1" ]; } # N: true for at least N

network 2
start_udev
rm -f /etc/udev/rules.d/60-multipath.rules # multipath -u runs for each uevent, as on a normal host
version=$("$scenario_build/tools/pathctl" --version)
sed -i "s/@version@/${version#pathctl }/" /etc/udev/rules.d/*-pathd.rules # as meson installs them
udevadm control --reload
mkdir -p "$pathd_state" /etc/pathd
: >"$work/pathd.conf"
ln -sf "$work/pathd.conf" /etc/pathd/pathd.conf # doctor reads this file
lio_disk one 64
lio_target "$iqn" 2 one

# ---- pathd refuses to start ----

start_multipathd - <<<""
refused "pathd refuses to start while multipathd runs" \
	"pathctl import" 4 pathd
refused "doctor reports the running multipathd" "^problem: multipathd: .*$multipathd_pid" 1 doctor
end_multipathd

# ---- coexistence is enabled ----

start_multipathd - < <(blacklist)
start_pathd - <<-CONF
	[daemon]
	coexist-with-multipathd = yes
	[claim]
	transports = iscsi
CONF
check "login succeeds" log_in 2
check "a map with two paths is created" wait_map 2 20 || exit
equals "the map UUID has the prefix pathd-, which multipathd ignores" \
	"$(dmsetup info -c --noheadings -o uuid "$map" | cut -c1-6)" "pathd-"
check "doctor finds no problem" doctor
equals "doctor accepts multipathd, the udev rules and the data plane" \
	"$(doctor | grep -c '^ok: multipathd: .*coexist-with-multipathd\|^ok: 59-pathd.rules\|^ok: plane: .*kernel')" 3
before=$(table)
start_traffic 600 || not_ok "background I/O starts" "$(tail -1 "$work/fio.log")"
multipathd reconfigure >/dev/null
nap 2
equals "multipathd has no map" "$(multipathd show maps format %n | sed 1d)" ""
fault reset on 1
check "a connection reset is detected" wait_until 20 drops 1
check "the path recovers after the reset" wait_until 20 has_active "$map" 2
end_multipathd
nap 1
equals "stopping multipathd does not change the table" "$(table)" "$before"
start_multipathd - < <(blacklist)
nap 3
equals "starting multipathd does not change the table" "$(table)" "$before"
equals "both paths stay active" "$(path_states "$map")" "A A"
stop_traffic "no I/O error while multipathd runs"
end_multipathd

# ---- iscsid ----

logins() { ctl session list --json | jq '[.sessions[].logins] | add'; }
equals "the kernel records no creator PID for pathd's sessions" "$(cat /sys/class/iscsi_session/session*/creator | sort -u)" "-1"
before=$(logins)
start_traffic 600 || not_ok "background I/O starts" "$(tail -1 "$work/fio.log")"
start_iscsid
nap 3
equals "starting iscsid causes no new login" "$(logins)" "$before"
equals "both paths stay active" "$(path_states "$map")" "A A"
fault reset on 2
check "a connection reset is detected" wait_until 20 drops 2
check "the path recovers after the reset" wait_until 20 has_active "$map" 2
kill "$iscsid_pid"
wait "$iscsid_pid"
stop_traffic "no I/O error while iscsid runs"
