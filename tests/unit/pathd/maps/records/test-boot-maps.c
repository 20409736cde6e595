/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Tests of the file that lists the maps to create at boot: which maps are recorded in it, and how
 * the early-boot instance uses it.
 */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/cleanup.h"
#include "unit/pathd/manager/manager-fixture-checks.h"
#include "commands/ipsec-commands.h"
#include "util/pool.h"

#define LUN(number) (1U << (number))

static char wwid[128];   /* of LUN 0 */
static const char *line; /* initial text after the WWID in the file; NULL: no file */
static bool early;
static unsigned int ports;

static void prepare(struct fixture *fixture)
{
	cleanup(fclosep) FILE *file = NULL;

	snprintf(fixture->known_file, sizeof(fixture->known_file), "%s/known-maps",
		 fixture->state_dir);
	fixture->early = early;
	for (unsigned int i = 0; i < ports; i++)
		fixture_port(fixture, 11 + i, i == 0 ? "2:0:0" : "3:0:0", LUN(0));
	if (!line)
		return;
	file = fopen(fixture->known_file, "we");
	fprintf(file, "# by hand\n\n%s%s\n", wwid, line);
}

static bool is_settled(struct fixture *fixture)
{
	return fixture->kernel.adoption_ends > 0 && pool_pending(fixture->pool) == 0;
}

static struct fixture *start(void **state, unsigned int port_count, const char *entry,
			     bool is_early)
{
	ports = port_count;
	line = entry;
	early = is_early;
	*state = fixture_new_kernel(prepare);
	fixture_run(*state, is_settled);
	return *state;
}

/* Return the text after the WWID in the file's first line, or "none" if there is no file. */
static const char *recorded_entry(struct fixture *fixture)
{
	static char text[256];
	cleanup(fclosep) FILE *file = NULL;

	fixture_run(fixture, NULL);
	fixture_run(fixture, is_settled);
	file = fopen(fixture->known_file, "re");
	if (!file)
		return "none";
	assert_non_null(fgets(text, sizeof(text), file));
	assert_memory_equal(text, wwid, strlen(wwid));
	return text + strlen(wwid);
}

static int learn_wwid(void **state)
{
	strcpy(wwid, fixture_map(start(state, 2, NULL, false), NULL)->identity);
	fixture_free(take(*state));
	return 0;
}

/* ---- which maps are recorded ---- */

static void non_iscsi_map_is_recorded_until_removed(void **state)
{
	struct fixture *fixture = start(state, 2, NULL, false);
	struct fixture_command_result result = { 0 };
	struct manager_reply reply = fixture_reply(&result);

	assert_string_equal(recorded_entry(fixture), " mpath0\n");
	fixture_restart(fixture);
	assert_string_equal(fixture->kernel.expected_wwid, wwid);
	fixture_run(fixture, NULL);
	assert_int_equal(manager_map_remove(fixture->manager, "mpath0", false, &reply, NULL), 0);
	fixture_wait(fixture, &result);
	assert_string_equal(recorded_entry(fixture), "none");
	assert_string_equal(fixture->kernel.expected_wwid, "");
}

static void directly_used_lun_is_not_recorded(void **state)
{
	struct fixture *fixture = start(state, 2, NULL, false);

	fixture->kernel.has_no_maps = true;
	fixture->events->map_load_error(fixture->manager, fixture_map(fixture, NULL)->id,
					&(struct fault){ .code = -EBUSY });
	assert_string_equal(recorded_entry(fixture), "none");
}

static void excluded_lun_is_no_longer_recorded(void **state)
{
	struct fixture *fixture = start(state, 2, NULL, false);

	fixture->config->claim.exclude[0] = (struct config_pattern){ "*", "*", "*" };
	fixture->config->claim.exclude_count = 1;
	fixture_restart(fixture);
	assert_string_equal(recorded_entry(fixture), "none");
	assert_string_equal(fixture->kernel.expected_wwid, "");
}

static void no_map_is_recorded_if_only_iscsi_is_claimed(void **state)
{
	struct fixture *fixture = start(state, 0, " data", false);

	fixture->config->claim.transports = CONFIG_TRANSPORTS_ISCSI;
	fixture_restart(fixture);
	assert_string_equal(recorded_entry(fixture), "none");
}

