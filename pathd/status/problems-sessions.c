/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Observes the symptom of each session, and reports it at the object that diagnose() selects. */
#include <errno.h>
#include <stdlib.h>

#include "base/cleanup.h"
#include "diagnosis.h"
#include "host/interface.h"
#include "maps/health/health.h"
#include "maps/paths/paths.h"
#include "maps/records/records.h"
#include "pathd/cause.h"
#include "problems.h"
#include "util/memory.h"
#include "util/shortage.h"
#include "util/timer.h"
#include "views/plain-disks.h"

#define FLAPS_REPORTED 5       /* our limit for the connection losses of one series */
#define LOGIN_USUAL_US 2000000 /* our limit: a healthy target completes a login sooner */

struct finding {
	struct diagnosis diagnosis;
	struct nexus *nexus;
	struct fault fault; /* the observation */
	uint64_t since_us;
	char port_group[24]; /* "NUMBER MAP-ID" */
};

struct session_findings {
	struct problem_draft *by_id[PLANE_SESSIONS_MAX];
	bool flaps[PLANE_SESSIONS_MAX];
};

struct problem_session problem_session_of(struct nexus *nexus)
{
	const struct session *session = nexus_session(nexus);
	const char *target = nexus_shown_target(nexus);
	const bool is_first_attempt = session && !nexus->ever_connected &&
				      session->retry.attempts == 0;

	return (struct problem_session){
		.id = nexus->id,
		.target = target,
		.portal = *nexus->portal ? nexus->portal : target,
		.down = nexus->number == 0 || nexus_port_has_failed(nexus),
		.in_transition = is_first_attempt || (session && !nexus->wanted),
	};
}

void problem_add_nexus(struct problem_draft *problem, struct nexus *nexus)
{
	const struct problem_session affected = problem_session_of(nexus);

	problem_add_session(problem, &affected);
}

struct problem_draft *session_problem(const struct session_findings *findings,
				      const struct nexus *nexus)
{
	return findings ? findings->by_id[nexus->id] : NULL;
}

bool session_only_flaps(const struct session_findings *findings, const struct nexus *nexus)
{
	return findings && findings->flaps[nexus->id] && nexus->state == MANAGER_SESSION_UP;
}

/* ---- which sessions should be up ---- */

/*
 * CONNECTING is included because, if packets are dropped, a session is in that state nearly all the
 * time, and at first has no error.
 */
static bool is_down(const struct nexus *nexus)
{
	return nexus_port_has_failed(nexus) ||
	       (nexus->wanted && (nexus->state == MANAGER_SESSION_RECONNECTING ||
				  nexus->state == MANAGER_SESSION_FAILED ||
				  nexus->state == MANAGER_SESSION_CONNECTING));
}

/* The LUNs of a port that failed before pathd started cannot be identified until it recovers. */
static bool may_back_a_map(const struct nexus *nexus)
{
	const struct path *path;

	list_for_each(path, &nexus->paths, node)
		if (path->membership == PATH_MEMBER || path->membership == PATH_UNDECIDED)
			return true;
	return false;
}

/*
 * If a bound session has never got a response although another interface in the same subnet is
 * logged in to its portal, returns that interface. Otherwise returns NULL.
 */
static const char *find_shared_subnet(const struct session *session)
{
	const char *own = session->nexus.interface;
	const struct session *other;

	if (session->nexus.ever_connected || !*session->identity.from || !*own)
		return NULL;
	list_for_each(other, &session->target->sessions, of_target)
		if (other->nexus.number != 0 && *other->nexus.interface &&
		    strcmp(other->nexus.portal, session->nexus.portal) == 0 &&
		    strcmp(other->nexus.interface, own) != 0 && session_is_on_link(session, own) &&
		    session_is_on_link(session, other->nexus.interface))
			return other->nexus.interface;
	return NULL;
}

/* A login that a command has just started is no problem yet. */
static bool is_first_attempt_of_command(const struct session *session)
{
	return session && !session->nexus.ever_connected && session->retry.attempts == 0 &&
	       !list_empty(&session->login_commands) &&
	       wall_clock_us() < session->nexus.since_us + FIRST_RESPONSE_US;
}

static bool is_expected(struct nexus *nexus)
{
	const struct session *session = nexus_session(nexus);

	if (!session)
		return may_back_a_map(nexus) || nexus_has_plain_disk_in_use(nexus);
	return !target_has_session_up(session->target) ||
	       (!nexus->presence.acknowledged && (nexus->expected || find_shared_subnet(session)));
}

