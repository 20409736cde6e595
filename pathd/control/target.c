/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <errno.h>
#include <json-c/json.h>

#include "base/cleanup.h"
#include "pathd/cause.h"

#include "core/describe.h"
#include "commands/commands.h"

#include "login-options.h"
#include "methods.h"

/* Return a new array without the hidden targets. Takes ownership of @targets. */
static struct json_object *filter_hidden(struct json_object *targets)
{
	struct json_object *shown = json_object_new_array();

	for (size_t i = 0; i < json_object_array_length(targets); i++) {
		struct json_object *target = json_object_array_get_idx(targets, i);

		if (!json_object_get_boolean(json_object_object_get(target, "hidden")))
			json_object_array_add(shown, json_object_get(target));
	}
	json_object_put(targets);
	return shown;
}

static void on_list(struct call *call)
{
	const char *name = call_text(call, "target");
	struct json_object *targets = manager_describe_targets(call_manager(call), name);
	struct fault fault = { 0 };

	if (name && json_object_array_length(targets) == 0) {
		json_object_put(targets);
		fault_set_cause(&fault, CAUSE_TARGET_NOT_FOUND, -ENOENT, "target %s not found",
				name);
		call_fault(call, "target", name, &fault);
		return;
	}
	call_reply_with(call, "targets",
			name || call_flag(call, "all") ? targets : filter_hidden(targets));
}

static void on_add(struct call *call)
{
	const char *target = call_text(call, "target");
	const struct manager_reply reply = call_await(call, "target", target);
	cleanup(login_options_wipe) struct login_options options = { 0 };
	const char *portals[CALL_TEXTS_MAX];
	const char *lun_names[CALL_TEXTS_MAX];
	struct fault fault = { 0 };
	size_t count;
	int result;

	if (!call_texts(call, "portals", portals, &count) ||
	    !call_texts(call, "lun_names", lun_names, &options.manager.lun_name_count) ||
	    !login_options_read(call, &options))
		return;
	options.manager.lun_names = lun_names;
	options.manager.transient = call_flag(call, "volatile");
	options.manager.amend = call_flag(call, "amend");
	options.manager.hidden = call_flag(call, "hidden");
	result = manager_target_add(call_manager(call), target, portals, count, &options.manager,
				    &reply, &fault);
	if (result < 0)
		call_fault(call, "target", target, &fault);
}

static void on_remove(struct call *call)
{
	const char *target = call_text(call, "target");
	const struct manager_reply reply = call_await(call, "target", target);
	struct fault fault = { 0 };

	if (manager_target_remove(call_manager(call), target, &reply, &fault) < 0)
		call_fault(call, "target", target, &fault);
}

const struct method methods_target[] = {
	{ .name = "ListTargets", .handle = on_list, .read = true },
	{ .name = "AddTarget", .handle = on_add },
	{ .name = "RemoveTarget", .handle = on_remove },
	{ 0 },
};
