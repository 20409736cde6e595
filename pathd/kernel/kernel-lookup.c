/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Finds sessions, and relates their disks to the loaded tables. These functions change nothing. */
#include "kernel.h"

#include <string.h>

struct kernel_session *kernel_session_find(struct plane *plane, uint32_t session_id)
{
	return session_id < PLANE_SESSIONS_MAX ? plane->sessions[session_id] : NULL;
}

struct kernel_session *kernel_session_at(struct plane *plane, const struct disk_port *port)
{
	struct kernel_session *session;

	list_for_each(session, &plane->session_list, node) {
		if (session->has_port && session->port.host == port->host &&
		    session->port.channel == port->channel && session->port.target == port->target)
			return session;
	}
	return NULL;
}

/** Callback context for kernel_maps_use_port(). */
struct port_search {
	const struct disks *disks;
	const struct disk_port *port;
};

static bool is_on_port(void *owner, dev_t device)
{
	const struct port_search *search = owner;
	struct disk disk;

	return disks_by_device(search->disks, device, &disk) &&
	       memcmp(&disk.port, search->port, sizeof(disk.port)) == 0;
}

/*
 * Considers only loaded tables. A disk in a map that is only published may still be used directly.
 */
bool kernel_maps_use_port(struct plane *plane, const struct disk_port *port)
{
	struct port_search search = { plane->disks, port };

	return dm_maps_any_device(plane->kernel_maps, is_on_port, &search);
}

struct lun_search {
	struct plane *plane;
	uint64_t lun;
};

/* Paths of a map that is not published stay active in device-mapper until I/O fails on them. */
static bool is_on_failed_session(void *owner, dev_t device)
{
	const struct lun_search *search = owner;
	const struct kernel_session *session;
	struct disk disk;

	list_for_each(session, &search->plane->session_list, node)
		if (session->has_port && session->state == KERNEL_SESSION_DOWN &&
		    disks_find(search->plane->disks, &session->port, search->lun, &disk) &&
		    disk.device == device)
			return true;
	return false;
}

bool kernel_lun_stalled(struct plane *plane, uint32_t session_id, uint64_t lun)
{
	const struct kernel_session *session = kernel_session_find(plane, session_id);
	struct lun_search search = { plane, lun };
	struct disk disk;

	return session && session->has_port &&
	       disks_find(plane->disks, &session->port, lun, &disk) && disk.device != 0 &&
	       dm_maps_stalled(plane->kernel_maps, disk.device, is_on_failed_session, &search);
}
