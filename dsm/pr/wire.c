/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * PERSISTENT RESERVE IN and OUT, except READ FULL STATUS. Source: SPC-4, "PERSISTENT RESERVE IN
 * command", "PERSISTENT RESERVE OUT command".
 */
#include <errno.h>
#include <string.h>

#include "base/array.h"
#include "base/bytes.h"

#include "pathd/scsi-reserve.h"

#define HEADER_BYTES 8 /* PRGENERATION and ADDITIONAL LENGTH */

static const struct {
	enum scsi_pr_type type;
	const char *name;
} types[] = {
	{ SCSI_PR_WRITE_EXCLUSIVE, "write-exclusive" },
	{ SCSI_PR_EXCLUSIVE_ACCESS, "exclusive-access" },
	{ SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS, "write-exclusive-registrants" },
	{ SCSI_PR_EXCLUSIVE_ACCESS_REGISTRANTS, "exclusive-access-registrants" },
	{ SCSI_PR_WRITE_EXCLUSIVE_ALL_REGISTRANTS, "write-exclusive-all-registrants" },
	{ SCSI_PR_EXCLUSIVE_ACCESS_ALL_REGISTRANTS, "exclusive-access-all-registrants" },
};

static const char *name_of(enum scsi_pr_type type)
{
	for (size_t i = 0; i < ARRAY_SIZE(types); i++) {
		if (types[i].type == type)
			return types[i].name;
	}
	return NULL;
}

const char *scsi_pr_type_name(enum scsi_pr_type type)
{
	const char *name = name_of(type);

	return name ? name : "none";
}

unsigned int scsi_cdb_pr_in(uint8_t cdb[SCSI_CDB_SIZE], enum scsi_pr_in action,
			    uint16_t allocation_bytes)
{
	memset(cdb, 0, SCSI_CDB_SIZE);
	cdb[0] = SCSI_PERSISTENT_RESERVE_IN;
	cdb[1] = (uint8_t)action;
	put_be16(cdb + 7, allocation_bytes);
	return 10;
}

unsigned int scsi_cdb_pr_out(uint8_t cdb[SCSI_CDB_SIZE], enum scsi_pr_out action,
			     enum scsi_pr_type type, uint32_t parameter_bytes)
{
	memset(cdb, 0, SCSI_CDB_SIZE);
	cdb[0] = SCSI_PERSISTENT_RESERVE_OUT;
	cdb[1] = (uint8_t)action;
	cdb[2] = (uint8_t)type; /* scope 0: the logical unit */
	put_be32(cdb + 5, parameter_bytes);
	return 10;
}

void scsi_pr_parameters_encode(uint8_t out[SCSI_PR_OUT_BYTES],
			       const struct scsi_pr_parameters *parameters)
{
	memset(out, 0, SCSI_PR_OUT_BYTES);
	put_be64(out, parameters->key);
	put_be64(out + 8, parameters->service_key);
	out[20] = (uint8_t)((parameters->all_target_ports ? 0x04 : 0) |
			    (parameters->aptpl ? 0x01 : 0));
}

int scsi_pr_keys_decode(const uint8_t *data, size_t length, struct scsi_pr_keys *out)
{
	uint32_t received;

	if (length < HEADER_BYTES)
		return -EPROTO;
	/* ADDITIONAL LENGTH covers all keys, including those that did not fit. */
	out->generation = get_be32(data);
	out->total = get_be32(data + 4) / 8;
	received = (uint32_t)MIN_OF((length - HEADER_BYTES) / 8, (size_t)UINT32_MAX);
	out->count = MIN_OF(out->total, received);
	return 0;
}

int scsi_pr_reservation_decode(const uint8_t *data, size_t length, struct scsi_pr_reservation *out)
{
	struct scsi_pr_reservation reservation = { 0 };

	if (length < HEADER_BYTES)
		return -EPROTO;
	reservation.generation = get_be32(data);
	if (get_be32(data + 4) != 0) {
		if (length < 24 || get_be32(data + 4) < 16)
			return -EPROTO;
		reservation.type = (enum scsi_pr_type)(data[21] & 0x0f);
		if (data[21] >> 4 != 0 || !name_of(reservation.type))
			return -EPROTO;
		if (!scsi_pr_type_all_hold(reservation.type))
			reservation.key = get_be64(data + 8);
	}
	*out = reservation;
	return 0;
}

int scsi_pr_capabilities_decode(const uint8_t *data, size_t length,
				struct scsi_pr_capabilities *out)
{
	if (length < 8 || get_be16(data) < 8)
		return -EPROTO;
	*out = (struct scsi_pr_capabilities){
		.compatible_reservation_handling = data[2] & 0x10,
		.specify_initiator_ports = data[2] & 0x08,
		.all_target_ports = data[2] & 0x04,
		.aptpl_capable = data[2] & 0x01,
		.type_mask_valid = data[3] & 0x80,
		.aptpl_active = data[3] & 0x01,
	};
	/* In byte 4, bit N stands for type N (1, 3, 5, 6, 7). Type 8 is in byte 5. */
	if (out->type_mask_valid)
		out->types = (uint16_t)((data[4] & 0xea) | (data[5] & 0x01) << 8);
	return 0;
}
