/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The full-feature phase of an iSCSI session (one connection, error recovery level 0), as a state
 * machine without socket or clock. It allocates once at creation and never per I/O. It is not
 * thread safe: only one thread at a time may use a session.
 *
 * Usage (the functions have the prefix iscsi_session_):
 * - Submit commands while available_slots() > 0.
 * - To send, call gather(), sendmsg() and sent(), with no other call on the session in between.
 * - To receive, call direct(), then readv() into its iovecs followed by a staging buffer. Report
 *   the bytes in the iovecs with received_direct(). Pass the staging buffer to receive(), and
 *   repeat while that returns an event.
 * - Once per loop iteration, after receiving, call tick() until it returns no event. Then sleep
 *   until next_deadline_ms().
 * - After a negative return value or a socket error, close the socket, collect the outstanding
 *   tasks with lost(), and free the session.
 *
 * The session does not buffer data. Data-In is copied from the staging buffer to the task's
 * buffers, or is read into them directly. Data-Out is sent from the task's buffers. The buffers
 * must remain valid until ISCSI_EVENT_TASK_DONE or iscsi_session_lost() returns the task.
 * Source: RFC 7143, 4.2 (sequencing), 4.6 (sessions), 7 (errors), 11 (PDUs), 13 (parameters).
 */
#pragma once

#include <stddef.h>
#include <stdint.h>
#include <sys/uio.h>

#include "pathd/iscsi-pdu.h"

struct fault;
struct iscsi_negotiated;
struct iscsi_session;

#define ISCSI_SESSION_SLOTS_MAX 4096
#define ISCSI_SESSION_R2T_MAX 256 /* our limit for MaxOutstandingR2T; 32 bytes per R2T */
#define ISCSI_SESSION_IOV_MIN 8   /* minimum number of iovecs for gather() */
#define ISCSI_TIMEOUT_CLASSES 4
#define ISCSI_DIRECT_BYTES_MIN 16384 /* from this size, a direct read is faster than a copy */

/*
 * A dead network shows only once TCP has unacknowledged data. If all commands were acknowledged,
 * that is the ping, so its delay adds to the failover time. It is this fraction of path_timeout_ms.
 */
#define ISCSI_PING_DELAY_DIVISOR 10

/** Timeouts of a session, in milliseconds. */
struct iscsi_session_timers {
	/** Determines when a ping is sent while a response is expected. 100 .. 600000. */
	uint32_t path_timeout_ms;
	/**
	 * Send a ping after receiving nothing for this long, or after a tenth of path_timeout_ms if
	 * that is shorter and tasks are outstanding. 1 .. 600000.
	 */
	uint32_t nop_interval_ms;
	/** Timeout for the response to an abort or a logout. 1 .. 600000. */
	uint32_t management_timeout_ms;
	/**
	 * The session fails if it expects a response and receives nothing for this long. 0: never;
	 * the caller decides, using iscsi_session_waiting_since_ms().
	 */
	uint32_t inactivity_timeout_ms;
};

struct iscsi_session_config {
	uint32_t slots;         /* maximum outstanding tasks; 1 .. ISCSI_SESSION_SLOTS_MAX */
	uint32_t cdb_bytes_max; /* longest CDB; 16 .. ISCSI_CDB_BYTES_MAX */
	struct iscsi_session_timers timers;
};

/**
 * iscsi_session_new - create a session in the full-feature phase.
 * @negotiated: the result of the login; the needed values are copied
 * @out: free it with iscsi_session_free()
 *
 * The session is one allocation of a few hundred bytes per slot. Memory is touched only when it is
 * first used, so an idle session occupies one or two pages.
 *
 * Returns 0, or the negative errno recorded in @fault: -EINVAL (a value out of range, an error
 * recovery level above 0, or out-of-order data) or -ENOMEM.
 */
int iscsi_session_new(const struct iscsi_session_config *config,
		      const struct iscsi_negotiated *negotiated, struct iscsi_session **out,
		      struct fault *fault);

/**
 * iscsi_session_free - free a session. NULL is allowed.
 *
 * Tasks that were not collected with iscsi_session_lost() are discarded.
 */
void iscsi_session_free(struct iscsi_session *session);

/** Change the timeouts, effective from the next tick. The caller must validate the ranges. */
void iscsi_session_set_timers(struct iscsi_session *session,
			      const struct iscsi_session_timers *timers);

/* ---- tasks ---- */

enum iscsi_direction {
	ISCSI_DIRECTION_NONE,
	ISCSI_DIRECTION_READ,
	ISCSI_DIRECTION_WRITE,
};

