/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The steps of a configuration reload: internal commands that create or remove what the
 * configuration files declare. See wishes.c.
 */
#pragma once

#include "login-ways.h"
#include "pathd/state/wish.h"

/** An internal command, issued for a reload or in the background. */
struct wish_step {
	struct list node; /* in manager->wish_steps */
	struct manager *manager;
	struct command *whole; /* the reload command that receives the result; NULL: none */
	char target_name[ISCSI_NAME_SIZE]; /* target of a login or logout; otherwise "" */
	char portal[ISCSI_ADDRESS_TEXT_SIZE];
	uint64_t login_id; /* record that a logout deletes; 0: not a logout */
	char object[ISCSI_NAME_SIZE + ISCSI_ADDRESS_TEXT_SIZE + 16];
	const char *detail; /* result text on success */
	void (*then)(struct wish_step *step); /* called on success; or NULL */
	bool always;                          /* call ->then on failure too */
	bool of_map;                          /* map steps run last, as logins may create maps */
};

/**
 * Creates a step with the success text @detail. If out of memory, fails @whole and returns NULL.
 */
struct wish_step *wish_step_new(struct manager *manager, struct command *whole, const char *detail);
void wish_step_free(struct wish_step *step);
/** Returns the reply to pass to the step's command, which completes the step. */
struct manager_reply wish_step_reply(struct wish_step *step);
/**
 * Handles the return @code of the step's command: completes the step if the command could not
 * start.
 */
void wish_step_begun(struct wish_step *step, int code, const struct fault *fault);
/** Completes and frees the step @owner. @fault is NULL on success. */
void wish_step_done(void *owner, const struct fault *fault);
/**
 * Continues the reload @whole after a step. Starts the map steps once, after the last portal or
 * login step, because logins may create maps.
 */
void wishes_go_on(struct manager *manager, struct command *whole, bool of_map);

/**
 * Declared login options in the form that a command uses. The secrets are in clear text until
 * reconcile_options_wipe().
 */
struct wish_options {
	struct manager_login_options options;
	const char *from[LOGIN_WAYS_MAX];
	struct secret secret;
	struct secret target_secret;
};

/** Returns options that hold only the outgoing interfaces of @login. They point into @from. */
struct manager_login_options wish_ways(const struct wish_login *login, const char *from[LOGIN_WAYS_MAX]);
void wish_options_wipe(struct wish_options *wished);
int wish_options_read(const struct manager *manager, const struct wish *wish, struct wish_options *out,
		      struct fault *fault);
/** Returns true if @options already match what the configuration file declares in @wish. */
bool wish_options_kept(struct manager *manager, const struct store_options *options,
		       const struct wish *wish);
/** Returns true if @wish needs no secret, or its secret file was read successfully. */
bool wish_is_readable(const struct wish *wish);

/* wish-logins.c */
/** Logs out and deletes the logins that are no longer declared in any configuration file. */
void wishes_log_out(struct manager *manager, struct command *whole);
/**
 * Reports declared logins to unknown targets, whose names may be mistyped. Does nothing while a
 * step of @whole is pending, because a discovery may still find the target.
 */
void wishes_tell_unknown(struct manager *manager, struct command *whole);

/* wishes.c */
void wishes_follow_maps(struct manager *manager, struct command *whole);
