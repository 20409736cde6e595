/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Explicit ALUA. The state machine in dsm-switch.h decides when to switch; this file passes it the
 * paths and sends SET TARGET PORT GROUPS. pathd also does this with the kernel data plane. The
 * kernel's device handler would switch whenever device-mapper selects a group, regardless of other
 * nodes, and before the write drain has finished.
 */
#include "port-switch.h"

#include <errno.h>
#include <stdlib.h>

#include "base/cleanup.h"
#include "pathd/scsi-cdb.h"
#include "paths/task.h"
#include "paths/paths.h"
#include "records/records.h"
#include "util/memory.h"

#define TPGS_IMPLICIT 0x1
#define TPGS_EXPLICIT 0x2

/* ---- input of the state machine ---- */

static enum dsm_switch_readiness readiness_of(const struct path *path)
{
	const struct dsm_path *dsm = &path->dsm;
	const bool works = dsm_path_in_service(dsm) || dsm->state == DSM_PATH_MARGINAL;
	const bool awaits_group = dsm->reason == DSM_PATH_REASON_GROUP_TRANSITION ||
				  dsm->reason == DSM_PATH_REASON_GROUP_UNAVAILABLE;

	if (!path_allows(path, PATH_HOLDS_SWITCH))
		return DSM_SWITCH_UNUSABLE;
	if (dsm->state == DSM_PATH_PROBING && dsm->reason != DSM_PATH_REASON_PROBE_FAILED &&
	    dsm->reason != DSM_PATH_REASON_LUN_GONE)
		return DSM_SWITCH_PENDING;
	if (!dsm->verified || !(works || awaits_group))
		return DSM_SWITCH_UNUSABLE;
	/* A node that is fenced, or has not joined, has no registered path and so cannot switch. */
	return path_allows(path, PATH_HOLD_NO_KEY) ? DSM_SWITCH_READY : DSM_SWITCH_PENDING;
}

size_t port_switch_paths(const struct map *map, struct dsm_switch_path paths[POLICY_PATHS_MAX])
{
	const struct path *path;
	size_t count = 0;

	list_for_each(path, &map->paths, in_map) {
		const struct dsm_port *port = &path->dsm.lun.port;

		if (!port->alua)
			continue;
		paths[count++] = (struct dsm_switch_path){
			.id = path->id,
			.group_id = port->group_id,
			.state = port->state,
			.readiness = readiness_of(path),
			.marginal = path->dsm.state == DSM_PATH_MARGINAL,
			.admin_preferred = path->setting.preferred ||
					   path->setting.role == POLICY_ROLE_PRIMARY,
			.preferred = port->preferred,
		};
	}
	return count;
}

static bool awaits_revalidation(const struct path *path)
{
	return path->revalidation_seq < path->nexus->revalidation_seq;
}

/*
 * Returns whether a manual switch would use a path that still needs revalidation. Only a manual
 * switch uses a path that is out of service, and no other code revalidates such a path. The path is
 * trusted once its probe has finished.
 */
static bool is_unverified_switch_path(const struct path *path)
{
	const struct dsm_switch *machine = &path->map->port_switch->machine;
	const bool is_in_requested_group = machine->requested &&
					   path->dsm.lun.port.group_id == machine->requested_group;

	return is_in_requested_group && !dsm_path_in_service(&path->dsm) &&
	       readiness_of(path) == DSM_SWITCH_READY &&
	       (awaits_revalidation(path) || path->dsm.probe_outstanding);
}

static void verify_switch_paths(struct map *map)
{
	struct path *path;
	struct path *after;

	list_for_each_safe(path, after, &map->paths, in_map)
		if (is_unverified_switch_path(path) && !path->dsm.probe_outstanding)
			path_event(path, &(struct dsm_path_event){ .kind = DSM_PATH_IDENTITY_HINT,
								   .nexus = path->nexus->number });
}

/*
 * Returns whether a switch must wait. The ORDERED read of a write drain does not work through a
 * standby group, so the old group stays active until the drain has finished, or while an unreachable
 * session may still need one. A switch also waits while the WWID or this node's key is being verified.
 */
static bool must_wait(const struct map *map)
{
	const struct path *path;

	list_for_each(path, &map->paths, in_map)
		if ((dsm_path_in_service(&path->dsm) && awaits_revalidation(path)) ||
		    is_unverified_switch_path(path) || nexus_is_unreachable(path->nexus))
			return true;
	return (map->holds & (MAP_HOLD_UNACKED_WRITES | MAP_HOLD_CRASH_RECOVERY)) ||
	       reservation_is_checking(map);
}

/* pathd does not switch automatically for a map that it does not use. */
static bool is_in_use(const struct map *map)
{
	return !(map->holds & (MAP_HOLD_REMOVED | MAP_HOLD_DETACH | MAP_HOLD_REJECTED)) &&
	       map->life != MAP_REMOVING;
}

bool port_switch_is_automatic(const struct map *map)
{
	return map->port_switch && map->config->alua_switch;
}

bool port_switch_may_provide_path(const struct map *map)
{
	return map->port_switch && map->port_switch->machine.may_provide_path;
}

/* ---- SET TARGET PORT GROUPS ---- */

static enum dsm_switch_result classify_result(const struct plane_result *result,
					      const struct dsm_outcome *outcome)
{
	if (result->outcome == PLANE_OUTCOME_NOT_SENT || result->outcome == PLANE_OUTCOME_BLOCKED)
		return DSM_SWITCH_RESULT_REFUSED;
	if (result->outcome != PLANE_OUTCOME_RESPONSE)
		return DSM_SWITCH_RESULT_UNKNOWN;
	if (result->status == SCSI_GOOD)
		return DSM_SWITCH_RESULT_GOOD;
	return outcome->sense.valid && outcome->sense.key == SCSI_KEY_UNIT_ATTENTION
		       ? DSM_SWITCH_RESULT_ATTENTION
		       : DSM_SWITCH_RESULT_REFUSED;
}

