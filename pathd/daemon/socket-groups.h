/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Assigns the daemon's sockets to the configured Unix groups. */
#pragma once

struct config;
struct control;
struct fault;
struct manager;
struct pool;

struct socket_groups {
	struct manager *manager; /* NULL: the daemon is shutting down */
	struct control *control;
};

/**
 * socket_groups_apply - set the group of the control and NBD sockets. For startup.
 * @groups: both members must be set; must stay valid until pool_free()
 *
 * Uses the options control-group and socket-group. If the name service does not respond quickly,
 * only root can use the sockets until it does. Returns 0, or a negative errno in @fault if
 * socket-group does not exist or cannot be applied.
 */
int socket_groups_apply(struct socket_groups *groups, struct pool *pool,
			const struct config *config, struct fault *fault);
