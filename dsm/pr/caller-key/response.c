/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Interprets the responses to the commands of next.c. */
#include <errno.h>

#include "base/array.h"
#include "pathd/scsi-sense.h"

#include "internal.h"

#define ATTENTIONS_MAX 8 /* our limit for one command */

enum result {
	RESULT_GOOD,
	RESULT_CONFLICT,
	RESULT_ILLEGAL, /* ILLEGAL REQUEST, which a retry does not change */
	RESULT_ATTENTION,
	RESULT_NOT_EXECUTED, /* not sent, or refused by a port that is not ready */
	RESULT_UNKNOWN,      /* possibly executed */
};

static enum result classify(const struct dsm_caller *caller, const struct dsm_outcome *outcome)
{
	const struct scsi_sense *sense = &outcome->sense;

	if (outcome->transport == DSM_TRANSPORT_NO_CONNECTION ||
	    outcome->transport == DSM_TRANSPORT_BLOCKED ||
	    outcome->transport == DSM_TRANSPORT_NO_MEMORY)
		return RESULT_NOT_EXECUTED;
	if (outcome->transport != DSM_TRANSPORT_DELIVERED)
		return RESULT_UNKNOWN;
	if (outcome->status == SCSI_GOOD)
		return RESULT_GOOD;
	if (outcome->status == SCSI_RESERVATION_CONFLICT)
		return RESULT_CONFLICT;
	if (outcome->status == SCSI_BUSY)
		return RESULT_NOT_EXECUTED;
	if (outcome->status != SCSI_CHECK_CONDITION || !sense->valid)
		return RESULT_UNKNOWN;
	/* ASC 04h includes all ALUA states. Some arrays report a transition as a unit attention. */
	if (sense->asc == 0x04 &&
	    (sense->key == SCSI_KEY_NOT_READY || sense->key == SCSI_KEY_UNIT_ATTENTION))
		return RESULT_NOT_EXECUTED;
	if (sense->key == SCSI_KEY_UNIT_ATTENTION)
		return RESULT_ATTENTION;
	/* ASC 25h: the LUN is not mapped to this path, so its keys are unknown. */
	if (sense->key == SCSI_KEY_ILLEGAL_REQUEST)
		return sense->asc == 0x25 ? RESULT_NOT_EXECUTED : RESULT_ILLEGAL;
	if (caller_is_register(&caller->next.request) && dsm_caller_is_false_error(caller, sense))
		return RESULT_GOOD;
	return RESULT_UNKNOWN;
}

static void retry_later(struct dsm_caller *caller, struct dsm_caller_path *path)
{
	path->key = DSM_CALLER_KEY_UNKNOWN;
	path->retry_ms = MAX_OF(caller->now_ms + CALLER_RETRY_MS, path->registrations.next_ms);
}

static void on_probe(struct dsm_caller *caller, struct dsm_caller_path *path, bool present)
{
	const enum dsm_caller_mark mark = caller_mark_of(caller, path->port);

	path->key = present ? DSM_CALLER_KEY_PRESENT : DSM_CALLER_KEY_ABSENT;
	path->recheck = false;
	/* An unknown port with the key may share the registration of an unconfirmed one. */
	if (present && mark == DSM_CALLER_UNMARKED && caller_count_unconfirmed(caller) > 0)
		caller_mark(caller, path->port, DSM_CALLER_UNCONFIRMED);
	else if (present && mark != DSM_CALLER_UNCONFIRMED)
		caller_mark(caller, path->port, DSM_CALLER_ESTABLISHED);
	else if (!present && mark == DSM_CALLER_UNCONFIRMED)
		caller_mark(caller, path->port, DSM_CALLER_STALE);
	if (!present && !backoff_is_due(&path->registrations, caller->now_ms))
		retry_later(caller, path);
}

