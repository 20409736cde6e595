/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <json-c/json.h>

#include "base/cleanup.h"

#include "core/describe.h"
#include "commands/commands.h"
#include "commands/ping.h"

#include "reply.h"
#include "login-options.h"
#include "methods.h"

static void on_list(struct call *call)
{
	call_reply_with(call, "portals", manager_describe_portals(call_manager(call)));
}

static void on_add(struct call *call)
{
	const char *portal = call_text(call, "portal");
	const struct manager_reply reply = call_await_parts(call, "discovery", portal, "targets");
	cleanup(login_options_wipe) struct login_options options = { 0 };
	const char *from = call_text(call, "from");
	struct fault fault = { 0 };
	int result;

	if (!login_options_read(call, &options))
		return;
	options.manager.from = &from;
	options.manager.from_count = from != NULL;
	options.manager.transient = call_flag(call, "volatile");
	options.manager.amend = call_flag(call, "amend");
	result = manager_portal_add(call_manager(call), portal, &options.manager, &reply, &fault);
	if (result < 0)
		call_fault(call, "portal", portal, &fault);
}

static void on_remove(struct call *call)
{
	const char *portal = call_text(call, "portal");
	const struct manager_reply reply = call_await(call, "portal", portal);
	struct fault fault = { 0 };

	if (manager_portal_remove(call_manager(call), portal, &reply, &fault) < 0)
		call_fault(call, "portal", portal, &fault);
}

static void on_refresh(struct call *call)
{
	const char *portal = call_text(call, "portal");
	const char *what = portal ? portal : "discovery";
	const struct manager_reply reply = call_await_parts(call, "discovery", what, "targets");
	struct fault fault = { 0 };

	if (manager_portal_refresh(call_manager(call), portal, &reply, &fault) < 0)
		call_fault(call, "portal", what, &fault);
}

static void on_discover(struct call *call)
{
	const char *portal = call_text(call, "portal");
	const struct manager_reply reply = call_await_parts(call, "discovery", portal, "targets");
	cleanup(login_options_wipe) struct login_options options = { 0 };
	const char *from = call_text(call, "from");
	struct fault fault = { 0 };

	if (!login_options_read(call, &options))
		return;
	options.manager.from = &from;
	options.manager.from_count = from != NULL;
	options.manager.initiator = call_text(call, "initiator");
	if (manager_discover(call_manager(call), portal, &options.manager, &reply, &fault) < 0)
		call_fault(call, "portal", portal, &fault);
}

static void on_pinged(void *owner, const struct manager_ping_result *result,
		      const struct fault *fault)
{
	struct json_object *parameters;

	if (fault) {
		call_fault(owner, "portal", call_text(owner, "portal"), fault);
		return;
	}
	parameters = json_object_new_object();
	put_text(parameters, "portal", result->portal);
	put_number(parameters, "time_us", result->time_us);
	put_text_if(parameters, "local", result->local);
	put_text_if(parameters, "interface", result->interface);
	put_text_if(parameters, "login_error", result->refusal);
	if (result->lost_segment_bytes > 0)
		put_number(parameters, "lost_segment_bytes", result->lost_segment_bytes);
	call_reply(owner, parameters);
}

static void on_ping(struct call *call)
{
	const char *portal = call_text(call, "portal");
	struct fault fault = { 0 };

	if (manager_ping(call_manager(call), portal, call_text(call, "from"), on_pinged, call,
			 &fault) < 0)
		call_fault(call, "portal", portal, &fault);
}

const struct method methods_portal[] = {
	{ .name = "AddPortal", .handle = on_add },
	{ .name = "RemovePortal", .handle = on_remove },
	{ .name = "ListPortals", .handle = on_list, .read = true },
	{ .name = "RefreshPortals", .handle = on_refresh },
	{ .name = "Discover", .handle = on_discover },
	{ .name = "PingPortal", .handle = on_ping },
	{ 0 },
};
