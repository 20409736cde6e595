/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The configuration parser. inih splits the text into sections and keys, and the option table
 * validates the values.
 */
#include "config.h"

#include <assert.h>
#include <ctype.h>
#include <errno.h>
#include <ini.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/cleanup.h"
#include "base/fault.h"
#include "base/utf8.h"
#include "option.h"
#include "wish.h"

#define DEVICES_MAX 256
#define SECTION_MAX 48 /* inih's limit on a section name, including the NUL */
#define DEVICE_PREFIX "device "

/* An option of a [device] section. It is applied after all [map] options are known. */
struct device_value {
	size_t device;
	const struct option *option;
	char *value;
};

/** Parser state for one load. */
struct reading {
	struct config *config;
	struct device_value *values;
	size_t value_count;

	const char *name; /* file name for error messages */
	const char *text; /* unparsed rest of the file */
	unsigned int line;
	bool in_wish; /* in a section that declares an object; see wish.h */
	struct fault *fault; /* code < 0 stops parsing; only the first error is reported */
};

struct config *config_new(void)
{
	struct config *config = calloc(1, sizeof(*config));
	struct fault fault = { 0 };

	if (!config)
		return NULL;
	for (size_t i = 0; i < option_count; i++)
		if (option_set(&option_table[i], config, option_table[i].default_value, &fault) < 0)
			assert(!"the default of an option is refused");
	return config;
}

void config_free(struct config *config)
{
	if (!config)
		return;
	free(config->devices);
	if (config->wishes)
		wishes_free(config->wishes);
	free(config->wishes);
	config_drop_files(config);
	free(config);
}

void config_freep(struct config **config)
{
	config_free(*config);
}

/*
 * Append the file name and line to the error. The message quotes the file, so control characters
 * are replaced to protect the terminal.
 */
static int fail_here(struct reading *reading)
{
	char text[FAULT_TEXT_MAX];

	memcpy(text, reading->fault->text, sizeof(text));
	utf8_clean(text);
	return fault_set(reading->fault, -EINVAL, "%.250s, %.50s:%u", text, reading->name,
			 reading->line);
}

/* ---- sections ---- */

static bool known_section(const char *section)
{
	for (size_t i = 0; i < option_count; i++)
		if (strcmp(option_table[i].section, section) == 0)
			return true;
	return false;
}

/* Parse `device "VENDOR/PRODUCT"`. The quotes are optional. */
static int parse_device(struct reading *reading, const char *section, struct config_device *out)
{
	const char *const whole = section;
	char pattern[SECTION_MAX];
	char *slash;
	size_t length;

	section += strlen(DEVICE_PREFIX);
	section += strspn(section, " \t");
	if (*section == '"')
		section++;
	snprintf(pattern, sizeof(pattern), "%s", section);
	length = strlen(pattern);
	if (length > 0 && pattern[length - 1] == '"')
		pattern[length - 1] = '\0';
	slash = strchr(pattern, '/');
	if (!slash || slash == pattern || !slash[1] ||
	    (size_t)(slash - pattern) >= sizeof(out->vendor))
		return fault_set(reading->fault, -EINVAL,
				 "[%s]: must be [device \"VENDOR/PRODUCT\"]", whole);
	*slash = '\0';
	*out = (struct config_device){ .line = reading->line };
	strcpy(out->vendor, pattern);
	snprintf(out->product, sizeof(out->product), "%s", slash + 1);
	return 0;
}

static int add_device(struct reading *reading, const char *section)
{
	struct config *config = reading->config;
	struct config_device *grown;

	if (config->device_count == DEVICES_MAX)
		return fault_set(reading->fault, -EINVAL, "[%s]: more than %u device sections",
				 section, DEVICES_MAX);
	grown = reallocarray(config->devices, config->device_count + 1, sizeof(*grown));
	if (!grown)
		return fault_set(reading->fault, -ENOMEM, "out of memory");
	config->devices = grown;
	if (parse_device(reading, section, &grown[config->device_count]) < 0)
		return reading->fault->code;
	config->device_count++;
	return 0;
}

static int add_wish(struct reading *reading, const char *section)
{
	struct config *config = reading->config;

	reading->in_wish = true;
	if (!config->wishes)
		config->wishes = calloc(1, sizeof(*config->wishes));
	if (!config->wishes)
		return fault_set(reading->fault, -ENOMEM, "out of memory");
	return wishes_add(config->wishes, section, reading->name, reading->line, reading->fault);
}

