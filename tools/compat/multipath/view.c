/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "view.h"

#include <errno.h>
#include <fcntl.h>
#include <json-c/json.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/array.h"
#include "base/cleanup.h"

#include "lib/client.h"
#include "lib/json.h"

/* The sysfs directory that was read last. Its lookup costs more than the read of an attribute. */
struct open_disk {
	char name[32];
	int fd;
};

/* ---- linking paths to their maps and sessions ---- */

/*
 * Skips maps in the state "new", which are not usable yet or have been removed. After a removal,
 * clients wait until the map is no longer listed.
 */
static void add_maps(struct multipath_view *view)
{
	struct json_object *reply = view->replies[MULTIPATH_MAPS];

	for (size_t i = 0; i < length_of(reply, "maps"); i++) {
		struct json_object *map = element_of(reply, "maps", i);

		if (strcmp(text_of(map, "state"), "new") != 0)
			view->maps[view->map_count++] = (struct multipath_map){ .view = view,
										.map = map };
	}
}

static void link_paths(struct multipath_view *view)
{
	cleanup(json_putp) struct json_object *sessions = json_object_new_object(); /* by ID */
	cleanup(json_putp) struct json_object *positions =
		json_object_new_object(); /* of the maps */

	for (size_t i = 0; i < length_of(view->replies[MULTIPATH_SESSIONS], "sessions"); i++) {
		struct json_object *session = element_of(view->replies[MULTIPATH_SESSIONS],
							 "sessions", i);

		json_object_object_add(sessions, text_of(session, "id"), json_object_get(session));
	}
	for (size_t i = 0; i < view->map_count; i++)
		json_add_number(positions, text_of(view->maps[i].map, "name"), (int64_t)i);
	for (size_t i = 0; i < view->path_count; i++) {
		struct json_object *path = element_of(view->replies[MULTIPATH_PATHS], "paths", i);
		const char *name = text_of(path, "map");
		struct multipath_map *map = *name && has(positions, name)
						    ? &view->maps[number_of(positions, name)]
						    : NULL;

		view->paths[i] = (struct multipath_path){
			view, path, member_of(sessions, text_of(path, "session")), map
		};
		if (map && map->path_count == 0)
			map->paths = &view->paths[i];
		/*
		 * A path that joined the map between two replies may not be adjacent to the map's
		 * other paths.
		 */
		if (map && map->paths + map->path_count == &view->paths[i])
			map->path_count++;
	}
}

int multipath_view_link(struct multipath_view *view, struct fault *fault)
{
	view->path_count = length_of(view->replies[MULTIPATH_PATHS], "paths");
	view->maps = calloc(length_of(view->replies[MULTIPATH_MAPS], "maps") + 1,
			    sizeof(*view->maps));
	view->paths = calloc(view->path_count + 1, sizeof(*view->paths));
	if (!view->maps || !view->paths)
		return fault_set(fault, -ENOMEM, "out of memory");
	add_maps(view);
	link_paths(view);
	return 0;
}

/* ---- reading ---- */

void multipath_view_init(struct multipath_view *out)
{
	const char *sys = getenv("PATHD_SYSFS"); /* for tests */

	*out = (struct multipath_view){ .sys = sys ? sys : "/sys" };
	out->last_disk = malloc(sizeof(*out->last_disk));
	if (out->last_disk)
		*out->last_disk = (struct open_disk){ .fd = -1 };
	out->replies[MULTIPATH_MAPS] = json_tokener_parse("{\"maps\":[]}");
	out->replies[MULTIPATH_PATHS] = json_tokener_parse("{\"paths\":[]}");
}

/* The members that this program reads. The unit tests' daemon also returns no others. */
static const struct {
	size_t reply;
	enum multipath_needs needs;
	const char *members;
} wanted[] = {
	{ MULTIPATH_MAPS, NEEDS_MAP_NAMES, "name alias wwid device state" },
	{ MULTIPATH_MAPS, NEEDS_TOPOLOGY,
	  "vendor product size_bytes read_only policy path_selector no_path paths_usable" },
	{ MULTIPATH_MAPS, NEEDS_ADDRESSES, "revision failback no_path_timeout_ms held_until_us" },
	{ MULTIPATH_MAPS, NEEDS_ALL, "serial key_mode caller_key" },
	{ MULTIPATH_PATHS, NEEDS_PATH_STATES,
	  "map device state usable alua access target_preferred" },
	{ MULTIPATH_PATHS, NEEDS_TOPOLOGY, "group in_use" },
	{ MULTIPATH_PATHS, NEEDS_ADDRESSES, "session target lun failures" },
	{ MULTIPATH_PATHS, NEEDS_ALL, "name wwid target_port_group last_event" },
	{ MULTIPATH_SESSIONS, NEEDS_ADDRESSES, "id transport portal local" },
	{ MULTIPATH_SESSIONS, NEEDS_ALL, "target device" },
};

