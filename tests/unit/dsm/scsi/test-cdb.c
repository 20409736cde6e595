/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* CDB encoding, byte for byte, and LUN number conversion. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/array.h"

#include "pathd/scsi-cdb.h"

struct row {
	const char *name;
	unsigned int length;
	uint8_t bytes[SCSI_CDB_SIZE];
};

/* The order must match the cases in build(). */
static const struct row rows[] = {
	{ "READ (16)", 16, { 0x88, 0, 0x01, 0x02, 0x03, 0x04, 0x05, 0x06, 0x07, 0x08, 0, 0, 1, 0 } },
	{ "READ (16) with FUA", 16, { 0x88, 8, 0, 0, 0, 0, 0, 0, 0, 1, 0, 0, 0, 8 } },
	{ "WRITE (16)", 16, { 0x8a, 0, 0, 0, 0, 1, 0, 0, 0, 0, 0xff, 0xff, 0xff, 0xff } },
	{ "WRITE (16) with FUA", 16, { 0x8a, 8, 0, 0, 0, 0, 0, 0, 0, 2, 0, 0, 0, 1 } },
	{ "READ (10)", 10, { 0x28, 0, 0x12, 0x34, 0x56, 0x78, 0, 0x9a, 0xbc } },
	{ "TEST UNIT READY", 6, { 0x00 } },
	{ "INQUIRY", 6, { 0x12, 0, 0, 0, 96 } },
	{ "INQUIRY, VPD 83h", 6, { 0x12, 1, 0x83, 4, 0 } },
	{ "READ CAPACITY (10)", 10, { 0x25 } },
	{ "READ CAPACITY (16)", 16, { 0x9e, 0x10, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 32 } },
	{ "REPORT LUNS", 12, { 0xa0, 0, 0, 0, 0, 0, 0, 0, 0x10, 0 } },
	{ "MODE SENSE (6)", 6, { 0x1a, 8, 0x08, 0, 192 } },
	{ "MODE SENSE (10)", 10, { 0x5a, 8, 0x3f, 0, 0, 0, 0, 1, 0 } },
	{ "RTPG", 12, { 0xa3, 0x0a, 0, 0, 0, 0, 0, 0, 4, 0 } },
	{ "RTPG, extended", 12, { 0xa3, 0x2a, 0, 0, 0, 0, 0, 0, 4, 0 } },
	{ "START", 6, { 0x1b, 0, 0, 0, 1 } },
	{ "STOP", 6, { 0x1b } },
	{ "SYNCHRONIZE CACHE (10)", 10, { 0x35, 0, 0, 0, 0, 1, 0, 0, 2 } },
	{ "WRITE SAME (16), zeroes by unmapping",
	  16,
	  { 0x93, 0x09, 0, 0, 0, 0, 0, 0, 0, 1, 0, 0, 0, 2 } },
	{ "WRITE SAME (16), unknown flags are masked",
	  16,
	  { 0x93, 0x01, 0, 0, 0, 0, 0, 0, 0, 1, 0, 0, 0, 2 } },
	{ "UNMAP", 10, { 0x42, 0, 0, 0, 0, 0, 0, 0, 24 } },
};

static unsigned int build(size_t index, uint8_t *cdb)
{
	switch (index) {
	case 0:
		return scsi_cdb_read_16(cdb, 0x0102030405060708, 256, false);
	case 1:
		return scsi_cdb_read_16(cdb, 1, 8, true);
	case 2:
		return scsi_cdb_write_16(cdb, 0x100000000, UINT32_MAX, false);
	case 3:
		return scsi_cdb_write_16(cdb, 2, 1, true);
	case 4:
		return scsi_cdb_read_10(cdb, 0x12345678, 0x9abc, false);
	case 5:
		return scsi_cdb_test_unit_ready(cdb);
	case 6:
		return scsi_cdb_inquiry(cdb, 96);
	case 7:
		return scsi_cdb_inquiry_vpd(cdb, 0x83, 1024);
	case 8:
		return scsi_cdb_read_capacity_10(cdb);
	case 9:
		return scsi_cdb_read_capacity_16(cdb, 32);
	case 10:
		return scsi_cdb_report_luns(cdb, 4096);
	case 11:
		return scsi_cdb_mode_sense_6(cdb, 0x08, 192);
	case 12:
		return scsi_cdb_mode_sense_10(cdb, 0x3f, 256);
	case 13:
		return scsi_cdb_report_target_port_groups(cdb, 1024, false);
	case 14:
		return scsi_cdb_report_target_port_groups(cdb, 1024, true);
	case 15:
		return scsi_cdb_start_stop(cdb, true);
	case 16:
		return scsi_cdb_start_stop(cdb, false);
	case 17:
		return scsi_cdb_synchronize_cache_10(cdb, 1, 2);
	case 18:
		return scsi_cdb_write_same_16(cdb, 1, 2,
					      SCSI_WRITE_SAME_NDOB | SCSI_WRITE_SAME_UNMAP);
	case 19:
		return scsi_cdb_write_same_16(cdb, 1, 2, 0xe0 | SCSI_WRITE_SAME_NDOB);
	default:
		return scsi_cdb_unmap(cdb, 24);
	}
}

static void check_row(void **state)
{
	const struct row *row = *state;
	uint8_t cdb[SCSI_CDB_SIZE];

	memset(cdb, 0xee, sizeof(cdb));
	assert_int_equal(build((size_t)(row - rows), cdb), row->length);
	assert_memory_equal(cdb, row->bytes, SCSI_CDB_SIZE);
}

