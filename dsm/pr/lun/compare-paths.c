/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Compare keys and reservation across paths. Each controller or gateway may have its own list of
 * keys, and then a node that was preempted on one can still write through another. The lists also
 * differ briefly while another node is registering.
 *
 * A group is a set of paths of which only one needs to be read: those with the same target port
 * group ID whose gateways were seen to share their keys. A fence is verified through every path.
 */
#include <string.h>

#include "base/array.h"

#include "internal.h"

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

static bool is_shared(const struct dsm_reservation *pr, uint32_t gateway)
{
	for (size_t i = 0; i < ARRAY_SIZE(pr->record.gateways); i++)
		if (pr->record.gateways[i] == gateway)
			return true;
	return false;
}

static bool reads_every_path(const struct dsm_reservation *pr)
{
	const struct reservation_request_state *request = &pr->cur_request;

	return request->running &&
	       (request->params.op == DSM_RESERVATION_CHECK_FENCE ||
		(request->params.op == DSM_RESERVATION_FENCE && request->tries > 0));
}

static bool is_same_group(const struct dsm_reservation *pr, const struct dsm_reservation_path *a,
			  const struct dsm_reservation_path *b)
{
	if (a == b || reads_every_path(pr))
		return a == b;
	return a->has_port_group == b->has_port_group &&
	       (!a->has_port_group || a->port_group == b->port_group) &&
	       (a->gateway == b->gateway ||
		(is_shared(pr, a->gateway) && is_shared(pr, b->gateway)));
}

static void set_group(struct dsm_reservation *pr, const struct dsm_reservation_nexus *seen,
		      uint8_t group, bool own, bool has_peer_key)
{
	for (size_t i = 0; i < pr->nexus_count; i++) {
		struct dsm_reservation_nexus *nexus = &pr->nexuses[i];

		if (nexus != seen && nexus->path.nexus == 0)
			continue;
		if (!is_same_group(pr, &nexus->path, &seen->path))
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

/* Return whether @gateway has a path; with @seen, one that has returned the current keys. */
static bool has_gateway(const struct dsm_reservation *pr, uint32_t gateway, bool seen)
{
	for (size_t i = 0; i < pr->nexus_count; i++)
		if (pr->nexuses[i].path.gateway == gateway &&
		    (!seen || pr->nexuses[i].group == GROUP_SEEN))
			return true;
	return false;
}

/* Use a free entry, or else that of a gateway without a path. */
static void add_shared(struct dsm_reservation *pr, uint32_t gateway)
{
	uint32_t *gateways = pr->record.gateways;
	uint32_t *entry = NULL;

	for (size_t i = 0; i < DSM_RESERVATION_GATEWAYS_MAX && (!entry || *entry != 0); i++)
		if (gateways[i] == 0 || !has_gateway(pr, gateways[i], false))
			entry = &gateways[i];
	if (!entry)
		return;
	*entry = gateway;
	pr->record_dirty = true;
}

/* Count the paths that have returned the current keys: all, or those of shared gateways. */
static size_t count_seen(const struct dsm_reservation *pr, bool shared)
{
	size_t count = 0;

	for (size_t i = 0; i < pr->nexus_count; i++)
		count += pr->nexuses[i].group == GROUP_SEEN &&
			 (!shared || is_shared(pr, pr->nexuses[i].path.gateway));
	return count;
}

/*
 * All paths that responded have returned the same keys. Separate lists can be equal too, so this is
 * evidence only if they show this node's first registration, or one for each of those paths. It
 * extends the known gateways only if one of those was compared too.
 */
static void note_shared_gateways(struct dsm_reservation *pr)
{
	const size_t seen = count_seen(pr, false);
	const bool is_first = !pr->record.confirmed && pr->join == JOIN_WITHOUT_KEY;

	if (pr->record.intent != DSM_RESERVATION_REGISTERED || seen < 2 ||
	    pr->observed.own < (is_first ? 1 : seen) || seen == count_seen(pr, true))
		return;
	if (count_seen(pr, true) == 0)
		memset(pr->record.gateways, 0, sizeof(pr->record.gateways));
	for (size_t i = 0; i < pr->nexus_count; i++)
		if (pr->nexuses[i].group == GROUP_SEEN &&
		    !is_shared(pr, pr->nexuses[i].path.gateway))
			add_shared(pr, pr->nexuses[i].path.gateway);
}

static bool is_verified(const struct dsm_reservation *pr, uint32_t gateway)
{
	return has_gateway(pr, gateway, true) ||
	       (is_shared(pr, gateway) && count_seen(pr, true) > 0);
}

bool reservation_gateways_verified(const struct dsm_reservation *pr)
{
	for (size_t i = 0; i < pr->nexus_count; i++)
		if (!is_verified(pr, pr->nexuses[i].path.gateway))
			return false;
	for (size_t i = 0; i < DSM_RESERVATION_GATEWAYS_MAX; i++)
		if (pr->cur_request.absent_gateways[i] != 0 &&
		    !is_verified(pr, pr->cur_request.absent_gateways[i]))
			return false;
	return true;
}

bool reservation_has_busy_gateway(const struct dsm_reservation *pr)
{
	for (size_t i = 0; i < pr->nexus_count; i++)
		if (pr->nexuses[i].path.nexus != 0 && !pr->nexuses[i].unresponsive &&
		    !is_verified(pr, pr->nexuses[i].path.gateway))
			return true;
	return false;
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
		note_shared_gateways(pr);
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
		pr->record_dirty |= pr->record.gateways[0] != 0;
		memset(pr->record.gateways, 0, sizeof(pr->record.gateways));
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
				"this node's key is not visible in this path's target port group");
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
