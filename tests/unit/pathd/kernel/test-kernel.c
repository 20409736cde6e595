/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Tests of the state in which the kernel data plane leaves sessions, disks and maps, and of what it
 * reports to the manager. See kernel-fixture.h.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <errno.h>
#include <string.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "base/array.h"
#include "pathd/dsm-verdict.h"
#include "pathd/scsi-cdb.h"

#include "debug-log.h"
#include "kernel-fixture.h"
#include "kernel/kernel.h"
#include "util/timer.h"

#define SECTORS 800 /* size of the fixture's maps */

static struct fixture fixture;
static struct plane_path paths[4];
static unsigned int completions;
static struct plane_result last_result;

/* ---- the expected state ---- */

#define assert_state() fixture_assert_state(&fixture)

static struct fixture_state *const expected = &fixture.expected;

static struct fixture_session *expect_session(uint32_t id)
{
	return &expected->sessions[id];
}

static struct fixture_lun *expect_lun(uint32_t session_id, uint64_t lun)
{
	return &expected->sessions[session_id].luns[lun];
}

static struct fixture_map *expect_map(uint32_t id)
{
	return &expected->maps[id];
}

static void expect_table(uint32_t map_id, const char *table)
{
	strcpy(expect_map(map_id)->table, table);
}

/* The disks are online, and have the fixture's timeouts. */
static void expect_up(uint32_t id)
{
	expect_session(id)->phase = PHASE_ATTACHED;
	expect_session(id)->online = true;
	expect_session(id)->recover_s = 5;
}

static void expect_disconnected(uint32_t id)
{
	expect_session(id)->phase = PHASE_WAITING;
	expect_session(id)->online = false;
}

/* The manager knows of the loss, and of the number of LUNs that need a write drain. */
static void expect_lost(uint32_t id, size_t unacked_luns)
{
	expect_disconnected(id);
	expect_session(id)->losses++;
	expect_session(id)->unacked_luns = unacked_luns;
}

/* The kernel holds the I/O of the failed session for @hold_s from now. */
static void expect_held(uint32_t id, uint32_t hold_s)
{
	expect_session(id)->hold_s = hold_s;
	expect_session(id)->retries_used++;
}

/* The kernel has failed the session's I/O, so that the maps resend it. */
static void expect_released(uint32_t id)
{
	expect_held(id, 0);
	expect_session(id)->reallocated = true;
}

static void expect_mapped(uint32_t id)
{
	expect_session(id)->recovery_timeout_s = 30;
}

static void expect_unmapped(uint32_t id)
{
	expect_session(id)->recovery_timeout_s = 120;
	expect_session(id)->schedulers_restored = true;
}

static void expect_gone(uint32_t id)
{
	expect_session(id)->phase = PHASE_NONE;
	expect_session(id)->recovery_timeout_s = 0;
	expect_session(id)->claimed = false;
}

static void expect_path_failure(uint32_t map_id, uint32_t path_id, uint32_t nexus)
{
	expect_map(map_id)->path_failures++;
	expect_map(map_id)->failed_path_id = path_id;
	expect_map(map_id)->failed_nexus = nexus;
}

/* udev has processed a foreign disk again, after the claim marker was created or removed. */
static void expect_marker(const char *marker, dev_t device)
{
	strcpy(expected->marker, marker);
	expected->udev_device = device;
	expected->udev_saw_claim = marker[0];
}

/* ---- setup ---- */

static int set_up(void **state)
{
	memset(&fixture, 0, sizeof(fixture));
	completions = 0;
	fixture_start(&fixture, false);
	return 0;
}

static int tear_down(void **state)
{
	fixture_stop(&fixture);
	return 0;
}

/* Create sessions 1 and 2 on nexus 1 and 2, disks 1 and 2, and map 1 with both disks. */
static int set_up_map(void **state)
{
	struct fault fault = { 0 };

	set_up(state);
	fixture_up(&fixture, 1, 1);
	fixture_up(&fixture, 2, 2);
	fixture_disk(&fixture, 0, 1, 5, SECTORS);
	fixture_disk(&fixture, 1, 2, 5, SECTORS);
	const struct plane_map_config config = fixture_map(1, paths, 2, 5);

	assert_int_equal(plane_kernel.map_publish(fixture.plane, &config, &fault), 0);
	fixture_accept_state(&fixture);
	return 0;
}

static void publish(uint32_t map_id, size_t count)
{
	struct plane_path copy[4];
	struct plane_map_config config;
	struct fault fault = { 0 };

	memcpy(copy, paths, sizeof(copy));
	config = fixture_map(map_id, paths, count, 5);
	memcpy(paths, copy, sizeof(copy));
	assert_int_equal(plane_kernel.map_publish(fixture.plane, &config, &fault), 0);
}

/* Session 1 of set_up_map() fails while LUN 5 has writes in flight. */
static void lose_writes(void)
{
	fixture.disks[0].writes = true;
	fixture_down(&fixture, 1, 1);
	expect_table(1, "FA");
	expect_lost(1, 1);
}

/* ---- commands ---- */

static void on_done(struct plane_command *command, const struct plane_result *result)
{
	completions++;
	last_result = *result;
}

static struct plane_command command(uint32_t session_id, uint64_t lun)
{
	return (struct plane_command){ .session_id = session_id, .lun = lun, .done = on_done };
}

static void commands_wait_until_the_queue_runs(void **state)
{
	struct plane_command first = command(1, 5), second = command(1, 6);

	fixture_attach(&fixture, 1, 7);
	plane_kernel.execute(fixture.plane, &first);
	plane_kernel.execute(fixture.plane, &second);
	fixture_turn(&fixture);
	expect_session(1)->phase = PHASE_ATTACHED;
	assert_state();
	fixture_attached(&fixture, 1, 7);
	expect_session(1)->claimed = true;
	expect_up(1);
	expect_lun(1, 5)->commands = 1;
	expect_lun(1, 6)->commands = 1;
	assert_state();
	assert_ptr_equal(fixture.sent[0], &first);
}

static void command_queued_before_lun_delete_creates_no_disk(void **state)
{
	struct plane_command before = command(1, 5), other = command(1, 6), after = command(1, 5);

	fixture_attach(&fixture, 1, 7);
	plane_kernel.execute(fixture.plane, &before);
	plane_kernel.execute(fixture.plane, &other);
	plane_kernel.host->lun_delete(fixture.plane, 1, 5);
	plane_kernel.execute(fixture.plane, &after);
	assert_true(before.no_new_disk);
	assert_false(other.no_new_disk);
	assert_false(after.no_new_disk);
	plane_kernel.host->lun_delete(fixture.plane, 1, 5);
	assert_true(after.no_new_disk);
	fixture_run(&fixture, 20);
	fixture_attached(&fixture, 1, 7);
	expect_session(1)->claimed = true;
	expect_up(1);
	expect_lun(1, 5)->commands = 2;
	expect_lun(1, 6)->commands = 1;
	assert_state();
	assert_ptr_equal(fixture.sent[0], &before);
	assert_ptr_equal(fixture.sent[2], &after);
}

static void commands_are_refused_when_the_attach_fails(void **state)
{
	struct plane_command waiting = command(1, 5);

	fixture_attach(&fixture, 1, 7);
	plane_kernel.execute(fixture.plane, &waiting);
	fixture_down(&fixture, 1, 7);
	assert_int_equal(completions, 0);
	fixture_turn(&fixture);
	assert_int_equal(completions, 1);
	assert_int_equal(last_result.outcome, PLANE_OUTCOME_NOT_SENT);
	expect_lost(1, 0);
	assert_state();
}

static void commands_without_a_session_are_not_sent(void **state)
{
	struct plane_command orphan = command(3, 0), lost = command(1, 0);

	fixture_up(&fixture, 1, 1);
	fixture_down(&fixture, 1, 1);
	plane_kernel.execute(fixture.plane, &orphan);
	plane_kernel.execute(fixture.plane, &lost);
	assert_int_equal(completions, 0);
	fixture_turn(&fixture);
	assert_int_equal(completions, 2);
	assert_int_equal(last_result.outcome, PLANE_OUTCOME_NOT_SENT);
}

static void events_of_a_previous_nexus_are_ignored(void **state)
{
	fixture_attach(&fixture, 1, 7);
	fixture_attached(&fixture, 1, 6);
	fixture.sessions_events->down(fixture.owner, 1, 6, PLANE_DOWN_RESET, NULL);
	expect_session(1)->phase = PHASE_ATTACHED;
	assert_state();
}

static void second_attach_fails_with_ebusy(void **state)
{
	const struct plane_session_config config = { .session_id = 1, .nexus = 2 };
	const struct iscsi_negotiated negotiated = { 0 };
	struct fault fault = { 0 };

	fixture_up(&fixture, 1, 1);
	assert_int_equal(plane_kernel.session_attach(fixture.plane, &config, &negotiated, -1,
						     &fault),
			 -EBUSY);
	fixture_down(&fixture, 1, 1);
	fixture.refusal = -EINVAL;
	assert_int_equal(plane_kernel.session_attach(fixture.plane, &config, &negotiated, -1,
						     &fault),
			 -EINVAL);
	fixture.refusal = 0;
	fixture_attach(&fixture, 1, 2);
}

/* ---- login bursts ---- */

static void new_sessions_wait_until_login_burst_ends(void **state)
{
	struct plane_command first = command(1, 5), last = command(2, 5);

	fixture_attach_in_burst(&fixture, 1, 1);
	fixture_attach(&fixture, 2, 2);
	plane_kernel.execute(fixture.plane, &first);
	plane_kernel.execute(fixture.plane, &last);
	fixture_attached(&fixture, 1, 1);
	fixture_attached(&fixture, 2, 2);
	fixture_turn(&fixture);
	expect_session(1)->phase = expect_session(2)->phase = PHASE_ATTACHED;
	expect_session(1)->claimed = expect_session(2)->claimed = true;
	assert_state();
	fixture_run(&fixture, 300);
	expect_up(1);
	expect_up(2);
	expect_lun(1, 5)->commands = expect_lun(2, 5)->commands = 1;
	assert_state();
}

static void reconnected_session_does_not_wait_for_login_burst(void **state)
{
	fixture_up(&fixture, 1, 1);
	fixture_down(&fixture, 1, 1);
	fixture_accept_state(&fixture);
	fixture_attach_in_burst(&fixture, 1, 2);
	fixture_attached(&fixture, 1, 2);
	expect_up(1);
	assert_state();
}

static void session_lost_during_login_burst_stays_down(void **state)
{
	struct plane_command waiting = command(1, 5);

	fixture_attach_in_burst(&fixture, 1, 1);
	plane_kernel.execute(fixture.plane, &waiting);
	fixture_attached(&fixture, 1, 1);
	fixture_down(&fixture, 1, 1);
	fixture_run(&fixture, 300);
	expect_session(1)->claimed = true;
	expect_lost(1, 0);
	assert_state();
	assert_int_equal(last_result.outcome, PLANE_OUTCOME_NOT_SENT);
}

/* ---- maps and devices ---- */

static void map_is_created_when_first_disk_appears(void **state)
{
	fixture_up(&fixture, 1, 1);
	fixture_up(&fixture, 2, 2);
	fixture_map(1, paths, 2, 5);
	publish(1, 2);
	assert_state();
	fixture_disk(&fixture, 0, 1, 5, SECTORS);
	expect_table(1, "A");
	expect_mapped(1);
	assert_state();
	assert_int_equal(fixture.given[1].size_sectors, SECTORS);
	assert_string_equal(fixture.given[1].wwid, "wwid");
	fixture_disk(&fixture, 2, 1, 6, SECTORS); /* another LUN */
	assert_state();
	assert_int_equal(fixture.publications, 1);
	fixture_disk(&fixture, 1, 2, 5, SECTORS);
	expect_table(1, "AA");
	expect_mapped(2);
	assert_state();
}

static void a_lost_session_fails_its_devices_in_all_maps_first(void **state)
{
	struct plane_path others[2];
	struct plane_map_config second;

	fixture_disk(&fixture, 2, 1, 6, SECTORS);
	second = fixture_map(2, others, 2, 6);
	assert_int_equal(plane_kernel.map_publish(fixture.plane, &second, NULL), 0);
	fixture_accept_state(&fixture);
	fixture_down(&fixture, 1, 1);
	expect_table(1, "FA");
	expect_table(2, "F");
	expect_lost(1, 0);
	expect_released(1);
	assert_state();
	fixture_down(&fixture, 1, 1);
	fixture_turn(&fixture);
	assert_state();
}

static void set_liveness(uint32_t session_id, enum iscsi_liveness_verdict state)
{
	fixture.sessions_events->liveness(fixture.owner, session_id, state,
					  &(struct fault){ .code = -ETIMEDOUT });
	fixture_turn(&fixture);
}

