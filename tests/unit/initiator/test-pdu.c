/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* PDU encoding and decoding against the layouts of RFC 7143, section 11, and invalid PDUs. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "base/array.h"
#include "base/bytes.h"
#include "base/fault.h"
#include "pathd/iscsi-pdu.h"

#define LUN 0x0102030405060708ULL

/* ---- encoding ---- */

static void nop_out(uint8_t *bytes)
{
	iscsi_nop_out_encode(bytes, &(struct iscsi_nop_out){ .immediate = true,
							     .lun = LUN,
							     .itt = 0x11121314,
							     .ttt = 0x21222324,
							     .cmd_sn = 0x31323334,
							     .exp_stat_sn = 0x41424344,
							     .data_bytes = 0x515253 });
}

static void task_request(uint8_t *bytes)
{
	iscsi_task_request_encode(bytes,
				  &(struct iscsi_task_request){ .immediate = true,
								.function = ISCSI_TASK_LUN_RESET,
								.lun = LUN,
								.itt = 0x11121314,
								.ref_itt = 0x21222324,
								.cmd_sn = 0x31323334,
								.exp_stat_sn = 0x41424344,
								.ref_cmd_sn = 0x51525354,
								.exp_data_sn = 0x61626364 });
}

static void login_request(uint8_t *bytes)
{
	iscsi_login_request_encode(bytes, &(struct iscsi_login_request){
						  .transit = true,
						  .stage = ISCSI_STAGE_OPERATIONAL,
						  .next_stage = ISCSI_STAGE_FULL_FEATURE,
						  .isid = { 0x80, 1, 2, 3, 4, 5 },
						  .tsih = 0x7172,
						  .itt = 0x11121314,
						  .cid = 0x2122,
						  .cmd_sn = 0x31323334,
						  .exp_stat_sn = 0x41424344,
						  .data_bytes = 0x99 });
}

static void login_request_more(uint8_t *bytes)
{
	iscsi_login_request_encode(bytes, &(struct iscsi_login_request){
						  .more = true,
						  .stage = ISCSI_STAGE_SECURITY,
						  .next_stage = ISCSI_STAGE_FULL_FEATURE });
}

static void text_request(uint8_t *bytes)
{
	iscsi_text_request_encode(bytes, &(struct iscsi_text_request){ .final = true,
								       .lun = LUN,
								       .itt = 0x11121314,
								       .ttt = 0x21222324,
								       .cmd_sn = 0x31323334,
								       .exp_stat_sn = 0x41424344,
								       .data_bytes = 16 });
}

static void data_out(uint8_t *bytes)
{
	iscsi_data_out_encode(bytes, &(struct iscsi_data_out){ .final = true,
							       .lun = LUN,
							       .itt = 0x11121314,
							       .ttt = 0x21222324,
							       .exp_stat_sn = 0x41424344,
							       .data_sn = 0x51525354,
							       .offset = 0x61626364,
							       .data_bytes = 0xffffff });
}

static void logout_request(uint8_t *bytes)
{
	iscsi_logout_request_encode(bytes, &(struct iscsi_logout_request){
						   .immediate = true,
						   .reason = ISCSI_LOGOUT_CLOSE_CONNECTION,
						   .itt = 0x11121314,
						   .cid = 0x2122,
						   .cmd_sn = 0x31323334,
						   .exp_stat_sn = 0x41424344 });
}

static void command_read(uint8_t *bytes)
{
	static const uint8_t cdb[10] = { 0x28, 1, 2, 3, 4, 5, 6, 7, 8, 9 };

	iscsi_scsi_command_encode(bytes,
				  &(struct iscsi_scsi_command){ .final = true,
								.read = true,
								.attribute = ISCSI_ATTRIBUTE_SIMPLE,
								.lun = LUN,
								.itt = 0x11121314,
								.expected_bytes = 0x21222324,
								.cmd_sn = 0x31323334,
								.exp_stat_sn = 0x41424344,
								.cdb = cdb,
								.cdb_bytes = 10 });
}

static void command_write(uint8_t *bytes)
{
	static const uint8_t cdb[16] = { 0x8a };

	iscsi_scsi_command_encode(bytes, &(struct iscsi_scsi_command){
						 .immediate = true,
						 .write = true,
						 .attribute = ISCSI_ATTRIBUTE_HEAD_OF_QUEUE,
						 .cdb = cdb,
						 .cdb_bytes = 16,
						 .data_bytes = 8192 });
}

