/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Manager tests with a fake kernel data plane, which keeps sessions and maps across restarts. They
 * cover logins through the data plane, adoption and removal.
 */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/array.h"
#include "manager-rig-checks.h"
#include "pathd/cause.h"
#include "pathd/state/secrets.h"

static int set_up_kernel(void **state)
{
	*state = rig_new_kernel(NULL);
	return 0;
}

#define KERNEL_ROW(function) cmocka_unit_test_setup_teardown(function, set_up_kernel, tear_down)

/* ---- logins ---- */

static void a_first_login_goes_over_the_socket(void **state)
{
	struct rig *rig = *state;
	const struct rig_session *session = &rig->sessions[1];

	rig_log_in(rig, NULL);
	assert_int_equal(session->carried_logins, 0);
	assert_string_equal(session->names.target_name, RIG_TARGET);
	assert_string_equal(session->names.initiator_name, manager_node_name(rig->manager));
	assert_int_equal(session->names.address.port, rig->portals[0].port);
	assert_memory_equal(session->names.isid.bytes, session->isid, 6);
	assert_int_equal(rig->sessions[2].names.slot, session->names.slot + 1);
}

static void begin_login(struct rig *rig, struct rig_answer *answer)
{
	struct manager_reply reply = rig_reply(answer);
	char portal[32];

	assert_int_equal(manager_portal_add(rig->manager, rig_portal_name(rig, 0, portal), NULL,
					    &reply, NULL),
			 0);
	rig_wait(rig, answer);
	reply = rig_reply(answer);
	assert_int_equal(manager_login(rig->manager, RIG_TARGET, NULL, 0, NULL, &reply, NULL), 0);
}

static bool nodes_are_missed(struct rig *rig)
{
	return rig->kernel.nodes_missed >= 3;
}

/* The user may create a file system right after the login. */
static void a_login_ends_when_its_maps_can_be_opened(void **state)
{
	struct rig *rig = *state;
	struct rig_answer answer;
	struct manager_reply reply;

	rig->kernel.has_no_nodes = true;
	begin_login(rig, &answer);
	rig_run(rig, has_four_up);
	rig_run(rig, nodes_are_missed);
	assert_false(answer.done);
	rig->kernel.has_no_nodes = false;
	rig_wait(rig, &answer);
	assert_int_equal(answer.parts, 4);

	rig->kernel.has_no_nodes = true;
	rig->kernel.nodes_missed = 0;
	reply = rig_reply(&answer);
	assert_int_equal(manager_map_rename(rig->manager, rig_map(rig, NULL)->name, "data", &reply,
					    NULL),
			 0);
	rig_run(rig, nodes_are_missed);
	assert_string_equal(rig_map(rig, NULL)->name, "data");
	assert_false(answer.done);
	rig->kernel.has_no_nodes = false;
	rig_wait(rig, &answer);
}

static void a_login_ends_when_a_map_that_is_there_has_its_path(void **state)
{
	const struct manager_login_options more = { .sessions = 2 };
	struct rig *rig = *state;
	struct rig_answer answer;
	const struct manager_reply reply = rig_reply(&answer);
	char text[32];
	const char *portal = rig_portal_name(rig, 0, text);

	rig_log_in(rig, NULL);
	rig->kernel.has_no_nodes = true;
	assert_int_equal(manager_login(rig->manager, RIG_TARGET, &portal, 1, &more, &reply, NULL), 0);
	rig_run(rig, nodes_are_missed);
	assert_false(answer.done);
	rig->kernel.has_no_nodes = false;
	rig_wait(rig, &answer);
}

static void a_login_says_that_its_map_cannot_be_opened_yet(void **state)
{
	struct rig *rig = *state;
	struct rig_answer answer;

	rig->ops.map_ready_ms = 100;
	rig->kernel.has_no_nodes = true;
	begin_login(rig, &answer);
	rig_wait(rig, &answer);
	assert_int_equal(answer.code, 0);
	assert_int_equal(answer.parts, 5);
	assert_string_equal(answer.last_object, rig_map(rig, NULL)->name);
	assert_non_null(strstr(answer.last_detail, "udevadm settle"));
}

static bool knows_two_maps(struct rig *rig)
{
	return status_of(rig).maps == 2;
}

/* udev may hang for a long time on a disk of another array. */
static void who_logs_in_or_names_a_map_waits_for_no_other_map(void **state)
{
	struct rig *rig = *state;
	const struct manager_which port = { .has_session = true, .session_id = 5 };
	struct rig_answer answer;
	struct manager_reply reply = rig_reply(&answer);

	rig_log_in(rig, NULL);
	rig->kernel.has_no_nodes = true;
	rig->kernel.has_node = rig_map(rig, NULL)->id;
	rig->units[5] = (struct rig_unit){ .present = true, .naa = 9, .blocks = 4096 };
	rig_tell_port(rig, 11, "2:0:0", 1U << 5);
	rig_tell_port(rig, 12, "3:0:0", 1U << 5);
	rig_run(rig, knows_two_maps);
	assert_int_equal(manager_login(rig->manager, RIG_TARGET, NULL, 0, NULL, &reply, NULL), 0);
	rig_wait(rig, &answer);
	assert_int_equal(answer.parts, 4);
	reply = rig_reply(&answer);
	assert_int_equal(manager_map_rename(rig->manager, rig_map_by_id(rig, rig->kernel.has_node)->name,
					    "data", &reply, NULL),
			 0);
	rig_wait(rig, &answer);
	assert_int_equal(answer.parts, 0);
	rig->ops.map_ready_ms = 100;
	reply = rig_reply(&answer);
	assert_int_equal(manager_rescan(rig->manager, &port, &reply, NULL), 0);
	rig_wait(rig, &answer);
	assert_int_equal(answer.parts, 2);
	assert_non_null(strstr(answer.last_detail, "udevadm settle"));
}

