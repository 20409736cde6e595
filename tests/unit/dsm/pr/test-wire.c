/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * PERSISTENT RESERVE IN and OUT: command encoding, and decoding of complete, truncated and
 * malformed responses.
 */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/array.h"

#include "pathd/scsi-reserve.h"

static void only_valid_types_have_a_name(void **state)
{
	for (unsigned int number = 0; number < 16; number++)
		assert_int_equal(strcmp(scsi_pr_type_name((enum scsi_pr_type)number), "none") != 0,
				 (0x1ea >> number) & 1);
}

static void cdbs_and_parameter_list_are_encoded(void **state)
{
	static const uint8_t read_keys[SCSI_CDB_SIZE] = { 0x5e, 0x00, 0, 0, 0, 0, 0, 0x20, 0x00 };
	static const uint8_t preempt[SCSI_CDB_SIZE] = { 0x5f, 0x05, 0x07, 0, 0, 0, 0, 0, 0x18 };
	static const uint8_t list[SCSI_PR_OUT_BYTES] = {
		0xaa, 0xbb, 0xcc, 0xcc, 0xbb, 0xaa, 0x00, 0x01, /* our key */
		0xaa, 0xbb, 0xcc, 0xcc, 0xbb, 0xaa, 0x00, 0x02, /* the key to preempt */
	};
	struct scsi_pr_parameters parameters = {
		.key = 0xaabbccccbbaa0001,
		.service_key = 0xaabbccccbbaa0002,
	};
	uint8_t out[SCSI_PR_OUT_BYTES];
	uint8_t cdb[SCSI_CDB_SIZE];

	memset(cdb, 0xff, sizeof(cdb));
	assert_int_equal(scsi_cdb_pr_in(cdb, SCSI_PR_READ_KEYS, SCSI_PR_IN_MAX), 10);
	assert_memory_equal(cdb, read_keys, sizeof(cdb));
	memset(cdb, 0xff, sizeof(cdb));
	assert_int_equal(scsi_cdb_pr_out(cdb, SCSI_PR_PREEMPT_AND_ABORT,
					 SCSI_PR_WRITE_EXCLUSIVE_ALL_REGISTRANTS,
					 SCSI_PR_OUT_BYTES),
			 10);
	assert_memory_equal(cdb, preempt, sizeof(cdb));
	memset(out, 0xff, sizeof(out));
	scsi_pr_parameters_encode(out, &parameters);
	assert_memory_equal(out, list, sizeof(out));
	parameters.aptpl = true;
	scsi_pr_parameters_encode(out, &parameters);
	assert_int_equal(out[20], 0x01);
	parameters.all_target_ports = true;
	scsi_pr_parameters_encode(out, &parameters);
	assert_int_equal(out[20], 0x05);
}

/* Three registrations of generation 9, two of them ours. */
static const uint8_t keys[] = {
	0x00, 0x00, 0x00, 0x09, 0x00, 0x00, 0x00, 0x18, 0xaa, 0xbb, 0xcc,
	0xcc, 0xbb, 0xaa, 0x00, 0x01, 0xaa, 0xbb, 0xcc, 0xcc, 0xbb, 0xaa,
	0x00, 0x01, 0xaa, 0xbb, 0xcc, 0xcc, 0xbb, 0xaa, 0x00, 0x02,
};

static void read_keys_is_decoded_at_any_length(void **state)
{
	static const uint8_t absurd[16] = { 0, 0, 0, 1, 0xff, 0xff, 0xff, 0xff, 1, 2, 3 };
	static const uint8_t padded[24] = { 0, 0, 0, 1, 0, 0, 0, 8, 1, 2, 3, 4, 5, 6, 7, 8, 9 };
	struct scsi_pr_keys out;

	for (size_t length = 0; length < 8; length++)
		assert_int_equal(scsi_pr_keys_decode(keys, length, &out), -EPROTO);
	for (size_t length = 8; length <= sizeof(keys); length++) {
		assert_int_equal(scsi_pr_keys_decode(keys, length, &out), 0);
		assert_int_equal(out.generation, 9);
		assert_int_equal(out.total, 3);
		assert_int_equal(out.count, (length - 8) / 8);
	}
	assert_true(scsi_pr_key_at(keys, 0) == 0xaabbccccbbaa0001);
	assert_true(scsi_pr_key_at(keys, 2) == 0xaabbccccbbaa0002);
	assert_int_equal(scsi_pr_keys_decode(absurd, sizeof(absurd), &out), 0);
	assert_int_equal(out.total, 0x1fffffff);
	assert_int_equal(out.count, 1);
	/* Data beyond ADDITIONAL LENGTH is ignored. */
	assert_int_equal(scsi_pr_keys_decode(padded, sizeof(padded), &out), 0);
	assert_int_equal(out.count, 1);
}

