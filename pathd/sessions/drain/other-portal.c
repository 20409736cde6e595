/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Write drain (see write-drain.h) through another portal or interface.
 *
 * The portal of a failed session does not respond, but the target may still execute the commands
 * that it received. A login with the same ISID through another portal of the same portal group, or
 * to the same portal through another interface, is the same I_T nexus. It reinstates the session
 * (RFC 7143, 6.3.5), so the target accepts no more commands from the old connection. Commands that
 * it has already accepted may still be running, so each LUN also gets a barrier. The temporary
 * session is then logged out.
 *
 * Another portal confirms the drain only if it is known to share its sessions with the failed one
 * (portal-sets.c). If none is, one login is attempted anyway, because it may close the old
 * connection.
 */
#include "write-drain.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "connect/barrier.h"
#include "base/array.h"
#include "base/cleanup.h"
#include "util/log.h"
#include "util/memory.h"
#include "util/timer.h"
#include "maps/paths/paths.h"
#include "maps/records/records.h"

/* Our limits for how long a login may take before the drain tries another route. */
#define CONNECT_LIMIT_MIN_MS 5U /* the first of an outage, if the portal may be down */
#define CONNECT_LIMIT_MAX_MS 15U
#define FIRST_LIMIT_MS 100U  /* the first of an outage, if the portal is probably working */
#define LOGIN_LIMIT_MS 1000U /* any other */

static bool same_group(const struct write_drain *drain, const struct session *other)
{
	return dsm_drain_is_failed_group(&drain->machine, session_portal_group(other),
					 session_portal_group(drain->session));
}

static struct write_drain_route route_of(const struct session *failed,
					 const struct session *session)
{
	struct write_drain_route route = {
		.address = session->identity.address,
		.adapter = session->identity.adapter,
		.shares_sessions = portals_share_sessions(failed, session),
		.login_ms = session->link.login_ms,
	};

	strcpy(route.from, session->identity.from);
	return route;
}

static bool same_route(const struct write_drain_route *a, const struct write_drain_route *b)
{
	return iscsi_address_equal(&a->address, &b->address) && strcmp(a->from, b->from) == 0;
}

static bool listed(const struct write_drain_other_portal *other_portal,
		   const struct write_drain_route *route)
{
	for (size_t i = 0; i < other_portal->count; i++)
		if (same_route(&other_portal->routes[i], route))
			return true;
	return false;
}

/* The state alone is not enough: a session is also up if REPORT LUNS failed. */
static bool has_lun_list(const struct session *session)
{
	return session->nexus.state == MANAGER_SESSION_UP &&
	       session->nexus.scan.state == SCAN_LISTED;
}

/*
 * Copies the LUN list of @other. Within a portal group, a target presents the same LUNs to an
 * initiator.
 */
static void copy_lun_list(struct write_drain *drain, const struct session *other)
{
	const struct path *path;

	list_for_each(path, &other->nexus.paths, node) {
		write_drain_add_lun(drain, path->lun, path->dsm.lun.geometry.block_bytes, 0);
		write_drain_find_lun(drain, path->lun)->method = path_barrier_method(path);
	}
	drain->luns_listed = true;
}

/*
 * Collects the routes of other logged-in sessions in the same portal group, except the failed
 * route.
 * @verified: collect those that can confirm the drain; false: one of the others
 */
static void collect_routes(struct write_drain *drain, bool verified)
{
	const struct session *failed = drain->session;
	const bool needs_lun_list = !drain->luns_listed;
	const struct write_drain_route failed_route = route_of(failed, failed);
	struct write_drain_other_portal *other_portal = &drain->other_portal;
	const struct session *other;

	other_portal->count = 0;
	other_portal->next = 0;
	list_for_each(other, &failed->target->sessions, of_target) {
		const struct write_drain_route route = route_of(failed, other);
		const bool is_up_in_group = other->nexus.number != 0 && same_group(drain, other);
		const bool is_new = !same_route(&failed_route, &route) &&
				    !listed(other_portal, &route);
		const bool provides_lun_list = verified && has_lun_list(other);

		if (other_portal->count == (verified ? WRITE_DRAIN_ROUTES_MAX : 1))
			return;
		if (!is_up_in_group || !is_new || route.shares_sessions != verified)
			continue;
		if (needs_lun_list && !provides_lun_list)
			continue;
		if (!drain->luns_listed)
			copy_lun_list(drain, other);
		other_portal->routes[other_portal->count++] = route;
	}
}

