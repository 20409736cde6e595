/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The list of maps to create at boot, before the state directory is available. These are the maps
 * that the system runs on, and the maps of disks that need no login. LVM or a mount would otherwise
 * open one path of such a disk as soon as udev announces it.
 *
 * The list is a file next to the configuration, with one line for each map: WWID [NAME
 * [protected]].
 */
#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "base/whole-file.h"
#include "maps.h"
#include "util/log.h"
#include "util/pool.h"
#include "host/system-maps.h"

#define PROTECTED "protected"

struct known {
	struct list node; /* in manager->known */
	struct hash_node by_wwid;
	char wwid[PLANE_NAME_MAX];
	char name[PLANE_NAME_MAX]; /* "": no name yet */
	/* uses reservations: only a daemon that knows the fence state may create it */
	bool protected;
};

/* Owned by the pool job, because its thread can outlive the manager if the disk hangs. */
struct known_writer {
	struct pool_job job;
	struct manager *manager; /* NULL: the manager has been freed */
	char path[PATH_MAX];
	char *text;
	bool outdated;
	int code;
};

static struct known *find(const struct manager *manager, const char *wwid)
{
	struct hash_node *node = hash_first(&manager->boot_maps_by_wwid, hash_text(wwid));

	for (; node; node = hash_next(node)) {
		struct known *known = container_of(node, struct known, by_wwid);

		if (strcmp(known->wwid, wwid) == 0)
			return known;
	}
	return NULL;
}

static struct known *add(struct manager *manager, const char *wwid)
{
	struct known *known = strlen(wwid) < PLANE_NAME_MAX ? calloc(1, sizeof(*known)) : NULL;

	if (known) {
		strcpy(known->wwid, wwid);
		list_append(&manager->known, &known->node);
		hash_put(&manager->boot_maps_by_wwid, &known->by_wwid, hash_text(wwid));
	}
	return known;
}

/* ---- the file ---- */

static char *format(const struct manager *manager)
{
	const struct known *known;
	char *text = NULL;
	size_t size;
	FILE *out = open_memstream(&text, &size);

	if (!out)
		return NULL;
	list_for_each(known, &manager->known, node)
		fprintf(out, "%s %s%s\n", known->wwid, known->name,
			known->protected ? " " PROTECTED : "");
	if (fclose(out) != 0)
		free(take(text));
	return text;
}

static void run_writer(struct pool_job *job)
{
	struct known_writer *writer = container_of(job, struct known_writer, job);
	char temp_path[PATH_MAX + 8];

	snprintf(temp_path, sizeof(temp_path), "%s.new", writer->path);
	if (*writer->text)
		writer->code = whole_file_write(AT_FDCWD, temp_path, writer->path, writer->text,
						0644);
	else if (unlink(writer->path) < 0 && errno != ENOENT)
		writer->code = -errno;
}

static void write_file(struct manager *manager);

static void on_written(struct pool_job *job)
{
	cleanup(freep) struct known_writer *writer = container_of(job, struct known_writer, job);

	free(writer->text);
	if (!writer->manager)
		return;
	writer->manager->known_writer = NULL;
	if (writer->code < 0)
		log_line(LOG_LEVEL_WARNING,
			 "cannot write %s: %s; at the next boot, disks may be opened "
			 "directly before their maps exist",
			 writer->path, strerror(-writer->code));
	if (writer->outdated)
		write_file(writer->manager);
}

/* Only one write runs at a time. Changes made in the meantime are combined into the next one. */
static void write_file(struct manager *manager)
{
	cleanup(freep) struct known_writer *writer = NULL;

	if (manager->setup.early)
		return;
	if (manager->known_writer) {
		manager->known_writer->outdated = true;
		return;
	}
	writer = calloc(1, sizeof(*writer));
	if (!writer || !(writer->text = format(manager)))
		return;
	writer->job = (struct pool_job){ .run = run_writer,
					 .done = on_written,
					 .lane = POOL_QUEUE_FILES };
	writer->manager = manager;
	snprintf(writer->path, sizeof(writer->path), "%s", manager->setup.known_file);
	manager->known_writer = take(writer);
	pool_submit(manager->setup.pool, &manager->known_writer->job);
}

