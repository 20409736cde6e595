/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Declarations private to dsm/. */
#pragma once

#include "pathd/dsm-verdict.h"
#include "pathd/scsi-cdb.h"

/** Return the index of @rule in the table. The catch-all rule follows the last entry. */
uint8_t dsm_rule_index(const struct dsm_rule *rule);
