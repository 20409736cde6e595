/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * A logical unit as one path showed it: identity, product, size, limits, and the ALUA state of the
 * port it was seen through. Filled by the probe (dsm-probe.h), plain data, copied freely.
 */
#pragma once

#include <stdbool.h>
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

/** Standard INQUIRY; texts trimmed of trailing blanks, non-printing bytes shown as '?'. */
struct dsm_product {
	char vendor[9];
	char product[17];
	char revision[5];
	uint8_t device_type; /* 0 direct access, the only one pathd serves */
	uint8_t version;     /* 5 SPC-3, 6 SPC-4, 7 SPC-5 */
	uint8_t tpgs;        /* bit 0 implicit ALUA, bit 1 explicit */
};

struct dsm_geometry {
	uint64_t capacity_blocks;       /* 0: a standby port would not tell; then all are 0 */
	uint32_t block_bytes;           /* power of two, 512 .. 65536 */
	uint32_t physical_block_bytes;  /* >= block_bytes */
	uint32_t first_aligned_block;   /* lowest aligned LBA */
};

/** VPD B0h, B1h, B2h, MODE SENSE. 0 means the unit reported no limit or nothing. */
struct dsm_limits {
	uint32_t max_transfer_blocks;
	uint32_t optimal_transfer_blocks;
	uint32_t optimal_granularity_blocks;
	uint32_t max_unmap_blocks; /* 0: UNMAP not supported; UINT32_MAX: no limit */
	uint32_t max_unmap_descriptors;
	uint32_t unmap_granularity_blocks;
	uint32_t unmap_alignment_block;
	uint64_t max_write_same_blocks; /* 0: no limit reported */
	bool write_same_non_zero; /* WSNZ: zero "to the end" is refused */
	bool provisioned;         /* LBPME: thin or resource provisioned */
	bool unmap;               /* LBPU: UNMAP */
	bool unmap_write_same;    /* LBPWS: WRITE SAME (16) with UNMAP */
	bool unmap_reads_zero;    /* LBPRZ */
	bool rotational;          /* false also when unknown and the page says non-rotating */
	bool write_cache;         /* WCE: SYNCHRONIZE CACHE matters; true when unknown */
	bool fua;                 /* DPOFUA: FUA bits are honoured */
};

/** The port a unit was seen through, and its target port group's state. */
struct dsm_port {
	bool alua;           /* RTPG answered and named our group; else the state is OPTIMIZED */
	enum dsm_alua_state state;
	bool preferred;
	uint16_t group_id;       /* valid if has_group */
	uint16_t relative_id;    /* valid if has_relative */
	bool has_group;
	bool has_relative;
	uint32_t transition_ms;  /* IMPLICIT TRANSITION TIME; 0: not reported */
};

struct dsm_unit {
	struct dsm_identity identity;
	struct dsm_product product;
	struct dsm_geometry geometry;
	struct dsm_limits limits;
	struct dsm_port port;
	bool read_only; /* write protected: MODE SENSE header, WP bit */
};

/** What differs between two looks at a unit; bits. */
enum dsm_unit_change {
	DSM_UNIT_IDENTITY = 1 << 0,   /* another unit, or cannot be told: never reinstate */
	DSM_UNIT_BLOCK_SIZE = 1 << 1, /* as good as another unit */
	DSM_UNIT_CAPACITY = 1 << 2,
	DSM_UNIT_PRODUCT = 1 << 3,    /* vendor or product text */
	DSM_UNIT_REVISION = 1 << 4,
	DSM_UNIT_READ_ONLY = 1 << 5,
	DSM_UNIT_LIMITS = 1 << 6,
	DSM_UNIT_PORT = 1 << 7,       /* ALUA state, preference, group */
};

/**
 * dsm_unit_compare - mask of enum dsm_unit_change; 0: nothing changed.
 *
 * Meant for two looks through the same session and LUN, so equal weak identities are no change.
 */
uint32_t dsm_unit_compare(const struct dsm_unit *before, const struct dsm_unit *after);

/**
 * dsm_limits_combine - restrict @limits so that they are also safe on a path that reports @other.
 *
 * The result has a write cache if either has one, an optional feature only if both have it, and the
 * smaller of each maximum. Hints such as the optimal transfer length take the larger value.
 */
void dsm_limits_combine(struct dsm_limits *limits, const struct dsm_limits *other);

/** A disk by its type, but there to manage the array by: no data belongs on it. */
bool dsm_product_manages(const struct dsm_product *product);

/** "disk", "enclosure", … Never NULL. */
const char *dsm_device_type_name(uint8_t device_type);

/**
 * dsm_unit_is_still - does a unit that was @known say that it is the same?
 * @page_83, @page_80: VPD pages as answered now; length 0: not asked for
 *
 * False also when it cannot be told: then all of the unit is to be read again.
 */
bool dsm_unit_is_still(const struct dsm_unit *known, const uint8_t *page_83, size_t page_83_length,
		       const uint8_t *page_80, size_t page_80_length);

/** "active/optimized", "standby", … Never NULL. */
const char *dsm_alua_state_name(enum dsm_alua_state state);

/** True for the states in which reads and writes work. */
static inline bool dsm_alua_state_active(enum dsm_alua_state state)
{
	return state == DSM_ALUA_OPTIMIZED || state == DSM_ALUA_NON_OPTIMIZED ||
	       state == DSM_ALUA_LBA_DEPENDENT;
}
