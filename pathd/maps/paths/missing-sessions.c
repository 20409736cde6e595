/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Accounts for sessions that should be up, but are not. A session that was logged in before keeps
 * its paths, which are down. The LUNs of a session that has not logged in since pathd started are
 * unknown. pathd assumes that each map that its target has presented before lacks a path. If a map
 * lacks all of its paths, it does not exist yet.
 *
 * pathd assumes the same for a session of iscsid or of an offload HBA that is down, and whose LUNs
 * were never identified. Such a session has disks and is probed, so it does not stay NEXUS_ABSENT.
 */
#include <string.h>

#include "paths.h"
#include "maps/identity/identity.h"
#include "maps/records/records.h"

bool nexus_is_unreachable(const struct nexus *nexus)
{
	return nexus->state == MANAGER_SESSION_UP && nexus->presence.lost_us != 0;
}

bool nexus_port_has_failed(const struct nexus *nexus)
{
	const struct manager *manager = nexus->manager;
	struct plane_session_stats stats;

	if (nexus->kind == NEXUS_ISCSI)
		return nexus_is_unreachable(nexus);
	return manager->setup.plane_ops->session_stats(manager->plane, nexus->id, &stats) &&
	       stats.port_failed;
}

bool nexus_should_provide_path(const struct nexus *nexus, const struct map_record *record)
{
	return nexus->wanted && map_record_has_target(record, nexus_array_name(nexus));
}

bool map_record_is_awaited(const struct manager *manager, const struct map_record *record)
{
	const struct nexus *nexus;

	list_for_each(nexus, &manager->maps->nexuses, node)
		if (nexus->presence.state != NEXUS_KNOWN &&
		    nexus_should_provide_path(nexus, record))
			return true;
	return false;
}

static void touch_maps(const struct nexus *nexus)
{
	struct map *map;

	if (nexus->manager->life.closing)
		return;
	list_for_each(map, &nexus->manager->maps->all, node)
		if (map_record_has_target(map->record, nexus_array_name(nexus)))
			map_touch(map);
}

/* These maps may keep the attributes of the kernel's table until all sessions are known. */
static void touch_inherited_maps(struct manager *manager)
{
	struct map *map;

	list_for_each(map, &manager->maps->all, node)
		if (map->inherited && !map->published)
			map_touch(map);
}

static void set_presence(struct nexus *nexus, enum nexus_presence_state state)
{
	const enum nexus_presence_state before = nexus->presence.state;

	assert(before != NEXUS_KNOWN && before != state);
	nexus->presence.state = state;
	if (state == NEXUS_KNOWN) {
		touch_inherited_maps(nexus->manager);
		lost_paths_on_session(nexus);
	}
	if (state == NEXUS_ABSENT)
		list_append(&nexus->manager->maps->absent_nexuses, &nexus->presence.node);
	if (before == NEXUS_ABSENT)
		list_remove(&nexus->presence.node);
	if (state == NEXUS_ABSENT || before == NEXUS_ABSENT)
		touch_maps(nexus);
}

void nexus_set_acknowledged(struct nexus *nexus, bool acknowledged)
{
	if (nexus->presence.acknowledged == acknowledged)
		return;
	nexus->presence.acknowledged = acknowledged;
	if (nexus->presence.state == NEXUS_ABSENT)
		touch_maps(nexus);
}

/* lost-paths.c counts the paths of a port that has a stable name. */
static bool is_unidentified_and_down(const struct nexus *nexus)
{
	const struct path *path;

	if (!nexus_hardware_session(nexus) || nexus_array_name(nexus) == nexus->target)
		return false;
	list_for_each(path, &nexus->paths, node)
		if (path->dsm.has_lun)
			return false;
	return nexus_port_has_failed(nexus);
}

