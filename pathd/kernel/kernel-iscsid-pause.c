/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Delays iscsid's reconnect to a target that drops a reservation key at each login.
 *
 * iscsid logs in again after 1 to 2 s, and the kernel then resends the writes that it still holds.
 * They get a reservation conflict, which dm-multipath does not retry. So pathd pauses iscsid until
 * the writes are back in their maps. A map must not resend them before fast-io-fail-tmo, because a
 * slow write could overwrite a newer one.
 *
 * Normally recovery_tmo returns the writes at that time. If it is longer, or if the pause cannot last
 * that long, pathd deletes the disk instead.
 *
 * The pause delays every reconnect by iscsid, and must fail no other I/O. So maps wait for its end,
 * and its deadline is before the I/O of a plain disk would fail. Even a brief pause shifts iscsid's
 * attempts, and a plain disk with a short timeout has no attempt to spare. If there is such a disk,
 * the pause starts as late as possible, so that the deletion usually makes it unnecessary.
 */
#include "kernel.h"

#include <errno.h>
#include <string.h>

#include "base/array.h"
#include "base/cleanup.h"
#include "pathd/conflict.h"

#include "util/log.h"
#include "util/timer.h"

/* Our limits. */
#define CHECK_MS 100
#define LINGER_MS 200     /* a disk is offline before the kernel has emptied its queue */
#define RECONNECT_MS 5000 /* after a pause: for iscsid's own wait, the login and the probe */
#define DELETE_MS 2000    /* for the deletion of the disks */
#define PAUSE_MS 15000    /* until disks are deleted; enough for sessions that fail in turn */
#define RESTORE_MS 5000 /* in addition for a deleted disk: for the scan, udev and the table load */
#define EXTEND_STEP_MS 1000
#define SHORT_TIMEOUT_S 10 /* a plain disk with a shorter timeout cannot wait for a pause */
#define DETECT_MS 350      /* until the poll of the disk states has found a failed session */
#define START_MS 150       /* for the start of a pause */

#define ISCSID_WAIT_S 2 /* DefaultTime2Wait, RFC 7143, 13.15 */

/** A disk whose I/O the kernel holds, because its iSCSI session has failed. */
struct blocked_disk {
	const struct kernel_session *session;
	const struct disk *disk;
	const struct kernel_path *path; /* NULL if no map uses it */
	uint64_t hold_ms;               /* the session's recovery_tmo */
	bool has_plain_disk;            /* the session may have I/O without a map */
};

/** One check of all blocked disks. */
struct check {
	struct plane *plane;
	uint64_t now_ms;
	bool needs_pause;
	uint64_t deadline_ms; /* as in struct kernel_iscsid_pause */
	uint64_t delete_ms;   /* when to delete the disks that are still blocked */
	uint64_t resend_ms;   /* when the writes of all such disks may be resent */
};

static bool is_blocked(const struct disk *disk)
{
	return disk->state == DISK_BLOCKED && disk->device != 0;
}

static bool has_blocked_disk(const struct plane *plane, const struct kernel_session *session)
{
	const struct disk *disk;

	disks_for_each(disk, plane->disks, &session->port)
		if (is_blocked(disk))
			return true;
	return false;
}

/* Every disk without a map counts, because pathd notices a writer late, and a reader never. */
static bool may_have_plain_io(const struct plane *plane, const struct kernel_session *session)
{
	const struct disk *disk;

	disks_for_each(disk, plane->disks, &session->port) {
		const struct kernel_path *path =
			dm_path_of_lun(plane->kernel_maps, session->session_id, disk->lun, NULL);

		if (disk->device != 0 && (!path || path->map->create_failed))
			return true;
	}
	return session->plain.disk[0] != '\0';
}

