/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Process PERSISTENT RESERVE IN responses: registrations, reservation and capabilities. */
#include <string.h>

#include "base/array.h"

#include "pathd/reservation-key.h"

#include "internal.h"

#define BLOCKED_PAUSE_MS 1000
#define READ_PAUSE_MS 1000
#define STATUS_ROW_MAX (28 + SCSI_PR_INITIATOR_SIZE)

/* Return the key that this node has on the LUN, or is about to register. */
static uint64_t own_key(const struct dsm_reservation *pr)
{
	return pr->record.key && !pr->cur_request.as_new ? pr->record.key : pr->config->key;
}

/* Remember each key once. If the table is full, further keys are treated as never seen. */
static void record_seen_key(struct dsm_reservation *pr, uint64_t key)
{
	size_t i = 0;

	while (i < ARRAY_SIZE(pr->seen) && pr->seen[i] != 0 && pr->seen[i] != key)
		i++;
	if (i < ARRAY_SIZE(pr->seen))
		pr->seen[i] = key;
}

bool dsm_reservation_may_hide(const struct dsm_reservation *pr, uint64_t key)
{
	if (!pr->config->hides_aptpl_keys || !reservation_uses_aptpl(pr))
		return false;
	for (size_t i = 0; i < ARRAY_SIZE(pr->seen); i++)
		if (pr->seen[i] == key)
			return false;
	return true;
}

uint8_t reservation_guess(const struct reservation_observed *facts, uint64_t key)
{
	for (uint32_t i = 0; i < reservation_count_spares(facts); i++)
		if (facts->spare[i] == key)
			return (uint8_t)(GUESS_SPARE + i);
	return GUESS_OTHER;
}

static void add_spare_key(struct reservation_observed *facts, uint64_t key)
{
	if (reservation_guess(facts, key) == GUESS_OTHER &&
	    reservation_count_spares(facts) < ARRAY_SIZE(facts->spare))
		facts->spare[reservation_count_spares(facts)] = key;
}

static void add_peer(struct reservation_observed *facts, uint16_t node)
{
	const size_t listed = MIN_OF(facts->peer_node_count, ARRAY_SIZE(facts->peer_nodes));

	for (size_t i = 0; i < listed; i++) {
		if (facts->peer_nodes[i] == node) {
			facts->peer_registrations[i]++;
			return;
		}
	}
	if (listed < ARRAY_SIZE(facts->peer_nodes)) {
		facts->peer_nodes[listed] = node;
		facts->peer_registrations[listed] = 1;
	}
	facts->peer_node_count++;
}

static void count_key(struct dsm_reservation *pr, uint64_t key)
{
	struct reservation_observed *facts = &pr->observed;
	const uint64_t own = own_key(pr);

	facts->digest += reservation_key_hash(key);
	if (key == own)
		facts->own++;
	else if (pr->record.old_key != 0 && key == pr->record.old_key)
		facts->old++;
	else if (key == reservation_vacant_key(own))
		facts->vacant++;
	else if (reservation_key_owner(key, own) == RESERVATION_KEY_PEER)
		add_peer(facts, reservation_key_node(key));
	else if (!reservation_key_is_probe(key))
		facts->foreign_key = key;
	if (key == reservation_vacant_key(own) || reservation_key_is_probe(key))
		add_spare_key(facts, key);
	if (key != own)
		record_seen_key(pr, key);
	if (!pr->cur_request.running || pr->cur_request.params.key == 0 || key == own)
		return;
	if (key == pr->cur_request.params.key)
		facts->peer_key_count++;
	else if (reservation_key_node(key) == reservation_key_node(pr->cur_request.params.key))
		facts->peer_in_other_cluster = true;
}

