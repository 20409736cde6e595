/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Conversion of the Varlink type LoginOptions to the manager's login options. */
#pragma once

#include "commands/commands.h"
#include "config/secrets.h"

struct call;
struct json_object;

/** Declare it on the method handler's stack, zeroed and with `cleanup(login_options_wipe)`. */
struct login_options {
	struct manager_login_options manager; /* points to the secrets below */
	struct secret secret;
	struct secret target_secret;
};

/**
 * login_options_read - read the parameter `options`, and wipe the secrets in the call's JSON.
 * @out: its strings are valid until the call is finished
 *
 * Returns false if the options are invalid, such as a target secret without mutual_chap. The call
 * has then been finished with an error.
 */
bool login_options_read(struct call *call, struct login_options *out);

/** login_options_wipe - overwrite the secrets. */
void login_options_wipe(struct login_options *options);

/**
 * secret_read - read the secret in the member @name of @object, and wipe it in the JSON.
 * @parameter: the parameter's full name, for the error
 *
 * Returns false if the secret is invalid. The call has then been finished with an error.
 */
bool secret_read(struct call *call, struct json_object *object, const char *name,
		 const char *parameter, struct secret *out);
