/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Reports port group switches, and implements the `pathctl map switch` command. */
#include <errno.h>

#include "base/cleanup.h"
#include "util/timer.h"
#include "pathd/cause.h"
#include "port-switch.h"

static const char *const reasons[] = {
	[DSM_SWITCH_FAILOVER] = "no active port group had a usable path",
	[DSM_SWITCH_FAILBACK] = "the preferred port group is available again",
	[DSM_SWITCH_MANUAL] = "requested by the administrator",
};

static void complete_request(struct port_switch *port_switch, const struct fault *fault)
{
	if (fault)
		command_fail(port_switch->command, fault);
	command_release(take(port_switch->command));
}

static void report_switched(struct map *map)
{
	const struct dsm_switch_attempt *attempt = &map->port_switch->machine.attempt;

	map_event(map, EVENT_PORT_GROUP_SWITCHED, MANAGER_EVENT_NOTICE,
		  "switched to port group %u: %s", attempt->group_id, reasons[attempt->reason]);
	if (attempt->reason == DSM_SWITCH_MANUAL)
		complete_request(map->port_switch, NULL);
}

static void report_failed(struct map *map)
{
	struct port_switch *port_switch = map->port_switch;
	const struct dsm_switch_attempt *attempt = &port_switch->machine.attempt;
	struct fault fault = { 0 };

	fault_set(&fault, -EREMOTEIO, "cannot switch to port group %u: %s%s", attempt->group_id,
		  port_switch->response,
		  attempt->result == DSM_SWITCH_RESULT_UNKNOWN
			  ? "; the switch may still take effect"
			  : "");
	if (attempt->reason == DSM_SWITCH_MANUAL)
		complete_request(port_switch, &fault);
	else if (attempt->failures == 1) /* it is retried, so log only the first failure */
		map_event(map, EVENT_PORT_GROUP_SWITCH_FAILED, MANAGER_EVENT_WARNING, "%s",
			  fault.text);
	if (attempt->reason == DSM_SWITCH_FAILOVER)
		condition_raise(&map->origin, CONDITION_FAILOVER_FAILED, "%s", fault.text);
}

static void report_abandoned(struct map *map)
{
	struct fault fault = { 0 };

	fault_set(&fault, -EAGAIN,
		  "cannot switch to port group %u: its paths were lost, or for one minute the "
		  "LUN was in transition, had unacknowledged writes or did not respond",
		  map->port_switch->machine.requested_group);
	complete_request(map->port_switch, &fault);
}

void port_switch_report(struct map *map, uint32_t actions)
{
	struct port_switch *port_switch = map->port_switch;
	const struct dsm_switch *machine = &port_switch->machine;
	const bool needs_failover = machine->history.no_active_path && map->config->alua_switch &&
				    !(map->holds & MAP_HOLD_REMOVED);

	if (!needs_failover || machine->yields)
		condition_clear(&map->origin, CONDITION_FAILOVER_FAILED);
	if (needs_failover && machine->yields)
		condition_raise(&map->origin, CONDITION_PORT_GROUP_CONTENDED,
				"stopped switching port groups: another host repeatedly moves the "
				"LUN to a port group to which this host has no path");
	else
		condition_clear(&map->origin, CONDITION_PORT_GROUP_CONTENDED);
	if (actions & DSM_SWITCH_DO_SWITCHED)
		report_switched(map);
	if (actions & DSM_SWITCH_DO_FAILED)
		report_failed(map);
	if (actions & DSM_SWITCH_DO_ABANDON)
		report_abandoned(map);
	if (actions & DSM_SWITCH_DO_UNNEEDED) {
		command_part_unchanged(port_switch->command, map->record->stored.name,
				       "the port group is already active/optimized");
		complete_request(port_switch, NULL);
	}
}

/* ---- the switch command ---- */

/*
 * Without @path_id, chooses the preferred group, or any standby group if the map has no usable
 * path.
 */
static const struct dsm_switch_path *choose(const struct map *map,
					    const struct dsm_switch_path *paths, size_t count,
					    const uint32_t *path_id)
{
	const struct dsm_switch_path *preferred_path = path_id ? NULL
							       : dsm_switch_preferred(paths, count);
	const bool no_active_path = map_count_usable(map, NULL) == 0;

	if (preferred_path && (preferred_path->readiness == DSM_SWITCH_READY || !no_active_path))
		return preferred_path;
	for (size_t i = 0; i < count; i++)
		if (path_id ? paths[i].id == *path_id
			    : no_active_path && paths[i].readiness == DSM_SWITCH_READY &&
				      paths[i].state == DSM_ALUA_STANDBY)
			return &paths[i];
	return preferred_path;
}

static int check_map(const struct map *map, struct fault *fault)
{
	const char *name = map->record->stored.name;
	enum dsm_reservation_state state;
	const char *obstacle = reservation_why_denied(map, &state);

	if (!map->port_switch)
		return fault_set(
			fault, -EOPNOTSUPP,
			"the LUN of map %s does not support switching port groups (explicit "
			"ALUA)",
			name);
	if (map->port_switch->command)
		return fault_set(fault, -EALREADY,
				 "a port group switch of map %s is already in progress", name);
	if (obstacle)
		return fault_set(fault, -EACCES, "this node is not allowed to switch map %s: %s",
				 name, obstacle);
	return 0;
}

int manager_map_switch(struct manager *manager, const char *name, const uint32_t *path_id,
		       const struct manager_reply *reply, struct fault *fault)
{
	struct dsm_switch_path paths[POLICY_PATHS_MAX];
	struct map *map = map_find(manager, name);
	const struct dsm_switch_path *path;
	int code;

	if (!map)
		return fault_set_cause(fault, CAUSE_MAP_NOT_FOUND, -ENOENT, "map %s not found",
				       name);
	code = check_map(map, fault);
	if (code < 0)
		return code;
	path = choose(map, paths, port_switch_paths(map, paths), path_id);
	if (!path)
		return fault_set(fault, -EINVAL,
				 path_id ? "map %s has no such path in a port group"
					 : "map %s has no preferred port group; specify a path",
				 name);
	if (path->readiness != DSM_SWITCH_READY)
		return fault_set(fault, -ENOTCONN,
				 "the path to port group %u of map %s is down, has failed or has no "
				 "registered key",
				 path->group_id, name);
	code = command_new(manager, reply, &map->port_switch->command, fault);
	if (code < 0)
		return code;
	dsm_switch_request(&map->port_switch->machine, path->group_id, manager_now_ms(manager));
	map_touch(map);
	return 0;
}
