/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tells the administrator what a reload has found in the files: edits, and sections without effect. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/near.h"
#include "pathd/cause.h"
#include "pathd/scsi-cdb.h"

#include "steps.h"

/* ---- edits ---- */

struct edits {
	struct manager *manager;
	struct command *command;
	bool dry_run;
};

static void report_option(void *owner, const char *option)
{
	const struct edits *edits = owner;

	command_part(edits->command, option, edits->dry_run ? "would change" : "changed", nullptr);
}

static void report_section(const struct edits *edits, const struct config_object *section,
			   const struct map_record *record)
{
	char object[CONFIG_OBJECT_NAME_SIZE + 16];
	const struct manager_part part = {
		.object = object,
		.detail = edits->dry_run ? "settings would change" : "settings changed",
		.map = record ? record->stored.name : nullptr,
	};

	snprintf(object, sizeof(object), "%s %s", config_object_kind_name(section->kind),
		 part.map ?: section->name);
	command_report(edits->command, &part);
}

/* Reports @section if @other, its counterpart in the other configuration or NULL, differs. */
static void compare_sections(const struct edits *edits, const struct config_object *section,
			     const struct config_object *other)
{
	const struct map_record *record = nullptr;
	bool differs = !other;

	switch (section->kind) {
	case CONFIG_OBJECT_MAP:
	case CONFIG_OBJECT_LUN:
		if (section->kind == CONFIG_OBJECT_MAP)
			record = map_record_of_section(edits->manager, section);
		/* The new name of a known map is reported when it is renamed. */
		differs = !config_object_same_settings(&section->map,
						       other ? &other->map : nullptr) ||
			  (!record && (!other || strcmp(section->map.name, other->map.name) != 0));
		break;
	case CONFIG_OBJECT_LOGIN:
		/* Other logins have steps. This one makes pathd repeat the discovery. */
		differs &= section->login.portal_count == 0 &&
			   !target_find(edits->manager, section->name);
		break;
	case CONFIG_OBJECT_PORTAL:
		differs = other && other->login.all_targets != section->login.all_targets;
		break;
	case CONFIG_OBJECT_ISNS:
	case CONFIG_OBJECT_IPSEC:
		return;
	}
	if (differs)
		report_section(edits, section, record);
}

void reconcile_report_edits(struct manager *manager, const struct config *old,
			    struct command *command, bool dry_run)
{
	const struct config_objects *now = manager->setup.config->config_objects;
	const struct config_objects *before = old->config_objects;
	struct edits edits = { manager, command, dry_run };

	config_visit_changes(old, manager->setup.config, report_option, &edits);
	for (size_t i = 0; now && i < now->count; i++)
		compare_sections(&edits, &now->all[i],
				 config_objects_find(before, now->all[i].kind, now->all[i].name));
	for (size_t i = 0; before && i < before->count; i++)
		if (!config_objects_find(now, before->all[i].kind, before->all[i].name))
			compare_sections(&edits, &before->all[i], nullptr);
}

/* ---- sections that match nothing ---- */

static void check_login(struct reconcile_run *run, const struct config_object *section)
{
	const struct target *target = target_find(run->manager, section->name);
	struct fault fault;

	if (section->login.portal_count > 0 ||
	    (target && (target_is_reported(target) || target->session_count > 0)))
		return;
	if (run->dry_run) {
		run->adds_logins = true;
		reconcile_warn(run, section, "no portal has reported this target yet");
		return;
	}
	fault_set_cause(&fault, CAUSE_TARGET_NOT_FOUND, -ENOENT,
			"no portal has reported this target; check its name in %s:%u",
			section->file, section->line);
	command_report(run->command, &(struct manager_part){ .object = section->name,
							     .unchanged = true,
							     .fault = &fault });
}

