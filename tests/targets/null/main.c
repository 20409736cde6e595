/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * null-target - an iSCSI target with very low CPU cost, for benchmarks and scenario tests. It
 * validates the PDUs of the initiator, and exits with status 1 if it detected a protocol violation.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <getopt.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include "target.h"

static const char usage[] =
	"Usage: null-target --listen ADDRESS:PORT [--listen ...] [OPTION]...\n"
	"Prints \"listening ADDRESS:PORT\" for each portal, then serves until SIGTERM.\n"
	"  --name IQN             target name (default iqn.2026-01.org.example:null)\n"
	"  --targets N            N targets named IQN:0, IQN:1, ... (default 1, named IQN)\n"
	"  --distinct             give each target separate LUNs\n"
	"  --luns N               LUNs per target (default 1)\n"
	"  --size BYTES[K|M|G]    size of each LUN (default 1G)\n"
	"  --block BYTES          block size: 512 or 4096 (default 512)\n"
	"  --serial TEXT          base of the serial numbers and WWIDs (default null)\n"
	"  --memory               keep written data in memory (default: discard it)\n"
	"  --pattern constant|offset  data to read without --memory (default constant)\n"
	"  --read-only            write-protect the LUNs\n"
	"  --mute BLOCK           never respond to I/O that starts at this block\n"
	"  --unit-attention       report 29h/00h on the first command of each nexus\n"
	"  --tpgt-per-portal      put each portal in a separate portal group\n"
	"  --header-digest none|accept|require\n"
	"  --data-digest none|accept|require\n"
	"  --immediate yes|no     ImmediateData (default yes)\n"
	"  --initial-r2t yes|no   InitialR2T (default no)\n"
	"  --max-recv N --first-burst N --max-burst N --max-r2t N --window N\n"
	"  --first-stat-sn N      initial StatSN (default 1); 4294967280 tests wraparound\n"
	"  --lenient              accept the invalid ExpStatSN that libiscsi sends\n"
	"  --die-with-parent      exit when the parent process exits\n";

enum {
	LISTEN = 1,
	NAME,
	TARGETS,
	DISTINCT,
	LUNS,
	SIZE,
	BLOCK,
	SERIAL,
	MEMORY,
	PATTERN,
	READ_ONLY,
	ATTENTION,
	TPGT,
	HEADER,
	DATA,
	IMMEDIATE,
	INITIAL,
	MAX_RECV,
	FIRST,
	BURST,
	R2T,
	WINDOW,
	STAT_SN,
	LENIENT,
	DIE,
	MUTE,
	HELP,
};

static const struct option long_options[] = {
	{ "listen", 1, NULL, LISTEN },
	{ "name", 1, NULL, NAME },
	{ "targets", 1, NULL, TARGETS },
	{ "distinct", 0, NULL, DISTINCT },
	{ "luns", 1, NULL, LUNS },
	{ "size", 1, NULL, SIZE },
	{ "block", 1, NULL, BLOCK },
	{ "serial", 1, NULL, SERIAL },
	{ "memory", 0, NULL, MEMORY },
	{ "pattern", 1, NULL, PATTERN },
	{ "read-only", 0, NULL, READ_ONLY },
	{ "unit-attention", 0, NULL, ATTENTION },
	{ "tpgt-per-portal", 0, NULL, TPGT },
	{ "header-digest", 1, NULL, HEADER },
	{ "data-digest", 1, NULL, DATA },
	{ "immediate", 1, NULL, IMMEDIATE },
	{ "initial-r2t", 1, NULL, INITIAL },
	{ "max-recv", 1, NULL, MAX_RECV },
	{ "first-burst", 1, NULL, FIRST },
	{ "max-burst", 1, NULL, BURST },
	{ "max-r2t", 1, NULL, R2T },
	{ "window", 1, NULL, WINDOW },
	{ "first-stat-sn", 1, NULL, STAT_SN },
	{ "lenient", 0, NULL, LENIENT },
	{ "die-with-parent", 0, NULL, DIE },
	{ "mute", 1, NULL, MUTE },
	{ "help", 0, NULL, HELP },
	{ 0 },
};

static void die(const char *what, const char *value)
{
	fprintf(stderr, "null-target: %s: \"%s\"\n", what, value);
	exit(2);
}

