/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "kernel-maps.h"

#include <errno.h>
#include <glob.h>
#include <json-c/json.h>
#include <libdevmapper.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"

#include "lib/json.h"
#include "view.h"

#define TEXT_SIZE 256
#define UUID_PREFIX_LENGTH 6 /* "mpath-" or "pathd-" */

/* Both return an empty word or 0 at the end, and set *@rest to NULL. */
static const char *next_word(char **rest)
{
	return strsep(rest, " ") ?: "";
}

static unsigned long next_number(char **rest)
{
	return strtoul(next_word(rest), NULL, 10);
}

static void skip_words(char **rest, unsigned long count)
{
	for (; count > 0 && *rest; count--)
		next_word(rest);
}

/* Returns a list of words that starts with its length, such as "1 queue_if_no_path". */
static const char *next_list(char **rest)
{
	const char *list = *rest ?: "";
	char *const start = *rest;

	skip_words(rest, next_number(rest));
	for (char *at = start; *rest && at < *rest - 1; at++)
		if (!*at)
			*at = ' ';
	return list;
}

static void add_attribute(struct json_object *object, const char *member,
			  const struct multipath_view *view, const char *disk, const char *file)
{
	char text[TEXT_SIZE];
	size_t length = strlen(multipath_disk_text(view, disk, file, text, sizeof(text)));

	while (length > 0 && text[length - 1] == ' ')
		text[--length] = '\0';
	json_add_text(object, member, text);
}

/* The kernel has the ALUA state only if scsi_dh_alua is attached to the disk. */
static void add_access(struct json_object *path, const struct multipath_view *view,
		       const char *disk)
{
	char text[TEXT_SIZE];

	if (!*multipath_disk_text(view, disk, "device/access_state", text, sizeof(text)))
		return;
	json_add_flag(path, "alua", true);
	json_add_text(path, "access",
		      strcmp(text, "active/optimized") == 0       ? "optimized"
		      : strcmp(text, "active/non-optimized") == 0 ? "non_optimized"
								  : text);
	multipath_disk_text(view, disk, "device/preferred_path", text, sizeof(text));
	json_add_flag(path, "target_preferred", *text == '1');
}

/* @number: the disk's MAJOR:MINOR; @active: dm-multipath has not failed the path */
static struct json_object *describe_path(const struct multipath_view *view, const char *number,
					 bool active)
{
	struct json_object *path = json_object_new_object();
	char link[PATH_MAX];
	char disk[TEXT_SIZE];
	char state[32];

	snprintf(link, sizeof(link), "%s/dev/block/%s", view->sys, number);
	multipath_kernel_name(link, disk, sizeof(disk));
	if (strcmp(disk, number) == 0) /* the disk was deleted */
		*disk = '\0';
	multipath_disk_text(view, disk, "device/state", state, sizeof(state));
	json_add_text(path, "device", disk);
	json_add_flag(path, "usable", active);
	json_add_text(path, "state", active && strcmp(state, "running") == 0 ? "up" : "failed");
	add_access(path, view, disk);
	return path;
}

/* pathd lists a disk before it has adopted the disk's map, so replace that entry. */
static void add_path(struct multipath_view *view, struct json_object *path)
{
	struct json_object *paths = member_of(view->replies[MULTIPATH_PATHS], "paths");
	const char *disk = text_of(path, "device");

	for (size_t i = json_object_array_length(paths); *disk && i > 0; i--)
		if (strcmp(text_of(json_object_array_get_idx(paths, i - 1), "device"), disk) == 0)
			json_object_array_del_idx(paths, i - 1, 1);
	json_object_array_add(paths, path);
}

/* Adds the paths of the next path group. Returns the number of active ones. */
static int add_group(struct multipath_view *view, struct json_object *map, int64_t group,
		     char **table, char **status)
{
	const bool in_use = *next_word(status) == 'A';
	unsigned long count, table_arguments, status_arguments;
	int usable = 0;

	json_add_text(map, "selector", next_word(table));
	next_list(table);
	next_list(status);
	count = next_number(table);
	table_arguments = next_number(table);
	next_word(status);
	status_arguments = next_number(status);
	for (; count > 0 && *status; count--) {
		const char *number = next_word(status);
		const bool active = *next_word(status) == 'A';
		struct json_object *path = describe_path(view, number, active);
		const char *disk = text_of(path, "device");

		json_add_number(path, "failures", (int64_t)next_number(status));
		json_add_text(path, "map", text_of(map, "name"));
		json_add_number(path, "group", group);
		json_add_flag(path, "in_use", in_use);
		if (!*text_of(map, "vendor")) {
			add_attribute(map, "vendor", view, disk, "device/vendor");
			add_attribute(map, "product", view, disk, "device/model");
		}
		add_path(view, path);
		usable += active;
		skip_words(table, 1 + table_arguments);
		skip_words(status, status_arguments);
	}
	return usable;
}

