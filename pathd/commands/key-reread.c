/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Runs the periodic read of the reservation keys early, for an administrator who looks at them.
 * Unlike a verify request, it occupies no LUN, so a fence does not queue behind it.
 */
#include <stdlib.h>

#include "internal.h"
#include "reservations/reservations.h"
#include "util/memory.h"

#define WAIT_MS 1000 /* our limit: the state must also be shown while a LUN hangs */

static void finish(struct command_wait *wait)
{
	command_wait_end(wait, NULL);
	free(wait);
}

static void poll_maps(struct command_wait *wait)
{
	const struct map *map;
	bool reading = false;

	list_for_each(map, &wait->manager->maps->all, node)
		reading |= map->in_service > 0 && map_is_reading_keys(map);
	if (reading && !command_wait_expired(wait))
		command_wait_again(wait);
	else
		finish(wait);
}

void manager_keys_reread(struct manager *manager, const struct manager_reply *reply)
{
	struct command_wait *wait = memory_new(sizeof(*wait));
	struct map *map;

	list_for_each(map, &manager->maps->all, node)
		map_reread_keys(map);
	wait->command = command_new(manager, reply);
	command_set_urgent(wait->command);
	command_wait_begin(wait, manager, &manager->operations->key_rereads, WAIT_MS, poll_maps);
	command_wait_again(wait);
}

void key_rereads_free(struct manager *manager)
{
	struct list *waits = &manager->operations->key_rereads;

	while (!list_empty(waits))
		finish(list_first(waits, struct command_wait, node));
}
