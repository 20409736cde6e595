/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests of discovery, login, logout and events in the manager, using the fixture's target and plane. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>
#include <json-c/json.h>

#include "base/array.h"
#include "manager-fixture-checks.h"
#include "core/describe.h"
#include "pathd/cause.h"
#include "config/secrets.h"
#include "store/store.h"

/* ---- discovery and login ---- */

static void portal_add_finds_the_target(void **state)
{
	struct fixture *fixture = *state;
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);
	char text[32];

	assert_int_equal(manager_portal_add(fixture->manager, fixture_portal_name(fixture, 0, text),
					    NULL, &reply, NULL),
			 0);
	fixture_wait(fixture, &result);
	assert_int_equal(result.code, 0);
	assert_int_equal(result.parts, 1);
	assert_string_equal(result.last_object, FIXTURE_TARGET);
	assert_string_equal(fixture_json_field(manager_describe_targets(fixture->manager, NULL),
					       "/0/name"),
			    FIXTURE_TARGET);
	assert_int_equal(fixture_count(manager_describe_targets(fixture->manager, NULL),
				       "/0/mechanisms"),
			 1);
	assert_int_equal(fixture_count(manager_describe_targets(fixture->manager, NULL),
				       "/0/portals"),
			 FIXTURE_PORTALS);
}

static void adding_a_portal_again_succeeds(void **state)
{
	const struct manager_login_options options = {
		.values = LOGIN_ONE(DATA_DIGEST, ISCSI_DIGEST_OFFER_CRC32C_NONE)
	};
	struct fixture *fixture = *state;
	struct fixture_command_result result;
	struct manager_reply reply;
	char text[32];

	for (unsigned int i = 0; i < 3; i++) {
		reply = fixture_reply(&result);
		assert_int_equal(manager_portal_add(fixture->manager,
						    fixture_portal_name(fixture, 0, text),
						    i == 2 ? &options : NULL, &reply, NULL),
				 0);
		fixture_wait(fixture, &result);
		assert_int_equal(result.code, 0);
		/* the existing portal, plus its target */
		assert_int_equal(result.parts, i == 0 ? 1 : 2);
		assert_string_equal(result.last_object, FIXTURE_TARGET);
		assert_int_equal(status_of(fixture).portals, 1);
	}
	reply = fixture_reply(&result);
	assert_int_equal(manager_login(fixture->manager, FIXTURE_TARGET, NULL, 0, NULL, &reply,
				       NULL),
			 0);
	fixture_wait(fixture, &result);
	assert_true(fixture->portals[0].digest_requested); /* the most recent options apply */
}

static void add_target(struct fixture *fixture, const char *portal)
{
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);

	assert_int_equal(manager_target_add(fixture->manager, FIXTURE_TARGET, &portal, 1, NULL,
					    &reply, NULL),
			 0);
	fixture_wait(fixture, &result);
	assert_int_equal(result.code, 0);
}

static int remove_one(struct fixture *fixture, size_t what, const char *name,
		      struct fixture_command_result *result, struct fault *fault)
{
	const struct manager_session_selector at = { .portal = name };
	const struct manager_reply reply = fixture_reply(result);
	struct manager *manager = fixture->manager;

	switch (what) {
	case 0:
		return manager_portal_remove(manager, name, &reply, fault);
	case 1:
		return manager_logout(manager, &at, false, &reply, fault);
	case 2:
		return manager_target_remove(manager, name, &reply, fault);
	case 3:
		return manager_persistent_remove(manager, name, NULL, NULL, &reply, fault);
	case 4:
		return manager_map_remove(manager, name, false, &reply, fault);
	default:
		return manager_map_purge(manager, name, false, &reply, fault);
	}
}

/* A repeated removal changes nothing. Only a map name that never existed is an error. */
static void removal_of_an_absent_object_succeeds(void **state)
{
	static const char *const wrong[] = { "192.0.2.7",
					     "192.0.2.7",
					     "iqn.2026-01.org.example:no",
					     "iqn.2026-01.org.example:no",
					     "no",
					     "no" };
	const struct manager_login_options persistent = { .persistent = true };
	struct fixture *fixture = *state;
	struct fixture_command_result result;
	char portal[32];
	const char *right[] = { fixture_portal_name(fixture, 0, portal),
				portal,
				FIXTURE_TARGET,
				FIXTURE_TARGET,
				"mpath0",
				"mpath0" };

	fixture->portals_listed = 1;
	fixture_log_in(fixture, &persistent);
	add_target(fixture, portal);
	for (size_t i = 0; i < 4; i++) {
		assert_int_equal(remove_one(fixture, i, wrong[i], &result, NULL), 0);
		fixture_wait(fixture, &result);
		assert_int_equal(result.code, 0);
		assert_int_equal(result.unneeded, 1);
	}
	for (size_t i = 4; i < ARRAY_SIZE(wrong); i++) {
		struct fault fault = { 0 };

		assert_int_equal(remove_one(fixture, i, wrong[i], &result, &fault), -ENOENT);
		assert_non_null(strstr(fault.text, i == 5 ? "none exist" : right[i]));
	}
	for (size_t i = 0; i < 2 * ARRAY_SIZE(right); i++) {
		assert_int_equal(remove_one(fixture, i / 2, right[i / 2], &result, NULL), 0);
		fixture_wait(fixture, &result);
		assert_int_equal(result.code, 0);
		assert_int_equal(result.unneeded, i % 2 == 1 || i / 2 == 4);
	}
}

