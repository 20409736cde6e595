/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* How each condition is reported. event-table.c has the name and the explanation of each event. */
#include "conditions.h"

/* Arguments: the event, its level, and at least one more member of the row. */
#define ROW(name, severity, ...)                                                      \
	{                                                                             \
		.event = EVENT_##name, .level = MANAGER_EVENT_##severity, __VA_ARGS__ \
	}

static const char duplicate_wwid_hint[] =
	"if these are different LUNs, change the serial number of one on the array; if they "
	"are the same LUN, list both targets in same-array in [claim] of pathd.conf, then "
	"log out of one and log in again";

/* clang-format off */
const struct condition_row condition_rows[CONDITION_COUNT] = {
	[CONDITION_OUT_OF_SPACE] = ROW(LUN_OUT_OF_SPACE, ERROR, .noted = true, .fails_io = true,
		.hint = "add or free space on the array"),
	[CONDITION_RESERVATION_CONFLICT] = ROW(LUN_RESERVATION_CONFLICT, ERROR, .noted = true,
		.fails_io = true,
		.hint = "`pathctl pr keys MAP` lists the keys; if this host belongs to their cluster, "
			"join it (see pathd-cluster(7)), otherwise ask their owner to release the LUN"),
	[CONDITION_SPACE_LOW] = ROW(LUN_SPACE_LOW, WARNING, .noted = true,
		.hint = "add space on the array, or run `fstrim` to release unused blocks"),
	[CONDITION_FAILURE_PREDICTED] = ROW(LUN_FAILURE_PREDICTED, WARNING, .noted = true,
		.hint = "make sure that you have a backup, and check the disks of the array"),
	[CONDITION_MEDIUM_ERROR] = ROW(LUN_MEDIUM_ERROR, ERROR, .noted = true,
		.hint = "check the disks of the array and the data on the map"),
	[CONDITION_DUPLICATE_WWID] = ROW(LUN_DUPLICATE_WWID, WARNING, .hint = duplicate_wwid_hint),
	[CONDITION_USED_OUTSIDE_MAP] = ROW(LUN_USED_OUTSIDE_MAP, ERROR,
		.emit = CONDITION_EMIT_ALWAYS,
		.hint = "use the map instead of its SCSI disk; allow-second-user = yes in [map] "
			"of pathd.conf accepts the risk, but a disk in use is not added as a path"),
	/* CONDITION_LOAD_FAILED emits the event. */
	[CONDITION_DISK_IN_USE] = ROW(MAP_LOAD_FAILED, ERROR, .emit = CONDITION_EMIT_NEVER,
		.variant_of = CONDITION_USED_OUTSIDE_MAP,
		.hint = "pathd adds the path when its disk is no longer in use"),
	/* If the map has no device, the status shows this reason as the state of the map. */
	[CONDITION_LOAD_FAILED] = ROW(MAP_LOAD_FAILED, ERROR, .emit = CONDITION_EMIT_ON_CHANGE,
		.unlisted = true),
	[CONDITION_LOAD_HUNG] = ROW(MAP_LOAD_FAILED, ERROR, .variant_of = CONDITION_LOAD_FAILED,
		.hint = "one of the map's disks may hang; see `dmesg`; pathd cannot add or remove "
			"paths until the call returns"),
	[CONDITION_TAKEN_OVER] = ROW(MAP_CHANGED_EXTERNALLY, ERROR, .emit = CONDITION_EMIT_ON_CHANGE,
		.hint = "pathd does not update the map's device-mapper table while this problem "
			"lasts; see pathd(8)"),
	[CONDITION_REPAIR_FAILED] = ROW(MAP_LOAD_FAILED, WARNING, .emit = CONDITION_EMIT_ON_CHANGE,
		.variant_of = CONDITION_TAKEN_OVER,
		.hint = "see `dmesg`, and stop any program or udev rule that changes the map; pathd "
			"retries about every 10 s, and immediately when a path changes"),
	/* Our limit: clients that keep retrying cause one event per minute. */
	[CONDITION_CLIENT_LIMIT] = ROW(MAP_CLIENT_LIMIT, WARNING, .emit = CONDITION_EMIT_ALWAYS,
		.interval_ms = 60000, .prefix = "rejecting new clients: ", .brief = true,
		.hint = "disconnect unused NBD clients; if memory in [nbd] is the limit, raise it "
			"and restart pathd"),
	[CONDITION_FOREIGN_KEY] = ROW(FOREIGN_KEY, WARNING, .emit = CONDITION_EMIT_ON_CHANGE,
		.hint = "present the LUN only to this cluster, then remove the other host's key "
			"with `pathctl pr preempt --force`"),
	[CONDITION_NOT_RESERVED] = ROW(NOT_RESERVED, WARNING,
		.hint = "run `pathctl pr join MAP` on each listed node; if one does not use the LUN, run "
			"`pathctl pr unfence` here, which reserves it"),
	[CONDITION_PREEMPT_REMOVES_ALL] = ROW(PREEMPT_REMOVES_ALL_KEYS, WARNING,
		.hint = "for a cluster with more than two nodes, use different target software"),
	[CONDITION_FENCE_UNRELIABLE] = ROW(FENCE_UNRELIABLE, WARNING,
		.hint = "use power fencing or different target software; to accept the risk, set "
			"`quirks = isolates-keys` in a device module"),
	[CONDITION_ALUA_REQUIRED] = ROW(ALUA_REQUIRED, WARNING,
		.hint = "switch this host's type or failover mode on the array to ALUA; if the "
			"array moves LUNs automatically, set alua-switch = no in pathd.conf"),
	[CONDITION_SELECTOR_REFUSED] = ROW(SELECTOR_REFUSED, WARNING,
		.hint = "correct path-selector in the configuration and run `pathctl reload`, or "
			"install the selector's kernel module and restart pathd"),
	/* port-switch-report.c emits the event, because a failed failback has the same one. */
	[CONDITION_FAILOVER_FAILED] = ROW(PORT_GROUP_SWITCH_FAILED, WARNING,
		.emit = CONDITION_EMIT_NEVER,
		.hint = "pathd will retry; restore a path to the active port group, or move the "
			"LUN with the array's own tools"),
	[CONDITION_PORT_GROUP_CONTENDED] = ROW(PORT_GROUP_CONTENDED, ERROR, .brief = true,
		.hint = "give all hosts paths to the same target port groups; `pathctl map switch` "
			"moves the LUN anyway"),
	/* stall.c emits the event when the stall has ended. */
	[CONDITION_IO_STALLED] = ROW(IO_STALLED, WARNING, .emit = CONDITION_EMIT_NEVER),
	[CONDITION_IO_FAILED] = ROW(IO_FAILED, ERROR, .interval_ms = 60000, .fails_io = true,
		.hint = "check the state of the LUN on the array, and its free space and write protection if writes fail"),
	/* map-attributes.c emits these two events, also if the volume has no user. */
	[CONDITION_WRITE_PROTECTED] = ROW(LUN_WRITE_PROTECTED, WARNING, .emit = CONDITION_EMIT_NEVER,
		.fails_io = true,
		.hint = "remove the write protection on the array; if it is intended, stop the "
			"users of the volume, and let them open it again for reading"),
	[CONDITION_SHRUNK] = ROW(LUN_SHRUNK, WARNING, .emit = CONDITION_EMIT_NEVER,
		.hint = "restore the size on the array, and check the data; if the new size is "
			"intended, run `pathctl acknowledge VOLUME`"),
	[CONDITION_FILE_SYSTEM_STOPPED] = ROW(FILE_SYSTEM_STOPPED, ERROR, .fails_io = true,
		.hint = "when the storage works again, unmount the file system, check it, and "
			"mount it again"),

	[CONDITION_PATH_SKIPPED] = ROW(LUN_SKIPPED, WARNING, .emit = CONDITION_EMIT_UNLESS_LAST,
		.prefix = "not added to a map: ", .noted = true),
	/* The configuration excludes the LUN, so there is nothing to fix. */
	[CONDITION_PATH_RELEASED] = ROW(LUN_SKIPPED, WARNING, .emit = CONDITION_EMIT_UNLESS_LAST,
		.prefix = "not added to a map: ", .noted = true, .unlisted = true,
		.variant_of = CONDITION_PATH_SKIPPED),
	[CONDITION_PATH_DUPLICATE_WWID] = ROW(LUN_DUPLICATE_WWID, WARNING,
		.emit = CONDITION_EMIT_NEVER, .variant_of = CONDITION_PATH_SKIPPED,
		.hint = duplicate_wwid_hint),
	[CONDITION_PATH_MISMATCH] = ROW(PATH_MISMATCH, WARNING, .noted = true,
		.hint = "correct the LUN's settings on this path's portal; if the LUN itself has "
			"changed and its other portals are down, log out of those portals"),
	/* The status reports this and CONDITION_TRANSFER_BLOCKED as symptoms of sessions. */
	[CONDITION_PATH_SLOW] = ROW(PATH_SLOW, WARNING, .unlisted = true, .merged = true,
		.hint = "check the network of this path for packet loss and congestion, and the "
			"load on its controller; pathd uses the path again when it recovers; "
"if the difference is intended, run `pathctl acknowledge MAP`"),
	[CONDITION_WWID_MISMATCH] = ROW(WWID_MISMATCH, WARNING, .unlisted = true),

	[CONDITION_PREVIOUS_SETTINGS] = ROW(PREVIOUS_LOGIN_SETTINGS_USED, WARNING,
		.unlisted = true),
	/* The state change of the session reports it. */
	[CONDITION_PREVIOUS_NAME] = ROW(PREVIOUS_LOGIN_SETTINGS_USED, WARNING,
		.emit = CONDITION_EMIT_NEVER, .unlisted = true,
		.variant_of = CONDITION_PREVIOUS_SETTINGS),
	[CONDITION_TRANSFER_BLOCKED] = ROW(LARGE_TRANSFERS_FAIL, WARNING, .unlisted = true,
		.merged = true,
		.hint = "check that the MTU is the same on this host, the target and every switch "
			"port between them; `pathctl ping` tests this"),
	/* path-scan.c emits the event at the first failure. */
	[CONDITION_SCAN_FAILED] = ROW(LUN_SCAN_FAILED, WARNING, .emit = CONDITION_EMIT_NEVER,
		.hint = "check the log of the target; pathd keeps retrying, and detects no new or "
			"removed LUNs on this session until then"),

	[CONDITION_STATE_NOT_STORED] = ROW(STATE_NOT_STORED, ERROR,
		.hint = "free space in the file system of the state directory (/var/lib/pathd), or "
			"repair it; pathd keeps retrying"),
	/* The status merges this with the problems that it causes; see problem_add_shortage(). */
	[CONDITION_LOCAL_SHORTAGE] = ROW(LOCAL_SHORTAGE, WARNING, .emit = CONDITION_EMIT_ON_CHANGE,
		.interval_ms = 60000, .unlisted = true, .merged = true,
		.hint = "check this host's free memory, and LimitNOFILE and TasksMax of "
			"pathd.service; pathd retries automatically"),
};
/* clang-format on */
