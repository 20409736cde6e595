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

#include "pathd/dsm-probe-key.h"
#include "pathd/reservation-key.h"
#include "sim-lun.h"

#define KNOWN 1
#define FRESH 2
#define HOST_A 0xa1b2c3
#define HOST_B 0x0000b0
#define KEY_A 0xaabbccccbbaa0001
#define KEY_B 0xaabbccccbbaa0002

static const uint32_t kinds[] = { 0, SIM_TGT, SIM_LIO, SIM_LIO | SIM_NO_METADATA,
				  SIM_NO_FULL_STATUS };

/** A host with a known path to one LUN, and a new path to the same or another LUN. */
struct host {
	struct sim_lun *lun, *other; /* LUNs of the known path and of the new path */
	struct sim_port ports[2];
	uint32_t logins[2];
	struct dsm_probe_key mark;
	struct dsm_probe_event event;
	int action;
	struct fault fault;
	unsigned int commands;
	uint8_t data[SCSI_PR_IN_MAX];
};

static void log_in(struct host *host)
{
	host->logins[0] = sim_lun_login(host->lun, &host->ports[0]);
	host->logins[1] = sim_lun_login(host->other, &host->ports[1]);
}

static void begin(struct host *host, uint32_t number, uint64_t key)
{
	struct dsm_probe_key_config config = {
		.host = number, .known_path = KNOWN, .new_path = FRESH, .key = key
	};

	strcpy(config.initiator, host->ports[0].initiator);
	config.isid[5] = (uint8_t)host->ports[0].isid;
	dsm_probe_key_init(&host->mark, &config);
	host->event = (struct dsm_probe_event){ .kind = DSM_PROBE_START, .now_ms = 1000 };
	host->fault = (struct fault){ 0 };
	host->commands = 0;
	host->action = dsm_probe_key_handle(&host->mark, &host->event, &host->fault);
}

static void connect_host(struct host *host, struct sim_lun *lun, struct sim_lun *other)
{
	static const char *const names[] = { "iqn.2026-01.org.example:a",
					     "iqn.2026-01.org.example:b" };
	const bool second = lun->nexus_count > 0;

	memset(host, 0, sizeof(*host));
	host->lun = lun;
	host->other = other;
	host->ports[0] = (struct sim_port){ names[second], 1, 1 };
	host->ports[1] = (struct sim_port){ names[second], 2, 2 };
	log_in(host);
}

static bool is_running(const struct host *host)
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
		assert_true(reservation_key_is_probe(get_be64(command->data_out + 8)));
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
	struct sim_response response = { 0 };

	check_harmless(command);
	assert_true(sim_lun_execute(fresh ? host->other : host->lun, host->logins[fresh], &order,
				    &response));
	host->event.kind = DSM_PROBE_RESULT;
	host->event.outcome = (struct dsm_outcome){
		.transport = DSM_TRANSPORT_DELIVERED,
		.status = response.status,
		.sense = {
			.valid = response.status == SCSI_CHECK_CONDITION,
			.key = response.key,
			.asc = (uint8_t)(response.code >> 8),
			.ascq = (uint8_t)response.code,
		},
	};
	host->event.data = host->data;
	host->event.data_length = (uint32_t)response.data_length;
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
	host->action = dsm_probe_key_handle(&host->mark, &host->event, &host->fault);
}

static int run(struct host *host, uint32_t number, uint64_t key)
{
	begin(host, number, key);
	while (is_running(host))
		step(host);
	assert_int_equal(host->fault.code, host->action < 0 ? host->action : 0);
	return host->action;
}

/* ---- one host ---- */

static void same_lun_is_verified_and_probe_key_removed(void **state)
{
	struct sim_lun lun;
	struct host host;

	for (size_t i = 0; i < ARRAY_SIZE(kinds); i++) {
		sim_lun_init(&lun, kinds[i]);
		connect_host(&host, &lun, &lun);
		assert_int_equal(run(&host, HOST_A, 0), DSM_PROBE_DONE);
		assert_int_equal(lun.registration_count, 0);
		assert_int_equal(lun.type, SCSI_PR_TYPE_NONE);
	}
}

static void different_lun_returns_exdev(void **state)
{
	struct sim_lun lun, clone_lun;
	struct host host;

	for (size_t i = 0; i < ARRAY_SIZE(kinds); i++) {
		sim_lun_init(&lun, kinds[i]);
		sim_lun_init(&clone_lun, kinds[i]);
		connect_host(&host, &lun, &clone_lun);
		assert_int_equal(run(&host, HOST_A, 0), -EXDEV);
		assert_int_equal(lun.generation, 0);
		assert_int_equal(clone_lun.registration_count, 0);
	}
}