/* Otherwise the administrator would only notice the typo after pulling a cable. */
static void a_logout_from_a_mistyped_target_suggests_the_name(void **state)
{
	const struct manager_session_selector which = { .target = "iqn.2026-01.org.example:rog" };
	const struct manager_session_selector other = { .target =
								"iqn.2026-01.org.example:another" };
	struct fixture *fixture = *state;
	struct fixture_command_result result;
	struct manager_reply reply = fixture_reply(&result);

	fixture_log_in(fixture, NULL);
	assert_int_equal(manager_logout(fixture->manager, &which, false, &reply, NULL), 0);
	fixture_wait(fixture, &result);
	assert_int_equal(result.unneeded, 1);
	assert_non_null(strstr(result.last_detail, "did you mean " FIXTURE_TARGET));
	reply = fixture_reply(&result);
	assert_int_equal(manager_logout(fixture->manager, &other, false, &reply, NULL), 0);
	fixture_wait(fixture, &result);
	assert_string_equal(result.last_detail, "not logged in; the target is unknown");
}

static void new_portal_is_not_added_if_discovery_fails(void **state)
{
	struct fixture *fixture = *state;
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);
	char text[32];

	fixture->portals[0].behavior = FIXTURE_FAILS;
	assert_int_equal(manager_portal_add(fixture->manager, fixture_portal_name(fixture, 0, text),
					    NULL, &reply, NULL),
			 0);
	fixture_wait(fixture, &result);
	assert_true(result.code < 0);
	assert_non_null(strstr(result.text, text));
	assert_int_equal(result.cause, CAUSE_DISCOVERY_FAILED);
	assert_int_equal(status_of(fixture).portals, 0);
}

static bool target_is_known(struct fixture *fixture)
{
	return status_of(fixture).targets == 1;
}

static void discover_late(struct fixture *fixture, enum fixture_portal_behavior behavior)
{
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);
	char text[32];

	fixture->portals[0].behavior = behavior;
	assert_int_equal(manager_portal_add(fixture->manager, fixture_portal_name(fixture, 0, text),
					    &(struct manager_login_options){ .file = "pathd.conf" },
					    &reply, NULL),
			 0);
	fixture_wait(fixture, &result);
	fixture->portals[0].behavior = FIXTURE_PORTAL_ACCEPTS;
	fixture_run(fixture, target_is_known);
}

/* After a power failure, hosts come up before their storage. */
static void discovery_is_retried_after_connection_failure(void **state)
{
	discover_late(*state, FIXTURE_REFUSES);
}

/* A target that is still starting may not have loaded its access list yet. */
static void discovery_is_retried_after_login_rejection(void **state)
{
	discover_late(*state, FIXTURE_DENIES);
}

/*
 * A target with several portals closes a discovery session when another one logs in with the same
 * initiator name and ISID.
 */
static void discovery_uses_a_different_isid_per_portal(void **state)
{
	struct fixture *fixture = *state;
	struct fixture_command_result results[2];
	char text[32];

	for (unsigned int i = 0; i < 2; i++) {
		const struct manager_reply reply = fixture_reply(&results[i]);

		assert_int_equal(manager_portal_add(fixture->manager,
						    fixture_portal_name(fixture, i, text), NULL,
						    &reply, NULL),
				 0);
		fixture_wait(fixture, &results[i]);
	}
	assert_memory_not_equal(fixture->portals[0].discovery_isid,
				fixture->portals[1].discovery_isid, 6);
}

static void one_shot_discovery_stores_nothing(void **state)
{
	struct fixture *fixture = *state;
	struct fixture_command_result result;
	struct manager_reply reply = fixture_reply(&result);
	char text[32];
	const char *portal = fixture_portal_name(fixture, 0, text);

	assert_int_equal(manager_discover(fixture->manager, portal, NULL, &reply, NULL), 0);
	fixture_wait(fixture, &result);
	assert_int_equal(result.code, 0);
	assert_int_equal(result.parts, FIXTURE_PORTALS); /* all addresses of the target */
	assert_string_equal(result.last_object, FIXTURE_TARGET);
	assert_int_equal(status_of(fixture).portals, 0);
	assert_int_equal(status_of(fixture).targets, 0);
	fixture->portals[0].behavior = FIXTURE_REFUSES;
	reply = fixture_reply(&result);
	assert_int_equal(manager_discover(fixture->manager, portal, NULL, &reply, NULL), 0);
	fixture_wait(fixture, &result);
	assert_true(result.code < 0);
	assert_int_equal(result.parts, 0);
	assert_int_equal(status_of(fixture).portals, 0);
	/* The manager may be closed before the discovery completes. */
	assert_int_equal(manager_discover(fixture->manager, portal, NULL, NULL, NULL), 0);
}

static void login_without_discovery_needs_a_portal(void **state)
{
	const struct manager_login_options unlisted = { .allow_unknown_portals = true };
	const struct manager_session_selector which = { .target = FIXTURE_TARGET };
	struct fixture *fixture = *state;
	struct fixture_command_result result;
	struct manager_reply reply = fixture_reply(&result);
	char text[32];
	const char *portal = fixture_portal_name(fixture, 1, text);

	assert_int_equal(manager_login(fixture->manager, FIXTURE_TARGET, &portal, 1, NULL, &reply,
				       NULL),
			 -ENOENT);
	assert_int_equal(manager_login(fixture->manager, FIXTURE_TARGET, &portal, 1, &unlisted,
				       &reply, NULL),
			 0);
	fixture_wait(fixture, &result);
	assert_int_equal(result.code, 0);
	assert_int_equal(status_of(fixture).sessions, 1);
	assert_int_equal(fixture->portals[1].logins, 1);
	reply = fixture_reply(&result);
	assert_int_equal(manager_logout(fixture->manager, &which, false, &reply, NULL), 0);
	fixture_wait(fixture, &result);
	assert_int_equal(status_of(fixture).targets, 0);
	/* Without a portal argument, only portals that are already known can be used. */
	assert_int_equal(manager_login(fixture->manager, FIXTURE_TARGET, NULL, 0, &unlisted, &reply,
				       NULL),
			 -ENOENT);
}

