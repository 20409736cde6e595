/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Designator helpers, private to dsm/. */
#pragma once

#include "pathd/dsm-identity.h"

const uint8_t *dsm_designator_bytes(const struct dsm_identity *identity,
				    const struct dsm_designator *designator);
/** Return the NAA field: the first four bits of an NAA designator. */
uint8_t dsm_designator_naa(const struct dsm_identity *identity,
			   const struct dsm_designator *designator);
/** Whether the designator is unique among the LUNs of one array. */
bool dsm_designator_strong(const struct dsm_identity *identity,
			   const struct dsm_designator *designator);
/** Whether the designator is globally unique. */
bool dsm_designator_worldwide(const struct dsm_identity *identity,
			      const struct dsm_designator *designator);
/** Set both WWIDs and ->worldwide from the designators and the serial number. */
void dsm_wwid_format(struct dsm_identity *identity, const char *vendor, const char *product);