static void add_never_responded(struct problem_list *list, struct session *session)
{
	const char *from = session->identity.from;
	char hint[ISCSI_NAME_SIZE + ISCSI_ADDRESS_TEXT_SIZE + 100];
	struct problem_report report = problem_report_of(PROBLEM_PORTAL, session->nexus.portal,
							 &session->retry.fault);

	snprintf(hint, sizeof(hint),
		 "if this host is not meant to reach it, run `pathctl %s %s --portal %s`",
		 session->nexus.login_id != 0 ? "acknowledge" : "logout", session->target->name,
		 session->nexus.portal);
	report.hint = hint;
	report.manual = true;
	problem_add_nexus(problem_add(list, &report, "has never responded%s%s",
				      *from ? " through " : "", from),
			  &session->nexus);
}

/* ---- observations ---- */

/*
 * Retries alternate between errors, for example as ARP entries expire. Errors that mean the same
 * give the same observation, so that the problem does not change with each retry.
 */
static enum symptom observe_login(const struct session *session, struct fault *out)
{
	const struct fault *last = &session->retry.fault;
	const bool has_cause = last->code < 0 && last->cause != CAUSE_FROM_ERRNO &&
			       last->cause != CAUSE_INTERFACE_NOT_FOUND;

	if (last->code == 0 ? login_driver_is_connected(session->link.driver) &&
				      wall_clock_us() > session->nexus.since_us + LOGIN_USUAL_US
			    : last->cause == CAUSE_TARGET_UNRESPONSIVE) {
		fault_set_cause(out, CAUSE_TARGET_UNRESPONSIVE, -ETIMEDOUT,
				"accepts connections, but does not respond to the login");
		return SYMPTOM_LOGIN_FAILS;
	}
	switch (has_cause ? EPROTO : -last->code) {
	case ENETUNREACH:
		fault_set(out, -ENETUNREACH, "no route from this host");
		return SYMPTOM_NO_ROUTE;
	case 0: /* the first attempt has not ended yet */
	case ETIMEDOUT:
	case EHOSTUNREACH:
	case ENETDOWN:
	case ENODEV:
		fault_set(out, -ETIMEDOUT, "no response");
		return SYMPTOM_NO_RESPONSE;
	case ECONNREFUSED:
		fault_set(out, -ECONNREFUSED, "connection refused");
		return SYMPTOM_REFUSED;
	case ECONNRESET:
	case EPIPE:
		fault_set(out, -ECONNRESET, "closes the connection during the login");
		return SYMPTOM_LOGIN_FAILS;
	default:
		*out = *last;
		fault_prefix(out, "cannot log in");
		return SYMPTOM_LOGIN_FAILS;
	}
}

static int inspect_interface(const struct session *session, const char *name, struct fault *out)
{
	const char *from = session->nexus.from;
	struct iscsi_address local = { 0 };
	char routed[IF_NAMESIZE] = "";

	iscsi_address_parse(session->link.local, &local, NULL);
	if (interface_inspect(*from ? from : name, local.host, out) < 0)
		return out->code;
	if (!*from && session->link.peer.any.sa_family != AF_UNSPEC)
		interface_to(&session->link.peer, routed);
	if (*routed && strcmp(routed, name) != 0)
		return fault_set_cause(out, CAUSE_ROUTE_CHANGED, -ENETUNREACH,
				       "the route to its portals now uses %s", routed);
	return 0;
}

/* The kernel is queried once for each interface. @earlier is the start of @finding's array. */
static void observe_interface(struct finding *finding, const struct finding *earlier)
{
	const char *name = finding->diagnosis.objects[SCOPE_INTERFACE];

	for (; earlier < finding; earlier++)
		if (earlier->diagnosis.symptom <= SYMPTOM_NO_RESPONSE &&
		    strcmp(earlier->diagnosis.objects[SCOPE_INTERFACE], name) == 0)
			break;
	if (earlier == finding) {
		if (inspect_interface(nexus_session(finding->nexus), name, &finding->fault) < 0)
			finding->diagnosis.symptom = SYMPTOM_INTERFACE;
	} else if (earlier->diagnosis.symptom == SYMPTOM_INTERFACE) {
		finding->diagnosis.symptom = SYMPTOM_INTERFACE;
		finding->fault = earlier->fault;
	}
}

