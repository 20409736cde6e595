/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Simulates a cluster with an arbiter in virtual time: three nodes, each with a coordinator
 * (dsm-cluster.h) and one reservation state machine per LUN, and two arrays with two gateways and
 * two LUNs each. cluster-oracle.c checks the guarantees after every event.
 */
#pragma once

#include "pathd/dsm-cluster.h"
#include "pathd/reservation-key.h"

#include "sim-lun.h"

#define NODES 3
#define ARRAYS 2
#define GATEWAYS 2
#define LUNS 4
#define ARBITER 0 /* index of the LUN */
#define SPARE 3   /* index of the LUN that is added and retired */
#define COMMANDS 4
#define ALL_LUNS LUNS
#define CHECK_MS 8000
#define NEVER UINT64_MAX
#define STRAY_KEY 0x14080000 /* of another fence agent */

static inline size_t array_of(size_t lun)
{
	return lun / (LUNS / ARRAYS);
}

static inline uint64_t key_of(size_t node)
{
	return reservation_key(0xaabbccccbbaa, (uint16_t)(node + 1));
}

/** The outstanding SCSI command of a state machine. */
struct flight {
	uint64_t at_ms;    /* when it is executed or, with ->executed, completes; or NEVER */
	uint64_t basis_ms; /* host_lun.basis_ms when it was sent */
	bool executed;
	size_t gateway;
	uint32_t login;
	struct dsm_reservation_command command;
	struct dsm_outcome outcome;
	size_t data_length;
};

/** A mounted file system, which caches data of the LUN. */
enum user {
	USER_NONE,
	USER_CURRENT,
	USER_STALE, /* it existed before a successful fence that covered the LUN */
};

/** One LUN, as one node sees it. */
struct host_lun {
	struct dsm_cluster_lun dsm;
	struct dsm_reservation *machine; /* the memory for ->dsm.pr */
	struct dsm_reservation_config config;
	bool attached; /* the node is configured to use the LUN */
	bool plain;    /* not a cluster disk: the node only reads its keys */
	bool unmapped; /* plain, and without a map, so it cannot become a cluster disk */
	bool masked;   /* the array does not present it to this node */
	bool added;    /* to the coordinator */
	uint32_t logins[GATEWAYS];   /* 0: the path is down */
	uint64_t login_ms[GATEWAYS]; /* when a path comes up; or NEVER */
	bool enabled[GATEWAYS];      /* for I/O; stays set while the daemon is not running */
	uint64_t tick_ms;
	uint64_t stored_ms; /* when ->storing reaches ->disk; or NEVER */
	struct dsm_reservation_record storing, disk;
	struct dsm_reservation_record database; /* while it fails, ->disk is only the run state */
	struct flight flight;
	enum user user;
	bool bypasses_map; /* ->user has opened the plain disk, or one path */
	bool available;    /* a read during this boot has shown no key of the cluster */
	bool was_plain;    /* the daemon has noted that */
	/* For the oracle. */
	uint64_t closed_ms; /* the last time at which the node had certainly not opened the LUN */
	uint64_t basis_ms;  /* the running request may rely on the arbiter's keys since this time */
	uint64_t lost_ms;   /* when it last found its key missing */
	uint64_t done_ms;   /* when its last request completed; the coordinator can lag behind */
	uint64_t registered_ms; /* its last new registration */
	bool had_key, lost_key; /* it has ever had a key there, or lost it to a preempt */
	bool saw_key[NODES];    /* it has seen the key of that node there */
	bool about_to_reserve;  /* it has just stopped waiting for the first reservation */
	bool must_stay_out;     /* it has evidence of another tool's preempt */
	bool may_release; /* the administrator has made it leave, and it has not joined since */
	bool unverified;  /* it has not completed its last join */
	bool barred;      /* a successful fence has covered the LUN, and no unfence has followed */
};

struct host_command {
	struct dsm_cluster_command dsm;
	bool running;
	int result;
	uint64_t started_ms;
	uint64_t luns_done_ms; /* its last result on a LUN other than the arbiter */
	bool must_cover[LUNS]; /* a fence must remove the key from these LUNs */
};

struct host {
	bool running; /* the daemon */
	char boot_id[DSM_RESERVATION_BOOT_SIZE];
	bool link_up[ARRAYS][GATEWAYS];
	bool stalled[ARRAYS]; /* the sessions are up, but commands time out */
	struct dsm_cluster cluster;
	uint64_t run_ms;          /* when the coordinator runs next */
	struct dsm_roster roster; /* on disk */
	enum dsm_reboot reboot;   /* in the run state */
	bool database_fails;
	struct dsm_roster database_roster; /* while it fails */
	struct host_lun luns[LUNS];
	struct host_command commands[COMMANDS];
	/* For the oracle. */
	enum dsm_reservation_intent intent; /* on the arbiter, as last seen */
	uint64_t read_ms[16]; /* execution time of its READ KEYS on the arbiter, by their number */
	uint64_t joining_ms;  /* the last time at which it was allowed to register there */
	uint64_t present_ms,
		absent_ms;         /* the last times at which its key was listed there, or not */
	uint64_t knows_fenced_ms;  /* since when it knows that it is fenced; or NEVER */
	bool may_suspect_fence;    /* it lost its key there, or the outcome of a registration */
	bool key_survived;         /* a preempt there missed a registration that was hidden */
	uint64_t fenced_by[NODES]; /* when a node's fence of this node succeeded; 0: it has not */
	uint64_t fenced_ms;        /* since when every member can see that; 0: it is not fenced */
	uint64_t booted_ms;
	uint64_t off_ms;    /* since when it is powered off; or NEVER */
	bool forced_out;    /* a forced fence succeeded while it was off */
	bool spares[NODES]; /* former members whose keys this node must not remove */
};

