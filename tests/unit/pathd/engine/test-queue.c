/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests the fairness of the engine's queues. The test replaces the session and its target. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <string.h>

#include "base/array.h"
#include "pathd/scsi-cdb.h"

#include "engine/depth.h"
#include "engine/io.h"

#define MAPS 6
#define DEPTH 128
#define STUCK UINT64_MAX

struct request {
	struct io io;
	bool sent;
	uint8_t status; /* of the response, which arrives at ->due_ms */
	uint64_t due_ms;
};

/* A LUN, its map with one path, and a client that restarts each completed request. */
struct lun {
	struct engine_map map;
	struct engine_path path;
	struct path_counters counters;
	struct request requests[DEPTH];
	uint64_t service_ms;
	unsigned int accepts; /* further commands get TASK SET FULL */
	unsigned int running;
	unsigned int rejected;
	unsigned int completed;
};

static struct worker worker;
static struct link session;
static struct link *links[1] = { &session };
static struct lun luns[MAPS];
static uint32_t window; /* the target's command window, which opens as commands complete */

uint32_t __wrap_iscsi_session_available_slots(const struct iscsi_session *unused);
uint32_t __wrap_iscsi_session_available_slots(const struct iscsi_session *unused)
{
	return window - session.load.inflight;
}

void __wrap_link_watch_window(struct worker *unused, struct link *link);
void __wrap_link_watch_window(struct worker *unused, struct link *link)
{
}

void __wrap_link_submit(struct worker *unused, struct link *link, struct link_task *task,
			struct iscsi_command *command);
void __wrap_link_submit(struct worker *unused, struct link *link, struct link_task *task,
			struct iscsi_command *command)
{
	struct request *request = container_of(task, struct request, io.task);
	struct lun *lun = &luns[command->lun];
	const bool full = lun->running >= lun->accepts;

	assert_true(link->load.inflight < MIN_OF(window, link->slots));
	link->load.inflight++;
	lun->running += !full;
	lun->rejected += full;
	request->sent = true;
	request->status = full ? SCSI_TASK_SET_FULL : SCSI_GOOD;
	request->due_ms = full                       ? 0
			  : lun->service_ms == STUCK ? STUCK
						     : worker.clock.now_ms + lun->service_ms;
}

static void respond(struct lun *lun, struct request *request)
{
	const struct iscsi_task_result result = {
		.outcome = ISCSI_OUTCOME_STATUS,
		.status = request->status,
		.transferred_bytes = request->io.spec.bytes,
	};

	request->sent = false;
	session.load.inflight--;
	lun->running -= request->status == SCSI_GOOD;
	request->io.task.done(&worker, &request->io.task, &result);
}

static void dispatch(void)
{
	io_run_retries(&worker);
	maps_run_waiting(&worker);
	io_run_fresh(&worker);
}

static void respond_until(uint64_t ms)
{
	for (struct lun *lun = luns; lun < luns + MAPS; lun++)
		for (size_t i = 0; i < DEPTH; i++)
			if (lun->requests[i].sent && lun->requests[i].due_ms <= ms)
				respond(lun, &lun->requests[i]);
}

static void run_ms(unsigned int ms)
{
	while (ms-- > 0) {
		respond_until(worker.clock.now_ms); /* the rejections of the last pass come first */
		worker.clock.now_ns = ++worker.clock.now_ms * NS_PER_MS;
		respond_until(worker.clock.now_ms);
		dispatch();
	}
}

static void on_done(struct worker *unused, struct io *io, int error)
{
	assert_int_equal(error, 0);
	container_of(io->map, struct lun, map)->completed++;
	io_start(&worker, io->map, io);
}

static struct lun *add_lun(size_t number, uint64_t service_ms)
{
	struct lun *lun = &luns[number];
	struct engine_map *map = &lun->map;

	lun->service_ms = service_ms;
	lun->accepts = DEPTH;
	lun->path = (struct engine_path){
		.config = { .nexus = 1, .lun = number },
		.counters = &lun->counters,
		.listed = true,
	};
	map->spec.policy = policy_default();
	list_init(&map->paths);
	list_init(&map->ordered);
	list_init(&map->undrained);
	list_init(&map->waiting);
	list_init(&map->waiting_node);
	list_append(&map->paths, &lun->path.node);
	list_append(&worker.maps, &map->node);
	maps_on_session(&worker, 0);
	return lun;
}

