/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* A map has steady I/O on two paths, of which one becomes slow. A third path has no I/O. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "unit/pathd/manager/manager-fixture-planes.h"
#include "unit/pathd/manager/manager-problems.h"
#include "maps/maps.h"
#include "pathd/scsi-cdb.h"

#define DELAY_US 30000

static struct {
	struct fixture *fixture;
	void (*execute)(struct plane *plane, struct plane_command *command);
	uint32_t slow_session; /* 0: the session whose path is in use, because it has the queue */
	uint32_t reserve_session;
	bool only_first_group; /* the other path has no I/O */
	bool slow_io;          /* the counters of that session show the delay */
	bool slow_reads;       /* its test reads are delayed */
	bool is_idle;
	uint64_t gap_us; /* between the reads of one path */
	unsigned int test_reads;
	int samples; /* reads of the counters */
	sd_event_source *delay;
	struct plane *plane;
	struct {
		struct plane_path_stats stats;
		uint64_t at_us;
	} counters[3];
} model;

static bool is_in_first_group(uint32_t session_id)
{
	const struct plane_path *path = fixture_map_path(fixture_map(model.fixture, NULL),
							 session_id);

	return path && path->group == 0;
}

static bool is_delayed(uint32_t session_id)
{
	return model.slow_session ? session_id == model.slow_session
				  : is_in_first_group(session_id);
}

static bool path_stats(struct plane *plane, uint32_t map_id, uint32_t path_id,
		       struct plane_path_stats *out)
{
	const struct plane_path *second = fixture_map_path(fixture_map(model.fixture, NULL), 2);
	const struct plane_path *third = fixture_map_path(fixture_map(model.fixture, NULL), 3);
	const bool is_third = third && third->path_id == path_id;
	const bool is_second = second && second->path_id == path_id;
	typeof(model.counters[0]) *counters = &model.counters[is_third ? 2 : is_second];
	const uint64_t reads = (now_us(model.fixture) - counters->at_us) / model.gap_us;

	model.samples++;
	*out = counters->stats;
	if (model.is_idle || is_third)
		return true;
	counters->at_us += reads * model.gap_us;
	if (model.only_first_group && !is_in_first_group(1 + is_second))
		return true;
	counters->stats.reads += reads;
	counters->stats.bytes_read += reads * 4096;
	counters->stats.waited_us += reads *
				     (is_delayed(1 + is_second) && model.slow_io ? DELAY_US : 200);
	*out = counters->stats;
	return true;
}

static int on_delay(sd_event_source *source, uint64_t usec, void *command)
{
	model.delay = sd_event_source_unref(source);
	model.execute(model.plane, command);
	return 0;
}

static void execute(struct plane *plane, struct plane_command *command)
{
	model.plane = plane;
	model.test_reads += command->through_sg;
	if (command->through_sg && is_delayed(command->session_id) && model.slow_reads)
		assert_true(sd_event_add_time_relative(model.fixture->event, &model.delay,
						       CLOCK_MONOTONIC, DELAY_US, 1, on_delay,
						       command) >= 0);
	else
		model.execute(plane, command);
}

static void report_io(struct fixture *fixture)
{
	fixture->events->map_io_report(fixture->manager, fixture_map(fixture, NULL)->id,
				       &(struct plane_io_report){ 0 });
}

static struct fixture *begin_with_paths(void **state, const char *settings, unsigned int paths)
{
	struct fixture *fixture = *state;
	struct config *config = NULL;

	model = (typeof(model)){ .fixture = fixture,
				 .slow_session = 2,
				 .gap_us = 10000,
				 .execute = fixture->ops.execute };
	assert_int_equal(config_load_text("test.conf", settings, &config, NULL), 0);
	manager_reconfigure(fixture->manager, config);
	config_free(fixture->config);
	fixture->config = config;
	fixture->portals_listed = paths;
	fixture_log_in(fixture, &persistent);
	RUN_UNTIL(fixture, published_paths(fixture) == paths);
	fixture->ops.execute = execute;
	fixture->ops.path_stats = path_stats;
	report_io(fixture);
	run_ms(fixture, 10000);
	assert_int_equal(model.test_reads, 0);
	model.slow_io = model.slow_reads = true;
	return fixture;
}

static struct fixture *begin(void **state, const char *settings)
{
	return begin_with_paths(state, settings, 2);
}

static void end(struct fixture *fixture)
{
	RUN_UNTIL(fixture, !model.delay);
}

static uint32_t second_group(struct fixture *fixture)
{
	return fixture_map_path(fixture_map(fixture, NULL), 2)->group;
}

static bool second_has(struct fixture *fixture, const char *member, const char *value)
{
	return strcmp(fixture_json_field(manager_describe_paths(fixture->manager, NULL, 2), member),
		      value) == 0;
}

