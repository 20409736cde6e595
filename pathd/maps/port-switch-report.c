/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Reports port group switches, and completes a pending `pathctl map switch` command. */
#include <errno.h>

#include "base/cleanup.h"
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
		  "cannot switch to port group %u: its paths were lost, or the LUN was not ready "
		  "for one minute (in transition, not responding, or with unacknowledged writes)",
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
				"stopped switching port groups: the LUN repeatedly moves to a port "
				"group to which this host has no usable path, probably because "
				"another host switches it");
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
