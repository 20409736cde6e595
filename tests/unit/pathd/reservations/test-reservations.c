/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Tests the daemon's part of a cluster disk. Joins and fences are commands from a client, and
 * tests/unit/dsm/ has their model.
 */
#include <errno.h>
#include <semaphore.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "base/array.h"
#include "pathd/dsm-quirks.h"

#include "unit/pathd/store/full-disk.h"
#include "unit/pathd/manager/manager-fixture-checks.h"
#include "unit/pathd/manager/manager-fixture-interface.h"
#include "manager-fixture-reserve.h"
#include "maps/maps.h"
#include "reservations/reservations.h"
#include "reservations/scsi.h"
#include "store/store.h"
#include "util/pool.h"

#define OWN_KEY fixture_node_key(1)
#define PEER_KEY fixture_node_key(2)
#define FOREIGN_KEY 0x1122334455660001
#define TYPE SCSI_PR_WRITE_EXCLUSIVE_ALL_REGISTRANTS

static struct fixture_reserve *reserve;
static struct fixture *fixture;

/* ---- what the test observes ---- */

static void run_ms(uint64_t ms)
{
	const uint64_t end_us = now_us(fixture) + ms * 1000;

	while (now_us(fixture) < end_us)
		assert_true(sd_event_run(fixture->event, 10000) >= 0);
}

#define RUN_UNTIL(condition)                                   \
	for (unsigned int turns = 0; !(condition); turns++) {  \
		if (turns == 6000)                             \
			fail_msg("timed out: %s", #condition); \
		run_ms(10);                                    \
	}

/* The text is valid until the next call. */
static const char *wwid_of(unsigned int lun)
{
	static char wwid[40];

	snprintf(wwid, sizeof(wwid), "360253850%024x", lun + 1);
	return wwid;
}

/* Returns the last table that the data plane has got for @lun. */
static const struct fixture_map *table_of(unsigned int lun)
{
	static const struct fixture_map none;

	for (size_t i = 0; i < ARRAY_SIZE(fixture->maps); i++)
		if (fixture->maps[i].present &&
		    strcmp(fixture->maps[i].identity, wwid_of(lun)) == 0)
			return &fixture->maps[i];
	return &none;
}

static size_t paths_of(unsigned int lun)
{
	return table_of(lun)->path_count;
}

static size_t registrations(unsigned int lun, uint64_t key)
{
	return sim_lun_count(&reserve->luns[lun], key);
}

static const char *field_of(unsigned int lun, const char *path)
{
	return fixture_json_field(manager_describe_reservations(fixture->manager, wwid_of(lun)),
				  path);
}

static void assert_fails_io(unsigned int lun, const char *state)
{
	RUN_UNTIL(table_of(lun)->blocked);
	run_ms(200);
	assert_true(table_of(lun)->blocked);
	assert_int_equal(paths_of(lun), 0);
	assert_string_equal(field_of(lun, "/0/state"), state);
}

static void assert_only_problem(const char *reason, const char *hint)
{
	assert_int_equal(problem_count(fixture), 1);
	if (!strstr(problem_field(fixture, 0, "reason"), reason))
		fail_msg("the reason is \"%s\"", problem_field(fixture, 0, "reason"));
	if (!strstr(problem_field(fixture, 0, "hint"), hint))
		fail_msg("the hint is \"%s\"", problem_field(fixture, 0, "hint"));
}

/* ---- what a client does ---- */

static void on_response(void *status, const struct manager_scsi_response *response,
			const struct fault *fault)
{
	*(int *)status = fault ? fault->code : response->status;
}

/* Returns the SCSI status, or a negative errno. */
static int execute(unsigned int lun, struct manager_scsi_command *command)
{
	struct fault fault = { 0 };
	int status = INT32_MAX;

	command->map = wwid_of(lun);
	command->force = true;
	if (manager_scsi(fixture->manager, command, on_response, &status, &fault) < 0)
		return fault.code;
	RUN_UNTIL(status != INT32_MAX);
	return status;
}

static int send_out(unsigned int lun, bool as_node, enum scsi_pr_out action,
		    const struct scsi_pr_parameters *parameters)
{
	uint8_t data[SCSI_PR_OUT_BYTES];
	struct manager_scsi_command command = { .data_out = data,
						.data_out_length = sizeof(data),
						.as_node = as_node };

	command.cdb_length = scsi_cdb_pr_out(command.cdb, action, TYPE, sizeof(data));
	scsi_pr_parameters_encode(data, parameters);
	return execute(lun, &command);
}

static int register_key(unsigned int lun, uint64_t key)
{
	return send_out(lun, true, SCSI_PR_REGISTER_AND_IGNORE,
			&(struct scsi_pr_parameters){ .service_key = key });
}

static int send_as_member(unsigned int lun, enum scsi_pr_out action, uint64_t service_key)
{
	return send_out(lun, true, action,
			&(struct scsi_pr_parameters){ .key = OWN_KEY, .service_key = service_key });
}

static int finish(int code, struct fixture_command_result *result)
{
	if (code < 0)
		return code;
	fixture_wait(fixture, result);
	return result->code;
}

static int set_joined(unsigned int lun, bool joined)
{
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);
	struct fault fault = { 0 };

	return finish(manager_set_cluster_disk(fixture->manager, wwid_of(lun), joined, &reply,
					       &fault),
		      &result);
}

