/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The no-path policy: whether a map queues I/O while it has no usable path, and for how long. */
#pragma once

#include "pathd/plane.h"

struct config;
struct config_map;

struct map_no_path {
	enum plane_no_path action;
	uint32_t timeout_ms; /* valid with PLANE_NO_PATH_TIMEOUT */
};

/** Everything that the no-path policy depends on. */
struct no_path_input {
	/* The map's settings. */
	struct map_no_path configured; /* may have CONFIG_NO_PATH_DEFAULT and CONFIG_NO_PATH_AUTO */
	bool no_queueing;              /* a command has disabled queueing */
	bool system;                   /* the map holds the operating system */
	bool reservation_wanted;       /* persistent reservations are configured for it */
	uint32_t alua_delay_ms;

	/* The map's state. If all are zero, the result is the policy that pathctl shows. */
	bool logged_out; /* an administrator or the shutdown has logged out all paths */
	bool draining;   /* only the write drain keeps a usable path disabled */
	bool unmapped;   /* the target has unmapped the LUN on a working session */
	bool gone; /* every portal lacks the LUN, or reports its target as absent or forbidden */
	uint32_t gone_after_ms; /* how long I/O had been queued when either of these began */
	bool may_switch;        /* a port group switch can provide a path */
	bool has_reservation;   /* persistent reservations are in use */
	bool revalidating;      /* a path needs only a check or a new table to become usable */
	uint32_t extra_ms;      /* added to the timeout; see no_path_restart_timeout() */
};

/** no_path_configured - return the input for a map of which only the options @map are known. */
struct no_path_input no_path_configured(const struct config *config, const struct config_map *map);

/** no_path_policy - return the policy that the data plane must apply. Has no side effects. */
struct map_no_path no_path_policy(const struct no_path_input *input);
