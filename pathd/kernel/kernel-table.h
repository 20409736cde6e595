/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * From what the manager published to what device-mapper can have: paths without a device are left
 * out, paths whose nexus is not the present one carry nothing, and a size changes when all agree.
 * Pure.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "pathd/plane.h"

#include "kernel/disks.h"
#include "kernel/maps.h"
#include "state/hash.h"

struct kernel_map;

/** A path as published, what is known of its device now, and what the kernel was given. */
struct kernel_path {
	struct hash_node by_unit; /* in plane->paths_by_unit */
	struct kernel_map *map;
	struct plane_path path;
	/* known now */
	bool admitted;         /* ->path.nexus is the session's present one, which is up; not blocked */
	bool reachable;        /* the session is up */
	bool away;             /* it has no connection, and none is being made */
	bool guarded;          /* its map is protected by a reservation */
	dev_t device;          /* 0: none */
	uint64_t sequence;     /* of the device */
	uint64_t size_sectors; /* of the device */
	/* given */
	bool listed;
	bool usable;
	/* of a port whose other disks are not ours: the unit that was claimed for this path */
	dev_t claimed; /* 0: none */
	struct disk_port claimed_port;
	/* asked */
	uint64_t asked_sectors; /* the size was read again, hoping for this one; */
	uint32_t asked_nexus;   /* on that nexus; 0: not asked */
	uint32_t asked_admission;
	bool maybe_read_only;      /* the sd driver may have cached that it is write-protected */
	bool switching;            /* its port group was asked to become active, */
	uint32_t switch_admission; /* when it had this one */
};

struct kernel_table {
	uint64_t size_sectors; /* 0: nothing can be made yet */
	size_t path_count;
	struct dm_maps_path paths[POLICY_PATHS_MAX];
};

/**
 * kernel_table_make - the table for now; ->listed and ->usable of @paths are set to what it says.
 * @wanted_sectors: as published
 * @present_sectors: of the table before; 0: there is none
 *
 * A new size counts when all usable paths have it; until then the old one stays, and so do the
 * paths that had a place.
 */
void kernel_table_make(struct kernel_path *paths, size_t count, uint64_t wanted_sectors,
		       uint64_t present_sectors, struct kernel_table *out);

/** Must the kernel read the device's size again? Says so once for each size, nexus and admission. */
bool kernel_path_ask_size(struct kernel_path *path, uint64_t wanted_sectors, uint32_t nexus);

/**
 * Returns true once when a disk that may have been write-protected is needed for writing. The disk
 * must then be rescanned: until that, the sd driver refuses to open it for a writable table.
 */
bool kernel_path_became_writable(struct kernel_path *path, bool map_read_only);

/** Was its port group asked to become active, and has done so? Says so once. */
bool kernel_path_has_switched(struct kernel_path *path);
