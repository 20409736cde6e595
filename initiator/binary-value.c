/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Binary values in text keys. RFC 7143, 6.1 (hex-constant, base64-constant); RFC 4648, 4. */
#include <errno.h>
#include <string.h>

#include "binary-value.h"

static int hex_digit(char c)
{
	if (c >= '0' && c <= '9')
		return c - '0';
	c |= 0x20;
	return c >= 'a' && c <= 'f' ? c - 'a' + 10 : -1;
}

static int base64_digit(char c)
{
	if (c >= 'A' && c <= 'Z')
		return c - 'A';
	if (c >= 'a' && c <= 'z')
		return c - 'a' + 26;
	if (c >= '0' && c <= '9')
		return c - '0' + 52;
	return c == '+' ? 62 : c == '/' ? 63 : -1;
}

/* An odd number of digits implies a leading zero. */
static int parse_hex(const char *text, uint8_t *out, size_t size, size_t *length)
{
	const size_t digits = strlen(text);
	const size_t bytes = (digits + 1) / 2;

	if (bytes == 0 || bytes > size)
		return -EINVAL;
	for (size_t i = 0; i < bytes; i++) {
		const int high = i == 0 && digits % 2 != 0 ? 0 : hex_digit(*text++);
		const int low = hex_digit(*text++);

		if (high < 0 || low < 0)
			return -EINVAL;
		out[i] = (uint8_t)(high << 4 | low);
	}
	*length = bytes;
	return 0;
}

/* The padding is ignored. */
static int parse_base64(const char *text, uint8_t *out, size_t size, size_t *length)
{
	size_t digits = strlen(text);
	uint32_t bits = 0;
	size_t done = 0;

	while (digits > 0 && text[digits - 1] == '=')
		digits--;
	if (digits == 0 || digits % 4 == 1)
		return -EINVAL;
	if (digits / 4 * 3 + digits % 4 * 3 / 4 > size)
		return -EINVAL;
	for (size_t i = 0; i < digits; i++) {
		const int digit = base64_digit(text[i]);

		if (digit < 0)
			return -EINVAL;
		bits = bits << 6 | (uint32_t)digit;
		/* In each group of four digits, every digit except the first completes a byte. */
		if (i % 4 > 0)
			out[done++] = (uint8_t)(bits >> (6 - 2 * (i % 4)));
	}
	*length = done;
	return 0;
}

int binary_value_parse(const char *text, uint8_t *out, size_t size, size_t *length)
{
	if (text[0] != '0')
		return -EINVAL;
	if (text[1] == 'x' || text[1] == 'X')
		return parse_hex(text + 2, out, size, length);
	if (text[1] == 'b' || text[1] == 'B')
		return parse_base64(text + 2, out, size, length);
	return -EINVAL;
}

void binary_value_format(const uint8_t *bytes, size_t length, char *text)
{
	static const char digits[] = "0123456789abcdef";

	*text++ = '0';
	*text++ = 'x';
	for (size_t i = 0; i < length; i++) {
		*text++ = digits[bytes[i] >> 4];
		*text++ = digits[bytes[i] & 15];
	}
	*text = '\0';
}