static void controllers_without_shared_keys_return_exdev(void **state)
{
	struct sim_lun lun;
	struct host host;

	sim_lun_init(&lun, SIM_SPLIT_CONTROLLERS);
	connect_host(&host, &lun, &lun);
	assert_int_equal(run(&host, HOST_A, 0), -EXDEV);
	assert_int_equal(lun.registration_count, 0);
}

static void lun_without_reservations_returns_eopnotsupp(void **state)
{
	struct sim_lun lun;
	struct host host;

	sim_lun_init(&lun, SIM_NO_RESERVATIONS);
	connect_host(&host, &lun, &lun);
	assert_int_equal(run(&host, HOST_A, 0), -EOPNOTSUPP);
}

static void register_key(struct sim_lun *lun, uint32_t login, uint64_t key)
{
	while (sim_lun_pr_out(lun, login, SCSI_PR_REGISTER, SCSI_PR_TYPE_NONE, 0, key) >> 16 == 6)
		; /* unit attention of the new login */
}

/* The peer's key may be on either LUN. */
static void peer_key_returns_ebusy_without_registering(void **state)
{
	const struct sim_port port = { "iqn.2026-01.org.example:peer", 1, 1 };
	struct sim_lun luns[2];
	struct host host;

	for (size_t used = 0; used < 2; used++) {
		sim_lun_init(&luns[0], 0);
		sim_lun_init(&luns[1], 0);
		connect_host(&host, &luns[0], &luns[1]);
		register_key(&luns[used], sim_lun_login(&luns[used], &port), KEY_B);
		assert_int_equal(run(&host, HOST_A, KEY_A), -EBUSY);
		assert_int_equal(luns[used].generation, 1);
		assert_int_equal(luns[1 - used].generation, 0);
	}
}

/* ---- this node already has a key ---- */

static void own_key_verifies_without_probe_key(void **state)
{
	static const uint32_t quirks[] = { 0, SIM_LIO };
	struct sim_lun lun;
	struct host host;

	for (size_t i = 0; i < ARRAY_SIZE(quirks); i++) {
		sim_lun_init(&lun, quirks[i]);
		connect_host(&host, &lun, &lun);
		register_key(&lun, host.logins[0], KEY_A);
		assert_int_equal(run(&host, HOST_A, KEY_A), DSM_PROBE_DONE);
		assert_int_equal(lun.generation, 1);
	}
}

/* This node used the other LUN earlier and left its key there. */
static void stale_own_key_on_other_lun_does_not_verify(void **state)
{
	struct sim_lun lun, clone_lun;
	struct host host;

	sim_lun_init(&lun, 0);
	sim_lun_init(&clone_lun, 0);
	connect_host(&host, &lun, &clone_lun);
	register_key(&lun, host.logins[0], KEY_A);
	register_key(&clone_lun, host.logins[1], KEY_A);
	assert_int_equal(run(&host, HOST_A, KEY_A), -EXDEV);
	assert_int_equal(sim_lun_count(&clone_lun, KEY_A), 1);
}

/* This node has just started to join, and has not registered the known path yet. */
static void own_key_on_third_path_returns_eagain(void **state)
{
	const struct sim_port port = { "iqn.2026-01.org.example:a", 3, 3 };
	struct sim_lun lun;
	struct host host;

	sim_lun_init(&lun, 0);
	connect_host(&host, &lun, &lun);
	register_key(&lun, sim_lun_login(&lun, &port), KEY_A);
	assert_int_equal(run(&host, HOST_A, KEY_A), -EAGAIN);
	register_key(&lun, host.logins[0], KEY_A);
	assert_int_equal(run(&host, HOST_A, KEY_A), DSM_PROBE_DONE);
}

static void own_key_without_full_status_returns_eopnotsupp(void **state)
{
	struct sim_lun lun;
	struct host host;

	sim_lun_init(&lun, SIM_NO_FULL_STATUS);
	connect_host(&host, &lun, &lun);
	register_key(&lun, host.logins[0], KEY_A);
	assert_int_equal(run(&host, HOST_A, KEY_A), -EOPNOTSUPP);
	assert_int_equal(lun.generation, 1);
}

/* ---- interrupted checks ---- */

