/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "adapter-flash.h"

#include <glob.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

#include "util/text-file.h"

#define FLASH "%s/sys/bus/iscsi_flashnode/devices/flashnode_"

/* If a driver has no value for an attribute, it fails the read or prints a null pointer. */
static bool read_value(const char *directory, const char *attribute, char *out, size_t size)
{
	char path[PATH_MAX + 32];

	snprintf(path, sizeof(path), "%s/%s", directory, attribute);
	text_file_line(AT_FDCWD, path, out, size);
	if (strcmp(out, "(null)") == 0 || strcmp(out, "<NULL>") == 0)
		out[0] = '\0';
	return out[0] != '\0';
}

static bool read_entry(const char *root, const char *session, struct flash_target *out)
{
	struct iscsi_address *address = &out->address;
	char connection[PATH_MAX], text[32];

	if (sscanf(strrchr(session, '-'), "-%" SCNu32 ":%" SCNu32, &out->host, &out->entry) != 2 ||
	    !read_value(session, "targetname", out->name, sizeof(out->name)))
		return false;
	address->has_tag = read_value(session, "tpgt", text, sizeof(text)) && text[0] != '-';
	address->tag = address->has_tag ? (uint16_t)strtoul(text, NULL, 10) : 0;
	snprintf(connection, sizeof(connection), FLASH "conn-%" PRIu32 ":%" PRIu32 ":0", root,
		 out->host, out->entry);
	read_value(connection, "port", text, sizeof(text));
	address->port = (uint16_t)strtoul(text, NULL, 10);
	if (address->port != 0)
		read_value(connection, "ipaddress", address->host, sizeof(address->host));
	return true;
}

void flash_visit_targets(const char *root,
			 void (*visit)(void *owner, const struct flash_target *target), void *owner)
{
	char pattern[PATH_MAX];
	glob_t found = { 0 };

	snprintf(pattern, sizeof(pattern), FLASH "sess-*", root);
	glob(pattern, 0, NULL, &found);
	for (size_t i = 0; i < found.gl_pathc; i++) {
		struct flash_target target = { 0 };

		if (read_entry(root, found.gl_pathv[i], &target))
			visit(owner, &target);
	}
	globfree(&found);
}
