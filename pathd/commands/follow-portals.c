/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Keeps a login to all portals of a target in step with discovery. A new address gets a new session
 * with its own ISID, even if it replaces an old address. It may belong to another machine, so it must
 * neither confirm the write drain of the old session nor inherit its disks.
 */
#include <string.h>

#include "discovery/address-scope.h"
#include "host/interface.h"
#include "login-interfaces.h"

static bool follows(const struct session *session)
{
	return session->identity.all_portals && session->nexus.wanted;
}

static bool is_at(const struct session *session, const struct iscsi_address *address)
{
	return iscsi_address_equal(&session->identity.address, address);
}

/* Returns the session whose settings new sessions copy, preferably a persistent one; or NULL. */
static const struct session *find_model(const struct target *target)
{
	const struct session *session, *model = NULL;

	list_for_each(session, &target->sessions, of_target)
		if (follows(session) &&
		    (!model || (session->nexus.login_id != 0 && model->nexus.login_id == 0)))
			model = session;
	return model;
}

static bool is_declared(const struct session *session)
{
	const struct login_record *record = login_record_at(session->target,
							    session->identity.slot);

	return record && record->file[0];
}

static bool has_login(const struct target *target, const struct iscsi_address *address)
{
	const struct login_record *record;
	const struct session *session;

	list_for_each(record, &target->login_records, of_target)
		if (iscsi_address_equal(&record->address, address))
			return true;
	list_for_each(session, &target->sessions, of_target)
		if (is_at(session, address))
			return true;
	return false;
}

/* ---- adding portals ---- */

/* Adds the interfaces to which the login is bound. @on_link: only those in this list; NULL: all */
static void add_interfaces(const struct target *target, const struct login_interfaces *on_link,
			   const char *from[LOGIN_INTERFACES_MAX],
			   struct manager_login_options *layout)
{
	const struct session *session;

	list_for_each(session, &target->sessions, of_target) {
		const char *own = session->identity.from;
		bool wanted = !on_link;

		for (size_t i = 0; on_link && i < on_link->count; i++)
			wanted |= interface_same_or_unset(on_link->from[i], own);
		for (size_t i = 0; i < layout->from_count; i++)
			wanted &= strcmp(from[i], own) != 0;
		if (wanted && follows(session) && *own && layout->from_count < LOGIN_INTERFACES_MAX)
			from[layout->from_count++] = own;
	}
}

static void log_in(const struct session *model, const struct iscsi_address *address)
{
	static const char *const all[] = { "all" };
	const struct manager_login_options any = { .from = all, .from_count = 1 };
	const char *from[LOGIN_INTERFACES_MAX];
	struct manager_login_options layout = { .from = from };
	struct login_interfaces on_link;
	const struct session *session;

	list_for_each(session, &model->target->sessions, of_target)
		layout.sessions += follows(session) && is_at(session, &model->identity.address) &&
				   strcmp(session->identity.from, model->identity.from) == 0;
	login_interfaces_find(model->target, address, &any, &on_link);
	add_interfaces(model->target, &on_link, from, &layout);
	if (layout.from_count == 0)
		add_interfaces(model->target, NULL, from, &layout);
	login_extend(model, address, &layout);
}

static void report_added(const struct target *target, const struct iscsi_address *address,
			 const char *why)
{
	char portal[ISCSI_ADDRESS_TEXT_SIZE];

	named_event(target->manager, EVENT_TARGET_PORTAL_ADDED, MANAGER_EVENT_NOTICE, "target",
		    target->name, "logging in at %s: %s",
		    iscsi_address_format(address, false, portal), why);
}

/*
 * Many arrays omit a portal while its controller is down. So a portal counts as moved only if a new
 * one appears in its portal group while it is missing.
 */
static void find_predecessor(const struct target *target, const struct iscsi_address *address,
			     struct known_portal *added)
{
	const struct session *session;

	list_for_each(session, &target->sessions, of_target) {
		const struct iscsi_address *old = &session->identity.address;
		struct known_portal *known = known_portal_find(target, old);

		if (follows(session) && known && known->origin != STORE_PORTAL_FALLBACK &&
		    !known->successor && old->tag == address->tag && !target_address(target, old)) {
			known->successor = added;
			return;
		}
	}
}

