/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "command-internal.h"

#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "util/memory.h"
#include "internal.h"

struct command *command_new(struct manager *manager, const struct manager_reply *reply)
{
	struct command *command = memory_new(sizeof(*command));

	command->manager = manager;
	if (reply)
		command->reply = *reply;
	command->refs = 1;
	list_init(&command->parts);
	list_append(&manager->core.commands, &command->node);
	return command;
}

void command_await_maps(struct command *command, enum command_maps how)
{
	if (command)
		command->awaits_maps = how;
}

void command_await_map(struct command *command, uint32_t map_id)
{
	if (command)
		command->map_id = map_id;
}

void command_await_table(struct command *command, uint32_t map_id)
{
	if (command)
		command->table_map_id = map_id;
}

struct command *command_hold(struct command *command)
{
	if (command)
		command->refs++;
	return command;
}

void command_release(struct command *command)
{
	if (!command)
		return;
	assert(command->refs > 0);
	if (--command->refs == 0)
		manager_settle_soon(command->manager);
}

void command_free_part(struct pending_part *part)
{
	list_remove(&part->node);
	free(part->object);
	free(part->detail);
	free(part->map);
	free(part);
}

static void add_part(struct command *command, const struct manager_part *about)
{
	struct pending_part *part = memory_new(sizeof(*part));

	part->object = text_copy(about->object);
	part->detail = about->detail ? text_copy(about->detail) : NULL;
	part->map = about->map ? text_copy(about->map) : NULL;
	part->has_session = about->has_session;
	part->session_id = about->session_id;
	part->unchanged = about->unchanged;
	part->deferred = about->deferred;
	part->warning = about->warning;
	if (about->fault)
		part->fault = *about->fault;
	list_append(&command->parts, &part->node);
	manager_settle_soon(command->manager);
}

void command_fail(struct command *command, const struct fault *fault)
{
	if (command && command->fault.code == 0)
		command->fault = *fault;
}

void command_report(struct command *command, const struct manager_part *part)
{
	if (!command)
		return;
	add_part(command, part);
	if (part->fault) {
		command_fail(command, part->fault);
	} else if (part->has_session) {
		command->sessions[part->session_id / 8] |= (uint8_t)(1U << part->session_id % 8);
		command->session_succeeded = true;
	}
}

void command_part(struct command *command, const char *object, const char *detail,
		  const struct fault *fault)
{
	command_report(command, &(struct manager_part){
					.object = object, .detail = detail, .fault = fault });
}

void command_part_unreachable(struct command *command, const char *object,
			      const struct fault *fault)
{
	const struct manager_part part = { .object = object, .detail = fault->text };

	if (!command)
		return;
	add_part(command, &part);
	if (command->unreachable_fault.code == 0)
		command->unreachable_fault = *fault;
}

void command_set_fallback(struct command *command, void *fallback)
{
	command->fallback = fallback;
}

void command_part_session(struct command *command, const char *object, const char *detail,
			  uint32_t session_id, const struct fault *fault)
{
	const struct manager_part part = {
		.object = object,
		.detail = detail,
		.has_session = true,
		.session_id = session_id,
		.fault = fault,
	};

	command_report(command, &part);
}

void command_part_session_unchanged(struct command *command, const char *object, const char *detail,
				    uint32_t session_id)
{
	const struct manager_part part = {
		.object = object,
		.detail = detail,
		.has_session = true,
		.session_id = session_id,
		.unchanged = true,
	};

	command_report(command, &part);
}

void command_part_session_deferred(struct command *command, const char *object, const char *detail,
				   uint32_t session_id)
{
	const struct manager_part part = {
		.object = object,
		.detail = detail,
		.has_session = true,
		.session_id = session_id,
		.deferred = true,
	};

	command_report(command, &part);
}

void command_part_unchanged(struct command *command, const char *object, const char *why)
{
	if (command)
		add_part(command, &(struct manager_part){
					  .object = object, .detail = why, .unchanged = true });
}

void command_reply_unchanged(struct manager *manager, const struct manager_reply *reply,
			     const char *object, const char *why)
{
	struct command *command = command_new(manager, reply);

	command_part_unchanged(command, object, why);
	command_release(command);
}

/* ---- commands that wait for the same operation ---- */

struct waiting_command {
	struct list node;
	struct command *command;
};

void command_join(struct list *waiting, struct command *command)
{
	struct waiting_command *joined;

	if (!command)
		return;
	joined = memory_new(sizeof(*joined));
	joined->command = command_hold(command);
	list_append(waiting, &joined->node);
}

void commands_part(struct list *waiting, const char *object, const char *detail,
		   const struct fault *fault)
{
	const struct waiting_command *joined;

	list_for_each(joined, waiting, node)
		command_part(joined->command, object, detail, fault);
}

void commands_part_session(struct list *waiting, const char *object, const char *detail,
			   uint32_t session_id, const struct fault *fault)
{
	const struct waiting_command *joined;

	list_for_each(joined, waiting, node)
		command_part_session(joined->command, object, detail, session_id, fault);
}

void commands_part_unreachable(struct list *waiting, const char *object, const struct fault *fault)
{
	const struct waiting_command *joined;

	list_for_each(joined, waiting, node)
		command_part_unreachable(joined->command, object, fault);
}

void commands_fail(struct list *waiting, const struct fault *fault)
{
	const struct waiting_command *joined;

	list_for_each(joined, waiting, node)
		command_fail(joined->command, fault);
}

void commands_release(struct list *waiting)
{
	for (struct waiting_command *joined;
	     (joined = list_pop(waiting, struct waiting_command, node));) {
		command_release(joined->command);
		free(joined);
	}
}

/* ---- freeing ---- */

void command_free(struct command *command)
{
	struct pending_part *part;
	struct pending_part *after;

	list_for_each_safe(part, after, &command->parts, node)
		command_free_part(part);
	list_remove(&command->node);
	free(command->fallback);
	free(command);
}

void command_discard(struct command *command)
{
	if (command)
		command_free(command);
}

void command_cancel_reply(struct command *command)
{
	memset(&command->reply, 0, sizeof(command->reply));
	command_release(command);
}

void commands_free(struct manager *manager)
{
	struct command *command;
	struct command *after;

	list_for_each_safe(command, after, &manager->core.commands, node)
		command_free(command);
}

void manager_cancel_replies(struct manager *manager, const void *owner)
{
	struct command *command;

	list_for_each(command, &manager->core.commands, node)
		if (command->reply.owner == owner)
			memset(&command->reply, 0, sizeof(command->reply));
}
