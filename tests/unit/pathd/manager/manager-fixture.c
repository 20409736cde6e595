/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "manager-fixture.h"

#include <errno.h>
#include <json-c/json.h>
#include <json-c/json_pointer.h>
#include <setjmp.h>
#include <sqlite3.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include <cmocka.h>

#include "pathd/dsm-quirks.h"
#include "base/array.h"
#include "host/machine.h"
#include "manager-fixture-internal.h"
#include "util/log.h"
#include "util/pool.h"
#include "store/store.h"
#include "util/run-state.h"

#define RUN_LIMIT_S 60

static void open_all(struct fixture *fixture)
{
	struct fault fault = { 0 };
	struct manager_setup setup;
	struct machine machine;

	machine_identify("", fixture->state_dir, &machine);
	if (!machine.id[0]) /* as in a chroot or a container */
		strcpy(machine.id, "fixture");
	assert_int_equal(pool_new(fixture->event, 1, POOL_WITH_STORE, &fixture->pool, &fault), 0);
	if (store_open_on(fixture->state_dir, &machine, &fixture->store, &fault) < 0)
		fail_msg("%s", fault.text);
	store_attach(fixture->store, fixture->pool);
	if (secret_key_open(fixture->state_dir, &fixture->key, &fault) < 0)
		fail_msg("%s", fault.text);
	assert_int_equal(run_state_open(fixture->event, fixture->state_dir, fixture->boot_id,
					&fixture->run_state, &fault),
			 0);
	setup = (struct manager_setup){
		.run_state = fixture->run_state,
		.event = fixture->event,
		.plane_ops = &fixture->ops,
		.config = fixture->config,
		.secret_key = fixture->key,
		.store = fixture->store,
		.pool = fixture->pool,
		.initiator_name_file = fixture->host_name_file,
		.boot_maps_file = *fixture->known_file ? fixture->known_file : NULL,
		.history_file = *fixture->history_file ? fixture->history_file : NULL,
		.wwids_file = fixture->wwids_file,
		.sysfs_root = fixture->state_dir,
		.system_maps = &fixture->system_maps,
		.early = fixture->early,
		.read_cluster_ids = fixture->read_cluster_ids,
		.check_conflicts = fixture->check_conflicts,
	};
	fixture_plane_set_fixture(fixture);
	if (manager_open(&setup, &fixture->manager, &fault) < 0)
		fail_msg("%s", fault.text);
}

static void close_all(struct fixture *fixture)
{
	pool_drain(fixture->pool);
	manager_close(fixture->manager);
	run_state_close(fixture->run_state);
	pool_free(fixture->pool, 1000);
	store_close(fixture->store);
	secret_key_free(fixture->key);
}

static struct fixture *alloc_fixture(void)
{
	struct fixture *fixture = calloc(1, sizeof(*fixture));

	assert_non_null(fixture);
	log_start(getenv("RIG_LOG") ? LOG_LEVEL_DEBUG : LOG_LEVEL_ERROR);
	strcpy(fixture->state_dir, "/tmp/test-manager-XXXXXX");
	assert_non_null(mkdtemp(fixture->state_dir));
	assert_true(sd_event_new(&fixture->event) >= 0);
	for (unsigned int i = 0; i < FIXTURE_PORTALS; i++)
		fixture_portal_open(fixture, &fixture->portals[i]);
	fixture->portals_listed = FIXTURE_PORTALS;
	fixture->luns[0] = (struct fixture_lun){ .present = true, .naa = 1, .blocks = 2048 };
	fixture->config = config_new();
	assert_non_null(fixture->config);
	fixture->config->session.reconnect_min_ms = 5;
	fixture->config->session.reconnect_max_ms = 50;
	fixture->config->session.login_timeout_ms = 1000;
	/* The verification would add to the logins that many tests count. */
	fixture->config->session.shared_portals = CONFIG_SHARED_PORTALS_YES;
	/* test-write-drain-minimum-wait.c has the unverified targets. */
	fixture->config->map.quirks = 1U << DSM_QUIRK_DRAINS_AT_BARRIER;
	return fixture;
}

struct fixture *fixture_new(void)
{
	struct fixture *fixture = alloc_fixture();

	fixture->ops = fixture_plane;
	open_all(fixture);
	return fixture;
}

struct fixture *fixture_new_kernel(void (*prepare)(struct fixture *fixture))
{
	struct fixture *fixture = alloc_fixture();

	fixture_make_kernel_plane(fixture);
	if (prepare)
		prepare(fixture);
	open_all(fixture);
	return fixture;
}

void fixture_restart(struct fixture *fixture)
{
	close_all(fixture);
	open_all(fixture);
}

