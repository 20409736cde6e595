/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "device-node.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define DEV "/dev/"
#define LINKS_MAX 8 /* our limit: udev and LVM create chains of at most two links */

/* Copy the name @target, followed by @rest, to @out. An absolute name loses its prefix /dev/. */
static bool join_names(const char *target, const char *rest, char out[PATH_MAX])
{
	char joined[PATH_MAX];

	if (*target == '/' && strncmp(target, DEV, strlen(DEV)) != 0)
		return false;
	target += *target == '/' ? strlen(DEV) : 0;
	if (snprintf(joined, sizeof(joined), "%s/%s", target, rest ?: "") >= PATH_MAX)
		return false;
	strcpy(out, joined);
	return true;
}

static bool is_protected_directory(const struct stat *status, uid_t owner)
{
	return status->st_uid == owner && !(status->st_mode & (S_IWGRP | S_IWOTH));
}

bool device_node_resolve(const char *root, const char *name, char path[PATH_MAX],
			 struct stat *status)
{
	const size_t dev_length = (size_t)snprintf(path, PATH_MAX, "%s/dev", root);
	char names[PATH_MAX], target[PATH_MAX];
	unsigned int links = 0;
	char *rest = names;
	const char *part;
	struct stat dev;

	if (*name != '/' || !join_names(name, NULL, names) || stat(path, &dev) < 0)
		return false;
	while ((part = strsep(&rest, "/"))) {
		const size_t length = strlen(path);
		ssize_t target_length;

		if (!*part || strcmp(part, ".") == 0)
			continue;
		if (strcmp(part, "..") == 0) {
			if (length == dev_length)
				return false;
			*strrchr(path, '/') = '\0';
			continue;
		}
		if (length + 1 + strlen(part) >= PATH_MAX)
			return false;
		strcpy(stpcpy(path + length, "/"), part);
		if (lstat(path, status) < 0 ||
		    (S_ISDIR(status->st_mode) && !is_protected_directory(status, dev.st_uid)))
			return false;
		if (S_ISDIR(status->st_mode))
			continue;
		if (!S_ISLNK(status->st_mode))
			return !rest || !rest[strspn(rest, "/")];
		target_length = readlink(path, target, sizeof(target) - 1);
		if (target_length < 0 || ++links > LINKS_MAX)
			return false;
		target[target_length] = '\0';
		if (!join_names(target, rest, names))
			return false;
		path[*target == '/' ? dev_length : length] = '\0';
		rest = names;
	}
	return false;
}
