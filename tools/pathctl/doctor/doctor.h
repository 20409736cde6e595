/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The checks of `pathctl doctor`, with one file and one table per group of checks.
 *
 * Each check examines one thing and reports its findings. It never changes anything, loads no
 * kernel module and connects to no daemon other than pathd. Files are read relative to a root
 * directory, so that tests can simulate a host with a directory tree.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include "pathd/conflict.h"
#include "lib/text.h"

#include "config/config.h"
#include "host/block-stack.h"
#include "host/iscsi-sessions.h"

struct context;
struct json_object;

#define IMPORT_REMEDY "run `pathctl import` to migrate to pathd"

enum level {
	LEVEL_OK,
	LEVEL_NOTE,    /* for information */
	LEVEL_WARNING, /* works, but suboptimally or not for long */
	LEVEL_PROBLEM, /* does not work; the exit status is 1 */
};

struct doctor {
	struct context *context;
	/* "" for this host, which may also be queried directly; otherwise only files are read */
	const char *root;
	struct json_object *findings;
	enum level worst;
	struct config *config;      /* the defaults if pathd.conf cannot be loaded */
	struct json_object *status; /* GetStatus reply; NULL if the daemon does not respond */
	struct json_object *maps;   /* ListMaps reply, or NULL */
	struct json_object *sessions;
	struct json_object *paths;
	struct json_object *persistent; /* read only if /etc/fstab has an iSCSI device */
	struct conflict conflict;
	bool kernel_plane; /* the daemon uses the kernel data plane, or would if started */
};

struct check {
	void (*run)(struct doctor *doctor); /* runs the check; NULL terminates the table */
};

/* One table per group of checks, in the order of the report. */
extern const struct check daemon_checks[];   /* daemon status, fencing, portal redundancy */
extern const struct check kernel_checks[];   /* kernel features and the data plane */
extern const struct check conflict_checks[]; /* iscsid, multipathd, their sessions and maps */
extern const struct check udev_checks[];     /* udev and its rules */
extern const struct check queue_checks[];    /* queueing of I/O without a path; data digests */
extern const struct check timer_checks[];    /* conflicting timeouts */
extern const struct check network_checks[];  /* the interfaces that sessions use */
extern const struct check fstab_checks[];    /* lines that would break the boot */
extern const struct check host_checks[];     /* limits, permissions, directories, clock */

/**
 * add_finding - add a finding to the report.
 * @what: the object or setting that the finding is about
 * @hint: the suggested fix, or NULL
 * @format: the explanation
 */
void add_finding(struct doctor *doctor, enum level level, const char *what, const char *hint,
		 const char *format, ...) __attribute__((format(printf, 5, 6)));

/* machine.c: access to files relative to doctor->root */

bool is_live_host(const struct doctor *doctor);
bool machine_has(const struct doctor *doctor, const char *format, ...)
	__attribute__((format(printf, 2, 3)));
/** machine_path - format a path with doctor->root in front. Returns @out, or NULL if too long. */
const char *machine_path(const struct doctor *doctor, char *out, size_t size, const char *format,
			 ...) __attribute__((format(printf, 4, 5)));
FILE *machine_open(const struct doctor *doctor, const char *path);

/* settings.c */

/** settings_load - set doctor->config, and report its errors. Returns false if out of memory. */
bool settings_load(struct doctor *doctor);

/** How long the maps of one section of pathd.conf queue I/O without a path. */
struct queue_time {
	uint64_t ms;                       /* UINT64_MAX: indefinitely */
	char section[2 * CONFIG_TEXT_MAX]; /* with its brackets */
};

struct queue_times {
	struct queue_time shortest; /* of the sections that queue at all; UINT64_MAX if none does */
	struct queue_time longest;
};

/** settings_queue_times - apply the no-path policy to [map], each [device] and each [map WWID]. */
struct queue_times settings_queue_times(const struct config *config);
/** Returns true if a section of @config can give the session of a map this recovery_tmo. */
bool settings_may_set_recovery(const struct config *config, int64_t recovery_s);

/** is_pathd_session - return whether pathd has created or adopted the kernel's session @sid. */
bool is_pathd_session(const struct doctor *doctor, uint32_t sid);

/** Calls @method without parameters. Returns the reply, or NULL with the errno in context->error. */
struct json_object *doctor_query(struct context *context, const char *method);
