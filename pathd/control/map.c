/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <errno.h>
#include <json-c/json.h>
#include <string.h>

#include "pathd/cause.h"

#include "commands/commands.h"
#include "core/describe.h"
#include "core/views.h"

#include "reply.h"
#include "map-reply.h"
#include "map-options.h"
#include "methods.h"
#include "paths.h"

#define NO_PATH_TIMEOUT_MAX_MS 86400000

static void on_list(struct call *call)
{
	const char *name = call_text(call, "map");
	const char *members[CALL_TEXTS_MAX + 1];
	struct fault fault = { 0 };

	if (!call_members(call, members))
		return;
	if (name && manager_find_map(call_manager(call), name, &(uint32_t){ 0 }, &fault) < 0)
		call_fault(call, "map", name, &fault);
	else
		call_reply_with(call, "maps",
				manager_format_maps(call_manager(call), name, members));
}

void call_reply_map(struct call *call, const char *name)
{
	struct manager *manager = call_manager(call);
	const char *const all[] = { NULL };
	struct json_object *maps = manager_format_maps(manager, name, all);
	struct json_object *parameters = json_object_new_object();

	put(parameters, "map", json_object_get(json_object_array_get_idx(maps, 0)));
	put(parameters, "paths", manager_format_paths(manager, name, -1, all));
	json_object_put(maps);
	call_reply(call, parameters);
}

static void on_get(struct call *call)
{
	const char *name = call_text(call, "map");
	struct fault fault = { 0 };
	uint32_t map_id;

	if (manager_find_map(call_manager(call), name, &map_id, &fault) < 0)
		call_fault(call, "map", name, &fault);
	else
		call_reply_map(call, name);
}

static void on_rename(struct call *call)
{
	const char *map = call_text(call, "map");
	const struct manager_reply reply = call_await(call, "map", map);
	struct fault fault = { 0 };

	if (manager_map_rename(call_manager(call), map, call_text(call, "name"), &reply, &fault) <
	    0)
		call_fault(call, "map", map, &fault);
}

static void on_alias(struct call *call)
{
	const char *map = call_text(call, "map");
	const char *alias = call_text(call, "alias");
	const struct manager_reply reply = call_await(call, "map", map);
	struct fault fault = { 0 };

	if (alias && strcmp(manager_plane_name(call_manager(call)), "kernel") == 0)
		fault_set_cause(&fault, CAUSE_ENGINE_ONLY, -EOPNOTSUPP,
				"aliases are NBD export names and require plane = engine; use "
				"`pathctl map rename` to rename the device");
	else
		manager_map_alias(call_manager(call), map, alias, &reply, &fault);
	if (fault.code < 0)
		call_fault(call, "map", map, &fault);
}

static enum plane_no_path no_path_of(const char *name)
{
	if (strcmp(name, "fail") == 0)
		return PLANE_NO_PATH_FAIL;
	return strcmp(name, "queue") == 0 ? PLANE_NO_PATH_QUEUE : PLANE_NO_PATH_TIMEOUT;
}

bool failback_read(const struct call *call, enum policy_failback *failback)
{
	const char *name = call_text(call, "failback");

	if (name)
		*failback = strcmp(name, "manual") == 0 ? POLICY_FAILBACK_MANUAL
							: POLICY_FAILBACK_IMMEDIATE;
	return name != NULL;
}

