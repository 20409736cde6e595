/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Path selection policies. A policy has two functions. plan() runs in the main event loop when a
 * path changes state, and assigns the paths to path groups. choose() runs in an I/O thread for
 * every I/O, and selects one path of the active group. Both data planes use plan(); only the engine
 * data plane uses choose().
 * Source: the six policies of Microsoft's MPIO (failover only, round robin, round robin with
 * subset, least queue depth, weighted paths, least blocks). least-delay is our own.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "base/fault.h"

#define POLICY_WEIGHT_NEVER UINT32_MAX /* a path with this weight is never used */
#define POLICY_PATHS_MAX 64            /* our limit: paths per map */
#define POLICY_GROUP_NONE UINT32_MAX   /* the path is not used for I/O */
#define POLICY_MEMORY_MAX 1088         /* largest memory_bytes of any policy */

/** ALUA access state of a path, simplified for plan(). SPC-5, "Asymmetric logical unit access". */
enum policy_access {
	POLICY_ACCESS_OPTIMIZED, /* also if the LUN does not support ALUA */
	POLICY_ACCESS_NON_OPTIMIZED,
	POLICY_ACCESS_STANDBY,
	POLICY_ACCESS_UNAVAILABLE, /* also: offline, transitioning */
};

/** The role that the administrator has assigned to a path. */
enum policy_role {
	POLICY_ROLE_UNSET,   /* the policy decides */
	POLICY_ROLE_PRIMARY, /* active */
	POLICY_ROLE_STANDBY,
};

/** When I/O moves back to a recovered path after a failover. */
enum policy_failback {
	POLICY_FAILBACK_IMMEDIATE, /* as soon as a preferred or primary path recovers */
	POLICY_FAILBACK_MANUAL,    /* only on a manual switch or the next failure */
};

/** A path as input to plan(). The array has the stable order of the map's paths. */
struct policy_path {
	uint32_t path_id;
	bool usable;           /* enabled for I/O and not failed */
	bool preferred;        /* set by the administrator; at most one per map */
	bool target_preferred; /* the PREF bit of its target port group */
	enum policy_access access;
	enum policy_role role;
	uint32_t weight; /* with POLICY_HAS_WEIGHTS; lower is better */
	bool in_use;     /* in the group that was active before this plan */
};

/** The load on a path's I_T nexus, summed over all LUNs. Owned by one I/O thread. */
struct policy_nexus_load {
	uint32_t inflight;        /* commands queued or sent, and not yet completed */
	uint64_t inflight_bytes;  /* data length of these commands */
	uint64_t latency_ns;      /* see policy_latency_update(); 0: no sample yet */
	uint64_t silent_since_ns; /* since when commands have waited without any response; 0: idle */
};

/** What a policy's learn() has measured on one path. It starts zeroed. */
struct policy_estimate {
	int64_t base_ns;    /* latency of a small command on the idle nexus; 0: no sample yet */
	int64_t mean_ns;    /* mean latency */
	int64_t mean_bytes; /* mean of the nexus's ->inflight_bytes, including the measured command */
};

/**
 * policy_latency_update - return the estimate of a nexus's latency after @sample_ns.
 *
 * The estimate falls immediately, but rises by at most a quarter. It therefore follows the small
 * requests. A mean would let one large request or flush keep I/O off an equal path for a long time.
 */
static inline uint64_t policy_latency_update(uint64_t estimate_ns, uint64_t sample_ns)
{
	const uint64_t most_ns = estimate_ns + estimate_ns / 4 + 1;

	return estimate_ns == 0 || sample_ns < most_ns ? sample_ns : most_ns;
}

/** A path of the active group, as input to choose(). */
struct policy_candidate {
	uint32_t path_id;
	uint32_t weight;
	const struct policy_nexus_load *nexus;  /* never NULL */
	const struct policy_estimate *estimate; /* never NULL if the policy has learn() */
	uint64_t next_lba; /* the block after the last read or write on this path */
};

/** An I/O, as input to choose(). */
struct policy_io {
	uint64_t lba; /* in logical blocks of the LUN */
	uint32_t bytes;
	bool is_read;
	bool is_write;
	uint64_t now_ns; /* monotonic */
};

