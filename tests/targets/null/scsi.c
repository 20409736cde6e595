/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * SCSI emulation of a thin-provisioned disk: INQUIRY, MODE SENSE, READ CAPACITY and similar
 * commands. Source: SPC-4 and SBC-3.
 */
#include <stdlib.h>

#include "target.h"

#define GOOD 0x00
#define CHECK_CONDITION 0x02
#define ILLEGAL_REQUEST 0x05
#define UNIT_ATTENTION 0x06
#define DATA_PROTECT 0x07
#define RESERVATION_CONFLICT 0x18

enum operation {
	TEST_UNIT_READY = 0x00,
	REQUEST_SENSE = 0x03,
	INQUIRY = 0x12,
	MODE_SENSE_6 = 0x1a,
	READ_CAPACITY_10 = 0x25,
	READ_6 = 0x08,
	READ_10 = 0x28,
	READ_12 = 0xa8,
	READ_16 = 0x88,
	WRITE_6 = 0x0a,
	WRITE_10 = 0x2a,
	WRITE_12 = 0xaa,
	WRITE_16 = 0x8a,
	WRITE_VERIFY_10 = 0x2e,
	WRITE_VERIFY_16 = 0x8e,
	VERIFY_10 = 0x2f,
	VERIFY_16 = 0x8f,
	SYNCHRONIZE_10 = 0x35,
	SYNCHRONIZE_16 = 0x91,
	UNMAP = 0x42,
	WRITE_SAME_10 = 0x41,
	WRITE_SAME_16 = 0x93,
	PERSISTENT_RESERVE_IN = 0x5e,
	PERSISTENT_RESERVE_OUT = 0x5f,
	MODE_SENSE_10 = 0x5a,
	SERVICE_ACTION_IN = 0x9e,
	REPORT_LUNS = 0xa0,
};

void scsi_sense(struct scsi_reply *out, uint8_t key, uint8_t asc, uint8_t ascq)
{
	out->status = CHECK_CONDITION;
	memset(out->sense, 0, sizeof(out->sense));
	out->sense[0] = 0x70;
	out->sense[2] = key;
	out->sense[7] = 10;
	out->sense[12] = asc;
	out->sense[13] = ascq;
}

static uint64_t capacity_blocks(const struct target *target)
{
	return target->options.size_bytes / target->options.block_bytes;
}

/* Only single-level LUNs with flat or peripheral addressing are supported. */
struct lun *scsi_find_lun(struct target *target, const struct connection *connection, uint64_t lun)
{
	const uint32_t number = (uint32_t)(lun >> 48 & 0x3fff);
	const uint32_t first = target->options.distinct
				       ? connection->target_index * target->options.luns
				       : 0;

	return number < target->options.luns && !(lun << 16) ? &target->luns[first + number] : NULL;
}

bool scsi_extent(const uint8_t *cdb, struct scsi_extent *out)
{
	switch (cdb[0]) {
	case READ_10:
	case WRITE_10:
	case WRITE_VERIFY_10:
		out->block = get32(cdb + 2);
		out->blocks = get16(cdb + 7);
		break;
	case READ_16:
	case WRITE_16:
	case WRITE_VERIFY_16:
		out->block = get64(cdb + 2);
		out->blocks = get32(cdb + 10);
		break;
	case READ_12:
	case WRITE_12:
		out->block = get32(cdb + 2);
		out->blocks = get32(cdb + 6);
		break;
	case READ_6:
	case WRITE_6:
		out->block = get24(cdb + 1) & 0x1fffff;
		out->blocks = cdb[4] ? cdb[4] : 256;
		break;
	default:
		return false;
	}
	out->write = cdb[0] != READ_6 && cdb[0] != READ_10 && cdb[0] != READ_12 &&
		     cdb[0] != READ_16;
	return true;
}

static bool is_unmap_or_write_same(const uint8_t *cdb)
{
	return cdb[0] == UNMAP || cdb[0] == WRITE_SAME_10 || cdb[0] == WRITE_SAME_16;
}

bool scsi_takes_parameters(const uint8_t *cdb)
{
	return is_unmap_or_write_same(cdb) || cdb[0] == PERSISTENT_RESERVE_OUT;
}

