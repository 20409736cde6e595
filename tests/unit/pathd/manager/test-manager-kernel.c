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
#include "manager-fixture-checks.h"
#include "pathd/cause.h"
#include "config/secrets.h"

static int set_up_kernel(void **state)
{
	*state = fixture_new_kernel(NULL);
	return 0;
}

#define KERNEL_ROW(function) cmocka_unit_test_setup_teardown(function, set_up_kernel, tear_down)

/* ---- logins ---- */

static void first_login_bypasses_the_data_plane(void **state)
{
	struct fixture *fixture = *state;
	const struct fixture_session *session = &fixture->sessions[1];

	fixture_log_in(fixture, NULL);
	assert_int_equal(session->kernel_logins, 0);
	assert_string_equal(session->names.target_name, FIXTURE_TARGET);
	assert_string_equal(session->names.initiator_name, manager_node_name(fixture->manager));
	assert_int_equal(session->names.address.port, fixture->portals[0].port);
	assert_memory_equal(session->names.isid.bytes, session->isid, 6);
	assert_int_equal(fixture->sessions[2].names.slot, session->names.slot + 1);
}

static void begin_login(struct fixture *fixture, struct fixture_command_result *result)
{
	struct manager_reply reply = fixture_reply(result);
	char portal[32];

	assert_int_equal(manager_portal_add(fixture->manager,
					    fixture_portal_name(fixture, 0, portal), NULL, &reply,
					    NULL),
			 0);
	fixture_wait(fixture, result);
	reply = fixture_reply(result);
	assert_int_equal(manager_login(fixture->manager, FIXTURE_TARGET, NULL, 0, NULL, &reply,
				       NULL),
			 0);
}

static bool waits_for_device_node(struct fixture *fixture)
{
	return fixture->kernel.nodes_missed >= 3;
}

/* The user may create a file system right after the login. */
static void login_and_rename_wait_for_the_device_node(void **state)
{
	struct fixture *fixture = *state;
	struct fixture_command_result result;
	struct manager_reply reply;

	fixture->kernel.has_no_nodes = true;
	begin_login(fixture, &result);
	fixture_run(fixture, has_four_up);
	fixture_run(fixture, waits_for_device_node);
	assert_false(result.done);
	fixture->kernel.has_no_nodes = false;
	fixture_wait(fixture, &result);
	assert_int_equal(result.parts, 4);

	fixture->kernel.has_no_nodes = true;
	fixture->kernel.nodes_missed = 0;
	reply = fixture_reply(&result);
	assert_int_equal(manager_map_rename(fixture->manager, fixture_map(fixture, NULL)->name,
					    "data", &reply, NULL),
			 0);
	fixture_run(fixture, waits_for_device_node);
	assert_string_equal(fixture_map(fixture, NULL)->name, "data");
	assert_false(result.done);
	fixture->kernel.has_no_nodes = false;
	fixture_wait(fixture, &result);
}

static void additional_login_waits_until_map_is_ready(void **state)
{
	const struct manager_login_options more = { .sessions = 2 };
	struct fixture *fixture = *state;
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);
	char text[32];
	const char *portal = fixture_portal_name(fixture, 0, text);

	fixture_log_in(fixture, NULL);
	fixture->kernel.has_no_nodes = true;
	assert_int_equal(manager_login(fixture->manager, FIXTURE_TARGET, &portal, 1, &more, &reply,
				       NULL),
			 0);
	fixture_run(fixture, waits_for_device_node);
	assert_false(result.done);
	fixture->kernel.has_no_nodes = false;
	fixture_wait(fixture, &result);
}

static void login_warns_if_device_node_does_not_appear(void **state)
{
	struct fixture *fixture = *state;
	struct fixture_command_result result;

	fixture->host.map_ready_ms = 100;
	fixture->kernel.has_no_nodes = true;
	begin_login(fixture, &result);
	fixture_wait(fixture, &result);
	assert_int_equal(result.code, 0);
	assert_int_equal(result.parts, 5);
	assert_string_equal(result.last_object, fixture_map(fixture, NULL)->name);
	assert_non_null(strstr(result.last_detail, "udevadm settle"));
}

static bool knows_two_maps(struct fixture *fixture)
{
	return status_of(fixture).maps == 2;
}

/* udev may hang for a long time on a disk of another array. */
static void login_and_rename_do_not_wait_for_other_maps(void **state)
{
	struct fixture *fixture = *state;
	const struct manager_session_selector port = { .has_session = true, .session_id = 5 };
	struct fixture_command_result result;
	struct manager_reply reply = fixture_reply(&result);

	fixture_log_in(fixture, NULL);
	fixture->kernel.has_no_nodes = true;
	fixture->kernel.has_node = fixture_map(fixture, NULL)->id;
	fixture->luns[5] = (struct fixture_lun){ .present = true, .naa = 9, .blocks = 4096 };
	fixture_hotplug_port(fixture, 11, "2:0:0", 1U << 5);
	fixture_hotplug_port(fixture, 12, "3:0:0", 1U << 5);
	fixture_run(fixture, knows_two_maps);
	assert_int_equal(manager_login(fixture->manager, FIXTURE_TARGET, NULL, 0, NULL, &reply,
				       NULL),
			 0);
	fixture_wait(fixture, &result);
	assert_int_equal(result.parts, 4);
	reply = fixture_reply(&result);
	assert_int_equal(
		manager_map_rename(fixture->manager,
				   fixture_map_by_id(fixture, fixture->kernel.has_node)->name,
				   "data", &reply, NULL),
		0);
	fixture_wait(fixture, &result);
	assert_int_equal(result.parts, 0);
	fixture->host.map_ready_ms = 100;
	reply = fixture_reply(&result);
	assert_int_equal(manager_rescan(fixture->manager, &port, &reply, NULL), 0);
	fixture_wait(fixture, &result);
	assert_int_equal(result.parts, 2);
	assert_non_null(strstr(result.last_detail, "udevadm settle"));
}

static void data_digest_is_requested_only_if_configured(void **state)
{
	struct fixture *fixture = *state;

	fixture_log_in(fixture, NULL);
	assert_false(fixture->portals[0].digest_requested);
	fixture->config->session.offer.data_digest = ISCSI_DIGEST_OFFER_CRC32C_NONE;
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	fixture_run(fixture, map_has_three_paths);
	fixture_run(fixture, has_four_up);
	assert_true(fixture->portals[0].digest_requested);
}

static void relogin_goes_through_the_data_plane(void **state)
{
	struct fixture *fixture = *state;
	uint32_t nexus;

	fixture_log_in(fixture, NULL);
	nexus = fixture->sessions[1].nexus;
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	fixture_run(fixture, map_has_three_paths);
	assert_int_equal(fixture_map(fixture, NULL)->idle_count,
			 1); /* the path stays in the table */
	fixture_run(fixture, has_four_up);
	assert_int_equal(fixture->sessions[1].kernel_logins, 1);
	assert_null(fixture->sessions[1].login_events); /* the login was closed */
	assert_true(fixture->sessions[1].nexus > nexus);
	assert_int_equal(fixture_map(fixture, NULL)->idle_count, 0);
	assert_int_equal(fixture->portals[0].logins, 2);
}

