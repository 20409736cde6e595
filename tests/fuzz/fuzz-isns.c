/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Fuzzer for the iSNS client. The first input byte selects the receiver (query or SCN listener),
 * its options and the chunk size. The rest is the data from the iSNS server. The client must send
 * only complete PDUs, and the target list must contain only names and addresses that pass the same
 * checks as user input.
 */
#include <assert.h>
#include <string.h>

#include "base/array.h"
#include "base/bytes.h"
#include "base/fault.h"

#include "pathd/iscsi-discovery.h"
#include "pathd/isns.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void send_output(struct isns_wire *wire)
{
	const uint8_t *bytes;
	size_t length;

	isns_wire_output(wire, &bytes, &length);
	assert(length == 0 || (length % 4 == 0 && length == 12U + get_be16(bytes + 4)));
	isns_wire_sent(wire, length);
	assert(isns_wire_want(wire) > 0);
}

static void check_list(struct iscsi_discovery *found)
{
	struct iscsi_discovery_record record;
	size_t cursor = 0;
	size_t count = 0;

	while (iscsi_discovery_next(found, &cursor, &record)) {
		char text[ISCSI_ADDRESS_TEXT_SIZE];
		char folded[ISCSI_NAME_SIZE];
		struct iscsi_address again;

		assert(iscsi_name_normalize(record.raw_name, folded, NULL) == 0);
		assert(iscsi_address_parse(iscsi_address_format(&record.address, true, text),
					   &again, NULL) == 0);
		assert(again.has_tag && iscsi_address_equal(&again, &record.address));
		count++;
	}
	assert(count == iscsi_discovery_summary(found)->records);
	assert(count <= ISNS_PORTALS_MAX * iscsi_discovery_summary(found)->targets);
	iscsi_discovery_free(found);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const uint8_t how = size > 0 ? data[0] : 0;
	const struct isns_query_config config = {
		.name = "iqn.2026-01.org.example:host",
		.port = how & 2 ? 0 : 4000,
		.registered = how & 4,
	};
	const size_t chunk_bytes = how >> 4 ? how >> 4 : SIZE_MAX;
	struct isns_query *query = how & 1 ? NULL : isns_query_new(&config);
	struct isns_wire *wire = query ? isns_query_wire(query) : isns_listener_new();
	struct fault fault = { 0 };
	int result = 0;

	for (size_t at = 1, length; at < size && result >= 0 && result != ISNS_QUERY_FINISH;
	     at += length) {
		send_output(wire);
		length = MIN_OF(size - at, chunk_bytes);
		length = MIN_OF(length, isns_wire_want(wire));
		result = query ? isns_query_receive(query, data + at, length, &fault)
			       : isns_listener_receive(wire, data + at, length, &fault);
	}
	assert(fault.code == (result < 0 ? result : 0));
	if (result == ISNS_QUERY_FINISH)
		check_list(isns_query_take_targets(query));
	if (query)
		isns_query_free(query);
	else
		isns_listener_free(wire);
	return 0;
}
