/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "map-options.h"

#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/cleanup.h"
#include "config/syntax.h"
#include "base/quantity.h"

#include "pathd/plane.h"

#include "conf-entries.h"
#include "lib/open-iscsi/settings.h"
#include "plan.h"

#define POLLING_S 5 /* multipath-tools' defaults */
#define FAST_IO_FAIL_S 5
#define NO_PATH_MAX_S 86400U /* the limits of pathd.conf(5) */
#define RECOVERY_MAX_S 600
#define FAST_IO_FAIL_MAX_S 599
#define VERIFY_MAX_S 3600
#define VERIFY_TIMEOUT_MAX_S 600
#define FAILBACK_MAX_S 3600
#define TRANSFER_MIN_KIB 16
#define TRANSFER_MAX_KIB 4096
#define RECONNECT_S 6 /* the sum of the defaults of path-timeout and reconnect-max */
#define PREFIX_MAX_BYTES 31
#define WWID_MAX_BYTES 190 /* the space for it in a line of pathd.conf */

/* The entries that an option is derived from. Any of them may be NULL. */
#define SOURCES_MAX 3
#define FROM(...) ((const struct conf_entry *const[SOURCES_MAX]){ __VA_ARGS__ })

/* ---- precedence; see multipath.conf(5) ---- */

static unsigned int rank(const struct scope *scope, const struct conf_entry *entry)
{
	if (entry->block == 0)
		return conf_is_in(entry, "overrides") ? 3 : conf_is_in(entry, "defaults");
	if (conf_is_in(entry, "multipaths"))
		return entry->block == scope->map_block ? 5 : 0;
	if (conf_is_in(entry, "devices"))
		return scope->devices && scope->devices[entry->block] ? 2 : 0;
	return strcmp(conf_value(scope->conf, "overrides", entry->block, "type"), "scsi:iscsi") == 0
		       ? 4
		       : 0;
}

const struct conf_entry *scope_get(const struct scope *scope, const char *key)
{
	const struct conf_entry *found = NULL;
	unsigned int best = 1;

	for (size_t i = 0; i < scope->conf->count; i++) {
		const struct conf_entry *entry = &scope->conf->entries[i];

		if (strcmp(entry->key, key) == 0 && rank(scope, entry) >= best) {
			found = entry;
			best = rank(scope, entry);
		}
	}
	return found;
}

/* ---- writing and reporting ---- */

static void report(const struct scope *scope, enum plan_outcome outcome,
		   const struct conf_entry *entry, const char *how)
{
	cleanup(freep) struct plan_item *item = entry && !scope->quiet ? conf_describe(entry)
								       : NULL;

	plan_report_item(scope->plan, outcome, item, "%s", how);
}

static void force(const struct scope *scope, const struct conf_entry *const *sources,
		  const char *option, const char *value)
{
	cleanup(freep) char *how = plan_format("[%s] %s = %s", scope->section, option, value);
	struct fault fault = { 0 };
	const bool done = plan_set(scope->plan, scope->section, option, value, &fault) == 0;

	for (size_t i = 0; i < SOURCES_MAX; i++)
		report(scope, done ? PLAN_IMPORTED : PLAN_NOT_IMPORTED, sources[i],
		       done ? how : fault.text);
}

/* If not, the section inherits the option, and the administrator can change it in one place. */
static bool is_own(const struct scope *scope, const struct conf_entry *const *sources)
{
	for (size_t i = 0; i < SOURCES_MAX; i++)
		if (sources[i] && (!scope->level || conf_is_in(sources[i], scope->level)))
			return true;
	return false;
}

static void set(const struct scope *scope, const struct conf_entry *const *sources,
		const char *option, const char *value)
{
	if (is_own(scope, sources))
		force(scope, sources, option, value);
}

