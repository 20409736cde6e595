/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Reconciles the kernel's dm-multipath tables with the published maps. It uses target messages if
 * they are sufficient, and loads a new table otherwise.
 *
 * Source: Linux drivers/md/dm-mpath.c (tables, messages, status), dm-ioctl.h.
 *
 * Threads: called from the main event loop, and never blocks. Callbacks run in the event loop,
 * never from within a call. The ioctls run in:
 * - the executor threads (create, load, resume, remove, rename), so that a disk that blocks one map
 *   does not block the other maps;
 * - the reader thread (list, status);
 * - the message thread (target messages such as fail_path), which never waits behind a load;
 * - the no-path timer thread (fail_if_no_path), which depends on nothing else.
 */
#pragma once

#include <sys/types.h>

#include "pathd/plane.h"

struct dm_map;
struct dm_maps;
struct kernel_path;

/** A path in a dm-multipath table. */
struct dm_maps_path {
	dev_t device;      /* never 0 */
	uint64_t sequence; /* diskseq, to detect a reused device number; 0: unknown */
	bool usable;       /* false: it is failed, if it is in the table */
	/*
	 * The path's session has no connection, so I/O on it can only fail. A new table includes an
	 * unusable path only if it was in the previous table and has this flag. Paths start as
	 * active after a load, and on a connected session a different LUN might respond.
	 */
	bool disconnected;
	bool removable; /* remove the disk if another disk of the table prevents the map */
	uint32_t group; /* from the policy's plan; lower is preferred */
};

/** The input of dm_table_build(). */
struct dm_maps_config {
	uint64_t size_sectors; /* 512-byte sectors */
	struct plane_map_spec spec;
	const struct dm_maps_path *paths;
	size_t path_count; /* 0: an empty table, which keeps the map and queues I/O */
};

/*
 * Events that the owner must handle. These functions of struct plane_events are called directly:
 * map_no_path_changed(), map_expired(), map_io_report(), map_clients(), map_shared() and
 * map_changed_externally().
 */
struct dm_maps_events {
	/** The kernel has failed the path after a path error. */
	void (*path_failed)(void *owner, uint32_t map_id, uint32_t path_id);
	/** The result of dm_path_check_idle(), if the path has no request. */
	void (*path_idle)(void *owner, uint32_t session_id, uint32_t nexus, uint64_t lun);
	/**
	 * The map cannot be loaded as published, and the reconciler will retry. The code is -EBUSY
	 * if a disk is in use, -EINPROGRESS if another program has suspended the map, -ECANCELED if
	 * it has loaded another type of table, -ETIME if the load hangs, and -ELOOP if repeated
	 * attempts have had no lasting effect. Other codes come from the kernel.
	 */
	void (*load_failed)(void *owner, uint32_t map_id, const struct fault *fault);
	/** dm_map_remove() has failed (-EBUSY: the map is open), and the map remains. */
	void (*remove_failed)(void *owner, uint32_t map_id, const struct fault *fault);
	/** A new table has been loaded, or a job has cleared a lasting error of load_failed(). */
	void (*loaded)(void *owner, uint32_t map_id);
	/** Another program has created a map with this disk. Called for each disk of its table. */
	void (*disk_mapped)(void *owner, dev_t device);
	/** The map no longer exists in the kernel. @map is freed after the call. */
	void (*removed)(void *owner, struct dm_map *map);
	/** Optional. Returns true only if the session is known to have no I/O. Must be cheap. */
	bool (*session_is_idle)(void *owner, uint32_t session_id);
	/** Removes the disk of a ->removable path, unless it is in use. Runs in a worker thread. */
	void (*remove_disk)(dev_t device, uint64_t sequence);
};

/**
 * dm_maps_open - open device-mapper and list the existing multipath maps. May block.
 * @config: the event loop, and the manager's callbacks
 * @prefix: precedes the WWID in the dm UUID, "mpath-" or "pathd-"; maps with either are adopted
 */
int dm_maps_open(const struct plane_config *config, const char *prefix,
		 const struct dm_maps_events *events, void *owner, struct dm_maps **out,
		 struct fault *fault);
/** Leaves all maps in the kernel unchanged. */
void dm_maps_close(struct dm_maps *maps);

/**
 * dm_map_configure - store the name, settings and paths of a map, and allocate it if it is new.
 * @dropped: optional; called with the owner for each path that the map no longer has
 *
 * Paths that the map already had keep their state. Before returning to the event loop, the caller
 * must bring ->listed and ->usable of the paths up to date, and call dm_map_publish() unless the map
 * has never been published. Returns NULL with an error in @fault if nothing was changed.
 */
struct dm_map *dm_map_configure(struct dm_maps *maps, const struct plane_map_config *config,
				void (*dropped)(void *owner, struct kernel_path *path),
				struct fault *fault);

/**
 * dm_map_publish - apply the map's desired state to the kernel, with a size that is not 0.
 *
 * The first call adopts a pre-existing map with the same WWID, instead of recreating it. Only that
 * call can fail, and the map then stays unpublished.
 */
int dm_map_publish(struct dm_map *map, uint64_t size_sectors, struct fault *fault);
/**
 * Removes a published map from the kernel. removed() or remove_failed() follows.
 * @force: if the map is open, fail its I/O and remove it at its last close
 */
void dm_map_remove(struct dm_map *map, bool force);

/**
 * Removes the unpublished pre-existing map with this WWID after its last close, unless it is
 * published before. Does nothing if there is no such map.
 * @force: it will never be published; remove it by force together with its last disk instead
 */
