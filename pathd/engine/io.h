/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * One I/O on a map. Its owner starts it, the engine chooses a path and sends it on that path's
 * session, and retries as needed. done() is called exactly once.
 *
 * An unacknowledged write is one that was in flight when its connection failed. It is held until
 * the write drain has confirmed that the target can no longer execute the original.
 */
#pragma once

#include <stdint.h>

#include "base/list.h"
#include "pathd/dsm-verdict.h"
#include "pathd/plane.h"

#include "link.h"
#include "map.h"

struct engine_map;
struct engine_path;
struct timer;

/* These values are visible in tracepoints; see pathd(8). */
enum io_kind {
	IO_READ,
	IO_WRITE,
	IO_FLUSH,            /* SYNCHRONIZE CACHE for the whole LUN */
	IO_UNMAP,            /* one range */
	IO_WRITE_SAME,       /* repeat one block of zeroes over a range */
	IO_WRITE_SAME_UNMAP, /* zero a range; the LUN may unmap it to do so */
	IO_LBA_STATUS,       /* GET LBA STATUS; if the command fails, the data is zeroed instead */
};

enum io_state {
	IO_IDLE,          /* not started, or finished */
	IO_FRESH,         /* in worker->fresh or ->retries: gets a path at the end of this pass */
	IO_WAITING,       /* in map->waiting: no usable path or free slot, or map->quiesced */
	IO_DELAYED,       /* in worker->delayed: waiting for its retry */
	IO_CONFLICT_WAIT, /* in worker->delayed: got RESERVATION CONFLICT; awaits the key check */
	IO_HELD, /* only in map->ordered: waiting for a write drain or an earlier overlapping I/O */
	IO_SENT, /* submitted to a session */
};

/** The write drain that an unacknowledged write must wait for before it is resent. */
struct io_drain {
	bool pending;
	uint32_t session_id;
	uint32_t nexus; /* the nexus that may still execute the original */
	uint64_t lun;
	bool barrier; /* the drain's ORDERED read is outstanding; see map->quiesced */
};

/** The part of no-path-timeout that an I/O has used. Only deadline.c uses this. */
struct io_deadline {
	bool running;             /* the I/O has waited or has failed a path */
	uint16_t tested_failures; /* failures on paths that had passed the transfer test */
	uint32_t late_failures;   /* path failures since the timeout was used up */
	uint32_t late_path_id;    /* the path of the last of those */
	uint64_t spent_ms;        /* until ->mark_ms */
	uint64_t mark_ms;
	uint64_t no_path_mark_ms; /* map_no_path_total_ms() at ->mark_ms */
};

/** The operation to perform. The owner sets it before io_start(). */
struct io_spec {
	enum io_kind kind;
	bool fua;
	uint64_t lba;
	uint32_t blocks; /* 0 for a flush */
	uint8_t *data;   /* read or write payload; must stay valid until done() */
	uint32_t bytes;
};

struct io {
	struct list node;
	struct io_spec spec;
	enum io_state state;
	struct engine_map *map;
	/** Completion. @error is 0 or a positive errno. May start @io again. */
	void (*done)(struct worker *worker, struct io *io, int error);

	const void *owner; /* for map_cancel(); NULL: never cancelled */
	struct link_task task;
	struct engine_path *path; /* most recently chosen; NULL before the first choice */
	uint64_t sequence;        /* increases with each io_start() */
	uint64_t started_ms, started_ns;
	uint64_t sent_ns; /* time of the most recent send */
	uint64_t at_ms;   /* delayed: wake-up time */
	struct io_deadline deadline;
	struct dsm_attempts attempts;
	bool retried;
	bool same_path;  /* prefer ->path */
	bool other_path; /* avoid ->path */
	bool ordered;    /* in map->ordered */
	struct list order_node;
	/* blocks after this I/O's range that its owner writes next; included in overlap checks */
	uint64_t following_blocks;
	struct io_drain drain;
	uint8_t parameters[24]; /* UNMAP parameter list, or GET LBA STATUS data */
};

/** The result of a sent I/O. */
struct io_response {
	enum dsm_transport transport;
	uint8_t status;
	bool complete; /* all data was transferred */
	const uint8_t *sense;
	uint32_t sense_length;
};

static inline bool io_changes_data(const struct io *io)
{
	return io->spec.kind != IO_READ && io->spec.kind != IO_FLUSH &&
	       io->spec.kind != IO_LBA_STATUS;
}

/* io.c: starting, sending and completing I/O. */

/** Submit @io to @map. Never calls done() synchronously. */
void io_start(struct worker *worker, struct engine_map *map, struct io *io);

/** Process worker->retries: check for overlaps, choose paths and submit to the sessions. */
void io_run_retries(struct worker *worker);

/**
 * Send, queue, hold or fail each I/O in worker->retries and then in worker->fresh, until both lists
 * are empty.
 */
void io_run_fresh(struct worker *worker);

/** Send @io on the session of io->path, which must have a free slot. */
void io_send(struct worker *worker, struct io *io);

/** Queue @io for path selection at the end of this pass, ahead of newer I/O. */
void io_requeue(struct worker *worker, struct io *io);

/** Complete @io with @error (0 or a positive errno). */
void io_finish(struct worker *worker, struct io *io, int error);

