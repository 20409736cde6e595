/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <string.h>

#include "base/array.h"
#include "kernel/scsi/address.h"

/* ---- addresses ---- */

struct address_row {
	const char *name;
	const char *text;
	bool valid;
	struct disk_address address;
};

static const struct address_row address_rows[] = {
	{ "an address", "2:0:1:3", true, { { 2, 0, 1 }, 0x0003000000000000 } },
	{ "flat space addressing", "0:0:0:16385", true, { { 0, 0, 0 }, 0x4001000000000000 } },
	{ "two levels", "0:0:0:131073", true, { { 0, 0, 0 }, 0x0001000200000000 } },
	{ "the maximum LUN", "0:0:0:18446744073709551615", true, { { 0, 0, 0 }, UINT64_MAX } },
	{ "a LUN above the maximum", "0:0:0:18446744073709551616", false, { { 0, 0, 0 }, 0 } },
	{ "the maximum host number", "4294967295:0:0:0", true, { { UINT32_MAX, 0, 0 }, 0 } },
	{ "a host number above the maximum", "4294967296:0:0:0", false, { { 0, 0, 0 }, 0 } },
	{ "three numbers", "2:0:0", false, { { 0, 0, 0 }, 0 } },
	{ "five numbers", "2:0:0:0:0", false, { { 0, 0, 0 }, 0 } },
	{ "an empty field", "2::0:0", false, { { 0, 0, 0 }, 0 } },
	{ "a sign", "2:0:0:-1", false, { { 0, 0, 0 }, 0 } },
	{ "a space", "2:0:0: 1", false, { { 0, 0, 0 }, 0 } },
	{ "a target", "target2:0:0", false, { { 0, 0, 0 }, 0 } },
	{ "nothing", "", false, { { 0, 0, 0 }, 0 } },
};

static void check_address(void **state)
{
	const struct address_row *row = *state;
	struct disk_address address = { 0 };
	char text[DISK_ADDRESS_SIZE];

	assert_int_equal(disk_address_parse(row->text, strlen(row->text), &address), row->valid);
	if (!row->valid)
		return;
	assert_int_equal(address.port.host, row->address.port.host);
	assert_int_equal(address.port.channel, row->address.port.channel);
	assert_int_equal(address.port.target, row->address.port.target);
	assert_true(address.lun == row->address.lun);
	disk_address_format(&address, text);
	assert_string_equal(text, row->text);
}

static void test_lun_round_trip(void **state)
{
	uint64_t lun = 1;

	for (unsigned int i = 0; i < 10000; i++) {
		lun = lun * 6364136223846793005U + 1442695040888963407U;
		assert_true(disk_lun_from_kernel(disk_lun_to_kernel(lun)) == lun);
	}
	assert_true(disk_lun_to_kernel(0x0001000200030004) == 0x0004000300020001);
}

struct path_row {
	const char *name;
	const char *path;
	bool found;
	uint32_t host;
};

static const struct path_row path_rows[] = {
	{ "a disk of a session", "/devices/platform/host2/session1/target2:0:0/2:0:0:0/block/sdb",
	  true, 2 },
	{ "a partition", "/devices/platform/host2/session1/target2:0:0/2:0:0:0/block/sdb/sdb1",
	  true, 2 },
	{ "a SCSI device", "/devices/platform/host7/target7:0:0/7:0:0:5", true, 7 },
	{ "the last address in the path is used", "/devices/1:0:0:0/9:0:0:0/block/sda", true, 9 },
	{ "a host", "/devices/platform/host2/scsi_host/host2", false, 0 },
	{ "a map", "/devices/virtual/block/dm-0", false, 0 },
};

static void check_path(void **state)
{
	const struct path_row *row = *state;
	struct disk_address address = { 0 };

	assert_int_equal(disk_address_in_path(row->path, &address), row->found);
	assert_int_equal(address.port.host, row->host);
}

/* ---- sysfs and uevent strings ---- */

