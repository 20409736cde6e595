/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "stats.h"

#include <json-c/json.h>
#include <pthread.h>

#include "lib/json.h"
#include "view.h"

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct json_object *at_reset; /* failures by path name; NULL before the first reset */

int64_t stats_path_faults(const struct multipath_map *map)
{
	int64_t sum = 0;

	pthread_mutex_lock(&lock);
	for (size_t i = 0; i < map->path_count; i++) {
		const int64_t now = number_of(map->paths[i].path, "failures");
		const int64_t before = number_of(at_reset, text_of(map->paths[i].path, "name"));

		sum += now >= before ? now - before : now; /* the path may be a new one */
	}
	pthread_mutex_unlock(&lock);
	return sum;
}

void stats_reset(const struct multipath_map *map)
{
	pthread_mutex_lock(&lock);
	if (!at_reset)
		at_reset = json_object_new_object();
	for (size_t i = 0; at_reset && i < map->path_count; i++)
		json_add_number(at_reset, text_of(map->paths[i].path, "name"),
				number_of(map->paths[i].path, "failures"));
	pthread_mutex_unlock(&lock);
}
