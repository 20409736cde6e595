/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Derives the size, write protection and limits of a map from all of its paths. Paths can disagree,
 * for example when two gateways export one volume and one of them has an old configuration.
 * A path that is smaller than the map, or write-protected while the map is writable, is mismatched:
 * it stays a member of the map, but handles no I/O.
 */
#include <inttypes.h>

#include "base/array.h"
#include "pathd/scsi-vpd.h"
#include "health/volume-reports.h"
#include "identity/identity.h"
#include "in-use.h"
#include "paths/task.h"
#include "paths/paths.h"
#include "records/records.h"

#define MODE_BYTES 192

static uint64_t blocks_of(const struct path *path)
{
	return path->dsm.lun.geometry.capacity_blocks;
}

/* The path handles I/O, or would as a last resort, unless it is mismatched. */
static bool is_active(const struct path *path)
{
	const struct dsm_path *dsm = &path->dsm;

	return (dsm->state == DSM_PATH_USABLE || dsm->state == DSM_PATH_MARGINAL) &&
	       !dsm->not_owner && dsm_alua_state_active(dsm->lun.port.state) &&
	       path->nexus->wanted && path_knows_size(path);
}

/* Only these paths can change the size or the write protection of the map. */
static bool is_authoritative(const struct path *path)
{
	return is_active(path) && path->attributes.source == PATH_PROBED_ACTIVE;
}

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

static enum path_mismatch find_mismatch(const struct map *map, const struct path *path)
{
	if (path_knows_size(path) && blocks_of(path) < map->lun.geometry.capacity_blocks)
		return PATH_MISMATCH_SIZE;
	if (path->dsm.lun.read_only && !map->lun.read_only)
		return PATH_MISMATCH_READ_ONLY;
	return PATH_MISMATCH_NONE;
}

/* A change of the whole LUN is seen on one path first. The other paths may be about to report it. */
static bool awaits_probes(const struct map *map)
{
	const struct path *path;

	list_for_each(path, &map->paths, in_map)
		if (is_counted(path) && find_mismatch(map, path) == PATH_MISMATCH_NONE &&
		    dsm_path_probe_pending(&path->dsm))
			return true;
	return false;
}

static void request_probe(struct path *path)
{
	path_event(path, &(struct dsm_path_event){ .kind = DSM_PATH_IDENTITY_HINT,
						   .nexus = path->nexus->number });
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
		const uint64_t blocks = blocks_of(path);

		if (!is_counted(path))
			continue;
		has_full_size |= blocks >= present;
		if (blocks >= present && (path->dsm.verified || path->dsm.probe_outstanding))
			common = MIN_OF(common, blocks);
		if (!is_authoritative(path))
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
			path->attributes.restores_size = blocks_of(path) > blocks;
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
		if (!is_counted(path) || find_mismatch(map, path) == PATH_MISMATCH_SIZE)
			continue;
		if (!is_authoritative(path))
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
	const bool in_engine = !map->manager->setup.plane_ops->host;

	if (map->published && read_only && !map->lun.read_only) {
		map_event(map, EVENT_LUN_WRITE_PROTECTED, MANAGER_EVENT_WARNING,
			  "the LUN is write-protected, so the map is now read-only");
		report_to_users(map, REPORT_WRITE_PROTECTED);
		if (in_engine && map->users.count > 0)
			condition_raise(&map->origin, CONDITION_WRITE_PROTECTED,
					WRITE_PROTECTED_REASON);
	}
	if (!read_only || (in_engine && map->users.count == 0))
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
		if (!is_active(path) || is_authoritative(path))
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
				blocks_of(path), map_name, map->lun.geometry.capacity_blocks);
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
		const enum path_mismatch mismatch = find_mismatch(map, path);

		if (mismatch == PATH_MISMATCH_NONE && path->attributes.mismatch != mismatch) {
			path->enable_seq++;
			path_note(path, "matches the size and write protection of its map again");
		}
		path->attributes.mismatch = mismatch;
		if (mismatch == PATH_MISMATCH_NONE || !is_authoritative(path))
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
		if (is_authoritative(path) && blocks_of(path) <= blocks)
			path->attributes.restores_size = false;
		if (is_active(path) && !is_authoritative(path) &&
		    !dsm_path_probe_pending(&path->dsm))
			request_probe(path);
	}
}

