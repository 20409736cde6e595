/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests which invalid lines are skipped at startup, and which prevent it. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/array.h"
#include "base/cleanup.h"
#include "config/config-objects.h"
#include "config/config.h"

#define LOGIN "[login iqn.2026-01.org.example:a]\n"
#define TEN(text) text text text text text text text text text text
#define LONG_VALUE TEN(TEN("ab"))

enum outcome { SKIPPED, STOPS };

static const struct row {
	const char *name;
	const char *text;
	enum outcome outcome;
} rows[] = {
	{ "an invalid value is skipped", "[session]\npath-timeout = 2000\n", SKIPPED },
	{ "an unknown option is skipped", "[session]\ncoalesce = yes\n", SKIPPED },
	{ "a key that only another section has is skipped", "[reservation]\njoin = yes\n",
	  SKIPPED },
	{ "a misspelled option is skipped", "[map]\npolcy = failover\n", SKIPPED },
	{ "a misplaced option is skipped", "[session]\npolicy = failover\n", SKIPPED },
	{ "a line without = is skipped", "[map]\npolicy failover\n", SKIPPED },
	{ "a long line is skipped", "[initiator]\nalias = " LONG_VALUE "\n", SKIPPED },
	{ "an unknown section is skipped", "[sesion]\npath-timeout = 2s\n", SKIPPED },
	{ "an option before any section is skipped", "path-timeout = 2s\n", SKIPPED },
	{ "an invalid login option is skipped", LOGIN "first-burst = 65536\n", SKIPPED },
	{ "an invalid map name is skipped", "[map 36]\nname = a/b\n", SKIPPED },
	{ "an invalid login is skipped with its secret", "[login 1]\nsecret-file = /a\n", SKIPPED },
	{ "a duplicate section is skipped", "[map 36]\n[map 36]\nname = a\n", SKIPPED },

	{ "an invalid protective value stops the start", "[chap]\nrequired = true\n", STOPS },
	{ "so does join = verified, which kept clones out", "[map]\njoin = verified\n", STOPS },
	{ "so does one in a device section", "[device A/B]\nquirks = x\n", STOPS },
	{ "so does one in a map section", "[map 36]\nreservation = true\n", STOPS },
	{ "so does one in a login section", LOGIN "data-digest = md5\n", STOPS },
	{ "a misspelled protective option stops the start", "[map]\nread_only = 1\n", STOPS },
	{ "so does one in upper case", "[chap]\nREQUIRD = yes\n", STOPS },
	{ "so does one on the line of its header", "[claim] exclude = A/*\n", STOPS },
	{ "so does a continued list", "[claim]\nexclude = A/*\n  B/*\n", STOPS },
	{ "so does a blacklist", "[blacklist]\n", STOPS },
	{ "so does one without =", "[chap]\nrequired yes\n", STOPS },
	{ "so does one that is too long", "[claim]\nexclude = A/" LONG_VALUE "\n", STOPS },
	{ "so does one in another section", "[session]\nrequired = yes\n", STOPS },
	{ "so does one that a map section lacks", "[map 36]\nread-only = yes\n", STOPS },
	{ "so does a misplaced initiator name", "[session]\nname = iqn.2026-01.org.example:a\n",
	  STOPS },
	{ "so does one before any section", "required = yes\n", STOPS },
	{ "so does one in an unknown section", "[chapp]\nrequired = yes\n", STOPS },
	{ "so does one in an invalid device section", "[device A]\nread-only = yes\n", STOPS },
	{ "so does one in a duplicate login", LOGIN LOGIN "secret-file = /a\n", STOPS },
	{ "an invalid exclusion of a LUN stops the start", "[map 36]\nuse = false\n", STOPS },
	{ "an invalid revision stops the start", "[device A/B]\nrevision =\n", STOPS },
	{ "a misspelled secret file stops the start", LOGIN "secretfile = /a\n", STOPS },
	{ "a user without a secret stops the start", LOGIN "user = joe\n", STOPS },
	{ "an invalid IPsec address stops the start", "[ipsec 192.0.2.300]\n", STOPS },
	{ "a misspelled IPsec header stops the start", "[IPsek 192.0.2.1]\n", STOPS },
	{ "an IPsec header without a bracket stops the start", "ipsec 192.0.2.1]\n", STOPS },
};

