/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Packet encoding for VICI, strongSwan's control protocol. Source:
 * src/libcharon/plugins/vici/README.md in strongSwan.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#define VICI_LENGTH_BYTES 4   /* length prefix of a packet, not included in the length */
#define VICI_REQUEST_MAX 1024 /* pathd's requests have at most 500 bytes */

enum vici_packet_type {
	VICI_REQUEST = 0,
	VICI_RESPONSE = 1,
	VICI_REGISTER = 3,
	VICI_CONFIRM = 5,
	VICI_EVENT = 7,
};

/**
 * A packet with its length prefix, which every call below keeps up to date. An overflow fails an
 * assertion.
 */
struct vici_packet {
	size_t size;
	uint8_t bytes[VICI_REQUEST_MAX];
};

/** vici_begin - wipe @packet and start a new one. @name is the command or event name. */
void vici_begin(struct vici_packet *packet, enum vici_packet_type type, const char *name);

void vici_open_section(struct vici_packet *packet, const char *name);
void vici_close_section(struct vici_packet *packet);
void vici_put_bytes(struct vici_packet *packet, const char *name, const void *value, size_t size);
void vici_put(struct vici_packet *packet, const char *name, const char *value);

/** vici_put_list - append a list with a single item. */
void vici_put_list(struct vici_packet *packet, const char *name, const char *item);

/**
 * vici_is_success - return true if the packet, given without its length prefix, is a response with
 * success=yes.
 */
bool vici_is_success(const uint8_t *bytes, size_t size);
