/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Creates maps, reads their configuration, and adds and removes their paths. */
#include <errno.h>
#include <stdlib.h>

#include "base/array.h"
#include "base/cleanup.h"
#include "health/health.h"
#include "identity/identity.h"
#include "expiry.h"
#include "map-name.h"
#include "util/log.h"
#include "config/config-objects.h"
#include "util/timer.h"

static void identify(const struct event_origin *origin, struct origin_name *name)
{
	name->noun = "map";
	name->object = container_of(origin, struct map, origin)->record->stored.name;
}

/* ---- configuration and creation ---- */

static void path_config_from(const struct config_map *config, struct dsm_path_config *out)
{
	*out = dsm_path_defaults;
	out->retry_max_ms = config->recovery_interval_ms;
	out->verify = config->verify_interval_ms > 0;
	if (out->verify)
		out->verify_period_ms = config->verify_interval_ms;
	out->marginal = config->marginal.failures > 0;
	if (out->marginal) {
		out->marginal_failures = (uint8_t)MIN_OF(config->marginal.failures,
							 (uint32_t)DSM_PATH_FAILURES_MAX);
		out->marginal_hold_ms = config->marginal.hold_ms;
	}
}

void maps_read_config(struct manager *manager)
{
	path_config_from(&manager->setup.config->map, &manager->maps->path_config);
}

void map_read_config(struct map *map)
{
	const struct config_object *declared = map->record ? map->record->declared : NULL;
	struct path *path;

	map->config = config_map_for(map->manager->setup.config, map->lun.product.vendor,
				     map->lun.product.product);
	if (declared && declared->map.overrides) {
		map->options.own = *map->config;
		config_object_apply_overrides(&declared->map, &map->options.own);
		map->config = &map->options.own;
	}
	path_config_from(map->config, &map->options.path);
	list_for_each(path, &map->paths, in_map)
		path_update_timer(path);
}

/* Context for storing a new record. The map may be freed before the write completes. */
struct record_change {
	struct manager *manager;
	uint32_t map_id;
};

static void on_recorded(void *owner, int code, const struct fault *fault)
{
	cleanup(freep) struct record_change *change = owner;
	struct map *map = map_by_id(change->manager, change->map_id);

	assert(change->manager->maps->records_pending > 0);
	change->manager->maps->records_pending--;
	manager_settle_soon(change->manager);
	if (!map)
		return;
	if (code < 0) /* publish anyway: a name that may change is better than no map */
		log_line(LOG_LEVEL_ERROR, "cannot store the name of map %s: %s",
			 map->record->stored.name, fault->text);
	map_set_hold(map, MAP_HOLD_NOT_STORED, false);
	map_touch(map);
}

static void record_map(struct map *map)
{
	const struct store_name_counter *counter = map_name_counter(map->manager,
								    map->record->stored.name);
	struct store_change puts[] = {
		{ .op = STORE_PUT, .table = &store_maps, .map = map->record->stored },
		{ .op = STORE_PUT,
		  .table = &store_map_targets,
		  .map_target = map->record->targets[0] },
		{ .op = STORE_PUT, .table = &store_name_counters },
	};
	struct record_change *change = calloc(1, sizeof(*change));

	if (!change)
		return;
	change->manager = map->manager;
	change->map_id = map->id;
	if (counter)
		puts[2].name_counter = *counter;
	if (manager_store(map->manager, puts, counter ? 3 : 2, on_recorded, change, NULL) < 0) {
		free(change);
		return;
	}
	map_set_hold(map, MAP_HOLD_NOT_STORED, true);
	map->manager->maps->records_pending++;
}

struct map *map_new(const struct path *path, struct fault *fault)
{
	struct manager *manager = path->nexus->manager;
	const struct dsm_lun *lun = &path->dsm.lun;
	struct map *map = calloc(1, sizeof(*map));
	bool is_new = false;

	if (!map) {
		fault_set(fault, -ENOMEM, "cannot create a map: out of memory");
		return NULL;
	}
	map->manager = manager;
	map->origin = (struct event_origin){ .manager = manager, .identify = identify };
	map->id = ++manager->maps->last_map_id;
	map->lun = *lun;
	map->life = MAP_UNPUBLISHED;
	map->status.state = MANAGER_MAP_NEW;
	map->status.since_us = wall_clock_us();
	list_init(&map->links.dirty);
	list_init(&map->links.awaited);
	list_init(&map->paths);
	map_read_config(map);
	map->record = map_record_for(manager, path);
	if (!map->record) {
		is_new = true;
		expiry_release_wwid(path);
		map->record = map_record_new(path, map->config, fault);
	}
	if (map->record &&
	    !lun_index_put(&manager->maps->by_lun, &map->links.keys, &lun->identity, map)) {
		fault_set(fault, -ENOMEM, "cannot create a map: out of memory");
		map->record = NULL;
	}
	if (!map->record) {
		free(map);
		return NULL;
	}
	map->record->map = map;
	no_path_restore_queueing(map);
	map_read_config(map); /* again, now with the map's own configuration section */
	list_append(&manager->maps->all, &map->node);
	hash_put(&manager->maps->by_id, &map->links.by_id, hash_number(map->id));
	if (is_new)
		record_map(map);
	return map;
}

/* ---- adding and removing paths ---- */

void map_add_path(struct map *map, struct path *path)
{
	expiry_cancel(map->manager, map->record);
	list_append(&map->paths, &path->in_map);
	map->members.count++;
	map->in_service += dsm_path_in_service(&path->dsm);
}

void map_remove_path(struct path *path)
{
	struct map *map = path->map;

	if (!map)
		return;
	map->protection.path_left |= path->key.known;
	path->key = (struct path_key){ 0 };
	path->registered = false;
	notes_set_path(path, NULL);
	list_remove(&path->in_map);
	lost_paths_on_leave(map, path->nexus);
	path->map = NULL;
	path->attributes.mismatch = PATH_MISMATCH_NONE;
	condition_clear(&path->origin, CONDITION_PATH_MISMATCH);
	if (path->latency.stall_read)
		task_orphan(take(path->latency.stall_read));
	slow_path_remove(path);
	map->members.count--;
	map->in_service -= dsm_path_in_service(&path->dsm);
	map_life_handle(map, MAP_ON_USE_CHANGED);
	map->members.last_logged_out = !path->nexus->wanted;
	map->members.last_unmapped = path->unmapped_by_target;
	map_touch(map);
}

/* ---- reprobing ---- */

void map_reprobe_paths(struct map *map)
{
	struct path *path;
	struct path *after;

	list_for_each_safe(path, after, &map->paths, in_map) {
		struct dsm_path_event hint = {
			.kind = DSM_PATH_IDENTITY_HINT,
			.nexus = path->nexus->number,
		};

		path_event(path, &hint);
	}
}
