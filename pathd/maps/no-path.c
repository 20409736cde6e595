/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The no-path policy: whether a map queues I/O while it has no usable path, and for how long. */
#include "base/array.h"
#include "util/timer.h"
#include "maps.h"

#define EXTRA_MAX_MS UINT64_C(0x7fffffff) /* plus the longest timeout, this fits 32 bits */

struct map_no_path no_path_of(const struct manager *manager, const struct config_map *config,
			      const struct map_record *record)
{
	struct map_no_path no_path = { config->no_path, config->no_path_timeout_ms };
	struct store_map settings;

	if (record->map && record->map->no_queueing)
		return (struct map_no_path){ .action = PLANE_NO_PATH_FAIL };
	map_record_settings(record, &settings);
	if (settings.specified & STORE_MAP_NO_PATH)
		no_path = (struct map_no_path){ settings.no_path, settings.no_path_timeout_ms };
	if (no_path.action != PLANE_NO_PATH_TIMEOUT || no_path.timeout_ms != CONFIG_NO_PATH_AUTO)
		return no_path;
	/*
	 * An I/O error on a system map would bring down the host, whereas queued I/O resumes later.
	 */
	if (map_record_is_system(manager, record))
		no_path.action = PLANE_NO_PATH_QUEUE;
	no_path.timeout_ms = reservation_wanted(manager, config, record) ? PLANE_HOLD_PROTECTED_MS
									 : PLANE_HOLD_MS;
	return no_path;
}

/* The LUN's product is not known yet, so [device] sections do not apply. */
void no_path_set_preexisting(struct manager *manager, const struct map_record *record)
{
	const struct plane_host_ops *host = manager->setup.plane_ops->host;
	const struct map_no_path no_path = no_path_of(manager, &manager->setup.config->map, record);

	if (host && !(record->map && record->map->published))
		host->map_expect(manager->plane, record->stored.wwid, no_path.action,
				 no_path.timeout_ms);
}

void no_path_restart_timeout(struct map *map)
{
	const struct map_no_path now = no_path_of(map->manager, map->config, map->record);
	const struct map_table *table = map->published;
	const uint64_t now_us = wall_clock_us();

	if (map->state != MANAGER_MAP_QUEUEING || !table || now.action != PLANE_NO_PATH_TIMEOUT)
		return;
	if (table->spec.no_path == PLANE_NO_PATH_QUEUE ||
	    table->spec.no_path_timeout_ms > now.timeout_ms + map->no_path_extra_ms)
		map->no_path_extra_ms = now_us > map->since_us
						? (uint32_t)MIN_OF((now_us - map->since_us) / 1000,
								   EXTRA_MAX_MS)
						: 0;
}

uint64_t no_path_until_us(const struct map *map)
{
	const struct map_table *table = map->published;

	if (map->state != MANAGER_MAP_QUEUEING || !table ||
	    table->spec.no_path != PLANE_NO_PATH_TIMEOUT)
		return 0;
	return map->since_us + table->spec.no_path_timeout_ms * 1000ULL;
}
