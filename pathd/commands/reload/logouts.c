/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Removes the logins that are no longer declared. logout.c decides whether a volume needs one. */
#include <errno.h>
#include <string.h>

#include "commands/required-disks.h"

#include "steps.h"

constexpr uint32_t RECONNECT_MS = 60000; /* the reconnect-delay that the manual gives QEMU */

static bool is_surplus(const struct login_record *record)
{
	return record->file[0] && !declared_has_record(record);
}

static bool goes_without_reload(const struct login_record *record)
{
	return is_surplus(record) && (record->is_held || !declared_by_import(record->file));
}

/* A dry run has not removed the portals. A new portal may list the address again. */
static bool will_be_surplus(const struct reconcile_run *run, const struct login_record *record)
{
	const struct target_instance *instance;

	if (!run->dry_run || run->adds_logins || !declared_loses_address(record))
		return false;
	list_for_each(instance, &record->target->instances, node)
		if (instance->portal && !declared_portal_is_surplus(instance->portal))
			return true;
	return false;
}

static void delete_record(struct login_record *record)
{
	if (!declared_section(record->target))
		target_set_declared_portals(record->target, nullptr, 0);
	login_record_delete(record->target->manager, record);
}

static void on_logged_out(struct reconcile_step *step, const struct fault *fault)
{
	const struct target *target = target_find(step->run->manager, step->target_name);
	struct login_record *record;
	bool is_declared_again;

	if (!target)
		return;
	list_for_each(record, &target->login_records, of_target) {
		if (record->id != step->login_id)
			continue;
		record->is_held = fault != nullptr;
		if (fault || !record->file[0])
			return;
		/* A reload during the logout could not log in at this portal yet. */
		is_declared_again = declared_has_record(record);
		delete_record(record);
		if (is_declared_again)
			reconcile_add_logins(step->run);
		return;
	}
}

static bool has_other_session_up(const struct session *session)
{
	const struct session *other;

	list_for_each(other, &session->target->sessions, of_target)
		if (other != session && other->nexus.state == MANAGER_SESSION_UP)
			return true;
	return false;
}

/* Logs out only the record's own session, because commands may have created others there. */
static int log_out(const struct login_record *record, const struct session *session,
		   struct reconcile_step *step, struct fault *fault)
{
	struct manager *manager = step->run->manager;
	const struct manager_reply reply = reconcile_step_reply(step);
	/* A target that has vanished from the files may be a lost file, so its volumes keep all paths. */
	const struct manager_session_selector which = {
		.has_session = true,
		.session_id = session->nexus.id,
		.keep_used_paths = !declared_section(session->target) ||
				   !has_other_session_up(session),
		.keep_required = true,
		.dry_run = step->run->dry_run,
	};

	if (manager->adoption.running || crash_recovery_blocks_maps(manager) ||
	    manager_now_ms(manager) < record->clients_due_ms)
		return fault_set(
			fault, -EBUSY,
			"this login is no longer in the configuration; pathd removes it when "
			"it has checked whether its maps are in use");
	return manager_logout(manager, &which, false, &reply, fault);
}

void reconcile_remove_logins(struct reconcile_run *run)
{
	const struct login_record *record, *after;

	if (!declared_is_complete(run->manager))
		return;
	list_for_each_safe(record, after, &run->manager->sessions->login_records, node) {
		char portal[ISCSI_ADDRESS_TEXT_SIZE];
		const struct session *session;
		struct reconcile_step *step;
		struct fault fault = { 0 };

		if (run->command ? !is_surplus(record) && !will_be_surplus(run, record)
				 : !goes_without_reload(record))
			continue;
		iscsi_address_format(&record->address, false, portal);
		session = login_session(record);
		/* A reload must report a refusal, also while an earlier attempt waits for the users. */
		if (reconcile_has_step(run->manager, record->target->name, portal, record->id) &&
		    !(run->command && session && session->nexus.wanted))
			continue;
		step = reconcile_step_new(run,
					  session ? "logged out: no longer in the configuration"
						  : "removed: no longer in the configuration",
					  "would be removed: no longer in the configuration",
					  "login %s at %s", record->target->name, portal);
		strcpy(step->target_name, record->target->name);
		strcpy(step->portal, portal);
		step->login_id = record->id;
		step->then = on_logged_out;
		/* A dry run assumes that the new logins replace the paths of this one. */
		if (!session || (run->adds_logins && declared_section(record->target)))
			reconcile_step_done(step, nullptr);
		else
			reconcile_step_started(step, log_out(record, session, step, &fault),
					       &fault);
	}
}

/* The volume may belong to another host by now, and udev would activate it here. */
void reconcile_cancel_logins(struct reconcile_run *run)
{
	struct login_record *record, *after;

	if (!declared_is_complete(run->manager))
		return;
	list_for_each_safe(record, after, &run->manager->sessions->login_records, node) {
		struct session *session = session_at_slot(record->target, record->slot);

		if (session && is_surplus(record) && login_has_succeeded(session) &&
		    !plane_traits(run->manager)->outlives_daemon)
			record->clients_due_ms = manager_now_ms(run->manager) + RECONNECT_MS;
		if (!session || !goes_without_reload(record) || login_has_succeeded(session) ||
		    session_kept_by_plane(session) || session->drain ||
		    target_awaited_volume(record->target, false))
			continue;
		session_remove(session);
		delete_record(record);
	}
}

bool reconcile_has_surplus_logins(struct manager *manager)
{
	const struct login_record *record;

	list_for_each(record, &manager->sessions->login_records, node)
		if (goes_without_reload(record))
			return declared_is_complete(manager);
	return false;
}