void nexus_recount_missing(const struct nexus *nexus)
{
	const bool is_missing = is_unidentified_and_down(nexus);
	struct map *map;

	if (!nexus_hardware_session(nexus))
		return;
	list_for_each(map, &nexus->manager->maps->all, node)
		if ((is_missing || map->status.absent_count > 0) &&
		    map_record_has_target(map->record, nexus_array_name(nexus)))
			map_touch(map);
}

void nexus_clear_missing(struct nexus *nexus)
{
	if (nexus->presence.state == NEXUS_ABSENT)
		set_presence(nexus, NEXUS_UNKNOWN);
	if (nexus->manager->life.closing)
		return;
	lost_paths_on_session(nexus);
	nexus_recount_missing(nexus);
}

static bool lacks_lun(const struct nexus *nexus, const struct map_record *record)
{
	const struct path *path;

	if (!nexus_has_listed_luns(nexus))
		return false;
	list_for_each(path, &nexus->paths, node)
		if (strcmp(path->dsm.lun.identity.wwid, record->stored.wwid) == 0)
			return false;
	return true;
}

bool map_record_is_gone(const struct manager *manager, const struct map_record *record)
{
	const struct nexus *nexus;
	bool found = false;

	list_for_each(nexus, &manager->maps->nexuses, node) {
		if (!nexus_should_provide_path(nexus, record))
			continue;
		if (!nexus->target_gone && !lacks_lun(nexus, record))
			return false;
		found = true;
	}
	return found;
}

static bool all_sessions_lack_lun(const struct manager *manager, const struct map_record *record)
{
	const struct nexus *nexus;

	list_for_each(nexus, &manager->maps->nexuses, node)
		if (nexus_should_provide_path(nexus, record) && !lacks_lun(nexus, record))
			return false;
	return true;
}

/* Like any map that has lost its last path, a pre-existing one is kept only while it is open. */
static void abandon_maps_without_lun(const struct nexus *nexus)
{
	struct manager *manager = nexus->manager;
	const struct plane_host_ops *host = manager->setup.plane_ops->host;
	const struct map_record *record;
	struct plane_found_map found;

	list_for_each(record, &manager->maps->records, node)
		if (host && !record->map && nexus_should_provide_path(nexus, record) &&
		    host->map_unadopted(manager->plane, map_dm_wwid(record), &found) &&
		    all_sessions_lack_lun(manager, record)) {
			no_path_set_preexisting(manager, record);
			host->map_abandon(manager->plane, map_dm_wwid(record), false);
		}
}

void nexus_update_missing(struct nexus *nexus)
{
	switch (nexus->state) {
	case MANAGER_SESSION_RECONNECTING:
	case MANAGER_SESSION_FAILED:
		if (nexus->presence.lost_us == 0)
			nexus->presence.lost_us = notes_lost_us(nexus) ?: nexus->since_us;
		notes_set_lost_us(nexus, nexus->presence.lost_us);
		if (nexus->presence.state == NEXUS_UNKNOWN)
			set_presence(nexus, NEXUS_ABSENT);
		break;
	case MANAGER_SESSION_UP:
		nexus->presence.lost_us = 0;
		notes_set_lost_us(nexus, 0);
		if (nexus->presence.state != NEXUS_KNOWN)
			set_presence(nexus, NEXUS_KNOWN);
		abandon_maps_without_lun(nexus);
		break;
	case MANAGER_SESSION_LOGGING_OUT:
		nexus_clear_missing(nexus);
		break;
	case MANAGER_SESSION_CONNECTING:
	case MANAGER_SESSION_PROBING:
		break;
	}
}

/* ---- missing paths ---- */

bool map_has_path_of(const struct map *map, const struct nexus *nexus)
{
	const struct path *path;

	list_for_each(path, &nexus->paths, node)
		if (path->map == map)
			return true;
	return false;
}

static bool lacks_path_of(const struct map *map, const struct nexus *nexus)
{
	return nexus->expected && !nexus->presence.acknowledged &&
	       nexus_should_provide_path(nexus, map->record) && !map_has_path_of(map, nexus);
}

