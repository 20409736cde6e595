/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Listing the sessions and selecting them by the command-line options. */
#include <errno.h>
#include <json-c/json.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"

#include "daemon-call.h"
#include "iface.h"
#include "lib/json.h"
#include "session.h"
#include "sysfs.h"

/*
 * Hides sessions that are logging out or have never been logged in, not even before this daemon
 * started. A caller that saw such a session would skip its login.
 */
static bool is_visible_session(struct json_object *session, bool with_new)
{
	return strcmp(text_of(session, "transport"), "iscsi") == 0 &&
	       strcmp(text_of(session, "state"), "logging-out") != 0 &&
	       (with_new || number_of(session, "nexus") > 0 || number_of(session, "logins") > 0 ||
		has(session, "sid"));
}

static void add_item(struct adm_sessions *sessions, struct json_object *json, bool with_new)
{
	struct adm_session_item item = {
		.json = json,
		.sid = number_of(json, has(json, "sid") ? "sid" : "id"),
		.target = text_of(json, has(json, "reported_name") ? "reported_name" : "target"),
	};

	item.of_iscsid = flag_of(json, "of_iscsid");
	if (adm_portal_parse(text_of(json, "portal"), &item.portal, NULL) < 0)
		return;
	item.portal.tag = (int)number_of(json, "tag");
	if (is_visible_session(json, with_new))
		sessions->items[sessions->count++] = item;
	if (!is_visible_session(json, false) && number_of(json, "failures") > 0 &&
	    number_of(json, "logins") == 0 && !flag_of(json, "persistent"))
		sessions->retries[sessions->retry_count++] = item;
}

/* The members of a Session that selecting and listing read. */
#define BRIEF_MEMBERS                                                                           \
	"id sid target reported_name portal tag transport adapter state nexus logins failures " \
	"persistent from initiator initiator_override"

struct request {
	const char *target; /* NULL: all */
	bool with_new;
	bool with_details;
	bool with_stats;
	bool with_options;
};

static int read_sessions(struct request request, struct adm_sessions *out, struct fault *fault)
{
	cleanup(pathd_call_free) struct pathd_call call = { 0 };
	struct json_object *parameters = json_object_new_object();

	*out = (struct adm_sessions){ 0 };
	json_add_text(parameters, "target", request.target);
	json_add_words(parameters, "members", BRIEF_MEMBERS);
	if (request.with_details)
		json_add_words(parameters, "members", "device address local chap_user agreed");
	if (request.with_stats)
		json_add_words(parameters, "members", "stats");
	if (request.with_options)
		json_add_words(parameters, "members", "device options.option options.value");
	adm_call_begin(&call, "ListSessions", parameters);
	adm_call_end(&call, ADM_QUERY_TIMEOUT_MS);
	if (adm_daemon_is_unavailable(&call.fault)) { /* kernel sessions survive the daemon */
		out->unavailable = call.fault;
		call.reply = adm_sysfs_sessions();
	} else if (call.fault.code < 0) {
		*fault = call.fault;
		return fault->code;
	} else {
		adm_sysfs_add_iscsid_sessions(member_of(call.reply, "sessions"), request.target);
	}
	out->reply = json_object_get(call.reply);
	out->items = calloc(length_of(call.reply, "sessions") + 1, sizeof(*out->items));
	out->retries = calloc(length_of(call.reply, "sessions") + 1, sizeof(*out->retries));
	if (!out->items || !out->retries)
		return fault_set(fault, -ENOMEM, "cannot list the sessions: out of memory");
	for (size_t i = 0; i < length_of(call.reply, "sessions"); i++)
		add_item(out, element_of(call.reply, "sessions", i), request.with_new);
	return 0;
}

int adm_sessions_read(const char *target, struct adm_sessions *out, struct fault *fault)
{
	return read_sessions((struct request){ .target = target }, out, fault);
}

int adm_sessions_read_for_logout(const struct adm *adm, struct adm_sessions *out,
				 struct fault *fault)
{
	const bool is_engine = adm_is_enabled(adm, "pathd.engine_logins");

	if (read_sessions((struct request){ .target = adm->options->target, .with_new = is_engine },
			  out, fault) < 0)
		return fault->code;
	if (is_engine && out->count == 0 && out->unavailable.code < 0) {
		*fault = out->unavailable;
		return fault->code;
	}
	return 0;
}

