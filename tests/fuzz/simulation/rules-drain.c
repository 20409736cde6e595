/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The checks of the write drain and of late writes; see rules.h. */
#include "rules.h"

#include <assert.h>

#include "target-internal.h"
#include "virtual.h"

#define REINSTATE_MS 5000 /* if the portal refuses the login */
#define LOGIN_MS 25000    /* from the last response, if the portal does not respond to the login */
#define VERIFIED_LOGIN_MS 50000 /* the same on a verified target */
#define BARRIER_MS 240000       /* while a barrier is outstanding */
#define MINIMUM_MAX_MS 14000    /* the minimum wait after a silence of path-timeout */
#define EARLY_MS 1100           /* tolerance: the drain has a timer tick of 1 s */

static struct loss *find_loss(struct rules *rules, const struct connection *connection,
			      uint32_t lun)
{
	for (uint32_t i = 0; i < rules->loss_count; i++)
		if (rules->losses[i].connection == connection && rules->losses[i].lun == lun)
			return &rules->losses[i];
	return NULL;
}

static uint64_t drain_began_ms(const struct rules *rules, uint32_t portal, uint32_t lun)
{
	for (uint32_t i = 0; i < rules->loss_count; i++) {
		const struct loss *loss = &rules->losses[i];

		if (loss->state == LOSS_PENDING && loss->lun == lun &&
		    loss->connection->portal == portal)
			return loss->began_ms;
	}
	return virtual_now_ms();
}

void rules_on_closed(void *owner, const struct connection *connection)
{
	struct rules *rules = owner;

	for (uint32_t i = 0; i < connection->write_count; i++) {
		const uint32_t lun = connection->writes[i].lun;
		const uint64_t began_ms = drain_began_ms(rules, connection->portal, lun);

		assert(rules->loss_count < RULES_LOSSES_MAX);
		if (!find_loss(rules, connection, lun))
			rules->losses[rules->loss_count++] = (struct loss){
				.connection = connection, .lun = lun, .began_ms = began_ms
			};
	}
}

static bool shares_sessions(const struct rules *rules, uint32_t portal, uint32_t other)
{
	return scenario_port(rules->scenario, portal).server ==
	       scenario_port(rules->scenario, other).server;
}

static bool reinstates(const struct rules *rules, const struct connection *connection,
		       const struct loss *loss)
{
	return connection->isid == loss->connection->isid &&
	       shares_sessions(rules, connection->portal, loss->connection->portal);
}

/* Returns true if the daemon has completed a login on @connection and has not closed it. */
static bool is_live(const struct connection *connection)
{
	return connection->daemon_fd >= 0 && connection->logged_in;
}

void rules_on_barrier(void *owner, const struct connection *connection, uint32_t lun)
{
	struct rules *rules = owner;

	for (uint32_t i = 0; i < rules->loss_count; i++) {
		struct loss *loss = &rules->losses[i];

		if (loss->state == LOSS_PENDING && loss->lun == lun && is_live(connection) &&
		    reinstates(rules, connection, loss))
			loss->state = LOSS_CONFIRMED;
	}
}

/* ---- the upper limit ---- */

static bool may_delay_barrier(const struct rules *rules, uint32_t portal, uint32_t lun)
{
	const struct task *task;

	for (uint32_t i = 0; i < rules->scenario->fault_count; i++)
		if (fault_affects(&rules->scenario->faults[i], portal, lun) &&
		    fault_is_active(&rules->scenario->faults[i], virtual_now_ms()))
			return true;
	list_for_each(task, &rules->array->target->tasks, node)
		if (task->ordered && task->lun == lun && task->connection->portal == portal)
			return true;
	return false;
}

static bool may_refuse(const struct rules *rules, const struct loss *loss)
{
	const struct scenario *scenario = rules->scenario;

	for (uint32_t i = 0; i < scenario->fault_count; i++) {
		const struct scenario_fault *fault = &scenario->faults[i];

		if (!fault_is_active(fault, virtual_now_ms()) || fault->kind == FAULT_HANG ||
		    fault->kind == FAULT_SLOW || fault->kind == FAULT_SLOW_LOGIN ||
		    fault->kind == FAULT_STUCK)
			continue;
		for (uint32_t portal = 0; portal < scenario->portals; portal++)
			if (fault_affects(fault, portal, loss->lun) &&
			    shares_sessions(rules, portal, loss->connection->portal))
				return true;
	}
	return false;
}

