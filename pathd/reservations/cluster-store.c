/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Stores the reservation state in the state database and in the run state. The run state is enough
 * for a member to recover its paths and to fence, so a failed local disk prevents neither.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "maps/records/records.h"
#include "reservation.h"
#include "store/store-note.h"
#include "util/memory.h"
#include "util/timer.h"

/* Our limit. Only the database survives a power failure, so a working one is worth a short wait. */
#define DATABASE_WAIT_MS 1000

/** Exists until both the database and the waiter have finished. */
struct disk_write {
	struct list node;
	struct manager *manager;
	struct disk_waiter waiter; /* ->done is NULL after its call */
	char wwid[STORE_WWID_SIZE];
	uint64_t submitted_ms;
	uint64_t note_version;
	int database_result; /* or -EINPROGRESS */
};

/* ---- the records of LUNs ---- */

static void set_note(struct disk_write *write, const struct map_record *record)
{
	notes_set_reservation(write->manager, record);
	write->note_version = run_state_version(write->manager->setup.run_state);
}

/* The next daemon prefers the note, so even a successful database write waits for it. */
static int result_of(const struct disk_write *write, bool database_hangs)
{
	const int note = run_state_result(write->manager->setup.run_state, write->note_version);

	if (note == -EINPROGRESS)
		return note;
	if (note < 0 || write->waiter.needs_database)
		return write->database_result;
	return write->database_result == -EINPROGRESS && !database_hangs ? -EINPROGRESS : 0;
}

static void advance(struct disk_write *write, bool database_hangs)
{
	const struct disk_waiter waiter = write->waiter;
	const int result = result_of(write, database_hangs);

	if (waiter.done && result != -EINPROGRESS) {
		write->waiter.done = NULL;
		waiter.done(&waiter, write->manager, map_record_find(write->manager, write->wwid),
			    result);
	}
	if (write->waiter.done || write->database_result == -EINPROGRESS)
		return;
	list_remove(&write->node);
	free(write);
}

/* The database works in order, so the writes after an overdue one do not wait for it at all. */
static int on_timer(sd_event_source *source, uint64_t usec, void *owner)
{
	struct cluster *cluster = owner;
	struct disk_write *write, *after;
	bool database_hangs = false;

	list_for_each_safe(write, after, &cluster->writes, node) {
		const uint64_t due_ms = write->submitted_ms + DATABASE_WAIT_MS;

		if (write->database_result == -EINPROGRESS && !database_hangs) {
			database_hangs = manager_now_ms(cluster->manager) >= due_ms;
			if (!database_hangs)
				timer_set_earlier(source, due_ms);
		}
		advance(write, database_hangs);
	}
	return 0;
}

static void wake(void *owner)
{
	const struct cluster *cluster = owner;

	if (!list_empty(&cluster->writes))
		timer_set(cluster->write_timer, 0);
}

static void on_database_written(void *owner, int code, const struct fault *fault)
{
	struct disk_write *write = owner;
	const struct map_record *record = map_record_find(write->manager, write->wwid);

	write->database_result = code;
	/* An earlier note would let the next daemon act on a change that was refused. */
	if (write->waiter.needs_database && code == 0 && record)
		set_note(write, record);
	advance(write, false);
}

void disk_submit(struct manager *manager, const struct map_record *record,
		 const struct disk_waiter *waiter)
{
	struct disk_write *write = memory_new(sizeof(*write));
	struct store_change put;

	*write = (struct disk_write){ .manager = manager,
				      .waiter = *waiter,
				      .submitted_ms = manager_now_ms(manager),
				      .database_result = -EINPROGRESS };
	strcpy(write->wwid, record->stored.wwid);
	list_append(&manager->cluster->writes, &write->node);
	if (!waiter->needs_database)
		set_note(write, record);
	map_record_reservation_change(record, &put);
	manager_store(manager, &put, 1, on_database_written, write);
	wake(manager->cluster);
}

void disk_release_command(const struct disk_waiter *waiter, struct manager *manager,
			  struct map_record *record, int code)
{
	if (code < 0)
		command_fail(waiter->command,
			     &(struct fault){ .code = -EIO,
					      .text = "cannot write to the state database" });
	command_release(waiter->command);
}

void disk_store(struct manager *manager, const struct map_record *record, struct command *command)
{
	const struct disk_waiter waiter = { .done = disk_release_command,
					    .command = command_hold(command) };
	struct store_change put;

	if (command) {
		disk_submit(manager, record, &waiter);
		return;
	}
	notes_set_reservation(manager, record);
	map_record_reservation_change(record, &put);
	manager_store(manager, &put, 1, NULL, NULL);
}

/* ---- the roster ---- */

void cluster_store_roster(struct manager *manager, const struct store_roster *roster)
{
	const struct store_change put = { .op = STORE_PUT,
					  .table = &store_rosters,
					  .roster = *roster };

	store_note_set(manager->setup.run_state, run_key("roster"), put.table, roster);
	manager_store(manager, &put, 1, NULL, NULL);
}

/* ---- open and close ---- */

void cluster_store_open(struct cluster *cluster, struct store_roster *roster)
{
	struct manager *manager = cluster->manager;
	struct map_record *record;

	list_init(&cluster->writes);
	cluster->write_timer = timer_new(manager->setup.event, on_timer, cluster);
	run_state_watch(manager->setup.run_state, wake, cluster);
	list_for_each(record, &manager->maps->records, node)
		notes_restore_reservation(manager, record);
	if (store_note_get(manager->setup.run_state, run_key("roster"), &store_rosters, roster))
		cluster_store_roster(manager, roster);
}

void cluster_store_close(struct cluster *cluster)
{
	for (struct disk_write *write;
	     (write = list_pop(&cluster->writes, struct disk_write, node));)
		free(write);
	sd_event_source_disable_unref(cluster->write_timer);
}