static void targets_are_known_after_a_restart(void **state)
{
	struct fixture *fixture = *state;

	fixture_log_in(fixture, NULL);
	for (size_t i = 0; i < FIXTURE_PORTALS; i++)
		fixture->portals[i].behavior = FIXTURE_REFUSES;
	fixture_restart(fixture);
	assert_int_equal(status_of(fixture).targets, 1);
}

static void login_publishes_one_map(void **state)
{
	struct fixture *fixture = *state;

	fixture_log_in(fixture, NULL);
	assert_true(has_four_live_paths(fixture));
	assert_int_equal(status_of(fixture).sessions_up, 4);
	assert_int_equal(status_of(fixture).maps, 1);
	assert_int_equal(status_of(fixture).maps_ok, 1);
	assert_int_equal(fixture_map(fixture, NULL)->blocks, 2048);
	assert_string_equal(fixture_map(fixture, NULL)->policy, "least-queue-depth");
	assert_false(fixture->isid_used_early);
}

static void two_luns_get_two_maps(void **state)
{
	struct fixture *fixture = *state;

	fixture->luns[1] = (struct fixture_lun){ .present = true, .naa = 2, .blocks = 4096 };
	fixture_log_in(fixture, NULL);
	assert_int_equal(status_of(fixture).maps, 2);
	assert_int_equal(status_of(fixture).paths_usable, 8);
}

static void stats_reset_applies_to_one_map_or_all(void **state)
{
	struct fixture *fixture = *state;

	fixture->luns[1] = (struct fixture_lun){ .present = true, .naa = 2, .blocks = 4096 };
	fixture_log_in(fixture, NULL);
	assert_int_equal(manager_reset_stats(fixture->manager, "mpath1", NULL), 0);
	assert_int_equal(fixture_map(fixture, "mpath0")->resets, 0);
	assert_int_equal(fixture_map(fixture, "mpath1")->resets, 1);
	assert_int_equal(manager_reset_stats(fixture->manager, NULL, NULL), 0);
	assert_int_equal(fixture_map(fixture, "mpath0")->resets, 1);
	assert_int_equal(manager_reset_stats(fixture->manager, "mpath2", NULL), -ENOENT);
}

static void count_path_events_of_map(void *owner, const struct manager_event *event)
{
	*(size_t *)owner += strcmp(event->noun, "path") == 0 && event->map &&
			    strcmp(event->map, "mpath0") == 0;
}

/* One journal query must be able to find all events of a map. */
static void path_events_include_the_map_name(void **state)
{
	struct fixture *fixture = *state;
	struct manager_subscription *subscription;
	size_t count = 0;

	fixture_log_in(fixture, NULL);
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	fixture_run(fixture, has_four_up);
	subscription = manager_subscribe(fixture->manager, 0, count_path_events_of_map, &count);
	manager_unsubscribe(subscription);
	assert_true(count >= 2); /* path lost, path restored */
}

static void map_event_includes_a_path_added_later(void **state)
{
	struct fixture *fixture = *state;
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);
	char name[32];
	const char *portal = fixture_portal_name(fixture, 1, name);

	fixture->portals_listed = 1;
	fixture_log_in(fixture, NULL);
	add_target(fixture, portal);
	assert_int_equal(manager_login(fixture->manager, FIXTURE_TARGET, &portal, 1, NULL, &reply,
				       NULL),
			 0);
	fixture_wait(fixture, &result);
	fixture_run(fixture, NULL);
	assert_string_equal(fixture_json_field(manager_describe_maps(fixture->manager, NULL),
					       "/0/last_event"),
			    "2 of 2 paths usable");
}

static void login_to_one_portal(void **state)
{
	struct fixture *fixture = *state;
	struct fixture_command_result result;
	struct manager_reply reply;
	char text[32];
	const char *portal = fixture_portal_name(fixture, 2, text);

	fixture->portals_listed = 3;
	fixture_log_in(fixture, NULL);
	reply = fixture_reply(&result);
	assert_int_equal(manager_login(fixture->manager, FIXTURE_TARGET, &portal, 1, NULL, &reply,
				       NULL),
			 0);
	fixture_wait(fixture, &result);
	assert_int_equal(result.code, 0);
	assert_int_equal(result.parts, 1); /* already logged in: success, no second session */
	assert_int_equal(result.unneeded, 1);
	assert_int_equal(status_of(fixture).sessions, 3);
	portal = fixture_portal_name(fixture, 3, text);
	assert_int_equal(manager_login(fixture->manager, FIXTURE_TARGET, &portal, 1, NULL, &reply,
				       NULL),
			 -ENOENT);
	assert_int_equal(manager_login(fixture->manager, "iqn.2026-01.org.example:no", NULL, 0,
				       NULL, &reply, NULL),
			 -ENOENT);
}

/* Log in until each portal has @count sessions. */
static void add_sessions(struct fixture *fixture, uint32_t count)
{
	const struct manager_login_options options = { .sessions = count };
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);

	assert_int_equal(manager_login(fixture->manager, FIXTURE_TARGET, NULL, 0, &options, &reply,
				       NULL),
			 0);
	fixture_wait(fixture, &result);
	assert_int_equal(status_of(fixture).sessions_up, FIXTURE_PORTALS * count);
}

/* Returns a bitmask. */
static unsigned int session_ids(struct fixture *fixture)
{
	unsigned int ids = 0;

	for (uint32_t id = 0; id < 32; id++)
		if (*fixture_session_field(fixture, id, "id"))
			ids |= 1U << id;
	return ids;
}

static bool has_three_sessions(struct fixture *fixture)
{
	return status_of(fixture).sessions_up == 3;
}

