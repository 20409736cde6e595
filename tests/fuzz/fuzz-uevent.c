/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Fuzzer for the uevent decoder. Decoded strings must be inside the message, and a SCSI address
 * must be unchanged by formatting and parsing it again.
 */
#include <stdlib.h>
#include <string.h>

#include "kernel/scsi/address.h"
#include "kernel/uevent.h"

static void check_inside(const char *bytes, size_t size, const char *text)
{
	if (text[0] == '\0')
		return;
	if (text < bytes || text >= bytes + size || strlen(text) >= (size_t)(bytes + size - text))
		abort();
}

static void check_address(const char *path)
{
	struct disk_address address, again;
	char text[DISK_ADDRESS_SIZE];

	if (!disk_address_in_path(path, &address))
		return;
	disk_address_format(&address, text);
	if (!disk_address_parse(text, strlen(text), &again) || again.lun != address.lun ||
	    again.port.host != address.port.host || again.port.channel != address.port.channel ||
	    again.port.target != address.port.target)
		abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const char *bytes = (const char *)data;
	struct uevent uevent;
	uint8_t asc, ascq;

	if (uevent_decode(bytes, size, &uevent) < 0)
		return 0;
	check_inside(bytes, size, uevent.path);
	check_inside(bytes, size, uevent.name);
	check_inside(bytes, size, uevent.attention);
	check_address(uevent.path);
	disk_attention_parse(uevent.attention, &asc, &ascq);
	return 0;
}