static uint64_t parse_number(const char *text, uint64_t low, uint64_t high)
{
	char *end;
	uint64_t value = strtoull(text, &end, 0);
	const char *luns = "KMG";
	const char *lun = *end ? strchr(luns, *end) : NULL;

	if (lun) {
		value <<= 10 * (lun - luns + 1);
		end++;
	}
	if (*end || end == text || value < low || value > high)
		die("number out of range", text);
	return value;
}

static unsigned int parse_keyword(const char *text, const char *const *words)
{
	for (unsigned int i = 0; words[i]; i++)
		if (!strcmp(words[i], text))
			return i;
	die("unknown option value", text);
	return 0;
}

static void read_option(struct options *options, int option, const char *value)
{
	static const char *const modes[] = { "none", "accept", "require", NULL };
	static const char *const responses[] = { "no", "yes", NULL };
	static const char *const patterns[] = { "constant", "offset", NULL };

	switch (option) {
	case LISTEN:
		if (options->listen_count == LISTENERS_MAX)
			die("too many portals", value);
		options->listen[options->listen_count++] = value;
		break;
	case NAME:
		options->target_name = value;
		break;
	case TARGETS:
		options->targets = (uint32_t)parse_number(value, 1, 100000);
		break;
	case DISTINCT:
		options->distinct = true;
		break;
	case LUNS:
		options->luns = (uint32_t)parse_number(value, 1, 16384);
		break;
	case SIZE:
		options->size_bytes = parse_number(value, 4096, 1ull << 50);
		break;
	case BLOCK:
		options->block_bytes = (uint32_t)parse_number(value, 512, 4096);
		break;
	case SERIAL:
		options->serial = value;
		break;
	case MEMORY:
		options->memory = true;
		break;
	case PATTERN:
		options->pattern = parse_keyword(value, patterns);
		break;
	case READ_ONLY:
		options->read_only = true;
		break;
	case ATTENTION:
		options->unit_attention = true;
		break;
	case TPGT:
		options->tpgt_per_portal = true;
		break;
	case HEADER:
		options->header_digest = parse_keyword(value, modes);
		break;
	case DATA:
		options->data_digest = parse_keyword(value, modes);
		break;
	case IMMEDIATE:
		options->immediate_data = parse_keyword(value, responses);
		break;
	case INITIAL:
		options->initial_r2t = parse_keyword(value, responses);
		break;
	case MAX_RECV:
		options->max_recv = (uint32_t)parse_number(value, 512, 0xffffff);
		break;
	case FIRST:
		options->first_burst = (uint32_t)parse_number(value, 512, 0xffffff);
		break;
	case BURST:
		options->max_burst = (uint32_t)parse_number(value, 512, 0xffffff);
		break;
	case R2T:
		options->max_r2t = (uint32_t)parse_number(value, 1, 65535);
		break;
	case WINDOW:
		options->window = (uint32_t)parse_number(value, 1, 65536);
		break;
	case STAT_SN:
		options->first_stat_sn = (uint32_t)parse_number(value, 0, UINT32_MAX);
		break;
	case LENIENT:
		options->lenient = true;
		break;
	case DIE:
		options->die_with_parent = true;
		break;
	case MUTE:
		options->has_mute = true;
		options->mute_block = parse_number(value, 0, 1ull << 50);
		break;
	case HELP:
		fputs(usage, stdout);
		exit(0);
	default:
		fputs(usage, stderr);
		exit(2);
	}
}

