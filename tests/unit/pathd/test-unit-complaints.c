/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/array.h"
#include "pathd/dsm-verdict.h"
#include "pathd/maps/unit-complaints.h"
#include "pathd/scsi-cdb.h"

#define DAY_MS 86400000

static void sense_tells_what_to_mend(void **state)
{
	static const struct {
		uint8_t key, asc, ascq;
		enum unit_complaint complaint;
	} rows[] = {
		{ 7, 0x27, 0x07, UNIT_COMPLAINT_FULL },   { 6, 0x38, 0x07, UNIT_COMPLAINT_FILLS },
		{ 1, 0x5d, 0x00, UNIT_COMPLAINT_HEALTH }, { 4, 0x5d, 0x00, UNIT_COMPLAINT_HEALTH },
		{ 3, 0x11, 0x00, UNIT_COMPLAINT_MEDIUM }, { 2, 0x04, 0x14, UNIT_COMPLAINT_NONE },
		{ 6, 0x29, 0x00, UNIT_COMPLAINT_NONE },   { 5, 0x20, 0x00, UNIT_COMPLAINT_NONE },
		{ 1, 0x17, 0x00, UNIT_COMPLAINT_NONE },   { 6, 0x2a, 0x03, UNIT_COMPLAINT_NONE },
	};
	const struct dsm_outcome conflict = {
		.command = DSM_COMMAND_WRITE,
		.transport = DSM_TRANSPORT_DELIVERED,
		.status = SCSI_RESERVATION_CONFLICT,
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		assert_int_equal(unit_complaint_of(dsm_classify_sense(rows[i].key, rows[i].asc,
								      rows[i].ascq)),
				 rows[i].complaint);
	assert_int_equal(unit_complaint_of(dsm_classify(&conflict)), UNIT_COMPLAINT_RESERVED);
}

static void it_is_new_once(void **state)
{
	struct unit_hearing hearing = { 0 };

	assert_true(unit_complaint_hear(&hearing, 5, 1000));
	assert_false(unit_complaint_hear(&hearing, 6, 1001));
}

/* Without a successful write, pathd cannot know whether the LUN has free space again. */
static void a_full_unit_is_full_until_writes_go_well(void **state)
{
	struct unit_hearing hearing = { 0 };

	unit_complaint_hear(&hearing, 5, 1000);
	assert_false(unit_complaint_is_over(&hearing, UNIT_COMPLAINT_FULL, 5, 1000 + DAY_MS));
	assert_false(unit_complaint_is_over(&hearing, UNIT_COMPLAINT_FULL, 6, 10999));
	assert_true(unit_complaint_is_over(&hearing, UNIT_COMPLAINT_FULL, 6, 11000));
	assert_true(unit_complaint_hear(&hearing, 7, 12000));
}

/* Otherwise a LUN that accepts some writes and rejects others would raise an alert every 10 s. */
static void what_comes_back_stands_for_longer(void **state)
{
	struct unit_hearing hearing = { 0 };
	uint64_t now_ms = 1000;

	for (uint32_t quiet_ms = 10000; quiet_ms < 3600000; quiet_ms *= 2) {
		assert_true(unit_complaint_hear(&hearing, 5, now_ms));
		now_ms += quiet_ms;
		assert_false(unit_complaint_is_over(&hearing, UNIT_COMPLAINT_FULL, 6, now_ms - 1));
		assert_true(unit_complaint_is_over(&hearing, UNIT_COMPLAINT_FULL, 6, now_ms));
	}
	unit_complaint_hear(&hearing, 5, now_ms);
	assert_true(unit_complaint_is_over(&hearing, UNIT_COMPLAINT_FULL, 6, now_ms + 3600000));
	now_ms += 3600000 + DAY_MS;
	unit_complaint_hear(&hearing, 5, now_ms);
	assert_true(unit_complaint_is_over(&hearing, UNIT_COMPLAINT_FULL, 6, now_ms + 10000));
}

static void a_warning_stands_for_a_day(void **state)
{
	struct unit_hearing hearing = { 0 };

	unit_complaint_hear(&hearing, 5, 1000);
	assert_false(unit_complaint_is_over(&hearing, UNIT_COMPLAINT_FILLS, 9, 999 + DAY_MS));
	assert_true(unit_complaint_is_over(&hearing, UNIT_COMPLAINT_FILLS, 5, 1000 + DAY_MS));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(sense_tells_what_to_mend),
		cmocka_unit_test(it_is_new_once),
		cmocka_unit_test(a_full_unit_is_full_until_writes_go_well),
		cmocka_unit_test(what_comes_back_stands_for_longer),
		cmocka_unit_test(a_warning_stands_for_a_day),
	};

	return cmocka_run_group_tests_name("unit complaints", tests, NULL, NULL);
}
