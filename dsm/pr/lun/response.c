/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Update the reservation state from the result of a command. After every change, the LUN is read
 * again before the next one. If a command may or may not have been executed, both cases are allowed
 * for.
 */
#include "base/array.h"
#include "base/bytes.h"

#include "internal.h"

#define ATTENTIONS_MAX 8 /* estimate: more than a target queues for one nexus */
#define SETTLE_MS 100    /* estimate: writes queued with a flush finish this soon after it */
#define WRITE_MS 60000   /* estimate: the longest that a LUN works on a write */

static enum reservation_status illegal_request(const struct scsi_sense *sense)
{
	/* INSUFFICIENT REGISTRATION RESOURCES. */
	if (sense->asc == 0x55)
		return PR_STATUS_FULL;
	/* LOGICAL UNIT NOT SUPPORTED applies only to this path, not to the LUN. */
	return sense->asc == 0x25 ? PR_STATUS_RETRY : PR_STATUS_UNSUPPORTED;
}

static enum reservation_status check_condition(const struct scsi_sense *sense)
{
	if (!sense->valid || sense->deferred)
		return PR_STATUS_UNKNOWN;
	if (sense->key == SCSI_KEY_UNIT_ATTENTION)
		return PR_STATUS_ATTENTION;
	if (sense->key == SCSI_KEY_ILLEGAL_REQUEST)
		return illegal_request(sense);
	/* LIO can report a communication failure (08h) for a registration that it has made. */
	if (sense->key == SCSI_KEY_NOT_READY && sense->asc != 0x08)
		return PR_STATUS_RETRY;
	return PR_STATUS_UNKNOWN;
}

static enum reservation_status read_outcome(const struct dsm_outcome *outcome)
{
	switch (outcome->transport) {
	case DSM_TRANSPORT_DELIVERED:
		break;
	case DSM_TRANSPORT_NO_CONNECTION:
	case DSM_TRANSPORT_BLOCKED:
	case DSM_TRANSPORT_LOGIN_REFUSED:
	case DSM_TRANSPORT_TARGET_MOVED:
	case DSM_TRANSPORT_NO_MEMORY:
		return PR_STATUS_RETRY;
	case DSM_TRANSPORT_LOST:
	case DSM_TRANSPORT_LOGOUT:
	case DSM_TRANSPORT_TIMEOUT:
	case DSM_TRANSPORT_REJECTED:
	case DSM_TRANSPORT_MARGINAL:
	case DSM_TRANSPORT_PATH_FAILED:
	case DSM_TRANSPORT_CORRUPT:
		return PR_STATUS_UNKNOWN;
	}
	switch (outcome->status) {
	case SCSI_GOOD:
		return PR_STATUS_GOOD;
	case SCSI_RESERVATION_CONFLICT:
		return PR_STATUS_CONFLICT;
	case SCSI_BUSY:
	case SCSI_TASK_SET_FULL:
		return PR_STATUS_RETRY;
	case SCSI_CHECK_CONDITION:
		return check_condition(&outcome->sense);
	default:
		return PR_STATUS_UNKNOWN;
	}
}

/* ---- registration of one nexus ---- */

