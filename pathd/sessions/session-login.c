/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Session establishment: login throttling, login, attachment to the data plane, and path
 * initialization.
 */
#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/array.h"
#include "base/cleanup.h"
#include "connect/ipsec/ipsec.h"
#include "host/interface.h"
#include "maps/health/health.h"
#include "maps/paths/paths.h"
#include "pathd/cause.h"
#include "sessions.h"
#include "util/memory.h"
#include "util/shortage.h"
#include "util/timer.h"
#include "sessions/drain/write-drain.h"

#define REDISCOVER_MS 5000 /* our limit: after this long an outage, the address may have changed */

/* ---- the login ---- */

static int attach(struct session *session, const struct login_result *result, struct fault *fault)
{
	struct manager *manager = session->nexus.manager;
	struct plane_session_config config;
	struct plane_session_names names;
	int code;

	assert(session->nexus.number == 0);
	session_fill_config(session, &names, &config);
	config.barrier_timeout_ms = write_drain_barrier_timeout_ms(session);
	code = manager->setup.plane_ops->session_attach(manager->plane, &config, result->negotiated,
							result->fd, fault);
	if (code == 0)
		session->nexus.number = config.nexus;
	no_path_set_target_gone(&session->nexus, false);
	return code;
}

static void remember_chap(struct session *session, uint8_t algorithm)
{
	struct target *target = session->target;
	struct store_change put = { .op = STORE_PUT, .table = &store_chap_memory };

	if (algorithm <= target->best_chap_algorithm)
		return;
	target->best_chap_algorithm = algorithm;
	snprintf(put.chap_memory.target_name, sizeof(put.chap_memory.target_name), "%s",
		 target->name);
	put.chap_memory.algorithm = algorithm;
	manager_store(session->nexus.manager, &put, 1, NULL, NULL);
}

static void remember_redirect(struct session_link *link, const struct login_result *result)
{
	if (!result->moved)
		return;
	if (!link->moved_to)
		link->moved_to = memory_new(sizeof(*link->moved_to));
	*link->moved_to = result->moved_to;
}

void session_report_deviations(struct session *session, uint32_t deviations)
{
	const uint32_t unreported = deviations & ~session->link.deviations;

	session->link.deviations |= deviations;
	for (uint32_t bit = 1; bit != 0; bit <<= 1)
		if (unreported & bit)
			nexus_event(&session->nexus, EVENT_PROTOCOL_DEVIATION, MANAGER_EVENT_NOTICE,
				    "%s at %s sent %s; this violates RFC 7143, but is harmless",
				    session->nexus.target, session->nexus.portal,
				    iscsi_deviation_text((enum iscsi_deviation)bit));
}

static void remember_link(struct session *session, const struct login_result *result)
{
	struct session_link *link = &session->link;
	const struct iscsi_negotiated *negotiated = result->negotiated;

	if (!link->negotiated)
		link->negotiated = memory_new(sizeof(*link->negotiated));
	*link->negotiated = *negotiated;
	iscsi_address_format(&result->address, false, link->address);
	link->peer = result->peer;
	memcpy(link->local, result->local, sizeof(link->local));
	memcpy(link->interface, result->interface, sizeof(link->interface));
	link->redirected = result->redirected || link->moved_to;
	link->ipsec = result->ipsec;
	remember_redirect(link, result);
	link->login_ms = (uint32_t)(manager_now_ms(session->nexus.manager) - link->began_ms);
	if (negotiated->has_portal_group) {
		session->identity.address.has_tag = true;
		session->identity.address.tag = negotiated->portal_group;
	}
	if (negotiated->target_alias[0])
		memcpy(session->target->alias, negotiated->target_alias,
		       sizeof(session->target->alias));
	if (!result->md5_fallback)
		remember_chap(session, negotiated->chap_algorithm);
	session_report_deviations(session, negotiated->deviations);
}

/*
 * Handles a login that only serves the write drain. A data plane that keeps the session would
 * resend its held writes as soon as the session is back. So while old writes may still be executed,
 * the manager keeps the connection to itself and logs out after the barriers. The same applies to a
 * session that was logged out with writes in flight.
 */
static void on_drain_login(struct session *session, const struct login_result *result)
{
	if (session->drain) {
		write_drain_own_portal(session, result->fd, result->negotiated);
		return;
	}
	close(result->fd); /* the drain has already timed out */
	if (session->nexus.wanted)
		session_connect(session, true);
	else
		session_remove(session);
}

/* ---- portals that are down during a login ---- */

/* Returns whether a command waits for the session's login. */
static bool is_awaited(const struct session *session)
{
	return !list_empty(&session->login_commands);
}