static void a_plane_that_sends_from_memory_gets_a_digest(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, NULL);
	assert_false(rig->portals[0].asked_for_digest);
	rig->ops.sends_from_memory = true;
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	rig_run(rig, has_three);
	rig_run(rig, has_four_up);
	assert_true(rig->portals[0].asked_for_digest);
}

static void a_digest_that_is_not_wanted_is_not_asked_for(void **state)
{
	struct rig *rig = *state;

	rig->ops.sends_from_memory = true;
	rig->config->session.data_digest = ISCSI_DIGEST_OFFER_NONE_CRC32C;
	rig_log_in(rig, NULL);
	assert_false(rig->portals[0].asked_for_digest);
}

static void a_login_again_goes_through_the_plane(void **state)
{
	struct rig *rig = *state;
	uint32_t nexus;

	rig_log_in(rig, NULL);
	nexus = rig->sessions[1].nexus;
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	rig_run(rig, has_three);
	assert_int_equal(rig_map(rig, NULL)->idle_count, 1); /* the path stays in the table */
	rig_run(rig, has_four_up);
	assert_int_equal(rig->sessions[1].carried_logins, 1);
	assert_null(rig->sessions[1].login_events); /* the login was closed */
	assert_true(rig->sessions[1].nexus > nexus);
	assert_int_equal(rig_map(rig, NULL)->idle_count, 0);
	assert_int_equal(rig->portals[0].logins, 2);
}

static bool session_one_is_proven(struct rig *rig)
{
	return rig->sessions[1].proven != 0;
}

/* The kernel resends held I/O as soon as the session is logged in again. */
static void lost_writes_are_over_before_the_kernel_logs_in(void **state)
{
	struct rig *rig = *state;
	uint32_t nexus;

	rig_log_in(rig, NULL);
	nexus = rig->sessions[1].nexus;
	rig->nothing_lost = false;
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	rig_run(rig, session_one_is_proven);
	assert_int_equal(rig->sessions[1].proven, nexus);
	assert_int_equal(rig->sessions[1].carried_logins, 0);
	assert_int_equal(rig->portals[0].ordered + rig->portals[1].ordered, 1);
	rig_run(rig, has_four_up);
	assert_int_equal(rig->sessions[1].carried_logins, 1);
}

static bool another_portal_is_asked(struct rig *rig)
{
	return rig->portals[1].ordered + rig->portals[2].ordered + rig->portals[3].ordered > 0;
}

static bool its_own_portal_is_asked(struct rig *rig)
{
	return rig->portals[0].ordered > 0;
}

static bool no_other_portal_is_asked(struct rig *rig)
{
	return list_empty(&rig->portals[1].connections) &&
	       list_empty(&rig->portals[2].connections) && list_empty(&rig->portals[3].connections);
}

/* The drain runs through another portal during the reconnect delay, which a manual login skips. */
static void a_login_by_hand_asks_instead_of_another_portal(void **state)
{
	const struct manager_login_options patient = { .values = LOGIN_ONE(TIME2WAIT, 60) };
	struct rig *rig = *state;
	struct rig_answer answer;
	const struct manager_reply reply = rig_reply(&answer);

	rig->ops.holds_lost_ms = 2000;
	rig->config->session.timers.path_timeout_ms = 3000;
	rig_log_in(rig, &patient);
	rig->nothing_lost = false;
	rig->units[0].stuck = true;
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	rig_run(rig, another_portal_is_asked);
	assert_int_equal(manager_login(rig->manager, RIG_TARGET, NULL, 0, NULL, &reply, NULL), 0);
	rig_run(rig, its_own_portal_is_asked);
	rig_run(rig, session_one_is_proven);
	for (size_t i = 0; i < RIG_PORTALS; i++)
		rig->portals[i].manner = RIG_SWALLOWS;
	rig_run(rig, no_other_portal_is_asked);
}

static void a_session_comes_back_when_nobody_could_tell(void **state)
{
	struct rig *rig = *state;

	rig->config->session.reinstate_timeout_ms = 300;
	rig_log_in(rig, NULL);
	rig->nothing_lost = false;
	for (size_t i = 0; i < RIG_PORTALS; i++)
		rig->portals[i].manner = RIG_REFUSES;
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	rig_run(rig, session_one_is_proven);
	assert_int_equal(rig->sessions[1].carried_logins, 0);
	for (size_t i = 0; i < RIG_PORTALS; i++)
		rig->portals[i].manner = RIG_ANSWERS;
	rig_run(rig, has_four_up);
	assert_int_equal(rig->sessions[1].carried_logins, 1);
}

static void a_login_through_the_plane_follows_a_redirect(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, NULL);
	rig->portals[0].manner = RIG_MOVED;
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	rig_run(rig, has_four_up);
	assert_int_equal(rig->sessions[1].carried_logins, 2);
	assert_int_equal(rig->portals[1].logins, 2);
}

static bool portal_is_asked_again(struct rig *rig)
{
	return rig->sessions[1].carried_logins >= 2;
}

static void a_silent_target_is_given_up_and_asked_again(void **state)
{
	struct rig *rig = *state;

	rig->config->session.response_timeout_ms = 500;
	rig_log_in(rig, NULL);
	rig->portals[0].manner = RIG_SWALLOWS;
	rig_lose(rig, 1, PLANE_DOWN_TIMEOUT);
	rig_run(rig, portal_is_asked_again);
	rig->portals[0].manner = RIG_ANSWERS;
	rig_run(rig, has_four_up);
	/* The kernel holds the unacknowledged I/O, so no drain login goes to another portal. */
	assert_int_equal(rig->portals[1].logins, 1);
}

static bool login_is_open(struct rig *rig)
{
	return rig->sessions[1].login_events != NULL;
}

static void a_logout_ends_a_login_through_the_plane(void **state)
{
	struct rig *rig = *state;
	const struct manager_which which = { .has_session = true, .session_id = 1 };
	struct rig_answer answer;
	struct manager_reply reply;

	rig_log_in(rig, NULL);
	rig->portals[0].manner = RIG_SWALLOWS;
	rig_lose(rig, 1, PLANE_DOWN_TIMEOUT);
	rig_run(rig, login_is_open);
	reply = rig_reply(&answer);
	assert_int_equal(manager_logout(rig->manager, &which, false, &reply, NULL), 0);
	rig_wait(rig, &answer);
	assert_int_equal(answer.code, 0);
	assert_null(rig->sessions[1].login_events);
	assert_int_equal(rig->sessions[1].forgets, 1);
}

