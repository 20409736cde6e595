/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Emulated SCSI-2 reservations of two nodes on one LUN: responses to the upper layer, and the keys
 * that remain.
 */
#include <errno.h>

#include "base/array.h"
#include "pathd/dsm-scsi2.h"

#include "scenario.h"

#define CONFLICT SCSI_RESERVATION_CONFLICT
#define PASSED 0xff /* the command is passed through to the LUN */
#define RESET_OCCURRED 0x062900

static const uint8_t reserve[] = { 0x16, 0, 0, 0, 0, 0 };
static const uint8_t release[] = { 0x17, 0, 0, 0, 0, 0 };
static const uint8_t ready[] = { SCSI_TEST_UNIT_READY, 0, 0, 0, 0, 0 };
static const uint8_t inquiry[] = { SCSI_INQUIRY, 0, 0, 0, 36, 0 };

struct cluster {
	struct rig *rig;
	struct dsm_scsi2 emulation[2]; /* emulation state of each node */
	enum dsm_scsi2_action action[2];
};

static struct dsm_reservation_view view_of(const struct cluster *cluster, enum node node)
{
	struct dsm_reservation_view view;

	dsm_reservation_view(cluster->rig->nodes[node].machine, &view);
	return view;
}

static void begin(struct cluster *cluster, enum node node, const uint8_t *cdb)
{
	const struct dsm_reservation_view view = view_of(cluster, node);

	cluster->action[node] = dsm_scsi2_command(&cluster->emulation[node], cdb, &view);
}

static void complete_request(struct cluster *cluster, enum node node, int result)
{
	const struct dsm_reservation_view view = view_of(cluster, node);

	cluster->action[node] = dsm_scsi2_request_done(&cluster->emulation[node], result, &view);
}

/** Run one reservation request to completion. */
static void step(struct cluster *cluster, enum node node)
{
	assert_int_equal(cluster->action[node], DSM_SCSI2_REQUEST);
	complete_request(cluster, node,
			 tell_with(cluster->rig, node, &cluster->emulation[node].order));
}

/** Return the SCSI status, or sense key, ASC and ASCQ. */
static uint32_t response_of(const struct cluster *cluster, enum node node)
{
	const struct dsm_scsi2_response *answer = &cluster->emulation[node].answer;

	if (cluster->action[node] == DSM_SCSI2_PASS)
		return PASSED;
	assert_int_equal(cluster->action[node], DSM_SCSI2_RESPOND);
	if (answer->status != SCSI_CHECK_CONDITION)
		return answer->status;
	return (uint32_t)answer->key << 16 | (uint32_t)answer->asc << 8 | answer->ascq;
}

static uint32_t finish(struct cluster *cluster, enum node node)
{
	while (cluster->action[node] == DSM_SCSI2_REQUEST)
		step(cluster, node);
	return response_of(cluster, node);
}

static uint32_t run_command(struct cluster *cluster, enum node node, const uint8_t *cdb)
{
	begin(cluster, node, cdb);
	return finish(cluster, node);
}

static uint32_t reset(struct cluster *cluster, enum node node)
{
	cluster->action[node] = dsm_scsi2_reset(&cluster->emulation[node]);
	return finish(cluster, node);
}

static size_t keys(const struct cluster *cluster, enum node node)
{
	return rig_registrations(cluster->rig, node);
}

static void start(struct cluster *cluster, struct rig *rig, uint32_t quirks)
{
	*cluster = (struct cluster){ .rig = rig };
	rig_start(rig, quirks, 2, 2);
	for (enum node node = A; node <= B; node++) {
		rig->nodes[node].config.join = false;
		rig->nodes[node].config.reserve = false;
		rig->nodes[node].config.type = SCSI_PR_EXCLUSIVE_ACCESS_REGISTRANTS;
		rig_configure(rig, node);
		bring_up(rig, node);
	}
	pass(rig, SETTLE_MS);
	assert_int_equal(keys(cluster, A) + keys(cluster, B), 0);
}

/* ---- sequential commands ---- */

