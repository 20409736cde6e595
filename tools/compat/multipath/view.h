/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * A snapshot of pathd's maps and paths, for the multipathd output formats. It holds the
 * daemon's replies, and gives access to the disk attributes that are available only in sysfs.
 * Source: org.pathd.varlink, ListMaps, ListPaths and ListSessions.
 */
#pragma once

#include <stddef.h>

#include "base/fault.h"

/* Our own limit. The daemon replies immediately, even if storage hangs. */
constexpr int MULTIPATH_TIMEOUT_MS = 10000;

struct json_object;
struct multipath_view;

struct multipath_map {
	const struct multipath_view *view;
	struct json_object *map;            /* entry of ListMaps */
	const struct multipath_path *paths; /* ordered by path group */
	size_t path_count;
};

struct multipath_path {
	const struct multipath_view *view;
	struct json_object *path;        /* entry of ListPaths */
	struct json_object *session;     /* entry of ListSessions; NULL if it was just removed */
	const struct multipath_map *map; /* NULL if the path is in no map */
};

enum { MULTIPATH_MAPS, MULTIPATH_PATHS, MULTIPATH_SESSIONS, MULTIPATH_REPLY_COUNT };

struct multipath_view {
	const char *sys;             /* "/sys", or another directory in tests */
	struct open_disk *last_disk; /* private; may be NULL */
	struct json_object *replies[MULTIPATH_REPLY_COUNT];
	struct multipath_map *maps;
	size_t map_count;
	struct multipath_path *paths; /* the paths of one map are adjacent */
	size_t path_count;
	bool ignores_links; /* names come from an unprivileged client, so lookups only compare text */
};

/** The parts of a view. Each includes those before it. */
enum multipath_needs {
	NEEDS_DAEMON = -5, /* only that pathd responds */
	NEEDS_MAP_NAMES,   /* the names, WWIDs and devices of the maps */
	NEEDS_PATH_STATES, /* the disks, states and priorities of the paths */
	NEEDS_TOPOLOGY,    /* the properties of the maps, and the groups of the paths */
	NEEDS_ADDRESSES,   /* the targets, LUNs and adapters of the paths */
	NEEDS_ALL,         /* is 0, so that a table's row gets it by default */
};

/** What a command reads from a view. A smaller view is faster on a host with many paths. */
struct multipath_query {
	const char *name; /* if this names a map or one of its paths, no other map is needed */
	enum multipath_needs needs;
	bool ignores_links; /* see struct multipath_view */
	/* Also the kernel's maps that the daemon does not list. Then the daemon need not respond. */
	int (*add_kernel_maps)(struct multipath_view *view, struct fault *fault);
};

/**
 * multipath_view_read - query the daemon. Blocks.
 *
 * Returns 0, or a negative errno in @fault. Call multipath_view_free() in both cases.
 */
int multipath_view_read(const char *socket, const struct multipath_query *query,
			struct multipath_view *out, struct fault *fault);

/** The first and last step of reading: create empty replies, and fill ->maps and ->paths. */
void multipath_view_init(struct multipath_view *out);
int multipath_view_link(struct multipath_view *view, struct fault *fault);

/** multipath_view_free - free the contents of @view, which may be zero-initialized. */
void multipath_view_free(struct multipath_view *view);

/**
 * multipath_find_map - find a map by name, alias, WWID, kernel name or device node.
 *
 * Returns NULL if there is no such map.
 */
const struct multipath_map *multipath_find_map(const struct multipath_view *view, const char *name);

/** multipath_find_path - find a path by disk name ("sdb", "/dev/sdb") or device number ("8:16"). */
const struct multipath_path *multipath_find_path(const struct multipath_view *view,
						 const char *name);

/**
 * multipath_kernel_name - resolve symlinks in a path and return its last component in @out.
 *
 * For example, "/dev/mapper/data" yields "dm-3".
 */
void multipath_kernel_name(const char *name, char *out, size_t size);

/**
 * multipath_disk_text - read the first line of a sysfs attribute of a block device.
 * @disk: for example "sdb" or "dm-3"; may be ""
 * @file: for example "device/state"
 *
 * Returns @out, which is "" if the attribute cannot be read.
 */
const char *multipath_disk_text(const struct multipath_view *view, const char *disk,
				const char *file, char *out, size_t size);

/** multipath_disk_exists - return whether the kernel has this block device. */
bool multipath_disk_exists(const struct multipath_view *view, const char *disk);

/** multipath_disk_address - get a disk's HOST:CHANNEL:TARGET:LUN, or "". Returns @out. */
const char *multipath_disk_address(const struct multipath_view *view, const char *disk, char *out,
				   size_t size);
