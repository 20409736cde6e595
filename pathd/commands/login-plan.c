/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Determines the sessions that a login command affects, existing or new, with their slots and
 * options.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "discovery/address-scope.h"
#include "login-change.h"
#include "pathd/cause.h"
#include "maps/identity/identity.h"
#include "util/memory.h"

/*
 * Reports success for a session that is up. Otherwise @command waits for the login, and any backoff
 * delay is skipped.
 */
static void join_or_report_login(struct session *session, bool changed, struct command *command)
{
	const bool is_up = session->nexus.number != 0 && session->nexus.state == MANAGER_SESSION_UP;

	if (is_up && changed) {
		command_part_session_deferred(
			command, session->identity.name,
			"already logged in; the new settings take effect at the next login",
			session->nexus.id);
		return;
	}
	if (is_up) {
		command_part_session_unchanged(command, session->identity.name, "already logged in",
					       session->nexus.id);
		return;
	}
	command_join(&session->login_commands, command);
	if (session->nexus.state == MANAGER_SESSION_RECONNECTING ||
	    session->nexus.state == MANAGER_SESSION_FAILED)
		session_connect(session, true);
}

/* Returns the entry of the oldest pending command that claims @slot, or NULL. */
static const struct planned_session *find_pending_slot(struct manager *manager,
						       const struct target *target, uint16_t slot)
{
	const struct login_change *change;

	list_for_each(change, &manager->operations->login_changes, node)
		for (size_t i = 0; i < change->count; i++)
			if (change->planned[i].slot == slot &&
			    strcmp(change->target_name, target->name) == 0)
				return &change->planned[i];
	return NULL;
}

bool session_has_slot(struct manager *manager, const struct target *target, uint16_t slot)
{
	return session_at_slot(target, slot) || find_pending_slot(manager, target, slot);
}

uint16_t session_free_slot(struct manager *manager, const struct target *target,
			   const struct iscsi_address *address, const char *from)
{
	const struct login_record *record;
	uint16_t slot = 0;

	list_for_each(record, &target->login_records, of_target)
		if (iscsi_address_equal(&record->address, address) &&
		    (!from || strcmp(record->from, from) == 0) &&
		    !session_has_slot(manager, target, record->slot))
			return record->slot;
	while (slot < UINT16_MAX &&
	       (session_has_slot(manager, target, slot) || login_record_at(target, slot)))
		slot++;
	return slot;
}

static struct planned_session *alloc_entry(struct login_change *change)
{
	struct planned_session *wanted;

	if (change->count == change->capacity) {
		const size_t capacity = change->capacity ? 2 * change->capacity : 8;

		change->planned = memory_resize(change->planned, capacity,
						sizeof(*change->planned));
		change->capacity = capacity;
	}
	wanted = &change->planned[change->count];
	memset(wanted, 0, sizeof(*wanted));
	return wanted;
}

/*
 * Copies @from to @requested. If @from specifies "no authentication", the credentials of the portal
 * or target apply.
 */
static void resolve_credentials(const struct target *target, const struct iscsi_address *address,
				const struct store_options *from, struct store_options *requested)
{
	struct store_options inherited = { 0 };

	memcpy(requested, from, sizeof(*requested));
	if (!from->has_auth || from->credentials.auth != STORE_AUTH_NONE)
		return;
	target_options(target, address, &inherited);
	memcpy(&requested->credentials, &inherited.credentials, sizeof(requested->credentials));
	requested->from_portal = inherited.from_portal & STORE_FROM_AUTH;
	requested->from_target = inherited.from_target & STORE_FROM_AUTH;
}

/* Returns the mask of options to reset. A command normally keeps the options that it omits. */
static uint32_t options_to_reset(const struct login_change *change,
				 const struct store_options *options)
{
	return change->resets_omitted ? options_omitted(options, &change->explicit_options) : 0;
}

static void amend_record(const struct login_change *change, const struct login_record *record,
			 struct store_credentials *requested)
{
	struct store_options current;

