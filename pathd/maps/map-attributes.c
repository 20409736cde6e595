/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Derives the size, write protection and limits of a map from all of its paths. Paths can disagree,
 * for example when two gateways export one volume and one of them has an old configuration.
 * A path that is smaller than the map, or write-protected while the map is writable, is mismatched:
 * it stays a member of the map, but handles no I/O.
 */
#include <inttypes.h>

#include "base/array.h"
#include "health/volume-reports.h"
#include "identity/identity.h"
#include "in-use.h"
#include "map-attributes.h"
#include "records/records.h"

/*
 * Authoritative paths, and those that were until they failed. A short outage of the only good path
 * must not shrink the map or make it read-only.
 */
static bool is_counted(const struct path *path)
{
	return path->attributes.source == PATH_PROBED_ACTIVE && path->nexus->wanted &&
	       !path->dsm.admin_failed && path_access(path) != POLICY_ACCESS_STANDBY &&
	       path_knows_size(path);
}

/*
 * A session that has not come up since pathd adopted the map may have the only good path.
 */
static bool awaits_sessions(const struct map *map)
{
	return map->inherited && !map->published &&
	       map_record_is_awaited(map->manager, map->record);
}

/* A change of the whole LUN is seen on one path first. The other paths may be about to report it. */
static bool awaits_probes(const struct map *map)
{
	const struct path *path;

	list_for_each(path, &map->paths, in_map)
		if (is_counted(path) && path_find_mismatch(map, path) == PATH_MISMATCH_NONE &&
		    dsm_path_probe_pending(&path->dsm))
			return true;
	return false;
}

/* ---- size and write protection ---- */

/* The map shrinks when no path has its size, and grows when all usable paths have grown. */
static uint64_t choose_size(const struct map *map)
{
	const uint64_t present = map->lun.geometry.capacity_blocks;
	uint64_t largest = 0, restored = 0, common = UINT64_MAX;
	bool has_full_size = awaits_sessions(map);
	const struct path *path;

	list_for_each(path, &map->paths, in_map) {
		const uint64_t blocks = path_blocks(path);

		if (!is_counted(path))
			continue;
		has_full_size |= blocks >= present;
		if (blocks >= present && (path->dsm.verified || path->dsm.probe_outstanding))
			common = MIN_OF(common, blocks);
		if (!path_is_authoritative(path))
			continue;
		largest = MAX_OF(largest, blocks);
		if (path->attributes.restores_size)
			restored = MAX_OF(restored, blocks);
	}
	if (largest == 0)
		return present;
	if (!has_full_size)
		return largest;
	if (restored > present && (!map->published || !awaits_probes(map)))
		return restored;
	return largest > present ? MIN_OF(common, largest) : present;
}

/* The engine sees the failed requests of its clients, but the kernel logs none for these changes. */
static void report_to_users(struct map *map, enum report_kind kind)
{
	struct volume_report report = { .kind = kind, .limit = map->lun.geometry.capacity_blocks };

	if (!*map_device(map, report.device))
		return;
	map_refresh_users(map);
	volume_reports_add(map->manager, &report);
}

static void resize(struct map *map, uint64_t blocks)
{
	struct dsm_geometry *geometry = &map->lun.geometry;
	const bool shrinks = blocks < geometry->capacity_blocks;
	struct path *path;
	char text[120];

	if (shrinks) {
		list_for_each(path, &map->paths, in_map)
			path->attributes.restores_size = path_blocks(path) > blocks;
		report_to_users(map, REPORT_SHRUNK);
	}
	snprintf(text, sizeof(text), "resized from %" PRIu64 " to %" PRIu64 " blocks of %u bytes",
		 geometry->capacity_blocks, blocks, geometry->block_bytes);
	geometry->capacity_blocks = blocks;
	map_note(map, text);
	map_event(map, shrinks ? EVENT_LUN_SHRUNK : EVENT_STATE_CHANGE, MANAGER_EVENT_NOTICE, "%s",
		  text);
	map_place_again(map->manager);
}

