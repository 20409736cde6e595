/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* A lock for the files in a directory that unprivileged users cannot take. */
#pragma once

#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>

#include "base/cleanup.h"

/**
 * directory_lock - create @path if it is missing, and wait for its lock.
 *
 * The lock is on a private file, because flock() on a directory needs only read permission.
 * Returns a descriptor that holds the lock until it is closed, or a negative errno.
 */
static inline int directory_lock(const char *path)
{
	cleanup(closep) int directory = -1;
	cleanup(closep) int fd = -1;

	if (mkdir(path, 0755) == 0 || errno == EEXIST)
		directory = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (directory >= 0)
		fd = openat(directory, ".pathd.lock", O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	return fd < 0 || flock(fd, LOCK_EX) < 0 ? -errno : take_fd(&fd);
}
