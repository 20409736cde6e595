/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Builders for SCSI command descriptor blocks (CDBs), and helpers for 8-byte SAM LUNs. Every
 * builder fills all 16 bytes, zeroing unused ones, and returns the CDB length: 6, 10, 12 or 16.
 * Nothing here allocates or blocks.
 * Source: SPC-4 (commands for all device types), SBC-3 (direct access), SAM-5 (LUN structures).
 */
#pragma once

#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "base/bytes.h"

#define SCSI_CDB_SIZE 16 /* the longest CDB built here, and the size of iSCSI's CDB field */

enum scsi_opcode {
	SCSI_TEST_UNIT_READY = 0x00,
	SCSI_REQUEST_SENSE = 0x03,
	SCSI_INQUIRY = 0x12,
	SCSI_MODE_SENSE_6 = 0x1a,
	SCSI_START_STOP_UNIT = 0x1b,
	SCSI_READ_CAPACITY_10 = 0x25,
	SCSI_READ_10 = 0x28,
	SCSI_WRITE_10 = 0x2a,
	SCSI_SYNCHRONIZE_CACHE_10 = 0x35,
	SCSI_UNMAP = 0x42,
	SCSI_MODE_SENSE_10 = 0x5a,
	SCSI_PERSISTENT_RESERVE_IN = 0x5e,
	SCSI_PERSISTENT_RESERVE_OUT = 0x5f,
	SCSI_READ_16 = 0x88,
	SCSI_COMPARE_AND_WRITE = 0x89,
	SCSI_WRITE_16 = 0x8a,
	SCSI_SYNCHRONIZE_CACHE_16 = 0x91,
	SCSI_WRITE_SAME_16 = 0x93,
	SCSI_SERVICE_ACTION_IN_16 = 0x9e, /* 10h: READ CAPACITY (16), 12h: GET LBA STATUS */
	SCSI_REPORT_LUNS = 0xa0,
	SCSI_MAINTENANCE_IN = 0xa3,  /* 0Ah: REPORT TARGET PORT GROUPS */
	SCSI_MAINTENANCE_OUT = 0xa4, /* 0Ah: SET TARGET PORT GROUPS */
};

/** Status byte of a SCSI response. SAM-5, "Status codes". */
enum scsi_status {
	SCSI_GOOD = 0x00,
	SCSI_CHECK_CONDITION = 0x02,
	SCSI_CONDITION_MET = 0x04,
	SCSI_BUSY = 0x08,
	SCSI_RESERVATION_CONFLICT = 0x18,
	SCSI_TASK_SET_FULL = 0x28,
	SCSI_ACA_ACTIVE = 0x30,
	SCSI_TASK_ABORTED = 0x40,
};

/* Bits of WRITE SAME (16) byte 1. SBC-3, "WRITE SAME (16) command". */
#define SCSI_WRITE_SAME_NDOB 0x01  /* no data-out buffer: write zeroes */
#define SCSI_WRITE_SAME_UNMAP 0x08 /* may unmap instead of writing */

/** READ (16) of @blocks at @lba. Hot path. @blocks 0 transfers nothing. */
static inline unsigned int scsi_cdb_read_16(uint8_t cdb[SCSI_CDB_SIZE], uint64_t lba,
					    uint32_t blocks, bool fua)
{
	cdb[0] = SCSI_READ_16;
	cdb[1] = fua ? 0x08 : 0x00;
	put_be64(cdb + 2, lba);
	put_be32(cdb + 10, blocks);
	cdb[14] = 0;
	cdb[15] = 0;
	return 16;
}

/** WRITE (16) of @blocks at @lba. Hot path. @blocks 0 transfers nothing. */
static inline unsigned int scsi_cdb_write_16(uint8_t cdb[SCSI_CDB_SIZE], uint64_t lba,
					     uint32_t blocks, bool fua)
{
	scsi_cdb_read_16(cdb, lba, blocks, fua);
	cdb[0] = SCSI_WRITE_16;
	return 16;
}

/** READ (10), for LUNs that reject READ (16). @lba < 2^32, @blocks < 2^16. */
unsigned int scsi_cdb_read_10(uint8_t cdb[SCSI_CDB_SIZE], uint32_t lba, uint16_t blocks, bool fua);

/** TEST UNIT READY. */
unsigned int scsi_cdb_test_unit_ready(uint8_t cdb[SCSI_CDB_SIZE]);
/** Standard INQUIRY. */
unsigned int scsi_cdb_inquiry(uint8_t cdb[SCSI_CDB_SIZE], uint16_t allocation_bytes);
/** INQUIRY for vital product data page @page. */
unsigned int scsi_cdb_inquiry_vpd(uint8_t cdb[SCSI_CDB_SIZE], uint8_t page,
				  uint16_t allocation_bytes);
