/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Encoding and decoding of iSNS PDUs, messages and attributes, and replies to the server's
 * requests.
 */
#include "isns-wire.h"

#include <errno.h>
#include <stdlib.h>

#include "base/array.h"
#include "base/bytes.h"
#include "base/fault.h"

#define VERSION 1
#define FLAG_CLIENT 0x8000
#define FLAG_AUTHENTICATION 0x2000
#define FLAG_LAST 0x0800
#define FLAG_FIRST 0x0400
#define ECHO_MAX 512 /* fits an ESI: timestamp, entity and portal */

int isns_address_parse(const char *text, struct iscsi_address *out, struct fault *fault)
{
	const char *colon = strrchr(text, ':');
	struct iscsi_address address;

	if (iscsi_address_parse(text, &address, fault) < 0)
		return -EINVAL;
	if (address.has_tag)
		return fault_set(fault, -EINVAL,
				 "an iSNS server must be ADDRESS[:PORT], without a portal "
				 "group tag");
	if (!colon || (text[0] == '[' ? colon[-1] != ']' : colon != strchr(text, ':')))
		address.port = ISNS_PORT_DEFAULT;
	*out = address;
	return 0;
}

const char *isns_status_format(uint32_t status, char text[64])
{
	static const char *const names[] = {
		[1] = "unknown error",
		[2] = "message format error",
		[3] = "invalid registration",
		[5] = "invalid query",
		[6] = "source unknown",
		[7] = "source absent",
		[8] = "source unauthorized",
		[9] = "no such entry",
		[10] = "version not supported",
		[11] = "internal error",
		[12] = "busy",
		[15] = "message not supported",
		[17] = "SCN registration rejected",
	};

	if (status < ARRAY_SIZE(names) && names[status])
		snprintf(text, 64, "status %u (%s)", status, names[status]);
	else
		snprintf(text, 64, "status %u", status);
	return text;
}

int isns_buffer_add(struct isns_buffer *buffer, const void *bytes, size_t length,
		    struct fault *fault)
{
	if (length > buffer->size - buffer->length) {
		const size_t size = 2 * (buffer->length + length);
		uint8_t *grown = realloc(buffer->bytes, size);

		if (!grown)
			return fault_set(fault, -ENOMEM,
					 "cannot buffer the iSNS message: out of memory");
		buffer->bytes = grown;
		buffer->size = size;
	}
	memcpy(buffer->bytes + buffer->length, bytes, length);
	buffer->length += length;
	return 0;
}

/* ---- encoding ---- */

static void append(struct isns_wire *wire, const void *bytes, size_t length)
{
	const size_t padded = length + pad4((uint32_t)length);

	assert(padded <= sizeof(wire->output) - wire->output_length);
	memset(wire->output + wire->output_length, 0, padded);
	if (length > 0)
		memcpy(wire->output + wire->output_length, bytes, length);
	wire->output_length += padded;
	put_be16(wire->output + 4, (uint16_t)(wire->output_length - ISNS_HEADER_BYTES));
}

static void append_number(struct isns_wire *wire, uint32_t number)
{
	uint8_t bytes[4];

	put_be32(bytes, number);
	append(wire, bytes, sizeof(bytes));
}

void isns_encode_begin(struct isns_wire *wire, uint16_t function, uint16_t flags,
		       uint16_t transaction)
{
	memset(wire->output, 0, ISNS_HEADER_BYTES);
	put_be16(wire->output, VERSION);
	put_be16(wire->output + 2, function);
	put_be16(wire->output + 6, FLAG_CLIENT | FLAG_FIRST | FLAG_LAST | flags);
	put_be16(wire->output + 8, transaction);
	wire->output_length = ISNS_HEADER_BYTES;
	wire->output_sent = 0;
}

void isns_encode_bytes(struct isns_wire *wire, uint32_t tag, const void *value, size_t length)
{
	append_number(wire, tag);
	append_number(wire, (uint32_t)length + pad4((uint32_t)length));
	append(wire, value, length);
}

void isns_encode_text(struct isns_wire *wire, uint32_t tag, const char *text)
{
	isns_encode_bytes(wire, tag, text, text ? strlen(text) + 1 : 0);
}

