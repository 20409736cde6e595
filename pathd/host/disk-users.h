/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

/**
 * mounted_find - find a user of a block device other than device-mapper or md.
 * @text: receives the use: "mounted at /mnt", "part of a mounted btrfs file system",
 *   "used as swap space", "used by loop0"
 *
 * Returns false if no such use is visible. Reads /proc and /sys, and may block briefly.
 */
bool mounted_find(dev_t device, char *text, size_t size);
