/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests for the engine's I/O thread: event ordering, notifications and memory limits. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <errno.h>
#include <semaphore.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/array.h"
#include "base/bytes.h"
#include "engine/engine.h"
#include "engine/io.h"
#include "engine/link.h"
#include "engine/map.h"
#include "engine/nbd-server.h"
#include "engine/worker.h"

static struct worker worker;

/** Many descriptors that become ready together, and a timer that is already due. */
static struct crowd {
	struct message message;
	struct watch watches[600];
	struct timer timer;
	size_t seen, seen_before_timer;
	sem_t fired;
} crowd;

static void on_ready(struct worker *of, struct watch *watch, uint32_t events)
{
	crowd.seen++;
	worker_unwatch(of, watch);
}

static void on_timer(void *context, struct timer *timer)
{
	crowd.seen_before_timer = crowd.seen;
	sem_post(&crowd.fired);
}

static void gather(void *context, struct message *message)
{
	for (size_t i = 0; i < ARRAY_SIZE(crowd.watches); i++) {
		crowd.watches[i] = (struct watch){ .fd = eventfd(1, 0), .ready = on_ready };
		worker_watch(&worker, &crowd.watches[i], EPOLLIN);
	}
	timers_reserve(&worker.timers, 1);
	crowd.timer.fire = on_timer;
	timer_arm(&worker.timers, &crowd.timer, worker.clock.now_ns + 1);
}

static void all_that_is_ready_is_read_before_timers_fire(void **state)
{
	struct mailbox outbox;

	assert_int_equal(mailbox_open(&outbox), 0);
	assert_int_equal(worker_start(&worker, &outbox, 0, 0), 0);
	sem_init(&crowd.fired, 0, 0);
	crowd.message.run = gather;
	mailbox_post(&worker.mailbox, &crowd.message);
	sem_wait(&crowd.fired);
	worker_stop(&worker);
	mailbox_close(&outbox);
	for (size_t i = 0; i < ARRAY_SIZE(crowd.watches); i++)
		close(crowd.watches[i].fd);
	assert_int_equal(crowd.seen_before_timer, ARRAY_SIZE(crowd.watches));
}

/*
 * Each revalidation pauses all LUNs of the target for some milliseconds and restarts in-flight I/O.
 */
static void a_unit_that_repeats_itself_is_not_heard_each_time(void **state)
{
	struct link_unrest unrest = { 0 };
	unsigned int holds = 0;

	for (uint64_t now_ms = 1000000; now_ms < 1010000; now_ms++)
		holds += unrest_allows(&unrest, now_ms);
	assert_in_range(holds, 8 + 19, 8 + 20);
	assert_true(unrest.due);
	/* One LUN change per second is never delayed. */
	for (uint64_t now_ms = 1020000; now_ms < 1080000; now_ms += 1000)
		assert_true(unrest_allows(&unrest, now_ms));
}

/* ---- notifications to the main event loop ---- */

static struct told {
	unsigned int asyncs, drops, doubts, clients;
	uint64_t last_doubt;
	uint32_t last_clients;
} told;

static void on_async(void *owner, uint32_t session_id, uint32_t nexus,
		     const struct plane_async *async)
{
	told.asyncs++;
	told.drops += async->event == ISCSI_ASYNC_SESSION_DROP;
}

static void on_doubted(void *owner, uint32_t session_id, uint64_t doubts)
{
	told.doubts++;
	told.last_doubt = doubts;
}

static void on_clients(void *owner, uint32_t map_id, uint32_t clients)
{
	told.clients++;
	told.last_clients = clients;
}

/*
 * The main loop may be blocked for a long time. Repeated events must not exhaust memory meanwhile.
 */
static void what_repeats_itself_is_told_a_few_times(void **state)
{
	static const struct plane_events events = {
		.session_async = on_async,
		.session_doubted = on_doubted,
		.map_clients = on_clients,
	};
	const struct plane_async vendor = { .event = ISCSI_ASYNC_VENDOR };
	const struct plane_async drop = { .event = ISCSI_ASYNC_SESSION_DROP };
	struct plane plane = { .events = &events };
	struct engine_map map = { 0 };
	struct link link = { 0 };

	assert_int_equal(mailbox_open(&plane.inbox), 0);
	worker = (struct worker){ .outbox = &plane.inbox };
	for (unsigned int round = 1; round <= 2; round++) {
		told = (struct told){ 0 };
		for (uint32_t i = 1; i <= 1000; i++) {
			engine_tell_async(&worker, &link, &vendor);
			worker.doubts = i;
			engine_tell_doubt(&worker, &link);
			counter_set(map.counters.clients, i);
			engine_tell_map_clients(&worker, &map);
		}
		engine_tell_async(&worker, &link, &drop);
		mailbox_drain(&plane.inbox, &plane);
		assert_in_range(told.asyncs, 2, 100);
		assert_int_equal(told.drops, 1);
		assert_int_equal(told.doubts, 1);
		assert_int_equal(told.last_doubt, 1000);
		assert_int_equal(told.clients, 1);
		assert_int_equal(told.last_clients, 1000);
	}
	mailbox_close(&plane.inbox);
}

