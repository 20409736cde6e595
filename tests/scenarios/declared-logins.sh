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
say_portals() { # write the configuration that all nodes share
	cat >"$storage" <<-CONF
	[portal 127.0.0.1:${tgt_ports[0]}]
	[portal 127.0.0.1:${tgt_ports[1]}]
	[login $iqn]
	user = alice
	secret-file = $work/${secret:-secret}
	path-timeout = 3000
	CONF
}
reload() { # NAME PATTERN: the output must match, and a second reload must change nothing
	refused "$1" "$2" 0 ctl reload
	check_json "$1: once" 0 '.changes == []' ctl reload
}

start_pathd
check_json "nothing is said, and nothing changes" 0 '.changes == []' ctl reload
say_portals
reload "portals and logins come" "^login $iqn at 127.0.0.1:${tgt_ports[0]}: logged in"
equals "with a session through each portal" "$(sessions_up)" 2
equals "and two maps" "$(maps | wc -l)" 2
map=$(maps | head -1)
wwid=$(map_field "$map" identity)

fails_with "a command does not take back what a file says" set-elsewhere:conf.d/storage.conf ctl portal remove "127.0.0.1:${tgt_ports[0]}"
fails_with "nor a login" set-elsewhere:conf.d/storage.conf ctl persistent remove "$iqn"
check "logged out for now" ctl logout "$iqn" --portal "127.0.0.1:${tgt_ports[1]}"
refused "the status misses that portal" "login $iqn: .*conf.d/storage.conf:3.* 127.0.0.1:${tgt_ports[1]}" 0 ctl status
refused "and so does monitoring" "^pathd degraded" 1 ctl status --check
reload "a reload logs in again" "^login $iqn at 127.0.0.1:${tgt_ports[1]}: logged in"

tgt --op unbind --mode account --tid 1 --user alice
tgt --op delete --mode account --user alice
tgt_chap 1 alice another-secret
secret=new-secret
say_portals
reload "a rotated secret" "^login $iqn at 127.0.0.1:${tgt_ports[0]}: logged in"
for session in $(ctl session list --names); do
	check "session $session is lost" ctl session drop "$session"
done
check "and is back with the new secret" wait_until 10 eval '[ "$(ctl session list --json | jq "[.sessions[] | select(.logins > 1 and .state == \"up\")] | length")" = 2 ]'

cat >"$work/conf.d/maps.conf" <<CONF
[map $wwid]
name = data
policy = failover
CONF
reload "a map gets its name and its policy" "^map $map: has another name"
equals "which count" "$(map_field data policy)" failover
fails_with "a command does not change that" set-elsewhere:conf.d/maps.conf:1 ctl policy set data round-robin
fails_with "nor the name" set-elsewhere:conf.d/maps.conf:1 ctl map rename data other
rm "$work/conf.d/maps.conf"
reload "without the file" "^map data: has other settings"
equals "the policy is the usual one" "$(map_field data policy)" least-queue-depth

say_portals
echo "data-digest = md5" >>"$storage"
fails_with "a mistake is named" 'bad-configuration:data-digest=md5.*none.*storage.conf:7' ctl reload
equals "and nothing is changed" "$(sessions_up)" 2
say_portals
sed -i "s/^secret-file.*/secret-file = \/nowhere/" "$storage"
refused "a secret that is not there is named" "/nowhere" 1 ctl reload
say_portals

# Session numbers depend on which portal responded first, and the order of the list is not stable.
session_numbers() { ctl session list --json | jq -er '.sessions[] | "\(.id) \(.portal)"' | sort | xargs; }
numbers=$(session_numbers) # a login after a logout gets new session numbers
end_pathd
start_pathd
check "all is there after a restart" wait_until 20 eval '[ "$(sessions_up)" = 2 ]'
equals "sessions have the same numbers" "$(session_numbers)" "$numbers"
check_json "and nothing is to be done" 0 '.changes == []' ctl reload

check "logged out everywhere" ctl logout "$iqn"
refused "the status misses the login" "^pathd degraded: login $iqn: .*conf.d/storage.conf:3" 1 ctl status --check
echo "[login $iqn-mistyped]" >"$work/conf.d/typo.conf"
fails_with "a target that nobody has is an error" no-target:conf.d/typo.conf:1 ctl reload
refused "that stays in the status" "login $iqn-mistyped: .*conf.d/typo.conf:1" 0 ctl status
rm "$work/conf.d/typo.conf"
check "until its file is gone" eval 'ctl reload && wait_until 10 ctl status --check'

