/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Tests hold.c against a model of the kernel's recovery_tmo. This file replaces session.c, loss.c and
 * sysfs.c, and runs each job immediately.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "kernel/netlink/session.h"
#include "util/shortage.h"

#define ID 1
#define UNKNOWN_ID 2
#define SID 5
#define NOW_MS 7000
#define AT_WORD_2 40  /* of a request: the socket of BIND, or the parameter of SET_PARAM */
#define AT_PAYLOAD 72 /* the value of SET_PARAM, as text */

/* ---- the kernel ---- */

static struct {
	uint32_t recovery_tmo;
	bool overridden; /* it was written through sysfs, so netlink cannot change it */
	bool started;
	int fd;                /* the bound socket; -1: the session's own connection */
	unsigned int timers;   /* how often a stop has started the timer */
	uint32_t timer_s;      /* the duration of the last one */
	int start_result;      /* of START_CONN */
	int write_result;      /* of a write to sysfs */
	bool read_fails;       /* for lack of memory */
	unsigned int failures; /* such reads */
	unsigned int jobs;
} kernel;

static struct netlink_sessions sessions;
static struct netlink_session session;
static int reported_failure;

static int execute(enum netlink_command command, const uint8_t *message)
{
	uint32_t word;
	uint64_t handle;

	memcpy(&word, message + AT_WORD_2, sizeof(word));
	memcpy(&handle, message + AT_WORD_2, sizeof(handle));
	if (command == NETLINK_SET_PARAMETER) {
		assert_int_equal(word, NETLINK_RECOVERY_TIMEOUT);
		if (!kernel.overridden)
			kernel.recovery_tmo = strtoul((const char *)message + AT_PAYLOAD, NULL, 10);
	} else if (command == NETLINK_BIND) {
		assert_false(kernel.started);
		kernel.fd = (int)handle;
	} else if (command == NETLINK_START) {
		assert_int_equal(session.transport, NETLINK_TCP); /* iSER would crash */
		assert_true(fcntl(kernel.fd, F_GETFD) >= 0);
		kernel.started = kernel.start_result == 0;
		return kernel.start_result;
	} else if (command == NETLINK_STOP && kernel.started) {
		kernel.started = false;
		kernel.fd = -1;
		kernel.timers++;
		kernel.timer_s = kernel.recovery_tmo;
	}
	return 0;
}

uint32_t sysfs_read_recovery_timeout(uint32_t sid)
{
	assert_int_equal(sid, SID);
	kernel.failures += kernel.read_fails;
	return kernel.read_fails ? 0 : kernel.recovery_tmo;
}

/* A session on an unconnected socket fails as soon as it is started. */
int sysfs_write_recovery_timeout(uint32_t sid, uint32_t timeout_s)
{
	struct sockaddr_storage peer;
	socklen_t length = sizeof(peer);

	assert_int_equal(sid, SID);
	if (!kernel.started ||
	    (kernel.fd >= 0 && getpeername(kernel.fd, (struct sockaddr *)&peer, &length) < 0))
		return -EBUSY;
	if (kernel.write_result == 0) {
		kernel.overridden = true;
		kernel.recovery_tmo = timeout_s;
	}
	return kernel.write_result;
}

/* ---- the neighbours of hold.c ---- */

unsigned int shortage_failures(void)
{
	return kernel.failures;
}

bool shortage_retry(bool is_first)
{
	return false;
}

struct netlink_session *netlink_session_find(const struct netlink_sessions *all,
					     uint32_t session_id)
{
	return session_id == ID ? &session : NULL;
}

uint64_t netlink_session_now_ms(const struct netlink_sessions *all)
{
	return NOW_MS;
}

void netlink_session_stop(struct netlink_session *stopped,
			  void (*done)(struct netlink_session *, struct netlink_session_job *))
{
	execute(NETLINK_STOP, (const uint8_t[AT_PAYLOAD]){ 0 });
	if (stopped->iser_hold.state == ISER_HOLD_STARTED)
		stopped->iser_hold.state = ISER_HOLD_TIMED;
}

