/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "map-name.h"

#include <stdlib.h>
#include <string.h>

#include "pathd/wwid.h"
#include "config/config-objects.h"
#include "util/memory.h"
#include "records.h"

/* ---- counters ---- */

/* Returns N + 1 if @name is @prefix followed by the number N, otherwise 0. */
static uint32_t number_after(const char *name, const char *prefix)
{
	size_t digits;

	if (strncmp(name, prefix, strlen(prefix)) != 0)
		return 0;
	name += strlen(prefix);
	digits = strspn(name, "0123456789");
	return digits > 0 && digits < 10 && !name[digits] ? (uint32_t)strtoul(name, NULL, 10) + 1
							  : 0;
}

static struct store_name_counter *add_counter(struct manager_maps *maps,
					      const struct store_name_counter *counter)
{
	struct store_name_counter *grown =
		memory_resize(maps->name_counters, maps->name_counter_count + 1, sizeof(*grown));

	maps->name_counters = grown;
	grown[maps->name_counter_count] = *counter;
	return &grown[maps->name_counter_count++];
}

/* A new counter starts above the stored names, which an older pathd may have generated. */
struct store_name_counter *map_name_counter(struct manager *manager,
					    const struct config_map *config)
{
	const char *prefix = config->name_prefix[0] ? config->name_prefix : "map";
	struct store_change put = { .op = STORE_PUT, .table = &store_name_counters };
	struct store_name_counter *counter = &put.name_counter;
	struct manager_maps *maps = manager->maps;
	const struct map_record *record;

	for (size_t i = 0; i < maps->name_counter_count; i++)
		if (strcmp(maps->name_counters[i].prefix, prefix) == 0)
			return &maps->name_counters[i];
	snprintf(counter->prefix, sizeof(counter->prefix), "%s", prefix);
	list_for_each(record, &maps->records, node) {
		counter->next = MAX_OF(counter->next, number_after(record->stored.name, prefix));
		counter->next = MAX_OF(counter->next,
				       number_after(record->stored.first_name, prefix));
	}
	if (counter->next > 0)
		manager_store(manager, &put, 1, NULL, NULL);
	return add_counter(maps, counter);
}

void map_names_load(struct manager *manager, const struct store_image *image)
{
	for (size_t i = 0; i < image->name_counter_count; i++)
		add_counter(manager->maps, &image->name_counters[i]);
	map_name_counter(manager, &manager->setup.config->map);
}

static bool is_generated(const struct manager *manager, const char *name)
{
	for (size_t i = 0; i < manager->maps->name_counter_count; i++) {
		const struct store_name_counter *counter = &manager->maps->name_counters[i];
		const uint32_t after = number_after(name, counter->prefix);

		if (after > 0 && after <= counter->next)
			return true;
	}
	return false;
}

/* ---- choosing a name ---- */

/* Derives a map name from the WWID by replacing the characters that a name must not contain. */
static void name_of_wwid(const char *wwid, char name[PLANE_NAME_MAX])
{
	size_t i;

	for (i = 0; wwid[i] && i < PLANE_NAME_MAX - 1; i++) {
		const char c = wwid[i];
		const bool legal = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') ||
				   (c >= '0' && c <= '9') || c == '.' || c == '_' || c == '-';

		name[i] = legal ? c : '-';
	}
	name[i] = '\0';
	if (name[0] == '.')
		name[0] = '-';
}

bool map_name_is_automatic(const struct manager *manager, const struct map_record *record)
{
	char name[PLANE_NAME_MAX];

	name_of_wwid(map_dm_wwid(record), name);
	return strcmp(name, record->stored.name) == 0 || is_generated(manager, record->stored.name);
}

bool map_name_can_be_kept(const char *name)
{
	return *name && *name != '.' && name[strspn(name, WWID_ALPHABET "\\")] == '\0';
}

bool map_name_keep(struct manager *manager, const struct map_record *record, char *out)
{
	const struct plane_host_ops *host = manager->setup.plane_ops->host;
	char name[PLANE_NAME_MAX];

	if (!host || !host->map_found(manager->plane, map_dm_wwid(record), name) ||
	    !map_name_can_be_kept(name) || map_name_taken(manager, name, record))
		return false;
	strcpy(out, name);
	return true;
}

static void generate(struct manager *manager, struct map_record *record,
		     const struct config_map *config)
{
	const struct config_objects *config_objects = manager->setup.config->config_objects;
	struct store_name_counter *counter = map_name_counter(manager, config);
	char *name = record->stored.name;

	do
		snprintf(name, PLANE_NAME_MAX, "%s%u", counter->prefix, counter->next++);
	while (map_name_taken(manager, name, record) ||
	       hash_first(&manager->maps->records_by_first_name, hash_text(name)) ||
	       (config_objects && config_objects_has_map_name(config_objects, name)));
	record->name_pending = true;
}

void map_name_choose(const struct path *path, struct map_record *record,
		     const struct config_map *config)
{
	struct manager *manager = path->nexus->manager;
	const char *known = boot_maps_find_name(manager, record->stored.wwid);
	char *name = record->stored.name;

	if (map_name_keep(manager, record, name) || map_record_use_config_name(path, record))
		return;
	if (known && *known && !map_name_taken(manager, known, record)) {
		strcpy(name, known);
		return;
	}
	/* The early-boot instance does not know which numbers other maps have. */
	if (config->name_prefix[0] == '\0' || manager->setup.early) {
		name_of_wwid(record->stored.wwid, name);
		if (!map_name_taken(manager, name, record))
			return;
	}
	generate(manager, record, config);
}

void map_name_fallback(struct manager *manager, const struct map_record *record,
		       char name[PLANE_NAME_MAX])
{
	uint64_t number = hash_text(record->stored.wwid);

	name_of_wwid(record->stored.wwid, name);
	while (map_name_taken(manager, name, record))
		snprintf(name, PLANE_NAME_MAX, "wwid-%016llx", (unsigned long long)number++);
}
