/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests of discovery, login, logout and events in the manager, using the rig's target and plane. */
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
	struct rig *rig = *state;
	struct rig_command_result answer;
	const struct manager_reply reply = rig_reply(&answer);
	char text[32];

	assert_int_equal(manager_portal_add(rig->manager, rig_portal_name(rig, 0, text), NULL,
					    &reply, NULL),
			 0);
	rig_wait(rig, &answer);
	assert_int_equal(answer.code, 0);
	assert_int_equal(answer.parts, 1);
	assert_string_equal(answer.last_object, RIG_TARGET);
	assert_string_equal(rig_json_field(manager_describe_targets(rig->manager, NULL), "/0/name"),
			    RIG_TARGET);
	assert_int_equal(rig_count(manager_describe_targets(rig->manager, NULL), "/0/mechanisms"),
			 1);
	assert_int_equal(rig_count(manager_describe_targets(rig->manager, NULL), "/0/portals"),
			 RIG_PORTALS);
}

static void adding_a_portal_again_succeeds(void **state)
{
	const struct manager_login_options options = {
		.values = LOGIN_ONE(DATA_DIGEST, ISCSI_DIGEST_OFFER_CRC32C_NONE)
	};
	struct rig *rig = *state;
	struct rig_command_result answer;
	struct manager_reply reply;
	char text[32];

	for (unsigned int i = 0; i < 3; i++) {
		reply = rig_reply(&answer);
		assert_int_equal(manager_portal_add(rig->manager, rig_portal_name(rig, 0, text),
						    i == 2 ? &options : NULL, &reply, NULL),
				 0);
		rig_wait(rig, &answer);
		assert_int_equal(answer.code, 0);
		/* the existing portal, plus its target */
		assert_int_equal(answer.parts, i == 0 ? 1 : 2);
		assert_string_equal(answer.last_object, RIG_TARGET);
		assert_int_equal(status_of(rig).portals, 1);
	}
	reply = rig_reply(&answer);
	assert_int_equal(manager_login(rig->manager, RIG_TARGET, NULL, 0, NULL, &reply, NULL), 0);
	rig_wait(rig, &answer);
	assert_true(rig->portals[0].asked_for_digest); /* the most recent options apply */
}

static void add_target(struct rig *rig, const char *portal)
{
	struct rig_command_result answer;
	const struct manager_reply reply = rig_reply(&answer);

	assert_int_equal(manager_target_add(rig->manager, RIG_TARGET, &portal, 1, NULL, &reply,
					    NULL),
			 0);
	rig_wait(rig, &answer);
	assert_int_equal(answer.code, 0);
}

