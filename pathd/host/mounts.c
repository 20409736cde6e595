/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "mounts.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sysmacros.h>

#include "base/cleanup.h"
#include "util/shortage.h"

struct mounts mounts_open(const char *root)
{
	char path[PATH_MAX];

	snprintf(path, sizeof(path), "%s/proc/self/mountinfo", root);
	return (struct mounts){ .file = SHORTAGE_RETRY(NULL, fopen(path, "re")) };
}

void mounts_close(struct mounts *mounts)
{
	fclosep(&mounts->file);
	free(mounts->line);
}

/* The fields are ID PARENT MAJOR:MINOR ROOT MOUNTPOINT OPTIONS … - TYPE SOURCE OPTIONS. */
static bool parse_line(char *line, struct mount *out)
{
	char *rest = strstr(line, " - ");
	unsigned int upper, lower;
	int point = 0;

	if (!rest || sscanf(line, "%*s %*s %u:%u %*s %n", &upper, &lower, &point) != 2 ||
	    point == 0)
		return false;
	rest += strlen(" - ");
	strsep(&rest, " ");
	line += point;
	out->device = makedev(upper, lower);
	out->source = strsep(&rest, " \n") ?: "";
	out->point = strsep(&line, " ");
	return true;
}

bool mounts_next(struct mounts *mounts, struct mount *out)
{
	while (mounts->file && getline(&mounts->line, &mounts->capacity, mounts->file) > 0)
		if (parse_line(mounts->line, out))
			return true;
	return false;
}
