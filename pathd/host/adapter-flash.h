/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The targets that iSCSI offload HBAs store in their flash memory, and log in to by themselves. */
#pragma once

#include <stdint.h>

#include "pathd/iscsi-name.h"

struct flash_target {
	char name[ISCSI_NAME_SIZE];   /* as stored */
	struct iscsi_address address; /* ->host is "" if the entry has none */
	uint32_t host;                /* the HBA's SCSI host number */
	uint32_t entry;               /* index in its flash memory */
};

/**
 * flash_visit_targets - call @visit for each entry of /sys/bus/iscsi_flashnode that has a target name.
 * @root: prepended to /sys; "" except in tests
 *
 * Reads only the driver's copy in kernel memory, and never the secrets.
 */
void flash_visit_targets(const char *root,
			 void (*visit)(void *owner, const struct flash_target *target),
			 void *owner);
