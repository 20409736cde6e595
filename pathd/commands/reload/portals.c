/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Adds, updates and removes the declared discovery portals and iSNS servers. */
#include <string.h>

#include "base/cleanup.h"

#include "steps.h"

/* An unresponsive portal must not delay the logins through the others. */
static void log_in_after_discovery(struct reconcile_step *step, const struct fault *fault)
{
	reconcile_add_logins(step->run);
}

static bool is_current(struct manager *manager, const struct portal *portal,
		       const struct declared_options *declared)
{
	const struct manager_login_options *options = &declared->options;

	return portal && strcmp(portal->file, options->file) == 0 &&
	       strcmp(portal->from, options->from_count > 0 ? options->from[0] : "") == 0 &&
	       declared_options_match(manager, declared, nullptr, nullptr, &portal->options);
}

static void add_portal(struct reconcile_run *run, const struct config_object *section)
{
	cleanup(declared_options_wipe) struct declared_options declared = { 0 };
	struct manager *manager = run->manager;
	const struct portal *portal = declared_portal(manager, section);
	struct reconcile_step *step;
	struct manager_reply reply;
	struct fault fault = { 0 };
	int code;

	if (!config_object_has_secrets(section))
		return;
	code = declared_options_read(manager, section, false, &declared, &fault);
	if (code == 0 && is_current(manager, portal, &declared))
		return;
	step = reconcile_step_new(run, "queried for targets",
				  portal ? "would be updated" : "would be added", "%s %s",
				  config_object_kind_name(section->kind), section->name);
	snprintf(step->portal, sizeof(step->portal), "%s", section->name);
	step->is_stored = true;
	step->then = log_in_after_discovery;
	reply = reconcile_step_reply(step);
	if (run->dry_run) {
		run->adds_logins |= !portal;
		reconcile_step_done(step, nullptr);
		return;
	}
	if (code == 0 && section->kind == CONFIG_OBJECT_ISNS)
		code = manager_isns_add(manager, section->name, section->file, false, &reply,
					&fault);
	else if (code == 0)
		code = manager_portal_add(manager, section->name, &declared.options, &reply,
					  &fault);
	reconcile_step_started(step, code, &fault);
}

bool reconcile_awaits_discovery(struct manager *manager)
{
	const struct config *config = manager->setup.config;
	bool has_all_targets = false;

	config_for_each_object(section, config, CONFIG_OBJECT_LOGIN) {
		const struct target *target = target_find(manager, section->name);

		if (section->login.portal_count == 0 &&
		    (!target || (!target_is_reported(target) && target->session_count == 0)))
			return true;
	}
	config_for_each_object(section, config, CONFIG_OBJECT_PORTAL) {
		const struct portal *portal = declared_portal(manager, section);

		if (section->login.all_targets && portal && portal->instance_count == 0)
			return true;
		has_all_targets |= section->login.all_targets;
	}
	config_for_each_object(section, config, CONFIG_OBJECT_MAP)
		if (has_all_targets && map_section_is_awaited(manager, section))
			return true;
	return false;
}

/* The reload waits only for a discovery that may add a target, because the portal may be down. */
static void repeat_discovery(struct reconcile_run *run, struct portal *portal, bool lacks_target)
{
	const struct config_object *section = declared_portal_section(portal);
	struct reconcile_step *step;
	struct manager_reply reply;
	struct fault fault = { 0 };

	if (reconcile_has_step(run->manager, "", portal->name, 0))
		return;
	if (!lacks_target && !(section && section->login.all_targets)) {
		if (section && !portal->isns)
			portal_schedule_discovery(portal, 0);
		return;
	}
	step = reconcile_step_new(run, nullptr, nullptr, "%s %s", portal->isns ? "isns" : "portal",
				  portal->name);
	reply = reconcile_step_reply(step);
	reconcile_step_started(step,
			       (portal->isns ? manager_isns_refresh
					     : manager_portal_refresh)(run->manager, portal->name,
								       &reply, &fault),
			       &fault);
}

void reconcile_add_portals(struct reconcile_run *run)
{
	struct manager *manager = run->manager;
	struct portal *portal, *after;
	bool lacks_target;

	config_for_each_object(section, manager->setup.config, CONFIG_OBJECT_PORTAL)
		add_portal(run, section);
	config_for_each_object(section, manager->setup.config, CONFIG_OBJECT_ISNS)
		add_portal(run, section);
	if (!run->command || run->dry_run)
		return;
	lacks_target = reconcile_awaits_discovery(manager);
	list_for_each_safe(portal, after, &manager->discovery->portals, node)
		repeat_discovery(run, portal, lacks_target);
}

/* Makes the logins at the addresses that only removed portals list depend on another discovery. */
static void release_addresses(struct manager *manager)
{
	struct login_record *record;

	list_for_each(record, &manager->sessions->login_records, node) {
		struct session *session = session_at_slot(record->target, record->slot);

		if (!declared_loses_address(record))
			continue;
		record->all_portals = false;
		if (session) {
			session->identity.all_portals = false;
			login_store(session);
		}
	}
}

void reconcile_remove_portals(struct reconcile_run *run)
{
	const struct portal *portal, *after;

	if (!declared_is_complete(run->manager))
		return;
	if (!run->dry_run)
		release_addresses(run->manager);
	list_for_each_safe(portal, after, &run->manager->discovery->portals, node) {
		struct reconcile_step *step;
		struct manager_reply reply;

		if (!declared_portal_is_surplus(portal) ||
		    (!run->command && declared_by_import(portal->file)))
			continue;
		step = reconcile_step_new(run, "removed: no longer in the configuration",
					  "would be removed: no longer in the configuration",
					  "%s %s", portal->isns ? "isns" : "portal", portal->name);
		reply = reconcile_step_reply(step);
		if (run->dry_run)
			reconcile_step_done(step, nullptr);
		else
			portal_remove(portal, &reply);
	}
}