static bool modifies_data(const uint8_t *cdb)
{
	struct scsi_extent extent;

	return is_unmap_or_write_same(cdb) || (scsi_extent(cdb, &extent) && extent.write);
}

static bool touches_blocks(const uint8_t *cdb)
{
	struct scsi_extent extent;

	return modifies_data(cdb) || scsi_extent(cdb, &extent);
}

bool scsi_precheck(struct target *target, const struct connection *connection, uint64_t lun,
		   const uint8_t *cdb, struct scsi_reply *out)
{
	const uint32_t number = (uint32_t)(lun >> 48 & 0x3fff);
	struct scsi_extent extent;

	if (cdb[0] == REPORT_LUNS || cdb[0] == INQUIRY)
		return true;
	if (!scsi_find_lun(target, connection, lun))
		scsi_sense(out, ILLEGAL_REQUEST, 0x25, 0x00);
	else if (number < 64 && connection->unit_attentions >> number & 1)
		scsi_sense(out, UNIT_ATTENTION, 0x29, 0x00);
	else if (number < 64 && connection->preempted >> number & 1)
		scsi_sense(out, UNIT_ATTENTION, 0x2a, 0x05);
	else if (touches_blocks(cdb) &&
		 !reserve_allows_access(scsi_find_lun(target, connection, lun), connection,
					modifies_data(cdb)))
		out->status = RESERVATION_CONFLICT;
	else if (target->options.read_only && modifies_data(cdb))
		scsi_sense(out, DATA_PROTECT, 0x27, 0x00);
	else if (scsi_extent(cdb, &extent) &&
		 (extent.block > capacity_blocks(target) ||
		  extent.blocks > capacity_blocks(target) - extent.block))
		scsi_sense(out, ILLEGAL_REQUEST, 0x21, 0x00);
	return out->status == GOOD;
}

static void fill_text(uint8_t *at, size_t bytes, const char *text)
{
	const size_t length = strlen(text);

	memset(at, ' ', bytes);
	memcpy(at, text, length < bytes ? length : bytes);
}

/* Derive a unique identifier for the LUN from --serial and the index of the LUN. */
static uint64_t lun_identifier(struct target *target, const struct lun *lun)
{
	uint64_t hash = 0xcbf29ce484222325ull; /* FNV-1a */

	for (const char *c = target->options.serial; *c; c++)
		hash = (hash ^ (uint8_t)*c) * 0x100000001b3ull;
	return hash + (uint64_t)(lun - target->luns);
}

static uint32_t standard_inquiry(uint8_t *data, const struct lun *lun)
{
	data[0] = lun ? 0x00 : 0x7f;
	data[2] = 0x06; /* SPC-4 */
	data[3] = 0x02;
	data[4] = 91;
	data[7] = 0x02; /* CMDQUE */
	fill_text(data + 8, 8, "PATHD");
	fill_text(data + 16, 16, "NULL TARGET");
	fill_text(data + 32, 4, "1");
	put16(data + 58, 0x0960); /* iSCSI */
	put16(data + 60, 0x0460); /* SPC-4 */
	put16(data + 62, 0x04c0); /* SBC-3 */
	return 96;
}

static uint32_t page_83(struct target *target, struct connection *connection, uint8_t *data,
			const struct lun *lun)
{
	data[4] = 0x01; /* binary NAA 6 designator of the logical unit */
	data[5] = 0x03;
	data[7] = 16;
	put64(data + 8, 0x6025385000000000ull);
	put64(data + 16, lun_identifier(target, lun));
	data[24] = 0x51; /* binary relative target port identifier */
	data[25] = 0x94;
	data[27] = 4;
	put32(data + 28, (uint32_t)(connection->listener - target->listeners) + 1);
	data[32] = 0x51; /* target port group */
	data[33] = 0x95;
	data[35] = 4;
	put32(data + 36, connection->listener->tpgt);
	return 40;
}

