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

#include "base/array.h"
#include "manager-fixture-internal.h"
#include "util/log.h"
#include "util/pool.h"
#include "store/store.h"

#define RUN_LIMIT_S 60

static void open_all(struct rig *rig)
{
	struct fault fault = { 0 };
	struct manager_setup setup;

	assert_int_equal(pool_new(rig->event, 1, true, &rig->pool, &fault), 0);
	if (store_open(rig->state_dir, &rig->store, &fault) < 0)
		fail_msg("%s", fault.text);
	store_attach(rig->store, rig->pool);
	if (secret_key_open(rig->state_dir, &rig->key, &fault) < 0)
		fail_msg("%s", fault.text);
	setup = (struct manager_setup){
		.event = rig->event,
		.plane_ops = &rig->ops,
		.config = rig->config,
		.secret_key = rig->key,
		.store = rig->store,
		.pool = rig->pool,
		.host_name_file = rig->host_name_file,
		.known_file = *rig->known_file ? rig->known_file : NULL,
		.system_maps = &rig->system_maps,
		.early = rig->early,
		.read_cluster_ids = rig->read_cluster_ids,
		.check_conflicts = rig->check_conflicts,
	};
	rig_plane_set_rig(rig);
	if (manager_open(&setup, &rig->manager, &fault) < 0)
		fail_msg("%s", fault.text);
}

static void close_all(struct rig *rig)
{
	const struct plane_ops ops = rig->ops;

	pool_drain(rig->pool);
	if (rig->killed)
		rig->ops.halt = NULL; /* so that no nexus is recorded as closed */
	manager_close(rig->manager);
	rig->ops = ops;
	pool_free(rig->pool, 1000);
	store_close(rig->store);
	secret_key_free(rig->key);
}

static struct rig *alloc_rig(void)
{
	struct rig *rig = calloc(1, sizeof(*rig));

	assert_non_null(rig);
	log_start(getenv("RIG_LOG") ? LOG_LEVEL_DEBUG : LOG_LEVEL_ERROR);
	strcpy(rig->state_dir, "/tmp/test-manager-XXXXXX");
	assert_non_null(mkdtemp(rig->state_dir));
	assert_true(sd_event_new(&rig->event) >= 0);
	for (unsigned int i = 0; i < RIG_PORTALS; i++)
		rig_portal_open(rig, &rig->portals[i]);
	rig->portals_listed = RIG_PORTALS;
	rig->units[0] = (struct rig_lun){ .present = true, .naa = 1, .blocks = 2048 };
	rig->config = config_new();
	assert_non_null(rig->config);
	rig->config->session.reconnect_min_ms = 5;
	rig->config->session.reconnect_max_ms = 50;
	rig->config->session.login_timeout_ms = 1000;
	return rig;
}

struct rig *rig_new(void)
{
	struct rig *rig = alloc_rig();

	rig->ops = rig_plane;
	open_all(rig);
	return rig;
}

struct rig *rig_new_kernel(void (*prepare)(struct rig *rig))
{
	struct rig *rig = alloc_rig();

	rig_make_kernel_plane(rig);
	if (prepare)
		prepare(rig);
	open_all(rig);
	return rig;
}

void rig_restart(struct rig *rig)
{
	close_all(rig);
	open_all(rig);
}

void rig_restart_changed(struct rig *rig, const char *sql)
{
	char path[96];
	sqlite3 *database;

	close_all(rig);
	snprintf(path, sizeof(path), "%s/pathd.db", rig->state_dir);
	assert_int_equal(sqlite3_open(path, &database), SQLITE_OK);
	assert_int_equal(sqlite3_exec(database, sql, NULL, NULL, NULL), SQLITE_OK);
	sqlite3_close(database);
	open_all(rig);
}

void rig_free(struct rig *rig)
{
	char command[128];

	close_all(rig);
	config_free(rig->config);
	for (unsigned int i = 0; i < RIG_PORTALS; i++)
		rig_portal_close(&rig->portals[i]);
	sd_event_unref(rig->event);
	snprintf(command, sizeof(command), "rm -rf %s", rig->state_dir);
	assert_int_equal(system(command), 0);
	free(rig);
}

const char *rig_portal_name(const struct rig *rig, unsigned int portal, char text[32])
{
	snprintf(text, 32, "127.0.0.1:%u", rig->portals[portal].port);
	return text;
}

/* Run the event loop until it has been idle for 20 ms, for at most 1000 iterations. */
static void run_until_idle(struct rig *rig)
{
	for (unsigned int turn = 0; turn < 1000; turn++)
		if (sd_event_run(rig->event, 20000) == 0)
			return;
}

void rig_run(struct rig *rig, bool (*done)(struct rig *rig))
{
	const time_t begun = time(NULL);

	if (!done)
		run_until_idle(rig);
	while (done && !done(rig)) {
		if (time(NULL) > begun + RUN_LIMIT_S)
			fail_msg("timed out waiting for the expected condition");
		assert_true(sd_event_run(rig->event, 100000) >= 0);
	}
}

void rig_store(struct rig *rig, const struct store_change *change)
{
	struct fault fault = { 0 };

	pool_drain(rig->pool);
	assert_int_equal(store_apply(rig->store, change, 1, &fault), 0);
}

void rig_check_isid(struct rig *rig, const uint8_t isid[6])
{
	struct store_image image = { 0 };
	struct fault fault = { 0 };
	const struct plane_found *left = &rig->kernel.found[0].found;
	/* The ISID of an adopted foreign session was chosen by another program. */
	bool found = !left->ours && memcmp(isid, left->negotiated.isid.bytes, 6) == 0;

	/* SQLite's own lock makes it safe to read concurrently with the pool's thread. */
	assert_int_equal(store_load(rig->store, &image, &fault), 0);
	for (size_t i = 0; i < image.isid_count; i++)
		found |= memcmp(image.isids[i].isid.bytes, isid, 6) == 0;
	if (!found)
		rig->isid_used_early = true;
	store_image_free(&image);
}

