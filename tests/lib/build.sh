# SPDX-License-Identifier: LGPL-2.1-or-later
# The builds that the tests run on: build_NAME creates or updates $build/NAME. Warnings are errors.
# The caller sets $source and $build, and coverage=yes for builds that count the executed lines.
# With dev_targets=basic, build_dev compiles only what the default tier runs, and with "named" only $unit_programs.

configure() { # NAME MESON-OPTION...
	local options=(-Dwerror=true -Dbuildtype=plain)
	# In the other builds, the counters would be data races, or add to the counted instructions.
	case ${coverage:-no}:$1 in yes:dev | yes:release) options+=(-Db_coverage=true) ;; esac
	[ -f "$build/$1/build.ninja" ] || meson setup "$build/$1" "$source" "${options[@]}" "${@:2}"
}
compile() { ninja -C "$build/$1" "${@:2}"; } # NAME [TARGET...]
programs_of_directories() { # NAME PATTERN: the targets of the matching directories below tests/
	meson introspect "$build/$1" --targets | jq -r --arg prefix "$build/$1/" --arg pattern "/tests/($2)/" \
		'.[] | select(.defined_in | test($pattern)) | .filename[0] | ltrimstr($prefix)'
}

# -g1 is enough for a sanitizer's stack trace, and compiles faster than full debug information.
sanitizers=("-Db_sanitize=address,undefined" -Db_lundef=false -Dc_args=-g1)

# Unit tests, engine tests and the replay of the fuzzers' inputs.
build_dev() {
	# mold links the many test programs in less than half the time.
	CC_LD=$(command -v mold >/dev/null && echo mold || echo bfd) configure dev -Doptimization=0 "${sanitizers[@]}" || return
	case ${dev_targets:-all} in
	all) compile dev ;;
	basic) compile dev $(basic_dev_targets) ;;
	named) compile dev "${unit_programs[@]/#/tests/unit/}" ;;
	esac
}
# Omits the fuzzers, the model checkers, the benchmarks, and the programs that run only from the release build.
basic_dev_targets() {
	{
		meson introspect "$build/dev" --tests | jq -r '.[] | select(all(.suite[]; endswith(":model") | not)) | .cmd[0]'
		programs_of_directories dev 'engine|targets'
	} | sed "s|^$build/dev/||"
}

# Scenarios. It is optimized, but without the link-time optimization of a package, which doubles the build time.
# tools/quickstart configures the same directory with these options, but without the tests.
release_options=(-Dbuildtype=plain -Doptimization=2 -Dunit-tests=false -Dscenarios=true -Dc_args=-g1)
build_release() {
	configure release "${release_options[@]}" || return
	if meson introspect "$build/release" --buildoptions | jq -e 'any(.name == "tests" and .value == false)'; then
		meson configure "$build/release" -Dtests=true -Dwerror=true || return
	fi
	compile release
}

# The compiler options of a package, for the tests that count instructions.
build_lto() {
	configure lto -Dbuildtype=release -Dunit-tests=false && compile lto tests/bench/engine-load tests/targets/null-target
}

build_tsan() {
	configure tsan -Doptimization=1 -Db_sanitize=thread -Db_lundef=false -Dunit-tests=false -Dc_args=-g1 &&
		compile tsan $(programs_of_directories tsan 'engine|targets')
}

# For `meson install` with another prefix than /usr.
build_prefixed() { configure prefixed --prefix=/opt/pathd -Doptimization=0 -Dtests=false && compile prefixed; }

# libFuzzer programs. This is also the check that clang builds everything without a warning.
build_fuzz() {
	CC=clang-22 configure fuzz -Doptimization=1 -Dfuzzers=true -Dunit-tests=false "${sanitizers[@]}" && compile fuzz
}

# The programs and the Debian packages of the commits from which the upgrade is tested. It needs the Git history.
build_previous() {
	local commit directory
	for commit in $(grep -oP 'upgrade[-a-z]*\.sh \K[0-9a-f]{8}' "$source/tests/schedule" | sort -u); do
		directory=$build/previous/$commit
		! compgen -G "$directory/pathd_*.deb" || continue
		rm -rf "$directory" && mkdir -p "$directory-source" &&
			git -C "$source" archive "$commit" | tar -x -C "$directory-source" &&
			(cd "$directory-source" && DEB_BUILD_OPTIONS='noopt noautodbgsym' dpkg-buildpackage -b -us -uc) &&
			mv "$directory-source"/obj-* "$directory" && mv "$build"/previous/*.deb "$directory" || return
	done
}

# The Debian packages, and a minimal Debian to install them in.
build_package() { bash "$source/tests/package/build" "$build/package"; }

# A copy of the kubelet in PATH, or else the one from conda-forge. Without either, its test is skipped.
build_kubelet() {
	local installed
	if installed=$(command -v kubelet); then
		install -D "$installed" "$build/kubelet/bin/kubelet"
	elif [ ! -x "$build/kubelet/bin/kubelet" ] && command -v micromamba; then
		micromamba create --yes --prefix "$build/kubelet" --override-channels --channel conda-forge kubernetes-node=1.34
	fi
}

# ESLint and tsc. ESLint finds the modules that its configuration imports only if that file is next to them.
build_eslint() {
	mkdir -p "$build/eslint" && cp "$source"/tests/lint/javascript/* "$build/eslint" &&
		npm --prefix "$build/eslint" ci --engine-strict --ignore-scripts --no-audit --no-fund
}

# The kernel that qemu boots. Tests have no network, so it is downloaded before they start.
build_linux() { # [SUITE]
	local suite=${1:-${KERNEL_SUITE:-}}
	KERNEL_SUITE=$suite "$source/tests/kernel/linux" "$build/linux${suite:+-$suite}"
}
