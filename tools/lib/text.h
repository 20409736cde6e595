/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Human-readable text: safe printing, display width, and formatting of sizes and times. */
#pragma once

#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

/**
 * print_safe - print @text with control characters and invalid UTF-8 replaced by '?'.
 * @utf8: if false, all non-ASCII characters are replaced as well
 *
 * This prevents text from a target, such as its name, from sending escape sequences to the
 * terminal.
 */
void print_safe(FILE *out, const char *text, bool utf8);

/** text_make_safe - make the replacements of print_safe() in @text. */
void text_make_safe(char *text, bool utf8);

/** text_width - return the number of characters that print_safe() prints for @text. */
size_t text_width(const char *text);

/** format_bytes - format a size, such as "5.0 GiB" or "512 B". */
void format_bytes(int64_t bytes, char *out, size_t size);

/** format_duration - format a duration, such as "3s", "2min 5s", "4h 12min" or "3d 2h". */
void format_duration(int64_t us, char *out, size_t size);

/** format_time - format a timestamp in local time, such as "2026-11-23 05:44:01.123". */
void format_time(int64_t time_us, char *out, size_t size);

/** list_add - append @text to a comma-separated list. If it does not fit, append ", …" once. */
void list_add(char *list, size_t size, const char *text);
