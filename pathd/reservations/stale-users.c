/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Finds the users that prevent an unfence or a leave. The kernel does not record when a device was
 * opened, but a fenced map fails all I/O, so a user that stays is assumed to date from before the
 * fence.
 */
#include <errno.h>
#include <string.h>

#include "host/system-maps.h"
#include "maps/in-use.h"
#include "reservation.h"

/* This is false after a reboot, and if the LUN has merely lost its keys. */
static bool is_fenced(const struct cluster *cluster, const struct map_record *record)
{
	const struct reservation *reservation = record->map ? record->map->reservation : NULL;
	struct dsm_reservation_view view;

	if (!reservation) /* a map from before the daemon started may not be adopted yet */
		return !record->map && record->reservation.intent != DSM_RESERVATION_NEW &&
		       cluster->dsm.membership == DSM_MEMBERSHIP_FENCED;
	if (reservation->leaving)
		return false;
	dsm_reservation_view(reservation->pr, &view);
	if (cluster->dsm.has_arbiter)
		return cluster->dsm.membership == DSM_MEMBERSHIP_FENCED ||
		       view.state == DSM_RESERVATION_STATE_FENCED;
	return view.record->intent == DSM_RESERVATION_FENCED &&
	       strcmp(view.record->boot_id, cluster->dsm.boot_id) == 0;
}

static void check_map(const struct cluster *cluster, const struct map_record *record,
		      uint64_t since_ms, struct fault *fault)
{
	struct plane_map_user user;

	if (!is_fenced(cluster, record))
		return;
	user = map_find_user(cluster->manager, record);
	/* After a forced removal the device exists until its last close, and a new map would reuse it. */
	if (cluster->manager->setup.plane_ops->host && user.checked_ms == UINT64_MAX &&
	    system_has_dm_device(record->stored.name)) {
		user.active = true;
		strcpy(user.text, "it was removed, but its device is still open; see `lsblk`");
	}
	if (user.checked_ms >= since_ms && user.active)
		fault_set(fault, -ETXTBSY,
			  "cannot unfence: map %s is still in use (%s); reboot this node",
			  record->stored.name, user.text);
	else if (user.checked_ms < since_ms && fault->code == 0)
		fault_set(
			fault, -ETXTBSY,
			"cannot unfence: the search for users of map %s has not finished; retry the command",
			record->stored.name);
}

static void check_leave(const struct map *map, uint64_t since_ms, struct fault *fault)
{
	const struct plane_map_user user = map_find_user(map->manager, map->record);

	if (user.checked_ms < since_ms)
		fault_set(
			fault, -ETXTBSY,
			"cannot unregister this node's key: the search for users of map %s has not "
			"finished; retry the command",
			map->record->stored.name);
	else if (user.active)
		fault_set(fault, -ETXTBSY,
			  "cannot unregister this node's key: map %s is in use (%s), and would "
			  "lose access to its LUN",
			  map->record->stored.name, user.text);
}

void cluster_find_stale_user(const struct cluster *cluster, struct cluster_lun *lun,
			     const struct dsm_cluster_command *command)
{
	const uint64_t since_ms = command->phase_ms; /* earlier searches are out of date */
	const struct map_record *record;

	lun->stale_user.code = 0;
	if (command->request.op == DSM_RESERVATION_LEAVE) {
		check_leave(lun->reservation->map, since_ms, &lun->stale_user);
	} else if (&lun->dsm == cluster->dsm.arbiter) { /* a member opens all its LUNs again */
		list_for_each(record, &cluster->manager->maps->records, node)
			check_map(cluster, record, since_ms, &lun->stale_user);
	} else {
		check_map(cluster, lun->reservation->map->record, since_ms, &lun->stale_user);
	}
	lun->dsm.stale_user = lun->stale_user.code < 0 ? lun->stale_user.text : NULL;
}
