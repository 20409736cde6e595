/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Finding, creating, deleting and printing node records. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"

#include "iface.h"
#include "login.h"
#include "node.h"
#include "session.h"

int adm_node_portal(const struct record *record, struct adm_portal *out)
{
	*out = (struct adm_portal){
		.has_port = true,
		.port = (uint16_t)atoi(record_get(record, "node.conn[0].port")),
		.tag = atoi(record_get(record, "node.tpgt")),
	};
	snprintf(out->address, sizeof(out->address), "%s",
		 record_get(record, "node.conn[0].address"));
	return out->address[0] ? 0 : -EINVAL;
}

static bool uses_iface(const struct record *record, const char *interface)
{
	return strcmp(record_get(record, "iface.iscsi_ifacename"), interface) == 0;
}

static bool has_interface(const struct adm_options *options, const struct record *record)
{
	for (size_t i = 0; i < options->interface_count; i++)
		if (uses_iface(record, options->interfaces[i]))
			return true;
	return options->interface_count == 0;
}

static bool is_selected(const struct adm_options *options, const struct adm_portal *pattern,
			const struct record *record)
{
	struct adm_portal portal;

	return (!options->target ||
		strcasecmp(options->target, record_get(record, "node.name")) == 0) &&
	       has_interface(options, record) && adm_node_portal(record, &portal) == 0 &&
	       (!options->portal || adm_portal_matches(pattern, &portal));
}

enum adm_status adm_nodes_select(const struct adm *adm, struct record_list *nodes)
{
	struct adm_portal pattern;
	struct fault fault = { 0 };
	size_t kept = 0;
	bool any = false;

	if (adm->options->portal && adm_portal_parse(adm->options->portal, &pattern, &fault) < 0)
		return adm_error(adm, ADM_INVALID, "%s", fault.text);
	for (size_t i = 0; i < nodes->count && !any; i++)
		any = is_selected(adm->options, &pattern, nodes->records[i]);
	if (adm->options->portal && !any && nodes->count > 0)
		adm_portal_resolve(&pattern);
	for (size_t i = 0; i < nodes->count; i++) {
		struct record *record = nodes->records[i];

		if (is_selected(adm->options, &pattern, record))
			nodes->records[kept++] = record;
		else
			record_free(record);
	}
	nodes->count = kept;
	return ADM_DONE;
}

/* Compares the target, address and port, but not the tag or the iface. */
static bool node_matches(const struct record *record, const struct adm_node_spec *spec)
{
	struct adm_portal portal;

	return strcmp(record_get(record, "node.name"), spec->target) == 0 &&
	       adm_node_portal(record, &portal) == 0 && portal.port == spec->portal->port &&
	       adm_portal_matches(spec->portal, &portal);
}

/*
 * If @tagged, finds a record for @spec that has a tag, on any iface. Otherwise finds one without a
 * tag on the iface of @spec. Returns NULL if there is none.
 */
static const struct record *find_node(const struct record_list *list,
				      const struct adm_node_spec *spec, bool tagged)
{
	for (size_t i = 0; i < list->count; i++) {
		const struct record *record = list->records[i];

		if (node_matches(record, spec) &&
		    (atoi(record_get(record, "node.tpgt")) >= 0) == tagged &&
		    (tagged || uses_iface(record, spec->interface)))
			return record;
	}
	return NULL;
}

bool adm_node_is_persistent(const struct adm *adm, const struct adm_node_spec *spec)
{
	cleanup(record_list_free) struct record_list list = { 0 };

	if (record_list_read_nodes(adm->directory, spec->target, &list, NULL) < 0)
		return false;
	for (size_t i = 0; i < list.count; i++)
		if (node_matches(list.records[i], spec) &&
		    uses_iface(list.records[i], spec->interface) &&
		    adm_login_is_persistent(list.records[i]))
			return true;
	return false;
}

