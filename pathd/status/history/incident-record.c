/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "incident-record.h"

#include <json-c/json.h>
#include <stdlib.h>
#include <string.h>

#include "core/describe.h"
#include "maps/health/health.h"
#include "maps/paths/paths.h"
#include "maps/records/records.h"
#include "status/problem-json.h"
#include "util/json-members.h"
#include "util/memory.h"
#include "util/timer.h"
#include "views/maps.h"
#include "views/plain-disks.h"

#define VOLUMES_NAMED_MAX 32
#define PROBLEMS_EXAMINED_MAX 32 /* of one incident; the lookup of a volume searches all maps */
#define SAMPLE_LAG_US 2000000    /* the end of a stall can cause the first sample of its incident */

static void set_number(struct json_object *json, const char *name, uint64_t number)
{
	json_object_object_add(json, name, json_object_new_int64((int64_t)number));
}

/* Returns whether @number is a new maximum. */
static bool raise_number(struct json_object *json, const char *name, uint64_t number)
{
	const bool is_higher = number > get_number(json, name);

	if (is_higher)
		set_number(json, name, number);
	return is_higher;
}

static void copy_member(struct json_object *to, struct json_object *from, const char *name)
{
	struct json_object *value = json_object_object_get(from, name);

	if (value)
		json_object_object_add(to, name, json_object_get(value));
	else
		json_object_object_del(to, name);
}

struct incident_record *incident_record_new(struct json_object *json)
{
	struct incident_record *record = memory_new(sizeof(*record));

	record->json = json ? json_object_get(json) : json_object_new_object();
	record->errors_before = json_object_new_object();
	record->may_miss_errors = json != NULL;
	if (get_length(json, "volumes") == 0) {
		json_object_object_add(record->json, "volumes", json_object_new_array());
		set_number(record->json, "volume_count", 0);
	}
	return record;
}

void incident_record_free(struct incident_record *record)
{
	json_object_put(record->json);
	json_object_put(record->errors_before);
	free(record);
}

void stored_incident_read(struct json_object *json, struct stored_incident *out)
{
	struct json_object *volumes = json_object_object_get(json, "volumes");

	*out = (struct stored_incident){
		.id = get_number(json, "id"),
		.seen_us = get_number(json, "seen_us"),
		.end_us = get_number(json, "end_us"),
		.occurrences = (uint32_t)get_number(json, "occurrences"),
	};
	for (size_t i = 0; i < get_length(json, "volumes"); i++)
		problem_volumes_add(&out->volumes,
				    get_text(json_object_array_get_idx(volumes, i), "name"));
}

/* ---- volumes ---- */

const char *volume_wwid(struct manager *manager, const char *name)
{
	const struct map *map = map_find(manager, name);
	const struct path *disk = map ? NULL : plain_disk_find(manager, name);
	const struct map_record *record;

	if (disk)
		return disk->dsm.lun.identity.wwid;
	record = map ? map->record : map_record_find_by_name(manager, name);
	return record ? record->stored.wwid : NULL;
}

bool incident_lists_volume(struct json_object *json, const char *name)
{
	struct json_object *volumes = json_object_object_get(json, "volumes");
	const size_t count = get_length(json, "volumes");

	for (size_t i = 0; i < count; i++) {
		struct json_object *volume = json_object_array_get_idx(volumes, i);

		if (strcmp(get_text(volume, "wwid"), name) == 0 ||
		    strcmp(get_text(volume, "name"), name) == 0)
			return true;
	}
	return false;
}

/* Returns false if the list is full. */
static bool add_volume(struct json_object *volumes, const char *name, struct manager *manager)
{
	const size_t count = json_object_array_length(volumes);
	struct json_object *volume;

	for (size_t i = 0; i < count; i++)
		if (strcmp(get_text(json_object_array_get_idx(volumes, i), "name"), name) == 0)
			return true;
	if (count >= VOLUMES_NAMED_MAX)
		return false;
	volume = json_object_new_object();
	put_text(volume, "name", name);
	put_text(volume, "wwid", volume_wwid(manager, name));
	json_object_array_add(volumes, volume);
	return true;
}

void incident_record_note_paths(struct json_object *json, size_t paths, size_t usable)
{
	if (get_number(json, "paths") > 0 && usable >= get_number(json, "paths_usable"))
		return;
	set_number(json, "paths", paths);
	set_number(json, "paths_usable", usable);
}

