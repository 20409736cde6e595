/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Decoders for standard INQUIRY and VPD pages. A page's length field is clamped to the data
 * received, and a field is read only if it is within that length.
 */
#include <errno.h>

#include "base/bytes.h"

#include "pathd/scsi-vpd.h"

#include "text.h"

/* SPC-4, "Standard INQUIRY data". */
int scsi_inquiry_decode(const uint8_t *data, size_t length, struct scsi_inquiry *out)
{
	struct scsi_inquiry inquiry = { 0 };

	if (length < 5)
		return -EPROTO;
	inquiry.qualifier = data[0] >> 5;
	inquiry.product.device_type = data[0] & 0x1f;
	inquiry.product.version = data[2];
	if (length > 5)
		inquiry.product.tpgs = (data[5] >> 4) & 0x3;
	if (length >= 36) {
		dsm_text_copy(inquiry.product.vendor, sizeof(inquiry.product.vendor), data + 8, 8);
		dsm_text_copy(inquiry.product.product, sizeof(inquiry.product.product), data + 16,
			      16);
		dsm_text_copy(inquiry.product.revision, sizeof(inquiry.product.revision), data + 32,
			      4);
	}
	*out = inquiry;
	return 0;
}

int scsi_vpd_page(const uint8_t *data, size_t length, uint8_t page, size_t *end)
{
	size_t reported;

	/* A target that ignores EVPD returns standard INQUIRY data, whose byte 1 does not match. */
	if (length < 4 || data[1] != page)
		return -EPROTO;
	reported = (size_t)get_be16(data + 2) + 4;
	*end = reported < length ? reported : length;
	return 0;
}

/* SPC-4, "Supported VPD Pages VPD page". */
int scsi_vpd_00_decode(const uint8_t *data, size_t length, uint32_t *pages)
{
	uint32_t found = 0;
	size_t end;

	if (scsi_vpd_page(data, length, 0x00, &end) < 0)
		return -EPROTO;
	for (size_t i = 4; i < end; i++) {
		switch (data[i]) {
		case 0x80:
			found |= SCSI_VPD_80;
			break;
		case 0x83:
			found |= SCSI_VPD_83;
			break;
		case 0xb0:
			found |= SCSI_VPD_B0;
			break;
		case 0xb1:
			found |= SCSI_VPD_B1;
			break;
		case 0xb2:
			found |= SCSI_VPD_B2;
			break;
		default:
			break;
		}
	}
	*pages = found;
	return 0;
}

/* Byte 6 is reserved in a designator header. udev's scsi_id uses the same test. */
bool scsi_vpd_83_is_scsi_2(const uint8_t *data, size_t end)
{
	return end > 6 && data[6] != 0;
}

/* SPC-4, "Device Identification VPD page"; association 01b is the target port. */
int scsi_vpd_83_port_decode(const uint8_t *data, size_t length, struct dsm_port *port)
{
	size_t end;

	if (scsi_vpd_page(data, length, 0x83, &end) < 0)
		return -EPROTO;
	if (scsi_vpd_83_is_scsi_2(data, end) && (end == 4 + 8 || end == 4 + 16))
		return 0;
	for (size_t at = 4; at + 4 <= end; at += (size_t)data[at + 3] + 4) {
		const uint8_t *designator = data + at;

		if (at + 4 + designator[3] > end)
			break;
		if ((designator[1] & 0x30) != 0x10 || designator[3] < 4)
			continue;
		if ((designator[1] & 0x0f) == DSM_DESIGNATOR_RELATIVE_PORT) {
			port->has_relative = true;
			port->relative_id = get_be16(designator + 6);
		} else if ((designator[1] & 0x0f) == DSM_DESIGNATOR_PORT_GROUP) {
			port->has_group = true;
			port->group_id = get_be16(designator + 6);
		}
	}
	return 0;
}

static uint32_t field_32(const uint8_t *data, size_t end, size_t at)
{
	return at + 4 <= end ? get_be32(data + at) : 0;
}

/* SBC-3, "Block Limits VPD page". */
int scsi_vpd_b0_decode(const uint8_t *data, size_t length, struct dsm_limits *limits)
{
	size_t end;

	if (scsi_vpd_page(data, length, 0xb0, &end) < 0)
		return -EPROTO;
	limits->write_same_non_zero = end > 4 && (data[4] & 0x01);
	limits->optimal_granularity_blocks = end >= 8 ? get_be16(data + 6) : 0;
	limits->max_transfer_blocks = field_32(data, end, 8);
	limits->optimal_transfer_blocks = field_32(data, end, 12);
	limits->max_unmap_blocks = field_32(data, end, 20);
	limits->max_unmap_descriptors = field_32(data, end, 24);
	limits->unmap_granularity_blocks = field_32(data, end, 28);
	if (field_32(data, end, 32) & 0x80000000)
		limits->unmap_alignment_block = field_32(data, end, 32) & 0x7fffffff;
	limits->max_write_same_blocks = end >= 44 ? get_be64(data + 36) : 0;
	return 0;
}

/* SBC-3, "Block Device Characteristics VPD page": 0001h is non-rotating, 0 not reported. */
int scsi_vpd_b1_decode(const uint8_t *data, size_t length, struct dsm_limits *limits)
{
	size_t end;

	if (scsi_vpd_page(data, length, 0xb1, &end) < 0)
		return -EPROTO;
	if (end >= 6)
		limits->rotational = get_be16(data + 4) > 1;
	return 0;
}

/* SBC-3, "Logical Block Provisioning VPD page". */
int scsi_vpd_b2_decode(const uint8_t *data, size_t length, struct dsm_limits *limits)
{
	size_t end;

	if (scsi_vpd_page(data, length, 0xb2, &end) < 0)
		return -EPROTO;
	if (end < 6)
		return 0;
	limits->unmap = data[5] & 0x80;
	limits->unmap_write_same = data[5] & 0x40;
	limits->unmap_reads_zero = limits->unmap_reads_zero || (data[5] & 0x04);
	return 0;
}
