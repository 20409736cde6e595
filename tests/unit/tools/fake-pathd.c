/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <json-c/json.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cmocka.h>

#include "fake-pathd.h"

struct fake_pathd {
	char directory[64];
	char path[96];
	const struct fake_reply *replies;
	int listener;
	pthread_t thread;
	FILE *log;
	char *calls;
	size_t calls_length;
	bool used[FAKE_REPLIES_MAX]; /* one-shot entries already used */
	int unanswered_fd;           /* connection left open without a reply, or -1 */
};

/* Whether the list @members of a request selects the member @name, or a part of it. */
static bool is_requested(struct json_object *members, const char *name)
{
	for (size_t i = 0; i < json_object_array_length(members); i++) {
		const char *member = json_object_get_string(json_object_array_get_idx(members, i));

		if (strcspn(member, ".") == strlen(name) &&
		    strncmp(member, name, strlen(name)) == 0)
			return true;
	}
	return false;
}

static void keep_requested(struct json_object *list, struct json_object *members)
{
	for (size_t i = 0; list && i < json_object_array_length(list); i++) {
		struct json_object *object = json_object_array_get_idx(list, i);

		json_object_object_foreach(object, name, value) {
			(void)value;
			if (!is_requested(members, name))
				json_object_object_del(object, name);
		}
	}
}

/* Like pathd, omit the members that a call did not ask for, so that the tests check those lists. */
static void send_requested(int fd, const char *call, const char *reply)
{
	struct json_object *request = json_tokener_parse(call);
	struct json_object *members = NULL, *message = NULL;

	json_pointer_get(request, "/parameters/members", &members);
	if (members && (message = json_tokener_parse(reply))) {
		struct json_object *parameters = json_object_object_get(message, "parameters");

		keep_requested(json_object_object_get(parameters, "maps"), members);
		keep_requested(json_object_object_get(parameters, "paths"), members);
		keep_requested(json_object_object_get(parameters, "sessions"), members);
		reply = json_object_to_json_string(message);
	}
	send(fd, reply, strlen(reply) + 1, MSG_NOSIGNAL);
	json_object_put(message);
	json_object_put(request);
}

static void reply(struct fake_pathd *daemon, int fd, const char *call)
{
	const struct fake_reply *row = daemon->replies;

	while (row->call && (!strstr(call, row->call + (*row->call == '!')) ||
			     daemon->used[row - daemon->replies]))
		row++;
	if (row->call && *row->call == '!')
		daemon->used[row - daemon->replies] = true;
	if (row->call && !row->reply) {
		daemon->unanswered_fd = fd;
		return;
	}
	/* If no entry matches, the caller closes the connection, as an exiting daemon would. */
	if (row->call)
		send_requested(fd, call, row->reply);
}

static void *serve(void *owner)
{
	struct fake_pathd *daemon = owner;
	int fd;

	while ((fd = accept(daemon->listener, NULL, NULL)) >= 0) {
		char call[4096];
		size_t length = 0;
		ssize_t count;

		do {
			count = recv(fd, call + length, sizeof(call) - length, 0);
			length += count > 0 ? (size_t)count : 0;
		} while (count > 0 && length < sizeof(call) && call[length - 1]);
		if (length > 0 && !call[length - 1]) {
			fprintf(daemon->log, "%s\n", call);
			reply(daemon, fd, call);
		}
		if (daemon->unanswered_fd != fd)
			close(fd);
	}
	return NULL;
}

struct fake_pathd *fake_pathd_start(const struct fake_reply *replies)
{
	struct fake_pathd *daemon = calloc(1, sizeof(*daemon));
	struct sockaddr_un address = { .sun_family = AF_UNIX };

	assert_non_null(daemon);
	strcpy(daemon->directory, "/tmp/pathd-test-XXXXXX");
	assert_non_null(mkdtemp(daemon->directory));
	snprintf(daemon->path, sizeof(daemon->path), "%s/pathd.sock", daemon->directory);
	strcpy(address.sun_path, daemon->path);
	setenv("PATHD_SOCKET", daemon->path, 1);
	daemon->replies = replies;
	daemon->unanswered_fd = -1;
	daemon->log = open_memstream(&daemon->calls, &daemon->calls_length);
	daemon->listener = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
	assert_int_equal(bind(daemon->listener, (struct sockaddr *)&address, sizeof(address)), 0);
	assert_int_equal(listen(daemon->listener, 4), 0);
	assert_int_equal(pthread_create(&daemon->thread, NULL, serve, daemon), 0);
	return daemon;
}

const char *fake_pathd_dir(const struct fake_pathd *daemon)
{
	return daemon->directory;
}

char *fake_pathd_stop(struct fake_pathd *daemon)
{
	char *calls;

	shutdown(daemon->listener, SHUT_RDWR);
	pthread_join(daemon->thread, NULL);
	close(daemon->listener);
	if (daemon->unanswered_fd >= 0)
		close(daemon->unanswered_fd);
	fclose(daemon->log);
	unlink(daemon->path);
	unlink(strcat(daemon->path, ".lock"));
	rmdir(daemon->directory);
	calls = daemon->calls;
	free(daemon);
	return calls;
}
