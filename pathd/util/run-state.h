/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The run state: notes for the next daemon that are valid until the host reboots. A note is a key
 * and a value, both texts without tabs and newlines.
 *
 * The notes are in memory. A dedicated thread writes all of them to RUN_DIR/run-state after each
 * change, so no caller waits or sees an error. After a crash, the next daemon may therefore find an
 * older set of notes, or none. It must verify a note before it takes a risk because of it,
 * unless the note's author has waited for run_state_result().
 *
 * Main loop thread only. All functions accept a NULL @state, which stores nothing.
 */
#pragma once

#include <stdint.h>

struct fault;
struct run_state;
struct sd_event;

#define RUN_KEY_SIZE 768 /* enough for a target name, a portal and a WWID */

struct run_key {
	char text[RUN_KEY_SIZE];
};

/** Formats a key. Its first word is the kind of note. */
struct run_key run_key(const char *format, ...) __attribute__((format(printf, 1, 2)));

/** Reads the notes that were written with the same @scope, which includes the boot ID. Blocks. */
int run_state_open(struct sd_event *event, const char *run_dir, const char *scope,
		   struct run_state **out, struct fault *fault);
/** Writes the pending changes and ignores later ones, such as those of freeing objects. Blocks. */
void run_state_stop(struct run_state *state);
void run_state_close(struct run_state *state);

/** Returns the value, which is valid until the note changes, or NULL. */
const char *run_state_get(struct run_state *state, struct run_key key);
/** Sets a note. Deletes it if @value is NULL. */
void run_state_set(struct run_state *state, struct run_key key, const char *value);
/** Deletes the notes whose keys begin with @prefix. */
void run_state_clear(struct run_state *state, struct run_key prefix);
/**
 * Deletes the notes whose keys begin with @prefix, except those that this daemon has read or set.
 */
void run_state_clear_unused(struct run_state *state, struct run_key prefix);
/** Calls @visit with the rest of each key that begins with @prefix. It must change no note. */
void run_state_visit(struct run_state *state, struct run_key prefix,
		     void (*visit)(void *owner, const char *rest, const char *value), void *owner);

/** Returns a number that identifies the current notes. */
uint64_t run_state_version(const struct run_state *state);
/** Returns 0 if the file is at least as new as @version, -EINPROGRESS, or the error of the write. */
int run_state_result(const struct run_state *state, uint64_t version);

/** Shows the next daemon that this one is still running. Does nothing for 5 s after it has done so. */
void run_state_touch(struct run_state *state);
/** Returns the CLOCK_REALTIME of the previous daemon's last write or run_state_touch(), or 0. */
uint64_t run_state_previous_us(const struct run_state *state);

/** Returns whether pathd-shutdown is releasing the disks, which is no administrator's decision. */
bool run_state_host_is_stopping(const struct run_state *state);
