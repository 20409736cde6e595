/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Persistent reservations of one LUN on this node: register the node's key on every path before the
 * path handles I/O, maintain the cluster's reservation, fence peers, and detect being fenced.
 *
 * The state machine holds the observed state (the keys and reservation as last read, and the key
 * known on each nexus), an intent that survives restarts (struct dsm_reservation_record), and at
 * most one request from the administrator. After each event it takes the next step from the
 * observed state towards the intent, one SCSI command at a time. If the outcome of a command is
 * unknown, it rereads the state. It never repeats a command blindly, and no step relies on the
 * previous one.
 *
 *     action = dsm_reservation_handle(pr, &event);
 *     DSM_RESERVATION_DO_SEND:  execute dsm_reservation_command(), then send RESPONSE
 *     DSM_RESERVATION_DO_STORE: store the record, then send STORED; commands that depend on
 *         the record wait for that event
 *     DSM_RESERVATION_DO_UPDATE_IO:  call dsm_reservation_allows_io() and _blocked() again
 *
 * In a cluster with an arbiter, dsm-cluster.h coordinates the state machines of all LUNs.
 *
 * Source: SPC-4, "Persistent reservations model". Observed target behaviour is noted where it
 * matters.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/fault.h"

#include "pathd/dsm-verdict.h"
#include "pathd/policy.h"
#include "pathd/scsi-reserve.h"

#define DSM_RESERVATION_PATHS_MAX POLICY_PATHS_MAX
#define DSM_RESERVATION_BOOT_SIZE 40    /* boot ID as text, with NUL */
#define DSM_RESERVATION_NODES_MAX 128   /* pathd's limit on the other nodes of a cluster */
#define DSM_RESERVATION_GATEWAYS_MAX 32 /* pathd's limit on the gateways remembered per LUN */

/** This node's membership in the cluster, as last read from the arbiter; see dsm-cluster.h. */
enum dsm_membership {
	DSM_MEMBERSHIP_NONE,    /* the LUN does not depend on an arbiter */
	DSM_MEMBERSHIP_UNKNOWN, /* this node has not completed its registration on the arbiter */
	DSM_MEMBERSHIP_MEMBER,
	DSM_MEMBERSHIP_LOST,   /* the arbiter lost all keys */
	DSM_MEMBERSHIP_OUT,    /* it has left, cannot join, or was fenced before this boot */
	DSM_MEMBERSHIP_FENCED, /* it was fenced during this boot */
};

/** Whether this node is not a member, and becomes one only through a command. */
static inline bool dsm_membership_is_out(enum dsm_membership membership)
{
	return membership == DSM_MEMBERSHIP_LOST || membership == DSM_MEMBERSHIP_OUT ||
	       membership == DSM_MEMBERSHIP_FENCED;
}

/** What a LUN means for a fence. */
enum dsm_reservation_role {
	DSM_ROLE_REQUIRED,
	DSM_ROLE_OPTIONAL, /* a fence may skip it while it is unreachable */
	DSM_ROLE_ARBITER,
};

/** How a fence handles commands of the fenced node that the LUN has already accepted. */
enum dsm_reservation_abort {
	DSM_RESERVATION_ABORT_RESET,   /* PREEMPT AND ABORT; if unsupported, reset the LUN */
	DSM_RESERVATION_ABORT_REQUIRE, /* PREEMPT AND ABORT; if unsupported, fail */
	DSM_RESERVATION_ABORT_NONE,    /* PREEMPT AND ABORT; if unsupported, only preempt */
};

/** How a fence ensured that the fenced node's outstanding commands have finished. */
enum dsm_reservation_abort_method {
	DSM_ABORT_METHOD_NONE,    /* it did not: ABORT_NONE, or not a fence */
	DSM_ABORT_METHOD_PREEMPT, /* PREEMPT AND ABORT */
	DSM_ABORT_METHOD_RESET,   /* LOGICAL UNIT RESET */
	DSM_ABORT_METHOD_FLUSH,   /* SYNCHRONIZE CACHE, see ->checks_at_execution */
};

/** The IDs of cluster nodes. */
struct dsm_node_list {
	bool unknown; /* the list cannot be read, so any node may be in it */
	size_t count;
	uint16_t nodes[DSM_RESERVATION_NODES_MAX + 1];
};

static inline void dsm_node_list_add(struct dsm_node_list *list, uint16_t node)
{
	if (list->count < sizeof(list->nodes) / sizeof(list->nodes[0]))
		list->nodes[list->count++] = node;
	else
		list->unknown = true;
}

