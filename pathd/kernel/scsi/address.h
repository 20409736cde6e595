/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Parse and format what the kernel reports about SCSI devices: HOST:CHANNEL:TARGET:LUN addresses,
 * device states, unit attentions and WWIDs.
 * Source: Linux Documentation/ABI/testing/sysfs-bus-scsi (state), drivers/scsi/scsi_common.c
 * (scsilun_to_int, which converts the 8 bytes of a LUN to one number).
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "kernel/disks.h"

#define DISK_ADDRESS_SIZE 64 /* longest address text, including the NUL */

struct disk_address {
	struct disk_port port;
	uint64_t lun; /* same format as in struct plane_command */
};

/**
 * Convert between a SAM LUN and the kernel's LUN number, in which the first of the four 16-bit
 * words is the least significant. The two functions are inverses for every value.
 */
uint64_t disk_lun_to_kernel(uint64_t lun);
uint64_t disk_lun_from_kernel(uint64_t number);

/**
 * Parse @length bytes of "H:C:T:L". Returns false unless they are four decimal numbers in range.
 */
bool disk_address_parse(const char *text, size_t length, struct disk_address *out);

void disk_address_format(const struct disk_address *address, char out[DISK_ADDRESS_SIZE]);

/**
 * Parse the last component of a sysfs path that is a SCSI address. Returns false if there is none.
 */
bool disk_address_in_path(const char *path, struct disk_address *out);

/** Parse a device's `state` attribute. Deleted, offline and unknown states map to DISK_OFFLINE. */
enum disk_state disk_state_parse(const char *word);

/**
 * disk_attention_parse - convert the SDEV_UA value of a uevent to an ASC and ASCQ.
 *
 * Returns false for an unknown value.
 * Source: Linux drivers/scsi/scsi_lib.c (scsi_evt_emit), and scsi_error.c (scsi_report_sense) for
 * the codes behind each value.
 */
bool disk_attention_parse(const char *word, uint8_t *asc, uint8_t *ascq);

/**
 * disk_wwid_parse - convert the kernel's `wwid` attribute to the format of pathd and of udev's
 * ID_SERIAL.
 *
 * "naa.6001" becomes "36001", and "eui.0123" becomes "20123". Returns false for other forms.
 */
bool disk_wwid_parse(const char *wwid, char *out, size_t size);

/**
 * disk_wwid_format - the inverse of disk_wwid_parse(). Returns false for a WWID that is not NAA or
 * EUI.
 */
bool disk_wwid_format(const char *wwid, char *out, size_t size);

/**
 * disk_wwid_is_worldwide - return true if the kernel's `wwid` has an IEEE OUI and is therefore
 * unique.
 *
 * Source: SPC-4, "NAA designator format": NAA 2, 5 and 6 have an OUI; NAA 3 is locally assigned.
 */
bool disk_wwid_is_worldwide(const char *wwid);