static void check_exclusive_owner(struct rig *rig, uint32_t quirks)
{
	struct cluster cluster;

	start(&cluster, rig, quirks);
	assert_int_equal(run_command(&cluster, A, reserve), SCSI_GOOD);
	assert_int_equal(keys(&cluster, A), 2);
	assert_int_equal(write_blocks(rig, A, 10), 10);
	assert_int_equal(run_command(&cluster, A, reserve), SCSI_GOOD);
	assert_int_equal(run_command(&cluster, B, reserve), CONFLICT);
	assert_int_equal(run_command(&cluster, B, release), SCSI_GOOD); /* no effect */
	assert_int_equal(run_command(&cluster, B, ready), PASSED);
	assert_int_equal(keys(&cluster, B), 0);
	assert_int_equal(write_blocks(rig, A, 10), 10);
	assert_int_equal(run_command(&cluster, A, release), SCSI_GOOD);
	assert_int_equal(keys(&cluster, A), 0);
	assert_int_equal(run_command(&cluster, B, reserve), SCSI_GOOD);
	assert_int_equal(run_command(&cluster, A, reserve), CONFLICT);
	assert_int_equal(run_command(&cluster, B, release), SCSI_GOOD);
	assert_int_equal(rig->unit.registration_count, 0);
	assert_int_equal(rig->unit.type, SCSI_PR_TYPE_NONE);
}

static void only_one_node_can_reserve(void **state)
{
	check_exclusive_owner(*state, 0);
	check_exclusive_owner(*state, SIM_TGT);
	check_exclusive_owner(*state, SIM_LIO);
}

/* ---- concurrent commands ---- */

static void losing_node_unregisters_before_conflict_response(void **state)
{
	struct cluster cluster;

	for (enum node faster = A; faster <= B; faster++) {
		const enum node slower = faster == A ? B : A;

		start(&cluster, *state, 0);
		begin(&cluster, faster, reserve);
		begin(&cluster, slower, reserve);
		for (size_t orders = 0; orders < 2; orders++) { /* read the keys, then join */
			step(&cluster, faster);
			step(&cluster, slower);
		}
		assert_int_equal(keys(&cluster, slower), 2);
		step(&cluster, faster);
		assert_int_equal(response_of(&cluster, faster), SCSI_GOOD);
		step(&cluster, slower);
		assert_int_equal(cluster.action[slower], DSM_SCSI2_REQUEST);
		assert_int_equal(cluster.emulation[slower].phase, DSM_SCSI2_LEAVING);
		step(&cluster, slower);
		assert_int_equal(keys(&cluster, slower), 0);
		assert_int_equal(response_of(&cluster, slower), CONFLICT);
		assert_int_equal(keys(&cluster, faster), 2);
	}
}

static void concurrent_reserves_have_one_winner(void **state)
{
	struct rig *rig = *state;
	struct cluster cluster;
	uint32_t answers[2];

	start(&cluster, rig, 0);
	begin(&cluster, A, reserve);
	begin(&cluster, B, reserve);
	while (cluster.action[A] == DSM_SCSI2_REQUEST || cluster.action[B] == DSM_SCSI2_REQUEST) {
		for (enum node node = A; node <= B; node++) {
			if (cluster.action[node] != DSM_SCSI2_REQUEST)
				continue;
			if (rig->nodes[node].done)
				complete_request(&cluster, node, rig->nodes[node].result);
			if (cluster.action[node] == DSM_SCSI2_REQUEST)
				rig_request(rig, node, &cluster.emulation[node].order);
		}
		pass(rig, 1);
	}
	answers[A] = response_of(&cluster, A);
	answers[B] = response_of(&cluster, B);
	assert_true((answers[A] == SCSI_GOOD && answers[B] == CONFLICT) ||
		    (answers[B] == SCSI_GOOD && answers[A] == CONFLICT));
	assert_int_equal(rig->unit.registration_count, 2);
}

static void second_command_during_reserve_returns_busy(void **state)
{
	struct cluster cluster;
	struct dsm_reservation_view view;

	start(&cluster, *state, 0);
	begin(&cluster, A, reserve);
	view = view_of(&cluster, A);
	assert_int_equal(dsm_scsi2_command(&cluster.emulation[A], release, &view), DSM_SCSI2_BUSY);
	assert_int_equal(dsm_scsi2_reset(&cluster.emulation[A]), DSM_SCSI2_BUSY);
	assert_int_equal(finish(&cluster, A), SCSI_GOOD);
}

/* ---- reset ---- */

