/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Targets. A target has one instance for each discovery mechanism that reported it, in order of
 * precedence: SendTargets, iSNS, static.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "maps/records/expiry.h"
#include "util/memory.h"
#include "address-scope.h"

struct target *target_find(struct manager *manager, const char *name)
{
	struct hash_node *node = hash_first(&manager->discovery->targets_by_name, hash_text(name));

	for (; node; node = hash_next(node)) {
		struct target *target = container_of(node, struct target, by_name);

		if (strcmp(target->name, name) == 0)
			return target;
	}
	return NULL;
}

struct target *target_get(struct manager *manager, const char *name)
{
	struct target *target = target_find(manager, name);

	if (target)
		return target;
	target = memory_new(sizeof(*target));
	target->manager = manager;
	target->number = ++manager->discovery->last_target;
	snprintf(target->name, sizeof(target->name), "%s", name);
	list_init(&target->instances);
	list_init(&target->sessions);
	list_init(&target->login_records);
	list_init(&target->known_portals);
	list_append(&manager->discovery->targets, &target->node);
	hash_put(&manager->discovery->targets_by_name, &target->by_name, hash_text(target->name));
	return target;
}

const char *target_spelling(const struct target *target)
{
	return target->spelling ? target->spelling : target->name;
}

/* The precedence of instances. Within a rank, older instances come first. */
enum rank { RANK_SENDTARGETS, RANK_ISNS, RANK_STATIC };

static enum rank rank_of(const struct portal *portal)
{
	return !portal ? RANK_STATIC : portal->isns ? RANK_ISNS : RANK_SENDTARGETS;
}

/*
 * The target's own SendTargets response is the best source. An iSNS server may have converted the
 * name to lower case, so a lower-case name from it proves nothing.
 */
bool target_prefers_spelling(const struct target_instance *instance, const char *spelling)
{
	const struct target *target = instance->target;
	const struct target_instance *first = list_first(&target->instances, struct target_instance,
							 node);

	if (rank_of(first->portal) == RANK_ISNS)
		return strcmp(spelling, target->name) != 0;
	return rank_of(instance->portal) == rank_of(first->portal);
}

static void set_spelling(struct target *target, const char *spelling)
{
	free(target->spelling);
	target->spelling = strcmp(spelling, target->name) == 0 ? NULL : text_copy(spelling);
}

void target_set_spelling(struct target *target, const char *spelling)
{
	struct store_change put = { .op = STORE_PUT, .table = &store_spellings };

	if (strcmp(spelling, target_spelling(target)) == 0)
		return;
	set_spelling(target, spelling);
	memcpy(put.spelling.target_name, target->name, sizeof(put.spelling.target_name));
	snprintf(put.spelling.spelling, sizeof(put.spelling.spelling), "%s", spelling);
	manager_store(target->manager, &put, 1, NULL, NULL);
}

void targets_load_spellings(struct manager *manager, const struct store_image *image)
{
	for (size_t i = 0; i < image->spelling_count; i++) {
		struct target *target = target_find(manager, image->spellings[i].target_name);

		if (target)
			set_spelling(target, image->spellings[i].spelling);
	}
}

void target_free(struct target *target)
{
	struct target_instance *instance;
	struct target_instance *after;

	list_for_each_safe(instance, after, &target->instances, node)
		target_instance_free(instance);
	list_remove(&target->node);
	hash_remove(&target->manager->discovery->targets_by_name, &target->by_name);
	known_portals_free(target);
	free(target->portal_sets);
	free(target->spelling);
	free(target);
}

bool target_is_reported(const struct target *target)
{
	const struct target_instance *instance;

	list_for_each(instance, &target->instances, node)
		if (!instance->hidden || instance->address_count > 0)
			return true;
	return false;
}

bool target_is_reported_by(const struct target *target, const struct portal *portal)
{
	const struct target_instance *instance;

	list_for_each(instance, &target->instances, node)
		if (instance->portal == portal)
			return true;
	return false;
}

bool target_is_hidden(const struct target *target)
{
	return !target_is_reported(target) && target->session_count == 0 &&
	       list_empty(&target->login_records);
}

/* Most discovered targets are never used, and have none. */
static bool has_records(const struct target *target)
{
	return target->spelling || target->best_chap_algorithm ||
	       !list_empty(&target->known_portals) ||
	       isids_has_target(target->manager->isids, target->name);
}

void target_free_if_unused(struct target *target)
{
	if (target->session_count > 0 || !list_empty(&target->login_records))
		return;
	if (has_records(target))
		expiry_add_target(target->manager, target->name);
	if (list_empty(&target->instances))
		target_free(target);
}

