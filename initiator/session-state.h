/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Internal state shared by the session-*.c files. A session is one block of memory that includes:
 * - slots: one per task; the ITT is index | generation << 16
 * - ring: the PDUs that wait to be sent (commands, Data-Out, control PDUs), in sending order
 * - bursts: write data that may be sent (unsolicited, or requested by R2T), in order of arrival
 *
 * Commands enter the ring on submission. Data-Out PDUs enter it during a gather, if there is space.
 * The slots are located before struct iscsi_session and are used from the last one backwards, and
 * the ring follows the struct. Memory is not touched until it is used, so an idle session occupies
 * one or two pages.
 */
#pragma once

#include <stdint.h>
#include <string.h>

#include "base/array.h"
#include "base/bytes.h"
#include "base/fault.h"
#include "pathd/iscsi-deviation.h"
#include "pathd/iscsi-digest.h"
#include "pathd/iscsi-session.h"

#define LIKELY(condition) __builtin_expect(!!(condition), 1)
#define UNLIKELY(condition) __builtin_expect(!!(condition), 0)

#define NO_SLOT 0xffffU
#define NO_BURST 0xffffffffU

/* Low 16 bits of the ITTs of control requests. The high 16 bits are a generation, as for slots. */
#define ITT_PING 0xfff0U
#define ITT_MANAGEMENT 0xfff1U
#define ITT_LOGOUT 0xfff2U
#define ITT_PING_DATA 0xfff3U

#define SENSE_BYTES_MAX 252 /* SPC-4, "Sense data": additional length 244 at most, plus 8 */
#define SAVED_BYTES_MAX 264 /* bytes saved from a non-Data-In segment; fits the sense data */
#define MANAGEMENT_QUEUE_MAX 8
#define PING_REPLIES_MAX 16                    /* our limit: unsent replies to the target's pings */
#define CONTROL_ENTRIES (PING_REPLIES_MAX + 8) /* + ping, logout, timed-out task management */
#define DATA_ENTRIES 40                        /* minimum ring capacity for Data-Out PDUs */

/** A position in an iovec array. */
struct cursor {
	uint32_t index;
	uint32_t offset; /* within that iovec */
};

/** The caller's data buffers for a task. */
struct task_buffers {
	const struct iovec *iov;
	uint32_t count;
	struct iovec single; /* iov points here when count is 1 */
};

/** A list of slots, by index. */
struct slot_list {
	uint16_t head, tail; /* NO_SLOT: empty */
};

enum slot_flag {
	SLOT_BUSY = 1 << 0,
	SLOT_SENT = 1 << 1,         /* at least one byte of the command was sent */
	SLOT_TIMED = 1 << 2,        /* in the deadline list of its class */
	SLOT_ABORT_QUEUED = 1 << 3, /* in session->managements.aborts */
	SLOT_ABORTING = 1 << 4,     /* its ABORT TASK is queued or sent */
	SLOT_DIGEST_ERROR = 1 << 5, /* its read data had a digest error */
	SLOT_DEFERRED = 1 << 6,     /* completed, but a PDU with its data is partly sent */
	SLOT_READ = 1 << 7,
	SLOT_WRITE = 1 << 8,
};

struct transfer {
	uint32_t expected_bytes;
	uint32_t done_bytes;  /* read: received; write: unsolicited or requested by R2T */
	uint32_t data_sn;     /* of the next Data-In or R2T */
	struct cursor cursor; /* read into several iovecs: the position of done_bytes */
};

struct slot {
	uint32_t itt; /* preserved while free, to derive the next generation */
	uint32_t cmd_sn;
	uint16_t flags; /* enum slot_flag */
	uint8_t timeout_class;
	uint16_t next, prev;   /* free list, deadline list or abort queue */
	uint16_t ring_entries; /* ring entries with payload of this task */
	uint16_t bursts;       /* queued bursts, including unsolicited data */
	uint16_t r2ts;         /* queued bursts that an R2T requested */
	void *cookie;
	uint64_t lun;
	uint64_t deadline_ms;
	struct transfer transfer;
	struct task_buffers buffers;
	uint8_t unused[24]; /* pads to a power of two, so that indexing is a shift */
};
static_assert(sizeof(void *) != 8 || sizeof(struct slot) == 128,
	      "the slot size must be a power of two on 64-bit machines");

