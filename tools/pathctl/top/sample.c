/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <json-c/json.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/cleanup.h"

#include "lib/json.h"
#include "pathctl/path-table.h"
#include "pathctl/cli/table.h"
#include "pathd/plane.h"
#include "sample.h"

const char *const top_sort_names[TOP_SORT_COUNT] = {
	"name", "iops", "throughput", "latency", "in-flight", "errors",
};
const char top_sort_keys[TOP_SORT_COUNT] = { 'n', 'i', 't', 'l', 'f', 'e' };

static struct top_row *new_rows(size_t count)
{
	struct top_row *rows = calloc(count + 1, sizeof(*rows));

	if (!rows)
		abort();
	return rows;
}

static int compare_numbers(int64_t a, int64_t b)
{
	return (a > b) - (a < b);
}

static int compare_names(const void *a, const void *b)
{
	return strverscmp(((const struct top_row *)a)->name, ((const struct top_row *)b)->name);
}

/* ---- rates ---- */

static struct top_io counters_of(struct json_object *path)
{
	struct json_object *stats = member_of(path, "stats");

	return (struct top_io){
		.ios = number_of(stats, "reads") + number_of(stats, "writes"),
		.bytes_read = number_of(stats, "bytes_read"),
		.bytes_written = number_of(stats, "bytes_written"),
		.waited_us = number_of(stats, "waited_us"),
	};
}

static void measure(struct top_row *path, struct json_object *before)
{
	const struct top_io now = counters_of(path->object), old = counters_of(before);
	const struct top_io io = { now.ios - old.ios, now.bytes_read - old.bytes_read,
				   now.bytes_written - old.bytes_written, now.ios - old.ios,
				   now.waited_us - old.waited_us };

	/* The counters start again if the path is recreated, or gets another disk. */
	if (number_of(before, "id") != number_of(path->object, "id") || io.ios < 0 ||
	    io.bytes_read < 0 || io.bytes_written < 0 || io.waited_us < 0)
		return;
	/* The counters of a disk read as zero while it is not in the map's table. */
	if (old.ios == 0 && io.ios > 0 && !flag_of(before, "usable"))
		return;
	path->measured = true;
	path->io = io;
}

static void measure_paths(struct top_sample *sample, const struct top_sample *previous)
{
	cleanup(freep) struct top_row *earlier = new_rows(previous->path_count);

	if (!previous->status ||
	    number_of(previous->status, "started_us") != number_of(sample->status, "started_us"))
		return;
	sample->elapsed_us = sample->time_us - previous->time_us;
	memcpy(earlier, previous->paths, previous->path_count * sizeof(*earlier));
	qsort(earlier, previous->path_count, sizeof(*earlier), compare_names);
	for (size_t i = 0; i < sample->path_count; i++) {
		const struct top_row *before = bsearch(&sample->paths[i], earlier,
						       previous->path_count, sizeof(*earlier),
						       compare_names);

		if (before)
			measure(&sample->paths[i], before->object);
	}
}

static void add_io(struct top_row *sum, const struct top_row *row)
{
	sum->measured |= row->measured;
	sum->io.ios += row->io.ios;
	sum->io.bytes_read += row->io.bytes_read;
	sum->io.bytes_written += row->io.bytes_written;
	sum->io.timed += row->io.timed;
	sum->io.waited_us += row->io.waited_us;
}

double top_rate(const struct top_sample *sample, int64_t count)
{
	return sample->elapsed_us ? (double)count * 1e6 / (double)sample->elapsed_us : 0;
}

int64_t top_latency_us(const struct top_row *row)
{
	return row->io.timed > 0 ? row->io.waited_us / row->io.timed : 0;
}

/* ---- rows ---- */

static struct top_row row_of(struct json_object *object, const char *state, const char *failed,
			     const char *degraded)
{
	struct json_object *stats = member_of(object, "stats");

	return (struct top_row){
		.object = object,
		.name = text_of(object, "name"),
		.state = state,
		.health = is_among(failed, state)     ? TOP_FAILED
			  : is_among(degraded, state) ? TOP_DEGRADED
						      : TOP_HEALTHY,
		.inflight = number_of(stats, "inflight"),
		.stalled_ms = number_of(stats, "stalled_ms"),
		.held = number_of(stats, "queued"),
		.errors = has(stats, "errors") ? number_of(stats, "errors") : -1,
	};
}