static void the_manager_closes_while_a_login_is_open(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, NULL);
	rig->portals[0].manner = RIG_SWALLOWS;
	rig_lose(rig, 1, PLANE_DOWN_TIMEOUT);
	rig_run(rig, login_is_open);
	rig_restart(rig); /* the rig asserts that no login is open at close */
	rig->portals[0].manner = RIG_ANSWERS;
	rig_run(rig, has_four_up);
}

static void a_logout_for_good_is_told_before_it(void **state)
{
	struct rig *rig = *state;
	const struct manager_which which = { .has_session = true, .session_id = 2 };
	const struct plane_async async = { .event = 1, .parameter3 = 3 };
	struct rig_answer answer;
	struct manager_reply reply;

	rig_log_in(rig, NULL);
	rig->events->session_async(rig->manager, 1, rig->sessions[1].nexus, &async);
	assert_int_equal(rig->sessions[1].forgets, 0); /* the session will reconnect */
	rig_run(rig, has_four_up);
	assert_int_equal(rig->sessions[1].carried_logins, 1);
	reply = rig_reply(&answer);
	assert_int_equal(manager_logout(rig->manager, &which, false, &reply, NULL), 0);
	assert_int_equal(rig->sessions[2].forgets, 1);
	assert_int_equal(rig_map(rig, NULL)->path_count, 3);
	assert_int_equal(rig_map(rig, NULL)->idle_count, 0); /* removed from the table entirely */
	rig_wait(rig, &answer);
	assert_int_equal(rig->sessions[2].forgets, 1);
}

/* ---- maps ---- */

static void a_map_in_use_is_not_removed(void **state)
{
	struct rig *rig = *state;
	struct rig_answer answer;
	struct manager_reply reply;
	struct fault fault = { 0 };
	const char *name;

	rig_log_in(rig, NULL);
	name = rig_map(rig, NULL)->name;
	rig->kernel.map_in_use = true;
	reply = rig_reply(&answer);
	assert_int_equal(manager_map_remove(rig->manager, name, false, &reply, &fault), 0);
	assert_int_equal(manager_map_remove(rig->manager, name, false, NULL, &fault), -EALREADY);
	rig_lose(rig, 1, PLANE_DOWN_RESET); /* during the removal */
	rig_wait(rig, &answer);
	assert_int_equal(answer.code, -EBUSY);
	assert_non_null(strstr(answer.text, "something has it open"));
	rig_run(rig, has_four_up); /* the map is unchanged and still works */
	assert_int_equal(rig_map(rig, NULL)->idle_count, 0);
	reply = rig_reply(&answer);
	assert_int_equal(manager_map_remove(rig->manager, name, true, &reply, &fault), 0);
	rig_wait(rig, &answer);
	assert_int_equal(answer.code, 0);
	assert_null(rig_map(rig, NULL));
}

static void log_out_all(struct rig *rig, struct rig_answer *answer, bool force)
{
	const struct manager_which which = { .target = RIG_TARGET };
	const struct manager_reply reply = rig_reply(answer);

	assert_int_equal(manager_logout(rig->manager, &which, force, &reply, NULL), 0);
	rig_wait(rig, answer);
}

static bool has_an_empty_map(struct rig *rig)
{
	return rig_map(rig, NULL) && rig_map(rig, NULL)->path_count == 0;
}

static bool has_no_map(struct rig *rig)
{
	return rig_map(rig, NULL) == NULL;
}

static void a_map_opened_at_the_last_moment_is_not_logged_out(void **state)
{
	struct rig *rig = *state;
	struct rig_answer answer;

	rig_log_in(rig, NULL);
	rig->kernel.map_in_use = true; /* not reported to the manager yet */
	log_out_all(rig, &answer, false);
	assert_int_equal(answer.code, -EBUSY);
	rig_run(rig, NULL);
	assert_true(has_four_up(rig));
	rig->kernel.map_in_use = false;
	log_out_all(rig, &answer, false);
	assert_int_equal(answer.code, 0);
	rig_run(rig, has_no_map);
}

static void a_map_in_use_that_is_logged_out_goes_with_its_users(void **state)
{
	struct rig *rig = *state;
	struct rig_answer answer;
	uint32_t map_id;

	rig_log_in(rig, NULL);
	map_id = rig_map(rig, NULL)->id;
	rig->kernel.map_in_use = true;
	log_out_all(rig, &answer, true);
	rig_run(rig, has_an_empty_map);
	rig_run(rig, NULL);
	assert_true(has_an_empty_map(rig));
	/* Otherwise a process blocked in a read could neither close the map nor be killed. */
	assert_int_equal(rig_map(rig, NULL)->no_path, PLANE_NO_PATH_FAIL);
	rig->events->map_clients(rig->manager, map_id, 1);
	rig->kernel.map_in_use = false;
	rig->events->map_clients(rig->manager, map_id, 0);
	rig_run(rig, has_no_map);
}

static void a_map_goes_on_waiting_for_paths_that_were_not_logged_out(void **state)
{
	struct rig *rig = *state;
	struct rig_answer answer;

	rig_log_in(rig, NULL);
	rig->portals[0].manner = RIG_REFUSES;
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	for (uint32_t id = 2; id <= RIG_PORTALS; id++) {
		const struct manager_which which = { .has_session = true, .session_id = id };
		const struct manager_reply reply = rig_reply(&answer);

		assert_int_equal(manager_logout(rig->manager, &which, true, &reply, NULL), 0);
		rig_wait(rig, &answer);
	}
	rig_run(rig, has_an_empty_map);
	assert_int_not_equal(rig_map(rig, NULL)->no_path, PLANE_NO_PATH_FAIL);
}

