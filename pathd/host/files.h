/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Reads small files and directories, such as in /sys. The arguments format the path. May block briefly. */
#pragma once

#include <stdio.h>

#include "base/cleanup.h"

struct file_text {
	char text[512];
};

/**
 * Returns the first line. It is "" if the file cannot be read, or if the kernel
 * shows that the attribute was never set.
 */
[[gnu::format(printf, 1, 2)]] struct file_text file_line(const char *format, ...);
/** Copies a struct file_text to the array @out, and truncates it if necessary. */
#define FILE_TEXT_COPY(out, line) \
	snprintf(out, sizeof(out), "%.*s", (int)sizeof(out) - 1, (line).text)
/** Returns the decimal number that @line begins with, or @fallback. */
long long file_number(struct file_text line, long long fallback);
/** Returns the target of a symbolic link, or "". */
[[gnu::format(printf, 1, 2)]] struct file_text file_link(const char *format, ...);
[[gnu::format(printf, 1, 2)]] bool file_exists(const char *format, ...);

struct files {
	char **names;
	size_t count, next;
	bool is_done; /* for files_each() */
};

/** Returns the paths that match a glob(7) pattern, in sorted order. */
[[gnu::format(printf, 1, 2)]] struct files files_find(const char *format, ...);
/** Returns the names in a directory, with numbers in ascending order. It omits those with a leading dot. */
[[gnu::format(printf, 1, 2)]] struct files files_list(const char *format, ...);
void files_clear(struct files *files);

/** Returns the number of @files, and frees them. */
size_t files_count(struct files files);

static inline const char *files_next(struct files *files)
{
	return files->next < files->count ? files->names[files->next++] : nullptr;
}

/** Iterates over the result of files_find() or files_list(), and frees it. This declares @name. */
#define files_each(name, all) \
	FILES_HOLD(name##_all, all) for (const char *name; (name = files_next(&name##_all));)

/* Runs the next statement once, so that a `break` in it exits the whole loop. */
#define FILES_HOLD(name, all) \
	for (cleanup(files_clear) struct files name = (all); !name.is_done; name.is_done = true)
