/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* `pathctl import --edited`. The replacements of iscsid.service and multipathd run it too. */
#include "edited.h"

#include <json-c/json.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "base/whole-file.h"
#include "config/config.h"
#include "host/host-name.h"
#include "host/old-files.h"
#include "lib/call.h"
#include "lib/json.h"
#include "decisions.h"
#include "edit.h"
#include "effective.h"
#include "import.h"
#include "machine.h"
#include "write.h"

/* A query makes the daemon count the users of a map, once per second. */
#define COUNT_USERS_US 1200000
#define NO_FILE_DIGEST "1"
#define FORCE_HINT \
	"resolve that and repeat the command, or undo the edit; add --force to leave the rest unapplied"

static struct json_object *object_with(const char *name, const char *text)
{
	struct json_object *object = json_object_new_object();

	json_add_text(object, name, text);
	return object;
}

static int call(const struct context *context, const char *method, struct json_object *parameters,
		struct json_object **reply, struct fault *fault)
{
	cleanup(json_putp) struct json_object *unused = NULL;

	return pathd_call(context->socket_path, method, parameters, (int)context->timeout_s * 1000,
			  reply ?: &unused, fault);
}

static int mark_applied(const struct context *context, const char *path, const char *digest,
			struct fault *fault)
{
	struct json_object *parameters = object_with("path", path);

	json_add_text(parameters, "applied", digest);
	return call(context, "CheckOldFile", parameters, NULL, fault);
}

void import_mark_applied(const struct context *context)
{
	for (enum old_file file = 0; file < OLD_FILE_COUNT; file++) {
		cleanup(json_putp) struct json_object *state = NULL;
		struct fault fault = { 0 };

		if (call(context, "CheckOldFile", object_with("path", old_file_paths[file]), &state,
			 &fault) < 0)
			return;
		mark_applied(context, old_file_paths[file], text_of(state, "digest"), &fault);
	}
}

/* ---- the generated files ---- */

static void read_plan(struct plan *plan, const char *path)
{
	cleanup(freep) char *text = machine_text("", path);

	plan_parse(plan, text);
}

static void restore(const char *path, const char *text)
{
	if (text)
		import_write_file("", path, text, 0644, NULL);
	else
		unlink(path);
}

void import_report_reload(struct plan *plan, struct json_object *reply)
{
	for (size_t i = 0; i < length_of(reply, "changes"); i++) {
		struct json_object *change = element_of(reply, "changes", i);

		if (has(change, "fault") && has(change, "map"))
			plan_report(plan, PLAN_NOT_IMPORTED, text_of(change, "what"), "%s",
				    text_of(member_of(change, "fault"), "reason"));
	}
	if (strncmp(text_of(reply, "needs_restart"), "claim.", 6) == 0)
		plan_report(plan, PLAN_NOT_IMPORTED, text_of(reply, "needs_restart"),
			    "this takes effect when pathd restarts");
}

/* The files must not stay if the daemon rejects them, because its next start would read them. */
static int install(const struct context *context, struct plan *plan, struct fault *fault)
{
	cleanup(freep) char *settings = machine_text("", IMPORT_FILE);
	cleanup(freep) char *products = machine_text("", PLAN_PRODUCTS);
	cleanup(json_putp) struct json_object *reply = NULL;

	if (import_write(plan, "", fault) < 0 || call(context, "Reload", NULL, &reply, fault) < 0) {
		restore(IMPORT_FILE, settings);
		restore(PLAN_PRODUCTS, products);
		return fault->code;
	}
	import_report_reload(plan, reply);
	return 0;
}

/* ---- initiatorname.iscsi ---- */

static int apply_name(const struct context *context, const char *refusal, struct plan *out,
		      struct fault *fault)
{
	cleanup(plan_free) struct plan previous = { 0 };
	cleanup(json_putp) struct json_object *node = NULL;
	struct fault why = { 0 };
	char name[ISCSI_NAME_SIZE];

