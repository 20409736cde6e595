/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Requests from the administrator. Each request describes a desired state of the LUN, which is
 * compared with the observed state after every command, so a lost response does no harm.
 */
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>

#include "base/array.h"

#include "pathd/reservation-key.h"

#include "internal.h"

#define NO_RESPONSE_MS 10000     /* fail a request after this long without a response */
#define REQUEST_TIMEOUT_MS 25000 /* default limit for a whole request; fence agents wait 30 s */
#define TRIES_MAX 12             /* per request: commands that change the LUN */

void reservation_request_finish(struct dsm_reservation *pr, int result, const char *format, ...)
{
	struct reservation_request_state *request = &pr->cur_request;
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(request->text, sizeof(request->text), format, arguments);
	va_end(arguments);
	if (request->as_new)
		reservation_invalidate(pr); /* the join was refused: return to the previous state */
	reservation_end_temporary(pr);
	request->result = result;
	request->running = false;
	pr->move_path_id = 0;
	request->as_new = false;
	pr->todo |= DSM_RESERVATION_DO_DONE;
}

bool reservation_request_joins(const struct dsm_reservation *pr)
{
	const struct reservation_request_state *request = &pr->cur_request;

	return request->running &&
	       (request->params.op == DSM_RESERVATION_JOIN ||
		request->params.op == DSM_RESERVATION_UNFENCE || request->as_new);
}

bool reservation_is_registered(const struct dsm_reservation *pr)
{
	if (pr->state != DSM_RESERVATION_STATE_JOINING)
		return pr->state == DSM_RESERVATION_STATE_JOINED;
	for (size_t i = 0; i < pr->nexus_count; i++)
		if (pr->record.intent == DSM_RESERVATION_REGISTERED && pr->nexuses[i].confirmed)
			return true;
	return false;
}

bool reservation_request_leaves(const struct dsm_reservation *pr)
{
	return pr->cur_request.running && pr->cur_request.params.op == DSM_RESERVATION_LEAVE;
}

void reservation_describe(const struct dsm_reservation *pr, uint64_t key, char text[32])
{
	reservation_key_describe(key, pr->record.key, text, 32);
}

void reservation_send_change(struct dsm_reservation *pr, enum reservation_step step,
			     struct dsm_reservation_nexus *through)
{
	if (++pr->cur_request.tries > TRIES_MAX)
		reservation_request_finish(
			pr, -ENODATA,
			"the reservation request had no effect after repeated attempts; see "
			"`pathctl pr status`");
	else
		reservation_send(pr, step, through);
}

bool reservation_fail_if_unmet(struct dsm_reservation *pr, enum reservation_goal goal)
{
	const char *failure = reservation_goal_failure(pr, goal);

	if (!failure || reservation_may_attempt(pr, goal))
		return false;
	reservation_request_finish(pr, -EOPNOTSUPP, "%s", failure);
	return true;
}

/* ---- starting a request ---- */

static bool is_fenced_this_boot(const struct dsm_reservation *pr)
{
	return pr->record.intent == DSM_RESERVATION_FENCED && reservation_is_this_boot(pr) &&
	       !reservation_has_arbiter(pr);
}

/* Unless already joined, treat the LUN as new and check its ownership first. */
static void begin_join(struct dsm_reservation *pr, const struct dsm_reservation_request *params)
{
	bool in = pr->record.intent == DSM_RESERVATION_REGISTERED &&
		  pr->state != DSM_RESERVATION_STATE_LOST;

	if (params->op == DSM_RESERVATION_JOIN && reservation_is_preempted(pr)) {
		reservation_request_finish(
			pr, -EKEYREVOKED,
			"this node's key was preempted; use `pathctl pr unfence` to register again");
		return;
	}
	if (reservation_is_preempted(pr))
		reservation_on_unfencing(pr);
	/* A LEAVE has not unregistered anything yet, although a peer may have preempted the key. */
	if (pr->record.intent == DSM_RESERVATION_UNREGISTERED && pr->record.key != 0 &&
	    (pr->record.confirmed || pr->new_registrations > 0)) {
		pr->record.intent = DSM_RESERVATION_REGISTERED;
		pr->record_dirty = true;
		in = true;
		reservation_end_fence_only(pr);
		pr->join = JOIN_OVER_KEY; /* keys that it could not remove are its own */
		/* The outstanding command may remove one registration, or all. */
		reservation_reset_nexuses(pr, DSM_REGISTRATION_UNKNOWN);
	}
	if (params->op == DSM_RESERVATION_JOIN && is_fenced_this_boot(pr)) {
		reservation_request_finish(
			pr, -EKEYREVOKED,
			"this node is fenced; use `pathctl pr unfence` to register again");
		return;
	}
	pr->any_lun = params->force;
	pr->cur_request.as_new = !in;
	for (size_t i = 0; i < pr->nexus_count; i++)
		pr->nexuses[i].backoff_until_ms = 0;
}