static void set_unresponsive(uint32_t session_id, bool unresponsive)
{
	set_liveness(session_id,
		     unresponsive ? ISCSI_LIVENESS_UNRESPONSIVE : ISCSI_LIVENESS_RESPONSIVE);
}

static struct iscsi_liveness_usage usage_of(uint32_t session_id, uint64_t since_ms)
{
	return fixture.sessions_events->usage(fixture.owner, session_id, since_ms);
}

static void unresponsive_path_is_avoided_while_another_responds(void **state)
{
	struct plane_path both[2];
	struct plane_map_config map = fixture_map(1, both, 2, 5);

	map.spec.no_path = PLANE_NO_PATH_QUEUE;
	assert_int_equal(plane_kernel.map_publish(fixture.plane, &map, NULL), 0);
	set_unresponsive(1, true);
	assert_string_equal(fixture.actual.maps[1].table, "FA");
	assert_true(usage_of(1, 1).has_other_path);
	set_unresponsive(2, true);
	assert_string_equal(fixture.actual.maps[1].table, "AA");
	assert_false(usage_of(1, 1).has_other_path);
	set_unresponsive(2, false);
	fixture_down(&fixture, 2, 2);
	fixture_turn(&fixture);
	assert_string_equal(fixture.actual.maps[1].table, "Af");
	assert_false(usage_of(1, 1).has_other_path);
	map.spec.has_standby = true;
	assert_int_equal(plane_kernel.map_publish(fixture.plane, &map, NULL), 0);
	assert_true(usage_of(1, 1).has_other_path);
	map.spec.has_standby = false;
	map.spec.has_reserve = true;
	assert_int_equal(plane_kernel.map_publish(fixture.plane, &map, NULL), 0);
	assert_true(usage_of(1, 1).has_other_path);
}

static void ignore_result(struct plane_command *command, const struct plane_result *result)
{
}

static bool is_command_sent(uint32_t session_id)
{
	static struct plane_command command = { .lun = 5, .done = ignore_result };

	command.session_id = session_id;
	fixture.sent_count = 0;
	plane_kernel.execute(fixture.plane, &command);
	fixture_turn(&fixture);
	return fixture.sent_count > 0;
}

static void drain_is_slow_only_if_it_would_hold_the_path(void **state)
{
	static const struct {
		bool is_unverified, map_writes, seems_idle, is_slow;
	} rows[] = {
		{ true, true, false, true },
		{ false, true, false, false },
		{ true, false, false, false },
		{ true, true, true, false },
	};
	struct plane_path both[2];
	const struct plane_map_config map = fixture_map(1, both, 2, 5);

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		both[0].slow_drain = rows[i].is_unverified;
		assert_int_equal(plane_kernel.map_publish(fixture.plane, &map, NULL), 0);
		fixture.disks[0].writes = fixture.disks[1].writes = rows[i].map_writes;
		fixture.disks[0].seems_idle = rows[i].seems_idle;
		assert_int_equal(usage_of(1, 1).has_slow_drain, rows[i].is_slow);
		assert_false(usage_of(2, 1).has_slow_drain);
	}
}

static void unreachable_session_delays_loads_and_gets_no_commands(void **state)
{
	set_liveness(1, ISCSI_LIVENESS_UNRESPONSIVE);
	assert_int_equal(fixture.blockage[1], PATH_UNRESPONSIVE);
	assert_false(fixture.actual.sessions[1].unreachable);

	set_liveness(1, ISCSI_LIVENESS_UNREACHABLE);
	assert_int_equal(fixture.blockage[1], PATH_IO_HELD);
	assert_true(fixture.actual.sessions[1].unreachable);
	assert_true(fixture.actual.sessions[1].reads_abandoned);
	assert_false(fixture.actual.sessions[2].reads_abandoned);
	assert_false(is_command_sent(1));

	set_liveness(1, ISCSI_LIVENESS_RESPONSIVE);
	assert_int_equal(fixture.blockage[1], PATH_NOT_BLOCKED);
	assert_false(fixture.actual.sessions[1].unreachable);
	assert_true(is_command_sent(1));
}

static void commands_count_as_slow_for_a_while_after_a_timeout(void **state)
{
	assert_false(usage_of(2, 1).has_slow_command);
	fixture_down_for(&fixture, 1, 1, PLANE_DOWN_TIMEOUT);
	assert_true(usage_of(2, 1).has_slow_command);
	assert_false(usage_of(2, UINT64_MAX - 1).has_slow_command);
}

static void unacked_io_is_held_until_writes_are_drained(void **state)
{
	uint64_t luns[2] = { 0 }, lun = 5;

	fixture.disks[0].writes = true;
	assert_int_equal(plane_kernel.session_unacked_luns(fixture.plane, 1, luns, 2), 0);
	fixture_down(&fixture, 1, 1);
	expect_table(1, "FA");
	expect_lost(1, 1);
	assert_state();
	assert_int_equal(plane_kernel.session_unacked_luns(fixture.plane, 1, luns, 2), 1);
	assert_int_equal(luns[0], 5);
	plane_kernel.session_drained(fixture.plane, 1, 1, &lun); /* other LUNs may not be drained */
	assert_state();
	plane_kernel.session_drained(fixture.plane, 1, 1, NULL);
	expect_released(1);
	assert_state();
	plane_kernel.session_drained(fixture.plane, 1, 1, NULL);
	assert_state();
}

static void hold_logs_each_decision_once_with_its_reason(void **state)
{
	take_log();
	fixture_run(&fixture, 11000); /* two checks for plain disks */
	assert_string_equal(take_log(), "");
	fixture.disks[0].writes = true;
	fixture_down(&fixture, 1, 1);
	assert_string_equal(
		take_log(),
		"kernel: session 1, nexus 1: up -> down: reset\n"
		"hold 1:5: the LUN needs a write drain: its map may have writes in flight\n"
		"hold 1: begin for the write drain\n");
	fixture_run(&fixture, 10000);
	assert_string_equal(take_log(),
			    "hold 1: extend by 26 s: the write drain is still running\n");
	plane_kernel.session_drained(fixture.plane, 1, 1, NULL);
	plane_kernel.session_drained(fixture.plane, 1, 1, NULL);
	assert_string_equal(take_log(),
			    "hold 1: end for the write drain: the manager has released the writes\n"
			    "hold 1: release the I/O to the maps\n");
}

#define MANY_DISKS (PLANE_UNACKED_LUNS_MAX + 2)

static void add_many_disks(void)
{
	for (size_t i = FIXTURE_DISKS - MANY_DISKS; i < FIXTURE_DISKS; i++) {
		fixture.disks[i] = fixture.disks[0];
		fixture.disks[i].disk.lun = 1000 + i;
		fixture.disks[i].disk.device = i + 1;
	}
}

static void only_luns_with_writes_are_reported_as_unacked(void **state)
{
	uint64_t luns[PLANE_UNACKED_LUNS_MAX] = { 0 };

	add_many_disks();
	fixture.disks[FIXTURE_DISKS - 1].writes = true;
	fixture_down(&fixture, 1, 1);
	assert_int_equal(plane_kernel.session_unacked_luns(fixture.plane, 1, luns,
							   PLANE_UNACKED_LUNS_MAX),
			 1);
	assert_int_equal(luns[0], 1000 + FIXTURE_DISKS - 1);
}

static void unacked_lun_list_is_truncated_at_the_limit(void **state)
{
	uint64_t luns[PLANE_UNACKED_LUNS_MAX] = { 0 };

	add_many_disks();
	for (size_t i = FIXTURE_DISKS - MANY_DISKS; i < FIXTURE_DISKS; i++)
		fixture.disks[i].writes = true;
	fixture_down(&fixture, 1, 1);
	assert_true(
		plane_kernel.session_unacked_luns(fixture.plane, 1, luns, PLANE_UNACKED_LUNS_MAX) >
		PLANE_UNACKED_LUNS_MAX);
	for (size_t i = 0; i < PLANE_UNACKED_LUNS_MAX; i++)
		assert_int_equal(luns[i], 1000 + FIXTURE_DISKS - MANY_DISKS + i);
}

static void unacked_reads_are_not_held(void **state)
{
	uint64_t lun;

	fixture_down(&fixture, 1, 1);
	expect_table(1, "FA");
	expect_lost(1, 0);
	expect_released(1);
	assert_state();
	assert_int_equal(plane_kernel.session_unacked_luns(fixture.plane, 1, &lun, 1), 0);
}

enum idle_obstacle {
	IDLE_CERTAIN,
	IDLE_SOCKET_OPEN,
	IDLE_EXPIRED_BEFORE,
	IDLE_PLAIN_DISK,
	IDLE_EXPIRED_SINCE,
	IDLE_DISK_DELETED,
	IDLE_NO_OTHER_PATH,
	IDLE_OTHER_NEXUS,
	IDLE_RELEASED,
};

/* Returns whether the manager learns that session 1 had no request, if its count is 0 after @ms. */
static bool reports_idle_lun(enum idle_obstacle obstacle, uint32_t ms)
{
	struct fixture_disk *disk = &fixture.disks[0];

	fixture.lacks_sockets = obstacle == IDLE_SOCKET_OPEN;
	disk->offline = obstacle == IDLE_EXPIRED_BEFORE;
	if (obstacle == IDLE_PLAIN_DISK) {
		fixture_disk(&fixture, 2, 1, 6, SECTORS);
		fixture.disks[2].has_other_user = true;
	}
	disk->writes = true;
	fixture_down_for(&fixture, 1, 1, PLANE_DOWN_TIMEOUT);
	fixture_run(&fixture, ms);
	disk->offline = obstacle == IDLE_EXPIRED_SINCE;
	disk->there = obstacle != IDLE_DISK_DELETED;
	disk->stalled = obstacle == IDLE_NO_OTHER_PATH;
	if (obstacle == IDLE_RELEASED)
		plane_kernel.session_drained(fixture.plane, 1, 1, NULL);
	if (disk->idle_check != 0)
		fixture.maps_events->path_idle(fixture.owner, 1,
					       disk->idle_check + (obstacle == IDLE_OTHER_NEXUS),
					       5);
	return fixture.actual.sessions[1].idle_lun == 5;
}

static void idle_path_is_reported_only_if_its_count_is_evidence(void **state)
{
	static const struct {
		enum idle_obstacle obstacle;
		uint32_t ms;
		bool is_reported;
	} rows[] = {
		{ IDLE_CERTAIN, 1, true },         { IDLE_CERTAIN, 999, true },
		{ IDLE_CERTAIN, 1000, false },     { IDLE_SOCKET_OPEN, 1, false },
		{ IDLE_EXPIRED_BEFORE, 1, false }, { IDLE_PLAIN_DISK, 1, false },
		{ IDLE_EXPIRED_SINCE, 1, false },  { IDLE_DISK_DELETED, 1, false },
		{ IDLE_NO_OTHER_PATH, 1, false },  { IDLE_OTHER_NEXUS, 1, false },
		{ IDLE_RELEASED, 1, false },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		tear_down(state);
		set_up_map(state);
		if (reports_idle_lun(rows[i].obstacle, rows[i].ms) != rows[i].is_reported)
			fail_msg("row %zu", i);
	}
}

static void io_hold_is_extended_before_it_expires(void **state)
{
	lose_writes();
	fixture_run(&fixture, 4499);
	assert_state();
	fixture_run(&fixture, 1);
	expect_held(1, 30 - 4); /* limited, because the daemon may exit */
	assert_state();
	fixture_run(&fixture, 24500);
	expect_held(1, 60 - 29);
	assert_state();
}

static void io_hold_that_expires_while_the_daemon_is_stalled_is_reported(void **state)
{
	lose_writes();
	usleep(18000000);
	fixture_turn(&fixture);
	fixture_run(&fixture, 100);
	assert_int_equal(fixture.actual.sessions[1].hold_error, 0);
	usleep(14000000);
	fixture_turn(&fixture);
	fixture_run(&fixture, 100);
	assert_int_equal(fixture.actual.sessions[1].hold_error, -ETIME);
}

static void iser_keeps_a_short_timeout_because_it_cannot_be_ended(void **state)
{
	fixture.is_iser = true;
	fixture_run(&fixture, 5100);
	expect_session(1)->recovery_timeout_s = expect_session(2)->recovery_timeout_s = 6;
	assert_state();
}

static void slow_ordered_read_throttles_other_paths(void **state)
{
	lose_writes();
	plane_kernel.session_barrier(fixture.plane, 1, 5, true);
	fixture_run(&fixture, 999);
	assert_state();
	fixture_run(&fixture, 1);
	expect_lun(2, 5)->throttled = true;
	assert_state();
	plane_kernel.session_drained(fixture.plane, 1, 1, NULL);
	expect_lun(2, 5)->throttled = false;
	expect_released(1);
	assert_state();
}