/** A SCSI command. iscsi_session_submit() copies everything except the buffers (see ->data). */
struct iscsi_command {
	uint64_t lun; /* the eight bytes of the SAM LUN as one big-endian number */
	const uint8_t *cdb;
	uint32_t cdb_bytes; /* 1 .. cdb_bytes_max; bytes beyond 16 go in an AHS */
	enum iscsi_direction direction;
	enum iscsi_attribute attribute;
	uint32_t expected_bytes; /* EDTL; 0 exactly when direction is NONE */
	/**
	 * The data buffers, at least expected_bytes in total. If data_count is above 1, the array
	 * must remain valid as long as the buffers. A single iovec is copied.
	 */
	const struct iovec *data;
	uint32_t data_count;
	/**
	 * Monotonic time; 0: none. Insertion is O(n) if deadlines decrease within a timeout class.
	 */
	uint64_t deadline_ms;
	uint8_t timeout_class; /* 0 .. ISCSI_TIMEOUT_CLASSES - 1 */
	/**
	 * For a read: first send the content of its buffers in NOP-Outs, whose replies are ignored. TCP
	 * delivers in order, so any response to the command shows that they have arrived.
	 */
	bool ping_data;
	void *cookie; /* opaque; returned in events */
};

/**
 * iscsi_session_available_slots - return the number of commands that can be submitted now.
 *
 * This is the smaller of the number of free slots and the target's command window. It is 0 after
 * iscsi_session_logout() or a failure. Runs in O(1).
 */
uint32_t iscsi_session_available_slots(const struct iscsi_session *session);

/**
 * iscsi_session_submit - queue a command for the next iscsi_session_gather().
 * @task: receives the handle for iscsi_session_abort() (the ITT, never ISCSI_TAG_NONE); may be NULL
 *
 * Commands are sent in the order of submission. An invalid @command fails an assertion.
 *
 * Returns 0, -EAGAIN if no slot is free or the command window is closed, or -ESHUTDOWN after a
 * logout or failure.
 */
int iscsi_session_submit(struct iscsi_session *session, const struct iscsi_command *command,
			 uint32_t *task);

/** Return the number of tasks that were submitted and not yet returned to the caller. */
uint32_t iscsi_session_outstanding(const struct iscsi_session *session);

/* ---- events ---- */

/** How a task completed. */
enum iscsi_outcome {
	ISCSI_OUTCOME_STATUS,         /* status, residual and sense come from the LUN */
	ISCSI_OUTCOME_TARGET_FAILURE, /* iSCSI response other than "completed"; see response */
	ISCSI_OUTCOME_DATA_DIGEST,    /* read data digest error; retry. Status is valid */
	/*
	 * The status is GOOD, but read bytes + residual < expected, or not all write data was sent.
	 * The status field is valid.
	 */
	ISCSI_OUTCOME_DATA_MISSING,
	ISCSI_OUTCOME_REJECTED, /* the command PDU was rejected; see reject_reason */
	ISCSI_OUTCOME_ABORTED,  /* by abort or reset; it may have been executed */
};

struct iscsi_task_result {
	void *cookie;
	enum iscsi_outcome outcome;
	uint8_t status;        /* SCSI status; valid for STATUS, DATA_DIGEST, DATA_MISSING */
	uint8_t response;      /* iSCSI service response; valid for TARGET_FAILURE */
	uint8_t reject_reason; /* enum iscsi_reject_reason; valid for REJECTED */
	uint8_t function;      /* enum iscsi_task_function that aborted it; valid for ABORTED */
	/*
	 * Read: bytes stored in the buffers, starting at offset 0. Write: bytes requested by the
	 * target or sent unsolicited, less the residual.
	 */
	uint32_t transferred_bytes;
	struct iscsi_residual residual; /* as reported by the target; valid for STATUS */
	const uint8_t *sense;           /* NULL: none; valid until the next call on the session */
	uint32_t sense_bytes;           /* 0 .. 252 */
};

/** The result of a task management function. An abort reports one only if it fails. */
struct iscsi_management_result {
	enum iscsi_task_function function;
	bool responded;                  /* false: it timed out */
	enum iscsi_task_status response; /* valid if ->responded */
	void *cookie;  /* from iscsi_session_send_tmf(), or the task's for ABORT TASK */
	uint32_t task; /* the task's handle for ABORT TASK, otherwise ISCSI_TAG_NONE */
};

struct iscsi_async_message {
	enum iscsi_async_event event;
	uint8_t vendor_code;
	uint64_t lun;
	uint16_t parameter1;
	uint16_t parameter2;
	uint16_t parameter3;
	const uint8_t *sense; /* NULL: none; valid until the next call on the session */
	uint32_t sense_bytes;
};