/* Stop the daemon after @commands. Returns false if the check had already finished. */
static bool interrupt_after(struct host *host, unsigned int commands)
{
	begin(host, HOST_A, 0);
	while (is_running(host) && host->commands < commands)
		step(host);
	return is_running(host);
}

static void stale_probe_key_is_removed_by_next_check(void **state)
{
	struct sim_lun lun;
	struct host host;
	size_t leftover_keys = 0;

	for (size_t i = 0; i < ARRAY_SIZE(kinds); i++) {
		bool cut = true;

		for (unsigned int commands = 1; cut; commands++) {
			sim_lun_init(&lun, kinds[i]);
			connect_host(&host, &lun, &lun);
			for (unsigned int time = 0; time < 3; time++) {
				cut = interrupt_after(&host, commands);
				leftover_keys += lun.registration_count;
				log_in(&host);
			}
			assert_int_equal(run(&host, HOST_A, 0), DSM_PROBE_DONE);
			assert_int_equal(lun.registration_count, 0);
		}
	}
	assert_true(leftover_keys > 0);
}

/* The probe key remains from when the known path was new. It must not verify a different LUN. */
static void stale_probe_key_does_not_verify_other_lun(void **state)
{
	struct sim_lun lun, clone_lun;
	struct host host;

	sim_lun_init(&lun, SIM_TGT);
	sim_lun_init(&clone_lun, SIM_TGT);
	connect_host(&host, &lun, &clone_lun);
	register_key(&lun, host.logins[0], reservation_probe_key(HOST_A, 0));
	assert_int_equal(run(&host, HOST_A, 0), -EXDEV);
}

/* The known path fails while the probe key is registered. */
static void probe_key_is_removed_if_known_path_fails(void **state)
{
	struct sim_lun lun;
	struct host host;

	sim_lun_init(&lun, 0);
	connect_host(&host, &lun, &lun);
	begin(&host, HOST_A, 0);
	while (lun.registration_count == 0)
		step(&host);
	while (is_running(&host)) {
		if (host.mark.command.path_id != KNOWN) {
			step(&host);
			continue;
		}
		host.event.outcome =
			(struct dsm_outcome){ .transport = DSM_TRANSPORT_NO_CONNECTION };
		host.action = dsm_probe_key_handle(&host.mark, &host.event, &host.fault);
	}
	assert_int_equal(host.action, -ENOTCONN);
	assert_int_equal(lun.registration_count, 0);
}

/* ---- several hosts ---- */

/* Try every interleaving of the first 14 steps. */
static void concurrent_checks_of_two_hosts_both_succeed(void **state)
{
	struct sim_lun lun;
	struct host hosts[2];

	for (unsigned int order = 0; order < 1 << 14; order++) {
		sim_lun_init(&lun, order & 1 ? SIM_LIO : SIM_TGT);
		connect_host(&hosts[0], &lun, &lun);
		connect_host(&hosts[1], &lun, &lun);
		begin(&hosts[0], HOST_A, 0);
		begin(&hosts[1], HOST_B, 0);
		for (unsigned int i = 0; is_running(&hosts[0]) || is_running(&hosts[1]); i++) {
			struct host *next = &hosts[i < 14 ? order >> i & 1 : i % 2];

			if (is_running(next))
				step(next);
		}
		assert_int_equal(hosts[0].action, DSM_PROBE_DONE);
		assert_int_equal(hosts[1].action, DSM_PROBE_DONE);
		assert_int_equal(lun.registration_count, 0);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(same_lun_is_verified_and_probe_key_removed),
		cmocka_unit_test(different_lun_returns_exdev),
		cmocka_unit_test(controllers_without_shared_keys_return_exdev),
		cmocka_unit_test(lun_without_reservations_returns_eopnotsupp),
		cmocka_unit_test(peer_key_returns_ebusy_without_registering),
		cmocka_unit_test(own_key_verifies_without_probe_key),
		cmocka_unit_test(stale_own_key_on_other_lun_does_not_verify),
		cmocka_unit_test(own_key_on_third_path_returns_eagain),
		cmocka_unit_test(own_key_without_full_status_returns_eopnotsupp),
		cmocka_unit_test(stale_probe_key_is_removed_by_next_check),
		cmocka_unit_test(stale_probe_key_does_not_verify_other_lun),
		cmocka_unit_test(probe_key_is_removed_if_known_path_fails),
		cmocka_unit_test(concurrent_checks_of_two_hosts_both_succeed),
	};

	return cmocka_run_group_tests_name("mark", tests, NULL, NULL);
}
