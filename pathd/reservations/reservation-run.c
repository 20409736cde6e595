/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Submits reservation requests to the coordinator, and reports their results. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"

#include "pathd/cause.h"
#include "pathd/dsm-quirks.h"

#include "reservation.h"
#include "util/memory.h"
#include "util/timer.h"
#include "maps/records/records.h"

struct reservation_run {
	struct dsm_cluster_command dsm;
	struct command *command;
	uint64_t requested_us;
	char requester[64];
	uint32_t declared_map_id; /* the map that this request has made a cluster disk; 0: none */
	enum store_disk_mode previous_mode;
	uint32_t retiring_map_id; /* the request only rereads the keys to retire this map; 0: none */
};

static bool removes_key(const struct dsm_reservation_request *request)
{
	return request->op == DSM_RESERVATION_FENCE || request->op == DSM_RESERVATION_PREEMPT;
}

/* ---- reporting ---- */

/* Logs a request that changes which nodes may write, with its requester, for auditing. */
static void audit(struct manager *manager, enum event event, const char *map,
		  const struct dsm_reservation_request *request, const char *requester, bool failed,
		  const char *text)
{
	static const char *const names[] = {
		[DSM_RESERVATION_JOIN] = "join",
		[DSM_RESERVATION_UNFENCE] = "unfence",
		[DSM_RESERVATION_LEAVE] = "leave",
		[DSM_RESERVATION_RESERVE] = "reserve",
		[DSM_RESERVATION_RELEASE] = "release",
		[DSM_RESERVATION_PREEMPT] = "preempt",
		[DSM_RESERVATION_FENCE] = "fence",
		[DSM_RESERVATION_CLEAR] = "clear",
		[DSM_RESERVATION_REKEY] = "rekey",
		[DSM_RESERVATION_VERIFY] = "verify",
		[DSM_RESERVATION_CHECK_FENCE] = "fence check",
	};
	char owner_text[32];
	char what[64];

	if (removes_key(request)) {
		reservation_key_describe(request->key, manager->node.key, owner_text,
					 sizeof(owner_text));
		snprintf(what, sizeof(what), "%s of %s", names[request->op], owner_text);
	} else if (request->force || request->op == DSM_RESERVATION_UNFENCE) {
		snprintf(what, sizeof(what), "%s%s", request->force ? "forced " : "",
			 names[request->op]);
	} else {
		return;
	}
	events_report(manager->events, event,
		      &(struct event_subject){
			      .level = failed ? MANAGER_EVENT_WARNING : MANAGER_EVENT_NOTICE,
			      .noun = "reservation",
			      .object = map,
		      },
		      "%s by %s: %s%s", what, requester, failed ? "failed: " : "", text);
}

/* istgt can remove the sender's own keys, which looks like a lost race. */
static bool may_have_fenced_itself(const struct dsm_cluster_action *action)
{
	const struct reservation *reservation = cluster_lun_of(action->lun)->reservation;

	return action->result == -ENOKEY && removes_key(&action->lun->request) &&
	       reservation_is_fenced(reservation) &&
	       map_has_quirk(reservation->map, DSM_QUIRK_PREEMPT_REMOVES_ALL_KEYS);
}

static void describe_result(const struct dsm_cluster_action *action, char text[FAULT_TEXT_MAX])
{
	struct dsm_reservation_view view;

	if (action->kind != DSM_CLUSTER_SKIPPED) {
		snprintf(text, FAULT_TEXT_MAX, "%s%s", action->text,
			 may_have_fenced_itself(action)
				 ? ", or the target has removed the wrong keys, which is a known defect of it; use power fencing"
				 : "");
		return;
	}
	dsm_reservation_view(action->lun->pr, &view);
	snprintf(text, FAULT_TEXT_MAX, "skipped because this node is not registered: %s%s%s",
		 dsm_reservation_state_name(view.state), *view.reason ? ", " : "", view.reason);
}

static enum cause cause_of(enum dsm_reservation_op op, int result)
{
	if (result == -ETXTBSY)
		return op == DSM_RESERVATION_LEAVE ? CAUSE_MAP_IN_USE : CAUSE_REBOOT_REQUIRED;
	return result == -EBUSY        ? CAUSE_NEEDS_FORCE
	       : result == -EOPNOTSUPP ? CAUSE_RESERVATIONS_UNAVAILABLE
				       : CAUSE_FROM_ERRNO;
}

