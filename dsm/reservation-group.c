/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Compare keys and reservation across target port groups. Each controller of an array may have its
 * own list of keys, and then a node that was preempted on one controller can still write through
 * another. The lists also differ briefly while another node is registering.
 */
#include "base/array.h"

#include "reservation-internal.h"

#define DIFFERENCES_MAX 5 /* estimate: rereads until the controllers have synchronized */
#define DIFFERENCE_PAUSE_MS 200

/** Progress of comparing a nexus's port group since the keys were read. */
enum {
	GROUP_UNSEEN,
	GROUP_KEYS, /* keys compared, reservation not yet */
	GROUP_SEEN,
	GROUP_MUTE, /* this nexus gave no usable response */
};

uint64_t reservation_mix(uint64_t key)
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

static void set_group(struct dsm_reservation *unit, const struct dsm_reservation_nexus *seen,
		      uint8_t group, bool own, bool victim)
{
	for (size_t i = 0; i < unit->nexus_count; i++) {
		struct dsm_reservation_nexus *nexus = &unit->nexuses[i];

		if (!is_same_group(nexus, seen))
			continue;
		nexus->group = group;
		nexus->group_own = own;
		nexus->group_victim = victim;
	}
}

void reservation_group_begin(struct dsm_reservation *unit,
			     const struct dsm_reservation_nexus *reader)
{
	const struct reservation_facts *facts = &unit->facts;

	unit->differs = false;
	for (size_t i = 0; i < unit->nexus_count; i++)
		unit->nexuses[i].group = GROUP_UNSEEN;
	set_group(unit, reader, GROUP_SEEN, facts->own + facts->old > 0 || facts->cut,
		  facts->victim > 0);
}

bool reservation_group_next(struct dsm_reservation *unit)
{
	for (size_t i = 0; i < unit->nexus_count; i++) {
		struct dsm_reservation_nexus *nexus = &unit->nexuses[i];

		if (nexus->group >= GROUP_SEEN || !reservation_ready(unit, nexus) ||
		    (unit->errand.running && nexus->mute))
			continue;
		reservation_send(unit, nexus->group == GROUP_KEYS ? STEP_GROUP_RESERVATION
								  : STEP_GROUP_KEYS, nexus);
		return true;
	}
	if (!unit->differs) {
		unit->differences = 0;
		unit->split = false;
	}
	return false;
}

/* Handle a difference: reread everything, and declare the LUN split if it persists. */
static void differ(struct dsm_reservation *unit, const struct dsm_reservation_nexus *nexus,
		   bool own, bool victim)
{
	set_group(unit, nexus, GROUP_SEEN, own, victim);
	unit->differs = true;
	if (unit->differences < DIFFERENCES_MAX) {
		unit->differences++;
		unit->pause_until_ms = unit->now_ms + DIFFERENCE_PAUSE_MS;
		reservation_doubt(unit);
	} else {
		unit->split = true;
	}
}

static void compare_keys(struct dsm_reservation *unit, struct dsm_reservation_nexus *nexus,
			 const struct dsm_reservation_event *event)
{
	const struct reservation_facts *facts = &unit->facts;
	const struct dsm_reservation_record *record = &unit->record;
	bool own = false, victim = false;
	struct scsi_pr_keys keys;
	uint64_t digest = 0;

	if (scsi_pr_keys_decode(event->data, event->data_length, &keys) < 0) {
		nexus->group = GROUP_MUTE;
		return;
	}
	for (uint32_t i = 0; i < keys.count; i++) {
		const uint64_t key = scsi_pr_key_at(event->data, i);

		digest += reservation_mix(key);
		own |= key == record->key || (record->old_key != 0 && key == record->old_key);
		victim |= unit->errand.running && key == unit->errand.order.key;
	}
	if (keys.total != facts->total || (!facts->cut && digest != facts->digest))
		differ(unit, nexus, own, victim);
	else
		set_group(unit, nexus, GROUP_KEYS, own || facts->cut, victim);
}

static void compare_reservation(struct dsm_reservation *unit, struct dsm_reservation_nexus *nexus,
				const struct dsm_reservation_event *event)
{
	const struct scsi_pr_reservation *first = &unit->facts.reservation;
	struct scsi_pr_reservation second;

	if (scsi_pr_reservation_decode(event->data, event->data_length, &second) < 0)
		nexus->group = GROUP_MUTE;
	else if (second.type != first->type || second.key != first->key)
		differ(unit, nexus, nexus->group_own, nexus->group_victim);
	else
		set_group(unit, nexus, GROUP_SEEN, nexus->group_own, nexus->group_victim);
}

void reservation_on_group(struct dsm_reservation *unit, struct dsm_reservation_nexus *nexus,
			  enum reservation_step step, enum reservation_answer answer,
			  const struct dsm_reservation_event *event)
{
	if (answer == ANSWER_ATTENTION)
		reservation_doubt(unit);
	if (unit->doubted)
		return; /* everything will be read again */
	if (answer != ANSWER_GOOD)
		nexus->group = GROUP_MUTE;
	else if (step == STEP_GROUP_KEYS)
		compare_keys(unit, nexus, event);
	else
		compare_reservation(unit, nexus, event);
}

/* The cause is a partial fence or a controller that lost its keys. Writes are unsafe either way. */
void reservation_drop_unshown(struct dsm_reservation *unit)
{
	for (size_t i = 0; i < unit->nexus_count; i++) {
		struct dsm_reservation_nexus *nexus = &unit->nexuses[i];

		if (nexus->registration == DSM_REGISTRATION_YES && nexus->group == GROUP_SEEN &&
		    !nexus->group_own)
			reservation_rest(unit, nexus, "its port group does not show the key");
	}
}

bool reservation_is_shown(const struct dsm_reservation_nexus *nexus)
{
	return nexus->group == GROUP_SEEN && nexus->group_own;
}

struct dsm_reservation_nexus *reservation_group_with_victim(struct dsm_reservation *unit)
{
	for (size_t i = 0; i < unit->nexus_count; i++)
		if (unit->nexuses[i].group_victim && reservation_ready(unit, &unit->nexuses[i]) &&
		    unit->nexuses[i].registration == DSM_REGISTRATION_YES && !unit->nexuses[i].old)
			return &unit->nexuses[i];
	return NULL;
}
