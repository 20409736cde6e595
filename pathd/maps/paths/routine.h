/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Routine work: the periodic checks, polls and scans of healthy paths and sessions. It runs in
 * batches on the wheel manager->maps->routine, which pauses while the data plane has a backlog. So
 * overload lengthens the period of this work, and builds no queue in front of other commands.
 */
#pragma once

#include "maps/maps.h"

/** Sets up both wheels of manager->maps. */
void maps_open_wheels(struct manager *manager);

/** Returns whether a routine timer is running, so that the commands which it starts can wait. */
static inline bool routine_is_running(const struct manager *manager)
{
	return manager->maps->routine.is_firing;
}

/** Sets @timer to the start of the next period, which is the same for all objects. */
void routine_schedule(struct manager *manager, struct wheel_timer *timer, uint32_t period_ms);

/** Sets or stops the timer of @path, on the wheel that suits the wake-up of its state machine. */
void path_arm_timer(struct path *path);
/** Recomputes the path's timer after its configuration has changed. */
void path_update_timer(struct path *path);

/**
 * routine_has_turn - return whether @nexus must query its target in the period that @timer began.
 *
 * The working sessions of a target alternate if they all show the same LUNs. Each one still has a
 * turn in every fourth period.
 */
bool routine_has_turn(const struct nexus *nexus, const struct wheel_timer *timer,
		      uint32_t period_ms);
