/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <json-c/json.h>
#include <string.h>

#include "base/array.h"
#include "base/cleanup.h"

#include "pathctl/cli/context.h"
#include "lib/json.h"
#include "pathctl/cli/list.h"
#include "interfaces.h"
#include "map.h"
#include "pr.h"
#include "path-table.h"
#include "pathctl/cli/table.h"
#include "lib/text.h"
#include "pathctl/cli/tree.h"

#define NO_GROUP (-1)

const char *map_policy_source(const char *source)
{
	if (strcmp(source, "map") == 0)
		return "set for this map";
	if (strcmp(source, "hardware") == 0)
		return "set for this product";
	return strcmp(source, "default") == 0 ? "pathd.conf" : "built in";
}

static void note_no_path(struct json_object *map, char *out, size_t size)
{
	const char *no_path = text_of(map, "no_path");

	if (strcmp(no_path, "timeout") == 0)
		snprintf(out, size, "queue for %s, then fail",
			 quantity_of(map, "no_path_timeout_ms", QUANTITY_MS).text);
	else
		snprintf(out, size, "%s",
			 strcmp(no_path, "queue") == 0 ? "queue indefinitely" : "fail immediately");
}

static void print_policy_note(const struct screen *screen, struct json_object *map)
{
	char no_path[80];
	char text[300];

	note_no_path(map, no_path, sizeof(no_path));
	snprintf(text, sizeof(text), "%s (%s), failback %s; without a path: %s",
		 text_of(map, "policy"), map_policy_source(text_of(map, "policy_source")),
		 text_of(map, "failback"), no_path);
	tree_note(screen, "", "policy", *text_of(map, "policy") ? text : strstr(text, "failback"));
	if (has(map, "policy_note"))
		tree_note(screen, "", "note", text_of(map, "policy_note"));
	if (*text_of(map, "path_selector"))
		tree_note(screen, "", "selector", text_of(map, "path_selector"));
}

/* Uses the option names and units of pathd.conf, because that is where the user changes them. */
static void print_timers_note(const struct screen *screen, struct json_object *map)
{
	static const struct {
		const char *field, *option;
		enum quantity_unit unit;
	} timers[] = {
		{ "verify_interval_ms", "verify-interval", QUANTITY_MS },
		{ "recovery_interval_ms", "recovery-interval", QUANTITY_MS },
		{ "retry_count", "retry-count", QUANTITY_NONE },
		{ "retry_interval_ms", "retry-interval", QUANTITY_MS },
	};
	char text[200];
	size_t length = 0;

	for (size_t i = 0; i < ARRAY_SIZE(timers); i++)
		if (has(map, timers[i].field))
			length += (size_t)
				snprintf(text + length, sizeof(text) - length, "%s%s %s",
					 length > 0 ? ", " : "", timers[i].option,
					 quantity_of(map, timers[i].field, timers[i].unit).text);
	if (length > 0)
		tree_note(screen, "", "timers", text);
}

/* Prints how long I/O will be queued, if the map has no usable path. */
static void print_wait_note(const struct screen *screen, struct json_object *map)
{
	const int64_t until_us = number_of(map, "held_until_us");
	char left[32];
	char time[40];
	char text[120];

	if (strcmp(text_of(map, "state"), "queueing") != 0)
		return;
	if (until_us == 0) {
		tree_note(screen, "", "waiting", "I/O is queued until a path recovers");
		return;
	}
	format_duration(until_us - (int64_t)screen->now_us, left, sizeof(left));
	format_time(until_us, time, sizeof(time));
	snprintf(text, sizeof(text), "I/O is queued and fails in %s, at %.19s", left, time);
	tree_note(screen, "", "waiting", text);
}

