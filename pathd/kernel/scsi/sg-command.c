/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "sg-command.h"

#include <string.h>

#include "base/array.h"
#include "pathd/scsi-cdb.h"
#include "pathd/scsi-sense.h"

/* Host bytes. Linux include/scsi/scsi_status.h. */
enum {
	HOST_OK = 0x00,
	HOST_TIME_OUT = 0x03,
	HOST_PARITY = 0x06,
	HOST_TARGET_FAILURE = 0x10, /* 10h .. 13h: older kernels set these along with a status */
	HOST_MEDIUM_ERROR = 0x13,
};

#define DRIVER_TIMEOUT 0x06

void sg_command_encode(const struct plane_command *command, void *data, uint8_t *sense,
		       void *cookie, struct sg_io_hdr *out)
{
	*out = (struct sg_io_hdr){
		.interface_id = 'S',
		.dxfer_direction = command->data_length == 0 ? SG_DXFER_NONE
				   : command->data_out       ? SG_DXFER_TO_DEV
							     : SG_DXFER_FROM_DEV,
		.cmd_len = command->cdb_length,
		.mx_sb_len = SG_SENSE_MAX,
		.dxfer_len = command->data_length,
		.dxferp = command->data_length == 0 ? NULL : data,
		.cmdp = (unsigned char *)command->cdb,
		.sbp = sense,
		.timeout = command->timeout_ms,
		.usr_ptr = cookie,
	};
}

static enum plane_outcome outcome_of(const struct sg_io_hdr *header)
{
	if (header->host_status == HOST_TIME_OUT ||
	    (header->driver_status & 0x0f) == DRIVER_TIMEOUT)
		return PLANE_OUTCOME_TIMEOUT;
	if (header->host_status == HOST_PARITY)
		return PLANE_OUTCOME_DIGEST;
	if (header->host_status == HOST_OK || (header->host_status >= HOST_TARGET_FAILURE &&
					       header->host_status <= HOST_MEDIUM_ERROR))
		return PLANE_OUTCOME_RESPONSE;
	/*
	 * This includes DID_NO_CONNECT, which a closing session also reports for commands already
	 * sent.
	 */
	return PLANE_OUTCOME_LOST;
}

static bool has_succeeded(const struct plane_result *result)
{
	struct scsi_sense sense;

	if (result->status != SCSI_CHECK_CONDITION)
		return result->status == SCSI_GOOD;
	return scsi_sense_decode(result->sense, result->sense_length, &sense) &&
	       (sense.key == SCSI_KEY_NO_SENSE || sense.key == SCSI_KEY_RECOVERED_ERROR ||
		sense.key == SCSI_KEY_COMPLETED);
}

void sg_command_decode(const struct sg_io_hdr *header, const uint8_t *sense,
		       struct plane_result *out)
{
	const unsigned int residual =
		header->resid < 0 ? 0 : MIN_OF((unsigned int)header->resid, header->dxfer_len);

	*out = (struct plane_result){ .outcome = outcome_of(header) };
	if (out->outcome != PLANE_OUTCOME_RESPONSE)
		return;
	out->status = header->status;
	out->sense_length = MIN_OF((uint32_t)header->sb_len_wr, (uint32_t)SG_SENSE_MAX);
	memcpy(out->sense, sense, out->sense_length);
	/* A failed command may report no residual, while the sg buffer still has older data. */
	if (has_succeeded(out))
		out->transferred = header->dxfer_len - residual;
}