static void add_if_new(const struct session *model, const struct portal *portal,
		       const struct iscsi_address *address)
{
	struct target *target = model->target;
	/* The administrator has chosen this address, or has just added the portal that reports it. */
	const bool confirmed = portal->is_new || portal_find(target->manager, address);
	struct known_portal *added;

	if (known_portal_origin(target, address) != STORE_PORTAL_NEW ||
	    login_is_pending(target, address))
		return;
	if (has_login(target, address)) {
		known_portal_set(target, address, STORE_PORTAL_CONFIRMED);
		return;
	}
	if (logins_use_fallback(target) || address_bypasses_ipsec(target, address) ||
	    address_unusable_reason(target, address, *model->identity.from))
		return;
	added = known_portal_set(target, address,
				 confirmed ? STORE_PORTAL_CONFIRMED : STORE_PORTAL_LEARNED);
	find_predecessor(target, address, added);
	report_added(target, address, "discovery has reported this new portal");
	if (!is_declared(model)) /* otherwise reconcile_add_discovered() applies the declaration */
		log_in(model, address);
}

static void fall_back_if_unreachable(const struct session *model,
				     const struct target_instance *instance)
{
	const struct iscsi_address *address = address_fallback(instance);
	struct target *target = model->target;
	const struct session *session;

	list_for_each(session, &target->sessions, of_target)
		if (known_portal_origin(target, &session->identity.address) !=
			    STORE_PORTAL_FALLBACK &&
		    (session->nexus.expected || session->retry.attempts == 0))
			return;
	if (!address || known_portal_origin(target, address) != STORE_PORTAL_NEW)
		return;
	known_portal_set(target, address, STORE_PORTAL_FALLBACK);
	report_added(target, address,
		     "none of the addresses that the target reports has ever responded");
	log_in(model, address);
}

/* ---- removing portals that have moved ---- */

static bool can_replace(const struct nexus *next, const struct nexus *old)
{
	const struct path *path, *member;

	if (next->state != MANAGER_SESSION_UP || !next->wanted)
		return false;
	list_for_each(path, &next->paths, node)
		if (path->membership == PATH_UNDECIDED || path->membership == PATH_UNPLACED)
			return false;
	list_for_each(path, &old->paths, node) {
		bool replaced = !path->map;

		if (path->map)
			list_for_each(member, &path->map->paths, in_map)
				replaced |= member->nexus == next;
		if (!replaced)
			return false;
	}
	return true;
}

static bool has_moved(const struct session *old, const struct known_portal *known)
{
	const struct session *session;

	if (!follows(old) || old->nexus.number != 0 || !known || !known->successor)
		return false;
	list_for_each(session, &old->target->sessions, of_target)
		if (is_at(session, &known->successor->address) &&
		    (session->nexus.login_id != 0 || old->nexus.login_id == 0) &&
		    can_replace(&session->nexus, &old->nexus))
			return true;
	return false;
}

/* The logout is refused while a plain disk is in use, and is retried after the next discovery. */
static void remove_moved(struct session *session, const struct known_portal *known)
{
	const struct manager_session_selector which = { .has_session = true,
							.session_id = session->nexus.id };
	struct login_record *record = login_record_at(session->target, session->identity.slot);
	struct manager *manager = session->nexus.manager;
	char portal[ISCSI_ADDRESS_TEXT_SIZE];
	struct fault unused = { 0 };

	if (known->origin != STORE_PORTAL_NEW)
		named_event(manager, EVENT_TARGET_PORTAL_REPLACED, MANAGER_EVENT_NOTICE, "target",
			    session->target->name, "portal %s has moved to %s",
			    session->identity.portal,
			    iscsi_address_format(&known->successor->address, false, portal));
	known_portal_set(session->target, &known->address, STORE_PORTAL_NEW);
	if (record && record->id == session->nexus.login_id) {
		session->nexus.login_id = 0;
		login_keep_for_boot(session);
		previous_credentials_store(session);
		login_record_delete(manager, record);
	}
	manager_logout(manager, &which, false, NULL, &unused);
}

static void remove_moved_portals(struct target *target)
{
	struct session *session, *after;
	struct known_portal *known;

	list_for_each(known, &target->known_portals, node)
		if (target_address(target, &known->address))
			known->successor = NULL;
	list_for_each_safe(session, after, &target->sessions, of_target) {
		known = known_portal_find(target, &session->identity.address);
		if (has_moved(session, known))
			remove_moved(session, known);
	}
}

void follow_portals(const struct portal *portal)
{
	const struct target_instance *instance;

	list_for_each(instance, &portal->instances, of_portal) {
		const struct session *model = find_model(instance->target);

		if (!model)
			continue;
		for (size_t i = 0; i < instance->address_count; i++)
			add_if_new(model, portal, &instance->addresses[i]);
		fall_back_if_unreachable(model, instance);
		remove_moved_portals(instance->target);
	}
}