static int set_ids(struct manager_ids_change change)
{
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);
	struct fault fault = { 0 };

	return finish(manager_node_set_ids(fixture->manager, &change, &reply, &fault), &result);
}

static void log_in(void)
{
	fixture_log_in(fixture, &(struct manager_login_options){ .persistent = true });
	run_ms(200);
}

static void join(unsigned int lun)
{
	assert_int_equal(register_key(lun, OWN_KEY), SCSI_GOOD);
	assert_int_equal(set_joined(lun, true), 0);
	assert_int_equal(send_as_member(lun, SCSI_PR_RESERVE, 0), SCSI_GOOD);
	run_ms(200);
	assert_int_equal(paths_of(lun), 4);
}

static void log_in_and_join(void)
{
	log_in();
	join(0);
}

static void peer_fences_this_node(unsigned int lun)
{
	const uint32_t peer = fixture_peer(reserve, lun, PEER_KEY);

	assert_int_equal(sim_lun_pr_out(&reserve->luns[lun], peer, SCSI_PR_PREEMPT_AND_ABORT, TYPE,
					PEER_KEY, OWN_KEY),
			 0);
}

static void reconnect_first_session(void)
{
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	RUN_UNTIL(fixture->sessions[1].nexus != 0);
	run_ms(200);
}

static void add_lun(unsigned int lun)
{
	fixture->luns[lun] =
		(struct fixture_lun){ .present = true, .naa = (uint8_t)(lun + 1), .blocks = 2048 };
}

/* ---- no I/O without the key ---- */

static void reject_warning(void *owner, const struct manager_event *event)
{
	if (event->level >= MANAGER_EVENT_WARNING)
		fail_msg("%s", event->text);
}

static void first_join_keeps_a_map_in_use_working(void **state)
{
	struct manager_subscription *subscription;

	log_in();
	fixture->events->map_clients(fixture->manager, table_of(0)->id, 1);
	assert_string_equal(field_of(0, "/0/state"), "off");
	assert_int_equal(set_joined(0, true), -ENOKEY);
	subscription = manager_subscribe(fixture->manager, UINT64_MAX, reject_warning, NULL);
	join(0);
	manager_unsubscribe(subscription);
	assert_int_equal(registrations(0, OWN_KEY), 4);
	assert_false(reserve->was_blocked);
	assert_false(reserve->stored_late);
	assert_string_equal(overall_state(fixture), "ok");
}

static void join_ends_the_alert_for_an_earlier_conflict(void **state)
{
	log_in();
	map_alerts_on_rule(map_find(fixture->manager, wwid_of(0)),
			   &(struct dsm_rule){ .error = EBADE });
	assert_string_equal(overall_state(fixture), "failed");
	join(0);
	assert_string_equal(overall_state(fixture), "ok");
}

static void declared_disk_fails_io_until_it_is_joined(void **state)
{
	fixture->config->map.reservation = CONFIG_RESERVATION_YES;
	log_in();
	assert_fails_io(0, "unregistered");
	assert_int_equal(reserve->changes, 0);
	assert_int_equal(status_of(fixture).paths_usable, 0);
	assert_only_problem("has not joined", "pathctl pr join --all");
	join(0);
	assert_false(reserve->unconfirmed);
	assert_int_equal(set_joined(0, false), -EPERM);
}

static void configuration_can_prevent_a_join(void **state)
{
	log_in();
	assert_int_equal(register_key(0, OWN_KEY), SCSI_GOOD);
	fixture->config->map.reservation = CONFIG_RESERVATION_NO;
	assert_int_equal(set_joined(0, true), -EOPNOTSUPP);
	fixture->config->map.reservation = CONFIG_RESERVATION_SCSI2;
	assert_int_equal(set_joined(0, true), -EOPNOTSUPP);
}

static void assert_first_path_waits_for_its_key(void)
{
	RUN_UNTIL(reserve->held > 0);
	run_ms(100);
	assert_int_equal(paths_of(0), 3);
	fixture_reserve_resume(reserve);
	RUN_UNTIL(paths_of(0) == 4);
	assert_false(reserve->unconfirmed);
}

static void reconnected_path_waits_for_its_key(void **state)
{
	reserve->luns[0].quirks = SIM_TGT;
	log_in_and_join();
	reserve->hold = true;
	reconnect_first_session();
	assert_first_path_waits_for_its_key();
}

