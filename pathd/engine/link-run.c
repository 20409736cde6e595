/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The data path of a link: reads, parses and completes all available input, and sends the output
 * once at the end of the pass.
 */
#include <errno.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/uio.h>

#include "engine.h"
#include "link.h"

#define READ_ROUNDS 8 /* per link and pass, for fairness to other sockets */
#define LARGE_IO_BYTES (64u << 10)
#define LARGE_IO_STAGING_BYTES (4u << 10) /* a header plus a short response */
#define DIRECT_IOVECS 16
#define SEND_IOVECS 1024 /* IOV_MAX */

static void on_task_done(struct worker *worker, struct link *link,
			 const struct iscsi_task_result *result)
{
	struct link_task *task = result->cookie;

	link->load.inflight--;
	link->load.inflight_bytes -= task->bytes;
	link->interrupted_tasks -= task->interrupted;
	link->latency.recent_responses++;
	task->done(worker, task, result);
}

__attribute__((noinline)) static void on_timeout(struct worker *worker, struct link *link,
						 uint32_t task)
{
	struct fault fault = { 0 };

	if (iscsi_session_abort(link->session, task) >= 0)
		return;
	fault_set(&fault, -ETIMEDOUT, "a command timed out after %u ms and cannot be aborted",
		  link->timers.command_timeout_ms);
	link_down(worker, link, PLANE_DOWN_RECOVERY, &fault);
}

/** Send LOGICAL UNIT RESET if lun-reset allows it. It aborts the commands of all initiators. */
static bool reset_lun(struct link *link, const struct iscsi_management_result *abort)
{
	const struct link_task *task = abort->cookie;

	return link->lun_reset &&
	       iscsi_session_send_tmf(link->session, ISCSI_TASK_LUN_RESET, task->lun,
				      link->timers.abort_timeout_ms, NULL) >= 0;
}

/** On a barrier's connection, only repeat the abort later. A new session might not wait for the old writes. */
static bool postpone_recovery(const struct worker *worker, struct link *link,
			      const struct iscsi_management_result *abort)
{
	const uint64_t now_ms = worker->clock.now_ms;

	if (!link_carries_barrier(link, now_ms))
		return false;
	iscsi_session_set_deadline(link->session, abort->task,
				   now_ms + link->timers.abort_timeout_ms);
	return true;
}

/**
 * Handle the result of a task management function. A successful abort produces no such event, only
 * the completion of its task. A successful reset completes all affected tasks first.
 */
__attribute__((noinline)) static void on_management_done(
	struct worker *worker, struct link *link, const struct iscsi_management_result *management)
{
	struct fault fault = { 0 };

	if (management->function == ISCSI_TASK_ABORT_TASK_SET)
		return; /* commands that it missed have their own timeouts */
	if (management->function == ISCSI_TASK_LUN_RESET && management->cookie) {
		link_on_reset(worker, link, management);
		return;
	}
	if (management->function == ISCSI_TASK_ABORT_TASK) {
		if (postpone_recovery(worker, link, management) || reset_lun(link, management))
			return;
	} else if (management->responded && management->response == ISCSI_TASK_STATUS_COMPLETE) {
		return;
	}
	if (management->responded)
		fault_set(&fault, -EREMOTEIO,
			  "the target did not abort a timed-out command (task management "
			  "response %u)",
			  (unsigned int)management->response);
	else
		fault_set(&fault, -ETIMEDOUT, "no response to an abort or LUN reset within %u ms",
			  link->timers.abort_timeout_ms);
	link_down(worker, link, PLANE_DOWN_RECOVERY, &fault);
}