static void test_states(void **state)
{
	static const struct {
		const char *word;
		enum disk_state state;
	} rows[] = {
		{ "running", DISK_RUNNING },           { "created", DISK_RUNNING },
		{ "blocked", DISK_BLOCKED },           { "created-blocked", DISK_BLOCKED },
		{ "quiesce", DISK_BLOCKED },           { "offline", DISK_OFFLINE },
		{ "transport-offline", DISK_OFFLINE }, { "cancel", DISK_OFFLINE },
		{ "deleted", DISK_OFFLINE },           { "something new", DISK_OFFLINE },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		assert_int_equal(disk_state_parse(rows[i].word), rows[i].state);
}

static void test_attentions(void **state)
{
	static const struct {
		const char *word;
		uint16_t code;
	} rows[] = {
		{ "INQUIRY_DATA_HAS_CHANGED", 0x3f03 },
		{ "CAPACITY_DATA_HAS_CHANGED", 0x2a09 },
		{ "THIN_PROVISIONING_SOFT_THRESHOLD_REACHED", 0x3807 },
		{ "MODE_PARAMETERS_CHANGED", 0x2a01 },
		{ "REPORTED_LUNS_DATA_HAS_CHANGED", 0x3f0e },
		{ "ASYMMETRIC_ACCESS_STATE_CHANGED", 0x2a06 },
		{ "POWER_ON_RESET_OCCURRED", 0x2900 },
	};
	uint8_t asc, ascq;

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		assert_true(disk_attention_parse(rows[i].word, &asc, &ascq));
		assert_int_equal(asc << 8 | ascq, rows[i].code);
	}
	assert_false(disk_attention_parse("", &asc, &ascq));
	assert_false(disk_attention_parse("INQUIRY_DATA", &asc, &ascq));
}

static void test_wwids(void **state)
{
	char text[16];

	assert_true(disk_wwid_parse("naa.6001405abc", text, sizeof(text)));
	assert_string_equal(text, "36001405abc");
	assert_true(disk_wwid_parse("eui.0123", text, sizeof(text)));
	assert_string_equal(text, "20123");
	assert_false(disk_wwid_parse("t10.ATA     SOMETHING", text, sizeof(text)));
	assert_false(disk_wwid_parse("naa.", text, sizeof(text)));
	assert_false(disk_wwid_parse("", text, sizeof(text)));
	assert_true(disk_wwid_parse("naa.12345678901234", text, sizeof(text)));
	assert_false(disk_wwid_parse("naa.123456789012345", text, sizeof(text)));
	assert_true(disk_wwid_format("36001405abc", text, sizeof(text)));
	assert_string_equal(text, "naa.6001405abc");
	assert_true(disk_wwid_format("20123", text, sizeof(text)));
	assert_string_equal(text, "eui.0123");
	/* has a target-specific suffix */
	assert_false(disk_wwid_format("3600-1a2b", text, sizeof(text)));
	assert_false(disk_wwid_format("1234", text, sizeof(text)));
	assert_false(disk_wwid_format("3", text, sizeof(text)));
	assert_false(disk_wwid_format("3123456789012", text, sizeof(text)));
}

static void test_wwid_is_globally_unique(void **state)
{
	assert_true(disk_wwid_is_worldwide("naa.6001405aaaa0001000000000000000000"));
	assert_true(disk_wwid_is_worldwide("naa.5000c500a1b2c3d4"));
	assert_true(disk_wwid_is_worldwide("naa.2000000c50a1b2c3"));
	assert_true(disk_wwid_is_worldwide("eui.0010a5b6c7d8e9f0"));
	assert_false(disk_wwid_is_worldwide("eui.6638623163643534")); /* SCST */
	assert_false(disk_wwid_is_worldwide("eui.766f6c3100000000"));
	assert_false(disk_wwid_is_worldwide("naa.2008000347d16c09")); /* SPDK */
	/* tgt's default */
	assert_false(disk_wwid_is_worldwide("naa.60000000000000000e00000000010001"));
	assert_false(disk_wwid_is_worldwide("naa.3333333000002710"));
	assert_false(disk_wwid_is_worldwide("eui.0000000000000001"));
	assert_false(disk_wwid_is_worldwide("t10.ATA     SOMETHING"));
	assert_false(disk_wwid_is_worldwide("naa.6"));
	assert_false(disk_wwid_is_worldwide(""));
}

int main(void)
{
	struct CMUnitTest tests[ARRAY_SIZE(address_rows) + ARRAY_SIZE(path_rows) + 5] = {
		{ .name = "LUNs convert to kernel LUN numbers and back",
		  .test_func = test_lun_round_trip },
		{ .name = "SCSI device state names are parsed", .test_func = test_states },
		{ .name = "unit attention names are parsed", .test_func = test_attentions },
		{ .name = "identities", .test_func = test_wwids },
		{ .name = "globally unique WWIDs are recognized",
		  .test_func = test_wwid_is_globally_unique },
	};
	size_t count = 5;

	for (size_t i = 0; i < ARRAY_SIZE(address_rows); i++, count++) {
		tests[count].name = address_rows[i].name;
		tests[count].test_func = check_address;
		tests[count].initial_state = (void *)&address_rows[i];
	}
	for (size_t i = 0; i < ARRAY_SIZE(path_rows); i++, count++) {
		tests[count].name = path_rows[i].name;
		tests[count].test_func = check_path;
		tests[count].initial_state = (void *)&path_rows[i];
	}
	return cmocka_run_group_tests_name("disks: addresses and names", tests, NULL, NULL);
}
