/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests that a login or rescan provides the devices of its LUNs, or fails. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "pathd/cause.h"
#include "pathd/dsm-lun.h"

#include "unit/pathd/manager/manager-fixture-planes.h"

static struct fixture_command_result result;
static struct {
	unsigned int entries;
	unsigned int nodes;
	uint64_t size_bytes; /* of the last entry */
	char detail[FAULT_TEXT_MAX];
} devices;

static void on_device(void *owner, const struct manager_device *device)
{
	devices.entries++;
	devices.nodes += *device->node != '\0';
	devices.size_bytes = device->size_bytes;
	snprintf(devices.detail, sizeof(devices.detail), "%s", device->detail);
}

static struct manager_reply reply_with_devices(void)
{
	struct manager_reply reply = fixture_reply(&result);

	memset(&devices, 0, sizeof(devices));
	reply.device = on_device;
	return reply;
}

/* The target has LUN 0 only, or no LUN if @has_lun is false. */
static void begin_login(struct fixture *fixture, bool has_lun)
{
	struct manager_reply reply = fixture_reply(&result);
	char portal[32];

	for (size_t i = has_lun; i < FIXTURE_LUNS; i++)
		fixture->luns[i].present = false;
	assert_int_equal(manager_portal_add(fixture->manager,
					    fixture_portal_name(fixture, 0, portal), NULL, &reply,
					    NULL),
			 0);
	fixture_wait(fixture, &result);
	reply = reply_with_devices();
	assert_int_equal(manager_login(fixture->manager, FIXTURE_TARGET, NULL, 0, NULL, &reply,
				       NULL),
			 0);
}

static void expect(struct fixture *fixture, int cause, unsigned int nodes)
{
	fixture_wait(fixture, &result);
	assert_int_equal(result.code < 0, cause != 0);
	assert_int_equal(result.cause, cause);
	assert_int_equal(devices.entries, 1);
	assert_int_equal(devices.nodes, nodes);
}

static bool all_sessions_have_replied(struct fixture *fixture)
{
	return result.parts == FIXTURE_PORTALS;
}

static void login_reports_each_device_once(void **state)
{
	struct fixture *fixture = *state;

	begin_login(fixture, true);
	expect(fixture, 0, 1);
	assert_int_equal(devices.size_bytes, fixture->luns[0].blocks * 512);
}

static void login_reports_a_target_without_luns(void **state)
{
	begin_login(*state, false);
	expect(*state, 0, 0);
	assert_non_null(strstr(devices.detail, "presents no LUN"));
}

static void login_fails_if_all_paths_fail_before_the_device_exists(void **state)
{
	struct fixture *fixture = *state;

	fixture->kernel.has_no_nodes = true;
	begin_login(fixture, true);
	fixture_run(fixture, all_sessions_have_replied);
	for (unsigned int i = 0; i < FIXTURE_PORTALS; i++) {
		fixture->portals[i].behavior = FIXTURE_REFUSES;
		fixture_lose(fixture, i + 1, PLANE_DOWN_RESET);
	}
	expect(fixture, CAUSE_DEVICE_NOT_READY, 0);
}

static void login_fails_if_no_probe_succeeds(void **state)
{
	struct fixture *fixture = *state;

	fixture->luns[0].timed_out = true;
	begin_login(fixture, true);
	expect(fixture, CAUSE_DEVICE_NOT_READY, 0);
}

static void login_waits_for_a_repeated_probe(void **state)
{
	struct fixture *fixture = *state;

	fixture->luns[0].timed_out = true;
	begin_login(fixture, true);
	fixture_run(fixture, all_sessions_have_replied);
	fixture->luns[0].timed_out = false;
	expect(fixture, 0, 1);
}

static void login_fails_if_no_scan_succeeds(void **state)
{
	struct fixture *fixture = *state;

	fixture->lists_lost = 1000;
	begin_login(fixture, true);
	expect(fixture, CAUSE_DEVICE_NOT_READY, 0);
}

static void login_to_standby_ports_succeeds_without_a_device(void **state)
{
	struct fixture *fixture = *state;

	fixture->alua = true;
	memset(fixture->alua_states, DSM_ALUA_STANDBY, sizeof(fixture->alua_states));
	begin_login(fixture, true);
	expect(fixture, 0, 0);
	assert_non_null(strstr(devices.detail, "standby"));
}

static void begin_rescan_after_growth(struct fixture *fixture)
{
	const struct manager_session_selector one = { .has_session = true, .session_id = 1 };
	struct manager_reply reply;

	begin_login(fixture, true);
	expect(fixture, 0, 1);
	fixture->luns[0].blocks *= 2;
	reply = reply_with_devices();
	assert_int_equal(manager_rescan(fixture->manager, &one, &reply, NULL), 0);
}

/* Directly after the login, the probes are deferred. */
static void rescan_waits_for_the_new_size(void **state)
{
	struct fixture *fixture = *state;

	begin_rescan_after_growth(fixture);
	expect(fixture, 0, 1);
	assert_int_equal(devices.size_bytes, fixture->luns[0].blocks * 512);
}

static uint64_t outdated_size(struct plane *plane, uint32_t map_id)
{
	return 512;
}

static void rescan_fails_if_the_kernel_keeps_the_old_size(void **state)
{
	struct fixture *fixture = *state;

	begin_rescan_after_growth(fixture);
	fixture->host.map_size_bytes = outdated_size;
	for (unsigned int i = 0; i < 100 && !result.done; i++)
		run_ms(fixture, 1000);
	assert_int_equal(result.cause, CAUSE_DEVICE_NOT_READY);
}

static void rescan_fails_if_only_some_paths_have_grown(void **state)
{
	struct fixture *fixture = *state;

	fixture->views[2].blocks = fixture->luns[0].blocks;
	begin_rescan_after_growth(fixture);
	for (unsigned int i = 0; i < 15 && !result.done; i++)
		run_ms(fixture, 1000);
	assert_int_equal(result.cause, CAUSE_SIZES_DIFFER);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		ENGINE_ROW(login_reports_each_device_once),
		KERNEL_ROW(login_reports_each_device_once),
		ENGINE_ROW(login_reports_a_target_without_luns),
		KERNEL_ROW(login_fails_if_all_paths_fail_before_the_device_exists),
		ENGINE_ROW(login_fails_if_no_probe_succeeds),
		ENGINE_ROW(login_waits_for_a_repeated_probe),
		ENGINE_ROW(login_fails_if_no_scan_succeeds),
		ENGINE_ROW(login_to_standby_ports_succeeds_without_a_device),
		ENGINE_ROW(rescan_waits_for_the_new_size),
		KERNEL_ROW(rescan_fails_if_the_kernel_keeps_the_old_size),
		KERNEL_ROW(rescan_fails_if_only_some_paths_have_grown),
	};

	return cmocka_run_group_tests_name("manager devices", tests, NULL, NULL);
}
