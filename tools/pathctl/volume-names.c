/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "volume-names.h"

#include <json-c/json.h>
#include <string.h>
#include <sys/stat.h>

#include "base/cleanup.h"
#include "host/block-stack.h"
#include "host/mounts.h"

#include "pathctl/cli/context.h"
#include "lib/json.h"

#define HINT "specify a volume from `pathctl lun list`"

const char *volume_names_at(struct json_object *volumes, size_t index)
{
	return json_object_get_string(json_object_array_get_idx(volumes, index));
}

/* A map is visited before its paths, which then are not volumes. */
static void add_volume(void *owner, const char *device)
{
	struct json_object *volumes = owner;
	const size_t count = json_object_array_length(volumes);
	char dir[48], name[VOLUME_NAME_SIZE];

	snprintf(dir, sizeof(dir), "/sys/block/%.32s", device);
	if (*block_map_wwid(dir).text)
		snprintf(name, sizeof(name), "/dev/mapper/%.131s",
			 file_line("%s/dm/name", dir).text);
	else if (file_exists("%s/device", dir) && !(count > 0 && disk_is_path(dir)))
		snprintf(name, sizeof(name), "/dev/%.32s", device);
	else
		return;
	for (size_t i = 0; i < count; i++)
		if (strcmp(name, volume_names_at(volumes, i)) == 0)
			return;
	json_object_array_add(volumes, json_object_new_string(name));
}

/* Compares only text, because stat() and realpath() would access the file system. */
static bool find_mount(const char *word, dev_t *device)
{
	cleanup(mounts_close) struct mounts mounts = mounts_open("");
	size_t length = strlen(word);
	char point[PATH_MAX];
	struct mount mount;
	bool found = false;

	while (length > 1 && word[length - 1] == '/')
		length--;
	/* A later mount hides an earlier one. */
	while (mounts_next(&mounts, &mount))
		if (strncmp(mount_point_decode(&mount, point), word, length) == 0 &&
		    point[length] == '\0') {
			*device = block_of_mount("", &mount);
			found = true;
		}
	return found;
}

static bool find_node(const char *word, dev_t *device)
{
	struct stat status;

	if (strncmp(word, "/dev/", 5) != 0 || stat(word, &status) < 0 || !S_ISBLK(status.st_mode))
		return false;
	*device = status.st_rdev;
	return true;
}

/* The daemon also knows the sockets of the engine, and devices that do not exist now. */
static bool may_name_map(const char *word)
{
	return *word != '/' || strncmp(word, "/dev/", 5) == 0 || strstr(word, ".sock");
}

struct json_object *volume_names_list(struct context *context, const char *word)
{
	cleanup(json_putp) struct json_object *volumes = json_object_new_array();
	char device[32];
	dev_t number;

	if (*word == '/' && (find_mount(word, &number) || find_node(word, &number))) {
		if (block_name_of("", number, device))
			block_visit_lower("", device, add_volume, volumes);
	} else if (may_name_map(word)) {
		json_object_array_add(volumes, json_object_new_string(word));
	} else {
		report_error(context, HINT, "%s is not a mount point", word);
		return NULL;
	}
	if (volume_names_at(volumes, 0))
		return take(volumes);
	report_error(context, HINT, "%s is not on a map or a disk", word);
	return NULL;
}

static enum status resolve(struct context *context, const char **word, char name[VOLUME_NAME_SIZE])
{
	cleanup(json_putp) struct json_object *volumes = volume_names_list(context, *word);

	if (!volumes)
		return STATUS_FAILED;
	if (volume_names_at(volumes, 1))
		return report_error(context, HINT, "%s is on several volumes, including %s and %s",
				    *word, volume_names_at(volumes, 0),
				    volume_names_at(volumes, 1));
	if (strcmp(*word, volume_names_at(volumes, 0)) != 0)
		*word = strcpy(name, volume_names_at(volumes, 0));
	return STATUS_DONE;
}

enum status volume_names_resolve(struct context *context, const struct arguments *arguments,
				 const char **words, char names[VOLUME_WORDS_MAX][VOLUME_NAME_SIZE])
{
	const char *usage = arguments->verb->words;
	enum status status = STATUS_DONE;

	if (strstr(usage, "..."))
		return STATUS_DONE;
	for (size_t i = 0;
	     i < arguments->word_count && i < VOLUME_WORDS_MAX && status == STATUS_DONE; i++) {
		const size_t length = strcspn(usage, " ");

		if (memmem(usage, length, "MAP", 3) || memmem(usage, length, "VOLUME", 6) ||
		    memmem(usage, length, "PATH", 4))
			status = resolve(context, &words[i], names[i]);
		usage += length + (usage[length] == ' ');
	}
	return status;
}
