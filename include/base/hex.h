/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Conversion between bytes and hexadecimal text, two digits per byte. */
#pragma once

#include <errno.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

/** Return the value (0 .. 15) of an upper- or lower-case hex digit, or -1 if it is not one. */
static inline int hex_digit(char digit)
{
	if (digit >= '0' && digit <= '9')
		return digit - '0';
	if (digit >= 'a' && digit <= 'f')
		return digit - 'a' + 10;
	if (digit >= 'A' && digit <= 'F')
		return digit - 'A' + 10;
	return -1;
}

/**
 * hex_parse - convert hexadecimal @text to at most @size bytes.
 *
 * Returns the number of bytes, or -EINVAL if @text has an invalid character, has an odd number of
 * digits or is too long.
 */
static inline ssize_t hex_parse(const char *text, uint8_t *bytes, size_t size)
{
	size_t count = 0;

	for (; *text; text += 2) {
		const int high = hex_digit(text[0]);
		const int low = high < 0 ? -1 : hex_digit(text[1]);

		if (low < 0 || count == size)
			return -EINVAL;
		bytes[count++] = (uint8_t)(high << 4 | low);
	}
	return (ssize_t)count;
}

/** hex_format - write 2 * @count hex digits and a NUL to @text. */
static inline void hex_format(const uint8_t *bytes, size_t count, char *text)
{
	static const char digits[] = "0123456789abcdef";

	for (size_t i = 0; i < count; i++) {
		*text++ = digits[bytes[i] >> 4];
		*text++ = digits[bytes[i] & 0xf];
	}
	*text = '\0';
}
