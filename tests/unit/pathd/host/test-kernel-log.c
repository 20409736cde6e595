/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/array.h"
#include "host/kernel-log.h"

static const struct row {
	const char *name, *record;
	enum kernel_log_kind kind;
	struct kernel_log_error expected;
} rows[] = {
	{ "full thin pool",
	  "3,1,2,-;critical space allocation error, dev dm-3, sector 0 op 0x1:(WRITE) flags 0x8800",
	  .kind = KERNEL_LOG_WRITE, .expected = { .device = "dm-3", .error = ENOSPC } },
	{ "reservation conflict in Linux 5.10",
	  "3,1,2,-;blk_update_request: critical nexus error, dev sdab, sector 8 op 0x0:(READ)",
	  .kind = KERNEL_LOG_READ, .expected = { .device = "sdab", .error = EBADE } },
	{ "reservation conflict in newer kernels",
	  "3,1,2,-,caller=T9;reservation conflict error, dev dm-0, sector 8 op 0x1:(WRITE)",
	  .kind = KERNEL_LOG_WRITE, .expected = { .device = "dm-0", .error = EBADE } },
	{ "medium error", "3,1,2,-;critical medium error, dev sda, sector 64 op 0x0:(READ)",
	  .kind = KERNEL_LOG_READ, .expected = { .device = "sda", .error = ENODATA } },
	{ "failed flush counts as a write", "3,1,2,-;I/O error, dev dm-1, sector 0 op 0x2:(FLUSH)",
	  .kind = KERNEL_LOG_WRITE, .expected = { .device = "dm-1", .error = EIO } },
	{ "rejected WRITE SAME is no write error",
	  "3,1,2,-;critical target error, dev dm-1, sector 0 op 0x9:(WRITE_ZEROES)",
	  .kind = KERNEL_LOG_OPTIONAL, .expected = { .device = "dm-1", .error = EREMOTEIO } },
	{ "ext4 becomes read-only", "2,1,2,-;EXT4-fs (sda1): Remounting filesystem read-only",
	  .kind = KERNEL_LOG_FILE_SYSTEM, .expected = { .device = "sda1" } },
	{ "journal is aborted", "3,1,2,-;Aborting journal on device dm-12-8.",
	  .kind = KERNEL_LOG_FILE_SYSTEM, .expected = { .device = "dm-12" } },
	{ "XFS cannot write its log", "1,1,2,-;XFS (dm-2): log I/O error -5",
	  .kind = KERNEL_LOG_FILE_SYSTEM, .expected = { .device = "dm-2" } },
	{ "btrfs becomes read-only", "6,1,2,-;BTRFS info (device dm-2: state EA): forced readonly",
	  .kind = KERNEL_LOG_FILE_SYSTEM, .expected = { .device = "dm-2" } },
	{ "XFS retries a metadata write", "1,1,2,-;XFS (dm-2): metadata I/O error in",
	  .kind = KERNEL_LOG_OTHER },
	{ "record from user space is ignored",
	  "11,1,2,-;I/O error, dev dm-1, sector 0 op 0x1:(WRITE)", .kind = KERNEL_LOG_OTHER },
	{ "name of a crashed program is ignored",
	  "6,1,2,-;XFS (sda[7]: segfault at 0 in ): log I/O error", .kind = KERNEL_LOG_OTHER },
	{ "truncated record is ignored", "3,1,2,-;I/O error, dev dm-1", .kind = KERNEL_LOG_OTHER },
	{ "empty record is ignored", "", .kind = KERNEL_LOG_OTHER },
};

static void check_row(void **state)
{
	const struct row *row = *state;
	struct kernel_log_error found;

	assert_int_equal(kernel_log_parse(row->record, &found), row->kind);
	if (row->kind == KERNEL_LOG_OTHER)
		return;
	assert_string_equal(found.device, row->expected.device);
	assert_int_equal(found.error, row->expected.error);
}

int main(void)
{
	struct CMUnitTest tests[ARRAY_SIZE(rows)] = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		tests[i].name = rows[i].name;
		tests[i].test_func = check_row;
		tests[i].initial_state = (void *)&rows[i];
	}
	return cmocka_run_group_tests_name("kernel log", tests, NULL, NULL);
}