static void iscsi_map_is_recorded_only_if_it_is_a_system_map(void **state)
{
	struct fixture *fixture = start(state, 0, NULL, false);

	fixture->config->map.no_path = PLANE_NO_PATH_TIMEOUT;
	fixture_log_in(fixture, NULL);
	assert_string_equal(recorded_entry(fixture), "none");
	assert_int_equal(fixture_map(fixture, NULL)->no_path, PLANE_NO_PATH_TIMEOUT);
	strcpy(fixture->system_maps.wwids[fixture->system_maps.count++], wwid);
	fixture->config->map.reservation = CONFIG_RESERVATION_YES;
	fixture_restart(fixture);
	fixture_run(fixture, has_four_live_paths);
	assert_string_equal(recorded_entry(fixture), " mpath0\n");
	assert_int_equal(fixture_map(fixture, NULL)->no_path, PLANE_NO_PATH_QUEUE);
}

static void ipsec_is_refused_for_portals_of_a_system_map(void **state)
{
	struct fixture *fixture = start(state, 0, NULL, false);
	struct fault fault = { 0 };
	char portal[32];

	fixture_log_in(fixture, NULL);
	strcpy(fixture->system_maps.wwids[fixture->system_maps.count++], wwid);
	assert_int_equal(manager_ipsec_add(fixture->manager,
					   fixture_portal_name(fixture, 1, portal), NULL, true,
					   NULL, &fault),
			 -EINVAL);
	assert_non_null(strstr(fault.text, "path to map mpath0, which holds the operating system"));
}

static void use_of_reservations_is_recorded(void **state)
{
	struct fixture *fixture = start(state, 2, NULL, false);

	fixture->config->map.reservation = CONFIG_RESERVATION_YES;
	fixture_restart(fixture);
	assert_string_equal(recorded_entry(fixture), " mpath0 protected\n");
}

/* ---- early-boot instance ---- */

static void recorded_map_is_created_with_its_name_on_one_path(void **state)
{
	assert_non_null(fixture_map(start(state, 1, " data", true), "data"));
}

static void recorded_map_without_name_is_named_by_wwid(void **state)
{
	assert_non_null(fixture_map(start(state, 2, "", true), wwid));
}

static void lun_with_reservations_is_claimed_but_gets_no_map(void **state)
{
	struct fixture *fixture = start(state, 2, " data protected", true);

	assert_int_equal(status_of(fixture).maps, 0);
	assert_string_equal(fixture->kernel.expected_wwid, wwid);
}

static void unrecorded_lun_gets_a_map_only_over_iscsi(void **state)
{
	struct fixture *fixture = start(state, 2, NULL, true);

	assert_int_equal(status_of(fixture).maps, 0);
	fixture_log_in(fixture, NULL);
	assert_non_null(fixture_map(fixture, wwid));
	assert_string_equal(recorded_entry(fixture), "none");
}

static void early_boot_instance_refuses_isns(void **state)
{
	struct fixture *fixture = start(state, 0, NULL, true);

	assert_int_equal(manager_isns_add(fixture->manager, "127.0.0.1", NULL, true, NULL, NULL),
			 -EPERM);
}

static void early_boot_instance_refuses_ipsec(void **state)
{
	struct fixture *fixture = start(state, 0, NULL, true);
	struct fault fault = { 0 };

	assert_int_equal(manager_ipsec_add(fixture->manager, "192.0.2.10", NULL, false, NULL,
					   &fault),
			 -EAGAIN);
}

int main(void)
{
#define TEST(function) cmocka_unit_test_teardown(function, tear_down)
	const struct CMUnitTest tests[] = {
		TEST(non_iscsi_map_is_recorded_until_removed),
		TEST(directly_used_lun_is_not_recorded),
		TEST(excluded_lun_is_no_longer_recorded),
		TEST(no_map_is_recorded_if_only_iscsi_is_claimed),
		TEST(iscsi_map_is_recorded_only_if_it_is_a_system_map),
		TEST(ipsec_is_refused_for_portals_of_a_system_map),
		TEST(use_of_reservations_is_recorded),
		TEST(recorded_map_is_created_with_its_name_on_one_path),
		TEST(recorded_map_without_name_is_named_by_wwid),
		TEST(lun_with_reservations_is_claimed_but_gets_no_map),
		TEST(unrecorded_lun_gets_a_map_only_over_iscsi),
		TEST(early_boot_instance_refuses_isns),
		TEST(early_boot_instance_refuses_ipsec),
	};

	return cmocka_run_group_tests_name("manager boot maps", tests, learn_wwid, NULL);
}
