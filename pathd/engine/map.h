/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * A map in the engine. The loop publishes immutable tables under RCU; the I/O thread derives
 * from the newest one what it needs for each I/O: the candidates of the group in use.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <urcu/urcu-memb.h>

#include "base/list.h"
#include "pathd/dsm-verdict.h"
#include "pathd/plane.h"
#include "pathd/policy.h"

#include "state/hash.h"

#include "counters.h"
#include "nbd-protocol.h"
#include "timers.h"
#include "worker.h"

struct nbd_client;
struct dsm_rule;
struct io;

struct table_path {
	struct plane_path path;
	struct path_counters *counters; /* a reference */
};

/*
 * ThreadSanitizer does not see the ordering that RCU gives: tell it where a table changes hands.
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

/** See struct plane_map_config. */
struct map_reservation {
	bool protected;
	bool blocked;
	uint32_t checks;
};

/** What the loop publishes; never changed afterwards; freed by call_rcu(). */
struct engine_table {
	struct rcu_head rcu;
	struct plane_unit unit;
	const struct policy_ops *policy;
	enum plane_no_path no_path;
	uint32_t no_path_timeout_ms;
	uint32_t rr_min_io;
	struct dsm_retries retries;
	struct map_reservation reservation;
	size_t path_count;
	struct table_path paths[];
};

/** A path as the I/O thread knows it. */
struct engine_path {
	struct plane_path config;
	struct path_counters *counters; /* a reference */
	bool listed;       /* in the newest table */
	bool failed;       /* by a verdict; until it is admitted anew */
	bool contested;    /* met a reservation conflict; until then too */
	uint32_t holders;  /* I/Os whose ->path this is */
	uint64_t next_lba; /* kept here while it is no candidate */
	const struct dsm_rule *told; /* the last verdict reported, and when */
	uint64_t told_ms;
	struct list node;  /* in map->paths */
};

/** A path's turn, of policies that spread the I/O. */
struct map_turn {
	size_t index;
	uint32_t ios_left;   /* of rr_min_io; round robin */
	uint32_t bytes_left; /* for small I/Os of the same pass */
	uint64_t pass_ns;    /* in which it began */
};

/** What each choice needs, rebuilt when a table or a session changes. */
struct map_choice {
	const struct policy_ops *policy;
	size_t count; /* 0: no usable path */
	struct policy_candidate candidates[POLICY_PATHS_MAX];
	struct engine_path *paths[POLICY_PATHS_MAX];
	uint32_t rr_min_io;
	struct map_turn turn;
	_Alignas(uint64_t) uint8_t memory[POLICY_MEMORY_MAX];
};

/** The names a map is served under; [0] is the one told. */
struct map_names {
	size_t count;
	char text[NBD_NAMES_MAX][PLANE_NAME_MAX];
};

/** The NBD side. */
struct map_service {
	const struct plane_nbd *rules; /* the plane's */
	struct watch listener;
	struct timer accept_timer; /* runs while nobody can be let in */
	struct list clients;
	struct list full_node; /* in worker->full_maps */
	const char *full;      /* why clients are turned away; NULL: they are not. The loop reads it */
	struct nbd_export export;
	struct map_names names;
};

struct engine_no_path {
	enum plane_no_path action;
	uint32_t timeout_ms;
	bool starved;
	bool expired;
	uint64_t since_ns; /* starved */
	struct timer timer;
};

struct engine_map {
	/* the loop's; constant after creation but for ->table */
	uint32_t map_id;
	struct engine_table *table;        /* RCU: written by the loop */
	struct path_counters *known_paths; /* also of paths that are down now */
	char *socket_path;
	struct map_names names;     /* as published last */
	struct list loop_node;
	struct hash_node by_id;
	struct map_counters counters; /* written by the I/O thread */
	struct news clients_news;
	bool told_full; /* the manager knows that clients are turned away */

	/* the I/O thread's */
	struct list node;
	struct grave grave;
	struct message message;     /* back to the loop */
	bool removed;
	int refusal;                /* errno of all I/O: removed or blocked; 0: it is taken */
	bool deferred_error;        /* met since the last flush, which must tell it */
	bool write_same_refused;    /* the unit has it in its list and not in its head */
	struct plane_unit unit;
	struct list paths;
	struct map_choice choice;
	struct engine_no_path no_path;
	struct map_reservation reservation;
	struct list waiting;        /* struct io; first come, first served */
	struct list waiting_node;   /* in worker->waiting_maps */
	struct list ordered;        /* struct io by sequence; see order.c */
	struct list undrained;      /* struct undrained_write; see order.c */
	uint32_t held;              /* of ->ordered, not started */
	bool quiet;                 /* nothing is sent: a barrier waits for what is on its way */
	struct map_service service;
	struct dsm_retries retries;
};

/* map.c: the loop's side */
struct path_counters *path_counters_find(const struct engine_map *map, uint32_t path_id);
/** A reference to the path's counters, which are made if need be; NULL: no memory. */
struct path_counters *path_counters_know(struct engine_map *map, uint32_t path_id);
/** Paths that ended for good are not told apart from those that are down: drop them when many. */
void path_counters_forget(struct engine_map *map);
void path_counters_forget_all(struct engine_map *map);
struct path_counters *path_counters_get(struct path_counters *counters);
void path_counters_put(struct path_counters *counters);
void engine_map_free(struct engine_map *map);

/* map-run.c: the I/O thread's side */
void map_add(struct worker *worker, struct engine_map *map);
/** The table is new. */
void map_refresh(struct worker *worker, struct engine_map *map);
/** Answer what can be answered, let the rest come back, then give it to the loop to be freed. */
void map_end(struct worker *worker, struct engine_map *map);
/** From now on all I/O ends with @error, also what waits for whatever it may be. */
void map_refuse(struct worker *worker, struct engine_map *map, int error);
/** Given back as soon as a removed map has no I/O and no clients any more. */
void map_settle(struct worker *worker, struct engine_map *map);
/** The thread ended: all I/O, links, clients and maps. */
void maps_stop(struct worker *worker);

/* choose.c */

/** Derive the candidates anew. Waiting I/O is started. */
void map_rebuild(struct worker *worker, struct engine_map *map);

/** After a session came, went or began to drain: rebuild the maps that use it. */
void maps_on_session(struct worker *worker, uint32_t session_id);

/** Units are to say who they are: no map chooses them meanwhile. */
void maps_on_doubt(struct worker *worker);

/** A verdict failed the path. */
void map_fail_path(struct worker *worker, struct engine_map *map, struct engine_path *path);

/** Sets io->path to a path with room; false: all are full. choice.count >= 1. */
bool map_choose(struct engine_map *map, struct io *io, uint64_t now_ns);

/** I/O waits, as all candidates are full. */
void map_await_room(struct worker *worker, const struct engine_map *map);

void path_hold(struct io *io, struct engine_path *path);
void path_drop(struct io *io);

/* queue.c: no usable path. */
/** Start what waits, as soon as there is room. */
void map_wake(struct worker *worker, struct engine_map *map);
void map_starve(struct worker *worker, struct engine_map *map);
void map_feed(struct worker *worker, struct engine_map *map);
/** I/O for which no path was found, or none with room. */
void map_wait(struct worker *worker, struct io *io);
void maps_run_waiting(struct worker *worker);
void map_fail_waiting(struct worker *worker, struct engine_map *map, int error);
/** The owner is gone: what waits without having been sent ends; nobody was told it was done. */
void map_cancel(struct worker *worker, struct engine_map *map, const void *owner);
