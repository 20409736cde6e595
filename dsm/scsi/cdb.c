/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* CDB builders. Source: SPC-4 and SBC-3, the clause of each command. */
#include <errno.h>

#include "base/bytes.h"

#include "pathd/scsi-cdb.h"

static void begin(uint8_t cdb[SCSI_CDB_SIZE], enum scsi_opcode opcode)
{
	memset(cdb, 0, SCSI_CDB_SIZE);
	cdb[0] = (uint8_t)opcode;
}

static unsigned int transfer_10(uint8_t cdb[SCSI_CDB_SIZE], enum scsi_opcode opcode, uint32_t lba,
				uint16_t blocks, bool fua)
{
	begin(cdb, opcode);
	cdb[1] = fua ? 0x08 : 0x00;
	put_be32(cdb + 2, lba);
	put_be16(cdb + 7, blocks);
	return 10;
}

unsigned int scsi_cdb_read_10(uint8_t cdb[SCSI_CDB_SIZE], uint32_t lba, uint16_t blocks, bool fua)
{
	return transfer_10(cdb, SCSI_READ_10, lba, blocks, fua);
}

unsigned int scsi_cdb_test_unit_ready(uint8_t cdb[SCSI_CDB_SIZE])
{
	begin(cdb, SCSI_TEST_UNIT_READY);
	return 6;
}

unsigned int scsi_cdb_inquiry(uint8_t cdb[SCSI_CDB_SIZE], uint16_t allocation_bytes)
{
	begin(cdb, SCSI_INQUIRY);
	put_be16(cdb + 3, allocation_bytes);
	return 6;
}

unsigned int scsi_cdb_inquiry_vpd(uint8_t cdb[SCSI_CDB_SIZE], uint8_t page,
				  uint16_t allocation_bytes)
{
	begin(cdb, SCSI_INQUIRY);
	cdb[1] = 0x01; /* EVPD */
	cdb[2] = page;
	put_be16(cdb + 3, allocation_bytes);
	return 6;
}

unsigned int scsi_cdb_read_capacity_10(uint8_t cdb[SCSI_CDB_SIZE])
{
	begin(cdb, SCSI_READ_CAPACITY_10);
	return 10;
}

unsigned int scsi_cdb_read_capacity_16(uint8_t cdb[SCSI_CDB_SIZE], uint32_t allocation_bytes)
{
	begin(cdb, SCSI_SERVICE_ACTION_IN_16);
	cdb[1] = 0x10; /* service action READ CAPACITY (16) */
	put_be32(cdb + 10, allocation_bytes);
	return 16;
}

unsigned int scsi_cdb_get_lba_status(uint8_t cdb[SCSI_CDB_SIZE], uint64_t lba,
				     uint32_t allocation_bytes)
{
	begin(cdb, SCSI_SERVICE_ACTION_IN_16);
	cdb[1] = 0x12;
	put_be64(cdb + 2, lba);
	put_be32(cdb + 10, allocation_bytes);
	return 16;
}

unsigned int scsi_cdb_report_luns(uint8_t cdb[SCSI_CDB_SIZE], uint32_t allocation_bytes)
{
	begin(cdb, SCSI_REPORT_LUNS);
	put_be32(cdb + 6, allocation_bytes);
	return 12;
}

unsigned int scsi_cdb_mode_sense_6(uint8_t cdb[SCSI_CDB_SIZE], uint8_t page,
				   uint8_t allocation_bytes)
{
	begin(cdb, SCSI_MODE_SENSE_6);
	cdb[1] = 0x08; /* DBD */
	cdb[2] = page & 0x3f;
	cdb[4] = allocation_bytes;
	return 6;
}

unsigned int scsi_cdb_mode_sense_10(uint8_t cdb[SCSI_CDB_SIZE], uint8_t page,
				    uint16_t allocation_bytes)
{
	begin(cdb, SCSI_MODE_SENSE_10);
	cdb[1] = 0x08; /* DBD */
	cdb[2] = page & 0x3f;
	put_be16(cdb + 7, allocation_bytes);
	return 10;
}