static void a_map_kept_without_paths_ends_by_force(void **state)
{
	struct rig *rig = *state;
	struct rig_answer answer;
	struct manager_reply reply;

	rig_log_in(rig, NULL);
	rig->kernel.map_in_use = true;
	log_out_all(rig, &answer, true);
	rig_run(rig, NULL);
	reply = rig_reply(&answer);
	assert_int_equal(manager_map_remove(rig->manager, rig_map(rig, NULL)->name, true, &reply,
					    NULL),
			 0);
	rig_wait(rig, &answer);
	rig_run(rig, NULL);
	assert_int_equal(status_of(rig).maps, 0);
}

static void the_last_path_of_a_map_in_use_stays(void **state)
{
	struct rig *rig = *state;
	struct rig_answer answer;

	rig_log_in(rig, NULL);
	rig->kernel.users = 1;
	log_out_all(rig, &answer, false);
	assert_int_equal(answer.code, -EBUSY);
	assert_int_equal(status_of(rig).sessions_up, 4);
	assert_true(rig->kernel.looks > 5); /* the manager checked repeatedly */
	assert_int_equal(rig_map(rig, NULL)->path_count, 4);
}

static void the_last_path_stays_until_it_is_known_who_uses_the_map(void **state)
{
	struct rig *rig = *state;
	struct rig_answer answer;

	rig_log_in(rig, NULL);
	rig->kernel.looks_hang = true;
	log_out_all(rig, &answer, false);
	assert_int_equal(answer.code, -EBUSY);
	assert_int_equal(status_of(rig).sessions_up, 4);
	rig->kernel.looks_hang = false;
	log_out_all(rig, &answer, false);
	assert_int_equal(answer.code, 0);
}

static void the_last_path_is_failed_by_force_only(void **state)
{
	struct rig *rig = *state;
	struct fault fault = { 0 };
	uint32_t path_id;

	rig->portals_listed = 1;
	rig_log_in(rig, NULL);
	path_id = rig_map(rig, NULL)->paths[0].path_id;
	assert_int_equal(manager_path_fail(rig->manager, path_id, false, &fault), -EBUSY);
	assert_int_equal(manager_path_fail(rig->manager, path_id, true, &fault), 0);
}

static void a_user_of_a_moment_does_not_hinder_a_logout(void **state)
{
	struct rig *rig = *state;
	struct rig_answer answer;

	rig_log_in(rig, NULL);
	rig->kernel.users = 1;
	rig->kernel.users_go_after = 3;
	log_out_all(rig, &answer, false);
	assert_int_equal(answer.code, 0);
	assert_int_equal(status_of(rig).sessions, 0);
}

static void a_session_whose_disk_is_used_as_it_is_ends_by_force_only(void **state)
{
	struct rig *rig = *state;
	struct rig_answer answer;

	rig_log_in(rig, NULL);
	rig->kernel.held_session = 2;
	rig->kernel.disks_unknown = 12 * RIG_PORTALS; /* longer than the wait for users */
	log_out_all(rig, &answer, false);
	assert_int_equal(answer.cause, CAUSE_DISK_IN_USE);
	assert_string_equal(answer.text, "session 2 stays: sdb is mounted at /mnt");
	assert_true(has_four_up(rig));
	log_out_all(rig, &answer, true);
	assert_int_equal(status_of(rig).sessions, 0);
}

static void who_has_a_disk_for_a_moment_does_not_hinder_a_logout(void **state)
{
	struct rig *rig = *state;
	struct rig_answer answer;

	rig_log_in(rig, NULL);
	rig->kernel.held_session = 2;
	rig->kernel.held_for = 3;
	log_out_all(rig, &answer, false);
	assert_int_equal(answer.code, 0);
}

static void a_logout_of_all_leaves_the_session_of_a_disk_in_use(void **state)
{
	struct rig *rig = *state;
	struct rig_answer answer;
	const struct manager_reply reply = rig_reply(&answer);

	rig_log_in(rig, NULL);
	rig->kernel.held_session = 2;
	assert_int_equal(manager_logout(rig->manager, &(struct manager_which){ .all = true }, false, &reply, NULL), 0);
	rig_wait(rig, &answer);
	assert_int_equal(answer.failed_parts, 1);
	assert_int_equal(status_of(rig).sessions, 1);
	assert_int_equal(rig->sessions[2].forgets, 0);
}

static void a_path_whose_disk_another_has_is_none_that_a_map_keeps(void **state)
{
	struct rig *rig = *state;
	struct rig_answer answer;

	rig->portals_listed = 2;
	rig_log_in(rig, NULL);
	rig->kernel.users = 1;
	rig->kernel.held_session = 2;
	rig->events->map_shared(rig->manager, rig_map(rig, NULL)->id, &(struct fault){ .code = -EBUSY });
	const struct manager_which first = { .has_session = true, .session_id = 1 };
	const struct manager_reply reply = rig_reply(&answer);

	assert_int_equal(manager_logout(rig->manager, &first, false, &reply, NULL), 0);
	rig_wait(rig, &answer);
	assert_int_equal(answer.cause, CAUSE_LAST_SESSION);
}

static void the_manager_closes_while_a_logout_waits(void **state)
{
	const struct manager_which which = { .target = RIG_TARGET };
	struct rig *rig = *state;

	rig_log_in(rig, NULL);
	rig->kernel.users = 1;
	assert_int_equal(manager_logout(rig->manager, &which, false, NULL, NULL), 0);
	rig_restart(rig);
	rig_run(rig, has_four_up); /* the logout was dropped */
	assert_int_equal(rig->kernel.expected_maps, 1); /* announced before it is published */
	assert_int_equal(rig->kernel.expected_timeout_ms, 900000);
}

static bool has_a_map(struct rig *rig)
{
	return rig_map(rig, NULL) != NULL;
}

