/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Portal sets: the portals of a target that were verified to share their sessions. Only a portal in
 * the same set can confirm a write drain (see write-drain.h) for another one.
 *
 * After its session has logged in, a portal is compared (connect/sharing-check.h) with one member
 * of each set in its portal group, until it joins one; otherwise it forms a new set. The result is
 * stored, because a portal that is down after a crash cannot be checked. Each later login repeats
 * the check, because the address may now belong to another gateway.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/cleanup.h"
#include "connect/sharing-check.h"
#include "util/log.h"
#include "util/memory.h"
#include "util/timer.h"
#include "sessions/drain/write-drain.h"

/* Our limits. */
#define RECHECK_MS 10000U     /* delay of a repeated check; four times as long after each failure */
#define RETRY_MAX_MS 3600000U /* longest such delay */
#define YIELD_MS 20           /* poll interval while the target's sessions are logging in */
#define YIELD_MAX_MS 5000     /* a portal that hangs is always logging in */

/** The checks of one target, one at a time. Exists while a check is due or running. */
struct portal_checks {
	struct target *target;
	sd_event_source *timer;
	struct sharing_check *check;
	size_t subject;    /* index of the portal that is being checked */
	uint64_t compared; /* highest set that it has been compared with; 0: it has not begun */
	/* The sessions to that portal and to a member of ->compared, and their nexus numbers. */
	uint32_t session_ids[2], nexuses[2];
};

static enum config_shared_portals mode_of(const struct manager *manager)
{
	return manager->setup.config->session.shared_portals;
}

static struct target_portal_set *entry_of(const struct session *session)
{
	return target_find_portal_set(session->target, session->identity.portal);
}

static uint64_t set_of(const struct session *session)
{
	const struct target_portal_set *entry = entry_of(session);

	return entry ? entry->set : 0;
}

bool portals_share_sessions(const struct session *a, const struct session *b)
{
	const enum config_shared_portals mode = mode_of(a->nexus.manager);

	if (mode == CONFIG_SHARED_PORTALS_YES ||
	    strcmp(a->identity.portal, b->identity.portal) == 0)
		return true;
	return mode == CONFIG_SHARED_PORTALS_VERIFY && set_of(a) != 0 && set_of(a) == set_of(b);
}

uint32_t portal_set_number(const struct session *session)
{
	const struct session *first;

	list_for_each(first, &session->target->sessions, of_target)
		if (session_portal_group(first) == session_portal_group(session) &&
		    portals_share_sessions(first, session))
			return first->nexus.id;
	return session->nexus.id;
}

/* ---- results ---- */

void portal_sets_apply(struct target *target)
{
	struct session *session;
	struct path *path;

	list_for_each(session, &target->sessions, of_target) {
		const uint32_t number = portal_set_number(session);

		if (session->nexus.portal_set == number)
			continue;
		session->nexus.portal_set = number;
		list_for_each(path, &session->nexus.paths, node)
			map_touch(path->map);
	}
}

static void assign(struct target *target, struct target_portal_set *entry, uint64_t set)
{
	struct store_change put = { .op = STORE_PUT,
				    .table = &store_portal_sets,
				    .portal_set.set = set };

	if (entry->set == set)
		return;
	entry->set = set;
	strcpy(put.portal_set.target_name, target->name);
	strcpy(put.portal_set.portal, entry->portal);
	manager_store(target->manager, &put, 1, NULL, NULL);
	portal_sets_apply(target);
}

/* The time makes the number differ from those of stored portals that are no longer in memory. */
static uint64_t new_set(const struct target *target)
{
	uint64_t set = wall_clock_us();

	for (size_t i = 0; i < target->portal_set_count; i++)
		set = MAX_OF(set, target->portal_sets[i].set + 1);
	return set;
}

static void end_subject(struct portal_checks *checks, uint32_t retry_ms)
{
	struct target_portal_set *entry = &checks->target->portal_sets[checks->subject];

	entry->retry_ms = retry_ms;
	entry->due_ms = retry_ms > 0 ? manager_now_ms(checks->target->manager) + retry_ms : 0;
	checks->compared = 0;
}

/* Returns NULL if the session has lost its connection since the check began. */
static struct session *checked_session(const struct portal_checks *checks, unsigned int portal)
{
	struct session *session = session_by_id(checks->target->manager,
						checks->session_ids[portal]);

	return session && session->nexus.number == checks->nexuses[portal] ? session : NULL;
}

static int plan_login(void *owner, unsigned int portal, struct login_plan *plan,
		      struct fault *fault)
{
	struct session *session = checked_session(owner, portal);
	int code;

	if (!session)
		return fault_set(fault, -ENOTCONN, "a session was lost during the check");
	code = session_plan(session, plan, fault);
	plan->carrier = (struct login_carrier){ 0 };
	plan->connect_timeout_ms = plan->reach_timeout_ms = 0;
	return code;
}

static void on_checked(void *owner, bool shared, const struct fault *fault)
{
	struct portal_checks *checks = owner;
	struct target *target = checks->target;
	struct target_portal_set *entry = &target->portal_sets[checks->subject];
	const struct session *other = checked_session(checks, 1);

	checks->check = NULL;
	timer_set(checks->timer, 0);
	/* A failure of either portal would also have closed the spare session. */
	if (fault || !other || !checked_session(checks, 0)) {
		log_line(entry->retry_ms == 0 ? LOG_LEVEL_INFO : LOG_LEVEL_DEBUG,
			 "target %s: cannot check whether portal %s shares its sessions with "
			 "another portal: %s",
			 target->name, entry->portal,
			 fault ? fault->text : "a session was lost during the check");
		end_subject(checks, entry->retry_ms == 0
					    ? RECHECK_MS
					    : MIN_OF(4 * entry->retry_ms, RETRY_MAX_MS));
	} else if (shared) {
		assign(target, entry, checks->compared);
		end_subject(checks, 0);
	} else if (entry->set == 0 || entry->set == checks->compared) {
		log_line(LOG_LEVEL_INFO,
			 "target %s: portals %s and %s have the same portal group tag but separate "
			 "sessions, so if one portal fails, pathd cannot confirm through the other "
			 "that the writes sent to the failed portal have finished",
			 target->name, entry->portal, other->identity.portal);
		assign(target, entry, 0);
	}
}

