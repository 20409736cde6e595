/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Reports the cached state of reservations to the manager and the API. Sends no SCSI commands. */
#include <json-c/json.h>
#include <string.h>

#include "pathd/dsm-quirks.h"
#include "util/json-members.h"
#include "core/conditions.h"
#include "core/describe.h"
#include "caller-key.h"
#include "reservation.h"
#include "maps/paths/paths.h"
#include "maps/records/records.h"

/* ---- queries for the manager ---- */

bool reservation_is_fenced(const struct reservation *reservation)
{
	struct dsm_reservation_view view;

	if (!reservation)
		return false;
	dsm_reservation_view(reservation->pr, &view);
	return view.state == DSM_RESERVATION_STATE_FENCED;
}

bool reservation_requires_reboot(const struct reservation *reservation)
{
	return dsm_cluster_reboot_reason(&reservation->map->manager->cluster->dsm,
					 &reservation->lun->dsm) != DSM_REBOOT_NONE;
}

bool map_seems_retired(const struct map *map)
{
	struct dsm_reservation_view view = { 0 };

	if (map && map->reservation)
		dsm_reservation_view(map->reservation->pr, &view);
	return view.seems_retired;
}

const char *reservation_old_user(const struct map *map)
{
	const struct reservation *reservation = map->reservation;

	return reservation && reservation->lun->dsm.search_ms != 0 &&
			       reservation->config.old_users == DSM_OLD_USERS_FOUND
		       ? reservation->lun->dsm.user
		       : NULL;
}

const char *reservation_why_denied(const struct map *map, enum dsm_reservation_state *state)
{
	struct dsm_reservation_view view;

	if (!map->reservation || map->reservation->leaving)
		return NULL;
	dsm_reservation_view(map->reservation->pr, &view);
	*state = view.state;
	switch (view.state) {
	case DSM_RESERVATION_STATE_UNREGISTERED:
		/*
		 * With scsi2 this state is normal: the key is registered when a client reserves the
		 * LUN.
		 */
		return map->config->reservation == CONFIG_RESERVATION_SCSI2 ||
				       map->status.state == MANAGER_MAP_OK
			       ? NULL
			       : view.reason;
	case DSM_RESERVATION_STATE_FENCED:
	case DSM_RESERVATION_STATE_FOREIGN:
	case DSM_RESERVATION_STATE_DUPLICATE_ID:
	case DSM_RESERVATION_STATE_LOST:
	case DSM_RESERVATION_STATE_SPLIT:
		return view.reason;
	case DSM_RESERVATION_STATE_BLOCKED:
		return reservation_old_user(map) ?: view.reason;
	case DSM_RESERVATION_STATE_JOINING:
		return view.awaits_open || view.snapshot->need != DSM_NEED_NOTHING ? view.reason
										   : NULL;
	case DSM_RESERVATION_STATE_UNKNOWN:
	case DSM_RESERVATION_STATE_JOINED:
	case DSM_RESERVATION_STATE_LEAVING:
	case DSM_RESERVATION_STATE_UNSUPPORTED:
		break;
	}
	return NULL;
}

const char *reservation_failing_command(const struct map *map)
{
	struct dsm_reservation_view view = { 0 };

	if (map->reservation)
		dsm_reservation_view(map->reservation->pr, &view);
	return view.failure;
}

/* The first path settles the state, but the key of each later path must be verified too. */
static bool is_pending(const struct reservation *reservation)
{
	struct dsm_reservation_view view;

	dsm_reservation_view(reservation->pr, &view);
	for (size_t i = 0; i < view.nexus_count && view.busy; i++)
		if (view.nexuses[i].path.nexus != 0 && !view.nexuses[i].io_allowed)
			return true;
	return !reservation->settled;
}

bool reservations_pending(const struct manager *manager)
{
	const struct map *map;

	list_for_each(map, &manager->maps->all, node)
		if (map->reservation ? is_pending(map->reservation) : caller_key_is_pending(map))
			return true;
	return false;
}

/* ---- descriptions for the API ---- */

static const char *registration_name(enum dsm_registration registration)
{
	switch (registration) {
	case DSM_REGISTRATION_UNKNOWN:
		return "unknown";
	case DSM_REGISTRATION_NO:
		return "no";
	case DSM_REGISTRATION_YES:
		return "yes";
	case DSM_REGISTRATION_REFUSED:
		return "refused";
	}
	return "unknown";
}

