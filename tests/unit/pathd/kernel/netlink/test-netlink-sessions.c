/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Tests kernel iSCSI sessions and their executor thread against a fake kernel. The fake kernel
 * executes every command successfully unless a test sets an error, and sends the events that the
 * test injects. This file replaces command.c, sysfs.c, store.c and carrier.c.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <systemd/sd-event.h>
#include <unistd.h>

#include "kernel/module.h"
#include "kernel/netlink/session.h"

#define SID 5
#define HOST 3
#define JOB_MS 50 /* an executor job completes within this time */

/* ---- fake kernel ---- */

static struct {
	pthread_mutex_t lock;
	int events[2];    /* socket pair: the test's end, pathd's end */
	int start_result; /* result of the next START */
	enum sysfs_session state;
	bool fails_after_read; /* the session fails right after its state is read */
	unsigned int hold_s;   /* recovery_tmo */
	bool overridden;       /* it was written through sysfs */
	uint32_t busy;         /* number of commands that never complete */
	unsigned int sent;     /* number of PDUs sent */
	bool release_pending;
	unsigned int removals; /* number of commands to destroy the session */
} kernel = { .lock = PTHREAD_MUTEX_INITIALIZER };

int command_open(struct command_socket *command, struct fault *fault)
{
	return 0;
}

void command_close(struct command_socket *command)
{
}

bool command_refresh_transport(struct command_socket *command)
{
	return false;
}

int module_load(const char *name, struct fault *fault)
{
	return 0;
}

/*
 * Handles SET_PARAM. The parameter number is the third word of the request, and the value follows
 * the iscsi_uevent as text.
 */
static void handle_set_param(const uint8_t *message)
{
	uint32_t parameter;

	memcpy(&parameter, message + 40, sizeof(parameter));
	if (parameter == NETLINK_RECOVERY_TIMEOUT && !kernel.overridden)
		kernel.hold_s = (unsigned int)strtoul((const char *)message + 72, NULL, 10);
}

int command_run(struct command_socket *command, struct netlink_batch *batch,
		struct netlink_reply *replies, struct fault *fault)
{
	size_t at = 0;

	pthread_mutex_lock(&kernel.lock);
	for (size_t i = 0; i < batch->count; i++) {
		if (batch->commands[i] == NETLINK_SET_PARAMETER)
			handle_set_param(batch->bytes + at);
		at += netlink_message_step(batch->bytes + at, batch->length - at);
		replies[i] = (struct netlink_reply){ .sid = SID, .host = HOST };
		kernel.sent += batch->commands[i] == NETLINK_SEND_PDU;
		kernel.removals += batch->commands[i] == NETLINK_DESTROY_SESSION;
		if (batch->commands[i] != NETLINK_START)
			continue;
		replies[i].result = kernel.start_result;
		kernel.start_result = 0;
	}
	pthread_mutex_unlock(&kernel.lock);
	return 0;
}

enum sysfs_session sysfs_session_state(uint32_t sid)
{
	enum sysfs_session state;

	pthread_mutex_lock(&kernel.lock);
	state = kernel.state;
	if (kernel.fails_after_read)
		kernel.state = SYSFS_SESSION_WAITING;
	pthread_mutex_unlock(&kernel.lock);
	return state;
}

uint32_t sysfs_read_recovery_timeout(uint32_t sid)
{
	return kernel.hold_s;
}

int sysfs_write_recovery_timeout(uint32_t sid, uint32_t timeout_s)
{
	kernel.overridden = true;
	kernel.hold_s = timeout_s;
	return 0;
}

bool sysfs_release_is_pending(uint32_t sid)
{
	return kernel.release_pending;
}

void sysfs_visit_sessions(void (*visit)(void *owner, uint32_t sid), void *owner)
{
	visit(owner, SID);
}

int sysfs_describe(uint32_t sid, enum sysfs_session state, struct sysfs_details *out)
{
	*out = (struct sysfs_details){
		.host = HOST,
		.hold_s = kernel.hold_s,
		.found = { .key = sid, .running = state == SYSFS_SESSION_LOGGED_IN },
	};
	return 0;
}

int sysfs_open_busy(uint32_t host)
{
	return open("/dev/null", O_RDONLY | O_CLOEXEC);
}

int sysfs_open_stat_sn(uint32_t sid)
{
	return -1;
}

bool sysfs_find_host(uint32_t sid, uint32_t *host)
{
	return false;
}

uint32_t sysfs_read_number(int fd)
{
	return kernel.busy;
}

