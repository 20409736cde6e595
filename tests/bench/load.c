/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "load.h"

#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <time.h>

static const char usage[] =
	"Options of the load generators (each ignores those that do not apply):\n"
	"  --portal ADDRESS:PORT --target IQN --lun N    iSCSI; one path per --portal\n"
	"  --socket PATH --export NAME                   NBD\n"
	"  --block BYTES --depth N --write --sequential --size BYTES\n"
	"  --seconds S | --count N\n"
	"  --policy NAME --header-digest --data-digest\n"
	"  --cpu-of PID                                  process whose CPU time is measured\n";

enum {
	PORTAL = 1,
	TARGET,
	LUN,
	SOCKET,
	EXPORT,
	BLOCK,
	DEPTH,
	WRITE,
	SEQUENTIAL,
	SIZE,
	SECONDS,
	COUNT,
	POLICY,
	HEADER_DIGEST,
	DATA_DIGEST,
	CPU
};

static void parse_option(struct load_options *options, int option, const char *value)
{
	switch (option) {
	case PORTAL:
		if (options->portal_count < LOAD_PORTALS_MAX)
			options->portals[options->portal_count++] = value;
		break;
	case TARGET:
		options->target = value;
		break;
	case LUN:
		options->lun = (uint32_t)strtoul(value, NULL, 0);
		break;
	case SOCKET:
		options->socket = value;
		break;
	case EXPORT:
		options->export = value;
		break;
	case BLOCK:
		options->block_bytes = (uint32_t)strtoul(value, NULL, 0);
		break;
	case DEPTH:
		options->depth = (uint32_t)strtoul(value, NULL, 0);
		break;
	case WRITE:
		options->write = true;
		break;
	case SEQUENTIAL:
		options->sequential = true;
		break;
	case SIZE:
		options->size_bytes = strtoull(value, NULL, 0);
		break;
	case SECONDS:
		options->seconds = strtod(value, NULL);
		break;
	case COUNT:
		options->count = strtoull(value, NULL, 0);
		break;
	case POLICY:
		options->policy = value;
		break;
	case HEADER_DIGEST:
		options->header_digest = true;
		break;
	case DATA_DIGEST:
		options->data_digest = true;
		break;
	case CPU:
		options->cpu_of = atoi(value);
		break;
	default:
		fputs(usage, stderr);
		exit(2);
	}
}

void load_options_read(struct load_options *options, int argc, char **argv)
{
	static const struct option names[] = {
		{ "portal", 1, NULL, PORTAL },
		{ "target", 1, NULL, TARGET },
		{ "lun", 1, NULL, LUN },
		{ "socket", 1, NULL, SOCKET },
		{ "export", 1, NULL, EXPORT },
		{ "block", 1, NULL, BLOCK },
		{ "depth", 1, NULL, DEPTH },
		{ "write", 0, NULL, WRITE },
		{ "sequential", 0, NULL, SEQUENTIAL },
		{ "size", 1, NULL, SIZE },
		{ "seconds", 1, NULL, SECONDS },
		{ "count", 1, NULL, COUNT },
		{ "policy", 1, NULL, POLICY },
		{ "header-digest", 0, NULL, HEADER_DIGEST },
		{ "data-digest", 0, NULL, DATA_DIGEST },
		{ "cpu-of", 1, NULL, CPU },
		{ 0 },
	};
	int option;

	*options = (struct load_options){
		.target = "iqn.2026-01.org.example:null",
		.export = "",
		.policy = "least-queue-depth",
		.size_bytes = 1ull << 30,
		.block_bytes = 4096,
		.depth = 32,
		.seconds = 1.0,
	};
	while ((option = getopt_long(argc, argv, "", names, NULL)) != -1)
		parse_option(options, option, optarg);
	if (optind < argc || !options->depth || !options->block_bytes ||
	    options->size_bytes < options->block_bytes) {
		fputs(usage, stderr);
		exit(2);
	}
}

uint64_t load_warm_ios(const struct load_options *options)
{
	return 2 * (uint64_t)options->depth;
}

double load_now_s(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

double load_cpu_us(int pid)
{
	struct timespec used = { 0 };
	clockid_t clock = CLOCK_PROCESS_CPUTIME_ID;

	if (pid && clock_getcpuclockid(pid, &clock)) {
		fprintf(stderr, "load: cannot read the CPU clock of process %d\n", pid);
		exit(1);
	}
	clock_gettime(clock, &used);
	return (double)used.tv_sec * 1e6 + (double)used.tv_nsec / 1e3;
}

void load_window_open(struct load_window *window, const struct load_options *options)
{
	window->ios = 0;
	window->cpu_started_us = load_cpu_us(options->cpu_of);
	window->started_s = load_now_s();
}

void load_window_close(struct load_window *window, const struct load_options *options)
{
	window->ended_s = load_now_s();
	window->cpu_ended_us = load_cpu_us(options->cpu_of);
}

void load_print(const struct load_window *window)
{
	const double seconds = window->ended_s - window->started_s;
	const double ios = window->ios ? (double)window->ios : 1.0;

	printf("ios %lu seconds %.3f iops %.0f cpu_us_per_io %.3f\n", window->ios, seconds,
	       ios / seconds, (window->cpu_ended_us - window->cpu_started_us) / ios);
}

uint64_t load_next_offset(const struct load_options *options, uint64_t *state)
{
	const uint64_t positions = options->size_bytes / options->block_bytes;

	if (options->sequential)
		return (*state)++ % positions * options->block_bytes;
	*state = *state * 6364136223846793005ull + 1442695040888963407ull;
	return (*state >> 20) % positions * options->block_bytes;
}
