/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Internals of the reservation state machine. Terms used in this directory:
 *
 * - our key: this node's reservation key.
 * - peer key: the key that the running FENCE or PREEMPT request is to remove.
 * - vacant key: the cluster ID with node ID 0, which a departing holder leaves as a placeholder
 *   (handover.c).
 * - unconfirmed registration: one that this node has made, or may have made, and has not yet seen
 *   alongside an older one (unconfirmed.c).
 * - earlier port: a port of this node that was registered before all unconfirmed registrations.
 * - generation offset: see reservation_gen_offset().
 */
#pragma once

#include "base/backoff.h"
#include "pathd/dsm-reservation.h"

/** The outstanding command, or the next one to send. The code relies on the order of the values. */
enum reservation_step {
	STEP_NONE,
	/* Reads: no side effects, so any path will do. */
	STEP_CAPABILITIES,
	STEP_KEYS,
	STEP_RESERVATION,
	STEP_STATUS,     /* READ FULL STATUS: which nexus has which key */
	STEP_GROUP_KEYS, /* keys and reservation through another target port group */
	STEP_GROUP_RESERVATION,
	/* Commands that change the registration of one nexus. */
	STEP_REGISTER,       /* no key -> our key */
	STEP_REGISTER_SAME,  /* our key -> our key: tests whether the nexus has it */
	STEP_REGISTER_OLD,   /* ->old_key -> our key */
	STEP_REGISTER_SPARE, /* a leftover vacant or probe key -> our key */
	STEP_REGISTER_ANY,   /* any key -> our key; only for UNFENCE or a forced JOIN */
	STEP_UNREGISTER,
	STEP_VACATE,            /* our key -> vacant key */
	STEP_UNREGISTER_VACANT, /* vacant key -> no key */
	STEP_CHECK_LISTED,      /* no key -> no key: gets a conflict only if the nexus has a key */
	STEP_CHECK_OWN_KEY,     /* like SAME: was a PREEMPT conflict caused by our key? */
	STEP_CHECK_FENCED,      /* like SAME: were all our registrations preempted? */
	/* Commands that change the whole LUN. */
	STEP_RESERVE,
	STEP_RELEASE,
	STEP_MOVE,           /* preempt our key, which moves the reservation to this path */
	STEP_PREEMPT_VACANT, /* preempt the vacant key, which acquires the reservation */
	STEP_SWEEP,          /* preempt our key or old key, to remove stale registrations */
	STEP_PREEMPT,
	STEP_PREEMPT_AND_ABORT,
	STEP_CLEAR,
	/* Commands that terminate the fenced node's outstanding I/O. */
	STEP_RESET,
	STEP_FLUSH,
};

/** Whether @step reads through another port group, to compare it with the first. */
static inline bool reservation_is_group_read(enum reservation_step step)
{
	return step == STEP_GROUP_KEYS || step == STEP_GROUP_RESERVATION;
}

/** The result of a command, reduced to what matters for reservations. */
enum reservation_status {
	PR_STATUS_GOOD,
	PR_STATUS_CONFLICT,
	PR_STATUS_UNSUPPORTED, /* ILLEGAL REQUEST */
	PR_STATUS_FULL,        /* insufficient registration resources */
	PR_STATUS_ATTENTION,   /* not executed: unit attention */
	PR_STATUS_RETRY,       /* not executed: not ready, busy or never sent */
	PR_STATUS_UNKNOWN,     /* may have been executed */
};

/** The key that a nexus may have, if it is not known to have our key. They are tried in turn. */
enum reservation_guess {
	GUESS_NONE,
	GUESS_OWN,
	GUESS_OLD,
	GUESS_OTHER,
	GUESS_SPARE, /* GUESS_SPARE + i stands for reservation_observed.spare[i] */
};

/**
 * Whether the entry that READ FULL STATUS has for a port applies to its current login. SPDK keeps
 * listing the registration of a closed session, but does not apply it to the next one.
 */
enum reservation_listing {
	LISTING_NONE,     /* no entry was seen */
	LISTING_UNTESTED, /* STEP_CHECK_LISTED is due */
	LISTING_APPLIES,
	LISTING_REFUTED, /* the nexus has no key, so the next list must have no entry for it */
};