static bool has_outstanding_barrier(const struct rules *rules, const struct loss *loss)
{
	const struct task *task;

	list_for_each(task, &rules->array->target->tasks, node)
		if (task->ordered && task->lun == loss->lun && task->link && !task->rejection &&
		    is_live(task->connection) && reinstates(rules, task->connection, loss))
			return true;
	return false;
}

bool drain_delays_login(const struct rules *rules, uint32_t portal)
{
	const struct connection *connection;

	list_for_each(connection, tcp_connections(), node)
		for (uint32_t i = 0; i < rules->loss_count; i++) {
			const struct loss *loss = &rules->losses[i];
			const bool is_elsewhere = loss->connection->portal == portal &&
						  connection->portal != portal;
			const bool is_slow = loss->state == LOSS_PENDING &&
					     virtual_now_ms() >= loss->began_ms + REINSTATE_MS;

			if (is_slow && is_elsewhere && is_live(connection) &&
			    reinstates(rules, connection, loss))
				return true;
		}
	return false;
}

static bool may_be_in_minimum_wait(const struct rules *rules, const struct loss *loss)
{
	return rules->scenario->unverified && loss->state == LOSS_CONFIRMED &&
	       virtual_now_ms() < loss->connection->closed_ms + MINIMUM_MAX_MS;
}

enum drain_phase drain_elapse(struct rules *rules, uint32_t lun, bool reliable, uint64_t ms)
{
	enum drain_phase phase = DRAIN_NONE;

	for (uint32_t i = 0; i < rules->loss_count; i++) {
		struct loss *loss = &rules->losses[i];
		const struct connection *connection;
		bool has_session = false, in_barrier = false;

		if (loss->lun == lun && phase == DRAIN_NONE && may_be_in_minimum_wait(rules, loss))
			phase = DRAIN_WAITING;
		if (loss->lun != lun || loss->state != LOSS_PENDING)
			continue;
		list_for_each(connection, tcp_connections(), node) {
			if (!is_live(connection))
				continue;
			has_session = true;
			in_barrier |= reinstates(rules, connection, loss) &&
				      may_delay_barrier(rules, connection->portal, lun);
		}
		loss->refused |= may_refuse(rules, loss);
		loss->counted_ms += has_session ? ms : 0;
		loss->barrier_ms += in_barrier && reliable ? ms : 0;
		if (in_barrier && loss->barrier_ms < BARRIER_MS)
			phase = DRAIN_BARRIER;
		else if (phase == DRAIN_NONE)
			phase = DRAIN_WAITING;
	}
	return phase;
}

/* ---- the lower limit ---- */

bool drain_awaits_response(const struct rules *rules, uint32_t lun)
{
	for (uint32_t i = 0; i < rules->loss_count; i++) {
		const struct loss *loss = &rules->losses[i];

		if (loss->lun == lun && loss->state == LOSS_PENDING &&
		    has_outstanding_barrier(rules, loss))
			return true;
	}
	return false;
}

static bool has_waited_fully(const struct rules *rules, const struct loss *loss)
{
	const uint64_t now_ms = virtual_now_ms() + EARLY_MS;

	if (has_outstanding_barrier(rules, loss))
		return now_ms >= loss->began_ms + BARRIER_MS;
	return loss->counted_ms + EARLY_MS >= REINSTATE_MS &&
	       (loss->refused ||
		now_ms >= loss->connection->received_ms +
				  (rules->scenario->unverified ? LOGIN_MS : VERIFIED_LOGIN_MS));
}

void drain_on_warning(struct rules *rules, uint32_t portal, uint32_t lun)
{
	const struct loss *early = NULL;
	bool justified = false;

	for (uint32_t i = 0; i < rules->loss_count; i++) {
		struct loss *loss = &rules->losses[i];

		if (loss->state != LOSS_PENDING || loss->connection->portal != portal ||
		    loss->lun != lun)
			continue;
		if (has_waited_fully(rules, loss)) {
			loss->state = LOSS_TIMED_OUT;
			justified = true;
		} else {
			early = loss;
		}
	}
	if (early && !justified)
		rules_violated(rules, RULE_DRAIN,
			       "the drain of LUN %u on portal %u from %lu has timed out early", lun,
			       portal, early->connection->closed_ms);
}

void rules_on_late_write(void *owner, const struct connection *connection, uint32_t lun)
{
	struct rules *rules = owner;
	const struct loss *loss = find_loss(rules, connection, lun);

	if (loss && loss->state == LOSS_TIMED_OUT)
		rules->excused_writes++;
	else
		rules_violated(
			rules, RULE_INTEGRITY,
			"a write to LUN %u on portal %u, whose connection was closed at %lu, overwrites newer data",
			lun, connection->portal, connection->closed_ms);
}
