/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Converts multipath-tools' map options to options of [map], [device "V/P"] or [map WWID]. */
#pragma once

#include <stdbool.h>

struct conf;
struct conf_entry;
struct plan;

/**
 * import_map_options - import the options of one section or block of multipath.conf.
 * @from: the section of multipath.conf
 * @block: a block within it, or 0 for the section itself
 * @section: the destination section in pathd.conf
 * @single: the destination is a [map WWID], which supports fewer options
 */
void import_map_options(struct plan *plan, const struct conf *conf, const char *from,
			unsigned int block, const char *section, bool single);

/**
 * import_device_pattern - convert two regular expressions to a VENDOR/PRODUCT pattern of
 * pathd.conf(5). A NULL argument matches anything.
 *
 * Returns a string that the caller frees, or NULL if there is no equivalent pattern.
 */
char *import_device_pattern(const struct conf_entry *vendor, const struct conf_entry *product);

/**
 * import_map_section - return the section name "map WWID", which the caller frees, or NULL if @wwid
 * cannot be written in a configuration file.
 */
char *import_map_section(const char *wwid);
