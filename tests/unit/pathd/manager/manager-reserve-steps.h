/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Steps shared by the manager's reservation tests, which use three LUNs and a peer to fence. */
#pragma once

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <systemd/sd-event.h>

#include <cmocka.h>

#include "base/array.h"
#include "manager-events.h"
#include "manager-fixture-reserve.h"
#include "reservations/reservations.h"
#include "store/store.h"

static struct fixture_reserve *reserve; /* fixture of the running test */

static inline bool is_held(struct fixture *fixture)
{
	return reserve->held > 0;
}

static inline size_t registrations(unsigned int lun, uint16_t node)
{
	return sim_lun_count(&reserve->luns[lun], fixture_node_key(node));
}

/* Run the event loop for @ms, so that a test can check that something does not happen. */
static inline void run_event_loop_ms(uint64_t ms)
{
	uint64_t begun_us;
	uint64_t now_us;

	sd_event_now(reserve->fixture->event, CLOCK_MONOTONIC, &begun_us);
	do {
		assert_true(sd_event_run(reserve->fixture->event, 10000) >= 0);
		sd_event_now(reserve->fixture->event, CLOCK_MONOTONIC, &now_us);
	} while (now_us < begun_us + ms * 1000);
}

struct wanted_event {
	const char *text;
	bool seen;
};

static inline void match_wanted_event(void *owner, const struct manager_event *event)
{
	struct wanted_event *wanted = owner;

	wanted->seen |= strstr(event->text, wanted->text) != NULL;
}

static inline bool has_event_text(const char *text)
{
	struct wanted_event wanted = { text, false };
	struct manager_subscription *subscription;

	subscription = manager_subscribe(reserve->fixture->manager, 0, match_wanted_event, &wanted);
	manager_unsubscribe(subscription);
	return wanted.seen;
}

/* Return the value at JSON pointer @path in the reservation list of @map (NULL: of all maps). */
static inline const char *reservation_field(const char *map, const char *path)
{
	return fixture_json_field(manager_describe_reservations(reserve->fixture->manager, map),
				  path);
}

static inline void log_in_again(void)
{
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);

	assert_int_equal(manager_login(reserve->fixture->manager, FIXTURE_TARGET, NULL, 0, NULL,
				       &reply, NULL),
			 0);
	fixture_wait(reserve->fixture, &result);
	assert_int_equal(result.code, 0);
}

static inline void run_reservation_request(const struct dsm_reservation_request *order,
					   struct fixture_command_result *result)
{
	const struct manager_reservation_request change = { .request = *order,
							    .requester = "the test" };
	const struct manager_reply reply = fixture_reply(result);

	assert_int_equal(manager_reservation_change(reserve->fixture->manager, &change, &reply,
						    NULL),
			 0);
	fixture_wait(reserve->fixture, result);
}

static inline bool all_are_joined(struct fixture *fixture)
{
	return registrations(0, 1) == 4 && registrations(1, 1) == 4 && registrations(2, 1) == 4 &&
	       fixture->maps[0].path_count == 4 && fixture->maps[1].path_count == 4 &&
	       fixture->maps[2].path_count == 4;
}

/* The WWIDs sort in the reverse order of the LUN numbers. */
static inline void share_three_luns(uint32_t peers[3])
{
	for (unsigned int lun = 0; lun < 3; lun++)
		reserve->fixture->luns[lun] = (struct fixture_lun){
			.present = true,
			.naa = (uint8_t)(3 - lun),
			.blocks = 2048,
		};
	fixture_log_in(reserve->fixture, NULL);
	fixture_run(reserve->fixture, all_are_joined);
	for (unsigned int lun = 0; lun < 3; lun++)
		peers[lun] = fixture_peer(reserve, lun, fixture_node_key(2));
}

/* Return the WWID that @lun has after share_three_luns(). The text is valid until the next call. */
static inline const char *wwid_of(unsigned int lun)
{
	static char wwid[40];

	snprintf(wwid, sizeof(wwid), "360253850%024x", 3 - lun);
	return wwid;
}

/* Configure LUN 0 as the arbiter. */
static inline void configure_arbiter(void)
{
	strcpy(reserve->fixture->config->reservation.arbiter, wwid_of(0));
	manager_reconfigure(reserve->fixture->manager, reserve->fixture->config);
}

/* Start a cluster of this node and node 2 on three LUNs. LUN 0 is the arbiter. */
static inline void start_cluster(uint32_t peers[3])
{
	configure_arbiter();
	share_three_luns(peers);
	run_event_loop_ms(200); /* this node reads the keys of node 2 */
}

/* Let the peer preempt the key of @node on @lun. */
static inline void peer_preempts(unsigned int lun, uint32_t peer, uint16_t node)
{
	assert_int_equal(sim_lun_pr_out(&reserve->luns[lun], peer, SCSI_PR_PREEMPT_AND_ABORT,
					reserve->luns[lun].type, fixture_node_key(2),
					fixture_node_key(node)),
			 0);
}

