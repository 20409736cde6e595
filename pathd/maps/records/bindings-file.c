/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Adds map names to the bindings file of multipath-tools, which has one "NAME WWID" per line. With
 * user_friendly_names, the original multipath renames every map that is not listed, even an open one.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "pathd/wwids-file.h"
#include "config/config-objects.h"
#include "records.h"
#include "util/log.h"
#include "util/memory.h"
#include "util/pool.h"

struct binding {
	struct pool_job job;
	const char *path;
	char name[PLANE_NAME_MAX];
	char wwid[STORE_WWID_SIZE];
	bool renamed; /* by the administrator, so multipath's own lines may be replaced */
	int error;
};

/*
 * A line that has only the name or only the WWID becomes a comment. That changes a single byte, so
 * a crash cannot damage other lines. A host that has not imported multipath's own lines still needs
 * them when it returns to multipathd. Returns false with errno.
 */
static bool update_lines(FILE *file, const struct binding *binding)
{
	cleanup(freep) char *line = NULL;
	char name[256], wwid[256];
	bool adds = true, has_newline = true;
	size_t size = 0;

	for (ssize_t length; (length = getline(&line, &size, file)) > 0;) {
		const bool is_binding = sscanf(line, "%255s %255s", name, wwid) == 2 &&
					name[0] != '#';
		const bool has_name = is_binding && strcmp(name, binding->name) == 0;
		const bool has_wwid = is_binding && strcmp(wwid, binding->wwid) == 0;
		const bool is_foreign = !strstr(line, BINDINGS_MARK);

		has_newline = line[length - 1] == '\n';
		if (!has_name && !has_wwid)
			continue;
		if ((has_name && has_wwid) || (is_foreign && !binding->renamed))
			adds = false;
		else if (pwrite(fileno(file), "#", 1, ftell(file) - length) != 1)
			return false;
	}
	if (adds && feof(file))
		fprintf(file, "%s%s %s " BINDINGS_MARK "\n", has_newline ? "" : "\n", binding->name,
			binding->wwid);
	return fflush(file) == 0 && !ferror(file);
}

/* The file exists only if multipath-tools has run on this host. multipath takes the same lock. */
static void write_binding(struct pool_job *job)
{
	struct binding *binding = container_of(job, struct binding, job);
	cleanup(fclosep) FILE *file = fopen(binding->path, "r+e");

	if (!file || lockf(fileno(file), F_LOCK, 0) < 0 || !update_lines(file, binding))
		binding->error = errno;
}

static void on_written(struct pool_job *job)
{
	cleanup(freep) struct binding *binding = container_of(job, struct binding, job);

	if (binding->error != 0 && binding->error != ENOENT)
		log_line(LOG_LEVEL_WARNING,
			 "cannot add map %s to %s: %s; the original multipath may rename the map",
			 binding->name, binding->path, strerror(binding->error));
}

/* Such a name comes from an alias or a binding. A binding for an alias would outlive the alias. */
static bool has_imported_name(const struct map_record *record)
{
	return record->declared && record->declared->map.name[0] &&
	       strcmp(record->declared->file, CONFIG_IMPORT_FILE) == 0;
}

void bindings_file_add(const struct map *map)
{
	const struct manager_setup *setup = &map->manager->setup;
	const struct map_record *record = map->record;
	struct binding *binding;
	const bool writes_file = setup->bindings_file && setup->plane_ops->host && !setup->early &&
				 !setup->config->daemon.coexist_with_multipathd;

	if (!writes_file || has_imported_name(record) ||
	    strcmp(record->stored.name, map_dm_wwid(record)) == 0)
		return;
	binding = memory_new(sizeof(*binding));
	binding->job = (struct pool_job){ .run = write_binding,
					  .done = on_written,
					  .queue = POOL_QUEUE_FILES };
	binding->path = setup->bindings_file;
	binding->renamed = map->plan.renamed;
	strcpy(binding->name, record->stored.name);
	map_shown_wwid(record, binding->wwid);
	pool_submit(setup->pool, &binding->job);
}
