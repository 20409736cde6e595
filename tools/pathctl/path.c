/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <json-c/json.h>

#include "context.h"
#include "lib/json.h"
#include "list.h"
#include "path-table.h"
#include "table.h"
#include "session-selector.h"

static const struct table path_table = {
	.list = "paths",
	.type = "Path",
	.name = "name",
	.empty = "no paths",
	.failed = PATH_STATES_FAILED,
	.degraded = PATH_STATES_DEGRADED,
	.columns = {
		{ "PATH", "name", NULL, COLUMN_REQUIRED },
		{ "DEVICE", "device", NULL, COLUMN_REQUIRED },
		{ "MAP", "map", NULL, COLUMN_REQUIRED },
		{ "STATE", "state", cell_path_state, COLUMN_WRAPPED },
		{ "GROUP", "group", cell_path_group, COLUMN_OPTIONAL },
		{ "PORTAL", "portal", cell_portal, COLUMN_REQUIRED },
		{ "IN FLIGHT", "stats.inflight", cell_number, COLUMN_OPTIONAL },
		{ "ERRORS", "stats.errors", cell_number, COLUMN_OPTIONAL },
		{ "RETRIES", "stats.retries", cell_number, COLUMN_OPTIONAL },
		{ "INTERFACE", "interface", NULL, COLUMN_OPTIONAL },
		{ "LAST EVENT", "last_event", NULL, COLUMN_OPTIONAL },
	},
};

static enum status run_list(struct context *context, const struct arguments *arguments)
{
	struct json_object *parameters = json_object_new_object();
	const enum status status =
		session_selector_add_id(context, arguments_value(arguments, "session"), parameters);

	if (status != STATUS_DONE) {
		json_object_put(parameters);
		return status;
	}
	json_add_text(parameters, "map", arguments_word(arguments, 0));
	return show_list(context, arguments, "ListPaths", parameters, &path_table);
}

static enum status run_fail(struct context *context, const struct arguments *arguments)
{
	struct json_object *parameters = json_object_new_object();

	json_add_text(parameters, "path", arguments_word(arguments, 0));
	json_add_flag(parameters, "force", arguments_flag(arguments, "force"));
	return show(context, "FailPath", parameters, NULL);
}

static enum status run_reinstate(struct context *context, const struct arguments *arguments)
{
	struct json_object *parameters = json_object_new_object();

	json_add_text(parameters, "path", arguments_word(arguments, 0));
	return show(context, "ReinstatePath", parameters, NULL);
}

static const struct option_spec path_list_options[] = {
	{ "names", NULL, "print only the names, one per line", false },
	TABLE_OPTIONS,
	{ "session", "N", "list only the paths of this session", false },
	{ 0 },
};

static const struct option_spec fail_options[] = {
	{ "force", NULL, "disable even the last usable path of a map", false },
	{ 0 },
};

static const struct verb verbs[] = {
	{ "list", "[MAP]", 0, 1, "List the paths of one or all maps", NULL, path_list_options,
	  run_list },
	{ "fail", "PATH", 1, 1, "Disable a path until it is reinstated",
	  "PATH is SESSION:LUN or a disk, as shown by `pathctl path list`, or PORTAL/LUN. I/O in flight "
	  "on the path is not lost, and new I/O uses the other paths.",
	  fail_options, run_fail },
	{ "reinstate", "PATH", 1, 1, "Check a path and use it again if it works",
	  "Applies to a path that was disabled with `pathctl path fail`, or that is marginal "
	  "because it failed repeatedly.",
	  NULL, run_reinstate },
	{ 0 },
};

const struct noun noun_path = { "path", "Manage paths (one LUN on one session)", verbs };
