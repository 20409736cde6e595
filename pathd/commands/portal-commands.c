/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Commands that add, remove and refresh discovery portals and iSNS servers. A change is stored
 * before it takes effect.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "core/removed.h"
#include "internal.h"
#include "pathd/isns.h"

/* Returns -EEXIST if @portal, which may be NULL, is not of the kind that @isns selects. */
static int portal_check_kind(const struct portal *portal, bool isns, struct fault *fault)
{
	if (!portal || (portal->isns != NULL) == isns)
		return 0;
	return fault_set(fault, -EEXIST,
			 "%s already exists as %s; remove it first with `pathctl %s remove`",
			 portal->name, isns ? "a discovery portal" : "an iSNS server",
			 isns ? "portal" : "isns");
}

/* A portal change that waits for the state database. */
struct portal_change {
	struct manager *manager;
	struct store_portal stored;
	bool transient;
	struct command *command;
};

static void on_added(void *owner, int code, const struct fault *fault)
{
	struct portal_change *change = owner;
	struct manager *manager = change->manager;
	struct portal *portal = NULL;

	if (code == 0) {
		portal = portal_find(manager, &change->stored.address);
		if (portal) {
			portal->options = change->stored.options;
			memcpy(portal->file, change->stored.file, sizeof(portal->file));
			sessions_inherit(manager);
		} else {
			portal = portal_new(manager, &change->stored, false);
		}
	}
	if (code < 0) {
		command_fail(change->command, fault);
	} else if (!portal) {
		command_fail(change->command,
			     &(struct fault){ .code = -ENOMEM,
					      .text = "cannot add the portal: out of memory" });
	} else {
		portal->transient = change->transient;
		portal_rediscover(portal, change->command);
	}
	command_release(change->command);
	free(change);
}

/*
 * Prepares the update of an existing portal. A configuration file specifies all options, a command
 * only those that change. Returns true if the portal must be stored again.
 */
static bool prepare_update(struct portal *portal, const struct manager_login_options *given,
			   struct portal_change *change)
{
	const bool by_file = change->stored.file[0];
	bool changes;

	if (!by_file)
		options_keep_omitted(&change->stored.options, given, &portal->options);
	changes = by_file ||
		  !options_same(portal->manager, &change->stored.options, &portal->options);
	command_part(change->command, portal->name, changes ? "options updated" : "already exists",
		     NULL);
	if (!by_file)
		memcpy(change->stored.file, portal->file, sizeof(portal->file));
	change->transient = change->transient && portal->transient;
	return changes || portal->transient != change->transient;
}

int manager_portal_add(struct manager *manager, const char *portal,
		       const struct manager_login_options *options,
		       const struct manager_reply *reply, struct fault *fault)
{
	cleanup(freep) struct portal_change *change = calloc(1, sizeof(*change));
	struct store_change put = { .kind = STORE_PUT_PORTAL };
	struct portal *found;
	int code;

	if (!change)
		return fault_set(fault, -ENOMEM, "cannot add the portal: out of memory");
	change->manager = manager;
	change->transient = options && options->transient;
	code = iscsi_address_parse(portal, &change->stored.address, fault);
	if (code < 0)
		return code;
	change->stored.address.has_tag = false;
	change->stored.address.tag = 0;
	if (options && options->file)
		snprintf(change->stored.file, sizeof(change->stored.file), "%s", options->file);
	found = portal_find(manager, &change->stored.address);
	if (portal_check_kind(found, false, fault) < 0)
		return -EEXIST;
	if (!found && iscsi_address_check(&change->stored.address, fault) < 0)
		return -EINVAL;
	if (found)
		change->stored.address = found->address;
	if (found && found->file[0] && options && !options->file &&
	    (options->has_auth || options->values.given != 0))
		return reconcile_check_not_declared(found->file, "the portal", fault);
	code = options_from_login(manager, options, &change->stored.options, fault);
	if (code == 0)
		code = command_new(manager, reply, &change->command, fault);
	if (code < 0)
		return code;
	if ((found && !prepare_update(found, options, change)) || change->transient) {
		on_added(take(change), 0, NULL);
		return 0;
	}
	put.portal = change->stored;
	code = manager_store(manager, &put, 1, on_added, change, fault);
	if (code < 0)
		command_discard(change->command);
	else
		take(change);
	return code;
}

