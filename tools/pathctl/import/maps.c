/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Converts the map names and map options of multipath-tools to sections of pathd.conf. */
#include <errno.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/cleanup.h"

#include "pathd/plane.h"

#include "blacklist.h"
#include "import.h"
#include "machine.h"
#include "map-options.h"
#include "multipath-conf.h"
#include "plain-disks.h"
#include "plan.h"

#define SECTION_MAX_BYTES 47 /* bytes between the brackets of [device …] */

static void name_map(struct plan *plan, const char *what, const char *wwid, const char *name)
{
	cleanup(freep) char *section = import_map_section(wwid);
	struct fault fault = { 0 };

	if (!section || !plane_name_is_valid(name))
		plan_report(plan, PLAN_NOT_IMPORTED, what,
			    "a map name may contain only letters, digits and . _ -");
	else if (plan_uses(plan, "name", name, section))
		plan_report(plan, PLAN_NOT_IMPORTED, what, "another map has this name");
	else if (plan_set(plan, section, "name", name, &fault) == 0)
		plan_report(plan, PLAN_IMPORTED, what, "[%s] name = %s", section, name);
	else if (fault.code == -EEXIST)
		plan_report(plan, PLAN_NOT_NEEDED, what, "the map has an alias");
	else
		plan_report(plan, PLAN_NOT_IMPORTED, what, "%s", fault.text);
}

/* ---- multipath.conf ---- */

/* Imports one `multipath { wwid … }` block. */
static void import_single_map(struct plan *plan, const struct conf *conf, unsigned int block)
{
	const struct conf_entry *wwid = conf_get(conf, "multipaths", block, "wwid");
	const struct conf_entry *alias = conf_get(conf, "multipaths", block, "alias");
	cleanup(freep) char *section = wwid ? import_map_section(wwid->value) : NULL;

	if (wwid && alias) {
		cleanup(freep) char *what = plan_format("alias %s (%s:%u)", alias->value,
							alias->file, alias->line);

		name_map(plan, what, wwid->value, alias->value);
	}
	if (section)
		import_map_options(plan, conf, "multipaths", block, section, true);
}

/* Imports one `device { vendor … product … }` block. */
static void import_device(struct plan *plan, const struct conf *conf, unsigned int block)
{
	const struct conf_entry *vendor = conf_get(conf, "devices", block, "vendor");
	const struct conf_entry *product = conf_get(conf, "devices", block, "product");
	const struct conf_entry *shown = vendor ? vendor : product;
	cleanup(freep) char *pattern = import_device_pattern(vendor, product);
	cleanup(freep) char *section = plan_format("device \"%s\"", pattern ? pattern : "");

	if (!shown)
		return;
	if (pattern && strlen(section) <= SECTION_MAX_BYTES) {
		import_map_options(plan, conf, "devices", block, section, false);
	} else {
		cleanup(freep) char *what =
			plan_format("device %s/%s (%s:%u)", vendor ? vendor->value : "",
				    product ? product->value : "", shown->file, shown->line);

		plan_report(plan, PLAN_NOT_IMPORTED, what,
			    "regular expressions are not supported; add a [device "
			    "\"VENDOR/PRODUCT\"] section manually");
	}
}

/*
 * Overrides take precedence over defaults and devices, so they are imported first. pathd prefers
 * [device] to [map], which import_map_options() accounts for.
 */
static void import_conf(struct plan *plan, const struct conf *conf)
{
	static const char *const sections[] = { "overrides", "defaults" };

	for (size_t i = 0; i < 2; i++)
		import_map_options(plan, conf, sections[i], 0, "map", false);
	for (unsigned int block = 1; block <= conf->blocks; block++) {
		import_device(plan, conf, block);
		import_single_map(plan, conf, block);
	}
}

/* ---- names ---- */

static const char *value_of(const struct conf *conf, const char *key, const char *otherwise)
{
	const struct conf_entry *over = conf_get(conf, "overrides", 0, key);
	const struct conf_entry *entry = over ? over : conf_get(conf, "defaults", 0, key);

	return entry ? entry->value : otherwise;
}

static bool is_yes(const char *value)
{
	return strcmp(value, "yes") == 0 || strcmp(value, "1") == 0;
}

/* Returns true if user_friendly_names is enabled in any section or block. */
static bool has_friendly_names(const struct conf *conf)
{
	for (size_t i = 0; i < conf->count; i++)
		if (strcmp(conf->entries[i].key, "user_friendly_names") == 0 &&
		    is_yes(conf->entries[i].value))
			return true;
	return false;
}

/*
 * A line remains in the bindings file even if its map now has a different name. @running is the
 * result of machine_maps().
 */
static bool is_stale(const struct conf *conf, const char *running, const char *name,
		     const char *wwid)
{
	cleanup(freep) char *same = plan_format("\n%s %s\n", wwid, name);

	return machine_has_map(running, wwid) ? !strstr(running, same) : !has_friendly_names(conf);
}