static void wait_until_marginal(struct fixture *fixture)
{
	const uint64_t start_us = now_us(fixture);

	RUN_UNTIL(fixture, second_has(fixture, "/0/state", "marginal"));
	assert_in_range(now_us(fixture) - start_us, 4000000, 8000000);
	fixture_run(fixture, NULL);
	assert_int_equal(second_group(fixture), 1);
}

static void slow_path_is_marginal_until_it_recovers(void **state)
{
	struct fixture *fixture = begin(state, "[map]\npolicy = round-robin\n");

	run_ms(fixture, 3000);
	assert_int_equal(second_group(fixture), 0);
	RUN_UNTIL(fixture, second_group(fixture) == 1);
	run_ms(fixture, 20000);
	assert_true(second_has(fixture, "/0/state", "marginal"));
	assert_true(second_has(fixture, "/0/reason", "slow"));
	assert_int_equal(events_named(fixture, "path-slow"), 1);
	assert_int_equal(events_named(fixture, "path-marginal"), 1);
	assert_int_equal(problem_count(fixture), 1);
	model.slow_io = model.slow_reads = false;
	run_ms(fixture, 3000);
	assert_true(second_has(fixture, "/0/state", "up"));
	assert_int_equal(second_group(fixture), 0);
	assert_int_equal(problem_count(fixture), 0);
	model.test_reads = 0;
	run_ms(fixture, 10000);
	assert_int_equal(model.test_reads, 0);
}

static void load_aware_policy_skips_an_outlier_in_the_engine(void **state)
{
	struct fixture *fixture = begin(state, "");

	run_ms(fixture, fixture->ops.host ? 3500 : 700);
	assert_int_equal(second_group(fixture), fixture->ops.host ? 0 : 1);
	model.slow_io = model.slow_reads = false;
	run_ms(fixture, 10000);
	assert_int_equal(second_group(fixture), 0);
	assert_int_equal(events_named(fixture, "path-marginal"), 0);
}

static void slow_path_is_found_under_a_light_load(void **state)
{
	struct fixture *fixture = begin(state, "[map]\npolicy = round-robin\n");

	/* The paths take turns, with one read in 200 ms. */
	model.gap_us = 400000;
	model.counters[0].at_us = now_us(fixture);
	model.counters[1].at_us = now_us(fixture) - model.gap_us / 2;
	run_ms(fixture, 15000);
	assert_int_equal(events_named(fixture, "path-slow"), 1);
	end(fixture);
}

static void slow_io_without_slow_test_reads_changes_nothing(void **state)
{
	struct fixture *fixture = begin(state, "");
	const unsigned int publications = fixture_map(fixture, NULL)->publications;

	model.slow_reads = false;
	run_ms(fixture, 20000);
	assert_in_range(model.test_reads, 2, 20);
	assert_int_equal(fixture_map(fixture, NULL)->publications, publications);
}

/* One path has all I/O. */
static struct fixture *begin_alone(void **state, const char *settings, bool alua)
{
	struct fixture *fixture = *state;

	fixture->alua = alua;
	fixture->reinstates =
		true; /* so that pathd can verify that the portals share their sessions */
	begin(state, settings);
	report_io(fixture); /* the first report has preceded that verification */
	model.only_first_group = true;
	model.slow_session = is_in_first_group(1) ? 1 : 2;
	model.reserve_session = 3 - model.slow_session;
	assert_false(is_in_first_group(model.reserve_session));
	return fixture;
}

static void check_no_test_reads_without_alua(void **state, const char *settings)
{
	run_ms(begin_alone(state, settings, false), 20000);
	assert_int_equal(model.test_reads, 0);
}

static void other_portal_group_without_alua_gets_no_test_reads(void **state)
{
	((struct fixture *)*state)->portals[1].tag = 2;
	check_no_test_reads_without_alua(state, "[map]\npolicy = failover\n");
}

static void other_gateway_without_alua_gets_no_test_reads(void **state)
{
	((struct fixture *)*state)->portals[1].gateway = 'b';
	check_no_test_reads_without_alua(state, "[map]\npolicy = failover\n");
}

static void unverified_portal_without_alua_gets_no_test_reads(void **state)
{
	check_no_test_reads_without_alua(
		state, "[session]\nshared-portals = no\n[map]\npolicy = failover\n");
}

static void check_slow_path_alone(struct fixture *fixture)
{
	run_ms(fixture, 20000);
	assert_int_equal(events_named(fixture, "path-slow"), 1);
	assert_true(is_in_first_group(model.reserve_session));
	assert_int_equal(fixture_map_path(fixture_map(fixture, NULL), model.slow_session)->group,
			 1);
	model.slow_io = model.slow_reads = false;
	run_ms(fixture, 3000);
	assert_int_equal(problem_count(fixture), 0);
}

