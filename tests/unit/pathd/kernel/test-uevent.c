/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sysmacros.h>

#include "base/array.h"
#include "kernel/uevent.h"

#define PATH "/devices/platform/host2/session1/target2:0:0/2:0:0:0"

struct row {
	const char *name;
	const char *text; /* '|' represents a NUL; a final NUL is appended */
	int result;
	enum uevent_action action;
	enum uevent_subject subject;
	const char *attention;
	bool is_disk_type;
	unsigned int device_major, device_minor;
};

static const struct row rows[] = {
	{ "a SCSI disk is added",
	  "add@" PATH "|ACTION=add|DEVPATH=" PATH
	  "|SUBSYSTEM=scsi|DEVTYPE=scsi_device|MODALIAS=scsi:t-0x00|SEQNUM=1",
	  0, UEVENT_ADD, UEVENT_SCSI_DEVICE, "", true, 0, 0 },
	{ "an enclosure is added",
	  "add@" PATH "|SUBSYSTEM=scsi|DEVTYPE=scsi_device|MODALIAS=scsi:t-0x0d", 0, UEVENT_ADD,
	  UEVENT_SCSI_DEVICE, "", false, 0, 0 },
	{ "a unit attention",
	  "change@" PATH "|SUBSYSTEM=scsi|DEVTYPE=scsi_device|SDEV_UA=CAPACITY_DATA_HAS_CHANGED", 0,
	  UEVENT_CHANGE, UEVENT_SCSI_DEVICE, "CAPACITY_DATA_HAS_CHANGED", false, 0, 0 },
	{ "a synthetic change event",
	  "change@" PATH "/block/sdb|MAJOR=8|MINOR=16|DEVTYPE=disk|SUBSYSTEM=block|SYNTH_UUID=0", 0,
	  UEVENT_OTHER, UEVENT_DISK, "", false, 8, 16 },
	{ "a SCSI target is ignored",
	  "add@/devices/platform/host2/session1/target2:0:0|SUBSYSTEM=scsi|DEVTYPE=scsi_target", 0,
	  UEVENT_ADD, UEVENT_IRRELEVANT, "", false, 0, 0 },
	{ "a SCSI host is removed",
	  "remove@/devices/platform/host2/scsi_host/host2|SUBSYSTEM=scsi_host", 0, UEVENT_REMOVE,
	  UEVENT_SCSI_HOST, "", false, 0, 0 },
	{ "an sg node",
	  "add@" PATH "/scsi_generic/sg300|SUBSYSTEM=scsi_generic|MAJOR=21|MINOR=300|DEVNAME=sg300",
	  0, UEVENT_ADD, UEVENT_SCSI_GENERIC, "", false, 21, 300 },
	{ "a block device",
	  "add@" PATH "/block/sdb|MAJOR=8|MINOR=16|DEVNAME=sdb|DEVTYPE=disk|SUBSYSTEM=block", 0,
	  UEVENT_ADD, UEVENT_DISK, "", false, 8, 16 },
	{ "a partition is ignored",
	  "add@" PATH "/block/sdb/sdb1|MAJOR=8|MINOR=17|DEVTYPE=partition|SUBSYSTEM=block", 0,
	  UEVENT_ADD, UEVENT_IRRELEVANT, "", false, 8, 17 },
	{ "an irrelevant action", "bind@" PATH "|SUBSYSTEM=scsi|DEVTYPE=scsi_device", 0,
	  UEVENT_OTHER, UEVENT_SCSI_DEVICE, "", false, 0, 0 },
	{ "an action that only starts with add", "addition@" PATH "|SUBSYSTEM=scsi", 0,
	  UEVENT_OTHER, UEVENT_IRRELEVANT, "", false, 0, 0 },
	{ "no properties", "add@" PATH, 0, UEVENT_ADD, UEVENT_IRRELEVANT, "", false, 0, 0 },
	{ "a libudev message is rejected", "libudev|whatever@/x", -EBADMSG, 0, 0, "", false, 0, 0 },
	{ "an invalid device path is rejected", "add@devices", -EBADMSG, 0, 0, "", false, 0, 0 },
};

static size_t build_message(const char *text, char *out)
{
	const size_t length = strlen(text) + 1;

	memcpy(out, text, length);
	for (size_t i = 0; i < length; i++)
		if (out[i] == '|')
			out[i] = '\0';
	return length;
}

static void check_row(void **state)
{
	const struct row *row = *state;
	char bytes[512];
	const size_t length = build_message(row->text, bytes);
	struct uevent uevent = { 0 };

	assert_int_equal(uevent_decode(bytes, length, &uevent), row->result);
	if (row->result < 0)
		return;
	assert_int_equal(uevent.action, row->action);
	assert_int_equal(uevent.subject, row->subject);
	assert_string_equal(uevent.attention, row->attention);
	assert_int_equal(uevent.is_disk_type, row->is_disk_type);
	assert_true(uevent.device == makedev(row->device_major, row->device_minor));
	assert_string_equal(uevent.name, strrchr(uevent.path, '/') + 1);
}

/* Decoding a truncated message must not read beyond its end. The sanitizer checks this. */
static void truncated_uevent_is_decoded_in_bounds(void **state)
{
	char whole[512];

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		const size_t length = build_message(rows[i].text, whole);

		for (size_t cut = 0; cut < length; cut++) {
			char *bytes = malloc(cut + 1);
			struct uevent uevent;

			assert_non_null(bytes);
			memcpy(bytes, whole, cut);
			if (cut > 0 && bytes[cut - 1] != '\0')
				assert_int_equal(uevent_decode(bytes, cut, &uevent), -EBADMSG);
			else if (cut == 0)
				assert_int_equal(uevent_decode(bytes, 0, &uevent), -EBADMSG);
			bytes[cut] = '\0';
			uevent_decode(bytes, cut + 1, &uevent);
			free(bytes);
		}
	}
}

int main(void)
{
	struct CMUnitTest tests[ARRAY_SIZE(rows) + 1] = {
		{ .name = "truncated messages are decoded within bounds",
		  .test_func = truncated_uevent_is_decoded_in_bounds },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		tests[i + 1].name = rows[i].name;
		tests[i + 1].test_func = check_row;
		tests[i + 1].initial_state = (void *)&rows[i];
	}
	return cmocka_run_group_tests_name("disks: uevents", tests, NULL, NULL);
}
