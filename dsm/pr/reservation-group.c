/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Compare keys and reservation across target port groups. Each controller of an array may have its
 * own list of keys, and then a node that was preempted on one controller can still write through
 * another. The lists also differ briefly while another node is registering.
 */
#include "base/array.h"

#include "reservation-internal.h"

#define DIFFERENCES_MAX 5 /* estimate: rereads until the controllers have synchronized */
#define DIFFERENCE_DELAY_MS 200

/** Progress of comparing a nexus's port group since the keys were read. */
enum {
	GROUP_UNSEEN,
	GROUP_KEYS, /* keys compared, reservation not yet */
	GROUP_SEEN,
	GROUP_NO_RESPONSE, /* this nexus gave no usable response */
};

uint64_t reservation_key_hash(uint64_t key)
{
	const uint64_t mixed = (key ^ key >> 32) * 0x9e3779b97f4a7c15;

	return mixed ^ mixed >> 29;
}

static bool is_same_group(const struct dsm_reservation_nexus *a,
			  const struct dsm_reservation_nexus *b)
{
	return a->path.has_port_group == b->path.has_port_group &&
	       (!a->path.has_port_group || a->path.port_group == b->path.port_group);
}

static void set_group(struct dsm_reservation *pr, const struct dsm_reservation_nexus *seen,
		      uint8_t group, bool own, bool has_peer_key)
{
	for (size_t i = 0; i < pr->nexus_count; i++) {
		struct dsm_reservation_nexus *nexus = &pr->nexuses[i];

		if (!is_same_group(nexus, seen))
			continue;
		nexus->group = group;
		nexus->group_has_own_key = own;
		nexus->group_has_peer_key = has_peer_key;
	}
}

void reservation_group_begin(struct dsm_reservation *pr, const struct dsm_reservation_nexus *reader)
{
	const struct reservation_observed *facts = &pr->observed;

	pr->differs = false;
	for (size_t i = 0; i < pr->nexus_count; i++)
		pr->nexuses[i].group = GROUP_UNSEEN;
	set_group(pr, reader, GROUP_SEEN, facts->own + facts->old > 0 || facts->truncated,
		  facts->peer_key_count > 0);
}

bool reservation_group_next(struct dsm_reservation *pr)
{
	for (size_t i = 0; i < pr->nexus_count; i++) {
		struct dsm_reservation_nexus *nexus = &pr->nexuses[i];

		if (nexus->group >= GROUP_SEEN || !reservation_ready(pr, nexus) ||
		    (pr->cur_request.running && nexus->unresponsive))
			continue;
		reservation_send(pr,
				 nexus->group == GROUP_KEYS ? STEP_GROUP_RESERVATION
							    : STEP_GROUP_KEYS,
				 nexus);
		return true;
	}
	if (!pr->differs) {
		pr->differences = 0;
		pr->split = false;
	}
	return false;
}

/* Handle a difference: reread everything, and declare the LUN split if it persists. */
static void on_difference(struct dsm_reservation *pr, const struct dsm_reservation_nexus *nexus,
			  bool own, bool has_peer_key)
{
	set_group(pr, nexus, GROUP_SEEN, own, has_peer_key);
	pr->differs = true;
	if (pr->differences < DIFFERENCES_MAX) {
		pr->differences++;
		pr->pause_until_ms = pr->now_ms + DIFFERENCE_DELAY_MS;
		reservation_invalidate(pr);
	} else {
		pr->split = true;
	}
}

static void compare_keys(struct dsm_reservation *pr, struct dsm_reservation_nexus *nexus,
			 const struct dsm_reservation_event *event)
{
	const struct reservation_observed *facts = &pr->observed;
	const struct dsm_reservation_record *record = &pr->record;
	bool own = false, has_peer_key = false;
	struct scsi_pr_keys keys;
	uint64_t digest = 0;

	if (scsi_pr_keys_decode(event->data, event->data_length, &keys) < 0) {
		nexus->group = GROUP_NO_RESPONSE;
		return;
	}
	for (uint32_t i = 0; i < keys.count; i++) {
		const uint64_t key = scsi_pr_key_at(event->data, i);

		digest += reservation_key_hash(key);
		own |= key == record->key || (record->old_key != 0 && key == record->old_key);
		has_peer_key |= pr->cur_request.running && key == pr->cur_request.params.key;
	}
	if (keys.total != facts->total || (!facts->truncated && digest != facts->digest))
		on_difference(pr, nexus, own, has_peer_key);
	else
		set_group(pr, nexus, GROUP_KEYS, own || facts->truncated, has_peer_key);
}

static void compare_reservation(struct dsm_reservation *pr, struct dsm_reservation_nexus *nexus,
				const struct dsm_reservation_event *event)
{
	const struct scsi_pr_reservation *first = &pr->observed.reservation;
	struct scsi_pr_reservation second;

	if (scsi_pr_reservation_decode(event->data, event->data_length, &second) < 0)
		nexus->group = GROUP_NO_RESPONSE;
	else if (second.type != first->type || second.key != first->key)
		on_difference(pr, nexus, nexus->group_has_own_key, nexus->group_has_peer_key);
	else
		set_group(pr, nexus, GROUP_SEEN, nexus->group_has_own_key,
			  nexus->group_has_peer_key);
}

void reservation_on_group(struct dsm_reservation *pr, struct dsm_reservation_nexus *nexus,
			  enum reservation_step step, enum reservation_status pr_status,
			  const struct dsm_reservation_event *event)
{
	if (pr_status == PR_STATUS_ATTENTION)
		reservation_invalidate(pr);
	if (pr->invalidated)
		return; /* everything will be read again */
	if (pr_status != PR_STATUS_GOOD)
		nexus->group = GROUP_NO_RESPONSE;
	else if (step == STEP_GROUP_KEYS)
		compare_keys(pr, nexus, event);
	else
		compare_reservation(pr, nexus, event);
}

/* The cause is a partial fence or a controller that lost its keys. Writes are unsafe either way. */
void reservation_drop_unlisted(struct dsm_reservation *pr)
{
	for (size_t i = 0; i < pr->nexus_count; i++) {
		struct dsm_reservation_nexus *nexus = &pr->nexuses[i];

		if (nexus->registration == DSM_REGISTRATION_YES && nexus->group == GROUP_SEEN &&
		    !nexus->group_has_own_key)
			reservation_backoff(
				pr, nexus,
				"the key is not visible in this path's target port group");
	}
}

bool reservation_group_has_key(const struct dsm_reservation_nexus *nexus)
{
	return nexus->group == GROUP_SEEN && nexus->group_has_own_key;
}

struct dsm_reservation_nexus *reservation_group_with_peer(struct dsm_reservation *pr)
{
	for (size_t i = 0; i < pr->nexus_count; i++)
		if (pr->nexuses[i].group_has_peer_key && reservation_ready(pr, &pr->nexuses[i]) &&
		    pr->nexuses[i].registration == DSM_REGISTRATION_YES &&
		    !pr->nexuses[i].has_old_key)
			return &pr->nexuses[i];
	return NULL;
}
