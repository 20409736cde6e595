/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "login.h"

#include <errno.h>
#include <json-c/json.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <time.h>

#include "base/cleanup.h"
#include "pathd/cause.h"

#include "daemon-call.h"
#include "failed-logins.h"
#include "host/host-name.h"
#include "iface.h"
#include "lib/json.h"
#include "lib/open-iscsi/settings.h"
#include "login-auth.h"
#include "node.h"
#include "pending.h"
#include "session.h"

#define NO_WAIT_MS 1000 /* with -W: long enough for pathd to have read the call */
#define SETTLE_MS 1500  /* some callers allow 3 s for a login, then wait for the disk themselves */
#define POLL_MS 200     /* after that, how often to check for the session */

bool adm_login_is_persistent(const struct record *node)
{
	return strcmp(record_get(node, "node.startup"), "manual") != 0 ||
	       strcmp(record_get(node, "node.conn[0].startup"), "manual") != 0;
}

size_t adm_login_sessions(const struct record *node)
{
	const int sessions = atoi(record_get(node, "node.session.nr_sessions"));

	return sessions > 1 ? (size_t)sessions : 1;
}

static void add_one_element_list(struct json_object *parameters, const char *name, const char *text)
{
	struct json_object *list = json_object_new_array();

	json_object_array_add(list, json_object_new_string(text));
	json_object_object_add(parameters, name, list);
}

static struct json_object *options_of(const struct record *node)
{
	struct json_object *options = json_object_new_object();
	struct setting setting;

	adm_auth_add(options, node, "node.session.auth");
	for (size_t position = 0; setting_next(node, &position, &setting);) {
		char word[sizeof(setting.text)];

		if (setting.is_default || setting.effect != SETTING_OPTION)
			continue;
		login_word_format(setting.text, word, sizeof(word));
		if (setting.option->words)
			json_add_text(options, setting.option->member, word);
		else
			json_add_number(options, setting.option->member, setting.number);
	}
	return options;
}

/* A TCP record must not inherit iSER from a portal that has discovered its target. */
static struct json_object *options_with_adapter(const struct record *node)
{
	struct json_object *options = options_of(node);

	if (!has(options, "adapter"))
		json_add_text(options, "adapter", login_adapters[LOGIN_ADAPTER_TCP]);
	return options;
}

/*
 * A login that pathd.conf declares accepts no options. It is
 * already persistent, and logs in with the settings in that file.
 */
static void warn_declared(const struct adm *adm, const struct record *node,
			  const struct fault *fault)
{
	cleanup(json_putp) struct json_object *options = options_of(node);

	if (json_object_object_length(options) > 0)
		adm_error(adm, ADM_DONE,
			  "warning: the settings in the node record of %s have no effect: %s",
			  record_get(node, "node.name"), fault->text);
}

/* Builds the parameters of pathd's Login method, without options. */
static int build_parameters(const struct record *node, struct json_object **out,
			    struct fault *fault)
{
	struct adm_portal portal;
	char text[ADM_ADDRESS_SIZE + 16];
	const char *iface = record_get(node, "iface.iscsi_ifacename");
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
	json_add_text(*out, "initiator", binding.initiator);
	if (strcmp(iface, ADM_DEFAULT_IFACE) != 0)
		json_add_text(*out, "iface_name", iface);
	return 0;
}

/* ---- persistent logins ---- */

int adm_login_persist(const struct adm *adm, const struct record *node, struct fault *fault)
{
	struct json_object *parameters;
	struct json_object *options;

	if (build_parameters(node, &parameters, fault) < 0)
		return fault->code;
	options = options_with_adapter(node);
	if (!has(options, "auth"))
		json_add_text(options, "auth", "none");
	json_add_flag(parameters, "persistent_only", true);
	json_add_flag(parameters, "replace", true);
	json_object_object_add(parameters, "options", options);
	if (adm_pending_call(adm, "Login", parameters, fault) < 0 &&
	    fault->cause == CAUSE_SET_BY_CONFIGURATION) {
		warn_declared(adm, node, fault);
		*fault = (struct fault){ 0 };
	}
	return fault->code;
}

int adm_login_unpersist(const struct adm *adm, const struct record *node, struct fault *fault)
{
	struct json_object *parameters = json_object_new_object();
	struct adm_portal portal;
	char text[ADM_ADDRESS_SIZE + 16];
	struct adm_binding binding;

	adm_node_portal(node, &portal);
	json_add_text(parameters, "target", record_get(node, "node.name"));
	if (adm_iface_binding(node, &binding, NULL) == 0)
		json_add_text(parameters, "from", binding.interface);
	json_add_text(parameters, "portal", adm_portal_format(&portal, text));
	if (adm_pending_call(adm, "RemovePersistent", parameters, fault) == -ENOENT)
		*fault = (struct fault){ 0 };
	return fault->code;
}