/* GetStatus has the problems that the state of a volume does not show, such as a stall. */
static bool has_problem(struct json_object *status, const char *list, const struct top_row *map)
{
	for (size_t i = 0; i < length_of(status, "problems"); i++) {
		struct json_object *problem = element_of(status, "problems", i);

		for (size_t j = 0; j < length_of(problem, list); j++)
			if (strcmp(json_object_get_string(element_of(problem, list, j)),
				   map->name) == 0)
				return true;
	}
	return number_of(member_of(map->object, "stats"), "stalled") > 0;
}

/* @object: a Map, or the Path of a plain disk */
static struct top_row volume_row_of(struct json_object *object, struct json_object *status)
{
	const bool is_disk = has(object, "disk_state");
	struct top_row row = row_of(object, text_of(object, is_disk ? "disk_state" : "state"),
				    "queueing failing", "degraded new");

	if (is_disk) {
		row.name = text_of(object, "device");
		row.held = -1;
	}
	if (row.stalled_ms > 0 && is_among("ok degraded", row.state))
		row.state = "stalled";
	if (row.health == TOP_HEALTHY && has_problem(status, is_disk ? "disks" : "maps", &row))
		row.health = TOP_DEGRADED;
	return row;
}

static size_t session_of(const struct top_row *path)
{
	return (size_t)number_of(path->object, "session") % PLANE_SESSIONS_MAX;
}

static void mark_explained_paths(struct top_sample *sample)
{
	bool explained[PLANE_SESSIONS_MAX] = { 0 };

	for (size_t i = 0; i < length_of(sample->status, "problems"); i++) {
		struct json_object *problem = element_of(sample->status, "problems", i);

		for (size_t j = 0; j < length_of(problem, "sessions"); j++)
			explained[json_object_get_uint64(element_of(problem, "sessions", j)) %
				  PLANE_SESSIONS_MAX] = true;
	}
	for (size_t i = 0; i < sample->path_count; i++)
		sample->paths[i].explained = sample->paths[i].health != TOP_HEALTHY &&
					     explained[session_of(&sample->paths[i])];
}

static const char *map_name_of(const struct top_row *path)
{
	return text_of(path->object, has(path->object, "disk_state") ? "device" : "map");
}

static int compare_map_names(const void *a, const void *b)
{
	return strcmp(map_name_of(a), map_name_of(b));
}

/* Paths without a volume, and those of a map that is newer than the list of maps, get a new row. */
static void assign_paths(struct top_sample *sample)
{
	const size_t listed = sample->map_count;

	qsort(sample->paths, sample->path_count, sizeof(*sample->paths), compare_map_names);
	for (size_t i = 0; i < sample->path_count;) {
		const struct top_row key = { .name = map_name_of(&sample->paths[i]),
					     .state = "",
					     .held = -1,
					     .errors = -1 };
		struct top_row *map = bsearch(&key, sample->maps, listed, sizeof(key),
					      compare_names);

		if (!map) {
			map = &sample->maps[sample->map_count++];
			*map = key;
		}
		map->paths = &sample->paths[i];
		map->inflight = 0; /* the map's own counter was read at another time */
		for (; i < sample->path_count &&
		       strcmp(map_name_of(&sample->paths[i]), map->name) == 0;
		     i++) {
			map->path_count++;
			map->inflight += sample->paths[i].inflight;
			add_io(map, &sample->paths[i]);
			if (sample->paths[i].health != TOP_HEALTHY && map->health == TOP_HEALTHY)
				map->health = TOP_DEGRADED;
		}
	}
}

static struct top_row *find_volume(const struct top_sample *sample, const char *name)
{
	const struct top_row key = { .name = name };

	return bsearch(&key, sample->maps, sample->map_count, sizeof(key), compare_names);
}

