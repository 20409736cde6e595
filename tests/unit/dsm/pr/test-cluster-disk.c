/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The state of a cluster disk, and its copy of the LUN's keys. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/array.h"

#include "pathd/dsm-cluster-disk.h"

#define OWN 0xaabbccddeeff0001
#define PEER 0xaabbccddeeff0002

static const struct row {
	const char *name;
	enum dsm_disk_state state;
	bool has_had_key; /* afterwards */
	uint64_t registered;
	enum dsm_caller_path_key path;
	bool had_key, must_reboot, lacks_ids;
} rows[] = {
	{ "a disk without a key is unregistered", DSM_DISK_UNREGISTERED,
	  .path = DSM_CALLER_KEY_DECLINED },
	{ "another key is not this node's", DSM_DISK_UNREGISTERED, .registered = PEER,
	  .path = DSM_CALLER_KEY_PRESENT },
	{ "a node without IDs is unregistered", DSM_DISK_UNREGISTERED, .lacks_ids = true },
	{ "a stored key is joined, but has not been had before its test", DSM_DISK_JOINED,
	  .registered = OWN },
	{ "a key on a path has been had", DSM_DISK_JOINED, true, OWN,
	  .path = DSM_CALLER_KEY_PRESENT },
	{ "a reconnect is no loss", DSM_DISK_JOINED, true, OWN, .had_key = true },
	{ "a dropped key requires a reboot", DSM_DISK_FENCED, true, .had_key = true },
	{ "a key that was removed before the boot requires none", .state = DSM_DISK_UNREGISTERED },
	{ "a key that all paths have declined is lost", DSM_DISK_FENCED, true, OWN,
	  DSM_CALLER_KEY_DECLINED, .had_key = true },
	{ "after a reboot, such a key needs an unfence", DSM_DISK_UNREGISTERED, .registered = OWN,
	  .path = DSM_CALLER_KEY_DECLINED },
	{ "a loss on another disk fences this one", DSM_DISK_FENCED, .registered = OWN,
	  .path = DSM_CALLER_KEY_PRESENT, .must_reboot = true },
};

static void only_a_full_read_replaces_the_keys(void **state)
{
	static const uint8_t data[16] = { [7] = 8 };
	const struct dsm_caller_request change = { DSM_CALLER_OUT, .action = SCSI_PR_REGISTER };
	struct dsm_caller_request read = { DSM_CALLER_IN, SCSI_PR_READ_KEYS,
					   .allocation_bytes = sizeof(data) };
	struct dsm_caller_event event = {
		.outcome = { .transport = DSM_TRANSPORT_DELIVERED, .status = SCSI_GOOD },
		.data = data,
		.data_length = sizeof(data),
	};
	struct dsm_disk disk = { 0 };

	dsm_disk_on_response(&disk, &read, &event);
	assert_false(disk.keys_are_current);
	read.allocation_bytes = SCSI_PR_IN_MAX;
	event.outcome.status = SCSI_BUSY;
	dsm_disk_on_response(&disk, &read, &event);
	assert_false(disk.keys_are_current);
	event.outcome.status = SCSI_GOOD;
	dsm_disk_on_response(&disk, &read, &event);
	assert_true(disk.keys_are_current);
	assert_int_equal(disk.keys.count, 1);
	dsm_disk_on_response(&disk, &change, &event);
	assert_false(disk.keys_are_current);
}

static void check_row(void **state)
{
	const struct row *row = *state;
	const struct dsm_caller caller = {
		.record.key = row->registered,
		.paths = { { .id = 1, .login = 1, .port = 1, .key = row->path } },
		.path_count = 1,
	};
	struct dsm_disk disk = { .had_key = row->had_key };

	assert_int_equal(dsm_disk_update(&disk, &caller, row->lacks_ids ? 0 : OWN,
					 row->must_reboot),
			 row->state);
	assert_int_equal(disk.had_key, row->has_had_key);
}

static void only_a_response_or_a_rejection_settles_the_capabilities(void **state)
{
	static const uint8_t data[8] = { 0x00, 0x08, 0x01 }; /* PTPL_C */
	static const struct {
		uint8_t status, sense_key;
		bool is_known, has_aptpl;
	} cases[] = {
		{ SCSI_GOOD, 0, true, true },
		{ SCSI_CHECK_CONDITION, SCSI_KEY_ILLEGAL_REQUEST, true, false },
		{ SCSI_CHECK_CONDITION, SCSI_KEY_NOT_READY, false, false },
	};
	const struct dsm_caller_request request = { DSM_CALLER_IN, SCSI_PR_REPORT_CAPABILITIES,
						    .allocation_bytes = SCSI_PR_IN_MAX };

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		const struct dsm_caller_event event = {
			.outcome = { .transport = DSM_TRANSPORT_DELIVERED,
				     .status = cases[i].status,
				     .sense.key = cases[i].sense_key },
			.data = data,
			.data_length = sizeof(data),
		};
		struct dsm_disk disk = { 0 };

		dsm_disk_on_response(&disk, &request, &event);
		assert_int_equal(disk.has_capabilities, cases[i].is_known);
		assert_int_equal(disk.capabilities.aptpl_capable, cases[i].has_aptpl);
	}
}

int main(void)
{
	struct CMUnitTest tests[ARRAY_SIZE(rows) + 2] = {
		cmocka_unit_test(only_a_full_read_replaces_the_keys),
		cmocka_unit_test(only_a_response_or_a_rejection_settles_the_capabilities),
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		tests[i + 2].name = rows[i].name;
		tests[i + 2].test_func = check_row;
		tests[i + 2].initial_state = (void *)&rows[i];
	}
	return cmocka_run_group_tests_name("cluster disk", tests, NULL, NULL);
}
