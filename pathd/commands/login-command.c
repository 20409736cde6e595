/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The login command. Persistent logins are stored before their sessions are created. Commands for
 * the same target are serialized, so identical concurrent commands create one session and all
 * complete when it has logged in.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "views/adapters.h"
#include "discovery/address-scope.h"
#include "login-change.h"
#include "pathd/cause.h"
#include "util/log.h"
#include "util/memory.h"
#include "maps/paths/paths.h"

#define LOGIN_SESSIONS_MAX 1024 /* per portal and interface; our limit */

static void free_change(struct login_change *change)
{
	list_remove(&change->node);
	free(change->portals);
	free(change->planned);
	free(change);
}

static void free_changep(struct login_change **change)
{
	if (*change)
		free_change(*change);
}

static void start_sessions(struct login_change *change)
{
	struct manager *manager = change->manager;

	for (size_t i = 0; i < change->count; i++) {
		/* If session_new() fails, it frees a target that has no other user. */
		struct target *target = target_get(manager, change->target_name);
		const struct planned_session *wanted = &change->planned[i];
		const struct session_request request = {
			.target = target,
			.address = &wanted->address,
			.options = &wanted->options,
			.initiator_name = options_initiator(manager, &wanted->options),
			.from = wanted->from,
			.slot = wanted->slot,
			.login_id = wanted->login_id,
			.all_portals = wanted->all_portals,
			.expected = wanted->expected,
		};
		char portal[ISCSI_ADDRESS_TEXT_SIZE];
		struct session *session;
		struct fault fault = { 0 };

		if (wanted->session_id != 0)
			continue;
		iscsi_address_format(&wanted->address, false, portal);
		if (session_new(manager, &request, &session, &fault) < 0) {
			command_part(change->command, portal, NULL, &fault);
			continue;
		}
		session->has_new_record = wanted->is_new && change->command && !change->file[0];
		command_join(&session->login_commands, change->command);
		session_connect(session, false);
	}
}

/* A login that a configuration file declares still belongs to that file if a command repeats it. */
static void copy_file(const struct login_change *change, const struct target *target, uint16_t slot,
		      char file[STORE_FILE_SIZE])
{
	const struct login_record *record = login_record_at(target, slot);
	const char *owner = change->file;

	if (record && !*owner)
		owner = change->persistent ? reconcile_declaring_file(record) : record->file;
	snprintf(file, STORE_FILE_SIZE, "%s", owner);
}

static bool is_acknowledged(const struct target *target, uint16_t slot)
{
	const struct login_record *record = login_record_at(target, slot);

	return record && record->acknowledged;
}

static void add_records(struct login_change *change)
{
	struct manager *manager = change->manager;
	struct target *target = target_get(manager, change->target_name);

	for (size_t i = 0; i < change->count; i++) {
		const struct planned_session *wanted = &change->planned[i];
		struct login_record record = {
			.id = wanted->login_id,
			.target = target,
			.address = wanted->address,
			.slot = wanted->slot,
			.options = &wanted->options,
			.expected = wanted->expected,
			.acknowledged = is_acknowledged(target, wanted->slot),
			.all_portals = wanted->all_portals,
		};
		struct session *session = session_by_id(manager, wanted->session_id);

		strcpy(record.from, wanted->from);
		copy_file(change, target, record.slot, record.file);
		if (!wanted->stored)
			continue;
		login_record_add(manager, &record);
		if (session && session->target == target &&
		    session->identity.slot == wanted->slot) {
			session->nexus.login_id = wanted->login_id;
			login_drop_for_boot(session);
			previous_credentials_store(session);
		}
	}
}

static void fail(const struct login_change *change, const struct fault *fault)
{
	if (change->command)
		command_fail(change->command, fault);
	else
		log_line(LOG_LEVEL_ERROR, "cannot add a portal to the login to %s: %s",
			 change->target_name, fault->text);
}

static void finish(struct login_change *change, int code, const struct fault *fault)
{
	if (code < 0) {
		fail(change, fault);
	} else {
		add_records(change);
		if (!change->only_store)
			start_sessions(change);
		else if (change->modifies_records)
			command_part(change->command, change->target_name, "stored", NULL);
		else
			command_part_unchanged(change->command, change->target_name,
					       "already stored; nothing changed");
	}
	command_release(change->command);
	free_change(change);
}

static void begin_next(struct manager *manager, const char *target_name);

static void on_login_stored(void *owner, int code, const struct fault *fault)
{
	struct login_change *change = owner;
	struct manager *manager = change->manager;
	char target_name[ISCSI_NAME_SIZE];

	memcpy(target_name, change->target_name, sizeof(target_name));
	finish(change, code, fault);
	begin_next(manager, target_name);
}

