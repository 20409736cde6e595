/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The state database has no product names, and a running daemon locks it. So this reads sysfs. */
#include "excluded-maps.h"

#include <string.h>

#include "base/utf8.h"
#include "host/block-stack.h"

static const struct config_pattern *find_exclusion(const struct config *config, const char *map,
						   const char *wwid)
{
	files_each(disk, files_find("%s/slaves/*", map)) {
		struct file_text vendor = disk_inquiry(disk, "vendor");
		struct file_text product = disk_inquiry(disk, "model");
		const struct config_pattern *found;

		utf8_clean(vendor.text);
		utf8_clean(product.text);
		found = config_exclusion(config, vendor.text, product.text, disk_transport(disk),
					 wwid);
		if (found)
			return found;
	}
	return nullptr;
}

static void check_map(const struct config *config, const char *map, const char *wwid, FILE *out)
{
	const struct config_pattern *found = find_exclusion(config, map, wwid);
	struct file_text name = file_line("%s/dm/name", map);

	utf8_clean(name.text);
	if (!found)
		return;
	fprintf(out, "pathd: note: `exclude = %s%s%s%s%s` applies to the existing map %s\n",
		strcmp(found->transport, "*") == 0 ? "" : found->transport,
		strcmp(found->transport, "*") == 0 ? "" : ":", found->vendor,
		*found->vendor ? "/" : "", found->product, name.text);
}

void excluded_maps_print(const struct config *config, FILE *out)
{
	/* Alongside multipathd, the maps with its prefix are meant to be excluded. */
	const char *prefix = config->daemon.coexist_with_multipathd ? "pathd-" : "mpath-";

	files_each(map, files_find("/sys/block/dm-*"))
		if (strncmp(file_line("%s/dm/uuid", map).text, prefix, strlen(prefix)) == 0)
			check_map(config, map, block_map_wwid(map).text, out);
}
