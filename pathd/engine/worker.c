/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The I/O thread: its event loop, startup and shutdown. */
#include "worker.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/timerfd.h>
#include <time.h>
#include <unistd.h>
#include <urcu/urcu-memb.h>

#include "engine.h"
#include "epoll-wait.h"
#include "io.h"
#include "link.h"
#include "map.h"
#include "engine/nbd/server.h"
#include "util/shortage.h"

#define EVENTS_MAX 256
#define EVENT_ROUNDS (PLANE_SESSIONS_MAX / EVENTS_MAX) /* per pass: enough to serve every session */
#define ALARM_NS_MIN 10000000             /* our limit: shorter waits use the epoll timeout */
#define KEEP_BYTES_MAX ((size_t)64 << 20) /* our limit: cache of free buffers */

static void read_clock(struct worker *worker)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	worker->clock.now_ns = (uint64_t)now.tv_sec * 1000000000 + (uint64_t)now.tv_nsec;
	worker->clock.now_ms = worker->clock.now_ns / NS_PER_MS;
}

/** Return the latest time at which the next pass must begin. */
static uint64_t next_wake_ns(const struct worker *worker)
{
	if (!list_empty(&worker->fresh) || !list_empty(&worker->retries))
		return 0;
	return timers_next(&worker->timers);
}

static struct timespec to_timespec(uint64_t ns)
{
	return (struct timespec){ (time_t)(ns / 1000000000), (long)(ns % 1000000000) };
}

/*
 * An epoll timeout starts and cancels a kernel timer in every wait, although most waits end early.
 * So use a timerfd for distant deadlines. It stays armed until it expires, and the waits in between
 * need no timeout.
 */
static bool set_alarm(struct worker *worker, uint64_t wake_ns)
{
	const struct itimerspec alarm = { .it_value = to_timespec(wake_ns) };

	if (worker->alarm_ns != 0 && worker->alarm_ns <= wake_ns)
		return true;
	if (timerfd_settime(worker->alarm_watch.fd, TFD_TIMER_ABSTIME, &alarm, NULL) < 0)
		return false;
	worker->alarm_ns = wake_ns;
	return true;
}

static void on_alarm(struct worker *worker, struct watch *watch, uint32_t events)
{
	uint64_t count;

	if (read(watch->fd, &count, sizeof(count)) > 0)
		worker->alarm_ns = 0;
}

static int wait_for(struct worker *worker, struct epoll_event *events, uint64_t wake_ns)
{
	const uint64_t now_ns = worker->clock.now_ns;
	const uint64_t wait_ns = wake_ns > now_ns ? wake_ns - now_ns : 0;
	const struct timespec timeout = to_timespec(wait_ns);

	if (wake_ns == UINT64_MAX || (wait_ns >= ALARM_NS_MIN && set_alarm(worker, wake_ns)))
		return epoll_wait(worker->epoll_fd, events, EVENTS_MAX, -1);
	if (wait_ns == 0)
		return epoll_wait(worker->epoll_fd, events, EVENTS_MAX, 0);
	return epoll_wait_precise(worker->epoll_fd, events, EVENTS_MAX, &timeout);
}

/** Wait for events. Does not sleep if work is due. */
static int wait_for_events(struct worker *worker, struct epoll_event *events)
{
	const int count = wait_for(worker, events, next_wake_ns(worker));

	read_clock(worker);
	return count;
}

static void run_deferred_frees(struct worker *worker)
{
	while (worker->deferred_frees) {
		struct deferred_free *deferred_free = worker->deferred_frees;

		worker->deferred_frees = deferred_free->next;
		deferred_free->free(worker, deferred_free);
	}
}

/*
 * Handle all ready sockets before the timers run. After a stall of this thread, a session must not
 * time out while its data is still unread.
 */
static void run_ready(struct worker *worker)
{
	struct epoll_event events[EVENTS_MAX];
	int count = wait_for_events(worker, events);

	for (int round = 1; count > 0; round++) {
		for (int i = 0; i < count; i++) {
			struct watch *watch = events[i].data.ptr;

			watch->ready(worker, watch, events[i].events);
		}
		if (count < EVENTS_MAX || round == EVENT_ROUNDS)
			break;
		count = wait_for(worker, events, 0);
	}
}

static void pass(struct worker *worker)
{
	const uint64_t sequence = worker->sequence;

	run_ready(worker);
	timers_run(&worker->timers, worker->clock.now_ns, worker);
	io_run_retries(worker);
	maps_run_waiting(worker);
	io_run_fresh(worker);
	links_flush(worker);
	clients_flush(worker);
	if (worker->sequence != sequence)
		timer_arm_sooner(&worker->timers, &worker->stall_timer,
				 (worker->clock.now_ms + PLANE_STALL_MS + 1) * NS_PER_MS);
	run_deferred_frees(worker);
}

