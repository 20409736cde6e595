/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests that the manager records its problems as incidents, and keeps them across restarts. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>
#include <json-c/json.h>

#include "status/history/history-file.h"
#include "util/run-state.h"
#include "util/timer.h"
#include "unit/pathd/manager/manager-config.h"
#include "unit/pathd/manager/manager-fixture-interface.h"
#include "unit/pathd/manager/manager-fixture-planes.h"

static void enable_history(struct fixture *fixture)
{
	snprintf(fixture->history_file, sizeof(fixture->history_file), "%s/history",
		 fixture->state_dir);
}

static struct fixture *logged_in(void **state)
{
	struct fixture *fixture = *state;

	enable_history(fixture);
	fixture->no_unacked_writes = true;
	fixture_restart(fixture);
	fixture_log_in(fixture, &(struct manager_login_options){ .persistent = true });
	fixture_run(fixture, has_four_up);
	return fixture;
}

static void run_s(struct fixture *fixture, unsigned int seconds)
{
	for (unsigned int i = 0; i < seconds; i++)
		run_ms(fixture, 1000);
}

struct result {
	struct json_object *incidents;
	int code;
};

static void on_listed(void *owner, struct json_object *incidents, const struct fault *fault)
{
	*(struct result *)owner = (struct result){ incidents, fault->code };
}

static struct result query(struct fixture *fixture, const char *volume, uint64_t since_us)
{
	struct result result = { 0 };

	assert_int_equal(manager_list_incidents(fixture->manager, volume, since_us, on_listed,
						&result, NULL),
			 0);
	RUN_UNTIL(fixture, result.incidents || result.code < 0);
	return result;
}

static size_t count(struct fixture *fixture, const char *volume, uint64_t since_us)
{
	return fixture_count(query(fixture, volume, since_us).incidents, "");
}

static const char *field(struct fixture *fixture, const char *pointer)
{
	return fixture_json_field(query(fixture, NULL, 0).incidents, pointer);
}

static void outage(struct fixture *fixture, uint32_t session_id)
{
	take_down(fixture, session_id);
	run_s(fixture, 10);
	bring_up(fixture, session_id);
	run_s(fixture, 90);
}

static void logins_and_restarts_are_no_incidents(void **state)
{
	struct fixture *fixture = logged_in(state);

	run_s(fixture, 30);
	fixture_restart(fixture);
	run_s(fixture, 30);
	assert_int_equal(count(fixture, NULL, 0), 0);
}

static void first_login_is_an_incident_only_once_it_has_failed(void **state)
{
	struct fixture *fixture = logged_in(state);

	fixture->config->session.login_timeout_ms = 15000;
	fixture->portals[1].behavior = FIXTURE_PORTAL_UNRESPONSIVE;
	fixture_restart(fixture);
	run_s(fixture, 10);
	assert_int_equal(problem_count(fixture), 1);
	assert_int_equal(count(fixture, NULL, 0), 0);
	run_s(fixture, 30);
	assert_int_equal(count(fixture, NULL, 0), 1);
}

static void outage_of_a_portal_is_one_incident_with_its_effect(void **state)
{
	struct fixture *fixture = logged_in(state);

	take_down(fixture, 2);
	run_s(fixture, 3);
	assert_string_equal(field(fixture, "/0/end_us"), "");
	fixture->events->map_io_report(fixture->manager, fixture_map(fixture, NULL)->id,
				       &(struct plane_io_report){ .longest_ms = 1500 });
	bring_up(fixture, 2);
	run_s(fixture, 90);
	assert_int_equal(events_named(fixture, "incident-begun"), 1);
	assert_int_equal(events_named(fixture, "incident-ended"), 1);
	assert_int_equal(fixture_count(manager_describe_open_incidents(fixture->manager), ""), 0);
	reboot(fixture);
	assert_int_equal(count(fixture, NULL, 0), 1);
	assert_string_equal(field(fixture, "/0/kind"), "portal");
	assert_string_equal(field(fixture, "/0/volumes/0/name"), "mpath0");
	assert_string_equal(field(fixture, "/0/paths_usable"), "3");
	assert_string_equal(field(fixture, "/0/longest_wait_ms"), "1500");
	assert_string_not_equal(field(fixture, "/0/end_us"), "");
	assert_int_equal(fixture_check_interface("ListIncidents", 0,
						 query(fixture, NULL, 0).incidents),
			 1);
}

static void wait_that_outlasts_its_incident_is_recorded_in_full(void **state)
{
	struct fixture *fixture = logged_in(state);

	for (uint32_t session_id = 1; session_id <= 4; session_id++)
		take_down(fixture, session_id);
	run_s(fixture, 20);
	for (uint32_t session_id = 1; session_id <= 4; session_id++)
		bring_up(fixture, session_id);
	run_s(fixture, 10);
	fixture->events->map_io_report(fixture->manager, fixture_map(fixture, NULL)->id,
				       &(struct plane_io_report){ .longest_ms = 45000 });
	run_s(fixture, 90);
	assert_string_equal(field(fixture, "/0/longest_wait_ms"), "45000");
}

