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
#include "config-objects.h"
#include "config-upgrade.h"
#include "option.h"

#define SECTION_MAX 48 /* size of a section name, including the NUL; must fit inih's buffer */
#define RECONNECT_MIN_MS 50
#define MAPS_PER_TARGET_MAX \
	32768 /* a target whose WWIDs keep changing must not fill the database */
#define DEVICE_PREFIX "device "
/* A [device] header may be longer, because only its prefix is taken from inih. */
#define DEVICE_SECTION_MAX (PATTERN_VENDOR_SIZE + PATTERN_PRODUCT_SIZE + 16)

/* An option of a [device] section. It is applied after all [map] options are known. */
struct device_value {
	size_t device;
	const struct option *option;
	char *value;
};

/** Parser state for one load. */
struct parser {
	struct config *config;
	struct device_value *values;
	size_t value_count;

	const char *name; /* file name for error messages */
	const char *text; /* unparsed rest of the file */
	unsigned int line;
	bool in_module;
	bool in_object;      /* in a section that declares an object; see config-objects.h */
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
			assert(!"invalid default value of an option");
	config->session.reconnect_min_ms = RECONNECT_MIN_MS;
	config->claim.max_maps_per_target = MAPS_PER_TARGET_MAX;
	config->session.offer.max_outstanding_r2t = 1; /* the default of RFC 7143, 13.17 */
	return config;
}

