/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Tracks the sessions of the kernel data plane: their SCSI hosts, their state changes and their
 * logins.
 */
#include "kernel.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/array.h"
#include "util/log.h"
#include "util/memory.h"
#include "host/iscsi-sessions.h"

/* ---- session table ---- */

struct kernel_session *kernel_session_get(struct plane *plane, uint32_t session_id)
{
	struct kernel_session *session = plane->sessions[session_id];

	if (session)
		return session;
	session = memory_new(sizeof(*session));
	session->session_id = session_id;
	session->last_waiting = &session->first_waiting;
	list_init(&session->burst_node);
	list_init(&session->observed_disks);
	list_append(&plane->session_list, &session->node);
	plane->sessions[session_id] = session;
	return session;
}

void kernel_session_free(struct plane *plane, struct kernel_session *session)
{
	kernel_plain_stalls_free(session);
	plane->sessions[session->session_id] = NULL;
	list_remove(&session->node);
	list_remove(&session->burst_node);
	free(session);
}

void kernel_session_drop_port(struct plane *plane, struct kernel_session *session)
{
	if (!session->has_port)
		return;
	kernel_barriers_end(plane, session);
	kernel_port_restore_timeouts(plane, session);
	if (session->claimed)
		disks_claim(plane->disks, &session->port, false);
	session->claimed = false;
	session->has_port = false;
	session->manages_timeout = false;
	session->mapped = false;
	if (session->hold.reasons != 0)
		log_debug("hold %u: end: the session no longer has a SCSI host",
			  session->session_id);
	session->hold = (struct kernel_hold){ 0 };
	session->plain = (struct kernel_plain_disks){ 0 };
	kernel_teardown_schedule(plane);
}

static bool has_direct_user(struct plane *plane, const struct disk_port *port)
{
	const struct disk *disk;

	disks_for_each(disk, plane->disks, port)
		if (disk->device != 0 &&
		    dm_maps_device_has_other_user(plane->kernel_maps, disk->device))
			return true;
	return false;
}

/*
 * An iSCSI port is claimed as a whole, unless one of its disks is used directly. Claiming a mounted
 * disk would get it unmounted.
 */
void kernel_session_set_port(struct plane *plane, struct kernel_session *session,
			     const struct disk_port *port)
{
	if (session->has_port && memcmp(&session->port, port, sizeof(*port)) == 0)
		return;
	kernel_session_drop_port(plane, session);
	session->port = *port;
	session->has_port = true;
	if (session->kind == PLANE_FOUND_ISCSI && !has_direct_user(plane, port)) {
		disks_claim(plane->disks, port, true);
		session->claimed = true;
	}
}

static uint32_t whole_seconds(uint64_t ms)
{
	return (uint32_t)((ms + 999) / 1000);
}

void kernel_session_set_timeouts(struct kernel_session *session,
				 const struct plane_session_timers *timers, bool lun_reset)
{
	session->lun_reset = lun_reset;
	session->timers = *timers;
}

static void apply_timeouts(struct plane *plane, struct kernel_session *session)
{
	const struct plane_session_timers *timers = &session->timers;
	/* Error handling gets time for an abort and, if allowed, for a LUN reset. */
	const uint64_t recover_ms = (uint64_t)timers->abort_timeout_ms * (1 + session->lun_reset);

	if (session->kind == PLANE_FOUND_ISCSI && session->has_port)
		disks_timeouts(plane->disks, &session->port,
			       timers->sets_disk_timeout ? whole_seconds(timers->command_timeout_ms)
							 : 0,
			       whole_seconds(recover_ms));
	/* A lower value would restart the kernel's timer, so it waits for the next login. */
	if (session->manages_timeout && !kernel_session_is_draining(session))
		kernel_hold_update_timeout(plane, session);
}

/* ---- states ---- */