static void wait_just_before_a_restart_is_recorded(void **state)
{
	struct fixture *fixture = logged_in(state);

	run_s(fixture, 100);
	take_down(fixture, 2);
	fixture->events->map_io_report(fixture->manager, fixture_map(fixture, NULL)->id,
				       &(struct plane_io_report){ .longest_ms = 9000 });
	run_s(fixture, 1);
	fixture_restart(fixture);
	assert_string_equal(field(fixture, "/0/longest_wait_ms"), "9000");
}

static void stall_on_a_quiet_host_is_an_incident(void **state)
{
	struct fixture *fixture = logged_in(state);

	run_s(fixture, 100);
	fixture->events->map_io_report(fixture->manager, fixture_map(fixture, NULL)->id,
				       &(struct plane_io_report){ .stalled = 1,
								  .longest_ms = 1500 });
	run_s(fixture, 4);
	assert_string_equal(field(fixture, "/0/event"), "io-stalled");
}

static uint32_t path_of(struct fixture *fixture, uint32_t session_id)
{
	return fixture_map_path(fixture_map(fixture, NULL), session_id)->path_id;
}

static void report_stall(struct fixture *fixture, uint32_t path_id)
{
	const struct fixture_map *map = fixture_map(fixture, NULL);
	struct plane_io_report report = { .stalled = 1,
					  .path_id = path_id,
					  .wait = PLANE_WAIT_RESPONSE };

	for (report.longest_ms = 1000; report.longest_ms < 5000; report.longest_ms += 1000) {
		fixture->events->map_io_report(fixture->manager, map->id, &report);
		run_s(fixture, 1);
	}
	report.stalled = 0;
	fixture->events->map_io_report(fixture->manager, map->id, &report);
}

static void stall_after_a_recovery_is_a_further_problem_of_its_incident(void **state)
{
	struct fixture *fixture = logged_in(state);

	take_down(fixture, 2);
	run_s(fixture, 5);
	bring_up(fixture, 2);
	run_s(fixture, 4);
	report_stall(fixture, path_of(fixture, 3));
	run_s(fixture, 90);
	assert_int_equal(count(fixture, NULL, 0), 1);
	assert_string_equal(field(fixture, "/0/kind"), "portal");
	assert_string_equal(field(fixture, "/0/problems/1/event"), "io-stalled");
	assert_string_equal(field(fixture, "/0/longest_wait_ms"), "5000");
	assert_int_equal(events_named(fixture, "incident-begun"), 1);
	assert_int_equal(events_named(fixture, "incident-extended"), 1);
	assert_int_equal(events_named(fixture, "incident-ended"), 1);
	assert_int_equal(fixture_check_interface("ListIncidents", 0,
						 query(fixture, NULL, 0).incidents),
			 1);
}

static void open_incident_names_the_problem_that_is_present(void **state)
{
	struct fixture *fixture = logged_in(state);
	char first[64];

	take_down(fixture, 2);
	run_s(fixture, 20);
	snprintf(first, sizeof(first), "%s", field(fixture, "/0/object"));
	bring_up(fixture, 2);
	take_down(fixture, 3);
	run_s(fixture, 200);
	fixture_restart(fixture);
	run_s(fixture, 100);
	assert_int_equal(count(fixture, NULL, 0), 1);
	assert_string_equal(field(fixture, "/0/object"), first);
	assert_string_equal(fixture_json_field(manager_describe_open_incidents(fixture->manager),
					       "/0/id"),
			    "1");
	assert_string_not_equal(
		fixture_json_field(manager_describe_open_incidents(fixture->manager), "/0/object"),
		first);
}

static void endless_recurrences_do_not_fill_the_memory(void **state)
{
	struct fixture *fixture = logged_in(state);
	struct json_object *open;

	for (int i = 0; i < 300; i++) {
		report_stall(fixture, path_of(fixture, 2));
		run_s(fixture, 3);
	}
	assert_string_equal(field(fixture, "/0/occurrences"), "300");
	open = manager_describe_open_incidents(fixture->manager);
	assert_in_range(strtoul(fixture_json_field(open, "/0/occurrences"), NULL, 10), 200, 260);
}

static size_t unconfirmed_maps(struct fixture *fixture)
{
	return fixture_count(manager_describe_unconfirmed_writes(fixture->manager), "");
}

/* Session 1 loses writes, and no other portal can confirm its drain. */
static void lose_writes(struct fixture *fixture, enum fixture_portal_behavior portal)
{
	fixture->config->session.shared_portals = CONFIG_SHARED_PORTALS_NO;
	fixture->config->session.login_timeout_ms = 15000;
	fixture->portals[0].behavior = portal;
	fixture->no_unacked_writes = false;
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
}

static void resend_after_a_refusal_is_only_part_of_its_incident(void **state)
{
	struct fixture *fixture = logged_in(state);

	take_down(fixture, 3);
	run_s(fixture, 60);
	lose_writes(fixture, FIXTURE_DENIES);
	run_s(fixture, 30);
	assert_int_equal(drain_timeouts(fixture, "session"), 1);
	assert_int_equal(unconfirmed_maps(fixture), 0);
	reboot(fixture);
	assert_string_equal(field(fixture, "/0/unconfirmed_resend"), "");
	assert_string_equal(field(fixture, "/1/unconfirmed_resend"), "true");
	assert_int_equal(fixture_check_interface("ListIncidents", 0,
						 query(fixture, NULL, 0).incidents),
			 2);
}

