/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* `iscsiadm -m node`. */
#include "node.h"

#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"

#include "iface.h"
#include "login.h"
#include "session.h"

static enum adm_status no_records(const struct adm *adm)
{
	return adm_error(adm, ADM_NOTHING_FOUND, "No records found");
}

static enum adm_status report_failure(const struct adm *adm, enum adm_status status)
{
	return adm_error(adm, status, "Could not execute operation on all records: %s",
			 adm_status_text(status));
}

/* ---- records ---- */

static enum adm_status sync_persistent_login(const struct adm *adm, const struct record *node,
					     bool was_persistent)
{
	struct fault fault = { 0 };

	if (adm_login_is_persistent(node))
		adm_login_persist(adm, node, &fault);
	else if (was_persistent)
		adm_login_unpersist(adm, node, &fault);
	return fault.code == 0 ? ADM_DONE : adm_error(adm, adm_status_of(&fault), "%s", fault.text);
}

static enum adm_status create_node(const struct adm *adm)
{
	const struct adm_options *options = adm->options;
	cleanup(record_freep) struct record *record = NULL;
	struct adm_portal portal;
	const struct adm_node_spec spec = {
		.target = options->target,
		.portal = &portal,
		.interface = options->interface_count > 0 ? options->interfaces[0]
							  : ADM_DEFAULT_IFACE,
	};
	struct fault fault = { 0 };
	bool was_persistent;

	if (!options->target || !options->portal)
		return adm_error(adm, ADM_INVALID,
				 "Error while adding record: a target and a portal are required");
	if (adm_portal_parse(options->portal, &portal, &fault) < 0)
		return adm_error(adm, ADM_INVALID, "%s", fault.text);
	/* The new record replaces any old one, so pathd must not keep the old persistent login. */
	was_persistent = adm_node_is_persistent(adm, &spec);
	if (adm_node_create(adm, &spec, &record, &fault) < 0)
		return adm_error(adm, ADM_NO_RECORD, "%s", fault.text);
	fprintf(adm->out,
		"New iSCSI node [%s:[hw=%s,ip=%s,net_if=%s,iscsi_if=%s] %s,%s,%s %s] added\n",
		record_get(record, "iface.transport_name"), record_get(record, "iface.hwaddress"),
		record_get(record, "iface.ipaddress"), record_get(record, "iface.net_ifacename"),
		spec.interface, portal.address, record_get(record, "node.conn[0].port"),
		record_get(record, "node.tpgt"), options->target);
	return sync_persistent_login(adm, record, was_persistent);
}

static enum adm_status update_one(const struct adm *adm, struct record *node)
{
	const bool was_persistent = adm_login_is_persistent(node);
	const size_t sessions = adm_login_sessions(node);
	struct fault fault = { 0 };
	enum adm_status status = adm_record_update(adm, node);

	if (status != ADM_DONE)
		return status;
	if (record_save(adm->directory, node, &fault) < 0)
		return adm_error(adm, ADM_NO_RECORD, "%s", fault.text);
	/* pathd stores one login per session, and storing fewer does not remove the others. */
	if (was_persistent && adm_login_sessions(node) < sessions &&
	    adm_login_unpersist(adm, node, &fault) < 0)
		return adm_error(adm, adm_status_of(&fault), "%s", fault.text);
	if (!was_persistent && !adm_login_is_persistent(node))
		adm_login_warn_if_stored(adm, node);
	return sync_persistent_login(adm, node, was_persistent);
}

static enum adm_status update(const struct adm *adm, const struct record_list *nodes)
{
	const struct adm_options *options = adm->options;
	enum adm_status first = ADM_DONE;

	if (options->setting_count == 0)
		return adm_error(adm, ADM_INVALID, "update requires name and value");
	/* A value that is invalid for one record is invalid for all, so stop at the first. */
	for (size_t i = 0; i < nodes->count && first != ADM_INVALID; i++) {
		const enum adm_status status = update_one(adm, nodes->records[i]);

		first = first == ADM_DONE ? status : first;
	}
	return first == ADM_DONE ? ADM_DONE : report_failure(adm, first);
}

static enum adm_status show(const struct adm *adm, const struct record_list *nodes)
{
	const struct adm_options *options = adm->options;
	const bool whole = options->target || options->portal || options->interface_count > 0 ||
			   (options->operations & ADM_SHOW);
	struct adm_tree tree = { 0 };

	if (options->print > 1 && !whole)
		return adm_error(adm, ADM_INVALID, "Invalid info level %d. Try 0 or 1.",
				 options->print);
	for (size_t i = 0; i < nodes->count; i++) {
		const struct record *node = nodes->records[i];
		struct adm_portal portal;

		adm_node_portal(node, &portal);
		if (whole)
			adm_record_print(adm, node);
		else if (options->print == 1)
			adm_tree_print(adm, &tree, record_get(node, "node.name"), &portal,
				       record_get(node, "iface.iscsi_ifacename"));
		else
			adm_node_print_flat(adm, record_get(node, "node.name"), &portal);
	}
	return ADM_DONE;
}

