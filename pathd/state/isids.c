/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "isids.h"

#include <errno.h>
#include <search.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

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

static int compare_isids(const void *a, const void *b)
{
	const struct slot *first = a;
	const struct slot *second = b;
	const int names = compare_names(first, second);

	return names ? names : memcmp(&first->isid, &second->isid, sizeof(first->isid));
}

static int number(struct isids *isids, struct slot *held)
{
	struct slot *const *first = tsearch(held, &isids->numbered, compare_numbered);

	if (!first)
		return -ENOMEM;
	held->number = *first == held ? ++isids->count : (*first)->number;
	return 0;
}

static int remember(struct isids *isids, const struct store_isid *stored, bool is_stored)
{
	struct slot *held = calloc(1, sizeof(*held));

	if (!held)
		return -ENOMEM;
	held->slot = stored->slot;
	held->isid = stored->isid;
	held->stored = is_stored;
	strcpy(held->target_name, stored->target_name);
	strcpy(held->initiator_name, stored->initiator_name);
	if (!tsearch(held, &isids->used, compare_isids)) {
		free(held);
		return -ENOMEM;
	}
	if (!tsearch(held, &isids->slots, compare_slots)) {
		tdelete(held, &isids->used, compare_isids);
		free(held);
		return -ENOMEM;
	}
	return number(isids, held);
}

struct isids *isids_new(uint32_t host_random, const struct store_isid *stored, size_t count)
{
	struct isids *isids = calloc(1, sizeof(*isids));

	if (!isids)
		return NULL;
	isids->host_random = host_random;
	for (size_t i = 0; i < count; i++) {
		if (remember(isids, &stored[i], true) < 0) {
			isids_free(isids);
			return NULL;
		}
	}
	return isids;
}

static void keep(void *held)
{
}

void isids_free(struct isids *isids)
{
	if (!isids)
		return;
	tdestroy(isids->used, keep);
	tdestroy(isids->numbered, keep);
	tdestroy(isids->slots, free);
	free(isids);
}

static int compare_targets(const void *a, const void *b)
{
	const struct slot *first = a;
	const struct slot *second = b;

	return strcmp(first->target_name, second->target_name);
}

bool isids_has_target(const struct isids *isids, const char *target_name)
{
	struct slot wanted = { 0 };

	snprintf(wanted.target_name, sizeof(wanted.target_name), "%s", target_name);
	return tfind(&wanted, &isids->slots, compare_targets) != NULL;
}

bool isids_find_slot(const struct isids *isids, const char *initiator_name, const char *target_name,
		     const struct iscsi_isid *isid, uint16_t *slot)
{
	struct slot wanted = { .isid = *isid };
	struct slot *const *found;

	snprintf(wanted.initiator_name, sizeof(wanted.initiator_name), "%s", initiator_name);
	snprintf(wanted.target_name, sizeof(wanted.target_name), "%s", target_name);
	found = tfind(&wanted, &isids->used, compare_isids);
	if (found)
		*slot = (*found)->slot;
	return found != NULL;
}

uint32_t isids_number(const struct isids *isids, const char *target_name, uint16_t slot)
{
	struct slot wanted = { .slot = slot };
	struct slot *const *found;

	snprintf(wanted.target_name, sizeof(wanted.target_name), "%s", target_name);
	found = tfind(&wanted, &isids->numbered, compare_numbered);
	return found ? (*found)->number : isids->count + 1;
}

bool isids_renumber(struct isids *isids, const struct store_session_number *given)
{
	struct slot wanted = { .slot = given->slot };
	struct slot *const *found;

	strcpy(wanted.target_name, given->target_name);
	found = tfind(&wanted, &isids->numbered, compare_numbered);
	if (!found || (*found)->number == given->number)
		return false;
	(*found)->number = given->number;
	return true;
}

int isids_choose(struct isids *isids, const char *initiator_name, const char *target_name,
		 uint16_t slot, struct store_isid *out, bool *is_new)
{
	struct slot wanted = { .slot = slot };
	struct store_isid chosen = { .slot = slot };
	struct slot *const *found;

	snprintf(wanted.initiator_name, sizeof(wanted.initiator_name), "%s", initiator_name);
	snprintf(wanted.target_name, sizeof(wanted.target_name), "%s", target_name);
	strcpy(chosen.initiator_name, wanted.initiator_name);
	strcpy(chosen.target_name, wanted.target_name);
	found = tfind(&wanted, &isids->slots, compare_slots);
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
		wanted.isid = iscsi_isid_make(isids->host_random, (uint16_t)(slot + i));
		if (tfind(&wanted, &isids->used, compare_isids))
			continue;
		chosen.isid = wanted.isid;
		if (remember(isids, &chosen, false) < 0)
			return -ENOMEM;
		*out = chosen;
		*is_new = true;
		return 0;
	}
	return -ENOSPC;
}

int isids_keep(struct isids *isids, const struct store_isid *kept, bool *is_new)
{
	struct slot wanted = { .slot = kept->slot, .isid = kept->isid };
	struct slot *const *found;

	strcpy(wanted.target_name, kept->target_name);
	strcpy(wanted.initiator_name, kept->initiator_name);
	found = tfind(&wanted, &isids->slots, compare_slots);
	if (found) {
		*is_new = !(*found)->stored;
		return iscsi_isid_equal(&(*found)->isid, &kept->isid) ? 0 : -EEXIST;
	}
	if (tfind(&wanted, &isids->used, compare_isids))
		return -EEXIST;
	*is_new = true;
	return remember(isids, kept, false);
}

void isids_stored(struct isids *isids, const struct store_isid *stored)
{
	struct slot wanted = { .slot = stored->slot };
	struct slot *const *found;

	strcpy(wanted.initiator_name, stored->initiator_name);
	strcpy(wanted.target_name, stored->target_name);
	found = tfind(&wanted, &isids->slots, compare_slots);
	if (found)
		(*found)->stored = true;
}
