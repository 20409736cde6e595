/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * ISID allocation. An ISID is chosen once for each (initiator name, target name, slot) and never
 * changes, because persistent reservations are bound to it. A slot is the index of a session among
 * the sessions to one target. The same slot gets the same ISID on every target (conservative reuse,
 * RFC 7143, 10.1.1), so ISIDs are unique only per initiator and target.
 *
 * The table is in memory and belongs to the main loop thread. The caller stores new ISIDs.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "store.h"

struct isids;

/** isids_new - create the table from a copy of the stored ISIDs. */
struct isids *isids_new(uint32_t host_random, const struct store_isid *stored, size_t count);
void isids_free(struct isids *isids);

/**
 * isids_choose - return the ISID of a slot, allocating one if necessary.
 * @is_new: set to true if the ISID is not on disk yet. The caller must then put it in store_isids
 *   with *out, call isids_stored() when that completes, and only then log in.
 *
 * Returns 0 and sets *out, or -ENOSPC if all 65536 ISIDs of this initiator and target are in use.
 */
int isids_choose(struct isids *isids, const char *initiator_name, const char *target_name,
		 uint16_t slot, struct store_isid *out, bool *is_new);

/** isids_find_slot - find the slot that has @isid. If none has, returns false and leaves @slot. */
bool isids_find_slot(const struct isids *isids, const char *initiator_name, const char *target_name,
		     const struct iscsi_isid *isid, uint16_t *slot);

/** isids_has_target - return whether this host has an ISID for the target. */
bool isids_has_target(const struct isids *isids, const char *target_name);

/**
 * isids_number - return the session number of a slot.
 *
 * The slots of all targets are numbered from 1, in the order in which they got their first ISID.
 * The number is stable across restarts and changes of the initiator name. For a slot without an
 * ISID, returns the number that it would get.
 */
uint32_t isids_number(const struct isids *isids, const char *target_name, uint16_t slot);

/**
 * isids_renumber - change the number that isids_number() returns for a slot.
 *
 * Returns true if the number has changed; the caller must then put it in store_session_numbers.
 * Does nothing for a slot without an ISID.
 */
bool isids_renumber(struct isids *isids, const struct store_session_number *given);

/**
 * isids_adopt - record the ISID of a session that already exists in the kernel.
 * @is_new: set to true if the ISID is not on disk yet. The caller must then put it in store_isids,
 *   and call isids_stored() when that completes.
 *
 * Returns 0, or -EEXIST if the slot has another ISID or the ISID belongs to another slot.
 */
int isids_adopt(struct isids *isids, const struct store_isid *existing, bool *is_new);

/** isids_stored - record that @stored is now on disk. */
void isids_stored(struct isids *isids, const struct store_isid *stored);

/**
 * isids_release - remove the ISIDs of a target that has no session.
 * @released: called for each, so that the caller deletes it from store_isids
 *
 * Does nothing unless isids_choose() would choose all of them again. The target may have
 * registrations that pathd does not know, so an ISID from another source is never released.
 */
void isids_release(struct isids *isids, const char *target_name,
		   void (*released)(void *owner, const struct store_isid *isid), void *owner);
