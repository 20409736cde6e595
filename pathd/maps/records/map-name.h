/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The names of new maps. A generated name is a prefix and a number from a stored counter, so an
 * outdated /etc/fstab never finds another volume under it.
 */
#pragma once

#include "maps/maps.h"

/** Loads the counters. Call it after the map records have been loaded. */
void map_names_load(struct manager *manager, const struct store_image *image);
/** Sets the name of a new record. */
void map_name_choose(const struct path *path, struct map_record *record,
		     const struct config_map *config);
/**
 * Returns whether an existing map may keep @name. It must not be empty or start with a dot, and may
 * contain letters, digits and the punctuation that libdevmapper puts in a name.
 */
bool map_name_can_be_kept(const char *name);
/**
 * Gets the name of the record's pre-existing map, which configuration files may refer to. Returns
 * false and leaves @out unchanged if there is no such map, or the record cannot have its name.
 */
bool map_name_keep(struct manager *manager, const struct map_record *record, char *out);
/** Returns the counter of the configured prefix, and creates it if necessary. */
struct store_name_counter *map_name_counter(struct manager *manager,
					    const struct config_map *config);
/** Returns whether the record's name is generated or is derived from its WWID. */
bool map_name_is_automatic(const struct manager *manager, const struct map_record *record);
/** Writes the name that a new record gets if its generated name cannot be stored. */
void map_name_fallback(struct manager *manager, const struct map_record *record,
		       char name[PLANE_NAME_MAX]);