static bool is_login_of(struct json_object *login, const struct record *node)
{
	char text[ADM_ADDRESS_SIZE + 16];
	struct adm_binding binding;
	struct adm_portal portal;

	return adm_node_portal(node, &portal) == 0 &&
	       adm_iface_binding(node, &binding, NULL) == 0 &&
	       strcasecmp(text_of(login, "target"), record_get(node, "node.name")) == 0 &&
	       strcmp(text_of(login, "portal"), adm_portal_format(&portal, text)) == 0 &&
	       strcmp(text_of(login, "from"), binding.interface) == 0;
}

void adm_login_warn_if_stored(const struct adm *adm, const struct record *node)
{
	cleanup(pathd_call_free) struct pathd_call call = { 0 };

	adm_call_begin(&call, "ListPersistent", NULL);
	adm_call_end(&call, ADM_QUERY_TIMEOUT_MS);
	for (size_t i = 0; i < length_of(call.reply, "records"); i++) {
		struct json_object *login = element_of(call.reply, "records", i);

		if (!is_login_of(login, node))
			continue;
		adm_error(
			adm, ADM_DONE,
			"warning: pathd keeps a persistent login to %s at %s that does not depend on "
			"the node record; see `pathctl persistent list` and /etc/pathd/conf.d",
			text_of(login, "target"), text_of(login, "portal"));
		break;
	}
}

/* ---- immediate logins ---- */

struct attempt {
	const struct record *node;
	struct adm_portal portal;
	struct pathd_call call;
	size_t present; /* sessions that the node had before */
	size_t wanted;
	bool begun;
	bool met_outage;
	int64_t sent_ms;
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
	cleanup(pathd_call_free) struct pathd_call call = { 0 };

	adm_call_begin(&call, "GetVersion", NULL);
	if (adm_call_end(&call, ADM_QUERY_TIMEOUT_MS) == 0 &&
	    strcmp(text_of(call.reply, "plane"), "engine") == 0 &&
	    !adm_is_enabled(adm, "pathd.engine_logins"))
		return adm_error(adm, ADM_NO_DRIVER,
				 "pathd runs with plane = engine, so a login would create no block "
				 "device. To log in anyway, set `pathd.engine_logins = Yes` in %s",
				 adm->settings);
	return ADM_DONE;
}

/* Counts the node's sessions. With @logged_in, only those that have a connection. */
static size_t count_sessions(const struct adm_sessions *sessions, const struct attempt *attempt,
			     bool logged_in)
{
	struct adm_binding binding;
	size_t count = 0;

	if (adm_iface_binding(attempt->node, &binding, NULL) < 0)
		return 0;
	for (size_t i = 0; i < sessions->count; i++) {
		const struct adm_sessions one = { .items = &sessions->items[i], .count = 1 };

		count += adm_sessions_find(&one, record_get(attempt->node, "node.name"),
					   &attempt->portal, &binding) &&
			 (!logged_in || number_of(one.items->json, "nexus") > 0);
	}
	return count;
}

