/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Probe key check that two paths reach the same LUN, against simulations of real targets. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "base/array.h"

#include "pathd/dsm-mark.h"
#include "pathd/reservation-key.h"
#include "sim-unit.h"

#define KNOWN 1
#define FRESH 2
#define HOST_A 0xa1b2c3
#define HOST_B 0x0000b0
#define KEY_A 0xaabbccccbbaa0001
#define KEY_B 0xaabbccccbbaa0002

static const uint32_t kinds[] = { 0, SIM_TGT, SIM_LIO, SIM_LIO | SIM_NO_METADATA, SIM_NO_FULL_STATUS };

/** A host with a known path to one LUN, and a new path to the same or another LUN. */
struct host {
	struct sim_unit *unit, *other; /* LUNs of the known path and of the new path */
	struct sim_port ports[2];
	uint32_t logins[2];
	struct dsm_mark mark;
	struct dsm_probe_event event;
	int action;
	struct fault fault;
	unsigned int commands;
	uint8_t data[SCSI_PR_IN_MAX];
};

static void log_in(struct host *host)
{
	host->logins[0] = sim_unit_login(host->unit, &host->ports[0]);
	host->logins[1] = sim_unit_login(host->other, &host->ports[1]);
}

static void begin(struct host *host, uint32_t number, uint64_t key)
{
	struct dsm_mark_config config = { .host = number, .known = KNOWN, .fresh = FRESH, .key = key };

	strcpy(config.initiator, host->ports[0].initiator);
	config.isid[5] = (uint8_t)host->ports[0].isid;
	dsm_mark_init(&host->mark, &config);
	host->event = (struct dsm_probe_event){ .kind = DSM_PROBE_START, .now_ms = 1000 };
	host->fault = (struct fault){ 0 };
	host->commands = 0;
	host->action = dsm_mark_handle(&host->mark, &host->event, &host->fault);
}

static void meet(struct host *host, struct sim_unit *unit, struct sim_unit *other)
{
	static const char *const names[] = { "iqn.2026-01.org.example:a", "iqn.2026-01.org.example:b" };
	const bool second = unit->nexus_count > 0;

	memset(host, 0, sizeof(*host));
	host->unit = unit;
	host->other = other;
	host->ports[0] = (struct sim_port){ names[second], 1, 1 };
	host->ports[1] = (struct sim_port){ names[second], 2, 2 };
	log_in(host);
}

static bool goes_on(const struct host *host)
{
	return host->action == DSM_PROBE_SEND || host->action == DSM_PROBE_SLEEP;
}

/* The check must never reserve, and may preempt only probe keys. */
static void check_harmless(const struct dsm_reservation_command *command)
{
	const enum scsi_pr_out action = (enum scsi_pr_out)(command->cdb[1] & 0x1f);

	if (command->data_out_length == 0)
		return;
	assert_true(action == SCSI_PR_REGISTER || action == SCSI_PR_PREEMPT);
	if (action == SCSI_PR_PREEMPT)
		assert_true(reservation_key_is_mark(get_be64(command->data_out + 8)));
}

/* Execute the pending command on the LUN, and store its response in ->event. */
static void execute(struct host *host)
{
	const struct dsm_reservation_command *command = &host->mark.command;
	const bool fresh = command->path_id == FRESH;
	const struct sim_command order = {
		.cdb = command->cdb,
		.data_out = command->data_out,
		.data_out_length = command->data_out_length,
		.data_in = host->data,
	};
	struct sim_answer answer = { 0 };

	check_harmless(command);
	assert_true(sim_unit_execute(fresh ? host->other : host->unit, host->logins[fresh], &order,
				     &answer));
	host->event.kind = DSM_PROBE_RESULT;
	host->event.outcome = (struct dsm_outcome){
		.transport = DSM_TRANSPORT_DELIVERED,
		.status = answer.status,
		.sense = {
			.valid = answer.status == SCSI_CHECK_CONDITION,
			.key = answer.key,
			.asc = (uint8_t)(answer.code >> 8),
			.ascq = (uint8_t)answer.code,
		},
	};
	host->event.data = host->data;
	host->event.data_length = (uint32_t)answer.data_length;
	host->commands++;
}

static void step(struct host *host)
{
	if (host->action == DSM_PROBE_SLEEP) {
		host->event.kind = DSM_PROBE_TICK;
		host->event.now_ms = host->mark.series.wake_ms;
	} else {
		execute(host);
	}
	host->action = dsm_mark_handle(&host->mark, &host->event, &host->fault);
}

static int run(struct host *host, uint32_t number, uint64_t key)
{
	begin(host, number, key);
	while (goes_on(host))
		step(host);
	assert_int_equal(host->fault.code, host->action < 0 ? host->action : 0);
	return host->action;
}

