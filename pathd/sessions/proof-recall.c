/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Crash recovery: the write drain (see proof.h) for writes of a previous daemon.
 *
 * If the daemon is killed, the target may still execute its writes while the clients resend them
 * through the next daemon. So each nexus gets an open-nexus record in the state database before its
 * first write. The record is deleted when the nexus is closed without unacknowledged writes.
 *
 * The next daemon publishes a map only after every recorded nexus that may have written to its LUN
 * has logged in again and completed a barrier, or the drain has timed out.
 */
#include "proof.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "maps/port-switch.h"
#include "pathd/log.h"

/* A data plane whose sessions outlive the daemon also keeps their writes in order. */
bool session_leaves_writes(const struct session *session)
{
	return !session_kept_by_plane(session);
}

/* ---- open-nexus records ---- */

void session_name_nexus(const struct session *session, struct store_isid *out)
{
	memset(out, 0, sizeof(*out));
	snprintf(out->initiator_name, sizeof(out->initiator_name), "%s",
		 session->identity.initiator_name);
	memcpy(out->target_name, session->target->name, sizeof(out->target_name));
	out->slot = session->identity.slot;
}

static void close_row(struct manager *manager, const struct store_isid *nexus)
{
	const struct store_change change = { .kind = STORE_CLOSE_NEXUS, .open_nexus.key = *nexus };

	/*
	 * Keep the record while a map waits for an unlisted LUN, so that the next daemon would wait
	 * too. A leftover record only costs that daemon a delay.
	 */
	if (!unasked_behind(manager, nexus->target_name))
		manager_store(manager, &change, 1, NULL, NULL, NULL);
}

static bool same_nexus(const struct store_isid *row, const char *initiator_name,
		       const char *target_name, uint16_t slot)
{
	return row->slot == slot && strcmp(row->target_name, target_name) == 0 &&
	       strcmp(row->initiator_name, initiator_name) == 0;
}

/* Returns true if the drain has no session and holds the open-nexus record of @session's nexus. */
static bool is_of(const struct proof *proof, const struct session *session)
{
	return !proof->session && same_nexus(&proof->row, session->identity.initiator_name,
					     session->target->name, session->identity.slot);
}

/*
 * Returns the portal group that may have writes of this nexus. Before the first login the portal's
 * tag is ignored, because it may be a guess or out of date.
 */
static uint32_t group_with_writes(const struct session *session)
{
	const struct manager *manager = session->nexus.manager;
	uint32_t group = session->link.negotiated ? session_portal_group(session) : STORE_GROUP_UNKNOWN;
	const struct proof *proof;

	list_for_each(proof, &manager->proofs, node)
		if (proof->session == session || is_of(proof, session))
			group = proof_join_groups(group, proof->portal_group);
	if (unasked_behind(manager, session->target->name))
		group = proof_join_groups(group, session->identity.open_group);
	return group;
}

void session_open_nexus(struct session *session, struct store_open_nexus *out)
{
	session_name_nexus(session, &out->key);
	out->portal_group = session->identity.open_group = group_with_writes(session);
}

/* Writes do not wait for this update, because some targets fail over by redirecting the login. */
void session_note_group(struct session *session)
{
	struct store_change change = { .kind = STORE_OPEN_NEXUS };
	const uint32_t before = session->identity.open_group;

	if (!session->identity.open || !session_leaves_writes(session))
		return;
	session_open_nexus(session, &change.open_nexus);
	if (change.open_nexus.portal_group != before)
		manager_store(session->nexus.manager, &change, 1, NULL, NULL, NULL);
}

static struct session *heir_of(const struct proof *proof)
{
	struct session *session;

	if (proof->session)
		return proof->session;
	list_for_each(session, &proof->manager->sessions, node)
		if (is_of(proof, session))
			return session;
	return NULL;
}

void proof_close_row(const struct proof *proof)
{
	const struct store_isid *row = &proof->row;
	const struct manager *manager = proof->manager;
	struct session *heir;
	const struct proof *other;

	if (manager->closing || (!proof->session && !*row->target_name))
		return;
	heir = heir_of(proof);
	if (heir) {
		session_note_group(heir);
		return;
	}
	list_for_each(other, &manager->proofs, node)
		if (!other->session && same_nexus(row, other->row.initiator_name,
						  other->row.target_name, other->row.slot))
			return;
	/*
	 * No session or drain is left to delete the record, and every daemon start would wait for
	 * it.
	 */
	close_row(proof->manager, &proof->row);
}

void session_close_nexus(struct session *session)
{
	struct manager *manager = session->nexus.manager;
	const struct proof *proof;
	struct store_isid nexus;

	/* A pending write of the record reaches the database before the deletion below. */
	if ((!session->identity.open && !session->identity.isid_pending) ||
	    !session_leaves_writes(session))
		return;
	session->identity.open = false;
	list_for_each(proof, &manager->proofs, node)
		if (is_of(proof, session))
			return; /* the drain still needs the record */
	session_name_nexus(session, &nexus);
	close_row(manager, &nexus);
}

