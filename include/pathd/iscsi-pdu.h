/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Encoders for the iSCSI PDUs that an initiator sends, and decoders for those that it receives. The
 * decoders check all lengths and reserved codes, so the state machines see only valid values.
 * Source: RFC 7143, section 11 (layouts), 4.2.2 (sequence numbers); RFC 7144 for the task
 * management functions 9 to 12.
 *
 * A PDU consists of a basic header segment (BHS, 48 bytes), additional header segments (AHS), a
 * header digest, a data segment padded to four bytes, and a data digest. These functions handle the
 * BHS and the AHS. Digests are in iscsi-digest.h, and the caller handles the data segment. All
 * numbers in the structs are in host byte order. No function allocates, blocks or stores a pointer.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

struct fault;

#define ISCSI_BHS_BYTES 48
#define ISCSI_AHS_BYTES_MAX 1020       /* TotalAHSLength: 255 words. RFC 7143, 11.2.1.5 */
#define ISCSI_DATA_BYTES_MAX 0xffffffU /* DataSegmentLength: 24 bits. RFC 7143, 11.2.1.6 */
#define ISCSI_TAG_NONE 0xffffffffU     /* "no tag", as ITT and as TTT. RFC 7143, 11.2.1.8 */
#define ISCSI_CDB_BYTES_MAX 260        /* the longest CDB of SPC, variable length */
/* BHS, extended CDB AHS (4 + 244), bidirectional read length AHS (8). */
#define ISCSI_COMMAND_BYTES_MAX (ISCSI_BHS_BYTES + 4 + (ISCSI_CDB_BYTES_MAX - 16) + 8)

/** RFC 7143, 11.2.1.2. */
enum iscsi_opcode {
	/* sent by the initiator */
	ISCSI_OPCODE_NOP_OUT = 0x00,
	ISCSI_OPCODE_SCSI_COMMAND = 0x01,
	ISCSI_OPCODE_TASK_REQUEST = 0x02,
	ISCSI_OPCODE_LOGIN_REQUEST = 0x03,
	ISCSI_OPCODE_TEXT_REQUEST = 0x04,
	ISCSI_OPCODE_DATA_OUT = 0x05,
	ISCSI_OPCODE_LOGOUT_REQUEST = 0x06,
	ISCSI_OPCODE_SNACK_REQUEST = 0x10,
	/* sent by the target */
	ISCSI_OPCODE_NOP_IN = 0x20,
	ISCSI_OPCODE_SCSI_RESPONSE = 0x21,
	ISCSI_OPCODE_TASK_RESPONSE = 0x22,
	ISCSI_OPCODE_LOGIN_RESPONSE = 0x23,
	ISCSI_OPCODE_TEXT_RESPONSE = 0x24,
	ISCSI_OPCODE_DATA_IN = 0x25,
	ISCSI_OPCODE_LOGOUT_RESPONSE = 0x26,
	ISCSI_OPCODE_R2T = 0x31,
	ISCSI_OPCODE_ASYNC = 0x32,
	ISCSI_OPCODE_REJECT = 0x3f,
};

/** The opcode and segment lengths of a PDU, decoded from its first 8 bytes. */
struct iscsi_frame {
	enum iscsi_opcode opcode; /* always a target opcode */
	uint32_t ahs_bytes;       /* 0 .. 1020, a multiple of four */
	uint32_t data_bytes;      /* 0 .. max_data_bytes, without padding */
};

/**
 * iscsi_frame_decode - decode and validate the opcode and segment lengths of a BHS.
 * @bhs: 48 bytes received from a target
 * @max_data_bytes: the MaxRecvDataSegmentLength that we declared (512 .. 2^24-1), or the default
 *   8192 during login
 *
 * Returns 0, or -EPROTO if the opcode is not a target opcode or the data segment is too long.
 */
int iscsi_frame_decode(struct iscsi_frame *frame, const uint8_t *bhs, uint32_t max_data_bytes,
		       struct fault *fault);

/** Return the opcode's name for logs, such as "Login Response", or "PDU" if it is unknown. */
const char *iscsi_opcode_name(unsigned int opcode);

/*
 * ---- PDUs that the initiator sends ----
 *
 * Every encode function writes the whole BHS (48 bytes, with reserved fields zeroed). @data_bytes
 * is the length, without padding, of the data segment that the caller sends after the header.
 */