static void drain_of_one_lun_keeps_other_lun_throttled(void **state)
{
	uint64_t lun = 5;

	lose_writes();
	plane_kernel.session_barrier(fixture.plane, 1, 5, true);
	plane_kernel.session_barrier(fixture.plane, 1, 6, true);
	fixture_run(&fixture, 1200);
	expect_lun(2, 5)->throttled = expect_lun(2, 6)->throttled = true;
	assert_state();
	plane_kernel.session_drained(fixture.plane, 1, 1, &lun);
	expect_lun(2, 5)->throttled = false;
	assert_state();
	fixture.actual.sessions[2].luns[6].throttled = false; /* as on a path that was just added */
	fixture_run(&fixture, 1000);
	assert_state();
	plane_kernel.session_barrier(fixture.plane, 1, 6, false);
	expect_lun(2, 6)->throttled = false;
	assert_state();
}

/* The kernel would keep the reduced queue depth, and the daemon may not restart soon. */
static void daemon_exit_restores_queue_depth(void **state)
{
	lose_writes();
	plane_kernel.session_barrier(fixture.plane, 1, 5, true);
	fixture_run(&fixture, 1200);
	expect_lun(2, 5)->throttled = true;
	assert_state();
	fixture_stop(&fixture);
	expect_lun(2, 5)->throttled = false;
	assert_state();
	fixture_start(&fixture, false);
}

static void failure_to_hold_unacked_io_is_reported(void **state)
{
	const struct fault fault = { .code = -EMFILE, .text = "no socket" };

	fixture.sessions_events->hold_failed(fixture.owner, 1,
					     &fault); /* no I/O is unacknowledged yet */
	assert_state();
	lose_writes();
	fixture.sessions_events->hold_failed(fixture.owner, 1, &fault);
	expect_session(1)->hold_error = -EMFILE;
	assert_state();
}

static void slow_ordered_read_throttles_paths_without_map(void **state)
{
	fixture_up(&fixture, 1, 1);
	fixture_up(&fixture, 2, 2);
	fixture_disk(&fixture, 0, 1, 5, SECTORS);
	fixture.disks[0].has_other_user = true;
	fixture_accept_state(&fixture);
	fixture_down(&fixture, 1, 1);
	plane_kernel.session_barrier(fixture.plane, 1, 5, true);
	fixture_run(&fixture, 1200);
	expect_lost(1, 1);
	expect_lun(2, 5)->throttled = true;
	assert_state();
}

static void held_io_is_released_before_kernel_login(void **state)
{
	const struct plane_login_events none = { 0 };
	struct fault fault = { 0 };

	lose_writes();
	assert_int_equal(plane_kernel.host->login_open(fixture.plane, 1, -1, &none, NULL, &fault),
			 0);
	expect_released(1);
	expect_session(1)->login_open = true;
	assert_state();
}

static void path_of_a_previous_nexus_is_not_usable(void **state)
{
	fixture_down(&fixture, 1, 1);
	fixture_up(&fixture, 1, 3);
	publish(1, 2);
	expect_table(1, "FA");
	assert_state();
	paths[0].nexus = 3;
	publish(1, 2);
	expect_table(1, "AA");
	assert_state();
}

static void blocked_map_fails_all_paths_and_does_not_queue(void **state)
{
	struct plane_map_config config = fixture_map(1, paths, 2, 5);

	config.spec.no_path = PLANE_NO_PATH_QUEUE;
	config.spec.blocked = true;
	assert_int_equal(plane_kernel.map_publish(fixture.plane, &config, NULL), 0);
	expect_table(1, "FF");
	assert_state();
	assert_int_equal(fixture.given[1].spec.no_path, PLANE_NO_PATH_FAIL);
	fixture_down(&fixture, 1, 1);
	fixture_up(&fixture, 1, 3);
	paths[0].nexus = 3;
	assert_int_equal(plane_kernel.map_publish(fixture.plane, &config, NULL), 0);
	expect_table(1, "FF"); /* also applies to a recovered path */
	assert_state();
	config.spec.blocked = false;
	assert_int_equal(plane_kernel.map_publish(fixture.plane, &config, NULL), 0);
	expect_table(1, "AA");
	assert_state();
	assert_int_equal(fixture.given[1].spec.no_path, PLANE_NO_PATH_QUEUE);
}

/* I/O to a session without a connection can only fail. During a login it may still succeed. */
static void path_is_unavailable_unless_login_is_in_progress(void **state)
{
	const struct plane_login_events none = { 0 };
	struct fault fault = { 0 };

	fixture_down(&fixture, 1, 1);
	fixture_accept_state(&fixture);
	publish(1, 2);
	expect_table(1, "fA");
	assert_state();
	assert_int_equal(plane_kernel.host->login_open(fixture.plane, 1, -1, &none, NULL, &fault),
			 0);
	publish(1, 2);
	expect_session(1)->login_open = true;
	expect_table(1, "FA");
	assert_state();
	plane_kernel.host->login_close(fixture.plane, 1);
	publish(1, 2);
	expect_session(1)->login_open = false;
	expect_table(1, "fA");
	assert_state();
	assert_int_equal(plane_kernel.host->login_open(fixture.plane, 1, -1, &none, NULL, &fault),
			 0);
	fixture_attach(&fixture, 1, 3);
	plane_kernel.host->login_close(fixture.plane, 1);
	publish(1, 2);
	expect_session(1)->phase = PHASE_ATTACHED;
	expect_table(1, "FA");
	assert_state();
}

static void removing_last_disk_publishes_empty_table(void **state)
{
	fixture.disks[0].there = false;
	fixture.disks_events->removed(fixture.owner, &fixture.disks[0].disk);
	fixture_turn(&fixture);
	expect_lun(1, 5)->removed = true;
	expect_table(1, "A");
	expect_unmapped(1);
	assert_state();
	fixture.disks[1].there = false;
	fixture.disks_events->removed(fixture.owner, &fixture.disks[1].disk);
	fixture_turn(&fixture);
	expect_lun(2, 5)->removed = true;
	expect_table(1, "none");
	expect_unmapped(2);
	assert_state();
}

static void overdue_command_triggers_command_window_check(void **state)
{
	fixture.disks_events->overdue(fixture.owner, &fixture.disks[0].disk.port, 30000);
	expect_session(1)->overdue_ms = 30000;
	assert_state();
}

static void map_is_resized_after_all_disks_are_rescanned(void **state)
{
	struct plane_map_config config = fixture_map(1, paths, 2, 5);

	config.spec.lun.capacity_blocks = 200;
	assert_int_equal(plane_kernel.map_publish(fixture.plane, &config, NULL), 0);
	assert_int_equal(fixture.given[1].size_sectors, SECTORS);
	expect_lun(1, 5)->rescans = expect_lun(2, 5)->rescans = 1;
	assert_state();
	fixture_disk(&fixture, 0, 1, 5, 2 * SECTORS);
	assert_int_equal(fixture.given[1].size_sectors, SECTORS);
	assert_state();
	fixture_disk(&fixture, 1, 2, 5, 2 * SECTORS);
	assert_int_equal(fixture.given[1].size_sectors, 2 * SECTORS);
	assert_state();
}

/* A port in standby state need not report the capacity. */
static void disk_with_wrong_size_is_rescanned_when_reenabled(void **state)
{
	struct plane_map_config config = fixture_map(1, paths, 2, 5);

	fixture_disk(&fixture, 1, 2, 5, 0);
	expect_lun(2, 5)->rescans = 1;
	expect_table(1, "A");
	expect_unmapped(2);
	assert_state();
	paths[1].reinstate_seq++;
	assert_int_equal(plane_kernel.map_publish(fixture.plane, &config, NULL), 0);
	expect_lun(2, 5)->rescans = 2;
	assert_state();
	assert_int_equal(plane_kernel.map_publish(fixture.plane, &config, NULL), 0);
	assert_state();
}

static void disk_is_rescanned_after_port_group_switch(void **state)
{
	struct plane_map_config config = fixture_map(1, paths, 2, 5);
	struct plane_command order = command(2, 5);

	order.cdb[0] = SCSI_MAINTENANCE_OUT;
	plane_kernel.execute(fixture.plane, &order);
	assert_int_equal(plane_kernel.map_publish(fixture.plane, &config, NULL), 0);
	expect_lun(2, 5)->commands = 1;
	assert_state();
	paths[0].reinstate_seq++;
	paths[1].reinstate_seq++;
	assert_int_equal(plane_kernel.map_publish(fixture.plane, &config, NULL), 0);
	expect_lun(2, 5)->rescans = 1;
	assert_state();
	paths[1].reinstate_seq++;
	assert_int_equal(plane_kernel.map_publish(fixture.plane, &config, NULL), 0);
	assert_state();
}

static void publish_failure_is_reported(void **state)
{
	struct fault fault = { 0 };
	struct plane_map_config config = fixture_map(1, paths, 2, 5);

	fixture.refusal = -EINVAL;
	assert_int_equal(plane_kernel.map_publish(fixture.plane, &config, &fault), -EINVAL);
	assert_state();
	fixture_disk(&fixture, 0, 1, 5, SECTORS);
	expect_map(1)->load_error = -EINVAL;
	assert_state();
	fixture.refusal = 0;
	config.spec.lun.block_size = 520;
	assert_int_equal(plane_kernel.map_publish(fixture.plane, &config, &fault), -EINVAL);
	config.spec.lun.block_size = 512;
	config.spec.lun.capacity_blocks = UINT64_MAX;
	assert_int_equal(plane_kernel.map_publish(fixture.plane, &config, &fault), -EINVAL);
	config.spec.lun.capacity_blocks = 1;
	config.path_count = POLICY_PATHS_MAX + 1;
	assert_int_equal(plane_kernel.map_publish(fixture.plane, &config, &fault), -EINVAL);
}

/* ---- failures ---- */

static void path_failed_by_kernel_is_reported_once(void **state)
{
	fixture.maps_events->path_failed(fixture.owner, 1, 11);
	expect_path_failure(1, 11, 1);
	assert_state();
	assert_int_equal(fixture.rule->action, DSM_ACTION_FAIL_PATH);
	fixture.maps_events->path_failed(fixture.owner, 1, 11);
	fixture.maps_events->path_failed(fixture.owner, 1, 99);
	fixture.maps_events->path_failed(fixture.owner, 3, 11);
	assert_state();
	paths[0].reinstate_seq++;
	publish(1, 2);
	assert_int_equal(fixture.given[1].paths[0].history.reinstate_seq, 2);
	assert_state();
	fixture.maps_events->path_failed(fixture.owner, 1, 11);
	expect_path_failure(1, 11, 1);
	assert_state();
}

static void path_failure_after_session_loss_is_not_reported(void **state)
{
	fixture_down(&fixture, 1, 1);
	expect_table(1, "FA");
	expect_lost(1, 0);
	expect_released(1);
	assert_state();
	fixture.maps_events->path_failed(fixture.owner, 1, 11);
	assert_state();
}

static void an_offline_device_fails_its_path(void **state)
{
	fixture.disks[1].disk.state = DISK_OFFLINE;
	fixture.disks_events->changed(fixture.owner, &fixture.disks[1].disk);
	expect_table(1, "AF");
	expect_path_failure(1, 12, 2);
	assert_state();
	fixture.disks_events->changed(fixture.owner, &fixture.disks[1].disk);
	assert_state();
}

/* The data plane can rebuild the table before the manager has published the failure. */
static void offline_path_stays_failed_until_it_is_verified(void **state)
{
	an_offline_device_fails_its_path(state);
	publish(1, 2);
	assert_false(fixture.given_paths[1][1].usable);
	fixture.disks[1].disk.state = DISK_RUNNING;
	paths[1].reinstate_seq++;
	publish(1, 2);
	assert_true(fixture.given_paths[1][1].usable);
}

static void unit_attention_is_reported_while_session_is_up(void **state)
{
	fixture.disks_events->attention(fixture.owner, &fixture.disks[1].disk, 0x2a, 0x09);
	expect_lun(2, 5)->attention = 0x2a09;
	assert_state();
	fixture_down(&fixture, 2, 2);
	fixture.actual.sessions[2].luns[5].attention = 0;
	fixture_accept_state(&fixture);
	fixture.disks_events->attention(fixture.owner, &fixture.disks[1].disk, 0x2a, 0x09);
	assert_state();
}

