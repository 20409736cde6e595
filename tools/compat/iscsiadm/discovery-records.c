/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Discovery records: listing, editing and deleting them, and deciding when to run a discovery. */
#include <errno.h>
#include <json-c/json.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"

#include "discovery.h"
#include "login.h"
#include "pathd/cause.h"
#include "lib/json.h"
#include "pending.h"
#include "node.h"

static void read_source(const struct record *source, struct adm_portal *out)
{
	*out = (struct adm_portal){
		.has_port = true,
		.port = (uint16_t)atoi(record_get(source, "discovery.sendtargets.port")),
		.tag = -1,
	};
	snprintf(out->address, sizeof(out->address), "%s",
		 record_get(source, "discovery.sendtargets.address"));
}

static struct record *find(const struct record_list *sources, const struct adm_portal *portal)
{
	for (size_t i = 0; i < sources->count; i++) {
		struct adm_portal own;

		read_source(sources->records[i], &own);
		if (own.port == portal->port && strcmp(own.address, portal->address) == 0)
			return sources->records[i];
	}
	return NULL;
}

static struct record *new_source(const struct adm *adm, const struct adm_portal *portal,
				 struct fault *fault)
{
	cleanup(record_freep) struct record *source = record_new(RECORD_SENDTARGETS);
	char port[8];

	snprintf(port, sizeof(port), "%u", portal->port);
	if (!source) {
		fault_set(fault, -ENOMEM, "cannot allocate a record: out of memory");
		return NULL;
	}
	if (record_read_defaults(source, adm->settings, fault) < 0 ||
	    record_set(source, "discovery.sendtargets.address", portal->address, fault) < 0 ||
	    record_set(source, "discovery.sendtargets.port", port, fault) < 0)
		return NULL;
	return take(source);
}

/* ---- printing ---- */

static size_t print_nodes(const struct adm *adm, const struct record_list *nodes, const char *type,
			  const struct adm_portal *source)
{
	struct adm_tree tree = { 0 };
	size_t count = 0;

	for (size_t i = 0; i < nodes->count; i++) {
		const struct record *node = nodes->records[i];
		struct adm_portal portal;

		if (strcmp(record_get(node, "node.discovery_type"), type) != 0 ||
		    (source &&
		     (strcmp(record_get(node, "node.discovery_address"), source->address) != 0 ||
		      atoi(record_get(node, "node.discovery_port")) != source->port)))
			continue;
		adm_node_portal(node, &portal);
		adm_tree_print(adm, &tree, record_get(node, "node.name"), &portal,
			       record_get(node, "iface.iscsi_ifacename"));
		count++;
	}
	return count;
}

/* At least one program that calls iscsiadm depends on the order of these sections. */
static enum adm_status print_tree(const struct adm *adm, const struct record_list *sources)
{
	static const char none[] = "No targets found.\n";
	cleanup(record_list_free) struct record_list nodes = { 0 };
	struct fault fault = { 0 };
	size_t count;

	if (record_list_read(adm->directory, RECORD_NODE, &nodes, &fault) < 0)
		return adm_error(adm, ADM_NO_RECORD, "%s", fault.text);
	fputs("SENDTARGETS:\n", adm->out);
	for (size_t i = 0; i < sources->count; i++) {
		struct adm_portal portal;

		read_source(sources->records[i], &portal);
		fprintf(adm->out, "DiscoveryAddress: %s,%u\n", portal.address, portal.port);
		print_nodes(adm, &nodes, "send_targets", &portal);
	}
	fprintf(adm->out, "%siSNS:\n%sSTATIC:\n", sources->count == 0 ? none : "", none);
	count = print_nodes(adm, &nodes, "static", NULL);
	fprintf(adm->out, "%sFIRMWARE:\n%s", count == 0 ? none : "", none);
	return sources->count + count > 0 ? ADM_DONE : ADM_NOTHING_FOUND;
}

