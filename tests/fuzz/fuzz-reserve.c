/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Fuzzer for the decoders of PERSISTENT RESERVE IN data and for the parsers of keys, cluster IDs
 * and node IDs. None of them may read beyond its input.
 */
#include <assert.h>
#include <string.h>

#include "base/utf8.h"

#include "pathd/reservation-key.h"
#include "pathd/scsi-reserve.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_keys(const uint8_t *data, size_t size)
{
	struct scsi_pr_keys keys;

	if (scsi_pr_keys_decode(data, size, &keys) < 0)
		return;
	assert(keys.count <= keys.total);
	for (uint32_t i = 0; i < keys.count; i++)
		reservation_key_owner(scsi_pr_key_at(data, i), 1);
}

static void check_reservation(const uint8_t *data, size_t size)
{
	struct scsi_pr_reservation reservation;

	if (scsi_pr_reservation_decode(data, size, &reservation) < 0)
		return;
	if (reservation.type != SCSI_PR_TYPE_NONE)
		assert(strcmp(scsi_pr_type_name(reservation.type), "none") != 0);
	if (reservation.type == SCSI_PR_TYPE_NONE || scsi_pr_type_all_hold(reservation.type))
		assert(reservation.key == 0);
}

static void check_status(const uint8_t *data, size_t size)
{
	struct scsi_pr_registration registration;
	size_t offset = 0;
	size_t before = 0;

	while (scsi_pr_status_next(data, size, &offset, &registration) == 1) {
		const char *text = registration.initiator;

		assert(offset >= before + 48 && offset <= size);
		before = offset;
		assert(memchr(text, '\0', sizeof(registration.initiator)));
		for (; *text != '\0'; text += utf8_printable(text))
			assert(utf8_printable(text) > 0);
		assert(registration.holder || registration.type == SCSI_PR_TYPE_NONE);
		assert(!registration.has_isid || registration.protocol == 5);
	}
	assert(offset == before);
}

static void check_texts(const uint8_t *data, size_t size)
{
	char written[RESERVATION_KEY_TEXT_SIZE];
	uint64_t key, again;
	uint16_t node_id;
	char text[64];

	size = size < sizeof(text) ? size : sizeof(text) - 1;
	memcpy(text, data, size);
	text[size] = '\0';
	if (reservation_key_parse(text, &key, NULL) == 0) {
		reservation_key_format(key, written);
		assert(reservation_key_parse(written, &again, NULL) == 0);
		assert(key != 0 && again == key);
	}
	if (reservation_cluster_parse(text, &key, NULL) == 0)
		assert(key != 0 && key >> 48 == 0);
	if (reservation_node_parse(text, &node_id, NULL) == 0)
		assert(node_id != 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct scsi_pr_capabilities capabilities;

	check_keys(data, size);
	check_reservation(data, size);
	check_status(data, size);
	check_texts(data, size);
	if (scsi_pr_capabilities_decode(data, size, &capabilities) == 0)
		assert(capabilities.type_mask_valid || capabilities.types == 0);
	return 0;
}