bool target_purge(struct manager *manager, const char *name)
{
	struct target *target = target_find(manager, name);
	const bool is_gone = !target || list_empty(&target->instances);
	struct store_change changes[] = {
		{ .op = STORE_CLEAR, .table = &store_portal_sets },
		{ .op = STORE_CLEAR, .table = &store_known_portals },
		{ .op = STORE_DELETE, .table = &store_chap_memory },
		{ .op = STORE_DELETE, .table = &store_spellings },
	};

	strcpy(changes[0].portal_set.target_name, name);
	strcpy(changes[1].known_portal.target_name, name);
	strcpy(changes[2].chap_memory.target_name, name);
	strcpy(changes[3].spelling.target_name, name);
	manager_store(manager, changes, is_gone ? ARRAY_SIZE(changes) : 1, NULL, NULL);
	if (target && is_gone) {
		target_free(target);
	} else if (target) {
		free(take(target->portal_sets));
		target->portal_set_count = 0;
	}
	return is_gone;
}

void target_instance_free(struct target_instance *instance)
{
	list_remove(&instance->node);
	list_remove(&instance->of_portal);
	if (instance->portal)
		instance->portal->instance_count--;
	options_unshare(instance->options);
	free(instance->addresses);
	free(instance);
}

static void name_mechanism(struct target_instance *instance)
{
	if (instance->portal)
		snprintf(instance->mechanism, sizeof(instance->mechanism), "%s:%s",
			 instance->portal->isns ? "isns" : "sendtargets", instance->portal->name);
	else
		snprintf(instance->mechanism, sizeof(instance->mechanism), "static");
}

struct target_instance *target_instance_get(struct target *target, struct portal *portal)
{
	struct target_instance *instance;
	struct list *before = &target->instances;

	list_for_each(instance, &target->instances, node) {
		if (instance->portal == portal)
			return instance;
		if (rank_of(instance->portal) > rank_of(portal) && before == &target->instances)
			before = &instance->node;
	}
	instance = memory_new(sizeof(*instance));
	instance->target = target;
	instance->portal = portal;
	name_mechanism(instance);
	/* before the first lower-ranked instance, or at the end */
	list_append(before, &instance->node);
	list_init(&instance->of_portal);
	if (portal) {
		list_append(&portal->instances, &instance->of_portal);
		portal->instance_count++;
	}
	return instance;
}

int target_instance_add_address(struct target_instance *instance,
				const struct iscsi_address *reported)
{
	struct iscsi_address address = *reported;
	struct iscsi_address *grown;

	if (instance->portal)
		address_localize(&address, &instance->portal->address);
	for (size_t i = 0; i < instance->address_count; i++)
		if (iscsi_address_equal(&instance->addresses[i], &address)) {
			instance->addresses[i] = address;
			return 0;
		}
	if (instance->address_count == INSTANCE_PORTALS_MAX)
		return -ENOSPC;
	grown = memory_resize(instance->addresses, instance->address_count + 1, sizeof(*grown));
	grown[instance->address_count++] = address;
	instance->addresses = grown;
	return 0;
}

static const struct iscsi_address *find_address(const struct target_instance *instance,
						const struct iscsi_address *address)
{
	for (size_t i = 0; i < instance->address_count; i++)
		if (iscsi_address_equal(&instance->addresses[i], address))
			return &instance->addresses[i];
	return NULL;
}

const struct iscsi_address *target_address(const struct target *target,
					   const struct iscsi_address *address)
{
	const struct target_instance *instance;

	list_for_each(instance, &target->instances, node) {
		const struct iscsi_address *known = find_address(instance, address);

		if (known)
			return known;
	}
	return NULL;
}

void target_set_declared_portals(struct target *target, const struct iscsi_address *portals,
				 size_t count)
{
	struct target_instance *instance, *after;

	/* A static instance that a command has added has options. */
	list_for_each_safe(instance, after, &target->instances, node)
		if (!instance->portal && !instance->options)
			target_instance_free(instance);
		else if (instance->hidden)
			instance->address_count = 0;
	for (size_t i = 0; i < count; i++) {
		if (target_address(target, &portals[i]))
			continue;
		instance = target_instance_get(target, NULL);
		instance->transient = true;
		target_instance_add_address(instance, &portals[i]);
	}
}

bool target_instance_lists(const struct target_instance *instance,
			   const struct iscsi_address *address)
{
	return instance->portal && (find_address(instance, address) ||
				    iscsi_address_equal(&instance->portal->address, address));
}