static bool is_legal_transition(const struct kernel_session *session, enum kernel_session_state to)
{
	const enum kernel_session_state from = session->state;

	switch (to) {
	case KERNEL_SESSION_DOWN:
		return from != KERNEL_SESSION_DOWN;
	case KERNEL_SESSION_STARTING:
		return from == KERNEL_SESSION_DOWN;
	case KERNEL_SESSION_UP: /* a port without a login of pathd is up as soon as it is adopted */
		return from == KERNEL_SESSION_STARTING ||
		       (from == KERNEL_SESSION_DOWN && session->kind == PLANE_FOUND_SCSI);
	}
	return false;
}

void kernel_session_set_state(struct kernel_session *session, enum kernel_session_state state,
			      const char *why)
{
	static const char *const names[] = {
		[KERNEL_SESSION_DOWN] = "down",
		[KERNEL_SESSION_STARTING] = "starting",
		[KERNEL_SESSION_UP] = "up",
	};

	log_debug("kernel: session %u, nexus %u: %s -> %s: %s", session->session_id, session->nexus,
		  names[session->state], names[state], why);
	assert(is_legal_transition(session, state));
	session->state = state;
}

void kernel_session_up(struct plane *plane, struct kernel_session *session)
{
	kernel_session_set_state(session, KERNEL_SESSION_UP, "its queue runs");
	kernel_hold_on_up(plane, session);
	apply_timeouts(plane, session);
	kernel_session_unthrottle(plane, session);
	disks_set_online(plane->disks, &session->port);
	kernel_commands_release(plane, session);
	kernel_maps_touch_session(plane, session->session_id);
}

void kernel_session_down(struct plane *plane, struct kernel_session *session,
			 enum plane_down reason, const struct fault *fault)
{
	const uint32_t session_id = session->session_id;

	kernel_hold_on_down(plane, session);
	kernel_session_set_state(session, KERNEL_SESSION_DOWN,
				 fault ? fault->text : "no reason is known");
	list_remove(&session->burst_node);
	kernel_maps_fail_session(plane, session_id);
	kernel_liveness_on_down(plane, session, reason);
	kernel_hold_begin(plane, session, kernel_hold_timeout(plane, session),
			  plane_down_is_silent(reason, fault));
	kernel_commands_release(plane, session);
	kernel_teardown_on_down(plane, session_id);
	plane->events->session_down(plane->owner, session_id, session->nexus, reason, fault);
}

/* ---- plane_ops ---- */

int kernel_session_attach(struct plane *plane, const struct plane_session_config *config,
			  const struct iscsi_negotiated *negotiated, int fd, struct fault *fault)
{
	struct kernel_session *session = kernel_session_get(plane, config->session_id);
	int result;

	if (session->state != KERNEL_SESSION_DOWN) {
		close(fd);
		return fault_set(fault, -EBUSY, "cannot start session %u: it is already running",
				 config->session_id);
	}
	result = netlink_sessions_attach(plane->kernel_sessions, config, negotiated, fd, fault);
	if (result < 0) {
		if (!session->has_port)
			kernel_session_free(plane, session);
		return result;
	}
	session->kind = PLANE_FOUND_ISCSI;
	session->nexus = config->nexus;
	kernel_session_set_state(session, KERNEL_SESSION_STARTING, "attached after a login");
	session->target = config->target;
	session->in_login_burst = config->in_login_burst;
	session->depth = MIN_OF(config->slots, config->lun_slots);
	kernel_session_set_timeouts(session, &config->timers, config->lun_reset);
	session->removal = KERNEL_REMOVAL_NONE;
	return 0;
}

void kernel_session_retime(struct plane *plane, uint32_t session_id,
			   const struct plane_session_timers *timers)
{
	struct kernel_session *session = kernel_session_find(plane, session_id);

	if (!session || session->kind != PLANE_FOUND_ISCSI)
		return;
	/* An adopted session without maps has kept the recovery_tmo that it was found with. */
	if (timers->recovery_timeout_s != session->timers.recovery_timeout_s && session->has_port &&
	    netlink_sessions_recovery_timeout(plane->kernel_sessions, session_id) != 0)
		session->manages_timeout = true;
	kernel_session_set_timeouts(session, timers, session->lun_reset);
	apply_timeouts(plane, session);
	netlink_sessions_retime(plane->kernel_sessions, session_id, timers);
}

