/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The control socket: a Varlink server on RUN_DIR/pathd.sock. It translates calls into manager
 * commands, and the manager's views into replies. It runs in the main event loop and never blocks.
 * A long-running call gets its reply when the manager reports completion.
 */
#pragma once

#include <stdint.h>

#include "base/fault.h"

struct config;
struct control;
struct manager;
struct sd_event;

/**
 * control_open - create the socket and start serving calls.
 * @event, @manager: must outlive the server
 * @config: run_dir and unprivileged_status are read only here
 *
 * A stale socket file is replaced. The socket's mode is 0660, or 0666 with unprivileged_status.
 * This function may block briefly.
 *
 * Returns 0 and sets *out, or a negative errno in @fault: -EADDRINUSE if another daemon is
 * listening on the socket.
 */
int control_open(struct sd_event *event, struct manager *manager, const struct config *config,
		 struct control **out, struct fault *fault);

/** control_set_read_group - let the members of group @gid call the read-only methods. */
void control_set_read_group(struct control *control, uint32_t gid);

/** control_set_group - let the members of group @gid call all methods that do not need root. */
void control_set_group(struct control *control, uint32_t gid);

/** The result of a configuration reload. Valid only during the callback. */
struct control_reloaded {
	const char *needs_restart; /* a changed option that requires a restart, or NULL */
	const struct config *old;
	const struct config *loaded;
	bool is_preview; /* ->old stays in effect */
};

/**
 * Completion callback of a reload. It is called once, in the main event loop, and never after
 * control_close().
 * @outcome: valid only if @fault is NULL
 * @fault: if set, the reload failed and the old configuration remains in effect
 */
typedef void (*control_reloaded_fn)(void *waiter, const struct control_reloaded *outcome,
				    const struct fault *fault);

/**
 * control_on_reload - set the function that reloads the configuration.
 * @reload: called in the main event loop; must not block, and calls @done immediately or later
 *
 * Without such a function, the Reload method fails with NotSupported.
 */
void control_on_reload(struct control *control,
		       void (*reload)(void *owner, bool is_preview, control_reloaded_fn done,
				      void *waiter),
		       void *owner);

/**
 * control_reconfigure - apply a reloaded configuration.
 *
 * The rules for accepted CHAP secrets change immediately. The socket's access rules stay as they
 * were at startup.
 */
void control_reconfigure(struct control *control, const struct config *config);

/**
 * control_close - disconnect all clients and remove the socket.
 *
 * Call it before manager_close(). NULL is allowed.
 */
void control_close(struct control *control);
