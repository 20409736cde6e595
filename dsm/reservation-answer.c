/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Update the reservation state from the result of a command. After every change, the LUN is read
 * again before the next one. If a command may or may not have been executed, both cases are allowed
 * for.
 */
#include "base/array.h"

#include "reservation-internal.h"

#define SETTLE_MS 100 /* estimate: writes queued with a flush finish this soon after it */
#define WRITE_MS 60000 /* estimate: the longest that a LUN works on a write */

static enum reservation_answer illegal_request(const struct scsi_sense *sense)
{
	/* INSUFFICIENT REGISTRATION RESOURCES. */
	if (sense->asc == 0x55)
		return ANSWER_FULL;
	/* LOGICAL UNIT NOT SUPPORTED applies only to this path, not to the LUN. */
	return sense->asc == 0x25 ? ANSWER_LATER : ANSWER_UNSUPPORTED;
}

static enum reservation_answer check_condition(const struct scsi_sense *sense)
{
	if (!sense->valid || sense->deferred)
		return ANSWER_UNKNOWN;
	if (sense->key == SCSI_KEY_UNIT_ATTENTION)
		return ANSWER_ATTENTION;
	if (sense->key == SCSI_KEY_ILLEGAL_REQUEST)
		return illegal_request(sense);
	/* LIO can report a communication failure (08h) for a registration that it has made. */
	if (sense->key == SCSI_KEY_NOT_READY && sense->asc != 0x08)
		return ANSWER_LATER;
	return ANSWER_UNKNOWN;
}

static enum reservation_answer read_outcome(const struct dsm_outcome *outcome)
{
	switch (outcome->transport) {
	case DSM_TRANSPORT_DELIVERED:
		break;
	case DSM_TRANSPORT_NO_CONNECTION:
	case DSM_TRANSPORT_LOGIN_REFUSED:
	case DSM_TRANSPORT_TARGET_MOVED:
	case DSM_TRANSPORT_NO_MEMORY:
		return ANSWER_LATER;
	case DSM_TRANSPORT_LOST:
	case DSM_TRANSPORT_LOGOUT:
	case DSM_TRANSPORT_TIMEOUT:
	case DSM_TRANSPORT_REJECTED:
	case DSM_TRANSPORT_MARGINAL:
	case DSM_TRANSPORT_PATH_FAILED:
	case DSM_TRANSPORT_CORRUPT:
		return ANSWER_UNKNOWN;
	}
	switch (outcome->status) {
	case SCSI_GOOD:
		return ANSWER_GOOD;
	case SCSI_RESERVATION_CONFLICT:
		return ANSWER_CONFLICT;
	case SCSI_BUSY:
	case SCSI_TASK_SET_FULL:
		return ANSWER_LATER;
	case SCSI_CHECK_CONDITION:
		return check_condition(&outcome->sense);
	default:
		return ANSWER_UNKNOWN;
	}
}

/* ---- registration of one nexus ---- */

static void on_registered(struct dsm_reservation *unit, struct dsm_reservation_nexus *nexus,
			  enum reservation_step step)
{
	if (reservation_makes_key(step)) {
		nexus->recent = 1;
		nexus->late = false;
	}
	if (step == STEP_REGISTER_SAME || step == STEP_REGISTER_OLD || step == STEP_RETURN) {
		unit->calm++; /* PRGENERATION increased without a new registration */
		unit->undisturbed++;
	}
	unit->made += step == STEP_REGISTER || step == STEP_RETURN;
	unit->missed |= step == STEP_REGISTER && nexus->shown;
	nexus->shown |= step == STEP_REGISTER; /* otherwise it may be another port's key */
	if (step == STEP_REGISTER_OLD || step == STEP_RETURN)
		unit->facts.reservation_fresh = false; /* the holder's key may have changed */
	if (step == STEP_REGISTER_SAME) /* an earlier REGISTER worked, but its response was lost */
		unit->made = MAX_OF(unit->made, 1U);
	/* While its key is replaced, the nexus remains registered throughout. */
	nexus->confirmed = step == STEP_REGISTER_OLD && nexus->old && nexus->confirmed;
	nexus->registration = DSM_REGISTRATION_YES;
	nexus->old = false;
	nexus->guess = GUESS_NONE;
	nexus->rest_ms = 0;
	nexus->reason[0] = '\0';
	unit->facts.keys_fresh = false;
}

