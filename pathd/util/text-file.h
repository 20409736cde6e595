/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Reads and writes small files in /proc and /sys. */
#pragma once

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "base/cleanup.h"

#include "log.h"
#include "shortage.h"

/** For `cleanup(closedirp) DIR *directory`. */
static inline void closedirp(DIR *const *directory)
{
	if (*directory)
		closedir(*directory);
}

/**
 * text_file_read - read a file into a NUL-terminated buffer, truncating it if necessary.
 * @at: the directory descriptor that @path is relative to, or AT_FDCWD
 * @out: set to "" if the file cannot be read
 *
 * Returns the length, or a negative errno. May block briefly.
 */
static inline int text_file_read(int at, const char *path, char *out, size_t size)
{
	cleanup(closep) int fd = SHORTAGE_RETRY(-1, openat(at, path, O_RDONLY | O_CLOEXEC));
	ssize_t length = -1;

	if (fd >= 0)
		length = read(fd, out, size - 1);
	out[length > 0 ? length : 0] = '\0';
	return length < 0 ? -errno : (int)length;
}

/**
 * text_file_line - read the first line of a file, without the newline, truncating it if necessary.
 * @at: the directory descriptor that @path is relative to, or AT_FDCWD
 * @out: set to "" if the file cannot be read
 *
 * Returns the length, or a negative errno. May block briefly.
 */
static inline int text_file_line(int at, const char *path, char *out, size_t size)
{
	const int length = text_file_read(at, path, out, size);

	if (length < 0)
		return length;
	out[strcspn(out, "\n")] = '\0';
	return (int)strlen(out);
}

/** text_file_write - write @value to an existing file. May block. Returns 0 or a negative errno. */
static inline int text_file_write(const char *path, const char *value)
{
	cleanup(closep) int fd = SHORTAGE_RETRY(-1, open(path, O_WRONLY | O_TRUNC | O_CLOEXEC));
	const int result = fd < 0 || write(fd, value, strlen(value)) < 0 ? -errno : 0;

	log_debug("sysfs: write '%.*s' to %s: %s", (int)strcspn(value, "\n"), value, path,
		  log_result(result));
	return result;
}
