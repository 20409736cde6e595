/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* PERSISTENT RESERVE IN through SG_IO, against a device that returns CHECK CONDITION once. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <scsi/sg.h>
#include <string.h>

#include "lib/pr-in.h"
#include "base/array.h"

static const struct row {
	const char *name;
	uint8_t sense[8];
	int result;
} rows[] = {
	{ "fixed format: a unit attention is retried", { 0x70, 0, 0x06 }, SCSI_PR_IN_MAX },
	{ "fixed format: ILLEGAL REQUEST means not supported", { 0x70, 0, 0x05 }, -EOPNOTSUPP },
	{ "descriptor format: a unit attention is retried", { 0x72, 0x06, 0x29 }, SCSI_PR_IN_MAX },
	{ "descriptor format: ILLEGAL REQUEST means not supported",
	  { 0x72, 0x05, 0x24 },
	  -EOPNOTSUPP },
	{ "descriptor format: the ASC is not read as the key", { 0x72, 0x03, 0x15 }, -EIO },
};

static const struct row *pending;

int __wrap_ioctl(int fd, unsigned long request, struct sg_io_hdr *header);

int __wrap_ioctl(int fd, unsigned long request, struct sg_io_hdr *header)
{
	if (pending) {
		header->status = 0x02;
		header->sb_len_wr = sizeof(pending->sense);
		memcpy(header->sbp, pending->sense, sizeof(pending->sense));
	}
	pending = NULL;
	return 0;
}

static void check_row(void **state)
{
	static uint8_t data[SCSI_PR_IN_MAX];
	const struct row *row = *state;
	struct fault fault = { 0 };

	pending = row;
	assert_int_equal(send_pr_in(-1, SCSI_PR_READ_KEYS, data, &fault), row->result);
}

int main(void)
{
	struct CMUnitTest tests[ARRAY_SIZE(rows)] = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		tests[i].name = rows[i].name;
		tests[i].test_func = check_row;
		tests[i].initial_state = (void *)&rows[i];
	}
	return cmocka_run_group_tests_name("PERSISTENT RESERVE IN", tests, NULL, NULL);
}