/* Return the length up to the closing bracket, skipping the brackets of an IPv6 address. */
static size_t section_length(const char *section)
{
	const bool ipv6 = strncmp(section, "portal [", 8) == 0 || strncmp(section, "isns [", 6) == 0;
	size_t host = ipv6 ? strcspn(section, "]") : 0;

	host += section[host] == ']' && host > 0;
	return host + strcspn(section + host, "]");
}

/*
 * Handle a section header. @line starts at the '['. Headers are handled here because inih only
 * reports a section together with a key, so it would hide empty sections.
 */
static void on_section(struct reading *reading, const char *line)
{
	char section[WISH_NAME_SIZE + 16];
	const size_t room = wish_is_section(line + 1) ? sizeof(section) : SECTION_MAX;
	const size_t length = section_length(line + 1);
	int result = 0;

	reading->in_wish = false;
	if (line[1 + length] != ']') {
		result = fault_set(reading->fault, -EINVAL, "section without a closing bracket");
	} else if (length >= room) {
		result = fault_set(reading->fault, -EINVAL, "section name is longer than %zu bytes",
				   room - 1);
	} else {
		memcpy(section, line + 1, length);
		section[length] = '\0';
		if (wish_is_section(section))
			result = add_wish(reading, section);
		else if (strncmp(section, DEVICE_PREFIX, strlen(DEVICE_PREFIX)) == 0)
			result = add_device(reading, section);
		else if (!known_section(section))
			result = fault_set(reading->fault, -EINVAL,
					   "[%s]: unknown section; there are daemon, initiator, "
					   "session, chap, map, device \"VENDOR/PRODUCT\", claim, "
					   "reservation, nbd, portal ADDRESS, isns ADDRESS, "
					   "login TARGET, map WWID, unit TARGET LUN",
					   section);
	}
	if (result < 0)
		fail_here(reading);
}

/* ---- lines ---- */

/*
 * Skip leading white space and a byte order mark. inih would treat an indented line as a
 * continuation, which pathd.conf does not have.
 */
static void skip_indentation(struct reading *reading)
{
	static const char byte_order_mark[] = "\xef\xbb\xbf";

	for (;;) {
		while (*reading->text != '\n' && isspace((unsigned char)*reading->text))
			reading->text++;
		/* Also skip it after spaces, or inih would find a section header that we missed. */
		if (reading->line != 1 || strncmp(reading->text, byte_order_mark, 3) != 0)
			return;
		reading->text += 3;
	}
}

static char *next_line(char *line, int size, void *stream)
{
	struct reading *reading = stream;
	size_t length;

	if (reading->fault->code < 0 || !*reading->text)
		return NULL;
	reading->line++;
	skip_indentation(reading);
	length = strcspn(reading->text, "\n");
	if (length + 2 > (size_t)size) {
		fault_set(reading->fault, -EINVAL, "line is longer than %d bytes", size - 2);
		fail_here(reading);
		return NULL;
	}
	memcpy(line, reading->text, length);
	line[length] = '\n';
	line[length + 1] = '\0';
	reading->text += length + (reading->text[length] == '\n');
	if (line[0] == '[')
		on_section(reading, line);
	return reading->fault->code < 0 ? NULL : line;
}

static int unknown_key(struct reading *reading, const char *section, const char *shown,
		       const char *key)
{
	const char *near = option_near(section, key);

	if (near)
		return fault_set(reading->fault, -EINVAL,
				 "%s: unknown option of [%s]; did you mean %s", key, shown, near);
	return fault_set(reading->fault, -EINVAL,
			 "%s: unknown option of [%s]; pathd --help-config shows them all", key, shown);
}

/* Validate the value now, while its line number is known. finish() applies it. */
static int keep_device_value(struct reading *reading, const struct option *option,
			     const char *value)
{
	struct config scratch = { 0 };
	struct device_value *grown;

	if (option_set(option, &scratch, value, reading->fault) < 0)
		return reading->fault->code;
	grown = reallocarray(reading->values, reading->value_count + 1, sizeof(*grown));
	if (!grown)
		return fault_set(reading->fault, -ENOMEM, "out of memory");
	reading->values = grown;
	grown[reading->value_count] = (struct device_value){
		.device = reading->config->device_count - 1,
		.option = option,
		.value = strdup(value),
	};
	if (!grown[reading->value_count].value)
		return fault_set(reading->fault, -ENOMEM, "out of memory");
	reading->value_count++;
	return 0;
}

