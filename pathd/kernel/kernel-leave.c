/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Tears down sessions and LUNs, but only after the maps have stopped using their devices. This lets
 * I/O in flight complete, and ensures that no table refers to a deleted device. The wait has a time
 * limit.
 */
#include "kernel.h"

#include <errno.h>
#include <stdlib.h>
#include <time.h>

#include "util/memory.h"

#define POLL_INTERVAL_US 2000
#define TEARDOWN_TIMEOUT_MS 5000 /* our limit: wait for a table without the LUN */

enum teardown_kind {
	TEARDOWN_LOGOUT,
	TEARDOWN_SESSION, /* destroy a session that is not attached */
	TEARDOWN_LUN,
};

struct teardown {
	struct list node; /* in plane->teardowns */
	enum teardown_kind kind;
	uint32_t session_id;
	uint64_t lun;                        /* TEARDOWN_LUN only */
	uint64_t deadline_us;                /* monotonic */
	struct plane_command *first_waiting; /* commands to send once the LUN is deleted */
	struct plane_command **last_waiting;
};

static uint64_t now_us(struct plane *plane)
{
	uint64_t now = 0;

	sd_event_now(sd_event_source_get_event(plane->teardown_timer), CLOCK_MONOTONIC, &now);
	return now;
}

static bool lun_in_use(struct plane *plane, const struct kernel_session *session, uint64_t lun)
{
	struct disk disk;

	return disks_find(plane->disks, &session->port, lun, &disk) && disk.device != 0 &&
	       dm_maps_use_device(plane->kernel_maps, disk.device);
}

static bool session_in_use(struct plane *plane, const struct kernel_session *session)
{
	const struct disk *disk;

	disks_for_each(disk, plane->disks, &session->port)
		if (lun_in_use(plane, session, disk->lun))
			return true;
	return false;
}

static bool in_use(struct plane *plane, const struct teardown *teardown)
{
	const struct kernel_session *session = kernel_session_find(plane, teardown->session_id);

	if (!session || !session->has_port)
		return false;
	/* A session that will log in again keeps its devices in the tables. */
	if (teardown->kind == TEARDOWN_LOGOUT && session->removal == KERNEL_REMOVAL_NONE)
		return false;
	return teardown->kind == TEARDOWN_LUN ? lun_in_use(plane, session, teardown->lun)
					      : session_in_use(plane, session);
}

static void log_out(struct plane *plane, struct kernel_session *session, uint32_t drain_ms)
{
	netlink_sessions_logout(plane->kernel_sessions, session->session_id, drain_ms,
				session->removal == KERNEL_REMOVAL_NONE);
}

static void destroy_session(struct plane *plane, struct kernel_session *session)
{
	uint32_t host;

	session->removal = KERNEL_REMOVAL_STARTED;
	if (session->kind == PLANE_FOUND_ISCSI &&
	    netlink_sessions_host(plane->kernel_sessions, session->session_id, &host)) {
		netlink_sessions_destroy(plane->kernel_sessions, session->session_id);
		return;
	}
	kernel_session_drop_port(plane, session);
	kernel_session_free(plane, session);
}

static void run_teardown(struct plane *plane, const struct teardown *teardown)
{
	struct kernel_session *session = kernel_session_find(plane, teardown->session_id);
	const uint64_t now = now_us(plane);
	const uint64_t left_us = teardown->deadline_us > now ? teardown->deadline_us - now : 0;

	if (!session)
		return;
	switch (teardown->kind) {
	case TEARDOWN_LOGOUT:
		if (session->state != KERNEL_SESSION_DOWN)
			log_out(plane, session, (uint32_t)(left_us / 1000));
		break;
	case TEARDOWN_SESSION:
		if (session->state == KERNEL_SESSION_DOWN &&
		    session->removal != KERNEL_REMOVAL_NONE)
			destroy_session(plane, session);
		break;
	case TEARDOWN_LUN:
		if (session->has_port)
			disks_delete(plane->disks, &session->port, teardown->lun);
		break;
	}
}

static void send_waiting(struct plane *plane, const struct teardown *teardown)
{
	struct plane_command *command = teardown->first_waiting;

	while (command) {
		struct plane_command *next = command->next;

		kernel_execute(plane, command);
		command = next;
	}
}

bool kernel_teardown_defer_command(struct plane *plane, struct plane_command *command)
{
	struct teardown *teardown;

	list_for_each(teardown, &plane->teardowns, node) {
		if (teardown->kind != TEARDOWN_LUN || teardown->lun != command->lun ||
		    teardown->session_id != command->session_id)
			continue;
		*teardown->last_waiting = command;
		teardown->last_waiting = &command->next;
		return true;
	}
	return false;
}

/*
 * Destroying the session would also drop the I/O that the kernel holds. Wait for the hold, which
 * has a separate time limit.
 */
static bool holds_io(struct plane *plane, const struct teardown *teardown)
{
	const struct kernel_session *session = kernel_session_find(plane, teardown->session_id);

	return teardown->kind == TEARDOWN_SESSION && session && kernel_session_is_draining(session);
}

static struct teardown *first_due(struct plane *plane)
{
	const uint64_t now = now_us(plane);
	struct teardown *teardown;

	list_for_each(teardown, &plane->teardowns, node) {
		if (!holds_io(plane, teardown) &&
		    (teardown->deadline_us <= now || !in_use(plane, teardown)))
			return teardown;
	}
	return NULL;
}

