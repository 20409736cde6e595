/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* iSNS messages and attributes: internal definitions shared by the isns-*.c files. */
#pragma once

#include "pathd/isns.h"

#define ISNS_HEADER_BYTES 12
#define ISNS_OUTPUT_MAX 2048 /* fits the longest message, a registration with four names */

/** RFC 4171, 4.1.3. */
enum isns_function {
	ISNS_DEV_ATTR_REG = 0x0001,
	ISNS_DEV_ATTR_QRY = 0x0002,
	ISNS_DEV_GET_NEXT = 0x0003,
	ISNS_DEV_DEREG = 0x0004,
	ISNS_SCN_REG = 0x0005,
	ISNS_SCN = 0x0008,
	ISNS_ESI = 0x000d,
	ISNS_RESPONSE = 0x8000, /* ORed with the request's function */
};

#define ISNS_FLAG_REPLACE 0x1000 /* RFC 4171, 5.1.4 */

/** RFC 4171, 6.1. */
enum isns_tag {
	ISNS_TAG_DELIMITER = 0,
	ISNS_TAG_ENTITY = 1,
	ISNS_TAG_PROTOCOL = 2,
	ISNS_TAG_PERIOD = 6,
	ISNS_TAG_ADDRESS = 16,
	ISNS_TAG_PORT = 17,
	ISNS_TAG_SCN_PORT = 23,
	ISNS_TAG_NAME = 32,
	ISNS_TAG_NODE_TYPE = 33,
	ISNS_TAG_SCN_BITMAP = 35,
	ISNS_TAG_GROUP_NAME = 48,
	ISNS_TAG_GROUP_ADDRESS = 49,
	ISNS_TAG_GROUP_PORT = 50,
	ISNS_TAG_GROUP_TAG = 51,
};

/** RFC 4171, 5.4. */
enum isns_status {
	ISNS_STATUS_GOOD = 0,
	ISNS_STATUS_SOURCE_UNKNOWN = 6,
	ISNS_STATUS_UNAUTHORIZED = 8,
	ISNS_STATUS_NO_SUCH_ENTRY = 9,
	ISNS_STATUS_VERSION = 10,
	ISNS_STATUS_INTERNAL_ERROR = 11,
	ISNS_STATUS_NOT_SUPPORTED = 15,
};

/** A growable byte buffer. */
struct isns_buffer {
	uint8_t *bytes; /* owned */
	size_t length;
	size_t size;
};

/** The message that is being received. */
struct isns_message {
	uint16_t function;
	uint16_t transaction;
	unsigned int pdus;          /* number of PDU headers received */
	struct isns_buffer payload; /* of all its PDUs; an attribute may span two */
};

struct isns_wire {
	size_t limit; /* maximum bytes per message */
	uint8_t header[ISNS_HEADER_BYTES];
	size_t header_length;
	size_t payload_left; /* bytes of the current PDU still to receive */
	struct isns_message message;
	unsigned int server_requests;
	bool scn_received;
	size_t output_length;
	size_t output_sent;
	uint8_t output[ISNS_OUTPUT_MAX];
};

/**
 * An attribute. value points into the message. After isns_response_decode(), the length is either 0
 * or valid for the tag.
 */
struct isns_attribute {
	uint32_t tag;
	uint32_t length;
	const uint8_t *value;
};

/** The attributes of a message that have not been read yet. */
struct isns_attributes {
	const uint8_t *bytes;
	size_t length;
};

/** Append bytes to @buffer. Returns 0 or -ENOMEM. */
int isns_buffer_add(struct isns_buffer *buffer, const void *bytes, size_t length,
		    struct fault *fault);

/**
 * isns_wire_receive - process 1 .. isns_wire_want() received bytes.
 *
 * Returns 1 if ->message holds a complete response. The response has at least a status and is valid
 * until the next call. Returns 0 if more bytes are needed, or a negative errno in @fault, after
 * which the caller must close the connection.
 */
int isns_wire_receive(struct isns_wire *wire, const uint8_t *bytes, size_t length,
		      struct fault *fault);

/**
 * Split the response into its key attributes and the operating attributes that follow them. Returns
 * 0, or -EPROTO if any attribute is malformed.
 */
int isns_response_decode(const struct isns_wire *wire, struct isns_attributes *keys,
			 struct isns_attributes *operating, struct fault *fault);

/** Read the next attribute. Returns false at the end. */
bool isns_attribute_next(struct isns_attributes *attributes, struct isns_attribute *out);

/** Find the first attribute with this tag and a non-empty value. */
bool isns_attribute_find(struct isns_attributes attributes, uint32_t tag,
			 struct isns_attribute *out);

/**
 * isns_encode_begin() starts a single-PDU message in the output buffer, and the other functions
 * append attributes to it. A NULL @text encodes the tag without a value.
 */
void isns_encode_begin(struct isns_wire *wire, uint16_t function, uint16_t flags,
		       uint16_t transaction);
void isns_encode_bytes(struct isns_wire *wire, uint32_t tag, const void *value, size_t length);
void isns_encode_text(struct isns_wire *wire, uint32_t tag, const char *text);
void isns_encode_number(struct isns_wire *wire, uint32_t tag, uint32_t number);

/** Format a status, as in "status 8 (source unauthorized)". Returns @text. */
const char *isns_status_format(uint32_t status, char text[64]);
