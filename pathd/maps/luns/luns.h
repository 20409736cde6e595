/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tracks the LUNs of each target: scans, skipped LUNs, and the steps of an attach or detach. */
#pragma once

#include "maps/maps.h"

/* lun-addresses.c */

/*
 * The locations (target and LUN number) of a logical unit, mainly for attach and detach.
 */

/**
 * A set of locations. Each is a target and a LUN number, and applies to all sessions to that
 * target.
 */
struct lun_locations {
	struct store_lun *locations;
	size_t count;
};

/**
 * lun_locations_add - add a location, or update its WWID.
 * @wwid: "" if unknown
 */
void lun_locations_add(struct lun_locations *locations, const char *target, uint32_t lun,
		       const char *wwid);
void lun_locations_clear(struct lun_locations *locations);
/**
 * lun_locations_find - add the locations that a command refers to: those of a map's paths and of
 * its LUN records, or the given target and LUN.
 */
int lun_locations_find(struct manager *manager, const struct manager_lun *lun,
		       struct lun_locations *out, struct fault *fault);

/** Returns whether @nexus is a session to the target of this location. */
bool lun_location_is_on(const struct store_lun *location, const struct nexus *nexus);
/** Returns the path to this location on @nexus, or NULL. */
struct path *lun_location_path(const struct store_lun *location, struct nexus *nexus);
/** Returns the location of @path, or NULL if it is not in @locations. */
const struct store_lun *lun_location_of(const struct lun_locations *locations,
					const struct path *path);

/**
 * Returns whether @path reports a different WWID than @location: the array has reused the LUN
 * number.
 */
bool lun_location_is_reused(const struct store_lun *location, const struct path *path);

/** Returns whether the location's target has a session, or is known from a map or LUN record. */
bool lun_location_is_known(struct manager *manager, const struct store_lun *location);

/** Returns whether a pre-existing map with this WWID has not been adopted yet. False for "". */
bool map_awaits_adoption(struct manager *manager, const char *wwid);
/** Returns whether a pre-existing map that is not adopted yet uses a disk at these locations. */
bool lun_locations_await_adoption(struct manager *manager, const struct lun_locations *locations);

/** Returns whether the two sets have a location in common. */
bool lun_locations_overlap(const struct lun_locations *locations,
			   const struct lun_locations *others);

/* lun-form.c */

/*
 * Converts a LUN number to the 8-byte LUN in the addressing format of a nexus's target.
 */

#define LOW_LUNS 256 /* these have one encoding; a longer list includes a higher LUN */

/** Returns the 8-byte LUN for @number. Assumes flat space addressing until the format is known. */
uint64_t nexus_lun(const struct nexus *nexus, uint32_t number);

/** Returns false if nexus_lun() would have to guess the format for @number. */
bool lun_form_is_known(const struct nexus *nexus, uint32_t number);

/** Learns the format from the LUNs that the target has reported. */
void lun_form_learn(struct nexus *nexus, const uint64_t *luns, size_t count);

/* lun-flush.c */

/*
 * Flushes the write cache of a LUN that has no more writers. Retries on any path until a deadline.
 */

/** The owner zeroes this, and sets ->manager, ->map_id, ->has_cache, ->deadline_ms and ->attempt_done. */
struct lun_flush {
	struct manager *manager;
	uint32_t map_id; /* 0, or the ID of a freed map: the LUN has no path */
	bool has_cache;  /* used if there is no map; see lun_has_write_cache() */
	/* Monotonic. The first attempt, and any that starts before this time, gets at least 1 s. */
	uint64_t deadline_ms;
	/**
	 * If @again is true, the flush is unfinished and has time left: the owner must call
	 * lun_flush_try() later. The callback may free @flush.
	 */
	void (*attempt_done)(struct lun_flush *flush, bool again);
	struct task *task;            /* the running SYNCHRONIZE CACHE, or NULL */
	uint32_t path_id;             /* path of the last attempt; 0: there was none */
	uint64_t attempt_deadline_ms; /* deadline of the last attempt */
	uint64_t wwid_check_seq;      /* path->wwid_check_seq to reach after the flush; or 0 */
	char error[160];              /* human-readable error; "": nothing is left to flush */
};

