/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Sanitize strings from targets for display. */
#include <string.h>

#include "text.h"

void dsm_text_copy(char *out, size_t size, const uint8_t *bytes, size_t length)
{
	size_t used = 0;

	while (length > 0 && *bytes == ' ') {
		bytes++;
		length--;
	}
	length = strnlen((const char *)bytes, length);
	while (length > 0 && bytes[length - 1] == ' ')
		length--;
	while (used < length && used + 1 < size) {
		const uint8_t byte = bytes[used];

		out[used++] = (char)(byte < 0x20 || byte > 0x7e ? '?' : byte);
	}
	out[used] = '\0';
}
