#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests portals, logins and maps that are declared in configuration files.
set -u
. "$(dirname "$0")/lib.sh" "$1"
needs tgtd tgtadm jq nbdinfo

truncate -s 64M "$work/disk.img" "$work/other.img"
start_tgtd 2 && tgt_target 1 "$iqn" && tgt_lun 1 1 "$work/disk.img" && tgt_lun 1 2 "$work/other.img" || exit 1
tgt_chap 1 alice one-way-secret
printf one-way-secret >"$work/secret"
printf another-secret >"$work/new-secret"
chmod 600 "$work"/{secret,new-secret}
mkdir "$work/conf.d"
storage=$work/conf.d/storage.conf
write_shared_config() { # write the configuration that all nodes share
	cat >"$storage" <<-CONF
	[portal 127.0.0.1:${tgt_ports[0]}]
	[portal 127.0.0.1:${tgt_ports[1]}]
	[login $iqn]
	user = alice
	secret-file = $work/${secret:-secret}
	path-timeout = 3s
	CONF
}
reload() { # NAME PATTERN: the output must match, and a second reload must change nothing
	refused "$1" "$2" 0 ctl reload
	check_json "$1: a second reload changes nothing" 0 '.changes == []' ctl reload
}

start_pathd
check_json "reload without declarations changes nothing" 0 '.changes == []' ctl reload
write_shared_config
reload "reload adds the declared portals and login" "^login $iqn at 127.0.0.1:${tgt_ports[0]}: logged in"
equals "the declared login has one session per portal" "$(sessions_up)" 2
equals "the declared login creates two maps" "$(maps | wc -l)" 2
map=$(maps | head -1)
wwid=$(map_field "$map" wwid)

fails_with "portal remove fails for a declared portal, and names its section" \
	"set-by-configuration:.portal 127.0.0.1:${tgt_ports[0]}. is declared in conf.d/storage.conf" ctl portal remove "127.0.0.1:${tgt_ports[0]}"
fails_with "logout --persistent-only fails for a declared login" set-by-configuration:conf.d/storage.conf ctl logout --persistent-only "$iqn"
check "logout from one portal of a declared login succeeds" ctl logout "$iqn" --portal "127.0.0.1:${tgt_ports[1]}"
refused "status reports the portal without a session" "login $iqn: .*conf.d/storage.conf:3.* 127.0.0.1:${tgt_ports[1]}" 0 ctl status
refused "status --check reports degraded for the portal without a session" "^pathd degraded" 1 ctl status --check
reload "a reload logs in again" "^login $iqn at 127.0.0.1:${tgt_ports[1]}: logged in"

tgt --op unbind --mode account --tid 1 --user alice
tgt --op delete --mode account --user alice
tgt_chap 1 alice another-secret
secret=new-secret
write_shared_config
reload "reload applies a rotated secret" "^login $iqn at 127.0.0.1:${tgt_ports[0]}: updated"
for session in $(ctl session list --names); do
	check "session $session is dropped" ctl session drop "$session"
done
check "the sessions reconnect with the new secret" wait_until 10 eval '[ "$(ctl session list --json | jq "[.sessions[] | select(.logins > 1 and .state == \"up\")] | length")" = 2 ]'

cat >"$work/conf.d/maps.conf" <<CONF
[map $wwid]
name = data
policy = failover
CONF
reload "reload applies a declared map name" "^map $map: renamed"
equals "reload applies a declared policy" "$(map_field data policy)" failover
fails_with "policy set fails for a declared policy" set-by-configuration:conf.d/maps.conf:1 ctl policy set data round-robin
fails_with "map rename fails for a declared name" set-by-configuration:conf.d/maps.conf:1 ctl map rename data other
rm "$work/conf.d/maps.conf"
reload "reload applies the removal of a [map WWID] section" "^map data: settings changed"
equals "the policy reverts to the default" "$(map_field data policy)" least-queue-depth

