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
	int events[2];      /* socket pair: the test's end, pathd's end */
	int start_result;   /* result of the next START */
	enum sysfs_session state;
	bool breaks_later;  /* the session fails right after its state is read */
	unsigned int hold_s; /* recovery_tmo */
	uint32_t busy;      /* number of commands that never complete */
	unsigned int sent;  /* number of PDUs sent */
} kernel = { .lock = PTHREAD_MUTEX_INITIALIZER };

int command_open(struct command_socket *command, struct fault *fault)
{
	return 0;
}

void command_close(struct command_socket *command)
{
}

bool command_renew(struct command_socket *command)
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
static void take_parameter(const uint8_t *message)
{
	uint32_t parameter;

	memcpy(&parameter, message + 40, sizeof(parameter));
	if (parameter == NETLINK_RECOVERY_TIMEOUT)
		kernel.hold_s = (unsigned int)strtoul((const char *)message + 72, NULL, 10);
}

int command_run(struct command_socket *command, struct netlink_batch *batch,
		struct netlink_reply *replies, struct fault *fault)
{
	size_t at = 0;

	pthread_mutex_lock(&kernel.lock);
	for (size_t i = 0; i < batch->count; i++) {
		if (batch->commands[i] == NETLINK_SET_PARAMETER)
			take_parameter(batch->bytes + at);
		at += netlink_message_step(batch->bytes + at, batch->length - at);
		replies[i] = (struct netlink_reply){ .sid = SID, .host = HOST };
		kernel.sent += batch->commands[i] == NETLINK_SEND_PDU;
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
	if (kernel.breaks_later)
		kernel.state = SYSFS_SESSION_WAITING;
	pthread_mutex_unlock(&kernel.lock);
	return state;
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

uint32_t sysfs_read_busy(int fd)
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

unsigned int carrier_interface(int fd)
{
	return 0;
}

unsigned int carrier_interface_to(const char *peer)
{
	return 0;
}

/* Sends a kernel event of type @event with the first three words of its reply union. */
static void say(uint32_t event, uint32_t first, uint32_t second, uint32_t third)
{
	const uint32_t words[18] = { sizeof(words), [4] = event, [14] = first, second, third };

	assert_int_equal(send(kernel.events[0], words, sizeof(words), 0), sizeof(words));
}

static void say_broken(void)
{
	say(102, SID, 0, 1011);
}

static void say_destroyed(void)
{
	say(104, HOST, SID, 0);
}

/* ---- the caller of netlink_sessions ---- */

static struct sd_event *event;
static struct netlink_sessions *sessions;
static char heard[256];

__attribute__((format(printf, 1, 2))) static void note(const char *format, ...)
{
	const size_t length = strlen(heard);
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(heard + length, sizeof(heard) - length, format, arguments);
	va_end(arguments);
}

static void on_attached(void *owner, uint32_t session_id, uint32_t nexus, uint32_t host)
{
	note("attached %u; ", nexus);
}

static void on_down(void *owner, uint32_t session_id, uint32_t nexus, enum plane_down reason,
		    const struct fault *fault)
{
	note("down %u; ", nexus);
}

static void on_async(void *owner, uint32_t session_id, uint32_t nexus,
		     const struct plane_async *async)
{
}

static void on_gone(void *owner, uint32_t session_id)
{
	note("gone; ");
}

static void on_not_held(void *owner, uint32_t session_id, const struct fault *fault)
{
	note("not held; ");
}

static const struct netlink_sessions_events events = {
	.attached = on_attached,
	.down = on_down,
	.async = on_async,
	.gone = on_gone,
	.not_held = on_not_held,
};

static void on_failed(void *owner, const struct fault *fault)
{
	note("login failed; ");
}

static const struct plane_login_events login_events = { .failed = on_failed };

static int set_up(void **state)
{
	struct fault fault = { 0 };

	heard[0] = '\0';
	kernel.state = SYSFS_SESSION_LOGGED_IN;
	kernel.breaks_later = false;
	kernel.hold_s = 120;
	kernel.busy = 0;
	kernel.sent = 0;
	assert_int_equal(socketpair(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0, kernel.events), 0);
	assert_int_equal(sd_event_new(&event), 0);
	assert_int_equal(netlink_sessions_open(event, &events, NULL, &sessions, &fault), 0);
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
static void turn(void)
{
	for (unsigned int i = 0; i < 4; i++) {
		usleep(JOB_MS * 1000);
		while (sd_event_run(event, 0) > 0)
			;
	}
}

#define expect(expected)                              \
	do {                                          \
		turn();                               \
		assert_string_equal(heard, expected); \
		heard[0] = '\0';                      \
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

/* ---- tests ---- */

static void a_lost_session_takes_another_connection(void **state)
{
	attach(1);
	expect("attached 1; ");
	say_broken();
	expect("down 1; ");
	open_login();
	turn();
	attach(2);
	expect("attached 2; ");
}

static void somebody_ends_a_session_while_a_socket_is_bound(void **state)
{
	attach(1);
	expect("attached 1; ");
	say_broken();
	expect("down 1; ");
	/*
	 * The job's completion is dispatched first, while the kernel event is still in the socket.
	 */
	sd_event_source_set_priority(sessions->event_source, SD_EVENT_PRIORITY_IDLE);
	open_login();
	usleep(JOB_MS * 1000);
	say_destroyed();
	expect("login failed; gone; ");
}

static void a_loss_of_before_does_not_end_the_next_connection(void **state)
{
	attach(1);
	expect("attached 1; ");
	say_broken();
	expect("down 1; ");
	open_login();
	turn();
	kernel.start_result = -ENOTCONN;
	attach(2);
	say_broken(); /* arrives before the executor's result */
	expect("down 2; ");
	open_login();
	turn();
	attach(3);
	expect("attached 3; ");
}

/* Events are lost like this when the netlink socket overflows. */
static void words_lost_while_looking_are_looked_for_again(void **state)
{
	attach(1);
	expect("attached 1; ");
	kernel.breaks_later = true;
	listen_resync(sessions);
	usleep(JOB_MS * 1000);
	listen_resync(sessions);
	expect("down 1; ");
}

static void an_adopted_session_holds_its_io_as_before(void **state)
{
	static const struct plane_session_names names;
	const struct plane_session_config config = {
		.session_id = 1,
		.nexus = 1,
		.slots = 32,
		.names = &names,
	};
	struct fault fault = { 0 };

	assert_int_equal(netlink_sessions_adopt(sessions, &config, SID, &fault), 0);
	expect("attached 1; ");
	assert_int_equal(kernel.hold_s, 120);
	say_broken();
	expect("down 1; ");
	open_login();
	turn();
	attach(2);
	expect("attached 2; ");
	assert_int_equal(kernel.hold_s, 120);
	netlink_sessions_hold(sessions, 1, 0); /* its disks now belong to a map */
	turn();
	assert_int_equal(kernel.hold_s, 0);
}

static void what_is_held_now_has_a_time_of_its_own(void **state)
{
	attach(1);
	expect("attached 1; ");
	netlink_sessions_hold(sessions, 1, 5);
	netlink_sessions_hold_now(sessions, 1, 60); /* no effect while the session is up */
	turn();
	assert_int_equal(kernel.hold_s, 5);
	say_broken();
	expect("down 1; ");
	netlink_sessions_hold_now(sessions, 1, 60);
	turn();
	assert_int_equal(kernel.hold_s, 60);
	netlink_sessions_hold_now(sessions, 1, 0);
	turn();
	assert_int_equal(kernel.hold_s, 0);
	open_login();
	turn();
	attach(2);
	expect("attached 2; ");
	assert_int_equal(kernel.hold_s, 5);
}

static void a_hold_that_cannot_be_made_longer_is_told(void **state)
{
	attach(1);
	expect("attached 1; ");
	say_broken();
	expect("down 1; ");
	kernel.start_result = -EINVAL;
	netlink_sessions_hold_now(sessions, 1, 60);
	expect("not held; ");
}

/* The target would still execute them after a Logout, and pathd could not tell when they finish. */
static void commands_that_do_not_end_are_not_logged_out(void **state)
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
	turn();
	attach(2);
	expect("attached 2; ");
	netlink_sessions_logout(sessions, 1, 0, false);
	expect("down 2; ");
	assert_int_equal(kernel.sent, 0);
	netlink_sessions_destroy(sessions, 1); /* last: this discards its held I/O */
	turn();
	say_destroyed();
	expect("gone; ");
}

static void a_window_that_stays_closed_ends_the_connection(void **state)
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
		TEST(a_lost_session_takes_another_connection),
		TEST(somebody_ends_a_session_while_a_socket_is_bound),
		TEST(a_loss_of_before_does_not_end_the_next_connection),
		TEST(words_lost_while_looking_are_looked_for_again),
		TEST(an_adopted_session_holds_its_io_as_before),
		TEST(what_is_held_now_has_a_time_of_its_own),
		TEST(a_hold_that_cannot_be_made_longer_is_told),
		TEST(commands_that_do_not_end_are_not_logged_out),
		TEST(a_window_that_stays_closed_ends_the_connection),
	};

	return cmocka_run_group_tests_name("kernel sessions", tests, NULL, NULL);
}