/* Returns @entry, or reports it and returns NULL if it is neither a number nor one of @words. */
static const struct conf_entry *check_number(const struct scope *scope,
					     const struct conf_entry *entry, const char *words)
{
	const size_t digits = entry ? strspn(entry->value, "0123456789") : 0;

	if (!entry || (digits > 0 && digits < 10 && !entry->value[digits]) ||
	    conf_is_one_of(entry->value, words))
		return entry;
	report(scope, PLAN_NOT_IMPORTED, entry, "the value is not valid");
	return NULL;
}

static uint64_t number_of(const struct conf_entry *entry)
{
	return entry ? strtoull(entry->value, NULL, 10) : 0;
}

static const struct conf_entry *get_interval(const struct scope *scope, const char *key)
{
	return check_number(scope, conf_get(scope->conf, "defaults", 0, key), "");
}

/* ---- time until I/O fails ---- */

/*
 * multipathd sets the recovery_tmo of a session to fast_io_fail_tmo. If that is off or 0, the
 * session keeps its replacement_timeout.
 */
static uint64_t configured_hold_s(const struct scope *scope, const struct conf_entry *fast_io_fail)
{
	const char *replacement = plan_get(scope->plan, NULL, "recovery-timeout");
	uint64_t replacement_s = PLANE_RECOVERY_TIMEOUT_S;

	if (!fast_io_fail)
		return FAST_IO_FAIL_S;
	if (replacement)
		quantity_parse(replacement, (struct quantity_range){ QUANTITY_S, 1, UINT32_MAX },
			       &replacement_s);
	return number_of(fast_io_fail) ?: replacement_s;
}

uint64_t scope_configured_hold_s(const struct scope *scope)
{
	return configured_hold_s(scope,
				 check_number(scope, scope_get(scope, "fast_io_fail_tmo"), "off"));
}

/* Returns the longest time after which iscsid fails a silent connection. */
static uint64_t silence_s(const struct plan *plan)
{
	uint64_t longest_s = SETTING_DEFAULT_SILENCE_S;

	for (size_t i = 0; i < plan->setting_count; i++) {
		uint64_t seconds = 0;

		if (strcmp(plan->settings[i].key, "nop-timeout") == 0)
			quantity_parse(plan->settings[i].value,
				       (struct quantity_range){ QUANTITY_S, 1, UINT32_MAX },
				       &seconds);
		longest_s = MAX_OF(longest_s, seconds);
	}
	return longest_s;
}

/*
 * Under iscsid, a connection fails when its pings time out, even without a carrier. The session then
 * holds I/O for its recovery_tmo, and only then no_path_retry begins to count. pathd can fail the path
 * immediately, so its timeout is the sum of all three.
 */
static void import_no_path(const struct scope *scope)
{
	const struct conf_entry *retry = check_number(scope, scope_get(scope, "no_path_retry"),
						      "fail queue");
	const struct conf_entry *features = scope_get(scope, "features");
	const struct conf_entry *fast_io_fail =
		check_number(scope, scope_get(scope, "fast_io_fail_tmo"), "off");
	const struct conf_entry *polling = get_interval(scope, "polling_interval");
	const uint64_t configured_s = configured_hold_s(scope, fast_io_fail);
	const uint64_t hold_s = scope->has_hold ? scope->hold_s : configured_s;
	const uint64_t detection_s = hold_s == 0 || scope->conf->without_iscsi
					     ? 0
					     : silence_s(scope->plan);
	const uint64_t total_s = detection_s + hold_s +
				 number_of(retry) * (number_of(polling) ?: POLLING_S);
	/* `features "0"` can turn off the queueing that a section of lower precedence turns on. */
	const bool cleared = features && strcmp(features->value, "0") == 0;
	const struct conf_entry *const *sources = FROM(retry
							       ?: cleared ? features
									  : NULL,
						       fast_io_fail);
	const struct quantity_text timeout = quantity_format(MIN_OF(total_s, NO_PATH_MAX_S),
							     QUANTITY_S);

	if (retry ? strcmp(retry->value, "queue") == 0
		  : features && strstr(features->value, "queue_if_no_path")) {
		set(scope, FROM(retry ?: features), "no-path", "queue");
		return;
	}
	if ((hold_s == configured_s && !is_own(scope, sources)) ||
	    (!retry && scope->plan->only_written))
		return;
	force(scope, total_s > 0 ? FROM(NULL) : sources, "no-path",
	      total_s > 0 ? "timeout" : "fail");
	if (total_s > 0)
		force(scope, sources, "no-path-timeout", timeout.text);
	/* pathd must try to reconnect before the map fails its I/O. iscsid retries every 2 s. */
	if (total_s > 0 && total_s < RECONNECT_S)
		plan_set(scope->plan, "session", "reconnect-max", "2s", NULL);
	if (total_s > NO_PATH_MAX_S)
		report(scope, PLAN_NOT_IMPORTED, retry ?: fast_io_fail,
		       "I/O fails after one day, which is pathd's longest timeout");
	if (hold_s != configured_s)
		plan_report(scope->plan, PLAN_IMPORTED, scope->section,
			    "I/O fails after %s without a path, of which %us are the "
			    "recovery_tmo of iSCSI sessions",
			    timeout.text, scope->hold_s);
}