/** Returns whether acknowledged writes may exist only in the LUN's volatile cache. */
bool lun_has_write_cache(const struct map *map);
/**
 * lun_flush_try - start an attempt, or check on the running one.
 *
 * Calls ->attempt_done() before it returns, and again when the LUN responds. Never blocks.
 */
void lun_flush_try(struct lun_flush *flush);
/** lun_flush_stop - stop calling ->attempt_done(). An outstanding command is orphaned. */
void lun_flush_stop(struct lun_flush *flush);

/* lun-remove.c */

/*
 * The last step of a detach: remove the LUN's paths, then wait until the kernel has deleted their
 * disks.
 */

/** A disk whose deletion is pending. */
struct pending_disk {
	uint32_t nexus_id;
	uint64_t lun;
};

/** The owner must zero this before use. */
struct lun_removal {
	struct list node; /* in manager->maps->lun_removals, after lun_removal_announce() */
	const struct lun_locations *locations; /* not owned; NULL: not announced */
	uint32_t map_id;                       /* 0: the LUN had no map */
	struct pending_disk *disks;
	size_t disk_count;
};

/**
 * lun_removal_check - check whether lun_removal_start() would delete a disk that is used outside
 * @map.
 *
 * @since_ms: event loop time, not 0; older results are ignored
 *
 * Returns 0, or in @fault -EBUSY with the name of the user, or -EAGAIN if the result is not known
 * yet. Both errors start a new check, so call again.
 */
int lun_removal_check(struct manager *manager, const struct lun_locations *locations,
		      const struct map *map, uint64_t since_ms, struct fault *fault);
/** lun_removal_announce - prevent a new map for the LUN at @locations, until lun_removal_clear(). */
void lun_removal_announce(struct lun_removal *removal, struct manager *manager,
			  const struct lun_locations *locations, uint32_t map_id);
/**
 * lun_removal_start - remove the paths of @map, and all paths at @locations except those that now
 * reach a different logical unit. @map may be NULL. Never blocks.
 */
void lun_removal_start(struct lun_removal *removal, struct manager *manager,
		       const struct lun_locations *locations, const struct map *map);
/** Returns a disk that the kernel has not deleted yet, or NULL if all are gone. */
const struct pending_disk *lun_removal_pending_disk(const struct lun_removal *removal,
						    const struct manager *manager);
void lun_removal_clear(struct lun_removal *removal);

/* skipped-luns.c */

/*
 * Tracks the LUNs that a target reports but pathd skips.
 */

/**
 * Records that @lun is not a usable disk, because its probe failed with @fault. Logs each reason
 * once.
 */
void skipped_luns_add(struct nexus *nexus, uint64_t lun, const struct dsm_product *product,
		      const struct fault *fault);
/** Removes @lun from the skipped LUNs, if it is one of them. */
void skipped_luns_remove(struct nexus *nexus, uint64_t lun);
/** Returns whether LUN 0 has been probed, and is the controller of a tgt target. */
bool skipped_luns_have_tgt_controller(const struct nexus *nexus);

/**
 * Starts processing a new LUN list. Next, call skipped_luns_keep() for each listed LUN that has
 * no path, and then skipped_luns_end().
 */
void skipped_luns_begin(struct nexus *nexus);
/** Returns whether @lun was skipped. If so, records that the target still lists it. */
bool skipped_luns_keep(struct nexus *nexus, uint64_t lun);
/** Removes the skipped LUNs that the new list lacks. */
void skipped_luns_end(struct nexus *nexus);
/** Records how many listed LUNs exceed the session's limit, or use an unknown addressing method. */
void skipped_luns_set_counts(struct nexus *nexus, uint32_t over_limit, uint32_t unknown);