/** What a policy supports and needs. Other code tests these flags, never a policy's identity. */
enum policy_flag {
	POLICY_HAS_ROLES = 1 << 0, /* roles are free; otherwise they must match the ALUA states */
	POLICY_HAS_PREFERRED = 1 << 1, /* accepts a preferred path */
	POLICY_HAS_WEIGHTS = 1 << 2,   /* accepts weights */
	POLICY_ONE_PRIMARY = 1 << 3,   /* accepts at most one primary path */
	/* Small I/Os that arrive together may follow the first one without a call of choose(). */
	POLICY_BATCHES = 1 << 4,
	/* Avoids a path as soon as its latency is an outlier, before the path is marginal. */
	POLICY_SKIPS_OUTLIERS = 1 << 6,
};

struct policy_ops {
	const char *name;    /* as written in pathd.conf: round-robin, … */
	const char *alias;   /* second accepted name, or NULL */
	unsigned int number; /* 1 .. 9; 1 .. 6 are Microsoft's numbers */
	const char *help;    /* for pathctl's help: one phrase, no full stop */
	unsigned int flags;  /* enum policy_flag */
	size_t memory_bytes; /* state size; the caller provides it zeroed per map and I/O thread */

	/** The policy that replaces this one on a LUN with ALUA; NULL: none is needed. */
	const struct policy_ops *with_alua;

	/**
	 * The dm-multipath path selector that replaces choose() in the kernel data plane, and its
	 * per-path table arguments. The arguments are written as the kernel prints them, so that a
	 * table read back equals the table that was loaded.
	 * Source: Linux drivers/md/dm-ps-*.c.
	 */
	const char *selector;
	const char *selector_path_args; /* one or two arguments: "1", "1 1" */
	/** Replaces ->selector if the kernel has it: "NAME COUNT ARGUMENT…", or NULL. */
	const char *better_selector;

	/**
	 * Required. Assigns each paths[i] to a path group, groups[i]. Group 0 is used first, and a
	 * higher group only while no lower group has a usable path. POLICY_GROUP_NONE is never
	 * used. Several paths may share a group. An unusable path gets the group that it will be in
	 * once it is usable.
	 * @count: 1 .. POLICY_PATHS_MAX
	 *
	 * The function must have no side effects and cannot fail.
	 */
	void (*plan)(const struct policy_path *paths, size_t count, enum policy_failback failback,
		     uint32_t *groups);

	/**
	 * Required. Returns the index of the candidate for @io; @count >= 1.
	 * Runs under rcu_read_lock(): must not block, allocate or log.
	 */
	size_t (*choose)(void *memory, const struct policy_candidate *candidates, size_t count,
			 const struct policy_io *io);

	/**
	 * Optional. Updates a path's @estimate after a successful read or write, in the I/O thread.
	 * @queued_bytes: the nexus's ->inflight_bytes just after the command was submitted
	 */
	void (*learn)(struct policy_estimate *estimate, uint64_t took_ns, uint64_t queued_bytes);
};

/** All policies, ordered by number; NULL-terminated. */
extern const struct policy_ops *const policy_table[];

/**
 * policy_find - look up a policy by name, alias or number ("2"), or by a synonym such as
 * service-time. Returns NULL if not found.
 */
const struct policy_ops *policy_find(const char *name);

struct policy_names {
	char text[256];
};

/** policy_names - list the policies that have all of @flags: "failover, round-robin, …". */
struct policy_names policy_names(unsigned int flags);

/** The settings for one path from `pathctl policy set`. */
struct policy_path_setting {
	uint32_t path_id;
	const char *name; /* as entered, such as "2:1"; for error messages, not stored */
	enum policy_role role;
	bool preferred;
	uint32_t weight;
	/* the specified members, as POLICY_HAS_ROLES, POLICY_HAS_PREFERRED and POLICY_HAS_WEIGHTS */
	unsigned int specified;
};

/**
 * policy_check - validate a policy and its path settings by Microsoft's DSM rules.
 * @policy: the requested policy
 * @paths, @count: all paths of the map; only path_id and access are read
 * @settings, @setting_count: the per-path settings, in the order given; there may be none
 *
 * Returns 0, or -EINVAL with a message in @fault that names the path and the rule. It rejects:
 * - a missing, unknown or duplicate path
 * - several primary paths if only one is allowed, or none if one is required
 * - several preferred paths
 * - weights for a policy that does not use them
 * - a policy that conflicts with the LUN's asymmetric access
 */
int policy_check(const struct policy_ops *policy, const struct policy_path *paths, size_t count,
		 const struct policy_path_setting *settings, size_t setting_count,
		 struct fault *fault);

/** policy_default - return least-queue-depth, which uses the paths with the best ALUA state. */
const struct policy_ops *policy_default(void);

/** policy_single_path - return the policy for a map that must use only one path at a time. */
const struct policy_ops *policy_single_path(void);
