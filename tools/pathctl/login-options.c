/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <errno.h>
#include <fcntl.h>
#include <json-c/json.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>

#include "base/array.h"
#include "base/cleanup.h"

#include "pathctl/cli/context.h"
#include "lib/json.h"
#include "login-options.h"

#define SECRET_FILE_MAX 1024

/* A file that every user on this host can read does not keep a secret. */
static bool readable_by_others(int fd)
{
	struct stat file;

	return fstat(fd, &file) == 0 && S_ISREG(file.st_mode) && (file.st_mode & 0007) != 0;
}

enum status secret_load(struct context *context, const char *path, struct json_object **out)
{
	const bool standard_input = strcmp(path, "-") == 0;
	cleanup(closep) int file = standard_input ? -1 : open(path, O_RDONLY | O_CLOEXEC);
	const int fd = standard_input ? STDIN_FILENO : file;
	char bytes[SECRET_FILE_MAX + 1];
	size_t length = 0;
	ssize_t count;

	/* The JSON library leaves copies of the secret in memory, so disable core dumps. */
	prctl(PR_SET_DUMPABLE, 0);
	if (fd < 0)
		return report_error(context, NULL, "cannot open %s: %s", path, strerror(errno));
	if (!standard_input && readable_by_others(fd))
		return report_error(context, "restrict access with `chmod o-rwx FILE`",
				    "cannot use %s: the file is accessible to all users", path);
	while ((count = read(fd, bytes + length, sizeof(bytes) - length)) > 0)
		length += (size_t)count;
	if (count < 0)
		return report_error(context, NULL, "cannot read %s: %s", path, strerror(errno));
	if (length > 0 && bytes[length - 1] == '\n')
		length--;
	if (length > 0 && bytes[length - 1] == '\r')
		length--;
	if (length == 0 || length > SECRET_FILE_MAX || memchr(bytes, '\0', length)) {
		explicit_bzero(bytes, sizeof(bytes));
		return report_error(context,
				    "provide only the secret, optionally followed by a newline",
				    "%s: %s", standard_input ? "standard input" : path,
				    length == 0 ? "empty" : "too long, or contains a NUL byte");
	}
	*out = json_object_new_string_len(bytes, (int)length);
	explicit_bzero(bytes, sizeof(bytes));
	return STATUS_DONE;
}

static enum status add_enum_option(struct context *context, const struct login_option *option,
				   const char *value, struct json_object *options)
{
	char allowed[120] = "allowed:";
	char word[32];

	for (uint32_t i = 0; i <= option->max; i++) {
		if (strcasecmp(option->words[i], value) == 0) {
			login_word_format(option->words[i], word, sizeof(word));
			json_add_text(options, option->member, word);
			return STATUS_DONE;
		}
		snprintf(allowed + strlen(allowed), sizeof(allowed) - strlen(allowed), "%s %s",
			 i > 0 ? "," : "", option->words[i]);
	}
	return usage_error(context, allowed, "invalid value for --%s: '%s'", option->option, value);
}

static enum status add_option(struct context *context, const struct arguments *arguments,
			      const struct login_option *option, struct json_object *options)
{
	const char *value = arguments_value(arguments, option->option);
	long long number;
	char name[32];

	if (!value)
		return STATUS_DONE;
	if (option->words)
		return add_enum_option(context, option, value, options);
	snprintf(name, sizeof(name), "--%s", option->option);
	if (argument_parse(context, name, value, login_option_range(option), &number) !=
	    STATUS_DONE)
		return STATUS_USAGE;
	json_add_number(options, option->member, number);
	return STATUS_DONE;
}

static enum status add_auth(struct context *context, const struct arguments *arguments,
			    struct json_object *options)
{
	const char *secret = arguments_value(arguments, "secret-file");
	const char *target_secret = arguments_value(arguments, "target-secret-file");
	const bool mutual = target_secret || arguments_flag(arguments, "mutual");
	const char *user = arguments_value(arguments, "user");
	struct json_object *text = NULL;

	if (arguments_flag(arguments, "no-auth")) {
		if (secret || mutual || user)
			return usage_error(
				context, NULL,
				"--no-auth cannot be combined with a CHAP user or secret");
		json_add_text(options, "auth", "none");
		return STATUS_DONE;
	}
	if (!secret) {
		if (user || mutual || arguments_flag(arguments, "target-user") ||
		    arguments_flag(arguments, "one-way"))
			return usage_error(
				context,
				"specify the file that contains the CHAP secret, or - for "
				"standard input",
				"CHAP options other than --no-auth require --secret-file");
		return STATUS_DONE;
	}
	if (target_secret && strcmp(secret, "-") == 0 && strcmp(target_secret, "-") == 0)
		return usage_error(context, "put one of the secrets in a file",
				   "cannot read both secrets from standard input");
	if (!mutual && arguments_flag(arguments, "target-user"))
		return usage_error(context, NULL,
				   "--target-user requires --target-secret-file or --mutual");
	if (mutual && arguments_flag(arguments, "one-way"))
		return usage_error(
			context, NULL,
			"--one-way cannot be combined with --target-secret-file or --mutual");
	if (secret_load(context, secret, &text) != STATUS_DONE)
		return STATUS_FAILED;
	json_object_object_add(options, "secret", text);
	json_add_flag(options, "one_way", arguments_flag(arguments, "one-way"));
	json_add_text(options, "user", user);
	json_add_text(options, "auth", mutual ? "mutual_chap" : "chap");
	if (target_secret && secret_load(context, target_secret, &text) != STATUS_DONE)
		return STATUS_FAILED;
	if (target_secret)
		json_object_object_add(options, "target_secret", text);
	json_add_text(options, "target_user", arguments_value(arguments, "target-user"));
	return STATUS_DONE;
}

void add_option_values(struct json_object *parameters, const char *member,
		       const struct arguments *arguments, const char *option)
{
	struct json_object *texts = json_object_new_array();

	for (size_t i = 0; i < arguments->option_count; i++)
		if (strcmp(arguments->options[i].spec->name, option) == 0)
			json_object_array_add(texts,
					      json_object_new_string(arguments->options[i].value));
	if (json_object_array_length(texts) > 0)
		json_object_object_add(parameters, member, json_object_get(texts));
	json_object_put(texts);
}

enum status add_login_options(struct context *context, const struct arguments *arguments,
			      struct json_object *parameters)
{
	struct json_object *options = json_object_new_object();
	const char *sessions = arguments_value(arguments, "sessions");
	enum status status = add_auth(context, arguments, options);
	long long count;

	for (size_t i = 0; i < LOGIN_OPTION_COUNT && status == STATUS_DONE; i++)
		status = add_option(context, arguments, &login_option_table[i], options);
	if (status == STATUS_DONE && sessions) {
		status = number_parse(context, "--sessions", sessions, 1, 1024, &count);
		if (status == STATUS_DONE)
			json_add_number(options, "sessions", count);
	}
	if (status == STATUS_DONE && json_object_object_length(options) > 0)
		json_object_object_add(parameters, "options", json_object_get(options));
	json_object_put(options);
	return status;
}