static void on_set(struct call *call)
{
	const char *map = call_text(call, "map");
	const char *no_path_name = call_text(call, "no_path");
	const bool queueing = call_flag(call, "queueing");
	struct manager_map_options options = { .queueing = call_object(call, "queueing") ? &queueing
											 : NULL };
	enum policy_failback failback;
	enum plane_no_path no_path;
	struct fault fault = { 0 };
	int64_t timeout_ms = 0;

	if (!call_number(call, "no_path_timeout_ms", 1, NO_PATH_TIMEOUT_MAX_MS, &timeout_ms))
		return;
	if (failback_read(call, &failback))
		options.failback = &failback;
	if (no_path_name && strcmp(no_path_name, "auto") == 0) {
		options.no_path_auto = true;
	} else if (no_path_name) {
		no_path = no_path_of(no_path_name);
		options.no_path = &no_path;
		options.no_path_timeout_ms = (uint32_t)timeout_ms;
	}
	if ((no_path_name && strcmp(no_path_name, "timeout") == 0) != (timeout_ms > 0)) {
		call_invalid_parameter(call, "no_path_timeout_ms",
				       "is required with no_path=timeout, and not allowed otherwise",
				       "");
		return;
	}
	if (options.queueing && (options.failback || no_path_name)) {
		call_invalid_parameter(call, "queueing",
				       "cannot be combined with failback or no_path", "");
		return;
	}
	if (!options.failback && !no_path_name && !options.queueing) {
		call_invalid_parameter(call, "failback",
				       "is required unless no_path or queueing is set", "");
		return;
	}

	const struct manager_reply reply = call_await(call, "map", map);

	if (manager_map_set(call_manager(call), map, &options, &reply, &fault) < 0)
		call_fault(call, "map", map, &fault);
}

static void on_switch(struct call *call)
{
	const char *map = call_text(call, "map");
	const char *path = call_text(call, "path");
	struct manager *manager = call_manager(call);
	struct fault fault = { 0 };
	struct manager_reply reply;
	uint32_t map_id, path_id;

	if (manager_find_map(manager, map, &map_id, &fault) < 0) {
		call_fault(call, "map", map, &fault);
		return;
	}
	if (path && path_by_name(manager, map, path, &path_id, &fault) < 0) {
		call_fault(call, "path", path, &fault);
		return;
	}
	reply = call_await(call, "map", map);
	if (manager_map_switch(manager, map, path ? &path_id : NULL, &reply, &fault) < 0)
		call_fault(call, "map", map, &fault);
}

static void on_remove(struct call *call)
{
	const char *map = call_text(call, "map");
	const struct manager_reply reply = call_await(call, "map", map);
	struct fault fault = { 0 };

	if (manager_map_remove(call_manager(call), map, call_flag(call, "force"), &reply, &fault) <
	    0)
		call_fault(call, "map", map, &fault);
}

static void on_accept(struct call *call)
{
	const char *map = call_text(call, "map");
	const struct manager_reply reply = call_await(call, "map", map);
	struct fault fault = { 0 };

	if (manager_map_accept(call_manager(call), map, call_text(call, "wwid"), &reply, &fault) <
	    0)
		call_fault(call, "map", map, &fault);
}

static void on_acknowledge(struct call *call)
{
	const char *map = call_text(call, "map");
	struct fault fault = { 0 };

	if (manager_map_acknowledge(call_manager(call), map, &fault) < 0)
		call_fault(call, "map", map, &fault);
	else
		call_reply(call, json_object_new_object());
}

static void on_list_absent(struct call *call)
{
	call_reply_with(call, "maps", manager_describe_absent_maps(call_manager(call)));
}

static void on_purge(struct call *call)
{
	const char *map = call_text(call, "map");
	const struct manager_reply reply = call_await(call, "map", map);
	struct fault fault = { 0 };

	if (manager_map_purge(call_manager(call), map, call_flag(call, "force"), &reply, &fault) <
	    0)
		call_fault(call, "map", map, &fault);
}

const struct method methods_map[] = {
	{ .name = "ListMaps", .handle = on_list, .read = true },
	{ .name = "GetMap", .handle = on_get, .read = true },
	{ .name = "RenameMap", .handle = on_rename },
	{ .name = "SetMapAlias", .handle = on_alias },
	{ .name = "SetMap", .handle = on_set },
	{ .name = "SwitchMap", .handle = on_switch },
	{ .name = "AcceptMap", .handle = on_accept },
	{ .name = "AcknowledgeMap", .handle = on_acknowledge },
	{ .name = "RemoveMap", .handle = on_remove },
	{ .name = "ListAbsentMaps", .handle = on_list_absent, .read = true },
	{ .name = "PurgeMap", .handle = on_purge },
	{ 0 },
};