/* Administrators use session ids in notes and scripts. */
static void session_ids_survive_a_reboot(void **state)
{
	const struct manager_login_options options = { .persistent = true };
	struct fixture *fixture = *state;
	struct fixture_command_result result;
	struct manager_reply reply;
	unsigned int before = 0;
	unsigned int after = 0;
	char text[32];

	fixture_log_in(fixture, &options);
	reply = fixture_reply(&result);
	assert_int_equal(manager_persistent_remove(fixture->manager, FIXTURE_TARGET,
						   fixture_portal_name(fixture, 0, text), NULL,
						   &reply, NULL),
			 0);
	fixture_wait(fixture, &result);
	before = session_ids(fixture);
	reboot(fixture);
	fixture_run(fixture, has_three_sessions);
	after = session_ids(fixture);
	assert_int_equal(before, 0x1e);
	assert_int_equal(after, 0x1c);
}

static void rejected_logins_do_not_consume_session_ids(void **state)
{
	const struct manager_login_options options = { .persistent = true };
	struct fixture *fixture = *state;
	struct fixture_command_result result;
	struct manager_reply reply = fixture_reply(&result);
	unsigned int ids = 0;
	char text[32];

	assert_int_equal(manager_portal_add(fixture->manager, fixture_portal_name(fixture, 0, text),
					    NULL, &reply, NULL),
			 0);
	fixture_wait(fixture, &result);
	for (size_t i = 0; i < FIXTURE_PORTALS; i++)
		fixture->portals[i].behavior = FIXTURE_DENIES;
	for (int attempt = 0; attempt < 2; attempt++) {
		reply = fixture_reply(&result);
		assert_int_equal(manager_login(fixture->manager, FIXTURE_TARGET, NULL, 0, NULL,
					       &reply, NULL),
				 0);
		fixture_wait(fixture, &result);
		assert_int_equal(result.failed_parts, FIXTURE_PORTALS);
	}
	for (size_t i = 0; i < FIXTURE_PORTALS; i++)
		fixture->portals[i].behavior = FIXTURE_PORTAL_ACCEPTS;
	fixture_log_in(fixture, &options);
	ids = session_ids(fixture);
	assert_int_equal(ids, 0x1e);
}

static void session_ids_of_a_second_login_survive_a_reboot(void **state)
{
	const struct manager_login_options options = { .persistent = true };
	const struct manager_session_selector which = { .target = FIXTURE_TARGET };
	struct fixture *fixture = *state;
	struct fixture_command_result result;
	struct manager_reply reply = fixture_reply(&result);
	unsigned int before = 0;
	unsigned int after = 0;

	fixture_log_in(fixture, &options);
	assert_int_equal(manager_logout(fixture->manager, &which, false, &reply, NULL), 0);
	fixture_wait(fixture, &result);
	reply = fixture_reply(&result);
	assert_int_equal(manager_login(fixture->manager, FIXTURE_TARGET, NULL, 0, &options, &reply,
				       NULL),
			 0);
	fixture_wait(fixture, &result);
	before = session_ids(fixture);
	reboot(fixture);
	fixture_run(fixture, has_four_up);
	after = session_ids(fixture);
	assert_int_equal(before, 0x1e0);
	assert_int_equal(after, before);
}

static void several_sessions_to_one_portal(void **state)
{
	struct fixture *fixture = *state;

	fixture_log_in(fixture, NULL);
	add_sessions(fixture, 2);
	for (uint32_t a = 1; a <= 8; a++) /* each session needs a unique ISID */
		for (uint32_t b = a + 1; b <= 8; b++)
			assert_memory_not_equal(fixture->sessions[a].isid,
						fixture->sessions[b].isid, 6);
}

static unsigned int count_burst_sessions(const struct fixture *fixture)
{
	unsigned int count = 0;

	for (size_t i = 0; i < FIXTURE_SESSIONS; i++)
		count += fixture->sessions[i].crowded;
	return count;
}

static void login_burst_is_reported_to_the_data_plane(void **state)
{
	struct fixture *fixture = *state;

	fixture_log_in(fixture, NULL);
	assert_int_equal(count_burst_sessions(fixture), 0);
	add_sessions(fixture, 4);
	assert_in_range(count_burst_sessions(fixture), 1,
			15); /* the last login has no concurrent logins */
}

#define TARGET_PORTALS 64

static size_t count_portals(struct fixture *fixture)
{
	struct json_object *targets = manager_describe_targets(fixture->manager, NULL);
	size_t count = 0;

	for (size_t i = 0; i < json_object_array_length(targets); i++) {
		struct json_object *target = json_object_array_get_idx(targets, i);

		count += json_object_array_length(json_object_object_get(target, "portals"));
	}
	json_object_put(targets);
	return count;
}

/* The target has exactly the portals of the most recent add command. */
static void manually_added_target_keeps_its_portals(void **state)
{
	struct fixture *fixture = *state;
	char texts[TARGET_PORTALS + 1][32];
	const char *portals[TARGET_PORTALS + 1];
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);

	for (unsigned int i = 0; i <= TARGET_PORTALS; i++) {
		if (i < FIXTURE_PORTALS)
			fixture_portal_name(fixture, i, texts[i]);
		else
			snprintf(texts[i], sizeof(texts[i]), "10.0.0.%u:3260", i);
		portals[i] = texts[i];
	}
	assert_int_equal(manager_target_add(fixture->manager, FIXTURE_TARGET, portals,
					    TARGET_PORTALS + 1, NULL, &reply, NULL),
			 -EINVAL);
	assert_int_equal(manager_target_add(fixture->manager, FIXTURE_TARGET, portals,
					    TARGET_PORTALS, NULL, &reply, NULL),
			 0);
	fixture_wait(fixture, &result);
	assert_int_equal(result.code, 0);
	fixture_restart(fixture);
	assert_int_equal(count_portals(fixture), TARGET_PORTALS);
	add_target(fixture, portals[1]);
	fixture_restart(fixture);
	assert_int_equal(count_portals(fixture), 1);
}

