/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "vici.h"

#include <assert.h>
#include <string.h>

#include "base/bytes.h"

enum element {
	SECTION_START = 1,
	SECTION_END = 2,
	KEY_VALUE = 3,
	LIST_START = 4,
	LIST_ITEM = 5,
	LIST_END = 6,
};

static void append(struct vici_packet *packet, const void *bytes, size_t size)
{
	assert(size <= sizeof(packet->bytes) - packet->size);
	memcpy(packet->bytes + packet->size, bytes, size);
	packet->size += size;
	put_be32(packet->bytes, (uint32_t)(packet->size - VICI_LENGTH_BYTES));
}

static void append_byte(struct vici_packet *packet, uint8_t byte)
{
	append(packet, &byte, 1);
}

static void append_named(struct vici_packet *packet, uint8_t type, const char *name)
{
	append_byte(packet, type);
	append_byte(packet, (uint8_t)strlen(name));
	append(packet, name, strlen(name));
}

static void append_value(struct vici_packet *packet, const void *value, size_t size)
{
	uint8_t length[2];

	put_be16(length, (uint16_t)size);
	append(packet, length, sizeof(length));
	append(packet, value, size);
}

void vici_begin(struct vici_packet *packet, enum vici_packet_type type, const char *name)
{
	explicit_bzero(packet, sizeof(*packet));
	packet->size = VICI_LENGTH_BYTES;
	append_named(packet, (uint8_t)type, name);
}

void vici_open_section(struct vici_packet *packet, const char *name)
{
	append_named(packet, SECTION_START, name);
}

void vici_close_section(struct vici_packet *packet)
{
	append_byte(packet, SECTION_END);
}

void vici_put_bytes(struct vici_packet *packet, const char *name, const void *value, size_t size)
{
	append_named(packet, KEY_VALUE, name);
	append_value(packet, value, size);
}

void vici_put(struct vici_packet *packet, const char *name, const char *value)
{
	vici_put_bytes(packet, name, value, strlen(value));
}

void vici_put_list(struct vici_packet *packet, const char *name, const char *item)
{
	append_named(packet, LIST_START, name);
	append_byte(packet, LIST_ITEM);
	append_value(packet, item, strlen(item));
	append_byte(packet, LIST_END);
}

/*
 * Searches for the encoded success=yes pair. Nothing else in a response is needed, so it is not
 * parsed.
 */
bool vici_is_success(const uint8_t *bytes, size_t size)
{
	static const char success[] = "\3\7success\0\3yes";

	return size > 0 && bytes[0] == VICI_RESPONSE &&
	       memmem(bytes, size, success, sizeof(success) - 1);
}
