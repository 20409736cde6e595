/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* JSON descriptions and status views of portals, targets and stored logins. */
#include <json-c/json.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "core/describe.h"
#include "discovery/address-scope.h"
#include "sessions/sessions.h"
#include "util/json-members.h"

#include "adapters.h"

#define TARGET_PORTALS_MAX 256 /* maximum shown per target */

/* ---- portals ---- */

static const char *last_error(const struct portal *portal)
{
	return portal->last_fault.code < 0 ? portal->last_fault.text : "";
}

static struct json_object *describe_portal(const struct portal *portal)
{
	struct json_object *out = json_object_new_object();

	put_text(out, "name", portal->name);
	put_enum(out, "state", manager_portal_state_name(portal->state));
	put_text(out, "last_error", last_error(portal));
	if (portal->discovered_us > 0)
		put_number(out, "last_discovery_us", portal->discovered_us);
	put_number(out, "targets", portal->instance_count);
	put_flag(out, "volatile", portal->transient);
	put_text(out, "from", portal->from);
	put_text(out, "auth", options_auth_name(&portal->options));
	put_text(out, "chap_user", options_user(&portal->options, portal->manager->node.name));
	return out;
}

struct json_object *manager_describe_portals(struct manager *manager)
{
	struct json_object *portals = json_object_new_array();
	const struct portal *portal;

	list_for_each(portal, &manager->discovery->portals, node)
		if (!portal->isns)
			json_object_array_add(portals, describe_portal(portal));
	return portals;
}

/* ---- targets ---- */

struct portal_counts {
	size_t usable, logged_in, down; /* down: it has a session that should be up */
	size_t logins, persistent;
};

/* A target that pathd knows, that other initiators know, or both. */
struct target_view {
	const char *name;
	const struct target *target; /* NULL: only other initiators know it */
	const struct adapter_targets *adapters;
	struct json_object *portals;
	struct json_object *mechanisms;
	struct portal_counts *counts;
};

static bool logged_in_at(const struct target_view *view, const struct iscsi_address *address,
			 const char *portal)
{
	const struct target *target = view->target;
	const struct session *session;

	for (size_t i = 0; i < view->adapters->count; i++) {
		const struct adapter_target *other = &view->adapters->all[i];

		if (other->kind == ADAPTER_SESSION_UP && strcmp(other->name, view->name) == 0 &&
		    iscsi_address_equal(&other->address, address))
			return true;
	}
	if (!target)
		return false;
	list_for_each(session, &target->sessions, of_target)
		if (session->nexus.number != 0 && strcmp(session->identity.portal, portal) == 0)
			return true;
	return false;
}

static const struct session *session_at(const struct target *target, const char *portal)
{
	const struct session *session, *found = NULL;

	/* One that is down says more than the others. */
	list_for_each(session, &target->sessions, of_target)
		if (strcmp(session->identity.portal, portal) == 0 &&
		    (!found || session->nexus.number == 0))
			found = session;
	return found;
}

static bool has_persistent_login(const struct target *target, const struct iscsi_address *address)
{
	const struct login_record *record;

	list_for_each(record, &target->login_records, of_target)
		if (iscsi_address_equal(&record->address, address))
			return true;
	return false;
}

/* Adds what pathd's own logins say about a portal, and counts them. */
static void put_login(struct json_object *out, const struct target_view *view,
		      const struct iscsi_address *address, const char *portal)
{
	const struct session *session = view->target ? session_at(view->target, portal) : NULL;
	const bool is_persistent = view->target && has_persistent_login(view->target, address);

	put_flag(out, "persistent", is_persistent);
	view->counts->logins += session || is_persistent;
	view->counts->persistent += is_persistent;
	if (!session || session->nexus.number != 0)
		return;
	put_text(out, "error",
		 *session->retry.fault.text ? session->retry.fault.text : "logging in");
	view->counts->down += !session->nexus.presence.acknowledged;
}

static bool is_listed(struct json_object *portals, const char *text)
{
	for (size_t i = 0; i < json_object_array_length(portals); i++) {
		struct json_object *portal = json_object_array_get_idx(portals, i);

		if (strcmp(json_object_get_string(json_object_object_get(portal, "portal")),
			   text) == 0)
			return true;
	}
	return false;
}

