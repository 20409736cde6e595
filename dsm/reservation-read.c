/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Process PERSISTENT RESERVE IN responses: registrations, reservation and capabilities. */
#include <string.h>

#include "base/array.h"

#include "pathd/reservation-key.h"

#include "reservation-internal.h"

#define BLOCKED_PAUSE_MS 1000
#define READ_PAUSE_MS 1000
#define STATUS_ROW_MAX (28 + SCSI_PR_INITIATOR_SIZE)

/* Return the key that this node has on the LUN, or is about to register. */
static uint64_t own_key(const struct dsm_reservation *unit)
{
	return unit->record.key && !unit->errand.anew ? unit->record.key : unit->config->key;
}

/* Remember each key once. If the table is full, further keys are treated as never seen. */
static void remember(struct dsm_reservation *unit, uint64_t key)
{
	for (size_t i = 0; i < unit->seen_count; i++)
		if (unit->seen[i] == key)
			return;
	if (unit->seen_count < ARRAY_SIZE(unit->seen))
		unit->seen[unit->seen_count++] = key;
}

bool reservation_may_hide(const struct dsm_reservation *unit, uint64_t key)
{
	if (!unit->config->hides_kept || !reservation_keeps_keys(unit))
		return false;
	for (size_t i = 0; i < unit->seen_count; i++)
		if (unit->seen[i] == key)
			return false;
	return true;
}

uint8_t reservation_guess(const struct reservation_facts *facts, uint64_t key)
{
	for (uint32_t i = 0; i < facts->spares; i++)
		if (facts->spare[i] == key)
			return (uint8_t)(GUESS_SPARE + i);
	return GUESS_OTHER;
}

static void keep_spare(struct reservation_facts *facts, uint64_t key)
{
	if (reservation_guess(facts, key) == GUESS_OTHER && facts->spares < ARRAY_SIZE(facts->spare))
		facts->spare[facts->spares++] = key;
}

static void count_key(struct dsm_reservation *unit, uint64_t key)
{
	struct reservation_facts *facts = &unit->facts;
	const uint64_t own = own_key(unit);

	facts->digest += reservation_mix(key);
	if (key == own)
		facts->own++;
	else if (unit->record.old_key != 0 && key == unit->record.old_key)
		facts->old++;
	else if (key == reservation_vacant_key(own))
		facts->vacant++;
	else if (reservation_key_owner(key, own) == RESERVATION_KEY_PEER)
		facts->peers++;
	else if (!reservation_key_is_mark(key))
		facts->strange = key;
	if (key == reservation_vacant_key(own) || reservation_key_is_mark(key))
		keep_spare(facts, key);
	if (key != own)
		remember(unit, key);
	if (!unit->errand.running || key == own)
		return;
	if (key == unit->errand.order.key)
		facts->victim++;
	else if (reservation_key_node(key) == reservation_key_node(unit->errand.order.key))
		facts->disguised = true;
}

static bool on_keys(struct dsm_reservation *unit, const struct dsm_reservation_nexus *reader,
		    const uint8_t *data, size_t length)
{
	struct reservation_facts *facts = &unit->facts;
	struct scsi_pr_keys keys;

	if (scsi_pr_keys_decode(data, length, &keys) < 0)
		return false;
	if (facts->keys_known && reservation_is_before(keys.generation, facts->generation)) {
		unit->restarted = true;
		if (!reservation_keeps_keys(unit))
			unit->made = 0;
	}
	unit->asked = 0;
	facts->generation = keys.generation;
	facts->total = keys.total;
	facts->cut = keys.count < keys.total;
	facts->own = facts->old = facts->victim = facts->peers = facts->vacant = 0;
	facts->strange = facts->digest = 0;
	facts->spares = 0;
	facts->disguised = false;
	/* no session spans both reads, so the target may have restarted */
	if (reader->since_ms >= unit->read_ms)
		unit->seen_count = 0;
	for (uint32_t i = 0; i < keys.count; i++)
		count_key(unit, scsi_pr_key_at(data, i));
	unit->errand.absent &= facts->victim == 0;
	if (facts->keys_known && reservation_calm(unit) != unit->undisturbed) {
		unit->robbed_ms = unit->now_ms;
		unit->errand.ended = false; /* the peer may have registered again and written */
	}
	unit->undisturbed = reservation_calm(unit);
	unit->errand.ended &= facts->victim == 0;
	facts->keys_known = true;
	facts->keys_fresh = !unit->doubted;
	facts->status_fresh = false;
	reservation_group_begin(unit, reader);
	unit->read_ms = unit->now_ms;
	unit->todo |= DSM_RESERVATION_DO_SHOW;
	return true;
}

