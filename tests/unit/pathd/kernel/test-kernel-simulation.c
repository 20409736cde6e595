/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Usage: test-kernel-simulation [FIRST-SEED [COUNT]]
 *
 * Each seed selects a host, and 40 s of faults, policy changes, restarts and stalls. The program prints each
 * seed that breaks a rule. SIMULATION_LOG=1 adds every step, and the debug log of the data plane.
 */
#include "simulation/simulation.h"

#include <stdarg.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include "util/log.h"
#include "util/timer.h"

#define DEFAULT_SEEDS 40
#define SETUP_MS 2000 /* the first daemon creates the map */
#define FAULTS_MS 40000
#define BRIEF_FAULT_MAX_MS 3000
#define STALL_MAX_MS 18000
#define FAULT_MAX_MS 35000    /* longer than the command timeout */
#define RECOVERY_MAX_MS 30000 /* after the last fault; longer than a drain, a login and a probe */

struct host host;
struct model model;

static unsigned int seed;
static sd_event *event;
static uint64_t began_ms;
static uint64_t daemon_start_ms; /* 0: a daemon is running */
static uint64_t stall_end_ms;

uint64_t now_ms(void)
{
	return monotonic_clock_us() / 1000;
}

uint64_t pick(uint64_t least, uint64_t most)
{
	return least + (uint64_t)random() % (most - least + 1);
}

bool is_due(uint64_t *at_ms)
{
	if (*at_ms == 0 || now_ms() < *at_ms)
		return false;
	*at_ms = 0;
	return true;
}

bool daemon_is_stalled(void)
{
	return now_ms() < stall_end_ms;
}

/* ---- output; log_is_enabled() and log_line() replace util/log.c ---- */

bool log_is_enabled(enum log_level level)
{
	return getenv("SIMULATION_LOG") != NULL;
}

__attribute__((format(printf, 2, 0))) static void print_line(const char *prefix, const char *format,
							     va_list arguments)
{
	printf("%8.3f %s", (double)(now_ms() - began_ms) / 1000, prefix);
	vprintf(format, arguments);
	putchar('\n');
}

void log_line(enum log_level level, const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	if (log_is_enabled(level))
		print_line("pathd: ", format, arguments);
	va_end(arguments);
}

void trace(const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	if (log_is_enabled(LOG_LEVEL_DEBUG))
		print_line("", format, arguments);
	va_end(arguments);
}

static void print_host(void)
{
	printf("seed %u: %zu sessions of %s%s%s%s%s%s%s%s\n", seed, host.link_count,
	       host.uses_iscsid ? "iscsid" : "pathd", host.has_keys ? ", keys" : "",
	       host.has_plain_disk ? ", a plain disk" : "",
	       host.hides_plain_user ? " with a hidden user" : "",
	       host.has_stalls ? ", stalls" : "", host.has_slow_drain ? ", a slow drain" : "",
	       host.has_restarts ? ", restarts" : "",
	       host.no_path == PLANE_NO_PATH_FAIL ? ", no-path = fail" : "");
}

void fail(const char *format, ...)
{
	va_list arguments;

	print_host();
	va_start(arguments, format);
	print_line("broken rule: ", format, arguments);
	va_end(arguments);
	_exit(1);
}

/* ---- what the seed selects ---- */

static void choose_host(void)
{
	host.link_count = pick(1, LINKS_MAX);
	host.uses_iscsid = pick(0, 2) == 0;
	host.has_keys = pick(0, 1);
	host.has_plain_disk = pick(0, 2) == 0;
	host.hides_plain_user = host.has_plain_disk && pick(0, 1);
	host.has_slow_drain = !host.uses_iscsid && pick(0, 1);
	host.has_restarts = pick(0, 2) == 0;
	host.has_stalls = !host.uses_iscsid && !host.has_restarts && pick(0, 1);
	host.no_path = (enum plane_no_path)pick(host.link_count > 1 ? PLANE_NO_PATH_FAIL
								    : PLANE_NO_PATH_TIMEOUT,
						PLANE_NO_PATH_QUEUE);
}

static void inject_fault(void)
{
	/* If the map does not queue, its last link always works. */
	const size_t candidates = host.link_count - (host.no_path == PLANE_NO_PATH_FAIL);
	struct link *link = &model.links[pick(0, candidates - 1)];
	const enum link_fault fault = (enum link_fault)pick(FAULT_RESET, FAULT_HUNG_TARGET);
	const uint64_t longest_ms = pick(0, 1) ? BRIEF_FAULT_MAX_MS : FAULT_MAX_MS;

	if (link->fault == FAULT_NONE)
		link_begin_fault(link, fault, (uint32_t)pick(100, longest_ms));
}