/* Both sessions belong to the same target. */
static void repeated_lun_change_starts_no_new_revalidation(void **state)
{
	fixture.disks_events->attention(fixture.owner, &fixture.disks[1].disk, 0x3f, 0x0e);
	fixture_accept_state(&fixture);
	fixture.disks_events->attention(fixture.owner, &fixture.disks[0].disk, 0x3f, 0x0e);
	assert_int_equal(fixture.lun_change_reports, 2);
	fixture_run(&fixture, 2500);
	fixture_turn(&fixture);
	expect_lun(1, 5)->attention = 0x3f0e;
	assert_state();
	fixture.disks_events->attention(fixture.owner, &fixture.disks[0].disk, 0x3f, 0x0e);
	expect_session(1)->revalidation_seq = 2;
	assert_state();
}

static void repeated_identity_change_is_reported_once_after_delay(void **state)
{
	fixture.disks_events->attention(fixture.owner, &fixture.disks[1].disk, 0x3f, 0x03);
	expect_session(2)->revalidation_seq = 1;
	expect_lun(2, 5)->attention = 0x3f03;
	assert_state();
	assert_int_equal(fixture.seq_at_attention, 1);
	fixture.disks_events->attention(fixture.owner, &fixture.disks[0].disk, 0x3f, 0x03);
	fixture_turn(&fixture);
	expect_lun(1, 5)->attention = 0x3f03;
	assert_state();
	fixture_run(&fixture, 2500);
	fixture_turn(&fixture);
	expect_session(1)->revalidation_seq = 2;
	assert_state();
	fixture_run(&fixture, 2500);
	fixture_turn(&fixture);
	assert_state();
}

static void lun_change_delay_is_per_target(void **state)
{
	const struct disk *other = &fixture.disks[2].disk;

	fixture_up(&fixture, 3, 3);
	fixture_disk(&fixture, 2, 3, 0, SECTORS);
	fixture.disks_events->attention(fixture.owner, &fixture.disks[1].disk, 0x3f, 0x03);
	fixture.disks_events->attention(fixture.owner, &fixture.disks[1].disk, 0x3f, 0x03);
	fixture_run(&fixture, 1500);
	fixture.disks_events->attention(fixture.owner, other, 0x3f, 0x03);
	fixture.disks_events->attention(fixture.owner, other, 0x3f, 0x03);
	fixture_accept_state(&fixture);
	fixture_run(&fixture, 1000);
	expect_session(2)->revalidation_seq = 3;
	assert_state();
}

static void new_luns_are_reported_for_their_session(void **state)
{
	fixture.disks_events->luns_changed(fixture.owner, &fixture.disks[0].disk.port);
	expect_session(1)->lun_changes = 1;
	assert_state();
}

/* ---- logout and removal ---- */

static void final_logout_waits_until_maps_release_disks(void **state)
{
	fixture.disks[0].in_use = true;
	plane_kernel.host->session_discard(fixture.plane, 1);
	plane_kernel.session_logout(fixture.plane, 1, 5000);
	fixture_run(&fixture, 20);
	expect_table(1, "FA");
	assert_state();
	fixture.disks[0].in_use = false;
	fixture_run(&fixture, 20);
	expect_session(1)->phase = PHASE_FINAL_LOGOUT;
	assert_state();
	fixture_down_for(&fixture, 1, 1, PLANE_DOWN_LOGOUT);
	expect_disconnected(1);
	expect_released(1);
	expect_session(1)->logouts = 1;
	assert_state();
	plane_kernel.host->session_discard(fixture.plane, 1); /* the manager releases the session */
	fixture_run(&fixture, 20);
	assert_state(); /* the logout is already destroying it */
	fixture_gone(&fixture, 1);
	fixture_run(&fixture, 20);
	expect_gone(1);
	expect_table(1, "A");
	assert_state();
}

static void disk_is_opened_only_if_no_user_is_known(void **state)
{
	const uint64_t lun = 5, other = 6;
	struct fault fault = { 0 };

	fixture_disk(&fixture, 2, 1, other, SECTORS);
	fixture_accept_state(&fixture);
	fixture.disks[0].in_use = true;
	assert_int_equal(plane_kernel.host->check_disks(fixture.plane, 1, &lun, 1, &fault), 0);
	assert_state();
	fixture.disks[0].in_use = false;
	fixture.disks[0].opens = -EAGAIN;
	assert_int_equal(plane_kernel.host->check_disks(fixture.plane, 1, NULL, 1, &fault),
			 -EAGAIN);
	expect_lun(1, 5)->opened = expect_lun(1, 6)->opened = true;
	assert_state();
	fixture.disks[2].opens = -EBUSY;
	assert_int_equal(plane_kernel.host->check_disks(fixture.plane, 1, NULL, 1, &fault), -EBUSY);
	assert_non_null(strstr(fault.text, "is opened exclusively"));
	fixture.disks[0].has_other_user = true;
	assert_int_equal(plane_kernel.host->check_disks(fixture.plane, 1, NULL, 1, &fault), -EBUSY);
	assert_string_equal(fault.text, "mounted");
	assert_int_equal(plane_kernel.host->check_disks(fixture.plane, 2, NULL, 1, &fault), 0);
}

static void logout_proceeds_after_drain_timeout(void **state)
{
	fixture.disks[0].in_use = true;
	plane_kernel.host->session_discard(fixture.plane, 1);
	plane_kernel.session_logout(fixture.plane, 1, 10);
	fixture_run(&fixture, 50);
	expect_table(1, "FA");
	expect_session(1)->phase = PHASE_FINAL_LOGOUT;
	assert_state();
}

static void temporary_logout_keeps_the_disks(void **state)
{
	fixture.disks[0].in_use = true;
	plane_kernel.session_logout(fixture.plane, 1, 5000);
	fixture_run(&fixture, 20);
	expect_table(1, "FA");
	expect_session(1)->phase = PHASE_LOGOUT;
	assert_state();
}

static void connection_loss_cancels_pending_logout(void **state)
{
	fixture.disks[0].in_use = true;
	plane_kernel.session_logout(fixture.plane, 1, 5000);
	fixture_down(&fixture, 1, 1);
	fixture_run(&fixture, 20);
	expect_table(1, "FA");
	expect_lost(1, 0);
	expect_released(1);
	assert_state();
}

static void session_lost_during_final_logout_is_destroyed(void **state)
{
	fixture.disks[0].in_use = true;
	plane_kernel.host->session_discard(fixture.plane, 1);
	plane_kernel.session_logout(fixture.plane, 1, 5000);
	fixture_down(&fixture, 1, 1);
	fixture_run(&fixture, 20);
	expect_table(1, "FA");
	expect_lost(1, 0);
	expect_released(1);
	assert_state();
	fixture.disks[0].in_use = false;
	fixture_run(&fixture, 20);
	expect_session(1)->phase = PHASE_DESTROYING;
	assert_state();
}

static void a_session_is_not_destroyed_while_its_io_is_held(void **state)
{
	lose_writes();
	plane_kernel.host->session_discard(fixture.plane, 1);
	fixture_run(&fixture, 5200);
	expect_held(1, 30 - 4);
	assert_state();
	plane_kernel.session_drained(fixture.plane, 1, 1, NULL);
	fixture_run(&fixture, 20);
	expect_released(1);
	expect_table(1, "fA");
	expect_session(1)->phase = PHASE_DESTROYING;
	assert_state();
}

/* The I/O may be held for minutes. */
static void session_is_not_polled_while_its_io_is_held(void **state)
{
	fixture.disks[0].writes = true;
	fixture_down(&fixture, 1, 1);
	plane_kernel.host->session_discard(fixture.plane, 1);
	fixture_run(&fixture, 20);
	assert_int_equal(sd_event_run(fixture.event, 100000), 0);
	/* Another program destroys the session, including the held I/O. */
	fixture_gone(&fixture, 1);
	fixture_run(&fixture, 20);
	assert_int_equal(plane_kernel.session_stats(fixture.plane, 1,
						    &(struct plane_session_stats){ 0 }),
			 false);
}

static void logout_with_writes_in_flight_requires_drain(void **state)
{
	uint64_t lun;

	fixture.disks[0].writes = true;
	plane_kernel.host->session_discard(fixture.plane, 1);
	plane_kernel.session_logout(fixture.plane, 1, 0);
	fixture_run(&fixture, 20);
	assert_int_equal(fixture.actual.sessions[1].phase, PHASE_FINAL_LOGOUT);
	fixture_down_for(&fixture, 1, 1, PLANE_DOWN_DROPPED);
	fixture_run(&fixture, 20);
	expect_table(1, "FA");
	expect_lost(1, 1);
	assert_state();
	assert_int_equal(plane_kernel.session_unacked_luns(fixture.plane, 1, &lun, 1), 1);
	plane_kernel.session_drained(fixture.plane, 1, 1, NULL);
	fixture_run(&fixture, 20);
	expect_released(1);
	expect_table(1, "fA");
	expect_session(1)->phase = PHASE_DESTROYING;
	assert_state();
}

static void discarding_a_lost_session_destroys_it(void **state)
{
	fixture_down(&fixture, 1, 1);
	fixture_accept_state(&fixture);
	plane_kernel.host->session_discard(fixture.plane, 1);
	fixture_run(&fixture, 20);
	expect_session(1)->phase = PHASE_DESTROYING;
	assert_state();
	fixture_gone(&fixture, 1);
	fixture_turn(&fixture);
	expect_gone(1);
	expect_table(1, "A");
	assert_state();
	fixture_attach(&fixture, 1, 9); /* the session id is free again */
}

static void externally_destroyed_session_is_reported_lost(void **state)
{
	fixture_gone(&fixture, 1);
	expect_gone(1);
	expect_table(1, "FA");
	expect_session(1)->losses = 1;
	assert_state();
}

static void lun_is_deleted_after_maps_release_its_disk(void **state)
{
	struct plane_command next = command(1, 5), other = command(1, 6);
	const size_t luns = plane_kernel.host->nexus_luns(fixture.plane, 1, (uint64_t[8]){ 0 }, 8);

	fixture.disks[0].in_use = true;
	plane_kernel.host->lun_delete(fixture.plane, 1, 5);
	assert_int_equal(plane_kernel.host->nexus_luns(fixture.plane, 1, (uint64_t[8]){ 0 }, 8),
			 luns - 1);
	plane_kernel.execute(fixture.plane, &next);
	plane_kernel.execute(fixture.plane, &other);
	fixture_run(&fixture, 20);
	expect_lun(1, 6)->commands = 1;
	assert_state();
	fixture.disks[0].in_use = false;
	fixture_run(&fixture, 20);
	expect_lun(1, 5)->deleted = true;
	expect_lun(1, 5)->commands = 1;
	assert_state();
}

static void map_is_reported_gone_when_removal_completes(void **state)
{
	plane_kernel.map_remove(fixture.plane, 1, false);
	fixture_turn(&fixture);
	expect_map(1)->removal = REMOVAL_REQUESTED;
	expect_table(1, "");
	assert_state();
	fixture_disk(&fixture, 0, 1, 5, SECTORS);
	assert_state();
	fixture_removed(&fixture, 1);
	expect_unmapped(1);
	expect_unmapped(2);
	expect_map(1)->removed = true;
	assert_state();
}

static void failed_map_removal_republishes_the_table(void **state)
{
	const struct fault fault = { .code = -EBUSY, .text = "in use" };

	plane_kernel.map_remove(fixture.plane, 1, false);
	assert_string_equal(fixture.actual.maps[1].table, "");
	fixture_remove_failed(&fixture, 1, &fault);
	fixture_turn(&fixture);
	expect_map(1)->remove_error = -EBUSY;
	expect_table(1, "AA");
	assert_state();
}

static void map_without_dm_device_is_removed_immediately(void **state)
{
	fixture_map(2, paths, 2, 6);
	publish(2, 2);
	plane_kernel.map_remove(fixture.plane, 2, false);
	assert_state();
	fixture_turn(&fixture);
	expect_map(2)->removed = true;
	assert_state();
}