static void note_paths(struct json_object *json, const struct map *map)
{
	const size_t paths = map->members.count + map->status.absent_count;
	const size_t usable = map_count_shown_usable(map);

	if (map->status.state != MANAGER_MAP_OK && usable < paths)
		incident_record_note_paths(json, paths, usable);
}

/* A map has no object while all its sessions have been down since pathd started. */
static void note_missing_map(struct json_object *json, const struct manager *manager,
			     const struct map_record *record)
{
	const struct nexus *nexus;
	size_t paths = 0;

	if (!record)
		return;
	list_for_each(nexus, &manager->maps->nexuses, node) {
		if (!nexus_should_provide_path(nexus, record))
			continue;
		if (nexus->number != 0 && !nexus_port_has_failed(nexus))
			return;
		paths += (nexus->expected || nexus->ever_connected) &&
			 !nexus->presence.acknowledged;
	}
	if (paths > 0)
		incident_record_note_paths(json, paths, 0);
}

static void add_volumes(struct json_object *json, const struct problem_volumes *volumes,
			struct manager *manager)
{
	for (size_t i = 0; i < problem_volumes_named(volumes); i++) {
		const char *name = volumes->names[i];
		const struct map *map = map_find(manager, name);
		const struct path *disk = map ? NULL : plain_disk_find(manager, name);

		add_volume(json_object_object_get(json, "volumes"), name, manager);
		if (map)
			note_paths(json, map);
		else if (!disk)
			note_missing_map(json, manager, map_record_find_by_name(manager, name));
		else if (path_is_disconnected(disk) &&
			 plain_disk_state(disk) != MANAGER_MAP_DEGRADED)
			incident_record_note_paths(json, 1, 0);
	}
}

/* Returns @wait_ms, or 0 if a wait that has lasted until @until_us lies outside the incident. */
static uint32_t wait_within(struct json_object *json, uint32_t wait_ms, uint64_t until_us)
{
	const uint64_t end_us = get_number(json, "end_us");

	if (until_us + SAMPLE_LAG_US < get_number(json, "start_us") ||
	    (end_us != 0 && until_us > end_us + wait_ms * 1000ULL))
		return 0;
	return wait_ms;
}

static bool may_include(const struct problem_volumes *volumes, const char *name)
{
	return volumes->count > PROBLEM_NAMES_MAX || problem_volumes_has(volumes, name);
}

/* The record of @incident may not have been updated from the current sample yet. */
static bool may_affect_volume(const struct incident *incident, const char *name)
{
	const struct incident_record *record = incident->data;
	const struct problem *problem;

	list_for_each(problem, &incident->problems, node)
		if (may_include(&problem->maps, name) || may_include(&problem->disks, name))
			return true;
	return record && (get_length(record->json, "volumes") >= VOLUMES_NAMED_MAX ||
			  incident_lists_volume(record->json, name));
}

enum incident_blame volume_blame(const struct incidents *incidents, const char *volume,
				 struct incident_effect effect)
{
	enum incident_blame highest = BLAME_NONE;
	const struct incident *incident;

	list_for_each(incident, &incidents->all, node) {
		const enum incident_blame blame = incident_blame(incidents, incident, effect);
		const bool is_discarded = incident->id == 0 && !incident->now;

		if (blame > highest && !is_discarded && may_affect_volume(incident, volume))
			highest = blame;
	}
	return highest;
}

/* One update of a record from its volumes. */
struct measurement {
	struct incident_record *record;
	const struct incidents *incidents;
	const struct incident *incident;
	struct manager *manager;
};

static bool is_to_blame(const struct measurement *measurement, const char *volume,
			struct incident_effect effect)
{
	const enum incident_blame blame = incident_blame(measurement->incidents,
							 measurement->incident, effect);

	return blame != BLAME_NONE && blame >= volume_blame(measurement->incidents, volume, effect);
}

static void note_stall(const struct measurement *measurement, const char *name,
		       const struct map_stall *stall)
{
	const struct incident_record *record = measurement->record;
	struct json_object *json = record->json;
	/* What has happened before the volume's previous measurement was attributed then. */
	const uint64_t since_us = json_object_object_get(record->errors_before, name)
					  ? record->measured_us
					  : 0;
	const uint32_t last_ms = stall->ended_us >= since_us
					 ? wait_within(json, stall->last_ms, stall->ended_us)
					 : 0;
	const uint32_t wait_ms = MAX_OF(last_ms,
					wait_within(json, stall->now.longest_ms, wall_clock_us()));
	const bool has_expired = stall->expired_us >=
				 MAX_OF(get_number(json, "start_us"), since_us);

	if ((wait_ms == 0 && !has_expired) ||
	    !is_to_blame(measurement, name, (struct incident_effect){ INCIDENT_WAITS, wait_ms }))
		return;
	if (raise_number(json, "longest_wait_ms", wait_ms))
		json_object_object_add(json, "waited_on", json_object_new_string(name));
	/* If the paths keep returning, a map fails I/O too briefly for a sample. */
	if (has_expired)
		json_object_object_add(json, "io", json_object_new_string("fails"));
}

