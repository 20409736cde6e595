/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Steps that many commands share: store a change and then apply it, and wait for a condition. */
#pragma once

#include "core/internal.h"

/** A change that takes effect only after it has been written to the state database. */
struct command_change {
	const struct store_change *records;
	size_t count;
	const void *data; /* other input of the callbacks, @size bytes; may be NULL */
	size_t size;
	bool transient;     /* it is not to be stored */
	bool is_stored;     /* the database already has these records */
	const char *object; /* with ->detail, a part to report immediately; NULL: none */
	const char *detail;
	void (*apply)(const struct command_change *change);
	void (*undo)(const struct command_change *change); /* the write has failed; may be NULL */
	/* set for the callbacks */
	struct manager *manager;
	struct command *command;
};

/**
 * command_store - create a command that stores @change, applies it and replies.
 *
 * Copies @change with its records and data. If nothing has to be written, ->apply() runs before
 * this function returns.
 */
void command_store(struct manager *manager, const struct manager_reply *reply,
		   const struct command_change *change);

#define COMMAND_POLL_MIN_MS 20
/* Our limit for udev to close a device, and for the engine to report that an NBD client has gone. */
#define COMMAND_BRIEF_USE_MS 1000

/** An operation that polls a condition until it holds or a deadline passes. Embedded in its owner. */
struct command_wait {
	struct list node; /* in the list of operations of its kind, oldest first */
	struct manager *manager;
	struct command *command; /* holds a reference; NULL: no client waits for the result */
	uint64_t begun_ms;
	uint64_t deadline_ms;
	/* For command_wait_for_users(). The defaults are COMMAND_BRIEF_USE_MS and the deadline. */
	uint64_t busy_until_ms, unknown_until_ms;
	sd_event_source *timer;
	void (*poll)(struct command_wait *wait);
};

/**
 * command_wait_begin - initialize the zeroed @wait and append it to @list. No poll is scheduled
 * yet. command_wait_end() must follow.
 */
void command_wait_begin(struct command_wait *wait, struct manager *manager, struct list *list,
			uint32_t timeout_ms, void (*poll)(struct command_wait *wait));
/**
 * Schedules the next poll. The interval grows with the time waited, so that many waiting commands
 * do not take CPU time from the work that they wait for.
 */
void command_wait_again(struct command_wait *wait);
/** Schedules the next poll in @delay_ms. */
void command_wait_for(struct command_wait *wait, uint64_t delay_ms);
/**
 * command_wait_for_users - schedule the next poll if the users of a map or disk may still go away.
 * @code: -EBUSY if a user is known, -EAGAIN if the search has not finished, or any other result
 *
 * Returns false if the command must act on @code now.
 */
bool command_wait_for_users(struct command_wait *wait, int code);
bool command_wait_expired(const struct command_wait *wait);
/** Stops polling and completes the command, with @fault as its error unless that is NULL. */
void command_wait_end(struct command_wait *wait, const struct fault *fault);
