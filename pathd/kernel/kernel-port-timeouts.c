/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Fast failover on ports that pathd does not log in to: iscsid's and offload sessions, and Fibre
 * Channel. The kernel holds the I/O of a failed port until a timeout expires, so pathd shortens that
 * timeout while only maps use the port. As in kernel-hold.c, a port with a plain disk is an
 * exception, and keeps its original timeouts.
 *
 * Only sysfs is used here. The netlink commands with which kernel-hold.c releases held I/O crash
 * the kernel on transports other than iscsi_tcp, and a login with iscsid's ISID would close its
 * connection, so these ports have no write drain.
 */
#include "kernel.h"

#include "base/array.h"

#include "util/log.h"

#define FAST_IO_FAIL_DEFAULT_S 5 /* as in multipath.conf(5) */
#define DEV_LOSS_DEFAULT_S 600U  /* likewise */
#define DEV_LOSS_MARGIN_S 5      /* our limit: the no-path timer must expire first */

/* As under multipathd, the disks of a lost port remain at least as long as the map queues I/O. */
static uint32_t dev_loss_of(const struct plane_map_spec *spec)
{
	const struct plane_map_options *options = &spec->options;
	const uint32_t least_s = options->dev_loss_s ?: DEV_LOSS_DEFAULT_S;

	/* Without fast_io_fail_tmo, dev_loss_tmo is what delays the failover. */
	if (options->fast_io_fail_s == PLANE_FAST_IO_FAIL_OFF)
		return options->dev_loss_s;
	switch (spec->no_path) {
	case PLANE_NO_PATH_QUEUE:
		return PLANE_DEV_LOSS_MAX_S;
	case PLANE_NO_PATH_TIMEOUT:
		return MAX_OF(least_s, spec->no_path_timeout_ms / 1000 + DEV_LOSS_MARGIN_S);
	case PLANE_NO_PATH_FAIL:
		break;
	}
	return least_s;
}

static bool lists_session(const struct dm_map *map, uint32_t session_id)
{
	for (size_t i = 0; i < map->path_count; i++)
		if (map->paths[i].listed && map->paths[i].path.session_id == session_id)
			return true;
	return false;
}

/*
 * Finds the shortest fast_io_fail_tmo and the longest dev_loss_tmo of the published maps that list
 * the session. Returns false if there is no such map.
 */
static bool combine_maps(const struct plane *plane, uint32_t session_id,
			 struct disk_port_timeouts *out)
{
	const struct dm_map *map;
	bool listed = false;

	list_for_each(map, &plane->kernel_maps->all, node) {
		const uint32_t fast_s = map->spec.options.fast_io_fail_s ?: FAST_IO_FAIL_DEFAULT_S;

		if (!lists_session(map, session_id))
			continue;
		listed = true;
		if (fast_s != PLANE_FAST_IO_FAIL_OFF &&
		    (out->fast_io_fail_s == 0 || fast_s < out->fast_io_fail_s))
			out->fast_io_fail_s = fast_s;
		out->dev_loss_s = MAX_OF(out->dev_loss_s, dev_loss_of(&map->spec));
	}
	return listed;
}

void kernel_port_update_timeouts(struct plane *plane, struct kernel_session *session)
{
	static const struct disk_port_timeouts original;
	struct disk_port_timeouts wanted = { 0 };
	const bool was_mapped = session->mapped;
	bool listed;

	if (!session->has_remote_port)
		return;
	listed = combine_maps(plane, session->session_id, &wanted);
	session->mapped = (listed && was_mapped) || kernel_maps_use_port(plane, &session->port);
	if (session->mapped != was_mapped)
		log_debug("hold %u: %s", session->session_id,
			  session->mapped ? "a loaded table uses the port"
					  : "no map uses the port any longer");
	if (!session->mapped)
		session->plain.disk[0] = '\0';
	else if (!was_mapped)
		kernel_plain_disks_check(plane, session);
	if (!kernel_session_has_only_maps(session))
		disks_port_timeouts(plane->disks, &session->port, &original);
	else if (listed) /* the options of a pre-existing map are not known yet */
		disks_port_timeouts(plane->disks, &session->port, &wanted);
}

void kernel_port_restore_timeouts(struct plane *plane, struct kernel_session *session)
{
	if (session->has_remote_port)
		disks_port_timeouts(plane->disks, &session->port,
				    &(struct disk_port_timeouts){ 0 });
	session->has_remote_port = false;
}

bool kernel_lun_awaits_port(struct plane *plane, uint32_t session_id, uint64_t lun)
{
	const struct kernel_session *session = kernel_session_find(plane, session_id);
	struct disk_port_status status;
	struct disk disk;

	if (!session || !session->has_remote_port)
		return false;
	if (disks_find(plane->disks, &session->port, lun, &disk) && disk.state == DISK_RUNNING)
		return false;
	return disks_port_status(plane->disks, &session->port, &status) && status.failed;
}

/*
 * A map that does not queue keeps the path until the kernel fails its I/O. Otherwise an outage of
 * all its paths would cause I/O errors even if it were shorter than fast_io_fail_tmo. Its state must
 * still show the outage.
 */
void kernel_port_on_disk_changed(struct plane *plane, const struct kernel_session *session,
				 const struct disk *disk)
{
	const struct kernel_path *path;
	bool has_failed;

	if (!session->has_remote_port)
		return;
	path = dm_path_of_lun(plane->kernel_maps, session->session_id, disk->lun, NULL);
	has_failed = disk->state == DISK_BLOCKED &&
		     kernel_lun_awaits_port(plane, session->session_id, disk->lun);
	if (!path && has_failed)
		plane->events->disk_blocked(plane->owner, session->session_id, disk->lun);
	if (!path)
		return;
	if (path->map->spec.no_path != PLANE_NO_PATH_FAIL && has_failed)
		kernel_maps_fail_lun(plane, session->session_id, disk->lun);
	else
		plane->events->map_no_path_changed(plane->owner, path->map->map_id,
						   path->map->outage.no_path);
}