enum entry_kind {
	ENTRY_COMMAND,
	ENTRY_DATA,
	ENTRY_CONTROL,
	ENTRY_PING_REPLY, /* reply to a target's ping */
	ENTRY_CANCELLED,  /* skipped when sending */
	ENTRY_KINDS,
};

/** A PDU in the ring. */
struct entry {
	uint32_t wire_bytes; /* header, payload and trailer; 0 if cancelled */
	uint32_t payload_bytes;
	uint16_t slot;         /* NO_SLOT for control PDUs */
	uint16_t header_bytes; /* with AHS and digest */
	uint8_t kind;          /* enum entry_kind */
	uint8_t counted_as;    /* original kind, unchanged by cancellation */
	uint8_t trailer_bytes; /* padding and digest */
	bool digested;         /* trailer holds the data digest */
	struct cursor cursor;  /* start of the payload */
	uint8_t trailer[8];
	uint8_t header[];
};

struct ring {
	uint8_t *memory;
	size_t stride;
	uint32_t mask;
	uint32_t head, tail;           /* free running; both 0 when empty */
	uint32_t head_sent;            /* bytes of the head entry already sent */
	uint32_t entries[ENTRY_KINDS]; /* number of entries per counted_as kind */
	uint32_t data_entries_max;
	uint32_t header_digest_bytes;
};

/** A range of write data that the initiator may send. */
struct burst {
	uint32_t ttt;
	uint32_t offset;
	uint32_t left_bytes;
	uint32_t data_sn;
	uint32_t next; /* NO_BURST: end of the list */
	uint16_t slot;
	struct cursor cursor;
};

struct burst_queue {
	struct burst *memory;
	uint32_t head, tail;
	uint32_t free;      /* head of the free list */
	uint32_t untouched; /* index of the first record that was never used */
};

enum input_phase {
	INPUT_BETWEEN_PDUS, /* between PDUs */
	INPUT_HEADER,
	INPUT_AHS,
	INPUT_HEADER_DIGEST,
	INPUT_DATA,
	INPUT_TRAILER, /* padding and data digest */
};

/** The PDU that is being received. */
struct input {
	enum input_phase phase;
	uint32_t have_bytes; /* received bytes of the header, header digest or trailer */
	struct iscsi_frame frame;
	uint32_t ahs_left;
	uint32_t data_left;
	uint32_t trailer_bytes;
	uint32_t running;     /* running digest */
	uint32_t saved_bytes; /* valid bytes in ->saved */
	struct slot *slot;    /* Data-In only: its task */
	uint8_t flags;        /* Data-In only: byte 1 */
	uint8_t status;       /* Data-In only */
	uint32_t residual;    /* Data-In only */
	uint8_t trailer[8];
	uint8_t header[ISCSI_BHS_BYTES];
	uint8_t saved[SAVED_BYTES_MAX];
};

/** The parameters negotiated at login. */
struct negotiated_params {
	bool header_digest;
	bool data_digest;
	bool no_digests; /* neither digest is enabled */
	bool initial_r2t;
	bool immediate_data;
	uint32_t max_recv_bytes;
	uint32_t max_send_bytes;
	uint32_t max_burst_bytes;
	uint32_t first_burst_bytes;
	uint32_t max_r2ts;
	uint16_t cid;
	uint32_t response_bytes; /* size of a response without data: BHS and header digest */
};

struct numbers {
	uint32_t cmd_sn;
	uint32_t exp_stat_sn;
	uint32_t exp_cmd_sn;
	uint32_t max_cmd_sn;
};

