/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* fault-proxy: command-line options, main loop and timer. */
#include <arpa/inet.h>
#include <errno.h>
#include <getopt.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/timerfd.h>
#include <sys/un.h>
#include <time.h>
#include <unistd.h>

#include "proxy.h"

static const char usage[] =
	"Usage: fault-proxy --control SOCKET --path NAME=LISTEN:PORT,TARGET:PORT [...] [OPTION]...\n"
	"       fault-proxy --send SOCKET PATH|all COMMAND [ARGUMENT]...\n"
	"Prints \"listening NAME ADDRESS:PORT\" for each path, then forwards until SIGTERM.\n"
	"  --rewrite    replace the target's ports with the proxy's in SendTargets responses\n"
	"  --log FILE   log connect, login, io (first READ or WRITE), cut and close, with times\n"
	"  --seed N     random seed for garbage and inject\n"
	"  --die-with-parent\n"
	"Commands; the reply to each is \"ok PATH COMMAND CONNECTIONS at MONOTONIC_MS\":\n"
	"  pass                      clear all faults and listen\n"
	"  reset [one]               RST on all connections, or on one\n"
	"  fin                       close all connections gracefully\n"
	"  refuse                    stop listening\n"
	"  down                      refuse and reset\n"
	"  silent                    accept new connections but do not forward them\n"
	"  blackhole                 forward nothing; TCP still works, as with a hung target\n"
	"  drop                      drop all packets from the initiator, as with a dead network\n"
	"  lose c2s|s2c              discard the bytes of one direction\n"
	"  stop c2s|s2c              stall one direction\n"
	"  drip c2s|s2c N            forward N bytes every 10 ms\n"
	"  garbage c2s|s2c N         overwrite one byte in N\n"
	"  inject c2s|s2c N          insert N random bytes, once\n"
	"  cut N                     RST after N more bytes\n"
	"  delay MS                  delay both directions\n"
	"  status                    print the number of connections and bytes\n";

double now_ms(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return (double)now.tv_sec * 1e3 + (double)now.tv_nsec / 1e6;
}

/**
 * random_below - return a pseudo-random number (xorshift64) below @limit, which must be at least 1.
 */
uint32_t random_below(struct proxy *proxy, uint32_t limit)
{
	uint64_t x = proxy->random_state;

	x ^= x << 13;
	x ^= x >> 7;
	x ^= x << 17;
	proxy->random_state = x;
	return (uint32_t)((x >> 16) % limit);
}

static int read_address(const char *text, struct sockaddr_in *out)
{
	char address[64];
	unsigned int port;

	if (sscanf(text, "%63[0-9.]:%u", address, &port) != 2 || port > 65535)
		return -EINVAL;
	*out = (struct sockaddr_in){ .sin_family = AF_INET, .sin_port = htons((uint16_t)port) };
	return inet_pton(AF_INET, address, &out->sin_addr) == 1 ? 0 : -EINVAL;
}

static int add_path(struct proxy *proxy, char *text)
{
	struct path *path = &proxy->paths[proxy->path_count];
	char *listen = strchr(text, '=');
	char *target = listen ? strchr(listen, ',') : NULL;

	if (!target || proxy->path_count == PATHS_MAX)
		return -EINVAL;
	*listen++ = '\0';
	*target++ = '\0';
	path->name = text;
	path->listen_fd = -1;
	snprintf(path->target_text, sizeof(path->target_text), "%s", target);
	if (read_address(listen, &path->listen) || read_address(target, &path->target))
		return -EINVAL;
	proxy->path_count++;
	return 0;
}

static int open_control(struct proxy *proxy)
{
	struct sockaddr_un address = { .sun_family = AF_UNIX };
	struct epoll_event event = { .events = EPOLLIN, .data.ptr = &proxy->control_fd };

	if (strlen(proxy->control_path) >= sizeof(address.sun_path))
		return -ENAMETOOLONG;
	strcpy(address.sun_path, proxy->control_path);
	unlink(proxy->control_path);
	proxy->control_fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
	if (bind(proxy->control_fd, (struct sockaddr *)&address, sizeof(address)) ||
	    listen(proxy->control_fd, 16))
		return -errno;
	epoll_ctl(proxy->epoll_fd, EPOLL_CTL_ADD, proxy->control_fd, &event);
	return 0;
}

