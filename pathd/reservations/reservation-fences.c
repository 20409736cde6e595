/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Stores the latest fence of each node on each LUN, for later inspection and to complete pending
 * fences.
 *
 * A fence is pending on a LUN if the LUN was missing and is configured as optional for fencing, so
 * that the request was reported as complete without it. This node sends no I/O to that LUN until
 * the fence has been executed there.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"

#include "reservation.h"
#include "util/timer.h"

#define RETRY_INTERVALS 3 /* key check intervals to wait after a failed attempt */

/* ---- storing fences ---- */

/* Saves @fence in memory and in the state database. @done: as for manager_store() */
static int save_fence(struct manager *manager, struct map_record *record,
		      const struct store_fence *fence, store_done_fn done, void *owner,
		      struct fault *fault)
{
	struct store_change put = { .kind = STORE_PUT_FENCE, .fence = *fence };

	memcpy(put.fence.wwid, record->stored.wwid, sizeof(put.fence.wwid));
	if (map_record_add_fence(record, &put.fence) < 0)
		return fault_set(fault, -ENOMEM, "cannot record the fence: out of memory");
	return manager_store(manager, &put, 1, done, owner, fault);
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

static void cancel_fence(struct manager *manager, struct map_record *record,
			 const struct store_fence *pending, const char *why)
{
	struct store_fence fence = *pending;

	fence.state = STORE_FENCE_CANCELLED;
	fence.ended_us = wall_clock_us();
	snprintf(fence.result, sizeof(fence.result), "%s", why);
	save_fence(manager, record, &fence, NULL, NULL, NULL);
	if (record->map && record->map->reservation)
		reservation_update_paths(record->map->reservation);
}

static void log_cancelled_fence(struct manager *manager, const struct map_record *record,
				uint64_t victim, const char *why)
{
	char owner_text[32];

	reservation_key_describe(victim, manager->node.key, owner_text, sizeof(owner_text));
	events_emit(manager->events,
		    &(struct event_subject){ .level = MANAGER_EVENT_WARNING,
					     .noun = "reservation",
					     .object = record->stored.name },
		    "pending fence of %s: %s", owner_text, why);
}

/* Cancels the pending fences of the same key that were requested no later than @done. */
static void cancel_pending_fences_of(struct manager *manager, const struct store_fence *done)
{
	static const char why[] = "cancelled because the node was unfenced on another LUN";
	const uint64_t victim = done->victim;
	const uint64_t requested_us = done->requested_us;
	struct map_record *record;

	list_for_each(record, &manager->map_records, node) {
		const struct store_fence *pending = map_record_fence(record, victim);

		if (!pending || pending->state != STORE_FENCE_PENDING ||
		    pending->requested_us > requested_us)
			continue;
		cancel_fence(manager, record, pending, why);
		log_cancelled_fence(manager, record, victim, why);
	}
}

/*
 * If a fenced node has been readmitted on this LUN, do not execute the same fence on other LUNs. A
 * single registration does not show that: it may have been in flight during the preempt, and will
 * be undone.
 */
static void cancel_obsolete_fences(const struct reservation *reservation)
{
	for (size_t i = 0; i < reservation->key_count && !reservation->run; i++) {
		const struct manager_reservation_key *key = &reservation->keys[i];
		const struct store_fence *last = map_record_fence(reservation->map->record,
								  key->key);

		if (key->registrations > 1 && last && last->victim_registered &&
		    (last->state == STORE_FENCE_DONE || last->state == STORE_FENCE_LIFTED))
			cancel_pending_fences_of(reservation->map->manager, last);
	}
}

/*
 * Marks the fences of nodes that have registered again as lifted. Such a node may later leave
 * voluntarily, and the old fence then no longer shows that it uses the LUN.
 */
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
		save_fence(map->manager, map->record, &fence, NULL, NULL, NULL);
	}
}

void reservation_note_keys(struct reservation *reservation)
{
	cancel_obsolete_fences(reservation);
	lift_fences(reservation);
	if (reservation->keys_before_valid)
		return;
	reservation->keys_before_valid = true;
	copy_keys(reservation, &reservation->keys_before);
}

void reservation_store_fence(struct reservation *reservation, const struct reservation_fence *done,
			     const char *text)
{
	const struct store_fence *last = map_record_fence(reservation->map->record, done->victim);
	struct store_fence fence = {
		.victim = done->victim,
		.state = STORE_FENCE_DONE,
		.victim_registered = dsm_reservation_won(reservation->pr),
		.requested_us = done->requested_us,
		.ended_us = wall_clock_us(),
		.abort_method = dsm_reservation_abort_method(reservation->pr),
		.before = reservation->keys_before,
	};

	if (!fence.victim_registered && last && last->state == STORE_FENCE_DONE &&
	    last->victim_registered)
		return; /* keep the record of the fence that actually preempted the key */
	copy_keys(reservation, &fence.after);
	snprintf(fence.requester, sizeof(fence.requester), "%s", done->requester);
	snprintf(fence.result, sizeof(fence.result), "%s", text);
	save_fence(reservation->map->manager, reservation->map->record, &fence, NULL, NULL, NULL);
}