void fixture_restart_after(struct fixture *fixture, void (*between)(struct fixture *fixture))
{
	close_all(fixture);
	between(fixture);
	open_all(fixture);
}

void fixture_boot(struct fixture *fixture, void (*between)(struct fixture *fixture),
		  bool is_new_host)
{
	static const char *const files[] = { "pathd.db", "pathd.db-wal", "pathd.db.copy" };
	char path[96];

	close_all(fixture);
	for (size_t i = 0; is_new_host && i < ARRAY_SIZE(files); i++) {
		snprintf(path, sizeof(path), "%s/%s", fixture->state_dir, files[i]);
		unlink(path);
	}
	memset(fixture->sessions, 0, sizeof(fixture->sessions));
	memset(fixture->maps, 0, sizeof(fixture->maps));
	fixture->kernel.found_count = 0;
	assert_int_equal(secret_key_open(fixture->state_dir, &fixture->key, NULL), 0);
	between(fixture);
	secret_key_free(fixture->key);
	open_all(fixture);
}

void fixture_restart_changed(struct fixture *fixture, const char *sql)
{
	char path[96];
	sqlite3 *database;

	close_all(fixture);
	snprintf(path, sizeof(path), "%s/pathd.db", fixture->state_dir);
	assert_int_equal(sqlite3_open(path, &database), SQLITE_OK);
	assert_int_equal(sqlite3_exec(database, sql, NULL, NULL, NULL), SQLITE_OK);
	sqlite3_close(database);
	open_all(fixture);
}

void fixture_free(struct fixture *fixture)
{
	char command[128];

	close_all(fixture);
	config_free(fixture->config);
	for (unsigned int i = 0; i < FIXTURE_PORTALS; i++)
		fixture_portal_close(&fixture->portals[i]);
	sd_event_unref(fixture->event);
	snprintf(command, sizeof(command), "rm -rf %s", fixture->state_dir);
	assert_int_equal(system(command), 0);
	free(fixture);
}

const char *fixture_portal_name(const struct fixture *fixture, unsigned int portal, char text[32])
{
	snprintf(text, 32, "127.0.0.1:%u", fixture->portals[portal].port);
	return text;
}

/* Run the event loop until it has been idle for 20 ms, for at most 1000 iterations. */
static void run_until_idle(struct fixture *fixture)
{
	for (unsigned int turn = 0; turn < 1000; turn++)
		if (sd_event_run(fixture->event, 20000) == 0)
			return;
}

void fixture_run(struct fixture *fixture, bool (*done)(struct fixture *fixture))
{
	const time_t begun = time(NULL);

	if (!done)
		run_until_idle(fixture);
	while (done && !done(fixture)) {
		if (time(NULL) > begun + RUN_LIMIT_S)
			fail_msg("timed out waiting for the expected condition");
		assert_true(sd_event_run(fixture->event, 100000) >= 0);
	}
}

void fixture_store(struct fixture *fixture, const struct store_change *change)
{
	struct fault fault = { 0 };

	pool_drain(fixture->pool);
	assert_int_equal(store_apply(fixture->store, change, 1, &fault), 0);
}

void fixture_check_isid(struct fixture *fixture, const uint8_t isid[6])
{
	struct store_image image = { 0 };
	struct fault fault = { 0 };
	const struct plane_found *left = &fixture->kernel.found[0].found;
	/* The ISID of an adopted foreign session was chosen by another program. */
	bool found = !left->owned && memcmp(isid, left->negotiated.isid.bytes, 6) == 0;

	/* SQLite's own lock makes it safe to read concurrently with the pool's thread. */
	assert_int_equal(store_load(fixture->store, &image, &fault), 0);
	for (size_t i = 0; i < image.isid_count; i++)
		found |= memcmp(image.isids[i].isid.bytes, isid, 6) == 0;
	if (!found)
		fixture->isid_used_early = true;
	store_image_free(&image);
}

/* ---- command results ---- */

static void on_part(void *owner, const struct manager_part *part)
{
	struct fixture_command_result *result = owner;

	assert_false(result->done);
	result->warnings += part->warning;
	if (part->warning)
		return;
	result->changed |= !part->unchanged;
	result->parts++;
	result->failed_parts += part->fault != NULL;
	result->unneeded += part->unchanged;
	snprintf(result->last_object, sizeof(result->last_object), "%s", part->object);
	snprintf(result->last_map, sizeof(result->last_map), "%s", part->map ? part->map : "");
	snprintf(result->last_detail, sizeof(result->last_detail), "%s",
		 part->detail ? part->detail : "");
}

static void on_done(void *owner, const struct fault *fault)
{
	struct fixture_command_result *result = owner;

	assert_false(result->done);
	result->done = true;
	if (fault) {
		result->code = fault->code;
		result->cause = fault->cause;
		snprintf(result->text, sizeof(result->text), "%s", fault->text);
	}
}