/* Each line of the bindings file is `ALIAS WWID`. */
static void import_bindings(struct plan *plan, const struct conf *conf, const char *root)
{
	const char *from = value_of(conf, "bindings_file", "/etc/multipath/bindings");
	cleanup(freep) char *path = plan_format("%s%s", root, from);
	cleanup(freep) char *running = machine_maps(root);
	cleanup(fclosep) FILE *file = fopen(path, "re");
	char line[600], name[256], wwid[256];

	while (file && fgets(line, sizeof(line), file)) {
		cleanup(freep) char *what = plan_format("%s: %.*s", from, (int)strcspn(line, "\n"),
							line);

		if (sscanf(line, "%255s %255s", name, wwid) != 2 || name[0] == '#')
			continue;
		if (is_stale(conf, running, name, wwid))
			plan_report(plan, PLAN_NOT_NEEDED, what, "the map has another name");
		else
			name_map(plan, what, wwid, name);
	}
}

/* The prefix applies only to new maps. Existing maps keep their names. */
static void import_names(struct plan *plan, const struct conf *conf, const char *root)
{
	const bool friendly = is_yes(value_of(conf, "user_friendly_names", "no"));
	const char *prefix = friendly ? value_of(conf, "alias_prefix", "mpath") : "";
	const char *what = friendly ? "user_friendly_names yes" : "user_friendly_names no";
	cleanup(freep) char *known = plan_format("%s/etc/multipath/wwids", root);

	if (conf->count == 0 && access(known, F_OK) < 0)
		return;
	plan_set(plan, "map", "name-prefix", prefix, NULL);
	plan_report(plan, PLAN_IMPORTED, what, "[map] name-prefix = %s", prefix);
	import_bindings(plan, conf, root);
}

/* ---- maps of other transports ---- */

/* Returns why pathd creates no map for @disk, a sysfs path, or NULL if it does create one. */
static const char *unsupported_reason(const char *disk)
{
	cleanup(freep) char *real = realpath(disk, NULL);
	const char *device = real ? strstr(real, "/devices/") : NULL;

	if (strncmp(strrchr(disk, '/'), "/sd", 3) != 0)
		return "pathd supports only SCSI disks: keep multipathd, and set "
		       "coexist-with-multipathd = yes";
	if (device && (strstr(device, "/ata") || strstr(device, "/usb")))
		return "pathd ignores ATA and USB disks: use the disk directly, blacklist it, and "
		       "remove the map with `multipath -f`";
	return NULL;
}

/* multipathd sets these timeouts from its built-in defaults even if they are not configured. */
static void report_fc_timeouts(struct plan *plan, const char *disk)
{
	cleanup(freep) char *real = realpath(disk, NULL);

	if (real && strstr(real, "/rport-"))
		plan_report(plan, PLAN_NOT_IMPORTED,
			    "fast_io_fail_tmo and dev_loss_tmo of Fibre Channel",
			    "pathd does not set them, so the driver's defaults apply from the "
			    "next boot; to change them, use a udev rule for fc_remote_ports");
}

/* @map is the map's sysfs path. */
static void import_transport(struct plan *plan, const char *map)
{
	cleanup(freep) char *name = machine_line("%s/dm/name", map);
	cleanup(freep) char *what = plan_format("non-iSCSI map %s", name);
	glob_t disks = machine_find("%s/slaves/*", map);

	for (size_t i = 0; i < disks.gl_pathc; i++) {
		const char *disk = disks.gl_pathv[i];
		const char *reason = unsupported_reason(disk);

		if (machine_is_iscsi(disk))
			continue;
		if (reason) {
			plan->lacks_map = true;
			plan_report(plan, PLAN_NOT_IMPORTED, what, "%s", reason);
			continue;
		}
		plan_set(plan, "claim", "transports", "auto", NULL);
		plan_report(plan, PLAN_IMPORTED, what, "[claim] transports = auto");
		report_fc_timeouts(plan, disk);
	}
	globfree(&disks);
}

/* Non-iSCSI maps would be unmanaged once multipathd is stopped. */
static void import_transports(struct plan *plan, const char *root)
{
	glob_t maps = machine_find("%s/sys/block/dm-*", root);

	for (size_t i = 0; i < maps.gl_pathc; i++)
		if (machine_is_map(maps.gl_pathv[i]))
			import_transport(plan, maps.gl_pathv[i]);
	globfree(&maps);
}

void import_maps(struct plan *plan, const char *root)
{
	cleanup(conf_free) struct conf conf = { 0 };
	struct fault fault = { 0 };

	if (conf_read(root, &conf, &fault) < 0)
		plan_report(plan, PLAN_NOT_IMPORTED, "multipath.conf", "%s", fault.text);
	import_conf(plan, &conf);
	import_blacklist(plan, &conf, root);
	import_names(plan, &conf, root);
	import_transports(plan, root);
	import_plain_disks(plan, root);
	import_find_multipaths(plan, &conf, root);
}