static int remove_one(struct rig *rig, size_t what, const char *name,
		      struct rig_command_result *answer, struct fault *fault)
{
	const struct manager_session_selector at = { .portal = name };
	const struct manager_reply reply = rig_reply(answer);
	struct manager *manager = rig->manager;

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

/* A repeated removal changes nothing. For a name that never existed, the error lists valid ones. */
static void repeated_removal_succeeds_but_unknown_name_fails(void **state)
{
	static const char *const wrong[] = { "192.0.2.7",
					     "192.0.2.7",
					     "iqn.2026-01.org.example:no",
					     "iqn.2026-01.org.example:no",
					     "no",
					     "no" };
	const struct manager_login_options persistent = { .persistent = true };
	struct rig *rig = *state;
	struct rig_command_result answer;
	char portal[32];
	const char *right[] = {
		rig_portal_name(rig, 0, portal), portal, RIG_TARGET, RIG_TARGET, "mpath0", "mpath0"
	};

	rig->portals_listed = 1;
	rig_log_in(rig, &persistent);
	add_target(rig, portal);
	for (size_t i = 0; i < ARRAY_SIZE(wrong); i++) {
		struct fault fault = { 0 };

		assert_int_equal(remove_one(rig, i, wrong[i], &answer, &fault), -ENOENT);
		assert_non_null(strstr(fault.text, i == 5 ? "none exist" : right[i]));
	}
	for (size_t i = 0; i < 2 * ARRAY_SIZE(right); i++) {
		assert_int_equal(remove_one(rig, i / 2, right[i / 2], &answer, NULL), 0);
		rig_wait(rig, &answer);
		assert_int_equal(answer.code, 0);
		assert_int_equal(answer.unneeded, i % 2 == 1 || i / 2 == 4);
	}
}

/* Otherwise the administrator would only notice the typo after pulling a cable. */
static void a_logout_from_a_mistyped_target_is_an_error(void **state)
{
	const struct manager_session_selector which = { .target = "iqn.2026-01.org.example:rog" };
	const struct manager_session_selector other = { .target =
								"iqn.2026-01.org.example:another" };
	struct rig *rig = *state;
	struct fault fault = { 0 };

	rig_log_in(rig, NULL);
	assert_int_equal(manager_logout(rig->manager, &which, false, NULL, &fault), -ENOENT);
	assert_non_null(strstr(fault.text, RIG_TARGET));
	assert_int_equal(manager_logout(rig->manager, &other, false, NULL, &fault), -ENOENT);
	assert_null(strstr(fault.text, RIG_TARGET));
}

static void portal_is_stored_although_discovery_fails(void **state)
{
	struct rig *rig = *state;
	struct rig_command_result answer;
	const struct manager_reply reply = rig_reply(&answer);
	char text[32];

	rig->portals[0].behavior = RIG_REFUSES;
	assert_int_equal(manager_portal_add(rig->manager, rig_portal_name(rig, 0, text), NULL,
					    &reply, NULL),
			 0);
	rig_wait(rig, &answer);
	assert_true(answer.code < 0);
	assert_non_null(strstr(answer.text, text));
	/* A user who mistyped the address must learn that the portal was stored anyway. */
	assert_int_equal(answer.cause, CAUSE_DISCOVERY_FAILED);
	assert_int_equal(status_of(rig).portals, 1);
}

static bool target_is_known(struct rig *rig)
{
	return status_of(rig).targets == 1;
}

static void discover_late(struct rig *rig, enum rig_portal_behavior behavior)
{
	struct rig_command_result answer;
	const struct manager_reply reply = rig_reply(&answer);
	char text[32];

	rig->portals[0].behavior = behavior;
	assert_int_equal(manager_portal_add(rig->manager, rig_portal_name(rig, 0, text), NULL,
					    &reply, NULL),
			 0);
	rig_wait(rig, &answer);
	rig->portals[0].behavior = RIG_PORTAL_ACCEPTS;
	rig_run(rig, target_is_known);
}

/* After a power failure, hosts come up before their storage. */
static void discovery_is_retried_after_connection_failure(void **state)
{
	discover_late(*state, RIG_REFUSES);
}

/* A target that is still starting may not have loaded its access list yet. */
static void discovery_is_retried_after_login_rejection(void **state)
{
	discover_late(*state, RIG_DENIES);
}

/*
 * A target with several portals closes a discovery session when another one logs in with the same
 * initiator name and ISID.
 */
static void discovery_uses_a_different_isid_per_portal(void **state)
{
	struct rig *rig = *state;
	struct rig_command_result answers[2];
	char text[32];

	for (unsigned int i = 0; i < 2; i++) {
		const struct manager_reply reply = rig_reply(&answers[i]);

		assert_int_equal(manager_portal_add(rig->manager, rig_portal_name(rig, i, text),
						    NULL, &reply, NULL),
				 0);
		rig_wait(rig, &answers[i]);
	}
	assert_memory_not_equal(rig->portals[0].discovery_isid, rig->portals[1].discovery_isid, 6);
}

static void one_shot_discovery_stores_nothing(void **state)
{
	struct rig *rig = *state;
	struct rig_command_result answer;
	struct manager_reply reply = rig_reply(&answer);
	char text[32];
	const char *portal = rig_portal_name(rig, 0, text);

	assert_int_equal(manager_discover(rig->manager, portal, NULL, &reply, NULL), 0);
	rig_wait(rig, &answer);
	assert_int_equal(answer.code, 0);
	assert_int_equal(answer.parts, RIG_PORTALS); /* all addresses of the target */
	assert_string_equal(answer.last_object, RIG_TARGET);
	assert_int_equal(status_of(rig).portals, 0);
	assert_int_equal(status_of(rig).targets, 0);
	rig->portals[0].behavior = RIG_REFUSES;
	reply = rig_reply(&answer);
	assert_int_equal(manager_discover(rig->manager, portal, NULL, &reply, NULL), 0);
	rig_wait(rig, &answer);
	assert_true(answer.code < 0);
	assert_int_equal(answer.parts, 0);
	assert_int_equal(status_of(rig).portals, 0);
	/* The manager may be closed before the discovery completes. */
	assert_int_equal(manager_discover(rig->manager, portal, NULL, NULL, NULL), 0);
}

static void login_without_discovery_needs_a_portal(void **state)
{
	const struct manager_login_options unlisted = { .unlisted = true };
	const struct manager_session_selector which = { .target = RIG_TARGET };
	struct rig *rig = *state;
	struct rig_command_result answer;
	struct manager_reply reply = rig_reply(&answer);
	char text[32];
	const char *portal = rig_portal_name(rig, 1, text);

	assert_int_equal(manager_login(rig->manager, RIG_TARGET, &portal, 1, NULL, &reply, NULL),
			 -ENOENT);
	assert_int_equal(manager_login(rig->manager, RIG_TARGET, &portal, 1, &unlisted, &reply,
				       NULL),
			 0);
	rig_wait(rig, &answer);
	assert_int_equal(answer.code, 0);
	assert_int_equal(status_of(rig).sessions, 1);
	assert_int_equal(rig->portals[1].logins, 1);
	reply = rig_reply(&answer);
	assert_int_equal(manager_logout(rig->manager, &which, false, &reply, NULL), 0);
	rig_wait(rig, &answer);
	assert_int_equal(status_of(rig).targets, 0);
	/* Without a portal argument, only portals that are already known can be used. */
	assert_int_equal(manager_login(rig->manager, RIG_TARGET, NULL, 0, &unlisted, &reply, NULL),
			 -ENOENT);
}

static void targets_are_known_after_a_restart(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, NULL);
	for (size_t i = 0; i < RIG_PORTALS; i++)
		rig->portals[i].behavior = RIG_REFUSES;
	rig_restart(rig);
	assert_int_equal(status_of(rig).targets, 1);
}

