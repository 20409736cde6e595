/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Find plain disks: disks of a session that are in use without a map. The kernel sends no
 * event when a disk comes into use, so sessions with maps are polled, and checked again when their
 * connection fails. kernel-hold.c and kernel-port-timeouts.c choose the timeouts from the result.
 */
#include "kernel.h"

#include <stdio.h>
#include <string.h>

#include "util/log.h"
#include "util/shortage.h"
#include "util/timer.h"

#define POLL_MS 5000 /* our limit: how long recovery_tmo and the status may be out of date */

enum disk_use {
	DISK_FOR_MAP,
	DISK_WITHOUT_USER, /* it has no map; a program may have it open without any visible sign */
	DISK_IN_USE,
};

static enum disk_use find_use(struct plane *plane, const struct kernel_session *session,
			      const struct disk *disk, bool probe)
{
	const struct kernel_path *path = dm_path_of_lun(plane->kernel_maps, session->session_id,
							disk->lun, NULL);

	/* The common case needs no system call. */
	if (disk->device == 0 || (path && dm_map_has_device(path->map, disk->device)))
		return DISK_FOR_MAP;
	if (!disks_is_plain(plane->disks, disk->device)) {
		disks_ignore_writes(plane->disks, disk->device);
		return DISK_FOR_MAP;
	}
	if (dm_maps_device_has_other_user(plane->kernel_maps, disk->device)) {
		disks_ignore_writes(plane->disks, disk->device);
		/* The holder may be a map whose table another thread has just loaded. */
		return disks_is_plain(plane->disks, disk->device) ? DISK_IN_USE : DISK_FOR_MAP;
	}
	/* An O_EXCL probe must not collide with the table load that is about to take the disk. */
	if (path && !path->map->create_failed)
		return DISK_FOR_MAP;
	return disks_has_hidden_user(plane->disks, disk->device, probe) ? DISK_IN_USE
									: DISK_WITHOUT_USER;
}

static void find_plain_disk(struct plane *plane, struct kernel_session *session, bool probe)
{
	const unsigned int failures = shortage_failures();
	const struct disk *disk, *found = NULL;
	bool has_any = false;
	const char *name;

	/* Visit every disk, because each check also samples the disk's write counter. */
	disks_for_each(disk, plane->disks, &session->port) {
		const enum disk_use use = find_use(plane, session, disk, probe);

		has_any |= use != DISK_FOR_MAP;
		if (use == DISK_IN_USE && !found)
			found = disk;
	}
	if (shortage_failures() != failures)
		return;
	session->plain.has_any = has_any;
	name = found ? found->name : "";
	if (strcmp(name, session->plain.disk) == 0)
		return;
	log_debug("hold %u: %s is in use without a map", session->session_id,
		  found ? name : "no disk");
	snprintf(session->plain.disk, sizeof(session->plain.disk), "%s", name);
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

/*
 * A LUN whose plain disk is in use gets no map. The disks of its new paths are then of no use, and
 * LVM ignores all disks that share a WWID, so it would lose the volume group. The job that tries to
 * create the map therefore removes them (dm/job.c). The functions below select and restore them.
 */

static const struct disk_port *port_of(struct plane *plane, const struct kernel_path *path)
{
	const struct kernel_session *session = kernel_session_find(plane, path->path.session_id);

	return session && session->has_port ? &session->port : NULL;
}

static bool has_older_disk(const struct dm_map *map, const struct kernel_path *path)
{
	for (size_t i = 0; i < map->path_count; i++)
		if (&map->paths[i] != path && map->paths[i].device != 0 &&
		    map->paths[i].sequence <= path->sequence)
			return true;
	return false;
}

static enum path_disk classify(struct plane *plane, const struct dm_map *map,
			       const struct kernel_path *path)
{
	const struct disk_port *port = port_of(plane, path);
	const uint64_t lun = path->path.lun;

	if (!port)
		return PATH_DISK_KEPT;
	if (path->device == 0)
		return disks_is_unbound(plane->disks, port, lun) ? PATH_DISK_REMOVED
								 : PATH_DISK_KEPT;
	if (map->create_failed && has_older_disk(map, path) &&
	    disks_is_new(plane->disks, port, lun))
		return PATH_DISK_REMOVABLE;
	return PATH_DISK_KEPT;
}

/* Without a usable path, no job tries to create the map, so the users are checked here. */
static bool needs_removed_disks(struct plane *plane, const struct dm_map *map)
{
	if (map->kernel.device.exists || map->spec.options.allow_direct_use)
		return true;
	if (plane->kernel_maps->adopting) /* the path whose disk is in use may not be adopted yet */
		return false;
	for (size_t i = 0; i < map->path_count; i++) {
		const struct kernel_path *path = &map->paths[i];

		if (dm_map_path_is_active(path) ||
		    (path->device != 0 &&
		     dm_maps_device_has_other_user(plane->kernel_maps, path->device)))
			return false;
	}
	return true;
}

void kernel_new_disks_update(struct plane *plane, struct dm_map *map)
{
	for (size_t i = 0; i < map->path_count; i++)
		map->paths[i].disk = classify(plane, map, &map->paths[i]);
	if (!dm_map_has_removed_disk(map))
		return;
	timer_set_earlier(plane->plain_poll,
			  loop_now_ms(sd_event_source_get_event(plane->plain_poll)) + POLL_MS);
	if (!needs_removed_disks(plane, map))
		return;
	/* The sd driver sends commands to a new disk, so its session must be up. */
	for (size_t i = 0; i < map->path_count; i++)
		if (map->paths[i].disk == PATH_DISK_REMOVED && map->paths[i].reachable)
			disks_bind(plane->disks, port_of(plane, &map->paths[i]),
				   map->paths[i].path.lun);
}

static void poll_removed_disks(struct plane *plane)
{
	struct dm_map *map;

	list_for_each(map, &plane->kernel_maps->all, node)
		if (dm_map_has_removed_disk(map) && !map->kernel.device.exists)
			kernel_map_touch(plane, map);
}

int kernel_plain_disks_on_timer(sd_event_source *source, uint64_t usec, void *owner)
{
	struct plane *plane = owner;
	struct kernel_session *session;

	poll_removed_disks(plane);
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