static int open_paths(struct proxy *proxy)
{
	for (size_t i = 0; i < proxy->path_count; i++) {
		const int result = path_listen(proxy, &proxy->paths[i]);

		if (result < 0) {
			fprintf(stderr, "fault-proxy: path %s: %s\n", proxy->paths[i].name,
				strerror(-result));
			return result;
		}
		printf("listening %s %s\n", proxy->paths[i].name, proxy->paths[i].listen_text);
	}
	fflush(stdout);
	return 0;
}

static void open_timer(struct proxy *proxy)
{
	const struct itimerspec tick = { .it_interval.tv_nsec = TICK_MS * 1000000,
					 .it_value.tv_nsec = TICK_MS * 1000000 };
	struct epoll_event event = { .events = EPOLLIN, .data.ptr = &proxy->timer_fd };

	proxy->timer_fd = timerfd_create(CLOCK_MONOTONIC, TFD_NONBLOCK | TFD_CLOEXEC);
	timerfd_settime(proxy->timer_fd, 0, &tick, NULL);
	epoll_ctl(proxy->epoll_fd, EPOLL_CTL_ADD, proxy->timer_fd, &event);
}

static void on_event(struct proxy *proxy, void *owner, uint32_t events)
{
	const struct path *paths = proxy->paths;
	uint64_t ticks;

	if (owner == &proxy->control_fd)
		control_accept(proxy);
	else if (owner == &proxy->timer_fd) {
		if (read(proxy->timer_fd, &ticks, sizeof(ticks)) > 0)
			pair_tick(proxy);
	} else if ((struct path *)owner >= paths && (struct path *)owner < paths + PATHS_MAX)
		pair_accept(proxy, owner);
	else
		pair_on_ready(proxy, owner, events);
}

static void serve(struct proxy *proxy)
{
	for (;;) {
		struct epoll_event events[128];
		const int count = epoll_wait(proxy->epoll_fd, events, 128, -1);

		for (int i = 0; i < count; i++)
			on_event(proxy, events[i].data.ptr, events[i].events);
		pair_free_closed(proxy);
	}
}

int main(int argc, char **argv)
{
	static const struct option options[] = {
		{ "control", 1, NULL, 'c' },
		{ "path", 1, NULL, 'p' },
		{ "rewrite", 0, NULL, 'r' },
		{ "log", 1, NULL, 'l' },
		{ "seed", 1, NULL, 's' },
		{ "send", 1, NULL, 'x' },
		{ "die-with-parent", 0, NULL, 'd' },
		{ "help", 0, NULL, 'h' },
		{ 0 },
	};
	const struct rlimit files = { 65536, 65536 };
	static struct proxy proxy = { .random_state = 88172645463325252ull };
	const char *send_to = NULL;
	int option, bad = 0;

	while ((option = getopt_long(argc, argv, "+", options, NULL)) != -1) {
		switch (option) {
		case 'c':
			proxy.control_path = optarg;
			break;
		case 'p':
			bad |= add_path(&proxy, optarg);
			break;
		case 'r':
			proxy.rewrite = true;
			break;
		case 'l':
			proxy.log = fopen(optarg, "ae");
			break;
		case 's':
			proxy.random_state ^= strtoull(optarg, NULL, 0) << 20;
			break;
		case 'x':
			send_to = optarg;
			break;
		case 'd':
			prctl(PR_SET_PDEATHSIG, SIGTERM);
			break;
		case 'h':
			fputs(usage, stdout);
			return 0;
		default:
			bad = 1;
		}
	}
	if (!bad && send_to && optind < argc)
		return control_send(send_to, argv + optind, argc - optind);
	if (bad || !proxy.control_path || !proxy.path_count) {
		fputs(usage, stderr);
		return 2;
	}
	if (proxy.log)
		setvbuf(proxy.log, NULL, _IOLBF, 0);
	setrlimit(RLIMIT_NOFILE, &files);
	proxy.epoll_fd = epoll_create1(EPOLL_CLOEXEC);
	if (open_paths(&proxy) < 0)
		return 1;
	open_timer(&proxy);
	if (open_control(&proxy) < 0) {
		fprintf(stderr, "fault-proxy: cannot open %s\n", proxy.control_path);
		return 1;
	}
	serve(&proxy);
	return 0;
}
