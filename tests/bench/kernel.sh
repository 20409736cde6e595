# SPDX-License-Identifier: LGPL-2.1-or-later
# Helpers for kernel data plane benchmarks, which run in guests of tests/kernel/boot. Source this file after
# lib.sh.

kernel_begin() { # NAME: prints the reason and returns 1 if guests cannot run
	if ! command -v qemu-system-x86_64 >/dev/null; then
		skip "$1" "requires the package qemu-system-x86"
		return 1
	fi
	mkdir -p "$bench_build_dir/kernel"
	ln -sfn .. "$bench_build_dir/kernel/release" # the same layout as in tests/run
}
# guest PEER SECONDS MIB SCENARIO ARGUMENT…: runs the scenario in a guest. Its result lines go to
# $work/guest.out, all other output to standard error. $guest_clock may hold a clock option of boot.
guest() {
	local peer=$1 limit=$2 memory=$3 idle_line=''
	shift 3
	KERNEL=${KERNEL:-qemu} PATHD_TEST_BUILD=$bench_build_dir/kernel PEER=$peer "$bench_source/tests/kernel/boot" \
		--limit "$limit" --mem "$memory" ${guest_clock:+"$guest_clock"} "$bench_source/tests/bench/kernel/$1" "${@:2}" \
		>"$work/guest.out" &
	[ "${measures_idle:-no}" = no ] || measure_idle_periods $!
	wait $!
	printf %s "$idle_line" >>"$work/guest.out"
	grep -vE '^(ok|sample) ' "$work/guest.out" >&2
	! grep -q '^not ok' "$work/guest.out"
}
# A guest charges a whole tick to the process that runs when the tick ends, so it cannot measure a daemon
# that mostly sleeps. These functions measure the guest's CPU time on the host instead. If $measures_idle is
# "yes", each line "sample rest of=WHAT seconds=S" from the guest adds a line "sample rested WHAT=MS", which
# gives the CPU time per minute.
guest_cpu_ms() { # BOOT: User-Mode Linux has a host process for each guest process, all in one session
	local guest pid
	guest=$(pgrep -P "$1" -x 'qemu-system-x86|linux.uml')
	for pid in $(pgrep -s "$guest"); do
		cat "/proc/$pid"/task/*/schedstat
	done | awk '{ sum += $1 } END { printf "%d\n", sum / 1e6 }'
}
measure_idle_periods() { # BOOT
	local seen=0 before what seconds
	while kill -0 "$1" 2>/dev/null; do
		sleep 0.5
		what=$(samples rest of | sed -n $((seen + 1))p)
		[ -n "$what" ] || continue
		seen=$((seen + 1))
		seconds=$(samples rest seconds | sed -n ${seen}p)
		before=$(guest_cpu_ms "$1")
		sleep "$seconds"
		idle_line+="sample rested $what=$((($(guest_cpu_ms "$1") - before) * 60 / seconds))"$'\n'
	done
}
# Prints the values of KEY in the samples of NAME, one per line. "-" is a sample without a value.
samples() { # NAME KEY
	sed -nE "s/^sample $1 (.* )?$2=([^ ]*).*/\2/p" "$work/guest.out"
}
# stat_of median|max|sum COUNT: prints that statistic of the values on standard input, or nothing if there
# are fewer than COUNT values.
stat_of() {
	sort -g | awk -v what="$1" -v count="$2" '
		$1 != "-" { v[++n] = $1; sum += $1 }
		END { if (n >= count && n > 0)
			print what == "median" ? v[int((n + 1) / 2)] : what == "max" ? v[n] : sum }'
}