static void a_removed_map_comes_back_with_a_rescan(void **state)
{
	struct rig *rig = *state;
	const struct manager_which which = { .all = true };
	struct rig_answer answer;
	struct manager_reply reply;

	rig_log_in(rig, NULL);
	reply = rig_reply(&answer);
	assert_int_equal(manager_map_remove(rig->manager, rig_map(rig, NULL)->name, false, &reply,
					    NULL),
			 0);
	rig_wait(rig, &answer);
	rig_run(rig, NULL);
	assert_null(rig_map(rig, NULL));
	assert_int_equal(manager_rescan(rig->manager, &which, NULL, NULL), 0);
	rig_run(rig, has_a_map);
}

static void trouble_with_a_map_is_told_once(void **state)
{
	struct rig *rig = *state;
	const struct fault fault = { .code = -EINVAL, .text = "the kernel refuses the table" };

	rig_log_in(rig, NULL);
	for (size_t i = 0; i < 3; i++)
		rig->events->map_trouble(rig->manager, rig_map(rig, NULL)->id, &fault);
	assert_int_equal(events_about(rig, "map", fault.text), 1);
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	rig_run(rig, has_four_up); /* an error for a new table is reported again */
	rig->events->map_trouble(rig->manager, rig_map(rig, NULL)->id, &fault);
	assert_int_equal(events_about(rig, "map", fault.text), 2);
}

static void note_refusal(void *owner, const struct manager_map_view *view)
{
	snprintf(owner, 160, "%s: %s", manager_map_state_name(view->state), view->refusal);
}

static void a_map_that_the_plane_refuses_is_no_good_one(void **state)
{
	const struct fault busy = { .code = -EBUSY, .text = "sdb is mounted at /mnt, and shows the same unit" };
	struct rig *rig = *state;
	char told[160] = "";

	rig->kernel.has_no_maps = true;
	rig_log_in(rig, NULL);
	rig->events->map_trouble(rig->manager, rig_map(rig, NULL)->id, &busy);
	rig_run(rig, NULL);
	manager_visit_troubled_maps(rig->manager, 9, note_refusal, told);
	assert_string_equal(told, "new: sdb is mounted at /mnt, and shows the same unit");
	assert_int_equal(status_of(rig).maps_ok, 0);
	rig->kernel.has_no_maps = false;
	rig->events->map_trouble(rig->manager, rig_map(rig, NULL)->id, &(struct fault){ 0 });
	rig_run(rig, NULL);
	assert_int_equal(status_of(rig).maps_ok, 1);
}

static void note_reason(void *owner, const struct manager_refusal_view *view)
{
	snprintf(owner, 160, "%s", view->reason);
}

static void a_second_user_stands_in_the_status_until_he_goes(void **state)
{
	const struct fault busy = { .code = -EBUSY, .text = "sdb is mounted at /mnt" };
	struct rig *rig = *state;
	char told[160] = "";

	rig_log_in(rig, NULL);
	rig->events->map_shared(rig->manager, rig_map(rig, NULL)->id, &busy);
	manager_visit_refusals(rig->manager, 9, note_reason, told);
	assert_string_equal(told, "its unit has another user, which destroys data: "
				  "sdb is mounted at /mnt");
	assert_int_equal(events_about(rig, "map", "allow-second-user = yes"), 1);
	rig->events->map_shared(rig->manager, rig_map(rig, NULL)->id, &(struct fault){ 0 });
	told[0] = '\0';
	manager_visit_refusals(rig->manager, 9, note_reason, told);
	assert_string_equal(told, "");
}

static void a_second_user_who_is_allowed_still_costs_a_path(void **state)
{
	const struct fault busy = { .code = -EBUSY, .text = "sdb is mounted at /mnt" };
	struct rig *rig = *state;
	char told[160] = "";

	rig->config->map.allow_second_user = true;
	rig_log_in(rig, NULL);
	rig->events->map_shared(rig->manager, rig_map(rig, NULL)->id, &busy);
	manager_visit_refusals(rig->manager, 9, note_reason, told);
	assert_string_equal(told, "it cannot fail over to one of its paths: sdb is mounted at /mnt");
}

static void find_multipathd(bool beside_multipathd, struct fault found[MANAGER_NEIGHBOURS])
{
	fault_set(&found[0], -EBUSY, "multipathd runs");
}

static void with_a_neighbour(struct rig *rig)
{
	rig->ask_neighbours = find_multipathd;
}

static void copy_text(void *owner, const char *text)
{
	snprintf(owner, 160, "%s", text);
}

static bool has_told_neighbours(struct rig *rig)
{
	return count_events_of(rig, EVENT_NEIGHBOUR) > 0;
}

static void who_comes_later_is_told(void **state)
{
	struct rig *rig = rig_new_kernel(with_a_neighbour);
	char told[160] = "";

	*state = rig;
	rig_run(rig, has_told_neighbours);
	manager_visit_neighbours(rig->manager, copy_text, told);
	assert_string_equal(told, "multipathd runs");
}

static void views_tell_devices(void **state)
{
	struct rig *rig = *state;

	rig->portals_listed = 1;
	rig_log_in(rig, NULL);
	assert_string_equal(rig_session_told(rig, 1, "transport"), "iscsi");
	assert_string_equal(rig_session_told(rig, 1, "device"), "host3");
	assert_string_equal(rig_session_told(rig, 1, "sid"), "41");
	assert_string_equal(rig_told(manager_describe_paths(rig->manager, NULL, 1), "/0/device"),
			    "sdb0");
	assert_string_equal(rig_map_told(rig, "device"), "dm-1");
	assert_string_equal(rig_map_told(rig, "node"), "/dev/mapper/mpath0");
	assert_string_equal(rig_map_told(rig, "socket"), "");
}

/* ---- LUNs ---- */

static bool has_grown(struct rig *rig)
{
	return rig_map(rig, NULL)->blocks == 8192;
}

static void attentions_that_the_kernel_met_are_followed(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, NULL);
	rig->units[0].blocks = 8192;
	for (uint32_t id = 1; id <= 4; id++)
		rig->events->unit_attention(rig->manager, id, 0, 0x2a, 0x09);
	rig_run(rig, has_grown);
	assert_int_equal(rig_map(rig, NULL)->path_count, 4);
}

