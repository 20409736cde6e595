/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "session-mark.h"

#include <glob.h>
#include <limits.h>
#include <stdio.h>

#include "util/text-file.h"

static bool read_mark(const char *path, char *text, size_t size)
{
	return text_file_line(AT_FDCWD, path, text, size) > 0 && strncmp(text, "pathd:", 6) == 0;
}

bool session_mark_read(const char *dir, char *text, size_t size)
{
	cleanup(globfree) glob_t hosts = { 0 };
	char path[PATH_MAX];

	snprintf(path, sizeof(path), "%s/device/../iscsi_host/host*/initiatorname", dir);
	if (glob(path, 0, NULL, &hosts) == 0 && read_mark(hosts.gl_pathv[0], text, size))
		return true;
	snprintf(path, sizeof(path), "%s/ifacename", dir); /* version 0.2.0 */
	return read_mark(path, text, size);
}
