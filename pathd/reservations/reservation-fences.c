/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Stores the latest fence of each node on each LUN, for `pathctl pr fences`. */
#include <string.h>

#include "base/array.h"

#include "reservation.h"
#include "util/timer.h"
#include "maps/records/records.h"

/* ---- fences by this node ---- */

/* A failure only leaves a gap in the history. */
static void save_fence(struct map *map, const struct store_fence *fence)
{
	struct store_change put = { .op = STORE_PUT, .table = &store_fences, .fence = *fence };

	memcpy(put.fence.wwid, map->record->stored.wwid, sizeof(put.fence.wwid));
	map_record_add_fence(map->record, &put.fence);
	manager_store(map->manager, &put, 1, NULL, NULL);
}

static void copy_keys(const struct reservation *reservation, struct store_keys *out)
{
	struct dsm_reservation_view view;

	dsm_reservation_view(reservation->pr, &view);
	*out = (struct store_keys){
		.generation = view.generation,
		.count = (uint32_t)MIN_OF(reservation->key_count, (size_t)STORE_KEYS_MAX),
	};
	for (uint32_t i = 0; i < out->count; i++) {
		out->keys[i] = reservation->keys[i].key;
		out->registrations[i] = reservation->keys[i].registrations;
	}
}

/* Marks the fences of nodes that have registered again as lifted. */
static void lift_fences(struct reservation *reservation)
{
	struct map *map = reservation->map;

	for (size_t i = 0; i < reservation->key_count; i++) {
		const struct store_fence *last = map_record_fence(map->record,
								  reservation->keys[i].key);
		struct store_fence fence;

		if (!last || last->state != STORE_FENCE_DONE)
			continue;
		fence = *last;
		fence.state = STORE_FENCE_LIFTED;
		save_fence(map, &fence);
	}
}

void reservation_note_keys(struct reservation *reservation)
{
	lift_fences(reservation);
	if (reservation->keys_before_valid)
		return;
	reservation->keys_before_valid = true;
	copy_keys(reservation, &reservation->keys_before);
}

void reservation_store_fence(struct reservation *reservation, const char *requester,
			     uint64_t requested_us, const char *text)
{
	const uint64_t victim = reservation->lun->dsm.request.key;
	const struct store_fence *last = map_record_fence(reservation->map->record, victim);
	struct store_fence fence = {
		.victim = victim,
		.state = STORE_FENCE_DONE,
		.victim_registered = dsm_reservation_removed_key(reservation->pr),
		.requested_us = requested_us,
		.ended_us = wall_clock_us(),
		.abort_method = dsm_reservation_abort_method(reservation->pr),
		.before = reservation->keys_before,
	};

	if (!fence.victim_registered && last && last->state == STORE_FENCE_DONE &&
	    last->victim_registered)
		return; /* keep the record of the fence that actually preempted the key */
	copy_keys(reservation, &fence.after);
	snprintf(fence.requester, sizeof(fence.requester), "%s", requester);
	snprintf(fence.result, sizeof(fence.result), "%s", text);
	save_fence(reservation->map, &fence);
}

/* ---- fences applied to this node ---- */

const struct store_fence *reservation_fence_by_peer(const struct reservation *reservation)
{
	struct dsm_reservation_view view;
	const struct store_fence *fence;

	dsm_reservation_view(reservation->pr, &view);
	fence = map_record_fence(reservation->map->record, view.record->key);
	return fence && fence->state == STORE_FENCE_BY_PEER ? fence : NULL;
}

void reservation_note_fenced(struct reservation *reservation, const char *by)
{
	struct dsm_reservation_view view;
	struct store_fence fence = {
		.state = STORE_FENCE_BY_PEER,
		.requested_us = wall_clock_us(),
	};

	if (reservation_fence_by_peer(reservation))
		return; /* already recorded before this daemon started */
	dsm_reservation_view(reservation->pr, &view);
	fence.victim = view.record->key;
	snprintf(fence.requester, sizeof(fence.requester), "%s", by);
	copy_keys(reservation, &fence.after);
	save_fence(reservation->map, &fence);
}

void reservation_note_joined(struct reservation *reservation)
{
	const struct store_fence *own_fence = reservation_fence_by_peer(reservation);
	struct store_fence fence;

	if (!own_fence)
		return;
	fence = *own_fence;
	fence.state = STORE_FENCE_LIFTED;
	fence.ended_us = wall_clock_us();
	save_fence(reservation->map, &fence);
}

/* ---- listing ---- */

bool manager_visit_fences(struct manager *manager, const char *map,
			  void (*visit)(void *owner, const char *map,
					const struct store_fence *fence),
			  void *owner)
{
	const struct map_record *record;
	const struct map_record *named = map ? map_record_find_by_name(manager, map) : NULL;

	list_for_each(record, &manager->maps->records, node) {
		if (map && record != named)
			continue;
		for (size_t i = 0; i < record->fence_count; i++)
			visit(owner, record->stored.name, &record->fences[i]);
	}
	return !map || named;
}
