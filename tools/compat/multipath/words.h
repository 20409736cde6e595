/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Splitting and joining of multipathd command lines. Whitespace separates words, except within
 * double quotes.
 */
#pragma once

#include <stddef.h>

#define WORDS_MAX 16

struct words {
	char *text; /* the buffer that ->word points into */
	const char *word[WORDS_MAX];
	size_t count;
};

/**
 * words_split - split @line into words. Release the result with words_free().
 *
 * An unterminated quote extends to the end of the line. Returns 0, -E2BIG or -ENOMEM.
 */
int words_split(const char *line, struct words *out);

/** words_free - free the contents of @words, which may be zero-initialized. */
void words_free(struct words *words);

/**
 * words_join - join arguments into a command line, quoting those that contain whitespace.
 *
 * Returns a string that the caller frees, or NULL if out of memory.
 */
char *words_join(int count, char *const *arguments);
