/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Maintains multipath-tools' wwids file, which has one "/WWID/" per line. pathd does not need it,
 * but other programs read it, and it stays valid for a return to multipath-tools.
 */
#pragma once

#include <stdbool.h>

#include "base/fault.h"

struct multipath_view;

/**
 * wwids_set - add @wwid to the file if @known is true, otherwise remove it.
 * @changed: set to whether this changed the list
 */
int wwids_set(const char *wwid, bool known, bool *changed, struct fault *fault);

/** wwids_reset - replace the list with the WWIDs of the current maps. */
int wwids_reset(const struct multipath_view *view, struct fault *fault);