/** A ping, task management or logout request that expects a response. */
struct control_pdu_request {
	uint32_t itt;
	bool outstanding; /* queued or sent, no response yet */
	bool armed;       /* deadline_ms is set */
	uint64_t deadline_ms;
};

struct management {
	enum iscsi_task_function function;
	uint64_t lun;
	void *cookie;
	uint32_t task; /* ISCSI_TAG_NONE unless ABORT TASK */
	uint32_t timeout_ms;
	uint32_t cmd_sn; /* affects only tasks with an earlier CmdSN */
};

struct managements {
	struct control_pdu_request request;
	struct management current; /* valid while request.outstanding or sweep.active */
	struct management queue[MANAGEMENT_QUEUE_MAX];
	uint32_t queued;
	struct slot_list aborts;
};

/** After a successful reset, a scan completes the affected tasks and then reports the result. */
struct sweep {
	bool active;
	uint32_t swept; /* slots scanned so far, from the last one backwards */
	struct iscsi_management_result result;
};

/**
 * A task that completed while one of its PDUs was partly sent. There is at most one, because that
 * PDU is the head of the ring.
 */
struct deferred {
	struct slot *slot; /* NULL: none */
	bool ready;
	struct iscsi_event event;
	uint8_t sense[SENSE_BYTES_MAX];
};

struct activity {
	bool known;        /* the first tick has run */
	bool has_received; /* bytes were received since the last tick */
	bool awaiting;
	uint64_t last_response_ms;
	uint64_t awaiting_ms; /* when the wait began; valid while awaiting */
	uint64_t next_ms;     /* time of the next tick */
};

enum session_state {
	SESSION_ACTIVE,
	SESSION_LOGOUT, /* logout requested; no more commands */
	SESSION_FAILED,
};

struct iscsi_session {
	enum session_state state;
	bool pending; /* a sweep, deferred or deviation event may be ready without more input */
	uint32_t slot_count;
	uint32_t slots_used; /* slots ever used, counted from the end of the array */
	uint32_t outstanding;
	uint16_t free_slot;
	uint32_t cdb_bytes_max;
	uint32_t control_generation;
	struct numbers numbers;
	struct negotiated_params negotiated_params;
	struct slot *slots; /* also the start of the allocation */
	struct ring ring;
	struct burst_queue bursts;
	struct slot_list deadlines[ISCSI_TIMEOUT_CLASSES];
	struct input input;
	struct iscsi_session_timers timers;
	struct activity activity;
	struct control_pdu_request ping;
	bool ping_wanted;
	struct control_pdu_request logout;
	struct managements managements;
	struct sweep sweep;
	struct deferred deferred;
	struct iscsi_session_counters counters;
	uint32_t deviations; /* mask of the enum iscsi_deviation values seen so far */
	uint32_t reported_deviations;
};

/* ---- session-slots.c ---- */

/** Insert @slot into a sorted deadline list that already has later deadlines. */
void slot_insert_deadline(struct iscsi_session *session, struct slot_list *list, struct slot *slot);

/** Slow path of slot_complete(), for a task that still has write data queued. */
void slot_complete_unsent(struct iscsi_session *session, struct slot *slot,
			  struct iscsi_event *event);

/** Get the next event that needs no input. Sets the kind to ISCSI_EVENT_NONE if there is none. */
void session_next_pending(struct iscsi_session *session, struct iscsi_event *event);

static inline uint32_t slot_index(const struct iscsi_session *session, const struct slot *slot)
{
	return (uint32_t)(slot - session->slots);
}

static inline void slot_list_append(struct iscsi_session *session, struct slot_list *list,
				    struct slot *slot)
{
	const uint16_t index = (uint16_t)slot_index(session, slot);

	slot->next = NO_SLOT;
	slot->prev = list->tail;
	if (list->tail == NO_SLOT)
		list->head = index;
	else
		session->slots[list->tail].next = index;
	list->tail = index;
}

