/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "words.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Copies one word to *to without its quotes. Returns the position after the word. */
static const char *copy_word(const char *from, char **to)
{
	bool quoted = false;

	for (; *from && (quoted || !isspace((unsigned char)*from)); from++) {
		if (*from == '"')
			quoted = !quoted;
		else
			*(*to)++ = *from;
	}
	*(*to)++ = '\0';
	return from;
}

int words_split(const char *line, struct words *out)
{
	char *to = malloc(strlen(line) + 2);

	*out = (struct words){ .text = to };
	if (!to)
		return -ENOMEM;
	for (;;) {
		while (isspace((unsigned char)*line))
			line++;
		if (!*line)
			return 0;
		if (out->count == WORDS_MAX) {
			words_free(out);
			return -E2BIG;
		}
		out->word[out->count++] = to;
		line = copy_word(line, &to);
	}
}

void words_free(struct words *words)
{
	free(words->text);
	*words = (struct words){ 0 };
}

char *words_join(int count, char *const *arguments)
{
	char *line = NULL;
	size_t length;
	FILE *out = open_memstream(&line, &length);

	for (int i = 0; i < count && out; i++) {
		const char *quote = strpbrk(arguments[i], " \t\n\v\f\r") ? "\"" : "";

		fprintf(out, "%s%s%s%s", i ? " " : "", quote, arguments[i], quote);
	}
	if (!out || fclose(out) != 0)
		return NULL;
	return line;
}
