/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * A link is one attached session in the engine: its socket, its iSCSI state and its outstanding
 * commands. The main loop creates it, the I/O thread runs it, and it returns to the main loop after
 * the connection has closed.
 */
#pragma once

#include <stdint.h>

#include "base/fault.h"
#include "base/list.h"
#include "pathd/iscsi-session.h"
#include "pathd/plane.h"
#include "pathd/policy.h"

#include "counters.h"
#include "worker.h"

#define LINK_SPARE_SLOTS 8 /* reserved for single commands, because I/O may fill all other slots */

/** A SCSI command on a link. Embedded in the object that submits it. */
struct link_task {
	/** Called on completion. May submit again. */
	void (*done)(struct worker *worker, struct link_task *task,
		     const struct iscsi_task_result *result);
	/** Called instead of done() if the connection closes first. @link is no longer usable. */
	void (*lost)(struct worker *worker, struct link_task *task, struct link *link, bool sent);
	uint32_t bytes;   /* data length, for load accounting */
	bool interrupted; /* an earlier attempt was outstanding when its connection timed out */
	uint64_t lun;     /* set by link_submit() */
	uint64_t queued_bytes; /* the link's bytes in flight just after the submission */
};

enum link_state {
	LINK_OPEN,
	LINK_DRAINING,    /* no new I/O */
	LINK_LOGGING_OUT, /* Logout sent */
	LINK_DOWN,
};

/** The distinct LUNs with unacknowledged writes. A LUN that does not fit counts once per write. */
struct link_unacked_luns {
	size_t count;
	uint64_t luns[PLANE_UNACKED_LUNS_MAX];
};

/**
 * Estimates the response time from the number of commands in flight in each pass, so that no
 * per-command timestamp is needed.
 */
struct link_latency {
	uint64_t since_ns; /* time of the last sample, which recorded ->inflight */
	uint32_t inflight;
	uint32_t recent_responses; /* responses since the estimate was last updated */
	uint64_t waited_ns;        /* total waiting time of all commands since then */
};

struct link_down_info {
	enum plane_down reason;
	struct fault fault;
	struct link_unacked_luns lost;
};

/** Bounds the notifications to the main loop, because a target can send any number of events. */
struct link_notices {
	struct pending_notice revalidation;
	uint64_t revalidation_seq;   /* latest revalidation number that this link triggered */
	uint32_t asyncs_posted;      /* written by the I/O thread */
	uint32_t asyncs_handled;     /* written by the main loop */
	uint32_t attentions_posted;  /* written by the I/O thread */
	uint32_t attentions_handled; /* written by the main loop */
};

/** Rate limit for pausing a target's I/O because a LUN reported a change of the LUN inventory. */
struct link_change_limit {
	uint64_t since_ms;
	uint32_t holds;
	bool due; /* a report exceeded the limit and is still to be handled */
};

/** The LUNs that maps have reached through a link; see depth.h. */
struct link_luns {
	uint32_t count; /* 2: at least two */
	uint64_t first;
};

struct link {
	struct watch watch;
	struct deferred_free deferred_free;
	struct list node;       /* in worker->open_links */
	struct message message; /* passes the link to the I/O thread, and later back */
	uint32_t session_id;
	uint32_t nexus;
	uint32_t slots;
	struct link_luns luns;
	uint32_t target; /* links with the same number are revalidated together; 0: none */
	uint64_t revalidation_seq; /* latest LUN revalidation number; see plane.h */
	struct link_change_limit change_limit;
	struct link_notices notices;
	bool in_use; /* a map has selected this link since that revalidation began */
	enum link_state state;
	bool timers_reserved;
	bool lun_reset; /* LOGICAL UNIT RESET is allowed after a failed abort */
	struct iscsi_session *session;
	struct plane_session_timers timers;
	struct policy_nexus_load load;
	struct link_latency latency;
	struct iscsi_liveness liveness;
	bool unresponsive;          /* new I/O prefers other links */
	uint32_t interrupted_tasks; /* outstanding tasks with ->interrupted set */
	struct list dirty_node;     /* in worker->dirty_links: to be ticked and flushed */
	struct list calls;          /* single commands waiting for a slot */
	struct list resets;         /* outstanding LUN resets */
	struct timer timer;         /* fires no later than the session's next deadline */
	struct timer drain_timer;
	/* since when commands have waited for a closed command window; 0: none wait */
	uint64_t window_closed_ms;
	uint64_t started_ms;
	uint32_t barrier_timeout_ms;       /* see struct plane_session_config; 0 after the drain */
	struct session_counters *counters; /* owned by the main loop; outlive the link */
	struct link_down_info down_info;   /* valid in LINK_DOWN */
};

/** Returns whether a write drain depends on this connection, so that it must be kept open. */
static inline bool link_carries_barrier(const struct link *link, uint64_t now_ms)
{
	return now_ms < link->started_ms + link->barrier_timeout_ms;
}

