/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Decide which LUNs pathd claims, and which map a path belongs to. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/fault.h"

#include "pathd/dsm-lun.h"

/**
 * One claim rule. An empty string matches everything. Vendor and product are case-insensitive
 * prefixes of the INQUIRY strings, as in Microsoft's MPIO lists. An underscore is a literal.
 */
struct dsm_claim_rule {
	char vendor[9];
	char product[17];
	char transport[8];  /* "iscsi", "fc", "sas", …; no prefix match */
	bool exclude;       /* do not claim matching LUNs */
	bool allow_weak_id; /* group their paths even if the device identifier is weak */
};

struct dsm_claim {
	bool claimed;
	bool allow_weak_id;
	const struct dsm_claim_rule *rule; /* the deciding rule; NULL: no rule matched */
};

/**
 * dsm_claim_lun - decide whether pathd claims a LUN.
 *
 * The most specific matching rule wins; of equally specific rules, the last. Product is more
 * specific than vendor, and vendor more than transport. If no rule matches, the LUN is claimed only
 * if @rules contains no include rule.
 */
struct dsm_claim dsm_claim_lun(const struct dsm_claim_rule *rules, size_t count,
			       const struct dsm_product *product, const char *transport);

enum dsm_join {
	DSM_JOIN_MEMBER,         /* the path belongs to this map */
	DSM_JOIN_OTHER,          /* a different LUN: try the next map */
	DSM_JOIN_REFUSED,        /* appears to be this map's LUN, but must not join: see @fault */
	DSM_JOIN_DUPLICATE_WWID, /* same WWID, but not globally unique: a different LUN */
};

/**
 * dsm_group_join - check whether a path to @candidate belongs to the map whose LUN is @map.
 * @fault: written only for DSM_JOIN_REFUSED: -EUCLEAN if the device identifiers are weak or
 *   contradictory, -EMEDIUMTYPE if block size or product differ, -EFBIG if the capacity differs
 */
enum dsm_join dsm_group_join(const struct dsm_lun *map, const struct dsm_lun *candidate,
			     bool allow_weak_id, struct fault *fault);

/**
 * dsm_group_join_other_array - like dsm_group_join(), for a path to an array other than the map's.
 * The path is a member only if both have the same globally unique designator.
 */
enum dsm_join dsm_group_join_other_array(const struct dsm_lun *map, const struct dsm_lun *candidate,
					 struct fault *fault);

/**
 * dsm_group_check_new_map - check whether a new map may be created for a path to @lun.
 *
 * Returns 0, or -ENODATA in @fault if the LUN has no device identifier at all. A weak identifier is
 * accepted, but the map then has only one path unless the claim sets allow_weak_id.
 */
int dsm_group_check_new_map(const struct dsm_lun *lun, struct fault *fault);