/* REGISTER got a conflict: the nexus does not have the key that was specified. Try the next. */
static void on_other_key(struct dsm_reservation *unit, struct dsm_reservation_nexus *nexus,
			 enum reservation_step step)
{
	nexus->registration = DSM_REGISTRATION_UNKNOWN;
	nexus->confirmed = false;
	nexus->old = false;
	nexus->guess = step == STEP_REGISTER	  ? GUESS_OURS
		       : step == STEP_REGISTER_SAME ? GUESS_OLD
		       : step == STEP_REGISTER_OLD  ? GUESS_SPARE
		       : step == STEP_RETURN	    ? MAX_OF(nexus->guess, GUESS_SPARE) + 1
						    : GUESS_OTHER;
	if (step != STEP_REGISTER)
		unit->facts.keys_fresh = false;
}

static void register_refused(struct dsm_reservation *unit, struct dsm_reservation_nexus *nexus)
{
	if (unit->config->aptpl && unit->support.aptpl)
		unit->support.aptpl = false; /* retry without APTPL */
	else
		reservation_rest(unit, nexus, "the unit refuses registrations");
}

static void on_register(struct dsm_reservation *unit, struct dsm_reservation_nexus *nexus,
			enum reservation_step step, enum reservation_answer answer)
{
	switch (answer) {
	case ANSWER_GOOD:
		on_registered(unit, nexus, step);
		break;
	case ANSWER_CONFLICT:
		on_other_key(unit, nexus, step);
		break;
	case ANSWER_UNSUPPORTED:
		register_refused(unit, nexus);
		break;
	case ANSWER_FULL:
		reservation_rest(unit, nexus, "the unit has no room for another registration");
		break;
	case ANSWER_ATTENTION:
		reservation_doubt(unit);
		break;
	case ANSWER_LATER:
		reservation_rest(unit, nexus, NULL);
		break;
	case ANSWER_UNKNOWN:
		if (reservation_makes_key(step)) {
			nexus->recent = 1;
			/* Session reinstatement has terminated the commands of the old session. */
			nexus->late = nexus->path.nexus == 0 ||
				      nexus->path.nexus == unit->step_nexus;
		}
		nexus->registration = DSM_REGISTRATION_UNKNOWN;
		nexus->confirmed = false;
		reservation_rest(unit, nexus, NULL);
		reservation_doubt(unit);
		break;
	}
}

static void on_unregister(struct dsm_reservation *unit, struct dsm_reservation_nexus *nexus,
			  enum reservation_answer answer)
{
	nexus->shown = false;
	unit->facts.keys_fresh = false;
	if ((answer == ANSWER_GOOD || answer == ANSWER_UNKNOWN) && unit->made > 0)
		unit->made--;
	if (answer == ANSWER_UNKNOWN) {
		nexus->registration = DSM_REGISTRATION_UNKNOWN;
		nexus->confirmed = false;
	}
	if (answer != ANSWER_GOOD && answer != ANSWER_CONFLICT) {
		reservation_rest(unit, nexus, NULL);
		return;
	}
	nexus->late &= answer == ANSWER_CONFLICT;
	if (answer == ANSWER_GOOD && nexus->recent > 0)
		nexus->recent = 0;
	else if (answer == ANSWER_GOOD && nexus->carried > 0)
		nexus->carried--;
	if (answer == ANSWER_CONFLICT) {
		nexus->recent = 0;
		/*
		 * A LUN that tracks registrations by port name has none from earlier logins either.
		 */
		if (unit->support.status == SUPPORT_YES) {
			nexus->carried = 0;
			nexus->late = false;
		}
	}
	nexus->registration = DSM_REGISTRATION_NO;
	nexus->confirmed = false;
	nexus->guess = GUESS_NONE;
}

static void on_vacate(struct dsm_reservation *unit, struct dsm_reservation_nexus *nexus,
		      enum reservation_answer answer)
{
	on_unregister(unit, nexus, answer);
	/* a leaving node only polls for a new holder */
	if (unit->record.intent != DSM_RESERVATION_OUT)
		unit->facts.reservation_fresh = false;
	if (answer == ANSWER_GOOD)
		reservation_on_vacated(unit, nexus);
}

static void on_witness(struct dsm_reservation *unit, struct dsm_reservation_nexus *nexus,
		       enum reservation_answer answer)
{
	if (answer == ANSWER_CONFLICT && nexus->confirmed) {
		reservation_fenced(unit);
	} else if (answer == ANSWER_CONFLICT) {
		/* the LUN drops keys with their session */
		nexus->registration = DSM_REGISTRATION_NO;
	} else if (answer == ANSWER_GOOD && unit->doubted) {
		/* inconclusive: the state changed after it was sent */
		reservation_count_asked(unit);
	} else if (answer == ANSWER_GOOD) {
		nexus->registration = DSM_REGISTRATION_YES;
		reservation_settle_recents(unit);
		reservation_count_asked(unit);
		reservation_end_doubt(unit);
	} else {
		reservation_rest(unit, nexus, NULL);
		reservation_doubt(unit);
	}
}