static uint32_t vpd_page(struct target *target, struct connection *connection, uint8_t page,
			 uint8_t *data, const struct lun *lun)
{
	static const uint8_t pages[] = { 0x00, 0x80, 0x83, 0xb0, 0xb1, 0xb2 };
	uint32_t bytes;

	data[1] = page;
	switch (page) {
	case 0x00:
		memcpy(data + 4, pages, sizeof(pages));
		bytes = 4 + sizeof(pages);
		break;
	case 0x80:
		bytes = 4 + (uint32_t)sprintf((char *)data + 4, "%s-%04u", target->options.serial,
					      (unsigned int)(lun - target->luns));
		break;
	case 0x83:
		bytes = page_83(target, connection, data, lun);
		break;
	case 0xb0:
		put16(data + 6, 8);           /* optimal granularity */
		put32(data + 8, 32768);       /* maximum transfer, blocks */
		put32(data + 12, 2048);       /* optimal transfer */
		put32(data + 20, 0xffffffff); /* UNMAP: LBA count */
		put32(data + 24, 256);        /* UNMAP: descriptors */
		put64(data + 36, 0x100000);   /* WRITE SAME, blocks */
		bytes = 64;
		break;
	case 0xb1:
		put16(data + 4, 1); /* non-rotating medium */
		bytes = 64;
		break;
	case 0xb2:
		data[5] = 0xe4; /* UNMAP, WRITE SAME(16), WRITE SAME(10), reads zeroes */
		data[6] = 0x02;
		bytes = 8;
		break;
	default:
		return 0;
	}
	put16(data + 2, bytes - 4);
	return bytes;
}

static void inquiry(struct target *target, struct connection *connection, const uint8_t *cdb,
		    const struct lun *lun, struct scsi_reply *out)
{
	if (!(cdb[1] & 1) && !cdb[2])
		out->bytes = standard_inquiry(out->data, lun);
	else if ((cdb[1] & 1) && lun)
		out->bytes = vpd_page(target, connection, cdb[2], out->data, lun);
	if (!out->bytes)
		scsi_sense(out, ILLEGAL_REQUEST, 0x24, 0x00);
}

static uint32_t mode_pages(uint8_t page, uint8_t *at)
{
	uint32_t bytes = 0;

	if (page == 0x08 || page == 0x3f) { /* caching: write back */
		at[0] = 0x08;
		at[1] = 18;
		at[2] = 0x04;
		bytes += 20;
	}
	if (page == 0x0a || page == 0x3f) { /* control */
		at[bytes] = 0x0a;
		at[bytes + 1] = 10;
		bytes += 12;
	}
	return bytes;
}

static void mode_sense(struct target *target, const uint8_t *cdb, struct scsi_reply *out)
{
	const uint32_t header = cdb[0] == MODE_SENSE_6 ? 4 : 8;
	const uint8_t device_specific = (uint8_t)((target->options.read_only ? 0x80 : 0) | 0x10);
	const uint32_t pages = mode_pages(cdb[2] & 0x3f, out->data + header);

	if (!pages)
		return scsi_sense(out, ILLEGAL_REQUEST, 0x24, 0x00);
	out->bytes = header + pages;
	if (header == 4) {
		out->data[0] = (uint8_t)(out->bytes - 1);
		out->data[2] = device_specific;
	} else {
		put16(out->data, out->bytes - 2);
		out->data[3] = device_specific;
	}
}

static void read_capacity(struct target *target, const uint8_t *cdb, struct scsi_reply *out)
{
	const uint64_t last = capacity_blocks(target) - 1;

	if (cdb[0] == READ_CAPACITY_10) {
		put32(out->data, last > 0xffffffff ? 0xffffffff : (uint32_t)last);
		put32(out->data + 4, target->options.block_bytes);
		out->bytes = 8;
	} else if ((cdb[1] & 0x1f) == 0x10) {
		put64(out->data, last);
		put32(out->data + 8, target->options.block_bytes);
		out->data[14] = 0xc0; /* LBPME, LBPRZ */
		out->bytes = 32;
	} else if ((cdb[1] & 0x1f) == 0x12 && get64(cdb + 2) <= last) { /* GET LBA STATUS */
		const uint64_t rest = last + 1 - get64(cdb + 2);

		put32(out->data, 20);
		memcpy(out->data + 8, cdb + 2, 8);
		put32(out->data + 16, rest > 0xffffffff ? 0xffffffff : (uint32_t)rest);
		out->bytes = 24;
	} else {
		scsi_sense(out, ILLEGAL_REQUEST, 0x24, 0x00);
	}
}