static inline bool dsm_node_list_has(const struct dsm_node_list *list, uint16_t node)
{
	for (size_t i = 0; i < list->count; i++)
		if (list->nodes[i] == node)
			return true;
	return false;
}

/** Whether a LUN has users that may predate a fence of this node; see dsm/pr/cluster/old-users.c. */
enum dsm_old_users {
	DSM_OLD_USERS_NONE,
	DSM_OLD_USERS_UNKNOWN,
	DSM_OLD_USERS_FOUND,
};

struct dsm_reservation_config {
	uint64_t key;           /* cluster ID and node ID; never 0 */
	enum scsi_pr_type type; /* type to maintain; NONE: 7 if supported, otherwise 5 */
	/*
	 * Maintain a reservation. If false, only register keys and leave reserving to other
	 * software; while the LUN is not reserved, it may then be used without a key.
	 */
	bool reserve;
	/* The first reservation waits until these nodes have a key; may be NULL. Not owned. */
	const struct dsm_node_list *awaited;
	bool join;      /* register on a new LUN; false: wait for a JOIN request */
	bool permanent; /* the configuration makes it a cluster disk, so it cannot be retired */
	bool aptpl;     /* set APTPL if supported, so that keys survive a power loss */
	enum dsm_reservation_abort abort;
	enum dsm_membership membership;
	enum dsm_reservation_role role;
	enum dsm_old_users old_users; /* they prevent the first registration on a reserved LUN */
	/*
	 * The LUN checks reservations when it starts to execute a command, not when it receives it.
	 * A fence then sends a plain PREEMPT and waits for SYNCHRONIZE CACHE; ->abort is ignored.
	 */
	bool checks_at_execution;
	/*
	 * After a restart, the LUN reports a key preserved by APTPL only once its node logs in
	 * again. Until then no command finds that key.
	 */
	bool hides_aptpl_keys;
	bool access_by_name; /* it confuses the registrations of hosts with one initiator name */
	bool inherits_keys;  /* a login can get the stale registration of any host */
	bool shifts_keys;    /* removing a registration gives other nexuses the wrong keys */
	bool preempt_keeps_sender; /* preempting one's own key never unregisters the sending path */
	bool preempt_keeps_holder; /* the same, but only under an all-registrants reservation */
	bool preempt_reports_clear;  /* a preempt raises the unit attention of a CLEAR */
	uint32_t check_interval_ms;  /* interval for reading the keys; at least 1000 */
	uint32_t command_timeout_ms; /* for PERSISTENT RESERVE OUT; default 20000 */
	const char *boot_id;         /* the node's current boot ID */
};

/** The state that this node intends to have on the LUN. */
enum dsm_reservation_intent {
	DSM_RESERVATION_NEW,          /* not decided yet */
	DSM_RESERVATION_UNREGISTERED, /* unregistered */
	DSM_RESERVATION_REGISTERED,   /* registered on every path */
	DSM_RESERVATION_FENCED,       /* its key was preempted */
	/*
	 * When first seen, the LUN had keys of another cluster (FOREIGN), or another node had
	 * registered this node's key (DUPLICATE_ID). JOIN, UNFENCE or a change of this node's key
	 * clears these.
	 */
	DSM_RESERVATION_FOREIGN,
	DSM_RESERVATION_DUPLICATE_ID,
	DSM_RESERVATION_LOST, /* the LUN lost our registrations */
};

/** What this node's registration is for. Only FENCE_ONLY matters without an arbiter. */
enum dsm_reservation_use {
	DSM_USE_CLOSED,     /* no I/O until the arbiter has been checked */
	DSM_USE_OPEN,       /* the arbiter was checked, and a path has been up ever since */
	DSM_USE_FENCE_ONLY, /* no I/O; after the fence, the key stays if the reservation needs it */
	DSM_USE_PREEMPTED,  /* there is evidence of a preempt: do not register before an unfence */
	DSM_USE_UNFENCED,   /* closed; evidence of a preempt may predate the last unfence */
	DSM_USE_RETURNING,  /* like UNFENCED, and the other nodes may have retired the LUN */
};

/** Return the bit of @node in dsm_reservation_record.seen_nodes. Several nodes share one bit. */
static inline uint64_t dsm_node_bit(uint16_t node)
{
	return UINT64_C(1) << node % 64;
}

