/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Shared by the files of the state machine in dsm-caller-key.h. */
#pragma once

#include "pathd/dsm-caller-key.h"

#define CALLER_RETRY_MS 1000 /* our choice: the delay after a command or the store has failed */

/* Our limits for the registration of a path. The LUN has executed or rejected each attempt. */
static const struct backoff_rule caller_register_rule = {
	.immediate = 3, .first_ms = 1000, .max_ms = 32000, .forget_ms = 32000
};

#define caller_for_each_path(path, caller)                   \
	for (struct dsm_caller_path *path = (caller)->paths; \
	     path < (caller)->paths + (caller)->path_count; path++)

static inline bool caller_is_register(const struct dsm_caller_request *request)
{
	return request->kind == DSM_CALLER_OUT && (request->action == SCSI_PR_REGISTER ||
						   request->action == SCSI_PR_REGISTER_AND_IGNORE);
}

/** Returns whether a reservation of @type admits only one I_T nexus. */
static inline bool caller_is_exclusive(uint8_t type)
{
	return type == SCSI_PR_WRITE_EXCLUSIVE || type == SCSI_PR_EXCLUSIVE_ACCESS;
}

/* record.c */
enum dsm_caller_mark caller_mark_of(const struct dsm_caller *caller, uint32_t port);
void caller_mark(struct dsm_caller *caller, uint32_t port, enum dsm_caller_mark mark);
uint32_t caller_count_unconfirmed(const struct dsm_caller *caller);
/** Returns the path of @port, or NULL if it is down. */
struct dsm_caller_path *caller_path_of(struct dsm_caller *caller, uint32_t port);
/** Returns whether @path has an established registration, as far as is known. */
bool caller_is_witness(const struct dsm_caller *caller, const struct dsm_caller_path *path);
/** Records that only @sender is known to have the key, and that all others must be tested. */
void caller_demote_others(struct dsm_caller *caller, uint32_t sender);
/** Records that @sender (0: unknown ports) now has @key, or no key if that is 0. */
void caller_set_key(struct dsm_caller *caller, uint32_t sender, uint64_t key, uint8_t flags);
/** Records that the LUN has removed all registrations of the key. */
void caller_drop_key(struct dsm_caller *caller);
/** Gives up a REGISTER of unknown outcome. Its port is corrected when it returns. */
void caller_abandon_change(struct dsm_caller *caller);
/** Has the key of each path tested again. I/O continues meanwhile. */
void caller_recheck_paths(struct dsm_caller *caller);

/* next.c */
/** Sets @caller->next to the first missing step, if there is one. */
void caller_choose_step(struct dsm_caller *caller);
/** Reverts the record after @caller->next is known to have had no effect. */
void caller_undo_step(struct dsm_caller *caller);

/* response.c */
void caller_on_response(struct dsm_caller *caller, const struct dsm_caller_event *event);
