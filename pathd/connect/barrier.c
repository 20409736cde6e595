/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Implements barrier.h: runs the barrier state machines of all LUNs over one non-blocking socket.
 */
#include "barrier.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/array.h"
#include "base/cleanup.h"
#include "pathd/dsm-barrier.h"
#include "pathd/iscsi-session.h"
#include "core/debug-log.h"
#include "util/memory.h"
#include "util/timer.h"

#define SLOTS_MAX 32 /* our limit: LUNs with an outstanding command */
#define STAGING_BYTES 8192
#define MANAGEMENT_MS 1000 /* unused, because no command is aborted here */

/** The progress of one LUN. */
enum lun_state { LUN_READY_TO_SEND, LUN_OUTSTANDING, LUN_RETRY_WAIT, LUN_REPORTED };

struct lun_job {
	uint64_t lun;
	enum lun_state lun_state;
	struct dsm_barrier machine;
	struct plane_command logged; /* describes the outstanding command for the debug log */
	uint8_t page[DSM_BARRIER_PAGE_BYTES]; /* INQUIRY data that identifies the LUN */
};

struct barrier {
	const struct barrier_events *events;
	void *owner;
	uint32_t session_id; /* for the debug log */
	int fd;
	bool rdma; /* the connection cannot carry commands */
	sd_event_source *io;
	sd_event_source *timer;
	struct iscsi_session *session;
	uint8_t data[DSM_BARRIER_DATA_MAX]; /* read buffer; its content is ignored */
	size_t left;                        /* LUNs not yet reported */
	size_t count;
	struct lun_job lun_jobs[];
};

void barrier_cancel(struct barrier *barrier)
{
	if (!barrier)
		return;
	sd_event_source_disable_unref(barrier->io);
	sd_event_source_disable_unref(barrier->timer);
	iscsi_session_free(barrier->session);
	close(barrier->fd);
	free(barrier);
}

bool barrier_is_running(const struct barrier *barrier, uint64_t lun)
{
	for (size_t i = 0; i < barrier->count; i++)
		if (barrier->lun_jobs[i].lun == lun)
			return barrier->lun_jobs[i].lun_state != LUN_REPORTED;
	return false;
}

static uint64_t now_ms(const struct barrier *barrier)
{
	return loop_now_ms(sd_event_source_get_event(barrier->timer));
}

/* ---- sending ---- */

/* Returns 0, even if the socket buffer is full, or a negative errno. */
static int send_all(struct barrier *barrier, struct fault *fault)
{
	struct iovec iov[ISCSI_SESSION_IOV_MIN];
	struct msghdr message = { .msg_iov = iov };
	size_t bytes;
	ssize_t sent;

	while ((message.msg_iovlen = iscsi_session_gather(barrier->session, iov, ARRAY_SIZE(iov),
							  &bytes)) > 0) {
		sent = sendmsg(barrier->fd, &message, MSG_NOSIGNAL | MSG_DONTWAIT);
		if (sent < 0 && errno != EAGAIN && errno != EINTR)
			return fault_set(fault, -errno, "connection lost: %s", strerror(errno));
		iscsi_session_sent(barrier->session, sent < 0 ? 0 : (size_t)sent);
		if (sent < (ssize_t)bytes)
			break;
	}
	sd_event_source_set_io_events(barrier->io, iscsi_session_wants_send(barrier->session)
							   ? EPOLLIN | EPOLLOUT
							   : EPOLLIN);
	return 0;
}

/* ---- per-LUN commands ---- */

static void report_lun(struct barrier *barrier, struct lun_job *lun_job, const struct fault *fault)
{
	lun_job->lun_state = LUN_REPORTED;
	barrier->left--;
	barrier->events->lun_done(barrier->owner, lun_job->lun, fault);
}

/* Returns true if the current command is the barrier read itself, whose data is irrelevant. */
static bool reads_block(const struct lun_job *lun_job)
{
	return lun_job->machine.command.data_in_length > sizeof(lun_job->page);
}

