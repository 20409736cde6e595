/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The steps of a configuration reload: internal commands that create or remove what the
 * configuration files declare. See reload.c.
 */
#pragma once

#include "commands/login-interfaces.h"
#include "config/config-objects.h"

/** An internal command, issued for a reload or in the background. */
struct reconcile_step {
	struct list node; /* in manager->operations->config_steps */
	struct manager *manager;
	struct command *reload_command;    /* receives the result; NULL: none */
	char target_name[ISCSI_NAME_SIZE]; /* target of a login or logout; otherwise "" */
	char portal[ISCSI_ADDRESS_TEXT_SIZE];
	uint64_t login_id; /* record that a logout deletes; 0: not a logout */
	char object[ISCSI_NAME_SIZE + ISCSI_ADDRESS_TEXT_SIZE + 16]; /* map step: the map's name */
	const char *detail;                                          /* result text on success */
	void (*on_success)(struct reconcile_step *step); /* called on success; or NULL */
	bool call_on_failure;                            /* call ->on_success on failure too */
	bool is_map_step; /* map steps run last, as logins may create maps */
};

/** Creates a step with the success text @detail. The step holds @reload_command. */
struct reconcile_step *reconcile_step_new(struct manager *manager, struct command *reload_command,
					  const char *detail);
void reconcile_step_free(struct reconcile_step *step);
/** Returns the reply to pass to the step's command, which completes the step. */
struct manager_reply reconcile_step_reply(struct reconcile_step *step);
/**
 * Handles the return @code of the step's command: completes the step if the command could not
 * start.
 */
void reconcile_step_started(struct reconcile_step *step, int code, const struct fault *fault);
/** Completes and frees the step @owner. @fault is NULL on success. */
void reconcile_step_done(void *owner, const struct fault *fault);
/**
 * Continues the reload @reload_command after a step. Starts the map steps once, after the last
 * portal or login step, because logins may create maps.
 */
void reconcile_continue(struct manager *manager, struct command *reload_command, bool is_map_step);

/**
 * Declared login options in the form that a command uses. The secrets are in clear text until
 * reconcile_options_wipe().
 */
struct reconcile_options {
	struct manager_login_options options;
	const char *from[LOGIN_INTERFACES_MAX];
	struct secret secret;
	struct secret target_secret;
};

/** Returns options that hold only the outgoing interfaces of @login. They point into @from. */
struct manager_login_options reconcile_interfaces(const struct config_object_login *login,
						  const char *from[LOGIN_INTERFACES_MAX]);
void reconcile_options_wipe(struct reconcile_options *options);
int reconcile_options_read(const struct manager *manager, const struct config_object *declared,
			   struct reconcile_options *out, struct fault *fault);
/** Returns true if @options already match what the configuration file declares in @declared. */
bool reconcile_options_match(struct manager *manager, const struct store_options *options,
			     const struct config_object *declared);
/** Returns true if @declared needs no secret, or its secret file was read successfully. */
bool reconcile_has_secrets(const struct config_object *declared);

/* logins.c */
/** Logs out and deletes the logins that are no longer declared in any configuration file. */
void reconcile_remove_logins(struct manager *manager, struct command *reload_command);
/**
 * Reports declared logins to unknown targets, whose names may be mistyped. Does nothing while a
 * step of @reload_command is pending, because a discovery may still find the target.
 */
void reconcile_report_unknown(struct manager *manager, struct command *reload_command);

/* reload.c */
void reconcile_map_settings(struct manager *manager, struct command *reload_command);
