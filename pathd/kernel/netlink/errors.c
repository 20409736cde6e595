/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "errors.h"

#include <stddef.h>

#include "base/array.h"

#define RESET(number_, text_)                                                    \
	{                                                                        \
		.number = (number_), .reason = PLANE_DOWN_RESET, .text = (text_) \
	}
#define PROTOCOL(number_, text_)                                                    \
	{                                                                           \
		.number = (number_), .reason = PLANE_DOWN_PROTOCOL, .text = (text_) \
	}

static const struct netlink_error errors[] = {
	PROTOCOL(1001, "the target sent data out of sequence"),
	PROTOCOL(1002, "the target sent data with an invalid offset"),
	PROTOCOL(1003, "the target accepts no new commands (its command window is exhausted)"),
	PROTOCOL(1004, "the target sent an invalid ExpCmdSN or MaxCmdSN"),
	PROTOCOL(1005, "the target sent an unknown opcode"),
	PROTOCOL(1006, "the target sent an invalid data length"),
	PROTOCOL(1007, "the target sent an invalid AHS length"),
	PROTOCOL(1008, "the target violated the iSCSI protocol"),
	PROTOCOL(1009, "the target responded with an invalid LUN"),
	PROTOCOL(1010, "the target responded with an unknown task tag"),
	RESET(1011, "the connection failed"),
	PROTOCOL(1012, "the target sent an R2T out of sequence"),
	RESET(1013, "the session failed"),
	{
		.number = 1014,
		.reason = PLANE_DOWN_PROTOCOL,
		.text = "header digest error",
		.digest = true,
	},
	{
		.number = 1015,
		.reason = PLANE_DOWN_PROTOCOL,
		.text = "data digest error",
		.digest = true,
	},
	PROTOCOL(1016, "the kernel does not know an iSCSI parameter"),
	PROTOCOL(1017, "the target responded to a command that is not outstanding"),
	{
		.number = NETLINK_ERROR_INVALID_HOST,
		.reason = PLANE_DOWN_RESET,
		.text = "the kernel's SCSI host failed",
		.fatal = true,
	},
	RESET(1019, "the connection failed while sending"),
	RESET(1020, "the connection was closed"),
	{
		.number = 1021,
		.reason = PLANE_DOWN_RECOVERY,
		.text = "SCSI error recovery reset the session after a failed abort or reset",
		.recovery = true,
	},
	{
		.number = 1022,
		.reason = PLANE_DOWN_TIMEOUT,
		.text = "the target did not respond to a NOP-Out ping",
	},
};

static const struct netlink_error unknown = {
	.reason = PLANE_DOWN_RESET,
	.text = "the connection failed for an unknown reason",
};

const struct netlink_error *netlink_error_find(uint32_t number)
{
	for (size_t i = 0; i < ARRAY_SIZE(errors); i++) {
		if (errors[i].number == number)
			return &errors[i];
	}
	return &unknown;
}