	if (*refusal || host_name_read(HOST_NAME_FILE, name, &why) < 0) {
		plan_report(out, PLAN_NOT_IMPORTED, "InitiatorName", "%s",
			    *refusal ? refusal : why.text);
		return 0;
	}
	if (call(context, "GetNode", NULL, &node, fault) < 0)
		return fault->code;
	if (strcmp(text_of(node, "source"), "stored") == 0)
		return call(context, "SetNodeName", object_with("name", name), NULL, fault);
	read_plan(&previous, IMPORT_FILE);
	if (strcasecmp(plan_get(&previous, "initiator", "name") ?: "", text_of(node, "name")) !=
	    0) {
		plan_report(out, PLAN_NOT_IMPORTED, "InitiatorName",
			    "pathd.conf or a file in conf.d sets the name; change it there");
		return 0;
	}
	if (plan_set(out, "initiator", "name", name, fault) < 0)
		return fault->code;
	for (const struct plan_setting *old = previous.settings;
	     old < previous.settings + previous.setting_count; old++)
		if (strcmp(old->section, "initiator") != 0 || strcmp(old->key, "name") != 0)
			plan_add(out, old->section, old->key, old->value, NULL);
	return install(context, out, fault);
}

/* ---- multipath.conf ---- */

static void read_own_settings(struct plan *own)
{
	glob_t files = machine_find(CONFIG_DEFAULT_DIR "/conf.d/*.conf");

	read_plan(own, CONFIG_DEFAULT_FILE);
	for (size_t i = 0; i < files.gl_pathc; i++) {
		const char *path = files.gl_pathv[i];

		if (strcmp(path, IMPORT_FILE) != 0 && strcmp(path, PLAN_PRODUCTS) != 0 &&
		    strcmp(basename(path), "00-compat.conf") != 0)
			read_plan(own, path);
	}
	globfree(&files);
}

/* Returns the reply to ListMaps with current numbers of users, or NULL with @fault. */
static struct json_object *list_maps(const struct context *context, struct fault *fault)
{
	cleanup(json_putp) struct json_object *first = NULL;
	struct json_object *reply = NULL;

	if (call(context, "ListMaps", NULL, &first, fault) < 0)
		return NULL;
	/* While another client polls, a list counts the users of only a few maps. */
	for (size_t i = 0; i < length_of(first, "maps"); i++)
		call(context, "GetMap",
		     object_with("map", text_of(element_of(first, "maps", i), "wwid")), NULL,
		     &(struct fault){ 0 });
	usleep(COUNT_USERS_US);
	call(context, "ListMaps", NULL, &reply, fault);
	return reply;
}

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

static enum refusal refuse(void *maps, const struct plan_setting *setting)
{
	const char *wwid = setting->section + strlen("map ");
	struct json_object *map = NULL;

	for (size_t i = 0; i < length_of(maps, "maps"); i++)
		if (strcasecmp(text_of(element_of(maps, "maps", i), "wwid"), wwid) == 0)
			map = element_of(maps, "maps", i);
	for (size_t i = 0; i < length_of(map, "set_by_command"); i++) {
		const char *option = json_object_get_string(element_of(map, "set_by_command", i));

		if (strncmp(setting->key, option, strlen(option)) == 0)
			return REFUSAL_SET_BY_COMMAND;
	}
	if (strcmp(setting->key, "use") != 0 && (strcmp(setting->key, "name") != 0 ||
						 strcmp(setting->value, text_of(map, "name")) == 0))
		return REFUSAL_NONE;
	return is_open(map) ? REFUSAL_MAP_IN_USE : REFUSAL_NONE;
}

