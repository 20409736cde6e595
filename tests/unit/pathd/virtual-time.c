/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Virtual time for a unit test program. Link virtual_time_dep; there is nothing to call.
 *
 * Only one thread runs at a time, until it blocks in one of the functions below. Worker threads
 * therefore run when the event loop has nothing to dispatch, or when the test sleeps. The clock
 * does not advance while any thread can run; then it jumps to the earliest deadline. Events have
 * the same order and the same times on every machine.
 *
 * A thread must wait with sd_event_run(), a sleep, a mutex, a condition variable, a semaphore or
 * pthread_join(). Any other blocking call, such as read() or system(), stops all threads and takes
 * no virtual time. Sockets must have their peer in this process, and TCP sockets need TCP_NODELAY.
 *
 * Unlike tests/fuzz/simulation/virtual.c, this keeps the real sd-event and real threads.
 */
#include <errno.h>
#include <netinet/in.h>
#include <pthread.h>
#include <sched.h>
#include <semaphore.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/timerfd.h>
#include <systemd/sd-event.h>
#include <time.h>
#include <unistd.h>

#include "base/array.h"
#include "base/list.h"

#define NS_PER_US 1000ULL
#define NS_PER_MS 1000000ULL
#define NS_PER_S 1000000000ULL
#define NEVER UINT64_MAX
#define START_NS (1000 * NS_PER_S) /* not 0, which often means "not set" */
#define BUSY_ITERATIONS 10000      /* if the loop is never idle, 1 ms passes after this many */
#define LOOPBACK_ROUNDS 3 /* the longest exchange without a system call: SYN, SYN-ACK, ACK */

/* Each name must be in the list of --wrap options in meson.build. */
#define WRAP(name, type)                           \
	typeof(name) __real_##name, __wrap_##name; \
	__attribute__((used)) type __wrap_##name

struct thread {
	struct list node;
	pthread_t id;
	sem_t scheduled;
	bool blocked;
	const void *object;   /* valid while blocked; NULL for a sleep */
	uint64_t deadline_ns; /* valid while blocked */
	void *(*run)(void *argument);
	void *argument;
};

static struct list threads;
static thread_local struct thread *self; /* NULL in a thread that runs freely */
static _Atomic uint64_t now_ns = START_NS;
static uint64_t realtime_offset_ns;
static uint64_t loop_timer_ns = NEVER; /* the next timer of the event loop; one loop at a time */
static uint64_t random_state;
static int loopback_fd = -1;

static uint64_t to_ns(const struct timespec *time)
{
	return (uint64_t)time->tv_sec * NS_PER_S + (uint64_t)time->tv_nsec;
}

/* Converts an absolute time of either clock. The clocks are decades apart. */
static uint64_t to_deadline_ns(const struct timespec *time)
{
	return to_ns(time) >= realtime_offset_ns ? to_ns(time) - realtime_offset_ns : to_ns(time);
}

/* ---- the scheduler ---- */

static struct thread *first_runnable(void)
{
	struct thread *thread;

	list_for_each(thread, &threads, node)
		if (!thread->blocked)
			return thread;
	return NULL;
}

static bool others_are_runnable(void)
{
	struct thread *thread;

	list_for_each(thread, &threads, node)
		if (thread != self && (!thread->blocked || thread->deadline_ns <= now_ns))
			return true;
	return false;
}

static uint64_t earliest_deadline_ns(void)
{
	uint64_t earliest_ns = NEVER;
	struct thread *thread;

	list_for_each(thread, &threads, node)
		if (thread->blocked)
			earliest_ns = MIN_OF(earliest_ns, thread->deadline_ns);
	return earliest_ns;
}

static void advance_clock(void)
{
	const uint64_t next_ns = earliest_deadline_ns();
	struct thread *thread;

	if (next_ns == NEVER) {
		fputs("virtual time: deadlock: all threads wait without a timeout\n", stderr);
		abort();
	}
	if (next_ns > now_ns)
		now_ns = next_ns;
	list_for_each(thread, &threads, node)
		if (thread->deadline_ns <= now_ns)
			thread->blocked = false;
}

static void wake(const void *object)
{
	struct thread *thread;

	list_for_each(thread, &threads, node)
		if (thread->object == object)
			thread->blocked = false;
}

int __real_sem_post(sem_t *semaphore);
int __real_sem_wait(sem_t *semaphore);

static void schedule_next(void)
{
	if (!first_runnable())
		advance_clock();
	__real_sem_post(&first_runnable()->scheduled);
}

static void wait_until_scheduled(void)
{
	while (__real_sem_wait(&self->scheduled) < 0)
		;
}

/* Runs the other threads until one of them calls wake(@object), or until the deadline. */
static void block(const void *object, uint64_t deadline_ns)
{
	self->blocked = true;
	self->object = object;
	self->deadline_ns = deadline_ns;
	/* Threads that become runnable together run in the order in which they blocked. */
	list_remove(&self->node);
	list_append(&threads, &self->node);
	schedule_next();
	wait_until_scheduled();
}

