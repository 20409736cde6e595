/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "request.h"

#include <errno.h>
#include <string.h>

#include "base/array.h"
#include "base/bytes.h"

#include "lib/pr-in.h"

/* Sense key, ASC, ASCQ. */
#define NOT_READY 0x020400
#define PARAMETER_LIST_LENGTH 0x051a00
#define INVALID_COMMAND 0x052000
#define INVALID_FIELD_IN_CDB 0x052400
#define INVALID_FIELD_IN_PARAMETERS 0x052600

int pr_cdb_length(const uint8_t cdb[PR_CDB_BYTES])
{
	uint32_t length;

	if (cdb[0] != SCSI_PERSISTENT_RESERVE_IN && cdb[0] != SCSI_PERSISTENT_RESERVE_OUT)
		return -EPROTO;
	length = cdb[0] == SCSI_PERSISTENT_RESERVE_IN ? get_be16(cdb + 7) : get_be32(cdb + 5);
	return length <= PR_DATA_MAX ? (int)length : -EPROTO;
}

void pr_reply_sense(struct pr_reply *reply, uint32_t code)
{
	reply->status = SCSI_CHECK_CONDITION;
	reply->length = 0;
	memset(reply->sense, 0, sizeof(reply->sense));
	reply->sense[0] = 0x70; /* current error, fixed format */
	reply->sense[2] = (uint8_t)(code >> 16);
	reply->sense[7] = 10; /* additional sense length */
	reply->sense[12] = (uint8_t)(code >> 8);
	reply->sense[13] = (uint8_t)code;
}

void pr_reply_result(struct pr_reply *reply, int result)
{
	reply->length = 0;
	switch (-result) {
	case 0:
		reply->status = SCSI_GOOD;
		break;
	case EBADE:
	case ENOKEY:
	case EKEYREVOKED:
	case EKEYREJECTED:
		reply->status = SCSI_RESERVATION_CONFLICT;
		break;
	case EINVAL:
		pr_reply_sense(reply, INVALID_FIELD_IN_CDB);
		break;
	case ENODEV:
	case ENOENT:
	case EOPNOTSUPP:
		pr_reply_sense(reply, INVALID_COMMAND);
		break;
	default:
		pr_reply_sense(reply, NOT_READY);
		break;
	}
}

int pr_out_decode(const uint8_t cdb[PR_CDB_BYTES], const uint8_t *parameters, size_t length,
		  struct pr_out *out, struct pr_reply *reply)
{
	const uint8_t action = cdb[1] & 0x1f;
	uint32_t sense = 0;

	if (action > SCSI_PR_REGISTER_AND_IGNORE || cdb[2] >> 4 != 0)
		sense = INVALID_FIELD_IN_CDB;
	else if (length != SCSI_PR_OUT_BYTES)
		sense = PARAMETER_LIST_LENGTH;
	/* Our REPORT CAPABILITIES reply advertises none of these features. */
	else if (parameters[20] & (SCSI_PR_SPEC_I_PT | SCSI_PR_ALL_TG_PT | SCSI_PR_APTPL))
		sense = INVALID_FIELD_IN_PARAMETERS;
	if (sense) {
		pr_reply_sense(reply, sense);
		return -EINVAL;
	}
	*out = (struct pr_out){
		.action = (enum scsi_pr_out)action,
		.type = cdb[2] & 0x0f,
		.key = get_be64(parameters),
		.service_key = get_be64(parameters + 8),
	};
	return 0;
}

static void finish(struct pr_reply *reply, size_t length, size_t alloc_length)
{
	reply->status = SCSI_GOOD;
	reply->length = (uint32_t)MIN_OF(length, alloc_length);
}

void pr_reply_keys(struct pr_reply *reply, struct json_object *reservation, size_t alloc_length)
{
	finish(reply, pr_in_encode_keys(reservation, reply->data), alloc_length);
}

void pr_reply_reservation(struct pr_reply *reply, struct json_object *reservation,
			  size_t alloc_length)
{
	finish(reply, pr_in_encode_reservation(reservation, reply->data), alloc_length);
}

void pr_reply_capabilities(struct pr_reply *reply, const uint8_t *data, size_t length,
			   size_t alloc_length)
{
	struct scsi_pr_capabilities capabilities;

	if (scsi_pr_capabilities_decode(data, length, &capabilities) < 0) {
		pr_reply_sense(reply, NOT_READY);
		return;
	}
	memset(reply->data, 0, 8);
	put_be16(reply->data, 8);
	if (capabilities.type_mask_valid) {
		reply->data[3] = 0x80;
		/* Advertise only types 5 to 8, with which all registered paths can write. */
		reply->data[4] = capabilities.types & 0xe0;
		reply->data[5] = capabilities.types >> 8 & 0x01;
	}
	finish(reply, 8, alloc_length);
}
