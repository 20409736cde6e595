/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Applies the result of a discovery to the list of targets. A result can have thousands of targets
 * with many addresses each, so it is applied in batches, and other events are handled in between.
 * It is also written to the state database in batches, each after the previous one has been
 * committed.
 */
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/cleanup.h"
#include "discovery.h"
#include "util/log.h"
#include "util/memory.h"

#define BATCH_TARGETS 64  /* targets per event loop iteration */
#define BATCH_RECORDS 512 /* records per database write */

struct portal_result {
	struct list node; /* in manager->discovery->portal_results */
	struct portal *portal;
	struct iscsi_discovery *found;
	size_t cursor;
	char spelling[ISCSI_NAME_SIZE]; /* target name of the last applied record */
	/*
	 * Instances move from the portal's list to ->applied when the result lists them, and on to
	 * ->reported once commands have been notified. Those left in the portal's list are stale.
	 */
	struct list applied;
	struct list reported;
};

/** A discovery result that is being written to the state database. It may outlive the portal. */
struct portal_result_writer {
	struct manager *manager;
	struct iscsi_address portal;
	struct iscsi_discovery *found;
	size_t cursor;
	uint64_t found_s;
	bool append; /* keep the portal's existing records */
};

/* ---- state database ---- */

static void free_writer(struct portal_result_writer *kept)
{
	iscsi_discovery_free(kept->found);
	free(kept);
}

static void store_next_batch(struct portal *portal, struct portal_result_writer *kept);

static void on_batch_stored(void *owner, int code, const struct fault *fault)
{
	struct portal_result_writer *kept = owner;
	struct portal *portal = portal_find(kept->manager, &kept->portal);

	if (!portal || portal->result_writer != kept) /* portal removed, or a newer result exists */
		free_writer(kept);
	else
		store_next_batch(portal, kept);
}

static size_t fill(struct portal_result_writer *kept, struct store_change *changes)
{
	struct iscsi_discovery_record record;
	size_t count = 0;

	if (kept->cursor == 0 && !kept->append) {
		changes[count].op = STORE_CLEAR;
		changes[count].retry = true;
		changes[count].table = &store_discovered;
		changes[count++].discovered.portal = kept->portal;
	}
	while (count < BATCH_RECORDS && iscsi_discovery_next(kept->found, &kept->cursor, &record)) {
		struct store_change *change = &changes[count++];

		change->op = STORE_PUT;
		change->retry = true;
		change->table = &store_discovered;
		change->discovered.portal = kept->portal;
		change->discovered.address = record.address;
		change->discovered.found_s = kept->found_s;
		memcpy(change->discovered.target_name, record.target_name,
		       sizeof(record.target_name));
	}
	return count;
}

static void store_next_batch(struct portal *portal, struct portal_result_writer *kept)
{
	cleanup(freep) struct store_change *changes = memory_new_array(BATCH_RECORDS,
								       sizeof(*changes));
	const size_t count = fill(kept, changes);

	if (count > 0) {
		manager_store(kept->manager, changes, count, on_batch_stored, kept);
		return;
	}
	portal->result_writer = NULL;
	free_writer(kept);
}

/* Starts storing the result, unless the portal is transient. Consumes @found. */
static void store_result(struct portal *portal, struct iscsi_discovery *found)
{
	struct portal_result_writer *kept;

	if (portal->transient) {
		iscsi_discovery_free(found);
		return;
	}
	kept = memory_new(sizeof(*kept));
	kept->manager = portal->manager;
	kept->portal = portal->address;
	kept->found = found;
	kept->append = portal->isns && portal->keep_targets_below > 0;
	kept->found_s = (uint64_t)time(NULL);
	portal->result_writer = kept; /* an older writer stops after its current batch */
	store_next_batch(portal, kept);
}

/* ---- the targets ---- */

/*
 * Warns about two target names that differ only in case. iSCSI treats them as equal, so only one
 * target can be used.
 */
static void warn_duplicate_name(const struct portal *portal, const struct target *target,
				const char *spelling)
{
	named_event(portal->manager, EVENT_STATE_CHANGE, MANAGER_EVENT_WARNING,
		    portal->isns ? "isns" : "portal", portal->name,
		    "ignoring target %s: its name differs from %s only in case", spelling,
		    target_spelling(target));
}

