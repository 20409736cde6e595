/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Determines which array a map's LUN belongs to. An array's LUN identifiers are unique within that
 * array, but two arrays can use the same ones, especially with default settings. Only a globally
 * unique designator therefore joins paths from different arrays. Without one, the second LUN's map
 * gets the WWID plus a suffix that is derived from its target name.
 *
 * Two LUNs can also get the same WWID because it lacks their punctuation (pathd/wwid.h). The second
 * gets a suffix too. A LUN's record is always found by the original WWID.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "pathd/wwid.h"
#include "identity.h"
#include "maps/paths/paths.h"
#include "maps/records/records.h"

const char *nexus_target_name(const struct nexus *nexus)
{
	const struct scsi_port *port = nexus_hardware_session(nexus);

	return port && port->session.array_name[0] ? port->session.array_name : nexus->target;
}

const char *nexus_array_name(const struct nexus *nexus)
{
	const char *name = nexus_target_name(nexus);

	return nexus->kind == NEXUS_SCSI && name == nexus->target && strchr(name, ':')
		       ? nexus->transport
		       : name;
}

/*
 * An old record that has no stored targets belongs to the first target that presents its WWID. For
 * an offload session, older versions stored only the transport.
 */
static bool is_record_of(const struct manager *manager, const struct map_record *record,
			 const struct nexus *nexus)
{
	const char *first = record->target_count > 0 ? record->targets[0].target_name : NULL;

	return !first || strcmp(first, nexus_array_name(nexus)) == 0 ||
	       (nexus_hardware_session(nexus) && strcmp(first, nexus->transport) == 0) ||
	       config_same_array(manager->setup.config, first, nexus_array_name(nexus));
}

bool nexus_same_array(const struct nexus *nexus, const struct nexus *other)
{
	return strcmp(nexus_target_name(nexus), nexus_target_name(other)) == 0 ||
	       config_same_array(nexus->manager->setup.config, nexus_array_name(nexus),
				 nexus_array_name(other));
}

bool map_is_on_array(const struct map *map, const struct nexus *nexus)
{
	if (list_empty(&map->paths))
		return is_record_of(map->manager, map->record, nexus);
	return nexus_same_array(list_first(&map->paths, struct path, in_map)->nexus, nexus);
}

/* ---- original WWIDs ---- */

static const char *original_of(const struct store_map *stored)
{
	return stored->original_wwid[0] ? stored->original_wwid : stored->wwid;
}

/* Returns the map's WWID with the target's punctuation, and with its suffix if it has one. */
static const char *map_record_original_wwid(const struct map_record *record)
{
	return original_of(&record->stored);
}

/* Few LUNs have a WWID outside the alphabet, so those need no index. */
static struct map_record *find_by_original(struct manager *manager, const char *original)
{
	struct map_record *record;

	if (wwid_is_reduced(original)) {
		record = map_record_find(manager, original);
		return record && !record->stored.original_wwid[0] ? record : NULL;
	}
	list_for_each(record, &manager->maps->records, node)
		if (strcmp(map_record_original_wwid(record), original) == 0)
			return record;
	return NULL;
}

/* ---- pre-existing maps ---- */

/*
 * Another program may have derived a map's WWID from another identifier, or in another form. The
 * record keeps pathd's WWID, and with it the reservation key; only the data plane uses the other.
 *
 * A disk alone proves nothing: the array may have given its LUN number to another volume, and the
 * map may still be mounted. So the map's WWID must match one of the LUN's current identifiers.
 */
static bool is_wwid_of(const struct path *path, const char *wwid)
{
	const struct dsm_lun *lun = &path->dsm.lun;
	char text[PLANE_NAME_MAX];

	wwid_unescape(wwid, text, sizeof(text));
	return !path->nexus->manager->setup.config->daemon.coexist_with_multipathd &&
	       dsm_wwid_is_derived(text, &lun->identity, lun->product.vendor, lun->product.product);
}

bool path_is_in_kernel_map(const struct path *path, char wwid[PLANE_NAME_MAX])
{
	const struct manager *manager = path->nexus->manager;
	const struct plane_host_ops *host = manager->setup.plane_ops->host;

	if (host)
		host->lun_map_wwid(manager->plane, path->nexus->id, path->lun, wwid);
	return host && wwid[0];
}

