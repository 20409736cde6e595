/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The read-only multipathd commands. */
#include <errno.h>
#include <glob.h>
#include <inttypes.h>
#include <json-c/json.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/array.h"
#include "base/cleanup.h"

#include "commands.h"
#include "config.h"
#include "format.h"
#include "lib/client.h"
#include "lib/json.h"
#include "topology.h"
#include "view.h"

/* ---- the daemon ---- */

static int show_daemon(const struct command_call *call, struct fault *fault)
{
	fprintf(call->out, "pid %d running\n", getpid());
	return 0;
}

static int show_status(const struct command_call *call, struct fault *fault)
{
	static const struct {
		const char *word; /* value of the wildcard %T */
		const char *state;
	} rows[] = { { "faulty", "down" },
		     { "ready", "up" },
		     { "ghost", "ghost" },
		     { "undef", "pending" } };
	cleanup(json_putp) struct json_object *status = NULL;
	int64_t total = 0;

	if (pathd_call(call->socket, "GetStatus", NULL, MULTIPATH_TIMEOUT_MS, &status, fault) < 0)
		return fault->code;
	if (!has(status, "path_states"))
		return fault_set(fault, -EBADR, PATHD_TOO_OLD);
	fputs("path checker states:\n", call->out);
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		int64_t count = 0;

		json_object_object_foreach(member_of(status, "path_states"), state, number)
			if (strcmp(multipath_checker_word(state), rows[i].word) == 0)
				count += json_object_get_int64(number);
		if (count > 0)
			fprintf(call->out, "%-20s%" PRId64 "\n", rows[i].state, count);
		total += count;
	}
	fprintf(call->out, "\npaths: %" PRId64 "\nbusy: %s\n", total,
		number_of(member_of(status, "counts"), "sessions_probing") ? "True" : "False");
	return 0;
}

static int show_config(const struct command_call *call, struct fault *fault)
{
	return config_print(call->out, call->socket, call->view, fault);
}

/* pathd's rules have a different form, so show their result. */
static int show_blacklist(const struct command_call *call, struct fault *fault)
{
	fputs("pathd selects LUNs by [claim] in pathd.conf; disks without a map:\n", call->out);
	for (size_t i = 0; i < call->view->path_count; i++) {
		struct json_object *path = call->view->paths[i].path;

		if (!*text_of(path, "map"))
			fprintf(call->out, "    %s %s\n",
				text_of(path, *text_of(path, "device") ? "device" : "name"),
				text_of(path, "last_event"));
	}
	return 0;
}

static int show_devices(const struct command_call *call, struct fault *fault)
{
	char pattern[PATH_MAX];
	glob_t disks = { 0 };

	snprintf(pattern, sizeof(pattern), "%s/block/*", call->view->sys);
	glob(pattern, 0, NULL, &disks);
	fputs("available block devices:\n", call->out);
	for (size_t i = 0; i < disks.gl_pathc; i++) {
		const char *disk = strrchr(disks.gl_pathv[i], '/') + 1;

		fprintf(call->out, "    %s devnode %s\n", disk,
			multipath_find_path(call->view, disk) ? "whitelisted, monitored"
			: strncmp(disk, "sd", 2) == 0         ? "whitelisted, unmonitored"
							      : "blacklisted, unmonitored");
	}
	globfree(&disks);
	return 0;
}

static int show_wildcards(const struct command_call *call, struct fault *fault)
{
	format_wildcards(call->out);
	return 0;
}

/* ---- maps and paths ---- */

static const char *format_of(const struct command_call *call)
{
	return call->command->format ? call->command->format
				     : call->arguments[call->arguments[1] != NULL];
}

static bool is_raw(const struct command_call *call)
{
	return strstr(call->command->pattern, " raw ") != NULL;
}

static enum multipath_needs needs_of_maps(const struct command_call *call)
{
	return format_needs(format_of(call), multipath_map_wildcards);
}

