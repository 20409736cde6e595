/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "core/describe.h"
#include "commands/commands.h"

#include "methods.h"

static void on_list(struct call *call)
{
	call_reply_with(call, "servers", manager_describe_isns_servers(call_manager(call)));
}

static void on_add(struct call *call)
{
	const char *server = call_text(call, "server");
	const struct manager_reply reply = call_await_parts(call, "discovery", server, "targets");
	struct fault fault = { 0 };

	if (manager_isns_add(call_manager(call), server, NULL, call_flag(call, "volatile"), &reply,
			     &fault) < 0)
		call_fault(call, "isns", server, &fault);
}

static void on_remove(struct call *call)
{
	const char *server = call_text(call, "server");
	const struct manager_reply reply = call_await(call, "isns", server);
	struct fault fault = { 0 };

	if (manager_isns_remove(call_manager(call), server, &reply, &fault) < 0)
		call_fault(call, "isns", server, &fault);
}

static void on_refresh(struct call *call)
{
	const char *server = call_text(call, "server");
	const char *what = server ? server : "discovery";
	const struct manager_reply reply = call_await_parts(call, "discovery", what, "targets");
	struct fault fault = { 0 };

	if (manager_isns_refresh(call_manager(call), server, &reply, &fault) < 0)
		call_fault(call, "isns", what, &fault);
}

const struct method methods_isns[] = {
	{ .name = "AddIsnsServer", .handle = on_add },
	{ .name = "RemoveIsnsServer", .handle = on_remove },
	{ .name = "ListIsnsServers", .handle = on_list, .read = true },
	{ .name = "RefreshIsnsServers", .handle = on_refresh },
	{ 0 },
};
