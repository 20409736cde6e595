/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The control socket. Each line is one command: PATH COMMAND [ARGUMENT]..., where PATH is the name
 * of a path or "all".
 */
#include <arpa/inet.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "proxy.h"

/**
 * path_listen - start listening on the port of the path. With port 0, the kernel chooses a port on
 * the first call, and later calls reuse that port.
 */
int path_listen(struct proxy *proxy, struct path *path)
{
	struct epoll_event event = { .events = EPOLLIN, .data.ptr = path };
	socklen_t bytes = sizeof(path->listen);
	const int on = 1;

	if (path->listen_fd >= 0)
		return 0;
	path->listen_fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	setsockopt(path->listen_fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
	if (bind(path->listen_fd, (struct sockaddr *)&path->listen, bytes) ||
	    listen(path->listen_fd, 1024))
		return -errno;
	getsockname(path->listen_fd, (struct sockaddr *)&path->listen, &bytes);
	snprintf(path->listen_text, sizeof(path->listen_text), "%s:%u",
		 inet_ntoa(path->listen.sin_addr), ntohs(path->listen.sin_port));
	epoll_ctl(proxy->epoll_fd, EPOLL_CTL_ADD, path->listen_fd, &event);
	return 0;
}

static void path_refuse(struct path *path)
{
	if (path->listen_fd >= 0)
		close(path->listen_fd);
	path->listen_fd = -1;
}

enum ending { BY_RESET, BY_FIN };

static unsigned int close_pairs(struct proxy *proxy, struct path *path, enum ending ending,
				unsigned int limit)
{
	unsigned int count = 0;
	struct pair *next;

	for (struct pair *pair = proxy->pairs; pair && count < limit; pair = next) {
		next = pair->next;
		if (pair->path != path)
			continue;
		if (ending == BY_RESET)
			pair_reset(proxy, pair);
		else
			pair_finish(proxy, pair);
		count++;
	}
	return count;
}

/*
 * Reset the connections that were accepted in silent mode. They will never be forwarded, so let the
 * initiator reconnect.
 */
static void reset_silent_pairs(struct proxy *proxy, const struct path *path)
{
	struct pair *next;

	for (struct pair *pair = proxy->pairs; pair; pair = next) {
		next = pair->next;
		if (pair->path == path && pair->silent)
			pair_reset(proxy, pair);
	}
}

/*
 * With IP_MINTTL at its maximum, the kernel discards every segment for the socket before TCP sees it.
 * Unlike a packet filter, this needs no privileges.
 */
static void drop_packets(struct proxy *proxy, struct path *path, bool drop)
{
	const int ttl = drop ? 255 : 0;

	setsockopt(path->listen_fd, IPPROTO_IP, IP_MINTTL, &ttl, sizeof(ttl));
	for (struct pair *pair = proxy->pairs; pair; pair = pair->next)
		if (pair->path == path)
			setsockopt(pair->side[TO_INITIATOR].fd, IPPROTO_IP, IP_MINTTL, &ttl,
				   sizeof(ttl));
}

static int read_direction(const char *word, enum direction *out)
{
	if (!word || (strcmp(word, "c2s") && strcmp(word, "s2c")))
		return -EINVAL;
	*out = strcmp(word, "c2s") ? TO_INITIATOR : TO_TARGET;
	return 0;
}

/* Commands of the form COMMAND c2s|s2c [NUMBER]. */
static int plan_command(struct path *path, char **words)
{
	const uint32_t number = words[2] ? (uint32_t)strtoul(words[2], NULL, 0) : 0;
	enum direction direction;
	struct fault_plan *plan;

	if (read_direction(words[1], &direction))
		return -EINVAL;
	plan = &path->plan[direction];
	if (!strcmp(words[0], "lose"))
		plan->dropped = true;
	else if (!strcmp(words[0], "stop"))
		plan->stopped = true;
	else if (!strcmp(words[0], "drip") && number)
		plan->drip_bytes = number;
	else if (!strcmp(words[0], "garbage") && number)
		plan->garbage_each = number;
	else if (!strcmp(words[0], "inject") && number)
		plan->inject_bytes = number;
	else
		return -EINVAL;
	return 0;
}

static int run_command(struct proxy *proxy, struct path *path, char **words, unsigned int *count)
{
	const char *command = words[0];

	*count = 0;
	if (!strcmp(command, "pass")) {
		memset(path->plan, 0, sizeof(path->plan));
		path->silent = path->cutting = false;
		drop_packets(proxy, path, false);
		reset_silent_pairs(proxy, path);
		return path_listen(proxy, path);
	}
	if (!strcmp(command, "reset"))
		*count = close_pairs(proxy, path, BY_RESET, words[1] ? 1 : ~0u);
	else if (!strcmp(command, "fin"))
		*count = close_pairs(proxy, path, BY_FIN, ~0u);
	else if (!strcmp(command, "refuse"))
		path_refuse(path);
	else if (!strcmp(command, "down")) {
		path_refuse(path);
		*count = close_pairs(proxy, path, BY_RESET, ~0u);
	} else if (!strcmp(command, "silent"))
		path->silent = true;
	else if (!strcmp(command, "blackhole"))
		path->plan[0].stopped = path->plan[1].stopped = true;
	else if (!strcmp(command, "drop")) {
		path->plan[0].stopped = path->plan[1].stopped = true;
		drop_packets(proxy, path, true);
	} else if (!strcmp(command, "delay") && words[1])
		path->plan[0].delay_ms = path->plan[1].delay_ms = (uint32_t)strtoul(words[1], NULL,
										    0);
	else if (!strcmp(command, "cut") && words[1]) {
		path->cutting = true;
		path->cut_after = strtoull(words[1], NULL, 0);
	} else if (strcmp(command, "status"))
		return plan_command(path, words);
	return 0;
}

static void execute_line(struct proxy *proxy, FILE *out, char *line)
{
	char *words[6] = { NULL };
	unsigned int count;
	bool found = false;
	char *rest = line;

	for (int i = 0; i < 5; i++)
		words[i] = strtok_r(i ? NULL : line, " \t\r\n", &rest);
	for (size_t i = 0; words[0] && words[1] && i < proxy->path_count; i++) {
		struct path *path = &proxy->paths[i];

		if (strcmp(words[0], "all") && strcmp(words[0], path->name))
			continue;
		found = true;
		if (run_command(proxy, path, words + 1, &count)) {
			fprintf(out, "error %s: unknown command or invalid arguments: \"%s\"\n",
				path->name, words[1]);
			continue;
		}
		fprintf(out, "ok %s %s %u at %.3f", path->name, words[1], count, now_ms());
		if (!strcmp(words[1], "status"))
			fprintf(out, " accepted %u c2s %lu s2c %lu", path->accepted,
				path->bytes[TO_TARGET], path->bytes[TO_INITIATOR]);
		fputc('\n', out);
	}
	if (!found)
		fprintf(out, "error: no path \"%s\"\n", words[0] ? words[0] : "");
	for (struct pair *pair = proxy->pairs; pair; pair = pair->next)
		pair_update(proxy, pair);
}

/**
 * control_accept - accept one control client and execute its commands synchronously. Blocking is
 * acceptable because the commands are short and the client waits for the replies.
 */
void control_accept(struct proxy *proxy)
{
	const int fd = accept4(proxy->control_fd, NULL, NULL, SOCK_CLOEXEC);
	const struct timeval limit = { .tv_sec = 1 };
	char text[4096];
	char *rest = text;
	ssize_t got;
	FILE *out;

	if (fd < 0)
		return;
	setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof(limit));
	got = recv(fd, text, sizeof(text) - 1, 0);
	out = fdopen(fd, "w");
	if (got > 0 && out) {
		text[got] = '\0';
		for (char *line = strtok_r(text, "\n", &rest); line;
		     line = strtok_r(NULL, "\n", &rest))
			execute_line(proxy, out, line);
	}
	if (out)
		fclose(out);
	if (proxy->log)
		fflush(proxy->log);
}

/** control_send - act as the client: send one command and print the reply to stdout. */
int control_send(const char *socket_path, char **words, int count)
{
	struct sockaddr_un address = { .sun_family = AF_UNIX };
	const int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
	char line[1024] = "";
	bool failed = false;
	ssize_t got;

	for (int i = 0; i < count; i++) {
		strncat(line, words[i], sizeof(line) - strlen(line) - 2);
		strcat(line, i + 1 < count ? " " : "\n");
	}
	strncpy(address.sun_path, socket_path, sizeof(address.sun_path) - 1);
	if (connect(fd, (struct sockaddr *)&address, sizeof(address)) ||
	    send(fd, line, strlen(line), MSG_NOSIGNAL) < 0) {
		fprintf(stderr, "fault-proxy: %s: %s\n", socket_path, strerror(errno));
		return 1;
	}
	while ((got = read(fd, line, sizeof(line))) > 0) {
		failed |= memmem(line, (size_t)got, "error", 5) != NULL;
		fwrite(line, 1, (size_t)got, stdout);
	}
	return failed;
}
