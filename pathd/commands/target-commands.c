/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Commands that add and remove static targets. A change is stored before it takes effect. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "pathd/cause.h"
#include "core/removed.h"
#include "util/memory.h"
#include "internal.h"

struct target_change {
	struct store_target stored;
	char spelling[ISCSI_NAME_SIZE];
	struct iscsi_address addresses[INSTANCE_PORTALS_MAX];
	size_t address_count;
	bool transient;
};

static int fill_addresses(struct target_change *change, const char *const *portals, size_t count,
			  struct fault *fault)
{
	if (change->stored.hidden && count > 0)
		return fault_set_cause(
			fault, CAUSE_BAD_TARGET, -EINVAL,
			"a target added with --hidden cannot have portals: it only stores options, "
			"and its portals come from discovery");
	if (change->stored.hidden)
		return 0;
	if (count == 0 || count > INSTANCE_PORTALS_MAX)
		return fault_set_cause(fault, CAUSE_BAD_TARGET, -EINVAL,
				       "a static target must have 1 to %d portals, not %zu",
				       INSTANCE_PORTALS_MAX, count);
	for (size_t i = 0; i < count; i++) {
		struct iscsi_address *address = &change->addresses[i];
		int code = iscsi_address_parse(portals[i], address, fault);

		if (code == 0)
			code = iscsi_address_check(address, fault);
		if (code < 0)
			return code;
		if (!address->has_tag) {
			address->has_tag = true;
			address->tag = 1;
		}
		for (size_t j = 0; j < i; j++)
			if (iscsi_address_equal(&change->addresses[j], address))
				return fault_set_cause(fault, CAUSE_BAD_TARGET, -EINVAL,
						       "portal %.100s is specified twice",
						       portals[i]);
	}
	change->address_count = count;
	change->stored.has_address = true;
	change->stored.address = change->addresses[0];
	return 0;
}

static void apply_addition(const struct command_change *stored)
{
	const struct target_change *change = stored->data;
	struct manager *manager = stored->manager;
	struct target *target = target_get(manager, change->stored.name);
	struct target_instance *instance = target_instance_get(target, NULL);
	const struct store_options *options = options_share(manager, &change->stored.options);

	options_unshare(instance->options);
	instance->options = options;
	instance->transient = change->transient;
	instance->hidden = change->stored.hidden;
	if (target_prefers_spelling(instance, change->spelling))
		target_set_spelling(target, change->spelling);
	instance->address_count = 0;
	for (size_t i = 0; i < change->address_count; i++)
		target_instance_add_address(instance, &change->addresses[i]);
	sessions_inherit(manager);
	command_part(stored->command, target->name, instance->hidden ? "hidden" : "static", NULL);
	named_event(manager, EVENT_STATE_CHANGE, MANAGER_EVENT_INFO, "target", target->name,
		    "added manually");
}

static void store_static_target(struct manager *manager, const struct target_change *change,
				const struct manager_reply *reply)
{
	size_t count = MAX_OF(change->address_count, (size_t)1);
	cleanup(freep) struct store_change *puts = memory_new_array(count + 1, sizeof(*puts));

	puts[0].op = STORE_PUT;
	puts[0].table = &store_targets;
	puts[0].target = change->stored;
	for (size_t i = 1; i < change->address_count; i++) {
		struct store_target_portal *portal = &puts[i].target_portal;

		puts[i].op = STORE_PUT;
		puts[i].table = &store_target_portals;
		memcpy(portal->target_name, change->stored.name, sizeof(portal->target_name));
		portal->address = change->addresses[i];
	}
	/* The database may still have another spelling, from a target that was removed. */
	if (!target_find(manager, change->stored.name)) {
		struct store_spelling *spelling = &puts[count].spelling;

		puts[count].op = STORE_PUT;
		puts[count++].table = &store_spellings;
		memcpy(spelling->target_name, change->stored.name, sizeof(spelling->target_name));
		memcpy(spelling->spelling, change->spelling, sizeof(spelling->spelling));
	}
	command_store(manager, reply,
		      &(struct command_change){ .records = puts,
						.count = count,
						.data = change,
						.size = sizeof(*change),
						.transient = change->transient,
						.apply = apply_addition });
}

