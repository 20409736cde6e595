/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * What is done for one map, or for the list of all, outside the loop: input from the loop, run in
 * the executor's thread (changes, which may block) or the reader's, output for the loop.
 */
#pragma once

#include "state/pool.h"

#include "block-stats.h"
#include "change.h"
#include "control.h"

#define JOB_LEFT_OUT_MAX POLICY_PATHS_MAX

enum job_kind {
	JOB_LIST,   /* all devices */
	JOB_STATUS, /* read the map */
	JOB_APPLY,  /* make the map be as wanted; then as STATUS */
	JOB_REMOVE,
};

/** What was asked of the executor. */
struct job_request {
	char uuid[DM_UUID_MAX];
	char name[DM_NAME_MAX];
	struct dm_table *table; /* APPLY: wanted; STATUS: read before, or NULL */
	dev_t *others;          /* disks that show the unit, and are no paths */
	size_t other_count;
	bool shared;            /* a map may have users of these beside it */
	bool force;             /* REMOVE */
	bool cautious;          /* APPLY: leave out at once what somebody else holds */
	bool with_stats;        /* STATUS, */
	bool with_others;       /* and who uses the unit beside the map; */
	bool suspects;          /* somebody did so before */
};

/** What it found. */
struct job_result {
	struct fault fault;        /* ->code 0: it worked, perhaps without some paths */
	struct device device;      /* as it is now */
	struct dm_table *table;    /* with its status; NULL: none that can be read */
	uint32_t users;            /* open count, where partitions do not count but their users do */
	bool loaded;               /* APPLY: a table was created or loaded */
	bool created;              /* APPLY: the first of these */
	size_t left_out;           /* APPLY: paths that somebody else holds, or that are gone */
	struct fault trouble;      /* APPLY: why one of these */
	struct fault shared;       /* who uses the unit beside the map; ->code 0: nobody, */
	bool looked;               /* if this is set */
	struct dm_control_list list;  /* LIST */
	struct block_stats stats;  /* with_stats: of the map; then of each path of ->table */
	struct block_stats *path_stats;
};

struct job {
	struct pool_job pool; /* done and owner are the loop's */
	void *owner;
	uint32_t handle;      /* of the map */
	bool tells_users;
	uint32_t messages;    /* what the map had been sent when it was asked */
	bool quiet;           /* and all of these were answered */
	enum job_kind kind;
	int control_fd;
	struct job_request request;
	struct job_result result;
};

/** NULL: no memory. The owner fills ->request, ->pool.done. */
struct job *dm_job_new(enum job_kind kind, int control_fd);
void dm_job_free(struct job *job);
/** NULL: there are none, or no memory. */
dev_t *dm_copy_devices(const dev_t *devices, size_t count);

/** The pool's run(); also called directly before there are threads. */
void dm_job_run(struct pool_job *pool_job);