static bool session_one_is_drained(struct fixture *fixture)
{
	return fixture->sessions[1].drained != 0;
}

/* The kernel resends held I/O as soon as the session is logged in again. */
static void writes_are_drained_before_kernel_relogin(void **state)
{
	struct fixture *fixture = *state;
	uint32_t nexus;

	fixture_log_in(fixture, NULL);
	nexus = fixture->sessions[1].nexus;
	fixture->no_unacked_writes = false;
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	fixture_run(fixture, session_one_is_drained);
	assert_int_equal(fixture->sessions[1].drained, nexus);
	assert_int_equal(fixture->sessions[1].kernel_logins, 0);
	assert_int_equal(fixture->portals[0].ordered + fixture->portals[1].ordered, 1);
	fixture_run(fixture, has_four_up);
	assert_int_equal(fixture->sessions[1].kernel_logins, 1);
}

static bool other_portal_got_drain_read(struct fixture *fixture)
{
	return fixture->portals[1].ordered + fixture->portals[2].ordered +
		       fixture->portals[3].ordered >
	       0;
}

static bool own_portal_got_drain_read(struct fixture *fixture)
{
	return fixture->portals[0].ordered > 0;
}

static bool other_portals_are_idle(struct fixture *fixture)
{
	return list_empty(&fixture->portals[1].connections) &&
	       list_empty(&fixture->portals[2].connections) &&
	       list_empty(&fixture->portals[3].connections);
}

/* The drain runs through another portal during the reconnect delay. */
static void manual_login_leaves_the_write_drain_at_the_other_portal(void **state)
{
	const struct manager_login_options patient = { .values = LOGIN_ONE(TIME2WAIT, 60) };
	struct fixture *fixture = *state;
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);

	fixture->ops.holds_unacked_ms = 2000;
	fixture->config->session.timers.path_timeout_ms = 3000;
	fixture_log_in(fixture, &patient);
	fixture->no_unacked_writes = false;
	fixture->luns[0].stuck = true;
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	fixture_run(fixture, other_portal_got_drain_read);
	assert_int_equal(manager_login(fixture->manager, FIXTURE_TARGET, NULL, 0, NULL, &reply,
				       NULL),
			 0);
	fixture_run(fixture, session_one_is_drained);
	assert_false(own_portal_got_drain_read(fixture));
	fixture_wait(fixture, &result);
	assert_int_equal(result.code, 0);
	for (size_t i = 0; i < FIXTURE_PORTALS; i++)
		fixture->portals[i].behavior = FIXTURE_PORTAL_UNRESPONSIVE;
	fixture_run(fixture, other_portals_are_idle);
}

static void session_reconnects_after_write_drain_timeout(void **state)
{
	struct fixture *fixture = *state;

	fixture->config->session.reinstate_timeout_ms = 300;
	fixture_log_in(fixture, NULL);
	fixture->no_unacked_writes = false;
	for (size_t i = 0; i < FIXTURE_PORTALS; i++)
		fixture->portals[i].behavior = FIXTURE_REFUSES;
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	fixture_run(fixture, session_one_is_drained);
	assert_int_equal(fixture->sessions[1].kernel_logins, 0);
	for (size_t i = 0; i < FIXTURE_PORTALS; i++)
		fixture->portals[i].behavior = FIXTURE_PORTAL_ACCEPTS;
	fixture_run(fixture, has_four_up);
	assert_int_equal(fixture->sessions[1].kernel_logins, 1);
}

static void a_login_through_the_plane_follows_a_redirect(void **state)
{
	struct fixture *fixture = *state;

	fixture_log_in(fixture, NULL);
	fixture->portals[0].behavior = FIXTURE_MOVED;
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	fixture_run(fixture, has_four_up);
	assert_int_equal(fixture->sessions[1].kernel_logins, 2);
	assert_int_equal(fixture->portals[1].logins, 2);
}

static bool login_was_retried(struct fixture *fixture)
{
	return fixture->sessions[1].kernel_logins >= 2;
}

static void login_to_unresponsive_target_is_retried(void **state)
{
	struct fixture *fixture = *state;

	fixture_log_in(fixture, NULL);
	fixture->portals[0].behavior = FIXTURE_PORTAL_UNRESPONSIVE;
	fixture_lose(fixture, 1, PLANE_DOWN_TIMEOUT);
	fixture_run(fixture, login_was_retried);
	fixture->portals[0].behavior = FIXTURE_PORTAL_ACCEPTS;
	fixture_run(fixture, has_four_up);
	/* The kernel holds the unacknowledged I/O, so no drain login goes to another portal. */
	assert_int_equal(fixture->portals[1].logins, 1);
}

static bool login_is_open(struct fixture *fixture)
{
	return fixture->sessions[1].login_events != NULL;
}

static void logout_cancels_a_login_through_the_data_plane(void **state)
{
	struct fixture *fixture = *state;
	const struct manager_session_selector which = { .has_session = true, .session_id = 1 };
	struct fixture_command_result result;
	struct manager_reply reply;

	fixture_log_in(fixture, NULL);
	fixture->portals[0].behavior = FIXTURE_PORTAL_UNRESPONSIVE;
	fixture_lose(fixture, 1, PLANE_DOWN_TIMEOUT);
	fixture_run(fixture, login_is_open);
	reply = fixture_reply(&result);
	assert_int_equal(manager_logout(fixture->manager, &which, false, &reply, NULL), 0);
	fixture_wait(fixture, &result);
	assert_int_equal(result.code, 0);
	assert_null(fixture->sessions[1].login_events);
	assert_int_equal(fixture->sessions[1].forgets, 1);
}

static void the_manager_closes_while_a_login_is_open(void **state)
{
	struct fixture *fixture = *state;

	fixture_log_in(fixture, NULL);
	fixture->portals[0].behavior = FIXTURE_PORTAL_UNRESPONSIVE;
	fixture_lose(fixture, 1, PLANE_DOWN_TIMEOUT);
	fixture_run(fixture, login_is_open);
	fixture_restart(fixture); /* the fixture asserts that no login is open at close */
	fixture->portals[0].behavior = FIXTURE_PORTAL_ACCEPTS;
	fixture_run(fixture, has_four_up);
}

static void final_logout_discards_the_session_first(void **state)
{
	struct fixture *fixture = *state;
	const struct manager_session_selector which = { .has_session = true, .session_id = 2 };
	const struct plane_async async = { .event = 1, .parameter3 = 3 };
	struct fixture_command_result result;
	struct manager_reply reply;

	fixture_log_in(fixture, NULL);
	fixture->events->session_async(fixture->manager, 1, fixture->sessions[1].nexus, &async);
	assert_int_equal(fixture->sessions[1].forgets, 0); /* the session will reconnect */
	fixture_run(fixture, has_four_up);
	assert_int_equal(fixture->sessions[1].kernel_logins, 1);
	reply = fixture_reply(&result);
	assert_int_equal(manager_logout(fixture->manager, &which, false, &reply, NULL), 0);
	assert_int_equal(fixture->sessions[2].forgets, 1);
	assert_int_equal(fixture_map(fixture, NULL)->path_count, 3);
	assert_int_equal(fixture_map(fixture, NULL)->idle_count,
			 0); /* removed from the table entirely */
	fixture_wait(fixture, &result);
	assert_int_equal(fixture->sessions[2].forgets, 1);
}