struct world {
	uint64_t now_ms;
	uint64_t random;
	uint32_t quirks[ARRAYS];
	bool separate_keys; /* each gateway of the second array has its own keys */
	bool optional;      /* the second array is optional for fencing */
	bool listed;        /* the nodes have a node list, so first reservations wait */
	bool diskless;      /* that list has a fourth node, which has no storage */
	bool stray_key;     /* SPARE had a key of another fence agent at first */
	bool bad_disks;     /* state databases fail */
	bool slow;          /* commands and logins take random times */
	bool faulty;        /* commands and responses get lost */
	uint32_t lag_ms;    /* the coordinator runs this long after an event of a state machine */
	bool arbiter_restarted;
	uint64_t restart_ms[LUNS]; /* the last restart of each array, by LUN */
	bool may_skip_wait;        /* a node may have been fenced, or a reservation forced */
	uint64_t tool_keys[LUNS];  /* the last key of tool_register(), or 0 */
	bool was_reserved[LUNS];
	bool protected[LUNS]; /* it was reserved, and nothing excuses the end of that reservation */
	bool trace;
	struct sim_lun tables[LUNS][GATEWAYS];
	struct host hosts[NODES];
	uint8_t data[NODES][LUNS][SCSI_PR_IN_MAX];
	const char *broken; /* the first violated guarantee, or NULL */
};

/* cluster-fixture.c */
struct world *world_new(void);
void world_free(struct world *world);
/** Reset everything. The nodes are off, and have all LUNs attached. */
void world_reset(struct world *world, uint64_t seed);
/** Initialize the LUNs. Call after setting ->quirks and ->separate_keys. */
void world_create_luns(struct world *world);
uint32_t world_choose(struct world *world, uint32_t count);
struct sim_lun *world_table(struct world *world, size_t lun, size_t gateway);
__attribute__((format(printf, 3, 4))) void world_trace(const struct world *world, size_t node,
						       const char *format, ...);
/** Advance the time by @ms. Stops at the first violation. */
void world_run(struct world *world, uint64_t ms);

/** Start the daemon, unless it is running. */
void host_start(struct world *world, size_t node);
/** Stop the daemon. The sessions and enabled paths stay, as in the kernel data plane. */
void host_crash(struct world *world, size_t node);
void host_power_off(struct world *world, size_t node);
void host_set_database_fails(struct world *world, size_t node, bool fails);
void host_set_link(struct world *world, size_t node, size_t array, size_t gateway, bool up);
void host_set_stalled(struct world *world, size_t node, size_t array, bool stalled);
void host_set_attached(struct world *world, size_t node, size_t lun, bool attached);
void host_set_masked(struct world *world, size_t node, size_t lun, bool masked);
/** Mount @lun if the node can use it, or unmount it. */
void host_set_mounted(struct world *world, size_t node, size_t lun, bool mounted);
/** Preempt the key of @node on @lun, as a fence tool does that does not know the arbiter. */
void tool_preempt(struct world *world, size_t node, size_t lun);
/** Register @key on @lun. It counts as the key of each node that has never registered there. */
void tool_register(struct world *world, size_t lun, uint64_t key);
/** Make @lun a cluster disk on this node, if it is plain and has a path. */
void host_declare(struct world *world, size_t node, size_t lun);
/** Make @lun plain again on this running node. No node may have a key there. */
void host_retire(struct world *world, size_t node, size_t lun);
/** Submit a command for @lun or ALL_LUNS. Returns NULL if that is not possible now. */
struct host_command *host_submit(struct world *world, size_t node,
				 const struct dsm_reservation_request *request, size_t lun);
/** Send a write on each enabled path, so that the node receives conflicts and unit attentions. */
void host_write(struct world *world, size_t node);
/** Whether a write through @gateway would be sent, and would modify the LUN. */
bool host_can_write(struct world *world, size_t node, size_t lun, size_t gateway);
/** Return the record of the state machine, or else the stored one. */
const struct dsm_reservation_record *host_record(const struct host *host, size_t lun);
void array_restart(struct world *world, size_t array);

/* cluster-oracle.c */
void oracle_fail(struct world *world, size_t node, const char *what);
bool oracle_uses_lun(struct world *world, size_t node, size_t lun);
/** Check the invariants that must hold between any two events. */
void oracle_check(struct world *world);
/** Check that no fenced node can write to a LUN that any member uses. */
void oracle_check_open_luns(struct world *world);
/** Called when ->storing has been set. */
void oracle_on_store(struct world *world, size_t node, size_t lun);
void oracle_on_send(struct world *world, size_t node, size_t lun);
/** Called after a command was executed. @had_key: the nodes that had a key on the LUN before. */
void oracle_on_executed(struct world *world, size_t node, size_t lun, const bool had_key[NODES]);
void oracle_on_action(struct world *world, size_t node, const struct dsm_cluster_action *action);
void oracle_on_submit(struct world *world, size_t node, struct host_command *command);
/** Called before another tool preempts the key of @node. */
void oracle_on_tool_preempt(struct world *world, size_t node, size_t lun);
void oracle_on_crash(struct world *world, size_t node);
/** Called when a node with a failed database is powered off. */
void oracle_on_run_state_lost(struct world *world, size_t node);
/** Called before the array of the arbiter restarts. */
void oracle_on_arbiter_restart(struct world *world);
/** Whether any gateway of @lun lists a key of @node. */
bool oracle_has_key(struct world *world, size_t node, size_t lun);
