/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Creates the logins that configuration files declare, and updates their options. */
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "discovery/address-scope.h"
#include "host/interface.h"
#include "util/memory.h"

#include "steps.h"

/* The declaration of one target. */
struct declared_login {
	struct reconcile_run *run;
	struct declared_options declared;
	struct fault fault; /* from reading ->declared */
	const char *name;
	struct target *target; /* NULL only in a dry run */
	bool after_discovery;
	bool had_logins; /* to all portals */
	bool is_complete;
};

/* Returns the first declared record at @address for which @test holds, or any if it is NULL. */
static const struct login_record *find_record(const struct target *target,
					      const struct iscsi_address *address,
					      bool (*test)(const struct login_record *record))
{
	const struct login_record *record;

	list_for_each(record, &target->login_records, of_target)
		if (record->file[0] && iscsi_address_equal(&record->address, address) &&
		    (!test || test(record)))
			return record;
	return nullptr;
}

static bool has_no_session(const struct login_record *record)
{
	return !login_session(record);
}

static size_t count_logins(const struct declared_login *login, const struct iscsi_address *address,
			   const char *from)
{
	const struct manager_login_options *options = &login->declared.options;
	const struct login_record *record;
	size_t count = 0;

	list_for_each(record, &login->target->login_records, of_target) {
		const struct session *session;

		/* If `all` finds no interface, such as while one is down, a bound login suffices. */
		if (!iscsi_address_equal(&record->address, address) ||
		    strcmp(record->file, options->file) != 0 ||
		    record->all_portals != options->discovered ||
		    !(interface_same_or_unset(record->from, from) ||
		      (!*from && options->from_count > 0 &&
		       login_interfaces_include(options, record->from))))
			continue;
		session = login_session(record);
		count += session && session->nexus.wanted &&
			 declared_options_match(login->run->manager, &login->declared,
						login->target, address, record->options);
	}
	return count;
}

static bool needs_login(const struct declared_login *login, const struct iscsi_address *address)
{
	const struct target *target = login->target;
	struct login_interfaces interfaces;

	if (!target)
		return true;
	/* A skipped line must not remove an option or a binding. */
	if (!login->is_complete && find_record(target, address, nullptr))
		return false;
	/* Only a reload reverts a logout. */
	if (!login->run->command && find_record(target, address, login_is_logged_out))
		return false;
	if (login->after_discovery &&
	    (find_record(target, address, has_no_session) ||
	     (login->had_logins && known_portal_origin(target, address) == STORE_PORTAL_NEW)))
		return false;
	login_interfaces_find(target, address, &login->declared.options, &interfaces);
	for (size_t i = 0; i < interfaces.count; i++)
		if (count_logins(login, address, interfaces.from[i]) <
		    login->declared.options.sessions)
			return true;
	return false;
}

/* Returns whether the login, or a portal whose options it may inherit, is being changed. */
static bool is_changing(const struct declared_login *login, const char *address)
{
	struct manager *manager = login->run->manager;
	const struct portal *portal;

	list_for_each(portal, &manager->discovery->portals, node)
		if (login->target && target_is_reported_by(login->target, portal) &&
		    reconcile_has_step(manager, "", portal->name, 0))
			return true;
	return reconcile_has_step(manager, login->name, address, 0);
}

static void log_in(const struct declared_login *login, const struct iscsi_address *address)
{
	struct reconcile_run *run = login->run;
	char text[ISCSI_ADDRESS_TEXT_SIZE];
	const char *portal = iscsi_address_format(address, false, text);
	struct fault fault = login->fault;
	struct reconcile_step *step;
	struct manager_reply reply;
	bool exists;

	if (!needs_login(login, address))
		return;
	if (is_changing(login, portal)) {
		run->manager->operations->config_has_postponed_login |= !run->dry_run;
		return;
	}
	exists = login->target && find_record(login->target, address, nullptr) &&
		 !find_record(login->target, address, has_no_session);
	step = reconcile_step_new(run, exists ? "updated" : "logged in",
				  exists ? "would be updated" : "would log in", "login %s at %s",
				  login->name, portal);
	if (run->dry_run) {
		run->adds_logins = true;
		reconcile_step_done(step, nullptr);
		return;
	}
	snprintf(step->target_name, sizeof(step->target_name), "%s", login->name);
	strcpy(step->portal, portal);
	step->is_stored = true;
	reply = reconcile_step_reply(step);
	reconcile_step_started(step,
			       fault.code
				       ?: manager_login(run->manager,
							target_spelling(login->target), &portal, 1,
							&login->declared.options, &reply, &fault),
			       &fault);
}

