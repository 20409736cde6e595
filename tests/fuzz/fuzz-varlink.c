/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Fuzzer for Varlink input: message framing, the JSON of a call, its validation against the
 * interface, and the parser for interface descriptions. Invariants:
 * - The messages do not depend on how the stream is split into chunks.
 * - An accepted call is accepted again after it has been serialized.
 * - Every validation error has a reason.
 */
#include <assert.h>
#include <json-c/json.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "control/interface.h"
#include "control/varlink-codec.h"
#include "control/varlink-idl.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

struct digest {
	size_t messages;
	size_t bytes;
	size_t accepted;
};

static void check_call(const struct idl *idl, const struct varlink_call *call)
{
	const struct idl_method *method = idl_method_find(idl, varlink_call_name(call));
	struct idl_violation violation;

	assert(call->method && call->interface_length < strlen(call->method));
	if (!method || !varlink_call_interface_is(call, idl_name(idl)))
		return;
	if (idl_check(&method->in, call->parameters, &violation) < 0)
		assert(*violation.reason); /* the parameter name may be empty */
}

static void check_message(const struct idl *idl, const char *message, size_t length,
			  struct digest *digest)
{
	struct varlink_call call = { 0 };
	struct varlink_call again = { 0 };
	struct fault fault = { 0 };
	const char *text;
	size_t text_length;

	assert(strlen(message) == length && length < VARLINK_MESSAGE_MAX);
	digest->messages++;
	digest->bytes += length;
	if (varlink_call_parse(message, length, &call, &fault) < 0) {
		assert(fault.code < 0 && *fault.text && !call.message);
		return;
	}
	digest->accepted++;
	check_call(idl, &call);
	text = json_object_to_json_string_length(call.message, JSON_C_TO_STRING_PLAIN,
						 &text_length);
	if (text_length < VARLINK_MESSAGE_MAX) {
		assert(varlink_call_parse(text, text_length, &again, &fault) == 0);
		assert(again.more == call.more && again.oneway == call.oneway);
		varlink_call_free(&again);
	}
	varlink_call_free(&call);
}

/* Parse @data in chunks of at most @step bytes and return the totals. */
static struct digest feed(const struct idl *idl, const uint8_t *data, size_t size, size_t step)
{
	struct varlink_input input = { 0 };
	struct digest digest = { 0 };
	struct fault fault = { 0 };

	while (size > 0) {
		const char *message;
		size_t length;
		size_t space;
		char *buffer = varlink_input_space(&input, &space, &fault);

		if (!buffer)
			break;
		space = space < step ? space : step;
		space = space < size ? space : size;
		memcpy(buffer, data, space);
		varlink_input_added(&input, space);
		data += space;
		size -= space;
		while (varlink_input_next(&input, &message, &length))
			check_message(idl, message, length, &digest);
	}
	varlink_input_free(&input);
	return digest;
}

static void check_description(const uint8_t *data, size_t size)
{
	char *text = malloc(size + 1);
	struct fault fault = { 0 };
	struct idl *idl = NULL;

	memcpy(text, data, size);
	text[size] = '\0';
	if (idl_parse(text, &idl, &fault) < 0)
		assert(!idl && *fault.text);
	else
		assert(idl_name(idl));
	idl_free(idl);
	free(text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static struct idl *idl;
	struct digest whole;
	struct digest pieces;

	if (!idl)
		assert(idl_parse(interface_text, &idl, NULL) == 0);
	whole = feed(idl, data, size, SIZE_MAX);
	pieces = feed(idl, data, size, 7);
	assert(whole.messages == pieces.messages && whole.bytes == pieces.bytes &&
	       whole.accepted == pieces.accepted);
	check_description(data, size);
	return 0;
}
