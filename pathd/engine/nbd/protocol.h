/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Encoder and decoder for the server side of the NBD protocol: the fixed newstyle handshake,
 * requests, and simple and structured replies. It does no I/O and allocates no memory.
 * Source: the NBD protocol description, doc/proto.md of github.com/NetworkBlockDevice/nbd.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#define NBD_HELLO_BYTES 18
#define NBD_REQUEST_BYTES 28
#define NBD_SIMPLE_REPLY_BYTES 16
#define NBD_CHUNK_BYTES 20             /* header of a structured reply chunk */
#define NBD_CHUNK_OFFSET_BYTES 8       /* offset field before a read chunk's data */
#define NBD_REPLY_HEADER_MAX 32        /* fits the output of any reply encoder */
#define NBD_PAYLOAD_MAX (32u << 20)    /* the maximum that clients assume by default */
#define NBD_OPTION_DATA_MAX 8192       /* our limit: names are shorter than 4096 */
#define NBD_OPTION_SKIP_MAX (1u << 20) /* our limit: longer options close the connection */
#define NBD_OPTIONS_MAX 64             /* our limit: a client that sends more is looping */
#define NBD_OUTPUT_MAX 2048            /* fits the output of one nbd_handshake_feed() */
#define NBD_NAMES_MAX 3
#define NBD_ALLOCATION_ID 1 /* our ID for the metadata context base:allocation */

/** Transmission flags of an export. */
enum nbd_transmission_flag {
	NBD_FLAG_HAS_FLAGS = 1 << 0,
	NBD_FLAG_READ_ONLY = 1 << 1,
	NBD_FLAG_SEND_FLUSH = 1 << 2,
	NBD_FLAG_SEND_FUA = 1 << 3,
	NBD_FLAG_SEND_TRIM = 1 << 5,
	NBD_FLAG_SEND_WRITE_ZEROES = 1 << 6,
	/* added by the handshake if structured replies were negotiated */
	NBD_FLAG_SEND_DF = 1 << 7,
	NBD_FLAG_CAN_MULTI_CONN = 1 << 8,
	NBD_FLAG_SEND_FAST_ZERO = 1 << 11,
};

enum nbd_command {
	NBD_COMMAND_READ = 0,
	NBD_COMMAND_WRITE = 1,
	NBD_COMMAND_DISCONNECT = 2,
	NBD_COMMAND_FLUSH = 3,
	NBD_COMMAND_TRIM = 4,
	NBD_COMMAND_CACHE = 5,
	NBD_COMMAND_WRITE_ZEROES = 6,
	NBD_COMMAND_BLOCK_STATUS = 7,
};

enum nbd_command_flag {
	NBD_COMMAND_FUA = 1 << 0,
	NBD_COMMAND_NO_HOLE = 1 << 1,
	NBD_COMMAND_DF = 1 << 2,
	NBD_COMMAND_REQ_ONE = 1 << 3,
	NBD_COMMAND_FAST_ZERO = 1 << 4,
};

/**
 * Error numbers on the wire. NBD defines them itself, although they resemble Linux errno values.
 */
enum nbd_error {
	NBD_OK = 0,
	NBD_EPERM = 1,
	NBD_EIO = 5,
	NBD_ENOMEM = 12,
	NBD_EINVAL = 22,
	NBD_ENOSPC = 28,
	NBD_EOVERFLOW = 75,
	NBD_ENOTSUP = 95,
	NBD_ESHUTDOWN = 108,
};

/** An export. Each socket serves one volume under several names. */
struct nbd_export {
	const char *names[NBD_NAMES_MAX]; /* [0] is reported; "" is also accepted */
	size_t name_count;                /* 1 .. NBD_NAMES_MAX */
	uint64_t size_bytes;
	uint16_t flags;     /* NBD_FLAG_*, without SEND_DF */
	uint32_t block_min; /* bytes; powers of two, min <= preferred <= max */
	uint32_t block_preferred;
	uint32_t block_max; /* largest payload; <= NBD_PAYLOAD_MAX */
};

