#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Runs tools/quickstart and checks what it prints and what it leaves behind.
# Usage: quickstart.sh kernel|fallback|failures|interrupts|terminal BUILD
set -u
source=$(cd "$(dirname "$0")/../.." && pwd)
build=$(readlink -e "$2")
. "$source/tests/targets/targets.sh" "$build"
. "$source/tests/lib/checks.sh"
. "$source/tests/lib/terminal.sh"
targets_begin
output=$work/output.txt
mkdir "$work/tmp" "$work/bin"
# The variable TMPDIR also identifies the processes of the quickstart.
quickstart=(env --default-signal "TMPDIR=$work/tmp" "PATH=$work/bin:$PATH" "$source/tools/quickstart" --build "$build")

run() { # COMMAND…: sets $status
	"$@" 2>&1 | tee "$output" | sed 's/^/| /' >&2
	status=${PIPESTATUS[0]}
}
prints() { grep -qE -- "$1" "$output"; } # PATTERN
ends_with() { [ "$status" = "$1" ] && tail -n 1 "$output" | grep -E -- "$2"; } # STATUS PATTERN
write_program() { printf '#!/bin/bash\n%s\n' "$2" >"$1" && chmod +x "$1"; } # FILE COMMANDS
has_no_process() { ! grep -qsF "$work/tmp" /proc/[0-9]*/environ; }
check_cleanup() { # NAME
	check "$1: no process remains" wait_until 1 has_no_process
	equals "$1: no file remains" "$(ls -A "$work/tmp")$(ls -d "$(grep -om1 '/tmp/pathd-test\.\w*' "$output")" 2>/dev/null)" ""
}
check_story() { # PLANE
	check "the story succeeds with the $1 data plane" ends_with 0 "^quickstart: ok: 0 I/O errors .* $1 data plane"
	equals "it has six steps" "$(grep -c '^== ' "$output")" 6
	at_most "the output is short" "$(wc -l <"$output")" 90
	equals "three policies and the pulled cable have a bar for each path" "$(grep -cE '(█|·) +[0-9]+%' "$output")" 16
	equals "both keys are listed" "$(grep -c '^aabbccccbbaa000[12] ' "$output")" 2
	check_cleanup "after the story"
}

test_kernel() {
	# /dev/shm is as in a container.
	run unshare --mount sh -c 'mount -t tmpfs -o noexec,size=64M shm /dev/shm && exec "$@"' - "${quickstart[@]}"
	check_story kernel
	check "the table is shown" prints '^0 [0-9]+ multipath '
	check "the udev events are shown" prints 'udev event: remove sd'
}

test_fallback() {
	# A process that is already traced cannot use ptrace, like one in a restricted container.
	write_program "$work/bin/linux.uml" "exec strace -f -o /dev/null $(command -v linux.uml) \"\$@\""
	run "${quickstart[@]}"
	check "one line gives the reason for the fallback" prints '^Using the engine .* cannot boot: .*ptrace'
	check_story engine
}

# Runs the story with a pathctl that first runs COMMANDS if its arguments match PATTERN.
fails_if() { # NAME PLANE PATTERN COMMANDS ERROR
	write_program "$work/build/tools/pathctl" "[[ \$* != $3 ]] || { $4; }; exec $build/tools/pathctl \"\$@\""
	PATHD_TEST_TIMEOUT_FACTOR=2 run "${quickstart[@]}" --build "$work/build" "--$2"
	check "$1: the run fails" ends_with 1 '^quickstart: failed: '
	check "$1: the error is named" prints "^error: .*$5"
}
test_failures() {
	write_program "$work/bin/linux.uml" 'trap "" TERM; sleep 600'
	PATHD_BOOT_SECONDS=2 run "${quickstart[@]}" --shell <<<'pathctl status'
	check "a guest that hangs is reported" prints '^Using the engine .* did not boot within 2 s'
	check "the engine replaces it" prints '^daemon +engine'
	check_cleanup "after a guest that hangs"
	PATHD_BOOT_SECONDS=2 run "${quickstart[@]}" --kernel
	check "--kernel does not fall back" ends_with 1 '^quickstart: failed: .* did not boot'
	rm "$work/bin/linux.uml"

	mkdir -p "$work/build/tools" "$work/build/pathd" "$work/build/tests/targets"
	(cd "$build" && cp --parents pathd/pathd tests/targets/fault-proxy "$work/build")
	echo 'build pathd/pathd tools/pathctl tests/targets/fault-proxy: phony' >"$work/build/build.ninja"
	fails_if "a policy without effect" kernel '*round-robin*' 'exit 0' "equal shares"
	fails_if "a status without the fault" engine 'status*json' "echo '{\"problems\": []}'; exit" "the status names"
	fails_if "a fence without effect" engine 'pr?fence*' 'exit 0' "cannot write"
	fails_if "corrupted data" engine history 'for _ in {1..20}; do dd if=/dev/zero of=lun1.img bs=1M count=40 conv=notrunc status=none; done' verify
}

test_interrupts() {
	local plane
	for plane in kernel engine; do
		interrupt $plane INT - 130 # a terminal signals the process group
		interrupt $plane TERM '' 143
		"${quickstart[@]}" --$plane | sed '/mpath0/q' >"$output"
		check_cleanup "$plane, closed pipe"
	done
}
interrupt() { # PLANE SIGNAL PID-PREFIX STATUS
	: >"$output"
	spawn output.txt setsid "${quickstart[@]}" "--$1"
	check "$1, $2: the I/O starts" wait_until 20 prints '^== 2'
	kill "-$2" -- "$3$spawned"
	wait "$spawned"
	equals "$1, $2: the exit status reports the signal" $? "$4"
	check_cleanup "$1, $2"
}

test_terminal() {
	local plane
	for plane in kernel engine; do
		terminal_start 120 40 bash -c 'before=$(stty -g); "$@"; status=$?; [ "$(stty -g)" = "$before" ] && echo "left with $status"; read -r' \
			- "${quickstart[@]}" --$plane --shell
		check "$plane: the shell starts" shows '^alpha#'
		type_line 'discover && pathctl login $iqn && lab start-io && lab measure && sh -c "echo waiting; exec sleep 600"'
		check "$plane: the commands of the lab work" shows '^waiting'
		press C-c
		type_line 'beta write'
		check "$plane: Ctrl-C stops only the command" shows '^wrote 4096'
		type_line 'lab stop-io'
		check "$plane: the I/O stops without an error" shows '^0 I/O errors'
		equals "$plane: the shell prints no message about jobs" "$(screen | grep '^\[[0-9]\]')" ""
		type_line 'false; exit'
		check "$plane: exit restores the terminal" shows '^left with 0'
		screen >"$output"
		terminal_stop
		check_cleanup "$plane"
	done
}

needs linux.uml strace tmux
if [ "$1" != fallback ] && [ "$(KERNEL='' KERNEL_SUITE='' "$source/tests/kernel/choose")" != uml ]; then
	echo "skip quickstart: User-Mode Linux"
	exit 77
fi
"test_$1"
