#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Lets the pathd in BUILD store a fixed set of values, and writes its database and its key to N.sql and N.key
# in DIRECTORY, where N is the schema version. With "history", it causes incidents instead, and writes the
# history file. Needs root, tgt, open-isns, qemu-io, sqlite3 and jq. See README.md.
# Usage: record.sh BUILD DIRECTORY [history]
set -euo pipefail
[ $# -ge 2 ] || { echo "usage: record.sh BUILD DIRECTORY [history]" >&2; exit 2; }
[ "$(id -u)" = 0 ] || { echo "record.sh: needs root, to create its namespaces" >&2; exit 1; }
here=$(cd "$(dirname "$0")" && pwd)
build=$(realpath "$1") out=$(realpath "$2") subject=${3:-database}
if [ -z "${PATHD_RECORD_ISOLATED:-}" ]; then
	PATHD_RECORD_ISOLATED=1 PATHD_SOURCE=$(realpath "$here/../../../../..") PATHD_TEST_BUILD=$build \
		PATHD_TEST_LOGS=$out exec unshare --uts "$here/../../../../lib/isolate" "$here/record.sh" \
		"$build" "$out" "$subject"
fi

work=/tmp/record
iqn=iqn.2026-01.org.example
data=360000000000000000000000000000011
logs=360000000000000000000000000000012
umask 077
mkdir -p $work/state
cd $work
trap '[ $? = 0 ] || tail -n 20 pathd.log >&2' EXIT

ctl() { "$build/tools/pathctl" --socket $work/run/pathd.sock "$@"; }
tgt() { tgtadm --lld iscsi "$@"; }
retry() { # COMMAND…: for at most 3 minutes
	local end=$((SECONDS + 180))
	until "$@" >/dev/null 2>&1; do
		[ $SECONDS -lt $end ] || { echo "timed out waiting for: $*" >&2; return 1; }
		sleep 0.2
	done
}
start_pathd() {
	"$build/pathd/pathd" --config $work/pathd.conf --run-dir $work/run --state-dir $work/state >>pathd.log 2>&1 &
	pathd=$!
	retry ctl map list
}
stop_pathd() {
	kill $pathd
	wait $pathd
}
has_paths() { [ "$(ctl map show "$1" --json | jq '[.paths[] | select(.usable)] | length')" = "$2" ]; } # MAP N
has_incidents() { # ALL OPEN
	[ "$(ctl history --json | jq -r '.incidents | "\(length) \(map(select(.severity)) | length)"')" = "$1 $2" ]
}
path_of() { # MAP PORT
	ctl map show "$1" --json | jq -r --arg portal "127.0.0.1:$2" '.paths[] | select(.portal == $portal) | .id'
}

# ---- a host that has no identifier of the real one ----

hostname node3
echo 0123456789abcdef0123456789abcdef >machine-id
echo 11111111-2222-4333-8444-555555555555 >boot_id
[ ! -e /etc/machine-id ] || mount --bind machine-id /etc/machine-id
mount --bind boot_id /proc/sys/kernel/random/boot_id
for directory in /sys/class/dmi /sys/firmware /etc/iscsi; do
	[ ! -d $directory ] || mount -t tmpfs empty $directory
done

# ---- the targets: "array" requires mutual CHAP, and "backup" one-way CHAP ----

mkdir -p /run/tgtd
tgtd -f --iscsi portal=127.0.0.1:3260 >tgtd.log 2>&1 &
tgtd=$!
retry tgt --op show --mode sys
tgt --op new --mode portal --param portal=127.0.0.1:3261
tid=0
for name in array backup; do
	tid=$((tid + 1))
	tgt --op new --mode target --tid $tid -T $iqn:$name
	tgt --op bind --mode target --tid $tid -I ALL
	for lun in 1 2; do
		truncate -s 16M disk$tid$lun
		tgt --op new --mode logicalunit --tid $tid --lun $lun -b $work/disk$tid$lun
		tgt --op update --mode logicalunit --tid $tid --lun $lun --params scsi_id=$tid$lun,scsi_sn=$tid$lun
	done
done
tgt --op update --mode logicalunit --tid 1 --lun 1 --params product_id=SHARED
for name in array backup portal mutual node file; do
	printf %s "$name-secret-1" >$name.secret
done
printf %s 'ipsec-key-of-24-bytes-ok' >ipsec.secret
for account in array backup mutual; do
	tgt --op new --mode account --user $account-user --password "$(cat $account.secret)"
done
tgt --op bind --mode account --tid 1 --user array-user
tgt --op bind --mode account --tid 1 --user mutual-user --outgoing
tgt --op bind --mode account --tid 2 --user backup-user

# ---- the first start shows the schema version, and with it the syntax of the commands ----

printf '%s\n' '[daemon]' 'plane = engine' >pathd.conf
start_pathd
stop_pathd
version=$(sqlite3 state/pathd.db 'PRAGMA user_version')
ms=ms s=s bytes=B
[ "$version" -gt 15 ] || ms='' s='' bytes=''
[ "$version" -ge 21 ] || printf '%s\n' '[reservation]' 'use = yes' >>pathd.conf
[ "$version" -ge 21 ] || [ "$version" = 15 ] || echo "arbiter = $data" >>pathd.conf
# Version 15 joins every LUN that the configuration does not exclude.
[ "$version" -gt 15 ] || printf '%s\n' '[map]' 'reservation = no' '[device "IET/SHARED"]' \
	'reservation = yes' >>pathd.conf
start_pathd

if [ "$version" = 15 ]; then
	ctl node set-name $iqn:node3
	ctl node cluster-id aabbccddeeff
	ctl node id 3
else
	ctl node set --name $iqn:node3
	ctl node set --cluster-id aabbccddeeff --node-id 3
fi
[ "$version" -lt 21 ] || ctl node set --nodes 3=node3,4=node4

# ---- portals, targets and logins ----

ctl portal add 127.0.0.1:3260 --header-digest prefer-none --login-timeout 7000$ms
ctl portal add 127.0.0.1:3261 --user portal-user --secret-file portal.secret
ctl login $iqn:array --persistent --user array-user --secret-file array.secret \
	--target-user mutual-user --target-secret-file mutual.secret \
	--data-digest prefer-crc32c --time2wait 3$s --time2retain 11$s --path-timeout 4000$ms --queue-depth 48 \
	--nop-timeout 6000$ms --nop-interval 2000$ms --abort-timeout 9000$ms --recovery-timeout 77$s \
	--max-recv-segment 32768$bytes --max-burst 131072$bytes --first-burst 16384$bytes \
	--max-outstanding-r2t 2 --initial-r2t yes --immediate-data no
retry has_paths $data 2
retry has_paths $logs 2

if [ "$subject" = history ]; then
	# A portal refuses connections for a while.
	tgt --op delete --mode portal --param portal=127.0.0.1:3261
	ctl session drop "$(ctl session list --json | jq '.sessions[] | select(.portal == "127.0.0.1:3261") | .id')"
	retry has_incidents 1 1
	tgt --op new --mode portal --param portal=127.0.0.1:3261
	retry has_incidents 1 0

	# The daemon crashes.
	kill -KILL $pathd
	wait $pathd || true
	start_pathd
	retry has_paths $data 2
	retry has_incidents 2 0

	# The target exits while a client reads, and is still down when the daemon stops.
	ctl map rename $data data
	ctl map set data --no-path 5s
	kill -KILL $tgtd
	qemu-io -r -f raw -c 'read 0 4k' "nbd+unix:///?socket=$work/run/nbd/data.sock" || true
	sleep 10
	stop_pathd
	install -m 644 state/history "$out/history-$("$build/pathd/pathd" --version | grep -om1 '[0-9.]*$').jsonl"
	exit 0
fi

ctl target add $iqn:backup 127.0.0.1:3260,1 127.0.0.1:3261,1 --lun-name 1=archive \
	--user backup-user --secret-file backup.secret --one-way --queue-depth 16
ctl login $iqn:backup --persistent --portal 127.0.0.1:3260 --from lo --scan manual
ctl lun attach $iqn:backup 1
retry has_paths archive 1
# Without strongSwan, the command fails after it has stored the key.
ctl ipsec add 127.0.0.9:3260 --key-file ipsec.secret || ctl ipsec list | grep 127.0.0.9
printf '%s\n' "SourceName = $iqn:isnsd" 'BindAddress = 127.0.0.1:3205' "ControlSocket = $work/isnsd.sock" \
	"PIDFile = $work/isnsd.pid" 'Security = 0' 'SLPRegister = 0' >isnsd.conf
isnsd -f -4 -c isnsd.conf >isnsd.log 2>&1 &
retry ctl isns add 127.0.0.1:3205
printf '%s\n' '[chap]' "target-secret-file = $work/file.secret" >>pathd.conf
ctl reload
if [ "$version" = 15 ]; then
	ctl chap set --secret-file node.secret
else
	ctl node set --target-secret-file node.secret
fi

# ---- maps, and the joined LUN ----

ctl map rename $data data
ctl map rename $logs logs
if [ "$version" = 15 ]; then
	ctl map alias data database
else
	ctl map set data --alias database
fi
ctl policy set data failover --preferred "$(path_of data 3261)"
ctl map set data --failback manual --no-path 45000$ms
ctl policy set logs weighted-paths --weight "$(path_of logs 3260)=10" --weight "$(path_of logs 3261)=20"
ctl map set logs --no-path queue
ctl policy set archive round-robin-subset --primary "$(path_of archive 3260)"
ctl require add logs
if [ "$version" = 21 ]; then
	retry ctl pr join data --arbiter
else
	retry ctl pr join data
fi
ctl pr verify data --quick
ctl pr keys data
stop_pathd

{
	for pragma in application_id user_version; do
		echo "PRAGMA $pragma = $(sqlite3 state/pathd.db "PRAGMA $pragma");"
	done
	sqlite3 state/pathd.db .dump
} >"$out/$version.sql"
od -An -v -tx1 state/secret.key | tr -d ' \n' | xargs >"$out/$version.key"
chmod 644 "$out/$version".{sql,key}