static void save_result_text(struct port_switch *port_switch, const struct dsm_outcome *outcome)
{
	const char *text = dsm_classify(outcome)->name;

	if (outcome->transport == DSM_TRANSPORT_DELIVERED && outcome->sense.valid) {
		scsi_sense_format(&outcome->sense, port_switch->response,
				  sizeof(port_switch->response));
		return;
	}
	if (outcome->transport == DSM_TRANSPORT_DELIVERED && outcome->status == SCSI_GOOD)
		text = "the command succeeded, but the port group did not become active";
	else if (outcome->transport == DSM_TRANSPORT_DELIVERED &&
		 outcome->status == SCSI_RESERVATION_CONFLICT)
		text = "reservation conflict";
	snprintf(port_switch->response, sizeof(port_switch->response), "%s", text);
}

static void on_response(struct task *task, const struct plane_result *result)
{
	struct map *map = task->owner;
	struct port_switch *port_switch = map->port_switch;
	enum dsm_switch_result switch_result;
	struct dsm_outcome outcome;

	task_read_outcome(result, &outcome);
	task_free(take(port_switch->task));
	switch_result = classify_result(result, &outcome);
	save_result_text(port_switch, &outcome);
	dsm_switch_completed(&port_switch->machine, switch_result, manager_now_ms(map->manager));
	/* A report that is in flight, or has just arrived, may predate this switch. */
	port_switch->report_updated = false;
	port_switch->stale = map->port_groups != NULL;
	map_touch(map);
	if (result->outcome == PLANE_OUTCOME_RESPONSE &&
	    result->status == SCSI_RESERVATION_CONFLICT)
		map_suspect_keys(map);
}

static const struct task_ops switch_ops = {
	.purpose = "ALUA switch",
	.data_bytes = SCSI_STPG_BYTES,
	.step = on_response,
};

static void send_command(struct map *map)
{
	struct port_switch *port_switch = map->port_switch;
	const struct dsm_switch_attempt *attempt = &port_switch->machine.attempt;
	const struct path *path = map_path(map, attempt->path_id);
	struct task *task = task_new(path->nexus, &switch_ops);
	uint8_t cdb[SCSI_CDB_SIZE];
	unsigned int length;

	port_switch->task = task;
	task->owner = map;
	task->command.data_out = true;
	length = scsi_cdb_set_target_port_groups(cdb, task->buffer->data, attempt->group_id);
	task_execute(task, path->lun, cdb, (uint8_t)length, SCSI_STPG_BYTES, DSM_SWITCH_TIMEOUT_MS);
}

/* ---- running the state machine ---- */

static int on_timer(sd_event_source *source, uint64_t usec, void *owner)
{
	map_touch(owner);
	return 0;
}

static void arm_timer(struct map *map)
{
	struct port_switch *port_switch = map->port_switch;

	if (!port_switch->machine.has_wake) {
		if (port_switch->timer)
			timer_stop(port_switch->timer);
		return;
	}
	if (!port_switch->timer)
		port_switch->timer = timer_new(map->manager->setup.event, on_timer, map);
	timer_set(port_switch->timer, port_switch->machine.wake_ms);
}

static uint32_t step(struct map *map)
{
	struct port_switch *port_switch = map->port_switch;
	struct dsm_switch_path paths[POLICY_PATHS_MAX];
	const struct dsm_switch_view view = {
		.now_ms = manager_now_ms(map->manager),
		.paths = paths,
		.count = port_switch_paths(map, paths),
		.report = port_switch->report_updated ? &port_switch->report : NULL,
		.delay_ms = map->config->alua_delay_ms,
		.failback_delay_ms = map->config->failback_delay_ms,
		.automatic = map->config->alua_switch && is_in_use(map),
		.failback = map_failback(map) == POLICY_FAILBACK_IMMEDIATE,
		.implicit = map->lun.product.tpgs & TPGS_IMPLICIT,
		.scan_pending = !map->status.ever_usable && map_count_usable(map, NULL) == 0 &&
				(map->manager->adoption.running ||
				 map_record_is_awaited(map->manager, map->record)),
		.held = must_wait(map),
	};

	port_switch->report_updated = false;
	return dsm_switch_step(&port_switch->machine, &view);
}

void port_switch_reconcile(struct map *map)
{
	uint32_t actions;

	if (!map->port_switch && (map->lun.product.tpgs & TPGS_EXPLICIT) && map_asymmetric(map))
		map->port_switch = memory_new(sizeof(*map->port_switch));
	if (!map->port_switch)
		return;
	verify_switch_paths(map);
	actions = step(map);
	port_switch_report(map, actions);
	if ((actions & DSM_SWITCH_DO_REPORT) && !map->port_groups)
		task_port_groups(map);
	if (actions & DSM_SWITCH_DO_SEND)
		send_command(map);
	arm_timer(map);
}

void port_switch_free(struct map *map)
{
	cleanup(freep) struct port_switch *port_switch = take(map->port_switch);
	struct fault fault = { 0 };

	if (!port_switch)
		return;
	if (port_switch->task)
		task_orphan(port_switch->task);
	fault_set(&fault, -ENODEV, "map %s was removed", map->record->stored.name);
	command_fail(port_switch->command, &fault);
	command_release(port_switch->command);
	sd_event_source_disable_unref(port_switch->timer);
}
