/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The send side of a session: builds iovecs from the queued PDUs and removes PDUs once sent. */
#include <assert.h>

#include "session-state.h"

void ring_set_payload(struct iscsi_session *session, struct entry *entry, struct slot *slot,
		      struct cursor cursor, uint32_t bytes)
{
	const uint32_t padding = pad4(bytes);

	entry->payload_bytes = bytes;
	entry->cursor = cursor;
	memset(entry->trailer, 0, sizeof(entry->trailer));
	entry->trailer_bytes =
		(uint8_t)(padding +
			  (session->negotiated_params.data_digest ? ISCSI_DIGEST_BYTES : 0));
	entry->wire_bytes += bytes + entry->trailer_bytes;
	slot->ring_entries++;
}

void ring_cancel_data_out(struct iscsi_session *session, struct slot *slot)
{
	struct ring *ring = &session->ring;
	const uint32_t index = slot_index(session, slot);

	for (uint32_t at = ring->head; at != ring->tail; at++) {
		struct entry *entry = ring_entry(ring, at);
		const bool begun = at == ring->head && ring->head_sent > 0;

		if (entry->kind != ENTRY_DATA || entry->slot != index || begun)
			continue;
		entry->kind = ENTRY_CANCELLED;
		entry->wire_bytes = 0;
		slot->ring_entries--;
	}
}

/* ---- gather ---- */

/** An iovec array that is being filled. */
struct vector {
	struct iovec *iov;
	size_t count, max;
	size_t bytes;
	size_t skip; /* leading bytes to skip, because they were already sent */
};

static inline bool add(struct vector *vector, void *base, size_t length)
{
	if (UNLIKELY(vector->skip > 0)) {
		const size_t skipped = MIN_OF(vector->skip, length);

		vector->skip -= skipped;
		base = (uint8_t *)base + skipped;
		length -= skipped;
		if (length == 0)
			return true;
	}
	if (UNLIKELY(vector->count == vector->max))
		return false;
	vector->iov[vector->count++] = (struct iovec){ base, length };
	vector->bytes += length;
	return true;
}

static bool add_payload(struct vector *vector, const struct task_buffers *buffers,
			struct cursor cursor, uint32_t left)
{
	while (left > 0) {
		const struct iovec *iov = &buffers->iov[cursor.index];
		const size_t chunk = MIN_OF(iov->iov_len - cursor.offset, (size_t)left);

		if (chunk > 0 && !add(vector, (uint8_t *)iov->iov_base + cursor.offset, chunk))
			return false;
		left -= (uint32_t)chunk;
		cursor.index++;
		cursor.offset = 0;
	}
	return true;
}

static uint32_t payload_digest(const struct task_buffers *buffers, struct cursor cursor,
			       uint32_t left)
{
	uint32_t running = ISCSI_DIGEST_BEGIN;

	while (left > 0) {
		const struct iovec *iov = &buffers->iov[cursor.index];
		const size_t chunk = MIN_OF(iov->iov_len - cursor.offset, (size_t)left);

		running = iscsi_digest_extend(running, (uint8_t *)iov->iov_base + cursor.offset,
					      chunk);
		left -= (uint32_t)chunk;
		cursor.index++;
		cursor.offset = 0;
	}
	return running;
}

/*
 * Set ExpStatSN as late as possible, so that it is current. The header digest covers it, so compute
 * that here too.
 */
static void finalize_header(const struct iscsi_session *session, struct entry *entry)
{
	put_be32(entry->header + 28, session->numbers.exp_stat_sn);
	if (session->negotiated_params.header_digest) {
		const size_t covered = ISCSI_BHS_BYTES + entry->header[4] * 4U;

		iscsi_digest_put(entry->header + covered,
				 iscsi_digest_extend(ISCSI_DIGEST_BEGIN, entry->header, covered));
	}
}

static void set_data_digest(const struct iscsi_session *session, struct entry *entry)
{
	const uint32_t padding = pad4(entry->payload_bytes);
	const struct slot *slot = &session->slots[entry->slot];

	iscsi_digest_put(entry->trailer + padding,
			 iscsi_digest_pad(payload_digest(&slot->buffers, entry->cursor,
							 entry->payload_bytes),
					  padding));
	entry->digested = true;
}

