/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Logins that follow the portals of their target, and logins that must not. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#include "unit/pathd/manager/manager-fixture-planes.h"

#define UNREACHABLE "224.0.0.1:3260" /* a TCP connect fails with ENETUNREACH */
#define DECLARED "[login " FIXTURE_TARGET "]\n"

/* Runs a command, which takes &reply, and expects it to succeed. */
#define SUCCEEDS(fixture, call)                                            \
	do {                                                               \
		struct fixture_command_result result;                      \
		const struct manager_reply reply = fixture_reply(&result); \
                                                                           \
		assert_int_equal(call, 0);                                 \
		fixture_wait(fixture, &result);                            \
		assert_int_equal(result.code, 0);                          \
		fixture_run(fixture, NULL);                                \
	} while (0)

static void run_for(struct fixture *fixture, unsigned int seconds)
{
	while (seconds-- > 0) {
		const uint64_t end_us = now_us(fixture) + 1000000;

		RUN_UNTIL(fixture, now_us(fixture) >= end_us);
	}
}

/* Portal 0 serves only discovery. The target lists the portals in @mask. */
static void list_portals(struct fixture *fixture, unsigned int mask)
{
	for (unsigned int i = 0; i < FIXTURE_PORTALS; i++)
		fixture->portals[i].listed_as = mask >> i & 1 ? NULL : "";
}

static void discover(struct fixture *fixture)
{
	char portal[32];

	fixture_portal_name(fixture, 0, portal);
	SUCCEEDS(fixture, manager_portal_add(fixture->manager, portal, NULL, &reply, NULL));
}

static void refresh(struct fixture *fixture, unsigned int mask)
{
	list_portals(fixture, mask);
	SUCCEEDS(fixture, manager_portal_refresh(fixture->manager, NULL, &reply, NULL));
}

static void log_in_to_all(struct fixture *fixture, const struct manager_login_options *options)
{
	SUCCEEDS(fixture,
		 manager_login(fixture->manager, FIXTURE_TARGET, NULL, 0, options, &reply, NULL));
}

static void start_with(struct fixture *fixture, unsigned int mask,
		       const struct manager_login_options *options)
{
	list_portals(fixture, mask);
	discover(fixture);
	log_in_to_all(fixture, options);
}

static void declare(struct fixture *fixture)
{
	discover(fixture);
	configure(fixture, DECLARED);
	SUCCEEDS(fixture, (manager_apply_config(fixture->manager, NULL, &reply), 0));
}

static void log_out(struct fixture *fixture, unsigned int portal)
{
	char name[32];
	const struct manager_session_selector which = {
		.portal = fixture_portal_name(fixture, portal, name),
	};

	SUCCEEDS(fixture, manager_logout(fixture->manager, &which, false, &reply, NULL));
}

/* Fails session 1, which uses portal 1. The target then lists the portals in @mask. */
static void lose_portal_1(struct fixture *fixture, unsigned int mask)
{
	list_portals(fixture, mask);
	fixture->portals[1].behavior = FIXTURE_REFUSES;
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
}

static void assert_logins(struct fixture *fixture, size_t sessions, size_t stored, size_t usable)
{
	RUN_UNTIL(fixture, status_of(fixture).sessions == sessions &&
				   status_of(fixture).persistents == stored &&
				   published_paths(fixture) == usable);
}

static void use_default_identity(struct fixture *fixture)
{
	fixture->luns[0].unregistered = true;
	fixture->luns[0].t10 = "IET     00010001";
}

/* ---- new and changed addresses ---- */

static void new_portal_gets_the_settings_of_the_login(void **state)
{
	static const char *const loopback[] = { "lo" };
	const struct manager_login_options options = {
		.sessions = 2,
		.from = loopback,
		.from_count = 1,
		.values = LOGIN_ONE(PATH_TIMEOUT, 7000),
	};
	struct fixture *fixture = *state;

	start_with(fixture, 0x2, &options);
	fixture_restart(fixture);
	refresh(fixture, 0x6);
	assert_logins(fixture, 4, 0, 4);
	assert_string_equal(fixture_session_field(fixture, 4, "from"), "lo");
	assert_int_equal(fixture->sessions[4].path_timeout_ms, 7000);
	assert_int_equal(events_named(fixture, "target-portal-added"), 1);
}

