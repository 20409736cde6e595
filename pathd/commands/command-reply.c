/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Delivers the replies to commands. A command completes when it has no references left and the maps
 * that it waits for can be opened.
 */
#include "core/command-internal.h"

#include <stdio.h>

#include "base/cleanup.h"
#include "internal.h"

static void deliver_parts(struct command *command)
{
	while (!list_empty(&command->parts)) {
		struct pending_part *part = list_first(&command->parts, struct pending_part, node);
		const struct manager_part result = {
			.object = part->object,
			.detail = part->detail,
			.map = part->map,
			.has_session = part->has_session,
			.session_id = part->session_id,
			.unchanged = part->unchanged,
			.deferred = part->deferred,
			.warning = part->warning,
			.fault = part->fault.code < 0 ? &part->fault : NULL,
		};

		if (command->reply.part)
			command->reply.part(command->reply.owner, &result);
		command_free_part(part);
	}
}

/*
 * Returns whether the command waits for @map. It must not wait for unrelated maps, whose device
 * nodes may never appear.
 */
static bool awaits_map(const void *owner, const struct map *map)
{
	const struct command *command = owner;
	const struct path *path;

	if (map->id == command->map_id)
		return true;
	list_for_each(path, &map->paths, in_map)
		if (command->awaits_maps && command_has_session(command, path->nexus->id))
			return true;
	return false;
}

static bool waits_for_device(struct command *command)
{
	struct manager *manager = command->manager;
	const bool any = command->awaits_maps || command->map_id != 0;
	const struct map *map = any ? map_without_device(manager, awaits_map, command) : NULL;
	const uint64_t now_ms = manager_now_ms(manager);
	char text[PLANE_NAME_MAX + 128];

	if (command->waiting_since_ms == 0)
		command->waiting_since_ms = now_ms;
	if ((map &&
	     now_ms < command->waiting_since_ms + manager->setup.plane_ops->host->map_ready_ms) ||
	    (command->reply.device && command_devices_pending(command))) {
		map_devices_poll_later(manager);
		return true;
	}
	if (!map || command->reply.device)
		return false;
	snprintf(text, sizeof(text),
		 "/dev/mapper/%s does not exist yet or lacks a path; run `udevadm settle` to "
		 "wait for udev",
		 map->record->stored.name);
	command_part(command, map->record->stored.name, text, NULL);
	deliver_parts(command);
	return false;
}

static bool can_load_table(const struct map *map)
{
	return map_count_usable(map, NULL) > 0 && !*map_load_failure(map) &&
	       !condition_is_active(&map->origin, CONDITION_TAKEN_OVER);
}

/* The engine needs no wait, because nothing can delay or reject a table that it has accepted. */
static bool waits_for_table(struct command *command)
{
	struct manager *manager = command->manager;
	const struct plane_host_ops *host = manager->setup.plane_ops->host;
	const struct map *map = command->table_map_id ? map_by_id(manager, command->table_map_id)
						      : NULL;
	struct manager_part part = { .deferred = true };

	if (!host || !map || host->map_is_current(manager->plane, map->id))
		return false;
	if (can_load_table(map) &&
	    manager_now_ms(manager) < command->waiting_since_ms + host->map_ready_ms) {
		map_devices_poll_later(manager);
		return true;
	}
	part.object = map->record->stored.name;
	if (command->reply.part)
		command->reply.part(command->reply.owner, &part);
	return false;
}

/*
 * A callback may safely start a command, which is appended to the list, or call
 * manager_cancel_replies(), which only clears the reply.
 */
void commands_flush(struct manager *manager, bool may_finish)
{
	struct command *command;
	struct command *after;

	list_for_each_safe(command, after, &manager->core.commands, node) {
		deliver_parts(command);
		if (command->refs > 0 || !may_finish || waits_for_device(command) ||
		    waits_for_table(command))
			continue;
		if (!command->session_succeeded && command->fault.code == 0) {
			if (command->unreachable_fault.code < 0 && command->fallback &&
			    login_fall_back(take(command->fallback))) {
				command->waiting_since_ms = 0;
				continue;
			}
			command->fault = command->unreachable_fault;
		}
		if (command->reply.device)
			command_devices_report(command);
		if (command->reply.done)
			command->reply.done(command->reply.owner,
					    command->fault.code < 0 ? &command->fault : NULL);
		after = list_entry(command->node.next, struct command, node);
		command_free(command);
	}
}