/* ---- maps ---- */

static void a_map_in_use_is_not_removed(void **state)
{
	struct fixture *fixture = *state;
	struct fixture_command_result result;
	struct manager_reply reply;
	struct fault fault = { 0 };
	const char *name;

	fixture_log_in(fixture, NULL);
	name = fixture_map(fixture, NULL)->name;
	fixture->kernel.map_in_use = true;
	reply = fixture_reply(&result);
	assert_int_equal(manager_map_remove(fixture->manager, name, false, &reply, &fault), 0);
	assert_int_equal(manager_map_remove(fixture->manager, name, false, NULL, &fault),
			 -EALREADY);
	fixture_lose(fixture, 1, PLANE_DOWN_RESET); /* during the removal */
	fixture_wait(fixture, &result);
	assert_int_equal(result.code, -EBUSY);
	assert_non_null(strstr(result.text, "something has it open"));
	fixture_run(fixture, has_four_up); /* the map is unchanged and still works */
	assert_int_equal(fixture_map(fixture, NULL)->idle_count, 0);
	reply = fixture_reply(&result);
	assert_int_equal(manager_map_remove(fixture->manager, name, true, &reply, &fault), 0);
	fixture_wait(fixture, &result);
	assert_int_equal(result.code, 0);
	assert_null(fixture_map(fixture, NULL));
}

static void log_out_all(struct fixture *fixture, struct fixture_command_result *result, bool force)
{
	const struct manager_session_selector which = { .target = FIXTURE_TARGET };
	const struct manager_reply reply = fixture_reply(result);

	assert_int_equal(manager_logout(fixture->manager, &which, force, &reply, NULL), 0);
	fixture_wait(fixture, result);
}

static bool has_an_empty_map(struct fixture *fixture)
{
	return fixture_map(fixture, NULL) && fixture_map(fixture, NULL)->path_count == 0;
}

static bool has_no_map(struct fixture *fixture)
{
	return fixture_map(fixture, NULL) == NULL;
}

static void logout_fails_if_map_is_opened_at_the_last_moment(void **state)
{
	struct fixture *fixture = *state;
	struct fixture_command_result result;

	fixture_log_in(fixture, NULL);
	fixture->kernel.map_in_use = true; /* not reported to the manager yet */
	log_out_all(fixture, &result, false);
	assert_int_equal(result.code, -EBUSY);
	fixture_run(fixture, NULL);
	assert_true(has_four_up(fixture));
	fixture->kernel.map_in_use = false;
	log_out_all(fixture, &result, false);
	assert_int_equal(result.code, 0);
	fixture_run(fixture, has_no_map);
}

static void force_logged_out_map_is_removed_on_last_close(void **state)
{
	struct fixture *fixture = *state;
	struct fixture_command_result result;
	uint32_t map_id;

	fixture_log_in(fixture, NULL);
	map_id = fixture_map(fixture, NULL)->id;
	fixture->kernel.map_in_use = true;
	log_out_all(fixture, &result, true);
	fixture_run(fixture, has_an_empty_map);
	fixture_run(fixture, NULL);
	assert_true(has_an_empty_map(fixture));
	/* Otherwise a process blocked in a read could neither close the map nor be killed. */
	assert_int_equal(fixture_map(fixture, NULL)->no_path, PLANE_NO_PATH_FAIL);
	fixture->events->map_clients(fixture->manager, map_id, 1);
	fixture->kernel.map_in_use = false;
	fixture->events->map_clients(fixture->manager, map_id, 0);
	fixture_run(fixture, has_no_map);
}

static void map_keeps_queueing_while_a_session_reconnects(void **state)
{
	struct fixture *fixture = *state;
	struct fixture_command_result result;

	fixture_log_in(fixture, NULL);
	fixture->portals[0].behavior = FIXTURE_REFUSES;
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	for (uint32_t id = 2; id <= FIXTURE_PORTALS; id++) {
		const struct manager_session_selector which = { .has_session = true,
								.session_id = id };
		const struct manager_reply reply = fixture_reply(&result);

		assert_int_equal(manager_logout(fixture->manager, &which, true, &reply, NULL), 0);
		fixture_wait(fixture, &result);
	}
	fixture_run(fixture, has_an_empty_map);
	assert_int_not_equal(fixture_map(fixture, NULL)->no_path, PLANE_NO_PATH_FAIL);
}

static void busy_map_without_paths_is_removed_with_force(void **state)
{
	struct fixture *fixture = *state;
	struct fixture_command_result result;
	struct manager_reply reply;

	fixture_log_in(fixture, NULL);
	fixture->kernel.map_in_use = true;
	log_out_all(fixture, &result, true);
	fixture_run(fixture, NULL);
	reply = fixture_reply(&result);
	assert_int_equal(manager_map_remove(fixture->manager, fixture_map(fixture, NULL)->name,
					    true, &reply, NULL),
			 0);
	fixture_wait(fixture, &result);
	fixture_run(fixture, NULL);
	assert_int_equal(status_of(fixture).maps, 0);
}

static void logout_of_last_path_fails_while_map_is_in_use(void **state)
{
	struct fixture *fixture = *state;
	struct fixture_command_result result;

	fixture_log_in(fixture, NULL);
	fixture->kernel.users = 1;
	log_out_all(fixture, &result, false);
	assert_int_equal(result.code, -EBUSY);
	assert_int_equal(status_of(fixture).sessions_up, 4);
	assert_true(fixture->kernel.looks > 5); /* the manager checked repeatedly */
	assert_int_equal(fixture_map(fixture, NULL)->path_count, 4);
}

static void logout_of_last_path_fails_if_user_check_hangs(void **state)
{
	struct fixture *fixture = *state;
	struct fixture_command_result result;

	fixture_log_in(fixture, NULL);
	fixture->kernel.user_checks_hang = true;
	log_out_all(fixture, &result, false);
	assert_int_equal(result.code, -EBUSY);
	assert_int_equal(status_of(fixture).sessions_up, 4);
	fixture->kernel.user_checks_hang = false;
	log_out_all(fixture, &result, false);
	assert_int_equal(result.code, 0);
}

static void the_last_path_is_failed_by_force_only(void **state)
{
	struct fixture *fixture = *state;
	struct fault fault = { 0 };
	uint32_t path_id;

	fixture->portals_listed = 1;
	fixture_log_in(fixture, NULL);
	path_id = fixture_map(fixture, NULL)->paths[0].path_id;
	assert_int_equal(manager_path_fail(fixture->manager, path_id, false, &fault), -EBUSY);
	assert_int_equal(manager_path_fail(fixture->manager, path_id, true, &fault), 0);
}

