/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * iSCSI header and data digests: CRC32C (polynomial 0x1EDC6F41, reflected).
 * Source: RFC 7143, 13.1 (digests), 7.8 (digest errors), and its Appendix A (test vectors).
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#define ISCSI_DIGEST_BYTES 4

/**
 * Initial value of a running digest. Pass the data to iscsi_digest_extend() in pieces of any size,
 * then call iscsi_digest_put() or iscsi_digest_matches().
 */
#define ISCSI_DIGEST_BEGIN 0xffffffffU

/** Extend a running digest by @length bytes. @length may be 0. */
uint32_t iscsi_digest_extend(uint32_t running, const void *bytes, size_t length);

/** Extend a running digest by @count (0 .. 3) zero bytes of padding. */
uint32_t iscsi_digest_pad(uint32_t running, uint32_t count);

/** Finalize the digest and store its four bytes at @wire, least significant byte first. */
static inline void iscsi_digest_put(uint8_t *wire, uint32_t running)
{
	const uint32_t digest = ~running;

	wire[0] = (uint8_t)digest;
	wire[1] = (uint8_t)(digest >> 8);
	wire[2] = (uint8_t)(digest >> 16);
	wire[3] = (uint8_t)(digest >> 24);
}

/** Return true if the four received bytes at @wire match the running digest. */
static inline bool iscsi_digest_matches(const uint8_t *wire, uint32_t running)
{
	const uint32_t digest = (uint32_t)wire[0] | (uint32_t)wire[1] << 8 |
				(uint32_t)wire[2] << 16 | (uint32_t)wire[3] << 24;

	return digest == ~running;
}
