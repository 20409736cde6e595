/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Searches for a user of a map in a worker thread, so that a refusal can name it. */
#include <stdlib.h>

#include "base/cleanup.h"
#include "util/memory.h"
#include "util/pool.h"

#include "holder.h"
#include "map.h"

struct search {
	struct pool_job job;
	struct dm_maps *maps;
	uint32_t handle;
	char uuid[DM_UUID_MAX];
	struct plane_map_user user;
};

static void run_search(struct pool_job *job)
{
	struct search *search = container_of(job, struct search, job);
	struct plane_map_user *user = &search->user;
	struct device device;

	if (device_status(search->uuid, NULL, &device, NULL) < 0) {
		user->checked_ms = 0;
		return;
	}
	if (device.open_count == 0)
		return;
	user->active = holder_find_user(&device, user->checked_ms, user->text, sizeof(user->text));
}

static void on_searched(struct pool_job *job)
{
	cleanup(freep) struct search *search = container_of(job, struct search, job);
	struct dm_map *map = job->cancelled || search->maps->closing
				     ? NULL
				     : dm_map_by_handle(search->maps, search->handle);

	if (!map)
		return;
	map->work.finding_user = false;
	map->kernel.user = search->user;
}

void dm_map_find_user(struct dm_map *map)
{
	struct search *search;

	if (map->work.finding_user)
		return;
	search = memory_new(sizeof(*search));
	*search = (struct search){
		.job = { .run = run_search, .done = on_searched },
		.maps = map->maps,
		.handle = map->handle,
		.user.checked_ms = dm_maps_now_ms(map->maps),
	};
	strcpy(search->uuid, map->uuid);
	map->work.finding_user = true;
	pool_submit(map->maps->executor, &search->job);
}
