/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Imports the blacklist and blacklist_exceptions sections. An exception overrides blacklist entries
 * of the same kind, and both are regular expressions. If pathd.conf cannot express an entry as a
 * rule, the LUNs that currently match it are excluded individually.
 */
#include "blacklist.h"

#include <regex.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/cleanup.h"

#include "machine.h"
#include "map-options.h"
#include "multipath-conf.h"
#include "plan.h"

#define REGEX_CHARS "!^$.[]*+?(){}|\\" /* regular expression metacharacters */
#define EXCEPTIONS "blacklist_exceptions"
#define OTHER_TRANSPORTS                                                                   \
	"add `exclude = TRANSPORT:*/*` to [claim], with the transport name from `pathctl " \
	"session list`"

/** The attributes of a disk that entries are matched against. */
struct disk {
	const char *name; /* device name, or protocol */
	const char *wwid;
	const char *vendor;
	const char *product;
};

/* ---- matching entries to disks ---- */

/*
 * Returns the result of regcomp(). A lone "*" matches everything, as in Red Hat's multipath-tools.
 */
static int compile(const struct conf_entry *entry, regex_t *out)
{
	const char *text = entry->value + (entry->value[0] == '!');

	return regcomp(out, strcmp(entry->value, "*") == 0 ? ".*" : text, REG_EXTENDED | REG_NOSUB);
}

/* A NULL @entry matches everything. An invalid regular expression matches nothing. */
static bool regex_matches(const struct conf_entry *entry, const char *text)
{
	regex_t regex;
	bool found;

	if (!entry)
		return true;
	if (compile(entry, &regex) != 0)
		return false;
	found = regexec(&regex, text, 0, NULL, 0) == 0;
	regfree(&regex);
	return found != (entry->value[0] == '!');
}

static bool is_device(const struct conf_entry *entry)
{
	return entry->block != 0;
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
		return regex_matches(get_sibling(conf, entry, "vendor"), disk->vendor) &&
		       regex_matches(get_sibling(conf, entry, "product"), disk->product);
	return regex_matches(entry, strcmp(entry->key, "wwid") == 0 ? disk->wwid : disk->name);
}

static bool is_exception_to(const struct conf_entry *entry, const struct conf_entry *listed)
{
	return strcmp(entry->section, EXCEPTIONS) == 0 && is_device(entry) == is_device(listed) &&
	       (is_device(entry) || strcmp(entry->key, listed->key) == 0);
}

/* With @disk NULL, returns whether there is any exception of the same kind as @listed. */
static bool is_excepted(const struct conf *conf, const struct conf_entry *listed,
			const struct disk *disk)
{
	for (size_t i = 0; i < conf->count; i++)
		if (is_exception_to(&conf->entries[i], listed) &&
		    (!disk || matches_disk(conf, &conf->entries[i], disk)))
			return true;
	return false;
}

/* ---- existing LUNs ---- */

static void exclude_wwid(struct plan *plan, const char *what, const char *wwid)
{
	cleanup(freep) char *section = import_map_section(wwid);
	struct fault fault = { 0 };

	if (!section)
		plan_report(plan, PLAN_NOT_IMPORTED, what,
			    "this WWID cannot be used in a [map WWID] section");
	else if (plan_set(plan, section, "use", "no", &fault) < 0)
		plan_report(plan, PLAN_NOT_IMPORTED, what, "%s", fault.text);
	else
		plan_report(plan, PLAN_IMPORTED, what, "[%s] use = no", section);
}

/*
 * Converts the sysfs wwid @identity to the format of multipath-tools. Returns NULL unless it is an
 * NAA or EUI-64 identifier.
 */
static char *format_wwid(const char *identity)
{
	if (strncmp(identity, "naa.", 4) != 0 && strncmp(identity, "eui.", 4) != 0)
		return NULL;
	return plan_format("%c%s", identity[0] == 'n' ? '3' : '2', identity + 4);
}

static char *read_inquiry(const char *disk, const char *field)
{
	char *text = machine_line("%s/device/%s", disk, field);

	for (size_t length = strlen(text); length > 0 && text[length - 1] == ' '; length--)
		text[length - 1] = '\0';
	return text;
}

