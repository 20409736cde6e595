/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <json-c/json.h>
#include <string.h>

#include "base/cleanup.h"

#include "pathctl/cli/context.h"
#include "lib/json.h"
#include "pathctl/cli/list.h"
#include "path-table.h"
#include "pathctl/cli/table.h"
#include "session-selector.h"
#include "what-if.h"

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

/* Adds the sessions that depend on @name as in `pathctl what-if`, or else @name as a path. */
static enum status add_paths(struct context *context, const char *name,
			     struct json_object *parameters)
{
	const bool is_path = strchr(name, '/') || name[strspn(name, "0123456789:")] == '\0';
	cleanup(json_putp) struct json_object *reply = NULL;
	cleanup(json_putp) struct json_object *ids = json_object_new_array();
	const enum status status = is_path ? STATUS_DONE
					   : call_method(context, "ListSessions", NULL, &reply);

	for (size_t i = 0; i < length_of(reply, "sessions"); i++) {
		struct json_object *session = element_of(reply, "sessions", i);

		if (what_if_affects(session, name))
			json_object_array_add(ids, json_object_new_int64(number_of(session, "id")));
	}
	if (json_object_array_length(ids) > 0)
		json_object_object_add(parameters, "sessions", take(ids));
	else
		json_add_text(parameters, "path", name);
	return status;
}

static void print_changed(const struct screen *screen, struct json_object *reply)
{
	const long long count = number_of(reply, "changed");

	print_unchanged(screen, reply);
	if (count > 0)
		fprintf(screen->out, "%lld path%s changed\n", count, count == 1 ? "" : "s");
}

static enum status change(struct context *context, const struct arguments *arguments,
			  const char *method)
{
	cleanup(json_putp) struct json_object *parameters = json_object_new_object();
	const enum status status = add_paths(context, arguments_word(arguments, 0), parameters);

	json_add_flag(parameters, "force", arguments_flag(arguments, "force"));
	json_add_flag(parameters, "wait", strcmp(method, "ReinstatePath") == 0);
	return status == STATUS_DONE ? show(context, method, take(parameters), print_changed)
				     : status;
}

static enum status run_fail(struct context *context, const struct arguments *arguments)
{
	return change(context, arguments, "FailPath");
}

static enum status run_reinstate(struct context *context, const struct arguments *arguments)
{
	return change(context, arguments, "ReinstatePath");
}

static const struct option_spec path_list_options[] = {
	{ "names", NULL, "print only the names, one per line", false },
	TABLE_OPTIONS,
	{ "session", "N", "list only the paths of this session", false },
	{ 0 },
};

static const struct option_spec fail_options[] = {
	{ "force", NULL, "proceed even if a volume loses its last usable path", false },
	{ 0 },
};

static const struct verb verbs[] = {
	{ "list", "[MAP]", 0, 1, "List the paths of one or all maps", NULL, path_list_options,
	  run_list },
	{ "fail", "PATH|INTERFACE|PORTAL", 1, 1, "Disable paths until they are reinstated",
	  "PATH is SESSION:LUN or a disk, as shown by `pathctl path list`, or PORTAL/LUN. I/O in flight "
	  "on the path is not lost, and new I/O uses the other paths.\n\n"
	  "An interface or portal selects all of its current paths, for example for the maintenance of a "
	  "switch. Without --force, nothing changes if a map or a plain disk would lose its last "
	  "usable path. A reboot reinstates all paths.",
	  fail_options, run_fail },
	{ "reinstate", "PATH|INTERFACE|PORTAL", 1, 1, "Check paths and use them again if they work",
	  "Applies to a path that was disabled with `pathctl path fail`, or that is marginal "
	  "because it failed repeatedly. Fails if a path does not work within 20 seconds. The path "
	  "then stays enabled, and is used as soon as it works.",
	  NULL, run_reinstate },
	{ 0 },
};

const struct noun noun_path = { "path", "Manage paths (one LUN on one session)", verbs };
