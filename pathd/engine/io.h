/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * One I/O of a map on its way: from its owner through the choice of a path to a session and
 * back, as often as needed, until done() is called once.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/list.h"
#include "pathd/dsm-verdict.h"
#include "pathd/plane.h"

#include "link.h"

struct engine_map;
struct engine_path;
struct timer;

/* Who traces sees these numbers: see pathd(8). */
enum io_kind {
	IO_READ,
	IO_WRITE,
	IO_FLUSH,      /* SYNCHRONIZE CACHE of everything */
	IO_UNMAP,      /* one range */
	IO_WRITE_SAME, /* one block of zeroes over a range */
	IO_WRITE_SAME_UNMAP, /* the same, the unit may unmap instead */
};

enum io_state {
	IO_IDLE,    /* the owner's */
	IO_FRESH,   /* in worker->fresh: gets a path at the end of this pass */
	IO_WAITING, /* in map->waiting: no path, or all are full */
	IO_DELAYED, /* in worker->delayed */
	IO_CONTESTED, /* the same: met a reservation conflict, waits until the keys were looked at */
	IO_HELD,    /* in map->ordered only: waits for a proof or for an earlier overlapping one */
	IO_SENT,    /* the session's */
};

/** Why a lost write may not go out yet. */
struct io_proof {
	bool pending;
	uint32_t session_id;
	uint32_t nexus; /* that may still carry it out */
	uint64_t lun;
	bool barrier; /* is out: see map->quiet */
};

/** Set by the owner before io_start(). */
struct io_order {
	enum io_kind kind;
	bool fua;
	uint64_t lba;
	uint32_t blocks;  /* 0 for a flush */
	uint8_t *data;    /* payload of reads and writes; kept by the owner until done() */
	uint32_t bytes;
};

struct io {
	struct list node;
	struct io_order order;
	enum io_state state;
	struct engine_map *map;
	/** @error: 0 or a positive errno. May submit @io again. */
	void (*done)(struct worker *worker, struct io *io, int error);

	const void *owner;       /* for map_cancel(); NULL: never cancelled */
	struct link_task task;
	struct engine_path *path; /* the last one; NULL before the first choice */
	uint64_t sequence;       /* grows with each io_start() */
	uint64_t started_ms;
	uint64_t sent_ns;        /* the last time */
	uint64_t deadline_ms;    /* valid once it was retried */
	uint64_t at_ms;          /* valid while delayed: until; while waiting or held: since */
	struct dsm_attempts attempts;
	bool retried;
	bool same_path;          /* prefer ->path */
	bool other_path;         /* avoid ->path */
	bool ordered;            /* in map->ordered */
	struct list order_node;
	uint64_t later_blocks;   /* behind its own, that its owner changes next: in order with it */
	struct io_proof proof;
	int given_up;            /* errno to tell as soon as no copy of it can land any more; or 0 */
	uint8_t parameters[24];  /* of UNMAP */
};

/** How a sent I/O came back. */
struct io_answer {
	enum dsm_transport transport;
	uint8_t status;
	bool complete; /* all of the data moved */
	const uint8_t *sense;
	uint32_t sense_length;
};

static inline bool io_changes_data(const struct io *io)
{
	return io->order.kind != IO_READ && io->order.kind != IO_FLUSH;
}

/* io.c: the life of an I/O. */

/** Give @io to its map. done() is never called from inside. */
void io_start(struct worker *worker, struct engine_map *map, struct io *io);

/** Runs what is in worker->fresh: order, choice, submission to sessions. */
void io_run_fresh(struct worker *worker);

/** To the session of io->path, which has room. */
void io_send(struct worker *worker, struct io *io);

/** Back to the choice of a path, at the end of this pass. */
void io_refresh(struct worker *worker, struct io *io);

/** End it. */
void io_finish(struct worker *worker, struct io *io, int error);

/** End it without an error of its own: a flush tells what has failed since the last one. */
void io_finish_good(struct worker *worker, struct io *io);

/** Count it off its path, as an error. */
void io_take_back(struct io *io);

/** GOOD, and all of the data moved. */
void io_on_good(struct worker *worker, struct io *io);

/* io-scsi.c */
/** As a SCSI command to io->path's session. */
void io_submit_command(struct worker *worker, struct io *io);

/* retry.c: anything else than GOOD. */
/** An answer that may be another unit's: it counts for nothing, whatever it says. */
void io_on_doubt(struct worker *worker, struct io *io);
void io_on_answer(struct worker *worker, struct io *io, const struct io_answer *answer);
/** The connection is gone. @sent: the target may have seen it. Returns true if it may still land. */
bool io_on_lost(struct worker *worker, struct io *io, bool sent);
void io_on_delay_timer(void *context, struct timer *timer);
/** The keys of this map's unit were looked at: send again what waits for it. */
void io_end_contest(struct worker *worker, struct engine_map *map);
/** End what is delayed or contested. */
void io_fail_delayed(struct worker *worker, struct engine_map *map, int error);

/* order.c: overlapping I/O around writes that are sent again. */
void order_add(struct io *io);
void order_remove(struct worker *worker, struct io *io);
/** May it start now? False: it stays held in map->ordered. */
bool order_allows(const struct io *io);
/** Must a new I/O queue behind an ordered one? */
bool order_conflicts(const struct engine_map *map, const struct io *io);
/** Start what has become free. */
void order_run(struct worker *worker, struct engine_map *map);
/** @io may not start: it waits in map->ordered, or fails if the no-path timeout has expired. */
void order_hold(struct worker *worker, struct io *io);
/** Fails all held I/O. If a failed write is unacknowledged, new writes wait for order_proven(). */
void order_fail(struct worker *worker, struct engine_map *map, int error);
/** Frees the records that order_fail() has left in a map that is being removed. */
void order_clear(struct engine_map *map);
/** What was lost with this nexus and those before it is over; @lun: NULL: of all units. */
void order_proven(struct worker *worker, struct engine_map *map, uint32_t session_id,
		  uint32_t nexus, const uint64_t *lun);
/** A barrier is out for what this unit lost with this session, or none is. */
void order_barrier(struct worker *worker, struct engine_map *map, uint32_t session_id,
		   uint64_t lun, bool out);
