/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Creates the logins that configuration files declare, and removes those that are no longer
 * declared.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "discovery/address-scope.h"
#include "host/interface.h"
#include "pathd/cause.h"
#include "steps.h"

void reconcile_report_unknown(struct manager *manager, struct command *reload_command)
{
	const struct config_objects *config_objects = manager->setup.config->config_objects;
	const struct reconcile_step *step;
	struct fault fault;

	list_for_each(step, &manager->operations->config_steps, node)
		if (step->reload_command == reload_command)
			return;
	for (size_t i = 0; reload_command && config_objects && i < config_objects->count; i++) {
		const struct config_object *declared = &config_objects->all[i];
		const struct target *target = declared->kind == CONFIG_OBJECT_LOGIN
						      ? target_find(manager, declared->name)
						      : NULL;

		if (declared->kind != CONFIG_OBJECT_LOGIN ||
		    (target && (target_is_reported(target) || !list_empty(&target->sessions))))
			continue;
		fault_set_cause(&fault, CAUSE_TARGET_NOT_FOUND, -ENOENT,
				"no portal has reported this target; check its name in %s:%u",
				declared->file, declared->line);
		command_part(reload_command, declared->name, NULL, &fault);
	}
}

const struct session *login_session(const struct login_record *record)
{
	const struct session *session;

	list_for_each(session, &record->target->sessions, of_target)
		if (session->nexus.login_id == record->id)
			return session;
	return NULL;
}

/*
 * Returns true if a conflicting step for this target and portal is pending.
 * @login_id: record to log out, in which case logouts of other records do not conflict; 0: every
 *   step conflicts
 */
static bool has_pending_step(const struct manager *manager, const char *target_name,
			     const char *portal, uint64_t login_id)
{
	const struct reconcile_step *step;

	list_for_each(step, &manager->operations->config_steps, node)
		if (strcmp(step->target_name, target_name) == 0 &&
		    strcmp(step->portal, portal) == 0 &&
		    (login_id == 0 || step->login_id == 0 || step->login_id == login_id))
			return true;
	return false;
}

/* ---- declared logins ---- */

/*
 * Counts the sessions that match the declaration. @from restricts the count to one interface; NULL
 * counts all.
 */
static size_t count_logins(struct manager *manager, const struct target *target,
			   const struct iscsi_address *address,
			   const struct config_object *declared, const char *from)
{
	const struct login_record *record;
	const struct session *session;
	size_t count = 0;

	list_for_each(record, &target->login_records, of_target)
		if (iscsi_address_equal(&record->address, address) &&
		    strcmp(record->file, declared->file) == 0 &&
		    record->all_portals == (declared->login.portal_count == 0) &&
		    (!from || interface_same_or_unset(record->from, from)) &&
		    reconcile_options_match(manager, record->options, declared))
			list_for_each(session, &target->sessions, of_target)
				count += session->nexus.login_id == record->id &&
					 session->nexus.wanted;
	return count;
}

static void log_in(struct manager *manager, const struct config_object *declaration,
		   const struct iscsi_address *address, struct command *reload_command)
{
	cleanup(reconcile_options_wipe) struct reconcile_options declared = { 0 };
	struct reconcile_step *step = reconcile_step_new(manager, reload_command, "logged in");
	struct manager_reply reply;
	struct fault fault = { 0 };
	const char *portal;
	int code;

	portal = iscsi_address_format(address, false, step->portal);
	snprintf(step->target_name, sizeof(step->target_name), "%.*s", ISCSI_NAME_SIZE - 1,
		 declaration->name);
	snprintf(step->object, sizeof(step->object), "login %s at %s", step->target_name, portal);
	reply = reconcile_step_reply(step);
	code = reconcile_options_read(manager, declaration, &declared, &fault);
	if (code == 0)
		code = manager_login(manager, step->target_name, &portal, 1, &declared.options,
				     &reply, &fault);
	reconcile_step_started(step, code, &fault);
}

/* Adds the portals that the file lists as static addresses, so that they need no discovery. */
static void add_declared_portals(struct target *target, const struct config_object_login *login)
{
	struct target_instance *instance;

	for (size_t i = 0; i < login->portal_count; i++) {
		if (target_address(target, &login->portals[i]))
			continue;
		instance = target_instance_get(target, NULL);
		instance->transient = true;
		target_instance_add_address(instance, &login->portals[i]);
	}
}

/* Targets report all their addresses, including some that this host cannot use. */
static bool is_usable_portal(const struct target *target, const struct config_object_login *login,
			     const struct iscsi_address *address)
{
	const char *from[LOGIN_INTERFACES_MAX];
	const struct manager_login_options interfaces = reconcile_interfaces(login, from);

	return login->portal_count > 0 ||
	       !address_unusable_reason(target, address, login_interfaces_explicit(&interfaces));
}

