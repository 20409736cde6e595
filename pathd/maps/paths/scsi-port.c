/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Target ports whose disks the kernel provides without a login by pathd: those of other transports,
 * and the sessions of iscsid and of offload HBAs. The data plane reports the ports and their LUNs.
 * Otherwise they are handled like sessions.
 */
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/cleanup.h"
#include "maps/luns/luns.h"
#include "paths.h"
#include "util/log.h"
#include "util/memory.h"

/* ---- LUNs ---- */

void scsi_port_list(struct scsi_port *port)
{
	struct nexus *nexus = &port->nexus;
	cleanup(freep) uint64_t *luns = NULL;
	const size_t count = nexus_read_luns(nexus, &luns);

	if (count == 0) {
		scsi_port_remove(port, "no LUNs remain");
		return;
	}
	path_on_scan(nexus, luns, count);
	nexus_settle(nexus);
}

void scsi_port_remove(struct scsi_port *port, const char *why)
{
	path_on_scan(&port->nexus, NULL, 0);
	nexus_set_state(&port->nexus, MANAGER_SESSION_LOGGING_OUT, why);
	scsi_port_free(port);
}

struct scsi_port *scsi_port_find(struct manager *manager, const char *name)
{
	struct nexus *nexus;

	list_for_each(nexus, &manager->maps->nexuses, node)
		if (nexus->kind == NEXUS_SCSI && strcasecmp(nexus->target, name) == 0)
			return container_of(nexus, struct scsi_port, nexus);
	return NULL;
}

/* ---- sessions of iscsid and of offload HBAs ---- */

static void describe_session(const struct plane_found *found, struct hardware_session *out)
{
	const struct plane_session_names *names = &found->names;

	if (!found->driver[0])
		return;
	memcpy(out->driver, found->driver, sizeof(out->driver));
	memcpy(out->target_name, names->target_name, sizeof(out->target_name));
	if (iscsi_name_normalize(names->target_name, out->array_name, NULL) < 0)
		out->array_name[0] = '\0';
	memcpy(out->initiator_name, names->initiator_name, sizeof(out->initiator_name));
	memcpy(out->interface, names->interface, sizeof(out->interface));
	out->address = names->address;
	if (names->address.host[0])
		iscsi_address_format(&names->address, false, out->portal);
}

/* As for a session that is adopted from iscsid, the credentials stand for the authentication. */
static void describe_auth(const struct plane_found *found, struct nexus_auth *out)
{
	out->known = true;
	out->current = out->next = found->mutual_chap ? STORE_AUTH_MUTUAL
				   : found->chap      ? STORE_AUTH_CHAP
						      : STORE_AUTH_NONE;
}

/* ---- creation and destruction ---- */

static int adopt(struct scsi_port *port, struct fault *fault)
{
	struct manager *manager = port->nexus.manager;
	const struct plane_session_config config = {
		.session_id = port->nexus.id,
		.nexus = nexus_new_number(manager),
		.slots = manager->setup.config->session.queue_depth,
		.lun_slots = manager->setup.config->session.lun_queue_depth,
		.timers = manager->setup.config->session.timers,
	};
	int code = manager->setup.plane_ops->host->nexus_adopt(manager->plane, &config, port->key,
							       fault);

	if (code == 0)
		port->nexus.number = config.nexus;
	port->nexus.ever_connected |= code == 0;
	return code;
}

struct scsi_port *scsi_port_new(struct manager *manager, const struct plane_found *found)
{
	struct scsi_port *port = memory_new(sizeof(*port));
	struct fault fault = { 0 };

	snprintf(port->transport, sizeof(port->transport), "%s", found->transport);
	snprintf(port->name, sizeof(port->name), "%s", found->name);
	snprintf(port->address.host, sizeof(port->address.host), "%s", found->transport);
	port->key = found->key;
	port->nexus.transport = port->transport;
	port->nexus.target = port->name;
	describe_session(found, &port->session);
	port->nexus.initiator = port->session.initiator_name;
	port->nexus.portal = port->session.portal;
	port->nexus.interface = port->session.interface;
	port->nexus.address = &port->address;
	if (nexus_init(manager, &port->nexus, NEXUS_SCSI, 0, &fault) == 0 &&
	    adopt(port, &fault) == 0) {
		if (nexus_is_iscsid_session(&port->nexus))
			describe_auth(found, &port->nexus.auth);
		nexus_bring_up(&port->nexus);
		return port;
	}
	log_line(LOG_LEVEL_WARNING, "cannot use the disks of %s %s: %s", found->transport,
		 found->name, fault.text);
	scsi_port_free(port);
	return NULL;
}

/* The new nexus number makes the paths wait for a probe and a check of their reservation key. */
static void reconnect(struct scsi_port *port)
{
	struct nexus *nexus = &port->nexus;
	const uint32_t number = nexus->number;
	struct fault fault = { 0 };

	nexus->number = 0;
	nexus_take_down(nexus);
	nexus_set_state(nexus, MANAGER_SESSION_RECONNECTING, "iscsid is logging in again");
	if (adopt(port, &fault) == 0) {
		nexus_bring_up(nexus);
		return;
	}
	nexus->number = number; /* the data plane must discard the port */
	scsi_port_remove(port, fault.text);
}

void scsi_port_on_found(struct manager *manager, const struct plane_found *found)
{
	struct nexus *nexus;

	list_for_each(nexus, &manager->maps->nexuses, node) {
		struct scsi_port *port = container_of(nexus, struct scsi_port, nexus);

		if (nexus->kind == NEXUS_SCSI && port->key == found->key) {
			reconnect(port);
			return;
		}
	}
	scsi_port_new(manager, found);
}

/* The data plane reports the port again when it has LUNs again. */
void scsi_port_free(struct scsi_port *port)
{
	struct manager *manager = port->nexus.manager;

	if (port->nexus.number != 0 && !manager->life.closing)
		manager->setup.plane_ops->host->session_discard(manager->plane, port->nexus.id);
	port->nexus.number = 0;
	nexus_clear(&port->nexus);
	free(port);
}