	options_for_session(record->target, &record->address, record->options, &current);
	options_amend(requested, change->omitted_credentials, &current.credentials);
}

/*
 * Returns whether the login in @slot is one to all portals after the command. Only its file decides
 * that for a declared login. Naming the portal of a session to change its options has no effect.
 * @before: the value of its session; false if it has none
 */
static bool covers_all_portals(const struct login_change *change, const struct target *target,
			       uint16_t slot, bool before)
{
	const struct login_record *record = login_record_at(target, slot);

	if (!change->file[0] && record && record->file[0])
		return record->all_portals;
	return !change->explicit_portals || (before && !change->file[0]);
}

/* Plans a new session. Options in its stored record that the command omits are kept. */
static void plan_new_session(struct login_change *change, struct target *target,
			     const struct iscsi_address *address, const char *from,
			     const struct store_options *options)
{
	struct planned_session *wanted = alloc_entry(change);
	const struct login_record *record;

	wanted->address = *address;
	snprintf(wanted->from, sizeof(wanted->from), "%s", from);
	wanted->slot = session_free_slot(change->manager, target, address, from);
	record = login_record_at(target, wanted->slot);
	wanted->expected = change->explicit_portals || (record && record->expected);
	wanted->all_portals = covers_all_portals(change, target, wanted->slot, false);
	if (record && change->is_declaration) {
		options_for_declaration(target, address, options, record->options,
					&wanted->options);
		wanted->login_id = record->id;
	} else if (record) {
		struct store_options requested;

		resolve_credentials(target, address, options, &requested);
		amend_record(change, record, &requested.credentials);
		memcpy(&wanted->options, record->options, sizeof(*options));
		options_drop(&wanted->options, options_to_reset(change, record->options), target,
			     address);
		change->modifies_records |= !options_contain(change->manager, &wanted->options,
							     &requested) ||
					    wanted->expected != record->expected ||
					    wanted->all_portals != record->all_portals ||
					    strcmp(wanted->from, record->from) != 0;
		options_change(&wanted->options, &requested);
		wanted->login_id = record->id;
	} else {
		memcpy(&wanted->options, options, sizeof(*options));
		target_options(target, address, &wanted->options);
		wanted->is_new = true;
		change->modifies_records = true;
	}
	if (*options->iface_name)
		memcpy(wanted->options.iface_name, options->iface_name,
		       sizeof(options->iface_name));
	if (change->sets_initiator)
		memcpy(wanted->options.own_name, options->own_name, sizeof(options->own_name));
	wanted->stored = change->persistent || (record && (has_any_option(options) ||
							   strcmp(record->options->own_name,
								  wanted->options.own_name) != 0));
	change->count++;
}

/* Plans to store an existing session in its current state. */
static void plan_record_update(struct login_change *change, const struct session *session)
{
	struct planned_session *wanted = alloc_entry(change);

	wanted->address = session->identity.address;
	strcpy(wanted->from, session->identity.from);
	wanted->expected = session->nexus.expected;
	wanted->all_portals = session->identity.all_portals;
	memcpy(&wanted->options, session->options, sizeof(wanted->options));
	wanted->slot = session->identity.slot;
	wanted->stored = true;
	wanted->session_id = session->nexus.id;
	change->modifies_records = true;
	change->count++;
}

/* Returns true if @change comes from a file, or takes over a login that is no longer declared. */
static bool sets_owner(const struct login_change *change, const struct session *session)
{
	const struct login_record *record = login_record_at(session->target,
							    session->identity.slot);

	return change->file[0] || (change->persistent && record && record->file[0] &&
				   !*reconcile_declaring_file(record));
}

/* @alters_login: the command changes something that a stored login of @session contains */
static bool must_store_login(const struct login_change *change, const struct session *session,
			     bool alters_login)
{
	if (session->nexus.login_id == 0)
		return change->persistent;
	return alters_login || sets_owner(change, session);
}