/** A ping, or the reply to a target's ping. RFC 7143, 11.18. */
struct iscsi_nop_out {
	bool immediate;
	uint64_t lun; /* in a reply, copied from the NOP-In; otherwise 0 */
	uint32_t itt; /* ISCSI_TAG_NONE: no reply is requested */
	uint32_t ttt; /* in a reply, copied from the NOP-In; otherwise ISCSI_TAG_NONE */
	uint32_t cmd_sn;
	uint32_t exp_stat_sn;
	uint32_t data_bytes;
};
void iscsi_nop_out_encode(uint8_t *bhs, const struct iscsi_nop_out *pdu);

/** Task attributes. RFC 7143, 11.3.1. */
enum iscsi_attribute {
	ISCSI_ATTRIBUTE_UNTAGGED = 0,
	ISCSI_ATTRIBUTE_SIMPLE = 1,
	ISCSI_ATTRIBUTE_ORDERED = 2,
	ISCSI_ATTRIBUTE_HEAD_OF_QUEUE = 3,
	ISCSI_ATTRIBUTE_ACA = 4,
};

/** A SCSI Command with its AHS. RFC 7143, 11.3, 11.2.2. */
struct iscsi_scsi_command {
	bool immediate;
	bool final; /* no unsolicited Data-Out follows */
	bool read;
	bool write;
	enum iscsi_attribute attribute;
	uint64_t lun; /* the eight bytes of the SAM LUN as one big-endian number */
	uint32_t itt;
	uint32_t expected_bytes; /* EDTL; the write length if bidirectional */
	uint32_t cmd_sn;
	uint32_t exp_stat_sn;
	const uint8_t *cdb;
	uint32_t cdb_bytes;       /* 1 .. ISCSI_CDB_BYTES_MAX; bytes beyond 16 go in an AHS */
	uint32_t bidi_read_bytes; /* if bidirectional: expected read length, sent in an AHS */
	uint32_t data_bytes;      /* immediate data */
};
/**
 * iscsi_scsi_command_encode - encode the BHS and AHS of a SCSI Command.
 * @bytes: buffer of ISCSI_COMMAND_BYTES_MAX bytes, or of 48 if no AHS is needed
 *
 * Returns the number of bytes written, which is at least 48 and a multiple of four.
 */
size_t iscsi_scsi_command_encode(uint8_t *bytes, const struct iscsi_scsi_command *pdu);

/** Task management functions. RFC 7143, 11.5.1; 9 to 12: RFC 7144, 4.3. */
enum iscsi_task_function {
	ISCSI_TASK_ABORT_TASK = 1,
	ISCSI_TASK_ABORT_TASK_SET = 2,
	ISCSI_TASK_CLEAR_ACA = 3,
	ISCSI_TASK_CLEAR_TASK_SET = 4,
	ISCSI_TASK_LUN_RESET = 5,
	ISCSI_TASK_TARGET_WARM_RESET = 6,
	ISCSI_TASK_TARGET_COLD_RESET = 7,
	ISCSI_TASK_REASSIGN = 8,
	ISCSI_TASK_QUERY_TASK = 9,
	ISCSI_TASK_QUERY_TASK_SET = 10,
	ISCSI_TASK_I_T_NEXUS_RESET = 11,
	ISCSI_TASK_QUERY_ASYNC_EVENT = 12,
};

/** Task Management Function Request. RFC 7143, 11.5. */
struct iscsi_task_request {
	bool immediate;
	enum iscsi_task_function function;
	uint64_t lun; /* 0 for functions without a LUN */
	uint32_t itt;
	uint32_t ref_itt; /* ISCSI_TAG_NONE unless the function refers to one task */
	uint32_t cmd_sn;
	uint32_t exp_stat_sn;
	uint32_t ref_cmd_sn;  /* of the task to abort */
	uint32_t exp_data_sn; /* task reassign only */
};
void iscsi_task_request_encode(uint8_t *bhs, const struct iscsi_task_request *pdu);

/** CSG and NSG codes. RFC 7143, 11.12.3; 2 is reserved and the decoder rejects it. */
enum iscsi_stage {
	ISCSI_STAGE_SECURITY = 0,
	ISCSI_STAGE_OPERATIONAL = 1,
	ISCSI_STAGE_FULL_FEATURE = 3,
};

