#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# The import reads ordinary spellings of the old files as their own programs do, and the commands in its hints work.
set -u
. "$(dirname "$0")/lib.sh" "$1"
needs tgtd tgtadm jq multipath iscsiadm

root=$work/root
report() { ctl import --root "$root" --dry-run --json; }
settings() { ctl import --root "$root" >/dev/null 2>&1; grep -E "^$1 = " "$root/etc/pathd/conf.d/00-import.conf"; rm -r "$root/etc/pathd"; } # OPTION
original() { unshare --mount sh -c 'mount --bind "$0/etc" /etc && exec "$@"' "$root" "$@"; } # COMMAND…
spell() { # KIND: edits the text on standard input, whose line with 77 has the setting
	case $1 in
	clean) cat ;;
	crlf) sed 's/$/\r/' ;;
	bom) sed '1s/^/\xef\xbb\xbf/' ;;
	tabs) sed 's/ /\t/g' ;;
	case) sed '/77/s/[a-z]*\( .*77\)/\U&/' ;;
	quotes) sed 's/77/"77"/' ;;
	comment) sed '/77/s/$/ # a note/' ;;
	no-newline) head -c -1 ;;
	esac
}
spellings=(clean crlf bom tabs case quotes comment no-newline)
node_record() { # PORT LINE…
	local directory=$root/etc/iscsi/nodes/$iqn/127.0.0.1,$1,1
	mkdir -p "$directory"
	printf '%s\n' "node.name = $iqn" "node.tpgt = 1" "iface.transport_name = tcp" "node.conn[0].address = 127.0.0.1" \
		"node.conn[0].port = $1" "${@:2}" | spell "${spelling:-clean}" >"$directory/default"
}

# ---- spellings ----

mkdir -p "$root/etc/iscsi"
for spelling in "${spellings[@]}"; do
	printf '%s\n' 'defaults {' 'fast_io_fail_tmo 77' '}' | spell "$spelling" >"$root/etc/multipath.conf"
	equals "multipath.conf, $spelling: the setting applies if multipath reads it" "$(settings fast-io-fail-tmo | grep -c 77s)" \
		"$(original multipath -t 2>/dev/null | sed '/^}/q' | grep -c 'fast_io_fail_tmo.*77')"
	rm "$root/etc/multipath.conf"

	node_record 3260 "node.startup = automatic" "node.session.queue_depth = 77"
	# iscsiadm warns of a last line without a newline, and skips it.
	if [ "$spelling" = no-newline ] || original iscsiadm -m node -T "$iqn" 2>/dev/null | grep -q 'queue_depth = 77$'; then
		equals "a node record, $spelling: the setting applies, as in iscsiadm" "$(settings lun-queue-depth)" "lun-queue-depth = 77"
	else
		equals "a node record, $spelling: the setting does not apply, as in iscsiadm" "$(settings lun-queue-depth | grep -c 77)" 0
	fi
	rm -r "$root/etc/iscsi/nodes"
done
spelling=clean

for kind in clean crlf bom tabs comment no-newline; do
	echo "InitiatorName = $iqn:77" | spell "$kind" >"$root/etc/iscsi/initiatorname.iscsi"
	equals "initiatorname.iscsi, $kind: the name is read" "$(settings name)" "name = $iqn:77"
done

# ---- hints ----

start_tgtd 2 && truncate -s 16M "$work/disk.img" && tgt_target 1 "$iqn" && tgt_lun 1 1 "$work/disk.img" || exit 1
start_pathd
for port in "${tgt_ports[@]}"; do node_record "$port" "node.startup = manual"; done
mkdir -p "$root/etc/iscsi/send_targets/127.0.0.1,${tgt_ports[0]}"
printf 'discovery.%s\n' "type = sendtargets" sendtargets.{"address = 127.0.0.1","port = ${tgt_ports[0]}","use_discoveryd = Yes"} \
	>"$root/etc/iscsi/send_targets/127.0.0.1,${tgt_ports[0]}/st_config"
printf '%s\n' 'defaults {' 'prio_args "preferredip=127.0.0.1"' 'uid_attribute ID_WWN' '}' >"$root/etc/multipath.conf"
check "the imported portal is added" ctl portal add "127.0.0.1:${tgt_ports[0]}"
mapfile -t hints < <(report | jq -r '.. | strings' | grep -o '`pathctl [^`]*`' | tr -d '`' | cut -d ' ' -f 2-)
at_most "the report has hints" 7 "${#hints[@]}"
for hint in "${hints[@]}"; do
	case $hint in
	"map show") hint+=" $(maps)" ;;
	policy*) hint=${hint/MAP/$(maps)} hint=${hint/PATH/127.0.0.1:${tgt_ports[0]}} ;;
	esac
	read -ra words <<<"$hint"
	check "the hint works: pathctl ${hint//127.0.0.1:*/PORTAL}" ctl "${words[@]}"
done
equals "the hints have logged in at both portals" "$(sessions_up)" 2

node_record 3260 "node.startup = automatic" "node.conn[0].tcp.congestion_control = bbr"
refused "a setting of a newer open-iscsi is reported" "congestion_control = bbr" 0 ctl import --root "$root" --dry-run
end_pathd