/* pathd's limit; a host leaves a probe key behind only if it crashes during the check */
#define RESERVATION_SPARE_MAX 16

enum reservation_support {
	SUPPORT_UNKNOWN,
	SUPPORT_YES,
	SUPPORT_NO,
};

/** What is known about this node's last join. */
enum reservation_join {
	JOIN_OVER_KEY,    /* our key was registered before, or the join is complete */
	JOIN_WITHOUT_KEY, /* our key was not registered when it started */
};

/** What was observed since our key was last verified, and may explain its loss. As bits. */
enum reservation_sign {
	SIGN_PREEMPT = 1 << 0,  /* REGISTRATIONS PREEMPTED */
	SIGN_CLEAR = 1 << 1,    /* RESERVATIONS PREEMPTED */
	SIGN_RESET = 1 << 2,    /* a session that had our key has reported a reset */
	SIGN_CONFLICT = 1 << 3, /* such a session has got a reservation conflict */
	SIGN_READ = 1 << 4,     /* such a session has returned the last list of keys */
};

/** Keys and reservation as last read. "fresh" means that nothing has invalidated them since. */
struct reservation_observed {
	bool keys_fresh, keys_known;
	uint32_t read; /* number of the READ KEYS that returned the keys */
	uint32_t generation;
	uint32_t total;
	uint32_t own;               /* registrations with the record's key */
	uint32_t old;               /* with the record's old key */
	uint32_t peer_key_count;    /* with the peer key */
	bool peer_in_other_cluster; /* a key has the peer's node ID but another cluster ID */
	uint16_t peer_nodes[DSM_RESERVATION_NODES_MAX]; /* the other nodes that have a key */
	uint16_t peer_registrations[DSM_RESERVATION_NODES_MAX]; /* of each of these nodes */
	size_t peer_node_count;                /* may exceed the size of the array */
	uint32_t vacant;                       /* with the vacant key */
	uint64_t digest;                       /* order-independent hash of all keys */
	uint64_t foreign_key;                  /* a key from outside this cluster; 0: none */
	uint64_t spare[RESERVATION_SPARE_MAX]; /* the vacant key and probe keys; then 0 */
	bool truncated;                        /* the key list was truncated */
	bool reservation_fresh, reservation_known;
	struct scsi_pr_reservation reservation;
	bool status_fresh;      /* READ FULL STATUS was read after READ KEYS */
	bool status_complete;   /* READ FULL STATUS was not truncated */
	uint32_t own_earlier;   /* its entries with our key that predate the unconfirmed ones */
	uint32_t local_entries; /* those with our key or old key under this node's initiator names */
	bool duplicate_id;      /* it lists our key under another initiator's name */
	uint16_t same_name_node; /* it lists that node's key under our initiator name; 0: none */
};

static inline uint32_t reservation_count_spares(const struct reservation_observed *facts)
{
	uint32_t count = 0;

	while (count < RESERVATION_SPARE_MAX && facts->spare[count] != 0)
		count++;
	return count;
}

struct reservation_lun_support {
	bool queried; /* REPORT CAPABILITIES has completed or was rejected */
	uint16_t types;
	bool aptpl;
	bool aptpl_active;               /* or the LUN has refused to activate it */
	enum reservation_support status; /* READ FULL STATUS; also NO if it is no evidence */
	enum reservation_support abort;  /* PREEMPT AND ABORT */
	enum reservation_support move;   /* PREEMPT of the sender's key */
};

/** The administrator's request and its progress. */
struct reservation_request_state {
	bool running;
	struct dsm_reservation_request params;
	uint64_t since_ms;
	unsigned int tries;   /* commands sent that change the LUN */
	bool recorded;        /* the record or ->abort_digest was updated for it */
	bool as_new;          /* join as if the LUN were new */
	bool keys_read;       /* the keys were read since it started */
	bool peer_key_found;  /* the peer key was registered */
	bool peer_key_absent; /* the LUN has confirmed that the peer key is not registered */
	/* Nexus on which PREEMPT got a conflict. If it has our key, the peer key is absent. */
	uint32_t conflict_nexus;
	bool commands_finished; /* the peer's outstanding commands have finished */
	enum dsm_reservation_abort_method abort_method; /* how; outlasts the request */
	unsigned int failed_aborts;
	unsigned int rereads; /* because a busy gateway has not returned its keys */
	uint32_t released;    /* number of paths on which RELEASE succeeded */
	uint32_t absent_gateways[DSM_RESERVATION_GATEWAYS_MAX]; /* unused entries are 0 */
	int result;
	char text[256];
};

