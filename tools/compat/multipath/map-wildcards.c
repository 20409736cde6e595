/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The format wildcards for maps and path groups. */
#include <json-c/json.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/array.h"
#include "pathd/policy.h"

#include "lib/json.h"
#include "stats.h"
#include "view.h"
#include "wildcards.h"
#include "wildcards-internal.h"

#define CHECK_INTERVAL_MS 5000 /* multipathd's interval; it counts time without a path in checks */

static bool member_equals(const struct multipath_item *item, const char *member, const char *word)
{
	return strcmp(text_of(item->map->map, member), word) == 0;
}

static const char *device(const struct multipath_item *item)
{
	return text_of(item->map->map, "device");
}

static void write_device(const struct multipath_item *item, char *field)
{
	multipath_copy(field, *device(item) ? device(item) : "undef");
}

int64_t multipath_no_path_checks(const struct multipath_map *map)
{
	return (number_of(map->map, "no_path_timeout_ms") + CHECK_INTERVAL_MS - 1) /
	       CHECK_INTERVAL_MS;
}

/* A map that is failing although it has a path would still queue its I/O in an outage. */
static bool has_stopped_queueing(const struct multipath_item *item)
{
	return member_equals(item, "no_path", "fail") ||
	       (member_equals(item, "state", "failing") &&
		number_of(item->map->map, "paths_usable") == 0);
}

static void write_queueing(const struct multipath_item *item, char *field)
{
	const int64_t until_us = number_of(item->map->map, "held_until_us");
	struct timespec now;

	clock_gettime(CLOCK_REALTIME, &now);
	if (member_equals(item, "no_path", "queue"))
		multipath_copy(field, "on");
	else if (has_stopped_queueing(item))
		multipath_copy(field, "off");
	else if (until_us > 0)
		multipath_put(field, "%lld sec", (long long)(until_us / 1000000 - now.tv_sec));
	else
		multipath_put(field, "%lld chk", (long long)multipath_no_path_checks(item->map));
}

static void write_protection(const struct multipath_item *item, char *field)
{
	multipath_copy(field, flag_of(item->map->map, "read_only") ? "ro" : "rw");
}

static void write_state(const struct multipath_item *item, char *field)
{
	char suspended[8];

	multipath_disk_text(item->map->view, device(item), "dm/suspended", suspended,
			    sizeof(suspended));
	multipath_copy(field, *suspended == '1' ? "suspend" : "active");
}

static void write_size(const struct multipath_item *item, char *field)
{
	multipath_put_size(field, number_of(item->map->map, "size_bytes"));
}

static void write_features(const struct multipath_item *item, char *field)
{
	const bool queues = !has_stopped_queueing(item);

	multipath_copy(field, has(item->map->map, "features") ? text_of(item->map->map, "features")
			      : queues                        ? "1 queue_if_no_path"
							      : "0");
}

/* pathd's tables specify no hardware handler, because the kernel keeps the one of the disk. */
static void write_handler(const struct multipath_item *item, char *field)
{
	multipath_copy(field,
		       has(item->map->map, "handler") ? text_of(item->map->map, "handler") : "0");
}

static void write_path_faults(const struct multipath_item *item, char *field)
{
	multipath_put(field, "%lld", (long long)stats_path_faults(item->map));
}

/* pathd does not count table loads. If the device exists, there was at least one. */
static void write_loads(const struct multipath_item *item, char *field)
{
	multipath_copy(field, *device(item) ? "1" : "0");
}

/* For the counters that pathd does not have; see DIFFERENCES in pathd-multipath(8). */
static void write_zero(const struct multipath_item *item, char *field)
{
	multipath_copy(field, "0");
}

static const char *text_or_placeholder(const struct multipath_item *item, const char *member)
{
	const char *text = text_of(item->map->map, member);

	return *text ? text : "##";
}

static void write_product(const struct multipath_item *item, char *field)
{
	multipath_put(field, "%s,%s", text_or_placeholder(item, "vendor"),
		      text_or_placeholder(item, "product"));
}

static void write_foreign(const struct multipath_item *item, char *field)
{
	multipath_copy(field, "--");
}

