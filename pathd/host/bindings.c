/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "bindings.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/fnv.h"
#include "files.h"

/* Clones often keep the machine ID, but get their own host name. */
struct bindings_mark bindings_mark_read(const char *root)
{
	const struct file_text id = file_line("%s/etc/machine-id", root);
	const struct file_text name = file_line("%s/etc/hostname", root);
	const uint32_t of_id = fnv32(FNV32_BASIS, id.text, strlen(id.text));
	struct bindings_mark mark;

	snprintf(mark.text, sizeof(mark.text), BINDINGS_COMMENT " on %08" PRIx32,
		 fnv32(of_id, name.text, strlen(name.text)));
	return mark;
}

bool binding_parse(const char *line, const struct bindings_mark *mark, struct binding *out)
{
	if (sscanf(line, "%255s %255s", out->name, out->wwid) != 2 || out->name[0] == '#')
		return false;
	out->is_own = strstr(line, mark->text);
	return true;
}
