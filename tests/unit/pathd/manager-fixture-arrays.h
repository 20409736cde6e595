/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Helpers for tests that use several targets with different names in one rig. */
#pragma once

#include <json-c/json.h>
#include <string.h>

#include "manager-fixture-checks.h"

#define ALPHA "iqn.2026-01.org.example:alpha"
#define BETA "iqn.2026-01.org.example:beta"

static const struct manager_login_options persistent = { .persistent = true };

static inline bool has_one_up(struct rig *rig)
{
	return status_of(rig).sessions_up == 1;
}

static inline bool has_two_up(struct rig *rig)
{
	return status_of(rig).sessions_up == 2;
}

static inline bool has_three_up(struct rig *rig)
{
	return status_of(rig).sessions_up == 3;
}

static inline void configure(struct rig *rig, const char *text)
{
	struct config *config = NULL;
	struct fault fault = { 0 };

	if (config_load_text("test.conf", text, &config, &fault) < 0)
		fail_msg("%s", fault.text);
	manager_reconfigure(rig->manager, config);
	config_free(rig->config);
	rig->config = config;
}

/* Log in to @target through one portal. The rig's portals accept any target name. */
static inline void log_in(struct rig *rig, const char *target, unsigned int portal,
			  const struct manager_login_options *options)
{
	char address[32];
	const char *const addresses[] = { rig_portal_name(rig, portal, address) };
	struct rig_command_result answer;
	struct manager_reply reply = rig_reply(&answer);

	assert_int_equal(manager_target_add(rig->manager, target, addresses, 1, NULL, &reply, NULL),
			 0);
	rig_wait(rig, &answer);
	assert_int_equal(answer.code, 0);
	reply = rig_reply(&answer);
	assert_int_equal(manager_login(rig->manager, target, NULL, 0, options, &reply, NULL), 0);
	rig_wait(rig, &answer);
	assert_int_equal(answer.code, 0);
	rig_run(rig, NULL);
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
static inline struct search search(struct rig *rig, const char *target)
{
	struct json_object *paths = manager_describe_paths(rig->manager, NULL, -1);
	struct json_object *maps = manager_describe_maps(rig->manager, NULL);
	struct search result = { .maps = json_object_array_length(maps) };

	for (size_t i = 0; i < json_object_array_length(paths); i++)
		if (strcmp(list_item_field(paths, i, "target"), target) == 0)
			strcpy(result.map, list_item_field(paths, i, "map"));
	for (size_t i = 0; i < result.maps; i++)
		if (strcmp(list_item_field(maps, i, "name"), result.map) == 0)
			strcpy(result.identity, list_item_field(maps, i, "identity"));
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

static inline void record_refusal(void *owner, const struct manager_refusal_view *view)
{
	struct refusals *refusals = owner;

	refusals->count++;
	strcpy(refusals->object, view->object);
	strcpy(refusals->reason, view->reason);
	strcpy(refusals->hint, view->hint);
}

static inline struct refusals refusals_of(struct rig *rig)
{
	struct refusals refusals = { 0 };

	manager_visit_refusals(rig->manager, 32, record_refusal, &refusals);
	return refusals;
}
