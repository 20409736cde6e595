#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# A map that appears while the state directory's disk is full must be bound once space is available again.
set -u
if [ -z "${own_mounts:-}" ]; then
	exec env own_mounts=yes unshare --mount bash "$0" "$@"
fi
. "$(dirname "$0")/lib.sh" "$1"
. "$(dirname "$0")/scripted.bash"
needs jq python3

mkdir "$work/state" && mount -t tmpfs -o size=4m,mode=700 state "$work/state" || exit 1
trap 'status=$?; umount -l "$work/state"; (exit $status); scenario_end' EXIT
start_scripted --lun 0=base,8388608 || exit 1
start_pathd
check "login creates a map" attach "${scripted_ports[0]}" --persistent || exit 1

cat /dev/zero >"$work/state/filling" 2>/dev/null
# The database file may still have free space.
fill_database() { ! ctl target add "$iqn-$((++filled))" 127.0.0.1:1; }
filled=0
wait_until 60 fill_database
scripted add 1 late 8388608 >/dev/null
ctl rescan --all >/dev/null
check "state disk full: a new LUN gets a map" ctl wait mpath1
fails_with "state disk full: require add fails" database-full ctl require add mpath1
rm "$work/state/filling"
check "require add succeeds once space is available" ctl require add mpath1
kill_pathd
start_pathd
equals "the map is still required after a crash" "$(ctl require list --names)" mpath1
check "wait finds the map after a crash" ctl wait
