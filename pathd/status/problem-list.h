/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Builds the list of problems. It merges the reports of one cause, adds up what they affect, and
 * orders the result. It knows none of the manager's objects.
 */
#pragma once

#include <stdint.h>

#include "problem.h"
#include "util/hash.h"

struct problem_draft; /* a problem to which reports can still be added */

struct problem_list {
	struct list all;
	struct hash by_key;
};

/**
 * One observation. Reports are merged if they have the same kind, cause, hint and object. Maps and
 * paths are also merged with other maps and paths, if the reason is the same too.
 */
struct problem_report {
	enum problem_kind kind;
	const char *object;
	const char *what;              /* NULL: the kind and the object */
	const struct cause_row *cause; /* may be NULL */
	enum event event;              /* 0: none */
	const char *hint;
	int code;           /* positive errno */
	enum problem_io io; /* the effect on a volume that has no device name */
	uint64_t since_us;  /* CLOCK_REALTIME; 0: unknown */
	bool manual;        /* it remains until an administrator runs a command */
	bool any_reason;    /* maps are merged even if their reasons differ */
	bool of_paths;      /* it was observed on paths, so a single map is the narrower object */
};

/** The effect of a problem on a map. */
struct problem_effect {
	const char *map;
	size_t usable_paths, paths;
	enum problem_io io;
	char io_text[200];     /* "": the reason already states it */
	const char *interface; /* of all usable paths; NULL: they have no common one */
	bool may_fail_queue;   /* I/O is queued without a limit, and a command may fail it */
};

/** The effect of a problem on a plain disk. */
struct problem_disk {
	char name[32];
	enum problem_io io;
	char io_text[80]; /* "": the reason already states it */
};

/** A session that a problem affects. */
struct problem_session {
	uint32_t id;
	const char *target;
	const char *portal;
	bool down, in_transition; /* see struct problem_sessions */
};

void problem_list_init(struct problem_list *list);

/**
 * problem_add - add a report with the reason in @format, and return the problem that has it.
 *
 * The report is copied.
 */
__attribute__((format(printf, 3, 4))) struct problem_draft *problem_add(
	struct problem_list *list, const struct problem_report *report, const char *format, ...);

/* These ignore repetitions. The strings must stay valid until problem_list_finish(). */
void problem_add_session(struct problem_draft *draft, const struct problem_session *session);
void problem_add_map(struct problem_draft *draft, const struct problem_effect *effect);
void problem_add_disk(struct problem_draft *draft, const struct problem_disk *disk);

/** Frees the list, and appends its problems to @out. Those that stop I/O come first. */
void problem_list_finish(struct problem_list *list, struct list *out);
