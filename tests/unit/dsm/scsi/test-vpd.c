/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Decoders for INQUIRY, VPD pages and related commands, with captured, truncated and malformed
 * data.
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
#include "base/bytes.h"

#include "pathd/scsi-vpd.h"

#include "unit/dsm/captured.h"

static void check_inquiry(void **state)
{
	static const struct {
		const uint8_t *data;
		size_t length;
		const char *vendor, *product, *revision;
		uint8_t type, version, tpgs;
	} rows[] = {
		{ tgt_inquiry, sizeof(tgt_inquiry), "IET", "VIRTUAL-DISK", "0001", 0, 5, 0 },
		{ tgt_controller_inquiry, sizeof(tgt_controller_inquiry), "IET", "Controller",
		  "0001", 0x0c, 5, 0 },
		{ istgt_inquiry, sizeof(istgt_inquiry), "FreeBSD", "iSCSI DISK", "0001", 0, 5, 0 },
		{ lio_inquiry, sizeof(lio_inquiry), "LIO-ORG", "disk0", "4.0", 0, 6, 3 },
		{ lio_inquiry, 35, "", "", "", 0, 6, 3 },
		{ lio_inquiry, 5, "", "", "", 0, 6, 0 },
	};
	struct scsi_inquiry inquiry;

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		assert_int_equal(scsi_inquiry_decode(rows[i].data, rows[i].length, &inquiry), 0);
		assert_string_equal(inquiry.product.vendor, rows[i].vendor);
		assert_string_equal(inquiry.product.product, rows[i].product);
		assert_string_equal(inquiry.product.revision, rows[i].revision);
		assert_int_equal(inquiry.product.device_type, rows[i].type);
		assert_int_equal(inquiry.product.version, rows[i].version);
		assert_int_equal(inquiry.product.tpgs, rows[i].tpgs);
		assert_int_equal(inquiry.qualifier, 0);
	}
	assert_int_equal(scsi_inquiry_decode(lio_inquiry, 4, &inquiry), -EPROTO);
}

/* Targets may send arbitrary bytes, but only printable ASCII is displayed. */
static void inquiry_strings_are_sanitized(void **state)
{
	uint8_t data[36] = { 0x7f, 0, 5, 2, 31 };
	struct scsi_inquiry inquiry;

	memcpy(data + 8, " A\x1b[2J\xff ", 8);
	memcpy(data + 16, "B\0hidden        ", 16);
	memcpy(data + 32, "    ", 4);
	assert_int_equal(scsi_inquiry_decode(data, sizeof(data), &inquiry), 0);
	assert_string_equal(inquiry.product.vendor, "A?[2J?");
	assert_string_equal(inquiry.product.product, "B");
	assert_string_equal(inquiry.product.revision, "");
	assert_int_equal(inquiry.qualifier, 3);
	assert_int_equal(inquiry.product.device_type, 0x1f);
}

static void page_list_is_decoded(void **state)
{
	const uint32_t all = SCSI_VPD_80 | SCSI_VPD_83 | SCSI_VPD_B0 | SCSI_VPD_B1 | SCSI_VPD_B2;
	uint32_t pages = 0;

	assert_int_equal(scsi_vpd_00_decode(tgt_vpd_00, sizeof(tgt_vpd_00), &pages), 0);
	assert_int_equal(pages, all);
	assert_int_equal(scsi_vpd_00_decode(istgt_vpd_00, sizeof(istgt_vpd_00), &pages), 0);
	assert_int_equal(pages, all & ~(uint32_t)SCSI_VPD_B2);
	assert_int_equal(scsi_vpd_00_decode(tgt_vpd_00, 7, &pages), 0);
	assert_int_equal(pages, SCSI_VPD_80 | SCSI_VPD_83);
	assert_int_equal(scsi_vpd_00_decode(tgt_vpd_80, sizeof(tgt_vpd_80), &pages), -EPROTO);
}

