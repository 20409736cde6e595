/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The manager owns the portals, targets, sessions, paths and maps, and reconciles them with the
 * state that the administrator has requested. This is its interface for main.c. The commands are
 * in commands/commands.h.
 */
#pragma once

#include "commands/commands.h"

/**
 * manager_open - open the data plane, load the stored state, and start discovery and the persistent
 * logins.
 *
 * Returns 0 and sets *@out, or a negative errno in @fault. May block, because it reads the state
 * database. The discoveries and logins continue in the event loop after it returns.
 */
int manager_open(const struct manager_setup *setup, struct manager **out, struct fault *fault);

/**
 * manager_close - abort logins in progress, close the data plane and free all objects. No further
 * callbacks are made. Sessions are not logged out. With the engine data plane, the target sees
 * closed connections, and the next start reinstates the sessions with the same ISIDs. With the
 * kernel data plane, the sessions keep running, and the next start adopts them.
 */
void manager_close(struct manager *manager);

/**
 * manager_set_socket_group - allow members of group @gid to use the maps' sockets, if the data
 * plane has any.
 *
 * Returns 0, or a negative errno in @fault for the first socket that could not be changed. The
 * remaining sockets are still changed.
 */
int manager_set_socket_group(struct manager *manager, uint32_t gid, struct fault *fault);

/**
 * manager_reconfigure - switch to a reloaded configuration. The caller may free the old one
 * afterwards. Session timers, policies, no-path and verification settings apply to live objects
 * immediately.
 */
void manager_reconfigure(struct manager *manager, const struct config *config);

/**
 * manager_preview_config - report what a reload with @config would change, and change nothing.
 *
 * Contacts no portal. @config is not used after the call has returned.
 */
void manager_preview_config(struct manager *manager, const struct config *config,
			    const struct manager_reply *reply);