static int load_file(const char *text, struct config **out)
{
	const struct config_file file = { "test.conf", (char *)text, strlen(text), false };

	return config_load_files(&file, 1, out, NULL);
}

static struct config *load(const char *text)
{
	struct config *config = NULL;

	assert_int_equal(load_file(text, &config), 0);
	assert_int_equal(config_check(config, NULL), -EINVAL);
	return config;
}

static void check_row(void **state)
{
	const struct row *row = *state;
	cleanup(config_freep) struct config *config = NULL;
	char text[512];

	snprintf(text, sizeof(text), "%s[session]\nqueue-depth = 7\n", row->text);
	if (row->outcome == STOPS) {
		assert_int_equal(load_file(text, &config), -EINVAL);
		return;
	}
	config = load(text);
	assert_int_equal(config->skipped_count, 1);
	assert_int_equal(config->session.queue_depth, 7);
}

static void skipped_line_changes_nothing(void **state)
{
	cleanup(config_freep) struct config *config = load(
		"[session]\ncommand-timeout = 5\n"
		"[map]\nno-path = queue\nno-path = 30\npath-selector = a\npath-selector = b 0\n"
		"[map 36]\npolicy = fastest\nmax-transfer = 64\n");
	const struct config_object_map *map = &config->config_objects->all[0].map;

	assert_int_equal(config->skipped_count, 5);
	assert_false(config->session.timers.sets_disk_timeout);
	assert_int_equal(config->map.no_path, PLANE_NO_PATH_QUEUE);
	assert_string_equal(config->map.plane.selector, "a 0");
	assert_int_equal(map->specified | map->overrides, 0);
}

static void lines_after_an_invalid_header_do_not_apply_to_the_previous_section(void **state)
{
	cleanup(config_freep) struct config *config =
		load("[map 36]\n[map 37\nname = a\n[map]\ndevice A/B]\nallow-weak-id = yes\n");

	assert_string_equal(config->config_objects->all[0].map.name, "");
	assert_false(config->map.allow_weak_id);
}

static void name_of_several_maps_applies_to_none(void **state)
{
	cleanup(config_freep) struct config *config = load(
		"[map 36]\nname = a\n[map 37]\nname = a\n[map 38]\nname = a\n[map 39]\nname = b\n");

	assert_false(config_objects_has_map_name(config->config_objects, "a"));
	assert_true(config_objects_has_map_name(config->config_objects, "b"));
}

static void max_burst_replaces_a_larger_first_burst(void **state)
{
	cleanup(config_freep) struct config *config = load("[session]\nmax-burst = 4KiB\n");

	assert_int_equal(config->session.offer.first_burst_length, 4096);
}

static void protective_line_stops_the_start_after_many_skipped_ones(void **state)
{
	cleanup(config_freep) struct config *config = NULL;

	assert_int_equal(load_file(TEN(TEN("a = b\n")) "[chap]\nrequired = 1\n", &config), -EINVAL);
}

int main(void)
{
	static const struct CMUnitTest others[] = {
		cmocka_unit_test(skipped_line_changes_nothing),
		cmocka_unit_test(
			lines_after_an_invalid_header_do_not_apply_to_the_previous_section),
		cmocka_unit_test(name_of_several_maps_applies_to_none),
		cmocka_unit_test(max_burst_replaces_a_larger_first_burst),
		cmocka_unit_test(protective_line_stops_the_start_after_many_skipped_ones),
	};
	struct CMUnitTest tests[ARRAY_SIZE(rows) + ARRAY_SIZE(others)] = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		tests[i].name = rows[i].name;
		tests[i].test_func = check_row;
		tests[i].initial_state = (void *)&rows[i];
	}
	memcpy(tests + ARRAY_SIZE(rows), others, sizeof(others));
	return cmocka_run_group_tests_name("config skipped lines", tests, NULL, NULL);
}
