/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* `pathctl import`: migration from open-iscsi and multipath-tools. */
#include <json-c/json.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/array.h"
#include "base/cleanup.h"

#include "changeover.h"
#include "config/config.h"
#include "pathctl/cli/context.h"
#include "pathctl/cli/wrap.h"
#include "decisions.h"
#include "edited.h"
#include "effective.h"
#include "host/multipath-conf.h"
#include "import.h"
#include "lib/json.h"
#include "plan.h"
#include "write.h"

#define HARDWARE_HINT                                             \
	"offload logins need iscsid; use --keep-iscsid, and see " \
	"/usr/share/doc/pathd/howto/hardware.md"

static const char *const outcome_names[] = {
	[PLAN_IMPORTED] = "imported",
	[PLAN_NOT_NEEDED] = "not needed",
	[PLAN_CHANGED] = "changed default",
	[PLAN_NOT_IMPORTED] = "not imported",
};

/*
 * Prints only what is skipped or changes behaviour. Settings that cannot be imported come last,
 * where the user will notice them.
 */
static void print(const struct screen *screen, const struct plan *plan)
{
	size_t counts[ARRAY_SIZE(outcome_names)] = { 0 };

	for (size_t outcome = 0; outcome < ARRAY_SIZE(outcome_names); outcome++)
		for (size_t i = 0; i < plan->line_count; i++) {
			const struct plan_line *line = &plan->lines[i];

			if (line->outcome != outcome)
				continue;
			if (line->is_notable)
				print_line(screen, "%s: %s: %s", outcome_names[outcome], line->what,
					   line->how);
			counts[outcome]++;
		}
	fprintf(screen->out,
		"%zu imported, %zu not needed, %zu changed defaults, %zu not imported\n",
		counts[PLAN_IMPORTED], counts[PLAN_NOT_NEEDED], counts[PLAN_CHANGED],
		counts[PLAN_NOT_IMPORTED]);
}

static void report_plan(struct context *context, const struct plan *plan)
{
	struct json_object *reply = json_object_new_object();
	struct json_object *lines = json_object_new_array();

	for (size_t i = 0; i < plan->line_count; i++) {
		struct json_object *line = json_object_new_object();

		json_add_text(line, "verdict", outcome_names[plan->lines[i].outcome]);
		json_add_text(line, "what", plan->lines[i].what);
		json_add_text(line, "how", plan->lines[i].how);
		json_object_array_add(lines, line);
	}
	json_object_object_add(reply, "lines", lines);
	report_json(context, reply);
	json_object_put(reply);
}

/* The engine cannot adopt anything. It would log in again, and store a map for every LUN. */
static bool is_engine_configured(void)
{
	cleanup(config_freep) struct config *config = NULL;

	return config_load(CONFIG_DEFAULT_FILE, false, CONFIG_DEFAULT_DIR "/conf.d", &config,
			   &(struct fault){ 0 }) == 0 &&
	       config->daemon.plane == CONFIG_PLANE_ENGINE;
}

static enum status execute(struct context *context, const struct plan *plan, const char *root,
			   const char *digest, bool migrates)
{
	struct fault fault = { 0 };

	if (migrates && migration_run(context, "prepare") != STATUS_DONE)
		return STATUS_FAILED;
	if (import_write(plan, root, &fault) < 0 || decisions_write(plan, root, &fault) < 0 ||
	    import_write_file(root, MULTIPATH_CONF_CONVERTED, digest, 0600, &fault) < 0)
		return report_error(context, NULL, "%s", fault.text);
	if (!*root)
		unlink(MULTIPATH_CONF_FAILURE);
	return migrates ? migration_run(context, plan->keeps_iscsid ? "keep_iscsid" : "import")
			: STATUS_DONE;
}

static enum status run_import(struct context *context, const struct arguments *arguments)
{
	const char *root = arguments_value(arguments, "root") ?: "";
	const enum import_stage stage = import_stage(root);
	const bool migrates = !*root && !arguments_flag(arguments, "files-only");
	const bool forced = arguments_flag(arguments, "force");
	cleanup(plan_free) struct plan plan = { 0 };
	cleanup(plan_free) struct plan earlier = { 0 };
	struct effective_dump dump = { 0 };
	struct multipath_conf_digest digest;
	bool is_migrated;