static void on_registered(struct dsm_reservation *pr, struct dsm_reservation_nexus *nexus,
			  enum reservation_step step)
{
	if (reservation_step_registers(step)) {
		nexus->unconfirmed_regs = 1;
		nexus->register_pending = false;
	}
	if (step == STEP_REGISTER_SAME || step == STEP_REGISTER_OLD ||
	    step == STEP_REGISTER_SPARE) {
		pr->confirmed_offset++; /* PRGENERATION increased without a new registration */
		pr->expected_offset++;
	}
	pr->new_registrations += step == STEP_REGISTER || step == STEP_REGISTER_SPARE;
	pr->key_went_missing |= step == STEP_REGISTER && nexus->key_seen;
	nexus->key_seen |= step == STEP_REGISTER; /* otherwise it may be another port's key */
	if (step == STEP_REGISTER_OLD || step == STEP_REGISTER_SPARE)
		pr->observed.reservation_fresh = false; /* the holder's key may have changed */
	if (!pr->record.confirmed) /* a release is reported only to nodes that are registered */
		pr->observed.reservation_fresh = false;
	if (step == STEP_REGISTER_SAME) /* an earlier REGISTER worked, but its response was lost */
		pr->new_registrations = MAX_OF(pr->new_registrations, 1U);
	/* While its key is replaced, the nexus remains registered throughout. */
	nexus->confirmed = step == STEP_REGISTER_OLD && nexus->has_old_key && nexus->confirmed;
	nexus->registration = DSM_REGISTRATION_YES;
	nexus->has_old_key = false;
	nexus->guess = GUESS_NONE;
	pr->support.aptpl_active = reservation_uses_aptpl(pr);
	if (nexus->conflicts == 0) /* otherwise a registration has not helped before */
		nexus->nexus_backoff_ms = 0;
	nexus->reason[0] = '\0';
	pr->observed.keys_fresh = false;
}

/* REGISTER got a conflict: the nexus does not have the key that was specified. Try the next. */
static void on_other_key(struct dsm_reservation *pr, struct dsm_reservation_nexus *nexus,
			 enum reservation_step step)
{
	nexus->registration = DSM_REGISTRATION_UNKNOWN;
	nexus->confirmed = false;
	nexus->has_old_key = false;
	nexus->guess = step == STEP_REGISTER         ? GUESS_OWN
		       : step == STEP_REGISTER_SAME  ? GUESS_OLD
		       : step == STEP_REGISTER_OLD   ? GUESS_SPARE
		       : step == STEP_REGISTER_SPARE ? MAX_OF(nexus->guess, GUESS_SPARE) + 1
						     : GUESS_OTHER;
	if (step != STEP_REGISTER)
		pr->observed.keys_fresh = false;
}

static void register_refused(struct dsm_reservation *pr, struct dsm_reservation_nexus *nexus)
{
	if (pr->config->aptpl && pr->support.aptpl)
		pr->support.aptpl = false; /* retry without APTPL */
	else
		reservation_backoff(pr, nexus, "the LUN rejects registrations");
}

static void on_register(struct dsm_reservation *pr, struct dsm_reservation_nexus *nexus,
			enum reservation_step step, enum reservation_status pr_status)
{
	switch (pr_status) {
	case PR_STATUS_GOOD:
		on_registered(pr, nexus, step);
		break;
	case PR_STATUS_CONFLICT:
		on_other_key(pr, nexus, step);
		break;
	case PR_STATUS_UNSUPPORTED:
		register_refused(pr, nexus);
		break;
	case PR_STATUS_FULL:
		reservation_backoff(pr, nexus,
				    "the LUN has no resources left for more registrations");
		break;
	case PR_STATUS_ATTENTION:
		reservation_invalidate(pr);
		break;
	case PR_STATUS_RETRY:
		reservation_backoff(pr, nexus, NULL);
		break;
	case PR_STATUS_UNKNOWN:
		if (reservation_step_registers(step)) {
			nexus->unconfirmed_regs = 1;
			/* Session reinstatement has terminated the commands of the old session. */
			nexus->register_pending = nexus->path.nexus == 0 ||
						  nexus->path.nexus == pr->step_nexus;
		}
		nexus->registration = DSM_REGISTRATION_UNKNOWN;
		nexus->confirmed = false;
		reservation_backoff(pr, nexus, NULL);
		reservation_invalidate(pr);
		break;
	}
}