bool reservation_has_fenced(const struct map_record *record, uint64_t victim)
{
	const struct store_fence *fence = map_record_fence(record, victim);

	return fence && fence->state == STORE_FENCE_DONE && fence->victim_registered;
}

/* ---- pending fences ---- */

bool map_record_is_optional(const struct manager *manager, const struct map_record *record)
{
	const char *wwid = record->stored.wwid;

	if (config_optional_for_fence(manager->setup.config, wwid) &&
	    map_record_has_cluster_wwid(manager, record, wwid))
		return true;
	for (size_t i = 0; i < record->target_count; i++)
		if (!config_optional_for_fence(manager->setup.config,
					       record->targets[i].target_name))
			return false;
	return record->target_count > 0;
}

bool reservation_is_missing(const struct map *map)
{
	return map->in_service == 0 && map_record_is_optional(map->manager, map->record);
}

int reservation_defer_fence(struct manager *manager, struct map_record *record,
			    const struct reservation_fence *request, store_done_fn done,
			    void *owner, struct fault *fault)
{
	const struct store_fence *last = map_record_fence(record, request->victim);
	struct store_fence fence = {
		.victim = request->victim,
		.state = STORE_FENCE_PENDING,
		.requested_us = request->requested_us,
	};
	int code;

	if (last && last->state == STORE_FENCE_PENDING) {
		/* already reported as complete: a failure of this request must not cancel it */
		fence = *last;
		return save_fence(manager, record, &fence, done, owner, fault);
	}
	snprintf(fence.requester, sizeof(fence.requester), "%s", request->requester);
	code = save_fence(manager, record, &fence, done, owner, fault);
	if (record->map && record->map->reservation)
		reservation_update_paths(record->map->reservation);
	return code;
}

const struct store_fence *reservation_pending_fence(const struct manager *manager,
						    const struct map_record *record)
{
	for (size_t i = 0; i < record->fence_count; i++)
		if (record->fences[i].state == STORE_FENCE_PENDING &&
		    record->fences[i].victim != manager->node.key)
			return &record->fences[i];
	return NULL;
}

/* The state stays JOINED while all paths are down, so also require a confirmed registration. */
static bool has_key_now(const struct reservation *reservation)
{
	struct dsm_reservation_view view;

	dsm_reservation_view(reservation->pr, &view);
	for (size_t i = 0; i < view.nexus_count; i++)
		if (view.state == DSM_RESERVATION_STATE_JOINED && view.nexuses[i].confirmed)
			return true;
	return false;
}

void reservation_retry_fence(struct reservation *reservation)
{
	struct map *map = reservation->map;
	const struct store_fence *pending = reservation_pending_fence(map->manager, map->record);
	struct manager_reservation_request request = {
		.map = map->record->stored.wwid,
		.request.op = DSM_RESERVATION_FENCE,
	};
	const uint64_t now_ms = manager_now_ms(map->manager);

	if (!pending || reservation->leaving || reservation->run ||
	    now_ms < reservation->fence_retry_ms || dsm_reservation_has_request(reservation->pr) ||
	    !has_key_now(reservation))
		return;
	reservation->fence_retry_ms =
		now_ms + RETRY_INTERVALS * (uint64_t)reservation->config.check_interval_ms;
	request.request.key = pending->victim;
	request.requester = pending->requester;
	request.requested_us = pending->requested_us;
	manager_reservation_change(map->manager, &request, NULL, NULL);
}

void reservation_cancel_deferred(struct manager *manager, const struct reservation_fence *request)
{
	struct map_record *record;

	list_for_each(record, &manager->map_records, node) {
		const struct store_fence *pending = map_record_fence(record, request->victim);

		if (pending && pending->state == STORE_FENCE_PENDING &&
		    pending->requested_us == request->requested_us)
			cancel_fence(manager, record, pending,
				     "cancelled because the fence request as a whole failed");
	}
}

void reservation_cancel_fences(struct reservation *reservation, const char *requester)
{
	struct manager *manager = reservation->map->manager;
	struct map_record *record = reservation->map->record;
	const struct store_fence *pending;
	char why[100];

	reservation->unused_since_missing = false;
	snprintf(why, sizeof(why), "cancelled by %s", requester);
	while ((pending = reservation_pending_fence(manager, record))) {
		const uint64_t victim = pending->victim;

		cancel_fence(manager, record, pending, why);
		log_cancelled_fence(manager, record, victim, why);
	}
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
	save_fence(reservation->map->manager, reservation->map->record, &fence, NULL, NULL, NULL);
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
	save_fence(reservation->map->manager, reservation->map->record, &fence, NULL, NULL, NULL);
}

/* ---- listing ---- */

bool manager_visit_fences(struct manager *manager, const char *map,
			  void (*visit)(void *owner, const char *map,
					const struct store_fence *fence),
			  void *owner)
{
	const struct map_record *record;
	bool found = !map;

	list_for_each(record, &manager->map_records, node) {
		if (map && !map_record_matches_name(record, map))
			continue;
		found = true;
		for (size_t i = 0; i < record->fence_count; i++)
			visit(owner, record->stored.name, &record->fences[i]);
	}
	return found;
}
