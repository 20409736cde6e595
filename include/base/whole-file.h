/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Atomic file replacement: readers see either the old or the complete new content. */
#pragma once

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/cleanup.h"

static inline int whole_file_fill(int fd, const char *text)
{
	size_t left = strlen(text);

	while (left > 0) {
		const ssize_t count = write(fd, text, left);

		if (count < 0 && errno != EINTR)
			return -errno;
		if (count > 0) {
			text += count;
			left -= (size_t)count;
		}
	}
	return fsync(fd) < 0 ? -errno : 0;
}

/**
 * whole_file_write - atomically create or replace @path with the content @text.
 * @at: directory descriptor that both paths are relative to, or AT_FDCWD
 * @temp_path: temporary file on the same file system; an existing file of this name is removed
 *
 * Returns 0, or a negative errno with @path unchanged. Blocks in fsync().
 */
static inline int whole_file_write(int at, const char *temp_path, const char *path,
				   const char *text, mode_t mode)
{
	cleanup(closep) int fd = -1;
	int code;

	unlinkat(at, temp_path, 0);
	fd = openat(at, temp_path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode);
	if (fd < 0)
		return -errno;
	code = whole_file_fill(fd, text);
	if (code == 0 && renameat(at, temp_path, at, path) < 0)
		code = -errno;
	if (code < 0)
		unlinkat(at, temp_path, 0);
	return code;
}
