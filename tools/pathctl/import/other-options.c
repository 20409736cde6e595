/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "other-options.h"

#include <string.h>

#include "base/array.h"
#include "base/cleanup.h"

#include "conf-entries.h"
#include "map-options.h"
#include "plan.h"

#define ANY NULL
#define OFF "no off 0"
#define ON "yes 1"

/* Options that other files convert. A line without a verdict is overridden for all LUNs. */
#define CONVERTED                                                                                  \
	"path_grouping_policy path_selector no_path_retry fast_io_fail_tmo failback path_checker " \
	"polling_interval max_polling_interval user_friendly_names alias_prefix find_multipaths "  \
	"product_blacklist dev_loss_tmo reservation_key skip_kpartx max_sectors_kb checker_timeout"
#define SELECTORS "vendor product revision wwid type"

struct row {
	const char *keys;
	const char *same; /* the values with which pathd behaves the same, or ANY */
	const char *behaviour;
};

static const struct row rows[] = {
	/* ana is for NVMe. ONTAP supports ALUA, which multipath-tools then uses instead of ontap. */
	{ "prio", "alua sysfs const ana ontap", "pathd ranks paths only by their ALUA state" },
	{ "prio_callout", "", "pathd ranks paths only by their ALUA state" },
	{ "detect_prio", ON, "pathd always uses ALUA if the LUN supports it" },
	{ "prio_args", "",
	  "to prefer a path, use `pathctl policy set MAP failover --preferred PATH`" },
	{ "detect_checker", ANY, "pathd uses the same path checker with and without ALUA" },
	{ "detect_pgpolicy detect_pgpolicy_use_tpg", OFF,
	  "pathd does not change the policy for LUNs that support ALUA" },
	{ "hardware_handler", "0 alua",
	  "pathd activates paths only through ALUA, and requests no other device handler" },
	{ "retain_attached_hw_handler", ON, "pathd never detaches a device handler" },
	{ "features", "0 queue_if_no_path pg_init_retries pg_init_delay_msecs",
	  "pathd imports only queue_if_no_path from the features, and retries the activation of a port group itself" },
	{ "eh_deadline", "off", "use a udev rule to set eh_deadline of the SCSI hosts" },
	{ "flush_on_last_del", ON " always",
	  "pathd stops queueing a map's I/O when it logs out of the last path" },
	{ "queue_without_daemon", ON, "maps keep queueing I/O while pathd is not running" },
	{ "deferred_remove", OFF, "pathd does not use deferred removal" },
	{ "remove_retries", OFF, "pathctl does not retry the removal of a map that is in use" },
	{ "uid_attribute", "ID_SERIAL",
	  "pathd reads the WWID from the LUN; see `pathctl map show`" },
	{ "uid_attrs getuid_callout", "",
	  "pathd reads the WWID from the LUN; see `pathctl map show`" },
	{ "recheck_wwid", ON, "pathd rereads the WWID when a path recovers" },
	{ "all_tg_pt", OFF, "pathd registers its key on each path" },
	{ "rr_min_io", ANY, "applies only to kernels before 2.6.31" },
	{ "rr_min_io_rq rr_weight", ANY, "current kernels ignore repeat counts" },
	{ "partition_delimiter", "", "the kpartx udev rules name the partition devices of maps" },
	{ "uid gid mode", "", "use a udev rule to set the owner and mode of the map" },
	{ "delay_watch_checks delay_wait_checks san_path_err_threshold san_path_err_forget_rate "
	  "san_path_err_recovery_time marginal_path_err_sample_time "
	  "marginal_path_err_rate_threshold marginal_path_err_recheck_gap_time "
	  "marginal_path_double_failed_time",
	  OFF, "pathd has its own test for unreliable paths; see marginal-failures in [map]" },
	{ "marginal_pathgroups", ON " on",
	  "pathd avoids a path that fails repeatedly; see marginal-failures in [map]" },
	{ "ghost_delay", OFF, "pathd does not wait for an active path before it creates a map" },
	{ "reassign_maps", OFF, "pathd does not change the tables of other device-mapper devices" },
	{ "allow_usb_devices", OFF,
	  "pathd ignores USB disks unless include in [claim] names them" },
	{ "auto_resize", "", "pathd decides itself when to resize a map; see pathd(8)" },
	{ "find_multipaths_timeout", "-10", "pathd does not wait for a second path" },
	{ "wwids_file", "/etc/multipath/wwids", "pathd reads only /etc/multipath/wwids" },
	{ "bindings_file config_dir prkeys_file", ANY, "the import has read these files" },
	{ "verbosity log_checker_err max_fds uxsock_timeout force_sync strict_timing "
	  "retrigger_tries retrigger_delay missing_uev_wait_timeout multipath_dir "
	  "enable_foreign disable_changed_wwids vpd_vendor",
	  ANY, "concerns only the internals or the output of multipathd" },
};

