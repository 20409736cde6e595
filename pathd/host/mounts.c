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

struct mounts mounts_open_host(void)
{
	FILE *file = SHORTAGE_RETRY(NULL, fopen("/proc/1/mountinfo", "re"));

	return file ? (struct mounts){ .file = file } : mounts_open("");
}

void mounts_close(struct mounts *mounts)
{
	fclosep(&mounts->file);
	free(mounts->line);
}

/* The kernel puts user_id= into the options of each FUSE mount, before any text of the user. */
static bool is_user_mount(const char *type, const char *options)
{
	const char *user = options ? strstr(options, ",user_id=") : NULL;

	return strncmp(type, "fuse", 4) == 0 && user && user[strlen(",user_id=")] != '0';
}

/* The fields are ID PARENT MAJOR:MINOR ROOT MOUNTPOINT OPTIONS … - TYPE SOURCE OPTIONS. */
static bool parse_line(char *line, struct mount *out)
{
	char *rest = strstr(line, " - ");
	unsigned int upper, lower;
	const char *type;
	int point = 0;

	if (!rest || sscanf(line, "%*s %*s %u:%u %*s %n", &upper, &lower, &point) != 2 ||
	    point == 0)
		return false;
	rest += strlen(" - ");
	type = strsep(&rest, " ");
	line += point;
	out->device = makedev(upper, lower);
	out->source = strsep(&rest, " \n") ?: "";
	if (is_user_mount(type, rest))
		out->source = "";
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

const char *mount_point_decode(const struct mount *mount, char out[PATH_MAX])
{
	size_t length = 0;

	for (const char *in = mount->point; *in && length < PATH_MAX - 1; length++)
		if (*in == '\\' && strspn(in + 1, "01234567") >= 3) {
			out[length] = (char)((in[1] - '0') << 6 | (in[2] - '0') << 3 |
					     (in[3] - '0'));
			in += 4;
		} else {
			out[length] = *in++;
		}
	out[length] = '\0';
	return out;
}
