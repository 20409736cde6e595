/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Simulation of the manager and the engine; see simulation/simulation.h. The daemon logs in through three
 * portals and may be killed and restarted. The target always supports the write drain.
 *
 * With a reinstate-timeout that is longer than the run, no late write may overwrite newer data. With the
 * default one, that is excused only after a write-drain-timeout event, and the event is allowed only
 * while a path is usable or after a logout.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "manager/manager.h"
#include "core/views.h"
#include "maps/maps.h"
#include "pathd/dsm-quirks.h"
#include "config/config.h"

#include "simulation/crash.h"
#include "simulation/daemon.h"
#include "simulation/network.h"
#include "simulation/simulation.h"
#include "simulation/virtual.h"

#define PORTALS 3
#define PATHS 32             /* administrator commands use path IDs 1 .. PATHS */
#define SIMULATION_MS 300000 /* less than the long reinstate-timeout */
#define OUTAGE_MS 7000       /* more than the default one */

struct harness {
	struct simulation simulation;
	struct daemon daemon;
	uint32_t refuses; /* bit mask of the portals that refuse connections */
	bool replied;
	bool default_timeout; /* of reinstate-timeout */
	bool logged_out;      /* a logout was requested in this run */
};

/* ---- the daemon ---- */

/* The write drain also relies on paths in standby, which the status does not count as usable. */
static bool has_path_in_service(const struct manager *manager)
{
	const struct map *map;

	list_for_each(map, &manager->maps->all, node)
		if (map_in_service(map) > 0)
			return true;
	return false;
}

static void on_event(void *owner, const struct manager_event *event)
{
	struct harness *harness = owner;

	if (!harness->default_timeout || !event->name ||
	    strcmp(event->name, "write-drain-timeout") != 0)
		return;
	if (!has_path_in_service(harness->daemon.manager) && !harness->logged_out &&
	    !harness->simulation.target.hostile) {
		fprintf(stderr, "WRITE DRAIN ABANDONED without a usable path: %s\n", event->text);
		abort();
	}
	simulation_verify_reads(&harness->simulation, false);
}

static void restart_daemon(struct harness *harness, bool kill)
{
	crash_set(kill);
	daemon_stop(&harness->daemon);
	crash_set(false);
	daemon_start(&harness->daemon, on_event, harness);
}

static void on_done(void *owner, const struct fault *fault)
{
	struct harness *harness = owner;

	daemon_check(fault ? fault->code : 0, fault);
	harness->replied = true;
}

static void on_done_ignore(void *owner, const struct fault *fault)
{
}

/* Wait for a setup request to complete. No errors are injected yet, so it must succeed. */
static void wait_for_reply(struct harness *harness)
{
	while (!harness->replied)
		simulation_run_healthy(&harness->simulation, 1);
	harness->replied = false;
}

/* Log in to every portal that has no session. The result is reported to @reply. */
static void log_in(struct harness *harness, const struct manager_reply *reply)
{
	static const char *const portals[PORTALS] = { "127.0.0.1:3260", "127.0.0.1:3261",
						      "127.0.0.1:3262" };
	const struct manager_login_options transient = { .transient = true };
	const struct manager_login_options persistent = { .persistent = true };
	const struct manager_reply ignore_reply = { .done = on_done_ignore };
	struct manager *manager = harness->daemon.manager;
	struct fault fault = { 0 };

	daemon_check(manager_target_add(manager, TARGET_NAME, portals, PORTALS, &transient,
					&ignore_reply, &fault),
		     &fault);
	daemon_check(manager_login(manager, TARGET_NAME, NULL, 0, &persistent, reply, &fault),
		     &fault);
}

/* Run the administrator command that @what selects. */
static void run_admin_command(struct harness *harness, uint32_t what)
{
	static const char *const policies[] = { "failover", "round-robin", "least-queue-depth" };
	const struct manager_reply ignore_reply = { .done = on_done_ignore };
	const struct manager_session_selector which = { .has_session = true,
							.session_id = 1 + what % PORTALS };
	struct manager *manager = harness->daemon.manager;
	struct fault fault = { 0 };

	switch (what & 15) {
	case 0:
	case 1:
	case 2:
	case 3:
		manager_path_fail(manager, 1 + input_byte(&harness->simulation.input) % PATHS, true,
				  &fault);
		break;
	case 4:
	case 5:
	case 6:
		manager_path_reinstate(manager, 1 + input_byte(&harness->simulation.input) % PATHS,
				       &fault);
		break;
	case 7:
	case 8:
	case 9:
		harness->logged_out = true;
		manager_logout(manager, &which, what & 16, &ignore_reply, &fault);
		break;
	case 10:
	case 11:
		log_in(harness, &ignore_reply);
		break;
	case 12:
		manager_rescan(manager, &which, &ignore_reply, &fault);
		break;
	default:
		manager_policy_set(manager, "mpath0", policies[what % ARRAY_SIZE(policies)], NULL,
				   0, false, &ignore_reply, &fault);
		break;
	}
}

