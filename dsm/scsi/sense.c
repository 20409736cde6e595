/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Sense data. Source: SPC-4, "Sense data". */
#include "base/bytes.h"

#include "pathd/scsi-sense.h"

#define RESPONSE_FIXED 0x70
#define RESPONSE_FIXED_DEFERRED 0x71
#define RESPONSE_DESCRIPTOR 0x72
#define RESPONSE_DESCRIPTOR_DEFERRED 0x73

/* SPC-4, "Fixed format sense data". */
static void decode_fixed(const uint8_t *bytes, size_t length, struct scsi_sense *out)
{
	size_t end = length;

	out->valid = true;
	out->key = bytes[2] & 0x0f;
	if (length > 7)
		end = (size_t)bytes[7] + 8 < length ? (size_t)bytes[7] + 8 : length;
	if ((bytes[0] & 0x80) && end >= 7) {
		out->has_information = true;
		out->information = get_be32(bytes + 3);
	}
	/* Some targets leave ADDITIONAL SENSE LENGTH at 0 and send the codes nevertheless. */
	if (length >= 14) {
		out->asc = bytes[12];
		out->ascq = bytes[13];
	} else {
		out->truncated = true;
		if (length == 13)
			out->asc = bytes[12];
	}
	if (end >= 18 && (bytes[15] & 0x80)) {
		out->has_specific = true;
		memcpy(out->specific, bytes + 15, sizeof(out->specific));
	}
}

/* SPC-4, "Information sense data descriptor" and "Sense key specific sense data descriptor". */
static void decode_one(const uint8_t *descriptor, size_t length, struct scsi_sense *out)
{
	if (descriptor[0] == 0x00 && length >= 12 && (descriptor[2] & 0x80)) {
		out->has_information = true;
		out->information = get_be64(descriptor + 4);
	} else if (descriptor[0] == 0x02 && length >= 7 && (descriptor[4] & 0x80)) {
		out->has_specific = true;
		memcpy(out->specific, descriptor + 4, sizeof(out->specific));
	}
}

/* SPC-4, "Descriptor format sense data". */
static void decode_descriptors(const uint8_t *bytes, size_t length, struct scsi_sense *out)
{
	size_t end = length;
	size_t at = 8;

	out->valid = true;
	out->key = bytes[1] & 0x0f;
	out->truncated = length < 4;
	if (length >= 3)
		out->asc = bytes[2];
	if (length >= 4)
		out->ascq = bytes[3];
	if (length < 8)
		return;
	if ((size_t)bytes[7] + 8 > length)
		out->truncated = true;
	else
		end = (size_t)bytes[7] + 8;
	while (at + 2 <= end) {
		const size_t size = (size_t)bytes[at + 1] + 2;

		if (at + size > end) {
			out->truncated = true;
			return;
		}
		decode_one(bytes + at, size, out);
		at += size;
	}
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