static bool on_reservation(struct dsm_reservation *unit, const uint8_t *data, size_t length)
{
	struct reservation_facts *facts = &unit->facts;

	if (scsi_pr_reservation_decode(data, length, &facts->reservation) < 0)
		return false;
	facts->reservation_known = true;
	facts->reservation_fresh = !unit->doubted;
	return true;
}

static void on_capabilities(struct dsm_reservation *unit, const uint8_t *data, size_t length)
{
	struct scsi_pr_capabilities capabilities;

	unit->support.asked = true;
	if (scsi_pr_capabilities_decode(data, length, &capabilities) < 0)
		return;
	if (capabilities.type_mask_valid)
		unit->support.types = capabilities.types;
	unit->support.aptpl = capabilities.aptpl_capable;
}

static bool is_port(const struct dsm_reservation_path *path,
		    const struct scsi_pr_registration *registration)
{
	if (!path->initiator || strcmp(path->initiator, registration->initiator) != 0)
		return false;
	if (registration->has_isid && memcmp(path->isid, registration->isid, 6) != 0)
		return false;
	return registration->all_target_ports ||
	       (path->has_relative_port && path->relative_port == registration->relative_port);
}

static bool is_ours(const struct dsm_reservation *unit, const char *initiator)
{
	for (size_t i = 0; i < unit->nexus_count; i++)
		if (unit->nexuses[i].path.initiator &&
		    strcmp(unit->nexuses[i].path.initiator, initiator) == 0)
			return true;
	return false;
}

/*
 * Whether @registration predates the unconfirmed ones. For an unknown port that may be undecidable.
 */
static bool is_senior(const struct dsm_reservation *unit,
		      const struct scsi_pr_registration *registration)
{
	uint32_t moved = unit->recent_gone;

	if (unit->inherited > 0 || reservation_is_elder(unit, registration))
		return reservation_is_elder(unit, registration) &&
		       is_ours(unit, registration->initiator);
	for (size_t i = 0; i < unit->nexus_count; i++) {
		const struct dsm_reservation_nexus *nexus = &unit->nexuses[i];

		if (is_port(&nexus->path, registration))
			return nexus->recent + nexus->carried == 0 && !nexus->late;
		moved += nexus->carried;
	}
	return moved == 0 && is_ours(unit, registration->initiator);
}

static void see_registration(struct dsm_reservation *unit,
			     const struct scsi_pr_registration *registration)
{
	const struct dsm_reservation_record *record = &unit->record;
	const bool own =
		registration->key == record->key || registration->key == record->old_key;
	const bool senior = own && is_senior(unit, registration);

	if (senior)
		reservation_see_elder(unit, registration);
	unit->facts.seniors += senior;
	unit->facts.shown += own;
	unit->facts.ours += own && is_ours(unit, registration->initiator);

	for (size_t i = 0; i < unit->nexus_count; i++) {
		struct dsm_reservation_nexus *nexus = &unit->nexuses[i];

		if (!is_port(&nexus->path, registration))
			continue;
		nexus->elder |= senior;
		nexus->listed |= registration->key == record->key;
		nexus->shown |= nexus->listed;
		if (nexus->registration == DSM_REGISTRATION_YES || nexus->path.nexus == 0)
			continue;
		nexus->guess = reservation_guess(&unit->facts, registration->key);
		if (registration->key != record->key && registration->key != record->old_key)
			continue;
		nexus->registration = DSM_REGISTRATION_YES;
		nexus->guess = GUESS_NONE;
		nexus->old = registration->key != record->key;
	}
	if (registration->protocol == 5 && !is_ours(unit, registration->initiator) &&
	    (own || registration->key == own_key(unit)))
		unit->facts.twin = true;
}