static void map_events_and_queries_are_forwarded(void **state)
{
	struct dm_map *map = dm_map_by_id(fixture.maps, 1);
	uint32_t sid;
	char name[32], serial[264], found[PLANE_NAME_MAX];

	map->outage.no_path = map->callbacks.no_path = true;
	callbacks_schedule(map);
	fixture_turn(&fixture);
	expect_map(1)->no_path = true;
	assert_state();
	map->outage.no_path = false;
	map->kernel.users = 4;
	map->kernel.other_user = strdup("mounted");
	map->callbacks.no_path = map->callbacks.expired = map->callbacks.users = true;
	map->callbacks.shared = map->callbacks.load_failed = true;
	map->callbacks.outside = PLANE_OUTSIDE_REMOVED;
	map->callbacks.error.code = -EBUSY;
	callbacks_schedule(map);
	fixture_turn(&fixture);
	expect_map(1)->no_path = false;
	expect_map(1)->expired = true;
	expect_map(1)->clients = 4;
	expect_map(1)->load_error = expect_map(1)->shared_error = -EBUSY;
	expect_map(1)->vanished = true;
	assert_state();
	plane_kernel.host->map_expect(fixture.plane, "other", PLANE_NO_PATH_TIMEOUT, 3000);
	plane_kernel.host->map_refresh_clients(fixture.plane, 1);
	expected->found_map_timeout_ms = 3000;
	expect_map(1)->user_checks = 1;
	assert_state();
	assert_int_equal(fixture.checked_others, 0);
	assert_true(plane_kernel.host->map_found(fixture.plane, "somebody", found));
	assert_string_equal(found, "mpatha");
	assert_false(plane_kernel.host->map_found(fixture.plane, "nobody", found));
	plane_kernel.host->lun_map_wwid(fixture.plane, 2, 5, found);
	assert_string_equal(found, "somebody");
	plane_kernel.host->lun_map_wwid(fixture.plane, 2, 6, found);
	assert_string_equal(found, "");
	plane_kernel.host->map_device(fixture.plane, 1, name);
	assert_string_equal(name, "dm-1");
	plane_kernel.host->lun_device_name(fixture.plane, 2, 5, name);
	assert_string_equal(name, "sdb");
	plane_kernel.host->lun_device_name(fixture.plane, 2, 6, name);
	assert_string_equal(name, "");
	plane_kernel.host->session_device(fixture.plane, 2, name);
	assert_string_equal(name, "host102");
	plane_kernel.host->session_device(fixture.plane, 3, name);
	assert_string_equal(name, "");
	assert_true(plane_kernel.host->session_sid(fixture.plane, 2, &sid));
	assert_int_equal(sid, 42);
	assert_false(plane_kernel.host->session_sid(fixture.plane, 3, &sid));
	plane_kernel.host->lun_udev_serial(fixture.plane, 1, 5, serial);
	assert_string_equal(serial, "serial of 101:5");
}

static void new_timeouts_are_applied_to_disks(void **state)
{
	const struct plane_session_timers timers = { .command_timeout_ms = 12001,
						     .sets_disk_timeout = true,
						     .abort_timeout_ms = 1000 };

	plane_kernel.session_retime(fixture.plane, 1, &timers);
	expect_session(1)->command_s = 13;
	expect_session(1)->recover_s = 2;
	expect_session(1)->command_timeout_ms = 12001;
	assert_state();
}

static void session_stats_include_the_nexus_number(void **state)
{
	struct plane_session_stats stats;

	assert_false(plane_kernel.session_stats(fixture.plane, 3, &stats));
	assert_true(plane_kernel.session_stats(fixture.plane, 2, &stats));
	assert_int_equal(stats.nexus, 2);
	assert_int_equal(stats.pings, 7);
	fixture_down(&fixture, 2, 2);
	assert_true(plane_kernel.session_stats(fixture.plane, 2, &stats));
	assert_int_equal(stats.nexus, 0);
}

/* ---- adoption ---- */

static int set_up_found(void **state)
{
	memset(&fixture, 0, sizeof(fixture));
	completions = 0;
	fixture_start(&fixture, true);
	fixture.found[0] = (struct plane_found){
		.key = 1, .kind = PLANE_FOUND_ISCSI, .owned = true, .running = true, .name = "first"
	};
	fixture.found[1] =
		(struct plane_found){ .key = 2, .kind = PLANE_FOUND_ISCSI, .name = "second" };
	fixture.found_count = 2;
	fixture.target =
		(struct disk_target){ .port.host = 103, .transport = "fc", .name = "third" };
	fixture.has_target = true;
	return 0;
}

static int adopt(uint32_t session_id, uint32_t nexus, uint32_t key)
{
	const struct plane_session_config config = {
		.session_id = session_id,
		.nexus = nexus,
		.timers = { .command_timeout_ms = 30000, .abort_timeout_ms = 5000 },
	};
	struct fault fault = { 0 };

	return plane_kernel.host->nexus_adopt(fixture.plane, &config, key, &fault);
}

static void expect_adopted(uint32_t id, uint32_t key, enum fixture_phase phase)
{
	expect_session(id)->adopted_key = key;
	expect_session(id)->phase = phase;
}

static void assert_found(size_t index, const char *name, bool owned)
{
	assert_string_equal(fixture.nexuses[index].name, name);
	assert_int_equal(fixture.nexuses[index].owned, owned);
}

static void found_sessions_and_ports_have_unique_keys(void **state)
{
	fixture_find(&fixture);
	assert_int_equal(fixture.actual.found_nexuses, 3);
	assert_found(0, "first", true);
	assert_found(1, "second", false);
	assert_found(2, "third", false);
	assert_int_not_equal(fixture.nexuses[0].key, fixture.nexuses[1].key);
	assert_int_not_equal(fixture.nexuses[1].key, fixture.nexuses[2].key);
	assert_int_not_equal(fixture.nexuses[0].key, fixture.nexuses[2].key);
	assert_int_equal(adopt(1, 1, 0), -ENOENT);
	assert_int_equal(adopt(1, 1, 99), -ENOENT);
}

static void sessions_of_running_iscsid_are_not_adopted(void **state)
{
	fixture_stop(&fixture);
	fixture.iscsid = true;
	fixture_start(&fixture, false);
	fixture_find(&fixture);
	assert_int_equal(fixture.actual.found_nexuses, 1);
	assert_found(0, "first", true);
}

static void a_running_session_is_adopted_without_a_login(void **state)
{
	struct plane_command waiting = command(1, 5);

	fixture_find(&fixture);
	assert_int_equal(adopt(1, 1, fixture.nexuses[0].key), 0);
	plane_kernel.execute(fixture.plane, &waiting);
	expect_adopted(1, 1, PHASE_ATTACHED);
	expect_session(1)->claimed = true;
	assert_state();
	assert_int_equal(adopt(1, 2, fixture.nexuses[1].key), -EBUSY);
	fixture_attached(&fixture, 1, 1);
	expect_up(1);
	expect_lun(1, 5)->commands = 1;
	assert_state();
	plane_kernel.host->adoption_end(fixture.plane);
	expected->found_maps_released = true;
	assert_state();
}

/* The session may have lost commands while no daemon ran, or just before the last one exited. */
static void adoption_reallocates_requests_of_mapped_disks(void **state)
{
	fixture_find(&fixture);
	fixture_disk(&fixture, 0, 1, 5, SECTORS);
	fixture.given_paths[0][0].device = fixture.disks[0].disk.device;
	fixture.given[0].path_count = 1;
	fixture_accept_state(&fixture);
	assert_int_equal(adopt(1, 1, fixture.nexuses[0].key), 0);
	expect_adopted(1, 1, PHASE_ATTACHED);
	expect_session(1)->claimed = true;
	expect_mapped(1);
	expect_session(1)->reallocated = true;
	assert_state();
}

static void adopted_disconnected_session_keeps_its_disks(void **state)
{
	fixture_find(&fixture);
	assert_int_equal(adopt(1, 1, fixture.nexuses[1].key), 0);
	fixture_disk(&fixture, 0, 1, 5, SECTORS);
	fixture_map(1, paths, 1, 5);
	fixture.actual.sessions[1].luns[5].throttled = true; /* by the previous daemon */
	fixture_accept_state(&fixture);
	publish(1, 1);
	expect_table(1, "f");
	expect_mapped(1);
	assert_state();
	fixture_attach(&fixture, 1, 2);
	fixture_attached(&fixture, 1, 2);
	fixture_turn(&fixture);
	expect_up(1);
	expect_lun(1, 5)->throttled = false;
	expect_table(1, "F");
	assert_state();
}

/* Writes that dm-multipath has queued or failed are not counted as in flight. */
static void a_failed_session_is_drained_after_adoption_if_its_map_has_no_path(void **state)
{
	uint64_t lun = 0;

	fixture_find(&fixture);
	fixture_disk(&fixture, 0, 1, 5, SECTORS);
	fixture.disks[0].stalled = true;
	fixture.given_paths[0][0].device = fixture.disks[0].disk.device;
	fixture.given[0].path_count = 1;
	assert_int_equal(adopt(1, 1, fixture.nexuses[1].key), 0);
	assert_true(plane_kernel.host->lun_stalled(fixture.plane, 1, 5));
	assert_int_equal(plane_kernel.session_unacked_luns(fixture.plane, 1, &lun, 1), 1);
	assert_int_equal(lun, 5);
}

static void directly_used_disk_is_not_claimed(void **state)
{
	fixture_find(&fixture);
	fixture_disk(&fixture, 0, 1, 5, SECTORS);
	fixture.disks[0].has_other_user = true;
	fixture_accept_state(&fixture);
	assert_int_equal(adopt(1, 1, fixture.nexuses[1].key), 0);
	expect_adopted(1, 2, PHASE_WAITING);
	assert_state();
	fixture_map(1, paths, 1, 5);
	publish(1, 1);
	expect_table(1, "f");
	assert_state();
	/* An earlier disk with the same SCSI address may have been claimed. */
	fixture.actual.sessions[1].luns[5].claimed = true;
	fixture.maps_events->load_failed(fixture.owner, 1, &(struct fault){ .code = -EBUSY });
	expect_map(1)->load_error = -EBUSY;
	assert_state();
	fixture.disks[0].has_other_user = false;
	fixture.maps_events->loaded(fixture.owner, 1);
	expect_lun(1, 5)->claimed = true;
	expect_mapped(1);
	expect_map(1)->load_error = 0;
	expect_map(1)->loads = 1;
	assert_state();
}

static void io_hold_time_is_unchanged_for_directly_used_disk(void **state)
{
	uint64_t lun;

	fixture_find(&fixture);
	fixture_disk(&fixture, 0, 1, 5, SECTORS);
	fixture.disks[0].has_other_user = true;
	assert_int_equal(adopt(1, 1, fixture.nexuses[0].key), 0);
	fixture_attached(&fixture, 1, 1);
	fixture_accept_state(&fixture);
	fixture_down(&fixture, 1, 1);
	assert_int_equal(plane_kernel.session_unacked_luns(fixture.plane, 1, &lun, 1), 1);
	fixture_run(&fixture, 100);
	plane_kernel.session_drained(fixture.plane, 1, 1, NULL);
	expect_lost(1, 1);
	assert_state();
}

static void foreign_disks_of_a_mapped_lun_are_claimed(void **state)
{
	fixture_up(&fixture, 1, 1);
	fixture_disk(&fixture, 0, 1, 5, SECTORS);
	fixture.other = makedev(8, 77);
	fixture.disks[0].has_other_user = true;
	fixture_map(1, paths, 1, 5);
	fixture_accept_state(&fixture);
	publish(1, 1);
	expect_table(1, "A");
	assert_state();
	/* the map layer checks whether it is in use */
	assert_int_equal(fixture.given[1].other_count, 1);
	fixture.disks[0].has_other_user = false;
	fixture.maps_events->loaded(fixture.owner, 1);
	expect_marker("naa.6001", fixture.other);
	expect_mapped(1);
	expect_map(1)->loads = 1;
	assert_state();
	plane_kernel.map_remove(fixture.plane, 1, false);
	fixture_removed(&fixture, 1);
	expect_map(1)->removal = REMOVAL_REQUESTED;
	expect_table(1, "");
	expect_marker("", fixture.other);
	expect_unmapped(1);
	expect_map(1)->removed = true;
	assert_state();
}

/* The foreign disk was claimed individually when it appeared, and the map has no paths left. */
static void forced_logout_releases_foreign_disks(void **state)
{
	fixture_up(&fixture, 1, 1);
	fixture_disk(&fixture, 0, 1, 5, SECTORS);
	fixture.other = fixture.disks[0].disk.device;
	fixture.disks[0].in_use = true;
	fixture_accept_state(&fixture);
	fixture_disk(&fixture, 3, 4, 5, SECTORS);
	fixture.other = fixture.disks[3].disk.device;
	fixture_map(1, paths, 1, 5);
	publish(1, 1);
	expect_lun(4, 5)->claimed = true;
	expect_table(1, "A");
	expect_mapped(1);
	expect_marker("naa.6001", fixture.other);
	assert_state();
	publish(1, 0);
	plane_kernel.map_remove(fixture.plane, 1, true);
	fixture_accept_state(&fixture);
	fixture_removed(&fixture, 1);
	expect_marker("", fixture.other);
	expect_lun(4, 5)->claimed = false;
	expect_map(1)->removed = true;
	assert_state();
}

static void own_disk_outside_map_is_not_treated_as_foreign(void **state)
{
	fixture_up(&fixture, 1, 1);
	fixture_up(&fixture, 2, 2);
	fixture_disk(&fixture, 0, 1, 5, SECTORS);
	fixture_disk(&fixture, 1, 2, 5, SECTORS);
	fixture.other = fixture.disks[1].disk.device;
	fixture_map(1, paths, 1, 5);
	fixture_accept_state(&fixture);
	publish(1, 1);
	expect_table(1, "A");
	expect_mapped(1);
	strcpy(expected->marker, "naa.6001");
	assert_state();
}

