/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Imports the blacklist and blacklist_exceptions sections. An exception overrides blacklist entries
 * of the same kind, as `except` does in pathd.conf. If pathd.conf cannot express an entry as a rule,
 * the LUNs that currently match it are excluded individually.
 */
#include "blacklist.h"

#include <regex.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/cleanup.h"
#include "base/pattern.h"

#include "conf-entries.h"
#include "expressions.h"
#include "host/disk-users.h"
#include "machine.h"
#include "map-options.h"
#include "plan.h"

#define REGEX_CHARS "!^$.[]*+?(){}|\\" /* regular expression metacharacters */
#define WWID_SHORT 17 /* characters in the WWID for an 8-byte and a 16-byte identifier */
#define WWID_LONG 33
#define EXCEPTIONS "blacklist_exceptions"
#define OTHER_TRANSPORTS                                                              \
	"to exclude these disks, add `exclude = TRANSPORT:*/*` to [claim], with the " \
	"transport name from `pathctl session list`"

/** The attributes of a disk that entries are matched against. */
struct disk {
	const char *name; /* device name, or protocol */
	const char *wwid;
	const char *vendor;
	const char *product;
};

/* ---- matching entries to disks ---- */

static bool is_device(const struct conf_entry *entry)
{
	return entry->block != 0;
}

/* A `product_blacklist` in the devices section blacklists that product of the block's vendor. */
static const char *product_key(const struct conf_entry *entry)
{
	return conf_is_in(entry, "devices") ? "product_blacklist" : "product";
}

static const struct conf_entry *get_sibling(const struct conf *conf, const struct conf_entry *entry,
					    const char *key)
{
	return conf_get(conf, entry->section, entry->block, key);
}

static bool matches_disk(const struct conf *conf, const struct conf_entry *entry,
			 const struct disk *disk)
{
	if (is_device(entry))
		return expression_matches(get_sibling(conf, entry, "vendor"), disk->vendor) &&
		       expression_matches(get_sibling(conf, entry, product_key(entry)),
					  disk->product);
	return expression_matches(entry, strcmp(entry->key, "wwid") == 0 ? disk->wwid : disk->name);
}

static bool is_exception_to(const struct conf_entry *entry, const struct conf_entry *listed)
{
	return strcmp(entry->section, EXCEPTIONS) == 0 && is_device(entry) == is_device(listed) &&
	       (is_device(entry) || strcmp(entry->key, listed->key) == 0);
}

static bool is_excepted(const struct conf *conf, const struct conf_entry *listed,
			const struct disk *disk)
{
	for (size_t i = 0; i < conf->count; i++)
		if (is_exception_to(&conf->entries[i], listed) &&
		    matches_disk(conf, &conf->entries[i], disk))
			return true;
	return false;
}

#define DISK_NAMES 28 /* sda to sdz, sdaa and sdzz */

/* Returns how many of the DISK_NAMES a devnode entry blacklists. */
static size_t count_listed_names(const struct conf *conf, const struct conf_entry *entry)
{
	static const char *const long_names[] = { "sdaa", "sdzz" };
	size_t listed = 0;

	for (size_t i = 0; i < DISK_NAMES; i++) {
		const char name[] = { 's', 'd', (char)('a' + i), '\0' };
		const struct disk disk = { .name = i < 26 ? name : long_names[i - 26] };

		listed += matches_disk(conf, entry, &disk) && !is_excepted(conf, entry, &disk);
	}
	return listed;
}

/* ---- existing LUNs ---- */

static void exclude_wwid(struct plan *plan, const struct plan_item *item, const char *wwid)
{
	cleanup(freep) char *section = import_map_section(wwid);
	struct fault fault = { 0 };

	if (!section)
		plan_report_item(plan, PLAN_NOT_IMPORTED, item,
				 "this WWID cannot be used in a [map WWID] section");
	else if (plan_set(plan, section, "use", "no", &fault) < 0)
		plan_report_item(plan, PLAN_NOT_IMPORTED, item, "%s", fault.text);
	else
		plan_report_item(plan, PLAN_IMPORTED, item, "[%s] use = no", section);
}

/* Returns the sysfs wwid of each of the @disks. The caller frees the array. */
static struct file_text *read_identities(const struct files *disks)
{
	struct file_text *identities =
		plan_check_alloc(calloc(disks->count + 1, sizeof(*identities)));

	for (size_t i = 0; i < disks->count; i++)
		identities[i] = file_line("%s/device/wwid", disks->names[i]);
	return identities;
}