/** What the commands that this node sends on its own initiative must achieve; see retry.c. */
enum reservation_goal {
	/* A fence depends on these. */
	GOAL_KEY, /* a member that registers again finds its key */
	GOAL_RESERVATION,
	GOAL_TAKEOVER, /* the vacant key no longer holds the reservation */
	/* A fence does not depend on these. */
	GOAL_MOVE, /* a preempt of our key has removed its other registrations */
	GOAL_NO_OLD_KEY,
	GOAL_APTPL,
	GOAL_NO_NONMEMBER,
	GOAL_COUNT,
};

#define REASON_SIZE 128
#define RESERVATION_SEEN_MAX 64 /* pathd's limit: more than the nodes that share a LUN */

struct dsm_reservation {
	const struct dsm_reservation_config *config;
	struct dsm_reservation_record record;
	bool record_dirty; /* ->record must be written to disk */
	bool storing;
	enum dsm_reservation_state state;
	char reason[REASON_SIZE];
	enum dsm_membership membership;    /* from the configuration, as last applied */
	enum dsm_reservation_need need;    /* found by the current evaluation */
	enum dsm_reservation_need granted; /* by an ADMIT or OPEN event that was not used yet */
	struct dsm_reservation_snapshot snapshot;
	uint32_t reads; /* READ KEYS commands sent */
	struct reservation_observed observed;
	struct reservation_lun_support support;
	bool unsupported;      /* READ KEYS was rejected */
	bool reserve_refused;  /* the LUN does not support the reservation type */
	bool any_lun;          /* forced JOIN: ignore foreign keys and duplicate node IDs */
	bool replaces_node;    /* forced JOIN: preempt another host that uses our key */
	bool keys_reread;      /* READ KEYS was repeated, as READ FULL STATUS lacks our key */
	bool own_key_verified; /* the key found at startup or reconnect belongs to this node */
	enum reservation_join join;
	bool restarted;           /* PRGENERATION decreased: the target restarted */
	bool split;               /* the port groups persistently report different state */
	bool differs;             /* a port group differed since the keys were read */
	unsigned int differences; /* consecutive reads with a difference */
	/* Only this path handles I/O, because the other paths will be preempted; 0: none. */
	uint32_t move_path_id;
	uint32_t held_on;   /* nexus that the reservation was moved to; 0: none */
	uint32_t vacant_on; /* nexus on which this node left the vacant key; 0: none */
	uint64_t vacant_until_ms;
	bool swept;            /* stale registrations were already preempted once */
	bool suspect;          /* I/O is held until the state has been rechecked */
	bool preempt_reported; /* keys were preempted: no I/O until our key is verified */
	bool invalidated;      /* the state was invalidated after the current command was sent */
	bool blocked;          /* dsm_reservation_blocked() as last reported */
	unsigned int signs;    /* mask of enum reservation_sign */
	uint32_t checks;
	struct dsm_reservation_nexus nexuses[DSM_RESERVATION_PATHS_MAX];
	size_t nexus_count;
	uint64_t earlier_port;        /* as in the record; its path may not exist now */
	uint32_t unconfirmed_removed; /* unconfirmed registrations of removed paths */
	uint32_t inherited; /* unconfirmed registrations from the record, on unknown paths */
	uint32_t new_registrations; /* new registrations that must exist unless preempted */
	uint32_t confirmed_offset;  /* generation offset when no registration was unconfirmed */
	/* Generation offset expected at the next read, unless another node removes keys. */
	uint32_t expected_offset;
	/*
	 * When a read last showed that another node removed keys; 0 once the writes sent with those
	 * keys have finished.
	 */
	uint64_t key_removal_ms;
	uint64_t abort_digest; /* the peer key and the LUN after the last completed abort; 0: none */
	bool offset_changed;   /* the generation offset changed during this join */
	bool key_went_missing;    /* a path that had our key in this join accepted a new REGISTER */
	uint32_t reregistrations; /* re-registrations of our key since the keys were read */
	enum reservation_step step; /* the outstanding command, or STEP_NONE */
	uint32_t step_nexus;        /* nexus number on which it was sent */
	struct dsm_reservation_command command;
	struct reservation_request_state cur_request;
	uint64_t now_ms;
	uint64_t read_ms;          /* when the keys were last read */
	uint64_t last_response_ms; /* time of the LUN's last response */
	bool unresponsive;         /* the last command got no response */
	/* other nodes' keys seen since the target may have restarted; unused entries are 0 */
	uint64_t seen[RESERVATION_SEEN_MAX];
	uint64_t pause_until_ms;        /* send nothing before this time */
	unsigned int unstable_commands; /* sent since the last stable state, for rate limiting */
	struct backoff retries[GOAL_COUNT]; /* reset when the goal is met */
	uint32_t todo;
};

