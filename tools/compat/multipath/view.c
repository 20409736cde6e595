/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "view.h"

#include <errno.h>
#include <json-c/json.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/array.h"
#include "base/cleanup.h"

#include "kernel-maps.h"
#include "lib/client.h"
#include "lib/json.h"

#define TIMEOUT_MS 10000 /* our own limit; the daemon replies immediately, even if storage hangs */

/* ---- linking paths to their maps and sessions ---- */

static struct json_object *find_session(struct json_object *sessions, int64_t id)
{
	for (size_t i = 0; i < length_of(sessions, "sessions"); i++) {
		struct json_object *session = element_of(sessions, "sessions", i);

		if (number_of(session, "id") == id)
			return session;
	}
	return NULL;
}

/* Paths are sorted by map, so try @last, the previous path's map, first. */
static struct multipath_map *map_of(struct multipath_view *view, const char *name,
				    struct multipath_map *last)
{
	if (!*name)
		return NULL;
	if (last && strcmp(text_of(last->map, "name"), name) == 0)
		return last;
	for (size_t i = 0; i < view->map_count; i++)
		if (strcmp(text_of(view->maps[i].map, "name"), name) == 0)
			return &view->maps[i];
	return NULL;
}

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
	struct json_object *sessions = view->replies[MULTIPATH_SESSIONS];
	struct json_object *session = NULL;
	struct multipath_map *map = NULL;

	for (size_t i = 0; i < view->path_count; i++) {
		struct json_object *path = element_of(view->replies[MULTIPATH_PATHS], "paths", i);

		if (!session || number_of(session, "id") != number_of(path, "session"))
			session = find_session(sessions, number_of(path, "session"));
		map = map_of(view, text_of(path, "map"), map);
		view->paths[i] = (struct multipath_path){ view, path, session, map };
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
	out->replies[MULTIPATH_MAPS] = json_tokener_parse("{\"maps\":[]}");
	out->replies[MULTIPATH_PATHS] = json_tokener_parse("{\"paths\":[]}");
}

static int read_replies(const char *socket, struct multipath_view *out, struct fault *fault)
{
	static const char *const methods[MULTIPATH_REPLY_COUNT] = {
		[MULTIPATH_MAPS] = "ListMaps",
		[MULTIPATH_PATHS] = "ListPaths",
		[MULTIPATH_SESSIONS] = "ListSessions",
	};

	multipath_view_init(out);
	for (size_t i = 0; i < ARRAY_SIZE(methods); i++) {
		json_object_put(take(out->replies[i]));
		if (pathd_call(socket, methods[i], NULL, TIMEOUT_MS, &out->replies[i], fault) < 0)
			return fault->code;
	}
	return 0;
}

int multipath_view_read(const char *socket, struct multipath_view *out, struct fault *fault)
{
	return read_replies(socket, out, fault) ?: multipath_view_link(out, fault);
}

int multipath_view_read_with_kernel(const char *socket, struct multipath_view *out,
				    struct fault *fault)
{
	struct fault unreachable = { 0 };

	if (read_replies(socket, out, &unreachable) == -EACCES) {
		*fault = unreachable;
		return fault->code;
	}
	if (unreachable.code < 0) {
		multipath_view_free(out);
		multipath_view_init(out);
	}
	return kernel_maps_add(out, fault) ?: multipath_view_link(out, fault);
}

void multipath_view_free(struct multipath_view *view)
{
	for (size_t i = 0; i < ARRAY_SIZE(view->replies); i++)
		json_object_put(view->replies[i]);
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

static void lookup_name(const struct multipath_view *view, const char *name, char *out, size_t size)
{
	const char *last = strrchr(name, '/');

	multipath_kernel_name(last && view->ignores_links ? last + 1 : name, out, size);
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

const char *multipath_disk_text(const struct multipath_view *view, const char *disk,
				const char *file, char *out, size_t size)
{
	cleanup(fclosep) FILE *stream = NULL;
	char path[PATH_MAX];

	*out = '\0';
	snprintf(path, sizeof(path), "%s/class/block/%s/%s", view->sys, disk, file);
	stream = *disk ? fopen(path, "re") : NULL;
	if (!stream || !fgets(out, (int)size, stream))
		*out = '\0';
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
	char path[PATH_MAX];
	char target[PATH_MAX];
	const char *last;
	ssize_t length;

	*out = '\0';
	snprintf(path, sizeof(path), "%s/class/block/%s/device", view->sys, disk);
	length = *disk ? readlink(path, target, sizeof(target) - 1) : -1;
	if (length < 0)
		return out;
	target[length] = '\0';
	last = strrchr(target, '/');
	snprintf(out, size, "%s", last ? last + 1 : target);
	return out;
}