/* ---- command results ---- */

static void on_part(void *owner, const struct manager_part *part)
{
	struct rig_command_result *answer = owner;

	assert_false(answer->done);
	answer->parts++;
	answer->failed_parts += part->fault != NULL;
	answer->unneeded += part->unneeded;
	snprintf(answer->last_object, sizeof(answer->last_object), "%s", part->object);
	snprintf(answer->last_detail, sizeof(answer->last_detail), "%s",
		 part->detail ? part->detail : "");
}

static void on_done(void *owner, const struct fault *fault)
{
	struct rig_command_result *answer = owner;

	assert_false(answer->done);
	answer->done = true;
	if (fault) {
		answer->code = fault->code;
		answer->cause = fault->cause;
		snprintf(answer->text, sizeof(answer->text), "%s", fault->text);
	}
}

struct manager_reply rig_reply(struct rig_command_result *answer)
{
	memset(answer, 0, sizeof(*answer));
	return (struct manager_reply){ .part = on_part, .done = on_done, .owner = answer };
}

void rig_wait(struct rig *rig, struct rig_command_result *answer)
{
	const time_t begun = time(NULL);

	assert_false(answer->done); /* a command must never complete synchronously */
	while (!answer->done) {
		if (time(NULL) > begun + RUN_LIMIT_S)
			fail_msg("the command did not complete");
		assert_true(sd_event_run(rig->event, 100000) >= 0);
	}
}

void rig_log_in(struct rig *rig, const struct manager_login_options *options)
{
	struct rig_command_result answer;
	struct manager_reply reply = rig_reply(&answer);
	struct fault fault = { 0 };
	char portal[32];

	if (manager_portal_add(rig->manager, rig_portal_name(rig, 0, portal), NULL, &reply,
			       &fault) < 0)
		fail_msg("%s", fault.text);
	rig_wait(rig, &answer);
	if (answer.code < 0)
		fail_msg("%s", answer.text);
	reply = rig_reply(&answer);
	if (manager_login(rig->manager, RIG_TARGET, NULL, 0, options, &reply, &fault) < 0)
		fail_msg("%s", fault.text);
	rig_wait(rig, &answer);
	if (answer.code < 0)
		fail_msg("%s", answer.text);
	assert_int_equal(answer.parts, rig->portals_listed);
}

size_t rig_count_chap(struct rig *rig)
{
	size_t count = 0;

	for (uint32_t id = 0; id < RIG_SESSIONS; id++)
		count += strcmp(rig_session_field(rig, id, "auth"), "chap") == 0;
	return count;
}

void rig_set_target_secret(struct rig *rig, const struct secret *secret)
{
	const struct manager_chap_default chap = { .incoming = true, .secret = secret };
	struct rig_command_result answer;
	const struct manager_reply reply = rig_reply(&answer);

	assert_int_equal(manager_node_set_chap(rig->manager, &chap, &reply, NULL), 0);
	rig_wait(rig, &answer);
	assert_int_equal(answer.code, 0);
}

void rig_lose(struct rig *rig, uint32_t session_id, enum plane_down reason)
{
	const struct fault fault = { .code = -ECONNRESET, .text = "the rig cut the connection" };
	const uint32_t nexus = rig->sessions[session_id].nexus;

	assert_int_not_equal(nexus, 0);
	rig->sessions[session_id].nexus = 0;
	rig->events->session_down(rig->manager, session_id, nexus, reason, &fault);
}

const char *rig_json_field(struct json_object *description, const char *path)
{
	static char text[400];
	struct json_object *value = NULL;

	text[0] = '\0';
	if (json_pointer_get(description, path, &value) == 0 && value)
		snprintf(text, sizeof(text), "%s", json_object_get_string(value));
	json_object_put(description);
	return text;
}

const char *rig_session_field(struct rig *rig, uint32_t session_id, const char *member)
{
	char path[80];

	snprintf(path, sizeof(path), "/0/%s", member);
	return rig_json_field(manager_describe_sessions(rig->manager, NULL, session_id), path);
}

const char *rig_map_field(struct rig *rig, const char *member)
{
	char path[80];

	snprintf(path, sizeof(path), "/0/%s", member);
	return rig_json_field(manager_describe_maps(rig->manager, NULL), path);
}

size_t rig_count(struct json_object *description, const char *path)
{
	struct json_object *list = NULL;
	size_t count;

	if (json_pointer_get(description, path, &list) < 0)
		fail_msg("the description has no member %s", path);
	count = json_object_array_length(list);
	json_object_put(description);
	return count;
}

struct rig_map *rig_map(struct rig *rig, const char *name)
{
	for (size_t i = 0; i < ARRAY_SIZE(rig->maps); i++)
		if (rig->maps[i].present && (!name || strcmp(rig->maps[i].name, name) == 0))
			return &rig->maps[i];
	return NULL;
}

struct rig_map *rig_map_by_id(struct rig *rig, uint32_t map_id)
{
	for (size_t i = 0; i < ARRAY_SIZE(rig->maps); i++)
		if (rig->maps[i].present && rig->maps[i].id == map_id)
			return &rig->maps[i];
	return NULL;
}

const struct plane_path *rig_map_path(const struct rig_map *map, uint32_t session_id)
{
	for (size_t i = 0; map && i < map->path_count; i++)
		if (map->paths[i].session_id == session_id)
			return &map->paths[i];
	return NULL;
}
