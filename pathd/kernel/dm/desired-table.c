/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The desired state of a map: its published configuration, and path failures since then. */
#include "map.h"

#include <errno.h>
#include <stdlib.h>

#include "base/cleanup.h"

void dm_map_desired_clear(struct dm_map_desired *desired)
{
	free(desired->name);
	free(desired->paths);
	free(desired->others);
	*desired = (struct dm_map_desired){ 0 };
}

static const struct dm_map_path *path_by_id(const struct dm_map_desired *desired, uint32_t path_id)
{
	for (size_t i = 0; i < desired->path_count; i++)
		if (desired->paths[i].published.path_id == path_id)
			return &desired->paths[i];
	return NULL;
}

struct dm_map_path *dm_map_desired_path(struct dm_map *map, dev_t device)
{
	for (size_t i = 0; i < map->desired.path_count; i++)
		if (map->desired.paths[i].published.device == device)
			return &map->desired.paths[i];
	return NULL;
}

/*
 * Merge a published path with its previous state. A failure persists until the path is reverified.
 */
static struct dm_map_path merge_path(const struct dm_map_desired *before,
				     const struct dm_maps_path *published, bool *changed)
{
	const struct dm_map_path *old = path_by_id(before, published->path_id);
	struct dm_map_path path = { .published = *published };

	if (!old || old->published.device != published->device ||
	    old->published.sequence != published->sequence) {
		*changed = true;
		return path;
	}
	/* A path that became usable may not be in the table yet. */
	*changed = *changed || (published->usable && !old->published.usable);
	path = *old;
	path.published = *published;
	if (published->admission != old->published.admission)
		path.failed = false;
	if (published->usable)
		path.withdrawn = false;
	path.report_failure = path.report_failure && path.failed;
	return path;
}

int dm_map_desired_set(struct dm_map *map, const struct dm_maps_config *config, bool *changed)
{
	cleanup(freep) struct dm_map_path *paths = calloc(config->path_count + 1, sizeof(*paths));
	cleanup(freep) dev_t *others = dm_copy_devices(config->others, config->other_count);
	cleanup(freep) char *name = strdup(config->name);
	struct dm_map_desired *desired = &map->desired;

	if (!paths || !name || (config->other_count > 0 && !others))
		return -ENOMEM;
	*changed = config->path_count != desired->path_count ||
		   config->spec.policy != desired->spec.policy ||
		   config->size_sectors != desired->size_sectors ||
		   config->spec.lun.read_only != desired->spec.lun.read_only ||
		   config->spec.options.allow_direct_use !=
			   desired->spec.options.allow_direct_use ||
		   !desired->name || strcmp(name, desired->name) != 0;
	for (size_t i = 0; i < config->path_count; i++)
		paths[i] = merge_path(desired, &config->paths[i], changed);
	free(desired->name);
	free(desired->paths);
	free(desired->others);
	*desired = (struct dm_map_desired){
		.name = take(name),
		.size_sectors = config->size_sectors,
		.spec = config->spec,
		.paths = take(paths),
		.path_count = config->path_count,
		.others = take(others),
		.other_count = config->other_count,
		.holds_io = config->holds_io,
	};
	return 0;
}

bool dm_map_path_is_active(const struct dm_map_path *path)
{
	return path->published.usable && !path->failed && !path->withdrawn;
}

bool dm_map_queues(const struct dm_map *map)
{
	switch (map->desired.spec.no_path) {
	case PLANE_NO_PATH_FAIL:
		return false;
	case PLANE_NO_PATH_TIMEOUT:
		return !map->outage.expired;
	case PLANE_NO_PATH_QUEUE:
		return true;
	}
	return true;
}

/*
 * A load omits unverified paths, so their absence from the table must not trigger another load. A
 * path whose session is down stays in the table but is never added: the kernel cannot open a disk
 * without a session and would reject the whole table.
 */
bool dm_map_includes_path(const struct dm_map *map, const struct dm_maps_path *path)
{
	return path->usable ||
	       (map->kernel.table && dm_table_find(map->kernel.table, path->device));
}

struct dm_table *dm_map_desired_table(const struct dm_map *map)
{
	const struct dm_map_desired *desired = &map->desired;
	struct dm_maps_path paths[POLICY_PATHS_MAX];
	struct dm_maps_config config = {
		.size_sectors = desired->size_sectors,
		.spec = desired->spec,
		.paths = paths,
	};

	for (size_t i = 0; i < desired->path_count; i++) {
		struct dm_maps_path *path = &paths[config.path_count];

		*path = desired->paths[i].published;
		path->usable = dm_map_path_is_active(&desired->paths[i]);
		config.path_count += dm_map_includes_path(map, path);
	}
	return dm_table_build(&config, dm_map_queues(map));
}
