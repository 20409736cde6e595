/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Write drain (see proof.h) through another portal or interface.
 *
 * The portal of a failed session does not respond, but the target may still execute the commands
 * that it received. A login with the same ISID through another portal of the same portal group, or
 * to the same portal through another interface, is the same I_T nexus. It reinstates the session
 * (RFC 7143, 6.3.5), so the target accepts no more commands from the old connection. Commands that
 * it has already accepted may still be running, so each LUN also gets a barrier. The temporary
 * session is then logged out.
 */
#include "proof.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "barrier.h"
#include "base/array.h"
#include "base/cleanup.h"
#include "pathd/log.h"

#define ATTEMPT_MS 1000 /* our limit for each login */

/*
 * If the open-nexus record has no portal group, the group of the session's portal is the best
 * guess.
 */
static bool is_lost_group(const struct proof *proof, uint32_t portal_group)
{
	const uint32_t lost = proof->portal_group != STORE_GROUP_UNKNOWN ? proof->portal_group :
									   session_portal_group(proof->session);

	return portal_group == lost && lost != STORE_GROUP_UNKNOWN;
}

static bool same_group(const struct proof *proof, const struct session *other)
{
	return other->target == proof->session->target && is_lost_group(proof, session_portal_group(other));
}

static struct proof_way way_of(const struct session *session)
{
	struct proof_way way = { .address = session->identity.address };

	strcpy(way.from, session->identity.from);
	return way;
}

static bool same_way(const struct proof_way *a, const struct proof_way *b)
{
	return iscsi_address_equal(&a->address, &b->address) && strcmp(a->from, b->from) == 0;
}

static bool listed(const struct proof_elsewhere *elsewhere, const struct proof_way *way)
{
	for (size_t i = 0; i < elsewhere->count; i++)
		if (same_way(&elsewhere->ways[i], way))
			return true;
	return false;
}

/* The state alone is not enough: a session is also up if REPORT LUNS failed. */
static bool knows_units(const struct session *session)
{
	return session->nexus.state == MANAGER_SESSION_UP && session->nexus.listed;
}

/*
 * Copies the LUN list of @other. Within a portal group, a target presents the same LUNs to an
 * initiator.
 */
static void learn_units(struct proof *proof, const struct session *other)
{
	const struct path *path;

	list_for_each(path, &other->nexus.paths, node)
		if (proof_add_unit(proof, path->lun, path->dsm.unit.geometry.block_bytes, 0) < 0)
			return;
	proof->complete = true;
}

/*
 * Collects the routes of other logged-in sessions in the same portal group, except the failed
 * route.
 */
static void list_ways(struct proof *proof)
{
	const struct session *lost = proof->session;
	const bool learns = !proof->complete;
	const struct proof_way lost_way = way_of(lost);
	struct proof_elsewhere *elsewhere = &proof->elsewhere;
	const struct session *other;

	elsewhere->count = 0;
	elsewhere->next = 0;
	list_for_each(other, &proof->manager->sessions, node) {
		const struct proof_way way = way_of(other);

		if (elsewhere->count == PROOF_WAYS_MAX)
			return;
		if (other->nexus.number == 0 || !same_group(proof, other) ||
		    same_way(&lost_way, &way) || listed(elsewhere, &way))
			continue;
		if (learns && !knows_units(other))
			continue;
		if (!proof->complete)
			learn_units(proof, other);
		elsewhere->ways[elsewhere->count++] = way;
	}
}

void proof_elsewhere_stop(struct proof *proof)
{
	login_driver_cancel(take(proof->elsewhere.driver));
	barrier_cancel(take(proof->elsewhere.barrier));
}

bool proof_elsewhere_runs(const struct proof *proof)
{
	return proof->elsewhere.driver || proof->elsewhere.barrier;
}

bool proof_elsewhere_answers(const struct proof *proof)
{
	return proof->elsewhere.barrier || login_driver_is_heard(proof->elsewhere.driver);
}

/* ---- the barrier ---- */

static void try_next(struct proof *proof);

static const char *portal_name(const struct proof *proof)
{
	return proof->elsewhere.ways[proof->elsewhere.next - 1].address.host;
}

static void on_out(void *owner, uint64_t lun, bool out)
{
	proof_unit_barrier(owner, proof_unit_at(owner, lun), out);
}

static void on_unit(void *owner, uint64_t lun, const struct fault *fault)
{
	struct proof *proof = owner;
	struct proof_unit *unit = proof_unit_at(proof, lun);

	if (fault)
		proof_unit_barrier(proof, unit, false);
	else
		proof_unit_over(proof, unit, true);
	if (fault)
		log_line(LOG_LEVEL_INFO, "session %u: %s cannot tell whether lost writes are over: %s",
			 proof->session_id, portal_name(proof), fault->text);
}

