/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* LUNs whose READ FULL STATUS cannot be parsed, or does not describe the paths correctly. */
#include "base/array.h"

#include "scenario.h"

static const struct row {
	uint32_t quirks;
	uint8_t last_isid_byte; /* from 0x10 on, a reversed ISID has all 12 digits */
	size_t offloaded_paths;
} rows[] = {
	{ .quirks = SIM_REVERSED_ISID }, { .quirks = SIM_REVERSED_ISID, .last_isid_byte = 0x10 },
	{ .quirks = SIM_OPAQUE_NAMES },  { .quirks = SIM_OTHER_PORT_IDS },
	{ .quirks = SIM_OTHER_ISIDS },   { .quirks = SIM_UPPER_CASE },
	{ .quirks = SIM_SPDK },          { .quirks = SIM_SPDK | SIM_REUSES_LOGINS },
	{ .offloaded_paths = 1 },        { .offloaded_paths = 2 },
};

static void start(struct fixture *fixture, const struct row *row)
{
	fixture_start(fixture, row->quirks, 2, 2);
	for (size_t i = 0; i < 2; i++) {
		fixture->nodes[A].paths[i].port.isid += row->last_isid_byte;
		fixture->nodes[A].paths[i].offloaded = i < row->offloaded_paths;
	}
	bring_up(fixture, B);
	pass(fixture, SETTLE_MS);
}

static void assert_uses_both_paths(struct fixture *fixture)
{
	pass(fixture, SETTLE_MS);
	assert_int_equal(fixture_state(fixture, A), DSM_RESERVATION_STATE_JOINED);
	for (size_t i = 0; i < 2; i++) {
		assert_true(admits(fixture, A, i));
		assert_int_equal(sim_lun_key(&fixture->lun, fixture->nodes[A].paths[i].nexus),
				 KEY_A);
	}
	assert_int_equal(write_blocks(fixture, A, 4), 4);
}

static void node_joins_restarts_and_fences(void **state)
{
	struct fixture *fixture = *state;

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		start(fixture, &rows[i]);
		bring_up(fixture, A);
		assert_uses_both_paths(fixture);
		for (int sessions_stay = 0; sessions_stay < 2; sessions_stay++) {
			fixture_crash(fixture, A, sessions_stay);
			fixture_restart(fixture, A, "");
			bring_up(fixture, A);
			assert_uses_both_paths(fixture);
		}
		assert_int_equal(submit_request(fixture, A, DSM_RESERVATION_FENCE, KEY_B), 0);
		assert_uses_both_paths(fixture);
	}
}

/* No older path is left that could get a conflict or a unit attention. */
static void preempt_at_any_step_of_a_registration_is_a_fence(void **state)
{
	struct fixture *fixture = *state;

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		for (uint64_t step = 0; step < 80; step++) {
			start(fixture, &rows[i]);
			fixture_up(fixture, A, 0);
			pass(fixture, SETTLE_MS);
			fixture_down(fixture, A, 0);
			fixture_up(fixture, A, step % 2);
			pass(fixture, step / 2);
			fixture_preempt(fixture, B, A);
			assert_int_equal(write_blocks(fixture, A, 1000), 0);
			assert_int_equal(fixture_state(fixture, A), DSM_RESERVATION_STATE_FENCED);
			assert_int_equal(sim_lun_count(&fixture->lun, KEY_A), 0);
		}
	}
}

static void key_with_unparsable_owner_is_not_adopted(void **state)
{
	struct fixture *fixture = *state;

	start(fixture, &(struct row){ .quirks = SIM_OPAQUE_NAMES });
	fixture->nodes[A].config.key = KEY_B;
	bring_up(fixture, A);
	pass(fixture, SETTLE_MS);
	assert_int_equal(fixture_state(fixture, A), DSM_RESERVATION_STATE_DUPLICATE_ID);
	assert_int_equal(write_blocks(fixture, B, 4), 4);
}

static void reconnect(struct fixture *fixture, size_t path)
{
	fixture_down(fixture, A, path);
	fixture_up(fixture, A, path);
}

/* The key from after the fence becomes stale, so the node can no longer unregister it. */
static void stale_key_from_after_a_fence_does_not_readmit(void **state)
{
	struct fixture *fixture = *state;
	const struct fixture_flight *flight = &fixture->nodes[A].flight;

	start(fixture, &(struct row){ .quirks = SIM_SPDK });
	fixture_up(fixture, A, 0);
	pass(fixture, SETTLE_MS);
	fixture_down(fixture, A, 0);
	fixture_up(fixture, A, 1);
	for (int ms = 0; ms < SETTLE_MS && flight->command.data_out_length == 0; ms++)
		pass(fixture, 1);
	fixture_preempt(fixture, B, A);
	pass(fixture, 2);
	assert_int_equal(sim_lun_count(&fixture->lun, KEY_A), 1);
	reconnect(fixture, 1);
	assert_int_equal(write_blocks(fixture, A, 1000), 0);
	assert_int_equal(fixture_state(fixture, A), DSM_RESERVATION_STATE_FENCED);
}

/* That leaves more stale keys than pathd tolerates on tgt. */
static void each_of_many_logins_is_registered_once(void **state)
{
	struct fixture *fixture = *state;

	join_both(fixture, SIM_SPDK);
	for (size_t i = 1; i <= 50; i++) {
		reconnect(fixture, i % 2);
		assert_uses_both_paths(fixture);
		assert_int_equal(sim_lun_count(&fixture->lun, KEY_A), 2 + i);
	}
}

static void test_of_a_valid_entry_changes_nothing(void **state)
{
	struct fixture *fixture = *state;
	uint32_t generation;

	join_both(fixture, 0);
	generation = fixture->lun.generation;
	reconnect(fixture, 0);
	assert_uses_both_paths(fixture);
	assert_int_equal(fixture->lun.generation, generation);
}

