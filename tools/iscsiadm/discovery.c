/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * SendTargets discovery for `-m discovery` and `-m discoverydb`. The discovered targets become node
 * records; pathd itself does not store the result.
 */
#include <errno.h>
#include <json-c/json.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"

#include "ask.h"
#include "discovery.h"
#include "iface.h"
#include "json.h"
#include "login-auth.h"
#include "login.h"
#include "node.h"

#define ALL (ADM_NEW | ADM_UPDATE | ADM_DELETE)

static const char *interface_at(const struct adm *adm, size_t index)
{
	return adm->options->interface_count > 0 ? adm->options->interfaces[index] :
						   ADM_DEFAULT_IFACE;
}

static size_t interface_count(const struct adm *adm)
{
	return adm->options->interface_count > 0 ? adm->options->interface_count : 1;
}

/* ---- the discovery ---- */

struct found {
	const char *target;
	struct adm_portal portal;
};

struct answer {
	struct json_object *json;
	struct found *items;
	size_t count;
};

static void free_answer(struct answer *answer)
{
	json_object_put(answer->json);
	free(answer->items);
}

/*
 * Uses the initiator name of the first iface, because a target lists only what that initiator may
 * access.
 */
static int ask(const struct adm *adm, const struct record *source, const struct adm_portal *portal,
	       struct answer *answer, struct fault *fault)
{
	struct json_object *parameters = json_object_new_object();
	struct json_object *options = json_object_new_object();
	char text[ADM_ADDRESS_SIZE + 16];
	struct adm_call call;
	struct adm_way way;

	if (adm_iface_way_named(adm, interface_at(adm, 0), &way, &(struct fault){ 0 }) == 0 &&
	    *way.initiator)
		give_text(parameters, "initiator", way.initiator);
	adm_auth_give(options, source, "discovery.sendtargets.auth");
	give_text(parameters, "portal", adm_portal_format(portal, text));
	json_object_object_add(parameters, "options", options);
	adm_call_begin(&call, "Discover", parameters);
	if (adm_call_end(&call, ADM_WORK_MS) == 0 && member_of(call.answer, "fault"))
		adm_fault_read(member_of(call.answer, "fault"), &call.fault);
	answer->json = call.answer;
	*fault = call.fault;
	if (fault->code < 0)
		return fault->code;
	answer->items = calloc(length_of(call.answer, "targets") + 1, sizeof(*answer->items));
	for (size_t i = 0; answer->items && i < length_of(call.answer, "targets"); i++) {
		struct json_object *target = element_of(call.answer, "targets", i);
		struct found *found = &answer->items[answer->count];

		found->target = text_of(target, "what");
		if (adm_portal_parse(text_of(target, "detail"), &found->portal, NULL) == 0)
			answer->count++;
	}
	return answer->items ? 0 : fault_set(fault, -ENOMEM, "no memory for the answer");
}

/* ---- node records for the result ---- */

static bool is_at(const struct record *node, const struct found *found, const char *interface)
{
	struct adm_portal portal;

	return strcmp(record_get(node, "node.name"), found->target) == 0 &&
	       strcmp(record_get(node, "iface.iscsi_ifacename"), interface) == 0 &&
	       adm_node_portal(node, &portal) == 0 && portal.port == found->portal.port &&
	       adm_portal_matches(&found->portal, &portal);
}

static struct record *record_of(const struct record_list *nodes, const struct found *found,
				const char *interface)
{
	for (size_t i = 0; i < nodes->count; i++)
		if (is_at(nodes->records[i], found, interface))
			return nodes->records[i];
	return NULL;
}

/* Avoids rewriting an unchanged record, because some callers run a discovery every few seconds. */
static bool is_same(const struct record *there, const struct record *record)
{
	cleanup(freep) char *old = record_format(there, RECORD_FILE);
	cleanup(freep) char *new = record_format(record, RECORD_FILE);

	return old && new && strcmp(old, new) == 0;
}

static int keep_one(const struct adm *adm, const struct adm_portal *asked,
		    const struct found *found, const char *interface, const struct record *there,
		    struct fault *fault)
{
	const struct adm_node_place place = { found->target, &found->portal, interface, asked };
	cleanup(record_freep) struct record *record = NULL;
	const bool was_kept = there && adm_login_is_kept(there);

	if (adm_node_fill(adm, &place, &record, fault) < 0)
		return fault->code;
	if (there && is_same(there, record))
		return 0;
	if (there && record_succeed(record, there) < 0)
		return fault_set(fault, -ENOMEM, "no memory for a record");
	if (record_save(adm->folder, record, fault) < 0)
		return fault->code;
	if (adm_login_is_kept(record))
		return adm_login_keep(record, fault);
	return was_kept ? adm_login_forget(record, fault) : 0;
}