/* The paths do not count the time for which a request was queued, or on a path that then failed. */
static void measure_latencies(struct top_sample *sample, const struct top_sample *previous)
{
	for (size_t i = 0; i < previous->map_count && sample->elapsed_us > 0; i++) {
		struct top_row *map = find_volume(sample, previous->maps[i].name);
		struct json_object *before = member_of(previous->maps[i].object, "stats");
		struct json_object *now = member_of(map ? map->object : NULL, "stats");
		const int64_t timed = number_of(now, "completed") - number_of(before, "completed");
		const int64_t waited_us = number_of(now, "waited_us") -
					  number_of(before, "waited_us");

		if (map && timed > 0 && waited_us >= 0) {
			map->io.timed = timed;
			map->io.waited_us = waited_us;
		}
	}
	for (size_t i = 0; i < sample->map_count; i++)
		add_io(&sample->total, &sample->maps[i]);
}

static void assign_details(struct top_sample *sample)
{
	for (size_t i = 0; i < length_of(sample->volume_list, "volumes"); i++) {
		struct json_object *volume = element_of(sample->volume_list, "volumes", i);
		struct top_row *row = find_volume(sample, text_of(volume, "name"));

		if (row)
			row->volume = volume;
	}
	for (size_t i = 0; i < length_of(sample->reservation_list, "reservations"); i++) {
		struct json_object *reservation = element_of(sample->reservation_list,
							     "reservations", i);
		struct top_row *row = find_volume(sample, text_of(reservation, "map"));

		if (row && strcmp(text_of(row->object, "key_mode"), "cluster") == 0)
			row->reservation = reservation;
	}
}

void top_sample_build(struct top_sample *sample, const struct top_sample *previous)
{
	sample->path_count = length_of(sample->path_list, "paths");
	sample->paths = new_rows(sample->path_count);
	for (size_t i = 0; i < sample->path_count; i++) {
		struct json_object *path = element_of(sample->path_list, "paths", i);

		sample->paths[i] = row_of(path, text_of(path, "state"), PATH_STATES_FAILED,
					  PATH_STATES_DEGRADED);
	}
	measure_paths(sample, previous);
	mark_explained_paths(sample);

	sample->map_count = length_of(sample->map_list, "maps");
	sample->maps = new_rows(sample->map_count + sample->path_count);
	for (size_t i = 0; i < sample->map_count; i++)
		sample->maps[i] = volume_row_of(element_of(sample->map_list, "maps", i),
						sample->status);
	for (size_t i = 0; i < sample->path_count; i++)
		if (has(sample->paths[i].object, "disk_state"))
			sample->maps[sample->map_count++] = volume_row_of(sample->paths[i].object,
									  sample->status);
	qsort(sample->maps, sample->map_count, sizeof(*sample->maps), compare_names);
	assign_details(sample);
	assign_paths(sample);
	qsort(sample->maps, sample->map_count, sizeof(*sample->maps), compare_names);
	measure_latencies(sample, previous);
}

/* ---- sessions and their groups ---- */

static void add_row(struct top_row *sum, const struct top_row *row)
{
	static const char *const states[] = { "up", "degraded", "failed" };

	if (!sum->state || sum->errors < 0)
		sum->errors = row->errors;
	else
		sum->errors += MAX_OF(row->errors, 0);
	sum->health = !sum->state || sum->health == row->health ? row->health : TOP_DEGRADED;
	sum->state = states[sum->health];
	sum->inflight += row->inflight;
	add_io(sum, row);
}

static size_t add_up_sessions(struct top_sample *sample)
{
	struct top_row *by_id[PLANE_SESSIONS_MAX] = { 0 };
	size_t count = 0;

	for (size_t i = 0; i < sample->path_count; i++) {
		const struct top_row *path = &sample->paths[i];
		struct top_row **session = &by_id[session_of(path)];

		if (!*session) {
			*session = &sample->sessions[count++];
			(*session)->object = path->object;
			(*session)->name =
				json_object_get_string(member_of(path->object, "session"));
		}
		add_row(*session, path);
	}
	return count;
}

static int compare_members(const void *a, const void *b, void *member)
{
	return strcmp(text_of(((const struct top_row *)a)->object, member),
		      text_of(((const struct top_row *)b)->object, member));
}

void top_sample_group(struct top_sample *sample, const char *member)
{
	struct top_row *group = NULL;
	size_t count;

	free(sample->sessions);
	free(sample->groups);
	sample->sessions = new_rows(sample->path_count);
	count = add_up_sessions(sample);
	qsort_r(sample->sessions, count, sizeof(*sample->sessions), compare_members,
		(void *)member);
	sample->groups = new_rows(count);
	sample->group_count = 0;
	for (struct top_row *session = sample->sessions; count-- > 0; session++) {
		const char *name = *text_of(session->object, member)
					   ? text_of(session->object, member)
					   : "(none)";

		if (!group || strcmp(group->name, name) != 0) {
			group = &sample->groups[sample->group_count++];
			*group = (struct top_row){ .name = name, .paths = session };
		}
		group->path_count++;
		add_row(group, session);
	}
}

