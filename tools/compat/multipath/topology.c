/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "topology.h"

#include <json-c/json.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"

#include "format.h"
#include "lib/json.h"
#include "view.h"

/* A member of the JSON output, and the wildcard that provides its value. */
struct member {
	const char *name;
	char letter;
	bool number;
};

/*
 * Returns the index after the last path of the group that starts at @first. Paths without a group
 * come last.
 */
static size_t end_of_group(const struct multipath_map *map, size_t first)
{
	size_t next = first + 1;

	while (next < map->path_count &&
	       multipath_group_of(&map->paths[next]) == multipath_group_of(&map->paths[first]))
		next++;
	return next;
}

/* ---- the tree ---- */

/* Columns are not padded, because LXD searches for "active ready running" with single spaces. */
static void print_group(FILE *out, const struct multipath_map *map, bool checked, size_t first,
			size_t end)
{
	const bool last = end == map->path_count;
	const struct multipath_item group = { map, &map->paths[first] };

	fprintf(out, "%c-+- ", last ? '`' : '|');
	format_item(out,
		    checked ? "policy='%s' prio=%p status=%t\n" : "policy='%s' prio=0 status=%t\n",
		    multipath_group_wildcards, &group);
	for (size_t i = first; i < end; i++) {
		const struct multipath_item path = { map, &map->paths[i] };

		fprintf(out, "%c %c- ", last ? ' ' : '|', i + 1 == end ? '`' : '|');
		format_item(out, checked ? "%i %d %D %t %T %o\n" : "%i %d %D %t undef %o\n",
			    multipath_path_wildcards, &path);
	}
}

void topology_print(FILE *out, const struct multipath_map *map, bool checked)
{
	const bool named = strcmp(text_of(map->map, "name"), text_of(map->map, "wwid")) != 0;
	const struct multipath_item item = { map, NULL };

	format_item(out, named ? "%n (%w) %d %s\n" : "%n %d %s\n", multipath_map_wildcards, &item);
	format_item(out, "size=%S features='%f' hwhandler='%h' wp=%r\n", multipath_map_wildcards,
		    &item);
	for (size_t first = 0, end; first < map->path_count; first = end) {
		end = end_of_group(map, first);
		print_group(out, map, checked, first, end);
	}
}

/* ---- JSON, with the same layout as multipathd's ---- */

static const struct member map_members[] = {
	{ "name", .letter = 'n' },
	{ "uuid", .letter = 'w' },
	{ "sysfs", .letter = 'd' },
	{ "failback", .letter = 'F' },
	{ "queueing", .letter = 'Q' },
	{ "paths", .letter = 'N', .number = true },
	{ "write_prot", .letter = 'r' },
	{ "dm_st", .letter = 't' },
	{ "features", .letter = 'f' },
	{ "hwhandler", .letter = 'h' },
	{ "action", .letter = 'A' },
	{ "path_faults", .letter = '0', .number = true },
	{ "vend", .letter = 'v' },
	{ "prod", .letter = 'p' },
	{ "rev", .letter = 'e' },
	{ "switch_grp", .letter = '1', .number = true },
	{ "map_loads", .letter = '2', .number = true },
	{ "total_q_time", .letter = '3', .number = true },
	{ "q_timeouts", .letter = '4', .number = true },
	{ 0 },
};

static const struct member group_members[] = {
	{ "selector", .letter = 's' },
	{ "pri", .letter = 'p', .number = true },
	{ "dm_st", .letter = 't' },
	{ "marginal_st", .letter = 'M' },
	{ 0 },
};

static const struct member path_members[] = {
	{ "dev", .letter = 'd' },
	{ "dev_t", .letter = 'D' },
	{ "dm_st", .letter = 't' },
	{ "dev_st", .letter = 'o' },
	{ "chk_st", .letter = 'T' },
	{ "checker", .letter = 'c' },
	{ "pri", .letter = 'p', .number = true },
	{ "host_wwnn", .letter = 'N' },
	{ "target_wwnn", .letter = 'n' },
	{ "host_wwpn", .letter = 'R' },
	{ "target_wwpn", .letter = 'r' },
	{ "host_adapter", .letter = 'a' },
	{ "lun_hex", .letter = 'L' },
	{ "marginal_st", .letter = 'M' },
	{ 0 },
};

static void write_text(FILE *out, const char *text)
{
	cleanup(json_putp) struct json_object *string = json_object_new_string(text);

	fputs_unlocked(json_object_to_json_string_ext(string, JSON_C_TO_STRING_NOSLASHESCAPE), out);
}

/* Prints the members of one object, one per line. The caller prints what follows the last one. */
static void write_members(FILE *out, int indent, const struct member *members,
			  const struct multipath_wildcard *table, const struct multipath_item *item)
{
	for (; members->name; members++) {
		const struct multipath_wildcard *wildcard = table;
		char field[MULTIPATH_FIELD_SIZE];

		while (wildcard->letter != members->letter)
			wildcard++;
		multipath_field(wildcard, item, field);
		for (int i = 0; i < indent; i++)
			fputc_unlocked(' ', out);
		fputc_unlocked('"', out);
		fputs_unlocked(members->name, out);
		fputs_unlocked("\" : ", out);
		if (members->number)
			fputs_unlocked(*field ? field : "0", out);
		else
			write_text(out, field);
		if (members[1].name)
			fputs_unlocked(",\n", out);
	}
}

static void write_group(FILE *out, const struct multipath_map *map, int number, size_t first,
			size_t end)
{
	const struct multipath_item group = { map, &map->paths[first] };

	write_members(out, 9, group_members, multipath_group_wildcards, &group);
	fprintf(out, ",\n         \"group\" : %d,\n         \"paths\": [", number);
	for (size_t i = first; i < end; i++) {
		const struct multipath_item path = { map, &map->paths[i] };

		fputs(i > first ? ",{\n" : "{\n", out);
		write_members(out, 12, path_members, multipath_path_wildcards, &path);
		fputs("\n         }", out);
	}
	fputs("]\n", out);
}

static void write_map(FILE *out, const struct multipath_map *map)
{
	const struct multipath_item item = { map, NULL };
	int number = 0;

	fputs("{\n", out);
	write_members(out, 6, map_members, multipath_map_wildcards, &item);
	fputs(",\n      \"path_groups\": [", out);
	for (size_t first = 0, end; first < map->path_count; first = end) {
		end = end_of_group(map, first);
		fputs(first > 0 ? ",{\n" : "{\n", out);
		write_group(out, map, ++number, first, end);
		fputs("      }", out);
	}
	fputs("]\n   }", out);
}

void topology_json(FILE *out, const struct multipath_view *view, const struct multipath_map *only)
{
	fputs("{\n   \"major_version\": 0,\n   \"minor_version\": 1,\n", out);
	if (only) {
		fputs("   \"map\":", out);
		write_map(out, only);
		fputs("\n}\n", out);
		return;
	}
	fputs("   \"maps\": [", out);
	for (size_t i = 0; i < view->map_count; i++) {
		fputs(i > 0 ? "," : "", out);
		write_map(out, &view->maps[i]);
	}
	fputs("]\n}\n", out);
}