struct manager_reply fixture_reply(struct fixture_command_result *result)
{
	memset(result, 0, sizeof(*result));
	return (struct manager_reply){ .part = on_part, .done = on_done, .owner = result };
}

void fixture_wait(struct fixture *fixture, struct fixture_command_result *result)
{
	const time_t begun = time(NULL);

	assert_false(result->done); /* a command must never complete synchronously */
	while (!result->done) {
		if (time(NULL) > begun + RUN_LIMIT_S)
			fail_msg("the command did not complete");
		assert_true(sd_event_run(fixture->event, 100000) >= 0);
	}
}

void fixture_log_in(struct fixture *fixture, const struct manager_login_options *options)
{
	struct fixture_command_result result;
	struct manager_reply reply = fixture_reply(&result);
	struct fault fault = { 0 };
	char portal[32];

	if (manager_portal_add(fixture->manager, fixture_portal_name(fixture, 0, portal), NULL,
			       &reply, &fault) < 0)
		fail_msg("%s", fault.text);
	fixture_wait(fixture, &result);
	if (result.code < 0)
		fail_msg("%s", result.text);
	reply = fixture_reply(&result);
	if (manager_login(fixture->manager, FIXTURE_TARGET, NULL, 0, options, &reply, &fault) < 0)
		fail_msg("%s", fault.text);
	fixture_wait(fixture, &result);
	if (result.code < 0)
		fail_msg("%s", result.text);
	assert_int_equal(result.parts, fixture->portals_listed);
}

size_t fixture_count_chap(struct fixture *fixture)
{
	size_t count = 0;

	for (uint32_t id = 0; id < FIXTURE_SESSIONS; id++)
		count += strcmp(fixture_session_field(fixture, id, "auth"), "chap") == 0;
	return count;
}

void fixture_set_target_secret(struct fixture *fixture, const struct secret *secret)
{
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);

	assert_int_equal(manager_node_set_target_secret(fixture->manager, secret, &reply, NULL), 0);
	fixture_wait(fixture, &result);
	assert_int_equal(result.code, 0);
}

void fixture_lose(struct fixture *fixture, uint32_t session_id, enum plane_down reason)
{
	const struct fault fault = { .code = -ECONNRESET, .text = "the rig cut the connection" };
	const uint32_t nexus = fixture->sessions[session_id].nexus;

	assert_int_not_equal(nexus, 0);
	fixture->sessions[session_id].nexus = 0;
	fixture->events->session_down(fixture->manager, session_id, nexus, reason, &fault);
}

const char *fixture_json_field(struct json_object *description, const char *path)
{
	static char text[400];
	struct json_object *value = NULL;

	text[0] = '\0';
	if (json_pointer_get(description, path, &value) == 0 && value)
		snprintf(text, sizeof(text), "%s", json_object_get_string(value));
	json_object_put(description);
	return text;
}

const char *fixture_session_field(struct fixture *fixture, uint32_t session_id, const char *member)
{
	char path[80];

	snprintf(path, sizeof(path), "/0/%s", member);
	return fixture_json_field(manager_describe_sessions(fixture->manager, NULL, session_id),
				  path);
}

const char *fixture_map_field(struct fixture *fixture, const char *member)
{
	char path[80];

	snprintf(path, sizeof(path), "/0/%s", member);
	return fixture_json_field(manager_describe_maps(fixture->manager, NULL), path);
}

size_t fixture_count(struct json_object *description, const char *path)
{
	struct json_object *list = NULL;
	size_t count;

	if (json_pointer_get(description, path, &list) < 0)
		fail_msg("the description has no member %s", path);
	count = json_object_array_length(list);
	json_object_put(description);
	return count;
}

struct fixture_map *fixture_map(struct fixture *fixture, const char *name)
{
	for (size_t i = 0; i < ARRAY_SIZE(fixture->maps); i++)
		if (fixture->maps[i].present && (!name || strcmp(fixture->maps[i].name, name) == 0))
			return &fixture->maps[i];
	return NULL;
}

struct fixture_map *fixture_map_by_id(struct fixture *fixture, uint32_t map_id)
{
	for (size_t i = 0; i < ARRAY_SIZE(fixture->maps); i++)
		if (fixture->maps[i].present && fixture->maps[i].id == map_id)
			return &fixture->maps[i];
	return NULL;
}

const struct plane_path *fixture_map_path(const struct fixture_map *map, uint32_t session_id)
{
	for (size_t i = 0; map && i < map->path_count; i++)
		if (map->paths[i].session_id == session_id)
			return &map->paths[i];
	return NULL;
}
