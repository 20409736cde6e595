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
	.other_members = "state reason in_use target",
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

/* SESSION:LUN, PORTAL/LUN or a path ID, which `pathctl what-if` would take for a session. */
static bool is_path_name(const char *name)
{
	return strchr(name, '/') || name[strspn(name, "0123456789:")] == '\0';
}

/* Adds the sessions that depend on the arguments as in `pathctl what-if`. The other arguments are paths. */
static enum status add_paths(struct context *context, const struct arguments *arguments,
			     struct json_object *parameters)
{
	cleanup(json_putp) struct json_object *reply = NULL;
	cleanup(json_putp) struct json_object *ids = json_object_new_array();
	cleanup(json_putp) struct json_object *paths = json_object_new_array();
	const char *objects[WHAT_IF_OBJECTS_MAX] = { 0 };
	enum status status = STATUS_DONE;
	uint64_t used = 0;

	for (size_t i = 0; i < arguments->word_count; i++) {
		if (is_path_name(arguments->words[i]))
			continue;
		objects[i] = arguments->words[i];
		if (!reply && status == STATUS_DONE)
			status = call_method(context, "ListSessions", NULL, &reply);
	}
	for (size_t i = 0; i < length_of(reply, "sessions"); i++) {
		struct json_object *session = element_of(reply, "sessions", i);
		const uint64_t found = what_if_affects(session, objects, arguments->word_count);

		if (found)
			json_object_array_add(ids, json_object_new_int64(number_of(session, "id")));
		used |= found;
	}
	for (size_t i = 0; i < arguments->word_count; i++)
		if (!(used >> i & 1))
			json_object_array_add(paths, json_object_new_string(arguments->words[i]));
	if (used)
		json_object_object_add(parameters, "sessions", take(ids));
	if (!used && arguments->word_count == 1)
		json_add_text(parameters, "path", arguments->words[0]);
	else if (json_object_array_length(paths) > 0)
		json_object_object_add(parameters, "paths", take(paths));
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
	const enum status status = add_paths(context, arguments, parameters);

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
	{ "fail", "PATH|INTERFACE|PORTAL...", 1, WHAT_IF_OBJECTS_MAX,
	  "Disable paths until they are reinstated",
	  "PATH is SESSION:LUN or a disk, as shown by `pathctl path list`, or PORTAL/LUN. I/O in flight "
	  "on the path is not lost, and new I/O uses the other paths.\n\n"
	  "An interface or portal selects all of its current paths, for example for the maintenance of a "
	  "switch. For a controller, name all of its addresses. Without --force, nothing changes if a map or a plain disk would lose its last "
	  "usable path. A reboot reinstates all paths.",
	  fail_options, run_fail },
	{ "reinstate", "PATH|INTERFACE|PORTAL...", 1, WHAT_IF_OBJECTS_MAX,
	  "Check paths and use them again if they work",
	  "Applies to a path that was disabled with `pathctl path fail`, or that is marginal "
	  "because it failed repeatedly. Fails if a path does not work within 20 seconds. The path "
	  "then stays enabled, and is used as soon as it works.",
	  NULL, run_reinstate },
	{ 0 },
};

const struct noun noun_path = { "path", "Manage paths (one LUN on one session)", verbs };