void isns_encode_number(struct isns_wire *wire, uint32_t tag, uint32_t number)
{
	append_number(wire, tag);
	append_number(wire, sizeof(number));
	append_number(wire, number);
}

void isns_wire_output(const struct isns_wire *wire, const uint8_t **bytes, size_t *length)
{
	*bytes = wire->output + wire->output_sent;
	*length = wire->output_length - wire->output_sent;
}

void isns_wire_sent(struct isns_wire *wire, size_t length)
{
	assert(length <= wire->output_length - wire->output_sent);
	wire->output_sent += length;
}

/* ---- attributes ---- */

bool isns_attribute_next(struct isns_attributes *attributes, struct isns_attribute *out)
{
	if (attributes->length < 8 || get_be32(attributes->bytes + 4) > attributes->length - 8)
		return false;
	out->tag = get_be32(attributes->bytes);
	out->length = get_be32(attributes->bytes + 4);
	out->value = attributes->bytes + 8;
	attributes->bytes += 8 + out->length;
	attributes->length -= 8 + out->length;
	return true;
}

bool isns_attribute_find(struct isns_attributes attributes, uint32_t tag,
			 struct isns_attribute *out)
{
	while (isns_attribute_next(&attributes, out))
		if (out->tag == tag && out->length > 0)
			return true;
	return false;
}

static bool is_valid_for_tag(const struct isns_attribute *attribute)
{
	switch (attribute->tag) {
	case ISNS_TAG_ENTITY:
	case ISNS_TAG_NAME:
	case ISNS_TAG_GROUP_NAME:
		return attribute->length <= 256 &&
		       memchr(attribute->value, '\0', attribute->length);
	case ISNS_TAG_ADDRESS:
	case ISNS_TAG_GROUP_ADDRESS:
		return attribute->length == 16;
	case ISNS_TAG_PERIOD:
	case ISNS_TAG_PORT:
	case ISNS_TAG_NODE_TYPE:
	case ISNS_TAG_GROUP_PORT:
	case ISNS_TAG_GROUP_TAG:
		return attribute->length == 4;
	default:
		return true;
	}
}

int isns_response_decode(const struct isns_wire *wire, struct isns_attributes *keys,
			 struct isns_attributes *operating, struct fault *fault)
{
	const struct isns_buffer *payload = &wire->message.payload;
	struct isns_attributes left = { payload->bytes + 4, payload->length - 4 };
	struct isns_attribute attribute;
	bool delimited = false;

	*keys = left;
	*operating = (struct isns_attributes){ 0 };
	while (isns_attribute_next(&left, &attribute)) {
		if (attribute.length % 4 != 0 ||
		    (attribute.length > 0 && !is_valid_for_tag(&attribute)))
			return fault_set(fault, -EPROTO,
					 "the iSNS server sent a malformed attribute %u of %u "
					 "bytes",
					 attribute.tag, attribute.length);
		if (attribute.tag == ISNS_TAG_DELIMITER && !delimited) {
			delimited = true;
			keys->length -= left.length;
			*operating = left;
		}
	}
	if (left.length > 0)
		return fault_set(fault, -EPROTO,
				 "the iSNS server's response has a truncated attribute");
	return 0;
}

/* ---- receiving ---- */

size_t isns_wire_want(const struct isns_wire *wire)
{
	if (wire->output_sent < wire->output_length)
		return 0;
	return wire->header_length < ISNS_HEADER_BYTES ? ISNS_HEADER_BYTES - wire->header_length
						       : wire->payload_left;
}

