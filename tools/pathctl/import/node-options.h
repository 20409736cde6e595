/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Imports the options in open-iscsi node records that differ from their defaults. */
#pragma once

#include <stdint.h>

struct plan;
struct record;

/** import_node_options - import the options of a node record for the login in @section. */
void import_node_options(struct plan *plan, const struct record *record, const char *section,
			 uint32_t disk_timeout_s);
