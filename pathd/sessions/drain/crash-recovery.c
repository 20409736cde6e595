/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Crash recovery: the write drain (see write-drain.h) for writes of a previous daemon.
 *
 * If the daemon is killed, the target may still execute its writes while the clients resend them
 * through the next daemon. So each nexus gets an open-nexus record in the state database before its
 * first write. The record is deleted when the nexus is closed without unacknowledged writes.
 *
 * The next daemon publishes a map only after every recorded nexus that may have written to its LUN
 * has logged in again and completed a barrier, or the drain has timed out.
 */
#include "write-drain.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "util/log.h"
#include "maps/records/records.h"

/* ---- open-nexus records ---- */

void session_nexus_key(const struct session *session, struct store_isid *out)
{
	memset(out, 0, sizeof(*out));
	snprintf(out->initiator_name, sizeof(out->initiator_name), "%s",
		 session->identity.initiator_name);
	memcpy(out->target_name, session->target->name, sizeof(out->target_name));
	out->slot = session->identity.slot;
}

static void delete_nexus_record(struct manager *manager, const struct store_isid *nexus)
{
	const struct store_change change = { .op = STORE_DELETE,
					     .table = &store_open_nexuses,
					     .open_nexus.key = *nexus };

	/*
	 * Keep the record while a map waits for an unlisted LUN, so that the next daemon would wait
	 * too. A leftover record only costs that daemon a delay.
	 */
	if (!unlisted_luns_block_target(manager, nexus->target_name))
		manager_store(manager, &change, 1, NULL, NULL);
}

static bool same_nexus(const struct store_isid *row, const char *initiator_name,
		       const char *target_name, uint16_t slot)
{
	return row->slot == slot && strcmp(row->target_name, target_name) == 0 &&
	       strcmp(row->initiator_name, initiator_name) == 0;
}

/* Returns true if the drain has no session and holds the open-nexus record of @session's nexus. */
static bool holds_record_of(const struct write_drain *drain, const struct session *session)
{
	return !drain->session && same_nexus(&drain->nexus_key, session->identity.initiator_name,
					     session->target->name, session->identity.slot);
}

/*
 * Returns the portal group that may have writes of this nexus. Before the first login the portal's
 * tag is ignored, because it may be a guess or out of date.
 */
static uint32_t group_with_writes(const struct session *session)
{
	const struct manager *manager = session->nexus.manager;
	uint32_t group = session->link.negotiated ? session_portal_group(session)
						  : STORE_GROUP_UNKNOWN;
	const struct write_drain *drain;

	list_for_each(drain, &manager->sessions->write_drains, node)
		if (drain->session == session || holds_record_of(drain, session))
			group = dsm_drain_merge_groups(group, drain->machine.portal_group);
	if (unlisted_luns_block_target(manager, session->target->name))
		group = dsm_drain_merge_groups(group, session->identity.open_group);
	return group;
}

void session_open_nexus(struct session *session, struct store_open_nexus *out)
{
	session_nexus_key(session, &out->key);
	out->portal_group = session->identity.open_group = group_with_writes(session);
}

/* Writes do not wait for this update, because some targets fail over by redirecting the login. */
void session_update_nexus_record(struct session *session)
{
	struct store_change change = { .op = STORE_PUT, .table = &store_open_nexuses };
	const uint32_t before = session->identity.open_group;

	if (!session->identity.open || !session_needs_crash_recovery(session))
		return;
	session_open_nexus(session, &change.open_nexus);
	if (change.open_nexus.portal_group != before)
		manager_store(session->nexus.manager, &change, 1, NULL, NULL);
}

static struct session *session_for_record(const struct write_drain *drain)
{
	struct session *session;

	if (drain->session)
		return drain->session;
	list_for_each(session, &drain->manager->sessions->all, node)
		if (holds_record_of(drain, session))
			return session;
	return NULL;
}

void write_drain_release_record(const struct write_drain *drain)
{
	const struct store_isid *row = &drain->nexus_key;
	const struct manager *manager = drain->manager;
	const bool may_have_record = drain->session || *row->target_name;
	struct session *owner;
	const struct write_drain *other;

	if (manager->life.closing || !may_have_record)
		return;
	owner = session_for_record(drain);
	if (owner) {
		session_update_nexus_record(owner);
		return;
	}
	list_for_each(other, &manager->sessions->write_drains, node)
		if (!other->session &&
		    same_nexus(row, other->nexus_key.initiator_name, other->nexus_key.target_name,
			       other->nexus_key.slot))
			return;
	/*
	 * No session or drain is left to delete the record, and every daemon start would wait for
	 * it.
	 */
	delete_nexus_record(drain->manager, &drain->nexus_key);
}

