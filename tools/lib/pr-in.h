/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Sends PERSISTENT RESERVE IN directly to a device, for data that the daemon does not provide. */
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
