/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The state database has no product names, and a running daemon locks it. So this reads sysfs. */
#include "excluded-maps.h"

#include <glob.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "base/utf8.h"

constexpr size_t VALUE_SIZE = 160;

static const char *read_value(const char *directory, const char *name, char out[VALUE_SIZE])
{
	cleanup(fclosep) FILE *file = nullptr;
	char path[PATH_MAX];
	size_t length;

	snprintf(path, sizeof(path), "%s/%s", directory, name);
	file = fopen(path, "re");
	if (!file || !fgets(out, VALUE_SIZE, file))
		*out = '\0';
	for (length = strlen(out); length > 0 && strchr(" \n", out[length - 1]);)
		out[--length] = '\0';
	utf8_clean(out);
	return out;
}

static const char *transport_of(const char *disk)
{
	cleanup(freep) char *path = realpath(disk, nullptr);

	if (path && strstr(path, "/session"))
		return "iscsi";
	if (path && strstr(path, "/rport-"))
		return "fc";
	return path && strstr(path, "/end_device-") ? "sas" : "scsi";
}

static void check_map(const struct config *config, const char *map, const char *wwid, FILE *out)
{
	char pattern[PATH_MAX], name[VALUE_SIZE], vendor[VALUE_SIZE], product[VALUE_SIZE];
	const struct config_pattern *found = nullptr;
	glob_t disks = { 0 };

	snprintf(pattern, sizeof(pattern), "%s/slaves/*", map);
	glob(pattern, 0, nullptr, &disks);
	for (size_t i = 0; i < disks.gl_pathc && !found; i++) {
		const char *disk = disks.gl_pathv[i];

		found = config_exclusion(config, read_value(disk, "device/vendor", vendor),
					 read_value(disk, "device/model", product),
					 transport_of(disk), wwid);
	}
	globfree(&disks);
	if (!found)
		return;
	fprintf(out, "pathd: note: `exclude = %s%s%s%s%s` applies to the existing map %s\n",
		strcmp(found->transport, "*") == 0 ? "" : found->transport,
		strcmp(found->transport, "*") == 0 ? "" : ":", found->vendor,
		*found->vendor ? "/" : "", found->product, read_value(map, "dm/name", name));
}

void excluded_maps_print(const struct config *config, FILE *out)
{
	/* Alongside multipathd, the maps with its prefix are meant to be excluded. */
	const char *prefix = config->daemon.coexist_with_multipathd ? "pathd-" : "mpath-";
	glob_t maps = { 0 };

	glob("/sys/block/dm-*", 0, nullptr, &maps);
	for (size_t i = 0; i < maps.gl_pathc; i++) {
		char uuid[VALUE_SIZE];

		if (strncmp(read_value(maps.gl_pathv[i], "dm/uuid", uuid), prefix,
			    strlen(prefix)) == 0)
			check_map(config, maps.gl_pathv[i], uuid + strlen(prefix), out);
	}
	globfree(&maps);
}