void top_sample_free(struct top_sample *sample)
{
	json_object_put(sample->status);
	json_object_put(sample->map_list);
	json_object_put(sample->path_list);
	json_object_put(sample->volume_list);
	json_object_put(sample->reservation_list);
	free(sample->maps);
	free(sample->paths);
	free(sample->groups);
	free(sample->sessions);
	*sample = (struct top_sample){ 0 };
}

void top_volume_details(const struct top_row *volume, char *out, size_t size)
{
	const size_t mounts = length_of(volume->volume, "mount_points");

	snprintf(out, size, "%s%s%s%s%s%s",
		 has(volume->object, "disk_state") ? "plain disk"
						   : text_of(volume->object, "policy"),
		 volume->reservation ? ", cluster disk: " : "",
		 text_of(volume->reservation, "state"), mounts > 0 ? ", on " : "",
		 mounts > 0 ? json_object_get_string(element_of(volume->volume, "mount_points", 0))
			    : "",
		 mounts > 1 ? " and more" : "");
}

void top_path_reason(const struct top_row *path, char *out, size_t size)
{
	const char *error = text_of(path->object, "session_error");
	size_t length = 0;

	*out = '\0';
	if (path->health != TOP_HEALTHY) {
		snprintf(out, size, "%s", *error ? error : text_of(path->object, "reason"));
		/* A path that waits for its reservation key has passed all other checks. */
		if (*out && strcmp(out, "healthy") != 0)
			return;
		*out = '\0';
	} else if (strcmp(path->state, "standby") == 0) {
		return;
	}
	if (has(path->object, "disk_state")) /* the holds apply only to the I/O of a map */
		return;
	for (size_t i = 0; i < length_of(path->object, "holds") && length < size; i++)
		length += (size_t)snprintf(out + length, size - length, "%s%s",
					   i > 0 ? ", " : "held: ",
					   json_object_get_string(
						   element_of(path->object, "holds", i)));
}

/* ---- sorting ---- */

struct order {
	enum top_sort sort;
	bool reverse;
};

static int64_t sort_value(const struct top_row *row, enum top_sort sort)
{
	int64_t errors = row->errors;

	switch (sort) {
	case TOP_SORT_IOPS:
		return row->io.ios;
	case TOP_SORT_THROUGHPUT:
		return row->io.bytes_read + row->io.bytes_written;
	case TOP_SORT_LATENCY:
		return MAX_OF(top_latency_us(row), row->stalled_ms * 1000);
	case TOP_SORT_IN_FLIGHT:
		return row->inflight;
	case TOP_SORT_ERRORS:
		/* A failover hides the errors of a path from the clients of the map. */
		for (size_t i = 0; i < row->path_count; i++)
			errors += MAX_OF(row->paths[i].errors, 0);
		return errors;
	case TOP_SORT_NAME:
	case TOP_SORT_COUNT:
		break;
	}
	return 0;
}

static int compare_rows(const void *first, const void *second, void *owner)
{
	const struct top_row *a = first, *b = second;
	const struct order *order = owner;
	int result;

	if (a->health != b->health)
		return compare_numbers(b->health, a->health);
	result = compare_numbers(sort_value(b, order->sort), sort_value(a, order->sort));
	if (result == 0)
		result = compare_names(a, b);
	return order->reverse ? -result : result;
}

static void sort_rows(struct top_row *rows, size_t count, struct order *order)
{
	if (count > 0)
		qsort_r(rows, count, sizeof(*rows), compare_rows, order);
	for (size_t i = 0; i < count; i++)
		sort_rows(rows[i].paths, rows[i].path_count, order);
}

void top_sample_sort(struct top_sample *sample, enum top_sort sort, bool reverse)
{
	struct order order = { sort, reverse };

	sort_rows(sample->maps, sample->map_count, &order);
	sort_rows(sample->groups, sample->group_count, &order);
}