/* The session has reconnected while the path was disabled, so its registration may be gone. */
static void reinstated_path_waits_for_its_key(void **state)
{
	uint32_t path_id;

	reserve->luns[0].quirks = SIM_TGT;
	log_in_and_join();
	path_id = fixture_map_path(table_of(0), 1)->path_id;
	assert_int_equal(manager_path_fail(fixture->manager, path_id, false, NULL), 0);
	RUN_UNTIL(paths_of(0) == 3);
	reserve->hold = true;
	reconnect_first_session();
	assert_int_equal(manager_path_reinstate(fixture->manager, path_id, NULL), 0);
	assert_first_path_waits_for_its_key();
}

static void path_can_be_removed_while_it_registers(void **state)
{
	const struct manager_session_selector first = { .has_session = true, .session_id = 1 };

	reserve->luns[0].quirks = SIM_TGT;
	log_in_and_join();
	reserve->hold = true;
	reconnect_first_session();
	RUN_UNTIL(reserve->held > 0);
	assert_int_equal(manager_logout(fixture->manager, &first, true, NULL, NULL), 0);
	run_ms(50);
	fixture_reserve_resume(reserve);
	run_ms(200);
	assert_int_equal(paths_of(0), 3);
	assert_false(reserve->unconfirmed);
}

static void unit_attention_of_a_reservation_command_reaches_the_path(void **state)
{
	fixture->alua = true;
	log_in_and_join();
	fixture->alua_states[4] = DSM_ALUA_UNAVAILABLE;
	for (size_t i = 0; i < ARRAY_SIZE(reserve->luns[0].nexuses); i++) {
		reserve->luns[0].nexuses[i].attentions[0] = 0x2a06; /* access state changed */
		reserve->luns[0].nexuses[i].attention_count = 1;
	}
	run_ms(200);
	assert_int_equal(paths_of(0), 3);
}

static void briefly_unmapped_lun_is_no_fence(void **state)
{
	log_in_and_join();
	reserve->unmapped = true;
	for (uint32_t session = 1; session <= 4; session++)
		fixture_lose(fixture, session, PLANE_DOWN_RESET);
	run_ms(3000);
	reserve->unmapped = false;
	RUN_UNTIL(paths_of(0) == 4);
	assert_string_equal(field_of(0, "/0/state"), "joined");
}

static void empty_substitute_lun_is_no_fence(void **state)
{
	log_in_and_join();
	for (uint32_t session = 1; session <= 4; session++) {
		reserve->substitutes = ~(1U << session);
		run_ms(10000);
		assert_string_equal(field_of(0, "/0/state"), "joined");
		assert_string_equal(field_of(0, "/0/keys/0/node"), "1");
	}
	reserve->substitutes = UINT32_MAX;
	RUN_UNTIL(paths_of(0) == 0);
	assert_string_equal(field_of(0, "/0/state"), "joined");
	reserve->substitutes = 0;
	RUN_UNTIL(paths_of(0) == 4);
}

static void idle_path_gets_a_dropped_registration_again(void **state)
{
	unsigned int changes;

	log_in_and_join();
	run_ms(10000);
	reserve->luns[0].registration_count--;
	RUN_UNTIL(registrations(0, OWN_KEY) == 4);
	run_ms(10000);
	changes = reserve->changes;
	run_ms(10000);
	assert_int_equal(reserve->changes, changes);
	assert_int_equal(paths_of(0), 4);
}

static void member_gets_access_after_a_reboot(void **state)
{
	log_in_and_join();
	reboot(fixture);
	RUN_UNTIL(paths_of(0) == 4);
	assert_string_equal(field_of(0, "/0/state"), "joined");
	assert_false(reserve->unconfirmed);
}

/* The listed key could be that of a host that has replaced this one. */
static void rebooted_member_without_a_registered_path_needs_an_unfence(void **state)
{
	reserve->luns[0].quirks = SIM_TGT;
	fixture->config->map.quirks |= 1U << DSM_QUIRK_KEY_PER_LOGIN;
	log_in_and_join();
	reboot(fixture);
	assert_fails_io(0, "unregistered");
	assert_int_equal(registrations(0, OWN_KEY), 4);
	assert_int_equal(register_key(0, OWN_KEY), SCSI_GOOD);
	RUN_UNTIL(paths_of(0) == 4);
}

static void leave_requires_no_reboot(void **state)
{
	log_in_and_join();
	assert_int_equal(set_joined(0, false), 0);
	assert_int_equal(register_key(0, 0), SCSI_GOOD);
	run_ms(200);
	assert_int_equal(registrations(0, OWN_KEY), 0);
	assert_int_equal(paths_of(0), 4);
	assert_string_equal(field_of(0, "/0/state"), "off");
	assert_int_equal(problem_count(fixture), 0);
}

/* ---- the reboot rule ---- */

