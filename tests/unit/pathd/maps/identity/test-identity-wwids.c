/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests of LUNs whose identifiers have characters that a WWID must not contain. */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "unit/pathd/manager/manager-fixture-arrays.h"
#include "maps/identity/identity.h"
#include "maps/luns/luns.h"
#include "maps/records/records.h"

#define SLASH "1ACME_a/b"
#define COMMA "1ACME_a,b"
#define REDUCED "1ACME_a_b"

static void present(struct fixture *fixture, unsigned int lun, const char *t10)
{
	fixture->luns[lun] =
		(struct fixture_lun){ .present = true, .no_naa = true, .t10 = t10, .blocks = 2048 };
}

static const struct map_record *record_at(struct fixture *fixture, unsigned int lun)
{
	struct nexus *nexus = list_first(&fixture->manager->maps->nexuses, struct nexus, node);
	const struct path *path = path_at(nexus, (uint64_t)lun << 48);

	assert_non_null(path);
	return path->map ? path->map->record : NULL;
}

static void wait_for_maps(struct fixture *fixture)
{
	fixture_run(fixture, has_one_up);
	fixture_run(fixture, NULL);
}

static void restart(struct fixture *fixture, const char *sql)
{
	fixture_restart_changed(fixture, sql);
	wait_for_maps(fixture);
}

static struct fixture_map *kernel_map(struct fixture *fixture, const char *wwid)
{
	for (size_t i = 0; i < ARRAY_SIZE(fixture->maps); i++)
		if (fixture->maps[i].present && strcmp(fixture->maps[i].identity, wwid) == 0)
			return &fixture->maps[i];
	return NULL;
}

/* ---- new maps ---- */

static void check_swap_keeps_names(struct fixture *fixture, const char *first, const char *second)
{
	struct store_map maps[2];

	present(fixture, 0, first);
	present(fixture, 1, second);
	log_in(fixture, ALPHA, 0, &persistent);
	maps[0] = record_at(fixture, 0)->stored;
	maps[1] = record_at(fixture, 1)->stored;
	assert_string_equal(maps[0].wwid, REDUCED);
	assert_memory_equal(maps[1].wwid, REDUCED "-", strlen(REDUCED "-"));
	present(fixture, 0, second);
	present(fixture, 1, first);
	restart(fixture, "");
	assert_memory_equal(&record_at(fixture, 0)->stored, &maps[1], sizeof(maps[1]));
	assert_memory_equal(&record_at(fixture, 1)->stored, &maps[0], sizeof(maps[0]));
}

static void luns_that_differ_in_punctuation_keep_their_own_maps(void **state)
{
	check_swap_keeps_names(*state, "ACME    a/b", "ACME    a,b");
}

static void lun_without_punctuation_does_not_get_the_record_of_another(void **state)
{
	check_swap_keeps_names(*state, "ACME    a/b", "ACME    a_b");
}

static void lun_with_punctuation_does_not_get_the_record_of_another(void **state)
{
	check_swap_keeps_names(*state, "ACME    a_b", "ACME    a/b");
}

static void two_arrays_with_the_same_punctuation_keep_their_own_maps(void **state)
{
	struct fixture *fixture = *state;
	struct search beta;

	log_in(fixture, ALPHA, 0, &persistent);
	log_in(fixture, BETA, 1, &persistent);
	beta = search(fixture, BETA);
	assert_int_equal(beta.maps, 2);
	fixture->portals[0].behavior = FIXTURE_REFUSES;
	restart(fixture, "");
	assert_string_equal(search(fixture, BETA).map, beta.map);
	assert_string_equal(search(fixture, BETA).identity, beta.identity);
}

/* ---- the configuration ---- */

static void map_section_may_have_either_wwid(void **state)
{
	struct fixture *fixture = *state;

	present(fixture, 1, "ACME    c/d");
	present(fixture, 2, "ACME    e/f");
	configure(fixture, "[map " SLASH "]\nname = one\n[map 1ACME_c_d]\nname = two\n"
			   "[map 1ACME_e/f]\nuse = no\n");
	log_in(fixture, ALPHA, 0, &persistent);
	assert_string_equal(record_at(fixture, 0)->stored.name, "one");
	assert_string_equal(record_at(fixture, 1)->stored.name, "two");
	assert_null(record_at(fixture, 2));
}

static void claim_pattern_may_describe_either_wwid(void **state)
{
	static const struct {
		const char *pattern;
		bool matches;
	} rows[] = {
		{ SLASH, true },    { REDUCED, true },  { COMMA, false },
		{ "!~a/b", false }, { "!~a_b", false }, { "!~a,b", true },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct fixture *fixture = *state;
		char text[80];

		snprintf(text, sizeof(text), "[claim]\nexclude = wwid:%s\n", rows[i].pattern);
		configure(fixture, text);
		assert_int_equal(config_claims(fixture->config, "A", "x", "iscsi", SLASH) ==
					 CONFIG_CLAIM_NO,
				 rows[i].matches);
	}
}

/* ---- pre-existing maps ---- */

#define ESCAPED "1ACME_a\\x2fb" /* SLASH in the UUID of a map that multipath has created */

