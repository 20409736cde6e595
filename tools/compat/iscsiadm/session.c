/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* `iscsiadm -m session`, and logout and rescan of sessions. */
#include <errno.h>
#include <json-c/json.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"

#include "daemon-call.h"
#include "iface.h"
#include "host/files.h"
#include "lib/json.h"
#include "lib/open-iscsi/original.h"
#include "session.h"
#include "sysfs.h"

#define SESSION_FORMAT "[sid: %lld, target: %s, portal: %s,%u]"
#define SESSION_ARGS(item) \
	(long long)(item)->sid, (item)->target, (item)->portal.address, (item)->portal.port

/* Waits for a call that concerns one session, and returns its single result. */
static int finish_call(struct pathd_call *call)
{
	struct json_object *failure;

	if (adm_call_end(call, ADM_TARGET_TIMEOUT_MS) < 0)
		return call->fault.code;
	failure = member_of(element_of(call->reply, "results", 0), "fault");
	if (!failure)
		failure = member_of(call->reply, "fault");
	return failure ? adm_fault_read(failure, &call->fault) : 0;
}

static void start_call(struct pathd_call *call, const struct adm_session_item *item,
		       const char *method, bool ignore_users)
{
	struct json_object *parameters = json_object_new_object();

	json_add_number(parameters, "session", number_of(item->json, "id"));
	json_add_flag(parameters, "ignore_users", ignore_users);
	json_add_flag(parameters, "ignore_devices", strcmp(method, "Rescan") == 0);
	adm_call_begin(call, method, parameters);
}

/*
 * Calls @method for each session of pathd, concurrently because callers have short timeouts. Returns
 * the results, or NULL if out of memory.
 */
static struct fault *call_for_each(const struct adm_sessions *sessions, const char *method,
				   bool ignore_users)
{
	cleanup(freep) struct pathd_call *calls = calloc(sessions->count, sizeof(*calls));
	struct fault *results = calls ? calloc(sessions->count, sizeof(*results)) : NULL;

	for (size_t i = 0, next = 0; results && i < sessions->count; i++) {
		results[i] = sessions->unavailable;
		if (results[i].code < 0 || sessions->items[i].of_iscsid)
			continue;
		for (; next < sessions->count && next < i + ADM_CALLS_MAX; next++)
			if (!sessions->items[next].of_iscsid)
				start_call(&calls[next], &sessions->items[next], method,
					   ignore_users);
		finish_call(&calls[i]);
		results[i] = calls[i].fault;
		pathd_call_free(&calls[i]);
	}
	return results;
}

static enum adm_status log_out_through_iscsid(const struct adm_session_item *item,
					      struct fault *fault)
{
	const int status = original_log_out(item->sid, fault);

	return status < 0 || status == ORIGINAL_NOT_INSTALLED ? ADM_NO_DAEMON
							      : (enum adm_status)status;
}

static enum adm_status log_out(const struct adm *adm, const struct adm_sessions *sessions)
{
	cleanup(freep) struct fault *results = NULL;
	enum adm_status first = ADM_DONE;

	if (sessions->count == 0)
		return adm_error(adm, ADM_NOTHING_FOUND, "No matching sessions found");
	for (size_t i = 0; i < sessions->count; i++)
		fprintf(adm->out, "Logging out of session " SESSION_FORMAT "\n",
			SESSION_ARGS(&sessions->items[i]));
	fflush(adm->out);
	results = call_for_each(sessions, "Logout", !adm_is_enabled(adm, "iscsid.safe_logout"));
	for (size_t i = 0; results && i < sessions->count; i++) {
		const struct adm_session_item *item = &sessions->items[i];
		enum adm_status status = adm_status_of(&results[i]);

		if (item->of_iscsid)
			status = log_out_through_iscsid(item, &results[i]);
		if (status == ADM_NOTHING_FOUND) /* already gone, which is the desired result */
			status = ADM_DONE;
		if (status == ADM_DONE) {
			fprintf(adm->out, "Logout of " SESSION_FORMAT " successful.\n",
				SESSION_ARGS(item));
		} else {
			adm_error(adm, status, "Could not logout of " SESSION_FORMAT ".",
				  SESSION_ARGS(item));
			adm_error(adm, status, "initiator reported error (%d - %s)", status,
				  adm_status_text(status));
			adm_error(adm, status, "%s", results[i].text);
		}
		first = first == ADM_DONE ? status : first;
	}
	if (first != ADM_DONE)
		adm_error(adm, first, "Could not logout of all requested sessions");
	return results ? first : ADM_NO_MEMORY;
}

void adm_session_stop_retry(const struct adm_session_item *item)
{
	cleanup(pathd_call_free) struct pathd_call call = { 0 };

	start_call(&call, item, "Logout", false);
	finish_call(&call);
}

/*
 * The caller does not see the retries, which would attach the volume again. The sessions are listed
 * once more, because callers log out of several portals concurrently.
 */
enum adm_status adm_sessions_log_out(const struct adm *adm, const struct adm_sessions *sessions)
{
	cleanup(adm_sessions_free) struct adm_sessions left = { 0 };
	struct fault fault = { 0 };
	enum adm_status status;

