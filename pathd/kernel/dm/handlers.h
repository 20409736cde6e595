/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The SCSI device handlers, such as scsi_dh_alua, of the disks in a table. */
#pragma once

#include "table.h"

/** dm_handlers_align - if a disk of @table has a handler, attach it to those that have none. Blocks. */
void dm_handlers_align(const struct dm_table *table);