/* A check of a fence that names no victim considers each node that is listed or has a key. */
static void check_foreign_node_id(struct dsm_reservation *pr, uint64_t key)
{
	const struct dsm_reservation_request *params = &pr->cur_request.params;
	const bool checks_all = pr->cur_request.running &&
				params->op == DSM_RESERVATION_CHECK_FENCE && params->key == 0;
	struct reservation_observed *facts = &pr->observed;

	if (!checks_all || reservation_key_cluster(key) == reservation_key_cluster(own_key(pr)))
		return;
	if (params->nodes && reservation_key_node(key) != reservation_key_node(own_key(pr)))
		facts->peer_in_other_cluster |= dsm_node_list_has(params->nodes,
								  reservation_key_node(key));
	facts->peer_in_other_cluster |= reservation_has_peer(facts, reservation_key_node(key));
}

static bool on_keys(struct dsm_reservation *pr, const struct dsm_reservation_nexus *reader,
		    const uint8_t *data, size_t length)
{
	struct reservation_observed *facts = &pr->observed;
	const uint64_t previous_digest = facts->digest;
	struct scsi_pr_keys keys;

	if (scsi_pr_keys_decode(data, length, &keys) < 0)
		return false;
	if (facts->keys_known && reservation_is_before(keys.generation, facts->generation)) {
		pr->restarted = true;
		if (!reservation_uses_aptpl(pr))
			pr->new_registrations = 0;
	}
	if (keys.generation != facts->generation || keys.total != facts->total)
		pr->differences = 0; /* a concurrent change explains a difference between paths */
	pr->reregistrations = 0;
	pr->signs = reader->had_key ? pr->signs | SIGN_READ : pr->signs & ~SIGN_READ;
	facts->read = pr->reads;
	facts->generation = keys.generation;
	facts->total = keys.total;
	facts->truncated = keys.count < keys.total;
	facts->own = facts->old = facts->peer_key_count = facts->vacant = 0;
	facts->foreign_key = facts->digest = 0;
	memset(facts->spare, 0, sizeof(facts->spare));
	facts->peer_node_count = 0;
	facts->peer_in_other_cluster = false;
	/* no session spans both reads, so the target may have restarted */
	if (reader->since_ms >= pr->read_ms)
		memset(pr->seen, 0, sizeof(pr->seen));
	for (uint32_t i = 0; i < keys.count; i++)
		count_key(pr, scsi_pr_key_at(data, i));
	for (uint32_t i = 0; i < keys.count && facts->foreign_key != 0; i++)
		check_foreign_node_id(pr, scsi_pr_key_at(data, i));
	if (!reservation_has_peer(facts, facts->same_name_node))
		facts->same_name_node = 0;
	if (facts->own > 0) /* our key has survived that reset */
		pr->signs &= ~SIGN_RESET;
	pr->cur_request.peer_key_absent &= facts->peer_key_count == 0;
	if (facts->keys_known && reservation_gen_offset(pr) != pr->expected_offset) {
		pr->key_removal_ms = pr->now_ms;
		pr->cur_request.commands_finished =
			false; /* the peer may have registered again and written */
	}
	if (facts->digest != previous_digest)
		backoff_reset(&pr->retries[GOAL_NO_NONMEMBER]);
	pr->expected_offset = reservation_gen_offset(pr);
	pr->cur_request.commands_finished &= facts->peer_key_count == 0;
	facts->keys_known = true;
	facts->keys_fresh = !pr->invalidated;
	facts->status_fresh = false;
	reservation_group_begin(pr, reader);
	pr->read_ms = pr->now_ms;
	pr->todo |= DSM_RESERVATION_DO_SAVE_KEYS;
	return true;
}

static bool on_reservation(struct dsm_reservation *pr, const uint8_t *data, size_t length)
{
	struct reservation_observed *facts = &pr->observed;

	if (scsi_pr_reservation_decode(data, length, &facts->reservation) < 0)
		return false;
	facts->reservation_known = true;
	facts->reservation_fresh = !pr->invalidated;
	return true;
}

