/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The reboot rule covers the LUNs that pathd has watched while it could notice a fence. Any other
 * LUN may have been in use before reservations were enabled, or as a plain disk. If other nodes have
 * reserved it, the first registration therefore waits until it has no users. A reboot is not
 * required, because a disk that is mounted at every boot would cause a reboot loop.
 */
#include "internal.h"

#define IDLE_POLL_MS 2000 /* our limit: how often to search while no command waits */

enum dsm_old_users old_users_of(const struct dsm_cluster_lun *lun)
{
	return lun->was_plain || lun->users_accepted || lun->scsi2 ? DSM_OLD_USERS_NONE
								   : lun->old_users;
}

static bool is_needed(const struct dsm_cluster_lun *lun)
{
	struct dsm_reservation_view view;

	if (!lun->pr || old_users_of(lun) == DSM_OLD_USERS_NONE)
		return false;
	dsm_reservation_view(lun->pr, &view);
	return view.snapshot->need == DSM_NEED_NO_USERS;
}

static bool act(struct dsm_cluster_action *action, enum dsm_cluster_action_kind kind,
		struct dsm_cluster_lun *lun)
{
	*action = (struct dsm_cluster_action){ .kind = kind, .lun = lun };
	return true;
}

bool old_users_next(struct dsm_cluster *cluster, struct dsm_cluster_lun *lun,
		    struct dsm_cluster_action *action)
{
	const bool is_urgent = lun->queued != 0 || lun->old_users == DSM_OLD_USERS_UNKNOWN;
	const uint64_t delay_ms = is_urgent ? CLUSTER_POLL_MS : IDLE_POLL_MS;

	if (!is_needed(lun)) {
		lun->search_ms = 0;
		return false;
	}
	if (lun->search_ms == 0 || cluster_has_reached(cluster, lun->user_ms + delay_ms)) {
		lun->search_ms = lun->search_ms ?: cluster->now_ms;
		lun->user_ms = cluster->now_ms;
		return act(action, DSM_CLUSTER_FIND_USER, lun);
	}
	if (lun->found == lun->old_users || lun->found == DSM_OLD_USERS_UNKNOWN)
		return false;
	lun->old_users = lun->found;
	return act(action, DSM_CLUSTER_CONFIGURE, lun);
}
