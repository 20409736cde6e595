/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Fuzzer for the NBD handshake and request parser. The input is the byte stream from a client.
 * Invariants:
 * - The parser never consumes more bytes than it was given, and its replies fit the output buffer.
 * - Each step makes progress or ends the handshake.
 * - The result does not depend on how the stream is split into chunks.
 * - A request that nbd_request_check() accepts is within the volume.
 */
#include <assert.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "engine/nbd/protocol.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const struct nbd_export volume = {
	.names = { "vol0", "alias", "naa.6001" },
	.name_count = 3,
	.size_bytes = 1 << 20,
	.flags = NBD_FLAG_HAS_FLAGS | NBD_FLAG_SEND_FLUSH | NBD_FLAG_SEND_TRIM,
	.block_min = 512,
	.block_preferred = 4096,
	.block_max = 1 << 16,
};

static void check_request(const uint8_t *in, const struct nbd_handshake *handshake)
{
	struct nbd_request request;

	if (nbd_request_decode(in, &request) < 0 ||
	    nbd_request_check(&request, &volume, handshake) != NBD_OK ||
	    request.command == NBD_COMMAND_FLUSH)
		return;
	assert(request.length > 0 && request.offset < volume.size_bytes);
	assert(request.offset + request.length <= volume.size_bytes);
	assert((request.offset | request.length) % 512 == 0);
	if (request.command == NBD_COMMAND_READ || request.command == NBD_COMMAND_WRITE)
		assert(request.length <= volume.block_max);
}

/** feed_stream - parse the stream in chunks of @chunk_bytes and return a hash of all replies. */
static uint64_t feed_stream(const uint8_t *data, size_t size, size_t chunk_bytes)
{
	struct nbd_handshake handshake = { 0 };
	uint64_t digest = 14695981039346656037u;
	size_t begin = 0, end = 0;

	for (;;) {
		uint8_t out[NBD_OUTPUT_MAX];
		size_t consumed, out_bytes;
		/* Use a copy, so that AddressSanitizer detects over-reads. */
		uint8_t *in = malloc(end - begin + 1);
		enum nbd_step step;

		memcpy(in, data + begin, end - begin);
		step = nbd_handshake_feed(&handshake, &volume, in, end - begin, &consumed, out,
					  &out_bytes);
		free(in);
		assert(consumed <= end - begin && out_bytes <= sizeof(out));
		for (size_t i = 0; i < out_bytes; i++)
			digest = (digest ^ out[i]) * 1099511628211u;
		begin += consumed;
		if (step == NBD_STEP_END)
			return digest ^ 1;
		if (step == NBD_STEP_TRANSMIT)
			break;
		if (step == NBD_STEP_NEXT) {
			assert(consumed > 0);
			continue;
		}
		if (end == size)
			return digest;
		end = size - end > chunk_bytes ? end + chunk_bytes : size;
	}
	for (; begin + NBD_REQUEST_BYTES <= size; begin += NBD_REQUEST_BYTES)
		check_request(data + begin, &handshake);
	return digest ^ 2;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	assert(feed_stream(data, size, 1 << 20) == feed_stream(data, size, size > 4096 ? 509 : 1));
	if (size >= NBD_REQUEST_BYTES)
		check_request(data,
			      &(struct nbd_handshake){ .structured = true, .allocation = true });
	return 0;
}