void job_run_batch(struct netlink_session_job *job)
{
	const struct netlink_batch *batch = &job->batch;
	size_t at = 0;

	job->result = 0;
	for (size_t i = 0; i < batch->count; i++) {
		const int result = execute(batch->commands[i], batch->bytes + at);

		if (result < 0)
			job->result = fault_set(&job->fault, result, "rejected");
		at += netlink_message_step(batch->bytes + at, batch->length - at);
	}
}

int job_flush_batch(struct netlink_session_job *job)
{
	job_run_batch(job);
	job->batch.length = job->batch.count = 0;
	return job->result;
}

struct netlink_session_job *job_new(struct netlink_sessions *all, struct netlink_session *owner,
				    void (*done)(struct netlink_session *,
						 struct netlink_session_job *))
{
	static struct netlink_session_job job;

	job = (struct netlink_session_job){ .session = owner, .run = job_run_batch, .done = done };
	return &job;
}

void job_submit(struct netlink_session_job *job)
{
	kernel.jobs++;
	job->run(job);
	if (job->done)
		job->done(job->session, job);
}

static void on_hold_failed(void *owner, uint32_t session_id, const struct fault *fault)
{
	assert_int_equal(session_id, ID);
	assert_true(fault->code < 0);
	reported_failure = fault->code;
}

/* ---- helpers ---- */

/* The session is up, and holds I/O for 30 s. */
static int set_up(void **state)
{
	static const struct netlink_sessions_events events = { .hold_failed = on_hold_failed };

	memset(&kernel, 0, sizeof(kernel));
	kernel.started = true;
	kernel.fd = -1;
	kernel.recovery_tmo = 30;
	reported_failure = 0;
	sessions.events = &events;
	session = (struct netlink_session){ .all = &sessions,
					    .session_id = ID,
					    .sid = SID,
					    .has_sid = true,
					    .state = NETLINK_SESSION_UP,
					    .hold_s = 30 };
	return 0;
}

static void lose_connection(void)
{
	hold_read_foreign(&session);
	session.state = NETLINK_SESSION_WAITING;
	netlink_session_stop(&session, NULL);
	kernel.timers = 0;
}

/* The kernel's connection stays started. */
static void lose_iser_connection_silently(void)
{
	session.transport = NETLINK_ISER;
	session.iser_hold.state = ISER_HOLD_STARTED;
	hold_read_foreign(&session);
	session.state = NETLINK_SESSION_WAITING;
}

/* Does what attach.c does. */
static void log_in(void)
{
	struct netlink_session_job *job = job_new(&sessions, &session, NULL);

	job->sid = SID;
	job->hold_s = session.hold_s;
	job->hold_source = session.hold_source;
	netlink_set_number(&job->batch, SID, NETLINK_RECOVERY_TIMEOUT, session.hold_s);
	job_flush_batch(job);
	kernel.started = true;
	hold_restore(job);
	session.hold_source = job->hold_source;
	session.state = NETLINK_SESSION_UP;
}

static void expect_one_timer(uint32_t seconds)
{
	assert_false(kernel.started);
	assert_int_equal(kernel.timers, 1);
	assert_int_equal(kernel.timer_s, seconds);
	assert_int_equal(reported_failure, 0);
	kernel.timers = 0;
}

static int next_descriptors(void)
{
	const int first = open("/dev/null", O_RDONLY), second = dup(first);

	close(first);
	close(second);
	return first + second;
}

/* ---- the timeout for future failures ---- */

static void new_timeout_does_not_stop_a_working_session(void **state)
{
	const uint32_t values[] = { 5, 0, 600 };

	for (size_t i = 0; i < sizeof(values) / sizeof(*values); i++) {
		netlink_sessions_hold(&sessions, ID, values[i]);
		assert_int_equal(kernel.recovery_tmo, values[i]);
		assert_int_equal(netlink_sessions_recovery_timeout(&sessions, ID), values[i]);
	}
	assert_int_equal(kernel.timers, 0);
	assert_false(kernel.overridden);
}

static void unchanged_timeout_is_not_sent(void **state)
{
	netlink_sessions_hold(&sessions, ID, 30);
	assert_int_equal(kernel.jobs, 0);
}

static void timeout_is_only_stored_before_the_kernel_session_exists(void **state)
{
	session.has_sid = false;
	session.state = NETLINK_SESSION_WAITING;
	netlink_sessions_hold(&sessions, ID, 5);
	netlink_sessions_hold_now(&sessions, ID, 0);
	assert_int_equal(kernel.jobs, 0);
	assert_int_equal(netlink_sessions_recovery_timeout(&sessions, ID), 5);
}

