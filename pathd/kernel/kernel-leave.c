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

#define LOOK_US 2000
#define UNIT_PATIENCE_MS 5000 /* our limit: wait for a table without the LUN */

enum departure_kind {
	DEPARTURE_LOGOUT,
	DEPARTURE_SESSION, /* destroy a session that is not attached */
	DEPARTURE_UNIT,
};

struct departure {
	struct list node; /* in plane->teardowns */
	enum departure_kind kind;
	uint32_t session_id;
	uint64_t lun;         /* TEARDOWN_LUN only */
	uint64_t deadline_us; /* monotonic */
	struct plane_command *first_waiting; /* commands to send once the LUN is deleted */
	struct plane_command **last_waiting;
};

static uint64_t now_us(struct plane *plane)
{
	uint64_t now = 0;

	sd_event_now(sd_event_source_get_event(plane->leave), CLOCK_MONOTONIC, &now);
	return now;
}

static bool unit_in_use(struct plane *plane, const struct kernel_session *session, uint64_t lun)
{
	struct disk disk;

	return disks_find(plane->disks, &session->port, lun, &disk) && disk.device != 0 &&
	       dm_maps_use_device(plane->kernel_maps, disk.device);
}

static bool session_in_use(struct plane *plane, const struct kernel_session *session)
{
	const size_t count = disks_luns(plane->disks, &session->port, NULL, 0);
	uint64_t *luns = calloc(count ? count : 1, sizeof(*luns));
	bool used = false;

	for (size_t i = 0; luns && i < disks_luns(plane->disks, &session->port, luns, count); i++)
		used = used || unit_in_use(plane, session, luns[i]);
	free(luns);
	return used;
}

static bool in_use(struct plane *plane, const struct departure *departure)
{
	const struct kernel_session *session = kernel_session_find(plane, departure->session_id);

	if (!session || !session->has_port)
		return false;
	/* A session that will log in again keeps its devices in the tables. */
	if (departure->kind == DEPARTURE_LOGOUT && !session->unwanted)
		return false;
	return departure->kind == DEPARTURE_UNIT ? unit_in_use(plane, session, departure->lun)
						 : session_in_use(plane, session);
}

static void log_out(struct plane *plane, struct kernel_session *session, uint32_t drain_ms)
{
	if (session->kind == PLANE_FOUND_SCSI) {
		kernel_session_down(plane, session, PLANE_DOWN_LOGOUT, NULL);
		return;
	}
	netlink_sessions_logout(plane->kernel_sessions, session->session_id, drain_ms,
				!session->unwanted);
}

static void end_session(struct plane *plane, struct kernel_session *session)
{
	uint32_t host;

	session->ending = true;
	if (session->kind == PLANE_FOUND_ISCSI &&
	    netlink_sessions_host(plane->kernel_sessions, session->session_id, &host)) {
		netlink_sessions_destroy(plane->kernel_sessions, session->session_id);
		return;
	}
	kernel_session_drop_port(plane, session);
	kernel_session_free(plane, session);
}

static void depart(struct plane *plane, const struct departure *departure)
{
	struct kernel_session *session = kernel_session_find(plane, departure->session_id);
	const uint64_t now = now_us(plane);
	const uint64_t left_us = departure->deadline_us > now ? departure->deadline_us - now : 0;

	if (!session)
		return;
	switch (departure->kind) {
	case DEPARTURE_LOGOUT:
		if (session->state != KERNEL_SESSION_DOWN)
			log_out(plane, session, (uint32_t)(left_us / 1000));
		break;
	case DEPARTURE_SESSION:
		if (session->state == KERNEL_SESSION_DOWN && session->unwanted)
			end_session(plane, session);
		break;
	case DEPARTURE_UNIT:
		if (session->has_port)
			disks_forget(plane->disks, &session->port, departure->lun);
		break;
	}
}

static void send_waiting(struct plane *plane, const struct departure *departure)
{
	struct plane_command *command = departure->first_waiting;

	while (command) {
		struct plane_command *next = command->next;

		kernel_execute(plane, command);
		command = next;
	}
}

bool kernel_leave_wait(struct plane *plane, struct plane_command *command)
{
	struct departure *departure;

	list_for_each(departure, &plane->departures, node) {
		if (departure->kind != DEPARTURE_UNIT || departure->lun != command->lun ||
		    departure->session_id != command->session_id)
			continue;
		*departure->last_waiting = command;
		departure->last_waiting = &command->next;
		return true;
	}
	return false;
}

/*
 * Destroying the session would also drop the I/O that the kernel holds. Wait for the hold, which
 * has a separate time limit.
 */
static bool holds_io(struct plane *plane, const struct departure *departure)
{
	const struct kernel_session *session = kernel_session_find(plane, departure->session_id);

	return departure->kind == DEPARTURE_SESSION && session && session->holds;
}

static struct departure *first_due(struct plane *plane)
{
	const uint64_t now = now_us(plane);
	struct departure *departure;

	list_for_each(departure, &plane->departures, node) {
		if (!holds_io(plane, departure) &&
		    (departure->deadline_us <= now || !in_use(plane, departure)))
			return departure;
	}
	return NULL;
}

