/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Detects nodes that were fenced while an optional LUN was missing. Only the node that requested
 * the fence knows that it is still pending on that LUN. The other nodes infer it when the LUN
 * reappears: the fenced node has a key there, but on none of the required (non-optional) LUNs. They
 * do not use the LUN while that is the case.
 */
#include "util/timer.h"

#include "reservation.h"

#define REQUIRED_LUN_WAIT_MS 10000 /* our limit: wait for required LUNs, as after a start */

/* Returns whether this is a reachable LUN that no fence may skip. */
static bool is_required_lun(const struct map *map)
{
	return map->reservation && !map->reservation->leaving && map->in_service > 0 &&
	       !map->reservation->is_optional;
}

/*
 * Returns whether this is a required LUN on which this node is joined or fenced, so that the LUN's
 * keys show which nodes are fenced.
 */
static bool shows_fence_state(const struct map *map)
{
	struct dsm_reservation_view view;

	if (!is_required_lun(map))
		return false;
	dsm_reservation_view(map->reservation->pr, &view);
	return view.state == DSM_RESERVATION_STATE_JOINED ||
	       view.state == DSM_RESERVATION_STATE_FENCED;
}

/*
 * If shows_fence_state() is false for all maps, there is no evidence of a fence, and the reappeared
 * LUN is used.
 */
static bool is_fenced_elsewhere(const struct reservation *reservation, uint64_t key)
{
	const struct map *map;
	bool fenced_peer = false;

	list_for_each(map, &reservation->map->manager->maps, node) {
		if (!shows_fence_state(map))
			continue;
		if (map->reservation->keys_ms >= reservation->reappeared_ms &&
		    reservation_has_key(map->reservation, key))
			return false;
		fenced_peer = true;
	}
	return fenced_peer;
}

uint64_t reservation_find_fenced_peer(const struct reservation *reservation)
{
	const uint64_t own = reservation->config.key;
	struct dsm_reservation_view view;

	dsm_reservation_view(reservation->pr, &view);
	for (size_t i = 0; reservation->unused_since_missing && i < reservation->key_count; i++) {
		const uint64_t key = reservation->keys[i].key;

		if (reservation_key_owner(key, own) > RESERVATION_KEY_PEER ||
		    !is_fenced_elsewhere(reservation, key))
			continue;
		/* This node's key may have changed while the LUN was missing. */
		if (key != view.record->key || is_fenced_elsewhere(reservation, own))
			return key;
	}
	return 0;
}

/*
 * Returns whether this is a required LUN that this node had joined, and whose keys may be read
 * shortly.
 */
static bool is_expected_soon(const struct manager *manager, const struct map_record *record)
{
	const enum dsm_reservation_intent intent = record->reservation.intent;

	if (intent != DSM_RESERVATION_REGISTERED && intent != DSM_RESERVATION_FENCED)
		return false;
	return record->map ? is_required_lun(record->map)
			   : !map_record_is_optional(manager, record) &&
				     map_record_is_awaited(manager, record);
}

bool reservation_awaits_required(const struct reservation *reservation)
{
	struct manager *manager = reservation->map->manager;
	const struct map_record *record;
	bool expected = false;

	if (!reservation->unused_since_missing ||
	    manager_now_ms(manager) >= reservation->reappeared_ms + REQUIRED_LUN_WAIT_MS)
		return false;
	list_for_each(record, &manager->map_records, node) {
		if (record->map && shows_fence_state(record->map))
			return false;
		expected = expected || is_expected_soon(manager, record);
	}
	return expected;
}

/* Rereads the keys of the required LUNs, because the cached keys may predate a fence. */
static void reread_required_luns(const struct reservation *reservation)
{
	struct dsm_reservation_event reread = { .kind = DSM_RESERVATION_CONFIG };
	struct map *map;

	list_for_each(map, &reservation->map->manager->maps, node)
		if (map->reservation != reservation && is_required_lun(map))
			reservation_feed(map->reservation, &reread);
}

void reservation_track_missing(struct reservation *reservation)
{
	const struct map *map = reservation->map;

	reservation->is_optional = map_record_is_optional(map->manager, map->record);
	if (reservation->is_optional && map->in_service == 0) {
		reservation->unused_since_missing = true;
		reservation->reappeared_ms = 0;
	} else if (reservation->unused_since_missing && reservation->reappeared_ms == 0) {
		reservation->reappeared_ms = manager_now_ms(reservation->map->manager);
		reread_required_luns(reservation);
		reservation_update_paths(reservation);
	}
}

static bool all_were_read(const struct reservation *reservation)
{
	const struct map *map;

	list_for_each(map, &reservation->map->manager->maps, node)
		if (shows_fence_state(map) &&
		    map->reservation->keys_ms < reservation->reappeared_ms)
			return false;
	return reservation->reappeared_ms != 0;
}

static void log_fenced_peer(struct reservation *reservation)
{
	const uint64_t fenced_peer = reservation_find_fenced_peer(reservation);
	char owner_text[32];

	if (fenced_peer == 0 || fenced_peer == reservation->fenced_peer ||
	    !all_were_read(reservation))
		return;
	reservation->fenced_peer = fenced_peer;
	reservation_key_describe(fenced_peer, reservation->config.key, owner_text,
				 sizeof(owner_text));
	events_report(reservation->map->manager->events, EVENT_FENCED_NODE_REGISTERED,
		      &(struct event_subject){ .level = MANAGER_EVENT_WARNING,
					       .noun = "reservation",
					       .object = reservation->map->record->stored.name },
		      "the LUN is available again but not used yet: %s is registered on it, but "
		      "not on any of the LUNs that decide fencing",
		      owner_text);
}

void reservation_recheck_returned(const struct reservation *read)
{
	struct map *map;

	if (!shows_fence_state(read->map))
		return; /* skip the loop: at startup, each of many LUNs is read several times */
	list_for_each(map, &read->map->manager->maps, node) {
		if (!map->reservation || !map->reservation->unused_since_missing ||
		    map->reservation == read)
			continue;
		reservation_update_paths(map->reservation);
		log_fenced_peer(map->reservation);
	}
}
