/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "path-settings.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "internal.h"
#include "maps/paths/paths.h"
#include "maps/records/records.h"
#include "util/memory.h"

struct draft {
	struct store_path *records;
	size_t count;
};

static struct store_path *find_record(const struct draft *draft, const struct path *path)
{
	for (size_t i = 0; i < draft->count; i++)
		if (path_record_matches(&draft->records[i], path->nexus))
			return &draft->records[i];
	return NULL;
}

static struct store_path *add_record(struct draft *draft, const struct path *path)
{
	struct store_path *record = &draft->records[draft->count++];

	memcpy(record->wwid, path->map->record->stored.wwid, sizeof(record->wwid));
	snprintf(record->target_name, sizeof(record->target_name), "%s", path->nexus->target);
	record->address = *path->nexus->address;
	return record;
}

/* Copies the stored records, also those of absent paths, without what would contradict @request. */
static void keep_stored(struct draft *draft, const struct path_settings_request *request)
{
	const struct map_record *stored = request->map->record;
	const unsigned int flags = request->policy->flags;
	bool keeps_preferred = flags & POLICY_HAS_PREFERRED;
	size_t primaries = 0;

	for (size_t i = 0; i < request->count; i++) {
		keeps_preferred &= !request->settings[i].preferred;
		primaries += request->settings[i].role == POLICY_ROLE_PRIMARY;
	}
	for (size_t i = 0; i < stored->path_count; i++)
		primaries += stored->paths[i].role == POLICY_ROLE_PRIMARY;
	for (size_t i = 0; i < stored->path_count; i++) {
		struct store_path *record = memcpy(&draft->records[draft->count++],
						   &stored->paths[i], sizeof(*record));
		const bool is_excess_primary = record->role == POLICY_ROLE_PRIMARY &&
					       (flags & POLICY_ONE_PRIMARY) && primaries > 1;

		record->preferred &= keeps_preferred;
		if (!(flags & POLICY_HAS_ROLES) || is_excess_primary)
			record->role = POLICY_ROLE_UNSET;
		if (!(flags & POLICY_HAS_WEIGHTS))
			record->weight = 0;
	}
}

static void apply_setting(struct draft *draft, const struct path_settings_request *request,
			  const struct policy_path_setting *setting)
{
	const struct path *path = map_path(request->map, setting->path_id);
	const unsigned int specified = request->merge ? setting->specified : ~0U;
	struct store_path *record = find_record(draft, path);

	if (record && !request->merge)
		return; /* the first of several paths through one portal takes precedence */
	if (!record)
		record = add_record(draft, path);
	if (specified & POLICY_HAS_ROLES)
		record->role = setting->role;
	/* A standby role would have no effect on a path that stays preferred. */
	if ((specified & POLICY_HAS_PREFERRED) || setting->role == POLICY_ROLE_STANDBY)
		record->preferred = setting->preferred;
	if (specified & POLICY_HAS_WEIGHTS)
		record->weight = setting->weight;
}

static int check(const struct path_settings_request *request,
		 const struct policy_path_setting *settings, size_t setting_count,
		 struct fault *fault)
{
	struct policy_path paths[POLICY_PATHS_MAX];
	const struct path *path;
	size_t count = 0;

	list_for_each(path, &request->map->paths, in_map)
		paths[count++] = (struct policy_path){ .path_id = path->id,
						       .access = path_access(path) };
	return policy_check(request->policy, paths, count, settings, setting_count, fault);
}

/* Checks that the old and the new settings together do not exclude every path. */
static int check_result(const struct draft *draft, const struct path_settings_request *request,
			struct fault *fault)
{
	struct policy_path_setting settings[POLICY_PATHS_MAX];
	char names[POLICY_PATHS_MAX][32];
	const struct path *path;
	size_t count = 0;

	list_for_each(path, &request->map->paths, in_map) {
		const struct store_path *record = find_record(draft, path);

		if (!record)
			return 0;
		path_name(path, names[count]);
		settings[count] = (struct policy_path_setting){
			.path_id = path->id,
			.name = names[count],
			.role = record->role == POLICY_ROLE_STANDBY ? record->role
								    : POLICY_ROLE_UNSET,
			.weight = record->weight,
		};
		count++;
	}
	return check(request, settings, count, fault);
}

static void remove_empty_records(struct draft *draft)
{
	size_t kept = 0;

	for (size_t i = 0; i < draft->count; i++) {
		const struct store_path *record = &draft->records[i];

		if (record->role != POLICY_ROLE_UNSET || record->preferred || record->weight != 0)
			memmove(&draft->records[kept++], record, sizeof(*record));
	}
	draft->count = kept;
}

int path_settings_build(const struct path_settings_request *request, struct store_path **records,
			size_t *count, struct fault *fault)
{
	const size_t capacity = request->map->record->path_count + request->count;
	cleanup(freep) struct store_path *array = memory_new_array(capacity, sizeof(*array));
	struct draft draft = { .records = array };

	if (check(request, request->settings, request->count, fault) < 0)
		return -EINVAL;
	if (request->merge)
		keep_stored(&draft, request);
	for (size_t i = 0; i < request->count; i++)
		apply_setting(&draft, request, &request->settings[i]);
	if (check_result(&draft, request, fault) < 0)
		return -EINVAL;
	remove_empty_records(&draft);
	*records = take(array);
	*count = draft.count;
	return 0;
}

const char *manager_policy_note(struct manager *manager, const char *map, const char *policy)
{
	const struct map_record *record = map_record_find_by_name(manager, map);
	const struct policy_ops *ops = policy_find(policy);
	unsigned int cleared = 0;
	size_t primaries = 0;

	if (!record || !ops)
		return NULL;
	for (size_t i = 0; i < record->path_count; i++) {
		cleared |= record->paths[i].role != POLICY_ROLE_UNSET ? POLICY_HAS_ROLES : 0;
		cleared |= record->paths[i].preferred ? POLICY_HAS_PREFERRED : 0;
		cleared |= record->paths[i].weight != 0 ? POLICY_HAS_WEIGHTS : 0;
		primaries += record->paths[i].role == POLICY_ROLE_PRIMARY;
	}
	cleared &= ~ops->flags;
	if (cleared & POLICY_HAS_ROLES)
		return "cleared the primary and standby roles, which this policy does not accept";
	if (cleared & POLICY_HAS_WEIGHTS)
		return "cleared the path weights, which this policy does not accept";
	if (cleared & POLICY_HAS_PREFERRED)
		return "cleared the preferred path, which this policy does not accept";
	if ((ops->flags & POLICY_ONE_PRIMARY) && primaries > 1)
		return "cleared the previous primary roles, because this policy accepts only one";
	return NULL;
}