static void on_barrier(void *owner, const struct fault *fault)
{
	struct proof *proof = owner;
	struct session *session = proof->session;
	char name[16];

	proof->elsewhere.barrier = NULL;
	for (size_t i = 0; i < proof->count; i++)
		proof_unit_barrier(proof, &proof->units[i], false);
	if (fault || !proof->elsewhere.same_nexus) {
		try_next(proof);
		return;
	}
	snprintf(name, sizeof(name), "%u", proof->session_id);
	events_tell(proof->manager->events, EVENT_SESSION_REINSTATED_ELSEWHERE,
		    &(struct event_subject){ MANAGER_EVENT_INFO, "session", name, NULL, NULL },
		    "%s gave up nexus %u, told through %s", session->target->name, proof->nexus,
		    portal_name(proof));
	session->retry.proof_tried = true;
	proof_check(proof);
	session_on_proof(session);
}

static const struct barrier_events barrier_events = {
	.out = on_out,
	.unit = on_unit,
	.ended = on_barrier,
};

/*
 * Consumes @fd. If the login created a different I_T nexus, it did not reinstate the failed
 * session, so it is only logged out.
 */
static int raise_barrier(struct proof *proof, int fd, const struct iscsi_negotiated *negotiated)
{
	const struct plane_session_timers timers = session_timers(proof->session);
	cleanup(freep) struct barrier_unit *units = calloc(proof->count + 1, sizeof(*units));
	struct fault fault;
	size_t count = 0;

	if (!units) {
		close(fd);
		return -ENOMEM;
	}
	for (size_t i = 0; i < proof->count; i++) {
		const struct proof_unit *unit = &proof->units[i];

		if (proof->elsewhere.same_nexus && !unit->over)
			units[count++] = (struct barrier_unit){ unit->lun, unit->block_bytes };
	}
	return barrier_start(proof->manager->setup.event, fd, negotiated, units, count,
			     timers.path_timeout_ms, &barrier_events, proof,
			     &proof->elsewhere.barrier, &fault);
}

/* ---- the logins ---- */

static void ask(struct proof *proof, int fd, const struct iscsi_negotiated *negotiated)
{
	proof->elsewhere.parts = 0;
	/* The portal may have changed its group, or redirected the login to another group. */
	proof->elsewhere.same_nexus =
		negotiated->has_portal_group && is_lost_group(proof, negotiated->portal_group);
	if (raise_barrier(proof, fd, negotiated) < 0)
		try_next(proof);
}

static void on_login(void *owner, const struct login_result *result)
{
	struct proof *proof = owner;

	proof->elsewhere.driver = NULL;
	if (result->fault) {
		proof->slow = result->slow;
		if (former_try(proof->session, result->retry, result->fault))
			proof->elsewhere.next--;
		try_next(proof);
		return;
	}
	ask(proof, result->fd, result->negotiated);
}

void proof_here(struct session *session, int fd, const struct iscsi_negotiated *negotiated)
{
	struct proof_elsewhere *elsewhere = &session->proof->elsewhere;

	/*
	 * A drain through another portal may still be running. This login is the same nexus and has
	 * replaced it.
	 */
	proof_elsewhere_stop(session->proof);
	session->proof->logged_in = true;
	elsewhere->ways[0] = way_of(session);
	elsewhere->count = elsewhere->next = 1;
	ask(session->proof, fd, negotiated);
}

/* Starts a login on the next route. Returns false if no route is left. */
static bool log_in_next(struct proof *proof)
{
	struct manager *manager = proof->manager;
	struct proof_elsewhere *elsewhere = &proof->elsewhere;

	while (elsewhere->next < elsewhere->count) {
		const struct proof_way *way = &elsewhere->ways[elsewhere->next++];
		struct login_plan plan;
		struct fault fault;
		int code = session_plan(proof->session, &plan, &fault);

		plan.address = way->address;
		strcpy(plan.from, way->from);
		plan.login_timeout_ms = MIN_OF(plan.login_timeout_ms, (uint32_t)ATTEMPT_MS);
		plan.response_timeout_ms = MIN_OF(plan.response_timeout_ms, plan.login_timeout_ms);
		plan.offer.header_digest = ISCSI_DIGEST_OFFER_NONE_CRC32C;
		plan.offer.data_digest = ISCSI_DIGEST_OFFER_NONE_CRC32C;
		if (code == 0)
			code = login_driver_start(manager->setup.event, manager->setup.pool, &plan,
						  on_login, proof, &elsewhere->driver, &fault);
		login_plan_wipe(&plan);
		if (code == 0)
			return true;
	}
	return false;
}

static void try_next(struct proof *proof)
{
	if (!log_in_next(proof))
		session_on_proof(proof->session);
}

bool proof_elsewhere(struct session *session)
{
	struct proof *proof = session->proof;

	if (!proof || proof_has_moved(proof) || proof_elsewhere_runs(proof) || session->retry.proof_tried)
		return false;
	list_ways(proof);
	return log_in_next(proof);
}
