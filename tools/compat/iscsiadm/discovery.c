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

#include "daemon-call.h"
#include "discovery.h"
#include "iface.h"
#include "lib/json.h"
#include "login-auth.h"
#include "login.h"
#include "node.h"

#define ALL (ADM_NEW | ADM_UPDATE | ADM_DELETE)

static const char *interface_at(const struct adm *adm, size_t index)
{
	return adm->options->interface_count > 0 ? adm->options->interfaces[index]
						 : ADM_DEFAULT_IFACE;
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

struct result {
	struct json_object *json;
	struct found *items;
	size_t count;
};

static void free_result(struct result *result)
{
	json_object_put(result->json);
	free(result->items);
}

/*
 * Uses the interface and the initiator name of the iface @index. A target lists only what that
 * initiator may access.
 */
static int send_targets_through(const struct adm *adm, size_t index, const struct record *source,
				const struct adm_portal *portal, struct result *result,
				struct fault *fault)
{
	struct json_object *parameters = json_object_new_object();
	struct json_object *options = json_object_new_object();
	char text[ADM_ADDRESS_SIZE + 16];
	cleanup(pathd_call_free) struct pathd_call call = { 0 };
	struct adm_binding binding;

	if (adm_iface_binding_by_name(adm, interface_at(adm, index), &binding,
				      &(struct fault){ 0 }) == 0) {
		if (*binding.initiator)
			json_add_text(parameters, "initiator", binding.initiator);
		if (*binding.interface)
			json_add_text(parameters, "from", binding.interface);
		if (binding.iser)
			json_add_text(options, "adapter", "iser");
	}
	adm_auth_add(options, source, "discovery.sendtargets.auth");
	json_add_text(parameters, "portal", adm_portal_format(portal, text));
	json_object_object_add(parameters, "options", options);
	adm_call_begin(&call, "Discover", parameters);
	if (adm_call_end(&call, ADM_TARGET_TIMEOUT_MS) == 0 && member_of(call.reply, "fault"))
		adm_fault_read(member_of(call.reply, "fault"), &call.fault);
	result->json = json_object_get(call.reply);
	*fault = call.fault;
	if (fault->code < 0)
		return fault->code;
	result->items = calloc(length_of(call.reply, "targets") + 1, sizeof(*result->items));
	for (size_t i = 0; result->items && i < length_of(call.reply, "targets"); i++) {
		struct json_object *target = element_of(call.reply, "targets", i);
		struct found *found = &result->items[result->count];

		found->target = text_of(target, "what");
		if (adm_portal_parse(text_of(target, "detail"), &found->portal, NULL) == 0)
			result->count++;
	}
	return result->items ? 0
			     : fault_set(fault, -ENOMEM,
					 "cannot store the discovery response: out of memory");
}

/* Not every iface needs to reach the portal. */
static int send_targets(const struct adm *adm, const struct record *source,
			const struct adm_portal *portal, struct result *result, struct fault *fault)
{
	int code = -1;

	for (size_t i = 0; code < 0 && i < interface_count(adm); i++) {
		free_result(result);
		*result = (struct result){ 0 };
		code = send_targets_through(adm, i, source, portal, result, fault);
	}
	return code;
}

/* ---- node records for the result ---- */

static bool node_matches(const struct record *node, const struct found *found,
			 const char *interface)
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
		if (node_matches(nodes->records[i], found, interface))
			return nodes->records[i];
	return NULL;
}

/* Avoids rewriting an unchanged record, because some callers run a discovery every few seconds. */
static bool is_same(const struct record *existing, const struct record *record)
{
	cleanup(freep) char *old = record_format(existing, RECORD_FILE);
	cleanup(freep) char *new = record_format(record, RECORD_FILE);

	return old && new &&strcmp(old, new) == 0;
}

static int save_node(const struct adm *adm, const struct adm_portal *discovery_portal,
		     const struct found *found, const char *interface,
		     const struct record *existing, struct fault *fault)
{
	const struct adm_node_spec spec = { found->target, &found->portal, interface,
					    discovery_portal };
	cleanup(record_freep) struct record *record = NULL;
	const bool was_persistent = existing && adm_login_is_persistent(existing);

	if (adm_node_fill(adm, &spec, &record, fault) < 0)
		return fault->code;
	if (existing && is_same(existing, record))
		return 0;
	if (existing && record_supersede(record, existing) < 0)
		return fault_set(fault, -ENOMEM, "cannot allocate a record: out of memory");
	if (record_save(adm->directory, record, fault) < 0)
		return fault->code;
	if (adm_login_is_persistent(record))
		return adm_login_persist(adm, record, fault);
	return was_persistent ? adm_login_unpersist(adm, record, fault) : 0;
}

/* Collects the nodes that this portal reported earlier but no longer reports. */
static void collect_stale(const struct adm_portal *discovery_portal, const struct result *result,
			  const struct record_list *nodes, struct record_list *stale)
{
	for (size_t i = 0; i < nodes->count; i++) {
		struct record *node = nodes->records[i];
		bool reported = false;

		if (strcmp(record_get(node, "node.discovery_address"), discovery_portal->address) !=
			    0 ||
		    atoi(record_get(node, "node.discovery_port")) != discovery_portal->port)
			continue;
		for (size_t j = 0; j < result->count && !reported; j++)
			reported = node_matches(node, &result->items[j],
						record_get(node, "iface.iscsi_ifacename"));
		if (!reported)
			stale->records[stale->count++] = node;
	}
}

