/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "actions.h"

#include <errno.h>
#include <json-c/json.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/array.h"
#include "base/cleanup.h"

#include "config.h"
#include "lib/client.h"
#include "lib/json.h"
#include "view.h"
#include "wwids.h"

#define TIMEOUT_MS 300000 /* os-brick's limit for one removal, which may flush a lot of data */
#define POLL_TRIES 500    /* 10 s for the effect of a command to become visible */
#define POLL_US 20000

/* Calls a method. Returns the error of the call itself, or that of the first object that failed. */
static int call_daemon(const char *socket, const char *method, struct json_object *parameters,
		       struct fault *fault)
{
	cleanup(json_putp) struct json_object *reply = NULL;
	struct json_object *failure;
	int64_t code;

	if (pathd_call(socket, method, parameters, TIMEOUT_MS, &reply, fault) < 0)
		return fault->code;
	failure = member_of(reply, "fault");
	code = number_of(failure, "code");
	if (failure)
		fault_set(fault, code > 0 && code < 4096 ? -(int)code : -EPROTO, "%s: %s",
			  text_of(failure, "what"), text_of(failure, "reason"));
	return failure ? fault->code : 0;
}

/* The original commands do not fail because of another LUN of the session. */
static int call_rescan(const char *socket, struct json_object *parameters, struct fault *fault)
{
	json_add_flag(parameters, "ignore_devices", true);
	return call_daemon(socket, "Rescan", parameters, fault);
}

/* ---- maps ---- */

static int no_map(const char *name, struct fault *fault)
{
	return fault_set(fault, -ENODEV, "%s is not a map managed by pathd", name);
}

/* The kernel removes the device node immediately, and udev removes the links to it later. */
static bool has_dangling_link(const struct multipath_map *map)
{
	static const char *const links[][2] = {
		{ "mapper/", "name" },
		{ "disk/by-id/dm-name-", "name" },
		{ "disk/by-id/dm-uuid-mpath-", "wwid" },
		{ "disk/by-id/scsi-", "wwid" },
	};
	char path[PATH_MAX];
	struct stat file;

	for (size_t i = 0; i < ARRAY_SIZE(links); i++) {
		snprintf(path, sizeof(path), "/dev/%s%s", links[i][0],
			 text_of(map->map, links[i][1]));
		if (lstat(path, &file) == 0 && stat(path, &file) < 0)
			return true;
	}
	return false;
}

static int remove_map(const char *socket, const struct multipath_map *map, struct fault *fault)
{
	struct json_object *parameters = json_object_new_object();

	json_add_text(parameters, "map", text_of(map->map, "name"));
	if (call_daemon(socket, "RemoveMap", parameters, fault) < 0)
		return fault->code;
	for (int i = 0; i < POLL_TRIES; i++) {
		if (!*text_of(map->map, "device") || !has_dangling_link(map))
			return 0;
		usleep(POLL_US);
	}
	return fault_set(fault, -ETIMEDOUT,
			 "map %s was removed, but udev has not removed its links",
			 text_of(map->map, "name"));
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

		if (remove_map(socket, &view->maps[i], &own) < 0) {
			*fault = own;
			result = own.code;
		}
	}
	return result;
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
		      enum resize_scope scope, struct fault *fault)
{
	const struct multipath_map *found = multipath_find_map(view, map);
	struct json_object *parameters;

	if (!found)
		return no_map(map, fault);
	parameters = json_object_new_object();
	json_add_text(parameters, "target", text_of(found->map, "name"));
	json_add_flag(parameters, "map_only", scope == RESIZE_ONLY_MAP);
	/* The daemon waits for the new size, but that wait must not include other LUNs. */
	json_add_flag(parameters, "ignore_devices", scope != RESIZE_ONLY_MAP);
	if (call_daemon(socket, "Rescan", parameters, &(struct fault){ 0 }) == 0 &&
	    has_size_of_disks(found))
		return 0;

