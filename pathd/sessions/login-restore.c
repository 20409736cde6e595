/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Restores the stored logins (see persistent.c) when the daemon starts. */
#include <string.h>

#include "util/log.h"
#include "sessions.h"

static void add(struct manager *manager, const struct store_login *stored)
{
	struct login_record record = {
		.id = stored->id,
		.target = target_get(manager, stored->target_name),
		.address = stored->address,
		.slot = stored->slot,
		.boot_scoped = *stored->boot,
		.options = &stored->options,
		.expected = stored->expected,
		.acknowledged = stored->acknowledged,
		.all_portals = stored->all_portals,
	};

	strcpy(record.from, stored->from);
	memcpy(record.file, stored->file, sizeof(record.file));
	login_record_add(manager, &record);
}

static void add_previous(struct manager *manager, const struct store_login *stored)
{
	struct login_record *record = login_record_at(target_get(manager, stored->target_name),
						      stored->slot);

	previous_credentials_free(manager, &record->previous);
	record->previous.options = options_share(manager, &stored->options);
	record->previous.login_id = stored->id;
}

static int start(struct manager *manager, const struct store_login *stored, struct fault *fault)
{
	const struct session_request request = {
		.target = target_get(manager, stored->target_name),
		.address = &stored->address,
		.options = &stored->options,
		.initiator_name = stored->initiator_name[0] ? stored->initiator_name
							    : manager->node.name,
		.from = stored->from,
		.slot = stored->slot,
		.login_id = stored->id,
		.all_portals = stored->all_portals,
		.expected = stored->expected,
	};
	struct session *session;
	int code = session_new(manager, &request, &session, fault);

	if (code == 0)
		session_connect(session, false);
	return code;
}

/*
 * Returns true for a boot-scoped or previous-credentials record that is obsolete:
 * - it is from an earlier boot;
 * - it duplicates a persistent record, because the daemon was killed while making the login
 *   persistent; or
 * - it holds previous credentials for a login that has no record.
 */
static bool is_obsolete(struct manager *manager, const struct store_login *stored)
{
	const struct target *target = target_find(manager, stored->target_name);
	const bool has_record = target && login_record_at(target, stored->slot);
	const bool is_from_earlier_boot = *stored->boot &&
					  strcmp(stored->boot, manager->node.boot_id) != 0;

	if (is_from_earlier_boot)
		return true;
	return stored->is_previous ? !has_record : has_record;
}

enum stored_kind { PERSISTENT, BOOT_SCOPED, PREVIOUS_CREDENTIALS, STORED_KINDS };

static enum stored_kind kind_of(const struct store_login *stored)
{
	return stored->is_previous ? PREVIOUS_CREDENTIALS
	       : *stored->boot     ? BOOT_SCOPED
				   : PERSISTENT;
}

static void add_kind(struct manager *manager, const struct store_image *image,
		     enum stored_kind kind)
{
	for (size_t i = 0; i < image->login_count; i++) {
		const struct store_login *stored = &image->logins[i];

		if (kind_of(stored) != kind)
			continue;
		if (kind != PERSISTENT && is_obsolete(manager, stored))
			login_remove_record(manager, stored->id);
		else if (kind == PREVIOUS_CREDENTIALS)
			add_previous(manager, stored);
		else
			add(manager, stored);
	}
}

static bool has_record(const struct target *target, const struct store_login *stored)
{
	const struct login_record *record = target ? login_record_at(target, stored->slot) : NULL;

	return record && record->id == stored->id;
}

void logins_load(struct manager *manager, const struct store_image *image)
{
	for (enum stored_kind kind = PERSISTENT; kind < STORED_KINDS; kind++)
		add_kind(manager, image, kind);
}

/* Deletes the boot-scoped records whose session could not be restored. */
static void drop_unclaimed(struct manager *manager)
{
	struct login_record *record;
	struct login_record *after;

	list_for_each_safe(record, after, &manager->sessions->login_records, node)
		if (record->boot_scoped) {
			login_remove_record(manager, record->id);
			login_record_free(record);
		}
}

void logins_start(struct manager *manager, const struct store_image *image)
{
	for (size_t i = 0; i < image->login_count; i++) {
		const struct store_login *stored = &image->logins[i];
		const struct target *target = target_find(manager, stored->target_name);
		struct fault fault = { 0 };
		int code = 0;

		/*
		 * Skip a slot that is in use, by an adopted session or a duplicate record. Two
		 * sessions with the same ISID would terminate each other.
		 */
		if (has_record(target, stored) && !session_at_slot(target, stored->slot) &&
		    !login_is_logged_out(login_record_at(target, stored->slot)))
			code = start(manager, stored, &fault);
		/* A login that cannot be created must not prevent the others. */
		if (code < 0)
			log_line(LOG_LEVEL_ERROR, "cannot start the persistent login to %s: %s",
				 stored->target_name, fault.text);
	}
	drop_unclaimed(manager);
}
