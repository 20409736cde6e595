/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "old-files.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "base/cleanup.h"
#include "base/fnv.h"
#include "host-name.h"
#include "multipath-conf.h"

const char *const old_file_paths[OLD_FILE_COUNT] = {
	[OLD_INITIATOR_NAME] = HOST_NAME_FILE,
	[OLD_ISCSID_CONF] = "/etc/iscsi/iscsid.conf",
	[OLD_MULTIPATH_CONF] = "/etc/multipath.conf",
};

enum old_file old_file_find(const char *path)
{
	enum old_file file = 0;

	while (file < OLD_FILE_COUNT && strcmp(old_file_paths[file], path) != 0)
		file++;
	return file;
}

static void add_entry(void *owner, const struct conf_entry *entry)
{
	uint64_t *digest = owner;

	*digest = fnv64(*digest, entry->section, strlen(entry->section) + 1);
	*digest = fnv64(*digest, &entry->block, sizeof(entry->block));
	*digest = fnv64(*digest, entry->key, strlen(entry->key) + 1);
	*digest = fnv64(*digest, entry->value, strlen(entry->value) + 1);
}

/* iscsid.conf can contain secrets, so this leaves no copy of it in memory. */
static int add_lines(const char *path, uint64_t *digest)
{
	FILE *file = fopen(path, "re");
	char buffer[BUFSIZ];
	int first = 0, code; /* the first visible character of the line */

	if (!file)
		return errno == ENOENT ? 0 : -errno;
	setvbuf(file, buffer, _IOFBF, sizeof(buffer));
	for (int c; (c = getc(file)) != EOF;) {
		if (c == '\n')
			first = 0;
		if (isspace(c))
			continue;
		first = first ?: c;
		if (first != '#')
			*digest = fnv64(*digest, &(char){ (char)c }, 1);
	}
	code = ferror(file) ? -EIO : 0;
	fclose(file);
	explicit_bzero(buffer, sizeof(buffer));
	return code;
}

int old_file_digest(const char *root, enum old_file file, uint64_t *digest)
{
	struct multipath_conf_reader reader = { .visit = add_entry, .owner = digest };
	char path[PATH_MAX];

	*digest = 0;
	if (file == OLD_MULTIPATH_CONF)
		return multipath_conf_read(&reader, root, &(struct fault){ 0 });
	snprintf(path, sizeof(path), "%s%s", root, old_file_paths[file]);
	return add_lines(path, digest);
}

uint64_t old_file_version(const char *root, enum old_file file, uint64_t digest)
{
	char path[PATH_MAX];
	struct stat status;

	if (file != OLD_ISCSID_CONF)
		return digest;
	snprintf(path, sizeof(path), "%s%s", root, old_file_paths[file]);
	if (stat(path, &status) < 0)
		return 0;
	return (uint64_t)status.st_ctim.tv_sec * 1000000000 + (uint64_t)status.st_ctim.tv_nsec;
}