static inline void slot_list_remove(struct iscsi_session *session, struct slot_list *list,
				    struct slot *slot)
{
	if (slot->prev == NO_SLOT)
		list->head = slot->next;
	else
		session->slots[slot->prev].next = slot->next;
	if (slot->next == NO_SLOT)
		list->tail = slot->prev;
	else
		session->slots[slot->next].prev = slot->prev;
}

/** Add @slot to the deadline list of its timeout class, which is sorted by deadline. */
static inline void slot_set_deadline(struct iscsi_session *session, struct slot *slot)
{
	struct slot_list *list = &session->deadlines[slot->timeout_class];

	if (LIKELY(list->tail == NO_SLOT ||
		   session->slots[list->tail].deadline_ms <= slot->deadline_ms))
		slot_list_append(session, list, slot);
	else
		slot_insert_deadline(session, list, slot);
	slot->flags |= SLOT_TIMED;
	if (slot->deadline_ms < session->activity.next_ms)
		session->activity.next_ms = slot->deadline_ms;
}

/** Return the slot of the outstanding task with this ITT, or NULL. */
static inline struct slot *slot_find(const struct iscsi_session *session, uint32_t itt)
{
	const uint32_t index = itt & 0xffff;
	struct slot *slot;

	if (UNLIKELY(session->slot_count - 1 - index >= session->slots_used))
		return NULL;
	slot = &session->slots[index];
	if (UNLIKELY(slot->itt != itt || !(slot->flags & SLOT_BUSY)))
		return NULL;
	return slot;
}

static inline void slot_release(struct iscsi_session *session, struct slot *slot)
{
	slot->flags = 0;
	slot->next = session->free_slot;
	session->free_slot = (uint16_t)slot_index(session, slot);
	session->outstanding--;
}

/**
 * Complete a task with the result in @event->task, filling in the cookie and the event kind. This
 * frees the slot. If a PDU with the task's data is partly sent, the event is deferred instead and
 * its kind is set to ISCSI_EVENT_NONE.
 */
static inline void slot_complete(struct iscsi_session *session, struct slot *slot,
				 struct iscsi_event *event)
{
	event->kind = ISCSI_EVENT_TASK_DONE;
	event->task.cookie = slot->cookie;
	if (LIKELY(slot->flags & SLOT_TIMED))
		slot_list_remove(session, &session->deadlines[slot->timeout_class], slot);
	else if (slot->flags & SLOT_ABORT_QUEUED)
		slot_list_remove(session, &session->managements.aborts, slot);
	slot->flags &= (uint16_t) ~(SLOT_TIMED | SLOT_ABORT_QUEUED);
	if (UNLIKELY(slot->bursts > 0 || slot->ring_entries > 0))
		slot_complete_unsent(session, slot, event);
	else
		slot_release(session, slot);
}

/* ---- session-ring.c ---- */

static inline struct entry *ring_entry(const struct ring *ring, uint32_t position)
{
	return (struct entry *)(ring->memory + (size_t)(position & ring->mask) * ring->stride);
}

/** Append an entry whose BHS and AHS have @header_bytes. The caller ensures that there is space. */
static inline struct entry *ring_append(struct ring *ring, enum entry_kind kind, uint32_t slot,
					uint32_t header_bytes)
{
	struct entry *entry = ring_entry(ring, ring->tail++);

	ring->entries[kind]++;
	entry->kind = (uint8_t)kind;
	entry->counted_as = (uint8_t)kind;
	entry->slot = (uint16_t)slot;
	entry->header_bytes = (uint16_t)(header_bytes + ring->header_digest_bytes);
	entry->wire_bytes = entry->header_bytes;
	entry->payload_bytes = 0;
	entry->trailer_bytes = 0;
	entry->digested = false;
	return entry;
}

/** Set up payload and trailer of a new entry. */
void ring_set_payload(struct iscsi_session *session, struct entry *entry, struct slot *slot,
		      struct cursor cursor, uint32_t bytes);

