/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <string.h>

#include "base/array.h"
#include "kernel/scsi/sg-command.h"

static void test_encode(void **state)
{
	uint8_t data[512], sense[SG_SENSE_MAX];
	struct plane_command command = {
		.cdb = { 0x28, 0, 0, 0, 0, 0, 0, 0, 1, 0 },
		.cdb_length = 10,
		.data_length = sizeof(data),
		.timeout_ms = 1500,
	};
	struct sg_io_hdr header;

	sg_command_encode(&command, data, sense, &command, &header);
	assert_int_equal(header.interface_id, 'S');
	assert_int_equal(header.dxfer_direction, SG_DXFER_FROM_DEV);
	assert_int_equal(header.dxfer_len, sizeof(data));
	assert_ptr_equal(header.dxferp, data);
	assert_int_equal(header.cmd_len, 10);
	assert_memory_equal(header.cmdp, command.cdb, 10);
	assert_ptr_equal(header.sbp, sense);
	assert_int_equal(header.mx_sb_len, SG_SENSE_MAX);
	assert_int_equal(header.timeout, 1500);
	assert_ptr_equal(header.usr_ptr, &command);

	command.data_out = true;
	sg_command_encode(&command, data, sense, NULL, &header);
	assert_int_equal(header.dxfer_direction, SG_DXFER_TO_DEV);
	command.data_length = 0;
	sg_command_encode(&command, data, sense, NULL, &header);
	assert_int_equal(header.dxfer_direction, SG_DXFER_NONE);
	assert_null(header.dxferp);
}

struct row {
	const char *name;
	struct sg_io_hdr header;
	enum plane_outcome outcome;
	uint8_t status;
	uint32_t transferred;
	uint32_t sense_length;
};

static const struct row rows[] = {
	{ "full transfer", { .dxfer_len = 512 }, PLANE_OUTCOME_RESPONSE, 0, 512, 0 },
	{ "partial transfer", { .dxfer_len = 255, .resid = 139 }, PLANE_OUTCOME_RESPONSE, 0, 116, 0 },
	{ "negative residual is treated as 0",
	  { .dxfer_len = 8, .resid = -4 },
	  PLANE_OUTCOME_RESPONSE,
	  0,
	  8,
	  0 },
	{ "residual above the length means no data",
	  { .dxfer_len = 8, .resid = 9 },
	  PLANE_OUTCOME_RESPONSE,
	  0,
	  0,
	  0 },
	{ "sense",
	  { .status = 2, .driver_status = 8, .sb_len_wr = 18 },
	  PLANE_OUTCOME_RESPONSE,
	  2,
	  0,
	  18 },
	{ "oversized sense data is truncated",
	  { .status = 2, .sb_len_wr = 252 },
	  PLANE_OUTCOME_RESPONSE,
	  2,
	  0,
	  SG_SENSE_MAX },
	{ "busy", { .status = 8 }, PLANE_OUTCOME_RESPONSE, 8, 0, 0 },
	{ "a reservation conflict of an older kernel",
	  { .status = 0x18, .host_status = 0x11 },
	  PLANE_OUTCOME_RESPONSE,
	  0x18,
	  0,
	  0 },
	{ "a medium error of an older kernel",
	  { .status = 2, .host_status = 0x13, .sb_len_wr = 18 },
	  PLANE_OUTCOME_RESPONSE,
	  2,
	  0,
	  18 },
	{ "timeout in the host status", { .host_status = 3 }, PLANE_OUTCOME_TIMEOUT, 0, 0, 0 },
	{ "timeout in the driver status", { .driver_status = 6 }, PLANE_OUTCOME_TIMEOUT, 0, 0, 0 },
	{ "damaged", { .host_status = 6 }, PLANE_OUTCOME_DIGEST, 0, 0, 0 },
	/* The session failed, so it is unknown whether the command was sent. */
	{ "no connection", { .host_status = 1, .dxfer_len = 8 }, PLANE_OUTCOME_LOST, 0, 0, 0 },
	{ "the transport was disrupted", { .host_status = 0x0e }, PLANE_OUTCOME_LOST, 0, 0, 0 },
	{ "the transport fails fast", { .host_status = 0x0f }, PLANE_OUTCOME_LOST, 0, 0, 0 },
	{ "a marginal transport", { .host_status = 0x14 }, PLANE_OUTCOME_LOST, 0, 0, 0 },
};

static void check_row(void **state)
{
	const struct row *row = *state;
	uint8_t sense[SG_SENSE_MAX];
	struct plane_result result;

	memset(sense, 0x70, sizeof(sense));
	sg_command_decode(&row->header, sense, &result);
	assert_int_equal(result.outcome, row->outcome);
	assert_int_equal(result.status, row->status);
	assert_int_equal(result.transferred, row->transferred);
	assert_int_equal(result.sense_length, row->sense_length);
	assert_memory_equal(result.sense, sense, result.sense_length);
}

static void failed_command_transfers_no_data(void **state)
{
	struct sg_io_hdr header = { .status = 2, .sb_len_wr = 18, .dxfer_len = 512 };
	uint8_t sense[SG_SENSE_MAX] = { 0x70, [7] = 10 };
	struct plane_result result;

	for (uint8_t key = 0; key <= 0xf; key++) {
		sense[2] = key;
		sg_command_decode(&header, sense, &result);
		/* NO SENSE, RECOVERED ERROR and COMPLETED are not failures. */
		assert_int_equal(result.transferred, key <= 1 || key == 0xf ? 512 : 0);
	}
	header.status = 0x18;
	sg_command_decode(&header, sense, &result);
	assert_int_equal(result.transferred, 0);
}

int main(void)
{
	struct CMUnitTest tests[ARRAY_SIZE(rows) + 2] = {
		cmocka_unit_test(failed_command_transfers_no_data),
		{ .name = "commands are encoded for SG_IO", .test_func = test_encode },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		tests[i + 2].name = rows[i].name;
		tests[i + 2].test_func = check_row;
		tests[i + 2].initial_state = (void *)&rows[i];
	}
	return cmocka_run_group_tests_name("disks: commands through sg", tests, NULL, NULL);
}