void dm_maps_abandon(struct dm_maps *maps, const char *wwid, bool force);

/** Reports that the kernel has removed the device, so no table may refer to it any more. */
void dm_maps_device_removed(struct dm_maps *maps, dev_t device);

/** Returns whether a published map lists the device, has it in its table or is loading it. */
bool dm_maps_use_device(const struct dm_maps *maps, dev_t device);

/**
 * Returns whether a loaded table uses a device for which @matches returns true. This includes
 * pre-existing maps that have not been published.
 */
bool dm_maps_any_device(const struct dm_maps *maps, bool (*matches)(void *owner, dev_t device),
			void *owner);

/** Returns whether the map's loaded table uses the device. */
bool dm_map_has_device(const struct dm_map *map, dev_t device);

/**
 * dm_maps_stalled - is @device in a loaded table without an active path?
 * @is_down: optional; returns true for a device that cannot take I/O even if its path is active
 */
bool dm_maps_stalled(const struct dm_maps *maps, dev_t device,
		     bool (*is_down)(void *owner, dev_t device), void *owner);

/** Returns whether the device is used directly: mounted, as swap, or by LVM. Reads /proc. */
bool dm_maps_device_has_other_user(struct dm_maps *maps, dev_t device);

/**
 * dm_maps_check_device - check whether the device is used other than through a published map. Reads
 * /sys and /proc.
 * @since_ms: event loop time, not 0; earlier readings of the open count are ignored
 *
 * Returns:
 * - 0: it has no such user
 * - -ENOENT: no user is visible, and no map uses the device
 * - -EBUSY: @fault names the user
 * - -EAGAIN (in @fault): a pre-existing map uses it, and its open count is still being read
 */
int dm_maps_check_device(struct dm_maps *maps, dev_t device, uint64_t since_ms,
			 struct fault *fault);

/**
 * dm_maps_may_write - check whether a device stacked on @device has writes in flight that may have
 * been sent to it. Also returns true if this cannot be determined.
 * @root: "", or a directory with a fake /sys for tests
 */
bool dm_maps_may_write(const char *root, dev_t device);

/**
 * dm_path_check_idle - check in a worker thread whether the map has a request on @path.
 * @nexus: only passed on to path_idle()
 *
 * path_idle() follows only if the path has certainly had no request at some time after this call. It
 * does not follow if the selector has no exact count, or if the LUN may be used without the map.
 */
void dm_path_check_idle(const struct kernel_path *path, uint32_t nexus);
/** Predicts from the counters of the disk whether dm_path_check_idle() would call path_idle(). */
bool dm_path_seems_idle(const struct kernel_path *path);

/**
 * While @adopting is true, maps that existed before dm_maps_open() keep their tables. It is
 * initially true.
 */
void dm_maps_set_adopting(struct dm_maps *maps, bool adopting);

/** Gets the latest counters of a published map. Returns false if there is no such map. */
bool dm_maps_stats(const struct dm_maps *maps, uint32_t map_id, struct plane_map_stats *out);
/** Gets the latest counters of a path. Returns false if no published map lists that path. */
bool dm_maps_path_stats(const struct dm_maps *maps, uint32_t map_id, uint32_t path_id,
			struct plane_path_stats *out);
/**
 * Reads the I/O counters of a published map, or of PLANE_ALL_MAPS, from sysfs or /proc. Does not
 * wait for storage.
 */
void dm_maps_read_counters(struct dm_maps *maps, uint32_t map_id);
/** Gets the map's device name, such as "dm-3", or "" while it has none. */
void dm_maps_device(const struct dm_maps *maps, uint32_t map_id, char name[32]);
/** Returns whether the map's device node exists under the right name. */
bool dm_maps_has_node(const struct dm_maps *maps, uint32_t map_id);
/**
 * Returns whether the map's device node exists under the right name, and its table has all usable
 * paths. After a failed load, the node is sufficient.
 */
bool dm_maps_ready(const struct dm_maps *maps, uint32_t map_id);

/**
 * dm_maps_expect - set the no-path behaviour of a pre-existing map that has not been published yet.
 * @timeout_ms starts when the map is first seen without a path.
 */
void dm_maps_expect(struct dm_maps *maps, const char *wwid, enum plane_no_path no_path,
		    uint32_t timeout_ms);

/**
 * Reads the map's open count and checks the disks in ->others for users. map_clients() is
 * always called afterwards, and map_shared() only if the result has changed.
 */
void dm_map_refresh_users(struct dm_map *map);
/** Updates map->kernel.user in a worker thread, unless that is in progress. */
void dm_map_find_user(struct dm_map *map);

/** Calls @visit with the name and WWID of each map that this daemon did not create. */
void dm_maps_visit_found(const struct dm_maps *maps,
			 void (*visit)(void *owner, const char *name, const char *wwid),
			 void *owner);
/**
 * Calls @visit with the name and WWID of each pre-existing map that still exists, and is neither
 * published, abandoned nor being removed.
 */
void dm_maps_visit_unpublished(const struct dm_maps *maps,
			       void (*visit)(void *owner, const char *name, const char *wwid),
			       void *owner);
/**
 * Returns the WWID of the pre-existing map whose table uses the device, or NULL. The string is
 * valid until the next call.
 */
const char *dm_maps_found_with(const struct dm_maps *maps, dev_t device);
/**
 * Describes the unpublished pre-existing map with this WWID. Returns false if there is none, or if
 * it has no table. Reads sysfs.
 */
bool dm_maps_unadopted(const struct dm_maps *maps, const char *wwid, struct plane_found_map *out);
