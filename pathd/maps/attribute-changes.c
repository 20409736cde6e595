/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Detects changes of a LUN's size and write protection, from probes and from polls, and has the
 * map's other paths probed. map-attributes.c then derives the map's attributes from the paths.
 */
#include <inttypes.h>
#include <string.h>

#include "base/array.h"
#include "pathd/scsi-cdb.h"
#include "pathd/scsi-vpd.h"
#include "health/volume-reports.h"
#include "identity/identity.h"
#include "map-attributes.h"
#include "paths/task.h"

#define MODE_BYTES 192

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
	int code;

	if (task->rounds == POLL_CAPACITY_16)
		code = scsi_capacity_16_decode(data, length, &lun.geometry, &lun.limits);
	else if (task->rounds == POLL_CAPACITY_10)
		code = scsi_capacity_10_decode(data, length, &lun.geometry);
	else if (task->rounds == POLL_MODE_6)
		code = scsi_mode_6_decode(data, length, &mode);
	else
		code = scsi_mode_10_decode(data, length, &mode);
	if (code < 0)
		return code;
	return lun.geometry.capacity_blocks != path_blocks(path) ||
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
		path_request_probe(path);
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
		if (!path_is_authoritative(path) ||
		    path->attributes.mismatch != PATH_MISMATCH_NONE ||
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
			path_request_probe(path);
}

/*
 * A change on a connection that stayed up is newer than anything that the failed paths reported.
 * Otherwise a LUN that is write-protected while one portal is down could not be read.
 */
static void outdate_failed_paths(struct map *map)
{
	struct path *path;

	list_for_each(path, &map->paths, in_map)
		if (path_is_authoritative(path) &&
		    path_find_mismatch(map, path) == PATH_MISMATCH_NONE)
			return;
	list_for_each(path, &map->paths, in_map)
		if (!path_is_active(path) && !path->dsm.probe_outstanding)
			path->attributes.source = PATH_PROBE_OUTDATED;
}

static bool differs_from_map(const struct path *path)
{
	const struct dsm_lun *lun = &path->map->lun;

	return path_blocks(path) != lun->geometry.capacity_blocks ||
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
	path->attributes.restores_size = path_blocks(path) > map->lun.geometry.capacity_blocks;
	if (path_is_authoritative(path) && differs_from_map(path))
		probe_other_paths(map, path);
}

static bool is_same_model(const struct dsm_product *a, const struct dsm_product *b)
{
	return strcmp(a->vendor, b->vendor) == 0 && strcmp(a->product, b->product) == 0;
}

/*
 * After a firmware upgrade, other [device] sections may match. Gateways may have different product
 * names; the map then keeps its name while a path reports it, so that its settings do not alternate.
 */
static void update_product(struct map *map, const struct dsm_product *product)
{
	const bool has_new_model = !is_same_model(&map->lun.product, product);
	const bool has_new_revision = strcmp(map->lun.product.revision, product->revision) != 0;
	const struct path *path;

	if (has_new_model) {
		list_for_each(path, &map->paths, in_map)
			if (is_same_model(&map->lun.product, &path->dsm.lun.product))
				return;
		map_event(map, EVENT_LUN_IDENTITY_ACCEPTED, MANAGER_EVENT_NOTICE,
			  "continuing to use the LUN, although its vendor and product have changed "
			  "from %s %s to %s %s",
			  map->lun.product.vendor, map->lun.product.product, product->vendor,
			  product->product);
	}
	map->lun.product = *product;
	if (has_new_model || has_new_revision)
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
	if (!changed || !path_is_authoritative(path) || !differs_from_map(path))
		return;
	if (was_verified && path_find_mismatch(map, path) != PATH_MISMATCH_NONE &&
	    path->attributes.mismatch == PATH_MISMATCH_NONE)
		outdate_failed_paths(map);
	probe_other_paths(map, path);
}

void map_attributes_on_check(struct path *path)
{
	if (path->attributes.mismatch != PATH_MISMATCH_NONE && path_is_active(path))
		path_request_probe(path);
	else if (path->map && path_is_active(path))
		poll_if_due(path->map);
	else if (path_is_released(path) && path_is_active(path) &&
		 is_poll_due(path, path->dsm.config->verify_period_ms))
		start_poll(path);
}

void plain_disk_on_probe(struct path *path, uint64_t old_blocks, bool was_read_only)
{
	struct nexus *nexus = path->nexus;

	if (path_blocks(path) < old_blocks) {
		origin_event(&path->origin, EVENT_LUN_SHRUNK, MANAGER_EVENT_NOTICE,
			     "resized from %" PRIu64 " to %" PRIu64 " blocks", old_blocks,
			     path_blocks(path));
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
