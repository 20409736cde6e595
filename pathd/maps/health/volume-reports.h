/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Reports of harm to the users of a block device in the kernel data plane. The device and its users
 * can outlive the daemon and the device's map or path object. So a report belongs to the device, and
 * is a note in the run state. While the object exists, the report is also one of its conditions.
 *
 * Main loop only. These functions read sysfs and /proc, and never access a device.
 */
#pragma once

#include "maps/maps.h"

#define WRITE_PROTECTED_REASON "writes fail because the LUN has become write-protected"

/** The owner of a block device. The pointers are valid in this event loop iteration. */
struct volume {
	const struct map_record *record; /* of a map; NULL for a plain disk */
	struct map *map;                 /* NULL if the map awaits its adoption */
	struct nexus *nexus;             /* of a plain disk; NULL for a map */
	uint64_t lun;
	struct path *path; /* NULL if this daemon has not identified the LUN of the plain disk */
};

/** Finds the map or plain disk with the name @device, such as "dm-3". Returns false if there is none. */
bool volume_find(struct manager *manager, const char *device, struct volume *out);

/** The comments state when a report ends. */
enum report_kind {
	/* at ->limit, an event loop time */
	REPORT_IO_FAILED,
	REPORT_OUT_OF_SPACE,
	REPORT_CONFLICT,
	REPORT_MEDIUM_ERROR,
	REPORT_OUTAGE, /* or when the session of the plain disk is up */
	/* when ->limit is no longer the block_file_system_id() of ->upper */
	REPORT_FILE_SYSTEM,
	/* when the device has no user, or at an acknowledgement */
	REPORT_WRITE_PROTECTED, /* or when the LUN is writable */
	REPORT_SHRUNK,          /* or when the LUN has ->limit blocks */
	REPORT_UNMAPPED,        /* or when the plain disk has a path */
	REPORT_REPLACED,        /* pathd deletes the plain disk before ->limit */
	REPORT_KINDS,
};

struct volume_report {
	enum report_kind kind;
	char device[32];
	char upper[32]; /* the device of the file system; "" for other kinds */
	uint64_t limit;
	char reason[200]; /* "": the usual one for the kind */
};

/** Restores the reports of the previous daemon. */
void volume_reports_open(struct manager *manager);
void volume_reports_close(struct manager *manager);

/** Adds or renews a report. Does nothing in the engine data plane. */
void volume_reports_add(struct manager *manager, const struct volume_report *report);
/** Adds a report about the disk at @lun, unless that is a path of a map or does not exist. */
void volume_reports_add_disk(struct nexus *nexus, uint64_t lun, enum report_kind kind,
			     uint64_t limit);
/** Ends the report of this kind about @map before its limit. */
void volume_reports_end(struct map *map, enum report_kind kind);
/** Returns whether @device has a report of any kind. */
bool volume_reports_exist(const struct manager *manager, const char *device);
/** Ends the reports that depend on users. @name: a map or disk; NULL: all. Returns their number. */
size_t volume_reports_acknowledge(struct manager *manager, const char *name);

/** A report whose device has no map or path object. */
struct ownerless_report {
	const char *map; /* NULL: the device is a plain disk */
	const char *device;
	enum condition_kind condition; /* CONDITION_NONE: see ->cause */
	enum cause cause;
	const char *reason;
	uint64_t since_us; /* CLOCK_REALTIME */
};

void volume_reports_visit_ownerless(struct manager *manager,
				    void (*visit)(void *owner,
						  const struct ownerless_report *report),
				    void *owner);