static void log_sent(const struct barrier *barrier, struct lun_job *lun_job, void *data)
{
	const struct dsm_probe_command *from = &lun_job->machine.command;

	lun_job->logged = (struct plane_command){
		.session_id = barrier->session_id,
		.lun = lun_job->lun,
		.cdb_length = from->cdb_length,
		.ordered = lun_job->machine.ordered,
		.data = data,
		.data_length = from->data_in_length,
	};
	memcpy(lun_job->logged.cdb, from->cdb, from->cdb_length);
	debug_command_sent(&lun_job->logged, "write drain");
}

static void log_response(const struct iscsi_task_result *from, bool responded)
{
	const struct lun_job *lun_job = from->cookie;
	struct plane_result result = {
		.outcome = responded ? PLANE_OUTCOME_RESPONSE : PLANE_OUTCOME_LOST,
		.status = from->status,
		.transferred = from->transferred_bytes,
		.sense_length = MIN_OF((uint32_t)from->sense_bytes, (uint32_t)PLANE_SENSE_MAX),
	};

	if (result.sense_length > 0)
		memcpy(result.sense, from->sense, result.sense_length);
	debug_command_done(&lun_job->logged, &result);
}

static void send_command(struct barrier *barrier, struct lun_job *lun_job)
{
	const struct dsm_probe_command *from = &lun_job->machine.command;
	const struct iovec data = { reads_block(lun_job) ? barrier->data : lun_job->page,
				    from->data_in_length };
	const struct iscsi_command command = {
		.lun = lun_job->lun,
		.cdb = from->cdb,
		.cdb_bytes = from->cdb_length,
		.direction = from->data_in_length > 0 ? ISCSI_DIRECTION_READ : ISCSI_DIRECTION_NONE,
		.attribute = lun_job->machine.ordered ? ISCSI_ATTRIBUTE_ORDERED
						      : ISCSI_ATTRIBUTE_SIMPLE,
		.expected_bytes = from->data_in_length,
		.data = &data,
		.data_count = from->data_in_length > 0,
		.cookie = lun_job,
	};

	if (iscsi_session_submit(barrier->session, &command, NULL) < 0)
		return;
	log_sent(barrier, lun_job, data.iov_base);
	lun_job->lun_state = LUN_OUTSTANDING;
	barrier->events->outstanding(barrier->owner, lun_job->lun, true);
}

static void wait_for_retry(struct barrier *barrier, struct lun_job *lun_job)
{
	lun_job->lun_state = LUN_RETRY_WAIT;
	barrier->events->outstanding(barrier->owner, lun_job->lun, false);
}

static void step(struct barrier *barrier, struct lun_job *lun_job,
		 const struct dsm_probe_event *event)
{
	struct fault fault = { 0 };
	const int action = dsm_barrier_handle(&lun_job->machine, event, &fault);

	if (action == DSM_PROBE_SEND)
		lun_job->lun_state = LUN_READY_TO_SEND;
	else if (action == DSM_PROBE_SLEEP)
		wait_for_retry(barrier, lun_job);
	else if (action == DSM_PROBE_DONE)
		report_lun(barrier, lun_job, NULL);
	else if (action < 0)
		report_lun(barrier, lun_job, &fault);
}

static void on_response(struct barrier *barrier, const struct iscsi_task_result *result)
{
	struct lun_job *lun_job = result->cookie;
	const bool responded = result->outcome == ISCSI_OUTCOME_STATUS ||
			       result->outcome == ISCSI_OUTCOME_DATA_MISSING ||
			       (result->outcome == ISCSI_OUTCOME_DATA_DIGEST &&
				reads_block(lun_job));
	struct dsm_probe_event event = {
		.kind = DSM_PROBE_RESULT,
		.now_ms = now_ms(barrier),
		.outcome = {
			.transport = responded ? DSM_TRANSPORT_DELIVERED : DSM_TRANSPORT_REJECTED,
			.status = result->status,
		},
		.data = lun_job->page,
		.data_length = MIN_OF(result->transferred_bytes, (uint32_t)sizeof(lun_job->page)),
	};

	log_response(result, responded);
	scsi_sense_decode(result->sense, result->sense_bytes, &event.outcome.sense);
	step(barrier, lun_job, &event);
}

