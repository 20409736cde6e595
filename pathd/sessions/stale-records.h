/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Deletes the records of volumes and targets that are gone; see maps/records/expiry.h. */
#pragma once

#include "sessions.h"

/**
 * Call after a logout, or the removal of a persistent login. If the target has neither a session
 * nor a login left, its maps count as removed on purpose.
 */
void stale_records_on_logout(const struct target *target);
/** Frees a deleted map record, and deletes the records of its LUNs and of its unused targets. */
void stale_records_purge(struct manager *manager, struct map_record *record);
/** Deletes the records that have expired. Call it at the end of an event loop iteration. */
void stale_records_expire(struct manager *manager);