/* ---- the barrier ---- */

static void try_next(struct write_drain *drain);

static const struct write_drain_route *current_route(const struct write_drain *drain)
{
	return &drain->other_portal.routes[drain->other_portal.next - 1];
}

static const char *portal_name(const struct write_drain *drain)
{
	return current_route(drain)->address.host;
}

static void on_outstanding(void *owner, uint64_t lun, bool out)
{
	write_drain_barrier_event(owner, write_drain_find_lun(owner, lun),
				  out ? DSM_DRAIN_BARRIER_STARTED : DSM_DRAIN_BARRIER_STOPPED);
}

static void on_lun_done(void *owner, uint64_t lun, const struct fault *fault)
{
	struct write_drain *drain = owner;
	struct write_drain_lun *entry = write_drain_find_lun(drain, lun);

	write_drain_barrier_event(drain, entry,
				  fault ? DSM_DRAIN_BARRIER_STOPPED : DSM_DRAIN_BARRIER_DONE);
	entry->no_barrier = fault && fault->code == -EOPNOTSUPP;
	if (fault)
		log_line(LOG_LEVEL_INFO,
			 "session %u: cannot confirm through %s that unacknowledged writes "
			 "have finished: %s",
			 drain->session_id, portal_name(drain), fault->text);
}

static void on_barrier(void *owner, const struct fault *fault)
{
	struct write_drain *drain = owner;
	struct session *session = drain->session;
	const bool reinstated = drain->machine.reinstated;

	drain->other_portal.barrier = NULL;
	write_drain_event(drain, &(struct dsm_drain_event){ .kind = DSM_DRAIN_DISCONNECTED });
	for (size_t i = 0; i < drain->count; i++)
		write_drain_barrier_event(drain, &drain->luns[i], DSM_DRAIN_BARRIER_STOPPED);
	/* Most iSER portals also accept TCP, which can carry the barrier. */
	if (fault && current_route(drain)->adapter == LOGIN_ADAPTER_ISER)
		drain->other_portal.routes[--drain->other_portal.next].adapter = LOGIN_ADAPTER_TCP;
	if (fault || !reinstated) {
		try_next(drain);
		return;
	}
	nexus_event(&session->nexus, EVENT_SESSION_REINSTATED_ELSEWHERE, MANAGER_EVENT_INFO,
		    "target %s closed the failed connection (number %u) after pathd reinstated "
		    "the session through portal %s",
		    session->target->name, drain->nexus, portal_name(drain));
	session->retry.other_portal_done = true;
	write_drain_check_done(drain);
	session_on_drain_attempt(session);
}

static const struct barrier_events barrier_events = {
	.outstanding = on_outstanding,
	.lun_done = on_lun_done,
	.done = on_barrier,
};

/* A session that was adopted while it was down has no paths, but the LUN's map may have others. */
static enum dsm_barrier_method method_of(const struct write_drain *drain,
					 const struct write_drain_lun *entry)
{
	const struct map_record *record = map_record_find_any(drain->manager, entry->wwid);

	if (entry->method == DSM_BARRIER_UNKNOWN && record && record->map)
		return map_barrier_method(record->map);
	return entry->method;
}

/*
 * Consumes @fd. If the login created a different I_T nexus, it did not reinstate the failed
 * session, so it is only logged out.
 */
static int start_barriers(struct write_drain *drain, int fd,
			  const struct iscsi_negotiated *negotiated)
{
	const struct plane_session_timers timers = session_timers(drain->session);
	cleanup(freep) struct barrier_lun *luns = memory_new_array(drain->count + 1, sizeof(*luns));
	struct fault fault;
	size_t count = 0;

	for (size_t i = 0; i < drain->count; i++) {
		const struct write_drain_lun *entry = &drain->luns[i];

		if (drain->machine.reinstated && dsm_drain_lun_needs_barrier(&entry->machine))
			luns[count++] = (struct barrier_lun){ entry->lun, entry->block_bytes,
							      method_of(drain, entry) };
	}
	return barrier_start(drain->manager->setup.event, drain->session_id, fd, negotiated, luns,
			     count, MAX_OF(timers.path_timeout_ms, timers.command_timeout_ms),
			     &barrier_events, drain, &drain->other_portal.barrier, &fault);
}

