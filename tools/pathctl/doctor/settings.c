/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The host's pathd.conf, loaded and interpreted by the daemon's own code. */
#include <errno.h>
#include <limits.h>

#include "base/array.h"
#include "base/fault.h"
#include "pathd/dsm-quirks.h"

#include "config/config-objects.h"
#include "config/map-settings.h"
#include "config/no-path-policy.h"
#include "doctor.h"

bool settings_load(struct doctor *doctor)
{
	char path[PATH_MAX], dropin_dir[PATH_MAX];
	struct fault fault = { 0 };

	snprintf(path, sizeof(path), "%s" CONFIG_DEFAULT_FILE, doctor->root);
	snprintf(dropin_dir, sizeof(dropin_dir), "%s" CONFIG_DEFAULT_DIR "/conf.d", doctor->root);
	if (config_load(path, false, dropin_dir, &doctor->config, &fault) == 0) {
		for (size_t i = 0; i < doctor->config->skipped_count; i++)
			add_finding(doctor, LEVEL_PROBLEM, "configuration",
				    "correct the line, then run `pathctl reload`", "%s",
				    doctor->config->skipped[i].text);
		return true;
	}
	/* The daemon runs as root, so it can read a file that this user cannot. */
	if (fault.code == -EACCES)
		add_finding(doctor, LEVEL_WARNING, "configuration", "run pathctl as root",
			    "%s; the other checks assume the default settings", fault.text);
	else
		add_finding(doctor, LEVEL_PROBLEM, "configuration",
			    "correct the file, then run `pathd --check-config`",
			    "%s; the other checks assume the default settings", fault.text);
	doctor->config = config_new();
	return doctor->config != NULL;
}

/* ---- the no-path policy ---- */

static uint64_t queue_time_ms(const struct config *config, const struct config_map *map)
{
	const struct no_path_input input = no_path_configured(config, map);
	const struct map_no_path no_path = no_path_policy(&input);

	switch (no_path.action) {
	case PLANE_NO_PATH_FAIL:
		return 0;
	case PLANE_NO_PATH_TIMEOUT:
		return no_path.timeout_ms;
	case PLANE_NO_PATH_QUEUE:
		break;
	}
	return UINT64_MAX;
}

static void add_time(struct queue_times *times, const struct queue_time *time)
{
	if (time->ms > times->longest.ms)
		times->longest = *time;
	if (time->ms > 0 && time->ms < times->shortest.ms)
		times->shortest = *time;
}

struct queue_times settings_queue_times(const struct config *config)
{
	const struct config_objects *objects = config->config_objects;
	struct queue_time time = { queue_time_ms(config, &config->map), "[map]" };
	struct queue_times times = { .shortest.ms = UINT64_MAX };

	add_time(&times, &time);
	for (size_t i = 0; i < config->device_count; i++) {
		const struct config_device *device = &config->devices[i];

		time.ms = queue_time_ms(config, &device->map);
		snprintf(time.section, sizeof(time.section), "[device \"%s/%s\"]", device->vendor,
			 device->product);
		add_time(&times, &time);
	}
	for (size_t i = 0; objects && i < objects->count; i++) {
		const struct config_object *object = &objects->all[i];
		struct config_map map = config->map;

		if (!(object->map.specified & STORE_MAP_NO_PATH))
			continue;
		map.no_path = object->map.config.no_path;
		map.no_path_timeout_ms = object->map.config.no_path_timeout_ms;
		time.ms = queue_time_ms(config, &map);
		snprintf(time.section, sizeof(time.section), "[map %s]", object->name);
		add_time(&times, &time);
	}
	return times;
}

/* ---- the recovery timeout ---- */

/* With `off`, the value is an option of the login, so any value is possible. */
static bool may_set_recovery(const struct config_map *map, int64_t recovery_s)
{
	const uint32_t option_s = map->plane.fast_io_fail_s;

	return option_s == PLANE_FAST_IO_FAIL_OFF ||
	       recovery_s == MAX_OF(option_s, (uint32_t)PLANE_RECOVERY_UNATTENDED_S) ||
	       recovery_s == MAX_OF(option_s, (uint32_t)PLANE_RECOVERY_MAPPED_S); /* iSER */
}

bool settings_may_set_recovery(const struct config *config, int64_t recovery_s)
{
	const struct config_objects *objects = config->config_objects;
	bool found = may_set_recovery(&config->map, recovery_s) ||
		     dsm_any_family_has_fast_io_fail(recovery_s);

	for (size_t i = 0; i < config->device_count; i++)
		found |= may_set_recovery(&config->devices[i].map, recovery_s);
	for (size_t i = 0; objects && i < objects->count; i++)
		found |= may_set_recovery(&objects->all[i].map.config, recovery_s);
	return found;
}