static void on_removed(void *owner, int code, const struct fault *fault)
{
	struct portal_change *change = owner;
	struct portal *portal = portal_find(change->manager, &change->stored.address);

	if (code < 0) {
		command_fail(change->command, fault);
	} else if (portal) {
		removed_note(change->manager, portal->isns ? "iSNS server" : "portal",
			     portal->name);
		if (portal->isns)
			isns_server_deregister(portal);
		portal_free(portal);
	}
	command_release(change->command);
	free(change);
}

static struct portal *find_by_text(struct manager *manager, const char *text, struct fault *fault)
{
	struct iscsi_address address;
	struct portal *portal;

	if (iscsi_address_parse(text, &address, fault) < 0)
		return NULL;
	portal = portal_find(manager, &address);
	if (portal && !portal->isns)
		return portal;
	fault_set_cause(fault, CAUSE_PORTAL_NOT_FOUND, -ENOENT, "portal %s not found", text);
	return NULL;
}

int portal_remove(const struct portal *portal, const struct manager_reply *reply,
		  struct fault *fault)
{
	struct manager *manager = portal->manager;
	struct store_change removal = { .kind = STORE_REMOVE_PORTAL };
	cleanup(freep) struct portal_change *change = calloc(1, sizeof(*change));
	int code;

	if (!change)
		return fault_set(fault, -ENOMEM, "cannot remove the portal: out of memory");
	change->manager = manager;
	change->stored.address = portal->address;
	code = command_new(manager, reply, &change->command, fault);
	if (code < 0)
		return code;
	removal.portal = change->stored;
	code = manager_store(manager, &removal, 1, on_removed, change, fault);
	if (code < 0)
		command_discard(change->command);
	else
		take(change);
	return code;
}

/* Replies to the removal of a portal that does not exist. */
static int reply_not_found(struct manager *manager, const char *text,
			   const struct manager_reply *reply, struct fault *fault)
{
	char name[ISCSI_ADDRESS_TEXT_SIZE];
	struct removed_suggestions others = { 0 };
	struct iscsi_address address;
	const struct portal *portal;

	if (iscsi_address_parse(text, &address, fault) < 0)
		return -EINVAL;
	list_for_each(portal, &manager->portals, node)
		if (!portal->isns)
			removed_suggest(&others, portal->name);
	return removed_reply(manager, reply, "portal", iscsi_address_format(&address, false, name),
			     &others, CAUSE_PORTAL_NOT_FOUND, fault);
}

int manager_portal_remove(struct manager *manager, const char *portal,
			  const struct manager_reply *reply, struct fault *fault)
{
	struct fault own = { 0 };
	const struct portal *found = find_by_text(manager, portal, &own);

	if (!found && own.code == -ENOENT)
		return reply_not_found(manager, portal, reply, fault);
	if (!found && fault)
		*fault = own;
	if (!found)
		return own.code;
	if (reconcile_check_not_declared(found->file, "the portal", fault) < 0)
		return -EPERM;
	return portal_remove(found, reply, fault);
}

int manager_portal_refresh(struct manager *manager, const char *portal,
			   const struct manager_reply *reply, struct fault *fault)
{
	struct portal *only = NULL;
	struct fault own = { 0 };
	struct command *command;
	struct portal *each;
	int code;

	if (portal) {
		only = find_by_text(manager, portal, fault ? fault : &own);
		if (!only)
			return fault ? fault->code : own.code;
	}
	code = command_new(manager, reply, &command, fault);
	if (code < 0)
		return code;
	list_for_each(each, &manager->portals, node) {
		if (only ? each == only : !each->isns)
			portal_rediscover(each, command);
	}
	command_release(command);
	return 0;
}

/* ---- iSNS servers ---- */

struct server_change {
	struct manager *manager;
	struct store_portal stored;
	bool transient;
	struct command *command;
};

static struct portal *find_server(struct manager *manager, const struct iscsi_address *address)
{
	struct portal *portal = portal_find(manager, address);

