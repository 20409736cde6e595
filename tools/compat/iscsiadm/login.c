/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "login.h"

#include <errno.h>
#include <json-c/json.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <time.h>

#include "base/array.h"
#include "base/cleanup.h"

#include "daemon-call.h"
#include "iface.h"
#include "lib/json.h"
#include "login-auth.h"
#include "node.h"
#include "session.h"

#define NO_WAIT_MS 1000 /* with -W: long enough for pathd to have read the call */
#define SETTLE_MS 1500  /* some callers allow 3 s for a login, then wait for the disk themselves */
#define POLL_MS 200     /* after that, how often to check for the session */

bool adm_login_is_persistent(const struct record *node)
{
	return strcmp(record_get(node, "node.startup"), "manual") != 0;
}

static void add_one_element_list(struct json_object *parameters, const char *name, const char *text)
{
	struct json_object *list = json_object_new_array();

	json_object_array_add(list, json_object_new_string(text));
	json_object_object_add(parameters, name, list);
}

static void add_digest(struct json_object *options, const char *member, const char *value)
{
	static const struct {
		const char *setting;
		const char *word;
	} words[] = { { "CRC32C", "crc32c" },
		      { "CRC32C,None", "prefer_crc32c" },
		      { "None,CRC32C", "prefer_none" } };

	for (size_t i = 0; i < ARRAY_SIZE(words); i++)
		if (strcmp(words[i].setting, value) == 0)
			json_add_text(options, member, words[i].word);
}

static struct json_object *options_of(const struct record *node)
{
	struct json_object *options = json_object_new_object();
	const int sessions = atoi(record_get(node, "node.session.nr_sessions"));

	adm_auth_add(options, node, "node.session.auth");
	add_digest(options, "header_digest", record_get(node, "node.conn[0].iscsi.HeaderDigest"));
	add_digest(options, "data_digest", record_get(node, "node.conn[0].iscsi.DataDigest"));
	if (strcmp(record_get(node, "node.session.scan"), "manual") == 0)
		json_add_text(options, "scan", "manual");
	if (sessions > 1)
		json_add_number(options, "sessions", sessions);
	return options;
}

/* Builds the parameters of pathd's Login method from a node record. */
static int build_parameters(const struct record *node, bool persist_only, struct json_object **out,
			    struct fault *fault)
{
	struct adm_portal portal;
	char text[ADM_ADDRESS_SIZE + 16];
	char whole[ADM_ADDRESS_SIZE + 32];
	struct adm_binding binding;

	if (adm_iface_binding(node, &binding, fault) < 0)
		return fault->code;
	if (adm_node_portal(node, &portal) < 0)
		return fault_set(fault, -EINVAL, "the node record has no portal address");
	adm_portal_format(&portal, text);
	snprintf(whole, sizeof(whole), portal.tag >= 0 ? "%s,%d" : "%s", text, portal.tag);
	*out = json_object_new_object();
	json_add_text(*out, "target", record_get(node, "node.name"));
	add_one_element_list(*out, "portals", whole);
	json_add_flag(*out, "no_discovery", true);
	if (*binding.interface)
		add_one_element_list(*out, "from", binding.interface);
	json_add_flag(*out, "persistent", adm_login_is_persistent(node));
	json_add_flag(*out, "persistent_only", persist_only);
	json_object_object_add(*out, "options", options_of(node));
	json_add_text(*out, "initiator", binding.initiator);
	return 0;
}

/* ---- persistent logins ---- */

int adm_login_persist(const struct record *node, struct fault *fault)
{
	struct json_object *parameters;
	struct adm_call call;

	if (build_parameters(node, true, &parameters, fault) < 0)
		return fault->code;
	adm_call_begin(&call, "Login", parameters);
	adm_call_end(&call, ADM_QUERY_TIMEOUT_MS);
	adm_call_free(&call);
	*fault = call.fault;
	return fault->code;
}

int adm_login_unpersist(const struct record *node, struct fault *fault)
{
	struct json_object *parameters = json_object_new_object();
	struct adm_portal portal;
	struct adm_call call;
	char text[ADM_ADDRESS_SIZE + 16];
	struct adm_binding binding;

	adm_node_portal(node, &portal);
	json_add_text(parameters, "target", record_get(node, "node.name"));
	if (adm_iface_binding(node, &binding, NULL) == 0)
		json_add_text(parameters, "from", binding.interface);
	json_add_text(parameters, "portal", adm_portal_format(&portal, text));
	adm_call_begin(&call, "RemovePersistent", parameters);
	adm_call_end(&call, ADM_QUERY_TIMEOUT_MS);
	adm_call_free(&call);
	if (call.fault.code != -ENOENT)
		*fault = call.fault;
	return fault->code;
}

/* ---- immediate logins ---- */

struct attempt {
	const struct record *node;
	struct adm_portal portal;
	struct adm_call call;
	bool begun;
	enum adm_status status;
};

#define NODE_FORMAT "[iface: %s, target: %s, portal: %s,%u]"
#define NODE_ARGS(attempt)                                                           \
	record_get((attempt)->node, "iface.iscsi_ifacename"),                        \
		record_get((attempt)->node, "node.name"), (attempt)->portal.address, \
		(attempt)->portal.port

/* A login with the engine data plane creates no disk, and callers would keep waiting for one. */
static enum adm_status check_plane(const struct adm *adm)
{
	enum adm_status status = ADM_DONE;
	struct adm_call call;

