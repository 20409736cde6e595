/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * An exception takes back what the blacklist says by the same kind of entry, and both are regular
 * expressions. What pathd.conf cannot say as a rule is said for the units that are there.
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

#define SIGNS "!^$.[]*+?(){}|\\" /* of regular expressions */
#define EXCEPTIONS "blacklist_exceptions"
#define OTHER_TRANSPORTS "write `exclude = TRANSPORT:*/*` to [claim], as `pathctl session list` names it"

/** What entries are compared with. */
struct disk {
	const char *name; /* or its protocol */
	const char *wwid;
	const char *vendor;
	const char *product;
};

/* ---- which disks an entry is for ---- */

/* Returns as regcomp(). A star alone is all, as Red Hat's reads it. */
static int compile(const struct conf_entry *entry, regex_t *out)
{
	const char *text = entry->value + (entry->value[0] == '!');

	return regcomp(out, strcmp(entry->value, "*") == 0 ? ".*" : text, REG_EXTENDED | REG_NOSUB);
}

/* @entry: NULL finds all; one that is no regular expression finds nothing */
static bool finds(const struct conf_entry *entry, const char *text)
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

static const struct conf_entry *beside(const struct conf *conf, const struct conf_entry *entry,
				       const char *key)
{
	return conf_get(conf, entry->section, entry->block, key);
}

static bool is_for(const struct conf *conf, const struct conf_entry *entry, const struct disk *disk)
{
	if (is_device(entry))
		return finds(beside(conf, entry, "vendor"), disk->vendor) &&
		       finds(beside(conf, entry, "product"), disk->product);
	return finds(entry, strcmp(entry->key, "wwid") == 0 ? disk->wwid : disk->name);
}

static bool is_exception_to(const struct conf_entry *entry, const struct conf_entry *listed)
{
	return strcmp(entry->section, EXCEPTIONS) == 0 && is_device(entry) == is_device(listed) &&
	       (is_device(entry) || strcmp(entry->key, listed->key) == 0);
}

/* @disk: NULL: any */
static bool is_excepted(const struct conf *conf, const struct conf_entry *listed,
			const struct disk *disk)
{
	for (size_t i = 0; i < conf->count; i++)
		if (is_exception_to(&conf->entries[i], listed) &&
		    (!disk || is_for(conf, &conf->entries[i], disk)))
			return true;
	return false;
}

/* ---- the units that are there ---- */

static void leave_out(struct plan *plan, const char *what, const char *wwid)
{
	cleanup(freep) char *section = import_map_section(wwid);
	struct fault fault = { 0 };

	if (!section)
		plan_tell(plan, PLAN_LOST, what, "pathd cannot name such a unit");
	else if (plan_set(plan, section, "use", "no", &fault) < 0)
		plan_tell(plan, PLAN_LOST, what, "%s", fault.text);
	else
		plan_tell(plan, PLAN_TAKEN, what, "[%s] use = no", section);
}

/* The kernel's @identity of a disk as multipath-tools write it; NULL: it is no number. */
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

/* As the kernel writes them, in the order of @disks; "" for a disk that has none. */
static char **read_identities(const glob_t *disks)
{
	char **identities = plan_need(calloc(disks->gl_pathc + 1, sizeof(*identities)));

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

/* Of other transports than iSCSI only a unit with two disks does. */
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
 * One with a map is in use: `devnode "^sda"` may find one of its paths, by the chance of a boot.
 * Only the holders tell of a disk without @wwid, only @maps of one that is no path yet.
 */
static bool has_map(const char *maps, const char *disk, const char *wwid)
{
	return machine_is_path(disk) || (wwid && machine_has_map(maps, wwid));
}

/* Returns whether there was one. */
static bool leave_units_out(struct plan *plan, const struct conf *conf, const struct conf_entry *entry,
			    const char *root, const char *what)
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

		if (has_map(maps, path, wwid) || !is_for(conf, entry, &disk) ||
		    is_excepted(conf, entry, &disk) || !would_be_mapped(path, identities, i))
			continue;
		if (wwid)
			leave_out(plan, what, wwid);
		else
			plan_tell(plan, PLAN_LOST, what,
				  "%s has no number for an identity: write `exclude = %s/%s` to [claim]",
				  disk.name, vendor, product);
		any = true;
	}
	free_identities(identities);
	globfree(&disks);
	return any;
}

/* ---- entries ---- */

static void take_wwid(struct plan *plan, const struct conf *conf, const struct conf_entry *entry,
		      const char *root, const char *what)
{
	leave_units_out(plan, conf, entry, root, what);
	if (entry->value[strcspn(entry->value, SIGNS)])
		plan_tell(plan, PLAN_LOST, what,
			  "pathd takes single identities: [map WWID] use = no for each that comes, or "
			  "exclude in [claim]");
	else if (is_excepted(conf, entry, &(struct disk){ .wwid = entry->value }))
		plan_tell(plan, PLAN_NOT_NEEDED, what, "an exception takes it back");
	else
		leave_out(plan, what, entry->value);
}