/** A Reject of a PDU other than a command. A rejected command completes as a REJECTED task. */
struct iscsi_reject_notice {
	uint8_t reason; /* enum iscsi_reject_reason, or another number */
	uint8_t opcode; /* of the rejected PDU */
	uint32_t itt;   /* of the rejected PDU */
};

struct iscsi_logout_result {
	enum iscsi_logout_status response;
	uint16_t time2wait_s;
	uint16_t time2retain_s;
};

enum iscsi_event_kind {
	ISCSI_EVENT_NONE = 0,
	ISCSI_EVENT_TASK_DONE,       /* ->task; the slot and the buffers are free */
	ISCSI_EVENT_TASK_TIMEOUT,    /* ->timeout; once per task: abort it, or drop the session */
	ISCSI_EVENT_MANAGEMENT_DONE, /* ->management */
	ISCSI_EVENT_ASYNC,           /* ->async; the session does not act on it */
	ISCSI_EVENT_PONG,            /* the target replied to our ping */
	ISCSI_EVENT_REJECT,          /* ->reject; for information only */
	ISCSI_EVENT_LOGOUT_DONE,     /* ->logout; close the connection */
	ISCSI_EVENT_DEVIATION,       /* ->deviations; may come as late as the next tick */
};

struct iscsi_event {
	enum iscsi_event_kind kind;
	union {
		struct iscsi_task_result task;
		struct {
			void *cookie;
			uint32_t task;
		} timeout;
		struct iscsi_management_result management;
		struct iscsi_async_message async;
		struct iscsi_reject_notice reject;
		struct iscsi_logout_result logout;
		uint32_t deviations; /* mask of the enum iscsi_deviation values not reported before */
	};
};

/* ---- receiving ---- */

/**
 * iscsi_session_receive - process received bytes in order, up to the first event.
 * @bytes: any piece of the stream; the pointer is not stored
 * @used: receives the number of bytes consumed, which is all of them if there is no event
 * @event: if ISCSI_EVENT_NONE, more bytes are needed. Otherwise handle the event (submit and abort
 *   are allowed) and call again with the remaining bytes, even if there are 0.
 *
 * The replies to NOP-In pings and R2Ts are sent with the next iscsi_session_gather().
 *
 * Returns 0, or the negative errno recorded in @fault. The caller must then close the connection.
 *   -EPROTO     the target violated RFC 7143
 *   -EBADMSG    a digest error that is unrecoverable at error recovery level 0
 *   -ESHUTDOWN  the session had already failed
 */
int iscsi_session_receive(struct iscsi_session *session, const uint8_t *bytes, size_t length,
			  size_t *used, struct iscsi_event *event, struct fault *fault);

/**
 * iscsi_session_direct - get the task buffers that the next bytes can be read into without a copy.
 * @iov: filled with ranges of the task's buffers
 * @max: capacity of @iov; at least 1
 * @bytes: receives the total length of the ranges
 *
 * Call it before each read. It applies if at least ISCSI_DIRECT_BYTES_MIN bytes of the current
 * Data-In are still to be received. Bytes read beyond the ranges are the next part of the stream.
 *
 * Returns the number of iovecs filled, or 0 if the caller must read into its staging buffer.
 */
size_t iscsi_session_direct(const struct iscsi_session *session, struct iovec *iov, size_t max,
			    size_t *bytes);

/**
 * iscsi_session_received_direct - report that @length bytes were read into the ranges from
 * iscsi_session_direct().
 *
 * Then call iscsi_session_receive() with the bytes that were read after them, even if there are 0.
 */
void iscsi_session_received_direct(struct iscsi_session *session, size_t length);

/* ---- sending ---- */

/**
 * iscsi_session_gather - fill @iov with the queued PDUs, in sending order.
 * @iov: the memory that it points to remains valid until iscsi_session_sent()
 * @max: capacity of @iov; at least ISCSI_SESSION_IOV_MIN
 * @bytes: receives the total length
 *
 * Returns the number of iovecs filled, or 0 if there is nothing to send. More PDUs may remain if
 * @iov or the header ring was full, so after a complete send call it again until it returns 0.
 */
size_t iscsi_session_gather(struct iscsi_session *session, struct iovec *iov, size_t max,
			    size_t *bytes);

/** Report that @length bytes (possibly 0) of the last gather were written to the socket. */
void iscsi_session_sent(struct iscsi_session *session, size_t length);

/** Return true if iscsi_session_gather() has something to send. */
bool iscsi_session_wants_send(const struct iscsi_session *session);

/* ---- timers ---- */

