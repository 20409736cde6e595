#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Removes safeguards from a copy of the kernel data plane, and checks that its simulation notices.
# Usage: kernel-mutants.sh BUILD
. "$(dirname "$0")/lib.sh"
build=$(readlink -e "$1") source=$(readlink -e "$(dirname "$0")/../..")
program=tests/unit/test-kernel-simulation
link=$(ninja -C "$build" -t commands -s $program)

# The linker then takes the functions of that file from the mutant, instead of from the library.
build_mutant() { # FILE TEXT REPLACEMENT
	local text
	text=$(<"$source/pathd/kernel/$1")
	[[ $text == *"$2"* ]] || { echo "the change no longer applies to $1"; return 1; }
	printf '%s\n' "${text/"$2"/"$3"}" >"$work/mutant.c"
	cc -std=gnu23 -w -D_GNU_SOURCE -D_FILE_OFFSET_BITS=64 -fPIE -I"$source"/{include,pathd,pathd/kernel} \
		-c "$work/mutant.c" -o "$work/mutant.o" &&
		(cd "$build" && eval "${link/-o $program/-o $work/simulation $work/mutant.o}")
}
breaks_rule() { "$work/simulation" 1 400 | grep -m 1 "broken rule: .*$1"; } # PATTERN
mutant() { # NAME RULE-PATTERN FILE TEXT REPLACEMENT
	check "the code builds in which $1" build_mutant "${@:3}" &&
		check "the simulation notices that" breaks_rule "$2"
}

mutant "SG_IO keeps no connection" "a command from SG_IO is repeated" kernel-liveness.c \
	'disks_has_passthrough(plane->disks, path->device)' 'false'
mutant "recovery_tmo does not outlast a stall" "resent before the end of its drain" kernel-hold.c \
	'MAX_OF(timeout_s, (uint32_t)PLANE_RECOVERY_UNATTENDED_S)' 'timeout_s'
mutant "a disk without a visible user does not wait" "failed the I/O of its plain disk" kernel-plain-disks.c \
	'use != DISK_FOR_MAP' 'use == DISK_IN_USE'
mutant "the kernel resends a map's I/O to a LUN that may be renumbered" "before its connection was verified" \
	kernel-path-release.c 'disks_delete(plane->disks, &session->port, disk->lun);' ''
mutant "a map's I/O waits for a plain disk" "still holds requests" \
	kernel-path-release.c 'disks_delete(plane->disks, &session->port, disk->lun);' ''
