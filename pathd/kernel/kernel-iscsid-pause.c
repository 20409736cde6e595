/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Delays iscsid's reconnect to a target that drops a reservation key at each login.
 *
 * iscsid logs in again after 1 to 2 s, and the kernel then resends the writes that it still holds.
 * They get a reservation conflict, which dm-multipath does not retry. So pathd pauses iscsid until
 * recovery_tmo has expired and the writes are back in their maps. A shorter recovery_tmo is no
 * alternative: it races with the login, and a slow write could overwrite a newer one.
 *
 * The pause delays every reconnect by iscsid, so pathd stops it if that delay would fail I/O.
 */
#include "kernel.h"

#include <string.h>
#include <unistd.h>

#include "base/array.h"
#include "base/cleanup.h"
#include "pathd/conflict.h"

#include "util/log.h"
#include "util/timer.h"

#define CHECK_MS 100
#define LINGER_MS 200 /* our limit: a disk is offline before the kernel has emptied its queue */
#define PAUSE_MAX_MS (PLANE_ISCSID_PAUSE_MAX_S * 1000ULL)

/** What a pause does to the I/O that the kernel holds. A later value takes precedence. */
enum pause_effect {
	PAUSE_HAS_NO_EFFECT,
	PAUSE_SAVES_WRITES,
	PAUSE_FAILS_IO,
};

static bool queues_during_pause(const struct plane_map_spec *spec)
{
	return spec->no_path == PLANE_NO_PATH_QUEUE ||
	       (spec->no_path == PLANE_NO_PATH_TIMEOUT && spec->no_path_timeout_ms > PAUSE_MAX_MS);
}

static bool has_running_path(const struct plane *plane, const struct dm_map *map)
{
	struct disk disk;

	for (size_t i = 0; i < map->path_count; i++)
		if (map->paths[i].usable &&
		    disks_by_device(plane->disks, map->paths[i].device, &disk) &&
		    disk.state == DISK_RUNNING)
			return true;
	return false;
}

static enum pause_effect effect_on_lun(const struct plane *plane,
				       const struct kernel_session *session, uint64_t lun)
{
	const struct kernel_path *path = dm_path_of_lun(plane->kernel_maps, session->session_id,
							lun, NULL);
	const bool may_have_plain_io = !session->mapped || session->plain.disk[0];

	if (may_have_plain_io)
		return PAUSE_FAILS_IO;
	if (!path)
		return PAUSE_HAS_NO_EFFECT;
	if (!queues_during_pause(&path->map->spec) && !has_running_path(plane, path->map))
		return PAUSE_FAILS_IO;
	return path->path.loses_key ? PAUSE_SAVES_WRITES : PAUSE_HAS_NO_EFFECT;
}

static bool times_out_during_pause(const struct plane *plane, const struct kernel_session *session)
{
	struct disk_port_status status;

	return disks_port_status(plane->disks, &session->port, &status) && status.has_sid &&
	       status.failed && status.hold_s < PLANE_ISCSID_PAUSE_MAX_S;
}

static enum pause_effect effect_on_session(const struct plane *plane,
					   const struct kernel_session *session)
{
	enum pause_effect effect = PAUSE_HAS_NO_EFFECT;
	const struct disk *disk;

	disks_for_each(disk, plane->disks, &session->port)
		if (disk->state == DISK_BLOCKED && disk->device != 0)
			effect = MAX_OF(effect, effect_on_lun(plane, session, disk->lun));
	if (effect != PAUSE_HAS_NO_EFFECT && times_out_during_pause(plane, session))
		return effect;
	return PAUSE_HAS_NO_EFFECT;
}

static bool needs_pause(const struct plane *plane)
{
	enum pause_effect effect = PAUSE_HAS_NO_EFFECT;
	const struct kernel_session *session;

	list_for_each(session, &plane->session_list, node)
		if (session->has_remote_port)
			effect = MAX_OF(effect, effect_on_session(plane, session));
	return effect == PAUSE_SAVES_WRITES;
}

static void begin_pause(struct kernel_iscsid_pause *pause, uint64_t now_ms)
{
	const int fd = conflict_pause_iscsid();

	if (fd < 0) {
		log_line(LOG_LEVEL_NOTICE,
			 "cannot delay the reconnect by iscsid: %s; writes in flight to disks with "
			 "a reservation key may fail",
			 strerror(-fd));
		return;
	}
	pause->fd = fd;
	pause->started_ms = now_ms;
	log_line(LOG_LEVEL_INFO,
		 "pausing iscsid until the kernel has returned the I/O of a failed session, "
		 "because its target drops the reservation key at each login");
}

int kernel_iscsid_pause_on_timer(sd_event_source *source, uint64_t usec, void *owner)
{
	struct plane *plane = owner;
	struct kernel_iscsid_pause *pause = &plane->iscsid_pause;
	const uint64_t now_ms = loop_now_ms(sd_event_source_get_event(source));

	if (needs_pause(plane)) {
		pause->needed_ms = now_ms;
		if (pause->fd < 0)
			begin_pause(pause, now_ms);
	}
	if (pause->fd < 0)
		return 0;
	if (now_ms < MIN_OF(pause->needed_ms + LINGER_MS, pause->started_ms + PAUSE_MAX_MS))
		timer_set(source, now_ms + CHECK_MS);
	else
		close(take_fd(&pause->fd));
	return 0;
}

void kernel_iscsid_pause_check(struct plane *plane)
{
	timer_set(plane->iscsid_pause.timer, 0);
}