static const struct dsm_reservation_nexus *find(const struct dsm_reservation_view *view,
						uint32_t path_id)
{
	for (size_t i = 0; i < view->nexus_count; i++)
		if (view->nexuses[i].path.id == path_id)
			return &view->nexuses[i];
	return NULL;
}

const char *reservation_why_path_refused(const struct path *path)
{
	struct dsm_reservation_view view;
	const struct dsm_reservation_nexus *nexus;

	if (!path->map->reservation || path->registered)
		return NULL;
	dsm_reservation_view(path->map->reservation->pr, &view);
	nexus = find(&view, path->id);
	return nexus && !nexus->confirmed && *nexus->reason ? nexus->reason : NULL;
}

/* @preempted: another node has removed the key, so what this node registered is out of date. */
static struct json_object *describe_path(const struct path *path,
					 const struct dsm_reservation_nexus *nexus, bool preempted)
{
	struct json_object *out = json_object_new_object();
	char name[32];

	path_name(path, name);
	put_text(out, "path", name);
	put_text(out, "portal", path->nexus->portal);
	put_text(out, "registration",
		 registration_name(preempted ? DSM_REGISTRATION_NO
				   : nexus   ? nexus->registration
					     : DSM_REGISTRATION_UNKNOWN));
	put_flag(out, "admitted", path->registered);
	/* "down" is part of the API. */
	put_text(out, "reason", !nexus || nexus->path.nexus == 0 ? "down" : nexus->reason);
	return out;
}

static const char *why_not_protected(const struct map *map)
{
	const char *missing = reservation_why_unavailable(map);

	if (!missing && reservation_is_left_over(map))
		return "reservations are disabled, but this node's key is still registered; run "
		       "`pathctl pr leave`";
	if (map->manager->setup.config->reservation.use == CONFIG_USE_NO)
		return "disabled by use = no in [reservation]";
	if (map->config->reservation == CONFIG_RESERVATION_NO)
		return "disabled by reservation = no in [map]";
	if (map_record_is_system(map->manager, map->record))
		return "disabled because the map holds the operating system";
	if (!reservation_wanted(map->manager, map->config, map->record))
		return "not a cluster disk (shared between nodes); `pathctl pr join` makes it one";
	return missing ? missing : "the map is still being set up";
}

static bool all_are_down(const struct map *map, const struct dsm_reservation_view *view)
{
	const struct path *path;

	list_for_each(path, &map->paths, in_map) {
		const struct dsm_reservation_nexus *nexus = find(view, path->id);

		if (nexus && nexus->path.nexus != 0)
			return false;
	}
	return true;
}

static void put_reason(struct json_object *out, const struct map *map,
		       const struct dsm_reservation_view *view)
{
	const char *reason = view->reason;

	if (!*reason && all_are_down(map, view))
		reason = "all paths are down, so this is the last known state";
	put_text(out, "reason", reason);
}

static void put_lists(struct json_object *out, const struct map *map,
		      const struct dsm_reservation_view *view)
{
	const struct reservation *reservation = map->reservation;
	/*
	 * If the record has no key, use the key derived from the node's IDs to recognize its peers.
	 */
	const uint64_t own = view->record->key != 0 ? view->record->key : map->manager->node.key;
	struct json_object *paths = json_object_new_array();
	bool preempted = view->state == DSM_RESERVATION_STATE_FENCED && view->keys_known;
	const struct path *path;

	for (size_t i = 0; i < reservation->key_count; i++)
		preempted &= reservation->keys[i].key != own;
	list_for_each(path, &map->paths, in_map)
		json_object_array_add(paths, describe_path(path, find(view, path->id), preempted));
	put(out, "keys", map_describe_keys(map));
	put(out, "paths", paths);
}

static void put_unprotected(struct json_object *out, const struct map *map)
{
	put_text(out, "state", "off");
	put_text(out, "reason", why_not_protected(map));
	put_text(out, "key", "");
	put_text(out, "type", "");
	put_text(out, "holder", "");
	put_flag(out, "missing", false);
	put_flag(out, "covered", false);
	put(out, "keys", json_object_new_array());
	put(out, "paths", json_object_new_array());
}