static void login_publishes_one_map(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, NULL);
	assert_true(has_four_live_paths(rig));
	assert_int_equal(status_of(rig).sessions_up, 4);
	assert_int_equal(status_of(rig).maps, 1);
	assert_int_equal(status_of(rig).maps_ok, 1);
	assert_int_equal(rig_map(rig, NULL)->blocks, 2048);
	assert_string_equal(rig_map(rig, NULL)->policy, "least-queue-depth");
	assert_false(rig->isid_used_early);
}

static void two_luns_get_two_maps(void **state)
{
	struct rig *rig = *state;

	rig->units[1] = (struct rig_lun){ .present = true, .naa = 2, .blocks = 4096 };
	rig_log_in(rig, NULL);
	assert_int_equal(status_of(rig).maps, 2);
	assert_int_equal(status_of(rig).paths_usable, 8);
}

static void stats_reset_applies_to_one_map_or_all(void **state)
{
	struct rig *rig = *state;

	rig->units[1] = (struct rig_lun){ .present = true, .naa = 2, .blocks = 4096 };
	rig_log_in(rig, NULL);
	assert_int_equal(manager_reset_stats(rig->manager, "mpath1", NULL), 0);
	assert_int_equal(rig_map(rig, "mpath0")->resets, 0);
	assert_int_equal(rig_map(rig, "mpath1")->resets, 1);
	assert_int_equal(manager_reset_stats(rig->manager, NULL, NULL), 0);
	assert_int_equal(rig_map(rig, "mpath0")->resets, 1);
	assert_int_equal(manager_reset_stats(rig->manager, "mpath2", NULL), -ENOENT);
}

static void count_path_events_of_map(void *owner, const struct manager_event *event)
{
	*(size_t *)owner += strcmp(event->noun, "path") == 0 && event->map &&
			    strcmp(event->map, "mpath0") == 0;
}

/* One journal query must be able to find all events of a map. */
static void path_events_include_the_map_name(void **state)
{
	struct rig *rig = *state;
	struct manager_subscription *subscription;
	size_t count = 0;

	rig_log_in(rig, NULL);
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	rig_run(rig, has_four_up);
	assert_int_equal(manager_subscribe(rig->manager, 0, count_path_events_of_map, &count,
					   &subscription, NULL),
			 0);
	manager_unsubscribe(subscription);
	assert_true(count >= 2); /* path lost, path restored */
}

static void map_event_includes_a_path_added_later(void **state)
{
	struct rig *rig = *state;
	struct rig_command_result answer;
	const struct manager_reply reply = rig_reply(&answer);
	char name[32];
	const char *portal = rig_portal_name(rig, 1, name);

	rig->portals_listed = 1;
	rig_log_in(rig, NULL);
	add_target(rig, portal);
	assert_int_equal(manager_login(rig->manager, RIG_TARGET, &portal, 1, NULL, &reply, NULL),
			 0);
	rig_wait(rig, &answer);
	rig_run(rig, NULL);
	assert_string_equal(rig_json_field(manager_describe_maps(rig->manager, NULL),
					   "/0/last_event"),
			    "2 of 2 paths usable");
}

static void login_to_one_portal(void **state)
{
	struct rig *rig = *state;
	struct rig_command_result answer;
	struct manager_reply reply;
	char text[32];
	const char *portal = rig_portal_name(rig, 2, text);

	rig->portals_listed = 3;
	rig_log_in(rig, NULL);
	reply = rig_reply(&answer);
	assert_int_equal(manager_login(rig->manager, RIG_TARGET, &portal, 1, NULL, &reply, NULL),
			 0);
	rig_wait(rig, &answer);
	assert_int_equal(answer.code, 0);
	assert_int_equal(answer.parts, 1); /* already logged in: success, no second session */
	assert_int_equal(answer.unneeded, 1);
	assert_int_equal(status_of(rig).sessions, 3);
	portal = rig_portal_name(rig, 3, text);
	assert_int_equal(manager_login(rig->manager, RIG_TARGET, &portal, 1, NULL, &reply, NULL),
			 -ENOENT);
	assert_int_equal(manager_login(rig->manager, "iqn.2026-01.org.example:no", NULL, 0, NULL,
				       &reply, NULL),
			 -ENOENT);
}

/* Log in until each portal has @count sessions. */
static void add_sessions(struct rig *rig, uint32_t count)
{
	const struct manager_login_options options = { .sessions = count };
	struct rig_command_result answer;
	const struct manager_reply reply = rig_reply(&answer);

	assert_int_equal(manager_login(rig->manager, RIG_TARGET, NULL, 0, &options, &reply, NULL),
			 0);
	rig_wait(rig, &answer);
	assert_int_equal(status_of(rig).sessions_up, RIG_PORTALS * count);
}

static void note_ids(void *owner, const struct manager_session_view *view)
{
	*(unsigned int *)owner |= 1U << view->id;
}

static bool has_three_sessions(struct rig *rig)
{
	return status_of(rig).sessions_up == 3;
}