struct encode_row {
	const char *name;
	void (*encode)(uint8_t *bytes);
	uint8_t wire[ISCSI_BHS_BYTES];
};

#define LUN_BYTES 1, 2, 3, 4, 5, 6, 7, 8
#define ITT 0x11, 0x12, 0x13, 0x14
#define TTT 0x21, 0x22, 0x23, 0x24
#define SN 0x31, 0x32, 0x33, 0x34, 0x41, 0x42, 0x43, 0x44

static const struct encode_row encodes[] = {
	{ "NOP-Out", nop_out, { 0x40, 0x80, 0, 0, 0, 0x51, 0x52, 0x53, LUN_BYTES, ITT, TTT, SN } },
	{ "SCSI Command, read", command_read, { 0x01, 0xc1, 0, 0, 0, 0, 0, 0, LUN_BYTES, ITT, TTT,
						SN,   0x28, 1, 2, 3, 4, 5, 6, 7,         8,   9 } },
	{ "SCSI Command, write, not final",
	  command_write,
	  { 0x41, 0x23, 0, 0, 0, 0, 0x20, 0, 0, 0, 0, 0, 0, 0, 0, 0,   0,
	    0,    0,    0, 0, 0, 0, 0,    0, 0, 0, 0, 0, 0, 0, 0, 0x8a } },
	{ "Task Management Request", task_request, { 0x42, 0x85,      0,    0,    0,    0,    0,
						     0,    LUN_BYTES, ITT,  TTT,  SN,   0x51, 0x52,
						     0x53, 0x54,      0x61, 0x62, 0x63, 0x64 } },
	{ "Login Request",
	  login_request,
	  { 0x43, 0x87, 0, 0,    0,    0,   0,    0x99, 0x80, 1, 2,
	    3,    4,    5, 0x71, 0x72, ITT, 0x21, 0x22, 0,    0, SN } },
	{ "Login Request with the C bit", login_request_more, { 0x43, 0x40 } },
	{ "Text Request", text_request, { 0x04, 0x80, 0, 0, 0, 0, 0, 16, LUN_BYTES, ITT, TTT, SN } },
	{ "Data-Out", data_out, { 0x05,      0x80, 0,    0,    0,    0xff, 0xff, 0xff,
				  LUN_BYTES, ITT,  TTT,  0,    0,    0,    0,    0x41,
				  0x42,      0x43, 0x44, 0,    0,    0,    0,    0x51,
				  0x52,      0x53, 0x54, 0x61, 0x62, 0x63, 0x64 } },
	{ "Logout Request", logout_request, { 0x46, 0x81, 0, 0, 0, 0,   0,    0,    0, 0, 0,
					      0,    0,    0, 0, 0, ITT, 0x21, 0x22, 0, 0, SN } },
};

static void check_encode(void **state)
{
	const struct encode_row *row = *state;
	uint8_t bytes[ISCSI_COMMAND_BYTES_MAX];

	memset(bytes, 0xee, sizeof(bytes));
	row->encode(bytes);
	assert_memory_equal(bytes, row->wire, ISCSI_BHS_BYTES);
	assert_int_equal(bytes[ISCSI_BHS_BYTES], 0xee);
}

struct cdb_row {
	const char *name;
	uint32_t cdb_bytes;
	bool bidi;
	size_t bytes;
};

static const struct cdb_row cdbs[] = {
	{ "a CDB of 16 bytes needs no AHS", 16, false, 48 },
	{ "a CDB of 17 bytes needs a padded AHS", 17, false, 56 },
	{ "a CDB of 20 bytes", 20, false, 56 },
	{ "a CDB of 32 bytes", 32, false, 68 },
	{ "a CDB of 260 bytes", 260, false, 296 },
	{ "a bidirectional command has a read length AHS", 16, true, 56 },
	{ "a long bidirectional command has both AHS", 260, true, ISCSI_COMMAND_BYTES_MAX },
};