/* ---- polling: many targets raise no unit attention for these changes ---- */

/* Each command that is rejected is followed by its fallback, as in a probe. */
enum poll_step {
	POLL_GROUPS,
	POLL_CAPACITY_16,
	POLL_CAPACITY_10,
	POLL_MODE_6,
	POLL_MODE_10,
	POLL_DONE
};

static void send_poll(struct task *task, uint64_t lun)
{
	uint8_t cdb[SCSI_CDB_SIZE];
	uint32_t bytes = MODE_BYTES;
	unsigned int length;

	switch (task->rounds) {
	case POLL_GROUPS:
		bytes = GROUPS_BYTES;
		length = scsi_cdb_report_target_port_groups(cdb, bytes, false);
		break;
	case POLL_CAPACITY_16:
		bytes = 32;
		length = scsi_cdb_read_capacity_16(cdb, bytes);
		break;
	case POLL_CAPACITY_10:
		bytes = 8;
		length = scsi_cdb_read_capacity_10(cdb);
		break;
	case POLL_MODE_6:
		length = scsi_cdb_mode_sense_6(cdb, 0x08, MODE_BYTES); /* the Caching page */
		break;
	default:
		length = scsi_cdb_mode_sense_10(cdb, 0x3f, MODE_BYTES); /* all pages */
		break;
	}
	task_execute(task, lun, cdb, (uint8_t)length, bytes, task_timeout_ms(task));
}

/* Returns 1 if the response differs from the path's last probe, 0 if not, or a negative errno. */
static int compare_poll(const struct task *task, size_t length, const struct path *path)
{
	const uint8_t *data = task->buffer->data;
	struct dsm_lun lun = path->dsm.lun;
	struct scsi_mode mode = { .write_protected = lun.read_only };
	const int code = task->rounds == POLL_CAPACITY_16
				 ? scsi_capacity_16_decode(data, length, &lun.geometry, &lun.limits)
			 : task->rounds == POLL_CAPACITY_10
				 ? scsi_capacity_10_decode(data, length, &lun.geometry)
			 : task->rounds == POLL_MODE_6 ? scsi_mode_6_decode(data, length, &mode)
						       : scsi_mode_10_decode(data, length, &mode);

	if (code < 0)
		return code;
	return lun.geometry.capacity_blocks != blocks_of(path) ||
	       mode.write_protected != lun.read_only;
}

/* A routine command can be overtaken, so its report is only compared, and never applied. */
static bool groups_have_changed(const struct task *task, size_t length, const struct map *map)
{
	struct scsi_port_group *groups = task->buffer->reported.groups;
	uint32_t transition_ms;
	const int count = scsi_rtpg_decode(task->buffer->data, length, groups, PORT_GROUPS_MAX,
					   &transition_ms);
	const struct path *path;

	list_for_each(path, &map->paths, in_map) {
		const struct dsm_port *known = &path->dsm.lun.port;
		struct dsm_port port = *known;

		if (count > 0 && scsi_rtpg_apply(groups, (size_t)count, transition_ms, &port) &&
		    (port.state != known->state || port.preferred != known->preferred))
			return true;
	}
	return false;
}

/* Returns the next step. An error never fails the path: that is left to the path check. */
static enum poll_step evaluate_poll(const struct task *task, const struct plane_result *result,
				    struct path *path)
{
	struct dsm_outcome outcome;
	int changed;

	task_read_outcome(result, &outcome);
	if (outcome.transport != DSM_TRANSPORT_DELIVERED)
		return POLL_DONE;
	if (task->rounds == POLL_GROUPS) {
		if (outcome.status == SCSI_GOOD && path->map &&
		    groups_have_changed(task, result->transferred, path->map))
			task_port_groups(path->map);
		return POLL_CAPACITY_16;
	}
	if (outcome.status != SCSI_GOOD)
		return outcome.status == SCSI_CHECK_CONDITION ? task->rounds + 1 : POLL_DONE;
	changed = compare_poll(task, result->transferred, path);
	if (changed < 0)
		return task->rounds + 1;
	if (changed)
		request_probe(path);
	return changed || task->rounds >= POLL_MODE_6 ? POLL_DONE : POLL_MODE_6;
}

