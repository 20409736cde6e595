/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * A logical unit as reported through one path: device identifiers, product, size, limits, and the
 * ALUA state of that path's target port. The probe (dsm-probe.h) fills it in. It is plain data and
 * may be copied.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "pathd/dsm-identity.h"

/** ASYMMETRIC ACCESS STATE. SPC-4, "REPORT TARGET PORT GROUPS command". */
enum dsm_alua_state {
	DSM_ALUA_OPTIMIZED = 0,
	DSM_ALUA_NON_OPTIMIZED = 1,
	DSM_ALUA_STANDBY = 2,
	DSM_ALUA_UNAVAILABLE = 3,
	DSM_ALUA_LBA_DEPENDENT = 4,
	DSM_ALUA_OFFLINE = 14,
	DSM_ALUA_TRANSITIONING = 15,
};

/** Standard INQUIRY data. Strings are trimmed, and non-printable bytes are replaced with '?'. */
struct dsm_product {
	char vendor[9];
	char product[17];
	char revision[5];
	uint8_t device_type; /* 0: direct access, the only type that pathd supports */
	uint8_t version;     /* 5 SPC-3, 6 SPC-4, 7 SPC-5 */
	uint8_t tpgs;        /* bit 0 implicit ALUA, bit 1 explicit */
};

struct dsm_geometry {
	uint64_t capacity_blocks;      /* 0: not reported (standby port); all fields are then 0 */
	uint32_t block_bytes;          /* power of two, 512 .. 65536 */
	uint32_t physical_block_bytes; /* >= block_bytes */
	uint32_t first_aligned_block;  /* lowest aligned LBA */
};

/** From VPD pages B0h, B1h, B2h and MODE SENSE. 0 means no limit, or not reported. */
struct dsm_limits {
	uint32_t max_transfer_blocks;
	uint32_t optimal_transfer_blocks;
	uint32_t optimal_granularity_blocks;
	uint32_t max_unmap_blocks; /* 0: UNMAP not supported; UINT32_MAX: no limit */
	uint32_t max_unmap_descriptors;
	uint32_t unmap_granularity_blocks;
	uint32_t unmap_alignment_block;
	uint64_t max_write_same_blocks; /* 0: no limit reported */
	bool write_same_non_zero;       /* WSNZ: WRITE SAME of 0 blocks is rejected */
	bool provisioned;               /* LBPME: thin or resource provisioned */
	bool unmap;                     /* LBPU: UNMAP */
	bool unmap_write_same;          /* LBPWS: WRITE SAME (16) with UNMAP */
	bool unmap_reads_zero;          /* LBPRZ */
	bool rotational;                /* false if non-rotating or not reported */
	bool write_cache;               /* WCE: needs SYNCHRONIZE CACHE; true if unknown */
	bool write_cache_reported; /* WCE is set or hidden; or no such page, but flushes work */
	bool fua;                  /* DPOFUA: FUA bits are honoured */
};

/** The target port of a path, and the state of its target port group. */
struct dsm_port {
	bool alua; /* RTPG listed this group; if false, the state defaults to OPTIMIZED */
	enum dsm_alua_state state;
	bool preferred;
	uint16_t group_id;    /* valid if has_group */
	uint16_t relative_id; /* valid if has_relative */
	bool has_group;
	bool has_relative;
	uint32_t transition_ms; /* IMPLICIT TRANSITION TIME; 0: not reported */
};

struct dsm_lun {
	struct dsm_identity identity;
	struct dsm_product product;
	struct dsm_geometry geometry;
	struct dsm_limits limits;
	struct dsm_port port;
	bool read_only; /* write protected: MODE SENSE header, WP bit */
};

/** Differences between two probes of a LUN, as bits. See also dsm_identity_weak_change(). */
enum dsm_lun_change {
	DSM_LUN_IDENTITY = 1 << 0,   /* different LUN, or undecidable: never reinstate */
	DSM_LUN_BLOCK_SIZE = 1 << 1, /* treated like a different LUN */
	DSM_LUN_CAPACITY = 1 << 2,
	DSM_LUN_PRODUCT = 1 << 3, /* vendor or product string */
	DSM_LUN_REVISION = 1 << 4,
	DSM_LUN_READ_ONLY = 1 << 5,
	DSM_LUN_LIMITS = 1 << 6,
	DSM_LUN_PORT = 1 << 7, /* ALUA state, preference, group */
};

/**
 * dsm_lun_compare - return a mask of enum dsm_lun_change, or 0 if nothing changed.
 *
 * It is meant for two probes of the same session and LUN number, so equal weak identifiers are not
 * a change.
 */
uint32_t dsm_lun_compare(const struct dsm_lun *before, const struct dsm_lun *after);

/**
 * dsm_limits_combine - restrict @limits so that they are also safe on a path that reports @other.
 *
 * The result has a write cache if either has one, an optional feature only if both have it, and the
 * smaller of each maximum. Hints such as the optimal transfer length take the larger value.
 */
void dsm_limits_combine(struct dsm_limits *limits, const struct dsm_limits *other);

/** Whether the LUN is an array's management LUN: it reports as a disk, but must not store data. */
bool dsm_product_is_management(const struct dsm_product *product);

/** Return "disk", "enclosure", …; never NULL. */
const char *dsm_device_type_name(uint8_t device_type);

/**
 * dsm_lun_is_same - check that fresh VPD pages still identify the LUN @known.
 * @page_83, @page_80: the pages just read; length 0 if a page was not requested
 *
 * Also returns false if that is undecidable. The caller must then probe the LUN again.
 */
bool dsm_lun_is_same(const struct dsm_lun *known, const uint8_t *page_83, size_t page_83_length,
		     const uint8_t *page_80, size_t page_80_length);

/** Return "active/optimized", "standby", …; never NULL. */
const char *dsm_alua_state_name(enum dsm_alua_state state);

/** True for the states in which reads and writes work. */
static inline bool dsm_alua_state_active(enum dsm_alua_state state)
{
	return state == DSM_ALUA_OPTIMIZED || state == DSM_ALUA_NON_OPTIMIZED ||
	       state == DSM_ALUA_LBA_DEPENDENT;
}
