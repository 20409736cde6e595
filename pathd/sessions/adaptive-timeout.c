/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Adaptive path-timeout. Some targets send nothing on a connection, not even a NOP-In, while a slow
 * disk executes a write, flush or read from it. If that takes longer than path-timeout, the command
 * would be interrupted and retried indefinitely. So if the retried commands of a map cause another
 * timeout, the map's timeout is doubled.
 */
#include "write-drain.h"

#include "base/array.h"
#include "util/timer.h"

#define DECAY_INTERVAL_MS 5000 /* our choice: check interval while a map has an extended timeout */

/* Updates the session's path-timeout, which is the longest timeout among its maps. */
static void update_session_timeout(struct session *session)
{
	if (session->nexus.number != 0 &&
	    session_timers(session).path_timeout_ms != session->path_timeout_ms)
		session_apply_timers(session);
}

static void warn_timeout_extended(struct map *map, uint32_t timeout_ms)
{
	char text[160];

	snprintf(text, sizeof(text),
		 "retried commands timed out again; a disk on the target may be slow: "
		 "extending path-timeout beyond %u ms",
		 timeout_ms);
	map_note(map, text);
	map_event(map, EVENT_PATH_TIMEOUT_EXTENDED, MANAGER_EVENT_WARNING, "%s", text);
}

static void update_all_timeouts(struct manager *manager)
{
	struct session *session;

	list_for_each(session, &manager->sessions, node)
		update_session_timeout(session);
}

static int on_decay_timer(sd_event_source *source, uint64_t usec, void *owner)
{
	struct manager *manager = owner;
	const uint64_t now_ms = manager_now_ms(manager);
	bool shorter = false;
	bool again = false;
	struct map *map;

	list_for_each(map, &manager->maps, node) {
		shorter |= map_timeout_decay(&map->adaptive_timeout, now_ms);
		again |= map->adaptive_timeout.doublings > 0;
	}
	if (shorter)
		update_all_timeouts(manager);
	if (again)
		timer_set(source, now_ms + DECAY_INTERVAL_MS);
	return 0;
}

static void schedule_decay(struct manager *manager)
{
	if (!manager->quiet_timer && timer_new(manager->setup.event, on_decay_timer, manager,
					       &manager->quiet_timer, NULL) < 0)
		return;
	timer_set(manager->quiet_timer, manager_now_ms(manager) + DECAY_INTERVAL_MS);
}

void adaptive_timeout_on_expiry(struct session *session)
{
	const uint32_t timeout_ms = session_timers(session).path_timeout_ms;
	const struct path *path;
	struct map *first = NULL;
	bool reported = false;

	/* All maps, because the kernel does not show which LUN has a flush in flight. */
	list_for_each(path, &session->nexus.paths, node) {
		const struct write_drain_lun *entry =
			session->drain ? write_drain_find_lun(session->drain, path->lun) : NULL;
		struct map *map = path->map;

		if (!map || !map_timeout_on_loss(&map->adaptive_timeout, session->nexus.id,
						 map->in_service == 0, timeout_ms,
						 manager_now_ms(map->manager)))
			continue;
		if (!first)
			first = map;
		if (entry && !write_drain_lun_is_finished(entry)) {
			warn_timeout_extended(map, timeout_ms);
			reported = true;
		}
	}
	if (!first)
		return;
	/* Without unacknowledged writes the slow LUN is not known, and one event is enough. */
	if (!reported)
		warn_timeout_extended(first, timeout_ms);
	/*
	 * Update each session once, not once per map: an update scans all of its maps, possibly
	 * thousands.
	 */
	update_all_timeouts(session->nexus.manager);
	schedule_decay(session->nexus.manager);
}

void adaptive_timeout_on_drained(const struct session *session, struct map *map)
{
	if (map && map->adaptive_timeout.session_id == session->nexus.id &&
	    map->adaptive_timeout.writes_resent_ms == 0)
		map->adaptive_timeout.writes_resent_ms = manager_now_ms(map->manager);
}

uint32_t adaptive_timeout_ms(const struct session *session,
			     const struct plane_session_timers *timers)
{
	uint32_t most_ms = timers->path_timeout_ms;
	const struct path *path;

	/* command-timeout is the upper limit, because a command that takes longer is aborted. */
	list_for_each(path, &session->nexus.paths, node)
		if (path->map)
			most_ms = MAX_OF(most_ms,
					 map_timeout_current_ms(&path->map->adaptive_timeout,
								timers->path_timeout_ms,
								timers->command_timeout_ms));
	return most_ms;
}