/* An older registration still exists: confirms the new ones, and allows further ones. */
static void on_key_valid(struct dsm_caller *caller)
{
	caller_for_each_path(path, caller) {
		if (path->key == DSM_CALLER_KEY_UNKNOWN || caller_is_witness(caller, path))
			continue;
		if (path->key != DSM_CALLER_KEY_PRESENT) {
			path->key = DSM_CALLER_KEY_APPROVED;
			caller_mark(caller, path->port, DSM_CALLER_UNCONFIRMED);
			continue;
		}
		caller_mark(caller, path->port, DSM_CALLER_ESTABLISHED);
		if (caller->record.holder == path->port) { /* it may have a new registration */
			caller->record.holder = DSM_CALLER_SOME_PORT;
			caller->lun.current = false;
		}
	}
}

/* No established path is up, so an older registration can only be found by counting. */
static void on_keys(struct dsm_caller *caller, const struct scsi_pr_keys *keys, const uint8_t *data)
{
	const uint32_t unconfirmed = caller_count_unconfirmed(caller);
	/* With ALL_TG_PT, one REGISTER can add any number of entries. */
	const bool countable = !(caller->record.flags & SCSI_PR_ALL_TG_PT) || unconfirmed == 0 ||
			       keys->generation == caller->lun.generation;
	const uint32_t listed = scsi_pr_keys_count(keys, data, caller->record.key);

	if (listed > unconfirmed && countable && !caller->config.needs_witness) {
		caller->lun.generation = keys->generation;
		on_key_valid(caller);
		return;
	}
	caller_for_each_path(path, caller)
		if (path->key != DSM_CALLER_KEY_UNKNOWN)
			path->key = DSM_CALLER_KEY_DECLINED;
	/* After a restart, an array may list a preserved key only when its port has logged in. */
	if (listed > 0 || keys->count < keys->total || (caller->record.flags & SCSI_PR_APTPL))
		return;
	caller_drop_key(caller);
	caller->todo |= DSM_CALLER_DO_LOST;
}

static void on_registered(struct dsm_caller *caller, struct dsm_caller_path *path, bool good)
{
	backoff_count(&path->registrations, &caller_register_rule, caller->now_ms);
	if (good) {
		path->key = DSM_CALLER_KEY_PRESENT;
		caller->lun.generation++;
		caller->lun.listed++;
		return;
	}
	/* If the LUN refuses the key on all paths, they must still handle I/O. */
	retry_later(caller, path);
	path->key = DSM_CALLER_KEY_DECLINED;
	caller_mark(caller, path->port, DSM_CALLER_UNMARKED);
}

static void on_reservation(struct dsm_caller *caller)
{
	struct dsm_caller_record *record = &caller->record;

	caller->lun.current = true;
	if (caller->lun.reservation.key == record->key) {
		if (!record->holder && record->adopted)
			record->holder = DSM_CALLER_SOME_PORT;
		record->type = record->holder ? (uint8_t)caller->lun.reservation.type : 0;
	} else if (caller_mark_of(caller, record->holder) != DSM_CALLER_UNCONFIRMED) {
		/* An unconfirmed holder may have the key of an abandoned change. */
		record->holder = record->type = 0;
	}
}

/* REPORT CAPABILITIES is optional. Without it, the flags stay as they are. */
static void on_aptpl(struct dsm_caller *caller, uint32_t port, bool good,
		     const struct dsm_caller_event *event)
{
	struct dsm_caller_record *record = &caller->record;
	struct scsi_pr_capabilities lun;
	uint8_t bit;

	caller->lun.aptpl_port = port;
	if (!good || scsi_pr_capabilities_decode(event->data, event->data_length, &lun) < 0)
		return;
	bit = lun.aptpl_capable && lun.aptpl_active ? SCSI_PR_APTPL : 0;
	/* A change applies only to this port, because one port may respond for another LUN. */
	if (bit == (record->flags & SCSI_PR_APTPL))
		caller->lun.aptpl_port = DSM_CALLER_SOME_PORT;
	record->flags = (record->flags & ~SCSI_PR_APTPL) | bit;
	record->next_flags = (record->next_flags & ~SCSI_PR_APTPL) | bit;
}

