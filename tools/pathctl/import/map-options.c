/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "map-options.h"

#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/cleanup.h"

#include "multipath-conf.h"
#include "plan.h"

#define POLLING_S 5 /* multipath-tools' default */
#define NO_PATH_MAX_MS 86400000
#define VENDOR_MAX_BYTES 31 /* maximum pattern length in bytes */
#define PRODUCT_MAX_BYTES 63
#define WWID_MAX_BYTES 190 /* the space for it in a line of pathd.conf */

/** A section or block of multipath.conf, and its destination section in pathd.conf. */
struct scope {
	struct plan *plan;
	const struct conf *conf;
	const char *from;
	unsigned int block;
	const char *section;
	bool single;
};

/*
 * In multipath.conf, overrides takes precedence over devices, but in pathd.conf [device] takes
 * precedence over [map]. Therefore skip device options that are overridden.
 */
static const struct conf_entry *get(const struct scope *scope, const char *key)
{
	if (strcmp(scope->from, "devices") == 0 && conf_get(scope->conf, "overrides", 0, key))
		return NULL;
	return conf_get(scope->conf, scope->from, scope->block, key);
}

static void report(const struct scope *scope, enum plan_outcome outcome,
		   const struct conf_entry *entry, const char *how)
{
	cleanup(freep) char *what = plan_format("%s %s (%s:%u)", entry->key, entry->value,
						entry->file, entry->line);

	plan_report(scope->plan, outcome, what, "%s", how);
}

static void set(const struct scope *scope, const struct conf_entry *entry, const char *option,
		const char *value)
{
	struct fault fault = { 0 };
	cleanup(freep) char *how = plan_format("[%s] %s = %s", scope->section, option, value);

	if (plan_set(scope->plan, scope->section, option, value, &fault) < 0) {
		report(scope, fault.code == -EEXIST ? PLAN_NOT_NEEDED : PLAN_NOT_IMPORTED, entry,
		       fault.text);
		return;
	}
	report(scope, PLAN_IMPORTED, entry, how);
}

/*
 * Translates the first word of a value such as "round-robin 0". Returns NULL if it is not in
 * @words.
 */
static const char *lookup_name(const char *const words[][2], size_t count, const char *value)
{
	const size_t length = strcspn(value, " ");

	for (size_t i = 0; i < count; i++)
		if (strlen(words[i][0]) == length && strncmp(words[i][0], value, length) == 0)
			return words[i][1];
	return NULL;
}

/* ---- settings that depend on several options ---- */

static void import_policy(const struct scope *scope)
{
	static const char *const selectors[][2] = {
		{ "round-robin", "round-robin" },
		{ "queue-length", "least-queue-depth" },
		{ "service-time", "least-blocks" },
		{ "historical-service-time", "least-blocks" },
	};
	const struct conf_entry *grouping = get(scope, "path_grouping_policy");
	const struct conf_entry *selector = get(scope, "path_selector");
	const char *policy =
		selector ? lookup_name(selectors, ARRAY_SIZE(selectors), selector->value) : NULL;

	if (grouping && strcmp(grouping->value, "failover") == 0) {
		set(scope, grouping, "policy", "failover");
		if (selector)
			report(scope, PLAN_NOT_NEEDED, selector,
			       "failover uses one path at a time");
		return;
	}
	if (policy)
		set(scope, selector, "policy", policy);
	else if (selector)
		report(scope, PLAN_NOT_IMPORTED, selector, "pathd has no equivalent policy");
	if (grouping && strcmp(grouping->value, "multibus") == 0 && !policy)
		set(scope, grouping, "policy", "round-robin");
	else if (grouping)
		report(scope, PLAN_NOT_NEEDED, grouping,
		       "all policies use the paths with the best ALUA state");
}

static uint64_t polling_s(const struct scope *scope)
{
	const struct conf_entry *entry = conf_get(scope->conf, "defaults", 0, "polling_interval");
	const uint64_t seconds = entry ? strtoull(entry->value, NULL, 10) : 0;

	return seconds > 0 && seconds < NO_PATH_MAX_MS / 1000 ? seconds : POLLING_S;
}

