/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <errno.h>
#include <scsi/sg.h>
#include <string.h>
#include <sys/ioctl.h>

#include "base/array.h"

#include "pathd/reservation-key.h"
#include "pathd/scsi-sense.h"

#include "json.h"
#include "pr-in.h"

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
			return fault_set(fault, -EIO, "CHECK CONDITION with sense key 0x%x",
					 decoded.key);
	}
}

static uint64_t key_of(struct json_object *object, const char *member)
{
	uint64_t key = 0;

	reservation_key_parse(text_of(object, member), &key, NULL);
	return key;
}

size_t pr_in_encode_keys(struct json_object *reservation, uint8_t *data)
{
	size_t length = 8;

	for (size_t i = 0; i < length_of(reservation, "keys"); i++) {
		struct json_object *entry = element_of(reservation, "keys", i);
		const uint64_t key = key_of(entry, "key");

		for (int64_t left = number_of(entry, "registrations"); left > 0; left--) {
			if (length + 8 <= SCSI_PR_IN_MAX)
				put_be64(data + length, key);
			length += 8;
		}
	}
	put_be32(data, (uint32_t)number_of(reservation, "generation"));
	/* ADDITIONAL LENGTH covers all keys, including those that did not fit. */
	put_be32(data + 4, (uint32_t)length - 8);
	return MIN_OF(length, (size_t)SCSI_PR_IN_MAX);
}

size_t pr_in_encode_reservation(struct json_object *reservation, uint8_t *data)
{
	enum scsi_pr_type type = SCSI_PR_TYPE_NONE;
	const size_t length = scsi_pr_type_parse(text_of(reservation, "type"), &type) == 0 ? 24 : 8;

	memset(data, 0, 24);
	put_be32(data, (uint32_t)number_of(reservation, "generation"));
	put_be32(data + 4, (uint32_t)length - 8);
	put_be64(data + 8, key_of(reservation, "holder"));
	data[21] = (uint8_t)type;
	return length;
}