static void read_reservation_is_decoded_and_validated(void **state)
{
	static const struct {
		uint8_t additional, scope_type;
		size_t length;
		int result;
		enum scsi_pr_type type;
		bool has_key;
	} rows[] = {
		{ 0, 0, 8, 0, SCSI_PR_TYPE_NONE, false },
		{ 0, 0x05, 24, 0, SCSI_PR_TYPE_NONE, false },
		{ 16, 0x05, 24, 0, SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS, true },
		{ 16, 0x01, 24, 0, SCSI_PR_WRITE_EXCLUSIVE, true },
		/*
		 * All registrants hold these types, so the key that some targets report is ignored.
		 */
		{ 16, 0x07, 24, 0, SCSI_PR_WRITE_EXCLUSIVE_ALL_REGISTRANTS, false },
		{ 16, 0x08, 24, 0, SCSI_PR_EXCLUSIVE_ACCESS_ALL_REGISTRANTS, false },
		{ 16, 0x05, 23, -EPROTO, 0, false },
		{ 16, 0x05, 7, -EPROTO, 0, false },
		{ 15, 0x05, 24, -EPROTO, 0, false },
		{ 16, 0x15, 24, -EPROTO, 0, false }, /* scope: extent */
		{ 16, 0x00, 24, -EPROTO, 0, false }, /* tgt, after it freed the holder */
		{ 16, 0x02, 24, -EPROTO, 0, false },
		{ 16, 0x09, 24, -EPROTO, 0, false },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		uint8_t data[24] = {
			0, 0, 0, 3, 0, 0, 0, rows[i].additional, 1, 2, 3, 4, 5, 6, 7, 8,
		};
		struct scsi_pr_reservation out = { .generation = 77 };

		data[21] = rows[i].scope_type;
		assert_int_equal(scsi_pr_reservation_decode(data, rows[i].length, &out),
				 rows[i].result);
		assert_int_equal(out.generation, rows[i].result ? 77 : 3);
		assert_int_equal(out.type, rows[i].type);
		assert_true(out.key == (rows[i].has_key ? 0x0102030405060708 : 0));
	}
}

static void report_capabilities_is_decoded(void **state)
{
	static const uint8_t tgt[] = { 0x00, 0x08, 0x00, 0x80, 0xea, 0x01, 0x00, 0x00 };
	static const uint8_t lio[] = { 0x00, 0x08, 0x1d, 0x90, 0xea, 0x01, 0x00, 0x00 };
	static const uint8_t lio_aptpl[] = { 0x00, 0x08, 0x1d, 0x91, 0xea, 0x01, 0x00, 0x00 };
	static const uint8_t no_mask[] = { 0x00, 0x08, 0x00, 0x00, 0xea, 0x01, 0x00, 0x00 };
	static const uint8_t empty[] = { 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00 };
	struct scsi_pr_capabilities out;

	assert_int_equal(scsi_pr_capabilities_decode(tgt, sizeof(tgt), &out), 0);
	assert_true(out.type_mask_valid);
	assert_int_equal(out.types, 1 << 1 | 1 << 3 | 1 << 5 | 1 << 6 | 1 << 7 | 1 << 8);
	assert_false(out.aptpl_capable || out.aptpl_active || out.all_target_ports ||
		     out.specify_initiator_ports || out.compatible_reservation_handling);
	assert_int_equal(scsi_pr_capabilities_decode(lio, sizeof(lio), &out), 0);
	assert_true(out.aptpl_capable && out.all_target_ports && out.specify_initiator_ports &&
		    out.compatible_reservation_handling);
	assert_false(out.aptpl_active);
	assert_int_equal(scsi_pr_capabilities_decode(lio_aptpl, sizeof(lio_aptpl), &out), 0);
	assert_true(out.aptpl_active);
	assert_int_equal(scsi_pr_capabilities_decode(no_mask, sizeof(no_mask), &out), 0);
	assert_false(out.type_mask_valid);
	assert_int_equal(scsi_pr_capabilities_decode(tgt, 7, &out), -EPROTO);
	assert_int_equal(scsi_pr_capabilities_decode(empty, sizeof(empty), &out), -EPROTO);
}

#define DESCRIPTOR(key, flags, scope_type, port, id_bytes)                                        \
	0xaa, 0xbb, 0xcc, 0xcc, 0xbb, 0xaa, 0x00, key, 0, 0, 0, 0, flags, scope_type, 0, 0, 0, 0, \
		0, port, 0, 0, 0, id_bytes