/* ---- memory ---- */

static void buffers_that_are_kept_go_before_others_lack_memory(void **state)
{
	struct buffers buffers = { .keep_bytes_max = 1 << 20, .bytes_max = 1 << 20 };
	void *large = buffer_get(&buffers, 512 << 10);
	void *small[64];

	assert_int_equal(buffers_left(&buffers), 512 << 10);
	buffer_put(&buffers, large, 512 << 10);
	assert_int_equal(buffers.kept_bytes, 512 << 10);
	assert_int_equal(buffers_left(&buffers), 1 << 20);
	for (size_t i = 0; i < ARRAY_SIZE(small); i++) {
		small[i] = buffer_get(&buffers, 16 << 10);
		assert_in_range(buffers.used_bytes + buffers.kept_bytes, 0, buffers.bytes_max);
	}
	assert_int_equal(buffers_left(&buffers), 0);
	for (size_t i = 0; i < ARRAY_SIZE(small); i++)
		buffer_put(&buffers, small[i], 16 << 10);
	assert_int_equal(buffers.used_bytes, 0);
	buffers_close(&buffers);
	assert_int_equal(buffers.kept_bytes, 0);
}

/** An NBD client without an I/O thread, so its requests stay in flight. */
struct customer {
	struct nbd_client client;
	int end; /* the client's end of the socket pair */
};

static void open_shop(void)
{
	worker = (struct worker){ .epoll_fd = -1, .memory.buffers.bytes_max = 128 << 20 };
	worker.memory.staging = malloc(WORKER_STAGING_BYTES);
	list_init(&worker.fresh);
	list_init(&worker.delayed);
	list_init(&worker.dirty_clients);
	list_init(&worker.starved_clients);
	list_init(&worker.stranded_clients);
	list_init(&worker.holding_clients);
}

static void close_shop(void)
{
	assert_int_equal(worker.memory.buffers.used_bytes, 0);
	while (worker.memory.requests) {
		struct request *request = worker.memory.requests;

		worker.memory.requests = (struct request *)request->node.next;
		free(request);
	}
	free(worker.memory.staging);
	buffers_close(&worker.memory.buffers);
}

static void open_map(struct engine_map *map)
{
	static const struct plane_nbd rules = { 0 };

	*map = (struct engine_map){
		.service.rules = &rules,
		.unit = { .block_size = 512, .capacity_blocks = 1 << 20 },
	};
	list_init(&map->paths);
	list_init(&map->waiting);
	list_init(&map->waiting_node);
	list_init(&map->ordered);
	list_init(&map->undrained);
	service_describe(map);
}

static void enter(struct customer *customer, struct engine_map *map)
{
	struct nbd_client *client = &customer->client;
	int ends[2];

	assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends), 0);
	customer->end = ends[1];
	*client = (struct nbd_client){
		.map = map,
		.state = CLIENT_TRANSMISSION,
		.watch = { .fd = ends[0], .events = EPOLLIN },
	};
	list_init(&client->node);
	list_init(&client->line_node);
	list_init(&client->running);
	list_init(&client->output.replies);
	list_init(&client->output.dirty_node);
}

static void leave(struct customer *customer)
{
	close(customer->client.watch.fd);
	close(customer->end);
}

static void ask_to_read(struct customer *customer, uint32_t length)
{
	uint8_t bytes[NBD_REQUEST_BYTES] = { 0 };

	put_be32(bytes, 0x25609513);
	put_be32(bytes + 24, length);
	assert_int_equal(write(customer->end, bytes, sizeof(bytes)), sizeof(bytes));
	client_on_ready(&worker, &customer->client.watch, EPOLLIN);
}

static bool is_answered(const struct customer *customer)
{
	uint8_t answer[NBD_REPLY_HEADER_MAX];

	return read(customer->end, answer, sizeof(answer)) > 0;
}

/* The client's next request needs both memory and the completion of one of its earlier requests. */
static void who_has_too_many_requests_is_not_woken_by_memory(void **state)
{
	struct buffers *buffers = &worker.memory.buffers;
	struct customer customer;
	struct engine_map map;
	void *of_others[3];

	open_shop();
	open_map(&map);
	map.removed = true; /* requests complete immediately */
	enter(&customer, &map);
	customer.client.requests = CLIENT_REQUESTS_MAX;
	for (size_t i = 0; i < ARRAY_SIZE(of_others); i++)
		of_others[i] = buffer_get(buffers, NBD_PAYLOAD_MAX);
	ask_to_read(&customer, NBD_PAYLOAD_MAX);
	assert_true(customer.client.paused);
	for (size_t i = 0; i < ARRAY_SIZE(of_others); i++)
		buffer_put(buffers, of_others[i], NBD_PAYLOAD_MAX);
	assert_false(clients_feed(&worker)); /* true would cause an endless loop */
	assert_false(is_answered(&customer));

	customer.client.requests--;
	list_append(&worker.dirty_clients, &customer.client.output.dirty_node);
	clients_flush(&worker);
	assert_true(is_answered(&customer));
	leave(&customer);
	close_shop();
}

