/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "serve.h"

#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <systemd/sd-daemon.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "pathd/conflict.h"

#include "lib/client.h"
#include "commands.h"
#include "wire.h"

#define STACK_BYTES (256 << 10)
/*
 * Our own limits. A connection uses at most three descriptors. At CONNECTIONS_MAX, further clients
 * wait in the listen backlog.
 */
#define CONNECTIONS_MAX 300
#define UNPRIVILEGED_CONNECTIONS_MAX 32 /* as in pathd, which takes these calls for root's */
#define UNPRIVILEGED_COMMAND_MAX 512 /* as in multipathd; a format multiplies the size of a reply */
#define SEND_TIMEOUT_S 60            /* for clients that do not read their reply */
#define SOCKETS_MAX 4

/*
 * This program is also the client, which storage drivers run for every volume. Linking libsystemd
 * and its dependencies would double the client's cost.
 */
#define SYSTEMD_LIBRARY "libsystemd.so.0"
#define SYSTEMD_FUNCTION(library, name) ((typeof(name) *)dlsym(library, #name))

static atomic_int connections;
static atomic_int unprivileged_connections;

/* ---- one connection ---- */

static bool is_root(int connection)
{
	struct ucred peer;
	socklen_t length = sizeof(peer);

	return getsockopt(connection, SOL_SOCKET, SO_PEERCRED, &peer, &length) == 0 &&
	       peer.uid == 0;
}

/* pathd's socket is open to all users exactly if allow-unprivileged-status is set. */
static bool allows_unprivileged_status(void)
{
	struct stat status;

	return stat(pathd_socket(), &status) == 0 && (status.st_mode & S_IWOTH);
}

static void close_connection(int connection)
{
	atomic_fetch_sub(&unprivileged_connections, !is_root(connection));
	close(connection);
	atomic_fetch_sub(&connections, 1);
}

static void *connection_thread(void *owner)
{
	const int connection = (int)(intptr_t)owner;
	const bool root = is_root(connection);
	const size_t length_max = root ? WIRE_COMMAND_MAX : UNPRIVILEGED_COMMAND_MAX;
	char *line;

	while (wire_receive(connection, length_max, &line) == 0) {
		char *reply = root || allows_unprivileged_status()
				      ? command_reply(line, root, pathd_socket())
				      : strdup(COMMAND_DENIED);
		const int result = reply ? wire_send(connection, reply) : -ENOMEM;

		free(line);
		free(reply);
		if (result < 0)
			break;
	}
	close_connection(connection);
	return NULL;
}

static void start_connection_thread(int connection)
{
	const struct timeval timeout = { .tv_sec = SEND_TIMEOUT_S };
	pthread_attr_t attributes;
	pthread_t thread;

	setsockopt(connection, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof(timeout));
	atomic_fetch_add(&connections, 1);
	atomic_fetch_add(&unprivileged_connections, !is_root(connection));
	pthread_attr_init(&attributes);
	pthread_attr_setstacksize(&attributes, STACK_BYTES);
	pthread_attr_setdetachstate(&attributes, PTHREAD_CREATE_DETACHED);
	if (pthread_create(&thread, &attributes, connection_thread, (void *)(intptr_t)connection) !=
	    0)
		close_connection(connection);
	pthread_attr_destroy(&attributes);
}

static void on_connection(int listener)
{
	const int connection = accept4(listener, NULL, NULL, SOCK_CLOEXEC);

	if (connection < 0)
		usleep(10000); /* out of descriptors; wait for other connections to close */
	else if (atomic_load(&unprivileged_connections) >= UNPRIVILEGED_CONNECTIONS_MAX &&
		 !is_root(connection))
		close(connection);
	else
		start_connection_thread(connection);
}

/* ---- the sockets ---- */

/*
 * The lock lets pathd see that this multipathd does not claim maps. It is held until the process
 * exits.
 */
static int hold_lock(struct fault *fault)
{
	struct flock lock = { .l_type = F_WRLCK, .l_whence = SEEK_SET };
	const int fd = open(CONFLICT_OWN_LOCK, O_RDWR | O_CREAT | O_CLOEXEC, 0600);

	if (fd < 0 || fcntl(fd, F_SETLK, &lock) < 0)
		return fault_set(fault, -errno, "%s: %s", CONFLICT_OWN_LOCK,
				 fd >= 0 && (errno == EAGAIN || errno == EACCES)
					 ? "another instance of multipathd is running"
					 : strerror(errno));
	return 0;
}

static int open_sockets(struct pollfd *sockets, int given, struct fault *fault)
{
	const char *const test_socket = wire_test_socket();
	int count = 0;

	if (test_socket) {
		sockets[count++].fd = wire_listen(test_socket, fault);
		return sockets[0].fd < 0 ? fault->code : count;
	}
	if (hold_lock(fault) < 0)
		return fault->code;
	for (; count < given && count < SOCKETS_MAX - 1; count++)
		sockets[count].fd = SD_LISTEN_FDS_START + count;
	if (count == 0)
		sockets[count++].fd = wire_listen(WIRE_SOCKET, fault);
	if (sockets[0].fd < 0)
		return fault->code;
	sockets[count].fd = wire_listen(WIRE_SOCKET_FILE, fault);
	return sockets[count].fd < 0 ? fault->code : count + 1;
}

int serve(struct fault *fault)
{
	struct pollfd polled[SOCKETS_MAX + 1];
	void *systemd = dlopen(SYSTEMD_LIBRARY, RTLD_NOW);
	sigset_t stop_signals;
	int count;

	if (!systemd)
		return fault_set(fault, -ELIBACC, "%s", dlerror());
	sigemptyset(&stop_signals);
	sigaddset(&stop_signals, SIGTERM);
	sigaddset(&stop_signals, SIGINT);
	pthread_sigmask(SIG_BLOCK, &stop_signals, NULL);
	polled[0].fd = signalfd(-1, &stop_signals, SFD_CLOEXEC);
	count = open_sockets(polled + 1, SYSTEMD_FUNCTION(systemd, sd_listen_fds)(1), fault);
	if (count < 0)
		return count;
	for (int i = 0; i <= count; i++)
		polled[i].events = POLLIN;
	SYSTEMD_FUNCTION(systemd, sd_notify)(0, "READY=1");
	for (;;) {
		const bool full = atomic_load(&connections) >= CONNECTIONS_MAX;

		if (poll(polled, full ? 1 : (nfds_t)count + 1, full ? 100 : -1) < 0 &&
		    errno != EINTR)
			return fault_set(fault, -errno, "poll failed: %s", strerror(errno));
		if (polled[0].revents)
			break;
		for (int i = 1; i <= count && !full; i++)
			if (polled[i].revents)
				on_connection(polled[i].fd);
	}
	unlink(wire_test_socket() ? wire_test_socket() : WIRE_SOCKET_FILE);
	return 0;
}
