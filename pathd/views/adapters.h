/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Offload HBAs and the sessions of iscsid. The daemon shows them, but does not log in. */
#pragma once

#include "maps/maps.h"

enum adapter_target_kind {
	ADAPTER_FLASH_ENTRY,
	ADAPTER_SESSION_UP,
	ADAPTER_SESSION_FAILED,
};

/** A portal of a target that another initiator has stored in flash memory, or is using. */
struct adapter_target {
	char name[ISCSI_NAME_SIZE];   /* normalized */
	struct iscsi_address address; /* ->host is "" if it is not known */
	char mechanism[48];           /* "flash:host3", "session:host3" or "session:iser" */
	enum adapter_target_kind kind;
};

/** The flash entries, followed by the sessions. The caller frees ->all. */
struct adapter_targets {
	struct adapter_target *all;
	size_t count;
};

/** Reads sysfs. */
struct adapter_targets adapter_targets_read(struct manager *manager);

/** True if @index is the first entry of @list with its target name. */
bool adapter_target_is_first(const struct adapter_targets *list, size_t index);

/** Count the targets that only other initiators know. Reads sysfs. */
size_t adapter_count_exclusive_targets(struct manager *manager);

/** Get the adapter of a nexus: "sw0", "iser", "iscsid", or a SCSI host such as "host3". */
void nexus_adapter(const struct nexus *nexus, char name[32]);

/**
 * adapter_check_login - refuse a login that another initiator must perform.
 * @adapter: the requested HBA, or NULL. With NULL, a target that is known only from flash memory or
 *   from iscsid's or offload sessions is refused, unless @portal is set.
 * @portal: the first requested portal, or NULL
 *
 * Returns 0, or -EOPNOTSUPP in @fault with the iscsiadm command that performs the login.
 */
int adapter_check_login(struct manager *manager, const char *target, const char *adapter,
			const char *portal, struct fault *fault);
