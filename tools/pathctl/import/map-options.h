/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Converts the options that multipath-tools applies to a group of LUNs to options of [map],
 * [device "V/P"] or [map WWID].
 */
#pragma once

#include <stdint.h>

struct conf;
struct conf_entry;
struct plan;

/** A group of LUNs, the blocks of multipath.conf that apply to it, and its section in pathd.conf. */
struct scope {
	struct plan *plan;
	const struct conf *conf;
	const char *section;
	/* "devices" or "multipaths": write only options that depend on that section. NULL: all. */
	const char *level;
	const bool *devices;    /* for each block number, whether that `device` applies; or NULL */
	unsigned int map_block; /* the `multipath` block that applies, or 0 */
	bool quiet;             /* write the options, but report nothing */
	bool fibre_channel;     /* an existing map has such a path */
	bool has_hold;
	uint32_t hold_s; /* with ->has_hold: how long the map's iSCSI sessions now hold I/O */
};

/** scope_get - return the entry for @key that has the highest precedence, or NULL. */
const struct conf_entry *scope_get(const struct scope *scope, const char *key);

/** scope_configured_hold_s - return the recovery_tmo that multipathd gives the sessions of @scope. */
uint64_t scope_configured_hold_s(const struct scope *scope);

void import_map_options(const struct scope *scope);

#define IGNORED_WWID "multipathd ignores this entry too, because its WWID has capital letters"

/** import_wwid_is_ignored - return whether @wwid matches no LUN in multipath.conf, unlike in pathd.conf. */
bool import_wwid_is_ignored(const char *wwid);

/**
 * import_map_section - return the section name "map WWID", which the caller frees, or NULL if @wwid
 * cannot be written in a configuration file, or is ignored.
 */
char *import_map_section(const char *wwid);