/* A PREEMPT got a conflict. This result shows whether the peer key or our key was missing. */
static void on_proof(struct dsm_reservation *unit, struct dsm_reservation_nexus *nexus,
		     enum reservation_answer answer)
{
	struct reservation_errand *errand = &unit->errand;

	if (answer == ANSWER_GOOD) {
		errand->absent = errand->refused_on == nexus->path.nexus;
		reservation_count_asked(unit);
	} else if (answer == ANSWER_CONFLICT) {
		nexus->registration = DSM_REGISTRATION_UNKNOWN;
		nexus->confirmed = false;
	} else {
		reservation_rest(unit, nexus, NULL);
	}
	errand->refused_on = 0;
	reservation_doubt(unit);
}

/* ---- commands that affect the whole LUN ---- */

/* After a nexus preempts its own key, it is the only nexus with that key. */
static void on_moved(struct dsm_reservation *unit, struct dsm_reservation_nexus *through,
		     enum reservation_answer answer)
{
	const struct dsm_reservation_nexus kept = *through;

	/*
	 * Allow another attempt. Otherwise the reservation would be released when the holder
	 * leaves.
	 */
	unit->swept &= answer == ANSWER_GOOD || answer == ANSWER_CONFLICT ||
		       answer == ANSWER_UNSUPPORTED;
	if (answer == ANSWER_LATER || answer == ANSWER_ATTENTION)
		return;
	unit->held_on = answer == ANSWER_GOOD ? through->path.nexus : 0;
	reservation_forget_nexuses(unit, answer == ANSWER_GOOD ? DSM_REGISTRATION_NO
							       : DSM_REGISTRATION_UNKNOWN);
	if (answer == ANSWER_GOOD) {
		through->registration = DSM_REGISTRATION_YES;
		through->confirmed = kept.confirmed;
		unit->errand.released = 0;
		unit->moving = false;
		unit->succeeds = false;
	}
}

/* The sweep may have removed all our registrations. A later JOIN must not take that for a fence. */
static void on_swept(struct dsm_reservation *unit, enum reservation_answer answer)
{
	unit->made = 0;
	if (answer != ANSWER_GOOD || unit->record.old_key != 0)
		return;
	reservation_forget_nexuses(unit, DSM_REGISTRATION_UNKNOWN);
	reservation_settle_recents(unit);
}

/* Whether writes may still be running that were sent with keys that another node removed. */
static bool may_be_writing(const struct dsm_reservation *unit)
{
	return unit->robbed_ms != 0 && unit->now_ms < unit->robbed_ms + WRITE_MS;
}

/*
 * A conflict means that the peer key is not registered, and also shows that the command is
 * supported.
 */
static void on_preempt(struct dsm_reservation *unit, enum reservation_step step,
		       enum reservation_answer answer)
{
	struct reservation_errand *errand = &unit->errand;

	errand->met |= answer == ANSWER_GOOD;
	errand->absent = answer == ANSWER_GOOD;
	errand->refused_on = answer == ANSWER_CONFLICT ? unit->step_nexus : 0;
	if (answer == ANSWER_GOOD) /* one generation increment removed all those registrations */
		unit->undisturbed += 1 + unit->facts.victim;
	/*
	 * Only a successful PREEMPT AND ABORT terminates the peer's commands. It supersedes an
	 * earlier one, and does not cover commands sent with keys that another node removed.
	 */
	if (answer == ANSWER_GOOD || answer == ANSWER_UNKNOWN) {
		errand->ended = step == STEP_PREEMPT_AND_ABORT && answer == ANSWER_GOOD &&
				!may_be_writing(unit);
		errand->ending = DSM_RESERVATION_ENDING_ABORT;
	}
	if (step != STEP_PREEMPT_AND_ABORT)
		return;
	if (answer == ANSWER_UNSUPPORTED)
		unit->support.abort = SUPPORT_NO;
	else if (answer == ANSWER_GOOD || answer == ANSWER_CONFLICT)
		unit->support.abort = SUPPORT_YES;
}

static void on_reserve(struct dsm_reservation *unit, struct dsm_reservation_nexus *nexus,
		       enum reservation_answer answer)
{
	if (answer != ANSWER_GOOD && answer != ANSWER_LATER)
		reservation_rest(unit, nexus, NULL);
	if (answer != ANSWER_UNSUPPORTED)
		return;
	unit->support.types &= (uint16_t)~(1U << unit->record.type);
	unit->reserve_refused = true;
}