/* If the portal was given without a tag, use the tag of an existing record for it. */
static int known_tag(const struct adm *adm, const struct adm_node_spec *spec)
{
	cleanup(record_list_free) struct record_list list = { 0 };
	const struct record *known;

	if (spec->portal->tag >= 0 ||
	    record_list_read_nodes(adm->directory, spec->target, &list, NULL) < 0)
		return spec->portal->tag;
	known = find_node(&list, spec, true);
	return known ? atoi(record_get(known, "node.tpgt")) : -1;
}

static int set_number(struct record *record, const char *key, int number, struct fault *fault)
{
	char text[16];

	snprintf(text, sizeof(text), "%d", number);
	return record_set(record, key, text, fault);
}

static int fill(const struct adm *adm, const struct adm_node_spec *spec, struct record *record,
		struct fault *fault)
{
	const struct adm_portal *found = spec->discovery_portal;

	if (record_read_defaults(record, adm->settings, fault) < 0 ||
	    adm_iface_copy(adm, spec->interface, record, fault) < 0 ||
	    record_set(record, "node.name", spec->target, fault) < 0 ||
	    record_set(record, "node.conn[0].address", spec->portal->address, fault) < 0 ||
	    set_number(record, "node.conn[0].port", spec->portal->port, fault) < 0 ||
	    set_number(record, "node.tpgt", known_tag(adm, spec), fault) < 0)
		return fault->code;
	if (found && (record_set(record, "node.discovery_type", "send_targets", fault) < 0 ||
		      record_set(record, "node.discovery_address", found->address, fault) < 0 ||
		      set_number(record, "node.discovery_port", found->port, fault) < 0))
		return fault->code;
	return 0;
}

int adm_node_fill(const struct adm *adm, const struct adm_node_spec *spec, struct record **out,
		  struct fault *fault)
{
	cleanup(record_freep) struct record *record = record_new(RECORD_NODE);

	if (!record)
		return fault_set(fault, -ENOMEM, "cannot allocate a record: out of memory");
	if (fill(adm, spec, record, fault) < 0)
		return fault->code;
	*out = take(record);
	return 0;
}

/*
 * A record that was created before the tag was known must be replaced. Otherwise it would remain as
 * a second node, with a second login.
 */
static int replace_untagged(const struct adm *adm, const struct adm_node_spec *spec,
			    struct record *record, struct fault *fault)
{
	cleanup(record_list_free) struct record_list list = { 0 };
	const struct record *before;

	if (record_list_read_nodes(adm->directory, spec->target, &list, fault) < 0)
		return fault->code;
	before = find_node(&list, spec, false);
	return before && record_supersede(record, before) < 0
		       ? fault_set(fault, -ENOMEM, "cannot allocate a record: out of memory")
		       : 0;
}

int adm_node_create(const struct adm *adm, const struct adm_node_spec *spec, struct record **out,
		    struct fault *fault)
{
	cleanup(record_freep) struct record *record = NULL;

	if (adm_node_fill(adm, spec, &record, fault) < 0 ||
	    replace_untagged(adm, spec, record, fault) < 0 ||
	    record_save(adm->directory, record, fault) < 0)
		return fault->code;
	*out = take(record);
	return 0;
}

static bool is_used(const struct adm_sessions *sessions, const struct record *record)
{
	struct adm_portal portal;
	struct adm_binding binding;

	return adm_node_portal(record, &portal) == 0 &&
	       adm_iface_binding(record, &binding, NULL) == 0 &&
	       adm_sessions_find(sessions, record_get(record, "node.name"), &portal, &binding);
}

const struct record *adm_node_of_session(const struct adm_session_item *item,
					 const struct record_list *nodes)
{
	struct adm_session_item copy = *item;
	const struct adm_sessions one = { .items = &copy, .count = 1 };

	for (size_t i = 0; i < nodes->count; i++)
		if (is_used(&one, nodes->records[i]))
			return nodes->records[i];
	return NULL;
}

bool adm_nodes_are_used(const struct adm_sessions *sessions, const struct record_list *nodes)
{
	for (size_t i = 0; i < nodes->count; i++)
		if (is_used(sessions, nodes->records[i]))
			return true;
	return false;
}