static void import_no_path(const struct scope *scope)
{
	const struct conf_entry *retry = get(scope, "no_path_retry");
	const struct conf_entry *features = get(scope, "features");
	const char *value = retry ? retry->value : "";
	char *end;
	const uint64_t count = strtoull(value, &end, 10);
	char timeout[32];

	if (features && !retry && strstr(features->value, "queue_if_no_path"))
		set(scope, features, "no-path", "queue");
	else if (features)
		report(scope, PLAN_NOT_NEEDED, features,
		       "pathd sets the table features automatically");
	if (!retry)
		return;
	if (strcmp(value, "queue") == 0 || strcmp(value, "fail") == 0) {
		set(scope, retry, "no-path", value);
	} else if (*end || !*value || count > NO_PATH_MAX_MS / 1000 / polling_s(scope)) {
		report(scope, PLAN_NOT_IMPORTED, retry,
		       "must be fail, queue, or a retry count that amounts to at most one day");
	} else if (count == 0) {
		set(scope, retry, "no-path", "fail");
	} else {
		snprintf(timeout, sizeof(timeout), "%" PRIu64, count * polling_s(scope) * 1000);
		set(scope, retry, "no-path", "timeout");
		set(scope, retry, "no-path-timeout", timeout);
	}
}

static void import_failback(const struct scope *scope)
{
	const struct conf_entry *entry = get(scope, "failback");

	if (!entry)
		return;
	if (strcmp(entry->value, "immediate") == 0 || strcmp(entry->value, "manual") == 0) {
		set(scope, entry, "failback", entry->value);
		return;
	}
	set(scope, entry, "failback", "immediate");
	report(scope, PLAN_NOT_IMPORTED, entry,
	       "pathd supports only immediate and manual; using immediate");
}

/* ---- independent options ---- */

static void import_checker(const struct scope *scope)
{
	static const char *const checkers[][2] = {
		{ "tur", "tur" },
		{ "directio", "read" },
		{ "readsector0", "read" },
	};
	const struct conf_entry *entry = get(scope, "path_checker");
	const char *checker = entry ? lookup_name(checkers, ARRAY_SIZE(checkers), entry->value)
				    : NULL;

	if (checker)
		set(scope, entry, "verify-with", checker);
	else if (entry)
		report(scope, PLAN_NOT_NEEDED, entry, "pathd detects the array type automatically");
}

static void import_polling(const struct scope *scope)
{
	const struct conf_entry *entry = get(scope, "polling_interval");
	char interval[32];

	if (!entry)
		return;
	snprintf(interval, sizeof(interval), "%" PRIu64, polling_s(scope) * 1000);
	if (polling_s(scope) == POLLING_S || polling_s(scope) > 3600)
		report(scope, PLAN_NOT_NEEDED, entry,
		       "pathd detects path failures without polling");
	else
		set(scope, entry, "verify-interval", interval);
}

static const struct {
	const char *key;
	enum plan_outcome outcome;
	const char *why;
} other_options[] = {
	{ "prio", PLAN_NOT_NEEDED, "pathd reads the path priorities from the LUN" },
	{ "prio_callout", PLAN_NOT_NEEDED, "pathd reads the path priorities from the LUN" },
	{ "prio_args", PLAN_NOT_IMPORTED,
	  "to prefer a path, use `pathctl policy set MAP --preferred PATH`" },
	{ "hardware_handler", PLAN_NOT_NEEDED, "the kernel attaches the handler automatically" },
	{ "retain_attached_hw_handler", PLAN_NOT_NEEDED,
	  "the kernel attaches the handler automatically" },
	{ "dev_loss_tmo", PLAN_NOT_NEEDED, "does not apply to iSCSI" },
	{ "fast_io_fail_tmo", PLAN_NOT_NEEDED, "path-timeout in [session] applies instead" },
	{ "flush_on_last_del", PLAN_NOT_NEEDED,
	  "a map is removed when its last path is logged out" },
	{ "queue_without_daemon", PLAN_NOT_NEEDED,
	  "the kernel keeps queueing I/O while pathd is not running" },
	{ "uid_attribute", PLAN_NOT_IMPORTED,
	  "pathd reads the WWID from the LUN; see `pathctl map show`" },
	{ "getuid_callout", PLAN_NOT_IMPORTED,
	  "pathd reads the WWID from the LUN; see `pathctl map show`" },
	{ "reservation_key", PLAN_NOT_IMPORTED,
	  "pathd derives its keys from the cluster ID and node ID; see [reservation] in "
	  "pathd.conf(5)" },
	{ "vendor", PLAN_IMPORTED, NULL },
	{ "product", PLAN_IMPORTED, NULL },
	{ "revision", PLAN_NOT_IMPORTED, "pathd does not match devices by revision" },
	{ "product_blacklist", PLAN_NOT_IMPORTED, "add it to exclude in [claim]" },
	{ "user_friendly_names", PLAN_IMPORTED, NULL },
	{ "alias_prefix", PLAN_IMPORTED, NULL },
	{ "find_multipaths", PLAN_IMPORTED, NULL },
	{ "bindings_file", PLAN_IMPORTED, NULL },
	{ "wwid", PLAN_IMPORTED, NULL },
	{ "alias", PLAN_IMPORTED, NULL },
};