/* send.c */
void reservation_send(struct dsm_reservation *pr, enum reservation_step step,
		      const struct dsm_reservation_nexus *through);
/** Return the configured reservation type, or the best one that the LUN supports. */
enum scsi_pr_type reservation_type(const struct dsm_reservation *pr);

/* response.c */
void reservation_on_response(struct dsm_reservation *pr, const struct dsm_reservation_event *event);

/* retry.c */
/** Whether the last command has failed because of its path, which then backs off instead. */
bool reservation_is_path_error(const struct dsm_reservation *pr, enum reservation_status status);
/** Count a completed command, if it has a goal. */
void reservation_count_attempt(struct dsm_reservation *pr, enum reservation_step step,
			       enum reservation_status status);
/** Whether the backoff has expired. No timer is set for it; the periodic read of the keys suffices. */
bool reservation_may_attempt(const struct dsm_reservation *pr, enum reservation_goal goal);
/** Allow one immediate attempt for each goal that a request with @op may depend on. */
void reservation_end_backoff(struct dsm_reservation *pr, enum dsm_reservation_op op);
/** Describe why @goal stays unmet, or return NULL. */
const char *reservation_goal_failure(const struct dsm_reservation *pr, enum reservation_goal goal);
/** Like reservation_goal_failure(), for the most important goal that stays unmet. */
const char *reservation_failure(const struct dsm_reservation *pr);

/* read.c */
void reservation_on_read(struct dsm_reservation *pr, struct dsm_reservation_nexus *nexus,
			 enum reservation_step step, enum reservation_status result,
			 const struct dsm_reservation_event *event);
/**
 * Delay the next read on @nexus. The delay is constant, not a backoff, so that a path that recovers
 * is used again soon, however often it has failed.
 */
void reservation_pause_reading(const struct dsm_reservation *pr,
			       struct dsm_reservation_nexus *nexus);

/** Hash one key. The sum of these hashes is independent of the order of the keys. */
uint64_t reservation_key_hash(uint64_t key);
/** Return the enum reservation_guess for a nexus that has @key, which is not our key. */
uint8_t reservation_guess(const struct reservation_observed *observed, uint64_t key);

/* full-status.c */
/** Whether @path is known to have the iSCSI name @initiator. */
bool reservation_has_name(const struct dsm_reservation_path *path, const char *initiator);
/** Whether @registration names the initiator port and the target port of @path. */
bool reservation_is_port(const struct dsm_reservation_path *path,
			 const struct scsi_pr_registration *registration);
/** Whether READ FULL STATUS @data shows which hosts and paths have @key and the record's keys. */
bool reservation_status_is_evidence(const struct dsm_reservation *pr, uint64_t key,
				    const uint8_t *data, size_t length);

/* compare-paths.c */
/** Start comparing port groups with the keys that were just read through @reader. */
void reservation_group_begin(struct dsm_reservation *pr,
			     const struct dsm_reservation_nexus *reader);
/** Send the next comparison read. Returns false if no port group remains to be compared. */
bool reservation_group_next(struct dsm_reservation *pr);
void reservation_on_group(struct dsm_reservation *pr, struct dsm_reservation_nexus *nexus,
			  enum reservation_step step, enum reservation_status result,
			  const struct dsm_reservation_event *event);
