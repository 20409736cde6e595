/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The subset of RFC 7143 and SPC/SBC wire formats that the null target uses. It deliberately shares
 * no code with pathd: a test peer with the same decoder would have the same bugs.
 */
#pragma once

#include <stdint.h>
#include <string.h>

#define BHS_BYTES 48
#define UNUSED_TAG 0xffffffffu

/* RFC 7143, 11.2.1.2: opcodes. */
enum opcode {
	NOP_OUT = 0x00,
	SCSI_COMMAND = 0x01,
	TASK_REQUEST = 0x02,
	LOGIN_REQUEST = 0x03,
	TEXT_REQUEST = 0x04,
	DATA_OUT = 0x05,
	LOGOUT_REQUEST = 0x06,
	NOP_IN = 0x20,
	SCSI_RESPONSE = 0x21,
	TASK_RESPONSE = 0x22,
	LOGIN_RESPONSE = 0x23,
	TEXT_RESPONSE = 0x24,
	DATA_IN = 0x25,
	LOGOUT_RESPONSE = 0x26,
	READY_TO_TRANSFER = 0x31,
	REJECT = 0x3f,
};

/* Byte offsets in the basic header segment that most PDUs share. */
enum offset {
	AT_FLAGS = 1,
	AT_AHS_WORDS = 4,
	AT_DATA_LENGTH = 5,
	AT_LUN = 8,
	AT_ITT = 16,
	AT_TTT = 20,
	AT_CMD_SN = 24,      /* requests */
	AT_EXP_STAT_SN = 28, /* requests */
	AT_STAT_SN = 24,     /* responses */
	AT_EXP_CMD_SN = 28,  /* responses */
	AT_MAX_CMD_SN = 32,  /* responses */
	AT_CDB = 32,
};

#define FLAG_IMMEDIATE 0x40 /* byte 0 */
#define FLAG_FINAL 0x80     /* byte 1 */
#define FLAG_CONTINUE 0x40  /* byte 1 of login and text */
#define FLAG_READ 0x40      /* byte 1 of a SCSI command */
#define FLAG_WRITE 0x20     /* byte 1 of a SCSI command */

static inline uint16_t get16(const uint8_t *p)
{
	return (uint16_t)(p[0] << 8 | p[1]);
}

static inline uint32_t get24(const uint8_t *p)
{
	return (uint32_t)p[0] << 16 | (uint32_t)p[1] << 8 | p[2];
}

static inline uint32_t get32(const uint8_t *p)
{
	uint32_t value;

	memcpy(&value, p, 4);
	return __builtin_bswap32(value);
}

static inline uint64_t get64(const uint8_t *p)
{
	return (uint64_t)get32(p) << 32 | get32(p + 4);
}

static inline void put16(uint8_t *p, uint32_t value)
{
	p[0] = (uint8_t)(value >> 8);
	p[1] = (uint8_t)value;
}

static inline void put24(uint8_t *p, uint32_t value)
{
	p[0] = (uint8_t)(value >> 16);
	put16(p + 1, value);
}

static inline void put32(uint8_t *p, uint32_t value)
{
	value = __builtin_bswap32(value);
	memcpy(p, &value, 4);
}

static inline void put64(uint8_t *p, uint64_t value)
{
	put32(p, (uint32_t)(value >> 32));
	put32(p + 4, (uint32_t)value);
}

/** serial_before - check whether @a precedes @b in serial number arithmetic (RFC 1982). */
static inline int serial_before(uint32_t a, uint32_t b)
{
	return (int32_t)(a - b) < 0;
}

static inline uint32_t padded(uint32_t bytes)
{
	return (bytes + 3) & ~3u;
}