static void observe_outage(struct finding *finding, const struct finding *earlier)
{
	const struct session *session = nexus_session(finding->nexus);
	struct diagnosis *diagnosis = &finding->diagnosis;

	/* After a restart, only the note has that time until the first login has failed. */
	finding->since_us = finding->nexus->presence.lost_us ?: notes_lost_us(finding->nexus);
	if (!session) {
		fault_set(&finding->fault, -ENOTCONN, "the kernel reports that %s",
			  nexus_hardware_session(finding->nexus) ? "the session has no connection"
								 : "the port has failed");
		diagnosis->symptom = SYMPTOM_NO_RESPONSE;
		return;
	}
	diagnosis->symptom = observe_login(session, &finding->fault);
	if (diagnosis->symptom <= SYMPTOM_NO_RESPONSE && *diagnosis->objects[SCOPE_INTERFACE])
		observe_interface(finding, earlier);
}

static void observe_condition(struct finding *finding, const struct event_origin *origin,
			      enum condition_kind kind, enum symptom symptom)
{
	if (finding->diagnosis.symptom <= symptom || !condition_is_active(origin, kind))
		return;
	finding->diagnosis.symptom = symptom;
	finding->since_us = condition_since_us(origin, kind);
	fault_set(&finding->fault, -EUCLEAN, "%s", condition_reason(origin, kind));
}

/* Returns whether the current outage looks like one more loss of this kind. */
static bool outage_may_be_flap(const struct finding *finding, const struct session *session,
			       enum loss_kind kind)
{
	const enum symptom symptom = finding->diagnosis.symptom;

	if (symptom == SYMPTOM_INTERFACE)
		return kind == LOSS_CARRIER && finding->fault.cause == CAUSE_NO_CARRIER;
	return session->retry.fault.code == 0 ||
	       (kind == LOSS_CARRIER && symptom == SYMPTOM_NO_RESPONSE);
}

/* The problem stays the same while the session goes down and up. */
static void observe_flaps(struct finding *finding, const struct session *session)
{
	static const struct {
		enum symptom symptom;
		enum cause cause;
		const char *text;
	} rows[LOSS_KINDS] = {
		[LOSS_CARRIER] = { SYMPTOM_CARRIER_FLAPS, CAUSE_CARRIER_FLAPPING,
				   "has lost its carrier" },
		[LOSS_CLOSED] = { SYMPTOM_CLOSED_BY_TARGET, CAUSE_CLOSED_BY_TARGET,
				  "logins succeed, but the target has closed the connection" },
		[LOSS_ANY] = { SYMPTOM_FLAPS, CAUSE_CONNECTION_FLAPPING,
			       "the connection has failed" },
	};
	struct manager *manager = session->nexus.manager;

	if (finding->diagnosis.symptom == SYMPTOM_LARGE_TRANSFERS_FAIL)
		return;
	for (enum loss_kind kind = 0; kind < LOSS_KINDS; kind++) {
		const struct loss_series *series = &session->retry.losses[kind];
		const unsigned int count = loss_series_count(series, manager_now_ms(manager));

		if (count < FLAPS_REPORTED ||
		    (is_down(&session->nexus) && !outage_may_be_flap(finding, session, kind)))
			continue;
		finding->diagnosis.symptom = rows[kind].symptom;
		finding->since_us = series->since_us;
		fault_set_cause(&finding->fault, rows[kind].cause, -ENOTCONN, "%s %u times",
				rows[kind].text, count);
		return;
	}
}

/*
 * A session has no result of a transfer test if it has no maps, loses each connection before the
 * test, or still waits for the response. A failed test over the same interface then explains its
 * losses and timeouts. Returns the nexus of that test, or @session's own.
 */
static const struct nexus *find_transfer_test(const struct session *session)
{
	const struct nexus *own = &session->nexus, *other;
	const uint64_t now_ms = manager_now_ms(own->manager);
	const bool has_symptoms = loss_series_count(&session->retry.losses[LOSS_ANY], now_ms) > 0 ||
				  own->transfer.unanswered;

	if (!has_symptoms || own->transfer.state == TRANSFER_PASSED ||
	    condition_is_active(&own->origin, CONDITION_TRANSFER_BLOCKED))
		return own;
	list_for_each(other, &own->manager->maps->nexuses, node)
		if (condition_is_active(&other->origin, CONDITION_TRANSFER_BLOCKED) &&
		    strcmp(other->interface, own->interface) == 0)
			return other;
	return own;
}

/*
 * No map reports a stall for the requests behind a closed window, which the kernel does not count,
 * or for an adopted session whose LUNs are still unknown. A last path stays up without a carrier.
 */
