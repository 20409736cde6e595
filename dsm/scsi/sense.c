/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Sense data. Source: SPC-4, "Sense data". */
#include <string.h>

#include "pathd/scsi-sense.h"

#define RESPONSE_FIXED 0x70
#define RESPONSE_FIXED_DEFERRED 0x71
#define RESPONSE_DESCRIPTOR 0x72
#define RESPONSE_DESCRIPTOR_DEFERRED 0x73

/* SPC-4, "Fixed format sense data". */
static void decode_fixed(const uint8_t *bytes, size_t length, struct scsi_sense *out)
{
	out->valid = true;
	out->key = bytes[2] & 0x0f;
	/* Some targets leave ADDITIONAL SENSE LENGTH at 0 and send the codes nevertheless. */
	if (length >= 13)
		out->asc = bytes[12];
	if (length >= 14)
		out->ascq = bytes[13];
}

/* SPC-4, "Descriptor format sense data". pathd needs none of the descriptors. */
static void decode_descriptors(const uint8_t *bytes, size_t length, struct scsi_sense *out)
{
	out->valid = true;
	out->key = bytes[1] & 0x0f;
	if (length >= 3)
		out->asc = bytes[2];
	if (length >= 4)
		out->ascq = bytes[3];
}

bool scsi_sense_decode(const uint8_t *bytes, size_t length, struct scsi_sense *out)
{
	memset(out, 0, sizeof(*out));
	if (length == 0)
		return false;
	switch (bytes[0] & 0x7f) {
	case RESPONSE_FIXED_DEFERRED:
		out->deferred = true;
		/* fall through */
	case RESPONSE_FIXED:
		if (length >= 3)
			decode_fixed(bytes, length, out);
		break;
	case RESPONSE_DESCRIPTOR_DEFERRED:
		out->deferred = true;
		/* fall through */
	case RESPONSE_DESCRIPTOR:
		if (length >= 2)
			decode_descriptors(bytes, length, out);
		break;
	default: /* vendor specific or none */
		break;
	}
	if (!out->valid)
		out->deferred = false;
	return out->valid;
}