static enum adm_status list(const struct adm *adm, const struct record_list *sources)
{
	if (adm->options->print > 0)
		return print_tree(adm, sources);
	for (size_t i = 0; i < sources->count; i++) {
		struct adm_portal portal;
		char text[ADM_ADDRESS_SIZE + 16];

		read_source(sources->records[i], &portal);
		fprintf(adm->out, "%s via sendtargets\n", adm_portal_format(&portal, text));
	}
	return sources->count > 0 ? ADM_DONE : ADM_NOTHING_FOUND;
}

/* ---- one record ---- */

static enum adm_status save(const struct adm *adm, struct record *source)
{
	struct fault fault = { 0 };

	return record_save(adm->directory, source, &fault) == 0
		       ? ADM_DONE
		       : adm_error(adm, ADM_NO_RECORD, "%s", fault.text);
}

static enum adm_status update(const struct adm *adm, struct record *source)
{
	const struct adm_options *options = adm->options;
	enum adm_status status;

	if (options->setting_count == 0)
		return adm_error(adm, ADM_INVALID, "Update requires name and value.");
	status = adm_record_update(adm, source);
	return status == ADM_DONE ? save(adm, source) : status;
}

/* Also deletes the nodes that this portal discovered, except those that have a session. */
/* The import turns a discovery record into a portal of pathd. */
static void remove_portal(const struct adm *adm, const struct adm_portal *portal)
{
	struct json_object *parameters = json_object_new_object();
	char text[ADM_ADDRESS_SIZE + 16];
	struct fault fault = { 0 };

	json_add_text(parameters, "portal", adm_portal_format(portal, text));
	if (adm_pending_call(adm, "RemovePortal", parameters, &fault) < 0 &&
	    fault.cause != CAUSE_PORTAL_NOT_FOUND)
		adm_error(adm, ADM_DONE, "warning: pathd keeps the portal: %s", fault.text);
}

static enum adm_status delete_source(const struct adm *adm, const struct record *source,
				     const struct adm_portal *portal)
{
	cleanup(record_list_free) struct record_list nodes = { 0 };
	struct record_list found = { 0 };
	struct fault fault = { 0 };

	if (record_list_read(adm->directory, RECORD_NODE, &nodes, &fault) < 0 ||
	    record_delete(adm->directory, source, &fault) < 0)
		return adm_error(adm, ADM_NO_RECORD, "%s", fault.text);
	found.records = calloc(nodes.count + 1, sizeof(struct record *));
	for (size_t i = 0; found.records && i < nodes.count; i++) {
		struct record *node = nodes.records[i];

		if (strcmp(record_get(node, "node.discovery_address"), portal->address) == 0 &&
		    atoi(record_get(node, "node.discovery_port")) == portal->port)
			found.records[found.count++] = node;
	}
	adm_nodes_delete_unused(adm, &found);
	free(found.records);
	remove_portal(adm, portal);
	return ADM_DONE;
}

/* `-m discovery -t` always starts from the defaults in iscsid.conf, even if a record exists. */
static enum adm_status save_and_discover(const struct adm *adm, struct record *existing,
					 struct record *fresh, const struct adm_portal *portal)
{
	struct record *source = (adm->options->mode == ADM_DISCOVERY && adm->options->type) ||
						!existing
					? fresh
					: existing;
	enum adm_status status = ADM_DONE;

	if (!(adm->options->operations & ADM_NONPERSISTENT)) {
		struct fault fault = { 0 };
		cleanup(closep) const int lock = record_lock(adm->directory, &fault);

		status = lock < 0 ? adm_error(adm, ADM_NO_RECORD, "%s", fault.text)
				  : save(adm, source);
	}
	return status == ADM_DONE ? adm_discover(adm, source, portal) : status;
}

static bool runs_discovery(const struct adm_options *options)
{
	if (!options->portal)
		return false;
	return options->discover ||
	       (options->mode == ADM_DISCOVERY && (options->type || options->login));
}