/*
 * Sends the commands whose retry delay has expired or that were waiting for a free slot. Returns
 * the time of the next retry.
 */
static uint64_t send_due_commands(struct barrier *barrier)
{
	const struct dsm_probe_event tick = { .kind = DSM_PROBE_TICK, .now_ms = now_ms(barrier) };
	uint64_t next_ms = UINT64_MAX;

	for (size_t i = 0; i < barrier->count; i++) {
		struct lun_job *lun_job = &barrier->lun_jobs[i];

		if (lun_job->lun_state == LUN_RETRY_WAIT)
			step(barrier, lun_job, &tick);
		if (lun_job->lun_state == LUN_RETRY_WAIT)
			next_ms = MIN_OF(next_ms, lun_job->machine.series.wake_ms);
		if (lun_job->lun_state == LUN_READY_TO_SEND &&
		    iscsi_session_available_slots(barrier->session) > 0)
			send_command(barrier, lun_job);
	}
	return next_ms;
}

/* ---- event handling ---- */

static void on_event(struct barrier *barrier, const struct iscsi_event *event)
{
	if (event->kind == ISCSI_EVENT_TASK_DONE)
		on_response(barrier, &event->task);
}

static int process_input(struct barrier *barrier, const uint8_t *bytes, size_t length,
			 struct fault *fault)
{
	struct iscsi_event event = { .kind = ISCSI_EVENT_PONG };
	size_t used;

	while (event.kind != ISCSI_EVENT_NONE) {
		const int code = iscsi_session_receive(barrier->session, bytes, length, &used,
						       &event, fault);

		if (code < 0)
			return code;
		bytes += used;
		length -= used;
		on_event(barrier, &event);
	}
	return 0;
}

static int receive_all(struct barrier *barrier, struct fault *fault)
{
	uint8_t staging[STAGING_BYTES];
	ssize_t got;
	int code;

	while ((got = recv(barrier->fd, staging, sizeof(staging), MSG_DONTWAIT)) > 0) {
		code = process_input(barrier, staging, (size_t)got, fault);
		if (code < 0)
			return code;
	}
	if (got == 0)
		return fault_set(fault, -ECONNRESET, "the target closed the connection");
	if (errno != EAGAIN && errno != EINTR)
		return fault_set(fault, -errno, "connection lost: %s", strerror(errno));
	return 0;
}

static int run_timers(struct barrier *barrier, struct fault *fault)
{
	struct iscsi_event event;
	int code;

	do {
		code = iscsi_session_tick(barrier->session, now_ms(barrier), &event, fault);
		if (code < 0)
			return code;
		on_event(barrier, &event);
	} while (event.kind != ISCSI_EVENT_NONE);
	return 0;
}

static void finish(struct barrier *barrier, const struct fault *fault)
{
	const struct barrier_events *events = barrier->events;
	void *owner = barrier->owner;

	barrier_cancel(barrier);
	events->done(owner, fault);
}

static void confirm_by_login(struct barrier *barrier)
{
	static const struct fault fault = { .code = -EOPNOTSUPP,
					    .text = "iSER cannot send an ORDERED command" };

	for (size_t i = 0; i < barrier->count; i++) {
		struct lun_job *lun_job = &barrier->lun_jobs[i];

		if (lun_job->machine.method != DSM_BARRIER_SIMPLE)
			continue;
		barrier->events->outstanding(barrier->owner, lun_job->lun, true);
		report_lun(barrier, lun_job, NULL);
	}
	finish(barrier, barrier->left > 0 ? &fault : NULL);
}

static void run_once(struct barrier *barrier)
{
	struct fault fault = { 0 };
	uint64_t next_ms = 0;
	int code;

	if (barrier->rdma) {
		confirm_by_login(barrier);
		return;
	}
	code = receive_all(barrier, &fault);
	if (code == 0 && barrier->left > 0)
		next_ms = send_due_commands(barrier);
	if (code == 0 && barrier->left > 0)
		code = run_timers(barrier, &fault);
	/*
	 * The target reads the Logout Request before it sees the close. The response is not needed.
	 */
	if (code == 0 && barrier->left == 0)
		iscsi_session_logout(barrier->session, ISCSI_LOGOUT_CLOSE_SESSION);
	if (code == 0)
		code = send_all(barrier, &fault);
	if (barrier->left == 0) {
		finish(barrier, NULL);
		return;
	}
	if (code < 0) {
		finish(barrier, &fault);
		return;
	}
	timer_set(barrier->timer,
		  MIN_OF(next_ms, iscsi_session_next_deadline_ms(barrier->session)));
}

