/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <sys/eventfd.h>
#include <unistd.h>

#include "engine/epoll-wait.h"

static void wait_returns_at_the_timeout_or_with_an_event(void **state)
{
	const int epoll_fd = epoll_create1(EPOLL_CLOEXEC), fd = eventfd(0, EFD_CLOEXEC);
	const struct timespec brief = { .tv_nsec = 100000 }, hour = { .tv_sec = 3600 };
	struct epoll_event wanted = { .events = EPOLLIN, .data.u32 = 7 }, event;

	assert_int_equal(epoll_ctl(epoll_fd, EPOLL_CTL_ADD, fd, &wanted), 0);
	assert_int_equal(epoll_wait_precise(epoll_fd, &event, 1, &brief), 0);
	assert_int_equal(eventfd_write(fd, 1), 0);
	assert_int_equal(epoll_wait_precise(epoll_fd, &event, 1, &hour), 1);
	assert_int_equal(event.data.u32, 7);
	close(fd);
	close(epoll_fd);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(wait_returns_at_the_timeout_or_with_an_event),
	};

	return cmocka_run_group_tests_name("epoll wait", tests, NULL, NULL);
}