static bool has_two_maps(struct rig *rig)
{
	return status_of(rig).maps == 2 && status_of(rig).maps_ok == 2;
}

static void new_units_are_found_through_any_lun(void **state)
{
	struct rig *rig = *state;
	const uint64_t no_path_of_ours = 7ULL << 48;

	rig_log_in(rig, NULL);
	rig->units[1] = (struct rig_unit){ .present = true, .naa = 2, .blocks = 4096 };
	for (uint32_t id = 1; id <= 4; id++)
		rig->events->unit_attention(rig->manager, id, no_path_of_ours, 0x3f, 0x0e);
	rig_run(rig, has_two_maps);
}

static bool four_units_were_forgotten(struct rig *rig)
{
	return rig->kernel.unit_forgets == 4 && status_of(rig).maps == 1;
}

static void a_unit_that_went_is_forgotten(void **state)
{
	struct rig *rig = *state;

	rig->units[1] = (struct rig_unit){ .present = true, .naa = 2, .blocks = 4096 };
	rig_log_in(rig, NULL);
	rig->units[1].present = false;
	for (uint32_t id = 1; id <= 4; id++)
		rig->events->unit_attention(rig->manager, id, 0, 0x3f, 0x0e);
	rig_run(rig, four_units_were_forgotten); /* the rig asserts that the tables change first */
	assert_int_equal(status_of(rig).paths, 4);
}

static bool unit_one_is_without_a_path(struct rig *rig)
{
	const struct rig_map *map = rig_map(rig, "mpath1");

	return map && map->path_count + map->idle_count == 0;
}

static void begin_with_two_units(struct rig *rig)
{
	rig->portals_listed = 1;
	rig->units[1] = (struct rig_unit){ .present = true, .naa = 2, .blocks = 4096 };
	rig_log_in(rig, NULL);
	rig->kernel.map_in_use = true; /* udev reads new devices */
}

/* A process that reads from the map would wait in vain and keep the map open. */
static void a_unit_that_its_target_took_away_is_not_waited_for_long(void **state)
{
	struct rig *rig = *state;

	begin_with_two_units(rig);
	rig->units[1].present = false;
	rig->events->unit_attention(rig->manager, 1, 0, 0x3f, 0x0e);
	rig_run(rig, unit_one_is_without_a_path);
	assert_int_equal(rig_map(rig, "mpath1")->no_path_timeout_ms, 60000);
	assert_int_equal(rig_map(rig, "mpath0")->no_path_timeout_ms, 900000);
}

static void a_unit_that_is_not_there_after_a_loss_may_come_yet(void **state)
{
	struct rig *rig = *state;

	begin_with_two_units(rig);
	rig->units[1].present = false;
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	rig_run(rig, unit_one_is_without_a_path);
	assert_int_equal(rig_map(rig, "mpath1")->no_path_timeout_ms, 900000);
}

static bool all_are_the_new_one(struct rig *rig)
{
	const struct manager_status status = status_of(rig);

	return rig->kernel.unit_forgets == 4 && status.maps == 1 && status.paths_usable == 4;
}

static void a_replaced_unit_gets_a_device_of_its_own(void **state)
{
	struct rig *rig = *state;
	uint32_t map_id;

	rig_log_in(rig, NULL);
	map_id = rig_map(rig, NULL)->id;
	rig->units[0].naa = 9;
	for (uint32_t id = 1; id <= 4; id++)
		rig->events->unit_attention(rig->manager, id, 0, 0x3f, 0x03);
	rig_run(rig, all_are_the_new_one);
	assert_null(rig_map_by_id(rig, map_id));
}

static bool has_one_up(struct rig *rig)
{
	return status_of(rig).sessions_up == 1 && status_of(rig).paths_usable == 1;
}

static void another_opinion_of_a_unit_is_told_once(void **state)
{
	struct rig *rig = *state;
	char *opinion = rig->kernel.udev_identity;

	rig->portals_listed = 1;
	snprintf(opinion, 264, "360253850%022d01", 0);
	rig_log_in(rig, NULL);
	assert_int_equal(count_events_of(rig, EVENT_WWID_MISMATCH), 0);
	snprintf(opinion, 264, "360%028d02", 0);
	for (size_t i = 0; i < 3; i++) {
		rig_lose(rig, 1, PLANE_DOWN_RESET);
		rig_run(rig, has_one_up); /* the WWID that pathd read takes precedence */
		assert_int_equal(count_events_of(rig, EVENT_WWID_MISMATCH), 1);
	}
}

/* A unit attention during a probe restarts the probe. The WWID is unknown until it completes. */
static void a_unit_that_is_probed_again_has_no_identity_yet(void **state)
{
	struct rig *rig = *state;

	rig->portals_listed = 1;
	rig->kernel.tells_attentions = true;
	rig->sessions[1].attention_due = true;
	rig->units[0].attention_asc = 0x3f;
	rig->units[0].attention_ascq = 0x05;
	snprintf(rig->kernel.udev_identity, sizeof(rig->kernel.udev_identity), "360253850%022d01", 0);
	rig_log_in(rig, NULL);
	rig_run(rig, has_one_up);
	assert_int_equal(count_events_of(rig, EVENT_WWID_MISMATCH), 0);
}

/* ---- existing sessions and maps ---- */

/* A name that another program chose may be used in /etc/fstab. */
static void a_map_that_was_there_keeps_its_name(void **state)
{
	struct rig *rig = *state;

	snprintf(rig->kernel.found_name, sizeof(rig->kernel.found_name), "mpatha");
	rig_log_in(rig, NULL);
	assert_non_null(rig_map(rig, "mpatha"));
}

static void a_name_that_cannot_be_ours_is_not_kept(void **state)
{
	struct rig *rig = *state;

	snprintf(rig->kernel.found_name, sizeof(rig->kernel.found_name), "mpath a");
	rig_log_in(rig, NULL);
	assert_null(rig_map(rig, "mpath a"));
	assert_non_null(rig_map(rig, NULL));
}

