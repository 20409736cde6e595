/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The lifecycle of a link: attach, logout and connection loss. */
#include "link.h"

#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <sys/socket.h>

#include "base/array.h"
#include "base/cleanup.h"

#include "engine.h"
#include "map.h"

static void set_option(int fd, int level, int option, int value)
{
	/*
	 * Ignore errors: a socket that rejects an option (a Unix socket in a test) does not need
	 * it.
	 */
	setsockopt(fd, level, option, &value, sizeof(value));
}

/* Choose whether close() sends the remaining data in the background, or drops it and sends RST. */
static void set_linger(int fd, bool drop)
{
	const struct linger linger = { .l_onoff = drop, .l_linger = 0 };

	setsockopt(fd, SOL_SOCKET, SO_LINGER, &linger, sizeof(linger));
}

static void prepare_socket(int fd)
{
	fcntl(fd, F_SETFL, fcntl(fd, F_GETFL) | O_NONBLOCK);
	set_option(fd, IPPROTO_TCP, TCP_NODELAY, 1);
	/*
	 * Drop unsent data also if the process is killed: it could arrive after the next daemon's
	 * writes.
	 */
	set_linger(fd, true);
}

static struct iscsi_session_timers session_timers(const struct plane_session_timers *timers)
{
	return (struct iscsi_session_timers){
		.path_timeout_ms = timers->path_timeout_ms,
		.nop_interval_ms = timers->nop_interval_ms,
		.management_timeout_ms = timers->abort_timeout_ms,
	};
}

static int check_ranges(const struct plane_session_config *config, struct fault *fault)
{
	const struct plane_session_timers *timers = &config->timers;

	if (config->session_id >= PLANE_SESSIONS_MAX || config->nexus == 0 || config->slots == 0 ||
	    config->slots > ISCSI_SESSION_SLOTS_MAX)
		return fault_set(fault, -EINVAL, "session %u: queue depth %u must be 1 to %u",
				 config->session_id, config->slots, ISCSI_SESSION_SLOTS_MAX);
	if (timers->path_timeout_ms < 100 || timers->path_timeout_ms > 600000 ||
	    timers->nop_timeout_ms > 600000 || timers->nop_interval_ms < 100 ||
	    timers->nop_interval_ms > 600000 || timers->command_timeout_ms < 1000 ||
	    timers->command_timeout_ms > 600000 || timers->abort_timeout_ms < 1 ||
	    timers->abort_timeout_ms > 600000)
		return fault_set(fault, -EINVAL,
				 "session %u: a timeout or interval is out of range",
				 config->session_id);
	return 0;
}

static void link_freep(struct link **link)
{
	link_free(*link);
}

int link_new(const struct plane_session_config *config, const struct iscsi_negotiated *negotiated,
	     int fd, struct link **out, struct fault *fault)
{
	const uint32_t slots = MIN_OF(config->slots,
				      (uint32_t)(ISCSI_SESSION_SLOTS_MAX - LINK_SPARE_SLOTS));
	const struct iscsi_session_config session_config = {
		.slots = slots + LINK_SPARE_SLOTS,
		.cdb_bytes_max = PLANE_CDB_MAX,
		.timers = session_timers(&config->timers),
	};
	cleanup(link_freep) struct link *link = calloc(1, sizeof(*link));
	int result;

	if (!link) {
		close(fd);
		return fault_set(fault, -ENOMEM, "cannot start the session: out of memory");
	}
	link->watch.fd = fd;
	link->watch.ready = link_on_ready;
	link->session_id = config->session_id;
	link->nexus = config->nexus;
	link->target = config->target;
	link->barrier_timeout_ms = config->barrier_timeout_ms;
	link->slots = slots;
	link->timers = config->timers;
	link->lun_reset = config->lun_reset;
	list_init(&link->node);
	list_init(&link->dirty_node);
	list_init(&link->calls);
	list_init(&link->resets);
	result = check_ranges(config, fault);
	if (result == 0)
		result = iscsi_session_new(&session_config, negotiated, &link->session, fault);
	if (result < 0)
		return result;
	prepare_socket(fd);
	*out = take(link);
	return 0;
}

void link_free(struct link *link)
{
	if (!link)
		return;
	iscsi_session_free(link->session);
	if (link->watch.fd >= 0)
		close(link->watch.fd);
	free(link);
}

static void on_timer(void *context, struct timer *timer)
{
	struct link *link = container_of(timer, struct link, timer);

	if (link->change_limit.due)
		link_on_luns_changed(context, link);
	link_mark_dirty(context, link);
}

/*
 * After a Logout the target may still execute outstanding commands, and LIO does not make the next
 * login wait for them. So if commands are still outstanding, drop the connection instead, and
 * handle them as after any connection loss.
 */
static void on_drain_timer(void *context, struct timer *timer)
{
	struct link *link = container_of(timer, struct link, drain_timer);
	const unsigned int outstanding = (unsigned int)iscsi_session_outstanding(link->session);
	struct fault fault = { 0 };

	if (outstanding > 0) {
		fault_set(&fault, -ETIME, "%u commands were still outstanding at logout",
			  outstanding);
		link_down(context, link, PLANE_DOWN_DROPPED, &fault);
		return;
	}
	link->state = LINK_LOGGING_OUT;
	iscsi_session_logout(link->session, ISCSI_LOGOUT_CLOSE_SESSION);
	link_mark_dirty(context, link);
}

