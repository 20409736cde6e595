#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests how pathd-boot parses boot parameters and what it copies into an image, on a fake root directory.
# Usage: boot.sh BUILD
set -u
build=$1
source=${PATHD_SOURCE:-$(cd "$(dirname "$0")/../.." && pwd)}
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
. "$source/tests/lib/checks.sh"
export PATHD_BOOT_ROOT=$work/root PATHD_SOCKET=$work/none PATH=$build/pathd:$build/tools:$PATH
boot=$source/packaging/initramfs/pathd-boot
target=iqn.2026-01.org.example:root:1

put() { # FILE LINE…
	mkdir -p "$(dirname "$work/root/$1")"
	printf '%s\n' "${@:2}" >"$work/root/$1"
}
plan() { # KIND PARAMETERS: print the plan records of that type, separated by semicolons
	put proc/cmdline "$2"
	"$boot" plan | sed -n "s/^$1\t//p" | tr '\t\n' ' ;'
}
logs_in() { equals "$1" "$(plan login "$2")" "$3"; } # NAME PARAMETERS ROWS

logs_in "no login is planned without a boot parameter" "root=/dev/sda1 ro *" ""
logs_in "pathd.login= can be repeated for two portals" "pathd.login=192.0.2.1,$target pathd.login=[2001:db8::1]:860,$target" \
	"192.0.2.1 $target - - - - ;[2001:db8::1]:860 $target - - - - ;"
logs_in "pathd.login= accepts @ in a secret" "pathd.login=me:se@cret:it:its@192.0.2.1,$target" "192.0.2.1 $target me se@cret it its ;"
logs_in "pathd=off disables the logins" "pathd.login=192.0.2.1,$target pathd=off" ""
logs_in "netroot=iscsi: is parsed" "netroot=iscsi:me:secret@192.0.2.1::::$target" "192.0.2.1:3260 $target me secret - - ;"
logs_in "root=iscsi: is parsed with all fields" "root=iscsi:[2001:db8::1]:6:860:iface:eth0:1:$target" "[2001:db8::1]:860 $target - - - - ;"
compat_parameters="iscsi_target_ip=192.0.2.1 iscsi_target_ip=2001:db8::1 iscsi_target_name=$target iscsi_username=me iscsi_password=secret"
logs_in "the parameters of Debian's open-iscsi are parsed" "$compat_parameters" "192.0.2.1:3260 $target me secret - - ;[2001:db8::1]:3260 $target me secret - - ;"
logs_in "dracut's rd.iscsi parameters are parsed" "rd.iscsi.target.name=$target rd.iscsi.target.ip=192.0.2.1 rd.iscsi.target.port=860" \
	"192.0.2.1:860 $target - - - - ;"
logs_in "rd.iscsi credentials apply to a netroot= without credentials" \
	"netroot=iscsi:@192.0.2.1::::$target netroot=iscsi:own:its@192.0.2.2::::$target rd.iscsi.username=me rd.iscsi.password=secret" \
	"192.0.2.1:3260 $target me secret - - ;192.0.2.2:3260 $target own its - - ;"
logs_in "a secret in netroot= is never interpreted as hexadecimal" "netroot=iscsi:me:0x1z@192.0.2.1::::$target pathd.login=me:0x31@192.0.2.2,$target" \
	"192.0.2.2 $target me 0x31 - - ;192.0.2.1:3260 $target me 0x3078317a - - ;"
put sbin/iscsistart
logs_in "open-iscsi's parameters are ignored if iscsistart is present" "$compat_parameters" ""
mv "$work/root/sbin/iscsistart" "$work/root/sbin/iscsid"
logs_in "open-iscsi's parameters are ignored if iscsid is present" "$compat_parameters" ""
rm "$work/root/sbin/iscsid"
for wrong in pathd.login=me:hidden@192.0.2.1 pathd.timeout=3s pathd.logn=x netroot=iscsi:me:hidden@192.0.2.1::::; do
	put proc/cmdline "$wrong"
	refused "$wrong is rejected" "^pathd-boot: ${wrong%%=*}: must be" 1 "$boot" plan
done
equals "the error message contains no secret" "$("$boot" plan 2>&1 | grep hidden)" ""

block() { # DIRECTORY NAME=VALUE…
	for pair in "${@:2}"; do
		put "sys/firmware/ibft/$1/${pair%%=*}" "${pair#*=}"
	done
}
block initiator initiator-name=iqn.2026-01.org.example:firmware
block ethernet0 flags=3 mac=52:54:00:00:00:01 ip-addr=192.0.2.9 prefix-len=24 gateway=0.0.0.0 vlan=0
block ethernet1 flags=1 mac=52:54:00:00:00:02 ip-addr=0.0.0.0 gateway=192.0.2.254 vlan=100
block target0 flags=3 ip-addr=192.0.2.1 port=3260 target-name=$target nic-assoc=0 chap-type=1 chap-name=me chap-secret="a b" \
	rev-chap-name=left rev-chap-name-secret=over