static enum multipath_needs needs_of_paths(const struct command_call *call)
{
	return MAX_OF(format_needs(format_of(call), multipath_path_wildcards), NEEDS_PATH_STATES);
}

static int show_maps(const struct command_call *call, struct fault *fault)
{
	format_maps(call->out, format_of(call), is_raw(call), call->view);
	return 0;
}

static int show_map(const struct command_call *call, struct fault *fault)
{
	const struct multipath_map *map = multipath_find_map(call->view, call->arguments[0]);
	const struct multipath_view one = { .maps = (struct multipath_map *)map, .map_count = 1 };

	if (!map)
		return -ENODEV;
	format_maps(call->out, format_of(call), true, &one);
	return 0;
}

static int show_paths(const struct command_call *call, struct fault *fault)
{
	format_paths(call->out, format_of(call), is_raw(call), call->view);
	return 0;
}

static int show_path(const struct command_call *call, struct fault *fault)
{
	const struct multipath_path *path = multipath_find_path(call->view, call->arguments[0]);
	const struct multipath_view one = { .paths = (struct multipath_path *)path,
					    .path_count = 1 };

	if (!path)
		return -ENODEV;
	format_paths(call->out, call->command->format, true, &one);
	return 0;
}

static int show_topology(const struct command_call *call, struct fault *fault)
{
	const char *name = call->arguments[0];
	const struct multipath_map *map = name ? multipath_find_map(call->view, name) : NULL;

	if (name && !map)
		return -ENODEV;
	for (size_t i = 0; i < call->view->map_count; i++)
		if (!map || map == &call->view->maps[i])
			topology_print(call->out, &call->view->maps[i], true);
	return 0;
}

static int show_json(const struct command_call *call, struct fault *fault)
{
	const char *name = call->arguments[0];
	const struct multipath_map *map = name ? multipath_find_map(call->view, name) : NULL;

	if (name && !map)
		return -ENODEV;
	topology_json(call->out, call->view, map);
	return 0;
}

const struct command command_show_table[] = {
	{ "show daemon", .run = show_daemon, .needs = NEEDS_DAEMON },
	{ "show status", .run = show_status, .needs = NEEDS_DAEMON },
	{ "show config", .run = show_config },
	{ "show config local", .run = show_config },
	{ "show blacklist", .run = show_blacklist },
	{ "show devices", .run = show_devices },
	{ "show wildcards", .run = show_wildcards, .needs = NEEDS_DAEMON },
	{ "show maps", .run = show_maps, .needs_for = needs_of_maps, .format = "%n %d %w" },
	{ "show maps status", .run = show_maps, .needs_for = needs_of_maps,
	  .format = "%n %F %Q %N %t %r" },
	{ "show maps stats", .run = show_maps, .needs_for = needs_of_maps,
	  .format = "%n %0 %1 %2 %3 %4" },
	{ "show maps format *", .run = show_maps, .needs_for = needs_of_maps },
	{ "show maps raw format *", .run = show_maps, .needs_for = needs_of_maps },
	{ "show maps topology", .run = show_topology, .needs = NEEDS_TOPOLOGY },
	{ "show maps json", .run = show_json, .needs = NEEDS_ADDRESSES },
	{ "show topology", .run = show_topology, .needs = NEEDS_TOPOLOGY },
	{ "show map * format *", .run = show_map, .needs_for = needs_of_maps },
	{ "show map * raw format *", .run = show_map, .needs_for = needs_of_maps },
	{ "show map * topology", .run = show_topology, .needs = NEEDS_TOPOLOGY },
	{ "show map * json", .run = show_json, .needs = NEEDS_ADDRESSES },
	{ "show paths", .run = show_paths, .needs_for = needs_of_paths,
	  .format = "%i %d %D %p %t %T %o %C" },
	{ "show paths format *", .run = show_paths, .needs_for = needs_of_paths },
	{ "show paths raw format *", .run = show_paths, .needs_for = needs_of_paths },
	{ "show path *", .run = show_path, .needs = NEEDS_PATH_STATES, .format = "%o" },
	{ 0 },
};