static void observe_silence(struct finding *finding, const struct finding *earlier)
{
	const struct nexus *nexus = finding->nexus;
	const struct plane_ops *ops = nexus->manager->setup.plane_ops;
	struct plane_session_stats stats = { 0 };

	if (nexus->number == 0 || !ops->session_is_unresponsive(nexus->manager->plane, nexus->id))
		return;
	ops->session_stats(nexus->manager->plane, nexus->id, &stats);
	if (stats.window_closed) {
		finding->diagnosis.symptom = SYMPTOM_WINDOW_CLOSED;
		fault_set_cause(&finding->fault, CAUSE_PATH_FAILED, -ENOLINK,
				"the target accepts no new commands (its command window is closed)");
	} else if (list_empty(&nexus->paths) && !nexus_has_listed_luns(nexus)) {
		observe_outage(finding, earlier);
		/* The history needs a time to relate this to a stall before the restart. */
		finding->since_us = finding->since_us ?: nexus->since_us;
	} else if (*finding->diagnosis.objects[SCOPE_INTERFACE]) {
		observe_interface(finding, earlier);
	}
}

static void observe(struct finding *finding, const struct finding *earlier, bool any_slow_path)
{
	const struct nexus *nexus = finding->nexus;
	const struct session *session = nexus_session(finding->nexus);
	const struct path *path;

	finding->diagnosis = (struct diagnosis){
		.objects[SCOPE_PORTAL] = nexus->portal,
		.objects[SCOPE_TARGET] = nexus_shown_target(nexus),
		.objects[SCOPE_PORT_GROUP] = finding->port_group,
		.objects[SCOPE_INTERFACE] = !session            ? ""
					    : *nexus->interface ? nexus->interface
								: nexus->from,
		.symptom = SYMPTOM_NONE,
	};
	observe_condition(finding, &(session ? find_transfer_test(session) : nexus)->origin,
			  CONDITION_TRANSFER_BLOCKED, SYMPTOM_LARGE_TRANSFERS_FAIL);
	if (is_down(nexus)) {
		const struct finding blocked = *finding;

		observe_outage(finding, earlier);
		/* Each large transfer breaks the connection, but the logins succeed. */
		if (blocked.diagnosis.symptom != SYMPTOM_NONE && session &&
		    session->retry.fault.code == 0 &&
		    finding->diagnosis.symptom != SYMPTOM_INTERFACE)
			*finding = blocked;
	} else if (any_slow_path) {
		list_for_each(path, &nexus->paths, node)
			observe_condition(finding, &path->origin, CONDITION_PATH_SLOW,
					  SYMPTOM_SLOW);
	}
	if (session)
		observe_flaps(finding, session);
	if (session && finding->diagnosis.symptom == SYMPTOM_NONE)
		observe_silence(finding, earlier);
}

static bool shows_state_of_portal(const struct finding *finding)
{
	return finding->diagnosis.symptom == SYMPTOM_REFUSED ||
	       finding->fault.cause == CAUSE_TARGET_UNRESPONSIVE;
}

/* Until a login of a session fails, the failed logins at its portal explain its lack of responses. */
static void explain_by_other_login(struct finding *finding, const struct finding *all, size_t count)
{
	const struct session *session = nexus_session(finding->nexus);

	if (finding->diagnosis.symptom != SYMPTOM_NO_RESPONSE || !session ||
	    session->retry.fault.code != 0)
		return;
	for (const struct finding *other = all; other < all + count; other++)
		if (shows_state_of_portal(other) &&
		    strcmp(other->nexus->portal, finding->nexus->portal) == 0) {
			finding->diagnosis.symptom = other->diagnosis.symptom;
			finding->fault = other->fault;
			return;
		}
}

static bool has_stalled_disk(const struct nexus *nexus)
{
	const struct path *path;

	list_for_each(path, &nexus->paths, node)
		if (condition_is_active(&path->origin, CONDITION_IO_STALLED))
			return true;
	return false;
}

static bool would_stall(const struct finding *other, const struct nexus *nexus)
{
	const enum symptom symptom = other->diagnosis.symptom;
	const bool lacks_responses = symptom == SYMPTOM_NO_RESPONSE ||
				     symptom == SYMPTOM_LARGE_TRANSFERS_FAIL ||
				     other->fault.cause == CAUSE_TARGET_UNRESPONSIVE;

	return lacks_responses && strcmp(other->nexus->portal, nexus->portal) == 0 &&
	       strcmp(other->nexus->interface, nexus->interface) == 0;
}