/* Administrators use session ids in notes and scripts. */
static void session_ids_survive_a_reboot(void **state)
{
	const struct manager_login_options options = { .persistent = true };
	struct rig *rig = *state;
	struct rig_command_result answer;
	struct manager_reply reply;
	unsigned int before = 0;
	unsigned int after = 0;
	char text[32];

	rig_log_in(rig, &options);
	reply = rig_reply(&answer);
	assert_int_equal(manager_persistent_remove(rig->manager, RIG_TARGET,
						   rig_portal_name(rig, 0, text), NULL, &reply,
						   NULL),
			 0);
	rig_wait(rig, &answer);
	manager_visit_sessions(rig->manager, note_ids, &before);
	reboot(rig);
	rig_run(rig, has_three_sessions);
	manager_visit_sessions(rig->manager, note_ids, &after);
	assert_int_equal(before, 0x1e);
	assert_int_equal(after, 0x1c);
}

static void rejected_logins_do_not_consume_session_ids(void **state)
{
	const struct manager_login_options options = { .persistent = true };
	struct rig *rig = *state;
	struct rig_command_result answer;
	struct manager_reply reply = rig_reply(&answer);
	unsigned int ids = 0;
	char text[32];

	assert_int_equal(manager_portal_add(rig->manager, rig_portal_name(rig, 0, text), NULL,
					    &reply, NULL),
			 0);
	rig_wait(rig, &answer);
	for (size_t i = 0; i < RIG_PORTALS; i++)
		rig->portals[i].behavior = RIG_DENIES;
	for (int attempt = 0; attempt < 2; attempt++) {
		reply = rig_reply(&answer);
		assert_int_equal(manager_login(rig->manager, RIG_TARGET, NULL, 0, NULL, &reply,
					       NULL),
				 0);
		rig_wait(rig, &answer);
		assert_int_equal(answer.failed_parts, RIG_PORTALS);
	}
	for (size_t i = 0; i < RIG_PORTALS; i++)
		rig->portals[i].behavior = RIG_PORTAL_ACCEPTS;
	rig_log_in(rig, &options);
	manager_visit_sessions(rig->manager, note_ids, &ids);
	assert_int_equal(ids, 0x1e);
}

static void session_ids_of_a_second_login_survive_a_reboot(void **state)
{
	const struct manager_login_options options = { .persistent = true };
	const struct manager_session_selector which = { .target = RIG_TARGET };
	struct rig *rig = *state;
	struct rig_command_result answer;
	struct manager_reply reply = rig_reply(&answer);
	unsigned int before = 0;
	unsigned int after = 0;

	rig_log_in(rig, &options);
	assert_int_equal(manager_logout(rig->manager, &which, false, &reply, NULL), 0);
	rig_wait(rig, &answer);
	reply = rig_reply(&answer);
	assert_int_equal(manager_login(rig->manager, RIG_TARGET, NULL, 0, &options, &reply, NULL),
			 0);
	rig_wait(rig, &answer);
	manager_visit_sessions(rig->manager, note_ids, &before);
	reboot(rig);
	rig_run(rig, has_four_up);
	manager_visit_sessions(rig->manager, note_ids, &after);
	assert_int_equal(before, 0x1e0);
	assert_int_equal(after, before);
}

static void several_sessions_to_one_portal(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, NULL);
	add_sessions(rig, 2);
	for (uint32_t a = 1; a <= 8; a++) /* each session needs a unique ISID */
		for (uint32_t b = a + 1; b <= 8; b++)
			assert_memory_not_equal(rig->sessions[a].isid, rig->sessions[b].isid, 6);
}

static unsigned int count_burst_sessions(const struct rig *rig)
{
	unsigned int count = 0;

	for (size_t i = 0; i < RIG_SESSIONS; i++)
		count += rig->sessions[i].crowded;
	return count;
}

static void login_burst_is_reported_to_the_data_plane(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, NULL);
	assert_int_equal(count_burst_sessions(rig), 0);
	add_sessions(rig, 4);
	assert_in_range(count_burst_sessions(rig), 1,
			15); /* the last login has no concurrent logins */
}

#define TARGET_PORTALS 64

static size_t count_portals(struct rig *rig)
{
	struct json_object *targets = manager_describe_targets(rig->manager, NULL);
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
	struct rig *rig = *state;
	char texts[TARGET_PORTALS + 1][32];
	const char *portals[TARGET_PORTALS + 1];
	struct rig_command_result answer;
	const struct manager_reply reply = rig_reply(&answer);

	for (unsigned int i = 0; i <= TARGET_PORTALS; i++) {
		if (i < RIG_PORTALS)
			rig_portal_name(rig, i, texts[i]);
		else
			snprintf(texts[i], sizeof(texts[i]), "10.0.0.%u:3260", i);
		portals[i] = texts[i];
	}
	assert_int_equal(manager_target_add(rig->manager, RIG_TARGET, portals, TARGET_PORTALS + 1,
					    NULL, &reply, NULL),
			 -EINVAL);
	assert_int_equal(manager_target_add(rig->manager, RIG_TARGET, portals, TARGET_PORTALS, NULL,
					    &reply, NULL),
			 0);
	rig_wait(rig, &answer);
	assert_int_equal(answer.code, 0);
	rig_restart(rig);
	assert_int_equal(count_portals(rig), TARGET_PORTALS);
	add_target(rig, portals[1]);
	rig_restart(rig);
	assert_int_equal(count_portals(rig), 1);
}

