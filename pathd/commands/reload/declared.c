/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "declared.h"

#include <errno.h>
#include <string.h>

#include "host/interface.h"
#include "pathd/cause.h"

/* ---- options ---- */

/*
 * A stored login names the portal whose `login = all` has created it, instead of a file. That
 * section keeps declaring it while the discovery omits its target.
 */
static void format_owner(const struct config_object *section, char out[STORE_FILE_SIZE])
{
	if (section->kind == CONFIG_OBJECT_PORTAL)
		snprintf(out, STORE_FILE_SIZE, "[portal %.54s]", section->name);
	else
		strcpy(out, section->file);
}

/* A login to a portal's target inherits all its options from the portal. */
static const struct config_object_login *login_of(const struct config_object *section)
{
	static const struct config_object_login none;

	return section->kind == CONFIG_OBJECT_LOGIN ? &section->login : &none;
}

static void read_layout(const struct config_object_login *login, struct declared_options *out)
{
	static_assert(CONFIG_OBJECT_FROM_MAX == LOGIN_INTERFACES_MAX,
		      "files and commands must allow the same number of interfaces");
	for (size_t i = 0; i < login->from_count; i++)
		out->from[i] = login->from[i];
	out->options = (struct manager_login_options){
		.values = login->values,
		.sessions = login->sessions ?: 1,
		.from = out->from,
		.from_count = login->from_count,
		.persistent = true,
		.file = out->file,
		.allow_unknown_portals = true,
		.discovered = login->portal_count == 0,
		.one_way = login->one_way,
	};
}

int declared_options_read(const struct manager *manager, const struct config_object *section,
			  bool for_login, struct declared_options *out, struct fault *fault)
{
	const struct config_object_login *login = for_login ? login_of(section) : &section->login;
	const struct secret_key *key = manager->setup.secret_key;
	const bool is_mutual = login->target_user[0] || login->target_secret_file[0];
	int code;

	read_layout(login, out);
	if (for_login)
		format_owner(section, out->file);
	else
		strcpy(out->file, section->file);
	if (!login->secret_file[0])
		return 0;
	out->options.has_auth = true;
	out->options.auth = is_mutual ? STORE_AUTH_MUTUAL : STORE_AUTH_CHAP;
	out->options.user = login->user[0] ? login->user : nullptr;
	out->options.secret = &out->secret;
	out->options.target_user = login->target_user[0] ? login->target_user : nullptr;
	out->options.target_secret = &out->target_secret;
	code = secret_unseal(key, &login->secret, &out->secret, fault);
	if (code < 0)
		return code;
	return secret_unseal(key, &login->target_secret, &out->target_secret, fault);
}

void declared_options_wipe(struct declared_options *declared)
{
	secret_wipe(&declared->secret);
	secret_wipe(&declared->target_secret);
}

bool declared_options_match(struct manager *manager, const struct declared_options *declared,
			    const struct target *target, const struct iscsi_address *address,
			    const struct store_options *current)
{
	const struct manager_login_options *options = &declared->options;
	struct store_options own, expected;

	if (options_from_login(manager, options, &own, nullptr) < 0)
		return false;
	if (target)
		options_for_declaration(target, address, &own, current, &expected);
	else
		expected = own;
	/* Setting or removing the default target secret does not change existing logins. */
	if (options->auth != STORE_AUTH_MUTUAL && !options->one_way &&
	    expected.credentials.auth != STORE_AUTH_NONE &&
	    current->credentials.auth != STORE_AUTH_NONE)
		expected.credentials.auth = current->credentials.auth;
	return options_same(manager, current, &expected) &&
	       current->from_portal == expected.from_portal;
}

/* ---- sections ---- */

struct portal *declared_portal(struct manager *manager, const struct config_object *section)
{
	struct iscsi_address address;

	if (iscsi_address_parse(section->name, &address, nullptr) < 0)
		return nullptr;
	return portal_find(manager, &address);
}

const struct config_object *declared_portal_section(const struct portal *portal)
{
	return config_objects_find(portal->manager->setup.config->config_objects,
				   portal->isns ? CONFIG_OBJECT_ISNS : CONFIG_OBJECT_PORTAL,
				   portal->name);
}

bool declared_by_import(const char *file)
{
	return strcmp(file, CONFIG_IMPORT_FILE) == 0;
}

bool declared_portal_is_surplus(const struct portal *portal)
{
	return portal->file[0] && !declared_portal_section(portal);
}

