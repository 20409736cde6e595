/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tracks the LUNs that a target reports but pathd skips. */
#pragma once

#include "maps/maps.h"

/**
 * Records that @lun is not a usable disk, because its probe failed with @fault. Logs each reason
 * once.
 */
void skipped_luns_add(struct nexus *nexus, uint64_t lun, const struct dsm_product *product,
		      const struct fault *fault);
/** Removes @lun from the skipped LUNs, if it is one of them. */
void skipped_luns_remove(struct nexus *nexus, uint64_t lun);

/**
 * Starts processing a new LUN list. Next, call skipped_luns_recheck() for each listed LUN that has
 * no path, and then skipped_luns_end().
 */
void skipped_luns_begin(struct nexus *nexus);
/**
 * Returns whether @lun was skipped. If so, sends an INQUIRY, and creates a path if it is now a
 * disk.
 */
bool skipped_luns_recheck(struct nexus *nexus, uint64_t lun);
void skipped_luns_end(struct nexus *nexus);
/** Records how many listed LUNs exceed the session's limit, or use an unknown addressing method. */
void skipped_luns_set_counts(struct nexus *nexus, uint32_t over_limit, uint32_t unknown);

/** Abandons the outstanding INQUIRY commands. Call when the connection is lost. */
void skipped_luns_stop(struct nexus *nexus);
void skipped_luns_free(struct nexus *nexus);

/** Formats a one-line, human-readable summary, or "" if no LUN is skipped. */
void skipped_luns_format(const struct nexus *nexus, char *text, size_t size);