static enum adm_status update_records(const struct adm *adm,
				      const struct adm_portal *discovery_portal,
				      const struct result *result, unsigned int operations)
{
	cleanup(record_list_free) struct record_list nodes = { 0 };
	cleanup(closep) int lock = -1;
	struct record_list stale = { 0 };
	struct fault fault = { 0 };
	enum adm_status status = ADM_DONE;

	lock = record_lock(adm->directory, &fault);
	if (lock < 0 || record_list_read(adm->directory, RECORD_NODE, &nodes, &fault) < 0)
		return adm_error(adm, ADM_NO_RECORD, "%s", fault.text);
	for (size_t i = 0; i < result->count * interface_count(adm); i++) {
		const struct found *found = &result->items[i / interface_count(adm)];
		const char *interface = interface_at(adm, i % interface_count(adm));
		const struct record *existing = record_of(&nodes, found, interface);

		if ((operations & (existing ? ADM_UPDATE : ADM_NEW | ADM_UPDATE)) &&
		    save_node(adm, discovery_portal, found, interface, existing, &fault) < 0)
			status = adm_error(adm, ADM_NO_RECORD, "%s", fault.text);
	}
	stale.records = calloc(nodes.count + 1, sizeof(struct record *));
	if (stale.records && (operations & ADM_DELETE))
		collect_stale(discovery_portal, result, &nodes, &stale);
	if (stale.count > 0)
		adm_nodes_delete_unused(adm, &stale);
	free(stale.records);
	return status;
}

static void print(const struct adm *adm, const struct result *result)
{
	struct adm_tree tree = { 0 };

	for (size_t i = 0; i < result->count; i++) {
		const struct found *found = &result->items[i];

		for (size_t j = 0; j < interface_count(adm); j++)
			if (adm->options->print == 1)
				adm_tree_print(adm, &tree, found->target, &found->portal,
					       interface_at(adm, j));
			else
				adm_node_print_flat(adm, found->target, &found->portal);
	}
}

/*
 * Logs in to each target with its existing record if there is one, because that may have
 * credentials.
 */
static enum adm_status log_in(const struct adm *adm, const struct adm_portal *discovery_portal,
			      const struct result *result)
{
	const size_t count = result->count * interface_count(adm);
	cleanup(record_list_free) struct record_list nodes = { 0 };
	cleanup(freep) struct record **chosen = calloc(count + 1, sizeof(*chosen));
	struct record_list made = { .records = calloc(count + 1, sizeof(struct record *)) };
	struct fault fault = { 0 };
	enum adm_status status = ADM_NO_MEMORY;

	if (record_list_read(adm->directory, RECORD_NODE, &nodes, &fault) < 0)
		adm_error(adm, ADM_NO_RECORD, "%s", fault.text);
	for (size_t i = 0; chosen && made.records && i < count; i++) {
		const struct found *found = &result->items[i / interface_count(adm)];
		const char *interface = interface_at(adm, i % interface_count(adm));
		const struct adm_node_spec spec = { found->target, &found->portal, interface,
						    discovery_portal };

		chosen[i] = record_of(&nodes, found, interface);
		if (!chosen[i] && adm_node_fill(adm, &spec, &chosen[i], &fault) == 0)
			made.records[made.count++] = chosen[i];
	}
	if (fault.code < 0)
		status = adm_error(adm, ADM_INVALID, "%s", fault.text);
	else if (chosen && made.records)
		status = adm_login(adm, chosen, count);
	record_list_free(&made);
	return status;
}

static enum adm_status discover(const struct adm *adm, const struct record *source,
				const struct adm_portal *portal)
{
	cleanup(free_result) struct result result = { 0 };
	unsigned int operations = adm->options->operations;
	struct fault fault = { 0 };
	enum adm_status status = ADM_DONE;

	adm_record_warn(adm, source);
	if (send_targets(adm, source, portal, &result, &fault) < 0) {
		status = adm_status_of(&fault);
		adm_error(adm, status, "%s", fault.text);
		return adm_error(adm, status, "Could not perform SendTargets discovery: %s",
				 adm_status_text(status));
	}
	if (result.count == 0)
		return adm_error(adm, ADM_NOTHING_FOUND, "No portals found");
	if (operations == 0)
		operations = ALL;
	if (operations & ALL)
		status = update_records(adm, portal, &result, operations);
	print(adm, &result);
	if (status == ADM_DONE && adm->options->login)
		status = log_in(adm, portal, &result);
	return status;
}

/* Without -I, open-iscsi binds the nodes to every iface for TCP, and to the default one only if there is none. */
enum adm_status adm_discover(const struct adm *adm, const struct record *source,
			     const struct adm_portal *portal)
{
	cleanup(record_list_free) struct record_list ifaces = { 0 };
	struct adm_options options = *adm->options;
	struct adm bound = *adm;
	struct fault fault = { 0 };

	if (options.interface_count == 0 &&
	    record_list_read(adm->directory, RECORD_IFACE, &ifaces, &fault) < 0)
		return adm_error(adm, ADM_NO_RECORD, "%s", fault.text);
	for (size_t i = 0; i < ifaces.count; i++) {
		const char *name = record_get(ifaces.records[i], "iface.iscsi_ifacename");

		if (strcmp(name, ADM_DEFAULT_IFACE) == 0 ||
		    strcmp(record_get(ifaces.records[i], "iface.transport_name"), "tcp") != 0)
			continue;
		if (options.interface_count == ADM_INTERFACES_MAX)
			return adm_error(
				adm, ADM_INVALID,
				"cannot bind the nodes to more than %d ifaces; select some with -I",
				ADM_INTERFACES_MAX);
		options.interfaces[options.interface_count++] = name;
	}
	bound.options = &options;
	return discover(&bound, source, portal);
}