static int apply_maps(const struct context *context, struct plan *out, struct fault *fault)
{
	cleanup(plan_free) struct plan previous = { 0 };
	cleanup(plan_free) struct plan own = { 0 };
	cleanup(freep) char *decisions = decisions_read("");
	cleanup(json_putp) struct json_object *maps = list_maps(context, fault);
	cleanup(freep) char *closed_maps = format_closed_maps(maps);
	cleanup(plan_free) struct plan fresh = { .only_written = access(PLAN_BUILT_IN, F_OK) < 0,
						 .closed_maps = closed_maps };
	struct effective_dump dump = { 0 };

	if (!maps)
		return fault->code;
	if (!fresh.only_written)
		dump = effective_query();
	read_plan(&previous, IMPORT_FILE);
	read_own_settings(&own);
	import_nodes(&fresh, ""); /* some timeouts of maps depend on those of sessions */
	import_maps(&fresh, "", &dump);
	free(dump.text);
	if (fresh.syntax_error)
		return fault_set(fault, -EINVAL, "%.300s", fresh.syntax_error);
	edit_merge(&(struct edit){ &previous, decisions, &own, refuse, maps }, &fresh, out);
	out->products = take(fresh.products);
	return install(context, out, fault);
}

/* ---- the command ---- */

static int apply(const struct context *context, enum old_file file, struct json_object *state,
		 struct plan *out, struct fault *fault)
{
	if (file == OLD_MULTIPATH_CONF)
		return apply_maps(context, out, fault);
	if (file == OLD_INITIATOR_NAME)
		return apply_name(context, text_of(state, "refusal"), out, fault);
	plan_report(
		out, PLAN_NOT_IMPORTED, "its settings",
		"only the iscsiadm of pathd-compat reads this file; use [session] in pathd.conf, or the options of `pathctl login`");
	return 0;
}

/* The next edit does not report these lines again. */
static int accept_lines(const struct plan *plan, struct fault *fault)
{
	cleanup(freep) char *earlier = decisions_read("");
	cleanup(freep) char *text = decisions_text(earlier, plan);

	return import_write_file("", IMPORT_DECISIONS, text, 0600, fault);
}

enum status import_edited(struct context *context, const char *path, bool force)
{
	const enum old_file file = old_file_find(path);
	cleanup(closep) const int lock = open("/run/pathd-import-edited",
					      O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	cleanup(json_putp) struct json_object *state = NULL;
	cleanup(plan_free) struct plan plan = { 0 };
	struct fault fault = { 0 };
	enum status status;

	if (file == OLD_FILE_COUNT)
		return usage_error(context, NULL, "--edited %s: must be %s, %s or %s", path,
				   old_file_paths[0], old_file_paths[1], old_file_paths[2]);
	if (lock < 0 || flock(lock, LOCK_EX) < 0)
		return report_error(context, NULL, "cannot lock /run/pathd-import-edited: %m");
	status = call_method(context, "CheckOldFile", object_with("path", path), &state);
	if (status != STATUS_DONE || !flag_of(state, "edited"))
		return status;
	if (apply(context, file, state, &plan, &fault) < 0)
		return report_error(context,
				    "correct that and repeat the command; nothing was changed",
				    "cannot apply %s: %s", path, fault.text);
	for (size_t i = 0; i < plan.line_count && !force; i++)
		status = report_error(context, i + 1 == plan.line_count ? FORCE_HINT : NULL,
				      "%s: cannot apply %s: %s", path, plan.lines[i].what,
				      plan.lines[i].how);
	/* The rest was applied, so a return to the previous text is an edit too. */
	if (status != STATUS_DONE && file == OLD_MULTIPATH_CONF)
		mark_applied(context, path, NO_FILE_DIGEST, &fault);
	if (status != STATUS_DONE)
		return status;
	if ((file == OLD_MULTIPATH_CONF && accept_lines(&plan, &fault) < 0) ||
	    mark_applied(context, path, text_of(state, "digest"), &fault) < 0)
		return report_error(context, NULL, "%s", fault.text);
	return STATUS_DONE;
}
