/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Varlink methods for the daemon itself: status, version and reload. */
#include <errno.h>
#include <inttypes.h>
#include <json-c/json.h>
#include <string.h>
#include <unistd.h>

#include "pathd/cause.h"

#include "core/describe.h"
#include "commands/ipsec-commands.h"
#include "reservations/reservations.h"
#include "util/timer.h"
#include "core/views.h"

#include "reply.h"
#include "events.h"
#include "methods.h"
#include "server.h"

#define PROBLEMS_MAX 32 /* the list methods report the rest */
#define LOSS_TEXT_SIZE (ISCSI_ADDRESS_TEXT_SIZE + 80)

static struct json_object *counts_json(struct call *call, const struct manager_status *status,
				       size_t absent_maps, size_t ipsec_portals)
{
	struct json_object *counts = json_object_new_object();

	put_number(counts, "portals", status->portals);
	put_number(counts, "ipsec_portals", ipsec_portals);
	put_number(counts, "targets", status->targets);
	put_number(counts, "persistent", status->persistents);
	put_number(counts, "sessions", status->sessions);
	put_number(counts, "sessions_up", status->sessions_up);
	put_number(counts, "paths", status->paths);
	put_number(counts, "paths_usable", status->paths_usable);
	put_number(counts, "maps", status->maps);
	put_number(counts, "maps_ok", status->maps_ok);
	put_number(counts, "maps_no_path", status->maps_no_path);
	put_number(counts, "maps_absent", absent_maps);
	put_number(counts, "clients", status->clients);
	put_number(counts, "control_clients", list_count(&call_control(call)->clients));
	put_number(counts, "subscribers", list_count(&call_control(call)->subscribers));
	return counts;
}

static bool has_room(const struct json_object *problems)
{
	return json_object_array_length(problems) < PROBLEMS_MAX;
}

/* Append a problem and return it, so that the caller can add more members. */
__attribute__((format(printf, 5, 6))) static struct json_object *add_problem(
	struct json_object *problems, int code, const char *hint, const char *what,
	const char *format, ...)
{
	struct json_object *problem;
	char reason[400];
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(reason, sizeof(reason), format, arguments);
	va_end(arguments);
	problem = json_object_new_object();
	put_text(problem, "what", what);
	put_text(problem, "reason", reason);
	put_text(problem, "hint", hint);
	put_number(problem, "code", (uint64_t)code);
	json_object_array_add(problems, problem);
	return problem;
}

/* Identify a problem for programs by the name of the corresponding event. */
static void put_event(struct json_object *problem, enum event event)
{
	put_text(problem, "event", event_row(event, NULL, NULL)->name);
}

static void put_cause(struct json_object *problem, const struct fault *fault)
{
	if (fault)
		put_text(problem, "cause", cause_row(fault)->name);
}

/*
 * Describe the lost sessions. The time is sent separately, as since_us, for the client to format.
 */
static void format_session_loss(const struct manager_session_loss *loss, char *out, size_t size)
{
	const char *what = loss->login_rejected ? "rejects the login" : "is not responding";

	if (loss->sessions == 0)
		*out = '\0';
	else if (loss->sessions == 1)
		snprintf(out, size, ": portal %s %s", loss->portal, what);
	else
		snprintf(out, size, ": %zu sessions are not logged in; portal %s %s",
			 loss->sessions, loss->portal, what);
}

static void put_since(struct json_object *problem, const struct manager_session_loss *loss)
{
	if (loss->sessions > 0)
		put_number(problem, "since_us", loss->since_us);
}

static void add_map(struct json_object *problems, const struct manager_map_view *view, int code,
		    const char *reason)
{
	char what[PLANE_NAME_MAX + 8];
	char hint[PLANE_NAME_MAX + 64];
	char loss[LOSS_TEXT_SIZE];

	snprintf(what, sizeof(what), "map %s", view->name);
	snprintf(hint, sizeof(hint), "check the state of its paths (`pathctl map show %s`)",
		 view->name);
	format_session_loss(&view->loss, loss, sizeof(loss));
	if (view->usable_count > 0 || view->non_owner_count == 0)
		put_since(add_problem(problems, code, hint, what, "%s%s", reason, loss),
			  &view->loss);
	else
		add_problem(problems, code,
			    "if this persists, move the LUN to a reachable controller with the "
			    "array's tools, or enable ALUA or AVT for this host so that the "
			    "array moves it automatically",
			    what, "%s; %zu of %zu paths go to controllers that do not own the LUN",
			    reason, view->non_owner_count, view->path_count);
}