write_shared_config
echo "data-digest = md5" >>"$storage"
fails_with "reload reports an invalid value with its file and line" 'bad-configuration:data-digest=md5.*none.*storage.conf:7' ctl reload
equals "a failed reload leaves the sessions unchanged" "$(sessions_up)" 2
write_shared_config
sed -i "s/^secret-file.*/secret-file = \/nowhere/" "$storage"
refused "reload reports a missing secret file" "/nowhere" 1 ctl reload
write_shared_config

# Session numbers depend on which portal responded first, and the order of the list is not stable.
session_numbers() { ctl session list --json | jq -er '.sessions[] | "\(.id) \(.portal)"' | sort | xargs; }
numbers=$(session_numbers) # a login after a logout gets new session numbers
end_pathd
start_pathd
check "the declared sessions are restored after a restart" wait_until 20 eval '[ "$(sessions_up)" = 2 ]'
equals "the sessions keep their numbers across a restart" "$(session_numbers)" "$numbers"
check_json "reload changes nothing after a restart" 0 '.changes == []' ctl reload

check "logout from all portals of a declared login succeeds" ctl logout "$iqn"
refused "status reports the declared login without sessions" "^pathd degraded: login $iqn: .*conf.d/storage.conf:3" 1 ctl status --check
echo "[login $iqn-mistyped]" >"$work/conf.d/typo.conf"
fails_with "reload fails for a login to an unknown target" target-not-found:conf.d/typo.conf:1 ctl reload
refused "status reports the login to the unknown target" "login $iqn-mistyped: .*conf.d/typo.conf:1" 0 ctl status
rm "$work/conf.d/typo.conf"
check "status is ok after that login is removed from the files" eval 'ctl reload && wait_until 10 ctl status --check'

echo "[map $wwid]
use = no" >>"$storage"
reload "reload with use = no removes the map" "^map data: removed"
equals "a LUN with use = no has no map" "$(maps | grep -c data)" 0
write_shared_config
check "reload succeeds after use = no is removed" ctl reload
check "the map is restored after use = no is removed" wait_until 20 has_usable data 2

qemu-io -f raw -c "sleep 60000" "$(uri data)" >/dev/null 2>&1 &
client=$!
targets_pids+=("$client")
check "an NBD client connects" wait_until 10 eval '[ "$(map_field data stats.clients)" -gt 0 ]'
rm "$storage"
fails_with "reload does not log out while a map is in use" login-in-use:data ctl reload
check "the map in use keeps all its paths" has_usable data 2
end_spawned "$client"
check "the NBD client disconnects" wait_until 10 eval '[ "$(map_field data stats.clients)" = 0 ]'
reload "the next reload removes the undeclared login" "no longer in the configuration"
equals "no session remains after the file is removed" "$(ctl session list --json | jq '.sessions | length')" 0
equals "no portal remains after the file is removed" "$(ctl portal list --json | jq '.portals | length')" 0

# ---- entries removed from the file ----

