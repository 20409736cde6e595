/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Sense data decoding: fixed and descriptor format, deferred errors and truncated data. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "base/array.h"

#include "pathd/scsi-sense.h"

struct row {
	const char *name;
	uint8_t bytes[40];
	size_t length;
	struct scsi_sense sense;
	const char *text;
};

#define UA_POWER_ON "6/29/00 power on, reset, or bus device reset occurred"

static const struct row rows[] = {
	{ "empty buffer", { 0 }, 0, { 0 }, "no sense data" },
	{ "tgt power-on unit attention",
	  { 0x70, 0, 6, 0, 0, 0, 0, 10, 0, 0, 0, 0, 0x29 },
	  18,
	  { .valid = true, .key = 6, .asc = 0x29 },
	  UA_POWER_ON },
	{ "istgt power-on unit attention with INFORMATION 0",
	  { 0xf0, 0, 6, 0, 0, 0, 0, 10, 0, 0, 0, 0, 0x29 },
	  18,
	  { .valid = true, .key = 6, .asc = 0x29 },
	  UA_POWER_ON },
	{ "fixed, with a bad LBA",
	  { 0xf0, 0, 3, 1, 2, 3, 4, 10, 0, 0, 0, 0, 0x11 },
	  18,
	  { .valid = true, .key = 3, .asc = 0x11 },
	  "3/11/00 unrecovered read error" },
	{ "fixed, deferred",
	  { 0x71, 0, 3, 0, 0, 0, 0, 10, 0, 0, 0, 0, 0x0c },
	  18,
	  { .valid = true, .deferred = true, .key = 3, .asc = 0x0c },
	  "3/0c/00 write error (deferred)" },
	{ "fixed, with progress",
	  { 0x70, 0, 2, 0, 0, 0, 0, 10, 0, 0, 0, 0, 4, 4, 0, 0x80, 0x40, 0x00 },
	  18,
	  { .valid = true, .key = 2, .asc = 4, .ascq = 4 },
	  "2/04/04 format in progress" },
	{ "fixed, ADDITIONAL SENSE LENGTH 0 but codes sent",
	  { 0x70, 0, 5, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0x20 },
	  18,
	  { .valid = true, .key = 5, .asc = 0x20 },
	  "5/20/00 invalid command operation code" },
	{ "fixed, truncated before ASC",
	  { 0x70, 0, 5, 0, 0, 0, 0, 10, 0, 0, 0, 0 },
	  12,
	  { .valid = true, .key = 5 },
	  "5/00/00 no additional information" },
	{ "fixed, truncated before ASCQ",
	  { 0x70, 0, 2, 0, 0, 0, 0, 10, 0, 0, 0, 0, 0x04, 0x01 },
	  13,
	  { .valid = true, .key = 2, .asc = 4 },
	  "2/04/00 not ready, cause not reportable" },
	{ "fixed, truncated before the sense key", { 0x70, 0 }, 2, { 0 }, "no sense data" },
	{ "fixed, vendor bits around the key are ignored",
	  { 0x70, 0, 0xe5, 0, 0, 0, 0, 10, 0, 0, 0, 0, 0x25 },
	  18,
	  { .valid = true, .key = 5, .asc = 0x25 },
	  "5/25/00 logical unit not supported" },
	{ "descriptor, no descriptors",
	  { 0x72, 6, 0x2a, 9 },
	  8,
	  { .valid = true, .key = 6, .asc = 0x2a, .ascq = 9 },
	  "6/2a/09 capacity data has changed" },
	{ "descriptor, information",
	  { 0x72, 3, 0x11, 0, 0, 0, 0, 12, 0, 10, 0x80, 0, 0, 0, 0, 1, 2, 3, 4, 5 },
	  20,
	  { .valid = true, .key = 3, .asc = 0x11 },
	  "3/11/00 unrecovered read error" },
	{ "descriptor, information not valid",
	  { 0x72, 3, 0x11, 0, 0, 0, 0, 12, 0, 10, 0, 0, 0, 0, 0, 1, 2, 3, 4, 5 },
	  20,
	  { .valid = true, .key = 3, .asc = 0x11 },
	  "3/11/00 unrecovered read error" },
	{ "descriptor, unknown type followed by sense key specific",
	  { 0x73, 2, 4, 4, 0, 0, 0, 12, 0x80, 2, 0, 0, 2, 6, 0, 0, 0x80, 1, 2, 0 },
	  20,
	  { .valid = true, .deferred = true, .key = 2, .asc = 4, .ascq = 4 },
	  "2/04/04 format in progress (deferred)" },
	{ "descriptor, extends beyond the data",
	  { 0x72, 5, 0x24, 0, 0, 0, 0, 12, 0, 200 },
	  10,
	  { .valid = true, .key = 5, .asc = 0x24 },
	  "5/24/00 invalid field in CDB" },
	{ "descriptor, length exceeds the received data",
	  { 0x72, 5, 0x24, 0, 0, 0, 0, 244 },
	  8,
	  { .valid = true, .key = 5, .asc = 0x24 },
	  "5/24/00 invalid field in CDB" },
	{ "descriptor, truncated before ASCQ",
	  { 0x72, 6, 0x29 },
	  3,
	  { .valid = true, .key = 6, .asc = 0x29 },
	  UA_POWER_ON },
	{ "vendor response code", { 0x7f, 6, 0x29, 0 }, 18, { 0 }, "no sense data" },
	{ "deferred error without a sense key is invalid", { 0x71 }, 1, { 0 }, "no sense data" },
	{ "unknown ASC is described by its sense key",
	  { 0x72, 6, 0x5a, 1 },
	  8,
	  { .valid = true, .key = 6, .asc = 0x5a, .ascq = 1 },
	  "6/5a/01 unit attention" },
};

static void check_row(void **state)
{
	const struct row *row = *state;
	struct scsi_sense sense;
	char text[96];

	memset(&sense, 0xee, sizeof(sense));
	assert_int_equal(scsi_sense_decode(row->bytes, row->length, &sense), row->sense.valid);
	assert_int_equal(sense.valid, row->sense.valid);
	assert_int_equal(sense.deferred, row->sense.deferred);
	assert_int_equal(sense.key, row->sense.key);
	assert_int_equal(sense.asc, row->sense.asc);
	assert_int_equal(sense.ascq, row->sense.ascq);
	scsi_sense_format(&sense, text, sizeof(text));
	assert_string_equal(text, row->text);
}

int main(void)
{
	struct CMUnitTest tests[ARRAY_SIZE(rows)] = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		tests[i].name = rows[i].name;
		tests[i].test_func = check_row;
		tests[i].initial_state = (void *)&rows[i];
	}
	return cmocka_run_group_tests_name("scsi sense", tests, NULL, NULL);
}