bool map_awaits_first_login(const struct map *map, const struct nexus *nexus)
{
	if (nexus->kind == NEXUS_SCSI)
		return is_unidentified_and_down(nexus) &&
		       nexus_should_provide_path(nexus, map->record);
	return nexus->presence.state == NEXUS_ABSENT && lacks_path_of(map, nexus);
}

/* A search of all sessions for each update of each map would slow down a large login. */
static bool has_only_own_sessions(const struct map *map)
{
	const struct path *path;

	list_for_each(path, &map->paths, in_map)
		if (path->nexus->kind != NEXUS_ISCSI)
			return false;
	return !list_empty(&map->paths);
}

size_t map_count_missing_paths(const struct map *map)
{
	const struct nexus *nexus;
	size_t count = lost_paths_of(map).count;

	list_for_each(nexus, &map->manager->maps->absent_nexuses, presence.node)
		count += lacks_path_of(map, nexus);
	if (!has_only_own_sessions(map))
		list_for_each(nexus, &map->manager->maps->nexuses, node)
			count += nexus->kind == NEXUS_SCSI && map_awaits_first_login(map, nexus);
	return count;
}

static void add_loss(struct manager_session_loss *loss, const struct nexus *nexus)
{
	const bool is_down = nexus->number == 0 || nexus_is_unreachable(nexus);

	if (!is_down || nexus->presence.lost_us == 0 || nexus->kind != NEXUS_ISCSI)
		return;
	if (loss->sessions++ > 0 && loss->since_us <= nexus->presence.lost_us)
		return;
	loss->portal = nexus->portal;
	loss->login_rejected = nexus->rejected;
	loss->since_us = nexus->presence.lost_us;
}

void map_fill_loss(const struct map *map, struct manager_session_loss *loss)
{
	const struct nexus *nexus;
	const struct path *path;

	*loss = (struct manager_session_loss){ .portal = "" };
	list_for_each(path, &map->paths, in_map)
		add_loss(loss, path->nexus);
	list_for_each(nexus, &map->manager->maps->absent_nexuses, presence.node)
		if (lacks_path_of(map, nexus))
			add_loss(loss, nexus);
}

/* ---- missing maps ---- */

/* If one of the LUN's targets is up and scanned, but does not present it, the LUN was unmapped. */
static bool was_unmapped(const struct manager *manager, const struct map_record *record)
{
	const struct nexus *nexus;

	list_for_each(nexus, &manager->maps->nexuses, node)
		if (nexus->number != 0 && nexus->presence.state == NEXUS_KNOWN &&
		    nexus_should_provide_path(nexus, record))
			return true;
	return false;
}

/* An adopted session becomes NEXUS_KNOWN without a path if its portal does not respond to the scan. */
bool map_record_awaits_login(const struct map_record *record, const struct nexus *nexus)
{
	const bool is_down = nexus->presence.lost_us != 0;
	const bool luns_unknown = nexus->presence.state == NEXUS_ABSENT ||
				  list_empty(&nexus->paths);

	return is_down && luns_unknown && nexus_should_provide_path(nexus, record);
}

void map_record_fill_loss(const struct manager *manager, const struct map_record *record,
			  struct manager_session_loss *loss)
{
	const struct nexus *nexus;

	*loss = (struct manager_session_loss){ .portal = "" };
	list_for_each(nexus, &manager->maps->nexuses, node)
		if (map_record_awaits_login(record, nexus))
			add_loss(loss, nexus);
	if (loss->sessions > 0 && was_unmapped(manager, record))
		*loss = (struct manager_session_loss){ .portal = "" };
}

bool map_record_lacks_sessions(const struct manager *manager, const struct map_record *record)
{
	struct manager_session_loss loss;

	map_record_fill_loss(manager, record, &loss);
	return loss.sessions > 0;
}
