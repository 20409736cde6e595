/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The state machine of the write drain: its time limits, and random events against a model. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/array.h"
#include "pathd/dsm-drain.h"

#define GROUP 1
#define START_MS 1000000

static const struct dsm_drain_limits defaults = { 5000, 25000, 240000, 0, 15000, 5000, 0 };

struct fixture {
	struct dsm_drain_limits limits;
	struct dsm_drain drain;
	struct dsm_drain_lun lun;
	uint64_t now_ms;
	enum dsm_drain_activity activity;
	bool has_path;
	bool unreachable;
	enum dsm_drain_rule rule;
	unsigned int actions; /* of all events so far */
};

static unsigned int lun_event(struct fixture *fixture, enum dsm_drain_lun_event_kind kind,
			      uint32_t unresponsive_ms)
{
	const struct dsm_drain_lun_event event = { kind,
						   fixture->now_ms,
						   fixture->activity,
						   fixture->has_path,
						   unresponsive_ms,
						   fixture->unreachable,
						   fixture->rule };
	const unsigned int actions = dsm_drain_lun_handle(&fixture->lun, &fixture->drain,
							  &fixture->limits, &event);

	fixture->actions |= actions;
	return actions;
}

static void nexus_event(struct fixture *fixture, struct dsm_drain_event event)
{
	dsm_drain_handle(&fixture->drain, &fixture->limits, &event);
}

static void start(struct fixture *fixture, uint32_t unresponsive_ms)
{
	*fixture = (struct fixture){ .limits = defaults,
				     .drain.portal_group = GROUP,
				     .now_ms = START_MS,
				     .has_path = true,
				     .rule = DSM_DRAIN_RULE_VERIFIED };
	dsm_drain_lun_start(&fixture->lun, &fixture->drain, fixture->now_ms, fixture->now_ms);
	lun_event(fixture, DSM_DRAIN_CONNECTION_LOST, unresponsive_ms);
}

/* Runs the ticks of the next @ms. Stops early if the wait finishes. */
static void run(struct fixture *fixture, uint32_t ms)
{
	const uint64_t end_ms = fixture->now_ms + ms;

	while (!dsm_drain_lun_is_finished(&fixture->lun)) {
		const uint64_t wake_ms = dsm_drain_lun_wake_ms(&fixture->lun, &fixture->limits);

		fixture->now_ms = MIN_OF(wake_ms, end_ms);
		if (wake_ms > end_ms)
			return;
		lun_event(fixture, DSM_DRAIN_TICK, 0);
	}
}

static void assert_times_out(struct fixture *fixture, uint32_t after_ms, enum dsm_drain_wait wait)
{
	run(fixture, 1000000);
	assert_int_equal(fixture->lun.state, DSM_DRAIN_TIMED_OUT);
	assert_int_equal(fixture->now_ms - START_MS, after_ms);
	assert_int_equal(fixture->lun.wait, wait);
	assert_true(fixture->actions & DSM_DRAIN_DO_WARN);
}

static void reinstate(struct fixture *fixture)
{
	nexus_event(fixture, (struct dsm_drain_event){ .kind = DSM_DRAIN_SESSION_LOGIN,
						       .portal_group = GROUP });
	fixture->activity = DSM_DRAIN_CONFIRMING;
	lun_event(fixture, DSM_DRAIN_BARRIER_STARTED, 0);
}

/* ---- the limits ---- */

static void refusing_portal_gets_reinstate_timeout(void **state)
{
	struct fixture fixture;

	start(&fixture, 1000);
	assert_times_out(&fixture, 5000, DSM_DRAIN_FOR_PORTAL);
	assert_true(fixture.actions & DSM_DRAIN_DO_CHECK_PATHS);
}

static void unreachable_portal_is_timed_from_the_last_response(void **state)
{
	static const uint32_t rows[][2] = { { 0, 15000 }, { 1000, 14000 }, { 30000, 5000 } };
	struct fixture fixture;

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		start(&fixture, rows[i][0]);
		fixture.unreachable = true;
		assert_times_out(&fixture, rows[i][1], DSM_DRAIN_FOR_PORTAL);
	}
}