/* ---- the simulation ---- */

/* All connections fail for longer than reinstate-timeout, while the target keeps their writes. */
static void outage(struct harness *harness)
{
	struct simulation *simulation = &harness->simulation;
	const uint64_t end_ms = virtual_now_ms() + OUTAGE_MS;

	while (!list_empty(&simulation->target.links))
		target_disconnect(&simulation->target, 0, false);
	while (virtual_now_ms() < end_ms)
		simulation_run_healthy(simulation, 1);
}

static void inject_event(struct harness *harness, uint32_t what)
{
	struct simulation *simulation = &harness->simulation;
	struct fault fault = { 0 };

	switch (what >> 4) {
	case 0:
	case 1:
	case 2:
	case 3:
		target_disconnect(&simulation->target, what, what & 8);
		break;
	case 4:
	case 5:
		run_admin_command(harness, what);
		break;
	case 6:
		manager_session_drop(harness->daemon.manager, 1 + what % PORTALS, &fault);
		break;
	case 7:
		simulation_disconnect(simulation, what);
		break;
	case 8:
		simulation->target.shut = true;
		break;
	case 9:
		target_open_window(&simulation->target);
		break;
	case 10:
		virtual_advance_us(1100000);
		break;
	case 11:
		simulation_run_stalled(simulation, 1 + (what & 15) * 4);
		break;
	case 12:
	case 13:
		harness->refuses = what & 7;
		network_set(&simulation->target, harness->refuses);
		if (harness->default_timeout && harness->refuses == 7)
			outage(harness);
		break;
	case 14:
		harness->refuses = 0;
		network_set(&simulation->target, 0);
		break;
	case 15:
		restart_daemon(harness, what & 1);
		break;
	}
}

static void run_step(struct harness *harness)
{
	const uint32_t what = simulation_step(&harness->simulation);

	if (what == 0)
		return;
	if ((what & 15) == 13)
		inject_event(harness, input_byte(&harness->simulation.input));
	else if ((what & 15) == 14 || !harness->simulation.target.hostile)
		simulation_run_healthy(&harness->simulation, 4 + (what >> 4) * 4);
	else
		target_send_junk(&harness->simulation.target, what >> 4);
	simulation_run_once(&harness->simulation, false);
}

static void open_harness(struct harness *harness)
{
	struct simulation *simulation = &harness->simulation;
	struct config *config = daemon_open(&harness->daemon, simulation->event);
	const uint32_t rules = input_byte(&simulation->input);

	harness->default_timeout = rules & 4;
	if (!harness->default_timeout) {
		config->session.reinstate_timeout_ms = 600000;
		config->map.quirks = 1U << DSM_QUIRK_DRAINS_AT_BARRIER;
	}
	config->session.lun_reset = rules & 1;
	config->map.no_path = rules & 2 ? PLANE_NO_PATH_TIMEOUT : PLANE_NO_PATH_QUEUE;
	config->map.no_path_timeout_ms = 5000;
	network_set(&simulation->target, 0);
	daemon_start(&harness->daemon, on_event, harness);
	log_in(harness, &(struct manager_reply){ .done = on_done, .owner = harness });
	wait_for_reply(harness);
	simulation->target.passes_ordered = rules & 128;
	simulation->target.hostile = input_byte(&simulation->input) >= 0xc0;
	simulation_verify_reads(simulation, !simulation->target.hostile);
}

static void recover_and_verify(struct harness *harness)
{
	const struct manager_reply ignore_reply = { .done = on_done_ignore };
	struct fault fault = { 0 };

	network_set(&harness->simulation.target, 0);
	for (uint32_t id = 1; id <= PATHS; id++)
		manager_path_reinstate(harness->daemon.manager, id, &fault);
	simulation_run_healthy(&harness->simulation, 100); /* a logout may still be in progress */
	log_in(harness, &ignore_reply);
	simulation_finish(&harness->simulation, NULL, NULL);
}

static void close_harness(struct harness *harness)
{
	daemon_stop(&harness->daemon);
	network_set(NULL, 0);
	daemon_close(&harness->daemon);
	simulation_close(&harness->simulation);
}

int LLVMFuzzerInitialize(int *argc, char ***argv);

int LLVMFuzzerInitialize(int *argc, char ***argv)
{
	daemon_initialize();
	return 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const char *const maps[] = { "mpath0" };
	static struct harness harness;
	uint64_t end_ms;

	memset(&harness, 0, sizeof(harness));
	simulation_open(&harness.simulation, data, size, maps, ARRAY_SIZE(maps));
	open_harness(&harness);
	end_ms = virtual_now_ms() + SIMULATION_MS;
	for (int i = 0; i < SIMULATION_STEPS_MAX && harness.simulation.input.left > 0 &&
			virtual_now_ms() < end_ms;
	     i++)
		run_step(&harness);
	if (!harness.simulation.target.hostile)
		recover_and_verify(&harness);
	close_harness(&harness);
	return 0;
}
