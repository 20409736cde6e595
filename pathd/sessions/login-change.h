/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Between login-command.c (the course of a login command) and login-wants.c (which sessions it means). */
#pragma once

#include "login-ways.h"

/** One session to have. */
struct wanted_session {
	struct iscsi_address address;
	char from[PLANE_FROM_SIZE]; /* the interface to leave by */
	struct store_options options;
	uint16_t slot;
	uint64_t login_id;   /* of its record; 0: not persistent */
	bool stored;         /* the record is written */
	bool awaited;        /* as of the session */
	uint32_t session_id; /* it is there, and only its record changes; 0: it is to be made */
};

/** A login command that waits for the disk, or for the one before it. */
struct login_change {
	struct list node; /* in manager->login_changes, in their order */
	struct manager *manager;
	char target_name[ISCSI_NAME_SIZE];
	char spelling[ISCSI_NAME_SIZE]; /* of it, as the caller has it */
	struct iscsi_address *portals; /* none: all */
	size_t portal_count;
	struct manager_login_options ways; /* the interfaces to leave by, and nothing else: */
	const char *from[LOGIN_WAYS_MAX];
	char from_texts[LOGIN_WAYS_MAX][PLANE_FROM_SIZE];
	uint32_t sessions; /* for each */
	struct store_options said;
	bool says_initiator; /* also where it is to be the node */
	struct credentials_unsaid stays;
	bool named; /* the portals were, */
	bool unlisted; /* and need not be known */
	char file[STORE_FILE_SIZE]; /* that says it; "": a command does */
	bool persistent;
	bool only_store;
	bool stores_news; /* a record will be another than it was */
	struct command *command;
	struct wanted_session *wanted;
	size_t count;
	size_t room;
};

static inline bool says_something(const struct store_options *options)
{
	return options->has_auth || options->values.given != 0;
}

/**
 * login_want - fill ->wanted: sessions that are to be made, and those whose record changes. Who needs
 * nothing is answered. Returns 0, or a negative errno in @fault. Never blocks.
 */
int login_want(struct login_change *change, struct target *target, struct fault *fault);
