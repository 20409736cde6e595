/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The persistent reservation of one map. This code passes the map's paths to the state machine in
 * dsm-reservation.h, and executes its actions.
 * - reservation.c: handles events, and enables or disables paths
 * - reservation-command.c: sends the SCSI commands
 * - reservation-choose.c: selects the maps that a request applies to
 * - reservation-run.c: runs a request on several maps
 * - reservation-fences.c: stores fences
 * - reservation-fenced-peers.c: detects fences that other nodes have left pending
 * - reservation-scsi2.c: translates SCSI-2 commands to requests
 * - reservation-view.c: reports the state
 * - fence-views.c: describes keys and stored fences as JSON
 */
#pragma once

#include "pathd/dsm-reservation.h"
#include "pathd/dsm-scsi2.h"

#include "maps/maps.h"
#include "reservations.h"
#include "scsi.h"

struct json_object;
struct reservation_run;
struct task;

/**
 * With reservation = scsi2: the state of the translation, and the caller that waits for its result.
 */
struct reservation_scsi2_state {
	struct dsm_scsi2 scsi2;
	manager_scsi_fn done; /* NULL: no command is pending */
	void *owner;
};

struct reservation {
	struct map *map;
	struct dsm_reservation_config config;
	struct dsm_reservation *pr; /* the state machine; owned */
	sd_event_source *timer;
	struct task *task;                    /* the outstanding command, or NULL */
	struct reservation_run *run;          /* the running request, or NULL */
	struct reservation_run *next_run;     /* the request queued after it, or NULL */
	struct manager_reservation_key *keys; /* as last read; owned */
	size_t key_count;
	uint64_t keys_ms;                       /* when ->keys was read */
	struct store_keys keys_before;          /* the keys when the last request began */
	bool keys_before_valid;                 /* ->keys_before is valid for that request */
	uint64_t fence_retry_ms;                /* earliest time to retry a pending fence */
	char fence_retry_error[FAULT_TEXT_MAX]; /* error of the last retry, or "" */
	bool is_optional;                       /* cached result of map_record_is_optional() */
	bool unused_since_missing; /* the LUN is optional, and has not been used since it was missing */
	uint64_t reappeared_ms; /* when the missing LUN reappeared; 0: it is still missing */
	uint64_t fenced_peer;   /* last logged result of reservation_find_fenced_peer() */
	enum dsm_reservation_state logged_state;
	uint64_t keys_lost_ms; /* when the LUN was found to have lost all keys; 0: it has not */
	struct reservation_scsi2_state translation;
	bool writes_allowed; /* reservation_allows_writes(), as last applied to the paths */
	bool settled;        /* it is known whether the paths may be used */
	bool leaving;        /* no longer configured: it only unregisters keys, and blocks no I/O */
};

/* reservation.c */
/** Passes @event to the state machine and executes the resulting actions. */
void reservation_feed(struct reservation *reservation, struct dsm_reservation_event *event);

/** Enables or disables the paths if the result of reservation_allows_writes() has changed. */
void reservation_update_paths(struct reservation *reservation);

/**
 * Returns whether this node may still have a key on the LUN of a map that no longer uses
 * reservations.
 */
bool reservation_is_left_over(const struct map *map);
/**
 * Creates a reservation for a map for which reservation_is_left_over() is true, to run a LEAVE
 * request. It is freed when the last key has been unregistered.
 */
void reservation_create_for_leave(struct map *map);

/* reservation-view.c */
/** Returns the name of @state in the Varlink API. */
const char *reservation_state_name(enum dsm_reservation_state state);

/* fence-views.c */
/** Adds @key to @out as 16 hexadecimal digits, or as "" if it is 0. */
void reservation_put_key(struct json_object *out, const char *name, uint64_t key);
/** Returns a ReservationKey object. @own: this node's key; see reservation_key_owner() */
struct json_object *reservation_describe_key(uint64_t key, uint32_t registrations, uint64_t own);

/* reservation-command.c */
/** Sends the state machine's command, and passes the result back to it as an event. */
void reservation_execute(struct reservation *reservation);

/* reservation-fences.c */
/** A fence request. */
struct reservation_fence {
	uint64_t victim;       /* key of the node to fence */
	const char *requester; /* the requester */
	uint64_t requested_us;
};
/**
 * Updates the stored fences after the keys were read. A fence is lifted when its node has a key
 * again. Also saves the first result after a request began, for the record of a fence.
 */
void reservation_note_keys(struct reservation *reservation);
/** Stores that the last request, the fence @done, has completed with the result @text. */
void reservation_store_fence(struct reservation *reservation, const struct reservation_fence *done,
			     const char *text);
/**
 * Returns whether this node preempted @victim on the LUN, and the key has not been registered
 * since. If so, the fenced node also used the LUN.
 */
bool reservation_has_fenced(const struct map_record *record, uint64_t victim);
/**
 * Returns whether the LUN, or all targets that have presented it, are configured as optional for
 * fencing.
 */