static int delete_record(const struct adm *adm, const struct adm_sessions *sessions,
			 const struct record *record, struct fault *fault)
{
	for (size_t i = 0; i < sessions->retry_count; i++)
		if (is_used(&(struct adm_sessions){ .items = &sessions->retries[i], .count = 1 },
			    record))
			adm_session_stop_retry(&sessions->retries[i]);
	if (adm_login_is_persistent(record) && adm_login_unpersist(adm, record, fault) < 0)
		return fault->code;
	return record_delete(adm->directory, record, fault);
}

static enum adm_status delete_one(const struct adm *adm, const struct adm_sessions *sessions,
				  const struct record *record)
{
	struct fault fault = { 0 };

	if (is_used(sessions, record))
		return adm_error(adm, ADM_SESSION_EXISTS,
				 "This command will remove the record [iface: %s, target: %s, "
				 "portal: %s,%s], but a session is using it. Logout session "
				 "then rerun command to remove record.",
				 record_get(record, "iface.iscsi_ifacename"),
				 record_get(record, "node.name"),
				 record_get(record, "node.conn[0].address"),
				 record_get(record, "node.conn[0].port"));
	if (delete_record(adm, sessions, record, &fault) < 0 && fault.code != -ENOENT)
		return adm_error(adm, ADM_NO_RECORD, "%s", fault.text);
	if (!adm_login_is_persistent(record))
		adm_login_warn_if_stored(adm, record);
	return ADM_DONE;
}

enum adm_status adm_nodes_delete(const struct adm *adm, const struct record_list *nodes)
{
	cleanup(adm_sessions_free) struct adm_sessions sessions = { 0 };
	enum adm_status first = ADM_DONE;
	struct fault fault = { 0 };

	if (adm_sessions_read(adm->options->target, &sessions, &fault) < 0)
		return adm_error(adm, adm_status_of(&fault), "%s", fault.text);
	for (size_t i = 0; i < nodes->count; i++) {
		const enum adm_status status = delete_one(adm, &sessions, nodes->records[i]);

		first = first == ADM_DONE ? status : first;
	}
	if (first != ADM_DONE)
		adm_error(adm, first, "Could not execute operation on all records: %s",
			  adm_status_text(first));
	return first;
}

void adm_nodes_delete_unused(const struct adm *adm, const struct record_list *nodes)
{
	cleanup(adm_sessions_free) struct adm_sessions sessions = { 0 };
	struct fault fault = { 0 };

	if (adm_sessions_read(NULL, &sessions, &fault) < 0)
		return;
	for (size_t i = 0; i < nodes->count; i++)
		if (!is_used(&sessions, nodes->records[i]))
			delete_record(adm, &sessions, nodes->records[i], &fault);
}

/* ---- printing ---- */

void adm_node_print_flat(const struct adm *adm, const char *target, const struct adm_portal *portal)
{
	char text[ADM_ADDRESS_SIZE + 16];

	fprintf(adm->out, "%s,%u %s\n", adm_portal_format(portal, text), (unsigned int)portal->tag,
		target);
}

void adm_tree_print(const struct adm *adm, struct adm_tree *tree, const char *target,
		    const struct adm_portal *portal, const char *interface)
{
	char text[ADM_ADDRESS_SIZE + 16];
	char line[ADM_ADDRESS_SIZE + 32];

	snprintf(line, sizeof(line), "%s,%d", adm_portal_format(portal, text), portal->tag);
	if (strcmp(tree->target, target) != 0) {
		fprintf(adm->out, "Target: %s\n", target);
		snprintf(tree->target, sizeof(tree->target), "%s", target);
		tree->portal[0] = '\0';
	}
	if (strcmp(tree->portal, line) != 0)
		fprintf(adm->out, "\tPortal: %s\n", line);
	strcpy(tree->portal, line);
	fprintf(adm->out, "\t\tIface Name: %s\n", interface);
}
