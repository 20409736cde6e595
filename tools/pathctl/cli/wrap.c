/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "wrap.h"

#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/utf8.h"

#include "context.h"
#include "lib/text.h"

#define WIDTH_DEFAULT 80 /* for a terminal that reports no size, such as a serial line */

unsigned int terminal_width(FILE *stream)
{
	const int fd = fileno(stream);
	struct winsize size = { 0 };

	if (fd < 0 || !isatty(fd))
		return 0;
	return ioctl(fd, TIOCGWINSZ, &size) == 0 && size.ws_col > 0 ? size.ws_col : WIDTH_DEFAULT;
}

const char *wrap_skip(const char *text, size_t width)
{
	while (width-- > 0 && *text)
		text += utf8_printable(text) ?: 1;
	return text;
}

/* Returns the end of the word or the command in backquotes at the start of @text. */
static const char *word_end(const char *text, size_t width)
{
	const char *end = strchrnul(text, ' ');
	const char *open = memchr(text, '`', (size_t)(end - text));
	const char *close = open ? strchr(open + 1, '`') : NULL;

	return close && strchrnul(close, ' ') <= wrap_skip(text, width) ? strchrnul(close, ' ')
									: end;
}

size_t wrap_length(const char *text, size_t width)
{
	const char *limit = wrap_skip(text, width);
	const char *end = word_end(text + strspn(text, " "), width);

	while (*end) {
		const char *next = word_end(end + strspn(end, " "), width);

		if (next > limit)
			break;
		end = next;
	}
	return (size_t)(end - text);
}

void wrap_print(const struct screen *screen, size_t column, const char *indent, const char *text)
{
	for (;;) {
		const size_t length = screen->width > column
					      ? wrap_length(text, screen->width - column)
					      : strlen(text);
		cleanup(freep) char *line = strndup(text, length);

		print_safe(screen->out, line ?: "", screen->utf8);
		fputc('\n', screen->out);
		text += length + strspn(text + length, " ");
		if (!*text)
			return;
		fputs(indent, screen->out);
		column = text_width(indent);
	}
}

void print_line(const struct screen *screen, const char *format, ...)
{
	cleanup(freep) char *text = NULL;
	va_list arguments;

	va_start(arguments, format);
	if (vasprintf(&text, format, arguments) < 0)
		text = NULL;
	va_end(arguments);
	wrap_print(screen, 0, "    ", text ?: "out of memory");
}

void print_lines(const struct screen *screen, struct json_object *object,
		 void (*print)(const struct screen *screen, struct json_object *object))
{
	cleanup(freep) char *text = NULL;
	struct screen memory = *screen;
	size_t size = 0;

	memory.out = screen->width ? open_memstream(&text, &size) : NULL;
	if (!memory.out) {
		print(screen, object);
		return;
	}
	print(&memory, object);
	fclose(memory.out);
	for (char *rest = text; rest && *rest;)
		print_line(screen, "%s", strsep(&rest, "\n"));
}
