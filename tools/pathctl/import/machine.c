/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "machine.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/cleanup.h"

#include "plan.h"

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

bool machine_is_map(const char *device)
{
	return strncmp(file_line("%s/dm/uuid", device).text, "mpath-", 6) == 0;
}

char *machine_maps(const char *root)
{
	char *text = NULL;
	size_t size;
	FILE *list = plan_check_alloc(open_memstream(&text, &size));

	fputc('\n', list);
	files_each(map, files_find("%s/sys/block/dm-*", root))
		if (machine_is_map(map))
			fprintf(list, "%s %s\n", block_map_wwid(map).text,
				file_line("%s/dm/name", map).text);
	fclose(list);
	return plan_check_alloc(text);
}

bool machine_has_map(const char *maps, const char *wwid)
{
	cleanup(freep) char *line = plan_format("\n%s ", wwid);

	return strstr(maps, line);
}

char *machine_wwid(const char *disk)
{
	const struct file_text line = file_line("%s/device/wwid", disk);
	const char *identity = line.text;

	if (strncmp(identity, "naa.", 4) != 0 && strncmp(identity, "eui.", 4) != 0)
		return NULL;
	return plan_format("%c%s", identity[0] == 'n' ? '3' : '2', identity + 4);
}