static void unknown_session_is_ignored(void **state)
{
	netlink_sessions_hold(&sessions, UNKNOWN_ID, 5);
	netlink_sessions_hold_now(&sessions, UNKNOWN_ID, 0);
	netlink_sessions_start_hold(&sessions, UNKNOWN_ID);
	assert_int_equal(kernel.jobs, 0);
	assert_int_equal(netlink_sessions_recovery_timeout(&sessions, UNKNOWN_ID), 0);
	assert_int_equal(netlink_sessions_foreign_timeout(&sessions, UNKNOWN_ID), 0);
}

static void only_a_shorter_timeout_applies_to_held_io(void **state)
{
	lose_connection();
	netlink_sessions_hold(&sessions, ID, 31);
	assert_int_equal(kernel.recovery_tmo, 31);
	assert_int_equal(kernel.timers, 0);
	netlink_sessions_hold(&sessions, ID, 30);
	expect_one_timer(30);
}

/* ---- the timeout of the current outage ---- */

static void hold_now_restarts_the_timer_only_without_a_connection(void **state)
{
	const int descriptors = next_descriptors();

	for (session.state = 0; session.state <= NETLINK_SESSION_DESTROYING; session.state++)
		if (session.state != NETLINK_SESSION_WAITING)
			netlink_sessions_hold_now(&sessions, ID, 60);
	assert_int_equal(kernel.jobs, 0);
	lose_connection();
	netlink_sessions_hold_now(&sessions, ID, 60);
	expect_one_timer(60);
	assert_int_equal(next_descriptors(), descriptors);
	log_in();
	assert_int_equal(kernel.recovery_tmo, 30);
	assert_false(kernel.overridden);
	assert_int_equal(session.hold_source.kind, HOLD_FROM_NETLINK);
}

static void only_a_release_delays_the_next_login(void **state)
{
	lose_connection();
	netlink_sessions_hold_now(&sessions, ID, 1);
	assert_int_equal(session.releasing_ms, 0);
	netlink_sessions_hold_now(&sessions, ID, 0);
	assert_int_equal(session.releasing_ms, NOW_MS);
}

static void rejected_restart_is_reported(void **state)
{
	lose_connection();
	kernel.start_result = -EINVAL;
	netlink_sessions_hold_now(&sessions, ID, 60);
	assert_int_equal(reported_failure, -EINVAL);
}

/* ---- a value that another program has written to sysfs ---- */

static void foreign_timeout_is_replaced_for_one_outage(void **state)
{
	const int descriptors = next_descriptors();

	sysfs_write_recovery_timeout(SID, 25);
	lose_connection();
	assert_int_equal(netlink_sessions_foreign_timeout(&sessions, ID), 25);
	netlink_sessions_hold_now(&sessions, ID, 60);
	expect_one_timer(60);
	netlink_sessions_hold_now(&sessions, ID, 0);
	expect_one_timer(0);
	assert_int_equal(next_descriptors(), descriptors);
	log_in();
	assert_int_equal(kernel.recovery_tmo, 25);
	netlink_sessions_hold(&sessions, ID, 6);
	assert_int_equal(kernel.recovery_tmo, 25);
}

static void own_timeout_is_written_to_sysfs_once_netlink_is_ignored(void **state)
{
	sysfs_write_recovery_timeout(SID, 30);
	lose_connection();
	assert_int_equal(netlink_sessions_foreign_timeout(&sessions, ID), 0);
	netlink_sessions_hold_now(&sessions, ID, 0);
	expect_one_timer(0);
	log_in();
	assert_int_equal(kernel.recovery_tmo, 30);
	netlink_sessions_hold(&sessions, ID, 6);
	assert_int_equal(kernel.recovery_tmo, 6);
}

static void foreign_timeout_is_limited(void **state)
{
	sysfs_write_recovery_timeout(SID, UINT32_MAX);
	lose_connection();
	assert_int_equal(netlink_sessions_foreign_timeout(&sessions, ID), PLANE_RECOVERY_MAX_S);
}

