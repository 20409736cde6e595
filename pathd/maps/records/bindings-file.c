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
#include "config/config-objects.h"
#include "host/bindings.h"
#include "records.h"
#include "util/log.h"
#include "util/memory.h"
#include "util/pool.h"

struct addition {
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
static bool update_lines(FILE *file, const struct addition *addition)
{
	const struct bindings_mark mark = bindings_mark_read("");
	cleanup(freep) char *line = NULL;
	bool adds = true, has_newline = true;
	size_t size = 0;

	for (ssize_t length; (length = getline(&line, &size, file)) > 0;) {
		struct binding old;
		const bool is_binding = binding_parse(line, &mark, &old);
		const bool has_name = is_binding && strcmp(old.name, addition->name) == 0;
		const bool has_wwid = is_binding && strcmp(old.wwid, addition->wwid) == 0;
		const bool is_same = has_name && has_wwid;

		has_newline = line[length - 1] == '\n';
		if (!has_name && !has_wwid)
			continue;
		/*
		 * pathd may have added the same line under another mark, as before a change of the
		 * host name. It would become a setting, and prevent a rename, so it is replaced.
		 */
		if (is_same ? old.is_own || !strstr(line, BINDINGS_COMMENT)
			    : !old.is_own && !addition->renamed)
			adds = false;
		else if (pwrite(fileno(file), "#", 1, ftell(file) - length) != 1)
			return false;
	}
	if (adds && feof(file))
		fprintf(file, "%s%s %s %s\n", has_newline ? "" : "\n", addition->name,
			addition->wwid, mark.text);
	return fflush(file) == 0 && !ferror(file);
}

/* The file exists only if multipath-tools has run on this host. multipath takes the same lock. */
static void write_binding(struct pool_job *job)
{
	struct addition *addition = container_of(job, struct addition, job);
	cleanup(fclosep) FILE *file = fopen(addition->path, "r+e");

	if (!file || lockf(fileno(file), F_LOCK, 0) < 0 || !update_lines(file, addition))
		addition->error = errno;
}

static void on_written(struct pool_job *job)
{
	cleanup(freep) struct addition *addition = container_of(job, struct addition, job);

	if (addition->error != 0 && addition->error != ENOENT)
		log_line(LOG_LEVEL_WARNING,
			 "cannot add map %s to %s: %s; the original multipath may rename the map",
			 addition->name, addition->path, strerror(addition->error));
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
	struct addition *addition;
	const bool writes_file = setup->bindings_file &&
				 plane_traits(map->manager)->has_block_devices && !setup->early &&
				 !setup->config->daemon.coexist_with_multipathd;

	if (!writes_file || has_imported_name(record) ||
	    strcmp(record->stored.name, map_dm_wwid(record)) == 0)
		return;
	addition = memory_new(sizeof(*addition));
	addition->job = (struct pool_job){ .run = write_binding,
					   .done = on_written,
					   .queue = POOL_QUEUE_FILES };
	addition->path = setup->bindings_file;
	addition->renamed = map->plan.renamed;
	strcpy(addition->name, record->stored.name);
	map_shown_wwid(record, addition->wwid);
	pool_submit(setup->pool, &addition->job);
}