/* ---- timeouts of sessions and Fibre Channel ports ---- */

static void set_seconds(const struct scope *scope, const struct conf_entry *entry,
			const char *option, uint64_t max_s)
{
	const uint64_t seconds = strcmp(entry->value, "infinity") == 0 ? max_s : number_of(entry);
	const struct quantity_text time = quantity_format(MIN_OF(seconds ?: 1, max_s), QUANTITY_S);

	set(scope, FROM(entry), option, strcmp(entry->value, "off") == 0 ? "off" : time.text);
}

static void import_fast_io_fail(const struct scope *scope)
{
	const struct conf_entry *fast_io_fail =
		check_number(scope, scope_get(scope, "fast_io_fail_tmo"), "off");
	const bool is_zero = fast_io_fail && strcmp(fast_io_fail->value, "0") == 0;

	/* The sessions of a map may really use a longer timer, for example that of another LUN. */
	if (scope->has_hold && scope->hold_s > configured_hold_s(scope, fast_io_fail))
		force(scope, FROM(NULL), "fast-io-fail-tmo",
		      quantity_format(MIN_OF(scope->hold_s, (uint32_t)FAST_IO_FAIL_MAX_S),
				      QUANTITY_S)
			      .text);
	else if (is_zero && scope->fibre_channel)
		force(scope, FROM(fast_io_fail), "fast-io-fail-tmo", "1s");
	else if (is_zero) /* see configured_hold_s() */
		set(scope, FROM(fast_io_fail), "fast-io-fail-tmo", "off");
	else if (fast_io_fail)
		set_seconds(scope, fast_io_fail, "fast-io-fail-tmo", FAST_IO_FAIL_MAX_S);
}

/* ---- path selection ---- */

/* Returns false unless @selector is "NAME COUNT ARGUMENT…", and the section can have the option. */
static bool import_selector(const struct scope *scope, const struct conf_entry *selector)
{
	char name[PLANE_SELECTOR_SIZE];
	cleanup(freep) char *value = NULL;
	int length = 0;

	if (!selector || strlen(selector->value) >= sizeof(name) ||
	    sscanf(selector->value, "%47[a-z-] %*u%n", name, &length) < 1 || length == 0 ||
	    selector->value[length + strspn(selector->value + length, " 0123456789")] ||
	    (scope->level && strcmp(scope->level, "multipaths") == 0))
		return false;
	value = plan_format("%s%s", name, selector->value + length);
	force(scope, FROM(selector), "path-selector", value);
	return true;
}

