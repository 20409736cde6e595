/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Decoder for READ FULL STATUS: the registrations and their ports. Source: SPC-4, "READ FULL STATUS
 * service action", "TransportID identifiers".
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/bytes.h"
#include "base/utf8.h"

#include "pathd/scsi-reserve.h"

#define HEADER_BYTES 8
#define DESCRIPTOR_BYTES 24   /* without its TransportID */
#define TRANSPORT_ID_BYTES 24 /* minimum length for every protocol */

/* Format the port identifier of a non-iSCSI TransportID as hexadecimal. */
static void hex_port(const uint8_t *id, struct scsi_pr_registration *out)
{
	static const struct {
		uint8_t protocol, first, length;
	} ports[] = {
		{ 0, 8, 8 },  /* Fibre Channel: port name */
		{ 3, 8, 8 },  /* IEEE 1394: EUI-64 */
		{ 4, 8, 16 }, /* RDMA: initiator port identifier */
		{ 6, 4, 8 },  /* SAS address */
	};
	uint8_t first = 4;
	uint8_t length = TRANSPORT_ID_BYTES - 4;

	for (size_t i = 0; i < ARRAY_SIZE(ports); i++) {
		if (ports[i].protocol == out->protocol) {
			first = ports[i].first;
			length = ports[i].length;
		}
	}
	for (size_t i = 0; i < length; i++)
		snprintf(out->initiator + 2 * i, 3, "%02x", id[first + i]);
}

/* Split an initiator port name, "iqn.…,i,0x" and 12 digits, into iSCSI name and ISID. */
static void split_isid(struct scsi_pr_registration *out)
{
	static const char separator[] = ",i,0x";
	const size_t digits = 2 * sizeof(out->isid);
	const size_t length = strlen(out->initiator);
	uint64_t isid;
	char *at;

	if (length < sizeof(separator) - 1 + digits)
		return;
	at = out->initiator + length - digits;
	if (strspn(at, "0123456789abcdefABCDEF") != digits)
		return;
	isid = strtoull(at, NULL, 16);
	at -= sizeof(separator) - 1;
	if (strncmp(at, separator, sizeof(separator) - 1) != 0)
		return;
	*at = '\0';
	for (size_t i = 0; i < sizeof(out->isid); i++)
		out->isid[i] = (uint8_t)(isid >> (40 - 8 * i));
	out->has_isid = true;
}

static int read_transport_id(const uint8_t *id, size_t length, struct scsi_pr_registration *out)
{
	size_t text;

	if (length < TRANSPORT_ID_BYTES)
		return -EPROTO;
	out->protocol = id[0] & 0x0f;
	if (out->protocol != SCSI_PROTOCOL_ISCSI) {
		hex_port(id, out);
		return 0;
	}
	text = get_be16(id + 2);
	if (text > length - 4)
		return -EPROTO;
	text = MIN_OF(text, sizeof(out->initiator) - 1);
	memcpy(out->initiator, id + 4, text);
	out->initiator[text] = '\0';
	if (id[0] >> 6 == 1)
		split_isid(out);
	utf8_clean(out->initiator);
	return 0;
}

int scsi_pr_status_next(const uint8_t *data, size_t length, size_t *offset,
			struct scsi_pr_registration *out)
{
	struct scsi_pr_registration registration = { 0 };
	const size_t at = *offset ? *offset : HEADER_BYTES;
	const uint8_t *descriptor;
	size_t end, id_bytes;

	if (length < HEADER_BYTES)
		return -EPROTO;
	end = (size_t)get_be32(data + 4) + HEADER_BYTES;
	if (at == end)
		return 0;
	/*
	 * Truncation is an error, not the end of the list: a missing key may still be registered.
	 */
	end = MIN_OF(end, length);
	if (at > end || end - at < DESCRIPTOR_BYTES)
		return -EPROTO;
	descriptor = data + at;
	id_bytes = get_be32(descriptor + 20);
	if (id_bytes > end - at - DESCRIPTOR_BYTES ||
	    read_transport_id(descriptor + DESCRIPTOR_BYTES, id_bytes, &registration) < 0)
		return -EPROTO;
	registration.key = get_be64(descriptor);
	registration.all_target_ports = descriptor[12] & 0x02;
	registration.holder = descriptor[12] & 0x01;
	if (registration.holder)
		registration.type = (enum scsi_pr_type)(descriptor[13] & 0x0f);
	if (!registration.all_target_ports)
		registration.relative_port = get_be16(descriptor + 18);
	*out = registration;
	*offset = at + DESCRIPTOR_BYTES + id_bytes;
	return 1;
}