/** Returns whether an INQUIRY to @lun, which must be a skipped LUN, is outstanding. */
bool skipped_lun_has_inquiry(const struct nexus *nexus, uint64_t lun);
/** Records the outstanding INQUIRY to a skipped LUN. @task: NULL when it has completed */
void skipped_lun_set_inquiry(struct nexus *nexus, uint64_t lun, struct task *task);
/** Abandons the outstanding INQUIRY commands. Call when the connection is lost. */
void skipped_luns_stop(struct nexus *nexus);
void skipped_luns_free(struct nexus *nexus);

/** Formats a one-line, human-readable summary, or "" if no LUN is skipped. */
void skipped_luns_format(const struct nexus *nexus, char *text, size_t size);

/* lun-record.c */
void lun_records_load(struct manager *manager, const struct store_image *image);
void lun_records_free(struct manager *manager);
/** Returns the record of a LUN, or NULL if it has been neither attached nor detached. */
struct lun_record *lun_record_find(struct manager *manager, const char *target, uint32_t lun);
/**
 * Creates or replaces a record in memory.
 * @is_stored: the record is in the state database, or is being written to it
 */
void lun_record_set(struct manager *manager, const struct store_lun *stored, bool is_stored);
/** Deletes the records that mark the LUN of @map as detached. Call when the map is purged. */
void lun_records_purge(struct manager *manager, const struct map_record *map);
/** Deletes a record from memory and from the state database. */
void lun_record_delete(struct manager *manager, struct lun_record *record);
/** Sets ->deleted, also for the next daemon. */
void lun_record_set_deleted(struct manager *manager, struct lun_record *record, bool deleted);
/** Returns whether a LUN that the target reports should get a path. */
bool lun_should_have_path(const struct nexus *nexus, uint64_t lun);
/**
 * Returns whether to keep a path after its probe has read the WWID. The path of a detached LUN is
 * not kept. A record that belongs to a different WWID is deleted, and the session's default
 * applies.
 */
bool lun_may_keep_path(const struct path *path);
/** Returns whether a command has attached the LUN of @path. A scan through sysfs does not count. */
bool lun_was_attached(const struct path *path);
/** Stores the WWID of @path in the record of its LUN, if the record has none yet. */
void lun_record_learn_wwid(const struct path *path);
/**
 * Marks the detached LUNs of the target for a WWID check. Call when the target reports a LUN
 * change.
 */
void lun_records_suspect(const struct nexus *nexus);
/** Notes that the target does not present this detached LUN, so it may reuse the number. */
void lun_record_set_missing(struct lun_record *record);
/** Calls lun_record_set_missing() for each detached LUN of the target that is not in @luns. */
void lun_records_set_missing(const struct nexus *nexus, const uint64_t *luns, size_t count);
/**
 * Call when a session is removed. If it is the last one to its target, deletes the target's
 * memory-only records, such as those of LUNs that were added by a sysfs scan.
 */
void lun_records_delete_transient(const struct nexus *nexus);
/** Sets whether only attached LUNs get paths. LUNs that already have a path count as attached. */
void nexus_set_manual_scan(struct nexus *nexus, bool manual_scan);

/* lun-disks.c: reacts when other programs add or delete SCSI disks of the kernel's sessions */
/**
 * In manual scan mode, treats a new disk as an attach of its LUN, and a deleted disk as a detach.
 */
void luns_sync_disks(struct nexus *nexus);
/**
 * In automatic scan mode, treats a LUN as detached if its disk was deleted while it had no map.
 * This lasts until a disk reappears, or until luns_clear_deleted().
 */
void luns_sync_removed(struct nexus *nexus);
/**
 * Lets the LUNs that luns_sync_removed() detached get paths again. Call for a rescan or a login.
 */
void luns_clear_deleted(const struct nexus *nexus);
/**
 * Sends a command through the data plane. In manual scan mode, prevents the kernel from creating
 * disks for REPORT LUNS, and from recreating a deleted disk. @purpose is for the debug log.
 */