static void check_reset(struct rig *rig, uint32_t quirks)
{
	struct cluster cluster;

	start(&cluster, rig, quirks);
	assert_int_equal(run_command(&cluster, A, reserve), SCSI_GOOD);
	assert_int_equal(reset(&cluster, B), SCSI_GOOD);
	assert_int_equal(rig->unit.registration_count, 0);
	assert_int_equal(rig->unit.type, SCSI_PR_TYPE_NONE);
	assert_int_equal(run_command(&cluster, B, inquiry), PASSED);
	assert_int_equal(run_command(&cluster, B, ready), RESET_OCCURRED);
	assert_int_equal(run_command(&cluster, B, reserve), SCSI_GOOD);
	pass(rig, 10000);
	assert_int_equal(write_blocks(rig, A, 5), 0);
	assert_int_equal(run_command(&cluster, A, reserve), RESET_OCCURRED);
	assert_int_equal(run_command(&cluster, A, reserve), CONFLICT);
	assert_int_equal(run_command(&cluster, B, release), SCSI_GOOD);
	assert_int_equal(run_command(&cluster, A, reserve), SCSI_GOOD);
	assert_int_equal(write_blocks(rig, A, 5), 5);
}

static void reset_breaks_reservation_of_other_node(void **state)
{
	check_reset(*state, 0);
	check_reset(*state, SIM_TGT);
	check_reset(*state, SIM_LIO);
}

/* ---- unsupported commands and special cases ---- */

static void unsupported_commands_change_no_keys(void **state)
{
	static const struct {
		uint8_t cdb[10];
		uint32_t answer;
	} rows[] = {
		{ { 0x16, 0x10 }, 0x052400 }, /* third-party reservation */
		{ { 0x16, 0x01 }, 0x052400 }, /* extent reservation */
		{ { 0x17, 0x10 }, 0x052400 }, { { 0x56, 0x10 }, 0x052400 },
		{ { 0x56, 0x02 }, 0x052400 }, /* long ID */
		{ { 0x57, 0x10 }, 0x052400 }, { { 0x57 }, SCSI_GOOD },
		{ { 0x5e }, CONFLICT },       { { 0x5f, 0x06 }, CONFLICT },
		{ { SCSI_READ_10 }, PASSED },
	};
	struct cluster cluster;

	start(&cluster, *state, 0);
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		assert_int_equal(run_command(&cluster, A, rows[i].cdb), rows[i].answer);
	assert_int_equal(cluster.rig->nodes[A].changes, 0);
}

static void release_is_busy_until_holder_is_known(void **state)
{
	struct rig *rig = *state;
	struct cluster cluster;

	start(&cluster, rig, SIM_LIO);
	assert_int_equal(run_command(&cluster, A, reserve), SCSI_GOOD);
	rig_crash(rig, A, false);
	rig_restart(rig, A, "");
	cluster.emulation[A] = (struct dsm_scsi2){ 0 };
	assert_int_equal(run_command(&cluster, A, release), SCSI_BUSY);
	bring_up(rig, A);
	pass(rig, SETTLE_MS);
	assert_int_equal(run_command(&cluster, A, release), SCSI_GOOD);
	assert_int_equal(run_command(&cluster, B, reserve), SCSI_GOOD);
}

static void real_scsi2_reservation_causes_conflict(void **state)
{
	struct rig *rig = *state;
	struct cluster cluster;
	uint32_t login;

	start(&cluster, rig, 0);
	login = login_other_initiator(rig);
	assert_int_equal(sim_lun_try(&rig->unit, login, &(struct sim_command){ .cdb = reserve }),
			 0);
	assert_int_equal(run_command(&cluster, A, reserve), CONFLICT);
	sim_lun_logout(&rig->unit, login);
	pass(rig, 10000);
	assert_int_equal(run_command(&cluster, A, reserve), SCSI_GOOD);
}

static void lun_without_reservations_returns_invalid_opcode(void **state)
{
	struct cluster cluster;

	start(&cluster, *state, SIM_NO_RESERVATIONS);
	assert_int_equal(run_command(&cluster, A, reserve), 0x052000);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		scenario(only_one_node_can_reserve),
		scenario(losing_node_unregisters_before_conflict_response),
		scenario(concurrent_reserves_have_one_winner),
		scenario(second_command_during_reserve_returns_busy),
		scenario(reset_breaks_reservation_of_other_node),
		scenario(unsupported_commands_change_no_keys),
		scenario(release_is_busy_until_holder_is_known),
		scenario(real_scsi2_reservation_causes_conflict),
		scenario(lun_without_reservations_returns_invalid_opcode),
	};

	return cmocka_run_group_tests_name("scsi-2 reservations", tests, NULL, NULL);
}