	plan.keeps_iscsid = arguments_flag(arguments, "keep-iscsid") ||
			    (stage == IMPORT_KEPT_ISCSID && !migrates);
	if (plan.keeps_iscsid && stage == IMPORT_COMPLETE)
		return report_error(context, "run `pathctl import --revert` first",
				    "cannot keep iscsid: pathd has already replaced it");
	/* Without multipathd, only the earlier import knows the timers that it has set on sessions. */
	if (stage == IMPORT_KEPT_ISCSID) {
		import_read(&earlier, root, IMPORT_FILE);
		plan.earlier = &earlier;
	}
	is_migrated = !plan.keeps_iscsid && import_logins_are_migrated(root, migrates);
	plan.skips_manual = !migrates && !is_migrated && !plan.keeps_iscsid;
	multipath_conf_digest(root, &digest, NULL); /* the plan reports an unreadable file */
	if (!*root)
		dump = effective_query();
	import_nodes(&plan, root);
	import_keep_chap_options(&plan, root);
	import_maps(&plan, root, &dump);
	free(dump.text);
	if (is_migrated) {
		plan_drop_logins(&plan);
		import_drop_stored_portals(&plan, root);
		plan_report_item(&plan, PLAN_NOT_NEEDED,
				 &(struct plan_item){ .what = "the logins in the node records",
						      .is_notable = true },
				 "pathd's persistent logins have already replaced them; see "
				 "`pathctl persistent list`");
	}
	if (context->json)
		report_plan(context, &plan);
	else
		print(&context->screen, &plan);
	if (arguments_flag(arguments, "dry-run"))
		return STATUS_DONE;
	if (migrates && is_engine_configured())
		return report_error(
			context, "remove `plane = engine` from pathd.conf, or use --files-only",
			"cannot take over sessions and maps with the engine data plane; nothing "
			"was changed");
	if (!forced && migrates && plan.lacks_login)
		return report_error(context,
				    plan.needs_iscsid ? HARDWARE_HINT
						      : "use --force to import anyway",
				    "cannot import a required login or its credentials; nothing "
				    "was changed");
	if (!forced && migrates && plan.lacks_map)
		return report_error(
			context,
			"use --files-only to convert the configuration and let multipathd "
			"keep the maps",
			"cannot import a map with disks that pathd does not manage; nothing "
			"was changed");
	if (!forced && import_drops_logins(&plan, root))
		return report_error(
			context, "use --force to import anyway",
			"the import would remove logins or their settings from " IMPORT_FILE
			", because %s; nothing was changed",
			plan.keeps_iscsid
				? "iscsid keeps its logins"
				: "they are no longer in the configuration of open-iscsi");
	return execute(context, &plan, root, digest.text, migrates);
}

static enum status run_revert(struct context *context, const struct arguments *arguments)
{
	static const char *const import_only[] = { "dry-run", "files-only", "force", "keep-iscsid",
						   "root" };

	for (size_t i = 0; i < ARRAY_SIZE(import_only); i++)
		if (arguments_flag(arguments, import_only[i]))
			return usage_error(context, NULL, "--revert cannot be combined with --%s",
					   import_only[i]);
	return migration_run(context, "leave");
}

static enum status run_edited(struct context *context, const struct arguments *arguments)
{
	static const char *const others[] = { "dry-run", "files-only", "keep-iscsid", "revert",
					      "root" };

	for (size_t i = 0; i < ARRAY_SIZE(others); i++)
		if (arguments_flag(arguments, others[i]))
			return usage_error(context, NULL, "--edited cannot be combined with --%s",
					   others[i]);
	return import_edited(context, arguments_value(arguments, "edited"));
}

static enum status run(struct context *context, const struct arguments *arguments)
{
	if (geteuid() != 0 && !arguments_flag(arguments, "root"))
		return report_error(
			context, "run the command as root",
			"cannot read the configuration of open-iscsi and multipath-tools: permission denied");
	if (arguments_flag(arguments, "edited"))
		return run_edited(context, arguments);
	if (arguments_flag(arguments, "revert"))
		return run_revert(context, arguments);
	return run_import(context, arguments);
}

static const struct option_spec options[] = {
	{ "dry-run", NULL, "only print the report", false },
	{ "edited", "FILE", "apply a changed multipath.conf or initiatorname.iscsi", false },
	{ "files-only", NULL, "write the configuration, but do not switch daemons", false },
	{ "force", NULL, "import even if logins or credentials would be lost", false },
	{ "keep-iscsid", NULL, "replace only multipathd, and leave the logins to iscsid", false },
	{ "root", "DIR", "convert the system under DIR (implies --files-only)", false },
	{ "revert", NULL, "migrate back to iscsid and multipathd", false },
	{ 0 },
};

static const struct verb verbs[] = {
	{ "", "", 0, 0, "Migrate from open-iscsi and multipath-tools",
	  "Converts their node records, credentials, map names and settings to "
	  "/etc/pathd/conf.d/00-import.conf, with the secrets in /etc/pathd/import. The "
	  "original files are not modified. The report lists what is skipped or changes "
	  "behaviour; --json lists every setting. pathd then takes over the sessions and maps from iscsid and "
	  "multipathd without stopping I/O, and stores the automatic logins as persistent logins.\n\n"
	  "With --revert, iscsid logs in alongside pathd and multipathd takes over the maps "
	  "under the same names. pathd then logs out and is stopped. If iscsid cannot log in "
	  "or multipathd does not accept a map, pathd keeps running.",
	  options, run },
	{ 0 },
};

const struct noun noun_import = { "import", "Migrate to pathd, or back", verbs };
