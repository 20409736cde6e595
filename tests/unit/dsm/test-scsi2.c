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
	struct fixture *fixture;
	struct dsm_scsi2 emulation[2]; /* emulation state of each node */
	enum dsm_scsi2_action action[2];
};

static struct dsm_reservation_view view_of(const struct cluster *cluster, enum node node)
{
	struct dsm_reservation_view view;

	dsm_reservation_view(cluster->fixture->nodes[node].machine, &view);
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
			 submit_with(cluster->fixture, node, &cluster->emulation[node].request));
}

/** Return the SCSI status, or sense key, ASC and ASCQ. */
static uint32_t response_of(const struct cluster *cluster, enum node node)
{
	const struct dsm_scsi2_response *response = &cluster->emulation[node].response;

	if (cluster->action[node] == DSM_SCSI2_PASS)
		return PASSED;
	assert_int_equal(cluster->action[node], DSM_SCSI2_RESPOND);
	if (response->status != SCSI_CHECK_CONDITION)
		return response->status;
	return (uint32_t)response->key << 16 | (uint32_t)response->asc << 8 | response->ascq;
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
	return fixture_registrations(cluster->fixture, node);
}

static void start(struct cluster *cluster, struct fixture *fixture, uint32_t quirks)
{
	*cluster = (struct cluster){ .fixture = fixture };
	fixture_start(fixture, quirks, 2, 2);
	for (enum node node = A; node <= B; node++) {
		fixture->nodes[node].config.join = false;
		fixture->nodes[node].config.reserve = false;
		fixture->nodes[node].config.type = SCSI_PR_EXCLUSIVE_ACCESS_REGISTRANTS;
		fixture_configure(fixture, node);
		bring_up(fixture, node);
	}
	pass(fixture, SETTLE_MS);
	assert_int_equal(keys(cluster, A) + keys(cluster, B), 0);
}

/* ---- sequential commands ---- */

static void check_exclusive_owner(struct fixture *fixture, uint32_t quirks)
{
	struct cluster cluster;

	start(&cluster, fixture, quirks);
	assert_int_equal(run_command(&cluster, A, reserve), SCSI_GOOD);
	assert_int_equal(keys(&cluster, A), 2);
	assert_int_equal(write_blocks(fixture, A, 10), 10);
	assert_int_equal(run_command(&cluster, A, reserve), SCSI_GOOD);
	assert_int_equal(run_command(&cluster, B, reserve), CONFLICT);
	assert_int_equal(run_command(&cluster, B, release), SCSI_GOOD); /* no effect */
	assert_int_equal(run_command(&cluster, B, ready), PASSED);
	assert_int_equal(keys(&cluster, B), 0);
	assert_int_equal(write_blocks(fixture, A, 10), 10);
	assert_int_equal(run_command(&cluster, A, release), SCSI_GOOD);
	assert_int_equal(keys(&cluster, A), 0);
	assert_int_equal(run_command(&cluster, B, reserve), SCSI_GOOD);
	assert_int_equal(run_command(&cluster, A, reserve), CONFLICT);
	assert_int_equal(run_command(&cluster, B, release), SCSI_GOOD);
	assert_int_equal(fixture->lun.registration_count, 0);
	assert_int_equal(fixture->lun.type, SCSI_PR_TYPE_NONE);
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
	struct fixture *fixture = *state;
	struct cluster cluster;
	uint32_t responses[2];

	start(&cluster, fixture, 0);
	begin(&cluster, A, reserve);
	begin(&cluster, B, reserve);
	while (cluster.action[A] == DSM_SCSI2_REQUEST || cluster.action[B] == DSM_SCSI2_REQUEST) {
		for (enum node node = A; node <= B; node++) {
			if (cluster.action[node] != DSM_SCSI2_REQUEST)
				continue;
			if (fixture->nodes[node].done)
				complete_request(&cluster, node, fixture->nodes[node].result);
			if (cluster.action[node] == DSM_SCSI2_REQUEST)
				fixture_request(fixture, node, &cluster.emulation[node].request);
		}
		pass(fixture, 1);
	}
	responses[A] = response_of(&cluster, A);
	responses[B] = response_of(&cluster, B);
	assert_true((responses[A] == SCSI_GOOD && responses[B] == CONFLICT) ||
		    (responses[B] == SCSI_GOOD && responses[A] == CONFLICT));
	assert_int_equal(fixture->lun.registration_count, 2);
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

static void check_reset(struct fixture *fixture, uint32_t quirks)
{
	struct cluster cluster;

	start(&cluster, fixture, quirks);
	assert_int_equal(run_command(&cluster, A, reserve), SCSI_GOOD);
	assert_int_equal(reset(&cluster, B), SCSI_GOOD);
	assert_int_equal(fixture->lun.registration_count, 0);
	assert_int_equal(fixture->lun.type, SCSI_PR_TYPE_NONE);
	assert_int_equal(run_command(&cluster, B, inquiry), PASSED);
	assert_int_equal(run_command(&cluster, B, ready), RESET_OCCURRED);
	assert_int_equal(run_command(&cluster, B, reserve), SCSI_GOOD);
	pass(fixture, 10000);
	assert_int_equal(write_blocks(fixture, A, 5), 0);
	assert_int_equal(run_command(&cluster, A, reserve), RESET_OCCURRED);
	assert_int_equal(run_command(&cluster, A, reserve), CONFLICT);
	assert_int_equal(run_command(&cluster, B, release), SCSI_GOOD);
	assert_int_equal(run_command(&cluster, A, reserve), SCSI_GOOD);
	assert_int_equal(write_blocks(fixture, A, 5), 5);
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
		uint32_t response;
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
		assert_int_equal(run_command(&cluster, A, rows[i].cdb), rows[i].response);
	assert_int_equal(cluster.fixture->nodes[A].changes, 0);
}

static void release_is_busy_until_holder_is_known(void **state)
{
	struct fixture *fixture = *state;
	struct cluster cluster;

	start(&cluster, fixture, SIM_LIO);
	assert_int_equal(run_command(&cluster, A, reserve), SCSI_GOOD);
	fixture_crash(fixture, A, false);
	fixture_restart(fixture, A, "");
	cluster.emulation[A] = (struct dsm_scsi2){ 0 };
	assert_int_equal(run_command(&cluster, A, release), SCSI_BUSY);
	bring_up(fixture, A);
	pass(fixture, SETTLE_MS);
	assert_int_equal(run_command(&cluster, A, release), SCSI_GOOD);
	assert_int_equal(run_command(&cluster, B, reserve), SCSI_GOOD);
}

static void real_scsi2_reservation_causes_conflict(void **state)
{
	struct fixture *fixture = *state;
	struct cluster cluster;
	uint32_t login;

	start(&cluster, fixture, 0);
	login = login_other_initiator(fixture);
	assert_int_equal(sim_lun_try(&fixture->lun, login, &(struct sim_command){ .cdb = reserve }),
			 0);
	assert_int_equal(run_command(&cluster, A, reserve), CONFLICT);
	sim_lun_logout(&fixture->lun, login);
	pass(fixture, 10000);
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
