#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Builds pathd with a compiler and the libraries of Debian sid. Usage: new-compiler.sh gcc|clang
set -u
compiler=$1
# shellcheck source=tests/portability/lib.sh
. "$(dirname "$0")/lib.sh"
root=$directory/sid
# Many warnings of gcc come from its optimizer. Those of clang do not.
[ "$compiler" = gcc ] && optimization=2 || optimization=0

step "download Debian sid" unpack_root "$root" sid amd64 "${libraries[@]}" "${programs[@]}" gcc clang libcmap-dev \
	libisal-dev systemtap-sdt-dev || exit
step "its meson configures the build" configure_in_root "$root" "$compiler" -Doptimization=$optimization -Dtests=false || exit
step "its $compiler builds pathd without a warning" in_root "$root" ninja -C "/$compiler" -j 1 -k 0 || exit
step "the daemon runs" in_root "$root" "/$compiler/pathd/pathd" --version