block target1 flags=1 ip-addr=198.51.100.1 port=860 target-name=$target nic-assoc=1 chap-type=0 chap-name=me
block target2 flags=0 ip-addr=192.0.2.3 port=3260 target-name=$target nic-assoc=0
logs_in "the iBFT is ignored unless requested" "" ""
logs_in "pathd.ibft uses the valid iBFT targets" pathd.ibft "192.0.2.1:3260 $target me a b - - ;198.51.100.1:860 $target - - - - ;"
equals "iscsi_auto uses the iBFT interfaces" "$(plan card iscsi_auto)" \
	"52:54:00:00:00:01 192.0.2.9/24 - - 192.0.2.1 ;52:54:00:00:00:02 dhcp 192.0.2.254 100 198.51.100.1 ;"
equals "ip=ibft uses only the iBFT interfaces" "$(plan login ip=ibft)$(plan initiator ip=ibft)$(plan card ip=ibft)" "- ;$(plan card iscsi_firmware)"

# A fake ip command with one directly connected subnet and a router for all other addresses.
put bin/ip '#!/bin/sh' 'case $* in' '*"match 192.0.2."*) echo 192.0.2.0/24 ;;' '*match*) echo default via 192.0.2.254 ;;' \
	'*) echo "$*" >>"$0.calls" ;;' 'esac'
chmod +x "$work/root/bin/ip"
card() { # NAME NUMBER
	put "sys/class/net/$1/address" "52:54:00:00:00:0$2"
	put "sys/class/net/$1/ifindex" "$2"
	put "sys/class/net/$1/device"
	put "run/udev/data/n$2"
}
card eno1 1
card enp129s0f1np1 2
for name in ipv4/conf/eno1.100 ipv6/conf/vlan100.2; do
	put "proc/sys/net/$name/ignore_routes_with_linkdown" 0
done
block ethernet0 vlan=100 gateway=192.0.2.254
block ethernet1 ip-addr=2001:db8::9 prefix-len=64 gateway=fe80::1
block target1 ip-addr=2001:db8:1::1
put proc/cmdline pathd.ibft
equals "the iBFT interfaces are configured without errors" "$(PATH=$work/root/bin:$PATH "$boot" network 2>&1)" "" # the pipe closes when the last background job exits
ip_calls() { grep -E "$1" "$work/root/bin/ip.calls" | tr '\n' ';'; } # PATTERN
equals "an iBFT interface gets its VLAN and a route to its portal" "$(ip_calls 'eno1\.')" \
	"link add link eno1 name eno1.100 type vlan id 100;link set eno1.100 up;address add 192.0.2.9/24 dev eno1.100;-4 route append 192.0.2.1 dev eno1.100;"
equals "a portal in another subnet is routed through the gateway" "$(ip_calls 'dev vlan100.2')" \
	"address add 2001:db8::9/64 dev vlan100.2;-6 route append 2001:db8:1::1 via fe80::1 dev vlan100.2;"
equals "routes are ignored while their link is down" "$(cat "$work"/root/proc/sys/net/*/conf/*/* | xargs)" "1 1"

rm "$work/root/bin/ip.calls"
install /bin/true "$work/root/bin/ipconfig"
block ethernet0 ip-addr=0.0.0.0
block target0 ip-addr=198.51.100.1
put run/net-eno1.100.conf "IPV4GATEWAY='192.0.2.253'"
PATH=$work/root/bin:$PATH "$boot" network 2>&1 | cat
equals "an iBFT interface that uses DHCP gets a route to its portal" "$(ip_calls 'route append.*eno1\.')" \
	"-4 route append 198.51.100.1 via 192.0.2.253 dev eno1.100;"

rm "$work/root/bin/ip.calls"
put proc/sys/net/ipv6/conf/eno1/ignore_routes_with_linkdown 0
ipv6() { # SPECIFICATION…
	put proc/cmdline "pathd.login=[2001:db8:1::1],$target ${*/#/ip=}"
	PATH=$work/root/bin:$PATH "$boot" network 2>&1
}
install /bin/false "$work/root/bin/ipconfig"
equals "ip= accepts IPv6 addresses" "$(ipv6 '[2001:db8::9]::[fe80::1]:56:host:eno1:none' '[2001:db8:2::9]:::::enp129s0f1np1:none')" ""
equals "ip= with an IPv6 gateway adds a default route" "$(ip_calls eno1)" \
	"link set eno1 up;address add 2001:db8::9/56 dev eno1;-6 route append ::/0 via fe80::1 dev eno1;"