static const char *policy_of(const struct scope *scope, const struct conf_entry *selector)
{
	static const char *const selectors[][2] = {
		{ "round-robin ", "round-robin" },
		{ "queue-length ", "least-queue-depth" },
		{ "service-time ", "least-blocks" },
	};

	for (size_t i = 0; selector && i < ARRAY_SIZE(selectors); i++)
		if (strncmp(selector->value, selectors[i][0], strlen(selectors[i][0])) == 0)
			return selectors[i][1];
	if (!import_selector(scope, selector))
		report(scope, PLAN_NOT_IMPORTED, selector,
		       "pathd cannot set this path selector here; using the policy least-blocks");
	return NULL;
}

static void import_policy(const struct scope *scope)
{
	const struct conf_entry *grouping = scope_get(scope, "path_grouping_policy");
	const struct conf_entry *selector = scope_get(scope, "path_selector");
	const char *policy;

	if (!grouping || conf_is_one_of(grouping->value, "multibus group_by_prio group_by_tpg")) {
		if (!is_own(scope, FROM(grouping, selector)))
			return;
		policy = policy_of(scope, selector);
		force(scope, FROM(grouping, policy ? selector : NULL), "policy",
		      policy ?: "least-blocks");
		return;
	}
	if (strcmp(grouping->value, "failover") == 0) {
		set(scope, FROM(grouping), "policy", "failover");
	} else if (is_own(scope, FROM(grouping))) {
		force(scope, FROM(NULL), "policy", "failover");
		report(scope, PLAN_NOT_IMPORTED, grouping,
		       "pathd groups paths only by ALUA state; using policy = failover, so that "
		       "I/O stays on one controller");
	}
	if (selector && selector->file)
		report(scope, PLAN_NOT_NEEDED, selector,
		       "has no effect on maps that use one path at a time");
}

/* A section that fails back immediately must then cancel the delay, which it could inherit. */
static bool has_delayed_failback(const struct scope *scope)
{
	for (size_t i = 0; i < scope->conf->count; i++) {
		const struct conf_entry *entry = &scope->conf->entries[i];

		if (entry->file && strcmp(entry->key, "failback") == 0 && number_of(entry) > 0)
			return true;
	}
	return false;
}

static void import_failback(const struct scope *scope)
{
	const struct conf_entry *entry = scope_get(scope, "failback");
	const bool is_delayed = number_of(entry) > 0 && number_of(entry) <= FAILBACK_MAX_S;

	if (!is_own(scope, FROM(entry)))
		return;
	if (conf_is_one_of(entry->value, "immediate manual")) {
		force(scope, FROM(entry), "failback", entry->value);
	} else {
		force(scope, FROM(NULL), "failback", "immediate");
		if (!is_delayed)
			report(scope, PLAN_NOT_IMPORTED, entry,
			       "pathd supports only immediate, manual and up to 3600 seconds; using "
			       "immediate");
	}
	if (is_delayed)
		force(scope, FROM(entry), "failback-delay",
		      quantity_format(number_of(entry), QUANTITY_S).text);
	else if (scope->level && has_delayed_failback(scope))
		force(scope, FROM(NULL), "failback-delay", "0");
}

/* ---- the block device ---- */

static void import_device_options(const struct scope *scope)
{
	const struct conf_entry *skip = scope_get(scope, "skip_kpartx");
	const struct conf_entry *limit = check_number(scope, scope_get(scope, "max_sectors_kb"),
						      "off");

	if (skip)
		set(scope, FROM(skip), "partitions",
		    conf_is_one_of(skip->value, "yes on 1") ? "no" : "yes");
	if (number_of(limit) > 0 &&
	    (number_of(limit) < TRANSFER_MIN_KIB || number_of(limit) > TRANSFER_MAX_KIB))
		report(scope, PLAN_NOT_IMPORTED, limit,
		       "pathd's equivalent, max-transfer, must be 16KiB to 4MiB");
	else if (limit)
		set(scope, FROM(limit), "max-transfer",
		    number_of(limit) > 0 ? quantity_format(number_of(limit), QUANTITY_KIB).text
					 : "auto");
}

/* ---- options that [map WWID] does not have ---- */

