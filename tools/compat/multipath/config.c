/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include <json-c/json.h>
#include <string.h>

#include "base/cleanup.h"

#include "pathd/wwids-file.h"

#include "format.h"
#include "lib/client.h"
#include "lib/json.h"
#include "view.h"

#define TIMEOUT_MS 10000

int config_find_mode(const char *socket, struct fault *fault)
{
	cleanup(json_putp) struct json_object *status = NULL;
	const char *word;

	if (pathd_call(socket, "GetStatus", NULL, TIMEOUT_MS, &status, fault) < 0)
		return fault->code;
	word = text_of(status, "find_multipaths");
	return strcmp(word, "strict") == 0 ? FIND_STRICT
	       : strcmp(word, "yes") == 0  ? FIND_YES
					   : FIND_NO;
}

static void print_map(FILE *out, const struct multipath_map *map)
{
	const char *name = text_of(map->map, "name");
	const char *no_path = text_of(map->map, "no_path");

	fprintf(out, "\tmultipath {\n\t\twwid \"%s\"\n", text_of(map->map, "wwid"));
	if (strcmp(name, text_of(map->map, "wwid")) != 0)
		fprintf(out, "\t\talias \"%s\"\n", name);
	format_item(out, "\t\tpath_selector \"%s\"\n", multipath_group_wildcards,
		    &(struct multipath_item){ map, NULL });
	fprintf(out, "\t\tfailback \"%s\"\n", text_of(map->map, "failback"));
	if (strcmp(no_path, "timeout") == 0)
		fprintf(out, "\t\tno_path_retry %lld\n", (long long)multipath_no_path_checks(map));
	else
		fprintf(out, "\t\tno_path_retry \"%s\"\n", no_path);
	fputs("\t}\n", out);
}

/*
 * Trident does not work if find_multipaths is yes, vdsm warns if user_friendly_names is yes, and
 * dracut reads config_dir.
 */
int config_print(FILE *out, const char *socket, const struct multipath_view *view,
		 struct fault *fault)
{
	cleanup(json_putp) struct json_object *status = NULL;

	if (pathd_call(socket, "GetStatus", NULL, TIMEOUT_MS, &status, fault) < 0)
		return fault->code;
	fprintf(out,
		"defaults {\n"
		"\tfind_multipaths \"%s\"\n"
		"\tuser_friendly_names \"%s\"\n"
		"\twwids_file \"" WWIDS_FILE_DIR "/" WWIDS_FILE_NAME "\"\n"
		"\tconfig_dir \"" WWIDS_FILE_DIR "/conf.d\"\n"
		"}\nblacklist {\n}\nblacklist_exceptions {\n}\ndevices {\n}\noverrides {\n}\n"
		"multipaths {\n",
		text_of(status, "find_multipaths"), *text_of(status, "name_prefix") ? "yes" : "no");
	for (size_t i = 0; i < view->map_count; i++)
		print_map(out, &view->maps[i]);
	fputs("}\n", out);
	return 0;
}