static void add_degraded_map(struct json_object *problems, const struct manager_map_view *view)
{
	char what[PLANE_NAME_MAX + 8];
	char hint[PLANE_NAME_MAX + 120];
	char reason[80];

	snprintf(reason, sizeof(reason), "%zu of %zu paths are usable", view->usable_count,
		 view->path_count);
	if (!view->lun_missing_at) {
		add_map(problems, view, ENOLINK, reason);
		return;
	}
	snprintf(what, sizeof(what), "map %s", view->name);
	snprintf(hint, sizeof(hint),
		 "restore the LUN there; if it was removed on purpose, run `pathctl "
		 "acknowledge %s`",
		 view->name);
	add_problem(problems, ENOLINK, hint, what, "%s: %s no longer presents the LUN", reason,
		    view->lun_missing_at);
}

/* Report a map that could not be created, usually because the LUN is in use outside the map. */
static void add_map_load_failure(struct json_object *problems, const struct manager_map_view *view)
{
	char what[PLANE_NAME_MAX + 8];
	char hint[PLANE_NAME_MAX + 120];
	const char *reason = view->load_error;

	snprintf(what, sizeof(what), "map %s", view->name);
	if (strncmp(reason, what, strlen(what)) == 0)
		reason += strlen(what) + 1;
	snprintf(hint, sizeof(hint),
		 "the map is created automatically once this is resolved; then use "
		 "/dev/mapper/%s",
		 view->name);
	put_event(add_problem(problems, EBUSY, hint, what, "%s", reason), EVENT_MAP_LOAD_FAILED);
}

static void add_removed(struct json_object *problems, const struct manager_map_view *view)
{
	char what[PLANE_NAME_MAX + 8];

	snprintf(what, sizeof(what), "map %s", view->name);
	add_problem(problems, ENODEV,
		    "run `pathctl rescan --all` to recreate it, or set `use = no` in its "
		    "section of pathd.conf if the LUN should have no map",
		    what, "removed by an administrator");
}

/* Report a map that a persistent reservation makes unusable, regardless of its path states. */
static void add_reservation_problem(struct json_object *problems,
				    const struct manager_map_view *view)
{
	static const char *const hints[] = {
		[DSM_RESERVATION_STATE_UNREGISTERED] =
			"run `pathctl pr unfence --all` if this node was fenced; otherwise register it with `pathctl pr join MAP`",
		[DSM_RESERVATION_STATE_JOINING] =
			"run `pathctl pr keys` to compare the nodes on this LUN with those on the arbiter",
		[DSM_RESERVATION_STATE_FOREIGN] =
			"compare cluster-id in pathd.conf with the keys in `pathctl pr keys`; if their owner no longer uses the LUN, run `pathctl pr join MAP --force`",
		[DSM_RESERVATION_STATE_DUPLICATE_ID] =
			"change the ID of one of the two nodes with `pathctl node set --node-id`, then "
			"run `pathctl pr join --all`; if the key is this node's own, for example from a previous initiator name, run `pathctl pr unfence --all --force`",
		[DSM_RESERVATION_STATE_LOST] =
			"make sure that no fenced node is running, then run `pathctl pr "
			"unfence --all` on each remaining node",
		[DSM_RESERVATION_STATE_BLOCKED] =
			"run `pathctl pr status` to see the reservation; see pathd-cluster(7)",
		[DSM_RESERVATION_STATE_SPLIT] =
			"stop using the map, run `pathctl pr leave MAP` on all nodes, then "
			"`pathctl pr join MAP`; see pathd-cluster(7)",
	};
	char what[PLANE_NAME_MAX + 8];

	if (view->reservation == DSM_RESERVATION_STATE_FENCED)
		return; /* add_fence() reports this once for all maps */
	snprintf(what, sizeof(what), "map %s", view->name);
	add_problem(problems, ENOKEY, hints[view->reservation], what, "%s",
		    *view->denied_reason ? view->denied_reason
					 : "this node is not registered on the LUN");
}

static void format_queueing(const struct manager_map_view *view, char *out, size_t size)
{
	const uint64_t now_us = wall_clock_us();

	if (view->queue_until_us == 0)
		snprintf(out, size, "no usable path; I/O is queued indefinitely");
	else
		snprintf(out, size, "no usable path; I/O is queued and will fail in %" PRIu64 " s",
			 view->queue_until_us > now_us ? (view->queue_until_us - now_us) / 1000000
						       : 0);
}