static int on_io(sd_event_source *source, int fd, uint32_t revents, void *owner)
{
	run_once(owner);
	return 0;
}

static int on_timer(sd_event_source *source, uint64_t usec, void *owner)
{
	run_once(owner);
	return 0;
}

/* ---- setup ---- */

static void init_lun_jobs(struct barrier *barrier, const struct barrier_lun *luns, size_t count,
			  uint64_t at_ms)
{
	const struct dsm_probe_event start = { .kind = DSM_PROBE_START, .now_ms = at_ms };

	for (size_t i = 0; i < count; i++) {
		struct lun_job *lun_job = &barrier->lun_jobs[i];

		lun_job->lun = luns[i].lun;
		dsm_barrier_init(&lun_job->machine, luns[i].block_bytes, luns[i].method);
		dsm_barrier_handle(&lun_job->machine, &start, NULL);
	}
	barrier->count = count;
	barrier->left = count;
}

int barrier_start(struct sd_event *event, uint32_t session_id, int fd,
		  const struct iscsi_negotiated *negotiated, const struct barrier_lun *luns,
		  size_t count, uint32_t timeout_ms, const struct barrier_events *events,
		  void *owner, struct barrier **out, struct fault *fault)
{
	const struct iscsi_session_config config = {
		.slots = SLOTS_MAX,
		.cdb_bytes_max = SCSI_CDB_SIZE,
		.timers = {
			.path_timeout_ms = timeout_ms,
			.nop_interval_ms = timeout_ms,
			.management_timeout_ms = MANAGEMENT_MS,
			.inactivity_timeout_ms = timeout_ms,
		},
	};
	struct barrier *barrier = memory_new(sizeof(*barrier) + count * sizeof(struct lun_job));
	int code;

	barrier->session_id = session_id;
	barrier->fd = fd;
	barrier->rdma = negotiated->parameters.rdma;
	barrier->events = events;
	barrier->owner = owner;
	barrier->timer = timer_new(event, on_timer, barrier);
	code = iscsi_session_new(&config, negotiated, &barrier->session, fault);
	if (code == 0 && sd_event_add_io(event, &barrier->io, fd, EPOLLIN, on_io, barrier) < 0)
		code = fault_set(fault, -ENOMEM,
				 "cannot ask the target whether unacknowledged writes have "
				 "finished: out of memory");
	if (code < 0) {
		barrier_cancel(barrier);
		return code;
	}
	init_lun_jobs(barrier, luns, count, loop_now_ms(event));
	timer_set(barrier->timer, 0);
	*out = barrier;
	return 0;
}

void barrier_log_out(int fd, const struct iscsi_negotiated *negotiated)
{
	const struct iscsi_session_config config = {
		.slots = 1,
		.cdb_bytes_max = SCSI_CDB_SIZE,
		.timers = { .path_timeout_ms = MANAGEMENT_MS,
			    .nop_interval_ms = MANAGEMENT_MS,
			    .management_timeout_ms = MANAGEMENT_MS },
	};
	struct iovec iov[ISCSI_SESSION_IOV_MIN];
	struct msghdr message = { .msg_iov = iov };
	struct iscsi_session *session;
	size_t bytes;

	if (iscsi_session_new(&config, negotiated, &session, NULL) < 0)
		return;
	iscsi_session_logout(session, ISCSI_LOGOUT_CLOSE_SESSION);
	message.msg_iovlen = iscsi_session_gather(session, iov, ARRAY_SIZE(iov), &bytes);
	sendmsg(fd, &message, MSG_NOSIGNAL | MSG_DONTWAIT);
	iscsi_session_free(session);
}
