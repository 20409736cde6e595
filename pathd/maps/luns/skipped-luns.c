/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * LUNs that a target reports but that get no path: controllers, enclosures, management LUNs, and
 * numbers without a logical unit. pathd logs each one once and counts them. After each REPORT LUNS,
 * path-scan.c sends one INQUIRY to each of them to check whether it has become a disk.
 */

#include <errno.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "util/log.h"
#include "util/memory.h"
#include "pathd/dsm-quirks.h"
#include "pathd/scsi-cdb.h"
#include "maps/paths/task.h"
#include "luns.h"
#include "maps/paths/paths.h"

#define SHOWN_MAX 4 /* our limit: LUNs listed in the one-line summary */

struct skipped_lun {
	struct list node; /* in nexus->skipped_luns.luns */
	uint64_t lun;
	bool listed; /* by the last REPORT LUNS */
	bool is_tgt_controller;
	struct task *inquiry_task; /* the running INQUIRY, or NULL */
	char why[96];
};

static struct skipped_lun *find(const struct nexus *nexus, uint64_t lun)
{
	struct skipped_lun *entry;

	list_for_each(entry, &nexus->skipped_luns.luns, node)
		if (entry->lun == lun)
			return entry;
	return NULL;
}

static void free_entry(struct nexus *nexus, struct skipped_lun *entry)
{
	if (entry->inquiry_task) {
		task_orphan(entry->inquiry_task);
		nexus->skipped_luns.inquiries_pending--;
	}
	list_remove(&entry->node);
	free(entry);
}

/* ---- adding and removing ---- */

/*
 * Common cases are logged only at debug level: most targets have a controller or nothing at LUN 0,
 * most hosts have local drives, and a LUN that is being unmapped stays listed briefly.
 */
static void log_skipped_lun(const struct nexus *nexus, const struct skipped_lun *entry,
			    bool is_management, bool gone)
{
	uint32_t number = 0;
	char text[200];
	bool is_common;

	scsi_lun_number(entry->lun, &number);
	snprintf(text, sizeof(text), "skipping LUN %u: %s%s", number, entry->why,
		 is_management ? "; to use it, set management-luns = yes in [claim]" : "");
	is_common = nexus->kind != NEXUS_ISCSI || gone || (number == 0 && !is_management);
	if (!is_common)
		nexus_event(nexus, EVENT_LUN_UNSUPPORTED, MANAGER_EVENT_INFO, "%s", text);
	else
		log_line(LOG_LEVEL_DEBUG, "session %u: %s", nexus->id, text);
}

void skipped_luns_add(struct nexus *nexus, uint64_t lun, const struct dsm_product *product,
		      const struct fault *fault)
{
	const bool is_management = dsm_product_is_management(product);
	struct skipped_lun *entry = find(nexus, lun);
	char why[sizeof(entry->why)];

	if (is_management)
		snprintf(why, sizeof(why), "%s %s, a management LUN", product->vendor,
			 product->product);
	else if (product->device_type != 0)
		snprintf(why, sizeof(why), "%s", dsm_device_type_name(product->device_type));
	else
		snprintf(why, sizeof(why), "%.*s", (int)sizeof(why) - 1, fault->text);
	if (!entry) {
		entry = memory_new(sizeof(*entry));
		entry->lun = lun;
		entry->listed = true;
		list_append(&nexus->skipped_luns.luns, &entry->node);
	}
	entry->is_tgt_controller = dsm_product_is_tgt_controller(product);
	if (strcmp(entry->why, why) == 0)
		return;
	memcpy(entry->why, why, sizeof(why));
	log_skipped_lun(nexus, entry, is_management, fault->code == -ENODEV);
}

void skipped_luns_remove(struct nexus *nexus, uint64_t lun)
{
	struct skipped_lun *entry = find(nexus, lun);

	if (entry)
		free_entry(nexus, entry);
}

bool skipped_luns_have_tgt_controller(const struct nexus *nexus)
{
	const struct skipped_lun *entry = find(nexus, 0);

	return entry && entry->is_tgt_controller;
}