/* Handle the result of the reset or flush that terminates the peer's commands. */
static void on_ended(struct dsm_reservation *unit, struct dsm_reservation_nexus *nexus,
		     enum reservation_step step, enum reservation_answer answer)
{
	unit->errand.ended = answer == ANSWER_GOOD;
	unit->errand.ending = step == STEP_FLUSH ? DSM_RESERVATION_ENDING_FLUSH
						 : DSM_RESERVATION_ENDING_RESET;
	/* the peer may have registered again, unseen in a truncated list */
	unit->errand.absent &= !unit->facts.cut;
	if (answer != ANSWER_GOOD) {
		unit->errand.failed_ends++;
		reservation_pause_reading(unit, nexus); /* another path may succeed */
		return;
	}
	unit->robbed_ms = 0;
	if (step == STEP_FLUSH)
		unit->pause_until_ms = unit->now_ms + SETTLE_MS;
}

static void on_change(struct dsm_reservation *unit, struct dsm_reservation_nexus *nexus,
		      enum reservation_step step, enum reservation_answer answer)
{
	const bool ends = step == STEP_RESET || step == STEP_FLUSH;

	if (answer == ANSWER_LATER && !ends)
		reservation_rest(unit, nexus, NULL);
	switch (step) {
	case STEP_RESERVE:
		on_reserve(unit, nexus, answer);
		break;
	case STEP_RELEASE:
		if (answer == ANSWER_GOOD)
			unit->errand.released++;
		break;
	case STEP_MOVE:
		unit->made = 0;
		on_moved(unit, nexus, answer);
		break;
	case STEP_SWEEP:
		on_swept(unit, answer);
		break;
	case STEP_CLEAR:
		unit->made = 0;
		break;
	case STEP_PREEMPT:
	case STEP_PREEMPT_AND_ABORT:
		on_preempt(unit, step, answer);
		break;
	case STEP_RESET:
	case STEP_FLUSH:
		on_ended(unit, nexus, step, answer);
		break;
	default:
		break;
	}
	reservation_doubt(unit);
}

/* RESERVATIONS PREEMPTED, REGISTRATIONS PREEMPTED. */
static bool tells_of_preempt(const struct dsm_outcome *outcome)
{
	const struct scsi_sense *sense = &outcome->sense;

	return outcome->transport == DSM_TRANSPORT_DELIVERED &&
	       outcome->status == SCSI_CHECK_CONDITION && sense->valid &&
	       sense->key == SCSI_KEY_UNIT_ATTENTION && sense->asc == 0x2a &&
	       (sense->ascq == 0x03 || sense->ascq == 0x05);
}

/* A key that was registered with ALL_TG_PT can only be changed with ALL_TG_PT. */
static bool is_for_all_ports(struct dsm_reservation_nexus *nexus, enum reservation_step step,
			     enum reservation_answer answer)
{
	if (answer != ANSWER_UNSUPPORTED || step <= STEP_REGISTER || step > STEP_WITNESS)
		return false;
	nexus->all_ports = !nexus->all_ports;
	return nexus->all_ports;
}

void reservation_on_answer(struct dsm_reservation *unit, const struct dsm_reservation_event *event)
{
	struct dsm_reservation_nexus *nexus = reservation_nexus(unit, unit->command.path_id);
	const enum reservation_step step = unit->step;
	const bool heard = event->outcome.transport == DSM_TRANSPORT_DELIVERED;
	enum reservation_answer answer = read_outcome(&event->outcome);

	unit->step = STEP_NONE;
	if (heard)
		unit->heard_ms = unit->now_ms;
	/* one hung controller does not imply a hung LUN */
	if (heard || !reservation_compares(step))
		unit->silent = !heard;
	if (nexus)
		nexus->mute = !heard;
	if (tells_of_preempt(&event->outcome))
		reservation_alarm(unit);
	if (!nexus) { /* the path was removed meanwhile */
		reservation_doubt(unit);
		return;
	}
	/*
	 * A response from an earlier nexus implies nothing about the registration of the new one.
	 */
	if (nexus->path.nexus != unit->step_nexus && answer != ANSWER_LATER &&
	    step >= STEP_REGISTER && step <= STEP_WITNESS)
		answer = ANSWER_UNKNOWN;
	if (is_for_all_ports(nexus, step, answer))
		return; /* the command is repeated with ALL_TG_PT */
	if (step == STEP_GROUP_KEYS || step == STEP_GROUP_RESERVATION)
		reservation_on_group(unit, nexus, step, answer, event);
	else if (step < STEP_REGISTER)
		reservation_on_read(unit, nexus, step, answer, event);
	else if (step < STEP_UNREGISTER)
		on_register(unit, nexus, step, answer);
	else if (step == STEP_VACATE)
		on_vacate(unit, nexus, answer);
	else if (step == STEP_UNREGISTER || step == STEP_ABANDON)
		on_unregister(unit, nexus, answer);
	else if (step == STEP_PROOF)
		on_proof(unit, nexus, answer);
	else if (step == STEP_WITNESS)
		on_witness(unit, nexus, answer);
	else
		on_change(unit, nexus, step, answer);
}
