/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The alphabet of a WWID: the ASCII characters that udev's `scsi_id --replace-whitespace` keeps.
 * libdevmapper accepts only the same characters in a UUID; any other makes dmsetup fail. scsi_id
 * also keeps UTF-8 and "\x", which pathd replaces for that reason.
 */
#pragma once

#include <stdio.h>
#include <string.h>

#define WWID_ALPHABET "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz#+-.:=@_"

static inline bool wwid_is_reduced(const char *text)
{
	return text[strspn(text, WWID_ALPHABET)] == '\0';
}

/** wwid_reduce - copy @text, replacing each byte outside the alphabet with '_'. Truncates. */
static inline void wwid_reduce(const char *text, char *out, size_t size)
{
	const size_t length = strnlen(text, size - 1);

	for (size_t i = 0; i < length; i++)
		out[i] = strchr(WWID_ALPHABET, text[i]) ? text[i] : '_';
	out[length] = '\0';
}

/**
 * wwid_unescape - copy @text, replacing each "\xNN" with its byte. Truncates, and returns @out.
 *
 * libdevmapper escapes the bytes outside the alphabet when multipath puts a WWID into a UUID.
 */
static inline char *wwid_unescape(const char *text, char *out, size_t size)
{
	size_t length = 0;

	while (*text && length < size - 1) {
		unsigned char byte = *text;
		int used = 1;

		if (byte == '\\')
			sscanf(text, "\\x%2hhx%n", &byte, &used);
		out[length++] = (char)byte;
		text += used;
	}
	out[length] = '\0';
	return out;
}