static void check_cdb(void **state)
{
	const struct cdb_row *row = *state;
	const uint8_t *ahs;
	uint8_t cdb[ISCSI_CDB_BYTES_MAX], bytes[ISCSI_COMMAND_BYTES_MAX + 1];

	for (size_t i = 0; i < sizeof(cdb); i++)
		cdb[i] = (uint8_t)(i + 1);
	memset(bytes, 0xee, sizeof(bytes));
	assert_int_equal(iscsi_scsi_command_encode(bytes,
						   &(struct iscsi_scsi_command){
							   .read = row->bidi,
							   .write = row->bidi,
							   .cdb = cdb,
							   .cdb_bytes = row->cdb_bytes,
							   .bidi_read_bytes = 0x01020304 }),
			 row->bytes);
	assert_int_equal(bytes[4], (row->bytes - 48) / 4);
	assert_int_equal(bytes[row->bytes], 0xee);
	assert_memory_equal(bytes + 32, cdb, 16);
	ahs = bytes + 48;
	if (row->cdb_bytes > 16) {
		assert_int_equal(get_be16(ahs), row->cdb_bytes - 15);
		assert_int_equal(ahs[2], 1);
		assert_memory_equal(ahs + 4, cdb + 16, row->cdb_bytes - 16);
		ahs += 4 + row->cdb_bytes - 16;
		for (uint32_t i = 0; i < pad4(row->cdb_bytes); i++)
			assert_int_equal(*ahs++, 0);
	}
	if (row->bidi) {
		const uint8_t wanted[] = { 0, 5, 2, 0, 1, 2, 3, 4 };

		assert_memory_equal(ahs, wanted, sizeof(wanted));
	}
}

/* ---- decoding: all fields ---- */

/* Set each byte to its offset plus 0x40, so that a field read from a wrong offset is detected. */
static void count_up(uint8_t *bhs, uint8_t opcode, uint8_t flags)
{
	for (size_t i = 0; i < ISCSI_BHS_BYTES; i++)
		bhs[i] = (uint8_t)(0x40 + i);
	bhs[0] = opcode;
	bhs[1] = flags;
}

#define BYTES(at) \
	((0x40U + (at)) << 24 | (0x41U + (at)) << 16 | (0x42U + (at)) << 8 | (0x43U + (at)))
#define WORD(at) (BYTES(at) >> 16)
#define SEGMENT (BYTES(5) >> 8)

