/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* crc32_iscsi() of isa-l, or a slow substitute. Benchmarks with digests need isa-l. */
#pragma once

#ifdef HAVE_ISAL
#include <isa-l/crc.h>
#else
static inline unsigned int crc32_iscsi(unsigned char *bytes, int length, unsigned int crc)
{
	for (int i = 0; i < length; i++) {
		crc ^= bytes[i];
		for (int bit = 0; bit < 8; bit++)
			crc = crc >> 1 ^ (crc & 1 ? 0x82f63b78 : 0);
	}
	return crc;
}
#endif