static void import_dev_loss(const struct scope *scope)
{
	const struct conf_entry *entry = check_number(scope, scope_get(scope, "dev_loss_tmo"),
						      "infinity 2147483647 4294967295");

	if (entry)
		set_seconds(scope, entry, "dev-loss-tmo", PLANE_DEV_LOSS_MAX_S);
}

static void import_checker(const struct scope *scope)
{
	const struct conf_entry *entry = scope_get(scope, "path_checker");

	if (entry && conf_is_one_of(entry->value, "tur directio readsector0"))
		set(scope, FROM(entry), "verify-with", entry->value[0] == 't' ? "tur" : "read");
	else
		report(scope, PLAN_NOT_IMPORTED, entry,
		       "pathd checks paths only with TEST UNIT READY or a read");
}

static void import_priority(const struct scope *scope)
{
	const struct conf_entry *entry = scope_get(scope, "prio_args");

	if (entry && strcmp(entry->value, "exclusive_pref_bit") == 0)
		set(scope, FROM(entry), "quirks", "exclusive-preferred");
}

static void set_interval(const struct scope *scope, const struct conf_entry *entry,
			 const char *option, uint64_t seconds, uint64_t max_s)
{
	if (seconds > 0 && seconds <= max_s)
		set(scope, FROM(entry), option, quantity_format(seconds, QUANTITY_S).text);
	else
		report(scope, PLAN_NOT_IMPORTED, entry, "outside the range that pathd supports");
}

/* multipathd checks a failed path every polling_interval, and a working path less often. */
static void import_polling(const struct scope *scope)
{
	const struct conf_entry *polling = get_interval(scope, "polling_interval");
	const struct conf_entry *max = get_interval(scope, "max_polling_interval");
	const struct conf_entry *timeout = get_interval(scope, "checker_timeout");

	set_interval(scope, polling, "recovery-interval", number_of(polling), RECOVERY_MAX_S);
	set_interval(scope, max ?: polling, "verify-interval",
		     max ? number_of(max) : 4 * number_of(polling), VERIFY_MAX_S);
	set_interval(scope, timeout, "verify-timeout", number_of(timeout), VERIFY_TIMEOUT_MAX_S);
}

/* The prefix applies only to new maps. Existing maps keep their names. */
static void import_prefix(const struct scope *scope)
{
	const struct conf_entry *friendly = scope_get(scope, "user_friendly_names");
	const struct conf_entry *prefix = scope_get(scope, "alias_prefix");

	if (!friendly || !conf_is_one_of(friendly->value, "yes 1")) {
		if ((!scope->level && !scope->plan->only_written) || is_own(scope, FROM(friendly)))
			force(scope, FROM(friendly), "name-prefix", "");
	} else if (prefix && strlen(prefix->value) > PREFIX_MAX_BYTES) {
		report(scope, PLAN_NOT_IMPORTED, prefix, "the prefix for map names is too long");
	} else {
		set(scope, FROM(friendly, prefix), "name-prefix", prefix ? prefix->value : "mpath");
	}
}

void import_map_options(const struct scope *scope)
{
	import_policy(scope);
	import_no_path(scope);
	import_failback(scope);
	import_device_options(scope);
	import_fast_io_fail(scope);
	if (scope->level && strcmp(scope->level, "multipaths") == 0)
		return;
	import_dev_loss(scope);
	import_checker(scope);
	import_priority(scope);
	import_prefix(scope);
	if (!scope->level)
		import_polling(scope);
}

bool import_wwid_is_ignored(const char *wwid)
{
	return syntax_wwid_is_hexadecimal(wwid) && strpbrk(wwid, "ABCDEF");
}

char *import_map_section(const char *wwid)
{
	if (!*wwid || wwid[strcspn(wwid, " \t\"];")] || strlen(wwid) > WWID_MAX_BYTES ||
	    import_wwid_is_ignored(wwid))
		return NULL;
	return plan_format("map %s", wwid);
}