void store_name(uint32_t sid, char name[32])
{
	name[0] = '\0';
}

void store_put(struct netlink_sessions *all, const char *name, int fd)
{
}

void store_remove(struct netlink_sessions *all, const char *name)
{
}

void store_visit(void (*visit)(void *owner, const char *name, int fd), void *owner)
{
	visit(owner, "iscsi-events", kernel.events[1]);
}

int carrier_open(struct netlink_sessions *all, struct fault *fault)
{
	return 0;
}

void carrier_close(struct netlink_sessions *all)
{
}

/* Sends a kernel event of type @event with the first three words of its reply union. */
static void send_event(uint32_t event, uint32_t first, uint32_t second, uint32_t third)
{
	const uint32_t words[18] = { sizeof(words), [4] = event, [14] = first, second, third };

	assert_int_equal(send(kernel.events[0], words, sizeof(words), 0), sizeof(words));
}

static void send_conn_error(void)
{
	send_event(102, SID, 0, 1011);
}

static void send_destroyed(void)
{
	send_event(104, HOST, SID, 0);
}

/* ---- the caller of netlink_sessions ---- */

static struct sd_event *event;
static struct netlink_sessions *sessions;
static char callback_log[256];

__attribute__((format(printf, 1, 2))) static void log_callback(const char *format, ...)
{
	const size_t length = strlen(callback_log);
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(callback_log + length, sizeof(callback_log) - length, format, arguments);
	va_end(arguments);
}

static void on_attached(void *owner, uint32_t session_id, uint32_t nexus, uint32_t host)
{
	log_callback("attached %u; ", nexus);
}

static void on_down(void *owner, uint32_t session_id, uint32_t nexus, enum plane_down reason,
		    const struct fault *fault)
{
	log_callback("down %u; ", nexus);
}

static void on_async(void *owner, uint32_t session_id, uint32_t nexus,
		     const struct plane_async *async)
{
}

static void on_gone(void *owner, uint32_t session_id)
{
	log_callback("gone; ");
}

static void on_not_held(void *owner, uint32_t session_id, const struct fault *fault)
{
	log_callback("not held; ");
}

static const struct netlink_sessions_events events = {
	.attached = on_attached,
	.down = on_down,
	.gone = on_gone,
	.hold_failed = on_not_held,
};

static const struct plane_events manager_events = {
	.session_async = on_async,
};

static void on_failed(void *owner, const struct fault *fault)
{
	log_callback("login failed; ");
}

static const struct plane_login_events login_events = { .failed = on_failed };

static int set_up(void **state)
{
	struct plane_config config = { .events = &manager_events };
	struct fault fault = { 0 };

	callback_log[0] = '\0';
	kernel.state = SYSFS_SESSION_LOGGED_IN;
	kernel.fails_after_read = false;
	kernel.hold_s = 120;
	kernel.overridden = false;
	kernel.busy = 0;
	kernel.sent = 0;
	assert_int_equal(socketpair(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0, kernel.events), 0);
	assert_int_equal(sd_event_new(&event), 0);
	config.event = event;
	assert_int_equal(netlink_sessions_open(&config, &events, NULL, &sessions, &fault), 0);
	return 0;
}

static int tear_down(void **state)
{
	netlink_sessions_close(sessions);
	sd_event_unref(event);
	close(kernel.events[0]);
	return 0;
}

/* Alternately lets the executor finish its jobs and runs the event loop until it is idle. */
static void run_until_idle(void)
{
	for (unsigned int i = 0; i < 4; i++) {
		usleep(JOB_MS * 1000);
		while (sd_event_run(event, 0) > 0)
			;
	}
}

#define expect(expected)                                     \
	do {                                                 \
		run_until_idle();                            \
		assert_string_equal(callback_log, expected); \
		callback_log[0] = '\0';                      \
	} while (0)

static int some_fd(void)
{
	return open("/dev/null", O_RDWR | O_CLOEXEC);
}

static void attach(uint32_t nexus)
{
	static const struct plane_session_names names;
	const struct plane_session_config config = {
		.session_id = 1,
		.nexus = nexus,
		.slots = 32,
		.lun_slots = 32,
		.names = &names,
	};
	const struct iscsi_negotiated negotiated = { 0 };
	struct fault fault = { 0 };

	assert_int_equal(netlink_sessions_attach(sessions, &config, &negotiated, some_fd(), &fault),
			 0);
}

