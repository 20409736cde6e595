/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <errno.h>
#include <scsi/sg.h>
#include <string.h>
#include <sys/ioctl.h>

#include "pr-in.h"
#include "pathd/scsi-sense.h"

#define TIMEOUT_MS 10000
#define ATTEMPTS 4 /* several unit attentions may be pending */

int send_pr_in(int fd, enum scsi_pr_in action, uint8_t *data, struct fault *fault)
{
	uint8_t cdb[SCSI_CDB_SIZE];
	uint8_t sense[32];
	struct scsi_sense decoded;
	struct sg_io_hdr header;

	for (unsigned int attempt = 1;; attempt++) {
		memset(sense, 0, sizeof(sense));
		header = (struct sg_io_hdr){
			.interface_id = 'S',
			.dxfer_direction = SG_DXFER_FROM_DEV,
			.cmd_len = (uint8_t)scsi_cdb_pr_in(cdb, action, SCSI_PR_IN_MAX),
			.cmdp = cdb,
			.dxferp = data,
			.dxfer_len = SCSI_PR_IN_MAX,
			.sbp = sense,
			.mx_sb_len = sizeof(sense),
			.timeout = TIMEOUT_MS,
		};
		if (ioctl(fd, SG_IO, &header) < 0)
			return fault_set(fault, -errno, "cannot send a SCSI command: %s",
					 strerror(errno));
		if (header.status == 0x00 && header.host_status == 0)
			return (int)header.dxfer_len - header.resid;
		if (header.status == 0x18)
			return fault_set(fault, -EBADE, "reservation conflict");
		if (header.status != 0x02)
			return fault_set(fault, -EIO, "SCSI status 0x%02x, host status 0x%02x",
					 header.status, header.host_status);
		scsi_sense_decode(sense, header.sb_len_wr, &decoded);
		if (decoded.key == SCSI_KEY_ILLEGAL_REQUEST)
			return fault_set(
				fault, -EOPNOTSUPP,
				"the LUN does not support this service action (ILLEGAL REQUEST)");
		if (decoded.key != SCSI_KEY_UNIT_ATTENTION || attempt == ATTEMPTS)
			return fault_set(fault, -EIO, "sense key 0x%x", decoded.key);
	}
}