static bool owns_record(const struct config_object *section, const struct target *target)
{
	const struct login_record *record;
	char owner[STORE_FILE_SIZE];

	format_owner(section, owner);
	list_for_each(record, &target->login_records, of_target)
		if (strcmp(record->file, owner) == 0)
			return true;
	return false;
}

const struct config_object *declared_section(const struct target *target)
{
	const struct config *config = target->manager->setup.config;
	const struct config_object *found = config_objects_find(config->config_objects,
								CONFIG_OBJECT_LOGIN, target->name);

	if (found)
		return found;
	config_for_each_object(section, config, CONFIG_OBJECT_PORTAL) {
		const struct portal *portal;

		if (!section->login.all_targets)
			continue;
		if (owns_record(section, target))
			return section;
		portal = declared_portal(target->manager, section);
		if (!found && portal && target_is_reported_by(target, portal))
			found = section;
	}
	return found;
}

bool declared_is_complete(const struct manager *manager)
{
	const struct config_objects *objects = manager->setup.config->config_objects;

	for (size_t i = 0; objects && i < objects->count; i++)
		if (!config_object_has_secrets(&objects->all[i]))
			return false;
	return manager->setup.config->skipped_count == 0;
}

/* ---- stored logins ---- */

const struct session *login_session(const struct login_record *record)
{
	const struct session *session;

	list_for_each(session, &record->target->sessions, of_target)
		if (session->nexus.login_id == record->id)
			return session;
	return nullptr;
}

bool declared_loses_address(const struct login_record *record)
{
	const struct target_instance *instance;
	bool is_listed = false;

	if (!record->file[0] || !record->all_portals)
		return false;
	list_for_each(instance, &record->target->instances, node) {
		if (!target_instance_lists(instance, &record->address))
			continue;
		if (!declared_portal_is_surplus(instance->portal))
			return false;
		is_listed = true;
	}
	return is_listed;
}

/* A portal with `login = all` that has never responded may yet report any target. */
static bool has_unknown_targets(struct manager *manager)
{
	config_for_each_object(section, manager->setup.config, CONFIG_OBJECT_PORTAL) {
		const struct portal *portal;

		if (!section->login.all_targets)
			continue;
		portal = declared_portal(manager, section);
		if (!portal || (portal->state != MANAGER_PORTAL_OK && portal->instance_count == 0))
			return true;
	}
	return false;
}

static bool has_portal(const struct config_object_login *login, const struct login_record *record)
{
	for (size_t i = 0; i < login->portal_count; i++)
		if (iscsi_address_equal(&login->portals[i], &record->address))
			return true;
	if (login->portal_count > 0)
		return false;
	/* An address from a deleted line or section stays only if the discovery could list it. */
	return record->all_portals || !target_omits(record->target, &record->address);
}

static bool has_interface(const struct manager_login_options *options,
			  const struct login_record *record)
{
	struct login_interfaces interfaces;

	/* With `from = all`, an interface that is down must keep its login. */
	if (options->from_count > 0 && *record->from)
		return login_interfaces_include(options, record->from);
	login_interfaces_find(record->target, &record->address, options, &interfaces);
	for (size_t i = 0; i < interfaces.count; i++)
		if (interface_same_or_unset(interfaces.from[i], record->from))
			return true;
	return false;
}

/*
 * Returns how many declared records with the same portal and interface have a lower slot. A login
 * updates sessions in the same order, so the updated ones are those that stay.
 */
static size_t index_on_interface(const struct login_record *record)
{
	const struct login_record *other;
	size_t number = 0;

	list_for_each(other, &record->target->login_records, of_target)
		number += other->slot < record->slot && other->file[0] &&
			  iscsi_address_equal(&other->address, &record->address) &&
			  strcmp(other->from, record->from) == 0;
	return number;
}

bool declared_has_record(const struct login_record *record)
{
	const struct config_object *section = declared_section(record->target);
	struct declared_options layout;

	if (!section)
		return has_unknown_targets(record->target->manager);
	read_layout(login_of(section), &layout);
	return has_portal(login_of(section), record) && has_interface(&layout.options, record) &&
	       index_on_interface(record) < layout.options.sessions;
}

const char *reconcile_declaring_file(const struct login_record *record)
{
	const bool is_retired = record->all_portals &&
				target_omits(record->target, &record->address);

	return record->file[0] && !is_retired && declared_has_record(record) ? record->file : "";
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