static bool has_eight_up(struct rig *rig)
{
	return status_of(rig).sessions_up == 4 && status_of(rig).paths_usable == 8;
}

static bool is_adopted(struct rig *rig)
{
	return rig->kernel.adoption_ends == 1;
}

static void running_sessions_are_taken_over(void **state)
{
	struct rig *rig = *state;
	char name[128];
	uint8_t isid[6];

	rig->units[1] = (struct rig_unit){ .present = true, .naa = 2, .blocks = 4096 };
	rig_log_in(rig, NULL); /* not persistent, but running sessions are adopted anyway */
	strcpy(name, rig_map(rig, NULL)->name);
	memcpy(isid, rig->sessions[3].isid, 6);
	rig_restart(rig);
	rig_run(rig, is_adopted);
	assert_int_equal(status_of(rig).sessions_up, 4);
	assert_int_equal(status_of(rig).paths_usable, 8);
	assert_int_equal(status_of(rig).maps_ok, 2);
	assert_int_equal(rig_map(rig, name)->path_count, 4);
	assert_memory_equal(rig->sessions[3].isid, isid, 6);
	for (size_t i = 0; i < RIG_PORTALS; i++)
		assert_int_equal(rig->portals[i].logins, 1); /* only the login before the restart */
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	rig_run(rig, has_eight_up);
	assert_int_equal(rig->sessions[1].carried_logins, 1);
}

static void persistent_logins_find_their_sessions(void **state)
{
	struct rig *rig = *state;
	const struct manager_login_options options = { .persistent = true };

	rig_log_in(rig, &options);
	rig_restart(rig);
	rig_run(rig, is_adopted);
	rig_run(rig, NULL);
	assert_int_equal(status_of(rig).sessions, 4);
	for (size_t i = 0; i < RIG_PORTALS; i++)
		assert_int_equal(rig->portals[i].logins, 1);
}

static void a_session_that_did_not_run_logs_in(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, NULL);
	rig->portals[0].manner = RIG_REFUSES;
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	rig_run(rig, has_three);
	rig->nothing_lost = false; /* the new daemon cannot know what was in flight */
	rig_restart(rig);
	/* Adoption completes without this session, so that the maps do not wait for it. */
	rig_run(rig, is_adopted);
	assert_int_equal(status_of(rig).sessions, 4);
	assert_int_equal(status_of(rig).sessions_up, 3);
	rig->portals[0].manner = RIG_ANSWERS;
	rig_run(rig, has_four_up);
	assert_true(rig->sessions[1].carried_logins > 0);
	assert_true(rig->sessions[1].proven > 0);
}

static bool ended_with_three(struct rig *rig)
{
	return is_adopted(rig) && status_of(rig).sessions_up == 3;
}

static void a_session_that_vanished_is_not_taken_over(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, NULL);
	rig->kernel.one_vanishes = true;
	rig_restart(rig);
	rig_run(rig, ended_with_three);
	assert_int_equal(status_of(rig).sessions, 3);
}

static void leave_to_iscsid(struct rig *rig)
{
	struct rig_found *left = &rig->kernel.found[0];

	left->found = (struct plane_found){
		.key = 77,
		.kind = PLANE_FOUND_ISCSI,
		.transport = "iscsi",
		.running = true,
		.names = { .target_name = RIG_TARGET },
		.negotiated = { .isid = { { 0x00, 0x02, 0x3d, 0, 0, 77 } } },
	};
	strcpy(left->found.names.address.host, "127.0.0.1");
	left->found.names.address.port = rig->portals[0].port;
	left->found.names.address.has_tag = true;
	left->found.names.address.tag = rig->portals[0].tag;
	rig->kernel.found_count = 1;
}

static void sessions_of_iscsid_are_left_alone(void **state)
{
	struct rig *rig = rig_new_kernel(leave_to_iscsid);

	*state = rig;
	rig_run(rig, is_adopted);
	assert_int_equal(status_of(rig).sessions, 0);
	assert_int_equal(count_events_of(rig, EVENT_SESSION_NOT_ADOPTED), 1);
	assert_int_equal(events_about(rig, "session", "adopt=all"), 1); /* the suggested fix */
}

static void leave_to_us(struct rig *rig)
{
	leave_to_iscsid(rig);
	rig->config->daemon.adopt = CONFIG_ADOPT_ALL;
}

static void sessions_of_iscsid_are_taken_over_when_asked(void **state)
{
	struct rig *rig = rig_new_kernel(leave_to_us);

	*state = rig;
	rig_run(rig, is_adopted);
	assert_int_equal(status_of(rig).sessions_up, 1);
	assert_int_equal(rig_map(rig, NULL)->path_count, 1);
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	rig_run(rig, has_one_up);
	assert_int_equal(rig->sessions[1].carried_logins, 1);
	assert_false(rig->isid_used_early); /* its new ISID is stored by now */
}

/* The kernel does not reveal the sessions' secret, and the target has not been discovered. */
static void who_took_over_sessions_gives_them_a_secret(void **state)
{
	static const struct secret secret = { .bytes = "123456789abc", .length = 12 };
	const struct manager_login_options options = {
		.has_auth = true,
		.auth = STORE_AUTH_CHAP,
		.user = "joe",
		.secret = &secret,
		.persistent = true,
	};
	struct rig *rig = rig_new_kernel(leave_to_us);
	struct rig_answer answer;
	const struct manager_reply reply = rig_reply(&answer);

	*state = rig;
	rig->portals[0].user = "joe";
	rig_run(rig, is_adopted);
	assert_int_equal(manager_login(rig->manager, RIG_TARGET, NULL, 0, &options, &reply, NULL), 0);
	rig_wait(rig, &answer);
	assert_int_equal(answer.code, 0);
	assert_int_equal(status_of(rig).sessions, 1);
	assert_int_equal(status_of(rig).persistents, 1);
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	rig_run(rig, has_one_up);
	assert_int_equal(rig_count_chap(rig), 1);
}

