/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "base/fault.h"

/**
 * conf_apply_edit - run `pathctl import --edited` if multipath.conf has an edit that is not in effect.
 *
 * Returns 0, or a negative errno in @fault if a part of the edit remains. Blocks.
 */
int conf_apply_edit(const char *socket, struct fault *fault);
