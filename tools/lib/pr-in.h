/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* PERSISTENT RESERVE IN on a cluster disk: from the daemon's view, or else from the device. */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "base/fault.h"

#include "pathd/scsi-reserve.h"

/**
 * send_pr_in - send PERSISTENT RESERVE IN to the device @fd with SG_IO. Blocks.
 * @data: a buffer of SCSI_PR_IN_MAX bytes
 *
 * Returns the number of bytes received, or a negative errno in @fault: -EOPNOTSUPP if the LUN does
 * not support the service action, -EBADE for a reservation conflict.
 */
int send_pr_in(int fd, enum scsi_pr_in action, uint8_t *data, struct fault *fault);

struct json_object;

/*
 * These encode an entry of a ListReservations reply as READ KEYS or READ RESERVATION data, in a
 * buffer of SCSI_PR_IN_MAX bytes. They return the length.
 */
size_t pr_in_encode_keys(struct json_object *reservation, uint8_t *data);
size_t pr_in_encode_reservation(struct json_object *reservation, uint8_t *data);
