/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Responses of the simulated LUN to INQUIRY, READ CAPACITY and other commands that transfer no
 * blocks.
 */
#pragma once

#include <stdint.h>

#define UNIT_ANSWER_BYTES 64

struct unit_refusal {
	uint8_t key; /* sense key; 0: the command succeeded */
	uint16_t asc; /* additional sense code and qualifier */
};

/**
 * lun_build_response - build the response to a command other than a read or write.
 * @refusal: set if the command is rejected
 *
 * Returns the length of the response in @data.
 */
uint32_t unit_answer(const uint8_t *cdb, uint8_t data[UNIT_ANSWER_BYTES],
		     struct unit_refusal *refusal);