/* The session of a plain disk has no other path, so it is the last to time out at its portal. */
static void explain_stalled_disk(struct finding *finding, const struct finding *all, size_t count)
{
	const struct finding *other = all;

	if (finding->diagnosis.symptom != SYMPTOM_NONE)
		return;
	while (other < all + count && !would_stall(other, finding->nexus))
		other++;
	if (other == all + count || !has_stalled_disk(finding->nexus))
		return;
	finding->diagnosis.symptom = other->diagnosis.symptom;
	finding->fault = other->fault;
	finding->since_us = other->since_us;
}

/* Port group numbers are unique only within a LUN, so the first map identifies the array. */
static void find_port_group(struct finding *finding)
{
	const struct path *path, *first = NULL;

	list_for_each(path, &finding->nexus->paths, node)
		if (path->map && path->dsm.lun.port.has_group &&
		    (!first || path->map->id < first->map->id))
			first = path;
	if (first)
		snprintf(finding->port_group, sizeof(finding->port_group), "%u %u",
			 first->dsm.lun.port.group_id, first->map->id);
}

static const char *lower_wwid(const char *lowest, const struct map_record *record)
{
	return *lowest && strcmp(lowest, record->stored.wwid) < 0 ? lowest : record->stored.wwid;
}

/* Returns the lowest WWID of the session's maps, or "". Without a login, the records show them. */
static const char *find_lowest_wwid(const struct nexus *nexus)
{
	const struct map_record *record;
	const struct path *path;
	const char *lowest = "";

	list_for_each(path, &nexus->paths, node)
		if (path->map)
			lowest = lower_wwid(lowest, path->map->record);
	if (list_empty(&nexus->paths))
		list_for_each(record, &nexus->manager->maps->records, node)
			if (nexus_should_provide_path(nexus, record))
				lowest = lower_wwid(lowest, record);
	return lowest;
}

static bool is_recent(const struct finding *finding)
{
	const struct session *session = nexus_session(finding->nexus);
	const struct plane_session_timers timers =
		session ? session_timers(session)
			: finding->nexus->manager->setup.config->session.timers;
	const uint64_t notice_us = (timers.nop_interval_ms + timers.nop_timeout_ms) * 1000ULL;

	return wall_clock_us() < (finding->since_us ?: finding->nexus->since_us) + notice_us;
}

/* ---- reports ---- */

static struct problem_draft *add_shared_subnet(struct problem_list *list,
					       const struct finding *finding, const char *other)
{
	static const struct fault fault = { .code = -ETIMEDOUT, .cause = CAUSE_SHARED_SUBNET };
	struct problem_report report = problem_report_of(PROBLEM_INTERFACE,
							 finding->nexus->interface, &fault);

	report.since_us = finding->since_us;
	report.any_reason = true;
	return problem_add(list, &report,
			   "no portal responds through it, but %s in the same subnet works", other);
}

/* Many arrays also omit a portal while its controller restarts, so only the administrator knows. */
static bool is_retired(const struct finding *finding)
{
	const struct session *session = nexus_session(finding->nexus);

	return session && is_down(finding->nexus) &&
	       finding->diagnosis.symptom != SYMPTOM_INTERFACE && session->identity.all_portals &&
	       target_omits(session->target, &session->identity.address);
}

static struct problem_draft *add_finding(struct problem_list *list, const struct finding *finding)
{
	static const enum problem_kind kinds[SCOPE_COUNT] = {
		[SCOPE_SESSION] = PROBLEM_SESSION,       [SCOPE_PORTAL] = PROBLEM_PORTAL,
		[SCOPE_TARGET] = PROBLEM_TARGET,         [SCOPE_ARRAY] = PROBLEM_ARRAY,
		[SCOPE_PORT_GROUP] = PROBLEM_CONTROLLER, [SCOPE_CONTROLLER] = PROBLEM_CONTROLLER,
		[SCOPE_INTERFACE] = PROBLEM_INTERFACE,
	};
	const enum symptom symptom = finding->diagnosis.symptom;
	const enum scope scope = finding->diagnosis.scope;
	const struct session *session = nexus_session(finding->nexus);
	const char *reason = finding->fault.text;
	char object[ISCSI_NAME_SIZE] = "", hint[ISCSI_NAME_SIZE + ISCSI_ADDRESS_TEXT_SIZE + 120];
	struct problem_report report = problem_report_of(kinds[scope], object, &finding->fault);

