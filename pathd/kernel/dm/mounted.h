/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

/**
 * mounted_find - how a block device is used without device-mapper or md.
 * @text: "mounted at /mnt", "part of a mounted btrfs", "swap space", "used by loop0"
 *
 * False: it is neither, as far as can be seen. Reads /proc and /sys; may block shortly.
 */
bool mounted_find(dev_t device, char *text, size_t size);
