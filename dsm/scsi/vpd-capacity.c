/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Decoders for READ CAPACITY, MODE SENSE and REPORT LUNS. */
#include <errno.h>
#include <stdckdint.h>

#include "base/bytes.h"

#include "pathd/scsi-cdb.h"
#include "pathd/scsi-vpd.h"

#define BLOCK_BYTES_MIN 512
#define BLOCK_BYTES_MAX 65536

static int check_block(uint32_t block_bytes)
{
	const bool power = block_bytes && !(block_bytes & (block_bytes - 1));

	return power && block_bytes >= BLOCK_BYTES_MIN && block_bytes <= BLOCK_BYTES_MAX ? 0
											 : -ENOTSUP;
}

/* SBC-3, "READ CAPACITY (10) parameter data". */
int scsi_capacity_10_decode(const uint8_t *data, size_t length, struct dsm_geometry *out)
{
	struct dsm_geometry geometry = { 0 };

	if (length < 8)
		return -EPROTO;
	if (get_be32(data) == UINT32_MAX)
		return -EOVERFLOW;
	geometry.capacity_blocks = (uint64_t)get_be32(data) + 1;
	geometry.block_bytes = get_be32(data + 4);
	geometry.physical_block_bytes = geometry.block_bytes;
	if (check_block(geometry.block_bytes) < 0)
		return -ENOTSUP;
	*out = geometry;
	return 0;
}

/* SBC-3, "READ CAPACITY (16) parameter data". */
int scsi_capacity_16_decode(const uint8_t *data, size_t length, struct dsm_geometry *out,
			    struct dsm_limits *limits)
{
	struct dsm_geometry geometry = { 0 };
	uint64_t bytes;

	if (length < 12)
		return -EPROTO;
	geometry.block_bytes = get_be32(data + 8);
	if (check_block(geometry.block_bytes) < 0)
		return -ENOTSUP;
	/* 2^64 blocks do not fit, and NBD offsets are signed: 2^63 bytes at most. */
	if (get_be64(data) == UINT64_MAX ||
	    ckd_mul(&bytes, get_be64(data) + 1, geometry.block_bytes) || bytes > INT64_MAX)
		return -ENOTSUP;
	geometry.capacity_blocks = get_be64(data) + 1;
	geometry.physical_block_bytes = geometry.block_bytes;
	if (length >= 16) {
		const unsigned int exponent = data[13] & 0x0f;

		geometry.physical_block_bytes = geometry.block_bytes << exponent;
		geometry.first_aligned_block = get_be16(data + 14) & 0x3fff;
		limits->provisioned = data[14] & 0x80;
		limits->unmap_reads_zero = data[14] & 0x40;
	}
	*out = geometry;
	return 0;
}

/* SBC-3, "GET LBA STATUS parameter data". */
int scsi_lba_status_decode(const uint8_t *data, size_t length, uint64_t lba,
			   uint64_t capacity_blocks, struct scsi_extent *out)
{
	uint64_t first;
	uint32_t blocks;

	if (length < SCSI_LBA_STATUS_BYTES || get_be32(data) < SCSI_LBA_STATUS_BYTES - 4)
		return -EPROTO;
	first = get_be64(data + 8);
	blocks = get_be32(data + 16);
	if (first > lba || lba - first >= blocks || first >= capacity_blocks ||
	    blocks > capacity_blocks - first)
		return -EPROTO;
	out->blocks = blocks - (uint32_t)(lba - first);
	out->deallocated = (data[20] & 0x0f) == 1;
	return 0;
}

/* SBC-3, "Caching mode page"; @at is where the mode pages begin. */
static void decode_pages(const uint8_t *data, size_t end, size_t at, struct scsi_mode *mode)
{
	while (at + 2 <= end) {
		const bool sub_page = data[at] & 0x40;
		const size_t size = sub_page ? 4 : 2;

		if ((data[at] & 0x3f) == 0x08 && !sub_page && at + 3 <= end && data[at + 1] >= 1) {
			mode->has_cache = true;
			mode->write_cache = data[at + 2] & 0x04; /* WCE */
			return;
		}
		if (at + size > end)
			return;
		at += size + (sub_page ? get_be16(data + at + 2) : data[at + 1]);
	}
}

/* SPC-4, "Mode parameter header formats"; SBC-3, "Mode parameter headers" (WP, DPOFUA). */
static void decode_mode(const uint8_t *data, size_t end, uint8_t specific, size_t at,
			struct scsi_mode *out)
{
	struct scsi_mode mode = {
		.write_protected = specific & 0x80,
		.fua = specific & 0x10,
	};

	decode_pages(data, end, at, &mode);
	*out = mode;
}

int scsi_mode_6_decode(const uint8_t *data, size_t length, struct scsi_mode *out)
{
	size_t end;

	if (length < 4)
		return -EPROTO;
	end = (size_t)data[0] + 1;
	decode_mode(data, end < length ? end : length, data[2], 4 + (size_t)data[3], out);
	return 0;
}

int scsi_mode_10_decode(const uint8_t *data, size_t length, struct scsi_mode *out)
{
	size_t end;

	if (length < 8)
		return -EPROTO;
	end = (size_t)get_be16(data) + 2;
	decode_mode(data, end < length ? end : length, data[3], 8 + (size_t)get_be16(data + 6),
		    out);
	return 0;
}

/* SPC-4, "REPORT LUNS parameter data". */
int scsi_report_luns_decode(const uint8_t *data, size_t length, uint64_t *luns, size_t max,
			    uint32_t *total)
{
	size_t stored = 0;

	if (length < 8)
		return -EPROTO;
	*total = get_be32(data) / 8;
	for (size_t at = 8; at + 8 <= length && stored < *total && stored < max; at += 8)
		luns[stored++] = scsi_lun_decode(data + at);
	return (int)stored;
}