static void check_limits(void **state)
{
	struct dsm_limits limits = { 0 };

	assert_int_equal(scsi_vpd_b0_decode(lio_vpd_b0, sizeof(lio_vpd_b0), &limits), 0);
	assert_true(limits.write_same_non_zero);
	assert_int_equal(limits.optimal_granularity_blocks, 1);
	assert_int_equal(limits.max_transfer_blocks, 0xffff);
	assert_int_equal(limits.optimal_transfer_blocks, 0xffff);
	assert_int_equal(limits.max_unmap_blocks, 0x2000);
	assert_int_equal(limits.max_unmap_descriptors, 1);
	assert_int_equal(limits.unmap_granularity_blocks, 1);
	assert_int_equal(limits.unmap_alignment_block, 0);
	assert_true(limits.max_write_same_blocks == 0x8000);
	/* An SBC-2 page ends before the UNMAP fields. */
	assert_int_equal(scsi_vpd_b0_decode(lio_vpd_b0, 16, &limits), 0);
	assert_int_equal(limits.max_unmap_blocks, 0);
	assert_int_equal(limits.optimal_transfer_blocks, 0xffff);
	assert_int_equal(scsi_vpd_b0_decode(tgt_thin_vpd_b0, sizeof(tgt_thin_vpd_b0), &limits), 0);
	assert_true(limits.max_unmap_blocks == UINT32_MAX);
	assert_int_equal(scsi_vpd_b1_decode(lio_vpd_b1, sizeof(lio_vpd_b1), &limits), 0);
	assert_false(limits.rotational);
	assert_int_equal(scsi_vpd_b1_decode(istgt_vpd_b1, sizeof(istgt_vpd_b1), &limits), 0);
	assert_true(limits.rotational);
	assert_int_equal(scsi_vpd_b2_decode(tgt_thin_vpd_b2, sizeof(tgt_thin_vpd_b2), &limits), 0);
	assert_true(limits.unmap && limits.unmap_write_same && limits.unmap_reads_zero);
	assert_int_equal(scsi_vpd_b2_decode(tgt_vpd_b2, sizeof(tgt_vpd_b2), &limits), 0);
	assert_false(limits.unmap || limits.unmap_write_same);
	assert_int_equal(scsi_vpd_b0_decode(tgt_vpd_b2, sizeof(tgt_vpd_b2), &limits), -EPROTO);
}

static void check_capacity_10(void **state)
{
	static const struct {
		uint8_t data[8];
		size_t length;
		int result;
		uint64_t blocks;
		uint32_t bytes;
	} rows[] = {
		{ { 0, 1, 0xff, 0xff, 0, 0, 2, 0 }, 8, 0, 131072, 512 },
		{ { 0, 0, 0, 0, 0, 0, 0x10, 0 }, 8, 0, 1, 4096 },
		{ { 0xff, 0xff, 0xff, 0xfe, 0, 0, 2, 0 }, 8, 0, 0xffffffff, 512 },
		{ { 0xff, 0xff, 0xff, 0xff, 0, 0, 2, 0 }, 8, -EOVERFLOW, 0, 0 },
		{ { 0, 0, 0, 0, 0, 0, 2, 8 }, 8, -ENOTSUP, 0, 0 }, /* 520 bytes */
		{ { 0, 0, 0, 0, 0, 0, 1, 0 }, 8, -ENOTSUP, 0, 0 }, /* 256 */
		{ { 0, 0, 0, 0, 0, 1, 0, 0 }, 8, 0, 1, 65536 },
		{ { 0, 0, 0, 0, 0, 2, 0, 0 }, 8, -ENOTSUP, 0, 0 },
		{ { 0, 0, 0, 0, 0, 0, 0, 0 }, 8, -ENOTSUP, 0, 0 },
		{ { 0, 1, 0xff, 0xff, 0, 0, 2, 0 }, 7, -EPROTO, 0, 0 },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct dsm_geometry geometry = { 0 };

		assert_int_equal(scsi_capacity_10_decode(rows[i].data, rows[i].length, &geometry),
				 rows[i].result);
		assert_true(geometry.capacity_blocks == rows[i].blocks);
		assert_int_equal(geometry.block_bytes, rows[i].bytes);
	}
}