static void failover_leaves_a_slow_path_and_stays_on_the_other(void **state)
{
	check_slow_path_alone(begin_alone(state, "[map]\npolicy = failover\n", true));
	assert_true(is_in_first_group(model.reserve_session));
}

static void weighted_paths_leaves_a_slow_path_until_it_recovers(void **state)
{
	check_slow_path_alone(begin_alone(state, "[map]\npolicy = weighted-paths\n", true));
	assert_false(is_in_first_group(model.reserve_session));
}

static void failover_leaves_a_slow_path_to_the_same_port_without_alua(void **state)
{
	check_slow_path_alone(begin_alone(state, "[map]\npolicy = failover\n", false));
}

static void weighted_paths_leaves_a_slow_path_to_the_same_port_without_alua(void **state)
{
	check_slow_path_alone(begin_alone(state, "[map]\npolicy = weighted-paths\n", false));
}

static void healthy_path_gets_its_io_back_after_one_unload_test(void **state)
{
	struct fixture *fixture = begin_alone(state, "[map]\npolicy = failover\n", true);

	model.slow_session = 0;
	RUN_UNTIL(fixture, is_in_first_group(model.reserve_session));
	run_ms(fixture, 2000);
	assert_false(is_in_first_group(model.reserve_session));
	model.test_reads = 0;
	run_ms(fixture, 25000);
	assert_int_equal(model.test_reads, 0);
	assert_int_equal(events_named(fixture, "path-marginal"), 0);
}

static void acknowledged_slow_path_is_avoided_but_not_reported(void **state)
{
	struct fixture *fixture = begin(state, "");

	wait_until_marginal(fixture);
	assert_int_equal(manager_map_acknowledge(fixture->manager, NULL, NULL), 0);
	assert_int_equal(problem_count(fixture), 0);
	run_ms(fixture, 5000);
	assert_int_equal(problem_count(fixture), 0);
	assert_int_equal(second_group(fixture), 1);

	end(fixture);
	fixture_restart(fixture);
	RUN_UNTIL(fixture, published_paths(fixture) == 2);
	report_io(fixture);
	RUN_UNTIL(fixture, second_has(fixture, "/0/state", "marginal"));
	assert_int_equal(problem_count(fixture), 0);
	assert_int_equal(events_named(fixture, "path-slow"), 0);

	/* This withdraws the acknowledgement. */
	assert_int_equal(manager_path_reinstate(
				 fixture->manager,
				 fixture_map_path(fixture_map(fixture, NULL), 2)->path_id, NULL),
			 0);
	RUN_UNTIL(fixture, events_named(fixture, "path-slow") == 1);
	end(fixture);
}

static void acknowledgement_does_not_cover_a_path_that_becomes_slow_later(void **state)
{
	struct fixture *fixture = begin(state, "");

	assert_int_equal(manager_map_acknowledge(fixture->manager, NULL, NULL), 0);
	wait_until_marginal(fixture);
	assert_int_equal(manager_map_acknowledge(fixture->manager, NULL, NULL), 0);
	end(fixture);
	model.slow_session = 1;
	RUN_UNTIL(fixture, events_named(fixture, "path-slow") == 2);
	end(fixture);
}

static void non_optimized_path_is_not_compared(void **state)
{
	struct fixture *fixture = *state;

	fixture->alua = true;
	fixture->alua_states[2] = DSM_ALUA_NON_OPTIMIZED;
	run_ms(begin(state, ""), 20000);
	assert_int_equal(model.test_reads, 0);
	assert_int_equal(events_named(fixture, "path-slow"), 0);
}

static void check_groups(struct fixture *fixture, uint32_t first, uint32_t second, uint32_t third)
{
	assert_int_equal(fixture_map_path(fixture_map(fixture, NULL), 1)->group, first);
	assert_int_equal(fixture_map_path(fixture_map(fixture, NULL), 2)->group, second);
	assert_int_equal(fixture_map_path(fixture_map(fixture, NULL), 3)->group, third);
}

static void slow_path_gets_a_group_before_the_non_optimized_one(void **state)
{
	struct fixture *fixture = *state;

	fixture->alua = true;
	fixture->alua_states[3] = DSM_ALUA_NON_OPTIMIZED;
	begin_with_paths(state, "[map]\npolicy = round-robin\n", 3);
	check_groups(fixture, 0, 0, 1);
	wait_until_marginal(fixture);
	check_groups(fixture, 0, 1, 2);
	model.slow_io = model.slow_reads = false;
	RUN_UNTIL(fixture, second_group(fixture) == 0);
	check_groups(fixture, 0, 0, 1);
	end(fixture);
}

