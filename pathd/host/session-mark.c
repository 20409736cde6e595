/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "session-mark.h"

#include <glob.h>
#include <limits.h>
#include <stdio.h>

#include "util/text-file.h"

bool session_mark_read(const char *dir, char *text, size_t size)
{
	cleanup(globfree) glob_t hosts = { 0 };
	char path[PATH_MAX];

	snprintf(path, sizeof(path), "%s/device/../iscsi_host/host*/initiatorname", dir);
	return glob(path, 0, NULL, &hosts) == 0 &&
	       text_file_line(AT_FDCWD, hosts.gl_pathv[0], text, size) > 0 &&
	       strncmp(text, "pathd:", 6) == 0;
}