static void open_listener(struct target *target, const char *text)
{
	struct listener *listener = &target->listeners[target->listener_count];
	struct epoll_event event = { .events = EPOLLIN, .data.ptr = listener };
	socklen_t bytes = sizeof(listener->address);
	const int on = 1;
	char address[64];
	unsigned int port;

	if (sscanf(text, "%63[0-9.]:%u", address, &port) != 2 || port > 65535)
		die("expected ADDRESS:PORT", text);
	listener->address = (struct sockaddr_in){ .sin_family = AF_INET,
						  .sin_port = htons((uint16_t)port) };
	inet_pton(AF_INET, address, &listener->address.sin_addr);
	listener->tpgt = target->options.tpgt_per_portal ? (uint16_t)(target->listener_count + 1)
							 : 1;
	listener->fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	setsockopt(listener->fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
	if (bind(listener->fd, (struct sockaddr *)&listener->address, bytes) ||
	    listen(listener->fd, 4096))
		die(strerror(errno), text);
	getsockname(listener->fd, (struct sockaddr *)&listener->address, &bytes);
	epoll_ctl(target->epoll_fd, EPOLL_CTL_ADD, listener->fd, &event);
	printf("listening %s:%u\n", address, ntohs(listener->address.sin_port));
	target->listener_count++;
}

static void create_luns(struct target *target)
{
	const struct options *options = &target->options;
	const size_t count = (size_t)options->luns * (options->distinct ? options->targets : 1);

	target->luns = calloc(count, sizeof(*target->luns));
	target->pattern = malloc(DATA_IN_MAX);
	target->staging = malloc(STAGING_BYTES);
	if (!target->luns || !target->pattern || !target->staging)
		abort();
	memset(target->pattern, 0x5a, DATA_IN_MAX);
	for (size_t i = 0; options->memory && i < count; i++) {
		target->luns[i].data = mmap(NULL, options->size_bytes, PROT_READ | PROT_WRITE,
					    MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
		if (target->luns[i].data == MAP_FAILED)
			die("cannot allocate --size bytes for a LUN", strerror(errno));
	}
}

static bool is_listener(const struct target *target, const void *pointer)
{
	return (const struct listener *)pointer >= target->listeners &&
	       (const struct listener *)pointer < target->listeners + LISTENERS_MAX;
}

static void serve(struct target *target, int signal_fd)
{
	struct epoll_event stop = { .events = EPOLLIN, .data.ptr = target };

	epoll_ctl(target->epoll_fd, EPOLL_CTL_ADD, signal_fd, &stop);
	while (!target->stop) {
		struct epoll_event events[256];
		const int count = epoll_wait(target->epoll_fd, events, 256, -1);

		for (int i = 0; i < count; i++) {
			void *owner = events[i].data.ptr;

			if (owner == target)
				target->stop = true;
			else if (is_listener(target, owner))
				connection_accept(target, owner);
			else
				connection_on_ready(target, owner, events[i].events);
		}
	}
}

static void report(const struct target *target)
{
	const struct counters *counters = &target->counters;
	struct rusage usage_now;
	double us;

	getrusage(RUSAGE_SELF, &usage_now);
	us = (double)(usage_now.ru_utime.tv_sec + usage_now.ru_stime.tv_sec) * 1e6 +
	     (double)(usage_now.ru_utime.tv_usec + usage_now.ru_stime.tv_usec);
	fprintf(stderr,
		"null-target: %lu commands, %lu reads, %lu writes, %lu loop iterations, %lu sends, "
		"%.2f us CPU per command, %lu violations\n",
		counters->commands, counters->reads, counters->writes, counters->passes,
		counters->sends, counters->commands ? us / (double)counters->commands : 0.0,
		counters->violations);
}

int main(int argc, char **argv)
{
	static struct target target = { .options = {
						.target_name = "iqn.2026-01.org.example:null",
						.targets = 1,
						.luns = 1,
						.size_bytes = 1ull << 30,
						.block_bytes = 512,
						.serial = "null",
						.header_digest = DIGEST_ACCEPT,
						.data_digest = DIGEST_ACCEPT,
						.immediate_data = true,
						.max_recv = 262144,
						.first_burst = 65536,
						.max_burst = 1048576,
						.max_r2t = 8,
						.window = 1024,
						.first_stat_sn = 1,
					} };
	const struct rlimit files = { 65536, 65536 };
	sigset_t signals;
	int option;

	while ((option = getopt_long(argc, argv, "", long_options, NULL)) != -1)
		read_option(&target.options, option, optarg);
	if (optind < argc || !target.options.listen_count) {
		fputs(usage, stderr);
		return 2;
	}
	if (target.options.die_with_parent)
		prctl(PR_SET_PDEATHSIG, SIGTERM);
	setrlimit(RLIMIT_NOFILE, &files);
	target.epoll_fd = epoll_create1(EPOLL_CLOEXEC);
	create_luns(&target);
	if (output_init(&target.output) < 0)
		die("cannot allocate the output buffers", strerror(errno));
	for (size_t i = 0; i < target.options.listen_count; i++)
		open_listener(&target, target.options.listen[i]);
	fflush(stdout);
	sigemptyset(&signals);
	sigaddset(&signals, SIGTERM);
	sigaddset(&signals, SIGINT);
	sigprocmask(SIG_BLOCK, &signals, NULL);
	serve(&target, signalfd(-1, &signals, SFD_CLOEXEC));
	report(&target);
	return target.counters.violations != 0;
}