/* ---- one host ---- */

static void a_key_is_seen_through_both_paths(void **state)
{
	struct sim_unit unit;
	struct host host;

	for (size_t i = 0; i < ARRAY_SIZE(kinds); i++) {
		sim_unit_init(&unit, kinds[i]);
		meet(&host, &unit, &unit);
		assert_int_equal(run(&host, HOST_A, 0), DSM_PROBE_DONE);
		assert_int_equal(unit.registration_count, 0);
		assert_int_equal(unit.type, SCSI_PR_TYPE_NONE);
	}
}

static void a_twin_of_the_unit_does_not_show_it(void **state)
{
	struct sim_unit unit, twin;
	struct host host;

	for (size_t i = 0; i < ARRAY_SIZE(kinds); i++) {
		sim_unit_init(&unit, kinds[i]);
		sim_unit_init(&twin, kinds[i]);
		meet(&host, &unit, &twin);
		assert_int_equal(run(&host, HOST_A, 0), -EXDEV);
		assert_int_equal(unit.generation, 0);
		assert_int_equal(twin.registration_count, 0);
	}
}

static void controllers_without_common_keys_prove_nothing(void **state)
{
	struct sim_unit unit;
	struct host host;

	sim_unit_init(&unit, SIM_HEADS_APART);
	meet(&host, &unit, &unit);
	assert_int_equal(run(&host, HOST_A, 0), -EXDEV);
	assert_int_equal(unit.registration_count, 0);
}

static void a_unit_without_reservations_cannot_tell(void **state)
{
	struct sim_unit unit;
	struct host host;

	sim_unit_init(&unit, SIM_NO_RESERVATIONS);
	meet(&host, &unit, &unit);
	assert_int_equal(run(&host, HOST_A, 0), -EOPNOTSUPP);
}

static void register_key(struct sim_unit *unit, uint32_t login, uint64_t key)
{
	while (sim_unit_change(unit, login, SCSI_PR_REGISTER, SCSI_PR_TYPE_NONE, 0, key) >> 16 == 6)
		; /* unit attention of the new login */
}

/* The peer's key may be on either LUN. */
static void nothing_is_registered_beside_others(void **state)
{
	const struct sim_port port = { "iqn.2026-01.org.example:peer", 1, 1 };
	struct sim_unit units[2];
	struct host host;

	for (size_t used = 0; used < 2; used++) {
		sim_unit_init(&units[0], 0);
		sim_unit_init(&units[1], 0);
		meet(&host, &units[0], &units[1]);
		register_key(&units[used], sim_unit_login(&units[used], &port), KEY_B);
		assert_int_equal(run(&host, HOST_A, KEY_A), -EBUSY);
		assert_int_equal(units[used].generation, 1);
		assert_int_equal(units[1 - used].generation, 0);
	}
}

/* ---- this node already has a key ---- */

static void its_own_key_is_enough(void **state)
{
	static const uint32_t quirks[] = { 0, SIM_LIO };
	struct sim_unit unit;
	struct host host;

	for (size_t i = 0; i < ARRAY_SIZE(quirks); i++) {
		sim_unit_init(&unit, quirks[i]);
		meet(&host, &unit, &unit);
		register_key(&unit, host.logins[0], KEY_A);
		assert_int_equal(run(&host, HOST_A, KEY_A), DSM_PROBE_DONE);
		assert_int_equal(unit.generation, 1);
	}
}

/* This node used the other LUN earlier and left its key there. */
static void an_old_key_on_a_twin_is_not(void **state)
{
	struct sim_unit unit, twin;
	struct host host;

	sim_unit_init(&unit, 0);
	sim_unit_init(&twin, 0);
	meet(&host, &unit, &twin);
	register_key(&unit, host.logins[0], KEY_A);
	register_key(&twin, host.logins[1], KEY_A);
	assert_int_equal(run(&host, HOST_A, KEY_A), -EXDEV);
	assert_int_equal(sim_unit_count(&twin, KEY_A), 1);
}

/* This node has just started to join, and has not registered the known path yet. */
static void a_key_of_another_path_says_nothing(void **state)
{
	const struct sim_port port = { "iqn.2026-01.org.example:a", 3, 3 };
	struct sim_unit unit;
	struct host host;

	sim_unit_init(&unit, 0);
	meet(&host, &unit, &unit);
	register_key(&unit, sim_unit_login(&unit, &port), KEY_A);
	assert_int_equal(run(&host, HOST_A, KEY_A), -EAGAIN);
	register_key(&unit, host.logins[0], KEY_A);
	assert_int_equal(run(&host, HOST_A, KEY_A), DSM_PROBE_DONE);
}