static void failed_login_leaves_no_session(void **state)
{
	struct rig *rig = *state;
	struct rig_command_result answer;
	const struct manager_reply reply = rig_reply(&answer);
	const char *target = RIG_TARGET;
	char text[32];
	const char *portal = rig_portal_name(rig, 1, text);

	rig->portals[1].behavior = RIG_DENIES;
	add_target(rig, portal);
	assert_int_equal(manager_login(rig->manager, target, NULL, 0, NULL, &reply, NULL), 0);
	rig_wait(rig, &answer);
	assert_int_equal(answer.code, -EACCES);
	assert_int_equal(answer.failed_parts, 1);
	assert_non_null(strstr(answer.text, portal));
	assert_int_equal(status_of(rig).sessions, 0);
}

static void log_in_at_one(struct rig *rig, unsigned int portal, struct rig_command_result *answer)
{
	const struct manager_reply reply = rig_reply(answer);
	char text[32];
	const char *name = rig_portal_name(rig, portal, text);

	add_target(rig, name);
	assert_int_equal(manager_login(rig->manager, RIG_TARGET, NULL, 0, NULL, &reply, NULL), 0);
	rig_wait(rig, answer);
}

static bool is_at_the_first_portal(struct rig *rig)
{
	return rig->portals[0].logins == 1 && status_of(rig).sessions_up == 1;
}

static bool is_at_the_second_portal(struct rig *rig)
{
	return rig->portals[1].logins == 1 && status_of(rig).sessions_up == 1;
}

static void temporary_redirect_applies_to_one_login(void **state)
{
	struct rig *rig = *state;
	struct rig_command_result answer;
	char text[32];

	rig->portals[0].behavior = RIG_MOVED;
	rig->portals[1].behavior = RIG_MOVED;
	log_in_at_one(rig, 0, &answer);
	assert_int_equal(answer.code, 0);
	assert_int_equal(rig->portals[2].logins, 1);
	assert_string_equal(rig_session_field(rig, 1, "redirected"), "true");
	assert_string_equal(rig_session_field(rig, 1, "address"), rig_portal_name(rig, 2, text));
	assert_string_equal(rig_session_field(rig, 1, "portal"), rig_portal_name(rig, 0, text));
	rig->portals[0].behavior = RIG_PORTAL_ACCEPTS;
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	rig_run(rig, is_at_the_first_portal); /* the next login starts at the original portal */
}

static bool new_portal_has_second_login(struct rig *rig)
{
	return rig->portals[1].logins == 2 && status_of(rig).sessions_up == 1;
}

static void a_permanent_redirect_is_kept_while_it_works(void **state)
{
	struct rig *rig = *state;
	struct rig_command_result answer;

	rig->portals[0].behavior = RIG_MOVED_PERMANENTLY;
	log_in_at_one(rig, 0, &answer);
	assert_int_equal(answer.code, 0);
	rig->portals[0].behavior = RIG_PORTAL_ACCEPTS;
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	rig_run(rig, new_portal_has_second_login);
	rig->portals[1].behavior = RIG_REFUSES;
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	rig_run(rig, is_at_the_first_portal); /* the new address fails: retry the original */
}

/*
 * Another portal group is another I_T nexus, so this login does not terminate the commands of the
 * lost session.
 */
static void redirect_to_other_portal_group_confirms_no_drain(void **state)
{
	struct rig *rig = *state;
	struct rig_command_result answer;

	rig->portals[1].tag = 2;
	log_in_at_one(rig, 0, &answer);
	rig->portals[0].behavior = RIG_MOVED;
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	rig_run(rig, is_at_the_second_portal);
	assert_int_equal(rig->sessions[1].proven, 0);
}

static void redirect_loop_fails_with_eloop(void **state)
{
	struct rig *rig = *state;
	struct rig_command_result answer;

	for (size_t i = 0; i < RIG_PORTALS; i++)
		rig->portals[i].behavior = RIG_MOVED;
	log_in_at_one(rig, 0, &answer);
	assert_int_equal(answer.code, -ELOOP);
	assert_int_equal(status_of(rig).sessions, 0);
}

static void a_persistent_login_is_stored_though_it_fails(void **state)
{
	struct rig *rig = *state;
	const struct manager_login_options options = { .persistent = true };
	struct rig_command_result answer;
	const struct manager_reply reply = rig_reply(&answer);
	char text[32];
	const char *portal = rig_portal_name(rig, 1, text);

	rig->portals[1].behavior = RIG_REFUSES;
	add_target(rig, portal);
	assert_int_equal(manager_login(rig->manager, RIG_TARGET, NULL, 0, &options, &reply, NULL),
			 0);
	rig_wait(rig, &answer);
	assert_true(answer.code < 0);
	assert_int_equal(status_of(rig).persistents, 1);
	assert_int_equal(status_of(rig).sessions, 1); /* the session keeps retrying */
	rig->portals[1].behavior = RIG_PORTAL_ACCEPTS;
	rig_restart(rig);
	assert_int_equal(status_of(rig).persistents, 1);
}