/* A non-iSCSI LUN gets a map only if it has at least two disks. */
static bool would_be_mapped(const struct files *disks, const struct file_text *identities,
			    size_t own)
{
	if (disk_session(disks->names[own]) != 0)
		return true;
	for (size_t i = 0; *identities[own].text && i < disks->count; i++)
		if (i != own && strcmp(identities[own].text, identities[i].text) == 0)
			return true;
	return false;
}

/*
 * A LUN that has a map is in use and must not be excluded, although `devnode "^sda"` may happen to
 * match one of its paths in this boot. Both checks are needed: the holders cover a disk without
 * @wwid, and @maps covers a disk that is not a path yet.
 */
static bool has_map(const char *maps, const char *disk, const char *wwid)
{
	return disk_is_path(disk) || (wwid && machine_has_map(maps, wwid));
}

/* Only an entry that identifies the LUN or matches all disks removes a map, and only a closed one. */
static bool may_remove_map(const struct plan *plan, const struct conf *conf,
			   const struct conf_entry *entry, const char *wwid)
{
	cleanup(freep) char *word = plan_format(" %s ", wwid);

	if (!plan->closed_maps || !strstr(plan->closed_maps, word))
		return false;
	return strcmp(entry->key, "devnode") == 0 ? count_listed_names(conf, entry) == DISK_NAMES
						  : strcmp(entry->key, "protocol") != 0;
}

/* Excludes the existing LUNs that match @entry. Returns whether there were any. */
static bool exclude_matching_luns(struct plan *plan, const struct conf *conf,
				  const struct conf_entry *entry, const char *root,
				  const struct plan_item *item)
{
	cleanup(freep) char *maps = machine_maps(root);
	cleanup(files_clear) struct files disks = files_find("%s/sys/block/*", root);
	cleanup(freep) struct file_text *identities = read_identities(&disks);
	bool any = false;

	for (size_t i = 0; i < disks.count; i++) {
		const char *path = disks.names[i];
		cleanup(freep) char *wwid = machine_wwid(path);
		const struct file_text vendor = disk_inquiry(path, "vendor");
		const struct file_text product = disk_inquiry(path, "model");
		const struct disk disk = { strrchr(path, '/') + 1, wwid ?: "", vendor.text,
					   product.text };

		if ((has_map(maps, path, wwid) && !may_remove_map(plan, conf, entry, disk.wwid)) ||
		    !matches_disk(conf, entry, &disk) || is_excepted(conf, entry, &disk) ||
		    !would_be_mapped(&disks, identities, i))
			continue;
		if (wwid)
			exclude_wwid(plan, item, wwid);
		else
			plan_report_item(plan, PLAN_NOT_IMPORTED, item,
					 "%s has no numeric WWID: add `exclude = %s/%s` to [claim]",
					 disk.name, vendor.text, product.text);
		any = true;
	}
	return any;
}

/* ---- rules ---- */

#define ONLY_EXISTING \
	"only the unused LUNs that match now are excluded; for later LUNs, use exclude in [claim]"

/* Returns the pattern for a device or wwid entry, which the caller frees, or NULL. */
static char *pattern_of(const struct conf *conf, const struct conf_entry *entry)
{
	cleanup(freep) char *pattern = NULL;

	if (!is_device(entry))
		return expression_wwid_pattern(entry);
	pattern = expression_device_pattern(get_sibling(conf, entry, "vendor"),
					    get_sibling(conf, entry, product_key(entry)));
	/* A colon in the vendor would be taken for the end of a transport. */
	if (pattern && pattern[strcspn(pattern, ":/")] == ':')
		return plan_format("*:%s", pattern);
	return take(pattern);
}

static bool add_pattern(struct plan *plan, const struct conf *conf, const struct conf_entry *entry,
			const char *option)
{
	cleanup(freep) char *pattern = pattern_of(conf, entry);
	cleanup(freep) struct plan_item *item = entry->file ? conf_describe(entry) : NULL;

	/* The last three places are for the protocols. */
	if (!pattern ||
	    (plan_count(plan, "claim", option) >= PATTERN_LIST_MAX - 3 &&
	     !plan_has(plan, "claim", option, pattern)) ||
	    plan_add(plan, "claim", option, pattern, NULL) < 0)
		return false;
	plan_report_item(plan, PLAN_IMPORTED, item, "[claim] %s = %s", option, pattern);
	return true;
}