/* Descriptors: iSCSI format 01b padded as by LIO, an iSCSI device name, Fibre Channel and SAS. */
static const uint8_t status[] = {
	0,
	0,
	0,
	5,
	0,
	0,
	0,
	200,
	DESCRIPTOR(1, 0x01, 0x05, 2, 32),
	0x45,
	0,
	0,
	28,
	'i',
	'q',
	'n',
	'.',
	'a',
	',',
	'i',
	',',
	'0',
	'x',
	'8',
	'0',
	'0',
	'0',
	'0',
	'0',
	'0',
	'2',
	'0',
	'0',
	'0',
	'1',
	0,
	0,
	0,
	0,
	0,
	0,
	DESCRIPTOR(2, 0x02, 0x00, 9, 24),
	0x05,
	0,
	0,
	20,
	'i',
	'q',
	'n',
	'.',
	'b',
	0xc3,
	0xa4,
	0x1b,
	0,
	0,
	0,
	0,
	0,
	0,
	0,
	0,
	0,
	0,
	0,
	0,
	DESCRIPTOR(3, 0x00, 0x07, 1, 24),
	0x00,
	0,
	0,
	0,
	0,
	0,
	0,
	0,
	0x21,
	0,
	0,
	0xe0,
	0x8b,
	1,
	2,
	3,
	0,
	0,
	0,
	0,
	0,
	0,
	0,
	0,
	DESCRIPTOR(4, 0x00, 0x00, 1, 24),
	0x06,
	0,
	0,
	0,
	0x50,
	0,
	0,
	0,
	0,
	0,
	0,
	0x0a,
	0,
	0,
	0,
	0,
	0,
	0,
	0,
	0,
	0,
	0,
	0,
	0,
};

static void full_status_is_decoded_for_each_transport(void **state)
{
	static const uint8_t isid[6] = { 0x80, 0x00, 0x00, 0x02, 0x00, 0x01 };
	struct scsi_pr_registration out;
	size_t offset = 0;

	assert_int_equal(scsi_pr_status_next(status, sizeof(status), &offset, &out), 1);
	assert_true(out.key == 0xaabbccccbbaa0001);
	assert_true(out.holder && !out.all_target_ports && out.has_isid);
	assert_int_equal(out.type, SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS);
	assert_int_equal(out.relative_port, 2);
	assert_string_equal(out.initiator, "iqn.a");
	assert_memory_equal(out.isid, isid, sizeof(isid));

	assert_int_equal(scsi_pr_status_next(status, sizeof(status), &offset, &out), 1);
	assert_true(out.all_target_ports && !out.holder && !out.has_isid);
	assert_int_equal(out.protocol, 5);
	assert_string_equal(out.initiator, "iqn.b\xc3\xa4?");

	assert_int_equal(scsi_pr_status_next(status, sizeof(status), &offset, &out), 1);
	assert_int_equal(out.type, SCSI_PR_TYPE_NONE);
	assert_string_equal(out.initiator, "210000e08b010203");
	assert_int_equal(scsi_pr_status_next(status, sizeof(status), &offset, &out), 1);
	assert_string_equal(out.initiator, "500000000000000a");
	assert_int_equal(scsi_pr_status_next(status, sizeof(status), &offset, &out), 0);
	assert_int_equal(scsi_pr_status_next(status, sizeof(status), &offset, &out), 0);
}

/* A list that is truncated at any length must not appear complete. */
static void truncated_full_status_returns_eproto(void **state)
{
	struct scsi_pr_registration out;

	for (size_t length = 0; length < sizeof(status); length++) {
		uint8_t *data = malloc(length); /* exact size, so that ASan detects overreads */
		size_t offset = 0;
		int result;

		memcpy(data, status, length);
		do
			result = scsi_pr_status_next(data, length, &offset, &out);
		while (result == 1);
		assert_int_equal(result, -EPROTO);
		free(data);
	}
}

/* Length fields that are inconsistent with the data. */
static void bad_length_in_full_status_returns_eproto(void **state)
{
	static const struct {
		size_t at;
		uint8_t value;
	} rows[] = {
		{ 8 + 20, 0xff }, /* ADDITIONAL DESCRIPTOR LENGTH */
		{ 8 + 23, 23 },       { 8 + 23, 0 }, { 8 + 23, 201 },
		{ 8 + 24 + 2, 0xff }, /* ADDITIONAL LENGTH of the TransportID */
		{ 8 + 24 + 3, 29 },   { 7, 23 },     { 7, 55 },
	};
	struct scsi_pr_registration out;

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		uint8_t data[sizeof(status)];
		size_t offset = 0;

		memcpy(data, status, sizeof(data));
		data[rows[i].at] = rows[i].value;
		assert_int_equal(scsi_pr_status_next(data, sizeof(data), &offset, &out), -EPROTO);
		assert_int_equal(offset, 0);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_valid_types_have_a_name),
		cmocka_unit_test(cdbs_and_parameter_list_are_encoded),
		cmocka_unit_test(read_keys_is_decoded_at_any_length),
		cmocka_unit_test(read_reservation_is_decoded_and_validated),
		cmocka_unit_test(report_capabilities_is_decoded),
		cmocka_unit_test(full_status_is_decoded_for_each_transport),
		cmocka_unit_test(truncated_full_status_returns_eproto),
		cmocka_unit_test(bad_length_in_full_status_returns_eproto),
	};

	return cmocka_run_group_tests_name("persistent reserve", tests, NULL, NULL);
}
