/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Fuzzer for iSCSI netlink messages from the kernel, and for the session marker that pathd stores
 * as the interface name and reads back from sysfs. Invariants:
 * - No decoder reads beyond the message.
 * - A decoded PDU is inside the message and has a complete header.
 * - netlink_message_step() always advances, and never beyond the end.
 * - The result code of a reply is never positive.
 * - A valid marker is unchanged by formatting and parsing it again.
 */
#include <assert.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/bytes.h"
#include "kernel/netlink/errors.h"
#include "kernel/netlink/message.h"
#include "kernel/netlink/parameters.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_event(const uint8_t *bytes, size_t length)
{
	struct netlink_event event;

	if (netlink_event_decode(bytes, length, &event, NULL) < 0)
		return;
	assert(netlink_error_find(event.error)->text);
	if (event.kind != NETLINK_EVENT_PDU)
		return;
	assert(event.pdu_length >= 48 && event.pdu_length == 48 + get_be24(event.pdu + 5));
	assert(event.pdu >= bytes && event.pdu + event.pdu_length <= bytes + length);
}

static void check_replies(const uint8_t *bytes, size_t length)
{
	static const enum netlink_command commands[] = {
		NETLINK_CREATE_SESSION, NETLINK_BIND,     NETLINK_SET_PARAMETER,
		NETLINK_START,          NETLINK_SEND_PDU, NETLINK_DESTROY_SESSION,
	};

	for (size_t i = 0; i < ARRAY_SIZE(commands); i++) {
		struct netlink_reply reply;

		if (netlink_reply_decode(bytes, length, commands[i], &reply, NULL) == 0)
			assert(reply.result <= 0);
	}
}

static void check_mark(const uint8_t *data, size_t size)
{
	char *text = malloc(size + 1), again[NETLINK_SESSION_MARK_SIZE];
	struct netlink_session_mark mark, same;

	memcpy(text, data, size);
	text[size] = '\0';
	if (netlink_session_mark_parse(text, &mark)) {
		assert(netlink_session_mark_parse(netlink_session_mark_format(&mark, again),
						  &same));
		assert(iscsi_isid_equal(&mark.isid, &same.isid) && mark.slot == same.slot &&
		       mark.tsih == same.tsih);
	}
	free(text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	size_t at = 0;

	check_mark(data, size);
	while (at < size) {
		const size_t left = size - at;
		/* Use a copy, so that AddressSanitizer detects over-reads. */
		uint8_t *bytes = malloc(left);
		size_t step;

		memcpy(bytes, data + at, left);
		check_event(bytes, left);
		check_replies(bytes, left);
		step = netlink_message_step(bytes, left);
		assert(step > 0 && step <= left);
		free(bytes);
		at += step;
	}
	return 0;
}