static void loss_of_one_key_blocks_all_cluster_disks(void **state)
{
	add_lun(1);
	add_lun(2);
	log_in_and_join();
	join(1);
	peer_fences_this_node(0);
	assert_fails_io(0, "fenced");
	assert_fails_io(1, "fenced");
	assert_int_equal(paths_of(2), 4);
	assert_int_equal(count_events_of(fixture, EVENT_NODE_FENCED), 1);
	assert_only_problem("fenced", "reboot this node, then run `pathctl pr unfence`");
	assert_string_equal(problem_field(fixture, 0, "io"), "fails");
	assert_int_equal(register_key(2, OWN_KEY), -EKEYREVOKED);
	assert_int_equal(set_joined(0, false), -EKEYREVOKED);
}

static void assert_stays_fenced(void)
{
	assert_fails_io(0, "fenced");
	assert_int_equal(register_key(0, OWN_KEY), -EKEYREVOKED);
	assert_int_equal(registrations(0, OWN_KEY), 0);
}

static void fence_lasts_until_a_reboot_and_an_unfence(void **state)
{
	log_in_and_join();
	peer_fences_this_node(0);
	assert_stays_fenced();
	reconnect_first_session();
	assert_stays_fenced();
	fixture_restart(fixture);
	assert_stays_fenced();

	reboot(fixture);
	assert_fails_io(0, "unregistered");
	assert_int_equal(registrations(0, OWN_KEY), 0);
	assert_only_problem("has lost its key", "pathctl pr unfence");
	assert_int_equal(register_key(0, OWN_KEY), SCSI_GOOD);
	RUN_UNTIL(paths_of(0) == 4);
}

static void fence_between_two_daemons_requires_a_reboot(void **state)
{
	log_in_and_join();
	fixture_restart(fixture);
	peer_fences_this_node(0);
	assert_stays_fenced();
}

static void fence_during_a_reboot_requires_no_other(void **state)
{
	log_in_and_join();
	reboot(fixture);
	peer_fences_this_node(0);
	assert_fails_io(0, "unregistered");
	assert_int_equal(registrations(0, OWN_KEY), 0);
}

static void override_registers_nothing_and_applies_once(void **state)
{
	log_in_and_join();
	peer_fences_this_node(0);
	assert_stays_fenced();
	cluster_waive_reboot(fixture->manager);
	assert_fails_io(0, "unregistered");
	assert_int_equal(register_key(0, OWN_KEY), SCSI_GOOD);
	RUN_UNTIL(paths_of(0) == 4);
	peer_fences_this_node(0);
	assert_stays_fenced();
}

/* ---- other programs ---- */

static void other_programs_can_only_read_the_keys(void **state)
{
	struct manager_scsi_command read = { .data_in_length = 64 };
	const struct scsi_pr_parameters parameters = { .key = OWN_KEY, .service_key = PEER_KEY };
	struct fault fault = { 0 };
	unsigned int changes;

	log_in_and_join();
	changes = reserve->changes;
	for (enum scsi_pr_out action = 0; action <= SCSI_PR_REGISTER_AND_IGNORE; action++)
		assert_int_equal(send_out(0, false, action, &parameters), -EINVAL);
	assert_int_equal(manager_adopt_key(fixture->manager, wwid_of(0), PEER_KEY, false,
					   on_response, NULL, &fault),
			 -EINVAL);
	read.cdb_length = scsi_cdb_pr_in(read.cdb, SCSI_PR_READ_KEYS, 16);
	assert_int_equal(execute(0, &read), SCSI_GOOD);
	assert_int_equal(reserve->changes, changes);
	assert_string_equal(field_of(0, "/0/keys/0/registrations"), "4");
}

/* ---- APTPL ---- */

/* Another node has set the LUN's bit to @before since the join, which had the other value. */
static bool aptpl_after_reconnect(enum config_aptpl setting, bool before)
{
	const bool is_capable = !(reserve->luns[0].quirks & SIM_NO_OPTIONS);

	fixture->config->reservation.aptpl = setting;
	log_in();
	assert_int_equal(send_out(0, true, SCSI_PR_REGISTER_AND_IGNORE,
				  &(struct scsi_pr_parameters){ .service_key = OWN_KEY,
								.aptpl = is_capable && !before }),
			 SCSI_GOOD);
	assert_int_equal(set_joined(0, true), 0);
	run_ms(200);
	reserve->luns[0].aptpl = before;
	reconnect_first_session();
	assert_int_equal(paths_of(0), 4);
	run_ms(10000);
	assert_string_equal(field_of(0, "/0/aptpl"), reserve->luns[0].aptpl ? "true" : "false");
	return reserve->luns[0].aptpl;
}

static void aptpl_stays_on_by_default(void **state)
{
	assert_true(aptpl_after_reconnect(CONFIG_APTPL_AUTO, true));
}

static void aptpl_stays_off_by_default(void **state)
{
	assert_false(aptpl_after_reconnect(CONFIG_APTPL_AUTO, false));
}

static void aptpl_can_be_switched_on(void **state)
{
	assert_true(aptpl_after_reconnect(CONFIG_APTPL_YES, false));
}

static void aptpl_can_be_switched_off(void **state)
{
	assert_false(aptpl_after_reconnect(CONFIG_APTPL_NO, true));
}

