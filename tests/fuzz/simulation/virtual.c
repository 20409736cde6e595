/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The virtual clock, and a simulated I/O thread that runs in the calling thread. */
#include "virtual.h"

#include <assert.h>
#include <errno.h>
#include <pthread.h>
#include <setjmp.h>
#include <sys/epoll.h>
#include <sys/random.h>
#include <sys/timerfd.h>
#include <time.h>
#include <urcu/urcu-memb.h>

#include "base/array.h"

#include "loop.h"

#define BEGIN_NS 1000000000000 /* any value except 0 */
#define NS_PER_MS 1000000
#define WAITS_MAX 10000 /* our limit: more epoll_wait() calls in one run mean a busy loop */

static struct {
	bool on;
	uint64_t now_ns;
	uint64_t wake_ns; /* when the wait of the I/O thread times out */
	uint64_t random;
	unsigned int waits;
	void *(*run)(void *argument); /* thread function; NULL: no thread exists */
	void *argument;
	jmp_buf out_of_wait;
} virtual_state;

void virtual_begin(void)
{
	virtual_state.on = true;
	virtual_state.now_ns = BEGIN_NS;
	virtual_state.wake_ns = UINT64_MAX;
	virtual_state.random = 0;
	virtual_state.run = NULL;
}

void virtual_end(void)
{
	assert(!virtual_state.run);
	virtual_state.on = false;
}

uint64_t virtual_now_ms(void)
{
	return virtual_state.now_ns / NS_PER_MS;
}

void virtual_advance_us(uint64_t us)
{
	virtual_state.now_ns += us * 1000;
}

uint64_t virtual_next_timer_ns(struct sd_event *event, uint64_t most_ms)
{
	const uint64_t last_ns = virtual_state.now_ns + most_ms * NS_PER_MS;
	const uint64_t next_us = loop_next_us(event);
	uint64_t next_ns = MIN_OF(virtual_state.wake_ns, last_ns);

	if (next_us < next_ns / 1000)
		next_ns = next_us * 1000;
	return MAX_OF(virtual_state.now_ns, next_ns);
}

void virtual_advance_to_timer(struct sd_event *event, uint64_t most_ms)
{
	virtual_state.now_ns = virtual_next_timer_ns(event, most_ms);
}

/*
 * When the thread would block, longjmp() returns here, and the next call restarts the thread
 * function. This works because the thread has no state on its stack while it waits.
 */
void virtual_run_thread(void)
{
	if (!virtual_state.run)
		return;
	virtual_state.waits = 0;
	if (setjmp(virtual_state.out_of_wait) != 0)
		return;
	virtual_state.run(virtual_state.argument);
	virtual_state.run = NULL;
}

/* ---- functions that the linker substitutes (--wrap) ---- */

int __real_clock_gettime(clockid_t clock, struct timespec *at);
int __wrap_clock_gettime(clockid_t clock, struct timespec *at);
int __wrap_clock_gettime(clockid_t clock, struct timespec *at)
{
	if (!virtual_state.on || (clock != CLOCK_MONOTONIC && clock != CLOCK_REALTIME))
		return __real_clock_gettime(clock, at);
	*at = (struct timespec){ (time_t)(virtual_state.now_ns / 1000000000),
				 (long)(virtual_state.now_ns % 1000000000) };
	return 0;
}

static int wait_until(int fd, struct epoll_event *events, int max, uint64_t wake_ns)
{
	const int count = epoll_wait(fd, events, max, 0);

	if (count != 0 || wake_ns <= virtual_state.now_ns)
		return count;
	virtual_state.wake_ns = wake_ns;
	longjmp(virtual_state.out_of_wait, 1);
}

int __real_epoll_wait(int fd, struct epoll_event *events, int max, int timeout_ms);
int __wrap_epoll_wait(int fd, struct epoll_event *events, int max, int timeout_ms);
int __wrap_epoll_wait(int fd, struct epoll_event *events, int max, int timeout_ms)
{
	assert(!virtual_state.on || ++virtual_state.waits < WAITS_MAX);
	if (!virtual_state.on || timeout_ms == 0)
		return __real_epoll_wait(fd, events, max, timeout_ms);
	return wait_until(fd, events, max,
			  timeout_ms < 0 ? UINT64_MAX
					 : virtual_state.now_ns + (uint64_t)timeout_ms * NS_PER_MS);
}

int __wrap_epoll_wait_precise(int fd, struct epoll_event *events, int max,
			      const struct timespec *timeout);
int __wrap_epoll_wait_precise(int fd, struct epoll_event *events, int max,
			      const struct timespec *timeout)
{
	return wait_until(fd, events, max,
			  virtual_state.now_ns + (uint64_t)timeout->tv_sec * 1000000000 +
				  (uint64_t)timeout->tv_nsec);
}

/* Fail, so that the I/O thread passes a timeout to each wait instead of using a timerfd. */
int __wrap_timerfd_settime(int fd, int flags, const struct itimerspec *at,
			   struct itimerspec *before);
int __wrap_timerfd_settime(int fd, int flags, const struct itimerspec *at,
			   struct itimerspec *before)
{
	errno = ENOSYS;
	return -1;
}

/* Return a deterministic sequence, so that simulations are reproducible. */
ssize_t __real_getrandom(void *bytes, size_t length, unsigned int flags);
ssize_t __wrap_getrandom(void *bytes, size_t length, unsigned int flags);
ssize_t __wrap_getrandom(void *bytes, size_t length, unsigned int flags)
{
	if (!virtual_state.on)
		return __real_getrandom(bytes, length, flags);
	for (size_t i = 0; i < length; i++) {
		virtual_state.random = virtual_state.random * 6364136223846793005 +
				       1442695040888963407;
		((uint8_t *)bytes)[i] = (uint8_t)(virtual_state.random >> 56);
	}
	return (ssize_t)length;
}

int __real_pthread_create(pthread_t *thread, const pthread_attr_t *attributes,
			  void *(*run)(void *argument), void *argument);
int __wrap_pthread_create(pthread_t *thread, const pthread_attr_t *attributes,
			  void *(*run)(void *argument), void *argument);
int __wrap_pthread_create(pthread_t *thread, const pthread_attr_t *attributes,
			  void *(*run)(void *argument), void *argument)
{
	if (!virtual_state.on)
		return __real_pthread_create(thread, attributes, run, argument);
	assert(!virtual_state.run);
	virtual_state.run = run;
	virtual_state.argument = argument;
	*thread = pthread_self();
	return 0;
}

int __real_pthread_join(pthread_t thread, void **result);
int __wrap_pthread_join(pthread_t thread, void **result);
int __wrap_pthread_join(pthread_t thread, void **result)
{
	if (!virtual_state.on)
		return __real_pthread_join(thread, result);
	virtual_run_thread();
	assert(!virtual_state.run); /* the thread must have been asked to stop */
	return 0;
}

/* ---- liburcu stubs: with a single thread, callbacks can run immediately ---- */

void urcu_memb_register_thread(void)
{
}

void urcu_memb_unregister_thread(void)
{
}

void urcu_memb_read_lock(void)
{
}

void urcu_memb_read_unlock(void)
{
}

void urcu_memb_barrier(void)
{
}

struct call_rcu_data *urcu_memb_get_default_call_rcu_data(void)
{
	return NULL;
}

void urcu_memb_call_rcu(struct rcu_head *head, void (*run)(struct rcu_head *head))
{
	run(head);
}
