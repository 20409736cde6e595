/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Deviations from RFC 7143 that the initiator accepts, because they cannot corrupt data at error
 * recovery level 0. Anything that leaves the owner, the position or the amount of data in doubt
 * still fails the connection.
 */
#pragma once

#include <stdint.h>

enum iscsi_deviation {
	/* during the login */
	ISCSI_DEVIATION_LOGIN_ECHO = 1 << 0,
	ISCSI_DEVIATION_TSIH = 1 << 1,
	ISCSI_DEVIATION_REPEATED_KEY = 1 << 2,
	ISCSI_DEVIATION_MISPLACED_KEY = 1 << 3,
	ISCSI_DEVIATION_KEY_RESULT = 1 << 4,
	/* in full-feature phase */
	ISCSI_DEVIATION_STAT_SN = 1 << 5,
	ISCSI_DEVIATION_DATA_SN = 1 << 6,
	ISCSI_DEVIATION_FINAL_BIT = 1 << 7,
	ISCSI_DEVIATION_BURST_LENGTH = 1 << 8,
	ISCSI_DEVIATION_NOP_IN = 1 << 9,
	ISCSI_DEVIATION_ASYNC_EVENT = 1 << 10,
};

/** Return what the target has sent, such as "a StatSN out of sequence". Never NULL. */
const char *iscsi_deviation_text(enum iscsi_deviation deviation);
