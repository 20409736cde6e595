/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "record-json.h"

#include <json-c/json.h>
#include <string.h>

#include "base/array.h"
#include "base/fnv.h"
#include "status/problem-json.h"
#include "util/json-members.h"

struct json_object *record_json_new(void)
{
	struct json_object *record = json_object_new_object();

	put(record, "volumes", json_object_new_array());
	put_number(record, "volume_count", 0);
	return record;
}

static uint64_t key_of(const char *kind, const char *object, const char *cause, const char *event,
		       uint64_t code)
{
	const char *const texts[] = { kind, object, cause, event };
	uint64_t key = fnv64(FNV64_BASIS, &code, sizeof(code));

	for (size_t i = 0; i < ARRAY_SIZE(texts); i++)
		key = fnv64(key, texts[i], strlen(texts[i]) + 1);
	return key;
}

uint64_t record_key(struct json_object *record)
{
	return key_of(get_text(record, "kind"), get_text(record, "object"),
		      get_text(record, "cause"), get_text(record, "event"),
		      get_number(record, "code"));
}

uint64_t record_key_of_problem(const struct problem *problem)
{
	return key_of(problem_kind_names[problem->kind], problem->object,
		      problem->cause ? problem->cause->name : "",
		      problem->event ? event_row(problem->event, nullptr, nullptr)->name : "",
		      (uint64_t)problem->code);
}

void record_set_flag(struct json_object *record, const char *name)
{
	json_object_object_add(record, name, json_object_new_boolean(true));
}

void record_set_number(struct json_object *record, const char *name, uint64_t number)
{
	json_object_object_add(record, name, json_object_new_int64((int64_t)number));
}

bool record_raise_number(struct json_object *record, const char *name, uint64_t number)
{
	if (number <= get_number(record, name))
		return false;
	record_set_number(record, name, number);
	return true;
}

/* ---- effects ---- */

enum problem_io record_io(struct json_object *record)
{
	enum problem_io io = PROBLEM_IO_FAILS;

	while (io != PROBLEM_IO_UNKNOWN && strcmp(problem_io_name(io), get_text(record, "io")) != 0)
		io--;
	return io;
}

void record_raise_io(struct json_object *record, enum problem_io io)
{
	if (io > record_io(record))
		json_object_object_add(record, "io", json_object_new_string(problem_io_name(io)));
}

void record_note_paths(struct json_object *record, size_t paths, size_t usable)
{
	if (get_number(record, "paths") > 0 && usable >= get_number(record, "paths_usable"))
		return;
	record_set_number(record, "paths", paths);
	record_set_number(record, "paths_usable", usable);
}

void record_note_wait(struct json_object *record, uint64_t wait_ms, const char *volume)
{
	if (record_raise_number(record, "longest_wait_ms", wait_ms))
		json_object_object_add(record, "waited_on", json_object_new_string(volume));
}

/* ---- volumes and sessions ---- */

static struct json_object *element(struct json_object *record, const char *list, size_t index)
{
	return json_object_array_get_idx(json_object_object_get(record, list), index);
}

static bool has_volume(struct json_object *record, const char *member, const char *value)
{
	for (size_t i = get_length(record, "volumes"); i-- > 0;)
		if (strcmp(get_text(element(record, "volumes", i), member), value) == 0)
			return true;
	return false;
}

void record_add_volume(struct json_object *record, const char *name, const char *wwid)
{
	const size_t count = get_length(record, "volumes");
	struct json_object *volume;

	if (has_volume(record, "name", name))
		return;
	record_raise_number(record, "volume_count", count + 1);
	if (count >= RECORD_LIST_MAX)
		return;
	volume = json_object_new_object();
	put_text(volume, "name", name);
	put_text(volume, "wwid", wwid);
	json_object_array_add(json_object_object_get(record, "volumes"), volume);
}

bool record_lists_volume(struct json_object *record, const char *name)
{
	return has_volume(record, "name", name) || has_volume(record, "wwid", name);
}

static bool omits_volumes(struct json_object *record)
{
	return get_length(record, "volumes") < get_number(record, "volume_count");
}

bool record_may_affect(struct json_object *record, const char *name)
{
	return omits_volumes(record) || record_lists_volume(record, name);
}

bool records_overlap(struct json_object *a, struct json_object *b)
{
	if (*get_text(a, "object") && strcmp(get_text(a, "object"), get_text(b, "object")) == 0 &&
	    strcmp(get_text(a, "kind"), get_text(b, "kind")) == 0)
		return true;
	for (size_t i = 0; i < get_length(a, "volumes"); i++)
		if (omits_volumes(a)
			    ? get_length(b, "volumes") > 0
			    : record_may_affect(b, get_text(element(a, "volumes", i), "name")))
			return true;
	return record_key(a) == record_key(b);
}

bool record_has_sessions_of(struct json_object *record, struct json_object *other)
{
	const size_t count = get_length(record, "sessions");
	size_t own = 0;

	/* Both lists are in ascending order. */
	for (size_t i = 0; i < get_length(other, "sessions"); i++) {
		struct json_object *id = element(other, "sessions", i);

		while (own < count && !json_object_equal(element(record, "sessions", own), id))
			own++;
		if (own == count)
			return count == RECORD_LIST_MAX;
	}
	return true;
}
