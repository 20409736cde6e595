/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Deferred deletion of the devices of LUNs that were unmapped or replaced. The data plane deletes a
 * device only after the tables that used it have been republished. A replacement LUN is probed only
 * after that, so that it gets a new device.
 */
#include <stdlib.h>

#include "util/log.h"
#include "util/memory.h"
#include "luns.h"

struct lun_deletion {
	struct list node; /* in manager->maps->lun_deletions */
	uint32_t nexus_id;
	uint64_t lun;
	bool replaced;
};

void lun_deletion_schedule(struct nexus *nexus, uint64_t lun, bool replaced)
{
	struct lun_deletion *deletion = memory_new(sizeof(*deletion));

	deletion->nexus_id = nexus->id;
	deletion->lun = lun;
	deletion->replaced = replaced;
	list_append(&nexus->manager->maps->lun_deletions, &deletion->node);
	manager_settle_soon(nexus->manager);
}

bool lun_deletion_is_pending(const struct nexus *nexus, uint64_t lun)
{
	const struct lun_deletion *deletion;

	list_for_each(deletion, &nexus->manager->maps->lun_deletions, node)
		if (deletion->nexus_id == nexus->id && deletion->lun == lun)
			return true;
	return false;
}

/* Returns the nexus if the LUN needs a new path, otherwise NULL. */
static struct nexus *run_deletion(struct manager *manager, const struct lun_deletion *deletion)
{
	const struct plane_host_ops *host = manager->setup.plane_ops->host;
	struct nexus *nexus = nexus_by_id(manager, deletion->nexus_id);

	if (!nexus || path_at(nexus, deletion->lun))
		return NULL; /* the session was removed with all its LUNs, or this LUN is back */
	if (host)
		host->lun_delete(manager->plane, deletion->nexus_id, deletion->lun);
	return deletion->replaced && nexus->number != 0 ? nexus : NULL;
}

struct nexus *lun_deletions_run(struct manager *manager, uint64_t *replaced_lun)
{
	for (struct lun_deletion *deletion;
	     (deletion = list_pop(&manager->maps->lun_deletions, struct lun_deletion, node));) {
		struct nexus *nexus = run_deletion(manager, deletion);

		*replaced_lun = deletion->lun;
		free(deletion);
		if (nexus)
			return nexus;
	}
	return NULL;
}

void lun_deletions_free(struct manager *manager)
{
	for (struct lun_deletion *deletion;
	     (deletion = list_pop(&manager->maps->lun_deletions, struct lun_deletion, node));)
		free(deletion);
}
