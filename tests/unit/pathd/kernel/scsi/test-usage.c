/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Detection of disk users that appear neither in sysfs nor in the mount table. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdio.h>
#include <string.h>
#include <systemd/sd-event.h>

#include "base/array.h"
#include "kernel/scsi/disks-private.h"

#define DEVICE 1

static struct disks disks;
static struct sdev *sdev;
static struct {
	uint64_t now_ms;
	unsigned int reads, writes, probes;
	unsigned int inflight, busy, own_commands;
	bool exists, mapped;
	const char *state;
} host;

/* ---- replacements for the clock, sysfs and the O_EXCL probe ---- */

int sd_event_now(sd_event *event, clockid_t clock, uint64_t *usec)
{
	*usec = host.now_ms * 1000;
	return 0;
}

bool sysfs_exists(const struct disk_address *address, const char *directory, const char *name)
{
	return host.exists;
}

bool sysfs_is_mapped(const struct disk_address *address, const char *name)
{
	return host.mapped;
}

bool sysfs_read_attribute(const struct disk_address *address, const char *file, char *out,
			  size_t size)
{
	if (strcmp(file, "state") == 0) {
		snprintf(out, size, "%s", host.state);
		return host.exists;
	}
	if (strcmp(file, "block/sdb/inflight") == 0)
		return snprintf(out, size, "%8u %8u", 1, host.inflight - 1) > 0;
	if (strcmp(file, "device_busy") == 0)
		return snprintf(out, size, "%u", host.busy) > 0;
	assert_string_equal(file, "block/sdb/stat");
	snprintf(out, size, "%8u 11 12 13 %8u 15 16 17 0 18 19", host.reads, host.writes);
	return host.exists;
}

void probe_exclusive_open(struct disks *all, struct sdev *probed)
{
	host.probes++;
}

uint32_t channel_count_sent(const struct sdev *counted)
{
	return host.own_commands;
}

static int set_up(void **state)
{
	memset(&disks, 0, sizeof(disks));
	memset(&host, 0, sizeof(host));
	host.exists = true;
	list_init(&disks.table.ports);
	disk_table_open(&disks.table);
	sdev = disk_table_add(&disks.table, disk_table_port(&disks.table, &(struct disk_port){ 0 }),
			      0);
	disk_table_set_device(&disks.table, sdev, DEVICE);
	strcpy(sdev->block_name, "sdb");
	return 0;
}

static int tear_down(void **state)
{
	struct port *port = sdev->port;

	disk_table_remove(&disks.table, sdev);
	disk_table_remove_port(port);
	disk_table_close(&disks.table);
	return 0;
}

static bool in_use(void)
{
	return disks_has_hidden_user(&disks, DEVICE, true);
}

static void mapped_or_removed_disk_is_not_plain(void **state)
{
	assert_true(disks_is_plain(&disks, DEVICE));
	host.mapped = true;
	assert_false(disks_is_plain(&disks, DEVICE));
	host.mapped = host.exists = false;
	assert_false(disks_is_plain(&disks, DEVICE));
}

static void only_a_command_that_is_neither_io_nor_pathds_is_a_passthrough(void **state)
{
	host.busy = host.inflight = 3;
	assert_false(disks_has_passthrough(&disks, DEVICE));
	host.busy++;
	assert_true(disks_has_passthrough(&disks, DEVICE));
	host.own_commands++;
	assert_false(disks_has_passthrough(&disks, DEVICE));
}

static void only_a_running_or_blocked_disk_keeps_io(void **state)
{
	static const char *const states[] = { "running", "blocked", "transport-offline", "offline",
					      "cancel" };

	for (size_t i = 0; i < ARRAY_SIZE(states); i++) {
		host.state = states[i];
		assert_int_equal(disks_keeps_io(&disks, DEVICE), i < 2);
	}
	host.state = "blocked";
	host.exists = false;
	assert_false(disks_keeps_io(&disks, DEVICE));
}

static void reads_do_not_mark_a_disk_as_used(void **state)
{
	host.reads = 40;
	assert_false(in_use());
}

static void write_marks_a_disk_as_used_for_a_limited_time(void **state)
{
	host.writes = 1;
	assert_true(in_use());
	host.now_ms = DISK_USAGE_WRITE_MS - 1;
	assert_true(in_use());
	host.now_ms = DISK_USAGE_WRITE_MS;
	assert_false(in_use());
}

static void writes_of_a_known_user_are_ignored(void **state)
{
	host.writes = 1;
	assert_true(in_use());
	disks_ignore_writes(&disks, DEVICE);
	host.writes = 2; /* by umount */
	assert_false(in_use());
	host.writes = 3;
	assert_true(in_use());
}

static void disk_is_free_when_its_exclusive_user_closes_it(void **state)
{
	sdev->has_exclusive_user = true;
	assert_true(in_use());
	host.writes = 5;
	assert_true(in_use());
	assert_int_equal(host.probes, 2);
	host.writes = 6;
	sdev->has_exclusive_user = false;
	assert_false(in_use());
}

static void free_disk_is_probed_only_after_io(void **state)
{
	host.reads = 1;
	disks_has_hidden_user(&disks, DEVICE, false);
	assert_int_equal(host.probes, 0);
	in_use();
	in_use();
	assert_int_equal(host.probes, 1);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(mapped_or_removed_disk_is_not_plain),
		TEST(only_a_command_that_is_neither_io_nor_pathds_is_a_passthrough),
		TEST(only_a_running_or_blocked_disk_keeps_io),
		TEST(reads_do_not_mark_a_disk_as_used),
		TEST(write_marks_a_disk_as_used_for_a_limited_time),
		TEST(writes_of_a_known_user_are_ignored),
		TEST(disk_is_free_when_its_exclusive_user_closes_it),
		TEST(free_disk_is_probed_only_after_io),
	};

	return cmocka_run_group_tests_name("disk usage", tests, NULL, NULL);
}
