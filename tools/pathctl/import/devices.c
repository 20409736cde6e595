/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * multipath-tools combines all `device` blocks that match a LUN, but pathd uses only the last
 * [device] section that matches. Each section therefore includes the options of the blocks that
 * are broader than its own, and comes after their sections. That is approximate if two expressions
 * overlap only in part, so each product that the host has now also gets an exact section.
 */
#include "devices.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "base/pattern.h"

#include "conf-entries.h"
#include "expressions.h"
#include "host/disk-users.h"
#include "machine.h"
#include "map-options.h"
#include "other-options.h"
#include "plan.h"

#define RULES_MAX (PATTERN_DEVICES_MAX - 32) /* leaves space for exact sections and the user's */
#define INQUIRY_MAX_BYTES 16

struct device {
	const struct conf_entry *vendor;
	const struct conf_entry *product;
	const struct conf_entry *revision; /* may be NULL */
	bool *covered_by;                  /* for each block number; NULL: the block is no rule */
	size_t cover_count;
};

/* Returns an array that is indexed by block number. Other blocks have no vendor and no product. */
static struct device *list_devices(const struct conf *conf)
{
	struct device *devices = plan_check_alloc(calloc(conf->blocks + 1, sizeof(*devices)));

	for (unsigned int block = 1; block <= conf->blocks; block++)
		devices[block] = (struct device){
			.vendor = conf_get(conf, "devices", block, "vendor"),
			.product = conf_get(conf, "devices", block, "product"),
			.revision = conf_get(conf, "devices", block, "revision"),
		};
	return devices;
}

static bool is_complete(const struct device *device)
{
	return device->vendor && device->product;
}

bool *devices_of_disk(const struct conf *conf, const char *disk)
{
	cleanup(freep) struct device *devices = list_devices(conf);
	const struct file_text vendor = disk_inquiry(disk, "vendor");
	const struct file_text product = disk_inquiry(disk, "model");
	const struct file_text revision = disk_inquiry(disk, "rev");
	bool *applies = plan_check_alloc(calloc(conf->blocks + 1, sizeof(*applies)));

	for (unsigned int block = 1; block <= conf->blocks; block++)
		applies[block] = is_complete(&devices[block]) &&
				 expression_matches(devices[block].product, product.text) &&
				 expression_matches(devices[block].vendor, vendor.text) &&
				 expression_matches(devices[block].revision, revision.text);
	return applies;
}

/* ---- rules ---- */

/* Tests @broad on the text with which every match of @narrow begins. */
static bool covers(const struct conf_entry *broad, const struct conf_entry *narrow)
{
	const char *text = narrow->value + (narrow->value[0] == '^');
	size_t length = strchr(text, '|') && !strchr(text, '(') ? 0
								: strcspn(text, "!^$.[*+?({|\\");
	cleanup(freep) char *start = NULL;

	if (strcmp(broad->value, narrow->value) == 0)
		return true;
	length -= length > 0 && text[length] && strchr("*?{", text[length]);
	/* The tab stands for any continuation, so that "LUN$" does not cover "LUN". */
	start = plan_format("%.*s%s", (int)length, text,
			    strcmp(text + length, "$") == 0 ? "" : "\t");
	return broad->value[0] != '!' && expression_matches(broad, start);
}

static void find_covers(const struct conf *conf, const struct device *devices,
			struct device *device)
{
	device->covered_by = plan_check_alloc(calloc(conf->blocks + 1, sizeof(bool)));
	for (unsigned int block = 1; block <= conf->blocks; block++) {
		const struct device *other = &devices[block];

		device->covered_by[block] = is_complete(other) && !other->revision &&
					    covers(other->vendor, device->vendor) &&
					    covers(other->product, device->product);
		device->cover_count += device->covered_by[block];
	}
}

static void report_block(struct plan *plan, const struct conf *conf, unsigned int block,
			 const char *why)
{
	for (size_t i = 0; i < conf->count; i++)
		if (conf->entries[i].block == block && conf_is_in(&conf->entries[i], "devices")) {
			cleanup(freep) struct plan_item *item = conf_describe(&conf->entries[i]);

			plan_report_item(plan, PLAN_NOT_IMPORTED, item, "%s", why);
		}
}

/* Returns why @device cannot become a rule, or NULL if it can. */
static const char *unusable_reason(const struct device *device, size_t rules)
{
	cleanup(freep) char *pattern = expression_device_pattern(device->vendor, device->product);

	if (!is_complete(device))
		return "multipath-tools ignores a device that has no vendor or no product";
	if (device->revision)
		return "the import omits revisions; this applies only to products that the "
		       "host has now";
	if (rules == RULES_MAX)
		return "too many device sections; this one applies only to products that the host "
		       "has now";
	return pattern ? NULL : EXPRESSION_UNUSABLE;
}

static void import_rule(struct plan *plan, const struct conf *conf, const struct device *device)
{
	cleanup(freep) char *pattern = expression_device_pattern(device->vendor, device->product);
	cleanup(freep) char *section = plan_format("device \"%s\"", pattern);
	const struct scope scope = {
		plan, conf, section, "devices", device->covered_by, .quiet = !device->vendor->file
	};

	import_map_options(&scope);
}

