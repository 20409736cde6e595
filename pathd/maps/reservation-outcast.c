/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Detects nodes that were fenced while an optional LUN was missing. Only the node that requested
 * the fence knows that it is still pending on that LUN. The other nodes infer it when the LUN
 * reappears: the fenced node has a key there, but on none of the required (non-optional) LUNs. They
 * do not use the LUN while that is the case.
 */
#include "manager/timer.h"

#include "reservation.h"

#define JUDGE_MS 10000 /* our limit: wait for required LUNs, as after a start */

/* Returns whether this is a reachable LUN that no fence may skip. */
static bool may_decide(const struct map *map)
{
	return map->reservation && !map->reservation->ends && map->in_service > 0 &&
	       !map->reservation->may_be_missing;
}

/*
 * Also requires that this node is joined or fenced there, so that the LUN's keys show who is
 * fenced.
 */
static bool decides(const struct map *map)
{
	struct dsm_reservation_view view;

	if (!may_decide(map))
		return false;
	dsm_reservation_view(map->reservation->unit, &view);
	return view.state == DSM_RESERVATION_STATE_JOINED ||
	       view.state == DSM_RESERVATION_STATE_FENCED;
}

/* Without such a LUN, there is no evidence of a fence, and the reappeared LUN is used. */
static bool is_outcast(const struct reservation *reservation, uint64_t key)
{
	const struct map *map;
	bool outcast = false;

	list_for_each(map, &reservation->map->manager->maps, node) {
		if (!decides(map))
			continue;
		if (map->reservation->keys_ms >= reservation->back_ms &&
		    reservation_has_key(map->reservation, key))
			return false;
		outcast = true;
	}
	return outcast;
}

uint64_t reservation_find_outcast(const struct reservation *reservation)
{
	const uint64_t own = reservation->config.key;
	struct dsm_reservation_view view;

	dsm_reservation_view(reservation->unit, &view);
	for (size_t i = 0; reservation->returns && i < reservation->key_count; i++) {
		const uint64_t key = reservation->keys[i].key;

		if (reservation_key_owner(key, own) > RESERVATION_KEY_PEER ||
		    !is_outcast(reservation, key))
			continue;
		/* This node's key may have changed while the LUN was missing. */
		if (key != view.record->key || is_outcast(reservation, own))
			return key;
	}
	return 0;
}

/*
 * Returns whether this is a required LUN that this node had joined, and whose keys may be read
 * shortly.
 */
static bool is_coming(const struct manager *manager, const struct map_record *record)
{
	const enum dsm_reservation_intent intent = record->reservation.intent;

	if (intent != DSM_RESERVATION_IN && intent != DSM_RESERVATION_FENCED)
		return false;
	return record->map ? may_decide(record->map)
			   : !map_record_may_be_missing(manager, record) &&
				     map_record_is_awaited(manager, record);
}

bool reservation_awaits_judge(const struct reservation *reservation)
{
	struct manager *manager = reservation->map->manager;
	const struct map_record *record;
	bool coming = false;

	if (!reservation->returns || manager_now_ms(manager) >= reservation->back_ms + JUDGE_MS)
		return false;
	list_for_each(record, &manager->map_records, node) {
		if (record->map && decides(record->map))
			return false;
		coming = coming || is_coming(manager, record);
	}
	return coming;
}

/* Rereads the keys of the required LUNs, because the cached keys may predate a fence. */
static void read_others(const struct reservation *reservation)
{
	struct dsm_reservation_event look = { .kind = DSM_RESERVATION_CONFIG };
	struct map *map;

	list_for_each(map, &reservation->map->manager->maps, node)
		if (map->reservation != reservation && may_decide(map))
			reservation_feed(map->reservation, &look);
}

void reservation_follow_absence(struct reservation *reservation)
{
	const struct map *map = reservation->map;

	reservation->may_be_missing = map_record_may_be_missing(map->manager, map->record);
	if (reservation->may_be_missing && map->in_service == 0) {
		reservation->returns = true;
		reservation->back_ms = 0;
	} else if (reservation->returns && reservation->back_ms == 0) {
		reservation->back_ms = manager_now_ms(reservation->map->manager);
		read_others(reservation);
		reservation_follow_gate(reservation);
	}
}

static bool all_were_read(const struct reservation *reservation)
{
	const struct map *map;

	list_for_each(map, &reservation->map->manager->maps, node)
		if (decides(map) && map->reservation->keys_ms < reservation->back_ms)
			return false;
	return reservation->back_ms != 0;
}

static void tell_outcast(struct reservation *reservation)
{
	const uint64_t outcast = reservation_find_outcast(reservation);
	char whose[32];

	if (outcast == 0 || outcast == reservation->outcast || !all_were_read(reservation))
		return;
	reservation->outcast = outcast;
	reservation_key_describe(outcast, reservation->config.key, whose, sizeof(whose));
	events_tell(reservation->map->manager->events, EVENT_FENCED_NODE_REGISTERED,
		    &(struct event_subject){ .level = MANAGER_EVENT_WARNING,
					     .noun = "reservation",
					     .object = reservation->map->record->stored.name },
		    "it is back, and not used yet: %s has a key there, and on no unit that decides "
		    "fences", whose);
}

void reservation_end_absences(const struct reservation *read)
{
	struct map *map;

	if (!decides(read->map))
		return; /* skip the loop: at startup, each of many LUNs is read several times */
	list_for_each(map, &read->map->manager->maps, node) {
		if (!map->reservation || !map->reservation->returns || map->reservation == read)
			continue;
		reservation_follow_gate(map->reservation);
		tell_outcast(map->reservation);
	}
}
