/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Decoders for standard INQUIRY, VPD pages, READ CAPACITY, MODE SENSE, REPORT LUNS and REPORT
 * TARGET PORT GROUPS. All lengths in the data are untrusted: no decoder reads beyond @length, and
 * fields missing from a short response keep their "not reported" value.
 * Source: SPC-4 and SBC-3, the clause named after each page or command.
 *
 * Unless noted, they return 0 or a negative errno: -EPROTO if the data is not a valid response to
 * the command. On failure @out is unchanged. None blocks or allocates.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "pathd/dsm-lun.h"

#define SCSI_INQUIRY_BYTES 96 /* allocation length for standard INQUIRY */

struct scsi_inquiry {
	struct dsm_product product;
	uint8_t qualifier; /* 0: connected, 1: supported but not connected, 3: no such LUN */
};

/** Decode standard INQUIRY data. Needs 5 bytes; with fewer than 36 the strings are empty. */
int scsi_inquiry_decode(const uint8_t *data, size_t length, struct scsi_inquiry *out);

/** Bits for the pages that pathd reads. */
enum scsi_vpd_page_bit {
	SCSI_VPD_80 = 1 << 0,
	SCSI_VPD_83 = 1 << 1,
	SCSI_VPD_B0 = 1 << 2,
	SCSI_VPD_B1 = 1 << 3,
	SCSI_VPD_B2 = 1 << 4,
};
/** Decode Supported VPD Pages into @pages, a mask of enum scsi_vpd_page_bit. */
int scsi_vpd_00_decode(const uint8_t *data, size_t length, uint32_t *pages);
/**
 * Decode the relative port and target port group designators. For the LUN's, see dsm-identity.h.
 */
int scsi_vpd_83_port_decode(const uint8_t *data, size_t length, struct dsm_port *port);
/** Decode the Block Limits page. */
int scsi_vpd_b0_decode(const uint8_t *data, size_t length, struct dsm_limits *limits);
/** Decode the Block Device Characteristics page into ->rotational. */
int scsi_vpd_b1_decode(const uint8_t *data, size_t length, struct dsm_limits *limits);
/** Decode Logical Block Provisioning into ->unmap, ->unmap_write_same and ->unmap_reads_zero. */
int scsi_vpd_b2_decode(const uint8_t *data, size_t length, struct dsm_limits *limits);

struct scsi_mode {
	bool write_protected;
	bool fua;       /* DPOFUA */
	bool has_cache; /* the response includes the caching page (08h) */
	bool write_cache;
};
/** Decode a MODE SENSE (6) response for any page. Page 08h or 3Fh also provides ->write_cache. */
int scsi_mode_6_decode(const uint8_t *data, size_t length, struct scsi_mode *out);
/** Decode a MODE SENSE (10) response for any page. Page 08h or 3Fh also provides ->write_cache. */
int scsi_mode_10_decode(const uint8_t *data, size_t length, struct scsi_mode *out);

/**
 * Decode READ CAPACITY (10). Returns -EOVERFLOW if the LUN has 2^32 blocks or more, which requires
 * READ CAPACITY (16), or -ENOTSUP if the block length is not a power of two from 512 to 65536.
 */
int scsi_capacity_10_decode(const uint8_t *data, size_t length, struct dsm_geometry *out);
/** Decode READ CAPACITY (16). LBPME sets @limits->provisioned, LBPRZ ->unmap_reads_zero. */
int scsi_capacity_16_decode(const uint8_t *data, size_t length, struct dsm_geometry *out,
			    struct dsm_limits *limits);

#define SCSI_LBA_STATUS_BYTES 24 /* the header and one descriptor of GET LBA STATUS */

/** Consecutive blocks with the same provisioning status. */
struct scsi_extent {
	uint32_t blocks;  /* at least 1 */
	bool deallocated; /* otherwise mapped, anchored or unknown */
};

/**
 * Decode the first descriptor of GET LBA STATUS into the extent that starts at @lba. Returns -EPROTO
 * if the descriptor does not contain @lba or ends beyond @capacity_blocks.
 */
int scsi_lba_status_decode(const uint8_t *data, size_t length, uint64_t lba,
			   uint64_t capacity_blocks, struct scsi_extent *out);

/**
 * scsi_report_luns_decode - extract the SAM LUNs from a REPORT LUNS response, in order.
 * @max: capacity of @luns
 * @total: the number of LUNs that the target reports; may exceed the data received, and @max
 *
 * Returns the number stored, or -EPROTO.
 */
int scsi_report_luns_decode(const uint8_t *data, size_t length, uint64_t *luns, size_t max,
			    uint32_t *total);

/** One target port group of RTPG. */
struct scsi_port_group {
	uint16_t id;
	enum dsm_alua_state state;
	bool preferred;
};

/**
 * scsi_rtpg_decode - decode REPORT TARGET PORT GROUPS data in either format.
 * @transition_ms: implicit transition time; 0 if not reported
 *
 * Returns the number of groups stored (at most @max), or -EPROTO.
 */
int scsi_rtpg_decode(const uint8_t *data, size_t length, struct scsi_port_group *groups, size_t max,
		     uint32_t *transition_ms);

/** Update @port from its group in @groups. Returns false, with @port unchanged, if not listed. */
bool scsi_rtpg_apply(const struct scsi_port_group *groups, size_t count, uint32_t transition_ms,
		     struct dsm_port *port);
