/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Zero-copy receive: large Data-In segments are read directly into the task's buffers. */
#include <assert.h>

#include "session-state.h"

size_t iscsi_session_direct(const struct iscsi_session *session, struct iovec *iov, size_t max,
			    size_t *bytes)
{
	const struct input *input = &session->input;
	const struct slot *slot = input->slot;
	struct cursor cursor;
	uint32_t left = input->data_left;
	size_t count = 0;

	*bytes = 0;
	if (session->state == SESSION_FAILED || session->pending || input->phase != INPUT_DATA ||
	    !slot || left < ISCSI_DIRECT_BYTES_MIN)
		return 0;
	cursor = slot->transfer.cursor;
	if (slot->buffers.count == 1)
		cursor.offset = slot->transfer.done_bytes;
	while (left > 0 && count < max) {
		const struct iovec *segment = &slot->buffers.iov[cursor.index];
		const size_t chunk = MIN_OF(segment->iov_len - cursor.offset, (size_t)left);

		if (chunk > 0)
			iov[count++] = (struct iovec){ (uint8_t *)segment->iov_base + cursor.offset,
						       chunk };
		*bytes += chunk;
		left -= (uint32_t)chunk;
		cursor.index++;
		cursor.offset = 0;
	}
	return count;
}

static void digest_direct_data(struct input *input, const struct task_buffers *buffers,
			       struct cursor cursor, uint32_t left)
{
	while (left > 0) {
		const struct iovec *segment = &buffers->iov[cursor.index];
		const size_t chunk = MIN_OF(segment->iov_len - cursor.offset, (size_t)left);

		input->running = iscsi_digest_extend(input->running,
						     (uint8_t *)segment->iov_base + cursor.offset,
						     chunk);
		left -= (uint32_t)chunk;
		cursor.index++;
		cursor.offset = 0;
	}
}

void iscsi_session_received_direct(struct iscsi_session *session, size_t length)
{
	struct input *input = &session->input;
	struct slot *slot = input->slot;
	struct cursor cursor;

	if (length == 0)
		return;
	assert(slot && input->phase == INPUT_DATA && length <= input->data_left);
	cursor = slot->transfer.cursor;
	if (slot->buffers.count == 1)
		cursor.offset = slot->transfer.done_bytes;
	if (session->negotiated_params.data_digest)
		digest_direct_data(input, &slot->buffers, cursor, (uint32_t)length);
	if (slot->buffers.count > 1)
		cursor_advance(&slot->buffers, &slot->transfer.cursor, (uint32_t)length);
	slot->transfer.done_bytes += (uint32_t)length;
	input->data_left -= (uint32_t)length;
	session->counters.bytes_received += length;
	session->activity.has_received = true;
}
