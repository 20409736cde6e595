/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The JSON of a record: one problem, from its start to its end. It has the members of an Incident
 * in org.pathd.varlink, so these functions apply to an Incident too. A record can also have:
 *   sessions      the IDs of the first RECORD_LIST_MAX sessions of the problem
 *   wait_unknown  I/O has waited on a map that a restarted pathd could not adopt yet
 */
#pragma once

#include "status/problem.h"

#define RECORD_LIST_MAX 32    /* our limit for the volumes, and for the sessions, that it lists */
#define RECORD_LAG_US 2000000 /* a sample notices a change within this time */

struct json_object;

/** Returns a record without volumes. The caller owns it. */
struct json_object *record_json_new(void);

/** These return a hash of the object and the cause, which identify a problem. */
uint64_t record_key(struct json_object *record);
uint64_t record_key_of_problem(const struct problem *problem);

void record_set_flag(struct json_object *record, const char *name);
void record_set_number(struct json_object *record, const char *name, uint64_t number);
/** Sets the member if @number is higher, and returns whether it is. */
bool record_raise_number(struct json_object *record, const char *name, uint64_t number);

enum problem_io record_io(struct json_object *record);
void record_raise_io(struct json_object *record, enum problem_io io);

/** Keeps the numbers of the volume with the fewest usable paths. */
void record_note_paths(struct json_object *record, size_t paths, size_t usable);
/** Keeps the longest wait. */
void record_note_wait(struct json_object *record, uint64_t wait_ms, const char *volume);

/** Lists the volume, unless it is listed or the list is full. @wwid may be NULL. */
void record_add_volume(struct json_object *record, const char *name, const char *wwid);
/** Returns whether the record lists the volume with this name or WWID. */
bool record_lists_volume(struct json_object *record, const char *name);
/** Also returns true if the record has more volumes than it lists. */
bool record_may_affect(struct json_object *record, const char *name);

/** Returns whether two records have the same object, or may share a volume. */
bool records_overlap(struct json_object *a, struct json_object *b);
/** Returns whether each session of @other may be one of @record. */
bool record_has_sessions_of(struct json_object *record, struct json_object *other);
