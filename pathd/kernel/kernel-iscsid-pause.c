/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Delays iscsid's reconnect to a target that drops a reservation key at each login.
 *
 * iscsid logs in again after 1 to 2 s, and the kernel then resends the writes that it still holds.
 * They get a reservation conflict, which dm-multipath does not retry. So pathd pauses iscsid until
 * recovery_tmo has expired and the writes are back in their maps. A shorter recovery_tmo is no
 * alternative: it races with the login, and a slow write could overwrite a newer one.
 *
 * The pause delays every reconnect by iscsid, so its deadline is before other I/O would fail.
 */
#include "kernel.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "base/array.h"
#include "base/cleanup.h"
#include "pathd/conflict.h"

#include "util/log.h"
#include "util/timer.h"

/* Our limits. */
#define CHECK_MS 100
#define LINGER_MS 200      /* a disk is offline before the kernel has emptied its queue */
#define RECONNECT_MS 5000  /* after a pause: for iscsid's own wait, the login and the probe */
#define PAUSE_MAX_MS 30000 /* if sessions fail in turn; half of a cluster disk's no-path timeout */
#define UNLIMITED_MS UINT64_MAX

/** The I/O that the kernel holds for failed sessions. */
struct held_io {
	bool needs_pause;
	uint64_t timeout_ms; /* the shortest outage that fails I/O which does not need the pause */
};

/* A path that has just returned counts too, because its probe is shorter than the pause. */
static bool has_running_disk(const struct plane *plane, const struct dm_map *map)
{
	struct disk disk;

	for (size_t i = 0; i < map->path_count; i++)
		if (map->paths[i].listed &&
		    disks_by_device(plane->disks, map->paths[i].device, &disk) &&
		    disk.state == DISK_RUNNING)
			return true;
	return false;
}

static uint64_t map_timeout_ms(const struct plane *plane, const struct dm_map *map,
			       uint64_t hold_ms)
{
	if (map->spec.no_path == PLANE_NO_PATH_QUEUE || has_running_disk(plane, map))
		return UNLIMITED_MS;
	return map->spec.no_path == PLANE_NO_PATH_TIMEOUT ? map->spec.no_path_timeout_ms : hold_ms;
}

static void add_blocked_lun(const struct plane *plane, const struct kernel_session *session,
			    uint64_t lun, uint32_t hold_s, struct held_io *held)
{
	const struct kernel_path *path = dm_path_of_lun(plane->kernel_maps, session->session_id,
							lun, NULL);
	const bool may_have_plain_io = !session->mapped || session->plain.disk[0];
	const uint64_t hold_ms = hold_s * 1000ULL;

	if (may_have_plain_io)
		held->timeout_ms = MIN_OF(held->timeout_ms, hold_ms);
	if (!path)
		return;
	if (path->path.loses_key && hold_s <= PLANE_PAUSE_FAST_IO_FAIL_MAX_S)
		held->needs_pause = true;
	else
		held->timeout_ms = MIN_OF(held->timeout_ms,
					  map_timeout_ms(plane, path->map, hold_ms));
}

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

static struct held_io find_held_io(const struct plane *plane)
{
	struct held_io held = { .timeout_ms = UNLIMITED_MS };
	const struct kernel_session *session;
	const struct disk *disk;

	list_for_each(session, &plane->session_list, node) {
		struct disk_port_status status = { 0 };

		if (session->has_remote_port && has_blocked_disk(plane, session))
			disks_port_status(plane->disks, &session->port, &status);
		if (!status.has_sid || !status.failed)
			continue;
		disks_for_each(disk, plane->disks, &session->port)
			if (is_blocked(disk))
				add_blocked_lun(plane, session, disk->lun, status.hold_s, &held);
	}
	return held;
}

static uint64_t longest_pause_ms(const struct held_io *held)
{
	if (held->timeout_ms <= RECONNECT_MS)
		return 0;
	return MIN_OF(held->timeout_ms - RECONNECT_MS, (uint64_t)PAUSE_MAX_MS);
}

static void log_failure(const char *reason)
{
	log_line(LOG_LEVEL_WARNING,
		 "cannot delay the reconnect by iscsid: %s; writes in flight may fail with a "
		 "reservation conflict; to prevent that, run `pathctl import`",
		 reason);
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
	pause->deadline_ms = UNLIMITED_MS;
	log_line(LOG_LEVEL_INFO,
		 "pausing iscsid until the kernel has returned the I/O of a failed session, "
		 "because its target drops the reservation key at each login");
	return true;
}

int kernel_iscsid_pause_on_timer(sd_event_source *source, uint64_t usec, void *owner)
{
	struct plane *plane = owner;
	struct kernel_iscsid_pause *pause = &plane->iscsid_pause;
	const uint64_t now_ms = loop_now_ms(sd_event_source_get_event(source));
	const struct held_io held = find_held_io(plane);

	if (pause->fd < 0 && (!held.needs_pause || !start_pause(pause)))
		return 0;
	if (held.needs_pause)
		pause->needed_ms = now_ms;
	pause->deadline_ms = MIN_OF(pause->deadline_ms, now_ms + longest_pause_ms(&held));
	if (now_ms < MIN_OF(pause->needed_ms + LINGER_MS, pause->deadline_ms)) {
		timer_set(source, now_ms + CHECK_MS);
		return 0;
	}
	close(take_fd(&pause->fd));
	if (held.needs_pause)
		log_failure("other disks cannot wait any longer for their sessions");
	return 0;
}

void kernel_iscsid_pause_check(struct plane *plane)
{
	timer_set(plane->iscsid_pause.timer, 0);
}