static void failed_login_leaves_no_session(void **state)
{
	struct fixture *fixture = *state;
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);
	const char *target = FIXTURE_TARGET;
	char text[32];
	const char *portal = fixture_portal_name(fixture, 1, text);

	fixture->portals[1].behavior = FIXTURE_DENIES;
	add_target(fixture, portal);
	assert_int_equal(manager_login(fixture->manager, target, NULL, 0, NULL, &reply, NULL), 0);
	fixture_wait(fixture, &result);
	assert_int_equal(result.code, -EACCES);
	assert_int_equal(result.failed_parts, 1);
	assert_non_null(strstr(result.text, portal));
	assert_int_equal(status_of(fixture).sessions, 0);
}

static void log_in_at_one(struct fixture *fixture, unsigned int portal,
			  struct fixture_command_result *result)
{
	const struct manager_reply reply = fixture_reply(result);
	char text[32];
	const char *name = fixture_portal_name(fixture, portal, text);

	add_target(fixture, name);
	assert_int_equal(manager_login(fixture->manager, FIXTURE_TARGET, NULL, 0, NULL, &reply,
				       NULL),
			 0);
	fixture_wait(fixture, result);
}

static bool is_at_the_first_portal(struct fixture *fixture)
{
	return fixture->portals[0].logins == 1 && status_of(fixture).sessions_up == 1;
}

static bool is_at_the_second_portal(struct fixture *fixture)
{
	return fixture->portals[1].logins == 1 && status_of(fixture).sessions_up == 1;
}

static void temporary_redirect_applies_to_one_login(void **state)
{
	struct fixture *fixture = *state;
	struct fixture_command_result result;
	char text[32];

	fixture->portals[0].behavior = FIXTURE_MOVED;
	fixture->portals[1].behavior = FIXTURE_MOVED;
	log_in_at_one(fixture, 0, &result);
	assert_int_equal(result.code, 0);
	assert_int_equal(fixture->portals[2].logins, 1);
	assert_string_equal(fixture_session_field(fixture, 1, "redirected"), "true");
	assert_string_equal(fixture_session_field(fixture, 1, "address"),
			    fixture_portal_name(fixture, 2, text));
	assert_string_equal(fixture_session_field(fixture, 1, "portal"),
			    fixture_portal_name(fixture, 0, text));
	fixture->portals[0].behavior = FIXTURE_PORTAL_ACCEPTS;
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	fixture_run(fixture,
		    is_at_the_first_portal); /* the next login starts at the original portal */
}

static bool new_portal_has_second_login(struct fixture *fixture)
{
	return fixture->portals[1].logins == 2 && status_of(fixture).sessions_up == 1;
}

static void a_permanent_redirect_is_kept_while_it_works(void **state)
{
	struct fixture *fixture = *state;
	struct fixture_command_result result;

	fixture->portals[0].behavior = FIXTURE_MOVED_PERMANENTLY;
	log_in_at_one(fixture, 0, &result);
	assert_int_equal(result.code, 0);
	fixture->portals[0].behavior = FIXTURE_PORTAL_ACCEPTS;
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	fixture_run(fixture, new_portal_has_second_login);
	fixture->portals[1].behavior = FIXTURE_REFUSES;
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	fixture_run(fixture,
		    is_at_the_first_portal); /* the new address fails: retry the original */
}

/*
 * Another portal group is another I_T nexus, so this login does not terminate the commands of the
 * lost session.
 */
static void redirect_to_other_portal_group_confirms_no_write_drain(void **state)
{
	struct fixture *fixture = *state;
	struct fixture_command_result result;

	fixture->portals[1].tag = 2;
	log_in_at_one(fixture, 0, &result);
	fixture->portals[0].behavior = FIXTURE_MOVED;
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	fixture_run(fixture, is_at_the_second_portal);
	assert_int_equal(fixture->sessions[1].drained, 0);
}

static void redirect_loop_fails_with_eloop(void **state)
{
	struct fixture *fixture = *state;
	struct fixture_command_result result;

	for (size_t i = 0; i < FIXTURE_PORTALS; i++)
		fixture->portals[i].behavior = FIXTURE_MOVED;
	log_in_at_one(fixture, 0, &result);
	assert_int_equal(result.code, -ELOOP);
	assert_int_equal(status_of(fixture).sessions, 0);
}

static void a_persistent_login_is_stored_though_it_fails(void **state)
{
	struct fixture *fixture = *state;
	const struct manager_login_options options = { .persistent = true };
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);
	char text[32];
	const char *portal = fixture_portal_name(fixture, 1, text);

	fixture->portals[1].behavior = FIXTURE_REFUSES;
	add_target(fixture, portal);
	assert_int_equal(manager_login(fixture->manager, FIXTURE_TARGET, NULL, 0, &options, &reply,
				       NULL),
			 0);
	fixture_wait(fixture, &result);
	assert_true(result.code < 0);
	assert_int_equal(status_of(fixture).persistents, 1);
	assert_int_equal(status_of(fixture).sessions, 1); /* the session keeps retrying */
	fixture->portals[1].behavior = FIXTURE_PORTAL_ACCEPTS;
	fixture_restart(fixture);
	assert_int_equal(status_of(fixture).persistents, 1);
}

static void log_in_again(struct fixture *fixture, const struct manager_login_options *options)
{
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);

	assert_int_equal(manager_login(fixture->manager, FIXTURE_TARGET, NULL, 0, options, &reply,
				       NULL),
			 0);
	fixture_wait(fixture, &result);
	assert_int_equal(result.code, 0);
}

/* Start a login without CHAP to a portal that rejects or ignores it. */
static void begin_without_chap(struct fixture *fixture, enum fixture_portal_behavior behavior,
			       struct fixture_command_result *result)
{
	const struct manager_login_options without = { .persistent = true };
	const struct manager_reply reply = fixture_reply(result);
	char text[32];

