/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Error reporting: struct fault holds a negative errno for the caller and a message for the user.
 */
#pragma once

#include <assert.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#define FAULT_TEXT_MAX 320

struct fault {
	int code;                  /* negative errno; 0: no error */
	char text[FAULT_TEXT_MAX]; /* one sentence, without full stop or newline */
	int cause;                 /* enum cause (pathd/cause.h); 0: derive it from code */
};

static inline int fault_write(struct fault *fault, int cause, int code, const char *format,
			      va_list arguments)
{
	assert(code < 0);
	if (!fault)
		return code;
	fault->code = code;
	fault->cause = cause;
	vsnprintf(fault->text, sizeof(fault->text), format, arguments);
	return code;
}

/**
 * fault_set - record an error code and a printf-style message in @fault.
 * @fault: may be NULL if the caller only needs the code
 * @code: negative errno
 *
 * Returns @code, so that callers can write `return fault_set(…)`.
 */
__attribute__((format(printf, 3, 4))) static inline int fault_set(struct fault *fault, int code,
								  const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	fault_write(fault, 0, code, format, arguments);
	va_end(arguments);
	return code;
}

/**
 * fault_set_cause - record an error code, its cause and a printf-style message in @fault.
 * @fault: may be NULL if the caller only needs the code
 * @cause: selects a more specific hint for the user than the errno would
 *
 * Returns @code, a negative errno.
 */
__attribute__((format(printf, 4, 5))) static inline int fault_set_cause(struct fault *fault,
									int cause, int code,
									const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	fault_write(fault, cause, code, format, arguments);
	va_end(arguments);
	return code;
}

/**
 * fault_prefix - add context to a recorded error: its message becomes "prefix: message".
 *
 * Returns the code already in @fault, or -EIO if @fault is NULL.
 */
__attribute__((format(printf, 2, 3))) static inline int fault_prefix(struct fault *fault,
								     const char *format, ...)
{
	char prefix[FAULT_TEXT_MAX - 2];
	va_list arguments;
	size_t length, below;

	if (!fault)
		return -5;
	va_start(arguments, format);
	vsnprintf(prefix, sizeof(prefix), format, arguments);
	va_end(arguments);
	length = strlen(prefix);
	below = strnlen(fault->text, sizeof(fault->text) - length - 3);
	memmove(fault->text + length + 2, fault->text, below);
	memcpy(fault->text, prefix, length);
	memcpy(fault->text + length, ": ", 2);
	fault->text[length + 2 + below] = '\0';
	return fault->code;
}
