#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests the rules that hold for the whole interface: units, one JSON document, and invalid configuration lines.
set -u
. "$(dirname "$0")/lib.sh" "$1"
needs jq qemu-io

# Prints the commands whose output with --json is not exactly one document. Each runs once with arguments that name
# nothing, and once with the name of the map, so that both its failure and its success are likely to be seen.
commands_without_one_document() {
	local noun verb name count output
	while read -r noun verb _; do
		[[ $noun =~ ^(events|top|import)$ ]] && continue
		for name in nothing "$@"; do
			for count in 0 1 2; do
				output=$(ctl "$noun" ${verb#-} $(yes "$name" | head -$count) --json --timeout 1s 2>"$work/errors")
				! grep -qE 'missing argument|unexpected argument' "$work/errors" || continue
				[ "$(jq -s length <<<"$output" 2>&1)" = 1 ] || echo "$noun $verb ($count arguments)"
			done
		done
	done < <(ctl help --list | grep -vE '^(logout|lun detach|wait) ' ; printf '%s\n' 'wait -' 'lun detach' 'logout -')
}
check_config() { "$scenario_build/pathd/pathd" --config "$work/pathd.conf" --state-dir "$work/state" --check-config; }

spawn null.log "$targets_bin/null-target" --die-with-parent --listen 127.0.0.1:3260 --name "$iqn"
wait_until 10 listens 3260 || exit 1

# ---- JSON ----

equals "without a daemon, every command prints one JSON document" "$(commands_without_one_document)" ""
equals "status --check --json prints one document without a daemon" "$(ctl status --check --json | jq -s length)" 1
start_pathd
equals "without a map, map show --json prints an empty list" "$(ctl map show --json | jq -c .)" '{"maps":[]}'
check "login creates a map" attach 3260 || exit 1
equals "map show --json lists each map with its paths" "$(ctl map show --json | jq -c '[.maps[] | .map.name, (.paths | length)]')" "[\"$map\",1]"
equals "ping --count prints one document on each line" "$(ctl ping 127.0.0.1 --count 2 --json | jq -R 'fromjson | .portal' | wc -l)" 2

# ---- units and names ----

refused "a time without a unit is refused, with the right form" "300s" 2 ctl map set "$map" --no-path 300
equals "the refused command has changed nothing" "$(map_field "$map" no_path)" queue
refused "a time with a unit is accepted, and the result is printed" "without a path: queue for 5min" 0 ctl map set "$map" --no-path 300s
refused "map show prints the time with its unit" "queue for 5min" 0 ctl map show "$map"
check_json "rescan accepts a volume" 0 '.devices | length > 0' ctl rescan "$map"
fails_with "rescan rejects an unknown name" "session-not-found:neither a volume" ctl rescan no-such-volume
equals "a map can be named by its NBD socket" "$(map_field "$(map_field "$map" socket)" name)" "$map"

refused "settings that could fail separately cannot be combined" "alias" 2 ctl map set "$map" --alias db --no-path fail
refused "the map gets an alias, which is printed" "alias +db" 0 ctl map set "$map" --alias db
path=$(ctl path list "$map" --names | head -n 1)
refused "policy set prints the settings of the paths" "$path .* weight 7" 0 ctl policy set "$map" weighted-paths --weight "$path=7"
refused "policy set prints the policy that default selects" "policy +[a-z-]+ .built in" 0 ctl policy set "$map" default
refused "node set prints the state of the secret" "default target secret: not set" 0 ctl node set --no-target-secret
equals "--output prints the name without the alias" "$(ctl map list -o map | tail -1)" "$map"
check "the path is disabled" ctl path fail 1:0 --force
equals "--output prints the state without its reason" "$(ctl path list -o state | tail -1)" admin-failed
check "the path is reinstated" ctl path reinstate 1:0

# ---- persistent logins ----

check "the login is made persistent" ctl login "$iqn" --persistent
spawn client.log qemu-io -f raw -c "sleep 60000" "$(uri "$map")"
client=$spawned
wait_until 10 eval '[ "$(map_field "$map" stats.clients)" = 1 ]' || exit 1
refused "logout --persistent is refused while the map is in use" "would lose its last path" 1 ctl logout "$iqn" --persistent
equals "the refused logout keeps the persistent login" "$(ctl persistent list --names)" "$iqn"
kill "$client"
wait_until 10 eval '[ "$(map_field "$map" stats.clients)" = 0 ]' || exit 1
equals "logout --persistent reports the deletion and a final logout" \
	"$(ctl logout "$iqn" --persistent --json | jq -c '[.results[].detail]')" '["removed","logged out"]'
for words in "" nonsense map "map nonsense" "map show --nonsense" login "status surplus"; do
	read -ra arguments <<<"$words"
	check_json "the usage error of '$words' is printed as JSON" 2 '.error and .parameters.reason != ""' ctl "${arguments[@]}"
done
equals "it leaves neither a session nor a persistent login" "$(ctl session list --names)$(ctl persistent list --names)" ""
check "login creates the map again" attach 3260 || exit 1
equals "with a daemon, every command prints one JSON document" "$(commands_without_one_document "$map")" ""
end_pathd
rm -rf "$work/state"

# ---- invalid lines in the configuration ----

start_pathd
check "login creates a map" attach 3260 || exit 1
end_pathd

for line in 'no-path-timeout = 30' 'rr-min-io = 8'; do
	key=${line%% *}
	start_pathd - <<<$'[map]\npolicy = failover\n'"$line"
	refused "$key: the check fails" "$key.*pathd.conf:3" 3 check_config
	check "$key: the daemon starts, and the status reports the line" has_problem configuration-invalid "$key.*pathd.conf:3"
	check "$key: the login is restored" wait_until 20 has_usable "$map" 1
	equals "$key: the other lines and the default no-path policy apply" \
		"$(map_field "$map" policy) $(map_field "$map" no_path)" "failover queue"
	refused "$key: a reload fails" "$key" 1 ctl reload
	sed -i 3d "$work/pathd.conf"
	check "$key: a reload succeeds without the line" ctl reload
	equals "$key: the problem is gone" "$(problem_count configuration-invalid)" 0
	end_pathd
done

mkdir "$work/conf.d"
printf '[chap]\nrequired = true\n' >"$work/conf.d/chap.conf"
refused "an invalid protective line fails the check" "required.*conf.d/chap.conf:2" 1 check_config
refused "it also prevents the start" "required.*conf.d/chap.conf:2" 4 timeout 10 \
	"$scenario_build/pathd/pathd" --config "$work/pathd.conf" --state-dir "$work/state" --run-dir "$work/run" --plane engine