int kernel_map_add(struct multipath_view *view, const char *device, char *table, char *status)
{
	struct json_object *map = json_object_new_object();
	char text[TEXT_SIZE];
	unsigned long groups;
	int usable = 0;

	json_object_array_add(member_of(view->replies[MULTIPATH_MAPS], "maps"), map);
	json_add_text(map, "device", device);
	add_attribute(map, "name", view, device, "dm/name");
	if (strlen(multipath_disk_text(view, device, "dm/uuid", text, sizeof(text))) >
	    UUID_PREFIX_LENGTH)
		json_add_text(map, "wwid", text + UUID_PREFIX_LENGTH);
	json_add_number(map, "size_bytes",
			atoll(multipath_disk_text(view, device, "size", text, sizeof(text))) * 512);
	json_add_flag(map, "read_only",
		      *multipath_disk_text(view, device, "ro", text, sizeof(text)) == '1');
	json_add_text(map, "features", next_list(&table));
	json_add_text(map, "handler", next_list(&table));
	groups = next_number(&table);
	next_word(&table);
	next_list(&status);
	next_list(&status);
	if (!status || next_number(&status) != groups)
		return -EPROTO;
	next_word(&status);
	for (unsigned long group = 0; group < groups && status; group++)
		usable += add_group(view, map, (int64_t)group, &table, &status);
	json_add_number(map, "paths_usable", usable);
	return 0;
}

/* ---- device-mapper ---- */

static void discard_dm_log(int level, const char *file, int line, int dm_errno, const char *format,
			   ...)
{
}

/* Returns the parameters of the multipath target, which the caller frees, or NULL. */
static char *read_target(int type, const char *uuid)
{
	struct dm_task *task = dm_task_create(type);
	char *target = NULL, *parameters = NULL, *copy = NULL;
	uint64_t start, length;

	if (!task)
		return NULL;
	if (dm_task_set_uuid(task, uuid) && dm_task_no_flush(task) && dm_task_run(task))
		dm_get_next_target(task, NULL, &start, &length, &target, &parameters);
	if (target && strcmp(target, "multipath") == 0)
		copy = strdup(parameters);
	dm_task_destroy(task);
	return copy;
}

static bool is_listed(const struct multipath_view *view, const char *device)
{
	struct json_object *reply = view->replies[MULTIPATH_MAPS];

	for (size_t i = 0; i < length_of(reply, "maps"); i++) {
		struct json_object *map = element_of(reply, "maps", i);

		if (strcmp(text_of(map, "device"), device) == 0 &&
		    strcmp(text_of(map, "state"), "new") != 0)
			return true;
	}
	return false;
}

static int add_device(struct multipath_view *view, const char *device, struct fault *fault)
{
	cleanup(freep) char *table = NULL;
	cleanup(freep) char *status = NULL;
	char text[TEXT_SIZE];

	multipath_disk_text(view, device, "dm/uuid", text, sizeof(text));
	if ((strncmp(text, "mpath-", UUID_PREFIX_LENGTH) != 0 &&
	     strncmp(text, "pathd-", UUID_PREFIX_LENGTH) != 0) ||
	    is_listed(view, device))
		return 0;
	dm_log_with_errno_init(discard_dm_log);
	if (!dm_driver_version((char[64]){ 0 }, 64))
		return fault_set(fault, -EACCES,
				 "cannot read map %s from device-mapper: need to be root", device);
	table = read_target(DM_DEVICE_TABLE, text);
	status = read_target(DM_DEVICE_STATUS, text);
	/* Skip a map that is just being created or removed. */
	if (table && status && kernel_map_add(view, device, table, status) < 0)
		return fault_set(fault, -EPROTO, "cannot parse the table of map %s", device);
	return 0;
}

int kernel_maps_add(struct multipath_view *view, struct fault *fault)
{
	char pattern[PATH_MAX];
	glob_t devices = { 0 };
	int result = 0;

	snprintf(pattern, sizeof(pattern), "%s/class/block/dm-*", view->sys);
	glob(pattern, 0, NULL, &devices);
	for (size_t i = 0; i < devices.gl_pathc && result == 0; i++)
		result = add_device(view, strrchr(devices.gl_pathv[i], '/') + 1, fault);
	globfree(&devices);
	return result;
}
