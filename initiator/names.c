/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Validation, case folding and generation of iSCSI node names. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/fault.h"

#include "pathd/iscsi-name.h"

/* Convert to lower case independently of the locale, because names are compared as bytes. */
static char fold(char c)
{
	return c >= 'A' && c <= 'Z' ? (char)(c - 'A' + 'a') : c;
}

static bool is_digit(char c)
{
	return c >= '0' && c <= '9';
}

static bool is_name_character(char c)
{
	return (c >= 'a' && c <= 'z') || is_digit(c) || c == '-' || c == '.' || c == ':';
}

static int bad_character(char c, size_t position, struct fault *fault)
{
	if (c > ' ' && c < 0x7f)
		return fault_set(fault, -EINVAL,
				 "character '%c' at position %zu is not allowed in an iSCSI "
				 "name (a-z, 0-9, '-', '.', ':')",
				 c, position + 1);
	return fault_set(fault, -EINVAL,
			 "byte 0x%02x at position %zu is not allowed in an iSCSI name (a-z, "
			 "0-9, '-', '.', ':')",
			 (unsigned char)c, position + 1);
}

static bool has_hex_prefix(const char *text)
{
	return strncmp(text, "eui.", 4) == 0 || strncmp(text, "naa.", 4) == 0;
}

bool iscsi_name_has_type(const char *text)
{
	return strncmp(text, "iqn.", 4) == 0 || has_hex_prefix(text);
}

int iscsi_name_check(const char *text, struct fault *fault)
{
	const size_t length = strnlen(text, ISCSI_NAME_SIZE);
	const bool is_hex = has_hex_prefix(text);

	if (length == 0)
		return fault_set(fault, -EINVAL, "an iSCSI name must not be empty");
	if (length > ISCSI_NAME_MAX)
		return fault_set(fault, -EINVAL, "an iSCSI name must be at most %d bytes long",
				 ISCSI_NAME_MAX);
	if (fold(text[0]) < 'a' || fold(text[0]) > 'z')
		return fault_set(fault, -EINVAL,
				 "an iSCSI name must begin with a letter, as iqn. does");
	for (size_t i = 0; i < length; i++)
		if (!is_name_character(is_hex ? fold(text[i]) : text[i]) && text[i] != '_')
			return bad_character(text[i], i, fault);
	return 0;
}

int iscsi_name_normalize(const char *text, char out[ISCSI_NAME_SIZE], struct fault *fault)
{
	const size_t length = strnlen(text, ISCSI_NAME_SIZE);
	char folded[ISCSI_NAME_SIZE] = "";
	int result;

	if (length > ISCSI_NAME_MAX)
		return iscsi_name_check(text, fault);
	for (size_t i = 0; i <= length; i++)
		folded[i] = fold(text[i]);
	/*
	 * Keep the case of hex digits, because targets use either case and compare names bytewise.
	 */
	if (has_hex_prefix(folded))
		memcpy(folded + 4, text + 4, length - 4);
	result = iscsi_name_check(folded, fault);
	if (result == 0)
		memcpy(out, folded, length + 1);
	return result;
}

void iscsi_name_of_host(const char *host, uint64_t random, char out[ISCSI_NAME_SIZE])
{
	char label[65] = ""; /* HOST_NAME_MAX of Linux, and the NUL */

	for (size_t i = 0; host[i] && i < sizeof(label) - 1; i++) {
		const char c = fold(host[i]);

		label[i] = is_name_character(c) && c != ':' ? c : '-';
	}
	snprintf(out, ISCSI_NAME_SIZE, "iqn.2026-12.org.pathd:%s:%012" PRIx64,
		 label[0] ? label : "host", random & 0xffffffffffff);
}
