/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The checks that modify a scratch LUN. They act only through nodes. A node is a private daemon that
 * has attached only that LUN. All functions block; those that return false set check->error.
 */
#pragma once

#include "check.h"
#include "nbd.h"
#include "private-daemon.h"

#define SCRATCH_BYTES_MAX (8u << 20)
#define SCRATCH_STEP_MS 120000 /* our limit for one step of a check */
#define SCRATCH_CALL_MS 40000  /* longer than the daemon's timeout for a SCSI command */

/** The node IDs in the reservation keys. */
enum { SURVIVOR_ID = 1, VICTIM_ID, CLEANER_ID };

/** Starts zeroed. */
struct node {
	struct target_check *check; /* NULL unless the daemon is running */
	struct private_daemon daemon;
	struct json_object *attached; /* the reply of GetMap after the start */
};

struct node_options {
	const char *initiator;    /* NULL: check->initiator */
	const char *settings;     /* sections for its pathd.conf; may be NULL */
	unsigned int quirks;      /* in addition to those of the map under test */
	struct json_object *path; /* a Path of the observer; NULL: use all paths of the map */
};

struct scratch {
	struct node observer; /* never joins; reads what other nodes write, and restores the LUN */
	uint64_t cluster_id;
	unsigned int quirks;    /* those that the configuration gives the map under test */
	uint32_t area_bytes;    /* the start of the LUN, which was empty */
	uint32_t written_bytes; /* the part of the area that may contain test data */
	enum { SCRATCH_UNTESTED, SCRATCH_EMPTY, SCRATCH_CONSISTENT } state;
	bool has_reservations;
	uint8_t pattern[CHECK_DATA_BYTES]; /* what the first blocks should contain */
	uint8_t buffer[SCRATCH_BYTES_MAX];
};

/* node.c */

/** Start a node, and verify that it has the LUN under test. Call node_stop() in any case. */
bool node_start(struct node *node, struct target_check *check, const struct node_options *options);
/** Log out, stop the daemon, and add its log to the entry of the running check. */
void node_stop(struct node *node);
/**
 * Call @method on the node's daemon, and consume @parameters. Returns the reply, or NULL and sets
 * the check's error.
 */
struct json_object *node_call(struct node *node, const char *method,
			      struct json_object *parameters);
/**
 * Call @method on the node's daemon, and consume @parameters. Returns whether the call and all its
 * results have succeeded; otherwise sets the check's error.
 */
bool node_run(struct node *node, const char *method, struct json_object *parameters);
/** Return new parameters that name the node's map. */
struct json_object *node_map_parameters(const struct node *node);
/** Return the Path @index as it was after the start, or NULL after the last. */
struct json_object *node_path(const struct node *node, size_t index);
/**
 * Return the active Path @index as it was after the start, or NULL after the last. A node has at
 * least one.
 */
struct json_object *node_active_path(const struct node *node, size_t index);
size_t node_count_active(const struct node *node);
/** Return the active Path @index, modulo the number of active paths. */
struct json_object *node_rotate_paths(const struct node *node, size_t index);
/** Close the connection of @path, and wait until the path has its previous state again. */
bool node_reconnect(struct node *node, struct json_object *path);

/* node-io.c */

/** Fill @data with bytes that a target can neither compress nor already contain. */
bool fill_randomly(struct target_check *check, void *data, size_t bytes);
/** Return a connection for nbd_send(), or a negative errno. */
int node_open(const struct node *node);
/** Run @ios concurrently on the node's map. Returns whether all have succeeded. */
bool node_io(struct node *node, struct nbd_io *ios, size_t count);
/**
 * Send @command through @path of the node, and add it to the report. Repeats it after unit
 * attentions, and while the daemon is still recovering @path. Returns whether its status is GOOD;
 * otherwise sets the check's error.
 */
bool node_send(struct node *node, struct json_object *path, struct check_command *command);
/** Make the daemon send the map's I/O through the portal of @path while that is usable. */
bool node_prefer(struct node *node, struct json_object *path);
/** Return whether a read through @path returns scratch->pattern. */
bool node_sees_pattern(struct node *node, struct json_object *path);
/** Write a new pattern to the map through each active path, after reading the previous one there. */
bool node_write_all_paths(struct node *node);
/** Reconnect each path in turn, and write through it if it is active. */
bool node_reconnect_all_paths(struct node *node);

/* scratch.c */

/** Start a step of a check. Returns false after a conclusion if the check must not write. */
bool scratch_begin(struct target_check *check);

/* keys.c */

/** Return whether the LUN has no registration at all. Sets scratch->has_reservations. */
bool scratch_has_no_keys(struct target_check *check);
/** Return the number of registrations with a key of the nodes, or -1. */
int scratch_count_keys(struct target_check *check);
/** Remove those registrations and their reservation, even after an interruption. */
bool scratch_remove_keys(struct target_check *check);
