/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * dm-multipath maps: a reconciler that brings the kernel's tables to what was published, with
 * messages where they do and a load where not. Beside the loop there are the threads of the
 * executor (create, load, resume, remove, rename: a disk that keeps one map waiting does not keep
 * the others), the message lane (fail_path, reinstate_path, switch_group: never behind a load) and
 * the no-path timer (fail_if_no_path, depends on nothing else).
 * Source: Linux drivers/md/dm-mpath.c (tables, messages, status), dm-ioctl.h.
 *
 * Threads: called from the loop, never blocks; callbacks come in the loop, never from inside a call.
 */
#pragma once

#include <sys/types.h>

#include "pathd/plane.h"

struct dm_maps;

/** A path as dm knows it. */
struct dm_maps_path {
	uint32_t path_id;
	dev_t device;  /* never 0 */
	uint64_t sequence; /* of the disk: the device may be another one now; 0: unknown */
	bool usable;   /* else it is in the table, failed, */
	/*
	 * if it is there already. Of those a new table names only the ones whose session is away,
	 * so that I/O on them can only fail: the others would begin as active, and another unit
	 * may answer there.
	 */
	bool away;
	uint32_t admission; /* grows when the path was found good again: reinstate it */
	uint32_t group; /* of the policy's plan; lower first */
	uint32_t weight;
};

struct dm_maps_config {
	uint32_t map_id;
	const char *name;
	const char *identity; /* WWID; the dm UUID is "mpath-" and this */
	uint64_t size_sectors; /* of 512 bytes */
	bool read_only;
	const struct policy_ops *policy;
	enum plane_no_path no_path;
	uint32_t no_path_timeout_ms;
	const struct dm_maps_path *paths;
	size_t path_count; /* 0: an empty table, which keeps the map and queues */
	/* Disks that show the unit, too, and are no paths: no map is made while somebody uses one. */
	const dev_t *others;
	size_t other_count;
	bool shared; /* it is made all the same, of the disks that nobody uses */
	/*
	 * The kernel holds I/O of a lost session that has paths of the map. A load would wait for it, and
	 * all I/O with the load: while another path is active there is none.
	 */
	bool holds_io;
};

struct dm_maps_events {
	/** The kernel failed the path: an I/O on it ended in a path error. */
	void (*path_failed)(void *owner, uint32_t map_id, uint32_t path_id);
	void (*starved)(void *owner, uint32_t map_id, bool starved);
	void (*expired)(void *owner, uint32_t map_id);
	void (*users)(void *owner, uint32_t map_id, uint32_t open_count);
	void (*trouble)(void *owner, uint32_t map_id, const struct fault *fault);
	/** Who uses the unit of the map that is there by another disk; ->code 0: nobody any more. */
	void (*shared)(void *owner, uint32_t map_id, const struct fault *fault);
	void (*kept)(void *owner, uint32_t map_id, const struct fault *fault);
	/** The kernel has another table: see dm_maps_have(). */
	void (*loaded)(void *owner, uint32_t map_id);
	/** dm_maps_remove() is done: the kernel has the map no more. */
	void (*removed)(void *owner, uint32_t map_id);
	/** Somebody else has removed it; it is made anew, or was already. */
	void (*vanished)(void *owner, uint32_t map_id);
};

/**
 * dm_maps_open - may block; reads which multipath maps there are.
 * @prefix: of the dm UUID, before the WWID: "mpath-" or "pathd-"; maps of both are taken over
 */
int dm_maps_open(struct sd_event *event, const char *prefix, const struct dm_maps_events *events,
		 void *owner, struct dm_maps **out, struct fault *fault);
/** Leaves all maps as they are. */
void dm_maps_close(struct dm_maps *maps);

/** As plane_ops.map_publish. A map with this UUID in the kernel is taken over, not made anew. */
int dm_maps_publish(struct dm_maps *maps, const struct dm_maps_config *config, struct fault *fault);
void dm_maps_remove(struct dm_maps *maps, uint32_t map_id, bool force);

/**
 * Fail these devices in every map that has them, at once, by the message lane. They come back by
 * a dm_maps_publish() that has them usable.
 */