static void resend_after_an_unanswered_login_also_needs_an_acknowledgement(void **state)
{
	struct fixture *fixture = logged_in(state);

	lose_writes(fixture, FIXTURE_PORTAL_UNRESPONSIVE);
	run_s(fixture, 49); /* a tick of the drain coincides with the login's timeout after 15 s */
	assert_int_equal(drain_timeouts(fixture, "session"), 0);
	run_s(fixture, 2);
	assert_int_equal(unconfirmed_maps(fixture), 1);
	assert_string_equal(field(fixture, "/0/unconfirmed_resend"), "true");
}

static void unanswered_login_is_remembered_across_a_restart(void **state)
{
	struct fixture *fixture = logged_in(state);

	fixture->kernel.outage_id = 1;
	lose_writes(fixture, FIXTURE_PORTAL_UNRESPONSIVE);
	run_s(fixture, 17);
	assert_int_equal(unconfirmed_maps(fixture), 0);
	fixture->portals[0].behavior = FIXTURE_REFUSES;
	fixture_restart(fixture);
	run_s(fixture, 30);
	assert_int_equal(drain_timeouts(fixture, "session"), 1);
	assert_int_equal(unconfirmed_maps(fixture), 1);
}

/* Reports a stall of the map, of which the data plane sees the last 0.5 s. */
static void short_stall(struct fixture *fixture, uint32_t wait_ms, enum plane_wait wait)
{
	const uint32_t id = fixture_map(fixture, NULL)->id;
	struct plane_io_report report = { .stalled = 1, .longest_ms = wait_ms - 500, .wait = wait };

	fixture->events->map_io_report(fixture->manager, id, &report);
	run_ms(fixture, 500);
	fixture->events->map_io_report(fixture->manager, id,
				       &(struct plane_io_report){ .longest_ms = wait_ms });
}

static void steady_fault_is_not_charged_with_a_stall(void **state)
{
	struct fixture *fixture = logged_in(state);

	take_down(fixture, 2);
	run_s(fixture, 70);
	short_stall(fixture, 1500, PLANE_WAIT_RESPONSE);
	run_s(fixture, 2);
	bring_up(fixture, 2);
	run_s(fixture, 10);
	assert_int_equal(count(fixture, NULL, 0), 1);
	assert_string_equal(field(fixture, "/0/longest_wait_ms"), "");
}

static void steady_fault_is_not_charged_with_the_failover_of_another(void **state)
{
	struct fixture *fixture = logged_in(state);
	const uint32_t path_id = path_of(fixture, 3);

	take_down(fixture, 2);
	run_s(fixture, 70);
	take_down(fixture, 3);
	report_stall(fixture, path_id);
	run_s(fixture, 10);
	assert_int_equal(count(fixture, NULL, 0), 2);
	assert_string_equal(field(fixture, "/0/io"), "continues");
	assert_string_equal(field(fixture, "/0/longest_wait_ms"), "");
	assert_string_equal(field(fixture, "/1/io"), "stalled");
	assert_string_equal(field(fixture, "/1/longest_wait_ms"), "5000");
}

static void stall_during_a_steady_fault_is_a_separate_incident(void **state)
{
	struct fixture *fixture = logged_in(state);

	take_down(fixture, 2);
	run_s(fixture, 70);
	report_stall(fixture, path_of(fixture, 3));
	run_s(fixture, 10);
	assert_int_equal(count(fixture, NULL, 0), 2);
	assert_string_equal(field(fixture, "/0/longest_wait_ms"), "");
	assert_string_equal(field(fixture, "/1/longest_wait_ms"), "5000");
}

static void narrower_problem_stays_open_during_a_broader_one(void **state)
{
	struct fixture *fixture = logged_in(state);
	int64_t start_us;

	take_down(fixture, 2);
	run_s(fixture, 200);
	take_down(fixture, 1);
	take_down(fixture, 3);
	take_down(fixture, 4);
	run_s(fixture, 100);
	assert_string_equal(field(fixture, "/0/problems/0/kind"), "portal");
	assert_string_equal(field(fixture, "/0/problems/1/kind"), "target");
	assert_string_equal(field(fixture, "/0/problems/0/end_us"), "");
	start_us = atoll(field(fixture, "/0/problems/0/start_us"));
	assert_in_range(atoll(field(fixture, "/0/problems/1/start_us")) - start_us, 195000000,
			210000000);
}

static void repeat_stalls(struct fixture *fixture, int times, uint32_t wait_ms,
			  unsigned int pause_s)
{
	for (int i = 0; i < times; i++) {
		short_stall(fixture, wait_ms, PLANE_WAIT_RESPONSE);
		run_s(fixture, pause_s);
	}
}