	for (size_t i = 0; i < sessions->retry_count; i++)
		if (sessions->retries[i].selected)
			adm_session_stop_retry(&sessions->retries[i]);
	status = log_out(adm, sessions);
	if (sessions->retry_count == 0 ||
	    adm_sessions_read(adm->options->target, &left, &fault) < 0)
		return status;
	for (size_t i = 0; i < left.retry_count; i++)
		if (adm_sessions_find(sessions, left.retries[i].target, NULL, NULL) &&
		    !adm_sessions_find(&left, left.retries[i].target, NULL, NULL))
			adm_session_stop_retry(&left.retries[i]);
	return status;
}

/*
 * With node.session.scan = manual, pathd attaches only the LUNs that were explicitly scanned for.
 */
static bool has_manual_scan(struct json_object *session)
{
	for (size_t i = 0; i < length_of(session, "options"); i++) {
		struct json_object *option = element_of(session, "options", i);

		if (strcmp(text_of(option, "option"), "scan") == 0)
			return strcmp(text_of(option, "value"), "manual") == 0;
	}
	return false;
}

static void write_sysfs(const char *path, const char *text)
{
	cleanup(fclosep) FILE *file = fopen(path, "we");

	if (file)
		fputs(text, file);
}

/*
 * For such a session or one of iscsid, scans all LUNs through sysfs. Longhorn and other programs log in and then run
 * a rescan to get their disk.
 */
static void scan_host(const struct adm_session_item *item)
{
	const char *host = text_of(item->json, "device");
	char path[PATH_MAX];

	if (!*host || number_of(item->json, "nexus") == 0 ||
	    !(item->of_iscsid || has_manual_scan(item->json)))
		return;
	snprintf(path, sizeof(path), "%s/sys/class/scsi_host/%s/scan", adm_root(), host);
	write_sysfs(path, "- - -\n");
}

/*
 * Makes the kernel reread the disk sizes now. pathd also does this, but only after it has replied,
 * and libvirt reads the size only once.
 */
static void read_sizes(const struct adm_session_item *item)
{
	const char *host = text_of(item->json, "device");

	files_each(rescan,
		   files_find("%s/sys/class/scsi_host/%s/device/session*/target*/*:*/rescan",
			      adm_root(), host))
		write_sysfs(rescan, "1\n");
}

enum adm_status adm_sessions_rescan(const struct adm *adm, const struct adm_sessions *sessions)
{
	cleanup(freep) struct fault *results = NULL;
	enum adm_status first = ADM_DONE;

	if (sessions->count == 0)
		return adm_error(adm, ADM_NOTHING_FOUND, "No session found.");
	for (size_t i = 0; i < sessions->count; i++)
		fprintf(adm->out, "Rescanning session " SESSION_FORMAT "\n",
			SESSION_ARGS(&sessions->items[i]));
	fflush(adm->out);
	for (size_t i = 0; i < sessions->count; i++)
		scan_host(&sessions->items[i]);
	results = call_for_each(sessions, "Rescan", false);
	for (size_t i = 0; results && i < sessions->count; i++) {
		/*
		 * A session that is down rescans when it recovers, so report success: vdsm and
		 * libvirt abort on any failure.
		 */
		const bool is_down = results[i].code == -ENOTCONN;
		const enum adm_status status = is_down ? ADM_DONE : adm_status_of(&results[i]);

		if (status == ADM_DONE && !is_down)
			read_sizes(&sessions->items[i]);
		if (status != ADM_DONE)
			adm_error(adm, status, "Could not rescan session sid %lld: %s",
				  (long long)sessions->items[i].sid, results[i].text);
		first = first == ADM_DONE ? status : first;
	}
	return results ? first : ADM_NO_MEMORY;
}

/* With -r, an operation applies to the session's node record, and a login adds a session. */
static enum adm_status run_on_node(const struct adm *adm, const struct adm_session_item *item)
{
	struct adm_options options = *adm->options;
	struct adm node = *adm;
	char portal[ADM_ADDRESS_SIZE + 16];
	char iface[65];

	adm_iface_name(adm, item->json, iface);
	options.target = item->target;
	options.portal = adm_portal_format(&item->portal, portal);
	options.interfaces[0] = iface;
	options.interface_count = 1;
	node.options = &options;
	return adm_node(&node);
}

static enum adm_status run(struct adm *adm, const struct adm_sessions *sessions)
{
	const struct adm_options *options = adm->options;

	if (options->session && !options->logout && !options->rescan && !options->stats &&
	    (options->operations || options->login || options->print <= 0))
		return run_on_node(adm, &sessions->items[0]);
	if (options->logout)
		return adm_sessions_log_out(adm, sessions);
	if (options->rescan)
		return adm_sessions_rescan(adm, sessions);
	if (sessions->count == 0)
		return adm_error(adm, ADM_NOTHING_FOUND, "No active sessions.");
	if (options->stats)
		return adm_sessions_print_stats(adm, sessions);
	if (options->print > 0)
		return adm_sessions_print_tree(adm, sessions, options->print);
	adm_sessions_print(adm, sessions);
	return ADM_DONE;
}

enum adm_status adm_session(struct adm *adm)
{
	cleanup(adm_sessions_free) struct adm_sessions sessions = { 0 };
	const enum adm_status status = adm_sessions_select(adm, &sessions);

	return status == ADM_DONE ? run(adm, &sessions) : status;
}
