/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* `pathctl import --edited`. The replacements of iscsid.service and multipathd run it too. */
#include "edited.h"

#include <fcntl.h>
#include <json-c/json.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "config/config.h"
#include "host/host-name.h"
#include "host/multipath-conf.h"
#include "lib/call.h"
#include "lib/json.h"
#include "lib/text.h"
#include "effective.h"
#include "machine.h"
#include "reconvert.h"
#include "write.h"

/* A query makes the daemon count the users of a map in the background, unless its count is recent. */
#define RECENT_COUNT_US 500000
#define COUNT_USERS_US 1000000
#define MULTIPATH_CONF "/etc/multipath.conf"
#define SEEN_NAME PLAN_SECRETS "/initiator-name" /* what HOST_NAME_FILE had at the last call */
#define INCOMPLETE "incomplete" /* differs from every digest, so the next reconfigure tries again */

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

/* ---- the generated files ---- */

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

		if (!has(change, "fault") || !has(change, "map"))
			continue;
		plan->waits_for_close = true;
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

static int64_t changed_ns(const struct stat *status)
{
	return (int64_t)status->st_ctim.tv_sec * 1000000000 + status->st_ctim.tv_nsec;
}

/*
 * iscsid.service runs this at each start, and an unchanged file must not undo `pathctl node set`.
 * At the first call, a name is new if the file was written after the daemon created its socket.
 */
static bool is_new_name(const struct context *context, const char *name)
{
	const struct file_text seen = file_line(SEEN_NAME);
	struct stat file, socket;

	if (*seen.text)
		return strcasecmp(seen.text, name) != 0;
	return stat(HOST_NAME_FILE, &file) == 0 && stat(context->socket_path, &socket) == 0 &&
	       changed_ns(&file) > changed_ns(&socket);
}

static int replace_imported_name(const struct context *context, const char *current,
				 const char *name, struct fault *fault)
{
	cleanup(plan_free) struct plan earlier = { 0 };
	cleanup(plan_free) struct plan plan = { 0 };

	import_read(&earlier, "", IMPORT_FILE);
	if (strcasecmp(plan_get(&earlier, "initiator", "name") ?: "", current) != 0)
		return fault_set(fault, -EPERM,
				 "pathd.conf or a file in conf.d sets the name; change it there");
	if (plan_set(&plan, "initiator", "name", name, fault) < 0)
		return fault->code;
	plan_keep_spelling(&plan, &earlier);
	for (size_t i = 0; i < earlier.setting_count; i++) {
		const struct plan_setting *old = &earlier.settings[i];

		if (strcmp(old->section, "initiator") != 0 || strcmp(old->key, "alias") == 0)
			plan_add(&plan, old->section, old->key, old->value, NULL);
	}
	return install(context, &plan, fault);
}

static int change_name(const struct context *context, struct json_object *node, const char *name,
		       struct fault *fault)
{
	const bool is_stored = strcmp(text_of(node, "source"), "stored") == 0;

	if (strcasecmp(text_of(node, "name"), name) == 0 ||
	    (is_stored && !is_new_name(context, name)))
		return 0;
	if (has(node, "name_in_use"))
		return fault_set(fault, -EBUSY, "%.300s", text_of(node, "name_in_use"));
	if (is_stored)
		return call(context, "SetNodeName", object_with("name", name), NULL, fault);
	return replace_imported_name(context, text_of(node, "name"), name, fault);
}

static int apply_name(const struct context *context, struct fault *fault)
{
	cleanup(json_putp) struct json_object *node = NULL;
	char name[ISCSI_NAME_SIZE];
	int code;

	if (access(HOST_NAME_FILE, F_OK) < 0)
		return 0;
	if (host_name_read(HOST_NAME_FILE, name, fault) < 0 ||
	    call(context, "GetNode", NULL, &node, fault) < 0 ||
	    import_make_directories("", fault) < 0)
		return fault->code;
	code = change_name(context, node, name, fault);
	/* A name that was refused is still new at the next call. */
	return import_write_file("", SEEN_NAME, code < 0 ? text_of(node, "name") : name, 0600,
				 fault)
		       ?: code;
}