static void transient_map_user_does_not_prevent_logout(void **state)
{
	struct fixture *fixture = *state;
	struct fixture_command_result result;

	fixture_log_in(fixture, NULL);
	fixture->kernel.users = 1;
	fixture->kernel.users_close_after = 3;
	log_out_all(fixture, &result, false);
	assert_int_equal(result.code, 0);
	assert_int_equal(status_of(fixture).sessions, 0);
}

static void logout_with_directly_used_disk_needs_force(void **state)
{
	struct fixture *fixture = *state;
	struct fixture_command_result result;

	fixture_log_in(fixture, NULL);
	fixture->kernel.held_session = 2;
	fixture->kernel.disks_unknown = 12 * FIXTURE_PORTALS; /* longer than the wait for users */
	log_out_all(fixture, &result, false);
	assert_int_equal(result.cause, CAUSE_DISK_IN_USE);
	assert_string_equal(result.text, "cannot log out session 2: sdb is mounted at /mnt");
	assert_true(has_four_up(fixture));
	log_out_all(fixture, &result, true);
	assert_int_equal(status_of(fixture).sessions, 0);
}

static void transient_disk_user_does_not_prevent_logout(void **state)
{
	struct fixture *fixture = *state;
	struct fixture_command_result result;

	fixture_log_in(fixture, NULL);
	fixture->kernel.held_session = 2;
	fixture->kernel.held_for = 3;
	log_out_all(fixture, &result, false);
	assert_int_equal(result.code, 0);
}

static void logout_all_keeps_session_with_disk_in_use(void **state)
{
	struct fixture *fixture = *state;
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);

	fixture_log_in(fixture, NULL);
	fixture->kernel.held_session = 2;
	assert_int_equal(manager_logout(fixture->manager,
					&(struct manager_session_selector){ .all = true }, false,
					&reply, NULL),
			 0);
	fixture_wait(fixture, &result);
	assert_int_equal(result.failed_parts, 1);
	assert_int_equal(status_of(fixture).sessions, 1);
	assert_int_equal(fixture->sessions[2].forgets, 0);
}

static void directly_used_disk_is_not_a_remaining_path(void **state)
{
	struct fixture *fixture = *state;
	struct fixture_command_result result;

	fixture->portals_listed = 2;
	fixture_log_in(fixture, NULL);
	fixture->kernel.users = 1;
	fixture->kernel.held_session = 2;
	fixture->events->map_shared(fixture->manager, fixture_map(fixture, NULL)->id,
				    &(struct fault){ .code = -EBUSY });
	const struct manager_session_selector first = { .has_session = true, .session_id = 1 };
	const struct manager_reply reply = fixture_reply(&result);

	assert_int_equal(manager_logout(fixture->manager, &first, false, &reply, NULL), 0);
	fixture_wait(fixture, &result);
	assert_int_equal(result.cause, CAUSE_LAST_SESSION);
}

static void the_manager_closes_while_a_logout_waits(void **state)
{
	const struct manager_session_selector which = { .target = FIXTURE_TARGET };
	struct fixture *fixture = *state;

	fixture_log_in(fixture, NULL);
	fixture->kernel.users = 1;
	assert_int_equal(manager_logout(fixture->manager, &which, false, NULL, NULL), 0);
	fixture_restart(fixture);
	fixture_run(fixture, has_four_up);                  /* the logout was dropped */
	assert_int_equal(fixture->kernel.expected_maps, 1); /* announced before it is published */
	assert_int_equal(fixture->kernel.expected_timeout_ms, 0);
}

static bool preexisting_map_has_a_limit(struct fixture *fixture)
{
	return fixture->kernel.expected_timeout_ms != 0;
}

static void preexisting_map_gets_a_limit_if_every_portal_forbids_the_login(void **state)
{
	struct fixture *fixture = *state;

	fixture_log_in(fixture, NULL);
	for (uint32_t id = 1; id <= FIXTURE_PORTALS; id++) {
		fixture->portals[id - 1].behavior = FIXTURE_DENIES;
		fixture_lose(fixture, id, PLANE_DOWN_RESET);
	}
	fixture_restart(fixture);
	fixture_run(fixture, preexisting_map_has_a_limit);
	assert_in_range(fixture->kernel.expected_timeout_ms, 900000, 960000);
}

static bool has_a_map(struct fixture *fixture)
{
	return fixture_map(fixture, NULL) != NULL;
}

static void rescan_recreates_a_removed_map(void **state)
{
	struct fixture *fixture = *state;
	const struct manager_session_selector which = { .all = true };
	struct fixture_command_result result;
	struct manager_reply reply;

	fixture_log_in(fixture, NULL);
	reply = fixture_reply(&result);
	assert_int_equal(manager_map_remove(fixture->manager, fixture_map(fixture, NULL)->name,
					    false, &reply, NULL),
			 0);
	fixture_wait(fixture, &result);
	fixture_run(fixture, NULL);
	assert_null(fixture_map(fixture, NULL));
	assert_int_equal(manager_rescan(fixture->manager, &which, NULL, NULL), 0);
	fixture_run(fixture, has_a_map);
}

static void map_load_error_is_reported_once_per_table(void **state)
{
	struct fixture *fixture = *state;
	const struct fault fault = { .code = -EINVAL, .text = "the kernel refuses the table" };

	fixture_log_in(fixture, NULL);
	for (size_t i = 0; i < 3; i++)
		fixture->events->map_load_error(fixture->manager, fixture_map(fixture, NULL)->id,
						&fault);
	assert_int_equal(events_about(fixture, "map", fault.text), 1);
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	fixture_run(fixture, has_four_up); /* an error for a new table is reported again */
	fixture->events->map_load_error(fixture->manager, fixture_map(fixture, NULL)->id, &fault);
	assert_int_equal(events_about(fixture, "map", fault.text), 2);
}

static void repeated_repairs_are_one_problem(void **state)
{
	struct fixture *fixture = *state;
	const struct fault fault = { .code = -ELOOP, .text = "the table differs again" };
	uint32_t id;

	fixture_log_in(fixture, NULL);
	id = fixture_map(fixture, NULL)->id;
	fixture->events->map_load_error(fixture->manager, id, &fault);
	fixture->events->map_changed_externally(fixture->manager, id, PLANE_OUTSIDE_TABLE);
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	fixture_run(fixture, has_four_up);
	assert_int_equal(problem_count(fixture), 1);
	assert_string_equal(problem_field(fixture, 0, "reason"), fault.text);
	assert_int_equal(count_events_of(fixture, EVENT_MAP_CHANGED_EXTERNALLY), 0);
	fixture->events->map_load_error(fixture->manager, id, &(struct fault){ 0 });
	assert_int_equal(problem_count(fixture), 0);
}

static void run_for_seconds(struct fixture *fixture, unsigned int seconds)
{
	for (const uint64_t end_us = now_us(fixture) + seconds * 1000000ULL;
	     now_us(fixture) < end_us;)
		sd_event_run(fixture->event, 100000);
}

