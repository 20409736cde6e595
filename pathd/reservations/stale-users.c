/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Finds the users that prevent an unfence or a leave. The kernel does not record when a device was
 * opened, but a fenced map fails all I/O, so a user that stays is assumed to date from before the
 * fence.
 */
#include <errno.h>
#include <string.h>

#include "core/conditions.h"
#include "host/system-maps.h"
#include "maps/in-use.h"
#include "reservation.h"

/* This is false after a reboot, and if the LUN has merely lost its keys. */
static bool is_fenced(const struct cluster *cluster, const struct map_record *record,
		      uint64_t since_ms)
{
	const struct reservation *reservation = record->map ? record->map->reservation : NULL;
	struct dsm_reservation_view view;

	/* This node may not have noticed yet that the LUN has become a cluster disk. */
	if (!reservation && record->map)
		return cluster->dsm.membership == DSM_MEMBERSHIP_FENCED &&
		       key_watch_may_have_peers(record->map, since_ms);
	if (!reservation) /* a map from before the daemon started may not be adopted yet */
		return record->reservation.intent != DSM_RESERVATION_NEW &&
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

/* After a loss of the arbiter's keys, only our old key on a LUN shows that no fence covered it. */
static bool may_be_fenced(const struct cluster *cluster, const struct map_record *record,
			  uint64_t since_ms)
{
	const struct reservation *reservation = record->map ? record->map->reservation : NULL;

	if (!dsm_cluster_may_be_fenced(&cluster->dsm))
		return false;
	if (!reservation)
		return record->map ? key_watch_may_have_peers(record->map, since_ms)
				   : record->disk_mode == STORE_DISK_CLUSTER;
	return !reservation->leaving && !dsm_cluster_has_kept_key(&reservation->lun->dsm);
}

static bool holds_io(const struct map *map)
{
	struct plane_map_stats stats;

	return map && map->published &&
	       map->manager->setup.plane_ops->map_stats(map->manager->plane, map->id, false,
							&stats) &&
	       stats.queued > 0;
}

static struct plane_map_user find_user(const struct cluster *cluster,
				       const struct map_record *record)
{
	struct plane_map_user user = map_find_user(cluster->manager, record);

	if (!user.active && holds_io(record->map)) {
		user.active = true;
		strcpy(user.text, "I/O is waiting for a path");
	}
	/* After a forced removal the device exists until its last close, and a new map would reuse it. */
	if (cluster->manager->setup.plane_ops->host && user.checked_ms == UINT64_MAX &&
	    system_has_dm_device(record->stored.name)) {
		user.active = true;
		strcpy(user.text, "it was removed, but its device is still open; see `lsblk`");
	}
	return user;
}

static void check_map(const struct cluster *cluster, const struct map_record *record,
		      const struct dsm_cluster_command *command, struct fault *fault)
{
	const char *verb = command->request.op == DSM_RESERVATION_LEAVE ? "leave" : "unfence";
	const uint64_t since_ms = MAX_OF(command->phase_ms, cluster->dsm.fenced_ms);
	const bool fenced = is_fenced(cluster, record, since_ms);
	struct plane_map_user user;

	if (!fenced && (command->keeps_users || !may_be_fenced(cluster, record, since_ms)))
		return;
	user = find_user(cluster, record);
	if (user.checked_ms >= command->phase_ms && user.active)
		fault_set(
			fault, -ETXTBSY,
			"cannot %s: %smap %s is still in use (%s); reboot this node%s", verb,
			fenced ? "" : "this node may have been fenced, and ", record->stored.name,
			user.text,
			fenced ? ""
			       : " or, if no other node has taken over, unfence with --keep-users");
	else if (user.checked_ms < command->phase_ms && fault->code == 0)
		fault_set(
			fault, -ETXTBSY,
			"cannot %s: the search for users of map %s has not finished; retry the command",
			verb, record->stored.name);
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
	const struct map *map = lun->reservation->map;
	const struct map_record *record;

	lun->stale_user.code = 0;
	if (&lun->dsm == cluster->dsm.arbiter) /* a member opens all its LUNs again */
		list_for_each(record, &cluster->manager->maps->records, node)
			check_map(cluster, record, command, &lun->stale_user);
	else
		check_map(cluster, map->record, command, &lun->stale_user);
	if (command->only_if_unused)
		check_leave(map, command->phase_ms, &lun->stale_user);
	lun->dsm.stale_user = lun->stale_user.code < 0 ? lun->stale_user.text : NULL;
}

/* An unreadable LUN does not count here, because a reboot would not help it. */
static bool has_lost_key(const struct reservation *reservation)
{
	struct dsm_reservation_view view;

	dsm_reservation_view(reservation->pr, &view);
	return dsm_cluster_may_be_fenced(&reservation->map->manager->cluster->dsm) &&
	       !reservation->leaving && view.record->confirmed && view.keys_known &&
	       view.own_registrations == 0;
}

void reservation_check_users(struct reservation *reservation)
{
	struct map *map = reservation->map;
	struct plane_map_user user = { 0 };

	if (has_lost_key(reservation)) {
		reservation->key_lost_ms = reservation->key_lost_ms ?: manager_now_ms(map->manager);
		user = find_user(map->manager->cluster, map->record);
	} else {
		reservation->key_lost_ms = 0;
	}
	if (user.active && user.checked_ms >= reservation->key_lost_ms)
		condition_raise(
			&map->origin, CONDITION_POSSIBLY_FENCED,
			"this node has lost its key and may have been fenced, but the map is still in use (%s)",
			user.text);
	else
		condition_clear(&map->origin, CONDITION_POSSIBLY_FENCED);
}
