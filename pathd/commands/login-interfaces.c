/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "login-interfaces.h"

#include <errno.h>
#include <string.h>

#include "base/cleanup.h"
#include "host/interface.h"

static bool is_all(const char *from)
{
	return strcmp(from, "all") == 0;
}

int login_interfaces_check(const struct manager_login_options *options, struct fault *fault)
{
	if (!options)
		return 0;
	if (options->from_count > LOGIN_INTERFACES_MAX)
		return fault_set(fault, -EINVAL,
				 "too many interfaces (%zu): at most %d are allowed",
				 options->from_count, LOGIN_INTERFACES_MAX);
	for (size_t i = 0; i < options->from_count; i++)
		if (!is_all(options->from[i]) && interface_check(options->from[i], fault) < 0)
			return -EINVAL;
	return 0;
}

int login_interfaces_for_discovery(const struct manager_login_options *options,
				   char from[PLANE_INTERFACE_SIZE], struct fault *fault)
{
	if (!options || options->from_count == 0)
		return 0;
	if (options->from_count > 1 || is_all(options->from[0]))
		return fault_set(fault, -EINVAL,
				 "discovery can use only one interface; specify its name or "
				 "address");
	snprintf(from, PLANE_INTERFACE_SIZE, "%s", options->from[0]);
	return *from ? interface_check(options->from[0], fault) : 0;
}

bool login_interfaces_explicit(const struct manager_login_options *options)
{
	for (size_t i = 0; options && i < options->from_count; i++)
		if (!is_all(options->from[i]))
			return true;
	return false;
}

bool login_interfaces_include(const struct manager_login_options *options, const char *from)
{
	for (size_t i = 0; i < options->from_count; i++)
		if (is_all(options->from[i]) || interface_same_or_unset(options->from[i], from))
			return true;
	return options->from_count == 0;
}

static void add(struct login_interfaces *interfaces, const char *from)
{
	for (size_t i = 0; i < interfaces->count; i++)
		if (interface_same_or_unset(interfaces->from[i], from))
			return;
	if (interfaces->count < LOGIN_INTERFACES_MAX)
		snprintf(interfaces->from[interfaces->count++], PLANE_INTERFACE_SIZE, "%s", from);
}

/*
 * Adds each interface that has the portal on its link. If there is none, the portal is behind a
 * router, and routing chooses the interface.
 */
static void add_on_link(struct login_interfaces *interfaces, struct manager *manager,
			const struct iscsi_address *address)
{
	cleanup(fclosep) FILE *routes = NULL;
	union resolve_address to;
	char name[IF_NAMESIZE];

	if (resolve_numeric(address->host, address->port, &to) == 0 ||
	    known_hosts_get(&manager->hosts, address->host, address->port, &to))
		routes = interface_open_routes(&to);
	while (routes && interface_next(routes, &to, name))
		add(interfaces, name);
	if (interfaces->count == 0)
		add(interfaces, "");
}

static bool is_at(const struct session *session, const struct iscsi_address *address)
{
	return (session->nexus.wanted || session_can_cancel_removal(session)) &&
	       iscsi_address_equal(&session->identity.address, address);
}

static void add_existing(struct login_interfaces *interfaces, const struct target *target,
			 const struct iscsi_address *address)
{
	const struct login_record *record;
	const struct session *session;

	list_for_each(record, &target->login_records, of_target)
		if (iscsi_address_equal(&record->address, address))
			add(interfaces, record->from);
	list_for_each(session, &target->sessions, of_target)
		if (is_at(session, address))
			add(interfaces, session->identity.from);
}

/*
 * The zone of a link-local address determines the interface. Keeps one unbound entry if the list
 * allows that interface.
 */
static void restrict_to_zone(struct login_interfaces *interfaces, const char *zone)
{
	bool allowed = false;

	for (size_t i = 0; i < interfaces->count; i++)
		allowed |= !*interfaces->from[i] || interface_same(interfaces->from[i], zone);
	interfaces->count = 0;
	if (allowed)
		add(interfaces, "");
}

void login_interfaces_find(const struct target *target, const struct iscsi_address *address,
			   const struct manager_login_options *options,
			   struct login_interfaces *out)
{
	const struct portal *portal = portal_find(target->manager, address);
	const char *zone = strchr(address->host, '%');

	out->count = 0;
	for (size_t i = 0; options && i < options->from_count; i++) {
		if (is_all(options->from[i]))
			add_on_link(out, target->manager, address);
		else
			add(out, options->from[i]);
	}
	/* A command keeps the bindings that it omits, but a file specifies the whole login. */
	if (out->count == 0 && !(options && options->file))
		add_existing(out, target, address);
	if (out->count == 0)
		add(out, portal ? portal->from : "");
	if (zone)
		restrict_to_zone(out, zone + 1);
}

static bool is_bound_to(const struct session *session, const char *from)
{
	return interface_same_or_unset(session->identity.from, from);
}

/*
 * Returns true if an unbound session can be bound to @from. If no interface was found (@from is
 * ""), any bound session qualifies.
 */
static bool is_usable_for(const struct session *session, const char *from)
{
	if (is_bound_to(session, from))
		return false;
	return !*from ||
	       (!*session->identity.from &&
		(session->nexus.number == 0 || interface_same(session->link.interface, from)));
}

struct session *login_interfaces_session(const struct target *target,
					 const struct iscsi_address *address, const char *from,
					 size_t index, bool include_usable)
{
	struct session *session;

	list_for_each(session, &target->sessions, of_target)
		if (is_at(session, address) && is_bound_to(session, from) && index-- == 0)
			return session;
	if (include_usable)
		list_for_each(session, &target->sessions, of_target)
			if (is_at(session, address) && is_usable_for(session, from) && index-- == 0)
				return session;
	return NULL;
}
