/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Decides when this node must reboot before it registers again. Another node may have taken over
 * its LUNs, and no search can find every program, mount and cache that still has their old data.
 */
#include <string.h>

#include "internal.h"

static bool is_this_boot(const struct dsm_cluster *cluster,
			 const struct dsm_reservation_record *record)
{
	return strcmp(record->boot_id, cluster->boot_id) == 0;
}

enum dsm_reboot reboot_reason_of(const struct dsm_cluster *cluster,
				 const struct dsm_reservation_record *record)
{
	const bool key_is_gone = record->intent == DSM_RESERVATION_LOST ||
				 record->intent == DSM_RESERVATION_DUPLICATE_ID;

	if (!is_this_boot(cluster, record))
		return DSM_REBOOT_NONE;
	if (record->intent == DSM_RESERVATION_FENCED)
		return DSM_REBOOT_FENCED;
	return key_is_gone && record->confirmed ? DSM_REBOOT_KEYS_LOST : DSM_REBOOT_NONE;
}

/* Until a returning node has opened a LUN, a preempt there only completes an earlier fence. */
static bool may_have_opened(const struct dsm_cluster *cluster, const struct dsm_cluster_lun *lun)
{
	for (uint64_t slots = lun->queued; slots != 0; slots &= slots - 1)
		if (cluster->commands[__builtin_ctzll(slots)]->readmits)
			return false;
	return cluster->was_member;
}

static enum dsm_reboot reason_on_lun(const struct dsm_cluster *cluster,
				     const struct dsm_cluster_lun *lun)
{
	struct dsm_reservation_view view;

	if (!lun->pr || lun->leaving || lun->scsi2)
		return DSM_REBOOT_NONE;
	dsm_reservation_view(lun->pr, &view);
	if (!cluster->has_arbiter || lun == cluster->arbiter)
		return reboot_reason_of(cluster, view.record);
	if (view.record->use == DSM_USE_PREEMPTED && may_have_opened(cluster, lun))
		return reboot_reason_of(cluster, view.record);
	if (lun->was_plain && view.record->intent == DSM_RESERVATION_NEW &&
	    dsm_membership_is_out(cluster->membership))
		return DSM_REBOOT_DISK_ADDED;
	return DSM_REBOOT_NONE;
}

/* The records still show the reason until the request has registered this node. */
static bool is_overridden(const struct dsm_cluster *cluster)
{
	return cluster->arbiter && cluster->arbiter->command &&
	       cluster->arbiter->command->without_reboot;
}

void reboot_check_lun(struct dsm_cluster *cluster, const struct dsm_cluster_lun *lun)
{
	if (cluster->has_arbiter && !is_overridden(cluster))
		dsm_cluster_require_reboot(cluster, reason_on_lun(cluster, lun));
}

void dsm_cluster_require_reboot(struct dsm_cluster *cluster, enum dsm_reboot reason)
{
	if (reason <= cluster->reboot)
		return;
	cluster->reboot = reason;
	cluster_reconfigure_luns(cluster);
}

void dsm_cluster_waive_reboot(struct dsm_cluster *cluster)
{
	if (cluster->reboot == DSM_REBOOT_NONE)
		return;
	cluster->reboot = DSM_REBOOT_NONE;
	cluster_reconfigure_luns(cluster);
}

enum dsm_reboot dsm_cluster_reboot_reason(const struct dsm_cluster *cluster,
					  const struct dsm_cluster_lun *lun)
{
	enum dsm_reboot reason = cluster->reboot;

	if (cluster->has_arbiter)
		return reason;
	if (lun)
		return MAX_OF(reason, reason_on_lun(cluster, lun));
	list_for_each(lun, &cluster->luns, node)
		reason = MAX_OF(reason, reason_on_lun(cluster, lun));
	return reason;
}

const char *dsm_reboot_text(enum dsm_reboot reason)
{
	static const char *const texts[] = {
		[DSM_REBOOT_NONE] = "",
		[DSM_REBOOT_KEYS_LOST] =
			"this node must reboot: the array has lost its key, so it cannot rule out that it was fenced",
		[DSM_REBOOT_LEFT_IN_USE] =
			"this node must reboot: it left the cluster while a cluster disk was in use",
		[DSM_REBOOT_DISK_ADDED] =
			"this node must reboot: one of its LUNs became a cluster disk while it was not a member",
		[DSM_REBOOT_FENCED] = "this node must reboot: it was fenced during this boot",
	};

	return texts[reason];
}