/** RFC 7143, 11.12. Always immediate, versions 0. */
struct iscsi_login_request {
	bool transit;
	bool more; /* the C bit: the text continues in the next request */
	enum iscsi_stage stage;
	enum iscsi_stage next_stage; /* encoded only with transit */
	uint8_t isid[6];
	uint16_t tsih;
	uint32_t itt;
	uint16_t cid;
	uint32_t cmd_sn;
	uint32_t exp_stat_sn;
	uint32_t data_bytes;
};
void iscsi_login_request_encode(uint8_t *bhs, const struct iscsi_login_request *pdu);

/** RFC 7143, 11.10. */
struct iscsi_text_request {
	bool immediate;
	bool final;
	bool more; /* the C bit */
	uint64_t lun;
	uint32_t itt;
	uint32_t ttt; /* ISCSI_TAG_NONE in the first request */
	uint32_t cmd_sn;
	uint32_t exp_stat_sn;
	uint32_t data_bytes;
};
void iscsi_text_request_encode(uint8_t *bhs, const struct iscsi_text_request *pdu);

/** RFC 7143, 11.7. */
struct iscsi_data_out {
	bool final;
	uint64_t lun; /* the R2T's LUN; the command's for unsolicited data */
	uint32_t itt;
	uint32_t ttt; /* ISCSI_TAG_NONE: unsolicited */
	uint32_t exp_stat_sn;
	uint32_t data_sn;
	uint32_t offset;
	uint32_t data_bytes;
};
void iscsi_data_out_encode(uint8_t *bhs, const struct iscsi_data_out *pdu);

/** RFC 7143, 11.14.1. */
enum iscsi_logout_reason {
	ISCSI_LOGOUT_CLOSE_SESSION = 0,
	ISCSI_LOGOUT_CLOSE_CONNECTION = 1,
	ISCSI_LOGOUT_REMOVE_FOR_RECOVERY = 2,
};

/** RFC 7143, 11.14. */
struct iscsi_logout_request {
	bool immediate;
	enum iscsi_logout_reason reason;
	uint32_t itt;
	uint16_t cid; /* reasons 1 and 2 */
	uint32_t cmd_sn;
	uint32_t exp_stat_sn;
};
void iscsi_logout_request_encode(uint8_t *bhs, const struct iscsi_logout_request *pdu);

/*
 * ---- PDUs that the initiator receives ----
 *
 * Every decode function reads a 48-byte BHS and returns 0, or -EPROTO with the reason in @fault.
 * The opcode, known from iscsi_frame_decode(), must match the function. @pdu is written only on
 * success. Reserved fields are ignored, and reserved response codes are rejected.
 */

/** RFC 7143, 11.19. */
struct iscsi_nop_in {
	uint64_t lun;
	uint32_t itt; /* ISCSI_TAG_NONE: not a reply to our ping */
	uint32_t ttt; /* not ISCSI_TAG_NONE: the target requests a reply */
	uint32_t stat_sn;
	uint32_t exp_cmd_sn;
	uint32_t max_cmd_sn;
	uint32_t data_bytes;
};
int iscsi_nop_in_decode(struct iscsi_nop_in *pdu, const uint8_t *bhs, struct fault *fault);

/** Residuals of a SCSI Response or a Data-In with status. RFC 7143, 11.4.5, 11.7.3. */
struct iscsi_residual {
	uint32_t underflow_bytes; /* expected but not transferred; 0 when none */
	uint32_t overflow_bytes;  /* more than expected; at most one field is nonzero */
};

/** iSCSI service response. RFC 7143, 11.4.3; 80h-ffh: vendor specific. */
#define ISCSI_RESPONSE_COMPLETED 0x00
#define ISCSI_RESPONSE_TARGET_FAILURE 0x01

/** RFC 7143, 11.4. */
struct iscsi_scsi_response {
	uint8_t response; /* ISCSI_RESPONSE_…, or 80h and up */
	uint8_t status;   /* SCSI status; valid when response is COMPLETED */
	uint32_t itt;
	uint32_t stat_sn;
	uint32_t exp_cmd_sn;
	uint32_t max_cmd_sn;
	uint32_t exp_data_sn;
	struct iscsi_residual residual;
	struct iscsi_residual bidi_residual; /* of the read part of a bidirectional command */
	uint32_t data_bytes;
};
int iscsi_scsi_response_decode(struct iscsi_scsi_response *pdu, const uint8_t *bhs,
			       struct fault *fault);