/* The client and server flags are not checked, because isnsd sets the client flag in its SCNs. */
static int on_header(struct isns_wire *wire, struct fault *fault)
{
	struct isns_message *message = &wire->message;
	const uint16_t function = get_be16(wire->header + 2);
	const uint16_t length = get_be16(wire->header + 4);
	const uint16_t transaction = get_be16(wire->header + 8);
	const uint16_t sequence = get_be16(wire->header + 10);

	if (get_be16(wire->header) != VERSION)
		return fault_set(fault, -EPROTONOSUPPORT,
				 "the iSNS server uses version %u; only version %d is supported",
				 get_be16(wire->header), VERSION);
	if (get_be16(wire->header + 6) & FLAG_AUTHENTICATION)
		return fault_set(fault, -EPROTO,
				 "the iSNS server sent an authenticated message, which pathd does "
				 "not support");
	if (message->pdus == 0) {
		message->function = function;
		message->transaction = transaction;
		message->payload.length = 0;
	}
	if (function != message->function || transaction != message->transaction ||
	    sequence != message->pdus)
		return fault_set(fault, -EPROTO,
				 "the iSNS server sent PDU %u of transaction %u; expected PDU %u "
				 "of transaction %u",
				 sequence, transaction, message->pdus, message->transaction);
	if (message->pdus++ == ISNS_PDUS_MAX || length > wire->limit - message->payload.length)
		return fault_set(fault, -EFBIG,
				 "the iSNS server's message exceeds %zu bytes or %d PDUs",
				 wire->limit, ISNS_PDUS_MAX);
	wire->payload_left = length;
	return 0;
}

/*
 * Reply to an SCN or ESI. The changes in an SCN are not parsed, because the caller queries the
 * server again. RFC 4171, 5.7.5.8 and 5.7.5.13.
 */
static int reply_to_request(struct isns_wire *wire, struct fault *fault)
{
	const struct isns_message *message = &wire->message;
	struct isns_attributes attributes = { message->payload.bytes, message->payload.length };
	const bool known = message->function == ISNS_SCN || message->function == ISNS_ESI;
	struct isns_attribute first;

	if (wire->server_requests++ == ISNS_SERVER_REQUESTS_MAX)
		return fault_set(fault, -EFBIG, "the iSNS server sent more than %d requests",
				 ISNS_SERVER_REQUESTS_MAX);
	isns_encode_begin(wire, message->function | ISNS_RESPONSE, 0, message->transaction);
	append_number(wire, known ? ISNS_STATUS_GOOD : ISNS_STATUS_NOT_SUPPORTED);
	if (message->function == ISNS_ESI && attributes.length <= ECHO_MAX)
		append(wire, attributes.bytes, attributes.length);
	if (message->function != ISNS_SCN)
		return 0;
	wire->scn_received = true;
	if (isns_attribute_next(&attributes, &first) && first.length <= ECHO_MAX)
		isns_encode_bytes(wire, first.tag, first.value, first.length);
	return 0;
}

int isns_wire_receive(struct isns_wire *wire, const uint8_t *bytes, size_t length,
		      struct fault *fault)
{
	int code = 0;

	assert(length > 0 && length <= isns_wire_want(wire));
	if (wire->header_length < ISNS_HEADER_BYTES) {
		memcpy(wire->header + wire->header_length, bytes, length);
		wire->header_length += length;
		if (wire->header_length < ISNS_HEADER_BYTES)
			return 0;
		code = on_header(wire, fault);
	} else {
		code = isns_buffer_add(&wire->message.payload, bytes, length, fault);
		wire->payload_left -= length;
	}
	if (code < 0 || wire->payload_left > 0)
		return code;
	wire->header_length = 0;
	if (!(get_be16(wire->header + 6) & FLAG_LAST))
		return 0;
	wire->message.pdus = 0;
	if (!(wire->message.function & ISNS_RESPONSE))
		return reply_to_request(wire, fault);
	if (wire->message.payload.length < 4)
		return fault_set(fault, -EPROTO, "the iSNS server's response has no status");
	return 1;
}

bool isns_wire_take_scn(struct isns_wire *wire)
{
	const bool changed = wire->scn_received;

	wire->scn_received = false;
	return changed;
}

/* ---- listener ---- */

struct isns_wire *isns_listener_new(void)
{
	struct isns_wire *wire = calloc(1, sizeof(*wire));

	if (wire)
		wire->limit = ISNS_REQUEST_BYTES_MAX;
	return wire;
}

void isns_listener_free(struct isns_wire *wire)
{
	if (wire)
		free(wire->message.payload.bytes);
	free(wire);
}

int isns_listener_receive(struct isns_wire *wire, const uint8_t *bytes, size_t length,
			  struct fault *fault)
{
	const int code = isns_wire_receive(wire, bytes, length, fault);

	return code > 0 ? fault_set(fault, -EPROTO, "the iSNS server sent an unsolicited response")
			: code;
}