/* Drop all registrations as a target restart would, but keep the sessions. */
static inline void drop_registrations(unsigned int lun)
{
	reserve->luns[lun].registration_count = 0;
	reserve->luns[lun].generation = 0;
	reserve->luns[lun].type = SCSI_PR_TYPE_NONE;
}

/* Return the map of @lun, which need not have a path; or NULL. */
static inline const struct fixture_map *map_of(unsigned int lun)
{
	for (size_t i = 0; i < ARRAY_SIZE(reserve->fixture->maps); i++)
		if (reserve->fixture->maps[i].present &&
		    strcmp(reserve->fixture->maps[i].identity, wwid_of(lun)) == 0)
			return &reserve->fixture->maps[i];
	return NULL;
}

static inline size_t paths_of(unsigned int lun)
{
	return map_of(lun) ? map_of(lun)->path_count : 0;
}

static inline const char *state_of(unsigned int lun)
{
	return reservation_field(wwid_of(lun), "/0/state");
}

/* Submit @op without waiting for it. @map: NULL for all maps. A fence applies to node 2. */
static inline void submit(enum dsm_reservation_op op, const char *map,
			  struct fixture_command_result *result)
{
	const struct manager_reservation_request change = {
		.map = map,
		.request = { .op = op,
			     .key = op == DSM_RESERVATION_FENCE ? fixture_node_key(2) : 0 },
		.requester = "the test",
	};
	const struct manager_reply reply = fixture_reply(result);

	assert_int_equal(manager_reservation_change(reserve->fixture->manager, &change, &reply,
						    NULL),
			 0);
}

/* Like submit(), but wait for the request and return its result. */
static inline int run_op(enum dsm_reservation_op op, const char *map)
{
	struct fixture_command_result result;

	submit(op, map, &result);
	fixture_wait(reserve->fixture, &result);
	return result.code;
}

static inline void submit_override(const char *map, struct fixture_command_result *result)
{
	const struct manager_reservation_request change = { .map = map,
							    .request.op = DSM_RESERVATION_UNFENCE,
							    .without_reboot = true };
	const struct manager_reply reply = fixture_reply(result);

	assert_int_equal(manager_reservation_change(reserve->fixture->manager, &change, &reply,
						    NULL),
			 0);
}

static inline int unfence_without_reboot(const char *map)
{
	struct fixture_command_result result;

	submit_override(map, &result);
	fixture_wait(reserve->fixture, &result);
	return result.code;
}

/* Does not wait for the login, because an unresponsive LUN keeps it from completing. */
static inline void begin_login(void)
{
	assert_int_equal(manager_login(reserve->fixture->manager, FIXTURE_TARGET, NULL, 0, NULL,
				       NULL, NULL),
			 0);
}

static inline const char *name_of(unsigned int lun)
{
	const struct fixture_map *map = reserve->fixture->maps;

	while (map->paths[0].lun >> 48 != lun)
		map++;
	return map->name;
}

static inline bool luns_0_and_1_are_fenced(struct fixture *fixture)
{
	return registrations(0, 2) == 0 && registrations(1, 2) == 0;
}

/* All sessions reconnect, so the other LUNs lose their paths briefly. */
static inline void set_reachable(unsigned int lun, bool reachable)
{
	struct fixture *fixture = reserve->fixture;

	fixture->luns[lun].silent = !reachable;
	for (uint32_t session = 1; session < FIXTURE_SESSIONS; session++)
		if (fixture->sessions[session].nexus != 0)
			fixture_lose(fixture, session, PLANE_DOWN_RESET);
}

static inline void make_lun_2_unreachable(void)
{
	set_reachable(2, false);
}

static inline bool two_maps_have_all_paths(struct fixture *fixture)
{
	size_t whole = 0;

	for (size_t i = 0; i < 3; i++)
		whole += fixture->maps[i].path_count == 4;
	return whole == 2;
}

static inline void make_lun_2_reachable(void)
{
	set_reachable(2, true);
}

static inline void fence_node_two(struct fixture_command_result *result)
{
	run_reservation_request(&(struct dsm_reservation_request){ .op = DSM_RESERVATION_FENCE,
								   .key = fixture_node_key(2) },
				result);
}

static inline void note_fence(void *owner, const char *map, const struct store_fence *fence)
{
	if (fence->victim == fixture_node_key(2))
		*(struct store_fence *)owner = *fence;
}

static inline struct store_fence fence_on(unsigned int lun)
{
	struct store_fence fence = { 0 };

	assert_true(
		manager_visit_fences(reserve->fixture->manager, name_of(lun), note_fence, &fence));
	return fence;
}

static inline int set_up(void **state)
{
	reserve = fixture_reserve_new(0);
	return 0;
}

static inline int tear_down(void **state)
{
	fixture_reserve_free(reserve);
	return 0;
}

#define ROW(function) cmocka_unit_test_setup_teardown(function, set_up, tear_down)
