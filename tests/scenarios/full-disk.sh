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
check "attach" attach "${scripted_ports[0]}" --persistent || exit 1

cat /dev/zero >"$work/state/filling" 2>/dev/null
# The database file may still have free space.
fill_database() { ! ctl target add "$iqn-$((++filled))" 127.0.0.1:1; }
filled=0
wait_until 60 fill_database
scripted add 1 late 8388608 >/dev/null
ctl rescan --all >/dev/null
check "a new unit is served" ctl wait mpath1
fails_with "it cannot be bound" store-full ctl bind add mpath1
rm "$work/state/filling"
check "until there is room" ctl bind add mpath1
kill_pathd
start_pathd
equals "which lasts" "$(ctl bind list --names)" mpath1
check "and it is there" ctl bind wait