static void idle_map_is_not_sampled_until_it_reports_io(void **state)
{
	struct fixture *fixture = begin(state, "[map]\nverify-interval = 5s\n");

	model.is_idle = true;
	run_ms(fixture, 10000);
	model.samples = 0;
	map_touch(map_by_id(fixture->manager, fixture_map(fixture, NULL)->id));
	run_ms(fixture, 25000);
	assert_int_equal(model.samples, 0);
	model.is_idle = false;
	report_io(fixture);
	wait_until_marginal(fixture);
	end(fixture);
}

static void slow_path_takes_over_without_a_change_of_groups(void **state)
{
	struct fixture *fixture = begin(state, "");

	wait_until_marginal(fixture);
	take_down(fixture, 1);
	run_ms(fixture, 10000);
	assert_int_equal(published_paths(fixture), 1);
	assert_int_equal(second_group(fixture), 1);
	assert_true(second_has(fixture, "/0/in_use", "true"));
}

static void reinstate_returns_a_slow_path(void **state)
{
	struct fixture *fixture = begin(state, "");
	const uint32_t id = fixture_map_path(fixture_map(fixture, NULL), 2)->path_id;

	wait_until_marginal(fixture);
	assert_int_equal(manager_path_reinstate(fixture->manager, id, NULL), 0);
	fixture_run(fixture, NULL);
	assert_int_equal(second_group(fixture), 0);
	assert_int_equal(problem_count(fixture), 0);
	end(fixture);
}

static void slow_path_that_fails_during_a_test_read_is_no_longer_slow(void **state)
{
	struct fixture *fixture = begin(state, "");

	wait_until_marginal(fixture);
	RUN_UNTIL(fixture, model.delay);
	take_down(fixture, 2);
	end(fixture);
	assert_int_equal(status_of(fixture).conditions[EVENT_PATH_SLOW], 0);
	model.slow_io = model.slow_reads = false;
	bring_up(fixture, 2);
	RUN_UNTIL(fixture, second_has(fixture, "/0/state", "up"));
}

static void unit_attention_in_a_test_read_is_handled(void **state)
{
	struct fixture *fixture = begin(state, "[map]\nverify-interval = 0\n");

	wait_until_marginal(fixture);
	fixture->luns[0].blocks *= 2;
	fixture->luns[0].attention_asc = 0x2a; /* CAPACITY DATA HAS CHANGED */
	fixture->luns[0].attention_ascq = 0x09;
	fixture->sessions[1].attention_due = true;
	RUN_UNTIL(fixture, fixture_map(fixture, NULL)->blocks == fixture->luns[0].blocks);
	end(fixture);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		BOTH_PLANES(slow_path_is_marginal_until_it_recovers),
		BOTH_PLANES(load_aware_policy_skips_an_outlier_in_the_engine),
		BOTH_PLANES(slow_path_is_found_under_a_light_load),
		BOTH_PLANES(slow_io_without_slow_test_reads_changes_nothing),
		BOTH_PLANES(other_portal_group_without_alua_gets_no_test_reads),
		BOTH_PLANES(other_gateway_without_alua_gets_no_test_reads),
		BOTH_PLANES(unverified_portal_without_alua_gets_no_test_reads),
		BOTH_PLANES(failover_leaves_a_slow_path_and_stays_on_the_other),
		BOTH_PLANES(weighted_paths_leaves_a_slow_path_until_it_recovers),
		BOTH_PLANES(failover_leaves_a_slow_path_to_the_same_port_without_alua),
		BOTH_PLANES(weighted_paths_leaves_a_slow_path_to_the_same_port_without_alua),
		BOTH_PLANES(healthy_path_gets_its_io_back_after_one_unload_test),
		BOTH_PLANES(acknowledged_slow_path_is_avoided_but_not_reported),
		BOTH_PLANES(acknowledgement_does_not_cover_a_path_that_becomes_slow_later),
		BOTH_PLANES(non_optimized_path_is_not_compared),
		BOTH_PLANES(slow_path_gets_a_group_before_the_non_optimized_one),
		BOTH_PLANES(idle_map_is_not_sampled_until_it_reports_io),
		BOTH_PLANES(slow_path_takes_over_without_a_change_of_groups),
		BOTH_PLANES(reinstate_returns_a_slow_path),
		BOTH_PLANES(slow_path_that_fails_during_a_test_read_is_no_longer_slow),
		BOTH_PLANES(unit_attention_in_a_test_read_is_handled),
	};

	return cmocka_run_group_tests_name("manager: slow paths", tests, NULL, NULL);
}
