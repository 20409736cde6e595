/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "files.h"

#include <glob.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "util/text-file.h"

/* Declares @path, from the variable arguments of the calling function. */
#define FORMAT_PATH(path, format)                         \
	char path[PATH_MAX];                              \
	va_list arguments;                                \
	va_start(arguments, format);                      \
	vsnprintf(path, sizeof(path), format, arguments); \
	va_end(arguments)

struct file_text file_line(const char *format, ...)
{
	struct file_text line;
	FORMAT_PATH(path, format);

	if (text_file_line(AT_FDCWD, path, line.text, sizeof(line.text)) < 0 ||
	    strcmp(line.text, "(null)") == 0 || strcmp(line.text, "<NULL>") == 0)
		line.text[0] = '\0';
	return line;
}

long long file_number(struct file_text line, long long fallback)
{
	char *end;
	const long long number = strtoll(line.text, &end, 10);

	return end == line.text ? fallback : number;
}

struct file_text file_link(const char *format, ...)
{
	struct file_text target;
	FORMAT_PATH(path, format);
	const ssize_t length = readlink(path, target.text, sizeof(target.text) - 1);

	target.text[length > 0 ? length : 0] = '\0';
	return target;
}

bool file_exists(const char *format, ...)
{
	FORMAT_PATH(path, format);

	return access(path, F_OK) == 0;
}

/* glob(3) allocates the array and each path with malloc(), so files_clear() can free them. */
struct files files_find(const char *format, ...)
{
	glob_t found = { 0 };
	FORMAT_PATH(pattern, format);

	glob(pattern, 0, nullptr, &found);
	return (struct files){ .names = found.gl_pathv, .count = found.gl_pathc };
}

static int is_visible(const struct dirent *entry)
{
	return entry->d_name[0] != '.';
}

struct files files_list(const char *format, ...)
{
	struct dirent **entries = nullptr;
	FORMAT_PATH(path, format);
	const int count = SHORTAGE_RETRY(-1, scandir(path, &entries, is_visible, versionsort));

	/* Each entry is reused for its name. */
	for (int i = 0; i < count; i++)
		memmove(entries[i], entries[i]->d_name, strlen(entries[i]->d_name) + 1);
	return (struct files){ .names = (char **)entries, .count = count > 0 ? (size_t)count : 0 };
}

void files_clear(struct files *files)
{
	for (size_t i = 0; i < files->count; i++)
		free(files->names[i]);
	free((void *)files->names);
}

size_t files_count(struct files files)
{
	files_clear(&files);
	return files.count;
}
