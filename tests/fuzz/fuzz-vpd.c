/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Fuzzer for the decoders of the responses used in path initialization (INQUIRY, VPD pages, READ
 * CAPACITY and others). No decoder may read beyond its input or return invalid values.
 */
#include <assert.h>
#include <ctype.h>
#include <string.h>

#include "pathd/scsi-vpd.h"
#include "pathd/wwid.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_text(const char *text, size_t size)
{
	const size_t length = strnlen(text, size);

	assert(length < size);
	for (size_t i = 0; i < length; i++)
		assert(isprint((unsigned char)text[i]));
}

static void check_identity(const uint8_t *data, size_t size)
{
	struct dsm_identity identity;
	struct dsm_identity again;
	enum dsm_identity_match match;

	dsm_identity_decode(data, size, data, size, "vendor", "product", &identity);
	check_text(identity.original_wwid, sizeof(identity.original_wwid));
	check_text(identity.wwid, sizeof(identity.wwid));
	assert(wwid_is_reduced(identity.wwid));
	check_text(identity.serial, sizeof(identity.serial));
	assert(identity.count <= DSM_DESIGNATORS_MAX);
	for (size_t i = 0; i < identity.count; i++) {
		assert(identity.designators[i].length > 0);
		assert(identity.designators[i].offset + identity.designators[i].length <=
		       DSM_DESIGNATOR_BYTES);
	}
	/* An identity must match itself, unless it has neither a designator nor a serial number. */
	match = dsm_identity_compare(&identity, &identity, true, NULL);
	assert(match == DSM_IDENTITY_SAME ||
	       (identity.count == 0 && !identity.serial[0] && match == DSM_IDENTITY_DIFFERENT));
	/* Comparison is symmetric. */
	dsm_identity_decode(data, size / 2, NULL, 0, "", "", &again);
	assert(dsm_identity_compare(&identity, &again, false, NULL) ==
	       dsm_identity_compare(&again, &identity, false, NULL));
	/* A LUN is never another volume than itself. */
	assert(!dsm_identity_worldwide_distinct(&identity, &identity));
}

static void check_capacity(const uint8_t *data, size_t size)
{
	struct dsm_geometry geometry;
	struct dsm_limits limits = { 0 };

	for (int sixteen = 0; sixteen < 2; sixteen++) {
		if ((sixteen ? scsi_capacity_16_decode(data, size, &geometry, &limits)
			     : scsi_capacity_10_decode(data, size, &geometry)) < 0)
			continue;
		assert(geometry.capacity_blocks > 0);
		assert(geometry.block_bytes >= 512 && geometry.block_bytes <= 65536);
		assert(geometry.physical_block_bytes >= geometry.block_bytes);
		assert(geometry.capacity_blocks <= (uint64_t)INT64_MAX / geometry.block_bytes);
	}
}

static void check_lba_status(const uint8_t *data, size_t size)
{
	const uint64_t lba = 100, capacity_blocks = 1 << 20;
	struct scsi_extent extent;

	if (scsi_lba_status_decode(data, size, lba, capacity_blocks, &extent) == 0)
		assert(extent.blocks > 0 && lba + extent.blocks <= capacity_blocks);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct scsi_inquiry inquiry;
	struct scsi_mode mode;
	struct scsi_port_group groups[8];
	struct dsm_port port = { 0 };
	struct dsm_limits limits = { 0 };
	uint64_t luns[8];
	uint32_t number;

	if (scsi_inquiry_decode(data, size, &inquiry) == 0)
		check_text(inquiry.product.product, sizeof(inquiry.product.product));
	scsi_vpd_00_decode(data, size, &number);
	scsi_vpd_83_port_decode(data, size, &port);
	scsi_vpd_b0_decode(data, size, &limits);
	scsi_vpd_b1_decode(data, size, &limits);
	scsi_vpd_b2_decode(data, size, &limits);
	scsi_mode_6_decode(data, size, &mode);
	scsi_mode_10_decode(data, size, &mode);
	assert(scsi_report_luns_decode(data, size, luns, 8, &number) <= 8);
	assert(scsi_rtpg_decode(data, size, groups, 8, &number) <= 8);
	check_identity(data, size);
	check_capacity(data, size);
	check_lba_status(data, size);
	return 0;
}