void session_close_nexus(struct session *session)
{
	struct manager *manager = session->nexus.manager;
	/* A pending write of the record reaches the database before the deletion below. */
	const bool has_record = session->identity.open || session->identity.isid_pending;
	const struct write_drain *drain;
	struct store_isid nexus;

	if (!has_record || !session_needs_crash_recovery(session))
		return;
	session->identity.open = false;
	list_for_each(drain, &manager->sessions->write_drains, node)
		if (holds_record_of(drain, session))
			return; /* the drain still needs the record */
	session_nexus_key(session, &nexus);
	delete_nexus_record(manager, &nexus);
}

void crash_recovery_shutdown(struct manager *manager)
{
	const struct plane_ops *ops = manager->setup.plane_ops;
	struct session *session;

	if (!ops->halt(manager->plane))
		return;
	list_for_each(session, &manager->sessions->all, node) {
		struct plane_session_stats stats = { 0 };

		/*
		 * If no drain is left, the unacknowledged writes of earlier connections are
		 * finished.
		 */
		if (session->nexus.number != 0)
			ops->session_stats(manager->plane, session->nexus.id, &stats);
		if (!session->drain && stats.unacked_lun_count == 0)
			session_close_nexus(session);
	}
}

/* ---- recovery at startup ---- */

void crash_recovery_attach_session(struct session *session)
{
	struct write_drain *drain;

	list_for_each(drain, &session->nexus.manager->sessions->write_drains, node) {
		if (!drain->crash_recovery || !holds_record_of(drain, session))
			continue;
		drain->session = session;
		drain->session_id = session->nexus.id;
		session->drain = drain;
		session->identity.open = true;
		session->identity.open_group = drain->machine.portal_group;
		return;
	}
}

/* A path whose probe failed may have old writes too. It gets its barrier once a probe succeeds. */
static int add_unprobed_paths(struct write_drain *drain)
{
	const struct path *path;

	if (drain->session->nexus.scan.state != SCAN_LISTED) /* the LUNs are unknown */
		return -EAGAIN;
	list_for_each(path, &drain->session->nexus.paths, node)
		if (!write_drain_find_lun(drain, path->lun))
			write_drain_add_lun(drain, path->lun, 0, path->id);
	return 0;
}

void crash_recovery_on_settled(struct session *session)
{
	struct write_drain *drain = session->drain;

	if (!drain || !drain->crash_recovery || !write_drain_is_reinstated(drain))
		return;
	if (!drain->luns_listed && add_unprobed_paths(drain) < 0)
		return;
	drain->luns_listed = true;
	if (write_drain_check_done(drain))
		crash_recovery_recheck_maps(drain);
}

/* ---- the maps ---- */

static bool may_have_written(const struct write_drain *drain, const struct map *map)
{
	const struct path *path;

	if (!map_record_has_target(map->record, drain->nexus_key.target_name))
		return false;
	if (!drain->luns_listed || !map_has_target(map, drain->nexus_key.target_name))
		return true;
	list_for_each(path, &map->paths, in_map) {
		const struct write_drain_lun *entry = crash_recovery_lun_of_path(drain, path);

		if (entry && !write_drain_lun_is_finished(entry))
			return true;
	}
	unlisted_luns_check_map(drain, map->record);
	return false;
}

static bool may_open(const struct map *map)
{
	const struct manager *manager = map->manager;
	const struct write_drain *drain;

	if (manager->sessions->recovery_drains > 0)
		list_for_each(drain, &manager->sessions->write_drains, node)
			if (drain->crash_recovery && may_have_written(drain, map))
				return false;
	return !unlisted_luns_block_map(manager, map->record);
}

void crash_recovery_set_hold(struct map *map)
{
	map_set_hold(map, MAP_HOLD_CRASH_RECOVERY, !may_open(map));
}

bool crash_recovery_blocks_maps(const struct manager *manager)
{
	return manager->sessions->recovery_drains > 0 || unlisted_luns_block_target(manager, NULL);
}

void crash_recovery_recheck_maps(const struct write_drain *drain)
{
	struct map *map;

	list_for_each(map, &drain->manager->maps->all, node)
		if (!map->published &&
		    map_record_has_target(map->record, drain->nexus_key.target_name))
			map_touch(map);
}

void crash_recovery_on_drain_freed(const struct write_drain *drain)
{
	struct manager *manager = drain->manager;
	struct map_record *record;

	manager->sessions->recovery_drains--;
	if (manager->life.closing)
		return;
	list_for_each(record, &manager->maps->records, node)
		unlisted_luns_check_map(drain, record);
	crash_recovery_recheck_maps(drain);
}