static void slow_refusals_extend_the_wait_by_one_login_at_most(void **state)
{
	struct fixture fixture;

	start(&fixture, 0);
	fixture.activity = DSM_DRAIN_LOGGING_IN;
	for (unsigned int i = 0; i < 8; i++) {
		run(&fixture, 700);
		nexus_event(&fixture, (struct dsm_drain_event){ .kind = DSM_DRAIN_LOGIN_REFUSED,
								.duration_ms = 700 });
	}
	assert_times_out(&fixture, 5650, DSM_DRAIN_FOR_PORTAL);
}

static void unanswered_login_is_timed_from_the_last_response(void **state)
{
	struct fixture fixture;

	start(&fixture, 10000);
	fixture.activity = DSM_DRAIN_LOGGING_IN;
	run(&fixture, 2500);
	assert_times_out(&fixture, 15000, DSM_DRAIN_FOR_LOGIN);
}

static void login_gets_reinstate_timeout_after_a_long_silence(void **state)
{
	struct fixture fixture;

	start(&fixture, 30000);
	fixture.activity = DSM_DRAIN_LOGGING_IN;
	assert_times_out(&fixture, 5000, DSM_DRAIN_FOR_LOGIN);
}

static void late_refusal_counts_as_an_unanswered_login(void **state)
{
	struct fixture fixture;

	start(&fixture, 0);
	fixture.activity = DSM_DRAIN_LOGGING_IN;
	run(&fixture, 15000);
	nexus_event(&fixture, (struct dsm_drain_event){ .kind = DSM_DRAIN_LOGIN_REFUSED,
							.duration_ms = 15000 });
	fixture.activity = DSM_DRAIN_IDLE;
	assert_times_out(&fixture, 25000, DSM_DRAIN_FOR_LOGIN);
}

static void outstanding_barrier_gets_the_total_limit(void **state)
{
	struct fixture fixture;

	start(&fixture, 0);
	reinstate(&fixture);
	run(&fixture, DSM_DRAIN_PAUSE_MAX_MS - 1);
	assert_int_equal(fixture.actions, DSM_DRAIN_DO_PAUSE_IO);
	run(&fixture, 1);
	assert_true(fixture.actions & DSM_DRAIN_DO_RESUME_IO);
	assert_times_out(&fixture, 240000, DSM_DRAIN_FOR_BARRIER);
}

static void long_reinstate_timeout_raises_the_other_limits(void **state)
{
	struct fixture fixture;

	start(&fixture, 0);
	fixture.limits.reinstate_ms = 600000;
	fixture.activity = DSM_DRAIN_LOGGING_IN;
	assert_times_out(&fixture, 600000, DSM_DRAIN_FOR_BARRIER);
}

static void outage_is_not_counted(void **state)
{
	struct fixture fixture;

	start(&fixture, 10000);
	fixture.has_path = false;
	fixture.activity = DSM_DRAIN_LOGGING_IN;
	run(&fixture, 900000);
	fixture.has_path = true;
	assert_times_out(&fixture, 901000 + 25000, DSM_DRAIN_FOR_LOGIN);
	assert_true(fixture.actions & DSM_DRAIN_DO_LOG_IN);
}

static void hold_limit_applies_during_an_outage(void **state)
{
	struct fixture fixture;

	start(&fixture, 0);
	fixture.limits.hold_ms = 230000;
	fixture.has_path = false;
	assert_times_out(&fixture, 230000, DSM_DRAIN_FOR_BARRIER);
}

static void stall_of_the_host_is_not_counted(void **state)
{
	struct fixture fixture;

	start(&fixture, 0);
	fixture.now_ms += 60000;
	assert_false(lun_event(&fixture, DSM_DRAIN_TICK, 0) & DSM_DRAIN_DO_RELEASE);
}

/* ---- the minimum wait ---- */

static void complete_unverified_barrier(struct fixture *fixture, uint32_t duration_ms)
{
	fixture->rule = DSM_DRAIN_RULE_MINIMUM_WAIT;
	reinstate(fixture);
	run(fixture, duration_ms);
	assert_true(lun_event(fixture, DSM_DRAIN_BARRIER_DONE, 0) &
		    (DSM_DRAIN_DO_RESUME_IO | DSM_DRAIN_DO_RELEASE));
	fixture->activity = DSM_DRAIN_IDLE;
}

