/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "wire.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/cleanup.h"

#define BACKLOG 128

/*
 * A leading '@' stands for the NUL that starts an abstract name. Such a name has no trailing NUL.
 */
static socklen_t fill_address(const char *name, struct sockaddr_un *address)
{
	const bool abstract = *name == '@';

	*address = (struct sockaddr_un){ .sun_family = AF_UNIX };
	snprintf(address->sun_path, sizeof(address->sun_path), "%s", name);
	if (abstract)
		address->sun_path[0] = '\0';
	return (socklen_t)(offsetof(struct sockaddr_un, sun_path) + strlen(name) + !abstract);
}

/* Any user can bind an abstract name while the service is not running. */
static bool is_trusted_server(int connection)
{
	struct ucred peer;
	socklen_t length = sizeof(peer);

	if (getsockopt(connection, SOL_SOCKET, SO_PEERCRED, &peer, &length) < 0)
		return false;
	errno = EPERM;
	return peer.uid == 0 || peer.uid == geteuid();
}

static int connect_to(const char *name)
{
	struct sockaddr_un address;
	const socklen_t length = fill_address(name, &address);
	const int connection = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
	int error;

	if (connection >= 0 &&
	    connect(connection, (const struct sockaddr *)&address, length) == 0 &&
	    (*name != '@' || is_trusted_server(connection)))
		return connection;
	error = errno;
	if (connection >= 0)
		close(connection);
	return -error;
}

const char *wire_test_socket(void)
{
	const char *name = getenv("MULTIPATHD_SOCKET");

	return name && *name ? name : NULL;
}

int wire_connect(struct fault *fault)
{
	const char *test_socket = wire_test_socket();
	int connection = connect_to(test_socket ? test_socket : WIRE_SOCKET_FILE);

	if (connection < 0 && !test_socket)
		connection = connect_to(WIRE_SOCKET);
	if (connection < 0)
		return fault_set(fault, connection, "cannot reach multipathd: %s",
				 strerror(-connection));
	return connection;
}

int wire_listen(const char *name, struct fault *fault)
{
	cleanup(closep) int listener = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
	struct sockaddr_un address;
	const socklen_t length = fill_address(name, &address);

	if (listener < 0)
		return fault_set(fault, -errno, "cannot create a socket: %s", strerror(errno));
	if (*name != '@')
		unlink(name);
	/* Any user may connect. The peer's credentials determine whether it may change anything. */
	if (bind(listener, (const struct sockaddr *)&address, length) < 0 ||
	    (*name != '@' && chmod(name, 0666) < 0) || listen(listener, BACKLOG) < 0)
		return fault_set(fault, -errno, "cannot listen on %s: %s", name,
				 errno == EADDRINUSE ? "another multipathd is running"
						     : strerror(errno));
	return take_fd(&listener);
}

/* ---- messages ---- */

static int send_all(int connection, const void *bytes, size_t length)
{
	for (size_t done = 0; done < length;) {
		const ssize_t count = send(connection, (const char *)bytes + done, length - done,
					   MSG_NOSIGNAL);

		if (count < 0 && errno != EINTR)
			return -errno;
		done += count > 0 ? (size_t)count : 0;
	}
	return 0;
}

static int receive_all(int connection, void *bytes, size_t length)
{
	for (size_t done = 0; done < length;) {
		const ssize_t count = recv(connection, (char *)bytes + done, length - done, 0);

		if (count == 0)
			return done == 0 ? -ENOTCONN : -EPROTO;
		if (count < 0 && errno != EINTR)
			return -errno;
		done += count > 0 ? (size_t)count : 0;
	}
	return 0;
}

int wire_send(int connection, const char *text)
{
	const size_t length = strlen(text) + 1;
	const int result = send_all(connection, &length, sizeof(length));

	return result < 0 ? result : send_all(connection, text, length);
}

int wire_receive(int connection, size_t max, char **text)
{
	cleanup(freep) char *bytes = NULL;
	size_t length;
	int result = receive_all(connection, &length, sizeof(length));

	if (result < 0)
		return result;
	if (length == 0 || length > max)
		return -EPROTO;
	bytes = malloc(length);
	if (!bytes)
		return -ENOMEM;
	result = receive_all(connection, bytes, length);
	if (result < 0)
		return result == -ENOTCONN ? -EPROTO : result;
	bytes[length - 1] = '\0';
	*text = take(bytes);
	return 0;
}
