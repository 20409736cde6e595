/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The conditions under which a logout is refused, with both data planes. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "unit/pathd/manager/manager-fixture-planes.h"
#include "pathd/cause.h"

/* Returns the error code of the logout, whether it is reported immediately or in the reply. */
static int log_out(struct fixture *fixture, struct manager_session_selector which, bool force,
		   enum cause *cause)
{
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);
	struct fault fault = { 0 };

	if (manager_logout(fixture->manager, &which, force, &reply, &fault) < 0) {
		*cause = fault.cause;
		return fault.code;
	}
	fixture_wait(fixture, &result);
	*cause = result.cause;
	return result.code;
}

static struct manager_session_selector session(uint32_t id)
{
	return (struct manager_session_selector){ .has_session = true, .session_id = id };
}

static void start_outage(struct fixture *fixture, uint32_t users)
{
	fixture->portals_listed = 2;
	fixture_log_in(fixture, NULL);
	fixture->kernel.users = users;
	fixture->events->map_clients(fixture->manager, fixture_map(fixture, NULL)->id, users);
	take_down(fixture, 1);
	take_down(fixture, 2);
}

static void logout_of_a_used_map_during_an_outage_needs_force(void **state)
{
	const struct manager_session_selector target = { .target = FIXTURE_TARGET };
	const struct manager_session_selector all = { .all = true };
	struct fixture *fixture = *state;
	enum cause cause;

	start_outage(fixture, 1);
	assert_int_equal(log_out(fixture, target, false, &cause), -EBUSY);
	assert_int_equal(cause, CAUSE_LAST_SESSION);
	assert_int_equal(log_out(fixture, all, false, &cause), -EBUSY);
	assert_int_equal(status_of(fixture).sessions, 2);
	assert_int_equal(log_out(fixture, target, true, &cause), 0);
	assert_int_equal(status_of(fixture).sessions, 0);
}

static void only_the_last_session_needs_force_during_an_outage(void **state)
{
	struct fixture *fixture = *state;
	enum cause cause;

	start_outage(fixture, 1);
	assert_int_equal(log_out(fixture, session(1), false, &cause), 0);
	assert_int_equal(log_out(fixture, session(2), false, &cause), -EBUSY);
	assert_int_equal(cause, CAUSE_LAST_SESSION);
	assert_int_equal(status_of(fixture).sessions, 1);
}

static void logout_of_an_unused_map_during_an_outage_succeeds(void **state)
{
	const struct manager_session_selector target = { .target = FIXTURE_TARGET };
	struct fixture *fixture = *state;
	enum cause cause;

	start_outage(fixture, 0);
	assert_int_equal(log_out(fixture, target, false, &cause), 0);
	assert_int_equal(status_of(fixture).sessions, 0);
}

static void logout_of_a_session_that_never_existed_fails(void **state)
{
	enum cause cause;

	assert_int_equal(log_out(*state, session(9), false, &cause), -ENOENT);
	assert_int_equal(cause, CAUSE_SESSION_NOT_FOUND);
}

static void repeated_logout_succeeds_even_after_a_restart(void **state)
{
	struct fixture *fixture = *state;
	enum cause cause;

	fixture_log_in(fixture, NULL);
	assert_int_equal(log_out(fixture, session(2), false, &cause), 0);
	assert_int_equal(log_out(fixture, session(2), false, &cause), 0);
	fixture_restart(fixture);
	assert_int_equal(log_out(fixture, session(2), false, &cause), 0);
}