/** Persistent state, stored by WWID and written before the step that it describes. Plain data. */
struct dsm_reservation_record {
	enum dsm_reservation_intent intent;
	uint64_t key;           /* registered or about to be; 0: none */
	uint64_t old_key;       /* previous key that may still be registered; 0: none */
	enum scsi_pr_type type; /* reservation type to maintain; NONE: none */
	bool confirmed;         /* ->key was seen on the LUN since the intent became REGISTERED */
	bool reserves;          /* the wait for the first reservation is over */
	uint64_t seen_nodes;    /* the other nodes whose key was ever seen; only with an arbiter */
	enum dsm_reservation_use use;
	uint32_t generation;                     /* PRGENERATION at the last confirmation */
	char boot_id[DSM_RESERVATION_BOOT_SIZE]; /* boot ID when the record was written */
	/* Upper bound on unconfirmed registrations; see dsm/pr/lun/unconfirmed.c. */
	uint32_t unconfirmed;
	uint32_t confirmed_offset; /* private: see reservation_gen_offset() */
	uint64_t earlier_port; /* private: a port registered before the unconfirmed ones, or 0 */
	/* gateways that were seen to share their keys; unused entries are 0 */
	uint32_t gateways[DSM_RESERVATION_GATEWAYS_MAX];
};

/** The current state, as reported to users and programs. */
enum dsm_reservation_state {
	DSM_RESERVATION_STATE_UNKNOWN,      /* the keys have not been or cannot be read */
	DSM_RESERVATION_STATE_UNREGISTERED, /* intentionally unregistered */
	DSM_RESERVATION_STATE_JOINING,      /* registering */
	DSM_RESERVATION_STATE_JOINED,       /* registered on all usable paths */
	DSM_RESERVATION_STATE_LEAVING,
	DSM_RESERVATION_STATE_FENCED,
	DSM_RESERVATION_STATE_FOREIGN,      /* has another cluster's keys; left unchanged */
	DSM_RESERVATION_STATE_DUPLICATE_ID, /* another node uses this node ID; left unchanged */
	DSM_RESERVATION_STATE_LOST,         /* the LUN lost all keys; waiting for JOIN */
	DSM_RESERVATION_STATE_BLOCKED,      /* by a SCSI-2 reservation, too many keys or a user */
	DSM_RESERVATION_STATE_UNSUPPORTED,  /* the LUN has no persistent reservations */
	DSM_RESERVATION_STATE_SPLIT,        /* the paths report different keys */
};

/** Whether this node's key is registered on a nexus. */
enum dsm_registration {
	DSM_REGISTRATION_UNKNOWN,
	DSM_REGISTRATION_NO,
	DSM_REGISTRATION_YES,     /* REGISTER succeeded or key seen; I/O waits for READ KEYS */
	DSM_REGISTRATION_REFUSED, /* it has another key, or REGISTER failed; retried later */
};

struct dsm_reservation_path {
	uint32_t id;    /* chosen by the caller; never reused for another path */
	uint32_t nexus; /* current nexus number, see plane.h; 0: not connected */
	/* The initiator port, as READ FULL STATUS reports it. */
	const char *initiator; /* iSCSI name; must outlive the path; NULL: unknown */
	uint8_t isid[6];       /* valid if ->initiator is set */
	bool has_relative_port;
	uint16_t relative_port;
	/*
	 * Identifies the target and portal, also across reboots; never 0. Two gateways may export
	 * the same volume with the same port group ID, and still keep separate keys.
	 */
	uint32_t gateway;
	bool adopted; /* its session was established before this daemon started */
	bool has_port_group;
	uint16_t port_group;
};

/** Reservation state of one path. Read-only for callers. */
struct dsm_reservation_nexus {
	struct dsm_reservation_path path;
	enum dsm_registration registration;
	bool confirmed;           /* our key was read back since it became YES: ready for I/O */
	bool io_allowed;          /* cached result of dsm_reservation_allows_io() */
	bool has_old_key;         /* registered with the record's old key */
	uint8_t guess;            /* private: the key it may have, enum reservation_guess */
	uint8_t unconfirmed_regs; /* private: unconfirmed registrations since its last login */
	uint8_t earlier_unconfirmed_regs; /* private: unconfirmed ones from earlier logins */
	bool register_pending; /* private: a REGISTER got no response and may still execute */
	bool key_seen;         /* private: our key was registered or seen on it in this join */
	bool had_key;          /* private: it was confirmed at some time since its last login */
	bool on_earlier_port;  /* private: key seen at the last read; none registered since */
	uint8_t group;         /* private: progress of comparing its port group */
	bool group_has_own_key,
		group_has_peer_key; /* private: that group lists our key, the key to preempt */
	bool unresponsive;          /* private: no response to its last command in this request */
	bool listed;        /* private: the last READ FULL STATUS lists our key on its port */
	uint8_t listing;    /* private: enum reservation_listing */
	uint64_t since_ms;  /* private: when it was attached */
	bool all_ports;     /* private: its key was registered with ALL_TG_PT */
	uint8_t conflicts;  /* RESERVATION CONFLICTs on I/O although it has our key */
	uint8_t attentions; /* private: unit attentions since the state was last stable */
	uint64_t backoff_until_ms; /* private: send nothing on it before this time */
	uint32_t nexus_backoff_ms;
	char reason[64]; /* human-readable reason for REFUSED, or "" */
};