/**
 * iscsi_sense_find - locate the sense data in a SCSI Response or an Async Message.
 * @data: the data segment of @data_bytes bytes: SenseLength (2 bytes), sense data, response data
 *   (RFC 7143, 11.4.7)
 *
 * A SenseLength that exceeds the segment is clamped, so that a wrong length does not hide the sense
 * key.
 *
 * Returns the length of the sense data and sets *sense, or returns 0 and sets it to NULL.
 */
size_t iscsi_sense_find(const uint8_t *data, size_t data_bytes, const uint8_t **sense);

/** RFC 7143, 11.6.1; 7: RFC 7144, 4.4. */
enum iscsi_task_status {
	ISCSI_TASK_STATUS_COMPLETE = 0,
	ISCSI_TASK_STATUS_NO_TASK = 1,
	ISCSI_TASK_STATUS_NO_LUN = 2,
	ISCSI_TASK_STATUS_STILL_ALLEGIANT = 3,
	ISCSI_TASK_STATUS_NO_REASSIGN = 4,
	ISCSI_TASK_STATUS_UNSUPPORTED = 5,
	ISCSI_TASK_STATUS_UNAUTHORISED = 6,
	ISCSI_TASK_STATUS_SUCCEEDED = 7,
	ISCSI_TASK_STATUS_REJECTED = 255,
};

/** Task Management Function Response. RFC 7143, 11.6. */
struct iscsi_task_response {
	enum iscsi_task_status response;
	uint32_t itt;
	uint32_t stat_sn;
	uint32_t exp_cmd_sn;
	uint32_t max_cmd_sn;
	uint32_t data_bytes;
};
int iscsi_task_response_decode(struct iscsi_task_response *pdu, const uint8_t *bhs,
			       struct fault *fault);

/** RFC 7143, 11.13. The decoder rejects a reserved stage. The T bit overrides the C bit. */
struct iscsi_login_response {
	bool transit;
	bool more; /* the C bit */
	enum iscsi_stage stage;
	enum iscsi_stage next_stage; /* valid with transit */
	uint8_t version_active;
	uint8_t isid[6];
	uint16_t tsih;
	uint32_t itt;
	uint32_t stat_sn;
	uint32_t exp_cmd_sn;
	uint32_t max_cmd_sn;
	uint8_t status_class; /* 0 .. 3; the stage fields are valid only if it is 0 */
	uint8_t status_detail;
	uint32_t data_bytes;
};
int iscsi_login_response_decode(struct iscsi_login_response *pdu, const uint8_t *bhs,
				struct fault *fault);

/** RFC 7143, 11.11. */
struct iscsi_text_response {
	bool final;
	bool more; /* the C bit */
	uint64_t lun;
	uint32_t itt;
	uint32_t ttt;
	uint32_t stat_sn;
	uint32_t exp_cmd_sn;
	uint32_t max_cmd_sn;
	uint32_t data_bytes;
};
int iscsi_text_response_decode(struct iscsi_text_response *pdu, const uint8_t *bhs,
			       struct fault *fault);

/** RFC 7143, 11.7. */
struct iscsi_data_in {
	bool final;
	bool has_status; /* the S bit; then final is set too */
	uint8_t status;  /* SCSI status; valid with has_status */
	uint64_t lun;    /* valid with acknowledge */
	uint32_t itt;
	uint32_t ttt;     /* valid with acknowledge */
	uint32_t stat_sn; /* valid with has_status */
	uint32_t exp_cmd_sn;
	uint32_t max_cmd_sn;
	uint32_t data_sn;
	uint32_t offset;
	struct iscsi_residual residual; /* valid with has_status, otherwise zero */
	uint32_t data_bytes;
};
int iscsi_data_in_decode(struct iscsi_data_in *pdu, const uint8_t *bhs, struct fault *fault);

