/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

struct conf;
struct plan;

/**
 * import_plain_disks - keep the iSCSI disks without a map as plain disks, and report those that are
 * in use on sessions that have maps or can get them. Call it after import_find_multipaths().
 * @root: prefix of /sys, /proc and /dev; "" for this host
 */
void import_plain_disks(struct plan *plan, const struct conf *conf, const char *root);

/** import_find_multipaths - keep the LUNs that have no map today as plain disks. */
void import_find_multipaths(struct plan *plan, const struct conf *conf);