static void check_foreign_uuid_is_kept(struct fixture *fixture, const char *sql)
{
	log_in(fixture, ALPHA, 0, &persistent);
	strcpy(kernel_map(fixture, REDUCED)->name, "theirs");
	strcpy(kernel_map(fixture, REDUCED)->identity, ESCAPED);
	restart(fixture, sql);
	for (int boot = 0; boot < 2; boot++) {
		const struct map_record *record = record_at(fixture, 0);

		assert_string_equal(record->stored.wwid, REDUCED);
		assert_int_equal(kernel_map(fixture, ESCAPED)->id, record->map->id);
		assert_string_equal(kernel_map(fixture, ESCAPED)->name, "theirs");
		assert_null(kernel_map(fixture, REDUCED));
		memset(fixture->maps, 0, sizeof(fixture->maps)); /* a reboot */
		restart(fixture, "");
	}
}

static void foreign_map_of_a_known_lun_keeps_name_and_uuid(void **state)
{
	check_foreign_uuid_is_kept(*state, "");
}

static void foreign_map_of_a_new_lun_keeps_name_and_uuid(void **state)
{
	check_foreign_uuid_is_kept(*state, "PRAGMA foreign_keys = ON; DELETE FROM maps");
}

#define SERIAL "SERIAL00" /* of every LUN in these tests; multipath's WWID with ID_SCSI_SERIAL */

static void adopt_by_serial_number(struct fixture *fixture)
{
	log_in(fixture, ALPHA, 0, &persistent);
	strcpy(kernel_map(fixture, REDUCED)->identity, SERIAL);
	restart(fixture, "PRAGMA foreign_keys = ON; DELETE FROM maps");
	assert_int_equal(kernel_map(fixture, SERIAL)->id, record_at(fixture, 0)->map->id);
}

static void new_lun_with_the_serial_number_of_an_adopted_map_stays_out(void **state)
{
	struct fixture *fixture = *state;

	adopt_by_serial_number(fixture);
	present(fixture, 1, "ACME    other");
	restart(fixture, "");
	assert_int_equal(kernel_map(fixture, SERIAL)->path_count, 1);
	assert_int_equal(kernel_map(fixture, SERIAL)->paths[0].lun, 0);
}

static void replaced_lun_with_the_same_serial_number_does_not_adopt_the_map(void **state)
{
	struct fixture *fixture = *state;
	const struct map_record *record;

	adopt_by_serial_number(fixture);
	present(fixture, 0, "ACME    other");
	restart(fixture, "");
	record = record_at(fixture, 0);
	assert_true(!record || strcmp(map_dm_wwid(record), SERIAL) != 0);
	assert_false(kernel_map(fixture, SERIAL) && kernel_map(fixture, SERIAL)->id != 0);
}

/* The early-boot instance has probed the two LUNs in another order than the first daemon. */
static void kernel_maps_with_swapped_wwids_keep_their_disks(void **state)
{
	struct fixture *fixture = *state;
	struct fixture_map *maps[2];

	present(fixture, 1, "ACME    a,b");
	log_in(fixture, ALPHA, 0, &persistent);
	maps[0] = kernel_map(fixture, REDUCED);
	maps[1] = kernel_map(fixture, record_at(fixture, 1)->stored.wwid);
	strcpy(maps[0]->identity, maps[1]->identity);
	strcpy(maps[1]->identity, REDUCED);
	restart(fixture, "");
	assert_int_equal(maps[0]->paths[0].lun, 0);
	assert_int_equal(maps[1]->paths[0].lun, 1ULL << 48);
	assert_int_equal(refusals_of(fixture).count, 2);
}

static void present_slash(struct fixture *fixture)
{
	present(fixture, 0, "ACME    a/b");
}

static int set_up_engine(void **state)
{
	*state = fixture_new();
	present_slash(*state);
	return 0;
}

static int set_up_kernel(void **state)
{
	*state = fixture_new_kernel(present_slash);
	return 0;
}

#define ENGINE(test) cmocka_unit_test_setup_teardown(test, set_up_engine, tear_down)
#define KERNEL(test) cmocka_unit_test_setup_teardown(test, set_up_kernel, tear_down)

int main(void)
{
	static const struct CMUnitTest tests[] = {
		ENGINE(luns_that_differ_in_punctuation_keep_their_own_maps),
		ENGINE(lun_without_punctuation_does_not_get_the_record_of_another),
		ENGINE(lun_with_punctuation_does_not_get_the_record_of_another),
		ENGINE(two_arrays_with_the_same_punctuation_keep_their_own_maps),
		ENGINE(map_section_may_have_either_wwid),
		ENGINE(claim_pattern_may_describe_either_wwid),
		KERNEL(foreign_map_of_a_known_lun_keeps_name_and_uuid),
		KERNEL(foreign_map_of_a_new_lun_keeps_name_and_uuid),
		KERNEL(new_lun_with_the_serial_number_of_an_adopted_map_stays_out),
		KERNEL(replaced_lun_with_the_same_serial_number_does_not_adopt_the_map),
		KERNEL(kernel_maps_with_swapped_wwids_keep_their_disks),
	};

	return cmocka_run_group_tests_name("manager WWIDs", tests, NULL, NULL);
}
