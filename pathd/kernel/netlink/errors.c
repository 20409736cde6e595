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
	PROTOCOL(1002, "the target sent data at a wrong offset"),
	PROTOCOL(1003, "the target's command window is exhausted"),
	PROTOCOL(1004, "the target sent a wrong ExpCmdSN or MaxCmdSN"),
	PROTOCOL(1005, "the target sent an unknown opcode"),
	PROTOCOL(1006, "the target sent more data than it may"),
	PROTOCOL(1007, "the target sent a wrong AHS"),
	PROTOCOL(1008, "the target broke the protocol"),
	PROTOCOL(1009, "the target answered for another LUN"),
	PROTOCOL(1010, "the target answered with an unknown task tag"),
	RESET(1011, "the connection failed"),
	PROTOCOL(1012, "the target sent an R2T out of sequence"),
	RESET(1013, "the session failed"),
	{
		.number = 1014,
		.reason = PLANE_DOWN_PROTOCOL,
		.text = "a header arrived damaged (digest)",
		.digest = true,
	},
	{
		.number = 1015,
		.reason = PLANE_DOWN_PROTOCOL,
		.text = "data arrived damaged (digest)",
		.digest = true,
	},
	PROTOCOL(1016, "the target sent a parameter nobody asked for"),
	PROTOCOL(1017, "the target answered where there is no command"),
	{
		.number = NETLINK_ERROR_INVALID_HOST,
		.reason = PLANE_DOWN_RESET,
		.text = "the kernel's SCSI host failed",
		.fatal = true,
	},
	RESET(1019, "the connection broke while sending"),
	RESET(1020, "the connection was closed"),
	{
		.number = 1021,
		.reason = PLANE_DOWN_RECOVERY,
		.text = "an abort and a reset of the unit went unanswered",
		.recovery = true,
	},
	{
		.number = 1022,
		.reason = PLANE_DOWN_TIMEOUT,
		.text = "the target did not answer a ping",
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
