/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Detects changes of multipath.conf, which pathd does not read, so that they can be reported. */
#pragma once

#include <stdbool.h>

/** conf_changes_reset - take the current multipath.conf and its drop-in files as the baseline. */
void conf_changes_reset(void);

/** conf_has_changed - return whether their contents differ from the baseline. */
bool conf_has_changed(void);

/** conf_is_imported - return whether `pathctl import` has run since any of them was written. */
bool conf_is_imported(void);

#define CONF_NOT_IMPORTED                                                       \
	"pathd does not read multipath.conf: to apply it, run `pathctl import " \
	"--files-only` and `pathctl reload`"
