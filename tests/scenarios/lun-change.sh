#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests a LUN that grows and a LUN that is replaced by another. The old and new LUN must never be mixed.
set -u
. "$(dirname "$0")/lib.sh" "$1"
needs tgtd nbdinfo qemu-io jq

truncate -s 64M "$work/disk.img"
truncate -s 64M "$work/other.img"
start_tgtd 2 && tgt_target 1 "$iqn" && tgt_lun 1 1 "$work/disk.img" "" first || exit 1
start_proxy "${tgt_ports[@]}" || exit 1
start_pathd - <<CONF
[map]
marginal-failures = 0
CONF
check "login creates a map" attach "${proxy_ports[@]}"
equals "two paths are usable" "$(usable_paths "$map")" 2
identity=$(map_field "$map" wwid)
equals "the export has the initial size" "$(nbdinfo --size "$(uri "$map")")" 67108864

truncate -s 96M "$work/disk.img"
tgt_delete_lun 1 1
tgt_lun 1 1 "$work/disk.img" "" first
ctl rescan --all >/dev/null 2>&1 || ctl session rescan --all >/dev/null 2>&1
check "the map grows" wait_until 5 eval '[ "$(map_field "$map" size_bytes)" = 100663296 ]'
equals "new clients see the new size" "$(nbdinfo --size "$(uri "$map")")" 100663296
check "the added blocks can be written and read" qemu-io -f raw -c "write -P 7 80M 1M" -c "read -P 7 80M 1M" "$(uri "$map")"
equals "the WWID is unchanged after the resize" "$(map_field "$map" wwid)" "$identity"

# Put a different logical unit at the same LUN while the paths are down, then restore the paths.
check "set the no-path timeout" ctl map set "$map" --no-path 500ms
proxy all down >/dev/null
wait_until 5 has_usable "$map" 0
tgt_delete_lun 1 1
tgt_lun 1 1 "$work/other.img" "" second
proxy all pass >/dev/null
other_map() { ctl map list --json | jq -r ".maps[] | select(.wwid != \"$identity\") | .name"; }
check "the replacement LUN gets a separate map" wait_until 8 eval '[ -n "$(other_map)" ]'
equals "the old map has no path to the replacement LUN" "$(ctl map list --json | jq "[.maps[] | select(.wwid == \"$identity\") | .paths_usable] | add // 0")" 0
check "the replacement LUN is writable through its own map" qemu-io -f raw -c "write -P 9 0 64k" "$(uri "$(other_map)")"
equals "the original LUN is not modified" "$(head -c 65536 "$work/disk.img" | tr -d '\0' | wc -c)" 0