static void assert_released(struct fixture *fixture, uint32_t after_ms)
{
	run(fixture, 1000000);
	assert_int_equal(fixture->lun.state, DSM_DRAIN_CONFIRMED);
	assert_int_equal(fixture->now_ms - START_MS, after_ms);
	assert_false(fixture->actions & DSM_DRAIN_DO_WARN);
}

static void unverified_barrier_is_followed_by_the_rest_of_the_minimum_wait(void **state)
{
	static const struct {
		uint32_t silent_ms, barrier_ms, hold_ms;
		bool is_last_path;
		uint32_t released_ms;
	} rows[] = {
		{ .barrier_ms = 10, .released_ms = 5000 },
		{ .barrier_ms = 4999, .released_ms = 5000 },
		{ .barrier_ms = 20000, .released_ms = 20000 },
		{ .silent_ms = 1100, .released_ms = 13900 },
		{ .silent_ms = 30000, .released_ms = 5000 },
		{ .is_last_path = true, .barrier_ms = 10, .released_ms = 5000 },
		{ .is_last_path = true, .silent_ms = 1100, .released_ms = 13900 },
		{ .hold_ms = 3500, .released_ms = 3500 },
	};
	struct fixture fixture;

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		start(&fixture, rows[i].silent_ms);
		fixture.limits.silent_minimum_ms = rows[i].silent_ms ? 15000 : 0;
		fixture.limits.hold_ms = rows[i].hold_ms;
		fixture.has_path = !rows[i].is_last_path;
		complete_unverified_barrier(&fixture, rows[i].barrier_ms);
		assert_released(&fixture, rows[i].released_ms);
	}
}

static void minimum_wait_runs_during_an_outage(void **state)
{
	struct fixture fixture;

	start(&fixture, 0);
	fixture.has_path = false;
	run(&fixture, 4000);
	fixture.has_path = true;
	complete_unverified_barrier(&fixture, 10);
	assert_released(&fixture, 5000);
}

static void only_new_writes_restart_the_minimum_wait(void **state)
{
	struct fixture fixture;

	start(&fixture, 0);
	complete_unverified_barrier(&fixture, 0);
	run(&fixture, 3000);
	lun_event(&fixture, DSM_DRAIN_CONNECTION_LOST, 0);
	assert_released(&fixture, 5000);

	start(&fixture, 0);
	complete_unverified_barrier(&fixture, 0);
	run(&fixture, 3000);
	lun_event(&fixture, DSM_DRAIN_WRITES_ADDED, 0);
	lun_event(&fixture, DSM_DRAIN_CONNECTION_LOST, 0);
	assert_true(dsm_drain_lun_needs_barrier(&fixture.lun));
	complete_unverified_barrier(&fixture, 0);
	assert_released(&fixture, 8000);
}

static void target_that_drains_once_is_verified_only_for_the_first_login(void **state)
{
	static const struct {
		enum dsm_drain_event_kind earlier;
		uint32_t released_ms;
	} rows[] = {
		{ DSM_DRAIN_LOGIN_REFUSED, 0 },
		{ DSM_DRAIN_LOGIN_UNANSWERED, 5000 },
		{ DSM_DRAIN_TEMPORARY_LOGIN, 5000 },
		{ DSM_DRAIN_SESSION_LOGIN, 5000 },
	};
	struct fixture fixture;

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		start(&fixture, 0);
		fixture.rule = DSM_DRAIN_RULE_VERIFIED_ONCE;
		nexus_event(&fixture, (struct dsm_drain_event){ .kind = rows[i].earlier,
								.portal_group = GROUP });
		reinstate(&fixture);
		lun_event(&fixture, DSM_DRAIN_BARRIER_DONE, 0);
		assert_released(&fixture, rows[i].released_ms);
	}
}

