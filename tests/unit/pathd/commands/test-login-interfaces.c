/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Tests of the routes to a target: sessions bound to interfaces, and portals that this host cannot
 * reach. The fixture's portals are on the loopback interface.
 */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "base/array.h"
#include "unit/pathd/manager/manager-fixture-checks.h"
#include "pathd/cause.h"
#include "store/store.h"

#define MISSING "gone0"
#define UNREACHABLE_PORTAL \
	"224.0.0.1:3260" /* TCP connects to a multicast address fail with ENETUNREACH */

static const char *const loopback[] = { "lo" };
static const char *const both[] = { "lo", MISSING };
static const struct manager_login_options bound = {
	.persistent = true,
	.from = loopback,
	.from_count = 1,
};
static const struct manager_login_options bound_to_both = {
	.persistent = true,
	.from = both,
	.from_count = 2,
};

static struct fixture_command_result log_in(struct fixture *fixture,
					    const struct manager_login_options *options)
{
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);

	assert_int_equal(manager_login(fixture->manager, FIXTURE_TARGET, NULL, 0, options, &reply,
				       NULL),
			 0);
	fixture_wait(fixture, &result);
	return result;
}

static const struct manager_login_options persistent = { .persistent = true };

/* Add the target with the fixture's first portal and, unless it is NULL, the portal @other. */
static void add_portals(struct fixture *fixture, const char *other)
{
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);
	const struct manager_login_options transient = { .transient = true };
	char text[32];
	const char *names[] = { fixture_portal_name(fixture, 0, text), other };

	assert_int_equal(manager_target_add(fixture->manager, FIXTURE_TARGET, names, other ? 2 : 1,
					    other ? &transient : NULL, &reply, NULL),
			 0);
	fixture_wait(fixture, &result);
	assert_int_equal(result.code, 0);
}

/** Summary of the sessions that are bound to interface ->from ("": the unbound ones). */
struct bound_count {
	struct fixture *fixture;
	const char *from;
	size_t sessions;
	size_t up;
	char isid[16]; /* of the last session */
	char error[FAULT_TEXT_MAX];
};

static void count_bound(struct bound_count *count, uint32_t id)
{
	struct fixture *fixture = count->fixture;

	if (!*fixture_session_field(fixture, id, "id") ||
	    strcmp(fixture_session_field(fixture, id, "from"), count->from) != 0)
		return;
	count->sessions++;
	strcpy(count->isid, fixture_session_field(fixture, id, "isid"));
	snprintf(count->error, sizeof(count->error), "%s",
		 fixture_session_field(fixture, id, "last_error"));
	if (strcmp(fixture_session_field(fixture, id, "state"), "up") != 0)
		return;
	count->up++;
	assert_string_equal(fixture_session_field(fixture, id, "interface"), "lo");
}

static struct bound_count bound_to(struct fixture *fixture, const char *from)
{
	struct bound_count count = { .fixture = fixture, .from = from };

	for (uint32_t id = 0; id < FIXTURE_SESSIONS; id++)
		count_bound(&count, id);
	return count;
}

static bool has_one_up(struct fixture *fixture)
{
	return status_of(fixture).sessions_up == 1;
}

static bool reports_missing_interface(struct fixture *fixture)
{
	return strstr(bound_to(fixture, MISSING).error, MISSING);
}

static bool has_none_up(struct fixture *fixture)
{
	return status_of(fixture).sessions_up == 0;
}

