/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Replaces util/log.c with a log in memory that has the debug level. Include this in one file of a
 * test program, after cmocka.h. With RIG_LOG=1, the lines are also printed.
 */
#pragma once

#include <errno.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "util/log.h"

static struct {
	pthread_mutex_t lock;
	char text[8192]; /* further lines are dropped */
} debug_log = { .lock = PTHREAD_MUTEX_INITIALIZER };

bool log_is_enabled(enum log_level level)
{
	return true;
}

void log_line(enum log_level level, const char *format, ...)
{
	const int error = errno;
	char line[1024];
	va_list arguments;
	size_t length;

	va_start(arguments, format);
	vsnprintf(line, sizeof(line), format, arguments);
	va_end(arguments);
	if (getenv("RIG_LOG"))
		fprintf(stderr, "%s\n", line);
	pthread_mutex_lock(&debug_log.lock);
	length = strlen(debug_log.text);
	if (length + strlen(line) + 1 < sizeof(debug_log.text))
		stpcpy(stpcpy(debug_log.text + length, line), "\n");
	pthread_mutex_unlock(&debug_log.lock);
	errno = error;
}

/** Return the lines since the previous call. The text is valid until the next call. */
static inline const char *take_log(void)
{
	static char taken[sizeof(debug_log.text)];

	pthread_mutex_lock(&debug_log.lock);
	strcpy(taken, debug_log.text);
	debug_log.text[0] = '\0';
	pthread_mutex_unlock(&debug_log.lock);
	return taken;
}
