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
scan = manual
[lun ${attach_target^^} 300]
name = far
[lun $attach_target 5]
name = mpath0
CONF
target=$attach_target
check "portal add succeeds" ctl portal add "127.0.0.1:${scripted_ports[0]}"
check "login succeeds" ctl login "$target"
count() { ctl map list --json | jq '.maps | length'; }
io() { timeout 60 qemu-io -f raw -c "$1" "nbd+unix:///?socket=$2"; } # COMMAND SOCKET
equals "scan = manual: login creates no map" "$(count)" 0
session=$(ctl session list --names)
equals "scsi luns lists the LUNs of a session" "$(ctl scsi "$session:0" luns | xargs)" "0 5 300"
equals "scsi capacity works on an unattached LUN" "$(ctl scsi "$session:300" capacity)" "16384 blocks of 512 bytes"
refused "scsi inquiry works on an unattached LUN" "[A-Za-z]" 0 ctl scsi "$session:5" inquiry
fails_with "scsi reserve is rejected on an unattached LUN" invalid:inquiry ctl scsi "$session:5" reserve --force
fails_with "scsi fails for an unknown session" session-not-found:77 ctl scsi 77:0 luns
refused "scsi rejects a LUN above 16383" "16383" 2 ctl scsi "$session:16384" inquiry
equals "scsi commands create no map" "$(count)" 0
socket=$(ctl lun attach "$target" 300)
check "lun attach prints the NBD socket" test -S "$socket"
equals "the map has the name configured in [lun]" "${socket##*/}" far.sock
check "the attached LUN accepts writes" io "write -P 7 0 64k" "$socket"
equals "only the attached LUN has a map" "$(count)" 1
fails_with "lun attach fails for a LUN that does not exist" 'lun-not-found:LUN 4' ctl lun attach "$target" 4 --wait 1s
fails_with "lun detach fails for an unknown map" map-not-found:data ctl lun detach data
mkfifo "$work/hold"
timeout 100 qemu-io -f raw "nbd+unix:///?socket=$socket" <"$work/hold" >/dev/null 2>&1 &
exec {hold}>"$work/hold"
map=$(basename "$socket" .sock)
check "an NBD client connects" wait_until 20 eval '[ "$(map_field "$map" stats.clients)" = 1 ]'
fails_with "lun detach fails while the map is in use" map-in-use ctl lun detach "$target" 300
exec {hold}>&-
check "the NBD client disconnects" wait_until 20 eval '[ "$(map_field "$map" stats.clients)" = 0 ]'
check "lun detach succeeds" ctl lun detach "$map"
check_json "a second lun detach reports no change" 0 "$unchanged" ctl lun detach "$target" 300
check "lun detach removes the socket" test ! -e "$socket"
ctl rescan "$target" >/dev/null
equals "rescan does not reattach a detached LUN" "$(count)" 0
equals "reattaching a LUN creates the same map" "$(ctl lun attach "$target" 300)" "$socket"
check "the reattached LUN has its data" io "read -P 7 0 64k" "$socket"
kill_pathd
ln "$socket" "${socket%/*}/lost.sock"
start_pathd
check "the socket of a map that does not return after a crash is removed" test ! -e "${socket%/*}/lost.sock"
check "the LUN is attached again after a crash" wait_until 30 io "read -P 7 0 64k" "$socket"
equals "only the attached LUN has a map after a crash" "$(count)" 1
equals "automatic naming skips a name configured for another LUN" "$(basename "$(ctl lun attach "$target" 0)")" mpath1.sock
equals "the other LUN gets its configured name" "$(basename "$(ctl lun attach "$target" 5)")" mpath0.sock