static void on_unregister(struct dsm_reservation *pr, struct dsm_reservation_nexus *nexus,
			  enum reservation_status pr_status)
{
	nexus->key_seen = false;
	nexus->had_key = false;
	pr->observed.keys_fresh = false;
	if ((pr_status == PR_STATUS_GOOD || pr_status == PR_STATUS_UNKNOWN) &&
	    pr->new_registrations > 0)
		pr->new_registrations--;
	if (pr_status == PR_STATUS_UNKNOWN) {
		nexus->registration = DSM_REGISTRATION_UNKNOWN;
		nexus->confirmed = false;
	}
	if (pr_status != PR_STATUS_GOOD && pr_status != PR_STATUS_CONFLICT) {
		reservation_backoff(pr, nexus, NULL);
		return;
	}
	nexus->register_pending &= pr_status == PR_STATUS_CONFLICT;
	if (pr_status == PR_STATUS_GOOD && nexus->unconfirmed_regs > 0)
		nexus->unconfirmed_regs = 0;
	else if (pr_status == PR_STATUS_GOOD && nexus->earlier_unconfirmed_regs > 0)
		nexus->earlier_unconfirmed_regs--;
	if (pr_status == PR_STATUS_CONFLICT) {
		nexus->unconfirmed_regs = 0;
		/*
		 * A LUN that tracks registrations by port name has none from earlier logins either.
		 */
		if (pr->support.status == SUPPORT_YES && !nexus->listed) {
			nexus->earlier_unconfirmed_regs = 0;
			nexus->register_pending = false;
		}
	}
	nexus->registration = DSM_REGISTRATION_NO;
	nexus->confirmed = false;
	nexus->guess = GUESS_NONE;
}

static void on_vacate(struct dsm_reservation *pr, struct dsm_reservation_nexus *nexus,
		      enum reservation_status pr_status)
{
	on_unregister(pr, nexus, pr_status);
	/* a leaving node only polls for a new holder */
	if (pr->record.intent != DSM_RESERVATION_UNREGISTERED)
		pr->observed.reservation_fresh = false;
	if (pr_status == PR_STATUS_GOOD)
		reservation_on_vacated(pr, nexus);
}

static void on_check_fenced(struct dsm_reservation *pr, struct dsm_reservation_nexus *nexus,
			    enum reservation_status pr_status)
{
	if (pr_status == PR_STATUS_CONFLICT && nexus->confirmed) {
		pr->signs |= SIGN_CONFLICT;
		reservation_fenced(pr);
	} else if (pr_status == PR_STATUS_CONFLICT) {
		/* the LUN drops keys with their session */
		nexus->registration = DSM_REGISTRATION_NO;
	} else if (pr_status == PR_STATUS_GOOD && pr->invalidated) {
		/* inconclusive: the state changed after it was sent */
		reservation_note_reregister(pr);
	} else if (pr_status == PR_STATUS_GOOD) {
		nexus->registration = DSM_REGISTRATION_YES;
		reservation_confirm_all(pr);
		reservation_note_reregister(pr);
		reservation_set_baseline(pr);
	} else {
		reservation_backoff(pr, nexus, NULL);
		reservation_invalidate(pr);
	}
}

/* Neither result changes the LUN, so the test cannot undo a fence. SPC-4, "Registering". */
static void on_check_listed(struct dsm_reservation *pr, struct dsm_reservation_nexus *nexus,
			    enum reservation_status pr_status)
{
	switch (pr_status) {
	case PR_STATUS_CONFLICT:
	case PR_STATUS_UNSUPPORTED:
		nexus->listing = LISTING_APPLIES;
		/* After the first conflict of I/O on a login, register the path again anyway. */
		nexus->guess = nexus->conflicts == 1 ? GUESS_OWN : GUESS_NONE;
		pr->observed.status_fresh = false;
		break;
	case PR_STATUS_GOOD:
	case PR_STATUS_FULL:
		nexus->listing = LISTING_REFUTED;
		nexus->guess = GUESS_NONE;
		reservation_invalidate(pr);
		break;
	case PR_STATUS_ATTENTION:
		reservation_invalidate(pr);
		return;
	case PR_STATUS_RETRY:
		reservation_pause_reading(pr, nexus);
		return;
	case PR_STATUS_UNKNOWN:
		reservation_backoff(pr, nexus, NULL);
		reservation_invalidate(pr);
		return;
	}
	nexus->registration = DSM_REGISTRATION_UNKNOWN;
}

