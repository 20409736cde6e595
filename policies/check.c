/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Validation of policy settings, following Microsoft's rules with one difference: Microsoft
 * requires settings for all paths, whereas here the policy decides for the paths that are not
 * listed.
 */
#include <errno.h>
#include <string.h>

#include "grouping.h"

struct request {
	const struct policy_ops *policy;
	const struct policy_path *paths;
	size_t count;
	const struct policy_path_setting *settings;
	size_t setting_count;
};

static const struct policy_path *find_path(const struct request *request, uint32_t path_id)
{
	for (size_t i = 0; i < request->count; i++)
		if (request->paths[i].path_id == path_id)
			return &request->paths[i];
	return NULL;
}

static int check_names(const struct request *request, struct fault *fault)
{
	const struct policy_path_setting *settings = request->settings;

	for (size_t i = 0; i < request->setting_count; i++) {
		if (!find_path(request, settings[i].path_id))
			return fault_set(fault, -EINVAL, "path %s: the map has no such path",
					 settings[i].name);
		for (size_t j = 0; j < i; j++)
			if (settings[j].path_id == settings[i].path_id)
				return fault_set(fault, -EINVAL, "path %s: specified twice",
						 settings[i].name);
	}
	return 0;
}

/* The name of an interface or a portal can stand for several paths. */
static bool is_same_request(const struct policy_path_setting *a,
			    const struct policy_path_setting *b)
{
	return strcmp(a->name, b->name) == 0;
}

static int reject_several(const struct policy_path_setting *setting, const char *what,
			  struct fault *fault)
{
	return fault_set(fault, -EINVAL, "%s has several paths, but only one path can be %s",
			 setting->name, what);
}

static int check_preferred(const struct request *request, struct fault *fault)
{
	const struct policy_path_setting *first = NULL;

	for (size_t i = 0; i < request->setting_count; i++) {
		const struct policy_path_setting *setting = &request->settings[i];

		if (!setting->preferred)
			continue;
		if (!(request->policy->flags & POLICY_HAS_PREFERRED))
			return fault_set(
				fault, -EINVAL,
				"path %s: policy %s does not support a preferred path; only %s does",
				setting->name, request->policy->name,
				policy_names(POLICY_HAS_PREFERRED).text);
		if (first && is_same_request(first, setting))
			return reject_several(setting, "preferred", fault);
		if (first)
			return fault_set(fault, -EINVAL,
					 "path %s: only one path can be preferred, and path %s "
					 "already is",
					 setting->name, first->name);
		first = setting;
	}
	return 0;
}

static int check_weights(const struct request *request, struct fault *fault)
{
	size_t never = 0;

	for (size_t i = 0; i < request->setting_count; i++) {
		const struct policy_path_setting *setting = &request->settings[i];

		if (setting->weight == 0)
			continue;
		if (!(request->policy->flags & POLICY_HAS_WEIGHTS))
			return fault_set(fault, -EINVAL,
					 "path %s: policy %s does not support weights; only %s does",
					 setting->name, request->policy->name,
					 policy_names(POLICY_HAS_WEIGHTS).text);
		if (setting->weight == POLICY_WEIGHT_NEVER)
			never++;
	}
	if (never > 0 && never == request->count)
		return fault_set(
			fault, -EINVAL,
			"path %s: every path has weight %u, which means never use it; lower "
			"at least one weight",
			request->settings[0].name, POLICY_WEIGHT_NEVER);
	return 0;
}

/* With POLICY_HAS_ROLES, the administrator chooses the primary and standby paths. */
static int check_subset(const struct request *request, struct fault *fault)
{
	const struct policy_path_setting *primary = NULL;
	const bool one_primary = request->policy->flags & POLICY_ONE_PRIMARY;
	bool some_optimized = false;
	size_t standby = 0;

	for (size_t i = 0; i < request->count; i++)
		some_optimized |= request->paths[i].access == POLICY_ACCESS_OPTIMIZED;
	for (size_t i = 0; i < request->setting_count; i++) {
		const struct policy_path_setting *setting = &request->settings[i];

		if (setting->role == POLICY_ROLE_STANDBY)
			standby++;
		if (setting->role != POLICY_ROLE_PRIMARY)
			continue;
		if (primary && one_primary && is_same_request(primary, setting))
			return reject_several(setting, "primary", fault);
		if (primary && one_primary)
			return fault_set(fault, -EINVAL,
					 "path %s: %s allows only one primary path, and path "
					 "%s already is primary",
					 setting->name, request->policy->name, primary->name);
		primary = setting;
	}
	if (standby > 0 && standby == request->count && some_optimized)
		return fault_set(fault, -EINVAL,
				 "path %s: every path is standby; policy %s needs a primary path",
				 request->settings[0].name, request->policy->name);
	return 0;
}

/* Without POLICY_HAS_ROLES, a role must match the path's ALUA state. */
static int check_roles_match_alua(const struct request *request, struct fault *fault)
{
	const bool asymmetric = grouping_asymmetric(request->paths, request->count);

	for (size_t i = 0; i < request->setting_count; i++) {
		const struct policy_path_setting *setting = &request->settings[i];
		const struct policy_path *path = find_path(request, setting->path_id);
		const bool optimized = path->access == POLICY_ACCESS_OPTIMIZED;

		if (setting->role == POLICY_ROLE_UNSET)
			continue;
		if (!asymmetric && setting->role == POLICY_ROLE_STANDBY)
			return fault_set(fault, -EINVAL,
					 "path %s: policy %s uses all paths, so none can be standby",
					 setting->name, request->policy->name);
		if (asymmetric && (setting->role == POLICY_ROLE_PRIMARY) != optimized)
			return fault_set(fault, -EINVAL,
					 "path %s: the target reports it %s, and policy %s cannot "
					 "override that",
					 setting->name,
					 optimized ? "as active/optimized"
						   : "as not active/optimized",
					 request->policy->name);
	}
	return 0;
}

int policy_check(const struct policy_ops *policy, const struct policy_path *paths, size_t count,
		 const struct policy_path_setting *settings, size_t setting_count,
		 struct fault *fault)
{
	struct request request = { policy, paths, count, settings, setting_count };
	int result;

	if (policy->with_alua && grouping_asymmetric(paths, count))
		request.policy = policy->with_alua;
	result = check_names(&request, fault);
	if (result == 0)
		result = check_preferred(&request, fault);
	if (result == 0)
		result = check_weights(&request, fault);
	if (result == 0 && (request.policy->flags & POLICY_HAS_ROLES))
		return check_subset(&request, fault);
	if (result == 0)
		result = check_roles_match_alua(&request, fault);
	return result;
}