static const struct sharing_check_events check_events = { .plan = plan_login, .done = on_checked };

/* ---- choosing the next check ---- */

static bool is_logged_in(const struct session *session)
{
	return session->nexus.number != 0 && session->nexus.wanted;
}

static struct session *session_at(const struct target *target, const char *portal)
{
	struct session *session;

	list_for_each(session, &target->sessions, of_target)
		if (is_logged_in(session) && strcmp(session->identity.portal, portal) == 0)
			return session;
	return NULL;
}

/* A portal whose own check is due, such as the subject, may no longer belong to its set. */
static bool is_comparable(const struct session *subject, const struct session *other)
{
	const struct target_portal_set *entry = entry_of(other);

	return is_logged_in(other) && entry && entry->due_ms == 0 &&
	       session_portal_group(other) == session_portal_group(subject) &&
	       strcmp(subject->identity.initiator_name, other->identity.initiator_name) == 0;
}

/* Returns a session to a member of the lowest set above @compared, or NULL. */
static const struct session *next_member(const struct session *subject, uint64_t compared)
{
	const struct session *other, *member = NULL;
	uint64_t lowest = UINT64_MAX;

	list_for_each(other, &subject->target->sessions, of_target) {
		const uint64_t set = is_comparable(subject, other) ? set_of(other) : 0;

		if (set > compared && set < lowest) {
			lowest = set;
			member = other;
		}
	}
	return member;
}

/* Starts the next comparison of the subject, or concludes its check. */
static void compare_next(struct portal_checks *checks)
{
	struct target *target = checks->target;
	struct target_portal_set *entry = &target->portal_sets[checks->subject];
	const struct session *subject = session_at(target, entry->portal);
	const struct session *member = subject ? next_member(subject, checks->compared) : NULL;

	if (!member) {
		if (subject && entry->set == 0)
			assign(target, entry, new_set(target));
		end_subject(checks, 0);
		return;
	}
	checks->compared = set_of(member);
	checks->session_ids[0] = subject->nexus.id;
	checks->nexuses[0] = subject->nexus.number;
	checks->session_ids[1] = member->nexus.id;
	checks->nexuses[1] = member->nexus.number;
	checks->check = sharing_check_start(target->manager, &check_events, checks);
}

/* Makes the portal that is due first the subject. Returns its due time, or 0 if none is due. */
static uint64_t choose_subject(struct portal_checks *checks)
{
	const struct target *target = checks->target;
	uint64_t due_ms = 0;

	for (size_t i = 0; i < target->portal_set_count; i++) {
		const uint64_t at_ms = target->portal_sets[i].due_ms;

		if (at_ms != 0 && (due_ms == 0 || at_ms < due_ms)) {
			due_ms = at_ms;
			checks->subject = i;
		}
	}
	return due_ms;
}

static int on_timer(sd_event_source *source, uint64_t usec, void *owner)
{
	struct portal_checks *checks = owner;
	struct target *target = checks->target;
	const uint64_t now_ms = manager_now_ms(target->manager);

	while (!checks->check) {
		const uint64_t due_ms = checks->compared != 0 ? now_ms : choose_subject(checks);
		/* Some targets process one login at a time, and the sessions are more urgent. */
		const bool yields_to_logins = checks->compared == 0 && target->logins_running > 0;

		if (due_ms == 0 || mode_of(target->manager) != CONFIG_SHARED_PORTALS_VERIFY) {
			portal_checks_stop(target);
			break;
		}
		if (due_ms > now_ms) {
			timer_set(source, due_ms);
			break;
		}
		if (yields_to_logins && now_ms < due_ms + YIELD_MAX_MS) {
			timer_set(source, now_ms + YIELD_MS);
			break;
		}
		compare_next(checks);
	}
	return 0;
}

static struct portal_checks *get_checks(struct target *target)
{
	struct portal_checks *checks = target->portal_checks;

	if (checks)
		return checks;
	checks = memory_new(sizeof(*checks));
	checks->timer = timer_new(target->manager->setup.event, on_timer, checks);
	checks->target = target;
	target->portal_checks = checks;
	return checks;
}

void portal_checks_on_login(struct session *session)
{
	struct manager *manager = session->nexus.manager;
	struct target_portal_set *entry;
	struct portal_checks *checks;

	portal_sets_apply(session->target);
	if (mode_of(manager) != CONFIG_SHARED_PORTALS_VERIFY)
		return;
	entry = target_get_portal_set(session->target, session->identity.portal);
	checks = get_checks(session->target);
	/* Keep the delay after a failure, because the check itself may have closed the session. */
	if (entry->due_ms == 0)
		entry->due_ms = manager_now_ms(manager) + (entry->set != 0 ? RECHECK_MS : 0);
	timer_set(checks->timer, 0);
}

void portal_checks_stop(struct target *target)
{
	struct portal_checks *checks = take(target->portal_checks);

	if (!checks)
		return;
	sharing_check_cancel(checks->check);
	sd_event_source_disable_unref(checks->timer);
	free(checks);
}