static void report_luns(struct target *target, struct scsi_reply *out)
{
	put32(out->data, target->options.luns * 8);
	for (uint32_t i = 0; i < target->options.luns; i++)
		put16(out->data + 8 + 8 * i, i < 256 ? i : i | 0x4000);
	out->bytes = 8 + target->options.luns * 8;
}

static uint32_t allocation_length(const uint8_t *cdb)
{
	switch (cdb[0]) {
	case INQUIRY:
		return get16(cdb + 3);
	case REPORT_LUNS:
		return get32(cdb + 6);
	case MODE_SENSE_6:
	case REQUEST_SENSE:
		return cdb[4];
	case MODE_SENSE_10:
	case PERSISTENT_RESERVE_IN:
		return get16(cdb + 7);
	case SERVICE_ACTION_IN:
		return get32(cdb + 10);
	default:
		return UINT32_MAX;
	}
}

void scsi_execute(struct target *target, struct connection *connection, uint64_t lun,
		  const uint8_t *cdb, struct scsi_reply *out)
{
	const struct lun *lu = scsi_find_lun(target, connection, lun);
	const uint32_t most = target->options.luns * 8 + 4096;

	*out = (struct scsi_reply){ .data = output_scratch(target, most) };
	memset(out->data, 0, most);
	switch (cdb[0]) {
	case TEST_UNIT_READY:
	case SYNCHRONIZE_10:
	case SYNCHRONIZE_16:
	case VERIFY_10:
	case VERIFY_16:
	case UNMAP:
	case WRITE_SAME_10:
	case WRITE_SAME_16:
		break;
	case REQUEST_SENSE:
		out->data[0] = 0x70;
		out->data[7] = 10;
		out->bytes = 18;
		break;
	case INQUIRY:
		inquiry(target, connection, cdb, lu, out);
		break;
	case MODE_SENSE_6:
	case MODE_SENSE_10:
		mode_sense(target, cdb, out);
		break;
	case READ_CAPACITY_10:
	case SERVICE_ACTION_IN:
		read_capacity(target, cdb, out);
		break;
	case PERSISTENT_RESERVE_IN:
		reserve_in(lu, cdb, out);
		break;
	case REPORT_LUNS:
		report_luns(target, out);
		break;
	default:
		scsi_sense(out, ILLEGAL_REQUEST, 0x20, 0x00);
	}
	if (out->bytes > allocation_length(cdb))
		out->bytes = allocation_length(cdb);
}

static bool in_range(const struct target *target, uint64_t block, uint64_t blocks)
{
	return block <= capacity_blocks(target) && blocks <= capacity_blocks(target) - block;
}

void scsi_apply(struct target *target, struct lun *lun, const uint8_t *cdb, const uint8_t *data,
		uint32_t bytes)
{
	const uint32_t block_bytes = target->options.block_bytes;
	uint64_t block, blocks;

	if (!lun || !lun->data)
		return;
	if (cdb[0] == UNMAP) {
		for (uint32_t at = 8; at + 16 <= bytes && at + 16 <= 8u + get16(data + 2);
		     at += 16) {
			block = get64(data + at);
			blocks = get32(data + at + 8);
			if (in_range(target, block, blocks))
				memset(lun->data + block * block_bytes, 0, blocks * block_bytes);
		}
		return;
	}
	if (cdb[0] != WRITE_SAME_10 && cdb[0] != WRITE_SAME_16)
		return;
	block = cdb[0] == WRITE_SAME_10 ? get32(cdb + 2) : get64(cdb + 2);
	blocks = cdb[0] == WRITE_SAME_10 ? get16(cdb + 7) : get32(cdb + 10);
	if (!in_range(target, block, blocks) || bytes < block_bytes)
		return;
	for (uint64_t i = 0; i < blocks; i++)
		memcpy(lun->data + (block + i) * block_bytes, data, block_bytes);
}