/* A PREEMPT got a conflict. This result shows whether the peer key or our key was missing. */
static void on_check_own_key(struct dsm_reservation *pr, struct dsm_reservation_nexus *nexus,
			     enum reservation_status pr_status)
{
	struct reservation_request_state *request = &pr->cur_request;

	if (pr_status == PR_STATUS_GOOD || pr_status == PR_STATUS_UNSUPPORTED ||
	    pr_status == PR_STATUS_FULL)
		pr->support.aptpl_active = reservation_uses_aptpl(pr);
	if (pr_status == PR_STATUS_GOOD) {
		request->peer_key_absent = request->conflict_nexus == nexus->path.nexus;
		reservation_note_reregister(pr);
	} else if (pr_status == PR_STATUS_CONFLICT) {
		nexus->registration = DSM_REGISTRATION_UNKNOWN;
		nexus->confirmed = false;
	} else if (request->conflict_nexus != 0 || reservation_is_path_error(pr, pr_status)) {
		reservation_backoff(pr, nexus, NULL);
	}
	request->conflict_nexus = 0;
	reservation_invalidate(pr);
}

/* ---- commands that affect the whole LUN ---- */

/* After a nexus preempts its own key, it is the only nexus with that key. */
static void on_moved(struct dsm_reservation *pr, struct dsm_reservation_nexus *through,
		     enum reservation_status pr_status)
{
	const struct dsm_reservation_nexus kept = *through;

	/*
	 * Allow another attempt. Otherwise the reservation would be released when the holder
	 * leaves.
	 */
	pr->swept &= pr_status == PR_STATUS_GOOD || pr_status == PR_STATUS_CONFLICT ||
		     pr_status == PR_STATUS_UNSUPPORTED;
	if (pr_status == PR_STATUS_RETRY || pr_status == PR_STATUS_ATTENTION)
		return;
	if (pr_status == PR_STATUS_UNSUPPORTED || pr_status == PR_STATUS_FULL)
		pr->support.move = SUPPORT_NO;
	pr->held_on = pr_status == PR_STATUS_GOOD ? through->path.nexus : 0;
	reservation_reset_nexuses(pr, pr_status == PR_STATUS_GOOD ? DSM_REGISTRATION_NO
								  : DSM_REGISTRATION_UNKNOWN);
	if (pr_status == PR_STATUS_GOOD) {
		through->registration = DSM_REGISTRATION_YES;
		through->confirmed = kept.confirmed;
		pr->cur_request.released = 0;
		pr->move_path_id = 0;
		pr->replaces_node = false;
	}
}

/* The sweep may have removed all our registrations. A later JOIN must not take that for a fence. */
static void on_swept(struct dsm_reservation *pr, enum reservation_status pr_status)
{
	pr->new_registrations = 0;
	if (pr_status != PR_STATUS_GOOD || pr->record.old_key != 0)
		return;
	reservation_reset_nexuses(pr, DSM_REGISTRATION_UNKNOWN);
	reservation_confirm_all(pr);
}

/* Whether writes may still be running that were sent with keys that another node removed. */
static bool may_be_writing(const struct dsm_reservation *pr)
{
	return pr->key_removal_ms != 0 && pr->now_ms < pr->key_removal_ms + WRITE_MS;
}

/*
 * A conflict means that the peer key is not registered, and also shows that the command is
 * supported.
 */
static void on_preempt(struct dsm_reservation *pr, enum reservation_step step,
		       enum reservation_status pr_status)
{
	struct reservation_request_state *request = &pr->cur_request;

