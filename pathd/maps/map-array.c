/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Determines which array a map's LUN belongs to. An array's LUN identifiers are unique within that
 * array, but two arrays can use the same ones, especially with default settings. Only a globally
 * unique designator therefore joins paths from different arrays. Without one, the second LUN's map
 * gets the WWID plus a suffix that is derived from its target name.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "maps.h"

const char *nexus_array_name(const struct nexus *nexus)
{
	return nexus->kind == NEXUS_SCSI && strchr(nexus->target, ':') ? nexus->transport
								       : nexus->target;
}

/* An old record that has no stored targets belongs to the first target that presents its WWID. */
static bool is_record_of(const struct manager *manager, const struct map_record *record,
			 const struct nexus *nexus)
{
	const char *first = record->target_count > 0 ? record->targets[0].target_name : NULL;

	return !first || strcmp(first, nexus_array_name(nexus)) == 0 ||
	       config_same_array(manager->setup.config, first, nexus_array_name(nexus));
}

bool nexus_same_array(const struct nexus *nexus, const struct nexus *other)
{
	return strcmp(nexus->target, other->target) == 0 ||
	       config_same_array(nexus->manager->setup.config, nexus_array_name(nexus),
				 nexus_array_name(other));
}

bool map_is_on_array(const struct map *map, const struct nexus *nexus)
{
	if (list_empty(&map->paths))
		return is_record_of(map->manager, map->record, nexus);
	return nexus_same_array(list_first(&map->paths, struct path, in_map)->nexus, nexus);
}

/* ---- WWID suffixes ---- */

#define SUFFIXES_MAX 256 /* our limit: arrays with the same WWID that can be distinguished */

#define SUFFIX_LENGTH 9 /* '-' and 8 hexadecimal digits */

static bool is_suffix(const char *text)
{
	return strlen(text) == SUFFIX_LENGTH && text[0] == '-' &&
	       strspn(text + 1, "0123456789abcdef") == SUFFIX_LENGTH - 1;
}

/*
 * Checks the suffix against the array's name, because a reported WWID can itself end in '-' and
 * digits.
 */
static bool is_suffix_of(const char *text, const char *array_name)
{
	return is_suffix(text) &&
	       (uint32_t)strtoul(text + 1, NULL, 16) - (uint32_t)hash_text(array_name) <
		       SUFFIXES_MAX;
}

/* Returns the length of the WWID without its suffix, or 0 if it has no suffix. */
static size_t unsuffixed_length(const struct map_record *record)
{
	const char *wwid = record->stored.wwid;
	const size_t length = strlen(wwid);

	return length > SUFFIX_LENGTH && is_suffix(wwid + length - SUFFIX_LENGTH)
		       ? length - SUFFIX_LENGTH
		       : 0;
}

void map_record_reported_wwid(const struct map_record *record, char wwid[STORE_WWID_SIZE])
{
	const size_t length = unsuffixed_length(record);

	memcpy(wwid, record->stored.wwid, STORE_WWID_SIZE);
	if (record->stored.accepted_wwid[0])
		memcpy(wwid, record->stored.accepted_wwid, STORE_WWID_SIZE);
	else if (length > 0)
		wwid[length] = '\0';
}

static bool reports_other_wwid(const struct map_record *record)
{
	return record->stored.accepted_wwid[0] || unsuffixed_length(record) > 0;
}

void map_record_index_reported(struct manager *manager, struct map_record *record)
{
	char wwid[STORE_WWID_SIZE];

	map_record_reported_wwid(record, wwid);
	if (reports_other_wwid(record))
		hash_put(&manager->maps->records_by_reported_wwid, &record->by_reported_wwid,
			 hash_text(wwid));
}

void map_record_unindex_reported(struct manager *manager, struct map_record *record)
{
	if (reports_other_wwid(record))
		hash_remove(&manager->maps->records_by_reported_wwid, &record->by_reported_wwid);
}

static bool is_suffixed_form(const struct map_record *record, const char *wwid)
{
	const size_t length = strlen(wwid);

	if (strncmp(record->stored.wwid, wwid, length) != 0)
		return false;
	for (size_t i = 0; i < record->target_count; i++)
		if (is_suffix_of(record->stored.wwid + length, record->targets[i].target_name))
			return true;
	return false;
}

static bool has_suffixed_duplicate(const struct manager *manager, const char *wwid)
{
	struct hash_node *node = hash_first(&manager->maps->records_by_reported_wwid,
					    hash_text(wwid));

	for (; node; node = hash_next(node)) {
		const struct map_record *record = container_of(node, struct map_record,
							       by_reported_wwid);

		if (strncmp(record->stored.wwid, wwid, unsuffixed_length(record)) == 0 &&
		    wwid[unsuffixed_length(record)] == '\0')
			return true;
	}
	return false;
}