static void open_login(void)
{
	struct fault fault = { 0 };
	const int fd = some_fd();

	assert_int_equal(netlink_sessions_login_open(sessions, 1, fd, &login_events, NULL, &fault),
			 0);
	close(fd);
}

static void run_for(unsigned int ms)
{
	uint64_t start_us, now_us;

	sd_event_run(event, 0);
	sd_event_now(event, CLOCK_MONOTONIC, &start_us);
	do {
		sd_event_run(event, 1000);
		sd_event_now(event, CLOCK_MONOTONIC, &now_us);
	} while (now_us - start_us < ms * 1000ULL);
}

/* ---- tests ---- */

static void failed_session_accepts_new_connection(void **state)
{
	attach(1);
	expect("attached 1; ");
	send_conn_error();
	expect("down 1; ");
	open_login();
	run_until_idle();
	attach(2);
	expect("attached 2; ");
}

static void session_destroyed_during_bind_fails_login(void **state)
{
	attach(1);
	expect("attached 1; ");
	send_conn_error();
	expect("down 1; ");
	/*
	 * The job's completion is dispatched first, while the kernel event is still in the socket.
	 */
	sd_event_source_set_priority(sessions->event_source, SD_EVENT_PRIORITY_IDLE);
	open_login();
	usleep(JOB_MS * 1000);
	send_destroyed();
	expect("login failed; gone; ");
}

static void stale_error_does_not_fail_next_connection(void **state)
{
	attach(1);
	expect("attached 1; ");
	send_conn_error();
	expect("down 1; ");
	open_login();
	run_until_idle();
	kernel.start_result = -ENOTCONN;
	attach(2);
	send_conn_error(); /* arrives before the executor's result */
	expect("down 2; ");
	open_login();
	run_until_idle();
	attach(3);
	expect("attached 3; ");
}

/* Events are lost like this when the netlink socket overflows. */
static void events_lost_during_resync_trigger_another_resync(void **state)
{
	attach(1);
	expect("attached 1; ");
	kernel.fails_after_read = true;
	listen_resync(sessions);
	usleep(JOB_MS * 1000);
	listen_resync(sessions);
	expect("down 1; ");
}

static void adopted_session_keeps_recovery_timeout(void **state)
{
	static const struct plane_session_names names;
	const struct plane_session_config config = {
		.session_id = 1,
		.nexus = 1,
		.slots = 32,
		.lun_slots = 32,
		.names = &names,
	};
	struct fault fault = { 0 };

	assert_int_equal(netlink_sessions_adopt(sessions, &config, SID, &fault), 0);
	expect("attached 1; ");
	assert_int_equal(kernel.hold_s, 120);
	send_conn_error();
	expect("down 1; ");
	open_login();
	run_until_idle();
	attach(2);
	expect("attached 2; ");
	assert_int_equal(kernel.hold_s, 120);
	netlink_sessions_hold(sessions, 1, 0); /* its disks now belong to a map */
	run_until_idle();
	assert_int_equal(kernel.hold_s, 0);
}

static void hold_now_applies_only_to_current_outage(void **state)
{
	attach(1);
	expect("attached 1; ");
	netlink_sessions_hold(sessions, 1, 5);
	netlink_sessions_hold_now(sessions, 1, 60); /* no effect while the session is up */
	run_until_idle();
	assert_int_equal(kernel.hold_s, 5);
	send_conn_error();
	expect("down 1; ");
	netlink_sessions_hold_now(sessions, 1, 60);
	run_until_idle();
	assert_int_equal(kernel.hold_s, 60);
	netlink_sessions_hold_now(sessions, 1, 0);
	run_until_idle();
	assert_int_equal(kernel.hold_s, 0);
	open_login();
	run_for(100);
	attach(2);
	expect("attached 2; ");
	assert_int_equal(kernel.hold_s, 5);
	assert_false(kernel.overridden);
}

static void foreign_recovery_timeout_is_changed_only_during_an_outage(void **state)
{
	attach(1);
	expect("attached 1; ");
	sysfs_write_recovery_timeout(SID, 25);
	netlink_sessions_hold(sessions, 1, 6);
	send_conn_error();
	expect("down 1; ");
	assert_int_equal(netlink_sessions_foreign_timeout(sessions, 1), 25);
	netlink_sessions_hold_now(sessions, 1, 0);
	run_until_idle();
	assert_int_equal(kernel.hold_s, 0);
	open_login();
	run_for(100);
	attach(2);
	expect("attached 2; ");
	assert_int_equal(kernel.hold_s, 25);
}

