#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Situation: `pathctl import` finds settings that change the behaviour of the host and that pathd does
# not implement.
# Right result: the report lists each setting as imported or as not imported, and none as unnecessary.
. "$(dirname "$0")/lib/host.sh"
fails_today {devnode,hardware_handler,path_grouping_policy}=not,needed

expect_imported_or_lost() { expect "$1" "$(import_verdict "$1")" 'imported|not imported'; } # SETTING

# Excludes all future SCSI disks from multipath. This is usual on Longhorn nodes.
expect_imported_or_lost devnode <<<$'blacklist {\ndevnode "^sd[a-z0-9]+"\n}'

# Only listed WWIDs get a map. Every other LUN is used as a plain disk.
expect_imported_or_lost find_multipaths <<<$'defaults {\nfind_multipaths strict\n}'

# This active/passive array moves a LUN only when the kernel's device handler requests it.
expect_imported_or_lost hardware_handler <<'CONF'
devices {
	device {
		vendor "DELL"
		product "MD32xxi"
		hardware_handler "1 rdac"
		prio rdac
		path_checker rdac
	}
}
CONF

# Without ALUA, I/O must stay on one controller.
expect_imported_or_lost path_grouping_policy <<'CONF'
devices {
	device {
		vendor "EXAMPLE"
		product "DUAL"
		path_grouping_policy group_by_serial
	}
}
CONF

# The only path of a disk may be unavailable for a day. After the import, I/O fails after 15 minutes.
record=$work/root/etc/iscsi/nodes/$iqn/192.0.2.10,3260,1
mkdir -p "$record"
cat >"$record/default" <<CONF
node.name = $iqn
node.tpgt = 1
node.startup = automatic
iface.iscsi_ifacename = default
iface.transport_name = tcp
node.session.timeo.replacement_timeout = 86400
node.conn[0].address = 192.0.2.10
node.conn[0].port = 3260
CONF
expect_imported_or_lost replacement_timeout </dev/null
finish
