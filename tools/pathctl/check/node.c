/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Starts, controls and stops the nodes of the scratch checks. */
#include <json-c/json.h>
#include <string.h>

#include "base/cleanup.h"
#include "config/config.h"

#include "lib/json.h"
#include "scratch.h"

#define ATTACH_MS 10000 /* our limit; it expires if the initiator name has no access to the LUN */

struct json_object *node_call(struct node *node, const char *method, struct json_object *parameters)
{
	return check_call_at(node->check, node->daemon.socket, method, parameters);
}

bool node_run(struct node *node, const char *method, struct json_object *parameters)
{
	cleanup(json_putp) struct json_object *reply = node_call(node, method, parameters);
	struct json_object *fault = member_of(reply, "fault");

	for (size_t i = 0; i < length_of(reply, "results"); i++)
		fault = member_of(element_of(reply, "results", i), "fault") ?: fault;
	if (fault)
		return check_fail(node->check, "%s", text_of(fault, "reason"));
	return reply != NULL;
}

struct json_object *node_map_parameters(const struct node *node)
{
	struct json_object *parameters = json_object_new_object();

	json_add_text(parameters, "map", text_of(member_of(node->attached, "map"), "name"));
	return parameters;
}

struct json_object *node_path(const struct node *node, size_t index)
{
	return element_of(node->attached, "paths", index);
}

struct json_object *node_active_path(const struct node *node, size_t index)
{
	struct json_object *path;

	for (size_t i = 0; (path = node_path(node, i)); i++)
		if (path_is_active(path) && index-- == 0)
			return path;
	return NULL;
}

size_t node_count_active(const struct node *node)
{
	size_t count = 1;

	while (node_active_path(node, count))
		count++;
	return count;
}

struct json_object *node_rotate_paths(const struct node *node, size_t index)
{
	return node_active_path(node, index % node_count_active(node));
}

/* ---- start ---- */

static bool start_daemon(struct node *node, struct target_check *check,
			 const struct node_options *options)
{
	char quirks[CONFIG_VALUES_SIZE], settings[CONFIG_VALUES_SIZE + 1024];
	struct fault fault = { 0 };

	config_format_quirks(NULL, check->scratch->quirks | options->quirks, quirks);
	/* The node gets only paths that the checking daemon has already combined. */
	snprintf(settings, sizeof(settings),
		 "[claim]\nsame-array = *\n[session]\nscan = manual\n"
		 "[map]\nallow-weak-id = yes\nmarginal-failures = 0\nno-path-timeout = 20s\n"
		 "quirks = %s\n%s",
		 *quirks ? quirks : "none", options->settings ?: "");
	if (private_daemon_start(&node->daemon, options->initiator ?: check->initiator, settings,
				 &fault) < 0)
		return check_fail(check, "cannot start a temporary pathd: %s", fault.text);
	node->check = check;
	return true;
}

/* Returns the session's path in the map under test if it works, or NULL. */
static struct json_object *working_path(const struct target_check *check,
					struct json_object *session)
{
	struct json_object *path;

	for (size_t i = 0; (path = check_path(check, i)); i++)
		if (number_of(path, "session") == number_of(session, "id"))
			break;
	return have_same(path, check_best_path(check), "map") && path_works(path) ? path : NULL;
}

/* Counts the sessions up to @last that have its target, portal and interface. */
static int count_parallel(const struct target_check *check, size_t last)
{
	struct json_object *session = check_session(check, last);
	int count = 0;

	for (size_t i = 0; i <= last; i++) {
		struct json_object *other = check_session(check, i);

		count += have_same(session, other, "portal") && have_same(session, other, "from") &&
			 have_same(session, other, "target") && working_path(check, other);
	}
	return count;
}

static void add_list_of_one(struct json_object *object, const char *name, const char *text)
{
	json_object_object_add(object, name, json_object_new_array());
	json_object_array_add(member_of(object, name), json_object_new_string(text));
}

