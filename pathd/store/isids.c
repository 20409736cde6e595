/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "isids.h"

#include <errno.h>
#include <search.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "util/memory.h"

#define QUALIFIERS 65536U

/* One slot of one initiator and target. The ->slots tree is sorted by all three. */
struct slot {
	uint16_t slot;
	bool stored;
	uint32_t number; /* see isids_number() */
	struct iscsi_isid isid;
	char target_name[ISCSI_NAME_SIZE];
	char initiator_name[ISCSI_NAME_SIZE];
};

struct isids {
	uint32_t host_random;
	uint32_t count;
	void *slots; /* tsearch(3) tree by slot; ->used has the same entries by ISID */
	void *used;
	/* tree of the first entry of each target and slot, for any initiator name */
	void *numbered;
	void *irreplaceable; /* tree of one entry for each target that isids_release() skips */
};

static int compare_names(const struct slot *a, const struct slot *b)
{
	const int target = strcmp(a->target_name, b->target_name);

	return target ? target : strcmp(a->initiator_name, b->initiator_name);
}

static int compare_slots(const void *a, const void *b)
{
	const struct slot *first = a;
	const struct slot *second = b;
	const int names = compare_names(first, second);

	return names ? names : (int)first->slot - (int)second->slot;
}

static int compare_numbered(const void *a, const void *b)
{
	const struct slot *first = a;
	const struct slot *second = b;
	const int target = strcmp(first->target_name, second->target_name);

	return target ? target : (int)first->slot - (int)second->slot;
}

static int compare_targets(const void *a, const void *b)
{
	const struct slot *first = a;
	const struct slot *second = b;

	return strcmp(first->target_name, second->target_name);
}

static int compare_isids(const void *a, const void *b)
{
	const struct slot *first = a;
	const struct slot *second = b;
	const int names = compare_names(first, second);

	return names ? names : memcmp(&first->isid, &second->isid, sizeof(first->isid));
}

static void number(struct isids *isids, struct slot *entry)
{
	struct slot *const *first =
		memory_check(tsearch(entry, &isids->numbered, compare_numbered));

	entry->number = *first == entry ? ++isids->count : (*first)->number;
}

static void add_slot(struct isids *isids, const struct store_isid *stored, bool is_stored)
{
	const struct iscsi_isid usual = iscsi_isid_make(isids->host_random, stored->slot);
	struct slot *entry = memory_new(sizeof(*entry));

	entry->slot = stored->slot;
	entry->isid = stored->isid;
	entry->stored = is_stored;
	strcpy(entry->target_name, stored->target_name);
	strcpy(entry->initiator_name, stored->initiator_name);
	memory_check(tsearch(entry, &isids->used, compare_isids));
	memory_check(tsearch(entry, &isids->slots, compare_slots));
	if (!iscsi_isid_equal(&entry->isid, &usual))
		memory_check(tsearch(entry, &isids->irreplaceable, compare_targets));
	number(isids, entry);
}

struct isids *isids_new(uint32_t host_random, const struct store_isid *stored, size_t count)
{
	struct isids *isids = memory_new(sizeof(*isids));

	isids->host_random = host_random;
	for (size_t i = 0; i < count; i++)
		add_slot(isids, &stored[i], true);
	return isids;
}

static void no_free(void *entry)
{
}

void isids_free(struct isids *isids)
{
	if (!isids)
		return;
	tdestroy(isids->used, no_free);
	tdestroy(isids->numbered, no_free);
	tdestroy(isids->irreplaceable, no_free);
	tdestroy(isids->slots, free);
	free(isids);
}

bool isids_has_target(const struct isids *isids, const char *target_name)
{
	struct slot key = { 0 };

	snprintf(key.target_name, sizeof(key.target_name), "%s", target_name);
	return tfind(&key, &isids->slots, compare_targets) != NULL;
}

bool isids_find_slot(const struct isids *isids, const char *initiator_name, const char *target_name,
		     const struct iscsi_isid *isid, uint16_t *slot)
{
	struct slot key = { .isid = *isid };
	struct slot *const *found;

	snprintf(key.initiator_name, sizeof(key.initiator_name), "%s", initiator_name);
	snprintf(key.target_name, sizeof(key.target_name), "%s", target_name);
	found = tfind(&key, &isids->used, compare_isids);
	if (found)
		*slot = (*found)->slot;
	return found != NULL;
}

