/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Shared by login-command.c, which executes a login command, and login-plan.c, which determines
 * the sessions that the command affects.
 */
#pragma once

#include "login-interfaces.h"

/** A session that a login command creates, or whose record it updates. */
struct planned_session {
	struct iscsi_address address;
	char from[PLANE_INTERFACE_SIZE]; /* outgoing interface */
	struct store_options options;
	uint16_t slot;
	uint64_t login_id;   /* ID of its record; 0: not persistent */
	bool stored;         /* the command writes its record */
	bool is_new;         /* it has no record yet */
	bool expected;       /* see nexus.expected */
	bool all_portals;    /* see store_login.all_portals */
	uint32_t session_id; /* existing session, of which only the record changes; 0: create one */
};

/**
 * A login command that waits for the state database, or for an earlier command for the same target.
 */
struct login_change {
	struct list node; /* in manager->operations->login_changes, oldest first */
	struct manager *manager;
	char target_name[ISCSI_NAME_SIZE];
	char spelling[ISCSI_NAME_SIZE]; /* target name as the caller wrote it */
	struct iscsi_address *portals;  /* empty: all portals of the target */
	size_t portal_count;
	struct manager_login_options interfaces; /* only its interfaces and ->file are set */
	const char *from[LOGIN_INTERFACES_MAX];
	char from_texts[LOGIN_INTERFACES_MAX][PLANE_INTERFACE_SIZE];
	uint32_t sessions; /* per portal and interface */
	struct store_options explicit_options;
	bool sets_initiator; /* an initiator name was given, even if it selects the node's name */
	struct credentials_omitted omitted_credentials;
	bool explicit_portals;      /* the user listed the portals explicitly */
	bool allow_undiscovered;    /* the portals need not be known from discovery */
	char file[STORE_FILE_SIZE]; /* configuration file that declares the login; "": none */
	bool is_declaration;        /* it comes from that file, which specifies the whole login */
	bool resets_omitted;        /* options that the command omits lose their current values */
	bool persistent;
	bool only_store;
	bool modifies_records; /* the command creates or modifies a record */
	struct command *command;
	struct planned_session *planned;
	size_t count;
	size_t capacity;
};

static inline bool has_any_option(const struct store_options *options)
{
	return options->has_auth || options->values.given != 0 || options->lun_names[0];
}

/**
 * login_select_sessions - fill @change->planned with the sessions to create and those whose record
 * changes.
 *
 * Existing sessions get the new options immediately, and those that are already logged in are
 * reported to the command. Returns 0, or a negative errno in @fault. Never blocks.
 */
int login_select_sessions(struct login_change *change, struct target *target, struct fault *fault);
