/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <json-c/json.h>

#include "lib/json.h"
#include "lib/text.h"
#include "pathctl/cli/context.h"
#include "pathctl/cli/table.h"
#include "plain.h"
#include "sample.h"

static void format_volume(struct cell *cell)
{
	snprintf(cell->text, sizeof(cell->text), "%s%s", text_of(cell->row, "map"),
		 text_of(cell->row, "disk"));
}

static const struct table table = {
	.list = "rows",
	.empty = "no maps",
	.columns = {
		{ "MAP", "map", format_volume, COLUMN_REQUIRED },
		{ "PATH", "path", NULL, COLUMN_REQUIRED },
		{ "PORTAL", "portal", NULL, COLUMN_REQUIRED },
		{ "STATE", "state", NULL, COLUMN_REQUIRED },
		{ "IOPS", "iops", cell_number, COLUMN_REQUIRED },
		{ "READ B/S", "read_bytes_per_s", cell_number, COLUMN_REQUIRED },
		{ "WRITE B/S", "write_bytes_per_s", cell_number, COLUMN_REQUIRED },
		{ "LATENCY US", "latency_us", cell_number, COLUMN_REQUIRED },
		{ "IN FLIGHT", "inflight", cell_number, COLUMN_REQUIRED },
		{ "HELD", "held", cell_number, COLUMN_REQUIRED },
		{ "ERRORS", "errors", cell_number, COLUMN_REQUIRED },
		{ "REASON", "reason", NULL, COLUMN_REQUIRED },
	},
};

static void add_text_if(struct json_object *object, const char *name, const char *text)
{
	json_add_text(object, name, *text ? text : NULL);
}

static void add_rate(struct json_object *object, const char *name, const struct top_sample *sample,
		     int64_t count)
{
	json_add_number(object, name, (int64_t)(top_rate(sample, count) + 0.5));
}

/* @row is @map itself or one of its paths. */
static struct json_object *describe_row(const struct top_sample *sample, const struct top_row *map,
					const struct top_row *row)
{
	struct json_object *out = json_object_new_object();
	char reason[512] = "";

	add_text_if(out, has(map->object, "disk_state") ? "disk" : "map", map->name);
	if (row != map) {
		json_add_text(out, "path", row->name);
		add_text_if(out, "portal", text_of(row->object, "portal"));
		top_path_reason(row, reason, sizeof(reason));
	}
	/* Programs know the states of the API. */
	json_add_text(out, "state",
		      row->stalled_ms > 0 ? text_of(row->object, "state") : row->state);
	if (row->measured) {
		add_rate(out, "iops", sample, row->io.ios);
		add_rate(out, "read_bytes_per_s", sample, row->io.bytes_read);
		add_rate(out, "write_bytes_per_s", sample, row->io.bytes_written);
	}
	if (row->io.ios > 0)
		json_add_number(out, "latency_us", top_latency_us(row));
	if (row->stalled_ms > 0) {
		json_add_number(out, "stalled_ms", row->stalled_ms);
		snprintf(reason, sizeof(reason), "the oldest request has waited for %.1f s",
			 (double)row->stalled_ms / 1000);
	}
	json_add_number(out, "inflight", row->inflight);
	if (row == map && row->held >= 0)
		json_add_number(out, "held", row->held);
	if (row->errors >= 0)
		json_add_number(out, "errors", row->errors);
	add_text_if(out, "reason", reason);
	return out;
}

static struct json_object *describe(const struct screen *screen, const struct top_sample *sample)
{
	struct json_object *out = json_object_new_object();
	struct json_object *rows = json_object_new_array();

	for (size_t i = 0; i < sample->map_count; i++) {
		const struct top_row *map = &sample->maps[i];

		if (map->object)
			json_object_array_add(rows, describe_row(sample, map, map));
		for (size_t j = 0; j < map->path_count; j++)
			json_object_array_add(rows, describe_row(sample, map, &map->paths[j]));
	}
	json_add_number(out, "time_us", (int64_t)screen->now_us);
	json_add_number(out, "elapsed_us", (int64_t)sample->elapsed_us);
	json_add_text(out, "state", text_of(sample->status, "state"));
	json_object_object_add(out, "problems",
			       json_object_get(member_of(sample->status, "problems")));
	json_object_object_add(out, "rows", rows);
	return out;
}

void top_print_table(const struct screen *screen, const struct top_sample *sample)
{
	struct json_object *report = describe(screen, sample);
	struct screen unlimited = *screen;
	char text[1024];

	format_time((int64_t)screen->now_us, text, sizeof(text));
	fprintf(screen->out, "%s  %s\n", text, text_of(report, "state"));
	for (size_t i = 0; i < length_of(report, "problems"); i++) {
		struct json_object *problem = element_of(report, "problems", i);

		snprintf(text, sizeof(text), "problem: %s: %s", text_of(problem, "what"),
			 text_of(problem, "reason"));
		print_safe(screen->out, text, screen->utf8);
		fputc('\n', screen->out);
	}
	unlimited.width = 0;
	table_print(&table, &unlimited, report);
	fputc('\n', screen->out);
	json_object_put(report);
}

void top_print_json(const struct screen *screen, const struct top_sample *sample)
{
	struct json_object *report = describe(screen, sample);

	fprintf(screen->out, "%s\n",
		json_object_to_json_string_ext(report, JSON_C_TO_STRING_PLAIN |
							       JSON_C_TO_STRING_NOSLASHESCAPE));
	json_object_put(report);
}
