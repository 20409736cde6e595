#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# With default settings, pathd holds an unconfirmed write at least as long as multipathd does on each array for which
# the installed `multipath -t` has a fast_io_fail_tmo. A controller fails, and executes the write just before that time.
kernel_virtual_time=yes
. "$(dirname "$0")/../lib.sh" "$@"
needs jq multipath

scripted() { "$PATHD_SOURCE/tests/targets/scripted/scripted-target" --send "$work/scripted" "$@"; }
write() { echo "$1" | dd of="/dev/mapper/$map" bs=4k conv=sync,nocreat oflag=direct status=none; } # TEXT
has_unfinished_writes() { [ "$(scripted unfinished 0 | cut -d' ' -f3)" = "$1" ]; } # COUNT
# Prints "VENDOR|PRODUCT|SECONDS". The default applies to an array that multipath does not know.
list_waits() {
	multipath -t | awk -F'"' '
		BEGIN { vendor = "EXAMPLE"; product = "DISK" }
		/^\t\tvendor / { vendor = $2 }
		/^\t\tproduct / { product = $2 }
		/\tfast_io_fail_tmo / { sub(/.*_tmo /, ""); print vendor "|" product "|" $0 }' | tr -d '^$'
}
refuse() { fault refuse "$1" 1 && { [ "$1" = off ] || scripted reset 10.0.1.2; }; } # on|off
drop_packets_of_path() { fault black "$1" 1; } # on|off

check_wait() { # NAME FAULT SECONDS
	local writer began_ms
	delay_id=$((${delay_id:-0} + 1)) # the target delays only the first write with this text
	began_ms=$(uptime_ms)
	write "slow $(($3 * 1000 - 500 - delay_id));" &
	writer=$!
	check "$1: the target delays a write" wait_until 10 has_unfinished_writes 1
	"$2" on >&2
	check "$1: that write succeeds" wait $writer
	at_least "$1: it is not resent early (ms)" $(($(uptime_ms) - began_ms)) $(($3 * 1000))
	check "$1: a newer write succeeds" write new
	check "$1: the target executes the original" wait_until 30 has_unfinished_writes 0
	intact equals "$1: the LUN has the newer data" "$(scripted byte 0 0 | cut -d' ' -f3)" "$(printf %x "'n")"
	"$2" off >&2
	check "$1: both paths recover" wait_until 20 has_usable "$map" 2
	nap 130 # keeps the path from becoming marginal
}

network 2
start_udev
spawn scripted.log nsenter --net=/run/netns/tgt "$PATHD_SOURCE/tests/targets/scripted/scripted-target" \
	--control "$work/scripted" --port 10.0.1.2:3260 --port 10.0.2.2:3260 --name "$iqn" --tag-per-portal \
	--set late_writes=true --set tpgs=1 --set 'alua={"1":0,"2":1}'
wait_until 10 test -S "$work/scripted"
start_pathd

mapfile -t waits < <(list_waits)
at_least "multipath has a default and waits for single arrays" ${#waits[@]} 2
for entry in "${waits[@]}"; do
	IFS='|' read -r vendor product wait_s <<<"$entry"
	scripted set vendor "$vendor" >&2
	scripted set product "$product" >&2
	check "$product: login succeeds" log_in 2
	check "$product: a map with two paths is created" wait_map 2 20 || exit
	settle
	at_least "$product: the kernel would wait as long without pathd (s)" \
		"$(<"/sys/class/iscsi_session/session$(kernel_sessions 1)/recovery_tmo")" "$wait_s"
	check_wait "$product, a refusing portal" refuse "$wait_s"
	check_wait "$product, a silence" drop_packets_of_path $((10 + wait_s))
	settle
	check "$product: logout succeeds" ctl logout "$iqn"
done
