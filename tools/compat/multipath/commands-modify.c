/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The multipathd commands that modify maps or paths. */
#include <errno.h>
#include <stdbool.h>
#include <string.h>

#include "actions.h"
#include "commands.h"
#include "lib/json.h"
#include "view.h"

/* ---- paths ---- */

static int add_path(const struct command_call *call, struct fault *fault)
{
	const int result = action_add_path(call->socket, call->view, call->arguments[0], fault);

	if (result != -EPERM)
		return result;
	fputs("blacklisted\n", call->out);
	return 0;
}

/* If the disk was deleted, its path is gone or soon will be, which is all that clients need. */
static int del_path(const struct command_call *call, struct fault *fault)
{
	const struct multipath_path *path = multipath_find_path(call->view, call->arguments[0]);
	char number[32];
	char disk[256];

	multipath_kernel_name(call->arguments[0], disk, sizeof(disk));
	if (!path || !path->map ||
	    !*multipath_disk_text(call->view, disk, "dev", number, sizeof(number)))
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
	return multipath_find_map(call->view, call->arguments[0])
		       ? 0
		       : action_rescan(call->socket, call->view, fault);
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
	return action_resize_map(call->socket, call->view, call->arguments[0], fault);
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

/*
 * These commands are unnecessary: pathd detects changes automatically, and its maps keep queueing
 * when it is not running.
 */
static int do_nothing(const struct command_call *call, struct fault *fault)
{
	return 0;
}

const struct command command_modify_table[] = {
	{ "add path *", .run = add_path, .modifies = true },
	{ "del path *", .run = del_path, .modifies = true },
	{ "fail path *", .run = fail_path, .modifies = true },
	{ "reinstate path *", .run = reinstate_path, .modifies = true },
	{ "add map *", .run = add_map, .modifies = true },
	{ "del map *", .run = del_map, .modifies = true },
	{ "del maps", .run = del_maps, .modifies = true },
	{ "resize map *", .run = resize_map, .modifies = true },
	{ "reload map *", .run = reload_map, .modifies = true },
	{ "disablequeueing map *", .run = disable_queueing, .modifies = true },
	{ "restorequeueing map *", .run = restore_queueing, .modifies = true },
	{ "disablequeueing maps", .run = disable_queueing, .modifies = true },
	{ "restorequeueing maps", .run = restore_queueing, .modifies = true },
	{ "forcequeueing daemon", .run = do_nothing, .modifies = true },
	{ "restorequeueing daemon", .run = do_nothing, .modifies = true },
	{ "reconfigure", .run = do_nothing, .modifies = true },
	{ "reconfigure all", .run = do_nothing, .modifies = true },
	{ 0 },
};
