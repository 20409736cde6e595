/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The regular expressions of multipath.conf, and their equivalent patterns in pathd.conf(5). */
#pragma once

#include <regex.h>

struct conf_entry;

/* In all these functions, a NULL entry matches everything. */

/**
 * expression_compile - compile the entry without a leading "!". Returns 0 or a REG_* error code.
 */
int expression_compile(const struct conf_entry *entry, regex_t *out);

/** expression_matches - an invalid expression matches nothing. */
bool expression_matches(const struct conf_entry *entry, const char *text);

/** expression_wwid_pattern - return "wwid:PATTERN", which the caller frees, or NULL. */
char *expression_wwid_pattern(const struct conf_entry *wwid);

/** expression_device_pattern - return "VENDOR/PRODUCT", which the caller frees, or NULL. */
char *expression_device_pattern(const struct conf_entry *vendor, const struct conf_entry *product);

#define EXPRESSION_UNUSABLE \
	"the regular expression is invalid, too long or too complex for pathd.conf"