/**
 * iscsi_session_tick - process the timers and return at most one event.
 *
 * Call it at the end of every loop iteration that received bytes or submitted commands, because
 * inactivity is measured between ticks. Also call it at iscsi_session_next_deadline_ms(). Repeat
 * until the event is ISCSI_EVENT_NONE. It may queue a ping, so gather afterwards.
 *
 * Returns 0, or -ETIMEDOUT in @fault if a logout timed out, or if nothing was received for
 * inactivity_timeout_ms while a response was expected. The caller must then close the connection.
 */
int iscsi_session_tick(struct iscsi_session *session, uint64_t now_ms, struct iscsi_event *event,
		       struct fault *fault);

/**
 * iscsi_session_next_deadline_ms - return the time of the next required tick, or UINT64_MAX.
 *
 * The value reflects the last tick and the deadlines of the commands submitted since then.
 */
uint64_t iscsi_session_next_deadline_ms(const struct iscsi_session *session);

/**
 * iscsi_session_waiting_since_ms - return since when a response has been expected and nothing has
 * been received, as of the last tick. Returns UINT64_MAX if no response is expected.
 */
uint64_t iscsi_session_waiting_since_ms(const struct iscsi_session *session);

/** Send a ping unless one is outstanding. The reply produces ISCSI_EVENT_PONG. */
void iscsi_session_ping(struct iscsi_session *session);

/* ---- task management, logout and failure ---- */

/**
 * iscsi_session_abort - send ABORT TASK for @task.
 *
 * Only one task management function is outstanding at a time, and further ones are queued. The task
 * completes with TASK_DONE as usual: with its status if that arrives first, otherwise as ABORTED.
 * If the abort fails or times out, MANAGEMENT_DONE (ISCSI_TASK_ABORT_TASK) reports this and the
 * task remains outstanding. The caller must then reset the LUN, drop the session or call
 * iscsi_session_set_deadline().
 *
 * Returns 0, -ENOENT if the task has already completed, -EALREADY if it is already being aborted,
 * or -ESHUTDOWN.
 */
int iscsi_session_abort(struct iscsi_session *session, uint32_t task);

/**
 * iscsi_session_set_deadline - make @task produce ISCSI_EVENT_TASK_TIMEOUT again at @deadline_ms.
 * @task: from the event that has just reported its timeout or the failure of its abort
 */
void iscsi_session_set_deadline(struct iscsi_session *session, uint32_t task, uint64_t deadline_ms);

/**
 * iscsi_session_send_tmf - send a task management function for a LUN or the target.
 * @function: LUN_RESET, TARGET_WARM_RESET, TARGET_COLD_RESET, ABORT_TASK_SET, CLEAR_TASK_SET,
 *   CLEAR_ACA or I_T_NEXUS_RESET
 * @lun: as in struct iscsi_command; ignored by the target resets
 * @timeout_ms: response timeout, starting when the request is sent; a LUN may need seconds to abort
 *   all its tasks
 *
 * When the function succeeds, each affected task completes as ABORTED, and then MANAGEMENT_DONE
 * follows.
 *
 * Returns 0, -EAGAIN if eight functions are already queued, or -ESHUTDOWN.
 */
int iscsi_session_send_tmf(struct iscsi_session *session, enum iscsi_task_function function,
			   uint64_t lun, uint32_t timeout_ms, void *cookie);

/**
 * iscsi_session_logout - stop accepting commands and queue a Logout Request after the queued ones.
 *
 * To let outstanding tasks complete normally, wait for them first. The logout ends with
 * LOGOUT_DONE, or with -ETIMEDOUT from iscsi_session_tick().
 *
 * Returns 0, -EALREADY or -ESHUTDOWN.
 */
int iscsi_session_logout(struct iscsi_session *session, enum iscsi_logout_reason reason);

/** A task that was outstanding when the connection was closed. */
struct iscsi_lost {
	void *cookie;
	bool sent; /* false: nothing was written to the socket, so the target never saw it */
};

/**
 * iscsi_session_lost - remove and return the oldest outstanding task.
 *
 * After closing the socket, call it until it returns false. The first call marks the session as
 * failed.
 */
bool iscsi_session_lost(struct iscsi_session *session, struct iscsi_lost *lost);

/* ---- counters ---- */

/** Statistics since iscsi_session_new(). They do not affect the session's behavior. */
struct iscsi_session_counters {
	uint64_t commands;
	uint64_t bytes_received; /* all bytes of the connection */
	uint64_t bytes_sent;
	uint64_t pings; /* sent by us */
	uint64_t data_digest_errors;
	uint64_t tmfs_sent; /* aborts and resets sent */
};

/** Return the counters. They remain valid until the session is freed. */
const struct iscsi_session_counters *iscsi_session_counters(const struct iscsi_session *session);
