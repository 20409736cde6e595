/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* LUNs that keep rejecting or ignoring one kind of PERSISTENT RESERVE OUT. */
#include <errno.h>

#include "base/array.h"

#include "scenario.h"

#define PLANNED 100000
#define MINUTE_MS 60000

static const struct sim_response responses[] = {
	{ .status = SCSI_GOOD },
	{ .status = SCSI_RESERVATION_CONFLICT },
	{ .status = SCSI_CHECK_CONDITION, .key = 4, .code = 0x4400 },
	{ .status = SCSI_CHECK_CONDITION, .key = 6, .code = 0x2a01 },
	{ .status = SCSI_CHECK_CONDITION, .key = 5, .code = 0x2600 },
};
enum { IGNORED, CONFLICT, HARDWARE_ERROR, ATTENTION, ILLEGAL };

static void break_command(struct fixture *fixture, enum scsi_pr_out action, size_t response)
{
	fixture->plans[0] = (struct fixture_plan){ .times = PLANNED,
						   .fate = FIXTURE_INJECTED,
						   .opcode = SCSI_PERSISTENT_RESERVE_OUT,
						   .action = action,
						   .response = responses[response] };
}

static const char *failure(const struct fixture *fixture)
{
	struct dsm_reservation_view view;

	dsm_reservation_view(fixture->nodes[A].machine, &view);
	return view.failure;
}

static void assert_backs_off(struct fixture *fixture)
{
	pass(fixture, 10 * MINUTE_MS);
	assert_in_range(PLANNED - fixture->plans[0].times, 1, 20);
	assert_non_null(failure(fixture));
}

static void assert_path_recovers(struct fixture *fixture)
{
	fixture_down(fixture, A, 0);
	fixture_up(fixture, A, 0);
	pass(fixture, 100);
	assert_true(admits(fixture, A, 0) && admits(fixture, A, 1));
}

static void assert_fence_is_prompt(struct fixture *fixture, uint64_t key, int result)
{
	const uint64_t start_ms = fixture->now_ms;

	assert_int_equal(submit_request(fixture, A, DSM_RESERVATION_FENCE, key), result);
	assert_in_range(fixture->now_ms - start_ms, 0, 100);
}

static void assert_failure_ends(struct fixture *fixture)
{
	fixture->plans[0].times = 0;
	pass(fixture, 2 * MINUTE_MS);
	assert_null(failure(fixture));
}

/* ILLEGAL REQUEST selects another reservation type instead. */
static void failing_reserve_backs_off_until_a_fence_needs_it(void **state)
{
	struct fixture *fixture = *state;

	for (size_t response = 0; response < ILLEGAL; response++) {
		fixture_start(fixture, 0, 2, 2);
		break_command(fixture, SCSI_PR_RESERVE, response);
		bring_up(fixture, A);
		assert_backs_off(fixture);
		assert_path_recovers(fixture);
		assert_int_equal(submit_request(fixture, A, DSM_RESERVATION_JOIN, 0), -EOPNOTSUPP);
		assert_fence_is_prompt(fixture, KEY_B, -EOPNOTSUPP);
		fixture->plans[0].times = 0;
		assert_fence_is_prompt(fixture, KEY_B, 0);
		assert_null(failure(fixture));
	}
}

static void reserve_that_fails_on_one_path_uses_another(void **state)
{
	struct fixture *fixture = *state;

	fixture_start(fixture, 0, 1, 2);
	break_command(fixture, SCSI_PR_RESERVE, HARDWARE_ERROR);
	fixture->plans[0].path_id = 1;
	bring_up(fixture, A);
	pass(fixture, 100);
	assert_int_not_equal(fixture->lun.type, SCSI_PR_TYPE_NONE);
}

static void start_with_holder(struct fixture *fixture, enum node holder)
{
	fixture_start(fixture, 0, 2, 2);
	fixture->nodes[A].config.type = SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS;
	fixture->nodes[B].config.type = SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS;
	fixture_up(fixture, holder, 0);
	pass(fixture, SETTLE_MS);
	bring_up(fixture, A);
	fixture_up(fixture, B, 0);
	pass(fixture, SETTLE_MS);
}

/* B can still write with the vacant key. */
static void failing_takeover_backs_off_and_fails_a_fence(void **state)
{
	struct fixture *fixture = *state;

	for (size_t response = 0; response < ARRAY_SIZE(responses); response++) {
		start_with_holder(fixture, B);
		break_command(fixture, SCSI_PR_PREEMPT, response);
		submit_request(fixture, B, DSM_RESERVATION_LEAVE, 0);
		assert_backs_off(fixture);
		assert_path_recovers(fixture);
		assert_fence_is_prompt(fixture, KEY_B, -EOPNOTSUPP);
		assert_int_equal(submit_request(fixture, A, DSM_RESERVATION_CHECK_FENCE, 0),
				 -EOPNOTSUPP);
		assert_failure_ends(fixture);
	}
}

