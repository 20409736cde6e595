/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Commands that add, remove and refresh iSNS servers. A change is stored before it takes effect. */
#include <errno.h>

#include "base/cleanup.h"
#include "core/removed.h"
#include "pathd/cause.h"
#include "pathd/isns.h"
#include "sessions/sessions.h"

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

static void on_added(void *owner, int code, const struct fault *fault)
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
		on_added(take(change), 0, NULL);
		return 0;
	}
	code = manager_store(manager, &put, 1, on_added, change, fault);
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
