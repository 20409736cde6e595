/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "steps.h"

#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"

#include "util/memory.h"

/* ---- steps ---- */

struct reconcile_step *reconcile_step_new(struct manager *manager, struct command *reload_command,
					  const char *detail)
{
	struct reconcile_step *step = memory_new(sizeof(*step));

	step->manager = manager;
	step->reload_command = command_hold(reload_command);
	step->detail = detail;
	list_append(&manager->operations->config_steps, &step->node);
	return step;
}

void reconcile_step_free(struct reconcile_step *step)
{
	list_remove(&step->node);
	free(step);
}

void reconcile_free_steps(struct manager *manager)
{
	while (!list_empty(&manager->operations->config_steps))
		reconcile_step_free(list_first(&manager->operations->config_steps,
					       struct reconcile_step, node));
}

void reconcile_continue(struct manager *manager, struct command *reload_command, bool is_map_step)
{
	const struct reconcile_step *step;
	struct reconcile_step *maps; /* placeholder, pending until all map steps have started */
	bool last = reload_command && !is_map_step && !manager->life.closing;

	list_for_each(step, &manager->operations->config_steps, node)
		last &= step->reload_command != reload_command || step->is_map_step;
	maps = last ? reconcile_step_new(manager, reload_command, NULL) : NULL;
	if (last)
		reconcile_map_settings(manager, reload_command);
	if (maps) {
		reconcile_step_free(maps);
		command_release(reload_command);
	}
	reconcile_report_unknown(manager, reload_command);
}

void reconcile_step_done(void *owner, const struct fault *fault)
{
	struct reconcile_step *step = owner;
	struct manager *manager = step->manager;
	struct command *reload_command = step->reload_command;
	const bool is_map_step = step->is_map_step;
	const char *detail = fault ? NULL : step->detail;

	if (is_map_step)
		command_part_map(reload_command, step->object, detail, fault);
	else
		command_part(reload_command, step->object, detail, fault);
	list_remove(&step->node); /* ->on_success must not see this step as pending */
	if (step->on_success && (step->call_on_failure || !fault))
		step->on_success(step);
	reconcile_step_free(step);
	reconcile_continue(manager, reload_command, is_map_step);
	command_release(reload_command);
}

struct manager_reply reconcile_step_reply(struct reconcile_step *step)
{
	return (struct manager_reply){ .done = reconcile_step_done, .owner = step };
}

void reconcile_step_started(struct reconcile_step *step, int code, const struct fault *fault)
{
	if (code < 0)
		reconcile_step_done(step, fault);
}

/* ---- options ---- */

struct manager_login_options reconcile_interfaces(const struct config_object_login *login,
						  const char *from[LOGIN_INTERFACES_MAX])
{
	static_assert(CONFIG_OBJECT_FROM_MAX == LOGIN_INTERFACES_MAX,
		      "files and commands must allow the same number of interfaces");
	for (size_t i = 0; i < login->from_count; i++)
		from[i] = login->from[i];
	return (struct manager_login_options){ .from = from, .from_count = login->from_count };
}

void reconcile_options_wipe(struct reconcile_options *declared)
{
	secret_wipe(&declared->secret);
	secret_wipe(&declared->target_secret);
}

static bool is_mutual(const struct config_object_login *login)
{
	return login->target_user[0] || login->target_secret_file[0];
}

int reconcile_options_read(const struct manager *manager, const struct config_object *declared,
			   struct reconcile_options *out, struct fault *fault)
{
	const struct secret_key *key = manager->setup.secret_key;
	const struct config_object_login *login = &declared->login;
	int code;

	out->options = reconcile_interfaces(login, out->from);
	out->options.values = login->values;
	out->options.sessions = login->sessions;
	out->options.persistent = true;
	out->options.file = declared->file;
	out->options.discovered = login->portal_count == 0;
	out->options.one_way = login->one_way;
	if (!login->secret_file[0])
		return 0;
	out->options.has_auth = true;
	out->options.auth = is_mutual(login) ? STORE_AUTH_MUTUAL : STORE_AUTH_CHAP;
	out->options.user = login->user[0] ? login->user : NULL;
	out->options.secret = &out->secret;
	out->options.target_user = login->target_user[0] ? login->target_user : NULL;
	out->options.target_secret = &out->target_secret;
	code = secret_unseal(key, &login->secret, &out->secret, fault);
	if (code < 0)
		return code;
	return secret_unseal(key, &login->target_secret, &out->target_secret, fault);
}

bool reconcile_options_match(struct manager *manager, const struct store_options *options,
			     const struct config_object *declaration)
{
	cleanup(reconcile_options_wipe) struct reconcile_options declared = { 0 };
	struct store_options requested;

	if (reconcile_options_read(manager, declaration, &declared, NULL) < 0 ||
	    options_from_login(manager, &declared.options, &requested, NULL) < 0)
		return false;
	/*
	 * The default target secret may have been set or removed since the login. That does not
	 * change existing logins.
	 */
	if (!is_mutual(&declaration->login) && !declaration->login.one_way &&
	    options->credentials.auth != STORE_AUTH_NONE)
		requested.credentials.auth = options->credentials.auth;
	return options_omitted(options, &requested) == 0 &&
	       options_contain(manager, options, &requested);
}

bool reconcile_has_secrets(const struct config_object *declared)
{
	return !declared->login.secret_file[0] || declared->login.secret.length > 0;
}
