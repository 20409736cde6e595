/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Names of SCSI device types. */
#include "base/array.h"

#include "pathd/dsm-lun.h"

/* SPC-4, "PERIPHERAL DEVICE TYPE field". */
const char *dsm_device_type_name(uint8_t device_type)
{
	static const char *const names[] = {
		[0x00] = "disk",
		[0x01] = "tape drive",
		[0x03] = "processor",
		[0x05] = "CD or DVD drive",
		[0x07] = "optical disk",
		[0x08] = "media changer",
		[0x0c] = "array controller",
		[0x0d] = "enclosure",
		[0x0e] = "simplified disk",
		[0x11] = "object store",
		[0x14] = "zoned disk",
	};

	if (device_type < ARRAY_SIZE(names) && names[device_type])
		return names[device_type];
	return "device of another type";
}
