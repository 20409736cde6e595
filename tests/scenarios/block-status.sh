#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests NBD block status. It must match QEMU's iSCSI driver on tgt, and must never report data as zeroes.
set -u
. "$(dirname "$0")/lib.sh" "$1"
needs tgtd nbdinfo nbdcopy qemu-img qemu-io jq python3

zero_bytes() { nbdinfo --map --json "$(uri "$map")" | jq '[.[] | select(.type != 0) | .length] | add // 0'; }
qemu_map() { qemu-img map -f raw --output=json "$1" | jq -c 'map([.start, .length, .zero, .data])'; } # URI

truncate -s 5G "$work/disk.img"
qemu-io -f raw -c 'write -P 1 1M 64k' -c 'write -P 2 4200M 1M' "$work/disk.img" >/dev/null
start_tgtd 1 && tgt_target 1 "$iqn" && tgt_lun 1 1 "$work/disk.img" &&
	tgt --op update --mode logicalunit --tid 1 --lun 1 --params thin_provisioning=1 || exit 1
start_pathd - <<CONF
[session]
path-timeout = 10s
CONF
check "tgt: login creates a map" attach "${tgt_ports[@]}" || exit 1
equals "tgt: the unwritten blocks are zeroes" "$(zero_bytes)" $(((5 << 30) - (1088 << 10)))
equals "tgt: qemu-img map prints the same as with QEMU's iSCSI driver" "$(qemu_map "$(uri "$map")")" \
	"$(qemu_map "iscsi://127.0.0.1:${tgt_ports[0]}/$iqn/1")"
check "tgt: nbdcopy copies the LUN" nbdcopy "$(uri "$map")" "$work/copy.img"
intact check "tgt: the copy equals the LUN" qemu-img compare -f raw -F raw "$work/disk.img" "$work/copy.img"
check "tgt: logout" ctl logout "$iqn"

. "$(dirname "$0")/scripted.bash"
size=$((1 << 20))
start_scripted --lun 0=thin,$size --set provisioning=$((0xc0)) || exit 1
check "login creates a map" attach "${scripted_ports[0]}" || exit 1
equals "an empty LUN consists of zeroes" "$(zero_bytes)" $size

for descriptor in '[2047, 1, 1]' '[0, 0, 1]' '[0, 2049, 1]' '[0, 2048, 2]'; do
	scripted set lba_status "$descriptor" >/dev/null
	intact equals "the descriptor $descriptor yields no zeroes" "$(zero_bytes)" 0
done
scripted unset lba_status >/dev/null
scripted set lba_status_bytes 20 >/dev/null
intact equals "a truncated response yields no zeroes" "$(zero_bytes)" 0
scripted unset lba_status_bytes >/dev/null

for failure in '02 5 20 00' '02 4 44 00' '02 b 47 03' '02' '08'; do
	# shellcheck disable=SC2086
	scripted fault 0 9e -1 $failure >/dev/null
	intact equals "status and sense $failure yield no zeroes" "$(zero_bytes)" 0
	scripted heal 0 >/dev/null
done
equals "these failures do not count against the path" \
	"$(ctl path list --json | jq -c '[.paths[] | .failures, .stats.errors]')" '[0,0]'
scripted fault 0 9e 1 02 6 2a 02 >/dev/null
equals "the command is retried after a unit attention" "$(zero_bytes)" $size

scripted fault 0 9e 1 hang >/dev/null
zero_bytes >"$work/zeroes.txt" &
wait_until 10 target_log_has 1 '^no response' && scripted reset >/dev/null
wait $!
equals "the command is not retried after it has lost its connection" "$(cat "$work/zeroes.txt")" 0
check "the path recovers" wait_until 10 has_usable "$map" 1

# The target rejects the write with BUSY until the script has seen a later request overtake the block status.
scripted fault 0 8a -1 08 >/dev/null
intact check "block status waits for an overlapping write that is being retried" /usr/bin/python3 -m nbd --base-allocation -u "$(uri "$map")" -c "
import json, subprocess
def run(*words): return subprocess.check_output(words)
states = []
h.aio_pwrite(nbd.Buffer.from_bytearray(bytearray(b'x' * 512)), 0)
while not json.loads(run('$scenario_build/tools/pathctl', '--socket', '$work/run/pathd.sock', 'map', 'show', '$map',
                         '--json'))['map']['stats']['retries'] > $(map_field "$map" stats.retries):
    h.poll(10)
h.aio_block_status(512, 0, lambda context, offset, extents, error: states.extend(extents))
h.block_status(512, 65536, lambda *_: 0)
run('$targets_source/scripted/scripted-target', '--send', '$work/scripted.sock', 'heal', '0')
while h.aio_in_flight():
    h.poll(-1)
assert states == [512, 0], states"

for flags in 0x80 0x40; do
	ctl logout "$attach_target" >/dev/null
	scripted set provisioning $((flags)) >/dev/null
	check "provisioning flags $flags: login creates a map" attach
	intact equals "provisioning flags $flags: no zeroes without both LBPME and LBPRZ" "$(zero_bytes)" 0
done
