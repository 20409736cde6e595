/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <json-c/json.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"

#include "pathctl/cli/context.h"
#include "lib/json.h"
#include "pathctl/cli/list.h"
#include "map.h"
#include "pathctl/cli/table.h"

#define WEIGHT_MAX 4294967295LL

static const struct table policy_table = {
	.list = "policies",
	.type = "Policy",
	.name = "name",
	.empty = "no policies",
	.columns = {
		{ "POLICY", "name", NULL, COLUMN_REQUIRED },
		{ "ALIAS", "alias", NULL, COLUMN_REQUIRED },
		{ "NUMBER", "number", cell_number, COLUMN_REQUIRED },
	},
};

static enum status run_list(struct context *context, const struct arguments *arguments)
{
	return show_list(context, arguments, "ListPolicies", NULL, &policy_table);
}

/*
 * Returns a settings object for @path in which @member is not yet set, and creates one if
 * necessary. A value that is given twice thus yields two objects for the path, which the daemon
 * rejects with its own error message.
 */
static struct json_object *setting_of(struct json_object *settings, const char *path,
				      const char *member)
{
	struct json_object *setting;

	for (size_t i = 0; i < json_object_array_length(settings); i++) {
		setting = json_object_array_get_idx(settings, i);
		if (strcmp(text_of(setting, "path"), path) == 0 && !has(setting, member))
			return setting;
	}
	setting = json_object_new_object();
	json_add_text(setting, "path", path);
	json_object_array_add(settings, setting);
	return setting;
}

static enum status add_weight(struct context *context, const char *text,
			      struct json_object *settings)
{
	const char *equals = strchr(text, '=');
	cleanup(freep) char *path = equals ? strndup(text, (size_t)(equals - text)) : NULL;
	long long weight;

	if (!path || !*path)
		return usage_error(context, "use the form PATH=N, for example 0:1=10",
				   "invalid value for --weight: '%s'", text);
	if (number_parse(context, text, equals + 1, 0, WEIGHT_MAX, &weight) != STATUS_DONE)
		return STATUS_USAGE;
	json_add_number(setting_of(settings, path, "weight"), "weight", weight);
	return STATUS_DONE;
}

/* Handles one option whose value is a comma-separated list of paths. */
static enum status add_option(struct context *context, const char *name, const char *value,
			      struct json_object *settings)
{
	cleanup(freep) char *copy = strdup(value);
	enum status status = STATUS_DONE;
	char *rest = NULL;

	for (char *item = copy ? strtok_r(copy, ",", &rest) : NULL; item && status == STATUS_DONE;
	     item = strtok_r(NULL, ",", &rest)) {
		if (strcmp(name, "weight") == 0)
			status = add_weight(context, item, settings);
		else if (strcmp(name, "preferred") == 0)
			json_add_flag(setting_of(settings, item, name), name, true);
		else if (strcmp(name, "primary") == 0 || strcmp(name, "standby") == 0)
			json_add_text(setting_of(settings, item, "role"), "role", name);
	}
	return status;
}

static enum status set(struct context *context, const struct arguments *arguments)
{
	struct json_object *parameters = json_object_new_object();
	struct json_object *settings = json_object_new_array();
	enum status status = STATUS_DONE;

	for (size_t i = 0; i < arguments->option_count && status == STATUS_DONE; i++)
		status = add_option(context, arguments->options[i].spec->name,
				    arguments->options[i].value, settings);
	if (json_object_array_length(settings) > 0)
		json_object_object_add(parameters, "paths", json_object_get(settings));
	json_object_put(settings);
	if (status != STATUS_DONE) {
		json_object_put(parameters);
		return status;
	}
	json_add_text(parameters, "map", arguments_word(arguments, 0));
	json_add_text(parameters, "policy", arguments_word(arguments, 1));
	return map_change(context, "SetPolicy", parameters, arguments_word(arguments, 0));
}

static enum status run_set(struct context *context, const struct arguments *arguments)
{
	const char *policy = arguments_word(arguments, 1);
	struct json_object *parameters;

	if (!policy || strcmp(policy, "default") != 0)
		return set(context, arguments);
	for (const struct option_spec *option = arguments->verb->options; option->name; option++)
		if (arguments_flag(arguments, option->name))
			return usage_error(context, NULL,
					   "policy `default` cannot be combined with --%s",
					   option->name);
	parameters = json_object_new_object();
	json_add_text(parameters, "map", arguments_word(arguments, 0));
	return map_change(context, "ResetPolicy", parameters, arguments_word(arguments, 0));
}

static const struct option_spec set_options[] = {
	{ "preferred", "PATH", "path that the failover policy fails back to", false },
	{ "primary", "PATH", "use these paths first (comma-separated)", true },
	{ "standby", "PATH", "use these paths only if no primary path is usable", true },
	{ "weight", "PATH=N",
	  "path weight; the weighted-paths policy uses the path with the lowest weight, and "
	  "4294967295 excludes the path",
	  true },
	{ 0 },
};

static const struct verb verbs[] = {
	{ "list", "", 0, 0, "List the path selection policies", NULL, list_options, run_list },
	{ "set", "MAP [POLICY]", 1, 2, "Change the policy or path settings of a map",
	  "The change is stored, and does not interrupt I/O. POLICY is the name or the number of "
	  "a policy, or `default` for the policy in pathd.conf. Without POLICY, the policy stays "
	  "the same. multipath.conf's queue-length and service-time select least-queue-depth and "
	  "least-blocks. Paths that you do not specify are reset to no role and weight 0. "
	  "`pathctl map show` shows the settings.",
	  set_options, run_set },
	{ 0 },
};

const struct noun noun_policy = { "policy", "Manage path selection policies", verbs };
