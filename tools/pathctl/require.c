/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <json-c/json.h>

#include "base/cleanup.h"

#include "pathctl/cli/context.h"
#include "lib/json.h"
#include "pathctl/cli/list.h"
#include "pathctl/cli/table.h"
#include "volume-names.h"

static const struct table required_table = {
	.list = "maps",
	.type = "RequiredMap",
	.name = "name",
	.empty = "no required maps; add one with `pathctl require add MAP`",
	.failed = "missing",
	.columns = {
		{ "MAP", "name", NULL, COLUMN_REQUIRED },
		{ "STATE", "state", NULL, COLUMN_REQUIRED },
		{ "WWID", "wwid", NULL, COLUMN_OPTIONAL },
		{ "NOTE", "reason", NULL, COLUMN_NOTE },
	},
};

static enum status run_list(struct context *context, const struct arguments *arguments)
{
	return show_list(context, arguments, "ListRequiredMaps", NULL, &required_table);
}

static enum status change_volumes_of(struct context *context, const char *method, const char *word)
{
	cleanup(json_putp) struct json_object *volumes = volume_names_list(context, word);
	enum status status = volumes ? STATUS_DONE : STATUS_FAILED;

	for (size_t i = 0; volumes && volume_names_at(volumes, i); i++) {
		struct json_object *parameters = json_object_new_object();

		json_add_text(parameters, "map", volume_names_at(volumes, i));
		status = show_results(context, method, parameters, "results", NULL) ?: status;
	}
	return status;
}

static enum status change(struct context *context, const struct arguments *arguments,
			  const char *method, const char *unchanged)
{
	const char *map = arguments_word(arguments, 0);
	const bool all = arguments_flag(arguments, "all");
	enum status status = STATUS_DONE;
	struct json_object *parameters;

	if (!map && !all)
		return usage_error(context, "specify MAP or --all", "no map specified");
	if (map && all)
		return usage_error(context, NULL, "MAP cannot be combined with --all");
	for (size_t i = 0; i < arguments->word_count; i++)
		status = change_volumes_of(context, method, arguments_word(arguments, i)) ?: status;
	if (!all)
		return status;
	parameters = json_object_new_object();
	json_add_flag(parameters, "everything", all);
	return show_results(context, method, parameters, "results", unchanged);
}

static enum status run_add(struct context *context, const struct arguments *arguments)
{
	return change(context, arguments, "AddRequiredMaps",
		      "nothing changed: there are no volumes left to mark as required");
}

static enum status run_remove(struct context *context, const struct arguments *arguments)
{
	return change(context, arguments, "RemoveRequiredMaps",
		      "nothing changed: no map is marked as required");
}

static const struct option_spec add_options[] = {
	{ "all", NULL, "mark all current maps and plain disks as required", false },
	{ 0 },
};

static const struct option_spec remove_options[] = {
	{ "all", NULL, "stop requiring all maps", false },
	{ 0 },
};

static const struct verb verbs[] = {
	{ "list", "", 0, 0, "List the required maps", NULL, list_options, run_list },
	{ "add", "[MAP]...", 0, 64, "Mark a map as required by services",
	  "pathd-volumes.service waits for this map, and `pathctl status` reports it if it is "
	  "missing. The mark is stored by WWID, so it survives a rename. MAP can also be a "
	  "plain disk, or a mount point, which selects all volumes below it.",
	  add_options, run_add },
	{ "remove", "[MAP]...", 0, 64, "Stop requiring a map", "The map itself is not affected.",
	  remove_options, run_remove },
	{ 0 },
};

const struct noun noun_require = { "require", "Manage the maps that services require", verbs };