unsigned int scsi_cdb_report_target_port_groups(uint8_t cdb[SCSI_CDB_SIZE],
						uint32_t allocation_bytes, bool extended)
{
	begin(cdb, SCSI_MAINTENANCE_IN);
	cdb[1] = extended ? 0x2a : 0x0a; /* PARAMETER DATA FORMAT 001b or 000b */
	put_be32(cdb + 6, allocation_bytes);
	return 12;
}

unsigned int scsi_cdb_set_target_port_groups(uint8_t cdb[SCSI_CDB_SIZE],
					     uint8_t data[SCSI_STPG_BYTES], uint16_t group_id)
{
	begin(cdb, SCSI_MAINTENANCE_OUT);
	cdb[1] = 0x0a;
	put_be32(cdb + 6, SCSI_STPG_BYTES);
	memset(data, 0, SCSI_STPG_BYTES); /* state 0h: active/optimized */
	put_be16(data + 6, group_id);
	return 12;
}

unsigned int scsi_cdb_start_stop(uint8_t cdb[SCSI_CDB_SIZE], bool start)
{
	begin(cdb, SCSI_START_STOP_UNIT);
	cdb[4] = start ? 0x01 : 0x00;
	return 6;
}

unsigned int scsi_cdb_synchronize_cache_10(uint8_t cdb[SCSI_CDB_SIZE], uint32_t lba,
					   uint16_t blocks)
{
	return transfer_10(cdb, SCSI_SYNCHRONIZE_CACHE_10, lba, blocks, false);
}

unsigned int scsi_cdb_write_same_16(uint8_t cdb[SCSI_CDB_SIZE], uint64_t lba, uint32_t blocks,
				    uint8_t flags)
{
	scsi_cdb_read_16(cdb, lba, blocks, false);
	cdb[0] = SCSI_WRITE_SAME_16;
	cdb[1] = flags & (SCSI_WRITE_SAME_NDOB | SCSI_WRITE_SAME_UNMAP);
	return 16;
}

unsigned int scsi_cdb_unmap(uint8_t cdb[SCSI_CDB_SIZE], uint16_t parameter_list_bytes)
{
	begin(cdb, SCSI_UNMAP);
	put_be16(cdb + 7, parameter_list_bytes);
	return 10;
}

size_t scsi_unmap_list_encode(uint8_t *out, size_t size, const struct scsi_unmap_range *ranges,
			      size_t count)
{
	const size_t length = SCSI_UNMAP_LIST_BYTES(count);

	if (count == 0 || count > SCSI_UNMAP_RANGES_MAX || length > size)
		return 0;
	memset(out, 0, length);
	put_be16(out, (uint16_t)(length - 2));
	put_be16(out + 2, (uint16_t)(length - 8));
	for (size_t i = 0; i < count; i++) {
		put_be64(out + 8 + 16 * i, ranges[i].lba);
		put_be32(out + 16 + 16 * i, ranges[i].blocks);
	}
	return length;
}

/* SAM-5, "Extended flat space addressing": the number is in the three bytes after this one. */
#define EXTENDED_FLAT 0xd2

int scsi_lun_number(uint64_t lun, uint32_t *number)
{
	const uint32_t first = (uint32_t)(lun >> 48);

	if (lun >> 56 == EXTENDED_FLAT && !(lun & 0xffffffff)) {
		*number = (uint32_t)(lun >> 32) & 0xffffff;
		return 0;
	}
	/* Only single-level LUNs are supported. SAM-5, "Single level LUN structure". */
	if (lun & 0x0000ffffffffffffULL)
		return -EINVAL;
	switch (first >> 14) {
	case 0: /* peripheral device addressing; LIO uses the bus field for LUNs above 255 */
	case 1: /* flat space addressing */
		*number = first & SCSI_LUN_NUMBER_MAX;
		return 0;
	default: /* logical unit addressing, well-known LUNs */
		return -EINVAL;
	}
}