/* ---- rechecking the device type ---- */

bool skipped_lun_has_inquiry(const struct nexus *nexus, uint64_t lun)
{
	return find(nexus, lun)->inquiry_task != NULL;
}

void skipped_lun_set_inquiry(struct nexus *nexus, uint64_t lun, struct task *task)
{
	find(nexus, lun)->inquiry_task = task;
	if (task)
		nexus->skipped_luns.inquiries_pending++;
	else
		nexus->skipped_luns.inquiries_pending--;
}

/* ---- processing a LUN list ---- */

void skipped_luns_begin(struct nexus *nexus)
{
	struct skipped_lun *entry;

	list_for_each(entry, &nexus->skipped_luns.luns, node)
		entry->listed = false;
}

bool skipped_luns_keep(struct nexus *nexus, uint64_t lun)
{
	struct skipped_lun *entry = find(nexus, lun);

	if (entry)
		entry->listed = true;
	return entry != NULL;
}

void skipped_luns_end(struct nexus *nexus)
{
	struct skipped_lun *entry, *after;

	list_for_each_safe(entry, after, &nexus->skipped_luns.luns, node)
		if (!entry->listed)
			free_entry(nexus, entry);
}

void skipped_luns_set_counts(struct nexus *nexus, uint32_t over_limit, uint32_t unknown)
{
	struct omitted *left = &nexus->skipped_luns;

	if (over_limit > 0 && left->over_limit == 0)
		nexus_event(nexus, EVENT_LUN_UNSUPPORTED, MANAGER_EVENT_WARNING,
			    "skipping %u LUNs: the limit is %u per session", over_limit,
			    DSM_SCAN_LUNS_MAX);
	if (unknown > 0 && left->unknown_addressing == 0)
		nexus_event(nexus, EVENT_LUN_UNSUPPORTED, MANAGER_EVENT_WARNING,
			    "skipping %u LUNs: unsupported addressing method", unknown);
	left->over_limit = over_limit;
	left->unknown_addressing = unknown;
}

void skipped_luns_stop(struct nexus *nexus)
{
	struct skipped_lun *entry;

	list_for_each(entry, &nexus->skipped_luns.luns, node)
		if (entry->inquiry_task)
			task_orphan(take(entry->inquiry_task));
	nexus->skipped_luns.inquiries_pending = 0;
}

void skipped_luns_free(struct nexus *nexus)
{
	struct skipped_lun *entry, *after;

	list_for_each_safe(entry, after, &nexus->skipped_luns.luns, node)
		free_entry(nexus, entry);
}

/* ---- human-readable summary ---- */

__attribute__((format(printf, 3, 4))) static void add(char *text, size_t size, const char *format,
						      ...)
{
	const size_t length = strlen(text);
	va_list arguments;

	if (length + 3 > size)
		return;
	if (length > 0)
		memcpy(text + length, "; ", 3);
	va_start(arguments, format);
	vsnprintf(text + strlen(text), size - strlen(text), format, arguments);
	va_end(arguments);
}

void skipped_luns_format(const struct nexus *nexus, char *text, size_t size)
{
	const struct omitted *left = &nexus->skipped_luns;
	const struct skipped_lun *entry;
	uint32_t number = 0;
	size_t count = 0;

	text[0] = '\0';
	list_for_each(entry, &left->luns, node) {
		scsi_lun_number(entry->lun, &number);
		if (count++ < SHOWN_MAX)
			add(text, size, "LUN %u: %s", number, entry->why);
	}
	if (count > SHOWN_MAX)
		add(text, size, "%zu more that are not disks", count - SHOWN_MAX);
	if (left->unattached > 0)
		add(text, size, "%u not attached", left->unattached);
	if (left->over_limit > 0)
		add(text, size, "%u over the limit of %u", left->over_limit, DSM_SCAN_LUNS_MAX);
	if (left->unknown_addressing > 0)
		add(text, size, "%u with an unsupported addressing method",
		    left->unknown_addressing);
}