static void short_stalls_add_up_to_one_incident(void **state)
{
	struct fixture *fixture = logged_in(state);

	repeat_stalls(fixture, 2, 2000, 100);
	assert_int_equal(count(fixture, NULL, 0), 0);
	repeat_stalls(fixture, 1, 2700, 5);
	assert_int_equal(count(fixture, "mpath0", 0), 1);
	repeat_stalls(fixture, 17, 2000, 5);
	assert_string_equal(field(fixture, "/0/occurrences"), "20");
	assert_int_equal(events_named(fixture, "incident-begun"), 1);
	fixture_restart(fixture);
	assert_int_equal(count(fixture, NULL, 0), 1);
	assert_string_equal(field(fixture, "/0/event"), "io-stalled");
	assert_string_equal(field(fixture, "/0/object"), "mpath0");
	assert_string_equal(field(fixture, "/0/occurrences"), "20");
	assert_string_equal(field(fixture, "/0/longest_wait_ms"), "2700");
	assert_int_equal(fixture_check_interface("ListIncidents", 0,
						 query(fixture, NULL, 0).incidents),
			 1);
}

static void short_stalls_of_a_plain_disk_add_up_too(void **state)
{
	struct fixture *fixture = *state;

	fixture->config->claim.find_multipaths = CONFIG_FIND_STRICT;
	enable_history(fixture);
	fixture_restart(fixture);
	fixture_log_in(fixture, &(struct manager_login_options){ .persistent = true });
	run_s(fixture, 10);
	for (int i = 0; i < 3; i++) {
		struct plane_io_report report = { .stalled = 1, .longest_ms = 2000 };

		assert_int_equal(count(fixture, NULL, 0), 0);
		fixture->events->disk_io_report(fixture->manager, 1, 0, &report);
		run_ms(fixture, 500);
		report = (struct plane_io_report){ .longest_ms = 2500 };
		fixture->events->disk_io_report(fixture->manager, 1, 0, &report);
		run_s(fixture, 100);
	}
	assert_int_equal(count(fixture, "sdb0", 0), 1);
	assert_string_equal(field(fixture, "/0/kind"), "disk");
	assert_string_equal(field(fixture, "/0/occurrences"), "3");
}

static void series_ends_after_10_minutes_without_a_stall(void **state)
{
	struct fixture *fixture = logged_in(state);

	repeat_stalls(fixture, 3, 2000, 5);
	run_s(fixture, 590);
	assert_int_equal(events_named(fixture, "incident-ended"), 0);
	run_s(fixture, 10);
	assert_int_equal(events_named(fixture, "incident-ended"), 1);
	repeat_stalls(fixture, 2, 2000, 5);
	assert_int_equal(count(fixture, NULL, 0), 1);
	assert_string_equal(field(fixture, "/0/occurrences"), "3");
}

static void waits_of_a_busy_lun_do_not_add_up(void **state)
{
	struct fixture *fixture = logged_in(state);
	const uint32_t id = fixture_map(fixture, NULL)->id;

	repeat_stalls(fixture, 3, 1999, 5);
	for (int i = 0; i < 3; i++) {
		/* The kernel data plane reports only the latency of the completed requests. */
		fixture->events->map_io_report(fixture->manager, id,
					       &(struct plane_io_report){ .longest_ms = 5000 });
		run_s(fixture, 5);
		short_stall(fixture, 2500, PLANE_WAIT_SLOT);
		run_s(fixture, 5);
		fixture->events->map_io_report(fixture->manager, id,
					       &(struct plane_io_report){ .stalled = 1,
									  .longest_ms = 1500 });
		fixture->path_reads++;
		repeat_stalls(fixture, 1, 2500, 5);
	}
	assert_int_equal(count(fixture, NULL, 0), 0);
}

static void stalls_of_an_incident_do_not_add_up(void **state)
{
	struct fixture *fixture = logged_in(state);

	take_down(fixture, 2);
	repeat_stalls(fixture, 4, 2500, 5);
	assert_int_equal(count(fixture, NULL, 0), 1);
}

static void repeat_resets(struct fixture *fixture, int times, unsigned int pause_s)
{
	for (int i = 0; i < times; i++) {
		run_s(fixture, 1);
		fixture_lose(fixture, 1, PLANE_DOWN_RESET);
		run_s(fixture, pause_s);
	}
}

static void occasional_resets_add_up_to_one_incident(void **state)
{
	struct fixture *fixture = logged_in(state);

	repeat_resets(fixture, 4, 130);
	assert_int_equal(count(fixture, NULL, 0), 0);
	repeat_resets(fixture, 2, 130);
	assert_int_equal(count(fixture, "mpath0", 0), 1);
	assert_string_equal(field(fixture, "/0/cause"), "connection-flapping");
	assert_string_equal(field(fixture, "/0/occurrences"), "6");
}

static void resets_of_a_flapping_connection_are_not_counted_twice(void **state)
{
	struct fixture *fixture = logged_in(state);

	repeat_resets(fixture, 6, 20);
	run_s(fixture, 250);
	repeat_resets(fixture, 1, 10);
	assert_int_equal(count(fixture, NULL, 0), 1);
}