	if (fault_is_shortage(&finding->fault))
		return problem_add_shortage(finding->nexus->manager, list, reason);
	if (scope == SCOPE_SESSION)
		snprintf(object, sizeof(object), "%u", finding->nexus->id);
	else
		snprintf(object, sizeof(object), "%.*s",
			 (int)strcspn(finding->diagnosis.objects[scope], " "),
			 finding->diagnosis.objects[scope]);
	report.since_us = finding->since_us;
	report.any_reason = true;
	if (symptom == SYMPTOM_LARGE_TRANSFERS_FAIL || symptom == SYMPTOM_SLOW) {
		const struct condition_row *row =
			&condition_rows[symptom == SYMPTOM_SLOW ? CONDITION_PATH_SLOW
								: CONDITION_TRANSFER_BLOCKED];

		report.cause = NULL;
		report.code = EUCLEAN;
		report.event = row->event;
		report.hint = row->hint;
	} else if (symptom == SYMPTOM_NO_RESPONSE && session &&
		   write_drain_follows_reset(session)) {
		reason =
			"the connection was closed; the target accepts logins, but old writes must finish first";
		report.hint =
			"the path returns after the write drain; check the target's log for the cause";
	} else if (is_retired(finding)) {
		snprintf(hint, sizeof(hint),
			 "the target no longer lists this portal; if that is permanent, run "
			 "`pathctl logout %s --portal %s --persistent`",
			 session->target->name, session->nexus.portal);
		report.hint = hint;
	} else if (scope == SCOPE_INTERFACE && symptom == SYMPTOM_NO_ROUTE) {
		reason = "no route to the portals";
	} else if (scope == SCOPE_INTERFACE && symptom == SYMPTOM_NO_RESPONSE) {
		const char *other = find_shared_subnet(session);

		if (other)
			return add_shared_subnet(list, finding, other);
		reason = "has a carrier, but no portal responds through it";
		report.hint =
			"check its switch, VLAN and firewall rules; if another interface is in "
			"the same subnet, run `pathctl doctor`";
	}
	return problem_add(list, &report, "%s", reason);
}

static struct session_findings *add_findings(struct problem_list *list, struct finding *all,
					     size_t count)
{
	cleanup(freep) struct diagnosis **sorted = memory_new_array(count, sizeof(*sorted));
	struct session_findings *findings = memory_new(sizeof(*findings));

	for (size_t i = 0; i < count; i++) {
		explain_stalled_disk(&all[i], all, count);
		explain_by_other_login(&all[i], all, count);
		find_port_group(&all[i]);
		all[i].diagnosis.objects[SCOPE_ARRAY] = find_lowest_wwid(all[i].nexus);
		all[i].diagnosis.is_recent = is_recent(&all[i]);
		sorted[i] = &all[i].diagnosis;
	}
	diagnose(sorted, count);
	for (size_t i = 0; i < count; i++)
		if (all[i].diagnosis.symptom != SYMPTOM_NONE) {
			findings->by_id[all[i].nexus->id] = add_finding(list, &all[i]);
			findings->flaps[all[i].nexus->id] =
				all[i].diagnosis.symptom >= SYMPTOM_CARRIER_FLAPS &&
				all[i].diagnosis.symptom <= SYMPTOM_FLAPS;
			problem_add_nexus(findings->by_id[all[i].nexus->id], all[i].nexus);
		}
	return findings;
}

struct session_findings *session_problems_add(struct manager *manager, struct problem_list *list,
					      bool any_slow_path)
{
	cleanup(freep) struct finding *all = memory_new_array(list_count(&manager->maps->nexuses),
							      sizeof(*all));
	bool any_symptom = false;
	struct nexus *nexus;
	size_t count = 0;

	list_for_each(nexus, &manager->maps->nexuses, node) {
		struct session *session = nexus_session(nexus);

		if (is_first_attempt_of_command(session))
			continue;
		if (!is_down(nexus) || is_expected(nexus)) {
			all[count].nexus = nexus;
			observe(&all[count], all, any_slow_path);
			any_symptom |= all[count++].diagnosis.symptom != SYMPTOM_NONE;
		} else if (session && fault_is_shortage(&session->retry.fault)) {
			problem_add_shortage(manager, list, session->retry.fault.text);
		} else if (session && login_needs_acknowledgement(session)) {
			add_never_responded(list, session);
		}
	}
	return any_symptom ? add_findings(list, all, count) : NULL;
}
