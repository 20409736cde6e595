/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * CRC32C using isa-l. Its crc32_iscsi() takes and returns the running value without inverting it.
 */
#include <limits.h>

#include <isa-l/crc.h>

#include "pathd/iscsi-digest.h"

uint32_t iscsi_digest_extend(uint32_t running, const void *bytes, size_t length)
{
	unsigned char *next = (unsigned char *)bytes; /* isa-l does not modify the buffer */

	while (length > INT_MAX) {
		running = crc32_iscsi(next, INT_MAX, running);
		next += INT_MAX;
		length -= INT_MAX;
	}
	return length == 0 ? running : crc32_iscsi(next, (int)length, running);
}

uint32_t iscsi_digest_pad(uint32_t running, uint32_t count)
{
	static const uint8_t zeroes[3];

	return iscsi_digest_extend(running, zeroes, count);
}