static void incapable_lun_gets_no_aptpl(void **state)
{
	reserve->luns[0].quirks = SIM_NO_OPTIONS;
	assert_false(aptpl_after_reconnect(CONFIG_APTPL_YES, false));
}

/* ---- the state database ---- */

static sem_t disk_responds;

static void wait_for_disk(struct pool_job *job)
{
	sem_wait(&disk_responds);
}

static void on_disk_response(struct pool_job *job)
{
}

/* Each login is then a new port, which pathd stores before it registers the key. */
static void join_on_tgt(void)
{
	reserve->luns[0].quirks = SIM_TGT;
	fixture->config->map.quirks |= 1U << DSM_QUIRK_KEY_PER_LOGIN;
	log_in_and_join();
	fixture_peer(reserve, 0, PEER_KEY);
}

static bool recovers_and_fences(void)
{
	run_ms(200);
	reconnect_first_session();
	run_ms(1500);
	return paths_of(0) == 4 && send_as_member(0, SCSI_PR_PREEMPT, PEER_KEY) == SCSI_GOOD &&
	       registrations(0, PEER_KEY) == 0 &&
	       count_events_of(fixture, EVENT_KEY_PREEMPTED) == 1;
}

/* A leave sends this command. */
static void preempt_of_the_own_key_is_not_logged_as_a_fence(void **state)
{
	log_in_and_join();
	assert_int_equal(send_as_member(0, SCSI_PR_PREEMPT, OWN_KEY), SCSI_GOOD);
	assert_int_equal(count_events_of(fixture, EVENT_KEY_PREEMPTED), 0);
}

static void member_recovers_and_fences_while_the_database_hangs(void **state)
{
	static struct pool_job job = { .run = wait_for_disk,
				       .done = on_disk_response,
				       .queue = POOL_QUEUE_STORE };
	bool works;

	join_on_tgt();
	sem_init(&disk_responds, 0, 0);
	pool_submit(fixture->pool, &job);
	works = recovers_and_fences();
	sem_post(&disk_responds);
	assert_true(works);
}

/* A full disk would also have the run state here, so a trigger fails the writes instead. */
static void member_recovers_and_fences_while_the_database_is_full(void **state)
{
	join_on_tgt();
	fixture_restart_changed(fixture, "CREATE TRIGGER full BEFORE INSERT ON caller_keys "
					 "BEGIN SELECT RAISE(ABORT, 'full'); END");
	assert_true(recovers_and_fences());
}

/* A reboot would leave a key of which no daemon knows. */
static void first_join_needs_the_database(void **state)
{
	int status;

	log_in();
	set_disk_full(true);
	status = register_key(0, OWN_KEY);
	set_disk_full(false);
	assert_true(status < 0);
	assert_int_equal(registrations(0, OWN_KEY), 0);
}

static void copied_database_gives_no_access(void **state)
{
	log_in_and_join();
	fixture->boot_id[0] = 'b';
	fixture_restart_changed(fixture, "UPDATE node SET machine = 'other', host = 'other'");
	reserve->changes = 0;
	assert_fails_io(0, "unregistered");
	assert_string_equal(field_of(0, "/0/was_joined"), "false");
	assert_int_equal(reserve->changes, 0);
}

static void restore_database(struct fixture *unused)
{
	assert_int_equal(store_restore(fixture->state_dir, &(struct fault){ 0 }), 0);
}

/* Another node may have fenced this one since the backup, so it withdraws its key. */
static void restored_database_gives_no_access(void **state)
{
	log_in_and_join();
	store_backup(fixture->store);
	run_ms(200);
	fixture->boot_id[0] = 'b';
	fixture_restart_after(fixture, restore_database);
	assert_fails_io(0, "unregistered");
	assert_string_equal(field_of(0, "/0/was_joined"), "true");
	assert_int_equal(registrations(0, OWN_KEY), 0);
}

/* ---- the IDs ---- */

static uint16_t node_id(void)
{
	struct manager_node_ids ids;

	manager_node_ids(fixture->manager, &ids);
	return ids.node_id;
}

static void command_changes_the_ids_only_without_a_cluster_disk(void **state)
{
	fixture->config->reservation.node_id = 0;
	assert_int_equal(set_ids((struct manager_ids_change){ .node_id = 1 }), 0);
	log_in_and_join();
	assert_int_equal(set_ids((struct manager_ids_change){ .node_id = 7 }), -EBUSY);
	assert_int_equal(set_ids((struct manager_ids_change){ .node_id = 1, .nodes = "1=a" }), 0);
	assert_int_equal(set_joined(0, false), 0);
	assert_int_equal(set_ids((struct manager_ids_change){ .node_id = 7 }), 0);
	assert_int_equal(node_id(), 7);
}

