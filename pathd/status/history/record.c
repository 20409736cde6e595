/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "record.h"

#include <json-c/json.h>
#include <stdlib.h>
#include <string.h>

#include "core/describe.h"
#include "incidents.h"
#include "maps/health/health.h"
#include "maps/paths/paths.h"
#include "maps/records/records.h"
#include "status/problem-json.h"
#include "util/json-members.h"
#include "util/memory.h"
#include "util/timer.h"
#include "views/maps.h"
#include "views/plain-disks.h"

#define AFTERMATH_US 5000000 /* stalls and errors are reported a little after the recovery */

struct record *record_new(struct json_object *json)
{
	struct record *record = memory_new(sizeof(*record));

	record->json = json ? json_object_get(json) : record_json_new();
	record->measure.errors = json_object_new_object();
	record->measure.may_miss_errors = json != NULL;
	/* A failover can be too brief for a sample. */
	if (!json)
		record->measure.until_us = wall_clock_us() + INCIDENT_PAUSE_MS * 1000ULL;
	return record;
}

void record_free(struct record *record)
{
	json_object_put(record->json);
	json_object_put(record->measure.errors);
	free(record);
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

static void note_paths(struct json_object *json, const struct map *map)
{
	const size_t paths = map->members.count + map->status.absent_count;
	const size_t usable = map_count_shown_usable(map);

	if (map->status.state != MANAGER_MAP_OK && usable < paths)
		record_note_paths(json, paths, usable);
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
		record_note_paths(json, paths, 0);
}

static void add_volumes(struct json_object *json, const struct problem_volumes *volumes,
			struct manager *manager)
{
	for (size_t i = 0; i < problem_volumes_named(volumes); i++) {
		const char *name = volumes->names[i];
		const struct map *map = map_find(manager, name);
		const struct path *disk = map ? NULL : plain_disk_find(manager, name);

		record_add_volume(json, name, volume_wwid(manager, name));
		if (map)
			note_paths(json, map);
		else if (!disk)
			note_missing_map(json, manager, map_record_find_by_name(manager, name));
		else if (path_is_disconnected(disk) &&
			 plain_disk_state(disk) != MANAGER_MAP_DEGRADED)
			record_note_paths(json, 1, 0);
	}
}

/* ---- waits and errors ---- */

/* Returns @wait_ms, or 0 if a wait that has lasted until @until_us lies outside the record. */
static uint32_t wait_within(const struct record *record, uint32_t wait_ms, uint64_t until_us)
{
	if (until_us + RECORD_LAG_US < get_number(record->json, "start_us") ||
	    until_us > record->measure.until_us + wait_ms * 1000ULL)
		return 0;
	return wait_ms;
}

bool record_includes_wait(const struct record *record, const char *volume, uint32_t wait_ms)
{
	return wait_within(record, wait_ms, wall_clock_us()) > 0 &&
	       record_may_affect(record->json, volume);
}

/* A wait that has begun during a problem can outlast it, for example if the LUN returns later. */
static void note_stall(struct record *record, const char *name, const struct map_stall *stall)
{
	struct json_object *json = record->json;
	/* A stall that had ended before the volume's previous measurement was considered then. */
	const uint64_t since_us = json_object_object_get(record->measure.errors, name)
					  ? record->measure.last_us
					  : 0;

	if (stall->ended_us >= since_us)
		record_note_wait(json, wait_within(record, stall->last_ms, stall->ended_us), name);
	record_note_wait(json, wait_within(record, stall->now.longest_ms, wall_clock_us()), name);
	/* If the paths keep returning, a map fails I/O too briefly for a sample. */
	if (stall->expired_us >= MAX_OF(get_number(json, "start_us"), since_us) &&
	    stall->expired_us <= record->measure.until_us)
		record_raise_io(json, PROBLEM_IO_FAILS);
}

static void note_errors(struct record *record, const char *name, uint64_t counter)
{
	struct json_object *counters = record->measure.errors;
	const uint64_t before = json_object_object_get(counters, name) ? get_number(counters, name)
								       : counter;

	record_set_number(counters, name, counter);
	if (counter <= before)
		return;
	if (wall_clock_us() <= record->measure.until_us)
		record_set_number(record->json, "errors",
				  get_number(record->json, "errors") + counter - before);
	else if (record->state == RECORD_PRESENT)
		record->measure.may_miss_errors = true;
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

void record_measure(struct record *record, struct manager *manager)
{
	struct json_object *json = record->json;
	struct json_object *volumes = json_object_object_get(json, "volumes");
	const size_t count = get_length(json, "volumes");
	const uint64_t waited_ms = get_number(json, "longest_wait_ms");
	bool sees_all = count > 0 && count == get_number(json, "volume_count") &&
			!io_errors_may_be_missing(manager);

	for (size_t i = 0; i < count; i++) {
		const char *name = get_text(json_object_array_get_idx(volumes, i), "name");
		const struct map *map = map_find(manager, name);
		const struct path *disk = map ? NULL : plain_disk_find(manager, name);
		const struct map_stall *stall = map    ? &map->status.stall
						: disk ? disk->stall
						       : NULL;

		if (stall)
			note_stall(record, name, stall);
		if (map || disk)
			note_errors(record, name,
				    map ? map_count_errors(map) : disk->logged_errors);
		else
			sees_all = false;
	}
	record->measure.last_us = wall_clock_us();
	if (get_number(json, "longest_wait_ms") > waited_ms)
		name_mount_point(json, manager);

	/* The errors that raise a problem come before its first count. */
	if (record_io(json) == PROBLEM_IO_FAILS || (record->state == RECORD_PRESENT && !sees_all))
		record->measure.may_miss_errors = true;
	if (!record->measure.may_miss_errors)
		record_set_number(json, "errors", get_number(json, "errors"));
	else if (get_number(json, "errors") == 0)
		json_object_object_del(json, "errors");
}

/* ---- the problem ---- */

static void note_diagnosis(struct json_object *json, const struct problem *problem)
{
	struct json_object *described = problem_describe_diagnosis(problem);

	json_object_object_foreach(described, name, value)
		json_object_object_add(json, name, json_object_get(value));
	json_object_put(described);
	record_raise_io(json, problem->io);
	record_set_number(json, "seen_us", wall_clock_us());
}

static void note_sessions(struct record *record, const struct problem_sessions *sessions)
{
	struct json_object *ids = json_object_new_array();

	for (size_t i = 0; i < ARRAY_SIZE(sessions->ids); i++)
		record->sessions.ids[i] |= sessions->ids[i];
	for (uint32_t id = 0; id < PLANE_SESSIONS_MAX; id++)
		if (problem_sessions_has(&record->sessions, id) &&
		    json_object_array_length(ids) < RECORD_LIST_MAX)
			json_object_array_add(ids, json_object_new_int64(id));
	json_object_object_add(record->json, "sessions", ids);
}

static bool has_unobserved_map(const struct problem *problem, struct manager *manager)
{
	for (size_t i = 0; i < problem_volumes_named(&problem->maps); i++) {
		const struct map *map = map_find(manager, problem->maps.names[i]);

		if (!map || map->status.state == MANAGER_MAP_NEW)
			return true;
	}
	return false;
}

void record_note_problem(struct record *record, struct manager *manager)
{
	const struct problem *problem = record->now;
	struct json_object *json = record->json;
	const bool stops_io = problem_stops_io(problem);

	note_diagnosis(json, problem);
	note_sessions(record, &problem->sessions);
	record_set_number(json, "severity", problem->io == PROBLEM_IO_FAILS ? 3 : stops_io ? 2 : 1);
	add_volumes(json, &problem->maps, manager);
	add_volumes(json, &problem->disks, manager);
	record_raise_number(json, "volume_count", problem->maps.count + problem->disks.count);

	/* The kernel does not count the requests that it queues for the disks of a failed session. */
	if (problem->disks.count > 0 && problem->sessions.down > 0)
		record_set_flag(json, "has_plain_disks");
	if (stops_io && has_unobserved_map(problem, manager))
		record_set_flag(json, "wait_unknown");
	if (stops_io)
		record->measure.until_us = wall_clock_us() + INCIDENT_PAUSE_MS * 1000ULL;
	/* Paths are also not ready during an ordinary login. */
	if (problem->sessions.down > 0 ||
	    (problem->cause && problem->cause->cause != CAUSE_PATH_NOT_READY))
		record->has_done_harm = true;
}

void record_end(struct record *record)
{
	const uint64_t now_us = MAX_OF(wall_clock_us(), get_number(record->json, "start_us"));

	record_set_number(record->json, "end_us", now_us);
	record_set_number(record->json, "severity", 1);
	record->measure.until_us = now_us + AFTERMATH_US;
}

void record_add_past(struct json_object *json, const struct problem *diagnosis, uint64_t start_us)
{
	const uint64_t now_us = wall_clock_us();

	note_diagnosis(json, diagnosis);
	record_set_number(json, "start_us",
			  get_number(json, "start_us") ?: MIN_OF(start_us, now_us));
	record_set_number(json, "end_us", now_us);
	record_set_number(json, "occurrences", get_number(json, "occurrences") + 1);
}
