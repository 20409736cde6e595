/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The wwids file of multipath-tools, which has one "/WWID/" per line. */
#pragma once

#include <string.h>

#define WWIDS_FILE_DIR "/etc/multipath"
#define WWIDS_FILE_NAME "wwids"

/** wwids_text_lists - return whether @text, all or a line of the file or NULL, lists @wwid. */
static inline bool wwids_text_lists(const char *text, const char *wwid)
{
	const size_t length = strlen(wwid);

	for (const char *line = text; line; line = strchr(line, '\n')) {
		line += *line == '\n';
		if (*line == '/' && strncmp(line + 1, wwid, length) == 0 && line[length + 1] == '/')
			return true;
	}
	return false;
}