static void every_field_is_decoded_from_its_offset(void **state)
{
	uint8_t bhs[ISCSI_BHS_BYTES];
	struct iscsi_scsi_response response;
	struct iscsi_login_response login;
	struct iscsi_text_response text;
	struct iscsi_task_response task;
	struct iscsi_logout_response logout;
	struct iscsi_data_in data_in;
	struct iscsi_nop_in nop;
	struct iscsi_r2t r2t;
	struct iscsi_async async;
	struct iscsi_reject reject;

	count_up(bhs, 0x20, 0x80);
	put_be32(bhs + 20, ISCSI_TAG_NONE);
	assert_int_equal(iscsi_nop_in_decode(&nop, bhs, NULL), 0);
	assert_int_equal(nop.itt, BYTES(16));
	assert_int_equal(nop.stat_sn, BYTES(24));
	assert_int_equal(nop.exp_cmd_sn, BYTES(28));
	assert_int_equal(nop.max_cmd_sn, BYTES(32));
	assert_int_equal(nop.data_bytes, SEGMENT);

	count_up(bhs, 0x21, 0x80 | 0x10 | 0x02);
	bhs[2] = 0;
	assert_int_equal(iscsi_scsi_response_decode(&response, bhs, NULL), 0);
	assert_int_equal(response.status, 0x43);
	assert_int_equal(response.itt, BYTES(16));
	assert_int_equal(response.stat_sn, BYTES(24));
	assert_int_equal(response.exp_data_sn, BYTES(36));
	assert_int_equal(response.bidi_residual.overflow_bytes, BYTES(40));
	assert_int_equal(response.bidi_residual.underflow_bytes, 0);
	assert_int_equal(response.residual.overflow_bytes, 0);
	assert_int_equal(response.residual.underflow_bytes, BYTES(44));

	count_up(bhs, 0x22, 0x80);
	bhs[2] = 255;
	assert_int_equal(iscsi_task_response_decode(&task, bhs, NULL), 0);
	assert_int_equal(task.response, ISCSI_TASK_STATUS_REJECTED);
	assert_int_equal(task.itt, BYTES(16));
	assert_int_equal(task.stat_sn, BYTES(24));

	count_up(bhs, 0x23, 0x80 | 1 << 2 | 3);
	bhs[36] = 0;
	assert_int_equal(iscsi_login_response_decode(&login, bhs, NULL), 0);
	assert_true(login.transit);
	assert_false(login.more);
	assert_int_equal(login.stage, ISCSI_STAGE_OPERATIONAL);
	assert_int_equal(login.next_stage, ISCSI_STAGE_FULL_FEATURE);
	assert_int_equal(login.version_active, 0x43);
	assert_memory_equal(login.isid, bhs + 8, 6);
	assert_int_equal(login.tsih, WORD(14));
	assert_int_equal(login.itt, BYTES(16));
	assert_int_equal(login.stat_sn, BYTES(24));
	assert_int_equal(login.exp_cmd_sn, BYTES(28));
	assert_int_equal(login.max_cmd_sn, BYTES(32));
	assert_int_equal(login.status_detail, 0x65);
	assert_int_equal(login.data_bytes, SEGMENT);

	count_up(bhs, 0x24, 0x40);
	assert_int_equal(iscsi_text_response_decode(&text, bhs, NULL), 0);
	assert_true(text.more);
	assert_false(text.final);
	assert_int_equal(text.itt, BYTES(16));
	assert_int_equal(text.ttt, BYTES(20));
	assert_int_equal(text.stat_sn, BYTES(24));

	count_up(bhs, 0x25, 0x80 | 0x04 | 0x01);
	assert_int_equal(iscsi_data_in_decode(&data_in, bhs, NULL), 0);
	assert_true(data_in.final);
	assert_true(data_in.has_status);
	assert_int_equal(data_in.status, 0x43);
	assert_int_equal(data_in.itt, BYTES(16));
	assert_int_equal(data_in.ttt, BYTES(20));
	assert_int_equal(data_in.stat_sn, BYTES(24));
	assert_int_equal(data_in.data_sn, BYTES(36));
	assert_int_equal(data_in.offset, BYTES(40));
	assert_int_equal(data_in.residual.overflow_bytes, BYTES(44));
	assert_int_equal(data_in.data_bytes, SEGMENT);

	count_up(bhs, 0x26, 0x80);
	bhs[2] = 3;
	assert_int_equal(iscsi_logout_response_decode(&logout, bhs, NULL), 0);
	assert_int_equal(logout.response, ISCSI_LOGOUT_STATUS_CLEANUP_FAILED);
	assert_int_equal(logout.time2wait_s, WORD(40));
	assert_int_equal(logout.time2retain_s, WORD(42));

	count_up(bhs, 0x31, 0x80);
	put_be24(bhs + 5, 0);
	assert_int_equal(iscsi_r2t_decode(&r2t, bhs, NULL), 0);
	assert_int_equal(r2t.itt, BYTES(16));
	assert_int_equal(r2t.ttt, BYTES(20));
	assert_int_equal(r2t.r2t_sn, BYTES(36));
	assert_int_equal(r2t.offset, BYTES(40));
	assert_int_equal(r2t.length, BYTES(44));

	count_up(bhs, 0x32, 0x80);
	bhs[36] = 255;
	assert_int_equal(iscsi_async_decode(&async, bhs, NULL), 0);
	assert_int_equal(async.event, ISCSI_ASYNC_VENDOR);
	assert_int_equal(async.vendor_code, 0x65);
	assert_int_equal(async.parameter1, WORD(38));
	assert_int_equal(async.parameter2, WORD(40));
	assert_int_equal(async.parameter3, WORD(42));

	count_up(bhs, 0x3f, 0x80);
	assert_int_equal(iscsi_reject_decode(&reject, bhs, NULL), 0);
	assert_int_equal(reject.reason, 0x42);
	assert_int_equal(reject.stat_sn, BYTES(24));
	assert_int_equal(reject.data_sn, BYTES(36));
}

/* ---- decoding: invalid PDUs ---- */

struct refuse_row {
	const char *name;
	uint8_t opcode, flags;
	uint8_t at, value; /* one byte to set in an otherwise zero BHS */
	int result;
};