static void who_names_no_ports_cannot_tell_its_own_key(void **state)
{
	struct sim_unit unit;
	struct host host;

	sim_unit_init(&unit, SIM_NO_FULL_STATUS);
	meet(&host, &unit, &unit);
	register_key(&unit, host.logins[0], KEY_A);
	assert_int_equal(run(&host, HOST_A, KEY_A), -EOPNOTSUPP);
	assert_int_equal(unit.generation, 1);
}

/* ---- interrupted checks ---- */

/* Stop the daemon after @commands. Returns false if the check had already finished. */
static bool cut_off(struct host *host, unsigned int commands)
{
	begin(host, HOST_A, 0);
	while (goes_on(host) && host->commands < commands)
		step(host);
	return goes_on(host);
}

static void a_mark_that_stayed_behind_is_removed(void **state)
{
	struct sim_unit unit;
	struct host host;
	size_t ghosts = 0;

	for (size_t i = 0; i < ARRAY_SIZE(kinds); i++) {
		bool cut = true;

		for (unsigned int commands = 1; cut; commands++) {
			sim_unit_init(&unit, kinds[i]);
			meet(&host, &unit, &unit);
			for (unsigned int time = 0; time < 3; time++) {
				cut = cut_off(&host, commands);
				ghosts += unit.registration_count;
				log_in(&host);
			}
			assert_int_equal(run(&host, HOST_A, 0), DSM_PROBE_DONE);
			assert_int_equal(unit.registration_count, 0);
		}
	}
	assert_true(ghosts > 0);
}

/* The probe key remains from when the known path was new. It must not verify a different LUN. */
static void an_old_mark_proves_nothing(void **state)
{
	struct sim_unit unit, twin;
	struct host host;

	sim_unit_init(&unit, SIM_TGT);
	sim_unit_init(&twin, SIM_TGT);
	meet(&host, &unit, &twin);
	register_key(&unit, host.logins[0], reservation_mark(HOST_A, 0));
	assert_int_equal(run(&host, HOST_A, 0), -EXDEV);
}

/* The known path fails while the probe key is registered. */
static void the_mark_goes_also_when_nobody_can_look(void **state)
{
	struct sim_unit unit;
	struct host host;

	sim_unit_init(&unit, 0);
	meet(&host, &unit, &unit);
	begin(&host, HOST_A, 0);
	while (unit.registration_count == 0)
		step(&host);
	while (goes_on(&host)) {
		if (host.mark.command.path_id != KNOWN) {
			step(&host);
			continue;
		}
		host.event.outcome = (struct dsm_outcome){ .transport = DSM_TRANSPORT_NO_CONNECTION };
		host.action = dsm_mark_handle(&host.mark, &host.event, &host.fault);
	}
	assert_int_equal(host.action, -ENOTCONN);
	assert_int_equal(unit.registration_count, 0);
}

/* ---- several hosts ---- */

/* Try every interleaving of the first 14 steps. */
static void two_hosts_at_once_both_succeed(void **state)
{
	struct sim_unit unit;
	struct host hosts[2];

	for (unsigned int order = 0; order < 1 << 14; order++) {
		sim_unit_init(&unit, order & 1 ? SIM_LIO : SIM_TGT);
		meet(&hosts[0], &unit, &unit);
		meet(&hosts[1], &unit, &unit);
		begin(&hosts[0], HOST_A, 0);
		begin(&hosts[1], HOST_B, 0);
		for (unsigned int i = 0; goes_on(&hosts[0]) || goes_on(&hosts[1]); i++) {
			struct host *next = &hosts[i < 14 ? order >> i & 1 : i % 2];

			if (goes_on(next))
				step(next);
		}
		assert_int_equal(hosts[0].action, DSM_PROBE_DONE);
		assert_int_equal(hosts[1].action, DSM_PROBE_DONE);
		assert_int_equal(unit.registration_count, 0);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_key_is_seen_through_both_paths),
		cmocka_unit_test(a_twin_of_the_unit_does_not_show_it),
		cmocka_unit_test(controllers_without_common_keys_prove_nothing),
		cmocka_unit_test(a_unit_without_reservations_cannot_tell),
		cmocka_unit_test(nothing_is_registered_beside_others),
		cmocka_unit_test(its_own_key_is_enough),
		cmocka_unit_test(an_old_key_on_a_twin_is_not),
		cmocka_unit_test(a_key_of_another_path_says_nothing),
		cmocka_unit_test(who_names_no_ports_cannot_tell_its_own_key),
		cmocka_unit_test(a_mark_that_stayed_behind_is_removed),
		cmocka_unit_test(an_old_mark_proves_nothing),
		cmocka_unit_test(the_mark_goes_also_when_nobody_can_look),
		cmocka_unit_test(two_hosts_at_once_both_succeed),
	};

	return cmocka_run_group_tests_name("mark", tests, NULL, NULL);
}