void link_start(struct worker *worker, struct link *link)
{
	struct fault fault = { 0 };
	int result = timers_reserve(&worker->timers, 2);

	link->started_ms = worker->clock.now_ms;
	link->timer.fire = on_timer;
	link->drain_timer.fire = on_drain_timer;
	worker->links[link->session_id] = link;
	list_append(&worker->open_links, &link->node);
	counter_set(link->counters->nexus, link->nexus);
	counter_set(link->counters->unacked_lun_count, 0);
	counter_set(link->counters->unresponsive_ms, 0);
	counter_set(link->counters->unresponsive, false);
	counter_set(link->counters->time2wait_s, 0);
	link->timers_reserved = result == 0;
	if (result == 0)
		result = worker_watch(worker, &link->watch, EPOLLIN);
	if (result < 0) {
		fault_set(&fault, result, "cannot start the session: %s", errno_text(-result));
		link_down(worker, link, PLANE_DOWN_RESET, &fault);
		return;
	}
	maps_on_session(worker, link->session_id);
	link_mark_dirty(worker, link);
}

void link_retime(struct worker *worker, struct link *link,
		 const struct plane_session_timers *timers)
{
	const struct iscsi_session_timers iscsi_timers = session_timers(timers);

	link->timers = *timers;
	iscsi_session_set_timers(link->session, &iscsi_timers);
	link_mark_dirty(worker, link);
}

void link_logout(struct worker *worker, struct link *link, uint32_t drain_ms)
{
	if (link->state != LINK_OPEN)
		return;
	link->state = LINK_DRAINING;
	maps_on_session(worker, link->session_id);
	timer_arm(&worker->timers, &link->drain_timer, worker->clock.now_ns + drain_ms * NS_PER_MS);
	link_mark_dirty(worker, link);
}

/* ---- closed command window ---- */

void link_check_window(struct worker *worker, struct link *link)
{
	const uint64_t until_ms = link->window_closed_ms + link->timers.command_timeout_ms;
	struct fault fault = { 0 };

	if (!link_window_is_closed(link)) {
		link->window_closed_ms = 0;
	} else if (worker->clock.now_ms < until_ms) {
		timer_arm_sooner(&worker->timers, &link->timer, until_ms * NS_PER_MS);
	} else if (link_carries_barrier(link, worker->clock.now_ms)) {
		link->window_closed_ms = worker->clock.now_ms;
	} else {
		fault_set(&fault, -ETIMEDOUT,
			  "the target accepted no new commands: its command window stayed closed "
			  "for %u ms",
			  link->timers.command_timeout_ms);
		link_down(worker, link, PLANE_DOWN_RECOVERY, &fault);
	}
}

/* ---- teardown ---- */

/**
 * Close the socket. Except after a clean logout, discard unsent data, because a delayed write could
 * overwrite a newer one.
 */
static void close_hard(struct link *link)
{
	set_linger(link->watch.fd, link->down_info.reason != PLANE_DOWN_LOGOUT ||
					   iscsi_session_outstanding(link->session) > 0);
	close(link->watch.fd);
	link->watch.fd = -1;
}

static void run_in_loop(void *context, struct message *message)
{
	struct link *link = container_of(message, struct link, message);
	struct plane *plane = context;
	const uint32_t session_id = link->session_id, nexus = link->nexus;
	const struct link_down_info info = link->down_info;

	link_free(link);
	engine_session_down(plane, session_id, nexus, &info);
}

static void discard(struct message *message)
{
	link_free(container_of(message, struct link, message));
}

static void return_to_loop(struct worker *worker, struct deferred_free *deferred_free)
{
	struct link *link = container_of(deferred_free, struct link, deferred_free);

	link->message.run = run_in_loop;
	link->message.discard = discard;
	worker_post(worker, &link->message);
}

static void recover_tasks(struct worker *worker, struct link *link)
{
	struct iscsi_lost lost;

	while (iscsi_session_lost(link->session, &lost)) {
		struct link_task *task = lost.cookie;

		task->interrupted |= lost.sent && link->down_info.reason == PLANE_DOWN_TIMEOUT;
		task->lost(worker, task, link, lost.sent);
	}
}

static void leave_worker(struct worker *worker, struct link *link)
{
	worker->links[link->session_id] = NULL;
	list_remove(&link->node);
	worker_unwatch(worker, &link->watch);
	list_remove(&link->dirty_node);
	if (link->timers_reserved) {
		timers_release(&worker->timers, &link->timer);
		timers_release(&worker->timers, &link->drain_timer);
	}
	counter_set(link->counters->nexus, 0);
	counter_set(link->counters->inflight, 0);
	counter_set(link->counters->inflight_bytes, 0);
}

void link_down(struct worker *worker, struct link *link, enum plane_down reason,
	       const struct fault *fault)
{
	if (link->state == LINK_DOWN)
		return;
	link->state = LINK_DOWN;
	link->down_info.reason = reason;
	link->down_info.fault = *fault;
	close_hard(link);
	leave_worker(worker, link);
	maps_on_session(worker, link->session_id);
	recover_tasks(worker, link);
	counter_set(link->counters->unacked_lun_count, (uint32_t)link->down_info.lost.count);
	link_fail_calls(worker, link);
	link->deferred_free.free = return_to_loop;
	worker_defer_free(worker, &link->deferred_free);
}

void link_time_out(struct worker *worker, struct link *link, const struct fault *fault)
{
	counter_set(link->counters->unresponsive_ms, link->liveness.dead_after_ms);
	link_down(worker, link,
		  link->state == LINK_LOGGING_OUT ? PLANE_DOWN_LOGOUT : PLANE_DOWN_TIMEOUT, fault);
}

void links_stop(struct worker *worker)
{
	struct fault fault = { 0 };

	fault_set(&fault, -ESHUTDOWN, "pathd is shutting down");
	for (size_t i = 0; i < PLANE_SESSIONS_MAX; i++) {
		if (worker->links[i])
			link_down(worker, worker->links[i], PLANE_DOWN_DROPPED, &fault);
	}
}
