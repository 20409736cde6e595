/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Describes options for error messages, the help output and pathd.conf(5). doc-texts.c links this
 * file at build time, so it may use only libc, the option table and the policies.
 */
#include <string.h>

#include "base/wrap.h"

#include "option.h"

static void append(char *text, size_t size, const char *more)
{
	const size_t used = strlen(text);

	snprintf(text + used, size - used, "%s", more);
}

static void list_words(const struct option_word *words, const char *last, char *text, size_t size)
{
	for (size_t i = 0; words[i].text; i++) {
		if (i > 0)
			append(text, size, words[i + 1].text ? ", " : last);
		append(text, size, words[i].text);
	}
}

void option_values(const struct option *option, const char *rejected, char *text, size_t size)
{
	const char *empty = option->low == 0 ? " or empty" : "";

	text[0] = '\0';
	switch (option->type) {
	case OPTION_BOOL:
	case OPTION_EXCEPTION:
		snprintf(text, size, "yes or no");
		break;
	case OPTION_NUMBER:
		if (option->words) {
			list_words(option->words, ", ", text, size);
			append(text, size, " or ");
		}
		append(text, size, quantity_expected(rejected ?: "0", option_range(option)).text);
		break;
	case OPTION_OCTAL:
		snprintf(text, size, "auto or octal, %04o to %04o", option->low, option->high);
		break;
	case OPTION_WORD:
		list_words(option->words, " or ", text, size);
		break;
	case OPTION_WORDS:
		append(text, size, "a comma-separated list of ");
		list_words(option->words, ", ", text, size);
		break;
	case OPTION_TEXT:
		snprintf(text, size, "text of at most %zu bytes", option->size - 1);
		break;
	case OPTION_PATH:
		snprintf(text, size, "an absolute path of at most %zu bytes%s", option->size - 1,
			 empty);
		break;
	case OPTION_GROUP:
		snprintf(text, size, "a group name%s", empty);
		break;
	case OPTION_NAME_PREFIX:
		snprintf(
			text, size,
			"at most %zu characters from a-z A-Z 0-9 . _ - that do not start with a dot",
			option->size - 1);
		break;
	case OPTION_NODE_NAME:
		snprintf(text, size, "an iSCSI name (iqn., eui. or naa.)%s", empty);
		break;
	case OPTION_POLICY:
		snprintf(text, size, "default, %s", policy_names(0).text);
		break;
	case OPTION_CLUSTER_ID:
		snprintf(text, size, "12 hexadecimal digits, not all 0, or empty");
		break;
	case OPTION_KEY:
		snprintf(text, size, "1 to 16 hexadecimal digits and an optional :aptpl, or empty");
		break;
	case OPTION_SENSE:
		snprintf(text, size, "a comma-separated list of KEY/ASC/ASCQ ACTION, or empty");
		break;
	case OPTION_SELECTOR:
		snprintf(
			text, size,
			"NAME [ARGUMENT...] without quotes or an argument count, at most %zu bytes, or empty",
			option->size - sizeof(" 0"));
		break;
	case OPTION_NODE_ID:
		snprintf(text, size, "1 to 65535 or empty");
		break;
	case OPTION_PATTERN:
		snprintf(text, size,
			 "[TRANSPORT:]VENDOR/PRODUCT or wwid:WWID, with * and ? or as ~REGEX");
		break;
	case OPTION_TARGET_LIST:
		snprintf(text, size, "space-separated target names, with wildcards * and ?");
		break;
	}
}

const char *option_plane(const struct option *option)
{
	if (option->flags & OPTION_ENGINE_ONLY)
		return "engine";
	return option->flags & OPTION_KERNEL_ONLY ? "kernel" : NULL;
}

bool config_option_at(size_t index, struct config_option_info *out)
{
	const struct option *option;

	if (index >= option_count)
		return false;
	option = &option_table[index];
	*out = (struct config_option_info){
		.section = option->section,
		.key = option->key,
		.help = option->help,
		.is_protective = option->flags & OPTION_PROTECTIVE,
		.live = !(option->flags & OPTION_FIXED),
		.plane = option_plane(option),
	};
	option_values(option, NULL, out->values, sizeof(out->values));
	snprintf(out->default_value, sizeof(out->default_value), "%s", option->default_value);
	return true;
}

void config_print_help(FILE *out)
{
	struct config_option_info info;
	char values[CONFIG_VALUES_SIZE + 64];
	const char *section = "";

	fprintf(out, "# All options of pathd.conf with their defaults. See pathd.conf(5).\n"
		     "# [device \"VENDOR/PRODUCT\"] overrides options of [map] for matching LUNs.\n"
		     "# [portal ADDRESS], [isns ADDRESS], [login TARGET], [map WWID] and\n"
		     "# [lun TARGET LUN] declare portals, logins and per-map settings.\n");
	for (size_t i = 0; config_option_at(i, &info); i++) {
		if (strcmp(section, info.section) != 0)
			fprintf(out, "\n[%s]\n", info.section);
		section = info.section;
		fputc('\n', out);
		wrap_print(out, "# ", info.help);
		snprintf(values, sizeof(values), "Values: %s%s%s%s%s.", info.values,
			 info.live ? "" : "; at start only", info.plane ? "; " : "",
			 info.plane ? info.plane : "", info.plane ? " plane only" : "");
		wrap_print(out, "# ", values);
		fprintf(out, "#%s =%s%s\n", info.key, info.default_value[0] ? " " : "",
			info.default_value);
	}
}
