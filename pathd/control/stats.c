/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <json-c/json.h>

#include "core/describe.h"
#include "core/views.h"

#include "reply.h"
#include "methods.h"

static void on_stats(struct call *call)
{
	struct manager *manager = call_manager(call);
	const char *map = call_text(call, "map");
	struct json_object *parameters;
	struct fault fault = { 0 };

	if (map && manager_find_volume(manager, map, &fault) < 0) {
		call_fault(call, "map", map, &fault);
		return;
	}
	parameters = json_object_new_object();
	put(parameters, "maps", manager_describe_map_stats(manager, map));
	put(parameters, "paths", manager_describe_path_stats(manager, map));
	put(parameters, "sessions",
	    map ? json_object_new_array() : manager_describe_session_stats(manager));
	call_reply(call, parameters);
}

static void on_reset(struct call *call)
{
	const char *map = call_text(call, "map");
	struct fault fault = { 0 };

	if (manager_reset_stats(call_manager(call), map, &fault) < 0)
		call_fault(call, "map", map, &fault);
	else
		call_reply(call, NULL);
}

const struct method methods_stats[] = {
	{ .name = "ResetStats", .handle = on_reset },
	{ .name = "GetStats", .handle = on_stats, .read = true },
	{ 0 },
};
