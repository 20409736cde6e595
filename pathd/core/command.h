/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * An asynchronous command in progress. It holds one reference for each operation that it waits for,
 * collects the per-object results ("parts") and replies from the event loop.
 *
 * The functions accept a NULL command, for work that no client has requested, and then do nothing.
 * The exception is command_cancel_reply().
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "base/list.h"
#include "manager-types.h"

struct command;

/** command_new - create a command with one reference, owned by the caller. @reply may be NULL. */
struct command *command_new(struct manager *manager, const struct manager_reply *reply);

enum command_maps {
	COMMAND_MAPS_IGNORED,
	COMMAND_MAPS_AWAITED,
	COMMAND_MAPS_RESIZED, /* the devices must also have the current sizes of their LUNs */
};

/**
 * command_await_maps - delay the reply until the maps of the sessions in the command's parts can be
 * opened, or until the data plane's map_ready_ms has expired. See also manager_reply.device.
 */
void command_await_maps(struct command *command, enum command_maps how);

/**
 * Delays the reply until one map can be opened, or until the data plane's map_ready_ms has expired.
 * The map is given by ID because its name may change.
 */
void command_await_map(struct command *command, uint32_t map_id);

/**
 * command_await_table - delay the reply until the data plane uses the map's newest table. If that
 * is not possible within map_ready_ms, the command succeeds with a deferred part.
 */
void command_await_table(struct command *command, uint32_t map_id);

/**
 * command_reply_unchanged - create and complete a command that has nothing to change. @why is the
 * explanation for the user. The reply is delivered as for any other command.
 */
void command_reply_unchanged(struct manager *manager, const struct manager_reply *reply,
			     const char *object, const char *why);

/** Takes a reference for one more operation to wait for. Returns @command. */
struct command *command_hold(struct command *command);

/** Drops a reference. After the last one, the command replies in the next event loop iteration. */
void command_release(struct command *command);

/**
 * command_part - report the result for one object. @detail and @fault may be NULL. The first error
 * becomes the result of the command.
 */
void command_part(struct command *command, const char *object, const char *detail,
		  const struct fault *fault);

/** Like command_part(), for any kind of part. */
void command_report(struct command *command, const struct manager_part *part);

/**
 * command_part_unreachable - report that a portal could not be reached, which may be expected. @fault
 * becomes the result of the command only if no session part has succeeded.
 */
void command_part_unreachable(struct command *command, const char *object,
			      const struct fault *fault);

/**
 * command_set_fallback - attach the login that runs if all portals of the command are unreachable.
 * @fallback: the command frees it with free() if it is not needed
 */
void command_set_fallback(struct command *command, void *fallback);

/**
 * Reports the result for the session @session_id. @detail and @fault may be NULL. The first error
 * becomes the result of the command.
 */
void command_part_session(struct command *command, const char *object, const char *detail,
			  uint32_t session_id, const struct fault *fault);

/** Reports success for a session that needed no change. */
void command_part_session_unchanged(struct command *command, const char *object, const char *detail,
				    uint32_t session_id);
/** Reports success for a session that uses new settings only from its next login. */
void command_part_session_deferred(struct command *command, const char *object, const char *detail,
				   uint32_t session_id);
/** Reports that an object other than a session needed no change. */
void command_part_unchanged(struct command *command, const char *object, const char *why);

/** Frees a command without calling its reply. Use it when the command function returns an error. */
void command_discard(struct command *command);

/**
 * Cancels the reply and drops the caller's reference. Use it when the command function returns an
 * error, but other code already holds references. The started operations continue. @command must
 * not be NULL.
 */
void command_cancel_reply(struct command *command);

/** Fails the command as a whole, without reporting a part. */
void command_fail(struct command *command, const struct fault *fault);

/** Adds @command to @waiting, a list of commands that wait for one operation, and holds it. */
void command_join(struct list *waiting, struct command *command);
/** These functions report a part or a failure to every command in @waiting. */
void commands_part(struct list *waiting, const char *object, const char *detail,
		   const struct fault *fault);
void commands_part_session(struct list *waiting, const char *object, const char *detail,
			   uint32_t session_id, const struct fault *fault);
void commands_part_unreachable(struct list *waiting, const char *object, const struct fault *fault);
void commands_fail(struct list *waiting, const struct fault *fault);
/** Releases every command in @waiting and empties the list, when the operation has completed. */
void commands_release(struct list *waiting);

/**
 * commands_flush - deliver pending parts and, if @may_finish, the final replies. Call it only
 * from on_settle() in manager.c.
 */
void commands_flush(struct manager *manager, bool may_finish);

/** commands_free - free all commands without replying, when the manager closes. */
void commands_free(struct manager *manager);
