/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The problems of what the administrator has declared: logins, IPsec and required disks. */
#include <errno.h>

#include "commands/internal.h"
#include "commands/required-disks.h"
#include "config/config-objects.h"
#include "connect/ipsec/ipsec.h"
#include "problems.h"

/*
 * Returns true for a declared login whose session was logged out. Its record remains, and a reload
 * would log in again.
 */
static bool is_logged_out(const struct login_record *record)
{
	return record->file[0] && record->expected && !login_session(record) &&
	       target_address(record->target, &record->address);
}

/* @portal is the missing portal if others have sessions; otherwise "". */
static void add_missing_login(struct problem_list *list, const struct config_object *declared,
			      const char *portal, bool known)
{
	const struct problem_report report = {
		PROBLEM_LOGIN,
		declared->name,
		.hint = known ? "run `pathctl reload` to log in"
			      : "check the name against `pathctl target list`; run `pathctl portal "
				"refresh` to repeat discovery",
		.code = ENOTCONN,
	};

	problem_add(list, &report, "%s:%u declares this login%s%s, but %s", declared->file,
		    declared->line, *portal ? " at " : "", portal,
		    known ? "there is no session" : "the target has not been discovered");
}

/* A reload cannot change the adapter of a session. */
static void add_other_adapter(struct problem_list *list, const struct config_object *declared,
			      const struct session *session)
{
	const enum login_adapter used = session->identity.adapter;
	const uint32_t wanted = login_value(&declared->login.values, LOGIN_ADAPTER, used);
	const struct problem_report report = {
		PROBLEM_LOGIN,
		declared->name,
		.hint = "run `pathctl logout` for one portal at a time, each followed by `pathctl reload`",
		.code = EOPNOTSUPP,
	};

	if (wanted != used)
		problem_add(list, &report, "%s:%u sets the adapter %s, but a session uses %s",
			    declared->file, declared->line, login_adapters[wanted],
			    login_adapters[used]);
}

void missing_logins_add(struct manager *manager, struct problem_list *list)
{
	const struct config_objects *config_objects = manager->setup.config->config_objects;
	char portal[ISCSI_ADDRESS_TEXT_SIZE];

	for (size_t i = 0; config_objects && i < config_objects->count; i++) {
		const struct config_object *declared = &config_objects->all[i];
		const struct login_record *record;
		const struct target *target;
		bool known;

		if (declared->kind != CONFIG_OBJECT_LOGIN)
			continue;
		target = target_find(manager, declared->name);
		known = target && !list_empty(&target->instances);
		if (!target || list_empty(&target->sessions)) {
			add_missing_login(list, declared, "", known);
			continue;
		}
		list_for_each(record, &target->login_records, of_target)
			if (is_logged_out(record))
				add_missing_login(list, declared,
						  iscsi_address_format(&record->address, false,
								       portal),
						  known);
			else if (record->file[0] && login_session(record))
				add_other_adapter(list, declared, login_session(record));
	}
}

void ipsec_add_config_problems(struct manager *manager, struct problem_list *list)
{
	const struct config_objects *objects = manager->setup.config->config_objects;
	struct iscsi_address address;

	for (size_t i = 0; objects && i < objects->count; i++) {
		const struct config_object *section = &objects->all[i];
		const struct problem_report report = {
			PROBLEM_PORTAL,
			section->name,
			.code = EBUSY,
			.manual = true,
			.hint = "run `pathctl ipsec add` for this portal; with --force, it disconnects the unencrypted sessions",
		};

		if (section->kind == CONFIG_OBJECT_IPSEC &&
		    iscsi_address_parse(section->name, &address, NULL) == 0 &&
		    !ipsec_find_named(manager, &address))
			problem_add(list, &report, "is not encrypted, although %s requires IPsec",
				    section->file);
	}
}

size_t required_disks_add_problems(const struct manager *manager, struct problem_list *list)
{
	size_t missing = 0;

	for (size_t i = 0; i < manager->operations->required_disk_count; i++) {
		const struct problem_report report = {
			PROBLEM_DISK,
			manager->operations->required_disks[i].wwid,
			.code = ENETDOWN,
			.io = PROBLEM_IO_STALLED,
			.hint = "if it is no longer needed, run `pathctl require remove` with this WWID",
		};

		if (required_disk_path(manager, report.object))
			continue;
		problem_add(list, &report, "required but missing");
		missing++;
	}
	return missing;
}