static void write_vpd_page(const struct multipath_item *item, char *field)
{
	multipath_copy(field, "[undef]");
}

static void write_max_sectors(const struct multipath_item *item, char *field)
{
	multipath_put_file(field, item->map->view, device(item), "queue/max_sectors_kb", "n/a");
}

static void write_nothing(const struct multipath_item *item, char *field)
{
}

const struct multipath_wildcard multipath_map_wildcards[] = {
	{ 'n', "name", .member = "name", .needs = NEEDS_MAP_NAMES },
	{ 'w', "uuid", .member = "wwid", .needs = NEEDS_MAP_NAMES },
	{ 'd', "sysfs", .write = write_device, .needs = NEEDS_MAP_NAMES },
	{ 'F', "failback", .member = "failback" },
	{ 'Q', "queueing", .write = write_queueing },
	{ 'N', "paths", .member = "paths_usable" },
	{ 'r', "write_prot", .write = write_protection },
	{ 't', "dm-st", .write = write_state, .needs = NEEDS_MAP_NAMES },
	{ 'S', "size", .write = write_size },
	{ 'f', "features", .write = write_features },
	{ 'x', "failures", .write = write_zero },
	{ 'h', "hwhandler", .write = write_handler },
	{ 'A', "action", .write = write_nothing },
	{ '0', "path_faults", .write = write_path_faults },
	{ '1', "switch_grp", .write = write_zero },
	{ '2', "map_loads", .write = write_loads },
	{ '3', "total_q_time", .write = write_zero },
	{ '4', "q_timeouts", .write = write_zero },
	{ 's', "vend/prod", .write = write_product },
	{ 'v', "vend", .member = "vendor" },
	{ 'p', "prod", .member = "product" },
	{ 'e', "rev", .member = "revision" },
	{ 'G', "foreign", .write = write_foreign },
	{ 'g', "vpd page data", .write = write_vpd_page },
	{ 'k', "max_sectors_kb", .write = write_max_sectors },
	{ 0 },
};

/* ---- path groups ---- */

/* A newer daemon may report a policy that this program does not know. */
static void write_selector(const struct multipath_item *item, char *field)
{
	const struct policy_ops *policy = policy_find(text_of(item->map->map, "policy"));

	if (has(item->map->map, "path_selector")) {
		multipath_copy(field, text_of(item->map->map, "path_selector"));
		return;
	}
	multipath_put(field, "%s 0",
		      has(item->map->map, "selector")
			      ? text_of(item->map->map, "selector")
			      : (policy ? policy : policy_single_path())->selector);
}

/* The mean priority of the group's usable paths, which is what multipathd orders groups by. */
static void write_group_priority(const struct multipath_item *item, char *field)
{
	const int64_t group = multipath_group_of(item->path);
	int sum = 0;
	int count = 0;

	for (size_t i = 0; i < item->map->path_count; i++) {
		const struct multipath_path *path = &item->map->paths[i];

		if (multipath_group_of(path) != group || !flag_of(path->path, "usable"))
			continue;
		sum += multipath_priority(path);
		count++;
	}
	multipath_put(field, "%d", count ? sum / count : 0);
}

static void write_group_state(const struct multipath_item *item, char *field)
{
	const int64_t group = multipath_group_of(item->path);
	bool active = false;

	for (size_t i = 0; i < item->map->path_count; i++)
		active |= multipath_group_of(&item->map->paths[i]) == group &&
			  flag_of(item->map->paths[i].path, "in_use");
	multipath_copy(field, active ? "active" : "enabled");
}

static void write_group_marginal(const struct multipath_item *item, char *field)
{
	multipath_copy(field, strcmp(text_of(item->path->path, "state"), "marginal") == 0
				      ? "marginal"
				      : "normal");
}

const struct multipath_wildcard multipath_group_wildcards[] = {
	{ 's', "selector", .write = write_selector },
	{ 'p', "pri", .write = write_group_priority },
	{ 't', "dm_st", .write = write_group_state },
	{ 'M', "marginal_st", .write = write_group_marginal },
	{ 0 },
};