static void invalid_target_name_raises_an_event(void **state)
{
	struct fixture *fixture = *state;

	start_with(fixture, 0x2, NULL);
	assert_int_equal(events_named(fixture, "discovery-entry-invalid"), 0);
	fixture->spelling = "iqn.2026-01.org.example:a\tb";
	refresh(fixture, 0x2);
	assert_int_equal(events_named(fixture, "discovery-entry-invalid"), 1);
}

static void assert_follows_move(struct fixture *fixture)
{
	lose_portal_1(fixture, 0x4);
	RUN_UNTIL(fixture, events_named(fixture, "target-portal-replaced") == 1);
	assert_logins(fixture, 1, 1, 1);
	assert_memory_not_equal(fixture->sessions[1].isid, fixture->sessions[2].isid, 6);
	reboot(fixture);
	RUN_UNTIL(fixture, has_one_up(fixture));
	run_for(fixture, 1);
	assert_logins(fixture, 1, 1, 1);
}

static void moved_portal_is_replaced(void **state)
{
	start_with(*state, 0x2, &persistent);
	assert_follows_move(*state);
}

static void moved_portal_of_a_declared_login_is_replaced(void **state)
{
	list_portals(*state, 0x2);
	declare(*state);
	assert_follows_move(*state);
}

static void other_portal_reports_the_move_if_the_discovery_address_is_gone(void **state)
{
	struct fixture *fixture = *state;

	start_with(fixture, 0x6, &persistent);
	fixture->portals[0].behavior = FIXTURE_REFUSES;
	lose_portal_1(fixture, 0xc);
	RUN_UNTIL(fixture, events_named(fixture, "target-portal-replaced") == 1);
	assert_logins(fixture, 2, 2, 2);
}

static void status_names_the_removal_of_an_unlisted_portal(void **state)
{
	struct fixture *fixture = *state;
	char portal[32];

	list_portals(fixture, 0x6);
	declare(fixture);
	lose_portal_1(fixture, 0x4);
	run_for(fixture, 20);
	assert_non_null(strstr(problem_field(fixture, 0, "hint"), "no longer lists this portal"));
	SUCCEEDS(fixture, manager_persistent_remove(fixture->manager, FIXTURE_TARGET,
						    fixture_portal_name(fixture, 1, portal), NULL,
						    &reply, NULL));
	log_out(fixture, 1);
	SUCCEEDS(fixture, (manager_apply_config(fixture->manager, NULL, &reply), 0));
	assert_logins(fixture, 1, 1, 1);
	assert_int_equal(problem_count(fixture), 0);
}

static void portal_that_is_only_missing_is_kept(void **state)
{
	struct fixture *fixture = *state;

	start_with(fixture, 0x2, &persistent);
	refresh(fixture, 0x6);
	fixture->portals[3].tag = 2;
	lose_portal_1(fixture, 0xc);
	run_for(fixture, 25);
	assert_logins(fixture, 3, 3, 2);
	assert_int_equal(events_named(fixture, "target-portal-replaced"), 0);
}

static void old_portal_is_kept_if_the_new_one_has_other_luns(void **state)
{
	struct fixture *fixture = *state;

	start_with(fixture, 0x2, &persistent);
	fixture->views[2].hidden_luns = 1;
	lose_portal_1(fixture, 0x4);
	run_for(fixture, 25);
	assert_logins(fixture, 2, 2, 0);
}

static void discovery_is_repeated_only_in_an_outage_and_backs_off(void **state)
{
	struct fixture *fixture = *state;

	start_with(fixture, 0x6, &persistent);
	run_for(fixture, 60);
	lose_portal_1(fixture, 0x6);
	run_for(fixture, 4);
	assert_int_equal(fixture->portals[0].discoveries, 1);
	run_for(fixture, 116);
	assert_in_range(fixture->portals[0].discoveries, 8, 14);
	fixture->portals[0].behavior = FIXTURE_REFUSES;
	run_for(fixture, 60);
	assert_true(fixture->portals[0].refusals > 0);
	assert_string_equal(fixture_json_field(manager_describe_portals(fixture->manager),
					       "/0/state"),
			    "ok");
}

