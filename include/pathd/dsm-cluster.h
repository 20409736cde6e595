/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Coordinates the reservation state machines (dsm-reservation.h) of all LUNs of one node: queues the
 * administrator's commands, and derives cluster membership from the arbiter.
 *
 * The arbiter is a LUN that all nodes share. A node is a member exactly while its key is registered
 * there. docs/explanation/reservations.md explains the rules:
 * - A fence preempts the key on the arbiter first, which decides any race, then on the other LUNs.
 *   That includes every LUN that shows the key, even if it is no cluster disk of this node.
 *   It fails if a cluster disk has never shown that key, but has one of an unknown owner.
 * - Before a node registers on another LUN, and again before it sends I/O there, it reads the
 *   arbiter. It removes the keys of nodes that are not members, also from LUNs that are open.
 * - A LUN is first reserved when all listed nodes that are not fenced have a key there. Once the
 *   arbiter is reserved, only members and former members are awaited.
 * - If the arbiter loses its keys, the former members are not treated as fenced.
 * - A node that may have been fenced during this boot registers again only after a reboot.
 * - A node does not first register on a reserved LUN that it has been using without a key.
 *
 * After each event of a LUN's state machine, and after changing a LUN's inputs, call
 * dsm_cluster_touch(). Then, and at ->wake_ms, execute the actions of dsm_cluster_next() until it
 * returns false. No function blocks or allocates. The caller owns all structs; members that are not
 * described as inputs are read-only.
 */
#pragma once

#include "base/list.h"

#include "pathd/dsm-reservation.h"

#define DSM_CLUSTER_COMMANDS_MAX 64 /* one bit each in dsm_cluster_lun.queued */
#define DSM_CLUSTER_WAIT_MS 10000   /* how long a command waits for a LUN to appear or open */
#define DSM_CLUSTER_MISSING_MS 500  /* how long a fence waits for an optional LUN that fails */
#define DSM_CLUSTER_FENCED_MS 1000  /* how long a fenced node fails I/O before it is unfenced */
#define DSM_CLUSTER_READ_MS 2000    /* how long a fence waits for the keys of an unlisted LUN */
#define DSM_CLUSTER_USERS_MS 3000   /* how long a leave waits for the users of a map to exit */

/** What this node knows about another node. The values are stored. */
enum dsm_node_state {
	DSM_NODE_UNKNOWN, /* never seen on the arbiter */
	DSM_NODE_MEMBER,
	DSM_NODE_REMOVED, /* it was fenced or has left */
	DSM_NODE_FORMER,  /* it lacks a key on the arbiter through no fence, and may be running */
};

/** The other nodes that were seen on the arbiter. Stored; plain data. */
struct dsm_roster {
	bool known;                                /* the arbiter has been read */
	uint32_t generation;                       /* its PRGENERATION at that time */
	uint16_t nodes[DSM_RESERVATION_NODES_MAX]; /* node IDs; 0: unused entry */
	uint8_t states[DSM_RESERVATION_NODES_MAX]; /* enum dsm_node_state */
};

/** Why this node must reboot before it registers again. A higher value takes precedence. */
enum dsm_reboot {
	DSM_REBOOT_NONE,
	DSM_REBOOT_KEYS_LOST,   /* a fence leaves no trace on a LUN that has lost its keys */
	DSM_REBOOT_LEFT_IN_USE, /* it has left the arbiter although a cluster disk had users */
	DSM_REBOOT_DISK_ADDED,  /* a plain LUN became a cluster disk while it was not a member */
	DSM_REBOOT_FENCED,
};

enum dsm_plain_mode {
	DSM_PLAIN_NO, /* the LUN is a cluster disk */
	DSM_PLAIN_MAY_JOIN,
	DSM_PLAIN_MAY_NOT_JOIN, /* this node must not register there, so it cannot fence there */
	DSM_PLAIN_NO_MAP,       /* likewise, because it has the LUN only as a plain disk */
};

/** What a fence must know about a LUN that is not a cluster disk of this node. */
struct dsm_plain_lun {
	enum dsm_plain_mode mode;
	struct dsm_node_list nodes; /* the other nodes whose keys it has last shown */
	uint64_t read_ms; /* when the last READ KEYS that it completed or rejected was sent */
};

struct dsm_cluster_command;

struct dsm_cluster_lun {
	/* Inputs. */
	struct dsm_reservation *pr; /* NULL: a plain LUN, or one that has not appeared yet */
	struct dsm_plain_lun plain; /* used if ->pr is NULL */
	bool reachable;             /* a path is in service */
	bool optional;              /* commands for all LUNs may skip it while it is unreachable */
	bool absent;                /* every target that presented it reports that it is gone */
	uint64_t seen_nodes;        /* as in its stored record; used if ->pr is NULL */
	bool leaving;               /* it no longer uses reservations, and accepts only LEAVE */
	bool scsi2;     /* it translates SCSI-2 reservations, so a reset removes its key */
	bool was_plain; /* it had no key of this cluster in this boot; see dsm_cluster_sees_fences() */
	bool users_accepted; /* the administrator has overridden the search for old users */
	/* The reply to DSM_CLUSTER_FIND_USER. */
	enum dsm_old_users found;
	const char *user; /* describes ->found unless that is NONE */

