/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Fuzzer for iSCSI text keys from a malicious peer. Every key=value pair must be inside the buffer
 * and have a key of valid length, and a parsed value must be unchanged by writing and parsing it
 * again. The values are also passed to the name and address parsers, with similar checks.
 */
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "base/fault.h"

#include "pathd/iscsi-name.h"
#include "pathd/iscsi-text.h"

#define MUST(condition)           \
	do {                      \
		if (!(condition)) \
			abort();  \
	} while (0)

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_value(const struct iscsi_text_pair *pair)
{
	char bytes[ISCSI_KEY_MAX + sizeof("=ResponseFence")];
	struct iscsi_text_writer writer = { .bytes = bytes, .size = sizeof(bytes) };
	struct fault fault = { 0 };
	uint32_t value;
	uint32_t again;

	if (pair->known->type == ISCSI_KEY_TEXT)
		return;
	if (iscsi_key_read(pair->known, pair->value, &value, &fault) < 0) {
		MUST(fault.code < 0 && fault.text[0]);
		return;
	}
	MUST(iscsi_key_write(&writer, pair->known, value, NULL) == 0);
	MUST(iscsi_key_read(pair->known, bytes + pair->key_length + 1, &again, NULL) == 0);
	MUST(again == value);
	MUST(iscsi_key_response_is_valid(pair->known, value, value));
}

static void check_names(const char *value)
{
	char text[ISCSI_ADDRESS_TEXT_SIZE];
	char name[ISCSI_NAME_SIZE];
	struct iscsi_address address;
	struct iscsi_address again;

	if (iscsi_address_parse(value, &address, NULL) == 0) {
		MUST(address.port > 0);
		MUST(iscsi_address_parse(iscsi_address_format(&address, true, text), &again,
					 NULL) == 0);
		MUST(iscsi_address_equal(&address, &again));
		MUST(address.has_tag == again.has_tag && address.tag == again.tag);
	}
	if (iscsi_name_normalize(value, name, NULL) == 0)
		MUST(iscsi_name_check(name, NULL) == 0 && strlen(name) == strlen(value));
	iscsi_name_of_host(value, 1, name);
	MUST(iscsi_name_check(name, NULL) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	/* Use a copy of the exact size, so that AddressSanitizer detects over-reads. */
	char *bytes = malloc(size ? size : 1);
	struct iscsi_text_reader reader = { .bytes = bytes, .length = size };
	struct iscsi_text_pair pair;
	int result;

	MUST(bytes);
	memcpy(bytes, data, size);
	while ((result = iscsi_text_next(&reader, &pair, NULL)) > 0) {
		MUST(pair.key_length >= 1 && pair.key_length <= ISCSI_KEY_MAX);
		MUST(pair.key >= bytes && pair.value + pair.value_length < bytes + size);
		MUST(strlen(pair.value) == pair.value_length);
		MUST(pair.key + pair.key_length + 1 == pair.value);
		if (pair.known)
			check_value(&pair);
		check_names(pair.value);
	}
	MUST(result == 0 ? reader.offset == size : reader.offset < size);
	free(bytes);
	return 0;
}