/* Handles the response to one of pathd's own commands. Returns false if it is of no use. */
static bool on_step(struct dsm_caller *caller, struct dsm_caller_path *path, bool good,
		    const struct dsm_caller_event *event)
{
	struct dsm_caller_record *record = &caller->record;
	struct scsi_pr_keys keys = { 0 };

	switch (caller->next.step) {
	case DSM_CALLER_STEP_RESOLVE:
		if (good)
			caller_set_key(caller, path->port, record->next_key, record->next_flags);
		record->changing = 0;
		return true;
	case DSM_CALLER_STEP_PROBE:
	case DSM_CALLER_STEP_WITNESS:
		on_probe(caller, path, good);
		if (good && caller->next.step == DSM_CALLER_STEP_WITNESS)
			on_key_valid(caller);
		return true;
	case DSM_CALLER_STEP_READ_KEYS:
		/* A conflict means a SCSI-2 reservation, which excludes any registration. */
		if (good && scsi_pr_keys_decode(event->data, event->data_length, &keys) < 0)
			return false;
		on_keys(caller, &keys, event->data);
		return true;
	case DSM_CALLER_STEP_READ_APTPL:
		on_aptpl(caller, path->port, good, event);
		return true;
	case DSM_CALLER_STEP_REGISTER:
		on_registered(caller, path, good);
		return true;
	case DSM_CALLER_STEP_UNREGISTER:
		caller_mark(caller, path->port, DSM_CALLER_UNMARKED);
		return true;
	case DSM_CALLER_STEP_READ_RESERVATION:
		caller->lun.reservation = (struct scsi_pr_reservation){ 0 };
		if (good && scsi_pr_reservation_decode(event->data, event->data_length,
						       &caller->lun.reservation) < 0)
			return false;
		on_reservation(caller);
		return true;
	case DSM_CALLER_STEP_NONE:
	case DSM_CALLER_STEP_MOVE:
	case DSM_CALLER_STEP_REQUEST:
		break;
	}
	return false;
}

static void on_changed(struct dsm_caller *caller, uint32_t sender)
{
	const struct dsm_caller_request *request = &caller->next.request;
	struct dsm_caller_record *record = &caller->record;

	if (caller_is_register(request)) {
		caller_set_key(caller, sender, request->service_key, request->flags);
		return;
	}
	if (request->action == SCSI_PR_CLEAR) {
		caller_drop_key(caller);
		return;
	}
	if (request->key != record->key) { /* another program has registered it */
		caller_abandon_change(caller);
		caller_set_key(caller, 0, request->key, record->flags);
	} else if (request->action == SCSI_PR_RESERVE || caller->next.alone ||
		   (dsm_caller_is_preempt(request) && caller->lun.reservation.key != record->key)) {
		record->holder = sender;
	}
}

/* Handles the response to the caller's PERSISTENT RESERVE OUT, or to a move of the reservation. */
static void on_change(struct dsm_caller *caller, struct dsm_caller_path *path, enum result result)
{
	const bool possibly_executed = result == RESULT_GOOD || result == RESULT_UNKNOWN;

	if (result == RESULT_GOOD)
		on_changed(caller, path->port);
	else if (!possibly_executed)
		caller_undo_step(caller);
	/* Preempting the sender's key removes the sender too, unless the key held the reservation. */
	path->recheck = result != RESULT_GOOD || caller->next.alone;
	if (result == RESULT_UNKNOWN)
		path->key = DSM_CALLER_KEY_UNKNOWN;
	caller_for_each_path(other, caller)
		if (possibly_executed && caller->next.alone && other->recheck && other != path)
			other->key = DSM_CALLER_KEY_UNKNOWN;
	caller->lun.current = false;
}

