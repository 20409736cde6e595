/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "transfer-limit.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sysmacros.h>

#include "base/array.h"
#include "util/log.h"
#include "util/text-file.h"

#define PATH_SIZE 64

static void format_path(dev_t device, char path[PATH_SIZE])
{
	snprintf(path, PATH_SIZE, "/sys/dev/block/%u:%u/queue/max_sectors_kb", major(device),
		 minor(device));
}

/* Returns 0 if the device is gone. */
static uint64_t read_limit_kib(dev_t device)
{
	char path[PATH_SIZE], text[24] = "";

	format_path(device, path);
	text_file_read(AT_FDCWD, path, text, sizeof(text));
	return strtoull(text, NULL, 10);
}

static void write_limit(dev_t device, uint64_t kib)
{
	char path[PATH_SIZE], text[24];
	int code;

	format_path(device, path);
	snprintf(text, sizeof(text), "%" PRIu64, kib);
	code = text_file_write(path, text);
	if (code < 0)
		log_line(LOG_LEVEL_WARNING, "cannot set %s to %s: %s", path, text, strerror(-code));
}

void transfer_limit_apply(dev_t disk, dev_t map, uint64_t limit_kib)
{
	const uint64_t disk_kib = read_limit_kib(disk);
	const uint64_t map_kib = map ? read_limit_kib(map) : 0;
	const uint64_t lowered_kib = limit_kib > 0 ? MIN_OF(disk_kib, limit_kib) : disk_kib;
	const uint64_t kib = MAX_OF(lowered_kib, map_kib);

	if (disk_kib == 0 || (map && map_kib == 0))
		return;
	if (kib != disk_kib)
		write_limit(disk, kib);
}