void adm_sessions_free(struct adm_sessions *sessions)
{
	json_object_put(sessions->reply);
	free(sessions->items);
	free(sessions->retries);
	*sessions = (struct adm_sessions){ 0 };
}

/* Parses a session ID, or a sysfs path that contains sessionN. Returns -1 if it is neither. */
static int64_t read_sid(const char *text)
{
	const char *in_path = *text == '/' ? strstr(text, "/session") : NULL;
	const char *digits = in_path ? in_path + strlen("/session") : text;
	char *end;
	const long sid = strtol(digits, &end, 10);

	return end == digits || sid < 0 || (*end && !in_path) ? -1 : sid;
}

struct selection {
	const char *target; /* NULL matches all, here and in the next two members */
	const struct adm_portal *portal;
	const struct adm_binding *binding;
	int64_t sid; /* -1 matches all */
};

/*
 * Compares a named initiator with the session's actual name, because a session adopted from iscsid
 * has its name without "initiator_override" being set.
 */
static bool matches_binding(const struct adm_session_item *item, const struct adm_binding *binding)
{
	const char *member = *binding->initiator ? "initiator" : "initiator_override";

	return strcmp(binding->interface, text_of(item->json, "from")) == 0 &&
	       binding->iser == (strcmp(adm_session_transport(item->json), "iser") == 0) &&
	       strcasecmp(binding->initiator, text_of(item->json, member)) == 0;
}

static bool is_selected(const struct adm_session_item *item, const struct selection *selection)
{
	return (!selection->target || strcasecmp(selection->target, item->target) == 0) &&
	       (!selection->portal || adm_portal_matches(selection->portal, &item->portal)) &&
	       (!selection->binding || matches_binding(item, selection->binding)) &&
	       (selection->sid < 0 || selection->sid == item->sid);
}

enum adm_status adm_sessions_select(struct adm *adm, struct adm_sessions *sessions)
{
	const struct adm_options *options = adm->options;
	struct selection selection = { .target = options->target, .sid = -1 };
	const struct request request = {
		.target = options->target,
		.with_details = options->print > 0,
		.with_stats = options->stats,
		.with_options = options->rescan,
	};
	struct adm_portal portal;
	struct fault fault = { 0 };
	struct adm_binding binding;
	size_t kept = 0;
	bool any = false;

	if (options->logout ? adm_sessions_read_for_logout(adm, sessions, &fault) < 0
			    : read_sessions(request, sessions, &fault) < 0)
		return adm_error(adm, adm_status_of(&fault), "%s", fault.text);
	if (options->session) {
		selection.sid = read_sid(options->session);
		if (selection.sid < 0)
			return adm_error(adm, ADM_FAILED, "%s is an invalid session ID or path",
					 options->session);
	}
	if (options->portal) {
		if (adm_portal_parse(options->portal, &portal, &fault) < 0)
			return adm_error(adm, ADM_INVALID, "%s", fault.text);
		selection.portal = &portal;
	}
	if (options->interface_count > 0) {
		if (adm_iface_binding_by_name(adm, options->interfaces[0], &binding, &fault) < 0)
			return adm_error(adm, ADM_INVALID, "%s", fault.text);
		selection.binding = &binding;
	}
	for (size_t i = 0; i < sessions->count && !any; i++)
		any = is_selected(&sessions->items[i], &selection);
	if (options->portal && !any && sessions->count > 0)
		adm_portal_resolve(&portal);
	for (size_t i = 0; i < sessions->count; i++)
		if (is_selected(&sessions->items[i], &selection))
			sessions->items[kept++] = sessions->items[i];
	sessions->count = kept;
	for (size_t i = 0; i < sessions->retry_count; i++)
		sessions->retries[i].selected = is_selected(&sessions->retries[i], &selection);
	if (selection.sid >= 0 && kept == 0)
		return adm_error(adm, ADM_NO_SUCH_SESSION, "Could not get session info for sid %s",
				 options->session);
	return ADM_DONE;
}

const struct adm_session_item *adm_sessions_find(const struct adm_sessions *sessions,
						 const char *target,
						 const struct adm_portal *portal,
						 const struct adm_binding *binding)
{
	const struct selection selection = {
		.target = target, .portal = portal, .binding = binding, .sid = -1
	};

	for (size_t i = 0; i < sessions->count; i++)
		if (is_selected(&sessions->items[i], &selection))
			return &sessions->items[i];
	return NULL;
}
