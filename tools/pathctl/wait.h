/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "command.h"

/**
 * wait_for_maps - wait until maps can be opened, or until --timeout expires.
 * @map: the map to wait for, or NULL for all maps that were added with `pathctl require add`
 *
 * After a timeout, prints which maps are missing and why.
 */
enum status wait_for_maps(struct context *context, const char *map);
