/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Commands that add, remove and refresh discovery portals and iSNS servers. A change is stored
 * before it takes effect.
 */
#include <errno.h>
#include <string.h>

#include "config/config-objects.h"
#include "core/removed.h"
#include "internal.h"
#include "login-interfaces.h"
#include "pathd/isns.h"

static const char *noun(bool isns)
{
	return isns ? "iSNS server" : "portal";
}

static enum cause not_found_cause(bool isns)
{
	return isns ? CAUSE_ISNS_SERVER_NOT_FOUND : CAUSE_PORTAL_NOT_FOUND;
}

static bool is_kind(const struct portal *portal, bool isns)
{
	return portal && (portal->isns != NULL) == isns;
}

static int parse(const char *text, bool isns, struct iscsi_address *out, struct fault *fault)
{
	return isns ? isns_address_parse(text, out, fault) : iscsi_address_parse(text, out, fault);
}

/* ---- adding ---- */

/* Returns -EEXIST if @portal, which may be NULL, is not of the kind that @isns selects. */
static int check_kind(const struct portal *portal, bool isns, struct fault *fault)
{
	if (!portal || is_kind(portal, isns))
		return 0;
	return fault_set(fault, -EEXIST,
			 "%s already exists as %s; remove it first with `pathctl %s remove`",
			 portal->name, isns ? "a discovery portal" : "an iSNS server",
			 isns ? "portal" : "isns");
}

static void apply_addition(const struct command_change *change)
{
	const struct store_portal *stored = &change->records->portal;
	const bool isns = change->records->table == &store_isns_servers;
	struct portal *found = portal_find(change->manager, &stored->address);
	struct portal *portal = found ?: portal_new(change->manager, stored, isns);
	struct fault fault = { 0 };

	if (isns && check_kind(found, true, &fault) < 0) {
		command_fail(change->command, &fault);
		return;
	}
	memcpy(portal->file, stored->file, sizeof(portal->file));
	portal->transient = change->transient;
	portal->tentative = !stored->file[0] && (!found || found->tentative);
	if (found && !isns) {
		portal->options = stored->options;
		strcpy(portal->from, stored->from);
		sessions_inherit(change->manager);
	}
	portal_rediscover(portal, change->command);
}

/*
 * Prepares the update of an existing portal. A configuration file specifies all options, a command
 * only those that change.
 */
static void prepare_update(const struct portal *portal, const struct manager_login_options *given,
			   struct store_portal *stored, struct command_change *change)
{
	const struct config_objects *declared = portal->manager->setup.config->config_objects;
	bool changes = true;

	if (!stored->file[0]) {
		options_keep_omitted(&stored->options, given, &portal->options);
		if (!given || given->from_count == 0)
			strcpy(stored->from, portal->from);
		changes = !options_same(portal->manager, &stored->options, &portal->options) ||
			  strcmp(stored->from, portal->from) != 0;
		/* If its section is gone, the command keeps the next reload from removing it. */
		if (declared && config_objects_find(declared, CONFIG_OBJECT_PORTAL, portal->name))
			memcpy(stored->file, portal->file, sizeof(portal->file));
		changes |= strcmp(stored->file, portal->file) != 0;
	}
	stored->address = portal->address;
	change->object = portal->name;
	change->detail = changes ? "options updated" : "already exists";
	change->transient = change->transient && portal->transient;
	change->is_stored = !changes && !portal->transient;
}

int manager_portal_add(struct manager *manager, const char *portal,
		       const struct manager_login_options *options,
		       const struct manager_reply *reply, struct fault *fault)
{
	struct store_change put = { .op = STORE_PUT, .table = &store_portals };
	struct command_change change = { .records = &put,
					 .count = 1,
					 .transient = options && options->transient,
					 .apply = apply_addition };
	struct store_portal *stored = &put.portal;
	const struct portal *found;
	int code = iscsi_address_parse(portal, &stored->address, fault);

	if (code < 0)
		return code;
	stored->address.has_tag = false;
	stored->address.tag = 0;
	if (options && options->file)
		snprintf(stored->file, sizeof(stored->file), "%s", options->file);
	found = portal_find(manager, &stored->address);
	if (check_kind(found, false, fault) < 0)
		return -EEXIST;
	if (!found && iscsi_address_check(&stored->address, fault) < 0)
		return -EINVAL;
	if (found && found->file[0] && options && !options->file &&
	    (options->has_auth || options->values.given != 0 || options->from_count > 0))
		return reconcile_check_not_declared(found->file, "portal", found->name, fault);
	code = login_interfaces_for_discovery(options, stored->from, fault);
	if (code == 0)
		code = options_from_login(manager, options, &stored->options, fault);
	if (code < 0)
		return code;
	if (found)
		prepare_update(found, options, stored, &change);
	command_store(manager, reply, &change);
	return 0;
}

