/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The incident for the time between a crash of pathd and its next start. A note in the run state
 * shows that a daemon has not stopped cleanly, so a reboot leaves no such incident.
 */
#pragma once

#include "record.h"

/**
 * Notes that this daemon is running. Call after the sessions were adopted. Returns the record of the
 * gap, which the caller owns, or NULL if there is none.
 */
struct json_object *gap_on_start(struct manager *manager);

/** Notes that this daemon stops cleanly. */
void gap_on_stop(struct manager *manager);

/** Returns whether the Incident @json is a gap, during which no volume was observed. */
bool incident_is_gap(struct json_object *json);
