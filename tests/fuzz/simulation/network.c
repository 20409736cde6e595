/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "network.h"

#include <arpa/inet.h>
#include <assert.h>
#include <errno.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include "target.h"

static struct {
	struct target *target;
	uint32_t refuses;
} network;

void network_set(struct target *target, uint32_t refuses)
{
	network.target = target;
	network.refuses = refuses;
}

int __real_connect(int fd, const struct sockaddr *address, socklen_t length);
int __wrap_connect(int fd, const struct sockaddr *address, socklen_t length);
int __wrap_connect(int fd, const struct sockaddr *address, socklen_t length)
{
	const struct sockaddr_in *in = (const struct sockaddr_in *)(const void *)address;
	int ends[2];

	if (!network.target || address->sa_family != AF_INET)
		return __real_connect(fd, address, length);
	if (network.refuses >> (ntohs(in->sin_port) - NETWORK_PORT) & 1) {
		errno = ECONNREFUSED;
		return -1;
	}
	assert(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, ends) == 0);
	assert(dup2(ends[0], fd) == fd);
	close(ends[0]);
	target_accept(network.target, ends[1]);
	return 0;
}
