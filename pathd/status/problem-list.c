/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "problem-list.h"

#include <json-c/json.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "pathd/iscsi-name.h"
#include "pathd/plane.h"
#include "util/json-members.h"
#include "util/memory.h"

#define MAPS_NAMED_MAX 32
#define PORTALS_NAMED_MAX 4
#define TEXT_SIZE 640

struct affected_sessions {
	uint8_t ids[PLANE_SESSIONS_MAX / 8]; /* bitmap */
	size_t down;
	const char *target; /* of the first one */
	const char *portals[PORTALS_NAMED_MAX + 1];
	size_t portal_count;
};

struct affected_maps {
	const char *names[MAPS_NAMED_MAX];
	const char *last;
	size_t count;
	bool alike; /* all have the same number of paths and of usable paths */
	struct problem_effect worst;
};

struct affected_disks {
	char names[MAPS_NAMED_MAX][32];
	size_t count;
	struct problem_disk worst;
};

struct problem {
	struct list node;
	struct hash_node by_key;
	struct json_object *json;     /* has the members that merging does not change */
	struct problem_report report; /* the first one; its ->object and ->hint are invalid */
	char object[ISCSI_NAME_SIZE];
	char reason[400];
	size_t objects; /* the number of maps or paths that were merged */
	struct affected_sessions sessions;
	struct affected_maps maps;
	struct affected_disks disks;
};

void problem_list_init(struct problem_list *list)
{
	list_init(&list->all);
	hash_init(&list->by_key);
}

/* ---- merging ---- */

static bool is_kind(const struct problem_report *report, const char *kind)
{
	return strcmp(report->kind, kind) == 0;
}

static uint64_t key_of(const struct problem_report *report, const char *reason)
{
	const bool merges_objects = is_kind(report, "map") || is_kind(report, "path") ||
				    is_kind(report, "disk");
	char key[2 * TEXT_SIZE];

	snprintf(key, sizeof(key), "%s\n%s\n%s\n%s\n%s", report->kind, report->cause ?: "",
		 report->hint, merges_objects ? "" : report->object,
		 report->any_reason ? "" : reason);
	return hash_text(key);
}

static struct problem *problem_new(const struct problem_report *report, const char *reason)
{
	struct problem *problem = memory_new(sizeof(*problem));
	problem->report = *report;
	snprintf(problem->reason, sizeof(problem->reason), "%s", reason);
	problem->json = json_object_new_object();
	put_text_if(problem->json, "hint", report->hint);
	put_text_if(problem->json, "cause", report->cause);
	put_text_if(problem->json, "event", report->event);
	put_number(problem->json, "code", (uint64_t)report->code);
	put_flag(problem->json, "manual", report->manual);
	return problem;
}

struct problem *problem_add(struct problem_list *list, const struct problem_report *report,
			    const char *format, ...)
{
	struct problem *problem;
	char reason[sizeof(problem->reason)];
	va_list arguments;
	uint64_t key;

	va_start(arguments, format);
	vsnprintf(reason, sizeof(reason), format, arguments);
	va_end(arguments);
	key = key_of(report, reason);
	problem = hash_entry(hash_first(&list->by_key, key), struct problem, by_key);
	if (!problem) {
		problem = problem_new(report, reason);
		hash_put(&list->by_key, &problem->by_key, key);
		list_append(&list->all, &problem->node);
	}
	problem->objects += problem->objects == 0 || strcmp(problem->object, report->object) != 0;
	snprintf(problem->object, sizeof(problem->object), "%s", report->object);
	if (report->since_us != 0)
		problem->report.since_us = MIN_OF(problem->report.since_us ?: UINT64_MAX,
						  report->since_us);
	return problem;
}

static bool is_listed(const char *const *names, size_t count, const char *name)
{
	for (size_t i = 0; i < count; i++)
		if (strcmp(names[i], name) == 0)
			return true;
	return false;
}

static bool has_session(const struct affected_sessions *sessions, uint32_t id)
{
	return sessions->ids[id / 8] & 1U << id % 8;
}

