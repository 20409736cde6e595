/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests building dm-multipath tables, and parsing those of the kernel and of multipathd. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <sys/sysmacros.h>

#include <cmocka.h>

#include "base/array.h"
#include "base/cleanup.h"
#include "kernel/dm/table.h"
#include "kernel/maps.h"

/* ---- building: each path is its group number, followed by x if it is unusable ---- */

struct build_row {
	const char *name;
	const char *policy;
	const char *paths; /* devices 8:16, 8:32 and so on */
	bool queue;
	const char *text;
};

static const struct build_row builds[] = {
	{ "round-robin: one group", "round-robin", "0 0", true,
	  "1 queue_if_no_path 0 1 1 round-robin 0 2 1 8:16 1 8:32 1" },
	{ "no queueing", "round-robin", "0 0", false, "0 0 1 1 round-robin 0 2 1 8:16 1 8:32 1" },
	{ "failover: one group per path, in order", "failover", "1 0 2", true,
	  "1 queue_if_no_path 0 3 1 queue-length 0 1 1 8:32 1 queue-length 0 1 1 8:16 1 "
	  "queue-length 0 1 1 8:48 1" },
	{ "subset: the primaries, then each standby", "round-robin-subset", "0 0 1 2", false,
	  "0 0 3 1 round-robin 0 2 1 8:16 1 8:32 1 round-robin 0 1 1 8:48 1 "
	  "round-robin 0 1 1 8:64 1" },
	{ "least-queue-depth: queue-length", "least-queue-depth", "0 0", false,
	  "0 0 1 1 queue-length 0 2 1 8:16 1 8:32 1" },
	{ "weighted-paths: groups are ordered by weight", "weighted-paths", "1 0", false,
	  "0 0 2 1 queue-length 0 1 1 8:32 1 queue-length 0 1 1 8:16 1" },
	{ "least-blocks: service-time with equal throughput", "least-blocks", "0 0", false,
	  "0 0 1 1 service-time 0 2 2 8:16 1 1 8:32 1 1" },
	{ "group numbers may have gaps", "round-robin", "7 4294967294 7", false,
	  "0 0 2 1 round-robin 0 2 1 8:16 1 8:48 1 round-robin 0 1 1 8:32 1" },
	{ "a failed path stays in the table", "round-robin", "0 0x 0", false,
	  "0 0 1 1 round-robin 0 3 1 8:16 1 8:32 1 8:48 1" },
	{ "a group of failed paths is not the initial group", "failover", "0x 1x 2", false,
	  "0 0 3 3 queue-length 0 1 1 8:16 1 queue-length 0 1 1 8:32 1 queue-length 0 1 1 8:48 1" },
	{ "the first group is the initial group if all paths have failed", "failover", "0x 1x",
	  false, "0 0 2 1 queue-length 0 1 1 8:16 1 queue-length 0 1 1 8:32 1" },
	{ "no path, queueing", "round-robin", "", true, "1 queue_if_no_path 0 0 0" },
	{ "no path, failing", "round-robin", "", false, "0 0 0 0" },
};

static size_t read_paths(const char *text, struct dm_maps_path *paths)
{
	size_t count = 0;
	char *end;

	while (*text) {
		paths[count] = (struct dm_maps_path){
			.device = makedev(8, 16 * (count + 1)),
			.group = (uint32_t)strtoul(text, &end, 10),
		};
		paths[count++].usable = *end != 'x';
		text = end + (*end == 'x');
		text += *text == ' ';
	}
	return count;
}

static struct dm_table *build(const char *policy, const char *text, bool queue)
{
	struct dm_maps_path paths[POLICY_PATHS_MAX];
	const struct dm_maps_config config = {
		.size_sectors = 2048,
		.spec.policy = policy_find(policy),
		.paths = paths,
		.path_count = read_paths(text, paths),
	};

	return dm_table_build(&config, queue);
}

static void assert_same(const struct dm_table *a, const struct dm_table *b)
{
	assert_int_equal(a->size_sectors, b->size_sectors);
	assert_int_equal(a->queue, b->queue);
	assert_int_equal(a->bio_mode, b->bio_mode);
	assert_int_equal(a->plain, b->plain);
	assert_int_equal(a->group_count, b->group_count);
	assert_int_equal(a->current, b->current);
	assert_string_equal(a->selector, b->selector);
	assert_string_equal(a->path_args, b->path_args);
	assert_int_equal(a->path_count, b->path_count);
	for (size_t i = 0; i < a->path_count; i++) {
		assert_int_equal(a->paths[i].device, b->paths[i].device);
		assert_int_equal(a->paths[i].group, b->paths[i].group);
	}
}

