# SPDX-License-Identifier: LGPL-2.1-or-later
# Recognizes failures that tests/run must not retry: wrong data and crashes.

# Messages of fio, qemu-io, qemu-img, cmp, cmocka and the test scripts. A timeout or an I/O error must not match.
wrong_data_pattern=': verify failed at file |verify: bad (magic )?header |fio: verify type mismatch'
wrong_data_pattern+='|Pattern verification failed|Content mismatch at offset| differ: (byte|char) '
wrong_data_pattern+='|difference at offset [0-9]|wrong data: '
# Messages of glibc, the shell, cmocka and the sanitizers.
crash_pattern='Assertion .* failed|Segmentation fault|Test failed with exception|Sanitizer|runtime error: '

# fatal WHAT: after a "not ok" that means wrong data or a crash; tests/run does not retry the script
fatal() { echo "fatal: $*"; }
# fatal_if_logged PATTERN FILE...: calls fatal with the first matching line. Missing files are ignored.
fatal_if_logged() {
	local line
	line=$(grep -ahsE -m1 -- "$1" "${@:2}")
	[ -z "$line" ] || fatal "${line%%$'\n'*}"
}
# report_wrong_data [FILE...]: after a failure; by default it searches the logs of the I/O clients in $work
report_wrong_data() {
	[ $# -gt 0 ] || set -- "$work"/{fio,io,stamps}.log "$work"/*.err
	fatal_if_logged "$wrong_data_pattern" "$@"
}
is_crash_status() { # EXIT-STATUS
	[ "$1" -gt 128 ] && [[ $(kill -l "$1" 2>/dev/null) =~ ^(ABRT|BUS|FPE|ILL|SEGV|SYS|TRAP)$ ]]
}
