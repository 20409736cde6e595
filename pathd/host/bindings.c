/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "bindings.h"

#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "base/cleanup.h"
#include "base/fnv.h"

#define MARK "# added by pathd"

struct bindings_mark bindings_mark_read(const char *root)
{
	cleanup(fclosep) FILE *file = nullptr;
	struct bindings_mark mark = { MARK };
	char path[PATH_MAX], id[33];

	snprintf(path, sizeof(path), "%s/etc/machine-id", root);
	file = fopen(path, "re");
	if (file && fscanf(file, "%32s", id) == 1)
		snprintf(mark.text, sizeof(mark.text), MARK " on %08" PRIx32,
			 fnv32(FNV32_BASIS, id, strlen(id)));
	return mark;
}

bool binding_parse(const char *line, const struct bindings_mark *mark, struct binding *out)
{
	const char *comment = strstr(line, MARK);

	if (sscanf(line, "%255s %255s", out->name, out->wwid) != 2 || out->name[0] == '#')
		return false;
	/* The lines of 0.5.0 name no host. */
	out->is_own = comment && (!strstr(comment, " on ") ||
				  (strstr(mark->text, " on ") && strstr(comment, mark->text)));
	return true;
}
