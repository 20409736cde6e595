/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* CRC32C, with isa-l if the build has it, and otherwise with a table. */
#include <limits.h>

#ifdef HAVE_ISAL
#include <isa-l/crc.h>
#endif

#include "pathd/iscsi-digest.h"

#ifdef HAVE_ISAL

/* crc32_iscsi() takes and returns the running value without inverting it. */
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

#else

/* A CRC is linear, so the remainder of a byte is the XOR of the remainders of its bits. */
#define TERM(byte, bit, remainder) ((byte)&1 << (bit) ? (remainder) : 0)
#define REMAINDER(byte)                                                                      \
	(TERM(byte, 0, 0xf26b8303) ^ TERM(byte, 1, 0xe13b70f7) ^ TERM(byte, 2, 0xc79a971f) ^ \
	 TERM(byte, 3, 0x8ad958cf) ^ TERM(byte, 4, 0x105ec76f) ^ TERM(byte, 5, 0x20bd8ede) ^ \
	 TERM(byte, 6, 0x417b1dbc) ^ TERM(byte, 7, 0x82f63b78))
#define FROM_4(n) REMAINDER(n), REMAINDER((n) + 1), REMAINDER((n) + 2), REMAINDER((n) + 3)
#define FROM_16(n) FROM_4(n), FROM_4((n) + 4), FROM_4((n) + 8), FROM_4((n) + 12)
#define FROM_64(n) FROM_16(n), FROM_16((n) + 16), FROM_16((n) + 32), FROM_16((n) + 48)

static const uint32_t remainders[256] = { FROM_64(0), FROM_64(64), FROM_64(128), FROM_64(192) };

uint32_t iscsi_digest_extend(uint32_t running, const void *bytes, size_t length)
{
	const uint8_t *data = bytes;

	for (size_t i = 0; i < length; i++)
		running = remainders[(running ^ data[i]) & 0xff] ^ running >> 8;
	return running;
}

#endif

uint32_t iscsi_digest_pad(uint32_t running, uint32_t count)
{
	static const uint8_t zeroes[3];

	return iscsi_digest_extend(running, zeroes, count);
}
