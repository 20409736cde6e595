/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Runs the engine data plane without the manager, for tests and benchmarks. It exports one map over
 * NBD until it receives SIGTERM.
 */
#include <getopt.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>

#include "fixture.h"

static const char usage[] =
	"Usage: engine-serve --target IQN --portal ADDRESS:PORT [--portal …] --run DIR [OPTION]…\n"
	"  --policy NAME --path-timeout MS --no-path-timeout MS|fail|queue --reinstate-timeout MS\n"
	"  --slots N --read-only --quiet --write-same --unmap --max-transfer BLOCKS\n"
	"  --no-drain-on-login --stay-down\n"
	"Prints \"ready DIR/nbd/rig.sock\", then events; SIGUSR1: statistics.\n";

enum {
	TARGET = 1,
	PORTAL,
	RUN,
	POLICY,
	PATH_TIMEOUT,
	NO_PATH,
	REINSTATE,
	SLOTS,
	READ_ONLY,
	QUIET,
	WRITE_SAME,
	UNMAP,
	MAX_TRANSFER,
	NO_DRAIN,
	STAY_DOWN,
};

static const struct option options[] = {
	{ "target", 1, NULL, TARGET },
	{ "portal", 1, NULL, PORTAL },
	{ "run", 1, NULL, RUN },
	{ "policy", 1, NULL, POLICY },
	{ "path-timeout", 1, NULL, PATH_TIMEOUT },
	{ "no-path-timeout", 1, NULL, NO_PATH },
	{ "reinstate-timeout", 1, NULL, REINSTATE },
	{ "slots", 1, NULL, SLOTS },
	{ "read-only", 0, NULL, READ_ONLY },
	{ "quiet", 0, NULL, QUIET },
	{ "write-same", 0, NULL, WRITE_SAME },
	{ "unmap", 0, NULL, UNMAP },
	{ "max-transfer", 1, NULL, MAX_TRANSFER },
	{ "no-drain-on-login", 0, NULL, NO_DRAIN },
	{ "stay-down", 0, NULL, STAY_DOWN },
	{ 0 },
};

static void set_no_path(struct fixture_options *out, const char *value)
{
	if (value[0] == 'f') {
		out->no_path = PLANE_NO_PATH_FAIL;
	} else if (value[0] == 'q') {
		out->no_path = PLANE_NO_PATH_QUEUE;
	} else {
		out->no_path = PLANE_NO_PATH_TIMEOUT;
		out->no_path_timeout_ms = (uint32_t)atoi(value);
	}
}

static void parse(struct fixture *fixture, int argc, char **argv)
{
	struct fixture_options *out = &fixture->options;
	int option;

	while ((option = getopt_long(argc, argv, "", options, NULL)) != -1) {
		switch (option) {
		case TARGET:
			out->target_name = optarg;
			break;
		case PORTAL:
			if (out->portal_count < FIXTURE_PATHS_MAX)
				out->portals[out->portal_count++] = optarg;
			break;
		case RUN:
			out->run_dir = optarg;
			break;
		case POLICY:
			out->policy = optarg;
			break;
		case PATH_TIMEOUT:
			out->session.timers.path_timeout_ms = (uint32_t)atoi(optarg);
			break;
		case NO_PATH:
			set_no_path(out, optarg);
			break;
		case REINSTATE:
			out->reinstate_ms = (uint32_t)atoi(optarg);
			break;
		case SLOTS:
			out->session.slots = (uint32_t)atoi(optarg);
			break;
		case READ_ONLY:
			fixture->lun.read_only = true;
			break;
		case QUIET:
			out->verbose = false;
			break;
		case WRITE_SAME:
			fixture->lun.write_same = true;
			break;
		case UNMAP:
			fixture->lun.unmap_max_blocks = 8192;
			break;
		case MAX_TRANSFER:
			fixture->lun.max_transfer_blocks = (uint32_t)atoi(optarg);
			break;
		case NO_DRAIN:
			out->no_drain_on_login = true;
			break;
		case STAY_DOWN:
			out->stay_down = true;
			break;
		default:
			fputs(usage, stderr);
			exit(2);
		}
	}
}

static int on_signal(sd_event_source *source, const struct signalfd_siginfo *info, void *userdata)
{
	return sd_event_exit(sd_event_source_get_event(source), 0);
}

/** On SIGUSR1, print the map's statistics, including the longest I/O since the previous SIGUSR1. */
static int on_sigusr1(sd_event_source *source, const struct signalfd_siginfo *info, void *userdata)
{
	struct fixture *fixture = userdata;
	struct plane_map_stats stats;

	plane_engine.map_stats(fixture->plane, FIXTURE_MAP, true, &stats);
	printf("%llu longest %u ios %llu errors %llu retries %llu queued %u\n",
	       (unsigned long long)fixture_now_ms(), stats.longest_ms,
	       (unsigned long long)stats.ios, (unsigned long long)stats.errors,
	       (unsigned long long)stats.retries, stats.queued);
	fflush(stdout);
	return 0;
}

int main(int argc, char **argv)
{
	struct fixture fixture = { .options = { .verbose = true,
						.no_path = PLANE_NO_PATH_TIMEOUT,
						.no_path_timeout_ms = 30000 } };
	sigset_t signals;
	int result;

	parse(&fixture, argc, argv);
	if (!fixture.options.target_name || !fixture.options.portal_count ||
	    !fixture.options.run_dir) {
		fputs(usage, stderr);
		return 2;
	}
	sigemptyset(&signals);
	sigaddset(&signals, SIGTERM);
	sigaddset(&signals, SIGINT);
	sigaddset(&signals, SIGUSR1);
	sigprocmask(SIG_BLOCK, &signals, NULL);
	fixture.lun.write_cache = true;
	if (!fixture_start(&fixture)) {
		fixture_stop(&fixture);
		return 1;
	}
	sd_event_add_signal(fixture.event, NULL, SIGTERM, on_signal, NULL);
	sd_event_add_signal(fixture.event, NULL, SIGINT, on_signal, NULL);
	sd_event_add_signal(fixture.event, NULL, SIGUSR1, on_sigusr1, &fixture);
	printf("ready %s/nbd/rig.sock\n", fixture.options.run_dir);
	fflush(stdout);
	result = sd_event_loop(fixture.event);
	fixture_stop(&fixture);
	return result < 0;
}
