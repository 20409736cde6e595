/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Binary values in text keys: hexadecimal after 0x, base64 after 0b. RFC 7143, 6.1. */
#pragma once

#include <stddef.h>
#include <stdint.h>

#define BINARY_VALUE_TEXT_SIZE(bytes) (2 + 2 * (bytes) + 1)

/**
 * binary_value_parse - decode a hexadecimal or base64 value. The prefix and hex digits may be in
 * either case.
 *
 * Returns 0 with 1 .. @size bytes in @out, or -EINVAL if @text is malformed, empty or too long.
 */
int binary_value_parse(const char *text, uint8_t *out, size_t size, size_t *length);

/**
 * Write "0x" and lower-case hex digits to @text, which has BINARY_VALUE_TEXT_SIZE(length) bytes.
 */
void binary_value_format(const uint8_t *bytes, size_t length, char *text);
