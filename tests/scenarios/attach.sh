#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Attaches and detaches the LUNs of a target one at a time, as volume provisioning software does.
set -u
. "$(dirname "$0")/lib.sh" "$1"
. "$(dirname "$0")/scripted.bash"
needs jq python3 qemu-io

start_scripted --lun 0=base,8388608 --lun 5=five,8388608 --lun 300=far,8388608 || exit 1
start_pathd - <<CONF
[session]
scan = wanted
[unit ${attach_target^^} 300]
name = far
[unit $attach_target 5]
name = mpath0
CONF
target=$attach_target
check "the portal" ctl portal add "127.0.0.1:${scripted_ports[0]}"
check "log in" ctl login "$target"
count() { ctl map list --json | jq '.maps | length'; }
io() { timeout 60 qemu-io -f raw -c "$1" "nbd+unix:///?socket=$2"; } # COMMAND SOCKET
equals "no unit is wanted" "$(count)" 0
session=$(ctl session list --names)
equals "its LUNs can be asked for" "$(ctl scsi "$session:0" luns | xargs)" "0 5 300"
equals "and the size of one" "$(ctl scsi "$session:300" capacity)" "16384 blocks of 512 bytes"
refused "and what it is" "[A-Za-z]" 0 ctl scsi "$session:5" inquiry
fails_with "nothing else" invalid:inquiry ctl scsi "$session:5" reserve --force
fails_with "a session that is not there" no-session:77 ctl scsi 77:0 luns
refused "a LUN that cannot be" "16383" 2 ctl scsi "$session:16384" inquiry
equals "asking makes no map" "$(count)" 0
socket=$(ctl unit attach "$target" 300)
check "attach prints the socket" test -S "$socket"
equals "by the name that was given before it was seen" "${socket##*/}" far.sock
check "which carries data" io "write -P 7 0 64k" "$socket"
equals "of this unit alone" "$(count)" 1
fails_with "a unit that is not there" 'no-unit:LUN 4' ctl unit attach "$target" 4 --within 1s
fails_with "a name that nobody knows" no-map:data ctl unit detach data
mkfifo "$work/hold"
timeout 100 qemu-io -f raw "nbd+unix:///?socket=$socket" <"$work/hold" >/dev/null 2>&1 &
exec {hold}>"$work/hold"
map=$(basename "$socket" .sock)
check "somebody uses it" wait_until 20 eval '[ "$(map_field "$map" stats.clients)" = 1 ]'
fails_with "it stays" map-in-use ctl unit detach "$target" 300
exec {hold}>&-
check "he goes" wait_until 20 eval '[ "$(map_field "$map" stats.clients)" = 0 ]'
check "detach" ctl unit detach "$map"
check_json "again: nothing changed" 0 "$unchanged" ctl unit detach "$target" 300
check "its socket is gone" test ! -e "$socket"
ctl rescan "$target" >/dev/null
equals "a scan brings nothing back" "$(count)" 0
equals "attach again: the same map" "$(ctl unit attach "$target" 300)" "$socket"
check "with its data" eval 'io "read -P 7 0 64k" "$socket" | tee -a "$work/io.log" | grep -qv -i "error\|fail"'
kill_pathd
start_pathd
check "it is wanted after a crash, too" wait_until 30 io "read -P 7 0 64k" "$socket"
equals "alone" "$(count)" 1
equals "a number that a file gives to another unit is passed over" "$(basename "$(ctl unit attach "$target" 0)")" mpath1.sock
equals "and is there for that one" "$(basename "$(ctl unit attach "$target" 5)")" mpath0.sock