void reservation_report(struct manager *manager, const struct dsm_cluster_action *action)
{
	const struct cluster_lun *lun = cluster_lun_of(action->lun);
	struct map_record *record = map_record_find(manager, lun->wwid);
	const char *map = record ? record->stored.name : lun->wwid;
	const struct reservation_run *run =
		action->command ? container_of(action->command, struct reservation_run, dsm) : NULL;
	const struct dsm_reservation_request *request = run ? &run->dsm.request : &lun->dsm.request;
	const char *requester = run ? run->requester : "pathd, because the node is not a member";
	const enum event event = action->kind == DSM_CLUSTER_MISSING ? EVENT_MISSING_LUN_SKIPPED
				 : run                               ? EVENT_STATE_CHANGE
								     : EVENT_FENCED_NODE_REGISTERED;
	const bool failed = action->result < 0;
	struct fault fault = { 0 };
	char text[FAULT_TEXT_MAX];

	describe_result(action, text);
	if (action->kind == DSM_CLUSTER_RESULT && !failed && request->op == DSM_RESERVATION_FENCE)
		reservation_store_fence(lun->reservation, requester,
					run ? run->requested_us : wall_clock_us(), text);
	if (action->kind == DSM_CLUSTER_MISSING && request->op == DSM_RESERVATION_FENCE && record) {
		if (record->reservation.use == DSM_USE_OPEN)
			record->reservation.use = DSM_USE_CLOSED;
		disk_store(manager, record, run->command);
	}
	audit(manager, event, map, request, requester, failed, text);
	if (failed)
		fault_set_cause(&fault, cause_of(request->op, action->result), action->result, "%s",
				text);
	if (run && run->retiring_map_id == 0)
		command_part(run->command, map, failed ? NULL : text, failed ? &fault : NULL);
}

static void finish_retire(struct manager *manager, const struct reservation_run *run)
{
	const struct map *map = map_by_id(manager, run->retiring_map_id);
	struct fault fault = { 0 };

	if (map) {
		disk_retire(manager, map->record, false, run->command);
		return;
	}
	fault_set(
		&fault, -ENODEV,
		"cannot retire the map: it was removed while its keys were being read; repeat the command");
	command_fail(run->command, &fault);
}

void reservation_complete(struct manager *manager, struct dsm_cluster_command *command)
{
	cleanup(freep) struct reservation_run *run = container_of(command, struct reservation_run,
								  dsm);
	struct fault fault = { 0 };
	struct map *map;

	if (manager->life.closing)
		return;
	if (command->result < 0) {
		fault_set(&fault, command->result, "%s", command->text);
		command_fail(run->command, &fault);
	} else if (run->retiring_map_id != 0) {
		finish_retire(manager, run);
	}
	/* Otherwise a refused join would leave a map that was in use without access. */
	map = run->declared_map_id != 0 ? map_by_id(manager, run->declared_map_id) : NULL;
	if (map && (command->failed || command->result < 0))
		disk_undo_declare(map, run->previous_mode);
	command_release(run->command);
	list_for_each(map, &manager->maps->all, node)
		if (map->reservation && map->reservation->leaving)
			map_touch(map); /* its reservation may be freed now */
}

/* ---- starting a request ---- */

/* A reservation that is no longer configured accepts only LEAVE, and is created for that. */
static bool accepts_request(struct map *map, const struct dsm_reservation_request *request)
{
	const bool leaves = request->op == DSM_RESERVATION_LEAVE;

	if (leaves && reservation_is_left_over(map))
		reservation_create_for_leave(map);
	return map->reservation && (!map->reservation->leaving || leaves);
}

static int choose_one(struct manager *manager, const struct manager_reservation_request *request,
		      struct reservation_run *run, struct fault *fault)
{
	struct map *map = map_find(manager, request->map);
	const char *missing;
	int declared = 0;

	if (!map)
		return fault_set_cause(fault, CAUSE_MAP_NOT_FOUND, -ENOENT, "map %s not found",
				       request->map);
	run->previous_mode = map->record->disk_mode;
	if (request->request.op == DSM_RESERVATION_JOIN)
		declared = disk_declare(map, request->request.force, run->command, fault);
	if (declared < 0)
		return declared;
	run->declared_map_id = declared ? map->id : 0;
	missing = reservation_why_unavailable(map);
	if (!accepts_request(map, &request->request))
		return fault_set_cause(fault, CAUSE_RESERVATIONS_UNAVAILABLE, -EOPNOTSUPP,
				       "the map does not use persistent reservations%s%s",
				       missing ? ": " : "", missing ? missing : "");
	if (request->request.op == DSM_RESERVATION_REKEY && manager->cluster->dsm.has_arbiter)
		return fault_set(fault, -EINVAL,
				 "cannot change the key of a single map: all LUNs must have the "
				 "same key as the arbiter LUN; use --all");
	run->dsm.lun = &map->reservation->lun->dsm;
	return 0;
}

/* With an arbiter, a request waits for it even if no map exists yet. */
static int check_all(struct manager *manager, const struct dsm_reservation_request *request,
		     struct fault *fault)
{
	bool any = manager->cluster->dsm.has_arbiter && manager->node.key != 0;
	struct map *map;

	list_for_each(map, &manager->maps->all, node)
		any |= accepts_request(map, request);
	if (any)
		return 0;
	if (reservations_enabled(manager))
		return fault_set(
			fault, -ENOENT,
			"no map uses persistent reservations; enable them with `pathctl pr join "
			"MAP`");
	return cluster_require_arbiter(manager->cluster, fault);
}