static void check_capacity_16(void **state)
{
	static const struct {
		uint64_t last;
		uint32_t bytes;
		int result;
	} rows[] = {
		{ 0, 512, 0 },
		{ 0x00003fffffffffff, 65536, 0 },      /* 2^62 bytes */
		{ 0x003ffffffffffffe, 512, 0 },        /* 2^63 - 512 bytes */
		{ 0x003fffffffffffff, 512, -ENOTSUP }, /* 2^63 */
		{ 0xfffffffffffffffe, 512, -ENOTSUP },
		{ 0xffffffffffffffff, 512, -ENOTSUP },
		{ 1000, 513, -ENOTSUP },
	};
	struct dsm_geometry geometry;
	struct dsm_limits limits = { 0 };
	uint8_t data[32] = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		put_be64(data, rows[i].last);
		put_be32(data + 8, rows[i].bytes);
		assert_int_equal(scsi_capacity_16_decode(data, 32, &geometry, &limits),
				 rows[i].result);
	}
	assert_int_equal(scsi_capacity_16_decode(data, 11, &geometry, &limits), -EPROTO);
	assert_int_equal(scsi_capacity_16_decode(tgt_thin_capacity_16, 32, &geometry, &limits), 0);
	assert_true(geometry.capacity_blocks == 131072);
	assert_int_equal(geometry.physical_block_bytes, 4096);
	assert_true(limits.provisioned && limits.unmap_reads_zero);
	assert_int_equal(scsi_capacity_16_decode(lio_capacity_16, 12, &geometry, &limits), 0);
	assert_int_equal(geometry.block_bytes, 4096);
}

static void check_mode(void **state)
{
	static const uint8_t beyond_length[] = { 3, 0, 0x80, 0, 0x08, 0x12, 0x04 };
	static const uint8_t sub_page[] = { 0x14, 0, 0x10, 0, 0x4a, 1, 0, 2, 9, 9, 0x08, 1, 0x04 };
	static const uint8_t block_descriptor[] = { 0x20, 0, 0x90, 8, 0,    0,    0,   0,
						    0,    0, 2,    0, 0x88, 0x12, 0x00 };
	static const uint8_t endless[] = { 0xff, 0, 0, 0xff, 1, 0, 0 };
	static const struct {
		const uint8_t *data;
		size_t length;
		bool ten, protected, fua, has_cache, cache;
	} rows[] = {
		{ .data = tgt_mode_6,
		  .length = sizeof(tgt_mode_6),
		  .fua = true,
		  .has_cache = true,
		  .cache = true },
		{ .data = istgt_mode_6,
		  .length = sizeof(istgt_mode_6),
		  .has_cache = true,
		  .cache = true },
		{ .data = istgt_mode_10,
		  .length = sizeof(istgt_mode_10),
		  .ten = true,
		  .has_cache = true,
		  .cache = true },
		{ .data = beyond_length, .length = sizeof(beyond_length), .protected = true },
		{ .data = sub_page,
		  .length = sizeof(sub_page),
		  .fua = true,
		  .has_cache = true,
		  .cache = true },
		{ .data = block_descriptor,
		  .length = sizeof(block_descriptor),
		  .protected = true,
		  .fua = true,
		  .has_cache = true },
		{ .data = endless, .length = sizeof(endless) },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct scsi_mode mode;

		assert_int_equal((rows[i].ten ? scsi_mode_10_decode
					      : scsi_mode_6_decode)(rows[i].data, rows[i].length,
								    &mode),
				 0);
		assert_int_equal(mode.write_protected, rows[i].protected);
		assert_int_equal(mode.fua, rows[i].fua);
		assert_int_equal(mode.has_cache, rows[i].has_cache);
		assert_int_equal(mode.write_cache, rows[i].cache);
	}
}

