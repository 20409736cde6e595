/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Session selection for commands, and the rescan and drop commands. */
#include <errno.h>
#include <string.h>

#include "pathd/cause.h"
#include "core/command-internal.h"
#include "internal.h"
#include "maps/identity/identity.h"
#include "maps/luns/luns.h"
#include "maps/paths/paths.h"

static bool is_at(const struct nexus *nexus, const char *portal)
{
	const struct scsi_port *port = nexus_hardware_session(nexus);
	struct iscsi_address address;

	return nexus->portal[0] && iscsi_address_parse(portal, &address, NULL) == 0 &&
	       iscsi_address_equal(&address, port ? &port->session.address : nexus->address);
}

bool nexus_selected(const struct nexus *nexus, const struct manager_session_selector *which)
{
	if (which->has_session && nexus->id != which->session_id)
		return false;
	if (which->target && strcasecmp(which->target, nexus_shown_target(nexus)) != 0)
		return false;
	if (which->portal && !is_at(nexus, which->portal))
		return false;
	return which->all || which->has_session || which->target || which->portal;
}

int nexus_error_not_found(struct fault *fault)
{
	return fault_set_cause(fault, CAUSE_SESSION_NOT_FOUND, -ENOENT, "no such session");
}

int nexus_error_unmanaged(const struct nexus *nexus, struct fault *fault)
{
	if (nexus_hardware_session(nexus))
		return fault_set_cause(
			fault, CAUSE_ADAPTER_LOGIN, -EOPNOTSUPP,
			"session %u uses transport %s and belongs to iscsid or an HBA, so pathd cannot "
			"disconnect it; run `iscsiadm -m node -T %s -p %s --logout`",
			nexus->id, nexus_shown_transport(nexus), nexus_shown_target(nexus),
			nexus->portal);
	return fault_set_cause(
		fault, CAUSE_NON_ISCSI_TRANSPORT, -EOPNOTSUPP,
		"session %u is port %s of transport %s, which the kernel manages; it is not "
		"an iSCSI session of pathd",
		nexus->id, nexus->target, nexus->transport);
}

static bool is_path_of(const struct path *path, const struct path *volume)
{
	return path == volume || (path->map && path->map == volume->map);
}

/* @only: a path of the only map to check, without a scan for other LUNs; NULL: all */
static void rescan(struct nexus *nexus, const struct path *only, struct command *command)
{
	const char *name = nexus->portal[0] ? nexus->portal : nexus->target;
	struct path *path;
	struct path *after;

	if (nexus->number == 0) {
		command_part_session(command, name, NULL, nexus->id,
				     &(struct fault){ .code = -ENOTCONN, .text = "not logged in" });
		return;
	}
	if (nexus->rescan_command) /* the scan restarts and serves both commands */
		command_part_session(command, name,
				     "restarted the LUN scan of another command; "
				     "not waiting for it to finish",
				     nexus->id, NULL);
	else
		nexus->rescan_command = command_hold(command);
	list_for_each_safe(path, after, &nexus->paths, node) {
		struct dsm_path_event event = { .kind = DSM_PATH_IDENTITY_HINT };

		if (only && !is_path_of(path, only))
			continue;
		if (path->map)
			map_unhide(path->map);
		if (path_is_released(path))
			nexus->manager->setup.plane_ops->host->lun_rescan(nexus->manager->plane,
									  nexus->id, path->lun);
		path_event(path, &event);
	}
	/* The end of a probe completes the command, but a disabled path starts none. */
	if (only) {
		nexus_settle(nexus);
		return;
	}
	luns_clear_deleted(nexus);
	task_scan(nexus);
}

/* Returns a path of the map or plain disk @name, or NULL. */
static const struct path *find_volume(struct manager *manager, const char *name)
{
	struct map *map = map_find(manager, name);

	if (!map)
		return plain_disk_find(manager, name);
	return list_empty(&map->paths) ? NULL : list_first(&map->paths, struct path, in_map);
}

/* @volume: a path of the volume that @which names instead of a target, or NULL */
static bool is_to_scan(const struct nexus *nexus, struct manager_session_selector which,
		       const struct path *volume)
{
	const struct path *path;

	if (volume)
		list_for_each(path, &nexus->paths, node)
			if (is_path_of(path, volume))
				which.target = nexus_shown_target(nexus);
	return nexus_selected(nexus, &which);
}

int manager_rescan(struct manager *manager, const struct manager_session_selector *which,
		   const struct manager_reply *reply, struct fault *fault)
{
	const struct path *volume = which->target ? find_volume(manager, which->target) : NULL;
	const struct path *only = which->map_only && volume && volume->map ? volume : NULL;
	struct command *command;
	struct fault own = { 0 };
	struct nexus *nexus;
	size_t count = 0;

	if (!fault)
		fault = &own;
	list_for_each(nexus, &manager->maps->nexuses, node)
		count += is_to_scan(nexus, *which, volume);
	if (count == 0 && which->target && !which->portal && !which->has_session)
		return fault_set_cause(
			fault, CAUSE_SESSION_NOT_FOUND, -ENOENT,
			"%s is neither a volume with a path nor a target with a session; `pathctl map list` shows the maps",
			which->target);
	if (count == 0)
		return nexus_error_not_found(fault);
	command = command_new(manager, reply);
	command_await_maps(command, COMMAND_MAPS_RESIZED);
	if (only && command)
		command->only_map_id = only->map->id;
	wwids_file_read(manager);
	list_for_each(nexus, &manager->maps->nexuses, node)
		if (is_to_scan(nexus, *which, volume))
			rescan(nexus, only, command);
	command_release(command);
	return 0;
}

int manager_session_drop(struct manager *manager, uint32_t session_id, struct fault *fault)
{
	const struct nexus *nexus = nexus_by_id(manager, session_id);

	if (!nexus)
		return fault_set_cause(fault, CAUSE_SESSION_NOT_FOUND, -ENOENT,
				       "session %u not found", session_id);
	if (nexus->kind != NEXUS_ISCSI)
		return nexus_error_unmanaged(nexus, fault);
	if (nexus->number == 0)
		return fault_set(fault, -ENOTCONN, "session %u is not logged in", session_id);
	manager->setup.plane_ops->session_drop(manager->plane, session_id);
	return 0;
}
