/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Converts a LUN number to the 8-byte LUN in the addressing format of a nexus's target. */
#pragma once

#include "maps/maps.h"

#define LOW_LUNS 256 /* these have one encoding; a longer list includes a higher LUN */

/** Returns the 8-byte LUN for @number. Assumes flat space addressing until the format is known. */
uint64_t nexus_lun(const struct nexus *nexus, uint32_t number);

/** Returns false if nexus_lun() would have to guess the format for @number. */
bool lun_form_is_known(const struct nexus *nexus, uint32_t number);

/** Learns the format from the LUNs that the target has reported. */
void lun_form_learn(struct nexus *nexus, const uint64_t *luns, size_t count);
