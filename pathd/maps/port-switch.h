/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Switches target port groups with explicit ALUA. Has no effect on maps whose LUN does not support
 * it.
 */
#pragma once

#include "maps.h"
#include "pathd/dsm-switch.h"
#include "pathd/scsi-vpd.h"

struct port_switch {
	struct dsm_switch machine;
	sd_event_source *timer;  /* created on first use */
	struct task *task;       /* the running SET TARGET PORT GROUPS, or NULL */
	struct command *command; /* the pending `map switch` command, or NULL */
	struct dsm_switch_report report;
	bool report_updated; /* ->report was updated since the last step */
	bool stale;          /* the running REPORT TARGET PORT GROUPS predates the last switch */
	char response[96];   /* human-readable result of the last command */
};

/** Runs the state machine. Call from map_reconcile(), before the table is built. */
void port_switch_reconcile(struct map *map);
/** Returns whether pathd switches port groups automatically. If so, standby groups get no I/O. */
bool port_switch_is_automatic(const struct map *map);
/** Returns whether a switch could give the map a usable path. */
bool port_switch_may_provide_path(const struct map *map);
void port_switch_free(struct map *map);

/** Fills @paths with the map's paths that are in a port group, and returns their number. */
size_t port_switch_paths(const struct map *map, struct dsm_switch_path paths[POLICY_PATHS_MAX]);

/* port-switch-report.c */
/**
 * Emits events, updates the status and completes a pending command. @actions: actions of the last step
 */
void port_switch_report(struct map *map, uint32_t actions);