static void begin_leave(struct dsm_reservation *pr)
{
	/* With intent NEW, the LUN's ownership is checked first. */
	if (pr->record.intent != DSM_RESERVATION_REGISTERED &&
	    pr->record.intent != DSM_RESERVATION_UNREGISTERED &&
	    pr->record.intent != DSM_RESERVATION_LOST && !reservation_must_rejoin(pr))
		return;
	reservation_end_fence_only(pr);
	reservation_close(pr);
	pr->record.intent = DSM_RESERVATION_UNREGISTERED;
	pr->record_dirty = true;
}

void reservation_request_begin(struct dsm_reservation *pr,
			       const struct dsm_reservation_event *event)
{
	const struct dsm_reservation_request *params = event->request;
	struct reservation_request_state *request = &pr->cur_request;

	*request = (struct reservation_request_state){
		.running = true,
		.params = *params,
		.since_ms = pr->now_ms,
		.abort_method = request->abort_method,
	};
	for (size_t i = 0; i < event->absent_gateway_count && i < DSM_RESERVATION_GATEWAYS_MAX; i++)
		request->absent_gateways[i] = event->absent_gateways[i];
	for (size_t i = 0; i < pr->nexus_count; i++)
		pr->nexuses[i].unresponsive = false;
	pr->swept = false;
	pr->pause_until_ms = 0;
	if (!params->only_if_listed)
		reservation_end_backoff(pr, params->op);
	reservation_invalidate(pr);
	switch (params->op) {
	case DSM_RESERVATION_JOIN:
	case DSM_RESERVATION_UNFENCE:
		begin_join(pr, params);
		break;
	case DSM_RESERVATION_LEAVE:
		begin_leave(pr);
		break;
	case DSM_RESERVATION_REKEY:
		/* so that existing registrations of the new key are counted */
		pr->cur_request.params.key = pr->config->key;
		break;
	case DSM_RESERVATION_RESERVE:
	case DSM_RESERVATION_RELEASE:
	case DSM_RESERVATION_PREEMPT:
	case DSM_RESERVATION_FENCE:
	case DSM_RESERVATION_CLEAR:
	case DSM_RESERVATION_VERIFY:
	case DSM_RESERVATION_CHECK_FENCE:
		break;
	}
}

/* ---- states in which a request finishes immediately ---- */

static const struct state_error {
	int result;
	const char *text;
} state_errors[] = {
	[DSM_RESERVATION_STATE_UNREGISTERED] = { -ENOKEY,
						 "this node is not registered; run `pathctl pr join` first" },
	[DSM_RESERVATION_STATE_FENCED] = { -EKEYREVOKED, "this node is fenced" },
	[DSM_RESERVATION_STATE_FOREIGN] = { -EKEYREJECTED, NULL },
	[DSM_RESERVATION_STATE_DUPLICATE_ID] = { -EKEYREJECTED, NULL },
	[DSM_RESERVATION_STATE_LOST] = { -ENOKEY, NULL },
	[DSM_RESERVATION_STATE_BLOCKED] = { -EBADE, NULL },
	[DSM_RESERVATION_STATE_UNSUPPORTED] = { -EOPNOTSUPP, NULL },
};

