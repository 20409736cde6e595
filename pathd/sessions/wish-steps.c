/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "wish-steps.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"

/* ---- steps ---- */

struct wish_step *wish_step_new(struct manager *manager, struct command *whole, const char *detail)
{
	struct wish_step *step = calloc(1, sizeof(*step));

	if (!step) {
		command_fail(whole, &(struct fault){ .code = -ENOMEM,
							     .text = "no memory for what the files say" });
		return NULL;
	}
	step->manager = manager;
	step->whole = command_hold(whole);
	step->detail = detail;
	list_append(&manager->wish_steps, &step->node);
	return step;
}

void wish_step_free(struct wish_step *step)
{
	list_remove(&step->node);
	free(step);
}

void wishes_free_steps(struct manager *manager)
{
	while (!list_empty(&manager->wish_steps))
		wish_step_free(list_first(&manager->wish_steps, struct wish_step, node));
}

void wishes_go_on(struct manager *manager, struct command *whole, bool of_map)
{
	const struct wish_step *step;
	struct wish_step *maps; /* placeholder step, pending until all map steps have started */
	bool last = whole && !of_map && !manager->closing;

	list_for_each(step, &manager->wish_steps, node)
		last &= step->whole != whole || step->of_map;
	maps = last ? wish_step_new(manager, whole, NULL) : NULL;
	if (last)
		wishes_follow_maps(manager, whole);
	if (maps) {
		wish_step_free(maps);
		command_release(whole);
	}
	wishes_tell_unknown(manager, whole);
}

void wish_step_done(void *owner, const struct fault *fault)
{
	struct wish_step *step = owner;
	struct manager *manager = step->manager;
	struct command *whole = step->whole;
	const bool of_map = step->of_map;

	command_part(whole, step->object, fault ? NULL : step->detail, fault);
	list_remove(&step->node); /* ->then must not see this step as pending */
	if (step->then && (step->always || !fault))
		step->then(step);
	wish_step_free(step);
	wishes_go_on(manager, whole, of_map);
	command_release(whole);
}

struct manager_reply wish_step_reply(struct wish_step *step)
{
	return (struct manager_reply){ .done = wish_step_done, .owner = step };
}

void wish_step_begun(struct wish_step *step, int code, const struct fault *fault)
{
	if (code < 0)
		wish_step_done(step, fault);
}

/* ---- options ---- */

struct manager_login_options wish_ways(const struct wish_login *login, const char *from[LOGIN_WAYS_MAX])
{
	_Static_assert(WISH_FROM_MAX == LOGIN_WAYS_MAX, "a file says as many as a command");
	for (size_t i = 0; i < login->from_count; i++)
		from[i] = login->from[i];
	return (struct manager_login_options){ .from = from, .from_count = login->from_count };
}

void wish_options_wipe(struct wish_options *wished)
{
	secret_wipe(&wished->secret);
	secret_wipe(&wished->target_secret);
}

static bool is_mutual(const struct wish_login *login)
{
	return login->target_user[0] || login->target_secret_file[0];
}

int wish_options_read(const struct manager *manager, const struct wish *wish,
		      struct wish_options *out, struct fault *fault)
{
	const struct secret_key *key = manager->setup.secret_key;
	const struct wish_login *login = &wish->login;

	out->options = wish_ways(login, out->from);
	out->options.values = login->values;
	out->options.sessions = login->sessions;
	out->options.persistent = true;
	out->options.file = wish->file;
	out->options.found = login->portal_count == 0;
	out->options.one_way = login->one_way;
	if (!login->secret_file[0])
		return 0;
	out->options.has_auth = true;
	out->options.auth = is_mutual(login) ? STORE_AUTH_MUTUAL : STORE_AUTH_CHAP;
	out->options.user = login->user[0] ? login->user : NULL;
	out->options.secret = &out->secret;
	out->options.target_user = login->target_user[0] ? login->target_user : NULL;
	out->options.target_secret = &out->target_secret;
	if (secret_unseal(key, &login->secret, &out->secret, fault) < 0)
		return fault->code;
	return secret_unseal(key, &login->target_secret, &out->target_secret, fault);
}

bool wish_options_kept(struct manager *manager, const struct store_options *options,
		       const struct wish *wish)
{
	cleanup(wish_options_wipe) struct wish_options wished = { 0 };
	struct store_options said;

	if (wish_options_read(manager, wish, &wished, NULL) < 0 ||
	    options_from_login(manager, &wished.options, &said, NULL) < 0)
		return false;
	/*
	 * The default target secret may have been set or removed since the login. That does not
	 * change existing logins.
	 */
	if (!is_mutual(&wish->login) && !wish->login.one_way &&
	    options->credentials.auth != STORE_AUTH_NONE)
		said.credentials.auth = options->credentials.auth;
	return options_unsaid(options, &said) == 0 && options_have(manager, options, &said);
}

bool wish_is_readable(const struct wish *wish)
{
	return !wish->login.secret_file[0] || wish->login.secret.length > 0;
}