/* The task has no owner, so the session and the path may be gone. */
static void on_poll(struct task *task, const struct plane_result *result)
{
	const uint64_t lun = task->command.lun;
	struct nexus *nexus = nexus_by_id(task->manager, task->command.session_id);
	struct path *path = nexus && nexus->number == task->number ? path_at(nexus, lun) : NULL;

	task->rounds = path && path->dsm.has_lun ? evaluate_poll(task, result, path) : POLL_DONE;
	if (task->rounds == POLL_DONE)
		task_free(task);
	else
		send_poll(task, lun);
}

static const struct task_ops poll_ops = {
	.purpose = "poll of attributes",
	.data_bytes = GROUPS_BYTES,
	.step = on_poll,
};

/* The margin keeps a check that completes early from skipping an interval. */
static bool is_poll_due(const struct path *path, uint32_t interval_ms)
{
	return interval_ms > 0 && manager_now_ms(path->nexus->manager) - path->attributes.read_ms >=
					  interval_ms - interval_ms / 8;
}

/* If all paths are in one target port group, no ALUA state can favour another path. */
static bool has_other_port_group(const struct path *path)
{
	const struct path *other;

	if (!path->map || path->dsm.lun.product.tpgs == 0)
		return false;
	list_for_each(other, &path->map->paths, in_map)
		if (other->dsm.lun.port.group_id != path->dsm.lun.port.group_id)
			return true;
	return false;
}

static void start_poll(struct path *path)
{
	struct task *task = task_new(path->nexus, &poll_ops);

	path->attributes.read_ms = manager_now_ms(task->manager);
	task->command.routine = true;
	task->rounds = has_other_port_group(path) ? POLL_GROUPS : POLL_CAPACITY_16;
	send_poll(task, path->lun);
}

/* Polls one path of the map in each verify-interval: the one that was read longest ago. */
static void poll_if_due(struct map *map)
{
	struct path *path, *oldest = NULL;

	list_for_each(path, &map->paths, in_map) {
		if (!is_authoritative(path) || path->attributes.mismatch != PATH_MISMATCH_NONE ||
		    !path_allows(path, PATH_HOLDS_COMMAND))
			continue;
		if (!is_poll_due(path, map->config->verify_interval_ms))
			return;
		if (!oldest || path->attributes.read_ms < oldest->attributes.read_ms)
			oldest = path;
	}
	if (oldest)
		start_poll(oldest);
}

/* ---- probe results ---- */

static void probe_other_paths(struct map *map, const struct path *changed)
{
	struct path *path;

	list_for_each(path, &map->paths, in_map)
		if (path != changed)
			request_probe(path);
}

/*
 * A change on a connection that stayed up is newer than anything that the failed paths reported.
 * Otherwise a LUN that is write-protected while one portal is down could not be read.
 */
static void outdate_failed_paths(struct map *map)
{
	struct path *path;

	list_for_each(path, &map->paths, in_map)
		if (is_authoritative(path) && find_mismatch(map, path) == PATH_MISMATCH_NONE)
			return;
	list_for_each(path, &map->paths, in_map)
		if (!is_active(path) && !path->dsm.probe_outstanding)
			path->attributes.source = PATH_PROBE_OUTDATED;
}

static bool differs_from_map(const struct path *path)
{
	const struct dsm_lun *lun = &path->map->lun;

	return blocks_of(path) != lun->geometry.capacity_blocks ||
	       path->dsm.lun.read_only != lun->read_only;
}

/* The kernel's table records what the paths agreed on before pathd restarted. */
static void inherit_attributes(struct map *map)
{
	const struct manager *manager = map->manager;
	const struct plane_host_ops *host = manager->setup.plane_ops->host;
	struct dsm_geometry *geometry = &map->lun.geometry;
	struct plane_found_map found;

	if (geometry->capacity_blocks == 0 || !host ||
	    !host->map_unadopted(manager->plane, map_dm_wwid(map->record), &found))
		return;
	map->inherited = true;
	map->lun.read_only &= found.read_only;
	geometry->capacity_blocks = MAX_OF(geometry->capacity_blocks,
					   found.size_bytes / geometry->block_bytes);
}

/*
 * Another host's reservation can block READ CAPACITY. A path then keeps the size that it knows, so
 * after a restart it takes that size from the kernel. The polls find a later change.
 */
