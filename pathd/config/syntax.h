/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The spellings of a line that pathd.conf(5) treats as equal. */
#pragma once

#include <stddef.h>

#include "base/fault.h"

/** syntax_lower - convert the letters of @text to lower case. */
void syntax_lower(char *text);

/**
 * syntax_read_header - store a section's name as "kind" or "kind NAME", without quotes.
 * @header: the line after its opening bracket
 * @out: has room for @header and one more byte
 *
 * Returns 0 or -EINVAL. After an error, @out has the part of the name that could be read.
 */
int syntax_read_header(const char *header, char *out, struct fault *fault);

/**
 * syntax_read_value - remove the comment and the quotes from the @value of the option @key.
 *
 * Returns 0, or -EINVAL if the quotes do not enclose the whole value.
 */
int syntax_read_value(const char *key, char *value, struct fault *fault);

/**
 * syntax_wwid_is_hexadecimal - return whether @wwid is an NAA or EUI-64 identifier. Labels and arrays
 * also print these in upper case. Other WWIDs are case-sensitive text.
 */
bool syntax_wwid_is_hexadecimal(const char *wwid);

/** syntax_value_is_literal - return whether @value has no # or quote that a file would remove. */
bool syntax_value_is_literal(const char *key, const char *value);
