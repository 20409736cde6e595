/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Convert a plane_command to an sg request (version 3 of the interface), and the sg response to a
 * plane_result. These functions do no I/O.
 * Source: Linux include/scsi/sg.h; host bytes from include/scsi/scsi_status.h.
 */
#pragma once

#include <scsi/sg.h>

#include "pathd/plane.h"

#define SG_SENSE_MAX 96 /* size of the kernel's sense buffer */

/**
 * Fill in an sg header. The caller owns the buffers and must keep them until the response is read.
 */
void sg_command_encode(const struct plane_command *command, void *data, uint8_t *sense,
		       void *cookie, struct sg_io_hdr *out);

/** Decode the @header that read() returned. @sense is the buffer passed to sg_command_encode(). */
void sg_command_decode(const struct sg_io_hdr *header, const uint8_t *sense,
		       struct plane_result *out);