/* Adds the new errors of a volume to *@sum. Returns false if it may have further ones. */
static bool add_errors(const struct measurement *measurement, const char *name, uint64_t *sum)
{
	struct json_object *counters = measurement->record->errors_before;
	const struct map *map = map_find(measurement->manager, name);
	const struct path *disk = map ? NULL : plain_disk_find(measurement->manager, name);
	const uint64_t errors = map ? map_count_errors(map) : disk ? disk->logged_errors : 0;
	const uint64_t before = json_object_object_get(counters, name) ? get_number(counters, name)
								       : errors;

	set_number(counters, name, errors);
	if (errors > before &&
	    !is_to_blame(measurement, name, (struct incident_effect){ .kind = INCIDENT_ERRORS }))
		return false;
	*sum += errors - MIN_OF(errors, before);
	return (map || disk) && !io_errors_may_be_missing(measurement->manager);
}

/* A wait that has begun during an incident can outlast it, for example if the LUN returns later. */
static void measure_waits(const struct measurement *measurement)
{
	struct json_object *json = measurement->record->json;
	struct json_object *volumes = json_object_object_get(json, "volumes");

	for (size_t i = 0; i < get_length(json, "volumes"); i++) {
		const char *name = get_text(json_object_array_get_idx(volumes, i), "name");
		const struct map *map = map_find(measurement->manager, name);
		const struct path *disk = map ? NULL : plain_disk_find(measurement->manager, name);

		if (map)
			note_stall(measurement, map->record->stored.name, &map->status.stall);
		else if (disk && disk->stall)
			note_stall(measurement, name, disk->stall);
	}
	measurement->record->measured_us = wall_clock_us();
}

static void measure_errors(const struct measurement *measurement)
{
	struct incident_record *record = measurement->record;
	struct json_object *json = record->json;
	struct json_object *volumes = json_object_object_get(json, "volumes");
	const size_t count = get_length(json, "volumes");
	uint64_t errors = get_number(json, "errors");

	for (size_t i = 0; i < count; i++) {
		const char *name = get_text(json_object_array_get_idx(volumes, i), "name");

		record->may_miss_errors |= !add_errors(measurement, name, &errors);
	}
	/* The errors that raise a problem come before its first count. */
	record->may_miss_errors |= count < get_number(json, "volume_count") ||
				   problem_read_io(json) == PROBLEM_IO_FAILS;
	if (errors > 0 || (count > 0 && !record->may_miss_errors))
		set_number(json, "errors", errors);
	else
		json_object_object_del(json, "errors");
}

/* Reading the mount table for each map and sample would be too expensive. */
static void name_mount_point(struct json_object *json, struct manager *manager)
{
	const char *name = get_text(json, "waited_on");
	struct json_object *volumes, *volume;

	if (*name == '\0' || *name == '/')
		return;
	volumes = manager_describe_volumes(manager, name);
	volume = json_object_array_get_idx(volumes, 0);
	if (get_length(volume, "mount_points") > 0)
		json_object_object_add(json, "waited_on",
				       json_object_get(json_object_array_get_idx(
					       json_object_object_get(volume, "mount_points"), 0)));
	json_object_put(volumes);
}

/* ---- the incident ---- */

/* Returns the member `severity` of an Incident. */
static unsigned int severity_of(const struct problem *problem)
{
	return problem->io == PROBLEM_IO_FAILS ? 3 : problem->io == PROBLEM_IO_STALLED ? 2 : 1;
}

static void note_impact(struct json_object *json, const struct problem *problem)
{
	raise_number(json, "severity", severity_of(problem));
	/* The kernel does not count the requests that it queues for the disks of a failed session. */
	if (problem->disks.count > 0 && problem->sessions.down > 0)
		json_object_object_add(json, "has_plain_disks", json_object_new_boolean(true));
	if (problem->io > problem_read_io(json))
		json_object_object_add(json, "io",
				       json_object_new_string(problem_io_name(problem->io)));
	raise_number(json, "volume_count", problem->maps.count + problem->disks.count);
}

