#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests the write drain. A portal receives writes without responding, and the target would execute them late.
# Such a write may be resent on another path only in two cases:
# - The target has dropped the old I_T nexus (it accepts the same ISID through another portal of the group),
#   and the LUN confirms that older writes have finished.
# - No portal that could confirm this has responded for reinstate-timeout.
# Overlapping writes wait for the held write, so the newest data is what remains on the medium.
set -u
. "$(dirname "$0")/lib.sh" "$1"
. "$(dirname "$0")/scripted.bash"
needs jq python3 qemu-io

reinstate_ms=600000 # so long that a test that finishes cannot have waited for it
configure() { # LINE…
	start_pathd - <<-CONF
	[session]
	path-timeout = 1000
	reinstate-timeout = $reinstate_ms
	$(printf '%s\n' "$@")
	[map]
	marginal-failures = 0
	policy = failover
	CONF
}
in_use() { ctl path list --json | jq -r '.paths[] | select(.in_use) | .portal' | sed 's/.*://'; }
isid_of() { ctl session list --json | jq -r ".sessions[] | select(.portal == \"127.0.0.1:$1\") | .isid"; } # PORT
line() { grep -nE -m1 -- "$1" "$work/scripted.log" | cut -d: -f1; } # PATTERN
at() { grep -E -m1 -- "$1" "$work/scripted.log" | sed 's/.* at \([0-9]*\)\..*/\1/'; } # PATTERN: ms
begin() { # set $lost to the path in use and $left to another path
	lost=$(in_use | head -1)
	left=$(printf '%s\n' "${scripted_ports[@]}" | grep -vx "$lost" | head -1)
	: >"$work/scripted.log"
	scripted set note true >/dev/null
	scripted portal "$lost" hold true >/dev/null
}
# Issue three writes together from one client: two to the same blocks and one elsewhere.
write_twice() {
	timeout 120 qemu-io -f raw -n -c "aio_write -P 17 1M 4k" -c "sleep 100" -c "aio_write -P 34 1M 4k" \
		-c "aio_write -P 51 2M 4k" -c "aio_flush" "$(uri "$map")" >"$work/writes.out" 2>&1
}
has_byte() { # NAME SECTOR BYTE: a mismatch is fatal if all writes of write_twice were acknowledged
	check "$1" grep -q "ok byte $3 " <(scripted byte 0 "$2") ||
		[ "$(grep -c '^wrote ' "$work/writes.out")" != 3 ] || fatal "wrong data: $1"
}
before() { # NAME PATTERN PATTERN: both are in the target's log, in that order
	local first second
	first=$(line "$2")
	second=$(line "$3")
	if [ -n "$first" ] && [ -n "$second" ] && [ "$first" -lt "$second" ]; then
		ok "$1"
	else
		not_ok "$1" "'$2' at line '$first', '$3' at line '$second': $(tr '\n' ';' <"$work/scripted.log" | cut -c1-900)"
	fi
}

# ---- another portal of the same group responds ----

scripted_portals=2 start_scripted --lun 0=unit-a,33554432 || exit 1
configure
check "attach" attach "${scripted_ports[0]}"
check "two paths" wait_until 5 has_usable "$map" 2
begin
isid=$(isid_of "$lost")
check "the client's writes end well, long before reinstate-timeout is over" write_twice
equals "there is no write-drain-timeout event" "$(drain_timeouts)" 0
before "the target had taken the write in" "^kept 0 2048 8 11 through $lost" "^login $left isid $isid"
before "the same ISID through the other portal makes it give that up" "^given up [0-9]+ through $lost" "^login $left isid $isid"
before "only then the write goes out again" "^login $left isid $isid" "^write 0 2048 8 11 through $left"
before "the newer one after it" "^write 0 2048 8 11 through $left" "^write 0 2048 8 22 through $left"
scripted portal "$lost" hold false >/dev/null
sleep 0.3
intact check "nothing comes late" eval '! grep -q "^write.*through '"$lost"'" "$work/scripted.log"'
has_byte "the newest content is there" 2048 22
has_byte "the other block too" 4096 33
check "the path comes back" wait_until 10 has_usable "$map" 2

# ---- a logout requested by the target interrupts a write; the next login drains it ----

scripted fault 0 8a 1 hang >/dev/null
timeout 120 qemu-io -f raw -c "write -P 68 1M 4k" "$(uri "$map")" >"$work/writes.out" 2>&1 &
writer=$!
check "a write is left unanswered" wait_until 3 said 1 "^no answer"
scripted async 1 0 0 1 >/dev/null
check "it ends well when the target asks for a logout, without reinstate-timeout" wait "$writer" &&
	intact check "its content is there" grep -q "ok byte 44 " <(scripted byte 0 2048)
check "the sessions come back" wait_until 10 has_usable "$map" 2
end_pathd
end_spawned "$scripted_pid"
rm -rf "$work/state"

# ---- no other portal of the group: reinstate-timeout ----

scripted_portals=2 start_scripted --tag-per-portal --lun 0=unit-a,33554432 || exit 1
reinstate_ms=6000
configure
check "attach with a group for each portal" attach "${scripted_ports[0]}"
check "two paths of two groups" wait_until 5 has_usable "$map" 2
begin
scripted portal "$lost" login gone >/dev/null # pathd would keep waiting for a portal that responds, however slowly
check "the client's writes end well without a proof" write_twice
equals "a write-drain-timeout event reports it" "$(drain_timeouts)" 1
before "the target had taken it in there too" "^kept 0 2048 8 11 through $lost" "^write 0 2048 8 11 through $left"
waited=$(($(at "^write 0 2048 8 11 through $left") - $(at "^kept 0 2048 8 11 through $lost")))
at_least "it goes out again when reinstate-timeout is over (ms)" $waited $reinstate_ms
at_most "and before twice that time (ms)" $waited $((2 * reinstate_ms))
before "the one that overlaps it waited behind it" "^write 0 2048 8 11 through $left" "^write 0 2048 8 22 through $left"
has_byte "the newest content is there then" 2048 22
scripted portal "$lost" login normal >/dev/null
scripted portal "$lost" hold false >/dev/null
check "the path comes back there too" wait_until 10 has_usable "$map" 2

# ---- reads do not wait ----

end_pathd
reinstate_ms=600000 configure
check "two paths again" wait_until 10 has_usable "$map" 2
begin
check "a read is sent again, without reinstate-timeout" timeout 60 qemu-io -f raw -c "read 3M 4k" "$(uri "$map")"
scripted portal "$lost" hold false >/dev/null
check "the path comes back a third time" wait_until 10 has_usable "$map" 2
end_pathd
end_spawned "$scripted_pid"
rm -rf "$work/state"

# ---- no portal responds: all I/O waits, and is executed once a portal responds ----

scripted_portals=2 start_scripted --lun 0=unit-a,33554432 || exit 1
configure
check "attach a third time" attach "${scripted_ports[0]}"
check "two paths once more" wait_until 5 has_usable "$map" 2
begin
scripted portal "$left" hold true >/dev/null
write_twice &
writer=$!
check "both paths fail" wait_until 10 has_usable "$map" 0
check "the client still waits" kill -0 "$writer"
check "no write has gone through anywhere" eval '! grep -q "^write" "$work/scripted.log"'
scripted portal "$left" hold false >/dev/null
check "they end well when a portal answers again" wait "$writer"
has_byte "the newest content is there after all" 2048 22
scripted portal "$lost" hold false >/dev/null
check "both paths come back" wait_until 10 has_usable "$map" 2