static void on_capabilities(struct dsm_reservation *pr, const uint8_t *data, size_t length)
{
	struct scsi_pr_capabilities capabilities;

	pr->support.queried = true;
	if (scsi_pr_capabilities_decode(data, length, &capabilities) < 0)
		return;
	if (capabilities.type_mask_valid)
		pr->support.types = capabilities.types;
	pr->support.aptpl = capabilities.aptpl_capable;
	pr->support.aptpl_active = capabilities.aptpl_active;
}

static bool is_own_initiator(const struct dsm_reservation *pr, const char *initiator)
{
	for (size_t i = 0; i < pr->nexus_count; i++)
		if (reservation_has_name(&pr->nexuses[i].path, initiator))
			return true;
	return false;
}

/*
 * Whether @registration predates the unconfirmed ones. For an unknown port that may be undecidable.
 */
static bool is_earlier_registration(const struct dsm_reservation *pr,
				    const struct scsi_pr_registration *registration)
{
	uint32_t moved = pr->unconfirmed_removed;

	if (pr->inherited > 0 || reservation_is_earlier_port(pr, registration))
		return reservation_is_earlier_port(pr, registration) &&
		       is_own_initiator(pr, registration->initiator);
	for (size_t i = 0; i < pr->nexus_count; i++) {
		const struct dsm_reservation_nexus *nexus = &pr->nexuses[i];

		if (reservation_is_port(&nexus->path, registration))
			return nexus->unconfirmed_regs + nexus->earlier_unconfirmed_regs == 0 &&
			       !nexus->register_pending;
		moved += nexus->earlier_unconfirmed_regs;
	}
	return moved == 0 && is_own_initiator(pr, registration->initiator);
}

/* If several nodes have our initiator name, the victim of a fence takes precedence. */
static void note_same_name(struct dsm_reservation *pr,
			   const struct scsi_pr_registration *registration)
{
	const bool is_peer = reservation_key_owner(registration->key, own_key(pr)) ==
			     RESERVATION_KEY_PEER;

	if (!pr->config->access_by_name || !is_peer ||
	    !is_own_initiator(pr, registration->initiator))
		return;
	for (size_t i = 0; i < pr->nexus_count; i++)
		if (reservation_is_port(&pr->nexuses[i].path, registration))
			return; /* this host has had another node ID */
	if (pr->observed.same_name_node == 0 || registration->key == pr->cur_request.params.key)
		pr->observed.same_name_node = reservation_key_node(registration->key);
}

static void process_registration(struct dsm_reservation *pr,
				 const struct scsi_pr_registration *registration)
{
	const struct dsm_reservation_record *record = &pr->record;
	const bool own = registration->key == record->key || registration->key == record->old_key;
	const bool earlier = own && is_earlier_registration(pr, registration);

	if (!own)
		note_same_name(pr, registration);
	if (earlier)
		reservation_set_earlier_port(pr, registration);
	pr->observed.own_earlier += earlier;
	pr->observed.local_entries += own && is_own_initiator(pr, registration->initiator);

	for (size_t i = 0; i < pr->nexus_count; i++) {
		struct dsm_reservation_nexus *nexus = &pr->nexuses[i];

		if (!reservation_is_port(&nexus->path, registration))
			continue;
		nexus->on_earlier_port |= earlier;
		nexus->listed |= registration->key == record->key;
		nexus->key_seen |= nexus->listed;
		if (nexus->registration == DSM_REGISTRATION_YES || nexus->path.nexus == 0)
			continue;
		if (nexus->listing != LISTING_APPLIES) {
			nexus->listing = LISTING_UNTESTED;
			continue;
		}
		nexus->guess = reservation_guess(&pr->observed, registration->key);
		if (registration->key != record->key && registration->key != record->old_key)
			continue;
		nexus->registration = DSM_REGISTRATION_YES;
		nexus->guess = GUESS_NONE;
		nexus->has_old_key = registration->key != record->key;
	}
	if (!is_own_initiator(pr, registration->initiator) &&
	    (own || registration->key == own_key(pr)))
		pr->observed.duplicate_id = true;
}