static void map_problem(void *owner, const struct manager_map_view *view)
{
	char reason[80];

	if (view->load_error && *view->load_error) {
		add_map_load_failure(owner, view);
		return;
	}
	if (view->removed) {
		add_removed(owner, view);
		return;
	}
	if (view->denied_reason) {
		add_reservation_problem(owner, view);
		return;
	}
	switch (view->state) {
	case MANAGER_MAP_OK:
		break;
	case MANAGER_MAP_NEW:
		add_map(owner, view, ENETDOWN,
			view->usable_count > 0 ? "its device has not been created yet"
			: view->size_denied
				? "the LUN refuses READ CAPACITY; another host may have reserved it"
				: "no usable path");
		break;
	case MANAGER_MAP_DEGRADED:
		add_degraded_map(owner, view);
		break;
	case MANAGER_MAP_QUEUEING:
		format_queueing(view, reason, sizeof(reason));
		add_map(owner, view, ENETDOWN, reason);
		break;
	case MANAGER_MAP_FAILING:
		add_map(owner, view, EIO,
			view->usable_count > 0 ? "I/O fails" : "no usable path; I/O fails");
		break;
	}
}

static void absent_map_problem(void *owner, const struct manager_absent_map_view *view)
{
	char what[PLANE_NAME_MAX + 8];
	char hint[PLANE_NAME_MAX + 80];
	char loss[LOSS_TEXT_SIZE];

	snprintf(what, sizeof(what), "map %s", view->name);
	if (view->required)
		snprintf(hint, sizeof(hint),
			 "if it is no longer needed, run `pathctl require remove %s`", view->name);
	else
		snprintf(hint, sizeof(hint),
			 "if its LUN is permanently gone, run `pathctl map purge %s`", view->name);
	format_session_loss(&view->loss, loss, sizeof(loss));
	put_since(add_problem(owner, ENETDOWN, hint, what, "%smissing%s",
			      view->required ? "required but " : "", loss),
		  &view->loss);
}

static void deleted_lun_problem(void *owner, const char *map)
{
	char what[PLANE_NAME_MAX + 8];
	char hint[PLANE_NAME_MAX + 80];

	if (!has_room(owner))
		return;
	snprintf(what, sizeof(what), "map %s", map);
	snprintf(hint, sizeof(hint), "if the LUN was deleted, run `pathctl pr retire %s --force`",
		 map);
	add_problem(owner, ENODEV, hint, what,
		    "the target no longer presents this LUN, so fences fail");
}

/*
 * CONNECTING is included because, if packets are dropped, a session is in that state nearly all the
 * time, and at first has no error.
 */
static bool is_logged_out(const struct manager_session_view *view)
{
	return view->state == MANAGER_SESSION_RECONNECTING ||
	       view->state == MANAGER_SESSION_FAILED || view->state == MANAGER_SESSION_CONNECTING;
}

static void session_problem(void *owner, const struct manager_session_view *view)
{
	char what[24];
	char more[ISCSI_NAME_SIZE + ISCSI_ADDRESS_TEXT_SIZE + 200];
	struct json_object *problem;

	if (!is_logged_out(view) || !(view->expected || view->never_responded) || !has_room(owner))
		return;
	snprintf(what, sizeof(what), "session %u", view->id);
	if (view->expected)
		snprintf(more, sizeof(more),
			 "check the connection to the %s (`pathctl session show %u`)",
			 *view->portal ? "portal" : "target port", view->id);
	else
		snprintf(more, sizeof(more),
			 "this portal has never responded; if this host is not meant to reach it, "
			 "run `pathctl acknowledge %s --portal %s`",
			 view->target, view->portal);
	problem = add_problem(owner, ENOTCONN,
			      view->expected && view->last_fault ? cause_row(view->last_fault)->hint
								 : more,
			      what, "not logged in to %s%s%s%s%s%s%s", view->target,
			      *view->portal ? " at " : "", view->portal,
			      *view->from ? " from " : "", view->from,
			      *view->last_error ? ": " : "", view->last_error);
	put_cause(problem, view->last_fault);
}