static void check_build(void **state)
{
	const struct build_row *row = *state;
	cleanup(freep) struct dm_table *table = build(row->policy, row->paths, row->queue);
	cleanup(freep) struct dm_table *read = NULL;
	char text[DM_TABLE_TEXT_MAX];

	dm_table_format(table, text);
	assert_string_equal(text, row->text);
	assert_int_equal(dm_table_parse(2048, text, &read, NULL), 0);
	assert_same(table, read);
}

static void the_largest_table_fits(void **state)
{
	struct dm_maps_path paths[POLICY_PATHS_MAX] = { 0 };
	const struct dm_maps_config config = {
		.size_sectors = UINT64_MAX,
		.spec.policy = policy_find("least-blocks"),
		.paths = paths,
		.path_count = POLICY_PATHS_MAX,
	};
	cleanup(freep) struct dm_table *table = NULL, *read = NULL;
	char text[DM_TABLE_TEXT_MAX];

	for (uint32_t i = 0; i < POLICY_PATHS_MAX; i++) {
		paths[i].device = makedev(4095, 1048575 - i);
		paths[i].group = i;
	}
	table = dm_table_build(&config, true);
	table->bio_mode = true;
	dm_table_format(table, text);
	assert_int_equal(dm_table_parse(UINT64_MAX, text, &read, NULL), 0);
	assert_same(table, read);
}

/* ---- parsing ---- */

struct parse_row {
	const char *name;
	const char *text;
	int result;
	const char *formatted; /* as pathd formats it; NULL: the table is not plain */
};

static const struct parse_row parses[] = {
	{ "service-time table from multipathd",
	  "2 queue_if_no_path retain_attached_hw_handler 1 alua 2 2 service-time 0 1 2 8:16 1 1 "
	  "service-time 0 1 2 8:32 1 1",
	  0, "1 queue_if_no_path 0 2 2 service-time 0 1 2 8:16 1 1 service-time 0 1 2 8:32 1 1" },
	{ "retries of the hardware handler",
	  "5 queue_if_no_path pg_init_retries 50 pg_init_delay_msecs 2000 1 alua 1 1 round-robin 0 1 1 "
	  "8:16 1",
	  0, "1 queue_if_no_path 0 1 1 round-robin 0 1 1 8:16 1" },
	{ "bio mode is kept", "3 queue_if_no_path queue_mode bio 0 1 1 round-robin 0 1 1 8:16 1", 0,
	  "3 queue_if_no_path queue_mode bio 0 1 1 round-robin 0 1 1 8:16 1" },
	{ "other queue modes are treated as the default",
	  "2 queue_mode mq 0 1 1 round-robin 0 1 1 8:16 1", 0, "0 0 1 1 round-robin 0 1 1 8:16 1" },
	{ "a trailing space, as the kernel prints it", "0 0 1 1 round-robin 0 2 1 8:16 1 8:32 1 ",
	  0, "0 0 1 1 round-robin 0 2 1 8:16 1 8:32 1" },
	{ "no path arguments", "0 0 1 1 historical-service-time 0 1 0 8:16 ", 0,
	  "0 0 1 1 historical-service-time 0 1 0 8:16" },
	{ "selector arguments are skipped", "0 0 1 1 historical-service-time 2 972 0 1 0 8:16", 0,
	  "0 0 1 1 historical-service-time 0 1 0 8:16" },
	{ "two selectors", "0 0 2 1 round-robin 0 1 1 8:16 1 queue-length 0 1 1 8:32 1", 0, NULL },
	{ "paths of different throughput", "0 0 1 1 service-time 0 2 2 8:16 1 1 8:32 1 2", 0,
	  NULL },
	{ "a long path argument", "0 0 1 1 io-affinity 0 1 1 8:16 ffffffffffffffff", 0, NULL },
	{ "empty", "", -EINVAL, NULL },
	{ "only features", "1 queue_if_no_path", -EINVAL, NULL },
	{ "too many features", "9 a b c d e f g h i 0 0 0", -EINVAL, NULL },
	{ "initial group 0 with groups", "0 0 1 0 round-robin 0 1 1 8:16 1", -EINVAL, NULL },
	{ "initial group out of range", "0 0 1 2 round-robin 0 1 1 8:16 1", -EINVAL, NULL },
	{ "a group without paths", "0 0 1 1 round-robin 0 0 1", -EINVAL, NULL },
	{ "a path is missing", "0 0 1 1 round-robin 0 2 1 8:16 1", -EINVAL, NULL },
	{ "an extra argument", "0 0 1 1 round-robin 0 1 1 8:16 1 1", -EINVAL, NULL },
	{ "a path by name", "0 0 1 1 round-robin 0 1 1 sda 1", -EINVAL, NULL },
	{ "a device number without a minor", "0 0 1 1 round-robin 0 1 1 8: 1", -EINVAL, NULL },
	{ "a major number out of range", "0 0 1 1 round-robin 0 1 1 4096:1 1", -EINVAL, NULL },
	{ "a minor number out of range", "0 0 1 1 round-robin 0 1 1 8:1048576 1", -EINVAL, NULL },
	{ "a negative count", "0 0 -1 1", -EINVAL, NULL },
	{ "a count that overflows", "0 0 18446744073709551616 1", -EINVAL, NULL },
	{ "more groups than the kernel accepts", "0 0 1025 1", -EINVAL, NULL },
	{ "linear", "8:16 0", -EINVAL, NULL },
};

