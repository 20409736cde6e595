/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * A cluster in virtual time. The sequences of tools/lib/cluster.h, the caller's key and the rules of a
 * cluster disk are the product's code. The model supplies the rest of the daemon, the network and the
 * LUNs. All chance comes from one seed.
 */
#pragma once

#include <stdio.h>

#include "base/array.h"

#include "lib/cluster-daemon.h"
#include "lib/cluster.h"
#include "unit/dsm/pr/sim-lun.h"

#define NODES 3
#define LUNS 3
#define PATHS 2
#define CALLS_MAX 7
#define REQUESTS_MAX 48
#define HANG_MS 2500 /* longer than a call waits for one path */
#define NEVER INT32_MAX

enum call_kind { CALL_NONE, CALL_JOIN, CALL_LEAVE, CALL_UNFENCE, CALL_FENCE, CALL_CHECK };

/** Identifies a call in its commands, which may reach a LUN after the call has returned. */
struct origin {
	enum call_kind kind; /* CALL_NONE: the daemon itself */
	uint32_t start_step; /* unique */
	bool without_reboot;
};

struct request {
	struct dsm_caller_request dsm;
	struct origin origin;
	bool ends_periodic_read;
};

/** A command of the caller's key that is in flight. */
struct packet {
	struct dsm_reservation_command command;
	struct origin origin;
	uint32_t login;
	bool is_reset; /* LOGICAL UNIT RESET instead of ->command */
};

struct path {
	uint32_t login; /* 0: down */
	bool handles_io;
	uint32_t outage_step; /* for the oracle: when it has last logged in or hung */
	struct packet late;   /* the host has given it up, but the target may still execute it */
};

enum map_timer {
	TIMER_WIRE,
	TIMER_STORE,
	TIMER_TICK,
	TIMER_READ,
	TIMER_APPEAR,
	TIMER_LOGIN,                      /* one for each path */
	TIMER_LATE = TIMER_LOGIN + PATHS, /* one for each path */
	MAP_TIMERS = TIMER_LATE + PATHS,
};

/** The truth about one node on one LUN. Only the oracle uses it. */
struct map_history {
	size_t keys_read; /* the entries of its node in its last READ KEYS */
	uint32_t key_step; /* when the cluster disk first had I/O with its key during this boot, or 0 */
	bool has_lost_key;    /* since then */
	bool has_left;        /* and has not joined again */
	uint32_t fence_start; /* the steps of a successful fence that still applies; 0: none */
	uint32_t fence_end;
	uint32_t register_step; /* of the last REGISTER that a call has requested */
};

/** One node's view of one LUN. It exists even while the node has no map for the LUN. */
struct map {
	struct node *node;
	struct array *array;
	int32_t *timers; /* MAP_TIMERS entries of the world's */
	char name[4];
	bool is_declared; /* `reservation = yes` */
	bool has_user;
	struct path paths[PATHS];
	struct map_history history;

	/* In the database: */
	bool is_joined;
	struct dsm_caller_record stored;
	/* In the run state: */
	bool had_key;
	struct dsm_caller_record storing;
	/* In the daemon's memory: */
	bool exists;
	bool is_blocked;
	bool is_reading;                       /* the periodic read has been started */
	struct request requests[REQUESTS_MAX]; /* the first one is running */
	size_t request_count;
	bool is_running;
	enum { WIRE_IDLE, WIRE_SENT, WIRE_EXECUTED } wire;
	struct packet packet;
	struct sim_response response;
	struct dsm_caller caller;
	struct dsm_disk disk;
	uint8_t data[SCSI_PR_IN_MAX];
};

struct node {
	uint16_t id;
	uint64_t key;
	uint16_t list[NODES]; /* the ID that its node list has for each host's name; 0: none */
	bool forces_aptpl;    /* `aptpl = yes`, except on LIO */
	bool has_lock;
	bool must_reboot;    /* in the run state */
	bool has_miscounted; /* for the oracle: it must reboot because of limit_unconfirmed_keys() */
	bool was_preempted;  /* for the oracle: any LUN has lost its key during this boot */
	bool has_seen_loss;  /* for the oracle: the daemon has seen evidence of ->has_lost_key */
	uint8_t order[LUNS]; /* in which the daemon lists its maps */
	struct map maps[LUNS];
};

/** A LUN. Each is on its own array, which can be of any type. */
struct array {
	int index;
	struct sim_lun sim;
	uint32_t outside_host; /* the login of a host outside the cluster; 0: none */
	uint32_t release_step; /* when it last lacked its reservation for an accepted reason */
	bool was_reserved;     /* after the previous event */
	bool was_left; /* a leave has removed the reservation, and no node has reserved since */
	bool has_lost_keys;    /* in a restart, and no host has registered since */
	bool keeps_aptpl;      /* it has had APTPL and keys ever since the set-up */
	uint32_t keyed_step;   /* when it last had a key of the cluster */
	uint32_t retired_step; /* when it last had none, although it had lost none */
};

/** A process that runs one function of cluster.h. */
struct call {
	struct origin origin; /* ->kind is CALL_NONE if the slot is free */
	struct node *node;
	struct node *victim;
	uint16_t victim_id;  /* as looked up or typed */
	unsigned int shared; /* `luns=`, with one bit for each LUN; 0: no list */
	struct map *map;     /* the map to join or leave; NULL: all cluster disks */
	bool force;
	int error; /* not 0: the process was killed, or has lost its daemon */
	int result;
	struct fault fault;