/* Many clients of an array with a long outage must not starve the clients of other arrays. */
static void who_has_no_path_leaves_memory_to_others(void **state)
{
	struct customer stranded[40], other;
	struct engine_map lost, good;
	struct mailbox outbox;
	size_t served = 0;

	assert_int_equal(mailbox_open(&outbox), 0);
	open_shop();
	worker.outbox = &outbox;
	open_map(&lost);
	open_map(&good);
	lost.no_path.starved = true;
	enter(&other, &good);
	for (size_t i = 0; i < ARRAY_SIZE(stranded); i++) {
		enter(&stranded[i], &lost);
		for (int request = 0; request < 16; request++)
			ask_to_read(&stranded[i], 1 << 20);
	}
	assert_in_range(buffers_left(&worker.memory.buffers), 64 << 20, 100 << 20);
	for (uint32_t requests = 1; requests <= 8; requests++) {
		ask_to_read(&other, 4 << 20);
		assert_int_equal(other.client.requests, requests);
	}

	/* Waiting clients resume when a path recovers, even though no memory was freed. */
	for (size_t i = 0; i < ARRAY_SIZE(stranded); i++)
		served -= stranded[i].client.requests;
	map_feed(&worker, &lost);
	clients_flush(&worker);
	for (size_t i = 0; i < ARRAY_SIZE(stranded); i++)
		served += stranded[i].client.requests;
	assert_in_range(served, 1, 100);

	lost.refusal = good.refusal = EIO;
	while (!list_empty(&worker.fresh)) {
		io_run_fresh(&worker);
		clients_flush(&worker);
	}
	assert_true(is_answered(&other));
	for (size_t i = 0; i < ARRAY_SIZE(stranded); i++) {
		assert_int_equal(stranded[i].client.requests, 0);
		assert_true(is_answered(&stranded[i]));
		leave(&stranded[i]);
	}
	leave(&other);
	close_shop();
	mailbox_close(&outbox);
}

/* ---- no-path timeout, in virtual time ---- */

#define OUTAGE_START_NS (1000 * NS_PER_MS)

/* Checks that I/O of a map without a path is queued for exactly @queued_ms. */
static void check_queueing_time(enum plane_no_path action, uint32_t timeout_ms, uint32_t queued_ms)
{
	const uint64_t end_ns = OUTAGE_START_NS + queued_ms * NS_PER_MS;
	struct engine_map map;
	struct mailbox outbox;

	assert_int_equal(mailbox_open(&outbox), 0);
	open_shop();
	worker.outbox = &outbox;
	assert_int_equal(timers_reserve(&worker.timers, 1), 0);
	open_map(&map);
	map.no_path.action = action;
	map.no_path.timeout_ms = timeout_ms;
	worker.clock.now_ns = OUTAGE_START_NS;
	map_starve(&worker, &map);
	if (queued_ms > 0) {
		/* A later request does not restart the timer. */
		worker.clock.now_ns = end_ns - 1;
		map_starve(&worker, &map);
		timers_run(&worker.timers, end_ns - 1, &worker);
		assert_false(map.no_path.expired);
		timers_run(&worker.timers, end_ns, &worker);
	}
	assert_true(map.no_path.expired);
	timers_close(&worker.timers);
	close_shop();
	mailbox_close(&outbox);
}

static void queueing_stops_exactly_at_no_path_timeout(void **state)
{
	check_queueing_time(PLANE_NO_PATH_TIMEOUT, 900000, 900000);
}

static void no_path_fail_ignores_the_timeout(void **state)
{
	check_queueing_time(PLANE_NO_PATH_FAIL, 900000, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(who_has_too_many_requests_is_not_woken_by_memory),
		cmocka_unit_test(who_has_no_path_leaves_memory_to_others),
		cmocka_unit_test(queueing_stops_exactly_at_no_path_timeout),
		cmocka_unit_test(no_path_fail_ignores_the_timeout),
		cmocka_unit_test(what_repeats_itself_is_told_a_few_times),
		cmocka_unit_test(buffers_that_are_kept_go_before_others_lack_memory),
		cmocka_unit_test(all_that_is_ready_is_read_before_timers_fire),
		cmocka_unit_test(a_unit_that_repeats_itself_is_not_heard_each_time),
	};

	return cmocka_run_group_tests_name("worker", tests, NULL, NULL);
}
