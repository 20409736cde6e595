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
	*state = rig_new_kernel(NULL);
	return 0;
}

#define KERNEL_ROW(function) cmocka_unit_test_setup_teardown(function, set_up_kernel, tear_down)

/* ---- logins ---- */

static void first_login_bypasses_the_data_plane(void **state)
{
	struct rig *rig = *state;
	const struct rig_session *session = &rig->sessions[1];

	rig_log_in(rig, NULL);
	assert_int_equal(session->kernel_logins, 0);
	assert_string_equal(session->names.target_name, RIG_TARGET);
	assert_string_equal(session->names.initiator_name, manager_node_name(rig->manager));
	assert_int_equal(session->names.address.port, rig->portals[0].port);
	assert_memory_equal(session->names.isid.bytes, session->isid, 6);
	assert_int_equal(rig->sessions[2].names.slot, session->names.slot + 1);
}

static void begin_login(struct rig *rig, struct rig_command_result *answer)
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

static bool waits_for_device_node(struct rig *rig)
{
	return rig->kernel.nodes_missed >= 3;
}

/* The user may create a file system right after the login. */
static void login_and_rename_wait_for_the_device_node(void **state)
{
	struct rig *rig = *state;
	struct rig_command_result answer;
	struct manager_reply reply;

	rig->kernel.has_no_nodes = true;
	begin_login(rig, &answer);
	rig_run(rig, has_four_up);
	rig_run(rig, waits_for_device_node);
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
	rig_run(rig, waits_for_device_node);
	assert_string_equal(rig_map(rig, NULL)->name, "data");
	assert_false(answer.done);
	rig->kernel.has_no_nodes = false;
	rig_wait(rig, &answer);
}

static void additional_login_waits_until_map_is_ready(void **state)
{
	const struct manager_login_options more = { .sessions = 2 };
	struct rig *rig = *state;
	struct rig_command_result answer;
	const struct manager_reply reply = rig_reply(&answer);
	char text[32];
	const char *portal = rig_portal_name(rig, 0, text);

	rig_log_in(rig, NULL);
	rig->kernel.has_no_nodes = true;
	assert_int_equal(manager_login(rig->manager, RIG_TARGET, &portal, 1, &more, &reply, NULL),
			 0);
	rig_run(rig, waits_for_device_node);
	assert_false(answer.done);
	rig->kernel.has_no_nodes = false;
	rig_wait(rig, &answer);
}