/* ---- portals that must not be added ---- */

static void login_that_named_its_portal_gets_no_others(void **state)
{
	struct fixture *fixture = *state;
	char name[32];
	const char *const named[] = { fixture_portal_name(fixture, 1, name) };

	list_portals(fixture, 0x2);
	discover(fixture);
	SUCCEEDS(fixture, manager_login(fixture->manager, FIXTURE_TARGET, named, 1, &persistent,
					&reply, NULL));
	lose_portal_1(fixture, 0x4);
	run_for(fixture, 15);
	assert_int_equal(fixture->portals[0].discoveries, 1);
	refresh(fixture, 0xc);
	fixture_restart(fixture);
	run_for(fixture, 15);
	assert_int_equal(status_of(fixture).sessions, 1);
}

static void removed_portal_stays_removed(void **state)
{
	struct fixture *fixture = *state;

	start_with(fixture, 0x6, NULL);
	log_out(fixture, 2);
	fixture_restart(fixture);
	refresh(fixture, 0x2);
	refresh(fixture, 0xe);
	assert_logins(fixture, 2, 0, 2);
	assert_int_equal(fixture->portals[2].logins, 1);
}

static void discovery_does_not_undo_the_logout_of_a_declared_login(void **state)
{
	struct fixture *fixture = *state;

	list_portals(fixture, 0x6);
	declare(fixture);
	log_out(fixture, 2);
	lose_portal_1(fixture, 0x6);
	RUN_UNTIL(fixture, fixture->portals[0].discoveries == 3);
	assert_int_equal(status_of(fixture).sessions, 1);
}

static void portal_that_returns_just_after_a_discovery_is_listed_again(void **state)
{
	struct fixture *fixture = *state;

	start_with(fixture, 0x6, NULL);
	lose_portal_1(fixture, 0x4);
	RUN_UNTIL(fixture, fixture->portals[0].discoveries == 2);
	list_portals(fixture, 0x6);
	fixture->portals[1].behavior = FIXTURE_PORTAL_ACCEPTS;
	run_for(fixture, 20);
	log_out(fixture, 1);
	log_in_to_all(fixture, NULL);
	assert_int_equal(status_of(fixture).sessions_up, 2);
}

/* ---- trust ---- */

static void assert_needs_confirmation(struct fixture *fixture)
{
	lose_portal_1(fixture, 0x4);
	RUN_UNTIL(fixture, refusals_of(fixture).count == 1);
	run_for(fixture, 15);
	assert_logins(fixture, 2, 2, 0);
	reboot(fixture);
	RUN_UNTIL(fixture, refusals_of(fixture).count == 1);
	run_for(fixture, 1);
	assert_int_equal(published_paths(fixture), 0);
	log_in_to_all(fixture, NULL);
	RUN_UNTIL(fixture, refusals_of(fixture).count == 0 && published_paths(fixture) == 1);
	reboot(fixture);
	RUN_UNTIL(fixture, status_of(fixture).paths_usable == 1);
}

static void default_identity_at_a_new_address_needs_confirmation(void **state)
{
	use_default_identity(*state);
	start_with(*state, 0x2, &persistent);
	assert_needs_confirmation(*state);
}

static void declared_login_needs_the_same_confirmation(void **state)
{
	use_default_identity(*state);
	list_portals(*state, 0x2);
	declare(*state);
	assert_needs_confirmation(*state);
}

static void one_way_chap_does_not_confirm_a_new_address(void **state)
{
	static const struct secret secret = { .length = 16, .bytes = "initiator-secret" };
	const struct manager_login_options chap = {
		.has_auth = true,
		.auth = STORE_AUTH_CHAP,
		.secret = &secret,
	};
	struct fixture *fixture = *state;

	use_default_identity(fixture);
	start_with(fixture, 0x2, &chap);
	refresh(fixture, 0x6);
	RUN_UNTIL(fixture, refusals_of(fixture).count == 1);
	assert_int_equal(fixture_count_chap(fixture), 2);
	assert_int_equal(published_paths(fixture), 1);
}

