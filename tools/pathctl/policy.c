/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <json-c/json.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"

#include "pathctl/cli/context.h"
#include "pathctl/cli/wrap.h"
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
		{ "DESCRIPTION", "description", NULL, COLUMN_NOTE },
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

struct request {
	const char *policy; /* NULL: it stays the same */
	struct json_object *settings;
	bool to_default;
	bool reset;
};

static void print_reply(const struct screen *screen, struct json_object *reply)
{
	print_unchanged(screen, reply);
	if (has(reply, "note"))
		print_line(screen, "note: %s", text_of(reply, "note"));
	if (flag_of(reply, "deferred"))
		print_line(
			screen,
			"stored, but the kernel has not loaded the new table yet; see `pathctl status`");
}

static enum status set_one(struct context *context, const struct request *request, const char *map)
{
	cleanup(json_putp) struct json_object *parameters = json_object_new_object();
	cleanup(json_putp) struct json_object *reply = NULL;
	const char *method = request->to_default ? "ResetPolicy" : "SetPolicy";
	enum status status;

	if (json_object_array_length(request->settings) > 0)
		json_object_object_add(parameters, "paths", json_object_get(request->settings));
	json_add_text(parameters, "map", map);
	if (!request->to_default) {
		json_add_text(parameters, "policy", request->policy);
		json_object_object_add(parameters, "merge",
				       json_object_new_boolean(!request->reset));
	}
	status = call_method(context, method, take(parameters), &reply);
	if (status != STATUS_DONE)
		return status;
	if (context->json)
		report_json(context, reply);
	else
		print_reply(&context->screen, reply);
	map_show_result(context, map, map_print_policy);
	return STATUS_DONE;
}

/* A map that rejects the change does not stop the others. With --json, each map has its reply. */
static enum status set_all(struct context *context, const struct request *request)
{
	cleanup(json_putp) struct json_object *document = json_object_new_object();
	cleanup(json_putp) struct json_object *maps = NULL;
	enum status status = map_list_names(context, &maps);

	if (status != STATUS_DONE)
		return status;
	if (length_of(maps, "maps") == 0 && !context->json)
		table_print(&map_table, &context->screen, maps);
	json_object_object_add(document, "maps", json_object_new_array());
	for (size_t i = 0; i < length_of(maps, "maps") && status != STATUS_NO_DAEMON; i++) {
		const char *map = text_of(element_of(maps, "maps", i), "name");
		const enum status result = set_one(context, request, map);
		struct json_object *entry = take(context->document) ?: json_object_new_object();

		json_add_text(entry, "map", map);
		json_object_object_add(entry, "ok", json_object_new_boolean(result == STATUS_DONE));
		json_object_array_add(member_of(document, "maps"), entry);
		if (result != STATUS_DONE)
			status = result;
	}
	report_json(context, document);
	return status;
}

static enum status run_set(struct context *context, const struct arguments *arguments)
{
	cleanup(json_putp) struct json_object *settings = json_object_new_array();
	const bool all = arguments_flag(arguments, "all");
	const char *policy = arguments_word(arguments, all ? 0 : 1);
	const struct request request = {
		.policy = policy,
		.settings = settings,
		.to_default = policy && strcmp(policy, "default") == 0,
		.reset = arguments_flag(arguments, "reset"),
	};

	if (arguments->word_count == (all ? 2 : 0))
		return usage_error(context, "usage: pathctl policy set MAP|--all [POLICY]",
				   "specify either a map or --all");
	for (size_t i = 0; i < arguments->option_count; i++) {
		const struct option_spec *option = arguments->options[i].spec;

		if (option->value && add_option(context, option->name, arguments->options[i].value,
						settings) != STATUS_DONE)
			return STATUS_USAGE;
		if (request.to_default && json_object_array_length(settings) > 0)
			return usage_error(context, NULL,
					   "policy `default` cannot be combined with --%s",
					   option->name);
	}
	return all ? set_all(context, &request)
		   : set_one(context, &request, arguments_word(arguments, 0));
}

static const struct option_spec set_options[] = {
	{ "preferred", "PATH", "path that the failover policy fails back to", false },
	{ "primary", "PATH", "use these paths first (comma-separated)", true },
	{ "standby", "PATH", "use these paths only if no primary path is usable", true },
	{ "weight", "PATH=N",
	  "path weight; the weighted-paths policy uses the path with the lowest weight, and "
	  "4294967295 excludes the path",
	  true },
	{ "reset", NULL, "clear all path settings that this command does not specify", false },
	{ "all", NULL, "change every map; omit MAP", false },
	{ 0 },
};

static const struct verb verbs[] = {
	{ "list", "", 0, 0, "List the path selection policies", NULL, list_options, run_list },
	{ "set", "MAP [POLICY]", 0, 2, "Change the policy or path settings of a map",
	  "The change is stored, and does not interrupt I/O. POLICY is the name or the number of "
	  "a policy, or `default` for the policy in pathd.conf. Without POLICY, the policy stays "
	  "the same. multipath.conf's queue-length and service-time select least-queue-depth and "
	  "least-blocks.\n\n"
	  "PATH is a path, a portal or an interface. The other paths keep their settings, as far as "
	  "the policy accepts them.",
	  set_options, run_set },
	{ 0 },
};

const struct noun noun_policy = { "policy", "Manage path selection policies", verbs };