static bool choose_read_only(const struct map *map)
{
	bool read_only = map->lun.read_only;
	bool failed_writable = awaits_sessions(map) && !read_only;
	const struct path *path;

	list_for_each(path, &map->paths, in_map) {
		if (!is_counted(path) || path_find_mismatch(map, path) == PATH_MISMATCH_SIZE)
			continue;
		if (!path_is_authoritative(path))
			failed_writable |= !path->dsm.lun.read_only;
		else if (path->dsm.lun.read_only)
			read_only = true;
		else
			return false;
	}
	return failed_writable ? map->lun.read_only : read_only;
}

/* Many LUNs are meant to be read-only, so only a change under the map's users is a problem. */
static void set_read_only(struct map *map, bool read_only)
{
	const bool is_export = !plane_traits(map->manager)->has_block_devices;

	if (map->published && read_only && !map->lun.read_only) {
		map_event(map, EVENT_LUN_WRITE_PROTECTED, MANAGER_EVENT_WARNING,
			  "the LUN is write-protected, so the map is now read-only");
		report_to_users(map, REPORT_WRITE_PROTECTED);
		if (is_export && map->users.count > 0)
			condition_raise(&map->origin, CONDITION_WRITE_PROTECTED,
					WRITE_PROTECTED_REASON);
	}
	if (!read_only || (is_export && map->users.count == 0))
		condition_clear(&map->origin, CONDITION_WRITE_PROTECTED);
	if (map->published && !read_only && map->lun.read_only)
		map_event(map, EVENT_LUN_WRITABLE, MANAGER_EVENT_NOTICE,
			  "the LUN is no longer write-protected");
	map->lun.read_only = read_only;
}

/* ---- limits ---- */

static void combine_limits(struct map *map)
{
	struct dsm_limits *limits = &map->lun.limits;
	const struct path *path;
	bool first = true;

	list_for_each(path, &map->paths, in_map) {
		if (!is_counted(path) || path->attributes.mismatch != PATH_MISMATCH_NONE)
			continue;
		if (first)
			*limits = path->dsm.lun.limits;
		dsm_limits_combine(limits, &path->dsm.lun.limits);
		first = false;
	}
	/* A port that has just become active handles writes while it is probed again. */
	list_for_each(path, &map->paths, in_map) {
		limits->write_cache_reported |= path->dsm.lun.limits.write_cache_reported;
		if (!path_is_active(path) || path_is_authoritative(path))
			continue;
		limits->write_cache |= path->dsm.lun.limits.write_cache;
		limits->fua &= path->dsm.lun.limits.fua;
	}
}

/* ---- mismatched paths ---- */

static void report_mismatch(struct path *path)
{
	const struct map *map = path->map;
	const char *map_name = map->record->stored.name;

	if (path->attributes.mismatch == PATH_MISMATCH_SIZE)
		condition_raise(&path->origin, CONDITION_PATH_MISMATCH,
				"not used: it reports %" PRIu64 " blocks, but map %s has %" PRIu64,
				path_blocks(path), map_name, map->lun.geometry.capacity_blocks);
	else
		condition_raise(&path->origin, CONDITION_PATH_MISMATCH,
				"not used: it is write-protected, but map %s is writable",
				map_name);
}

static void update_mismatches(struct map *map)
{
	const bool undecided = awaits_probes(map);
	struct path *path;

	list_for_each(path, &map->paths, in_map) {
		const enum path_mismatch mismatch = path_find_mismatch(map, path);

		if (mismatch == PATH_MISMATCH_NONE && path->attributes.mismatch != mismatch) {
			path->enable_seq++;
			path_note(path, "matches the size and write protection of its map again");
		}
		path->attributes.mismatch = mismatch;
		if (mismatch == PATH_MISMATCH_NONE || !path_is_authoritative(path))
			condition_clear(&path->origin, CONDITION_PATH_MISMATCH);
		else if (!undecided)
			report_mismatch(path);
	}
}

void map_update_attributes(struct map *map)
{
	const uint64_t blocks = choose_size(map);
	struct path *path;

	if (blocks != map->lun.geometry.capacity_blocks)
		resize(map, blocks);
	set_read_only(map, choose_read_only(map));
	update_mismatches(map);
	combine_limits(map);
	list_for_each(path, &map->paths, in_map) {
		if (path_is_authoritative(path) && path_blocks(path) <= blocks)
			path->attributes.restores_size = false;
		if (path_is_active(path) && !path_is_authoritative(path) &&
		    !dsm_path_probe_pending(&path->dsm))
			path_request_probe(path);
	}
}
