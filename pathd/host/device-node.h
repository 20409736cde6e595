/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Resolves the names of device nodes that pathd did not choose, such as the source of a mount or
 * the file of a loop device. stat() and realpath() must not get such a name: "/dev/../mnt/x", or a
 * link in /dev/shm, leads into a file system that may be waiting for pathd.
 */
#pragma once

#include <limits.h>
#include <sys/stat.h>

/**
 * device_node_resolve - follow @name to a file in /dev, without accessing anything outside of /dev.
 * @root: "" or an alternative root directory
 * @path: receives the path of the file, which includes @root and has no links
 * @status: receives the status of the file
 *
 * Returns false if the file does not exist, or if @name leaves /dev or enters a directory that
 * another user than the owner of /dev can write. Does not block.
 */
bool device_node_resolve(const char *root, const char *name, char path[PATH_MAX],
			 struct stat *status);
