/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Target ports of transports other than iSCSI, whose disks the kernel provides without a login by
 * pathd. The data plane reports the ports and their LUNs. Otherwise they are handled like sessions.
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

/* ---- iSER and offload sessions ---- */

const struct scsi_port *nexus_hardware_session(const struct nexus *nexus)
{
	const struct scsi_port *port = container_of(nexus, const struct scsi_port, nexus);

	return nexus->kind == NEXUS_SCSI && port->session.driver[0] ? port : NULL;
}

const char *nexus_shown_target(const struct nexus *nexus)
{
	const struct scsi_port *port = nexus_hardware_session(nexus);

	return port && port->session.target_name[0] ? port->session.target_name : nexus->target;
}

const char *nexus_shown_transport(const struct nexus *nexus)
{
	const struct scsi_port *port = nexus_hardware_session(nexus);

	return port ? port->session.driver : nexus->transport;
}

static void describe_session(const struct plane_found *found, struct hardware_session *out)
{
	const struct plane_session_names *names = &found->names;

	if (!found->driver[0])
		return;
	memcpy(out->driver, found->driver, sizeof(out->driver));
	memcpy(out->target_name, names->target_name, sizeof(out->target_name));
	memcpy(out->initiator_name, names->initiator_name, sizeof(out->initiator_name));
	memcpy(out->interface, names->interface, sizeof(out->interface));
	out->address = names->address;
	if (names->address.host[0])
		iscsi_address_format(&names->address, false, out->portal);
}

/* ---- creation and destruction ---- */

static int adopt(struct scsi_port *port, uint32_t key, struct fault *fault)
{
	struct manager *manager = port->nexus.manager;
	const struct plane_session_config config = {
		.session_id = port->nexus.id,
		.nexus = nexus_new_number(manager),
		.slots = manager->setup.config->session.queue_depth,
		.lun_slots = manager->setup.config->session.lun_queue_depth,
		.timers = manager->setup.config->session.timers,
	};
	int code = manager->setup.plane_ops->host->nexus_adopt(manager->plane, &config, key, fault);

	if (code == 0)
		port->nexus.number = config.nexus;
	port->nexus.ever_connected = code == 0;
	return code;
}

struct scsi_port *scsi_port_new(struct manager *manager, const struct plane_found *found)
{
	struct scsi_port *port = memory_new(sizeof(*port));
	struct fault fault = { 0 };

	snprintf(port->transport, sizeof(port->transport), "%s", found->transport);
	snprintf(port->name, sizeof(port->name), "%s", found->name);
	snprintf(port->address.host, sizeof(port->address.host), "%s", found->transport);
	port->nexus.transport = port->transport;
	port->nexus.target = port->name;
	describe_session(found, &port->session);
	port->nexus.portal = port->session.portal;
	port->nexus.interface = port->session.interface;
	port->nexus.address = &port->address;
	if (nexus_init(manager, &port->nexus, NEXUS_SCSI, 0, &fault) == 0 &&
	    adopt(port, found->key, &fault) == 0) {
		nexus_bring_up(&port->nexus);
		return port;
	}
	log_line(LOG_LEVEL_WARNING, "cannot use the disks of %s %s: %s", found->transport,
		 found->name, fault.text);
	scsi_port_free(port);
	return NULL;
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