	struct list node;  /* in dsm_cluster.luns */
	struct list dirty; /* in dsm_cluster.dirty, or unlinked */
	uint64_t queued;   /* bit i: dsm_cluster.commands[i] has not finished on this LUN */
	uint64_t repeated; /* likewise: it has started a second time on this LUN */
	bool busy;         /* ->request is running, or its result has not been processed */
	struct dsm_cluster_command *command; /* of ->request; NULL: it removes a non-member's key */
	struct dsm_reservation_request request;
	uint32_t config_version; /* dsm_cluster.config_version at its last CONFIGURE action */
	uint32_t epoch;          /* of its snapshot when ->needed_read was set */
	uint32_t needed_read;    /* the first read of the arbiter that began after that snapshot */
	uint64_t reread_ms;      /* when a command last requested a new read of its keys */
	uint32_t fresh_read;     /* the number of that read */
	uint64_t user_ms;        /* time of its last DSM_CLUSTER_FIND_USER action */
	uint64_t search_ms;      /* since when it needs a search for old users; 0: it does not */
	enum dsm_old_users old_users; /* the result of that search */
	uint64_t retry_ms;    /* after a failure, remove no non-member's key until then; or 0 */
	uint16_t fenced_peer; /* a non-member whose key this node could not remove; 0: none */
};

enum dsm_cluster_phase {
	DSM_CLUSTER_ARBITER_FIRST,
	DSM_CLUSTER_LUNS,
	DSM_CLUSTER_ARBITER_LAST,
	DSM_CLUSTER_FINISHED,
};

struct dsm_cluster_command {
	/* Inputs. */
	struct dsm_reservation_request request;
	struct dsm_cluster_lun *lun; /* NULL: all LUNs */
	struct dsm_node_list nodes;  /* the node list for a fence; empty: dsm_cluster.listed */
	bool only_if_unused;         /* LEAVE: refuse a registered LUN whose map is in use */
	bool without_reboot;         /* UNFENCE: the administrator overrides enum dsm_reboot */

	size_t slot;       /* index in dsm_cluster.commands */
	uint64_t sequence; /* order of submission */
	enum dsm_cluster_phase phase;
	bool started;      /* the phase has been queued on its LUNs */
	uint64_t phase_ms; /* when the phase began */
	size_t pending;    /* LUNs on which the phase has not finished */
	unsigned int repeats;
	bool failed;      /* on at least one LUN */
	bool won;         /* a fence has found its own key on the arbiter, but not the victim's */
	bool readmits;    /* a join or an unfence has found that this node was not a member */
	bool removed_key; /* it has found and removed the key of its request */
	bool applied;     /* to at least one LUN that was not skipped */
	int result;       /* an error of the command as a whole, which ->text describes; or 0 */
	const char *text;
};

struct dsm_cluster {
	const char *boot_id;
	bool has_arbiter;                /* one is configured */
	struct dsm_cluster_lun *arbiter; /* NULL: it has not appeared */
	enum dsm_membership membership;
	uint64_t key;            /* this node's key on the arbiter; 0: none */
	uint32_t config_version; /* incremented when the members above change */
	uint64_t fenced_ms;      /* when the membership became FENCED */
	bool was_member;         /* the arbiter's record is from this boot */
	enum dsm_reboot reboot;  /* the caller keeps this for the next daemon of this boot */
	struct dsm_roster roster;
	bool roster_dirty;
	struct dsm_node_list listed;  /* all nodes of the cluster */
	struct dsm_node_list awaited; /* those that a first reservation waits for */
	uint32_t broadcasts;          /* bit i: the event of kind i is due for all LUNs */
	uint32_t processed_read;      /* the arbiter's snapshot that the roster reflects */
	enum dsm_reservation_state processed_state;
	uint32_t wanted_read;    /* the highest ->needed_read that a LUN waits for */
	uint32_t requested_read; /* the read that the last REREAD event was to cause */
	struct list luns;
	struct list dirty;
	struct dsm_cluster_command *commands[DSM_CLUSTER_COMMANDS_MAX];
	uint64_t slots; /* bit i: ->commands[i] is in use */
	uint64_t sequence;
	uint64_t now_ms;
	uint64_t wake_ms;          /* call dsm_cluster_next() at this time; UINT64_MAX: never */
	char text[FAULT_TEXT_MAX]; /* holds the ->text of the last action */
};