/* @owner points to the path, and is set to NULL at the first match. */
static void match_wwid(void *owner, const char *name, const char *wwid)
{
	const struct path **path = owner;

	if (*path && is_wwid_of(*path, wwid))
		*path = NULL;
}

bool path_wwid_is_preexisting(const struct path *path)
{
	const struct manager *manager = path->nexus->manager;

	if (map_is_preexisting(manager, path->dsm.lun.identity.wwid))
		return true;
	if (manager->setup.plane_ops->host)
		manager->setup.plane_ops->host->unpublished_maps(manager->plane, match_wwid, &path);
	return !path;
}

bool map_record_adopt(struct map_record *record, const struct path *path)
{
	struct manager *manager = path->nexus->manager;
	const struct map_record *owner;
	char wwid[PLANE_NAME_MAX];

	if (!path_is_in_kernel_map(path, wwid) || !map_is_preexisting(manager, wwid))
		return false;
	if (map_is_preexisting(manager, map_dm_wwid(record)))
		return strcmp(wwid, map_dm_wwid(record)) == 0;
	owner = map_record_find_any(manager, wwid);
	if (owner ? owner != record : !is_wwid_of(path, wwid))
		return false;
	strcpy(record->stored.dm_wwid, strcmp(wwid, record->stored.wwid) == 0 ? "" : wwid);
	return true;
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

/* Returns the length of the WWID without its suffix, if it has one. */
static size_t unsuffixed_length(const char *wwid)
{
	const size_t length = strlen(wwid);

	return length > SUFFIX_LENGTH && is_suffix(wwid + length - SUFFIX_LENGTH)
		       ? length - SUFFIX_LENGTH
		       : length;
}

static bool has_suffix(const char *wwid)
{
	return wwid[unsuffixed_length(wwid)] != '\0';
}

static bool equal_without_suffixes(const char *a, const char *b)
{
	const size_t length = unsuffixed_length(a);

	return length == unsuffixed_length(b) && strncmp(a, b, length) == 0;
}

void map_record_reported_wwid(const struct map_record *record, char wwid[STORE_WWID_SIZE])
{
	const char *original = map_record_original_wwid(record);

	if (record->stored.accepted_wwid[0])
		memcpy(wwid, record->stored.accepted_wwid, STORE_WWID_SIZE);
	else
		snprintf(wwid, STORE_WWID_SIZE, "%.*s", (int)unsuffixed_length(original), original);
}

static bool reports_other_wwid(const struct map_record *record)
{
	return record->stored.accepted_wwid[0] || has_suffix(map_record_original_wwid(record));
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
	const char *original = map_record_original_wwid(record);
	const size_t length = strlen(wwid);

	if (strncmp(original, wwid, length) != 0)
		return false;
	for (size_t i = 0; i < record->target_count; i++)
		if (is_suffix_of(original + length, record->targets[i].target_name))
			return true;
	return false;
}

static bool may_use(const struct manager *manager, const struct map_record *record,
		    const struct path *path)
{
	const char *accepted = record->stored.accepted_wwid;
	const bool accepts_wwid = !*accepted ||
				  strcmp(accepted, path->dsm.lun.identity.original_wwid) == 0;

	return !record->map && accepts_wwid &&
	       (path->dsm.lun.identity.worldwide || is_record_of(manager, record, path->nexus));
}

/* The early-boot instance does not know the record, and may have created a map with the new WWID. */
static struct map_record *find_accepted(struct manager *manager, const struct path *path)
{
	const char *wwid = path->dsm.lun.identity.original_wwid;
	struct hash_node *node = hash_first(&manager->maps->records_by_reported_wwid,
					    hash_text(wwid));

	for (; node; node = hash_next(node)) {
		struct map_record *record = container_of(node, struct map_record, by_reported_wwid);

		if (record->stored.accepted_wwid[0] && may_use(manager, record, path) &&
		    (map_is_preexisting(manager, map_dm_wwid(record)) ||
		     !path_wwid_is_preexisting(path)))
			return record;
	}
	return NULL;
}

struct map_record *map_record_for(struct manager *manager, const struct path *path)
{
	const char *wwid = path->dsm.lun.identity.original_wwid;
	struct map_record *record = find_accepted(manager, path);
	struct hash_node *node = hash_first(&manager->maps->records_by_reported_wwid,
					    hash_text(wwid));

	if (record)
		return record;
	record = find_by_original(manager, wwid);
	if (record && may_use(manager, record, path))
		return record;
	if (!record && path->dsm.lun.identity.worldwide && !map_record_find_any(manager, wwid))
		return NULL;
	/* The LUN that had the WWID without a suffix may never have returned. */
	for (; node; node = hash_next(node)) {
		record = container_of(node, struct map_record, by_reported_wwid);
		if (is_suffixed_form(record, wwid) && may_use(manager, record, path))
			return record;
	}
	return NULL;
}

/*
 * The early-boot instance has no records, so it may have given the suffix to the other of two LUNs.
 * Adopting the map with the record's WWID would then replace its disks with those of another LUN.
 */
int map_record_check_kernel_map(const struct map_record *record, const struct path *path,
				struct fault *fault)
{
	const struct manager *manager = path->nexus->manager;
	const char *wwid = map_dm_wwid(record);
	char holder[PLANE_NAME_MAX];

	if (!map_is_preexisting(manager, wwid))
		return 0;
	manager->setup.plane_ops->host->lun_map_wwid(manager->plane, path->nexus->id, path->lun,
						     holder);
	if (strcmp(holder, wwid) == 0 || !equal_without_suffixes(holder, wwid))
		return 0;
	return fault_set(
		fault, -EEXIST,
		"the LUN belongs to map %.64s, but its disk is part of an existing multipath "
		"device with WWID %.110s",
		record->stored.name, holder);
}

/* ---- choosing the WWID ---- */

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
		if (strcmp(nexus_target_name(nexus), nexus_target_name(path->nexus)) != 0)
			continue;
		host->lun_map_wwid(manager->plane, nexus->id, path->lun, wwid);
		if (strncmp(wwid, reported, length) == 0 &&
		    (wwid[length] == '\0' ||
		     is_suffix_of(wwid + length, nexus_array_name(path->nexus))))
			return true;
	}
	return false;
}

