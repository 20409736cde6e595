/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Sanitizing of untrusted UTF-8 text for display. Source: RFC 3629, 4; Unicode, 23.2 and 23.3. */
#pragma once

#include <stddef.h>
#include <stdint.h>

/*
 * Format characters are invisible, but reorder, break or hide other text. They could make one name
 * look like another.
 */
static inline bool utf8_is_format(uint32_t code)
{
	return code == 0xad || code == 0x61c || code == 0x180e ||
	       (code >= 0x200b && code <= 0x200f) || (code >= 0x2028 && code <= 0x202e) ||
	       (code >= 0x2060 && code <= 0x206f) || code == 0xfeff ||
	       (code >= 0xfff9 && code <= 0xfffb) || code >> 12 == 0xe0;
}

/**
 * utf8_printable - return the length in bytes of the printable UTF-8 character at @text.
 * @text: NUL-terminated; nothing is read beyond the NUL
 *
 * Returns 1 to 4, or 0 if the bytes are invalid or unsafe for a terminal: control characters (C0,
 * C1, DEL), format characters (such as direction marks), overlong forms, surrogates, code points
 * beyond Unicode, and the terminating NUL.
 */
static inline size_t utf8_printable(const char *text)
{
	const unsigned char *bytes = (const unsigned char *)text;
	const size_t length = bytes[0] < 0x80 ? 1 : bytes[0] < 0xe0 ? 2 : bytes[0] < 0xf0 ? 3 : 4;
	uint32_t code = bytes[0] & (length == 1 ? 0x7fU : 0x7fU >> length);

	if (bytes[0] < 0x20 || bytes[0] == 0x7f || (bytes[0] >= 0x80 && bytes[0] < 0xc2) ||
	    bytes[0] > 0xf4)
		return 0;
	for (size_t i = 1; i < length; i++) {
		if ((bytes[i] & 0xc0) != 0x80)
			return 0;
		code = code << 6 | (bytes[i] & 0x3fU);
	}
	/* Reject C1 controls, overlong forms, surrogates and code points beyond Unicode. */
	if ((length == 2 && code < 0xa0) || (length == 3 && code < 0x800) ||
	    (length == 4 && (code < 0x10000 || code > 0x10ffff)) ||
	    (code >= 0xd800 && code <= 0xdfff) || utf8_is_format(code))
		return 0;
	return length;
}

/** utf8_clean - replace each byte that is not part of a printable character with '?'. */
static inline void utf8_clean(char *text)
{
	while (*text != '\0') {
		const size_t length = utf8_printable(text);

		if (length == 0)
			*text = '?';
		text += length ? length : 1;
	}
}
