/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Unaligned access to big-endian fields of wire formats, and RFC 1982 serial number arithmetic. */
#pragma once

#include <endian.h>
#include <stdint.h>
#include <string.h>

static inline uint16_t get_be16(const void *bytes)
{
	uint16_t value;

	memcpy(&value, bytes, sizeof(value));
	return be16toh(value);
}

static inline uint32_t get_be24(const void *bytes)
{
	const uint8_t *b = bytes;

	return (uint32_t)b[0] << 16 | (uint32_t)b[1] << 8 | b[2];
}

static inline uint32_t get_be32(const void *bytes)
{
	uint32_t value;

	memcpy(&value, bytes, sizeof(value));
	return be32toh(value);
}

static inline uint64_t get_be64(const void *bytes)
{
	uint64_t value;

	memcpy(&value, bytes, sizeof(value));
	return be64toh(value);
}

static inline void put_be16(void *bytes, uint16_t value)
{
	value = htobe16(value);
	memcpy(bytes, &value, sizeof(value));
}

static inline void put_be24(void *bytes, uint32_t value)
{
	uint8_t *b = bytes;

	b[0] = (uint8_t)(value >> 16);
	b[1] = (uint8_t)(value >> 8);
	b[2] = (uint8_t)value;
}

static inline void put_be32(void *bytes, uint32_t value)
{
	value = htobe32(value);
	memcpy(bytes, &value, sizeof(value));
}

static inline void put_be64(void *bytes, uint64_t value)
{
	value = htobe64(value);
	memcpy(bytes, &value, sizeof(value));
}

/** Return true if a < b in 32-bit serial number arithmetic (RFC 1982; RFC 7143, 4.2.2.1). */
static inline bool serial_less(uint32_t a, uint32_t b)
{
	return (int32_t)(a - b) < 0;
}

/** Return the number of bytes that pad @length to a multiple of four. */
static inline uint32_t pad4(uint32_t length)
{
	return -length & 3U;
}
