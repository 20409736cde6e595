/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Find plain disks: disks of a session that are in use without a map. The kernel sends no
 * event when a disk comes into use, so sessions with maps are polled, and checked again when their
 * connection fails. kernel-hold.c and kernel-port-timeouts.c choose the timeouts from the result.
 */
#include "kernel.h"

#include <stdio.h>

#include "util/shortage.h"
#include "util/timer.h"

#define POLL_MS 5000 /* our limit: how long recovery_tmo and the status may be out of date */

static bool is_in_use(struct plane *plane, const struct kernel_session *session,
		      const struct disk *disk, bool probe)
{
	const struct kernel_path *path = dm_path_of_lun(plane->kernel_maps, session->session_id,
							disk->lun, NULL);

	/* The common case needs no system call. */
	if (path && dm_map_has_device(path->map, disk->device))
		return false;
	if (!disks_is_plain(plane->disks, disk->device)) {
		disks_ignore_writes(plane->disks, disk->device);
		return false;
	}
	if (dm_maps_device_held(plane->kernel_maps, disk->device)) {
		disks_ignore_writes(plane->disks, disk->device);
		/* The holder may be a map whose table another thread has just loaded. */
		return disks_is_plain(plane->disks, disk->device);
	}
	/* An O_EXCL probe must not collide with the table load that is about to take the disk. */
	if (path && !path->map->create_failed)
		return false;
	return disks_has_hidden_user(plane->disks, disk->device, probe);
}

static void find_plain_disk(struct plane *plane, struct kernel_session *session, bool probe)
{
	const unsigned int failures = shortage_failures();
	const struct disk *disk, *found = NULL;

	/* Visit every disk, because each check also samples the disk's write counter. */
	disks_for_each(disk, plane->disks, &session->port)
		if (disk->device != 0 && is_in_use(plane, session, disk, probe) && !found)
			found = disk;
	if (shortage_failures() == failures)
		snprintf(session->plain.disk, sizeof(session->plain.disk), "%s",
			 found ? found->name : "");
}

void kernel_plain_disks_check(struct plane *plane, struct kernel_session *session)
{
	find_plain_disk(plane, session, false);
	timer_set_earlier(plane->plain_poll,
			  loop_now_ms(sd_event_source_get_event(plane->plain_poll)) + POLL_MS);
}

void kernel_plain_disks_ignore_writes(struct plane *plane, const struct kernel_session *session)
{
	const struct disk *disk;

	disks_for_each(disk, plane->disks, &session->port)
		if (disk->device != 0)
			disks_ignore_writes(plane->disks, disk->device);
}

int kernel_plain_disks_on_timer(sd_event_source *source, uint64_t usec, void *owner)
{
	struct plane *plane = owner;
	struct kernel_session *session;

	list_for_each(session, &plane->session_list, node) {
		if (!session->mapped)
			continue;
		timer_set(source, loop_now_ms(sd_event_source_get_event(source)) + POLL_MS);
		if (session->state != KERNEL_SESSION_UP)
			continue;
		find_plain_disk(plane, session, true);
		if (session->kind == PLANE_FOUND_SCSI)
			kernel_port_update_timeouts(plane, session);
		else
			kernel_hold_update_timeout(plane, session);
	}
	return 0;
}
