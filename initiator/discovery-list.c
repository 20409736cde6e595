/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Parser for the SendTargets response, in which each TargetName is followed by its TargetAddress
 * keys. RFC 7143, appendix C.
 */
#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/fault.h"

#include "pathd/iscsi-text.h"

#include "discovery-internal.h"

#define NO_ADDRESS ISCSI_DISCOVERY_TEXT_MAX

/* The target that the following addresses belong to. */
struct current {
	bool valid;
	bool addressed; /* at least one address was seen, valid or not */
	uint32_t name;
};

void discovery_list_clear(struct discovery_list *list)
{
	free(list->entries);
	*list = (struct discovery_list){ 0 };
}

static int add(struct discovery_list *list, uint32_t name, uint32_t address, struct fault *fault)
{
	if (list->summary.records == ISCSI_DISCOVERY_ADDRESSES_MAX)
		return fault_set(fault, -EFBIG, "target portal lists more than %d addresses",
				 ISCSI_DISCOVERY_ADDRESSES_MAX);
	if (list->summary.records == list->size) {
		const size_t size = list->size ? 2 * list->size : 64;
		struct discovery_entry *entries = reallocarray(list->entries, size,
							       sizeof(*entries));

		if (!entries)
			return fault_set(fault, -ENOMEM,
					 "cannot store the target list: out of memory");
		list->entries = entries;
		list->size = size;
	}
	list->entries[list->summary.records++] = (struct discovery_entry){ .name = name,
									   .address = address };
	return 0;
}

static void drop(struct discovery_list *list, const char *text, const struct fault *why)
{
	struct iscsi_discovery_summary *summary = &list->summary;
	char shown[ISCSI_TEXT_SHOWN_SIZE];

	if (summary->dropped++ > 0)
		return;
	iscsi_text_sanitize(text, strlen(text), shown);
	snprintf(summary->first_dropped, sizeof(summary->first_dropped), "'%s': %.100s", shown,
		 why->text);
}

/* A target without a TargetAddress is reachable at the discovery portal. */
static int finish_target(struct discovery_list *list, const struct current *current,
			 struct fault *fault)
{
	if (!current->valid || current->addressed)
		return 0;
	return add(list, current->name, NO_ADDRESS, fault);
}

static int on_name(struct discovery_list *list, struct current *current, const char *text,
		   uint32_t name, struct fault *fault)
{
	char folded[ISCSI_NAME_SIZE];
	struct fault why = { 0 };
	int result = finish_target(list, current, fault);

	if (result < 0)
		return result;
	*current = (struct current){ .name = name };
	if (iscsi_name_normalize(text + name, folded, &why) < 0) {
		drop(list, text + name, &why);
		return 0;
	}
	if (list->summary.targets == ISCSI_DISCOVERY_TARGETS_MAX)
		return fault_set(fault, -EFBIG, "target portal lists more than %d targets",
				 ISCSI_DISCOVERY_TARGETS_MAX);
	list->summary.targets++;
	current->valid = true;
	return 0;
}

static int on_address(struct discovery_list *list, struct current *current, const char *text,
		      uint32_t offset_in_text, struct fault *fault)
{
	struct iscsi_address address;
	struct fault why = { 0 };

	if (!current->valid) /* the target was skipped, or there is none yet */
		return 0;
	current->addressed = true;
	if (iscsi_address_parse_reported(text + offset_in_text, &address, &why) < 0) {
		drop(list, text + offset_in_text, &why);
		return 0;
	}
	return add(list, current->name, offset_in_text, fault);
}

/*
 * A malformed pair invalidates only the target or address that it belongs to, not the whole list.
 */
static int on_malformed(struct discovery_list *list, struct current *current, const char *string,
			const struct fault *why, struct fault *fault)
{
	static const char name[] = "TargetName";
	int result = 0;

	drop(list, string, why);
	if (strncmp(string, name, strlen(name)) == 0) {
		result = finish_target(list, current, fault);
		current->valid = false;
	} else {
		current->addressed = true;
	}
	return result;
}

int discovery_list_read(struct discovery_list *list, const char *text, size_t length,
			struct fault *fault)
{
	struct iscsi_text_reader reader = { .bytes = text, .length = length };
	struct current current = { 0 };
	struct iscsi_text_pair pair;
	struct fault why = { 0 };
	int more;

	discovery_list_clear(list);
	assert(length == 0 || text[length - 1] == '\0');
	while ((more = iscsi_text_next(&reader, &pair, &why)) != 0) {
		int result = 0;

		if (more < 0) {
			const char *string = text + reader.offset;

			result = on_malformed(list, &current, string, &why, fault);
			reader.offset += strlen(string) + 1;
		} else if (pair.known && pair.known->id == ISCSI_KEY_TARGET_NAME) {
			result = on_name(list, &current, text, (uint32_t)(pair.value - text),
					 fault);
		} else if (pair.known && pair.known->id == ISCSI_KEY_TARGET_ADDRESS) {
			result = on_address(list, &current, text, (uint32_t)(pair.value - text),
					    fault);
		} else if (pair.known && pair.known->id == ISCSI_KEY_SEND_TARGETS &&
			   iscsi_key_response_kind(pair.value) != ISCSI_KEY_RESPONSE_VALUE) {
			return fault_set(fault, -EPROTO,
					 "target did not accept the SendTargets request");
		}
		if (result < 0)
			return result;
	}
	return finish_target(list, &current, fault);
}

bool discovery_list_get(const struct discovery_list *list, const char *text,
			const struct iscsi_address *portal, size_t index,
			struct iscsi_discovery_record *record)
{
	const struct discovery_entry *entry;

	if (index >= list->summary.records)
		return false;
	entry = &list->entries[index];
	strcpy(record->raw_name, text + entry->name); /* validated: at most 223 bytes */
	iscsi_name_normalize(record->raw_name, record->target_name, NULL);
	if (entry->address == NO_ADDRESS)
		record->address = *portal;
	else
		iscsi_address_parse_reported(text + entry->address, &record->address, NULL);
	return true;
}