static void each_interface_has_a_session(void **state)
{
	struct fixture *fixture = *state;
	struct fixture_command_result result;
	struct bound_count before;
	struct bound_count missing;

	add_portals(fixture, NULL);
	result = log_in(fixture, &bound_to_both);
	assert_int_equal(result.parts, 2);
	assert_int_equal(result.failed_parts, 1);
	assert_int_equal(result.cause, CAUSE_INTERFACE_NOT_FOUND);
	assert_non_null(strstr(result.text, MISSING));
	before = bound_to(fixture, "lo");
	missing = bound_to(fixture, MISSING);
	assert_int_equal(before.up, 1);
	assert_int_equal(missing.sessions, 1);
	assert_int_equal(missing.up, 0);
	assert_string_not_equal(before.isid, missing.isid);

	/* After a restart, each session keeps its interface and its ISID. */
	fixture_restart(fixture);
	fixture_run(fixture, has_one_up);
	fixture_run(fixture, reports_missing_interface);
	assert_string_equal(bound_to(fixture, "lo").isid, before.isid);
	assert_string_equal(bound_to(fixture, MISSING).isid, missing.isid);
	assert_int_equal(bound_to(fixture, MISSING).up, 0);
}

static void remove_persistent(struct fixture *fixture, const char *from)
{
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);
	char text[32];

	assert_int_equal(manager_persistent_remove(fixture->manager, FIXTURE_TARGET,
						   fixture_portal_name(fixture, 0, text), from,
						   &reply, NULL),
			 0);
	fixture_wait(fixture, &result);
}

static void persistent_login_is_removed_per_interface(void **state)
{
	struct fixture *fixture = *state;

	add_portals(fixture, NULL);
	log_in(fixture, &bound_to_both);
	assert_int_equal(status_of(fixture).persistents, 2);
	remove_persistent(fixture, MISSING);
	assert_int_equal(status_of(fixture).persistents, 1);
	remove_persistent(fixture, MISSING);
	assert_int_equal(status_of(fixture).persistents, 1);
	remove_persistent(fixture, "lo");
	assert_int_equal(status_of(fixture).persistents, 0);
}

static void login_without_interfaces_uses_the_stored_ones(void **state)
{
	const struct manager_session_selector which = { .target = FIXTURE_TARGET };
	struct fixture *fixture = *state;
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);

	add_portals(fixture, NULL);
	log_in(fixture, &bound_to_both);
	assert_int_equal(manager_logout(fixture->manager, &which, false, &reply, NULL), 0);
	fixture_wait(fixture, &result);
	assert_int_equal(status_of(fixture).sessions, 0);
	result = log_in(fixture, NULL);
	assert_int_equal(result.parts, 2);
	assert_int_equal(result.cause, CAUSE_INTERFACE_NOT_FOUND);
	assert_non_null(strstr(result.text, MISSING));
	assert_int_equal(bound_to(fixture, "lo").up, 1);
	assert_int_equal(bound_to(fixture, "").sessions, 0);
}

/* The session already uses that interface, so it is not disconnected. */
static void unbound_session_is_bound_without_reconnect(void **state)
{
	struct fixture *fixture = *state;
	struct bound_count before;

	add_portals(fixture, NULL);
	log_in(fixture, &persistent);
	before = bound_to(fixture, "");
	assert_int_equal(before.up, 1);
	assert_int_equal(log_in(fixture, &bound).code, 0);
	assert_int_equal(status_of(fixture).sessions, 1);
	assert_int_equal(fixture->portals[0].logins, 1);
	assert_int_equal(bound_to(fixture, "lo").up, 1);
	fixture_restart(fixture);
	fixture_run(fixture, has_one_up);
	assert_int_equal(status_of(fixture).sessions, 1);
	assert_string_equal(bound_to(fixture, "lo").isid, before.isid);
}

/* Otherwise both sessions would permanently use the same interface. */
static void lost_unbound_session_stays_unbound(void **state)
{
	static const char *const missing[] = { MISSING };
	const struct manager_login_options bound_elsewhere = {
		.persistent = true,
		.from = missing,
		.from_count = 1,
	};
	struct fixture *fixture = *state;

	add_portals(fixture, NULL);
	log_in(fixture, &persistent);
	log_in(fixture, &bound_elsewhere);
	assert_int_equal(status_of(fixture).sessions, 2);
	fixture->portals[0].behavior = FIXTURE_REFUSES;
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	fixture_run(fixture, has_none_up);
	log_in(fixture, NULL);
	assert_int_equal(status_of(fixture).sessions, 2);
	assert_int_equal(bound_to(fixture, "").sessions, 1);
	assert_int_equal(bound_to(fixture, MISSING).sessions, 1);
}

