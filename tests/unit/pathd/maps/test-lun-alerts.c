/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/array.h"
#include "pathd/dsm-verdict.h"
#include "maps/lun-alerts.h"
#include "pathd/scsi-cdb.h"

#define DAY_MS 86400000

static void sense_data_maps_to_alert(void **state)
{
	static const struct {
		uint8_t key, asc, ascq;
		enum lun_alert expected;
	} rows[] = {
		{ 7, 0x27, 0x07, LUN_ALERT_OUT_OF_SPACE }, { 6, 0x38, 0x07, LUN_ALERT_SPACE_LOW },
		{ 1, 0x5d, 0x00, LUN_ALERT_HEALTH },       { 4, 0x5d, 0x00, LUN_ALERT_HEALTH },
		{ 3, 0x11, 0x00, LUN_ALERT_MEDIUM },       { 2, 0x04, 0x14, LUN_ALERT_NONE },
		{ 6, 0x29, 0x00, LUN_ALERT_NONE },         { 5, 0x20, 0x00, LUN_ALERT_NONE },
		{ 1, 0x17, 0x00, LUN_ALERT_NONE },         { 6, 0x2a, 0x03, LUN_ALERT_NONE },
	};
	const struct dsm_outcome conflict = {
		.command = DSM_COMMAND_WRITE,
		.transport = DSM_TRANSPORT_DELIVERED,
		.status = SCSI_RESERVATION_CONFLICT,
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		assert_int_equal(lun_alert_from_rule(dsm_classify_sense(rows[i].key, rows[i].asc,
									rows[i].ascq)),
				 rows[i].expected);
	assert_int_equal(lun_alert_from_rule(dsm_classify(&conflict)), LUN_ALERT_RESERVED);
}

static void repeated_alert_is_reported_once(void **state)
{
	struct lun_alert_state alert = { 0 };

	assert_true(lun_alert_raise(&alert, 5, 1000));
	assert_false(lun_alert_raise(&alert, 6, 1001));
}

/* Without a successful write, pathd cannot know whether the LUN has free space again. */
static void out_of_space_alert_clears_only_after_writes_succeed(void **state)
{
	struct lun_alert_state alert = { 0 };

	lun_alert_raise(&alert, 5, 1000);
	assert_false(lun_alert_expire(&alert, LUN_ALERT_OUT_OF_SPACE, 5, 1000 + DAY_MS));
	assert_false(lun_alert_expire(&alert, LUN_ALERT_OUT_OF_SPACE, 6, 10999));
	assert_true(lun_alert_expire(&alert, LUN_ALERT_OUT_OF_SPACE, 6, 11000));
	assert_true(lun_alert_raise(&alert, 7, 12000));
}

/* Otherwise a LUN that accepts some writes and rejects others would raise an alert every 10 s. */
static void recurring_alert_takes_longer_to_clear(void **state)
{
	struct lun_alert_state alert = { 0 };
	uint64_t now_ms = 1000;

	for (uint32_t quiet_ms = 10000; quiet_ms < 3600000; quiet_ms *= 2) {
		assert_true(lun_alert_raise(&alert, 5, now_ms));
		now_ms += quiet_ms;
		assert_false(lun_alert_expire(&alert, LUN_ALERT_OUT_OF_SPACE, 6, now_ms - 1));
		assert_true(lun_alert_expire(&alert, LUN_ALERT_OUT_OF_SPACE, 6, now_ms));
	}
	lun_alert_raise(&alert, 5, now_ms);
	assert_true(lun_alert_expire(&alert, LUN_ALERT_OUT_OF_SPACE, 6, now_ms + 3600000));
	now_ms += 3600000 + DAY_MS;
	lun_alert_raise(&alert, 5, now_ms);
	assert_true(lun_alert_expire(&alert, LUN_ALERT_OUT_OF_SPACE, 6, now_ms + 10000));
}

static void low_space_warning_clears_after_a_day(void **state)
{
	struct lun_alert_state alert = { 0 };

	lun_alert_raise(&alert, 5, 1000);
	assert_false(lun_alert_expire(&alert, LUN_ALERT_SPACE_LOW, 9, 999 + DAY_MS));
	assert_true(lun_alert_expire(&alert, LUN_ALERT_SPACE_LOW, 5, 1000 + DAY_MS));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(sense_data_maps_to_alert),
		cmocka_unit_test(repeated_alert_is_reported_once),
		cmocka_unit_test(out_of_space_alert_clears_only_after_writes_succeed),
		cmocka_unit_test(recurring_alert_takes_longer_to_clear),
		cmocka_unit_test(low_space_warning_clears_after_a_day),
	};

	return cmocka_run_group_tests_name("LUN alerts", tests, NULL, NULL);
}
