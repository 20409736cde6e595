/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Intents NEW, FOREIGN and DUPLICATE_ID: determine whether this node may join a LUN. */
#include "pathd/reservation-key.h"

#include "reservation-internal.h"

/*
 * Store the decision to stay off the LUN: its keys may disappear briefly, for example after a
 * target restart, and that must not let this node claim it. A refused request changes nothing.
 */
static bool keep_off(struct dsm_reservation *unit, enum dsm_reservation_intent intent)
{
	if (unit->record.intent != DSM_RESERVATION_NEW)
		return reservation_settle(unit);
	unit->record.intent = intent;
	unit->record.key = unit->config->key;
	reservation_change_record(unit);
	return true;
}

static bool on_foreign(struct dsm_reservation *unit)
{
	char whose[32];

	reservation_key_describe(unit->facts.strange, unit->config->key, whose, sizeof(whose));
	reservation_enter(unit, DSM_RESERVATION_STATE_FOREIGN, "it has the key %016llx: %s",
			  (unsigned long long)unit->facts.strange, whose);
	return keep_off(unit, DSM_RESERVATION_FOREIGN);
}

/* Our key is registered unexpectedly. Whether it must be treated as another node's. */
static bool is_twin(struct dsm_reservation *unit)
{
	return unit->facts.twin || unit->support.status == SUPPORT_NO;
}

/* A joining node must see all keys, to rule out other clusters. */
bool reservation_is_overcrowded(struct dsm_reservation *unit)
{
	if (!unit->facts.cut || unit->any_unit)
		return false;
	reservation_enter(unit, DSM_RESERVATION_STATE_BLOCKED,
			  "it has more keys than can be read: `join --force` if none is of others");
	return true;
}

bool reservation_on_new(struct dsm_reservation *unit)
{
	const struct dsm_reservation_config *config = unit->config;
	/* Registrations that this node could not remove when it left are not a duplicate node. */
	const uint64_t left = unit->record.intent == DSM_RESERVATION_OUT ? unit->record.key : 0;
	const bool ours = left == config->key || unit->facts.own == 0;

	if (!unit->any_unit && unit->facts.strange != 0)
		return on_foreign(unit);
	if (reservation_is_overcrowded(unit))
		return reservation_settle(unit);
	if (!ours && !unit->facts.status_fresh && unit->support.status != SUPPORT_NO) {
		reservation_send(unit, STEP_STATUS, reservation_reader(unit, false));
		return false;
	}
	if (!ours && is_twin(unit) && !unit->any_unit) {
		reservation_enter(unit, DSM_RESERVATION_STATE_TWIN,
				  "key %016llx is registered already%s",
				  (unsigned long long)config->key,
				  unit->facts.twin ? ", by another node" : "");
		return keep_off(unit, DSM_RESERVATION_TWIN);
	}
	if (reservation_order_leaves(unit)) {
		unit->record.intent = DSM_RESERVATION_OUT;
		reservation_change_record(unit);
		return true;
	}
	if (!config->join && !reservation_order_joins(unit)) {
		reservation_enter(unit, DSM_RESERVATION_STATE_LEFT, "not joined yet");
		return reservation_settle(unit);
	}
	unit->record = (struct dsm_reservation_record){
		.intent = DSM_RESERVATION_IN,
		.key = config->key,
		.old_key = left == config->key ? 0 : left,
		.type = config->reserve ? reservation_type(unit) : SCSI_PR_TYPE_NONE,
	};
	unit->succeeds = !ours && is_twin(unit);
	unit->errand.anew = false;
	unit->restarted = false;
	unit->vacant_on = 0;
	unit->made = 0;
	unit->inherited = 0;
	unit->calm = reservation_calm(unit);
	unit->alone = unit->facts.own == 0;
	if (unit->alone)
		reservation_settle_recents(unit);
	reservation_forget_nexuses(unit, DSM_REGISTRATION_UNKNOWN);
	reservation_enter(unit, DSM_RESERVATION_STATE_JOINING, "%s", "");
	if (!unit->alone) /* the key may have belonged to another node that has since left */
		reservation_doubt(unit);
	reservation_change_record(unit);
	return true;
}

bool reservation_on_kept_off(struct dsm_reservation *unit)
{
	const bool twin = unit->record.intent == DSM_RESERVATION_TWIN;

	/* Remove the registrations made before the collision was detected. */
	if (reservation_withdraw(unit))
		return false;
	/* A peer fenced this node first. Changing the ID must not undo that. */
	if (unit->made > 0 && unit->facts.own == 0 && !unit->facts.cut &&
	    !reservation_has_forgotten(unit)) {
		reservation_fenced(unit);
		return true;
	}
	/*
	 * After an ID change, evaluate the LUN as a new node, unless the old key is still
	 * registered.
	 */
	if (unit->record.key != unit->config->key &&
	    (twin || (unit->facts.own == 0 && !unit->facts.cut))) {
		unit->record = (struct dsm_reservation_record){ .intent = DSM_RESERVATION_NEW };
		unit->made = 0;
		reservation_doubt(unit);
		reservation_change_record(unit);
		return true;
	}
	if (twin && unit->facts.own == 0)
		reservation_enter(unit, DSM_RESERVATION_STATE_TWIN,
				  "another node had this node's key; `join` if that is over");
	else if (!twin && unit->facts.strange == 0)
		reservation_enter(unit, DSM_RESERVATION_STATE_FOREIGN,
				  "it had keys of others; `join` if it is not theirs any more");
	else if (!twin)
		return on_foreign(unit);
	else if (unit->state != DSM_RESERVATION_STATE_TWIN)
		reservation_enter(unit, DSM_RESERVATION_STATE_TWIN,
				  "key %016llx is registered already",
				  (unsigned long long)unit->record.key);
	return reservation_settle(unit);
}