/* ---- the logins ---- */

static void drain_on_connection(struct write_drain *drain, int fd,
				const struct iscsi_negotiated *negotiated)
{
	/* The portal may have changed its group, or redirected the login to another group. */
	const struct dsm_drain_event event = {
		.kind = DSM_DRAIN_TEMPORARY_LOGIN,
		.portal_group = negotiated->has_portal_group ? negotiated->portal_group
							     : DSM_DRAIN_GROUP_UNKNOWN,
		.expected_group = session_portal_group(drain->session),
		.shares_sessions = current_route(drain)->shares_sessions,
	};

	write_drain_event(drain, &event);
	if (start_barriers(drain, fd, negotiated) == 0)
		return;
	write_drain_event(drain, &(struct dsm_drain_event){ .kind = DSM_DRAIN_DISCONNECTED });
	try_next(drain);
}

static void on_login(void *owner, const struct login_result *result)
{
	struct write_drain *drain = owner;

	drain->other_portal.driver = NULL;
	if (result->fault) {
		if (current_route(drain)->shares_sessions)
			write_drain_login_failed(drain, result, drain->other_portal.began_ms);
		if (previous_credentials_try_next(drain->session, result->retry, result->fault))
			drain->other_portal.next--;
		try_next(drain);
		return;
	}
	drain_on_connection(drain, result->fd, result->negotiated);
}

void write_drain_own_portal(struct session *session, int fd,
			    const struct iscsi_negotiated *negotiated)
{
	struct write_drain_other_portal *other_portal = &session->drain->other_portal;

	/*
	 * A drain through another portal may still be running. This login is the same nexus and has
	 * replaced it.
	 */
	write_drain_login_stop(session->drain);
	session->drain->logged_in = true;
	session->drain->portal_responded = true;
	other_portal->routes[0] = route_of(session, session);
	other_portal->count = other_portal->next = 1;
	drain_on_connection(session->drain, fd, negotiated);
}

/*
 * Returns how long a login that starts at @began_ms may take before the next route gets its turn.
 * The time grows with the outage, so that a target that has become slow can complete a login.
 * @usual_ms: duration of an earlier login, or 0 for the limit of the connect. That login may have waited
 *   for the end of an outage, which is no reason to wait longer for an unreachable portal.
 */
static uint32_t login_limit_ms(const struct session *session, uint64_t began_ms, uint32_t usual_ms)
{
	const uint32_t most_ms = options_value(session->nexus.manager, session->options,
					       LOGIN_LOGIN_TIMEOUT);
	const uint64_t age_ms = began_ms - session->retry.down_since_ms;
	const uint64_t least_ms = MAX_OF(3 * usual_ms, LOGIN_LIMIT_MS);
	const uint64_t grown_ms = MAX_OF(age_ms / 2, least_ms);

	return (uint32_t)MIN_OF(grown_ms, (uint64_t)most_ms);
}