static void apply_record(struct portal_result *result, const struct iscsi_discovery_record *record)
{
	struct portal *portal = result->portal;
	struct target *target = target_get(portal->manager, record->target_name);
	struct target_instance *instance = target_instance_get(target, portal);

	if (instance->last_result == portal->result_count &&
	    strcmp(record->raw_name, result->spelling) != 0 &&
	    strcmp(record->raw_name, target_spelling(target)) != 0) {
		warn_duplicate_name(portal, target, record->raw_name);
		return;
	}
	strcpy(result->spelling, record->raw_name);
	if (target_prefers_spelling(instance, record->raw_name))
		target_set_spelling(target, record->raw_name);
	if (instance->last_result != portal->result_count) {
		instance->last_result = portal->result_count;
		instance->address_count = 0;
		list_remove(&instance->of_portal);
		list_append(&result->applied, &instance->of_portal);
	}
	target_instance_add_address(instance, &record->address);
}

/* Each of the three batch functions below returns false when it has nothing left to do. */

/* A batch never splits the records of one target, because a login may run before the next batch. */
static bool apply_records(struct portal_result *result)
{
	struct iscsi_discovery_record record;
	char target_name[ISCSI_NAME_SIZE] = "";
	size_t targets = 0;

	while (iscsi_discovery_next(result->found, &result->cursor, &record)) {
		if (strcmp(record.target_name, target_name) != 0 && targets++ == BATCH_TARGETS) {
			result->cursor--;
			return true;
		}
		strcpy(target_name, record.target_name);
		apply_record(result, &record);
	}
	return false;
}

static bool drop_stale(struct portal_result *result)
{
	struct list *stale = &result->portal->instances;

	for (size_t i = 0; i < BATCH_TARGETS && !list_empty(stale); i++) {
		struct target_instance *instance = list_first(stale, struct target_instance,
							      of_portal);
		struct target *target = instance->target;

		if (instance->last_result < result->portal->keep_targets_below) {
			list_remove(&instance->of_portal);
			list_append(&result->reported, &instance->of_portal);
			continue;
		}
		target_instance_free(instance);
		target_free_if_unused(target);
	}
	return !list_empty(stale);
}

static const char *count_portals(const struct target_instance *instance, char text[32])
{
	snprintf(text, 32, "%zu portal%s", instance->address_count,
		 instance->address_count == 1 ? "" : "s");
	return text;
}

static bool report_targets(struct portal_result *result)
{
	for (size_t i = 0; i < BATCH_TARGETS && !list_empty(&result->applied); i++) {
		struct target_instance *instance = list_first(&result->applied,
							      struct target_instance, of_portal);
		char text[32];

		list_remove(&instance->of_portal);
		list_append(&result->reported, &instance->of_portal);
		commands_part(&result->portal->commands, instance->target->name,
			      count_portals(instance, text), NULL);
	}
	return !list_empty(&result->applied);
}

void portal_result_replay(const struct portal *portal, struct command *command)
{
	const struct target_instance *instance;
	char text[32];

	if (portal->result)
		list_for_each(instance, &portal->result->reported, of_portal)
			command_part(command, instance->target->name, count_portals(instance, text),
				     NULL);
}

enum portal_batch portal_results_apply_batch(struct manager *manager, struct portal **done)
{
	struct portal_result *result;
	bool in_background;
	struct iscsi_discovery *found;
	struct portal *portal;

	*done = NULL;
	if (list_empty(&manager->discovery->portal_results))
		return PORTAL_BATCH_NONE;
	result = list_first(&manager->discovery->portal_results, struct portal_result, node);
	if (apply_records(result) || drop_stale(result) || report_targets(result))
		return PORTAL_BATCH_APPLIED;
	portal = result->portal;
	in_background = list_empty(&portal->commands);
	found = take(result->found);
	portal_result_stop(portal);
	portal_on_result_applied(portal, iscsi_discovery_summary(found));
	store_result(portal, found);
	*done = portal;
	return in_background ? PORTAL_BATCH_BACKGROUND_DONE : PORTAL_BATCH_APPLIED;
}

void portal_result_begin(struct portal *portal, struct iscsi_discovery *found)
{
	struct portal_result *result = memory_new(sizeof(*result));

	result->portal = portal;
	result->found = found;
	list_init(&result->applied);
	list_init(&result->reported);
	list_append(&portal->manager->discovery->portal_results, &result->node);
	portal->result = result;
	portal->is_new = portal->result_count == 0 && portal->instance_count == 0;
	portal->result_count++;
	manager_settle_soon(portal->manager);
}

void portal_result_stop(struct portal *portal)
{
	struct portal_result *result = take(portal->result);

	if (!result)
		return;
	list_splice(&portal->instances, &result->applied);
	list_splice(&portal->instances, &result->reported);
	list_remove(&result->node);
	iscsi_discovery_free(result->found);
	free(result);
}