bool map_record_is_optional(const struct manager *manager, const struct map_record *record);
/** Returns whether the map is optional for fencing, and has no path in service. */
bool reservation_is_missing(const struct map *map);
/**
 * Stores a fence as pending. The LUN is not used until it completes. @done: as for manager_store()
 */
int reservation_defer_fence(struct manager *manager, struct map_record *record,
			    const struct reservation_fence *request, store_done_fn done,
			    void *owner, struct fault *fault);
/**
 * Cancels the pending fences of a request that failed as a whole, and so was not reported as
 * complete.
 */
void reservation_cancel_deferred(struct manager *manager, const struct reservation_fence *request);
/** Returns a pending fence, or NULL. The pointer is valid until a fence is added to @record. */
const struct store_fence *reservation_pending_fence(const struct manager *manager,
						    const struct map_record *record);
/** Executes a pending fence, if that is possible now. */
void reservation_retry_fence(struct reservation *reservation);
/** Cancels the LUN's pending fences, because the administrator @requester has forced a join. */
void reservation_cancel_fences(struct reservation *reservation, const char *requester);
/** Record that this node was fenced, or has joined again. @by: for example "node 2 or node 3" */
void reservation_note_fenced(struct reservation *reservation, const char *by);
void reservation_note_joined(struct reservation *reservation);

/* reservation-fenced-peers.c */
/**
 * Returns the key of a node that may have been fenced while this LUN was missing. Returns 0 if
 * there is none, or if the LUN has been used since it reappeared.
 */
uint64_t reservation_find_fenced_peer(const struct reservation *reservation);
/**
 * Returns whether a LUN that has reappeared must wait for a required LUN that can show which nodes
 * are fenced, and that is expected shortly. This is typical after a start.
 */
bool reservation_awaits_required(const struct reservation *reservation);
/** Tracks whether an optional LUN is missing or has reappeared. */
void reservation_track_missing(struct reservation *reservation);
/**
 * Rechecks all LUNs that have reappeared, because the keys or the state of @read were updated. They
 * may show that a suspected node is not fenced.
 */
void reservation_recheck_returned(const struct reservation *read);

/* reservation-scsi2.c */
bool reservation_is_scsi2(const struct reservation *reservation);
/**
 * Returns false if writes must wait even on registered paths: a fence is or may be pending, or this
 * node does not hold the SCSI-2 reservation yet.
 */
bool reservation_allows_writes(const struct reservation *reservation);
/** Continues a translated SCSI-2 command after its request has completed. */
void reservation_on_translated(struct reservation *reservation);
/**
 * Translates a SCSI-2 reservation command or reset. Returns false if @command must be sent to the
 * LUN.
 */
bool reservation_translate(struct reservation *reservation,
			   const struct manager_scsi_command *command, manager_scsi_fn done,
			   void *owner);
/** Fails a pending SCSI-2 command. Call when the reservation is freed. */
void reservation_abort_scsi2(struct reservation *reservation);

/* scsi.c */
/**
 * Completes a pass-through command without sending it. @key and @asc are used with CHECK CONDITION.
 */
void scsi_reply(uint8_t status, uint8_t key, uint8_t asc, manager_scsi_fn done, void *owner);

/* reservation-choose.c */
/** Returns whether the request preempts another node's key. */
bool reservation_is_fence(const struct dsm_reservation_request *request);
bool reservation_is_arbiter(const struct map *map);
/** Returns whether @key was registered when the keys were last read. */
bool reservation_has_key(const struct reservation *reservation, uint64_t key);
/**
 * Returns whether a request for all maps skips this one. It skips LUNs that belong to other hosts,
 * and a fence also skips LUNs on which this node is not registered.
 */
bool reservation_is_exempt(const struct reservation *reservation,
			   const struct dsm_reservation_request *request);
/**
 * Returns whether a forced request must name this map explicitly, because hosts outside the cluster
 * use the LUN or may use it.
 */
bool reservation_must_be_named(const struct reservation *reservation,
			       const struct dsm_reservation_request *request);
/** Selects the maps of a request, sorted identically on all nodes. Free *@out, even on failure. */
int reservation_choose(struct manager *manager, const struct manager_reservation_request *request,
		       struct map ***out, size_t *count, struct fault *fault);

/* reservation-run.c */
/**
 * Returns 0 if a request can start or be queued now, or else -EALREADY with the running one in
 * @fault.
 */
int reservation_may_begin(const struct reservation *reservation, struct fault *fault);
void reservation_on_done(struct reservation *reservation);
/**
 * Advances a running fence after a state change: this LUN or the next may now be ready to preempt.
 */
void reservation_advance_fence(struct reservation *reservation);
/** Fails the running and the queued request of this map. Call when the reservation is freed. */
void reservation_abort_requests(struct reservation *reservation);