	/* The request that sent the command may have timed out, and another one may have started. */
	if (get_be64(pr->command.data_out + 8) != request->params.key)
		return;
	request->peer_key_found |= pr_status == PR_STATUS_GOOD;
	request->peer_key_absent = pr_status == PR_STATUS_GOOD;
	request->conflict_nexus = pr_status == PR_STATUS_CONFLICT ? pr->step_nexus : 0;
	if (pr_status ==
	    PR_STATUS_GOOD) /* one generation increment removed all those registrations */
		pr->expected_offset += 1 + pr->observed.peer_key_count;
	/*
	 * Only a successful PREEMPT AND ABORT terminates the peer's commands. It supersedes an
	 * earlier one, and does not cover commands sent with keys that another node removed.
	 */
	if (pr_status == PR_STATUS_GOOD || pr_status == PR_STATUS_UNKNOWN) {
		request->commands_finished = step == STEP_PREEMPT_AND_ABORT &&
					     pr_status == PR_STATUS_GOOD && !may_be_writing(pr);
		request->abort_method = DSM_ABORT_METHOD_PREEMPT;
	}
	if (step != STEP_PREEMPT_AND_ABORT)
		return;
	if (pr_status == PR_STATUS_UNSUPPORTED)
		pr->support.abort = SUPPORT_NO;
	else if (pr_status == PR_STATUS_GOOD || pr_status == PR_STATUS_CONFLICT)
		pr->support.abort = SUPPORT_YES;
}

static void on_reserve(struct dsm_reservation *pr, struct dsm_reservation_nexus *nexus,
		       enum reservation_status pr_status)
{
	if (pr_status == PR_STATUS_UNKNOWN && reservation_is_path_error(pr, pr_status))
		reservation_backoff(pr, nexus, NULL);
	if (pr_status != PR_STATUS_UNSUPPORTED)
		return;
	pr->support.types &= (uint16_t) ~(1U << pr->record.type);
	pr->reserve_refused = true;
}

/* Handle the result of the reset or flush that terminates the peer's commands. */
static void on_reset_or_flush(struct dsm_reservation *pr, struct dsm_reservation_nexus *nexus,
			      enum reservation_step step, enum reservation_status pr_status)
{
	pr->cur_request.commands_finished = pr_status == PR_STATUS_GOOD;
	pr->cur_request.abort_method = step == STEP_FLUSH ? DSM_ABORT_METHOD_FLUSH
							  : DSM_ABORT_METHOD_RESET;
	/* the peer may have registered again, unseen in a truncated list */
	pr->cur_request.peer_key_absent &= !pr->observed.truncated;
	if (pr_status != PR_STATUS_GOOD) {
		pr->cur_request.failed_aborts++;
		reservation_pause_reading(pr, nexus); /* another path may succeed */
		return;
	}
	pr->key_removal_ms = 0;
	if (step == STEP_FLUSH)
		pr->pause_until_ms = pr->now_ms + SETTLE_MS;
}

static void on_change(struct dsm_reservation *pr, struct dsm_reservation_nexus *nexus,
		      enum reservation_step step, enum reservation_status pr_status)
{
	const bool ends = step == STEP_RESET || step == STEP_FLUSH;

	if (pr_status == PR_STATUS_RETRY && !ends)
		reservation_backoff(pr, nexus, NULL);
	switch (step) {
	case STEP_RESERVE:
		on_reserve(pr, nexus, pr_status);
		break;
	case STEP_RELEASE:
		if (pr_status == PR_STATUS_GOOD)
			pr->cur_request.released++;
		break;
	case STEP_MOVE:
		pr->new_registrations = 0;
		on_moved(pr, nexus, pr_status);
		break;
	case STEP_SWEEP:
		on_swept(pr, pr_status);
		break;
	case STEP_CLEAR:
		pr->new_registrations = 0;
		break;
	case STEP_PREEMPT:
	case STEP_PREEMPT_AND_ABORT:
		on_preempt(pr, step, pr_status);
		break;
	case STEP_RESET:
	case STEP_FLUSH:
		on_reset_or_flush(pr, nexus, step, pr_status);
		break;
	default:
		break;
	}
	reservation_invalidate(pr);
}

