/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "kernel-log.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/array.h"

#define DEVICE "%31[a-z0-9-]"

/* Every pattern starts at the beginning, because other messages quote text that any user can choose. */
static bool skip(const char **text, const char *prefix)
{
	if (strncmp(*text, prefix, strlen(prefix)) != 0)
		return false;
	*text += strlen(prefix);
	return true;
}

static int error_of(const char *name)
{
	static const struct {
		const char *name;
		int error;
	} rows[] = {
		{ "critical space allocation error", ENOSPC },
		{ "critical nexus error", EBADE },
		{ "reservation conflict error", EBADE }, /* its name in newer kernels */
		{ "critical medium error", ENODATA },
		{ "critical target error", EREMOTEIO },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		if (strcmp(name, rows[i].name) == 0)
			return rows[i].error;
	return EIO;
}

static enum kernel_log_kind parse_request(const char *text, struct kernel_log_error *out)
{
	char name[48], operation[16];

	skip(&text, "blk_update_request: "); /* older kernels */
	if (sscanf(text, "%47[a-zIO/ ], dev " DEVICE ", sector %*[0-9] op %*[0-9a-fx]:(%15[A-Z_]",
		   name, out->device, operation) != 3)
		return KERNEL_LOG_OTHER;
	out->error = error_of(name);
	if (strcmp(operation, "READ") == 0)
		return KERNEL_LOG_READ;
	return strcmp(operation, "WRITE") == 0 || strcmp(operation, "FLUSH") == 0
		       ? KERNEL_LOG_WRITE
		       : KERNEL_LOG_OPTIONAL;
}

static bool parse_file_system(const char *text, char device[32])
{
	static const struct {
		const char *before, *after; /* the device and its closing parenthesis */
	} rows[] = {
		{ "EXT4-fs (", "Remounting filesystem read-only" },
		{ "XFS (", "log I/O error" },
		{ "XFS (", "Log I/O Error" },
		{ "XFS (", "Metadata I/O Error" },
		{ "XFS (", "I/O Error Detected" },
		{ "BTRFS info (device ", "forced readonly" },
	};
	const char *end = strpbrk(text,
				  ")["); /* a message about a process has its PID in brackets */

	/* jbd2 appends the inode number of the journal. */
	if (sscanf(text, "Aborting journal on device " DEVICE, device) == 1 &&
	    strchr(device, '-')) {
		*strrchr(device, '-') = '\0';
		return true;
	}
	if (!end || !skip(&end, "): "))
		return false;
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		const char *name = text;

		if (skip(&name, rows[i].before) && skip(&end, rows[i].after))
			return sscanf(name, DEVICE, device) == 1;
	}
	return false;
}

enum kernel_log_kind kernel_log_parse(const char *record, struct kernel_log_error *out)
{
	const char *text = strchr(record, ';');

	/* The first field is 8 * facility + level. A write to /dev/kmsg cannot use facility 0. */
	if (!text || record[0] < '0' || record[0] > '7' || record[1] != ',')
		return KERNEL_LOG_OTHER;
	*out = (struct kernel_log_error){ 0 };
	return parse_file_system(text + 1, out->device) ? KERNEL_LOG_FILE_SYSTEM
							: parse_request(text + 1, out);
}