void config_free(struct config *config)
{
	if (!config)
		return;
	free(config->devices);
	free(config->notices);
	if (config->config_objects)
		config_objects_free(config->config_objects);
	free(config->config_objects);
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
static int fail_here(struct parser *parser)
{
	char text[FAULT_TEXT_MAX];

	memcpy(text, parser->fault->text, sizeof(text));
	utf8_clean(text);
	return fault_set(parser->fault, -EINVAL, "%.250s, %.50s:%u", text, parser->name,
			 parser->line);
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
static int parse_device(struct parser *parser, const char *section, struct config_device *out)
{
	const char *const whole = section;
	char pattern[DEVICE_SECTION_MAX];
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
	    (size_t)(slash - pattern) >= sizeof(out->vendor) ||
	    strlen(slash + 1) >= sizeof(out->product))
		return fault_set(parser->fault, -EINVAL,
				 "[%s]: must be [device \"VENDOR/PRODUCT\"]", whole);
	*slash = '\0';
	*out = (struct config_device){ .revision = "*", .line = parser->line };
	strcpy(out->vendor, pattern);
	snprintf(out->product, sizeof(out->product), "%s", slash + 1);
	if (!pattern_is_valid(out->vendor) || !pattern_is_valid(out->product))
		return fault_set(parser->fault, -EINVAL,
				 "[%s]: the regular expression is invalid or too complex", whole);
	return 0;
}

static int add_device(struct parser *parser, const char *section)
{
	struct config *config = parser->config;
	struct config_device *grown;

	if (config->device_count == PATTERN_DEVICES_MAX)
		return fault_set(parser->fault, -EINVAL, "[%s]: more than %u device sections",
				 section, PATTERN_DEVICES_MAX);
	grown = reallocarray(config->devices, config->device_count + 1, sizeof(*grown));
	if (!grown)
		return fault_set(parser->fault, -ENOMEM, "out of memory");
	config->devices = grown;
	if (parse_device(parser, section, &grown[config->device_count]) < 0)
		return parser->fault->code;
	if (parser->in_module)
		strcpy(grown[config->device_count].module, parser->name);
	config->device_count++;
	return 0;
}

static int add_object(struct parser *parser, const char *section)
{
	struct config *config = parser->config;

	parser->in_object = true;
	if (!config->config_objects)
		config->config_objects = calloc(1, sizeof(*config->config_objects));
	if (!config->config_objects)
		return fault_set(parser->fault, -ENOMEM, "out of memory");
	return config_objects_add(config->config_objects, section, parser->name, parser->line,
				  parser->fault);
}

/* Return the length up to the closing bracket, skipping those of an IPv6 address or a pattern. */
static size_t section_length(const char *section)
{
	const bool ipv6 = strncmp(section, "portal [", 8) == 0 ||
			  strncmp(section, "isns [", 6) == 0;
	const char *quote = strstr(section, "\"]");
	size_t host = ipv6 ? strcspn(section, "]") : 0;

	if (strncmp(section, DEVICE_PREFIX, strlen(DEVICE_PREFIX)) == 0 && quote)
		return (size_t)(quote + 1 - section);
	host += section[host] == ']' && host > 0;
	return host + strcspn(section + host, "]");
}

/*
 * Handle a section header. @line starts at the '['. Headers are handled here because inih only
 * reports a section together with a key, so it would hide empty sections.
 */
static void on_section(struct parser *parser, const char *line)
{
	char section[CONFIG_OBJECT_NAME_SIZE + 16];
	const bool device = strncmp(line + 1, DEVICE_PREFIX, strlen(DEVICE_PREFIX)) == 0;
	const size_t max_size = config_object_is_section(line + 1) ? sizeof(section)
				: device                           ? DEVICE_SECTION_MAX
								   : SECTION_MAX;
	const size_t length = section_length(line + 1);
	int result = 0;

	parser->in_object = false;
	if (line[1 + length] != ']') {
		result = fault_set(parser->fault, -EINVAL, "section without a closing bracket");
	} else if (length >= max_size) {
		result = fault_set(parser->fault, -EINVAL, "section name is longer than %zu bytes",
				   max_size - 1);
	} else {
		memcpy(section, line + 1, length);
		section[length] = '\0';
		if (parser->in_module && !device)
			result = fault_set(parser->fault, -EINVAL,
					   "[%s]: a device module may have only [device] sections",
					   section);
		else if (config_object_is_section(section))
			result = add_object(parser, section);
		else if (device)
			result = add_device(parser, section);
		else if (!known_section(section))
			result = fault_set(
				parser->fault, -EINVAL,
				"[%s]: unknown section; valid sections: daemon, "
				"initiator, session, chap, map, device "
				"\"VENDOR/PRODUCT\", claim, reservation, nbd, portal "
				"ADDRESS, isns ADDRESS, ipsec ADDRESS, login TARGET, map WWID, lun "
				"TARGET LUN",
				section);
	}
	if (result < 0)
		fail_here(parser);
}

/* ---- lines ---- */

/*
 * Skip leading white space and a byte order mark. inih would treat an indented line as a
 * continuation, which pathd.conf does not have.
 */
static void skip_indentation(struct parser *parser)
{
	static const char byte_order_mark[] = "\xef\xbb\xbf";

	for (;;) {
		while (*parser->text != '\n' && isspace((unsigned char)*parser->text))
			parser->text++;
		/* Also skip it after spaces, or inih would find a section header that we missed. */
		if (parser->line != 1 || strncmp(parser->text, byte_order_mark, 3) != 0)
			return;
		parser->text += 3;
	}
}

static char *next_line(char *line, int size, void *stream)
{
	struct parser *parser = stream;
	size_t length;

	if (parser->fault->code < 0 || !*parser->text)
		return NULL;
	parser->line++;
	skip_indentation(parser);
	length = strcspn(parser->text, "\n");
	if (length + 2 > (size_t)size) {
		fault_set(parser->fault, -EINVAL, "line is longer than %d bytes", size - 2);
		fail_here(parser);
		return NULL;
	}
	memcpy(line, parser->text, length);
	line[length] = '\n';
	line[length + 1] = '\0';
	parser->text += length + (parser->text[length] == '\n');
	if (line[0] == '[')
		on_section(parser, line);
	return parser->fault->code < 0 ? NULL : line;
}

static int unknown_key(struct parser *parser, const char *section, const char *shown,
		       const char *key)
{
	const char *near = option_suggest(section, key);

	if (near)
		return fault_set(parser->fault, -EINVAL,
				 "%s: unknown option in [%s]; did you mean %s", key, shown, near);
	return fault_set(parser->fault, -EINVAL,
			 "%s: unknown option in [%s]; pathd --help-config lists all options", key,
			 shown);
}

/* Validate the value now, while its line number is known. finish() applies it. */
static int defer_device_value(struct parser *parser, const struct option *option, const char *value)
{
	struct config scratch = { 0 };
	struct device_value *grown;

	if (option_set(option, &scratch, value, parser->fault) < 0)
		return parser->fault->code;
	grown = reallocarray(parser->values, parser->value_count + 1, sizeof(*grown));
	if (!grown)
		return fault_set(parser->fault, -ENOMEM, "out of memory");
	parser->values = grown;
	grown[parser->value_count] = (struct device_value){
		.device = parser->config->device_count - 1,
		.option = option,
		.value = strdup(value),
	};
	if (!grown[parser->value_count].value)
		return fault_set(parser->fault, -ENOMEM, "out of memory");
	parser->value_count++;
	return 0;
}

/* The revision cannot be part of the section's name, because a product ID can contain slashes. */
static int set_revision(struct parser *parser, const char *pattern)
{
	struct config_device *device = &parser->config->devices[parser->config->device_count - 1];

	if (strlen(pattern) >= sizeof(device->revision) || !pattern_is_valid(pattern))
		return fault_set(
			parser->fault, -EINVAL,
			"revision=%s: must be a pattern of 1 to %zu bytes, with * and ? or as ~REGEX",
			pattern, sizeof(device->revision) - 1);
	strcpy(device->revision, pattern);
	return 0;
}

static int set_value(struct parser *parser, const char *section, const char *table_section,
		     const struct config_line *line)
{
	const bool in_device = table_section && strcmp(section, table_section) != 0;
	const struct option *option;

	if (!table_section)
		return config_objects_set(parser->config->config_objects, line->key, line->value,
					  parser->fault);
	if (!*section)
		return fault_set(parser->fault, -EINVAL, "%s: option before the first section",
				 line->key);
	if (in_device && strcmp(line->key, "revision") == 0)
		return set_revision(parser, line->value);
	option = option_find(table_section, line->key);
	if (!option)
		return unknown_key(parser, table_section, section, line->key);
	if (in_device)
		return defer_device_value(parser, option, line->value);
	/* The default must not replace a timeout that a udev rule or a program has given a disk. */
	if (option->offset == offsetof(struct config, session.timers.command_timeout_ms))
		parser->config->session.timers.sets_disk_timeout = true;
	return option_set(option, parser->config, line->value, parser->fault);
}

/* As on the command line, `no-path = TIME` sets both no-path and no-path-timeout. */
static int set_line(struct parser *parser, const char *section, const char *table_section,
		    const struct config_line *line)
{
	const struct config_line action = { .key = "no-path", .value = "timeout" };
	const struct config_line timeout = { .key = "no-path-timeout", .value = line->value };
	const bool is_time = line->value[0] >= '0' && line->value[0] <= '9';

	if (strcmp(line->key, action.key) != 0 || !is_time)
		return set_value(parser, section, table_section, line);
	if (set_value(parser, section, table_section, &action) < 0)
		return parser->fault->code;
	return set_value(parser, section, table_section, &timeout);
}

static int add_notice(struct parser *parser, const struct config_notice *notice)
{
	struct config *config = parser->config;
	struct config_notice *grown = reallocarray(config->notices, config->notice_count + 1,
						   sizeof(*grown));

	if (!grown)
		return fault_set(parser->fault, -ENOMEM, "out of memory");
	config->notices = grown;
	grown += config->notice_count++;
	grown->is_error = notice->is_error;
	snprintf(grown->text, sizeof(grown->text), "%.250s, %.50s:%u", notice->text, parser->name,
		 parser->line);
	return 0;
}

/* inih's value handler. Returns 0 on error, after which next_line() stops. */
static int on_value(void *user, const char *section, const char *key, const char *value)
{
	struct parser *parser = user;
	const bool device = strncmp(section, DEVICE_PREFIX, strlen(DEVICE_PREFIX)) == 0;
	const char *table_section = parser->in_object ? NULL : device ? "map" : section;
	struct config_line line = { .key = key, .value = value };
	struct config_notice notice;
	int result = 0;

	if (parser->fault->code < 0)
		return 0;
	if (config_upgrade_line(table_section, &line, &notice))
		result = set_line(parser, section, table_section, &line);
	if (result == 0 && *notice.text)
		result = add_notice(parser, &notice);
	if (result < 0)
		fail_here(parser);
	return result == 0;
}

static int read_text(struct parser *parser, const char *name, const char *text, size_t length)
{
	int bad_line;

	if (memchr(text, '\0', length))
		return fault_set(parser->fault, -EINVAL, "%.50s: not a text file", name);
	parser->name = name;
	parser->text = text;
	parser->line = 0;
	parser->in_object = false;
	bad_line = ini_parse_stream(next_line, parser, on_value, parser);
	if (parser->fault->code < 0)
		return parser->fault->code;
	if (bad_line == 0)
		return 0;
	parser->line = (unsigned int)bad_line;
	fault_set(parser->fault, -EINVAL, "line is neither [section] nor option = value");
	return fail_here(parser);
}

/* ---- after the last file ---- */

static int check_relations(const struct config *config, struct fault *fault)
{
	const struct config_session *session = &config->session;

	if (session->offer.first_burst_length > session->offer.max_burst_length)
		return fault_set(
			fault, -EINVAL, "first-burst=%s: must be at most max-burst, which is %s",
			quantity_format(session->offer.first_burst_length, QUANTITY_BYTES).text,
			quantity_format(session->offer.max_burst_length, QUANTITY_BYTES).text);
	return 0;
}

static int finish(struct parser *parser)
{
	struct config *config = parser->config;

	config->session.reconnect_min_ms = MIN_OF(config->session.reconnect_min_ms,
						  config->session.reconnect_max_ms);
	for (size_t i = 0; i < config->device_count; i++)
		config->devices[i].map = config->map;
	for (size_t i = 0; i < parser->value_count; i++) {
		const struct device_value *value = &parser->values[i];
		struct config scratch = { .map = config->devices[value->device].map };

		if (option_set(value->option, &scratch, value->value, parser->fault) < 0)
			return parser->fault->code;
		config->devices[value->device].map = scratch.map;
		config->devices[value->device].specified |= option_map_bit(value->option);
	}
	if (config->config_objects &&
	    config_objects_check(config->config_objects, parser->fault) < 0)
		return parser->fault->code;
	return check_relations(config, parser->fault);
}

static int parser_init(struct parser *parser, struct fault *fault)
{
	*parser = (struct parser){ .config = config_new(), .fault = fault };
	if (!parser->config)
		return fault_set(fault, -ENOMEM, "out of memory");
	fault->code = 0;
	return 0;
}

static void parser_cleanup(struct parser *parser)
{
	for (size_t i = 0; i < parser->value_count; i++)
		free(parser->values[i].value);
	free(parser->values);
	config_free(parser->config);
}

enum precedence { PRECEDENCE_MULTIPATH_TABLE, PRECEDENCE_MODULE, PRECEDENCE_ADMINISTRATOR };

static enum precedence precedence_of(const struct config_file *file)
{
	if (strcmp(file->name, "conf.d/00-built-in.conf") == 0)
		return PRECEDENCE_MULTIPATH_TABLE;
	return file->is_module ? PRECEDENCE_MODULE : PRECEDENCE_ADMINISTRATOR;
}

int config_load_files(const struct config_file *files, size_t count, struct config **out,
		      size_t *bad_index, struct fault *fault)
{
	cleanup(parser_cleanup) struct parser parser = { 0 };
	struct fault ignored;

	if (parser_init(&parser, fault ? fault : &ignored) < 0)
		return parser.fault->code;
	for (enum precedence pass = 0; pass <= PRECEDENCE_ADMINISTRATOR; pass++)
		for (*bad_index = 0; *bad_index < count; ++*bad_index) {
			const struct config_file *file = &files[*bad_index];

			parser.in_module = file->is_module;
			if (file->text && precedence_of(file) == pass &&
			    read_text(&parser, file->name, file->text, file->length) < 0)
				return parser.fault->code;
		}
	if (finish(&parser) < 0)
		return parser.fault->code;
	*out = take(parser.config);
	return 0;
}

int config_check(const struct config *config, struct fault *fault)
{
	for (size_t i = 0; i < config->notice_count; i++)
		if (config->notices[i].is_error)
			return fault_set(fault, -EINVAL, "%s", config->notices[i].text);
	return 0;
}

int config_load_text(const char *name, const char *text, struct config **out, struct fault *fault)
{
	struct config_file file = { .text = (char *)text, .length = strlen(text) };
	size_t bad_index;

	snprintf(file.name, sizeof(file.name), "%s", name);
	return config_load_files(&file, 1, out, &bad_index, fault);
}