static struct target_instance *static_instance(struct target *target)
{
	struct target_instance *instance;

	list_for_each(instance, &target->instances, node)
		if (!instance->portal)
			return instance;
	return NULL;
}

static void merge_existing(struct manager *manager, struct target_change *change,
			   const struct manager_login_options *given)
{
	struct target *target = target_find(manager, change->stored.name);
	const struct target_instance *instance = target ? static_instance(target) : NULL;

	if (!instance || !instance->options)
		return;
	options_keep_omitted(&change->stored.options, given, instance->options);
	/*
	 * A stored target stays stored. Otherwise its old entry would reappear at the next start.
	 */
	change->transient = change->transient && instance->transient;
}

static bool is_unchanged(struct manager *manager, const struct target_change *change)
{
	struct target *target = target_find(manager, change->stored.name);
	const struct target_instance *instance = target ? static_instance(target) : NULL;

	if (!instance || !instance->options || instance->transient != change->transient ||
	    instance->address_count != change->address_count ||
	    strcmp(target_spelling(target), change->spelling) != 0)
		return false;
	for (size_t i = 0; i < change->address_count; i++)
		if (!iscsi_address_equal(&instance->addresses[i], &change->addresses[i]) ||
		    instance->addresses[i].tag != change->addresses[i].tag)
			return false;
	return options_same(manager, instance->options, &change->stored.options);
}

int manager_target_add(struct manager *manager, const char *target, const char *const *portals,
		       size_t portal_count, const struct manager_login_options *options,
		       const struct manager_reply *reply, struct fault *fault)
{
	struct target_change change = {
		.stored.hidden = options && options->hidden,
		.transient = options && options->transient,
	};
	int code = iscsi_name_normalize(target, change.stored.name, fault);

	snprintf(change.spelling, sizeof(change.spelling), "%s", target);
	if (code == 0)
		code = fill_addresses(&change, portals, portal_count, fault);
	if (code == 0)
		code = options_from_login(manager, options, &change.stored.options, fault);
	if (code < 0)
		return code;
	merge_existing(manager, &change, options);
	if (is_unchanged(manager, &change)) {
		command_reply_unchanged(manager, reply, change.stored.name,
					"the target already exists with these settings");
		return 0;
	}
	store_static_target(manager, &change, reply);
	return 0;
}

static void apply_removal(const struct command_change *change)
{
	struct target *target = target_find(change->manager, change->records->target.name);
	struct target_instance *instance = target ? static_instance(target) : NULL;

	if (!instance)
		return;
	target_instance_free(instance);
	target_free_if_unused(target);
}

/* Replies to the removal of a target that has no static entry. */
static int reply_not_found(struct manager *manager, const char *name,
			   const struct manager_reply *reply)
{
	struct removed_suggestions others = { 0 };
	struct target *target = target_find(manager, name);

	if (target && !target_is_hidden(target)) {
		command_reply_unchanged(manager, reply, name,
					"the target was not added manually; log out, or remove its "
					"portal or iSNS server instead");
		return 0;
	}
	list_for_each(target, &manager->discovery->targets, node)
		if (static_instance(target))
			removed_suggest(&others, target->name);
	removed_reply_absent(manager, reply, "target", name, &others);
	return 0;
}

int manager_target_remove(struct manager *manager, const char *target,
			  const struct manager_reply *reply, struct fault *fault)
{
	struct store_change removal = { .op = STORE_DELETE, .table = &store_targets };
	const struct command_change change = { .records = &removal,
					       .count = 1,
					       .apply = apply_removal };
	const int code = iscsi_name_normalize(target, removal.target.name, fault);
	struct target *found;

	if (code < 0)
		return code;
	found = target_find(manager, removal.target.name);
	if (!found || !static_instance(found))
		return reply_not_found(manager, removal.target.name, reply);
	command_store(manager, reply, &change);
	return 0;
}
