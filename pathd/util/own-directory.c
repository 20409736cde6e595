/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "own-directory.h"

#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/fault.h"
#include "pathd/cause.h"

#include "text-file.h"

#define DEPTH_MAX 3 /* pathd's deepest files are early/conf.d/NAME */

/* Returns what is wrong with a file and how to correct it, or NULL. */
static const char *find_defect(const struct stat *status)
{
	if (S_ISSOCK(status->st_mode)) /* its owner and mode only select the clients */
		return NULL;
	if (S_ISLNK(status->st_mode))
		return "is a symbolic link; remove it";
	if (S_ISFIFO(status->st_mode))
		return "is a FIFO; remove it";
	if (status->st_uid != 0)
		return "belongs to another user; run pathd as that user, or give the file to root";
	if ((status->st_mode & S_IWOTH) || ((status->st_mode & S_IWGRP) && status->st_gid != 0))
		return "is writable by other users; correct that with `chmod go-w`";
	return NULL;
}

static int check_file(const char *path, unsigned int depth, struct fault *fault)
{
	cleanup(closedirp) DIR *directory = NULL;
	const struct dirent *entry;
	const char *defect;
	char below[PATH_MAX];
	struct stat status;

	if ((depth == 0 ? stat(path, &status) : lstat(path, &status)) < 0)
		return 0;
	defect = find_defect(&status);
	if (defect)
		return fault_set_cause(fault, CAUSE_BAD_CONFIGURATION, -EPERM,
				       "cannot run as root: %.200s %s", path, defect);
	if (S_ISDIR(status.st_mode) && depth < DEPTH_MAX)
		directory = opendir(path);
	while (directory && (entry = readdir(directory)))
		if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0 &&
		    snprintf(below, sizeof(below), "%s/%s", path, entry->d_name) < PATH_MAX &&
		    check_file(below, depth + 1, fault) < 0)
			return -EPERM;
	return 0;
}

int own_directory_check(const char *path, struct fault *fault)
{
	return geteuid() == 0 ? check_file(path, 0, fault) : 0;
}
