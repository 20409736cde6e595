/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Varlink methods that mark maps as required by services (`pathctl require`). */
#include "commands/required-maps.h"

#include "methods.h"

static void change(struct call *call, bool bound)
{
	const char *map = call_text(call, "map");
	const char *what = map ? map : "maps";
	struct manager_reply reply;
	struct fault fault = { 0 };

	if ((map != NULL) == call_flag(call, "everything")) {
		call_invalid_parameter(call, "map",
				       map ? "cannot be combined with \"everything\""
					   : "is missing",
				       "");
		return;
	}
	reply = call_await_parts(call, "map", what, "results");
	if (manager_bind(call_manager(call), map, bound, &reply, &fault) < 0)
		call_fault(call, "map", what, &fault);
}

static void on_bind(struct call *call)
{
	change(call, true);
}

static void on_unbind(struct call *call)
{
	change(call, false);
}

static void on_list(struct call *call)
{
	struct fault fault = { 0 };
	struct json_object *maps = manager_describe_required_maps(call_manager(call),
								  call_text(call, "map"), &fault);

	if (maps)
		call_reply_with(call, "maps", maps);
	else
		call_fault(call, "map", "required maps", &fault);
}

const struct method methods_binding[] = {
	{ .name = "AddRequiredMaps", .handle = on_bind },
	{ .name = "RemoveRequiredMaps", .handle = on_unbind },
	{ .name = "ListRequiredMaps", .handle = on_list, .read = true },
	{ 0 },
};