/* The target reports REPORTED LUNS DATA HAS CHANGED each second, but no scan succeeds. */
static void failing_scans_back_off_and_are_one_problem(void **state)
{
	struct fixture *fixture = *state;

	fixture->config->session.scan_interval_ms = 0;
	fixture_log_in(fixture, NULL);
	fixture->lists_lost = 1000;
	for (unsigned int i = 0; i < 120; i++) {
		fixture->events->unit_attention(fixture->manager, 1, 77, 0x3f, 0x0e);
		run_for_seconds(fixture, 1);
	}
	assert_in_range(1000 - fixture->lists_lost, 6, 20);
	assert_int_equal(count_events_of(fixture, EVENT_LUN_SCAN_FAILED), 1);
	assert_int_equal(problem_count(fixture), 1);
	fixture->lists_lost = 0;
	run_for_seconds(fixture, 21);
	assert_int_equal(problem_count(fixture), 0);
}

static void one_failed_scan_of_an_adopted_session_is_not_blamed_on_its_luns(void **state)
{
	struct fixture *fixture = *state;

	fixture_log_in(fixture, &(struct manager_login_options){ .persistent = true });
	fixture->lists_lost = 1000;
	fixture_restart(fixture);
	run_for_seconds(fixture, 4);
	assert_int_equal(count_events_of(fixture, EVENT_LUN_SCAN_FAILED), FIXTURE_PORTALS);
	assert_string_equal(problem_field(fixture, 0, "cause"), "path-not-ready");
	run_for_seconds(fixture, 4);
	assert_string_equal(problem_field(fixture, 0, "cause"), "path-failed");
}

static void map_is_not_ok_until_it_has_a_device(void **state)
{
	struct fixture *fixture = *state;
	const uint64_t deadline_us = now_us(fixture) + 35000000;

	fixture->kernel.has_no_maps = true;
	fixture_log_in(fixture, NULL);
	fixture_run(fixture, has_four_up);
	assert_string_equal(fixture_map_field(fixture, "state"), "new");
	while (problem_count(fixture) == 0 && now_us(fixture) < deadline_us)
		sd_event_run(fixture->event, 1000000);
	assert_string_equal(problem_field(fixture, 0, "reason"),
			    "the device has not been created yet");
	assert_int_equal(status_of(fixture).maps_ok, 0);
	fixture->kernel.has_no_maps = false;
	fixture->events->map_load_error(fixture->manager, fixture_map(fixture, NULL)->id,
					&(struct fault){ 0 });
	fixture_run(fixture, NULL);
	assert_int_equal(status_of(fixture).maps_ok, 1);
}

static void map_that_fails_to_load_is_not_ok(void **state)
{
	const struct fault busy = { .code = -EBUSY,
				    .text = "sdb is mounted at /mnt, and shows the same unit" };
	struct fixture *fixture = *state;

	fixture->kernel.has_no_maps = true;
	fixture_log_in(fixture, NULL);
	fixture->events->map_load_error(fixture->manager, fixture_map(fixture, NULL)->id, &busy);
	fixture_run(fixture, NULL);
	assert_string_equal(fixture_map_field(fixture, "state"), "new");
	assert_string_equal(problem_field(fixture, 0, "reason"), busy.text);
	assert_int_equal(status_of(fixture).maps_ok, 0);
	fixture->kernel.has_no_maps = false;
	fixture->events->map_load_error(fixture->manager, fixture_map(fixture, NULL)->id,
					&(struct fault){ 0 });
	fixture_run(fixture, NULL);
	assert_int_equal(status_of(fixture).maps_ok, 1);
}

static void note_reason(void *owner, const struct manager_condition_view *view)
{
	snprintf(owner, 160, "%s", view->reason);
}

static void status_reports_second_user_while_it_exists(void **state)
{
	const struct fault busy = { .code = -EBUSY, .text = "sdb is mounted at /mnt" };
	struct fixture *fixture = *state;
	char reported[160] = "";

	fixture_log_in(fixture, NULL);
	fixture->events->map_shared(fixture->manager, fixture_map(fixture, NULL)->id, &busy);
	manager_visit_conditions(fixture->manager, note_reason, reported);
	assert_string_equal(reported,
			    "the LUN is also in use outside the map, which can corrupt data: "
			    "sdb is mounted at /mnt");
	assert_int_equal(events_about(fixture, "map", "allow-second-user = yes"), 1);
	fixture->events->map_shared(fixture->manager, fixture_map(fixture, NULL)->id,
				    &(struct fault){ 0 });
	reported[0] = '\0';
	manager_visit_conditions(fixture->manager, note_reason, reported);
	assert_string_equal(reported, "");
}

static void allowed_second_user_is_reported_as_unusable_path(void **state)
{
	const struct fault busy = { .code = -EBUSY, .text = "sdb is mounted at /mnt" };
	struct fixture *fixture = *state;
	char reported[160] = "";

	fixture->config->map.plane.allow_direct_use = true;
	fixture_log_in(fixture, NULL);
	fixture->events->map_shared(fixture->manager, fixture_map(fixture, NULL)->id, &busy);
	manager_visit_conditions(fixture->manager, note_reason, reported);
	assert_string_equal(reported,
			    "one path is unavailable for failover: sdb is mounted at /mnt");
}

static void find_multipathd(bool coexist_with_multipathd, struct fault found[MANAGER_CONFLICTS_MAX])
{
	fault_set(&found[0], -EBUSY, "multipathd runs");
}

static void enable_multipathd_conflict(struct fixture *fixture)
{
	fixture->check_conflicts = find_multipathd;
}

static void copy_text(void *owner, const char *text)
{
	snprintf(owner, 160, "%s", text);
}

static bool conflict_was_reported(struct fixture *fixture)
{
	return count_events_of(fixture, EVENT_CONFLICTING_SERVICE) > 0;
}

static void conflicting_service_is_reported(void **state)
{
	struct fixture *fixture = fixture_new_kernel(enable_multipathd_conflict);
	char reported[160] = "";

	*state = fixture;
	fixture_run(fixture, conflict_was_reported);
	manager_visit_conflicts(fixture->manager, copy_text, reported);
	assert_string_equal(reported, "multipathd runs");
}

static void descriptions_include_kernel_device_names(void **state)
{
	struct fixture *fixture = *state;

	fixture->portals_listed = 1;
	fixture_log_in(fixture, NULL);
	assert_string_equal(fixture_session_field(fixture, 1, "transport"), "iscsi");
	assert_string_equal(fixture_session_field(fixture, 1, "device"), "host3");
	assert_string_equal(fixture_session_field(fixture, 1, "sid"), "41");
	assert_string_equal(fixture_json_field(manager_describe_paths(fixture->manager, NULL, 1),
					       "/0/device"),
			    "sdb0");
	assert_string_equal(fixture_map_field(fixture, "device"), "dm-1");
	assert_string_equal(fixture_map_field(fixture, "node"), "/dev/mapper/mpath0");
	assert_string_equal(fixture_map_field(fixture, "socket"), "");
}

/* ---- LUNs ---- */

static bool has_grown(struct fixture *fixture)
{
	return fixture_map(fixture, NULL)->blocks == 8192;
}