static void log_in_again(struct rig *rig, const struct manager_login_options *options)
{
	struct rig_command_result answer;
	const struct manager_reply reply = rig_reply(&answer);

	assert_int_equal(manager_login(rig->manager, RIG_TARGET, NULL, 0, options, &reply, NULL),
			 0);
	rig_wait(rig, &answer);
	assert_int_equal(answer.code, 0);
}

/* Start a login without CHAP to a portal that rejects or ignores it. */
static void begin_without_chap(struct rig *rig, enum rig_portal_behavior behavior,
			       struct rig_command_result *answer)
{
	const struct manager_login_options without = { .persistent = true };
	const struct manager_reply reply = rig_reply(answer);
	char text[32];

	rig->portals[1].behavior = behavior;
	add_target(rig, rig_portal_name(rig, 1, text));
	assert_int_equal(manager_login(rig->manager, RIG_TARGET, NULL, 0, &without, &reply, NULL),
			 0);
}

static void log_in_with_chap(struct rig *rig)
{
	struct secret secret = { .bytes = "123456789abc", .length = 12 };
	const struct manager_login_options chap = { .has_auth = true,
						    .auth = STORE_AUTH_CHAP,
						    .secret = &secret };

	rig->portals[1].behavior = RIG_PORTAL_ACCEPTS;
	log_in_again(rig, &chap);
}

static void failing_login_accepts_new_credentials(void **state)
{
	struct rig *rig = *state;
	struct rig_command_result answer;

	begin_without_chap(rig, RIG_DENIES, &answer);
	rig_wait(rig, &answer);
	assert_true(answer.code < 0);
	log_in_with_chap(rig);
	assert_int_equal(rig_count_chap(rig), 1);
	rig_restart(rig); /* the stored login has the secret, too */
	assert_int_equal(rig_count_chap(rig), 1);
}

static bool portal_one_has_connection(struct rig *rig)
{
	return !list_empty(&rig->portals[1].connections);
}

/* The first login was sent without CHAP. It must not succeed now that CHAP is required. */
static void pending_login_restarts_with_new_credentials(void **state)
{
	struct rig *rig = *state;
	struct rig_command_result answer;

	begin_without_chap(rig, RIG_PORTAL_UNRESPONSIVE, &answer);
	rig_run(rig, portal_one_has_connection);
	rig_run(rig, NULL);
	log_in_with_chap(rig);
	if (!answer.done)
		rig_wait(rig, &answer);
	assert_int_equal(answer.code, 0);
	assert_int_equal(rig_count_chap(rig), 1);
}

static void persistent_sessions_keep_isids_after_restart(void **state)
{
	struct rig *rig = *state;
	const struct manager_login_options options = { .persistent = true };
	uint8_t isids[RIG_PORTALS][6];
	char name[128];

	rig_log_in(rig, &options);
	for (size_t i = 0; i < RIG_PORTALS; i++)
		memcpy(isids[i], rig->portals[i].last_isid, 6);
	strcpy(name, rig_map(rig, NULL)->name);
	rig_restart(rig);
	rig_run(rig, has_four_up);
	for (size_t i = 0; i < RIG_PORTALS; i++)
		assert_memory_equal(isids[i], rig->portals[i].last_isid, 6);
	assert_string_equal(name, rig_map(rig, NULL)->name);
}

static void existing_sessions_can_be_made_persistent(void **state)
{
	struct rig *rig = *state;
	const struct manager_login_options options = { .persistent = true };
	struct rig_command_result answer;
	struct manager_reply reply;

	rig->portals_listed = 3;
	rig_log_in(rig, NULL);
	for (unsigned int round = 0; round < 2; round++) { /* the second round changes nothing */
		reply = rig_reply(&answer);
		assert_int_equal(manager_login(rig->manager, RIG_TARGET, NULL, 0, &options, &reply,
					       NULL),
				 0);
		rig_wait(rig, &answer);
		assert_int_equal(answer.code, 0);
		assert_int_equal(answer.parts, 3);
		assert_int_equal(status_of(rig).persistents, 3);
		assert_int_equal(status_of(rig).sessions, 3);
	}
	rig_restart(rig);
	assert_int_equal(status_of(rig).sessions, 3);
	reply = rig_reply(&answer);
	assert_int_equal(manager_persistent_remove(rig->manager, RIG_TARGET, NULL, NULL, &reply,
						   NULL),
			 0);
	rig_wait(rig, &answer);
	assert_int_equal(status_of(rig).persistents, 0);
	assert_int_equal(status_of(rig).sessions, 3); /* the sessions remain */
}

static void a_login_is_stored_once(void **state)
{
	struct rig *rig = *state;
	const struct manager_login_options only_store = { .persistent_only = true };
	const struct manager_login_options persistent = { .persistent = true };
	const struct manager_session_selector which = { .target = RIG_TARGET };
	struct rig_command_result answer;
	struct manager_reply reply;

	rig_log_in(rig, &persistent);
	reply = rig_reply(&answer);
	assert_int_equal(manager_logout(rig->manager, &which, false, &reply, NULL), 0);
	rig_wait(rig, &answer);
	assert_non_null(strstr(answer.last_detail, "until pathd restarts"));
	log_in_again(rig, &only_store);
	log_in_again(rig, &only_store);
	log_in_again(rig, &persistent);
	assert_int_equal(status_of(rig).persistents, 4);
	rig_restart(rig);
	assert_int_equal(status_of(rig).persistents, 4);
	assert_int_equal(status_of(rig).sessions, 4);
	rig_run(rig, has_four_up);
}

