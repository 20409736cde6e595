/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The multipathd commands that modify maps or paths. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "actions.h"
#include "commands.h"
#include "conf-changes.h"
#include "lib/json.h"
#include "stats.h"
#include "view.h"
#include "wildcards.h"

/* ---- paths ---- */

static int add_path(const struct command_call *call, struct fault *fault)
{
	const int result = action_add_path(call->socket, call->view, call->arguments[0],
					   FORCE_NEVER, fault);

	if (result != -EPERM)
		return result;
	fputs("blacklisted\n", call->out);
	return 0;
}

/* If the disk was deleted, its path is gone or soon will be, which is all that clients need. */
static int del_path(const struct command_call *call, struct fault *fault)
{
	const struct multipath_path *path = multipath_find_path(call->view, call->arguments[0]);

	if (!path)
		return -ENODEV;
	if (!path->map || !multipath_disk_exists(call->view, text_of(path->path, "device")))
		return 0;
	return action_fail_path(call->socket, call->view, call->arguments[0], fault);
}

static int fail_path(const struct command_call *call, struct fault *fault)
{
	return action_fail_path(call->socket, call->view, call->arguments[0], fault);
}

static int reinstate_path(const struct command_call *call, struct fault *fault)
{
	return action_reinstate_path(call->socket, call->view, call->arguments[0], fault);
}

/* ---- maps ---- */

static int add_map(const struct command_call *call, struct fault *fault)
{
	return action_add_map(call->socket, call->view, call->arguments[0], FORCE_ALWAYS, fault);
}

static int del_map(const struct command_call *call, struct fault *fault)
{
	return action_remove_map(call->socket, call->view, call->arguments[0], fault);
}

static int del_maps(const struct command_call *call, struct fault *fault)
{
	return action_remove_unused(call->socket, call->view, fault);
}

static int resize_map(const struct command_call *call, struct fault *fault)
{
	return action_resize_map(call->socket, call->view, call->arguments[0], RESIZE_ONLY_MAP,
				 fault);
}

/* Applies to the named map, or to all maps if there is no argument. */
static int set_queueing(const struct command_call *call, bool on, struct fault *fault)
{
	int result = 0;

	if (call->arguments[0])
		return action_set_queueing(call->socket, call->view, call->arguments[0], on, fault);
	for (size_t i = 0; i < call->view->map_count && result == 0; i++)
		result = action_set_queueing(call->socket, call->view,
					     text_of(call->view->maps[i].map, "name"), on, fault);
	return result;
}

static int disable_queueing(const struct command_call *call, struct fault *fault)
{
	return set_queueing(call, false, fault);
}

static int restore_queueing(const struct command_call *call, struct fault *fault)
{
	return set_queueing(call, true, fault);
}

/* There is nothing to reload, because pathd always keeps the table in sync with the map's paths. */
static int reload_map(const struct command_call *call, struct fault *fault)
{
	return multipath_find_map(call->view, call->arguments[0]) ? 0 : -ENODEV;
}

/* Groups are numbered from 1, in the order of `show topology`. */
static int switch_group(const struct command_call *call, struct fault *fault)
{
	const struct multipath_map *map = multipath_find_map(call->view, call->arguments[0]);
	const int wanted = atoi(call->arguments[1]);
	int group = 0;

	if (!map)
		return -ENODEV;
	for (size_t i = 0; i < map->path_count; i++) {
		const struct multipath_path *path = &map->paths[i];

		group += i == 0 || multipath_group_of(path) != multipath_group_of(path - 1);
		if (group == wanted && flag_of(path->path, "in_use"))
			return 0;
	}
	if (wanted < 1 || wanted > group)
		return fault_set(fault, -EINVAL, "map %s has no path group %s", call->arguments[0],
				 call->arguments[1]);
	return fault_set(fault, -EOPNOTSUPP,
			 "cannot switch the path group of map %s: pathd follows the policy and the "
			 "ALUA states; to change them, use `pathctl policy set` or, with explicit "
			 "ALUA, `pathctl map switch`",
			 call->arguments[0]);
}

static int reset_stats(const struct command_call *call, struct fault *fault)
{
	const char *name = call->arguments[0];
	const struct multipath_map *map = name ? multipath_find_map(call->view, name) : NULL;

	if (name && !map)
		return -ENODEV;
	for (size_t i = 0; i < call->view->map_count; i++)
		if (!map || map == &call->view->maps[i])
			stats_reset(&call->view->maps[i]);
	return 0;
}

/* ---- the daemon ---- */

/* Some callers send this for every resize, so it does little unless a file has changed. */
static int reconfigure(const struct command_call *call, struct fault *fault)
{
	conf_convert_if_changed(call->socket);
	return action_add_listed(call->socket, call->view, fault);
}

/* Maps always keep queueing when pathd is not running. */
static int do_nothing(const struct command_call *call, struct fault *fault)
{
	return 0;
}

const struct command command_modify_table[] = {
	{ "add path *", .run = add_path },
	{ "del path *", .run = del_path },
	{ "fail path *", .run = fail_path },
	{ "reinstate path *", .run = reinstate_path },
	{ "add map *", .run = add_map },
	{ "del map *", .run = del_map, .needs = NEEDS_MAP_NAMES },
	{ "del maps", .run = del_maps, .needs = NEEDS_MAP_NAMES },
	{ "resize map *", .run = resize_map, .needs = NEEDS_PATH_STATES },
	{ "reload map *", .run = reload_map, .needs = NEEDS_MAP_NAMES },
	{ "switchgroup map * group *", .run = switch_group },
	{ "reset maps stats", .run = reset_stats },
	{ "reset map * stats", .run = reset_stats },
	{ "disablequeueing map *", .run = disable_queueing, .needs = NEEDS_MAP_NAMES },
	{ "restorequeueing map *", .run = restore_queueing, .needs = NEEDS_MAP_NAMES },
	{ "disablequeueing maps", .run = disable_queueing, .needs = NEEDS_MAP_NAMES },
	{ "restorequeueing maps", .run = restore_queueing, .needs = NEEDS_MAP_NAMES },
	{ "forcequeueing daemon", .run = do_nothing },
	{ "restorequeueing daemon", .run = do_nothing },
	{ "reconfigure", .run = reconfigure },
	{ "reconfigure all", .run = reconfigure },
	{ 0 },
};
