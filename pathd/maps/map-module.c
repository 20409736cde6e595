/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Looks up the quirks, sense rules and path selector that a device module gives a LUN. */
#include <string.h>

#include "maps.h"
#include "records/records.h"

bool map_has_quirk(const struct map *map, enum dsm_quirk quirk)
{
	return dsm_has_quirk(dsm_lun_quirks(&map->lun)->flags | map->config->quirks, quirk);
}

void path_find_remedy(const struct path *path, struct dsm_outcome *outcome)
{
	outcome->remedy = path->map ? dsm_sense_remedy(&path->map->config->plane.sense,
						       &outcome->sense)
				    : config_sense_remedy(path->nexus->manager->setup.config,
							  &path->dsm.lun.product, &outcome->sense);
}

bool map_has_configured_selector(const struct map *map)
{
	return *map->config->plane.selector && plane_traits(map->manager)->has_path_selectors &&
	       map_requested_policy(map).source != MANAGER_POLICY_MAP;
}

const char *map_selector(const struct map *map)
{
	if (map_has_configured_selector(map))
		return map->config->plane.selector;
	if (plane_traits(map->manager)->has_path_selectors && map->plan.policy)
		return map->plan.policy->better_selector ?: "";
	return "";
}

void map_report_selector(struct map *map, bool refused)
{
	const char *selector = map->config->plane.selector;

	map->plan.selector_refused = refused && *map_selector(map);
	if (refused && map_has_configured_selector(map))
		condition_raise(&map->origin, CONDITION_SELECTOR_REFUSED,
				"the kernel lacks the path selector %.*s or has rejected its "
				"arguments, so the map uses the selector of its policy",
				(int)strcspn(selector, " "), selector);
	else
		condition_clear(&map->origin, CONDITION_SELECTOR_REFUSED);
}