void kernel_leave_soon(struct plane *plane)
{
	if (list_empty(&plane->departures))
		return;
	sd_event_source_set_time(plane->leave, now_us(plane));
	sd_event_source_set_enabled(plane->leave, SD_EVENT_ONESHOT);
}

/* Teardowns that wait for held I/O are not polled. They are checked when the I/O is released. */
static void look_again(struct plane *plane)
{
	struct departure *departure;

	list_for_each(departure, &plane->departures, node) {
		if (holds_io(plane, departure))
			continue;
		sd_event_source_set_time(plane->leave, now_us(plane) + LOOK_US);
		sd_event_source_set_enabled(plane->leave, SD_EVENT_ONESHOT);
		return;
	}
}

static void look(struct plane *plane)
{
	struct departure *departure;

	while ((departure = first_due(plane))) {
		list_remove(&departure->node);
		depart(plane, departure);
		send_waiting(plane, departure);
		free(departure);
	}
	look_again(plane);
}

int kernel_leave_on_timer(sd_event_source *source, uint64_t usec, void *owner)
{
	look(owner);
	return 0;
}

/*
 * The teardown runs in the next iteration at the earliest, so that no callback is made from within
 * a call.
 */
static void add(struct plane *plane, enum departure_kind kind, uint32_t session_id, uint64_t lun,
		uint32_t patience_ms)
{
	const struct departure wanted = {
		.kind = kind,
		.session_id = session_id,
		.lun = lun,
		.deadline_us = now_us(plane) + patience_ms * 1000ULL,
	};
	struct departure *departure = malloc(sizeof(*departure));

	if (!departure) {
		depart(plane, &wanted);
		return;
	}
	*departure = wanted;
	departure->last_waiting = &departure->first_waiting;
	list_append(&plane->departures, &departure->node);
	kernel_leave_soon(plane);
}

void kernel_session_logout(struct plane *plane, uint32_t session_id, uint32_t drain_ms)
{
	struct kernel_session *session = kernel_session_find(plane, session_id);

	if (!session || session->state == KERNEL_SESSION_DOWN)
		return;
	kernel_maps_fail_session(plane, session_id);
	add(plane, DEPARTURE_LOGOUT, session_id, 0, drain_ms);
}

void kernel_session_forget(struct plane *plane, uint32_t session_id)
{
	struct kernel_session *session = kernel_session_find(plane, session_id);

	if (!session || session->ending)
		return;
	session->unwanted = true;
	if (session->state == KERNEL_SESSION_DOWN)
		add(plane, DEPARTURE_SESSION, session_id, 0, UNIT_PATIENCE_MS);
}

static void make_no_disk(struct plane_command *waiting, uint64_t lun)
{
	for (; waiting; waiting = waiting->next)
		if (waiting->lun == lun)
			waiting->no_new_disk = true;
}

/* Commands to the LUN that are still queued must not recreate its disk. */
void kernel_unit_forget(struct plane *plane, uint32_t session_id, uint64_t lun)
{
	const struct kernel_session *session = kernel_session_find(plane, session_id);
	const struct departure *departure;

	if (!session)
		return;
	make_no_disk(session->first_waiting, lun);
	list_for_each(departure, &plane->departures, node)
		if (departure->session_id == session_id)
			make_no_disk(departure->first_waiting, lun);
	add(plane, DEPARTURE_UNIT, session_id, lun, UNIT_PATIENCE_MS);
}

void kernel_unit_forget_unused(struct plane *plane, uint32_t session_id, uint64_t lun)
{
	const struct kernel_session *session = kernel_session_find(plane, session_id);

	if (session && session->has_port)
		disks_forget_unused(plane->disks, &session->port, lun);
}

bool kernel_unit_leaves(const struct plane *plane, uint32_t session_id, uint64_t lun)
{
	const struct departure *departure;

	list_for_each(departure, &plane->departures, node)
		if (departure->kind == DEPARTURE_UNIT && departure->session_id == session_id &&
		    departure->lun == lun)
			return true;
	return false;
}

bool kernel_unit_gone(struct plane *plane, uint32_t session_id, uint64_t lun)
{
	const struct kernel_session *session = kernel_session_find(plane, session_id);

	return !kernel_unit_leaves(plane, session_id, lun) &&
	       (!session || !session->has_port || !disks_have(plane->disks, &session->port, lun));
}

void kernel_leave_now(struct plane *plane, uint32_t session_id)
{
	const struct kernel_session *session = kernel_session_find(plane, session_id);
	struct departure *departure, *after;

	list_for_each_safe(departure, after, &plane->departures, node) {
		if (departure->session_id != session_id || departure->kind != DEPARTURE_LOGOUT)
			continue;
		list_remove(&departure->node);
		free(departure);
	}
	/*
	 * The logout would have destroyed the session, and the manager does not request that again.
	 */
	if (session->unwanted && !session->ending)
		add(plane, DEPARTURE_SESSION, session_id, 0, UNIT_PATIENCE_MS);
}

void kernel_leave_free(struct plane *plane)
{
	while (!list_empty(&plane->departures)) {
		struct departure *departure = list_first(&plane->departures, struct departure, node);

		list_remove(&departure->node);
		free(departure);
	}
}