/* A's first path gets a conflict in the middle of a session, although its entry stays. */
static void get_conflict(struct fixture *fixture)
{
	const uint32_t login = fixture->nodes[A].paths[0].nexus;

	for (size_t i = 0; i < fixture->lun.registration_count; i++)
		if (fixture->lun.registrations[i].login == login)
			fixture->lun.registrations[i].login = UINT32_MAX;
	sim_lun_nexus(&fixture->lun, login)->robbed = true;
	assert_true(fixture_write(fixture, A));
}

static void conflict_outranks_a_listed_registration(void **state)
{
	join_both(*state, SIM_SPDK);
	get_conflict(*state);
	assert_uses_both_paths(*state);
}

static void failed_registration_after_a_conflict_closes_only_its_path(void **state)
{
	const struct fixture_plan plan = refuse_register(1, 5, 0x5504);
	struct fixture *fixture = *state;

	join_both(fixture, SIM_SPDK);
	fixture_plan(fixture, &plan);
	get_conflict(fixture);
	pass(fixture, SETTLE_MS);
	assert_true(!admits(fixture, A, 0) && admits(fixture, A, 1));
	assert_int_equal(write_blocks(fixture, A, 4), 4);
}

static void preempt_at_any_step_after_a_conflict_is_a_fence(void **state)
{
	struct fixture *fixture = *state;

	for (uint64_t step = 2; step < 80; step++) {
		join_both(fixture, SIM_SPDK);
		if (step % 2)
			fixture_down(fixture, A, 1);
		get_conflict(fixture);
		pass(fixture, step / 2);
		fixture_preempt(fixture, B, A);
		assert_int_equal(write_blocks(fixture, A, 1000), 0);
		assert_int_equal(fixture_state(fixture, A), DSM_RESERVATION_STATE_FENCED);
		assert_int_equal(sim_lun_count(&fixture->lun, KEY_A), 0);
	}
}

static void conflict_on_the_last_path_needs_the_arbiter(void **state)
{
	struct fixture *fixture = *state;
	struct dsm_reservation_view view;

	for (int is_last = 0; is_last < 2; is_last++) {
		join_both(fixture, SIM_SPDK);
		fixture->nodes[A].config.membership = DSM_MEMBERSHIP_MEMBER;
		fixture_configure(fixture, A);
		if (is_last)
			fixture_down(fixture, A, 1);
		get_conflict(fixture);
		pass(fixture, SETTLE_MS);
		dsm_reservation_view(fixture->nodes[A].machine, &view);
		assert_int_equal(view.snapshot->need, is_last ? DSM_NEED_OPEN : DSM_NEED_NOTHING);
		assert_int_equal(admits(fixture, A, 0), !is_last);
	}
}

/* The LUN accepts every registration, but rejects all writes on the remaining path. */
static void lasting_conflicts_cause_few_registrations(void **state)
{
	struct fixture *fixture = *state;

	for (int has_status = 0; has_status < 2; has_status++) {
		uint32_t generation;

		join_both(fixture, SIM_ONE_WRITES | (has_status ? 0 : SIM_NO_FULL_STATUS));
		generation = fixture->lun.generation;
		fixture_down(fixture, A, 0);
		assert_int_equal(write_blocks(fixture, A, 6000), 0);
		assert_in_range(fixture->lun.generation - generation, 1, has_status ? 1 : 10);
	}
}

/* B is disconnected, and the new sessions of A get both of its registrations. */
static void unfence_replaces_the_last_key_of_a_peer_only_with_force(void **state)
{
	struct fixture *fixture = *state;
	size_t inherited = 0;

	join_both(fixture, SIM_SPDK);
	fixture->keys_ambiguous = true;
	fixture->nodes[A].config.inherits_keys = true;
	fixture_crash(fixture, B, false);
	reconnect(fixture, 0);
	reconnect(fixture, 1);
	for (size_t i = 0; i < fixture->lun.registration_count; i++) {
		struct sim_registration *registration = &fixture->lun.registrations[i];

		if (registration->key != KEY_B)
			continue;
		registration->port = fixture->nodes[A].paths[inherited].port;
		registration->login = fixture->nodes[A].paths[inherited++].nexus;
	}
	pass(fixture, SETTLE_MS);
	assert_int_equal(sim_lun_count(&fixture->lun, KEY_B), 2);
	for (int i = 0; i < 2; i++)
		assert_int_equal(submit_request(fixture, A, DSM_RESERVATION_UNFENCE, 0), 0);
	assert_int_equal(sim_lun_count(&fixture->lun, KEY_B), 1);
	assert_int_equal(submit_forced(fixture, A, DSM_RESERVATION_UNFENCE), 0);
	assert_uses_both_paths(fixture);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		scenario(node_joins_restarts_and_fences),
		scenario(preempt_at_any_step_of_a_registration_is_a_fence),
		scenario(key_with_unparsable_owner_is_not_adopted),
		scenario(stale_key_from_after_a_fence_does_not_readmit),
		scenario(each_of_many_logins_is_registered_once),
		scenario(test_of_a_valid_entry_changes_nothing),
		scenario(conflict_outranks_a_listed_registration),
		scenario(failed_registration_after_a_conflict_closes_only_its_path),
		scenario(preempt_at_any_step_after_a_conflict_is_a_fence),
		scenario(conflict_on_the_last_path_needs_the_arbiter),
		scenario(lasting_conflicts_cause_few_registrations),
		scenario(unfence_replaces_the_last_key_of_a_peer_only_with_force),
	};

	return cmocka_run_group_tests_name("READ FULL STATUS as evidence", tests, NULL, NULL);
}
