/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Turns successive lists of problems into incidents, each with a start and an end. It adds no
 * diagnosis, reads no clock, and knows none of the manager's objects.
 *
 * A fault does not always give one steady problem:
 * - Its diagnosis can change while more of its sessions fail, or while they stay down.
 *   The incident takes the new one.
 * - Its sessions recover one after another, and each has a brief problem. These are ignored, or
 *   continue the incident if they have its cause or stop I/O.
 * - It has effects, such as stalls or marginal paths, which are problems too. They join the incident.
 * - It can recur. That continues the incident.
 * - A restarted daemon can diagnose it differently. That also continues the incident.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "status/problem.h"

/* Our limits. A harmless or continuing problem is recorded only after this time. */
#define INCIDENT_FAULT_MS 2000  /* if it has a cause or affects I/O */
#define INCIDENT_MINOR_MS 15000 /* otherwise, or if another incident may explain it */

#define INCIDENT_LINK_MS 5000      /* pathd notices within this time that an interface is down */
#define INCIDENT_REFINE_MS 30000   /* for this long, a broader diagnosis replaces the first */
#define INCIDENT_RECOVERY_MS 30000 /* for the last of its sessions to log in */
#define INCIDENT_EFFECTS_MS 150000 /* for its effects to end; flapping is reported for 120 s */
#define INCIDENT_QUIET_MS 60000    /* an incident is closed this long after its problem has gone */
#define INCIDENT_AFTERMATH_MS 5000 /* stalls and errors are reported a little after the recovery */

/*
 * Our limit for the open incidents of one enum problem_kind. Thousands of maps can each have their
 * own problem, and each incident costs time in every sample and space in the history file. The limit
 * is twice as high for a problem that stops I/O. It only delays new incidents, and never ends one.
 */
#define INCIDENTS_PER_KIND_MAX 64

/** What the previous daemon has stored about an open incident, besides its diagnosis. It stays fixed. */
struct stored_incident {
	uint64_t id;
	uint64_t seen_us, end_us;
	uint32_t occurrences;
	struct problem_volumes volumes;
};

enum incident_state {
	INCIDENT_PRESENT,
	INCIDENT_ABSENT,    /* its problem has gone, but may recur */
	INCIDENT_INHERITED, /* the previous daemon saw its problem last, and this one has not yet */
};

struct incident {
	struct list node;
	uint64_t id;               /* 0: it is not recorded yet */
	struct problem *diagnosis; /* the best one so far; holds a reference */
	struct list problems;      /* of the last sample: ->now, and then its effects */
	struct problem *now;       /* NULL while the problem is absent */
	bool has_stored_diagnosis; /* ->diagnosis and ->stored are from the previous daemon */
	struct stored_incident stored;
	enum incident_state state;
	uint64_t start_ms;
	uint64_t confirmed_ms; /* when a sample last set the diagnosis */
	uint64_t differs_ms;   /* since when the problem differs from the diagnosis; 0: it agrees */
	uint64_t active_ms;    /* when its problem last changed or had an effect */
	uint64_t stopped_ms;   /* when it last stalled or failed I/O; 0: never */
	uint64_t failed_ms;    /* when it last failed I/O; 0: never */
	uint64_t end_ms;       /* since when the problem is absent or inherited */
	uint32_t occurrences;  /* at least 1 */
	void *data;            /* for the owner */
};

enum incident_change {
	INCIDENT_BEGUN,   /* it has got its ID */
	INCIDENT_CHANGED, /* it has a new diagnosis, or its problem has gone or recurred */
	INCIDENT_CLOSED,  /* it is freed after the callback */
};

/** All are required. */
struct incident_ops {
	/** Called in each update, also for an incident that is not recorded yet. */
	void (*observe)(void *owner, struct incident *incident);
	/** Called after observe(), only for a recorded incident. */
	void (*changed)(void *owner, struct incident *incident, enum incident_change change);
	void (*free_data)(void *data);
};

struct incidents {
	struct list all;
	uint64_t last_id;
	uint64_t sampled_ms, previous_ms; /* of the last update, and of the one before it */
	const struct incident_ops *ops;
	void *owner;
};

/** What a volume has suffered between the last two updates. */
struct incident_effect {
	enum { INCIDENT_WAITS, INCIDENT_ERRORS } kind;
	uint32_t wait_ms; /* a wait can have begun before those updates */
};

/** How well an incident explains an effect on one of its volumes, in ascending order. */
enum incident_blame {
	BLAME_NONE,     /* it is steady or over, and lets I/O continue */
	BLAME_CHANGED,  /* it has just changed, and a failover can be too brief for a sample */
	BLAME_STOPS_IO, /* it stalls or fails I/O */
	BLAME_FAILS_IO, /* only for errors */
};

/** Compares the current @problems with the previous ones. Takes them over, and empties the list. */
void incidents_update(struct incidents *incidents, struct list *problems, uint64_t now_ms);

/** Rates @incident as the cause of @effect. */
enum incident_blame incident_blame(const struct incidents *incidents,
				   const struct incident *incident, struct incident_effect effect);

/**
 * Returns the open incident that has @problem as its diagnosis, or NULL. A marginal path also matches
 * the current incident of its failures.
 */
const struct incident *incidents_find(const struct incidents *incidents,
				      const struct problem *problem);

/** Adds an incident that the previous daemon has left open. Takes over @diagnosis and @stored->volumes. */
struct incident *incidents_inherit(struct incidents *incidents, struct problem *diagnosis,
				   const struct stored_incident *stored, uint64_t now_ms);

/** Closes and frees an incident whose problem is not present. */
void incidents_close(struct incidents *incidents, struct incident *incident);

/** Reports the last change of each incident, for the next daemon, and frees them. */
void incidents_clear(struct incidents *incidents);