/* @nexus may be NULL. */
static void on_attention(struct dsm_reservation *pr, const struct dsm_reservation_nexus *nexus,
			 const struct scsi_sense *sense)
{
	const bool had_key = nexus && nexus->had_key && nexus->path.nexus == pr->step_nexus;

	/* RESERVATIONS PREEMPTED, REGISTRATIONS PREEMPTED. */
	if (sense->asc == 0x2a && (sense->ascq == 0x03 || sense->ascq == 0x05))
		reservation_on_preempt_ua(pr, sense->ascq == 0x03);
	if (sense->asc == 0x29 && had_key)
		pr->signs |= SIGN_RESET;
}

/* Requests wait for a stable state, so endless unit attentions must delay only their path. */
static void count_attention(struct dsm_reservation *pr, struct dsm_reservation_nexus *nexus,
			    enum reservation_step step)
{
	if (!reservation_ready(pr, nexus) || ++nexus->attentions < ATTENTIONS_MAX)
		return;
	nexus->attentions = 0;
	if (step < STEP_REGISTER)
		reservation_pause_reading(pr, nexus);
	else
		reservation_backoff(pr, nexus, NULL);
}

/* A key that was registered with ALL_TG_PT can only be changed with ALL_TG_PT. */
static bool retry_with_all_ports(struct dsm_reservation_nexus *nexus, enum reservation_step step,
				 enum reservation_status pr_status)
{
	if (pr_status != PR_STATUS_UNSUPPORTED || step <= STEP_REGISTER || step > STEP_CHECK_FENCED)
		return false;
	nexus->all_ports = !nexus->all_ports;
	return nexus->all_ports;
}

void reservation_on_response(struct dsm_reservation *pr, const struct dsm_reservation_event *event)
{
	struct dsm_reservation_nexus *nexus = reservation_nexus(pr, pr->command.path_id);
	const enum reservation_step step = pr->step;
	const bool responded = event->outcome.transport == DSM_TRANSPORT_DELIVERED;
	enum reservation_status pr_status = read_outcome(&event->outcome);

	pr->step = STEP_NONE;
	if (responded)
		pr->last_response_ms = pr->now_ms;
	/* one hung controller does not imply a hung LUN */
	if (responded || !reservation_is_group_read(step))
		pr->unresponsive = !responded;
	if (nexus)
		nexus->unresponsive = !responded;
	if (pr_status == PR_STATUS_ATTENTION)
		on_attention(pr, nexus, &event->outcome.sense);
	if (!nexus) { /* the path was removed meanwhile */
		reservation_invalidate(pr);
		return;
	}
	/*
	 * A response from an earlier nexus implies nothing about the registration of the new one.
	 */
	if (nexus->path.nexus != pr->step_nexus && pr_status != PR_STATUS_RETRY &&
	    step >= STEP_REGISTER && step <= STEP_CHECK_FENCED)
		pr_status = PR_STATUS_UNKNOWN;
	if (retry_with_all_ports(nexus, step, pr_status))
		return; /* the command is repeated with ALL_TG_PT */
	reservation_count_attempt(pr, step, pr_status);
	if (step == STEP_GROUP_KEYS || step == STEP_GROUP_RESERVATION)
		reservation_on_group(pr, nexus, step, pr_status, event);
	else if (step < STEP_REGISTER)
		reservation_on_read(pr, nexus, step, pr_status, event);
	else if (step < STEP_UNREGISTER)
		on_register(pr, nexus, step, pr_status);
	else if (step == STEP_VACATE)
		on_vacate(pr, nexus, pr_status);
	else if (step == STEP_UNREGISTER || step == STEP_UNREGISTER_VACANT)
		on_unregister(pr, nexus, pr_status);
	else if (step == STEP_CHECK_LISTED)
		on_check_listed(pr, nexus, pr_status);
	else if (step == STEP_CHECK_OWN_KEY)
		on_check_own_key(pr, nexus, pr_status);
	else if (step == STEP_CHECK_FENCED)
		on_check_fenced(pr, nexus, pr_status);
	else
		on_change(pr, nexus, step, pr_status);
	if (pr_status == PR_STATUS_ATTENTION)
		count_attention(pr, nexus, step);
}