enum dsm_cluster_action_kind {
	DSM_CLUSTER_FEED,      /* pass ->event to the state machine of ->lun */
	DSM_CLUSTER_CONFIGURE, /* apply dsm_cluster_fill_config() to ->lun, and send it CONFIG */
	DSM_CLUSTER_STORE,     /* write the roster to disk; nothing waits for that */
	/*
	 * Set ->lun->found and ->lun->user. For ->command, which is a leave, the arbiter stands for
	 * all cluster disks. Without one, search for old users, and only since ->lun->search_ms.
	 */
	DSM_CLUSTER_FIND_USER,
	DSM_CLUSTER_RESULT,  /* ->lun->request has finished with ->result */
	DSM_CLUSTER_REFUSED, /* ->command fails on ->lun with ->result */
	DSM_CLUSTER_SKIPPED, /* ->command does not apply to ->lun */
	/*
	 * ->command skips ->lun, which is absent, or optional and unreachable. For a fence, store
	 * that the LUN is not open before you report the success.
	 */
	DSM_CLUSTER_MISSING,
	/* Send ->event to all state machines, and dsm_reservation_update_record() all other LUNs. */
	DSM_CLUSTER_BROADCAST,
	DSM_CLUSTER_READ_KEYS, /* read the keys of ->lun now, and then update ->lun->plain */
	DSM_CLUSTER_DECLARE,   /* make the plain ->lun a cluster disk, and set ->lun->pr */
	DSM_CLUSTER_REPORT,    /* ->lun->fenced_peer has changed */
	DSM_CLUSTER_DONE,      /* ->command has finished, and the caller may free it */
};

struct dsm_cluster_action {
	enum dsm_cluster_action_kind kind;
	struct dsm_cluster_lun *lun;
	struct dsm_cluster_command *command; /* RESULT: NULL if a non-member's key was removed */
	struct dsm_reservation_event event;
	int result;       /* 0, or an error of dsm-reservation.h */
	const char *text; /* describes ->result; valid until the next event or action */
};

/** Initialize @cluster without an arbiter. @boot_id must outlive it. */
void dsm_cluster_init(struct dsm_cluster *cluster, const char *boot_id);

/**
 * dsm_cluster_configure - start to use another arbiter, or none.
 * @roster: as stored for that arbiter; NULL: none is stored
 * @record: the arbiter's stored record, which applies until the LUN appears; may be NULL
 */
void dsm_cluster_configure(struct dsm_cluster *cluster, bool has_arbiter,
			   const struct dsm_roster *roster,
			   const struct dsm_reservation_record *record, uint64_t now_ms);

/** Set the list of all nodes of the cluster. It is empty at first. */
void dsm_cluster_set_nodes(struct dsm_cluster *cluster, const struct dsm_node_list *nodes);

/** Return why this node must reboot before it registers on @lun or, with NULL, on any LUN. */
enum dsm_reboot dsm_cluster_reboot_reason(const struct dsm_cluster *cluster,
					  const struct dsm_cluster_lun *lun);
/** Raise ->reboot to @reason, for example to the value that the previous daemon had. */
void dsm_cluster_require_reboot(struct dsm_cluster *cluster, enum dsm_reboot reason);
/** Clear ->reboot, as the administrator's override. A reason that a LUN still shows returns. */
void dsm_cluster_waive_reboot(struct dsm_cluster *cluster);
/** Whether this node would notice a fence now. Only then may a read of the keys set ->was_plain. */
static inline bool dsm_cluster_sees_fences(const struct dsm_cluster *cluster)
{
	return cluster->membership != DSM_MEMBERSHIP_UNKNOWN;
}
/** Return a sentence for @reason, or "" for DSM_REBOOT_NONE. */
const char *dsm_reboot_text(enum dsm_reboot reason);

/** Add @lun, which must be zeroed except for its inputs. */
void dsm_cluster_add(struct dsm_cluster *cluster, struct dsm_cluster_lun *lun);
/** Remove @lun. Commands that have not finished on it fail with -ENOENT. */
void dsm_cluster_remove(struct dsm_cluster *cluster, struct dsm_cluster_lun *lun);
/** Declare @lun to be the arbiter. With NULL, no LUN is. */
void dsm_cluster_set_arbiter(struct dsm_cluster *cluster, struct dsm_cluster_lun *lun);
/** Schedule @lun for the next dsm_cluster_next(). */
void dsm_cluster_touch(struct dsm_cluster *cluster, struct dsm_cluster_lun *lun);

/** Set the members of a LUN's @config that the coordinator decides, such as role and membership. */
void dsm_cluster_fill_config(const struct dsm_cluster *cluster, const struct dsm_cluster_lun *lun,
			     struct dsm_reservation_config *config);

/**
 * dsm_cluster_submit - queue @command, which must be zeroed except for its inputs.
 *
 * Each LUN runs one request at a time: fences first, otherwise in the order of submission. Returns
 * 0, -EALREADY if too many commands are queued, or -EOPNOTSUPP if the command requires an arbiter
 * and none is configured.
 */
int dsm_cluster_submit(struct dsm_cluster *cluster, struct dsm_cluster_command *command,
		       uint64_t now_ms);

/** Get the next action. Returns false if there is none. */
bool dsm_cluster_next(struct dsm_cluster *cluster, uint64_t now_ms,
		      struct dsm_cluster_action *action);

enum dsm_node_state dsm_roster_state(const struct dsm_roster *roster, uint16_t node);