static void print_drain_note(const struct screen *screen, const char *rule)
{
	static const struct {
		const char *rule, *text;
	} notes[] = {
		{ "verified",
		  "verified target: writes are resent as soon as it confirms the drain" },
		{ "minimum_wait", "unverified target: writes are resent after a minimum wait" },
		{ "timeout",
		  "the target cannot confirm a drain: writes are resent after a timeout" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(notes); i++)
		if (strcmp(rule, notes[i].rule) == 0)
			tree_note(screen, "", "drain", notes[i].text);
}

static void print_undrained_note(const struct screen *screen, struct json_object *reply)
{
	for (size_t i = 0; i < length_of(reply, "paths"); i++) {
		if (!is_hardware_session(element_of(reply, "paths", i)))
			continue;
		tree_note(screen, "", "drain",
			  "none on sessions of iscsid or an HBA: writes are resent after a timeout");
		return;
	}
}

static void print_key_note(const struct screen *screen, struct json_object *map)
{
	const char *mode = text_of(map, "key_mode");
	char text[PR_OWNER_SIZE];

	if (strcmp(mode, "caller") == 0)
		snprintf(text, sizeof(text), "registered by another program, %s",
			 text_of(map, "caller_key"));
	else
		snprintf(text, sizeof(text), "%s",
			 strcmp(mode, "cluster") == 0 ? "cluster disk" : mode);
	if (*mode)
		tree_note(screen, "", "key", text);
	for (size_t i = 0; i < length_of(map, "keys"); i++)
		tree_note(screen, "", "", pr_format_owner(element_of(map, "keys", i), text));
}

static void print_lun_notes(const struct screen *screen, struct json_object *map)
{
	char size[32];
	char text[400];

	snprintf(text, sizeof(text), "%s%s%s", text_of(map, "wwid"),
		 *text_of(map, "alias") ? ", alias " : "", text_of(map, "alias"));
	tree_note(screen, "", "WWID", text);
	snprintf(text, sizeof(text), "%s %s %s%s%s%s", text_of(map, "vendor"),
		 text_of(map, "product"), text_of(map, "revision"),
		 *text_of(map, "serial") ? ", serial " : "", text_of(map, "serial"),
		 flag_of(map, "alua") ? ", ALUA" : "");
	if (*text_of(map, "vendor") || *text_of(map, "product"))
		tree_note(screen, "", "product", text);
	if (*text_of(map, "module"))
		tree_note(screen, "", "module", text_of(map, "module"));
	if (*text_of(map, "quirks"))
		tree_note(screen, "", "quirks", text_of(map, "quirks"));
	print_drain_note(screen, text_of(map, "write_drain"));
	format_bytes(number_of(map, "size_bytes"), size, sizeof(size));
	snprintf(text, sizeof(text), "%s in blocks of %lld B, %s", size,
		 (long long)number_of(map, "block_size_bytes"),
		 flag_of(map, "read_only") ? "read-only" : "read-write");
	tree_note(screen, "", "size", text);
	print_key_note(screen, map);
}

static bool is_same_lun(struct json_object *path, struct json_object *other)
{
	return strcmp(text_of(path, "target"), text_of(other, "target")) == 0 &&
	       number_of(path, "lun") == number_of(other, "lun");
}

static void print_target_note(const struct screen *screen, struct json_object *object)
{
	char text[300];

	snprintf(text, sizeof(text), "%s, LUN %lld", text_of(object, "target"),
		 (long long)number_of(object, "lun"));
	if (has(object, "lun"))
		tree_note(screen, "", "target", text);
}

static void print_volume_notes(const struct screen *screen, struct json_object *reply)
{
	struct json_object *volume = member_of(reply, "volume");

	for (size_t i = 0; i < length_of(reply, "paths"); i++) {
		struct json_object *path = element_of(reply, "paths", i);
		size_t first = 0;

		while (!is_same_lun(path, element_of(reply, "paths", first)))
			first++;
		if (first == i)
			print_target_note(screen, path);
	}
	if (length_of(reply, "paths") == 0)
		print_target_note(screen, volume);
	for (size_t i = 0; i < length_of(volume, "mount_points"); i++)
		tree_note(screen, "", "mounted",
			  json_object_get_string(element_of(volume, "mount_points", i)));
}

static void print_traffic_note(const struct screen *screen, struct json_object *map)
{
	struct json_object *stats = member_of(map, "stats");
	char text[300], errors[32] = "errors unknown";

	if (*text_of(map, "device")) {
		snprintf(text, sizeof(text), "%s (%s)", text_of(map, "node"),
			 text_of(map, "device"));
		tree_note(screen, "", "device", text);
	}
	if (*text_of(map, "socket"))
		tree_note(screen, "", "socket", text_of(map, "socket"));
	if (has(stats, "errors"))
		snprintf(errors, sizeof(errors), "%lld errors",
			 (long long)number_of(stats, "errors"));
	snprintf(text, sizeof(text),
		 "%lld clients, %lld in flight, %lld waiting for a path, %s, %lld retries",
		 (long long)number_of(stats, "clients"), (long long)number_of(stats, "inflight"),
		 (long long)number_of(stats, "queued"), errors,
		 (long long)number_of(stats, "retries"));
	tree_note(screen, "", "traffic", text);
}

/* The path through the lost portal may be missing from the paths that are listed below. */
static void print_loss_note(const struct screen *screen, struct json_object *map)
{
	char time[40];
	char text[400];

	if (has(map, "lun_missing_at")) {
		snprintf(text, sizeof(text), "%s no longer presents the LUN",
			 text_of(map, "lun_missing_at"));
		tree_note(screen, "", "lost", text);
	}
	if (!has(map, "lost_portal"))
		return;
	format_time(number_of(map, "lost_us"), time, sizeof(time));
	snprintf(text, sizeof(text), "no session with portal %s since %.19s",
		 text_of(map, "lost_portal"), time);
	tree_note(screen, "", "lost", text);
}

static void print_event_note(const struct screen *screen, struct json_object *map)
{
	char ago[40];
	char text[400];

	if (!*text_of(map, "last_event"))
		return;
	format_ago(screen, number_of(map, "last_event_us"), ago, sizeof(ago));
	snprintf(text, sizeof(text), "%s, %s", text_of(map, "last_event"), ago);
	tree_note(screen, "", "event", text);
}

static int64_t group_of(struct json_object *path)
{
	return has(path, "group") ? number_of(path, "group") : NO_GROUP;
}

/*
 * Prints the path group of paths @first to @last. @rows starts with their lines; returns the rest.
 */
static const char *print_group(const struct screen *screen, struct json_object *reply,
			       const char *rows, size_t first, size_t last)
{
	const int64_t group = group_of(element_of(reply, "paths", first));
	const bool last_group = last + 1 == length_of(reply, "paths");
	char prefix[TREE_PREFIX_MAX];
	bool in_use = false;

	for (size_t i = first; i <= last; i++)
		in_use = in_use || flag_of(element_of(reply, "paths", i), "in_use");
	tree_branch(screen, "", last_group);
	if (group == NO_GROUP)
		fputs("ungrouped", screen->out);
	else
		fprintf(screen->out, "group %lld%s", (long long)group, in_use ? "  in use" : "");
	fputc('\n', screen->out);
	tree_child_prefix(screen, "", last_group, prefix);
	return tree_rows(screen, prefix, rows, last - first + 1);
}

static void print_groups(const struct screen *screen, struct json_object *reply)
{
	const size_t count = length_of(reply, "paths");
	cleanup(freep) char *rows = path_rows(screen, reply, 2 * TREE_INDENT);
	const char *rest = rows;

	for (size_t first = 0; first < count;) {
		const int64_t group = group_of(element_of(reply, "paths", first));
		size_t last = first;

		while (last + 1 < count && group_of(element_of(reply, "paths", last + 1)) == group)
			last++;
		rest = print_group(screen, reply, rest, first, last);
		first = last + 1;
	}
}

void map_print_tree(const struct screen *screen, struct json_object *reply)
{
	struct json_object *map = member_of(reply, "map");

	print_safe(screen->out, text_of(map, "name"), screen->utf8);
	fprintf(screen->out, "  %s, %lld of %lld paths usable\n", text_of(map, "state"),
		(long long)number_of(map, "paths_usable"), (long long)number_of(map, "paths"));
	print_volume_notes(screen, reply);
	print_lun_notes(screen, map);
	print_undrained_note(screen, reply);
	print_policy_note(screen, map);
	print_timers_note(screen, map);
	print_wait_note(screen, map);
	print_loss_note(screen, map);
	print_traffic_note(screen, map);
	print_event_note(screen, map);
	print_groups(screen, reply);
}

void map_print_settings(const struct screen *screen, struct json_object *reply)
{
	struct json_object *map = member_of(reply, "map");

	print_safe(screen->out, text_of(map, "name"), screen->utf8);
	fputc('\n', screen->out);
	if (*text_of(map, "alias"))
		tree_note(screen, "", "alias", text_of(map, "alias"));
	print_policy_note(screen, map);
}

void map_print_policy(const struct screen *screen, struct json_object *reply)
{
	map_print_settings(screen, reply);
	print_groups(screen, reply);
}

static void format_map_name(struct cell *cell)
{
	const char *alias = cell->screen->columns ? "" : text_of(cell->row, "alias");

	snprintf(cell->text, sizeof(cell->text), "%s%s%s%s", text_of(cell->row, "name"),
		 *alias ? " (" : "", alias, *alias ? ")" : "");
}

void cell_usable_paths(struct cell *cell)
{
	snprintf(cell->text, sizeof(cell->text), "%lld/%lld",
		 (long long)number_of(cell->row, "paths_usable"),
		 (long long)number_of(cell->row, "paths"));
}

static void format_product(struct cell *cell)
{
	snprintf(cell->text, sizeof(cell->text), "%s %s", text_of(cell->row, "vendor"),
		 text_of(cell->row, "product"));
}

const struct table map_table = {
	.list = "maps",
	.type = "Map",
	.name = "name",
	.empty = "no maps; log in to a target with `pathctl login TARGET`",
	.failed = "queueing failing",
	.degraded = "new degraded",
	.other_members = "state alias paths_usable product",
	.columns = {
		{ "MAP", "name", format_map_name, COLUMN_WRAPPED },
		{ "DEVICE", "device", NULL, COLUMN_REQUIRED },
		{ "STATE", "state", NULL, COLUMN_REQUIRED },
		{ "SIZE", "size_bytes", cell_bytes, COLUMN_REQUIRED },
		{ "PATHS", "paths", cell_usable_paths, COLUMN_REQUIRED },
		{ "POLICY", "policy", NULL, COLUMN_OPTIONAL },
		{ "CLIENTS", "stats.clients", cell_number, COLUMN_OPTIONAL },
		{ "IN FLIGHT", "stats.inflight", cell_number, COLUMN_OPTIONAL },
		{ "MODEL", "vendor", format_product, COLUMN_OPTIONAL },
		{ "WWID", "wwid", NULL, COLUMN_OPTIONAL },
	},
};
