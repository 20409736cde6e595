#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Builds everything on Debian 11, without isa-l, and runs the unit tests there. Debian 11 represents RHEL 9 and
# Ubuntu 22.04: its meson, gcc and glibc are older than theirs, and so are most of its other libraries.
set -u
# shellcheck source=tests/portability/lib.sh
. "$(dirname "$0")/lib.sh"
root=$directory/bullseye

step "download Debian 11" unpack_root "$root" bullseye amd64 "${libraries[@]}" "${programs[@]}" gcc libcmap-dev \
	systemtap-sdt-dev diffutils grep || exit
step "compile the missing functions" in_root "$root" gcc -c -fPIC -o /debian-11.o /source/tests/portability/debian-11.c || exit
# gcc 10 reports missing fields even in designated initializers. Since glibc 2.34, libutil is part of libc.
step "its meson configures the build" configure_in_root "$root" gcc --fatal-meson-warnings -Doptimization=0 \
	-Dc_args='-include /source/tests/portability/debian-11.h -Wno-missing-field-initializers' \
	-Dc_link_args='/debian-11.o -lutil' || exit
step "its gcc builds everything without a warning" in_root "$root" ninja -C /gcc -j 1 -k 0 || exit
step "the unit tests pass with its libraries" in_root "$root" meson test -C /gcc --no-rebuild --num-processes 1 --print-errorlogs \
	--timeout-multiplier 5 --suite unit --no-suite model
# RHEL 9 has json-c 0.14, and Debian 11 has 0.15.
equals "pathd uses no function that json-c added after 0.14" \
	"$(find "$root"/gcc/{pathd,tools} -type f -executable -exec nm -Du {} + 2>/dev/null | grep -o '@JSONC_0.*' | sort -u)" @JSONC_0.14