static void unmet_login_problem(void *owner, const struct manager_missing_login_view *view)
{
	char what[ISCSI_NAME_SIZE + 8];

	if (!has_room(owner))
		return;
	snprintf(what, sizeof(what), "login %s", view->target);
	add_problem(owner, ENOTCONN,
		    view->known
			    ? "run `pathctl reload` to log in"
			    : "check the name against `pathctl target list`; run `pathctl portal "
			      "refresh` to repeat discovery",
		    what, "%s:%u declares this login%s%s, but %s", view->file, view->line,
		    view->portal ? " at " : "", view->portal ? view->portal : "",
		    view->known ? "there is no session" : "the target has not been discovered");
}

static void portal_problem(void *owner, const struct manager_portal_view *view)
{
	const char *noun = view->isns ? "isns" : "portal";
	char what[300];
	char hint[400];

	if ((view->state != MANAGER_PORTAL_FAILED && !view->never_responded) || !has_room(owner))
		return;
	snprintf(what, sizeof(what), "%s %s", noun, view->name);
	snprintf(hint, sizeof(hint),
		 "refresh it to retry (`pathctl %s refresh`), or remove it (`pathctl %s remove %s`)",
		 noun, noun, view->name);
	if (view->state == MANAGER_PORTAL_FAILED)
		add_problem(owner, ENOTCONN, hint, what, "discovery failed: %s", view->last_error);
	else
		add_problem(owner, ENOTCONN, hint, what, "has not responded yet");
}

static void ipsec_problem(void *owner, const char *portal, const struct fault *fault)
{
	char what[ISCSI_ADDRESS_TEXT_SIZE + 8];

	if (!fault || !has_room(owner))
		return;
	snprintf(what, sizeof(what), "ipsec %s", portal);
	put_cause(add_problem(owner, ENOTCONN, cause_row(fault)->hint, what, "%s", fault->text),
		  fault);
}

static void add_standing_problem(void *owner, const struct manager_problem_view *view)
{
	struct json_object *problem;

	if (!has_room(owner))
		return;
	problem = add_problem(owner, EUCLEAN, view->hint, view->object, "%s", view->reason);
	put_number(problem, "since_us", view->since_us);
	put_event(problem, view->event);
}

static void conflict_problem(void *owner, const char *text)
{
	put_event(add_problem(owner, EBUSY,
			      "run `pathctl doctor` for details on conflicting services",
			      "conflicts", "%s", text),
		  EVENT_CONFLICTING_SERVICE);
}

/*
 * Report that this node is fenced. This goes first, because it causes many of the other problems.
 */
static void add_fence(struct json_object *problems, const struct manager_status *status)
{
	char more[40] = "";
	char hint[PLANE_NAME_MAX + 200];

	if (status->maps_fenced == 0)
		return;
	if (status->maps_fenced > 1)
		snprintf(more, sizeof(more), " and %zu more", status->maps_fenced - 1);
	snprintf(hint, sizeof(hint),
		 "all I/O fails on map %s%s; stop all applications that were using the maps, "
		 "then run `pathctl pr unfence --all`",
		 status->fenced_map, more);
	add_problem(problems, EKEYREVOKED, hint, "this node", "fenced%s%s",
		    *status->fenced_by ? " by " : ", or the array has lost its key",
		    status->fenced_by);
	if (status->fenced_us != 0)
		put_number(json_object_array_get_idx(problems, 0), "since_us", status->fenced_us);
}

static const char *overall_state(const struct manager_status *status, size_t absent_maps,
				 struct json_object *problems)
{
	if (status->maps_no_path > 0 || absent_maps > 0)
		return "failed";
	return json_object_array_length(problems) > 0 ? "degraded" : "ok";
}

static struct json_object *conditions_json(const struct manager_status *status)
{
	struct json_object *list = json_object_new_array();

	for (size_t event = 0; event < EVENT_COUNT; event++)
		if (status->conditions[event] > 0) {
			struct json_object *entry = json_object_new_object();

			put_event(entry, event);
			put_number(entry, "count", status->conditions[event]);
			json_object_array_add(list, entry);
		}
	return list;
}