/* Replaces *@out, if @needs requires this reply. Passes @value as the parameter @selector. */
static int read_reply(const char *socket, enum multipath_needs needs, size_t reply,
		      const char *selector, const char *value, struct json_object **out,
		      struct fault *fault)
{
	static const char *const methods[MULTIPATH_REPLY_COUNT] = {
		[MULTIPATH_MAPS] = "ListMaps",
		[MULTIPATH_PATHS] = "ListPaths",
		[MULTIPATH_SESSIONS] = "ListSessions",
	};
	cleanup(json_putp) struct json_object *parameters = json_object_new_object();

	for (size_t i = 0; i < ARRAY_SIZE(wanted); i++)
		if (wanted[i].reply == reply && wanted[i].needs <= needs)
			json_add_words(parameters, "members", wanted[i].members);
	if (!has(parameters, "members"))
		return 0;
	json_add_text(parameters, selector, value);
	json_object_put(take(*out));
	return pathd_call(socket, methods[reply], take(parameters), MULTIPATH_TIMEOUT_MS, out,
			  fault);
}

static int read_sessions_of_paths(const char *socket, enum multipath_needs needs,
				  struct multipath_view *view, struct fault *fault)
{
	cleanup(json_putp) struct json_object *targets = json_object_new_object();
	struct json_object *sessions = json_object_new_array();

	view->replies[MULTIPATH_SESSIONS] = json_object_new_object();
	json_object_object_add(view->replies[MULTIPATH_SESSIONS], "sessions", sessions);
	for (size_t i = 0; i < length_of(view->replies[MULTIPATH_PATHS], "paths"); i++)
		json_add_flag(targets,
			      text_of(element_of(view->replies[MULTIPATH_PATHS], "paths", i),
				      "target"),
			      true);
	json_object_object_foreach(targets, target, unused) {
		cleanup(json_putp) struct json_object *reply = NULL;

		if (read_reply(socket, needs, MULTIPATH_SESSIONS, "target", target, &reply, fault) <
		    0)
			return fault->code;
		for (size_t i = 0; i < length_of(reply, "sessions"); i++)
			json_object_array_add(sessions,
					      json_object_get(element_of(reply, "sessions", i)));
	}
	return 0;
}

static void lookup_name(const struct multipath_view *view, const char *name, char *out, size_t size)
{
	const char *last = strrchr(name, '/');

	multipath_kernel_name(last && view->ignores_links ? last + 1 : name, out, size);
}

/* Returns false unless the query names a map or one of its paths, and the daemon lists that map. */
static bool read_one_map(const char *socket, const struct multipath_query *query,
			 struct multipath_view *out, struct fault *fault)
{
	const struct multipath_path *path;
	char name[256];

	lookup_name(out, query->name, name, sizeof(name));
	if (read_reply(socket, query->needs, MULTIPATH_MAPS, "map", name,
		       &out->replies[MULTIPATH_MAPS], fault) < 0 ||
	    read_reply(socket, query->needs, MULTIPATH_PATHS, "map", name,
		       &out->replies[MULTIPATH_PATHS], fault) < 0 ||
	    read_sessions_of_paths(socket, query->needs, out, fault) < 0 ||
	    multipath_view_link(out, fault) < 0)
		return false;
	/* The daemon accepts other names, and would take the device number 8:16 for SESSION:LUN. */
	if (multipath_find_map(out, query->name))
		return true;
	path = multipath_find_path(out, query->name);
	return path && path->map;
}

static int read_all_maps(const char *socket, enum multipath_needs needs, struct multipath_view *out,
			 struct fault *fault)
{
	cleanup(json_putp) struct json_object *version = NULL;

	if (needs == NEEDS_DAEMON)
		return pathd_call(socket, "GetVersion", NULL, MULTIPATH_TIMEOUT_MS, &version,
				  fault);
	for (size_t i = 0; i < MULTIPATH_REPLY_COUNT; i++)
		if (read_reply(socket, needs, i, "", NULL, &out->replies[i], fault) < 0)
			return fault->code;
	return 0;
}

static void clear(const struct multipath_query *query, struct multipath_view *view)
{
	multipath_view_free(view);
	multipath_view_init(view);
	view->ignores_links = query->ignores_links;
}

