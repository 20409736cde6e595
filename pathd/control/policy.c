/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <json-c/json.h>
#include <stdio.h>
#include <string.h>

#include "base/array.h"

#include "commands/commands.h"
#include "core/views.h"

#include "reply.h"
#include "map-options.h"
#include "methods.h"
#include "paths.h"

/* The members of a PathSetting, and the flag of the policies that accept each. */
static const struct {
	const char *name;
	enum policy_flag flag;
} members[] = {
	{ "role", POLICY_HAS_ROLES },
	{ "preferred", POLICY_HAS_PREFERRED },
	{ "weight", POLICY_HAS_WEIGHTS },
};

static struct json_object *describe_settings(const struct policy_ops *policy)
{
	struct json_object *names = json_object_new_array();

	for (size_t i = 0; i < ARRAY_SIZE(members); i++)
		if (policy->flags & members[i].flag)
			json_object_array_add(names, json_object_new_string(members[i].name));
	return names;
}

static void on_list(struct call *call)
{
	struct json_object *policies = json_object_new_array();

	for (const struct policy_ops *const *ops = policy_table; *ops; ops++) {
		struct json_object *policy = json_object_new_object();

		put_text(policy, "name", (*ops)->name);
		put_text_if(policy, "alias", (*ops)->alias);
		put_number(policy, "number", (*ops)->number);
		put_text(policy, "description", (*ops)->help);
		put(policy, "settings", describe_settings(*ops));
		json_object_array_add(policies, policy);
	}
	call_reply_with(call, "policies", policies);
}

static enum policy_role role_of(const char *name)
{
	if (!name || strcmp(name, "unset") == 0)
		return POLICY_ROLE_UNSET;
	return strcmp(name, "primary") == 0 ? POLICY_ROLE_PRIMARY : POLICY_ROLE_STANDBY;
}

static bool read_setting(struct call *call, struct json_object *object, size_t index,
			 struct policy_path_setting *setting)
{
	const char *path = json_object_get_string(json_object_object_get(object, "path"));
	struct json_object *weight = json_object_object_get(object, "weight");
	const int64_t number = json_object_get_int64(weight);
	char parameter[48];

	if (weight && (number < 0 || number > UINT32_MAX)) {
		snprintf(parameter, sizeof(parameter), "paths[%zu].weight", index);
		call_invalid_parameter(call, parameter, "is out of range", "0 to 4294967295");
		return false;
	}
	*setting = (struct policy_path_setting){
		.name = path,
		.role = role_of(json_object_get_string(json_object_object_get(object, "role"))),
		.preferred = json_object_get_boolean(json_object_object_get(object, "preferred")),
		.weight = (uint32_t)number,
	};
	for (size_t i = 0; i < ARRAY_SIZE(members); i++)
		if (json_object_object_get(object, members[i].name))
			setting->specified |= members[i].flag;
	return true;
}

/* Appends a copy of @setting for each path that it names. */
static bool expand_setting(struct call *call, struct policy_path_setting setting,
			   struct policy_path_setting *settings, size_t *count)
{
	struct path_selection paths;
	struct fault fault = { 0 };

	if (paths_for_setting(call_manager(call), call_text(call, "map"), setting.name, &paths,
			      &fault) < 0) {
		call_fault(call, "path", setting.name, &fault);
		return false;
	}
	if (*count + paths.count > POLICY_PATHS_MAX) {
		call_invalid_parameter(call, "paths", "has too many elements", "0 to 64");
		return false;
	}
	for (size_t i = 0; i < paths.count; i++) {
		setting.path_id = paths.ids[i];
		settings[(*count)++] = setting;
	}
	return true;
}

static bool read_settings(struct call *call, struct policy_path_setting *settings, size_t *count)
{
	struct json_object *paths = call_object(call, "paths");
	struct policy_path_setting setting;

	*count = 0;
	for (size_t i = 0; paths && i < json_object_array_length(paths); i++)
		if (!read_setting(call, json_object_array_get_idx(paths, i), i, &setting) ||
		    !expand_setting(call, setting, settings, count))
			return false;
	return true;
}

/*
 * Apply the `failback` parameter. If the call also sets a policy, this runs after that succeeded.
 */
static void set_failback(struct call *call)
{
	const char *map = call_text(call, "map");
	const struct manager_reply reply = call_await(call, "map", map);
	struct manager_map_options options = { 0 };
	enum policy_failback failback = POLICY_FAILBACK_IMMEDIATE;
	struct fault fault = { 0 };

	failback_read(call, &failback);
	options.failback = &failback;
	if (manager_map_set(call_manager(call), map, &options, &reply, &fault) < 0)
		call_fault(call, "map", map, &fault);
}

static void on_set(struct call *call)
{
	struct policy_path_setting settings[POLICY_PATHS_MAX];
	const char *map = call_text(call, "map");
	const char *policy = call_text(call, "policy");
	const bool merge = call_flag(call, "merge");
	const bool resets_paths = call_object(call, "merge") && !merge;
	enum policy_failback failback;
	struct manager_reply reply;
	struct fault fault = { 0 };
	uint32_t map_id;
	size_t count;

	if (manager_find_map(call_manager(call), map, &map_id, &fault) < 0) {
		call_fault(call, "map", map, &fault);
		return;
	}
	if (policy && !policy_find(policy)) {
		char reason[80];

		snprintf(reason, sizeof(reason), "%.60s is unknown", policy);
		call_invalid_parameter(call, "policy", reason, policy_names(0).text);
		return;
	}
	if (!read_settings(call, settings, &count))
		return;
	if (!policy && count == 0 && !resets_paths) {
		if (failback_read(call, &failback))
			set_failback(call);
		else
			call_invalid_parameter(call, "policy",
					       "is required unless paths or failback is set", "");
		return;
	}
	if (policy && merge)
		call_add_text(call, "note", manager_policy_note(call_manager(call), map, policy));
	reply = failback_read(call, &failback) ? call_await_then(call, "policy", map, set_failback)
					       : call_await(call, "policy", map);
	if (manager_policy_set(call_manager(call), map, policy, settings, count, merge, &reply,
			       &fault) < 0)
		call_fault(call, "policy", map, &fault);
}

static void on_reset(struct call *call)
{
	const char *map = call_text(call, "map");
	const struct manager_reply reply = call_await(call, "map", map);
	struct fault fault = { 0 };

	if (manager_policy_reset(call_manager(call), map, &reply, &fault) < 0)
		call_fault(call, "map", map, &fault);
}

const struct method methods_policy[] = {
	{ .name = "ListPolicies", .handle = on_list, .read = true },
	{ .name = "SetPolicy", .handle = on_set },
	{ .name = "ResetPolicy", .handle = on_reset },
	{ 0 },
};
