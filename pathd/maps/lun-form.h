/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Converts a LUN number to the 8-byte LUN in the addressing format of a nexus's target. */
#pragma once

#include "maps.h"

/** Returns the 8-byte LUN for @number. Assumes flat space addressing until the format is known. */
uint64_t nexus_lun(const struct nexus *nexus, uint32_t number);

/** Returns false if nexus_lun() would have to guess the format for @number. */
bool lun_form_is_known(const struct nexus *nexus, uint32_t number);

/**
 * Sends REPORT LUNS to learn the format. Once it is known, paths to the attached LUNs are created.
 */
void lun_form_query(struct nexus *nexus);

/** Learns the format from the LUNs that the target has reported. */
void lun_form_learn(struct nexus *nexus, const uint64_t *luns, size_t count);

/** Like lun_form_learn(), for the data of a REPORT LUNS command that was not part of a scan. */
void lun_form_on_list(struct nexus *nexus, const uint8_t *data, size_t length);
