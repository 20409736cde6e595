/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Explicit ALUA: decide when this node sends SET TARGET PORT GROUPS to make a group
 * active/optimized. That affects every host that uses the LUN, so there are only three reasons:
 *
 * - failover: this node has no path in an active group, but has one in a standby group.
 * - failback: this node's own failover moved the LUN, and the preferred group has been available
 *   again for some time.
 * - manual: the administrator requests it.
 *
 * If a node had to take the LUN from an active group DSM_SWITCH_TAKEOVERS_MAX times without having
 * lost a path, it yields, because another node needs the LUN in another group. Every command is
 * based on a fresh REPORT TARGET PORT GROUPS. Failovers in quick succession get increasing delays,
 * because the LUN may be failing in every group.
 *
 * The caller runs dsm_switch_step() whenever the paths may have changed, and at ->wake_ms.
 * Source: SPC-4, "Explicit asymmetric logical units access management".
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "pathd/dsm-lun.h"

/* pathd's limit: enough to undo the failbacks of two other nodes, and more */
#define DSM_SWITCH_TAKEOVERS_MAX 3
/* pathd's limit: the takeover count is reset after using the LUN this long */
#define DSM_SWITCH_QUIET_MS 600000
/* pathd's limit: maximum wait for a path that may be in an active group */
#define DSM_SWITCH_PENDING_MS 15000
#define DSM_SWITCH_TIMEOUT_MS 10000 /* command timeout, as in Microsoft's MPIO */

enum dsm_switch_readiness {
	DSM_SWITCH_UNUSABLE, /* down, failed, or disabled by the reservation state */
	DSM_SWITCH_PENDING,  /* connected, but still being probed or registered */
	DSM_SWITCH_READY,    /* would handle I/O if its group were active */
};

struct dsm_switch_path {
	uint32_t id;
	uint16_t group_id;
	enum dsm_alua_state state; /* of its group, as last reported through any path */
	enum dsm_switch_readiness readiness;
	bool marginal;
	bool admin_preferred; /* the administrator set it as preferred or primary */
	bool preferred;       /* the PREF bit of its group */
};

/** Summary of REPORT TARGET PORT GROUPS, including groups that this node has no path to. */
struct dsm_switch_report {
	bool active;     /* some group is active */
	bool transition; /* some group is transitioning */
};

struct dsm_switch_view {
	uint64_t now_ms;
	const struct dsm_switch_path *paths;
	size_t count;
	const struct dsm_switch_report *report; /* received since the last step; NULL: none */
	uint32_t delay_ms;          /* failover delay and base of all other delays; 100 .. 30000 */
	uint32_t failback_delay_ms; /* the least time that the preferred group must be reachable */
	bool automatic;             /* false: switch only on manual requests */
	bool failback;
	bool implicit;     /* the LUN also supports implicit ALUA */
	bool scan_pending; /* a session that may add paths has not been scanned yet */
	bool held;         /* send nothing now: a write drain or LUN revalidation is pending */
};

enum dsm_switch_reason { DSM_SWITCH_FAILOVER, DSM_SWITCH_FAILBACK, DSM_SWITCH_MANUAL };

enum dsm_switch_result {
	DSM_SWITCH_RESULT_GOOD,
	DSM_SWITCH_RESULT_ATTENTION, /* unit attention: not executed */
	DSM_SWITCH_RESULT_REFUSED,   /* rejected, or never sent */
	DSM_SWITCH_RESULT_UNKNOWN,   /* lost or timed out: it may have been executed */
};

/** One SET TARGET PORT GROUPS command and its result. */
struct dsm_switch_attempt {
	enum { DSM_SWITCH_IDLE, DSM_SWITCH_SENT, DSM_SWITCH_COMPLETED } phase;
	enum dsm_switch_reason reason;
	uint32_t path_id;
	uint16_t group_id;
	bool takes;                    /* it takes the LUN from an active group */
	bool lost_own_paths;           /* this node lost its paths to the group that it used */
	enum dsm_switch_result result; /* valid from DSM_SWITCH_COMPLETED on */
	uint64_t responded_ms;
	uint8_t attentions;   /* consecutive unit attentions */
	uint8_t failures;     /* consecutive failures */
	uint64_t retry_at_ms; /* earliest time for the next attempt */
};