static int decode(const uint8_t *bhs, struct fault *fault)
{
	union {
		struct iscsi_nop_in nop;
		struct iscsi_scsi_response response;
		struct iscsi_task_response task;
		struct iscsi_login_response login;
		struct iscsi_text_response text;
		struct iscsi_data_in data_in;
		struct iscsi_logout_response logout;
		struct iscsi_r2t r2t;
		struct iscsi_async async;
		struct iscsi_reject reject;
	} pdu;

	switch (bhs[0]) {
	case 0x20:
		return iscsi_nop_in_decode(&pdu.nop, bhs, fault);
	case 0x21:
		return iscsi_scsi_response_decode(&pdu.response, bhs, fault);
	case 0x22:
		return iscsi_task_response_decode(&pdu.task, bhs, fault);
	case 0x23:
		return iscsi_login_response_decode(&pdu.login, bhs, fault);
	case 0x24:
		return iscsi_text_response_decode(&pdu.text, bhs, fault);
	case 0x25:
		return iscsi_data_in_decode(&pdu.data_in, bhs, fault);
	case 0x26:
		return iscsi_logout_response_decode(&pdu.logout, bhs, fault);
	case 0x31:
		return iscsi_r2t_decode(&pdu.r2t, bhs, fault);
	case 0x32:
		return iscsi_async_decode(&pdu.async, bhs, fault);
	default:
		return iscsi_reject_decode(&pdu.reject, bhs, fault);
	}
}

static const struct refuse_row refusals[] = {
	{ "a NOP-In with both tags", 0x20, 0x80, 47, 0, 0 },
	{ "service response 1", 0x21, 0x80, 2, 0x01, 0 },
	{ "service response 2", 0x21, 0x80, 2, 0x02, -EPROTO },
	{ "service response 7fh", 0x21, 0x80, 2, 0x7f, -EPROTO },
	{ "service response 80h is vendor specific", 0x21, 0x80, 2, 0x80, 0 },
	{ "overflow and underflow", 0x21, 0x86, 47, 1, -EPROTO },
	{ "bidirectional overflow and underflow", 0x21, 0x98, 47, 1, -EPROTO },
	{ "residual flags are ignored after a target failure", 0x21, 0x86, 2, 1, 0 },
	{ "management response 7", 0x22, 0x80, 2, 7, 0 },
	{ "management response 8", 0x22, 0x80, 2, 8, -EPROTO },
	{ "management response 254", 0x22, 0x80, 2, 254, -EPROTO },
	{ "login stage 2", 0x23, 0x08, 47, 0, -EPROTO },
	{ "login stage 3", 0x23, 0x0c, 47, 0, -EPROTO },
	{ "login to stage 2", 0x23, 0x86, 47, 0, -EPROTO },
	{ "login stage 2 of a refused login", 0x23, 0x08, 36, 2, 0 },
	{ "login with both T and C bits", 0x23, 0xc7, 47, 0, 0 },
	{ "login with the C bit", 0x23, 0x44, 47, 0, 0 },
	{ "login status class 3", 0x23, 0x00, 36, 3, 0 },
	{ "login status class 4", 0x23, 0x00, 36, 4, -EPROTO },
	{ "text with both F and C bits", 0x24, 0xc0, 47, 0, 0 },
	{ "final text with a transfer tag", 0x24, 0x80, 47, 0, 0 },
	{ "text with a transfer tag", 0x24, 0x00, 47, 0, 0 },
	{ "status in the last Data-In", 0x25, 0x81, 47, 0, 0 },
	{ "status before the last Data-In", 0x25, 0x01, 47, 0, 0 },
	{ "both residuals in a Data-In", 0x25, 0x87, 47, 0, -EPROTO },
	{ "residual flags without status are ignored", 0x25, 0x06, 47, 0, 0 },
	{ "logout response 3", 0x26, 0x80, 2, 3, 0 },
	{ "logout response 4", 0x26, 0x80, 2, 4, -EPROTO },
	{ "an R2T for 1 byte", 0x31, 0x80, 47, 1, 0 },
	{ "an R2T for 0 bytes", 0x31, 0x80, 47, 0, -EPROTO },
	{ "async event 5", 0x32, 0x80, 36, 5, 0 },
	{ "async event 6", 0x32, 0x80, 36, 6, 0 },
	{ "async event 254", 0x32, 0x80, 36, 254, 0 },
	{ "a Reject with 48 bytes", 0x3f, 0x80, 7, 48, 0 },
	{ "a Reject with 47 bytes", 0x3f, 0x80, 7, 47, -EPROTO },
};

