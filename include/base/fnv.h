/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The FNV-1a hash. Start with the basis, and pass each result on to hash more bytes. Some results
 * are stored in the state database, so these functions must not change.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#define FNV32_BASIS UINT32_C(0x811c9dc5)
#define FNV64_BASIS UINT64_C(0xcbf29ce484222325)

static inline uint32_t fnv32(uint32_t hash, const void *bytes, size_t length)
{
	for (size_t i = 0; i < length; i++)
		hash = (hash ^ ((const uint8_t *)bytes)[i]) * 0x01000193;
	return hash;
}

static inline uint64_t fnv64(uint64_t hash, const void *bytes, size_t length)
{
	for (size_t i = 0; i < length; i++)
		hash = (hash ^ ((const uint8_t *)bytes)[i]) * 0x100000001b3;
	return hash;
}
