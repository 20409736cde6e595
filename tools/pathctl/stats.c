/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <json-c/json.h>

#include "base/array.h"

#include "pathctl/cli/context.h"
#include "lib/json.h"
#include "pathctl/cli/table.h"

static const struct table map_stats = {
	.list = "maps",
	.empty = "no maps",
	.columns = {
		{ "MAP", "map", NULL, COLUMN_WRAPPED },
		{ "CLIENTS", "clients", cell_number, COLUMN_OPTIONAL },
		{ "IN FLIGHT", "inflight", cell_number, COLUMN_REQUIRED },
		{ "WAITING", "queued", cell_number, COLUMN_REQUIRED },
		{ "STALLED", "stalled", cell_number, COLUMN_OPTIONAL },
		{ "I/OS", "ios", cell_number, COLUMN_REQUIRED },
		{ "ERRORS", "errors", cell_number, COLUMN_REQUIRED },
		{ "RETRIES", "retries", cell_number, COLUMN_REQUIRED },
		{ "FAILOVERS", "failovers", cell_number, COLUMN_OPTIONAL },
		{ "SLOWEST MS", "longest_ms", cell_number, COLUMN_REQUIRED },
	},
};

static const struct table path_stats = {
	.list = "paths",
	.columns = {
		{ "PATH", "path", NULL, COLUMN_REQUIRED },
		{ "MAP", "map", NULL, COLUMN_WRAPPED },
		{ "IN FLIGHT", "inflight", cell_number, COLUMN_REQUIRED },
		{ "READS", "reads", cell_number, COLUMN_OPTIONAL },
		{ "READ", "bytes_read", cell_bytes, COLUMN_REQUIRED },
		{ "WRITES", "writes", cell_number, COLUMN_OPTIONAL },
		{ "WRITTEN", "bytes_written", cell_bytes, COLUMN_REQUIRED },
		{ "OTHERS", "others", cell_number, COLUMN_OPTIONAL },
		{ "ERRORS", "errors", cell_number, COLUMN_REQUIRED },
		{ "RETRIES", "retries", cell_number, COLUMN_REQUIRED },
	},
};

static const struct table session_stats = {
	.list = "sessions",
	.columns = {
		{ "SESSION", "session", cell_number, COLUMN_REQUIRED },
		{ "PORTAL", "portal", NULL, COLUMN_REQUIRED },
		{ "IN FLIGHT", "inflight", cell_number, COLUMN_REQUIRED },
		{ "COMMANDS", "commands", cell_number, COLUMN_REQUIRED },
		{ "IN", "bytes_in", cell_bytes, COLUMN_REQUIRED },
		{ "OUT", "bytes_out", cell_bytes, COLUMN_REQUIRED },
		{ "PINGS", "pings", cell_number, COLUMN_OPTIONAL },
		{ "ABORTS", "aborts", cell_number, COLUMN_OPTIONAL },
		{ "DIGEST ERRORS", "digest_errors", cell_number, COLUMN_OPTIONAL },
	},
};

static void print(const struct screen *screen, struct json_object *reply)
{
	const struct table *const others[] = { &path_stats, &session_stats };

	table_print(&map_stats, screen, reply);
	for (size_t i = 0; i < ARRAY_SIZE(others); i++) {
		if (length_of(reply, others[i]->list) > 0)
			fputc('\n', screen->out);
		table_print(others[i], screen, reply);
	}
}

static enum status run(struct context *context, const struct arguments *arguments)
{
	const char *map = arguments_word(arguments, 0);
	struct json_object *parameters = json_object_new_object();
	enum status status;

	json_add_text(parameters, "map", map);
	status = show(context, "GetStats", parameters, print);
	if (status != STATUS_DONE || !arguments_flag(arguments, "reset"))
		return status;
	parameters = json_object_new_object();
	json_add_text(parameters, "map", map);
	return show(context, "ResetStats", parameters, NULL);
}

static const struct option_spec options[] = {
	{ "reset", NULL, "reset the slowest I/O time after printing it", false },
	{ 0 },
};

static const struct verb verbs[] = {
	{ "", "[MAP]", 0, 1, "Show I/O counters of maps, paths and sessions",
	  "Map and path counters start when the object is created. Session counters start at "
	  "the last login.",
	  options, run },
	{ 0 },
};

const struct noun noun_stats = { "stats", "Counters", verbs };
