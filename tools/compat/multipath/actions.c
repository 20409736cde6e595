/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "actions.h"

#include <errno.h>
#include <json-c/json.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/cleanup.h"

#include "lib/client.h"
#include "lib/json.h"
#include "view.h"

#define TIMEOUT_MS 300000 /* os-brick's limit for one removal, which may flush a lot of data */
#define RESIZE_TRIES 100  /* 10 s in total */
#define RESIZE_POLL_US 100000

/* Calls a method. Returns the error of the call itself, or that of the first object that failed. */
static int call_daemon(const char *socket, const char *method, struct json_object *parameters,
		       struct fault *fault)
{
	struct json_object *reply = NULL;
	struct json_object *failure;
	int64_t code;

	if (pathd_call(socket, method, parameters, TIMEOUT_MS, &reply, fault) < 0)
		return fault->code;
	failure = member_of(reply, "fault");
	code = number_of(failure, "code");
	if (failure)
		fault_set(fault, code > 0 && code < 4096 ? -(int)code : -EPROTO, "%s: %s",
			  text_of(failure, "what"), text_of(failure, "reason"));
	json_object_put(reply);
	return failure ? fault->code : 0;
}

/* ---- maps ---- */

static int no_map(const char *name, struct fault *fault)
{
	return fault_set(fault, -ENODEV, "%s is not a map managed by pathd", name);
}

static int remove_map(const char *socket, const struct multipath_map *map, struct fault *fault)
{
	struct json_object *parameters = json_object_new_object();

	json_add_text(parameters, "map", text_of(map->map, "name"));
	return call_daemon(socket, "RemoveMap", parameters, fault);
}

int action_remove_map(const char *socket, const struct multipath_view *view, const char *map,
		      struct fault *fault)
{
	const struct multipath_map *found = multipath_find_map(view, map);

	return found ? remove_map(socket, found, fault) : no_map(map, fault);
}

int action_remove_unused(const char *socket, const struct multipath_view *view, struct fault *fault)
{
	int result = 0;

	for (size_t i = 0; i < view->map_count; i++) {
		struct fault own = { 0 };

		if (remove_map(socket, &view->maps[i], &own) < 0 && own.code != -EBUSY) {
			*fault = own;
			result = own.code;
		}
	}
	return result;
}

/* Errors are ignored, because the sessions of some paths may be down. */
static void rescan_map_sessions(const char *socket, const struct multipath_map *map)
{
	for (size_t i = 0; i < map->path_count; i++) {
		struct json_object *parameters = json_object_new_object();
		struct fault ignored = { 0 };

		json_add_number(parameters, "session", number_of(map->paths[i].path, "session"));
		call_daemon(socket, "Rescan", parameters, &ignored);
	}
}

static long long sectors(const struct multipath_view *view, const char *disk)
{
	char text[32];

	return atoll(multipath_disk_text(view, disk, "size", text, sizeof(text)));
}

static bool has_size_of_disks(const struct multipath_map *map)
{
	const long long size = sectors(map->view, text_of(map->map, "device"));

	for (size_t i = 0; i < map->path_count && size > 0; i++) {
		const long long other = sectors(map->view, text_of(map->paths[i].path, "device"));

		if (flag_of(map->paths[i].path, "usable") && other > 0 && other != size)
			return false;
	}
	return true;
}

int action_resize_map(const char *socket, const struct multipath_view *view, const char *map,
		      struct fault *fault)
{
	const struct multipath_map *found = multipath_find_map(view, map);

	if (!found)
		return no_map(map, fault);
	rescan_map_sessions(socket, found);
	for (int i = 0; i < RESIZE_TRIES; i++) {
		if (has_size_of_disks(found))
			return 0;
		usleep(RESIZE_POLL_US);
	}
	return fault_set(fault, -ETIMEDOUT,
			 "timed out waiting for map %s to reach the size of its paths", map);
}

int action_set_queueing(const char *socket, const struct multipath_view *view, const char *map,
			bool on, struct fault *fault)
{
	const struct multipath_map *found = multipath_find_map(view, map);
	struct json_object *parameters = json_object_new_object();

	/*
	 * A map that predates the daemon is not listed until one of its paths is verified, but it
	 * still queues I/O. So pass on an unknown name.
	 */
	json_add_text(parameters, "map", found ? text_of(found->map, "name") : map);
	json_object_object_add(parameters, "queueing", json_object_new_boolean(on));
	return call_daemon(socket, "SetMap", parameters, fault);
}

/* ---- paths ---- */

int action_rescan(const char *socket, const struct multipath_view *view, struct fault *fault)
{
	struct json_object *parameters;
	int result;

	if (length_of(view->replies[MULTIPATH_SESSIONS], "sessions") == 0)
		return 0;
	parameters = json_object_new_object();
	json_add_flag(parameters, "everything", true);
	result = call_daemon(socket, "Rescan", parameters, fault);
	/* a session that is down rescans when it recovers */
	return result == -ENOTCONN ? 0 : result;
}

/* Returns the session that owns the SCSI host in @address (H:C:T:L), or NULL. */
static struct json_object *session_of(const struct multipath_view *view, const char *address)
{
	struct json_object *sessions = view->replies[MULTIPATH_SESSIONS];
	char host[80];

	snprintf(host, sizeof(host), "host%.*s", (int)strcspn(address, ":"), address);
	for (size_t i = 0; i < length_of(sessions, "sessions"); i++) {
		struct json_object *session = element_of(sessions, "sessions", i);

		if (strcmp(text_of(session, "device"), host) == 0)
			return session;
	}
	return NULL;
}

int action_add_path(const char *socket, const struct multipath_view *view, const char *disk,
		    struct fault *fault)
{
	const struct multipath_path *path = multipath_find_path(view, disk);
	struct json_object *parameters;
	struct json_object *session;
	char name[256];
	char address[64];

	/* If the disk still existed, `del path` only failed the path, so reinstate it. */
	if (path && path->map)
		return strcmp(text_of(path->path, "state"), "admin_failed") == 0
			       ? action_reinstate_path(socket, view, disk, fault)
			       : 0;
	multipath_kernel_name(disk, name, sizeof(name));
	multipath_disk_address(view, name, address, sizeof(address));
	session = session_of(view, address);
	if (!session)
		return fault_set(fault, -EPERM, "%s does not belong to a session managed by pathd",
				 disk);
	parameters = json_object_new_object();
	json_add_text(parameters, "target", text_of(session, "target"));
	/* The top two bits of the kernel's 16-bit LUN are the address method. */
	json_add_number(parameters, "lun", atoll(strrchr(address, ':') + 1) & 0x3fff);
	json_add_number(parameters, "paths", 1);
	return call_daemon(socket, "AttachLun", parameters, fault);
}

static int call_path_method(const char *socket, const struct multipath_view *view,
			    const char *method, const char *disk, struct fault *fault)
{
	const struct multipath_path *path = multipath_find_path(view, disk);
	struct json_object *parameters;

	if (!path || !path->map)
		return fault_set(fault, -ENODEV, "%s is not a path of any map", disk);
	parameters = json_object_new_object();
	json_add_text(parameters, "path", text_of(path->path, "name"));
	return call_daemon(socket, method, parameters, fault);
}

int action_fail_path(const char *socket, const struct multipath_view *view, const char *disk,
		     struct fault *fault)
{
	return call_path_method(socket, view, "FailPath", disk, fault);
}

int action_reinstate_path(const char *socket, const struct multipath_view *view, const char *disk,
			  struct fault *fault)
{
	return call_path_method(socket, view, "ReinstatePath", disk, fault);
}
