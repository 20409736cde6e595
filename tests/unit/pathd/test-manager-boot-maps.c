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
#include "manager-fixture-checks.h"
#include "commands/ipsec-commands.h"
#include "util/pool.h"

#define LUN(number) (1U << (number))

static char wwid[128];   /* of LUN 0 */
static const char *line; /* initial text after the WWID in the file; NULL: no file */
static bool early;
static unsigned int ports;

static void prepare(struct rig *rig)
{
	cleanup(fclosep) FILE *file = NULL;

	snprintf(rig->known_file, sizeof(rig->known_file), "%s/known-maps", rig->state_dir);
	rig->early = early;
	for (unsigned int i = 0; i < ports; i++)
		rig_port(rig, 11 + i, i == 0 ? "2:0:0" : "3:0:0", LUN(0));
	if (!line)
		return;
	file = fopen(rig->known_file, "we");
	fprintf(file, "# by hand\n\n%s%s\n", wwid, line);
}

static bool is_settled(struct rig *rig)
{
	return rig->kernel.adoption_ends > 0 && pool_pending(rig->pool) == 0;
}

static struct rig *start(void **state, unsigned int port_count, const char *entry, bool is_early)
{
	ports = port_count;
	line = entry;
	early = is_early;
	*state = rig_new_kernel(prepare);
	rig_run(*state, is_settled);
	return *state;
}

/* Return the text after the WWID in the file's first line, or "none" if there is no file. */
static const char *recorded_entry(struct rig *rig)
{
	static char text[256];
	cleanup(fclosep) FILE *file = NULL;

	rig_run(rig, NULL);
	rig_run(rig, is_settled);
	file = fopen(rig->known_file, "re");
	if (!file)
		return "none";
	assert_non_null(fgets(text, sizeof(text), file));
	assert_memory_equal(text, wwid, strlen(wwid));
	return text + strlen(wwid);
}

static int learn_wwid(void **state)
{
	strcpy(wwid, rig_map(start(state, 2, NULL, false), NULL)->identity);
	rig_free(take(*state));
	return 0;
}

/* ---- which maps are recorded ---- */

static void non_iscsi_map_is_recorded_until_removed(void **state)
{
	struct rig *rig = start(state, 2, NULL, false);
	struct rig_command_result answer = { 0 };
	struct manager_reply reply = rig_reply(&answer);

	assert_string_equal(recorded_entry(rig), " mpath0\n");
	rig_restart(rig);
	assert_string_equal(rig->kernel.expected_wwid, wwid);
	rig_run(rig, NULL);
	assert_int_equal(manager_map_remove(rig->manager, "mpath0", false, &reply, NULL), 0);
	rig_wait(rig, &answer);
	assert_string_equal(recorded_entry(rig), "none");
	assert_string_equal(rig->kernel.expected_wwid, "");
}

static void directly_used_lun_is_not_recorded(void **state)
{
	struct rig *rig = start(state, 2, NULL, false);

	rig->kernel.has_no_maps = true;
	rig->events->map_load_error(rig->manager, rig_map(rig, NULL)->id,
				    &(struct fault){ .code = -EBUSY });
	assert_string_equal(recorded_entry(rig), "none");
}

static void excluded_lun_is_no_longer_recorded(void **state)
{
	struct rig *rig = start(state, 2, NULL, false);

	rig->config->claim.exclude[0] = (struct config_pattern){ "*", "*", "*" };
	rig->config->claim.exclude_count = 1;
	rig_restart(rig);
	assert_string_equal(recorded_entry(rig), "none");
	assert_string_equal(rig->kernel.expected_wwid, "");
}

static void no_map_is_recorded_if_only_iscsi_is_claimed(void **state)
{
	struct rig *rig = start(state, 0, " data", false);

	rig->config->claim.transports = CONFIG_TRANSPORTS_ISCSI;
	rig_restart(rig);
	assert_string_equal(recorded_entry(rig), "none");
}

static void iscsi_map_is_recorded_only_if_it_is_a_system_map(void **state)
{
	struct rig *rig = start(state, 0, NULL, false);

	rig_log_in(rig, NULL);
	assert_string_equal(recorded_entry(rig), "none");
	assert_int_equal(rig_map(rig, NULL)->no_path, PLANE_NO_PATH_TIMEOUT);
	strcpy(rig->system_maps.wwids[rig->system_maps.count++], wwid);
	rig->config->reservation.use = true;
	rig_restart(rig);
	rig_run(rig, has_four_live_paths);
	assert_string_equal(recorded_entry(rig), " mpath0\n");
	assert_int_equal(rig_map(rig, NULL)->no_path, PLANE_NO_PATH_QUEUE);
}

static void ipsec_is_refused_for_portals_of_a_system_map(void **state)
{
	struct rig *rig = start(state, 0, NULL, false);
	struct fault fault = { 0 };
	char portal[32];

	rig_log_in(rig, NULL);
	strcpy(rig->system_maps.wwids[rig->system_maps.count++], wwid);
	assert_int_equal(manager_ipsec_add(rig->manager, rig_portal_name(rig, 1, portal), NULL,
					   true, NULL, &fault),
			 -EINVAL);
	assert_non_null(strstr(fault.text, "path to map mpath0, which holds the operating system"));
}

static void use_of_reservations_is_recorded(void **state)
{
	struct rig *rig = start(state, 2, NULL, false);

	rig->config->reservation.use = true;
	rig_restart(rig);
	assert_string_equal(recorded_entry(rig), " mpath0 protected\n");
}

/* ---- early-boot instance ---- */

static void recorded_map_is_created_with_its_name_on_one_path(void **state)
{
	assert_non_null(rig_map(start(state, 1, " data", true), "data"));
}

static void recorded_map_without_name_is_named_by_wwid(void **state)
{
	assert_non_null(rig_map(start(state, 2, "", true), wwid));
}

static void lun_with_reservations_is_claimed_but_gets_no_map(void **state)
{
	struct rig *rig = start(state, 2, " data protected", true);

	assert_int_equal(status_of(rig).maps, 0);
	assert_string_equal(rig->kernel.expected_wwid, wwid);
}

static void unrecorded_lun_gets_a_map_only_over_iscsi(void **state)
{
	struct rig *rig = start(state, 2, NULL, true);

	assert_int_equal(status_of(rig).maps, 0);
	rig_log_in(rig, NULL);
	assert_non_null(rig_map(rig, wwid));
	assert_string_equal(recorded_entry(rig), "none");
}

static void early_boot_instance_refuses_isns(void **state)
{
	struct rig *rig = start(state, 0, NULL, true);

	assert_int_equal(manager_isns_add(rig->manager, "127.0.0.1", NULL, true, NULL, NULL),
			 -EPERM);
}

static void early_boot_instance_refuses_ipsec(void **state)
{
	struct rig *rig = start(state, 0, NULL, true);
	struct fault fault = { 0 };

	assert_int_equal(manager_ipsec_add(rig->manager, "192.0.2.10", NULL, false, NULL, &fault),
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
