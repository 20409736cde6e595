/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Varlink methods for login, logout and session queries. */
#include <errno.h>
#include <json-c/json.h>

#include "base/cleanup.h"
#include "pathd/cause.h"

#include "core/describe.h"
#include "commands/commands.h"

#include "reply.h"
#include "login-options.h"
#include "methods.h"

/*
 * If a session was specified and @list is empty, free @list, finish the call with an error and
 * return false.
 */
static bool has_session(struct call *call, int64_t session, struct json_object *list)
{
	struct fault fault = { 0 };
	char name[24];

	if (session < 0 || json_object_array_length(list) > 0)
		return true;
	json_object_put(list);
	snprintf(name, sizeof(name), "%lld", (long long)session);
	fault_set_cause(&fault, CAUSE_SESSION_NOT_FOUND, -ENOENT, "session %s not found", name);
	call_fault(call, "session", name, &fault);
	return false;
}

static void on_list(struct call *call)
{
	const char *members[CALL_TEXTS_MAX + 1];

	if (call_members(call, members))
		call_reply_with(call, "sessions",
				manager_format_sessions(call_manager(call),
							call_text(call, "target"), members));
}

static void on_get(struct call *call)
{
	struct json_object *sessions;
	struct json_object *parameters;
	int64_t session = -1;

	if (!call_number(call, "session", 0, PLANE_SESSIONS_MAX - 1, &session))
		return;
	sessions = manager_describe_sessions(call_manager(call), NULL, session);
	if (!has_session(call, session, sessions))
		return;
	parameters = json_object_new_object();
	put(parameters, "session", json_object_get(json_object_array_get_idx(sessions, 0)));
	put(parameters, "paths", manager_describe_paths(call_manager(call), NULL, session));
	json_object_put(sessions);
	call_reply(call, parameters);
}

static void on_login(struct call *call)
{
	const bool everything = call_flag(call, "everything");
	const char *target = call_text(call, "target") ?: "targets";
	const struct manager_reply reply = call_await_devices(call, "target", target);
	cleanup(login_options_wipe) struct login_options options = { 0 };
	const char *portals[CALL_TEXTS_MAX];
	const char *from[CALL_TEXTS_MAX];
	const char *lun_names[CALL_TEXTS_MAX];
	struct fault fault = { 0 };
	size_t count;
	int result;

	if (everything == (call_text(call, "target") != NULL)) {
		call_invalid_parameter(call, "target", "must be set, or else \"everything\"", "");
		return;
	}
	if (!call_texts(call, "portals", portals, &count) ||
	    !call_texts(call, "from", from, &options.manager.from_count) ||
	    !call_texts(call, "lun_names", lun_names, &options.manager.lun_name_count) ||
	    !login_options_read(call, &options))
		return;
	options.manager.lun_names = lun_names;
	options.manager.from = from;
	options.manager.initiator = call_text(call, "initiator");
	options.manager.iface_name = call_text(call, "iface_name");
	options.manager.adapter = call_text(call, "adapter");
	for (uint32_t i = 0; options.manager.adapter && i < ARRAY_SIZE(login_adapters); i++)
		if (strcmp(options.manager.adapter, login_adapters[i]) == 0) {
			login_set(&options.manager.values, LOGIN_ADAPTER, i);
			options.manager.adapter = NULL;
		}
	options.manager.amend = call_flag(call, "amend");
	options.manager.replace = call_flag(call, "replace");
	options.manager.allow_unknown_portals = call_flag(call, "no_discovery");
	options.manager.persistent_only = call_flag(call, "persistent_only");
	options.manager.persistent = call_flag(call, "persistent") ||
				     options.manager.persistent_only;
	if (everything)
		result = manager_login_all(call_manager(call), call_text(call, "discovery_portal"),
					   portals, count, &options.manager, &reply, &fault);
	else
		result = manager_login(call_manager(call), target, portals, count, &options.manager,
				       &reply, &fault);
	if (result < 0)
		call_fault(call, "target", target, &fault);
}

/*
 * Read the parameters that select sessions. Returns false if they are invalid, after finishing the
 * call.
 */
static bool read_selector(struct call *call, struct manager_session_selector *selector)
{
	int64_t session = -1;

	if (!call_number(call, "session", 0, PLANE_SESSIONS_MAX - 1, &session))
		return false;
	*selector = (struct manager_session_selector){
		.target = call_text(call, "target"),
		.portal = call_text(call, "portal"),
		.has_session = session >= 0,
		.session_id = session >= 0 ? (uint32_t)session : 0,
		.all = call_flag(call, "everything"),
	};
	if (selector->target || selector->portal || selector->has_session || selector->all)
		return true;
	call_invalid_parameter(call, "target",
			       "is required unless portal, session or \"everything\" is set", "");
	return false;
}

static const char *selector_name(const struct manager_session_selector *selector)
{
	if (selector->target)
		return selector->target;
	if (selector->portal)
		return selector->portal;
	return selector->has_session ? "session" : "sessions";
}

static void on_logout(struct call *call)
{
	struct manager_session_selector selector;
	struct fault fault = { 0 };

	if (!read_selector(call, &selector))
		return;

	const char *what = selector_name(&selector);
	const struct manager_reply reply = call_await_parts(call, "session", what, "results");

	selector.ignore_users = call_flag(call, "ignore_users");
	selector.dry_run = call_flag(call, "dry_run");
	if (manager_logout(call_manager(call), &selector, call_flag(call, "force"), &reply,
			   &fault) < 0)
		call_fault(call, "session", what, &fault);
}

static void on_rescan(struct call *call)
{
	struct manager_session_selector selector;
	struct fault fault = { 0 };

	if (!read_selector(call, &selector))
		return;
	selector.map_only = call_flag(call, "map_only");

	const char *what = selector_name(&selector);
	const struct manager_reply reply = call_await_devices(call, "session", what);

	if (manager_rescan(call_manager(call), &selector, &reply, &fault) < 0)
		call_fault(call, "session", what, &fault);
}

static void on_drop(struct call *call)
{
	struct fault fault = { 0 };
	int64_t session = 0;
	char name[24];

	if (!call_number(call, "session", 0, PLANE_SESSIONS_MAX - 1, &session))
		return;
	snprintf(name, sizeof(name), "%lld", (long long)session);
	if (manager_session_drop(call_manager(call), (uint32_t)session, &fault) < 0)
		call_fault(call, "session", name, &fault);
	else
		call_reply(call, NULL);
}

const struct method methods_session[] = {
	{ .name = "Login", .handle = on_login },
	{ .name = "Logout", .handle = on_logout },
	{ .name = "Rescan", .handle = on_rescan },
	{ .name = "DropSession", .handle = on_drop },
	{ .name = "ListSessions", .handle = on_list, .read = true },
	{ .name = "GetSession", .handle = on_get, .read = true },
	{ 0 },
};
