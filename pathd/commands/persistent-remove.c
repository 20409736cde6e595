/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The commands that delete and acknowledge stored logins. The session of a deleted login remains
 * until the host reboots, unless it has not logged in since the boot.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "pathd/cause.h"
#include "host/interface.h"
#include "sessions/stale-records.h"
#include "util/memory.h"
#include "internal.h"

/* Selects the stored logins to remove or acknowledge. */
struct removal {
	char target_name[ISCSI_NAME_SIZE];
	bool has_address;
	struct iscsi_address address;
	bool has_from;
	char from[PLANE_INTERFACE_SIZE];
};

static bool matches(const struct removal *removal, const struct login_record *record)
{
	return strcmp(record->target->name, removal->target_name) == 0 &&
	       (!removal->has_address ||
		iscsi_address_equal(&record->address, &removal->address)) &&
	       (!removal->has_from || interface_same_or_unset(record->from, removal->from));
}

static struct session *find_session(const struct login_record *record)
{
	struct session *session;

	list_for_each(session, &record->target->sessions, of_target)
		if (session->nexus.login_id == record->id)
			return session;
	return NULL;
}

/* A later login would attach volumes that the administrator no longer expects on this host. */
static void release_session(struct session *session)
{
	session->nexus.login_id = 0;
	if (!login_has_succeeded(session) && list_empty(&session->login_commands)) {
		session_remove_after_drain(session);
		return;
	}
	login_update_acknowledgement(session);
	login_keep_for_boot(session);
	previous_credentials_store(session);
}

static void apply(const struct command_change *change)
{
	const struct removal *removal = change->data;
	struct manager *manager = change->manager;
	struct login_record *record;
	struct login_record *after;
	struct session *session;
	struct target *target;

	list_for_each_safe(record, after, &manager->sessions->login_records, node) {
		char portal[ISCSI_ADDRESS_TEXT_SIZE];

		if (!matches(removal, record))
			continue;
		iscsi_address_format(&record->address, false, portal);
		command_part(change->command, portal, "removed", NULL);
		session = find_session(record);
		if (session)
			release_session(session);
		login_record_free(record);
	}
	target = target_find(manager, removal->target_name);
	if (target) {
		stale_records_on_logout(target);
		target_free_if_unused(target);
	}
}

static void submit(struct manager *manager, const struct removal *removal, size_t count,
		   const struct manager_reply *reply)
{
	cleanup(freep) struct store_change *changes = memory_new_array(count, sizeof(*changes));
	const struct login_record *record;
	size_t next = 0;

	list_for_each(record, &manager->sessions->login_records, node)
		if (matches(removal, record)) {
			changes[next].op = STORE_DELETE;
			changes[next].table = &store_logins;
			changes[next++].login.id = record->id;
		}
	command_store(manager, reply,
		      &(struct command_change){ .records = changes,
						.count = count,
						.data = removal,
						.size = sizeof(*removal),
						.apply = apply });
}

static int reply_not_found(struct manager *manager, const struct removal *removal,
			   const struct manager_reply *reply)
{
	char name[ISCSI_NAME_SIZE + ISCSI_ADDRESS_TEXT_SIZE + 8];
	char portal[ISCSI_ADDRESS_TEXT_SIZE] = "";

	if (removal->has_address)
		iscsi_address_format(&removal->address, false, portal);
	snprintf(name, sizeof(name), "%s%s%s", removal->target_name, *portal ? " at " : "", portal);
	command_reply_unchanged(manager, reply, name, "no stored login");
	return 0;
}

int manager_persistent_remove(struct manager *manager, const char *target, const char *portal,
			      const char *from, const struct manager_reply *reply,
			      struct fault *fault)
{
	struct removal removal = { .has_address = portal != NULL, .has_from = from != NULL };
	int code = iscsi_name_normalize(target, removal.target_name, fault);
	const struct login_record *record;
	size_t count = 0;

	snprintf(removal.from, sizeof(removal.from), "%s", from ? from : "");
	if (code == 0 && portal)
		code = iscsi_address_parse(portal, &removal.address, fault);
	if (code < 0)
		return code;
	list_for_each(record, &manager->sessions->login_records, node) {
		if (!matches(&removal, record))
			continue;
		if (reconcile_check_not_declared(reconcile_declaring_file(record), "login",
						 record->target->name, fault) < 0)
			return -EPERM;
		count++;
	}
	if (count == 0)
		return reply_not_found(manager, &removal, reply);
	submit(manager, &removal, count, reply);
	return 0;
}

/* ---- acknowledging ---- */

static bool can_acknowledge(const struct removal *selection, const struct login_record *record)
{
	const struct session *session = find_session(record);

	return matches(selection, record) && !record->acknowledged &&
	       !(session && session->nexus.ever_connected);
}

static void apply_acknowledgement(const struct command_change *change)
{
	char portal[ISCSI_ADDRESS_TEXT_SIZE];
	struct login_record *record;

	list_for_each(record, &change->manager->sessions->login_records, node)
		for (size_t i = 0; i < change->count; i++)
			if (record->id == change->records[i].login.id) {
				struct session *session = find_session(record);

				record->acknowledged = true;
				if (session)
					login_update_acknowledgement(session);
				command_part(change->command,
					     iscsi_address_format(&record->address, false, portal),
					     "acknowledged", NULL);
			}
}

int manager_persistent_acknowledge(struct manager *manager, const char *target, const char *portal,
				   const struct manager_reply *reply, struct fault *fault)
{
	cleanup(freep) struct store_change *changes = NULL;
	struct removal selection = { .has_address = portal != NULL };
	int code = iscsi_name_normalize(target, selection.target_name, fault);
	const struct login_record *record;
	size_t selected = 0, count = 0;

	if (code == 0 && portal)
		code = iscsi_address_parse(portal, &selection.address, fault);
	if (code < 0)
		return code;
	list_for_each(record, &manager->sessions->login_records, node)
		selected += matches(&selection, record);
	if (selected == 0 && !target_find(manager, selection.target_name))
		return fault_set_cause(fault, CAUSE_TARGET_NOT_FOUND, -ENOENT,
				       "target %s not found", selection.target_name);
	if (selected == 0)
		return reply_not_found(manager, &selection, reply);
	changes = memory_new_array(selected, sizeof(*changes));
	list_for_each(record, &manager->sessions->login_records, node)
		if (can_acknowledge(&selection, record)) {
			changes[count].op = STORE_UPDATE;
			changes[count].table = &store_login_acknowledged;
			changes[count].login.acknowledged = true;
			changes[count++].login.id = record->id;
		}
	if (count == 0) {
		command_reply_unchanged(manager, reply, selection.target_name,
					"the login was already acknowledged, or has succeeded");
		return 0;
	}
	command_store(manager, reply,
		      &(struct command_change){
			      .records = changes, .count = count, .apply = apply_acknowledgement });
	return 0;
}
