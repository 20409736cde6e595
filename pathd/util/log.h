/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Logging to standard error. Lines have a `<priority>` prefix if the journal reads them, and are
 * plain text otherwise. Above the debug level, log state changes rather than polls. Never log a
 * secret or the contents of a volume.
 *
 * Any thread may log, and none blocks on a slow reader. Lines that do not fit in the buffer are
 * dropped and counted, and the count is logged before the next line that fits.
 */
#pragma once

#include <stddef.h>
#include <string.h>

/** The values of syslog(3). enum config_log_level uses the same numbers. */
enum log_level {
	LOG_LEVEL_ERROR = 3,
	LOG_LEVEL_WARNING = 4,
	LOG_LEVEL_NOTICE = 5,
	LOG_LEVEL_INFO = 6,
	LOG_LEVEL_DEBUG = 7,
};

/**
 * log_start - start logging, and discard messages that are less severe than @level.
 *
 * Uses JOURNAL_STREAM to detect the journal. If standard error is a pipe or terminal, it is
 * reopened as non-blocking. If it is a regular file or cannot be reopened, a thread writes to it
 * from now on.
 */
void log_start(enum log_level level);

/** log_stop - before exit, wait briefly for the writer thread to flush its remaining lines. */
void log_stop(void);

/** Return whether @level is logged. For callers whose arguments are expensive to compute. */
bool log_is_enabled(enum log_level level);

/** An additional journal field. The name is in upper case and does not begin with `_`. */
struct log_field {
	const char *name;
	const char *value; /* NULL: omit the field */
};

/**
 * log_fields - log one line, with searchable @fields if the log is the journal. Preserves errno.
 */
void log_fields(enum log_level level, const struct log_field *fields, size_t count,
		const char *text);

/** log_line - log one line, given without a newline. Truncates at about 1 KiB; preserves errno. */
__attribute__((format(printf, 2, 3))) void log_line(enum log_level level, const char *format, ...);

/** log_debug - log a debug line. The arguments are evaluated only if that level is enabled. */
#define log_debug(...) \
	(log_is_enabled(LOG_LEVEL_DEBUG) ? log_line(LOG_LEVEL_DEBUG, __VA_ARGS__) : (void)0)

/** Return "ok" or the text of a negative errno, for the result in a debug line. */
static inline const char *log_result(int result)
{
	return result < 0 ? strerror(-result) : "ok";
}
