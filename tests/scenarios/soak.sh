#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Combined stress test: stamped writes to three kinds of targets while connections fail in every way, targets
# and the daemon are killed, the state disk fills up, the log is not read, and clients and administrators act
# at random. No block may revert to an older stamp, no I/O may fail, and the daemon's resource usage must not
# grow.
# Usage: soak.sh BUILD [SECONDS [SEED]]. The same seed gives the same sequence of events.
set -u
. "$(dirname "$0")/lib.sh" "$1"
needs tgtd python3 jq
seconds=${2:-40} seed=${3:-${PATHD_TEST_SEED:-1}}
echo "# $seconds s, seed $seed"
tools=$(dirname "$0")

# ---- cleanup ----

soak_end() {
	local status=$?
	[ -z "${scenario_failed:-}" ] || PATHD_TEST_KEEP=yes
	[ -z "${pathd_pid:-}" ] || end_pathd
	umount -l "$work/state" 2>/dev/null
	(exit $status)
	scenario_end
}
trap soak_end EXIT
fail() { # NAME REASON: keeps the files for inspection
	not_ok "$@"
	ctl support >"$work/support.txt" 2>&1
	exit 1
}

process_has_exited() { ! kill -0 "$1" 2>/dev/null; } # PID

# ---- targets, with a proxy in front of each portal ----

truncate -s 16M "$work/disk1" "$work/disk2" "$work/disk3"
fill_tgtd() {
	tgt_closed 1 "$iqn" && tgt_lun 1 1 "$work/disk1" "" soak-unit-one && tgt_lun 1 2 "$work/disk2" 4096 soak-unit-two && tgt_open 1
}
export LD_PRELOAD=$targets_bin/slow-disk.so
start_tgtd 3 && fill_tgtd || exit 1
istgt_ports=()
if command -v istgt >/dev/null && command -v iscsi-ls >/dev/null; then
	istgt_portals=2 start_istgt "$work/disk3" || exit 1
fi
unset LD_PRELOAD
scripted_portals=2 start_scripted --lun 0=unit-a,16777216 || exit 1
start_proxy "${tgt_ports[@]}" "${scripted_ports[@]}" "${istgt_ports[@]}" || exit 1

kill_tgtd() {
	end_spawned "$tgtd_pid" KILL
	nap "$1"
	LD_PRELOAD=$targets_bin/slow-disk.so start_tgtd 3 again && fill_tgtd || fail "tgtd restarts" "$(tail -1 "$work/tgtd.log")"
}
kill_istgt() {
	[ -n "${istgt_pid:-}" ] || return
	end_spawned "$istgt_pid" KILL
	nap "$1"
	LD_PRELOAD=$targets_bin/slow-disk.so start_istgt_again || fail "istgt restarts" "$(tail -1 "$work/istgt.log")"
}

# Occasionally tgtd crashes when connections close, and istgt hangs.
istgt_responds() { timeout 20 iscsi-ls --show-luns "iscsi://127.0.0.1:${istgt_ports[0]}"; }
restart_failed_targets() {
	process_has_exited "$tgtd_pid" && kill_tgtd 0
	[ -z "${istgt_pid:-}" ] || wait_until 12 all_up || istgt_responds >/dev/null 2>&1 || kill_istgt 0
}

# ---- the daemon: its log is a pipe, its state is on a small disk ----

mkfifo "$work/pathd.pipe"
pathd_log=pathd.pipe
cat <>"$work/pathd.pipe" >>"$work/pathd.log" &
reader=$!
targets_pids+=("$reader")
mkdir "$work/state"
mount -t tmpfs -o size=16M,mode=700 tmpfs "$work/state" 2>/dev/null || echo "# not testing a full state disk: cannot mount a tmpfs"
start_pathd - <<CONF
[session]
nop-timeout = 1s
reinstate-timeout = 10min
reconnect-max = 1s
[map]
quirks = drains-at-barrier
[nbd]
memory = 128MiB
CONF
for port in "${proxy_ports[@]}"; do
	check "discovery on port $port" ctl portal add "127.0.0.1:$port" || exit 1
done
for target in $(ctl target list --names); do
	check "login to $target" ctl login "$target" --persistent || exit 1
