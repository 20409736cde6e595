/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The topology, the configuration and the faults that a seed selects. Times are virtual. */
#pragma once

#include <stdint.h>

#include "pathd/plane.h"

#include "target.h"

#define SCENARIO_PORTALS TARGET_PORT_GROUPS
#define SCENARIO_FAULTS 5
#define SCENARIO_BAD_BLOCK 20 /* the block that has the medium error */
#define SCENARIO_MTU 1500

enum fault_kind {
	/* These apply to portals. */
	FAULT_DROP,      /* all packets vanish */
	FAULT_LARGE_OUT, /* PDUs to the target vanish if they exceed the MTU */
	FAULT_LARGE_IN,  /* the same for PDUs from the target */
	FAULT_REFUSE,    /* connections are reset, and new ones are refused */
	FAULT_REJECT,    /* connections are reset, and logins get "service unavailable" */
	/* These apply to all portals of a gateway. */
	FAULT_HANG,       /* TCP works, but the gateway reads and executes nothing */
	FAULT_RESTART,    /* like REFUSE, but its commands are discarded */
	FAULT_SLOW_LOGIN, /* connections are reset, and a login takes ->value ms */
	/* These apply to some LUNs on all portals of a gateway. */
	FAULT_SLOW,          /* I/O takes ->value ms */
	FAULT_QUEUE_LIMIT,   /* TASK SET FULL beyond ->value commands of a session */
	FAULT_BUSY,          /* for I/O; if ->variant, for path checks too */
	FAULT_TASK_SET_FULL, /* likewise */
	FAULT_NOT_READY,     /* with ->value as the additional sense code */
	FAULT_TRANSITION,    /* the ALUA state is "transitioning" */
	FAULT_FAILING,       /* checks succeed, but I/O gets ->value as sense key and code */
	FAULT_STUCK,         /* I/O never completes; if ->variant, aborts get no response */
	/* This applies to some LUNs on all portals. */
	FAULT_MEDIUM_ERROR,
	FAULT_KINDS,
};

struct scenario_fault {
	enum fault_kind kind;
	uint32_t portals, luns; /* bit masks */
	uint64_t begin_ms, end_ms;
	uint32_t value;
	bool variant;
};

enum scenario_topology {
	TOPOLOGY_SHARED,   /* the gateways share their sessions, under one portal group tag */
	TOPOLOGY_TAGS,     /* each gateway has its own sessions and its own tag */
	TOPOLOGY_SAME_TAG, /* each gateway has its own sessions, but all report the same tag */
};

struct scenario {
	uint64_t random;
	uint32_t portals, gateways, luns; /* portal n belongs to gateway n % ->gateways */
	enum scenario_topology topology;
	bool alua;
	bool one_optimized;       /* with ALUA, only gateway 0 is optimized */
	bool passes_ordered;      /* as tgt: newer commands may overtake an ORDERED one */
	bool login_waits;         /* as LIO: a login waits for the commands of the old session */
	bool unverified;          /* each write drain gets the minimum wait */
	bool omits_nop_data;      /* see struct target */
	uint32_t orphan_delay_ms; /* additional time for the writes of a closed connection */
	const char *policy;
	enum plane_no_path no_path;
	uint32_t no_path_timeout_ms; /* 0 unless PLANE_NO_PATH_TIMEOUT */
	uint32_t fault_count;
	struct scenario_fault faults[SCENARIO_FAULTS];
};

/** scenario_generate - fill in @scenario. No fault begins before @begin_ms. */
void scenario_generate(struct scenario *scenario, uint64_t seed, uint64_t begin_ms);
void scenario_print(const struct scenario *scenario);

/** scenario_random - return a random number below @limit. */
uint32_t scenario_random(struct scenario *scenario, uint32_t limit);

/** scenario_find - return a fault of @kind that applies now, or NULL. For a portal, pass LUN 0. */
const struct scenario_fault *scenario_find(const struct scenario *scenario, enum fault_kind kind,
					   uint32_t portal, uint32_t lun);

/** scenario_next_ms - return when a fault next begins or ends, or UINT64_MAX. */
uint64_t scenario_next_ms(const struct scenario *scenario);

struct target_port scenario_port(const struct scenario *scenario, uint32_t portal);

static inline bool fault_is_active(const struct scenario_fault *fault, uint64_t now_ms)
{
	return fault->begin_ms <= now_ms && now_ms < fault->end_ms;
}

static inline bool fault_affects(const struct scenario_fault *fault, uint32_t portal, uint32_t lun)
{
	return fault->portals >> portal & fault->luns >> lun & 1;
}