	/* The request for which it waits: */
	bool is_waiting;
	int reply;
	uint8_t *reply_data;

	/* For the oracle. The masks have one bit for each LUN. */
	unsigned int disks;     /* the node's cluster disks at the start */
	unsigned int obstacles; /* the LUNs that have ruled out the fence ever since its start */
	unsigned int reserved;
	int32_t preempt_ms;    /* of its last PREEMPT, or of its start */
	int32_t other_maps_ms; /* how long it has waited for maps that are not in ->disks */
	uint32_t preempt_step; /* of its last PREEMPT, or of its start */
};

#define CALL_TIMERS (NODES * LUNS * MAP_TIMERS)

struct world {
	uint64_t random;
	int32_t now_ms;
	uint32_t step;       /* counts the events */
	bool has_faults;     /* the network and the processes can be slow */
	unsigned int shared; /* the cluster manager's `luns=`; 0: there is no manager */
	int32_t timers[CALL_TIMERS + CALLS_MAX];
	struct call calls[CALLS_MAX];
	struct array arrays[LUNS];
	struct node nodes[NODES];
};

extern struct world world;
extern bool is_tracing;

#define for_each_node(each) \
	for (struct node *each = world.nodes; each < world.nodes + NODES; each++)
#define for_each_map(each, node) \
	for (struct map *each = (node)->maps; each < (node)->maps + LUNS; each++)
#define for_each_call(each) \
	for (struct call *each = world.calls; each < world.calls + CALLS_MAX; each++)

#define TRACE(format, ...) \
	(is_tracing ? (void)printf("# %6d ms  " format "\n", world.now_ms, ##__VA_ARGS__) : (void)0)

static inline uint32_t choose(uint32_t count)
{
	return sim_choose(&world.random, count);
}

static inline bool is_cluster_disk(const struct map *map)
{
	return map->is_joined || map->is_declared;
}

static inline bool is_lio(const struct array *array)
{
	return array->sim.quirks == SIM_LIO;
}

static inline bool is_tgt(const struct array *array)
{
	return array->sim.quirks == SIM_TGT;
}

static inline bool forces_aptpl(const struct map *map)
{
	return map->node->forces_aptpl && !is_lio(map->array);
}

static inline const char *initiator_of(const struct node *node)
{
	static const char *const names[NODES] = { "iqn.1", "iqn.2", "iqn.3" };

	return names[node->id - 1];
}

/* ---- test-cluster-model.c ---- */

/** Reports a broken guarantee with the trace of its schedule, and exits. */
void violation(const char *format, ...) __attribute__((noreturn, format(printf, 1, 2)));

/* ---- cluster-model-daemon.c ---- */

/** Returns the duration of one transfer or write. */
int32_t latency_ms(void);
/** Executes a command on the LUN. Returns false if the target has closed @login. */
bool map_execute(struct map *map, const struct packet *packet, uint8_t *data,
		 struct sim_response *response);
void map_submit(struct map *map, const struct request *request);
void map_set_joined(struct map *map, bool joined);
void map_on_timer(struct map *map, enum map_timer timer);
/** Lets an application write through @path, if that handles I/O. */
void map_write(struct map *map, int path);
void map_fail_path(struct map *map, int path, int32_t duration_ms);
/** Removes the map with its sessions. It returns after @duration_ms, which may be NEVER. */
void map_remove(struct map *map, int32_t duration_ms);
void node_waive_reboot(struct node *node);
void node_restart_daemon(struct node *node);
void node_reboot(struct node *node);
void array_restart(struct array *array);

/* ---- cluster-model-calls.c ---- */

/** Starts a process for @wanted. Returns NULL if there are too many. */
struct call *call_start(const struct call *wanted);
void call_resume(struct call *call);
/** Makes the process end without sending anything else. Its queued request remains. */
void call_kill(struct call *call);
/** Returns the call of @origin, or NULL if it has returned. */
struct call *call_of(const struct origin *origin);
/** Returns what cluster_daemon_execute() returns for @response. */
int call_reply_of(const struct sim_response *response);
void call_wake(struct call *call, int reply);

/* ---- cluster-model-oracle.c ---- */

/** Returns whether the daemon may be unable to prove that @node has its key. */
bool limit_unconfirmed_keys(const struct node *node);
/** Returns whether an unfence of @node may need --force. */
bool limit_interrupted_join(const struct node *node);
bool oracle_can_write(struct map *map, int path);
void oracle_on_call_start(struct call *call);
void oracle_on_call_end(struct call *call);
/** Call after the LUN has executed the PERSISTENT RESERVE OUT in @packet with GOOD status. */
void oracle_on_change(struct map *map, const struct packet *packet);
void oracle_on_reset(const struct map *map);
void oracle_on_flush(const struct map *map, const struct packet *packet);
/** Call when @call requests that @map is no cluster disk any more, and when that is stored. */
void oracle_on_leave_request(const struct call *call, const struct map *map);
void oracle_on_leave(struct map *map);
/** Call after a host has removed its own registration. */
void oracle_on_unregister(struct array *array);
void oracle_on_key_loss(struct array *array);
/** Call when the daemon has learned that the LUN lacks its key. */
void oracle_on_loss_seen(struct map *map);
/** Call after a reboot, or its waiver. */
void oracle_forget_keys(struct node *node);
/** Call after each event. */
void oracle_check(void);