static void what_a_session_of_iscsid_lost_is_asked_for_with_its_own_isid(void **state)
{
	static const uint8_t theirs[] = { 0x00, 0x02, 0x3d, 0, 0, 77 };
	struct rig *rig = rig_new_kernel(leave_to_us);

	*state = rig;
	rig_run(rig, is_adopted);
	rig->nothing_lost = false;
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	rig_run(rig, session_one_is_proven);
	assert_int_equal(rig->portals[0].ordered, 1);
	assert_memory_equal(rig->portals[0].last_isid, theirs, 6);
	assert_int_equal(drain_timeouts(rig, "session"), 0);
	rig_run(rig, has_one_up);
	assert_memory_equal(rig->portals[0].last_isid, rig->sessions[1].isid, 6);
	assert_memory_not_equal(rig->sessions[1].isid, theirs, 6);
	rig_run(rig, NULL);
	rig->sessions[1].proven = 0;
	rig_lose(rig, 1, PLANE_DOWN_RESET); /* now it has pathd's ISID */
	rig_run(rig, session_one_is_proven);
	assert_int_equal(rig->portals[0].ordered, 2);
	assert_memory_equal(rig->portals[0].last_isid, rig->sessions[1].isid, 6);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		KERNEL_ROW(a_first_login_goes_over_the_socket),
		KERNEL_ROW(a_login_ends_when_its_maps_can_be_opened),
		KERNEL_ROW(a_login_ends_when_a_map_that_is_there_has_its_path),
		KERNEL_ROW(a_login_says_that_its_map_cannot_be_opened_yet),
		KERNEL_ROW(who_logs_in_or_names_a_map_waits_for_no_other_map),
		KERNEL_ROW(a_plane_that_sends_from_memory_gets_a_digest),
		KERNEL_ROW(a_digest_that_is_not_wanted_is_not_asked_for),
		KERNEL_ROW(a_login_again_goes_through_the_plane),
		KERNEL_ROW(a_map_that_was_there_keeps_its_name),
		KERNEL_ROW(a_name_that_cannot_be_ours_is_not_kept),
		KERNEL_ROW(lost_writes_are_over_before_the_kernel_logs_in),
		KERNEL_ROW(a_login_by_hand_asks_instead_of_another_portal),
		KERNEL_ROW(a_session_comes_back_when_nobody_could_tell),
		KERNEL_ROW(a_login_through_the_plane_follows_a_redirect),
		KERNEL_ROW(a_silent_target_is_given_up_and_asked_again),
		KERNEL_ROW(a_logout_ends_a_login_through_the_plane),
		KERNEL_ROW(the_manager_closes_while_a_login_is_open),
		KERNEL_ROW(a_logout_for_good_is_told_before_it),
		KERNEL_ROW(a_map_in_use_is_not_removed),
		KERNEL_ROW(a_map_opened_at_the_last_moment_is_not_logged_out),
		KERNEL_ROW(a_map_in_use_that_is_logged_out_goes_with_its_users),
		KERNEL_ROW(a_map_goes_on_waiting_for_paths_that_were_not_logged_out),
		KERNEL_ROW(a_map_kept_without_paths_ends_by_force),
		KERNEL_ROW(the_last_path_of_a_map_in_use_stays),
		KERNEL_ROW(the_last_path_stays_until_it_is_known_who_uses_the_map),
		KERNEL_ROW(the_last_path_is_failed_by_force_only),
		KERNEL_ROW(a_user_of_a_moment_does_not_hinder_a_logout),
		KERNEL_ROW(a_session_whose_disk_is_used_as_it_is_ends_by_force_only),
		KERNEL_ROW(who_has_a_disk_for_a_moment_does_not_hinder_a_logout),
		KERNEL_ROW(a_logout_of_all_leaves_the_session_of_a_disk_in_use),
		KERNEL_ROW(a_path_whose_disk_another_has_is_none_that_a_map_keeps),
		KERNEL_ROW(the_manager_closes_while_a_logout_waits),
		KERNEL_ROW(a_removed_map_comes_back_with_a_rescan),
		KERNEL_ROW(trouble_with_a_map_is_told_once),
		KERNEL_ROW(a_map_that_the_plane_refuses_is_no_good_one),
		KERNEL_ROW(a_second_user_stands_in_the_status_until_he_goes),
		KERNEL_ROW(a_second_user_who_is_allowed_still_costs_a_path),
		KERNEL_ROW(views_tell_devices),
		KERNEL_ROW(attentions_that_the_kernel_met_are_followed),
		KERNEL_ROW(new_units_are_found_through_any_lun),
		KERNEL_ROW(a_unit_that_went_is_forgotten),
		KERNEL_ROW(a_unit_that_its_target_took_away_is_not_waited_for_long),
		KERNEL_ROW(a_unit_that_is_not_there_after_a_loss_may_come_yet),
		KERNEL_ROW(a_replaced_unit_gets_a_device_of_its_own),
		KERNEL_ROW(another_opinion_of_a_unit_is_told_once),
		KERNEL_ROW(a_unit_that_is_probed_again_has_no_identity_yet),
		KERNEL_ROW(running_sessions_are_taken_over),
		KERNEL_ROW(persistent_logins_find_their_sessions),
		KERNEL_ROW(a_session_that_did_not_run_logs_in),
		KERNEL_ROW(a_session_that_vanished_is_not_taken_over),
		cmocka_unit_test_teardown(who_comes_later_is_told, tear_down),
		cmocka_unit_test_teardown(sessions_of_iscsid_are_left_alone, tear_down),
		cmocka_unit_test_teardown(sessions_of_iscsid_are_taken_over_when_asked, tear_down),
		cmocka_unit_test_teardown(who_took_over_sessions_gives_them_a_secret, tear_down),
		cmocka_unit_test_teardown(what_a_session_of_iscsid_lost_is_asked_for_with_its_own_isid,
					  tear_down),
	};

	return cmocka_run_group_tests_name("manager, kernel plane", tests, NULL, NULL);
}