static void on_status(struct dsm_reservation *unit, const uint8_t *data, size_t length)
{
	struct scsi_pr_registration registration;
	size_t offset = 0;
	int more;

	unit->facts.status_fresh = !unit->doubted;
	unit->facts.twin = false;
	unit->facts.seniors = unit->facts.ours = unit->facts.shown = 0;
	for (size_t i = 0; i < unit->nexus_count; i++)
		unit->nexuses[i].listed = false;
	while ((more = scsi_pr_status_next(data, length, &offset, &registration)) > 0)
		see_registration(unit, &registration);
	/* LIO silently truncates the list at the first entry that does not fit. */
	unit->facts.status_complete = length + STATUS_ROW_MAX < SCSI_PR_IN_MAX;
	unit->support.status = more < 0 ? SUPPORT_NO : SUPPORT_YES;
}

static bool read_data(struct dsm_reservation *unit, const struct dsm_reservation_nexus *reader,
		      enum reservation_step step, const struct dsm_reservation_event *event)
{
	switch (step) {
	case STEP_KEYS:
		unit->unsupported = false;
		return on_keys(unit, reader, event->data, event->data_length);
	case STEP_RESERVATION:
		return on_reservation(unit, event->data, event->data_length);
	case STEP_CAPABILITIES:
		on_capabilities(unit, event->data, event->data_length);
		return true;
	default:
		on_status(unit, event->data, event->data_length);
		return true;
	}
}

void reservation_pause_reading(const struct dsm_reservation *unit,
			       struct dsm_reservation_nexus *nexus)
{
	nexus->rest_until_ms = unit->now_ms + READ_PAUSE_MS;
}

static void read_refused(struct dsm_reservation *unit, struct dsm_reservation_nexus *nexus,
			 enum reservation_step step)
{
	if (step == STEP_CAPABILITIES) {
		unit->support.asked = true;
	} else if (step == STEP_STATUS) {
		unit->support.status = SUPPORT_NO;
	} else if (unit->record.intent != DSM_RESERVATION_NEW) {
		/* it supported keys before: do not allow I/O without one */
		reservation_pause_reading(unit, nexus);
		if (unit->record.intent == DSM_RESERVATION_IN)
			reservation_enter(unit, DSM_RESERVATION_STATE_UNKNOWN,
					  "it had keys, and does not tell them any more");
	} else {
		unit->unsupported = true;
		unit->facts.keys_fresh = unit->facts.reservation_fresh = true;
		unit->read_ms = unit->now_ms;
	}
}

void reservation_on_read(struct dsm_reservation *unit, struct dsm_reservation_nexus *nexus,
			 enum reservation_step step, enum reservation_answer answer,
			 const struct dsm_reservation_event *event)
{
	switch (answer) {
	case ANSWER_GOOD:
		if (!read_data(unit, nexus, step, event))
			reservation_pause_reading(unit, nexus);
		break;
	case ANSWER_CONFLICT: /* no persistent reservation blocks PERSISTENT RESERVE IN */
		reservation_enter(unit, DSM_RESERVATION_STATE_BLOCKED,
				  "a SCSI-2 reservation is in the way");
		unit->pause_until_ms = unit->now_ms + BLOCKED_PAUSE_MS;
		break;
	case ANSWER_UNSUPPORTED:
	case ANSWER_FULL:
		read_refused(unit, nexus, step);
		break;
	case ANSWER_ATTENTION:
		reservation_doubt(unit);
		break;
	case ANSWER_LATER:
	case ANSWER_UNKNOWN:
		reservation_pause_reading(unit, nexus);
		break;
	}
}
