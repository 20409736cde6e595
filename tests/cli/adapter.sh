#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests `pathctl adapter list` on a fake sysfs tree. Usage: adapter.sh BUILD
set -u
. "$(dirname "$0")/../lib/checks.sh"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
pathctl=$1/tools/pathctl

list() { "$pathctl" --socket "$work/nobody" adapter list --root "$work" "$@"; }
host() { # NAME DRIVER [ATTRIBUTE=VALUE…]
	local pair
	mkdir -p "$work"/sys/class/{iscsi,scsi}_host/"$1"
	echo "$2" >"$work/sys/class/scsi_host/$1/proc_name"
	for pair in "${@:3}"; do
		echo "${pair#*=}" >"$work/sys/class/iscsi_host/$1/${pair%%=*}"
	done
}

equals "the software initiator is always listed" "$(list --names)" sw0
host host2 iscsi_tcp ipaddress=192.0.2.1
host host3 iscsi_iser
host host4 be2iscsi hwaddress=00:00:5e:00:53:01 ipaddress=192.0.2.4 'port_state=LINK UP' \
	initiatorname=iqn.2026-01.org.example:card
host host5 bnx2i hwaddress=00:00:5e:00:53:02 ipaddress= 'initiatorname=(null)'
mkdir "$work/sys/class/iscsi_host/host6" # a host that is being removed
equals "SCSI hosts of software sessions are not listed as adapters" "$(list --names | xargs)" "sw0 host4 host5"
equals "adapter list prints the attributes of an HBA" "$(list | sed -n '3,$s/  \+/|/gp' | xargs)" \
	"host4|offload|be2iscsi|LINK UP|192.0.2.4|00:00:5e:00:53:01|iqn.2026-01.org.example:card host5|offload|bnx2i|-|-|00:00:5e:00:53:02|-"
equals "adapter list --json prints the attributes of an HBA" "$(list --json | jq -c '.adapters[2]')" \
	'{"name":"host5","kind":"offload","driver":"bnx2i","mac":"00:00:5e:00:53:02"}'