static void failing_handover_fails_the_leave_and_keeps_the_reservation(void **state)
{
	struct fixture *fixture = *state;

	start_with_holder(fixture, A);
	break_command(fixture, SCSI_PR_PREEMPT, HARDWARE_ERROR);
	assert_int_equal(submit_request(fixture, A, DSM_RESERVATION_LEAVE, 0), -EOPNOTSUPP);
	assert_backs_off(fixture);
	assert_int_equal(fixture_registrations(fixture, A), 2);
	assert_failure_ends(fixture);
	assert_int_equal(fixture_registrations(fixture, A), 0);
}

static void failing_preempt_of_stale_keys_backs_off(void **state)
{
	struct fixture *fixture = *state;

	for (size_t response = 0; response < ARRAY_SIZE(responses); response++) {
		join_both(fixture, SIM_TGT & ~SIM_NO_ABORT);
		break_command(fixture, SCSI_PR_PREEMPT, response);
		for (int i = 0; i < 33; i++) {
			fixture_down(fixture, A, 0);
			fixture_up(fixture, A, 0);
			pass(fixture, 100);
		}
		assert_backs_off(fixture);
		assert_path_recovers(fixture);
		assert_fence_is_prompt(fixture, KEY_B, 0);
	}
}

static void failing_preempt_of_the_old_key_fails_the_rekey(void **state)
{
	struct fixture *fixture = *state;

	join_both(fixture, 0);
	fixture_down(fixture, A, 1);
	break_command(fixture, SCSI_PR_PREEMPT, IGNORED);
	fixture->nodes[A].config.key = KEY_A2;
	fixture_configure(fixture, A);
	assert_int_equal(submit_forced(fixture, A, DSM_RESERVATION_REKEY), -EOPNOTSUPP);
	assert_backs_off(fixture);
	assert_failure_ends(fixture);
}

static void failing_activation_of_aptpl_does_not_delay_a_fence(void **state)
{
	struct fixture *fixture = *state;

	join_both(fixture, 0);
	break_command(fixture, SCSI_PR_REGISTER, HARDWARE_ERROR);
	fixture->nodes[A].config.aptpl = true;
	fixture_configure(fixture, A);
	assert_backs_off(fixture);
	assert_fence_is_prompt(fixture, KEY_B, 0);
	assert_failure_ends(fixture);
}

static void failing_removal_of_a_nonmember_backs_off(void **state)
{
	const struct dsm_reservation_request removal = { .op = DSM_RESERVATION_FENCE,
							 .key = KEY_B,
							 .only_if_listed = true };
	struct fixture *fixture = *state;

	join_both(fixture, 0);
	fixture->nodes[A].config.membership = DSM_MEMBERSHIP_MEMBER;
	fixture_configure(fixture, A);
	break_command(fixture, SCSI_PR_PREEMPT_AND_ABORT, HARDWARE_ERROR);
	for (int i = 0; i < 100; i++) {
		assert_int_equal(submit_with(fixture, A, &removal), -ENODATA);
		pass(fixture, 4000);
	}
	assert_in_range(PLANNED - fixture->plans[0].times, 1, 20);
	fixture->plans[0].times = 0;
	assert_fence_is_prompt(fixture, KEY_B, 0);
}

/* With READ FULL STATUS, the REGISTER is the test of a listed registration. */
static void endless_attention_on_register_delays_only_its_path(void **state)
{
	struct fixture *fixture = *state;

	for (int has_status = 0; has_status < 2; has_status++) {
		join_both(fixture, has_status ? 0 : SIM_NO_FULL_STATUS);
		break_command(fixture, SCSI_PR_REGISTER, ATTENTION);
		fixture_down(fixture, A, 0);
		fixture_up(fixture, A, 0);
		assert_fence_is_prompt(fixture, KEY_B, 0);
		pass(fixture, 10 * MINUTE_MS);
		assert_in_range(PLANNED - fixture->plans[0].times, 1, 200);
		assert_true(!admits(fixture, A, 0) && admits(fixture, A, 1));
		assert_failure_ends(fixture);
		assert_true(admits(fixture, A, 0));
	}
}

static void endless_attention_on_a_read_selects_another_path(void **state)
{
	struct fixture *fixture = *state;

	join_both(fixture, 0);
	fixture->plans[0] = (struct fixture_plan){ .times = PLANNED,
						   .fate = FIXTURE_INJECTED,
						   .opcode = SCSI_PERSISTENT_RESERVE_IN,
						   .action = SCSI_PR_READ_KEYS,
						   .path_id = 1,
						   .response = responses[ATTENTION] };
	assert_fence_is_prompt(fixture, KEY_B, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		scenario(failing_reserve_backs_off_until_a_fence_needs_it),
		scenario(reserve_that_fails_on_one_path_uses_another),
		scenario(failing_takeover_backs_off_and_fails_a_fence),
		scenario(failing_handover_fails_the_leave_and_keeps_the_reservation),
		scenario(failing_preempt_of_stale_keys_backs_off),
		scenario(failing_preempt_of_the_old_key_fails_the_rekey),
		scenario(failing_activation_of_aptpl_does_not_delay_a_fence),
		scenario(failing_removal_of_a_nonmember_backs_off),
		scenario(endless_attention_on_register_delays_only_its_path),
		scenario(endless_attention_on_a_read_selects_another_path),
	};

	return cmocka_run_group_tests_name("reservation commands that keep failing", tests, NULL,
					   NULL);
}