/** Requests from the administrator, see pathctl(1). */
enum dsm_reservation_op {
	DSM_RESERVATION_JOIN,    /* register; refused if fenced; needed after LOST */
	DSM_RESERVATION_UNFENCE, /* like JOIN, but also if fenced; replaces any key on a nexus */
	DSM_RESERVATION_LEAVE,   /* unregister on all paths */
	DSM_RESERVATION_RESERVE, /* reserve with ->type; NONE: the configured type */
	DSM_RESERVATION_RELEASE,
	DSM_RESERVATION_PREEMPT,     /* preempt ->key */
	DSM_RESERVATION_FENCE,       /* preempt ->key, abort its commands and verify the result */
	DSM_RESERVATION_CLEAR,       /* remove all keys and the reservation */
	DSM_RESERVATION_REKEY,       /* change from the registered key to the configured key */
	DSM_RESERVATION_VERIFY,      /* reread everything; changes nothing */
	DSM_RESERVATION_CHECK_FENCE, /* fail if a fence would fail now; changes nothing */
};

struct dsm_reservation_request {
	enum dsm_reservation_op op;
	uint64_t key;           /* another node's: for PREEMPT, FENCE, and CHECK_FENCE (0: any) */
	enum scsi_pr_type type; /* RESERVE: type to use; RELEASE: required type, NONE: any */
	bool force;             /* override a refusal; its message describes the risk */
	uint64_t deadline_ms;   /* extends the time limit of 25 s until then; 0: it does not */
	/* The remaining members are set by dsm-cluster.h. All but the first apply to FENCE. */
	bool revives;      /* JOIN: register even if the LUN seems retired */
	bool may_register; /* register temporarily if this node has left the LUN */
	/* Do nothing unless READ KEYS lists ->key. -EAGAIN: it is back, so reread the arbiter. */
	bool only_if_listed;
	bool never_hidden; /* the LUN cannot be hiding ->key; see ->hides_aptpl_keys */
	const struct dsm_node_list *nodes; /* CHECK_FENCE: the possible victims, or NULL; not owned */
};

enum dsm_reservation_event_kind {
	DSM_RESERVATION_PATH_UP,   /* ->path is verified on this nexus and accepts commands */
	DSM_RESERVATION_PATH_DOWN, /* ->path.id */
	DSM_RESERVATION_PATH_GONE, /* ->path.id was removed */
	DSM_RESERVATION_RESPONSE,  /* the command completed: ->outcome, ->data */
	DSM_RESERVATION_STORED,    /* the record was written, or ->error is set */
	/*
	 * A reservation conflict or unit attention: the observed state may be stale. ->path.id is
	 * the path, or 0.
	 */
	DSM_RESERVATION_SUSPECT,
	DSM_RESERVATION_REQUEST,   /* ->request; only while no request is running */
	DSM_RESERVATION_ABORT,     /* fail the running request with -ENODATA */
	DSM_RESERVATION_REREAD,    /* read the keys again */
	DSM_RESERVATION_ADMIT,     /* the reply to DSM_NEED_ADMIT */
	DSM_RESERVATION_OPEN,      /* the reply to DSM_NEED_OPEN */
	DSM_RESERVATION_CLOSE,     /* stop I/O until the arbiter has been checked again */
	DSM_RESERVATION_UNFENCING, /* this node is being unfenced, on all LUNs */
	DSM_RESERVATION_RETURNING, /* it joins a cluster that has been running without it */
	DSM_RESERVATION_CONFIG,    /* the configuration was changed in place */
	DSM_RESERVATION_TICK,      /* the time from dsm_reservation_wake() was reached */
};