/* Reuses the ID of an existing record, so that each slot has only one. */
static uint64_t choose_login_id(struct manager *manager, const struct target *target, uint16_t slot)
{
	const struct login_record *record = login_record_at(target, slot);

	return record ? record->id : store_next_login_id(manager->setup.store);
}

static bool stores_any(const struct login_change *change)
{
	for (size_t i = 0; i < change->count; i++)
		if (change->planned[i].stored)
			return true;
	return false;
}

static void save_logins(struct login_change *change, const struct target *target)
{
	cleanup(freep) struct store_change *changes = memory_new_array(change->count + 1,
								       sizeof(*changes));
	size_t count = 0;

	for (size_t i = 0; i < change->count; i++) {
		const struct session *session = session_by_id(change->manager,
							      change->planned[i].session_id);
		struct store_login *login = &changes[count].login;

		if (!change->planned[i].stored)
			continue;
		changes[count].op = STORE_PUT;
		changes[count++].table = &store_logins;
		change->planned[i].login_id = choose_login_id(change->manager, target,
							      change->planned[i].slot);
		login->id = change->planned[i].login_id;
		snprintf(login->initiator_name, sizeof(login->initiator_name), "%s",
			 session ? previous_name_or_current(session)
				 : options_initiator(change->manager, &change->planned[i].options));
		memcpy(login->target_name, change->target_name, ISCSI_NAME_SIZE);
		login->address = change->planned[i].address;
		login->slot = change->planned[i].slot;
		strcpy(login->from, change->planned[i].from);
		login->expected = change->planned[i].expected;
		login->acknowledged = is_acknowledged(target, login->slot);
		login->all_portals = change->planned[i].all_portals;
		login->options = change->planned[i].options;
		copy_file(change, target, login->slot, login->file);
	}
	manager_store(change->manager, changes, count, on_login_stored, change);
}

static bool is_portal_selected(const struct login_change *change,
			       const struct iscsi_address *address)
{
	for (size_t i = 0; i < change->portal_count; i++)
		if (iscsi_address_equal(&change->portals[i], address))
			return true;
	return change->portal_count == 0;
}

static int check_files(const struct login_change *change, const struct target *target,
		       struct fault *fault)
{
	const struct login_record *record;

	if (change->file[0] ||
	    !(change->resets_omitted || has_any_option(&change->explicit_options)))
		return 0;
	list_for_each(record, &target->login_records, of_target)
		if (is_portal_selected(change, &record->address) &&
		    reconcile_check_not_declared(record->file, "login", target->name, fault) < 0)
			return -EPERM;
	return 0;
}

/*
 * A command cannot change the initiator name of an existing session. To the target, another name is
 * another host with other LUNs.
 */
static int check_initiator(const struct login_change *change, const struct target *target,
			   struct fault *fault)
{
	const struct session *session;

	if (!change->sets_initiator)
		return 0;
	list_for_each(session, &target->sessions, of_target) {
		const struct session_identity *identity = &session->identity;

		if ((session->nexus.wanted || session_can_cancel_removal(session)) &&
		    is_portal_selected(change, &identity->address) &&
		    (!*identity->from ||
		     login_interfaces_include(&change->interfaces, identity->from)) &&
		    strcmp(session->options->own_name, change->explicit_options.own_name) != 0)
			return fault_set(fault, -EOPNOTSUPP,
					 "session %u to %s uses the initiator name %.100s; only "
					 "one name is allowed per portal and interface, so log out "
					 "first",
					 session->nexus.id, identity->portal,
					 identity->initiator_name);
	}
	return 0;
}

/* The disks of a kernel session belong to its driver. */
static int check_adapter(const struct login_change *change, const struct target *target,
			 struct fault *fault)
{
	const struct session *session;

	list_for_each(session, &target->sessions, of_target) {
		const enum login_adapter adapter = session->identity.adapter;

		if ((session->nexus.wanted || session_can_cancel_removal(session)) &&
		    is_portal_selected(change, &session->identity.address) &&
		    login_value(&change->explicit_options.values, LOGIN_ADAPTER, adapter) !=
			    adapter)
			return fault_set(
				fault, -EINVAL,
				"session %u to %s uses the adapter %s; to change that, first log out of this "
				"portal, or reload without its [login] section",
				session->nexus.id, session->identity.portal,
				login_adapters[adapter]);
	}
	return 0;
}

static bool equals_target_secret(const struct login_change *change,
				 const struct iscsi_address *address,
				 const struct store_options *current)
{
	return is_portal_selected(change, address) &&
	       current->credentials.target_secret.length > 0 &&
	       secret_same(change->manager->setup.secret_key,
			   &change->explicit_options.credentials.secret,
			   &current->credentials.target_secret);
}

