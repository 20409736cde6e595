/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The list of problems in GetStatus. It merges the reports of one cause, adds up what they affect,
 * and orders the result. It knows none of the manager's objects. See Problem in org.pathd.varlink.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/list.h"
#include "util/hash.h"

#define PROBLEMS_MAX 32 /* our limit for the reply; the list methods report the rest */

struct json_object;
struct problem;

struct problem_list {
	struct list all;
	struct hash by_key;
};

/**
 * One observation. Reports are merged if they have the same kind, cause, hint and object. Maps and
 * paths are also merged with other maps and paths, if the reason is the same too.
 */
struct problem_report {
	const char *kind;
	const char *object;
	const char *what;  /* NULL: the kind and the object */
	const char *cause; /* may be NULL, like ->event */
	const char *event;
	const char *hint;
	int code;          /* positive errno */
	uint64_t since_us; /* CLOCK_REALTIME; 0: unknown */
	bool manual;       /* it remains until an administrator runs a command */
	bool any_reason;   /* maps are merged even if their reasons differ */
	bool of_paths;     /* it was observed on paths, so a single map is the narrower object */
};

/** In ascending order of severity. */
enum problem_io { PROBLEM_IO_UNKNOWN, PROBLEM_IO_CONTINUES, PROBLEM_IO_STALLED, PROBLEM_IO_FAILS };

/** The effect of a problem on a map. */
struct problem_effect {
	const char *map;
	size_t usable_paths, paths;
	enum problem_io io;
	char io_text[200];     /* "": the reason already states it */
	const char *interface; /* of all usable paths; NULL: they have no common one */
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
	bool down;
};

void problem_list_init(struct problem_list *list);

/**
 * problem_add - add a report with the reason in @format, and return the problem that has it.
 *
 * The report is copied. Returns NULL if out of memory; the functions below accept that.
 */
__attribute__((format(printf, 3, 4))) struct problem *problem_add(
	struct problem_list *list, const struct problem_report *report, const char *format, ...);

/* These ignore repetitions. The strings must stay valid until problem_list_finish(). */
void problem_add_session(struct problem *problem, const struct problem_session *session);
void problem_add_map(struct problem *problem, const struct problem_effect *effect);
void problem_add_disk(struct problem *problem, const struct problem_disk *disk);

/** problem_list_finish - free the list, and return it as an array. Stopped I/O comes first. */
struct json_object *problem_list_finish(struct problem_list *list);