#define FENCE_SLOTS 16 /* of DSM_CLUSTER_COMMANDS_MAX: other requests must not keep a fence out */

static int submit(struct cluster *cluster, struct reservation_run *run, struct fault *fault)
{
	const enum dsm_reservation_op op = run->dsm.request.op;
	const int limit = DSM_CLUSTER_COMMANDS_MAX -
			  (removes_key(&run->dsm.request) ? 0 : FENCE_SLOTS);
	const bool joins = op == DSM_RESERVATION_JOIN || op == DSM_RESERVATION_UNFENCE;
	const bool fences = op == DSM_RESERVATION_FENCE || op == DSM_RESERVATION_CHECK_FENCE;
	int code = -EALREADY;

	if (__builtin_popcountll(cluster->dsm.slots) < limit)
		code = dsm_cluster_submit(&cluster->dsm, &run->dsm,
					  manager_now_ms(cluster->manager));
	if (code == -EOPNOTSUPP)
		return cluster_require_arbiter(cluster, fault);
	if (code < 0) /* with this cause, the client repeats the request */
		return fault_set_cause(fault, CAUSE_TOO_MANY_CONNECTIONS, code,
				       "too many reservation requests are queued; retry later");
	if (joins || (fences && !run->dsm.lun))
		cluster_add_other_luns(cluster);
	cluster_wake(cluster, NULL);
	return 0;
}

static bool waives_reboot(const struct manager_reservation_request *request)
{
	return (request->request.op == DSM_RESERVATION_UNFENCE || request->as_arbiter) &&
	       request->without_reboot;
}

/* The override also covers the maps that this node has yet to recognize as cluster disks. */
static void accept_all_users(struct manager *manager)
{
	struct map *map;

	list_for_each(map, &manager->maps->all, node) {
		notes_set_map(manager, map->record, NOTE_USERS_ACCEPTED, true);
		map_touch(map);
	}
}

int manager_reservation_change(struct manager *manager,
			       const struct manager_reservation_request *request,
			       const struct manager_reply *reply, struct fault *fault)
{
	cleanup(freep) struct reservation_run *run = memory_new(sizeof(*run));
	int code;

	if (removes_key(&request->request) && request->request.key == manager->node.key)
		return fault_set(fault, -EINVAL, "cannot fence or preempt this node's own key");
	run->command = command_new(manager, reply);
	if (removes_key(&request->request) || request->request.op == DSM_RESERVATION_VERIFY ||
	    request->request.op == DSM_RESERVATION_CHECK_FENCE)
		command_set_urgent(run->command);
	run->dsm.request = request->request;
	run->dsm.request.deadline_ms = manager_now_ms(manager) + (uint64_t)request->timeout_ms;
	run->dsm.nodes = request->nodes;
	run->dsm.only_if_unused = request->request.op == DSM_RESERVATION_LEAVE &&
				  !request->request.force && !request->ignore_users;
	run->dsm.without_reboot = waives_reboot(request);
	run->requested_us = wall_clock_us();
	snprintf(run->requester, sizeof(run->requester), "%s%s",
		 request->requester ? request->requester : "an unknown user",
		 run->dsm.without_reboot ? ", without a reboot" : "");
	code = request->map ? choose_one(manager, request, run, fault)
			    : check_all(manager, &request->request, fault);
	if (code == 0)
		code = submit(manager->cluster, run, fault);
	if (code < 0) {
		command_cancel_reply(run->command);
		return code;
	}
	if (request->without_reboot)
		accept_all_users(manager);
	take(run);
	return 0;
}

/* The other nodes may have left since the last periodic read. */
static void retire_after_read(const struct map *map, struct command *command)
{
	cleanup(freep) struct reservation_run *run = memory_new(sizeof(*run));
	struct fault fault = { 0 };

	run->dsm.request.op = DSM_RESERVATION_VERIFY;
	run->dsm.lun = &map->reservation->lun->dsm;
	run->retiring_map_id = map->id;
	run->command = command;
	if (submit(map->manager->cluster, run, &fault) < 0) {
		command_fail(command, &fault);
		return;
	}
	command_hold(command);
	take(run);
}

int manager_reservation_retire(struct manager *manager, const char *map, bool force,
			       const struct manager_reply *reply, struct fault *fault)
{
	struct map_record *record = map_record_find_by_name(manager, map);
	struct command *command;

	if (!record)
		return fault_set_cause(fault, CAUSE_MAP_NOT_FOUND, -ENOENT, "map %s not found",
				       map);
	if (disk_check_retire(manager, record, force, fault) < 0)
		return fault->code;
	command = command_new(manager, reply);
	if (!force && disk_registered_peer(record->map) != 0)
		retire_after_read(record->map, command);
	else
		disk_retire(manager, record, force, command);
	command_release(command);
	return 0;
}
