/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Helpers for the reservation scenarios, most of which use two nodes with two paths each. */
#pragma once

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "reservation-fixture.h"

enum node { A, B };

#define KEY_A fixture_key(A, false)
#define KEY_A2 fixture_key(A, true)
#define KEY_B fixture_key(B, false)

#define SETTLE_MS 3000  /* enough for all work that starts without a delay */
#define ORDER_MS 130000 /* upper bound on the duration of a request */

/** Advance the time by @ms, and fail the test if an invariant is violated. */
static inline void pass(struct fixture *fixture, uint64_t ms)
{
	fixture_run(fixture, ms);
	if (fixture->broken)
		fail_msg("node %zu at %llu ms: %s", fixture->failed_node + 1,
			 (unsigned long long)fixture->now_ms, fixture->broken);
}

/** Log in all paths of @node. */
static inline void bring_up(struct fixture *fixture, enum node node)
{
	for (size_t i = 0; i < fixture->nodes[node].path_count; i++)
		fixture_up(fixture, node, i);
}

/** Start two nodes and wait until both have joined. */
static inline void join_both(struct fixture *fixture, uint32_t quirks)
{
	fixture_start(fixture, quirks, 2, 2);
	bring_up(fixture, A);
	bring_up(fixture, B);
	pass(fixture, SETTLE_MS);
	assert_int_equal(fixture_state(fixture, A), DSM_RESERVATION_STATE_JOINED);
	assert_int_equal(fixture_state(fixture, B), DSM_RESERVATION_STATE_JOINED);
}

/** Run a request on @node to completion and return its result. tell() is the short form. */
static inline int submit_with(struct fixture *fixture, enum node node,
			      const struct dsm_reservation_request *order)
{
	assert_true(fixture_request(fixture, node, order));
	for (uint64_t ms = 0; !fixture->nodes[node].done && ms < ORDER_MS; ms += 10)
		pass(fixture, 10);
	assert_true(fixture->nodes[node].done);
	return fixture->nodes[node].result;
}

static inline int submit_request(struct fixture *fixture, enum node node,
				 enum dsm_reservation_op verb, uint64_t key)
{
	return submit_with(fixture, node,
			   &(struct dsm_reservation_request){ .op = verb, .key = key });
}

static inline int submit_forced(struct fixture *fixture, enum node node,
				enum dsm_reservation_op verb)
{
	return submit_with(fixture, node,
			   &(struct dsm_reservation_request){ .op = verb, .force = true });
}

/** Try @count writes in sequence, and return the number that reached the medium. */
static inline uint32_t write_blocks(struct fixture *fixture, enum node node, uint32_t count)
{
	const uint32_t before = fixture->nodes[node].blocks;

	for (uint32_t i = 0; i < count; i++) {
		fixture_write(fixture, node);
		pass(fixture, 10);
	}
	return fixture->nodes[node].blocks - before;
}

static inline bool admits(const struct fixture *fixture, enum node node, size_t path)
{
	return fixture->nodes[node].paths[path].admitted;
}

/**
 * Return a plan that fails REGISTER with this sense data on one path, or on all if @path_id is 0.
 */
static inline struct fixture_plan refuse_register(uint32_t path_id, uint8_t key, uint16_t code)
{
	return (struct fixture_plan){
		.times = 1000,
		.fate = FIXTURE_INJECTED,
		.opcode = SCSI_PERSISTENT_RESERVE_OUT,
		.action = SCSI_PR_REGISTER,
		.path_id = path_id,
		.response = { .status = SCSI_CHECK_CONDITION, .key = key, .code = code },
	};
}

/**
 * Log in an initiator that is not a node, clear its unit attentions and return the login number.
 */
static inline uint32_t login_other_initiator(struct fixture *fixture)
{
	static const struct sim_port port = { "iqn.stranger", 0x800000000001, 1 };
	const uint32_t login = sim_lun_login(&fixture->lun, &port);
	const uint8_t ready[SCSI_CDB_SIZE] = { SCSI_TEST_UNIT_READY };

	while (sim_lun_try(&fixture->lun, login, &(struct sim_command){ .cdb = ready }) !=
	       SCSI_GOOD)
		;
	return login;
}

static inline int set_up(void **state)
{
	*state = fixture_new();
	return 0;
}

static inline int tear_down(void **state)
{
	fixture_free(*state);
	return 0;
}

#define scenario(function) cmocka_unit_test_setup_teardown(function, set_up, tear_down)
