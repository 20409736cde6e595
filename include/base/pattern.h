/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The patterns of pathd.conf(5). A pattern that starts with "~" is an extended regular expression,
 * and "!~" negates one. Any other pattern is for fnmatch(3).
 */
#pragma once

#include <ctype.h>
#include <fnmatch.h>
#include <regex.h>
#include <stdlib.h>
#include <string.h>

/* Sizes of the patterns for each property of a LUN, including the NUL. */
#define PATTERN_VENDOR_SIZE 64
#define PATTERN_PRODUCT_SIZE 112 /* also for a WWID */
#define PATTERN_LIST_MAX 64      /* patterns in one option of [claim] */
#define PATTERN_DEVICES_MAX 256  /* [device] sections */

#define PATTERN_COPIES_MAX 1024 /* our limit; regcomp() copies what + and {} repeat */

/** pattern_expression - return the regular expression in @pattern, or NULL if it is none. */
static inline const char *pattern_expression(const char *pattern)
{
	pattern += pattern[0] == '!';
	return pattern[0] == '~' ? pattern + 1 : NULL;
}

/* glibc needs exponential time or memory for back references and nested repetitions. */
static inline bool pattern_is_too_complex(const char *expression)
{
	unsigned long copies = 1;

	for (const char *c = expression; *c && copies <= PATTERN_COPIES_MAX; c++) {
		if ((*c == '\\' && isdigit((unsigned char)c[1])) ||
		    (strchr("*+?}", *c) && c[1] && strchr("*+?{", c[1])))
			return true;
		if (*c == '+' || (*c == ')' && c[1] == '*'))
			copies *= 2;
		else if ((*c == '{' || *c == ',') && isdigit((unsigned char)c[1]))
			copies *= strspn(c + 1, "0123456789") > 3 ? 9999
								  : (unsigned)atoi(c + 1) + 1;
	}
	return copies > PATTERN_COPIES_MAX;
}

/**
 * pattern_compile - compile an extended regular expression, without submatches.
 *
 * Returns 0, and the caller frees @out with regfree(). Otherwise returns a REG_* error code, which
 * is REG_ESIZE if @expression is too complex.
 */
static inline int pattern_compile(const char *expression, regex_t *out)
{
	return pattern_is_too_complex(expression)
		       ? REG_ESIZE
		       : regcomp(out, expression, REG_EXTENDED | REG_NOSUB);
}

static inline bool pattern_is_valid(const char *pattern)
{
	const char *expression = pattern_expression(pattern);
	regex_t regex;

	if (!expression)
		return pattern[0] != '\0';
	if (pattern_compile(expression, &regex) != 0)
		return false;
	regfree(&regex);
	return true;
}

/** pattern_matches - compiles a regular expression on each call. An invalid one matches nothing. */
static inline bool pattern_matches(const char *pattern, const char *text)
{
	const char *expression = pattern_expression(pattern);
	regex_t regex;
	bool found;

	if (!expression)
		return fnmatch(pattern, text, 0) == 0;
	if (pattern_compile(expression, &regex) != 0)
		return false;
	found = regexec(&regex, text, 0, NULL, 0) == 0;
	regfree(&regex);
	return found != (pattern[0] == '!');
}