	return portal && portal->isns ? portal : NULL;
}

static void on_server_added(void *owner, int code, const struct fault *fault)
{
	cleanup(freep) struct server_change *change = owner;
	struct portal *portal = portal_find(change->manager, &change->stored.address);
	struct fault own = { .code = -ENOMEM, .text = "cannot add the iSNS server: out of memory" };

	if (code == 0 && !portal)
		portal = portal_new(change->manager, &change->stored, true);
	if (code < 0 || !portal || portal_check_kind(portal, true, &own) < 0) {
		command_fail(change->command, code < 0 ? fault : &own);
	} else {
		memcpy(portal->file, change->stored.file, sizeof(portal->file));
		portal->transient = change->transient;
		portal_rediscover(portal, change->command);
	}
	command_release(change->command);
}

int manager_isns_add(struct manager *manager, const char *server, const char *file, bool transient,
		     const struct manager_reply *reply, struct fault *fault)
{
	cleanup(freep) struct server_change *change = calloc(1, sizeof(*change));
	struct store_change put = { .kind = STORE_PUT_ISNS_SERVER };
	const struct portal *found;
	int code;

	if (!change)
		return fault_set(fault, -ENOMEM, "cannot add the iSNS server: out of memory");
	if (manager->setup.early)
		return fault_set(fault, -EPERM,
				 "the early-boot instance of pathd does not support iSNS; "
				 "try again after the main daemon has started");
	if (isns_address_parse(server, &put.portal.address, fault) < 0 ||
	    iscsi_address_check(&put.portal.address, fault) < 0)
		return -EINVAL;
	found = portal_find(manager, &put.portal.address);
	code = portal_check_kind(found, true, fault);
	if (code == 0)
		code = command_new(manager, reply, &change->command, fault);
	if (code < 0)
		return code;
	snprintf(put.portal.file, sizeof(put.portal.file), "%s",
		 file    ? file
		 : found ? found->file
			 : "");
	change->manager = manager;
	change->stored = put.portal;
	change->transient = transient && (!found || found->transient);
	if (found)
		command_part(change->command, found->name, "already exists", NULL);
	if (change->transient) {
		on_server_added(take(change), 0, NULL);
		return 0;
	}
	code = manager_store(manager, &put, 1, on_server_added, change, fault);
	if (code < 0)
		command_discard(change->command);
	else
		take(change);
	return code;
}

int manager_isns_remove(struct manager *manager, const char *server,
			const struct manager_reply *reply, struct fault *fault)
{
	char name[ISCSI_ADDRESS_TEXT_SIZE];
	struct removed_suggestions others = { 0 };
	struct iscsi_address address;
	const struct portal *portal;

	if (isns_address_parse(server, &address, fault) < 0)
		return -EINVAL;
	portal = find_server(manager, &address);
	if (portal && reconcile_check_not_declared(portal->file, "the iSNS server", fault) < 0)
		return -EPERM;
	if (portal)
		return portal_remove(portal, reply, fault);
	list_for_each(portal, &manager->portals, node)
		if (portal->isns)
			removed_suggest(&others, portal->name);
	return removed_reply(manager, reply, "iSNS server",
			     iscsi_address_format(&address, false, name), &others,
			     CAUSE_ISNS_SERVER_NOT_FOUND, fault);
}

int manager_isns_refresh(struct manager *manager, const char *server,
			 const struct manager_reply *reply, struct fault *fault)
{
	struct iscsi_address address = { 0 };
	struct command *command;
	struct portal *portal;
	int code;

	if (server && isns_address_parse(server, &address, fault) < 0)
		return -EINVAL;
	if (server && !find_server(manager, &address))
		return fault_set_cause(fault, CAUSE_ISNS_SERVER_NOT_FOUND, -ENOENT,
				       "iSNS server %s not found", server);
	code = command_new(manager, reply, &command, fault);
	if (code < 0)
		return code;
	list_for_each(portal, &manager->portals, node)
		if (portal->isns && (!server || iscsi_address_equal(&portal->address, &address)))
			portal_rediscover(portal, command);
	command_release(command);
	return 0;
}
