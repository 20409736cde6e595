/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "plan.h"

#include <errno.h>
#include <json-c/json.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "lib/json.h"
#include "base/hex.h"
#include "config/syntax.h"
#include "pathd/iscsi-name.h"

#define LINE_MAX_BYTES 198 /* pathd.conf(5) */

static void free_line(struct plan_line *line)
{
	free(line->what);
	free(line->how);
	free(line->section);
}

static void free_setting(struct plan_setting *setting)
{
	free(setting->section);
	free(setting->key);
	free(setting->value);
}

void plan_truncate_report(struct plan *plan, size_t count)
{
	while (plan->line_count > count)
		free_line(&plan->lines[--plan->line_count]);
}

void plan_free(struct plan *plan)
{
	plan_truncate_report(plan, 0);
	for (size_t i = 0; i < plan->secret_count; i++) {
		free(plan->secrets[i].path);
		explicit_bzero(plan->secrets[i].text, strlen(plan->secrets[i].text));
		free(plan->secrets[i].text);
	}
	for (size_t i = 0; i < plan->setting_count; i++)
		free_setting(&plan->settings[i]);
	json_object_put(plan->by_section);
	json_object_put(plan->by_value);
	free(plan->logins);
	free(plan->decisions);
	free(plan->built_in);
	free(plan->products);
	free(plan->lines);
	free(plan->secrets);
	free(plan->settings);
	*plan = (struct plan){ 0 };
}

/* pathctl exits when it runs out of memory, because an incomplete plan would be worse. */
void *plan_check_alloc(void *memory)
{
	if (!memory) {
		fputs("pathctl: out of memory\n", stderr);
		_exit(1);
	}
	return memory;
}

static void *grow(void *array, size_t count, size_t size)
{
	return plan_check_alloc(reallocarray(array, count + 1, size));
}

char *plan_format_list(const char *format, va_list arguments)
{
	char *text = NULL;

	return vasprintf(&text, format, arguments) < 0 ? plan_check_alloc(NULL) : text;
}

char *plan_format(const char *format, ...)
{
	va_list arguments;
	char *text;

	va_start(arguments, format);
	text = plan_format_list(format, arguments);
	va_end(arguments);
	return text;
}

/* ---- report ---- */

static char *copy_if(const char *text)
{
	return text ? plan_format("%s", text) : NULL;
}

__attribute__((format(printf, 4, 0))) static void add_line(struct plan *plan,
							   enum plan_outcome outcome,
							   const struct plan_item *item,
							   const char *format, va_list arguments)
{
	cleanup(freep) char *how = plan_format_list(format, arguments);

	for (size_t i = 0; i < plan->line_count; i++)
		if (strcmp(plan->lines[i].what, item->what) == 0 &&
		    strcmp(plan->lines[i].how, how) == 0)
			return;
	plan->lines = grow(plan->lines, plan->line_count, sizeof(*plan->lines));
	plan->lines[plan->line_count++] = (struct plan_line){
		.outcome = outcome,
		.what = copy_if(item->what),
		.how = take(how),
		.in_conf = item->in_conf,
		.section = copy_if(item->section),
		.is_notable = item->is_notable || outcome == PLAN_CHANGED ||
			      outcome == PLAN_NOT_IMPORTED,
	};
}

void plan_report(struct plan *plan, enum plan_outcome outcome, const char *what, const char *format,
		 ...)
{
	va_list arguments;

	if (!what)
		return;
	va_start(arguments, format);
	add_line(plan, outcome, &(struct plan_item){ .what = what }, format, arguments);
	va_end(arguments);
}

void plan_report_item(struct plan *plan, enum plan_outcome outcome, const struct plan_item *item,
		      const char *format, ...)
{
	va_list arguments;

	if (!item)
		return;
	va_start(arguments, format);
	add_line(plan, outcome, item, format, arguments);
	va_end(arguments);
}

struct plan_item *plan_item_new(const char *what, bool in_conf)
{
	struct plan_item *item = plan_check_alloc(malloc(sizeof(*item) + strlen(what) + 1));

	*item = (struct plan_item){ .what = strcpy((char *)(item + 1), what), .in_conf = in_conf };
	return item;
}

bool plan_mentions(const struct plan *plan, const char *what)
{
	for (size_t i = 0; i < plan->line_count; i++)
		if (strcmp(plan->lines[i].what, what) == 0)
			return true;
	return false;
}

/* ---- settings ---- */

static bool has_control(const char *text)
{
	while (*text && (unsigned char)*text >= ' ' && *text != 0x7f)
		text++;
	return *text;
}

