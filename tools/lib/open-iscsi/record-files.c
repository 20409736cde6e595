/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The file names of records, and saving and deleting the files. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/whole-file.h"

#include "record-internal.h"

#define DIR_MODE 0700 /* the records contain secrets */
#define NODE_DIR "%s,%s,%s"

/* Returns the value of @key if it is usable as a path component, or NULL with @fault set. */
static const char *name_of(const struct record *record, const char *key, struct fault *fault)
{
	const char *name = record_get(record, key);

	if (name[0] != '\0' && name[0] != '.' && !strchr(name, '/') && strlen(name) <= NAME_MAX)
		return name;
	fault_set(fault, -EINVAL, "%s = %s: must be a file name without '/' or a leading '.'", key,
		  name[0] ? name : "<empty>");
	return NULL;
}

static char *node_path(const struct record *record, struct fault *fault)
{
	const char *target = name_of(record, "node.name", fault);
	const char *address = target ? name_of(record, "node.conn[0].address", fault) : NULL;
	const char *iface = address ? name_of(record, "iface.iscsi_ifacename", fault) : NULL;
	const char *port = iface ? name_of(record, "node.conn[0].port", fault) : NULL;
	const char *tag = port ? name_of(record, "node.tpgt", fault) : NULL;
	char *path = NULL;
	int length;

	if (!tag)
		return NULL;
	if (strcmp(tag, "-1") == 0)
		length = asprintf(&path, "nodes/%s/%s,%s", target, address, port);
	else
		length = asprintf(&path, "nodes/%s/" NODE_DIR "/%s", target, address, port, tag,
				  iface);
	if (length < 0)
		fault_set(fault, -ENOMEM, "out of memory");
	return length < 0 ? NULL : path;
}

static char *sendtargets_path(const struct record *record, struct fault *fault)
{
	const char *address = name_of(record, "discovery.sendtargets.address", fault);
	const char *port = address ? name_of(record, "discovery.sendtargets.port", fault) : NULL;
	char *path = NULL;

	if (port && asprintf(&path, "send_targets/%s,%s/st_config", address, port) < 0) {
		fault_set(fault, -ENOMEM, "out of memory");
		return NULL;
	}
	return path;
}

static char *iface_path(const struct record *record, struct fault *fault)
{
	const char *name = name_of(record, "iface.iscsi_ifacename", fault);
	char *path = NULL;

	if (name && asprintf(&path, "ifaces/%s", name) < 0) {
		fault_set(fault, -ENOMEM, "out of memory");
		return NULL;
	}
	return path;
}

/* Returns the record's path relative to the record directory, or NULL with @fault set. */
static char *record_path(const struct record *record, struct fault *fault)
{
	switch (record->kind) {
	case RECORD_NODE:
		break;
	case RECORD_SENDTARGETS:
		return sendtargets_path(record, fault);
	case RECORD_IFACE:
		return iface_path(record, fault);
	}
	return node_path(record, fault);
}

/*
 * Returns the path of the symlink that records how a node was discovered, or NULL if it has none.
 */
static char *link_path(const struct record *record)
{
	const char *type = record_get(record, "node.discovery_type");
	const char *tag = record_get(record, "node.tpgt");
	const bool found = strcmp(type, "send_targets") == 0;
	char *path = NULL;

	if (record->kind != RECORD_NODE || strcmp(tag, "-1") == 0 ||
	    (!found && strcmp(type, "static") != 0))
		return NULL;
	if (asprintf(&path, "%s%s%s%s%s/%s," NODE_DIR ",%s", type, found ? "/" : "",
		     found ? record_get(record, "node.discovery_address") : "", found ? "," : "",
		     found ? record_get(record, "node.discovery_port") : "",
		     record_get(record, "node.name"), record_get(record, "node.conn[0].address"),
		     record_get(record, "node.conn[0].port"), tag,
		     record_get(record, "iface.iscsi_ifacename")) < 0)
		return NULL;
	return path;
}

/*
 * Creates the parent directories of @path. Older open-iscsi versions stored a file where newer ones
 * have a directory. With @replace, such a file is removed; the caller then writes the record again.
 */
static int make_parent_dirs(int dir, char *path, bool replace)
{
	for (char *slash = strchr(path, '/'); slash; slash = strchr(slash + 1, '/')) {
		struct stat status;
		int code;

		*slash = '\0';
		if (replace && fstatat(dir, path, &status, AT_SYMLINK_NOFOLLOW) == 0 &&
		    S_ISREG(status.st_mode))
			unlinkat(dir, path, 0);
		code = mkdirat(dir, path, DIR_MODE) < 0 && errno != EEXIST ? -errno : 0;
		*slash = '/';
		if (code < 0)
			return code;
	}
	return 0;
}

