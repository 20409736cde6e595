/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "machine.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/cleanup.h"

#include "plan.h"

char *machine_line(const char *format, ...)
{
	cleanup(freep) char *path = NULL;
	cleanup(fclosep) FILE *file = NULL;
	char *line = NULL;
	va_list arguments;
	size_t size = 0;

	va_start(arguments, format);
	path = plan_format_list(format, arguments);
	va_end(arguments);
	file = fopen(path, "re");
	if (!file || getline(&line, &size, file) < 0) {
		free(line);
		return plan_format("%s", "");
	}
	line[strcspn(line, "\r\n")] = '\0';
	return line;
}

char *machine_read_all(FILE *file)
{
	char *text = NULL;
	size_t size = 0;

	if (!file || getdelim(&text, &size, '\0', file) < 0)
		free(take(text));
	return text;
}

char *machine_text(const char *root, const char *name)
{
	cleanup(freep) char *path = plan_format("%s%s", root, name);
	cleanup(fclosep) FILE *file = fopen(path, "re");

	return machine_read_all(file);
}

glob_t machine_find(const char *format, ...)
{
	cleanup(freep) char *pattern = NULL;
	glob_t found = { 0 };
	va_list arguments;

	va_start(arguments, format);
	pattern = plan_format_list(format, arguments);
	va_end(arguments);
	if (glob(pattern, 0, NULL, &found) != 0) {
		globfree(&found);
		found = (glob_t){ 0 };
	}
	return found;
}

bool machine_is_map(const char *device)
{
	cleanup(freep) char *uuid = machine_line("%s/dm/uuid", device);

	return strncmp(uuid, "mpath-", 6) == 0;
}

char *machine_maps(const char *root)
{
	glob_t maps = machine_find("%s/sys/block/dm-*", root);
	char *text = plan_format("\n");

	for (size_t i = 0; i < maps.gl_pathc; i++) {
		cleanup(freep) char *uuid = machine_line("%s/dm/uuid", maps.gl_pathv[i]);
		cleanup(freep) char *name = machine_line("%s/dm/name", maps.gl_pathv[i]);
		cleanup(freep) char *before = NULL;

		if (strncmp(uuid, "mpath-", 6) != 0)
			continue;
		before = text;
		text = plan_format("%s%s %s\n", before, uuid + 6, name);
	}
	globfree(&maps);
	return text;
}

bool machine_has_map(const char *maps, const char *wwid)
{
	cleanup(freep) char *line = plan_format("\n%s ", wwid);

	return strstr(maps, line);
}

bool machine_is_iscsi(const char *disk)
{
	cleanup(freep) char *real = realpath(disk, NULL);

	return real && strstr(real, "/session");
}

char *machine_inquiry(const char *disk, const char *field)
{
	char *text = machine_line("%s/device/%s", disk, field);

	for (size_t length = strlen(text); length > 0 && text[length - 1] == ' '; length--)
		text[length - 1] = '\0';
	return text;
}

char *machine_wwid(const char *disk)
{
	cleanup(freep) char *identity = machine_line("%s/device/wwid", disk);

	if (strncmp(identity, "naa.", 4) != 0 && strncmp(identity, "eui.", 4) != 0)
		return NULL;
	return plan_format("%c%s", identity[0] == 'n' ? '3' : '2', identity + 4);
}
