/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Handles the events of the kernel's iSCSI sessions. */
#include "kernel.h"

#include <errno.h>

static void on_attached(void *owner, uint32_t session_id, uint32_t nexus, uint32_t host)
{
	struct plane *plane = owner;
	struct kernel_session *session = kernel_session_find(plane, session_id);
	const struct disk_port port = { .host = host };
	bool is_new;

	if (!session || session->state != KERNEL_SESSION_STARTING || session->nexus != nexus)
		return;
	is_new = !session->has_port;
	if (is_new)
		disks_check_host(plane->disks, host);
	kernel_session_set_port(plane, session, &port);
	if (is_new)
		kernel_login_burst_add(plane, session);
	else
		kernel_session_up(plane, session);
}

static void on_down(void *owner, uint32_t session_id, uint32_t nexus, enum plane_down reason,
		    const struct fault *fault)
{
	struct plane *plane = owner;
	struct kernel_session *session = kernel_session_find(plane, session_id);

	if (!session || session->state == KERNEL_SESSION_DOWN || session->nexus != nexus)
		return;
	if (session->removal == KERNEL_REMOVAL_REQUESTED && reason == PLANE_DOWN_LOGOUT)
		session->removal = KERNEL_REMOVAL_STARTED;
	kernel_session_down(plane, session, reason, fault);
}

static void on_gone(void *owner, uint32_t session_id)
{
	struct plane *plane = owner;
	struct kernel_session *session = kernel_session_find(plane, session_id);
	struct fault fault;
	bool had_port;

	if (!session)
		return;
	had_port = session->has_port;
	kernel_session_drop_port(plane, session);
	if (had_port) /* iscsid may have taken the session back */
		disks_check_host(plane->disks, session->port.host);
	kernel_maps_touch_session(plane, session_id);
	if (session->state == KERNEL_SESSION_DOWN) {
		if (session->removal == KERNEL_REMOVAL_STARTED)
			kernel_session_free(plane, session);
		return;
	}
	fault_set(&fault, -ENODEV, "the kernel session was removed by another program");
	kernel_session_down(plane, session, PLANE_DOWN_RESET, &fault);
}

static void on_hold_failed(void *owner, uint32_t session_id, const struct fault *fault)
{
	const struct kernel_session *session = kernel_session_find(owner, session_id);

	if (session)
		kernel_hold_failed(owner, session, fault);
}

static void on_unit_attention(void *owner, uint32_t session_id, uint64_t lun, uint8_t asc,
			      uint8_t ascq)
{
	kernel_on_unit_attention(owner, kernel_session_find(owner, session_id), lun, asc, ascq);
}

static void on_busy(void *owner, uint32_t session_id)
{
	struct kernel_session *session = kernel_session_find(owner, session_id);

	if (session)
		kernel_plain_stalls_on_busy(session);
}

const struct netlink_sessions_events kernel_sessions_events = {
	.attached = on_attached,
	.down = on_down,
	.gone = on_gone,
	.hold_failed = on_hold_failed,
	.is_releasing = kernel_path_is_releasing,
	.liveness = kernel_session_on_liveness,
	.busy = on_busy,
	.unit_attention = on_unit_attention,
	.foreign_login = kernel_on_foreign_login,
	.foreign_error = kernel_on_foreign_error,
	.usage = kernel_session_usage,
};
