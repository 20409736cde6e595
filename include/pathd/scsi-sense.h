/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Decoder for fixed and descriptor format sense data. The input is untrusted.
 * Source: SPC-4, "Sense data", "Descriptor format sense data", "Fixed format sense data".
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

enum scsi_sense_key {
	SCSI_KEY_NO_SENSE = 0x0,
	SCSI_KEY_RECOVERED_ERROR = 0x1,
	SCSI_KEY_NOT_READY = 0x2,
	SCSI_KEY_MEDIUM_ERROR = 0x3,
	SCSI_KEY_HARDWARE_ERROR = 0x4,
	SCSI_KEY_ILLEGAL_REQUEST = 0x5,
	SCSI_KEY_UNIT_ATTENTION = 0x6,
	SCSI_KEY_DATA_PROTECT = 0x7,
	SCSI_KEY_BLANK_CHECK = 0x8,
	SCSI_KEY_VENDOR_SPECIFIC = 0x9,
	SCSI_KEY_COPY_ABORTED = 0xa,
	SCSI_KEY_ABORTED_COMMAND = 0xb,
	SCSI_KEY_VOLUME_OVERFLOW = 0xd,
	SCSI_KEY_MISCOMPARE = 0xe,
	SCSI_KEY_COMPLETED = 0xf,
};

struct scsi_sense {
	bool valid;    /* false: no usable sense data; ignore the other fields */
	bool deferred; /* response codes 71h, 73h: about an earlier command */
	uint8_t key;   /* enum scsi_sense_key, 0 .. 15 */
	uint8_t asc;   /* 0 if the data is too short */
	uint8_t ascq;
};

/**
 * scsi_sense_decode - decode sense data, without iSCSI's 2-byte SenseLength prefix.
 * @bytes: may be NULL if @length is 0
 * @out: always completely written
 *
 * Returns @out->valid. Never reads beyond @length, even for short, vendor-specific or malformed
 * data.
 */
bool scsi_sense_decode(const uint8_t *bytes, size_t length, struct scsi_sense *out);

/**
 * scsi_sense_format - format sense data for logs: "6/29/01 power on occurred".
 *
 * Returns the length of the whole text, even if it was truncated. The codes in
 * dsm/scsi/sense-text.c have descriptions; for other codes it prints the three numbers and the name
 * of the sense key.
 */
int scsi_sense_format(const struct scsi_sense *sense, char *text, size_t size);

/** Name of the sense key, lower case: "unit attention". Never NULL. */
const char *scsi_sense_key_name(uint8_t key);