static void visit_blocked_disks(struct check *check,
				void (*visit)(struct check *check,
					      const struct blocked_disk *blocked))
{
	const struct plane *plane = check->plane;
	struct blocked_disk blocked;

	list_for_each(blocked.session, &plane->session_list, node) {
		const struct kernel_session *session = blocked.session;
		struct disk_port_status status = { 0 };

		if (session->has_remote_port && has_blocked_disk(plane, session))
			disks_port_status(plane->disks, &session->port, &status);
		if (!status.has_sid || !status.failed)
			continue;
		blocked.hold_ms = status.hold_s * 1000ULL;
		blocked.has_plain_disk = may_have_plain_io(plane, session);
		disks_for_each(blocked.disk, plane->disks, &session->port) {
			blocked.path = dm_path_of_lun(plane->kernel_maps, session->session_id,
						      blocked.disk->lun, NULL);
			if (is_blocked(blocked.disk))
				visit(check, &blocked);
		}
	}
}

static void assess_disk(struct check *check, const struct blocked_disk *blocked)
{
	const bool is_short = blocked->hold_ms < SHORT_TIMEOUT_S * UINT64_C(1000);
	const uint64_t spare_ms = is_short ? 0 : blocked->hold_ms - RECONNECT_MS;
	const uint64_t latest_ms = MAX_OF(blocked->session->hold.since_ms + spare_ms,
					  check->now_ms);

	check->needs_pause |= blocked->path && blocked->path->path.loses_key;
	if (blocked->has_plain_disk)
		check->deadline_ms = MIN_OF(check->deadline_ms, latest_ms);
}

/* ---- maps ---- */

/* The time is rounded up, so that not every check updates the map. */
static void await_reconnect(struct dm_map *map, uint64_t from_ms)
{
	dm_map_extend_wait(map, (from_ms + RECONNECT_MS) / EXTEND_STEP_MS * EXTEND_STEP_MS +
					EXTEND_STEP_MS);
}

/* A map still waits for its session when the kernel has already returned its I/O. */
static void keep_maps_waiting(const struct check *check)
{
	struct dm_map *map;

	list_for_each(map, &check->plane->kernel_maps->all, node)
		if (map->outage.extended_ms > check->now_ms)
			await_reconnect(map, check->now_ms);
}

/* ---- returning the I/O to the maps ---- */

static uint64_t resend_delay_ms(const struct blocked_disk *blocked)
{
	const uint32_t fast_s = blocked->path->map->spec.options.fast_io_fail_s
					?: KERNEL_FAST_IO_FAIL_S;
	const uint32_t delay_s = fast_s == PLANE_FAST_IO_FAIL_OFF ? PLANE_RECOVERY_TIMEOUT_S
								  : fast_s;

	return MIN_OF(delay_s * UINT64_C(1000), blocked->hold_ms);
}

/* A write that reaches the disk after it was blocked is not sent, so it may be resent at any time. */
static void return_io(struct check *check, const struct blocked_disk *blocked)
{
	const struct disk *disk = blocked->disk;
	struct dm_map *map = blocked->path->map;
	const uint64_t delay_ms = resend_delay_ms(blocked);
	const uint64_t resend_ms = blocked->session->hold.since_ms + delay_ms;
	const bool times_out_in_pause = delay_ms == blocked->hold_ms &&
					resend_ms <= check->delete_ms;
	bool is_too_early;

	if (times_out_in_pause)
		return;
	check->resend_ms = MAX_OF(check->resend_ms, resend_ms);
	await_reconnect(map, MAX_OF(resend_ms, check->now_ms) + RESTORE_MS);
	is_too_early = check->now_ms < resend_ms && dm_maps_may_write("", disk->device);
	if (is_too_early && check->now_ms < check->delete_ms)
		return;
	if (!is_too_early || dm_map_hold(map, resend_ms))
		disks_delete_until_login(check->plane->disks, &disk->port, disk->lun);
}

static void handle_disk(struct check *check, const struct blocked_disk *blocked)
{
	if (!blocked->path)
		return;
	await_reconnect(blocked->path->map, check->now_ms);
	if (blocked->path->path.loses_key)
		return_io(check, blocked);
}

/* ---- the pause ---- */