struct dsm_reservation_event {
	enum dsm_reservation_event_kind kind;
	uint64_t now_ms;
	struct dsm_reservation_path path;
	struct dsm_outcome outcome; /* ->command is ignored */
	const uint8_t *data;
	size_t data_length;
	int error;      /* STORED: 0 or a negative errno */
	bool conflict;  /* SUSPECT: I/O on ->path got RESERVATION CONFLICT */
	bool preempted; /* SUSPECT: unit attention 2Ah/03h or 2Ah/05h */
	bool cleared;   /* SUSPECT: it was 2Ah/03h, which reports a CLEAR */
	const struct dsm_reservation_request *request;
	/* REQUEST: the gateways that should provide a path but are unreachable; copied */
	const uint32_t *absent_gateways;
	size_t absent_gateway_count;
};

/** Actions for the caller, as bits. */
enum dsm_reservation_todo {
	DSM_RESERVATION_DO_SEND = 1 << 0,
	DSM_RESERVATION_DO_STORE = 1 << 1,
	DSM_RESERVATION_DO_UPDATE_IO = 1 << 2,
	DSM_RESERVATION_DO_LOG = 1 << 3,  /* ->state or ->reason changed */
	DSM_RESERVATION_DO_DONE = 1 << 4, /* the request finished: dsm_reservation_result() */
	DSM_RESERVATION_DO_SAVE_KEYS =
		1 << 5, /* the response is READ KEYS data: store it for display */
};

struct dsm_reservation_command {
	uint32_t path_id;
	bool reset; /* send LOGICAL UNIT RESET instead of a CDB; GOOD means success */
	uint8_t cdb[SCSI_CDB_SIZE];
	uint8_t cdb_length;
	uint8_t data_out[SCSI_PR_OUT_BYTES];
	uint8_t data_out_length; /* 0: no data-out */
	uint32_t data_in_length; /* 0 .. SCSI_PR_IN_MAX */
	uint32_t timeout_ms;
};

/*
 * The result of a request is 0 or one of these:
 *   -EKEYREVOKED   this node is fenced
 *   -EKEYREJECTED  the LUN belongs to another cluster, or another node uses this node ID
 *   -ENOKEY        not registered, fenced by a faster peer, or the LUN lost its keys
 *   -ENODATA       the LUN cannot be read now, or the outcome is unknown
 *   -EOPNOTSUPP    the LUN does not support the operation
 *   -EBADE         conflict: already reserved, different type or different key
 *   -EBUSY         refused, but ->force would override that
 *   -EIO           the record could not be stored, or a fence could not abort the peer's commands
 */

struct dsm_reservation;

/** Return the size of struct dsm_reservation. It owns no other memory. */
size_t dsm_reservation_size(void);

/**
 * dsm_reservation_init - initialize a state machine in dsm_reservation_size() zeroed bytes.
 * @config: must outlive the state machine; to change it, modify it in place and send CONFIG
 * @record: as last stored; NULL if there is none
 */
void dsm_reservation_init(struct dsm_reservation *pr, const struct dsm_reservation_config *config,
			  const struct dsm_reservation_record *record, uint64_t now_ms);

/**
 * dsm_reservation_handle - process one event and return a mask of enum dsm_reservation_todo.
 *
 * An event that does not apply to the current state is ignored. Never blocks or allocates.
 */
uint32_t dsm_reservation_handle(struct dsm_reservation *pr,
				const struct dsm_reservation_event *event);

/** Apply UNFENCING or RETURNING to a LUN without a state machine. True if @record changed. */
bool dsm_reservation_update_record(struct dsm_reservation_record *record,
				   enum dsm_reservation_event_kind kind);

/**
 * Whether STORED must wait until @record would survive a reboot. Any other record only has to reach
 * the next daemon of this boot. @stored: the last record that was stored successfully
 */
bool dsm_reservation_needs_database(const struct dsm_reservation *pr,
				    const struct dsm_reservation_record *record,
				    const struct dsm_reservation_record *stored);
/** Update @record, which is from the state database, with its copy from the run state. */
void dsm_reservation_merge_record(struct dsm_reservation_record *record,
				  const struct dsm_reservation_record *copy);

/** Whether the reservation state allows I/O on this path and nexus. */
bool dsm_reservation_allows_io(const struct dsm_reservation *pr, uint32_t path_id, uint32_t nexus);