bool target_was_discovered_at(const struct target *target, const struct iscsi_address *address)
{
	const struct target_instance *instance;

	list_for_each(instance, &target->instances, node)
		if (target_instance_lists(instance, address))
			return true;
	return false;
}

bool target_omits(const struct target *target, const struct iscsi_address *address)
{
	const struct target_instance *instance;
	bool is_discovered = false;

	list_for_each(instance, &target->instances, node)
		is_discovered |= instance->portal != NULL;
	return is_discovered && !target_address(target, address) &&
	       known_portal_origin(target, address) != STORE_PORTAL_FALLBACK;
}

void target_options(const struct target *target, const struct iscsi_address *address,
		    struct store_options *options)
{
	/* As in Microsoft's initiator, a hardware adapter takes precedence. */
	static const struct store_options iser = { .values = LOGIN_ONE(ADAPTER,
								       LOGIN_ADAPTER_ISER) };
	const struct target_instance *instance;

	list_for_each(instance, &target->instances, node)
		if (target_instance_lists(instance, address) &&
		    login_value(&instance->portal->options.values, LOGIN_ADAPTER, 0) ==
			    LOGIN_ADAPTER_ISER)
			options_merge(options, &iser, &options->from_portal);
	list_for_each(instance, &target->instances, node)
		if (target_instance_lists(instance, address)) {
			options_merge(options, &instance->portal->options, &options->from_portal);
			break;
		}
	list_for_each(instance, &target->instances, node)
		if (instance->options)
			options_merge(options, instance->options, &options->from_target);
}

struct target_portal_set *target_find_portal_set(const struct target *target, const char *portal)
{
	for (size_t i = 0; i < target->portal_set_count; i++)
		if (strcmp(target->portal_sets[i].portal, portal) == 0)
			return &target->portal_sets[i];
	return NULL;
}

struct target_portal_set *target_get_portal_set(struct target *target, const char *portal)
{
	struct target_portal_set *entry = target_find_portal_set(target, portal);
	struct target_portal_set *entries;

	if (entry)
		return entry;
	entries = memory_resize(target->portal_sets, target->portal_set_count + 1,
				sizeof(*entries));
	target->portal_sets = entries;
	entry = &entries[target->portal_set_count++];
	*entry = (struct target_portal_set){ 0 };
	snprintf(entry->portal, sizeof(entry->portal), "%s", portal);
	return entry;
}

void targets_load_portal_sets(struct manager *manager, const struct store_image *image)
{
	for (size_t i = 0; i < image->portal_set_count; i++) {
		const struct store_portal_set *stored = &image->portal_sets[i];
		struct target *target = target_find(manager, stored->target_name);

		if (target)
			target_get_portal_set(target, stored->portal)->set = stored->set;
	}
}

void targets_load_known_portals(struct manager *manager, const struct store_image *image)
{
	for (size_t i = 0; i < image->known_portal_count; i++) {
		struct target *target = target_find(manager, image->known_portals[i].target_name);

		if (target)
			known_portals_load(target, &image->known_portals[i]);
	}
}

static void load_static(struct manager *manager, const struct store_target *stored)
{
	struct target *target = target_get(manager, stored->name);
	struct target_instance *instance = target_instance_get(target, NULL);

	instance->hidden = stored->hidden;
	instance->options = options_share(manager, &stored->options);
	if (stored->has_address)
		target_instance_add_address(instance, &stored->address);
}

static void load_static_portal(struct manager *manager, const struct store_target_portal *stored)
{
	struct target *target = target_get(manager, stored->target_name);
	struct target_instance *instance = target_instance_get(target, NULL);

	target_instance_add_address(instance, &stored->address);
}

static void load_discovered(struct manager *manager, const struct store_discovered *stored)
{
	struct portal *portal = portal_find(manager, &stored->portal);
	struct target_instance *instance;
	struct target *target;

	if (!portal)
		return;
	target = target_get(manager, stored->target_name);
	instance = target_instance_get(target, portal);
	target_instance_add_address(instance, &stored->address);
}

void targets_load(struct manager *manager, const struct store_image *image)
{
	for (size_t i = 0; i < image->target_count; i++)
		load_static(manager, &image->targets[i]);
	for (size_t i = 0; i < image->target_portal_count; i++)
		load_static_portal(manager, &image->target_portals[i]);
	for (size_t i = 0; i < image->discovered_count; i++)
		load_discovered(manager, &image->discovered[i]);
	for (size_t i = 0; i < image->chap_memory_count; i++) {
		struct target *target = target_get(manager, image->chap_memory[i].target_name);

		target->best_chap_algorithm = image->chap_memory[i].algorithm;
	}
}