echo "[map $wwid]
use = no" >>"$storage"
reload "a unit that is not to be used" "^map data: ended"
equals "has no map" "$(maps | grep -c data)" 0
say_portals
check "it is wanted again" ctl reload
check "and there" wait_until 20 has_usable data 2

qemu-io -f raw -c "sleep 60000" "$(uri data)" >/dev/null 2>&1 &
client=$!
targets_pids+=("$client")
check "a client comes" wait_until 10 eval '[ "$(map_field data stats.clients)" -gt 0 ]'
rm "$storage"
fails_with "what is in use is not logged out" still-used:data ctl reload
check "and stays, with all its paths" has_usable data 2
end_spawned "$client"
check "its user goes" wait_until 10 eval '[ "$(map_field data stats.clients)" = 0 ]'
reload "then the next reload does it" "no file says it any more"
equals "no session is left" "$(ctl session list --json | jq '.sessions | length')" 0
equals "and no portal" "$(ctl portal list --json | jq '.portals | length')" 0

# ---- entries removed from the file ----

logins() { ctl persistent list --json | jq "[.records[] | select($1)] | length"; } # CONDITION
say_portals
reload "they are said again" "^login $iqn at 127.0.0.1:${tgt_ports[0]}: logged in"
rm "$storage"
check "and no more" ctl reload
say_portals
printf '%s\n' "[map $wwid]" "name = again" >>"$storage"
reload "a map that comes back with its login has its new name at once" "^map data: has another name"
say_portals
printf 'sessions = 2\nqueue-depth = 16\n' >>"$storage"
reload "more sessions come" "^login $iqn at 127.0.0.1:${tgt_ports[0]}: logged in"
equals "two through each portal" "$(sessions_up)" 4
equals "with what the file says" "$(logins ".queue_depth == 16")" 4
say_portals
reload "those that it says no more go" "^login $iqn at 127.0.0.1:${tgt_ports[0]}: logged out"
equals "and no others" "$(sessions_up)" 2
equals "and so does an option" "$(logins ".queue_depth == 16")" 0
rm "$storage"
check "all goes" ctl reload
printf '%s\n' "[portal 127.0.0.1:${tgt_ports[0]}]" "user = alice" "secret-file = $work/secret" "[login $iqn]" >"$storage"
fails_with "the portal's secret counts for its targets" login-unauthenticated ctl reload
sed -i "s/^secret-file.*/secret-file = ${work//\//\\/}\/new-secret/" "$storage"
reload "a new one is read" "^portal 127.0.0.1:${tgt_ports[0]}: is asked"
check "and counts for them, too" wait_until 10 eval '[ "$(sessions_up)" = 1 ]'
printf '%s\n' "[login $iqn]" "portal = 127.0.0.1:${tgt_ports[1]}" "user = alice" "secret-file = $work/new-secret" >"$storage"
reload "a portal that only the login names" "^login $iqn at 127.0.0.1:${tgt_ports[1]}: logged in"
rm "$storage"
reload "is forgotten with it" "^login $iqn at 127.0.0.1:${tgt_ports[1]}: logged out"
equals "and no target is left" "$(ctl target list --names)" ""

say_portals
check "two portals" ctl reload
cp "$storage" "$work/right"
echo "data-digest = md5" >>"$storage"
printf '[sesion]\n' >"$work/conf.d/zone.conf"
end_pathd
start_pathd
check "a mistake in a file hinders no start" wait_until 20 eval '[ "$(ctl portal list --json | jq ".portals | length")" = 2 ]'
check "the status names it" has_problem configuration-refused data-digest=md5
check "and so does an event" eval 'ctl events --past --json | grep -q "\"configuration-refused\""'
refused "a reload changes nothing before it is mended" "data-digest=md5" 1 ctl reload
rm "$work/conf.d/zone.conf"
cp "$work/right" "$storage"
check_json "then all is as it was" 0 '.changes == []' ctl reload
equals "and the status is content with it" "$(problem_count configuration-refused)" 0
printf '%s\n' "[portal 127.0.0.1:${tgt_ports[0]}]" "time2wait = 1" >"$storage"
equals "when one goes the other one is asked once" "$(ctl reload | grep -c "^portal 127.0.0.1:${tgt_ports[0]}: ")" 1