static void unit_attention_from_kernel_updates_capacity(void **state)
{
	struct fixture *fixture = *state;

	fixture_log_in(fixture, NULL);
	fixture->luns[0].blocks = 8192;
	for (uint32_t id = 1; id <= 4; id++)
		fixture->events->unit_attention(fixture->manager, id, 0, 0x2a, 0x09);
	fixture_run(fixture, has_grown);
	assert_int_equal(fixture_map(fixture, NULL)->path_count, 4);
}

static bool has_two_maps(struct fixture *fixture)
{
	return status_of(fixture).maps == 2 && status_of(fixture).maps_ok == 2;
}

static void unit_attention_on_any_lun_finds_new_luns(void **state)
{
	struct fixture *fixture = *state;
	const uint64_t no_owned_path = 7ULL << 48;

	fixture_log_in(fixture, NULL);
	fixture->luns[1] = (struct fixture_lun){ .present = true, .naa = 2, .blocks = 4096 };
	for (uint32_t id = 1; id <= 4; id++)
		fixture->events->unit_attention(fixture->manager, id, no_owned_path, 0x3f, 0x0e);
	fixture_run(fixture, has_two_maps);
}

static bool four_disks_were_deleted(struct fixture *fixture)
{
	return fixture->kernel.lun_deletes == 4 && status_of(fixture).maps == 1;
}

static void disks_of_unmapped_lun_are_deleted(void **state)
{
	struct fixture *fixture = *state;

	fixture->luns[1] = (struct fixture_lun){ .present = true, .naa = 2, .blocks = 4096 };
	fixture_log_in(fixture, NULL);
	fixture->luns[1].present = false;
	for (uint32_t id = 1; id <= 4; id++)
		fixture->events->unit_attention(fixture->manager, id, 0, 0x3f, 0x0e);
	fixture_run(fixture,
		    four_disks_were_deleted); /* the fixture asserts that the tables change first */
	assert_int_equal(status_of(fixture).paths, 4);
}

static void path_with_a_deleted_disk_fails_until_it_has_a_new_one(void **state)
{
	struct fixture *fixture = *state;

	fixture_log_in(fixture, NULL);
	fixture->sessions[1].luns = 0;
	fixture->events->nexus_luns(fixture->manager, 1);
	assert_int_equal(status_of(fixture).paths_usable, 3);
	fixture_run(fixture, has_four_up);
	assert_int_equal(status_of(fixture).paths_usable, 4);
}

static bool lun_1_has_no_path(struct fixture *fixture)
{
	const struct fixture_map *map = fixture_map(fixture, "mpath1");

	return map && map->path_count + map->idle_count == 0;
}

static void log_in_with_two_luns(struct fixture *fixture)
{
	fixture->portals_listed = 1;
	fixture->luns[1] = (struct fixture_lun){ .present = true, .naa = 2, .blocks = 4096 };
	fixture_log_in(fixture, NULL);
	fixture->kernel.map_in_use = true; /* udev reads new devices */
}

/* A process that reads from the map would wait in vain and keep the map open. */
static void unmapped_lun_gets_short_no_path_timeout(void **state)
{
	struct fixture *fixture = *state;

	log_in_with_two_luns(fixture);
	fixture->luns[1].present = false;
	fixture->events->unit_attention(fixture->manager, 1, 0, 0x3f, 0x0e);
	fixture_run(fixture, lun_1_has_no_path);
	assert_int_equal(fixture_map(fixture, "mpath1")->no_path_timeout_ms, 60000);
	assert_int_equal(fixture_map(fixture, "mpath0")->no_path, PLANE_NO_PATH_QUEUE);
}

static void lun_missing_after_relogin_queues_for_15_minutes(void **state)
{
	struct fixture *fixture = *state;

	log_in_with_two_luns(fixture);
	fixture->luns[1].present = false;
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	fixture_run(fixture, lun_1_has_no_path);
	fixture_run(fixture, NULL);
	assert_in_range(fixture_map(fixture, "mpath1")->no_path_timeout_ms, 900000, 901000);
}

static bool all_paths_are_replaced(struct fixture *fixture)
{
	const struct manager_status status = status_of(fixture);

	return fixture->kernel.lun_deletes == 4 && status.maps == 1 && status.paths_usable == 4;
}

static void replaced_lun_gets_new_disks_and_map(void **state)
{
	struct fixture *fixture = *state;
	uint32_t map_id;

	fixture_log_in(fixture, NULL);
	map_id = fixture_map(fixture, NULL)->id;
	fixture->luns[0].naa = 9;
	for (uint32_t id = 1; id <= 4; id++)
		fixture->events->unit_attention(fixture->manager, id, 0, 0x3f, 0x03);
	fixture_run(fixture, all_paths_are_replaced);
	assert_null(fixture_map_by_id(fixture, map_id));
}

static bool has_one_up(struct fixture *fixture)
{
	return status_of(fixture).sessions_up == 1 && status_of(fixture).paths_usable == 1;
}

static void udev_wwid_mismatch_is_reported_once(void **state)
{
	struct fixture *fixture = *state;
	char *udev_wwid = fixture->kernel.udev_identity;

	fixture->portals_listed = 1;
	snprintf(udev_wwid, 264, "360253850%022d01", 0);
	fixture_log_in(fixture, NULL);
	assert_int_equal(count_events_of(fixture, EVENT_WWID_MISMATCH), 0);
	snprintf(udev_wwid, 264, "360%028d02", 0);
	for (size_t i = 0; i < 3; i++) {
		fixture_lose(fixture, 1, PLANE_DOWN_RESET);
		fixture_run(fixture, has_one_up); /* the WWID that pathd read takes precedence */
		assert_int_equal(count_events_of(fixture, EVENT_WWID_MISMATCH), 1);
	}
}

/* A unit attention during a probe restarts the probe. The WWID is unknown until it completes. */
static void restarted_probe_reports_no_wwid_mismatch(void **state)
{
	struct fixture *fixture = *state;

	fixture->portals_listed = 1;
	fixture->kernel.reports_attentions = true;
	fixture->sessions[1].attention_due = true;
	fixture->luns[0].attention_asc = 0x3f;
	fixture->luns[0].attention_ascq = 0x05;
	snprintf(fixture->kernel.udev_identity, sizeof(fixture->kernel.udev_identity),
		 "360253850%022d01", 0);
	fixture_log_in(fixture, NULL);
	fixture_run(fixture, has_one_up);
	assert_int_equal(count_events_of(fixture, EVENT_WWID_MISMATCH), 0);
}

/* ---- existing sessions and maps ---- */

/* A name that another program chose may be used in /etc/fstab. */
static void existing_map_keeps_its_name(void **state)
{
	struct fixture *fixture = *state;

	snprintf(fixture->kernel.found_name, sizeof(fixture->kernel.found_name), "mpatha");
	fixture_log_in(fixture, NULL);
	assert_non_null(fixture_map(fixture, "mpatha"));
}

