/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * A map in the engine. The main loop publishes immutable tables under RCU. From the newest table
 * the I/O thread derives the candidates for path selection: the usable paths of the active path
 * group.
 */
#pragma once

#include <stdint.h>
#include <urcu/urcu-memb.h>

#include "base/list.h"
#include "pathd/dsm-verdict.h"
#include "pathd/plane.h"
#include "pathd/policy.h"

#include "util/hash.h"

#include "counters.h"
#include "engine/nbd/protocol.h"
#include "timers.h"
#include "worker.h"

struct nbd_client;
struct dsm_rule;
struct io;

struct table_path {
	struct plane_path path;
	struct path_counters *counters; /* holds a reference */
};

/*
 * ThreadSanitizer does not see the ordering that RCU provides, so annotate each point where a table
 * passes between threads.
 */
#if defined(__SANITIZE_THREAD__)
#define MAP_TSAN 1
#elif defined(__has_feature)
#if __has_feature(thread_sanitizer)
#define MAP_TSAN 1
#endif
#endif
#ifdef MAP_TSAN
void __tsan_acquire(void *address);
void __tsan_release(void *address);
static inline void map_table_handover(const void *table)
{
	__tsan_acquire((void *)table);
	__tsan_release((void *)table);
}
#else
static inline void map_table_handover(const void *table)
{
}
#endif

/** The table that the main loop publishes. Immutable; freed through call_rcu(). */
struct engine_table {
	struct rcu_head rcu;
	struct plane_map_spec spec;
	size_t path_count;
	struct table_path paths[];
};

/** The queue depth of a path after TASK SET FULL; see depth.h. */
struct path_depth {
	uint32_t limit; /* 0: none */
	uint64_t changed_ns;
};

/** The I/O thread's state of a path. */
struct engine_path {
	struct plane_path config;
	struct path_counters *counters; /* holds a reference */
	bool listed;                    /* in the newest table */
	bool failed;                    /* failed by an I/O error, until a table enables it again */
	bool had_conflict;              /* got RESERVATION CONFLICT; cleared with ->failed */
	bool rejects_flush;             /* SYNCHRONIZE CACHE is an unknown command on this path */
	uint32_t holders;               /* number of I/Os whose ->path points here */
	uint64_t next_lba;              /* saved while the path is not a candidate */
	struct path_depth depth;
	struct policy_estimate estimate;
	const struct dsm_rule *reported_rule; /* the last I/O result reported, at ->reported_ms */
	uint64_t reported_ms;
	uint64_t transfers_at_enable; /* path_transfers() when a table last enabled it */
	struct list node;             /* in map->paths */
};

/** Return the number of reads and writes that have succeeded on @path. */
static inline uint64_t path_transfers(const struct engine_path *path)
{
	return path->counters->reads + path->counters->writes;
}

/** A run of consecutive I/Os on one path, for a policy with POLICY_BATCHES. */
struct map_path_run {
	size_t index;
	uint32_t bytes_left; /* budget for small I/Os in the same pass */
	uint64_t pass_ns;    /* clock value of the pass in which the run began */
};

/** Input for path selection. Rebuilt when a table or a session changes. */
struct map_choice {
	size_t count; /* 0: no usable path */
	struct policy_candidate candidates[POLICY_PATHS_MAX];
	struct engine_path *paths[POLICY_PATHS_MAX];
	struct map_path_run run;
	alignas(uint64_t) uint8_t memory[POLICY_MEMORY_MAX];
};

/** The export names of a map. [0] is the name reported to clients. */
struct map_names {
	size_t count;
	char text[NBD_NAMES_MAX][PLANE_NAME_MAX];
};

/** The NBD server state of a map. */
struct map_service {
	const struct plane_nbd *settings; /* the engine's NBD settings */
	struct watch listener;
	struct timer accept_timer; /* armed while accepting is paused after an error */
	struct list clients;
	struct list full_node; /* in worker->full_maps */
	const char *
		full_reason; /* why new clients are rejected, or NULL; also read by the main loop */
	struct nbd_export export;
	struct map_names names;
};

struct engine_no_path {
	bool all_paths_down;
	bool expired;
	uint64_t since_ns;         /* when the last path was lost; valid if ->all_paths_down */
	uint64_t suspect_since_ms; /* since when paths are usable, but none works; otherwise 0 */
	uint64_t earlier_ms;       /* total length of the past periods of both kinds */
	struct timer timer;
};

/** Only stall.c uses this. */
struct engine_stall {
	uint32_t longest_ms; /* longest request of the current stall; 0: there is no stall */
	int error;           /* errno of the last failed request, reported until ->error_until_ms */
	int reported_error;
	uint64_t error_until_ms;
	uint64_t reported_ms;  /* time of the last report */
	uint64_t reported_ios; /* counters.ios at that time */
};

/** What the LUN has rejected. Only fallback.c changes this. */
struct engine_fallback {
	unsigned int refused;         /* mask of enum plane_feature */
	uint32_t max_transfer_blocks; /* learned limit; 0: none */
	uint32_t table_max_transfer_blocks;
};

struct engine_map {
	/* Owned by the main loop. The I/O thread reads ->map_id and ->table. */
	uint32_t map_id;
	struct engine_table *table;        /* RCU-protected; written by the main loop */
	struct path_counters *known_paths; /* includes paths that are currently down */
	char *socket_path;
	struct map_names names; /* as last published */
	struct list loop_node;
	struct hash_node by_id;
	struct map_counters counters; /* written by the I/O thread */
	struct pending_notice clients_notice;
	bool full_reported; /* the manager has been notified that clients are rejected */

