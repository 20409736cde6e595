/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The state of plain disks, the volumes that have no map. It is computed for each query. */
#pragma once

#include "maps/maps.h"

struct disk_uses;

/**
 * plain_disks_visit - call @visit for the path of each plain disk.
 *
 * A session that has been down since pathd started has no paths. For each of its disks that is in use
 * without a map, @visit gets a temporary path that has only ->nexus and ->lun. On a session of
 * iscsid, a disk that does not work is omitted unless it is in use.
 */
void plain_disks_visit(const struct manager *manager,
		       void (*visit)(void *owner, const struct path *path), void *owner);

/** Calls @visit with such a temporary path for each disk of @nexus that is in use without a map. */
void plain_disks_visit_unprobed(struct nexus *nexus, struct disk_uses *uses,
				void (*visit)(void *owner, const struct path *path), void *owner);

/** Returns whether a plain disk of @nexus has a visible user. Reads sysfs and the mount table. */
bool nexus_has_plain_disk_in_use(const struct nexus *nexus);

/**
 * plain_disk_state - return the state that follows from the path; see also volume_shown_state().
 * @path: see path_is_plain_disk()
 *
 * Reads sysfs only if the path does not work. The result is never MANAGER_MAP_NEW.
 */
enum manager_map_state plain_disk_state(const struct path *path);

/** Returns whether the SCSI disk of @path, which may be in a map, is offline. Reads sysfs. */
bool path_disk_is_offline(const struct path *path);

/** How long I/O to a plain disk waits for its session. */
struct plain_disk_wait {
	uint32_t timeout_s; /* 0: unknown */
	uint64_t until_us;  /* CLOCK_REALTIME; 0: the session is up, or this time is unknown */
};

struct plain_disk_wait plain_disk_wait(const struct path *path);
