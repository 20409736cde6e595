/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * A problem is one cause, at the narrowest object that explains it. See Problem in org.pathd.varlink.
 */
#pragma once

#include <errno.h>
#include <stdint.h>

#include "base/list.h"
#include "core/event-table.h"
#include "pathd/cause.h"
#include "pathd/iscsi-name.h"
#include "pathd/plane.h"

#define PROBLEM_NAMES_MAX 32 /* our limit for the maps, and for the disks, that a problem lists */

enum problem_kind {
	PROBLEM_INTERFACE,
	PROBLEM_PORTAL,
	PROBLEM_CONTROLLER,
	PROBLEM_TARGET,
	PROBLEM_ARRAY,
	PROBLEM_SESSION,
	PROBLEM_PATH,
	PROBLEM_MAP,
	PROBLEM_DISK,
	PROBLEM_NODE,
	PROBLEM_CONFIGURATION,
	PROBLEM_LOGIN,
	PROBLEM_DISCOVERY,
	PROBLEM_ISNS,
	PROBLEM_KINDS,
};

extern const char *const problem_kind_names[PROBLEM_KINDS];

/** In ascending order of severity. */
enum problem_io { PROBLEM_IO_UNKNOWN, PROBLEM_IO_CONTINUES, PROBLEM_IO_STALLED, PROBLEM_IO_FAILS };

struct problem_sessions {
	uint64_t ids[PLANE_SESSIONS_MAX / 64]; /* bitmap */
	size_t count;
	size_t down;          /* not logged in, or the kernel reports that the port has failed */
	size_t in_transition; /* in their first login attempt or probe, or logging out */
};

struct problem_volumes {
	char *names[PROBLEM_NAMES_MAX];
	size_t count; /* can exceed the number of names */
};

struct problem {
	struct list node;
	enum problem_kind kind;
	char object[ISCSI_NAME_SIZE];  /* "": several maps, paths or disks */
	const struct cause_row *cause; /* may be NULL */
	enum event event;              /* of its condition; 0: none */
	int code;                      /* positive errno */
	enum problem_io io;
	uint64_t since_us; /* CLOCK_REALTIME; 0: unknown */
	bool manual;       /* it remains until an administrator runs a command */
	struct problem_sessions sessions;
	struct problem_volumes maps, disks;
	char *what, *reason, *impact, *hint; /* for display; allocated, and "" if there is none */
};

static inline bool problem_sessions_has(const struct problem_sessions *sessions, uint32_t id)
{
	return sessions->ids[id / 64] >> id % 64 & 1;
}

/** Returns the number of valid entries in ->names. */
static inline size_t problem_volumes_named(const struct problem_volumes *volumes)
{
	return MIN_OF(volumes->count, (size_t)PROBLEM_NAMES_MAX);
}

static inline bool problem_stops_io(const struct problem *problem)
{
	return problem->io >= PROBLEM_IO_STALLED;
}

/** The caller must set the four texts of the new problem. */
struct problem *problem_new(enum problem_kind kind);
void problem_free(struct problem *problem);
/** Frees all problems of the list, which is then empty. */
void problems_clear(struct list *problems);

/** Returns whether @name is one of the listed volumes. */
bool problem_volumes_has(const struct problem_volumes *volumes, const char *name);
/** Counts a volume, and lists a copy of its @name unless the list is full. */
void problem_volumes_add(struct problem_volumes *volumes, const char *name);