/* Returns whether to repeat the caller's failed read. The path stays in service for I/O. */
static bool retry_read(struct dsm_caller *caller, struct dsm_caller_path *path, enum result result)
{
	path->read_retry_ms = caller->now_ms + CALLER_RETRY_MS;
	caller_for_each_path(other, caller)
		if (!other->retry_ms && !other->read_retry_ms)
			return true;
	return result == RESULT_NOT_EXECUTED;
}

/*
 * Notes how often the caller's READ KEYS lists the key, and returns whether the paths need a test. If
 * entries have gone, some paths have lost the key, or the list is wrong: LIO drops the registrations of
 * a port when a LUN is unmapped there, and then responds for an empty substitute of LUN 0.
 */
static bool note_listed_keys(struct dsm_caller *caller, const struct dsm_caller_event *event)
{
	const struct dsm_caller_request *request = &caller->next.request;
	const bool reads_keys = request->kind == DSM_CALLER_IN &&
				request->action == SCSI_PR_READ_KEYS;
	const uint32_t previous = caller->lun.listed;
	struct scsi_pr_keys keys;

	if (!reads_keys || scsi_pr_keys_decode(event->data, event->data_length, &keys) < 0 ||
	    keys.count < keys.total)
		return false;
	caller->lun.listed = scsi_pr_keys_count(&keys, event->data, caller->record.key);
	return caller->lun.listed < previous ||
	       (caller->lun.listed == 0 && !caller->call.has_tested_paths);
}

static void on_request(struct dsm_caller *caller, struct dsm_caller_path *path, enum result result,
		       const struct dsm_caller_event *event)
{
	const bool delivered = event->outcome.transport == DSM_TRANSPORT_DELIVERED;
	const bool changes = caller->next.request.kind == DSM_CALLER_OUT;
	const bool releases_unknown_key = changes &&
					  caller->next.request.action == SCSI_PR_RELEASE &&
					  caller->next.request.key != caller->record.key;

	if (changes)
		on_change(caller, path, result);
	else if (delivered && result > RESULT_ILLEGAL && retry_read(caller, path, result))
		return;
	if (result == RESULT_NOT_EXECUTED || (!delivered && !changes)) {
		retry_later(caller, path); /* the request is repeated on another path */
		return;
	}
	/* A path that is not the holder also returns GOOD. Repeat it now that the key is known. */
	if (result == RESULT_GOOD && releases_unknown_key)
		return;
	/* Only the test of each path decides whether the key is lost. The read is then repeated. */
	if (result == RESULT_GOOD && note_listed_keys(caller, event) && caller->record.key != 0) {
		caller->call.has_tested_paths = true;
		caller_recheck_paths(caller);
		return;
	}
	caller->call.state = DSM_CALLER_EXECUTED;
	caller->result = delivered ? 0 : -ENODATA;
	caller->todo |= DSM_CALLER_DO_SAVE;
}

void caller_on_response(struct dsm_caller *caller, const struct dsm_caller_event *event)
{
	const enum result result = classify(caller, &event->outcome);
	struct dsm_caller_path *path = caller_path_of(caller, caller->next.path.port);

	caller->next.sent = false;
	if (result == RESULT_ATTENTION && caller->next.attentions++ < ATTENTIONS_MAX)
		return;
	if (!path || path->login != caller->next.path.login)
		path = &caller->next.path;
	if (caller->next.step == DSM_CALLER_STEP_REQUEST) {
		on_request(caller, path, result, event);
	} else if (caller->next.step == DSM_CALLER_STEP_MOVE) {
		on_change(caller, path, result);
		if (result != RESULT_GOOD)
			retry_later(caller, path);
	} else if (result > RESULT_ILLEGAL ||
		   !on_step(caller, path, result == RESULT_GOOD, event)) {
		retry_later(caller, path);
	}
	caller->next.step = DSM_CALLER_STEP_NONE;
}