static void portal_that_the_administrator_adds_needs_no_confirmation(void **state)
{
	struct fixture *fixture = *state;
	char portal[32];

	use_default_identity(fixture);
	start_with(fixture, 0x2, NULL);
	list_portals(fixture, 0x6);
	fixture_portal_name(fixture, 3, portal);
	SUCCEEDS(fixture, manager_portal_add(fixture->manager, portal, NULL, &reply, NULL));
	assert_logins(fixture, 2, 0, 2);
}

/* ---- NAT ---- */

static void hide_behind_nat(struct fixture *fixture)
{
	list_portals(fixture, 0);
	fixture->portals[0].listed_as = UNREACHABLE;
}

static void login_falls_back_to_the_discovery_address(void **state)
{
	struct fixture *fixture = *state;

	hide_behind_nat(fixture);
	discover(fixture);
	log_in_to_all(fixture, NULL);
	assert_logins(fixture, 1, 0, 1);
	fixture->portals[0].listed_as = "224.0.0.2:3260";
	SUCCEEDS(fixture, manager_portal_refresh(fixture->manager, NULL, &reply, NULL));
	assert_int_equal(status_of(fixture).sessions, 1);
}

static void login_falls_back_if_no_reported_address_is_usable(void **state)
{
	struct fixture *fixture = *state;

	list_portals(fixture, 0);
	fixture->portals[0].listed_as = "[fe80::1]:3260";
	discover(fixture);
	log_in_to_all(fixture, NULL);
	assert_logins(fixture, 1, 0, 1);
}

static void declared_login_falls_back_to_the_discovery_address(void **state)
{
	struct fixture *fixture = *state;

	hide_behind_nat(fixture);
	configure(fixture, DECLARED);
	discover(fixture);
	assert_logins(fixture, 2, 2, 1);
}

static void no_fallback_if_a_reported_address_has_responded(void **state)
{
	struct fixture *fixture = *state;

	hide_behind_nat(fixture);
	fixture->portals[1].listed_as = NULL;
	discover(fixture);
	log_in_to_all(fixture, &persistent);
	fixture->portals[1].behavior = FIXTURE_REFUSES;
	reboot(fixture);
	run_for(fixture, 20);
	assert_int_equal(fixture->portals[0].logins, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		BOTH_PLANES(new_portal_gets_the_settings_of_the_login),
		BOTH_PLANES(moved_portal_is_replaced),
		ROW(moved_portal_of_a_declared_login_is_replaced),
		ROW(other_portal_reports_the_move_if_the_discovery_address_is_gone),
		ROW(status_names_the_removal_of_an_unlisted_portal),
		ROW(portal_that_is_only_missing_is_kept),
		ROW(old_portal_is_kept_if_the_new_one_has_other_luns),
		ROW(discovery_is_repeated_only_in_an_outage_and_backs_off),
		BOTH_PLANES(login_that_named_its_portal_gets_no_others),
		ROW(invalid_target_name_raises_an_event),
		ROW(removed_portal_stays_removed),
		ROW(portal_that_returns_just_after_a_discovery_is_listed_again),
		ROW(discovery_does_not_undo_the_logout_of_a_declared_login),
		BOTH_PLANES(default_identity_at_a_new_address_needs_confirmation),
		ROW(declared_login_needs_the_same_confirmation),
		ROW(one_way_chap_does_not_confirm_a_new_address),
		ROW(portal_that_the_administrator_adds_needs_no_confirmation),
		BOTH_PLANES(login_falls_back_to_the_discovery_address),
		ROW(login_falls_back_if_no_reported_address_is_usable),
		ROW(declared_login_falls_back_to_the_discovery_address),
		ROW(no_fallback_if_a_reported_address_has_responded),
	};

	return cmocka_run_group_tests_name("manager portal changes", tests, NULL, NULL);
}