bool map_record_has_cluster_wwid(const struct manager *manager, const struct map_record *record,
				 const char *identity)
{
	const char *wwid = record->stored.wwid;
	const size_t length = unsuffixed_length(record) > 0 ? unsuffixed_length(record)
							    : strlen(wwid);

	if (strncmp(identity, wwid, length) != 0)
		return false;
	if (identity[length] == '\0')
		return wwid[length] == '\0' && !has_suffixed_duplicate(manager, wwid);
	for (size_t i = 0; i < record->target_count; i++)
		if (is_suffix_of(identity + length, record->targets[i].target_name))
			return true;
	return false;
}

static bool may_use(const struct manager *manager, const struct map_record *record,
		    const struct path *path)
{
	const char *accepted = record->stored.accepted_wwid;

	return !record->map && (!*accepted || strcmp(accepted, path->dsm.lun.identity.wwid) == 0) &&
	       (path->dsm.lun.identity.worldwide || is_record_of(manager, record, path->nexus));
}

/* The early-boot instance does not know the record, and may have created a map with the new WWID. */
static struct map_record *find_accepted(struct manager *manager, const struct path *path)
{
	const char *wwid = path->dsm.lun.identity.wwid;
	struct hash_node *node = hash_first(&manager->maps->records_by_reported_wwid,
					    hash_text(wwid));

	for (; node; node = hash_next(node)) {
		struct map_record *record = container_of(node, struct map_record, by_reported_wwid);

		if (record->stored.accepted_wwid[0] && may_use(manager, record, path) &&
		    (map_is_preexisting(manager, record->stored.wwid) ||
		     !map_is_preexisting(manager, wwid)))
			return record;
	}
	return NULL;
}

struct map_record *map_record_for(struct manager *manager, const struct path *path)
{
	const char *wwid = path->dsm.lun.identity.wwid;
	struct map_record *record = find_accepted(manager, path);
	struct hash_node *node = hash_first(&manager->maps->records_by_reported_wwid,
					    hash_text(wwid));

	if (record)
		return record;
	record = map_record_find(manager, wwid);
	if (record ? may_use(manager, record, path) : path->dsm.lun.identity.worldwide)
		return record;
	/* The LUN that had the WWID without a suffix may never have returned. */
	for (; node; node = hash_next(node)) {
		record = container_of(node, struct map_record, by_reported_wwid);
		if (is_suffixed_form(record, wwid) && may_use(manager, record, path))
			return record;
	}
	return NULL;
}

/*
 * Finds the WWID of a pre-existing map that has no record. If two such maps have the same reported
 * WWID, the right one contains this LUN's disk, on any session to the target. The other holds
 * different data.
 */
static bool find_preexisting_wwid(const struct manager *manager, const struct path *path,
				  const char *reported, char wwid[STORE_WWID_SIZE])
{
	const struct plane_host_ops *host = manager->setup.plane_ops->host;
	const size_t length = strlen(reported);
	const struct nexus *nexus;

	list_for_each(nexus, &manager->maps->nexuses, node) {
		if (strcmp(nexus->target, path->nexus->target) != 0)
			continue;
		host->lun_map_wwid(manager->plane, nexus->id, path->lun, wwid);
		if (strncmp(wwid, reported, length) == 0 &&
		    (wwid[length] == '\0' ||
		     is_suffix_of(wwid + length, nexus_array_name(path->nexus))))
			return true;
	}
	return false;
}

static bool is_taken(struct manager *manager, const struct path *path, const char *wwid)
{
	const struct plane_host_ops *host = manager->setup.plane_ops->host;
	char name[PLANE_NAME_MAX];

	return map_record_find(manager, wwid) || (!path->dsm.lun.identity.worldwide && host &&
						  host->map_found(manager->plane, wwid, name));
}

int map_choose_wwid(struct manager *manager, const struct path *path, char wwid[STORE_WWID_SIZE],
		    struct fault *fault)
{
	const char *reported = path->dsm.lun.identity.wwid;
	uint32_t number = (uint32_t)hash_text(nexus_array_name(path->nexus));
	int length;

	if (!path->dsm.lun.identity.worldwide && manager->setup.plane_ops->host &&
	    find_preexisting_wwid(manager, path, reported, wwid) && !map_record_find(manager, wwid))
		return 0;
	length = snprintf(wwid, STORE_WWID_SIZE, "%s", reported);
	while (length < STORE_WWID_SIZE && is_taken(manager, path, wwid))
		length = snprintf(wwid, STORE_WWID_SIZE, "%s-%08x", reported, number++);
	if (length < STORE_WWID_SIZE)
		return 0;
	return fault_set(fault, -ENAMETOOLONG, "the LUN's WWID is too long");
}