static void invalid_name_of_existing_map_is_not_kept(void **state)
{
	struct fixture *fixture = *state;

	snprintf(fixture->kernel.found_name, sizeof(fixture->kernel.found_name), "mpath a");
	fixture_log_in(fixture, NULL);
	assert_null(fixture_map(fixture, "mpath a"));
	assert_non_null(fixture_map(fixture, NULL));
}

static bool has_eight_up(struct fixture *fixture)
{
	return status_of(fixture).sessions_up == 4 && status_of(fixture).paths_usable == 8;
}

static bool is_adopted(struct fixture *fixture)
{
	return fixture->kernel.adoption_ends == 1;
}

static void running_sessions_are_adopted(void **state)
{
	struct fixture *fixture = *state;
	char name[128];
	uint8_t isid[6];

	fixture->luns[1] = (struct fixture_lun){ .present = true, .naa = 2, .blocks = 4096 };
	fixture_log_in(fixture, NULL); /* not persistent, but running sessions are adopted anyway */
	strcpy(name, fixture_map(fixture, NULL)->name);
	memcpy(isid, fixture->sessions[3].isid, 6);
	fixture_restart(fixture);
	fixture_run(fixture, is_adopted);
	assert_int_equal(status_of(fixture).sessions_up, 4);
	assert_int_equal(status_of(fixture).paths_usable, 8);
	assert_int_equal(status_of(fixture).maps_ok, 2);
	assert_int_equal(fixture_map(fixture, name)->path_count, 4);
	assert_memory_equal(fixture->sessions[3].isid, isid, 6);
	for (size_t i = 0; i < FIXTURE_PORTALS; i++)
		assert_int_equal(fixture->portals[i].logins,
				 1); /* only the login before the restart */
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	fixture_run(fixture, has_eight_up);
	assert_int_equal(fixture->sessions[1].kernel_logins, 1);
}

static void persistent_logins_reuse_adopted_sessions(void **state)
{
	struct fixture *fixture = *state;
	const struct manager_login_options options = { .persistent = true };

	fixture_log_in(fixture, &options);
	fixture_restart(fixture);
	fixture_run(fixture, is_adopted);
	fixture_run(fixture, NULL);
	assert_int_equal(status_of(fixture).sessions, 4);
	for (size_t i = 0; i < FIXTURE_PORTALS; i++)
		assert_int_equal(fixture->portals[i].logins, 1);
}

static void adopted_disconnected_session_logs_in(void **state)
{
	struct fixture *fixture = *state;

	fixture_log_in(fixture, NULL);
	fixture->portals[0].behavior = FIXTURE_REFUSES;
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	fixture_run(fixture, map_has_three_paths);
	fixture->no_unacked_writes = false; /* the new daemon cannot know what was in flight */
	fixture_restart(fixture);
	/* Adoption completes without this session, so that the maps do not wait for it. */
	fixture_run(fixture, is_adopted);
	assert_int_equal(status_of(fixture).sessions, 4);
	assert_int_equal(status_of(fixture).sessions_up, 3);
	fixture->portals[0].behavior = FIXTURE_PORTAL_ACCEPTS;
	fixture_run(fixture, has_four_up);
	assert_true(fixture->sessions[1].kernel_logins > 0);
	assert_true(fixture->sessions[1].drained > 0);
}

static bool adopted_three_sessions(struct fixture *fixture)
{
	return is_adopted(fixture) && status_of(fixture).sessions_up == 3;
}

static void vanished_session_is_not_adopted(void **state)
{
	struct fixture *fixture = *state;

	fixture_log_in(fixture, NULL);
	fixture->kernel.one_vanishes = true;
	fixture_restart(fixture);
	fixture_run(fixture, adopted_three_sessions);
	assert_int_equal(status_of(fixture).sessions, 3);
}

static void add_iscsid_session(struct fixture *fixture)
{
	struct fixture_found *left = &fixture->kernel.found[0];

	left->found = (struct plane_found){
		.key = 77,
		.kind = PLANE_FOUND_ISCSI,
		.transport = "iscsi",
		.running = true,
		.names = { .target_name = FIXTURE_TARGET },
		.negotiated = { .isid = { { 0x00, 0x02, 0x3d, 0, 0, 77 } } },
	};
	strcpy(left->found.names.address.host, "127.0.0.1");
	left->found.names.address.port = fixture->portals[0].port;
	left->found.names.address.has_tag = true;
	left->found.names.address.tag = fixture->portals[0].tag;
	fixture->kernel.found_count = 1;
}

static void iscsid_sessions_are_not_adopted_by_default(void **state)
{
	struct fixture *fixture = fixture_new_kernel(add_iscsid_session);

	*state = fixture;
	fixture_run(fixture, is_adopted);
	assert_int_equal(status_of(fixture).sessions, 0);
	assert_int_equal(count_events_of(fixture, EVENT_SESSION_NOT_ADOPTED), 1);
	assert_int_equal(events_about(fixture, "session", "adopt=all"), 1); /* the suggested fix */
}

static void add_adoptable_iscsid_session(struct fixture *fixture)
{
	add_iscsid_session(fixture);
	fixture->config->daemon.adopt = CONFIG_ADOPT_ALL;
}

static void iscsid_sessions_are_adopted_with_adopt_all(void **state)
{
	struct fixture *fixture = fixture_new_kernel(add_adoptable_iscsid_session);

	*state = fixture;
	fixture_run(fixture, is_adopted);
	assert_int_equal(status_of(fixture).sessions_up, 1);
	assert_int_equal(fixture_map(fixture, NULL)->path_count, 1);
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	fixture_run(fixture, has_one_up);
	assert_int_equal(fixture->sessions[1].kernel_logins, 1);
	assert_false(fixture->isid_used_early); /* its new ISID is stored by now */
}

/* The kernel does not reveal the sessions' secret, and the target has not been discovered. */
static void login_sets_credentials_of_adopted_session(void **state)
{
	static const struct secret secret = { .bytes = "123456789abc", .length = 12 };
	const struct manager_login_options options = {
		.has_auth = true,
		.auth = STORE_AUTH_CHAP,
		.user = "joe",
		.secret = &secret,
		.persistent = true,
	};
	struct fixture *fixture = fixture_new_kernel(add_adoptable_iscsid_session);
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);

	*state = fixture;
	fixture->portals[0].user = "joe";
	fixture_run(fixture, is_adopted);
	assert_int_equal(manager_login(fixture->manager, FIXTURE_TARGET, NULL, 0, &options, &reply,
				       NULL),
			 0);
	fixture_wait(fixture, &result);
	assert_int_equal(result.code, 0);
	assert_int_equal(status_of(fixture).sessions, 1);
	assert_int_equal(status_of(fixture).persistents, 1);
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	fixture_run(fixture, has_one_up);
	assert_int_equal(fixture_count_chap(fixture), 1);
}

static void find_no_service(bool coexist_with_multipathd, struct fault found[MANAGER_CONFLICTS_MAX])
{
}

static void add_monitored_iscsid_session(struct fixture *fixture)
{
	add_adoptable_iscsid_session(fixture);
	fixture->check_conflicts = find_no_service;
}

