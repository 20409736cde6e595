#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# A read-only client cannot queue unlimited work, and root uses no directory that another user has prepared.
set -u
. "$(dirname "$0")/lib.sh" "$1"
needs jq python3 setpriv

pathd_options=(--plane engine)
peak_kib() { awk '$1 == "VmHWM:" { print $2 }' "/proc/$pathd_pid/status"; }
run_pathd() { timeout 60 "$scenario_build/pathd/pathd" --plane engine --config "$work/pathd.conf" --run-dir "$work/run" --state-dir "$work/state" "$@"; }

# ---- calls whose replies the client does not wait for ----

chmod 755 "$work"
mkdir "$work/state"
jq -nc 'range(1; 201) | {id: ., what: "portal 192.0.2.1:3260", kind: "portal", object: "192.0.2.1:3260", reason: "the portal refuses connections",
	start_us: (. * 1000000), end_us: (. * 1000000 + 1), seen_us: (. * 1000000), occurrences: 1, volume_count: 16,
	volumes: [range(16) | {name: "mpath\(.)", wwid: "36001405000000000000000000000000\(.)"}]}' >"$work/state/history"
start_pathd - <<<$'[daemon]\nallow-unprivileged-status = yes'
check_json "the history has 200 incidents" 0 '.incidents | length == 200' ctl history
# Sends 2500 calls of 60 kB, and connects again whenever the daemon disconnects.
flood() { # oneway|disconnect
	python3 - "$work/run/pathd.sock" "$1" <<'PYTHON'
import json, os, socket, sys
os.setuid(65534)
oneway = sys.argv[2] == "oneway"
call = json.dumps({"method": "org.pathd.ListIncidents", "oneway": oneway, "parameters": {"volume": "x" * 60000}}).encode() + b"\0"
link = None
for _ in range(2500):
    if not link or not oneway:
        link = socket.socket(socket.AF_UNIX)
        link.connect(sys.argv[1])
    try:
        link.sendall(call)
    except OSError:
        link = None
PYTHON
}
before=$(peak_kib)
for kind in oneway disconnect; do
	check "$kind: a user sends many calls" flood $kind
	at_most "$kind: the daemon's memory stays bounded (MiB)" $((($(peak_kib) - before) / 1024)) 64
	check "$kind: root reads the history" ctl history
done
end_pathd

# ---- directories ----

echo precious >"$work/victim"
for file in run/pathd.lock run/run-state.new state/history; do
	ln -sf "$work/victim" "$work/$file"
	refused "root does not start with a link at $file" "$work/$file" 4 run_pathd
	refused "the check before a package's restart finds that link" "$work/$file" 1 run_pathd --check-config --plane kernel
	rm "$work/$file"
done
ln -s "$work/victim" "$work/state/pathd.db.damaged"
refused "root does not restore the database in a directory with a link" pathd.db.damaged 1 run_pathd --restore-state
rm "$work/state/pathd.db.damaged"
equals "the target of the links is unchanged" "$(<"$work/victim")" precious
chown 65534 "$work/state"
refused "root does not start in the directory of another user" "$work/state" 4 run_pathd
rm "$work/state/pathd.db" && mkfifo "$work/state/pathd.db"
check "--check-config does not wait for a FIFO in that directory" run_pathd --check-config
