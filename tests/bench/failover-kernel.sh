# SPDX-License-Identifier: LGPL-2.1-or-later
# The kernel data plane part of tests/bench/failover. Runs pathd and the initiators that it is compared with
# (PEER in tests/kernel) on the same kernel with the same faults. Source this file after kernel.sh.
#
# For each fault it reports the longest I/O and two recovery times, from the end of the fault and from the
# login, until the path is active in device-mapper. The fault "none" shows the latency that the host itself
# causes. The other initiators have no goals, and their figures include their names.

# Prints how many seconds a fault must last for the initiator to detect and handle it.
seconds_of() { # PEER FAULT
	case $1-$2${suffix:-} in
	*-separate | *-black-unverified) echo 18 ;;
	*-reset | *-reset-unverified | *-none) echo 0.5 ;;
	debian-refuse) echo 8 ;;
	debian-black | debian-carrier) echo 18 ;;
	*-all-black) echo 5 ;;
	*-logout) echo 3 ;;
	pathd-*) echo 2 ;;
	*) echo 5 ;;
	esac
}
figures_of() { # PEER FAULT TIMES GOAL-MEDIAN GOAL-LONGEST GOAL-BACK GOAL-LOGIN
	local name=kernel-$2${suffix:-} fault=$2 times=$3
	[ "$1" = pathd ] || name=$name-$1
	case $fault in
	none)
		figure "$name-longest" "$(samples none longest | stat_of max "$times")" ms -
		return
		;;
	all-*) figure "$name-first-io" "$(samples "$fault" first | stat_of max "$times")" ms "$5" ;;
	logout)
		figure "$name-longest" "$(samples "$fault" longest | stat_of max "$times")" ms -
		figure "$name-slow" "$(samples "$fault" slow | stat_of sum "$times")" I/Os "$5"
		;;
	*)
		figure "$name-median" "$(samples "$fault" longest | stat_of median "$times")" ms "$4"
		figure "$name-longest" "$(samples "$fault" longest | stat_of max "$times")" ms "$5"
		;;
	esac
	[ "$fault" = reset ] ||
		figure "$name-back" "$(samples "$fault" back | stat_of max "$times")" ms "$6"
	# Another initiator may detect the fault so late that the path never fails.
	[ "$1" != pathd ] && ! samples "$fault" login | grep -qv '^-$' ||
		figure "$name-back-after-login" "$(samples "$fault" login | stat_of max "$times")" ms "$7"
	figure "$name-errors" "$(samples "$fault" errors | stat_of max "$times")" I/Os \
		"$([ "$1" = pathd ] && echo 0 || echo -)"
}
# Runs the faults in one guest.
# Usage: kernel_faults PEER TIMES "OPTION…" FAULT[=GOAL-MEDIAN,GOAL-LONGEST,BACK,LOGIN]…
kernel_faults() {
	local peer=$1 times=$2 options=$3 item fault goals list=()
	shift 3
	for item; do
		fault=${item%%=*}
		! is_selected "kernel-$fault${suffix:-}" || list+=("$fault:$times:$(seconds_of "$peer" "$fault")")
	done
	[ ${#list[@]} -gt 0 ] || return 0
	# shellcheck disable=SC2086
	guest "$peer" 290 512 failover.sh $options "${list[@]}"
	for item; do
		fault=${item%%=*}
		is_selected "kernel-$fault${suffix:-}" || continue
		goals=-,-,-,-
		[[ $item != *=* ]] || goals=${item#*=}
		IFS=, read -ra goals <<<"$goals"
		figures_of "$peer" "$fault" "$times" "${goals[@]}"
	done
}
# A write in flight cannot fail over before the write drain, which takes a login and a read. The goals allow
# for that on the emulated CPU, which also runs the target.
kernel_pathd() {
	local times=${kernel_times:-10}
	kernel_faults pathd "$times" "" none reset=150,300,-,200 refuse=150,300,500,200 \
		carrier=-,300,500,200
	kernel_faults pathd "$times" "" black=-,1150,500,200
	suffix=-250 kernel_faults pathd "$times" "--path-timeout 250ms" black=-,350,500,200
	suffix=-separate kernel_faults pathd 3 --separate black=-,15500,-,-
	suffix=-unverified kernel_faults pathd 3 --unverified reset=-,5500,-,- black=-,15500,-,-
	kernel_faults pathd 3 "" all-black=-,500,-,-
	kernel_faults pathd "$times" "--scripted" logout=-,0,-,-
}
kernel_peer() { # PEER
	local warm=5
	[ "$1" != debian ] || warm=40
	kernel_faults "$1" 3 "--warm $warm" none reset refuse
	kernel_faults "$1" 3 "--warm $warm" black
	suffix=-separate kernel_faults "$1" 3 "--warm $warm --separate" black
	suffix=-unverified kernel_faults "$1" 3 "--warm $warm --unverified" reset black
	kernel_faults "$1" 3 "--warm $warm" carrier
	kernel_faults "$1" 3 "--warm $warm" all-black
	kernel_faults "$1" 3 "--warm $warm --scripted" logout
}
kernel_plane() {
	local peer
	kernel_begin kernel-failover || return 0
	for peer in $peers; do
		case $peer in
		pathd) kernel_pathd ;;
		*) kernel_peer "$peer" ;;
		esac
	done
}