static bool finish_if_impossible(struct dsm_reservation *pr)
{
	const enum dsm_reservation_op verb = pr->cur_request.params.op;
	const struct state_error *state_error;

	if (pr->state == DSM_RESERVATION_STATE_UNREGISTERED &&
	    (verb == DSM_RESERVATION_LEAVE || verb == DSM_RESERVATION_VERIFY)) {
		reservation_request_finish(pr, 0, "not registered%s%s", pr->reason[0] ? ": " : "",
					   pr->reason);
		return true;
	}
	if (pr->state == DSM_RESERVATION_STATE_UNREGISTERED &&
	    pr->record.intent != DSM_RESERVATION_NEW &&
	    pr->record.intent != DSM_RESERVATION_UNREGISTERED) { /* a join would not help */
		reservation_request_finish(pr, -ENOKEY, "%s", pr->reason);
		return true;
	}
	/* A node that is fenced during its own fence has lost the race. */
	if (pr->state == DSM_RESERVATION_STATE_FENCED && pr->cur_request.tries > 0) {
		reservation_request_finish(pr, -ENOKEY, "another node fenced this node first");
		return true;
	}
	if (pr->state >= sizeof(state_errors) / sizeof(state_errors[0]))
		return false;
	state_error = &state_errors[pr->state];
	if (state_error->result == 0)
		return false;
	reservation_request_finish(pr, state_error->result, "%s",
				   state_error->text ? state_error->text : pr->reason);
	return true;
}

/* ---- the requests, once the node has joined and the state is stable ---- */

static void finish_joined(struct dsm_reservation *pr)
{
	size_t confirmed = 0, attached = 0;
	char why[REASON_SIZE] = "";
	const char *warning = "";

	if (reservation_fail_if_unmet(pr, GOAL_RESERVATION))
		return;
	if (reservation_awaits_nodes(pr, why))
		warning = why;
	else if (pr->replaces_node && !reservation_can_preempt_own_key(pr))
		warning = "the replaced host's keys remain; to remove them, fence this node from "
			  "another node, and then unfence it";
	for (size_t i = 0; i < pr->nexus_count; i++) {
		confirmed += pr->nexuses[i].confirmed;
		attached += pr->nexuses[i].path.nexus != 0;
	}
	reservation_request_finish(
		pr, 0, "registered on %zu of %zu paths%s%s%s", confirmed, attached,
		*warning ? "; warning: " : "", warning,
		pr->config->inherits_keys
			? "; warning: fences fail on this target; see `pathctl status`"
			: "");
}

static bool reserve(struct dsm_reservation *pr)
{
	const struct scsi_pr_reservation *present = &pr->observed.reservation;
	const enum scsi_pr_type wanted = pr->cur_request.params.type ? pr->cur_request.params.type
								     : reservation_type(pr);
	char holder[32], why[REASON_SIZE];

	if (!pr->cur_request.recorded && present->type == SCSI_PR_TYPE_NONE) {
		pr->cur_request.recorded = true;
		pr->reserve_refused = false;
		pr->record.type = wanted;
		pr->record_dirty = true;
		return true;
	}
	reservation_describe(pr, present->key, holder);
	if (present->type == SCSI_PR_TYPE_NONE) {
		if (pr->reserve_refused)
			reservation_request_finish(pr, -EOPNOTSUPP,
						   "the LUN does not support reservation type %s",
						   scsi_pr_type_name(wanted));
		else if (reservation_awaits_nodes(pr, why))
			reservation_request_finish(pr, -EBUSY, "%s; --force reserves it now", why);
		else
			reservation_fail_if_unmet(pr, GOAL_RESERVATION);
		return false;
	}
	if (present->type != wanted) {
		reservation_request_finish(pr, -EBADE, "the LUN is already reserved as %s",
					   scsi_pr_type_name(present->type));
		return false;
	}
	if (pr->record.type != wanted) {
		pr->record.type = wanted;
		pr->record_dirty = true;
		return true;
	}
	if (scsi_pr_type_all_hold(present->type))
		reservation_request_finish(pr, 0, "reserved as %s",
					   scsi_pr_type_name(present->type));
	else
		reservation_request_finish(pr, 0, "reserved as %s by %s",
					   scsi_pr_type_name(present->type), holder);
	return false;
}

static struct dsm_reservation_nexus *nth_confirmed(struct dsm_reservation *pr, uint32_t index)
{
	for (size_t i = 0; i < pr->nexus_count; i++)
		if (pr->nexuses[i].confirmed && reservation_ready(pr, &pr->nexuses[i]) &&
		    index-- == 0)
			return &pr->nexuses[i];
	return NULL;
}