/** Disable registered paths whose port group does not list our key. */
void reservation_drop_unlisted(struct dsm_reservation *pr);
/** Whether the port group of @nexus lists our key. */
bool reservation_group_has_key(const struct dsm_reservation_nexus *nexus);
/** Whether every gateway has returned the current keys, or was seen earlier to share them. */
bool reservation_gateways_verified(const struct dsm_reservation *pr);
/** Whether an unverified gateway has a path that responds, so that another read may succeed. */
bool reservation_has_busy_gateway(const struct dsm_reservation *pr);
/** Return a registered nexus whose port group still lists the peer key, or NULL. */
struct dsm_reservation_nexus *reservation_group_with_peer(struct dsm_reservation *pr);

/* next.c */
/** Take the next step from the observed state towards the intent, if there is one. */
void reservation_next(struct dsm_reservation *pr);
__attribute__((format(printf, 3, 4))) void reservation_enter(struct dsm_reservation *pr,
							     enum dsm_reservation_state state,
							     const char *format, ...);
/** Record that this node's key was preempted, so that it must not write any more. */
void reservation_fenced(struct dsm_reservation *pr);
/** Whether the record was written during the current boot. */
bool reservation_is_this_boot(const struct dsm_reservation *pr);
/** Stamp the record with the current boot ID and schedule it to be stored. */
void reservation_change_record(struct dsm_reservation *pr);
/**
 * Called when nothing more can be done towards the intent for now: release held I/O and advance the
 * request. Returns the result of reservation_request_next().
 */
bool reservation_on_stable(struct dsm_reservation *pr);
/** Whether the target restarted and lost the keys of all nodes. */
bool reservation_lun_lost_keys(const struct dsm_reservation *pr);
/** Whether APTPL is both configured and supported. */
bool reservation_uses_aptpl(const struct dsm_reservation *pr);
/** Mark the observed state as stale, so that it is read again. */
void reservation_invalidate(struct dsm_reservation *pr);
/** Handle a unit attention that reports preempted keys: stop I/O until our key is verified. */
void reservation_on_preempt_ua(struct dsm_reservation *pr, bool cleared);
/** Our key is gone. Record any evidence that the key was preempted. */
void reservation_note_evidence(struct dsm_reservation *pr);

/*
 * The reservation_on_*() functions below take the next step for one intent each. They return true
 * if the record changed and the state must be evaluated again, and false if a command was sent or
 * there is nothing to do.
 */
/* intent-new.c */
bool reservation_on_new(struct dsm_reservation *pr);
bool reservation_on_excluded(struct dsm_reservation *pr);
/** Whether keys from outside this cluster forbid a join. */
bool reservation_is_foreign(const struct dsm_reservation *pr);
/** If the key list is truncated and the join is not forced, enter BLOCKED and return true. */
bool reservation_too_many_keys(struct dsm_reservation *pr);
/* intent-unregistered.c */
bool reservation_on_intent_unregistered(struct dsm_reservation *pr);
/* intent-registered.c */
/** Take the next step for the intent DSM_RESERVATION_REGISTERED. */
bool reservation_on_intent_registered(struct dsm_reservation *pr);