static void reset_two_sessions_in_turn(struct fixture *fixture, int times)
{
	for (int i = 0; i < 2 * times; i++) {
		run_s(fixture, 10);
		fixture_lose(fixture, 1 + i % 2, PLANE_DOWN_RESET);
	}
	run_s(fixture, 250);
}

static void two_flapping_connections_are_not_counted_twice(void **state)
{
	struct fixture *fixture = logged_in(state);

	reset_two_sessions_in_turn(fixture, 6);
	assert_int_equal(count(fixture, NULL, 0), 1);
	assert_string_equal(field(fixture, "/0/problems/0/cause"), "closed-by-target");
	assert_string_equal(field(fixture, "/0/problems/1/cause"), "closed-by-target");
	assert_string_equal(field(fixture, "/0/problems/2/cause"), "");
}

static void resets_of_two_sessions_add_up_if_neither_is_flapping(void **state)
{
	struct fixture *fixture = logged_in(state);

	reset_two_sessions_in_turn(fixture, 3);
	assert_int_equal(count(fixture, NULL, 0), 1);
	assert_string_equal(field(fixture, "/0/occurrences"), "6");
}

static void problem_that_recurs_keeps_the_start_of_its_incident(void **state)
{
	struct fixture *fixture = logged_in(state);
	char start_us[24];

	report_stall(fixture, path_of(fixture, 2));
	run_s(fixture, 3);
	snprintf(start_us, sizeof(start_us), "%s", field(fixture, "/0/start_us"));
	for (int restarts = 0; restarts < 2; restarts++) {
		fixture->events->map_io_report(fixture->manager, fixture_map(fixture, NULL)->id,
					       &(struct plane_io_report){ .stalled = 1,
									  .longest_ms = 1500 });
		assert_string_equal(problem_field(fixture, 0, "since_us"), start_us);
		fixture_restart(fixture);
		run_s(fixture, 2);
	}
}

/* The run state then ignores the clean shutdown. */
static void crash(struct fixture *fixture)
{
	run_state_stop(fixture->run_state);
}

static void crash_leaves_a_gap_for_every_volume(void **state)
{
	struct fixture *fixture = logged_in(state);

	crash(fixture);
	fixture_restart(fixture);
	run_s(fixture, 30);
	fixture_restart(fixture);
	run_s(fixture, 30);
	assert_int_equal(count(fixture, "mpath0", 0), 1);
	assert_string_equal(field(fixture, "/0/what"), "pathd");
	assert_string_equal(field(fixture, "/0/volume_count"), "0");
	assert_int_equal(fixture_check_interface("ListIncidents", 0,
						 query(fixture, NULL, 0).incidents),
			 1);
}

static void gap_lists_the_plain_disks_of_the_sessions_that_are_down(void **state)
{
	struct fixture *fixture = *state;

	fixture->config->claim.find_multipaths = CONFIG_FIND_STRICT;
	fixture->kernel.disk_writes = 1;
	enable_history(fixture);
	fixture_restart(fixture);
	fixture_log_in(fixture, &(struct manager_login_options){ .persistent = true });
	run_s(fixture, 10);
	fixture_lose(fixture, 2, PLANE_DOWN_RESET);
	crash(fixture);
	fixture_restart(fixture);
	assert_string_equal(field(fixture, "/0/what"), "pathd");
	assert_string_equal(field(fixture, "/0/volume_count"), "1");
	assert_string_equal(field(fixture, "/0/volumes/0/name"), "sdc0");
	assert_string_equal(field(fixture, "/0/paths_usable"), "0");
}

static void crash_of_the_host_leaves_no_gap(void **state)
{
	struct fixture *fixture = logged_in(state);

	crash(fixture);
	reboot(fixture);
	run_s(fixture, 30);
	assert_int_equal(count(fixture, NULL, 0), 0);
}

static void incident_continues_across_a_restart(void **state)
{
	struct fixture *fixture = logged_in(state);

	take_down(fixture, 2);
	run_s(fixture, 40);
	fixture_restart(fixture);
	run_s(fixture, 90);
	assert_int_equal(count(fixture, NULL, 0), 1);
	assert_string_equal(field(fixture, "/0/end_us"), "");
	assert_string_equal(field(fixture, "/0/occurrences"), "1");
	assert_string_equal(field(fixture, "/0/errors"), ""); /* not 0: no daemon has counted all */
}

static void incident_ends_soon_after_a_restart_that_finds_it_repaired(void **state)
{
	struct fixture *fixture = logged_in(state);

	take_down(fixture, 2);
	run_s(fixture, 40);
	fixture->portals[1].behavior = FIXTURE_PORTAL_ACCEPTS;
	fixture_restart(fixture);
	run_s(fixture, 10);
	assert_string_equal(field(fixture, "/0/end_unknown"), "true");
}

