/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <json-c/json.h>

#include "context.h"
#include "lib/json.h"
#include "list.h"
#include "table.h"
#include "wait.h"

static const struct table volume_table = {
	.list = "volumes",
	.type = "Volume",
	.name = "name",
	.empty = "no map is bound; `pathctl bind add MAP` binds one",
	.failed = "missing",
	.columns = {
		{ "MAP", "name", NULL, COLUMN_REQUIRED },
		{ "STATE", "state", NULL, COLUMN_REQUIRED },
		{ "IDENTITY", "identity", NULL, COLUMN_OPTIONAL },
		{ "NOTE", "reason", NULL, COLUMN_WRAPPED },
	},
};

static enum status run_list(struct context *context, const struct arguments *arguments)
{
	return show_list(context, arguments, "ListVolumes", NULL, &volume_table);
}

static enum status change(struct context *context, const struct arguments *arguments,
			  const char *method, const char *unchanged)
{
	const char *map = arguments_word(arguments, 0);
	const bool all = arguments_flag(arguments, "all");
	struct json_object *parameters;

	if (!map && !all)
		return usage_error(context, "name a MAP, or give --all", "which maps?");
	if (map && all)
		return usage_error(context, NULL, "a map and --all exclude each other");
	parameters = json_object_new_object();
	json_add_text(parameters, "map", map);
	json_add_flag(parameters, "everything", all);
	return show_results(context, method, parameters, "results", unchanged);
}

static enum status run_add(struct context *context, const struct arguments *arguments)
{
	return change(context, arguments, "BindMaps",
		      "nothing changed: no map is there that is not bound");
}

static enum status run_remove(struct context *context, const struct arguments *arguments)
{
	return change(context, arguments, "UnbindMaps", "nothing changed: no map is bound");
}

static enum status run_wait(struct context *context, const struct arguments *arguments)
{
	return wait_for_volumes(context, NULL);
}

static const struct option_spec add_options[] = {
	{ "all", NULL, "all maps that are there now", false },
	{ 0 },
};

static const struct option_spec remove_options[] = {
	{ "all", NULL, "all that are bound", false },
	{ 0 },
};

static const struct verb verbs[] = {
	{ "list", "", 0, 0, "Show the maps that services need", NULL, list_options, run_list },
	{ "add", "[MAP]", 0, 1, "Write down that services need a map",
	  "pathd-volumes.service waits for it then, and `pathctl status` misses it while it is away.\n"
	  "It is kept by its identity, whatever it is called later.",
	  add_options, run_add },
	{ "remove", "[MAP]", 0, 1, "Do not wait for a map any more", "The map stays as it is.",
	  remove_options, run_remove },
	{ "wait", "", 0, 0, "Wait until all bound maps can be opened",
	  "The daemon need not be there yet. After --timeout it fails, and says which are missing.",
	  NULL, run_wait },
	{ 0 },
};

const struct noun noun_bind = { "bind", "Maps that services need", verbs };
