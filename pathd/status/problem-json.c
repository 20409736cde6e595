/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "problem-json.h"

#include <json-c/json.h>
#include <stdio.h>
#include <string.h>

#include "util/json-members.h"
#include "util/memory.h"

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

/* ---- describing ---- */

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
	put_flag(out, "manual", problem->manual);
	put_text(out, "what", problem->what);
	put_text(out, "kind", problem_kind_names[problem->kind]);
	put_text(out, "object", problem->object);
	put_text(out, "reason", problem->reason);
	return out;
}

struct json_object *problem_describe(const struct problem *problem)
{
	struct json_object *out = problem_describe_diagnosis(problem);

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

/* ---- reading ---- */

static enum problem_kind find_kind(const char *name)
{
	for (enum problem_kind kind = 0; kind < PROBLEM_KINDS; kind++)
		if (strcmp(problem_kind_names[kind], name) == 0)
			return kind;
	return PROBLEM_NODE;
}

static const struct cause_row *find_cause(const char *name)
{
	const struct cause_row *row;

	for (size_t i = 0; (row = cause_row_at(i)); i++)
		if (strcmp(row->name, name) == 0)
			return row;
	return NULL;
}

static enum event find_event(const char *name)
{
	const struct event_row *row;

	for (size_t i = 0; (row = event_row_at(i)); i++)
		if (strcmp(row->name, name) == 0)
			return row->event;
	return 0;
}

enum problem_io problem_read_io(struct json_object *incident)
{
	for (enum problem_io io = 0; io < ARRAY_SIZE(io_names); io++)
		if (strcmp(io_names[io], get_text(incident, "io")) == 0)
			return io;
	return PROBLEM_IO_UNKNOWN;
}

struct problem *problem_read(struct json_object *incident)
{
	struct problem *problem = problem_new(find_kind(get_text(incident, "kind")));

	snprintf(problem->object, sizeof(problem->object), "%s", get_text(incident, "object"));
	problem->cause = find_cause(get_text(incident, "cause"));
	problem->event = find_event(get_text(incident, "event"));
	problem->code = (int)get_number(incident, "code");
	problem->io = problem_read_io(incident);
	problem->what = text_copy(get_text(incident, "what"));
	problem->reason = text_copy(get_text(incident, "reason"));
	problem->impact = text_copy("");
	problem->hint = text_copy(get_text(incident, "hint"));
	return problem;
}
