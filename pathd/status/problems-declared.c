/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The problems of what the administrator has declared: logins, IPsec and required disks. */
#include <errno.h>

#include "commands/internal.h"
#include "commands/reload/declared.h"
#include "commands/required-disks.h"
#include "config/config-objects.h"
#include "connect/ipsec/ipsec.h"
#include "maps/records/records.h"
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
			      const char *target, const char *portal, bool known)
{
	const struct problem_report report = {
		PROBLEM_LOGIN,
		target,
		.hint = known ? "run `pathctl reload` to log in"
			      : "check the name against `pathctl target list`, and the array's "
				"access list; pathd repeats the discovery",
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
		session->target->name,
		.hint = "run `pathctl logout` for one portal at a time, each followed by `pathctl reload`",
		.code = EOPNOTSUPP,
	};

	if (wanted != used)
		problem_add(list, &report, "%s:%u sets the adapter %s, but a session uses %s",
			    declared->file, declared->line, login_adapters[wanted],
			    login_adapters[used]);
}

static void add_held_login(struct problem_list *list, const struct login_record *record)
{
	const struct problem_report report = {
		PROBLEM_LOGIN,
		record->target->name,
		.hint = "restore its declaration, or stop using and requiring the volume that "
			"`pathctl reload` names; pathd then logs out",
		.code = EBUSY,
	};

	problem_add(list, &report,
		    "has sessions that are no longer in the configuration, but a volume needs them");
}

static void add_silent_portal(struct problem_list *list, const struct config_object *declared)
{
	const struct problem_report report = {
		PROBLEM_DISCOVERY,
		declared->name,
		.hint = "grant this host (`pathctl node show`) access on the array; pathd repeats "
			"the discovery",
		.code = ENOTCONN,
	};

	problem_add(list, &report, "reports no target, although %s:%u declares a login to all",
		    declared->file, declared->line);
}

void missing_logins_add(struct manager *manager, struct problem_list *list)
{
	const struct config *config = manager->setup.config;
	char portal[ISCSI_ADDRESS_TEXT_SIZE];
	const struct login_record *record;

	config_for_each_object(declared, config, CONFIG_OBJECT_LOGIN) {
		const struct target *target = target_find(manager, declared->name);

		if (!target || list_empty(&target->sessions))
			add_missing_login(list, declared, declared->name, "",
					  target && !list_empty(&target->instances));
	}
	config_for_each_object(declared, config, CONFIG_OBJECT_PORTAL) {
		const struct portal *source = declared_portal(manager, declared);

		if (declared->login.all_targets && source && source->state == MANAGER_PORTAL_OK &&
		    source->instance_count == 0)
			add_silent_portal(list, declared);
	}
	list_for_each(record, &manager->sessions->login_records, node) {
		const struct config_object *declared;

		if (!record->file[0])
			continue;
		if (record->is_held && !declared_has_record(record)) {
			add_held_login(list, record);
			continue;
		}
		declared = declared_section(record->target);
		if (!declared)
			continue;
		if (login_session(record))
			add_other_adapter(list, declared, login_session(record));
		else if (is_logged_out(record) && (declared->kind == CONFIG_OBJECT_PORTAL ||
						   !list_empty(&record->target->sessions)))
			add_missing_login(list, declared, record->target->name,
					  iscsi_address_format(&record->address, false, portal),
					  true);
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

struct problem_draft *problem_add_required(struct problem_list *list,
					   const struct config_object *section, const char *name)
{
	const struct problem_report report = {
		PROBLEM_MAP,
		name,
		.code = ENETDOWN,
		.io = PROBLEM_IO_STALLED,
		.hint = "check its WWID and the array's LUN mapping; if it is no longer needed, "
			"delete `required` there, and run `pathctl reload`",
	};

	return problem_add(list, &report, "required by %s:%u, but missing", section->file,
			   section->line);
}

size_t required_disks_add_problems(struct manager *manager, struct problem_list *list)
{
	size_t missing = 0;

	config_for_each_object(section, manager->setup.config, CONFIG_OBJECT_MAP) {
		if (!map_section_is_awaited(manager, section))
			continue;
		problem_add_required(list, section,
				     *section->map.name ? section->map.name : section->name);
		missing++;
	}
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
