/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Manager functions for internal use by maps/, sessions/, commands/ and other modules, grouped by
 * source file. All of them run in the main event loop.
 */
#pragma once

#include "objects.h"

/* services.c */
/** Initializes manager->core. core_close() must follow even after a failure. */
int core_open(struct manager *manager, sd_event_io_handler_t on_settle, struct fault *fault);
void core_close(struct manager *manager);

/** Starts to report local shortages. Returns 0, or a negative errno in @fault. */
int shortage_monitor_open(struct manager *manager, struct fault *fault);
void shortage_monitor_close(struct manager *manager);
void manager_settle_soon(struct manager *manager);
uint64_t manager_now_ms(struct manager *manager);
/** Returns what the data plane does itself. */
const struct plane_traits *plane_traits(const struct manager *manager);
/** Counts a session initialization. After many, free heap memory is returned to the system. */
void manager_schedule_trim(struct manager *manager);
/** Schedules a backup of the state database. The timer is not run if the daemon exits first. */
void manager_schedule_backup(struct manager *manager);
/** Submits changes to the state database. If @done is NULL, a failed write is retried. */
void manager_store(struct manager *manager, const struct store_change *changes, size_t count,
		   store_done_fn done, void *owner);

/* plane-events.c */
extern const struct plane_events manager_plane_events;

/* adopt.c */
/** Adopts the sessions and maps that already exist in the data plane. */
void adoption_begin(struct manager *manager);
/**
 * Ends the adoption once it is complete, which allows the data plane to change the tables of
 * pre-existing maps. Call it at the end of an event loop iteration.
 */
void adoption_check(struct manager *manager);
void adoption_free(struct manager *manager);

/* conflict-monitor.c */
/**
 * Starts the periodic check for other programs that manage the same disks. Returns NULL if
 * there is no check function or the data plane does not support the check.
 */
struct conflict_monitor *conflict_monitor_new(struct manager *manager);
/** Accepts NULL. */
void conflict_monitor_free(struct conflict_monitor *conflict_monitor);
