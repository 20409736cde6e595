/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Returns a map's I/O from a session that stays blocked for a disk without a map.
 *
 * That I/O could fail over, and the kernel would resend it after the next login, before pathd has
 * reread the WWID and registered the reservation key. The kernel refuses to set a blocked disk
 * offline, so only deleting the path's disk returns its I/O. The probe after the login restores it.
 */
#include "kernel.h"

#include "dm/block-stats.h"
#include "util/log.h"

static bool may_have_io(struct plane *plane, const struct kernel_session *session,
			const struct disk *disk)
{
	const struct kernel_path *path = dm_path_of_lun(plane->kernel_maps, session->session_id,
							disk->lun, NULL);
	struct block_stats stats;

	/* After a restart in the outage, the path is still active in its map, and can get new I/O. */
	if (!path || !dm_map_has_device(path->map, disk->device))
		return !disks_is_plain(plane->disks, disk->device);
	block_stats_read(path->map->kernel.device.device, &stats);
	return stats.inflight > 0 || dm_maps_may_write("", disk->device);
}

void kernel_path_release(struct plane *plane, const struct kernel_session *session,
			 const struct disk *disk)
{
	if (disk->device == 0 || !may_have_io(plane, session, disk))
		return;
	log_debug("hold %u: delete %s to release the I/O of its map", session->session_id,
		  disk->name);
	disks_delete(plane->disks, &session->port, disk->lun);
}

bool kernel_path_is_releasing(void *owner, uint32_t session_id)
{
	struct plane *plane = owner;
	const struct kernel_session *session = kernel_session_find(plane, session_id);

	return session && session->has_port && disks_are_deleting(plane->disks, &session->port);
}
