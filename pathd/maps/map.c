/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The life cycle and state of maps. A change only marks its map as dirty, and each dirty map is
 * reconciled once, at the end of the event loop iteration. If a thousand paths fail together, this
 * costs one table for each map instead of one for each path.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/cleanup.h"
#include "maps.h"
#include "pathd/dsm-group.h"
#include "util/log.h"
#include "config/config-objects.h"
#include "util/timer.h"
#include "port-switch.h"

static void identify(const struct event_origin *origin, struct origin_name *name)
{
	name->noun = "map";
	name->object = container_of(origin, struct map, origin)->record->stored.name;
}

void map_touch(struct map *map)
{
	if (!map || !list_empty(&map->links.dirty))
		return;
	list_append(&map->manager->dirty_maps, &map->links.dirty);
	manager_settle_soon(map->manager);
}

struct map *map_by_id(struct manager *manager, uint32_t map_id)
{
	struct hash_node *node = hash_first(&manager->maps_by_id, hash_number(map_id));
	struct map *map = hash_entry(node, struct map, links.by_id);

	while (map && map->id != map_id) {
		node = hash_next(node);
		map = hash_entry(node, struct map, links.by_id);
	}
	return map;
}

struct path *map_path(const struct map *map, uint32_t path_id)
{
	struct path *path;

	list_for_each(path, &map->paths, in_map)
		if (path->id == path_id)
			return path;
	return NULL;
}

bool map_has_target(const struct map *map, const char *target_name)
{
	const struct path *path;

	list_for_each(path, &map->paths, in_map)
		if (strcmp(path->nexus->target, target_name) == 0)
			return true;
	return false;
}

struct map *map_find(struct manager *manager, const char *name)
{
	struct map *map;

	list_for_each(map, &manager->maps, node)
		if (map_record_matches_name(map->record, name))
			return map;
	return NULL;
}

size_t map_count_usable(const struct map *map, const struct path *except)
{
	const struct path *path;
	size_t usable = 0;

	list_for_each(path, &map->paths, in_map)
		usable += path != except && path_allows(path, PATH_HOLDS_IO);
	return usable;
}

size_t map_in_service(const struct map *map)
{
	const struct path *path;
	size_t count = 0;

	list_for_each(path, &map->paths, in_map)
		count += path_allows(path, PATH_HOLDS_SERVICE);
	return count;
}

bool map_is_removed(const struct map *map)
{
	return (map->holds & MAP_HOLD_REMOVED) && map->life != MAP_REMOVING &&
	       map->removal.why != MAP_REMOVAL_LOGOUT;
}

void map_unhide(struct map *map)
{
	if (!(map->holds & MAP_HOLD_REMOVED) || (map->holds & MAP_HOLD_DETACH))
		return;
	map_set_hold(map, MAP_HOLD_REMOVED, false);
	map_touch(map);
}

/* ---- configuration, creation and destruction ---- */

void path_config_from(const struct config_map *config, struct dsm_path_config *out)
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
		out->marginal_window_ms = config->marginal.window_ms;
		out->marginal_hold_ms = config->marginal.hold_ms;
	}
}