/* Collects the nodes that this portal reported earlier but no longer reports. */
static void choose_stale(const struct adm_portal *asked, const struct answer *answer,
			 const struct record_list *nodes, struct record_list *stale)
{
	for (size_t i = 0; i < nodes->count; i++) {
		struct record *node = nodes->records[i];
		bool told = false;

		if (strcmp(record_get(node, "node.discovery_address"), asked->address) != 0 ||
		    atoi(record_get(node, "node.discovery_port")) != asked->port)
			continue;
		for (size_t j = 0; j < answer->count && !told; j++)
			told = is_at(node, &answer->items[j],
				     record_get(node, "iface.iscsi_ifacename"));
		if (!told)
			stale->records[stale->count++] = node;
	}
}

static enum adm_status keep(const struct adm *adm, const struct adm_portal *asked,
			    const struct answer *answer, unsigned int operations)
{
	cleanup(record_list_free) struct record_list nodes = { 0 };
	cleanup(closep) int lock = -1;
	struct record_list stale = { 0 };
	struct fault fault = { 0 };
	enum adm_status status = ADM_DONE;

	lock = record_lock(adm->folder, &fault);
	if (lock < 0 || record_list_read(adm->folder, RECORD_NODE, &nodes, &fault) < 0)
		return adm_complain(adm, ADM_NO_RECORD, "%s", fault.text);
	for (size_t i = 0; i < answer->count * interface_count(adm); i++) {
		const struct found *found = &answer->items[i / interface_count(adm)];
		const char *interface = interface_at(adm, i % interface_count(adm));
		const struct record *there = record_of(&nodes, found, interface);

		if ((operations & (there ? ADM_UPDATE : ADM_NEW)) &&
		    keep_one(adm, asked, found, interface, there, &fault) < 0)
			status = adm_complain(adm, ADM_NO_RECORD, "%s", fault.text);
	}
	stale.records = calloc(nodes.count + 1, sizeof(struct record *));
	if (stale.records && (operations & ADM_DELETE))
		choose_stale(asked, answer, &nodes, &stale);
	if (stale.count > 0)
		adm_nodes_forget(adm, &stale);
	free(stale.records);
	return status;
}

static void print(const struct adm *adm, const struct answer *answer)
{
	struct adm_tree tree = { 0 };

	for (size_t i = 0; i < answer->count; i++) {
		const struct found *found = &answer->items[i];

		if (adm->options->print != 1)
			adm_node_print_flat(adm, found->target, &found->portal);
		for (size_t j = 0; adm->options->print == 1 && j < interface_count(adm); j++)
			adm_tree_print(adm, &tree, found->target, &found->portal,
				       interface_at(adm, j));
	}
}

/*
 * Logs in to each target with its existing record if there is one, because that may have
 * credentials.
 */
static enum adm_status log_in(const struct adm *adm, const struct adm_portal *asked,
			      const struct answer *answer)
{
	const size_t count = answer->count * interface_count(adm);
	cleanup(record_list_free) struct record_list nodes = { 0 };
	cleanup(freep) struct record **chosen = calloc(count + 1, sizeof(*chosen));
	struct record_list made = { .records = calloc(count + 1, sizeof(struct record *)) };
	struct fault fault = { 0 };
	enum adm_status status = ADM_NO_MEMORY;

	if (record_list_read(adm->folder, RECORD_NODE, &nodes, &fault) < 0)
		adm_complain(adm, ADM_NO_RECORD, "%s", fault.text);
	for (size_t i = 0; chosen && made.records && i < count; i++) {
		const struct found *found = &answer->items[i / interface_count(adm)];
		const char *interface = interface_at(adm, i % interface_count(adm));
		const struct adm_node_place place = { found->target, &found->portal, interface,
						      asked };

		chosen[i] = record_of(&nodes, found, interface);
		if (!chosen[i] && adm_node_fill(adm, &place, &chosen[i], &fault) == 0)
			made.records[made.count++] = chosen[i];
	}
	if (fault.code < 0)
		status = adm_complain(adm, ADM_INVALID, "%s", fault.text);
	else if (chosen && made.records)
		status = adm_login(adm, chosen, count);
	record_list_free(&made);
	return status;
}

enum adm_status adm_discover(const struct adm *adm, const struct record *source,
			     const struct adm_portal *portal)
{
	cleanup(free_answer) struct answer answer = { 0 };
	unsigned int operations = adm->options->operations;
	struct fault fault = { 0 };
	enum adm_status status = ADM_DONE;

	if (ask(adm, source, portal, &answer, &fault) < 0) {
		status = adm_status_of(&fault);
		adm_complain(adm, status, "%s", fault.text);
		return adm_complain(adm, status, "Could not perform SendTargets discovery: %s",
				    adm_status_text(status));
	}
	if (answer.count == 0)
		return adm_complain(adm, ADM_NOTHING_FOUND, "No portals found");
	if (!(operations & (ALL | ADM_NONPERSISTENT)))
		operations = ALL;
	if (operations & ALL)
		status = keep(adm, portal, &answer, operations);
	print(adm, &answer);
	if (status == ADM_DONE && adm->options->login)
		status = log_in(adm, portal, &answer);
	return status;
}
