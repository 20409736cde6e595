/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <json-c/json.h>
#include <string.h>

#include "base/array.h"

#include "call.h"
#include "login-options.h"
#include "server.h"

#define SESSIONS_MAX 1024

static const char *text(struct json_object *options, const char *name)
{
	struct json_object *value = json_object_object_get(options, name);

	return value ? json_object_get_string(value) : NULL;
}

/* Convert the `auth` option, which is already validated. @name is NULL if it was omitted. */
static enum store_auth auth(const char *name)
{
	if (!name || strcmp(name, "none") == 0)
		return STORE_AUTH_NONE;
	return strcmp(name, "chap") == 0 ? STORE_AUTH_CHAP : STORE_AUTH_MUTUAL;
}

bool secret_read(struct call *call, struct json_object *object, const char *name,
		 const char *parameter, struct secret *out)
{
	struct json_object *value = json_object_object_get(object, name);
	struct fault fault = { 0 };
	size_t length;
	char *bytes;
	int result;

	if (!value)
		return true;
	bytes = (char *)json_object_get_string(value);
	length = (size_t)json_object_get_string_len(value);
	result = secret_parse(bytes, length, call_control(call)->secret_exceptions, out, &fault);
	explicit_bzero(bytes, length);
	if (result < 0)
		call_invalid_parameter(call, parameter, fault.text, "");
	return result == 0;
}

static bool reject_parameter(struct call *call, const char *parameter, const char *reason)
{
	call_invalid_parameter(call, parameter, reason, "");
	return false;
}

/* Read the authentication options. The users and secrets must match the requested method. */
static bool read_auth(struct call *call, struct json_object *options, struct login_options *out)
{
	struct manager_login_options *manager = &out->manager;
	const bool has_secret = text(options, "secret") != NULL;
	const bool has_target_secret = text(options, "target_secret") != NULL;

	manager->has_auth = text(options, "auth") != NULL;
	manager->auth = auth(text(options, "auth"));
	manager->user = text(options, "user");
	manager->target_user = text(options, "target_user");
	manager->one_way = json_object_get_boolean(json_object_object_get(options, "one_way"));

	const bool mutual = manager->auth == STORE_AUTH_MUTUAL;
	const bool chap = manager->auth == STORE_AUTH_CHAP || mutual;

	if (chap && !has_secret)
		return reject_parameter(call, "options.secret", "is required for CHAP");
	if (!chap && (manager->user || has_secret))
		return reject_parameter(call, "options.auth",
					"must be chap or mutual_chap if user or secret is set");
	if (manager->one_way && manager->auth != STORE_AUTH_CHAP)
		return reject_parameter(call, "options.auth", "must be chap if one_way is set");
	if (!mutual && (manager->target_user || has_target_secret))
		return reject_parameter(
			call, "options.auth",
			"must be mutual_chap if target_user or target_secret is set");
	if (!secret_read(call, options, "secret", "options.secret", &out->secret) ||
	    !secret_read(call, options, "target_secret", "options.target_secret",
			 &out->target_secret))
		return false;
	manager->secret = has_secret ? &out->secret : NULL;
	manager->target_secret = has_target_secret ? &out->target_secret : NULL;
	return true;
}

/* Read a numeric option. Returns false if it is out of range, after finishing the call. */
static bool read_number(struct call *call, struct json_object *options, const char *name,
			int64_t least, int64_t most, bool *has, int64_t *out)
{
	struct json_object *value = json_object_object_get(options, name);
	char parameter[48];
	char allowed[48];

	*has = value != NULL;
	if (!value)
		return true;
	*out = json_object_get_int64(value);
	if (*out >= least && *out <= most)
		return true;
	snprintf(parameter, sizeof(parameter), "options.%s", name);
	snprintf(allowed, sizeof(allowed), "%lld to %lld", (long long)least, (long long)most);
	call_invalid_parameter(call, parameter, "is out of range", allowed);
	return false;
}

/* Return the index of @text among the option's values. idl_check() has ensured that it is one. */
static uint32_t word_value(const struct login_option *option, const char *text)
{
	char word[32];

	for (uint32_t value = 0; value < option->max; value++) {
		login_word_format(option->words[value], word, sizeof(word));
		if (strcmp(word, text) == 0)
			return value;
	}
	return option->max;
}

static bool read_value(struct call *call, struct json_object *options,
		       const struct login_option *option, struct login_values *out)
{
	int64_t number = 0;
	bool given = text(options, option->member) != NULL;

	if (given && option->words)
		number = word_value(option, text(options, option->member));
	else if (!read_number(call, options, option->member, option->min, option->max, &given,
			      &number))
		return false;
	if (given)
		login_set(out, option->number, (uint32_t)number);
	return true;
}

bool login_options_read(struct call *call, struct login_options *out)
{
	struct json_object *options = call_object(call, "options");
	struct manager_login_options *manager = &out->manager;
	int64_t sessions = 0;
	bool has_sessions;

	if (!options)
		return true;
	for (size_t i = 0; i < LOGIN_OPTION_COUNT; i++)
		if (!read_value(call, options, &login_option_table[i], &manager->values))
			return false;
	if (!read_number(call, options, "sessions", 1, SESSIONS_MAX, &has_sessions, &sessions))
		return false;
	manager->sessions = (uint32_t)sessions;
	return read_auth(call, options, out);
}

void login_options_wipe(struct login_options *options)
{
	secret_wipe(&options->secret);
	secret_wipe(&options->target_secret);
}