/*
 * Checks, before anything is changed, that the new initiator secret differs from a target secret
 * that is kept.
 */
static int check_secrets(const struct login_change *change, const struct target *target,
			 struct fault *fault)
{
	const struct login_record *record;
	const struct session *session;
	bool same = false;

	if (!change->omitted_credentials.mutual)
		return 0;
	list_for_each(record, &target->login_records, of_target)
		same |= equals_target_secret(change, &record->address, record->options);
	list_for_each(session, &target->sessions, of_target)
		same |= equals_target_secret(change, &session->identity.address, session->options);
	return same ? fault_set(fault, -EINVAL, "the initiator and target CHAP secrets must differ")
		    : 0;
}

/*
 * Returns true if the spelling of the name is already known from an instance or a successful login.
 */
static bool has_known_spelling(const struct target *target)
{
	const struct session *session;

	list_for_each(session, &target->sessions, of_target)
		if (session->nexus.number != 0)
			return true;
	return target_is_reported(target);
}

/* Executes @change. Returns 0 if it is waiting for the database, or has finished and was freed. */
static int begin(struct login_change *change, struct fault *fault)
{
	struct target *target = change->allow_undiscovered
					? target_get(change->manager, change->target_name)
					: target_find(change->manager, change->target_name);
	int code;

	if (!target || (!target_is_reported(target) && list_empty(&target->sessions) &&
			!change->allow_undiscovered))
		return fault_set_cause(
			fault, CAUSE_TARGET_NOT_FOUND, -ENOENT,
			"target %s is not known; add a portal that reports it, or add the "
			"target manually",
			change->target_name);
	code = check_files(change, target, fault);
	if (code == 0)
		code = check_initiator(change, target, fault);
	if (code == 0)
		code = check_adapter(change, target, fault);
	if (code == 0)
		code = check_secrets(change, target, fault);
	if (code < 0)
		return code;
	if (change->allow_undiscovered && !has_known_spelling(target))
		target_set_spelling(target, change->spelling);
	code = login_select_sessions(change, target, fault);
	if (code < 0) {
		target_free_if_unused(target);
		return code;
	}
	if (stores_any(change))
		save_logins(change, target);
	else
		finish(change, 0, NULL);
	return 0;
}

static struct login_change *first_change(struct manager *manager, const char *target_name)
{
	struct login_change *change;

	list_for_each(change, &manager->operations->login_changes, node)
		if (strcmp(change->target_name, target_name) == 0)
			return change;
	return NULL;
}

/* Starts the commands for this target that were queued behind the one that has just finished. */
static void begin_next(struct manager *manager, const char *target_name)
{
	struct login_change *change;

	while ((change = first_change(manager, target_name)) && !change->planned) {
		struct fault fault = { 0 };

		if (begin(change, &fault) == 0)
			continue;
		fail(change, &fault);
		command_release(change->command);
		free_change(change);
	}
}

static int read_portals(struct login_change *change, const char *const *portals, size_t count,
			struct fault *fault)
{
	int code = 0;

	change->portals = memory_new_array(count + 1, sizeof(*change->portals));
	for (size_t i = 0; i < count && code == 0; i++)
		code = iscsi_address_parse(portals[i], &change->portals[i], fault);
	change->portal_count = count;
	return code;
}

static int read_interfaces(struct login_change *change, const struct manager_login_options *options,
			   struct fault *fault)
{
	const int code = login_interfaces_check(options, fault);

	for (size_t i = 0; code == 0 && options && i < options->from_count; i++) {
		snprintf(change->from_texts[i], sizeof(change->from_texts[i]), "%s",
			 options->from[i]);
		change->from[i] = change->from_texts[i];
		change->interfaces.from_count++;
	}
	change->interfaces.from = change->from;
	return code;
}

static int read_target(struct login_change *change, const char *target, struct fault *fault)
{
	if (scsi_port_find(change->manager, target))
		return fault_set_cause(
			fault, CAUSE_NON_ISCSI_TRANSPORT, -EOPNOTSUPP,
			"%s is not an iSCSI target, but a port of another transport, such as Fibre "
			"Channel, which needs no login",
			target);
	if (iscsi_name_normalize(target, change->target_name, fault) < 0)
		return fault ? fault->code : -EINVAL;
	snprintf(change->spelling, sizeof(change->spelling), "%s", target);
	return 0;
}

/* ---- logins that pathd adds itself ---- */

static void enqueue(struct login_change *change)
{
	char target_name[ISCSI_NAME_SIZE];

	memcpy(target_name, change->target_name, sizeof(target_name));
	list_append(&change->manager->operations->login_changes, &change->node);
	begin_next(change->manager, target_name);
}