static bool has_record(struct manager *manager, const char *wwid)
{
	return map_record_find_any(manager, wwid) || find_by_original(manager, wwid);
}

static bool is_taken(struct manager *manager, const struct path *path, const char *wwid)
{
	return has_record(manager, wwid) ||
	       (!path->dsm.lun.identity.worldwide && map_is_preexisting(manager, wwid));
}

/* @reported: the LUN's original or reduced WWID */
static int make_unique(struct manager *manager, const struct path *path, const char *reported,
		       char wwid[STORE_WWID_SIZE], struct fault *fault)
{
	const struct dsm_identity *identity = &path->dsm.lun.identity;
	const bool unique = identity->worldwide && wwid_is_reduced(identity->original_wwid);
	uint32_t number = (uint32_t)hash_text(nexus_array_name(path->nexus));
	int length;

	if (!unique && plane_traits(manager)->outlives_daemon &&
	    find_preexisting_wwid(manager, path, reported, wwid) && !has_record(manager, wwid))
		return 0;
	length = snprintf(wwid, STORE_WWID_SIZE, "%s", reported);
	while (length < STORE_WWID_SIZE && is_taken(manager, path, wwid))
		length = snprintf(wwid, STORE_WWID_SIZE, "%s-%08x", reported, number++);
	if (length < STORE_WWID_SIZE)
		return 0;
	return fault_set(fault, -ENAMETOOLONG, "the LUN's WWID is too long");
}

int map_choose_wwid(struct manager *manager, const struct path *path, struct store_map *out,
		    struct fault *fault)
{
	const struct dsm_identity *identity = &path->dsm.lun.identity;

	if (!wwid_is_reduced(identity->original_wwid)) {
		const int code = make_unique(manager, path, identity->original_wwid,
					     out->original_wwid, fault);

		if (code < 0)
			return code;
	}
	return make_unique(manager, path, identity->wwid, out->wwid, fault);
}