static bool is_portal_selected(const struct config_object_login *login,
			       const struct iscsi_address *address)
{
	for (size_t i = 0; i < login->portal_count; i++)
		if (iscsi_address_equal(&login->portals[i], address))
			return true;
	return login->portal_count == 0;
}

static size_t declared_sessions(const struct config_object *declared)
{
	return declared->login.sessions > 0 ? declared->login.sessions : 1;
}

static bool has_logins(struct manager *manager, const struct target *target,
		       const struct iscsi_address *address, const struct config_object *declared)
{
	const char *from[LOGIN_INTERFACES_MAX];
	const struct manager_login_options requested = reconcile_interfaces(&declared->login, from);
	struct login_interfaces interfaces;

	if (requested.from_count == 0)
		return count_logins(manager, target, address, declared, NULL) >=
		       declared_sessions(declared);
	login_interfaces_find(target, address, &requested, &interfaces);
	for (size_t i = 0; i < interfaces.count; i++)
		if (count_logins(manager, target, address, declared, interfaces.from[i]) <
		    declared_sessions(declared))
			return false;
	return true;
}

/*
 * The spelling in the file is used only for a new target, because an earlier source is more
 * reliable.
 */
static struct target *declared_target(struct manager *manager, const struct config_object *declared)
{
	struct target *target = target_find(manager, declared->name);

	if (target || declared->login.portal_count == 0)
		return target;
	target = target_get(manager, declared->name);
	target_set_spelling(target, declared->login.spelling);
	return target;
}

static bool was_logged_out(const struct target *target, const struct iscsi_address *address)
{
	const struct login_record *record;

	list_for_each(record, &target->login_records, of_target)
		if (iscsi_address_equal(&record->address, address) && record->file[0] &&
		    !login_session(record))
			return true;
	return false;
}

/* Only a reload reverts a logout. */
static bool stays_logged_out(const struct target *target, const struct iscsi_address *address)
{
	const struct login_record *record;

	list_for_each(record, &target->login_records, of_target)
		if (iscsi_address_equal(&record->address, address) && record->file[0] &&
		    login_is_logged_out(record))
			return true;
	return false;
}

/* A new portal is used only if follow_portals() has accepted it, or if the login is new. */
static bool may_add_discovered(const struct target *target, const struct iscsi_address *address,
			       bool had_logins)
{
	return !was_logged_out(target, address) &&
	       (!had_logins || known_portal_origin(target, address) != STORE_PORTAL_NEW);
}

static bool has_declared_record(const struct target *target)
{
	const struct login_record *record;

	list_for_each(record, &target->login_records, of_target)
		if (record->file[0] && record->all_portals)
			return true;
	return false;
}

/* A target can list an address several times. Only the first entry is a candidate. */
static bool is_candidate_portal(const struct target *target,
				const struct config_object_login *login,
				const struct iscsi_address *address)
{
	return target_address(target, address) == address && is_portal_selected(login, address) &&
	       is_usable_portal(target, login, address);
}

/* Returns whether a login to @address is missing, and no step is creating it. */
static bool lacks_login(struct manager *manager, const struct target *target,
			const struct iscsi_address *address, const struct config_object *declared)
{
	char portal[ISCSI_ADDRESS_TEXT_SIZE];

	iscsi_address_format(address, false, portal);
	return !has_pending_step(manager, declared->name, portal, 0) &&
	       !has_logins(manager, target, address, declared);
}

static void log_in_all_portals(struct manager *manager, const struct config_object *declared,
			       struct command *reload_command, bool after_discovery)
{
	struct target *target = declared_target(manager, declared);
	const bool had_logins = target && has_declared_record(target);
	const struct target_instance *instance;

	if (!target || !reconcile_has_secrets(declared))
		return;
	add_declared_portals(target, &declared->login);
	list_for_each(instance, &target->instances, node)
		for (size_t i = 0; i < instance->address_count; i++) {
			const struct iscsi_address *address = &instance->addresses[i];

			if (!is_candidate_portal(target, &declared->login, address))
				continue;
			if (after_discovery && !may_add_discovered(target, address, had_logins))
				continue;
			if (!reload_command && stays_logged_out(target, address))
				continue;
			if (lacks_login(manager, target, address, declared))
				log_in(manager, declared, address, reload_command);
		}
}

static void add_logins(struct manager *manager, struct command *reload_command,
		       bool after_discovery)
{
	const struct config_objects *config_objects = manager->setup.config->config_objects;

	for (size_t i = 0; config_objects && i < config_objects->count; i++)
		if (config_objects->all[i].kind == CONFIG_OBJECT_LOGIN)
			log_in_all_portals(manager, &config_objects->all[i], reload_command,
					   after_discovery);
}

