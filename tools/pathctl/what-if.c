/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * `pathctl what-if`: shows how the maps would be affected if a portal, a network interface or a
 * storage host went down.
 */
#include <json-c/json.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/cleanup.h"

#include "pathctl/cli/context.h"
#include "pathctl/cli/wrap.h"
#include "interfaces.h"
#include "lib/json.h"
#include "lib/text.h"
#include "what-if.h"

#define SESSIONS_MAX 8192

/* ---- remaining paths ---- */

/* A standby path is included, because it becomes usable when its controller takes over. */
static bool can_handle_io(struct json_object *path)
{
	const char *rank = text_of(path, "rank");

	return strcmp(rank, "active") == 0 || strcmp(rank, "last_resort") == 0 ||
	       strcmp(text_of(path, "state"), "standby") == 0;
}

/* Returns the portal or, for transports other than iSCSI, the name of the target port. */
static const char *endpoint_of(struct json_object *path)
{
	const char *portal = text_of(path, "portal");

	return *portal ? portal : text_of(path, "target");
}

/* Evaluates the map whose paths start at @first. Returns the index after its last path. */
static size_t evaluate_map(struct json_object *reply, size_t first,
			   bool (*is_lost)(const void *owner, struct json_object *path),
			   const void *owner, struct json_object *maps)
{
	const char *map = text_of(element_of(reply, "paths", first), "map");
	const char *any = NULL;
	const char *staying = NULL;
	bool was_redundant = false;
	bool is_redundant = false;
	int64_t lost = 0;
	int64_t left = 0;
	size_t at;

	for (at = first; at < length_of(reply, "paths"); at++) {
		struct json_object *path = element_of(reply, "paths", at);

		if (strcmp(text_of(path, "map"), map) != 0)
			break;
		if (!can_handle_io(path))
			continue;
		was_redundant |= any && strcmp(any, endpoint_of(path)) != 0;
		any = endpoint_of(path);
		if (is_lost(owner, path)) {
			lost++;
			continue;
		}
		left++;
		is_redundant |= staying && strcmp(staying, endpoint_of(path)) != 0;
		staying = endpoint_of(path);
	}
	if (*map && lost > 0) {
		const char *loses = was_redundant && !is_redundant ? "redundancy" : "some";
		struct json_object *row = json_object_new_object();

		json_add_text(row, "map", map);
		json_add_text(row, "loses", left == 0 ? "all" : loses);
		json_add_number(row, "paths", left + lost);
		json_add_number(row, "paths_left", left);
		json_add_flag(row, "redundant", is_redundant);
		json_object_array_add(maps, row);
	}
	return at;
}

struct json_object *what_if_evaluate(struct json_object *paths,
				     bool (*is_lost)(const void *owner, struct json_object *path),
				     const void *owner)
{
	struct json_object *reply = json_object_new_object();
	struct json_object *maps = json_object_new_array(), *disks = json_object_new_array();

	for (size_t at = 0; at < length_of(paths, "paths");)
		at = evaluate_map(paths, at, is_lost, owner, maps);
	for (size_t i = 0; i < length_of(paths, "paths"); i++) {
		struct json_object *path = element_of(paths, "paths", i);

		if (has(path, "disk_state") && flag_of(path, "usable") && is_lost(owner, path))
			json_object_array_add(disks, json_object_get(member_of(path, "device")));
	}
	json_object_object_add(reply, "maps", maps);
	json_object_object_add(reply, "disks", disks);
	return reply;
}

static bool stays_redundant(struct json_object *row)
{
	return strcmp(text_of(row, "loses"), "some") == 0 && flag_of(row, "redundant");
}

static size_t count(struct json_object *reply, const char *loses)
{
	size_t found = 0;

	for (size_t i = 0; i < length_of(reply, "maps"); i++)
		found += strcmp(text_of(element_of(reply, "maps", i), "loses"), loses) == 0;
	return found;
}

void what_if_print(const struct screen *screen, struct json_object *reply)
{
	const size_t maps = length_of(reply, "maps");
	size_t still_redundant = 0;

	for (size_t i = 0; i < maps; i++) {
		struct json_object *row = element_of(reply, "maps", i);
		const char *loses = text_of(row, "loses");

		if (stays_redundant(row)) {
			still_redundant++;
			continue;
		}
		fputs("map ", screen->out);
		print_safe(screen->out, text_of(row, "map"), screen->utf8);
		if (strcmp(loses, "all") == 0)
			fputs(": would lose all paths\n", screen->out);
		else
			fprintf(screen->out, ": %s, %lld of %lld paths left\n",
				strcmp(loses, "some") == 0 ? "already has no redundancy"
							   : "would lose its redundancy",
				(long long)number_of(row, "paths_left"),
				(long long)number_of(row, "paths"));
	}
	for (size_t i = 0; i < length_of(reply, "disks"); i++)
		fprintf(screen->out, "plain disk %s: would lose its only path\n",
			json_object_get_string(element_of(reply, "disks", i)));
	if (maps == 0)
		fputs("no map would lose a path\n", screen->out);
	else if (still_redundant > 0)
		fprintf(screen->out, "%zu %smap%s would lose paths and stay redundant\n",
			still_redundant, still_redundant < maps ? "more " : "",
			still_redundant == 1 ? "" : "s");
}