static enum adm_status run_operation(const struct adm *adm, struct record *existing,
				     struct record *fresh, const struct adm_portal *portal)
{
	const unsigned int operations = adm->options->operations;

	if (!existing && !adm->options->type)
		return adm_error(adm, ADM_INVALID, "Discovery record [%s,%u] not found!",
				 portal->address, portal->port);
	if (runs_discovery(adm->options))
		return save_and_discover(adm, existing, fresh, portal);
	if (adm->options->mode == ADM_DISCOVERY && (operations & (ADM_NEW | ADM_UPDATE)))
		return adm_error(adm, ADM_INVALID,
				 "discovery mode cannot create or update a discovery record; use "
				 "`-m discoverydb -t st`");
	if (operations & ADM_NEW) {
		if (save(adm, fresh) != ADM_DONE)
			return ADM_NO_RECORD;
		fprintf(adm->out, "New discovery record for [%s,%u] added.\n", portal->address,
			portal->port);
		return ADM_DONE;
	}
	if (!existing)
		return adm_error(adm, ADM_NO_RECORD, "Discovery record [%s,%u] not found.",
				 portal->address, portal->port);
	if (operations == ADM_UPDATE)
		return update(adm, existing);
	if (operations == ADM_DELETE)
		return delete_source(adm, existing, portal);
	if (operations & ~(unsigned int)ADM_SHOW)
		return adm_error(adm, ADM_INVALID,
				 "Operation is not supported: a discovery record takes one of "
				 "new, delete, update and show");
	return adm_record_print(adm, existing);
}

static enum adm_status check_type(const struct adm *adm, const char *type)
{
	if (strcmp(type, "st") == 0 || strcmp(type, "sendtargets") == 0)
		return ADM_DONE;
	if (strcmp(type, "fw") == 0)
		return adm_error(
			adm, ADM_NOTHING_FOUND,
			"Could not get list of targets from firmware: not supported by pathd");
	return adm_error(adm, ADM_NOT_SUPPORTED,
			 "discovery type %s is not supported, only sendtargets; for iSNS, "
			 "see `pathctl isns`",
			 type);
}

enum adm_status adm_discovery(struct adm *adm)
{
	const struct adm_options *options = adm->options;
	cleanup(record_list_free) struct record_list sources = { 0 };
	cleanup(record_freep) struct record *fresh = NULL;
	struct adm_portal portal;
	struct fault fault = { 0 };
	cleanup(closep) int lock = -1;
	enum adm_status status = options->type ? check_type(adm, options->type) : ADM_DONE;

	if (status != ADM_DONE)
		return status;
	if (!runs_discovery(options) && (options->operations & (ADM_NEW | ADM_UPDATE | ADM_DELETE)))
		lock = record_lock(adm->directory, &fault);
	if (fault.code < 0 ||
	    record_list_read(adm->directory, RECORD_SENDTARGETS, &sources, &fault) < 0)
		return adm_error(adm, ADM_NO_RECORD, "%s", fault.text);
	if (!options->type && !options->portal && !(options->operations & ~(unsigned int)ADM_SHOW))
		return list(adm, &sources);
	if (!options->portal)
		return adm_error(adm, ADM_INVALID, "Please specify portal as <ipaddr>[:<ipport>]");
	if (!options->type && options->mode == ADM_DISCOVERYDB)
		return adm_error(adm, ADM_INVALID,
				 "Invalid command. Portal not needed or Possibly missing "
				 "discovery --type.");
	if (adm_portal_parse(options->portal, &portal, &fault) < 0)
		return adm_error(adm, ADM_INVALID, "%s", fault.text);
	fresh = new_source(adm, &portal, &fault);
	if (!fresh)
		return adm_error(adm, ADM_NO_RECORD, "%s", fault.text);
	return run_operation(adm, find(&sources, &portal), fresh, &portal);
}
