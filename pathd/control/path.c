/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <assert.h>
#include <errno.h>
#include <json-c/json.h>
#include <string.h>

#include "pathd/cause.h"
#include "pathd/iscsi-name.h"

#include "commands/commands.h"
#include "core/describe.h"
#include "core/views.h"

#include "methods.h"
#include "paths.h"

struct lookup {
	const char *name; /* SESSION:LUN, PORTAL/LUN, a disk or an ID */
	uint32_t id;
	enum manager_path_state state;
	size_t count;
	char found[200]; /* names of all matches, for the error message */
};

/* The default port may be omitted. */
static bool matches_portal(const struct manager_path_view *view, const char *portal)
{
	struct iscsi_address lookup, address;

	return iscsi_address_parse(portal, &lookup, NULL) == 0 &&
	       iscsi_address_parse(view->portal, &address, NULL) == 0 &&
	       iscsi_address_equal(&lookup, &address);
}

/* Match a name of the form PORTAL/LUN. */
static bool matches_portal_and_lun(const struct manager_path_view *view, const char *name)
{
	const char *slash = strrchr(name, '/');
	char portal[ISCSI_ADDRESS_TEXT_SIZE];
	char lun[16];

	snprintf(lun, sizeof(lun), "%u", view->lun_number);
	if (!slash || strcmp(slash + 1, lun) != 0 || (size_t)(slash - name) >= sizeof(portal))
		return false;
	snprintf(portal, sizeof(portal), "%.*s", (int)(slash - name), name);
	return matches_portal(view, portal);
}

static void find_path(void *owner, const struct manager_path_view *view)
{
	struct lookup *lookup = owner;
	const size_t length = strlen(lookup->found);
	char id[16];

	snprintf(id, sizeof(id), "%u", view->id);
	if (strcmp(lookup->name, view->name) != 0 && strcmp(lookup->name, id) != 0 &&
	    !names_device(lookup->name, view->device) &&
	    !matches_portal_and_lun(view, lookup->name))
		return;
	lookup->id = view->id;
	lookup->state = view->state;
	lookup->count++;
	snprintf(lookup->found + length, sizeof(lookup->found) - length, "%s%s%s%s",
		 length > 0 ? ", " : "", view->name, *view->map ? " of map " : "", view->map);
}

static int find(struct manager *manager, const char *map, struct lookup *lookup,
		struct fault *fault)
{
	manager_visit_paths(manager, map, find_path, lookup);
	if (lookup->count == 0)
		return fault_set_cause(fault, CAUSE_PATH_NOT_FOUND, -ENOENT,
				       "path %s%s%s not found", lookup->name, map ? " of map " : "",
				       map ? map : "");
	if (lookup->count > 1)
		return fault_set(fault, -EINVAL, "%s matches several paths: %s", lookup->name,
				 lookup->found);
	return 0;
}

int path_by_name(struct manager *manager, const char *map, const char *path, uint32_t *path_id,
		 struct fault *fault)
{
	struct lookup lookup = { .name = path };
	const int code = find(manager, map, &lookup, fault);

	if (code == 0)
		*path_id = lookup.id;
	return code;
}

/* The search for the paths through an interface or a portal. */
struct route_lookup {
	const char *name;
	struct path_selection *selection;
	const char *shared; /* a portal with both selected and other paths, or NULL */
	size_t count;
	struct target_portal {
		char target[ISCSI_NAME_SIZE];
		char portal[ISCSI_ADDRESS_TEXT_SIZE];
		bool selected;
	} seen[POLICY_PATHS_MAX];
};

static void find_by_route(void *owner, const struct manager_path_view *view)
{
	struct route_lookup *lookup = owner;
	const bool selected = (*view->interface && strcmp(lookup->name, view->interface) == 0) ||
			      matches_portal(view, lookup->name);
	struct target_portal *seen;

	for (seen = lookup->seen; seen < lookup->seen + lookup->count; seen++) {
		if (strcmp(seen->target, view->target) != 0 ||
		    strcmp(seen->portal, view->portal) != 0)
			continue;
		if (seen->selected != selected)
			lookup->shared = seen->portal;
		return;
	}
	lookup->count++;
	snprintf(seen->target, sizeof(seen->target), "%s", view->target);
	snprintf(seen->portal, sizeof(seen->portal), "%s", view->portal);
	seen->selected = selected;
	if (selected)
		lookup->selection->ids[lookup->selection->count++] = view->id;
}

int paths_for_setting(struct manager *manager, const char *map, const char *name,
		      struct path_selection *out, struct fault *fault)
{
	struct route_lookup lookup = { .name = name, .selection = out };

	out->count = 0;
	manager_visit_paths(manager, map, find_by_route, &lookup);
	if (lookup.shared)
		return fault_set_cause(
			fault, CAUSE_BAD_POLICY, -EINVAL,
			"cannot change only the paths through %s: settings are stored "
			"by portal, and map %s also reaches %s through another interface",
			name, map, lookup.shared);
	if (out->count > 0)
		return 0;
	out->count = 1;
	return path_by_name(manager, map, name, &out->ids[0], fault);
}

