/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Table of per-login options. pathctl, the Varlink interface, the state database and the code that
 * merges option sources all use it; pathd/discovery/options.c implements the options. The user name
 * and secrets are not in the table, because they are always set together.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include "base/quantity.h"

/*
 * ROW(NAME, number, option, member, column, min, max, unit, words, value, help)
 *
 * - number: bit in the mask and index of the value, also in the database. Never change or reuse
 *   one. 24 to 29 are free.
 * - option: name in pathctl
 * - member: field of LoginOptions in org.pathd.varlink
 * - column: database column, created automatically
 * - min, max, unit: range of the value; the unit is an enum quantity_unit without the prefix
 * - words: names of the values for an enumerated option, otherwise NULL
 * - value, help: texts for `pathctl login --help`
 */
/* clang-format off */
#define LOGIN_OPTION_ROWS(ROW)                                                                       \
	ROW(ADAPTER, 23, "adapter", "adapter",                                                       \
	    "adapter", 0, 1, NONE, login_adapters,                                                   \
	    "NAME", "sw0 (TCP) or iser; for a login, also an HBA or its iface record")               \
	ROW(HEADER_DIGEST, 0, "header-digest", "header_digest",                                      \
	    "header_digest", 0, 3, NONE, login_digests,                                              \
	    "WHICH", "header digest: none, crc32c, prefer-none or prefer-crc32c")                    \
	ROW(DATA_DIGEST, 1, "data-digest", "data_digest",                                            \
	    "data_digest", 0, 3, NONE, login_digests,                                                \
	    "WHICH", "data digest: none, crc32c, prefer-none or prefer-crc32c")                      \
	ROW(TIME2WAIT, 3, "time2wait", "time2wait_s",                                                \
	    "time2wait_s", 0, 3600, S, NULL,                                                         \
	    "TIME", "minimum delay before reconnecting: 0 to 1h")                                    \
	ROW(TIME2RETAIN, 4, "time2retain", "time2retain_s",                                          \
	    "time2retain_s", 0, 3600, S, NULL,                                                       \
	    "TIME", "DefaultTime2Retain to offer at login: 0 to 1h")                                 \
	ROW(PATH_TIMEOUT, 9, "path-timeout", "path_timeout_ms",                                      \
	    "path_timeout_ms", 100, 600000, MS, NULL,                                                \
	    "TIME", "fail over if TCP data is unacknowledged for this long: 100ms to 10min")         \
	ROW(SCAN, 8, "scan", "scan",                                                                 \
	    "scan", 0, 1, NONE, login_scans,                                                         \
	    "WHICH", "all: create a map for every LUN; manual: only after `pathctl lun attach`")     \
	ROW(QUEUE_DEPTH, 10, "queue-depth", "queue_depth",                                           \
	    "queue_depth", 1, 4096, NONE, NULL,                                                      \
	    "N", "maximum outstanding commands per session: 1 to 4096")                              \
	ROW(LUN_QUEUE_DEPTH, 22, "lun-queue-depth", "lun_queue_depth",                               \
	    "lun_queue_depth", 1, 4096, NONE, NULL,                                                  \
	    "N", "maximum outstanding commands per path in the kernel data plane: 1 to 4096")        \
	ROW(NOP_TIMEOUT, 11, "nop-timeout", "nop_timeout_ms",                                        \
	    "nop_timeout_ms", 100, 600000, MS, NULL,                                                 \
	    "TIME", "fail over if the target does not respond for this long: 100ms to 10min")        \
	ROW(NOP_INTERVAL, 12, "nop-interval", "nop_interval_ms",                                     \
	    "nop_interval_ms", 100, 600000, MS, NULL,                                                \
	    "TIME", "idle time before a NOP-Out ping: 100ms to 10min")                               \
	ROW(ABORT_TIMEOUT, 13, "abort-timeout", "abort_timeout_ms",                                  \
	    "abort_timeout_ms", 100, 600000, MS, NULL,                                               \
	    "TIME", "time limit for an abort or LUN reset: 100ms to 10min")                          \
	ROW(LOGIN_TIMEOUT, 14, "login-timeout", "login_timeout_ms",                                  \
	    "login_timeout_ms", 100, 600000, MS, NULL,                                               \
	    "TIME", "time limit for connecting and logging in: 100ms to 10min")                      \
	ROW(RECOVERY_TIMEOUT, 15, "recovery-timeout", "recovery_timeout_s",                          \
	    "recovery_timeout", 1, 86400, S, NULL,                                                   \
	    "TIME", "how long I/O to a disk without a map waits in an outage: 1s to 24h")            \
	ROW(MAX_RECV_SEGMENT, 16, "max-recv-segment", "max_recv_segment_bytes",                      \
	    "max_recv_segment", 512, 16777215, BYTES, NULL,                                          \
	    "SIZE", "MaxRecvDataSegmentLength: 512B to 16777215B")                                   \
	ROW(MAX_BURST, 17, "max-burst", "max_burst_bytes",                                           \
	    "max_burst", 512, 16777215, BYTES, NULL,                                                 \
	    "SIZE", "MaxBurstLength: 512B to 16777215B")                                             \
	ROW(FIRST_BURST, 18, "first-burst", "first_burst_bytes",                                     \
	    "first_burst", 512, 16777215, BYTES, NULL,                                               \
	    "SIZE", "FirstBurstLength: 512B to 16777215B")                                           \
	ROW(MAX_OUTSTANDING_R2T, 19, "max-outstanding-r2t", "max_outstanding_r2t",                   \
	    "max_outstanding_r2t", 1, 65535, NONE, NULL,                                             \
	    "N", "MaxOutstandingR2T: 1 to 65535; pathd offers at most 256")                          \
	ROW(INITIAL_R2T, 20, "initial-r2t", "initial_r2t",                                           \
	    "initial_r2t", 0, 1, NONE, login_booleans,                                               \
	    "WHICH", "InitialR2T: yes or no")                                                        \
	ROW(IMMEDIATE_DATA, 21, "immediate-data", "immediate_data",                                  \
	    "immediate_data", 0, 1, NONE, login_booleans,                                            \
	    "WHICH", "ImmediateData: yes or no")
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
	enum quantity_unit unit;
	const char *const *words; /* names, indexed by value 0 .. max */
};

/** Indexed by enum iscsi_digest_offer. */
static const char *const login_digests[] = { "none", "prefer-none", "prefer-crc32c", "crc32c" };

/** Which LUNs of the target get paths. */
enum login_scan_mode {
	LOGIN_SCANS_ALL,    /* all except detached LUNs */
	LOGIN_SCANS_MANUAL, /* only LUNs attached by command or by a scan of the SCSI host */
};

/** The initiators through which pathd logs in itself. */
enum login_adapter {
	LOGIN_ADAPTER_TCP,
	LOGIN_ADAPTER_ISER,
};

static const char *const login_adapters[] = { "sw0", "iser" };
static const char *const login_scans[] = { "all", "manual" };
static const char *const login_booleans[] = { "no", "yes" };

static const struct login_option login_option_table[] = {
#define LOGIN_OPTION_ROW(name, number, option, member, column, min, max, unit, words, ...) \
	{ LOGIN_##name, option, member, column, min, max, QUANTITY_##unit, words },
	LOGIN_OPTION_ROWS(LOGIN_OPTION_ROW)
#undef LOGIN_OPTION_ROW
};

#define LOGIN_OPTION_COUNT (sizeof(login_option_table) / sizeof(login_option_table[0]))

static inline struct quantity_range login_option_range(const struct login_option *option)
{
	return (struct quantity_range){ option->unit, option->min, option->max };
}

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
