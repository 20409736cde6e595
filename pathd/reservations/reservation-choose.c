/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Selects and sorts the maps that a reservation request applies to. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "pathd/cause.h"
#include "reservation.h"

bool reservation_is_fence(const struct dsm_reservation_request *request)
{
	return request->op == DSM_RESERVATION_FENCE || request->op == DSM_RESERVATION_PREEMPT;
}

bool reservation_is_arbiter(const struct map *map)
{
	const char *arbiter = map->manager->setup.config->reservation.arbiter;

	return *arbiter && map_record_has_cluster_wwid(map->manager, map->record, arbiter);
}

/* ---- tests on one LUN ---- */

bool reservation_has_key(const struct reservation *reservation, uint64_t key)
{
	for (size_t i = 0; i < reservation->key_count; i++)
		if (reservation->keys[i].key == key)
			return true;
	return false;
}

bool reservation_is_exempt(const struct reservation *reservation,
			   const struct dsm_reservation_request *request)
{
	enum dsm_reservation_intent intent;
	struct dsm_reservation_view view;

	dsm_reservation_view(reservation->pr, &view);
	intent = view.record->intent;
	/*
	 * A forced join replaces a host on all its LUNs. reservation_must_be_named() protects
	 * foreign LUNs.
	 */
	if (intent == DSM_RESERVATION_DUPLICATE_ID && request->op == DSM_RESERVATION_JOIN &&
	    request->force)
		return false;
	if (intent == DSM_RESERVATION_FOREIGN || intent == DSM_RESERVATION_DUPLICATE_ID)
		return request->op != DSM_RESERVATION_VERIFY;
	if (!reservation_is_fence(request))
		return false;
	switch (view.state) {
	case DSM_RESERVATION_STATE_FOREIGN:
	case DSM_RESERVATION_STATE_DUPLICATE_ID:
		return true;
	case DSM_RESERVATION_STATE_LEFT:
		if (intent != DSM_RESERVATION_FENCED)
			return true;
		/* This node did not leave voluntarily: it was fenced, and has rebooted since. */
		return !reservation_has_key(reservation, request->key);
	case DSM_RESERVATION_STATE_LOST: /* all keys were lost; the node to fence may be back */
		return !reservation_has_key(reservation, request->key);
	case DSM_RESERVATION_STATE_UNKNOWN:
		return intent == DSM_RESERVATION_UNREGISTERED;
	case DSM_RESERVATION_STATE_JOINING:
	case DSM_RESERVATION_STATE_JOINED:
	case DSM_RESERVATION_STATE_LEAVING:
	case DSM_RESERVATION_STATE_FENCED:
	case DSM_RESERVATION_STATE_BLOCKED:
	case DSM_RESERVATION_STATE_UNSUPPORTED:
	case DSM_RESERVATION_STATE_SPLIT:
		break;
	}
	return false;
}

bool reservation_must_be_named(const struct reservation *reservation,
			       const struct dsm_reservation_request *request)
{
	const uint64_t own = reservation->config.key;
	struct dsm_reservation_view view;

	if (!request->force || reservation_is_fence(request) ||
	    request->op == DSM_RESERVATION_REKEY || request->op == DSM_RESERVATION_LEAVE)
		return false;
	dsm_reservation_view(reservation->pr, &view);
	for (size_t i = 0; i < reservation->key_count; i++)
		if (reservation_key_owner(reservation->keys[i].key, own) >=
			    RESERVATION_KEY_FOREIGN &&
		    !reservation_key_is_probe(reservation->keys[i].key))
			return true;
	return !view.keys_known;
}

/* ---- selecting maps ---- */

/* Sorts the arbiter first, then by WWID, so that the order is the same on all nodes. */
static int compare_fence_order(const void *a, const void *b)
{
	const struct map *const *first = a;
	const struct map *const *second = b;
	const int order = reservation_is_arbiter(*second) - reservation_is_arbiter(*first);

	return order != 0 ? order : map_compare_luns(*first, *second);
}

/* A reservation that is no longer configured accepts only LEAVE. */
static bool accepts_request(const struct map *map, const struct dsm_reservation_request *request)
{
	return map->reservation &&
	       (!map->reservation->leaving || request->op == DSM_RESERVATION_LEAVE);
}

static int choose_one(struct manager *manager, const struct manager_reservation_request *request,
		      struct map **out, struct fault *fault)
{
	struct map *map = map_find(manager, request->map);
	const char *missing;

	if (!map)
		return fault_set_cause(fault, CAUSE_MAP_NOT_FOUND, -ENOENT, "map %s not found",
				       request->map);
	missing = reservation_why_unavailable(map);
	if (!accepts_request(map, &request->request))
		return fault_set_cause(fault, CAUSE_RESERVATIONS_UNAVAILABLE, -EOPNOTSUPP,
				       "the map does not use persistent reservations%s%s",
				       missing ? ": " : "", missing ? missing : "");
	*out = map;
	return reservation_may_begin(map->reservation, fault);
}

static size_t choose_all(struct manager *manager, const struct manager_reservation_request *request,
			 struct map **out)
{
	struct map *map;
	size_t count = 0;

	list_for_each(map, &manager->maps, node)
		if (accepts_request(map, &request->request))
			out[count++] = map;
	qsort(out, count, sizeof(struct map *), compare_fence_order);
	return count;
}

int reservation_choose(struct manager *manager, const struct manager_reservation_request *request,
		       struct map ***out, size_t *count, struct fault *fault)
{
	struct map *map;
	size_t all = 1;

	list_for_each(map, &manager->maps, node)
		all++;
	*out = calloc(all, sizeof(**out));
	if (!*out)
		return fault_set(fault, -ENOMEM, "out of memory");
	*count = 1;
	if (request->map)
		return choose_one(manager, request, *out, fault);
	*count = choose_all(manager, request, *out);
	if (*count == 0)
		return fault_set(fault,
				 manager->setup.config->reservation.use ? -ENOENT : -EOPNOTSUPP,
				 manager->setup.config->reservation.use
					 ? "no map uses persistent reservations"
					 : "persistent reservations are disabled; see [reservation] "
					   "in pathd.conf");
	return 0;
}
