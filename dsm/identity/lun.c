/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Comparison of two probes of a LUN, and ALUA state names. */
#include <string.h>

#include "base/array.h"

#include "pathd/dsm-lun.h"

static bool same_limits(const struct dsm_limits *a, const struct dsm_limits *b)
{
	return a->max_transfer_blocks == b->max_transfer_blocks &&
	       a->optimal_transfer_blocks == b->optimal_transfer_blocks &&
	       a->optimal_granularity_blocks == b->optimal_granularity_blocks &&
	       a->max_unmap_blocks == b->max_unmap_blocks &&
	       a->max_unmap_descriptors == b->max_unmap_descriptors &&
	       a->unmap_granularity_blocks == b->unmap_granularity_blocks &&
	       a->unmap_alignment_block == b->unmap_alignment_block &&
	       a->max_write_same_blocks == b->max_write_same_blocks &&
	       a->write_same_non_zero == b->write_same_non_zero &&
	       a->provisioned == b->provisioned && a->unmap == b->unmap &&
	       a->unmap_write_same == b->unmap_write_same &&
	       a->unmap_reads_zero == b->unmap_reads_zero && a->rotational == b->rotational &&
	       a->write_cache == b->write_cache &&
	       a->write_cache_reported == b->write_cache_reported && a->fua == b->fua;
}

static bool same_port(const struct dsm_port *a, const struct dsm_port *b)
{
	return a->alua == b->alua && a->state == b->state && a->preferred == b->preferred &&
	       a->has_group == b->has_group && a->group_id == b->group_id &&
	       a->has_relative == b->has_relative && a->relative_id == b->relative_id &&
	       a->transition_ms == b->transition_ms;
}

static uint32_t compare_geometry(const struct dsm_geometry *a, const struct dsm_geometry *b)
{
	uint32_t changes = 0;

	/* A standby port may not report the size. That is not a change. */
	if (!a->capacity_blocks || !b->capacity_blocks)
		return 0;
	if (a->block_bytes != b->block_bytes)
		changes |= DSM_LUN_BLOCK_SIZE;
	if (a->capacity_blocks != b->capacity_blocks)
		changes |= DSM_LUN_CAPACITY;
	if (a->physical_block_bytes != b->physical_block_bytes ||
	    a->first_aligned_block != b->first_aligned_block)
		changes |= DSM_LUN_LIMITS;
	return changes;
}

uint32_t dsm_lun_compare(const struct dsm_lun *before, const struct dsm_lun *after)
{
	const struct dsm_product *a = &before->product;
	const struct dsm_product *b = &after->product;
	uint32_t changes = compare_geometry(&before->geometry, &after->geometry);

	if (dsm_identity_compare(&before->identity, &after->identity, true, NULL) !=
		    DSM_IDENTITY_SAME &&
	    !dsm_identity_weak_change(&before->identity, &after->identity))
		changes |= DSM_LUN_IDENTITY;
	if (strcmp(a->vendor, b->vendor) != 0 || strcmp(a->product, b->product) != 0)
		changes |= DSM_LUN_PRODUCT;
	if (strcmp(a->revision, b->revision) != 0)
		changes |= DSM_LUN_REVISION;
	if (before->read_only != after->read_only)
		changes |= DSM_LUN_READ_ONLY;
	if (!same_limits(&before->limits, &after->limits))
		changes |= DSM_LUN_LIMITS;
	if (!same_port(&before->port, &after->port))
		changes |= DSM_LUN_PORT;
	return changes;
}

/* 0 means that the LUN reported no limit. */
static uint64_t smaller_limit(uint64_t a, uint64_t b)
{
	return a == 0 || (b != 0 && b < a) ? b : a;
}

static bool has_write_same(const struct dsm_limits *limits)
{
	return limits->max_write_same_blocks > 0 || limits->unmap_write_same;
}

void dsm_limits_combine(struct dsm_limits *limits, const struct dsm_limits *other)
{
	const struct dsm_limits a = *limits;
	const struct dsm_limits *b = other;

	limits->write_cache = a.write_cache || b->write_cache;
	limits->write_cache_reported = a.write_cache_reported || b->write_cache_reported;
	limits->fua = a.fua && b->fua;
	limits->max_transfer_blocks = (uint32_t)smaller_limit(a.max_transfer_blocks,
							      b->max_transfer_blocks);
	limits->optimal_transfer_blocks = MAX_OF(a.optimal_transfer_blocks,
						 b->optimal_transfer_blocks);
	if (limits->max_transfer_blocks != 0)
		limits->optimal_transfer_blocks = MIN_OF(limits->optimal_transfer_blocks,
							 limits->max_transfer_blocks);
	limits->optimal_granularity_blocks = MAX_OF(a.optimal_granularity_blocks,
						    b->optimal_granularity_blocks);
	limits->unmap = a.unmap && b->unmap;
	limits->max_unmap_blocks = MIN_OF(a.max_unmap_blocks, b->max_unmap_blocks);
	limits->max_unmap_descriptors = MIN_OF(a.max_unmap_descriptors, b->max_unmap_descriptors);
	limits->unmap_granularity_blocks = MAX_OF(a.unmap_granularity_blocks,
						  b->unmap_granularity_blocks);
	if (b->unmap_granularity_blocks > a.unmap_granularity_blocks)
		limits->unmap_alignment_block = b->unmap_alignment_block;
	limits->max_write_same_blocks = has_write_same(&a) && has_write_same(b)
						? smaller_limit(a.max_write_same_blocks,
								b->max_write_same_blocks)
						: 0;
	limits->write_same_non_zero = a.write_same_non_zero || b->write_same_non_zero;
	limits->unmap_write_same = a.unmap_write_same && b->unmap_write_same;
	limits->unmap_reads_zero = a.unmap_reads_zero && b->unmap_reads_zero;
	limits->provisioned = a.provisioned && b->provisioned;
	limits->rotational = a.rotational || b->rotational;
}

/* A non-zero peripheral qualifier means that no LUN exists at this address. */
static bool page_has_lun(const uint8_t *page, size_t length)
{
	return length == 0 || page[0] >> 5 == 0;
}

bool dsm_lun_is_same(const struct dsm_lun *known, const uint8_t *page_83, size_t page_83_length,
		     const uint8_t *page_80, size_t page_80_length)
{
	struct dsm_identity now;

	if (!page_has_lun(page_83, page_83_length) || !page_has_lun(page_80, page_80_length))
		return false;
	dsm_identity_decode(page_83, page_83_length, page_80, page_80_length, known->product.vendor,
			    known->product.product, &now);
	return (now.count > 0) == (known->identity.count > 0) &&
	       dsm_identity_compare(&known->identity, &now, true, NULL) == DSM_IDENTITY_SAME;
}

const char *dsm_alua_state_name(enum dsm_alua_state state)
{
	switch (state) {
	case DSM_ALUA_OPTIMIZED:
		return "active/optimized";
	case DSM_ALUA_NON_OPTIMIZED:
		return "active/non-optimized";
	case DSM_ALUA_STANDBY:
		return "standby";
	case DSM_ALUA_UNAVAILABLE:
		return "unavailable";
	case DSM_ALUA_LBA_DEPENDENT:
		return "LBA dependent";
	case DSM_ALUA_OFFLINE:
		return "offline";
	case DSM_ALUA_TRANSITIONING:
		return "transitioning";
	}
	return "unknown";
}
