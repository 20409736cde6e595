/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Access to a task's buffers, and the queue of write bursts, which are split into Data-Out PDUs. */
#include <assert.h>

#include "session-state.h"

void cursor_advance(const struct task_buffers *buffers, struct cursor *cursor, uint32_t bytes)
{
	while (bytes > 0) {
		const size_t left = buffers->iov[cursor->index].iov_len - cursor->offset;

		if (bytes < left) {
			cursor->offset += bytes;
			return;
		}
		bytes -= (uint32_t)left;
		cursor->index++;
		cursor->offset = 0;
	}
}

void buffers_write(const struct task_buffers *buffers, struct cursor *cursor, const uint8_t *bytes,
		   uint32_t length)
{
	while (length > 0) {
		const struct iovec *iov = &buffers->iov[cursor->index];
		const size_t left = iov->iov_len - cursor->offset;
		const uint32_t now = left < length ? (uint32_t)left : length;

		memcpy((uint8_t *)iov->iov_base + cursor->offset, bytes, now);
		bytes += now;
		length -= now;
		cursor->offset += now;
		if (now == left) {
			cursor->index++;
			cursor->offset = 0;
		}
	}
}

static struct burst *alloc_burst(struct burst_queue *queue)
{
	struct burst *burst;

	if (queue->free == NO_BURST)
		return &queue->memory[queue->untouched++];
	burst = &queue->memory[queue->free];
	queue->free = burst->next;
	return burst;
}

static void free_burst(struct burst_queue *queue, struct burst *burst)
{
	burst->next = queue->free;
	queue->free = (uint32_t)(burst - queue->memory);
}

void burst_append(struct iscsi_session *session, struct slot *slot, uint32_t ttt, uint32_t offset,
		  uint32_t bytes)
{
	struct burst_queue *queue = &session->bursts;
	struct burst *burst = alloc_burst(queue);
	const uint32_t index = (uint32_t)(burst - queue->memory);

	assert(index < session->slot_count * (session->negotiated_params.max_r2ts + 1));
	*burst = (struct burst){
		.ttt = ttt,
		.offset = offset,
		.left_bytes = bytes,
		.next = NO_BURST,
		.slot = (uint16_t)slot_index(session, slot),
	};
	cursor_advance(&slot->buffers, &burst->cursor, offset);
	if (queue->tail == NO_BURST)
		queue->head = index;
	else
		queue->memory[queue->tail].next = index;
	queue->tail = index;
	slot->bursts++;
	if (ttt != ISCSI_TAG_NONE)
		slot->r2ts++;
}

static void remove_first(struct iscsi_session *session)
{
	struct burst_queue *queue = &session->bursts;
	struct burst *burst = &queue->memory[queue->head];

	session->slots[burst->slot].bursts--;
	if (burst->ttt != ISCSI_TAG_NONE)
		session->slots[burst->slot].r2ts--;
	queue->head = burst->next;
	if (queue->head == NO_BURST)
		queue->tail = NO_BURST;
	free_burst(queue, burst);
}

void bursts_cancel(struct iscsi_session *session, struct slot *slot)
{
	struct burst_queue *queue = &session->bursts;
	const uint32_t index = slot_index(session, slot);
	uint32_t at = queue->head, kept = NO_BURST;

	queue->head = NO_BURST;
	while (at != NO_BURST) {
		struct burst *burst = &queue->memory[at];
		const uint32_t next = burst->next;

		if (burst->slot == index) {
			free_burst(queue, burst);
		} else {
			if (kept == NO_BURST)
				queue->head = at;
			else
				queue->memory[kept].next = at;
			burst->next = NO_BURST;
			kept = at;
		}
		at = next;
	}
	queue->tail = kept;
	slot->bursts = slot->r2ts = 0;
}

/*
 * Queue the next Data-Out PDU of a burst. The last one has the F bit, and DataSN starts at 0 in
 * each burst. RFC 7143, 11.7.
 */
static void append_data_out(struct iscsi_session *session, struct burst *burst)
{
	struct slot *slot = &session->slots[burst->slot];
	struct entry *entry = ring_append(&session->ring, ENTRY_DATA, burst->slot, ISCSI_BHS_BYTES);
	const uint32_t bytes = MIN_OF(burst->left_bytes, session->negotiated_params.max_send_bytes);
	const struct iscsi_data_out pdu = {
		.final = bytes == burst->left_bytes,
		.lun = slot->lun,
		.itt = slot->itt,
		.ttt = burst->ttt,
		.data_sn = burst->data_sn++,
		.offset = burst->offset,
		.data_bytes = bytes,
	};

	iscsi_data_out_encode(entry->header, &pdu);
	ring_set_payload(session, entry, slot, burst->cursor, bytes);
	cursor_advance(&slot->buffers, &burst->cursor, bytes);
	burst->offset += bytes;
	burst->left_bytes -= bytes;
}

/*
 * RFC 7143, 11.18. If the ring is full of Data-Out PDUs, those serve the same purpose. The NOP-Outs
 * request a reply, because after one that does not, tgt can withhold its responses until the next
 * request arrives.
 */
__attribute__((cold, noinline)) void session_send_ping_data(struct iscsi_session *session,
							    struct slot *slot)
{
	const uint32_t max_bytes = MIN_OF(session->negotiated_params.max_send_bytes,
					  session->negotiated_params.max_recv_bytes);
	struct ring *ring = &session->ring;
	struct cursor cursor = { 0 };
	uint32_t left = slot->transfer.expected_bytes;

	while (left > 0 && ring->entries[ENTRY_DATA] < ring->data_entries_max) {
		struct entry *entry = ring_append(ring, ENTRY_DATA, slot_index(session, slot),
						  ISCSI_BHS_BYTES);
		const struct iscsi_nop_out pdu = {
			.immediate = true,
			.itt = session_next_itt(session, ITT_PING_DATA),
			.ttt = ISCSI_TAG_NONE,
			.cmd_sn = slot->cmd_sn,
			.data_bytes = MIN_OF(left, max_bytes),
		};

		iscsi_nop_out_encode(entry->header, &pdu);
		ring_set_payload(session, entry, slot, cursor, pdu.data_bytes);
		cursor_advance(&slot->buffers, &cursor, pdu.data_bytes);
		left -= pdu.data_bytes;
	}
}

void bursts_to_ring(struct iscsi_session *session)
{
	struct burst_queue *queue = &session->bursts;

	while (queue->head != NO_BURST &&
	       session->ring.entries[ENTRY_DATA] < session->ring.data_entries_max) {
		struct burst *burst = &queue->memory[queue->head];

		append_data_out(session, burst);
		if (burst->left_bytes == 0)
			remove_first(session);
	}
}