static void configured_id_applies_only_after_a_leave(void **state)
{
	log_in_and_join();
	fixture->config->reservation.node_id = 7;
	manager_reconfigure(fixture->manager, fixture->config);
	run_ms(200);
	assert_int_equal(paths_of(0), 4);
	reboot(fixture);
	RUN_UNTIL(paths_of(0) == 4);
	assert_int_equal(node_id(), 1);
	assert_int_equal(registrations(0, OWN_KEY), 4);
	assert_int_equal(set_joined(0, false), 0);
	assert_int_equal(node_id(), 7);
}

static _Atomic uint16_t corosync_node; /* read in a thread; 0: no response */
static _Atomic uint64_t corosync_cluster = FIXTURE_CLUSTER;

static int query_corosync(uint64_t *cluster_id, uint16_t *node, struct fault *fault)
{
	*cluster_id = corosync_cluster;
	*node = corosync_node;
	return corosync_node ? 0 : fault_set(fault, -EAGAIN, "corosync does not respond");
}

static void restart_with_corosync(uint16_t node)
{
	fixture->config->reservation.cluster_id = 0;
	fixture->config->reservation.node_id = 0;
	fixture->read_cluster_ids = query_corosync;
	corosync_node = node;
	fixture_restart(fixture);
	run_ms(200);
}

static void ids_follow_corosync_until_a_join(void **state)
{
	fixture->config->reservation.ids_from = CONFIG_IDS_COROSYNC;
	restart_with_corosync(3);
	assert_int_equal(node_id(), 3);
	assert_int_equal(set_ids((struct manager_ids_change){ .node_id = 5 }), -EPERM);
	restart_with_corosync(0);
	assert_int_equal(node_id(), 3);
	restart_with_corosync(1);
	log_in_and_join();
	restart_with_corosync(4);
	RUN_UNTIL(paths_of(0) == 4);
	assert_int_equal(node_id(), 1);
}

static void fenced_node_keeps_its_cluster_id_if_corosync_gets_a_uuid(void **state)
{
	struct manager_node_ids ids;

	fixture->config->reservation.ids_from = CONFIG_IDS_COROSYNC;
	restart_with_corosync(1);
	log_in_and_join();
	corosync_cluster = 0x112233445566;
	peer_fences_this_node(0);
	assert_fails_io(0, "fenced");
	reboot(fixture);
	run_ms(1000);
	corosync_cluster = FIXTURE_CLUSTER;
	manager_node_ids(fixture->manager, &ids);
	assert_int_equal(ids.cluster_id, FIXTURE_CLUSTER);
}

static void node_list_cannot_drop_a_node_with_a_key(void **state)
{
	assert_int_equal(set_ids((struct manager_ids_change){ .nodes = "1=a,2=b,3=c" }), 0);
	log_in_and_join();
	fixture_peer(reserve, 0, PEER_KEY);
	run_ms(200);
	assert_int_equal(set_ids((struct manager_ids_change){ .nodes = "1=a,3=c" }), -EBUSY);
	assert_int_equal(set_ids((struct manager_ids_change){ .nodes = "1=a,2=b" }), 0);
}

static void command_selects_corosync_only_if_it_responds(void **state)
{
	const struct manager_ids_change corosync = { .source = MANAGER_IDS_COROSYNC };

	restart_with_corosync(0);
	assert_int_equal(set_ids(corosync), -EOPNOTSUPP);
	assert_int_equal(set_ids((struct manager_ids_change){ .node_id = 5 }), 0);
	corosync_node = 3;
	assert_int_equal(set_ids(corosync), 0);
	assert_int_equal(node_id(), 3);
	assert_int_equal(set_ids((struct manager_ids_change){ .node_id = 5 }), -EINVAL);
	restart_with_corosync(4);
	assert_int_equal(node_id(), 4);
	assert_int_equal(set_ids((struct manager_ids_change){ .source = MANAGER_IDS_STORED,
							      .node_id = 5 }),
			 0);
	restart_with_corosync(4);
	assert_int_equal(node_id(), 5);
}

/* ---- the status ---- */

static void keys_are_described_with_their_owners(void **state)
{
	static const struct {
		const char *path, *text;
	} rows[] = {
		{ "/0/state", "joined" },          { "/0/reason", "" },
		{ "/0/covered", "true" },          { "/0/type", "write-exclusive-all-registrants" },
		{ "/0/keys/0/owner", "own" },      { "/0/keys/0/registrations", "4" },
		{ "/0/keys/1/owner", "peer" },     { "/0/keys/1/name", "beta" },
		{ "/0/paths/3/admitted", "true" },
	};

	assert_int_equal(set_ids((struct manager_ids_change){ .nodes = "1=alpha,2=beta" }), 0);
	add_lun(1);
	log_in_and_join();
	fixture_peer(reserve, 0, PEER_KEY);
	run_ms(200);
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		assert_string_equal(field_of(0, rows[i].path), rows[i].text);
	assert_int_equal(fixture_check_interface("ListReservations", 0,
						 manager_describe_reservations(fixture->manager,
									       NULL)),
			 2);
}