/* Returns whether the session has never logged in, and no stored login would restore it. */
static bool is_provisional(const struct session *session)
{
	return !session->nexus.ever_connected && session->nexus.login_id == 0 &&
	       !session->kept_for_boot;
}

/* Returns whether another session of the target has logged in, or a command still waits for one. */
static bool has_working_sibling(const struct session *session)
{
	const struct session *other;

	list_for_each(other, &session->target->sessions, of_target)
		if (other != session && other->nexus.wanted &&
		    (other->nexus.ever_connected || is_awaited(other)))
			return true;
	return false;
}

static bool uses_same_route(const struct session *a, const struct session *b)
{
	return strcmp(a->identity.portal, b->identity.portal) == 0 &&
	       strcmp(a->identity.from, b->identity.from) == 0;
}

/* Returns whether the portal has responded to a discovery or another session on this interface. */
static bool has_responded_before(const struct session *session)
{
	struct manager *manager = session->nexus.manager;
	const struct portal *portal = portal_find(manager, &session->identity.address);
	const bool was_discovered = portal &&
				    (portal->discovered_us != 0 || !list_empty(&portal->instances));
	const struct session *other;

	if (was_discovered && strcmp(portal->from, session->identity.from) == 0)
		return true;
	list_for_each(other, &manager->sessions->all, node)
		if (other->nexus.ever_connected && uses_same_route(other, session))
			return true;
	return false;
}

/*
 * Returns whether a failed login looks like an outage. Targets also report portals that this host
 * is not meant to reach, so a silent portal must have responded before or be in a local subnet.
 */
static bool has_met_outage(const struct session *session)
{
	const struct fault *fault = &session->retry.fault;
	const bool is_port_closed = fault->code == -ECONNREFUSED &&
				    fault->cause == CAUSE_FROM_ERRNO;

	if (session->retry.no_response)
		return has_responded_before(session) ||
		       session_is_on_link(session,
					  *session->identity.from ? session->link.interface : "");
	return fault->cause == CAUSE_TARGET_UNRESPONSIVE ||
	       fault->cause == CAUSE_LOGIN_UNAVAILABLE || is_port_closed;
}

static void discard(struct session *session)
{
	session_set_state(session, MANAGER_SESSION_FAILED, session->retry.fault.text);
	session_free(session);
}

/*
 * Keeps or discards the sessions that failed while @session was still logging in. They are of no use
 * if the whole login fails, or needs the discovery address instead of the reported portals.
 */
static void settle_failed_siblings(const struct session *session)
{
	struct session *other, *after;

	list_for_each_safe(other, after, &session->target->sessions, of_target) {
		const bool has_reported_failure = other->retry.attempts > 0 && !is_awaited(other);

		other->has_new_record = false;
		if (other == session || !is_provisional(other) || !has_reported_failure)
			continue;
		if (session->nexus.ever_connected)
			login_keep_for_boot(other);
		else
			discard(other);
	}
}

/* A target that closes the connection without a response may only be restarting. */
static bool is_credentials_error(const struct fault *fault)
{
	return fault->code < 0 && fault->code != -ECONNRESET && fault->code != -EPIPE &&
	       (fault->cause == CAUSE_LOGIN_UNAUTHENTICATED ||
		(fault->cause >= CAUSE_SECRET_MISSING && fault->cause <= CAUSE_CHAP_ALGORITHMS));
}

/* No portal has accepted the command. If one has rejected its credentials, retries cannot help. */
static void on_first_login_failed(const struct session *last)
{
	struct session *session;

	list_for_each(session, &last->target->sessions, of_target)
		if (session->has_new_record && is_credentials_error(&session->retry.fault))
			logins_drop_new(last->target);
	settle_failed_siblings(last);
}

/* A discovery during the outage may have omitted the session's portal. */
static bool needs_rediscovery(const struct session *session)
{
	const bool had_outage = session->retry.attempts > 0;

	return session->identity.all_portals && had_outage &&
	       !target_address(session->target, &session->identity.address);
}