void reconcile_add_logins(struct manager *manager, struct command *reload_command)
{
	add_logins(manager, reload_command, false);
}

void reconcile_add_discovered(struct manager *manager)
{
	add_logins(manager, NULL, true);
}

/* ---- logins that are no longer declared ---- */

/* Returns how many declared records with the same portal and interface precede @record. */
static size_t index_on_interface(const struct login_record *record)
{
	const struct login_record *other;
	size_t number = 0;

	list_for_each(other, &record->target->login_records, of_target) {
		if (other == record)
			break;
		number += other->file[0] &&
			  iscsi_address_equal(&other->address, &record->address) &&
			  strcmp(other->from, record->from) == 0;
	}
	return number;
}

static bool is_declared(const struct manager *manager, const struct login_record *record)
{
	const struct config_objects *config_objects = manager->setup.config->config_objects;
	const struct config_object *declared = config_objects
						       ? config_objects_find(config_objects,
									     CONFIG_OBJECT_LOGIN,
									     record->target->name)
						       : NULL;
	const char *from[LOGIN_INTERFACES_MAX];
	struct manager_login_options interfaces;

	if (!declared || !is_portal_selected(&declared->login, &record->address) ||
	    index_on_interface(record) >= declared_sessions(declared))
		return false;
	interfaces = reconcile_interfaces(&declared->login, from);
	/* an unbound login is bound later */
	return !*record->from || login_interfaces_include(&interfaces, record->from);
}

const char *reconcile_declaring_file(const struct login_record *record)
{
	return is_declared(record->target->manager, record) ? record->file : "";
}

/*
 * Removes the addresses that add_declared_portals() added. An instance added by command has options
 * and is kept.
 */
static void remove_declared_portals(struct target *target)
{
	struct target_instance *instance;
	struct target_instance *after;

	list_for_each_safe(instance, after, &target->instances, node)
		if (!instance->portal && !instance->options)
			target_instance_free(instance);
		else if (instance->hidden)
			instance->address_count = 0;
}

/*
 * Runs after the logout. The files may have been reloaded meanwhile, so check the record again.
 * Then start the logins to the same portal that had to wait.
 */
static void delete_login(struct reconcile_step *step)
{
	struct login_record *record;

	list_for_each(record, &step->manager->sessions->login_records, node)
		if (record->id == step->login_id) {
			if (!is_declared(step->manager, record)) {
				remove_declared_portals(record->target);
				login_record_delete(step->manager, record);
			}
			break;
		}
	reconcile_add_logins(step->manager, step->reload_command);
}

/*
 * Logs out only the record's own session, because commands may have created others at the same
 * portal.
 */
static void log_out(struct manager *manager, const struct login_record *record,
		    struct command *reload_command)
{
	const struct session *session = login_session(record);
	struct reconcile_step *step =
		reconcile_step_new(manager, reload_command,
				   session ? "logged out: no longer in the configuration"
					   : "removed: no longer in the configuration");
	struct manager_session_selector which = { .has_session = true, .keep_used_paths = true };
	struct manager_reply reply;
	struct fault fault = { 0 };

	iscsi_address_format(&record->address, false, step->portal);
	memcpy(step->target_name, record->target->name, sizeof(step->target_name));
	snprintf(step->object, sizeof(step->object), "login %s at %s", step->target_name,
		 step->portal);
	step->login_id = record->id;
	step->on_success = delete_login;
	if (!session) {
		reconcile_step_done(step, NULL);
		return;
	}
	which.session_id = session->nexus.id;
	reply = reconcile_step_reply(step);
	reconcile_step_started(step, manager_logout(manager, &which, false, &reply, &fault),
			       &fault);
}

/* The users of maps are unknown until adoption and crash recovery have finished. */
static bool map_users_known(const struct manager *manager)
{
	return !manager->adoption.running && !crash_recovery_blocks_maps(manager);
}

void reconcile_remove_logins(struct manager *manager, struct command *reload_command)
{
	const struct login_record *record;
	const struct login_record *after;

	list_for_each_safe(record, after, &manager->sessions->login_records, node) {
		char portal[ISCSI_ADDRESS_TEXT_SIZE];

		iscsi_address_format(&record->address, false, portal);
		if (!record->file[0] || is_declared(manager, record) ||
		    has_pending_step(manager, record->target->name, portal, record->id))
			continue;
		if (map_users_known(manager))
			log_out(manager, record, reload_command);
		else
			command_part(
				reload_command, record->target->name, NULL,
				&(struct fault){
					.code = -EBUSY,
					.text = "cannot remove this login, which is no longer in the "
						"configuration, until pathd has checked whether its maps "
						"are in use; reload again" });
	}
}