/* Options that the functions above have already reported. */
static const char *const handled_options[] = {
	"path_grouping_policy", "path_selector",    "no_path_retry", "features", "failback",
	"path_checker",         "polling_interval",
};

#define MARGINAL "use marginal-failures in [map] to avoid paths that fail repeatedly"
#define OWNER "use a udev rule to set the owner and mode of the map"

/* Options that cannot be imported, and are reported only if they are enabled. */
static const char *const switches[][2] = {
	{ "skip_kpartx", "the kpartx udev rules create the partition devices of maps" },
	{ "max_sectors_kb", "use a udev rule to set queue/max_sectors_kb of the disks" },
	{ "uid", OWNER },
	{ "gid", OWNER },
	{ "mode", OWNER },
	{ "delay_watch_checks", MARGINAL },
	{ "delay_wait_checks", MARGINAL },
	{ "san_path_err_threshold", MARGINAL },
	{ "marginal_path_double_failed_time", MARGINAL },
};

static bool is_off(const char *value)
{
	return strcmp(value, "no") == 0 || strcmp(value, "off") == 0 || strcmp(value, "0") == 0;
}

static void report_other_option(const struct scope *scope, const struct conf_entry *entry)
{
	const char *instead = lookup_name(switches, ARRAY_SIZE(switches), entry->key);

	if (instead && !is_off(entry->value)) {
		report(scope, PLAN_NOT_IMPORTED, entry, instead);
		return;
	}
	for (size_t i = 0; i < ARRAY_SIZE(other_options); i++)
		if (strcmp(other_options[i].key, entry->key) == 0) {
			if (other_options[i].why)
				report(scope, other_options[i].outcome, entry,
				       other_options[i].why);
			return;
		}
	for (size_t i = 0; i < ARRAY_SIZE(handled_options); i++)
		if (strcmp(handled_options[i], entry->key) == 0) {
			if (scope->single && i >= 5)
				report(scope, PLAN_NOT_IMPORTED, entry,
				       "pathd supports this setting only globally, not per map");
			return;
		}
	report(scope, PLAN_NOT_NEEDED, entry, "pathd has no equivalent option");
}

void import_map_options(struct plan *plan, const struct conf *conf, const char *from,
			unsigned int block, const char *section, bool single)
{
	const struct scope scope = { plan, conf, from, block, section, single };

	import_policy(&scope);
	import_no_path(&scope);
	import_failback(&scope);
	if (!single) {
		import_checker(&scope);
		import_polling(&scope);
	}
	for (size_t i = 0; i < conf->count; i++)
		if (conf->entries[i].block == block &&
		    strcmp(conf->entries[i].section, from) == 0 &&
		    get(&scope, conf->entries[i].key) == &conf->entries[i])
			report_other_option(&scope, &conf->entries[i]);
}

/*
 * Converts an unanchored regular expression to a wildcard pattern for the whole string. Returns
 * NULL if that is not possible.
 */
static char *translate_pattern(const char *text)
{
	const bool begins = *text == '^';
	char *pattern, *to;

	if (*text == '!') /* a negated expression */
		return NULL;
	pattern = plan_format("%s%s*", begins ? "" : "*", text + begins);
	to = pattern + !begins;
	for (text += begins; *text; text++) {
		const bool any = text[0] == '.' && text[1] == '*';

		if (text[0] == '$' && text[1] == '\0') {
			*to = '\0';
			return pattern;
		}
		if (!any && strchr("[](){}+*?|^$\\/:\"", *text)) {
			free(pattern);
			return NULL;
		}
		text += any;
		*to++ = any ? '*' : *text == '.' ? '?' : *text;
	}
	if (to == pattern || to[-1] != '*')
		*to++ = '*';
	*to = '\0';
	return pattern;
}

char *import_device_pattern(const struct conf_entry *vendor, const struct conf_entry *product)
{
	cleanup(freep) char *one = translate_pattern(vendor ? vendor->value : "");
	cleanup(freep) char *other = translate_pattern(product ? product->value : "");

	if (!one || !other || strlen(one) > VENDOR_MAX_BYTES || strlen(other) > PRODUCT_MAX_BYTES)
		return NULL;
	return plan_format("%s/%s", one, other);
}

/* pathd writes hexadecimal WWIDs in lower case, but multipath.conf may have them in upper case. */
char *import_map_section(const char *wwid)
{
	const bool number = (*wwid == '2' || *wwid == '3') &&
			    !wwid[strspn(wwid, "0123456789abcdefABCDEF")];
	char *section;

	if (!*wwid || wwid[strcspn(wwid, " \t\"];")] || strlen(wwid) > WWID_MAX_BYTES)
		return NULL;
	section = plan_format("map %s", wwid);
	for (char *c = section; number && *c; c++)
		*c = (char)tolower((unsigned char)*c);
	return section;
}
