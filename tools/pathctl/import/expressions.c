/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "expressions.h"

#include "base/cleanup.h"
#include "base/pattern.h"
#include "config/config.h"

#include "conf-entries.h"
#include "plan.h"

static bool is_negated(const struct conf_entry *entry)
{
	return entry && entry->value[0] == '!';
}

/* A lone "*" matches everything, as in Red Hat's multipath-tools. */
static const char *text_of(const struct conf_entry *entry)
{
	return !entry || strcmp(entry->value, "*") == 0 ? ".*" : entry->value + is_negated(entry);
}

int expression_compile(const struct conf_entry *entry, regex_t *out)
{
	return pattern_compile(text_of(entry), out);
}

/* Converts a simple expression to a wildcard pattern, which is cheaper to match. NULL: not simple. */
static char *to_wildcards(const char *text)
{
	const bool begins = *text == '^';
	cleanup(freep) char *pattern = plan_format("%s%s*", begins ? "" : "*", text + begins);
	char *to = pattern + !begins;

	for (text += begins; *text; text++) {
		const bool any = text[0] == '.' && text[1] == '*';

		if (text[0] == '$' && text[1] == '\0' && to > pattern) {
			*to = '\0';
			return take(pattern);
		}
		if (!any && strchr("[](){}+*?|^$\\~!", *text))
			return NULL;
		text += any;
		if (!any || to == pattern || to[-1] != '*')
			*to++ = any ? '*' : *text == '.' ? '?' : *text;
	}
	if (to == pattern || to[-1] != '*')
		*to++ = '*';
	*to = '\0';
	return take(pattern);
}

static char *to_pattern(const struct conf_entry *entry)
{
	if (is_negated(entry))
		return plan_format("!~%s", text_of(entry));
	return to_wildcards(text_of(entry)) ?: plan_format("~%s", text_of(entry));
}

bool expression_matches(const struct conf_entry *entry, const char *text)
{
	cleanup(freep) char *pattern = to_pattern(entry);

	return pattern_matches(pattern, text);
}

static bool is_usable(const char *pattern, size_t size)
{
	return strlen(pattern) < size && !strpbrk(pattern, "\";") && pattern_is_valid(pattern);
}

/* Returns @pattern if pathd.conf accepts it. Otherwise frees it, and returns NULL. */
static char *keep_if_accepted(char *pattern)
{
	cleanup(freep) char *text = plan_format("[claim]\nexclude = %s\n", pattern);
	cleanup(config_freep) struct config *config = NULL;

	if (config_load_text("", text, &config, &(struct fault){ 0 }) == 0)
		return pattern;
	free(pattern);
	return NULL;
}

static char *to_expression(const struct conf_entry *entry)
{
	return plan_format("%s~%s", is_negated(entry) ? "!" : "", text_of(entry));
}

char *expression_wwid_pattern(const struct conf_entry *wwid)
{
	/* A glob would ignore the case of hexadecimal digits, unlike multipath-tools. */
	cleanup(freep) char *pattern = strpbrk(text_of(wwid), "ABCDEF") ? to_expression(wwid)
									: to_pattern(wwid);

	return is_usable(pattern, PATTERN_PRODUCT_SIZE)
		       ? keep_if_accepted(plan_format("wwid:%s", pattern))
		       : NULL;
}

char *expression_device_pattern(const struct conf_entry *vendor, const struct conf_entry *product)
{
	cleanup(freep) char *one = to_pattern(vendor);
	/* As a glob, "G3 FC/iSCSI" would look like a list. */
	cleanup(freep) char *other = strchr(text_of(product), '/') ? to_expression(product)
								   : to_pattern(product);

	if (!is_usable(one, PATTERN_VENDOR_SIZE) || strchr(one, '/') ||
	    (strchr(one, ':') && !pattern_expression(one)) ||
	    !is_usable(other, PATTERN_PRODUCT_SIZE))
		return NULL;
	return keep_if_accepted(plan_format("%s/%s", one, other));
}