static void inherit_size(struct path *path)
{
	struct map *map = path->map;
	const struct manager *manager = map->manager;
	const struct plane_host_ops *host = manager->setup.plane_ops->host;
	struct dsm_geometry geometry = map->lun.geometry;
	struct plane_found_map found;

	if (!host || path_knows_size(path) || !path_allows(path, PATH_HOLDS_ACCESS))
		return;
	if (!map->inherited) {
		if (!host->map_unadopted(manager->plane, map_dm_wwid(map->record), &found))
			return;
		geometry.block_bytes = found.block_bytes;
		geometry.capacity_blocks = found.size_bytes / found.block_bytes;
	}
	if (host->lun_size_bytes(manager->plane, path->nexus->id, path->lun) !=
	    geometry.capacity_blocks * geometry.block_bytes)
		return;
	if (!map->inherited)
		map->lun.read_only = found.read_only;
	path->dsm.lun.geometry = geometry;
	path->dsm.lun.read_only = map->lun.read_only;
}

void map_attributes_on_join(struct path *path)
{
	struct map *map = path->map;

	inherit_size(path);
	if (map->lun.geometry.capacity_blocks == 0)
		map->lun.geometry = path->dsm.lun.geometry;
	if (!map->published && !map->inherited)
		inherit_attributes(map);
	path->attributes.read_ms = manager_now_ms(map->manager);
	path->attributes.restores_size = blocks_of(path) > map->lun.geometry.capacity_blocks;
	if (is_authoritative(path) && differs_from_map(path))
		probe_other_paths(map, path);
}

/* After a firmware upgrade, other [device] sections may match. */
static void update_product(struct map *map, const struct dsm_product *product)
{
	const bool has_new_revision = strcmp(map->lun.product.revision, product->revision) != 0;

	map->lun.product = *product;
	if (has_new_revision)
		map_read_config(map);
}

void map_attributes_on_probe(struct path *path, bool changed, bool was_verified)
{
	struct map *map = path->map;

	path->attributes.read_ms = manager_now_ms(map->manager);
	update_product(map, &path->dsm.lun.product);
	if (map_update_identity(map, path))
		map_place_again(map->manager);
	if (map->lun.geometry.capacity_blocks == 0)
		map->lun.geometry = path->dsm.lun.geometry;
	map_touch(map);
	if (!changed || !is_authoritative(path) || !differs_from_map(path))
		return;
	if (was_verified && find_mismatch(map, path) != PATH_MISMATCH_NONE &&
	    path->attributes.mismatch == PATH_MISMATCH_NONE)
		outdate_failed_paths(map);
	probe_other_paths(map, path);
}

void map_attributes_on_check(struct path *path)
{
	if (path->attributes.mismatch != PATH_MISMATCH_NONE && is_active(path))
		request_probe(path);
	else if (path->map && is_active(path))
		poll_if_due(path->map);
	else if (path_is_released(path) && is_active(path) &&
		 is_poll_due(path, path->dsm.config->verify_period_ms))
		start_poll(path);
}

void plain_disk_on_probe(struct path *path, uint64_t old_blocks, bool was_read_only)
{
	struct nexus *nexus = path->nexus;

	if (blocks_of(path) < old_blocks) {
		origin_event(&path->origin, EVENT_LUN_SHRUNK, MANAGER_EVENT_NOTICE,
			     "resized from %" PRIu64 " to %" PRIu64 " blocks", old_blocks,
			     blocks_of(path));
		volume_reports_add_disk(nexus, path->lun, REPORT_SHRUNK, old_blocks);
	}
	if (path->dsm.lun.read_only && !was_read_only) {
		origin_event(&path->origin, EVENT_LUN_WRITE_PROTECTED, MANAGER_EVENT_NOTICE,
			     "the LUN is write-protected");
		volume_reports_add_disk(nexus, path->lun, REPORT_WRITE_PROTECTED, 0);
	}
	/* The kernel keeps the write protection, or the size 0 of a vanished LUN, until a rescan. */
	if (path->has_user || (was_read_only && !path->dsm.lun.read_only))
		nexus->manager->setup.plane_ops->host->lun_rescan(nexus->manager->plane, nexus->id,
								  path->lun);
	path->has_user = false;
}