int multipath_view_read(const char *socket, const struct multipath_query *query,
			struct multipath_view *out, struct fault *fault)
{
	struct fault failure = { 0 };

	*out = (struct multipath_view){ 0 };
	clear(query, out);
	if (query->name && read_one_map(socket, query, out, &failure))
		return 0;
	clear(query, out);
	/* Do not wait twice for a daemon that hangs. */
	if (failure.code != -ETIMEDOUT) {
		failure = (struct fault){ 0 };
		read_all_maps(socket, query->needs, out, &failure);
	}
	if (failure.code < 0) {
		if (!query->add_kernel_maps || failure.code == -EACCES) {
			*fault = failure;
			return fault->code;
		}
		clear(query, out);
	}
	if (query->add_kernel_maps && query->add_kernel_maps(out, fault) < 0)
		return fault->code;
	return multipath_view_link(out, fault);
}

void multipath_view_free(struct multipath_view *view)
{
	for (size_t i = 0; i < ARRAY_SIZE(view->replies); i++)
		json_object_put(view->replies[i]);
	if (view->last_disk)
		closep(&view->last_disk->fd);
	free(view->last_disk);
	free(view->maps);
	free(view->paths);
	*view = (struct multipath_view){ 0 };
}

/* ---- lookup by name ---- */

void multipath_kernel_name(const char *name, char *out, size_t size)
{
	char link[PATH_MAX];
	const char *last = strrchr(name, '/');

	if (last && realpath(name, link))
		last = strrchr(link, '/');
	snprintf(out, size, "%s", last ? last + 1 : name);
}

const struct multipath_map *multipath_find_map(const struct multipath_view *view, const char *name)
{
	static const char *const members[] = { "name", "alias", "wwid", "device" };
	char device[256];

	lookup_name(view, name, device, sizeof(device));
	for (size_t i = 0; i < ARRAY_SIZE(members) && *device; i++)
		for (size_t k = 0; k < view->map_count; k++)
			if (strcmp(text_of(view->maps[k].map, members[i]), device) == 0)
				return &view->maps[k];
	return NULL;
}

const struct multipath_path *multipath_find_path(const struct multipath_view *view,
						 const char *name)
{
	char device[256];
	char number[32];

	lookup_name(view, name, device, sizeof(device));
	for (size_t i = 0; i < view->path_count && *device; i++) {
		const char *disk = text_of(view->paths[i].path, "device");

		if (strcmp(disk, device) == 0 ||
		    (strchr(device, ':') &&
		     strcmp(multipath_disk_text(view, disk, "dev", number, sizeof(number)),
			    device) == 0))
			return &view->paths[i];
	}
	return NULL;
}

/* ---- sysfs ---- */

/* Returns the sysfs directory of @disk, which stays open until the next call, or -1. */
static int disk_directory(const struct multipath_view *view, const char *disk)
{
	struct open_disk *last = view->last_disk;
	char path[PATH_MAX];

	if (!last || !*disk)
		return -1;
	if (last->fd >= 0 && strcmp(last->name, disk) == 0)
		return last->fd;
	closep(&last->fd);
	snprintf(last->name, sizeof(last->name), "%s", disk);
	snprintf(path, sizeof(path), "%s/class/block/%s", view->sys, disk);
	last->fd = open(path, O_PATH | O_CLOEXEC);
	return last->fd;
}

const char *multipath_disk_text(const struct multipath_view *view, const char *disk,
				const char *file, char *out, size_t size)
{
	cleanup(closep)
		const int fd = openat(disk_directory(view, disk), file, O_RDONLY | O_CLOEXEC);
	ssize_t length;

	length = fd >= 0 ? read(fd, out, size - 1) : 0;
	out[MAX_OF(length, 0)] = '\0';
	out[strcspn(out, "\n")] = '\0';
	return out;
}

bool multipath_disk_exists(const struct multipath_view *view, const char *disk)
{
	char path[PATH_MAX];

	snprintf(path, sizeof(path), "%s/class/block/%s", view->sys, disk);
	return *disk && access(path, F_OK) == 0;
}

const char *multipath_disk_address(const struct multipath_view *view, const char *disk, char *out,
				   size_t size)
{
	char target[PATH_MAX];
	const ssize_t length = readlinkat(disk_directory(view, disk), "device", target,
					  sizeof(target) - 1);
	const char *last;

	*out = '\0';
	if (length < 0)
		return out;
	target[length] = '\0';
	last = strrchr(target, '/');
	snprintf(out, size, "%s", last ? last + 1 : target);
	return out;
}
