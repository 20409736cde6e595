/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Table of per-login options. pathctl, the Varlink interface, the state database and the code that
 * merges option sources all use it; pathd/discovery/options.c implements the options. The user name
 * and secrets are not in the table, because they are always set together.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

/*
 * ROW(NAME, number, option, member, column, min, max, words, value, help)
 *
 * - number: bit in the mask and index of the value, also in the database. Never change or reuse
 *   one. 11 to 30 are free.
 * - option: name in pathctl
 * - member: field of LoginOptions in org.pathd.varlink
 * - column: database column, created automatically
 * - min, max: range of the value
 * - words: names of the values for an enumerated option, otherwise NULL
 * - value, help: texts for `pathctl login --help`
 */
/* clang-format off */
#define LOGIN_OPTION_ROWS(ROW)                                                                       \
	ROW(HEADER_DIGEST, 0, "header-digest", "header_digest", "header_digest", 0, 3, login_digests, \
	    "WHICH", "header digest: none, crc32c, prefer-none or prefer-crc32c")                     \
	ROW(DATA_DIGEST, 1, "data-digest", "data_digest", "data_digest", 0, 3, login_digests,         \
	    "WHICH", "data digest: none, crc32c, prefer-none or prefer-crc32c")                       \
	ROW(TIME2WAIT, 3, "time2wait", "time2wait", "time2wait_s", 0, 3600, NULL,                     \
	    "SECONDS", "minimum delay before reconnecting: 0 to 3600")                                \
	ROW(TIME2RETAIN, 4, "time2retain", "time2retain", "time2retain_s", 0, 3600, NULL,             \
	    "SECONDS", "how long the target keeps tasks after a connection fails: 0 to 3600")         \
	ROW(PATH_TIMEOUT, 9, "path-timeout", "path_timeout_ms", "path_timeout_ms", 100, 600000, NULL, \
	    "MS", "fail a connection after this long without a response: 100 to 600000")              \
	ROW(SCAN, 8, "scan", "scan", "scan", 0, 1, login_scans,                                       \
	    "WHICH", "all: create a map for every LUN; manual: only after `pathctl lun attach`")      \
	ROW(QUEUE_DEPTH, 10, "queue-depth", "queue_depth", "queue_depth", 1, 4096, NULL,              \
	    "N", "maximum outstanding commands per session: 1 to 4096")
/* clang-format on */

enum login_option_number {
#define LOGIN_OPTION_NUMBER(name, number, ...) LOGIN_##name = number,
	LOGIN_OPTION_ROWS(LOGIN_OPTION_NUMBER)
#undef LOGIN_OPTION_NUMBER
		LOGIN_NUMBERS = 32
};

/** The options from one source. Zeroed means that none is set. */
struct login_values {
	uint32_t given; /* bits 1 << number */
	uint32_t values[LOGIN_NUMBERS];
};

struct login_option {
	enum login_option_number number;
	const char *option;
	const char *member;
	const char *column;
	uint32_t min;
	uint32_t max;
	const char *const *words; /* names, indexed by value 0 .. max */
};

/** Indexed by enum iscsi_digest_offer. */
static const char *const login_digests[] = { "none", "prefer-none", "prefer-crc32c", "crc32c" };

/** Which LUNs of the target get paths. */
enum login_scan_mode {
	LOGIN_SCANS_ALL,    /* all except detached LUNs */
	LOGIN_SCANS_MANUAL, /* only LUNs attached by command or by a scan of the SCSI host */
};

static const char *const login_scans[] = { "all", "manual" };

static const struct login_option login_option_table[] = {
#define LOGIN_OPTION_ROW(name, number, option, member, column, min, max, words, ...) \
	{ LOGIN_##name, option, member, column, min, max, words },
	LOGIN_OPTION_ROWS(LOGIN_OPTION_ROW)
#undef LOGIN_OPTION_ROW
};

#define LOGIN_OPTION_COUNT (sizeof(login_option_table) / sizeof(login_option_table[0]))

static inline bool login_has(const struct login_values *values, enum login_option_number number)
{
	return values->given >> number & 1;
}

static inline void login_set(struct login_values *values, enum login_option_number number,
			     uint32_t value)
{
	values->given |= UINT32_C(1) << number;
	values->values[number] = value;
}

/** Initializer for a struct login_values with one option set. */
#define LOGIN_ONE(name, value)                                                               \
	{                                                                                    \
		.given = UINT32_C(1) << LOGIN_##name, .values = { [LOGIN_##name] = (value) } \
	}

/** login_value - return the option's value, or @default_value if it is not set. */
static inline uint32_t login_value(const struct login_values *values,
				   enum login_option_number number, uint32_t default_value)
{
	return login_has(values, number) ? values->values[number] : default_value;
}

/** login_word_format - convert a value name to its Varlink form: prefer-none to prefer_none. */
static inline void login_word_format(const char *word, char *out, size_t size)
{
	snprintf(out, size, "%s", word);
	for (char *c = out; *c; c++)
		if (*c == '-')
			*c = '_';
}
