/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "read.h"

#include <errno.h>
#include <stdlib.h>

#include "base/cleanup.h"

/* Another program may load a new table between the read of the table and the read of the status. */
#define TRIES 3

struct reader {
	int control_fd;
	const char *uuid;
	struct device *device;
	struct dm_control_target *target;
	struct fault *fault;
};

static int read_status(struct reader *reader, struct dm_table *table, bool *matches)
{
	struct dm_control_target *target = reader->target;
	const int result = dm_control_target(reader->control_fd, reader->uuid, false,
					     reader->device, target, reader->fault);

	*matches = result == 0 && target->is_multipath &&
		   target->size_sectors == table->size_sectors &&
		   dm_status_apply(table, target->text, NULL) == 0;
	return result;
}

static int read_table(struct reader *reader, struct dm_table **table)
{
	struct dm_control_target *target = reader->target;
	const int result = dm_control_target(reader->control_fd, reader->uuid, true, reader->device,
					     target, reader->fault);

	free(take(*table));
	/* Ignore parse errors: an unreadable table will be replaced by the desired one. */
	if (result == 0 && target->is_multipath)
		dm_table_parse(target->size_sectors, target->text, table, NULL);
	return result;
}

static int read_both(struct reader *reader, struct dm_table **table)
{
	bool matches = false;
	int result = 0;

	if (*table)
		result = read_status(reader, *table, &matches);
	for (unsigned int tries = 0; tries < TRIES && result == 0 && !matches; tries++) {
		result = read_table(reader, table);
		if (result < 0 || !*table)
			return result;
		result = read_status(reader, *table, &matches);
	}
	if (*table)
		(*table)->read_only = reader->device->read_only;
	return result;
}

int dm_read(int control_fd, const char *uuid, struct device *out, struct dm_table **table,
	    struct fault *fault)
{
	cleanup(freep) struct dm_control_target *target = malloc(sizeof(*target));
	struct reader reader = {
		.control_fd = control_fd,
		.uuid = uuid,
		.device = out,
		.target = target,
		.fault = fault,
	};
	int result;

	if (!target)
		return fault_set(fault, -ENOMEM,
				 "cannot read a device-mapper table: out of memory");
	result = read_both(&reader, table);
	if (result == 0 && !out->exists)
		free(take(*table));
	return result;
}
