/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Per-path statistics of a map. They outlive the tables, so a path that recovers keeps its counts.
 * The main loop owns the list, and the I/O thread writes the counters.
 */
#include <stdlib.h>

#include "map.h"

#define KNOWN_PATHS_MAX (4 * POLICY_PATHS_MAX) /* our limit: counters kept for one map */

struct path_counters *path_counters_get(struct path_counters *counters)
{
	__atomic_add_fetch(&counters->references, 1, __ATOMIC_RELAXED);
	return counters;
}

void path_counters_put(struct path_counters *counters)
{
	if (__atomic_sub_fetch(&counters->references, 1, __ATOMIC_ACQ_REL) == 0)
		free(counters);
}

struct path_counters *path_counters_find(const struct engine_map *map, uint32_t path_id)
{
	struct path_counters *counters = map->known_paths;

	while (counters && counters->path_id != path_id)
		counters = counters->next;
	return counters;
}

struct path_counters *path_counters_ensure(struct engine_map *map, uint32_t path_id)
{
	struct path_counters *counters = path_counters_find(map, path_id);

	if (!counters) {
		counters = calloc(1, sizeof(*counters));
		if (!counters)
			return NULL;
		counters->path_id = path_id;
		counters->references = 1;
		counters->next = map->known_paths;
		map->known_paths = counters;
	}
	return path_counters_get(counters);
}

static bool is_listed(const struct engine_table *table, uint32_t path_id)
{
	for (size_t i = 0; i < table->path_count; i++) {
		if (table->paths[i].path.path_id == path_id)
			return true;
	}
	return false;
}

void path_counters_prune(struct engine_map *map)
{
	struct path_counters **pos = &map->known_paths;
	size_t count = 0;

	for (const struct path_counters *each = map->known_paths; each; each = each->next)
		count++;
	while (*pos && count > KNOWN_PATHS_MAX) {
		struct path_counters *counters = *pos;

		if (is_listed(map->table, counters->path_id)) {
			pos = &counters->next;
			continue;
		}
		*pos = counters->next;
		path_counters_put(counters);
		count--;
	}
}

void path_counters_drop_all(struct engine_map *map)
{
	while (map->known_paths) {
		struct path_counters *counters = map->known_paths;

		map->known_paths = counters->next;
		path_counters_put(counters);
	}
}
