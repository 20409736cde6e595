/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Converts the devices section of multipath-tools, including its built-in entries. */
#pragma once

struct conf;
struct plan;

void import_devices(struct plan *plan, const struct conf *conf, const char *root);

/**
 * devices_of_disk - return for each block number whether that `device` block applies to @disk, a
 * sysfs path. The caller frees the result.
 */
bool *devices_of_disk(const struct conf *conf, const char *disk);