/* link.c */

/** Create a link. Takes @fd even on failure. Returns 0, or a negative errno in @fault. */
int link_new(const struct plane_session_config *config, const struct iscsi_negotiated *negotiated,
	     int fd, struct link **out, struct fault *fault);
void link_free(struct link *link);
void link_start(struct worker *worker, struct link *link);
void link_retime(struct worker *worker, struct link *link,
		 const struct plane_session_timers *timers);
void link_logout(struct worker *worker, struct link *link, uint32_t drain_ms);
/** Close the connection, recover its commands and notify the main loop. @fault is copied. */
void link_down(struct worker *worker, struct link *link, enum plane_down reason,
	       const struct fault *fault);
/**
 * Close a connection on which a response is overdue, recover its commands and notify the main loop.
 * The reason is PLANE_DOWN_LOGOUT if a Logout was sent, and PLANE_DOWN_TIMEOUT otherwise. @fault is
 * copied.
 */
void link_time_out(struct worker *worker, struct link *link, const struct fault *fault);
/** Drop the connection if the closed-window timeout has expired. Needs ->window_closed_ms set. */
void link_check_window(struct worker *worker, struct link *link);
/** Close all links, after the I/O thread has exited. */
void links_stop(struct worker *worker);

/* link-run.c */

void link_on_ready(struct worker *worker, struct watch *watch, uint32_t events);
void links_flush(struct worker *worker);
/** Schedule the link's timer processing and output for the end of this pass. */
static inline void link_mark_dirty(struct worker *worker, struct link *link)
{
	if (list_empty(&link->dirty_node))
		list_append(&worker->dirty_links, &link->dirty_node);
}

/**
 * Return whether a LUN reset from the manager (plane_command.reset) aborted the command. That is
 * not a path failure, unlike a reset that follows a failed abort.
 */
static inline bool link_aborted_by_reset(const struct link *link,
					 const struct iscsi_task_result *result)
{
	if (result->outcome != ISCSI_OUTCOME_ABORTED)
		return false;
	return result->function == ISCSI_TASK_ABORT_TASK_SET ||
	       (result->function == ISCSI_TASK_LUN_RESET && !list_empty(&link->resets));
}

static inline bool link_accepts_io(const struct link *link, uint32_t nexus)
{
	return link && link->state == LINK_OPEN && link->nexus == nexus;
}

/** Return whether the path's WWID has been verified since the last LUN revalidation began. */
static inline bool link_path_is_verified(const struct link *link, const struct plane_path *path)
{
	return path->revalidation_seq >= link->revalidation_seq;
}

static inline struct policy_nexus_load *link_load(struct link *link)
{
	return &link->load;
}

static inline struct link *link_of_load(const struct policy_nexus_load *load)
{
	return container_of(load, struct link, load);
}

/* link-tasks.c */
/** Submit a command. The session must have a free slot. */
void link_submit(struct worker *worker, struct link *link, struct link_task *task,
		 struct iscsi_command *command);
/** Return whether the link is open, has no outstanding command, and still may not send one. */
bool link_window_is_closed(const struct link *link);
/**
 * Start the closed-window timeout if a command is waiting for a slot and none is outstanding.
 * Outstanding commands have their own timeouts. But a target that has responded to all commands and
 * keeps its command window closed would block the waiting ones indefinitely.
 */
void link_watch_window(struct worker *worker, struct link *link);
/** Record that @lun has an unacknowledged write, which the target may still execute. */
void link_note_unacked(struct link *link, uint64_t lun);

/* link-liveness.c */
/** Read TCP_INFO, and drop or avoid the link if it has made no progress since @since_ms. */
void link_check_liveness(struct worker *worker, struct link *link, uint64_t since_ms);
void link_set_unresponsive(struct worker *worker, struct link *link, bool unresponsive);

/* lun-revalidate.c */
/** Start LUN revalidation: pause I/O to the whole target, whose LUN mapping may have changed. */
void link_revalidate(struct worker *worker, struct link *origin);
/** Start LUN revalidation if the events in @rule require it. */
void link_on_lun_events(struct worker *worker, struct link *origin, const struct dsm_rule *rule);
/** Start LUN revalidation for a changed LUN inventory, now or when the rate limit allows. */
void link_on_luns_changed(struct worker *worker, struct link *origin);
/** Return whether the rate limit allows another revalidation now. If not, sets ->due. */
bool change_limit_allows(struct link_change_limit *change_limit, uint64_t now_ms);

/* command.c */
void link_submit_calls(struct worker *worker, struct link *link);
/** Fail the queued single commands and resets after the connection has closed. */
void link_fail_calls(struct worker *worker, struct link *link);
void link_on_reset(struct worker *worker, struct link *link,
		   const struct iscsi_management_result *management);
