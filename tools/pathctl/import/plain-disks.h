/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

struct conf;
struct plan;

/**
 * import_plain_disks - report iSCSI disks that are in use without a map, on sessions that have
 * maps or can get them.
 * @root: prefix of /sys, /proc and /dev; "" for this host
 */
void import_plain_disks(struct plan *plan, const char *root);

/** import_find_multipaths - keep the LUNs that have no map today as plain disks. Call it last. */
void import_find_multipaths(struct plan *plan, const struct conf *conf, const char *root);
