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

#define KEY_A rig_key(A, false)
#define KEY_A2 rig_key(A, true)
#define KEY_B rig_key(B, false)

#define SETTLE_MS 3000  /* enough for all work that starts without a delay */
#define ORDER_MS 130000 /* upper bound on the duration of a request */

/** Advance the time by @ms, and fail the test if an invariant is violated. */
static inline void pass(struct rig *rig, uint64_t ms)
{
	rig_run(rig, ms);
	if (rig->broken)
		fail_msg("node %zu at %llu ms: %s", rig->failed_node + 1,
			 (unsigned long long)rig->now_ms, rig->broken);
}

/** Log in all paths of @node. */
static inline void bring_up(struct rig *rig, enum node node)
{
	for (size_t i = 0; i < rig->nodes[node].path_count; i++)
		rig_up(rig, node, i);
}

/** Start two nodes and wait until both have joined. */
static inline void join_both(struct rig *rig, uint32_t quirks)
{
	rig_start(rig, quirks, 2, 2);
	bring_up(rig, A);
	bring_up(rig, B);
	pass(rig, SETTLE_MS);
	assert_int_equal(rig_state(rig, A), DSM_RESERVATION_STATE_JOINED);
	assert_int_equal(rig_state(rig, B), DSM_RESERVATION_STATE_JOINED);
}

/** Run a request on @node to completion and return its result. tell() is the short form. */
static inline int tell_with(struct rig *rig, enum node node,
			    const struct dsm_reservation_request *order)
{
	assert_true(rig_request(rig, node, order));
	for (uint64_t ms = 0; !rig->nodes[node].done && ms < ORDER_MS; ms += 10)
		pass(rig, 10);
	assert_true(rig->nodes[node].done);
	return rig->nodes[node].result;
}

static inline int tell(struct rig *rig, enum node node, enum dsm_reservation_op verb, uint64_t key)
{
	return tell_with(rig, node, &(struct dsm_reservation_request){ .verb = verb, .key = key });
}

static inline int tell_force(struct rig *rig, enum node node, enum dsm_reservation_op verb)
{
	return tell_with(rig, node,
			 &(struct dsm_reservation_request){ .verb = verb, .force = true });
}

/** Try @count writes in sequence, and return the number that reached the medium. */
static inline uint32_t write_blocks(struct rig *rig, enum node node, uint32_t count)
{
	const uint32_t before = rig->nodes[node].blocks;

	for (uint32_t i = 0; i < count; i++) {
		rig_write(rig, node);
		pass(rig, 10);
	}
	return rig->nodes[node].blocks - before;
}

static inline bool admits(const struct rig *rig, enum node node, size_t path)
{
	return rig->nodes[node].paths[path].admitted;
}

/**
 * Return a plan that fails REGISTER with this sense data on one path, or on all if @path_id is 0.
 */
static inline struct rig_plan refuse_register(uint32_t path_id, uint8_t key, uint16_t code)
{
	return (struct rig_plan){
		.times = 1000,
		.fate = RIG_INJECTED,
		.opcode = SCSI_PERSISTENT_RESERVE_OUT,
		.action = SCSI_PR_REGISTER,
		.path_id = path_id,
		.answer = { .status = SCSI_CHECK_CONDITION, .key = key, .code = code },
	};
}

/**
 * Log in an initiator that is not a node, clear its unit attentions and return the login number.
 */
static inline uint32_t login_other_initiator(struct rig *rig)
{
	static const struct sim_port port = { "iqn.stranger", 0x800000000001, 1 };
	const uint32_t login = sim_lun_login(&rig->unit, &port);
	const uint8_t ready[SCSI_CDB_SIZE] = { SCSI_TEST_UNIT_READY };

	while (sim_lun_try(&rig->unit, login, &(struct sim_command){ .cdb = ready }) != SCSI_GOOD)
		;
	return login;
}

static inline int set_up(void **state)
{
	*state = rig_new();
	return 0;
}

static inline int tear_down(void **state)
{
	rig_free(*state);
	return 0;
}

#define scenario(function) cmocka_unit_test_setup_teardown(function, set_up, tear_down)
