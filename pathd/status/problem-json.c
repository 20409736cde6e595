/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "problem-json.h"

#include <json-c/json.h>

#include "util/json-members.h"

static const char *const io_names[] = {
	[PROBLEM_IO_UNKNOWN] = "",
	[PROBLEM_IO_CONTINUES] = "continues",
	[PROBLEM_IO_STALLED] = "stalled",
	[PROBLEM_IO_FAILS] = "fails",
};

const char *problem_io_name(enum problem_io io)
{
	return io_names[io];
}

static struct json_object *describe_sessions(const struct problem_sessions *sessions)
{
	struct json_object *ids = json_object_new_array();

	for (uint32_t id = 0; id < PLANE_SESSIONS_MAX; id++)
		if (problem_sessions_has(sessions, id))
			json_object_array_add(ids, json_object_new_int64(id));
	return ids;
}

static struct json_object *describe_volumes(const struct problem_volumes *volumes)
{
	struct json_object *names = json_object_new_array();

	for (size_t i = 0; i < problem_volumes_named(volumes); i++)
		json_object_array_add(names, json_object_new_string(volumes->names[i]));
	return names;
}

struct json_object *problem_describe_diagnosis(const struct problem *problem)
{
	struct json_object *out = json_object_new_object();

	put_text_if(out, "hint", problem->hint);
	if (problem->cause)
		put_text(out, "cause", problem->cause->name);
	if (problem->event)
		put_text(out, "event", event_row(problem->event, NULL, NULL)->name);
	put_number(out, "code", (uint64_t)problem->code);
	put_text(out, "what", problem->what);
	put_text(out, "kind", problem_kind_names[problem->kind]);
	put_text(out, "object", problem->object);
	put_text(out, "reason", problem->reason);
	return out;
}

struct json_object *problem_describe(const struct problem *problem)
{
	struct json_object *out = problem_describe_diagnosis(problem);

	put_flag(out, "manual", problem->manual);
	put_text_if(out, "io", problem_io_name(problem->io));
	put_text_if(out, "impact", problem->impact);
	if (problem->since_us != 0)
		put_number(out, "since_us", problem->since_us);
	put(out, "sessions", describe_sessions(&problem->sessions));
	put(out, "maps", describe_volumes(&problem->maps));
	put_number(out, "map_count", problem->maps.count);
	put(out, "disks", describe_volumes(&problem->disks));
	put_number(out, "disk_count", problem->disks.count);
	return out;
}
