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
 *
 * iscsid logs in again after 2 s, and the kernel then resends the writes that it still holds. If the
 * target has dropped the key, they get a reservation conflict and fail. So the kernel returns the
 * I/O of such a session earlier, and the maps wait for the timeout instead.
 */
#include "kernel.h"

#include "base/array.h"

#define FAST_IO_FAIL_DEFAULT_S 5 /* as in multipath.conf(5) */
#define DEV_LOSS_DEFAULT_S 600U  /* likewise */
#define DEV_LOSS_MARGIN_S 5      /* our limit: the no-path timer must expire first */
#define EARLY_RETURN_S 1         /* less than the default of DefaultTime2Wait. RFC 7143, 13.15. */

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

static const struct kernel_path *listed_path(const struct dm_map *map, uint32_t session_id)
{
	for (size_t i = 0; i < map->path_count; i++)
		if (map->paths[i].listed && map->paths[i].path.session_id == session_id)
			return &map->paths[i];
	return NULL;
}

/*
 * Finds the shortest fast_io_fail_tmo and the longest dev_loss_tmo of the published maps that list
 * the session. Returns false if there is no such map.
 */
static bool combine_maps(const struct plane *plane, uint32_t session_id,
			 struct disk_port_timeouts *out)
{
	const struct dm_map *map;
	bool listed = false, loses_key = false;

	list_for_each(map, &plane->kernel_maps->all, node) {
		const uint32_t fast_s = map->spec.options.fast_io_fail_s ?: FAST_IO_FAIL_DEFAULT_S;
		const struct kernel_path *path = listed_path(map, session_id);

		if (!path)
			continue;
		listed = true;
		loses_key |= path->path.loses_key;
		if (fast_s != PLANE_FAST_IO_FAIL_OFF &&
		    (out->fast_io_fail_s == 0 || fast_s < out->fast_io_fail_s))
			out->fast_io_fail_s = fast_s;
		out->dev_loss_s = MAX_OF(out->dev_loss_s, dev_loss_of(&map->spec));
	}
	if (loses_key && out->fast_io_fail_s > EARLY_RETURN_S) {
		out->unattended_s = out->fast_io_fail_s;
		out->fast_io_fail_s = EARLY_RETURN_S;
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
	if (!session->mapped)
		session->plain.disk[0] = '\0';
	else if (!was_mapped)
		kernel_plain_disks_check(plane, session);
	if (!session->mapped || session->plain.disk[0])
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

/* ---- failures ---- */

/* Returns for how long the maps must wait before they resend the session's writes, or 0. */
static uint32_t resend_delay_s(const struct plane *plane, const struct kernel_session *session)
{
	struct disk_port_timeouts timeouts = { 0 };

	if (session->has_remote_port && session->mapped && !session->plain.disk[0])
		combine_maps(plane, session->session_id, &timeouts);
	return timeouts.unattended_s;
}

/* Each failed login is reported as an error too, but no write was sent on its connection. */
void kernel_port_on_connection_error(struct plane *plane, struct kernel_session *session)
{
	struct dm_map *map, *after;

	if (session->failed_nexus == session->nexus || resend_delay_s(plane, session) == 0)
		return;
	session->failed_nexus = session->nexus;
	list_for_each_safe(map, after, &plane->kernel_maps->all, node) {
		const struct kernel_path *path = listed_path(map, session->session_id);

		if (!path)
			continue;
		if (dm_maps_may_write("", path->device))
			dm_path_check_idle(path, session->nexus);
		if (map->spec.no_path != PLANE_NO_PATH_FAIL)
			kernel_maps_fail_lun(plane, session->session_id, path->path.lun);
	}
}

void kernel_port_on_path_busy(struct plane *plane, const struct kernel_session *session,
			      uint64_t lun)
{
	const struct kernel_path *path = dm_path_of_lun(plane->kernel_maps, session->session_id,
							lun, NULL);
	const uint32_t delay_s = resend_delay_s(plane, session);

	if (path && delay_s > 0)
		plane->events->map_writes_return(plane->owner, path->map->map_id, delay_s);
}

/*
 * A map that does not queue keeps the path until the kernel fails its I/O. Otherwise an outage of
 * all its paths would cause I/O errors even if it were shorter than fast_io_fail_tmo.
 */
void kernel_port_on_disk_blocked(struct plane *plane, struct kernel_session *session, uint64_t lun)
{
	const struct kernel_path *path;
	struct disk_port_status status;

	if (!session->has_remote_port ||
	    !disks_port_status(plane->disks, &session->port, &status) || !status.failed)
		return;
	/* There is no event if iscsid closes the connection itself, as it does after a restart. */
	kernel_port_on_connection_error(plane, session);
	path = dm_path_of_lun(plane->kernel_maps, session->session_id, lun, NULL);
	if (path && path->map->spec.no_path != PLANE_NO_PATH_FAIL)
		kernel_maps_fail_lun(plane, session->session_id, lun);
}
