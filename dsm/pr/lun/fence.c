/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Fencing: preempt another node's key and terminate its outstanding commands. */
#include <errno.h>

#include "base/array.h"

#include "pathd/reservation-key.h"

#include "internal.h"

#define REREADS_MAX 5 /* together they outlast two pauses of a path after a failed read */
#define REREAD_DELAY_MS 500
#define ABORT_ATTEMPTS_MAX \
	4 /* limit on failed resets or flushes; each tries another path if possible */

/* Hash the peer key together with the keys, the reservation and PRGENERATION. */
static uint64_t digest_state(const struct dsm_reservation *pr)
{
	const struct reservation_observed *facts = &pr->observed;
	const uint64_t parts[] = { pr->cur_request.params.key, facts->generation, facts->digest,
				   facts->reservation.type, facts->reservation.key };
	uint64_t digest = 0;

	for (size_t i = 0; i < ARRAY_SIZE(parts); i++)
		digest = reservation_key_hash(digest + parts[i]);
	return digest;
}

/* The abort counts even if its request has timed out before the response. */
void reservation_note_abort(struct dsm_reservation *pr)
{
	struct reservation_request_state *request = &pr->cur_request;
	/* RELEASE and RESERVE do not increment PRGENERATION, and a restart resets it. */
	const bool may_hide_change = pr->observed.reservation.type == SCSI_PR_TYPE_NONE ||
				     pr->restarted || pr->observed.truncated || pr->split;
	const bool completed = request->params.op == DSM_RESERVATION_FENCE &&
			       request->peer_key_absent && request->commands_finished;

	if (completed && (request->running || !request->recorded)) {
		request->recorded = true;
		pr->abort_digest = digest_state(pr);
	}
	if (may_hide_change)
		pr->abort_digest = 0;
}

/* A repeated fence leaves the time of a slow array to the LUNs that still need it. */
static void reuse_completed_abort(struct dsm_reservation *pr)
{
	struct reservation_request_state *request = &pr->cur_request;

	if (pr->observed.peer_key_count == 0 && pr->abort_digest == digest_state(pr))
		request->peer_key_absent = request->commands_finished = true;
}

/*
 * The peer key is gone; make sure that the peer's commands have finished too. They have if this
 * node removed the key with PREEMPT AND ABORT. If another node removed it, that node may have
 * failed before terminating them. With ->checks_at_execution, the remaining commands are in the
 * backing device's queue, and a completed flush shows that this queue is making progress.
 */
static bool ensure_commands_finished(struct dsm_reservation *pr,
				     struct dsm_reservation_nexus *through)
{
	const struct dsm_reservation_config *config = pr->config;
	const struct reservation_request_state *request = &pr->cur_request;

	if (request->params.op == DSM_RESERVATION_PREEMPT || request->commands_finished ||
	    (config->abort == DSM_RESERVATION_ABORT_NONE && !config->checks_at_execution))
		return true;
	if (request->failed_aborts >= ABORT_ATTEMPTS_MAX)
		reservation_request_finish(
			pr, -EIO,
			"the fenced node's key was removed, but its commands may still be running: "
			"%s",
			config->checks_at_execution ? "SYNCHRONIZE CACHE failed"
						    : "the LUN reset failed");
	else
		reservation_send_change(pr, config->checks_at_execution ? STEP_FLUSH : STEP_RESET,
					through);
	return false;
}

static enum reservation_step preempt_step(struct dsm_reservation *pr)
{
	if (pr->cur_request.params.op == DSM_RESERVATION_PREEMPT || pr->config->checks_at_execution)
		return STEP_PREEMPT;
	if (pr->support.abort != SUPPORT_NO)
		return STEP_PREEMPT_AND_ABORT;
	return pr->config->abort == DSM_RESERVATION_ABORT_REQUIRE ? STEP_NONE : STEP_PREEMPT;
}

static void refuse_without_abort(struct dsm_reservation *pr)
{
	reservation_request_finish(
		pr, -EOPNOTSUPP,
		"the LUN does not support PREEMPT AND ABORT, but pathd.conf has abort = require");
}

static void on_unverified_gateway(struct dsm_reservation *pr)
{
	if (reservation_has_busy_gateway(pr) && pr->cur_request.rereads++ < REREADS_MAX) {
		pr->pause_until_ms = pr->now_ms + REREAD_DELAY_MS;
		reservation_invalidate(pr);
		return;
	}
	reservation_request_finish(
		pr, -ENODATA,
		"a portal of the LUN is unreachable, and may keep its own list of reservation "
		"keys; restore that portal or log out of it");
}