	adm_call_begin(&call, "GetVersion", NULL);
	if (adm_call_end(&call, ADM_QUERY_TIMEOUT_MS) == 0 &&
	    strcmp(text_of(call.reply, "plane"), "engine") == 0 && !adm_allows_engine(adm))
		status = adm_error(adm, ADM_NO_DRIVER,
				   "pathd uses the engine data plane, so a login would create "
				   "no block device. To log in anyway, set "
				   "`pathd.engine_logins = Yes` in %s",
				   adm->settings);
	adm_call_free(&call);
	return status;
}

static void start_login(const struct adm *adm, const struct adm_sessions *sessions,
			struct attempt *attempt)
{
	const struct record *node = attempt->node;
	struct json_object *parameters = NULL;
	struct adm_binding binding;

	adm_node_portal(node, &attempt->portal);
	if (adm_iface_binding(node, &binding, &attempt->call.fault) == 0 &&
	    adm_sessions_find(sessions, record_get(node, "node.name"), &attempt->portal,
			      &binding)) {
		attempt->status = adm_error(adm, ADM_SESSION_EXISTS,
					    "%s: 1 session requested, but 1 already present.",
					    record_get(node, "iface.iscsi_ifacename"));
		return;
	}
	fprintf(adm->out, "Logging in to " NODE_FORMAT "\n", NODE_ARGS(attempt));
	attempt->begun = true;
	if (attempt->call.fault.code == 0 &&
	    build_parameters(node, false, &parameters, &attempt->call.fault) == 0)
		adm_call_begin(&attempt->call, "Login", parameters);
}

/*
 * Checks the session directly, because pathd replies to Login only when all maps exist, which can
 * take long if the target has many LUNs.
 */
static bool is_logged_in(const struct attempt *attempt)
{
	cleanup(adm_sessions_free) struct adm_sessions sessions = { 0 };
	const struct adm_session_item *item;
	struct fault fault = { 0 };
	struct adm_binding binding;

	if (adm_sessions_read(&sessions, &fault) < 0 ||
	    adm_iface_binding(attempt->node, &binding, NULL) < 0)
		return false;
	item = adm_sessions_find(&sessions, record_get(attempt->node, "node.name"),
				 &attempt->portal, &binding);
	return item && number_of(item->json, "nexus") > 0;
}

static void report_login(const struct adm *adm, const struct attempt *attempt)
{
	const enum adm_status status = attempt->status;

	if (status == ADM_DONE) {
		fprintf(adm->out, "Login to " NODE_FORMAT " successful.\n", NODE_ARGS(attempt));
		return;
	}
	adm_error(adm, status, "Could not login to " NODE_FORMAT ".", NODE_ARGS(attempt));
	adm_error(adm, status, "initiator reported error (%d - %s)", status,
		  adm_status_text(status));
	if (attempt->call.fault.code < 0)
		adm_error(adm, status, "%s", attempt->call.fault.text);
}

static int64_t now_ms(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

/*
 * Waits for the reply. Returns true if the login can be reported as successful without it, because
 * the session is logged in or -W was given. All logins started at @begun_ms.
 */
static bool succeeds_before_reply(const struct adm *adm, struct attempt *attempt, int64_t begun_ms)
{
	const bool no_wait = adm->options->no_wait;
	const int64_t settled_ms = begun_ms + (no_wait ? NO_WAIT_MS : SETTLE_MS);
	int64_t now;

	do {
		now = now_ms();
		if (adm_call_wait(&attempt->call,
				  now < settled_ms ? (int)(settled_ms - now) : POLL_MS))
			return false;
		if (no_wait || is_logged_in(attempt))
			return true;
	} while (now < begun_ms + ADM_TARGET_TIMEOUT_MS);
	return false;
}

static void finish_login(const struct adm *adm, struct attempt *attempt, int64_t begun_ms)
{
	struct adm_call *call = &attempt->call;
	struct json_object *result;

	if (!attempt->begun)
		return;
	/* Disconnecting before the reply does not cancel the login; pathd continues with it. */
	if (succeeds_before_reply(adm, attempt, begun_ms)) {
		report_login(adm, attempt);
		adm_call_free(call);
		return;
	}
	adm_call_end(call, POLL_MS);
	result = element_of(call->reply, "results", 0);
	if (member_of(result, "fault"))
		adm_fault_read(member_of(result, "fault"), &call->fault);
	else if (member_of(call->reply, "fault"))
		adm_fault_read(member_of(call->reply, "fault"), &call->fault);
	attempt->status = flag_of(result, "unchanged") ? ADM_SESSION_EXISTS
						       : adm_status_of(&call->fault);
	report_login(adm, attempt);
	adm_call_free(call);
}

enum adm_status adm_login(const struct adm *adm, struct record *const *nodes, size_t count)
{
	cleanup(adm_sessions_free) struct adm_sessions sessions = { 0 };
	cleanup(freep) struct attempt *attempts = calloc(count + 1, sizeof(*attempts));
	enum adm_status first = check_plane(adm);
	struct fault fault = { 0 };
	int64_t begun_ms;

	if (first != ADM_DONE || !attempts)
		return attempts ? first : ADM_NO_MEMORY;
	if (adm_sessions_read(&sessions, &fault) < 0)
		return adm_error(adm, adm_status_of(&fault), "%s", fault.text);
	prctl(PR_SET_DUMPABLE, 0); /* the JSON library leaves copies of secrets in memory */
	for (size_t i = 0; i < count; i++) {
		attempts[i].node = nodes[i];
		start_login(adm, &sessions, &attempts[i]);
	}
	fflush(adm->out);
	begun_ms = now_ms();
	for (size_t i = 0; i < count; i++) {
		finish_login(adm, &attempts[i], begun_ms);
		first = first == ADM_DONE ? attempts[i].status : first;
	}
	if (first != ADM_DONE)
		adm_error(adm, first, "Could not log into all portals");
	return first;
}