int manager_isns_add(struct manager *manager, const char *server, const char *file, bool transient,
		     const struct manager_reply *reply, struct fault *fault)
{
	struct store_change put = { .op = STORE_PUT, .table = &store_isns_servers };
	struct command_change change = {
		.records = &put, .count = 1, .detail = "already exists", .apply = apply_addition
	};
	const struct portal *found;

	if (manager->setup.early)
		return fault_set(fault, -EPERM,
				 "the early-boot instance of pathd does not support iSNS; "
				 "try again after the main daemon has started");
	if (isns_address_parse(server, &put.portal.address, fault) < 0 ||
	    iscsi_address_check(&put.portal.address, fault) < 0)
		return -EINVAL;
	found = portal_find(manager, &put.portal.address);
	if (check_kind(found, true, fault) < 0)
		return -EEXIST;
	if (file || found)
		snprintf(put.portal.file, sizeof(put.portal.file), "%s", file ? file : found->file);
	change.transient = transient && (!found || found->transient);
	change.object = found ? found->name : NULL;
	command_store(manager, reply, &change);
	return 0;
}

/* ---- removing ---- */

static void apply_removal(const struct command_change *change)
{
	struct portal *portal = portal_find(change->manager, &change->records->portal.address);

	if (!portal)
		return;
	if (portal->isns)
		isns_server_deregister(portal);
	portal_free(portal);
}

void portal_remove(const struct portal *portal, const struct manager_reply *reply)
{
	const struct store_change removals[] = {
		{ .op = STORE_DELETE, .table = &store_portals, .portal.address = portal->address },
		{ .op = STORE_DELETE,
		  .table = &store_isns_servers,
		  .portal.address = portal->address },
		{ .op = STORE_CLEAR,
		  .table = &store_discovered,
		  .discovered.portal = portal->address },
	};
	const struct command_change change = { .records = removals,
					       .count = ARRAY_SIZE(removals),
					       .apply = apply_removal };

	command_store(portal->manager, reply, &change);
}

static int remove_by_name(struct manager *manager, const char *text, bool isns,
			  const struct manager_reply *reply, struct fault *fault)
{
	char name[ISCSI_ADDRESS_TEXT_SIZE];
	struct removed_suggestions others = { 0 };
	struct iscsi_address address;
	const struct portal *portal;

	if (parse(text, isns, &address, fault) < 0)
		return -EINVAL;
	portal = portal_find(manager, &address);
	if (is_kind(portal, isns)) {
		const int code = reconcile_check_not_declared(portal->file,
							      isns ? "isns" : "portal",
							      portal->name, fault);

		if (code == 0)
			portal_remove(portal, reply);
		return code;
	}
	list_for_each(portal, &manager->discovery->portals, node)
		if (is_kind(portal, isns))
			removed_suggest(&others, portal->name);
	removed_reply_absent(manager, reply, noun(isns),
			     iscsi_address_format(&address, false, name), &others);
	return 0;
}

int manager_portal_remove(struct manager *manager, const char *portal,
			  const struct manager_reply *reply, struct fault *fault)
{
	return remove_by_name(manager, portal, false, reply, fault);
}

int manager_isns_remove(struct manager *manager, const char *server,
			const struct manager_reply *reply, struct fault *fault)
{
	return remove_by_name(manager, server, true, reply, fault);
}

/* ---- refreshing ---- */

static int refresh(struct manager *manager, const char *text, bool isns,
		   const struct manager_reply *reply, struct fault *fault)
{
	struct iscsi_address address = { 0 };
	struct command *command;
	struct portal *portal;

	if (text && parse(text, isns, &address, fault) < 0)
		return -EINVAL;
	if (text && !is_kind(portal_find(manager, &address), isns))
		return fault_set_cause(fault, not_found_cause(isns), -ENOENT, "%s %s not found",
				       noun(isns), text);
	command = command_new(manager, reply);
	list_for_each(portal, &manager->discovery->portals, node)
		if (is_kind(portal, isns) &&
		    (!text || iscsi_address_equal(&portal->address, &address)))
			portal_rediscover(portal, command);
	command_release(command);
	return 0;
}

int manager_portal_refresh(struct manager *manager, const char *portal,
			   const struct manager_reply *reply, struct fault *fault)
{
	return refresh(manager, portal, false, reply, fault);
}

int manager_isns_refresh(struct manager *manager, const char *server,
			 const struct manager_reply *reply, struct fault *fault)
{
	return refresh(manager, server, true, reply, fault);
}