	/* Owned by the I/O thread. */
	struct list node;
	struct deferred_free deferred_free;
	struct message message; /* returns the map to the main loop */
	bool removed;
	int reject_errno;    /* errno for all I/O if removed or blocked; 0: I/O is accepted */
	bool deferred_error; /* the next flush must report an earlier error */
	struct plane_map_spec spec; /* copied from the newest table; see fallback_apply() */
	struct list paths;
	struct map_choice choice;
	struct engine_no_path no_path;
	struct engine_stall stall;
	struct list waiting;      /* struct io, sorted by sequence */
	struct list waiting_node; /* in worker->waiting_maps */
	struct list ordered;      /* struct io, sorted by sequence; see order.c */
	struct list undrained;    /* struct undrained_write; see order.c */
	uint32_t held;            /* number of I/Os in ->ordered with state IO_HELD */
	bool quiesced;            /* send no I/O: a write drain's ORDERED read is outstanding */
	struct map_service service;
	struct engine_fallback fallback;
};

/** Return the total time for which @map has had no working path; see deadline.c. */
static inline uint64_t map_no_path_total_ms(const struct worker *worker,
					    const struct engine_map *map)
{
	const struct engine_no_path *no_path = &map->no_path;

	if (no_path->suspect_since_ms != 0)
		return no_path->earlier_ms + worker->clock.now_ms - no_path->suspect_since_ms;
	return no_path->earlier_ms +
	       (no_path->all_paths_down ? worker->clock.now_ms - no_path->since_ns / NS_PER_MS : 0);
}

/* path-counters.c: the main loop's side */
struct path_counters *path_counters_find(const struct engine_map *map, uint32_t path_id);
/** Find or create the path's counters and take a reference. NULL: out of memory. */
struct path_counters *path_counters_ensure(struct engine_map *map, uint32_t path_id);
/**
 * Drop the counters of unlisted paths once there are too many. The engine cannot distinguish a
 * removed path from one that is only down.
 */
void path_counters_prune(struct engine_map *map);
void path_counters_drop_all(struct engine_map *map);
struct path_counters *path_counters_get(struct path_counters *counters);
void path_counters_put(struct path_counters *counters);

/* map-free.c */
/** Free @table, which may be NULL, and release its counters. No thread may still read it. */
void engine_table_free(struct engine_table *table);
/** Free @map, which may be NULL, in the main loop. The I/O thread must not have it. */
void engine_map_free(struct engine_map *map);
/** At the end of this pass, pass @map to the main loop to be freed. */
void map_return_to_loop(struct worker *worker, struct engine_map *map);
/**
 * If the map is removed and has no I/O and no clients left, pass it to the main loop to be freed.
 */
void map_reap(struct worker *worker, struct engine_map *map);

/* map-run.c: the I/O thread's side */
void map_add(struct worker *worker, struct engine_map *map);
/** Apply a newly published table. */
void map_apply_table(struct worker *worker, struct engine_map *map);
/** Begin removing the map: fail waiting I/O, wait for sent I/O, then let the main loop free it. */
void map_shut_down(struct worker *worker, struct engine_map *map);
/** After the I/O thread has exited, shut down all I/O, links, clients and maps. */
void maps_stop(struct worker *worker);

/* choose.c */

/** Reread the table, rebuild the candidates and start waiting I/O. */
void map_rebuild(struct worker *worker, struct engine_map *map);

/**
 * Rebuild the candidates of the maps that use a session whose state has changed.
 */
void maps_on_session(struct worker *worker, uint32_t session_id);

/**
 * Return whether a map that uses the session has a responsive path on another session, or a
 * fallback path.
 */
bool maps_have_other_path(const struct worker *worker, uint32_t session_id);

/** Remove the paths that are waiting for LUN revalidation from the candidates of all maps. */
void maps_on_revalidate(struct worker *worker);

/** Return whether @map can continue without the session, on any responsive or fallback path. */
bool map_has_other_path(const struct worker *worker, const struct engine_map *map,
			uint32_t session_id);

/** Stop using @path after an I/O error. */
void map_fail_path(struct worker *worker, struct engine_map *map, struct engine_path *path);

/** Set io->path to a candidate with a free slot; false if all are full. Needs choice.count >= 1. */
bool map_choose(struct engine_map *map, struct io *io, uint64_t now_ns);

/**
 * Start the closed-window timeout of each candidate's link whose command window is closed. Call it
 * when all candidates are full and I/O is waiting.
 */
void map_watch_windows(struct worker *worker, const struct engine_map *map);

void path_hold(struct io *io, struct engine_path *path);

/* queue.c: I/O that waits for a path. */
/** Schedule the map's waiting I/O to start as soon as a slot is free. */
void map_wake(struct worker *worker, struct engine_map *map);
void map_on_no_path(struct worker *worker, struct engine_map *map);
/** @works: false if all usable paths are unresponsive or untested */
void map_on_usable_path(struct worker *worker, struct engine_map *map, bool works);
/** Queue @io because the map has no usable path or free slot, is quiesced, or has waiting I/O. */
void map_wait(struct worker *worker, struct io *io);
void maps_run_waiting(struct worker *worker);
void map_fail_waiting(struct worker *worker, struct engine_map *map, int error);
/** Fail all queued, delayed, held and future I/O with @error. */
void map_fail_all_io(struct worker *worker, struct engine_map *map, int error);
/**
 * Cancel the waiting I/O of a departed @owner, unless it has been sent before. This is safe because
 * it was never reported as complete.
 */
void map_cancel(struct worker *worker, struct engine_map *map, const void *owner);
