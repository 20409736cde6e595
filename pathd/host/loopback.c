/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "loopback.h"

#include <netinet/in.h>
#include <sys/socket.h>

#include "base/cleanup.h"

#define OVERDUE_MS 200 /* our limit: far longer than the delay on a host that is merely busy */

void loopback_test_open(struct loopback_test *test)
{
	struct sockaddr_in address = { AF_INET, .sin_addr = { htonl(INADDR_LOOPBACK) } };
	socklen_t length = sizeof(address);
	cleanup(closep) int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

	*test = (struct loopback_test){ .fd = -1 };
	/* A socket that is connected to itself receives nothing from other programs. */
	if (bind(fd, (struct sockaddr *)&address, length) < 0 ||
	    getsockname(fd, (struct sockaddr *)&address, &length) < 0 ||
	    connect(fd, (struct sockaddr *)&address, length) < 0)
		return;
	send(fd, "", 0, 0);
	test->fd = take_fd(&fd);
}

void loopback_test_poll(struct loopback_test *test, uint64_t now_ms)
{
	bool received = false;

	if (now_ms < test->sent_ms + OVERDUE_MS)
		return;
	while (recv(test->fd, NULL, 0, 0) == 0)
		received = true;
	if (received)
		test->state = LOOPBACK_WORKING;
	else if (test->state != LOOPBACK_UNTESTED)
		test->state = test->sent_ms != 0 ? LOOPBACK_STALLED : LOOPBACK_WORKING;
	test->sent_ms = send(test->fd, "", 0, 0) == 0 ? now_ms : 0;
}
