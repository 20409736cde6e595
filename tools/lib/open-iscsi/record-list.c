/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Reads all records in a directory, in the layouts of all open-iscsi versions. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/array.h"
#include "base/cleanup.h"
#include "base/directory-lock.h"

#include "record-internal.h"

#define FILE_MAX 65536 /* our own limit; a record has about 4,000 bytes */

/*
 * For each kind of record: its subdirectory, how deeply its files can be nested there, and a key
 * that it must have.
 */
static const struct layout {
	const char *dir;
	unsigned int depth;
	const char *required_key;
	const char *file_name; /* required file name; NULL accepts any name */
} layouts[] = {
	[RECORD_NODE] = { "nodes", 2, "node.conn[0].address", NULL },
	[RECORD_SENDTARGETS] = { "send_targets", 1, "discovery.sendtargets.address", "st_config" },
	[RECORD_IFACE] = { "ifaces", 0, "iface.iscsi_ifacename", NULL },
};

void record_list_free(struct record_list *list)
{
	for (size_t i = 0; i < list->count; i++)
		record_free(list->records[i]);
	for (size_t i = 0; i < list->error_count; i++)
		free(list->errors[i]);
	free(list->records);
	free(list->errors);
	*list = (struct record_list){ 0 };
}

static int add_record(struct record_list *list, struct record *record)
{
	struct record **records = reallocarray(list->records, list->count + 1,
					       sizeof(*list->records));

	if (!records)
		return -ENOMEM;
	list->records = records;
	records[list->count++] = record;
	return 0;
}

static int add_error(struct record_list *list, const char *path, const char *text)
{
	char **errors = reallocarray(list->errors, list->error_count + 1, sizeof(*errors));

	if (!errors)
		return -ENOMEM;
	list->errors = errors;
	if (asprintf(&errors[list->error_count], "%s: %s", path, text) < 0)
		return -ENOMEM;
	list->error_count++;
	return 0;
}