static void unmap_list_is_encoded_within_limits(void **state)
{
	static const uint8_t expected[] = {
		0, 38, 0, 32, 0, 0, 0, 0, 0, 0, 0, 0, 0,    0,    0,    1,    0, 0, 0, 2,
		0, 0,  0, 0,  1, 2, 3, 4, 5, 6, 7, 8, 0xff, 0xff, 0xff, 0xff, 0, 0, 0, 0,
	};
	const struct scsi_unmap_range ranges[] = {
		{ .lba = 1, .blocks = 2 },
		{ .lba = 0x0102030405060708, .blocks = UINT32_MAX },
	};
	uint8_t list[sizeof(expected)];

	memset(list, 0xee, sizeof(list));
	assert_int_equal(scsi_unmap_list_encode(list, sizeof(list), ranges, 2), sizeof(expected));
	assert_memory_equal(list, expected, sizeof(expected));
	assert_int_equal(scsi_unmap_list_encode(list, sizeof(list) - 1, ranges, 2), 0);
	assert_int_equal(scsi_unmap_list_encode(list, sizeof(list), ranges, 0), 0);
	assert_int_equal(scsi_unmap_list_encode(list, SIZE_MAX, ranges, SCSI_UNMAP_RANGES_MAX + 1),
			 0);
}

static void lun_numbers_convert_both_ways(void **state)
{
	static const struct {
		uint64_t lun;
		int result;
		uint32_t number;
	} luns[] = {
		{ 0x0000000000000000, 0, 0 },
		{ 0x0001000000000000, 0, 1 },
		{ 0x00ff000000000000, 0, 255 },
		{ 0x4100000000000000, 0, 256 },
		{ 0x7fff000000000000, 0, 16383 },
		{ 0x4001000000000000, 0, 1 },   /* flat addressing of a small number */
		{ 0x0100000000000000, 0, 256 }, /* LIO's format: two bytes, no address method */
		{ 0x012c000000000000, 0, 300 },
		{ 0xd200000500000000, 0, 5 }, /* extended flat space */
		{ 0xd201000000000000, 0, 65536 },
		{ 0xd201000000000001, -EINVAL, 0 },
		{ 0x0001000100000000, -EINVAL, 0 }, /* two levels */
		{ 0xc101000000000000, -EINVAL, 0 }, /* REPORT LUNS well-known LUN */
		{ 0x8001000000000000, -EINVAL, 0 }, /* logical unit addressing */
	};

	for (size_t i = 0; i < ARRAY_SIZE(luns); i++) {
		uint32_t number = 0;
		uint8_t bytes[8];

		assert_int_equal(scsi_lun_number(luns[i].lun, &number), luns[i].result);
		assert_int_equal(number, luns[i].number);
		put_be64(bytes, luns[i].lun);
		assert_true(scsi_lun_decode(bytes) == luns[i].lun);
	}
	assert_true(scsi_lun_from_number(0) == 0);
	assert_true(scsi_lun_from_number(255) == 0x00ff000000000000);
	assert_true(scsi_lun_from_number(256) == 0x4100000000000000);
	assert_true(scsi_lun_from_number(SCSI_LUN_NUMBER_MAX) == 0x7fff000000000000);
}

static void response_is_complete_from_its_stated_length(void **state)
{
	static const struct {
		uint8_t cdb[SCSI_CDB_SIZE], data[64];
		size_t length;
	} responses[] = {
		{ { SCSI_REQUEST_SENSE }, { 0x70, [7] = 10 }, 18 },
		{ { SCSI_INQUIRY }, { 0, 0, 6, 2, 31 }, 36 },
		{ { SCSI_INQUIRY, 1 }, { 0, 0x83, 0, 12 }, 16 },
		{ { SCSI_MODE_SENSE_6, 8 }, { 23 }, 24 },
		{ { SCSI_MODE_SENSE_10, 8 }, { 0, 26 }, 28 },
		{ { SCSI_PERSISTENT_RESERVE_IN, 0 }, { [3] = 9, [7] = 16 }, 24 },
		{ { SCSI_PERSISTENT_RESERVE_IN, 2 }, { 0, 8, [4] = 0xea }, 8 },
		{ { SCSI_SERVICE_ACTION_IN_16, 0x12 }, { [3] = 20 }, 24 },
		{ { SCSI_MAINTENANCE_IN, 0x2a }, { [3] = 16 }, 20 },
		{ { SCSI_REPORT_LUNS }, { [3] = 8 }, 16 },
		{ { SCSI_REPORT_LUNS }, { 0xff, 0xff, 0xff, 0xff }, SIZE_MAX },
		{ { SCSI_SERVICE_ACTION_IN_16, 0x10 }, { 0 }, SIZE_MAX },
		{ { SCSI_READ_16 }, { 0 }, SIZE_MAX },
	};

	for (size_t i = 0; i < ARRAY_SIZE(responses); i++)
		for (size_t length = 0; length <= sizeof(responses[i].data); length++)
			assert_int_equal(scsi_response_is_complete(responses[i].cdb,
								   responses[i].data, length),
					 length >= responses[i].length);
}

int main(void)
{
	struct CMUnitTest tests[ARRAY_SIZE(rows) + 3] = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		tests[i].name = rows[i].name;
		tests[i].test_func = check_row;
		tests[i].initial_state = (void *)&rows[i];
	}
	tests[ARRAY_SIZE(rows)] =
		(struct CMUnitTest)cmocka_unit_test(unmap_list_is_encoded_within_limits);
	tests[ARRAY_SIZE(rows) + 1] =
		(struct CMUnitTest)cmocka_unit_test(lun_numbers_convert_both_ways);
	tests[ARRAY_SIZE(rows) + 2] =
		(struct CMUnitTest)cmocka_unit_test(response_is_complete_from_its_stated_length);
	return cmocka_run_group_tests_name("scsi cdb", tests, NULL, NULL);
}