static void new_foreign_disk_of_a_mapped_lun_is_claimed(void **state)
{
	fixture.other = fixture.disks[0].disk.device;
	fixture.disks[0].in_use = true;
	fixture_disk(&fixture, 3, 4, 5, SECTORS); /* on a session that pathd does not manage */
	expect_lun(4, 5)->claimed = true;
	assert_state();
	fixture.disks[0].in_use = false;
	fixture.actual.sessions[4].luns[5].claimed = false;
	fixture_disk(&fixture, 3, 4, 5, SECTORS);
	expect_lun(4, 5)->claimed = false;
	assert_state();
}

static void expected_lun_is_claimed_unless_already_in_use(void **state)
{
	plane_kernel.host->lun_expect(fixture.plane, "36001", true);
	strcpy(expected->marker, "naa.6001");
	assert_state();
	fixture.other = makedev(8, 77);
	plane_kernel.host->lun_expect(fixture.plane, "36001", false);
	expect_marker("", fixture.other);
	assert_state();
	fixture.other_is_used = true;
	plane_kernel.host->lun_expect(fixture.plane, "36001", true);
	plane_kernel.host->lun_expect(fixture.plane, "1IET", true);
	assert_state();
}

static void foreign_disks_of_a_shared_lun_are_not_claimed(void **state)
{
	struct plane_map_config config = fixture_map(1, paths, 1, 5);
	struct fault fault = { 0 };

	fixture_up(&fixture, 1, 1);
	fixture_disk(&fixture, 0, 1, 5, SECTORS);
	fixture.other = makedev(8, 77);
	fixture_accept_state(&fixture);
	publish(1, 1);
	plane_kernel.host->map_refresh_clients(fixture.plane, 1);
	expect_table(1, "A");
	expect_mapped(1);
	expect_marker("naa.6001", fixture.other);
	expect_map(1)->user_checks = 1;
	assert_state();
	assert_int_equal(fixture.checked_others, 1);
	config.spec.options.allow_direct_use = true;
	assert_int_equal(plane_kernel.map_publish(fixture.plane, &config, &fault), 0);
	expect_marker("", fixture.other);
	assert_state();
	assert_int_equal(fixture.given[1].other_count, 0); /* no check for a second user */
	fixture.other = fixture.disks[0].disk.device;
	fixture.disks[0].in_use = true;
	fixture_disk(&fixture, 3, 4, 5, SECTORS);
	assert_state();
}

static void a_map_is_ready_when_its_paths_have_their_disks(void **state)
{
	fixture_up(&fixture, 1, 1);
	fixture_up(&fixture, 2, 2);
	fixture_disk(&fixture, 0, 1, 5, SECTORS);
	fixture_map(1, paths, 2, 5);
	publish(1, 2);
	assert_false(plane_kernel.host->map_ready(fixture.plane, 1));
	fixture_disk(&fixture, 1, 2, 5, SECTORS);
	publish(1, 2);
	assert_true(plane_kernel.host->map_ready(fixture.plane, 1));
}

static void map_load_is_reported_after_an_error(void **state)
{
	const struct fault busy = { .code = -EBUSY };

	fixture.refuses = true;
	fixture.maps_events->load_failed(fixture.owner, 1, &busy);
	assert_int_equal(fixture.actual.maps[1].load_error, -EBUSY);
	fixture.refuses = false;
	fixture.maps_events->loaded(fixture.owner, 1);
	expect_map(1)->loads = 1;
	assert_state();
}

static void a_port_of_another_transport_is_adopted(void **state)
{
	struct plane_command waiting = command(3, 5);

	fixture_find(&fixture);
	assert_int_equal(adopt(3, 1, fixture.nexuses[2].key), -ENOENT); /* no disks */
	fixture_disk(&fixture, 0, 3, 5, SECTORS);
	fixture_accept_state(&fixture);
	assert_int_equal(adopt(3, 1, fixture.nexuses[2].key), 0);
	plane_kernel.execute(fixture.plane, &waiting);
	expect_lun(3, 5)->commands = 1;
	assert_state();
	/* Only disks that are in a map are claimed. */
	fixture_map(1, paths, 1, 5);
	paths[0].session_id = 3;
	publish(1, 1);
	expect_table(1, "A");
	expect_lun(3, 5)->claimed = true;
	assert_state();
	/* The port's last disk disappears and reappears. */
	fixture.disks[0].there = false;
	fixture.disks_events->non_iscsi_port_changed(fixture.owner, &fixture.target);
	expect_table(1, "F");
	expect_session(3)->losses = 1;
	assert_state();
	fixture.disks[0].there = true;
	fixture.disks_events->non_iscsi_port_changed(fixture.owner, &fixture.target);
	expected->found_nexuses++;
	assert_state();
	assert_found(3, "third", false);
	assert_int_equal(fixture.nexuses[3].key, fixture.nexuses[2].key);
	assert_int_equal(adopt(3, 2, fixture.nexuses[3].key), 0);
	fixture.disks_events->non_iscsi_port_changed(fixture.owner, &fixture.target);
	expect_session(3)->lun_changes = 1;
	assert_state();
	publish(1, 0);
	expect_lun(3, 5)->claimed = false;
	expect_table(1, "none");
	assert_state();
	plane_kernel.host->session_discard(fixture.plane, 3);
	fixture_run(&fixture, 10);
	assert_null(kernel_session_find(fixture.plane, 3));
	assert_state();
}

/* ---- timeouts of Fibre Channel ports, and of iSER and offload sessions ---- */

/* Adopt a port as session 1, with the LUNs 5, 6 and 7 as disks 1, 2 and 3. */
static int set_up_port(void **state)
{
	set_up_found(state);
	fixture.has_remote_port = true;
	fixture.target.port.host = 101;
	fixture_find(&fixture);
	for (size_t i = 0; i < 3; i++)
		fixture_disk(&fixture, i, 1, 5 + i, SECTORS);
	assert_int_equal(adopt(1, 1, fixture.nexuses[2].key), 0);
	return 0;
}

/* Map 1 has LUN 5, and map 2 has LUN 6. I/O is queued for 15 minutes, if at all. */
static void load_port_map(uint32_t map_id, enum plane_no_path no_path, uint32_t fast_io_fail_s,
			  uint32_t dev_loss_s)
{
	struct plane_map_config config = fixture_map(map_id, paths, 1, 4 + map_id);

	config.spec.no_path = no_path;
	config.spec.no_path_timeout_ms = PLANE_NO_PATH_MS;
	config.spec.options.fast_io_fail_s = fast_io_fail_s;
	config.spec.options.dev_loss_s = dev_loss_s;
	assert_int_equal(plane_kernel.map_publish(fixture.plane, &config, NULL), 0);
	fixture.maps_events->loaded(fixture.owner, map_id);
	fixture_accept_state(&fixture);
}

static void remove_map(uint32_t map_id)
{
	plane_kernel.map_remove(fixture.plane, map_id, false);
	fixture_removed(&fixture, map_id);
}

#define assert_port_timeouts(fast_io_fail, dev_loss)                                  \
	do {                                                                          \
		assert_int_equal(fixture.port_timeouts.fast_io_fail_s, fast_io_fail); \
		assert_int_equal(fixture.port_timeouts.dev_loss_s, dev_loss);         \
	} while (0)

static void port_timeouts_combine_its_maps_until_the_last_is_removed(void **state)
{
	load_port_map(1, PLANE_NO_PATH_FAIL, 5, 0);
	assert_port_timeouts(5, 600);
	load_port_map(2, PLANE_NO_PATH_TIMEOUT, 20, 0);
	assert_port_timeouts(5, 905);
	remove_map(1);
	assert_port_timeouts(20, 905);
	remove_map(2);
	assert_port_timeouts(0, 0);
}

static void dev_loss_timeout_covers_the_queueing_time(void **state)
{
	load_port_map(1, PLANE_NO_PATH_FAIL, 0, 30);
	assert_port_timeouts(5, 30);
	load_port_map(1, PLANE_NO_PATH_TIMEOUT, 5, 30);
	assert_port_timeouts(5, 905);
	load_port_map(1, PLANE_NO_PATH_QUEUE, 5, 30);
	assert_port_timeouts(5, PLANE_DEV_LOSS_MAX_S);
	/* Without fast_io_fail_tmo, a longer dev_loss_tmo would delay the failover. */
	load_port_map(1, PLANE_NO_PATH_QUEUE, PLANE_FAST_IO_FAIL_OFF, 30);
	assert_port_timeouts(0, 30);
}

static void port_with_a_plain_disk_keeps_its_original_timeouts(void **state)
{
	struct plane_session_stats stats;

	fixture.disks[2].has_other_user = true;
	fixture.port_status.hold_s = 120;
	load_port_map(1, PLANE_NO_PATH_FAIL, 5, 0);
	assert_port_timeouts(0, 0);
	assert_true(plane_kernel.session_stats(fixture.plane, 1, &stats));
	assert_string_equal(stats.plain_disk, "sdc");
	assert_int_equal(stats.recovery_timeout_s, 120);
	fixture.disks[2].has_other_user = false;
	fixture_run(&fixture, 6000);
	assert_port_timeouts(5, 600);
	fixture.disks[2].has_other_user = true;
	fixture_run(&fixture, 6000);
	assert_port_timeouts(0, 0);
}

static void block_first_disk(bool port_failed)
{
	fixture.port_status.failed = port_failed;
	fixture.disks[0].disk.state = DISK_BLOCKED;
	fixture.disks_events->changed(fixture.owner, &fixture.disks[0].disk);
}

/* The unchanged session also shows that no netlink command is sent, which would crash the kernel. */
static void blocked_disk_of_a_failed_port_fails_its_path(void **state)
{
	load_port_map(1, PLANE_NO_PATH_QUEUE, 5, 0);
	block_first_disk(false);
	assert_state();
	block_first_disk(true);
	expect_table(1, "F");
	expect_path_failure(1, 11, 1);
	assert_state();
	fixture_run(&fixture, 300000);
	assert_memory_equal(&fixture.actual.sessions[1], expect_session(1),
			    sizeof(struct fixture_session));
}

static void map_that_does_not_queue_keeps_a_blocked_path(void **state)
{
	const uint64_t lun = fixture.disks[0].disk.lun;

	load_port_map(1, PLANE_NO_PATH_FAIL, 5, 0);
	block_first_disk(false);
	assert_false(plane_kernel.host->lun_awaits_port(fixture.plane, 1, lun));
	block_first_disk(true);
	assert_true(plane_kernel.host->lun_awaits_port(fixture.plane, 1, lun));
	assert_true(plane_kernel.host->lun_awaits_port(fixture.plane, 1, lun + 100)); /* no disk */
	assert_state();
}

/* Returns whether the data plane reports the port again. */
static bool log_in_by_iscsid(uint32_t sid)
{
	const size_t before = fixture.actual.found_nexuses;

	fixture.port_status = (struct disk_port_status){ .has_sid = true, .sid = 7 };
	fixture.sessions_events->foreign_login(fixture.owner, 101, sid);
	return fixture.actual.found_nexuses > before;
}

static void a_login_by_iscsid_fails_the_paths_and_reports_the_port_again(void **state)
{
	struct plane_session_stats stats;

	load_port_map(1, PLANE_NO_PATH_QUEUE, 5, 0);
	assert_false(log_in_by_iscsid(8));
	assert_true(log_in_by_iscsid(7));
	expect_table(1, "F");
	fixture.expected.found_nexuses++;
	assert_state();
	assert_int_equal(fixture.nexuses[3].key, fixture.nexuses[2].key);
	assert_int_equal(adopt(1, 2, fixture.nexuses[3].key), 0);
	assert_true(plane_kernel.session_stats(fixture.plane, 1, &stats));
	assert_int_equal(stats.nexus, 2);
}

static void a_login_by_iscsid_interrupts_a_map_that_does_not_queue_only_for_its_key(void **state)
{
	struct plane_map_config config = fixture_map(1, paths, 1, 5);

	load_port_map(1, PLANE_NO_PATH_FAIL, 5, 0);
	assert_false(log_in_by_iscsid(7));
	assert_state();
	config.spec.no_path = PLANE_NO_PATH_FAIL;
	config.spec.protected = true;
	assert_int_equal(plane_kernel.map_publish(fixture.plane, &config, NULL), 0);
	assert_true(log_in_by_iscsid(7));
}

