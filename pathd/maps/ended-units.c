/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Deferred deletion of the devices of LUNs that were unmapped or replaced. The data plane deletes a
 * device only after the tables that used it have been republished. A replacement LUN is probed only
 * after that, so that it gets a new device.
 */
#include <stdlib.h>

#include "maps.h"
#include "pathd/log.h"

struct ended_unit {
	struct list node; /* in manager->ended_units */
	uint32_t nexus_id;
	uint64_t lun;
	bool replaced;
};

void unit_ended(struct nexus *nexus, uint64_t lun, bool replaced)
{
	struct ended_unit *unit = calloc(1, sizeof(*unit));

	if (!unit) {
		log_line(LOG_LEVEL_ERROR, "session %u: no memory to end a unit", nexus->id);
		return;
	}
	unit->nexus_id = nexus->id;
	unit->lun = lun;
	unit->replaced = replaced;
	list_append(&nexus->manager->ended_units, &unit->node);
	manager_settle_soon(nexus->manager);
}

bool unit_is_ending(const struct nexus *nexus, uint64_t lun)
{
	const struct ended_unit *unit;

	list_for_each(unit, &nexus->manager->ended_units, node)
		if (unit->nexus_id == nexus->id && unit->lun == lun)
			return true;
	return false;
}

static void end_unit(struct manager *manager, const struct ended_unit *unit)
{
	const struct plane_ops *ops = manager->setup.plane_ops;
	struct nexus *nexus = nexus_by_id(manager, unit->nexus_id);

	if (!nexus || path_at(nexus, unit->lun))
		return; /* the session was removed with all its LUNs, or this LUN is back */
	if (ops->unit_forget)
		ops->unit_forget(manager->plane, unit->nexus_id, unit->lun);
	if (unit->replaced && nexus->number != 0)
		path_found(nexus, unit->lun);
}

void units_end(struct manager *manager)
{
	while (!list_empty(&manager->ended_units)) {
		struct ended_unit *unit =
			list_first(&manager->ended_units, struct ended_unit, node);

		list_remove(&unit->node);
		end_unit(manager, unit);
		free(unit);
	}
}

void units_free(struct manager *manager)
{
	while (!list_empty(&manager->ended_units)) {
		struct ended_unit *unit =
			list_first(&manager->ended_units, struct ended_unit, node);

		list_remove(&unit->node);
		free(unit);
	}
}
