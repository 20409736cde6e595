/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "map-life.h"

#include <assert.h>

#include "objects.h"

static const enum map_life transitions[][MAP_ON_USE_CHANGED + 1] = {
	[MAP_UNPUBLISHED] = { [MAP_ON_PUBLISH] = MAP_PUBLISHED,
			      [MAP_ON_REMOVE] = MAP_REMOVING,
			      [MAP_ON_USE_CHANGED] = MAP_UNPUBLISHED },
	[MAP_PUBLISHED] = { [MAP_ON_PUBLISH] = MAP_PUBLISHED,
			    [MAP_ON_REMOVE] = MAP_REMOVING,
			    [MAP_ON_USE_CHANGED] = MAP_PUBLISHED },
	[MAP_REMOVING] = { [MAP_ON_REMOVED] = MAP_UNPUBLISHED,
			   [MAP_ON_REFUSED] = MAP_REMOVAL_REFUSED,
			   [MAP_ON_USE_CHANGED] = MAP_REMOVING },
	[MAP_REMOVAL_REFUSED] = { [MAP_ON_PUBLISH] = MAP_REMOVAL_REFUSED,
				  [MAP_ON_REMOVE] = MAP_REMOVING,
				  [MAP_ON_USE_CHANGED] = MAP_PUBLISHED },
};

enum map_life map_life_next(enum map_life life, enum map_life_event event)
{
	return transitions[life][event];
}

void map_life_handle(struct map *map, enum map_life_event event)
{
	map->life = map_life_next(map->life, event);
	assert(map->life != MAP_LIFE_INVALID);
}

void map_set_hold(struct map *map, enum map_hold hold, bool held)
{
	map->holds = held ? map->holds | hold : map->holds & ~(unsigned int)hold;
}

bool map_may_publish(const struct map *map)
{
	if (map->life == MAP_UNPUBLISHED && (map->holds & MAP_HOLD_CRASH_RECOVERY))
		return false;
	return map->life != MAP_REMOVING &&
	       !(map->holds & (MAP_HOLD_NOT_STORED | MAP_HOLD_REMOVED));
}
