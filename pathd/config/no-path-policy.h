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

/** What the target says about the LUN of a map that has no usable path. */
enum no_path_lun {
	NO_PATH_LUN_EXPECTED, /* nothing shows that it will not return */
	NO_PATH_LUN_GONE, /* every portal lacks it, or reports its target as absent or forbidden */
	NO_PATH_LUN_UNMAPPED, /* the target has unmapped it on a working session */
};

/** Everything that the no-path policy depends on. */
struct no_path_input {
	/* The map's settings. */
	struct map_no_path configured; /* may have CONFIG_NO_PATH_DEFAULT and CONFIG_NO_PATH_AUTO */
	bool no_queueing;              /* a command has disabled queueing */
	bool system;                   /* the map holds the operating system */
	bool reservation_wanted;       /* persistent reservations are configured for it */
	uint32_t alua_delay_ms;

	/* The map's state. pathctl shows the result with only ->lun. */
	bool logged_out; /* an administrator or the shutdown has logged out all paths */
	bool draining;   /* only the write drain keeps a usable path disabled */
	enum no_path_lun lun;
	uint32_t gone_after_ms; /* how long I/O had been queued when the LUN was no longer expected */
	bool may_switch;        /* a port group switch can provide a path */
	bool has_reservation;   /* persistent reservations are in use */
	bool revalidating;      /* a path needs only a check or a new table to become usable */
	uint32_t extra_ms;      /* added to the timeout; see no_path_restart_timeout() */
};

/** no_path_configured - return the input for a map of which only the options @map are known. */
struct no_path_input no_path_configured(const struct config *config, const struct config_map *map);

/** no_path_policy - return the policy that the data plane must apply. Has no side effects. */
struct map_no_path no_path_policy(const struct no_path_input *input);