/*
 * A target reports all its addresses, some of them repeatedly, and some that this host cannot use.
 * A portal that it omits at present keeps its login, which must get a new secret too.
 */
static void log_in_to_all_portals(const struct declared_login *login)
{
	const bool is_bound = login_interfaces_explicit(&login->declared.options);
	const struct target *target = login->target;
	cleanup(freep) struct iscsi_address *omitted =
		memory_new_array(list_count(&target->login_records) + 1, sizeof(*omitted));
	const struct target_instance *instance;
	const struct login_record *record;
	size_t count = 0;

	list_for_each(record, &target->login_records, of_target)
		if (record->all_portals && !target_address(target, &record->address) &&
		    find_record(target, &record->address, nullptr) == record)
			omitted[count++] = record->address;
	list_for_each(instance, &target->instances, node)
		for (size_t i = 0; i < instance->address_count; i++) {
			const struct iscsi_address *address = &instance->addresses[i];

			if (target_address(target, address) == address &&
			    !address_unusable_reason(target, address, is_bound))
				log_in(login, address);
		}
	for (size_t i = 0; i < count; i++)
		log_in(login, &omitted[i]);
}

static void add_target(struct reconcile_run *run, const struct config_object *section,
		       struct target *target, bool after_discovery, bool is_complete)
{
	struct declared_login login = { .run = run,
					.name = target ? target->name : section->name,
					.target = target,
					.after_discovery = after_discovery,
					.is_complete = is_complete };
	const struct login_record *record;

	if (!config_object_has_secrets(section))
		return;
	declared_options_read(run->manager, section, true, &login.declared, &login.fault);
	if (!login.declared.options.discovered) {
		for (size_t i = 0; i < section->login.portal_count; i++)
			log_in(&login, &section->login.portals[i]);
	} else if (target) {
		list_for_each(record, &target->login_records, of_target)
			login.had_logins |= record->file[0] && record->all_portals;
		log_in_to_all_portals(&login);
	}
	declared_options_wipe(&login.declared);
}

/* Makes the `portal` lines the target's static addresses, so that they need no discovery. */
static struct target *prepare_target(struct manager *manager, const struct config_object *section)
{
	const struct config_object_login *login = &section->login;
	struct target *target = target_find(manager, section->name);

	/* The spelling in the file is less reliable than any earlier source. */
	if (!target && login->portal_count > 0) {
		target = target_get(manager, section->name);
		target_set_spelling(target, login->spelling);
	}
	if (target)
		target_set_declared_portals(target, login->portals, login->portal_count);
	return target;
}

static void add_logins(struct reconcile_run *run, bool after_discovery)
{
	struct manager *manager = run->manager;
	const bool is_complete = declared_is_complete(manager);
	struct target *target, *after;
	bool has_all_targets = false;

	config_for_each_object(section, manager->setup.config, CONFIG_OBJECT_LOGIN) {
		target = run->dry_run ? target_find(manager, section->name)
				      : prepare_target(manager, section);
		add_target(run, section, target, after_discovery, is_complete);
	}
	config_for_each_object(section, manager->setup.config, CONFIG_OBJECT_PORTAL)
		has_all_targets |= section->login.all_targets;
	if (!has_all_targets)
		return;
	list_for_each_safe(target, after, &manager->discovery->targets, node) {
		const struct config_object *section = declared_section(target);

		if (!section || section->kind != CONFIG_OBJECT_PORTAL)
			continue;
		if (!run->dry_run)
			target_set_declared_portals(target, nullptr, 0);
		add_target(run, section, target, after_discovery, is_complete);
	}
}

void reconcile_add_logins(struct reconcile_run *run)
{
	add_logins(run, false);
}

void reconcile_add_discovered_logins(struct reconcile_run *run)
{
	add_logins(run, true);
}
