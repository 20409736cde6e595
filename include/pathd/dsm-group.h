/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Decide which map a path belongs to. */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "base/fault.h"

#include "pathd/dsm-lun.h"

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
 * dsm_group_join_other_array - check whether a path to @candidate, on an array other than the
 * map's, belongs to the map whose LUN is @map.
 * @fault: written only for DSM_JOIN_REFUSED: -EUCLEAN if the device identifiers are contradictory,
 *   -EMEDIUMTYPE if block size or product differ, -EFBIG if the capacity differs
 *
 * The path is a member only if both have the same globally unique designator. Returns
 * DSM_JOIN_DUPLICATE_WWID if neither has one, and the LUNs match otherwise.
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
