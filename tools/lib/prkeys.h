/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The prkeys file of multipath-tools, which holds the keys for `reservation_key file`. A line is a
 * key of 16 hexadecimal digits and a WWID. The key starts with 0X instead of 0x if it has APTPL.
 */
#pragma once

#include <inttypes.h>
#include <stdio.h>

#define PRKEYS_FILE "/etc/multipath/prkeys"

struct prkey {
	char wwid[256];
	char key[32]; /* as in multipath.conf: "0x1" or "0x1:aptpl" */
};

/** prkey_parse - return whether @line has a key, and if so, fill in @out. */
static inline bool prkey_parse(const char *line, struct prkey *out)
{
	uint64_t key;

	if (sscanf(line, "%" SCNx64 " %255s", &key, out->wwid) != 2 || key == 0)
		return false;
	snprintf(out->key, sizeof(out->key), "0x%" PRIx64 "%s", key,
		 line[1] == 'X' ? ":aptpl" : "");
	return true;
}