/**
 * Whether I/O must fail immediately with a reservation conflict. True if this node is fenced, or
 * unregistered on a LUN that requires a key. False while the state is unknown; I/O then waits for a
 * path.
 */
bool dsm_reservation_blocked(const struct dsm_reservation *pr);

/** What a LUN waits for. A permission needs a read of the arbiter that begins after the snapshot. */
enum dsm_reservation_need {
	DSM_NEED_NOTHING,
	DSM_NEED_ADMIT,    /* permission to register: this node is a member */
	DSM_NEED_OPEN,     /* permission for I/O: this node and all ->peers are members */
	DSM_NEED_NO_USERS, /* ->old_users of its configuration must become NONE */
};

/**
 * The keys at the last time when the state machine had nothing left to do. Only then is it certain
 * that this node's key was not merely restored by a path that registered just after a fence.
 */
struct dsm_reservation_snapshot {
	uint32_t read;  /* number of the READ KEYS that it is based on; 0: none yet */
	uint32_t epoch; /* incremented when the keys or ->need change */
	enum dsm_reservation_state state;
	enum dsm_reservation_need need;
	bool registered; /* this node can preempt keys */
	bool complete;   /* ->peers lists all nodes, and applies to all paths */
	uint32_t generation;
	uint32_t registrations;
	uint64_t digest;                           /* private */
	uint16_t peers[DSM_RESERVATION_NODES_MAX]; /* other nodes of this cluster that have a key */
	size_t peer_count;
};

/** The current state; valid until the next event. */
struct dsm_reservation_view {
	enum dsm_reservation_state state;
	const char *reason;  /* one phrase, or "" */
	const char *failure; /* describes a command that keeps failing, or NULL */
	const struct dsm_reservation_record *record;
	bool keys_known; /* the next four fields hold the last values read */
	uint32_t generation;
	uint32_t registrations; /* of all nodes */
	uint32_t own_registrations;
	uint32_t peer_registrations; /* of the other nodes of this cluster */
	bool reservation_known;
	struct scsi_pr_reservation reservation;
	const struct dsm_reservation_nexus *nexuses;
	size_t nexus_count;
	uint64_t last_response_ms; /* time of the LUN's last response; 0: never */
	uint32_t checks;           /* incremented when the recheck after a SUSPECT event finishes */
	bool checking;             /* that recheck is in progress */
	bool busy;                 /* a command or a write of the record is outstanding */
	uint64_t foreign_key;      /* a key from outside this cluster; 0: none */
	uint16_t same_name_node;   /* with ->access_by_name: a node with our initiator name, or 0 */
	uint32_t reads;            /* number of READ KEYS commands sent */
	bool awaits_open;          /* registered, but the arbiter has not allowed I/O yet */
	bool may_open;             /* open, or about to open without another OPEN event */
	bool peer_key_absent;      /* the LUN has confirmed that it lacks the last request's key */
	bool seems_retired;        /* it stays unregistered until a key of this cluster appears */
	bool aptpl;         /* the LUN preserves its keys across a restart, if ->keys_known */
	bool inherits_keys; /* as configured */
	const struct dsm_reservation_snapshot *snapshot;
};
void dsm_reservation_view(const struct dsm_reservation *pr, struct dsm_reservation_view *out);

/** Return the command to execute after DO_SEND; valid until its RESPONSE event. */
const struct dsm_reservation_command *dsm_reservation_command(const struct dsm_reservation *pr);
/** Get the time of the next TICK. Returns false if no timer is needed. */
bool dsm_reservation_wake(const struct dsm_reservation *pr, uint64_t *wake_ms);
/** Whether a request is running. */
bool dsm_reservation_has_request(const struct dsm_reservation *pr);

/**
 * After DO_DONE, return the result of the last request (see above). @text describes it and is never
 * NULL.
 */
int dsm_reservation_result(const struct dsm_reservation *pr, const char **text);
/** Return how the last request terminated the fenced node's commands. */
enum dsm_reservation_abort_method dsm_reservation_abort_method(const struct dsm_reservation *pr);
/** Whether the last request was a successful FENCE or PREEMPT of a key that was registered. */
bool dsm_reservation_removed_key(const struct dsm_reservation *pr);

/**
 * Whether the LUN may have preserved @key across a restart without listing it until its owner logs
 * in again. False if the key has been seen since.
 */
bool dsm_reservation_may_hide(const struct dsm_reservation *pr, uint64_t key);

/** Return "joined", "fenced", …; never NULL. */
const char *dsm_reservation_state_name(enum dsm_reservation_state state);