static void on_list(struct call *call)
{
	const char *map = call_text(call, "map");
	struct fault fault = { 0 };
	const char *members[CALL_TEXTS_MAX + 1];
	int64_t session = -1;

	if (!call_number(call, "session", 0, PLANE_SESSIONS_MAX - 1, &session) ||
	    !call_members(call, members))
		return;
	if (map && manager_find_volume(call_manager(call), map, &fault) < 0) {
		call_fault(call, "map", map, &fault);
		return;
	}
	call_reply_with(call, "paths",
			call_flag(call, "latency")
				? manager_describe_timed_paths(call_manager(call), map, session,
							       members)
				: manager_format_paths(call_manager(call), map, session, members));
}

static void reply_unchanged(struct call *call, const char *why)
{
	call_reply_with(call, "unchanged", json_object_new_string(why));
}

/* Finishes a ReinstatePath call that has `wait`. @changed: the number of paths, or 0 to omit it. */
static void await_paths(struct call *call, const struct path_set *set, const char *unchanged,
			int changed)
{
	const char *what = call_text(call, "path") ?: "paths";
	const struct manager_reply reply = call_await(call, "path", what);

	call_add_text(call, "unchanged", unchanged);
	if (changed > 0)
		call_add_number(call, "changed", (uint64_t)changed);
	manager_paths_await(call_manager(call), set, &reply);
}

/* Returns false if it has finished the call with an error. */
static bool read_set(struct call *call, struct path_set *out)
{
	struct json_object *list = call_object(call, "sessions");
	const char *names[CALL_TEXTS_MAX];
	struct fault fault = { 0 };

	static_assert(CALL_TEXTS_MAX <= PATH_SET_IDS_MAX, "a set must hold all named paths");
	for (size_t i = 0; list && i < json_object_array_length(list); i++) {
		const int64_t id = json_object_get_int64(json_object_array_get_idx(list, i));

		if (id < 0 || id >= PLANE_SESSIONS_MAX) {
			call_invalid_parameter(call, "sessions", "has an invalid session ID", "");
			return false;
		}
		out->sessions[id] = true;
	}
	if (!call_texts(call, "paths", names, &out->id_count))
		return false;
	for (size_t i = 0; i < out->id_count; i++)
		if (path_by_name(call_manager(call), NULL, names[i], &out->ids[i], &fault) < 0) {
			call_fault(call, "path", names[i], &fault);
			return false;
		}
	return true;
}

static void change_set(struct call *call, bool fail)
{
	const char *unchanged = fail ? "no path of a map is left to disable"
				     : "no path is disabled";
	struct path_set set = { 0 };
	struct fault fault = { 0 };
	int count;

	if (!read_set(call, &set))
		return;
	count = fail ? manager_paths_fail(call_manager(call), &set, call_flag(call, "force"),
					  &fault)
		     : manager_paths_reinstate(call_manager(call), &set, &fault);
	if (count < 0)
		call_fault(call, "session", "paths", &fault);
	else if (call_flag(call, "wait"))
		await_paths(call, &set, count == 0 ? unchanged : NULL, count);
	else if (count == 0)
		reply_unchanged(call, unchanged);
	else
		call_reply_with(call, "changed", json_object_new_int(count));
}

static void fail_one(struct call *call)
{
	struct manager *manager = call_manager(call);
	struct lookup path = { .name = call_text(call, "path") };
	struct fault fault = { 0 };
	const int code = find(manager, NULL, &path, &fault);

	if (code == 0 && path.state == MANAGER_PATH_ADMIN_FAILED)
		reply_unchanged(call, "the path is already failed");
	else if (code < 0 ||
		 manager_path_fail(manager, path.id, call_flag(call, "force"), &fault) < 0)
		call_fault(call, "path", path.name, &fault);
	else
		call_reply(call, NULL);
}

static void reinstate_one(struct call *call)
{
	struct manager *manager = call_manager(call);
	struct lookup path = { .name = call_text(call, "path") };
	struct fault fault = { 0 };

	if (find(manager, NULL, &path, &fault) < 0 ||
	    manager_path_reinstate(manager, path.id, &fault) < 0)
		call_fault(call, "path", path.name, &fault);
	else if (path.state == MANAGER_PATH_UP)
		reply_unchanged(call, "the path is already usable");
	else if (call_flag(call, "wait"))
		await_paths(call, &(struct path_set){ .ids = { path.id }, .id_count = 1 }, NULL, 0);
	else
		call_reply(call, NULL);
}

static void change(struct call *call, bool fail)
{
	const bool has_path = call_text(call, "path");
	const bool has_set = call_object(call, "sessions") || call_object(call, "paths");

	if (has_path == has_set)
		call_invalid_parameter(call, "path",
				       has_set ? "cannot be combined with sessions or paths"
					       : "is missing",
				       "");
	else if (has_set)
		change_set(call, fail);
	else if (fail)
		fail_one(call);
	else
		reinstate_one(call);
}

static void on_fail(struct call *call)
{
	change(call, true);
}

static void on_reinstate(struct call *call)
{
	change(call, false);
}

const struct method methods_path[] = {
	{ .name = "ListPaths", .handle = on_list, .read = true },
	{ .name = "FailPath", .handle = on_fail },
	{ .name = "ReinstatePath", .handle = on_reinstate },
	{ 0 },
};