static void prepare_fallback(const struct login_change *change)
{
	struct login_change *copy = memory_new(sizeof(*copy));

	*copy = *change;
	copy->portals = NULL;
	copy->allow_undiscovered = true;
	copy->interfaces.from = copy->from;
	copy->interfaces.file = copy->is_declaration ? copy->file : NULL;
	for (size_t i = 0; i < copy->interfaces.from_count; i++)
		copy->from[i] = copy->from_texts[i];
	list_init(&copy->node);
	command_set_fallback(change->command, copy);
}

bool login_fall_back(struct login_change *fallback)
{
	cleanup(free_changep) struct login_change *change = fallback;
	struct target *target = target_find(change->manager, change->target_name);
	const struct target_instance *instance;

	if (!target || !target_has_fallback(target))
		return false;
	change->portals = memory_new_array(list_count(&target->instances),
					   sizeof(*change->portals));
	list_for_each(instance, &target->instances, node) {
		const struct iscsi_address *address = address_fallback(instance);

		if (!address)
			continue;
		known_portal_set(target, address, STORE_PORTAL_FALLBACK);
		change->portals[change->portal_count++] = *address;
	}
	if (change->portal_count == 0)
		return false;
	command_hold(change->command);
	enqueue(take(change));
	return true;
}

bool login_is_pending(const struct target *target, const struct iscsi_address *address)
{
	const struct login_change *change;

	list_for_each(change, &target->manager->operations->login_changes, node)
		if (strcmp(change->target_name, target->name) == 0 &&
		    is_portal_selected(change, address))
			return true;
	return false;
}

void login_extend(const struct session *model, const struct iscsi_address *address,
		  const struct manager_login_options *layout)
{
	const struct login_record *record = login_record_at(model->target, model->identity.slot);
	cleanup(free_changep) struct login_change *change = memory_new(sizeof(*change));

	list_init(&change->node);
	change->portals = memory_new(sizeof(*change->portals));
	if (read_interfaces(change, layout, NULL) < 0)
		return;
	change->portals[change->portal_count++] = *address;
	change->manager = model->nexus.manager;
	memcpy(change->target_name, model->target->name, sizeof(change->target_name));
	snprintf(change->spelling, sizeof(change->spelling), "%s", target_spelling(model->target));
	change->sessions = layout->sessions;
	change->explicit_options = *model->options;
	change->allow_undiscovered = true;
	change->persistent = model->nexus.login_id != 0;
	if (record)
		memcpy(change->file, record->file, sizeof(change->file));
	enqueue(take(change));
}

/* ---- the command ---- */

int manager_login(struct manager *manager, const char *target, const char *const *portals,
		  size_t portal_count, const struct manager_login_options *options,
		  const struct manager_reply *reply, struct fault *fault)
{
	cleanup(free_changep) struct login_change *change = memory_new(sizeof(*change));
	int code;

	list_append(&manager->operations->login_changes, &change->node);
	change->manager = manager;
	change->sessions = options && options->sessions > 0 ? options->sessions : 1;
	change->explicit_portals = portal_count > 0 && !(options && options->discovered);
	change->allow_undiscovered = options && options->allow_unknown_portals && portal_count > 0;
	if (options && options->file)
		snprintf(change->file, sizeof(change->file), "%s", options->file);
	change->is_declaration = change->file[0];
	change->interfaces.file = change->is_declaration ? change->file : NULL;
	change->resets_omitted = options && options->replace;
	change->omitted_credentials = options_credentials_omitted(options);
	change->only_store = options && options->persistent_only;
	change->persistent = options && (options->persistent || options->persistent_only);
	change->sets_initiator = options && options->initiator;
	if (change->sessions > LOGIN_SESSIONS_MAX)
		return fault_set(fault, -EINVAL, "sessions=%u: must be 1 to %d", change->sessions,
				 LOGIN_SESSIONS_MAX);
	code = read_target(change, target, fault);
	if (code == 0 && !(options && login_has(&options->values, LOGIN_ADAPTER)))
		code = adapter_check_login(manager, change->target_name,
					   options ? options->adapter : NULL,
					   portal_count > 0 ? portals[0] : NULL, fault);
	if (code == 0)
		code = read_portals(change, portals, portal_count, fault);
	if (code == 0)
		code = options_from_login(manager, options, &change->explicit_options, fault);
	if (code == 0)
		code = read_interfaces(change, options, fault);
	if (code < 0)
		return code;
	change->command = command_new(manager, reply);
	command_await_maps(change->command, COMMAND_MAPS_AWAITED);
	if (portal_count == 0)
		prepare_fallback(change);
	if (first_change(manager, change->target_name) == change)
		code = begin(change, fault);
	if (code < 0)
		command_cancel_reply(change->command);
	else
		take(change);
	return code;
}