static void check_refusal(void **state)
{
	const struct refuse_row *row = *state;
	uint8_t bhs[ISCSI_BHS_BYTES] = { row->opcode, row->flags };
	struct fault fault = { 0 };

	bhs[row->at] = row->value;
	assert_int_equal(decode(bhs, &fault), row->result);
	assert_int_equal(fault.code, row->result);
}

static void a_wrong_opcode_is_refused(void **state)
{
	const uint8_t opcodes[] = { 0x20, 0x21, 0x22, 0x23, 0x24, 0x25, 0x26, 0x31, 0x32, 0x3f };
	uint8_t bhs[ISCSI_BHS_BYTES] = { 0x01 };
	struct iscsi_data_in pdu;
	struct fault fault = { 0 };

	assert_int_equal(iscsi_data_in_decode(&pdu, bhs, &fault), -EPROTO);
	assert_non_null(strstr(fault.text, "SCSI Command"));
	for (size_t i = 0; i < ARRAY_SIZE(opcodes); i++) {
		struct iscsi_r2t r2t;

		bhs[0] = opcodes[i];
		bhs[47] = 1;
		assert_int_equal(iscsi_r2t_decode(&r2t, bhs, NULL),
				 opcodes[i] == 0x31 ? 0 : -EPROTO);
	}
}

static void framing_accepts_only_target_opcodes(void **state)
{
	struct iscsi_frame frame;
	uint8_t bhs[ISCSI_BHS_BYTES] = { 0 };
	unsigned int framed = 0;

	for (unsigned int opcode = 0; opcode < 256; opcode++) {
		bhs[0] = (uint8_t)opcode;
		framed += iscsi_frame_decode(&frame, bhs, 8192, NULL) == 0;
	}
	assert_int_equal(framed, 10 * 4); /* the upper two bits are not part of the opcode */
}

static void oversized_data_segment_is_rejected(void **state)
{
	struct iscsi_frame frame;
	uint8_t bhs[ISCSI_BHS_BYTES] = { 0x25 };

	bhs[4] = 255;
	put_be24(bhs + 5, 8192);
	assert_int_equal(iscsi_frame_decode(&frame, bhs, 8192, NULL), 0);
	assert_int_equal(frame.ahs_bytes, ISCSI_AHS_BYTES_MAX);
	assert_int_equal(frame.data_bytes, 8192);
	assert_int_equal(iscsi_frame_decode(&frame, bhs, 8191, NULL), -EPROTO);
}

static void sense_length_is_clamped_to_data(void **state)
{
	uint8_t data[20] = { 0, 18 };
	const uint8_t *sense;

	assert_int_equal(iscsi_sense_find(data, 20, &sense), 18);
	assert_ptr_equal(sense, data + 2);
	assert_int_equal(iscsi_sense_find(data, 12, &sense), 10);
	assert_int_equal(iscsi_sense_find(data, 2, &sense), 0);
	assert_null(sense);
	assert_int_equal(iscsi_sense_find(data, 1, &sense), 0);
	assert_int_equal(iscsi_sense_find(NULL, 0, &sense), 0);
	data[1] = 0;
	assert_int_equal(iscsi_sense_find(data, 20, &sense), 0);
	assert_null(sense);
}

int main(void)
{
	struct CMUnitTest tests[80] = {
		cmocka_unit_test(every_field_is_decoded_from_its_offset),
		cmocka_unit_test(a_wrong_opcode_is_refused),
		cmocka_unit_test(framing_accepts_only_target_opcodes),
		cmocka_unit_test(oversized_data_segment_is_rejected),
		cmocka_unit_test(sense_length_is_clamped_to_data),
	};
	size_t count = 5;

	for (size_t i = 0; i < ARRAY_SIZE(encodes); i++)
		tests[count++] = (struct CMUnitTest){ .name = encodes[i].name,
						      .test_func = check_encode,
						      .initial_state = (void *)&encodes[i] };
	for (size_t i = 0; i < ARRAY_SIZE(cdbs); i++)
		tests[count++] = (struct CMUnitTest){ .name = cdbs[i].name,
						      .test_func = check_cdb,
						      .initial_state = (void *)&cdbs[i] };
	for (size_t i = 0; i < ARRAY_SIZE(refusals); i++)
		tests[count++] = (struct CMUnitTest){ .name = refusals[i].name,
						      .test_func = check_refusal,
						      .initial_state = (void *)&refusals[i] };
	return _cmocka_run_group_tests("iscsi pdu", tests, count, NULL, NULL);
}
