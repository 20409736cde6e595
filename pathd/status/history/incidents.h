/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Groups the records of problems into incidents. It reads only their JSON, so it treats the stored
 * records and those in memory alike.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#define INCIDENT_PAUSE_MS 60000 /* our limit: a problem that follows later begins a new incident */
#define INCIDENT_BRIEF_MS 15000 /* our limit: the next login after a repair takes less time */

struct json_object;
struct record;

struct incident_member {
	struct json_object *record; /* set by the caller, who keeps it */
	struct record *live;        /* only for the caller */
	uint64_t start_us, end_us;  /* the end is UINT64_MAX while the problem is present */
	size_t first;               /* the index of the first member of its incident */
	bool is_transient;          /* see IncidentProblem in org.pathd.varlink */
};

/** Sorts the @members by their IDs, and completes them. */
void incidents_group(struct incident_member *members, size_t count);

/** Returns a new Incident for the grouped @members that begin with the one at index @first. */
struct json_object *incident_describe(const struct incident_member *members, size_t count,
				      size_t first);

/** Makes the problem of @record the heading of the Incident @incident. */
void incident_set_heading(struct json_object *incident, struct json_object *record);
