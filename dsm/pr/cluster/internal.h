/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Internals of dsm-cluster.h. Functions with an @action return true if they have filled it in. */
#pragma once

#include "pathd/dsm-cluster.h"

#define CLUSTER_POLL_MS 100 /* our limit: how often a waiting command repeats a search */

/* ---- helpers ---- */

static inline void cluster_touch(struct dsm_cluster *cluster, struct dsm_cluster_lun *lun)
{
	if (list_empty(&lun->dirty))
		list_append(&cluster->dirty, &lun->dirty);
}

static inline void cluster_touch_all(struct dsm_cluster *cluster)
{
	struct dsm_cluster_lun *lun;

	list_for_each(lun, &cluster->luns, node)
		cluster_touch(cluster, lun);
}

static inline void cluster_reconfigure_luns(struct dsm_cluster *cluster)
{
	cluster->config_version++;
	cluster_touch_all(cluster);
}

/** Return whether @at_ms has been reached. If not, evaluate everything again at that time. */
static inline bool cluster_has_reached(struct dsm_cluster *cluster, uint64_t at_ms)
{
	if (cluster->now_ms < at_ms)
		cluster->wake_ms = MIN_OF(cluster->wake_ms, at_ms);
	return cluster->now_ms >= at_ms;
}

static inline bool cluster_feed(struct dsm_cluster_action *action, struct dsm_cluster_lun *lun,
				enum dsm_reservation_event_kind kind)
{
	*action = (struct dsm_cluster_action){
		.kind = DSM_CLUSTER_FEED,
		.lun = lun,
		.event = { .kind = kind, .request = &lun->request },
	};
	return true;
}

/** Read the keys of @lun again, unless that was already requested at @since_ms or later. */
static inline bool cluster_reread(const struct dsm_cluster *cluster, struct dsm_cluster_lun *lun,
				  uint64_t since_ms, struct dsm_cluster_action *action)
{
	struct dsm_reservation_view view;

	if (lun->fresh_read != 0 && lun->reread_ms >= since_ms)
		return false;
	dsm_reservation_view(lun->pr, &view);
	lun->reread_ms = cluster->now_ms;
	lun->fresh_read = view.reads + 1;
	return cluster_feed(action, lun, DSM_RESERVATION_REREAD);
}

/** Whether a request can start. The SCSI-2 translation also sends requests. */
static inline bool cluster_is_idle(const struct dsm_cluster_lun *lun)
{
	return lun->pr && !lun->busy && !dsm_reservation_has_request(lun->pr);
}

/* ---- roster.c ---- */

bool snapshot_has_peer(const struct dsm_reservation_snapshot *snapshot, uint16_t node);
/** Derive ->awaited from ->listed and the roster. */
void roster_update_awaited(struct dsm_cluster *cluster);
/** Whether the arbiter may hide @key or, with 0, any key of a former member. */
bool roster_may_have_hidden_node(const struct dsm_cluster *cluster, uint64_t key);
/** Update the roster from the arbiter's @keys. @lost: this node has just found its own key lost. */
void roster_update(struct dsm_cluster *cluster, const struct dsm_reservation_snapshot *keys,
		   bool lost);
/**
 * Make @node a former member if it was never seen on the @arbiter, and no key was ever removed
 * there. Then the arbiter has lost its keys, or that node uses another one. Returns true if so.
 */
bool roster_note_unfenced(struct dsm_cluster *cluster, uint16_t node,
			  const struct dsm_reservation_snapshot *arbiter);
bool roster_is_member(const struct dsm_cluster *cluster, uint64_t key);
/** Whether the arbiter may have restarted since @key was last seen there, or was removed. */
bool roster_may_miss(const struct dsm_cluster *cluster, uint64_t key);
/** Note that this node has fenced @key on the arbiter. @removed: the key was registered */
void roster_note_fenced(struct dsm_cluster *cluster, uint64_t key, bool removed);

/* ---- unknown-keys.c ---- */

/** Whether a victim of @command may write to a LUN with another key. If so, sets @cluster->text. */
bool victim_may_own_unknown_key(struct dsm_cluster *cluster,
				const struct dsm_cluster_command *command,
				const struct dsm_cluster_lun *lun,
				const struct dsm_reservation_view *view);

/* ---- reboot.c ---- */

/** Return the reason that the @record of the arbiter, or of an independent LUN, shows. */
enum dsm_reboot reboot_reason_of(const struct dsm_cluster *cluster,
				 const struct dsm_reservation_record *record);
/** With an arbiter, require a reboot of this node if @lun shows a reason. */
void reboot_check_lun(struct dsm_cluster *cluster, const struct dsm_cluster_lun *lun);

/* ---- old-users.c ---- */

/** Return what the state machine of @lun must assume about users from before a fence. */
enum dsm_old_users old_users_of(const struct dsm_cluster_lun *lun);
/** Start or continue the search for such users, if the state machine of @lun waits for it. */
bool old_users_next(struct dsm_cluster *cluster, struct dsm_cluster_lun *lun,
		    struct dsm_cluster_action *action);

/* ---- commands.c ---- */

/** Whether a command that fences @key has not finished yet. */
bool commands_are_fencing(const struct dsm_cluster *cluster, uint64_t key);
/** Process the result of the command that was running on @lun. */
bool commands_on_result(struct dsm_cluster *cluster, struct dsm_cluster_lun *lun,
			struct dsm_cluster_action *action);
/** Start, skip or fail one of the commands queued on @lun: one of the @fences, or of the others. */
bool commands_next_on_lun(struct dsm_cluster *cluster, struct dsm_cluster_lun *lun, bool fences,
			  struct dsm_cluster_action *action);
/** Move the commands to their next phases. This may touch LUNs. */
bool commands_advance(struct dsm_cluster *cluster, struct dsm_cluster_action *action);
/** Fail the commands that still need @lun. */
void commands_remove_lun(struct dsm_cluster *cluster, struct dsm_cluster_lun *lun);