static const struct row flush_with_iscsid = {
	"flush_on_last_del", OFF " never",
	"a map keeps queueing I/O after iscsid has logged out of its last path"
};

static const struct row *find_row(const struct plan *plan, const char *key)
{
	if (plan->keeps_iscsid && strcmp(key, flush_with_iscsid.keys) == 0)
		return &flush_with_iscsid;
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		if (conf_is_one_of(key, rows[i].keys))
			return &rows[i];
	return NULL;
}

/* In a list, such as "1 alua" or "2 pg_init_retries 50", only the words matter. */
static bool is_same(const struct row *row, const char *value)
{
	cleanup(freep) char *copy = plan_format("%s", value);
	const bool is_list = strchr(value, ' ') != NULL;
	char *rest = copy, *word;

	while (row && row->same && (word = strtok_r(rest, " ", &rest)))
		if (!conf_is_one_of(word, row->same) &&
		    (!is_list || word[strspn(word, "0123456789")]))
			return false;
	return row != NULL;
}

const char *why_option_is_not_needed(const struct plan *plan, const struct conf_entry *entry)
{
	const struct row *row = find_row(plan, entry->key);

	return is_same(row, entry->value) ? row->behaviour : NULL;
}

void report_built_in_options(const struct scope *scope)
{
	for (size_t i = 0; i < scope->conf->count; i++) {
		const struct conf_entry *entry = &scope->conf->entries[i];
		const struct row *row = find_row(scope->plan, entry->key);
		cleanup(freep) struct plan_item *item = NULL;

		if (entry->file || is_same(row, entry->value) ||
		    conf_is_one_of(entry->key, CONVERTED " alias " SELECTORS) ||
		    scope_get(scope, entry->key) != entry)
			continue;
		item = conf_describe(entry);
		if (plan_mentions(scope->plan, item->what))
			continue;
		/* An entry for one array shows that the array needs the setting. */
		plan_report_item(scope->plan,
				 conf_is_in(entry, "defaults") ? PLAN_CHANGED : PLAN_NOT_IMPORTED,
				 item, "%s",
				 row ? row->behaviour : "pathd does not know this option");
	}
}

static bool is_in_known_place(const struct conf_entry *entry)
{
	cleanup(freep) char *place = plan_format("%s/%s", entry->section, entry->block_name);

	return conf_is_one_of(place, "defaults/ overrides/ overrides/protocol devices/device "
				     "multipaths/multipath");
}

static void report_line(struct plan *plan, const struct conf *conf, const struct conf_entry *entry,
			const struct plan_item *item)
{
	const struct row *row = find_row(plan, entry->key);
	const bool replaced = conf_get(conf, entry->section, entry->block, entry->key) != entry;
	/* The precedence is known only for these, so others may be in effect for some LUNs. */
	const bool general = entry->block == 0 || conf_is_in(entry, "devices");

	if (!is_in_known_place(entry))
		plan_report_item(plan, PLAN_NOT_IMPORTED, item, "pathd does not know this section");
	else if (replaced)
		plan_report_item(plan, PLAN_NOT_NEEDED, item, "overridden by a later line");
	else if (row)
		plan_report_item(plan,
				 is_same(row, entry->value) ? PLAN_NOT_NEEDED : PLAN_NOT_IMPORTED,
				 item, "%s", row->behaviour);
	else if (entry->block != 0 && conf_is_one_of(entry->key, SELECTORS))
		return;
	else if (!conf_is_one_of(entry->key, CONVERTED))
		plan_report_item(plan, PLAN_NOT_IMPORTED, item, "pathd does not know this option");
	else if (general)
		plan_report_item(plan, PLAN_NOT_NEEDED, item,
				 "other settings in multipath.conf override it");
	else
		plan_report_item(plan, PLAN_NOT_IMPORTED, item,
				 "pathd cannot set this for one map or protocol");
}

void report_remaining_lines(struct plan *plan, const struct conf *conf)
{
	for (size_t i = 0; i < conf->count; i++) {
		const struct conf_entry *entry = &conf->entries[i];
		cleanup(freep) struct plan_item *item = entry->file ? conf_describe(entry) : NULL;

		if (item && !conf_is_blacklist(entry) && !plan_mentions(plan, item->what))
			report_line(plan, conf, entry, item);
	}
}