/* member.c: LUNs that depend on an arbiter */
bool reservation_has_arbiter(const struct dsm_reservation *pr);
/** Whether this node's registration does not allow I/O, because of the arbiter or a fence. */
bool reservation_is_closed(const struct dsm_reservation *pr);
/** Whether the LUN depends on an arbiter, and stays closed until an unfence. */
bool reservation_is_preempted(const struct dsm_reservation *pr);
/** Discard the evidence of earlier preempts, because this node is being unfenced. */
void reservation_on_unfencing(struct dsm_reservation *pr);
/** Whether this member has returned to a LUN on which its cluster has no key any more. */
bool reservation_seems_retired(const struct dsm_reservation *pr);
/** Record if the cluster's keys were removed while this node was off. True if the record changed. */
bool reservation_note_abandoned(struct dsm_reservation *pr);
/** Whether the last read has shown a key of the other node @node. */
bool reservation_has_peer(const struct reservation_observed *facts, uint16_t node);
/** Add the nodes that have a key to the record. Returns true if it changed. */
bool reservation_note_peers(struct dsm_reservation *pr);
/** Whether the first reservation must wait for another node. If so, @why describes that. */
bool reservation_awaits_nodes(const struct dsm_reservation *pr, char why[REASON_SIZE]);
/** Whether this node maintains a reservation, and the LUN has none. */
bool reservation_is_missing(const struct dsm_reservation *pr);
/** Whether the LUN depends on an arbiter and has lost this node's key. */
bool reservation_must_rejoin(const struct dsm_reservation *pr);
/** Apply the membership in the configuration. */
void reservation_apply_membership(struct dsm_reservation *pr);
/** Stop I/O until the arbiter has been checked again. */
void reservation_close(struct dsm_reservation *pr);
/** Enter the state that the membership implies for a LUN that this node cannot use now. */
void reservation_enter_waiting(struct dsm_reservation *pr);
/** Whether the membership forbids registering further paths. */
bool reservation_is_barred(const struct dsm_reservation *pr);
/** Take the next step if reservation_is_barred() or reservation_must_rejoin(). */
bool reservation_on_nonmember(struct dsm_reservation *pr);
/** Take the next step on a closed LUN on which this node is registered. */
bool reservation_on_closed(struct dsm_reservation *pr);
/** Leave the LUN again if this node registered only for a fence. */
void reservation_end_temporary(struct dsm_reservation *pr);
/** Stop treating our key as one that exists only for a fence. */
void reservation_end_fence_only(struct dsm_reservation *pr);

/* nexus.c: registrations of individual nexuses */
struct dsm_reservation_nexus *reservation_nexus(struct dsm_reservation *pr, uint32_t path_id);
bool reservation_ready(const struct dsm_reservation *pr, const struct dsm_reservation_nexus *nexus);
/**
 * Return a nexus that can send a command now, or NULL. With @registered it must have our key.
 * Nexuses that failed to respond during the current request are chosen last.
 */
struct dsm_reservation_nexus *reservation_pick_nexus(struct dsm_reservation *pr, bool registered);
/**
 * Send the next command needed to register a nexus, or first update the record for it. Returns
 * false if no nexus needs anything.
 */
bool reservation_register_next(struct dsm_reservation *pr);
/** Whether @step can register our key on a nexus that did not have it. */
bool reservation_step_registers(enum reservation_step step);
/**
 * Unregister the next nexus; returns false if there is none. With @only_unconfirmed, only
 * unconfirmed registrations are removed. See reservation_withdraw() for one that holds the
 * reservation.
 */
bool reservation_unregister_next(struct dsm_reservation *pr, bool only_unconfirmed);
/** Whether a connected nexus may still be registered, to be unregistered after its backoff. */
bool reservation_has_registered(const struct dsm_reservation *pr);
/**
 * Prepare to preempt our own key, which moves the reservation to one path and unregisters all other
 * paths. Stops I/O on those paths and returns NULL. After a delay for that I/O to finish, the next
 * call returns the path on which to send the PREEMPT.
 */
struct dsm_reservation_nexus *reservation_prepare_move(struct dsm_reservation *pr);
/**
 * Remove stale registrations with one PREEMPT, if there is an old key or @registrations exceeds the
 * number of usable registered nexuses. Returns true if the command was sent.
 */
bool reservation_sweep(struct dsm_reservation *pr, uint32_t registrations);
/**
 * Preempt our own key if old sessions have left too many registrations, or if the host whose node
 * ID this node took over is still registered. Returns true while that is in progress.
 */
bool reservation_sweep_stale(struct dsm_reservation *pr);
/** Whether our key has registrations that reservation_sweep_stale() should remove. */
bool reservation_has_stale_keys(const struct dsm_reservation *pr);
/** Send @step for @goal, each time on another registered path. Returns false during a backoff. */
bool reservation_attempt(struct dsm_reservation *pr, enum reservation_goal goal,
			 enum reservation_step step);
/** Whether a path can preempt our key, and is certain to stay registered. */
bool reservation_can_preempt_own_key(const struct dsm_reservation *pr);
/** Send nothing on @nexus for an increasing delay. If @why is set, also mark it REFUSED. */
void reservation_backoff(struct dsm_reservation *pr, struct dsm_reservation_nexus *nexus,
			 const char *why);