void problem_add_session(struct problem *problem, const struct problem_session *session)
{
	struct affected_sessions *sessions = problem ? &problem->sessions : NULL;

	if (!sessions || has_session(sessions, session->id))
		return;
	sessions->ids[session->id / 8] |= 1U << session->id % 8;
	sessions->down += session->down;
	sessions->target = sessions->target ?: session->target;
	if (sessions->portal_count < ARRAY_SIZE(sessions->portals) &&
	    !is_listed(sessions->portals, sessions->portal_count, session->portal))
		sessions->portals[sessions->portal_count++] = session->portal;
}

void problem_add_map(struct problem *problem, const struct problem_effect *effect)
{
	struct affected_maps *maps = problem ? &problem->maps : NULL;
	const char *interface = effect->interface;

	/* The reports for one map are consecutive, except for the conditions of its paths. */
	if (!maps || maps->last == effect->map ||
	    is_listed(maps->names, MIN_OF(maps->count, (size_t)MAPS_NAMED_MAX), effect->map))
		return;
	maps->alike = maps->count == 0 || (maps->alike && effect->paths == maps->worst.paths &&
					   effect->usable_paths == maps->worst.usable_paths);
	if (maps->count > 0 && strcmp(maps->worst.interface ?: "", interface ?: "") != 0)
		interface = NULL;
	if (maps->count == 0 || effect->io > maps->worst.io ||
	    (effect->io == maps->worst.io && effect->usable_paths < maps->worst.usable_paths))
		maps->worst = *effect;
	maps->worst.interface = interface;
	if (maps->count < MAPS_NAMED_MAX)
		maps->names[maps->count] = effect->map;
	maps->last = effect->map;
	maps->count++;
}

void problem_add_disk(struct problem *problem, const struct problem_disk *disk)
{
	struct affected_disks *disks = problem ? &problem->disks : NULL;

	if (!disks)
		return;
	if (disks->count == 0 || disk->io > disks->worst.io)
		disks->worst = *disk;
	if (disks->count < MAPS_NAMED_MAX)
		memcpy(disks->names[disks->count], disk->name, sizeof(disk->name));
	disks->count++;
}

/* ---- output ---- */

static enum problem_io worst_io(const struct problem *problem)
{
	return MAX_OF(problem->maps.worst.io, problem->disks.worst.io);
}

/* Appends to @text, after @separator unless @text is empty. */
__attribute__((format(printf, 3, 4))) static void append(char text[TEXT_SIZE],
							 const char *separator, const char *format,
							 ...)
{
	size_t length = strlen(text);
	va_list arguments;

	snprintf(text + length, TEXT_SIZE - length, "%s", length > 0 ? separator : "");
	length = strlen(text);
	va_start(arguments, format);
	vsnprintf(text + length, TEXT_SIZE - length, format, arguments);
	va_end(arguments);
}

static void append_portals(char text[TEXT_SIZE], const struct affected_sessions *sessions)
{
	for (size_t i = 0; i < sessions->portal_count; i++)
		append(text, i == 0 ? " at " : ", ", "%s",
		       i < PORTALS_NAMED_MAX ? sessions->portals[i] : "...");
}

static void put_subject(struct problem *problem)
{
	const struct problem_report *report = &problem->report;
	const bool one_map = report->of_paths && problem->maps.count == 1;
	const char *object = one_map ? problem->maps.last : problem->object;
	const char *kind = one_map ? "map" : report->kind;
	char what[TEXT_SIZE] = "", reason[TEXT_SIZE] = "";

	if (report->what)
		append(what, "", "%s", report->what);
	else if (problem->objects > 1)
		append(what, "", "%zu %ss", problem->objects, kind);
	else if (is_kind(report, "array"))
		append(what, "", "array");
	else
		append(what, "", "%s %s", kind, object);
	if (problem->objects > 1 && report->any_reason && !report->of_paths)
		append(reason, "", "on %s, for example,", problem->maps.names[0]);
	append(reason, " ", "%s", problem->reason);
	/* The number of a controller or session does not show where it is. */
	if (one_map && !is_kind(report, "map"))
		append_portals(reason, &problem->sessions);
	else if (is_kind(report, "array") || is_kind(report, "controller") ||
		 is_kind(report, "session"))
		append_portals(what, &problem->sessions);
	put_text(problem->json, "what", what);
	put_text(problem->json, "kind", kind);
	put_text(problem->json, "object", problem->objects > 1 ? "" : object);
	put_text(problem->json, "reason", reason);
}

