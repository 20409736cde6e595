/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "block-stats.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/sysmacros.h>

#include "base/array.h"
#include "util/memory.h"
#include "util/shortage.h"
#include "util/text-file.h"

#define LINE_SIZE 512 /* a name and 19 numbers */

/*
 * The fields are I/Os, merges, sectors and ms for reads, the same for writes, I/Os in flight, two
 * times, and the number of discards.
 */
static struct block_stats parse(char *text)
{
	uint64_t fields[12];

	for (size_t i = 0; i < ARRAY_SIZE(fields); i++)
		fields[i] = strtoull(text, &text, 10);
	return (struct block_stats){
		.reads = fields[0],
		.sectors_read = fields[2],
		.read_ms = fields[3],
		.writes = fields[4],
		.sectors_written = fields[6],
		.write_ms = fields[7],
		.inflight = (uint32_t)fields[8],
		.queue_ms = fields[10],
		.others = fields[11],
	};
}

struct block_stats_file {
	dev_t device;
	int fd; /* -1: not open */
};

/* Descriptors get the lowest free number. Leave most of them to sessions and commands. */
static bool may_keep(int fd)
{
	struct rlimit limit;

	return !(shortages() & SHORTAGE_DESCRIPTORS) && getrlimit(RLIMIT_NOFILE, &limit) == 0 &&
	       (rlim_t)fd < limit.rlim_cur / 4;
}

static void read_file(struct block_stats_file *file, dev_t device, struct block_stats *out)
{
	char text[LINE_SIZE];
	ssize_t length = -1;

	/* If another device has reused the number, the old descriptor fails with ENODEV. */
	if (file->fd >= 0 && file->device == device)
		length = pread(file->fd, text, sizeof(text) - 1, 0);
	if (length < 0) {
		closep(&file->fd);
		snprintf(text, sizeof(text), "/sys/dev/block/%u:%u/stat", major(device),
			 minor(device));
		*file = (struct block_stats_file){
			device, SHORTAGE_RETRY(-1, open(text, O_RDONLY | O_CLOEXEC))
		};
		length = file->fd < 0 ? 0 : pread(file->fd, text, sizeof(text) - 1, 0);
		if (!may_keep(file->fd)) {
			closep(&file->fd);
			file->fd = -1;
		}
	}
	text[MAX_OF(length, 0)] = '\0';
	*out = parse(text);
}

void block_stats_read(dev_t device, struct block_stats *out)
{
	struct block_stats_file file = { .fd = -1 };

	read_file(&file, device, out);
	closep(&file.fd);
}

void block_stats_reread(struct block_stats_files *files, size_t index, dev_t device,
			struct block_stats *out)
{
	if (index >= files->count) {
		struct block_stats_file *all = memory_resize(files->all, index + 1, sizeof(*all));

		files->all = all;
		while (files->count <= index)
			all[files->count++] = (struct block_stats_file){ .fd = -1 };
	}
	read_file(&files->all[index], device, out);
}

void block_stats_files_truncate(struct block_stats_files *files, size_t count)
{
	while (files->count > count)
		closep(&files->all[--files->count].fd);
	if (count == 0)
		free(take(files->all));
}

/* A line of /proc/diskstats has the major and minor number and the name before the fields. */
static struct block_stats_row parse_row(char *text)
{
	const unsigned int major_number = (unsigned int)strtoul(text, &text, 10);
	const unsigned int minor_number = (unsigned int)strtoul(text, &text, 10);

	text += strspn(text, " ");
	return (struct block_stats_row){ makedev(major_number, minor_number),
					 parse(text + strcspn(text, " ")) };
}

struct block_stats_row *block_stats_read_all(size_t *count)
{
	char buffer[BUFSIZ]; /* stdio would read this file in pieces of 1 KiB */
	FILE *file = SHORTAGE_RETRY(NULL, fopen("/proc/diskstats", "re"));
	struct block_stats_row *rows = NULL;
	size_t capacity = 0;
	char line[LINE_SIZE];

	*count = 0;
	if (!file)
		return NULL;
	setvbuf(file, buffer, _IOFBF, sizeof(buffer));
	while (fgets(line, sizeof(line), file)) {
		if (*count == capacity) {
			struct block_stats_row *more;

			capacity = capacity * 2 + 64;
			more = memory_resize(rows, capacity, sizeof(*rows));
			rows = more;
		}
		rows[(*count)++] = parse_row(line);
	}
	fclose(file);
	return rows;
}

uint32_t block_stats_scsi_errors(dev_t device)
{
	char path[64], text[32];

	snprintf(path, sizeof(path), "/sys/dev/block/%u:%u/device/ioerr_cnt", major(device),
		 minor(device));
	if (text_file_line(AT_FDCWD, path, text, sizeof(text)) < 0)
		return 0;
	return (uint32_t)strtoul(text, NULL, 16);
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