/* ---- threads ---- */

static void *run_thread(void *argument)
{
	void *result;

	self = argument;
	wait_until_scheduled();
	result = self->run(self->argument);
	list_remove(&self->node);
	wake(self);
	free(self);
	self = NULL;
	schedule_next();
	return result;
}

/* The log writer blocks in read(), so it must run freely. Only it starts with signals blocked. */
static bool is_starting_log_writer(void)
{
	sigset_t blocked;

	pthread_sigmask(SIG_BLOCK, NULL, &blocked);
	return sigismember(&blocked, SIGSEGV);
}

WRAP(pthread_create, int)
(pthread_t *id, const pthread_attr_t *attributes, void *(*run)(void *argument), void *argument)
{
	struct thread *thread;
	int error;

	if (is_starting_log_writer())
		return __real_pthread_create(id, attributes, run, argument);
	thread = malloc(sizeof(*thread));
	if (!thread)
		return EAGAIN;
	*thread = (struct thread){ .run = run, .argument = argument };
	sem_init(&thread->scheduled, 0, 0);
	error = __real_pthread_create(id, attributes, run_thread, thread);
	if (error) {
		free(thread);
		return error;
	}
	thread->id = *id;
	list_append(&threads, &thread->node);
	return 0;
}

WRAP(pthread_join, int)(pthread_t id, void **result)
{
	struct thread *thread;

	list_for_each(thread, &threads, node)
		if (pthread_equal(thread->id, id)) {
			block(thread, NEVER);
			break;
		}
	return __real_pthread_join(id, result);
}

WRAP(pthread_mutex_lock, int)(pthread_mutex_t *mutex)
{
	int error;

	while ((error = pthread_mutex_trylock(mutex)) == EBUSY)
		block(mutex, NEVER);
	return error;
}

WRAP(pthread_mutex_unlock, int)(pthread_mutex_t *mutex)
{
	wake(mutex);
	return __real_pthread_mutex_unlock(mutex);
}

static int wait_for_condition(pthread_cond_t *condition, pthread_mutex_t *mutex,
			      uint64_t deadline_ns)
{
	__wrap_pthread_mutex_unlock(mutex);
	block(condition, deadline_ns);
	__wrap_pthread_mutex_lock(mutex);
	return now_ns >= deadline_ns ? ETIMEDOUT : 0;
}

WRAP(pthread_cond_wait, int)(pthread_cond_t *condition, pthread_mutex_t *mutex)
{
	return wait_for_condition(condition, mutex, NEVER);
}

WRAP(pthread_cond_timedwait, int)
(pthread_cond_t *condition, pthread_mutex_t *mutex, const struct timespec *until)
{
	return wait_for_condition(condition, mutex, to_deadline_ns(until));
}

WRAP(pthread_cond_signal, int)(pthread_cond_t *condition)
{
	struct thread *thread;

	list_for_each(thread, &threads, node)
		if (thread->blocked && thread->object == condition) {
			thread->blocked = false;
			break;
		}
	return 0;
}

WRAP(pthread_cond_broadcast, int)(pthread_cond_t *condition)
{
	wake(condition);
	return 0;
}

static int wait_for_semaphore(sem_t *semaphore, uint64_t deadline_ns)
{
	while (sem_trywait(semaphore) < 0) {
		if (now_ns >= deadline_ns) {
			errno = ETIMEDOUT;
			return -1;
		}
		block(semaphore, deadline_ns);
	}
	return 0;
}

WRAP(sem_wait, int)(sem_t *semaphore)
{
	return wait_for_semaphore(semaphore, NEVER);
}

WRAP(sem_clockwait, int)(sem_t *semaphore, clockid_t clock, const struct timespec *until)
{
	return wait_for_semaphore(semaphore, to_deadline_ns(until));
}

WRAP(sem_post, int)(sem_t *semaphore)
{
	wake(semaphore);
	return __real_sem_post(semaphore);
}

/* ---- clocks and sleeps ---- */

/* Replaces the C library's function, because --wrap does not reach the calls in libsystemd. */
int clock_gettime(clockid_t clock, struct timespec *time)
{
	const uint64_t ns = now_ns + (clock == CLOCK_REALTIME ? realtime_offset_ns : 0);

	if (clock != CLOCK_MONOTONIC && clock != CLOCK_REALTIME)
		return (int)syscall(SYS_clock_gettime, clock, time);
	*time = (struct timespec){ (time_t)(ns / NS_PER_S), (long)(ns % NS_PER_S) };
	return 0;
}

WRAP(time, time_t)(time_t *out)
{
	const time_t now = (time_t)((now_ns + realtime_offset_ns) / NS_PER_S);

	if (out)
		*out = now;
	return now;
}

WRAP(clock_nanosleep, int)
(clockid_t clock, int flags, const struct timespec *time, struct timespec *left)
{
	block(NULL, flags & TIMER_ABSTIME ? to_deadline_ns(time) : now_ns + to_ns(time));
	return 0;
}