/* This holds whether the first login is waiting for the database or for the target. */
static void concurrent_logins_create_one_session(void **state)
{
	struct rig *rig = *state;
	struct secret secret = { .bytes = "123456789abc", .length = 12 };
	struct manager_login_options options = { .has_auth = true,
						 .auth = STORE_AUTH_CHAP,
						 .secret = &secret };
	struct rig_command_result answers[10];
	char text[32];

	add_target(rig, rig_portal_name(rig, 0, text));
	for (size_t i = 0; i < ARRAY_SIZE(answers); i++) {
		const struct manager_reply reply = rig_reply(&answers[i]);

		options.persistent = i >= ARRAY_SIZE(answers) / 2;
		assert_int_equal(manager_login(rig->manager, RIG_TARGET, NULL, 0, &options, &reply,
					       NULL),
				 0);
	}
	for (size_t i = 0; i < ARRAY_SIZE(answers); i++) {
		if (!answers[i].done)
			rig_wait(rig, &answers[i]);
		assert_int_equal(answers[i].code, 0);
		assert_int_equal(answers[i].parts, 1);
	}
	assert_int_equal(rig->portals[0].logins, 1);
	assert_int_equal(status_of(rig).sessions_up, 1);
	assert_int_equal(status_of(rig).persistents, 1);
}

/* Two sessions with the same ISID would replace each other indefinitely. */
static void duplicate_login_record_creates_one_session(void **state)
{
	struct rig *rig = *state;
	const struct manager_login_options persistent = { .persistent = true };
	struct store_change again = { .kind = STORE_PUT_LOGIN };
	struct store_image image = { 0 };
	struct fault fault = { 0 };

	rig_log_in(rig, &persistent);
	assert_int_equal(store_load(rig->store, &image, &fault), 0);
	again.login = image.logins[0];
	again.login.id = 1000;
	rig_store(rig, &again);
	store_image_free(&image);
	rig_restart(rig);
	assert_int_equal(status_of(rig).persistents, 5);
	assert_int_equal(status_of(rig).sessions, 4);
}

static void wrong_secrets_are_refused(void **state)
{
	struct rig *rig = *state;
	struct secret secret = { .bytes = "123456789abc", .length = 12 };
	struct manager_login_options options = {
		.has_auth = true,
		.auth = STORE_AUTH_MUTUAL,
		.secret = &secret,
		.target_secret = &secret,
	};
	struct fault fault = { 0 };

	rig_log_in(rig, NULL);
	assert_int_equal(manager_login(rig->manager, RIG_TARGET, NULL, 0, &options, NULL, &fault),
			 -EINVAL);
	assert_null(strstr(fault.text, "123456789abc"));
	options.secret = NULL;
	options.auth = STORE_AUTH_CHAP;
	assert_int_equal(manager_login(rig->manager, RIG_TARGET, NULL, 0, &options, NULL, &fault),
			 -EINVAL);
}

/* ---- logout ---- */

static bool has_no_session(struct rig *rig)
{
	return status_of(rig).sessions == 0;
}

static void logout_removes_sessions_and_maps(void **state)
{
	struct rig *rig = *state;
	const struct manager_session_selector which = { .target = RIG_TARGET };
	struct rig_command_result answer;
	struct manager_reply reply;

	rig_log_in(rig, NULL);
	reply = rig_reply(&answer);
	assert_int_equal(manager_logout(rig->manager, &which, false, &reply, NULL), 0);
	rig_wait(rig, &answer);
	assert_int_equal(answer.parts, 4);
	assert_int_equal(answer.code, 0);
	rig_run(rig, has_no_session);
	assert_null(rig_map(rig, NULL));
	assert_int_equal(status_of(rig).maps, 0);
	assert_int_equal(status_of(rig).targets, 1);
}

static void logout_of_the_last_path_needs_force(void **state)
{
	struct rig *rig = *state;
	const struct manager_session_selector three = { .target = RIG_TARGET };
	const struct manager_session_selector one = { .has_session = true, .session_id = 1 };
	struct rig_command_result answer;
	struct manager_reply reply;
	struct fault fault = { 0 };

	rig_log_in(rig, NULL);
	rig->events->map_clients(rig->manager, rig_map(rig, NULL)->id, 1);
	assert_int_equal(manager_logout(rig->manager, &three, false, NULL, &fault), -EBUSY);
	assert_int_equal(status_of(rig).sessions_up, 4);
	reply = rig_reply(&answer);
	assert_int_equal(manager_logout(rig->manager, &one, false, &reply, &fault), 0);
	rig_wait(rig, &answer);
	assert_int_equal(status_of(rig).sessions_up, 3);
	reply = rig_reply(&answer);
	assert_int_equal(manager_logout(rig->manager, &three, true, &reply, &fault), 0);
	rig_wait(rig, &answer);
	/* the map remains while it has clients */
	assert_int_equal(rig_map(rig, NULL)->path_count, 0);
	rig->events->map_clients(rig->manager, rig_map(rig, NULL)->id, 0);
	for (size_t i = 0; i < 100 && rig_map(rig, NULL); i++)
		rig_run(rig, NULL);
	assert_null(rig_map(rig, NULL));
}