/* The manager can find the port empty before the data plane has reported that. */
static void new_port_at_the_address_of_a_discarded_one_is_reported(void **state)
{
	const size_t found = fixture.actual.found_nexuses;

	plane_kernel.host->session_discard(fixture.plane, 1);
	fixture.disks_events->non_iscsi_port_changed(fixture.owner, &fixture.target);
	assert_int_equal(fixture.actual.found_nexuses, found + 1);
}

static void failed_port_has_the_time_at_which_its_disk_was_blocked(void **state)
{
	struct plane_session_stats stats;

	fixture_run(&fixture, 1000);
	fixture.port_status.failed = true;
	fixture.disks[0].disk.state = DISK_BLOCKED;
	fixture.disks_events->changed(fixture.owner, &fixture.disks[0].disk);
	assert_true(plane_kernel.session_stats(fixture.plane, 1, &stats));
	assert_int_equal(stats.port_failed_ms, loop_now_ms(fixture.plane->kernel_maps->event));
}

static void plain_disk_of_a_failed_port_is_reported_with_its_deadline(void **state)
{
	uint64_t until_ms;

	fixture.port_status.hold_s = 120;
	block_first_disk(false);
	assert_int_equal(fixture.blocked_reports, 0);
	block_first_disk(true);
	assert_int_equal(fixture.blocked_reports, 1);
	assert_int_equal(plane_kernel.host->session_plain_timeout(fixture.plane, 1, &until_ms),
			 120);
	assert_int_equal(until_ms, loop_now_ms(fixture.plane->kernel_maps->event) + 120000);
}

static void logins_go_through_the_kernel(void **state)
{
	const struct plane_login_events none = { 0 };
	struct fault fault = { 0 };

	assert_int_equal(plane_kernel.host->login_open(fixture.plane, 1, -1, &none, NULL, &fault),
			 0);
	assert_int_equal(plane_kernel.host->login_send(fixture.plane, 1, NULL, 0), 0);
	assert_true(fixture.actual.sessions[1].login_open);
	plane_kernel.host->login_close(fixture.plane, 1);
	expect_session(1)->login_pdus = 1;
	assert_state();
}

/* ---- disks that are in use without a map ---- */

#define PLAIN 2 /* index of sdc, LUN 6 of session 1 */

static struct fixture_disk *add_plain_disk(void)
{
	fixture_disk(&fixture, PLAIN, 1, 6, SECTORS);
	return &fixture.disks[PLAIN];
}

static void assert_plain_disk(const char *name, uint32_t timeout_s)
{
	struct plane_session_stats stats;

	assert_true(plane_kernel.session_stats(fixture.plane, 1, &stats));
	assert_string_equal(stats.plain_disk, name);
	assert_int_equal(stats.recovery_timeout_s, timeout_s);
}

/* Adopts session 1, whose LUN 5 is in an existing map. @found: 0 if it is logged in, 1 if not */
static void adopt_with_map(size_t found, uint32_t recovery_timeout_s)
{
	fixture_find(&fixture);
	fixture_disk(&fixture, 0, 1, 5, SECTORS);
	fixture.given_paths[0][0].device = fixture.disks[0].disk.device;
	fixture.given[0].path_count = 1;
	fixture.recovery_timeout_s = recovery_timeout_s;
	assert_int_equal(adopt(1, 1, fixture.nexuses[found].key), 0);
	if (found == 0)
		fixture_attached(&fixture, 1, 1);
}

static void first_map_keeps_the_adopted_timeout_of_a_mounted_disk(void **state)
{
	fixture_find(&fixture);
	fixture_disk(&fixture, 0, 1, 5, SECTORS);
	add_plain_disk()->has_other_user = true;
	fixture.recovery_timeout_s = 900;
	assert_int_equal(adopt(1, 1, fixture.nexuses[0].key), 0);
	fixture_attached(&fixture, 1, 1);
	assert_plain_disk("", 0);
	fixture_map(1, paths, 1, 5);
	publish(1, 1);
	assert_int_equal(fixture.actual.sessions[1].recovery_timeout_s, 900);
	assert_plain_disk("", 0); /* its maps do not fail over slowly */
	fixture_accept_state(&fixture);
	fixture_down(&fixture, 1, 1);
	plane_kernel.session_drained(fixture.plane, 1, 1, NULL);
	expect_table(1, "F");
	expect_lost(1, 1);
	assert_state();
}

static void disk_mounted_just_before_an_outage_waits_for_the_login(void **state)
{
	const struct plane_login_events none = { 0 };
	uint64_t lun;

	add_plain_disk()->has_other_user = true;
	fixture_down(&fixture, 1, 1);
	expect_table(1, "FA");
	expect_lost(1, 1);
	expect_session(1)->recovery_timeout_s = 120;
	expect_held(1, 120);
	assert_state();
	assert_int_equal(plane_kernel.session_unacked_luns(fixture.plane, 1, &lun, 1), 1);
	assert_int_equal(lun, 6);
	assert_int_equal(plane_kernel.host->login_open(fixture.plane, 1, -1, &none, NULL, NULL), 0);
	expect_session(1)->login_open = true;
	assert_state();
}

/* Returns whether the drain of its own LUN deletes the map's disk on the failed session. */
static bool drain_deletes_disk(bool writes)
{
	const uint64_t lun = 5;

	fixture.disks[0].writes = writes;
	fixture_down(&fixture, 1, 1);
	fixture_run(&fixture, 3000);
	fixture_accept_state(&fixture);
	assert_false(expect_lun(1, 5)->deleted);
	plane_kernel.session_drained(fixture.plane, 1, 1, &lun);
	fixture_accept_state(&fixture);
	assert_false(expect_lun(1, 6)->deleted);
	return expect_lun(1, 5)->deleted;
}

static void path_disk_is_deleted_after_its_drain_if_a_plain_disk_is_used(void **state)
{
	add_plain_disk()->has_other_user = true;
	assert_true(drain_deletes_disk(true));
}

static void path_disk_is_deleted_after_its_drain_if_a_plain_disk_seems_unused(void **state)
{
	add_plain_disk();
	assert_true(drain_deletes_disk(true));
}

static void path_disk_of_an_idle_map_is_not_deleted(void **state)
{
	add_plain_disk()->has_other_user = true;
	assert_false(drain_deletes_disk(false));
}

static void path_disk_is_not_deleted_without_a_plain_disk(void **state)
{
	assert_false(drain_deletes_disk(true));
}

static void check_wait_of_unused_disk(enum plane_down reason, uint32_t wait_ms)
{
	add_plain_disk();
	fixture_down_for(&fixture, 1, 1, reason);
	fixture_run(&fixture, wait_ms - 1);
	expect_table(1, "FA");
	expect_lost(1, 0);
	expect_held(1, wait_ms / 1000);
	assert_state();
	fixture_run(&fixture, 1);
	expect_released(1);
	assert_state();
}

static void disk_that_seems_unused_waits_6_seconds_after_a_reset(void **state)
{
	check_wait_of_unused_disk(PLANE_DOWN_RESET, 6000);
}

static void disk_that_seems_unused_also_waits_for_nop_timeout_after_a_silence(void **state)
{
	check_wait_of_unused_disk(PLANE_DOWN_TIMEOUT,
				  6000 + fixture.plane->sessions[1]->timers.nop_timeout_ms);
}

static void other_devices_do_not_keep_the_session_blocked(void **state)
{
	fixture_disk(&fixture, 3, 1, 7, SECTORS);
	fixture.disks[3].disk.device = 0; /* an enclosure */
	fixture_disk(&fixture, 4, 1, 8, SECTORS);
	fixture.disks[4].has_other_user = fixture.disks[4].in_use =
		true; /* by a map that is being loaded */
	fixture_down(&fixture, 1, 1);
	expect_table(1, "FA");
	expect_lost(1, 0);
	expect_released(1);
	assert_state();
	assert_plain_disk("", 0);
}

static void poll_updates_the_timeout_when_use_begins_or_ends(void **state)
{
	add_plain_disk()->has_other_user = true;
	fixture_down(&fixture, 1, 1);
	fixture_up(&fixture, 1, 3);
	fixture.disks[PLAIN].has_other_user = false;
	fixture_disk(&fixture, 3, 2, 6, SECTORS);
	fixture.disks[3].has_other_user = true;
	fixture_run(&fixture, 5100);
	expect_session(1)->recovery_timeout_s = 30;
	expect_session(2)->recovery_timeout_s = 120;
	assert_state();
	assert_plain_disk("", 0);
}

static void map_io_is_released_when_the_long_timeout_expires(void **state)
{
	add_plain_disk()->hidden_user = true;
	adopt_with_map(0, 7);
	fixture_accept_state(&fixture);
	fixture_down(&fixture, 1, 1);
	fixture_run(&fixture, 6000);
	expect_lost(1, 0);
	expect_held(1, 7);
	assert_state();
	fixture_run(&fixture, 1100);
	expect_released(1);
	assert_state();
}

static void long_timeout_does_not_release_io_during_a_write_drain(void **state)
{
	add_plain_disk()->has_other_user = true;
	adopt_with_map(0, 7);
	fixture_accept_state(&fixture);
	fixture_down(&fixture, 1, 1);
	fixture_run(&fixture, 7100);
	expect_lost(1, 1);
	assert_state();
	plane_kernel.session_drained(fixture.plane, 1, 1, NULL);
	expect_held(1, 1); /* for the login */
	assert_state();
	fixture_run(&fixture, 2000);
	expect_released(1);
	assert_state();
}

static void login_ends_the_wait_of_a_plain_disk_without_a_release(void **state)
{
	add_plain_disk()->hidden_user = true;
	fixture_down(&fixture, 1, 1);
	fixture_up(&fixture, 1, 3);
	assert_int_equal(fixture.actual.sessions[1].hold_s, 120);
	fixture_run(&fixture, 121000);
	assert_state();
}

/* Without a map, nothing releases the I/O, but the kernel's own timer has rejected it. */
static void login_reallocates_requests_after_a_plain_disk_has_timed_out(void **state)
{
	fixture_find(&fixture);
	fixture_disk(&fixture, 0, 1, 5, SECTORS);
	fixture.recovery_timeout_s = 120;
	assert_int_equal(adopt(1, 1, fixture.nexuses[0].key), 0);
	fixture_attached(&fixture, 1, 1);
	fixture_down(&fixture, 1, 1);
	fixture_up(&fixture, 1, 2);
	assert_false(fixture.actual.sessions[1].reallocated);
	fixture_down(&fixture, 1, 2);
	fixture_run(&fixture, 121000);
	fixture_up(&fixture, 1, 3);
	assert_true(fixture.actual.sessions[1].reallocated);
}

/* The kernel's 120 s must not delay the first extension, which the new map needs after 6 s. */
static void hold_is_extended_if_an_adopted_session_gets_a_map_during_the_drain(void **state)
{
	fixture_find(&fixture);
	fixture_disk(&fixture, 0, 1, 5, SECTORS);
	fixture.disks[0].has_other_user = true;
	fixture.recovery_timeout_s = 120;
	assert_int_equal(adopt(1, 1, fixture.nexuses[0].key), 0);
	fixture_attached(&fixture, 1, 1);
	fixture_down(&fixture, 1, 1);
	fixture.disks[0].has_other_user = false;
	fixture_map(1, paths, 1, 5);
	publish(1, 1);
	fixture_accept_state(&fixture);
	fixture_run(&fixture, 4500);
	expect_held(1, 30 - 4);
	assert_state();
}

/* 16 s is what the previous daemon has left of an extension. */
static void restart_in_an_outage_does_not_fail_a_mounted_disk(void **state)
{
	add_plain_disk()->has_other_user = true;
	adopt_with_map(1, 16);
	plane_kernel.session_drained(fixture.plane, 1, 1, NULL);
	expect_adopted(1, 2, PHASE_WAITING);
	expect_session(1)->recovery_timeout_s = 120;
	expect_held(1, 120);
	assert_state();
}

static void old_writes_are_ignored_if_the_adopted_timeout_is_short(void **state)
{
	add_plain_disk()->hidden_user = true;
	adopt_with_map(0, 6);
	assert_plain_disk("", 0);
}

static void excluded_disk_gives_a_new_session_the_long_timeout(void **state)
{
	fixture.no_found_maps = true;
	fixture_up(&fixture, 1, 1);
	add_plain_disk();
	plane_kernel.host->lun_release(fixture.plane, 1, 6, false);
	expect_session(1)->recovery_timeout_s = 120;
	assert_state();
}

