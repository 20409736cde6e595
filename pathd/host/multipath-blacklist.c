/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "multipath-blacklist.h"

#include <regex.h>
#include <stddef.h>
#include <string.h>

#include "base/array.h"

#include "multipath-conf.h"

/* A regular expression that matches all of these samples is assumed to match the whole class. */
static const char *const iscsi_protocols[] = { "scsi:iscsi" };
static const char *const all_protocols[] = { "scsi:iscsi", "scsi:fcp", "scsi:sas", "scsi:unspec" };
static const char *const devnodes[] = { "sda", "sdq", "sdzz" };
static const char *const wwids[] = { "36001405abd1000000000000000000000", "0QEMU_disk", "2e3a" };

/* The combined effect of the rules with one keyword: protocol, devnode or wwid. */
struct kind {
	bool iscsi; /* the blacklist covers all iSCSI disks */
	bool all;
	bool excepted; /* blacklist_exceptions has a rule with this keyword */
};

struct blacklist {
	struct kind protocol;
	struct kind devnode;
	struct kind wwid;
};

/* @expression is an extended regular expression, negated by a leading '!'. */
static bool matches_all(const char *expression, const char *const *samples, size_t count)
{
	const bool negated = expression[0] == '!';
	bool all = true;
	regex_t regex;

	if (regcomp(&regex, expression + negated, REG_EXTENDED | REG_NOSUB) != 0)
		return false;
	for (size_t i = 0; i < count && all; i++)
		all = (regexec(&regex, samples[i], 0, NULL, 0) == 0) != negated;
	regfree(&regex);
	return all;
}

static void on_entry(void *owner, const struct conf_entry *entry)
{
	const bool is_exception = strcmp(entry->section, "blacklist_exceptions") == 0;
	const char *keyword = entry->key, *value = entry->value;
	struct blacklist *list = owner;
	struct kind *kind;
	bool iscsi;
	bool all;

	/* An empty expression would match every disk, but multipathd ignores a missing value. */
	if (entry->block != 0 || !*value ||
	    (!is_exception && strcmp(entry->section, "blacklist") != 0))
		return;
	if (strcmp(keyword, "protocol") == 0) {
		kind = &list->protocol;
		iscsi = matches_all(value, iscsi_protocols, ARRAY_SIZE(iscsi_protocols));
		all = matches_all(value, all_protocols, ARRAY_SIZE(all_protocols));
	} else if (strcmp(keyword, "devnode") == 0) {
		kind = &list->devnode;
		iscsi = all = matches_all(value, devnodes, ARRAY_SIZE(devnodes));
	} else if (strcmp(keyword, "wwid") == 0) {
		kind = &list->wwid;
		iscsi = all = matches_all(value, wwids, ARRAY_SIZE(wwids));
	} else {
		return;
	}
	if (is_exception) {
		kind->excepted = true;
		return;
	}
	kind->iscsi = kind->iscsi || iscsi;
	kind->all = kind->all || all;
}

void multipath_conf_blacklists(const char *root, bool *iscsi, bool *all)
{
	struct blacklist list = { 0 };
	struct multipath_conf_reader reader = { .visit = on_entry, .owner = &list };
	const struct kind *const kinds[] = { &list.protocol, &list.devnode, &list.wwid };

	multipath_conf_read(&reader, root, NULL);
	*iscsi = *all = false;
	for (size_t i = 0; i < ARRAY_SIZE(kinds); i++) {
		*iscsi = *iscsi || (kinds[i]->iscsi && !kinds[i]->excepted);
		*all = *all || (kinds[i]->all && !kinds[i]->excepted);
	}
}