static void send_preempt(struct dsm_reservation *pr, struct dsm_reservation_nexus *through)
{
	const enum reservation_step step = preempt_step(pr);
	const bool removes_nonmember = pr->cur_request.params.only_if_listed &&
				       reservation_has_arbiter(pr);

	pr->abort_digest = 0;
	if (pr->cur_request.tries == 0)
		pr->cur_request.abort_method = DSM_ABORT_METHOD_NONE;
	if (step == STEP_NONE)
		refuse_without_abort(pr);
	else if (removes_nonmember && !reservation_may_attempt(pr, GOAL_NO_NONMEMBER))
		reservation_request_finish(pr, -ENODATA, "the LUN rejects or ignores the preempt");
	else
		reservation_send_change(pr, step, through);
}

static struct dsm_reservation_nexus *find_conflict_nexus(struct dsm_reservation *pr)
{
	for (size_t i = 0; i < pr->nexus_count; i++)
		if (pr->cur_request.conflict_nexus != 0 &&
		    pr->nexuses[i].path.nexus == pr->cur_request.conflict_nexus)
			return &pr->nexuses[i];
	return NULL;
}

/*
 * The peer key may exist although it is not listed: lists can be truncated, and some LUNs hide the
 * keys of disconnected nodes. So send a PREEMPT anyway. It gets a conflict if the peer key does not
 * exist, but also if our own key is gone, so our key must then be verified.
 */
static bool ensure_key_removed(struct dsm_reservation *pr, struct dsm_reservation_nexus *through)
{
	struct dsm_reservation_nexus *refused = find_conflict_nexus(pr);

	if (pr->cur_request.peer_key_absent)
		return true;
	if (!refused)
		send_preempt(pr, through);
	else if (!reservation_ready(pr, refused))
		return false;
	else if (pr->support.status != SUPPORT_NO && !pr->observed.status_fresh)
		reservation_send(pr, STEP_STATUS, refused);
	else if (pr->observed.status_fresh && refused->listed)
		pr->cur_request.peer_key_absent = true;
	else
		reservation_send(pr, STEP_CHECK_OWN_KEY, refused);
	return pr->cur_request.peer_key_absent;
}

static void finish_preempt(struct dsm_reservation *pr, const char *peer)
{
	const struct reservation_request_state *request = &pr->cur_request;
	const bool certain = request->params.force || request->params.op == DSM_RESERVATION_PREEMPT;

	/* The vacant key may be on a path of the peer. */
	if (!certain && reservation_fail_if_unmet(pr, GOAL_TAKEOVER))
		return;
	/* The peer may still write with a key from before the cluster ID changed. */
	if (pr->observed.peer_in_other_cluster && !certain)
		reservation_request_finish(
			pr, -ENODATA,
			"%s has no key, but a key with its node ID and a different "
			"cluster ID is registered; run `pathctl pr rekey --all` on "
			"every node, or remove that key",
			peer);
	else if (!certain && !request->params.never_hidden &&
		 dsm_reservation_may_hide(pr, request->params.key))
		reservation_request_finish(
			pr, -ENODATA,
			"%s has no visible key, but its key may reappear when it "
			"reconnects, as on LIO without explicit ACLs; use --force if the node is powered off",
			peer);
	else if (!certain && !reservation_gateways_verified(pr))
		on_unverified_gateway(pr);
	else
		reservation_request_finish(pr, 0, "%s has no key%s", peer,
					   request->peer_key_found ? " any more" : "");
}

static void finish_check(struct dsm_reservation *pr)
{
	if (reservation_fail_if_unmet(pr, GOAL_TAKEOVER))
		return;
	if (preempt_step(pr) == STEP_NONE)
		refuse_without_abort(pr);
	else if (pr->observed.peer_in_other_cluster)
		reservation_request_finish(
			pr, -ENODATA,
			"a key from outside this cluster ends with the ID of a node, so a fence of that node would fail; remove it with `pathctl pr preempt --force`");
	else if (!reservation_gateways_verified(pr))
		on_unverified_gateway(pr);
	else
		reservation_request_finish(pr, 0, "ready for fencing");
}

/* A non-member's key is back after the flush or reset, so its node may have been unfenced. */
static bool may_be_member_again(const struct dsm_reservation *pr)
{
	const struct reservation_request_state *request = &pr->cur_request;

	return request->params.only_if_listed && reservation_has_arbiter(pr) &&
	       pr->observed.peer_key_count > 0 && request->tries > 0 &&
	       (request->abort_method == DSM_ABORT_METHOD_FLUSH ||
		request->abort_method == DSM_ABORT_METHOD_RESET);
}

/*
 * LIO treats a session as unregistered if it has the initiator name and portal group of the
 * reservation holder, but another ISID, so its PREEMPT gets a conflict. In other portal groups, the
 * sessions of one name gain and lose access together. Removing the key would hide that cause from
 * the next fence, so this one stops first.
 */
