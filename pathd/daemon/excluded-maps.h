/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Finds the existing maps that the configuration excludes, for `pathd --check-config`. */
#pragma once

#include <stdio.h>

#include "config/config.h"

/** excluded_maps_print - print a line for each device-mapper map to which an `exclude` applies. Blocks. */
void excluded_maps_print(const struct config *config, FILE *out);