static void lun_without_writes_is_released_in_any_state(void **state)
{
	struct fixture fixture;

	for (enum dsm_drain_state from = 0; from <= DSM_DRAIN_MINIMUM_WAIT; from++) {
		start(&fixture, 0);
		if (from == DSM_DRAIN_BARRIER_SENT)
			reinstate(&fixture);
		else if (from == DSM_DRAIN_MINIMUM_WAIT)
			complete_unverified_barrier(&fixture, 0);
		assert_int_equal(fixture.lun.state, from);
		assert_int_equal(lun_event(&fixture, DSM_DRAIN_NO_WRITES, 0), DSM_DRAIN_DO_RELEASE);
		assert_released(&fixture, 0);
	}
}

/* ---- a resend without confirmation ---- */

static void resend_needs_an_acknowledgement_only_if_the_target_may_hold_the_writes(void **state)
{
	static const struct {
		const char *name;
		struct dsm_drain_resend resend;
		bool is_needed;
	} rows[] = {
		{ "unreachable or refusing", { .rule = DSM_DRAIN_RULE_VERIFIED }, false },
		{ "unverified and unreachable", { .rule = DSM_DRAIN_RULE_MINIMUM_WAIT }, false },
		{ "no-ordered and unreachable", { .rule = DSM_DRAIN_RULE_TIMEOUT }, false },
		{ "rejects the barrier",
		  { .rule = DSM_DRAIN_RULE_MINIMUM_WAIT, .logged_in = true },
		  false },
		{ "no-ordered and alive",
		  { .rule = DSM_DRAIN_RULE_TIMEOUT, .logged_in = true },
		  true },
		{ "does not respond",
		  { .rule = DSM_DRAIN_RULE_VERIFIED, .unanswered = true },
		  true },
		{ "pathd could not wait",
		  { .rule = DSM_DRAIN_RULE_VERIFIED, .cut_short = true },
		  true },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		if (dsm_drain_needs_acknowledgement(&rows[i].resend) != rows[i].is_needed)
			fail_msg("%s", rows[i].name);
}

enum attempt {
	NO_ATTEMPT,
	REFUSED_LOGIN,
	UNANSWERED_LOGIN,
	ENDED_BARRIER,
	RUNNING_LOGIN,
	RUNNING_BARRIER
};

/* The attempt takes @ms. Unless it is still running, the portal is unreachable afterwards. */
static void attempt(struct fixture *fixture, enum attempt kind, uint32_t ms)
{
	if (kind == ENDED_BARRIER || kind == RUNNING_BARRIER)
		reinstate(fixture);
	else if (kind != NO_ATTEMPT)
		fixture->activity = DSM_DRAIN_LOGGING_IN;
	run(fixture, ms);
	if (kind == RUNNING_LOGIN || kind == RUNNING_BARRIER)
		return;
	if (kind == ENDED_BARRIER)
		lun_event(fixture, DSM_DRAIN_BARRIER_STOPPED, 0);
	if (kind == UNANSWERED_LOGIN)
		nexus_event(fixture,
			    (struct dsm_drain_event){ .kind = DSM_DRAIN_LOGIN_UNANSWERED });
	nexus_event(fixture,
		    (struct dsm_drain_event){ .kind = DSM_DRAIN_LOGIN_REFUSED,
					      .duration_ms = kind == REFUSED_LOGIN ? ms : 0 });
	fixture->activity = DSM_DRAIN_IDLE;
	fixture->unreachable = true;
}

static void missing_response_is_remembered_until_the_timeout(void **state)
{
	static const struct {
		enum attempt kind;
		uint32_t ms;
		bool is_unanswered;
	} rows[] = {
		{ NO_ATTEMPT, 0, false },      { REFUSED_LOGIN, 4999, false },
		{ REFUSED_LOGIN, 5000, true }, { UNANSWERED_LOGIN, 1000, true },
		{ ENDED_BARRIER, 999, false }, { ENDED_BARRIER, 1000, true },
		{ RUNNING_LOGIN, 0, true },    { RUNNING_BARRIER, 0, true },
	};
	struct fixture fixture;

	/* Without a path, the drain ends at the limit of the data plane. */
	for (size_t i = 0; i < 2 * ARRAY_SIZE(rows); i++) {
		start(&fixture, 0);
		fixture.limits.hold_ms = 230000;
		fixture.has_path = i % 2 == 0;
		attempt(&fixture, rows[i / 2].kind, rows[i / 2].ms);
		run(&fixture, 1000000);
		assert_int_equal(fixture.lun.state, DSM_DRAIN_TIMED_OUT);
		if (fixture.lun.unanswered != rows[i / 2].is_unanswered)
			fail_msg("row %zu, has_path %d", i / 2, fixture.has_path);
	}
}

/* ---- the model ---- */

#define SEEDS 20000

enum login { NO_LOGIN, LOGIN_RUNNING, LOGIN_TIMED_OUT };

/* What has really happened, tracked without looking at the state machine. */
struct model {
	struct fixture fixture;
	unsigned int seed;
	bool moved;      /* the session has sent writes to another portal group */
	bool connected;  /* a connection is logged in */
	bool same_nexus; /* it has reinstated the failed session */
	bool barrier;    /* it has a barrier outstanding */
	bool io_paused;
	enum login login;
	uint64_t login_ms;
	uint64_t path_ms;       /* total time with a usable path */
	uint64_t path_run_ms;   /* since a path was last seen to be missing */
	uint64_t dead_ms;       /* path time since a session was last live, plus its silence */
	uint64_t refused_ms;    /* uninterrupted path time without a login or barrier */
	uint64_t no_session_ms; /* uninterrupted path time without a live session */
	uint32_t gaps; /* number of outages and connection losses; each costs up to a tick */
};

static uint32_t draw(struct model *model, uint32_t range)
{
	return (uint32_t)rand_r(&model->seed) % range;
}

static bool is_confirming(const struct model *model)
{
	return model->barrier && model->same_nexus;
}

/* A timeout needs the full wait for one of the limits. */
static void check_timeout(const struct model *model)
{
	const struct fixture *fixture = &model->fixture;
	const struct dsm_drain_limits *limits = &fixture->limits;
	const bool login_overdue = model->login == LOGIN_TIMED_OUT ||
				   (model->login == LOGIN_RUNNING &&
				    fixture->now_ms - model->login_ms > 1000);

	if (limits->hold_ms > 0 && fixture->now_ms - START_MS >= limits->hold_ms)
		return;
	assert_true(fixture->has_path);
	if (model->path_ms >= limits->total_ms)
		return;
	assert_false(is_confirming(model));
	assert_true(model->path_run_ms >= limits->reinstate_ms);
	if (login_overdue && !model->moved)
		assert_true(model->dead_ms >= limits->login_ms);
}

static void check_actions(struct model *model, unsigned int actions, bool confirmed)
{
	if (actions & DSM_DRAIN_DO_PAUSE_IO)
		assert_true(is_confirming(model) && !model->io_paused);
	if (actions & DSM_DRAIN_DO_RESUME_IO)
		assert_true(model->io_paused);
	if (actions & (DSM_DRAIN_DO_PAUSE_IO | DSM_DRAIN_DO_RESUME_IO))
		model->io_paused = actions & DSM_DRAIN_DO_PAUSE_IO;
	if (confirmed)
		assert_int_equal(actions, DSM_DRAIN_DO_RELEASE);
	else
		assert_int_equal(!(actions & DSM_DRAIN_DO_RELEASE), !(actions & DSM_DRAIN_DO_WARN));
	if (actions & DSM_DRAIN_DO_WARN)
		check_timeout(model);
	if (!(actions & DSM_DRAIN_DO_RELEASE))
		assert_true(!model->io_paused || model->barrier);
}

static void send_event(struct model *model, enum dsm_drain_lun_event_kind kind, uint32_t ms)
{
	const bool confirmed = kind == DSM_DRAIN_BARRIER_DONE && is_confirming(model);

	model->barrier = kind == DSM_DRAIN_BARRIER_STARTED ||
			 (kind == DSM_DRAIN_TICK && model->barrier);
	check_actions(model, lun_event(&model->fixture, kind, ms), confirmed);
}

static void disconnect(struct model *model)
{
	model->connected = model->same_nexus = false;
	model->login = NO_LOGIN;
	nexus_event(&model->fixture, (struct dsm_drain_event){ .kind = DSM_DRAIN_DISCONNECTED });
	/* The response of the closed connection's barrier may still be delivered. */
	send_event(model, draw(model, 2) ? DSM_DRAIN_BARRIER_DONE : DSM_DRAIN_BARRIER_STOPPED, 0);
}

static void lose_session(struct model *model)
{
	const uint32_t unresponsive_ms = draw(model, 4) * 10000;

	disconnect(model);
	send_event(model, DSM_DRAIN_CONNECTION_LOST, unresponsive_ms);
	model->dead_ms = unresponsive_ms;
	model->refused_ms = model->no_session_ms = 0;
	model->gaps++;
}

static void complete_login(struct model *model)
{
	const struct dsm_drain_event event = {
		.kind = draw(model, 2) ? DSM_DRAIN_SESSION_LOGIN : DSM_DRAIN_TEMPORARY_LOGIN,
		.portal_group = GROUP + (draw(model, 10) == 0),
		.expected_group = GROUP + draw(model, 2),
		.shares_sessions = draw(model, 3) > 0,
	};
	const bool is_session = event.kind == DSM_DRAIN_SESSION_LOGIN;

	nexus_event(&model->fixture, event);
	model->moved |= is_session && event.portal_group != GROUP;
	model->same_nexus = !model->moved && event.portal_group == GROUP &&
			    (is_session || event.shares_sessions);
	model->connected = true;
	model->login = NO_LOGIN;
}

static void fail_login(struct model *model, bool timed_out)
{
	const struct dsm_drain_event event = {
		.kind = timed_out ? DSM_DRAIN_LOGIN_UNANSWERED : DSM_DRAIN_LOGIN_REFUSED,
		.duration_ms = (uint32_t)(model->fixture.now_ms - model->login_ms),
	};

	nexus_event(&model->fixture, event);
	model->login = timed_out || event.duration_ms >= model->fixture.limits.reinstate_ms
			       ? LOGIN_TIMED_OUT
			       : NO_LOGIN;
	if (model->login == LOGIN_TIMED_OUT)
		model->refused_ms = 0;
}

static void change_logins(struct model *model)
{
	if (model->login != LOGIN_RUNNING) {
		model->login = LOGIN_RUNNING;
		model->login_ms = model->fixture.now_ms;
		if (draw(model, 2))
			fail_login(model, false);
	} else if (draw(model, 3) == 0) {
		complete_login(model);
	} else {
		fail_login(model, draw(model, 2));
	}
}

static void change_world(struct model *model)
{
	const uint32_t choice = draw(model, 12);

	if (choice == 0) {
		model->fixture.has_path = !model->fixture.has_path;
		model->gaps++;
	} else if (!model->connected) {
		change_logins(model);
	} else if (choice == 1) {
		lose_session(model);
	} else if (choice == 2) {
		disconnect(model);
	} else if (!model->barrier) {
		send_event(model, DSM_DRAIN_BARRIER_STARTED, 0);
	} else if (choice <= 4) {
		send_event(model, choice == 3 ? DSM_DRAIN_BARRIER_DONE : DSM_DRAIN_BARRIER_STOPPED,
			   0);
	}
}

static void count_time(struct model *model, uint64_t ms)
{
	if (!model->fixture.has_path) {
		model->path_run_ms = model->refused_ms = model->no_session_ms = 0;
		return;
	}
	model->path_ms += ms;
	model->path_run_ms += ms;
	model->dead_ms = is_confirming(model) ? 0 : model->dead_ms + ms;
	model->no_session_ms = is_confirming(model) ? 0 : model->no_session_ms + ms;
	model->refused_ms = is_confirming(model) || model->login != NO_LOGIN
				    ? 0
				    : model->refused_ms + ms;
}

/* The world changes only directly after a tick, so that the model knows what each tick has seen. */
static void tick(struct model *model)
{
	struct fixture *fixture = &model->fixture;
	const struct dsm_drain_limits *limits = &fixture->limits;
	const uint64_t wake_ms = dsm_drain_lun_wake_ms(&fixture->lun, limits);

	assert_in_range(wake_ms, fixture->now_ms, fixture->now_ms + 1000);
	count_time(model, wake_ms - fixture->now_ms);
	fixture->now_ms = wake_ms;
	fixture->activity = model->barrier                  ? DSM_DRAIN_CONFIRMING
			    : model->login == LOGIN_RUNNING ? DSM_DRAIN_LOGGING_IN
							    : DSM_DRAIN_IDLE;
	send_event(model, DSM_DRAIN_TICK, 0);
	assert_true(model->refused_ms <= limits->reinstate_ms + 1000);
	assert_true(model->no_session_ms <= limits->login_ms + 1000);
	assert_true(model->path_ms <= limits->total_ms + 1000ULL * model->gaps);
	assert_true(limits->hold_ms == 0 || fixture->now_ms - START_MS <= limits->hold_ms);
}

static const struct dsm_drain_lun *run_model(struct model *model, unsigned int seed)
{
	struct fixture *fixture = &model->fixture;
	uint32_t rarity;

	*model = (struct model){ .seed = seed };
	start(fixture, 0);
	fixture->limits.reinstate_ms = 2000 + draw(model, 4) * 3000;
	fixture->limits.total_ms = draw(model, 2) ? 240000 : 40000;
	fixture->limits.hold_ms = draw(model, 3) ? 0 : 60000;
	rarity = 1 + draw(model, 3) * 6;
	while (!dsm_drain_lun_is_finished(&fixture->lun)) {
		assert_true(fixture->now_ms < START_MS + 100000000);
		if (draw(model, rarity) == 0)
			change_world(model);
		else
			tick(model);
		if (!dsm_drain_lun_is_finished(&fixture->lun) && draw(model, 2))
			tick(model);
	}
	assert_int_equal(lun_event(fixture, DSM_DRAIN_BARRIER_STARTED, 0), 0);
	assert_int_equal(lun_event(fixture, DSM_DRAIN_TICK, 0), 0);
	return &fixture->lun;
}

static void writes_are_released_only_after_confirmation_or_the_full_wait(void **state)
{
	unsigned int timeouts[DSM_DRAIN_FOR_PATH + 1] = { 0 };
	unsigned int confirmed = 0;
	struct model model;

	for (unsigned int seed = 1; seed <= SEEDS; seed++) {
		const struct dsm_drain_lun *lun = run_model(&model, seed);

		if (lun->state == DSM_DRAIN_CONFIRMED)
			confirmed++;
		else
			timeouts[lun->wait]++;
	}
	/* The seeds must reach every outcome. */
	assert_true(confirmed >= SEEDS / 100);
	for (size_t i = 0; i < DSM_DRAIN_FOR_PATH; i++)
		assert_true(timeouts[i] >= SEEDS / 100);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(refusing_portal_gets_reinstate_timeout),
		cmocka_unit_test(unreachable_portal_is_timed_from_the_last_response),
		cmocka_unit_test(slow_refusals_extend_the_wait_by_one_login_at_most),
		cmocka_unit_test(unanswered_login_is_timed_from_the_last_response),
		cmocka_unit_test(login_gets_reinstate_timeout_after_a_long_silence),
		cmocka_unit_test(late_refusal_counts_as_an_unanswered_login),
		cmocka_unit_test(outstanding_barrier_gets_the_total_limit),
		cmocka_unit_test(long_reinstate_timeout_raises_the_other_limits),
		cmocka_unit_test(outage_is_not_counted),
		cmocka_unit_test(hold_limit_applies_during_an_outage),
		cmocka_unit_test(stall_of_the_host_is_not_counted),
		cmocka_unit_test(unverified_barrier_is_followed_by_the_rest_of_the_minimum_wait),
		cmocka_unit_test(minimum_wait_runs_during_an_outage),
		cmocka_unit_test(only_new_writes_restart_the_minimum_wait),
		cmocka_unit_test(lun_without_writes_is_released_in_any_state),
		cmocka_unit_test(
			resend_needs_an_acknowledgement_only_if_the_target_may_hold_the_writes),
		cmocka_unit_test(missing_response_is_remembered_until_the_timeout),
		cmocka_unit_test(target_that_drains_once_is_verified_only_for_the_first_login),
		cmocka_unit_test(writes_are_released_only_after_confirmation_or_the_full_wait),
	};

	return cmocka_run_group_tests_name("dsm drain", tests, NULL, NULL);
}