/* The next daemon has no object for the map until the first session has returned. */
static void outage_that_begins_at_a_restart_leaves_no_usable_path(void **state)
{
	struct fixture *fixture = logged_in(state);

	for (uint32_t id = 1; id <= 4; id++) {
		fixture->portals[id - 1].behavior = FIXTURE_REFUSES;
		fixture_lose(fixture, id, PLANE_DOWN_RESET);
	}
	fixture_restart(fixture);
	run_s(fixture, 40);
	for (uint32_t id = 1; id <= 3; id++)
		fixture->portals[id - 1].behavior = FIXTURE_PORTAL_ACCEPTS;
	run_s(fixture, 10);
	bring_up(fixture, 4);
	run_s(fixture, 90);
	assert_string_equal(field(fixture, "/0/paths_usable"), "0");
	assert_string_equal(field(fixture, "/0/paths"), "4");
	assert_int_equal(count(fixture, "mpath0", 0), 1);
}

static void incident_continues_if_the_next_daemon_finds_another_cause(void **state)
{
	struct fixture *fixture = logged_in(state);

	take_down(fixture, 2);
	run_s(fixture, 40);
	fixture->portals[1].behavior = FIXTURE_DENIES;
	fixture_restart(fixture);
	run_s(fixture, 90);
	assert_int_equal(count(fixture, NULL, 0), 1);
	assert_string_equal(field(fixture, "/0/end_us"), "");
}

static void problem_keeps_its_start_during_the_first_login_after_a_restart(void **state)
{
	struct fixture *fixture = logged_in(state);
	char since_us[24];

	fixture->config->session.login_timeout_ms = 15000;
	take_down(fixture, 2);
	run_s(fixture, 10);
	snprintf(since_us, sizeof(since_us), "%s", problem_field(fixture, 0, "since_us"));
	fixture->portals[1].behavior = FIXTURE_PORTAL_UNRESPONSIVE;
	fixture_restart(fixture);
	run_s(fixture, 5);
	assert_string_not_equal(since_us, "");
	assert_string_equal(problem_field(fixture, 0, "since_us"), since_us);
}

static void silence_of_adopted_sessions_follows_a_stall_before_the_restart(void **state)
{
	struct fixture *fixture = logged_in(state);

	fixture->events->map_io_report(fixture->manager, fixture_map(fixture, NULL)->id,
				       &(struct plane_io_report){ .stalled = 1,
								  .longest_ms = 1500 });
	run_s(fixture, 5);
	assert_string_equal(field(fixture, "/0/event"), "io-stalled");
	fixture->lists_lost = 1000;
	fixture_restart(fixture);
	for (uint32_t id = 1; id <= FIXTURE_PORTALS; id++)
		fixture->sessions[id].unresponsive = true;
	run_s(fixture, 20);
	assert_int_equal(count(fixture, NULL, 0), 1);
	assert_string_equal(field(fixture, "/0/problems/1/cause"), "timed-out");
}

static void new_fault_after_a_restart_is_a_new_problem(void **state)
{
	struct fixture *fixture = logged_in(state);

	take_down(fixture, 2);
	run_s(fixture, 40);
	fixture->portals[1].behavior = FIXTURE_PORTAL_ACCEPTS;
	fixture_restart(fixture);
	run_s(fixture, 10);
	outage(fixture, 3);
	assert_string_equal(field(fixture, "/0/problems/0/end_unknown"), "true");
	assert_string_equal(field(fixture, "/0/problems/1/kind"), "portal");
	assert_string_equal(field(fixture, "/0/problems/1/end_unknown"), "");
}

static void many_problems_of_one_kind_do_not_hide_another_kind(void **state)
{
	struct fixture *fixture = logged_in(state);
	char text[8192] = "";

	for (int i = 0; i < 100; i++)
		sprintf(text + strlen(text), "[login iqn.2026-01.org.example:missing%d]\n", i);
	load_config(fixture, text);
	run_s(fixture, 90);
	assert_int_equal(count(fixture, NULL, 0), 64);
	take_down(fixture, 2);
	run_s(fixture, 10);
	assert_string_equal(field(fixture, "/64/kind"), "portal");
}

static void problem_that_no_longer_fits_into_the_status_does_not_end(void **state)
{
	struct fixture *fixture = logged_in(state);
	char text[2048] = "", pointer[32];

	for (int i = 0; i < 32; i++)
		sprintf(text + strlen(text), "[login iqn.2026-01.org.example:missing%d]\n", i);
	load_config(fixture, text);
	run_s(fixture, 90);
	assert_int_equal(count(fixture, NULL, 0), 32);
	take_down(fixture, 2);
	run_s(fixture, 10);
	assert_int_equal(problem_count(fixture), 32);
	assert_string_equal(problem_field(fixture, 0, "kind"), "portal");
	assert_int_equal(count(fixture, NULL, 0), 33);
	for (int i = 0; i < 33; i++) {
		snprintf(pointer, sizeof(pointer), "/%d/end_us", i);
		assert_string_equal(field(fixture, pointer), "");
	}
}

static void add_two_fibre_channel_ports(struct fixture *fixture)
{
	enable_history(fixture);
	fixture_port(fixture, 11, "2:0:0", 1);
	fixture_port(fixture, 12, "3:0:0", 1);
}

static int set_up_ports(void **state)
{
	*state = fixture_new_kernel(add_two_fibre_channel_ports);
	return 0;
}