static void check_report_luns(void **state)
{
	uint64_t luns[4];
	uint32_t total = 0;

	assert_int_equal(scsi_report_luns_decode(tgt_luns, sizeof(tgt_luns), luns, 4, &total), 3);
	assert_int_equal(total, 3);
	assert_true(luns[0] == 0 && luns[2] == 0x0002000000000000);
	assert_int_equal(scsi_report_luns_decode(tgt_luns, sizeof(tgt_luns), luns, 2, &total), 2);
	assert_int_equal(total, 3);
	assert_int_equal(scsi_report_luns_decode(tgt_luns, 31, luns, 4, &total), 2);
	assert_int_equal(scsi_report_luns_decode(tgt_luns, 7, luns, 4, &total), -EPROTO);
	assert_int_equal(scsi_report_luns_decode(istgt_luns, 12, luns, 4, &total), 0);
}

static void check_port_groups(void **state)
{
	static const uint8_t odd[] = { 0, 0, 0,    16, 0x87, 0, 0, 5, 0, 0,
				       0, 0, 0x1f, 0,  0,    6, 0, 0, 0, 255 };
	struct scsi_port_group groups[4];
	struct dsm_port port = { .has_group = true, .group_id = 2 };
	uint32_t transition_ms = 99;

	assert_int_equal(scsi_rtpg_decode(lio_rtpg, sizeof(lio_rtpg), groups, 4, &transition_ms),
			 2);
	assert_int_equal(transition_ms, 0);
	assert_int_equal(groups[0].state, DSM_ALUA_OPTIMIZED);
	assert_int_equal(groups[1].state, DSM_ALUA_STANDBY);
	assert_int_equal(groups[1].id, 2);
	assert_int_equal(scsi_rtpg_decode(lio_rtpg_extended, sizeof(lio_rtpg_extended), groups, 4,
					  &transition_ms),
			 2);
	assert_int_equal(transition_ms, 30000);
	assert_true(scsi_rtpg_apply(groups, 2, transition_ms, &port));
	assert_true(port.alua && port.state == DSM_ALUA_STANDBY && port.transition_ms == 30000);
	port.group_id = 7;
	assert_false(scsi_rtpg_apply(groups, 2, 0, &port));
	assert_int_equal(scsi_rtpg_decode(istgt_rtpg, sizeof(istgt_rtpg), groups, 4,
					  &transition_ms),
			 1);
	assert_true(groups[0].preferred && groups[0].id == 1);
	/* An undefined state, and a port count that exceeds the data. */
	assert_int_equal(scsi_rtpg_decode(odd, sizeof(odd), groups, 4, &transition_ms), 2);
	assert_int_equal(groups[0].state, DSM_ALUA_UNAVAILABLE);
	assert_int_equal(groups[1].state, DSM_ALUA_TRANSITIONING);
	assert_int_equal(scsi_rtpg_decode(odd, sizeof(odd), groups, 1, &transition_ms), 1);
	assert_int_equal(scsi_rtpg_decode(odd, 3, groups, 4, &transition_ms), -EPROTO);
}

static void port_designators_are_decoded(void **state)
{
	struct dsm_port port = { 0 };

	assert_int_equal(scsi_vpd_83_port_decode(lio_vpd_83, sizeof(lio_vpd_83), &port), 0);
	assert_true(port.has_relative && port.relative_id == 1);
	assert_true(port.has_group && port.group_id == 0);
	memset(&port, 0, sizeof(port));
	assert_int_equal(scsi_vpd_83_port_decode(istgt_vpd_83, sizeof(istgt_vpd_83), &port), 0);
	assert_true(port.has_group && port.group_id == 1);
	memset(&port, 0, sizeof(port));
	assert_int_equal(scsi_vpd_83_port_decode(tgt_vpd_83, sizeof(tgt_vpd_83), &port), 0);
	assert_false(port.has_group);
}