/* Lists each portal once, as reported by the mechanism with the highest precedence. */
static void add_address(const struct target_view *view, const struct target_instance *instance,
			const char *mechanism, const struct iscsi_address *address)
{
	struct json_object *portals = view->portals;
	struct json_object *out;
	char text[ISCSI_ADDRESS_TEXT_SIZE];
	const char *unusable;
	bool logged_in;

	iscsi_address_format(address, false, text);
	if (json_object_array_length(portals) == TARGET_PORTALS_MAX || is_listed(portals, text))
		return;
	logged_in = logged_in_at(view, address, text);
	out = json_object_new_object();
	put_text(out, "portal", text);
	put_number(out, "tag", address->has_tag ? address->tag : 0);
	put_text(out, "mechanism", mechanism);
	put_flag(out, "logged_in", logged_in);
	unusable = instance ? address_unusable_reason(instance->target, address, logged_in) : NULL;
	put_text(out, "unusable_reason", unusable);
	put_login(out, view, address, text);
	view->counts->usable += !unusable || !*unusable;
	view->counts->logged_in += logged_in;
	json_object_array_add(portals, out);
}

static void add_mechanism_once(struct json_object *mechanisms, const char *mechanism)
{
	for (size_t i = 0; i < json_object_array_length(mechanisms); i++)
		if (strcmp(json_object_get_string(json_object_array_get_idx(mechanisms, i)),
			   mechanism) == 0)
			return;
	json_object_array_add(mechanisms, json_object_new_string(mechanism));
}

/* Adds either the flash entries or the sessions of other initiators. Returns their number. */
static size_t add_adapters(const struct target_view *view, bool sessions)
{
	size_t count = 0;

	for (size_t i = 0; i < view->adapters->count; i++) {
		const struct adapter_target *other = &view->adapters->all[i];

		if ((other->kind != ADAPTER_FLASH_ENTRY) != sessions ||
		    strcmp(other->name, view->name) != 0)
			continue;
		count++;
		add_mechanism_once(view->mechanisms, other->mechanism);
		if (other->address.host[0])
			add_address(view, NULL, other->mechanism, &other->address);
	}
	return count;
}

static void add_instances(const struct target_view *view)
{
	const struct target_instance *instance;

	list_for_each(instance, &view->target->instances, node) {
		json_object_array_add(view->mechanisms,
				      json_object_new_string(
					      instance->hidden ? "hidden" : instance->mechanism));
		for (size_t i = 0; i < instance->address_count; i++)
			add_address(view, instance, instance->mechanism, &instance->addresses[i]);
	}
}

/* Sessions and persistent logins remain if the portal that has reported the target is removed. */
static void add_logins(const struct target_view *view)
{
	const struct login_record *record;
	const struct session *session;

	list_for_each(session, &view->target->sessions, of_target)
		add_address(view, NULL, "login", &session->identity.address);
	list_for_each(record, &view->target->login_records, of_target)
		add_address(view, NULL, "login", &record->address);
}

static const char *state_of(const struct portal_counts *counts)
{
	if (counts->down > 0)
		return counts->logged_in > 0 ? "degraded" : "failed";
	if (counts->logged_in == 0)
		return "logged_out";
	return counts->logged_in < counts->usable ? "partial" : "ok";
}

/* Finds the options that a login would inherit if the command specified none. */
static void find_options(const struct target *target, struct store_options *options)
{
	const struct target_instance *first;

	if (list_empty(&target->instances))
		return;
	first = list_first(&target->instances, struct target_instance, node);
	target_options(target,
		       first->address_count > 0 ? first->addresses : &(struct iscsi_address){ 0 },
		       options);
}