static void start_iscsid(const struct fixture *fixture)
{
	char command[1024];

	snprintf(command, sizeof(command),
		 "mkdir -p %s/proc/net && cd %s/proc/net && "
		 "printf '0 8 100 00000001\\n0 8 200 00000001\\n' >netlink && "
		 "echo '0: 2 0 10000 0001 01 1 @ISCSIADM_ABSTRACT_NAMESPACE' >unix",
		 fixture->state_dir, fixture->state_dir);
	assert_int_equal(system(command), 0);
}

static void a_running_iscsid_is_reported_and_keeps_its_isid(void **state)
{
	struct fixture *fixture;
	char reported[160] = "";

	*state = fixture = fixture_new_kernel(add_monitored_iscsid_session);
	fixture_run(fixture, is_adopted);
	manager_visit_conflicts(fixture->manager, copy_text, reported);
	assert_string_equal(reported, "");
	start_iscsid(fixture);
	manager_visit_conflicts(fixture->manager, copy_text, reported);
	assert_non_null(strstr(reported, "both claim session 1"));
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	fixture_run(fixture, has_one_up);
	assert_memory_not_equal(fixture_session_field(fixture, 1, "isid"), "00023d", 6);
}

static void adopted_iscsid_session_keeps_its_isid(void **state)
{
	static const uint8_t theirs[] = { 0x00, 0x02, 0x3d, 0, 0, 77 };
	struct fixture *fixture = fixture_new_kernel(add_adoptable_iscsid_session);

	*state = fixture;
	fixture_run(fixture, is_adopted);
	fixture->no_unacked_writes = false;
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	fixture_run(fixture, session_one_is_drained);
	assert_int_equal(fixture->portals[0].ordered, 1);
	assert_memory_equal(fixture->portals[0].last_isid, theirs, 6);
	assert_int_equal(drain_timeouts(fixture, "session"), 0);
	fixture_run(fixture, has_one_up);
	fixture_run(fixture, NULL);
	fixture->no_unacked_writes = true;
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	fixture_run(fixture, has_one_up);
	assert_int_equal(fixture->portals[0].ordered, 1);
	assert_memory_equal(fixture->portals[0].last_isid, theirs, 6);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		KERNEL_ROW(first_login_bypasses_the_data_plane),
		KERNEL_ROW(login_and_rename_wait_for_the_device_node),
		KERNEL_ROW(additional_login_waits_until_map_is_ready),
		KERNEL_ROW(login_warns_if_device_node_does_not_appear),
		KERNEL_ROW(login_and_rename_do_not_wait_for_other_maps),
		KERNEL_ROW(data_digest_is_requested_only_if_configured),
		KERNEL_ROW(relogin_goes_through_the_data_plane),
		KERNEL_ROW(existing_map_keeps_its_name),
		KERNEL_ROW(invalid_name_of_existing_map_is_not_kept),
		KERNEL_ROW(writes_are_drained_before_kernel_relogin),
		KERNEL_ROW(manual_login_leaves_the_write_drain_at_the_other_portal),
		KERNEL_ROW(session_reconnects_after_write_drain_timeout),
		KERNEL_ROW(a_login_through_the_plane_follows_a_redirect),
		KERNEL_ROW(login_to_unresponsive_target_is_retried),
		KERNEL_ROW(logout_cancels_a_login_through_the_data_plane),
		KERNEL_ROW(the_manager_closes_while_a_login_is_open),
		KERNEL_ROW(final_logout_discards_the_session_first),
		KERNEL_ROW(a_map_in_use_is_not_removed),
		KERNEL_ROW(logout_fails_if_map_is_opened_at_the_last_moment),
		KERNEL_ROW(force_logged_out_map_is_removed_on_last_close),
		KERNEL_ROW(map_keeps_queueing_while_a_session_reconnects),
		KERNEL_ROW(busy_map_without_paths_is_removed_with_force),
		KERNEL_ROW(logout_of_last_path_fails_while_map_is_in_use),
		KERNEL_ROW(logout_of_last_path_fails_if_user_check_hangs),
		KERNEL_ROW(the_last_path_is_failed_by_force_only),
		KERNEL_ROW(transient_map_user_does_not_prevent_logout),
		KERNEL_ROW(logout_with_directly_used_disk_needs_force),
		KERNEL_ROW(transient_disk_user_does_not_prevent_logout),
		KERNEL_ROW(logout_all_keeps_session_with_disk_in_use),
		KERNEL_ROW(directly_used_disk_is_not_a_remaining_path),
		KERNEL_ROW(the_manager_closes_while_a_logout_waits),
		KERNEL_ROW(preexisting_map_gets_a_limit_if_every_portal_forbids_the_login),
		KERNEL_ROW(rescan_recreates_a_removed_map),
		KERNEL_ROW(map_load_error_is_reported_once_per_table),
		KERNEL_ROW(repeated_repairs_are_one_problem),
		KERNEL_ROW(failing_scans_back_off_and_are_one_problem),
		KERNEL_ROW(one_failed_scan_of_an_adopted_session_is_not_blamed_on_its_luns),
		KERNEL_ROW(map_that_fails_to_load_is_not_ok),
		KERNEL_ROW(map_is_not_ok_until_it_has_a_device),
		KERNEL_ROW(status_reports_second_user_while_it_exists),
		KERNEL_ROW(allowed_second_user_is_reported_as_unusable_path),
		KERNEL_ROW(descriptions_include_kernel_device_names),
		KERNEL_ROW(unit_attention_from_kernel_updates_capacity),
		KERNEL_ROW(unit_attention_on_any_lun_finds_new_luns),
		KERNEL_ROW(disks_of_unmapped_lun_are_deleted),
		KERNEL_ROW(path_with_a_deleted_disk_fails_until_it_has_a_new_one),
		KERNEL_ROW(unmapped_lun_gets_short_no_path_timeout),
		KERNEL_ROW(lun_missing_after_relogin_queues_for_15_minutes),
		KERNEL_ROW(replaced_lun_gets_new_disks_and_map),
		KERNEL_ROW(udev_wwid_mismatch_is_reported_once),
		KERNEL_ROW(restarted_probe_reports_no_wwid_mismatch),
		KERNEL_ROW(running_sessions_are_adopted),
		KERNEL_ROW(persistent_logins_reuse_adopted_sessions),
		KERNEL_ROW(adopted_disconnected_session_logs_in),
		KERNEL_ROW(vanished_session_is_not_adopted),
		cmocka_unit_test_teardown(conflicting_service_is_reported, tear_down),
		cmocka_unit_test_teardown(iscsid_sessions_are_not_adopted_by_default, tear_down),
		cmocka_unit_test_teardown(iscsid_sessions_are_adopted_with_adopt_all, tear_down),
		cmocka_unit_test_teardown(login_sets_credentials_of_adopted_session, tear_down),
		cmocka_unit_test_teardown(adopted_iscsid_session_keeps_its_isid, tear_down),
		cmocka_unit_test_teardown(a_running_iscsid_is_reported_and_keeps_its_isid,
					  tear_down),
	};

	return cmocka_run_group_tests_name("manager kernel data plane", tests, NULL, NULL);
}