/* Starts a login on the next route. Returns false if no route is left. */
static bool log_in_next(struct write_drain *drain)
{
	struct manager *manager = drain->manager;
	struct write_drain_other_portal *other_portal = &drain->other_portal;

	while (other_portal->next < other_portal->count) {
		const struct write_drain_route *route = &other_portal->routes[other_portal->next++];
		struct login_plan plan;
		struct fault fault;
		int code = session_plan(drain->session, &plan, &fault);

		plan.address = route->address;
		plan.offer.rdma = route->adapter == LOGIN_ADAPTER_ISER;
		strcpy(plan.from, route->from);
		other_portal->began_ms = manager_now_ms(manager);
		plan.login_timeout_ms = login_limit_ms(drain->session, other_portal->began_ms,
						       route->login_ms);
		plan.reach_timeout_ms =
			MIN_OF(plan.reach_timeout_ms ?: UINT32_MAX,
			       login_limit_ms(drain->session, other_portal->began_ms, 0));
		if (plan.offer.header_digest != ISCSI_DIGEST_OFFER_CRC32C)
			plan.offer.header_digest = ISCSI_DIGEST_OFFER_NONE_CRC32C;
		if (plan.offer.data_digest != ISCSI_DIGEST_OFFER_CRC32C)
			plan.offer.data_digest = ISCSI_DIGEST_OFFER_NONE_CRC32C;
		if (code == 0)
			code = login_driver_start(manager->setup.event, manager->setup.pool, &plan,
						  on_login, drain, &other_portal->driver, &fault);
		login_plan_wipe(&plan);
		if (code == 0)
			return true;
	}
	return false;
}

static void try_next(struct write_drain *drain)
{
	if (!log_in_next(drain))
		session_on_drain_attempt(drain->session);
}

/* An unverified portal is no reason to interrupt the session's own login. */
static bool may_try_unverified(const struct session *session)
{
	const struct config_session *config = &session->nexus.manager->setup.config->session;

	return config->shared_portals != CONFIG_SHARED_PORTALS_NO &&
	       !session->drain->other_portal.tried_unverified && !session->link.driver;
}

bool write_drain_other_portal(struct session *session)
{
	struct write_drain *drain = session->drain;

	if (!drain || !write_drain_needs_barrier(drain))
		return false;
	if (write_drain_group_changed(drain) || write_drain_login_running(drain) ||
	    session->retry.other_portal_done)
		return false;
	collect_routes(drain, true);
	if (drain->other_portal.count == 0 && may_try_unverified(session)) {
		collect_routes(drain, false);
		drain->other_portal.tried_unverified = drain->other_portal.count > 0;
	}
	return log_in_next(drain);
}

/* ---- interrupting the session's own login ---- */

static uint32_t usual_login_ms(const struct session *session)
{
	const struct session *other;
	uint32_t longest_ms = 0;

	if (session->link.login_ms != 0)
		return session->link.login_ms;
	list_for_each(other, &session->target->sessions, of_target)
		longest_ms = MAX_OF(longest_ms, other->link.login_ms);
	return longest_ms;
}

/*
 * A portal that has closed or reset the connection is reachable, and will probably accept or refuse
 * the login soon. Cancelling that login would only make the target do the same work again.
 */
static uint32_t own_login_limit_ms(const struct session *session)
{
	const struct write_drain *drain = session->drain;
	const uint32_t usual_ms = usual_login_ms(session);
	const uint32_t connect_ms = MAX_OF(3 * usual_ms, CONNECT_LIMIT_MIN_MS);
	const bool is_first_reconnect = session->nexus.ever_connected &&
					session->retry.attempts == 0 &&
					drain->other_portal.count == 0;

	if (!is_first_reconnect)
		return login_limit_ms(session, session->link.began_ms,
				      login_driver_is_connected(session->link.driver) ? usual_ms
										      : 0);
	if (drain->portal_reachable)
		return MAX_OF(3 * usual_ms, FIRST_LIMIT_MS);
	return MIN_OF(connect_ms, CONNECT_LIMIT_MAX_MS);
}

void write_drain_watch_login(struct session *session)
{
	const uint64_t now_ms = manager_now_ms(session->nexus.manager);
	uint64_t due_ms;

	if (!session->drain || !session->link.driver)
		return;
	due_ms = session->link.began_ms + own_login_limit_ms(session);
	if (now_ms < due_ms) {
		timer_set(session->retry.timer, due_ms);
		return;
	}
	if (!login_driver_may_abandon(session->link.driver) || !write_drain_other_portal(session)) {
		timer_set(session->retry.timer, now_ms + LOGIN_LIMIT_MS);
		return;
	}
	if (login_driver_is_connected(session->link.driver))
		write_drain_event(session->drain,
				  &(struct dsm_drain_event){ .kind = DSM_DRAIN_LOGIN_UNANSWERED });
	/* Two logins with the same ISID would terminate each other. */
	session_cancel_login(session);
}