static struct json_object *describe_target(struct manager *manager, const char *name,
					   const struct adapter_targets *adapters)
{
	const struct target *target = target_find(manager, name);
	struct portal_counts counts = { 0 };
	const struct target_view view = {
		name, target, adapters, json_object_new_array(), json_object_new_array(), &counts
	};
	struct json_object *out = json_object_new_object();
	struct store_options options = { 0 };
	const size_t flash_entries = add_adapters(&view, false);
	size_t other_sessions;

	if (target) {
		find_options(target, &options);
		add_instances(&view);
		add_logins(&view);
	}
	other_sessions = add_adapters(&view, true);
	put_text(out, "name", name);
	put(out, "portals", view.portals);
	put(out, "mechanisms", view.mechanisms);
	put_number(out, "sessions", other_sessions + (target ? target->session_count : 0));
	put_flag(out, "persistent", target && !list_empty(&target->login_records));
	put_text(out, "state", state_of(&counts));
	put_number(out, "logins", counts.logins);
	put_number(out, "persistent_logins", counts.persistent);
	put_flag(out, "hidden",
		 flash_entries + other_sessions == 0 && target && target_is_hidden(target));
	put_text(out, "alias", target ? target->alias : "");
	put_text(out, "chap_user", options_user(&options, manager->node.name));
	return out;
}

/* Returns true if only the stored CHAP algorithm is left of the target. */
static bool is_only_remembered(const struct target *target)
{
	return target_is_hidden(target) && list_empty(&target->instances);
}

static bool is_new_name(struct manager *manager, const struct adapter_targets *adapters,
			size_t index)
{
	const char *name = adapters->all[index].name;
	const struct target *target = target_find(manager, name);

	return adapter_target_is_first(adapters, index) && (!target || is_only_remembered(target));
}

struct json_object *manager_describe_targets(struct manager *manager, const char *name)
{
	const struct adapter_targets adapters = adapter_targets_read(manager);
	struct json_object *targets = json_object_new_array();
	const struct target *target;

	/* Target names are normalized to lower case, but the user may type upper case. */
	list_for_each(target, &manager->discovery->targets, node)
		if ((!name || strcasecmp(name, target->name) == 0) && !is_only_remembered(target))
			json_object_array_add(targets,
					      describe_target(manager, target->name, &adapters));
	for (size_t i = 0; i < adapters.count; i++)
		if ((!name || strcasecmp(name, adapters.all[i].name) == 0) &&
		    is_new_name(manager, &adapters, i))
			json_object_array_add(targets,
					      describe_target(manager, adapters.all[i].name,
							      &adapters));
	free(adapters.all);
	return targets;
}

/* ---- stored logins ---- */

/* Only explicitly set options get a value. The others follow the configuration. */
static void put_values(struct json_object *out, const struct login_values *values)
{
	for (size_t i = 0; i < LOGIN_OPTION_COUNT; i++) {
		const struct login_option *option = &login_option_table[i];
		const bool given = login_has(values, option->number);
		const uint32_t value = values->values[option->number];
		char text[32] = "unset";

		if (option->words && given)
			login_word_format(option->words[value], text, sizeof(text));
		if (option->words)
			put_text(out, option->member, text);
		else if (given)
			put_number(out, option->member, value);
	}
}

static size_t count_sessions(const struct login_record *record)
{
	const struct session *session;
	size_t count = 0;

	list_for_each(session, &record->target->sessions, of_target)
		count += session->nexus.login_id == record->id;
	return count;
}

static struct json_object *describe_login(const struct login_record *record)
{
	const struct store_options *options = record->options;
	struct json_object *out = json_object_new_object();
	char portal[ISCSI_ADDRESS_TEXT_SIZE];

	put_number(out, "id", (uint32_t)record->id);
	put_text(out, "target", record->target->name);
	put_text(out, "portal", iscsi_address_format(&record->address, false, portal));
	put_text(out, "from", record->from);
	put_text(out, "auth", options_auth_name(options));
	put_text(out, "chap_user",
		 options_user(options, options_initiator(record->target->manager, options)));
	put_text_if(out, "initiator_override", options->own_name);
	put_values(out, &options->values);
	put_number(out, "sessions", count_sessions(record));
	return out;
}

struct json_object *manager_describe_persistents(struct manager *manager)
{
	struct json_object *records = json_object_new_array();
	const struct login_record *record;

	list_for_each(record, &manager->sessions->login_records, node)
		json_object_array_add(records, describe_login(record));
	return records;
}