static void source_address_selects_its_interface(void **state)
{
	static const char *const address[] = { "127.0.0.1" };
	const struct manager_login_options by_address = { .from = address, .from_count = 1 };
	struct fixture *fixture = *state;

	add_portals(fixture, NULL);
	log_in(fixture, &bound);
	assert_int_equal(log_in(fixture, &by_address).code, 0);
	assert_int_equal(status_of(fixture).sessions, 1);
}

static void an_interface_that_is_named_twice_has_one_session(void **state)
{
	static const char *const twice[] = { "lo", "127.0.0.1" };
	const struct manager_login_options by_both = { .persistent = true,
						       .from = twice,
						       .from_count = 2 };
	struct fixture *fixture = *state;

	add_portals(fixture, NULL);
	assert_int_equal(log_in(fixture, &by_both).code, 0);
	assert_int_equal(status_of(fixture).sessions, 1);
	assert_int_equal(status_of(fixture).persistents, 1);
}

/* No interface is on the portal's subnet, so the routing table decides. */
static void from_all_creates_one_session_for_routed_portal(void **state)
{
	static const char *const all[] = { "all" };
	const struct manager_login_options by_all = { .from = all, .from_count = 1 };
	struct fixture *fixture = *state;

	add_portals(fixture, NULL);
	assert_int_equal(log_in(fixture, &by_all).code, 0);
	assert_int_equal(bound_to(fixture, "").up, 1);
	assert_int_equal(status_of(fixture).sessions, 1);
}

static void invalid_interface_name_is_refused(void **state)
{
	static const char *const invalid[] = { "eth 0" };
	const struct manager_login_options options = { .from = invalid, .from_count = 1 };
	struct fixture *fixture = *state;
	struct fault fault = { 0 };

	add_portals(fixture, NULL);
	assert_int_equal(manager_login(fixture->manager, FIXTURE_TARGET, NULL, 0, &options, NULL,
				       &fault),
			 -EINVAL);
	assert_non_null(strstr(fault.text, "eth 0"));
	assert_int_equal(status_of(fixture).sessions, 0);
}

/* ---- unreachable portals ---- */

static void link_local_portal_without_zone_is_skipped(void **state)
{
	struct fixture *fixture = *state;
	struct fixture_command_result result;

	add_portals(fixture, "[fe80::1]:3260");
	result = log_in(fixture, &persistent);
	assert_int_equal(result.code, 0);
	assert_int_equal(result.parts, 2);
	assert_int_equal(status_of(fixture).sessions, 1);
	assert_int_equal(status_of(fixture).persistents, 1);
}

static void never_reached_portal_is_not_reported_as_missing(void **state)
{
	struct fixture *fixture = *state;
	struct fixture_command_result result;

	add_portals(fixture, UNREACHABLE_PORTAL);
	result = log_in(fixture, &persistent);
	assert_int_equal(result.code, 0);
	assert_int_equal(result.parts, 2);
	assert_int_equal(status_of(fixture).sessions, 2); /* it keeps retrying */
	assert_int_equal(reported_sessions(fixture), 0);
	fixture_run(fixture, NULL);
	assert_int_equal(status_of(fixture).maps_ok, 1); /* no path is reported as missing */
	fixture_restart(fixture);
	fixture_run(fixture, has_one_up);
	assert_int_equal(status_of(fixture).sessions, 2);
	assert_int_equal(reported_sessions(fixture), 0);
	/* The first portal was reachable before, so its failure is reported. */
	fixture->portals[0].behavior = FIXTURE_REFUSES;
	fixture_restart(fixture);
	fixture_run(fixture, NULL);
	assert_int_equal(reported_sessions(fixture), 2);
}