static void note_diagnosis(struct json_object *json, const struct problem *diagnosis)
{
	static const char *const members[] = { "what",  "kind", "object", "reason",
					       "cause", "code", "event",  "hint" };
	struct json_object *described = problem_describe_diagnosis(diagnosis);

	for (size_t i = 0; i < ARRAY_SIZE(members); i++)
		copy_member(json, described, members[i]);
	json_object_put(described);
}

static void note_problem(struct json_object *json, const struct incident *incident,
			 struct manager *manager)
{
	const uint64_t now_us = wall_clock_us();
	const struct problem *problem;
	size_t examined = 0;

	if (!incident->has_stored_diagnosis)
		note_diagnosis(json, incident->diagnosis);
	if (get_number(json, "start_us") == 0)
		set_number(json, "start_us", MIN_OF(incident->now->since_us ?: now_us, now_us));
	set_number(json, "seen_us", now_us);
	json_object_object_del(json, "end_us");
	list_for_each(problem, &incident->problems, node) {
		note_impact(json, problem);
		if (examined++ < PROBLEMS_EXAMINED_MAX) {
			add_volumes(json, &problem->maps, manager);
			add_volumes(json, &problem->disks, manager);
		}
	}
	raise_number(json, "volume_count", get_length(json, "volumes"));
}

static bool stops_unobserved_map(const struct problem *problem, struct manager *manager)
{
	if (!problem || !problem_stops_io(problem))
		return false;
	for (size_t i = 0; i < problem_volumes_named(&problem->maps); i++) {
		const struct map *map = map_find(manager, problem->maps.names[i]);

		if (!map || map->status.state == MANAGER_MAP_NEW)
			return true;
	}
	return false;
}

void incident_record_update(struct incident_record *record, const struct incidents *incidents,
			    const struct incident *incident, struct manager *manager)
{
	struct json_object *json = record->json;
	const uint64_t waited_ms = get_number(json, "longest_wait_ms");
	const struct measurement measurement = { record, incidents, incident, manager };

	set_number(json, "severity", 1);
	set_number(json, "occurrences", incident->occurrences);
	if (incident->state == INCIDENT_INHERITED)
		return;
	if (incident->now)
		note_problem(json, incident, manager);
	else if (get_number(json, "end_us") == 0)
		set_number(json, "end_us", wall_clock_us());
	measure_waits(&measurement);
	if (incident->now ||
	    wall_clock_us() < get_number(json, "end_us") + INCIDENT_AFTERMATH_MS * 1000ULL)
		measure_errors(&measurement);
	record->may_miss_waits |= stops_unobserved_map(incident->now, manager);
	if (record->may_miss_waits) {
		json_object_object_del(json, "longest_wait_ms");
		json_object_object_del(json, "waited_on");
	} else if (get_number(json, "longest_wait_ms") > waited_ms) {
		name_mount_point(json, manager);
	}
}

void incident_record_add_past(struct incident_record *record, const struct problem *diagnosis,
			      uint64_t start_us)
{
	struct json_object *json = record->json;
	const uint64_t now_us = wall_clock_us();

	note_diagnosis(json, diagnosis);
	if (diagnosis->io != PROBLEM_IO_UNKNOWN)
		json_object_object_add(json, "io",
				       json_object_new_string(problem_io_name(diagnosis->io)));
	set_number(json, "start_us", get_number(json, "start_us") ?: MIN_OF(start_us, now_us));
	set_number(json, "seen_us", now_us);
	set_number(json, "end_us", now_us);
	set_number(json, "occurrences", get_number(json, "occurrences") + 1);
}

void incident_record_add_volume(struct incident_record *record, const char *name, uint32_t wait_ms,
				struct manager *manager)
{
	struct json_object *json = record->json;

	if (!add_volume(json_object_object_get(json, "volumes"), name, manager))
		set_number(json, "volume_count", VOLUMES_NAMED_MAX + 1);
	raise_number(json, "volume_count", get_length(json, "volumes"));
	if (raise_number(json, "longest_wait_ms", wait_ms))
		json_object_object_add(json, "waited_on", json_object_new_string(name));
}

void incident_record_finish(struct incident_record *record, const struct incident *incident,
			    enum incident_change change)
{
	struct json_object *json = record->json;

	set_number(json, "id", incident->id);
	if (change != INCIDENT_CLOSED)
		return;
	json_object_object_del(json, "severity");
	if (get_number(json, "end_us") == 0) {
		set_number(json, "end_us", get_number(json, "seen_us"));
		json_object_object_add(json, "end_unknown", json_object_new_boolean(true));
	}
}