/* Applies the options of @change to @session. Returns whether that has changed them. */
static bool change_options(const struct login_change *change, struct session *session,
			   bool restarts)
{
	const struct iscsi_address *address = &session->identity.address;
	const uint32_t dropped = options_to_reset(change, session->options);
	struct store_options requested, declared;

	if (change->is_declaration) {
		options_for_declaration(session->target, address, &change->explicit_options,
					session->options, &declared);
		options_for_session(session->target, address, &declared, &requested);
		session_replace_options(session, &requested);
		return true;
	}
	resolve_credentials(session->target, address, &change->explicit_options, &requested);
	options_amend(&requested.credentials, change->omitted_credentials,
		      &session->options->credentials);
	if (dropped == 0 && options_contain(change->manager, session->options, &requested) &&
	    !restarts)
		return false;
	session_change_options(session, &requested, dropped);
	return true;
}

static void update_existing_session(struct login_change *change, struct session *session,
				    const char *from)
{
	const bool binds = *from && !*session->identity.from;
	const bool becomes_awaited = change->explicit_portals && !session->nexus.expected;
	const bool all_portals = covers_all_portals(change, session->target, session->identity.slot,
						    session->identity.all_portals);
	const bool rescopes = all_portals != session->identity.all_portals;
	bool changes;

	if (!session->nexus.wanted && !change->only_store)
		session_cancel_removal(session);
	session->nexus.expected |= becomes_awaited;
	session->identity.all_portals = all_portals;
	session_note_auth(session);
	if (binds)
		session_set_interface(session, from);
	changes = change_options(change, session, binds && session->nexus.number == 0);
	if ((binds || rescopes) && session->kept_for_boot)
		login_keep_for_boot(session);
	if (must_store_login(change, session, changes || binds || rescopes || becomes_awaited))
		plan_record_update(change, session);
	if (!change->only_store)
		join_or_report_login(session, changes || binds, change->command);
}

/*
 * Plans the sessions for one portal and interface. A command's options apply to all existing
 * sessions, even beyond the requested number. A configuration file affects only as many as it
 * declares.
 */
static void plan_interface(struct login_change *change, struct target *target,
			   const struct iscsi_address *address, const char *from)
{
	const bool has_interfaces = change->interfaces.from_count > 0;

	for (uint32_t i = 0;; i++) {
		const bool more = i >= change->sessions;
		struct session *existing = login_interfaces_session(target, address, from, i,
								    has_interfaces && !more);

		if (more && (!existing || change->file[0]))
			break;
		if (existing)
			update_existing_session(change, existing, from);
		else
			plan_new_session(change, target, address, from, &change->explicit_options);
	}
}

/* A command that includes a portal confirms it. A login that pathd starts itself does not. */
static void confirm_portal(const struct login_change *change, struct target *target,
			   const struct iscsi_address *address)
{
	const enum store_portal_origin origin = known_portal_origin(target, address);
	struct session *session;

	if (origin == STORE_PORTAL_NEW && !change->explicit_portals)
		known_portal_set(target, address, STORE_PORTAL_CONFIRMED);
	if (origin != STORE_PORTAL_LEARNED || !change->command ||
	    (change->file[0] && !change->explicit_portals))
		return;
	known_portal_set(target, address, STORE_PORTAL_CONFIRMED);
	list_for_each(session, &target->sessions, of_target)
		session_note_auth(session);
	map_place_again(change->manager);
}

static void plan_portal(struct login_change *change, struct target *target,
			const struct iscsi_address *address)
{
	struct login_interfaces interfaces;

	confirm_portal(change, target, address);
	login_interfaces_find(target, address, &change->interfaces, &interfaces);
	for (size_t i = 0; i < interfaces.count; i++)
		plan_interface(change, target, address, interfaces.from[i]);
}