static int read_text(int at, const char *path, char **out)
{
	cleanup(closep) int fd = openat(at, path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
	cleanup(freep) char *text = malloc(FILE_MAX + 1);
	size_t length = 0;
	ssize_t count = 1;

	if (fd < 0)
		return -errno;
	while (text && count > 0 && length < FILE_MAX) {
		count = read(fd, text + length, FILE_MAX - length);
		if (count < 0)
			return -errno;
		length += (size_t)count;
	}
	if (!text)
		return -ENOMEM;
	text[length] = '\0';
	*out = take(text);
	return 0;
}

static int read_record(int at, const char *path, enum record_kind kind, struct record_list *list)
{
	cleanup(record_freep) struct record *record = NULL;
	cleanup(freep) char *text = NULL;
	struct fault fault = { 0 };
	int code = read_text(at, path, &text);

	if (code == -ENOENT) /* deleted after the directory was scanned */
		return 0;
	if (code < 0)
		fault_set(&fault, code, "%s", strerror(-code));
	else
		code = record_parse(kind, text, &record, &fault);
	if (code == 0 && record_get(record, layouts[kind].required_key)[0] == '\0')
		code = fault_set(&fault, -EINVAL, "%s is missing", layouts[kind].required_key);
	if (code == -ENOMEM)
		return code;
	if (code < 0)
		return add_error(list, path, fault.text);
	record->path = strdup(path);
	code = record->path ? add_record(list, record) : -ENOMEM;
	if (code == 0)
		(void)take(record);
	return code;
}

static int read_directory(int at, const char *path, enum record_kind kind, unsigned int depth,
			  struct record_list *list);

static int read_entry(int at, const char *dir, const char *name, enum record_kind kind,
		      unsigned int depth, struct record_list *list)
{
	const char *file_name = layouts[kind].file_name;
	cleanup(freep) char *path = NULL;
	struct stat status;

	if (asprintf(&path, "%s/%s", dir, name) < 0) {
		path = NULL;
		return -ENOMEM;
	}
	if (fstatat(at, path, &status, AT_SYMLINK_NOFOLLOW) < 0)
		return 0;
	if (S_ISDIR(status.st_mode))
		return depth > 0 ? read_directory(at, path, kind, depth - 1, list) : 0;
	if (!S_ISREG(status.st_mode) || (file_name && depth == 0 && strcmp(name, file_name) != 0))
		return 0;
	return read_record(at, path, kind, list);
}

static void free_entries(struct dirent **entries, int count)
{
	for (int i = 0; i < count; i++)
		free(entries[i]);
	free(entries);
}

static int is_visible(const struct dirent *entry)
{
	return entry->d_name[0] != '.';
}

static int read_directory(int at, const char *path, enum record_kind kind, unsigned int depth,
			  struct record_list *list)
{
	struct dirent **entries = NULL;
	const int count = scandirat(at, path, &entries, is_visible, alphasort);
	int code = 0;

	if (count < 0)
		return errno == ENOENT ? 0 : -errno;
	for (int i = 0; i < count && code == 0; i++)
		code = read_entry(at, path, entries[i]->d_name, kind, depth, list);
	free_entries(entries, count);
	return code;
}

int record_list_read(const char *dir, enum record_kind kind, struct record_list *out,
		     struct fault *fault)
{
	cleanup(closep) int at = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	int code = at < 0 ? -errno : 0;

	*out = (struct record_list){ 0 };
	if (code == 0)
		code = read_directory(at, layouts[kind].dir, kind, layouts[kind].depth, out);
	if (code < 0 && code != -ENOENT)
		return fault_set(fault, code, "%s/%s: %s", dir, layouts[kind].dir, strerror(-code));
	return 0;
}

int record_list_read_nodes(const char *dir, const char *target, struct record_list *out,
			   struct fault *fault)
{
	const struct layout *layout = &layouts[RECORD_NODE];
	cleanup(closep) int at = -1;
	struct dirent **entries = NULL;
	int count, code;

	if (!target)
		return record_list_read(dir, RECORD_NODE, out, fault);
	*out = (struct record_list){ 0 };
	at = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	count = at < 0 ? -1 : scandirat(at, layout->dir, &entries, is_visible, NULL);
	code = count < 0 ? -errno : 0;
	for (int i = 0; i < count && code == 0; i++)
		if (strcasecmp(entries[i]->d_name, target) == 0)
			code = read_entry(at, layout->dir, entries[i]->d_name, RECORD_NODE,
					  layout->depth, out);
	free_entries(entries, count);
	if (code < 0 && code != -ENOENT)
		return fault_set(fault, code, "%s/%s: %s", dir, layout->dir, strerror(-code));
	return 0;
}

int record_lock(const char *dir, struct fault *fault)
{
	const int fd = directory_lock(dir);

	return fd < 0 ? fault_set(fault, fd, "%s: %s", dir, strerror(-fd)) : fd;
}

static bool has_entries(const char *root, const char *dir, const char *layout)
{
	cleanup(freep) char *path = NULL;
	struct dirent **entries = NULL;
	int count;

	if (asprintf(&path, "%s%s/%s", root, dir, layout) < 0) {
		path = NULL;
		return false;
	}
	count = scandir(path, &entries, is_visible, NULL);
	if (count < 0)
		return errno == EACCES; /* the later read will report the error */
	free_entries(entries, count);
	return count > 0;
}

/*
 * Node records take precedence, because a package upgrade that moves them leaves directories and
 * example interface records behind.
 */
char *record_directory(const char *root)
{
	static const char *const dirs[] = { "/etc/iscsi", "/var/lib/iscsi" };
	const char *found = NULL;
	char *path = NULL;

	for (size_t i = 0; !found && i < ARRAY_SIZE(layouts); i++)
		for (size_t k = 0; !found && k < ARRAY_SIZE(dirs); k++)
			if (has_entries(root, dirs[k], layouts[i].dir))
				found = dirs[k];
	if (!found)
		found = has_entries(root, dirs[1], "") ? dirs[1] : dirs[0];
	return asprintf(&path, "%s%s", root, found) < 0 ? NULL : path;
}
