/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Reconciles portals, logins and map settings with the configuration files.
 *
 * Declared portals and logins are stored like those added by command, together with the name of
 * their file. They therefore exist at the next start before any file has been read, and are removed
 * when no file declares them any more. Objects added by command are not removed. Every change made
 * here could also be made by a command.
 */
#include <errno.h>
#include <string.h>

#include "base/cleanup.h"
#include "pathd/cause.h"
#include "steps.h"
#include "commands/ipsec-commands.h"
#include "maps/records/records.h"

/* ---- portals and iSNS servers ---- */

static void name_portal(struct reconcile_step *step, bool isns, const char *name)
{
	snprintf(step->object, sizeof(step->object), "%s %s", isns ? "isns" : "portal", name);
}

static void log_in_after_discovery(struct reconcile_step *step)
{
	reconcile_add_logins(step->manager, step->reload_command);
}

/*
 * Returns true if this reload is already adding @portal. Steps of other reloads are ignored,
 * because they may have different options.
 */
static bool is_being_added(const struct manager *manager, const struct command *reload_command,
			   const char *portal)
{
	const struct reconcile_step *step;

	list_for_each(step, &manager->operations->config_steps, node)
		if (step->reload_command == reload_command &&
		    step->on_success == log_in_after_discovery &&
		    strcmp(strchr(step->object, ' ') + 1, portal) == 0)
			return true;
	return false;
}

static void add_portal(struct manager *manager, const struct config_object *declaration,
		       struct command *reload_command)
{
	cleanup(reconcile_options_wipe) struct reconcile_options declared = { 0 };
	struct reconcile_step *step = reconcile_step_new(manager, reload_command,
							 "queried for targets");
	struct manager_reply reply;
	struct fault fault = { 0 };
	int code;

	name_portal(step, declaration->kind == CONFIG_OBJECT_ISNS, declaration->name);
	step->on_success = log_in_after_discovery;
	step->call_on_failure =
		true; /* an unresponsive portal must not block logins through others */
	reply = reconcile_step_reply(step);
	code = reconcile_options_read(manager, declaration, &declared, &fault);
	if (code == 0 && declaration->kind == CONFIG_OBJECT_ISNS)
		code = manager_isns_add(manager, declaration->name, declaration->file, false,
					&reply, &fault);
	else if (code == 0)
		code = manager_portal_add(manager, declaration->name, &declared.options, &reply,
					  &fault);
	reconcile_step_started(step, code, &fault);
}

/* Adds or updates the declared portals. Returns true if any of them needed that. */
static bool add_portals(struct manager *manager, struct command *reload_command)
{
	const struct config_objects *config_objects = manager->setup.config->config_objects;
	bool any = false;

	for (size_t i = 0; config_objects && i < config_objects->count; i++) {
		const struct config_object *declared = &config_objects->all[i];
		const struct portal *portal;
		struct iscsi_address address;

		if ((declared->kind != CONFIG_OBJECT_PORTAL &&
		     declared->kind != CONFIG_OBJECT_ISNS) ||
		    !reconcile_has_secrets(declared) ||
		    is_being_added(manager, reload_command, declared->name) ||
		    iscsi_address_parse(declared->name, &address, NULL) < 0)
			continue;
		portal = portal_find(manager, &address);
		if (!portal || strcmp(portal->file, declared->file) != 0 ||
		    strcmp(portal->from,
			   declared->login.from_count > 0 ? declared->login.from[0] : "") != 0 ||
		    portal->options.has_auth != (declared->login.secret_file[0] != '\0') ||
		    !reconcile_options_match(manager, &portal->options, declared)) {
			add_portal(manager, declared, reload_command);
			any = true;
		}
	}
	return any;
}

static void add_portals_again(struct reconcile_step *step)
{
	add_portals(step->manager, step->reload_command);
}

static void remove_undeclared_portals(struct manager *manager, struct command *reload_command)
{
	const struct config_objects *config_objects = manager->setup.config->config_objects;
	const struct portal *portal;
	const struct portal *after;

	list_for_each_safe(portal, after, &manager->discovery->portals, node) {
		struct reconcile_step *step;
		struct manager_reply reply;
		struct fault fault = { 0 };

		if (!portal->file[0] ||
		    (config_objects &&
		     config_objects_find(config_objects,
					 portal->isns ? CONFIG_OBJECT_ISNS : CONFIG_OBJECT_PORTAL,
					 portal->name)))
			continue;
		step = reconcile_step_new(manager, reload_command,
					  "removed: no longer in the configuration");
		name_portal(step, portal->isns != NULL, portal->name);
		step->on_success =
			add_portals_again; /* the files may have been reloaded meanwhile */
		reply = reconcile_step_reply(step);
		portal_remove(portal, &reply);
		reconcile_step_started(step, 0, &fault);
	}
}

/* ---- maps ---- */