static void timeout_of_zero_is_not_foreign(void **state)
{
	sysfs_write_recovery_timeout(SID, 0);
	lose_connection();
	log_in();
	assert_int_equal(kernel.recovery_tmo, 30);
	assert_int_equal(session.hold_source.kind, HOLD_FROM_SYSFS);
}

static void failed_read_keeps_the_known_foreign_timeout(void **state)
{
	sysfs_write_recovery_timeout(SID, 25);
	lose_connection();
	log_in();
	kernel.read_fails = true;
	lose_connection();
	assert_int_equal(netlink_sessions_foreign_timeout(&sessions, ID), 25);
}

static void connection_is_stopped_after_a_failed_write(void **state)
{
	sysfs_write_recovery_timeout(SID, 25);
	lose_connection();
	kernel.write_result = -EACCES;
	netlink_sessions_hold_now(&sessions, ID, 60);
	assert_int_equal(reported_failure, -EACCES);
	assert_false(kernel.started);
}

static void rejected_restart_is_reported_with_a_foreign_timeout(void **state)
{
	sysfs_write_recovery_timeout(SID, 25);
	rejected_restart_is_reported(state);
}

/* ---- iSER ---- */

static void iser_release_stops_the_connection_with_no_timeout(void **state)
{
	lose_iser_connection_silently();
	netlink_sessions_hold_now(&sessions, ID, 60);
	assert_true(kernel.started);
	netlink_sessions_hold_now(&sessions, ID, 0);
	expect_one_timer(0);
	assert_int_equal(session.iser_hold.state, ISER_HOLD_NONE);
	assert_int_equal(session.releasing_ms, NOW_MS);
}

static void iser_release_overrides_a_foreign_timeout(void **state)
{
	sysfs_write_recovery_timeout(SID, 25);
	iser_release_stops_the_connection_with_no_timeout(state);
}

static void iser_timer_runs_to_its_end_once_it_has_started(void **state)
{
	lose_iser_connection_silently();
	netlink_sessions_start_hold(&sessions, ID);
	expect_one_timer(30);
	netlink_sessions_hold(&sessions, ID, 5);
	netlink_sessions_hold_now(&sessions, ID, 60);
	assert_int_equal(session.iser_hold.state, ISER_HOLD_TIMED);
	netlink_sessions_hold_now(&sessions, ID, 0);
	assert_int_equal(session.iser_hold.state, ISER_HOLD_RELEASED);
	assert_int_equal(kernel.timers, 0);
}

static void start_hold_stops_only_a_failed_iser_connection(void **state)
{
	session.iser_hold.state = ISER_HOLD_STARTED;
	netlink_sessions_start_hold(&sessions, ID);
	session.iser_hold.state = ISER_HOLD_NONE;
	session.state = NETLINK_SESSION_WAITING;
	netlink_sessions_start_hold(&sessions, ID);
	assert_true(kernel.started);
}

#define TEST(name) cmocka_unit_test_setup(name, set_up)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(new_timeout_does_not_stop_a_working_session),
		TEST(unchanged_timeout_is_not_sent),
		TEST(timeout_is_only_stored_before_the_kernel_session_exists),
		TEST(unknown_session_is_ignored),
		TEST(only_a_shorter_timeout_applies_to_held_io),
		TEST(hold_now_restarts_the_timer_only_without_a_connection),
		TEST(only_a_release_delays_the_next_login),
		TEST(rejected_restart_is_reported),
		TEST(foreign_timeout_is_replaced_for_one_outage),
		TEST(own_timeout_is_written_to_sysfs_once_netlink_is_ignored),
		TEST(foreign_timeout_is_limited),
		TEST(timeout_of_zero_is_not_foreign),
		TEST(failed_read_keeps_the_known_foreign_timeout),
		TEST(connection_is_stopped_after_a_failed_write),
		TEST(rejected_restart_is_reported_with_a_foreign_timeout),
		TEST(iser_release_stops_the_connection_with_no_timeout),
		TEST(iser_release_overrides_a_foreign_timeout),
		TEST(iser_timer_runs_to_its_end_once_it_has_started),
		TEST(start_hold_stops_only_a_failed_iser_connection),
	};

	return cmocka_run_group_tests_name("netlink hold", tests, NULL, NULL);
}