/*
 * The holding nexus no longer exists, and RELEASE from a non-holder returns GOOD without effect. So
 * first move the reservation to an existing path.
 */
static void move_reservation(struct dsm_reservation *pr)
{
	struct dsm_reservation_nexus *mover = reservation_prepare_move(pr);

	if (mover)
		reservation_send_change(pr, STEP_MOVE, mover);
}

static bool release(struct dsm_reservation *pr)
{
	const struct scsi_pr_reservation *present = &pr->observed.reservation;
	struct dsm_reservation_nexus *through;
	char holder[32];

	if (pr->cur_request.released > 0 && present->type != SCSI_PR_TYPE_NONE &&
	    present->key != pr->record.key) {
		reservation_request_finish(pr, 0,
					   "the reservation was released, but another node has "
					   "since reserved the LUN");
		return false;
	}
	if (present->type != SCSI_PR_TYPE_NONE && scsi_pr_type_all_hold(present->type) &&
	    !pr->cur_request.params.force) {
		reservation_request_finish(
			pr, -EBUSY,
			"all nodes hold this reservation, and releasing it disables "
			"fencing for the whole cluster; use --force to release it "
			"anyway");
		return false;
	}
	if (present->type != SCSI_PR_TYPE_NONE && !scsi_pr_type_all_hold(present->type) &&
	    present->key != pr->record.key) {
		reservation_describe(pr, present->key, holder);
		reservation_request_finish(pr, -EBADE,
					   "cannot release the reservation: it is held by %s",
					   holder);
		return false;
	}
	if (pr->cur_request.params.type != SCSI_PR_TYPE_NONE &&
	    present->type != SCSI_PR_TYPE_NONE && pr->cur_request.params.type != present->type) {
		reservation_request_finish(pr, -EBADE,
					   "cannot release the reservation: its type is %s",
					   scsi_pr_type_name(present->type));
		return false;
	}
	if (pr->record.type != SCSI_PR_TYPE_NONE) { /* otherwise this node would reserve again */
		pr->record.type = SCSI_PR_TYPE_NONE;
		pr->record_dirty = true;
		return true;
	}
	if (present->type == SCSI_PR_TYPE_NONE) {
		reservation_request_finish(pr, 0, "no reservation");
		return false;
	}
	through = nth_confirmed(pr, pr->cur_request.released);
	if (through)
		reservation_send_change(pr, STEP_RELEASE, through);
	else
		move_reservation(pr);
	return false;
}

bool reservation_request_cleared(struct dsm_reservation *pr)
{
	struct reservation_request_state *request = &pr->cur_request;

	if (!request->running || request->params.op != DSM_RESERVATION_CLEAR ||
	    request->tries == 0 || pr->observed.total > 0)
		return false;
	pr->record = (struct dsm_reservation_record){ .intent = DSM_RESERVATION_UNREGISTERED,
						      .reserves = pr->record.reserves,
						      .seen_nodes = pr->record.seen_nodes };
	pr->record_dirty = true;
	reservation_reset_nexuses(pr, DSM_REGISTRATION_NO);
	reservation_confirm_all(pr);
	reservation_request_finish(pr, 0, "all keys and the reservation were removed");
	return true;
}

static bool clear(struct dsm_reservation *pr)
{
	const struct reservation_observed *facts = &pr->observed;
	struct dsm_reservation_nexus *through = reservation_pick_nexus(pr, true);

	if ((facts->peer_node_count > 0 || facts->foreign_key != 0) &&
	    !pr->cur_request.params.force)
		reservation_request_finish(pr, -EBUSY,
					   "clearing the LUN's keys would also remove %u "
					   "registrations of other nodes; use --force to clear "
					   "anyway",
					   facts->total - facts->own);
	else if (through)
		reservation_send_change(pr, STEP_CLEAR, through);
	return false;
}

/* A path that is down would retain the old key, and could write with it after a fence. */
static bool all_registered(const struct dsm_reservation *pr)
{
	for (size_t i = 0; i < pr->nexus_count; i++)
		if (!pr->nexuses[i].confirmed)
			return false;
	return true;
}