uint32_t isids_number(const struct isids *isids, const char *target_name, uint16_t slot)
{
	struct slot key = { .slot = slot };
	struct slot *const *found;

	snprintf(key.target_name, sizeof(key.target_name), "%s", target_name);
	found = tfind(&key, &isids->numbered, compare_numbered);
	return found ? (*found)->number : isids->count + 1;
}

bool isids_renumber(struct isids *isids, const struct store_session_number *given)
{
	struct slot key = { .slot = given->slot };
	struct slot *const *found;

	strcpy(key.target_name, given->target_name);
	found = tfind(&key, &isids->numbered, compare_numbered);
	if (!found || (*found)->number == given->number)
		return false;
	(*found)->number = given->number;
	if (given->number > isids->count)
		isids->count = given->number;
	return true;
}

int isids_choose(struct isids *isids, const char *initiator_name, const char *target_name,
		 uint16_t slot, struct store_isid *out, bool *is_new)
{
	struct slot key = { .slot = slot };
	struct store_isid chosen = { .slot = slot };
	struct slot *const *found;

	snprintf(key.initiator_name, sizeof(key.initiator_name), "%s", initiator_name);
	snprintf(key.target_name, sizeof(key.target_name), "%s", target_name);
	strcpy(chosen.initiator_name, key.initiator_name);
	strcpy(chosen.target_name, key.target_name);
	found = tfind(&key, &isids->slots, compare_slots);
	if (found) {
		chosen.isid = (*found)->isid;
		*out = chosen;
		*is_new = !(*found)->stored;
		return 0;
	}
	/*
	 * Prefer the slot number as the qualifier. Try the following ones if that ISID is in use.
	 */
	for (uint32_t i = 0; i < QUALIFIERS; i++) {
		key.isid = iscsi_isid_make(isids->host_random, (uint16_t)(slot + i));
		if (tfind(&key, &isids->used, compare_isids))
			continue;
		chosen.isid = key.isid;
		add_slot(isids, &chosen, false);
		*out = chosen;
		*is_new = true;
		return 0;
	}
	return -ENOSPC;
}

int isids_adopt(struct isids *isids, const struct store_isid *kept, bool *is_new)
{
	struct slot key = { .slot = kept->slot, .isid = kept->isid };
	struct slot *const *found;

	strcpy(key.target_name, kept->target_name);
	strcpy(key.initiator_name, kept->initiator_name);
	found = tfind(&key, &isids->slots, compare_slots);
	if (found) {
		*is_new = !(*found)->stored;
		return iscsi_isid_equal(&(*found)->isid, &kept->isid) ? 0 : -EEXIST;
	}
	if (tfind(&key, &isids->used, compare_isids))
		return -EEXIST;
	*is_new = true;
	add_slot(isids, kept, false);
	return 0;
}

void isids_stored(struct isids *isids, const struct store_isid *stored)
{
	struct slot key = { .slot = stored->slot };
	struct slot *const *found;

	strcpy(key.initiator_name, stored->initiator_name);
	strcpy(key.target_name, stored->target_name);
	found = tfind(&key, &isids->slots, compare_slots);
	if (found)
		(*found)->stored = true;
}

void isids_release(struct isids *isids, const char *target_name,
		   void (*released)(void *owner, const struct store_isid *isid), void *owner)
{
	struct slot key = { 0 };
	struct slot *const *found;

	snprintf(key.target_name, sizeof(key.target_name), "%s", target_name);
	if (tfind(&key, &isids->irreplaceable, compare_targets))
		return;
	while ((found = tfind(&key, &isids->slots, compare_targets))) {
		struct slot *entry = *found;
		struct store_isid isid = { .slot = entry->slot, .isid = entry->isid };

		strcpy(isid.initiator_name, entry->initiator_name);
		strcpy(isid.target_name, entry->target_name);
		tdelete(entry, &isids->numbered, compare_numbered);
		tdelete(entry, &isids->used, compare_isids);
		tdelete(entry, &isids->slots, compare_slots);
		free(entry);
		released(owner, &isid);
	}
}