void kernel_session_drop(struct plane *plane, uint32_t session_id)
{
	const struct kernel_session *session = kernel_session_find(plane, session_id);

	if (session && session->kind == PLANE_FOUND_ISCSI)
		netlink_sessions_drop(plane->kernel_sessions, session_id);
	else
		kernel_session_logout(plane, session_id, 0);
}

bool kernel_session_stats(struct plane *plane, uint32_t session_id, struct plane_session_stats *out)
{
	const struct kernel_session *session = kernel_session_find(plane, session_id);
	struct disk_port_status status = { 0 };

	if (!session)
		return false;
	memset(out, 0, sizeof(*out));
	if (session->has_remote_port)
		disks_port_status(plane->disks, &session->port, &status);
	out->port_failed = status.failed;
	out->port_failed_ms = status.failed ? session->hold.since_ms : 0;
	if (session->kind == PLANE_FOUND_ISCSI)
		netlink_sessions_stats(plane->kernel_sessions, session_id, out);
	out->nexus = session->state == KERNEL_SESSION_DOWN ? 0 : session->nexus;
	if (session->has_remote_port && session->plain.disk[0]) {
		memcpy(out->plain_disk, session->plain.disk, sizeof(out->plain_disk));
		out->recovery_timeout_s = status.hold_s;
	}
	return true;
}

void kernel_session_device(struct plane *plane, uint32_t session_id, char name[32])
{
	const struct kernel_session *session = kernel_session_find(plane, session_id);

	name[0] = '\0';
	if (session && session->has_port)
		snprintf(name, 32, "host%u", session->port.host);
}

bool kernel_session_sid(struct plane *plane, uint32_t session_id, uint32_t *sid)
{
	const struct kernel_session *session = kernel_session_find(plane, session_id);
	struct disk_port_status status = { 0 };

	if (!session || session->kind == PLANE_FOUND_ISCSI)
		return session && netlink_sessions_sid(plane->kernel_sessions, session_id, sid);
	disks_port_status(plane->disks, &session->port, &status);
	*sid = status.sid;
	return status.has_sid;
}

/* Each login sets ExpStatSN, and each response advances it, including those to a path's probe. */
bool kernel_session_outage_id(struct plane *plane, uint32_t session_id, uint64_t *id)
{
	long long stat_sn;
	uint32_t sid;

	if (!kernel_session_sid(plane, session_id, &sid))
		return false;
	stat_sn = file_number(kernel_connection_read("", sid, "exp_statsn"), -1);
	*id = (uint64_t)sid << 32 | (uint32_t)stat_sn;
	return stat_sn >= 0;
}

/* ---- logins through the kernel ---- */

int kernel_login_open(struct plane *plane, uint32_t session_id, int fd,
		      const struct plane_login_events *events, void *owner, struct fault *fault)
{
	struct kernel_session *session = kernel_session_find(plane, session_id);

	if (session)
		kernel_hold_end_drain(plane, session, "a login begins");
	/* A table that is loaded during the login must omit its paths; see struct dm_maps_path. */
	kernel_maps_touch_session(plane, session_id);
	return netlink_sessions_login_open(plane->kernel_sessions, session_id, fd, events, owner,
					   fault);
}

int kernel_login_connect(struct plane *plane, const struct plane_connection *connection,
			 struct fault *fault)
{
	struct kernel_session *session =
		connection->session_id ? kernel_session_find(plane, *connection->session_id) : NULL;

	if (access("/sys/class/iscsi_transport/iser", F_OK) < 0)
		return fault_set(fault, -EOPNOTSUPP,
				 "the kernel module for iSER is not loaded; run `modprobe ib_iser`");
	if (session)
		kernel_hold_end_drain(plane, session, "a login begins");
	return netlink_sessions_connect(plane->kernel_sessions, connection, fault);
}

int kernel_login_send(struct plane *plane, uint32_t session_id, const uint8_t *pdu, size_t length)
{
	return netlink_sessions_login_send(plane->kernel_sessions, session_id, pdu, length);
}

void kernel_login_close(struct plane *plane, uint32_t session_id)
{
	netlink_sessions_login_close(plane->kernel_sessions, session_id);
}