static void explicitly_given_portal_is_reported_as_missing(void **state)
{
	const char *const named[] = { UNREACHABLE_PORTAL };
	struct fixture *fixture = *state;
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);

	add_portals(fixture, UNREACHABLE_PORTAL);
	log_in(fixture, NULL);
	/* not retried, because it is not persistent */
	assert_int_equal(status_of(fixture).sessions, 1);
	assert_int_equal(manager_login(fixture->manager, FIXTURE_TARGET, named, 1, &persistent,
				       &reply, NULL),
			 0);
	fixture_wait(fixture, &result);
	assert_int_equal(result.code, -ENETUNREACH);
	assert_int_equal(reported_sessions(fixture), 1);
}

static void login_fails_if_no_portal_accepts_it(void **state)
{
	struct fixture *fixture = *state;

	fixture->portals[0].behavior = FIXTURE_DENIES;
	add_portals(fixture, UNREACHABLE_PORTAL);
	assert_int_equal(log_in(fixture, NULL).code, -EACCES);
	assert_int_equal(status_of(fixture).sessions, 0);
}

/* The target's own name for its interface (the IPv6 zone) has no meaning on this host. */
static void link_local_portal_uses_zone_of_discovery_portal(void **state)
{
	static const struct {
		const char *requested;
		const char *message;
		const char *portal;
		bool usable;
	} rows[] = {
		{ "fe80::1%lo", "fe80::2", "[fe80::2%lo]:3260", true },
		{ "fe80::1%lo", "fe80::2%enp9", "[fe80::2%lo]:3260", true },
		{ "10.0.0.1", "fe80::2%enp9", "[fe80::2]:3260", false },
		{ "10.0.0.1", "127.0.0.1", "127.0.0.1:3260", false },
		{ "127.0.0.1", "127.0.0.2", "127.0.0.2:3260", true },
		{ "10.0.0.1", "fd00::2", "[fd00::2]:3260", true },
	};
	struct fixture *fixture = *state;

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct store_change portal = { .op = STORE_PUT, .table = &store_portals };
		struct store_change change = { .op = STORE_PUT, .table = &store_discovered };
		const char *obstacle;

		strcpy(portal.portal.address.host, rows[i].requested);
		portal.portal.address.port = 3260;
		change.discovered.portal = portal.portal.address;
		change.discovered.address = portal.portal.address;
		strcpy(change.discovered.address.host, rows[i].message);
		strcpy(change.discovered.target_name, FIXTURE_TARGET);
		fixture_store(fixture, &portal);
		fixture_store(fixture, &change);
		fixture_restart(fixture);
		assert_string_equal(fixture_json_field(manager_describe_targets(fixture->manager,
										NULL),
						       "/0/portals/0/portal"),
				    rows[i].portal);
		obstacle = fixture_json_field(manager_describe_targets(fixture->manager, NULL),
					      "/0/portals/0/unusable_reason");
		assert_int_equal(*obstacle == '\0', rows[i].usable);
		portal.op = STORE_DELETE;
		change.op = STORE_CLEAR;
		fixture_store(fixture, &portal);
		fixture_store(fixture, &change);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		ROW(each_interface_has_a_session),
		ROW(persistent_login_is_removed_per_interface),
		ROW(login_without_interfaces_uses_the_stored_ones),
		ROW(unbound_session_is_bound_without_reconnect),
		ROW(lost_unbound_session_stays_unbound),
		ROW(source_address_selects_its_interface),
		ROW(an_interface_that_is_named_twice_has_one_session),
		ROW(from_all_creates_one_session_for_routed_portal),
		ROW(invalid_interface_name_is_refused),
		ROW(link_local_portal_without_zone_is_skipped),
		ROW(never_reached_portal_is_not_reported_as_missing),
		ROW(explicitly_given_portal_is_reported_as_missing),
		ROW(login_fails_if_no_portal_accepts_it),
		ROW(link_local_portal_uses_zone_of_discovery_portal),
	};

	return cmocka_run_group_tests_name("manager login interfaces", tests, NULL, NULL);
}