static bool is_configured(const struct conf *conf, unsigned int block)
{
	for (size_t i = 0; i < conf->count; i++)
		if (conf->entries[i].block == block && conf->entries[i].file)
			return true;
	return false;
}

/* covers() cannot judge a list of products. */
static void report_overlap(struct plan *plan, const struct conf *conf, const struct device *devices,
			   unsigned int block)
{
	const struct device *device = &devices[block];

	if (!device->covered_by || !is_configured(conf, block) ||
	    !strchr(device->product->value, '|'))
		return;
	for (unsigned int other = 1; other <= conf->blocks; other++)
		if (devices[other].covered_by && is_configured(conf, other) &&
		    covers(devices[other].vendor, device->vendor) && !device->covered_by[other] &&
		    !devices[other].covered_by[block]) {
			cleanup(freep) struct plan_item *item = conf_describe(device->product);

			plan_report(
				plan, PLAN_CHANGED, item->what,
				"a new product that also matches %s gets the settings of only one "
				"of the two devices; write one device for each product",
				devices[other].product->value);
			return;
		}
}

/* A rule must follow the broader ones, so it shares their file. */
static bool is_built_in(const struct conf *conf, const struct device *device)
{
	for (unsigned int block = 1; block <= conf->blocks; block++)
		if (device->covered_by[block] && is_configured(conf, block))
			return false;
	return true;
}

/* @products: gets the rules that multipath.conf does not affect */
static void import_rules(struct plan *plan, struct plan *products, const struct conf *conf)
{
	cleanup(freep) struct device *devices = list_devices(conf);
	size_t rules = 0;

	/* The last blocks are the administrator's, so they must be within the limit. */
	for (unsigned int block = conf->blocks; block > 0; block--) {
		const char *why = unusable_reason(&devices[block], rules);

		if (!why) {
			find_covers(conf, devices, &devices[block]);
			rules++;
		} else if (is_configured(conf, block)) {
			report_block(plan, conf, block, why);
		}
	}
	for (size_t count = 1; count <= conf->blocks; count++)
		for (unsigned int block = 1; block <= conf->blocks; block++)
			if (devices[block].cover_count == count)
				import_rule(is_built_in(conf, &devices[block]) ? products : plan,
					    conf, &devices[block]);
	for (unsigned int block = 1; block <= conf->blocks; block++)
		report_overlap(plan, conf, devices, block);
	for (unsigned int block = 1; block <= conf->blocks; block++)
		free(devices[block].covered_by);
}

/* ---- the products of this host ---- */

static char *exact_pattern(const char *disk, const char *field)
{
	struct file_text line = disk_inquiry(disk, field);

	for (char *c = line.text; *c; c++)
		if (!isalnum((unsigned char)*c) && !strchr(" ._-", *c))
			*c = '?';
	return plan_format("%.*s", INQUIRY_MAX_BYTES, line.text);
}

static void import_product(struct plan *plan, const struct conf *conf, const char *disk)
{
	cleanup(freep) char *vendor = exact_pattern(disk, "vendor");
	cleanup(freep) char *product = exact_pattern(disk, "model");
	cleanup(freep) char *section = plan_format("device \"%s/%s\"", vendor, product);
	cleanup(freep) bool *devices = devices_of_disk(conf, disk);
	const struct scope scope = { plan, conf, section, "devices", .devices = devices };

	if (!vendor[0] || !product[0])
		return;
	import_map_options(&scope);
	report_built_in_options(&scope);
}

static bool is_san_disk(const char *disk)
{
	return disk_session(disk) != 0 || disk_is_path(disk);
}

void import_devices(struct plan *plan, const struct conf *conf, const char *root)
{
	cleanup(plan_free) struct plan products = { 0 };
	size_t built_in;

	/* A no-path timeout depends on the timers of the sessions. */
	for (size_t i = 0; i < plan->setting_count; i++)
		if (conf_is_one_of(plan->settings[i].key, "recovery-timeout nop-timeout"))
			plan_add(&products, "login ", plan->settings[i].key,
				 plan->settings[i].value, NULL);
	import_rules(plan, &products, conf);
	plan_drop_logins(&products);
	built_in = plan_count_sections(&products, "device ");
	if (built_in > 0) {
		plan->products = plan_check_alloc(plan_text(&products));
		plan_report(plan, PLAN_IMPORTED, "the built-in devices of multipath-tools",
			    "%zu [device] sections in " PLAN_PRODUCTS
			    "; only the products that this "
			    "host has were checked for settings that pathd lacks",
			    built_in);
	}
	/* LIO makes the name of each disk its product, so the number of products has no limit. */
	files_each(disk, files_find("%s/sys/block/sd*", root))
		if (is_san_disk(disk) &&
		    built_in + plan_count_sections(plan, "device ") < PATTERN_DEVICES_MAX - 16)
			import_product(plan, conf, disk);
}