/** RFC 7143, 11.15.1. */
enum iscsi_logout_status {
	ISCSI_LOGOUT_STATUS_CLOSED = 0,
	ISCSI_LOGOUT_STATUS_NO_CID = 1,
	ISCSI_LOGOUT_STATUS_NO_RECOVERY = 2,
	ISCSI_LOGOUT_STATUS_CLEANUP_FAILED = 3,
};

/** RFC 7143, 11.15. */
struct iscsi_logout_response {
	enum iscsi_logout_status response;
	uint32_t itt;
	uint32_t stat_sn;
	uint32_t exp_cmd_sn;
	uint32_t max_cmd_sn;
	uint16_t time2wait_s;
	uint16_t time2retain_s;
	uint32_t data_bytes;
};
int iscsi_logout_response_decode(struct iscsi_logout_response *pdu, const uint8_t *bhs,
				 struct fault *fault);

/** Ready To Transfer. RFC 7143, 11.8. The decoder rejects a length of 0 and a reserved TTT. */
struct iscsi_r2t {
	uint64_t lun;
	uint32_t itt;
	uint32_t ttt;
	uint32_t stat_sn; /* the next StatSN; an R2T does not advance it */
	uint32_t exp_cmd_sn;
	uint32_t max_cmd_sn;
	uint32_t r2t_sn;
	uint32_t offset;
	uint32_t length; /* 1 .. 2^32-1; offset + length does not overflow */
};
int iscsi_r2t_decode(struct iscsi_r2t *pdu, const uint8_t *bhs, struct fault *fault);

/** RFC 7143, 11.9.1. */
enum iscsi_async_event {
	ISCSI_ASYNC_SCSI = 0,             /* sense data in the data segment */
	ISCSI_ASYNC_LOGOUT_REQUEST = 1,   /* log out within parameter3 seconds */
	ISCSI_ASYNC_CONNECTION_DROP = 2,  /* parameter1 CID, 2 Time2Wait, 3 Time2Retain */
	ISCSI_ASYNC_SESSION_DROP = 3,     /* parameter2 Time2Wait, 3 Time2Retain */
	ISCSI_ASYNC_RENEGOTIATE = 4,      /* within parameter3 seconds */
	ISCSI_ASYNC_TASKS_TERMINATED = 5, /* all tasks of the LUN; RFC 7143, 4.2.3.4 */
	ISCSI_ASYNC_VENDOR = 255,
};

/** RFC 7143, 11.9. */
struct iscsi_async {
	enum iscsi_async_event event; /* may be a reserved code */
	uint8_t vendor_code;
	uint64_t lun;
	uint32_t stat_sn;
	uint32_t exp_cmd_sn;
	uint32_t max_cmd_sn;
	uint16_t parameter1;
	uint16_t parameter2;
	uint16_t parameter3;
	uint32_t data_bytes;
};
int iscsi_async_decode(struct iscsi_async *pdu, const uint8_t *bhs, struct fault *fault);

/** RFC 7143, 11.17.1. */
enum iscsi_reject_reason {
	ISCSI_REJECT_DATA_DIGEST = 0x02,
	ISCSI_REJECT_SNACK = 0x03,
	ISCSI_REJECT_PROTOCOL = 0x04,
	ISCSI_REJECT_UNSUPPORTED = 0x05,
	ISCSI_REJECT_TOO_MANY_IMMEDIATE = 0x06,
	ISCSI_REJECT_TASK_IN_PROGRESS = 0x07,
	ISCSI_REJECT_DATA_ACK = 0x08,
	ISCSI_REJECT_FIELD = 0x09,
	ISCSI_REJECT_LONG_OPERATION = 0x0a,
	ISCSI_REJECT_DEPRECATED = 0x0b,
	ISCSI_REJECT_WAITING_FOR_LOGOUT = 0x0c,
};

/**
 * RFC 7143, 11.17. The data segment holds the rejected BHS, so the decoder requires at least 48
 * bytes. An unknown reason code is passed through.
 */
struct iscsi_reject {
	uint8_t reason; /* enum iscsi_reject_reason, or another number */
	uint32_t stat_sn;
	uint32_t exp_cmd_sn;
	uint32_t max_cmd_sn;
	uint32_t data_sn; /* valid for rejected Data-Out and SNACK */
	uint32_t data_bytes;
};
int iscsi_reject_decode(struct iscsi_reject *pdu, const uint8_t *bhs, struct fault *fault);
