/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "failed-logins.h"

#include <dirent.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/fnv.h"

#include "daemon-call.h"
#include "lib/open-iscsi/record.h"

#define EXPIRY_S 120 /* our limit for the time until the caller tries another portal */
#define HASH_DIGITS 16
#define NAME_SIZE (2 * HASH_DIGITS + 1)

static uint64_t hash_key(uint64_t hash, const struct record *node, const char *key)
{
	const char *value = record_get(node, key);

	return fnv64(hash, value, strlen(value) + 1);
}

/* The name is a hash of the target, followed by a hash of the portal and the iface. */
static const char *note_name(const struct record *node, char name[NAME_SIZE])
{
	uint64_t hash = hash_key(FNV64_BASIS, node, "node.conn[0].address");

	hash = hash_key(hash, node, "node.conn[0].port");
	hash = hash_key(hash, node, "iface.iscsi_ifacename");
	snprintf(name, NAME_SIZE, "%016" PRIx64 "%016" PRIx64,
		 hash_key(FNV64_BASIS, node, "node.name"), hash);
	return name;
}

static int open_directory(bool create)
{
	char path[PATH_MAX];

	snprintf(path, sizeof(path), "%s.failed-logins", pathd_socket());
	if (create)
		mkdir(path, 0700);
	return open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
}

bool adm_failed_logins_exist(const struct record *node)
{
	cleanup(closep) int fd = open_directory(false);
	DIR *directory = fd < 0 ? NULL : fdopendir(fd);
	const struct dirent *entry;
	char name[NAME_SIZE];
	bool found = false;
	struct stat status;

	if (!directory)
		return false;
	fd = -1;
	note_name(node, name);
	while ((entry = readdir(directory))) {
		if (strlen(entry->d_name) != NAME_SIZE - 1 ||
		    fstatat(dirfd(directory), entry->d_name, &status, AT_SYMLINK_NOFOLLOW) < 0)
			continue;
		if (llabs((long long)time(NULL) - status.st_mtime) >= EXPIRY_S)
			unlinkat(dirfd(directory), entry->d_name, 0);
		else
			found |= strncmp(entry->d_name, name, HASH_DIGITS) == 0;
	}
	closedir(directory);
	return found;
}

void adm_failed_login_add(const struct record *node)
{
	cleanup(closep) const int fd = open_directory(true);
	char name[NAME_SIZE];

	/* The first call deletes the expired notes, and the second an older one of this node. */
	if (adm_failed_logins_exist(node))
		adm_failed_login_take(node);
	if (fd >= 0)
		mknodat(fd, note_name(node, name), S_IFREG | 0600, 0);
}

bool adm_failed_login_take(const struct record *node)
{
	cleanup(closep) const int fd = open_directory(false);
	char name[NAME_SIZE];

	return fd >= 0 && unlinkat(fd, note_name(node, name), 0) == 0;
}
