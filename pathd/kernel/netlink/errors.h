/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The error codes that the kernel reports when an iSCSI connection fails.
 * Source: Linux include/scsi/iscsi_if.h, enum iscsi_err.
 */
#pragma once

#include <stdint.h>

#include "pathd/plane.h"

#define NETLINK_ERROR_INVALID_HOST 1018

struct netlink_error {
	uint32_t number;
	enum plane_down reason;
	const char *text;
	bool digest;   /* header or data digest error */
	bool recovery; /* caused by an abort or a reset */
	bool fatal;    /* the kernel session can no longer be used */
};

/**
 * netlink_error_find - return the entry for @number, or a generic one if it is unknown. Never NULL.
 */
const struct netlink_error *netlink_error_find(uint32_t number);