static void start_client(struct lun *lun, size_t depth)
{
	for (size_t i = 0; i < depth; i++) {
		struct io *io = &lun->requests[i].io;

		io->spec = (struct io_spec){ .kind = IO_READ, .lba = i, .blocks = 1, .bytes = 512 };
		io->done = on_done;
		io_start(&worker, &lun->map, io);
	}
	dispatch();
}

static int set_up(void **state)
{
	memset(luns, 0, sizeof(luns));
	session = (struct link){ .nexus = 1, .slots = DEPTH };
	window = 2 * DEPTH;
	worker = (struct worker){ .clock = { 1000 * NS_PER_MS, 1000 }, .links = links };
	list_init(&worker.maps);
	list_init(&worker.fresh);
	list_init(&worker.retries);
	list_init(&worker.waiting_maps);
	return 0;
}

/* 128 requests at 32 per 20 ms take 80 ms each if they are served in order. */
static void task_set_full_lowers_the_depth_and_no_request_starves(void **state)
{
	struct lun *lun = add_lun(0, 20);

	lun->accepts = 32;
	start_client(lun, DEPTH);
	run_ms(4000);
	assert_in_range(lun->map.counters.longest_ms, 80, 100);
	assert_in_range(lun->completed, 6300, 6400);
	assert_in_range(lun->rejected, DEPTH - 32, DEPTH - 32 + 20);
}

static void depth_recovers_slowly(void **state)
{
	struct lun *lun = add_lun(0, 20);

	lun->accepts = 32;
	start_client(lun, DEPTH);
	run_ms(1);
	lun->accepts = DEPTH;
	run_ms(1000);
	assert_in_range(lun->running, 36, 38);
	run_ms(19000);
	assert_int_equal(lun->running, DEPTH);
}

static void task_set_full_for_the_only_command_is_left_to_the_retry_rules(void **state)
{
	struct lun *lun = add_lun(0, 20);

	lun->counters.inflight = 1;
	assert_false(path_depth_on_full(&lun->path, worker.clock.now_ns));
	assert_int_equal(lun->path.depth.limit, 1);
}

static void retry_gets_the_free_slot_before_a_waiting_request(void **state)
{
	struct lun *lun = add_lun(0, STUCK);
	struct request *first = &lun->requests[0];

	session.slots = 2;
	start_client(lun, 3);
	first->sent = false;
	session.load.inflight--;
	io_resend(&worker, &first->io);
	dispatch();
	assert_true(first->sent);
	assert_false(lun->requests[2].sent);
}

static void only_lun_of_a_session_uses_all_slots(void **state)
{
	start_client(add_lun(0, STUCK), DEPTH);
	assert_int_equal(luns[0].running, DEPTH);
}

static void check_stuck_lun_leaves_room(unsigned int room)
{
	struct lun *stuck = add_lun(0, STUCK), *healthy = add_lun(1, 1);

	start_client(stuck, DEPTH);
	start_client(healthy, DEPTH);
	run_ms(100);
	assert_int_equal(healthy->completed, 100 * room);
}

static void stuck_lun_leaves_slots_for_another_lun(void **state)
{
	check_stuck_lun_leaves_room(21);
}

static void stuck_lun_leaves_room_in_a_small_command_window(void **state)
{
	window = 2;
	check_stuck_lun_leaves_room(1);
}

static void more_busy_luns_than_slots_take_turns(void **state)
{
	session.slots = 2;
	for (size_t i = 0; i < MAPS; i++)
		add_lun(i, 1);
	for (size_t i = 0; i < MAPS; i++)
		start_client(&luns[i], 8);
	run_ms(300);
	for (size_t i = 0; i < MAPS; i++)
		assert_in_range(luns[i].completed, 95, 105);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(task_set_full_lowers_the_depth_and_no_request_starves,
				       set_up),
		cmocka_unit_test_setup(depth_recovers_slowly, set_up),
		cmocka_unit_test_setup(
			task_set_full_for_the_only_command_is_left_to_the_retry_rules, set_up),
		cmocka_unit_test_setup(retry_gets_the_free_slot_before_a_waiting_request, set_up),
		cmocka_unit_test_setup(only_lun_of_a_session_uses_all_slots, set_up),
		cmocka_unit_test_setup(stuck_lun_leaves_slots_for_another_lun, set_up),
		cmocka_unit_test_setup(stuck_lun_leaves_room_in_a_small_command_window, set_up),
		cmocka_unit_test_setup(more_busy_luns_than_slots_take_turns, set_up),
	};

	return cmocka_run_group_tests_name("queues", tests, NULL, NULL);
}