void reservation_reset_nexuses(struct dsm_reservation *pr, enum dsm_registration registration);

/** Whether @generation precedes @other. PRGENERATION wraps at 2^32; only a restart decreases it. */
static inline bool reservation_is_before(uint32_t generation, uint32_t other)
{
	return generation - other > UINT32_MAX / 2;
}

/* unconfirmed.c */
/**
 * Return the generation offset: PRGENERATION minus the number of registrations. A new registration
 * increments both, whereas a PREEMPT increments PRGENERATION and adds none. So if the offset is
 * unchanged, no key was preempted.
 */
uint32_t reservation_gen_offset(const struct dsm_reservation *pr);
/** Account for a re-registration of our key, which also increments PRGENERATION. */
void reservation_note_reregister(struct dsm_reservation *pr);
/**
 * Add the registration that is about to be made on @nexus to the record. Returns false if the
 * record already covers it or does not need to.
 */
bool reservation_note_unconfirmed(struct dsm_reservation *pr, struct dsm_reservation_nexus *nexus);
/** Use the port of @registration, which predates all unconfirmed ones, as the earlier port. */
void reservation_set_earlier_port(struct dsm_reservation *pr,
				  const struct scsi_pr_registration *registration);
/** Whether @registration is on the earlier port, as noted by this daemon or a previous one. */
bool reservation_is_earlier_port(const struct dsm_reservation *pr,
				 const struct scsi_pr_registration *registration);
/** Clear the record's count if no registration is unconfirmed. Returns true if it changed. */
bool reservation_clear_unconfirmed(struct dsm_reservation *pr);
/** Count the unconfirmed registrations. */
uint32_t reservation_count_unconfirmed(const struct dsm_reservation *pr);
/** Whether READ FULL STATUS no longer lists a path that had our key during this join. */
bool reservation_seen_key_missing(const struct dsm_reservation *pr);
/**
 * Whether registrations made during this join were preempted. A path that had our key accepted a
 * new REGISTER, so either the LUN drops registrations with their session, or the key was preempted.
 * In the latter case, only registrations made since then remain.
 */
bool reservation_new_key_missing(const struct dsm_reservation *pr);
/** Whether a REGISTER got no response, so that it may have been or may still be executed. */
bool reservation_register_pending(const struct dsm_reservation *pr);
/** Count the paths that had our key during this join, including those that are now down. */
uint32_t reservation_count_seen(const struct dsm_reservation *pr);
/** Whether READ FULL STATUS lists no registration of this node, ignoring a duplicate node ID. */
bool reservation_status_lacks_key(const struct dsm_reservation *pr);
/** Whether all registrations of our key may come from REGISTERs that got no response. */
bool reservation_only_pending_keys(const struct dsm_reservation *pr);
/** Count the connected nexuses that are known to have our key. */
uint32_t reservation_count_registered(const struct dsm_reservation *pr);
/** Whether all registrations of our key may be newer than the last read, and so follow a fence. */
bool reservation_may_be_fenced(const struct dsm_reservation *pr);
/**
 * Determine whether this node was fenced: with READ FULL STATUS, or by testing a nexus that was
 * registered earlier. If neither works, remove the new registrations and check what remains.
 * Returns true if the state must be evaluated again, and false if a command was sent or a nexus is
 * in backoff.
 */
bool reservation_check_fenced(struct dsm_reservation *pr);
/**
 * After a preemption, test a confirmed nexus that READ FULL STATUS does not list. Returns true if
 * the test was sent or is waiting for the nexus.
 */
bool reservation_test_unlisted(struct dsm_reservation *pr);
/**
 * After PRGENERATION has restarted, test whether a path has kept its key. Returns true if the test
 * was sent or must wait.
 */
bool reservation_test_surviving_key(struct dsm_reservation *pr);
/** Accept the current state as the new baseline: this node was not fenced. */
void reservation_set_baseline(struct dsm_reservation *pr);
/**
 * Stop tracking unconfirmed registrations, because this node is known not to have been fenced or
 * starts again without registrations.
 */
void reservation_confirm_all(struct dsm_reservation *pr);
/**
 * Call reservation_confirm_all(), unless a REGISTER may still be executed. The last read of the
 * keys also covers paths that are down.
 */