/* ---- sessions ---- */

static enum adm_status run_on_sessions(struct adm *adm)
{
	cleanup(adm_sessions_free) struct adm_sessions sessions = { 0 };
	const enum adm_status status = adm_sessions_select(adm, &sessions);

	if (status != ADM_DONE)
		return status;
	if (adm->options->logout)
		return adm_sessions_log_out(adm, &sessions);
	if (adm->options->rescan)
		return adm_sessions_rescan(adm, &sessions);
	if (sessions.count == 0)
		return adm_error(adm, ADM_NOTHING_FOUND, "No session found.");
	return adm_sessions_print_stats(adm, &sessions);
}

/* "all" excludes "onboot" nodes, because the running system may depend on them. */
static bool matches_startup(const struct record *node, const char *startup)
{
	const bool all = strcmp(startup, "all") == 0;
	const char *mode = all ? "onboot" : startup;
	const bool has_mode = strcmp(record_get(node, "node.startup"), mode) == 0 ||
			      strcmp(record_get(node, "node.conn[0].startup"), mode) == 0;

	return all ? !has_mode : has_mode;
}

static bool is_startup(const char *text)
{
	return strcmp(text, "all") == 0 || strcmp(text, "manual") == 0 ||
	       strcmp(text, "automatic") == 0 || strcmp(text, "onboot") == 0;
}

static void filter_by_startup(struct record_list *nodes, const char *startup)
{
	size_t kept = 0;

	for (size_t i = 0; i < nodes->count; i++) {
		struct record *node = nodes->records[i];

		if (matches_startup(node, startup))
			nodes->records[kept++] = node;
		else
			record_free(node);
	}
	nodes->count = kept;
}

/* Logs out of all sessions of @nodes. A node may have several. */
static enum adm_status log_out_all(const struct adm *adm, const struct record_list *nodes)
{
	cleanup(adm_sessions_free) struct adm_sessions sessions = { 0 };
	struct fault fault = { 0 };
	size_t kept = 0;

	if (adm_sessions_read_for_logout(adm, &sessions, &fault) < 0)
		return adm_error(adm, adm_status_of(&fault), "%s", fault.text);
	for (size_t i = 0; i < sessions.count; i++)
		if (adm_node_of_session(&sessions.items[i], nodes))
			sessions.items[kept++] = sessions.items[i];
	sessions.count = kept;
	return adm_sessions_log_out(adm, &sessions);
}

static enum adm_status login_or_logout_all(const struct adm *adm, struct record_list *nodes)
{
	const char *in = adm->options->login_all;
	const char *startup = in ? in : adm->options->logout_all;

	if (!is_startup(startup))
		return adm_error(adm, ADM_INVALID, "Invalid %s option %s.",
				 in ? "loginall" : "logoutall", startup);
	filter_by_startup(nodes, startup);
	if (!in)
		return log_out_all(adm, nodes);
	return nodes->count > 0 ? adm_login(adm, nodes->records, nodes->count) : no_records(adm);
}

/* ---- dispatch ---- */

static enum adm_status run_on_records(const struct adm *adm, struct record_list *nodes)
{
	if (adm->options->login_all || adm->options->logout_all)
		return login_or_logout_all(adm, nodes);
	if (nodes->count == 0)
		return no_records(adm);
	if (adm->options->login)
		return adm_login(adm, nodes->records, nodes->count);
	if (adm->options->operations & ADM_UPDATE)
		return update(adm, nodes);
	if (adm->options->operations & ADM_DELETE)
		return adm_nodes_delete(adm, nodes);
	return show(adm, nodes);
}

enum adm_status adm_node(struct adm *adm)
{
	const unsigned int changes = adm->options->operations & (ADM_NEW | ADM_UPDATE | ADM_DELETE);
	cleanup(record_list_free) struct record_list nodes = { 0 };
	cleanup(closep) int lock = -1;
	struct fault fault = { 0 };
	enum adm_status status;

	if (adm->options->logout || adm->options->rescan || adm->options->stats)
		return run_on_sessions(adm);
	if (changes) {
		lock = record_lock(adm->directory, &fault);
		if (lock < 0)
			return adm_error(adm, ADM_NO_RECORD, "%s", fault.text);
	}
	if (changes & ADM_NEW)
		return create_node(adm);
	if (record_list_read_nodes(adm->directory, adm->options->target, &nodes, &fault) < 0)
		return adm_error(adm, ADM_NO_RECORD, "%s", fault.text);
	status = adm_nodes_select(adm, &nodes);
	return status == ADM_DONE ? run_on_records(adm, &nodes) : status;
}