	fixture->portals[1].behavior = behavior;
	add_target(fixture, fixture_portal_name(fixture, 1, text));
	assert_int_equal(manager_login(fixture->manager, FIXTURE_TARGET, NULL, 0, &without, &reply,
				       NULL),
			 0);
}

static void log_in_with_chap(struct fixture *fixture)
{
	struct secret secret = { .bytes = "123456789abc", .length = 12 };
	const struct manager_login_options chap = { .has_auth = true,
						    .auth = STORE_AUTH_CHAP,
						    .secret = &secret };

	fixture->portals[1].behavior = FIXTURE_PORTAL_ACCEPTS;
	log_in_again(fixture, &chap);
}

static void failing_login_accepts_new_credentials(void **state)
{
	struct fixture *fixture = *state;
	struct fixture_command_result result;

	begin_without_chap(fixture, FIXTURE_DENIES, &result);
	fixture_wait(fixture, &result);
	assert_true(result.code < 0);
	log_in_with_chap(fixture);
	assert_int_equal(fixture_count_chap(fixture), 1);
	fixture_restart(fixture); /* the stored login has the secret, too */
	assert_int_equal(fixture_count_chap(fixture), 1);
}

static bool portal_one_has_connection(struct fixture *fixture)
{
	return !list_empty(&fixture->portals[1].connections);
}

/* The first login was sent without CHAP. It must not succeed now that CHAP is required. */
static void pending_login_restarts_with_new_credentials(void **state)
{
	struct fixture *fixture = *state;
	struct fixture_command_result result;

	begin_without_chap(fixture, FIXTURE_PORTAL_UNRESPONSIVE, &result);
	fixture_run(fixture, portal_one_has_connection);
	fixture_run(fixture, NULL);
	log_in_with_chap(fixture);
	if (!result.done)
		fixture_wait(fixture, &result);
	assert_int_equal(result.code, 0);
	assert_int_equal(fixture_count_chap(fixture), 1);
}

static void persistent_sessions_keep_isids_after_restart(void **state)
{
	struct fixture *fixture = *state;
	const struct manager_login_options options = { .persistent = true };
	uint8_t isids[FIXTURE_PORTALS][6];
	char name[128];

	fixture_log_in(fixture, &options);
	for (size_t i = 0; i < FIXTURE_PORTALS; i++)
		memcpy(isids[i], fixture->portals[i].last_isid, 6);
	strcpy(name, fixture_map(fixture, NULL)->name);
	fixture_restart(fixture);
	fixture_run(fixture, has_four_up);
	for (size_t i = 0; i < FIXTURE_PORTALS; i++)
		assert_memory_equal(isids[i], fixture->portals[i].last_isid, 6);
	assert_string_equal(name, fixture_map(fixture, NULL)->name);
}

static void existing_sessions_can_be_made_persistent(void **state)
{
	struct fixture *fixture = *state;
	const struct manager_login_options options = { .persistent = true };
	struct fixture_command_result result;
	struct manager_reply reply;

	fixture->portals_listed = 3;
	fixture_log_in(fixture, NULL);
	for (unsigned int round = 0; round < 2; round++) { /* the second round changes nothing */
		reply = fixture_reply(&result);
		assert_int_equal(manager_login(fixture->manager, FIXTURE_TARGET, NULL, 0, &options,
					       &reply, NULL),
				 0);
		fixture_wait(fixture, &result);
		assert_int_equal(result.code, 0);
		assert_int_equal(result.parts, 3);
		assert_int_equal(status_of(fixture).persistents, 3);
		assert_int_equal(status_of(fixture).sessions, 3);
	}
	fixture_restart(fixture);
	assert_int_equal(status_of(fixture).sessions, 3);
	reply = fixture_reply(&result);
	assert_int_equal(manager_persistent_remove(fixture->manager, FIXTURE_TARGET, NULL, NULL,
						   &reply, NULL),
			 0);
	fixture_wait(fixture, &result);
	assert_int_equal(status_of(fixture).persistents, 0);
	assert_int_equal(status_of(fixture).sessions, 3); /* the sessions remain */
}

static void a_login_is_stored_once(void **state)
{
	struct fixture *fixture = *state;
	const struct manager_login_options only_store = { .persistent_only = true };
	const struct manager_login_options persistent = { .persistent = true };
	const struct manager_session_selector which = { .target = FIXTURE_TARGET };
	struct fixture_command_result result;
	struct manager_reply reply;

	fixture_log_in(fixture, &persistent);
	reply = fixture_reply(&result);
	assert_int_equal(manager_logout(fixture->manager, &which, false, &reply, NULL), 0);
	fixture_wait(fixture, &result);
	assert_non_null(strstr(result.last_detail, "until the next boot"));
	log_in_again(fixture, &only_store);
	log_in_again(fixture, &only_store);
	log_in_again(fixture, &persistent);
	assert_int_equal(status_of(fixture).persistents, 4);
	fixture_restart(fixture);
	assert_int_equal(status_of(fixture).persistents, 4);
	assert_int_equal(status_of(fixture).sessions, 4);
	fixture_run(fixture, has_four_up);
}

/* This holds whether the first login is waiting for the database or for the target. */
static void concurrent_logins_create_one_session(void **state)
{
	struct fixture *fixture = *state;
	struct secret secret = { .bytes = "123456789abc", .length = 12 };
	struct manager_login_options options = { .has_auth = true,
						 .auth = STORE_AUTH_CHAP,
						 .secret = &secret };
	struct fixture_command_result results[10];
	char text[32];

	add_target(fixture, fixture_portal_name(fixture, 0, text));
	for (size_t i = 0; i < ARRAY_SIZE(results); i++) {
		const struct manager_reply reply = fixture_reply(&results[i]);

		options.persistent = i >= ARRAY_SIZE(results) / 2;
		assert_int_equal(manager_login(fixture->manager, FIXTURE_TARGET, NULL, 0, &options,
					       &reply, NULL),
				 0);
	}
	for (size_t i = 0; i < ARRAY_SIZE(results); i++) {
		if (!results[i].done)
			fixture_wait(fixture, &results[i]);
		assert_int_equal(results[i].code, 0);
		assert_int_equal(results[i].parts, 1);
	}
	assert_int_equal(fixture->portals[0].logins, 1);
	assert_int_equal(status_of(fixture).sessions_up, 1);
	assert_int_equal(status_of(fixture).persistents, 1);
}