static void on_status(struct call *call)
{
	struct manager *manager = call_manager(call);
	struct json_object *parameters = json_object_new_object();
	struct json_object *problems = json_object_new_array();
	struct manager_status status = { 0 };
	size_t absent_maps, ipsec_portals;

	manager_status(manager, &status);
	add_fence(problems, &status);
	if (status.config_error_text && *status.config_error_text)
		put_event(
			add_problem(
				problems, EINVAL,
				"fix the file, then run `pathctl reload`; `pathd --check-config` checks it",
				"configuration", "%s", status.config_error_text),
			EVENT_CONFIGURATION_INVALID);
	/* One failed session can degrade hundreds of maps, so it precedes them. */
	ipsec_portals = manager_visit_ipsec(manager, ipsec_problem, problems);
	manager_visit_sessions(manager, session_problem, problems);
	absent_maps = manager_visit_absent_maps(manager, PROBLEMS_MAX, absent_map_problem,
						problems);
	manager_visit_unhealthy_maps(manager, PROBLEMS_MAX, map_problem, problems);
	manager_visit_deleted_luns(manager, deleted_lun_problem, problems);
	manager_visit_portals(manager, portal_problem, problems);
	manager_visit_missing_logins(manager, unmet_login_problem, problems);
	manager_visit_problems(manager, PROBLEMS_MAX, add_standing_problem, problems);
	manager_visit_conflicts(manager, conflict_problem, problems);
	put_text(parameters, "version", PATHD_VERSION);
	put_text(parameters, "plane", status.plane);
	put_text(parameters, "plane_reason", status.plane_reason);
	put_text(parameters, "ignored_options", status.ignored_options);
	put_text(parameters, "find_multipaths", status.find_multipaths);
	put_text(parameters, "name_prefix", status.name_prefix);
	put_text(parameters, "node", status.node_name);
	put_number(parameters, "pid", (uint64_t)getpid());
	put_number(parameters, "started_us", status.started_us);
	put_text(parameters, "state", overall_state(&status, absent_maps, problems));
	put(parameters, "counts", counts_json(call, &status, absent_maps, ipsec_portals));
	put(parameters, "login_failures", manager_describe_login_failures(manager));
	put_number(parameters, "write_drain_timeouts", status.write_drain_timeouts);
	put(parameters, "unconfirmed_writes", manager_describe_unconfirmed_writes(manager));
	put(parameters, "slow_failover", manager_describe_slow_failover(manager));
	put_number(parameters, "last_event", status.last_event);
	put(parameters, "problems", problems);
	put(parameters, "conditions", conditions_json(&status));
	call_reply(call, parameters);
}

static void on_version(struct call *call)
{
	struct json_object *parameters = json_object_new_object();
	struct manager_status status = { 0 };

	manager_status(call_manager(call), &status);
	put_text(parameters, "version", PATHD_VERSION);
	put_text(parameters, "interface", CONTROL_INTERFACE);
	put_text(parameters, "plane", status.plane);
	call_reply(call, parameters);
}

static void report_changed_options(const struct manager_reply *reply, const char changed[1000])
{
	char names[sizeof(((struct control_reloaded *)0)->changed)];
	char *rest = names;
	const char *name;

	memcpy(names, changed, sizeof(names));
	while ((name = strsep(&rest, " ")))
		if (*name)
			reply->part(reply->owner,
				    &(struct manager_part){ .object = name, .detail = "changed" });
}

/* The new configuration is in effect. Now apply the portals, logins and maps that it declares. */
static void on_reloaded(void *waiter, const struct control_reloaded *outcome,
			const struct fault *fault)
{
	struct call *call = waiter;
	struct manager_reply reply;
	struct fault own = { 0 };

	if (fault) {
		call_fault(call, "configuration", "configuration", fault);
		return;
	}
	call_add_text(call, "needs_restart", outcome->needs_restart);
	reply = call_await_parts(call, "configuration", "configuration", "changes");
	report_changed_options(&reply, outcome->changed);
	for (size_t i = 0; i < outcome->warning_count; i++)
		reply.part(reply.owner,
			   &(struct manager_part){ .object = "warning",
						   .detail = outcome->warnings[i].text });
	if (manager_apply_config(call_manager(call), &reply, &own) < 0)
		call_fault(call, "configuration", "configuration", &own);
}

static void on_reload(struct call *call)
{
	const struct control *control = call_control(call);

	if (control->reload)
		control->reload(control->reload_owner, on_reloaded, call);
	else
		on_reloaded(call, NULL,
			    &(struct fault){
				    .code = -EOPNOTSUPP,
				    .text = "the daemon cannot reload its configuration" });
}

const struct method methods_status[] = {
	{ .name = "GetStatus", .handle = on_status, .read = true },
	{ .name = "GetVersion", .handle = on_version, .read = true },
	{ .name = "Reload", .handle = on_reload },
	{ 0 },
};