enum nbd_handshake_state {
	NBD_HANDSHAKE_CLIENT_FLAGS, /* expecting the client's first 4 bytes */
	NBD_HANDSHAKE_OPTION,
	NBD_HANDSHAKE_SKIP, /* discarding the data of an oversized option */
	NBD_HANDSHAKE_DONE,
};

/** Handshake state. Zero it before use; there is nothing to free. */
struct nbd_handshake {
	enum nbd_handshake_state state;
	const char *reject_reason; /* why the client is rejected, under 200 bytes; NULL: accept */
	bool no_zeroes;            /* omit the padding after the EXPORT_NAME reply */
	bool structured;           /* negotiated: read replies use chunks */
	bool allocation;           /* negotiated: the metadata context base:allocation */
	unsigned int options;      /* number of options received */
	uint32_t skip_bytes;       /* valid in SKIP */
};

/** What the caller does next. */
enum nbd_step {
	NBD_STEP_MORE,     /* read more, and pass the unconsumed bytes again */
	NBD_STEP_NEXT,     /* send @out, then feed the remaining input */
	NBD_STEP_TRANSMIT, /* send @out; the transmission phase begins */
	NBD_STEP_END,      /* send @out, then close: abort, protocol error or refused EXPORT_NAME */
};

/** Encode the server's 18-byte greeting. */
void nbd_hello_encode(uint8_t out[NBD_HELLO_BYTES]);

/**
 * nbd_handshake_feed - process at most one handshake message from the client.
 * @consumed: set to the number of bytes of @in that were consumed
 * @out: buffer of NBD_OUTPUT_MAX bytes for the reply
 * @out_bytes: set to the number of bytes to send
 *
 * Never blocks, allocates or fails; a protocol error returns NBD_STEP_END. Always makes progress if
 * @in holds at least NBD_OPTION_DATA_MAX + 16 bytes.
 */
enum nbd_step nbd_handshake_feed(struct nbd_handshake *handshake, const struct nbd_export *export,
				 const uint8_t *in, size_t in_bytes, size_t *consumed,
				 uint8_t out[NBD_OUTPUT_MAX], size_t *out_bytes);

struct nbd_request {
	uint16_t flags;   /* NBD_COMMAND_* flags */
	uint16_t command; /* unchecked; unknown commands get NBD_EINVAL */
	uint64_t cookie;
	uint64_t offset; /* bytes */
	uint32_t length; /* bytes */
};

/**
 * Decode a request. Returns 0, or -EPROTO for a bad magic number, which makes the stream unusable.
 */
int nbd_request_decode(const uint8_t in[NBD_REQUEST_BYTES], struct nbd_request *out);

/**
 * nbd_request_check - check whether @request is valid for @export.
 * @handshake: the DF flag and NBD_CMD_BLOCK_STATUS are valid only if they were negotiated
 *
 * Returns NBD_OK or the error to reply with. A write's payload follows its request in both cases.
 */
enum nbd_error nbd_request_check(const struct nbd_request *request, const struct nbd_export *export,
				 const struct nbd_handshake *handshake);

/** Convert 0 or a positive errno to an NBD error. Errors without an equivalent become NBD_EIO. */
enum nbd_error nbd_error_from_errno(int error);

/** Encode a simple reply. Returns NBD_SIMPLE_REPLY_BYTES. */
size_t nbd_simple_reply_encode(uint8_t out[NBD_REPLY_HEADER_MAX], uint64_t cookie,
			       enum nbd_error error);

/** Encode the header of the single chunk for a successful read. @length data bytes must follow. */
size_t nbd_read_chunk_encode(uint8_t out[NBD_REPLY_HEADER_MAX], uint64_t cookie, uint64_t offset,
			     uint32_t length);

/** Encode the single chunk of a block status reply: one extent, which is data or a zeroed hole. */
size_t nbd_extent_chunk_encode(uint8_t out[NBD_REPLY_HEADER_MAX], uint64_t cookie, uint32_t length,
			       bool zero);

/** Encode the single chunk for a failed read. */
size_t nbd_error_chunk_encode(uint8_t out[NBD_REPLY_HEADER_MAX], uint64_t cookie,
			      enum nbd_error error);