static void fibre_channel_ports_that_recover_in_turn_are_one_incident(void **state)
{
	struct fixture *fixture = *state;

	RUN_UNTIL(fixture, published_paths(fixture) == 2);
	fixture->sessions[1].port_failed = fixture->sessions[2].port_failed = true;
	run_s(fixture, 40);
	assert_int_equal(count(fixture, NULL, 0), 1);
	fixture->sessions[1].port_failed = false;
	run_s(fixture, 25);
	assert_int_equal(reported_sessions(fixture), 1);
	fixture->sessions[2].port_failed = false;
	run_s(fixture, 120);
	assert_int_equal(count(fixture, NULL, 0), 1);
}

static void recurrence_continues_an_incident_across_a_restart(void **state)
{
	struct fixture *fixture = logged_in(state);

	take_down(fixture, 2);
	run_s(fixture, 5);
	bring_up(fixture, 2);
	run_s(fixture, 10);
	fixture_restart(fixture);
	run_s(fixture, 10);
	outage(fixture, 2);
	assert_int_equal(count(fixture, NULL, 0), 1);
	assert_string_equal(field(fixture, "/0/occurrences"), "2");
}

static void map_without_a_device_is_an_incident_after_its_grace_period(void **state)
{
	struct fixture *fixture = *state;

	fixture->kernel.has_no_maps = true;
	logged_in(state);
	run_s(fixture, 25);
	assert_int_equal(problem_count(fixture), 0);
	run_s(fixture, 75);
	assert_int_equal(count(fixture, NULL, 0), 1);
}

static void removed_map_is_a_problem_only_if_no_logout_follows(void **state)
{
	struct fixture *fixture = logged_in(state);
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);

	assert_int_equal(manager_map_remove(fixture->manager, "mpath0", false, &reply, NULL), 0);
	fixture_wait(fixture, &result);
	run_s(fixture, 25);
	assert_int_equal(problem_count(fixture), 0);
	run_s(fixture, 10);
	assert_int_equal(problem_count(fixture), 1);
}

static void end_is_unknown_if_no_daemon_has_seen_it(void **state)
{
	struct fixture *fixture = logged_in(state);

	take_down(fixture, 2);
	run_s(fixture, 5);
	fixture->portals[1].behavior = FIXTURE_PORTAL_ACCEPTS;
	fixture_restart(fixture);
	run_s(fixture, 100);
	assert_string_equal(field(fixture, "/0/end_unknown"), "true");
}

static void query_selects_by_volume_and_time(void **state)
{
	struct fixture *fixture = logged_in(state);
	uint64_t since_us;

	outage(fixture, 2);
	since_us = strtoull(field(fixture, "/0/end_us"), NULL, 10) + 1;
	outage(fixture, 3);
	assert_int_equal(manager_map_rename(fixture->manager, "mpath0", "data", NULL, NULL), 0);
	run_s(fixture, 1);
	assert_int_equal(count(fixture, "data", 0), 2);
	assert_int_equal(count(fixture, NULL, since_us), 1);
	assert_int_equal(query(fixture, "typo", 0).code, -ENOENT);
}

static void start_queries(struct fixture *fixture, struct result *results, size_t count)
{
	for (size_t i = 0; i < count; i++)
		assert_int_equal(manager_list_incidents(fixture->manager, NULL, 0, on_listed,
							&results[i], NULL),
				 0);
}

static void concurrent_queries_parse_one_copy_of_the_file_at_a_time(void **state)
{
	struct fixture *fixture = logged_in(state);
	struct result results[3] = { 0 };

	outage(fixture, 2);
	RUN_UNTIL(fixture, pool_pending(fixture->pool) == 0);
	start_queries(fixture, results, 3);
	assert_int_equal(pool_pending(fixture->pool), 1);
	RUN_UNTIL(fixture, results[2].incidents);
	for (size_t i = 0; i < 3; i++)
		assert_int_equal(fixture_count(results[i].incidents, ""), 1);
}

/* LeakSanitizer checks that they are freed. */
static void waiting_queries_get_no_reply_if_the_daemon_exits(void **state)
{
	struct fixture *fixture = logged_in(state);
	struct result results[8] = { 0 };

	start_queries(fixture, results, 8);
	fixture_restart(fixture);
	run_s(fixture, 1);
	assert_null(results[7].incidents);
	for (size_t i = 0; i < 8; i++)
		json_object_put(results[i].incidents);
}

/* The padding stands for earlier incidents, and for a line that a crash has truncated. */
static void file_is_bounded_and_damage_is_skipped(void **state)
{
	struct fixture *fixture = logged_in(state);
	struct stat status;

	for (uint32_t id = 1; id <= 3; id++) {
		FILE *file;

		outage(fixture, id);
		file = fopen(fixture->history_file, "a");
		fprintf(file, "\n{\"id\":%*s", HISTORY_FILE_BYTES, "");
		fclose(file);
	}
	assert_int_equal(stat(fixture->history_file, &status), 0);
	assert_in_range(status.st_size, 0, HISTORY_FILE_BYTES + 10000);
	assert_int_equal(count(fixture, NULL, 0), 2);
	assert_string_equal(field(fixture, "/0/id"), "2");
}