static void assert_problem_ends_with(enum scsi_pr_out action, uint64_t service_key)
{
	assert_int_equal(send_as_member(0, action, service_key), SCSI_GOOD);
	run_ms(200);
	assert_int_equal(problem_count(fixture), 0);
}

static void missing_reservation_is_a_problem(void **state)
{
	log_in_and_join();
	assert_int_equal(send_as_member(0, SCSI_PR_RELEASE, 0), SCSI_GOOD);
	run_ms(200);
	assert_only_problem("not reserved", "`pathctl pr join MAP` on each listed node");
	assert_problem_ends_with(SCSI_PR_RESERVE, 0);
}

static void foreign_key_is_a_problem(void **state)
{
	log_in_and_join();
	fixture_peer(reserve, 0, FOREIGN_KEY);
	run_ms(200);
	assert_only_problem("1122334455660001", "pathctl pr preempt --force");
	assert_int_equal(paths_of(0), 4);
	assert_problem_ends_with(SCSI_PR_PREEMPT, FOREIGN_KEY);
}

static void key_of_an_unlisted_node_is_a_problem(void **state)
{
	assert_int_equal(set_ids((struct manager_ids_change){ .nodes = "1=alpha,3=gamma" }), 0);
	log_in_and_join();
	fixture_peer(reserve, 0, PEER_KEY);
	run_ms(200);
	assert_only_problem("node 2 has a key", "correct the node list");
	assert_problem_ends_with(SCSI_PR_PREEMPT, PEER_KEY);
}

static void target_that_confuses_keys_is_a_problem(void **state)
{
	fixture->config->map.quirks |= 1U << DSM_QUIRK_SHIFTS_KEYS;
	log_in_and_join();
	assert_only_problem("confuses the keys", "power fencing");
	assert_string_equal(field_of(0, "/0/covered"), "false");
}

static void preempt_of_all_keys_is_a_problem_with_three_nodes(void **state)
{
	fixture->config->map.quirks |= 1U << DSM_QUIRK_PREEMPT_REMOVES_ALL_KEYS;
	assert_int_equal(set_ids((struct manager_ids_change){ .nodes = "1=a,2=b" }), 0);
	log_in_and_join();
	assert_int_equal(problem_count(fixture), 0);
	assert_int_equal(set_ids((struct manager_ids_change){ .nodes = "1=a,2=b,3=c" }), 0);
	run_ms(200);
	assert_only_problem("also removes the keys", "different target software");
}

/* ---- missing disks ---- */

static void count_disk(void *count, const char *map)
{
	++*(size_t *)count;
}

static size_t missing_disks(void)
{
	size_t count = 0;

	manager_visit_missing_disks(fixture->manager, count_disk, &count);
	return count;
}

static void missing_disk_is_a_problem_until_a_leave(void **state)
{
	add_lun(1);
	log_in();
	join(1);
	fixture->luns[1].present = false;
	reboot(fixture);
	assert_int_equal(missing_disks(), 1);
	RUN_UNTIL(paths_of(0) == 4 && problem_count(fixture) > 0);
	assert_only_problem("the cluster disk is missing", "`pathctl pr leave mpath1 --force`");
	assert_int_equal(set_joined(1, true), -EOPNOTSUPP);
	assert_int_equal(set_joined(1, false), 0);
	assert_int_equal(missing_disks(), 0);
	assert_int_equal(problem_count(fixture), 0);
}

static void detach(uint32_t timeout_ms, struct fixture_command_result *result)
{
	const struct manager_lun lun = { .target = FIXTURE_TARGET, .lun = 0 };
	const struct manager_reply reply = fixture_reply(result);

	assert_int_equal(manager_lun_detach(fixture->manager, &lun, false, timeout_ms, &reply,
					    NULL),
			 0);
	fixture_wait(fixture, result);
}

/* The next user of the LUN could not write to it, and would not know why. */
static void detach_reports_the_remaining_key(void **state)
{
	struct fixture_command_result result;

	log_in_and_join();
	detach(60000, &result);
	assert_int_equal(result.code, 0);
	assert_int_equal(registrations(0, OWN_KEY), 4);
	assert_non_null(strstr(result.last_detail, "aabbccccbbaa0001"));
}

static bool is_never_gone(struct plane *plane, uint32_t session_id, uint64_t lun)
{
	return false;
}

static void timed_out_detach_reports_the_remaining_key(void **state)
{
	struct fixture_command_result result;

	log_in_and_join();
	fixture->host.lun_is_gone = is_never_gone;
	detach(100, &result);
	assert_int_equal(result.code, -ETIMEDOUT);
	assert_int_equal(events_about(fixture, "reservation", "is still registered on the LUN"), 1);
}

/* ---- the search for a map's users ---- */

static int find_user(void)
{
	struct fault fault = { 0 };
	uint64_t search = 0;
	int result = -EAGAIN;

	for (int i = 0; i < 20 && result == -EAGAIN; i++) {
		run_ms(10);
		result = manager_find_map_user(fixture->manager, wwid_of(0), &search, &fault);
	}
	return result;
}

