/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <wchar.h>

#include "base/array.h"
#include "base/utf8.h"

#include "text.h"

/* Returns the number of bytes at the start of @text that can be printed as they are. */
static size_t safe_length(const char *text, bool utf8)
{
	size_t length = 0;

	for (;;) {
		while (text[length] >= ' ' && text[length] <= '~')
			length++;
		if (!utf8 || !text[length] || !utf8_printable(text + length))
			return length;
		length += utf8_printable(text + length);
	}
}

/* Returns the end of the character at @text, which is replaced by one '?'. */
static const char *skip_unsafe(const char *text)
{
	return text + (utf8_printable(text) ?: 1);
}

void print_safe(FILE *out, const char *text, bool utf8)
{
	while (*text) {
		const size_t length = safe_length(text, utf8);

		fwrite(text, 1, length, out);
		text += length;
		if (!*text)
			return;
		fputc('?', out);
		text = skip_unsafe(text);
	}
}

void text_make_safe(char *text, bool utf8)
{
	while (*(text += safe_length(text, utf8))) {
		const char *rest = skip_unsafe(text);

		*text++ = '?';
		memmove(text, rest, strlen(rest) + 1);
	}
}

size_t text_width(const char *text)
{
	size_t width = 0;

	for (; *text; text++, width++) {
		wchar_t wide;

		if ((unsigned char)*text < 0x80 || !utf8_printable(text))
			continue;
		/* Many Asian characters take two columns. */
		if (mbtowc(&wide, text, utf8_printable(text)) > 0 && wcwidth(wide) == 2)
			width++;
		text += utf8_printable(text) - 1;
	}
	return width;
}

void format_bytes(int64_t bytes, char *out, size_t size)
{
	static const char *const units[] = { "B", "KiB", "MiB", "GiB", "TiB", "PiB", "EiB" };
	double value = (double)bytes;
	size_t unit = 0;

	while (value >= 1024 && unit + 1 < ARRAY_SIZE(units)) {
		value /= 1024;
		unit++;
	}
	if (unit == 0)
		snprintf(out, size, "%" PRId64 " B", bytes);
	else
		snprintf(out, size, "%.1f %s", value, units[unit]);
}

void format_duration(int64_t us, char *out, size_t size)
{
	const int64_t s = us / 1000000;

	if (us < 0)
		snprintf(out, size, "0s");
	else if (s < 1)
		snprintf(out, size, "%" PRId64 "ms", us / 1000);
	else if (s < 60)
		snprintf(out, size, "%" PRId64 "s", s);
	else if (s < 3600)
		snprintf(out, size, "%" PRId64 "min %" PRId64 "s", s / 60, s % 60);
	else if (s < 86400)
		snprintf(out, size, "%" PRId64 "h %" PRId64 "min", s / 3600, s % 3600 / 60);
	else
		snprintf(out, size, "%" PRId64 "d %" PRId64 "h", s / 86400, s % 86400 / 3600);
}

void format_time(int64_t time_us, char *out, size_t size)
{
	const time_t seconds = (time_t)(time_us / 1000000);
	struct tm local;
	char date[32];

	localtime_r(&seconds, &local);
	strftime(date, sizeof(date), "%Y-%m-%d %H:%M:%S", &local);
	snprintf(out, size, "%s.%03d", date, (int)(time_us / 1000 % 1000));
}

void list_add(char *list, size_t size, const char *text)
{
	const size_t length = strlen(list);
	const size_t more = strlen(text) + 2 * (length > 0);

	if (length + more + sizeof(", …") <= size)
		snprintf(list + length, size - length, "%s%s", length > 0 ? ", " : "", text);
	else if (length >= 3 && strcmp(list + length - 3, "…") != 0)
		snprintf(list + length, size - length, ", …");
}