/** READ CAPACITY (10); the response has 8 bytes. */
unsigned int scsi_cdb_read_capacity_10(uint8_t cdb[SCSI_CDB_SIZE]);
/** READ CAPACITY (16); the response has 32 bytes. */
unsigned int scsi_cdb_read_capacity_16(uint8_t cdb[SCSI_CDB_SIZE], uint32_t allocation_bytes);
/** GET LBA STATUS for the blocks from @lba on. */
unsigned int scsi_cdb_get_lba_status(uint8_t cdb[SCSI_CDB_SIZE], uint64_t lba,
				     uint32_t allocation_bytes);
/** REPORT LUNS with SELECT REPORT 00h (no well-known LUNs); @allocation_bytes >= 16. */
unsigned int scsi_cdb_report_luns(uint8_t cdb[SCSI_CDB_SIZE], uint32_t allocation_bytes);
/** MODE SENSE (6) of current values without block descriptors. */
unsigned int scsi_cdb_mode_sense_6(uint8_t cdb[SCSI_CDB_SIZE], uint8_t page,
				   uint8_t allocation_bytes);
/** MODE SENSE (10), for LUNs that reject MODE SENSE (6). */
unsigned int scsi_cdb_mode_sense_10(uint8_t cdb[SCSI_CDB_SIZE], uint8_t page,
				    uint16_t allocation_bytes);
/** REPORT TARGET PORT GROUPS; @extended requests the extended parameter data format. */
unsigned int scsi_cdb_report_target_port_groups(uint8_t cdb[SCSI_CDB_SIZE],
						uint32_t allocation_bytes, bool extended);
#define SCSI_STPG_BYTES 8
/**
 * SET TARGET PORT GROUPS and its parameter list @data: make @group_id active/optimized. The target
 * chooses the states of the other groups.
 */
unsigned int scsi_cdb_set_target_port_groups(uint8_t cdb[SCSI_CDB_SIZE],
					     uint8_t data[SCSI_STPG_BYTES], uint16_t group_id);
/** START STOP UNIT with START=@start and power condition 0; waits for completion (IMMED=0). */
unsigned int scsi_cdb_start_stop(uint8_t cdb[SCSI_CDB_SIZE], bool start);
/** SYNCHRONIZE CACHE of @blocks at @lba; 0 blocks: to the end of the medium. */
unsigned int scsi_cdb_synchronize_cache_10(uint8_t cdb[SCSI_CDB_SIZE], uint32_t lba,
					   uint16_t blocks);
/** WRITE SAME (16); @flags are SCSI_WRITE_SAME_*. Without NDOB one block of data-out follows. */
unsigned int scsi_cdb_write_same_16(uint8_t cdb[SCSI_CDB_SIZE], uint64_t lba, uint32_t blocks,
				    uint8_t flags);

/** One range of UNMAP. */
struct scsi_unmap_range {
	uint64_t lba;
	uint32_t blocks;
};

/** Bytes of an UNMAP parameter list with @ranges descriptors. */
#define SCSI_UNMAP_LIST_BYTES(ranges) (8 + 16 * (size_t)(ranges))
#define SCSI_UNMAP_RANGES_MAX 4095 /* limited by the 16-bit length fields */

/** UNMAP; the parameter list of that many bytes follows as data-out. */
unsigned int scsi_cdb_unmap(uint8_t cdb[SCSI_CDB_SIZE], uint16_t parameter_list_bytes);
/**
 * scsi_unmap_list_encode - encode the UNMAP parameter list.
 * @out: at least SCSI_UNMAP_LIST_BYTES(@count) bytes
 * @count: 1 .. SCSI_UNMAP_RANGES_MAX
 *
 * Returns the length, or 0 if @count is out of range or @size is too small.
 */
size_t scsi_unmap_list_encode(uint8_t *out, size_t size, const struct scsi_unmap_range *ranges,
			      size_t count);

/** Whether the response to @cdb has a length field, and @data is at least as long as that states. */
bool scsi_response_is_complete(const uint8_t cdb[SCSI_CDB_SIZE], const uint8_t *data,
			       size_t length);

/*
 * pathd always stores a LUN as the 8 bytes defined by SAM, read as a big-endian uint64_t ("SAM
 * LUN"), and sends it in the form that the target reported. The LUN number is for users.
 */
#define SCSI_LUN_NUMBER_MAX 16383 /* maximum for single-level flat space addressing */

/** Encode @number <= SCSI_LUN_NUMBER_MAX: peripheral addressing below 256, otherwise flat. */
static inline uint64_t scsi_lun_from_number(uint32_t number)
{
	return (uint64_t)(number < 256 ? number : number | 0x4000) << 48;
}

/**
 * scsi_lun_number - convert @lun to the LUN number that users see.
 *
 * Returns 0 and sets @number, which exceeds SCSI_LUN_NUMBER_MAX only with extended addressing.
 * Returns -EINVAL and leaves @number unchanged for a well-known or multi-level LUN or another
 * addressing method. pathd prints such LUNs in hexadecimal and does not use them.
 */
int scsi_lun_number(uint64_t lun, uint32_t *number);

/** Decode a LUN from wire format. */
static inline uint64_t scsi_lun_decode(const uint8_t bytes[8])
{
	return get_be64(bytes);
}
