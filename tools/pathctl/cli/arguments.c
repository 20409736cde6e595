/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <string.h>

#include "context.h"

const struct option_spec global_options[] = {
	{ "json", NULL, "print the daemon's reply as JSON", false },
	{ "socket", "PATH", "control socket (default: $PATHD_SOCKET or /run/pathd/pathd.sock)",
	  false },
	{ "timeout", "TIME", "time to wait for a reply (default: 2min)", false },
	{ "ascii", NULL, "draw trees with ASCII characters only", false },
	{ "help", NULL, "show this help", false },
	{ 0 },
};

const char *arguments_word(const struct arguments *arguments, size_t index)
{
	return index < arguments->word_count ? arguments->words[index] : NULL;
}

const char *arguments_value(const struct arguments *arguments, const char *option)
{
	for (size_t i = 0; i < arguments->option_count; i++)
		if (strcmp(arguments->options[i].spec->name, option) == 0)
			return arguments->options[i].value;
	return NULL;
}

bool arguments_flag(const struct arguments *arguments, const char *option)
{
	return arguments_value(arguments, option) != NULL;
}

/* Appends " as in 30s" or " or 30s" to @hint if @number is valid with @unit. */
static void suggest(char *hint, size_t size, const char *number, enum quantity_unit unit,
		    struct quantity_range range)
{
	const size_t length = strlen(hint);
	char text[32];
	uint64_t value;

	snprintf(text, sizeof(text), "%.24s%s", number, quantity_units[unit].symbol);
	if (quantity_parse(text, range, &value))
		snprintf(hint + length, size - length, "%s %s",
			 strchr(hint, ',') ? " or" : ", as in", text);
}

enum status argument_parse(struct context *context, const char *name, const char *text,
			   struct quantity_range range, long long *out)
{
	char advice[100] = "add a unit";
	char hint[256];
	uint64_t value;

	if (quantity_parse(text, range, &value)) {
		*out = (long long)value;
		return STATUS_DONE;
	}
	if (!quantity_lacks_unit(text, range.unit)) {
		snprintf(hint, sizeof(hint), "allowed: %s", quantity_expected(text, range).text);
		return usage_error(context, hint, "invalid value for %s: '%s'", name, text);
	}
	if (range.unit == QUANTITY_MS)
		suggest(advice, sizeof(advice), text, QUANTITY_S, range);
	suggest(advice, sizeof(advice), text, range.unit, range);
	snprintf(hint, sizeof(hint), "%s; allowed: %s", advice, quantity_range_format(range).text);
	return usage_error(context, hint, "invalid value for %s: '%s' has no unit", name, text);
}

enum status number_parse(struct context *context, const char *name, const char *text, long long min,
			 long long max, long long *out)
{
	const struct quantity_range range = { QUANTITY_NONE, (uint64_t)min, (uint64_t)max };

	return argument_parse(context, name, text, range, out);
}

static const struct option_spec *find_in(const struct option_spec *options, const char *name,
					 size_t length)
{
	for (; options && options->name; options++)
		if (strlen(options->name) == length && memcmp(options->name, name, length) == 0)
			return options;
	return NULL;
}

static enum status reject_argument(const struct noun *noun, const struct verb *verb,
				   struct context *context, const char *subject, const char *reason)
{
	char hint[100];

	snprintf(hint, sizeof(hint), "see `pathctl %s%s%s --help`", noun->name,
		 *verb->name ? " " : "", verb->name);
	return usage_error(context, hint, "%s: %s", subject, reason);
}

/* Returns the long name of -h or -o, the only short options, or NULL for any other argument. */
static const char *long_name(const char *text)
{
	if (strcmp(text, "-h") == 0)
		return "help";
	return strcmp(text, "-o") == 0 ? "output" : NULL;
}

/* Parses --name, --name=value or --name value. */
static enum status read_option(const struct noun *noun, const struct verb *verb,
			       const char *const *given, size_t count, size_t *at,
			       struct arguments *out, struct context *context)
{
	const char *text = given[*at];
	const char *name = text[1] == '-' ? text + 2 : long_name(text);
	const size_t length = strcspn(name, "=");
	const struct option_spec *spec = find_in(verb->options, name, length);
	const char *value = name[length] == '=' ? name + length + 1 : NULL;

	if (!spec)
		spec = find_in(global_options, name, length);
	if (!spec)
		return reject_argument(noun, verb, context, text, "unknown option");
	if (spec->value && !value) {
		if (*at + 1 == count)
			return reject_argument(noun, verb, context, text,
					       "option requires a value");
		value = given[++*at];
	} else if (!spec->value && value) {
		return reject_argument(noun, verb, context, text, "option does not take a value");
	}
	if (!spec->repeatable && arguments_flag(out, spec->name))
		return reject_argument(noun, verb, context, text,
				       "option specified more than once");
	if (out->option_count == OPTIONS_MAX)
		return reject_argument(noun, verb, context, text, "too many options");
	out->options[out->option_count].spec = spec;
	out->options[out->option_count++].value = value ? value : "";
	return STATUS_DONE;
}

enum status arguments_parse(const struct noun *noun, const struct verb *verb,
			    const char *const *given, size_t count, const char **words,
			    struct arguments *out, struct context *context)
{
	bool options_ended = false;

	*out = (struct arguments){ .verb = verb, .words = words };
	for (size_t i = 0; i < count; i++) {
		if (!options_ended && strcmp(given[i], "--") == 0) {
			options_ended = true;
		} else if (!options_ended &&
			   (strncmp(given[i], "--", 2) == 0 || long_name(given[i]))) {
			if (read_option(noun, verb, given, count, &i, out, context) != STATUS_DONE)
				return STATUS_USAGE;
		} else {
			words[out->word_count++] = given[i];
		}
	}
	if (arguments_flag(out, "help"))
		return STATUS_DONE;
	if (out->word_count < verb->min_args)
		return reject_argument(noun, verb, context, verb->words, "missing argument");
	if (out->word_count > verb->max_args)
		return reject_argument(noun, verb, context, words[verb->max_args],
				       "unexpected argument");
	return STATUS_DONE;
}