__attribute__((noinline)) static void on_async(struct worker *worker, struct link *link,
					       const struct iscsi_async_message *async)
{
	const struct plane_async notice = {
		.event = (uint8_t)async->event,
		.parameter2 = async->parameter2,
		.parameter3 = async->parameter3,
	};
	struct fault fault = { 0 };
	struct scsi_sense sense;

	if (scsi_sense_decode(async->sense, async->sense_bytes, &sense) &&
	    sense.key == SCSI_KEY_UNIT_ATTENTION) {
		link_on_lun_events(worker, link,
				   dsm_classify_sense(sense.key, sense.asc, sense.ascq));
		engine_notify_attention(worker, link, async->lun, &sense);
		return;
	}
	if (async->event == ISCSI_ASYNC_SCSI) /* it does not specify what has changed */
		link_revalidate(worker, link);
	engine_notify_async(worker, link, &notice);
	if (async->event != ISCSI_ASYNC_CONNECTION_DROP && async->event != ISCSI_ASYNC_SESSION_DROP)
		return;
	fault_set(&fault, -ECONNRESET, "the target announced that it will drop the %s",
		  async->event == ISCSI_ASYNC_SESSION_DROP ? "session" : "connection");
	link_down(worker, link, PLANE_DOWN_TARGET, &fault);
}

__attribute__((noinline)) static void on_logout_done(struct worker *worker, struct link *link,
						     const struct iscsi_logout_result *logout)
{
	struct fault fault = { 0 };

	counter_set(link->counters->time2wait_s, logout->time2wait_s);
	fault_set(&fault, -ESHUTDOWN, "logged out");
	link_down(worker, link, PLANE_DOWN_LOGOUT, &fault);
}

/* The handlers of rare events are not inlined, so that a completion needs no stack protector here. */
static void on_event(struct worker *worker, struct link *link, const struct iscsi_event *event)
{
	switch (event->kind) {
	case ISCSI_EVENT_NONE:
	case ISCSI_EVENT_PONG:
	case ISCSI_EVENT_REJECT: /* of a PDU other than a command: nothing waits for it */
		break;
	case ISCSI_EVENT_TASK_DONE:
		on_task_done(worker, link, &event->task);
		break;
	case ISCSI_EVENT_TASK_TIMEOUT:
		on_timeout(worker, link, event->timeout.task);
		break;
	case ISCSI_EVENT_MANAGEMENT_DONE:
		on_management_done(worker, link, &event->management);
		break;
	case ISCSI_EVENT_ASYNC:
		on_async(worker, link, &event->async);
		break;
	case ISCSI_EVENT_DEVIATION:
		engine_notify_deviations(worker, link, event->deviations);
		break;
	case ISCSI_EVENT_LOGOUT_DONE:
		on_logout_done(worker, link, &event->logout);
		break;
	}
}

/* ---- receiving ---- */

static void on_socket_error(struct worker *worker, struct link *link, int error)
{
	struct fault fault = { 0 };

	fault_set(&fault, -error, "the connection failed: %s", errno_text(error));
	link_down(worker, link, error == ETIMEDOUT ? PLANE_DOWN_TIMEOUT : PLANE_DOWN_RESET, &fault);
}

static void on_closed(struct worker *worker, struct link *link)
{
	struct fault fault = { 0 };

	if (link->state == LINK_LOGGING_OUT) {
		fault_set(&fault, -ESHUTDOWN, "logged out");
		link_down(worker, link, PLANE_DOWN_LOGOUT, &fault);
		return;
	}
	fault_set(&fault, -ECONNRESET, "the target closed the connection");
	link_down(worker, link, PLANE_DOWN_RESET, &fault);
}

static void parse(struct worker *worker, struct link *link, const uint8_t *bytes, size_t length)
{
	struct iscsi_event event;
	struct fault fault = { 0 };
	size_t used;

	do {
		if (iscsi_session_receive(link->session, bytes, length, &used, &event, &fault) <
		    0) {
			link_down(worker, link, PLANE_DOWN_PROTOCOL, &fault);
			return;
		}
		bytes += used;
		length -= used;
		on_event(worker, link, &event);
	} while (event.kind != ISCSI_EVENT_NONE && link->state != LINK_DOWN);
}

