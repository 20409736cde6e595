/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Maintains multipath-tools' wwids file, which pathd reads for the option find-multipaths. */
#pragma once

#include "base/fault.h"

struct multipath_view;

/** wwids_dir - return /etc/multipath, or $MULTIPATH_FOLDER in tests. */
const char *wwids_dir(void);

/** wwids_has - return whether the file lists @wwid. */
bool wwids_has(const char *wwid);

/**
 * wwids_set - add @wwid to the file if @known is true, otherwise remove it.
 * @changed: set to whether this changed the list
 */
int wwids_set(const char *wwid, bool known, bool *changed, struct fault *fault);

/** wwids_reset - replace the list with the WWIDs of the current maps. */
int wwids_reset(const struct multipath_view *view, struct fault *fault);
