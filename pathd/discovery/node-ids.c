/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The cluster ID and node ID, from which the reservation key is built, and the boot ID of the host.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "discovery.h"
#include "pathd/cause.h"
#include "pathd/reservation-key.h"
#include "util/log.h"
#include "host/machine.h"

static void find_ids(const struct manager *manager, struct manager_node_ids *out)
{
	const struct config_reservation *config = &manager->setup.config->reservation;
	const struct store_node *stored = &manager->node.stored;

	*out = (struct manager_node_ids){
		.cluster_id = config->cluster_id ? config->cluster_id : stored->cluster_id,
		.node_id = config->node_id ? config->node_id : stored->node_id,
	};
	if (out->cluster_id == 0 || out->node_id == 0)
		out->source = MANAGER_IDS_NONE;
	else if (config->cluster_id && config->node_id)
		out->source = MANAGER_IDS_CONFIGURED;
	else
		out->source = node_follows_corosync(manager) ? MANAGER_IDS_COROSYNC
							     : MANAGER_IDS_STORED;
}

/*
 * Only warns. Registered keys are changed only by command, because peers identify the node by them.
 */
static void warn_key_changed(struct manager *manager, uint64_t before)
{
	char old_key[RESERVATION_KEY_TEXT_SIZE], new_key[RESERVATION_KEY_TEXT_SIZE];
	const struct map_record *record;
	size_t registered = 0;

	list_for_each(record, &manager->maps->records, node)
		registered += record->reservation.intent == DSM_RESERVATION_REGISTERED;
	if (registered == 0)
		return;
	reservation_key_format(before, old_key);
	reservation_key_format(manager->node.key, new_key);
	origin_state_event(
		&manager->node.origin, EVENT_RESERVATION_KEY_CHANGED, MANAGER_EVENT_WARNING,
		old_key, new_key,
		"the reservation key changed; %zu maps use the previous key until you run "
		"`pathctl pr rekey --all`",
		registered);
}

void node_ids_read(struct manager *manager)
{
	struct manager_node_ids *ids = &manager->node.ids;
	const uint64_t before = manager->node.key;
	struct map *map;

	find_ids(manager, ids);
	manager->node.key = ids->cluster_id && ids->node_id
				    ? reservation_key(ids->cluster_id, ids->node_id)
				    : 0;
	if (before != 0 && manager->node.key != before)
		warn_key_changed(manager, before);
	list_for_each(map, &manager->maps->all, node)
		map_touch(map);
}

void node_ids_load(struct manager *manager)
{
	if (!machine_read_boot(manager->node.boot_id, sizeof(manager->node.boot_id)))
		log_line(LOG_LEVEL_WARNING,
			 "cannot read the kernel's boot_id, so reboots are not detected: if "
			 "this node is fenced, it remains marked as fenced after a reboot");
	node_ids_read(manager);
}
