/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Distinguishes the sessions of iscsid and of offload HBAs from other ports, and names them. */
#include <string.h>

#include "paths.h"

const struct scsi_port *nexus_hardware_session(const struct nexus *nexus)
{
	const struct scsi_port *port = container_of(nexus, const struct scsi_port, nexus);

	return nexus->kind == NEXUS_SCSI && port->session.driver[0] ? port : NULL;
}

bool nexus_is_iscsid_session(const struct nexus *nexus)
{
	const struct scsi_port *port = nexus_hardware_session(nexus);

	return port && (strcmp(port->session.driver, "tcp") == 0 ||
			strcmp(port->session.driver, "iser") == 0);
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