/* Truncate captured responses at every length, in buffers that end there, to detect overreads. */
static void truncated_responses_cause_no_overread(void **state)
{
	static const struct {
		const uint8_t *data;
		size_t length;
	} responses[] = {
		{ lio_vpd_83, sizeof(lio_vpd_83) },       { lio_rtpg, sizeof(lio_rtpg) },
		{ istgt_vpd_83, sizeof(istgt_vpd_83) },   { tgt_vpd_80, sizeof(tgt_vpd_80) },
		{ lio_vpd_b0, sizeof(lio_vpd_b0) },       { lio_vpd_b2, sizeof(lio_vpd_b2) },
		{ lio_vpd_b1, sizeof(lio_vpd_b1) },       { tgt_luns, sizeof(tgt_luns) },
		{ istgt_mode_10, sizeof(istgt_mode_10) },
	};

	for (size_t i = 0; i < ARRAY_SIZE(responses); i++) {
		for (size_t length = 0; length <= responses[i].length; length++) {
			uint8_t *data = malloc(length + 1); /* malloc(0) may be NULL */
			struct dsm_limits limits = { 0 };
			struct dsm_port port = { 0 };
			struct scsi_port_group groups[2];
			struct scsi_mode mode;
			struct dsm_identity identity;
			uint64_t luns[2];
			uint32_t number;
			uint8_t *at = data + 1; /* the data ends where the allocation ends */

			memcpy(at, responses[i].data, length);
			scsi_vpd_83_port_decode(at, length, &port);
			scsi_vpd_b0_decode(at, length, &limits);
			scsi_vpd_b1_decode(at, length, &limits);
			scsi_vpd_b2_decode(at, length, &limits);
			scsi_mode_6_decode(at, length, &mode);
			scsi_mode_10_decode(at, length, &mode);
			assert_true(scsi_rtpg_decode(at, length, groups, 2, &number) <= 2);
			assert_true(scsi_report_luns_decode(at, length, luns, 2, &number) <= 2);
			dsm_identity_decode(at, length, at, length, "", "", &identity);
			assert_true(identity.count <= DSM_DESIGNATORS_MAX);
			free(data);
		}
	}
}

static void lba_status_is_deallocated_only_if_valid(void **state)
{
	static const struct {
		uint32_t parameter_bytes;
		uint64_t first;
		uint32_t blocks;
		uint8_t status;
		struct scsi_extent extent; /* at block 100 of 1000; no blocks: invalid */
	} rows[] = {
		{ 20, 100, 900, 1, { 900, true } }, { 36, 96, 5, 1, { 1, true } },
		{ 20, 100, 8, 0, { 8, false } },    { 20, 100, 8, 2, { 8, false } },
		{ 20, 100, 8, 9, { 8, false } },    { 19, 100, 8, 1, { 0 } },
		{ 20, 101, 8, 1, { 0 } },           { 20, 96, 4, 1, { 0 } },
		{ 20, 100, 0, 1, { 0 } },           { 20, 100, 901, 1, { 0 } },
		{ 20, UINT64_MAX, 200, 1, { 0 } },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		uint8_t data[SCSI_LBA_STATUS_BYTES] = { [20] = rows[i].status };
		struct scsi_extent extent = { 0 };

		put_be32(data, rows[i].parameter_bytes);
		put_be64(data + 8, rows[i].first);
		put_be32(data + 16, rows[i].blocks);
		assert_int_equal(scsi_lba_status_decode(data, 23, 100, 1000, &extent), -EPROTO);
		assert_int_equal(scsi_lba_status_decode(data, 24, 100, 1000, &extent),
				 rows[i].extent.blocks ? 0 : -EPROTO);
		assert_int_equal(extent.blocks, rows[i].extent.blocks);
		assert_int_equal(extent.deallocated, rows[i].extent.deallocated);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(check_inquiry),
		cmocka_unit_test(inquiry_strings_are_sanitized),
		cmocka_unit_test(page_list_is_decoded),
		cmocka_unit_test(check_limits),
		cmocka_unit_test(check_capacity_10),
		cmocka_unit_test(check_capacity_16),
		cmocka_unit_test(lba_status_is_deallocated_only_if_valid),
		cmocka_unit_test(check_mode),
		cmocka_unit_test(check_report_luns),
		cmocka_unit_test(check_port_groups),
		cmocka_unit_test(port_designators_are_decoded),
		cmocka_unit_test(truncated_responses_cause_no_overread),
	};

	return cmocka_run_group_tests_name("scsi vpd", tests, NULL, NULL);
}