/*
 * Return how many bytes to read into the staging buffer. With large I/O, read little more than a
 * header, because the payload that follows is better received directly into its buffer than copied.
 */
static size_t staging_bytes(const struct link *link)
{
	const struct policy_nexus_load *load = &link->load;

	if (load->inflight > 0 && load->inflight_bytes / load->inflight >= LARGE_IO_BYTES)
		return LARGE_IO_STAGING_BYTES;
	return WORKER_STAGING_BYTES;
}

/** Read with one system call. Returns true if more data may be available. */
static bool read_once(struct worker *worker, struct link *link)
{
	struct iovec iov[DIRECT_IOVECS + 1];
	size_t direct = 0;
	size_t count = iscsi_session_direct(link->session, iov, DIRECT_IOVECS, &direct);
	const size_t staging = staging_bytes(link);
	const size_t requested = direct + staging;
	ssize_t got;

	if (count == 0) {
		got = recv(link->watch.fd, worker->memory.staging, staging, MSG_DONTWAIT);
	} else {
		iov[count++] = (struct iovec){ worker->memory.staging, staging };
		got = readv(link->watch.fd, iov, (int)count);
	}
	if (got < 0) {
		if (errno != EAGAIN && errno != EINTR)
			on_socket_error(worker, link, errno);
		return false;
	}
	if (got == 0) {
		on_closed(worker, link);
		return false;
	}
	direct = count ? MIN_OF(direct, (size_t)got) : 0;
	if (direct)
		iscsi_session_received_direct(link->session, direct);
	parse(worker, link, worker->memory.staging, (size_t)got - direct);
	return (size_t)got == requested;
}

static void read_all(struct worker *worker, struct link *link)
{
	link_mark_dirty(worker, link);
	for (int round = 0; round < READ_ROUNDS && link->state != LINK_DOWN; round++) {
		if (!read_once(worker, link))
			break;
	}
}

void link_on_ready(struct worker *worker, struct watch *watch, uint32_t events)
{
	struct link *link = container_of(watch, struct link, watch);

	if (link->state == LINK_DOWN)
		return;
	if (events & EPOLLOUT)
		link_mark_dirty(worker, link);
	if (events & (EPOLLIN | EPOLLERR | EPOLLHUP))
		read_all(worker, link);
}

/* ---- sending ---- */

static void watch_writable(struct worker *worker, struct link *link, bool wait)
{
	const uint32_t events = EPOLLIN | (wait ? (uint32_t)EPOLLOUT : 0);

	if (events != link->watch.events)
		worker_rewatch(worker, &link->watch, events);
}

static void send_all(struct worker *worker, struct link *link)
{
	struct iovec iov[SEND_IOVECS];
	struct msghdr message = { .msg_iov = iov };
	size_t bytes;

	for (;;) {
		ssize_t sent;

		message.msg_iovlen = iscsi_session_gather(link->session, iov, SEND_IOVECS, &bytes);
		if (message.msg_iovlen == 0)
			break;
		sent = sendmsg(link->watch.fd, &message, MSG_DONTWAIT | MSG_NOSIGNAL);
		if (sent < 0 && errno != EAGAIN && errno != EINTR) {
			iscsi_session_sent(link->session, 0);
			on_socket_error(worker, link, errno);
			return;
		}
		iscsi_session_sent(link->session, sent < 0 ? 0 : (size_t)sent);
		if (sent < (ssize_t)bytes) {
			watch_writable(worker, link, true);
			return;
		}
	}
	watch_writable(worker, link, false);
}

static void tick(struct worker *worker, struct link *link)
{
	struct iscsi_event event;
	struct fault fault = { 0 };

	do {
		if (iscsi_session_tick(link->session, worker->clock.now_ms, &event, &fault) < 0) {
			link_time_out(worker, link, &fault);
			return;
		}
		on_event(worker, link, &event);
	} while (event.kind != ISCSI_EVENT_NONE && link->state != LINK_DOWN);
}

