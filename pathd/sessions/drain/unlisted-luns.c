/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Crash recovery (crash-recovery.c) for LUNs that a session no longer lists.
 *
 * A nexus of the killed daemon may have had more LUNs than it has now, because a controller
 * takeover is in progress or the LUNs are no longer attached. No barrier can be sent to them. Their
 * maps therefore wait for reinstate-timeout after the session has listed its LUNs, and a warning
 * event is emitted when they are published. A map that appears after the timeout is treated
 * normally.
 */
#include "write-drain.h"

#include <string.h>

#include "base/cleanup.h"
#include "util/timer.h"
#include "util/log.h"
#include "maps/records/records.h"

static int on_timer(sd_event_source *source, uint64_t usec, void *owner)
{
	struct manager *manager = owner;
	struct map_record *record;
	struct session *session;

	manager->sessions->unlisted_luns_timer = sd_event_source_disable_unref(source);
	list_for_each(record, &manager->maps->records, node) {
		if (record->crash_recovery != MAP_RECOVERY_UNLISTED)
			continue;
		if (record->map)
			map_touch(record->map);
		else
			record->crash_recovery =
				MAP_RECOVERY_NONE; /* its LUN may be gone permanently */
	}
	list_for_each(session, &manager->sessions->all, node)
		session_update_nexus_record(session);
	return 0;
}

static void restart_timer(struct manager *manager)
{
	if (!manager->sessions->unlisted_luns_timer)
		manager->sessions->unlisted_luns_timer = timer_new(manager->setup.event, on_timer,
								   manager);
	timer_set(manager->sessions->unlisted_luns_timer,
		  manager_now_ms(manager) + manager->setup.config->session.reinstate_timeout_ms);
}

void unlisted_luns_init(struct manager *manager)
{
	struct map_record *record;

	list_for_each(record, &manager->maps->records, node)
		record->crash_recovery = MAP_RECOVERY_PENDING;
}

void unlisted_luns_free(struct manager *manager)
{
	sd_event_source_disable_unref(take(manager->sessions->unlisted_luns_timer));
}

/* ---- LUNs that the drain covers ---- */

/*
 * Assumes that a target presents a logical unit at the same LUN on all sessions, unless the drain's
 * own session has a different map at that LUN.
 */
const struct write_drain_lun *crash_recovery_lun_of_path(const struct write_drain *drain,
							 const struct path *path)
{
	const struct path *own = drain->session ? path_at(&drain->session->nexus, path->lun) : NULL;
	const bool is_same_target = strcmp(path->nexus->target, drain->nexus_key.target_name) == 0;
	const bool has_other_map = own && own->map && own->map != path->map;

	if (!is_same_target || has_other_map)
		return NULL;
	return write_drain_find_lun(drain, path->lun);
}

static bool drain_covers_map(const struct write_drain *drain, const struct map *map)
{
	const struct path *path;

	list_for_each(path, &map->paths, in_map)
		if (crash_recovery_lun_of_path(drain, path))
			return true;
	return false;
}

void unlisted_luns_check_map(const struct write_drain *drain, struct map_record *record)
{
	if (record->crash_recovery != MAP_RECOVERY_PENDING || drain->lun_list_timed_out ||
	    !map_record_has_target(record, drain->nexus_key.target_name))
		return;
	if (record->map && drain_covers_map(drain, record->map))
		return;
	record->crash_recovery = MAP_RECOVERY_UNLISTED;
	restart_timer(drain->manager);
}

/* ---- waiting maps ---- */

bool unlisted_luns_block_map(const struct manager *manager, const struct map_record *record)
{
	return manager->sessions->unlisted_luns_timer &&
	       record->crash_recovery == MAP_RECOVERY_UNLISTED;
}

bool unlisted_luns_block_target(const struct manager *manager, const char *target_name)
{
	const struct map_record *record;

	if (manager->sessions->unlisted_luns_timer)
		list_for_each(record, &manager->maps->records, node)
			if (unlisted_luns_block_map(manager, record) &&
			    (!target_name || map_record_has_target(record, target_name)))
				return true;
	return false;
}

void unlisted_luns_on_map_open(struct manager *manager, struct map_record *record)
{
	if (record->crash_recovery == MAP_RECOVERY_UNLISTED) {
		const struct dsm_drain_resend resend = { .rule = map_drain_rule(record->map),
							 .logged_in = true };

		named_event(
			manager, EVENT_WRITE_DRAIN_TIMEOUT, MANAGER_EVENT_WARNING, "map",
			record->stored.name,
			"starting to use the map although writes from before pathd restarted may "
			"not have finished: a session to its target did not list the LUN within "
			"reinstate-timeout");
		write_drain_note_resend(manager, record, &resend);
	}
	record->crash_recovery = MAP_RECOVERY_NONE;
}