/* Two sessions with the same ISID would replace each other indefinitely. */
static void duplicate_login_record_creates_one_session(void **state)
{
	struct fixture *fixture = *state;
	const struct manager_login_options persistent = { .persistent = true };
	struct store_change again = { .op = STORE_PUT, .table = &store_logins };
	struct store_image image = { 0 };
	struct fault fault = { 0 };

	fixture_log_in(fixture, &persistent);
	assert_int_equal(store_load(fixture->store, &image, &fault), 0);
	again.login = image.logins[0];
	again.login.id = 1000;
	fixture_store(fixture, &again);
	store_image_free(&image);
	fixture_restart(fixture);
	assert_int_equal(status_of(fixture).persistents, 5);
	assert_int_equal(status_of(fixture).sessions, 4);
}

static void wrong_secrets_are_refused(void **state)
{
	struct fixture *fixture = *state;
	struct secret secret = { .bytes = "123456789abc", .length = 12 };
	struct manager_login_options options = {
		.has_auth = true,
		.auth = STORE_AUTH_MUTUAL,
		.secret = &secret,
		.target_secret = &secret,
	};
	struct fault fault = { 0 };

	fixture_log_in(fixture, NULL);
	assert_int_equal(manager_login(fixture->manager, FIXTURE_TARGET, NULL, 0, &options, NULL,
				       &fault),
			 -EINVAL);
	assert_null(strstr(fault.text, "123456789abc"));
	options.secret = NULL;
	options.auth = STORE_AUTH_CHAP;
	assert_int_equal(manager_login(fixture->manager, FIXTURE_TARGET, NULL, 0, &options, NULL,
				       &fault),
			 -EINVAL);
}

/* ---- logout ---- */

static bool has_no_session(struct fixture *fixture)
{
	return status_of(fixture).sessions == 0;
}

static void logout_removes_sessions_and_maps(void **state)
{
	struct fixture *fixture = *state;
	const struct manager_session_selector which = { .target = FIXTURE_TARGET };
	struct fixture_command_result result;
	struct manager_reply reply;

	fixture_log_in(fixture, NULL);
	reply = fixture_reply(&result);
	assert_int_equal(manager_logout(fixture->manager, &which, false, &reply, NULL), 0);
	fixture_wait(fixture, &result);
	assert_int_equal(result.parts, 4);
	assert_int_equal(result.code, 0);
	fixture_run(fixture, has_no_session);
	assert_null(fixture_map(fixture, NULL));
	assert_int_equal(status_of(fixture).maps, 0);
	assert_int_equal(status_of(fixture).targets, 1);
}

static void logout_of_the_last_path_needs_force(void **state)
{
	struct fixture *fixture = *state;
	const struct manager_session_selector three = { .target = FIXTURE_TARGET };
	const struct manager_session_selector one = { .has_session = true, .session_id = 1 };
	struct fixture_command_result result;
	struct manager_reply reply;
	struct fault fault = { 0 };

	fixture_log_in(fixture, NULL);
	fixture->events->map_clients(fixture->manager, fixture_map(fixture, NULL)->id, 1);
	reply = fixture_reply(&result);
	assert_int_equal(manager_logout(fixture->manager, &three, false, &reply, &fault), 0);
	fixture_wait(fixture, &result);
	assert_int_equal(result.code, -EBUSY);
	assert_int_equal(status_of(fixture).sessions_up, 4);
	reply = fixture_reply(&result);
	assert_int_equal(manager_logout(fixture->manager, &one, false, &reply, &fault), 0);
	fixture_wait(fixture, &result);
	assert_int_equal(status_of(fixture).sessions_up, 3);
	reply = fixture_reply(&result);
	assert_int_equal(manager_logout(fixture->manager, &three, true, &reply, &fault), 0);
	fixture_wait(fixture, &result);
	/* the map remains while it has clients */
	assert_int_equal(fixture_map(fixture, NULL)->path_count, 0);
	fixture->events->map_clients(fixture->manager, fixture_map(fixture, NULL)->id, 0);
	for (size_t i = 0; i < 100 && fixture_map(fixture, NULL); i++)
		fixture_run(fixture, NULL);
	assert_null(fixture_map(fixture, NULL));
}

static void logout_cancels_a_reconnect(void **state)
{
	struct fixture *fixture = *state;
	const struct manager_session_selector which = { .has_session = true, .session_id = 1 };
	struct fixture_command_result result;
	struct manager_reply reply;

	fixture_log_in(fixture, NULL);
	fixture->portals[0].behavior = FIXTURE_PORTAL_UNRESPONSIVE;
	fixture_lose(fixture, 1, PLANE_DOWN_TIMEOUT);
	reply = fixture_reply(&result);
	assert_int_equal(manager_logout(fixture->manager, &which, false, &reply, NULL), 0);
	fixture_wait(fixture, &result);
	assert_int_equal(result.code, 0);
	assert_int_equal(status_of(fixture).sessions, 3);
}

/* ---- events ---- */

static void count_event(void *owner, const struct manager_event *event)
{
	uint64_t *last = owner;

	assert_true(event->sequence > *last);
	*last = event->sequence;
}

static void events_come_in_order(void **state)
{
	struct fixture *fixture = *state;
	struct manager_subscription *subscription;
	uint64_t last = 0;

	fixture_log_in(fixture, NULL);
	subscription = manager_subscribe(fixture->manager, 0, count_event, &last);
	/* stored events are delivered immediately */
	assert_int_equal(last, status_of(fixture).last_event);
	assert_true(last > 0);
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	fixture_run(fixture, has_four_up);
	assert_int_equal(last, status_of(fixture).last_event);
	manager_unsubscribe(subscription);
}

