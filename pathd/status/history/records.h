/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Turns successive lists of problems into records, and stores them. A record lasts while the status
 * has a problem with the same object and cause. It stays in memory until its incident is closed.
 */
#pragma once

#include "incidents.h"
#include "record.h"

struct records {
	struct manager *manager;
	struct list all;
	uint64_t last_id;
	uint64_t quiet_until_ms; /* further problems are not logged before then */
};

/** Reads the history file, and continues the incidents that are not closed. Blocks. */
void records_open(struct records *records, struct manager *manager);

/** Stores the open records for the next daemon, and frees all. */
void records_close(struct records *records);

/** Compares the current @problems with the previous ones, and logs the changes of the incidents. */
void records_update(struct records *records, const struct list *problems);

/** Appends @json to the file. It gets an ID if it has none. */
void records_store(struct records *records, struct json_object *json);

/** Logs the end of the Incident @json, which had begun with the ID @id. */
void records_log_end(struct records *records, const char *id, struct json_object *json);

/** Notes that the writes of a session were resent without the target's confirmation. */
void records_note_resend(struct records *records, uint32_t session_id);

/** Returns when @problem first occurred in its incident, or 0 if it has no record. */
uint64_t records_start_us(const struct records *records, const struct problem *problem);

/** Returns a new array of Incident, of those that are not closed. */
struct json_object *records_describe(const struct records *records);