static void on_success(struct session *session, const struct login_result *result)
{
	struct fault fault = { 0 };

	timer_stop(session->retry.timer);
	if (session->link.drain_only || !session->nexus.wanted) {
		on_drain_login(session, result);
		return;
	}
	remember_link(session, result);
	write_drain_on_login(session);
	portal_on_login(session->nexus.manager, &session->identity.address);
	session_update_nexus_record(session);
	if (attach(session, result, &fault) < 0) {
		session->retry.fault = fault;
		session_schedule_retry(session, ISCSI_LOGIN_RETRY_SOON);
		return;
	}
	session->logins++;
	session->link.auth = previous_credentials_auth(session);
	previous_credentials_on_login(session);
	session_note_auth(session);
	if (!session->kept_for_boot)
		login_keep_for_boot(session);
	login_note_connected(session);
	session->nexus.ever_connected = true;
	login_update_acknowledgement(session);
	settle_failed_siblings(session);
	session->reported = false;
	session->link.up_ms = manager_now_ms(session->nexus.manager);
	if (needs_rediscovery(session))
		portals_recheck(session->target, 0);
	session->retry.attempts = 0;
	session->retry.auth_attempt = 0;
	session->retry.not_before_ms = 0;
	session->retry.fault.code = 0;
	session->retry.fault.text[0] = '\0';
	portal_checks_on_login(session);
	transfer_test_on_login(&session->nexus, write_drain_barrier_timeout_ms(session) > 0);
	nexus_bring_up(&session->nexus);
}

static bool algorithms_left(struct session *session)
{
	uint8_t offer[ISCSI_CHAP_OFFER_MAX];

	return iscsi_chap_offer(session->nexus.manager->setup.config->chap.algorithms,
				session->target->best_chap_algorithm,
				session->retry.auth_attempt + 1, offer) > 0;
}

/* A portal that has never responded is no sign of a change while another one works. */
static void rediscover_if_due(const struct session *session)
{
	const uint64_t outage_ms = manager_now_ms(session->nexus.manager) -
				   session->retry.down_since_ms;

	if (!session->identity.all_portals || !session->nexus.wanted || outage_ms < REDISCOVER_MS)
		return;
	if (session->nexus.expected || !target_has_session_up(session->target))
		portals_recheck(session->target, outage_ms);
}

/* If the previous settings are rejected too, the user needs the error of the current ones. */
static bool keeps_earlier_error(const struct session *session, enum iscsi_login_retry retry)
{
	const struct fault *earlier = &session->retry.fault;
	const bool is_fallback = session->previous.fallback_mask != 0;
	const bool is_transient = retry == ISCSI_LOGIN_RETRY_SOON;
	const bool was_rejected = earlier->code != 0 && earlier->cause != CAUSE_FROM_ERRNO &&
				  earlier->cause != CAUSE_TARGET_UNRESPONSIVE;

	return is_fallback && !is_transient && was_rejected;
}

void session_on_failure(struct session *session, const struct fault *fault,
			enum iscsi_login_retry retry)
{
	const bool awaited = is_awaited(session);
	struct fault prefixed;
	bool has_sibling;

	if (retry == ISCSI_LOGIN_RETRY_AUTH && algorithms_left(session)) {
		session->retry.auth_attempt++;
		session_connect(session, true);
		return;
	}
	session->retry.auth_attempt = 0;
	if (!keeps_earlier_error(session, retry))
		session->retry.fault = *fault;
	if (previous_credentials_try_next(session, retry, fault)) {
		session_connect(session, true);
		return;
	}
	free(take(session->link.moved_to)); /* the original portal may have a newer redirect */
	session->retry.attempts++;
	login_failure_count(session->nexus.manager, fault);
	prefixed = session->retry.fault;
	fault_prefix(&prefixed, "cannot log in to %s at %s", session->target->name,
		     session->identity.name);
	has_sibling = awaited && has_working_sibling(session);
	if (awaited && !has_sibling && !session->nexus.ever_connected)
		on_first_login_failed(session);
	session_reply_to_logins(session, NULL, &prefixed);
	if (has_sibling && !session->nexus.ever_connected && has_met_outage(session)) {
		if (has_responded_before(session))
			login_mark_reachable(session);
		if (target_has_session_up(session->target))
			login_keep_for_boot(session);
	} else if (awaited && is_provisional(session)) {
		discard(session);
		return;
	}
	rediscover_if_due(session);
	if (write_drain_other_portal(session))
		return;
	session_schedule_retry(session, retry);
}

/*
 * Returns true if the connection has no IPsec, but IPsec was configured for the portal during the
 * login.
 */
static bool lacks_required_ipsec(const struct session *session, const struct login_result *result)
{
	struct manager *manager = session->nexus.manager;

	return !result->ipsec && (ipsec_find_named(manager, &session->identity.address) ||
				  ipsec_find_named(manager, &result->address));
}

static void reject_unencrypted(struct session *session, const struct login_result *result)
{
	static const struct fault fault = {
		.code = -ECANCELED, .text = "IPsec was enabled for the portal during the login"
	};

	close(result->fd);
	write_drain_on_login_failure(session, result);
	session_on_failure(session, &fault, ISCSI_LOGIN_RETRY_SOON);
}