/* Removes the file and any parents that become empty, except top-level ones such as nodes/. */
static int remove_file(int dir, const char *path)
{
	cleanup(freep) char *name = strdup(path);
	char *slash;

	if (!name)
		return -ENOMEM;
	if (unlinkat(dir, name, 0) < 0)
		return -errno;
	while ((slash = strrchr(name, '/')) && memchr(name, '/', (size_t)(slash - name))) {
		*slash = '\0';
		if (unlinkat(dir, name, AT_REMOVEDIR) < 0)
			break;
	}
	return 0;
}

/*
 * The temporary file is outside the record subdirectories, so that it is not mistaken for a record.
 */
static int write_file(int dir, char *path, const char *text)
{
	const int code = make_parent_dirs(dir, path, true);
	char temporary[32];

	snprintf(temporary, sizeof(temporary), ".record-%d", (int)getpid());
	return code < 0 ? code : whole_file_write(dir, temporary, path, text, 0600);
}

static int open_dir(const char *dir, struct fault *fault)
{
	const int fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	return fd < 0 ? fault_set(fault, -errno, "%s: %m", dir) : fd;
}

/*
 * Errors are ignored: the link only helps iscsiadm's searches, and the record is valid without it.
 */
static void make_link(int at, const char *dir, const struct record *record)
{
	cleanup(freep) char *path = link_path(record);
	cleanup(freep) char *to = NULL;
	const char *end = strrchr(record->path, '/');

	if (!path || asprintf(&to, "%s/%.*s", dir, (int)(end - record->path), record->path) < 0 ||
	    make_parent_dirs(at, path, false) < 0)
		return;
	unlinkat(at, path, 0);
	(void)!symlinkat(to, at, path);
}

int record_supersede(struct record *record, const struct record *before)
{
	char *path = before->path ? strdup(before->path) : NULL;

	if (before->path && !path)
		return -ENOMEM;
	free(record->path);
	record->path = path;
	return 0;
}

int record_save(const char *dir, struct record *record, struct fault *fault)
{
	cleanup(freep) char *path = record_path(record, fault);
	cleanup(freep) char *text = path ? record_format(record, RECORD_FILE) : NULL;
	cleanup(closep) int at = -1;
	int code;

	if (!path)
		return fault ? fault->code : -EINVAL;
	if (!text)
		return fault_set(fault, -ENOMEM, "out of memory");
	at = open_dir(dir, fault);
	if (at < 0)
		return at;
	code = write_file(at, path, text);
	if (code < 0)
		return fault_set(fault, code, "%s/%s: %s", dir, path, strerror(-code));
	if (record->path && strcmp(record->path, path) != 0)
		remove_file(at, record->path);
	free(record->path);
	record->path = take(path);
	make_link(at, dir, record);
	return 0;
}

/*
 * Removes the symlinks next to a discovery record. In the older layout, that record is a plain file
 * without its own directory.
 */
static void remove_links(int at, const char *path)
{
	const char *name = strrchr(path, '/');
	cleanup(freep) char *parent = strndup(path, (size_t)(name - path));
	const int fd = parent && strcmp(name, "/st_config") == 0
			       ? openat(at, parent, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
			       : -1;
	DIR *links = fd < 0 ? NULL : fdopendir(fd);
	const struct dirent *entry;

	while (links && (entry = readdir(links)))
		if (entry->d_type == DT_LNK)
			unlinkat(fd, entry->d_name, 0);
	if (links)
		closedir(links);
}

int record_delete(const char *dir, const struct record *record, struct fault *fault)
{
	cleanup(freep) char *path = record->path ? strdup(record->path)
						 : record_path(record, fault);
	cleanup(freep) char *link = link_path(record);
	cleanup(closep) int at = path ? open_dir(dir, fault) : -1;
	int code;

	if (at < 0)
		return fault ? fault->code : -EINVAL;
	if (record->kind == RECORD_SENDTARGETS)
		remove_links(at, path);
	code = remove_file(at, path);
	if (code < 0)
		return fault_set(fault, code, "%s/%s: %s", dir, path, strerror(-code));
	if (link)
		remove_file(at, link);
	return 0;
}