static bool has_recovered_with_known_causes(struct fixture *fixture)
{
	if (strcmp(problem_field(fixture, 0, "kind"), "map") == 0)
		assert_string_equal(problem_field(fixture, 0, "cause"), "path-not-ready");
	return has_four_up(fixture) && status_of(fixture).maps_ok == 1;
}

/* A sample can fall between the return of a path and the update of its map. */
static void returning_path_gives_no_problem_without_a_cause(void **state)
{
	struct fixture *fixture = *state;

	fixture->no_unacked_writes = true;
	fixture_log_in(fixture, NULL);
	take_down(fixture, 2);
	fixture->portals[1].behavior = FIXTURE_PORTAL_ACCEPTS;
	fixture_run(fixture, has_recovered_with_known_causes);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		BOTH_PLANES(logins_and_restarts_are_no_incidents),
		BOTH_PLANES(outage_of_a_portal_is_one_incident_with_its_effect),
		BOTH_PLANES(wait_that_outlasts_its_incident_is_recorded_in_full),
		BOTH_PLANES(wait_just_before_a_restart_is_recorded),
		BOTH_PLANES(stall_on_a_quiet_host_is_an_incident),
		BOTH_PLANES(stall_after_a_recovery_is_a_further_problem_of_its_incident),
		BOTH_PLANES(open_incident_names_the_problem_that_is_present),
		ENGINE_ROW(endless_recurrences_do_not_fill_the_memory),
		BOTH_PLANES(resend_after_a_refusal_is_only_part_of_its_incident),
		BOTH_PLANES(resend_after_an_unanswered_login_also_needs_an_acknowledgement),
		KERNEL_ROW(unanswered_login_is_remembered_across_a_restart),
		BOTH_PLANES(steady_fault_is_not_charged_with_a_stall),
		BOTH_PLANES(steady_fault_is_not_charged_with_the_failover_of_another),
		BOTH_PLANES(stall_during_a_steady_fault_is_a_separate_incident),
		BOTH_PLANES(narrower_problem_stays_open_during_a_broader_one),
		BOTH_PLANES(short_stalls_add_up_to_one_incident),
		KERNEL_ROW(short_stalls_of_a_plain_disk_add_up_too),
		ENGINE_ROW(series_ends_after_10_minutes_without_a_stall),
		ENGINE_ROW(waits_of_a_busy_lun_do_not_add_up),
		BOTH_PLANES(stalls_of_an_incident_do_not_add_up),
		BOTH_PLANES(occasional_resets_add_up_to_one_incident),
		ENGINE_ROW(resets_of_a_flapping_connection_are_not_counted_twice),
		ENGINE_ROW(two_flapping_connections_are_not_counted_twice),
		ENGINE_ROW(resets_of_two_sessions_add_up_if_neither_is_flapping),
		BOTH_PLANES(problem_that_recurs_keeps_the_start_of_its_incident),
		BOTH_PLANES(crash_leaves_a_gap_for_every_volume),
		KERNEL_ROW(gap_lists_the_plain_disks_of_the_sessions_that_are_down),
		BOTH_PLANES(crash_of_the_host_leaves_no_gap),
		BOTH_PLANES(incident_continues_across_a_restart),
		ENGINE_ROW(incident_ends_soon_after_a_restart_that_finds_it_repaired),
		BOTH_PLANES(outage_that_begins_at_a_restart_leaves_no_usable_path),
		ENGINE_ROW(first_login_is_an_incident_only_once_it_has_failed),
		BOTH_PLANES(incident_continues_if_the_next_daemon_finds_another_cause),
		ENGINE_ROW(problem_keeps_its_start_during_the_first_login_after_a_restart),
		KERNEL_ROW(silence_of_adopted_sessions_follows_a_stall_before_the_restart),
		BOTH_PLANES(new_fault_after_a_restart_is_a_new_problem),
		ENGINE_ROW(many_problems_of_one_kind_do_not_hide_another_kind),
		ENGINE_ROW(problem_that_no_longer_fits_into_the_status_does_not_end),
		cmocka_unit_test_setup_teardown(
			fibre_channel_ports_that_recover_in_turn_are_one_incident, set_up_ports,
			tear_down),
		BOTH_PLANES(recurrence_continues_an_incident_across_a_restart),
		KERNEL_ROW(map_without_a_device_is_an_incident_after_its_grace_period),
		KERNEL_ROW(removed_map_is_a_problem_only_if_no_logout_follows),
		ENGINE_ROW(end_is_unknown_if_no_daemon_has_seen_it),
		ENGINE_ROW(query_selects_by_volume_and_time),
		ENGINE_ROW(concurrent_queries_parse_one_copy_of_the_file_at_a_time),
		ENGINE_ROW(waiting_queries_get_no_reply_if_the_daemon_exits),
		ENGINE_ROW(file_is_bounded_and_damage_is_skipped),
		BOTH_PLANES(returning_path_gives_no_problem_without_a_cause),
	};

	return cmocka_run_group_tests_name("manager history", tests, NULL, NULL);
}