void session_find_interface(struct session *session, const union resolve_address *peer)
{
	struct fault fault;

	if (*session->identity.from)
		interface_find(session->identity.from, session->link.interface, &fault);
	else if (peer->any.sa_family != AF_UNSPEC)
		interface_to(peer, session->link.interface);
}

static void on_login(void *owner, const struct login_result *result)
{
	struct session *session = owner;

	session->link.driver = NULL;
	admission_release(session->nexus.manager->admission, &session->admission);
	session->retry.no_response = result->no_response;
	if (!result->no_response && !fault_is_shortage(result->fault))
		login_mark_reachable(session);
	if (result->fault && !session->link.interface[0])
		session_find_interface(session, &result->peer);
	if (result->fault)
		write_drain_on_login_failure(session, result);
	if (result->fault)
		session_on_failure(session, result->fault, result->retry);
	else if (lacks_required_ipsec(session, result))
		reject_unencrypted(session, result);
	else
		on_success(session, result);
}

static int start_login(struct session *session, struct fault *fault)
{
	struct manager *manager = session->nexus.manager;
	const bool is_recovery = session->nexus.ever_connected || session->drain;
	struct login_plan plan;
	int code = session_plan(session, &plan, fault);

	assert(!session->link.driver); /* a login keeps its admission until it has finished */
	session->link.drain_only = session->drain && session_kept_by_plane(session);
	session->link.began_ms = manager_now_ms(manager);
	/* The reserve is for the recovery of existing sessions. */
	if (code == 0 && (shortages() & SHORTAGE_DESCRIPTORS) && !is_recovery)
		code = fault_set(fault, -EMFILE, "pathd is short of file descriptors");
	if (code == 0)
		code = login_driver_start(manager->setup.event, manager->setup.pool, &plan,
					  on_login, session, &session->link.driver, fault);
	login_plan_wipe(&plan);
	return code;
}

/*
 * Defers the failure of a login that could not start to the session's timer, so that no callback
 * runs inside a command.
 */
static void fail_later(struct session *session, const struct fault *fault)
{
	session->retry.fault = *fault;
	session_set_state(session, MANAGER_SESSION_FAILED, NULL);
	session->retry.at_ms = 0;
	timer_set(session->retry.timer, 0);
}

void session_on_admitted(struct admission_request *request)
{
	struct session *session = container_of(request, struct session, admission);
	struct manager *manager = session->nexus.manager;
	struct fault fault = { 0 };

	if (manager->life.closing)
		return;
	if (start_login(session, &fault) < 0) {
		admission_release(manager->admission, request);
		fail_later(session, &fault);
		return;
	}
	write_drain_watch_login(session);
}

/* Returns true if the login was postponed; see plane_session_stats.releasing_ms. */
static bool wait_for_release(struct session *session)
{
	struct manager *manager = session->nexus.manager;
	struct plane_session_stats stats;

	if (session->identity.adapter != LOGIN_ADAPTER_ISER || session->drain ||
	    !manager->setup.plane_ops->session_stats(manager->plane, session->nexus.id, &stats) ||
	    stats.releasing_ms == 0)
		return false;
	session->retry.at_ms = manager_now_ms(manager) + stats.releasing_ms;
	timer_set(session->retry.timer, session->retry.at_ms);
	session_set_state(session, MANAGER_SESSION_RECONNECTING, NULL);
	return true;
}

/* Returns whether the ISID or the open-nexus record has to be stored before a login. */
static bool lacks_records(const struct session *session)
{
	const bool lacks_nexus_record = !session->identity.open &&
					session_needs_crash_recovery(session);

	return !session->identity.isid_stored || lacks_nexus_record;
}

void session_connect(struct session *session, bool urgent)
{
	struct fault fault = { 0 };

	/* The login would close the drain's connection, which has the same ISID. */
	if (session->drain && write_drain_login_running(session->drain)) {
		session->retry.at_ms = 0; /* session_on_drain_attempt() follows */
		return;
	}
	if (wait_for_release(session))
		return;
	timer_stop(session->retry.timer);
	session->retry.at_ms = 0; /* a login that starts early cancels the rest of the delay */
	session->retry.no_response = false;
	if (!session->nexus.ever_connected && session->retry.attempts == 0)
		session->retry.down_since_ms = manager_now_ms(session->nexus.manager);
	session_set_state(session, MANAGER_SESSION_CONNECTING, NULL);
	if (previous_name_select(session, &fault) < 0) {
		fail_later(session, &fault);
	} else if (lacks_records(session)) {
		session_store_isid(session);
	} else if (session->admission.state == ADMISSION_IDLE) {
		session->admission.portal_hash = (uint8_t)hash_text(session->identity.portal);
		admission_acquire(session->nexus.manager->admission, &session->admission, urgent);
	}
}