/* ---- multipath.conf ---- */

/* Returns the reply to ListMaps with current numbers of users, or NULL with @fault. */
static struct json_object *list_maps(const struct context *context, struct fault *fault)
{
	cleanup(json_putp) struct json_object *first = NULL;
	struct json_object *reply = NULL;

	if (call(context, "ListMaps", NULL, &first, fault) < 0)
		return NULL;
	usleep(RECENT_COUNT_US);
	/* While another client polls, a list counts the users of only a few maps. */
	for (size_t i = 0; i < length_of(first, "maps"); i++)
		call(context, "GetMap",
		     object_with("map", text_of(element_of(first, "maps", i), "wwid")), NULL,
		     &(struct fault){ 0 });
	usleep(COUNT_USERS_US);
	call(context, "ListMaps", NULL, &reply, fault);
	return reply;
}

/* multipath.conf then belongs to multipathd, and usually blacklists the disks of pathd. */
static bool coexists_with_multipathd(void)
{
	cleanup(config_freep) struct config *config = NULL;

	return config_load(CONFIG_DEFAULT_FILE, false, CONFIG_DEFAULT_DIR "/conf.d", &config,
			   &(struct fault){ 0 }) == 0 &&
	       config->daemon.coexist_with_multipathd;
}

static void warn_of_skipped_lines(const struct context *context, const struct plan *plan)
{
	for (size_t i = 0; i < plan->line_count; i++)
		report_note(context, "pathctl: warning: skipped %s: %s", plan->lines[i].what,
			    plan->lines[i].how);
}

static int convert_maps(const struct context *context, struct fault *fault)
{
	cleanup(plan_free) struct plan plan = { 0 };
	cleanup(json_putp) struct json_object *maps = NULL;
	struct multipath_conf_digest digest;
	struct effective_dump dump = { 0 };

	if (multipath_conf_digest("", &digest, fault) < 0)
		return fault->code;
	if (access(PLAN_BUILT_IN, F_OK) == 0)
		dump = effective_query();
	maps = list_maps(context, fault);
	if (maps)
		import_reconvert(&plan, "", &dump, maps);
	free(dump.text);
	if (!maps || install(context, &plan, fault) < 0)
		return fault->code;
	warn_of_skipped_lines(context, &plan);
	return import_write_file("", MULTIPATH_CONF_CONVERTED,
				 plan.waits_for_close ? INCOMPLETE : digest.text, 0600, fault);
}

/* Storage drivers discard the warnings of `multipathd reconfigure`, so the status reports a failure. */
static int apply_maps(const struct context *context, struct fault *fault)
{
	int code;

	if (coexists_with_multipathd())
		return 0;
	unlink(MULTIPATH_CONF_FAILURE);
	code = convert_maps(context, fault);
	if (code < 0 && import_make_directories("", NULL) == 0) {
		import_write_file("", MULTIPATH_CONF_CONVERTED, INCOMPLETE, 0600, NULL);
		import_write_file("", MULTIPATH_CONF_FAILURE, fault->text, 0644, NULL);
		call(context, "Reload", NULL, NULL, &(struct fault){ 0 });
	}
	return code;
}

/* ---- the command ---- */

enum status import_edited(struct context *context, const char *path)
{
	const bool is_name = strcmp(path, HOST_NAME_FILE) == 0;
	cleanup(closep) const int lock = open("/run/pathd-import-edited",
					      O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	struct fault fault = { 0 };

	if (!is_name && strcmp(path, MULTIPATH_CONF) != 0)
		return usage_error(context, NULL,
				   "--edited %s: must be " MULTIPATH_CONF " or " HOST_NAME_FILE,
				   path);
	if (lock < 0 || flock(lock, LOCK_EX) < 0)
		return report_error(context, NULL, "cannot lock /run/pathd-import-edited: %m");
	if ((is_name ? apply_name(context, &fault) : apply_maps(context, &fault)) < 0)
		return report_error(context, "correct that and repeat the command",
				    "cannot apply %s: %s", path, fault.text);
	return STATUS_DONE;
}