static void reply_is_not_called_after_manager_forget(void **state)
{
	struct fixture *fixture = *state;
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);
	char text[32];

	assert_int_equal(manager_portal_add(fixture->manager, fixture_portal_name(fixture, 0, text),
					    NULL, &reply, NULL),
			 0);
	manager_cancel_replies(fixture->manager, &result);
	for (size_t i = 0; i < 100 && status_of(fixture).targets == 0; i++)
		fixture_run(fixture, NULL);
	fixture_run(fixture, NULL);
	assert_int_equal(status_of(fixture).targets, 1);
	assert_false(result.done);
}

static void node_name_is_normalized_and_stored(void **state)
{
	struct fixture *fixture = *state;
	const char *name = "iqn.2026-01.org.example:NODE";
	struct fixture_command_result result;
	struct manager_reply reply = fixture_reply(&result);
	struct fault fault = { 0 };

	assert_int_equal(manager_node_set_name(fixture->manager, "bad name", &reply, &fault),
			 -EINVAL);
	assert_int_equal(manager_node_set_name(fixture->manager, name, &reply, &fault), 0);
	fixture_wait(fixture, &result);
	assert_string_equal(manager_node_name(fixture->manager), "iqn.2026-01.org.example:node");
	fixture_restart(fixture);
	assert_string_equal(manager_node_name(fixture->manager), "iqn.2026-01.org.example:node");
}

static void concurrent_chap_change_keeps_new_node_name(void **state)
{
	struct fixture *fixture = *state;
	const char *name = "iqn.2026-01.org.example:node";
	struct secret secret = { .bytes = "123456789abc", .length = 12 };
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);
	struct fault fault = { 0 };

	assert_int_equal(manager_node_set_name(fixture->manager, name, NULL, &fault), 0);
	assert_int_equal(manager_node_set_target_secret(fixture->manager, &secret, &reply, &fault),
			 0);
	fixture_wait(fixture, &result);
	assert_string_equal(manager_node_name(fixture->manager), name);
	fixture_restart(fixture);
	assert_string_equal(manager_node_name(fixture->manager), name);
}

static void manager_can_close_while_sessions_reconnect(void **state)
{
	struct fixture *fixture = *state;
	const struct manager_login_options options = { .persistent = true };

	fixture_log_in(fixture, &options);
	fixture->portals[0].behavior = FIXTURE_PORTAL_UNRESPONSIVE;
	fixture->portals[1].behavior = FIXTURE_REFUSES;
	fixture_lose(fixture, 1, PLANE_DOWN_TIMEOUT);
	fixture_lose(fixture, 2, PLANE_DOWN_RESET);
	fixture_lose(fixture, 3, PLANE_DOWN_RESET);
	fixture_run(fixture, NULL);
	fixture_restart(fixture);
	fixture_run(fixture, NULL);
	fixture->portals[0].behavior = FIXTURE_PORTAL_ACCEPTS;
	fixture->portals[1].behavior = FIXTURE_PORTAL_ACCEPTS;
	fixture_run(fixture, has_four_up);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		ROW(portal_add_finds_the_target),
		ROW(adding_a_portal_again_succeeds),
		ROW(removal_of_an_absent_object_succeeds),
		ROW(a_logout_from_a_mistyped_target_suggests_the_name),
		ROW(new_portal_is_not_added_if_discovery_fails),
		ROW(discovery_is_retried_after_connection_failure),
		ROW(discovery_is_retried_after_login_rejection),
		ROW(discovery_uses_a_different_isid_per_portal),
		ROW(targets_are_known_after_a_restart),
		ROW(login_publishes_one_map),
		ROW(two_luns_get_two_maps),
		ROW(stats_reset_applies_to_one_map_or_all),
		ROW(path_events_include_the_map_name),
		ROW(map_event_includes_a_path_added_later),
		ROW(login_to_one_portal),
		ROW(several_sessions_to_one_portal),
		ROW(session_ids_survive_a_reboot),
		ROW(rejected_logins_do_not_consume_session_ids),
		ROW(session_ids_of_a_second_login_survive_a_reboot),
		ROW(login_burst_is_reported_to_the_data_plane),
		ROW(manually_added_target_keeps_its_portals),
		ROW(one_shot_discovery_stores_nothing),
		ROW(login_without_discovery_needs_a_portal),
		ROW(failed_login_leaves_no_session),
		ROW(temporary_redirect_applies_to_one_login),
		ROW(a_permanent_redirect_is_kept_while_it_works),
		ROW(redirect_to_other_portal_group_confirms_no_write_drain),
		ROW(redirect_loop_fails_with_eloop),
		ROW(a_persistent_login_is_stored_though_it_fails),
		ROW(failing_login_accepts_new_credentials),
		ROW(pending_login_restarts_with_new_credentials),
		ROW(persistent_sessions_keep_isids_after_restart),
		ROW(existing_sessions_can_be_made_persistent),
		ROW(a_login_is_stored_once),
		ROW(concurrent_logins_create_one_session),
		ROW(duplicate_login_record_creates_one_session),
		ROW(wrong_secrets_are_refused),
		ROW(logout_removes_sessions_and_maps),
		ROW(logout_of_the_last_path_needs_force),
		ROW(logout_cancels_a_reconnect),
		ROW(events_come_in_order),
		ROW(reply_is_not_called_after_manager_forget),
		ROW(node_name_is_normalized_and_stored),
		ROW(concurrent_chap_change_keeps_new_node_name),
		ROW(manager_can_close_while_sessions_reconnect),
	};

	return cmocka_run_group_tests_name("manager", tests, NULL, NULL);
}