void reservation_confirm_completed(struct dsm_reservation *pr);

/* duplicate-id.c */
/**
 * Check whether the existing registrations of our key now belong to another node. Returns true if a
 * command was sent (*@again is false) or the state must be evaluated again (*@again is true).
 */
bool reservation_check_duplicate_id(struct dsm_reservation *pr, bool *again);
/** Record reservation_gen_offset() for that check after a reboot. True if the record changed. */
bool reservation_note_offset(struct dsm_reservation *pr);

/* handover.c */
/** Return the vacant key of the cluster that @key belongs to. */
uint64_t reservation_vacant_key(uint64_t key);
/** Whether our key is the single holder of a registrants-only reservation. */
bool reservation_is_held(const struct dsm_reservation *pr);
/** Whether the vacant key holds the reservation, so that this node can acquire it. */
bool reservation_is_vacant(const struct dsm_reservation *pr);
/** Before leaving, pass the reservation to the vacant key. Returns true if a command was sent. */
bool reservation_hand_over(struct dsm_reservation *pr);
/**
 * Remove this node's unconfirmed registrations. If one of them holds the reservation, the
 * reservation is preserved, because other nodes may rely on it. Returns true if a command was sent.
 */
bool reservation_withdraw(struct dsm_reservation *pr);
/**
 * Remove the vacant key from a path that was not the holder. Returns true if a command was sent.
 */
bool reservation_clean_up(struct dsm_reservation *pr);
void reservation_on_vacated(struct dsm_reservation *pr, const struct dsm_reservation_nexus *nexus);
/** Whether the vacant key is still waiting for a new holder, or is being unregistered now. */
bool reservation_awaits_holder(struct dsm_reservation *pr);
/** Count the registrations of the vacant key if no peer exists to preempt them. */
uint32_t reservation_count_abandoned(const struct dsm_reservation *pr);
/**
 * Unregister a vacant key that was left on a path that then failed, or by a previous daemon.
 * Returns true if a command was sent.
 */
bool reservation_abandon_next(struct dsm_reservation *pr);
/** If it is time to check for a new holder, invalidate the state and return true. */
bool reservation_poll_holder(struct dsm_reservation *pr);

/* request.c */
void reservation_request_begin(struct dsm_reservation *pr,
			       const struct dsm_reservation_event *event);
/** Take the request's next step in a stable state. Returns true if the record changed. */
bool reservation_request_next(struct dsm_reservation *pr);
/** Whether this node has a confirmed registration, so that it can send any command. */
bool reservation_is_registered(const struct dsm_reservation *pr);
/** Whether a request is running that registers this node. */
bool reservation_request_joins(const struct dsm_reservation *pr);
/** Whether a LEAVE request is running. */
bool reservation_request_leaves(const struct dsm_reservation *pr);
/** If the running CLEAR request has removed all keys, complete it and return true. */
bool reservation_request_cleared(struct dsm_reservation *pr);
void reservation_request_tick(struct dsm_reservation *pr);
/** Send a command that changes the LUN for the request. Too many of them fail the request. */
void reservation_send_change(struct dsm_reservation *pr, enum reservation_step step,
			     struct dsm_reservation_nexus *through);
/** If @goal stays unmet, fail the request and return true. */
bool reservation_fail_if_unmet(struct dsm_reservation *pr, enum reservation_goal goal);
/** Describe the owner of @key. */
void reservation_describe(const struct dsm_reservation *pr, uint64_t key, char text[32]);
__attribute__((format(printf, 3, 4))) void reservation_request_finish(struct dsm_reservation *pr,
								      int result,
								      const char *format, ...);

/* fence.c */
/** Remember the state after a completed abort. Call it when the observed state is complete. */
void reservation_note_abort(struct dsm_reservation *pr);
/** Take the next step of a FENCE, CHECK_FENCE or PREEMPT. Returns like reservation_request_next(). */
bool reservation_preempt(struct dsm_reservation *pr);
/** Handle a request with ->may_register on a LUN that this node has left. */
bool reservation_preempt_unregistered(struct dsm_reservation *pr);
/** If the port groups report different keys, preempt what is possible and fail the request. */
bool reservation_preempt_split(struct dsm_reservation *pr);