/* Returns the sysfs wwid of each of @disks, in order, with "" for a disk that has none. */
static char **read_identities(const glob_t *disks)
{
	char **identities = plan_check_alloc(calloc(disks->gl_pathc + 1, sizeof(*identities)));

	for (size_t i = 0; i < disks->gl_pathc; i++)
		identities[i] = machine_line("%s/device/wwid", disks->gl_pathv[i]);
	return identities;
}

static void free_identities(char **identities)
{
	for (size_t i = 0; identities[i]; i++)
		free(identities[i]);
	free(identities);
}

/* A non-iSCSI LUN gets a map only if it has at least two disks. */
static bool would_be_mapped(const char *disk, char *const *identities, size_t own)
{
	if (machine_is_iscsi(disk))
		return true;
	for (size_t i = 0; identities[own][0] && identities[i]; i++)
		if (i != own && strcmp(identities[own], identities[i]) == 0)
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
	return machine_is_path(disk) || (wwid && machine_has_map(maps, wwid));
}

/* Excludes the existing LUNs that match @entry. Returns whether there were any. */
static bool exclude_matching_luns(struct plan *plan, const struct conf *conf,
				  const struct conf_entry *entry, const char *root,
				  const char *what)
{
	cleanup(freep) char *maps = machine_maps(root);
	glob_t disks = machine_find("%s/sys/block/*", root);
	char **identities = read_identities(&disks);
	bool any = false;

	for (size_t i = 0; i < disks.gl_pathc; i++) {
		const char *path = disks.gl_pathv[i];
		cleanup(freep) char *wwid = format_wwid(identities[i]);
		cleanup(freep) char *vendor = read_inquiry(path, "vendor");
		cleanup(freep) char *product = read_inquiry(path, "model");
		const struct disk disk = { strrchr(path, '/') + 1, wwid ?: "", vendor, product };

		if (has_map(maps, path, wwid) || !matches_disk(conf, entry, &disk) ||
		    is_excepted(conf, entry, &disk) || !would_be_mapped(path, identities, i))
			continue;
		if (wwid)
			exclude_wwid(plan, what, wwid);
		else
			plan_report(plan, PLAN_NOT_IMPORTED, what,
				    "%s has no numeric WWID: add `exclude = %s/%s` to [claim]",
				    disk.name, vendor, product);
		any = true;
	}
	free_identities(identities);
	globfree(&disks);
	return any;
}

/* ---- entries ---- */

static void import_wwid(struct plan *plan, const struct conf *conf, const struct conf_entry *entry,
			const char *root, const char *what)
{
	exclude_matching_luns(plan, conf, entry, root, what);
	if (entry->value[strcspn(entry->value, REGEX_CHARS)])
		plan_report(plan, PLAN_NOT_IMPORTED, what,
			    "WWID patterns are not supported: set use = no in [map WWID] for "
			    "each future LUN, or use exclude in [claim]");
	else if (is_excepted(conf, entry, &(struct disk){ .wwid = entry->value }))
		plan_report(plan, PLAN_NOT_NEEDED, what, "overridden by blacklist_exceptions");
	else
		exclude_wwid(plan, what, entry->value);
}

/* Nothing overrides an exclude rule, so importing "all except these" as one would leave no maps. */
static void import_device(struct plan *plan, const struct conf *conf,
			  const struct conf_entry *entry, const char *root, const char *what)
{
	cleanup(freep) char *pattern = import_device_pattern(get_sibling(conf, entry, "vendor"),
							     get_sibling(conf, entry, "product"));
	struct fault fault = { 0 };

	if (!pattern || is_excepted(conf, entry, NULL)) {
		exclude_matching_luns(plan, conf, entry, root, what);
		plan_report(plan, PLAN_NOT_IMPORTED, what,
			    "to cover future LUNs, add it as VENDOR/PRODUCT to exclude in "
			    "[claim], or add its exceptions to include");
	} else if (plan_add(plan, "claim", "exclude", pattern, &fault) < 0) {
		plan_report(plan, PLAN_NOT_IMPORTED, what, "%s", fault.text);
	} else {
		plan_report(plan, PLAN_IMPORTED, what, "[claim] exclude = %s", pattern);
	}
}