/* ---- session selection ---- */

/* Compares @host with the address in @portal, ignoring the port and any brackets. */
static bool is_host_of(const char *host, const char *portal)
{
	const char *colon = strrchr(portal, ':');
	const bool bracketed = *portal == '[';
	const size_t length = colon ? (size_t)(colon - portal) - 2 * bracketed : 0;

	return colon && strlen(host) == length &&
	       strncasecmp(host, portal + bracketed, length) == 0;
}

/* @name is a session, a portal, an address or target of a storage host, or a local adapter. */
static bool matches_host(struct json_object *session, const char *name)
{
	return strcmp(name, json_object_get_string(member_of(session, "id")) ?: "") == 0 ||
	       strcasecmp(name, text_of(session, "portal")) == 0 ||
	       is_host_of(name, text_of(session, "portal")) ||
	       is_host_of(name, text_of(session, "address")) ||
	       strcasecmp(name, text_of(session, "target")) == 0 ||
	       strcmp(name, text_of(session, "device")) == 0 ||
	       strcmp(name, text_of(session, "adapter")) == 0;
}

uint64_t what_if_affects(struct json_object *session, const char *const *names, size_t count)
{
	char interface[IF_NAMESIZE];
	uint64_t found;

	session_interface(session, interface);
	found = interface[0] ? interface_depends_on(interface, names, count) : 0;
	for (size_t i = 0; i < count; i++)
		if (names[i] && matches_host(session, names[i]))
			found |= 1ULL << i;
	return found;
}

struct lost_sessions {
	bool sessions[SESSIONS_MAX]; /* indexed by session ID */
};

static bool session_is_lost(const void *owner, struct json_object *path)
{
	const struct lost_sessions *lost_sessions = owner;
	const int64_t session = number_of(path, "session");

	return session >= 0 && session < SESSIONS_MAX && lost_sessions->sessions[session];
}

/* Returns an argument that affects no session, or NULL. Ignoring a typing error would hide a risk. */
static const char *choose(struct json_object *reply, const struct arguments *arguments,
			  struct lost_sessions *out)
{
	uint64_t used = 0;

	for (size_t i = 0; i < length_of(reply, "sessions"); i++) {
		struct json_object *session = element_of(reply, "sessions", i);
		const int64_t id = number_of(session, "id");
		const uint64_t found = what_if_affects(session, arguments->words,
						       arguments->word_count);

		if (id < 0 || id >= SESSIONS_MAX || !found)
			continue;
		out->sessions[id] = true;
		used |= found;
	}
	for (size_t i = 0; i < arguments->word_count; i++)
		if (!(used >> i & 1))
			return arguments->words[i];
	return NULL;
}

static enum status run(struct context *context, const struct arguments *arguments)
{
	cleanup(freep) struct lost_sessions *lost_sessions = calloc(1, sizeof(*lost_sessions));
	struct json_object *sessions = NULL;
	struct json_object *paths = NULL;
	enum status status;

	if (!lost_sessions)
		return report_error(context, NULL, "out of memory");
	status = call_method(context, "ListSessions", NULL, &sessions);
	if (status == STATUS_DONE) {
		const char *name = choose(sessions, arguments, lost_sessions);

		if (name)
			status = report_error(
				context, "`pathctl path list` shows the interfaces and portals",
				"%s is not the number, interface, portal, address, target or adapter of any session",
				name);
	}
	if (status == STATUS_DONE)
		status = call_method(context, "ListPaths", NULL, &paths);
	if (status == STATUS_DONE) {
		struct json_object *reply = what_if_evaluate(paths, session_is_lost, lost_sessions);

		if (context->json)
			report_json(context, reply);
		else
			print_lines(&context->screen, reply, what_if_print);
		status = count(reply, "all") + length_of(reply, "disks") > 0 ? STATUS_FAILED
									     : STATUS_DONE;
		json_object_put(reply);
	}
	json_object_put(sessions);
	json_object_put(paths);
	return status;
}

static const struct verb verbs[] = {
	{ "", "OBJECT...", 1, WHAT_IF_OBJECTS_MAX, "Show which volumes a failure would affect",
	  "OBJECT is a local network interface, a portal (ADDRESS:PORT), the address of a storage "
	  "host, a target, a session, or a local adapter such as host7 or iser. An interface includes the "
	  "VLANs and bridges on it, and a bond fails only if its last member fails.\n\n"
	  "Several objects are assumed to fail together. For a controller, name all of its addresses.",
	  NULL, run },
	{ 0 },
};

const struct noun noun_what_if = { "what-if",
				   "Predict the effect of a portal, NIC or storage host failure",
				   verbs };
