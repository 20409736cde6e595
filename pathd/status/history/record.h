/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Collects what is stored about one problem: its times, its diagnosis and its effect on volumes. */
#pragma once

#include "core/events.h"
#include "record-json.h"

struct manager;

enum record_state {
	RECORD_PRESENT,
	RECORD_INHERITED, /* the previous daemon saw its problem last, and this one has not yet */
	RECORD_ENDED,     /* a wait that has begun during the problem may still grow */
	RECORD_CLOSED,    /* it no longer changes */
};

struct record {
	struct list node;
	struct json_object *json; /* it has an ID once it is stored */
	uint64_t key;             /* see record_key() */
	enum problem_kind kind;
	enum record_state state;
	uint64_t state_ms;                /* since when it has that state */
	const struct problem *now;        /* only during a sample; NULL if the problem is absent */
	struct problem_sessions sessions; /* the ->ids of all its samples */
	bool has_done_harm;               /* it is stored even if it is brief */
	struct {
		uint64_t until_us;          /* later waits and errors do not belong to it */
		uint64_t last_us;           /* when its volumes were last examined */
		struct json_object *errors; /* the last error counter of each volume */
		bool may_miss_errors;
	} measure;
	struct {
		uint64_t ms,
			wait_ms; /* when it was last stored, and the longest wait at that time */
	} stored;
	uint64_t incident_id; /* as of the last sample */
	uint64_t begun_id;    /* of the incident whose begin was logged for it, or 0 */
	bool is_logged;
	enum manager_event_level level;
};

/** Takes a reference to the stored @json, or starts an empty record for NULL. */
struct record *record_new(struct json_object *json);
void record_free(struct record *record);

/** Adds the problem ->now, which is present. */
void record_note_problem(struct record *record, struct manager *manager);
/** Notes that the problem has gone. */
void record_end(struct record *record);
/** Adds the new waits and errors of its volumes, unless it is a steady fault that lets I/O continue. */
void record_measure(struct record *record, struct manager *manager);
/** Returns whether the record includes a wait of @volume that has just ended. */
bool record_includes_wait(const struct record *record, const char *volume, uint32_t wait_ms);

/** Adds an occurrence that has lasted from @start_us until now to the record of a gap or series. */
void record_add_past(struct json_object *json, const struct problem *diagnosis, uint64_t start_us);

/** Returns the WWID of the map or plain disk @name, or NULL if there is no such volume. */
const char *volume_wwid(struct manager *manager, const char *name);
