/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The checks of `pathctl doctor`, with one file and one table per group of checks.
 *
 * Each check examines one thing and reports its findings. It never changes anything, loads no
 * kernel module and connects to no daemon other than pathd. Files are read relative to a root
 * directory, so that tests can simulate a host with a directory tree.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include "pathd/conflict.h"

struct context;
struct json_object;

enum level {
	LEVEL_OK,
	LEVEL_NOTE,    /* for information */
	LEVEL_WARNING, /* works, but suboptimally or not for long */
	LEVEL_PROBLEM, /* does not work; the exit status is 1 */
};

/** The pathd.conf options that the checks need. Options that are not set have their defaults. */
struct settings {
	char plane[16];
	char run_dir[108];
	char state_dir[108];
	char control_group[33];
	char no_path[16];
	bool coexist_with_multipathd;
	bool reservations;
	bool rejoin;
	char arbiter[128];
	bool has_nbd_options; /* the [nbd] section sets at least one option */
	int64_t path_timeout_ms;
	int64_t command_timeout_ms;
	int64_t reconnect_max_ms;
	int64_t no_path_timeout_ms; /* 0 means auto */
};

struct doctor {
	struct context *context;
	/* "" for this host, which may also be queried directly; otherwise only files are read */
	const char *root;
	struct json_object *findings;
	enum level worst;
	struct settings settings;
	char settings_error[200];   /* "" if pathd.conf has no syntax error */
	struct json_object *status; /* GetStatus reply; NULL if the daemon does not respond */
	struct json_object *maps;   /* ListMaps reply, or NULL */
	struct json_object *sessions;
	struct json_object *paths;
	struct conflict conflict;
	bool kernel_plane; /* the daemon uses the kernel data plane, or would if started */
};

struct check {
	void (*run)(struct doctor *doctor); /* runs the check; NULL terminates the table */
};

/* One table per group of checks, in the order of the report. */
extern const struct check daemon_checks[];   /* configuration, daemon status, portal redundancy */
extern const struct check kernel_checks[];   /* kernel features and the data plane */
extern const struct check conflict_checks[]; /* iscsid, multipathd, their sessions and maps */
extern const struct check udev_checks[];     /* udev and its rules */
extern const struct check queue_checks[];    /* queueing of I/O without a path; data digests */
extern const struct check timer_checks[];    /* conflicting timeouts */
extern const struct check network_checks[];  /* the interfaces that sessions use */
extern const struct check host_checks[];     /* limits, permissions, directories, clock */

/**
 * add_finding - add a finding to the report.
 * @what: the object or setting that the finding is about
 * @hint: the suggested fix, or NULL
 * @format: the explanation
 */
void add_finding(struct doctor *doctor, enum level level, const char *what, const char *hint,
		 const char *format, ...) __attribute__((format(printf, 5, 6)));

/** Calls a method and releases @parameters. Returns NULL on failure, without printing an error. */
struct json_object *call_quietly(struct context *context, const char *method,
				 struct json_object *parameters);

/* machine.c: access to files relative to doctor->root */

bool is_live_host(const struct doctor *doctor);
bool machine_has(const struct doctor *doctor, const char *format, ...)
	__attribute__((format(printf, 2, 3)));
/** machine_read - read the first line of a file, without its newline. Returns false on failure. */
bool machine_read(const struct doctor *doctor, char *out, size_t size, const char *format, ...)
	__attribute__((format(printf, 4, 5)));
/** machine_number - read a decimal number from a file. Returns @fallback on failure. */
int64_t machine_number(const struct doctor *doctor, int64_t fallback, const char *format, ...)
	__attribute__((format(printf, 3, 4)));
/** machine_path - format a path with doctor->root in front. Returns @out, or NULL if too long. */
const char *machine_path(const struct doctor *doctor, char *out, size_t size, const char *format,
			 ...) __attribute__((format(printf, 4, 5)));
FILE *machine_open(const struct doctor *doctor, const char *path);
/**
 * machine_each - call @visit for each file that matches a glob(7) pattern, in sorted order.
 * @visit: receives the path without doctor->root; may be NULL
 *
 * Returns the number of matches.
 */
size_t machine_each(struct doctor *doctor, const char *pattern,
		    void (*visit)(struct doctor *doctor, const char *path, void *owner),
		    void *owner);

/* settings.c */
void settings_default(struct settings *settings);
void settings_read(struct doctor *doctor);
/**
 * settings_queue_ms - how long I/O is queued without a path. -1 means indefinitely, 0 not at all.
 */
int64_t settings_queue_ms(const struct settings *settings);

/** last_component - return the part of @path after the last '/'. */
const char *last_component(const char *path);
/** is_pathd_session - whether pathd created or adopted the session at the sysfs path @session. */
bool is_pathd_session(const struct doctor *doctor, const char *session);
/** list_add - append @text to a comma-separated list. If it does not fit, append ", …" once. */
void list_add(char *list, size_t size, const char *text);
