/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "reconvert.h"

#include <json-c/json.h>
#include <string.h>

#include "base/cleanup.h"

#include "decisions.h"
#include "import.h"
#include "lib/json.h"
#include "machine.h"
#include "write.h"

struct host {
	struct plan earlier; /* the settings in IMPORT_FILE */
	struct plan own;     /* the settings in the administrator's files */
	struct json_object *maps;
};

static bool starts_with(const char *text, const char *prefix)
{
	return strncmp(text, prefix, strlen(prefix)) == 0;
}

static bool is_from_multipath_conf(const struct plan_setting *setting)
{
	return starts_with(setting->section, "map") || starts_with(setting->section, "device ") ||
	       strcmp(setting->section, "claim") == 0 || strcmp(setting->key, "reconnect-max") == 0;
}

/* ---- pathd's own files ---- */

/* The more specific section takes precedence, whichever file has it. */
static bool overrides(const struct plan_setting *setting, const struct plan_setting *own)
{
	const bool same_section = strcmp(setting->section, own->section) == 0;

	if (starts_with(own->section, "map ")) /* only one file may have such a section */
		return same_section;
	if (strcmp(setting->key, "exclude") == 0 || strcmp(setting->key, "except") == 0 ||
	    !*own->key)
		return false;
	if (strcmp(setting->key, own->key) != 0 &&
	    !(starts_with(setting->key, "no-path") && starts_with(own->key, "no-path")))
		return false;
	return same_section ||
	       (is_from_multipath_conf(own) && strcmp(setting->section, "map") != 0);
}

static bool conflicts_with_own(const struct plan *own, const struct plan_setting *setting)
{
	for (size_t i = 0; i < own->setting_count; i++)
		if (overrides(setting, &own->settings[i]))
			return true;
	return strcmp(setting->key, "name") == 0 &&
	       plan_uses(own, "name", setting->value, setting->section);
}

/* ---- the daemon's maps ---- */

static bool is_open(struct json_object *map)
{
	return number_of(member_of(map, "stats"), "clients") > 0;
}

static char *format_closed_maps(struct json_object *maps)
{
	char *text = plan_format(" ");

	for (size_t i = 0; i < length_of(maps, "maps"); i++) {
		struct json_object *map = element_of(maps, "maps", i);
		cleanup(freep) char *before = is_open(map) ? NULL : text;

		if (before)
			text = plan_format("%s%s ", before, text_of(map, "wwid"));
	}
	return text;
}

/* Returns the map that a [map WWID] @section applies to, or NULL. */
static struct json_object *find_map(struct json_object *maps, const char *section)
{
	for (size_t i = 0; i < length_of(maps, "maps") && starts_with(section, "map "); i++) {
		struct json_object *map = element_of(maps, "maps", i);

		if (strcasecmp(text_of(map, "wwid"), section + strlen("map ")) == 0)
			return map;
	}
	return NULL;
}

static bool is_set_by_command(struct json_object *map, const struct plan_setting *setting)
{
	for (size_t i = 0; i < length_of(map, "set_by_command"); i++)
		if (starts_with(setting->key,
				json_object_get_string(element_of(map, "set_by_command", i))))
			return true;
	return false;
}

/* The daemon itself refuses to remove an open map, so an exclusion that it already has can stay. */
static bool removes_or_renames(const struct host *host, struct json_object *map,
			       const struct plan_setting *setting)
{
	if (strcmp(setting->key, "name") == 0)
		return strcmp(setting->value, text_of(map, "name")) != 0;
	return strcmp(setting->key, "use") == 0 &&
	       !plan_has(&host->earlier, setting->section, setting->key, setting->value);
}

/* ---- the conversion ---- */

static void skip(struct plan *out, const struct plan_setting *setting, const char *why)
{
	cleanup(freep) char *what = plan_format("[%s] %s = %s", setting->section, setting->key,
						setting->value);

	plan_report(out, PLAN_NOT_IMPORTED, what, "%s", why);
}

static void add_setting(struct plan *out, const struct host *host,
			const struct plan_setting *setting)
{
	struct json_object *map = find_map(host->maps, setting->section);
	const char *earlier = plan_get(&host->earlier, setting->section, setting->key);

	if (is_open(map) && removes_or_renames(host, map, setting)) {
		out->waits_for_close = true;
		skip(out, setting, "the map is in use; stop its users and repeat the command");
	} else if (plan_has(&host->earlier, setting->section, setting->key, setting->value)) {
		plan_add(out, setting->section, setting->key, setting->value, NULL);
	} else if (is_set_by_command(map, setting)) {
		skip(out, setting,
		     "a pathctl command has set this option for the map; change it with pathctl");
	} else if (conflicts_with_own(&host->own, setting)) {
		skip(out, setting,
		     "pathd.conf or a file in conf.d has its own value; change it there");
		/* A skipped line must not shorten a timer. A map keeps its name without a line. */
		if (earlier && strcmp(setting->key, "name") != 0)
			plan_add(out, setting->section, setting->key, earlier, NULL);
	} else {
		plan_add(out, setting->section, setting->key, setting->value, NULL);
	}
}

static void convert(struct plan *plan, const char *root, const struct effective_dump *dump)
{
	const char *mode = plan_get(plan->earlier, "claim", "find-multipaths");

	decisions_restore(plan, root);
	import_nodes(plan, root); /* some timeouts of maps depend on those of sessions */
	if (plan_has(plan->earlier, "claim", "transports", "auto")) /* for the host's own maps */
		plan_set(plan, "claim", "transports", "auto", NULL);
	import_maps(plan, root, dump);
	/* The import of a host without multipath-tools has selected this, not multipath.conf. */
	if (mode && plan_get(plan->earlier, "initiator", "name"))
		plan_set(plan, "claim", "find-multipaths", mode, NULL);
}

void import_reconvert(struct plan *out, const char *root, const struct effective_dump *dump,
		      struct json_object *maps)
{
	struct host host = { .maps = maps };
	cleanup(freep) char *built_in = machine_text(root, PLAN_BUILT_IN);
	cleanup(freep) char *closed_maps = format_closed_maps(maps);
	cleanup(plan_free) struct plan converted = { .earlier = &host.earlier,
						     .only_written = !built_in,
						     .closed_maps = closed_maps };

	import_read(&host.earlier, root, IMPORT_FILE);
	import_read_own(&host.own, root);
	convert(&converted, root, dump);
	for (size_t i = 0; i < host.earlier.setting_count; i++) {
		const struct plan_setting *setting = &host.earlier.settings[i];

		if (!is_from_multipath_conf(setting))
			plan_add(out, setting->section, setting->key, setting->value, NULL);
	}
	for (size_t i = 0; i < converted.setting_count; i++)
		if (is_from_multipath_conf(&converted.settings[i]))
			add_setting(out, &host, &converted.settings[i]);
	for (size_t i = 0; i < converted.line_count; i++) {
		const struct plan_line *line = &converted.lines[i];

		if (line->outcome == PLAN_NOT_IMPORTED && line->in_conf)
			plan_report(out, PLAN_NOT_IMPORTED, line->what, "%s", line->how);
	}
	out->products = take(converted.products);
	out->waits_for_close |= converted.waits_for_close;
	plan_free(&host.earlier);
	plan_free(&host.own);
}
