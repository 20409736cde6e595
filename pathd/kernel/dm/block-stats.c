/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "block-stats.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/sysmacros.h>

#include "util/text-file.h"

/*
 * The file lists I/Os, merges, sectors and ms for reads, the same for writes, then I/Os in flight.
 */
void block_stats_read(dev_t device, struct block_stats *out)
{
	char path[64];
	FILE *file;

	*out = (struct block_stats){ 0 };
	snprintf(path, sizeof(path), "/sys/dev/block/%u:%u/stat", major(device), minor(device));
	file = fopen(path, "re");
	if (!file)
		return;
	if (fscanf(file,
		   "%" SCNu64 " %*u %" SCNu64 " %" SCNu64 " %" SCNu64 " %*u %" SCNu64 " %" SCNu64
		   " %" SCNu32 " %*u %*u %" SCNu64,
		   &out->reads, &out->sectors_read, &out->read_ms, &out->writes,
		   &out->sectors_written, &out->write_ms, &out->inflight, &out->others) < 7)
		*out = (struct block_stats){ 0 };
	fclose(file);
}

uint32_t block_stats_writes_inflight(dev_t device)
{
	char path[64], text[64];
	uint32_t writes;

	snprintf(path, sizeof(path), "/sys/dev/block/%u:%u/inflight", major(device), minor(device));
	if (text_file_line(AT_FDCWD, path, text, sizeof(text)) < 0 ||
	    sscanf(text, "%*u %" SCNu32, &writes) != 1)
		return 0;
	return writes;
}