static void finish_drain(struct worker *worker, struct link *link)
{
	if (link->state != LINK_DRAINING || iscsi_session_outstanding(link->session) > 0)
		return;
	timer_disarm(&worker->timers, &link->drain_timer);
	link->drain_timer.fire(worker, &link->drain_timer);
}

static void update_latency(struct link *link, uint64_t now_ns)
{
	struct link_latency *latency = &link->latency;
	struct policy_nexus_load *load = &link->load;

	latency->waited_ns += (now_ns - latency->since_ns) * latency->inflight;
	latency->since_ns = now_ns;
	if (latency->inflight == 0 || latency->recent_responses > 0)
		load->silent_since_ns = load->inflight > 0 ? now_ns : 0;
	latency->inflight = load->inflight;
	if (latency->recent_responses == 0)
		return;
	load->latency_ns = policy_latency_update(load->latency_ns,
						 latency->waited_ns / latency->recent_responses);
	latency->waited_ns = 0;
	latency->recent_responses = 0;
}

static void publish_counters(const struct link *link)
{
	const struct iscsi_session_counters *from = iscsi_session_counters(link->session);
	struct session_counters *to = link->counters;

	counter_set(to->inflight, link->load.inflight);
	counter_set(to->inflight_bytes, link->load.inflight_bytes);
	counter_set(to->commands, from->commands);
	counter_set(to->bytes_in, from->bytes_received);
	counter_set(to->bytes_out, from->bytes_sent);
	counter_set(to->pings, from->pings);
	counter_set(to->aborts, from->tmfs_sent);
	counter_set(to->digest_errors, from->data_digest_errors);
}

/** Returns the time of the next check, or UINT64_MAX. The link may be down afterwards. */
static uint64_t watch_liveness(struct worker *worker, struct link *link)
{
	const uint64_t since_ms = iscsi_session_waiting_since_ms(link->session);
	const uint32_t delay_ms = link->timers.path_timeout_ms / ISCSI_PING_DELAY_DIVISOR;
	const uint64_t first_ms = since_ms == UINT64_MAX ? UINT64_MAX : since_ms + delay_ms;

	if (worker->clock.now_ms < first_ms) {
		if (link->unresponsive)
			link_set_unresponsive(worker, link, false);
		return first_ms;
	}
	if (worker->clock.now_ms >= link->liveness.planned_ms)
		link_check_liveness(worker, link, since_ms);
	return link->liveness.planned_ms;
}

static void arm_timer(struct worker *worker, struct link *link, uint64_t check_ms)
{
	const uint64_t session_ms = iscsi_session_next_deadline_ms(link->session);
	const uint64_t deadline_ms = MIN_OF(session_ms, check_ms);

	if (deadline_ms != UINT64_MAX)
		timer_arm_sooner(&worker->timers, &link->timer,
				 MAX_OF(deadline_ms, worker->clock.now_ms + 1) * NS_PER_MS);
}

static void flush(struct worker *worker, struct link *link)
{
	uint64_t check_ms;

	if (!list_empty(&link->calls))
		link_submit_calls(worker, link);
	tick(worker, link);
	if (link->window_closed_ms != 0 && link->state != LINK_DOWN)
		link_check_window(worker, link);
	if (link->state == LINK_DOWN)
		return;
	check_ms = watch_liveness(worker, link);
	if (link->state == LINK_DOWN)
		return;
	finish_drain(worker, link);
	send_all(worker, link);
	if (link->state == LINK_DOWN)
		return;
	arm_timer(worker, link, check_ms);
	update_latency(link, worker->clock.now_ns);
	publish_counters(link);
}

void links_flush(struct worker *worker)
{
	struct list dirty;

	list_init(&dirty);
	list_splice(&dirty, &worker->dirty_links);
	while (!list_empty(&dirty)) {
		struct link *link = list_first(&dirty, struct link, dirty_node);

		list_remove(&link->dirty_node);
		flush(worker, link);
		list_remove(&link->dirty_node); /* finish_drain() may have marked it dirty again */
	}
}
