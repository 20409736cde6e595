/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Collects what is stored about an incident: its times, its diagnosis and its effect on volumes. */
#pragma once

#include "incidents.h"

struct json_object;
struct manager;

struct incident_record {
	struct json_object *json;          /* an Incident of org.pathd.varlink */
	struct json_object *errors_before; /* the last error counter of each volume */
	uint64_t measured_us;              /* CLOCK_REALTIME: when its volumes were last examined */
	bool may_miss_errors; /* the errors of a volume were not counted at some time */
	bool may_miss_waits;  /* I/O waited on a map that a restarted pathd could not adopt yet */
	uint64_t stored_ms;   /* when ->json was last appended to the file */
	uint64_t stored_wait_ms; /* the longest wait at that time */
};

/** Takes a reference to @json, or starts an empty record for NULL. */
struct incident_record *incident_record_new(struct json_object *json);
void incident_record_free(struct incident_record *record);

/**
 * Updates @record from @incident and from the current state of its volumes. It omits the waits and
 * errors that another one of the @incidents explains better. Their ->data must be their records.
 */
void incident_record_update(struct incident_record *record, const struct incidents *incidents,
			    const struct incident *incident, struct manager *manager);

/** Returns the highest incident_blame() of the incidents that affect @volume. */
enum incident_blame volume_blame(const struct incidents *incidents, const char *volume,
				 struct incident_effect effect);

/** Returns whether the Incident @json lists the volume with this name or WWID. */
bool incident_lists_volume(struct json_object *json, const char *name);

/**
 * Adds an occurrence that has lasted from @start_us until now to a record that has no struct
 * incident. Such a record is always closed.
 */
void incident_record_add_past(struct incident_record *record, const struct problem *diagnosis,
			      uint64_t start_us);

/** Adds a volume to such a record, with the time for which its I/O has waited, or 0. */
void incident_record_add_volume(struct incident_record *record, const char *name, uint32_t wait_ms,
				struct manager *manager);

/** Stores the numbers of a volume's paths in the Incident @json, unless another had fewer usable ones. */
void incident_record_note_paths(struct json_object *json, size_t paths, size_t usable);

/** Completes @record before it is stored. */
void incident_record_finish(struct incident_record *record, const struct incident *incident,
			    enum incident_change change);

/** Reads @out from the Incident @json, for incidents_inherit(). */
void stored_incident_read(struct json_object *json, struct stored_incident *out);

/** Returns the WWID of the map or plain disk @name, or NULL if there is no such volume. */
const char *volume_wwid(struct manager *manager, const char *name);
