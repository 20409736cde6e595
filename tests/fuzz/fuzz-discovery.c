/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Fuzzer for SendTargets discovery with arbitrary responses from the target. The initiator must
 * send only valid requests, and the resulting list must contain only valid records.
 *
 * The first input byte is the size of the chunks in which data is received. Each following PDU
 * consists of opcode, flags, data length (2 bytes), a byte that corrupts the header, and data.
 */
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/bytes.h"
#include "base/fault.h"

#include "pathd/iscsi-discovery.h"
#include "pathd/iscsi-pdu.h"

#define MUST(condition)           \
	do {                      \
		if (!(condition)) \
			abort();  \
	} while (0)
#define PDU_HEADER 5

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void consume_request(struct iscsi_discovery *discovery, uint8_t header[ISCSI_BHS_BYTES])
{
	const uint8_t *bytes;
	size_t length;

	iscsi_discovery_output(discovery, &bytes, &length);
	MUST(length >= ISCSI_BHS_BYTES && length % 4 == 0 && length <= ISCSI_BHS_BYTES + 16);
	MUST(iscsi_discovery_want(discovery) == 0);
	memcpy(header, bytes, ISCSI_BHS_BYTES);
	iscsi_discovery_sent(discovery, length);
}

static int feed_response(struct iscsi_discovery *discovery, const uint8_t *bytes, size_t size,
			 size_t chunk_bytes, struct fault *fault)
{
	size_t done = 0;
	int result = ISCSI_DISCOVERY_WAIT;

	while (done < size && result == ISCSI_DISCOVERY_WAIT &&
	       iscsi_discovery_want(discovery) > 0) {
		size_t length = MIN_OF(size - done, chunk_bytes);

		length = MIN_OF(length, iscsi_discovery_want(discovery));
		result = iscsi_discovery_receive(discovery, bytes + done, length, 1, fault);
		done += length;
	}
	return result;
}

static void check_list(const struct iscsi_discovery *discovery)
{
	const struct iscsi_discovery_summary *summary = iscsi_discovery_summary(discovery);
	struct iscsi_discovery_record record;
	size_t records = 0;
	size_t cursor = 0;

	while (iscsi_discovery_next(discovery, &cursor, &record)) {
		char folded[ISCSI_NAME_SIZE];

		MUST(iscsi_name_normalize(record.raw_name, folded, NULL) == 0 &&
		     strcmp(folded, record.target_name) == 0);
		MUST(record.address.host[0] && record.address.port > 0);
		records++;
	}
	MUST(records == summary->records);
	MUST(summary->dropped > 0 ? summary->first_dropped[0] : records >= summary->targets);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static uint8_t pdu[ISCSI_BHS_BYTES + 65536 + 4];
	const struct iscsi_discovery_config config = {
		.portal = { .host = "10.0.0.7", .port = 3260 },
		.response_timeout_ms = 5000,
		.total_timeout_ms = 20000,
	};
	const struct iscsi_negotiated negotiated = {
		.parameters = { .max_recv_data_segment_length = 32768 },
		.numbers = { .cmd_sn = 1, .exp_cmd_sn = 1, .max_cmd_sn = 2, .exp_stat_sn = 1 },
	};
	struct iscsi_discovery *discovery;
	uint8_t request[ISCSI_BHS_BYTES];
	struct fault fault = { 0 };
	size_t chunk_bytes;
	int result;

	if (size < 1)
		return 0;
	chunk_bytes = data[0] ? data[0] : sizeof(pdu);
	data++;
	size--;
	discovery = iscsi_discovery_new();
	MUST(discovery);
	result = iscsi_discovery_start(discovery, &config, &negotiated, 0, &fault);
	while ((result == ISCSI_DISCOVERY_SEND || result == ISCSI_DISCOVERY_WAIT) &&
	       size >= PDU_HEADER) {
		const size_t length = MIN_OF((size_t)get_be16(data + 2), size - PDU_HEADER);

		if (result == ISCSI_DISCOVERY_SEND)
			consume_request(discovery, request);
		memset(pdu, 0, ISCSI_BHS_BYTES);
		pdu[0] = data[0];
		pdu[1] = data[1];
		put_be24(pdu + 5, (uint32_t)length);
		memcpy(pdu + 16, request + 16, 4);
		put_be32(pdu + 20, data[1] & 0x80 ? ISCSI_TAG_NONE : 5);
		if (data[4])
			pdu[data[4] % ISCSI_BHS_BYTES] ^= data[4];
		memcpy(pdu + ISCSI_BHS_BYTES, data + PDU_HEADER, length);
		memset(pdu + ISCSI_BHS_BYTES + length, 0, 4);
		result = feed_response(discovery, pdu,
				       ISCSI_BHS_BYTES + length + pad4((uint32_t)length),
				       chunk_bytes, &fault);
		data += PDU_HEADER + length;
		size -= PDU_HEADER + length;
	}
	if (result == ISCSI_DISCOVERY_FINISH)
		check_list(discovery);
	if (result < 0)
		MUST(fault.code == result && fault.text[0] && iscsi_discovery_want(discovery) == 0);
	iscsi_discovery_free(discovery);
	return 0;
}