static bool seen_before(const struct target *target, const struct target_instance *until,
			size_t index)
{
	const struct iscsi_address *address = &until->addresses[index];
	const struct target_instance *instance;

	list_for_each(instance, &target->instances, node)
		for (size_t i = 0; i < instance->address_count; i++) {
			if (instance == until && i == index)
				return false;
			if (iscsi_address_equal(&instance->addresses[i], address))
				return true;
		}
	return false;
}

/*
 * Skips and reports an address that this host cannot use, since targets list all their addresses.
 * Portals that the user specifies explicitly do not go through this check.
 */
static bool skip_unusable_portal(struct login_change *change, const struct target *target,
				 const struct iscsi_address *address)
{
	const char *reason =
		address_unusable_reason(target, address,
					login_interfaces_explicit(&change->interfaces));
	char portal[ISCSI_ADDRESS_TEXT_SIZE];
	char detail[100];

	if (!reason)
		return false;
	snprintf(detail, sizeof(detail), "unusable from this host: %s", reason);
	command_part(change->command, iscsi_address_format(address, false, portal), detail, NULL);
	return true;
}

static int plan_all_portals(struct login_change *change, struct target *target, struct fault *fault)
{
	struct target_instance *instance;
	struct fault none = { 0 };
	size_t portals = 0;
	size_t skipped = 0;

	list_for_each(instance, &target->instances, node)
		for (size_t i = 0; i < instance->address_count; i++) {
			if (seen_before(target, instance, i))
				continue;
			if (skip_unusable_portal(change, target, &instance->addresses[i])) {
				skipped++;
				continue;
			}
			portals++;
			plan_portal(change, target, &instance->addresses[i]);
		}
	if (portals > 0)
		return 0;
	fault_set_cause(&none, skipped > 0 ? CAUSE_NO_USABLE_PORTAL : CAUSE_TARGET_NOT_FOUND,
			-ENOENT, "no portal of %s is %s", target->name,
			skipped > 0 ? "usable from this host" : "known");
	if (!target_has_fallback(target))
		return fault_set_cause(fault, none.cause, none.code, "%s", none.text);
	command_part_unreachable(change->command, target->name, &none);
	return 0;
}

/*
 * Finds @address among the target's sessions. An adopted session may use a portal that no discovery
 * reported.
 */
static const struct iscsi_address *find_session_address(const struct target *target,
							const struct iscsi_address *address)
{
	const struct session *session;

	list_for_each(session, &target->sessions, of_target)
		if (iscsi_address_equal(&session->identity.address, address))
			return &session->identity.address;
	return NULL;
}

/* For a target that no discovery has reported, applies the command to the existing sessions. */
static void plan_session_portals(struct login_change *change, const struct target *target)
{
	struct session *session;

	list_for_each(session, &target->sessions, of_target) {
		const struct iscsi_address *address = &session->identity.address;

		if (find_session_address(target, address) == address)
			plan_portal(change, session->target, address);
	}
}

static int plan_listed_portals(struct login_change *change, struct target *target,
			       struct fault *fault)
{
	for (size_t i = 0; i < change->portal_count; i++) {
		const struct iscsi_address *known = target_address(target, &change->portals[i]);
		char portal[ISCSI_ADDRESS_TEXT_SIZE];

		if (!known)
			known = find_session_address(target, &change->portals[i]);
		if (!known && change->allow_undiscovered)
			known = &change->portals[i];
		if (!known)
			return fault_set_cause(fault, CAUSE_TARGET_NOT_FOUND, -ENOENT,
					       "%s is not a known portal of %s",
					       iscsi_address_format(&change->portals[i], false,
								    portal),
					       target->name);
		plan_portal(change, target, known);
	}
	return 0;
}

int login_select_sessions(struct login_change *change, struct target *target, struct fault *fault)
{
	if (change->portal_count > 0)
		return plan_listed_portals(change, target, fault);
	if (target_is_reported(target))
		return plan_all_portals(change, target, fault);
	plan_session_portals(change, target);
	return 0;
}