static void repeated_logout_of_a_session_that_never_logged_in_succeeds(void **state)
{
	const struct manager_login_options options = { .persistent = true };
	char portal[32];
	struct fixture *fixture = *state;
	struct fixture_command_result result;
	struct manager_reply reply = fixture_reply(&result);
	enum cause cause;

	fixture->portals[1].behavior = FIXTURE_REFUSES;
	assert_int_equal(manager_portal_add(fixture->manager,
					    fixture_portal_name(fixture, 0, portal), NULL, &reply,
					    NULL),
			 0);
	fixture_wait(fixture, &result);
	reply = fixture_reply(&result);
	assert_int_equal(manager_login(fixture->manager, FIXTURE_TARGET, NULL, 0, &options, &reply,
				       NULL),
			 0);
	fixture_wait(fixture, &result);
	assert_int_equal(log_out(fixture, session(2), false, &cause), 0);
	assert_int_equal(log_out(fixture, session(2), false, &cause), 0);
}

static void set_users(struct fixture *fixture, uint32_t users)
{
	fixture->events->map_clients(fixture->manager, fixture_map(fixture, NULL)->id, users);
}

static void logout_succeeds_if_a_disconnect_is_reported_late(void **state)
{
	const struct manager_session_selector target = { .target = FIXTURE_TARGET };
	struct fixture *fixture = *state;
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);

	fixture_log_in(fixture, NULL);
	set_users(fixture, 1);
	assert_int_equal(manager_logout(fixture->manager, &target, false, &reply, NULL), 0);
	set_users(fixture, 0);
	fixture_wait(fixture, &result);
	assert_int_equal(result.code, 0);
	assert_int_equal(status_of(fixture).sessions, 0);
}

static void detach_succeeds_if_a_disconnect_is_reported_late(void **state)
{
	const struct manager_lun lun = { .map = "mpath0" };
	struct fixture *fixture = *state;
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);

	fixture_log_in(fixture, NULL);
	set_users(fixture, 1);
	assert_int_equal(manager_lun_detach(fixture->manager, &lun, false, 30000, &reply, NULL), 0);
	set_users(fixture, 0);
	fixture_wait(fixture, &result);
	assert_int_equal(result.code, 0);
	assert_int_equal(status_of(fixture).maps, 0);
}

static void logout_waits_for_a_slow_count_of_users(void **state)
{
	const struct manager_session_selector target = { .target = FIXTURE_TARGET };
	struct fixture *fixture = *state;
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);

	fixture_log_in(fixture, NULL);
	fixture->kernel.user_checks_hang = true;
	assert_int_equal(manager_logout(fixture->manager, &target, false, &reply, NULL), 0);
	run_ms(fixture, 9000);
	fixture->kernel.user_checks_hang = false;
	fixture_wait(fixture, &result);
	assert_int_equal(result.code, 0);
}

static void map_removal_succeeds_if_a_disconnect_is_reported_late(void **state)
{
	struct fixture *fixture = *state;
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);

	fixture_log_in(fixture, NULL);
	set_users(fixture, 1);
	assert_int_equal(manager_map_remove(fixture->manager, "mpath0", false, &reply, NULL), 0);
	set_users(fixture, 0);
	fixture_wait(fixture, &result);
	assert_int_equal(result.code, 0);
	assert_null(fixture_map(fixture, NULL));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		BOTH_PLANES(logout_of_a_used_map_during_an_outage_needs_force),
		BOTH_PLANES(only_the_last_session_needs_force_during_an_outage),
		BOTH_PLANES(logout_of_an_unused_map_during_an_outage_succeeds),
		ENGINE_ROW(logout_succeeds_if_a_disconnect_is_reported_late),
		ENGINE_ROW(detach_succeeds_if_a_disconnect_is_reported_late),
		KERNEL_ROW(logout_waits_for_a_slow_count_of_users),
		ENGINE_ROW(map_removal_succeeds_if_a_disconnect_is_reported_late),
		ENGINE_ROW(logout_of_a_session_that_never_existed_fails),
		ENGINE_ROW(repeated_logout_succeeds_even_after_a_restart),
		ENGINE_ROW(repeated_logout_of_a_session_that_never_logged_in_succeeds),
	};

	return cmocka_run_group_tests_name("manager logout", tests, NULL, NULL);
}