/* A rule without all of its exceptions would exclude LUNs that need a map. */
static bool add_rule(struct plan *plan, const struct conf *conf, const struct conf_entry *listed)
{
	for (size_t i = 0; i < conf->count; i++)
		if (is_exception_to(&conf->entries[i], listed) &&
		    !add_pattern(plan, conf, &conf->entries[i], "except"))
			return false;
	return add_pattern(plan, conf, listed, "exclude");
}

/* A `protocol` entry is checked only for iSCSI disks, and a `wwid` entry only for those with a WWID. */
static bool can_select_disk(const struct conf_entry *entry, const char *disk, const char *wwid)
{
	if (strcmp(entry->key, "protocol") == 0)
		return disk_session(disk) != 0;
	return wwid || strcmp(entry->key, "wwid") != 0;
}

/*
 * A blacklisted LUN has a map if the blacklist is newer than the map, or if it only keeps multipathd
 * away from pathd's disks. As a rule, the entry would remove that map.
 */
static bool matches_a_path(const struct plan *plan, const struct conf *conf,
			   const struct conf_entry *entry, const char *root)
{
	const bool protocol = strcmp(entry->key, "protocol") == 0;

	files_each(path, files_find("%s/sys/block/sd*", root)) {
		cleanup(freep) char *wwid = machine_wwid(path);
		const struct file_text vendor = disk_inquiry(path, "vendor");
		const struct file_text product = disk_inquiry(path, "model");
		const struct disk disk = { protocol ? "scsi:iscsi" : strrchr(path, '/') + 1,
					   wwid ?: "", vendor.text, product.text };

		if (!matches_disk(conf, entry, &disk) || is_excepted(conf, entry, &disk))
			continue;
		if (can_select_disk(entry, path, wwid) && disk_is_path(path) &&
		    !may_remove_map(plan, conf, entry, disk.wwid))
			return true;
	}
	return false;
}

/* ---- entries ---- */

#define MATCHES_A_PATH "the entry matches a LUN that has a map, which may be in use; " ONLY_EXISTING

static void import_rule(struct plan *plan, const struct conf *conf, const struct conf_entry *entry,
			const char *root, const struct plan_item *item)
{
	const bool conflict = matches_a_path(plan, conf, entry, root);

	if (!conflict && add_rule(plan, conf, entry)) {
		/* A rule does not affect the maps of a running daemon. */
		if (plan->closed_maps)
			exclude_matching_luns(plan, conf, entry, root, NULL);
		return;
	}
	plan->waits_for_close |= conflict;
	exclude_matching_luns(plan, conf, entry, root, item);
	plan_report_item(
		plan, PLAN_NOT_IMPORTED, item, "%s",
		conflict ? MATCHES_A_PATH
			 : "the entry or its exceptions do not fit in pathd.conf; " ONLY_EXISTING);
}

/* Whole WWIDs get sections, because their number has no limit. */
static void import_wwid(struct plan *plan, const struct conf *conf, const struct conf_entry *entry,
			const char *root, const struct plan_item *item)
{
	const size_t length = strlen(entry->value);

	if (strpbrk(entry->value, REGEX_CHARS) || (length != WWID_SHORT && length != WWID_LONG))
		import_rule(plan, conf, entry, root, item);
	else if (import_wwid_is_ignored(entry->value))
		plan_report_item(plan, PLAN_NOT_IMPORTED, item, IGNORED_WWID);
	else if (is_excepted(conf, entry, &(struct disk){ .wwid = entry->value }))
		plan_report_item(plan, PLAN_NOT_NEEDED, item, "overridden by blacklist_exceptions");
	else
		exclude_wwid(plan, item, entry->value);
}

static void import_protocol(struct plan *plan, const struct conf *conf,
			    const struct conf_entry *entry, const char *root,
			    const struct plan_item *item)
{
	static const struct {
		const char *protocol;
		const char *exclude; /* NULL: pathd has no fixed name for the transport */
	} rows[] = {
		{ "scsi:iscsi", "iscsi:*/*" }, { "scsi:fcp", "fc:*/*" }, { "scsi:sas", "sas:*/*" },
		{ "scsi:srp", NULL },          { "scsi:unspec", NULL },
	};
	bool any = false;

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		const struct disk disk = { .name = rows[i].protocol };

		if (!matches_disk(conf, entry, &disk) || is_excepted(conf, entry, &disk))
			continue;
		any = true;
		if (i == 0 && matches_a_path(plan, conf, entry, root))
			plan_report_item(plan, PLAN_NOT_IMPORTED, item,
					 "the entry matches iSCSI LUNs that have maps");
		else if (rows[i].exclude &&
			 plan_add(plan, "claim", "exclude", rows[i].exclude, NULL) == 0)
			plan_report_item(plan, PLAN_IMPORTED, item, "[claim] exclude = %s",
					 rows[i].exclude);
		else
			plan_report_item(plan, PLAN_NOT_IMPORTED, item, OTHER_TRANSPORTS);
	}
	if (!any)
		plan_report_item(plan, PLAN_NOT_NEEDED, item,
				 "matches no protocol for which pathd creates maps");
}

