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
#include "manager-rig-checks.h"
#include "manager/ipsec.h"
#include "pathd/state/pool.h"

#define LUN(number) (1U << (number))

static char wwid[128]; /* of LUN 0 */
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

static struct rig *start(void **state, unsigned int port_count, const char *said, bool is_early)
{
	ports = port_count;
	line = said;
	early = is_early;
	*state = rig_new_kernel(prepare);
	rig_run(*state, is_settled);
	return *state;
}

/* Return the text after the WWID in the file's first line, or "none" if there is no file. */
static const char *noted(struct rig *rig)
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

static void a_map_of_another_transport_is_noted_until_it_is_removed(void **state)
{
	struct rig *rig = start(state, 2, NULL, false);
	struct rig_answer answer = { 0 };
	struct manager_reply reply = rig_reply(&answer);

	assert_string_equal(noted(rig), " mpath0\n");
	rig_restart(rig);
	assert_string_equal(rig->kernel.expected_unit, wwid);
	rig_run(rig, NULL);
	assert_int_equal(manager_map_remove(rig->manager, "mpath0", false, &reply, NULL), 0);
	rig_wait(rig, &answer);
	assert_string_equal(noted(rig), "none");
	assert_string_equal(rig->kernel.expected_unit, "");
}

static void a_unit_that_somebody_uses_is_not(void **state)
{
	struct rig *rig = start(state, 2, NULL, false);

	rig->kernel.has_no_maps = true;
	rig->events->map_trouble(rig->manager, rig_map(rig, NULL)->id, &(struct fault){ .code = -EBUSY });
	assert_string_equal(noted(rig), "none");
}

static void nor_is_one_that_is_claimed_no_more(void **state)
{
	struct rig *rig = start(state, 2, NULL, false);

	rig->config->claim.exclude[0] = (struct config_pattern){ "*", "*", "*" };
	rig->config->claim.exclude_count = 1;
	rig_restart(rig);
	assert_string_equal(noted(rig), "none");
	assert_string_equal(rig->kernel.expected_unit, "");
}

static void nor_any_when_other_transports_are_left_alone(void **state)
{
	struct rig *rig = start(state, 0, " data", false);

	rig->config->claim.transports = CONFIG_TRANSPORTS_ISCSI;
	rig_restart(rig);
	assert_string_equal(noted(rig), "none");
}

static void a_map_of_iscsi_is_when_the_system_is_on_it(void **state)
{
	struct rig *rig = start(state, 0, NULL, false);

	rig_log_in(rig, NULL);
	assert_string_equal(noted(rig), "none");
	assert_int_equal(rig_map(rig, NULL)->no_path, PLANE_NO_PATH_TIMEOUT);
	strcpy(rig->system_maps.wwids[rig->system_maps.count++], wwid);
	rig->config->reservation.use = true;
	rig_restart(rig);
	rig_run(rig, has_four);
	assert_string_equal(noted(rig), " mpath0\n");
	assert_int_equal(rig_map(rig, NULL)->no_path, PLANE_NO_PATH_QUEUE);
}

static void its_portals_get_no_ipsec(void **state)
{
	struct rig *rig = start(state, 0, NULL, false);
	struct fault fault = { 0 };
	char portal[32];

	rig_log_in(rig, NULL);
	strcpy(rig->system_maps.wwids[rig->system_maps.count++], wwid);
	assert_int_equal(manager_ipsec_add(rig->manager, rig_portal_name(rig, 1, portal), NULL, true, NULL, &fault),
			 -EINVAL);
	assert_non_null(strstr(fault.text, "the system itself is on map mpath0"));
}

static void protection_is_noted(void **state)
{
	struct rig *rig = start(state, 2, NULL, false);

	rig->config->reservation.use = true;
	rig_restart(rig);
	assert_string_equal(noted(rig), " mpath0 protected\n");
}

/* ---- early-boot instance ---- */

static void one_path_is_enough_for_a_known_map_which_has_its_name(void **state)
{
	assert_non_null(rig_map(start(state, 1, " data", true), "data"));
}

static void one_without_a_name_is_called_by_its_wwid(void **state)
{
	assert_non_null(rig_map(start(state, 2, "", true), wwid));
}

static void a_protected_one_waits_and_nobody_else_gets_it(void **state)
{
	struct rig *rig = start(state, 2, " data protected", true);

	assert_int_equal(status_of(rig).maps, 0);
	assert_string_equal(rig->kernel.expected_unit, wwid);
}

static void of_units_that_are_not_known_only_those_of_iscsi_get_maps(void **state)
{
	struct rig *rig = start(state, 2, NULL, true);

	assert_int_equal(status_of(rig).maps, 0);
	rig_log_in(rig, NULL);
	assert_non_null(rig_map(rig, wwid));
	assert_string_equal(noted(rig), "none");
}

static void the_early_daemon_asks_no_isns_server(void **state)
{
	struct rig *rig = start(state, 0, NULL, true);

	assert_int_equal(manager_isns_add(rig->manager, "127.0.0.1", NULL, true, NULL, NULL), -EPERM);
}

static void nor_does_it_take_ipsec(void **state)
{
	struct rig *rig = start(state, 0, NULL, true);
	struct fault fault = { 0 };

	assert_int_equal(manager_ipsec_add(rig->manager, "192.0.2.10", NULL, false, NULL, &fault), -EAGAIN);
}

int main(void)
{
#define TEST(function) cmocka_unit_test_teardown(function, tear_down)
	const struct CMUnitTest tests[] = {
		TEST(a_map_of_another_transport_is_noted_until_it_is_removed),
		TEST(a_unit_that_somebody_uses_is_not),
		TEST(nor_is_one_that_is_claimed_no_more),
		TEST(nor_any_when_other_transports_are_left_alone),
		TEST(a_map_of_iscsi_is_when_the_system_is_on_it),
		TEST(its_portals_get_no_ipsec),
		TEST(protection_is_noted),
		TEST(one_path_is_enough_for_a_known_map_which_has_its_name),
		TEST(one_without_a_name_is_called_by_its_wwid),
		TEST(a_protected_one_waits_and_nobody_else_gets_it),
		TEST(of_units_that_are_not_known_only_those_of_iscsi_get_maps),
		TEST(the_early_daemon_asks_no_isns_server),
		TEST(nor_does_it_take_ipsec),
	};

	return cmocka_run_group_tests_name("manager known", tests, learn_wwid, NULL);
}