static void import_protocol(struct plan *plan, const struct conf *conf,
			    const struct conf_entry *entry, const char *what)
{
	static const struct {
		const char *protocol;
		const char *exclude; /* NULL: see ->why */
		const char *why;
	} rows[] = {
		{ "scsi:iscsi", NULL,
		  "this would exclude all iSCSI LUNs; to disable all maps, set transports = "
		  "none in [claim]" },
		{ "scsi:fcp", "fc:*/*", NULL },
		{ "scsi:sas", "sas:*/*", NULL },
		{ "scsi:srp", NULL, OTHER_TRANSPORTS },
		{ "scsi:unspec", NULL, OTHER_TRANSPORTS },
	};
	bool any = false;

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		const struct disk disk = { .name = rows[i].protocol };

		if (!matches_disk(conf, entry, &disk) || is_excepted(conf, entry, &disk))
			continue;
		any = true;
		if (rows[i].exclude &&
		    plan_add(plan, "claim", "exclude", rows[i].exclude, NULL) == 0)
			plan_report(plan, PLAN_IMPORTED, what, "[claim] exclude = %s",
				    rows[i].exclude);
		else
			plan_report(plan, PLAN_NOT_IMPORTED, what, "%s",
				    rows[i].why ?: OTHER_TRANSPORTS);
	}
	if (!any)
		plan_report(plan, PLAN_NOT_NEEDED, what,
			    "matches no protocol for which pathd creates maps");
}

/* Device names change between boots, so exclude the LUNs that currently have a matching name. */
static void import_devnode(struct plan *plan, const struct conf *conf,
			   const struct conf_entry *entry, const char *root, const char *what)
{
	if (!exclude_matching_luns(plan, conf, entry, root, what))
		plan_report(plan, PLAN_NOT_NEEDED, what,
			    "matches no disk for which pathd would create a map");
}

static void import_entry(struct plan *plan, const struct conf *conf, const struct conf_entry *entry,
			 const char *root, const char *what)
{
	if (is_device(entry)) {
		if (strcmp(entry->key, "vendor") == 0 ||
		    (strcmp(entry->key, "product") == 0 && !get_sibling(conf, entry, "vendor")))
			import_device(plan, conf, entry, root, what);
	} else if (strcmp(entry->key, "wwid") == 0) {
		import_wwid(plan, conf, entry, root, what);
	} else if (strcmp(entry->key, "devnode") == 0) {
		import_devnode(plan, conf, entry, root, what);
	} else if (strcmp(entry->key, "protocol") == 0) {
		import_protocol(plan, conf, entry, what);
	} else if (strcmp(entry->key, "property") == 0) {
		plan_report(plan, PLAN_NOT_NEEDED, what,
			    "pathd does not select disks by udev properties");
	} else {
		plan_report(plan, PLAN_NOT_NEEDED, what,
			    "not a valid multipath-tools keyword either");
	}
}

/*
 * Reports an invalid regular expression, for which the intended disks are unknown. Returns true if
 * it did.
 */
static bool report_invalid_regex(struct plan *plan, const struct conf_entry *entry,
				 const char *what)
{
	static const char *const keys[] = { "devnode", "wwid", "vendor", "product", "protocol" };
	size_t key = 0;
	char reason[100];
	regex_t regex;
	int code;

	while (key < ARRAY_SIZE(keys) && strcmp(keys[key], entry->key) != 0)
		key++;
	if (key == ARRAY_SIZE(keys))
		return false;
	code = compile(entry, &regex);
	if (code == 0) {
		regfree(&regex);
		return false;
	}
	regerror(code, &regex, reason, sizeof(reason));
	plan_report(plan, PLAN_NOT_IMPORTED, what,
		    "invalid regular expression (%s), applied to no disk; fix it and import again",
		    reason);
	return true;
}

void import_blacklist(struct plan *plan, const struct conf *conf, const char *root)
{
	for (size_t i = 0; i < conf->count; i++) {
		const struct conf_entry *entry = &conf->entries[i];
		cleanup(freep) char *what = plan_format("%s: %s %s (%s:%u)", entry->section,
							entry->key, entry->value, entry->file,
							entry->line);
		const bool listed = strcmp(entry->section, "blacklist") == 0;

		if ((!listed && strcmp(entry->section, EXCEPTIONS) != 0) ||
		    report_invalid_regex(plan, entry, what))
			continue;
		if (listed)
			import_entry(plan, conf, entry, root, what);
		else if (strcmp(entry->key, "wwid") != 0)
			plan_report(plan, PLAN_NOT_NEEDED, what,
				    "pathd creates a map for every LUN that is not excluded");
	}
}
