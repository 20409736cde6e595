/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Responses of the simulated LUN to INQUIRY, READ CAPACITY and other commands that transfer no
 * blocks.
 */
#pragma once

#include <stdint.h>

#define LUN_RESPONSE_BYTES 64

struct target;
struct task;

struct lun_rejection {
	uint8_t key;  /* sense key; 0: the command succeeded */
	uint16_t asc; /* additional sense code and qualifier */
};

/**
 * lun_build_response - build the response to a command other than a read or write.
 * @refusal: set if the command is rejected
 *
 * Returns the length of the response in @data.
 */
uint32_t lun_build_response(const struct target *target, const struct task *task,
			    uint8_t data[LUN_RESPONSE_BYTES], struct lun_rejection *refusal);