static bool rekey(struct dsm_reservation *pr)
{
	const uint64_t key = pr->config->key;

	if (pr->record.key == key) {
		if (pr->record.old_key == 0)
			reservation_request_finish(pr, 0, "this node's key is %016llx",
						   (unsigned long long)key);
		else
			reservation_fail_if_unmet(pr, GOAL_NO_OLD_KEY);
		return false;
	}
	if (pr->observed.peer_key_count > 0) {
		reservation_request_finish(pr, -EKEYREJECTED, "key %016llx is already registered",
					   (unsigned long long)key);
		return false;
	}
	if (!all_registered(pr) && !pr->cur_request.params.force) {
		reservation_request_finish(
			pr, -EBUSY,
			"a path that is down would keep the old key; use --force to change the key "
			"anyway");
		return false;
	}
	pr->record.old_key = pr->record.key;
	pr->record.key = key;
	pr->record_dirty = true;
	for (size_t i = 0; i < pr->nexus_count; i++)
		pr->nexuses[i].has_old_key = pr->nexuses[i].registration == DSM_REGISTRATION_YES;
	reservation_invalidate(pr); /* recount with the new key and old key */
	return true;
}

bool reservation_request_next(struct dsm_reservation *pr)
{
	if (!pr->cur_request.running)
		return false;
	if (pr->cur_request.params.may_register && !pr->cur_request.as_new &&
	    !reservation_is_barred(pr) &&
	    (pr->state == DSM_RESERVATION_STATE_UNREGISTERED ||
	     pr->state == DSM_RESERVATION_STATE_LEAVING))
		return reservation_preempt_unregistered(pr);
	if (finish_if_impossible(pr) || reservation_fail_if_unmet(pr, GOAL_KEY))
		return false;
	if (reservation_request_leaves(pr) && reservation_fail_if_unmet(pr, GOAL_MOVE))
		return false;
	if (pr->state == DSM_RESERVATION_STATE_SPLIT)
		return reservation_preempt_split(pr);
	if (!reservation_is_registered(pr))
		return false;
	switch (pr->cur_request.params.op) {
	case DSM_RESERVATION_JOIN:
	case DSM_RESERVATION_UNFENCE:
	case DSM_RESERVATION_VERIFY:
		finish_joined(pr);
		break;
	case DSM_RESERVATION_RESERVE:
		return reserve(pr);
	case DSM_RESERVATION_RELEASE:
		return release(pr);
	case DSM_RESERVATION_PREEMPT:
	case DSM_RESERVATION_FENCE:
	case DSM_RESERVATION_CHECK_FENCE:
		return reservation_preempt(pr);
	case DSM_RESERVATION_CLEAR:
		return clear(pr);
	case DSM_RESERVATION_REKEY:
		return rekey(pr);
	case DSM_RESERVATION_LEAVE:
		break;
	}
	return false;
}

/* False while a command that changes the LUN is outstanding: its result is worth waiting for. */
static bool is_unresponsive(const struct dsm_reservation *pr)
{
	bool attached = false;

	for (size_t i = 0; i < pr->nexus_count; i++)
		attached |= pr->nexuses[i].path.nexus != 0;
	return (pr->unresponsive || !attached) && pr->step < STEP_REGISTER &&
	       pr->now_ms >=
		       MAX_OF(pr->last_response_ms, pr->cur_request.since_ms) + NO_RESPONSE_MS;
}

void reservation_request_tick(struct dsm_reservation *pr)
{
	const struct reservation_request_state *request = &pr->cur_request;

	if (!request->running)
		return;
	if (!request->keys_read && pr->now_ms >= request->since_ms + NO_RESPONSE_MS)
		reservation_request_finish(pr, -ENODATA, "cannot read the reservation keys: %s",
					   pr->reason[0] ? pr->reason : "no path is responding");
	else if (is_unresponsive(pr))
		reservation_request_finish(
			pr, -ENODATA,
			"the LUN stopped responding; the request may be partly applied");
	else if (pr->now_ms >=
		 MAX_OF(request->since_ms + REQUEST_TIMEOUT_MS, request->params.deadline_ms))
		reservation_request_finish(
			pr, -ENODATA,
			"reservation request timed out after %d s and may be partly applied",
			(int)((pr->now_ms - request->since_ms) / 1000));
}