	/* Some paths may have failed, also during the rescan. The sizes of the others decide. */
	for (int i = 0; i < POLL_TRIES; i++) {
		const struct multipath_query query = { .name = map, .needs = NEEDS_TOPOLOGY };
		cleanup(multipath_view_free) struct multipath_view now = { 0 };

		if (multipath_view_read(socket, &query, &now, fault) < 0)
			return fault->code;
		found = multipath_find_map(&now, map);
		if (!found)
			return no_map(map, fault);
		if (scope == RESIZE_ONLY_MAP && number_of(found->map, "paths_usable") == 0)
			return fault_set(fault, -ENOTCONN,
					 "cannot read the size of map %s: it has no usable path",
					 map);
		if (has_size_of_disks(found))
			return 0;
		usleep(POLL_US);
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
	result = call_rescan(socket, parameters, fault);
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

/* Rereads @view, which the caller frees, until the path of @disk is @ready. */
static int await_path(const char *socket, const char *disk,
		      bool (*ready)(const struct multipath_path *path), struct multipath_view *view,
		      struct fault *fault)
{
	for (int i = 0; i < POLL_TRIES; i++) {
		const struct multipath_path *path;

		multipath_view_free(view);
		if (multipath_view_read(socket, &(struct multipath_query){ .name = disk }, view,
					fault) < 0)
			return fault->code;
		path = multipath_find_path(view, disk);
		if (path && ready(path))
			return 0;
		usleep(POLL_US);
	}
	return fault_set(fault, -ETIMEDOUT, "timed out waiting for the check of path %s", disk);
}

static bool is_identified(const struct multipath_path *path)
{
	return *text_of(path->path, "wwid");
}

static bool is_checked(const struct multipath_path *path)
{
	return strcmp(text_of(path->path, "state"), "checking") != 0;
}

/* Returns 1 if the LUN of @disk should have a map, 0 if it remains a plain disk, or -errno. */
static int should_have_map(const char *socket, const char *disk, enum action_force force,
			   struct fault *fault)
{
	cleanup(multipath_view_free) struct multipath_view view = { 0 };
	const int mode = config_find_mode(socket, fault);
	const struct multipath_path *path;

	if (mode < 0)
		return mode;
	if (mode == FIND_NO || force == FORCE_ALWAYS ||
	    (mode == FIND_YES && force == FORCE_UNLESS_STRICT))
		return 1;
	if (await_path(socket, disk, is_identified, &view, fault) < 0)
		return fault->code;
	path = multipath_find_path(&view, disk);
	return *text_of(path->path, "map") || wwids_has(text_of(path->path, "wwid"));
}

int action_add_path(const char *socket, const struct multipath_view *view, const char *disk,
		    enum action_force force, struct fault *fault)
{
	const struct multipath_path *path = multipath_find_path(view, disk);
	struct json_object *parameters;
	struct json_object *session;
	char name[256];
	char address[64];
	int result;

	/* If the disk still existed, `del path` only failed the path, so reinstate it. */
	if (path && path->map)
		return strcmp(text_of(path->path, "state"), "admin-failed") == 0
			       ? action_reinstate_path(socket, view, disk, fault)
			       : 0;
	multipath_kernel_name(path ? text_of(path->path, "device") : disk, name, sizeof(name));
	if (!multipath_disk_exists(view, name))
		return fault_set(fault, -ENODEV, "'%s' is not a valid argument", disk);
	multipath_disk_address(view, name, address, sizeof(address));
	session = path ? path->session : session_of(view, address);
	if (!session || !strchr(address, ':'))
		return fault_set(fault, -EPERM, "%s does not belong to a session managed by pathd",
				 disk);
	result = should_have_map(socket, name, force, fault);
	if (result <= 0)
		return result;
	parameters = json_object_new_object();
	/* Only iSCSI LUNs can be attached. A rescan makes pathd reread the wwids file. */
	if (strcmp(text_of(session, "transport"), "iscsi") != 0) {
		json_add_number(parameters, "session", number_of(session, "id"));
		return call_rescan(socket, parameters, fault);
	}
	json_add_text(parameters, "target", text_of(session, "target"));
	/* The top two bits of the kernel's 16-bit LUN are the address method. */
	json_add_number(parameters, "lun", atoll(strrchr(address, ':') + 1) & 0x3fff);
	json_add_number(parameters, "paths", 1);
	return call_daemon(socket, "AttachLun", parameters, fault);
}

int action_add_map(const char *socket, const struct multipath_view *view, const char *name,
		   enum action_force force, struct fault *fault)
{
	cleanup(multipath_view_free) struct multipath_view after = { 0 };
	char disk[256];

	if (multipath_find_map(view, name))
		return 0;
	/* Attaching one LUN is faster than a rescan, and restores no other removed map. */
	for (size_t i = 0; i < view->path_count; i++) {
		struct json_object *path = view->paths[i].path;

		if (*text_of(path, "device") && (strcmp(text_of(path, "wwid"), name) == 0 ||
						 strcmp(text_of(path, "map"), name) == 0))
			return action_add_path(socket, view, text_of(path, "device"), force, fault);
	}
	multipath_kernel_name(name, disk, sizeof(disk));
	if (multipath_find_path(view, name) || multipath_disk_exists(view, disk))
		return action_add_path(socket, view, name, force, fault);
	if (action_rescan(socket, view, fault) < 0 ||
	    multipath_view_read(socket, &(struct multipath_query){ .name = name }, &after, fault) <
		    0)
		return fault->code;
	return multipath_find_map(&after, name)
		       ? 0
		       : fault_set(fault, -ENODEV, "'%s' is not a valid argument", name);
}

int action_add_listed(const char *socket, const struct multipath_view *view, struct fault *fault)
{
	for (size_t i = 0; i < view->path_count; i++) {
		struct json_object *path = view->paths[i].path;
		struct json_object *parameters;

		if (*text_of(path, "map") || !wwids_has(text_of(path, "wwid")))
			continue;
		/* A rescan of any session makes pathd reread the file for all LUNs. */
		parameters = json_object_new_object();
		json_add_number(parameters, "session", number_of(path, "session"));
		if (call_rescan(socket, parameters, fault) != -ENOTCONN)
			return fault->code;
		*fault = (struct fault){ 0 };
	}
	return 0;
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
	cleanup(multipath_view_free) struct multipath_view after = { 0 };

	return call_path_method(socket, view, "ReinstatePath", disk, fault)
		       ?: await_path(socket, disk, is_checked, &after, fault);
}