static void *run(void *argument)
{
	struct worker *worker = argument;

	/* Only this thread can free the I/O buffers, so it must not wait for memory. */
	shortage_set_waits(0);
	urcu_memb_register_thread();
	read_clock(worker);
	while (!worker->stop)
		pass(worker);
	urcu_memb_unregister_thread();
	return NULL;
}

static void on_mail(struct worker *worker, struct watch *watch, uint32_t events)
{
	mailbox_drain(&worker->mailbox, worker);
}

static int allocate(struct worker *worker, size_t memory_bytes)
{
	worker->memory.staging = malloc(WORKER_STAGING_BYTES);
	worker->memory.zeroes = calloc(1, WORKER_ZEROES_BYTES);
	worker->links = calloc(PLANE_SESSIONS_MAX, sizeof(struct link *));
	if (!worker->memory.staging || !worker->memory.zeroes || !worker->links)
		return -ENOMEM;
	worker->memory.buffers.cache_bytes_max = KEEP_BYTES_MAX;
	worker->memory.buffers.bytes_max = memory_bytes;
	return timers_reserve(&worker->timers, 2);
}

static void free_memory(struct worker *worker)
{
	while (worker->memory.requests) {
		struct request *request = worker->memory.requests;

		worker->memory.requests = (struct request *)request->node.next;
		free(request);
	}
	buffers_close(&worker->memory.buffers);
	timers_close(&worker->timers);
	free(worker->memory.staging);
	free(worker->memory.zeroes);
	free(worker->links);
	if (worker->alarm_watch.fd >= 0)
		close(worker->alarm_watch.fd);
	if (worker->epoll_fd >= 0)
		close(worker->epoll_fd);
}

static int start_thread(struct worker *worker)
{
	sigset_t all, before;
	int result;

	/* Signals are handled by the main loop only. */
	sigfillset(&all);
	pthread_sigmask(SIG_BLOCK, &all, &before);
	result = -pthread_create(&worker->thread, NULL, run, worker);
	pthread_sigmask(SIG_SETMASK, &before, NULL);
	if (result == 0)
		pthread_setname_np(worker->thread, "pathd-io");
	return result;
}

static int open_descriptors(struct worker *worker)
{
	int result;

	worker->epoll_fd = epoll_create1(EPOLL_CLOEXEC);
	if (worker->epoll_fd < 0)
		return -errno;
	result = mailbox_open(&worker->mailbox);
	if (result < 0)
		return result;
	worker->mail_watch = (struct watch){ .fd = worker->mailbox.fd, .ready = on_mail };
	result = worker_watch(worker, &worker->mail_watch, EPOLLIN);
	if (result < 0)
		return result;
	worker->alarm_watch.fd = timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC | TFD_NONBLOCK);
	if (worker->alarm_watch.fd < 0)
		return -errno;
	return worker_watch(worker, &worker->alarm_watch, EPOLLIN);
}

int worker_start(struct worker *worker, struct mailbox *outbox, size_t memory_bytes)
{
	int result;

	*worker = (struct worker){ .outbox = outbox, .epoll_fd = -1 };
	worker->mailbox.fd = -1;
	worker->alarm_watch = (struct watch){ .fd = -1, .ready = on_alarm };
	worker->delay_timer.fire = io_on_delay_timer;
	worker->stall_timer.fire = stall_on_timer;
	list_init(&worker->maps);
	list_init(&worker->fresh);
	list_init(&worker->retries);
	list_init(&worker->delayed);
	list_init(&worker->waiting_maps);
	list_init(&worker->open_links);
	list_init(&worker->dirty_links);
	list_init(&worker->dirty_clients);
	list_init(&worker->memory_waiters);
	list_init(&worker->memory_waiters_holding);
	list_init(&worker->memory_waiters_no_path);
	list_init(&worker->full_maps);
	result = allocate(worker, memory_bytes);
	if (result == 0)
		result = open_descriptors(worker);
	if (result == 0)
		result = start_thread(worker);
	if (result < 0) {
		mailbox_close(&worker->mailbox);
		free_memory(worker);
	}
	return result;
}

static void on_stop(void *context, struct message *message)
{
	struct worker *worker = context;

	worker->stop = true;
}

static void discard_nothing(struct message *message)
{
}

void worker_stop(struct worker *worker)
{
	struct message message = { .run = on_stop, .discard = discard_nothing };

	mailbox_post(&worker->mailbox, &message);
	pthread_join(worker->thread, NULL);
	mailbox_close(&worker->mailbox);
	/* The thread has exited, so the calling thread now owns its objects. */
	maps_stop(worker);
	run_deferred_frees(worker);
	free_memory(worker);
}