/* Nothing takes an exclude back: "all but these" would leave no map. */
static void take_device(struct plan *plan, const struct conf *conf, const struct conf_entry *entry,
			const char *root, const char *what)
{
	cleanup(freep) char *pattern =
		import_device_pattern(beside(conf, entry, "vendor"), beside(conf, entry, "product"));
	struct fault fault = { 0 };

	if (!pattern || is_excepted(conf, entry, NULL)) {
		leave_units_out(plan, conf, entry, root, what);
		plan_tell(plan, PLAN_LOST, what,
			  "for units that come: write it to exclude of [claim], as VENDOR/PRODUCT, or "
			  "its exceptions to include");
	} else if (plan_add(plan, "claim", "exclude", pattern, &fault) < 0) {
		plan_tell(plan, PLAN_LOST, what, "%s", fault.text);
	} else {
		plan_tell(plan, PLAN_TAKEN, what, "[claim] exclude = %s", pattern);
	}
}

static void take_protocol(struct plan *plan, const struct conf *conf, const struct conf_entry *entry,
			  const char *what)
{
	static const struct {
		const char *protocol;
		const char *exclude; /* NULL: see @why */
		const char *why;
	} rows[] = {
		{ "scsi:iscsi", NULL, "pathd is for iSCSI: transports = none in [claim] ends all maps" },
		{ "scsi:fcp", "fc:*/*", NULL },
		{ "scsi:sas", "sas:*/*", NULL },
		{ "scsi:srp", NULL, OTHER_TRANSPORTS },
		{ "scsi:unspec", NULL, OTHER_TRANSPORTS },
	};
	bool any = false;

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		const struct disk disk = { .name = rows[i].protocol };

		if (!is_for(conf, entry, &disk) || is_excepted(conf, entry, &disk))
			continue;
		any = true;
		if (rows[i].exclude && plan_add(plan, "claim", "exclude", rows[i].exclude, NULL) == 0)
			plan_tell(plan, PLAN_TAKEN, what, "[claim] exclude = %s", rows[i].exclude);
		else
			plan_tell(plan, PLAN_LOST, what, "%s", rows[i].why ?: OTHER_TRANSPORTS);
	}
	if (!any)
		plan_tell(plan, PLAN_NOT_NEEDED, what, "it leaves out nothing that pathd makes maps of");
}

/* The name of a disk changes with each boot: what counts is which unit has it now. */
static void take_name(struct plan *plan, const struct conf *conf, const struct conf_entry *entry,
		      const char *root, const char *what)
{
	if (!leave_units_out(plan, conf, entry, root, what))
		plan_tell(plan, PLAN_NOT_NEEDED, what, "no disk that would get a map is left alone for its name");
}

static void take_entry(struct plan *plan, const struct conf *conf, const struct conf_entry *entry,
		       const char *root, const char *what)
{
	if (is_device(entry)) {
		if (strcmp(entry->key, "vendor") == 0 ||
		    (strcmp(entry->key, "product") == 0 && !beside(conf, entry, "vendor")))
			take_device(plan, conf, entry, root, what);
	} else if (strcmp(entry->key, "wwid") == 0) {
		take_wwid(plan, conf, entry, root, what);
	} else if (strcmp(entry->key, "devnode") == 0) {
		take_name(plan, conf, entry, root, what);
	} else if (strcmp(entry->key, "protocol") == 0) {
		take_protocol(plan, conf, entry, what);
	} else if (strcmp(entry->key, "property") == 0) {
		plan_tell(plan, PLAN_NOT_NEEDED, what, "pathd does not ask udev");
	} else {
		plan_tell(plan, PLAN_NOT_NEEDED, what, "multipath-tools do not know it either");
	}
}

/* Nobody can tell which disks were meant. Returns whether it was told. */
static bool tell_mistake(struct plan *plan, const struct conf_entry *entry, const char *what)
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
	plan_tell(plan, PLAN_LOST, what,
		  "is no regular expression (%s), and counts for no disk: mend it, and import again",
		  reason);
	return true;
}

void import_blacklist(struct plan *plan, const struct conf *conf, const char *root)
{
	for (size_t i = 0; i < conf->count; i++) {
		const struct conf_entry *entry = &conf->entries[i];
		cleanup(freep) char *what = plan_format("%s: %s %s (%s:%u)", entry->section, entry->key,
							entry->value, entry->file, entry->line);
		const bool listed = strcmp(entry->section, "blacklist") == 0;

		if ((!listed && strcmp(entry->section, EXCEPTIONS) != 0) ||
		    tell_mistake(plan, entry, what))
			continue;
		if (listed)
			take_entry(plan, conf, entry, root, what);
		else if (strcmp(entry->key, "wwid") != 0)
			plan_tell(plan, PLAN_NOT_NEEDED, what, "what is not left out becomes a map");
	}
}