static bool add_entry(struct iscsi_session *session, struct vector *vector, struct entry *entry)
{
	if (!add(vector, entry->header, entry->header_bytes))
		return false;
	if (LIKELY(entry->payload_bytes == 0))
		return true;
	if (session->negotiated_params.data_digest && !entry->digested)
		set_data_digest(session, entry);
	if (!add_payload(vector, &session->slots[entry->slot].buffers, entry->cursor,
			 entry->payload_bytes))
		return false;
	return entry->trailer_bytes == 0 || add(vector, entry->trailer, entry->trailer_bytes);
}

size_t iscsi_session_gather(struct iscsi_session *session, struct iovec *iov, size_t max,
			    size_t *bytes)
{
	struct ring *ring = &session->ring;
	struct vector vector = { .iov = iov, .max = max, .skip = ring->head_sent };

	assert(max >= ISCSI_SESSION_IOV_MIN);
	*bytes = 0;
	if (UNLIKELY(session->state == SESSION_FAILED))
		return 0;
	if (UNLIKELY(session->ping_wanted))
		session_send_ping(session);
	if (UNLIKELY(session_has_management(session)))
		session_start_management(session);
	if (session->bursts.head != NO_BURST)
		bursts_to_ring(session);
	for (uint32_t at = ring->head; at != ring->tail; at++) {
		struct entry *entry = ring_entry(ring, at);

		if (UNLIKELY(entry->kind == ENTRY_CANCELLED))
			continue;
		if (LIKELY(vector.skip == 0))
			finalize_header(session, entry);
		if (!add_entry(session, &vector, entry))
			break;
	}
	*bytes = vector.bytes;
	return vector.count;
}

/* ---- sent ---- */

/*
 * Compare the ITT, because a malicious response to a partly sent command may have completed its
 * task, and the slot may have been reused.
 */
static inline void mark_task_sent(struct iscsi_session *session, const struct entry *entry)
{
	struct slot *slot;

	if (entry->kind != ENTRY_COMMAND)
		return;
	slot = &session->slots[entry->slot];
	if (LIKELY(get_be32(entry->header + 16) == slot->itt))
		slot->flags |= SLOT_SENT;
}

static void release_payload(struct iscsi_session *session, const struct entry *entry)
{
	struct slot *slot = &session->slots[entry->slot];

	slot->ring_entries--;
	if (UNLIKELY(session->deferred.slot == slot && slot->ring_entries == 0)) {
		session->deferred.ready = true;
		session->pending = true;
		session->activity.next_ms = 0; /* force a tick, which returns the event */
	}
}

static inline void retire(struct iscsi_session *session, const struct entry *entry)
{
	mark_task_sent(session, entry);
	if (UNLIKELY(entry->payload_bytes > 0) && entry->kind != ENTRY_CANCELLED)
		release_payload(session, entry);
	session->ring.entries[entry->counted_as]--;
}

void iscsi_session_sent(struct iscsi_session *session, size_t length)
{
	struct ring *ring = &session->ring;

	session->counters.bytes_sent += length;
	length += ring->head_sent; /* count from the start of the head entry */
	ring->head_sent = 0;
	for (; ring->head != ring->tail; ring->head++) {
		const struct entry *entry = ring_entry(ring, ring->head);

		if (length < entry->wire_bytes) {
			if (length > 0)
				mark_task_sent(session, entry);
			ring->head_sent = (uint32_t)length;
			return;
		}
		length -= entry->wire_bytes;
		retire(session, entry);
	}
	assert(length == 0);
	ring->head = ring->tail = 0; /* reuse the first entries, which are in the cache */
}

bool iscsi_session_wants_send(const struct iscsi_session *session)
{
	return session->state != SESSION_FAILED &&
	       (session->ring.head != session->ring.tail || session->bursts.head != NO_BURST ||
		session->ping_wanted || session_has_management(session));
}
