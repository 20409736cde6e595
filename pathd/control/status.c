/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Varlink methods for the daemon itself: status, incidents, version and reload. */
#include <errno.h>
#include <json-c/json.h>
#include <string.h>
#include <unistd.h>

#include "base/array.h"
#include "commands/commands.h"
#include "core/describe.h"
#include "core/views.h"
#include "manager/manager.h"

#include "reply.h"
#include "events.h"
#include "methods.h"
#include "server.h"

static struct json_object *counts_json(struct call *call, const struct manager_status *status)
{
	struct json_object *counts = json_object_new_object();

	put_number(counts, "portals", status->portals);
	put_number(counts, "ipsec_portals", status->ipsec_portals);
	put_number(counts, "targets", status->targets);
	put_number(counts, "persistent", status->persistents);
	put_number(counts, "sessions", status->sessions);
	put_number(counts, "sessions_up", status->sessions_up);
	put_number(counts, "sessions_probing", status->sessions_probing);
	put_number(counts, "paths", status->paths + status->paths_missing);
	put_number(counts, "paths_usable", status->paths_usable);
	put_number(counts, "maps", status->maps);
	put_number(counts, "maps_ok", status->maps_ok);
	put_number(counts, "maps_no_path", status->maps_no_path);
	put_number(counts, "maps_failing", status->maps_failing);
	put_number(counts, "maps_absent", status->maps_absent);
	put_number(counts, "disks", status->disks);
	put_number(counts, "disks_ok", status->disks_ok);
	put_number(counts, "disks_no_path", status->disks_no_path);
	put_number(counts, "disks_failing", status->disks_failing);
	put_number(counts, "clients", status->clients);
	put_number(counts, "control_clients", list_count(&call_control(call)->clients));
	put_number(counts, "subscribers", list_count(&call_control(call)->subscribers));
	return counts;
}

static struct json_object *path_states_json(const struct manager_status *status)
{
	struct json_object *states = json_object_new_object();
	size_t others = status->paths;

	for (enum manager_path_state state = 0; state < ARRAY_SIZE(status->mapped_paths); state++) {
		put_number(states, manager_path_state_name(state), status->mapped_paths[state]);
		others -= status->mapped_paths[state];
	}
	put_number(states, "unmapped", others);
	return states;
}

static struct json_object *conditions_json(const struct manager_status *status)
{
	struct json_object *list = json_object_new_array();

	for (size_t event = 0; event < EVENT_COUNT; event++)
		if (status->conditions[event] > 0) {
			struct json_object *entry = json_object_new_object();

			put_text(entry, "event", event_row(event, NULL, NULL)->name);
			put_number(entry, "count", status->conditions[event]);
			json_object_array_add(list, entry);
		}
	return list;
}

static void on_status(struct call *call)
{
	struct manager *manager = call_manager(call);
	struct json_object *parameters = json_object_new_object();
	struct manager_status status = { 0 };
	struct json_object *problems;
	const char *state;
	size_t omitted;

	manager_status(manager, &status);
	problems = manager_describe_problems(manager, &status, &omitted, &state);
	put_text(parameters, "version", PATHD_VERSION);
	put_text(parameters, "plane", status.plane);
	put_text(parameters, "plane_reason", status.plane_reason);
	put_text(parameters, "ignored_options", status.ignored_options);
	put_text(parameters, "find_multipaths", status.find_multipaths);
	put_text(parameters, "name_prefix", status.name_prefix);
	put_text(parameters, "node", status.node_name);
	put_number(parameters, "pid", (uint64_t)getpid());
	put_number(parameters, "started_us", status.started_us);
	put_text(parameters, "state", state);
	put(parameters, "counts", counts_json(call, &status));
	put(parameters, "path_states", path_states_json(&status));
	put(parameters, "login_failures", manager_describe_login_failures(manager));
	put_number(parameters, "write_drain_timeouts", status.write_drain_timeouts);
	put(parameters, "unconfirmed_writes", manager_describe_unconfirmed_writes(manager));
	put(parameters, "slow_failover", manager_describe_slow_failover(manager));
	if (omitted > 0)
		put_number(parameters, "omitted_problems", omitted);
	if (status.disk_timeout_s > 0)
		put_number(parameters, "disk_timeout_s", status.disk_timeout_s);
	put_number(parameters, "last_event", status.last_event);
	put(parameters, "problems", problems);
	put(parameters, "conditions", conditions_json(&status));
	call_reply(call, parameters);
}

static void on_version(struct call *call)
{
	struct json_object *parameters = json_object_new_object();

	put_text(parameters, "version", PATHD_VERSION);
	put_text(parameters, "interface", CONTROL_INTERFACE);
	put_text(parameters, "plane", manager_plane_name(call_manager(call)));
	call_reply(call, parameters);
}

static void on_incidents_read(void *call, struct json_object *incidents, const struct fault *fault)
{
	if (incidents)
		call_reply_with(call, "incidents", incidents);
	else
		call_fault(call, "map", call_text(call, "volume") ?: "history", fault);
}

static void on_incidents(struct call *call)
{
	struct fault fault = { 0 };
	int64_t since_us = 0;

	if (call_number(call, "since_us", 0, INT64_MAX, &since_us) &&
	    manager_list_incidents(call_manager(call), call_text(call, "volume"),
				   (uint64_t)since_us, on_incidents_read, call, &fault) < 0)
		on_incidents_read(call, NULL, &fault);
}

static void on_open_incidents(struct call *call)
{
	call_reply_with(call, "incidents", manager_describe_open_incidents(call_manager(call)));
}

/* A reload has put the new configuration into effect. Its portals, logins and maps follow now. */
static void on_reloaded(void *waiter, const struct control_reloaded *outcome,
			const struct fault *fault)
{
	struct call *call = waiter;
	struct manager_reply reply;

	if (fault) {
		call_fault(call, "configuration", "configuration", fault);
		return;
	}
	call_add_text(call, "needs_restart", outcome->needs_restart);
	reply = call_await_changes(call);
	if (outcome->is_preview)
		manager_preview_config(call_manager(call), outcome->loaded, &reply);
	else
		manager_apply_config(call_manager(call), outcome->old, &reply);
}

static void start_reload(struct call *call, bool is_preview)
{
	const struct control *control = call_control(call);

	if (control->reload)
		control->reload(control->reload_owner, is_preview, on_reloaded, call);
	else
		on_reloaded(call, NULL,
			    &(struct fault){
				    .code = -EOPNOTSUPP,
				    .text = "the daemon cannot reload its configuration" });
}

static void on_reload(struct call *call)
{
	start_reload(call, false);
}

static void on_preview_reload(struct call *call)
{
	start_reload(call, true);
}

const struct method methods_status[] = {
	{ .name = "GetStatus", .handle = on_status, .read = true },
	{ .name = "GetVersion", .handle = on_version, .read = true },
	{ .name = "ListIncidents", .handle = on_incidents, .read = true },
	{ .name = "ListOpenIncidents", .handle = on_open_incidents, .read = true },
	{ .name = "Reload", .handle = on_reload },
	{ .name = "PreviewReload", .handle = on_preview_reload },
	{ 0 },
};
