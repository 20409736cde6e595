/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Discovery state shared by discovery.c (the protocol), discovery-list.c (the response parser) and
 * isns-list.c (results from iSNS).
 */
#pragma once

#include "pathd/iscsi-discovery.h"
#include "pathd/iscsi-pdu.h"

#include "intake.h"

/* One record, as offsets into the response text. */
struct discovery_entry {
	uint32_t name;    /* of the NUL-terminated target name */
	uint32_t address; /* of its address; ISCSI_DISCOVERY_TEXT_MAX: use the discovery portal */
};

struct discovery_list {
	struct discovery_entry *entries; /* owned; NULL if none */
	size_t size;                     /* entries allocated */
	struct iscsi_discovery_summary summary;
};

enum discovery_state {
	DISCOVERY_IDLE = 0, /* finished or not started */
	DISCOVERY_SEND_TARGETS,
	DISCOVERY_LOGGING_OUT,
};

struct iscsi_discovery {
	struct iscsi_discovery_config config;
	enum discovery_state state;
	bool complete; /* the target list has been parsed */
	uint64_t response_deadline_ms;
	uint64_t total_deadline_ms;

	struct iscsi_sequence_numbers numbers;
	uint16_t cid;
	uint32_t data_max; /* our MaxRecvDataSegmentLength */
	unsigned int pdus; /* received */

	struct intake intake;
	char *text; /* the whole response; owned */
	size_t text_length;
	size_t text_size;
	struct discovery_list list;

	size_t output_length;
	size_t output_sent;
	uint8_t output[ISCSI_BHS_BYTES + 16];
};

/**
 * discovery_list_read - parse a SendTargets response. Invalid entries are skipped and counted.
 * @text: empty, or its last byte is a NUL
 *
 * Returns 0, -EPROTO if the text is not a target list, -EFBIG or -ENOMEM.
 */
int discovery_list_read(struct discovery_list *list, const char *text, size_t length,
			struct fault *fault);

/** Get the record at @index. Returns false if @index is past the last record. */
bool discovery_list_get(const struct discovery_list *list, const char *text,
			const struct iscsi_address *portal, size_t index,
			struct iscsi_discovery_record *record);

void discovery_list_clear(struct discovery_list *list);