static void append_maps(char text[TEXT_SIZE], const struct affected_maps *maps)
{
	const struct problem_effect *worst = &maps->worst;

	if (maps->count == 1)
		append(text, "; ", "map %s", worst->map);
	else
		append(text, "; ", "%zu maps", maps->count);
	if (worst->usable_paths > 0 && worst->usable_paths == worst->paths)
		append(text, " ", "%s affected", maps->count == 1 ? "is" : "are");
	else if (worst->usable_paths == 0 && maps->alike)
		append(text, " ", "%s no usable path", maps->count == 1 ? "has" : "have");
	else
		append(text, " ", "%s %s%zu of %zu paths", maps->count == 1 ? "has" : "have",
		       maps->alike ? "" : "as few as ", worst->usable_paths, worst->paths);
}

static void append_disks(char text[TEXT_SIZE], const struct affected_disks *disks)
{
	append(text, "; ", "on plain disk %s", disks->worst.name);
	if (disks->count > 1)
		append(text, " ", "and %zu more", disks->count - 1);
	append(text, ", ", "%s", disks->worst.io_text);
}

static void put_impact(struct problem *problem)
{
	static const char *const io_names[] = { "", "continues", "stalled", "fails" };
	const struct problem_effect *worst = &problem->maps.worst;
	const size_t down = problem->sessions.down;
	char text[TEXT_SIZE] = "";

	if (*problem->disks.worst.io_text)
		append_disks(text, &problem->disks);
	if (*worst->io_text)
		append(text, "; on maps, ", "%s", worst->io_text);
	if (worst->interface && is_kind(&problem->report, "interface") &&
	    strcmp(worst->interface, problem->object) != 0)
		append(text, " ", "through %s", worst->interface);
	if (down == 1 && problem->maps.count == 0)
		append(text, "; ", "the session to %s is down", problem->sessions.target);
	else if (down > 0)
		append(text, "; ", "%zu %s down", down, down == 1 ? "session is" : "sessions are");
	if (problem->maps.count > 0 && worst->io != PROBLEM_IO_UNKNOWN && *worst->io_text)
		append_maps(text, &problem->maps);
	put_text_if(problem->json, "io", io_names[worst_io(problem)]);
	put_text_if(problem->json, "impact", text);
}

static struct json_object *describe(struct problem *problem)
{
	struct json_object *sessions = json_object_new_array(), *maps = json_object_new_array();
	struct json_object *disks = json_object_new_array();

	put_subject(problem);
	put_impact(problem);
	if (problem->report.since_us != 0)
		put_number(problem->json, "since_us", problem->report.since_us);
	for (uint32_t id = 0; id < PLANE_SESSIONS_MAX; id++)
		if (has_session(&problem->sessions, id))
			json_object_array_add(sessions, json_object_new_int64(id));
	for (size_t i = 0; i < problem->maps.count && i < MAPS_NAMED_MAX; i++)
		json_object_array_add(maps, json_object_new_string(problem->maps.names[i]));
	for (size_t i = 0; i < problem->disks.count && i < MAPS_NAMED_MAX; i++)
		json_object_array_add(disks, json_object_new_string(problem->disks.names[i]));
	put(problem->json, "sessions", sessions);
	put(problem->json, "maps", maps);
	put_number(problem->json, "map_count", problem->maps.count);
	put(problem->json, "disks", disks);
	put_number(problem->json, "disk_count", problem->disks.count);
	return json_object_get(problem->json);
}

struct json_object *problem_list_finish(struct problem_list *list)
{
	struct json_object *out = json_object_new_array();
	struct problem *problem, *after;

	for (int pass = 0; pass < 2; pass++)
		list_for_each(problem, &list->all, node)
			if ((worst_io(problem) >= PROBLEM_IO_STALLED) == (pass == 0) &&
			    json_object_array_length(out) < PROBLEMS_MAX)
				json_object_array_add(out, describe(problem));
	hash_clear(&list->by_key);
	list_for_each_safe(problem, after, &list->all, node) {
		json_object_put(problem->json);
		free(problem);
	}
	return out;
}