done
map_names=$(maps)
all_up() { [ "$(ctl path list --json | jq '[.paths[] | select(.usable)] | length')" = "$paths" ]; }
paths=$((2 * 3 + ${#scripted_ports[@]} + ${#istgt_ports[@]}))
check "$(wc -w <<<"$map_names") maps with $paths paths" wait_until 20 all_up || exit 1

# ---- clients ----

declare -A writers=()
counts=(0 0 0) # writes, reads, connections
write_stamps() { # MAP BYTES BLOCKS FIRST
	local name=$1-$2 seed=$RANDOM # a background command would draw it in a reseeded subshell
	"$tools/stamps.py" --leaves --size "$2" "$work/run/nbd/$1.sock" "$3" $seed "$4" >"$work/$name.out" 2>"$work/$name.err" &
	writers[$name]=$!
	targets_pids+=($!)
}
end_stamps() { # MAP-BYTES: a writer that has been signalled to stop
	local pid=${writers[$1]} out
	wait_until 60 process_has_exited "$pid" || fail "all I/O on $1 completes" "$(ctl status 2>&1)"
	wait "$pid"
	unset "writers[$1]"
	out=$(tail -1 "$work/$1.out")
	[[ $out =~ ^writes\ ([0-9]+)\ reads\ ([0-9]+)\ old\ 0\ connections\ ([0-9]+)\ errors\ 0\  ]] ||
		fail "no stale block or I/O error on $1" "$out $(head -3 "$work/$1.err" | tr '\n' ' ')"
	for i in 0 1 2; do
		counts[i]=$((counts[i] + BASH_REMATCH[i + 1]))
	done
}
hostile_clients() { # begin|end
	if [ "$1" = begin ]; then
		local seed=$RANDOM
		"$tools/bad-clients.py" $seed "$work/run/pathd.sock" "$work"/run/nbd/*.sock >>"$work/crowd.out" 2>&1 &
		hostile_clients_pid=$!
		targets_pids+=($!)
	else
		end_spawned "$hostile_clients_pid"
	fi
}
administrator() { # SEED: run random commands, including invalid ones
	local verbs nouns=(map path session target portal policy) odd words command i
	RANDOM=$1
	odd=(--json --nonsense "" -1 99999999999999999999 "$(printf '%5000s' x)" $'\e[31m' ../../etc)
	# Skip import, which changes this host's files and services regardless of the daemon
	# addressed. Skip wait, which would run longer than the round.
	mapfile -t verbs < <(ctl help --list | cut -d' ' -f1,2 | tr -d - |
		grep -vE '^(logout|scsi|pr|chap|node|reload|doctor|support|events|import)|remove|purge|detach|rename|alias|wait|add$')
	while :; do
		mapfile -t words < <(ctl "${nouns[RANDOM % ${#nouns[@]}]}" list --names)
		words+=("${odd[RANDOM % ${#odd[@]}]}")
		for i in {1..8}; do
			command=(${verbs[RANDOM % ${#verbs[@]}]} "${words[@]:RANDOM % ${#words[@]}:RANDOM % 3}")
			timeout 60 "$scenario_build/tools/pathctl" --socket "$work/run/pathd.sock" "${command[@]}"
			[ $? != 124 ] || echo "${command[*]}" >>"$work/administrator.err"
			sleep 0.$((RANDOM % 5))
		done
	done >"$work/administrator.out" 2>&1
}

# ---- random events ----

faults=("reset" "reset one" "fin" "down" "refuse" "silent" "blackhole" "drop" "lose c2s" "lose s2c" "stop c2s" "stop s2c"
	"drip c2s 64" "drip s2c 64" "cut 5001" "cut 70003" "delay 30")
targets=("once reject 1" "once wrong-statsn 1" "async 1 0 0 1" "async 3 0 0 0" "reset" "attention 0 3f 0e" "attention 0 2a 01"
	"fault 0 any 3 08" "fault 0 8a 1 hang" "set slow_writes 300" "portal N hold true" "portal N window 0")
cuts=0 kills=0
restart() { # kill_pathd or end_pathd
	"$1"
	start_pathd
	kills=$((kills + 1))
	: >"$work/figures"
}
random_event() { # cause one event; the random choices do not depend on the results of earlier events
	local what=$((RANDOM % 42)) which=$((RANDOM % ${#proxy_ports[@]})) pause=0.$((RANDOM % 10))
	local fault=${faults[RANDOM % ${#faults[@]}]} target=${targets[RANDOM % ${#targets[@]}]}
	case $what in
	[0-9] | 1[0-4])
		proxy "p$which" $fault
		cuts=$((cuts + 1))
		;;
	1[5-9] | 2[0-6]) proxy "p$which" pass ;;
	27) proxy all $fault ;;
	2[89]) proxy all pass ;;
	30) kill_tgtd "$pause" && kills=$((kills + 1)) ;;
	31) kill_istgt "$pause" && kills=$((kills + 1)) ;;
	32 | 33) [ $SECONDS -gt $last_restart_s ] || restart kill_pathd ;;
	34) [ $SECONDS -gt $last_restart_s ] || restart end_pathd ;;
	35) head -c 32M /dev/zero >"$work/state/other" ;;
	36) rm -f "$work/state/other" ;;
	37) kill -STOP "$reader" ;;
	38) kill -CONT "$reader" ;;
	39 | 40) scripted ${target/N/${scripted_ports[which % 2]}} ;;
	41) heal_scripted ;;
	esac >>"$work/happened" 2>&1
	echo "$(date +%T.%N) $what $which, $fault, $target" >>"$work/happened"
	nap "$pause"
}
heal_scripted() {
	local port
	for port in "${scripted_ports[@]}"; do
		scripted portal "$port" hold false
		scripted portal "$port" window 64
	done
	scripted set slow_writes 0
	scripted heal 0
}
heal() {
	proxy all pass >/dev/null
	heal_scripted >/dev/null
	rm -f "$work/state/other"
	kill -CONT "$reader"
}

# ---- measurements ----

database_pages() { # count the used pages in a copy, because the daemon locks the database exclusively
	rm -rf "$work/copy"
	cp -r "$work/state" "$work/copy"
	python3 - "$work/copy/pathd.db" <<-'PYTHON'
	import sqlite3, sys
	database = sqlite3.connect(sys.argv[1])
	print(*(database.execute(f"PRAGMA {what}").fetchone()[0] for what in ("page_count", "freelist_count")), sep=" - ")
	PYTHON
}
descriptors() { ls "/proc/$pathd_pid/fd" | wc -l; }
has_descriptors() { [ "$(descriptors)" -le "$1" ]; } # N: or fewer
# Count only descriptors that stay open, because a discovery or a write drain login may be in progress.
lasting_descriptors() {
	local before
	read -r _ before _ <"$work/figures"
	if [ -n "${before:-}" ] && wait_until 120 has_descriptors "$before" >/dev/null; then
		echo "$before"
	else
		descriptors
	fi
}
# measure: print resident kB, file descriptors, threads, database pages and reply time in ms.
measure() {
	local from open
	open=$(lasting_descriptors)
	from=$(epoch_ms)
	ctl status >/dev/null
	echo "$(awk '/^VmRSS/ { print $2 }' "/proc/$pathd_pid/status") $open" \
		"$(ls "/proc/$pathd_pid/task" | wc -l) $(($(database_pages))) $(($(epoch_ms) - from))"
}
# grown COLUMN: print by how much the minimum of the last third exceeds the maximum of the first third.
grown() {
	awk -v column="$1" '{ found[NR] = $column }
		END {
			third = NR < 3 ? 1 : int(NR / 3)
			for (i = 1; i <= third; i++) {
				if (found[i] > most) most = found[i]
				if (i == 1 || found[NR + 1 - i] < least) least = found[NR + 1 - i]
			}
			print least - most
		}' "$work/figures"
}
no_clients() { [ "$(ctl status --json | jq .counts.clients)" = 0 ]; }

round() {
	local map i
	for map in $map_names; do
		write_stamps "$map" 4096 64 0
		write_stamps "$map" 262144 16 16 # more than a target accepts as unsolicited data
	done
	hostile_clients begin
	local seed=$RANDOM
	administrator $seed &
	targets_pids+=($!)
	administrator=$!
	for i in {1..30}; do
		random_event
	done
	heal
	end_spawned "$administrator"
	hostile_clients end
	restart_failed_targets
	for i in $(ctl path list --names); do
		ctl path reinstate "$i" >/dev/null
	done
	wait_until 60 all_up || fail "all paths recover" "$(ctl status 2>&1)"
	kill -TERM "${writers[@]}"
	for i in "${!writers[@]}"; do
		end_stamps "$i"
	done
	[ ! -e "$work/administrator.err" ] || fail "every pathctl command completes within a minute" "$(head -c 200 "$work/administrator.err")"
	wait_until 20 no_clients || fail "disconnected clients are released" "$(ctl status 2>&1)"
}

SECONDS=0
last_restart_s=$((seconds / 4)) # from then on, the daemon is not restarted
RANDOM=$seed
rounds=0
: >"$work/figures"
while [ $SECONDS -lt "$seconds" ]; do
	round
	rounds=$((rounds + 1))
	echo "# round $rounds, $SECONDS s: ${counts[0]} writes, $cuts faults, $kills kills;" \
		"kB, descriptors, threads, pages, ms: $(measure | tee -a "$work/figures")"
done
ok "$rounds rounds: no stale block or I/O error"
echo "# the last daemon grew by $(grown 1) kB, $(grown 2) descriptors, $(grown 3) threads, $(grown 4) pages"
at_most "growth of the last daemon: memory (kB)" "$(grown 1)" $((rounds < 12 ? 16384 : 4096)) # short runs vary by several MB
at_most "growth of the last daemon: file descriptors" "$(grown 2)" 0
at_most "growth of the last daemon: threads" "$(grown 3)" 0
at_most "growth of the last daemon: database pages" "$(grown 4)" 4