/* A stall that begins late in a drain can outlast the rest of the kernel's timer. */
static void inject_stall(void)
{
	for (size_t i = 0; i < host.link_count; i++)
		if (model.links[i].state != LINK_RUNNING || daemon_is_stalled())
			return;
	stall_end_ms = now_ms() + pick(1000, STALL_MAX_MS);
	trace("fault: pathd stalls for %u ms", (unsigned int)(stall_end_ms - now_ms()));
}

static void inject_event(void)
{
	const uint64_t kind = pick(1, 6);

	if (kind <= 3) {
		inject_fault();
	} else if (kind <= 5) {
		manager_change_policy();
	} else if (host.has_restarts && manager_is_running()) {
		manager_stop();
		daemon_start_ms = now_ms() + pick(100, 500);
	} else if (host.has_stalls) {
		inject_stall();
	}
}

/* ---- time ---- */

/* Like the real manager, this one publishes its changes after each iteration of the event loop. */
static void run_daemon_until(uint64_t end_ms)
{
	for (manager_publish(); now_ms() < end_ms; manager_publish())
		sd_event_run(event, (end_ms - now_ms()) * 1000);
}

/* The daemon can react to an event before the requests move again. */
static void run_tick(void)
{
	const uint64_t end_ms = (now_ms() / TICK_MS + 1) * TICK_MS;

	if (is_due(&daemon_start_ms))
		manager_start(event);
	links_tick();
	fake_netlink_tick();
	fake_scsi_tick();
	if (daemon_is_stalled()) {
		usleep((useconds_t)(end_ms - now_ms()) * 1000);
	} else {
		fake_dm_tick();
		manager_tick();
		run_daemon_until(end_ms);
	}
	requests_tick();
	rules_on_tick();
}

static void run_tick_with_io(void)
{
	if (model.table)
		requests_submit();
	run_tick();
}

/* Half of the events follow the previous one within the time that pathd needs to notice it. */
static void run_faults(void)
{
	uint64_t event_ms = began_ms + SETUP_MS;

	while (now_ms() < began_ms + SETUP_MS + FAULTS_MS) {
		if (is_due(&event_ms)) {
			inject_event();
			event_ms = now_ms() + (pick(0, 1) ? pick(0, 1000) : pick(1000, 8000));
		}
		run_tick_with_io();
	}
}

static bool has_fault(void)
{
	for (size_t i = 0; i < host.link_count; i++)
		if (model.links[i].fault != FAULT_NONE)
			return true;
	return false;
}

static void run_recovery(void)
{
	const char *problem;
	uint64_t deadline_ms;

	while (has_fault() || !manager_is_running() || daemon_is_stalled())
		run_tick_with_io();
	deadline_ms = now_ms() + RECOVERY_MAX_MS;
	while ((problem = rules_find_unrecovered()) && now_ms() < deadline_ms)
		run_tick_with_io();
	if (problem)
		fail("%d s after the last fault, %s", RECOVERY_MAX_MS / 1000, problem);
	while (model.request_count > 0 && now_ms() < deadline_ms)
		run_tick();
	if (model.request_count > 0)
		fail("a request never completes");
}

static void run_seed(void)
{
	srandom(seed);
	daemon_start_ms = began_ms = now_ms();
	if (sd_event_new(&event) < 0)
		fail("cannot create the event loop");
	choose_host();
	if (log_is_enabled(LOG_LEVEL_DEBUG))
		print_host();
	links_create();
	run_faults();
	run_recovery();
	manager_stop();
	sd_event_unref(event);
}

/* Each seed has its own process, so that it starts from the same state and may crash. */
static bool seed_passes(void)
{
	const pid_t child = fork();
	int status;

	if (child == 0) {
		run_seed();
		exit(0);
	}
	if (child < 0 || waitpid(child, &status, 0) < 0)
		return false;
	return status == 0;
}

int main(int argc, char **argv)
{
	unsigned int count = DEFAULT_SEEDS, failures = 0;

	if (argc > 3) {
		fprintf(stderr, "Usage: test-kernel-simulation [FIRST-SEED [COUNT]]\n");
		return 2;
	}
	setvbuf(stdout, NULL, _IOLBF, 0);
	seed = argc > 1 ? (unsigned int)strtoul(argv[1], NULL, 10) : 1;
	if (argc > 1)
		count = argc == 3 ? (unsigned int)strtoul(argv[2], NULL, 10) : 1;
	for (unsigned int i = 0; i < count; i++, seed++) {
		if (seed_passes())
			continue;
		printf("# seed %u has failed; repeat it with: SIMULATION_LOG=1 %s %u\n", seed,
		       argv[0], seed);
		failures++;
	}
	printf("%s 1 - %u of %u seeds keep the rules\n", failures > 0 ? "not ok" : "ok",
	       count - failures, count);
	return failures > 0;
}