/* Teardowns that wait for held I/O are not polled. They are checked when the I/O is released. */
static void schedule_poll(struct plane *plane)
{
	struct teardown *teardown;

	list_for_each(teardown, &plane->teardowns, node) {
		if (holds_io(plane, teardown))
			continue;
		sd_event_source_set_time(plane->teardown_timer, now_us(plane) + POLL_INTERVAL_US);
		sd_event_source_set_enabled(plane->teardown_timer, SD_EVENT_ONESHOT);
		return;
	}
}

static void run_due_teardowns(struct plane *plane)
{
	struct teardown *teardown;

	while ((teardown = first_due(plane))) {
		list_remove(&teardown->node);
		run_teardown(plane, teardown);
		send_waiting(plane, teardown);
		free(teardown);
	}
	schedule_poll(plane);
}

int kernel_teardown_on_timer(sd_event_source *source, uint64_t usec, void *owner)
{
	run_due_teardowns(owner);
	return 0;
}

/*
 * The teardown runs in the next iteration at the earliest, so that no callback is made from within
 * a call.
 */
static void add_teardown(struct plane *plane, enum teardown_kind kind, uint32_t session_id,
			 uint64_t lun, uint32_t timeout_ms)
{
	const struct teardown wanted = {
		.kind = kind,
		.session_id = session_id,
		.lun = lun,
		.deadline_us = now_us(plane) + timeout_ms * 1000ULL,
	};
	struct teardown *teardown = memory_new(sizeof(*teardown));

	*teardown = wanted;
	teardown->last_waiting = &teardown->first_waiting;
	list_append(&plane->teardowns, &teardown->node);
	kernel_teardown_schedule(plane);
}

void kernel_session_logout(struct plane *plane, uint32_t session_id, uint32_t drain_ms)
{
	struct kernel_session *session = kernel_session_find(plane, session_id);

	if (!session || session->state == KERNEL_SESSION_DOWN)
		return;
	kernel_maps_fail_session(plane, session_id);
	add_teardown(plane, TEARDOWN_LOGOUT, session_id, 0, drain_ms);
}

void kernel_session_discard(struct plane *plane, uint32_t session_id)
{
	struct kernel_session *session = kernel_session_find(plane, session_id);

	if (!session || session->removal == KERNEL_REMOVAL_STARTED)
		return;
	session->removal = KERNEL_REMOVAL_REQUESTED;
	/* No logout follows for such a port, and the next port may have its address. */
	if (session->kind == PLANE_FOUND_SCSI) {
		if (session->state != KERNEL_SESSION_DOWN)
			kernel_session_set_state(session, KERNEL_SESSION_DOWN, "discarded");
		kernel_session_drop_port(plane, session);
	}
	if (session->state == KERNEL_SESSION_DOWN)
		add_teardown(plane, TEARDOWN_SESSION, session_id, 0, TEARDOWN_TIMEOUT_MS);
}

static void forbid_new_disk(struct plane_command *waiting, uint64_t lun)
{
	for (; waiting; waiting = waiting->next)
		if (waiting->lun == lun)
			waiting->no_new_disk = true;
}

/* Commands to the LUN that are still queued must not recreate its disk. */
void kernel_lun_delete(struct plane *plane, uint32_t session_id, uint64_t lun)
{
	const struct kernel_session *session = kernel_session_find(plane, session_id);
	const struct teardown *teardown;

	if (!session)
		return;
	forbid_new_disk(session->first_waiting, lun);
	list_for_each(teardown, &plane->teardowns, node)
		if (teardown->session_id == session_id)
			forbid_new_disk(teardown->first_waiting, lun);
	add_teardown(plane, TEARDOWN_LUN, session_id, lun, TEARDOWN_TIMEOUT_MS);
}

void kernel_lun_delete_unused(struct plane *plane, uint32_t session_id, uint64_t lun)
{
	const struct kernel_session *session = kernel_session_find(plane, session_id);

	if (session && session->has_port)
		disks_delete_unused(plane->disks, &session->port, lun);
}

bool kernel_lun_is_deleting(const struct plane *plane, uint32_t session_id, uint64_t lun)
{
	const struct teardown *teardown;

	list_for_each(teardown, &plane->teardowns, node)
		if (teardown->kind == TEARDOWN_LUN && teardown->session_id == session_id &&
		    teardown->lun == lun)
			return true;
	return false;
}

bool kernel_lun_is_gone(struct plane *plane, uint32_t session_id, uint64_t lun)
{
	const struct kernel_session *session = kernel_session_find(plane, session_id);

	return !kernel_lun_is_deleting(plane, session_id, lun) &&
	       (!session || !session->has_port || !disks_have(plane->disks, &session->port, lun));
}

void kernel_teardown_on_down(struct plane *plane, uint32_t session_id)
{
	const struct kernel_session *session = kernel_session_find(plane, session_id);
	struct teardown *teardown, *after;

	list_for_each_safe(teardown, after, &plane->teardowns, node) {
		if (teardown->session_id != session_id || teardown->kind != TEARDOWN_LOGOUT)
			continue;
		list_remove(&teardown->node);
		free(teardown);
	}
	/*
	 * The logout would have destroyed the session, and the manager does not request that again.
	 */
	if (session->removal == KERNEL_REMOVAL_REQUESTED)
		add_teardown(plane, TEARDOWN_SESSION, session_id, 0, TEARDOWN_TIMEOUT_MS);
}

void kernel_teardown_free(struct plane *plane)
{
	for (struct teardown *teardown;
	     (teardown = list_pop(&plane->teardowns, struct teardown, node));)
		free(teardown);
}