static void configured_recovery_timeout_applies_once_pathd_has_set_one(void **state)
{
	const struct plane_session_timers timers = { .recovery_timeout_s = 300 };

	fixture.no_found_maps = true;
	fixture_up(&fixture, 1, 1);
	plane_kernel.session_retime(fixture.plane, 1, &timers);
	assert_int_equal(fixture.actual.sessions[1].recovery_timeout_s, 0);
	add_plain_disk();
	plane_kernel.host->lun_release(fixture.plane, 1, 6, false);
	assert_int_equal(fixture.actual.sessions[1].recovery_timeout_s, 300);
	plane_kernel.session_retime(fixture.plane, 1, &(struct plane_session_timers){ 0 });
	assert_int_equal(fixture.actual.sessions[1].recovery_timeout_s, 120);
}

static void destroyed_session_holds_no_io(void **state)
{
	add_plain_disk()->has_other_user = true;
	fixture_down(&fixture, 1, 1);
	fixture_gone(&fixture, 1);
	fixture_turn(&fixture);
	assert_int_equal(fixture.blockage[1], PATH_NOT_BLOCKED);
	assert_plain_disk("", 0);
	fixture_accept_state(&fixture);
	fixture_run(&fixture, 121000);
	assert_state();
}

static void plain_disk_has_few_retries_for_a_while_after_a_timeout(void **state)
{
	add_plain_disk()->has_other_user = true;
	fixture_down(&fixture, 1, 1);
	fixture_up(&fixture, 1, 3);
	assert_false(usage_of(1, 1).has_few_retries);
	fixture_down_for(&fixture, 1, 3, PLANE_DOWN_TIMEOUT);
	plane_kernel.session_drained(fixture.plane, 1, 3, NULL);
	fixture_up(&fixture, 1, 4);
	assert_true(usage_of(1, 1).has_few_retries);
	assert_false(usage_of(1, UINT64_MAX - 1).has_few_retries);
	assert_false(usage_of(2, 1).has_few_retries);
	fixture.disks[PLAIN].has_other_user = false;
	fixture_run(&fixture, 5100);
	assert_false(usage_of(1, 1).has_few_retries);
}

static void session_without_a_map_has_few_retries_unless_it_awaits_one(void **state)
{
	fixture_up(&fixture, 1, 1);
	fixture_down_for(&fixture, 1, 1, PLANE_DOWN_TIMEOUT);
	fixture_up(&fixture, 1, 2);
	assert_true(usage_of(1, 1).has_few_retries);
	fixture_map(1, paths, 1, 5);
	publish(1, 1);
	assert_false(usage_of(1, 1).has_few_retries);
	fixture.refuses = true;
	fixture.maps_events->load_failed(fixture.owner, 1, &(struct fault){ .code = -EBUSY });
	assert_true(usage_of(1, 1).has_few_retries);
}

#define TEST_EMPTY(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
#define TEST_WITH_MAP(name) cmocka_unit_test_setup_teardown(name, set_up_map, tear_down)
#define TEST_PORT(function) cmocka_unit_test_setup_teardown(function, set_up_port, tear_down)
#define TEST_ADOPTION(name) cmocka_unit_test_setup_teardown(name, set_up_found, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST_EMPTY(commands_wait_until_the_queue_runs),
		TEST_EMPTY(command_queued_before_lun_delete_creates_no_disk),
		TEST_EMPTY(commands_are_refused_when_the_attach_fails),
		TEST_EMPTY(commands_without_a_session_are_not_sent),
		TEST_EMPTY(events_of_a_previous_nexus_are_ignored),
		TEST_EMPTY(second_attach_fails_with_ebusy),
		TEST_EMPTY(new_sessions_wait_until_login_burst_ends),
		TEST_EMPTY(reconnected_session_does_not_wait_for_login_burst),
		TEST_EMPTY(session_lost_during_login_burst_stays_down),
		TEST_EMPTY(map_is_created_when_first_disk_appears),
		TEST_EMPTY(logins_go_through_the_kernel),
		TEST_WITH_MAP(a_lost_session_fails_its_devices_in_all_maps_first),
		TEST_WITH_MAP(unresponsive_path_is_avoided_while_another_responds),
		TEST_WITH_MAP(drain_is_slow_only_if_it_would_hold_the_path),
		TEST_WITH_MAP(unreachable_session_delays_loads_and_gets_no_commands),
		TEST_WITH_MAP(commands_count_as_slow_for_a_while_after_a_timeout),
		TEST_WITH_MAP(unacked_io_is_held_until_writes_are_drained),
		TEST_WITH_MAP(hold_logs_each_decision_once_with_its_reason),
		TEST_WITH_MAP(only_luns_with_writes_are_reported_as_unacked),
		TEST_WITH_MAP(unacked_lun_list_is_truncated_at_the_limit),
		TEST_WITH_MAP(unacked_reads_are_not_held),
		TEST_WITH_MAP(idle_path_is_reported_only_if_its_count_is_evidence),
		TEST_WITH_MAP(io_hold_is_extended_before_it_expires),
		TEST_WITH_MAP(iser_keeps_a_short_timeout_because_it_cannot_be_ended),
		TEST_WITH_MAP(io_hold_that_expires_while_the_daemon_is_stalled_is_reported),
		TEST_WITH_MAP(slow_ordered_read_throttles_other_paths),
		TEST_WITH_MAP(drain_of_one_lun_keeps_other_lun_throttled),
		TEST_WITH_MAP(daemon_exit_restores_queue_depth),
		TEST_WITH_MAP(failure_to_hold_unacked_io_is_reported),
		TEST_EMPTY(slow_ordered_read_throttles_paths_without_map),
		TEST_WITH_MAP(held_io_is_released_before_kernel_login),
		TEST_WITH_MAP(path_of_a_previous_nexus_is_not_usable),
		TEST_WITH_MAP(blocked_map_fails_all_paths_and_does_not_queue),
		TEST_WITH_MAP(path_is_unavailable_unless_login_is_in_progress),
		TEST_WITH_MAP(removing_last_disk_publishes_empty_table),
		TEST_WITH_MAP(overdue_command_triggers_command_window_check),
		TEST_WITH_MAP(map_is_resized_after_all_disks_are_rescanned),
		TEST_WITH_MAP(disk_with_wrong_size_is_rescanned_when_reenabled),
		TEST_WITH_MAP(disk_is_rescanned_after_port_group_switch),
		TEST_WITH_MAP(publish_failure_is_reported),
		TEST_WITH_MAP(path_failed_by_kernel_is_reported_once),
		TEST_WITH_MAP(path_failure_after_session_loss_is_not_reported),
		TEST_WITH_MAP(an_offline_device_fails_its_path),
		TEST_WITH_MAP(offline_path_stays_failed_until_it_is_verified),
		TEST_WITH_MAP(unit_attention_is_reported_while_session_is_up),
		TEST_WITH_MAP(repeated_lun_change_starts_no_new_revalidation),
		TEST_WITH_MAP(repeated_identity_change_is_reported_once_after_delay),
		TEST_WITH_MAP(lun_change_delay_is_per_target),
		TEST_WITH_MAP(new_luns_are_reported_for_their_session),
		TEST_WITH_MAP(final_logout_waits_until_maps_release_disks),
		TEST_WITH_MAP(disk_is_opened_only_if_no_user_is_known),
		TEST_WITH_MAP(logout_proceeds_after_drain_timeout),
		TEST_WITH_MAP(temporary_logout_keeps_the_disks),
		TEST_WITH_MAP(connection_loss_cancels_pending_logout),
		TEST_WITH_MAP(session_lost_during_final_logout_is_destroyed),
		TEST_WITH_MAP(a_session_is_not_destroyed_while_its_io_is_held),
		TEST_WITH_MAP(session_is_not_polled_while_its_io_is_held),
		TEST_WITH_MAP(logout_with_writes_in_flight_requires_drain),
		TEST_WITH_MAP(discarding_a_lost_session_destroys_it),
		TEST_WITH_MAP(externally_destroyed_session_is_reported_lost),
		TEST_WITH_MAP(lun_is_deleted_after_maps_release_its_disk),
		TEST_WITH_MAP(map_is_reported_gone_when_removal_completes),
		TEST_WITH_MAP(failed_map_removal_republishes_the_table),
		TEST_WITH_MAP(map_without_dm_device_is_removed_immediately),
		TEST_WITH_MAP(map_events_and_queries_are_forwarded),
		TEST_WITH_MAP(new_timeouts_are_applied_to_disks),
		TEST_WITH_MAP(session_stats_include_the_nexus_number),
		TEST_ADOPTION(found_sessions_and_ports_have_unique_keys),
		TEST_ADOPTION(sessions_of_running_iscsid_are_not_adopted),
		TEST_ADOPTION(a_running_session_is_adopted_without_a_login),
		TEST_ADOPTION(adoption_reallocates_requests_of_mapped_disks),
		TEST_ADOPTION(adopted_disconnected_session_keeps_its_disks),
		TEST_ADOPTION(a_failed_session_is_drained_after_adoption_if_its_map_has_no_path),
		TEST_ADOPTION(directly_used_disk_is_not_claimed),
		TEST_ADOPTION(io_hold_time_is_unchanged_for_directly_used_disk),
		TEST_ADOPTION(first_map_keeps_the_adopted_timeout_of_a_mounted_disk),
		TEST_WITH_MAP(disk_mounted_just_before_an_outage_waits_for_the_login),
		TEST_WITH_MAP(path_disk_is_deleted_after_its_drain_if_a_plain_disk_is_used),
		TEST_WITH_MAP(path_disk_of_an_idle_map_is_not_deleted),
		TEST_WITH_MAP(path_disk_is_deleted_after_its_drain_if_a_plain_disk_seems_unused),
		TEST_WITH_MAP(path_disk_is_not_deleted_without_a_plain_disk),
		TEST_WITH_MAP(disk_that_seems_unused_waits_6_seconds_after_a_reset),
		TEST_WITH_MAP(disk_that_seems_unused_also_waits_for_nop_timeout_after_a_silence),
		TEST_WITH_MAP(other_devices_do_not_keep_the_session_blocked),
		TEST_WITH_MAP(poll_updates_the_timeout_when_use_begins_or_ends),
		TEST_ADOPTION(map_io_is_released_when_the_long_timeout_expires),
		TEST_ADOPTION(long_timeout_does_not_release_io_during_a_write_drain),
		TEST_WITH_MAP(login_ends_the_wait_of_a_plain_disk_without_a_release),
		TEST_ADOPTION(login_reallocates_requests_after_a_plain_disk_has_timed_out),
		TEST_ADOPTION(hold_is_extended_if_an_adopted_session_gets_a_map_during_the_drain),
		TEST_ADOPTION(restart_in_an_outage_does_not_fail_a_mounted_disk),
		TEST_ADOPTION(old_writes_are_ignored_if_the_adopted_timeout_is_short),
		TEST_EMPTY(excluded_disk_gives_a_new_session_the_long_timeout),
		TEST_EMPTY(configured_recovery_timeout_applies_once_pathd_has_set_one),
		TEST_WITH_MAP(destroyed_session_holds_no_io),
		TEST_WITH_MAP(plain_disk_has_few_retries_for_a_while_after_a_timeout),
		TEST_EMPTY(session_without_a_map_has_few_retries_unless_it_awaits_one),
		TEST_ADOPTION(a_port_of_another_transport_is_adopted),
		TEST_PORT(port_timeouts_combine_its_maps_until_the_last_is_removed),
		TEST_PORT(dev_loss_timeout_covers_the_queueing_time),
		TEST_PORT(port_with_a_plain_disk_keeps_its_original_timeouts),
		TEST_PORT(blocked_disk_of_a_failed_port_fails_its_path),
		TEST_PORT(map_that_does_not_queue_keeps_a_blocked_path),
		TEST_PORT(failed_port_has_the_time_at_which_its_disk_was_blocked),
		TEST_PORT(plain_disk_of_a_failed_port_is_reported_with_its_deadline),
		TEST_PORT(a_login_by_iscsid_fails_the_paths_and_reports_the_port_again),
		TEST_PORT(new_port_at_the_address_of_a_discarded_one_is_reported),
		TEST_PORT(a_login_by_iscsid_interrupts_a_map_that_does_not_queue_only_for_its_key),
		TEST_EMPTY(foreign_disks_of_a_mapped_lun_are_claimed),
		TEST_EMPTY(forced_logout_releases_foreign_disks),
		TEST_EMPTY(own_disk_outside_map_is_not_treated_as_foreign),
		TEST_EMPTY(a_map_is_ready_when_its_paths_have_their_disks),
		TEST_WITH_MAP(map_load_is_reported_after_an_error),
		TEST_WITH_MAP(new_foreign_disk_of_a_mapped_lun_is_claimed),
		TEST_EMPTY(expected_lun_is_claimed_unless_already_in_use),
		TEST_EMPTY(foreign_disks_of_a_shared_lun_are_not_claimed),
	};

	return cmocka_run_group_tests_name("kernel data plane", tests, NULL, NULL);
}