void map_read_config(struct map *map)
{
	const struct config_object *declared = map->record ? map->record->declared : NULL;
	struct path *path;

	map->config = config_map_for(map->manager->setup.config, map->lun.product.vendor,
				     map->lun.product.product);
	if (declared && declared->map.timers) {
		map->options.own = *map->config;
		config_object_apply_timers(&declared->map, &map->options.own);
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

	assert(change->manager->records_pending > 0);
	change->manager->records_pending--;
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
	const struct store_change puts[] = {
		{ .kind = STORE_PUT_MAP, .map = map->record->stored },
		{ .kind = STORE_PUT_MAP_TARGET, .map_target = map->record->targets[0] },
	};
	struct record_change *change = calloc(1, sizeof(*change));

	if (!change)
		return;
	change->manager = map->manager;
	change->map_id = map->id;
	if (manager_store(map->manager, puts, ARRAY_SIZE(puts), on_recorded, change, NULL) < 0) {
		free(change);
		return;
	}
	map_set_hold(map, MAP_HOLD_NOT_STORED, true);
	map->manager->records_pending++;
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
	map->id = ++manager->last_map_id;
	map->lun = *lun;
	map->life = MAP_UNPUBLISHED;
	map->status.state = MANAGER_MAP_NEW;
	map->status.since_us = wall_clock_us();
	list_init(&map->links.dirty);
	list_init(&map->awaited);
	list_init(&map->paths);
	map_read_config(map);
	map->record = map_record_for(manager, path);
	if (!map->record) {
		is_new = true;
		map->record = map_record_new(path, map->config, fault);
	}
	if (map->record &&
	    !lun_index_put(&manager->maps_by_lun, &map->links.keys, &lun->identity, map)) {
		fault_set(fault, -ENOMEM, "cannot create a map: out of memory");
		map->record = NULL;
	}
	if (!map->record) {
		free(map);
		return NULL;
	}
	map->record->map = map;
	map_read_config(map); /* again, now with the map's own configuration section */
	list_append(&manager->maps, &map->node);
	hash_put(&manager->maps_by_id, &map->links.by_id, hash_number(map->id));
	if (is_new)
		record_map(map);
	return map;
}

void map_free(struct map *map)
{
	struct manager *manager = map->manager;

	if (map->port_groups)
		task_orphan(take(map->port_groups));
	port_switch_free(map);
	reservation_free(take(map->reservation));
	conditions_free(&map->origin);
	map_alerts_free(map);
	map_clear_duplicate_warnings(map);
	map->record->map = NULL;
	if (map->published && map->life != MAP_REMOVING && !manager->closing)
		manager->setup.plane_ops->map_remove(manager->plane, map->id, true);
	if (!manager->closing)
		map_event(map, EVENT_STATE_CHANGE, MANAGER_EVENT_INFO, "removed: no paths remain");
	list_remove(&map->links.dirty);
	map_settle_end(map);
	list_remove(&map->awaited);
	list_remove(&map->node);
	hash_remove(&manager->maps_by_id, &map->links.by_id);
	lun_index_remove(&manager->maps_by_lun, &map->links.keys);
	free(map->published);
	free(map);
}

/* ---- adding and removing paths ---- */

void map_add_path(struct map *map, struct path *path)
{
	list_append(&map->paths, &path->in_map);
	map->members.count++;
	map->in_service += dsm_path_in_service(&path->dsm);
}

void map_remove_path(struct path *path)
{
	struct map *map = path->map;

	if (!map)
		return;
	reservation_remove_path(path);
	list_remove(&path->in_map);
	path->map = NULL;
	path->attributes.mismatch = PATH_MISMATCH_NONE;
	condition_clear(&path->origin, CONDITION_PATH_MISMATCH);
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

/* ---- reconciling at the end of the loop iteration ---- */

/* A standby path counts as healthy, because the target has chosen that state. */
static bool all_paths_healthy(const struct map *map)
{
	const struct path *path;

	list_for_each(path, &map->paths, in_map)
		if (!path_allows(path, PATH_HOLDS_IO) && path->dsm.state != DSM_PATH_STANDBY)
			return false;
	return true;
}

size_t map_count_non_owners(const struct map *map)
{
	const struct path *path;
	size_t count = 0;

	list_for_each(path, &map->paths, in_map)
		count += path->nexus->number != 0 && path->dsm.not_owner;
	return count;
}

static enum manager_map_state compute_state(const struct map *map, size_t usable)
{
	/* A map that is not published yet has no I/O to fail. */
	if ((map->holds & MAP_HOLD_REJECTED) ||
	    (usable == 0 && (!map->status.ever_usable || !map->published)))
		return MANAGER_MAP_NEW;
	/* I/O waits for the write drain even after the no-path timeout; see fill_no_path(). */
	if ((map->holds & MAP_HOLD_REQUEUED_WRITES) &&
	    map->published->spec.no_path == PLANE_NO_PATH_QUEUE && !map->published->spec.blocked)
		return MANAGER_MAP_QUEUEING;
	if (usable == 0)
		return map->status.no_path_expired || map->published->spec.blocked ||
				       map->published->spec.no_path == PLANE_NO_PATH_FAIL
			       ? MANAGER_MAP_FAILING
			       : MANAGER_MAP_QUEUEING;
	return all_paths_healthy(map) && map->status.absent_count == 0 ? MANAGER_MAP_OK
								       : MANAGER_MAP_DEGRADED;
}

static const char *count_paths(struct map *map, size_t usable, char text[64])
{
	map->status.reported_usable = usable;
	map->status.reported_paths = map->members.count + map->status.absent_count;
	snprintf(text, 64, "%zu of %zu paths usable", usable, map->status.reported_paths);
	return text;
}

/* Updates the last event if the number of paths has changed, but the map's state has not. */
static void update_path_counts(struct map *map, size_t usable)
{
	char text[64];

	if (usable > 0 &&
	    (usable != map->status.reported_usable ||
	     map->members.count + map->status.absent_count != map->status.reported_paths))
		map_note(map, count_paths(map, usable, text));
}

static void update_state(struct map *map)
{
	const enum manager_map_state before = map->status.state;
	const size_t usable = map->holds & MAP_HOLD_REQUEUED_WRITES ? 0
								    : map_count_usable(map, NULL);
	char text[FAULT_TEXT_MAX];
	char count[64];

	if (usable > 0) {
		map->status.ever_usable = true;
		map->status.no_path_expired = false;
	}
	map->status.absent_count = map_count_missing_paths(map);
	map->status.state = compute_state(map, usable);
	if (map->status.state == before) {
		update_path_counts(map, usable);
		return;
	}
	map->status.since_us = wall_clock_us();
	count_paths(map, usable, count);
	if (map->holds & MAP_HOLD_REJECTED)
		snprintf(text, sizeof(text), "%s", map_load_failure(map));
	else if (usable == 0 && map_count_non_owners(map) > 0)
		snprintf(text, sizeof(text),
			 "0 of %zu paths usable; %zu go to controllers that do not own the "
			 "LUN; if this persists, move the LUN to one of them on the array",
			 map->members.count, map_count_non_owners(map));
	else
		snprintf(text, sizeof(text), "%s", count);
	map_note(map, text);
	origin_state_event(&map->origin, EVENT_STATE_CHANGE,
			   map->status.state == MANAGER_MAP_OK ? MANAGER_EVENT_INFO
			   : map->status.state == MANAGER_MAP_DEGRADED || map->users.count == 0
				   ? MANAGER_EVENT_WARNING
				   : MANAGER_EVENT_ERROR,
			   manager_map_state_name(before),
			   manager_map_state_name(map->status.state), "%s", text);
}

void map_on_no_path_expired(struct map *map)
{
	map->status.no_path_expired = true;
	map_touch(map);
}

/*
 * Notifies the paths whose state depends on the others. A marginal path is used only while no other
 * path is usable. A path to a non-owning controller checks whether the LUN has moved to it.
 */
static void notify_dependent_paths(struct map *map)
{
	struct path *path;
	struct path *after;

	list_for_each_safe(path, after, &map->paths, in_map) {
		struct dsm_path_event event = {
			.kind = DSM_PATH_OTHER_PATHS_CHANGED,
			.nexus = path->nexus->number,
		};

		if (path->dsm.state == DSM_PATH_MARGINAL || path->dsm.not_owner)
			path_event(path, &event);
	}
}

void map_reconcile(struct map *map)
{
	if (map->members.count == 0 && map->users.count == 0 && map->life != MAP_REMOVAL_REFUSED) {
		if (map->life != MAP_REMOVING)
			map_remove(map, MAP_REMOVAL_UNUSED, NULL, NULL);
		return;
	}
	map_store_luns(map);
	map_update_attributes(map);
	notify_dependent_paths(map);
	reservation_reconcile(map);
	map_choose_policy(map);
	map_plan(map);
	port_switch_reconcile(map);
	if (map_count_usable(map, NULL) > 0)
		no_path_end_outage(map);
	if (map_may_publish(map) && !map_settle_delays(map))
		map_publish(map);
	update_state(map);
	boot_maps_update(map);
}

struct map *maps_next_touched(struct manager *manager)
{
	struct map *map;

	if (list_empty(&manager->dirty_maps))
		return NULL;
	map = list_first(&manager->dirty_maps, struct map, links.dirty);
	list_remove(&map->links.dirty);
	return map;
}

/* With a data plane that has no block devices, the name stays "". */
const char *map_device(const struct map *map, char name[32])
{
	const struct manager *manager = map->manager;

	name[0] = '\0';
	if (map->published && manager->setup.plane_ops->host)
		manager->setup.plane_ops->host->map_device(manager->plane, map->id, name);
	return name;
}