/* inih's value handler. Returns 0 on error, after which next_line() stops. */
static int on_value(void *user, const char *section, const char *key, const char *value)
{
	struct reading *reading = user;
	const bool device = strncmp(section, DEVICE_PREFIX, strlen(DEVICE_PREFIX)) == 0;
	const struct option *option = option_find(device ? "map" : section, key);
	int result;

	if (reading->fault->code < 0)
		return 0;
	if (!*section)
		result = fault_set(reading->fault, -EINVAL, "%s: option before the first section",
				   key);
	else if (reading->in_wish)
		result = wishes_set(reading->config->wishes, key, value, reading->fault);
	else if (!option)
		result = unknown_key(reading, device ? "map" : section, section, key);
	else if (device)
		result = keep_device_value(reading, option, value);
	else
		result = option_set(option, reading->config, value, reading->fault);
	if (result < 0)
		fail_here(reading);
	return result == 0;
}

static int read_text(struct reading *reading, const char *name, const char *text, size_t length)
{
	int bad_line;

	if (memchr(text, '\0', length))
		return fault_set(reading->fault, -EINVAL, "%.50s: is not a text file", name);
	reading->name = name;
	reading->text = text;
	reading->line = 0;
	bad_line = ini_parse_stream(next_line, reading, on_value, reading);
	if (reading->fault->code < 0)
		return reading->fault->code;
	if (bad_line == 0)
		return 0;
	reading->line = (unsigned int)bad_line;
	fault_set(reading->fault, -EINVAL, "line is neither [section] nor option = value");
	return fail_here(reading);
}

/* ---- after the last file ---- */

static int check_relations(const struct config *config, struct fault *fault)
{
	const struct config_session *session = &config->session;

	if (session->offer.first_burst_length > session->offer.max_burst_length)
		return fault_set(fault, -EINVAL, "first-burst=%u: must be at most max-burst, which is %u",
				 session->offer.first_burst_length, session->offer.max_burst_length);
	if (session->reconnect_min_ms > session->reconnect_max_ms)
		return fault_set(fault, -EINVAL,
				 "reconnect-min=%u: must be at most reconnect-max, which is %u",
				 session->reconnect_min_ms, session->reconnect_max_ms);
	if (session->response_timeout_ms > session->login_timeout_ms)
		return fault_set(fault, -EINVAL,
				 "response-timeout=%u: must be at most login-timeout, which is %u",
				 session->response_timeout_ms, session->login_timeout_ms);
	return 0;
}

static int finish(struct reading *reading)
{
	struct config *config = reading->config;

	for (size_t i = 0; i < config->device_count; i++)
		config->devices[i].map = config->map;
	for (size_t i = 0; i < reading->value_count; i++) {
		const struct device_value *value = &reading->values[i];
		struct config scratch = { .map = config->devices[value->device].map };

		if (option_set(value->option, &scratch, value->value, reading->fault) < 0)
			return reading->fault->code;
		config->devices[value->device].map = scratch.map;
	}
	if (config->wishes && wishes_check(config->wishes, reading->fault) < 0)
		return reading->fault->code;
	return check_relations(config, reading->fault);
}

static int reading_start(struct reading *reading, struct fault *fault)
{
	*reading = (struct reading){ .config = config_new(), .fault = fault };
	if (!reading->config)
		return fault_set(fault, -ENOMEM, "out of memory");
	fault->code = 0;
	return 0;
}

static void reading_end(struct reading *reading)
{
	for (size_t i = 0; i < reading->value_count; i++)
		free(reading->values[i].value);
	free(reading->values);
	config_free(reading->config);
}

int config_load_files(const struct config_file *files, size_t count, struct config **out, size_t *wrong,
		      struct fault *fault)
{
	cleanup(reading_end) struct reading reading = { 0 };
	struct fault unasked;

	if (reading_start(&reading, fault ? fault : &unasked) < 0)
		return reading.fault->code;
	for (*wrong = 0; *wrong < count; ++*wrong) {
		const struct config_file *file = &files[*wrong];

		if (file->text && read_text(&reading, file->name, file->text, file->length) < 0)
			return reading.fault->code;
	}
	if (finish(&reading) < 0)
		return reading.fault->code;
	*out = take(reading.config);
	return 0;
}

int config_load_text(const char *name, const char *text, struct config **out, struct fault *fault)
{
	struct config_file file = { .text = (char *)text, .length = strlen(text) };
	size_t wrong;

	snprintf(file.name, sizeof(file.name), "%s", name);
	return config_load_files(&file, 1, out, &wrong, fault);
}