/* Device names change between boots, so only an entry for all SCSI disks can become a rule. */
static void import_devnode(struct plan *plan, const struct conf *conf,
			   const struct conf_entry *entry, const char *root,
			   const struct plan_item *item)
{
	const size_t listed = count_listed_names(conf, entry);
	const bool conflict = listed == DISK_NAMES && matches_a_path(plan, conf, entry, root);

	plan->waits_for_close |= conflict;
	if (listed == DISK_NAMES && !conflict) {
		plan_set(plan, "claim", "transports", "none", NULL);
		plan_report_item(plan, PLAN_IMPORTED, item, "[claim] transports = none");
		if (plan->closed_maps) /* that option takes effect only at a restart */
			exclude_matching_luns(plan, conf, entry, root, NULL);
	} else if (exclude_matching_luns(plan, conf, entry, root, item) || listed > 0) {
		plan_report_item(plan, PLAN_NOT_IMPORTED, item,
				 "pathd does not select disks by name; " ONLY_EXISTING);
	} else {
		plan_report_item(plan, PLAN_NOT_NEEDED, item, "matches no SCSI disk");
	}
}

static void import_entry(struct plan *plan, const struct conf *conf, const struct conf_entry *entry,
			 const char *root, const struct plan_item *item)
{
	if (is_device(entry))
		import_rule(plan, conf, entry, root, item);
	else if (strcmp(entry->key, "wwid") == 0)
		import_wwid(plan, conf, entry, root, item);
	else if (strcmp(entry->key, "devnode") == 0)
		import_devnode(plan, conf, entry, root, item);
	else
		import_protocol(plan, conf, entry, root, item);
}

/*
 * Reports an invalid regular expression, for which the intended disks are unknown. Returns true if
 * it did.
 */
static bool report_invalid_regex(struct plan *plan, const struct conf_entry *entry,
				 const struct plan_item *item)
{
	char reason[100];
	regex_t regex;
	const int code = expression_compile(entry, &regex);

	if (code == 0) {
		regfree(&regex);
		return false;
	}
	regerror(code, &regex, reason, sizeof(reason));
	plan_report_item(
		plan, PLAN_NOT_IMPORTED, item,
		"invalid regular expression (%s), applied to no disk; fix it and import again",
		reason);
	return true;
}

static bool is_known(const struct conf_entry *entry)
{
	if (strcmp(entry->key, "product_blacklist") == 0)
		return conf_is_in(entry, "devices") && is_device(entry);
	return conf_is_one_of(entry->key,
			      is_device(entry) ? "vendor product" : "wwid devnode protocol");
}

static void import_line(struct plan *plan, const struct conf *conf, const struct conf_entry *entry,
			const char *root)
{
	cleanup(freep) struct plan_item *item = conf_describe(entry);

	if (strcmp(entry->key, "property") == 0)
		plan_report_item(plan, entry->file ? PLAN_NOT_IMPORTED : PLAN_CHANGED, item,
				 "pathd does not select disks by udev properties");
	else if (!is_known(entry))
		plan_report_item(plan, PLAN_NOT_IMPORTED, item, "pathd does not know this keyword");
	else if (!report_invalid_regex(plan, entry, item) && !conf_is_in(entry, EXCEPTIONS))
		import_entry(plan, conf, entry, root, entry->file ? item : NULL);
}

void import_blacklist(struct plan *plan, const struct conf *conf, const char *root)
{
	for (size_t i = 0; i < conf->count; i++)
		if (conf_is_blacklist(&conf->entries[i]) ||
		    strcmp(conf->entries[i].key, "product_blacklist") == 0)
			import_line(plan, conf, &conf->entries[i], root);
	for (size_t i = 0; i < conf->count; i++) {
		cleanup(freep) struct plan_item *item = conf_describe(&conf->entries[i]);

		if (conf_is_in(&conf->entries[i], EXCEPTIONS) && conf->entries[i].file &&
		    !plan_mentions(plan, item->what))
			plan_report_item(plan, PLAN_IMPORTED, item,
					 "applied as an exception to the blacklist entries with the "
					 "same keyword");
	}
}
