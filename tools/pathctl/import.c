/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* `pathctl import`: migration from open-iscsi and multipath-tools. */
#include <json-c/json.h>

#include "base/array.h"
#include "base/cleanup.h"

#include "changeover.h"
#include "context.h"
#include "pathctl/import/import.h"
#include "lib/json.h"
#include "pathctl/import/plan.h"
#include "lib/text.h"
#include "pathctl/import/write.h"

static const char *const verdicts[] = {
	[PLAN_IMPORTED] = "taken",
	[PLAN_NOT_NEEDED] = "not needed",
	[PLAN_NOT_IMPORTED] = "lost",
};

/* Settings that cannot be imported are printed last, where the user will notice them. */
static void print(const struct screen *screen, const struct plan *plan)
{
	size_t counts[ARRAY_SIZE(verdicts)] = { 0 };

	for (size_t verdict = 0; verdict < ARRAY_SIZE(verdicts); verdict++)
		for (size_t i = 0; i < plan->line_count; i++) {
			if (plan->lines[i].verdict != verdict)
				continue;
			fprintf(screen->out, "%s: ", verdicts[verdict]);
			print_safe(screen->out, plan->lines[i].what, screen->utf8);
			fputs(": ", screen->out);
			print_safe(screen->out, plan->lines[i].how, screen->utf8);
			fputc('\n', screen->out);
			counts[verdict]++;
		}
	fprintf(screen->out, "%zu taken, %zu not needed, %zu lost\n", counts[PLAN_IMPORTED],
		counts[PLAN_NOT_NEEDED], counts[PLAN_NOT_IMPORTED]);
}

static void print_as_json(FILE *out, const struct plan *plan)
{
	struct json_object *reply = json_object_new_object();
	struct json_object *lines = json_object_new_array();

	for (size_t i = 0; i < plan->line_count; i++) {
		struct json_object *line = json_object_new_object();

		json_add_text(line, "verdict", verdicts[plan->lines[i].verdict]);
		json_add_text(line, "what", plan->lines[i].what);
		json_add_text(line, "how", plan->lines[i].how);
		json_object_array_add(lines, line);
	}
	json_object_object_add(reply, "lines", lines);
	print_json(out, reply);
	json_object_put(reply);
}

static enum status run(struct context *context, const struct arguments *arguments)
{
	const char *root = arguments_value(arguments, "root");
	const bool migrates = !(root && *root) && !arguments_flag(arguments, "files-only");
	const bool forced = arguments_flag(arguments, "force");
	cleanup(plan_free) struct plan plan = { 0 };
	struct fault fault = { 0 };

	if (!root)
		root = "";
	import_nodes(&plan, root);
	import_maps(&plan, root);
	if (context->json)
		print_as_json(context->screen.out, &plan);
	else
		print(&context->screen, &plan);
	if (arguments_flag(arguments, "dry-run"))
		return STATUS_DONE;
	if (!forced && migrates && plan.lacks_login)
		return complain(context, "--force does without",
				"nothing was changed: a login that this host needs is lost, or its "
				"credentials are");
	if (!forced && migrates && plan.lacks_map)
		return complain(
			context, "--files-only leaves the maps to multipathd",
			"nothing was changed: this host has a map that pathd does not drive");
	if (!forced && import_drops_logins(&plan, root))
		return complain(context, "--force does without",
				"nothing was changed: " IMPORT_FILE
				" has logins that open-iscsi has "
				"no more");
	if (import_write(&plan, root, &fault) < 0)
		return complain(context, NULL, "%s", fault.text);
	return migrates ? changeover_run(context, "import") : STATUS_DONE;
}

static const struct option_spec options[] = {
	{ "dry-run", NULL, "only tell what would be taken", false },
	{ "files-only", NULL, "write pathd's files, and leave sessions and maps to who has them",
	  false },
	{ "force", NULL, "also where logins or their credentials are lost by it", false },
	{ "root", "DIR", "of a machine whose files are below DIR; its files only", false },
	{ 0 },
};

static const struct verb verbs[] = {
	{ "", "", 0, 0, "Take over from open-iscsi and multipath-tools",
	  "Reads their records, credentials, names and settings, and writes what pathd needs of "
	  "them to\n"
	  "/etc/pathd/conf.d/00-import.conf, and secrets to /etc/pathd/import. Each line is "
	  "`taken`, `not\n"
	  "needed` or `lost`: what: how, or why not. Their files stay as they are.",
	  options, run },
	{ 0 },
};

const struct noun noun_import = { "import", "Change over to pathd", verbs };