void dm_maps_fail_devices(struct dm_maps *maps, const dev_t *devices, size_t count);
/** The same for a device of this map. */
void dm_maps_fail_path(struct dm_maps *maps, uint32_t map_id, dev_t device);

/** A map of this WWID that was only found ends by force, when none of its devices is left. */
void dm_maps_give_up(struct dm_maps *maps, const char *identity);

/** The device left the kernel: nothing may name it any more. */
void dm_maps_forget_device(struct dm_maps *maps, dev_t device);

/** Does a table of the kernel, or one on its way there, name the device? */
bool dm_maps_use_device(const struct dm_maps *maps, dev_t device);

/** Does a table that the kernel has name a device that fits? Also one that was only found. */
bool dm_maps_have(const struct dm_maps *maps, bool (*fits)(void *owner, dev_t device), void *owner);

/** Does the map's table in the kernel name the device? */
bool dm_maps_has_device(const struct dm_maps *maps, uint32_t map_id, dev_t device);

/**
 * dm_maps_stalled - is @device in a loaded table without an active path?
 * @is_down: optional; returns true for a device that cannot take I/O even if its path is active
 */
bool dm_maps_stalled(const struct dm_maps *maps, dev_t device,
		     bool (*is_down)(void *owner, dev_t device), void *owner);

/** Is it in use by itself: mounted, swap space, below LVM? Reads /proc. */
bool dm_maps_device_held(const struct dm_maps *maps, dev_t device);

/**
 * dm_maps_check_device - who uses it otherwise than through a map that is published? Reads /sys and /proc.
 * @since_ms: of the loop's clock, not 0; users that were counted before do not count
 *
 * Returns 0: nobody; -ENOENT: nobody who can be seen, and no map has it; or in @fault -EBUSY, which names
 * him, or -EAGAIN: a map of before has it, whose users are being counted.
 */
int dm_maps_check_device(struct dm_maps *maps, dev_t device, uint64_t since_ms, struct fault *fault);

/**
 * Has what is above the device writes out that may have gone to it? Also when nobody can tell.
 * @root: "", or a folder with files of /sys for tests
 */
bool dm_maps_may_write(const char *root, dev_t device);

/** While held, maps that were there before dm_maps_open() keep their tables. Held after open. */
void dm_maps_hold(struct dm_maps *maps, bool held);

bool dm_maps_stats(const struct dm_maps *maps, uint32_t map_id, struct plane_map_stats *out);
bool dm_maps_path_stats(const struct dm_maps *maps, uint32_t map_id, uint32_t path_id,
			struct plane_path_stats *out);
/** "dm-3"; "" while there is none. */
void dm_maps_device(const struct dm_maps *maps, uint32_t map_id, char name[32]);
/** Is its node there, under the name that it shall have, and its table with all usable paths? */
bool dm_maps_ready(const struct dm_maps *maps, uint32_t map_id);

/**
 * dm_maps_expect - a map that was there before dm_maps_open() and was not published yet: while the
 * kernel has no path of it, this is what happens to its I/O. Its time starts when that is seen.
 */
void dm_maps_expect(struct dm_maps *maps, const char *identity, enum plane_no_path no_path,
		    uint32_t timeout_ms);

/** Read the open count now, and who uses @others: users() follows in any case, shared() if it is new. */
void dm_maps_look(struct dm_maps *maps, uint32_t map_id, const dev_t *others, size_t other_count);

/** Which WWIDs had a map before this daemon started; NULL-terminated names by @visit. */
void dm_maps_visit_found(const struct dm_maps *maps,
			 void (*visit)(void *owner, const char *name, const char *identity),
			 void *owner);
/** The WWID of the one whose table names the device; NULL: none does. Valid until the next call. */
const char *dm_maps_found_with(const struct dm_maps *maps, dev_t device);
/** Reads the size and mode of a map that existed at open. Returns false if it has no table. */
bool dm_maps_found_table(const struct dm_maps *maps, const char *identity, uint64_t *size_sectors,
			 bool *read_only);