static void log_in_during_release(bool pending)
{
	const uint8_t request[48] = { 0 };

	attach(1);
	expect("attached 1; ");
	send_conn_error();
	expect("down 1; ");
	kernel.release_pending = pending;
	netlink_sessions_hold_now(sessions, 1, 0);
	open_login();
	assert_int_equal(netlink_sessions_login_send(sessions, 1, request, sizeof(request)), 0);
}

static void expect_login_request_after(unsigned int ms)
{
	run_for(ms - 15);
	assert_int_equal(kernel.sent, 0);
	run_for(30);
	assert_int_equal(kernel.sent, 1);
	kernel.release_pending = false;
}

static void login_waits_for_requeued_commands_after_a_release(void **state)
{
	log_in_during_release(false);
	expect_login_request_after(60);
}

static void login_waits_for_a_slow_release(void **state)
{
	log_in_during_release(true);
	run_for(1000);
	kernel.release_pending = false;
	expect_login_request_after(60);
}

static void login_waits_at_most_five_seconds_for_a_release(void **state)
{
	log_in_during_release(true);
	expect_login_request_after(5000);
}

static void failure_to_extend_hold_is_reported(void **state)
{
	attach(1);
	expect("attached 1; ");
	send_conn_error();
	expect("down 1; ");
	kernel.start_result = -EINVAL;
	netlink_sessions_hold_now(sessions, 1, 60);
	expect("not held; ");
}

/* The target would still execute them after a Logout, and pathd could not tell when they finish. */
static void logout_is_not_sent_with_commands_outstanding(void **state)
{
	attach(1);
	expect("attached 1; ");
	kernel.busy = 1;
	netlink_sessions_logout(sessions, 1, 500, true);
	expect("");
	usleep(500000);
	expect("down 1; ");
	assert_int_equal(kernel.sent, 0);
	open_login(); /* the kernel session still exists */
	run_until_idle();
	attach(2);
	expect("attached 2; ");
	netlink_sessions_logout(sessions, 1, 0, false);
	expect("down 2; ");
	assert_int_equal(kernel.sent, 0);
	netlink_sessions_destroy(sessions, 1); /* last: this discards its held I/O */
	run_until_idle();
	send_destroyed();
	expect("gone; ");
}

static void removal_is_repeated_while_the_session_exists(void **state)
{
	attach(1);
	expect("attached 1; ");
	send_conn_error();
	expect("down 1; ");
	kernel.removals = 0;
	netlink_sessions_destroy(sessions, 1);
	expect("");
	assert_int_equal(kernel.removals, 1);
	usleep(1000000);
	expect("");
	assert_int_equal(kernel.removals, 2);
	kernel.state = SYSFS_SESSION_NONE;
	usleep(1000000);
	expect("gone; ");
	assert_int_equal(kernel.removals, 2);
}

static void closed_command_window_times_out_connection(void **state)
{
	struct plane_session_timers timers = { .command_timeout_ms = 3600000 };

	attach(1);
	expect("attached 1; ");
	netlink_sessions_retime(sessions, 1, &timers);
	netlink_sessions_check_window(sessions, 1, 7200000); /* mostly before this login */
	expect("");
	timers.command_timeout_ms = 1;
	netlink_sessions_retime(sessions, 1, &timers);
	kernel.busy = 1; /* commands in flight have their own timeout */
	netlink_sessions_check_window(sessions, 1, 7200000);
	expect("");
	kernel.busy = 0;
	netlink_sessions_check_window(sessions, 1, 7200000);
	expect("down 1; ");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(failed_session_accepts_new_connection),
		TEST(session_destroyed_during_bind_fails_login),
		TEST(stale_error_does_not_fail_next_connection),
		TEST(events_lost_during_resync_trigger_another_resync),
		TEST(adopted_session_keeps_recovery_timeout),
		TEST(hold_now_applies_only_to_current_outage),
		TEST(foreign_recovery_timeout_is_changed_only_during_an_outage),
		TEST(login_waits_for_requeued_commands_after_a_release),
		TEST(login_waits_for_a_slow_release),
		TEST(login_waits_at_most_five_seconds_for_a_release),
		TEST(failure_to_extend_hold_is_reported),
		TEST(logout_is_not_sent_with_commands_outstanding),
		TEST(removal_is_repeated_while_the_session_exists),
		TEST(closed_command_window_times_out_connection),
	};

	return cmocka_run_group_tests_name("kernel sessions", tests, NULL, NULL);
}