static bool is_list_enabled(const struct manager *manager)
{
	return manager->setup.known_file && manager->setup.plane_ops->lun_expect;
}

/* Returns 0, also for an empty line, a comment or a duplicate, or -ENOMEM. */
static int read_line(struct manager *manager, const char *line)
{
	char wwid[PLANE_NAME_MAX], name[PLANE_NAME_MAX] = "", word[16] = "";
	struct known *known;

	_Static_assert(PLANE_NAME_MAX >= 128, "the sscanf() field widths must fit the buffers");
	if (sscanf(line, "%127s %127s %15s", wwid, name, word) < 1 || wwid[0] == '#' ||
	    find(manager, wwid))
		return 0;
	known = add(manager, wwid);
	if (!known)
		return -ENOMEM;
	if (plane_name_is_valid(name))
		strcpy(known->name, name);
	known->protected = strcmp(word, PROTECTED) == 0;
	if (config_claims_others(manager->setup.config))
		manager->setup.plane_ops->lun_expect(manager->plane, wwid, true);
	else if (!manager->setup.early && !system_maps_have(manager->setup.system_maps, wwid))
		boot_maps_remove(manager, wwid);
	return 0;
}

int boot_maps_load(struct manager *manager, struct fault *fault)
{
	cleanup(fclosep) FILE *file = is_list_enabled(manager)
					      ? fopen(manager->setup.known_file, "re")
					      : NULL;
	cleanup(freep) char *line = NULL;
	size_t room = 0;

	while (file && getline(&line, &room, file) > 0)
		if (read_line(manager, line) < 0)
			return fault_set(fault, -ENOMEM, "cannot load %s: out of memory",
					 manager->setup.known_file);
	return 0;
}

void boot_maps_free(struct manager *manager)
{
	struct known *known;
	struct known *after;

	if (manager->known_writer)
		manager->known_writer->manager = NULL;
	list_for_each_safe(known, after, &manager->known, node)
		free(known);
	hash_clear(&manager->boot_maps_by_wwid);
}

/* ---- updating and querying the list ---- */

void boot_maps_remove(struct manager *manager, const char *wwid)
{
	struct known *known = find(manager, wwid);

	if (!known)
		return;
	manager->setup.plane_ops->lun_expect(manager->plane, wwid, false);
	list_remove(&known->node);
	hash_remove(&manager->boot_maps_by_wwid, &known->by_wwid);
	free(known);
	write_file(manager);
}

static bool is_needed_early(const struct map *map)
{
	const struct path *path;

	list_for_each(path, &map->paths, in_map)
		if (path->nexus->kind == NEXUS_SCSI)
			return true;
	return map_record_is_system(map->manager, map->record);
}

void boot_maps_update(const struct map *map)
{
	struct manager *manager = map->manager;
	const struct store_map *stored = &map->record->stored;
	const bool protected = reservation_wanted(manager, map->config, map->record);
	struct known *known;

	if (!is_list_enabled(manager) || !is_needed_early(map))
		return;
	/* The disk may be used directly, without a map. That must also work after the next boot. */
	if (map->refused || map_is_removed(map)) {
		boot_maps_remove(manager, stored->wwid);
		return;
	}
	if (!map->published || manager->setup.early)
		return;
	known = find(manager, stored->wwid) ?: add(manager, stored->wwid);
	if (!known || (known->protected == protected && strcmp(known->name, stored->name) == 0))
		return;
	known->protected = protected;
	strcpy(known->name, stored->name);
	write_file(manager);
}

const char *boot_maps_find_name(const struct manager *manager, const char *wwid)
{
	const struct known *known = find(manager, wwid);

	return known ? known->name : NULL;
}

bool boot_maps_should_defer(const struct path *path)
{
	const struct manager *manager = path->nexus->manager;
	const struct known *known;

	if (!manager->setup.early)
		return false;
	known = find(manager, path->dsm.lun.identity.wwid);
	return known ? known->protected : path->nexus->kind == NEXUS_SCSI;
}
