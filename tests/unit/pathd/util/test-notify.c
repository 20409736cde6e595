/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests notifications to the service manager, including one that does not read its socket. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cmocka.h>

#include "util/notify.h"

#define MANY 100000 /* more messages than any socket queue holds */

struct manager {
	int fd;
	char text[256]; /* the last message */
	int passed;     /* descriptor passed with it, or -1 */
};

static int set_up(void **state)
{
	struct manager *manager = calloc(1, sizeof(*manager));
	struct sockaddr_un address = { .sun_family = AF_UNIX };
	char name[64];
	const int length = snprintf(name, sizeof(name), "@pathd-test-notify-%d", (int)getpid());

	*state = manager;
	manager->fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	memcpy(address.sun_path + 1, name + 1, (size_t)length - 1);
	setenv("NOTIFY_SOCKET", name, true);
	return bind(manager->fd, (const struct sockaddr *)&address,
		    (socklen_t)(offsetof(struct sockaddr_un, sun_path) + (size_t)length));
}

static int tear_down(void **state)
{
	struct manager *manager = *state;

	close(manager->fd);
	free(manager);
	unsetenv("NOTIFY_SOCKET");
	unsetenv("WATCHDOG_USEC");
	return 0;
}

/* Receives one message. Returns false if none is queued. */
static bool receive(struct manager *manager)
{
	alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof(int))];
	struct iovec data = { manager->text, sizeof(manager->text) - 1 };
	struct msghdr message = {
		.msg_iov = &data,
		.msg_iovlen = 1,
		.msg_control = control,
		.msg_controllen = sizeof(control),
	};
	const ssize_t length = recvmsg(manager->fd, &message, MSG_CMSG_CLOEXEC);
	const struct cmsghdr *header = length < 0 ? NULL : CMSG_FIRSTHDR(&message);

	if (length < 0)
		return false;
	manager->text[length] = '\0';
	manager->passed = -1;
	if (header && header->cmsg_type == SCM_RIGHTS)
		memcpy(&manager->passed, CMSG_DATA(header), sizeof(int));
	return true;
}

static void descriptor_is_passed_with_message(void **state)
{
	struct manager *manager = *state;

	assert_int_equal(notify_send("FDSTORE=1\nFDNAME=x", STDOUT_FILENO, 1000), 0);
	assert_true(receive(manager));
	assert_string_equal(manager->text, "FDSTORE=1\nFDNAME=x");
	assert_true(manager->passed >= 0);
	close(manager->passed);
}

static void send_succeeds_without_notify_socket(void **state)
{
	unsetenv("NOTIFY_SOCKET");
	assert_int_equal(notify_send("READY=1", -1, 0), 0);
}

static void latest_state_is_resent_after_eagain(void **state)
{
	struct manager *manager = *state;
	struct notify notify = { 0 };
	int result = 0;

	for (unsigned int i = 0; i < MANY && result == 0; i++)
		result = notify_send("STATUS=busy", -1, 0);
	assert_int_equal(result, -EAGAIN);
	assert_int_equal(notify_send("STATUS=busy", -1, 1), -EAGAIN);
	notify_start(&notify);
	notify_state(&notify, "RELOADING=1");
	notify_state(&notify, "READY=1");
	assert_true(notify_tick(&notify) < 1000000);
	while (receive(manager))
		assert_string_equal(manager->text, "STATUS=busy");
	assert_true(notify_tick(&notify) == UINT64_MAX);
	assert_true(receive(manager));
	assert_string_equal(manager->text, "READY=1");
	assert_false(receive(manager));
}

static void watchdog_is_sent_every_half_period(void **state)
{
	struct manager *manager = *state;
	struct notify notify = { 0 };

	setenv("WATCHDOG_USEC", "20000000", true);
	notify_start(&notify);
	assert_true(notify_tick(&notify) <= 10000000);
	assert_true(receive(manager));
	assert_string_equal(manager->text, "WATCHDOG=1");
	notify_tick(&notify);
	assert_false(receive(manager)); /* not sent in every loop iteration */
	notify.watchdog_sent_us -= 10000000;
	notify_tick(&notify);
	assert_true(receive(manager));
}

#define ROW(function) cmocka_unit_test_setup_teardown(function, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		ROW(descriptor_is_passed_with_message),
		ROW(send_succeeds_without_notify_socket),
		ROW(latest_state_is_resent_after_eagain),
		ROW(watchdog_is_sent_every_half_period),
	};

	return cmocka_run_group_tests_name("notify", tests, NULL, NULL);
}