/* Arrays print a WWID without its first digit, and often with a prefix such as "naa." instead. */
static bool is_close(const char *name, const char *wwid)
{
	constexpr size_t digits_min = 16; /* of an EUI-64 or NAA identifier */

	if (strlen(wwid) <= digits_min || strlen(name) < digits_min)
		return false;
	return strcasestr(name, wwid + 1) || strcasestr(wwid, name) ||
	       near_edit_distance(name, wwid) == 1;
}

static void check_wwid(struct reconcile_run *run, const struct config_object *section)
{
	const struct map_record *named = map_record_find_by_name(run->manager, section->name);
	const char *close = named ? named->stored.wwid : nullptr;
	const struct nexus *nexus;
	const struct path *path;

	list_for_each(nexus, &run->manager->maps->nexuses, node)
		list_for_each(path, &nexus->paths, node) {
			const struct dsm_identity *identity = &path->dsm.lun.identity;

			if (strcmp(identity->wwid, section->name) == 0 ||
			    strcmp(identity->original_wwid, section->name) == 0)
				return;
			/* The WWIDs of one array often differ in only one digit. */
			if (!close &&
			    !(path->map && map_record_section(run->manager, path->map->record)) &&
			    is_close(section->name, identity->wwid))
				close = identity->wwid;
		}
	reconcile_warn(run, section, "no LUN has this WWID%s%s", close ? "; did you mean " : "",
		       close ?: "");
}

static bool has_path_through(const struct map *map, const struct iscsi_address *portal)
{
	const struct path *path;

	list_for_each(path, &map->paths, in_map)
		if (iscsi_address_equal(path->nexus->address, portal))
			return true;
	return false;
}

static void check_paths(struct reconcile_run *run, const struct config_object *section,
			const struct map *map)
{
	const struct policy_ops *policy = section->map.config.policy ?: map->plan.policy;
	unsigned int needed = 0;

	for (size_t i = 0; i < section->map.path_count; i++) {
		const struct config_object_path *path = &section->map.paths[i];
		char portal[ISCSI_ADDRESS_TEXT_SIZE];

		needed |= (path->role != POLICY_ROLE_UNSET ? POLICY_HAS_ROLES : 0) |
			  (path->preferred ? POLICY_HAS_PREFERRED : 0) |
			  (path->weight != 0 ? POLICY_HAS_WEIGHTS : 0);
		if (!has_path_through(map, &path->portal))
			reconcile_warn(run, section, "the map has no path through %s",
				       iscsi_address_format(&path->portal, false, portal));
	}
	if (policy && (needed & ~policy->flags))
		reconcile_warn(
			run, section,
			"the policy %s ignores some of its path settings; see `pathctl policy "
			"list`",
			policy->name);
}

static bool has_lun(const struct manager *manager, const struct config_object *section)
{
	const size_t length = strcspn(section->name, " ");
	const struct nexus *nexus;
	const struct path *path;
	uint32_t lun;

	list_for_each(nexus, &manager->maps->nexuses, node) {
		if (strncmp(nexus->target, section->name, length) != 0 || nexus->target[length])
			continue;
		list_for_each(path, &nexus->paths, node)
			if (scsi_lun_number(path->lun, &lun) == 0 &&
			    lun == strtoul(section->name + length, nullptr, 10))
				return true;
	}
	return false;
}

void reconcile_report_unmatched(struct reconcile_run *run)
{
	const struct config *config = run->manager->setup.config;

	config_for_each_object(section, config, CONFIG_OBJECT_LOGIN)
		check_login(run, section);
	if (run->adds_logins)
		return;
	config_for_each_object(section, config, CONFIG_OBJECT_MAP) {
		const struct map_record *record = map_record_of_section(run->manager, section);

		if (record && record->map)
			check_paths(run, section, record->map);
		else
			check_wwid(run, section);
	}
	config_for_each_object(section, config, CONFIG_OBJECT_LUN)
		if (!has_lun(run->manager, section))
			reconcile_warn(run, section, "no session has this LUN");
}
