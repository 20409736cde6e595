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
#include "wish-steps.h"

/* ---- portals and iSNS servers ---- */

static void name_portal(struct wish_step *step, bool isns, const char *name)
{
	snprintf(step->object, sizeof(step->object), "%s %s", isns ? "isns" : "portal", name);
}

static void log_in_to_found(struct wish_step *step)
{
	wishes_log_in(step->manager, step->whole);
}

/*
 * Returns true if this reload is already adding @portal. Steps of other reloads are ignored,
 * because they may have different options.
 */
static bool is_asked(const struct manager *manager, const struct command *whole, const char *portal)
{
	const struct wish_step *step;

	list_for_each(step, &manager->wish_steps, node)
		if (step->whole == whole && step->then == log_in_to_found &&
		    strcmp(strchr(step->object, ' ') + 1, portal) == 0)
			return true;
	return false;
}

static void add_portal(struct manager *manager, const struct wish *wish, struct command *whole)
{
	cleanup(wish_options_wipe) struct wish_options wished = { 0 };
	struct wish_step *step = wish_step_new(manager, whole, "is asked for its targets");
	struct manager_reply reply;
	struct fault fault = { 0 };
	int code;

	if (!step)
		return;
	name_portal(step, wish->kind == WISH_ISNS, wish->name);
	step->then = log_in_to_found;
	step->always = true; /* an unresponsive portal must not block logins through others */
	reply = wish_step_reply(step);
	code = wish_options_read(manager, wish, &wished, &fault);
	if (code == 0 && wish->kind == WISH_ISNS)
		code = manager_isns_add(manager, wish->name, wish->file, false, &reply, &fault);
	else if (code == 0)
		code = manager_portal_add(manager, wish->name, &wished.options, &reply, &fault);
	wish_step_begun(step, code, &fault);
}

/* Adds or updates the declared portals. Returns true if any of them needed that. */
static bool add_portals(struct manager *manager, struct command *whole)
{
	const struct wishes *wishes = manager->setup.config->wishes;
	bool any = false;

	for (size_t i = 0; wishes && i < wishes->count; i++) {
		const struct wish *wish = &wishes->all[i];
		const struct portal *portal;
		struct iscsi_address address;

		if ((wish->kind != WISH_PORTAL && wish->kind != WISH_ISNS) || !wish_is_readable(wish) ||
		    is_asked(manager, whole, wish->name) || iscsi_address_parse(wish->name, &address, NULL) < 0)
			continue;
		portal = portal_find(manager, &address);
		if (!portal || strcmp(portal->file, wish->file) != 0 ||
		    portal->options.has_auth != (wish->login.secret_file[0] != '\0') ||
		    !wish_options_kept(manager, &portal->options, wish)) {
			add_portal(manager, wish, whole);
			any = true;
		}
	}
	return any;
}

static void add_portals_again(struct wish_step *step)
{
	add_portals(step->manager, step->whole);
}

static void remove_unwished_portals(struct manager *manager, struct command *whole)
{
	const struct wishes *wishes = manager->setup.config->wishes;
	const struct portal *portal;
	const struct portal *after;

	list_for_each_safe(portal, after, &manager->portals, node) {
		struct wish_step *step;
		struct manager_reply reply;
		struct fault fault = { 0 };

		if (!portal->file[0] ||
		    (wishes && wishes_find(wishes, portal->isns ? WISH_ISNS : WISH_PORTAL, portal->name)))
			continue;
		step = wish_step_new(manager, whole, "forgotten: no file says it any more");
		if (!step)
			return;
		name_portal(step, portal->isns != NULL, portal->name);
		step->then = add_portals_again; /* the files may have been reloaded meanwhile */
		reply = wish_step_reply(step);
		wish_step_begun(step, portal_remove(portal, &reply, &fault), &fault);
	}
}

/* ---- maps ---- */

static struct wish_step *map_step(struct manager *manager, const char *name, struct command *whole,
				  const char *detail)
{
	struct wish_step *step = wish_step_new(manager, whole, detail);

	if (!step)
		return NULL;
	step->of_map = true;
	snprintf(step->object, sizeof(step->object), "map %s", name);
	return step;
}

/* Returns true if the configuration specifies a different name than the map has. */
static bool is_misnamed(const struct map_record *record)
{
	return record->map && record->wish && !map_record_excluded(record) && record->wish->map.name[0] &&
	       strcmp(record->wish->map.name, record->stored.name) != 0;
}