equals "ip= without an IPv6 gateway adds no route" "$(ip_calls enp129)" "link set enp129s0f1np1 up;address add 2001:db8:2::9/64 dev enp129s0f1np1;"
equals "ip= with IPv6 requires an interface" "$(ipv6 '[2001:db8::9]:::64')" "pathd-boot: ip=[2001:db8::9]:::64: must specify an interface"
# Create the interface once it has been reported as missing, or after a minute.
{
	read -rt 60 reply
	card late0 3
	cat
} < <(ipv6 '[2001:db8:3::9]:::::late0:none')
equals "a missing interface is reported" "$reply" \
	"pathd-boot: ip=[2001:db8:3::9]:::::late0:none: interface late0 not found; still waiting"
equals "a missing interface is configured when it appears" "$(ip_calls late0)" "link set late0 up;address add 2001:db8:3::9/64 dev late0;"

put etc/iscsi/initiatorname.iscsi "# its own" InitiatorName=iqn.2026-01.org.example:host
put etc/pathd/known-maps "35000c50000000001 near" "20010a5b6c7d8e9f0 far protected" "3600-1a2b3c4d weak"
put etc/pathd/boot "# a comment" "  pathd.login=me:a b@192.0.2.1,$target"
put proc/cmdline "netroot=iscsi:me:seventeen-letters@192.0.2.1::::$target"
refused "prepare rejects a secret that is too short" allow-short-secret 1 "$boot" prepare "$work/image"
put etc/pathd/pathd.conf "[chap]" "allow-short-secret = yes"
put proc/cmdline "pathd.login=me:0x000102030405060708090a0b0c0d0e0g@192.0.2.1,$target"
refused "prepare rejects an invalid hexadecimal secret" "$target at 192.0.2.1: the secret has non-hexadecimal" 1 "$boot" prepare "$work/image"
put proc/cmdline "pathd.login=me:secretsecret:it:secretsecret@192.0.2.1,$target"
refused "prepare rejects the same secret for both directions" "different from the initiator's" 1 "$boot" prepare "$work/image"
put proc/cmdline "pathd.login=me:0x000102030405060708090a0b0c0d0e0f@192.0.2.1,$target"
chmod 644 "$work/root/etc/pathd/boot"
refused "prepare succeeds with valid parameters, and reports a secret that all users could read" "no longer open to all users" 0 \
	"$boot" prepare "$work/image"
equals "other users can read neither that file nor its copy" "$(find "$work"/{root,image}/etc/pathd/boot -perm /o=rw)" ""
equals "the image's udev rules list the known LUNs" "$(grep -oE '(naa|eui)\.[^"]*' "$work/image/etc/udev/rules.d/58-pathd-known.rules" | xargs)" \
	"naa.5000c50000000001 eui.0010a5b6c7d8e9f0"
mv "$work/root/etc/iscsi" "$work"
refused "prepare rejects logins if the initiator name is unknown" "start pathd" 1 "$boot" prepare "$work/nameless"
put proc/cmdline pathd.initiator=iqn.2026-01.org.example:given
check "prepare accepts a name from the boot parameters" "$boot" prepare "$work/nameless"
mv "$work/iscsi" "$work/root/etc"
cp "$work/image/etc/pathd/boot-initiator" "$work/root/etc/pathd/"
logs_in "a secret in /etc/pathd/boot may contain spaces" "" "192.0.2.1 $target me a b - - ;"
equals "initiator name precedence: pathd.initiator=, iBFT, host" "$(plan initiator "")$(plan initiator pathd.ibft)$(plan initiator "pathd.ibft pathd.initiator=x")" \
	"iqn.2026-01.org.example:host ;iqn.2026-01.org.example:firmware ;x ;"
put etc/pathd/boot "pathd.login=me:secret#secret@192.0.2.1,$target"
chmod 644 "$work/root/etc/pathd/boot"
refused "a secret that contains # is protected too" "no longer open to all users" 0 "$boot" prepare "$work/image"
put etc/pathd/boot pathd.login=192.0.2.1
chmod 644 "$work/root/etc/pathd/boot"
refused "prepare rejects an invalid boot parameter" "pathd.login: must be" 1 "$boot" prepare "$work/image"
equals "a file without a secret keeps its mode" "$(stat -c %a "$work/root/etc/pathd/boot")" 644
rm "$work/root/etc/pathd/boot" "$work/image/etc/pathd/boot"
put etc/pathd/conf.d/wrong.conf "[chap]" "required = true"
refused "prepare rejects a configuration with which pathd would not start" "wrong.conf:2" 1 "$boot" prepare "$work/image"
