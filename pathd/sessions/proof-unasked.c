/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Crash recovery (proof-recall.c) for LUNs that a session no longer lists.
 *
 * A nexus of the killed daemon may have had more LUNs than it has now, because a controller
 * takeover is in progress or the LUNs are no longer attached. No barrier can be sent to them. Their
 * maps therefore wait for reinstate-timeout after the session has listed its LUNs, and a warning
 * event is emitted when they are published. A map that appears after the timeout is treated
 * normally.
 */
#include "proof.h"

#include <string.h>

#include "base/cleanup.h"
#include "manager/timer.h"
#include "pathd/log.h"

static int on_timer(sd_event_source *source, uint64_t usec, void *owner)
{
	struct manager *manager = owner;
	struct map_record *record;
	struct session *session;

	manager->unasked_timer = sd_event_source_disable_unref(source);
	list_for_each(record, &manager->map_records, node) {
		if (record->recall != MAP_RECALL_UNASKED)
			continue;
		if (record->map)
			map_touch(record->map);
		else
			record->recall = MAP_RECALL_NONE; /* its LUN may be gone permanently */
	}
	list_for_each(session, &manager->sessions, node)
		session_note_group(session);
	return 0;
}

static void restart_timer(struct manager *manager)
{
	if (!manager->unasked_timer &&
	    timer_new(manager->setup.event, on_timer, manager, &manager->unasked_timer, NULL) < 0) {
		log_line(LOG_LEVEL_ERROR, "no memory to wait for writes of before");
		return;
	}
	timer_set(manager->unasked_timer,
		  manager_now_ms(manager) + manager->setup.config->session.reinstate_timeout_ms);
}

void unasked_begin(struct manager *manager)
{
	struct map_record *record;

	list_for_each(record, &manager->map_records, node)
		record->recall = MAP_RECALL_DUE;
}

void unasked_end(struct manager *manager)
{
	sd_event_source_disable_unref(take(manager->unasked_timer));
}

/* ---- LUNs that the drain covers ---- */

/*
 * Assumes that a target presents a logical unit at the same LUN on all sessions, unless the drain's
 * own session has a different map at that LUN.
 */
const struct proof_unit *proof_unit_behind(const struct proof *proof, const struct path *path)
{
	const struct path *own = proof->session ? path_at(&proof->session->nexus, path->lun) : NULL;

	if (strcmp(path->nexus->target, proof->row.target_name) != 0 ||
	    (own && own->map && own->map != path->map))
		return NULL;
	return proof_unit_at(proof, path->lun);
}

static bool was_asked(const struct proof *proof, const struct map *map)
{
	const struct path *path;

	list_for_each(path, &map->paths, in_map)
		if (proof_unit_behind(proof, path))
			return true;
	return false;
}

void unasked_note(const struct proof *proof, struct map_record *record)
{
	if (record->recall != MAP_RECALL_DUE || proof->never_listed ||
	    !map_record_knows(record, proof->row.target_name))
		return;
	if (record->map && was_asked(proof, record->map))
		return;
	record->recall = MAP_RECALL_UNASKED;
	restart_timer(proof->manager);
}

/* ---- waiting maps ---- */

bool unasked_holds(const struct manager *manager, const struct map_record *record)
{
	return manager->unasked_timer && record->recall == MAP_RECALL_UNASKED;
}

bool unasked_behind(const struct manager *manager, const char *target_name)
{
	const struct map_record *record;

	if (manager->unasked_timer)
		list_for_each(record, &manager->map_records, node)
			if (unasked_holds(manager, record) &&
			    (!target_name || map_record_knows(record, target_name)))
				return true;
	return false;
}

void unasked_on_open(struct manager *manager, struct map_record *record)
{
	if (record->recall == MAP_RECALL_UNASKED)
		events_tell(manager->events, EVENT_WRITE_DRAIN_TIMEOUT,
			    &(struct event_subject){ MANAGER_EVENT_WARNING, "map", record->stored.name, NULL, NULL },
			    "opening the map although writes of the previous daemon may not have finished: "
			    "a session to its target did not list the LUN (reinstate-timeout)");
	record->recall = MAP_RECALL_NONE;
}