static void nbd_client_is_a_user(void **state)
{
	assert_int_equal(find_user(), -ENOENT);
	log_in();
	assert_int_equal(find_user(), 0);
	fixture->events->map_clients(fixture->manager, table_of(0)->id, 1);
	assert_int_equal(find_user(), -EBUSY);
}

static void opener_of_the_map_or_of_a_disk_is_a_user(void **state)
{
	log_in();
	assert_int_equal(find_user(), 0);
	fixture->kernel.users = 1;
	assert_int_equal(find_user(), -EBUSY);
	fixture->kernel.users = 0;
	fixture->kernel.held_session = 2;
	assert_int_equal(find_user(), -EBUSY);
}

static void unfinished_search_does_not_report_an_unused_map(void **state)
{
	log_in();
	fixture->kernel.user_checks_hang = true;
	assert_int_equal(find_user(), -EAGAIN);
}

static int set_up_engine(void **state)
{
	reserve = fixture_reserve_new(fixture = fixture_new());
	return 0;
}

static int set_up_kernel(void **state)
{
	reserve = fixture_reserve_new(fixture = fixture_new_kernel(NULL));
	return 0;
}

static int free_fixture(void **state)
{
	fixture_reserve_free(reserve);
	return 0;
}

#define ENGINE(function) cmocka_unit_test_setup_teardown(function, set_up_engine, free_fixture)
#define KERNEL(function) cmocka_unit_test_setup_teardown(function, set_up_kernel, free_fixture)

int main(void)
{
	const struct CMUnitTest tests[] = {
		ENGINE(first_join_keeps_a_map_in_use_working),
		ENGINE(join_ends_the_alert_for_an_earlier_conflict),
		ENGINE(declared_disk_fails_io_until_it_is_joined),
		ENGINE(configuration_can_prevent_a_join),
		ENGINE(reconnected_path_waits_for_its_key),
		ENGINE(reinstated_path_waits_for_its_key),
		ENGINE(path_can_be_removed_while_it_registers),
		ENGINE(unit_attention_of_a_reservation_command_reaches_the_path),
		ENGINE(briefly_unmapped_lun_is_no_fence),
		ENGINE(empty_substitute_lun_is_no_fence),
		ENGINE(idle_path_gets_a_dropped_registration_again),
		ENGINE(member_gets_access_after_a_reboot),
		ENGINE(rebooted_member_without_a_registered_path_needs_an_unfence),
		ENGINE(leave_requires_no_reboot),
		ENGINE(loss_of_one_key_blocks_all_cluster_disks),
		ENGINE(fence_lasts_until_a_reboot_and_an_unfence),
		ENGINE(fence_between_two_daemons_requires_a_reboot),
		ENGINE(fence_during_a_reboot_requires_no_other),
		ENGINE(override_registers_nothing_and_applies_once),
		ENGINE(other_programs_can_only_read_the_keys),
		ENGINE(aptpl_stays_on_by_default),
		ENGINE(aptpl_stays_off_by_default),
		ENGINE(aptpl_can_be_switched_on),
		ENGINE(aptpl_can_be_switched_off),
		ENGINE(incapable_lun_gets_no_aptpl),
		ENGINE(preempt_of_the_own_key_is_not_logged_as_a_fence),
		ENGINE(member_recovers_and_fences_while_the_database_hangs),
		ENGINE(member_recovers_and_fences_while_the_database_is_full),
		ENGINE(first_join_needs_the_database),
		ENGINE(copied_database_gives_no_access),
		ENGINE(restored_database_gives_no_access),
		ENGINE(command_changes_the_ids_only_without_a_cluster_disk),
		ENGINE(configured_id_applies_only_after_a_leave),
		ENGINE(ids_follow_corosync_until_a_join),
		ENGINE(fenced_node_keeps_its_cluster_id_if_corosync_gets_a_uuid),
		ENGINE(node_list_cannot_drop_a_node_with_a_key),
		ENGINE(command_selects_corosync_only_if_it_responds),
		ENGINE(keys_are_described_with_their_owners),
		ENGINE(missing_reservation_is_a_problem),
		ENGINE(foreign_key_is_a_problem),
		ENGINE(key_of_an_unlisted_node_is_a_problem),
		ENGINE(target_that_confuses_keys_is_a_problem),
		ENGINE(preempt_of_all_keys_is_a_problem_with_three_nodes),
		ENGINE(missing_disk_is_a_problem_until_a_leave),
		ENGINE(detach_reports_the_remaining_key),
		KERNEL(timed_out_detach_reports_the_remaining_key),
		ENGINE(nbd_client_is_a_user),
		KERNEL(opener_of_the_map_or_of_a_disk_is_a_user),
		KERNEL(unfinished_search_does_not_report_an_unused_map),
	};

	return cmocka_run_group_tests_name("manager: cluster disks", tests, NULL, NULL);
}
