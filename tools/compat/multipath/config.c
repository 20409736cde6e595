/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include <json-c/json.h>
#include <string.h>

#include "base/array.h"

#include "lib/json.h"
#include "view.h"

/*
 * Other programs depend on these values: Trident does not work if find_multipaths is yes, on or
 * smart, vdsm warns if user_friendly_names is yes, and dracut reads config_dir.
 */
static const char *const defaults[][2] = {
	{ "verbosity", "2" },
	{ "polling_interval", "5" },
	{ "path_selector", "\"round-robin 0\"" },
	{ "path_grouping_policy", "\"group_by_prio\"" },
	{ "prio", "\"alua\"" },
	{ "path_checker", "\"tur\"" },
	{ "failback", "\"immediate\"" },
	{ "user_friendly_names", "\"no\"" },
	{ "bindings_file", "\"/etc/multipath/bindings\"" },
	{ "wwids_file", "\"/etc/multipath/wwids\"" },
	{ "config_dir", "\"/etc/multipath/conf.d\"" },
	{ "find_multipaths", "\"no\"" },
};

void config_print(FILE *out, const struct multipath_view *maps)
{
	fputs("defaults {\n", out);
	for (size_t i = 0; i < ARRAY_SIZE(defaults); i++)
		fprintf(out, "\t%s %s\n", defaults[i][0], defaults[i][1]);
	fputs("}\nblacklist {\n}\nblacklist_exceptions {\n}\ndevices {\n}\noverrides "
	      "{\n}\nmultipaths {\n",
	      out);
	for (size_t i = 0; maps && i < maps->map_count; i++) {
		struct json_object *map = maps->maps[i].map;
		const char *name = text_of(map, "name");

		fprintf(out, "\tmultipath {\n\t\twwid \"%s\"\n", text_of(map, "identity"));
		if (strcmp(name, text_of(map, "identity")) != 0)
			fprintf(out, "\t\talias \"%s\"\n", name);
		fputs("\t}\n", out);
	}
	fputs("}\n", out);
}