void lun_send_command(struct manager *manager, struct plane_command *command, const char *purpose);
/** Returns whether REPORT LUNS can be sent without making the kernel create unwanted disks. */
bool luns_can_be_listed(const struct nexus *nexus);
/** Deletes the SCSI disk of a LUN that has no path, unless the disk is in use. */
void lun_delete_disk(struct nexus *nexus, uint64_t lun);
/**
 * Deletes unused disks of detached LUNs. A daemon that crashed, or a scan, can leave such disks.
 */
void luns_delete_unwanted(struct nexus *nexus);
/**
 * Returns whether a path whose LUN has vanished must stay, because its plain disk may be in use.
 * Sets ->has_user. Call it again every few seconds, because some users are found asynchronously.
 */
bool lun_disk_must_stay(struct path *path);
/** Reports the plain disks whose LUNs vanished before pathd started. @luns: the result of a scan */
void luns_report_unlisted(struct nexus *nexus, const uint64_t *luns, size_t count);
/**
 * Deletes unused disks of detached LUNs in manual scan mode. There a new disk means an attach, so
 * this runs only once, when an adopted session first finishes probing.
 */
void luns_delete_leftover(struct nexus *nexus);
/** Deletes a disk that was created only for a pass-through query. @lun: NULL for all LUNs */
void luns_delete_queried(struct nexus *nexus, const uint64_t *lun);

/* removed-luns.c */
/**
 * Schedules the deletion of a LUN's device in the data plane. Its path must have been freed.
 * @replaced: a different logical unit now has this LUN, and is probed afterwards
 */
void lun_deletion_schedule(struct nexus *nexus, uint64_t lun, bool replaced);
/** Returns whether the deletion of the LUN's device is scheduled. */
bool lun_deletion_is_pending(const struct nexus *nexus, uint64_t lun);
/**
 * Runs the scheduled deletions, and returns NULL when none is left. Stops after the deletion of a
 * replaced LUN, and returns its nexus. The caller then creates a path to *@replaced_lun.
 */
struct nexus *lun_deletions_run(struct manager *manager, uint64_t *replaced_lun);
void lun_deletions_free(struct manager *manager);

/* path-scan.c */
/** Creates and probes a path for a LUN that has none. */
void path_found(struct nexus *nexus, uint64_t lun);
/** Creates paths for the attached LUNs of the target, whether or not REPORT LUNS lists them. */
void luns_probe_attached(struct nexus *nexus);
void path_on_scan(struct nexus *nexus, const uint64_t *luns, size_t count);
/** Schedules a LUN scan in @pause_ms, unless one is scheduled earlier. */
void nexus_scan_later(struct nexus *nexus, uint32_t pause_ms);
/** Schedules the next periodic scan of an iSCSI session, or cancels it if scan-interval is 0. */
void nexus_schedule_periodic_scan(struct nexus *nexus);
/** Scans for LUNs now, or after the running scan. */
void task_scan(struct nexus *nexus);
/** Scans for LUNs after a hint from the target. After failed scans, it waits for their retry. */
void nexus_scan_if_due(struct nexus *nexus);
/**
 * Polls one LUN for a REPORTED LUNS DATA HAS CHANGED unit attention. Call this before each REPORT
 * LUNS, because that command clears the unit attention for all LUNs.
 */
void lun_revalidate_poll(struct nexus *nexus);
/** Returns whether LUN 0 may be polled although it has no path. */
bool lun_zero_may_be_polled(const struct nexus *nexus);
/**
 * Sends TEST UNIT READY to LUN 0, to receive a pending unit attention.
 * @again: a LUN change is already known, so a unit attention must not start another revalidation
 */
void lun_zero_poll(struct nexus *nexus, bool again);
/** Discards the scan state of the previous connection. */
void lun_scan_reset(struct nexus *nexus);
/** Cancels the running and the scheduled scan. */
void lun_scan_stop(struct nexus *nexus);
/** Sets up the timer for the periodic scans of a new nexus. */
void lun_scan_init(struct nexus *nexus);
