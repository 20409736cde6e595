/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Helpers for tests that use several targets with different names in one fixture. */
#pragma once

#include <json-c/json.h>
#include <string.h>

#include "manager-fixture-checks.h"

#define ALPHA "iqn.2026-01.org.example:alpha"
#define BETA "iqn.2026-01.org.example:beta"

static const struct manager_login_options persistent = { .persistent = true };

static inline bool has_one_up(struct fixture *fixture)
{
	return status_of(fixture).sessions_up == 1;
}

static inline bool has_two_up(struct fixture *fixture)
{
	return status_of(fixture).sessions_up == 2;
}

static inline bool has_three_up(struct fixture *fixture)
{
	return status_of(fixture).sessions_up == 3;
}

static inline void configure(struct fixture *fixture, const char *text)
{
	struct config *config = NULL;
	struct fault fault = { 0 };

	if (config_load_text("test.conf", text, &config, &fault) < 0)
		fail_msg("%s", fault.text);
	manager_reconfigure(fixture->manager, config);
	config_free(fixture->config);
	fixture->config = config;
}

/* Log in to @target through one portal. The fixture's portals accept any target name. */
static inline void log_in(struct fixture *fixture, const char *target, unsigned int portal,
			  const struct manager_login_options *options)
{
	char address[32];
	const char *const addresses[] = { fixture_portal_name(fixture, portal, address) };
	struct fixture_command_result result;
	struct manager_reply reply = fixture_reply(&result);

	assert_int_equal(manager_target_add(fixture->manager, target, addresses, 1, NULL, &reply,
					    NULL),
			 0);
	fixture_wait(fixture, &result);
	assert_int_equal(result.code, 0);
	reply = fixture_reply(&result);
	assert_int_equal(manager_login(fixture->manager, target, NULL, 0, options, &reply, NULL),
			 0);
	fixture_wait(fixture, &result);
	assert_int_equal(result.code, 0);
	fixture_run(fixture, NULL);
}

struct search {
	char map[128];
	char identity[264];
	size_t maps;
};

static inline const char *list_item_field(struct json_object *list, size_t index,
					  const char *member)
{
	return json_object_get_string(
		json_object_object_get(json_object_array_get_idx(list, index), member));
}

/** Return the name and WWID of the map with @target's LUN ("" if none), and the number of maps. */
static inline struct search search(struct fixture *fixture, const char *target)
{
	struct json_object *paths = manager_describe_paths(fixture->manager, NULL, -1);
	struct json_object *maps = manager_describe_maps(fixture->manager, NULL);
	struct search result = { .maps = json_object_array_length(maps) };

	for (size_t i = 0; i < json_object_array_length(paths); i++)
		if (strcmp(list_item_field(paths, i, "target"), target) == 0)
			strcpy(result.map, list_item_field(paths, i, "map"));
	for (size_t i = 0; i < result.maps; i++)
		if (strcmp(list_item_field(maps, i, "name"), result.map) == 0)
			strcpy(result.identity, list_item_field(maps, i, "wwid"));
	json_object_put(paths);
	json_object_put(maps);
	return result;
}

struct refusals {
	unsigned int count;
	char object[160];
	char reason[FAULT_TEXT_MAX];
	char hint[FAULT_TEXT_MAX];
};

static inline void record_refusal(void *owner, const struct manager_condition_view *view)
{
	struct refusals *refusals = owner;

	refusals->count++;
	snprintf(refusals->object, sizeof(refusals->object), "%s %s", view->noun, view->object);
	strcpy(refusals->reason, view->reason);
	strcpy(refusals->hint, view->hint);
}

static inline struct refusals refusals_of(struct fixture *fixture)
{
	struct refusals refusals = { 0 };

	manager_visit_conditions(fixture->manager, record_refusal, &refusals);
	return refusals;
}