/** Clear the deferred error of @map, which fails only one flush. Returns EIO, or 0 if none. */
int io_consume_deferred_error(struct engine_map *map);

/** Complete @io successfully. A flush still fails if the map has a deferred error. */
void io_finish_good(struct worker *worker, struct io *io);

/** Remove @io from its path's in-flight counters and count an error. */
void io_account_error(struct io *io);

/** Handle status GOOD with all data transferred. */
void io_on_good(struct worker *worker, struct io *io);

/** Complete @io successfully although its command has failed. No error is counted. */
void io_on_ignored_failure(struct worker *worker, struct io *io);

/* stall.c: reports of stalled and failed requests. */
void stall_on_timer(void *context, struct timer *timer);
/** Record the completion of an I/O that has failed or has taken longer than PLANE_STALL_MS. */
void stall_on_finish(struct worker *worker, const struct io *io, int error);

/* io-scsi.c */
/** Encode @io as a SCSI command and submit it to the session of io->path. */
void io_submit_command(struct worker *worker, struct io *io);

/* retry.c: handling of every result other than GOOD with all data transferred. */
/** Ignore the response to @io and resend it on any path. The retry limits do not apply. */
void io_resend(struct worker *worker, struct io *io);
void io_on_response(struct worker *worker, struct io *io, const struct io_response *response);
/**
 * Handle the loss of @io's connection. @sent: the target may have received the command. Returns
 * true for a write that the target may still execute.
 */
bool io_on_lost(struct worker *worker, struct io *io, bool sent);
void io_on_delay_timer(void *context, struct timer *timer);
/** Resend the map's I/O in IO_CONFLICT_WAIT, after the reservation keys have been checked. */
void io_resume_conflicted(struct worker *worker, struct engine_map *map);
/** Fail the map's I/O in IO_DELAYED and IO_CONFLICT_WAIT. */
void io_fail_delayed(struct worker *worker, struct engine_map *map, int error);

/* fallback.c: commands that the LUN rejects. */
#define IO_REPLAN ERESTART /* error for done(): repeat the I/O within the map's new limits */
/** Return the result of @io, which fails with EREMOTEIO and @sense: that error, IO_REPLAN or 0. */
int fallback_on_error(struct io *io, const struct scsi_sense *sense);
/** Restrict map->spec, which has just been copied from a table, to what the LUN has accepted. */
void fallback_apply(struct engine_map *map);
/** Return whether a flush of @map has to be sent to the LUN. */
bool fallback_needs_flush(const struct engine_map *map);

/** Clear io->path, if it is set, and release the I/O's reference to that path. */
static inline void path_drop(struct io *io)
{
	if (!io->path)
		return;
	io->path->holders--;
	io->path = NULL;
}

/* deadline.c: applies the no-path policy to each I/O. */
/** Call when @io enters IO_WAITING or IO_HELD. */
void deadline_on_wait(struct worker *worker, struct io *io);
/** Add the time since the last update. Call when @io leaves IO_WAITING or IO_HELD. */
void deadline_update(struct worker *worker, struct io *io);
/** Account for an attempt that has failed its path. */
void deadline_on_path_failure(struct worker *worker, struct io *io);
/** Call when @earlier, which has failed a path, finishes while @io is held behind it. */
void deadline_inherit(struct worker *worker, struct io *io, const struct io *earlier);
/** Return whether @io, which has failed a path, must fail although the map may have a usable one. */
bool deadline_forbids_retry(const struct io *io);
/** Return whether a waiting or held I/O has used up no-path-timeout. */
bool deadline_has_passed(const struct worker *worker, const struct io *io);
/** Move the no-path timer of @map forward to the first deadline of its waiting and held I/O. */
void deadline_arm(struct worker *worker, struct engine_map *map);

/* order.c: ordering of I/O that overlaps a resent write. */
void order_add(struct io *io);
void order_remove(struct worker *worker, struct io *io);
/** Return whether @io may start now. If not, it stays held in map->ordered. */
bool order_allows(const struct io *io);
/** Return whether a new I/O overlaps one in map->ordered and must queue behind it. */
bool order_conflicts(const struct engine_map *map, const struct io *io);
/** Requeue the held I/Os that may start now. */
void order_run(struct worker *worker, struct engine_map *map);
/** @io may not start: it waits in map->ordered, or fails if the no-path timeout has expired. */
void order_hold(struct worker *worker, struct io *io);
/**
 * Fail all held I/O with @error. If a failed write is unacknowledged, new writes wait until its
 * session is drained.
 */
void order_fail(struct worker *worker, struct engine_map *map, int error);
/**
 * Fail with EIO the held I/O that has used up no-path-timeout. If a failed write is unacknowledged,
 * new writes wait until its session is drained.
 */
void order_fail_overdue(struct worker *worker, struct engine_map *map);
/** Free the records of failed unacknowledged writes, in a map that is being removed. */
void order_clear(struct engine_map *map);
/** Release the unacknowledged writes of @nexus and earlier nexuses. @lun: NULL for all LUNs. */
void order_drained(struct worker *worker, struct engine_map *map, uint32_t session_id,
		   uint32_t nexus, const uint64_t *lun);
/** Record whether the write drain's ORDERED read for @lun of this session is outstanding. */
void order_barrier(struct worker *worker, struct engine_map *map, uint32_t session_id, uint64_t lun,
		   bool out);