static int64_t now_ms(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

/* As in open-iscsi, a session from `-m session -o new` is not restored after a reboot. */
static void send_login(const struct adm *adm, struct attempt *attempt, bool with_settings)
{
	struct json_object *parameters = NULL;
	struct json_object *options;

	if (build_parameters(attempt->node, &parameters, &attempt->call.fault) < 0)
		return;
	options = with_settings ? options_with_adapter(attempt->node) : json_object_new_object();
	if (attempt->wanted > 1)
		json_add_number(options, "sessions", (int64_t)attempt->wanted);
	json_add_flag(parameters, "persistent",
		      adm_login_is_persistent(attempt->node) && !adm->options->add_session);
	json_object_object_add(parameters, "options", options);
	/* The original succeeds once the session is up, and its callers poll for the disks. */
	json_add_flag(parameters, "ignore_devices", true);
	attempt->call = (struct pathd_call){ 0 };
	pathd_call_start(&attempt->call, pathd_socket(), "Login", parameters,
			 ADM_TARGET_TIMEOUT_MS);
	attempt->sent_ms = now_ms();
}

static void start_login(const struct adm *adm, const struct adm_sessions *sessions,
			struct attempt *attempt)
{
	const struct record *node = attempt->node;

	adm_node_portal(node, &attempt->portal);
	attempt->present = count_sessions(sessions, attempt, false);
	attempt->wanted = adm->options->add_session ? attempt->present + 1
						    : adm_login_sessions(node);
	if (attempt->present >= attempt->wanted) {
		attempt->status = adm_error(adm, ADM_SESSION_EXISTS,
					    "%s: %zu session%s requested, but %zu already present.",
					    record_get(node, "iface.iscsi_ifacename"),
					    attempt->wanted, attempt->wanted == 1 ? "" : "s",
					    attempt->present);
		return;
	}
	adm_record_warn(adm, node);
	for (size_t i = attempt->present; i < attempt->wanted; i++)
		fprintf(adm->out, "Logging in to " NODE_FORMAT "%s\n", NODE_ARGS(attempt),
			attempt->wanted > 1 ? " (multiple)" : "");
	attempt->begun = true;
	send_login(adm, attempt, true);
}

/*
 * Checks the sessions directly, because pathd replies to Login only when all maps exist, which can
 * take long if the target has many LUNs.
 */
static bool is_logged_in(const struct attempt *attempt)
{
	cleanup(adm_sessions_free) struct adm_sessions sessions = { 0 };
	struct fault fault = { 0 };

	return adm_sessions_read(record_get(attempt->node, "node.name"), &sessions, &fault) == 0 &&
	       count_sessions(&sessions, attempt, true) >= attempt->wanted;
}

static void report_edited_name(const struct adm *adm)
{
	cleanup(pathd_call_free) struct pathd_call call = { 0 };
	char name[ISCSI_NAME_SIZE];

	if (host_name_read(HOST_NAME_FILE, name, &(struct fault){ 0 }) < 0)
		return;
	adm_call_begin(&call, "GetNode", json_object_new_object());
	if (adm_call_end(&call, ADM_QUERY_TIMEOUT_MS) == 0 &&
	    strcasecmp(text_of(call.reply, "name"), name) != 0)
		adm_error(adm, ADM_DONE,
			  "pathd uses the initiator name %s, not the one in " HOST_NAME_FILE
			  "; log out and restart iscsid.service, or see `pathctl node set --name`",
			  text_of(call.reply, "name"));
}

static void report_login(const struct adm *adm, const struct attempt *attempt)
{
	const enum adm_status status = attempt->status;

	if (status == ADM_DONE) {
		for (size_t i = attempt->present; i < attempt->wanted; i++)
			fprintf(adm->out, "Login to " NODE_FORMAT " successful.\n",
				NODE_ARGS(attempt));
		return;
	}
	adm_error(adm, status, "Could not login to " NODE_FORMAT ".", NODE_ARGS(attempt));
	adm_error(adm, status, "initiator reported error (%d - %s)", status,
		  adm_status_text(status));
	if (attempt->call.fault.code < 0)
		adm_error(adm, status, "%s", attempt->call.fault.text);
	if (attempt->call.fault.cause == CAUSE_LOGIN_NOT_ALLOWED ||
	    attempt->call.fault.cause == CAUSE_LOGIN_NOT_FOUND)
		report_edited_name(adm);
}

/*
 * Waits for the reply. Returns true if the login can be reported as successful without it, because
 * the session is logged in or -W was given.
 */
static bool succeeds_before_reply(const struct adm *adm, struct attempt *attempt)
{
	const bool no_wait = adm->options->no_wait;
	const int64_t settled_ms = attempt->sent_ms + (no_wait ? NO_WAIT_MS : SETTLE_MS);
	const int poll_ms = no_wait ? 0 : POLL_MS;
	int64_t now;

	do {
		now = now_ms();
		if (pathd_call_wait(&attempt->call,
				    now < settled_ms ? (int)(settled_ms - now) : poll_ms))
			return false;
		if (no_wait || is_logged_in(attempt))
			return true;
	} while (now < attempt->sent_ms + ADM_TARGET_TIMEOUT_MS);
	return false;
}

/* The reply has one result per session. The first failure determines the status. */
static enum adm_status wait_for_login(const struct adm *adm, struct attempt *attempt)
{
	struct pathd_call *call = &attempt->call;
	struct json_object *failure = NULL;
	size_t unchanged = 0;

	/* Disconnecting before the reply does not cancel the login; pathd continues with it. */
	if (succeeds_before_reply(adm, attempt))
		return ADM_DONE;
	adm_call_end(call, POLL_MS);
	for (size_t i = 0; i < length_of(call->reply, "results"); i++) {
		struct json_object *result = element_of(call->reply, "results", i);

		failure = failure ?: member_of(result, "fault");
		unchanged += flag_of(result, "unchanged");
	}
	failure = failure ?: member_of(call->reply, "fault");
	if (failure)
		adm_fault_read(failure, &call->fault);
	return unchanged >= attempt->wanted ? ADM_SESSION_EXISTS : adm_status_of(&call->fault);
}

static void finish_login(const struct adm *adm, struct attempt *attempt)
{
	if (!attempt->begun)
		return;
	attempt->status = wait_for_login(adm, attempt);
	if (attempt->call.fault.cause == CAUSE_SET_BY_CONFIGURATION) {
		warn_declared(adm, attempt->node, &attempt->call.fault);
		pathd_call_free(&attempt->call);
		send_login(adm, attempt, false);
		attempt->status = wait_for_login(adm, attempt);
	}
	report_login(adm, attempt);
	attempt->met_outage = attempt->status == ADM_CONNECTION_FAILED ||
			      attempt->status == ADM_TIMED_OUT ||
			      attempt->call.fault.cause == CAUSE_LOGIN_UNAVAILABLE;
	pathd_call_free(&attempt->call);
}

/* ---- logins that failed before their target had a session; see failed-logins.h ---- */

static void note_result(const struct adm_sessions *before, const struct attempt *attempt)
{
	const struct record *node = attempt->node;

	if (attempt->met_outage && !adm_login_is_persistent(node) &&
	    !adm_sessions_find(before, record_get(node, "node.name"), NULL, NULL))
		adm_failed_login_add(node);
	else
		adm_failed_login_take(node);
}

/*
 * Repeats the noted logins to the target of @working, without waiting for their results. The records
 * are read again, because some callers delete the record of a portal that has failed.
 */
static void repeat_failed_logins(const struct adm *adm, const struct record *working)
{
	cleanup(record_list_free) struct record_list nodes = { 0 };
	cleanup(freep) struct attempt *attempts = NULL;
	struct fault fault = { 0 };
	size_t count = 0;

	if (!adm_failed_logins_exist(working) ||
	    record_list_read_nodes(adm->directory, record_get(working, "node.name"), &nodes,
				   &fault) < 0)
		return;
	attempts = calloc(ADM_CALLS_MAX, sizeof(*attempts));
	for (size_t i = 0; attempts && i < nodes.count && count < ADM_CALLS_MAX; i++) {
		const struct record *node = nodes.records[i];

		if (strcmp(record_get(node, "node.name"), record_get(working, "node.name")) != 0 ||
		    !adm_failed_login_take(node))
			continue;
		attempts[count] = (struct attempt){ .node = node,
						    .wanted = adm_login_sessions(node) };
		send_login(adm, &attempts[count++], true);
	}
	for (size_t i = 0; i < count; i++) {
		const int64_t left_ms = attempts[i].sent_ms + NO_WAIT_MS - now_ms();

		pathd_call_wait(&attempts[i].call, left_ms > 0 ? (int)left_ms : 0);
		pathd_call_free(&attempts[i].call);
	}
}

/* Returns the target of all @nodes, or NULL if they have several. */
static const char *common_target(struct record *const *nodes, size_t count)
{
	const char *target = count > 0 ? record_get(nodes[0], "node.name") : NULL;

	for (size_t i = 1; i < count; i++)
		if (strcmp(record_get(nodes[i], "node.name"), target) != 0)
			return NULL;
	return target;
}

enum adm_status adm_login(const struct adm *adm, struct record *const *nodes, size_t count)
{
	cleanup(adm_sessions_free) struct adm_sessions sessions = { 0 };
	cleanup(freep) struct attempt *attempts = calloc(count + 1, sizeof(*attempts));
	enum adm_status first = check_plane(adm);
	struct fault fault = { 0 };

	if (first != ADM_DONE || !attempts)
		return attempts ? first : ADM_NO_MEMORY;
	if (adm_sessions_read(common_target(nodes, count), &sessions, &fault) < 0)
		return adm_error(adm, adm_status_of(&fault), "%s", fault.text);
	prctl(PR_SET_DUMPABLE, 0); /* the JSON library leaves copies of secrets in memory */
	for (size_t i = 0, next = 0; i < count; i++) {
		for (; next < count && next < i + ADM_CALLS_MAX; next++) {
			attempts[next].node = nodes[next];
			start_login(adm, &sessions, &attempts[next]);
		}
		fflush(adm->out);
		finish_login(adm, &attempts[i]);
		note_result(&sessions, &attempts[i]);
		first = first == ADM_DONE ? attempts[i].status : first;
	}
	for (size_t i = 0; i < count; i++)
		if (attempts[i].status == ADM_DONE)
			repeat_failed_logins(adm, nodes[i]);
	if (first != ADM_DONE)
		adm_error(adm, first, "Could not log into all portals");
	return first;
}