static bool is_skipped_as_missing(const struct map *map)
{
	return map->in_service == 0 && (map->reservation->lun->dsm.optional ||
					(map->record->reservation.seen_nodes == 0 &&
					 map_record_is_gone(map->manager, map->record)));
}

/* Whether a fence by this node would keep its victim from writing to the LUN. */
static bool is_covered(const struct map *map, const struct dsm_reservation_view *view)
{
	return view->record->intent == DSM_RESERVATION_REGISTERED && !is_skipped_as_missing(map) &&
	       view->state != DSM_RESERVATION_STATE_SPLIT && !view->inherits_keys &&
	       (view->record->type != SCSI_PR_TYPE_NONE ||
		view->reservation.type != SCSI_PR_TYPE_NONE);
}

/* A node that was fenced under one ID may be writing with another. */
static bool has_unlisted_node(const struct map *map, const struct dsm_reservation_snapshot *keys)
{
	const struct dsm_node_list *listed = &map->manager->cluster->dsm.listed;

	for (size_t i = 0; i < keys->peer_count && listed->count > 0; i++)
		if (!dsm_node_list_has(listed, keys->peers[i]))
			return true;
	return false;
}

/* After iscsid's login, the kernel resends the writes in flight before pathd can register a key. */
static bool reconnect_fails_writes(const struct map *map)
{
	const struct path *path;

	list_for_each(path, &map->paths, in_map)
		if (nexus_is_iscsid_session(path->nexus))
			return map_has_quirk(map, DSM_QUIRK_KEY_PER_LOGIN);
	return false;
}

static struct json_object *describe_fenced_nodes(const struct map_record *record, uint64_t own)
{
	struct json_object *nodes = json_object_new_array();

	for (size_t i = 0; i < record->fence_count; i++) {
		const uint64_t key = record->fences[i].victim;

		if (record->fences[i].state == STORE_FENCE_DONE &&
		    reservation_key_owner(key, own) == RESERVATION_KEY_PEER)
			json_object_array_add(nodes,
					      json_object_new_int(reservation_key_node(key)));
	}
	return nodes;
}

static void put_protected(struct json_object *out, const struct map *map)
{
	struct dsm_reservation_view view;

	dsm_reservation_view(map->reservation->pr, &view);
	put_text(out, "state", dsm_reservation_state_name(view.state));
	put_reason(out, map, &view);
	reservation_put_key(out, "key", view.record->key);
	put_text(out, "type",
		 view.reservation_known ? scsi_pr_type_name(view.reservation.type) : "");
	reservation_put_key(out, "holder", view.reservation_known ? view.reservation.key : 0);
	if (view.keys_known)
		put_number(out, "generation", view.generation);
	put_flag(out, "missing", is_skipped_as_missing(map));
	put_flag(out, "covered", is_covered(map, &view));
	if (view.inherits_keys)
		put_flag(out, "inherits_keys", true);
	if (reconnect_fails_writes(map))
		put_flag(out, "reconnect_fails_writes", true);
	if (reservation_requires_reboot(map->reservation))
		put_flag(out, "possibly_fenced", true);
	if (map->manager->cluster->dsm.arbiter == &map->reservation->lun->dsm)
		put_flag(out, "arbiter", true);
	if (view.state == DSM_RESERVATION_STATE_JOINED &&
	    view.reservation.type != SCSI_PR_TYPE_NONE && !has_unlisted_node(map, view.snapshot))
		put(out, "fenced_nodes", describe_fenced_nodes(map->record, view.record->key));
	put_lists(out, map, &view);
}

struct json_object *manager_describe_reservations(struct manager *manager, const char *map)
{
	const struct map *only = map ? map_find(manager, map) : NULL;
	struct json_object *reservations = json_object_new_array();
	const struct map *each;

	list_for_each(each, &manager->maps->all, node) {
		struct json_object *out;

		if (map && each != only)
			continue;
		out = json_object_new_object();
		put_text(out, "map", each->record->stored.name);
		put_text(out, "wwid", each->record->stored.wwid);
		if (each->reservation)
			put_protected(out, each);
		else
			put_unprotected(out, each);
		json_object_array_add(reservations, out);
	}
	return reservations;
}