/* inih starts a comment at " ;", and strips leading and trailing whitespace. */
static int check_line(const char *section, const char *key, const char *value, struct fault *fault)
{
	const size_t length = strlen(value);

	if (strlen(section) + 2 > LINE_MAX_BYTES || strlen(key) + 3 + length > LINE_MAX_BYTES)
		return fault_set(fault, -EINVAL, "too long for a line in pathd.conf");
	if (has_control(section) || has_control(value) || strstr(value, " ;") ||
	    strstr(value, "\t;") ||
	    (length > 0 && (strchr(" \t;", value[0]) || strchr(" \t", value[length - 1]))))
		return fault_set(fault, -EINVAL,
				 "contains whitespace or a semicolon in a position that "
				 "pathd.conf does not allow");
	if (!syntax_value_is_literal(key, value))
		return fault_set(
			fault, -EINVAL,
			"contains a quote or # in a position that pathd.conf does not allow");
	return 0;
}

static void add_position(struct json_object **index, const char *text, size_t position)
{
	if (!*index)
		*index = plan_check_alloc(json_object_new_object());
	if (!has(*index, text))
		json_object_object_add(*index, text,
				       plan_check_alloc(json_object_new_array_ext(1)));
	json_object_array_add(member_of(*index, text), json_object_new_uint64(position));
}

static void index_setting(struct plan *plan, size_t position)
{
	add_position(&plan->by_section, plan->settings[position].section, position);
	add_position(&plan->by_value, plan->settings[position].value, position);
}

/* Returns the setting number @n of those that @index has under @text, or NULL after the last. */
static const struct plan_setting *indexed(const struct plan *plan, struct json_object *index,
					  const char *text, size_t n)
{
	struct json_object *position = element_of(index, text, n);

	return position ? &plan->settings[json_object_get_uint64(position)] : NULL;
}

static void append(struct plan *plan, const char *section, const char *key, const char *value)
{
	plan->settings = grow(plan->settings, plan->setting_count, sizeof(*plan->settings));
	plan->settings[plan->setting_count++] = (struct plan_setting){
		.section = plan_check_alloc(strdup(section)),
		.key = plan_check_alloc(strdup(key)),
		.value = plan_check_alloc(strdup(value)),
	};
	index_setting(plan, plan->setting_count - 1);
}

size_t plan_count(const struct plan *plan, const char *section, const char *key)
{
	const struct plan_setting *setting;
	size_t count = 0;

	for (size_t i = 0; (setting = indexed(plan, plan->by_section, section, i)); i++)
		count += strcmp(setting->key, key) == 0;
	return count;
}

const char *plan_get(const struct plan *plan, const char *section, const char *key)
{
	for (size_t i = 0; i < plan->setting_count; i++) {
		const struct plan_setting *setting =
			section ? indexed(plan, plan->by_section, section, i) : &plan->settings[i];

		if (!setting)
			break;
		if (strcmp(setting->key, key) == 0)
			return setting->value;
	}
	return NULL;
}

bool plan_has(const struct plan *plan, const char *section, const char *key, const char *value)
{
	const struct plan_setting *setting;

	for (size_t i = 0; (setting = indexed(plan, plan->by_section, section, i)); i++)
		if (strcmp(setting->key, key) == 0 && strcmp(setting->value, value) == 0)
			return true;
	return false;
}

bool plan_uses(const struct plan *plan, const char *key, const char *value, const char *section)
{
	const struct plan_setting *setting;

	for (size_t i = 0; (setting = indexed(plan, plan->by_value, value, i)); i++)
		if (strcmp(setting->key, key) == 0 && strcmp(setting->section, section) != 0)
			return true;
	return false;
}

int plan_set(struct plan *plan, const char *section, const char *key, const char *value,
	     struct fault *fault)
{
	const char *before = plan_get(plan, section, key);

	if (check_line(section, key, value, fault) < 0)
		return -EINVAL;
	if (!before)
		append(plan, section, key, value);
	else if (strcmp(before, value) != 0)
		return fault_set(fault, -EEXIST, "[%s] already has %s = %s from another entry",
				 section, key, before);
	return 0;
}

int plan_add(struct plan *plan, const char *section, const char *key, const char *value,
	     struct fault *fault)
{
	if (check_line(section, key, value, fault) < 0)
		return -EINVAL;
	if (!plan_has(plan, section, key, value))
		append(plan, section, key, value);
	return 0;
}

/* An earlier import may have let pathd convert the name, and the targets know that form by now. */
void plan_keep_spelling(struct plan *plan, const struct plan *earlier)
{
	const char *name = plan_get(plan, "initiator", "name");
	const char *before = plan_get(earlier, "initiator", "name");
	char folded[ISCSI_NAME_SIZE];

	if (!name || iscsi_name_normalize(name, folded, NULL) < 0 || strcmp(name, folded) == 0)
		return;
	if (!before || strcasecmp(before, name) != 0 || plan_get(earlier, "initiator", "spelling"))
		plan_set(plan, "initiator", "spelling", name, NULL);
}

void plan_drop_sections(struct plan *plan, const char *prefix)
{
	size_t settings = 0, lines = 0;

	for (size_t i = 0; i < plan->setting_count; i++)
		if (strncmp(plan->settings[i].section, prefix, strlen(prefix)) == 0)
			free_setting(&plan->settings[i]);
		else
			plan->settings[settings++] = plan->settings[i];
	for (size_t i = 0; i < plan->line_count; i++)
		if (plan->lines[i].section &&
		    strncmp(plan->lines[i].section, prefix, strlen(prefix)) == 0)
			free_line(&plan->lines[i]);
		else
			plan->lines[lines++] = plan->lines[i];
	plan->setting_count = settings;
	plan->line_count = lines;
	json_object_put(take(plan->by_section));
	json_object_put(take(plan->by_value));
	for (size_t i = 0; i < plan->setting_count; i++)
		index_setting(plan, i);
}

