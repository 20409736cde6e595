/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "adapters.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "pathd/cause.h"
#include "host/adapter-flash.h"
#include "maps/paths/paths.h"
#include "sessions/sessions.h"
#include "util/memory.h"

void nexus_adapter(const struct nexus *nexus, char name[32])
{
	const struct manager *manager = nexus->manager;

	if (nexus->kind == NEXUS_ISCSI)
		strcpy(name, login_adapters[container_of(nexus, const struct session, nexus)
						    ->identity.adapter]);
	else if (strcmp(nexus_shown_transport(nexus), "iser") == 0)
		strcpy(name, "iser"); /* it has a SCSI host for each session */
	else if (nexus_is_iscsid_session(nexus))
		strcpy(name, "iscsid");
	else
		manager->setup.plane_ops->host->session_device(manager->plane, nexus->id, name);
}

/* ---- targets ---- */

static void visit_flash(const struct manager *manager,
			void (*visit)(void *owner, const struct flash_target *target), void *owner)
{
	if (manager->setup.sysfs_root)
		flash_visit_targets(manager->setup.sysfs_root, visit, owner);
}

static struct adapter_target *add_target(struct adapter_targets *list, const char *name,
					 const struct iscsi_address *address)
{
	struct adapter_target added = { .address = *address, .kind = ADAPTER_FLASH_ENTRY };
	struct adapter_target *grown;

	if (iscsi_name_normalize(name, added.name, NULL) < 0)
		return NULL;
	grown = memory_resize(list->all, list->count + 1, sizeof(*grown));
	list->all = grown;
	grown[list->count] = added;
	return &grown[list->count++];
}

static void add_flash_target(void *owner, const struct flash_target *flash)
{
	struct adapter_target *target = add_target(owner, flash->name, &flash->address);

	if (target)
		snprintf(target->mechanism, sizeof(target->mechanism), "flash:host%u", flash->host);
}

static void add_session(struct adapter_targets *list, const struct scsi_port *port)
{
	struct adapter_target *target = add_target(list, port->session.target_name,
						   &port->session.address);
	char adapter[32];

	if (!target)
		return;
	nexus_adapter(&port->nexus, adapter);
	snprintf(target->mechanism, sizeof(target->mechanism), "session:%s", adapter);
	target->kind = nexus_port_has_failed(&port->nexus) ? ADAPTER_SESSION_FAILED
							   : ADAPTER_SESSION_UP;
}

struct adapter_targets adapter_targets_read(struct manager *manager)
{
	struct adapter_targets list = { 0 };
	const struct nexus *nexus;

	visit_flash(manager, add_flash_target, &list);
	list_for_each(nexus, &manager->maps->nexuses, node)
		if (nexus_hardware_session(nexus))
			add_session(&list, nexus_hardware_session(nexus));
	return list;
}

bool adapter_target_is_first(const struct adapter_targets *list, size_t index)
{
	for (size_t i = 0; i < index; i++)
		if (strcmp(list->all[i].name, list->all[index].name) == 0)
			return false;
	return true;
}

static bool is_known_to_pathd(struct manager *manager, const char *name)
{
	const struct target *target = target_find(manager, name);

	return target && !target_is_hidden(target);
}

size_t adapter_count_exclusive_targets(struct manager *manager)
{
	const struct adapter_targets list = adapter_targets_read(manager);
	size_t count = 0;

	for (size_t i = 0; i < list.count; i++)
		count += adapter_target_is_first(&list, i) &&
			 !is_known_to_pathd(manager, list.all[i].name);
	free(list.all);
	return count;
}

/* ---- logins ---- */

struct flash_search {
	const char *target;
	const char *adapter; /* NULL: any */
	bool found;
	uint32_t host, entry; /* valid with ->found */
};

static void match_flash_target(void *owner, const struct flash_target *flash)
{
	struct flash_search *search = owner;
	char adapter[32];

	snprintf(adapter, sizeof(adapter), "host%u", flash->host);
	if (search->found || strcasecmp(flash->name, search->target) != 0 ||
	    (search->adapter && strcmp(search->adapter, adapter) != 0))
		return;
	search->found = true;
	search->host = flash->host;
	search->entry = flash->entry;
}

static int check_hardware_sessions(struct manager *manager, const char *target, struct fault *fault)
{
	const struct nexus *nexus;

	list_for_each(nexus, &manager->maps->nexuses, node)
		if (nexus_hardware_session(nexus) &&
		    strcasecmp(nexus_shown_target(nexus), target) == 0)
			return fault_set_cause(
				fault, CAUSE_ADAPTER_LOGIN, -EOPNOTSUPP,
				"cannot log in to a target that is known only from %s sessions; run "
				"`iscsiadm -m node -T %s --login`, or `pathctl portal add ADDRESS` "
				"to discover its TCP portals",
				nexus_shown_transport(nexus), nexus_shown_target(nexus));
	return 0;
}

int adapter_check_login(struct manager *manager, const char *target, const char *adapter,
			const char *portal, struct fault *fault)
{
	struct flash_search search = { .target = target, .adapter = adapter };
	unsigned int host;

	if (!adapter && (portal || is_known_to_pathd(manager, target)))
		return 0;
	visit_flash(manager, match_flash_target, &search);
	if (search.found)
		return fault_set_cause(fault, CAUSE_ADAPTER_LOGIN, -EOPNOTSUPP,
				       "pathd cannot log in to a flash node of adapter host%u; run "
				       "`iscsiadm -m host -H %u -C flashnode -x %u -o login`",
				       search.host, search.host, search.entry);
	if (!adapter)
		return check_hardware_sessions(manager, target, fault);
	/* open-iscsi names an HBA port by an interface record, not by its SCSI host. */
	return fault_set_cause(
		fault, CAUSE_ADAPTER_LOGIN, -EOPNOTSUPP,
		"cannot log in through adapter %.40s; run `iscsiadm -m node -T %s%s%s -I %s --login`",
		adapter, target, portal ? " -p " : "", portal ?: "",
		sscanf(adapter, "host%u", &host) == 1 ? "IFACE" : adapter);
}
