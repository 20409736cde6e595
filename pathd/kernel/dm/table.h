/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Build, format and parse dm-multipath tables. The desired table and the kernel's table use the
 * same structure, so that they can be compared. These functions do no I/O.
 * Source: Linux drivers/md/dm-mpath.c (multipath_ctr, multipath_status, multipath_message).
 */
#pragma once

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "base/fault.h"
#include "pathd/policy.h"

struct dm_maps_config;

#define DM_SELECTOR_MAX 48
#define DM_PATH_ARGS_MAX 16
#define DM_TABLE_TEXT_MAX 5120 /* fits POLICY_PATHS_MAX paths, each in its own group */
#define DM_LIST_TEXT_MAX 128
#define DM_MESSAGE_TEXT_MAX 48

struct dm_table_path {
	dev_t device;
	uint64_t sequence;   /* desired: diskseq of the intended disk; 0 if unknown */
	uint32_t group;      /* 0 .. group_count - 1; paths are sorted by group */
	uint32_t fail_count; /* read: times the kernel failed it since the table was loaded */
	bool idle;           /* read: the selector's count shows that it has no request */
	bool active;         /* desired: may handle I/O; read: not failed */
	bool in_use;         /* read: the kernel has selected its group for I/O */
	bool unverified;     /* desired: unverified, so it must be omitted from any load */
	bool removable;      /* desired: see struct dm_maps_path */
};

struct dm_table {
	uint64_t size_sectors; /* 512-byte sectors */
	bool queue;            /* queue_if_no_path */
	bool bio_mode;         /* queue_mode bio; fixed by the map's first table */
	bool read_only;        /* the mode of the load; read: the table may be read-only */
	bool needs_flushes;    /* desired: the map can write to a LUN that has a write cache */
	bool discards_flushes; /* read: no disk accepted flushes when the table was loaded */
	bool partitions;       /* desired: udev may run kpartx when the device is created */
	bool plain; /* read: pathd could have written it; desired: it may be loaded already */
	uint32_t group_count; /* 0 for an empty table, which keeps the map in existence */
	uint32_t current;     /* current or initial group; 0 if there are no groups */
	size_t path_count;    /* 0 .. POLICY_PATHS_MAX */
	char selector[DM_SELECTOR_MAX];
	char path_args[DM_PATH_ARGS_MAX]; /* selector arguments that follow each path */
	char custom[DM_SELECTOR_MAX];     /* desired: "NAME COUNT ARGUMENT…" replaces those two */
	struct dm_table_path paths[];     /* sorted by group, in order of priority */
};

/**
 * dm_table_build - build the canonical table for a published map.
 * @queue: set queue_if_no_path
 *
 * Groups are sorted by their number. Paths keep their published order, and unusable paths are
 * included. The current group is the first one with a usable path.
 * Returns a table that the caller frees.
 */
struct dm_table *dm_table_build(const struct dm_maps_config *config, bool queue);

/**
 * Return the group that I/O should use: the first one with an active path, or 0 if there is none.
 */
uint32_t dm_table_best_group(const struct dm_table *table);

/** Return true if the status of @table has an exact count of each path's requests. */
bool dm_table_counts_requests(const struct dm_table *table);

/** Return true if @table has an active path. @table may be NULL. */
bool dm_table_has_active(const struct dm_table *table);

/** Return the path with this device number, or NULL if the table has none. */
struct dm_table_path *dm_table_find(const struct dm_table *table, dev_t device);

/**
 * dm_table_format - format the parameters of the multipath target, as the kernel reports them.
 * @text: DM_TABLE_TEXT_MAX bytes, which is enough for any table that this module builds
 */
void dm_table_format(const struct dm_table *table, char *text);

/**
 * dm_table_parse - parse the parameters of a multipath target from the kernel (or multipathd).
 *
 * The parser accepts everything that dm-multipath allows. It clears ->plain if the table has
 * settings that pathd would not write. All paths are marked active until dm_status_apply().
 * Returns 0 and a table in *out that the caller frees, or without side effects:
 *   -EINVAL  not a multipath table
 *   -E2BIG   more than POLICY_PATHS_MAX paths or groups
 *   -ENOMEM  out of memory
 */
int dm_table_parse(uint64_t size_sectors, const char *text, struct dm_table **out,
		   struct fault *fault);

/** The lists at the start of a table, as text that begins with the number of words. */
struct dm_table_lists {
	char features[DM_LIST_TEXT_MAX]; /* "1 queue_if_no_path" */
	char handler[DM_LIST_TEXT_MAX];  /* the hardware handler: "1 alua" */
};

/**
 * dm_table_parse_any - parse the parameters of a multipath target, for tools that only display it.
 * @lists: receives the features and the hardware handler
 *
 * The table may have more than POLICY_PATHS_MAX paths, so pass it only to dm_status_apply().
 * Returns 0 and a table in *out that the caller frees, or in @fault -EINVAL (not a multipath table)
 * or -ENOMEM.
 */
int dm_table_parse_any(const char *text, struct dm_table **out, struct dm_table_lists *lists,
		       struct fault *fault);

/**
 * dm_status_apply - update the state of the paths and groups of @table from the kernel's status.
 * @text: a status line (STATUSTYPE_INFO)
 *
 * Returns 0, or -EINVAL if @text is not a status of this table. On failure @table is unchanged.
 */
int dm_status_apply(struct dm_table *table, const char *text, struct fault *fault);
