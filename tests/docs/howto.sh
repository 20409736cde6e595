#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Runs the commands in docs/howto/ with the engine data plane and a fresh daemon for each page. It runs the
# pathctl commands in tables and the code blocks marked "engine", in page order. A block marked "text" is the
# expected output of the preceding block.
# Private network and mount namespaces (/run) provide the addresses and sockets that the pages use.
# Usage: howto.sh BUILD
set -u
if [ -z "${own_machine:-}" ]; then
	exec env own_machine=yes unshare --net --mount bash "$0" "$@"
fi
mount -t tmpfs tmpfs /run
. "$(dirname "$0")/../scenarios/lib.sh" "$1"
needs tgtd tgtadm jq qemu-img python3 ip
iqn=iqn.2026-01.org.example:vol0
pathd_run=/run/pathd
pathd_options=(--plane engine)
PATH=$(readlink -e "$1/tools"):$PATH
pages=$(readlink -e "$(dirname "$0")/../../docs/howto")

# ---- the target that the pages use ----

ip link set lo up
ip addr add 192.0.2.10/32 dev lo
ip addr add 198.51.100.10/32 dev lo
truncate -s 64M "$work/disk.img"
mkdir -p /run/tgtd
tgt_control=1
spawn tgtd.log tgtd -f -C $tgt_control --iscsi portal=192.0.2.10:3260
wait_until 10 tgt --op show --mode sys && tgt --op new --mode portal --param portal=198.51.100.10:3260 &&
	tgt_target 1 "$iqn" && tgt_lun 1 1 "$work/disk.img" || { not_ok "the target starts" "$(tail -1 "$work/tgtd.log")"; exit 1; }

# ---- the pages ----

run_table_row() { # LINE: run the commands in the last column of a table row
	local cell=${1%|*} command
	while read -r command <&4; do
		check "$page: $command" eval "${command//TARGET/$iqn}"
	done 4< <(grep -oE '`pathctl [^`]*`' <<<"${cell##*|}" | tr -d '`')
}
run_page() { # PAGE
	local line block='' text=''
	while IFS= read -r line <&3; do
		case $block:$line in
		:'```'*) block=${line#'```'} text='' ;;
		:'|'*) [ "$page" = windows ] || run_table_row "$line" ;; # microsoft.sh runs those tables
		:*) ;;
		'python engine:```') check "$page: the Python example runs" python3 -c "$text" ;;&
		'text:```') equals "$page: the output matches the page" "$(cat "$work/check.out")"$'\n' "$text" ;;&
		*:'```') block='' ;;
		'sh engine':?*) check "$page: $line" eval "$line" ;;
		*) text+=$line$'\n' ;;
		esac
	done 3<"$1"
}

cd "$work" || exit 1
qemu-img create -q -f qcow2 debian.qcow2 16M
for file in "$pages"/*.md; do
	page=$(basename "$file" .md)
	rm -rf "$work/state" /run/pathd
	start_pathd
	run_page "$file"
	end_pathd
done