/** Cancel the task's Data-Out PDUs that have not been started. ->ring_entries is then 0 or 1. */
void ring_cancel_data_out(struct iscsi_session *session, struct slot *slot);

/* ---- session-data.c ---- */

void cursor_advance(const struct task_buffers *buffers, struct cursor *cursor, uint32_t bytes);

/** Copy into the buffers at @cursor, and advance it. */
void buffers_write(const struct task_buffers *buffers, struct cursor *cursor, const uint8_t *bytes,
		   uint32_t length);

/** Queue a burst of write data. The pool is sized so that a free record always exists. */
void burst_append(struct iscsi_session *session, struct slot *slot, uint32_t ttt, uint32_t offset,
		  uint32_t bytes);

/** Discard the task's write data that is not yet in the ring. */
void bursts_cancel(struct iscsi_session *session, struct slot *slot);

/** Return an unused ITT for a control request. @low is one of the ITT_ constants. */
uint32_t session_next_itt(struct iscsi_session *session, uint32_t low);

/** Queue the NOP-Outs of iscsi_command.ping_data. Call before the command is queued. */
void session_send_ping_data(struct iscsi_session *session, struct slot *slot);

/** Convert bursts to Data-Out entries while the ring has space. */
void bursts_to_ring(struct iscsi_session *session);

/* ---- session-control.c ---- */

int session_reply_to_ping(struct iscsi_session *session, const struct iscsi_nop_in *nop,
			  struct fault *fault);
void session_send_ping(struct iscsi_session *session);
/** Move the next queued task management request to the ring. None may be outstanding. */
void session_start_management(struct iscsi_session *session);
bool session_has_management(const struct iscsi_session *session);
/** Handle the response to, or the timeout of, the outstanding task management request. */
void session_finish_management(struct iscsi_session *session, bool responded,
			       enum iscsi_task_status response, struct iscsi_event *event);

/* ---- session-responses.c ---- */

/**
 * Update the command window. It never shrinks, and an invalid pair of ExpCmdSN and MaxCmdSN is
 * ignored. RFC 7143, 4.2.2.1.
 */
static inline void session_update_window(struct numbers *numbers, const uint8_t *bhs)
{
	const uint32_t exp_cmd_sn = get_be32(bhs + 28), max_cmd_sn = get_be32(bhs + 32);

	if (UNLIKELY(serial_less(max_cmd_sn, exp_cmd_sn - 1)))
		return;
	if (serial_less(numbers->max_cmd_sn, max_cmd_sn))
		numbers->max_cmd_sn = max_cmd_sn;
	if (serial_less(numbers->exp_cmd_sn, exp_cmd_sn))
		numbers->exp_cmd_sn = exp_cmd_sn;
}

/** Process the valid header of a Data-In for @slot. Bit 0 of byte 1 is set if it has a status. */
static inline void session_accept_data_in(struct iscsi_session *session, struct slot *slot,
					  const uint8_t *bhs)
{
	struct input *input = &session->input;

	input->slot = slot;
	input->flags = bhs[1];
	input->status = bhs[3];
	input->residual = get_be32(bhs + 44);
	slot->transfer.data_sn++;
	session->numbers.exp_stat_sn += bhs[1] & 1;
	session_update_window(&session->numbers, bhs);
}

/** Process the header of a PDU other than Data-In: update the command window and StatSN. */
void session_on_header(struct iscsi_session *session, const uint8_t *bhs);
/** Process a complete PDU other than Data-In. */
int session_on_pdu(struct iscsi_session *session, struct iscsi_event *event, struct fault *fault);
/** Process the header of a Data-In that the fast validation has rejected. It may be harmless. */
int session_on_irregular_data_in(struct iscsi_session *session, const uint8_t *bhs,
				 struct fault *fault);
/** Fill in @event->task from a SCSI status and residual. Call slot_complete() afterwards. */
int session_set_status(const struct slot *slot, uint8_t status,
		       const struct iscsi_residual *residual, struct iscsi_event *event,
		       struct fault *fault);
