/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Incremental reception of one PDU without digests. It requests the header first and then exactly
 * the bytes that the header announces. After checking the header, the caller specifies where to
 * store the data segment.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "pathd/iscsi-pdu.h"

struct intake {
	uint8_t bhs[ISCSI_BHS_BYTES];
	size_t have;      /* bytes of the PDU received so far */
	size_t total;     /* PDU length with padding; set by intake_expect() */
	size_t data_from; /* PDU offset of the data segment; the AHS before it is skipped */
	size_t data_to;
	uint8_t *data; /* borrowed; NULL: discard the data */
};

enum intake_event {
	INTAKE_MORE,     /* more bytes are needed */
	INTAKE_HEADER,   /* ->bhs is complete: call intake_expect() */
	INTAKE_COMPLETE, /* the PDU is complete */
};

/** Prepare for the next PDU. */
void intake_reset(struct intake *intake);

/** Return the number of bytes to read next. It is never 0 before INTAKE_COMPLETE. */
size_t intake_want(const struct intake *intake);

/** intake_feed - process 1 .. intake_want() received bytes. */
enum intake_event intake_feed(struct intake *intake, const uint8_t *bytes, size_t length);

/**
 * intake_expect - accept the header and set the destination of the data segment.
 * @data: buffer for frame->data_bytes, or NULL to discard the data
 *
 * Returns INTAKE_MORE, or INTAKE_COMPLETE if nothing follows the header.
 */
enum intake_event intake_expect(struct intake *intake, const struct iscsi_frame *frame,
				uint8_t *data);
