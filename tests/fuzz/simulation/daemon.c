/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "daemon.h"

#include <assert.h>
#include <sqlite3.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "config/config.h"
#include "manager/manager.h"
#include "store/store.h"
#include "util/log.h"
#include "util/pool.h"

#include "simulation.h"

static struct secret_key *secret_key;
/* Copying this is much faster than creating the schema for each simulation. */
static sqlite3 *empty_database;

void daemon_check(int result, const struct fault *fault)
{
	if (result >= 0)
		return;
	fprintf(stderr, "%s\n", fault->text);
	abort();
}

static void copy_database(sqlite3 *to, sqlite3 *from)
{
	sqlite3_backup *backup = sqlite3_backup_init(to, "main", from, "main");

	assert(backup && sqlite3_backup_step(backup, -1) == SQLITE_DONE);
	sqlite3_backup_finish(backup);
}

static sqlite3 *open_database(void)
{
	sqlite3 *database;
	char file[100];

	snprintf(file, sizeof(file), "%s/pathd.db", simulation_directory());
	assert(sqlite3_open(file, &database) == SQLITE_OK);
	return database;
}

void daemon_initialize(void)
{
	struct fault fault = { 0 };
	struct store *store;
	sqlite3 *database;

	log_start(getenv("SIMULATION_LOG") ? LOG_LEVEL_DEBUG : LOG_LEVEL_ERROR - 1);
	daemon_check(secret_key_open(simulation_directory(), &secret_key, &fault), &fault);
	sqlite3_config(SQLITE_CONFIG_SINGLETHREAD);
	sqlite3_initialize();
	assert(sqlite3_vfs_register(sqlite3_vfs_find("memdb"), true) == SQLITE_OK);
	database = open_database();
	daemon_check(store_open(simulation_directory(), &store, &fault), &fault);
	store_close(store);
	/* Without an exclusive lock, a database in memory cannot be read in WAL mode. */
	assert(sqlite3_exec(database,
			    "PRAGMA locking_mode = EXCLUSIVE; PRAGMA journal_mode = DELETE", NULL,
			    NULL, NULL) == SQLITE_OK);
	assert(sqlite3_open(":memory:", &empty_database) == SQLITE_OK);
	copy_database(empty_database, database);
	sqlite3_close(database);
}

struct config *daemon_open(struct daemon *daemon, struct sd_event *event)
{
	struct config *config = config_new();

	assert(config);
	*daemon = (struct daemon){ .event = event, .config = config, .database = open_database() };
	copy_database(daemon->database, empty_database);
	snprintf(config->daemon.run_dir, sizeof(config->daemon.run_dir), "%s",
		 simulation_directory());
	strcpy(config->initiator.name, "iqn.2026-01.org.example:player");
	return config;
}

void daemon_close(struct daemon *daemon)
{
	sqlite3_close(daemon->database);
	config_free(daemon->config);
}

void daemon_start(struct daemon *daemon,
		  void (*on_event)(void *owner, const struct manager_event *event), void *owner)
{
	struct manager_setup setup = {
		.event = daemon->event,
		.plane_ops = &plane_engine,
		.config = daemon->config,
		.secret_key = secret_key,
	};
	struct fault fault = { 0 };

	daemon_check(pool_new(daemon->event, 1, POOL_WITH_STORE, &daemon->pool, &fault), &fault);
	daemon_check(store_open(simulation_directory(), &daemon->store, &fault), &fault);
	store_attach(daemon->store, daemon->pool);
	setup.pool = daemon->pool;
	setup.store = daemon->store;
	daemon_check(manager_open(&setup, &daemon->manager, &fault), &fault);
	daemon->subscription = manager_subscribe(daemon->manager, 0, on_event, owner);
}

void daemon_stop(struct daemon *daemon)
{
	pool_drain(daemon->pool); /* the completion callbacks still need the manager */
	manager_unsubscribe(daemon->subscription);
	manager_close(daemon->manager);
	pool_free(daemon->pool, 0);
	store_close(daemon->store);
}
