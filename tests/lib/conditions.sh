# SPDX-License-Identifier: LGPL-2.1-or-later
# Identify conditions by event name, cause or JSON field, so that tests do not depend on message text.
# Needs ctl (pathctl.sh), and ok and not_ok (checks.sh).
#
# A PATTERN is an extended regular expression. Use it only for names and values, such as a device.
# To assert that a condition is absent, compare event_count or problem_count with 0; do not negate
# has_event or has_problem. The counts print an error message instead of a number if the name is
# unknown or the daemon does not respond, so that the comparison fails. tests/condition-names.sh
# checks these rules and all literal names without running the tests.

conditions_source=${PATHD_SOURCE:-$(readlink -e "$(dirname "${BASH_SOURCE[0]}")/../..")}/pathd

# Match only the name column: the tables also contain nouns, states and Varlink errors.
is_event_name() { grep -qzP "\{ EVENT_\w+,(\s+(NULL|\"[a-z-]+\"),){2}\s+\"\Q$1\E\"," "$conditions_source/core/event-table.c"; } # NAME
is_cause_name() { grep -qzP "\{ CAUSE_\w+,\s+\w+,\s+\"\Q$1\E\"," "$conditions_source/core/cause-table.c"; }                     # NAME
is_positive_count() { [[ $1 =~ ^[1-9][0-9]*$ ]] || { echo "count: $1"; return 1; }; } # COUNT

# event_count NAME [PATTERN]: print the number of such events. PATTERN applies to the JSON object.
# If $events_after is set, only events with a greater sequence number are counted.
event_count() {
	local events
	is_event_name "$1" || { echo "unknown event $1"; return 1; }
	events=$(ctl events --past --after "${events_after:-0}" --json) || { echo "cannot read the events"; return 1; }
	grep -F "\"name\":\"$1\"" <<<"$events" | grep -cE -- "${2:-}" || true
}
has_event() { is_positive_count "$(event_count "$@")"; } # NAME [PATTERN]

# problem_count EVENT|CAUSE [PATTERN]: print the number of such problems in `pathctl status`.
# PATTERN applies to "what: reason: hint".
problem_count() {
	local status
	is_event_name "$1" || is_cause_name "$1" || { echo "unknown event or cause $1"; return 1; }
	status=$(ctl status --json) || { echo "cannot read the status"; return 1; }
	jq --arg name "$1" --arg pattern "${2:-}" '[.problems[] | select(.event == $name or .cause == $name) |
		select("\(.what): \(.reason): \(.hint)" | test($pattern))] | length' <<<"$status"
}
has_problem() { is_positive_count "$(problem_count "$@")"; } # EVENT|CAUSE [PATTERN]

# has_cause CAUSE PATTERN COMMAND…: COMMAND --json exits with status 1 and reports CAUSE, and its
# error message matches PATTERN.
has_cause() {
	local cause=$1 pattern=$2 output status
	shift 2
	is_cause_name "$cause" || { echo "unknown cause $cause"; return 1; }
	output=$("$@" --json 2>&1)
	status=$?
	[[ $status = 1 && $output == *"\"cause\": \"$cause\""* ]] &&
		grep -qE -- "^pathctl: .*($pattern)" <<<"$output" && return
	echo "expected exit status 1, cause $cause and '$pattern'; got $status," \
		"$(grep -E '"cause"|^pathctl: ' <<<"$output" || echo "$output")"
	return 1
}
# fails_with NAME CAUSE[:PATTERN] COMMAND…: has_cause as a check.
fails_with() {
	local pattern=''
	[[ $2 != *:* ]] || pattern=${2#*:}
	check "$1" has_cause "${2%%:*}" "$pattern" "${@:3}"
}

# json_matches STATUS FILTER COMMAND…: COMMAND --json exits with STATUS, and the jq FILTER yields true.
json_matches() {
	local expected=$1 filter=$2 output status
	shift 2
	output=$("$@" --json)
	status=$?
	[ $status = "$expected" ] && [ "$(jq "$filter" <<<"$output")" = true ] && return
	echo "expected exit status $expected and $filter; got $status, $(jq -c . <<<"$output")"
	return 1
}
check_json() { check "$1" json_matches "${@:2}"; } # NAME STATUS FILTER COMMAND…

# A FILTER for a command that had nothing to do.
unchanged='(.unchanged // (.results // .targets // [] | length > 0 and all(.unchanged))) != false'
