/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Initiator session IDs (ISIDs). RFC 7143, 11.12.5. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/bytes.h"
#include "base/fault.h"

#include "pathd/iscsi-name.h"

/* The two top bits of the first byte. */
#define FORMAT_MASK 0xc0
#define FORMAT_RANDOM 0x80
#define FORMAT_RESERVED 0xc0

struct iscsi_isid iscsi_isid_make(uint32_t random, uint16_t qualifier)
{
	struct iscsi_isid isid = { .bytes = { FORMAT_RANDOM } };

	put_be24(isid.bytes + 1, random);
	put_be16(isid.bytes + 4, qualifier);
	return isid;
}

char *iscsi_isid_format(const struct iscsi_isid *isid, char text[ISCSI_ISID_TEXT_SIZE])
{
	const uint8_t *b = isid->bytes;

	snprintf(text, ISCSI_ISID_TEXT_SIZE, "%02x%02x%02x%02x%02x%02x", b[0], b[1], b[2], b[3],
		 b[4], b[5]);
	return text;
}

static int hex_value(char c)
{
	if (c >= '0' && c <= '9')
		return c - '0';
	c |= 0x20;
	return c >= 'a' && c <= 'f' ? c - 'a' + 10 : -1;
}

int iscsi_isid_parse(const char *text, struct iscsi_isid *out, struct fault *fault)
{
	struct iscsi_isid isid;
	const size_t digits = 2 * sizeof(isid.bytes);

	if (strnlen(text, digits + 1) != digits)
		return fault_set(fault, -EINVAL, "an ISID must have %zu hex digits", digits);
	for (size_t i = 0; i < sizeof(isid.bytes); i++) {
		const int high = hex_value(text[2 * i]);
		const int low = hex_value(text[2 * i + 1]);

		if (high < 0 || low < 0)
			return fault_set(fault, -EINVAL, "an ISID must have %zu hex digits",
					 digits);
		isid.bytes[i] = (uint8_t)(high << 4 | low);
	}
	if ((isid.bytes[0] & FORMAT_MASK) == FORMAT_RESERVED)
		return fault_set(fault, -EINVAL, "ISID %s has the reserved format 3", text);
	*out = isid;
	return 0;
}

bool iscsi_isid_equal(const struct iscsi_isid *a, const struct iscsi_isid *b)
{
	return memcmp(a->bytes, b->bytes, sizeof(a->bytes)) == 0;
}