/** This node's history of using and moving the LUN. */
struct dsm_switch_history {
	bool used;                   /* a path has been active */
	uint16_t used_group;         /* group of the last active path */
	bool no_active_path;         /* no path is active now */
	uint64_t no_active_since_ms; /* since when; restarts when a standby path returns */
	bool standby_ready;          /* a standby path is ready */
	uint64_t standby_lost_ms;    /* when the last ready standby path was lost */
	bool moved;                  /* the LUN is still where this node's failover moved it */
	uint16_t moved_to;
	bool preferred_ready;        /* the preferred group is ready for a failback */
	uint64_t preferred_since_ms; /* since when */
	uint8_t takes;
	uint64_t takeover_ms;
};

/** Successive failovers, none of which helped for long. */
struct dsm_switch_series {
	uint8_t failovers;
	uint64_t failover_ms; /* time of the last failover */
	uint64_t switch_ms;   /* time of the last switch, including a failback */
};

/** Initially zeroed; contains no pointers. */
struct dsm_switch {
	struct dsm_switch_attempt attempt;
	struct dsm_switch_history history;
	struct dsm_switch_series series;
	bool requested;
	uint16_t requested_group;     /* valid if ->requested */
	uint64_t switch_requested_ms; /* valid if ->requested */
	uint64_t check_ms;            /* earliest time for the next REPORT TARGET PORT GROUPS */
	bool yields;                  /* no active path, but the LUN is left to another node */
	bool may_provide_path;        /* a switch may provide a path, so I/O should wait */
	bool has_wake;
	uint64_t wake_ms; /* valid if has_wake */
};

/** Actions for the caller, as bits. The last three refer to ->attempt. */
enum dsm_switch_todo {
	DSM_SWITCH_DO_REPORT = 1 << 0, /* send REPORT TARGET PORT GROUPS; the result is optional */
	DSM_SWITCH_DO_UNNEEDED = 1 << 1, /* manual request done: the group is already optimized */
	DSM_SWITCH_DO_ABANDON = 1 << 2,  /* manual request failed: no path is ready, or timeout */
	/* send SET TARGET PORT GROUPS, then call dsm_switch_completed() */
	DSM_SWITCH_DO_SEND = 1 << 3,
	DSM_SWITCH_DO_SWITCHED = 1 << 4,
	DSM_SWITCH_DO_FAILED = 1 << 5,
};

/** dsm_switch_step - evaluate the current paths and return a mask of enum dsm_switch_todo. */
uint32_t dsm_switch_step(struct dsm_switch *sw, const struct dsm_switch_view *view);

/**
 * Report that the command has completed. The caller then runs dsm_switch_step(), and discards any
 * REPORT TARGET PORT GROUPS that was started before this call.
 */
void dsm_switch_completed(struct dsm_switch *sw, enum dsm_switch_result result, uint64_t now_ms);

/**
 * dsm_switch_request - request one attempt to make @group_id active/optimized.
 *
 * Only one request may be pending. The caller then runs dsm_switch_step(). The request finishes
 * with DO_UNNEEDED or DO_ABANDON, or with DO_SWITCHED or DO_FAILED and the reason
 * DSM_SWITCH_MANUAL.
 */
void dsm_switch_request(struct dsm_switch *sw, uint16_t group_id, uint64_t now_ms);

/**
 * dsm_switch_preferred - return a path in the preferred group, or NULL if there is none.
 *
 * The administrator's preference takes precedence over the target's PREF bit. Among several
 * candidates it prefers a path that is optimized, then ready, then not marginal.
 */
const struct dsm_switch_path *dsm_switch_preferred(const struct dsm_switch_path *paths,
						   size_t count);