static bool log_in_like(struct node *node, struct json_object *session, int sessions)
{
	struct json_object *given = member_of(node->check->login, "options");
	struct json_object *parameters = json_object_new_object(), *options = NULL;

	if (!given || json_object_deep_copy(given, &options, NULL) < 0)
		options = json_object_new_object();
	json_add_number(options, "sessions", sessions);
	json_object_object_add(parameters, "options", options);
	json_add_text(parameters, "target",
		      text_of(session, has(session, "reported_name") ? "reported_name" : "target"));
	json_add_flag(parameters, "no_discovery", true);
	json_add_flag(parameters, "ignore_devices", true);
	add_list_of_one(parameters, "portals", text_of(session, "portal"));
	if (*text_of(session, "from"))
		add_list_of_one(parameters, "from", text_of(session, "from"));
	return node_run(node, "Login", parameters);
}

/*
 * Attaches the LUN of @expected, which must become path @index of the node's map. For another
 * initiator name, the same LUN number can be another volume.
 */
static bool attach(struct node *node, struct json_object *expected, size_t index)
{
	struct json_object *parameters = json_object_new_object();

	json_add_text(parameters, "target", text_of(expected, "target"));
	json_add_number(parameters, "lun", number_of(expected, "lun"));
	json_add_number(parameters, "wait_ms", ATTACH_MS);
	json_object_put(node->attached);
	node->attached = node_call(node, "AttachLun", parameters);
	if (node->attached && !have_same(node_path(node, index), expected, "wwid"))
		return check_fail(node->check,
				  "the LUN is missing on a path, or is another volume");
	return node->attached != NULL;
}

/* Each target of the map can have its own LUN number, so each login is followed by an attach. */
static bool add_paths(struct node *node, struct json_object *only_path)
{
	struct target_check *check = node->check;
	struct json_object *session;
	size_t count = 0;

	for (size_t i = 0; (session = check_session(check, i)); i++) {
		struct json_object *path = working_path(check, session);
		const bool is_wanted = !only_path ||
				       (count == 0 && have_same(session, only_path, "portal"));

		if (!is_wanted || !path)
			continue;
		if (!log_in_like(node, session, count_parallel(check, i)) ||
		    !attach(node, path, count++))
			return false;
	}
	return count > 0 || check_fail(check, "the LUN has no working path");
}

static bool has_settled(const struct node *node)
{
	struct json_object *path;

	for (size_t i = 0; (path = node_path(node, i)); i++)
		if (!path_works(path))
			return false;
	return true;
}

static bool wait_for_paths(struct node *node)
{
	while (!has_settled(node)) {
		struct json_object *reply;

		if (!check_pause(node->check))
			return check_fail(node->check, "a path has not become usable");
		reply = node_call(node, "GetMap", node_map_parameters(node));
		if (!reply)
			return false;
		json_object_put(node->attached);
		node->attached = reply;
	}
	return node_active_path(node, 0) || check_fail(node->check, "the LUN has no active path");
}

bool node_start(struct node *node, struct target_check *check, const struct node_options *options)
{
	return start_daemon(node, check, options) && add_paths(node, options->path) &&
	       wait_for_paths(node);
}

void node_stop(struct node *node)
{
	cleanup(json_putp) struct json_object *log = NULL;
	struct json_object *entry;

	if (!node->check)
		return;
	entry = node->check->entry;
	log = private_daemon_stop(&node->daemon);
	if (!has(entry, "logs"))
		json_object_object_add(entry, "logs", json_object_new_array());
	json_object_array_add(member_of(entry, "logs"), take(log));
	json_object_put(node->attached);
	*node = (struct node){ 0 };
}

/* ---- reconnects ---- */

/* Returns the number of logins of the path's session, or 0 if the path has changed its state. */
static int64_t count_logins(struct node *node, struct json_object *path)
{
	cleanup(json_putp) struct json_object *reply = node_call(node, "GetSession",
								 session_parameters(path));
	struct json_object *now = element_of(reply, "paths", 0);

	return path_works(now) && have_same(now, path, "state")
		       ? number_of(member_of(reply, "session"), "logins")
		       : 0;
}

static int64_t wait_for_login(struct node *node, struct json_object *path, int64_t before)
{
	int64_t logins;

	while ((logins = count_logins(node, path)) <= before)
		if (!check_pause(node->check))
			return check_fail(node->check, "the path through %s has not recovered",
					  text_of(path, "portal"));
	return logins;
}

bool node_reconnect(struct node *node, struct json_object *path)
{
	const int64_t logins = wait_for_login(node, path, 0);

	return logins > 0 && node_run(node, "DropSession", session_parameters(path)) &&
	       wait_for_login(node, path, logins) > 0;
}