static bool ensure_distinct_names(struct dsm_reservation *pr, struct dsm_reservation_nexus *through)
{
	const struct dsm_reservation_request *params = &pr->cur_request.params;
	const uint16_t node = pr->observed.same_name_node;
	const bool applies = pr->config->access_by_name && pr->support.status != SUPPORT_NO &&
			     pr->observed.peer_node_count > 0;
	const bool unconditional = params->op == DSM_RESERVATION_PREEMPT || params->force ||
				   params->only_if_listed;

	if (!applies || unconditional || pr->cur_request.tries > 0)
		return true;
	if (!pr->observed.status_fresh) {
		reservation_send(pr, STEP_STATUS, through);
		return false;
	}
	if (node == 0 || (params->key != 0 && reservation_key_node(params->key) != node))
		return true;
	reservation_request_finish(
		pr, -EBADE,
		"cannot fence node %u: it has the same initiator name as this node, and the target confuses their registrations; see `pathctl status`",
		node);
	return false;
}

bool reservation_preempt(struct dsm_reservation *pr)
{
	const struct dsm_reservation_request *params = &pr->cur_request.params;
	struct dsm_reservation_nexus *through = reservation_pick_nexus(pr, true);
	char peer[32];

	if (!through)
		return false;
	reservation_describe(pr, pr->cur_request.params.key, peer);
	if (pr->cur_request.params.key == pr->record.key) {
		reservation_request_finish(
			pr, -EBADE,
			"this node still uses that key on this LUN; run `pathctl pr "
			"rekey --all` first");
		return false;
	}
	if (params->only_if_listed && pr->cur_request.tries + pr->observed.peer_key_count == 0) {
		reservation_request_finish(pr, 0, "%s has no key", peer);
		return false;
	}
	if (params->op != DSM_RESERVATION_PREEMPT &&
	    reservation_fail_if_unmet(pr, GOAL_RESERVATION))
		return false;
	/* A fence creates the first reservation, so that cannot make it fail. */
	if (params->op != DSM_RESERVATION_PREEMPT &&
	    pr->observed.reservation.type == SCSI_PR_TYPE_NONE &&
	    (pr->record.reserves || pr->record.type == SCSI_PR_TYPE_NONE)) {
		reservation_request_finish(pr, -EBADE,
					   "cannot fence: the LUN has no reservation; run `pathctl "
					   "pr reserve` first");
		return false;
	}
	if (!ensure_distinct_names(pr, through))
		return false;
	if (params->op == DSM_RESERVATION_CHECK_FENCE) {
		finish_check(pr);
		return false;
	}
	pr->cur_request.peer_key_found |= pr->observed.peer_key_count > 0;
	reuse_completed_abort(pr);
	if (may_be_member_again(pr))
		reservation_request_finish(pr, -EAGAIN, "%s has registered again", peer);
	else if (pr->observed.peer_key_count > 0)
		send_preempt(pr, through);
	else if (ensure_key_removed(pr, through) && ensure_commands_finished(pr, through))
		finish_preempt(pr, peer);
	return false;
}

bool reservation_preempt_unregistered(struct dsm_reservation *pr)
{
	const struct dsm_reservation_request *params = &pr->cur_request.params;
	const bool is_check = params->op == DSM_RESERVATION_CHECK_FENCE;
	const size_t victims = params->key != 0 ? pr->observed.peer_key_count
						: pr->observed.peer_node_count;

	/* Only a reservation stops a node without a key, but it would lock out a new owner. */
	if (reservation_seems_retired(pr)) {
		reservation_request_finish(
			pr, -EBADE,
			"cannot fence: the LUN has no keys; run `pathctl pr join MAP` if the cluster still uses it, otherwise `pathctl pr retire MAP`");
		return false;
	}
	if (is_check && victims > 0 && reservation_is_foreign(pr)) {
		reservation_request_finish(
			pr, -EKEYREJECTED,
			"cannot fence: a key from outside this cluster holds the reservation; see `pathctl pr keys`");
		return false;
	}
	if (is_check || victims == 0) {
		reservation_request_finish(pr, 0,
					   "this node does not use the LUN, and there is no key to "
					   "remove");
		return false;
	}
	pr->cur_request.as_new = true;
	return true;
}

bool reservation_preempt_split(struct dsm_reservation *pr)
{
	const enum dsm_reservation_op verb = pr->cur_request.params.op;
	struct dsm_reservation_nexus *through = reservation_group_with_peer(pr);

	if (through && (verb == DSM_RESERVATION_FENCE || verb == DSM_RESERVATION_PREEMPT))
		send_preempt(pr, through);
	else
		reservation_request_finish(pr, -EOPNOTSUPP, "%s", pr->reason);
	return false;
}
