/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "core/describe.h"
#include "commands/commands.h"

#include "methods.h"

static void on_list(struct call *call)
{
	call_reply_with(call, "records", manager_describe_persistents(call_manager(call)));
}

static void on_remove(struct call *call)
{
	const char *target = call_text(call, "target");
	const struct manager_reply reply = call_await_parts(call, "persistent", target, "results");
	struct fault fault = { 0 };

	if (manager_persistent_remove(call_manager(call), target, call_text(call, "portal"),
				      call_text(call, "from"), &reply, &fault) < 0)
		call_fault(call, "persistent", target, &fault);
}

static void on_acknowledge(struct call *call)
{
	const char *target = call_text(call, "target");
	const struct manager_reply reply = call_await_parts(call, "persistent", target, "results");
	struct fault fault = { 0 };

	if (manager_persistent_acknowledge(call_manager(call), target, call_text(call, "portal"),
					   &reply, &fault) < 0)
		call_fault(call, "persistent", target, &fault);
}

const struct method methods_persistent[] = {
	{ .name = "ListPersistent", .handle = on_list, .read = true },
	{ .name = "RemovePersistent", .handle = on_remove },
	{ .name = "AcknowledgePersistent", .handle = on_acknowledge },
	{ 0 },
};