static void check_parse(void **state)
{
	const struct parse_row *row = *state;
	cleanup(freep) struct dm_table *table = NULL;
	struct fault fault = { 0 };
	char text[DM_TABLE_TEXT_MAX];

	assert_int_equal(dm_table_parse(2048, row->text, &table, &fault), row->result);
	assert_int_equal(fault.code, row->result);
	assert_int_equal(table != NULL, row->result == 0);
	if (row->result < 0)
		return;
	assert_int_equal(table->plain, row->formatted != NULL);
	if (!row->formatted)
		return;
	dm_table_format(table, text);
	assert_string_equal(text, row->formatted);
}

static void too_many_paths_return_e2big(void **state)
{
	char text[DM_TABLE_TEXT_MAX] = "0 0 1 1 round-robin 0 65 1";
	cleanup(freep) struct dm_table *table = NULL;

	for (unsigned int i = 0; i < 65; i++)
		sprintf(text + strlen(text), " 8:%u 1", i);
	assert_int_equal(dm_table_parse(2048, text, &table, NULL), -E2BIG);
	assert_null(table);
}

/* ---- status ---- */

#define TWO_GROUPS "0 0 2 1 round-robin 0 2 1 8:16 1 8:32 1 round-robin 0 1 1 8:48 1"
#define QUEUE_LENGTH "0 0 1 1 queue-length 0 2 1 8:16 1 8:32 1"
#define SERVICE_TIME "0 0 1 1 service-time 0 2 2 8:16 1 1 8:32 1 1"

struct status_row {
	const char *name;
	const char *table;
	const char *text;
	int result;
	uint32_t current;
	const char *paths; /* for each path: A or F, fail count, and i if it is idle */
};