static void on_status(struct dsm_reservation *pr, const uint8_t *data, size_t length)
{
	struct scsi_pr_registration registration;
	size_t offset = 0;
	const bool usable = reservation_status_is_evidence(pr, own_key(pr), data, length);

	pr->support.status = usable ? SUPPORT_YES : SUPPORT_NO;
	pr->observed.status_fresh = usable && !pr->invalidated;
	pr->observed.duplicate_id = false;
	pr->observed.same_name_node = 0;
	pr->observed.own_earlier = pr->observed.local_entries = 0;
	for (size_t i = 0; i < pr->nexus_count; i++) {
		pr->nexuses[i].listed = false;
		if (pr->nexuses[i].listing == LISTING_UNTESTED ||
		    (usable && pr->nexuses[i].listing == LISTING_REFUTED))
			pr->nexuses[i].listing = LISTING_NONE;
	}
	while (usable && scsi_pr_status_next(data, length, &offset, &registration) > 0)
		process_registration(pr, &registration);
	/* LIO silently truncates the list at the first entry that does not fit. */
	pr->observed.status_complete = length + STATUS_ROW_MAX < SCSI_PR_IN_MAX;
}

static bool read_data(struct dsm_reservation *pr, const struct dsm_reservation_nexus *reader,
		      enum reservation_step step, const struct dsm_reservation_event *event)
{
	switch (step) {
	case STEP_KEYS:
		pr->unsupported = false;
		return on_keys(pr, reader, event->data, event->data_length);
	case STEP_RESERVATION:
		return on_reservation(pr, event->data, event->data_length);
	case STEP_CAPABILITIES:
		on_capabilities(pr, event->data, event->data_length);
		return true;
	default:
		on_status(pr, event->data, event->data_length);
		return true;
	}
}

void reservation_pause_reading(const struct dsm_reservation *pr,
			       struct dsm_reservation_nexus *nexus)
{
	nexus->backoff_until_ms = pr->now_ms + READ_PAUSE_MS;
}

static void read_refused(struct dsm_reservation *pr, struct dsm_reservation_nexus *nexus,
			 enum reservation_step step)
{
	if (step == STEP_CAPABILITIES) {
		pr->support.queried = true;
	} else if (step == STEP_STATUS) {
		pr->support.status = SUPPORT_NO;
	} else if (pr->record.intent != DSM_RESERVATION_NEW) {
		/* it supported keys before: do not allow I/O without one */
		reservation_pause_reading(pr, nexus);
		if (pr->record.intent == DSM_RESERVATION_REGISTERED)
			reservation_enter(pr, DSM_RESERVATION_STATE_UNKNOWN,
					  "the LUN previously reported keys, but now rejects "
					  "PERSISTENT RESERVE IN");
	} else {
		pr->unsupported = true;
		pr->observed.keys_fresh = pr->observed.reservation_fresh = true;
		pr->read_ms = pr->now_ms;
	}
}

void reservation_on_read(struct dsm_reservation *pr, struct dsm_reservation_nexus *nexus,
			 enum reservation_step step, enum reservation_status pr_status,
			 const struct dsm_reservation_event *event)
{
	switch (pr_status) {
	case PR_STATUS_GOOD:
		if (!read_data(pr, nexus, step, event))
			reservation_pause_reading(pr, nexus);
		break;
	case PR_STATUS_CONFLICT: /* no persistent reservation blocks PERSISTENT RESERVE IN */
		reservation_enter(pr, DSM_RESERVATION_STATE_BLOCKED,
				  "the LUN has a conflicting SCSI-2 reservation");
		pr->pause_until_ms = pr->now_ms + BLOCKED_PAUSE_MS;
		break;
	case PR_STATUS_UNSUPPORTED:
	case PR_STATUS_FULL:
		read_refused(pr, nexus, step);
		break;
	case PR_STATUS_ATTENTION:
		reservation_invalidate(pr);
		break;
	case PR_STATUS_RETRY:
	case PR_STATUS_UNKNOWN:
		reservation_pause_reading(pr, nexus);
		break;
	}
}
