/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The state of a running command, shared by command.c, which collects the results, and
 * commands/command-reply.c, which sends the reply.
 */
#pragma once

#include "base/fault.h"
#include "command.h"
#include "pathd/plane.h"

/* A partial result that is delivered in the next event loop iteration. */
struct pending_part {
	struct list node;
	char *object;
	char *detail; /* or NULL */
	char *map;    /* or NULL */
	bool has_session;
	uint32_t session_id;
	bool unchanged;
	bool deferred;
	bool warning;
	struct fault fault; /* code 0: success */
};

struct command {
	struct list node; /* in manager->core.commands */
	struct manager *manager;
	struct manager_reply reply;
	unsigned int refs;
	enum command_maps awaits_maps; /* wait for the maps of the sessions in this bitmap: */
	uint8_t sessions[PLANE_SESSIONS_MAX / 8];
	uint32_t only_map_id;  /* of the devices of those sessions, examine only this map; 0: all */
	uint32_t map_id;       /* also wait for this map; 0: none */
	uint32_t table_map_id; /* wait for the table of this map; 0: none */
	uint64_t waiting_since_ms; /* for devices; 0: not waiting yet */
	struct list parts;
	struct fault fault;             /* the first error; code 0: none */
	bool session_succeeded;         /* a session part has succeeded */
	struct fault unreachable_fault; /* becomes the error if no session part succeeded */
	void *fallback;                 /* see command_set_fallback(); owned */
};

static inline bool command_has_session(const struct command *command, uint32_t session_id)
{
	return command->sessions[session_id / 8] & 1U << session_id % 8;
}

/** Both functions also remove the object from its list. */
void command_free_part(struct pending_part *part);
void command_free(struct command *command);