static void log_failure(const char *reason)
{
	log_line(LOG_LEVEL_WARNING,
		 "cannot delay the reconnect by iscsid: %s; writes in flight may fail with a "
		 "reservation conflict; to prevent that, run `pathctl import`",
		 reason);
}

/* A session that still works counts too, because the same outage may be about to reach it. */
static bool has_plain_disk_with_short_timeout(const struct plane *plane)
{
	const struct kernel_session *session;

	list_for_each(session, &plane->session_list, node) {
		struct disk_port_status status = { 0 };

		if (session->has_remote_port && may_have_plain_io(plane, session))
			disks_port_status(plane->disks, &session->port, &status);
		if (status.has_sid && status.hold_s < SHORT_TIMEOUT_S)
			return true;
	}
	return false;
}

/* iscsid counts its wait in whole seconds of the same clock, from the second of the failure. */
static uint64_t choose_start_ms(const struct check *check)
{
	const uint64_t failed_s = (check->now_ms - DETECT_MS) / 1000;

	if (!has_plain_disk_with_short_timeout(check->plane))
		return check->now_ms;
	return (failed_s + ISCSID_WAIT_S) * 1000 - START_MS;
}

static bool start_pause(struct kernel_iscsid_pause *pause)
{
	const int fd = conflict_pause_iscsid();

	if (fd < 0) {
		if (fd != -ESRCH) /* the status reports that iscsid is not running */
			log_failure(strerror(-fd));
		return false;
	}
	pause->fd = fd;
	log_line(LOG_LEVEL_INFO,
		 "pausing iscsid until the kernel has returned the I/O of a failed session, "
		 "because its target drops the reservation key at each login");
	return true;
}

/* If a map cannot be held, as during a resize, the pause must go on. */
static uint64_t time_limit_ms(const struct check *check)
{
	const uint64_t wanted_ms = MAX_OF(check->delete_ms, check->resend_ms);

	return MIN_OF(wanted_ms, check->deadline_ms) + DELETE_MS;
}

static void end_pause(struct kernel_iscsid_pause *pause)
{
	closep(&pause->fd);
	*pause = (struct kernel_iscsid_pause){ .fd = -1, .timer = pause->timer };
}

static void update_pause(struct check *check)
{
	struct kernel_iscsid_pause *pause = &check->plane->iscsid_pause;
	const uint64_t now_ms = check->now_ms;
	bool must_start;

	check->deadline_ms = pause->deadline_ms ?: UINT64_MAX;
	visit_blocked_disks(check, assess_disk);
	if (check->needs_pause) {
		pause->start_ms = pause->start_ms ?: choose_start_ms(check);
		pause->needed_ms = now_ms;
	}
	must_start = check->needs_pause && pause->fd < 0 && now_ms >= pause->start_ms;
	if (pause->start_ms == 0 || (must_start && !start_pause(pause))) {
		end_pause(pause);
		return;
	}
	pause->deadline_ms = check->deadline_ms;
	check->delete_ms = MIN_OF(pause->start_ms + PAUSE_MS, check->deadline_ms);
	visit_blocked_disks(check, handle_disk);
	keep_maps_waiting(check);
	if (now_ms < MIN_OF(pause->needed_ms + LINGER_MS, time_limit_ms(check))) {
		timer_set(pause->timer, now_ms + CHECK_MS);
		if (now_ms < pause->start_ms)
			timer_set_earlier(pause->timer, pause->start_ms);
		return;
	}
	end_pause(pause);
	if (check->needs_pause)
		log_failure("the kernel has not returned the I/O in time");
}

int kernel_iscsid_pause_on_timer(sd_event_source *source, uint64_t usec, void *owner)
{
	struct check check = {
		.plane = owner,
		.now_ms = loop_now_ms(sd_event_source_get_event(source)),
	};

	update_pause(&check);
	return 0;
}

void kernel_iscsid_pause_check(struct plane *plane, struct kernel_session *session)
{
	session->hold.since_ms = loop_now_ms(sd_event_source_get_event(plane->iscsid_pause.timer));
	timer_set(plane->iscsid_pause.timer, 0);
}