/* Returns true if the new name still belongs to another map that is also to be renamed. */
static bool waits_for_name(const struct manager *manager, const struct map_record *record)
{
	const struct map_record *other;

	list_for_each(other, &manager->map_records, node)
		if (other != record && is_misnamed(other) &&
		    strcmp(other->stored.name, record->wish->map.name) == 0)
			return true;
	return false;
}

static void rename_maps(struct manager *manager, struct command *whole);

static void rename_others(struct wish_step *step)
{
	rename_maps(step->manager, step->whole);
}

static void rename_map(struct manager *manager, const struct map_record *record, const char *name,
		       struct command *whole)
{
	struct wish_step *step = map_step(manager, record->stored.name, whole, "has another name");
	struct manager_reply reply;
	struct fault fault = { 0 };

	if (!step)
		return;
	step->then = rename_others;
	reply = wish_step_reply(step);
	wish_step_begun(step, map_rename(record->map, name, &reply, &fault), &fault);
}

/*
 * Renames the maps that need not wait for another rename. If the remaining maps wait for each other
 * in a cycle, one of them gets a temporary name.
 */
static void rename_maps(struct manager *manager, struct command *whole)
{
	const struct map_record *waits = NULL;
	const struct map_record *record;
	bool any = false;
	char name[PLANE_NAME_MAX];

	list_for_each(record, &manager->map_records, node) {
		if (!is_misnamed(record) || record->changing) {
			any |= record->changing;
		} else if (waits_for_name(manager, record)) {
			waits = record;
		} else {
			any = true;
			rename_map(manager, record, record->wish->map.name, whole);
		}
	}
	if (!waits || any)
		return;
	snprintf(name, sizeof(name), "%.*s.old", PLANE_NAME_MAX - 5, waits->stored.name);
	rename_map(manager, waits, name, whole);
}

static void exclude_map(struct manager *manager, const struct map_record *record, struct command *whole)
{
	struct wish_step *step = map_step(manager, record->stored.name, whole, "ended: it is not to be used");
	const struct manager_reply reply = step ? wish_step_reply(step) : (struct manager_reply){ 0 };
	struct fault fault = { 0 };

	if (step)
		wish_step_begun(step, manager_map_remove(manager, record->stored.name, false, &reply, &fault),
			   &fault);
}

/*
 * Map settings are already in effect. This reports the changes and starts the slow operations:
 * removal and renaming.
 */
void wishes_follow_maps(struct manager *manager, struct command *whole)
{
	struct map_record *record;

	list_for_each(record, &manager->map_records, node) {
		char object[PLANE_NAME_MAX + 8];

		snprintf(object, sizeof(object), "map %s", record->stored.name);
		if (record->rewished)
			command_part(whole, object, "has other settings", NULL);
		record->rewished = false;
		if (!record->map)
			continue;
		if (map_record_excluded(record) && !record->map->hidden)
			exclude_map(manager, record, whole);
	}
	rename_maps(manager, whole);
}

/* ---- startup and reload ---- */

void wishes_start(struct manager *manager)
{
	struct map_record *record;

	list_for_each(record, &manager->map_records, node)
		record->rewished = false; /* the settings at startup are not a change */
	add_portals(manager, NULL);
	wishes_log_in(manager, NULL);
}

int manager_fulfil(struct manager *manager, const struct manager_reply *reply, struct fault *fault)
{
	struct command *whole = NULL;
	struct wish_step *all; /* placeholder step, pending until all other steps have started */
	const int code = command_new(manager, reply, &whole, fault);

	if (code < 0)
		return code;
	all = wish_step_new(manager, whole, NULL);
	wishes_log_out(manager, whole);
	remove_unwished_portals(manager, whole);
	/*
	 * Logins inherit options from their portal, so they wait until changed portals have been
	 * updated.
	 */
	if (!add_portals(manager, whole))
		wishes_log_in(manager, whole);
	if (all) {
		wish_step_free(all);
		command_release(whole);
	}
	wishes_go_on(manager, whole, false);
	command_release(whole);
	return 0;
}

int wish_may_change(const char *file, const char *what, struct fault *fault)
{
	if (!file[0])
		return 0;
	return fault_because(fault, CAUSE_SET_ELSEWHERE, -EPERM, "%s is set in %s", what, file);
}
