/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "syntax.h"

#include <ctype.h>
#include <errno.h>
#include <string.h>

#define SPACES " \t\r"

void syntax_lower(char *text)
{
	for (; *text; text++)
		*text = (char)tolower((unsigned char)*text);
}

static bool is_quote(char c)
{
	return c == '"' || c == '\'';
}

static bool is_end_or_comment(const char *text)
{
	text += strspn(text, SPACES);
	return !*text || *text == '#' || *text == ';';
}

static void trim_end(char *text)
{
	size_t length = strlen(text);

	while (length > 0 && strchr(SPACES, text[length - 1]))
		text[--length] = '\0';
}

/* ---- headers ---- */

/* An IPv6 address and a pattern may contain brackets too, and so may a comment. */
static const char *find_closing_bracket(const char *header)
{
	for (const char *c = header; *c; c++) {
		if (*c == '"' && strchr(c + 1, '"'))
			c = strchr(c + 1, '"');
		else if (*c == ']' && is_end_or_comment(c + 1))
			return c;
	}
	return nullptr;
}

int syntax_read_header(const char *header, char *out, struct fault *fault)
{
	const char *end = find_closing_bracket(header);
	const char *kind = header + strspn(header, SPACES);
	const size_t kind_length = strcspn(kind, SPACES "]\"'");
	const char *name = kind + kind_length + strspn(kind + kind_length, SPACES);
	size_t length;

	memcpy(out, kind, kind_length);
	out[kind_length] = '\0';
	syntax_lower(out);
	length = end ? (size_t)(end - name) : strcspn(name, "]");
	while (length > 0 && strchr(SPACES, name[length - 1]))
		length--;
	if (length >= 2 && is_quote(*name) && name[length - 1] == *name) {
		name++;
		length -= 2;
	}
	if (length > 0) {
		out[kind_length] = ' ';
		memcpy(out + kind_length + 1, name, length);
		out[kind_length + 1 + length] = '\0';
	}
	if (end)
		return 0;
	if (strchr(header, ']'))
		return fault_set(fault, -EINVAL,
				 "text after the section header; put it on a new line, or start a "
				 "comment with #");
	return fault_set(fault, -EINVAL, "section without a closing bracket");
}

/* ---- values ---- */

/* A CHAP name may be any text, and must reach the target unchanged. */
static bool is_literal(const char *key)
{
	return strcmp(key, "user") == 0 || strcmp(key, "target-user") == 0 ||
	       strcmp(key, "discovery-user") == 0;
}

static size_t comment_offset(const char *value)
{
	size_t i = 0;

	while (value[i] && (value[i] != '#' || (i > 0 && !strchr(SPACES, value[i - 1]))))
		i++;
	return i;
}

int syntax_read_value(const char *key, char *value, struct fault *fault)
{
	char *end;

	if (is_literal(key))
		return 0;
	if (!is_quote(*value)) {
		value[comment_offset(value)] = '\0';
		trim_end(value);
		return 0;
	}
	end = strchr(value + 1, *value);
	if (!end)
		return fault_set(fault, -EINVAL,
				 "%s=%.60s: the closing quote is missing, or follows a comment that "
				 "starts with ;",
				 key, value);
	if (!is_end_or_comment(end + 1))
		return fault_set(fault, -EINVAL, "%s=%.60s: text after the closing quote", key,
				 value);
	*end = '\0';
	memmove(value, value + 1, (size_t)(end - value));
	return 0;
}

bool syntax_value_is_literal(const char *key, const char *value)
{
	return is_literal(key) || (!is_quote(*value) && !value[comment_offset(value)]);
}

bool syntax_wwid_is_hexadecimal(const char *wwid)
{
	return (*wwid == '2' || *wwid == '3') && !wwid[strspn(wwid, "0123456789abcdefABCDEF")];
}