static void logout_cancels_a_reconnect(void **state)
{
	struct rig *rig = *state;
	const struct manager_session_selector which = { .has_session = true, .session_id = 1 };
	struct rig_command_result answer;
	struct manager_reply reply;

	rig_log_in(rig, NULL);
	rig->portals[0].behavior = RIG_PORTAL_UNRESPONSIVE;
	rig_lose(rig, 1, PLANE_DOWN_TIMEOUT);
	reply = rig_reply(&answer);
	assert_int_equal(manager_logout(rig->manager, &which, false, &reply, NULL), 0);
	rig_wait(rig, &answer);
	assert_int_equal(answer.code, 0);
	assert_int_equal(status_of(rig).sessions, 3);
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
	struct rig *rig = *state;
	struct manager_subscription *subscription;
	uint64_t last = 0;

	rig_log_in(rig, NULL);
	assert_int_equal(manager_subscribe(rig->manager, 0, count_event, &last, &subscription,
					   NULL),
			 0);
	/* stored events are delivered immediately */
	assert_int_equal(last, status_of(rig).last_event);
	assert_true(last > 0);
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	rig_run(rig, has_four_up);
	assert_int_equal(last, status_of(rig).last_event);
	manager_unsubscribe(subscription);
}

static void reply_is_not_called_after_manager_forget(void **state)
{
	struct rig *rig = *state;
	struct rig_command_result answer;
	const struct manager_reply reply = rig_reply(&answer);
	char text[32];

	assert_int_equal(manager_portal_add(rig->manager, rig_portal_name(rig, 0, text), NULL,
					    &reply, NULL),
			 0);
	manager_cancel_replies(rig->manager, &answer);
	for (size_t i = 0; i < 100 && status_of(rig).targets == 0; i++)
		rig_run(rig, NULL);
	rig_run(rig, NULL);
	assert_int_equal(status_of(rig).targets, 1);
	assert_false(answer.done);
}

static void node_name_is_normalized_and_stored(void **state)
{
	struct rig *rig = *state;
	const char *name = "iqn.2026-01.org.example:NODE";
	struct rig_command_result answer;
	struct manager_reply reply = rig_reply(&answer);
	struct fault fault = { 0 };

	assert_int_equal(manager_node_set_name(rig->manager, "bad name", &reply, &fault), -EINVAL);
	assert_int_equal(manager_node_set_name(rig->manager, name, &reply, &fault), 0);
	rig_wait(rig, &answer);
	assert_string_equal(manager_node_name(rig->manager), "iqn.2026-01.org.example:node");
	rig_restart(rig);
	assert_string_equal(manager_node_name(rig->manager), "iqn.2026-01.org.example:node");
}

static void concurrent_chap_change_keeps_new_node_name(void **state)
{
	struct rig *rig = *state;
	const char *name = "iqn.2026-01.org.example:node";
	struct secret secret = { .bytes = "123456789abc", .length = 12 };
	const struct manager_chap_default chap = { .incoming = true, .secret = &secret };
	struct rig_command_result answer;
	const struct manager_reply reply = rig_reply(&answer);
	struct fault fault = { 0 };

	assert_int_equal(manager_node_set_name(rig->manager, name, NULL, &fault), 0);
	assert_int_equal(manager_node_set_chap(rig->manager, &chap, &reply, &fault), 0);
	rig_wait(rig, &answer);
	assert_string_equal(manager_node_name(rig->manager), name);
	rig_restart(rig);
	assert_string_equal(manager_node_name(rig->manager), name);
}

static void manager_can_close_while_sessions_reconnect(void **state)
{
	struct rig *rig = *state;
	const struct manager_login_options options = { .persistent = true };

	rig_log_in(rig, &options);
	rig->portals[0].behavior = RIG_PORTAL_UNRESPONSIVE;
	rig->portals[1].behavior = RIG_REFUSES;
	rig_lose(rig, 1, PLANE_DOWN_TIMEOUT);
	rig_lose(rig, 2, PLANE_DOWN_RESET);
	rig_lose(rig, 3, PLANE_DOWN_RESET);
	rig_run(rig, NULL);
	rig_restart(rig);
	rig_run(rig, NULL);
	rig->portals[0].behavior = RIG_PORTAL_ACCEPTS;
	rig->portals[1].behavior = RIG_PORTAL_ACCEPTS;
	rig_run(rig, has_four_up);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		ROW(portal_add_finds_the_target),
		ROW(adding_a_portal_again_succeeds),
		ROW(repeated_removal_succeeds_but_unknown_name_fails),
		ROW(a_logout_from_a_mistyped_target_is_an_error),
		ROW(portal_is_stored_although_discovery_fails),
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
		ROW(redirect_to_other_portal_group_confirms_no_drain),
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
