/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The no-path timer is a thread that sends fail_if_no_path to a map when its no-path timeout
 * expires. It has its own control descriptor and clock and depends on no other thread, so queued
 * I/O gets its error even if everything else hangs.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/fault.h"

struct no_path;
struct no_path_alarm; /* the timer of one map */
struct sd_event;

/**
 * Called in the event loop after a map has stopped queueing. Not called if the alarm was stopped or
 * set again in the meantime.
 */
typedef void (*no_path_expired)(void *owner, uint32_t handle);

int no_path_new(struct sd_event *event, no_path_expired expired, void *owner, struct no_path **out,
		struct fault *fault);
/** Stop the thread and free it. The caller must free all alarms first. Accepts NULL. */
void no_path_free(struct no_path *no_path);

/** Allocate an alarm for a map. Returns NULL if out of memory. */
struct no_path_alarm *no_path_alarm_new(struct no_path *no_path, uint32_t handle, const char *uuid);
/** Free an alarm. The queueing state that was last requested still takes effect. Accepts NULL. */
void no_path_alarm_free(struct no_path *no_path, struct no_path_alarm *alarm);

/** Set the alarm to expire at @at_ms (CLOCK_MONOTONIC). Call from the loop thread; never blocks. */
void no_path_alarm_set(struct no_path *no_path, struct no_path_alarm *alarm, uint64_t at_ms);

/**
 * Cancel the alarm.
 * @queues: turn queueing back on if the thread is sending fail_if_no_path, or has sent it and the
 *   expiry has not been reported yet
 */
void no_path_alarm_stop(struct no_path *no_path, struct no_path_alarm *alarm, bool queues);