void proofs_close_nexuses(struct manager *manager)
{
	const struct plane_ops *ops = manager->setup.plane_ops;
	struct session *session;

	if (!ops->halt)
		return;
	ops->halt(manager->plane);
	list_for_each(session, &manager->sessions, node) {
		struct plane_session_stats stats = { 0 };

		/*
		 * If no drain is left, the unacknowledged writes of earlier connections are
		 * finished.
		 */
		if (session->nexus.number != 0)
			ops->session_stats(manager->plane, session->nexus.id, &stats);
		if (!session->proof && stats.lost_units == 0)
			session_close_nexus(session);
	}
}

/* ---- recovery at startup ---- */

void proofs_recall(struct manager *manager, const struct store_image *image)
{
	if (manager->setup.plane_ops->login_open || manager->setup.config->session.reinstate_timeout_ms == 0 ||
	    image->open_nexus_count == 0)
		return;
	unasked_begin(manager);
	for (size_t i = 0; i < image->open_nexus_count; i++)
		if (proof_recall(manager, &image->open_nexuses[i]) < 0)
			log_line(LOG_LEVEL_ERROR, "no memory to ask %s about writes of before",
				 image->open_nexuses[i].key.target_name);
}

void proof_claim(struct session *session)
{
	struct proof *proof;

	list_for_each(proof, &session->nexus.manager->proofs, node) {
		if (!proof->recalled || !is_of(proof, session))
			continue;
		proof->session = session;
		proof->session_id = session->nexus.id;
		session->proof = proof;
		session->identity.open = true;
		session->identity.open_group = proof->portal_group;
		return;
	}
}

/* A path whose probe failed may have old writes too. It gets its barrier once a probe succeeds. */
static int add_silent_paths(struct proof *proof)
{
	const struct path *path;

	if (!proof->session->nexus.listed) /* the LUNs are unknown */
		return -EAGAIN;
	list_for_each(path, &proof->session->nexus.paths, node)
		if (!proof_unit_at(proof, path->lun) &&
		    proof_add_unit(proof, path->lun, 0, path->id) < 0)
			return -ENOMEM;
	return 0;
}

void proof_on_settled(struct session *session)
{
	struct proof *proof = session->proof;

	if (!proof || !proof->recalled || !proof->reinstated ||
	    (!proof->complete && add_silent_paths(proof) < 0))
		return;
	proof->complete = true;
	if (proof_check(proof))
		proof_let_maps_open(proof);
}

/* ---- the maps ---- */

static bool may_have_written(const struct proof *proof, const struct map *map)
{
	const struct path *path;

	if (!map_record_knows(map->record, proof->row.target_name))
		return false;
	if (!proof->complete || !map_has_target(map, proof->row.target_name))
		return true;
	list_for_each(path, &map->paths, in_map) {
		const struct proof_unit *unit = proof_unit_behind(proof, path);

		if (unit && !unit->over)
			return true;
	}
	unasked_note(proof, map->record);
	return false;
}

static bool may_open(const struct map *map)
{
	const struct manager *manager = map->manager;
	const struct proof *proof;

	if (manager->proofs_recalled > 0)
		list_for_each(proof, &manager->proofs, node)
			if (proof->recalled && may_have_written(proof, map))
				return false;
	return !unasked_holds(manager, map->record);
}

static bool has_lost_writes(const struct map *map)
{
	const struct proof *proof;

	list_for_each(proof, &map->manager->proofs, node)
		for (size_t i = 0; i < proof->count; i++)
			if (!proof->units[i].over && map_path(map, proof->units[i].path_id))
				return true;
	return !may_open(map);
}

bool proofs_reconcile_next(struct manager *manager)
{
	struct map *map = maps_next_touched(manager);
	struct map_record *record;

	if (!map)
		return false;
	record = map->record;
	if (map->port_switch)
		map->port_switch->writes_lost = has_lost_writes(map);
	map->awaits_drain = drains_block_map(map);
	map_reconcile(map, may_open(map));
	if (record->map && record->map->state == MANAGER_MAP_FAILING)
		drains_release_map(record->map);
	if (record->map && record->map->published)
		unasked_on_open(manager, record);
	return true;
}

bool proofs_hold_maps(const struct manager *manager)
{
	return manager->proofs_recalled > 0 || unasked_behind(manager, NULL);
}

void proof_let_maps_open(const struct proof *proof)
{
	struct map *map;

	list_for_each(map, &proof->manager->maps, node)
		if (!map->published && map_record_knows(map->record, proof->row.target_name))
			map_touch(map);
}

void proof_end_recalled(const struct proof *proof)
{
	struct manager *manager = proof->manager;
	struct map_record *record;

	manager->proofs_recalled--;
	if (manager->closing)
		return;
	list_for_each(record, &manager->map_records, node)
		unasked_note(proof, record);
	proof_let_maps_open(proof);
}