static struct reconcile_step *map_step(struct manager *manager, const char *name,
				       struct command *reload_command, const char *detail)
{
	struct reconcile_step *step = reconcile_step_new(manager, reload_command, detail);

	step->is_map_step = true;
	snprintf(step->object, sizeof(step->object), "%s", name);
	return step;
}

/* Returns true if the configuration specifies a different name than the map has. */
static bool is_misnamed(const struct map_record *record)
{
	return record->map && record->declared && !map_record_excluded(record) &&
	       record->declared->map.name[0] &&
	       strcmp(record->declared->map.name, record->stored.name) != 0;
}

/* Returns true if the new name still belongs to another map that is also to be renamed. */
static bool waits_for_name(const struct manager *manager, const struct map_record *record)
{
	const struct map_record *other;

	list_for_each(other, &manager->maps->records, node)
		if (other != record && is_misnamed(other) &&
		    strcmp(other->stored.name, record->declared->map.name) == 0)
			return true;
	return false;
}

static void rename_maps(struct manager *manager, struct command *reload_command);

static void rename_others(struct reconcile_step *step)
{
	rename_maps(step->manager, step->reload_command);
}

static void rename_map(struct manager *manager, const struct map_record *record, const char *name,
		       struct command *reload_command)
{
	struct reconcile_step *step = map_step(manager, record->stored.name, reload_command,
					       "renamed");
	struct manager_reply reply;
	struct fault fault = { 0 };

	step->on_success = rename_others;
	reply = reconcile_step_reply(step);
	reconcile_step_started(step, map_rename(record->map, name, &reply, &fault), &fault);
}

/*
 * Renames the maps that need not wait for another rename. If the remaining maps wait for each other
 * in a cycle, one of them gets a temporary name.
 */
static void rename_maps(struct manager *manager, struct command *reload_command)
{
	const struct map_record *waits = NULL;
	const struct map_record *record;
	bool any = false;
	char name[PLANE_NAME_MAX];

	list_for_each(record, &manager->maps->records, node) {
		if (!is_misnamed(record) || record->changing) {
			any |= record->changing;
		} else if (waits_for_name(manager, record)) {
			waits = record;
		} else {
			any = true;
			rename_map(manager, record, record->declared->map.name, reload_command);
		}
	}
	if (!waits || any)
		return;
	snprintf(name, sizeof(name), "%.*s.old", PLANE_NAME_MAX - 5, waits->stored.name);
	rename_map(manager, waits, name, reload_command);
}

static void exclude_map(struct manager *manager, const struct map_record *record,
			struct command *reload_command)
{
	struct reconcile_step *step = map_step(manager, record->stored.name, reload_command,
					       "removed: the configuration excludes this map");
	const struct manager_reply reply = reconcile_step_reply(step);
	struct fault fault = { 0 };

	reconcile_step_started(step,
			       manager_map_remove(manager, record->stored.name, false, &reply,
						  &fault),
			       &fault);
}

/*
 * Map settings are already in effect. This reports the changes and starts the slow operations:
 * removal and renaming.
 */
void reconcile_map_settings(struct manager *manager, struct command *reload_command)
{
	struct map_record *record;

	list_for_each(record, &manager->maps->records, node) {
		if (record->config_changed)
			command_part_map(reload_command, record->stored.name, "settings changed",
					 NULL);
		record->config_changed = false;
		if (!record->map)
			continue;
		if (map_record_excluded(record) && !(record->map->holds & MAP_HOLD_REMOVED))
			exclude_map(manager, record, reload_command);
	}
	rename_maps(manager, reload_command);
}

/* ---- startup and reload ---- */

void reconcile_at_startup(struct manager *manager)
{
	struct map_record *record;

	list_for_each(record, &manager->maps->records, node)
		record->config_changed = false; /* the settings at startup are not a change */
	add_portals(manager, NULL);
	reconcile_add_logins(manager, NULL);
}

void manager_apply_config(struct manager *manager, const struct manager_reply *reply)
{
	struct command *reload_command = command_new(manager, reply);
	/* A placeholder, which is pending until all other steps have started. */
	struct reconcile_step *all = reconcile_step_new(manager, reload_command, NULL);

	ipsec_apply_config(manager, reload_command);
	reconcile_remove_logins(manager, reload_command);
	remove_undeclared_portals(manager, reload_command);
	/*
	 * Logins inherit options from their portal, so they wait until changed portals have been
	 * updated.
	 */
	if (!add_portals(manager, reload_command))
		reconcile_add_logins(manager, reload_command);
	reconcile_step_free(all);
	command_release(reload_command);
	reconcile_continue(manager, reload_command, false);
	command_release(reload_command);
}

int reconcile_check_not_declared(const char *file, const char *kind, const char *name,
				 struct fault *fault)
{
	if (!file[0])
		return 0;
	return fault_set_cause(fault, CAUSE_SET_BY_CONFIGURATION, -EPERM,
			       "[%s %s] is declared in %s, so a command cannot change it", kind,
			       name, file);
}