static const struct status_row statuses[] = {
	{ "round-robin", TWO_GROUPS, "2 0 0 0 2 1 A 0 2 0 8:16 A 0 8:32 F 3 E 0 1 0 8:48 A 0 ", 0,
	  0, "A0 F3 A0" },
	{ "the second group is in use", TWO_GROUPS,
	  "2 0 0 0 2 2 E 0 2 0 8:16 F 1 8:32 F 1 A 0 1 0 8:48 A 0", 0, 1, "F1 F1 A0" },
	{ "a bypassed group", TWO_GROUPS, "2 1 0 0 2 2 D 0 2 0 8:16 A 0 8:32 A 0 E 0 1 0 8:48 A 0",
	  0, 1, "A0 A0 A0" },
	{ "queue-length counts I/Os", QUEUE_LENGTH, "2 0 0 0 1 1 A 0 2 1 8:16 F 1 10 8:32 F 1 0", 0,
	  0, "F1 F1i" },
	{ "a negative count is not idle", QUEUE_LENGTH,
	  "2 0 0 0 1 1 A 0 2 1 8:16 A 0 -1 8:32 A 0 0", 0, 0, "A0 A0i" },
	{ "service-time's count of bytes can wrap to 0", SERVICE_TIME,
	  "2 0 0 0 1 1 A 0 2 2 8:16 A 0 4096 1 8:32 F 1 0 1", 0, 0, "A0 F1" },
	{ "the count is not exact in bio mode", "2 queue_mode bio 0 1 1 queue-length 0 1 1 8:16 1",
	  "2 0 0 0 1 1 A 0 1 1 8:16 F 1 0", 0, 0, "F1" },
	{ "the value of another selector is no count", "0 0 1 1 io-affinity 0 1 1 8:16 1",
	  "2 0 0 0 1 1 A 0 1 1 8:16 F 1 0", 0, 0, "F1" },
	{ "a table with two selectors has no count",
	  "0 0 2 1 queue-length 0 1 1 8:16 1 io-affinity 0 1 1 8:32 1",
	  "2 0 0 0 2 1 A 0 1 1 8:16 A 0 0 E 0 1 1 8:32 F 1 0", 0, 0, "A0 F1" },
	{ "the status of a replaced selector has no count", QUEUE_LENGTH,
	  "2 0 0 0 1 1 A 0 2 2 8:16 A 0 0 1 8:32 F 1 0 1", 0, 0, "A0 F1" },
	{ "historical-service-time has three status values",
	  "0 0 1 1 historical-service-time 0 1 0 8:16",
	  "2 0 0 0 1 1 A 2 972 0 1 3 8:16 A 0 100 2 3", 0, 0, "A0" },
	{ "an empty table", "0 0 0 0", "2 0 0 0 0 0", 0, 0, "" },
	{ "nothing", TWO_GROUPS, "", -EINVAL, 0, NULL },
	{ "status of another table: one group fewer", TWO_GROUPS,
	  "2 0 0 0 1 1 A 0 2 0 8:16 A 0 8:32 A 0", -EINVAL, 0, NULL },
	{ "status of another table: different paths", TWO_GROUPS,
	  "2 0 0 0 2 1 A 0 2 0 8:16 F 0 8:64 F 0 E 0 1 0 8:48 F 0", -EINVAL, 0, NULL },
	{ "status of another table: one path fewer", TWO_GROUPS,
	  "2 0 0 0 2 1 A 0 1 0 8:16 F 0 E 0 1 0 8:48 F 0", -EINVAL, 0, NULL },
	{ "status of another table: one path more", QUEUE_LENGTH,
	  "2 0 0 0 1 1 A 0 3 1 8:16 F 0 0 8:32 F 0 0 8:48 F 0 0", -EINVAL, 0, NULL },
	{ "an invalid path state", QUEUE_LENGTH, "2 0 0 0 1 1 A 0 2 1 8:16 X 0 0 8:32 F 0 0",
	  -EINVAL, 0, NULL },
	{ "an invalid group state", QUEUE_LENGTH, "2 0 0 0 1 1 X 0 2 1 8:16 F 0 0 8:32 F 0 0",
	  -EINVAL, 0, NULL },
	{ "no group in use", QUEUE_LENGTH, "2 0 0 0 1 0 E 0 2 1 8:16 F 0 0 8:32 F 0 0", -EINVAL, 0,
	  NULL },
	{ "cut", QUEUE_LENGTH, "2 0 0 0 1 1 A 0 2 1 8:16 F 0 0 8:32 F 0", -EINVAL, 0, NULL },
	{ "an extra argument", QUEUE_LENGTH, "2 0 0 0 1 1 A 0 2 1 8:16 F 0 0 8:32 F 0 0 0", -EINVAL,
	  0, NULL },
};

static void check_status(void **state)
{
	const struct status_row *row = *state;
	cleanup(freep) struct dm_table *table = NULL;
	struct fault fault = { 0 };
	char text[256] = "";

	assert_int_equal(dm_table_parse(2048, row->table, &table, NULL), 0);
	assert_int_equal(dm_status_apply(table, row->text, &fault), row->result);
	assert_int_equal(fault.code, row->result);
	assert_int_equal(table->current, row->current);
	for (size_t i = 0; i < table->path_count; i++) {
		const struct dm_table_path *path = &table->paths[i];

		if (row->result < 0)
			assert_true(path->active);
		sprintf(text + strlen(text), "%s%c%u%s", i ? " " : "", path->active ? 'A' : 'F',
			path->fail_count, path->idle ? "i" : "");
	}
	if (row->paths)
		assert_string_equal(text, row->paths);
}

int main(void)
{
	struct CMUnitTest tests[ARRAY_SIZE(builds) + ARRAY_SIZE(parses) + ARRAY_SIZE(statuses) +
				2] = {
		{ .name = "the largest table fits", .test_func = the_largest_table_fits },
		{ .name = "too many paths return E2BIG", .test_func = too_many_paths_return_e2big },
	};
	size_t count = 2;

	for (size_t i = 0; i < ARRAY_SIZE(builds); i++)
		tests[count++] = (struct CMUnitTest){ .name = builds[i].name,
						      .test_func = check_build,
						      .initial_state = (void *)&builds[i] };
	for (size_t i = 0; i < ARRAY_SIZE(parses); i++)
		tests[count++] = (struct CMUnitTest){ .name = parses[i].name,
						      .test_func = check_parse,
						      .initial_state = (void *)&parses[i] };
	for (size_t i = 0; i < ARRAY_SIZE(statuses); i++)
		tests[count++] = (struct CMUnitTest){ .name = statuses[i].name,
						      .test_func = check_status,
						      .initial_state = (void *)&statuses[i] };
	return cmocka_run_group_tests_name("dm table", tests, NULL, NULL);
}
