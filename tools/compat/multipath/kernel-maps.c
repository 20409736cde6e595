/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "kernel-maps.h"

#include <errno.h>
#include <glob.h>
#include <json-c/json.h>
#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sysmacros.h>

#include "base/cleanup.h"

#include "kernel/dm/library.h"
#include "kernel/dm/table.h"
#include "lib/json.h"
#include "view.h"

#define TEXT_SIZE 256
#define UUID_PREFIX_LENGTH 6 /* "mpath-" or "pathd-" */
#define READ_TRIES 3         /* a new table may be loaded between the reads of table and status */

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

static struct json_object *describe_path(const struct multipath_view *view,
					 const struct dm_table_path *entry)
{
	struct json_object *path = json_object_new_object();
	char link[PATH_MAX];
	char disk[TEXT_SIZE];
	char number[32];
	char state[32];

	snprintf(number, sizeof(number), "%u:%u", major(entry->device), minor(entry->device));
	snprintf(link, sizeof(link), "%s/dev/block/%s", view->sys, number);
	multipath_kernel_name(link, disk, sizeof(disk));
	if (strcmp(disk, number) == 0) /* the disk was deleted */
		*disk = '\0';
	multipath_disk_text(view, disk, "device/state", state, sizeof(state));
	json_add_text(path, "device", disk);
	json_add_flag(path, "usable", entry->active);
	json_add_text(path, "state",
		      entry->active && strcmp(state, "running") == 0 ? "up" : "failed");
	json_add_number(path, "failures", entry->fail_count);
	json_add_number(path, "group", entry->group);
	json_add_flag(path, "in_use", entry->in_use);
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

static void add_paths(struct multipath_view *view, struct json_object *map,
		      const struct dm_table *table)
{
	int usable = 0;

	for (size_t i = 0; i < table->path_count; i++) {
		struct json_object *path = describe_path(view, &table->paths[i]);
		const char *disk = text_of(path, "device");

		json_add_text(path, "map", text_of(map, "name"));
		if (!*text_of(map, "vendor")) {
			add_attribute(map, "vendor", view, disk, "device/vendor");
			add_attribute(map, "product", view, disk, "device/model");
		}
		add_path(view, path);
		usable += table->paths[i].active;
	}
	json_add_number(map, "paths_usable", usable);
}

int kernel_map_add(struct multipath_view *view, const char *device, const char *parameters,
		   const char *status)
{
	cleanup(freep) struct dm_table *table = NULL;
	struct dm_table_lists lists;
	struct json_object *map;
	char text[TEXT_SIZE];

	if (dm_table_parse_any(parameters, &table, &lists, NULL) < 0 ||
	    dm_status_apply(table, status, NULL) < 0)
		return -EPROTO;
	map = json_object_new_object();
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
	json_add_text(map, "features", lists.features);
	json_add_text(map, "handler", lists.handler);
	json_add_text(map, "selector", table->group_count > 0 ? table->selector : NULL);
	add_paths(view, map, table);
	return 0;
}

/* ---- device-mapper ---- */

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

static int read_map(struct multipath_view *view, const char *name, const char *uuid,
		    struct fault *fault)
{
	cleanup(freep) char *table = NULL;
	cleanup(freep) char *status = NULL;
	struct device device;
	uint64_t size_sectors;

	if (device_target(uuid, true, &device, &size_sectors, &table, fault) < 0 ||
	    device_target(uuid, false, &device, &size_sectors, &status, fault) < 0)
		return geteuid() == 0
			       ? fault_prefix(fault, "cannot read map %s", name)
			       : fault_set(fault, -EACCES,
					   "cannot read map %s from device-mapper: need to be root",
					   name);
	/* Skip a map that is just being created or removed. */
	if (table && status && kernel_map_add(view, name, table, status) < 0)
		return fault_set(fault, -EPROTO, "cannot parse the table of map %s", name);
	return 0;
}

static int add_device(struct multipath_view *view, const char *device, struct fault *fault)
{
	static pthread_once_t started = PTHREAD_ONCE_INIT;
	char uuid[TEXT_SIZE];
	int result = -EPROTO;

	multipath_disk_text(view, device, "dm/uuid", uuid, sizeof(uuid));
	if ((strncmp(uuid, "mpath-", UUID_PREFIX_LENGTH) != 0 &&
	     strncmp(uuid, "pathd-", UUID_PREFIX_LENGTH) != 0) ||
	    is_listed(view, device))
		return 0;
	pthread_once(&started, device_start);
	for (int tries = 0; tries < READ_TRIES && result == -EPROTO; tries++)
		result = read_map(view, device, uuid, fault);
	return result;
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
