/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "read.h"

#include <stdlib.h>

#include "base/cleanup.h"
#include "host/write-cache.h"

/* Another program may load a new table between the read of the table and the read of the status. */
#define TRIES 3

static int read_status(const char *uuid, struct device *out, struct dm_table *table, bool *matches,
		       struct fault *fault)
{
	cleanup(freep) char *text = NULL;
	uint64_t size_sectors;
	const int result = device_target(uuid, false, out, &size_sectors, &text, fault);

	*matches = text && size_sectors == table->size_sectors &&
		   dm_status_apply(table, text, NULL) == 0;
	return result;
}

static int read_table(const char *uuid, struct device *out, struct dm_table **table,
		      struct fault *fault)
{
	cleanup(freep) char *text = NULL;
	uint64_t size_sectors;
	const int result = device_target(uuid, true, out, &size_sectors, &text, fault);

	free(take(*table));
	/* Ignore parse errors: an unreadable table will be replaced by the desired one. */
	if (text)
		dm_table_parse(size_sectors, text, table, NULL);
	if (*table)
		(*table)->discards_flushes = write_cache_discards_flushes(out->device);
	return result;
}

int dm_read(const char *uuid, struct device *out, struct dm_table **table, struct fault *fault)
{
	bool matches = false;
	int result = *table ? read_status(uuid, out, *table, &matches, fault) : 0;

	for (unsigned int tries = 0; tries < TRIES && result == 0 && !matches; tries++) {
		result = read_table(uuid, out, table, fault);
		if (result < 0 || !*table)
			return result;
		result = read_status(uuid, out, *table, &matches, fault);
	}
	if (result == 0 && !out->exists)
		free(take(*table));
	if (*table)
		(*table)->read_only = out->read_only;
	return result;
}