logins() { ctl persistent list --json | jq "[.records[] | select($1)] | length"; } # CONDITION
write_shared_config
reload "reload restores the login when the file is recreated" "^login $iqn at 127.0.0.1:${tgt_ports[0]}: logged in"
rm "$storage"
check "reload succeeds when the file is removed again" ctl reload
write_shared_config
printf '%s\n' "[map $wwid]" "name = again" >>"$storage"
reload "a map restored with its login gets its new name in the same reload" "^map data: renamed"
write_shared_config
printf 'sessions = 2\nqueue-depth = 16\n' >>"$storage"
reload "reload with sessions = 2 updates the login" "^login $iqn at 127.0.0.1:${tgt_ports[0]}: updated"
equals "sessions = 2 creates two sessions per portal" "$(sessions_up)" 4
equals "all sessions have the declared queue-depth" "$(logins ".queue_depth == 16")" 4
write_shared_config
reload "reload without sessions = 2 logs out of the extra sessions" "^login $iqn at 127.0.0.1:${tgt_ports[0]}: logged out"
equals "one session per portal remains" "$(sessions_up)" 2
equals "an option removed from the file no longer applies" "$(logins ".queue_depth == 16")" 0
rm "$storage"
check "reload succeeds without any declaration" ctl reload
printf '%s\n' "[portal 127.0.0.1:${tgt_ports[0]}]" "user = alice" "secret-file = $work/secret" "[login $iqn]" >"$storage"
fails_with "targets inherit the portal's secret" login-unauthenticated ctl reload
sed -i "s/^secret-file.*/secret-file = ${work//\//\\/}\/new-secret/" "$storage"
reload "reload repeats discovery when the portal's secret changes" "^portal 127.0.0.1:${tgt_ports[0]}: queried"
check "targets inherit the portal's new secret" wait_until 10 eval '[ "$(sessions_up)" = 1 ]'
printf '%s\n' "[login $iqn]" "portal = 127.0.0.1:${tgt_ports[1]}" "user = alice" "secret-file = $work/new-secret" >"$storage"
reload "reload logs in to a portal specified only in [login]" "^login $iqn at 127.0.0.1:${tgt_ports[1]}: logged in"
rm "$storage"
reload "reload logs out of that portal when [login] is removed" "^login $iqn at 127.0.0.1:${tgt_ports[1]}: logged out"
equals "no target remains after [login] is removed" "$(ctl target list --names)" ""

# A start, unlike a reload, keeps the logins that are no longer declared. `pathctl import` relies on this.
printf '%s\n' "[login $iqn]" "portal = 127.0.0.1:"{"${tgt_ports[0]}","${tgt_ports[1]}"} "user = alice" "secret-file = $work/new-secret" >"$storage"
check "reload logs in to two listed portals" ctl reload
rm "$storage"
end_pathd
start_pathd
check "login --persistent-only takes over an undeclared login" ctl login "$iqn" --portal "127.0.0.1:${tgt_ports[0]}" --persistent-only
check "logout --persistent-only deletes an undeclared login" ctl logout "$iqn" --portal "127.0.0.1:${tgt_ports[1]}" --persistent-only
check_json "reload then logs out of neither" 0 '.changes == []' ctl reload
equals "the login that was taken over keeps its credentials" "$(logins '.chap_user == "alice"')" 1
check "a command can delete that login" ctl logout "$iqn" --persistent

write_shared_config
check "reload with two declared portals succeeds" ctl reload
cp "$storage" "$work/right"
echo "queue-depth = 0" >>"$storage"
printf '[sesion]\n' >"$work/conf.d/zone.conf"
end_pathd
start_pathd
check "pathd starts despite an invalid file" wait_until 20 eval '[ "$(ctl portal list --json | jq ".portals | length")" = 2 ]'
check "status reports the invalid value" has_problem configuration-invalid "queue-depth=0.*other invalid lines"
check "a configuration-invalid event is raised" eval 'ctl events --past --json | grep -q "\"configuration-invalid\""'
refused "reload fails until the file is fixed" "queue-depth=0" 1 ctl reload
rm "$work/conf.d/zone.conf"
cp "$work/right" "$storage"
check_json "reload changes nothing after the file is fixed" 0 '.changes == []' ctl reload
equals "status clears the problem after the file is fixed" "$(problem_count configuration-invalid)" 0
printf '%s\n' "[portal 127.0.0.1:${tgt_ports[0]}]" "time2wait = 1s" >"$storage"
equals "removing one portal triggers one discovery on the remaining portal" "$(ctl reload | grep -c "^portal 127.0.0.1:${tgt_ports[0]}: ")" 1

printf '[login iqn.2026-01.org.example:missing%d]\n' {1..40} >"$storage"
ctl reload >&2
check "status lists 32 of 40 problems, and counts the others" wait_until 20 json_matches 0 \
	'(.problems | length) == 32 and .omitted_problems == 8' ctl status
check "its text has that number" grep -q '^8 more ' <(ctl status)
check "status --check counts all problems" grep -q '; 39 more |' <(ctl status --check)