void plan_drop_logins(struct plan *plan)
{
	plan_drop_sections(plan, "login ");
	free(take(plan->logins));
	plan->lacks_login = false;
}

/*
 * A secret that starts with "0x" would be read as hexadecimal, so hex-encode it to preserve its
 * literal value.
 */
static char *secret_text(const char *secret)
{
	const size_t length = strlen(secret);
	char *text;

	if (strncasecmp(secret, "0x", 2) != 0)
		return plan_check_alloc(strdup(secret));
	text = plan_check_alloc(malloc(2 * length + 3));
	strcpy(text, "0x");
	hex_format((const uint8_t *)secret, length, text + 2);
	return text;
}

int plan_set_secret(struct plan *plan, const char *section, const char *key, const char *name,
		    const char *secret, struct fault *fault)
{
	cleanup(freep) char *text = secret_text(secret);
	cleanup(freep) char *path = plan_format("%s/%s", PLAN_SECRETS, name);

	if (strchr(name, '/') || name[0] == '.')
		return fault_set(fault, -EINVAL,
				 "the target or portal name is not a valid secret file name");
	if (plan_set(plan, section, key, path, fault) < 0)
		return fault ? fault->code : -EINVAL;
	for (size_t i = 0; i < plan->secret_count; i++)
		if (strcmp(plan->secrets[i].path, path) == 0)
			return strcmp(plan->secrets[i].text, text) == 0
				       ? 0
				       : fault_set(fault, -EEXIST,
						   "the secret differs from that of an earlier "
						   "record for the same target or portal");
	plan->secrets = grow(plan->secrets, plan->secret_count, sizeof(*plan->secrets));
	plan->secrets[plan->secret_count++] = (struct plan_secret){ .path = take(path),
								    .text = take(text) };
	return 0;
}

/* ---- the file ---- */

static bool section_seen_before(const struct plan *plan, size_t setting)
{
	return indexed(plan, plan->by_section, plan->settings[setting].section, 0) !=
	       &plan->settings[setting];
}

size_t plan_count_sections(const struct plan *plan, const char *prefix)
{
	size_t count = 0;

	for (size_t i = 0; i < plan->setting_count; i++)
		count += strncmp(plan->settings[i].section, prefix, strlen(prefix)) == 0 &&
			 !section_seen_before(plan, i);
	return count;
}

static void print_section(FILE *out, const struct plan *plan, size_t first)
{
	const char *section = plan->settings[first].section;
	const struct plan_setting *setting;

	fprintf(out, "\n[%s]\n", section);
	for (size_t i = 0; (setting = indexed(plan, plan->by_section, section, i)); i++)
		if (setting->key[0])
			fprintf(out, "%s = %s\n", setting->key, setting->value);
}

char *plan_text(const struct plan *plan)
{
	char *text = NULL;
	size_t size = 0;
	FILE *out = open_memstream(&text, &size);

	if (!out)
		return NULL;
	fputs("# Generated by `pathctl import`. The next import overwrites any changes to this "
	      "file.\n"
	      "# Files in this directory whose names sort later override its options. However, each\n"
	      "# portal, login and individual map may be defined in only one file.\n",
	      out);
	for (size_t i = 0; i < plan->setting_count; i++)
		if (!section_seen_before(plan, i))
			print_section(out, plan, i);
	if (fclose(out) != 0) {
		free(text);
		return NULL;
	}
	return text;
}

/* The plan has quotes around the pattern of a device. */
static char *read_section(const char *header)
{
	cleanup(freep) char *name = plan_format("%s ", header);

	syntax_read_header(header, name, NULL);
	if (strncmp(name, "device ", strlen("device ")) == 0)
		return plan_format("device \"%s\"", name + strlen("device "));
	return take(name);
}

void plan_parse(struct plan *plan, char *text)
{
	cleanup(freep) char *section = plan_check_alloc(strdup(""));

	for (char *line; (line = strsep(&text, "\n"));) {
		char key[64], value[LINE_MAX_BYTES + 1] = "";
		char *end = strstr(line, " ;") ?: strchr(line, '\0');

		while (end > line && strchr(" \t\r", end[-1]))
			end--;
		*end = '\0';
		line += strspn(line, " \t\xef\xbb\xbf");
		if (*line == '[') {
			free(section);
			section = read_section(line + 1);
			append(plan, section, "", "");
		} else if (sscanf(line, "%63[A-Za-z0-9-] %*1[=:] %198[^\n]", key, value) >= 1) {
			syntax_lower(key);
			syntax_read_value(key, value, NULL);
			append(plan, section, key, value);
		}
	}
}