WRAP(nanosleep, int)(const struct timespec *time, struct timespec *left)
{
	block(NULL, now_ns + to_ns(time));
	return 0;
}

WRAP(usleep, int)(useconds_t us)
{
	block(NULL, now_ns + us * NS_PER_US);
	return 0;
}

/* The reconnect delay has random jitter. Knuth's MMIX generator makes it repeatable. */
WRAP(getrandom, ssize_t)(void *bytes, size_t length, unsigned int flags)
{
	for (size_t i = 0; i < length; i++) {
		random_state = random_state * 6364136223846793005 + 1442695040888963407;
		((uint8_t *)bytes)[i] = (uint8_t)(random_state >> 56);
	}
	return (ssize_t)length;
}

/* ---- the event loop ---- */

/*
 * Replaces the C library's function for libsystemd. The timerfd never fires: sd-event needs it only
 * to wake up, and compares its timers with the clock in every iteration.
 */
int timerfd_settime(int fd, int flags, const struct itimerspec *value, struct itimerspec *previous)
{
	loop_timer_ns = to_ns(&value->it_value) > 0 ? to_deadline_ns(&value->it_value) : NEVER;
	return 0;
}

/* Within its accuracy, sd-event delays a timer by an amount that depends on the boot ID. */
WRAP(sd_event_add_time, int)
(sd_event *event, sd_event_source **out, clockid_t clock, uint64_t us, uint64_t accuracy_us,
 sd_event_time_handler_t handler, void *owner)
{
	return __real_sd_event_add_time(event, out, clock, us, 1, handler, owner);
}

WRAP(sd_event_add_time_relative, int)
(sd_event *event, sd_event_source **out, clockid_t clock, uint64_t us, uint64_t accuracy_us,
 sd_event_time_handler_t handler, void *owner)
{
	return __real_sd_event_add_time_relative(event, out, clock, us, 1, handler, owner);
}

WRAP(sd_event_source_set_time_accuracy, int)(sd_event_source *source, uint64_t accuracy_us)
{
	return __real_sd_event_source_set_time_accuracy(source, 1);
}

/*
 * Waits until the kernel has delivered all loopback packets; under load it defers that to ksoftirqd.
 * Each CPU has one queue and this process is pinned, so a datagram arrives after all earlier packets.
 */
static void flush_loopback(void)
{
	char byte = 0;

	for (int i = 0; i < LOOPBACK_ROUNDS && send(loopback_fd, &byte, 1, 0) == 1; i++)
		recv(loopback_fd, &byte, 1, 0);
}

WRAP(sd_event_run, int)(sd_event *event, uint64_t timeout_us)
{
	const uint64_t end_ns = timeout_us == UINT64_MAX ? NEVER : now_ns + timeout_us * NS_PER_US;
	static unsigned int busy_iterations;
	uint64_t next_ns;
	int result;

	if (++busy_iterations % BUSY_ITERATIONS == 0)
		block(NULL, now_ns + NS_PER_MS);
	for (;;) {
		flush_loopback();
		result = __real_sd_event_run(event, 0);
		if (result != 0)
			return result;
		busy_iterations = 0;
		if (others_are_runnable()) {
			block(NULL, now_ns);
			continue;
		}
		if (now_ns >= end_ns)
			return 0;
		/* A thread that wakes up earlier may create an event. */
		next_ns = MIN_OF(end_ns, earliest_deadline_ns());
		block(NULL, loop_timer_ns > now_ns ? MIN_OF(next_ns, loop_timer_ns) : next_ns);
	}
}

/* ---- startup ---- */

/* If the loopback interface is down, the socket stays unconnected and there is nothing to flush. */
static void open_loopback(void)
{
	struct sockaddr_in address = { .sin_family = AF_INET,
				       .sin_addr = { htonl(INADDR_LOOPBACK) } };
	socklen_t length = sizeof(address);
	cpu_set_t cpus;

	CPU_ZERO(&cpus);
	CPU_SET(sched_getcpu(), &cpus);
	sched_setaffinity(0, sizeof(cpus), &cpus);
	loopback_fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	if (bind(loopback_fd, (struct sockaddr *)&address, length) == 0 &&
	    getsockname(loopback_fd, (struct sockaddr *)&address, &length) == 0)
		connect(loopback_fd, (struct sockaddr *)&address, length);
}

__attribute__((constructor)) static void start(void)
{
	const char *seed = getenv("PATHD_TEST_SEED");
	static struct thread main_thread;

	realtime_offset_ns = (uint64_t)__real_time(NULL) * NS_PER_S - START_NS;
	random_state = seed ? strtoull(seed, NULL, 0) : 0;
	self = &main_thread;
	self->id = pthread_self();
	sem_init(&self->scheduled, 0, 0);
	list_init(&threads);
	list_append(&threads, &self->node);
	open_loopback();
}