static void login_warns_if_device_node_does_not_appear(void **state)
{
	struct rig *rig = *state;
	struct rig_command_result answer;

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
static void login_and_rename_do_not_wait_for_other_maps(void **state)
{
	struct rig *rig = *state;
	const struct manager_session_selector port = { .has_session = true, .session_id = 5 };
	struct rig_command_result answer;
	struct manager_reply reply = rig_reply(&answer);

	rig_log_in(rig, NULL);
	rig->kernel.has_no_nodes = true;
	rig->kernel.has_node = rig_map(rig, NULL)->id;
	rig->units[5] = (struct rig_lun){ .present = true, .naa = 9, .blocks = 4096 };
	rig_hotplug_port(rig, 11, "2:0:0", 1U << 5);
	rig_hotplug_port(rig, 12, "3:0:0", 1U << 5);
	rig_run(rig, knows_two_maps);
	assert_int_equal(manager_login(rig->manager, RIG_TARGET, NULL, 0, NULL, &reply, NULL), 0);
	rig_wait(rig, &answer);
	assert_int_equal(answer.parts, 4);
	reply = rig_reply(&answer);
	assert_int_equal(manager_map_rename(rig->manager,
					    rig_map_by_id(rig, rig->kernel.has_node)->name, "data",
					    &reply, NULL),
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

static void data_digest_is_preferred_with_sends_from_memory(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, NULL);
	assert_false(rig->portals[0].asked_for_digest);
	rig->ops.sends_from_memory = true;
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	rig_run(rig, map_has_three_paths);
	rig_run(rig, has_four_up);
	assert_true(rig->portals[0].asked_for_digest);
}

static void configured_data_digest_overrides_the_default(void **state)
{
	struct rig *rig = *state;

	rig->ops.sends_from_memory = true;
	rig->config->session.data_digest = ISCSI_DIGEST_OFFER_NONE_CRC32C;
	rig_log_in(rig, NULL);
	assert_false(rig->portals[0].asked_for_digest);
}

static void relogin_goes_through_the_data_plane(void **state)
{
	struct rig *rig = *state;
	uint32_t nexus;

	rig_log_in(rig, NULL);
	nexus = rig->sessions[1].nexus;
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	rig_run(rig, map_has_three_paths);
	assert_int_equal(rig_map(rig, NULL)->idle_count, 1); /* the path stays in the table */
	rig_run(rig, has_four_up);
	assert_int_equal(rig->sessions[1].kernel_logins, 1);
	assert_null(rig->sessions[1].login_events); /* the login was closed */
	assert_true(rig->sessions[1].nexus > nexus);
	assert_int_equal(rig_map(rig, NULL)->idle_count, 0);
	assert_int_equal(rig->portals[0].logins, 2);
}

static bool session_one_is_drained(struct rig *rig)
{
	return rig->sessions[1].proven != 0;
}

/* The kernel resends held I/O as soon as the session is logged in again. */
static void writes_are_drained_before_kernel_relogin(void **state)
{
	struct rig *rig = *state;
	uint32_t nexus;

	rig_log_in(rig, NULL);
	nexus = rig->sessions[1].nexus;
	rig->no_unacked_writes = false;
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	rig_run(rig, session_one_is_drained);
	assert_int_equal(rig->sessions[1].proven, nexus);
	assert_int_equal(rig->sessions[1].kernel_logins, 0);
	assert_int_equal(rig->portals[0].ordered + rig->portals[1].ordered, 1);
	rig_run(rig, has_four_up);
	assert_int_equal(rig->sessions[1].kernel_logins, 1);
}

static bool other_portal_got_drain_read(struct rig *rig)
{
	return rig->portals[1].ordered + rig->portals[2].ordered + rig->portals[3].ordered > 0;
}

static bool own_portal_got_drain_read(struct rig *rig)
{
	return rig->portals[0].ordered > 0;
}

static bool other_portals_are_idle(struct rig *rig)
{
	return list_empty(&rig->portals[1].connections) &&
	       list_empty(&rig->portals[2].connections) && list_empty(&rig->portals[3].connections);
}

/* The drain runs through another portal during the reconnect delay, which a manual login skips. */
static void manual_login_moves_drain_to_own_portal(void **state)
{
	const struct manager_login_options patient = { .values = LOGIN_ONE(TIME2WAIT, 60) };
	struct rig *rig = *state;
	struct rig_command_result answer;
	const struct manager_reply reply = rig_reply(&answer);

	rig->ops.holds_unacked_ms = 2000;
	rig->config->session.timers.path_timeout_ms = 3000;
	rig_log_in(rig, &patient);
	rig->no_unacked_writes = false;
	rig->units[0].stuck = true;
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	rig_run(rig, other_portal_got_drain_read);
	assert_int_equal(manager_login(rig->manager, RIG_TARGET, NULL, 0, NULL, &reply, NULL), 0);
	rig_run(rig, own_portal_got_drain_read);
	rig_run(rig, session_one_is_drained);
	for (size_t i = 0; i < RIG_PORTALS; i++)
		rig->portals[i].behavior = RIG_PORTAL_UNRESPONSIVE;
	rig_run(rig, other_portals_are_idle);
}

static void session_reconnects_after_drain_timeout(void **state)
{
	struct rig *rig = *state;

	rig->config->session.reinstate_timeout_ms = 300;
	rig_log_in(rig, NULL);
	rig->no_unacked_writes = false;
	for (size_t i = 0; i < RIG_PORTALS; i++)
		rig->portals[i].behavior = RIG_REFUSES;
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	rig_run(rig, session_one_is_drained);
	assert_int_equal(rig->sessions[1].kernel_logins, 0);
	for (size_t i = 0; i < RIG_PORTALS; i++)
		rig->portals[i].behavior = RIG_PORTAL_ACCEPTS;
	rig_run(rig, has_four_up);
	assert_int_equal(rig->sessions[1].kernel_logins, 1);
}

static void a_login_through_the_plane_follows_a_redirect(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, NULL);
	rig->portals[0].behavior = RIG_MOVED;
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	rig_run(rig, has_four_up);
	assert_int_equal(rig->sessions[1].kernel_logins, 2);
	assert_int_equal(rig->portals[1].logins, 2);
}

static bool login_was_retried(struct rig *rig)
{
	return rig->sessions[1].kernel_logins >= 2;
}

static void login_to_unresponsive_target_is_retried(void **state)
{
	struct rig *rig = *state;

	rig->config->session.response_timeout_ms = 500;
	rig_log_in(rig, NULL);
	rig->portals[0].behavior = RIG_PORTAL_UNRESPONSIVE;
	rig_lose(rig, 1, PLANE_DOWN_TIMEOUT);
	rig_run(rig, login_was_retried);
	rig->portals[0].behavior = RIG_PORTAL_ACCEPTS;
	rig_run(rig, has_four_up);
	/* The kernel holds the unacknowledged I/O, so no drain login goes to another portal. */
	assert_int_equal(rig->portals[1].logins, 1);
}

static bool login_is_open(struct rig *rig)
{
	return rig->sessions[1].login_events != NULL;
}

static void logout_cancels_a_login_through_the_data_plane(void **state)
{
	struct rig *rig = *state;
	const struct manager_session_selector which = { .has_session = true, .session_id = 1 };
	struct rig_command_result answer;
	struct manager_reply reply;

	rig_log_in(rig, NULL);
	rig->portals[0].behavior = RIG_PORTAL_UNRESPONSIVE;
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
	rig->portals[0].behavior = RIG_PORTAL_UNRESPONSIVE;
	rig_lose(rig, 1, PLANE_DOWN_TIMEOUT);
	rig_run(rig, login_is_open);
	rig_restart(rig); /* the rig asserts that no login is open at close */
	rig->portals[0].behavior = RIG_PORTAL_ACCEPTS;
	rig_run(rig, has_four_up);
}

static void final_logout_discards_the_session_first(void **state)
{
	struct rig *rig = *state;
	const struct manager_session_selector which = { .has_session = true, .session_id = 2 };
	const struct plane_async async = { .event = 1, .parameter3 = 3 };
	struct rig_command_result answer;
	struct manager_reply reply;

	rig_log_in(rig, NULL);
	rig->events->session_async(rig->manager, 1, rig->sessions[1].nexus, &async);
	assert_int_equal(rig->sessions[1].forgets, 0); /* the session will reconnect */
	rig_run(rig, has_four_up);
	assert_int_equal(rig->sessions[1].kernel_logins, 1);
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
	struct rig_command_result answer;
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

static void log_out_all(struct rig *rig, struct rig_command_result *answer, bool force)
{
	const struct manager_session_selector which = { .target = RIG_TARGET };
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

static void logout_fails_if_map_is_opened_at_the_last_moment(void **state)
{
	struct rig *rig = *state;
	struct rig_command_result answer;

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

static void force_logged_out_map_is_removed_on_last_close(void **state)
{
	struct rig *rig = *state;
	struct rig_command_result answer;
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

static void map_keeps_queueing_while_a_session_reconnects(void **state)
{
	struct rig *rig = *state;
	struct rig_command_result answer;

	rig_log_in(rig, NULL);
	rig->portals[0].behavior = RIG_REFUSES;
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	for (uint32_t id = 2; id <= RIG_PORTALS; id++) {
		const struct manager_session_selector which = { .has_session = true,
								.session_id = id };
		const struct manager_reply reply = rig_reply(&answer);

		assert_int_equal(manager_logout(rig->manager, &which, true, &reply, NULL), 0);
		rig_wait(rig, &answer);
	}
	rig_run(rig, has_an_empty_map);
	assert_int_not_equal(rig_map(rig, NULL)->no_path, PLANE_NO_PATH_FAIL);
}

static void busy_map_without_paths_is_removed_with_force(void **state)
{
	struct rig *rig = *state;
	struct rig_command_result answer;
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

static void logout_of_last_path_fails_while_map_is_in_use(void **state)
{
	struct rig *rig = *state;
	struct rig_command_result answer;

	rig_log_in(rig, NULL);
	rig->kernel.users = 1;
	log_out_all(rig, &answer, false);
	assert_int_equal(answer.code, -EBUSY);
	assert_int_equal(status_of(rig).sessions_up, 4);
	assert_true(rig->kernel.looks > 5); /* the manager checked repeatedly */
	assert_int_equal(rig_map(rig, NULL)->path_count, 4);
}

static void logout_of_last_path_fails_if_user_check_hangs(void **state)
{
	struct rig *rig = *state;
	struct rig_command_result answer;

	rig_log_in(rig, NULL);
	rig->kernel.user_checks_hang = true;
	log_out_all(rig, &answer, false);
	assert_int_equal(answer.code, -EBUSY);
	assert_int_equal(status_of(rig).sessions_up, 4);
	rig->kernel.user_checks_hang = false;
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

static void transient_map_user_does_not_prevent_logout(void **state)
{
	struct rig *rig = *state;
	struct rig_command_result answer;

	rig_log_in(rig, NULL);
	rig->kernel.users = 1;
	rig->kernel.users_close_after = 3;
	log_out_all(rig, &answer, false);
	assert_int_equal(answer.code, 0);
	assert_int_equal(status_of(rig).sessions, 0);
}

static void logout_with_directly_used_disk_needs_force(void **state)
{
	struct rig *rig = *state;
	struct rig_command_result answer;

	rig_log_in(rig, NULL);
	rig->kernel.held_session = 2;
	rig->kernel.disks_unknown = 12 * RIG_PORTALS; /* longer than the wait for users */
	log_out_all(rig, &answer, false);
	assert_int_equal(answer.cause, CAUSE_DISK_IN_USE);
	assert_string_equal(answer.text, "cannot log out session 2: sdb is mounted at /mnt");
	assert_true(has_four_up(rig));
	log_out_all(rig, &answer, true);
	assert_int_equal(status_of(rig).sessions, 0);
}

static void transient_disk_user_does_not_prevent_logout(void **state)
{
	struct rig *rig = *state;
	struct rig_command_result answer;

	rig_log_in(rig, NULL);
	rig->kernel.held_session = 2;
	rig->kernel.held_for = 3;
	log_out_all(rig, &answer, false);
	assert_int_equal(answer.code, 0);
}

static void logout_all_keeps_session_with_disk_in_use(void **state)
{
	struct rig *rig = *state;
	struct rig_command_result answer;
	const struct manager_reply reply = rig_reply(&answer);

	rig_log_in(rig, NULL);
	rig->kernel.held_session = 2;
	assert_int_equal(manager_logout(rig->manager,
					&(struct manager_session_selector){ .all = true }, false,
					&reply, NULL),
			 0);
	rig_wait(rig, &answer);
	assert_int_equal(answer.failed_parts, 1);
	assert_int_equal(status_of(rig).sessions, 1);
	assert_int_equal(rig->sessions[2].forgets, 0);
}

static void directly_used_disk_is_not_a_remaining_path(void **state)
{
	struct rig *rig = *state;
	struct rig_command_result answer;

	rig->portals_listed = 2;
	rig_log_in(rig, NULL);
	rig->kernel.users = 1;
	rig->kernel.held_session = 2;
	rig->events->map_shared(rig->manager, rig_map(rig, NULL)->id,
				&(struct fault){ .code = -EBUSY });
	const struct manager_session_selector first = { .has_session = true, .session_id = 1 };
	const struct manager_reply reply = rig_reply(&answer);

	assert_int_equal(manager_logout(rig->manager, &first, false, &reply, NULL), 0);
	rig_wait(rig, &answer);
	assert_int_equal(answer.cause, CAUSE_LAST_SESSION);
}

static void the_manager_closes_while_a_logout_waits(void **state)
{
	const struct manager_session_selector which = { .target = RIG_TARGET };
	struct rig *rig = *state;

	rig_log_in(rig, NULL);
	rig->kernel.users = 1;
	assert_int_equal(manager_logout(rig->manager, &which, false, NULL, NULL), 0);
	rig_restart(rig);
	rig_run(rig, has_four_up);                      /* the logout was dropped */
	assert_int_equal(rig->kernel.expected_maps, 1); /* announced before it is published */
	assert_int_equal(rig->kernel.expected_timeout_ms, 900000);
}

static bool has_a_map(struct rig *rig)
{
	return rig_map(rig, NULL) != NULL;
}

static void rescan_recreates_a_removed_map(void **state)
{
	struct rig *rig = *state;
	const struct manager_session_selector which = { .all = true };
	struct rig_command_result answer;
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

static void map_load_error_is_reported_once_per_table(void **state)
{
	struct rig *rig = *state;
	const struct fault fault = { .code = -EINVAL, .text = "the kernel refuses the table" };

	rig_log_in(rig, NULL);
	for (size_t i = 0; i < 3; i++)
		rig->events->map_load_error(rig->manager, rig_map(rig, NULL)->id, &fault);
	assert_int_equal(events_about(rig, "map", fault.text), 1);
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	rig_run(rig, has_four_up); /* an error for a new table is reported again */
	rig->events->map_load_error(rig->manager, rig_map(rig, NULL)->id, &fault);
	assert_int_equal(events_about(rig, "map", fault.text), 2);
}

static void note_refusal(void *owner, const struct manager_map_view *view)
{
	snprintf(owner, 160, "%s: %s", manager_map_state_name(view->state), view->refusal);
}

static void map_that_fails_to_load_is_not_ok(void **state)
{
	const struct fault busy = { .code = -EBUSY,
				    .text = "sdb is mounted at /mnt, and shows the same unit" };
	struct rig *rig = *state;
	char reported[160] = "";

	rig->kernel.has_no_maps = true;
	rig_log_in(rig, NULL);
	rig->events->map_load_error(rig->manager, rig_map(rig, NULL)->id, &busy);
	rig_run(rig, NULL);
	manager_visit_unhealthy_maps(rig->manager, 9, note_refusal, reported);
	assert_string_equal(reported, "new: sdb is mounted at /mnt, and shows the same unit");
	assert_int_equal(status_of(rig).maps_ok, 0);
	rig->kernel.has_no_maps = false;
	rig->events->map_load_error(rig->manager, rig_map(rig, NULL)->id, &(struct fault){ 0 });
	rig_run(rig, NULL);
	assert_int_equal(status_of(rig).maps_ok, 1);
}

static void note_reason(void *owner, const struct manager_refusal_view *view)
{
	snprintf(owner, 160, "%s", view->reason);
}

static void status_reports_second_user_while_it_exists(void **state)
{
	const struct fault busy = { .code = -EBUSY, .text = "sdb is mounted at /mnt" };
	struct rig *rig = *state;
	char reported[160] = "";

	rig_log_in(rig, NULL);
	rig->events->map_shared(rig->manager, rig_map(rig, NULL)->id, &busy);
	manager_visit_refusals(rig->manager, 9, note_reason, reported);
	assert_string_equal(reported,
			    "the LUN is also in use outside the map, which can corrupt data: "
			    "sdb is mounted at /mnt");
	assert_int_equal(events_about(rig, "map", "allow-second-user = yes"), 1);
	rig->events->map_shared(rig->manager, rig_map(rig, NULL)->id, &(struct fault){ 0 });
	reported[0] = '\0';
	manager_visit_refusals(rig->manager, 9, note_reason, reported);
	assert_string_equal(reported, "");
}

static void allowed_second_user_is_reported_as_unusable_path(void **state)
{
	const struct fault busy = { .code = -EBUSY, .text = "sdb is mounted at /mnt" };
	struct rig *rig = *state;
	char reported[160] = "";

	rig->config->map.allow_second_user = true;
	rig_log_in(rig, NULL);
	rig->events->map_shared(rig->manager, rig_map(rig, NULL)->id, &busy);
	manager_visit_refusals(rig->manager, 9, note_reason, reported);
	assert_string_equal(reported,
			    "one path is unavailable for failover: sdb is mounted at /mnt");
}

static void find_multipathd(bool beside_multipathd, struct fault found[MANAGER_CONFLICTS_MAX])
{
	fault_set(&found[0], -EBUSY, "multipathd runs");
}

static void enable_multipathd_conflict(struct rig *rig)
{
	rig->check_conflicts = find_multipathd;
}

static void copy_text(void *owner, const char *text)
{
	snprintf(owner, 160, "%s", text);
}

static bool conflict_was_reported(struct rig *rig)
{
	return count_events_of(rig, EVENT_CONFLICTING_SERVICE) > 0;
}

static void conflicting_service_is_reported(void **state)
{
	struct rig *rig = rig_new_kernel(enable_multipathd_conflict);
	char reported[160] = "";

	*state = rig;
	rig_run(rig, conflict_was_reported);
	manager_visit_conflicts(rig->manager, copy_text, reported);
	assert_string_equal(reported, "multipathd runs");
}

static void descriptions_include_kernel_device_names(void **state)
{
	struct rig *rig = *state;

	rig->portals_listed = 1;
	rig_log_in(rig, NULL);
	assert_string_equal(rig_session_field(rig, 1, "transport"), "iscsi");
	assert_string_equal(rig_session_field(rig, 1, "device"), "host3");
	assert_string_equal(rig_session_field(rig, 1, "sid"), "41");
	assert_string_equal(rig_json_field(manager_describe_paths(rig->manager, NULL, 1),
					   "/0/device"),
			    "sdb0");
	assert_string_equal(rig_map_field(rig, "device"), "dm-1");
	assert_string_equal(rig_map_field(rig, "node"), "/dev/mapper/mpath0");
	assert_string_equal(rig_map_field(rig, "socket"), "");
}

/* ---- LUNs ---- */

static bool has_grown(struct rig *rig)
{
	return rig_map(rig, NULL)->blocks == 8192;
}

static void unit_attention_from_kernel_updates_capacity(void **state)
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

static void unit_attention_on_any_lun_finds_new_luns(void **state)
{
	struct rig *rig = *state;
	const uint64_t no_path_of_ours = 7ULL << 48;

	rig_log_in(rig, NULL);
	rig->units[1] = (struct rig_lun){ .present = true, .naa = 2, .blocks = 4096 };
	for (uint32_t id = 1; id <= 4; id++)
		rig->events->unit_attention(rig->manager, id, no_path_of_ours, 0x3f, 0x0e);
	rig_run(rig, has_two_maps);
}

static bool four_disks_were_deleted(struct rig *rig)
{
	return rig->kernel.lun_deletes == 4 && status_of(rig).maps == 1;
}

static void disks_of_unmapped_lun_are_deleted(void **state)
{
	struct rig *rig = *state;

	rig->units[1] = (struct rig_lun){ .present = true, .naa = 2, .blocks = 4096 };
	rig_log_in(rig, NULL);
	rig->units[1].present = false;
	for (uint32_t id = 1; id <= 4; id++)
		rig->events->unit_attention(rig->manager, id, 0, 0x3f, 0x0e);
	rig_run(rig, four_disks_were_deleted); /* the rig asserts that the tables change first */
	assert_int_equal(status_of(rig).paths, 4);
}

static bool lun_1_has_no_path(struct rig *rig)
{
	const struct rig_map *map = rig_map(rig, "mpath1");

	return map && map->path_count + map->idle_count == 0;
}

static void log_in_with_two_luns(struct rig *rig)
{
	rig->portals_listed = 1;
	rig->units[1] = (struct rig_lun){ .present = true, .naa = 2, .blocks = 4096 };
	rig_log_in(rig, NULL);
	rig->kernel.map_in_use = true; /* udev reads new devices */
}

/* A process that reads from the map would wait in vain and keep the map open. */
static void unmapped_lun_gets_short_no_path_timeout(void **state)
{
	struct rig *rig = *state;

	log_in_with_two_luns(rig);
	rig->units[1].present = false;
	rig->events->unit_attention(rig->manager, 1, 0, 0x3f, 0x0e);
	rig_run(rig, lun_1_has_no_path);
	assert_int_equal(rig_map(rig, "mpath1")->no_path_timeout_ms, 60000);
	assert_int_equal(rig_map(rig, "mpath0")->no_path_timeout_ms, 900000);
}

static void lun_missing_after_relogin_keeps_no_path_timeout(void **state)
{
	struct rig *rig = *state;

	log_in_with_two_luns(rig);
	rig->units[1].present = false;
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	rig_run(rig, lun_1_has_no_path);
	assert_int_equal(rig_map(rig, "mpath1")->no_path_timeout_ms, 900000);
}

static bool all_paths_are_replaced(struct rig *rig)
{
	const struct manager_status status = status_of(rig);

	return rig->kernel.lun_deletes == 4 && status.maps == 1 && status.paths_usable == 4;
}

static void replaced_lun_gets_new_disks_and_map(void **state)
{
	struct rig *rig = *state;
	uint32_t map_id;

	rig_log_in(rig, NULL);
	map_id = rig_map(rig, NULL)->id;
	rig->units[0].naa = 9;
	for (uint32_t id = 1; id <= 4; id++)
		rig->events->unit_attention(rig->manager, id, 0, 0x3f, 0x03);
	rig_run(rig, all_paths_are_replaced);
	assert_null(rig_map_by_id(rig, map_id));
}

static bool has_one_up(struct rig *rig)
{
	return status_of(rig).sessions_up == 1 && status_of(rig).paths_usable == 1;
}

static void udev_wwid_mismatch_is_reported_once(void **state)
{
	struct rig *rig = *state;
	char *udev_wwid = rig->kernel.udev_identity;

	rig->portals_listed = 1;
	snprintf(udev_wwid, 264, "360253850%022d01", 0);
	rig_log_in(rig, NULL);
	assert_int_equal(count_events_of(rig, EVENT_WWID_MISMATCH), 0);
	snprintf(udev_wwid, 264, "360%028d02", 0);
	for (size_t i = 0; i < 3; i++) {
		rig_lose(rig, 1, PLANE_DOWN_RESET);
		rig_run(rig, has_one_up); /* the WWID that pathd read takes precedence */
		assert_int_equal(count_events_of(rig, EVENT_WWID_MISMATCH), 1);
	}
}

/* A unit attention during a probe restarts the probe. The WWID is unknown until it completes. */
static void restarted_probe_reports_no_wwid_mismatch(void **state)
{
	struct rig *rig = *state;

	rig->portals_listed = 1;
	rig->kernel.reports_attentions = true;
	rig->sessions[1].attention_due = true;
	rig->units[0].attention_asc = 0x3f;
	rig->units[0].attention_ascq = 0x05;
	snprintf(rig->kernel.udev_identity, sizeof(rig->kernel.udev_identity), "360253850%022d01",
		 0);
	rig_log_in(rig, NULL);
	rig_run(rig, has_one_up);
	assert_int_equal(count_events_of(rig, EVENT_WWID_MISMATCH), 0);
}

/* ---- existing sessions and maps ---- */

/* A name that another program chose may be used in /etc/fstab. */
static void existing_map_keeps_its_name(void **state)
{
	struct rig *rig = *state;

	snprintf(rig->kernel.found_name, sizeof(rig->kernel.found_name), "mpatha");
	rig_log_in(rig, NULL);
	assert_non_null(rig_map(rig, "mpatha"));
}

static void invalid_name_of_existing_map_is_not_kept(void **state)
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

static void running_sessions_are_adopted(void **state)
{
	struct rig *rig = *state;
	char name[128];
	uint8_t isid[6];

	rig->units[1] = (struct rig_lun){ .present = true, .naa = 2, .blocks = 4096 };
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
	assert_int_equal(rig->sessions[1].kernel_logins, 1);
}

static void persistent_logins_reuse_adopted_sessions(void **state)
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

static void adopted_disconnected_session_logs_in(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, NULL);
	rig->portals[0].behavior = RIG_REFUSES;
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	rig_run(rig, map_has_three_paths);
	rig->no_unacked_writes = false; /* the new daemon cannot know what was in flight */
	rig_restart(rig);
	/* Adoption completes without this session, so that the maps do not wait for it. */
	rig_run(rig, is_adopted);
	assert_int_equal(status_of(rig).sessions, 4);
	assert_int_equal(status_of(rig).sessions_up, 3);
	rig->portals[0].behavior = RIG_PORTAL_ACCEPTS;
	rig_run(rig, has_four_up);
	assert_true(rig->sessions[1].kernel_logins > 0);
	assert_true(rig->sessions[1].proven > 0);
}

static bool adopted_three_sessions(struct rig *rig)
{
	return is_adopted(rig) && status_of(rig).sessions_up == 3;
}

static void vanished_session_is_not_adopted(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, NULL);
	rig->kernel.one_vanishes = true;
	rig_restart(rig);
	rig_run(rig, adopted_three_sessions);
	assert_int_equal(status_of(rig).sessions, 3);
}

static void add_iscsid_session(struct rig *rig)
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

static void iscsid_sessions_are_not_adopted_by_default(void **state)
{
	struct rig *rig = rig_new_kernel(add_iscsid_session);

	*state = rig;
	rig_run(rig, is_adopted);
	assert_int_equal(status_of(rig).sessions, 0);
	assert_int_equal(count_events_of(rig, EVENT_SESSION_NOT_ADOPTED), 1);
	assert_int_equal(events_about(rig, "session", "adopt=all"), 1); /* the suggested fix */
}

static void add_adoptable_iscsid_session(struct rig *rig)
{
	add_iscsid_session(rig);
	rig->config->daemon.adopt = CONFIG_ADOPT_ALL;
}

static void iscsid_sessions_are_adopted_with_adopt_all(void **state)
{
	struct rig *rig = rig_new_kernel(add_adoptable_iscsid_session);

	*state = rig;
	rig_run(rig, is_adopted);
	assert_int_equal(status_of(rig).sessions_up, 1);
	assert_int_equal(rig_map(rig, NULL)->path_count, 1);
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	rig_run(rig, has_one_up);
	assert_int_equal(rig->sessions[1].kernel_logins, 1);
	assert_false(rig->isid_used_early); /* its new ISID is stored by now */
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
	struct rig *rig = rig_new_kernel(add_adoptable_iscsid_session);
	struct rig_command_result answer;
	const struct manager_reply reply = rig_reply(&answer);

	*state = rig;
	rig->portals[0].user = "joe";
	rig_run(rig, is_adopted);
	assert_int_equal(manager_login(rig->manager, RIG_TARGET, NULL, 0, &options, &reply, NULL),
			 0);
	rig_wait(rig, &answer);
	assert_int_equal(answer.code, 0);
	assert_int_equal(status_of(rig).sessions, 1);
	assert_int_equal(status_of(rig).persistents, 1);
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	rig_run(rig, has_one_up);
	assert_int_equal(rig_count_chap(rig), 1);
}

static void adopted_iscsid_session_is_drained_with_its_isid(void **state)
{
	static const uint8_t theirs[] = { 0x00, 0x02, 0x3d, 0, 0, 77 };
	struct rig *rig = rig_new_kernel(add_adoptable_iscsid_session);

	*state = rig;
	rig_run(rig, is_adopted);
	rig->no_unacked_writes = false;
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	rig_run(rig, session_one_is_drained);
	assert_int_equal(rig->portals[0].ordered, 1);
	assert_memory_equal(rig->portals[0].last_isid, theirs, 6);
	assert_int_equal(drain_timeouts(rig, "session"), 0);
	rig_run(rig, has_one_up);
	assert_memory_equal(rig->portals[0].last_isid, rig->sessions[1].isid, 6);
	assert_memory_not_equal(rig->sessions[1].isid, theirs, 6);
	rig_run(rig, NULL);
	rig->sessions[1].proven = 0;
	rig_lose(rig, 1, PLANE_DOWN_RESET); /* now it has pathd's ISID */
	rig_run(rig, session_one_is_drained);
	assert_int_equal(rig->portals[0].ordered, 2);
	assert_memory_equal(rig->portals[0].last_isid, rig->sessions[1].isid, 6);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		KERNEL_ROW(first_login_bypasses_the_data_plane),
		KERNEL_ROW(login_and_rename_wait_for_the_device_node),
		KERNEL_ROW(additional_login_waits_until_map_is_ready),
		KERNEL_ROW(login_warns_if_device_node_does_not_appear),
		KERNEL_ROW(login_and_rename_do_not_wait_for_other_maps),
		KERNEL_ROW(data_digest_is_preferred_with_sends_from_memory),
		KERNEL_ROW(configured_data_digest_overrides_the_default),
		KERNEL_ROW(relogin_goes_through_the_data_plane),
		KERNEL_ROW(existing_map_keeps_its_name),
		KERNEL_ROW(invalid_name_of_existing_map_is_not_kept),
		KERNEL_ROW(writes_are_drained_before_kernel_relogin),
		KERNEL_ROW(manual_login_moves_drain_to_own_portal),
		KERNEL_ROW(session_reconnects_after_drain_timeout),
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
		KERNEL_ROW(rescan_recreates_a_removed_map),
		KERNEL_ROW(map_load_error_is_reported_once_per_table),
		KERNEL_ROW(map_that_fails_to_load_is_not_ok),
		KERNEL_ROW(status_reports_second_user_while_it_exists),
		KERNEL_ROW(allowed_second_user_is_reported_as_unusable_path),
		KERNEL_ROW(descriptions_include_kernel_device_names),
		KERNEL_ROW(unit_attention_from_kernel_updates_capacity),
		KERNEL_ROW(unit_attention_on_any_lun_finds_new_luns),
		KERNEL_ROW(disks_of_unmapped_lun_are_deleted),
		KERNEL_ROW(unmapped_lun_gets_short_no_path_timeout),
		KERNEL_ROW(lun_missing_after_relogin_keeps_no_path_timeout),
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
		cmocka_unit_test_teardown(adopted_iscsid_session_is_drained_with_its_isid,
					  tear_down),
	};

	return cmocka_run_group_tests_name("manager kernel data plane", tests, NULL, NULL);
}
